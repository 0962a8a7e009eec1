//! S14: nodes at the same offset of the same replication stream have the same data.
//!
//! All nodes record a digest of their data at the same offsets of the stream (`stream-mark`). Two different digests
//! for one offset are a finding. At the end of the run the present data is compared. Expired keys count until their
//! master deletes them, as in the stream (RP-32). Not observed: differences that exist only between two marks.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use litemap::LiteMap;
use rcsim_observe::reason::DataSource;
use rcsim_observe::{DataDigest, DataPoint, Event, EventKind, Fact, FindingKind, Observable, Place, Record};
use rcsim_protocol::settings::DisklessLoad;
use rcsim_protocol::{Offset, ReplicationId};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::migration_history::SilentDeletion;
use crate::facts::own_role::master_of;
use crate::facts::refused_keys::refusals;
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S14",
    name: "replication prefix",
    kind: FindingKind::Safety,
    sentence: "Nodes with the same replication ID and offset have the same data. This is checked at \
        offsets that all nodes record, and at the end of the run. No replica ends at a higher offset than its master.",
    rules: &["RP-4", "RP-17", "RP-28"],
    weaknesses: &[known::EMPTY_CANDIDATE, known::DROPPED_KEYS, known::REFUSED_KEYS],
    cost: Cost::PerEvent,
    needs: &[Observable::Fact(Fact::DataDigest)],
    events: &[
        EventKind::StreamMark,
        EventKind::KeysDropped,
        EventKind::KeyArrived,
        EventKind::Promoted,
        EventKind::SyncAborted,
        EventKind::ReplicationUp,
        EventKind::DataLoaded,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
    ],
};

/// Number of offsets that are kept, for all streams together.
const KEPT: usize = 1 << 16;

type Point = (ReplicationId, Offset);

/// The data at an offset.
#[derive(Clone, Copy)]
struct StreamMark {
    data: DataDigest,
    by: Place,
    /// Why this is not the data of the stream, if known.
    strayed: Option<&'static str>,
}

/// The known data digests by offset.
#[derive(Clone, Default)]
pub(crate) struct EqualData {
    /// For each offset: the digest, and the first node that recorded it.
    marks: BTreeMap<Point, StreamMark>,
    /// The offsets in the order in which they were recorded.
    order: VecDeque<Point>,
    /// Places whose data is not that of their stream, with the known reason.
    strayed: LiteMap<Place, &'static str>,
    /// The same for places whose process ended: the data may be on their disk.
    on_disk: LiteMap<Place, &'static str>,
    /// Differing digests with a known reason, by offset. A replica marks the end of a full synchronisation before any
    /// event says whose data it has copied.
    explained: BTreeMap<Point, (DataDigest, &'static str)>,
    /// Streams that were already reported: a difference persists at all later offsets.
    told: BTreeSet<(ReplicationId, Place, Place)>,
}

impl Invariant for EqualData {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::StreamMark { stream, offset, data } => {
                self.compare(place, DataPoint { stream, offset, data }, scene, findings);
            }
            Event::KeysDropped { .. } | Event::Promoted { .. }
                if SilentDeletion::of(record, scene.world).is_some() =>
            {
                self.strayed.insert(place, known::DROPPED_KEYS);
            }
            Event::KeyArrived { .. } => {
                let replicas = refusals(record, scene.world).into_iter().map(|refusal| refusal.replica);
                replicas.for_each(|replica| _ = self.strayed.insert(replica, known::REFUSED_KEYS));
            }
            // The old data was deleted when the first byte of the new data arrived.
            Event::SyncAborted { received, .. } if received > 0 && loads_directly(place, scene) => {
                self.strayed.insert(place, known::EMPTY_CANDIDATE);
            }
            // It has the data of its master, or what the master had when it died, because sent data may arrive later.
            Event::ReplicationUp { full: true, master, .. } => {
                let source = scene.world.place_of(master);
                let why = source.and_then(|source| self.strayed.get(&source).or(self.on_disk.get(&source)));
                match why.copied() {
                    Some(why) => self.strayed.insert(place, why),
                    None => self.strayed.remove(&place),
                };
            }
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                if let Some(why) = self.strayed.remove(&place) {
                    self.on_disk.insert(place, why);
                }
            }
            // A snapshot also restores the offset in the stream (RB-4), even if it has no keys.
            Event::DataLoaded { keys: 1.., .. } | Event::DataLoaded { from: DataSource::Snapshot, .. } => {
                if let Some(why) = self.on_disk.get(&place) {
                    self.strayed.insert(place, why);
                }
            }
            _ => (),
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let points: Vec<(Place, DataPoint)> =
            scene.all_running().filter_map(|(place, node)| Some((place, node.data()?))).collect();
        for (place, point) in &points {
            self.compare(*place, *point, scene, findings);
            report_if_ahead_of_master(*place, *point, &points, scene, findings);
        }
    }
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
        let places = vec![place, *master];
        findings.report(scene, Violation::new(&DESCRIPTION, places, text));
    }
}

fn loads_directly(place: Place, scene: Scene<'_>) -> bool {
    let node = scene.world.node(place);
    node.is_some_and(|node| node.settings().repl_diskless_load != DisklessLoad::Disabled)
}

impl EqualData {
    fn compare(&mut self, place: Place, point: DataPoint, scene: Scene<'_>, findings: &mut dyn Findings) {
        let DataPoint { stream, offset, data } = point;
        let copied = self.explained.get(&(stream, offset)).filter(|(digest, _)| *digest == data);
        let strayed = self.strayed.get(&place).or(copied.map(|(_, why)| why)).copied();
        let Some(&StreamMark { data: first, by, strayed: before }) = self.marks.get(&(stream, offset)) else {
            return self.remember((stream, offset), StreamMark { data, by: place, strayed });
        };
        if let Some(why) = strayed.filter(|_| first != data) {
            self.explained.insert((stream, offset), (data, why));
        }
        if first == data || !self.told.insert((stream, by, place)) {
            return;
        }
        let text = format!(
            "At offset {offset} of replication ID {stream}, the data of {} has the checksum {data}, but \
             that of {} had {first}.",
            scene.place_name(place),
            scene.place_name(by)
        );
        let (places, known_as) = (vec![by, place], strayed.or(before));
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }

    fn remember(&mut self, point: Point, mark: StreamMark) {
        if self.order.len() == KEPT
            && let Some(oldest) = self.order.pop_front()
        {
            self.marks.remove(&oldest);
            self.explained.remove(&oldest);
        }
        self.order.push_back(point);
        self.marks.insert(point, mark);
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::{DataSource, ReplicationDown};

    use super::*;
    use crate::testing::{CheckBench, node};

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
    fn so_11_keys_that_were_dropped_behind_the_back_of_the_stream_are_known() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, Event::KeysDropped { keys: 3 });
        bench.event(0, mark(100, 1));
        bench.event(3, mark(100, 2));
        assert_eq!(bench.known("S14"), [Some(known::DROPPED_KEYS)]);
    }

    #[test]
    fn a_copy_of_explained_data_has_the_same_name_and_other_data_has_none() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, mark(100, 1));
        bench.event(0, Event::KeysDropped { keys: 3 });
        for (place, data) in [(0, 2), (4, 2), (5, 3)] {
            bench.event(place, mark(100, data));
        }
        assert_eq!(bench.known("S14"), [Some(known::DROPPED_KEYS), Some(known::DROPPED_KEYS), None]);
    }

    #[test]
    fn a_replica_copies_the_divergence_of_its_master() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, Event::KeysDropped { keys: 3 });
        bench.event(3, Event::ReplicationUp { master: node(0), full: true, offset: Offset(50) });
        bench.crash(0);
        bench.event(3, mark(100, 1));
        bench.event(4, mark(100, 2));
        assert_eq!(bench.known("S14"), [Some(known::DROPPED_KEYS)]);
    }

    #[test]
    fn rb_4_a_snapshot_brings_back_what_strayed() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, Event::KeysDropped { keys: 3 });
        bench.crash(0);
        bench.event(0, mark(100, 1));
        bench.event(3, mark(100, 2));
        assert_eq!(bench.known("S14"), [None], "it began without data, as far as is known");
        bench.event(0, Event::DataLoaded { from: DataSource::Snapshot, keys: 2, cut: 0 });
        bench.event(0, mark(200, 1));
        bench.event(4, mark(200, 2));
        assert_eq!(bench.known("S14"), [None, Some(known::DROPPED_KEYS)]);
    }

    #[test]
    fn rp_21_a_whole_data_set_makes_good_what_an_aborted_one_spoiled() {
        let mut bench = CheckBench::new(3, 3);
        let aborted = Event::SyncAborted { why: ReplicationDown::Lost, received: 10 };
        bench.world.places[3].node.settings.repl_diskless_load = DisklessLoad::SwapDb;
        bench.event(3, aborted.clone());
        bench.event(3, Event::ReplicationUp { master: node(0), full: true, offset: Offset(50) });
        bench.event(0, mark(100, 1));
        bench.event(3, mark(100, 2));
        assert_eq!(bench.known("S14"), [None]);
        bench.event(3, aborted);
        bench.event(3, mark(300, 2));
        bench.event(0, mark(300, 1));
        assert_eq!(bench.known("S14"), [None, Some(known::EMPTY_CANDIDATE)]);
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
}
