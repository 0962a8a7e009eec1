//! S14: nodes at the same offset of the same replication stream have the same data.
//!
//! All nodes record a digest of their data at the same offsets of the stream (`stream-mark`). Two different digests
//! for one offset are a finding. At the end of the run the present data is compared. Expired keys count until their
//! master deletes them, as in the stream (RP-32). Not observed: differences that exist only between two marks.
//!
//! Whenever two nodes that differ are at the same offset, they are compared slot by slot, so that one difference hides no
//! other.

use std::collections::{BTreeMap, VecDeque};

use rcsim_observe::{DataDigest, DataPoint, Event, EventKind, Fact, FindingKind, Observable, Place, Record};
use rcsim_protocol::arguments::quoted;
use rcsim_protocol::{Offset, ReplicationId, Slot, SlotSet};

use crate::facts::own_role::master_of;
use crate::invariant::{
    Clause, Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S14",
    name: "replication prefix",
    kind: FindingKind::Safety,
    sentence: "Nodes with the same replication ID and offset have the same data. This is checked at \
        offsets that all nodes record, and at the end of the run. No replica ends at a higher offset than its master.",
    rules: &["RP-4", "RP-17", "RP-28"],
    cost: Cost::PerEvent,
    needs: &[Observable::Fact(Fact::DataDigest)],
    events: &[EventKind::StreamMark, EventKind::ReplicationUp],
    examines: Examines::Replicas,
    scope: Scope::SingleNodes,
    effect: "nodes at the same replication offset had different data",
    evidence: Evidence::LastInSlot(&[
        &[EventKind::KeysDropped, EventKind::KeysChanged],
        &[EventKind::Promoted, EventKind::Reconfigured, EventKind::ReplicationUp],
    ]),
    section: "Data",
    manual: MANUAL,
};

const MANUAL: &str = "\
Two nodes with the same replication ID and offset have the same data. A replica's data results from a prefix of its
master's writes, so its offset is never higher than the master's. For the comparison, all nodes report their data at the
same offsets, in the event `stream-mark`. Keys whose TTL has passed are ignored, and so are stream consumers without
pending entries ([DV-80](../rules/20-later-versions.md#DV-80)).

When two nodes differ, each differing slot needs its own explanation. To find those slots, rcsim needs both nodes at the
same offset again. If that never happens, it reports the difference without a slot. Such a difference may hide others, so
S14 is then also listed as not judged. The same holds for a node whose data change while its offset stays the same.";

/// The last part of the case of a difference that has no slot.
const UNLOCATED: &str = "; rcsim cannot tell in which slots.";

/// Whether this is the case of a finding of S14 that cannot say where the data differ.
pub fn is_unlocated(case: &str) -> bool {
    case.ends_with(UNLOCATED)
}

/// Number of offsets that are kept, for all streams together. The last offset of a stream stays, because the nodes
/// of an idle shard are still there. A replica that lags behind the others is compared when it catches up.
const KEPT: usize = 1 << 16;

type Point = (ReplicationId, Offset);

/// The facts of a violation in which the data differ.
pub(crate) enum Difference {
    /// In the present keys of the violation's slot.
    InSlot,
    /// In the present data, apart from the keys: in the functions.
    OutsideSlots,
    /// Somewhere. The first node of the violation had its data at this time in ns, and has moved on.
    Somewhere(u64),
}

/// The data at an offset, with the first node that recorded them and the time in ns.
#[derive(Clone, Copy)]
struct StreamMark {
    data: DataDigest,
    by: Place,
    at_ns: u64,
}

#[derive(Clone, Default)]
pub(crate) struct EqualData {
    marks: BTreeMap<Point, StreamMark>,
    /// The offsets in the order in which they were recorded.
    order: VecDeque<Point>,
    /// For two nodes, the last difference of their digests, and whether its slots are known. Digests are sums, so their
    /// difference stays the same while the nodes differ in the same keys and values.
    reported: BTreeMap<(Place, Place), (u64, bool)>,
}

impl Invariant for EqualData {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        // A replica marks the end of a full sync before it says whose data it has copied, so that mark waits. A node
        // that is reset marks data which it deletes in the same turn.
        let ends_sync = |event: &Event| matches!(event, Event::ReplicationUp { full: true, .. });
        let is_early =
            || scene.turn.later().any(|it| ends_sync(it) || matches!(it, Event::KeysDropped { .. }));
        let point = match &record.event {
            event if ends_sync(event) => scene.turn.earlier().rev().find_map(marked_point),
            event => match marked_point(event) {
                Some(_) if is_early() => None,
                point => point,
            },
        };
        if let Some((place, point)) = record.place.zip(point) {
            self.compare(place, point, scene, findings);
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let points: Vec<(Place, DataPoint)> =
            scene.all_running().filter_map(|(place, node)| Some((place, node.data()?))).collect();
        for (place, point) in &points {
            self.compare(*place, *point, scene, findings);
            report_if_ahead_of_master(*place, *point, &points, scene, findings);
        }
        if let Some(((one, other), _)) = self.reported.iter().find(|(_, (_, is_located))| !is_located) {
            let how = match one == other {
                true => "changed without a replicated write".to_owned(),
                false => format!("and {} differed", scene.place_name(*other)),
            };
            let one = scene.place_name(*one);
            let reason =
                format!("the data of {one} {how} in unknown slots, which may hide further differences");
            findings.not_judged(&DESCRIPTION, reason);
        }
    }
}

impl EqualData {
    fn compare(&mut self, place: Place, point: DataPoint, scene: Scene<'_>, findings: &mut dyn Findings) {
        let DataPoint { stream, offset, data } = point;
        let Some(&StreamMark { data: first, by, at_ns }) = self.marks.get(&(stream, offset)) else {
            return self.remember((stream, offset), StreamMark { data, by: place, at_ns: scene.now_ns });
        };
        let gap = data.0.wrapping_sub(first.0);
        let before = self.reported.get(&(by, place)).copied();
        if gap == 0 || before == Some((gap, true)) {
            return;
        }
        let violation = |part: &str, case: &str, difference: Difference| {
            let one = scene.place_name(place);
            let other = scene.place_name(by);
            let seconds = at_ns / 1_000_000_000;
            let millis = at_ns / 1_000_000 % 1_000;
            let text = match place == by {
                true => format!(
                    "The data of {one} has changed since T+{seconds:02}.{millis:03}s without a replicated write: at \
                     offset {offset} of replication ID {stream}, its checksum was {first} and is now {data}{part}."
                ),
                false => format!(
                    "At offset {offset} of replication ID {stream}, the data of {one} has the checksum {data}, but \
                     that of {other} had {first}{part}."
                ),
            };
            let nodes = match place == by {
                true => {
                    "The data of N has changed since # without a replicated write: at offset # of \
                     replication ID N, its checksum was N and is now N"
                }
                false => {
                    "At offset # of replication ID N, the data of N has the checksum N, but that of N had N"
                }
            };
            Violation::new(&DESCRIPTION, vec![by, place], text)
                .in_case([nodes, case].concat())
                .with(difference)
        };
        let located = locate(by, place, gap, scene);
        self.reported.insert((by, place), (gap, located.is_some()));
        match located {
            Some((slots, is_in_keys)) => {
                let in_slot = |slot| {
                    let (key, case) = different_key([by, place], slot, scene).unwrap_or_default();
                    let case = format!("; they differ in slot #{case}.");
                    violation(&format!("; they differ in slot {slot}{key}"), &case, Difference::InSlot)
                };
                findings.report_slots(scene, slots, &in_slot);
                if !is_in_keys {
                    let case = "; their functions differ.";
                    findings
                        .report(scene, violation("; their functions differ", case, Difference::OutsideSlots));
                }
            }
            None if before == Some((gap, false)) => (),
            None => {
                let part = "; rcsim cannot tell in which slots";
                findings.report(scene, violation(part, UNLOCATED, Difference::Somewhere(at_ns)))
            }
        }
    }

    fn remember(&mut self, point: Point, mark: StreamMark) {
        if self.order.len() == KEPT
            && let Some(oldest) = self.order.pop_front()
            && self.marks.range(oldest..).nth(1).is_some_and(|(next, _)| next.0 == oldest.0)
        {
            self.marks.remove(&oldest);
        }
        self.order.push_back(point);
        self.marks.insert(point, mark);
    }
}

fn marked_point(event: &Event) -> Option<DataPoint> {
    let &Event::StreamMark { stream, offset, data } = event else { return None };
    Some(DataPoint { stream, offset, data })
}

/// The slots in which two nodes differ, and whether these make up the whole `gap` between their digests. `None` unless
/// their present data still have this gap.
fn locate(one: Place, other: Place, gap: u64, scene: Scene<'_>) -> Option<(SlotSet, bool)> {
    let one = scene.world.node(one)?;
    let other = scene.world.node(other)?;
    if other.data()?.data.0.wrapping_sub(one.data()?.data.0) != gap {
        return None;
    }
    let mut gaps: BTreeMap<Slot, u64> = BTreeMap::new();
    gaps.extend(other.slot_digests()?.into_iter().map(|(slot, digest)| (slot, digest.0)));
    for (slot, digest) in one.slot_digests()? {
        let gap = gaps.entry(slot).or_default();
        *gap = gap.wrapping_sub(digest.0);
    }
    let slots = gaps.iter().filter(|(_, gap)| **gap != 0).map(|(slot, _)| *slot).collect();
    Some((slots, gaps.into_values().fold(0, u64::wrapping_add) == gap))
}

/// A clause about the first key of a slot in which two nodes differ.
fn different_key(places: [Place; 2], slot: Slot, scene: Scene<'_>) -> Option<Clause> {
    let mut digests: BTreeMap<Vec<u8>, [Option<u64>; 2]> = BTreeMap::new();
    for (side, place) in places.into_iter().enumerate() {
        for (key, digest) in scene.world.node(place)?.key_digests(slot)? {
            let sum = digests.entry(key).or_default()[side].get_or_insert(0);
            *sum = sum.wrapping_add(digest.0);
        }
    }
    let (key, sums) = digests.into_iter().find(|(_, [one, other])| one != other)?;
    Some(match sums.iter().position(Option::is_none) {
        Some(side) => (
            format!(": {} lacks the key {}", scene.place_name(places[side]), quoted(&key)),
            ": N lacks the key \"…\"",
        ),
        None => (
            format!(": the key {} has another value or TTL", quoted(&key)),
            ": the key \"…\" has another value or TTL",
        ),
    })
}

/// Reports a replica that has more of a stream than the master that writes the stream.
fn report_if_ahead_of_master(
    place: Place,
    point: DataPoint,
    points: &[(Place, DataPoint)],
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let replica = scene.running(place).filter(|node| node.replication_up());
    let home = replica.and_then(|node| scene.world.place_of(master_of(node)?));
    let is_behind = |(other, theirs): &&(Place, DataPoint)| {
        Some(*other) == home && theirs.stream == point.stream && theirs.offset < point.offset
    };
    let Some((master, theirs)) = points.iter().find(is_behind) else { return };
    if scene.facts.claims.of(*master).is_some_and(|claim| claim.is_master) {
        let text = format!(
            "{} is at offset {} of replication ID {}, but its master {} has written only up to {}.",
            scene.place_name(place),
            point.offset,
            point.stream,
            scene.place_name(*master),
            theirs.offset
        );
        let case = "N is at offset # of replication ID N, but its master N has written only up to #.";
        let places = vec![place, *master];
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).in_case(case));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    const STREAM: ReplicationId = ReplicationId([7; 5]);

    fn mark(offset: i64, data: u64) -> Event {
        Event::StreamMark { stream: STREAM, offset: Offset(offset), data: DataDigest(data) }
    }

    #[test]
    fn rp_4_other_data_at_the_same_point_is_found_however_late_the_replica_is() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, mark(100, 1));
        bench.event(0, mark(200, 2));
        bench.event(3, mark(100, 1));
        assert_eq!(bench.broken("S14"), 0);
        bench.event(3, mark(200, 3));
        bench.event(3, mark(200, 3));
        assert_eq!(bench.known("S14"), [None]);
    }

    #[test]
    fn a_node_that_differs_from_itself_has_changed_without_a_write() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(2_580_000_000);
        bench.event(0, mark(100, 1));
        bench.advance(20_000_000);
        bench.event(0, mark(100, 2));
        let text = &bench.findings.iter().find(|finding| finding.id == "S14").expect("it is found").text;
        assert!(text.contains("has changed since T+02.580s without a replicated write"), "{text}");
        assert!(is_unlocated(&bench.findings[0].facts.case), "{text}");
    }

    #[test]
    fn another_stream_or_another_offset_is_another_matter() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, mark(100, 1));
        bench.event(3, mark(101, 2));
        let stream = ReplicationId([8; 5]);
        bench.event(3, Event::StreamMark { stream, offset: Offset(100), data: DataDigest(3) });
        assert_eq!(bench.broken("S14"), 0);
    }

    #[test]
    fn the_end_of_the_run_is_looked_at_too() {
        let mut bench = CheckBench::new(3, 3);
        for (place, data) in [(0, 1), (3, 2), (4, 2)] {
            let point = DataPoint { stream: STREAM, offset: Offset(100), data: DataDigest(data) };
            bench.world.places[place].node.data = Some(point);
        }
        bench.crash(4);
        bench.finish();
        assert_eq!(bench.known("S14"), [None]);
        assert_eq!(bench.findings[0].places, [Place(0), Place(3)]);
    }

    #[test]
    fn rp_17_a_replica_is_not_ahead_of_its_master() {
        for (offset, broken) in [(99, 0), (101, 1)] {
            let mut bench = CheckBench::new(3, 3);
            for (place, offset) in [(0, 100), (3, offset)] {
                let point = DataPoint { stream: STREAM, offset: Offset(offset), data: DataDigest(1) };
                bench.world.places[place].node.data = Some(point);
            }
            bench.finish();
            assert_eq!(bench.broken("S14"), broken, "{offset}");
        }
    }

    #[test]
    fn a_busy_shard_does_not_displace_the_last_offset_of_an_idle_one() {
        let mut checker = EqualData::default();
        let busy = ReplicationId([8; 5]);
        let mark = StreamMark { data: DataDigest(1), by: Place(0), at_ns: 0 };
        (1..=2).for_each(|offset| checker.remember((STREAM, Offset(offset)), mark));
        (0..KEPT as i64).for_each(|offset| checker.remember((busy, Offset(offset)), mark));
        assert_eq!([1, 2].map(|offset| checker.marks.contains_key(&(STREAM, Offset(offset)))), [false, true]);
    }
}
