//! S4: every elected master got votes of a majority of the masters with slots.
//!
//! Votes are checked on the voters' side too: a vote counts if the voter, as a master with slots, gave it for this
//! candidate and epoch. A win uses up its votes, so a second win in the same epoch has none (W-X-1). A vote from an
//! earlier epoch that arrives when the next election is already scheduled counts for the candidate, but not here
//! (W-X-13). The majority refers to the candidate's own cluster size, and also to the true size if the membership has
//! not changed and no slots were assigned by command for H.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::known;
use crate::safety::electorate::missing_masters;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S4",
    name: "majority behind every election",
    kind: FindingKind::Safety,
    sentence: "An elected replica has votes for its epoch from a majority of the masters with slots: of \
        those that it knows, and also of the real number unless nodes are joining or leaving.",
    rules: &["EL-11", "PK-22"],
    weaknesses: &[
        known::STALE_VOTES,
        known::LATE_VOTES,
        known::RELEASED_SLOTS,
        known::SLOTS_STAY_BEHIND,
        known::FORGOTTEN_VOTERS,
        known::TORN_FILE,
        known::LYING_DISK,
    ],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::VoteGranted),
        Observable::Event(EventKind::VoteReceived),
        Observable::Event(EventKind::ElectionWon),
    ],
    events: &[
        EventKind::VoteGranted,
        EventKind::VoteReceived,
        EventKind::ElectionWon,
        EventKind::NodeAdded,
        EventKind::NodeRemoved,
        EventKind::SlotsMoved,
    ],
};

/// Votes sent and received.
#[derive(Clone, Default)]
pub(crate) struct Majority {
    /// For a candidate and epoch: the masters with slots that voted for it.
    given: LiteMap<(NodeIx, Epoch), BTreeSet<NodeIx>>,
    /// For a candidate's place and epoch: the voters whose votes arrived.
    received: LiteMap<(Place, Epoch), BTreeSet<NodeIx>>,
    won: BTreeSet<(Place, Epoch)>,
    /// The last change of the membership, or assignment of slots by command, in ns.
    reconfigured_ns: Option<u64>,
}

impl Invariant for Majority {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::VoteGranted { candidate, epoch, .. } => {
                if let Some(voter) = slot_holding_master(place, scene) {
                    self.given.entry((candidate, epoch)).or_default().insert(voter);
                }
            }
            Event::VoteReceived { from, epoch, .. } => {
                self.received.entry((place, epoch)).or_default().insert(from);
            }
            Event::ElectionWon { epoch, needed, .. } => self.won(place, epoch, needed, scene, findings),
            Event::NodeAdded { .. } | Event::NodeRemoved { .. } => self.reconfigured_ns = Some(record.at_ns),
            Event::SlotsMoved { cause: BindCause::Command, .. } => {
                self.reconfigured_ns = Some(record.at_ns);
            }
            _ => (),
        }
    }
}

impl Majority {
    /// `quorum` is the number of votes that the winner needed. Its cluster size may have changed later in the same turn.
    fn won(
        &mut self,
        place: Place,
        epoch: Epoch,
        quorum: u32,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let (Some(winner), Some(node)) = (scene.facts.identity(place), scene.world.node(place)) else {
            return;
        };
        let again = !self.won.insert((place, epoch));
        let received = self.received.remove(&(place, epoch)).unwrap_or_default();
        let given = self.given.remove(&(winner, epoch)).unwrap_or_default();
        let late = scene.facts.counted_votes.late(place, epoch) as u32;
        let votes = received.intersection(&given).count() as u32;
        let size = self.size(node, scene);
        let needed = size / 2 + 1;
        if votes < needed {
            let text = format!(
                "{place} won the election in epoch {epoch} with votes from {votes} of the {size} masters \
                 with slots, but a majority is {needed}.",
                place = scene.place_name(place)
            );
            let known_as = if again {
                scene.weakness_at(place, known::STALE_VOTES)
            } else if late > 0 && votes + late >= quorum {
                Some(known::LATE_VOTES)
            } else if votes >= quorum {
                let known_as = missing_masters(place, scene);
                if known_as.is_none() && has_never_heard_a_dead_master(node, scene) {
                    return;
                }
                known_as
            } else {
                None
            };
            findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
        }
    }

    /// The number of masters with slots: in the candidate's view, or the true number among the nodes that it knows,
    /// if that is greater and certain.
    fn size(&self, candidate: &dyn NodeView, scene: Scene<'_>) -> u32 {
        let seen = candidate.cluster_size();
        let quiet_ns = scene.facts.timing.heartbeats();
        let settled = self.reconfigured_ns.is_none_or(|at| scene.now_ns.saturating_sub(at) > quiet_ns);
        if !settled {
            return seen;
        }
        seen.max(scene.facts.claims.count_owners(|claim| candidate.peer(claim.node).is_some()))
    }
}

/// Whether a view lists a dead master without its slots. Gossip names no slots, so a newcomer never learns them (GS-2).
fn has_never_heard_a_dead_master(view: &dyn NodeView, scene: Scene<'_>) -> bool {
    scene.facts.claims.true_owners().into_iter().filter(|place| scene.running(*place).is_none()).any(
        |place| {
            let seen = scene.facts.identity(place).and_then(|master| Some((master, view.peer(master)?)));
            seen.is_some_and(|(master, seen)| {
                seen.slots.is_empty() && view.data_received_ms(master).is_none()
            })
        },
    )
}

/// The node at a place, if it is a master with slots in its own view.
fn slot_holding_master(place: Place, scene: Scene<'_>) -> Option<NodeIx> {
    let node = scene.world.node(place)?;
    let myself = node.peer(node.me())?;
    (myself.flags.any(NodeFlags::MASTER) && !myself.slots.is_empty()).then(|| node.me())
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::PromotionCause;

    use super::*;
    use crate::testing::{CheckBench, SECOND, grant, node, promoted};

    fn vote(bench: &mut CheckBench, voter: u32, votes: u32) {
        bench.event(voter, grant(3, 0, 7));
        bench.event(3, Event::VoteReceived { from: node(voter), votes, epoch: Epoch(7) });
    }

    fn win(bench: &mut CheckBench, votes: u32) {
        bench.event(3, Event::ElectionWon { epoch: Epoch(7), votes, needed: 2 });
    }

    #[test]
    fn el_11_two_of_three_are_a_majority() {
        let mut bench = CheckBench::new(3, 1);
        vote(&mut bench, 1, 1);
        vote(&mut bench, 2, 2);
        win(&mut bench, 2);
        assert_eq!(bench.broken("S4"), 0);
    }

    #[test]
    fn pk_22_one_voter_counts_once() {
        let mut bench = CheckBench::new(3, 1);
        vote(&mut bench, 1, 1);
        vote(&mut bench, 1, 2);
        win(&mut bench, 2);
        assert_eq!(bench.known("S4"), [None]);
    }

    #[test]
    fn ep_6_two_that_claim_the_same_slots_with_one_epoch_are_one_master() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(60 * SECOND);
        for (place, cause) in [(4, PromotionCause::Takeover), (5, PromotionCause::Election)] {
            bench.world.take_over(place, 1, Epoch(9));
            bench.event(place, promoted(cause, 1, 9));
        }
        vote(&mut bench, 0, 1);
        vote(&mut bench, 2, 2);
        win(&mut bench, 2);
        assert_eq!(bench.broken("S4"), 0);
    }

    #[test]
    fn el_14_1_a_voter_without_slots_does_not_count() {
        let mut bench = CheckBench::new(3, 2);
        vote(&mut bench, 1, 1);
        vote(&mut bench, 4, 2);
        win(&mut bench, 2);
        assert_eq!(bench.broken("S4"), 1);
    }

    #[test]
    fn pk_22_a_vote_of_an_election_that_was_given_up_is_known() {
        let mut bench = CheckBench::new(3, 1);
        let scheduled =
            Event::ElectionScheduled { delay_ms: 500, rank: 0, offset: rcsim_protocol::Offset(1) };
        let old = |voter: u32| Event::VoteReceived { from: node(voter), votes: 1, epoch: Epoch(6) };
        bench.event(3, old(1));
        bench.event(3, scheduled.clone());
        vote(&mut bench, 2, 1);
        win(&mut bench, 2);
        assert_eq!(bench.known("S4"), [None], "it came before, so the candidate did not count it");
        let mut bench = CheckBench::new(3, 1);
        bench.event(3, scheduled);
        bench.event(3, old(1));
        vote(&mut bench, 2, 2);
        win(&mut bench, 2);
        assert_eq!(bench.known("S4"), [Some(known::LATE_VOTES)]);
    }

    #[test]
    fn el_21_a_second_win_with_the_same_votes_is_known() {
        let mut bench = CheckBench::new(3, 1);
        vote(&mut bench, 1, 1);
        vote(&mut bench, 2, 2);
        win(&mut bench, 2);
        win(&mut bench, 2);
        assert_eq!(bench.known("S4"), [Some(known::STALE_VOTES)]);
    }
}
