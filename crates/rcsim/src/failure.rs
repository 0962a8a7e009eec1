//! What a failed test shows: the report of the run, and a scenario file that repeats its faults.
//!
//! This is the only place in the library that writes a file. Proptest cannot know which failing case is the smallest
//! until it has tried all, so each failing case overwrites the file of the one before.

use std::cell::Cell;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use rcsim_observe::binaries::BinaryReport;
use rcsim_observe::{Finding, FindingKind, Summary, Verdict};
use rcsim_report::{Interest, Plain, RunInfo, human, shell};
use rcsim_scenario::{Colour, Scenario, Span, When};

use crate::Simulation;

/// How many simulations of one test print their report when the test panics. Forks and the shrinking of proptest may
/// leave thousands.
const REPORTS_PER_TEST: u32 = 3;

/// A scenario must not end before its last action.
const AFTER_LAST_ACTION: Span = Span::from_millis(1);

thread_local! {
    static REPORTS: Cell<u32> = const { Cell::new(0) };
}

/// A case or an assertion that failed. Its text is the report of the run: what happened, the findings with their
/// causes, the verdict, and the command that repeats the run.
pub struct Failure {
    /// The summary of the run.
    pub summary: Box<Summary>,
    /// The path of the scenario file, or the error that prevented writing it.
    pub file: Result<PathBuf, String>,
    /// What was expected; `None` if the verdict of the run says it.
    assertion: Option<String>,
    pub(crate) servers: Box<UsedServers>,
}

/// The server binaries of a failed run; the default is the model.
#[derive(Default)]
pub(crate) struct UsedServers {
    pub(crate) report: BinaryReport,
    /// The `--server` options of the command that repeats the run.
    pub(crate) options: Vec<String>,
}

impl Failure {
    /// The failure of a run, whose scenario is written to a file named after the test.
    pub(crate) fn new(
        assertion: Option<String>,
        summary: Summary,
        scenario: &Scenario,
        servers: UsedServers,
    ) -> Failure {
        Failure { file: write(scenario), summary: Box::new(summary), assertion, servers: Box::new(servers) }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (reproduction, remark) = match &self.file {
            Ok(path) => {
                let (path, seed) = (path.display().to_string(), self.summary.seed.to_string());
                // Proptest appends a full stop to the text. The last line protects the command from it.
                let remark = match self.assertion {
                    Some(_) => "\nthe line above repeats the faults, without the test's own connections",
                    None => "\nthe line above repeats the run",
                };
                let mut words = vec!["rcsim", "run", &path, "--seed", &seed];
                words.extend(self.servers.options.iter().map(String::as_str));
                (shell::command(&words), remark)
            }
            Err(why) => (format!("the scenario could not be written: {why}"), ""),
        };
        let about = RunInfo { reproduction, binaries: self.servers.report.clone(), ..RunInfo::default() };
        if let Some(assertion) = &self.assertion {
            write!(formatter, "{assertion}\n\n")?;
        }
        let level = self.assertion.as_ref().map(|_| Interest::Story);
        write!(formatter, "{}{remark}", human(&self.summary, &about, level, &Plain).trim_end())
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
        let (mut summary, text) = (self.summary(), assertion.to_string());
        summary.verdict = summary.verdict.max(Verdict::Violated);
        summary.findings.push(Finding {
            id: "assertion".to_owned(),
            kind: FindingKind::Expectation,
            at_ns: summary.sim_ns,
            places: Vec::new(),
            text: text.clone(),
            known_as: None,
            led_by: Vec::new(),
        });
        let servers = UsedServers { report: self.run.binary_report(), options: self.server_options.clone() };
        Failure::new(Some(text), summary, &self.scenario(), servers)
    }

    /// The scenario with all actions of the test so far in its timeline.
    fn scenario(&self) -> Scenario {
        let mut scenario = self.run.world().scenario().clone();
        // The test has other expectations, and it has not come to the end.
        scenario.expect.clear();
        let last = scenario.timeline.iter().filter_map(|entry| match entry.when {
            When::At(at) => Some(at.saturating_add(AFTER_LAST_ACTION)),
            _ => None,
        });
        scenario.until = last.fold(self.now(), Span::max);
        scenario.seed = Some(self.run.seed());
        scenario
    }
}

/// Prints the report of a simulation that lives while its test panics.
pub(crate) fn report_panic(simulation: &Simulation) {
    let number = REPORTS.get();
    REPORTS.set(number.saturating_add(1));
    // A second panic would abort the process, and with it all other tests.
    let failure = catch_unwind(AssertUnwindSafe(|| {
        let failure =
            simulation.failure(format_args!("the cluster at the time of the panic, {}", simulation.now()));
        (number < REPORTS_PER_TEST).then(|| failure.to_string())
    }));
    if let Ok(Some(report)) = failure {
        eprintln!("\n{report}\n");
    }
}

fn write(scenario: &Scenario) -> Result<PathBuf, String> {
    let text = scenario.to_json();
    rcsim_scenario::parse(&text, "the scenario", &rcsim_runner::vocabulary())
        .map_err(|wrong| wrong.render(Colour::Plain).trim_end().to_owned())?;
    let folder = folder()?;
    let path = folder.join(format!("{}.json", test_name()));
    let written = std::fs::create_dir_all(&folder).and_then(|()| std::fs::write(&path, text));
    written.map(|()| path.clone()).map_err(|error| format!("{}: {error}", path.display()))
}

/// `target/rcsim`, found from the path of the test binary in `target/…/deps`.
fn folder() -> Result<PathBuf, String> {
    let binary = std::env::current_exe().map_err(|error| error.to_string())?;
    let profile = binary.ancestors().find(|path| path.ends_with("deps") || path.ends_with("examples"));
    let target = profile.and_then(Path::parent).and_then(Path::parent);
    Ok(target.map_or_else(std::env::temp_dir, Path::to_path_buf).join("rcsim"))
}

/// The name of the running test, which is the name of its thread.
fn test_name() -> String {
    let thread = std::thread::current();
    let name = thread.name().unwrap_or("case");
    let last = name.rsplit("::").next().unwrap_or(name);
    last.chars().map(|it| if it.is_ascii_alphanumeric() { it } else { '-' }).collect()
}
