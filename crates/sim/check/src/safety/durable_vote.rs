//! S2: a vote is sent only after it is durable on the voter's disk.

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Record};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S2",
    name: "durable vote",
    kind: FindingKind::Safety,
    sentence: "A node sends its vote only after that epoch is safely on disk, as lastVoteEpoch in nodes.conf.",
    rules: &["LP-4", "BS-6"],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::VoteSent)],
    events: &[EventKind::VoteSent],
    examines: Examines::Events(&[EventKind::VoteSent]),
    scope: Scope::SingleNodes,
    effect: "a vote was sent before it was saved",
    evidence: Evidence::Moment(&[EventKind::VoteSent]),
    section: "Elections and epochs",
    manual: MANUAL,
};

const MANUAL: &str = "\
A master saves its vote durably in `nodes.conf` before it sends it. Real servers violate this if the disk falsely
confirms an fsync ([W-X-27](known-weaknesses.md#W-X-27)), or if other output is already queued on the connection
([W-X-20](known-weaknesses.md#W-X-20)).";

#[derive(Clone, Default)]
pub(crate) struct DurableVote;

impl Invariant for DurableVote {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let (Event::VoteSent { epoch }, Some(place)) = (&record.event, record.place) else { return };
        let durable = scene.world.durable_last_vote_epoch(place);
        if durable.is_none_or(|durable| durable < *epoch) {
            let disk =
                durable.map_or("no readable file".to_owned(), |durable| format!("vote epoch {durable}"));
            let case = durable.map_or("no readable file", |_| "vote epoch #");
            let text = format!(
                "{place} sent a vote for epoch {epoch} while its disk has {disk}.",
                place = scene.place_name(place)
            );
            let case = format!("N sent a vote for epoch # while its disk has {case}.");
            findings.report(
                scene,
                Violation::new(&DESCRIPTION, vec![place], text).in_case(case).in_epoch(*epoch),
            );
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    #[test]
    fn lp_4_the_disk_knows_before_the_network_does() {
        let mut bench = CheckBench::new(3, 1);
        bench.world.places[1].durable_vote = Some(Epoch(7));
        bench.event(1, Event::VoteSent { epoch: Epoch(7) });
        assert_eq!(bench.broken("S2"), 0);
        bench.event(1, Event::VoteSent { epoch: Epoch(8) });
        assert_eq!(bench.broken("S2"), 1);
        bench.event(2, Event::VoteSent { epoch: Epoch(8) });
        assert_eq!(bench.broken("S2"), 2);
    }
}
