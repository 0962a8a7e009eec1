//! The search of `rcsim test`, for hosts: each fault at each kind of request.

use proptest::prelude::Strategy;
use proptest::strategy::ValueTree;
use rcsim::prelude::{Scenario, Span, Summary, Verdict, When};
use rcsim::strategies::{self, Case};
use rcsim_app_test::{Abilities, Accepted, Backend, Ending, Observed, Outline, Report, SavedFinding, Search};
use rcsim_report::{Interest, Plain};

use super::{Test, repeatability};
use crate::coverage::{announce_pass, caveats, nothing_served};
use crate::panics::{PanicLog, check_hook};
use crate::problem::{Cause, Problem};
use crate::trial::{Body, not_judged};
use crate::{Result, Sim};

impl Test {
    /// Calls `body` once without faults, and then with each fault that fits at each kind of request: a lost reply, a lost
    /// write, a master that dies, a slot that moves, a pause past a TTL, and more. If the variable `RCSIM_CASE` has the
    /// path of a saved finding, only that fault is tried.
    ///
    /// # Errors
    /// The report, if a finding that is not [accepted](Test::accept) is a *wrong result*, *never recovers*, is for *review*,
    /// *depends* on what Redis does not guarantee, or is *flaky*. Giving up on an error, and advice on a client's settings,
    /// are no failure, provided that some run with a fault reaches its end. Another error if the test fails without faults,
    /// gets no request served, or has faults of its own.
    pub fn search(&self, mut body: impl FnMut(&mut Sim) -> Result + Send) -> Result {
        #[cfg(feature = "binaries")]
        if let Some(servers) = &self.servers {
            return self.clone().servers(&servers.clone().recording_ttls()).run_search(&mut body);
        }
        self.run_search(&mut body)
    }

    /// Findings that do not fail a [search](Test::search), one on each line, as in the file of `rcsim test --expect`. A line
    /// may end in `*` for any text, as in `depends*`. May be called repeatedly.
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
        let case = self.first_case()?;
        let search = match SavedFinding::of(&case.scenario) {
            Some(saved) if rcsim::internal::has_saved_case() => {
                let calm = Case { scenario: saved.without_faults().clone(), seed: case.seed };
                saved.into_search(&self.run_calm(calm, body)?.summary, self.backend())
            }
            // The variable may also name a case that `check` has saved.
            _ if rcsim::internal::has_saved_case() => return self.check(body),
            _ => self.plan(case.clone(), body)?,
        };
        let mut runner =
            |scenario: &Scenario, _| self.observe(scenario, &case, body).map_err(|why| why.to_string());
        let count = search.outline().injection_count();
        let results = search.run_all(&accepted, &mut runner);
        check_hook()?;
        conclude(Report::new(search.outline(), &results, count, &accepted), search.outline())
    }

    /// The case without faults, or the saved one.
    fn first_case(&self) -> Result<Case> {
        let strategy = self.strategy.clone()?;
        let strategy = if rcsim::internal::has_saved_case() {
            strategies::repeatable(strategy).boxed()
        } else {
            strategy
        };
        Ok(strategy.new_tree(&mut self.runner()).map_err(not_judged)?.current())
    }

    fn backend(&self) -> Backend {
        #[cfg(feature = "binaries")]
        if self.servers.is_some() {
            return Backend::Binaries;
        }
        Backend::Model
    }

    fn run_calm(&self, case: Case, body: Body<'_>) -> Result<CalmRun> {
        let calm = self.run_case(case, PanicLog::new(true), body)?;
        let summary = match calm.result {
            Ok(summary) => summary,
            Err(problem) if problem.cause == Cause::Usage => return Err(problem.into()),
            Err(problem) => {
                let text = format!("{problem}\nThe test fails even without faults, so none was tried.");
                return Err(calm.cluster.failure(text).into());
            }
        };
        Ok(CalmRun { summary, restartable: calm.restartable })
    }

    fn plan(&self, case: Case, body: Body<'_>) -> Result<Search> {
        if self.has_random_faults || Search::has_faults(&case.scenario) {
            let why = "the test has faults, but `search` chooses its own; remove them, or use `check`";
            return Err(not_judged(why).into());
        }
        let calm = self.run_calm(case.clone(), body)?;
        if let Some(host) = self.killable.iter().find(|host| !calm.restartable.contains(host)) {
            return Err(not_judged(format_args!(
                "{host:?} is killable, but the test does not start it with `Sim::host`"
            ))
            .into());
        }
        let hosts = calm.summary.applications.iter().map(|host| &host.name);
        let spared = Vec::from_iter(hosts.filter(|host| !self.killable.contains(host)).cloned()).join(", ");
        let not_tried =
            Vec::from_iter((!spared.is_empty()).then(|| format!("killing {spared} (see `Test::killable`)")));
        let abilities = Abilities { killable: self.killable.clone(), backend: self.backend(), not_tried };
        Ok(Search::plan(&case.scenario, &calm.summary, &abilities).ok_or_else(nothing_served)?)
    }

    /// Runs a scenario of the search with the length of the test's own case.
    fn observe(&self, scenario: &Scenario, own: &Case, body: Body<'_>) -> Result<Observed> {
        // Hosts work up to `until`, which a fault postpones by itself. But a valid scenario outlasts each `after`.
        let delays = scenario.timeline.iter().filter_map(|entry| match entry.when {
            When::Following { after, .. } | When::OnEvent { after, .. } | When::OnRequest { after, .. } => {
                Some(after.saturating_add(Span::from_millis(1)))
            }
            _ => None,
        });
        let until = delays.fold(own.scenario.until, Span::max);
        let seed = scenario.seed.unwrap_or(own.seed);
        let case = Case { scenario: Scenario { until, ..scenario.clone() }, seed };
        let trial = self.run_case(case, PanicLog::new(false), body)?;
        let (summary, ending) = match trial.result {
            Ok(summary) => (summary, Ending::Passed),
            Err(problem) => (trial.cluster.summary(), problem.ending().ok_or(problem)?),
        };
        Ok(Observed::new(trial.case.scenario, summary, ending))
    }
}

/// A run without faults that has passed.
struct CalmRun {
    summary: Summary,
    /// The hosts that would start again after a crash.
    restartable: Vec<String>,
}

/// Saves the findings, and gives the report to the test harness.
fn conclude(mut report: Report<'_>, outline: &Outline) -> Result {
    let runs = outline.injection_count();
    // The case of a repeat has been saved before.
    if !outline.is_repeat() {
        for finding in &mut report.findings {
            let case = rcsim::parse(&finding.failure.scenario)?;
            let name = finding.file_name.trim_end_matches(".json");
            finding.command = rcsim::internal::save_case(&case, name).unwrap_or_else(|why| why);
        }
    }
    let (verdict, reason) = report.verdict();
    let mut text = report.text(Some(Interest::Detail), &Plain);
    text.extend(report.warnings().iter().map(|warning| format!("warning: {warning}\n")));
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
