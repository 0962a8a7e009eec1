//! S2: a vote is sent only after it is durable on the voter's disk. Real servers do not always ensure this
//! (W-X-20), nor does a disk that lies about fsync (W-X-27).

use rcsim_observe::{Event, EventKind, FindingKind, Observable, Record};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S2",
    name: "durable vote",
    kind: FindingKind::Safety,
    sentence: "A node sends its vote only after that epoch is safely on disk, as lastVoteEpoch in nodes.conf.",
    rules: &["LP-4", "BS-6"],
    weaknesses: &[known::UNSAVED_VOTE, known::LYING_DISK],
    cost: Cost::PerEvent,
    needs: &[Observable::Event(EventKind::VoteSent)],
    events: &[EventKind::VoteSent],
};

/// Compares the disk with the vote that is sent.
#[derive(Clone, Default)]
pub(crate) struct DurableVote;

impl Invariant for DurableVote {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let (Event::VoteSent { epoch }, Some(place)) = (&record.event, record.place) else { return };
        let durable = scene.world.durable_last_vote_epoch(place);
        if durable.is_none_or(|durable| durable < *epoch) {
            let disk =
                durable.map_or("no readable file".to_owned(), |durable| format!("vote epoch {durable}"));
            let text = format!(
                "{place} sent a vote for epoch {epoch} while its disk has {disk}.",
                place = scene.place_name(place)
            );
            let unsaved = scene.facts.unsaved_votes.is_unsaved(place, *epoch);
            // A vote is sent in the turn after the fsync.
            let turn_ns = scene.facts.timing.round_trip_ns;
            let lied_ns = scene.world.disk_lied_until_ns(place);
            let has_lied = lied_ns > 0 && lied_ns + turn_ns >= record.at_ns;
            let known_as = unsaved.then_some(known::UNSAVED_VOTE).or(has_lied.then_some(known::LYING_DISK));
            findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as));
        }
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Epoch;

    use super::*;
    use crate::testing::CheckBench;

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

    #[test]
    fn lp_10_a_vote_that_leaves_on_a_link_that_was_writable_is_known() {
        let mut bench = CheckBench::new(3, 1);
        bench.event(1, Event::VoteUnsaved { epoch: Epoch(8) });
        bench.event(1, Event::VoteSent { epoch: Epoch(8) });
        assert_eq!(bench.known("S2"), [Some(known::UNSAVED_VOTE)]);
    }
}
