//! S1: each voter sends at most one vote per epoch, even after restarts.
//!
//! Votes are counted by node id: CLUSTER RESET HARD creates a new id, and the count starts again. The voter is the
//! first place of a violation.

use std::collections::BTreeMap;

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use litemap::LiteMap;
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S1",
    name: "one vote",
    kind: FindingKind::Safety,
    sentence: "A node sends at most one vote in each epoch, also across restarts. After CLUSTER RESET \
        HARD it counts as a new node.",
    rules: &["EL-14.3", "EL-17", "EP-10", "IV-1"],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::VoteSent)],
    events: &[EventKind::VoteGranted, EventKind::VoteSent],
    examines: Examines::Events(&[EventKind::VoteSent]),
    scope: Scope::SingleNodes,
    effect: "a master voted twice in one epoch",
    evidence: Evidence::Moment(&[EventKind::VoteSent]),
    section: "Elections and epochs",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node with a given ID votes at most once in each epoch, even if it restarts in between.";

/// The detail of a violation.
pub(crate) struct FirstVote {
    pub(crate) at_ns: u64,
}

#[derive(Clone, Default)]
pub(crate) struct OneVote {
    /// For each place, the last vote that was granted: candidate and epoch.
    promised: LiteMap<Place, (NodeIx, Epoch)>,
    /// For a voter and epoch, the candidate and the time of the vote that was sent.
    sent: BTreeMap<(NodeIx, Epoch), (Option<NodeIx>, u64)>,
}

impl Invariant for OneVote {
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
                    let [one, other] = [before, candidate].map(|it| it.map_or("an unknown node", |_| "N"));
                    let text = format!(
                        "{place} voted twice in epoch {epoch}: for {} and for {}.",
                        name(before),
                        name(candidate),
                        place = scene.place_name(place)
                    );
                    let case = format!("N voted twice in epoch #: for {one} and for {other}.");
                    let concerned = scene.places_of([Some(voter), before, candidate].into_iter().flatten());
                    let violation =
                        Violation::new(&DESCRIPTION, concerned, text).in_case(case).in_epoch(epoch);
                    findings.report(scene, violation.with(FirstVote { at_ns }));
                }
            }
            _ => (),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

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
}
