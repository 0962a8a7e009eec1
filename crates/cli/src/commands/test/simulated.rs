//! Runs the command of `rcsim test` inside the simulation.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use rcsim_app_test::{
    Abilities, AfterFailure, Backend, Ending, Extent, Observed, Watch, extra_time, node_reporter,
    pytest_reporter,
};
use rcsim_processes::{Launcher, Reporters, Written};
use rcsim_runner::{Options, Servers};
use rcsim_scenario::{ActionKind, Entry, Scenario, Span};

use super::{GoOn, Venue, around_file, standalone};
use crate::exit::CommandError;
use crate::input::arguments::{ProgramArguments, TestArguments};
use crate::input::servers::OpenBinaries;
use crate::input::source::ScenarioSource;
use crate::input::{program_inputs, programs};
use crate::output::terminal::Terminal;

/// A command with one of these words runs tests, which need not cope with the data of a run that was killed.
const TEST_WORDS: [&str; 11] =
    ["test", "tests", "pytest", "unittest", "jest", "vitest", "mocha", "ava", "rspec", "phpunit", "junit"];

/// What the reporters do to the timeouts of a test runner.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timeouts {
    Stretched,
    Kept,
}

pub(super) struct Simulated<'a> {
    arguments: &'a TestArguments,
    timeouts: Timeouts,
    base: Scenario,
    is_from_compose: bool,
    servers: Servers,
    launcher: Arc<dyn Launcher>,
    /// `None` with `--no-branches`.
    branches: Option<Arc<dyn Launcher>>,
    /// It replaces `branches` once the runs start with compiled files.
    later_branches: OnceLock<Arc<dyn Launcher>>,
}

impl<'a> Simulated<'a> {
    pub(super) fn new(
        arguments: &'a TestArguments,
        built_in: Option<ScenarioSource>,
        timeouts: Timeouts,
        binaries: &OpenBinaries,
        terminal: &Terminal,
    ) -> Result<Simulated<'a>, CommandError> {
        let TestArguments { common, servers, program, .. } = arguments;
        let source = match built_in {
            Some(source) => source,
            None => {
                programs::find_source(arguments.scenario.as_deref(), (common, servers, program), terminal)?
            }
        };
        let (mut scenario, seed) = programs::scenario(&source, common, program, terminal)?;
        if !standalone::is_alone(arguments)
            && let Some(port) = arguments.standalone
        {
            standalone::add_beside(&mut scenario, port)?;
        }
        let launcher = launcher(&scenario, timeouts, !arguments.whole_runs);
        Ok(Simulated {
            arguments,
            timeouts,
            is_from_compose: source.imported.as_ref().is_some_and(|it| it.is_compose),
            servers: binaries.servers_for(&scenario)?.recording_ttls(),
            branches: (!arguments.no_branches).then(|| launcher.with_branches()),
            later_branches: OnceLock::new(),
            launcher,
            base: Scenario { seed: Some(seed), ..scenario },
        })
    }

    fn branches(&self) -> Option<&Arc<dyn Launcher>> {
        self.later_branches.get().or(self.branches.as_ref())
    }

    fn run_with(
        &self,
        scenario: &Scenario,
        mut launcher: Arc<dyn Launcher>,
        watch: Option<Watch>,
        go_on: GoOn<'_>,
    ) -> Result<Observed, String> {
        if let Some(watch) = watch.map(Mutex::new) {
            launcher = launcher.with_watcher(Arc::new(move |position, written| match written {
                Written::Output(bytes) => watch.lock().ok()?.read(position, bytes),
                Written::Report(line) => watch.lock().ok()?.read_report(position, line),
            }));
        }
        let servers = self.servers.clone().with_programs(launcher);
        let options = Options::seeded(scenario.seed.unwrap_or(1));
        let ran = rcsim_runner::run_until_programs_pass(scenario, &options, &servers, go_on);
        let (summary, binaries) = ran.map_err(|error| error.to_string())?;
        if !binaries.crashes.is_empty() || summary.verdict == rcsim_observe::Verdict::Unknown {
            return Err(rcsim::verdict_line(&summary));
        }
        Ok(Observed::of_programs(scenario, summary))
    }

    /// Why the command is not killed; `None` if it can be.
    fn obstacle_to_killing(&self, calm: &Observed, go_on: GoOn<'_>) -> Option<&'static str> {
        let names = self.arguments.program.words.iter().filter_map(|word| word.rsplit('/').next());
        if names
            .flat_map(|name| name.split(|it: char| !it.is_alphabetic()))
            .any(|word| TEST_WORDS.contains(&word))
        {
            return Some("killing the command, which runs tests");
        }
        let mut twice = self.base.clone();
        let first = twice.timeline.iter().find(|entry| is_command(entry))?.clone();
        twice.timeline.push(Entry { id: format!("{}-again", first.id), ..first });
        twice.until = twice.until.saturating_add(Span::from_nanos(calm.summary.sim_ns));
        match self.run(&twice, Extent::Needed(None), go_on).map(|run| run.ending) {
            Ok(Ending::Passed) => None,
            Ok(_) => Some("killing the program, which cannot run twice on the same data"),
            Err(_) => Some("killing the program, whose second run on the same data could not be judged"),
        }
    }
}

impl Venue for Simulated<'_> {
    fn base(&self) -> &Scenario {
        &self.base
    }

    fn run(&self, scenario: &Scenario, extent: Extent, go_on: GoOn<'_>) -> Result<Observed, String> {
        let watch = match extent {
            Extent::Whole => return self.run_with(scenario, Arc::clone(&self.launcher), None, go_on),
            Extent::Unstopped => {
                return self.run_with(scenario, launcher(scenario, self.timeouts, false), None, go_on);
            }
            Extent::Needed(watch) => watch,
        };
        match self.branches().cloned().map(|launcher| self.run_with(scenario, launcher, watch.clone(), go_on))
        {
            Some(result) if result.is_ok() || *scenario == self.base || !go_on() => result,
            // A program that does not repeat itself cannot be forked from a record.
            _ => self.run_with(scenario, Arc::clone(&self.launcher), watch, go_on),
        }
    }

    fn backend(&self) -> Backend {
        if self.arguments.servers.choices.is_empty() { Backend::Model } else { Backend::Binaries }
    }

    fn abilities(&self, calm: &Observed, go_on: GoOn<'_>) -> Abilities {
        let obstacle = self.obstacle_to_killing(calm, go_on);
        let has_others = calm.summary.applications.iter().any(|it| it.name != programs::HOST);
        let not_tried =
            obstacle.into_iter().chain(has_others.then_some("killing the scenario's other programs"));
        Abilities {
            killable: Vec::from_iter(obstacle.is_none().then(|| programs::HOST.to_owned())),
            backend: self.backend(),
            not_tried: not_tried.map(str::to_owned).collect(),
        }
    }

    fn repeat(&self) -> Vec<Option<String>> {
        // The saved scenario has the ports.
        let program = ProgramArguments { port: None, ..self.arguments.program.clone() };
        around_file(&["test"], [self.arguments.servers.words(), program.to_words()].concat())
    }

    fn jobs(&self) -> usize {
        self.arguments.parallel.jobs()
    }

    fn keep_compiled_files(&self) -> bool {
        let has_files = self.launcher.keep_compiled_files();
        if has_files && self.branches.is_some() {
            self.later_branches.get_or_init(|| self.launcher.with_branches());
        }
        has_files
    }

    fn start_up_time(&self) -> Option<Duration> {
        self.branches()?.time_to_first_connection()
    }

    fn lacks_services(&self) -> bool {
        self.is_from_compose
    }
}

/// Starts the command with the reporters for Jest, Mocha and pytest.
pub(super) fn launcher(scenario: &Scenario, timeouts: Timeouts, stops_at_failure: bool) -> Arc<dyn Launcher> {
    let after_failure = if stops_at_failure { AfterFailure::Stop } else { AfterFailure::Continue };
    let extra_time = if timeouts == Timeouts::Stretched { extra_time(scenario) } else { Span::ZERO };
    program_inputs::launcher().with_reporters(Reporters {
        node: node_reporter(extra_time, after_failure),
        pytest: pytest_reporter(extra_time),
    })
}

fn is_command(entry: &Entry) -> bool {
    entry.action.kind() == ActionKind::Exec
        && entry.action.program().is_some_and(|it| it.terminal == programs::HOST)
}
