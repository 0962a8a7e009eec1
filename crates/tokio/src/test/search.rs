//! The search of `rcsim test`, for hosts: each fault at each kind of request.

use proptest::prelude::Strategy;
use proptest::strategy::ValueTree;
use rcsim::prelude::{Scenario, Span, Verdict, When};
use rcsim::strategies::{self, Case};
use rcsim::types::ActionKind;
use rcsim_report::{Interest, Plain};
use rcsim_search::{Abilities, Accepted, Ending, InjectionResult, Observed, Report, Results, Search};

use super::{Test, repeatability};
use crate::coverage::{announce_pass, caveats, nothing_served};
use crate::panics::{PanicLog, check_hook};
use crate::problem::{Cause, Problem};
use crate::trial::{Body, not_judged};
use crate::{Result, Sim};

impl Test {
    /// Calls `body` once without faults, and then with each fault that fits at each kind of request: a lost reply, a lost
    /// write, a master that dies, a slot that moves, a pause past a TTL, and more. If the variable `RCSIM_CASE` has the
    /// path of a saved finding, only that one runs, as in [`Test::check`].
    ///
    /// # Errors
    /// The report, unless all findings are [accepted](Test::accept). Each is a *wrong result*, *never recovers*, *depends*
    /// on what Redis does not guarantee, or *gave up* on the error that it got. Another error if the test fails without
    /// faults, gets no request served, or has faults of its own.
    pub fn search(&self, mut body: impl FnMut(&mut Sim) -> Result + Send) -> Result {
        if strategies::has_saved_case() {
            return self.check_cases(&mut body);
        }
        #[cfg(feature = "binaries")]
        if let Some(servers) = &self.servers {
            return self.clone().servers(&servers.clone().recording_ttls()).run_search(&mut body);
        }
        self.run_search(&mut body)
    }

    /// Findings that do not fail a [search](Test::search), one on each line, as in the file of `rcsim test --expect`. A line
    /// may end in `*` for any text, as in `gave up*`. May be called repeatedly.
    pub fn accept(mut self, findings: &str) -> Test {
        let lines = findings.trim_start_matches('\u{feff}').split(['\n', '\r']);
        self.accepted.extend(lines.map(str::to_owned));
        self
    }

    /// Lets a [search](Test::search) kill and restart these hosts after their writes. Name those that must cope with the
    /// data of their own interrupted run, as a worker must. May be called repeatedly.
    pub fn killable(mut self, hosts: &[&str]) -> Test {
        self.killable.extend(hosts.iter().map(|host| (*host).to_owned()));
        self
    }

    fn run_search(&self, body: Body<'_>) -> Result {
        let accepted = Accepted::parse(&self.accepted.join("\n")).map_err(|(line, why)| {
            Problem::new(
                Cause::Usage,
                format_args!("`Test::accept` cannot take {:?}: {why}", self.accepted[line - 1]),
            )
        })?;
        let (calm, search) = self.plan(body)?;
        let (outline, count) = (search.outline(), search.outline().injection_count());
        let mut run = |index| {
            self.inject(&search, index, &calm, body)
                .unwrap_or_else(|why| InjectionResult::Error(why.to_string()))
        };
        let mut results = Results::from_iter((0..count).map(|index| (index, run(index))));
        // If a failure does not repeat, the next one of its finding gets its turn.
        while let Some(index) = Report::new(outline, &results, count, &accepted).unconfirmed().pop() {
            results.entry(index).and_modify(|first| first.confirm(&run(index)));
        }
        check_hook()?;
        conclude(Report::new(outline, &results, count, &accepted), count)
    }

    /// Runs the case without faults.
    fn plan(&self, body: Body<'_>) -> Result<(Case, Search)> {
        let case = self.strategy.clone()?.new_tree(&mut self.runner()).map_err(not_judged)?.current();
        let is_fault =
            |kind: ActionKind| kind.is_fault() || kind.needs_request() || kind == ActionKind::Failover;
        let Scenario { timeline, nemesis, .. } = &case.scenario;
        if self.has_random_faults || nemesis.is_some() || timeline.iter().any(|it| is_fault(it.action.kind()))
        {
            return Err(not_judged(
                "the test has faults, but `search` chooses its own; remove them, or use `check`",
            )
            .into());
        }
        let calm = self.run_case(case, PanicLog::new(true), body)?;
        let summary = match calm.result {
            Ok(summary) => summary,
            Err(problem) if problem.cause == Cause::Usage => return Err(problem.into()),
            Err(problem) => {
                let text = format!("{problem}\nThe test fails even without faults, so none was tried.");
                return Err(calm.cluster.failure(text).into());
            }
        };
        if let Some(host) = self.killable.iter().find(|host| !calm.restartable.contains(host)) {
            return Err(not_judged(format_args!(
                "{host:?} is killable, but the test does not start it with `Sim::host`"
            ))
            .into());
        }
        let hosts = summary.judgement().applications().iter().map(|host| &host.name);
        let spared = Vec::from_iter(hosts.filter(|host| !self.killable.contains(host)).cloned()).join(", ");
        let not_tried =
            Vec::from_iter((!spared.is_empty()).then(|| format!("killing {spared} (see `Test::killable`)")));
        let abilities = Abilities { killable: self.killable.clone(), can_pause: true, not_tried };
        let search = Search::plan(&calm.case.scenario, &summary, &abilities).ok_or_else(nothing_served)?;
        Ok((calm.case, search))
    }

    fn inject(&self, search: &Search, index: usize, calm: &Case, body: Body<'_>) -> Result<InjectionResult> {
        let mut scenario = search.scenario(index);
        // Hosts work up to `until`, which a fault postpones by itself. But a valid scenario outlasts each `after`.
        let delays = scenario.timeline.iter().filter_map(|entry| match entry.when {
            When::Following { after, .. } => Some(after.saturating_add(Span::from_millis(1))),
            _ => None,
        });
        scenario.until = delays.fold(calm.scenario.until, Span::max);
        let (scenario, observed) = self.observe(Case { scenario, seed: calm.seed }, body)?;
        let mut rerun = |scenario| Some(self.observe(Case { scenario, seed: calm.seed }, body).ok()?.1);
        Ok(search.judge(index, &scenario, &observed, &mut rerun))
    }

    /// Returns the scenario as it has run, too.
    fn observe(&self, case: Case, body: Body<'_>) -> Result<(Scenario, Observed)> {
        let trial = self.run_case(case, PanicLog::new(false), body)?;
        let observed = match trial.result {
            Ok(summary) => Observed::new(summary, Ending::Passed),
            Err(problem) => Observed::new(trial.cluster.summary(), problem.ending().ok_or(problem)?),
        };
        Ok((trial.case.scenario, observed))
    }
}

/// Saves the findings, and gives the report to the test harness.
fn conclude(mut report: Report<'_>, runs: usize) -> Result {
    for finding in &mut report.findings {
        let (case, name) =
            (rcsim::parse(&finding.failure.scenario)?, finding.file_name.trim_end_matches(".json"));
        finding.command = strategies::save_case(&case, name).unwrap_or_else(|why| why);
    }
    let ((verdict, reason), mut text) = (report.verdict(), report.text(Some(Interest::Detail), &Plain));
    if verdict == Verdict::Passed {
        eprintln!("{text}");
        announce_pass(&format!("{reason}; --nocapture shows the faults of its {runs} runs"));
        return Ok(());
    }
    let new = || report.findings.iter().filter(|it| !it.is_accepted).map(|it| it.failure);
    let ids = report.findings.iter().filter(|it| !it.is_accepted).flat_map(|it| &it.ids);
    text.extend(ids.map(|id| format!("to accept: .accept({id:?})\n")));
    text.extend(caveats().map(|caveat| format!("warning: {caveat}\n")));
    if new().any(|failure| failure.repeats == Some(false)) {
        text += &repeatability(false);
    }
    Err(Problem::new(Cause::Findings, format_args!("{reason}\n\n{text}")).into())
}
