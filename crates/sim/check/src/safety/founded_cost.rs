//! S41: a full sync and a failed save each have a reason.
//!
//! Both are costly, and a later attempt that succeeds hides them from every other invariant.

use litemap::LiteMap;
use rcsim_observe::reason::{ReplicaDropped, ReplicationDown};
use rcsim_observe::{Event, EventKind, FindingKind, Place, Reconfiguration, Record};
use rcsim_protocol::{NodeIx, Offset, ReplicationId};

use crate::facts::own_role::{is_master, master_of};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S41",
    name: "full sync and failed save only for a reason",
    kind: FindingKind::Safety,
    sentence: "A replica that has only lost its link gets no full sync while its master's backlog covers the gap. A save \
        or a rewrite fails only after a fault of the disk or the child, and the snapshot of a sync only after a fault \
        or a command.",
    rules: &["RP-17", "RP-18", "RB-3", "AO-12"],
    cost: Cost::PerEvent,
    needs: &[],
    events: &[
        EventKind::ReplicationUp,
        EventKind::ReplicationDown,
        EventKind::ReplicationError,
        EventKind::SyncAborted,
        EventKind::Started,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::ReplicaDropped,
        EventKind::RdbSaveFailed,
        EventKind::AofRewriteFailed,
    ],
    examines: Examines::Events(&[
        EventKind::FullResync,
        EventKind::RdbSaved,
        EventKind::RdbSaveFailed,
        EventKind::AofRewritten,
        EventKind::AofRewriteFailed,
    ]),
    scope: Scope::SingleNodes,
    effect: "a full sync or a failed save had no reason",
    evidence: Evidence::Last(&[&[
        EventKind::ReplicationUp,
        EventKind::ReplicaDropped,
        EventKind::RdbSaveFailed,
        EventKind::AofRewriteFailed,
    ]]),
    section: "Replication",
    manual: MANUAL,
};

const MANUAL: &str = "\
* A replica that has lost its link continues with a partial resync, if its master still writes the same replication stream
  and the gap fits into `repl-backlog-size`. rcsim does not judge the first sync after the replica's restart or change of role, a
  CONFIG SET on its master, an error in the stream, or a full sync that failed.
* A save or an AOF rewrite fails only if the disk has had a fault or the child was killed, since the last one that succeeded.
* The snapshot for a full sync fails only if there was a fault or a command since that sync began.

A later attempt that succeeds does not undo a violation.";

/// The position at which a replica has lost its link.
#[derive(Clone, Copy)]
struct LostLink {
    master: Option<Place>,
    stream: ReplicationId,
    offset: Offset,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedCost {
    /// The replicas that have a right to a partial resync.
    lost_links: LiteMap<Place, LostLink>,
}

impl Invariant for FoundedCost {
    /// A backlog that was smaller for a moment has dropped its older part.
    fn observe_reconfiguration(&mut self, place: Place, what: Reconfiguration, _: Scene<'_>) {
        if what == Reconfiguration::Settings {
            self.lost_links.retain(|_, lost| lost.master.is_some_and(|master| master != place));
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let violation = match record.event {
            Event::ReplicationDown { why } => return self.note_lost_link(record, place, why, scene),
            Event::ReplicationUp { master, full, offset } => match self.lost_links.remove(&place) {
                Some(lost) if full => needless_sync(place, lost, master, offset, scene),
                _ => None,
            },
            Event::RdbSaveFailed => failed_save(place, EventKind::RdbSaved, "save", scene),
            Event::AofRewriteFailed => failed_save(place, EventKind::AofRewritten, "rewrite", scene),
            Event::ReplicaDropped { why: ReplicaDropped::NoSnapshot, .. } => failed_snapshot(place, scene),
            Event::ReplicaDropped { .. } => None,
            _ => {
                self.lost_links.remove(&place);
                None
            }
        };
        violation.into_iter().for_each(|violation| findings.report(scene, violation));
    }
}

impl FoundedCost {
    fn note_lost_link(&mut self, record: &Record, place: Place, why: ReplicationDown, scene: Scene<'_>) {
        let ends_right = [
            EventKind::Started,
            EventKind::Reconfigured,
            EventKind::ReplicationError,
            EventKind::SyncAborted,
        ];
        let is_decisive =
            |event: &Event| ends_right.contains(&event.kind()) || event.kind() == EventKind::ReplicationUp;
        // A node of a formed cluster begins with its link up.
        let was_in_sync =
            scene.newest(place, is_decisive).is_none_or(|it| it.event.kind() == EventKind::ReplicationUp);
        let point = scene.node_of(record).and_then(|(_, node)| Some((node.replication_id()?, node.offset())));
        match (why, point) {
            (ReplicationDown::Lost | ReplicationDown::Timeout, Some((stream, offset))) if was_in_sync => {
                let master =
                    scene.world.node(place).and_then(master_of).and_then(|it| scene.world.place_of(it));
                self.lost_links.entry(place).or_insert(LostLink { master, stream, offset });
            }
            (ReplicationDown::ConnectFailed, _) => (),
            _ => _ = self.lost_links.remove(&place),
        }
    }
}

fn needless_sync(
    place: Place,
    lost: LostLink,
    master: NodeIx,
    offset: Offset,
    scene: Scene<'_>,
) -> Option<Violation> {
    let (home, node) = scene.find_running(master)?;
    let gap = u64::try_from(offset.0 - lost.offset.0).ok()?;
    let backlog = node.settings().repl_backlog_size;
    if node.replication_id() != Some(lost.stream) || gap >= backlog || !is_master(node) {
        return None;
    }
    let text = format!(
        "{} got a full sync from {}, although it lacked only {gap} bytes of the same replication stream, and the backlog \
         holds {backlog}.",
        scene.place_name(place),
        scene.place_name(home)
    );
    Some(Violation::new(&DESCRIPTION, vec![place, home], text).in_case("full-sync"))
}

/// A node has one child at a time, so the failed one began after the last success of its kind.
fn failed_save(place: Place, success: EventKind, what: &str, scene: Scene<'_>) -> Option<Violation> {
    let since_ns = scene.last_of(place, &[success, EventKind::Started]).map_or(0, |it| it.at_ns);
    let world = scene.world;
    if world.disk_troubled_until_ns(place) >= since_ns.max(1)
        || world.child_killed_ns(place) >= Some(since_ns)
    {
        return None;
    }
    let text = format!(
        "A {what} of {} failed, although no fault has hit its disk or its child.",
        scene.place_name(place)
    );
    Some(Violation::new(&DESCRIPTION, vec![place], text).in_case(what))
}

/// A diskless child also fails if its replicas go away, or if a command cancels it.
fn failed_snapshot(place: Place, scene: Scene<'_>) -> Option<Violation> {
    let begun_ns = scene.last_of(place, &[EventKind::FullResync])?.at_ns;
    let disturbances = &scene.facts.disturbances;
    if !disturbances.is_quiet()
        || disturbances.disturbed_ns().max(disturbances.retransmitted_ns()) >= begun_ns
    {
        return None;
    }
    let name = scene.place_name(place);
    let text =
        format!("{name} could not write the snapshot for a full sync, although nothing has disturbed that.");
    Some(Violation::new(&DESCRIPTION, vec![place], text).in_case("snapshot"))
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    #[test]
    fn rp_17_a_full_sync_needs_another_stream_a_gap_beyond_the_backlog_or_a_failed_attempt() {
        const ABORTED: Event = Event::SyncAborted { why: ReplicationDown::Lost, received: 0 };
        for (stream, gap, between, broken) in
            [(7, 100, None, 1), (8, 100, None, 0), (7, 20_000_000, None, 0), (7, 100, Some(ABORTED), 0)]
        {
            let mut bench = CheckBench::new(3, 3);
            for (place, stream) in [(0, stream), (3, 7)] {
                let node = &mut bench.world.places[place].node;
                node.offset = Offset(5);
                node.data = Some(DataPoint {
                    stream: ReplicationId([stream; 5]),
                    offset: Offset(5),
                    data: DataDigest(1),
                });
            }
            bench.event(3, Event::ReplicationDown { why: ReplicationDown::Lost });
            between.into_iter().for_each(|event| bench.event(3, event));
            bench.event(3, full_sync(0, 5 + gap));
            assert_eq!(bench.broken("S41"), broken, "{stream} {gap}");
        }
    }

    #[test]
    fn rp_17_an_excuse_concerns_only_its_own_shard_and_ends_with_the_next_sync() {
        let configure: fn(&mut CheckBench, u32) = |bench, shard| {
            bench.checks.observe_reconfiguration(
                Place(shard),
                super::Reconfiguration::Settings,
                &bench.world,
            );
        };
        let restart: fn(&mut CheckBench, u32) = |bench, shard| bench.restart(3 + shard);
        let abort: fn(&mut CheckBench, u32) = |bench, shard| {
            bench.event(3 + shard, Event::SyncAborted { why: ReplicationDown::Lost, received: 0 });
        };
        for excuse in [configure, restart, abort] {
            let mut bench = CheckBench::new(3, 3);
            let point = DataPoint { stream: ReplicationId([7; 5]), offset: Offset(0), data: DataDigest(1) };
            bench.world.everywhere(|node| node.data = Some(point));
            for (shard, broken) in [(0, 0), (1, 1)] {
                bench.event(3, Event::ReplicationDown { why: ReplicationDown::Lost });
                excuse(&mut bench, shard);
                bench.event(3, full_sync(0, 100));
                assert_eq!(bench.broken("S41"), broken, "{shard}");
            }
        }
    }

    #[test]
    fn rb_3_a_fault_of_the_disk_or_the_child_explains_a_failed_save_only_until_the_next_success() {
        for (disk_s, killed_s, broken) in
            [(0, None, 1), (3, None, 0), (1, None, 1), (0, Some(3), 0), (0, Some(1), 1)]
        {
            let mut bench = CheckBench::new(3, 3);
            bench.advance(2 * SECOND);
            bench.event(0, Event::RdbSaved { size: 1 });
            bench.advance(2 * SECOND);
            bench.world.places[0].disk_troubled_until_ns = disk_s * SECOND;
            bench.world.places[0].child_killed_ns = killed_s.map(|at_s| at_s * SECOND);
            bench.event(0, Event::RdbSaveFailed);
            assert_eq!(bench.broken("S41"), broken, "{disk_s} {killed_s:?}");
        }
    }

    #[test]
    fn rp_18_a_snapshot_fails_only_if_something_has_disturbed_its_sync() {
        for (is_disturbed, broken) in [(false, 1), (true, 0)] {
            let mut bench = CheckBench::new(3, 3);
            bench.advance(10 * SECOND);
            bench.event(0, Event::FullResync { offset: Offset(1) });
            if is_disturbed {
                bench.crash(3);
            }
            bench.event(0, Event::ReplicaDropped { why: ReplicaDropped::NoSnapshot, offset: Offset(0) });
            assert_eq!(bench.broken("S41"), broken);
        }
    }
}
