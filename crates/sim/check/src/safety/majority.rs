//! S4: every elected master got votes of a majority of the masters with slots.
//!
//! A vote counts if the voter, as a master with slots, gave it for this candidate and epoch, and if it has arrived. A
//! violation has the [`Win`] as its detail.

use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Record};

use crate::facts::counted_votes::Win;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S4",
    name: "majority behind every election",
    kind: FindingKind::Safety,
    sentence: "An elected replica has votes for its epoch from a majority of the masters with slots: of \
        those that own slots in its table, and also of the nodes in its table that really own slots.",
    rules: &["EL-11", "PK-22"],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::VoteGranted),
        Observable::Event(EventKind::VoteReceived),
        Observable::Event(EventKind::ElectionWon),
    ],
    events: &[EventKind::ElectionWon],
    examines: Examines::Events(&[EventKind::ElectionWon]),
    scope: Scope::AllMembers,
    effect: "a replica was elected without a proper majority",
    evidence: Evidence::Moment(&[EventKind::ElectionWon]),
    section: "Elections and epochs",
    manual: MANUAL,
};

const MANUAL: &str = "\
The winner of an election has votes for its epoch from a majority of the masters with slots. This must be true both of
the slot owners in its view and of the nodes in that view that really own slots. A winner that has not yet heard of a
new master's slots is exempt (`changed-electorate`).";

#[derive(Clone, Default)]
pub(crate) struct Majority;

impl Invariant for Majority {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Event::ElectionWon { epoch, .. } = record.event else { return };
        let Some((place, node)) = scene.node_of(record) else { return };
        let Some(mut win) = Win::of(record, scene, &|claim| node.peer(claim.node).is_some()) else { return };
        win.masters = win.masters.max(node.cluster_size());
        if !win.has_majority() {
            let text = format!(
                "{} won the election in epoch {epoch} with votes from {} of the {} masters with slots, but a \
                 majority is {}.",
                scene.place_name(place),
                win.votes,
                win.masters,
                win.masters / 2 + 1
            );
            let case = "N won the election in epoch # with votes from # of the # masters with slots, but a \
                 majority is #.";
            findings.report(
                scene,
                Violation::new(&DESCRIPTION, vec![place], text).in_case(case).in_epoch(epoch).with(vec![win]),
            );
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    fn elect(mut bench: CheckBench, voters: [u32; 2]) -> Vec<Option<&'static str>> {
        for voter in voters {
            bench.event(voter, grant(3, 0, 7));
            bench.event(3, Event::VoteReceived { from: node(voter), votes: 1, epoch: Epoch(7) });
        }
        bench.event(3, Event::ElectionWon { epoch: Epoch(7), votes: 2, needed: 2 });
        bench.known("S4")
    }

    #[test]
    fn el_11_a_majority_consists_of_different_masters_with_slots() {
        for (voters, broken) in [([1, 2], 0), ([1, 1], 1), ([1, 4], 1)] {
            assert_eq!(elect(CheckBench::new(3, 2), voters), vec![None; broken], "{voters:?}");
        }
    }

    #[test]
    fn ep_6_two_that_claim_the_same_slots_with_one_epoch_are_one_master() {
        let mut bench = CheckBench::new(3, 3);
        for place in [4, 5] {
            bench.promote(PromotionCause::Takeover, place, 1, 9);
        }
        assert_eq!(elect(bench, [0, 2]), []);
    }
}
