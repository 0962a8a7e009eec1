//! Chooses the next run of a search, so that its findings are confirmed within its budget.
//!
//! Confirmations wait until all faults have been tried, or until the rest of the budget is needed for them. So a search
//! that has enough time gives the same report with any number of jobs. The caller reads the clock.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use crate::flaky::OTHER_SEEDS;
use crate::report::findings;
use crate::{Accepted, InjectionResult, Results, Runner, Search};

/// A confirmation is a whole run, and often a control run.
const RUNS_OF_CONFIRMATION: u32 = 2;

/// A replay is a whole run that keeps all its events, and then their page.
const RUNS_OF_REPLAY: u32 = 2;

/// Confirmations get at most the budget divided by these: before the main commands have met every fault, and later.
const SHARE_DURING_OPENING: u32 = 5;
const SHARE_AFTER_OPENING: u32 = 2;

/// The real time of a search.
#[derive(Clone, Copy, Debug)]
pub struct Budget {
    /// No fault is tried after this.
    pub length: Duration,
    /// What the run without faults has taken.
    pub plain_run: Duration,
    /// The number of runs that are made at the same time.
    pub jobs: usize,
}

/// A piece of work for one thread.
#[derive(Clone, Debug)]
pub struct Job {
    /// The injection.
    pub index: usize,
    /// The result to confirm; `None` for the injection's first run.
    first: Option<InjectionResult>,
}

/// The jobs of a search that have not been done.
#[derive(Debug)]
pub struct Schedule<'a> {
    search: &'a Search,
    accepted: &'a Accepted,
    budget: Budget,
    missing: VecDeque<usize>,
    /// For each injection, whether it belongs to the opening. Those come first in `missing`.
    opening: Vec<bool>,
    running: BTreeSet<usize>,
    /// The injections with an accepted failure. Matching the lines anew for each job would take too long.
    accepted_indexes: BTreeSet<usize>,
    /// The gravest first; `None` if a result has changed them.
    unconfirmed: Option<Vec<usize>>,
    /// The length of the budget before the replays take their part; `None` if there will be none.
    length_with_replays: Option<Duration>,
}

impl Budget {
    /// There is always time.
    pub const UNLIMITED: Budget = Budget { length: Duration::MAX, plain_run: Duration::ZERO, jobs: 1 };

    /// When all runs are abandoned. The time beyond the length is for the last findings to be confirmed.
    pub fn deadline(&self) -> Duration {
        self.length.saturating_add(self.length / 7)
    }

    /// How many further runs without faults look for flaky tests. They get at most a fifth of the budget.
    pub fn other_seeds(&self) -> u32 {
        (1..=OTHER_SEEDS).rfind(|count| self.plain_run * *count <= self.length / 5).unwrap_or(0)
    }
}

impl Job {
    /// Makes its runs.
    pub fn run(&self, search: &Search, runner: Runner<'_>) -> InjectionResult {
        match &self.first {
            Some(first) => search.confirm(self.index, first, runner),
            None => search.inject(self.index, runner),
        }
    }
}

impl<'a> Schedule<'a> {
    /// For the `due` injections, in their order, and the results that are there already.
    pub fn new(
        search: &'a Search,
        due: &[usize],
        results: &Results,
        accepted: &'a Accepted,
        budget: Budget,
    ) -> Schedule<'a> {
        let mut schedule = Schedule {
            search,
            accepted,
            budget,
            missing: due.iter().copied().filter(|index| !results.contains_key(index)).collect(),
            opening: search.opening(),
            running: BTreeSet::new(),
            accepted_indexes: BTreeSet::new(),
            unconfirmed: None,
            length_with_replays: None,
        };
        results.iter().for_each(|(index, result)| schedule.finish(*index, result));
        schedule
    }

    /// Leaves time for a replay of each new finding, but at most a quarter of the budget.
    pub fn leave_time_for_replays(&mut self) {
        self.length_with_replays = Some(self.budget.length);
        self.unconfirmed = None;
    }

    /// `None` if nothing can start before another job has finished, or if the time is up.
    pub fn next_job(&mut self, results: &Results, elapsed: Duration) -> Option<Job> {
        self.shorten_for_replays(results);
        let can_inject = elapsed < self.budget.length && !self.missing.is_empty();
        let is_injecting = self.running.iter().any(|index| !results.contains_key(index));
        let mut job = None;
        if self.is_short_of_time(results, elapsed) || !can_inject && !is_injecting {
            let may_be_accepted = !can_inject && elapsed < self.budget.length;
            job = self.confirmation(results, may_be_accepted);
        }
        if job.is_none() && can_inject {
            job = self.missing.pop_front().map(|index| Job { index, first: None });
        }
        if elapsed >= self.budget.deadline() {
            return None;
        }
        self.running.extend(job.as_ref().map(|it| it.index));
        job
    }

    /// Notes the result of a job, which the caller adds to its results.
    pub fn finish(&mut self, index: usize, result: &InjectionResult) {
        self.running.remove(&index);
        let Some(failure) = result.failure() else { return };
        self.unconfirmed = None;
        if self.accepted.covers(failure) {
            self.accepted_indexes.insert(index);
        } else {
            self.accepted_indexes.remove(&index);
        }
    }

    /// Whether a job that confirms a finding is running.
    pub fn is_confirming(&self, results: &Results) -> bool {
        self.running.iter().any(|index| results.contains_key(index))
    }

    fn shorten_for_replays(&mut self, results: &Results) {
        let Some(length) = self.length_with_replays else { return };
        // The findings are the same as at the last call.
        if self.unconfirmed.is_some() {
            return;
        }
        let is_accepted = |index: usize| self.accepted_indexes.contains(&index);
        let findings = findings::of(self.search.outline(), results, &is_accepted);
        let count = findings.iter().filter(|it| !it.is_accepted).count();
        let runs = u32::try_from(count).unwrap_or(u32::MAX).saturating_mul(RUNS_OF_REPLAY);
        self.budget.length = length - self.budget.plain_run.saturating_mul(runs).min(length / 4);
        self.unconfirmed(results);
    }

    /// Whether the new findings need the rest of the budget, as far as that is within their share.
    fn is_short_of_time(&mut self, results: &Results, elapsed: Duration) -> bool {
        let is_in_opening = self.missing.front().is_some_and(|index| self.opening[*index]);
        let share = if is_in_opening { SHARE_DURING_OPENING } else { SHARE_AFTER_OPENING };
        if elapsed < self.budget.length - self.budget.length / share {
            return false;
        }
        let unconfirmed = self.unconfirmed(results);
        let count = unconfirmed.iter().filter(|index| !self.accepted_indexes.contains(index)).count();
        let rounds = u32::try_from(count.div_ceil(self.budget.jobs.max(1))).unwrap_or(u32::MAX);
        let runs =
            rounds.saturating_mul(RUNS_OF_CONFIRMATION).saturating_add(self.search.flakiness.runs_left());
        count > 0 && elapsed.saturating_add(self.budget.plain_run.saturating_mul(runs)) >= self.budget.length
    }

    fn confirmation(&mut self, results: &Results, may_be_accepted: bool) -> Option<Job> {
        let index = self.unconfirmed(results).into_iter().find(|index| {
            !self.running.contains(index) && (may_be_accepted || !self.accepted_indexes.contains(index))
        })?;
        Some(Job { index, first: Some(results[&index].clone()) })
    }

    /// The run that stands for each finding, and every run that may blame its fault for a flaky test.
    fn unconfirmed(&mut self, results: &Results) -> Vec<usize> {
        let list = || {
            let is_accepted = |index: usize| self.accepted_indexes.contains(&index);
            let findings = findings::of(self.search.outline(), results, &is_accepted);
            let mut failures = Vec::from_iter(findings.iter().map(|it| (it.index, it.failure)));
            let all = results.iter().filter_map(|(index, result)| Some((*index, result.failure()?)));
            failures.extend(all.filter(|(_, failure)| self.search.flakiness.failing_seed(failure).is_some()));
            let mut seen = BTreeSet::new();
            failures.retain(|(index, failure)| failure.repeats.is_none() && seen.insert(*index));
            failures.into_iter().map(|(index, _)| index).collect()
        };
        self.unconfirmed.get_or_insert_with(list).clone()
    }
}

impl Search {
    /// Makes and confirms all injections, one after the other and without a budget.
    pub fn run_all(&self, accepted: &Accepted, runner: Runner<'_>) -> Results {
        let mut results = Results::new();
        let mut schedule = Schedule::new(self, &self.order(), &results, accepted, Budget::UNLIMITED);
        while let Some(job) = schedule.next_job(&results, Duration::ZERO) {
            let result = job.run(self, runner);
            schedule.finish(job.index, &result);
            results.insert(job.index, result);
        }
        results
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::tests::failure_in;
    use crate::judge::tests::records::search_of;

    /// The jobs of a search, as `i` for a fault and `c` for a confirmation, which take one and two seconds. The first
    /// three runs fail, each in its own way.
    fn jobs(seconds: u64, accepted: &str) -> String {
        jobs_after(seconds, accepted, &|_| {})
    }

    fn jobs_after(seconds: u64, accepted: &str, prepare: &dyn Fn(&mut Schedule<'_>)) -> String {
        let mut search = search_of("SET a 1 = OK; SET b 1 = OK; SET c 1 = OK; SET d 1 = OK");
        search.limit_other_seeds(0);
        let accepted = Accepted::parse(accepted).unwrap();
        let second = Duration::from_secs(1);
        let budget = Budget { length: Duration::from_secs(seconds), plain_run: second, jobs: 1 };
        let mut results = Results::new();
        let mut schedule = Schedule::new(&search, &search.order()[..16], &results, &accepted, budget);
        schedule.opening.fill(false);
        prepare(&mut schedule);
        let mut elapsed = Duration::ZERO;
        let mut letters = String::new();
        while let Some(job) = schedule.next_job(&results, elapsed) {
            letters.push(if job.first.is_some() { 'c' } else { 'i' });
            elapsed += if job.first.is_some() { 2 * second } else { second };
            let mut result = match (job.first, ["one", "two", "three"].get(results.len())) {
                (Some(first), _) => first,
                (None, Some(word)) => failure_in("nothing-to-cope", &format!("AssertionError: {word}")),
                (None, None) => InjectionResult::Passed,
            };
            if letters.ends_with('c') {
                result.note_repetition(&result.clone());
            }
            schedule.finish(job.index, &result);
            results.insert(job.index, result);
        }
        letters
    }

    #[test]
    fn findings_are_confirmed_last_but_within_the_budget() {
        assert_eq!(jobs(100, ""), "i".repeat(16) + "ccc");
        assert_eq!(jobs(14, ""), "i".repeat(8) + "ccc");
        assert_eq!(jobs(4, ""), "iicc");
        assert_eq!(jobs(0, ""), "");
    }

    #[test]
    fn until_the_main_commands_have_met_every_fault_confirmations_get_only_a_fifth_of_the_budget() {
        let with_opening = |length: usize| {
            jobs_after(10, "", &|schedule| {
                schedule.missing.iter().take(length).for_each(|index| schedule.opening[*index] = true);
            })
        };
        assert_eq!(with_opening(0), "i".repeat(5) + "ccc");
        assert_eq!(with_opening(6), "i".repeat(6) + "ccc");
        assert_eq!(with_opening(16), "i".repeat(8) + "cc");
    }

    #[test]
    fn an_accepted_finding_takes_no_time_from_a_fault_or_a_new_finding() {
        let accepted = "wrong result: AssertionError: t*";
        assert_eq!(jobs(14, accepted), "i".repeat(12) + "c");
        assert_eq!(jobs(100, accepted), "i".repeat(16) + "ccc");
    }

    #[test]
    fn the_replays_of_new_findings_take_up_to_a_quarter_of_the_budget() {
        let jobs = |seconds, accepted| jobs_after(seconds, accepted, &|it| it.leave_time_for_replays());
        assert_eq!(jobs(100, ""), "i".repeat(16) + "ccc");
        assert_eq!(jobs(16, ""), "i".repeat(6) + "ccc");
        assert_eq!(jobs(16, "wrong result: AssertionError: t*"), "i".repeat(12) + "c");
    }

    #[test]
    fn a_slow_command_gets_fewer_runs_that_look_for_flaky_tests() {
        let budget = |seconds| Budget {
            length: Duration::from_secs(100),
            plain_run: Duration::from_secs(seconds),
            jobs: 1,
        };
        assert_eq!([1, 10, 21].map(|seconds| budget(seconds).other_seeds()), [OTHER_SEEDS, 2, 0]);
    }
}
