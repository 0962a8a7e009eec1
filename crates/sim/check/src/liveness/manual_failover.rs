//! L7: a manual failover ends, and blocked writers are released.
//!
//! Both sides are checked: the replica from the request on, the master from the pause of its clients on. A repeated request of
//! the same replica starts the limit again (MF-14), and so does the end of a stop, a stall or a load. The end of the time limit
//! is noticed by clusterCron, which a disk may delay by almost a period without a stall, so two periods and a round trip
//! are added.
//!
//! A master that gives up must accept writes again. If it has executed a CLIENT PAUSE meanwhile, the pause
//! of the failover is recognised by its length.

use litemap::LiteMap;
use rcsim_observe::reason::{Departure, ManualFailoverKind};
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Reconfiguration, Record};
use rcsim_protocol::{NodeIx, Slot};

use crate::facts::Facts;
use crate::facts::own_role::master_of;
use crate::facts::time_limits::TimeLimits;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L7",
    name: "manual failover ends",
    kind: FindingKind::Liveness,
    sentence: "A manual failover succeeds or is aborted within its timeout (5 s by default) + 2 cron \
        periods, and paused clients continue by then. The time starts again only if the same replica asks again, \
        or the process was paused, stalled or loading its data. Without faults, the replica reaches the \
        offset of its paused master.",
    rules: &["MF-2", "MF-3", "MF-11", "MF-12", "MF-13", "CR-9"],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Event(EventKind::ManualFailoverRequested),
        Observable::Event(EventKind::ManualFailoverPaused),
        Observable::Event(EventKind::ManualFailoverTimedOut),
        Observable::Event(EventKind::ManualFailoverEnded),
    ],
    events: &[
        EventKind::ManualFailoverRequested,
        EventKind::ManualFailoverPaused,
        EventKind::ManualFailoverEnded,
        EventKind::ManualFailoverTimedOut,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::Paused,
        EventKind::Resumed,
        EventKind::ShutdownWaits,
        EventKind::SlotMigration,
        EventKind::AofRewritten,
        EventKind::NodeRemoved,
    ],
    examines: Examines::Events(&[EventKind::ManualFailoverRequested]),
    scope: Scope::AllMembers,
    effect: "a manual failover did not end in time",
    evidence: Evidence::Last(&[&[
        EventKind::ManualFailoverRequested,
        EventKind::ManualFailoverPaused,
        EventKind::ManualFailoverTimedOut,
        EventKind::ElectionStarted,
    ]]),
    section: "Recovery after a failure",
    manual: MANUAL,
};

const MANUAL: &str = "\
A manual failover succeeds or is aborted, and the master unblocks its clients, within **the manual failover timeout plus
two cron periods**. That timeout is 5 s, unless `cluster-manual-failover-timeout` changes it. The limit starts again
when the same replica repeats its request, and after the process was paused, stalled or loading data. Another replica's
request does not restart it ([W-MF-05](known-weaknesses.md#W-MF-05)).

If nothing disturbs the two nodes, a replica with a working link does not give up before it has reached the offset of its
paused master. rcsim does not judge that while the replica still receives data.

If the master has executed a CLIENT PAUSE meanwhile, rcsim recognises the failover's own pause by
its length of two timeouts, and does not judge a longer one.";

/// A replica that has heard nothing from its master for this long has received all that was sent, in ns.
const DRAINED_NS: i64 = 3_000_000_000;

/// A manual failover that has not ended on one of its two nodes. Times are in ns.
#[derive(Clone, Copy)]
struct Pending {
    asked_ns: u64,
    /// The start of its time limit.
    since_ns: u64,
    /// The end of the last AOF rewrite, which delays the cron with several fsyncs, each too short to count as a stall.
    rewritten_ns: u64,
    /// On the master, the replica that asked.
    replica: Option<NodeIx>,
    is_stopped: bool,
    /// Whether no earlier fault could still hold up messages when it was asked for.
    was_calm: bool,
}

/// A master that accepted writes for a slot when its replica was told to take over. Times are in ns.
#[derive(Clone, Copy)]
struct Writable {
    slot: Slot,
    may_have_client_pause: bool,
    /// When the pause of the failover would end by itself (MF-11).
    pause_end_ns: u64,
    /// When to look at a pause that has outlasted the failover.
    due_ns: Option<u64>,
}

#[derive(Clone, Default)]
pub(crate) struct ManualFailoverEnds {
    pending: LiteMap<Place, Pending>,
    writable: LiteMap<Place, Writable>,
}

impl Invariant for ManualFailoverEnds {
    fn observe_reconfiguration(&mut self, place: Place, what: Reconfiguration, _: Scene<'_>) {
        if what == Reconfiguration::ClientPause {
            self.writable.entry(place).and_modify(|it| it.may_have_client_pause = true);
        }
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let (Some(place), now_ns) = (record.place, record.at_ns) else { return };
        match record.event {
            Event::ManualFailoverRequested { kind: ManualFailoverKind::Takeover } => (),
            Event::ManualFailoverRequested { .. } => {
                self.note_writable_master(place, scene);
                self.begin(place, None, scene);
            }
            Event::ManualFailoverPaused { replica } => {
                let timeout_ms =
                    scene.world.node(place).map_or(0, |it| it.settings().cluster_manual_failover_timeout);
                let end_ns = now_ns.saturating_add(timeout_ms.unsigned_abs().saturating_mul(2_000_000));
                self.writable.entry(place).and_modify(|it| (it.pause_end_ns, it.due_ns) = (end_ns, None));
                self.begin(place, Some(replica), scene);
            }
            Event::ManualFailoverTimedOut => {
                if let Some(pending) = self.pending.remove(&place) {
                    pending.judge_catch_up(place, scene, findings);
                }
                self.judge_release(place, scene, findings);
            }
            // A new request ends the previous one (MF-14).
            Event::ManualFailoverEnded if scene.turn.later().any(is_start) => (),
            Event::ManualFailoverEnded => self.pending.retain(|at, it| *at != place || it.asked_ns == now_ns),
            Event::Paused => _ = self.pending.entry(place).and_modify(|it| it.is_stopped = true),
            Event::Resumed => {
                _ = self.pending.entry(place).and_modify(|it| (it.since_ns, it.is_stopped) = (now_ns, false))
            }
            Event::AofRewritten { .. } => {
                _ = self.pending.entry(place).and_modify(|it| it.rewritten_ns = now_ns)
            }
            // A shutdown that waits and an atomic slot migration pause writes too.
            Event::ShutdownWaits | Event::SlotMigration { .. } => _ = self.writable.remove(&place),
            Event::NodeRemoved { why, .. } if why != Departure::Reset => (),
            _ => {
                self.pending.remove(&place);
                self.writable.remove(&place);
            }
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        let ends = self.pending.values().filter_map(|pending| pending.due_ns(facts.timing));
        ends.chain(self.writable.values().filter_map(|it| it.due_ns)).min()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let is_due = |due_ns: Option<u64>| due_ns.is_some_and(|due_ns| due_ns <= scene.now_ns);
        for (place, mut pending) in std::mem::take(&mut self.pending) {
            pending.since_ns = pending.since_ns.max(scene.without_cron_until_ns(place));
            match is_due(pending.due_ns(scene.facts.timing)) {
                true => findings.report(scene, pending.violation(place, scene)),
                false => _ = self.pending.insert(place, pending),
            }
        }
        for (place, _) in self.writable.clone().into_iter().filter(|(_, it)| is_due(it.due_ns)) {
            self.judge_release(place, scene, findings);
        }
    }
}

impl ManualFailoverEnds {
    fn begin(&mut self, place: Place, replica: Option<NodeIx>, scene: Scene<'_>) {
        let now_ns = scene.now_ns;
        // The command itself counts as a fault.
        let was_calm =
            scene.facts.disturbances.troubled_since_ns(now_ns) + scene.facts.timing.cron_ns >= now_ns;
        let rival = self.pending.get(&place).filter(|it| it.replica.is_some() && it.replica != replica);
        let since_ns = rival.map_or(now_ns, |it| it.since_ns);
        self.pending.insert(
            place,
            Pending { asked_ns: now_ns, since_ns, rewritten_ns: 0, replica, is_stopped: false, was_calm },
        );
    }

    fn note_writable_master(&mut self, replica: Place, scene: Scene<'_>) -> Option<Writable> {
        let (place, master) = scene.find_running(master_of(scene.world.node(replica)?)?)?;
        let slot =
            master.peer(master.me())?.slots.iter().next().filter(|slot| master.accepts_write(*slot))?;
        self.writable
            .insert(place, Writable { slot, may_have_client_pause: false, pause_end_ns: 0, due_ns: None })
    }

    /// Checks that a master which has given up a manual failover accepts writes again (MF-3). A pause that may be another one
    /// is looked at again just before and just after the time at which that of the failover ends.
    fn judge_release(&mut self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some((writable, node)) = self.writable.remove(&place).zip(scene.running(place)) else { return };
        if !node.state_ok() || node.owner(writable.slot) != Some(node.me()) {
            return;
        }
        let name = scene.place_name(place);
        let slack_ns = 2 * scene.facts.timing.cron_ns;
        let looks_ns =
            [writable.pause_end_ns.saturating_sub(slack_ns), writable.pause_end_ns.saturating_add(slack_ns)];
        let is_paused = !node.accepts_write(writable.slot);
        if is_paused && writable.may_have_client_pause {
            match looks_ns.into_iter().find(|at_ns| *at_ns > scene.now_ns) {
                None => findings
                    .not_judged(&DESCRIPTION, format!("a command may have paused the writes of {name}")),
                due_ns => _ = self.writable.insert(place, Writable { due_ns, ..writable }),
            }
        } else if is_paused || writable.due_ns == Some(looks_ns[1]) {
            let text = format!("{name} gave up a manual failover, but kept its clients' writes paused.");
            let case = "N gave up a manual failover, but kept its clients' writes paused.";
            findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case(case));
        }
    }
}

impl Pending {
    fn due_ns(self, timing: TimeLimits) -> Option<u64> {
        let end_ns = self.rewritten_ns.max(self.since_ns + timing.manual_failover_ns);
        (!self.is_stopped).then_some(end_ns + 2 * timing.cron_ns + timing.round_trip_ns)
    }

    /// Reports a replica that has given up without reaching the offset of its paused master, although nothing was in the way.
    fn judge_catch_up(self, place: Place, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(replica) = scene.running(place).filter(|node| node.replication_up()) else { return };
        let Some((home, _)) = master_of(replica).and_then(|master| scene.find_running(master)) else {
            return;
        };
        let has_had = |kind| scene.records_since(place, self.asked_ns).any(|it| it.event.kind() == kind);
        let is_stuck = has_had(EventKind::ManualFailoverOffset)
            && !has_had(EventKind::ManualFailoverCaughtUp)
            && !has_had(EventKind::ReplicationUp);
        // A replica that still receives something may only lag.
        let heard_ns = replica.master_heard_ms().map(|ms| scene.world.virtual_ns(place, ms));
        let is_drained = heard_ns.is_some_and(|ns| ns + DRAINED_NS < scene.now_ns.cast_signed());
        let disturbances = &scene.facts.disturbances;
        let is_undisturbed = self.was_calm
            && disturbances.is_quiet()
            && disturbances.disturbed_ns() <= self.asked_ns + scene.facts.timing.cron_ns
            && [place, home].iter().all(|it| scene.has_run_freely(*it, 0))
            && [place, home].iter().all(|it| scene.without_cron_until_ns(*it) < self.asked_ns);
        if is_stuck && is_drained && is_undisturbed {
            let text = format!(
                "{} gave up a manual failover in a healthy cluster: it never reached the offset of its paused master {}.",
                scene.place_name(place),
                scene.place_name(home)
            );
            findings.report(
                scene,
                Violation::new(&DESCRIPTION, vec![place, home], text).in_case("not-caught-up"),
            );
        }
    }

    fn violation(self, place: Place, scene: Scene<'_>) -> Violation {
        let name = scene.place_name(place);
        let ms = (scene.now_ns - self.since_ns) / 1_000_000;
        let (text, case) = match self.replica {
            Some(_) => (
                format!(
                    "{name} paused its clients for a manual failover and has not ended it after {ms} ms."
                ),
                "N paused its clients for a manual failover and has not ended it after # ms.",
            ),
            None => (
                format!("{name} was told to take over and has neither won nor given up after {ms} ms."),
                "N was told to take over and has neither won nor given up after # ms.",
            ),
        };
        let due_ns = scene.now_ns;
        let persists = move |scene: Scene<'_>| {
            let mut later = scene.records_since(place, due_ns);
            scene.has_run_freely(place, 0)
                && scene.facts.awake_since(place) < due_ns
                && !later.any(|it| {
                    is_start(&it.event)
                        || matches!(it.event, Event::ManualFailoverEnded | Event::ManualFailoverTimedOut)
                })
        };
        Violation::new(&DESCRIPTION, vec![place], text)
            .in_case(case)
            .overdue(self.since_ns, persists)
            .despite_faults()
    }
}

fn is_start(event: &Event) -> bool {
    match event {
        Event::ManualFailoverRequested { kind } => *kind != ManualFailoverKind::Takeover,
        _ => matches!(event, Event::ManualFailoverPaused { .. }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    const REQUESTED: Event = Event::ManualFailoverRequested { kind: ManualFailoverKind::Default };

    #[test]
    fn mf_13_the_end_comes_in_time() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, REQUESTED);
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        bench.advance(5090 * MS);
        bench.event(3, Event::ManualFailoverTimedOut);
        bench.event(0, Event::ManualFailoverEnded);
        assert_eq!(bench.broken_after(60 * SECOND, "L7"), 0);
    }

    #[test]
    fn mf_8_an_undisturbed_replica_that_has_received_everything_catches_up() {
        for (heard_ms, has_fault, broken) in [(60_000, false, 1), (64_500, false, 0), (60_000, true, 0)] {
            let mut bench = CheckBench::new(3, 3);
            bench.advance(60 * SECOND);
            bench.event(3, REQUESTED);
            bench.event(3, Event::ManualFailoverOffset { offset: Offset(9) });
            bench.advance(5 * SECOND);
            if has_fault {
                bench.world_event(Event::FaultStarted { fault: 0 });
            }
            bench.world.places[3].node.master_heard_ms = Some(heard_ms);
            bench.event(3, Event::ManualFailoverTimedOut);
            assert_eq!(bench.broken("L7"), broken, "{heard_ms} {has_fault}");
        }
    }

    #[test]
    fn cr_9_neither_side_may_hang() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, REQUESTED);
        bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
        assert_eq!(bench.known_after(5200 * MS, "L7"), [None, None]);
    }

    #[test]
    fn a_stopped_process_has_five_seconds_when_it_goes_on() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, REQUESTED);
        bench.event(3, Event::Paused);
        bench.advance(60 * SECOND);
        bench.event(3, Event::Resumed);
        assert_eq!(bench.broken_after(5 * SECOND, "L7"), 0);
        assert_eq!(bench.broken_after(SECOND, "L7"), 1);
    }

    #[test]
    fn mf_13_a_stall_restarts_only_the_time_limit_of_its_own_process() {
        for (stalled, broken_early) in [(3, 0), (0, 1)] {
            let mut bench = CheckBench::new(3, 3);
            bench.event(3, REQUESTED);
            bench.advance(4 * SECOND);
            bench.world.places[stalled].stalled_until_ns = bench.world.now_ns;
            assert_eq!(bench.broken_after(5 * SECOND, "L7"), broken_early, "{stalled}");
            assert_eq!(bench.known_after(SECOND, "L7"), [None], "{stalled}");
        }
    }

    #[test]
    fn mf_3_after_a_client_pause_the_pause_of_the_failover_is_recognised_by_its_length() {
        for (has_command, paused_s, broken, unjudged) in
            [(false, 7, 1, 0), (true, 7, 0, 0), (true, 10, 1, 0), (true, 30, 0, 1)]
        {
            let mut bench = CheckBench::new(3, 3);
            bench.event(3, REQUESTED);
            bench.event(0, Event::ManualFailoverPaused { replica: node(3) });
            bench.world.places[0].node.are_writes_paused = true;
            if has_command {
                bench.checks.observe_reconfiguration(Place(0), Reconfiguration::ClientPause, &bench.world);
            }
            bench.checks.observe_reconfiguration(Place(1), Reconfiguration::ClientPause, &bench.world);
            bench.checks.observe_reconfiguration(Place(0), Reconfiguration::Settings, &bench.world);
            bench.advance(5 * SECOND);
            [0, 3].into_iter().for_each(|place| bench.event(place, Event::ManualFailoverTimedOut));
            bench.advance((paused_s - 5) * SECOND);
            bench.world.places[0].node.are_writes_paused = false;
            bench.advance(60 * SECOND);
            let result = (bench.broken("L7"), bench.checks.not_judged("", &bench.world).len());
            assert_eq!(result, (broken, unjudged), "{has_command} {paused_s}");
        }
    }
}
