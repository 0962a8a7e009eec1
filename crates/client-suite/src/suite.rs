//! Chooses the tests, runs them in parallel, repeats failures, and shrinks those of random combinations.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use rcsim_engine::Streams;
use rcsim_gateway::Situation;
use rcsim_scenario::Scenario;
use thiserror::Error;

use crate::adapter::Adapter;
use crate::baseline::known_leak;
use crate::default_tests::runs_by_default;
use crate::places::Places;
use crate::trial::{self, Conditions};
use crate::{
    AdapterError, Check, ExpectedFailures, Greeting, OpenCluster, Test, TestOutcome, TestResult, Workload,
};

/// The least and the most situations in a random combination.
const COMBINED: (u64, u64) = (2, 4);

/// The second pass runs this many times fewer tests at once.
const CALM_DIVISOR: usize = 5;
/// For every so many jobs, one more trial may be watching a process whose client is closed.
const JOBS_PER_WATCHER: usize = 4;

const NO_TEST: &str = "no chosen situation applies to a chosen workload; leave out --situation or --workload";

/// A run of the suite.
pub struct Suite<'a> {
    /// The adapter's program and its arguments.
    pub command: &'a [String],
    /// The cluster of each trial.
    pub scenario: &'a Scenario,
    /// Opens it.
    pub open: OpenCluster<'a>,
    /// The tests to run.
    pub selection: Selection,
    /// Failures that are neither repeated nor counted.
    pub expected: ExpectedFailures,
    /// The time in which a client must work again.
    pub limit: Duration,
    /// The number of clients at once. Each mostly waits.
    pub jobs: usize,
    /// Ends the run early.
    pub stop: &'a AtomicBool,
    /// Is told how many of all tests are done.
    pub progress: &'a (dyn Fn(usize, usize) + Sync),
}

/// Which tests to run. An empty list means all.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// Single situations, or combinations.
    pub situations: Vec<Vec<&'static Situation>>,
    /// The workloads.
    pub workloads: Vec<Workload>,
    /// Each of these seeds draws a workload and a combination of the situations.
    pub seeds: Option<Range<u64>>,
}

/// What came of a run.
#[derive(Clone, Debug)]
pub struct Results {
    /// What the adapter said about itself.
    pub greeting: Greeting,
    /// The tests that were finished, in the order of the selection.
    pub tests: Vec<TestResult>,
    /// The number of tests that an interruption has left out.
    pub missing: usize,
}

/// Why a run has no results.
#[derive(Debug, Error)]
pub enum SuiteError {
    /// The adapter does not start, or breaks the protocol.
    #[error(transparent)]
    Adapter(#[from] AdapterError),
    /// The selection asks for what the adapter lacks, or has no test.
    #[error("{0}")]
    Selection(String),
}

impl Suite<'_> {
    /// Runs the selected tests.
    ///
    /// # Errors
    /// See [`SuiteError`].
    pub fn run(&self) -> Result<Results, SuiteError> {
        let (adapter, greeting) = Adapter::start(self.command, self.stop)?;
        let tests = self.selection.tests(&greeting, &self.expected).map_err(SuiteError::Selection)?;
        let unreported = lacking_baselines(&tests, &self.expected);
        let chosen = tests.len();
        let conditions = Conditions {
            scenario: self.scenario,
            open: self.open,
            greeting: &greeting,
            limit: self.limit,
            stop: self.stop,
        };
        let idle_adapters = Mutex::new(vec![adapter]);
        let mut run = Run {
            suite: self,
            conditions,
            baselines: Vec::new(),
            idle_adapters,
            starts: Default::default(),
            places: Places::default(),
            done: AtomicUsize::new(0),
            all: chosen + unreported.len(),
        };
        // A workload that does not work without faults would only waste the time limit of each situation.
        let (baselines, others): (Vec<_>, Vec<_>) =
            tests.into_iter().partition(|(test, _)| test.is_baseline());
        let mut results = run.in_two_passes(&baselines, &[])?;
        let is_unfit = |it: &&TestResult| !it.has_reached_end();
        let unfit: Vec<Workload> = results.iter().filter(is_unfit).map(|it| it.test.workload).collect();
        run.baselines = run.in_two_passes(&unreported, &[])?;
        run.baselines.extend_from_slice(&results);
        results.extend(run.in_two_passes(&others, &unfit)?);
        let missing = chosen - results.len();
        drop(run);
        Ok(Results { greeting, tests: results, missing })
    }
}

/// A test, with the seed that drew it.
type Chosen = (Test, Option<u64>);

impl Selection {
    /// The situations that occur in its tests if the adapter has all workloads, in the order of the catalogue.
    ///
    /// # Errors
    /// A line that says that there is no such test.
    pub fn applicable_situations(&self) -> Result<Vec<&'static Situation>, String> {
        let table = self.table(&Workload::all().collect::<Vec<_>>());
        if table.is_empty() {
            return Err(NO_TEST.to_owned());
        }
        let names: Vec<&str> = table.iter().flat_map(|test| &test.situations).map(|it| it.name).collect();
        Ok(Situation::all().iter().filter(|it| names.contains(&it.name)).collect())
    }

    fn tests(&self, greeting: &Greeting, expected: &ExpectedFailures) -> Result<Vec<Chosen>, String> {
        if let Some(lacking) = self.workloads.iter().find(|it| !greeting.workloads.contains(it)) {
            let names: Vec<&str> = greeting.workloads.iter().map(|it| it.name()).collect();
            return Err(format!(
                "the adapter has no workload {}; it has {}",
                lacking.name(),
                names.join(", ")
            ));
        }
        let table = self.table(&greeting.workloads).into_iter();
        let tests: Vec<Chosen> = match self.seeds.clone() {
            None => table.map(|test| (test, None)).collect(),
            Some(seeds) => {
                // A combination with a known failure would only show that failure again.
                let parts: Vec<Test> =
                    table.filter(|test| !test.is_baseline() && !expected.lists(test)).collect();
                seeds.filter_map(|seed| Some((combination(&parts, seed)?, Some(seed)))).collect()
            }
        };
        if tests.is_empty() { Err(NO_TEST.to_owned()) } else { Ok(tests) }
    }

    /// Each chosen situation with each chosen workload that is available and meets it.
    fn table(&self, available: &[Workload]) -> Vec<Test> {
        let is_chosen = |it: &&Workload| self.workloads.is_empty() || self.workloads.contains(it);
        let workloads: Vec<Workload> = available.iter().filter(is_chosen).copied().collect();
        let all: Vec<_> = Situation::all().iter().map(|situation| vec![situation]).collect();
        let rows = if self.situations.is_empty() { &all } else { &self.situations };
        let table = rows.iter().flat_map(|situations| {
            workloads.iter().map(|workload| Test { situations: situations.clone(), workload: *workload })
        });
        let is_wanted = |test: &Test| !self.situations.is_empty() || runs_by_default(test);
        let fits = |test: &Test| test.situations.iter().all(|it| test.workload.meets(it, available));
        table.filter(|test| fits(test) && is_wanted(test)).collect()
    }
}

/// The baseline tests that are expected to leak, but were not chosen. A full run records such a leak only for the baseline,
/// so without its excuse the workload's other tests would fail unexpectedly.
fn lacking_baselines(tests: &[Chosen], expected: &ExpectedFailures) -> Vec<Chosen> {
    let is_lacking = |workload: &Workload| {
        let mut own = tests.iter().filter(|(test, _)| test.workload == *workload).peekable();
        own.peek().is_some() && !own.any(|(test, _)| test.is_baseline())
    };
    let baselines = Workload::all().filter(is_lacking).map(Test::baseline);
    baselines.filter(|test| expected.expects(test, Check::NoLeak)).map(|test| (test, None)).collect()
}

/// Draws a workload, and situations from its tests.
fn combination(parts: &[Test], seed: u64) -> Option<Test> {
    let mut stream = Streams::new(seed).stream("client suite", &[]);
    let workload = stream.pick(parts)?.workload;
    let parts: Vec<&Test> = parts.iter().filter(|test| test.workload == workload).collect();
    let count = stream.between(COMBINED.0, COMBINED.1);
    let situations = (0..count).filter_map(|_| stream.pick(&parts)).flat_map(|it| it.situations.clone());
    Some(Test { situations: situations.collect(), workload })
}

/// What the threads of a run share.
struct Run<'a> {
    suite: &'a Suite<'a>,
    conditions: Conditions<'a>,
    /// The results of the baseline tests, once they have all ended.
    baselines: Vec<TestResult>,
    /// Processes whose last trial has ended well. Starting one for each trial would take most of the time.
    idle_adapters: Mutex<Vec<Adapter>>,
    /// One of these is held while an adapter starts. Many starts at once would starve the clients that run.
    starts: [Mutex<()>; 2],
    places: Places,
    done: AtomicUsize,
    all: usize,
}

/// The result of a test; `None` after an interruption.
type Judged = Result<Option<TestResult>, AdapterError>;

impl Run<'_> {
    /// Judges tests, except those of `unfit` workloads. The usual obstacle is a busy machine, so those that meet one get
    /// another chance with fewer at once.
    fn in_two_passes(&self, tests: &[Chosen], unfit: &[Workload]) -> Result<Vec<TestResult>, AdapterError> {
        let mut results = self.in_parallel(tests, unfit, self.suite.jobs)?;
        let is_open = |it: &&mut TestResult| {
            it.outcome() == TestOutcome::NotJudged && !unfit.contains(&it.test.workload)
        };
        let open: Vec<&mut TestResult> = results.iter_mut().filter(is_open).collect();
        let again: Vec<Chosen> = open.iter().map(|it| (it.test.clone(), it.seed)).collect();
        self.done.fetch_sub(again.len(), Ordering::Relaxed);
        let again = self.in_parallel(&again, unfit, self.suite.jobs.div_ceil(CALM_DIVISOR))?;
        if again.len() == open.len() {
            open.into_iter().zip(again).for_each(|(result, better)| *result = better);
        }
        Ok(results)
    }

    /// After an error of the adapter no further test begins.
    fn in_parallel(
        &self,
        tests: &[Chosen],
        unfit: &[Workload],
        jobs: usize,
    ) -> Result<Vec<TestResult>, AdapterError> {
        let next = AtomicUsize::new(0);
        let results = Mutex::new(Vec::new());
        let work = || loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some((test, seed)) = tests.get(index) else { return };
            let judged = match unfit.contains(&test.workload) {
                true => Ok(Some(self.skipped(test))),
                false => self.judge(test, *seed),
            };
            if !matches!(judged, Ok(Some(_))) {
                next.store(tests.len(), Ordering::Relaxed);
            }
            results.lock().unwrap_or_else(PoisonError::into_inner).push((index, judged));
            (self.suite.progress)(self.done.fetch_add(1, Ordering::Relaxed) + 1, self.all);
        };
        self.places.reset(jobs);
        let threads = jobs.saturating_add(jobs / JOBS_PER_WATCHER).min(tests.len());
        std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
        let mut results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
        results.sort_by_key(|(index, _)| *index);
        results.into_iter().filter_map(|(_, judged)| judged.transpose()).collect()
    }

    fn skipped(&self, test: &Test) -> TestResult {
        let baseline = Test::baseline(test.workload);
        let result =
            TestResult::not_judged(test.clone(), "the workload does not pass without faults".to_owned());
        TestResult { is_expected: self.suite.expected.lists(&baseline), ..result }
    }

    fn judge(&self, test: &Test, seed: Option<u64>) -> Judged {
        let Some(mut result) = self.confirmed(test)? else { return Ok(None) };
        if seed.is_some() && result.outcome() == TestOutcome::Failed {
            result = self.shrunk(result)?;
        }
        Ok(Some(TestResult { seed, ..result }))
    }

    /// Leaves out situations as long as the same check fails.
    fn shrunk(&self, mut result: TestResult) -> Result<TestResult, AdapterError> {
        let check = result.failures().next().expect("it has failed").check;
        for index in (0..result.test.situations.len()).rev() {
            let mut test = result.test.clone();
            test.situations.remove(index);
            let shorter = if test.situations.is_empty() { None } else { self.confirmed(&test)? };
            result = shorter.filter(|it| it.failures().any(|it| it.check == check)).unwrap_or(result);
        }
        Ok(result)
    }

    /// Runs a test, and again if a slow machine may explain a bad result: two of three trials decide.
    fn confirmed(&self, test: &Test) -> Judged {
        let Some(first) = self.trial(test, true)? else { return Ok(None) };
        if !is_in_doubt(&first) {
            return Ok(Some(first));
        }
        let mut good = first.clone();
        for _ in 0..2 {
            let Some(again) = self.trial(test, false)? else { return Ok(None) };
            match (first.outcome(), again.outcome()) {
                (TestOutcome::Failed, TestOutcome::NotJudged) => return Ok(Some(first)),
                (TestOutcome::NotJudged, _) => return Ok(Some(with_crash_of(again, first))),
                (_, TestOutcome::Failed | TestOutcome::Expected | TestOutcome::NotJudged) => {
                    return Ok(Some(again));
                }
                _ => good = again,
            }
        }
        Ok(Some(with_remarks_of(good, first)))
    }

    /// A repetition gets a new process, in which nothing is left of earlier clients.
    fn trial(&self, test: &Test, may_reuse: bool) -> Judged {
        let place = self.places.take();
        let idle = || self.idle_adapters.lock().unwrap_or_else(PoisonError::into_inner);
        let reused = if may_reuse { idle().pop() } else { None };
        let mut adapter = match reused.map_or_else(|| self.new_adapter(), Ok) {
            Err(_) if self.suite.stop.load(Ordering::Relaxed) => return Ok(None),
            // It has started before, so the machine may be too busy. The other results must not be lost for that.
            Err(error) => return Ok(Some(TestResult::not_judged(test.clone(), error.to_string()))),
            Ok(adapter) => Some(adapter),
        };
        let known = known_leak(&self.baselines, test.workload);
        let result = trial::run(test, &mut adapter, self.conditions, known, &place)?;
        let mut idle = idle();
        if idle.len() < self.suite.jobs {
            idle.extend(adapter);
        }
        Ok(result.map(|result| TestResult { is_expected: self.suite.expected.covers(&result), ..result }))
    }

    fn new_adapter(&self) -> Result<Adapter, AdapterError> {
        let free = self.starts.iter().find_map(|start| start.try_lock().ok());
        let queue = &self.starts[self.done.load(Ordering::Relaxed) % self.starts.len()];
        let _turn = free.unwrap_or_else(|| queue.lock().unwrap_or_else(PoisonError::into_inner));
        Adapter::start(self.suite.command, self.suite.stop).map(|(adapter, _)| adapter)
    }
}

fn is_in_doubt(result: &TestResult) -> bool {
    match result.outcome() {
        TestOutcome::Failed => result.failures().all(|failure| failure.check.depends_on_time()),
        outcome => outcome == TestOutcome::NotJudged,
    }
}

/// A repetition in a new process must not hide that the old one has crashed.
fn with_crash_of(mut again: TestResult, first: TestResult) -> TestResult {
    again.findings.extend(first.findings.into_iter().filter(|it| it.check == Check::StaysAlive));
    again
}

/// A test that failed once and then passed twice has remarks, and the story of its failure.
fn with_remarks_of(good: TestResult, mut failed: TestResult) -> TestResult {
    for finding in failed.findings.iter_mut().filter(|finding| finding.is_failure) {
        (finding.is_failure, finding.is_sporadic) = (false, true);
        finding.text = format!("in one trial of three: {}", finding.text);
    }
    TestResult { is_expected: good.is_expected, ..failed }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Finding;

    fn names(selection: &Selection, expected: &str) -> Result<Vec<String>, String> {
        let greeting =
            Greeting::parse(r#"{"client": "c", "version": "1", "workloads": ["scripts", "pub-sub"]}"#)?;
        let tests = selection.tests(&greeting, &ExpectedFailures::parse(expected).expect("a file"))?;
        Ok(tests.iter().map(|(test, _)| test.name()).collect())
    }

    #[test]
    fn a_situation_is_left_out_for_a_workload_that_cannot_meet_it() {
        let situations = vec![vec![Situation::named("lost-reply").expect("a situation")]];
        let selection = Selection { situations, ..Selection::default() };
        assert_eq!(names(&selection, ""), Ok(vec!["lost-reply scripts".to_owned()]));
        for workload in [Workload::PubSub, Workload::Scans] {
            assert!(names(&Selection { workloads: vec![workload], ..selection.clone() }, "").is_err());
        }
    }

    #[test]
    fn a_refused_ssubscribe_is_only_for_workloads_with_shard_channels() {
        let situations = vec![vec![Situation::named("pubsubshard-when-down").expect("a situation")]];
        let selection = Selection { situations, ..Selection::default() };
        let mut available: Vec<Workload> = Workload::all().collect();
        let workloads: Vec<Workload> = selection.table(&available).iter().map(|it| it.workload).collect();
        assert_eq!(workloads, [Workload::ShardedPubSub, Workload::Mixed, Workload::ShardedUnsubscribes]);
        available.retain(|it| !it.name().starts_with("sharded"));
        assert!(selection.table(&available).is_empty());
    }

    #[test]
    fn a_test_that_repeats_another_runs_only_if_its_situation_is_chosen() {
        let situations = vec![vec![Situation::named("only-seed-dies").expect("a situation")]];
        let runs = |selection: Selection| {
            let names = names(&selection, "").expect("tests");
            ["scripts", "pub-sub"].map(|workload| names.contains(&format!("only-seed-dies {workload}")))
        };
        assert_eq!(runs(Selection::default()), [false, true]);
        assert_eq!(runs(Selection { situations, ..Selection::default() }), [true, true]);
    }

    #[test]
    fn moves_with_disconnects_run_with_three_workloads() {
        let mut table = Selection::default().table(&Workload::all().collect::<Vec<_>>());
        table.retain(|test| test.situation_name() == "slow-moves-disconnect");
        let workloads: Vec<Workload> = table.iter().map(|it| it.workload).collect();
        assert_eq!(workloads, [Workload::Commands, Workload::Pipelines, Workload::Mixed]);
    }

    #[test]
    fn a_seed_draws_the_same_combination_each_time_and_no_expected_failure() {
        let selection = Selection { seeds: Some(0..200), ..Selection::default() };
        let drawn = names(&selection, "takeover scripts").expect("tests");
        assert_eq!(names(&selection, "takeover scripts").as_ref(), Ok(&drawn));
        let has = |workload| drawn.iter().any(|name| name.contains("takeover") && name.ends_with(workload));
        assert!(drawn.iter().all(|name| name.contains('+')) && has("pub-sub") && !has("scripts"));
    }

    #[test]
    fn a_baseline_is_added_only_if_it_is_expected_to_leak_and_its_workload_runs_without_it() {
        let added = |situations: &[&str], expected: &str| -> Vec<String> {
            let test = |name: &&str| Test {
                situations: vec![Situation::named(name).expect("a situation")],
                workload: Workload::Scripts,
            };
            let tests: Vec<Chosen> = situations.iter().map(|name| (test(name), None)).collect();
            let expected = ExpectedFailures::parse(expected).expect("a file");
            lacking_baselines(&tests, &expected).iter().map(|(test, _)| test.name()).collect()
        };
        for expected in ["healthy scripts no-leak", "healthy"] {
            assert_eq!(added(&["takeover"], expected), ["healthy scripts"]);
            assert!(added(&["takeover", "healthy"], expected).is_empty());
        }
        for expected in ["", "healthy scans no-leak", "healthy scripts no-storm", "takeover scripts no-leak"]
        {
            assert!(added(&["takeover"], expected).is_empty(), "{expected}");
        }
    }

    #[test]
    fn a_mistake_in_the_code_needs_no_second_trial() {
        let needs_second = |check: Check| {
            let mut result = TestResult::not_judged(Test::baseline(Workload::Scripts), String::new());
            result.findings.push(Finding::failure(check, String::new()));
            is_in_doubt(&result)
        };
        assert_eq!([Check::CleanErrors, Check::Recovers].map(needs_second), [false, true]);
    }

    #[test]
    fn without_a_choice_all_situations_apply() {
        assert_eq!(
            Selection::default().applicable_situations().map(|it| it.len()),
            Ok(Situation::all().len())
        );
    }
}
