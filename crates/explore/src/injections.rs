//! Executes the runs of `rcsim test` on several threads, and repeats one run of each finding.

mod folder;

use std::sync::atomic::Ordering;

use rcsim_scenario::Scenario;
use rcsim_search::{Accepted, InjectionResult, Observed, Report, Results, Search, Watch};

use crate::sweep::Control;
use crate::sweep_timer::SweepTimer;
use crate::threads;
pub use folder::SearchFolder;

/// Runs the scenario of an injection. The error says why it could not be judged.
pub type RunScenario<'a> = &'a (dyn Fn(&Scenario, Extent) -> Result<Observed, String> + Sync);

/// How much of a command is executed.
#[derive(Clone, Debug)]
pub enum Extent {
    /// All, in a new process.
    Whole,
    /// It may be forked from the run without faults, and the watch may end it.
    Needed(Option<Watch>),
}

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
    let judge = |index: usize, extent: Extent| {
        let (scenario, mut rerun) = (search.scenario(index), |other| run(&other, extent.clone()).ok());
        run(&scenario, extent.clone()).map(|it| (search.judge(index, &scenario, &it, &mut rerun), it))
    };
    let finish =
        |judged: Result<_, _>| goes_on().then(|| judged.map_or_else(InjectionResult::Error, |(it, _)| it));
    let work = |&index: &usize| match judge(index, Extent::Needed(search.watch(index))) {
        Ok((result, observed)) if search.needs_whole_run(index, &observed, &result) => {
            finish(judge(index, Extent::Needed(None)))
        }
        judged => finish(judged),
    };
    // Later tests can change the outcome, so both runs of a finding must have the same ones.
    let repeat = |&index: &usize| {
        let first =
            search.cuts_into_next_test().then(|| finish(judge(index, Extent::Needed(None)))).flatten();
        Some((first, finish(judge(index, Extent::Whole))?))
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
        let mut confirm = |at: usize, (first, again): (Option<InjectionResult>, InjectionResult)| {
            let index = unconfirmed[at];
            let result = results.get_mut(&index).expect("a finding has a result");
            // A failure is never replaced by a pass: it then counts as one that does not repeat.
            first.into_iter().filter(|it| it.failure().is_some()).for_each(|first| *result = first);
            result.confirm(&again);
            note(index, results);
        };
        threads::for_each(control.jobs, &unconfirmed, &goes_on, &repeat, &mut confirm, &mut || {});
    }
}
