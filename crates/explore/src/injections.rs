//! Executes the runs of `rcsim test` on several threads, and repeats one run of each finding.

mod folder;

use std::sync::atomic::Ordering;

use rcsim_scenario::Scenario;
use rcsim_search::{Extent, InjectionResult, Observed, Results, Search};

use crate::sweep::Control;
use crate::sweep_timer::SweepTimer;
use crate::threads;
pub use folder::SearchFolder;

/// Runs the scenario of an injection. The error says why it could not be judged.
pub type RunScenario<'a> = &'a (dyn Fn(&Scenario, Extent) -> Result<Observed, String> + Sync);

/// What the runs of a search are made with.
#[derive(Clone, Copy)]
pub struct Workers<'a> {
    /// The number of threads, the budget, and the flag of an interrupt.
    pub control: &'a Control<'a>,
    /// Makes one run.
    pub run: RunScenario<'a>,
}

/// Makes the `due` injections that `results` lacks. `note` gets the index of each new or confirmed result.
pub fn run(
    search: &Search,
    due: &[usize],
    results: &mut Results,
    workers: Workers<'_>,
    note: &mut dyn FnMut(usize, &Results),
) {
    let Workers { control, run } = workers;
    let timer = SweepTimer::start();
    let goes_on = || !control.interrupted.load(Ordering::Relaxed);
    let is_in_budget = || goes_on() && control.budget.is_none_or(|budget| timer.elapsed() < budget);
    // A run that an interrupt has cut short shows nothing.
    let unless_interrupted = |result: InjectionResult| goes_on().then_some(result);
    let missing = Vec::from_iter(due.iter().copied().filter(|index| !results.contains_key(index)));
    let inject = |index: &usize| unless_interrupted(search.inject(*index, &mut |it, extent| run(it, extent)));
    let mut add = |at: usize, result| {
        results.insert(missing[at], result);
        note(missing[at], results);
    };
    threads::for_each(control.jobs, &missing, &is_in_budget, &inject, &mut add, &mut || {});
    loop {
        let unconfirmed =
            Vec::from_iter(search.unconfirmed(results).into_iter().map(|it| (it, results[&it].clone())));
        if unconfirmed.is_empty() || !goes_on() {
            return;
        }
        let confirm = |(index, first): &(usize, InjectionResult)| {
            unless_interrupted(search.confirm(*index, first, &mut |it, extent| run(it, extent)))
        };
        let mut replace = |at: usize, result| {
            let (index, _) = unconfirmed[at];
            results.insert(index, result);
            note(index, results);
        };
        threads::for_each(control.jobs, &unconfirmed, &goes_on, &confirm, &mut replace, &mut || {});
    }
}
