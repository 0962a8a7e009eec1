//! S21: no server binary crashes.
//!
//! The world has a crash report for each binary that died of an assertion or a signal, or that the watchdog ended. It has
//! none for a crash that a DEBUG command ordered, or for a server that gives up on its disk on purpose. The model ends
//! with an event where a real server is known to crash, and has no report either.

use rcsim_observe::{EventKind, FindingKind, Record};

use crate::catalogue::{Cost, InvariantInfo};
use crate::findings::{Findings, Violation};
use crate::invariant::{Invariant, Scene};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S21",
    name: "no crash",
    kind: FindingKind::Safety,
    sentence: "A server binary does not die of an assertion or a signal, and does not compute without end, unless a DEBUG \
               command tells it to.",
    rules: &["IV-6"],
    weaknesses: &[],
    cost: Cost::PerEvent,
    needs: &[],
    events: &[EventKind::Exited],
};

/// Reports each crash report.
#[derive(Clone, Default)]
pub(crate) struct NoCrash;

impl Invariant for NoCrash {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut Findings) {
        let Some(place) = record.place else { return };
        let Some(report) = scene.world.crash_report(place) else { return };
        let text = format!("{} crashed: {}.", scene.place_name(place), report.signature);
        let violation = Violation { invariant: &DESCRIPTION, places: vec![place], text, known_as: None };
        findings.report_each_text(scene, violation);
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::ExitCause;
    use rcsim_observe::{CrashReport, Event};

    use crate::testing::CheckBench;

    #[test]
    fn each_different_crash_of_a_node_is_a_finding_and_an_ordered_one_is_none() {
        let mut bench = CheckBench::new(3, 3);
        bench.event(0, Event::Exited { why: ExitCause::DebugCommand });
        for signature in ["SIGSEGV in f", "SIGSEGV in g", "SIGSEGV in f"] {
            bench.world.places[0].crash_report = Some(CrashReport::new(signature));
            bench.event(0, Event::Exited { why: ExitCause::Signal });
        }
        let texts: Vec<&str> = bench.findings.iter().map(|finding| finding.text.as_str()).collect();
        assert_eq!(texts, ["host-0 crashed: SIGSEGV in f.", "host-0 crashed: SIGSEGV in g."]);
    }
}
