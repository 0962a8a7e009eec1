//! S40: a node's AOF has the keys that its memory has.
//!
//! A wrong AOF harms nobody until the node restarts, so this checker does not wait for that. A comparison reads all files.
//! To keep the cost in proportion to the run, each waits until the run is twice as old as at the node's last one.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::outcome::Subject;
use rcsim_observe::{AofComparison, Event, EventKind, FindingKind, Place, Record};
use rcsim_protocol::arguments::quoted;
use rcsim_protocol::key_slot;

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S40",
    name: "AOF equals memory",
    kind: FindingKind::Safety,
    sentence: "With appendonly yes, the AOF of a running node has the same keys, values and TTLs as its memory, in all \
        databases, whenever no write, rewrite or full sync is in flight.",
    rules: &["AO-4", "AO-13", "AO-14", "RP-21"],
    cost: Cost::PerChange,
    needs: &[],
    events: &[EventKind::FaultStarted, EventKind::Promoted, EventKind::AofRewritten, EventKind::Started],
    examines: Examines::OwnCount(Subject::Nodes),
    scope: Scope::SingleNodes,
    effect: "the append-only file of a node differed from its memory",
    evidence: Evidence::LastInSlot(&[
        &[EventKind::KeysDropped, EventKind::KeysChanged],
        &[EventKind::AofRewritten, EventKind::ReplicationUp, EventKind::DataLoaded],
    ]),
    section: "Restarts and membership",
    manual: MANUAL,
};

const MANUAL: &str = "\
The AOF of a running master or replica has the keys, values and TTLs that the node has in memory, in all databases. rcsim
compares the two at the end of the run, and now and then at a fault, a promotion or a rewrite. It reads the files as the
process would, so [S17](#S17) judges what a power loss leaves of them. It skips a node with a write, a rewrite or a full
sync in flight, and does not compare server binaries. After a full sync that failed, the AOF stays off until the next one
succeeds (`interrupted-sync`).";

#[derive(Clone, Default)]
pub(crate) struct EqualFiles {
    /// The time of each node's last comparison, in ns.
    compared_ns: LiteMap<Place, u64>,
    /// The differences that were reported for the present processes; `None` stands for unreadable files.
    reported: BTreeSet<(Place, Option<Vec<u8>>)>,
    comparisons: u64,
}

impl Invariant for EqualFiles {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        if let Event::Started { .. } = record.event {
            return self.reported.retain(|(place, _)| Some(*place) != record.place);
        }
        // The events that explain a difference may come later in the same turn.
        if scene.turn.later().next().is_some() {
            return;
        }
        for place in scene.facts.places().filter(|place| record.place.is_none_or(|own| own == *place)) {
            if self.compared_ns.get(&place).is_none_or(|last_ns| 2 * last_ns < scene.now_ns) {
                self.compare(place, scene, findings);
            }
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        scene.facts.places().for_each(|place| self.compare(place, scene, findings));
    }

    fn examined(&self) -> u64 {
        self.comparisons
    }
}

impl EqualFiles {
    fn compare(&mut self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        // A process that waits for its disk has changed its memory, and its events are still to come.
        if scene.world.stalled_until_ns(place) >= scene.now_ns && scene.now_ns > 0 {
            return;
        }
        let Some(comparison) = scene.world.compare_with_aof(place) else { return };
        self.compared_ns.insert(place, scene.now_ns);
        self.comparisons += 1;
        let name = scene.place_name(place);
        let AofComparison::Different(keys) = comparison else {
            if self.reported.insert((place, None)) {
                let text = format!("{name} could not load its own append-only file.");
                findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case("unreadable"));
            }
            return;
        };
        for (key, sides) in keys {
            if !self.reported.insert((place, Some(key.clone()))) {
                continue;
            }
            let (case, how) = match sides {
                [true, false] => ("missing", "lacks"),
                [false, true] => ("surplus", "has, unlike its memory,"),
                _ => ("different", "has another value or TTL than its memory for"),
            };
            let text = format!("The append-only file of {name} {how} the key {}.", quoted(&key));
            let violation = Violation::new(&DESCRIPTION, vec![place], text).in_case(case);
            findings.report(scene, violation.of_slot(key_slot(&key)).of_key(&key));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    /// The findings at the end of a run in which the AOF of the first master lacks one key.
    fn known_at_end(mut bench: CheckBench, key: &str) -> Vec<Option<&'static str>> {
        bench.world.places[0].aof = Some(AofComparison::Different(vec![(key.into(), [true, false])]));
        bench.finish();
        bench.known("S40")
    }

    #[test]
    fn ao_4_a_key_that_differs_is_found_once_and_without_a_restart() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[3].aof = Some(AofComparison::Different(Vec::new()));
        bench.world_event(Event::FaultStarted { fault: 0 });
        assert_eq!(bench.broken("S40"), 0);
        bench.advance(SECOND);
        bench.world.places[3].aof = Some(AofComparison::Different(vec![(b"k".into(), [true, true])]));
        bench.world_event(Event::FaultStarted { fault: 1 });
        assert_eq!(bench.known("S40"), [None]);
        bench.finish();
        assert_eq!(bench.broken("S40"), 1);
    }

    #[test]
    fn w_x_12_explains_only_the_keys_of_the_dropped_slots_until_they_are_rewritten() {
        let run = |(key, rewrites): (&str, u32)| {
            let mut bench = CheckBench::new(3, 3);
            let moves =
                slots_moved(moved_slots([key_slot(b"b").number()]), (0, 1), (1, 9), BindCause::Claim, false);
            bench.turn(Some(Place(0)), vec![moves, Event::KeysDropped { keys: 1 }]);
            for _ in 0..rewrites {
                bench.advance(SECOND);
                bench.event(0, Event::AofRewritten { size: 1 });
            }
            known_at_end(bench, key)
        };
        assert_eq!([("b", 0), ("f", 0), ("b", 2)].map(run), [[Some("X-12")], [None], [None]]);
    }

    #[test]
    fn rp_21_a_failed_sync_explains_a_difference_only_until_a_sync_succeeds() {
        for (has_synced, expected) in [(false, vec![]), (true, vec![None])] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(0, Event::SyncAborted { why: ReplicationDown::Unreadable, received: 9 });
            if has_synced {
                bench.event(0, full_sync(1, 0));
            }
            assert_eq!(known_at_end(bench, "b"), expected);
        }
    }

    #[test]
    fn w_ao_15_explains_a_difference_only_after_a_cut_and_until_a_rewrite() {
        let run = |(cut, is_rewritten): (u64, bool)| {
            let mut bench = CheckBench::new(3, 3);
            bench.event(0, Event::DataLoaded { from: DataSource::Log, keys: 1, cut });
            if is_rewritten {
                bench.event(0, Event::AofRewritten { size: 1 });
            }
            known_at_end(bench, "b")
        };
        assert_eq!([(9, false), (0, false), (9, true)].map(run), [[Some("AO-15")], [None], [None]]);
    }
}
