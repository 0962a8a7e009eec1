//! S21: no server crashes, or sends a client invalid RESP.
//!
//! The world has a crash report for each binary that died of an assertion or a signal, or that the watchdog ended. It has
//! none for a crash that a DEBUG command ordered, or for a server that gives up on its disk on purpose. The model has no
//! reports: where a real server is known to crash, it ends with an event. That is a finding if the crash is a known weakness.

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, EventKind, FindingKind, Record};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S21",
    name: "no crash",
    kind: FindingKind::Safety,
    sentence: "A server never dies from a failed assertion or a signal, and never loops forever, unless \
        a DEBUG command asks for that. A server never sends a client invalid RESP.",
    rules: &["IV-6"],
    weaknesses: &[
        known::CRASH_WHILE_PAUSED,
        known::SETSLOT_IN_TRANSACTION,
        known::IMPORT_INTO_USED_SLOT,
        known::PAUSED_IMPORT,
    ],
    cost: Cost::PerEvent,
    needs: &[],
    events: &[EventKind::Exited, EventKind::InvalidReply],
};

/// Reports each crash, and the first invalid reply of each node.
#[derive(Clone, Default)]
pub(crate) struct NoCrash;

impl Invariant for NoCrash {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        if let Event::InvalidReply { client, excerpt } = &record.event {
            // Sweeps ignore quoted text, so they group these findings although the bytes differ.
            let text = format!("{} sent invalid RESP to {client}: `{excerpt}`.", scene.place_name(place));
            let violation = Violation::new(&DESCRIPTION, vec![place], text);
            return findings.report(scene, violation);
        }
        let known = find_known_crash(&record.event);
        let signature = scene.world.crash_report(place).map(|report| report.signature.as_str());
        let Some(cause) = signature.or(known.map(|(_, cause)| cause)) else { return };
        let text = format!("{} crashed: {cause}.", scene.place_name(place));
        let known_as = known.and_then(|(weakness, _)| scene.weakness_at(place, weakness));
        let violation = Violation::new(&DESCRIPTION, vec![place], text).known_as(known_as);
        findings.report(scene, violation.unique_by_text());
    }
}

/// The known weakness behind an exit, and a description of the crash for nodes without a crash report.
fn find_known_crash(event: &Event) -> Option<(&'static str, &'static str)> {
    match event {
        Event::Exited { why: ExitCause::DeletionWhilePaused } => Some((
            known::CRASH_WHILE_PAUSED,
            "an assertion failed, because it lost a slot with keys while writes were paused",
        )),
        Event::Exited { why: ExitCause::WaitInTransaction } => Some((
            known::SETSLOT_IN_TRANSACTION,
            "an assertion failed, because CLUSTER SETSLOT cannot wait for replicas in a transaction",
        )),
        Event::Exited { why: ExitCause::ImportIntoUsedSlot } => Some((
            known::IMPORT_INTO_USED_SLOT,
            "an assertion failed, because it had to import a slot in which it already has a key",
        )),
        Event::Exited { why: ExitCause::ImportFailedWhilePaused } => Some((
            known::PAUSED_IMPORT,
            "an assertion failed, because a slot import failed while writes were paused",
        )),
        _ => None,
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
