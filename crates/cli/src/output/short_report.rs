//! The default report of `rcsim run`, which names the cause of a failure.

use rcsim_explain::Explanation;
use rcsim_explain::explanation::NoReruns;
use rcsim_explore::subject::{Explainer, ObservedRun};
use rcsim_observe::Summary;
use rcsim_report::RunInfo;
use rcsim_report::brief::{Brief, needs_explanation};
use rcsim_runner::{Options, Servers};
use rcsim_scenario::Scenario;

use crate::output::header;
use crate::output::terminal::Ansi;

/// A longer run is not repeated for its cause, which is left to `rcsim explain`.
const MOST_EVENTS: u64 = 5_000_000;
/// The same for a run with server binaries.
const MOST_EVENTS_OF_BINARIES: u64 = 100_000;

/// A finished run, and all that is needed to repeat it.
pub(crate) struct FinishedRun<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) options: &'a Options,
    pub(crate) servers: &'a Servers,
    pub(crate) summary: &'a Summary,
}

impl FinishedRun<'_> {
    /// The report in lines of at most `width` characters.
    pub(crate) fn short_report(&self, about: &RunInfo, width: usize, go_on: &dyn Fn() -> bool) -> String {
        let FinishedRun { scenario, options, summary, .. } = *self;
        let observed = self.observe(go_on);
        let explainer = observed.as_ref().map(|run| Explainer {
            scenario,
            options,
            run: run.recorded(),
            reruns: &NoReruns,
        });
        let mut explanation = explainer.and_then(Explainer::main);
        let is_indirect = explanation.as_ref().is_some_and(Explanation::is_empty);
        if is_indirect {
            explanation = explainer.and_then(Explainer::harm_beside_failure);
        }
        let explanation = explanation.as_ref().map(Explanation::in_brief);
        let heading = header::heading(scenario, options.seed, about.binaries.is_empty());
        Brief { run: summary, about, heading: &heading, explanation: explanation.as_ref(), is_indirect }
            .text(width, &Ansi)
    }

    /// Repeats a run that has gone wrong. Recording all that an explanation needs would slow down every other run.
    fn observe(&self, go_on: &dyn Fn() -> bool) -> Option<ObservedRun> {
        let most_events = if self.servers.is_empty() { MOST_EVENTS } else { MOST_EVENTS_OF_BINARIES };
        // A user's program may have effects outside of the run.
        let is_affordable = self.summary.events <= most_events && !self.scenario.runs_programs();
        if !needs_explanation(self.summary) || !is_affordable || !go_on() {
            return None;
        }
        let observed = ObservedRun::of(self.scenario, self.options, self.servers, go_on).ok()?;
        (observed.summary.fingerprint == self.summary.fingerprint).then_some(observed)
    }
}
