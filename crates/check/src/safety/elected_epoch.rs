//! S3: no two nodes are elected with the same config epoch.
//!
//! Two majorities of the same masters have a common voter, which has only one vote. So if this is violated, a winner
//! had no majority because it counted too few masters (W-SL-03, W-EL-15); or two voters represent one shard: a master
//! and its replacement, by TAKEOVER (W-DW-07) or by an election, because the winner did not vote in that epoch, and
//! the replaced master votes until it learns of the replacement (W-X-15); or a voter lost the record of its vote
//! (W-X-6, W-X-20).

use litemap::LiteMap;
use rcsim_observe::reason::{EpochCause, PromotionCause};
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::slot_bitmap::SlotBitmap;
use crate::invariant::Invariant;
use crate::known;
use crate::safety::electorate::missing_masters;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S3",
    name: "unique elected epoch",
    kind: FindingKind::Safety,
    sentence: "No two nodes win an election with the same config epoch. Epochs from BUMPEPOCH, a \
        collision or TAKEOVER are not covered.",
    rules: &["IV-2", "EL-18"],
    weaknesses: &[
        known::RELEASED_SLOTS,
        known::SLOTS_STAY_BEHIND,
        known::FORGOTTEN_VOTERS,
        known::TAKEOVER,
        known::LATE_VOTES,
        known::TWO_VOTERS,
        known::TORN_FILE,
        known::UNSAVED_VOTE,
        known::LYING_DISK,
    ],
    cost: Cost::PerEvent,
    needs: &[Observable::Reason(EventKind::Promoted)],
    events: &[EventKind::Promoted, EventKind::VoteGranted, EventKind::ConfigEpochChanged],
};

#[derive(Clone, Default)]
struct EpochVotes {
    given: Vec<GivenVote>,
    /// The slots of the voters.
    slots: SlotBitmap,
    /// Why two voters claimed the same slot, if known.
    twice: Option<&'static str>,
}

#[derive(Clone, Copy)]
struct GivenVote {
    voter: NodeIx,
    candidate: NodeIx,
    at_ns: u64,
}

/// The winner of an election.
#[derive(Clone, Copy)]
struct Winner {
    node: NodeIx,
    /// Why it won without a majority of the true owners, if it did and the reason is known.
    minority: Option<&'static str>,
}

/// The winner of each epoch.
#[derive(Clone, Default)]
pub(crate) struct ElectedEpoch {
    elected: LiteMap<Epoch, Winner>,
    votes: LiteMap<Epoch, EpochVotes>,
    /// The last epoch that each node took by BUMPEPOCH. A candidate keeps it if it wins a lower one (EL-18).
    bumped: LiteMap<Place, Epoch>,
}

impl Invariant for ElectedEpoch {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::VoteGranted { epoch, candidate, .. } => self.note_vote(place, candidate, epoch, scene),
            Event::ConfigEpochChanged { epoch, cause: EpochCause::Bump } => {
                _ = self.bumped.insert(place, epoch)
            }
            Event::Promoted {
                cause: PromotionCause::Election | PromotionCause::ManualFailover,
                epoch,
                ..
            } if self.bumped.get(&place) != Some(&epoch) => self.note_winner(place, epoch, scene, findings),
            _ => (),
        }
    }
}

impl ElectedEpoch {
    fn note_vote(&mut self, place: Place, candidate: NodeIx, epoch: Epoch, scene: Scene<'_>) {
        let Some(claim) = scene.facts.claims.of(place) else { return };
        let votes = self.votes.entry(epoch).or_default();
        if votes.slots.first_common(&claim.bits).is_some() {
            votes.twice = votes.twice.or_else(|| votes.second_voice(place, claim.node, epoch, scene));
        }
        votes.slots.unite(&claim.bits);
        votes.given.push(GivenVote { voter: claim.node, candidate, at_ns: scene.now_ns });
    }

    fn note_winner(&mut self, place: Place, epoch: Epoch, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(node) = scene.facts.identity(place) else { return };
        let votes = self.votes.entry(epoch).or_default();
        let given = votes.given.iter().filter(|vote| vote.candidate == node).count();
        // Its own claim already counts, and includes the slots of its former master.
        let half = scene.facts.claims.true_owners().len() / 2;
        let minority = match scene.facts.counted_votes.late(place, epoch) {
            _ if given > half => None,
            late if given + late > half => Some(known::LATE_VOTES),
            _ => missing_masters(place, scene),
        };
        let first = *self.elected.entry(epoch).or_insert(Winner { node, minority });
        if first.node == node {
            return;
        }
        let text = format!(
            "{} and {} were both elected in epoch {epoch}.",
            scene.name(first.node),
            scene.name(node)
        );
        let places = scene.places_of([first.node, node]);
        let known_as = first.minority.or(minority).or(votes.twice);
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }
}

impl EpochVotes {
    /// Why a voter claims slots for which there already is a vote: it lost the record of its own vote, or it replaced
    /// the other voter, was replaced by it, or replaced the same master, without knowing.
    fn second_voice(
        &self,
        place: Place,
        voter: NodeIx,
        epoch: Epoch,
        scene: Scene<'_>,
    ) -> Option<&'static str> {
        if let Some(before) = self.given.iter().find(|vote| vote.voter == voter) {
            if scene.facts.unsaved_votes.has_forgotten(place, epoch) {
                return Some(known::UNSAVED_VOTE);
            }
            let has_restarted = before.at_ns < scene.facts.awake_since(place);
            return scene.facts.torn.get(&place).copied().filter(|_| has_restarted);
        }
        let moves = &scene.facts.moves;
        let other =
            self.given.iter().map(|vote| vote.voter).find(|other| moves.are_related(*other, voter))?;
        let taken = moves.took_over(other) || moves.took_over(voter);
        Some(if taken { known::TAKEOVER } else { known::TWO_VOTERS })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcsim_observe::reason::BindCause;

    use crate::testing::{CheckBench, grant, moved_slots, node, promoted};

    #[test]
    fn iv_2_an_epoch_has_one_elected_master() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, promoted(PromotionCause::Election, 0, 7));
        bench.event(4, promoted(PromotionCause::Election, 1, 8));
        assert_eq!(bench.broken("S3"), 0);
        bench.event(5, promoted(PromotionCause::ManualFailover, 2, 8));
        assert_eq!(bench.known("S3"), [None]);
    }

    #[test]
    fn mf_6_after_a_takeover_a_shard_can_have_two_voters() {
        for (voters, known_as) in [(&[2, 5][..], Some(known::TAKEOVER)), (&[5], None)] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(3, promoted(PromotionCause::Election, 0, 7));
            bench.world.take_over(5, 2, Epoch(7));
            bench.event(5, promoted(PromotionCause::Takeover, 2, 7));
            assert_eq!(bench.broken("S3"), 0);
            voters.iter().for_each(|voter| bench.event(*voter, grant(4, 1, 7)));
            bench.event(4, promoted(PromotionCause::Election, 1, 7));
            assert_eq!(bench.known("S3"), [known_as]);
        }
    }

    #[test]
    fn el_11_a_winner_that_misses_a_master_is_known_by_the_reason() {
        for (cause, known_as) in [
            (BindCause::OwnerDemoted, Some(known::RELEASED_SLOTS)),
            (BindCause::OwnerForgotten, Some(known::FORGOTTEN_VOTERS)),
            (BindCause::Command, None),
        ] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(3, promoted(PromotionCause::Election, 0, 7));
            bench.world.places[4].node.owners.iter_mut().for_each(|owner| *owner = None);
            let (from_epoch, to_epoch) = (Epoch(3), Epoch::ZERO);
            let (from, to, count, first) = (Some(node(2)), None, 5461, 10_923);
            let (slots, abandoned) = (moved_slots(10_923..16_384), false);
            bench.event(
                4,
                Event::SlotsMoved { from, to, slots, count, first, from_epoch, to_epoch, abandoned, cause },
            );
            bench.event(4, promoted(PromotionCause::Election, 1, 7));
            assert_eq!(bench.known("S3"), [known_as]);
        }
    }

    #[test]
    fn el_18_a_replaced_master_and_its_successor_that_vote_in_one_epoch_are_known() {
        for (voters, known_as) in [(&[0, 3][..], Some(known::TWO_VOTERS)), (&[0], None)] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(1, grant(3, 0, 7));
            bench.event(2, grant(3, 0, 7));
            bench.world.take_over(3, 0, Epoch(7));
            bench.event(3, promoted(PromotionCause::Election, 0, 7));
            voters.iter().for_each(|voter| bench.event(*voter, grant(4, 1, 7)));
            bench.event(4, promoted(PromotionCause::ManualFailover, 1, 7));
            assert_eq!(bench.known("S3"), [known_as]);
        }
    }
}
