//! S21: no server crashes, or sends a client invalid RESP.
//!
//! The world has a crash report for each binary that died of an assertion or a signal, or that the watchdog ended. It has
//! none for a crash that a DEBUG command ordered, or for a server that gives up on its disk on purpose. The model has no
//! reports: where a real server is known to crash, it ends with an event.

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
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
    examines: Examines::Nodes,
    scope: Scope::SingleNodes,
    effect: "a server crashed",
    evidence: Evidence::Moment(&[EventKind::Exited, EventKind::InvalidReply]),
    section: "Failure detection, manual failover and crashes",
    manual: MANUAL,
};

const MANUAL: &str = "\
A server does not die from a failed assertion or a signal, and does not hang until rcsim's watchdog kills it. A
[sanitizer's report](../reference/binaries/instrumented-builds.md#sanitizers) counts as a crash, and so does a [binary](../reference/binaries/binaries.md#findings)
that sends a client invalid RESP. The finding names the assertion and its source line, or the signal and the running
function, and `rcsim explore` groups crashes by these.

Three kinds of crash do not count:

* a crash that a `DEBUG` command asks for;
* a replica that stops because it cannot write its AOF ([AO-11](../rules/16-persistence-and-startup.md#AO-11));
* an assertion that fails on a damaged `nodes.conf`, which violates [S15](#S15) instead.

Where a real server is known to crash, a simulated node stops with the event `exited`. That counts as a crash only for
[W-X-29](known-weaknesses.md#W-X-29), [W-X-30](known-weaknesses.md#W-X-30), [W-X-31](known-weaknesses.md#W-X-31) and
[W-X-35](known-weaknesses.md#W-X-35).";

#[derive(Clone, Default)]
pub(crate) struct NoCrash;

impl Invariant for NoCrash {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        if let Event::InvalidReply { client, excerpt } = &record.event {
            let text = format!("{} sent invalid RESP to {client}: `{excerpt}`.", scene.place_name(place));
            let case = format!("N sent invalid RESP to {client}: \"…\".");
            let violation = Violation::new(&DESCRIPTION, vec![place], text).in_case(case);
            return findings.report(scene, violation.with_effect("a server sent invalid RESP"));
        }
        let signature = scene.world.crash_report(place).map(|report| report.signature.as_str());
        let signature = match (signature, failed_assertion(&record.event)) {
            (Some(signature), _) => signature.to_owned(),
            (None, Some(reason)) => format!("an assertion failed, because {reason}"),
            (None, None) => return,
        };
        let text = format!("{} crashed: {signature}.", scene.place_name(place));
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).of_crash(signature));
    }
}

/// Why an assertion failed, for nodes without a crash report. It stands for the report's signature, by which sweeps
/// group crashes, so it must not change.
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
