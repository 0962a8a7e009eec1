//! Executes the runs of `rcsim test` on several threads, in the order of their schedule.

mod folder;

use std::sync::atomic::{AtomicBool, Ordering};

use rcsim_app_test::{Budget, Extent, InjectionResult, Job, Observed, Results, Schedule, Search};
use rcsim_scenario::Scenario;

use crate::sweep_timer::SweepTimer;
use crate::threads::{self, Dispatcher};
pub use folder::SearchFolder;

/// Runs a scenario for as long as the last argument returns true. The error says why it could not be judged.
pub type RunScenario<'a> =
    &'a (dyn Fn(&Scenario, Extent, &dyn Fn() -> bool) -> Result<Observed, String> + Sync);

/// What the runs of a search are made with.
#[derive(Clone, Copy)]
pub struct Workers<'a> {
    /// The time, which begins with the call of [`run`], and the number of threads.
    pub budget: Budget,
    /// Whether the user has asked to stop.
    pub interrupted: &'a AtomicBool,
    /// Makes one run.
    pub run: RunScenario<'a>,
}

/// Follows a search.
pub trait SearchObserver {
    /// Gets each new or confirmed result.
    fn note_result(&mut self, index: usize, result: &InjectionResult);
    /// Is called about ten times a second, also while no run ends.
    fn show_progress(&mut self, results: &Results, is_confirming: bool);
}

/// Does the jobs of the schedule, and adds to the results that it was made with.
pub fn run(
    search: &Search,
    schedule: Schedule<'_>,
    results: &mut Results,
    workers: Workers<'_>,
    observer: &mut dyn SearchObserver,
) {
    let timer = SweepTimer::start();
    let goes_on =
        || !workers.interrupted.load(Ordering::Relaxed) && timer.elapsed() < workers.budget.deadline();
    let work = |job: Job| {
        let result = job.run(search, &mut |scenario, extent| match goes_on() {
            true => (workers.run)(scenario, extent, &goes_on),
            false => Err("the search has ended".to_owned()),
        });
        // A job that was cut short shows nothing.
        goes_on().then_some((job.index, result))
    };
    let mut dispatcher = SearchDispatcher { schedule, results, timer, goes_on: &goes_on, observer };
    threads::dispatch(workers.budget.jobs, &work, &mut dispatcher);
}

struct SearchDispatcher<'a, 's> {
    schedule: Schedule<'s>,
    results: &'a mut Results,
    timer: SweepTimer,
    goes_on: &'a dyn Fn() -> bool,
    observer: &'a mut dyn SearchObserver,
}

impl Dispatcher<Job, Option<(usize, InjectionResult)>> for SearchDispatcher<'_, '_> {
    fn next(&mut self) -> Option<Job> {
        if (self.goes_on)() { self.schedule.next_job(self.results, self.timer.elapsed()) } else { None }
    }

    fn take(&mut self, finished: Option<(usize, InjectionResult)>) {
        let Some((index, result)) = finished else { return };
        self.schedule.finish(index, &result);
        self.observer.note_result(index, &result);
        self.results.insert(index, result);
    }

    fn tick(&mut self) {
        self.observer.show_progress(self.results, self.schedule.is_confirming(self.results));
    }
}
