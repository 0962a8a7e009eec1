//! What a failed test shows: the report of the run, its saved faults, and a command that fails again.

use std::cell::Cell;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

use rcsim_observe::binaries::BinaryReport;
use rcsim_observe::{Finding, FindingKind, Summary};
use rcsim_report::brief::{Brief, SCREEN_WIDTH};
use rcsim_report::failed_application::ASSERTION_ID;
use rcsim_report::requests::RunRequests;
use rcsim_report::{Interest, Plain, RunInfo, human, shell};
use rcsim_runner::{FinishedRun, KnownWeaknesses, Options, Servers};
use rcsim_scenario::{Scenario, Span, When};

use crate::{Simulation, foreign_cases, rerun};

/// How many simulations of one test print their report when the test panics. Forks may leave thousands. Of the cases of a
/// property test, only the smallest prints its reports.
const REPORTS_PER_TEST: usize = 3;

/// A scenario must not end before its last action.
const AFTER_LAST_ACTION: Span = Span::from_millis(1);

thread_local! {
    static REPORTS: Cell<usize> = const { Cell::new(0) };
    /// The fingerprint of the run whose report is in the message of the present panic, as after `unwrap`.
    static IN_PANIC_MESSAGE: Cell<Option<String>> = const { Cell::new(None) };
    /// Whether the panic that has not reached the panic hook yet has a report in its message.
    static HAS_REPORT_IN_MESSAGE: Cell<bool> = const { Cell::new(false) };
}

/// A case or an assertion that failed. Its text is the report of the run: what happened, the findings with their
/// causes, the verdict, and the command that repeats the run. With application hosts it is short, and about their
/// requests. `{:#}`, or the variable `RCSIM_VERBOSE=1`, gives all details.
pub struct Failure {
    /// The summary of the run.
    pub summary: Box<Summary>,
    /// The path of the scenario file, or the error that prevented writing it.
    pub file: Result<PathBuf, String>,
    /// The copy of `file` that the report names. Tests of one name share `file`.
    own_file: Box<Result<PathBuf, String>>,
    /// What was expected; `None` if the verdict of the run says it.
    assertion: Option<String>,
    command: String,
    pub(crate) servers: Box<UsedServers>,
}

/// The server binaries of a failed run; the default is the model.
#[derive(Default)]
pub(crate) struct UsedServers {
    pub(crate) report: BinaryReport,
    /// The `--server` options of the command that repeats the run.
    pub(crate) options: Vec<String>,
}

/// What the report of a failure needs to know about its test.
pub(crate) struct FailedTest<'a> {
    pub(crate) servers: UsedServers,
    pub(crate) known_weaknesses: KnownWeaknesses,
    pub(crate) finds_cause: bool,
    /// The command that runs the test again. It may have to save a file.
    pub(crate) test_command: &'a dyn Fn() -> String,
}

impl Failure {
    /// The failure of a run in `proptest!`, or in a test without generated cases.
    pub(crate) fn new(
        assertion: Option<String>,
        summary: Summary,
        scenario: &Scenario,
        servers: UsedServers,
    ) -> Failure {
        // Only the smallest case is worth the experiments.
        let finds_cause = !rerun::has_attempt() || rerun::lacks_report();
        rerun::note_report();
        let test_command = &|| rerun::test_command().unwrap_or_else(|why| why);
        let test =
            FailedTest { servers, known_weaknesses: KnownWeaknesses::default(), finds_cause, test_command };
        Failure::of_test(assertion, summary, scenario, test)
    }

    /// The failure of a run, whose scenario is written to a file named after the test.
    pub(crate) fn of_test(
        assertion: Option<String>,
        mut summary: Summary,
        scenario: &Scenario,
        test: FailedTest<'_>,
    ) -> Failure {
        let FailedTest { servers, known_weaknesses, finds_cause, test_command } = test;
        // Experiments cannot repeat a test's own assertion.
        if finds_cause && assertion.is_none() && servers.options.is_empty() {
            let options = &Options { known_weaknesses, ..Options::seeded(summary.seed) };
            let run = FinishedRun { scenario, options, servers: &Servers::default(), summary: &summary };
            summary.impact.causes = rcsim_explain::causes_of_failure(run, &|| true);
        }
        let file = rerun::save_faults(scenario);
        let own_file = Box::new(rerun::save_own_faults(scenario));
        let command = match (&assertion, &*own_file) {
            // `rcsim run` would pass, because it has neither the test's code nor its assertion.
            (Some(text), _) => {
                add_assertion(&mut summary, text);
                test_command()
            }
            (None, Ok(path)) if scenario.hooks_of_test.is_none() => {
                let path = path.display().to_string();
                let seed = summary.seed.to_string();
                let mut words = vec!["rcsim", "run", &path, "--seed", &seed];
                words.extend(servers.options.iter().map(String::as_str));
                if known_weaknesses == KnownWeaknesses::Fail {
                    words.extend(["--known-weaknesses", "fail"]);
                }
                shell::command(&words)
            }
            (None, _) => test_command(),
        };
        Failure { file, own_file, summary: Box::new(summary), assertion, command, servers: Box::new(servers) }
    }

    /// The shell command that repeats the failure. After an assertion of the test, it runs that test with the same case.
    pub fn command(&self) -> &str {
        &self.command
    }
}

/// The finding has only the first line of the text.
fn add_assertion(summary: &mut Summary, text: &str) {
    rcsim_runner::mark_failed_assertion(summary);
    let first_line = text.lines().next().unwrap_or_default().to_owned();
    summary.findings.push(Finding::new(
        ASSERTION_ID.to_owned(),
        FindingKind::Expectation,
        summary.sim_ns,
        first_line,
    ));
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if std::thread::panicking() {
            _ = IN_PANIC_MESSAGE.try_with(|it| it.set(Some(self.summary.fingerprint.clone())));
            HAS_REPORT_IN_MESSAGE.set(true);
        }
        let reproduction = self.command.clone();
        let binaries = self.servers.report.clone();
        let models = &self.summary.circumstances;
        let version = binaries.is_empty().then(|| ("version".to_owned(), models.versions.clone()));
        let profiles =
            (!models.profiles.is_empty()).then(|| ("profiles".to_owned(), models.profiles.join(", ")));
        let options = version.into_iter().chain(profiles).collect();
        let about = RunInfo { options, reproduction, binaries, ..RunInfo::default() };
        if let Some(assertion) = &self.assertion {
            write!(formatter, "{assertion}\n\n")?;
        }
        let summary = &self.summary;
        let is_verbose = formatter.alternate()
            || std::env::var_os("RCSIM_VERBOSE").is_some_and(|it| !it.is_empty() && it != "0");
        if is_verbose && !summary.applications.is_empty() {
            write!(formatter, "{}\n\n", RunRequests::of(summary).lines().join("\n"))?;
        }
        formatter.write_str(&match self.assertion {
            _ if is_verbose => human::without_next_steps(summary, &about, Some(Interest::Detail)),
            Some(_) => human::without_next_steps(summary, &about, Some(Interest::Story)),
            // The whole story would be mostly about the controller's other repairs.
            None if summary.has_interventions() => {
                Brief { run: summary, about: &about, heading: "a case has failed", is_of_test: true }
                    .text(SCREEN_WIDTH, &Plain)
            }
            None => human(summary, &about, Some(Interest::Story), &Plain),
        })?;
        // Proptest appends a full stop to the text. The last line protects the command from it.
        match (&*self.own_file, &self.assertion) {
            (Ok(path), Some(_)) => {
                write!(formatter, "{} has only the faults, for the lab", path.display())
            }
            (Ok(_), None) => formatter.write_str("the line above repeats the run"),
            (Err(why), _) => write!(formatter, "the scenario could not be written: {why}"),
        }
    }
}

/// The same text as [`Display`](fmt::Display), because a test that returns an error shows it with `Debug`.
impl fmt::Debug for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl std::error::Error for Failure {}

impl Simulation {
    /// The failure of an assertion of the test, with the report of the run so far. `?` shows it:
    ///
    /// ```
    /// use rcsim::prelude::*;
    ///
    /// let mut cluster = Simulation::builder().build()?;
    /// let pong = cluster.command("n1", ["PING"])?;
    /// if pong != Some(Reply::simple("PONG")) {
    ///     return Err(cluster.failure("n1 does not answer").into());
    /// }
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// A panic, such as that of `assert!`, needs no call: the simulation prints the same report.
    pub fn failure(&self, assertion: impl fmt::Display) -> Failure {
        Failure::new(Some(assertion.to_string()), self.summary(), &self.scenario(), self.used_servers())
    }

    /// The same for a case of a loop, which knows the command that repeats it.
    pub(crate) fn failure_in_loop(&self, assertion: String, command: &str) -> Failure {
        let test = FailedTest {
            servers: self.used_servers(),
            known_weaknesses: KnownWeaknesses::default(),
            finds_cause: false,
            test_command: &|| command.to_owned(),
        };
        Failure::of_test(Some(assertion), self.summary(), &self.scenario(), test)
    }

    fn used_servers(&self) -> UsedServers {
        UsedServers { report: self.run.binary_report(), options: self.server_options.clone() }
    }

    /// The scenario with all actions of the test so far in its timeline.
    fn scenario(&self) -> Scenario {
        let mut scenario = self.run.world().scenario().clone();
        // The test has other expectations, and it has not come to the end.
        scenario.expect.clear();
        // The script before a start runs by itself.
        scenario.timeline.retain(|entry| {
            entry.program().is_none_or(|it| !self.names.iter().any(|node| node == it.terminal))
        });
        // A file would take the title of a program for the arguments of redis-cli.
        for program in &self.own_programs {
            scenario.timeline.retain(|entry| entry.id != program.entry);
            if !scenario
                .timeline
                .iter()
                .filter_map(|it| it.action.program())
                .any(|it| it.terminal == program.terminal)
            {
                scenario.add_host(&program.terminal);
            }
        }
        let last = scenario.timeline.iter().filter_map(|entry| match entry.when {
            When::At(at) => Some(at.saturating_add(AFTER_LAST_ACTION)),
            _ => None,
        });
        scenario.until = last.fold(self.now(), Span::max);
        scenario.set_end(rcsim_scenario::RunEnd::Until);
        scenario.seed = Some(self.run.seed());
        scenario
    }
}

/// Whether the message of the present panic has a report. The panic hook asks this once.
pub(crate) fn take_report_in_message() -> bool {
    HAS_REPORT_IN_MESSAGE.take()
}

/// Prints the report of a simulation that lives while its test panics.
pub(crate) fn report_panic(simulation: &Simulation) {
    let take_shown = || IN_PANIC_MESSAGE.try_with(Cell::take).ok().flatten();
    if take_shown() == Some(simulation.fingerprint()) {
        return;
    }
    let kept_reports = if rerun::has_attempt() { None } else { foreign_cases::kept_reports() };
    let number = kept_reports.unwrap_or_else(|| REPORTS.replace(REPORTS.get().saturating_add(1)));
    let is_shown = number < REPORTS_PER_TEST || rerun::has_attempt();
    // A second panic would abort the process, and with it all other tests.
    let failure = catch_unwind(AssertUnwindSafe(|| {
        let failure =
            simulation.failure(format_args!("the cluster at the time of the panic, {}", simulation.now()));
        is_shown.then(|| failure.to_string())
    }));
    // Writing this report has marked it too, although it is in no panic's message.
    take_shown();
    take_report_in_message();
    match failure {
        Ok(Some(report)) if rerun::has_attempt() => rerun::keep_panic_report(report),
        Ok(Some(report)) if kept_reports.is_some() => foreign_cases::keep_report(report),
        Ok(Some(report)) => eprintln!("\n{report}\n"),
        Ok(None) | Err(_) => (),
    }
}
