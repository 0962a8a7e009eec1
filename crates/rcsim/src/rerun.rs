//! The files that a failed test leaves, and the command that runs it again.
//!
//! `proptest!` cannot know which failing case is the smallest until it has tried all, so each failing case overwrites the
//! files of the one before. A strategy and the test's simulations know nothing of each other, so they meet in the
//! thread's [`Attempt`].

use std::backtrace::Backtrace;
use std::cell::{Cell, RefCell};
use std::path::{Path, PathBuf};

use rcsim_observe::Summary;
use rcsim_report::shell;
use rcsim_runner::Options;
use rcsim_scenario::{LostWrites, Scenario};

use crate::Failure;
use crate::failure::UsedServers;

/// The variable with the path of a saved case, which the strategies then give instead of random ones.
pub(crate) const CASE_VARIABLE: &str = "RCSIM_CASE";

thread_local! {
    static ATTEMPT: RefCell<Option<Attempt>> = const { RefCell::new(None) };
    /// The report of the last attempt that panicked. It is the smallest case's if proptest stops shrinking early.
    static PANIC_REPORT: RefCell<Option<String>> = const { RefCell::new(None) };
    static IS_TEST_THREAD: Cell<Option<bool>> = const { Cell::new(None) };
}

/// What a test needs to fail again.
#[derive(Clone, Copy, PartialEq, Eq)]
#[cfg_attr(not(feature = "proptest"), allow(dead_code, reason = "only strategies begin attempts"))]
pub(crate) enum Inputs {
    /// Its case, which can be saved.
    Case,
    /// Further inputs. Proptest draws them again, from a fixed seed or from its file of regressions.
    Seeded,
    /// Perhaps further inputs, whose seed is lost. One that does not shrink cannot be noticed.
    Random,
}

/// The generated case that the thread's test is running.
#[cfg_attr(not(feature = "proptest"), allow(dead_code, reason = "only strategies begin and end attempts"))]
struct Attempt {
    /// The case with its seed, before any change by the test.
    case: Scenario,
    inputs: Inputs,
    /// Whether shrinking has ended with this case.
    is_smallest: bool,
    /// Whether the test has a [`Failure`] to show.
    is_reported: bool,
    /// The report to show otherwise.
    spare_report: Option<String>,
    /// The last run that has passed `hold`, if this is the smallest case.
    held_run: Option<HeldRun>,
}

/// A run that can be repeated with a further expectation.
#[derive(Clone)]
#[cfg_attr(not(feature = "proptest"), allow(dead_code, reason = "only strategies hold runs"))]
struct HeldRun {
    /// It has the run's seed.
    scenario: Scenario,
    fingerprint: String,
}

#[cfg(feature = "proptest")]
pub(crate) fn begin_attempt(case: Scenario, inputs: Inputs, is_smallest: bool) {
    let attempt =
        Attempt { case, inputs, is_smallest, is_reported: false, spare_report: None, held_run: None };
    ATTEMPT.set(Some(attempt));
}

#[cfg(feature = "proptest")]
pub(crate) fn note_inputs(inputs: Inputs) {
    ATTEMPT.with_borrow_mut(|attempt| attempt.iter_mut().for_each(|it| it.inputs = inputs));
}

/// Returns what a failed test has not shown itself, as after `prop_assert!` or a panic.
#[cfg(feature = "proptest")]
pub(crate) fn end_attempt(has_failed: bool) -> Option<String> {
    let attempt = ATTEMPT.take()?;
    let panic_report = PANIC_REPORT.take();
    if attempt.is_reported || !has_failed && panic_report.is_none() {
        return None;
    }
    let command = || format!("to repeat the test:\n{}", command(Some(&attempt)).unwrap_or_else(|why| why));
    Some(attempt.spare_report.clone().or(panic_report).unwrap_or_else(command))
}

/// Whether the thread's test is running a generated case.
pub(crate) fn has_attempt() -> bool {
    // A simulation in another thread-local variable may be dropped after this one.
    ATTEMPT.try_with(|it| it.borrow().is_some()).unwrap_or(false)
}

/// Keeps the report of a case that has panicked, until it is known whether a smaller one fails too.
pub(crate) fn keep_panic_report(report: String) {
    PANIC_REPORT.set(Some(report.clone()));
    keep_report(report);
}

/// Whether the test runs its smallest failing case, and has no report for it yet.
pub(crate) fn lacks_report() -> bool {
    // A simulation in another thread-local variable may be dropped after this one.
    let lacks =
        ATTEMPT.try_with(|it| it.borrow().as_ref().is_some_and(|it| it.is_smallest && !it.is_reported));
    lacks.unwrap_or(false)
}

pub(crate) fn note_report() {
    ATTEMPT.with_borrow_mut(|attempt| attempt.iter_mut().for_each(|it| it.is_reported = true));
}

/// Keeps the report of a run that has ended, in case an assertion of the test fails afterwards. `failure` gets the heading.
pub(crate) fn keep_spare_report(failure: &dyn Fn(String) -> Failure) {
    if lacks_report() {
        keep_report(failure("the test has failed in this run".to_owned()).to_string());
    }
}

/// Remembers a run that has passed `hold`, for [`report_missed_expectation`].
#[cfg(feature = "proptest")]
pub(crate) fn note_held_run(scenario: &Scenario, summary: &Summary) {
    if lacks_report() {
        let run = HeldRun { scenario: scenario.clone(), fingerprint: summary.fingerprint.clone() };
        ATTEMPT.with_borrow_mut(|attempt| attempt.iter_mut().for_each(|it| it.held_run = Some(run.clone())));
    }
}

/// Repeats the smallest case with an expectation that a check of the test has found missed in this summary. The saved
/// scenario then fails on the command line too, and the report explains the finding.
pub(crate) fn report_missed_expectation(summary: &Summary, expectation: LostWrites) {
    if !lacks_report() {
        return;
    }
    let run = ATTEMPT.with_borrow(|attempt| attempt.as_ref()?.held_run.clone());
    let Some(HeldRun { mut scenario, .. }) = run.filter(|run| run.fingerprint == summary.fingerprint) else {
        return;
    };
    scenario.expect.push(expectation.into());
    let summary = rcsim_runner::run(&scenario, &Options::seeded(summary.seed));
    keep_report(Failure::new(None, summary, &scenario, UsedServers::default()).to_string());
}

fn keep_report(report: String) {
    ATTEMPT.set(ATTEMPT.take().map(|it| Attempt { is_reported: false, spare_report: Some(report), ..it }));
}

/// The command that runs the thread's test again, with its present case.
pub(crate) fn test_command() -> Result<String, String> {
    ATTEMPT.with_borrow(|attempt| command(attempt.as_ref()))
}

/// The command that runs the thread's test again, with only this case if there is one, and with the present value of a variable.
#[cfg(feature = "proptest")]
pub(crate) fn command_of_loop(
    case: Option<&Scenario>,
    variable: Option<&'static str>,
) -> Result<String, String> {
    command_for(case.map(|case| (case, Inputs::Case)), "", variable)
}

/// Saves a scenario under the last part of the test's name.
pub(crate) fn save_faults(scenario: &Scenario) -> Result<PathBuf, String> {
    let thread = std::thread::current();
    let name = thread.name().and_then(|name| name.rsplit("::").next()).unwrap_or("case");
    save(scenario, &folder(&binary()?), name)
}

/// Saves a scenario where no test of the same name in another module or binary overwrites it.
pub(crate) fn save_own_faults(scenario: &Scenario) -> Result<PathBuf, String> {
    save(scenario, &own_folder(&binary()?).join("faults"), std::thread::current().name().unwrap_or("case"))
}

/// Saves one of several cases of the thread's test, and returns the command that runs the test with it.
#[cfg(feature = "proptest")]
pub fn save_case(case: &Scenario, name: &str) -> Result<String, String> {
    command_for(Some((case, Inputs::Case)), &format!("-{name}"), None)
}

fn command(attempt: Option<&Attempt>) -> Result<String, String> {
    command_for(attempt.map(|it| (&it.case, it.inputs)), "", None)
}

/// It names the test binary: `cargo test` without the right package and features would pass, by running no test.
fn command_for(
    case: Option<(&Scenario, Inputs)>,
    file_suffix: &str,
    variable: Option<&'static str>,
) -> Result<String, String> {
    let binary = binary()?;
    let test = test_name();
    let mut words = vec![binary.display().to_string()];
    match &test {
        Some(test) => words.extend(["--include-ignored", "--exact", test].map(str::to_owned)),
        None => words.extend(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned())),
    }
    let mut variables = Vec::new();
    if let Some((case, inputs @ (Inputs::Case | Inputs::Random))) = case {
        // Not `test`: in a stripped binary no test has a known name, and all would share one file.
        let name = [std::thread::current().name().unwrap_or("case"), file_suffix].concat();
        let path = save(case, &own_folder(&binary), &name)
            .map_err(|why| format!("the case could not be written: {why}"))?;
        if inputs == Inputs::Random {
            return Err(format!(
                "no command repeats a test without a seed; set PROPTEST_RNG_SEED to get one. If the case is the \
                 test's only input, set {CASE_VARIABLE} to {}",
                path.display()
            ));
        }
        variables.push((CASE_VARIABLE, path.display().to_string()));
    }
    // An input that does not shrink goes unnoticed, so a saved case gets them too.
    let of_proptest =
        ["PROPTEST_RNG_SEED", "PROPTEST_CASES", "PROPTEST_MAX_SHRINK_ITERS", "PROPTEST_MAX_SHRINK_TIME"];
    for name in of_proptest.into_iter().chain(variable) {
        variables.extend(std::env::var(name).map(|value| (name, value)));
    }
    Ok(shell::with_variables(&variables, &words))
}

fn save(scenario: &Scenario, folder: &Path, name: &str) -> Result<PathBuf, String> {
    let text = scenario.to_json();
    crate::layout::validate(scenario)?;
    let path = folder.join(name.replace(|it: char| !it.is_ascii_alphanumeric(), "-") + ".json");
    let written = std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&path, text));
    written.map(|()| path.clone()).map_err(|error| format!("{}: {error}", path.display()))
}

fn binary() -> Result<PathBuf, String> {
    std::env::current_exe().map_err(|error| format!("the path of the test binary is unknown: {error}"))
}

/// `target/rcsim`, found from the path of the binary. Cargo puts a test in `target/PROFILE/build/PACKAGE/HASH/out`, and
/// an example in `target/PROFILE/examples`.
fn folder(binary: &Path) -> PathBuf {
    let above = |steps, name| binary.ancestors().nth(steps).filter(|path| path.ends_with(name));
    let in_profile = above(4, "build").or_else(|| above(1, "examples"));
    let target = in_profile.and_then(Path::parent).and_then(Path::parent);
    target.map_or_else(std::env::temp_dir, Path::to_path_buf).join("rcsim")
}

fn own_folder(binary: &Path) -> PathBuf {
    folder(binary).join(binary.file_name().unwrap_or_default())
}

/// The test harness names each thread after its test. A user's thread may have any name, for which `--exact` would run no
/// test and pass. Only the stack tells them apart.
fn test_name() -> Option<String> {
    let has_harness = || Backtrace::force_capture().to_string().contains(": test::__rust_begin");
    let is_test = IS_TEST_THREAD.get().unwrap_or_else(has_harness);
    IS_TEST_THREAD.set(Some(is_test));
    std::thread::current().name().filter(|name| is_test && *name != "main").map(str::to_owned)
}
