//! S21: no server crashes, or sends a client invalid RESP.
//!
//! The world has a crash report for each binary that died of an assertion or a signal, or that the watchdog ended. It has
//! none for a crash that a DEBUG command ordered, or for a server that gives up on its disk on purpose. The model has no
//! reports: where a real server is known to crash, it ends with an event.

use crate::invariant::{Cost, Findings, Invariant, InvariantInfo, Scene, Violation};
use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, EventKind, FindingKind, Record};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S21",
    name: "no crash",
    kind: FindingKind::Safety,
    sentence: "A server never dies from a failed assertion or a signal, and never loops forever, unless \
        a DEBUG command asks for that. A server never sends a client invalid RESP.",
    rules: &["IV-6"],
    cost: Cost::PerEvent,
    needs: &[],
    events: &[EventKind::Exited, EventKind::InvalidReply],
};

#[derive(Clone, Default)]
pub(crate) struct NoCrash;

impl Invariant for NoCrash {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        if let Event::InvalidReply { client, excerpt } = &record.event {
            // Sweeps ignore quoted text, so they group these findings although the bytes differ.
            let text = format!("{} sent invalid RESP to {client}: `{excerpt}`.", scene.place_name(place));
            let violation = Violation::new(&DESCRIPTION, vec![place], text);
            return findings.report(scene, violation);
        }
        let signature = scene.world.crash_report(place).map(|report| report.signature.as_str());
        let text = match (signature, failed_assertion(&record.event)) {
            (Some(signature), _) => signature.to_owned(),
            (None, Some(reason)) => format!("an assertion failed, because {reason}"),
            (None, None) => return,
        };
        let text = format!("{} crashed: {text}.", scene.place_name(place));
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).unique_by_text());
    }
}

/// Why an assertion failed, for nodes without a crash report.
fn failed_assertion(event: &Event) -> Option<&'static str> {
    let Event::Exited { why } = event else { return None };
    match why {
        ExitCause::DeletionWhilePaused => Some("it lost a slot with keys while writes were paused"),
        ExitCause::WaitInTransaction => Some("CLUSTER SETSLOT cannot wait for replicas in a transaction"),
        ExitCause::ImportIntoUsedSlot => Some("it had to import a slot in which it already has a key"),
        ExitCause::ImportFailedWhilePaused => Some("a slot import failed while writes were paused"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {

    use crate::testing::*;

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

    #[test]
    fn the_first_invalid_reply_of_a_node_is_a_finding() {
        let mut bench = CheckBench::new(3, 3);
        for excerpt in ["old", "older"] {
            bench.event(0, Event::InvalidReply { client: "c1".into(), excerpt: excerpt.into() });
        }
        let texts: Vec<&str> = bench.findings.iter().map(|finding| finding.text.as_str()).collect();
        assert_eq!(texts, ["host-0 sent invalid RESP to c1: `old`."]);
    }
}
