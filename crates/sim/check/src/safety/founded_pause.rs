//! S34: a master pauses writes only for a reason.
//!
//! A pause has no event of its own. So the master is asked shortly after one reason has ended and at the end of the
//! run, unless it may have another.

use litemap::LiteMap;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, Observable, Place, Reconfiguration, Record};

use crate::facts::Facts;
use crate::facts::own_role::is_master_with_slots;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S34",
    name: "paused only for a reason",
    kind: FindingKind::Safety,
    sentence: "A master that sees the cluster as up accepts writes within 5 cron periods after a shutdown has been \
        cancelled, and at the end of the run. A pause is not judged once the process has had a CLIENT PAUSE, a manual \
        failover or an atomic slot migration, nor at the end after a shutdown.",
    rules: &["RB-7"],
    cost: Cost::PerEvent,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::WriteAcceptance),
        Observable::Event(EventKind::ShutdownWaits),
        Observable::Event(EventKind::ManualFailoverPaused),
    ],
    events: &[
        EventKind::Started,
        EventKind::ShutdownWaits,
        EventKind::ShutdownCancelled,
        EventKind::ManualFailoverPaused,
        EventKind::SlotMigration,
    ],
    examines: Examines::Nodes,
    scope: Scope::SingleNodes,
    effect: "a master kept its clients paused without a reason",
    evidence: Evidence::Last(&[&[EventKind::ShutdownCancelled], &[EventKind::ShutdownWaits]]),
    section: "Refusing only for a reason",
    manual: MANUAL,
};

const MANUAL: &str = "\
A shutdown pauses writes while it waits for replicas ([RB-7](../rules/16-persistence-and-startup.md#RB-7)). If it fails or
is aborted, the master accepts writes again within five cron periods. At the end of the run, a master that has never begun
a shutdown must accept writes too. The pauses of a CLIENT PAUSE, a manual failover and an atomic slot migration can overlap with
that of the shutdown. So if a process has had one of these and is still paused, S34 is not judged. [L7](#L7) judges the pause of a manual failover.";

const CRON_PERIODS: u64 = 5;

#[derive(Clone, Copy, Default)]
struct Pauses {
    /// Whether the process has had another reason to pause its clients.
    has_other_reason: bool,
    /// Whether the node has ever waited to shut down.
    has_had_shutdown: bool,
    /// When the node's last shutdown was cancelled, in ns; `None` once that has been judged.
    cancelled_ns: Option<u64>,
}

#[derive(Clone, Default)]
pub(crate) struct FoundedPause {
    processes: LiteMap<Place, Pauses>,
}

impl Invariant for FoundedPause {
    fn observe(&mut self, record: &Record, _: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        let pauses = self.processes.entry(place).or_default();
        match record.event {
            Event::Started { .. } => *pauses = Pauses::default(),
            Event::ShutdownWaits => {
                pauses.has_had_shutdown = true;
                pauses.cancelled_ns = None;
            }
            Event::ShutdownCancelled => pauses.cancelled_ns = Some(record.at_ns),
            _ => pauses.has_other_reason = true,
        }
    }

    fn observe_reconfiguration(&mut self, place: Place, what: Reconfiguration, _: Scene<'_>) {
        if what == Reconfiguration::ClientPause {
            self.processes.entry(place).or_default().has_other_reason = true;
        }
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        let first_ns = self.processes.values().filter_map(|pauses| pauses.cancelled_ns).min()?;
        Some(first_ns + CRON_PERIODS * facts.timing.cron_ns)
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let allowed_ns = CRON_PERIODS * scene.facts.timing.cron_ns;
        for (place, pauses) in self.processes.iter_mut() {
            let Some(since_ns) =
                pauses.cancelled_ns.take_if(|since_ns| *since_ns + allowed_ns <= scene.now_ns)
            else {
                continue;
            };
            // The event of a new reason may still wait for a blocked process.
            if !scene.has_run_freely(*place, since_ns) || !is_paused(*place, scene) {
                continue;
            }
            let name = scene.place_name(*place);
            if pauses.has_other_reason {
                findings.not_judged(&DESCRIPTION, unknown_reason(&name));
            } else {
                let text = format!("{name} still pauses writes, although its shutdown was cancelled.");
                findings.report(scene, Violation::new(&DESCRIPTION, vec![*place], text));
            }
        }
    }

    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for place in scene.facts.places() {
            let pauses = self.processes.get(&place).copied().unwrap_or_default();
            if !is_paused(place, scene) {
                continue;
            }
            let name = scene.place_name(place);
            if pauses.has_other_reason || pauses.has_had_shutdown {
                findings.not_judged(&DESCRIPTION, unknown_reason(&name));
            } else if scene.has_run_freely(place, 0) {
                let text = format!("{name} pauses writes, although nothing has asked for that.");
                findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case("no-reason"));
            }
        }
    }
}

fn unknown_reason(node: &str) -> String {
    format!("{node} paused writes, and rcsim could not see whether it still had a reason")
}

/// Whether a master that is up would not accept a write to its own slots.
fn is_paused(place: Place, scene: Scene<'_>) -> bool {
    let Some(node) = scene.running(place) else { return false };
    let Some(myself) = node.peer(node.me()).filter(is_master_with_slots) else { return false };
    node.state_ok() && myself.slots.iter().next().is_some_and(|slot| !node.accepts_write(slot))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    /// The violations if n1 cancels a shutdown, and then has this event.
    fn violations(stays_paused: bool, afterwards: Option<Event>) -> usize {
        let mut bench = CheckBench::new(3, 1);
        bench.advance(SECOND);
        bench.event(0, Event::ShutdownWaits);
        bench.event(0, Event::ShutdownCancelled);
        bench.world.places[0].node.are_writes_paused = stays_paused;
        bench.turn(Some(Place(0)), Vec::from_iter(afterwards));
        bench.broken_after(SECOND, "S34")
    }

    #[test]
    fn rb_7_the_pause_of_a_shutdown_ends_with_it() {
        assert_eq!(violations(false, None), 0);
        assert_eq!(violations(true, None), 1);
        assert_eq!(violations(true, Some(Event::ShutdownWaits)), 0);
        assert_eq!(violations(true, Some(Event::ManualFailoverPaused { replica: node(3) })), 0);
    }

    #[test]
    fn a_pause_at_the_end_of_the_run_needs_a_reason() {
        for (what, broken) in [(Reconfiguration::ClientPause, 0), (Reconfiguration::Settings, 1)] {
            let mut bench = CheckBench::new(3, 1);
            bench.checks.observe_reconfiguration(Place(0), what, &bench.world);
            bench.world.places[0].node.are_writes_paused = true;
            bench.advance(SECOND);
            bench.finish();
            assert_eq!(bench.broken("S34"), broken, "{what:?}");
            let is_left_out = bench.checks.not_judged("", &bench.world).iter().any(|it| it.id == "S34");
            assert_eq!(is_left_out, broken == 0, "{what:?}");
        }
    }
}
