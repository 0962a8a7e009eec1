//! S22: a master serves clients only when it may.
//!
//! Three gates keep a replaced master from acknowledging writes: the cluster state, the delay after a start (ST-2), and
//! the delay after a return from the minority (ST-7). The delays are measured by the node's own clock, from the earliest
//! reading at which they can have begun. A node evaluates its state only in clusterCron, so a minority is known to last
//! only while the process runs freely.

mod stale_state;

use litemap::LiteMap;
use rcsim_observe::reason::StateCause;
use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, NodeView, Observable, Operation, OperationOutcome, Place, Record,
};

use crate::facts::own_role::is_master;
use crate::facts::time_limits::SECOND_NS;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use stale_state::{StaleStates, lacks_majority};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S22",
    name: "no service while down",
    kind: FindingKind::Safety,
    sentence: "A node that sees the cluster as down acknowledges no write. A master sees the cluster as down \
        for 2 s after its start, and for the node timeout (0.5 to 5 s) after it has rejoined the majority. \
        A node sees the cluster as down within 3 cron periods after it has lost the majority, or has flagged a slot owner \
        as FAIL while it requires full coverage.",
    rules: &["RD-6", "ST-2", "ST-3", "ST-4", "ST-7"],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::ClusterState),
        Observable::Event(EventKind::StateOk),
        Observable::Reason(EventKind::StateFail),
    ],
    events: &[
        EventKind::StateOk,
        EventKind::StateFail,
        EventKind::Started,
        EventKind::DataLoaded,
        EventKind::Paused,
        EventKind::Resumed,
        EventKind::ClockJumped,
        EventKind::Reconfigured,
        EventKind::PfailCleared,
        EventKind::FailCleared,
        EventKind::SlotsMoved,
        EventKind::RoleSeen,
        EventKind::NodeRemoved,
        EventKind::Pfail,
        EventKind::Fail,
        EventKind::FailReceived,
    ],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "a master served clients when it should have refused them",
    evidence: Evidence::Last(&[&[EventKind::StateOk], &[EventKind::StateFail, EventKind::Started]]),
    section: "Waiting before acting",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node that sees the cluster as down acknowledges no write. It reports `cluster_state:fail` within three cron periods
after its own table shows no majority of reachable masters, or a slot owner flagged FAIL while full coverage is required
([ST-3](../rules/08-cluster-state.md#ST-3), [ST-5](../rules/08-cluster-state.md#ST-5)).

A master keeps the state `fail` for 2 s after it has started and loaded its data
([ST-2](../rules/08-cluster-state.md#ST-2)). After rejoining the majority, it keeps it for the node timeout, but for at
least 0.5 s and at most 5 s ([ST-7](../rules/08-cluster-state.md#ST-7)). These delays may be up to three cron periods too
short. If the delay after a start looks too short but a stall hides when it began, S22 is not judged.";

/// The delay after a start, in ns (ST-2).
const BOOT_NS: i64 = 2 * SECOND_NS.cast_signed();
/// The bounds of the delay after a minority, in ms (ST-7).
const REJOIN_MS: (i64, i64) = (500, 5000);

/// Why a master must not see the cluster as up yet.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Hold {
    /// The master has just started. With `is_late`, a stall may have delayed the event that says so.
    Boot { is_late: bool },
    /// The master's table shows no majority.
    Minority,
    /// The master's table has shown a majority again.
    Rejoin,
}

/// The cluster state of one process. Signed times are readings of its own clock, in ns.
#[derive(Clone, Copy, Default)]
struct Gate {
    down_since_ns: Option<u64>,
    /// The delay that runs, and its earliest start.
    hold: Option<(Hold, i64)>,
    /// The latest end of the delay after the start, during which a master does not evaluate its state.
    booted_ns: Option<i64>,
    /// When the clock last jumped, and by how much it had jumped ahead in the cron periods up to then.
    jumped_ns: (u64, i64),
}

#[derive(Clone, Default)]
pub(crate) struct ServiceGate {
    gates: LiteMap<Place, Gate>,
    stale_states: StaleStates,
}

impl Invariant for ServiceGate {
    fn begin(&mut self, scene: Scene<'_>) {
        for (place, _) in scene.all_running().filter(|(_, node)| node.state_ok()) {
            self.gates.entry(place).or_default().booted_ns = Some(scene.local_ns(place) + BOOT_NS);
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        if let Some((what, case)) = self.stale_states.observe(place, &record.event, scene) {
            report(place, &what, case, scene, findings);
        }
        let gate = self.gates.entry(place).or_default();
        let local_ns = scene.local_ns(place);
        match record.event {
            Event::Started { .. } => {
                let hold = Hold::Boot { is_late: was_just_stalled(place, scene) };
                let hold = (is_master(node) && !node.state_ok()).then_some((hold, local_ns));
                *gate = Gate { hold, ..Gate::default() };
            }
            // The delay begins when the data is loaded. That event may be late on a server binary, or on a faulty disk.
            Event::DataLoaded { .. } => {
                let is_disk_sound =
                    scene.world.disk_troubled_until_ns(place) <= scene.facts.awake_since(place);
                if matches!(gate.hold, Some((Hold::Boot { .. }, _))) && is_disk_sound && !node.is_binary() {
                    gate.hold = Some((Hold::Boot { is_late: was_just_stalled(place, scene) }, local_ns));
                }
            }
            Event::StateFail { cause } => {
                gate.down_since_ns = Some(record.at_ns);
                // For a server binary, an unknown cause is reported as a minority whatever the counts are.
                let is_minority =
                    matches!(cause, StateCause::Minority { reachable, needed } if reachable < needed);
                // After a stall, the node's own time for this event is unknown.
                let since_ns = match was_just_stalled(place, scene) {
                    true => i64::MIN,
                    false => local_ns - cron_slack_ns(scene).cast_signed(),
                };
                gate.hold = (is_minority && is_master(node)).then_some((Hold::Minority, since_ns));
                gate.follow_minority(place, node, scene);
            }
            Event::StateOk => {
                gate.down_since_ns = None;
                gate.booted_ns.get_or_insert(local_ns + if is_master(node) { 0 } else { BOOT_NS });
                if let Some((hold, since_ns)) = gate.hold.take()
                    && is_master(node)
                {
                    hold.judge(local_ns.saturating_sub(since_ns), place, node, scene, findings);
                }
            }
            Event::Reconfigured { .. } => gate.hold = None,
            Event::ClockJumped { by_ms } => {
                gate.jumped_ns = (record.at_ns, gate.recent_jumps_ns(scene) + by_ms.max(0) * 1_000_000);
                gate.hold.iter_mut().for_each(|hold| hold.1 = hold.1.min(local_ns));
            }
            _ => gate.follow_minority(place, node, scene),
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for place in scene.facts.places() {
            if let Some((what, case)) = self.stale_states.judge(place, scene) {
                report(place, &what, case, scene, findings);
            }
        }
    }

    fn observe_operations(
        &mut self,
        operations: &[Operation],
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        for operation in operations {
            let Some(place) = operation.answered_by else { continue };
            let was_down = self
                .gates
                .get(&place)
                .and_then(|gate| gate.down_since_ns)
                .is_some_and(|since| since < operation.invoked_ns);
            if was_down && has_written(operation) {
                let what = format!("acknowledged {} while it saw the cluster as down", operation.kind.name());
                let case =
                    format!("N acknowledged {} while it saw the cluster as down.", operation.kind.name());
                report(place, &what, &case, scene, findings);
            }
        }
    }
}

impl Gate {
    /// Moves the start of the delay up to the last cron run in the minority, and notes the end of that minority.
    fn follow_minority(&mut self, place: Place, node: &dyn NodeView, scene: Scene<'_>) {
        let Some((Hold::Minority, since_ns)) = self.hold else { return };
        let cron_ns =
            scene.local_ns(place) - cron_slack_ns(scene).cast_signed() - self.recent_jumps_ns(scene);
        let was_running = scene.facts.silent.get(&place).is_none_or(|it| it.since_ns == scene.now_ns);
        let has_evaluated = was_running
            && scene.has_had_iterations(place, scene.facts.awake_since(place))
            && !node.is_loading()
            && self.booted_ns.is_some_and(|booted_ns| booted_ns <= cron_ns);
        let hold = if lacks_majority(node) { Hold::Minority } else { Hold::Rejoin };
        self.hold = Some((hold, if has_evaluated { cron_ns } else { since_ns }));
    }

    /// By how much the clock may have jumped ahead since the last cron run, in ns.
    fn recent_jumps_ns(&self, scene: Scene<'_>) -> i64 {
        let (at_ns, ahead_ns) = self.jumped_ns;
        if scene.now_ns <= at_ns + cron_slack_ns(scene) { ahead_ns } else { 0 }
    }
}

impl Hold {
    fn judge(
        self,
        waited_ns: i64,
        place: Place,
        node: &dyn NodeView,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let (delay_ms, (cause, case)) = match self {
            Hold::Boot { .. } => (BOOT_NS / 1_000_000, ("its start", "its start")),
            Hold::Minority | Hold::Rejoin => {
                let delay_ms = node.settings().cluster_node_timeout.clamp(REJOIN_MS.0, REJOIN_MS.1);
                (delay_ms, ("it had rejoined the majority", "it had rejoined the majority"))
            }
        };
        // The start of the delay after a minority already lies one cron run back.
        let slack_ns = if matches!(self, Hold::Boot { .. }) { cron_slack_ns(scene).cast_signed() } else { 0 };
        if waited_ns >= delay_ms * 1_000_000 - slack_ns {
            return;
        }
        if self == (Hold::Boot { is_late: true }) {
            let reason =
                format!("a stall hid when {} began its delay after the start", scene.place_name(place));
            return findings.not_judged(&DESCRIPTION, reason);
        }
        let waited_ms = waited_ns / 1_000_000;
        let what = format!(
            "began to serve clients at most {waited_ms} ms after {cause}, but must wait {delay_ms} ms"
        );
        let case = format!("N began to serve clients at most # ms after {case}, but must wait # ms.");
        report(place, &what, &case, scene, findings);
    }
}

/// The longest time since the last run of clusterCron, in a process that is not stalled, in ns.
fn cron_slack_ns(scene: Scene<'_>) -> u64 {
    3 * scene.facts.timing.cron_ns
}

fn was_just_stalled(place: Place, scene: Scene<'_>) -> bool {
    let stalled_ns = scene.world.stalled_until_ns(place);
    stalled_ns > 0 && stalled_ns + cron_slack_ns(scene) >= scene.now_ns
}

/// Whether an operation has changed a key. A script that changes nothing may run while the cluster is down (RD-6).
fn has_written(operation: &Operation) -> bool {
    let mut has_written = false;
    operation.acknowledged_writes(&mut |_, _, outcome| {
        has_written |= matches!(outcome, OperationOutcome::Written | OperationOutcome::Counted(1..));
    });
    has_written
}

fn report(place: Place, what: &str, case: &str, scene: Scene<'_>, findings: &mut dyn Findings) {
    let text = format!("{} {what}.", scene.place_name(place));
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case(case));
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::testing::*;

    const MINORITY: Event = Event::StateFail { cause: StateCause::Minority { reachable: 1, needed: 2 } };

    #[test]
    fn st_2_a_master_waits_two_seconds_after_its_start_and_a_replica_does_not() {
        for (place, waited_ms, broken) in [(0, 2000, 0), (0, 1500, 1), (3, 10, 0)] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[place as usize].node.state_ok = false;
            bench.restart(place);
            bench.advance(waited_ms * MS);
            bench.event(place, Event::StateOk);
            assert_eq!(bench.broken("S22"), broken, "{place} after {waited_ms} ms");
        }
    }

    #[test]
    fn st_2_the_delay_begins_when_the_data_is_loaded() {
        for (waited_ms, broken) in [(2000, 0), (500, 1)] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[0].node.state_ok = false;
            bench.world.places[0].disk_troubled_until_ns = SECOND;
            bench.advance(2 * SECOND);
            bench.restart(0);
            bench.advance(3 * SECOND);
            bench.event(0, Event::DataLoaded { from: DataSource::Snapshot, keys: 1, cut: 0 });
            bench.advance(waited_ms * MS);
            bench.event(0, Event::StateOk);
            assert_eq!(bench.broken("S22"), broken, "after {waited_ms} ms");
        }
    }

    /// The violations if a master serves this long after a minority. `meanwhile` happens at the start of that time.
    fn rejoin(waited_ms: u64, meanwhile: fn(&mut CheckBench)) -> usize {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[0].node.state_ok = false;
        let healthy = bench.world.places[0].node.peers.clone();
        [1, 2].into_iter().for_each(|peer| bench.world.places[0].node.flag(node(peer), NodeFlags::PFAIL));
        bench.event(0, MINORITY);
        bench.advance(20 * SECOND);
        meanwhile(&mut bench);
        bench.world.places[0].node.peers = healthy;
        bench.event(0, Event::PfailCleared { subject: node(1) });
        bench.advance(waited_ms * MS);
        bench.event(0, Event::StateOk);
        bench.broken("S22")
    }

    #[test]
    fn st_7_the_delay_counts_from_the_last_cron_run_in_the_minority() {
        assert_eq!([4900, 4000].map(|waited_ms| rejoin(waited_ms, |_| ())), [0, 1]);
        assert_eq!(rejoin(0, |bench| bench.world.places[0].stalled_until_ns = 20 * SECOND), 0);
        let pause = |bench: &mut CheckBench| {
            bench.event(0, Event::Paused);
            bench.advance(SECOND);
            bench.event(0, Event::Resumed);
        };
        assert_eq!([3900, 3000].map(|waited_ms| rejoin(waited_ms, pause)), [0, 1]);
    }

    #[test]
    fn ck_1_a_jump_shortens_a_delay_by_no_more_than_its_size() {
        assert_eq!([3900, 3000].map(|waited_ms| rejoin(waited_ms, |bench| bench.jump(0, 1000))), [0, 1]);
        assert_eq!(rejoin(4000, |bench| bench.jump(0, -1)), 1);
        for (by_ms, broken) in [(1, 1), (-1, 1), (1000, 0)] {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[0].node.state_ok = false;
            bench.restart(0);
            bench.jump(0, by_ms);
            bench.advance(SECOND);
            bench.event(0, Event::StateOk);
            assert_eq!(bench.broken("S22"), broken, "{by_ms}");
        }
    }

    #[test]
    fn st_7_a_master_that_reaches_the_majority_need_not_wait() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, Event::StateFail { cause: StateCause::Minority { reachable: 3, needed: 2 } });
        bench.event(0, Event::PfailCleared { subject: node(1) });
        bench.event(0, Event::StateOk);
        assert_eq!(bench.broken("S22"), 0);
    }

    #[test]
    fn rd_6_only_a_write_that_was_sent_before_the_cluster_went_down_may_be_acknowledged() {
        for (invoked_ms, broken) in [(999, 0), (1001, 1)] {
            let mut bench = CheckBench::new(3, 3);
            bench.advance(SECOND);
            bench.event(0, MINORITY);
            bench.advance(SECOND);
            let set =
                operation((invoked_ms * MS, 1002 * MS), OperationKind::Set(1), OperationOutcome::Written);
            let write = Operation { key: "a".into(), answered_by: Some(Place(0)), ..set };
            bench.checks.observe_operations(&[write], &bench.world);
            bench.finish();
            assert_eq!(bench.broken("S22"), broken, "sent at {invoked_ms} ms");
        }
    }
}
