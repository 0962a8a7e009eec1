//! Explains the failure of a user's program. Its code is invisible, so this shows what the cluster did to it before.

use rcsim_observe::{Application, Event, Place};
use rcsim_report::requests::{RunRequests, Trouble};

use super::evidence::FindingEvidence;
use super::lost_writes;
use crate::causality::Execution;
use crate::node_states::RecordedRun;

/// The number of groups of failed requests that are named.
const FAILURES_NAMED: usize = 3;

/// The lost writes and the last failed requests of an application up to a time, and the faults behind them.
pub(super) fn evidence(run: RecordedRun<'_>, application: &Application, at_ns: u64) -> FindingEvidence {
    let Application { name, client, .. } = application;
    let lost =
        lost_writes::of(run, run.losses.iter().filter(|it| it.client == *client && it.noticed_ns <= at_ns));
    let mut records = lost.records;
    let mut remarks = lost.remarks;
    let failures = run.client_failures.iter().filter(|it| it.client == *client && it.first_ns <= at_ns);
    let failures = Vec::from_iter(failures);
    for failure in &failures[failures.len().saturating_sub(FAILURES_NAMED)..] {
        let on = failure.node.map(|node| format!(" on {}", run.names.place(node))).unwrap_or_default();
        remarks.push(format!(
            "before that, {name} got \"{}\"{on}, first at {}",
            failure.why,
            run.time(failure.first_ns)
        ));
        records.extend(failure.node.and_then(|node| last_trouble(run, node, failure.last_ns.min(at_ns))));
    }
    let requests = RunRequests::of(run.summary);
    if let Some(worst) = requests
        .worst()
        .filter(|it| it.application.client == *client && it.trouble() >= Some(Trouble::RanUnseen))
    {
        remarks.push(format!(
            "the request of {name} at {}: {}",
            run.time(worst.logged.sent_ns),
            worst.line(usize::MAX, None)
        ));
    }
    let triggered = Vec::from_iter(application.requests.all().iter().filter_map(|it| it.fault));
    let is_aimed = |it: Execution<'_>| {
        triggered.contains(&it.number) || it.kind.is_fault() && it.targets() == [name.clone()]
    };
    records.extend(Execution::last(run, at_ns, &is_aimed).map(|it| it.record));
    if !application.has_met_fault {
        records.clear();
        remarks
            .push(format!("{name} met no fault, so look for the cause in its output; `rcsim run` shows it"));
    }
    FindingEvidence { records, remarks, unknown: None }
}

/// The last fault of a node, or the moment at which it last found the cluster down.
fn last_trouble(run: RecordedRun<'_>, node: Place, at_ns: u64) -> Option<usize> {
    let down = run.last_at(node, 0..run.count_until(at_ns), |event| matches!(event, Event::StateFail { .. }));
    down.max(Execution::last(run, at_ns, &|it| it.kind.is_fault() && it.hits(node)).map(|it| it.record))
}
