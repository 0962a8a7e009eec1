//! How a command has ended: before its fault did, or not at all although its tests have.

use rcsim_observe::Application;
use rcsim_protocol::conversation::may_block;
use rcsim_report::rounded;

use super::attempts::{PROMPT_NS, is_unanswered};
use super::facts::Evidence;
use super::output::Output;
use super::record::{RECOVERY_NS, Record};
use crate::Observed;
use crate::suite::TestReport;

/// No client that still wants something is silent for this long, in ns.
const IDLE_NS: u64 = 60_000_000_000;

/// When the tests of a command that is only left open have ended, in ns; `None` for any other run.
///
/// A failed test often skips the line that closes its client, and Node.js does not exit while a connection is open.
pub(super) fn end_of_tests_ns(run: &Observed, output: &Output<'_>) -> Option<u64> {
    let summary = &run.summary;
    let is_connected = |it: &Application| it.requests.connected_until_ns() == u64::MAX;
    if !run.ending.is_hang() || !summary.applications.iter().any(is_connected) {
        return None;
    }
    let report = TestReport::of(summary);
    if !report.is_empty() {
        return report.end_after_failure_ns();
    }
    // Without a reporter, only silence shows that no later test is at work.
    let mut requests = summary.applications.iter().flat_map(|it| it.requests.all());
    let is_idle = requests.all(|it| it.ended_ns.is_some_and(|ns| ns + IDLE_NS < summary.sim_ns));
    if !is_idle || output.failures.iter().all(|it| it.test.is_none()) {
        return None;
    }
    Some(summary.programs.last()?.output.last()?.at_ns)
}

pub(super) fn left_open<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    record.end_of_tests_ns?;
    let sentence = "a test had failed, and a connection was still open; close the client in a hook that \
                    also runs after a failure";
    let harm = "it does not exit after a failed test";
    Some(Evidence::saying(sentence.to_owned()).of_harm(harm.to_owned()))
}

/// A test that was ended from outside while its fault lasted, and so had no chance to recover.
pub(super) fn cut_short<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let failed_ns = failure_ns(record)?;
    // If a timeout has passed during a pause, the runner ends the test as soon as the program continues.
    let slack_ns = if record.faults.iter().any(|fault| fault.is_pause()) { PROMPT_NS } else { 0 };
    if record.healthy_ns.is_some_and(|ns| ns + slack_ns <= failed_ns) {
        return None;
    }
    // A tool that rcsim does not know, such as `timeout`, prints nothing that it understands.
    let was_ended_at_work = record.output.is_not_understood()
        && record.failed_for_good().is_empty()
        && record.attempts.calls.last().is_some_and(|call| is_unanswered(call.request));
    if !record.output.has_only_timeouts() && !was_ended_at_work {
        return None;
    }
    let start_ns = record.attempts.start_ns;
    let waited = rounded(failed_ns.saturating_sub(start_ns));
    let fault_ns = record.healthy_ns.map(|ns| ns.saturating_sub(start_ns));
    let sentence = format!(
        "the test ended {waited} after the fault began, and the fault {}; to test the recovery, raise its runner's \
         timeout by at least {}",
        length(fault_ns),
        rounded(record.longest_outage_ns().max(fault_ns.unwrap_or(0)) + RECOVERY_NS)
    );
    Some(Evidence::saying(sentence))
}

/// Many clients keep the connection when a command times out, so the record shows only a request that still waits.
pub(super) fn stopped_waiting<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    let output = &record.output;
    let has_outage = record.faults.iter().any(|fault| fault.is_outage());
    if !has_outage || output.suspicion().is_some() || output.timeout().is_some() {
        return None;
    }
    let failed_ns = failure_ns(record)?;
    let call = record.attempts.recent().find(|call| {
        let request = call.request;
        request.sent_ns + PROMPT_NS <= failed_ns
            && (is_unanswered(request) || request.ended_ns > Some(failed_ns))
            && !record.attempts.is_resent(call)
            && !may_block(call.command)
    })?;
    Some(Evidence::at(call, format!("{} had no reply yet", record.name(call))))
}

/// How long a program has waited before it gave up, and how long it would have had to; `None` if there was no outage.
pub(super) fn patience(record: &Record<'_>) -> Option<String> {
    let start_ns = record.attempts.start_ns;
    let waited = rounded(failure_ns(record)?.saturating_sub(start_ns));
    // A failover ends an outage long before the dead node is back.
    let end_ns = match record.run.summary.impact.downtimes.last() {
        Some(downtime) => downtime.has_ended.then_some(downtime.until_ns),
        None => record.healthy_ns,
    };
    let outage_ns = end_ns.map(|ns| ns.saturating_sub(start_ns));
    if outage_ns.is_some_and(|ns| ns < PROMPT_NS) {
        return None;
    }
    Some(format!("the program waited {waited}, and the outage {}", length(outage_ns)))
}

fn length(ns: Option<u64>) -> String {
    ns.map_or("was not over by then".to_owned(), |ns| format!("lasted {}", rounded(ns)))
}

/// When the first test has failed, or else the program has ended, in ns.
fn failure_ns(record: &Record<'_>) -> Option<u64> {
    record.output.time_of_failure_ns().or_else(|| Some(record.end_ns(record.hit()?.sender)))
}
