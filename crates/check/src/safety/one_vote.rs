//! S1: each voter sends at most one vote per epoch, even after restarts.
//!
//! Votes are counted by node id: CLUSTER RESET HARD creates a new id, and the count starts again. A voter may have
//! lost the record of its vote because its nodes.conf was torn (W-X-6), or because it died before saving it (W-X-20).

use litemap::LiteMap;
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S1",
    name: "one vote",
    kind: FindingKind::Safety,
    sentence: "A node sends at most one vote in each epoch, also across restarts. After CLUSTER RESET \
        HARD it counts as a new node.",
    rules: &["EL-14.3", "EL-17", "EP-10", "IV-1"],
    weaknesses: &[known::TORN_FILE, known::UNSAVED_VOTE, known::LYING_DISK],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::VoteSent)],
    events: &[EventKind::VoteGranted, EventKind::VoteSent],
};

/// Votes that were sent.
#[derive(Clone, Default)]
pub(crate) struct OneVote {
    /// For each place, the last vote that was granted: candidate and epoch.
    promised: LiteMap<Place, (NodeIx, Epoch)>,
    /// For a voter and epoch, the candidate and the time of the vote that was sent.
    sent: LiteMap<(NodeIx, Epoch), (Option<NodeIx>, u64)>,
}

impl Invariant for OneVote {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::VoteGranted { candidate, epoch, .. } => {
                self.promised.insert(place, (candidate, epoch));
            }
            Event::VoteSent { epoch } => {
                let Some(voter) = scene.facts.identity(place) else { return };
                let candidate =
                    self.promised.get(&place).filter(|promise| promise.1 == epoch).map(|promise| promise.0);
                if let Some((before, at_ns)) = self.sent.insert((voter, epoch), (candidate, record.at_ns)) {
                    let name = |node: Option<NodeIx>| {
                        node.map_or("an unknown node".to_owned(), |node| scene.name(node))
                    };
                    let text = format!(
                        "{place} voted twice in epoch {epoch}: for {} and for {}.",
                        name(before),
                        name(candidate),
                        place = scene.place_name(place)
                    );
                    let concerned = scene.places_of([Some(voter), before, candidate].into_iter().flatten());
                    let forgot =
                        scene.facts.torn.get(&place).filter(|_| at_ns < scene.facts.awake_since(place));
                    let unsaved = scene.facts.unsaved_votes.has_forgotten(place, epoch);
                    let known_as = unsaved.then_some(known::UNSAVED_VOTE).or(forgot.copied());
                    findings.report(scene, Violation::new(&DESCRIPTION, concerned, text).known_as(known_as));
                }
            }
            _ => (),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, grant};

    fn vote(bench: &mut CheckBench, voter: u32, candidate: u32, epoch: u64) {
        bench.event(voter, grant(candidate, 0, epoch));
        bench.event(voter, Event::VoteSent { epoch: Epoch(epoch) });
    }

    #[test]
    fn el_17_one_vote_per_epoch_is_legal_and_two_are_not() {
        let mut bench = CheckBench::new(3, 2);
        vote(&mut bench, 1, 3, 7);
        vote(&mut bench, 1, 4, 8);
        vote(&mut bench, 2, 4, 8);
        assert_eq!(bench.broken("S1"), 0);
        bench.event(1, Event::Crashed);
        bench.restart(1);
        vote(&mut bench, 1, 3, 8);
        assert_eq!(bench.known("S1"), [None]);
    }

    #[test]
    fn lp_10_a_vote_that_was_not_saved_when_the_voter_died_is_known_and_a_saved_one_is_not() {
        for (saved, known_as) in [(false, Some(known::UNSAVED_VOTE)), (true, None)] {
            let mut bench = CheckBench::new(3, 2);
            bench.event(1, grant(3, 0, 7));
            bench.event(1, Event::VoteUnsaved { epoch: Epoch(7) });
            bench.event(1, Event::VoteSent { epoch: Epoch(7) });
            if saved {
                bench.event(1, Event::ConfigSaved { fsync: true });
            }
            bench.event(1, Event::Crashed);
            bench.restart(1);
            vote(&mut bench, 1, 4, 7);
            assert_eq!(bench.known("S1"), [known_as]);
        }
    }

    #[test]
    fn nc_9_a_vote_forgotten_by_a_torn_file_is_known_and_one_forgotten_in_a_life_is_not() {
        let mut bench = CheckBench::new(3, 2);
        vote(&mut bench, 1, 3, 7);
        bench.event(1, Event::PoweredOff);
        bench.advance(1);
        bench.restart(1);
        vote(&mut bench, 1, 4, 7);
        assert_eq!(bench.known("S1"), [Some(known::TORN_FILE)]);
        vote(&mut bench, 1, 3, 7);
        assert_eq!(bench.known("S1").last(), Some(&None));
    }
}
