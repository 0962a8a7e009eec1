//! What the passed cases of a test have covered, and whether that proves anything.

use std::io::{Write, stderr};

use rcsim::prelude::Summary;
use rcsim_protocol::phrases::{counted, counted_with_commas};

use crate::problem::Problem;
use crate::trial::not_judged;
use crate::{isolation, seeding};

/// All numbers except `requests` count cases.
#[derive(Default)]
pub(crate) struct Coverage {
    cases: usize,
    left_out: usize,
    /// Those that a node has executed.
    requests: u64,
    has_attempts: bool,
    has_faults: bool,
    has_unstarted_fault: bool,
    met_fault: usize,
    failovers: usize,
    rejections: usize,
    lost_replies: usize,
    lost_writes: usize,
}

impl Coverage {
    pub(crate) fn add(&mut self, summary: &Summary) -> Result<(), Problem> {
        if let Some(fault) = summary.faults.iter().find(|fault| fault.must_fire && !fault.fired()) {
            return Err(not_judged(format_args!("the fault {} had no effect", fault.id)));
        }
        let hosts = &summary.applications;
        let requests = || hosts.iter().flat_map(|host| host.requests.all());
        self.cases += 1;
        self.requests += requests().filter(|it| it.has_run()).count() as u64;
        self.has_attempts |= requests().next().is_some();
        self.has_faults |= !summary.faults.is_empty();
        self.has_unstarted_fault |= summary.faults.iter().any(|fault| fault.executions.is_empty());
        self.met_fault += usize::from(hosts.iter().any(|host| host.has_met_fault));
        self.failovers += usize::from(summary.coverage.get("promoted").is_some_and(|count| *count > 0));
        self.rejections += usize::from(requests().any(|it| it.rejection().is_some()));
        self.lost_replies += usize::from(
            requests()
                .any(|it| it.has_run() && it.has_changed_data != Some(false) && it.received().is_none()),
        );
        self.lost_writes += usize::from(requests().any(|it| it.is_lost));
        Ok(())
    }

    /// Counts a case whose cluster cannot recover.
    pub(crate) fn leave_out(&mut self) {
        self.left_out += 1;
    }

    /// Whether no fault was met, perhaps only because one has waited for a write that never came.
    pub(crate) fn needs_spare_case(&self) -> bool {
        self.met_fault == 0 && self.has_unstarted_fault
    }

    /// The words for a pass.
    pub(crate) fn judge(&self) -> Result<String, Problem> {
        let left_out = (self.left_out > 0).then(|| {
            not_judged(format_args!(
                "the cluster stayed down with damaged files in {}",
                counted(self.left_out, "case")
            ))
        });
        if self.cases == 0 {
            return Err(left_out.unwrap_or_else(|| not_judged("the test has 0 cases")));
        }
        if self.has_faults && self.has_attempts && self.requests == 0 {
            return Err(nothing_served());
        }
        if self.has_faults && self.met_fault == 0 {
            return Err(not_judged(
                "no host met a fault in any case; use `Test::search`, or keep one working until `faults_are_over()`",
            ));
        }
        let counts = [
            (self.failovers, "a failover"),
            (self.rejections, "a redirection or refusal"),
            (self.lost_replies, "a write without a reply"),
            (self.lost_writes, "a known lost write"),
        ];
        let counts = counts.map(|(cases, what)| format!("{what} in {cases}")).join(", ");
        let cases = counted(self.cases, "case");
        let requests = counted_with_commas(self.requests, "served request");
        let met = match self.met_fault {
            0 => "no host met a fault".to_owned(),
            met => format!("a host met a fault in {met}; there was {counts}"),
        };
        let left_out = left_out.map(|it| format!("; {it}")).unwrap_or_default();
        Ok(format!("it passed {cases} with {requests}; {met}{left_out}"))
    }
}

pub(crate) fn nothing_served() -> Problem {
    not_judged(
        "no node served a request of a host; connect to `rcsim_tokio::redis::urls()`, or to a name such as n1",
    )
}

/// The test harness would hide the text of `eprintln!`.
pub(crate) fn announce_pass(text: &str) {
    let warnings = String::from_iter(caveats().map(|it| format!("; warning: {it}")));
    let line = format!("rcsim: {}: {text}{warnings}\n", std::thread::current().name().unwrap_or("main"));
    _ = stderr().write_all(line.as_bytes());
}

/// What this build has left to the machine.
pub(crate) fn caveats() -> impl Iterator<Item = String> {
    isolation::caveat().map(str::to_owned).into_iter().chain(seeding::caveat())
}
