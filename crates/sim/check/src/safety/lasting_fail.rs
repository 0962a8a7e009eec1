//! S37: a FAIL flag does not outlast a PONG that must clear it.
//!
//! A PONG has no event. So the flags are looked at once a second for as long as a flagged node may have become reachable,
//! and at the end of the run. Signed times are readings of the clock of the node that has the flag, in ns.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Place, Record};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::Facts;
use crate::facts::own_role::is_master_with_slots;
use crate::facts::time_limits::SECOND_NS;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S37",
    name: "FAIL stays only for a reason",
    kind: FindingKind::Safety,
    sentence: "A node that reads a PONG on its link to a peer clears that peer's FAIL flag, unless the peer is a \
        master with slots and the flag is at most 2 node timeouts + 3 cron periods old. Flags that were loaded from \
        nodes.conf are left out. It is judged while a fault is active, and if the run ends before the time limit of L5.",
    rules: &["FD-14", "PK-13"],
    cost: Cost::PerEvent,
    // A binary shows failure reports only if its log and its packets can be read. Without the log, a flag that is cleared
    // and set again in one iteration has no event, and without the packets no PONG is seen.
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Fact(Fact::FailureReports)],
    events: &[
        EventKind::Fail,
        EventKind::FailReceived,
        EventKind::FailCleared,
        EventKind::IdMismatch,
        EventKind::NodeRemoved,
        EventKind::RoleSeen,
        EventKind::SlotsMoved,
        EventKind::ClockJumped,
        EventKind::Started,
        EventKind::Resumed,
        EventKind::FaultEnded,
        EventKind::Healed,
    ],
    examines: Examines::Events(&[EventKind::FailCleared]),
    scope: Scope::SingleNodes,
    effect: "a node kept the FAIL flag of a node that had answered",
    evidence: Evidence::Last(&[&[EventKind::Fail, EventKind::FailReceived]]),
    section: "Refusing only for a reason",
    manual: MANUAL,
};

const MANUAL: &str = "\
A node that reads a PONG on its link to a peer clears that peer's FAIL flag. The only reason to keep it is that the peer
is a master with slots, and the flag is at most two node timeouts old by the node's own clock
([FD-14](../rules/07-failure-detection.md#FD-14)). The limit is three cron periods longer, and uses the longest node timeout
of the run. S37 is judged while a fault is active, and at the end of a run that is too short for [L5](#L5), which
covers the time after the faults. Flags that were loaded from nodes.conf are left out.";

/// The cron periods by which the known time of a PONG may be late, because a binary shows it at the end of its turn.
const CRON_PERIODS: u64 = 3;

/// The FAIL flag of one node in the table of the node at a place.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Flag {
    place: Place,
    subject: NodeIx,
}

/// What is known about one FAIL flag. Neither of its times is earlier than the true one.
#[derive(Clone, Copy)]
struct History {
    set_ns: i64,
    /// Since when the subject has not been a master with slots; `None` while it is one.
    without_slots_ns: Option<i64>,
}

#[derive(Clone, Default)]
pub(crate) struct LastingFail {
    flags: BTreeMap<Flag, History>,
    /// The latest reading of each clock that has been set back.
    latest_readings_ns: LiteMap<Place, i64>,
    next_look_ns: Option<u64>,
    /// The time after which the looks end, unless another event prolongs them.
    last_look_ns: u64,
}

impl Invariant for LastingFail {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        if let Some(place) = record.place {
            self.follow_flags(place, &record.event, scene);
        }
        let may_bring_pong = match record.event {
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
                scene.find_running(subject).is_some()
            }
            Event::Started { .. } | Event::Resumed | Event::FaultEnded { .. } | Event::Healed => true,
            _ => false,
        };
        if self.flags.is_empty() {
            self.next_look_ns = None;
        } else if may_bring_pong {
            self.next_look_ns.get_or_insert(scene.now_ns + SECOND_NS);
            self.last_look_ns = scene.now_ns + scene.facts.timing.pardon(true);
        }
    }

    fn due_ns(&self, _: &Facts) -> Option<u64> {
        self.next_look_ns
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        // Without a fault, L5 reports the flag, and the run keeps the verdict of a liveness violation.
        if !scene.facts.disturbances.is_quiet() {
            self.look(scene, findings);
        }
        let may_get_pong = |flag: &Flag| {
            scene.find_running(flag.subject).is_some_and(|(home, _)| scene.connected(flag.place, home))
        };
        let continues = scene.now_ns < self.last_look_ns && self.flags.keys().any(may_get_pong);
        self.next_look_ns = continues.then_some(scene.now_ns + SECOND_NS);
    }

    /// A run need not wait for the next look, because its end has one too.
    fn holds_already(&mut self, _: Scene<'_>) -> bool {
        true
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Facts { disturbances, timing, .. } = scene.facts;
        let first_limit_of_l5_ns = disturbances.limited_start(0, *timing) + timing.pardon(false);
        if !disturbances.is_quiet() || scene.now_ns < first_limit_of_l5_ns {
            self.look(scene, findings);
        }
        self.next_look_ns = None;
    }
}

impl LastingFail {
    fn follow_flags(&mut self, place: Place, event: &Event, scene: Scene<'_>) {
        match *event {
            Event::Fail { subject, .. } | Event::FailReceived { subject, .. } => {
                let flag = Flag { place, subject };
                let set_ns = self.latest_reading_ns(place, scene);
                self.flags.insert(flag, History { set_ns, without_slots_ns: None });
                self.follow_role(flag, scene);
            }
            // Some versions set the flag anew when another node answers at the address (DV-34).
            Event::FailCleared { subject, .. }
            | Event::IdMismatch { expected: subject, .. }
            | Event::NodeRemoved { node: subject, .. } => _ = self.flags.remove(&Flag { place, subject }),
            Event::RoleSeen { node: subject, .. } => self.follow_role(Flag { place, subject }, scene),
            Event::SlotsMoved { from, to, .. } => {
                for subject in from.into_iter().chain(to) {
                    self.follow_role(Flag { place, subject }, scene);
                }
            }
            Event::ClockJumped { by_ms } if by_ms < 0 => {
                let before_ns = scene.local_ns(place).saturating_sub(by_ms.saturating_mul(1_000_000));
                let latest_ns = before_ns.max(self.latest_reading_ns(place, scene));
                self.latest_readings_ns.insert(place, latest_ns);
            }
            Event::Started { .. } => self.flags.retain(|flag, _| flag.place != place),
            _ => (),
        }
    }

    /// Notes whether the subject is a master with slots, after an event that may have changed that.
    fn follow_role(&mut self, flag: Flag, scene: Scene<'_>) {
        let now_ns = self.latest_reading_ns(flag.place, scene);
        let Some(history) = self.flags.get_mut(&flag) else { return };
        let seen = scene.world.node(flag.place).and_then(|node| node.peer(flag.subject));
        let has_slots = seen.is_some_and(|seen| is_master_with_slots(&seen));
        history.without_slots_ns = if has_slots { None } else { Some(now_ns) };
    }

    /// The latest time that a clock has shown so far. A PONG with a later time is certain to have come afterwards.
    fn latest_reading_ns(&self, place: Place, scene: Scene<'_>) -> i64 {
        let before_ns = self.latest_readings_ns.get(&place).copied().unwrap_or(i64::MIN);
        before_ns.max(scene.local_ns(place))
    }

    fn look(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (flag, history) in &self.flags {
            let Some(case) = missed_clearing(*flag, *history, scene) else { continue };
            let text = format!(
                "{} still marks {} as FAIL, although it has read a PONG that must clear the flag.",
                scene.place_name(flag.place),
                scene.name(flag.subject)
            );
            let mut places = vec![flag.place];
            places.extend(scene.world.place_of(flag.subject));
            findings.report(scene, Violation::new(&DESCRIPTION, places, text).in_case(case));
        }
    }
}

/// The case of FD-14 by which the last PONG should have cleared a flag that is still set.
fn missed_clearing(flag: Flag, history: History, scene: Scene<'_>) -> Option<&'static str> {
    let node = scene.running(flag.place)?;
    let read_ns = scene.world.virtual_ns(flag.place, node.pong_read_ms(flag.subject)?);
    let timing = scene.facts.timing;
    let local_read_ns = read_ns.saturating_add(scene.world.clock_error_ns(flag.place));
    let earliest_read_ns = local_read_ns.saturating_sub((CRON_PERIODS * timing.cron_ns).cast_signed());
    let age_ns = earliest_read_ns.saturating_sub(history.set_ns);
    let is_old = age_ns > timing.node_timeout_ns.saturating_mul(2).cast_signed();
    let had_no_slots = history.without_slots_ns.is_some_and(|since_ns| since_ns < earliest_read_ns);
    if !is_old && !had_no_slots {
        return None;
    }
    // A blocked process may have cleared the flag and set it again, with both events still to come.
    let hindered_ns =
        scene.world.stalled_until_ns(flag.place).max(scene.world.disk_troubled_until_ns(flag.place));
    if hindered_ns.cast_signed() >= read_ns || !scene.has_run_freely(flag.place, 0) {
        return None;
    }
    if !node.peer(flag.subject)?.flags.any(NodeFlags::FAIL) {
        return None;
    }
    Some(if had_no_slots { "without-slots" } else { "old-flag" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// A cluster in which n2 flags a running node as FAIL after 1 s, while a fault is active.
    fn flagged(subject: u32) -> CheckBench {
        let mut bench = CheckBench::new(3, 1);
        bench.world_event(Event::FaultStarted { fault: 0 });
        bench.advance(SECOND);
        bench.world.places[1].node.flag(node(subject), NodeFlags::FAIL);
        bench.event(1, Event::FailReceived { subject: node(subject), from: node(2) });
        bench
    }

    /// The violations if n2 reads a PONG after this long.
    fn violations_after_pong(mut bench: CheckBench, after_ms: u64) -> usize {
        violations_after_pong_in(&mut bench, after_ms)
    }

    fn violations_after_pong_in(bench: &mut CheckBench, after_ms: u64) -> usize {
        bench.advance(after_ms * MS);
        bench.world.places[1].node.pong_read_ms = Some((bench.world.now_ns / MS).cast_signed());
        bench.broken_after(2 * SECOND, "S37")
    }

    #[test]
    fn fd_14_only_a_master_with_slots_keeps_its_flag_for_two_node_timeouts() {
        assert_eq!(violations_after_pong(flagged(3), 1000), 1);
        assert_eq!(violations_after_pong(flagged(0), 10_000), 0);
        assert_eq!(violations_after_pong(flagged(0), 10_500), 1);
    }

    #[test]
    fn fd_14_a_flag_stays_without_a_later_pong() {
        let mut bench = flagged(3);
        bench.world.places[1].node.pong_read_ms = Some(999);
        assert_eq!(bench.broken_after(60 * SECOND, "S37"), 0);
        assert!(!bench.unjudged("S37"));
    }

    #[test]
    fn fd_14_after_the_faults_a_flag_is_left_to_l5_unless_the_run_ends_too_early() {
        for (run_s, broken) in [(1, [1, 0]), (60, [0, 1])] {
            let mut bench = flagged(3);
            bench.world_event(Event::FaultEnded { fault: 0 });
            bench.world_event(Event::Healed);
            assert_eq!(violations_after_pong_in(&mut bench, 1000), 0);
            bench.advance(run_s * SECOND);
            bench.finish();
            assert_eq!([bench.broken("S37"), bench.broken("L5")], broken, "after {run_s} s");
        }
    }

    #[test]
    fn fd_14_a_flag_that_is_set_again_is_new() {
        let mut bench = flagged(0);
        bench.advance(10 * SECOND);
        bench.event(1, Event::FailCleared { subject: node(0), why: FailCleared::NobodyServesItsSlots });
        bench.event(1, Event::FailReceived { subject: node(0), from: node(2) });
        assert_eq!(violations_after_pong(bench, 1000), 0);
    }

    #[test]
    fn pk_13_a_pong_is_judged_by_the_role_before_it() {
        for (after_ms, broken) in [(0, 0), (1000, 1)] {
            let mut bench = flagged(0);
            bench.advance(2 * SECOND);
            bench.world.places[1].node.follow(node(0), node(3));
            bench.event(1, role_seen(0, Some(3)));
            assert_eq!(violations_after_pong(bench, after_ms), broken, "after {after_ms} ms");
        }
    }

    #[test]
    fn ck_1_a_pong_from_before_a_jump_back_is_not_taken_for_a_later_one() {
        let mut bench = CheckBench::new(3, 1);
        bench.world_event(Event::FaultStarted { fault: 0 });
        bench.advance(30 * SECOND);
        bench.jump(1, -20_000);
        // The fake world converts this time as if it were virtual, so the node's clock showed 29 s.
        bench.world.places[1].node.pong_read_ms = Some(49_000);
        bench.world.places[1].node.flag(node(3), NodeFlags::FAIL);
        bench.event(1, Event::FailReceived { subject: node(3), from: node(2) });
        assert_eq!(bench.broken_after(5 * SECOND, "S37"), 0);
    }
}
