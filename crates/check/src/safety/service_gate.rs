//! S22: a master serves clients only when it may.
//!
//! Three gates keep a replaced master from acknowledging writes: the cluster state, the delay after a start (ST-2), and
//! the delay after a return from the minority (ST-7). The delays are measured by the node's own clock, and are not
//! judged across a jump of that clock. A node evaluates its state only in clusterCron, so the end of a minority is known
//! only for a node that was neither stopped nor stalled then.

mod stale_state;

use litemap::LiteMap;
use rcsim_observe::reason::StateCause;
use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, NodeView, Observable, Operation, OperationOutcome, Place, Record,
};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::own_role::is_master;
use crate::facts::time_limits::SECOND_NS;
use crate::invariant::Invariant;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};
use stale_state::StaleStates;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S22",
    name: "no service while down",
    kind: FindingKind::Safety,
    sentence: "A node that sees the cluster as down acknowledges no write. A master sees the cluster as down \
        for 2 s after its start, and for the node timeout (0.5 to 5 s) after it has rejoined the majority. \
        A node sees the cluster as down within 3 cron periods after it has lost the majority, or has flagged a slot owner \
        as FAIL while it requires full coverage.",
    rules: &["RD-6", "ST-2", "ST-3", "ST-4", "ST-7"],
    weaknesses: &[],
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
};

/// The delay after a start, in ns (ST-2).
const BOOT_NS: u64 = 2 * SECOND_NS;
/// The bounds of the delay after a minority, in ms (ST-7).
const REJOIN_MS: (i64, i64) = (500, 5000);

/// The reason why a master must not see the cluster as up yet. Times are in ns of the master's clock.
#[derive(Clone, Copy)]
enum Hold {
    /// It started, or had loaded its data, at this time.
    Boot(i64),
    /// It reaches no majority, and nothing in its node table has improved since.
    Minority,
    /// It reached no majority at least until this time.
    Rejoin(i64),
}

/// The nodes that see the cluster as down.
#[derive(Clone, Default)]
pub(crate) struct ServiceGate {
    down_since_ns: LiteMap<Place, u64>,
    holds: LiteMap<Place, Hold>,
    stale_states: StaleStates,
}

impl Invariant for ServiceGate {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        if let Some(what) = self.stale_states.observe(place, &record.event, scene) {
            report(place, &what, scene, findings);
        }
        match record.event {
            Event::Pfail { .. } | Event::Fail { .. } | Event::FailReceived { .. } => (),
            Event::Started { .. } => {
                self.down_since_ns.remove(&place);
                self.holds.remove(&place);
                // The first save of nodes.conf may have delayed this event.
                if is_master(node) && !node.state_ok() && !was_just_stalled(place, scene) {
                    self.holds.insert(place, Hold::Boot(scene.local_ns(place)));
                }
            }
            // The delay begins when the data is loaded. That event may be late on a server binary, or on a faulty disk.
            Event::DataLoaded { .. } => {
                let is_prompt = !node.is_binary() && scene.world.disk_troubled_until_ns(place) == 0;
                if let Some(Hold::Boot(since_ns)) = self.holds.get_mut(&place).filter(|_| is_prompt) {
                    *since_ns = scene.local_ns(place);
                }
            }
            Event::StateFail { cause } => {
                self.down_since_ns.insert(place, record.at_ns);
                // During the delay after its start, a master does not evaluate its state.
                let awake_ns = scene.facts.awake_since(place);
                let has_booted = awake_ns == 0 || awake_ns + 2 * BOOT_NS <= record.at_ns;
                // For a server binary, an unknown cause is reported as a minority whatever the counts are.
                let is_minority =
                    matches!(cause, StateCause::Minority { reachable, needed } if reachable < needed);
                if is_minority && is_master(node) && has_booted {
                    self.holds.insert(place, Hold::Minority);
                }
            }
            Event::StateOk => {
                self.down_since_ns.remove(&place);
                let hold = self.holds.remove(&place).filter(|_| is_master(node));
                if let Some(what) = hold.and_then(|hold| hold.shortfall(place, node, scene)) {
                    report(place, &what, scene, findings);
                }
            }
            Event::Paused | Event::ClockJumped { .. } | Event::Reconfigured { .. } => {
                self.holds.remove(&place);
            }
            _ => self.end_minority(place, scene),
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for place in scene.facts.places() {
            if let Some(what) = self.stale_states.judge(place, scene) {
                report(place, &what, scene, findings);
            }
        }
    }

    fn observe_operations(
        &mut self,
        operations: &[Operation],
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        if self.down_since_ns.is_empty() {
            return;
        }
        for operation in operations {
            let Some(place) = operation.answered_by else { continue };
            let was_down = self.down_since_ns.get(&place).is_some_and(|since| *since < operation.invoked_ns);
            if was_down && has_written(operation) {
                let what = format!("acknowledged {} while it saw the cluster as down", operation.kind.name());
                report(place, &what, scene, findings);
            }
        }
    }
}

impl ServiceGate {
    /// Notes a change of the node table that may have given a master its majority back.
    fn end_minority(&mut self, place: Place, scene: Scene<'_>) {
        if !matches!(self.holds.get(&place), Some(Hold::Minority)) {
            return;
        }
        if was_just_stalled(place, scene) {
            self.holds.remove(&place);
        } else {
            self.holds.insert(place, Hold::Rejoin(scene.local_ns(place)));
        }
    }
}

impl Hold {
    /// Describes by how much the delay was too short, if it was.
    fn shortfall(self, place: Place, node: &dyn NodeView, scene: Scene<'_>) -> Option<String> {
        let (since_ns, delay_ns, cause) = match self {
            Hold::Boot(since_ns) => (since_ns, BOOT_NS.cast_signed(), "its start"),
            Hold::Rejoin(since_ns) => {
                let delay_ms = node.settings().cluster_node_timeout.clamp(REJOIN_MS.0, REJOIN_MS.1);
                (since_ns, delay_ms * 1_000_000, "it had rejoined the majority")
            }
            // A server binary's events of one iteration may come in another order than their causes.
            Hold::Minority => return None,
        };
        let waited_ns = scene.local_ns(place) - since_ns;
        (waited_ns + cron_slack_ns(scene).cast_signed() < delay_ns).then(|| {
            let (waited_ms, delay_ms) = (waited_ns / 1_000_000, delay_ns / 1_000_000);
            format!("began to serve clients {waited_ms} ms after {cause}, but must wait {delay_ms} ms")
        })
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

fn report(place: Place, what: &str, scene: Scene<'_>, findings: &mut dyn Findings) {
    let text = format!("{} {what}.", scene.place_name(place));
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
}

#[cfg(test)]
mod tests {
    use rcsim_observe::OperationKind;
    use rcsim_observe::reason::DataSource;

    use super::*;
    use crate::testing::{CheckBench, MS, SECOND, node, operation};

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
            bench.restart(0);
            bench.advance(3 * SECOND);
            bench.event(0, Event::DataLoaded { from: DataSource::Snapshot, keys: 1, cut: 0 });
            bench.advance(waited_ms * MS);
            bench.event(0, Event::StateOk);
            assert_eq!(bench.broken("S22"), broken, "after {waited_ms} ms");
        }
    }

    #[test]
    fn st_7_the_delay_counts_from_the_end_of_the_minority_unless_the_master_was_stalled_then() {
        for (waited_ms, is_stalled, broken) in [(4900, false, 0), (4000, false, 1), (0, true, 0)] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(0, MINORITY);
            bench.advance(20 * SECOND);
            bench.world.places[0].stalled_until_ns = u64::from(is_stalled) * 20 * SECOND;
            bench.event(0, Event::PfailCleared { subject: node(1) });
            bench.advance(waited_ms * MS);
            bench.event(0, Event::StateOk);
            assert_eq!(bench.broken("S22"), broken, "after {waited_ms} ms");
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
