//! S32: a node sees the cluster as down only for a reason in its own table.
//!
//! This is the converse of S22. The reason that the node gives is ignored. A period begins whenever an event leaves a node
//! down without a reason, and is judged once the node's delays have passed (ST-2, ST-7).

use litemap::LiteMap;
use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Reconfiguration, Record,
};

use crate::facts::Facts;
use crate::facts::cluster_state::{has_reason_to_be_down, longest_hold_ns};
use crate::facts::own_role::is_master;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S32",
    name: "down only for a reason",
    kind: FindingKind::Safety,
    sentence: "A node sees the cluster as down only while its own table shows no majority of reachable masters \
        or, if it requires full coverage, a slot without an owner or with a failed one. After that, a master may \
        wait for the node timeout (2 to 5 s), and any node for 5 cron periods.",
    rules: &["ST-1", "ST-2", "ST-3", "ST-5", "ST-7"],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::ClusterState),
        Observable::Event(EventKind::StateOk),
        Observable::Event(EventKind::StateFail),
    ],
    events: &[
        EventKind::StateOk,
        EventKind::StateFail,
        EventKind::Started,
        EventKind::DataLoaded,
        EventKind::Resumed,
        EventKind::ClockJumped,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::Pfail,
        EventKind::PfailCleared,
        EventKind::Fail,
        EventKind::FailReceived,
        EventKind::FailCleared,
        EventKind::SlotsMoved,
        EventKind::RoleSeen,
        EventKind::NodeRemoved,
    ],
    examines: Examines::Nodes,
    scope: Scope::SingleNodes,
    effect: "a node refused clients without a reason",
    evidence: Evidence::Last(&[&[EventKind::StateFail, EventKind::Started]]),
    section: "Refusing only for a reason",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node reports `cluster_state:fail` only while its own table gives a reason: it reaches no majority of the masters with
slots, or it requires full coverage and a slot has no owner or one that is flagged FAIL
([ST-3](../rules/08-cluster-state.md#ST-3), [ST-5](../rules/08-cluster-state.md#ST-5)). Without a reason, a replica may stay
down for five cron periods. A master gets the node timeout on top, but at least 2 s and at most 5 s, for the delays of
[S22](#S22). Unlike [L2](#L2), this also holds while faults are active.";

/// The cron periods that a node gets to evaluate its state.
const CRON_PERIODS: u64 = 5;

/// A time in which a node has been down without a reason, and its table has not changed.
#[derive(Clone, Copy)]
struct Period {
    since_ns: u64,
    /// The node's own clock at that time, in ns.
    local_since_ns: i64,
    /// The length that is allowed, in ns.
    allowed_ns: u64,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedDown {
    periods: LiteMap<Place, Period>,
    /// How far the clock of each process has been set back in total, in ns. Its delays may be that much longer.
    set_back_ns: LiteMap<Place, u64>,
}

impl Invariant for FoundedDown {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::Started { .. } => _ = self.set_back_ns.remove(&place),
            Event::ClockJumped { by_ms } if by_ms < 0 => {
                let total_ns = self.set_back_ns.entry(place).or_default();
                *total_ns = total_ns.saturating_add(by_ms.unsigned_abs().saturating_mul(1_000_000));
            }
            _ => (),
        }
        self.begin_period(place, scene);
    }

    fn observe_reconfiguration(&mut self, place: Place, what: Reconfiguration, _: Scene<'_>) {
        if what == Reconfiguration::Settings {
            self.periods.remove(&place);
        }
    }

    fn due_ns(&self, _: &Facts) -> Option<u64> {
        self.periods.values().map(|period| period.end_ns()).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, period) in self.periods.clone() {
            if period.end_ns() > scene.now_ns {
                continue;
            }
            self.periods.remove(&place);
            if down_without_reason(place, scene).is_none() {
                continue;
            }
            if period.was_undisturbed(place, scene) {
                report(place, period, scene, findings);
            } else {
                self.begin_period(place, scene);
            }
        }
    }
}

impl FoundedDown {
    /// Ends the node's period, and begins a new one if it is down without a reason.
    fn begin_period(&mut self, place: Place, scene: Scene<'_>) {
        self.periods.remove(&place);
        let Some(node) = down_without_reason(place, scene) else { return };
        let mut allowed_ns = CRON_PERIODS * scene.facts.timing.cron_ns + scene.facts.timing.round_trip_ns;
        if is_master(node) {
            let set_back_ns = self.set_back_ns.get(&place).copied().unwrap_or(0);
            allowed_ns = (allowed_ns + longest_hold_ns(node)).saturating_add(set_back_ns);
        }
        let period = Period { since_ns: scene.now_ns, local_since_ns: scene.local_ns(place), allowed_ns };
        self.periods.insert(place, period);
    }
}

impl Period {
    fn end_ns(self) -> u64 {
        self.since_ns.saturating_add(self.allowed_ns)
    }

    /// Whether the process has run its cron all the time, with a clock that has kept up.
    fn was_undisturbed(self, place: Place, scene: Scene<'_>) -> bool {
        let hindered_ns = scene.without_cron_until_ns(place).max(scene.world.disk_troubled_until_ns(place));
        let local_ns = scene.local_ns(place).saturating_sub(self.local_since_ns);
        let lag_ns = (scene.now_ns - self.since_ns).cast_signed().saturating_sub(local_ns);
        hindered_ns <= self.since_ns && lag_ns <= scene.facts.timing.cron_ns.cast_signed()
    }
}

/// The running node at a place, if it sees the cluster as down although its table gives no reason.
fn down_without_reason<'a>(place: Place, scene: Scene<'a>) -> Option<&'a dyn NodeView> {
    let node = scene.running(place)?;
    if node.state_ok() || node.is_loading() || has_reason_to_be_down(node) {
        return None;
    }
    Some(node)
}

fn report(place: Place, period: Period, scene: Scene<'_>, findings: &mut dyn Findings) {
    let text = format!(
        "{} has reported cluster_state:fail for {} ms without a reason in its own table.",
        scene.place_name(place),
        (scene.now_ns - period.since_ns) / 1_000_000
    );
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::StateCause;
    use rcsim_protocol::{NodeFlags, Slot};

    use super::*;
    use crate::testing::*;

    /// The violations if the node at a place goes down after `prepare`, and stays down for this long.
    fn violations(place: u32, down_ms: u64, prepare: fn(&mut CheckBench)) -> usize {
        let mut bench = CheckBench::new(3, 1);
        bench.advance(SECOND);
        prepare(&mut bench);
        bench.world.places[place as usize].node.state_ok = false;
        bench.event(place, Event::StateFail { cause: StateCause::SlotOwnerFailed(Slot::FIRST) });
        bench.broken_after(down_ms * MS, "S32")
    }

    #[test]
    fn st_3_a_suspected_owner_is_no_reason_and_a_failed_one_is() {
        assert_eq!(
            violations(0, 9000, |bench| bench.world.places[0].node.flag(node(1), NodeFlags::PFAIL)),
            1
        );
        assert_eq!(violations(0, 9000, |bench| bench.world.places[0].node.flag(node(1), NodeFlags::FAIL)), 0);
        assert_eq!(violations(0, 9000, |bench| _ = bench.world.places[0].node.unassign(node(1))), 0);
    }

    #[test]
    fn st_7_only_a_master_may_wait() {
        assert_eq!(violations(0, 5000, |_| ()), 0);
        assert_eq!(violations(0, 7000, |_| ()), 1);
        assert_eq!(violations(3, 2000, |_| ()), 1);
    }

    #[test]
    fn ck_1_a_clock_that_was_set_back_lengthens_the_delay_by_no_more_than_its_jump() {
        assert_eq!(violations(0, 14_000, |bench| bench.jump(0, -10_000)), 0);
        assert_eq!(violations(0, 17_000, |bench| bench.jump(0, -10_000)), 1);
    }
}
