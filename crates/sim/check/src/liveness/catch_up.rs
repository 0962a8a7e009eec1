//! L13: a replica that can reach its master connects, and reaches its master's offset.
//!
//! The replicas are first looked at when the roles have settled. Only one that is behind by then makes the run wait: it
//! must reach the offset that its master had at that moment.

mod sync_loops;

use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record, WorldView};
use rcsim_protocol::Offset;

use self::sync_loops::SyncLoops;
use crate::facts::Facts;
use crate::facts::own_role::{is_master, master_of};
use crate::facts::time_limits::{LONGEST_WAIT_NS, SECOND_NS};
use crate::invariant::once::{Once, convergence_bound, settling};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L13",
    name: "replicas catch up",
    kind: FindingKind::Liveness,
    sentence: "A replica that knows the address of its running master and can reach it connects, and reaches \
        the master's offset, within repl-timeout + twice repl-diskless-sync-delay + 5 s + 8 round trips, or \
        soon after a background save of the master that it has to wait for. A \
        sync that is still in progress by then is not judged, unless it has already failed twice.",
    rules: &["RP-11", "RP-12", "RP-17", "RP-18", "RP-31"],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::Replication), Observable::Fact(Fact::NodeTable)],
    events: &[
        EventKind::SyncAborted,
        EventKind::FullResync,
        EventKind::ReplicaDropped,
        EventKind::FaultStarted,
    ],
    examines: Examines::Replicas,
    scope: Scope::AllMembers,
    effect: "a replica did not catch up with its master in time",
    evidence: Evidence::Last(&[
        &[EventKind::ReplicationDown, EventKind::SyncAborted, EventKind::Reconfigured, EventKind::Started],
        &[EventKind::AddressChanged],
    ]),
    section: "Agreement among the nodes",
    manual: MANUAL,
};

const MANUAL: &str = "\
A replica that knows the address of its running master and can reach it connects, and reaches the master's offset,
within **`repl-timeout`, plus twice `repl-diskless-sync-delay`, plus 5 s and eight round trips** (75 s by default). The
run waits beyond the limit of L1 only for a replica that is behind, and at most ten minutes. A sync that is still in
progress by then is not judged, unless it has already failed twice. If the replica has to wait for a background save or
an AOF rewrite, it gets `repl-diskless-sync-delay` plus 5 s after that.

Real replicas retry forever in four cases, which are exempt: `replication-denied`, `unreadable-snapshot`,
`replica-output-limit` and `failed-save`.

With [data of real size](../reference/scenarios/real-size.md), the run waits while a replica makes progress, until it is less than a
second behind. Three full syncs that end at the output buffer limit, with no fault between them, are a violation.";

/// The round trips from a connection attempt to the first command of the stream (RP-9), with two to spare.
const HANDSHAKE_TRIPS: u64 = 8;

/// A replica that has to reach an offset. It is the detail of a violation.
#[derive(Clone, Copy)]
pub(crate) struct Lag {
    pub(crate) replica: Place,
    pub(crate) master: Place,
    from: Offset,
    target: Offset,
    aborted_syncs: u32,
    due_ns: u64,
}

#[derive(Clone, Default)]
pub(crate) struct CatchUp {
    once: Once,
    lags: Vec<Lag>,
    next_look_ns: u64,
    loops: SyncLoops,
    /// The offsets at the last look before the deadline.
    early_lags: Vec<Lag>,
    early_look_ns: u64,
}

impl Invariant for CatchUp {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        if scene.world.has_bulk() {
            self.loops.observe(record, scene, findings);
        }
        self.lags
            .iter_mut()
            .filter(|lag| {
                Some(lag.replica) == record.place && matches!(record.event, Event::SyncAborted { .. })
            })
            .for_each(|lag| lag.aborted_syncs += 1);
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        facts.disturbances.is_quiet().then_some(())?;
        let first_look_ns = self.once.due_ns(facts, settling(facts), convergence_bound(facts));
        first_look_ns.or((!self.lags.is_empty()).then_some(self.next_look_ns))
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let since_ns = settling(scene.facts);
        if self.once.is_open(since_ns) {
            self.once.close(since_ns);
            self.lags = scene.facts.places().filter_map(|place| Lag::of(place, since_ns, scene)).collect();
        }
        self.lags.retain(|lag| lag.persists(scene) && !self.loops.is_reported(lag.master));
        if scene.world.has_bulk() {
            self.lags.iter_mut().for_each(|lag| lag.wait_for_bulk(&self.loops, scene));
        }
        self.lags.iter_mut().for_each(|lag| lag.wait_for_child(scene));
        for lag in self.lags.extract_if(.., |lag| lag.due_ns.min(since_ns + LONGEST_WAIT_NS) <= scene.now_ns)
        {
            lag.report(since_ns, scene, findings);
        }
        self.next_look_ns = scene.now_ns + SECOND_NS;
    }

    /// Writes may be in flight, so each replica must have the offset that its master had at the previous look.
    fn holds_already(&mut self, scene: Scene<'_>) -> bool {
        let mut has_caught_up = self.lags.is_empty();
        if self.early_look_ns + SECOND_NS <= scene.now_ns {
            has_caught_up &= !self.early_lags.iter().any(|lag| lag.persists(scene));
            self.early_lags =
                scene.facts.places().filter_map(|place| Lag::of(place, scene.now_ns, scene)).collect();
            self.early_look_ns = scene.now_ns;
        }
        has_caught_up
            && self
                .early_lags
                .iter()
                .all(|lag| scene.running(lag.replica).is_some_and(NodeView::replication_up))
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.once.is_open(settling(facts)) || !self.lags.is_empty()
    }
}

/// A clause for users if a full sync is in progress. No deadline tells how long that will take.
pub(crate) fn unfinished_sync(world: &dyn WorldView) -> Option<String> {
    let is_syncing = |place: &Place| world.node(*place).is_some_and(NodeView::is_in_full_sync);
    let replica = (0..world.place_count()).map(Place).find(is_syncing)?;
    Some(format!("during a full sync of {}", world.place_name(replica)))
}

impl Lag {
    fn of(replica: Place, since_ns: u64, scene: Scene<'_>) -> Option<Lag> {
        let node = scene.running(replica)?;
        let (master, leader) = reachable_master(replica, scene)?;
        // A dead connection, or another replica's stuck sync, lasts until its timeout. The sync may then just miss one
        // that begins for another replica.
        let timeout_s = node.settings().repl_timeout.max(leader.settings().repl_timeout);
        let seconds = (timeout_s + 2 * leader.settings().repl_diskless_sync_delay + 5).unsigned_abs();
        let timing = scene.facts.timing;
        let limit_ns =
            timing.second_ns.saturating_mul(seconds).saturating_add(HANDSHAKE_TRIPS * timing.round_trip_ns);
        // The last write may still be in flight.
        let due_ns = since_ns.saturating_add(limit_ns).max(scene.now_ns + timing.round_trip_ns + 1);
        Some(Lag { replica, master, from: node.offset(), target: leader.offset(), aborted_syncs: 0, due_ns })
    }

    /// A master has one child at a time, so a full sync begins only after a save or a rewrite has ended.
    fn wait_for_child(&mut self, scene: Scene<'_>) {
        let Some((node, leader)) = scene.running(self.replica).zip(scene.running(self.master)) else {
            return;
        };
        let is_waiting = !node.replication_up() && !node.is_in_full_sync() && node.master_refusal().is_none();
        if is_waiting && self.aborted_syncs < 2 && leader.has_saving_child() {
            self.postpone(leader, scene);
        }
    }

    /// Bulk takes as long as it takes. Its writes never end, so the target moves with them.
    fn wait_for_bulk(&mut self, loops: &SyncLoops, scene: Scene<'_>) {
        let Some((node, leader)) = scene.running(self.replica).zip(scene.running(self.master)) else {
            return;
        };
        let is_syncing =
            node.is_in_full_sync() && (self.aborted_syncs < 2 || loops.is_suspected(self.master));
        if is_syncing || node.replication_up() && self.from < node.offset() {
            self.postpone(leader, scene);
        }
        (self.from, self.target) = (node.offset(), leader.offset());
    }

    /// Leaves time for the next full sync to begin.
    fn postpone(&mut self, leader: &dyn NodeView, scene: Scene<'_>) {
        let seconds = (leader.settings().repl_diskless_sync_delay + 5).unsigned_abs();
        let wait_ns = scene.facts.timing.second_ns.saturating_mul(seconds);
        self.due_ns = self.due_ns.max(scene.now_ns.saturating_add(wait_ns));
    }

    fn persists(self, scene: Scene<'_>) -> bool {
        let leader = reachable_master(self.replica, scene).filter(|(place, _)| *place == self.master);
        leader.zip(scene.running(self.replica)).is_some_and(|((_, leader), node)| {
            !(node.replication_up() && (self.target..=leader.offset()).contains(&node.offset()))
        })
    }

    fn report(self, since_ns: u64, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(node) = scene.running(self.replica) else { return };
        let replica = scene.place_name(self.replica);
        let master = scene.place_name(self.master);
        let offset = node.offset();
        let waited_ms = (scene.now_ns - since_ns) / 1_000_000;
        // A sync that starts again and again makes no progress.
        let is_syncing = node.is_in_full_sync() && self.aborted_syncs < 2;
        let is_advancing = node.replication_up() && self.from < offset && offset < self.target;
        if is_syncing || is_advancing || scene.now_ns < self.due_ns {
            let reason = format!("{replica} was still catching up with {master} after {waited_ms} ms");
            return findings.not_judged(&DESCRIPTION, reason);
        }
        let (state, case) = match (node.replication_up(), node.master_refusal()) {
            (true, _) => (
                format!("it is at offset {offset}, and {master} was at {}", self.target),
                "it is at offset #, and N was at #",
            ),
            (false, Some(error)) => {
                (format!("{master} still refuses it with `{error}`"), "N still refuses it with \"…\"")
            }
            (false, None) => ("its replication link is down".to_owned(), "its replication link is down"),
        };
        let text = format!("{replica} can reach its master {master}, but after {waited_ms} ms {state}.");
        let case = format!("N can reach its master N, but after # ms {case}.");
        let violation = Violation::new(&DESCRIPTION, vec![self.replica, self.master], text).in_case(case);
        findings.report(scene, violation.with(self).overdue(since_ns, move |scene| self.persists(scene)));
    }
}

/// The master of a running replica, if it runs as a master, and the replica has its address and can reach it.
fn reachable_master(replica: Place, scene: Scene<'_>) -> Option<(Place, &dyn NodeView)> {
    let node = scene.running(replica).filter(|node| !is_master(*node))?;
    let master = master_of(node)?;
    let (place, leader) = scene.find_running(master)?;
    let is_reachable =
        scene.connected(replica, place) && scene.world.has_address(place, node.peer(master)?.address);
    (is_reachable && is_master(leader)).then_some((place, leader))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    /// The findings and whether L13 has a result, after `change` has hit the first shard 30 s into a lag.
    fn after(change: fn(&mut FakeWorld), aborted_syncs: usize) -> (usize, bool) {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[0].node.offset = Offset(100);
        bench.advance(30 * SECOND);
        change(&mut bench.world);
        (0..aborted_syncs)
            .for_each(|_| bench.event(3, Event::SyncAborted { why: ReplicationDown::Lost, received: 0 }));
        assert_eq!(bench.broken_after(44 * SECOND, "L13"), 0, "the limit is 75 s");
        bench.advance(2 * SECOND);
        let is_doubted = bench.checks.not_judged("", &bench.world).iter().any(|it| it.id == "L13");
        (bench.broken("L13"), !is_doubted && !bench.unjudged("L13"))
    }

    #[test]
    fn a_replica_must_reach_the_offset_over_a_working_link() {
        assert_eq!(after(|world| world.places[3].node.offset = Offset(100), 0), (0, true));
        assert_eq!(after(|_| (), 0), (1, true));
        assert_eq!(after(|world| world.places[3].node.offset = Offset(101), 0), (1, true));
        let disconnect = |world: &mut FakeWorld| {
            (world.places[3].node.offset, world.places[3].node.replication_up) = (Offset(100), false);
        };
        assert_eq!(after(disconnect, 0), (1, true));
        assert_eq!(after(|world| world.cut_off(0), 0), (0, true));
    }

    #[test]
    fn progress_is_not_judged_but_a_sync_that_loops_is() {
        assert_eq!(after(|world| world.places[3].node.offset = Offset(50), 0), (0, false));
        assert_eq!(after(|world| world.places[3].node.is_in_full_sync = true, 1), (0, false));
        assert_eq!(after(|world| world.places[3].node.is_in_full_sync = true, 2), (1, true));
    }

    #[test]
    fn a_replica_may_wait_for_a_save_of_its_master_but_no_longer() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[3].node.replication_up = false;
        bench.world.places[0].node.has_saving_child = true;
        assert_eq!(bench.broken_after(200 * SECOND, "L13"), 0);
        bench.world.places[0].node.has_saving_child = false;
        assert_eq!(bench.broken_after(11 * SECOND, "L13"), 1);
    }
}
