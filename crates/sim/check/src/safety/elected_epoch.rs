//! S3: no two nodes are elected in the same epoch.
//!
//! Two majorities of the same masters have a common voter, which has only one vote. A violation has both [`Win`]s as its
//! detail.

use litemap::LiteMap;
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Record};
use rcsim_protocol::Epoch;

use crate::facts::counted_votes::Win;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S3",
    name: "unique elected epoch",
    kind: FindingKind::Safety,
    sentence: "No two nodes win an election with the same config epoch. Epochs from BUMPEPOCH, a \
        collision or TAKEOVER are not covered.",
    rules: &["IV-2", "EL-18"],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::ElectionWon)],
    events: &[EventKind::ElectionWon],
    examines: Examines::Events(&[EventKind::ElectionWon]),
    scope: Scope::SingleNodes,
    effect: "two replicas were elected in one epoch",
    evidence: Evidence::Last(&[&[EventKind::Promoted]]),
    section: "Elections and epochs",
    manual: MANUAL,
};

const MANUAL: &str = "\
No two nodes win an election in the same epoch. This does not cover epochs that come from a collision, CLUSTER FAILOVER
TAKEOVER or an *epoch bump*, in which a node takes a new epoch without an election.";

/// The first win of each epoch.
#[derive(Clone, Default)]
pub(crate) struct ElectedEpoch {
    wins: LiteMap<Epoch, Win>,
}

impl Invariant for ElectedEpoch {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Event::ElectionWon { epoch, .. } = record.event else { return };
        let Some(win) = Win::of(record, scene, &|_| true) else { return };
        let first = self.wins.entry(epoch).or_insert_with(|| win.clone());
        if first.node != win.node {
            let one = scene.name(first.node);
            let other = scene.name(win.node);
            let text = format!("{one} and {other} were both elected in epoch {epoch}.");
            let case = "N were both elected in epoch #.";
            let violation = Violation::new(&DESCRIPTION, vec![first.place, win.place], text).in_case(case);
            findings.report(scene, violation.in_epoch(epoch).with(vec![first.clone(), win]));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn iv_2_an_epoch_has_one_elected_master() {
        let mut bench = CheckBench::new(3, 3);
        for (winner, epoch, broken) in [(3, 7, 0), (4, 8, 0), (4, 8, 0), (5, 8, 1)] {
            bench.event(winner, Event::ElectionWon { epoch: Epoch(epoch), votes: 2, needed: 2 });
            assert_eq!(bench.known("S3"), vec![None; broken]);
        }
    }
}
