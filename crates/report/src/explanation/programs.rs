//! Explains the failure of a user's program. Its code is invisible, so this shows what the cluster did to it before.

use rcsim_observe::{Application, Event, Place};

use super::evidence::FindingEvidence;
use super::lost_writes;
use crate::node_states::RecordedRun;

/// The number of groups of failed requests that are named.
const FAILURES_NAMED: usize = 3;

/// The lost writes and the last failed requests of an application up to a time, and the faults behind them.
pub(super) fn evidence(run: RecordedRun<'_>, application: &Application, at_ns: u64) -> FindingEvidence {
    let Application { name, client, .. } = application;
    let lost =
        lost_writes::of(run, run.losses.iter().filter(|it| it.client == *client && it.noticed_ns <= at_ns));
    let (mut records, mut remarks) = (lost.records, lost.remarks);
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
    if !application.has_met_fault {
        records.clear();
        remarks
            .push(format!("{name} met no fault, so look for the cause in its output; `rcsim run` shows it"));
    } else if records.is_empty() {
        records.extend(last_fault(run, at_ns, &|_| true));
        remarks.push("cause unknown: the steps below lead to the last fault before the failure".to_owned());
    }
    FindingEvidence { records, remarks }
}

/// The last fault of a node, or the moment at which it last found the cluster down.
fn last_trouble(run: RecordedRun<'_>, node: Place, at_ns: u64) -> Option<usize> {
    let down = run.last_at(node, 0..run.count_until(at_ns), |event| matches!(event, Event::StateFail { .. }));
    down.max(last_fault(run, at_ns, &|targets| targets.contains(&run.names.place(node))))
}

fn last_fault(run: RecordedRun<'_>, at_ns: u64, hits: &dyn Fn(&[String]) -> bool) -> Option<usize> {
    run.records[..run.count_until(at_ns)].iter().rposition(|record| {
        let Event::FaultStarted { fault } = record.event else { return false };
        let ledger = &run.faults[fault as usize];
        ledger.action_kind().is_some_and(|kind| kind.is_fault())
            && hits(run.names.targets.at(fault, ledger, record.at_ns))
    })
}
