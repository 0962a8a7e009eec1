//! Executes the runs of `rcsim test` on several threads, and repeats one run of each finding.

mod folder;

use std::sync::atomic::Ordering;

use rcsim_scenario::Scenario;
use rcsim_search::{Accepted, InjectionResult, Observed, Report, Results, Search};

use crate::sweep::Control;
use crate::sweep_timer::SweepTimer;
use crate::threads;
pub use folder::SearchFolder;

/// Runs a scenario. The error says why it could not be judged.
pub type RunScenario<'a> = &'a (dyn Fn(&Scenario) -> Result<Observed, String> + Sync);

/// Makes the `due` injections that `results` lacks. `note` gets the index of each new or confirmed result.
pub fn run(
    search: &Search,
    due: &[usize],
    results: &mut Results,
    (control, run): (&Control<'_>, RunScenario<'_>),
    note: &mut dyn FnMut(usize, &Results),
) {
    let (timer, goes_on) = (SweepTimer::start(), || !control.interrupted.load(Ordering::Relaxed));
    let is_in_budget = || goes_on() && control.budget.is_none_or(|budget| timer.elapsed() < budget);
    let work = |index: &usize| {
        let scenario = search.scenario(*index);
        let result =
            run(&scenario).map_or_else(InjectionResult::Error, |it| search.judge(*index, &scenario, &it));
        goes_on().then_some(result)
    };
    let missing = Vec::from_iter(due.iter().copied().filter(|index| !results.contains_key(index)));
    let mut add = |at: usize, result| {
        results.insert(missing[at], result);
        note(missing[at], results);
    };
    threads::for_each(control.jobs, &missing, &is_in_budget, &work, &mut add, &mut || {});
    // If a failure does not repeat, the next one of its finding gets its turn.
    loop {
        let unconfirmed =
            Report::new(search.outline(), results, due.len(), &Accepted::default()).unconfirmed();
        if unconfirmed.is_empty() || !goes_on() {
            return;
        }
        let mut confirm = |at: usize, again| {
            results.entry(unconfirmed[at]).and_modify(|first| first.confirm(&again));
            note(unconfirmed[at], results);
        };
        threads::for_each(control.jobs, &unconfirmed, &goes_on, &work, &mut confirm, &mut || {});
    }
}
