//! `rcsim test-client`: the client suite.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use rcsim::Simulation;
use rcsim::binaries::Servers;
use rcsim_client_suite::report::{Report, Verdict as SuiteVerdict};
use rcsim_client_suite::shipped::ADAPTERS;
use rcsim_client_suite::{ExpectedFailures, OpenCluster, Results, Selection, Suite, SuiteError, Test};
use rcsim_gateway::{Gateway, OpenOptions, Pace, Situation};
use rcsim_observe::Verdict;
use rcsim_report::{shell, wrap};
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{DEFAULT_LIMIT, ScenarioArguments, TestClientArguments, TestClientFormat};
use crate::input::servers;
use crate::input::source::{self, ScenarioSource};
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use crate::output::terminal::{Ansi, Terminal};
use crate::output::{checks, used_files};
use crate::{file_limit, interrupt};

/// The tests mostly wait, so their number does not depend on the cores. Server binaries compute for much of the time.
const JOBS: u16 = 24;
const JOBS_WITH_BINARIES: u16 = 4;
const LEAST_LIMIT: Duration = Duration::from_secs(1);

/// Runs the suite, or prints its situations or an adapter.
pub(crate) fn test_client(
    arguments: &TestClientArguments,
    terminal: &Terminal,
) -> Result<Exit, CommandError> {
    if arguments.list {
        let chosen = selection(arguments).applicable_situations().map_err(CommandError::Message)?;
        if arguments.format == TestClientFormat::Json {
            let list: Value =
                chosen.iter().map(|it| json!({ "name": it.name, "description": it.description })).collect();
            return terminal.exact(&format!("{list:#}\n")).map(|()| Exit::Done);
        }
        return terminal.result(&situations(&chosen, terminal.report_width())).map(|()| Exit::Done);
    }
    let library = arguments.print_adapter.as_deref().unwrap_or_default();
    if let Some((_, source)) = ADAPTERS.iter().find(|(name, _)| name.eq_ignore_ascii_case(library)) {
        return terminal.exactly(|stream| stream.write_all(source.as_bytes())).map(|()| Exit::Done);
    }
    let (scenario, seed) = cluster(arguments, terminal)?;
    protect_adapter(&arguments.command)?;
    let page = Destination::open_if_named(arguments.html.as_deref(), OutputKind::Page)?;
    let expected = Destination::open_if_named(arguments.write_expected.as_deref(), OutputKind::New)?;
    let ran = match &arguments.server {
        None => {
            let open = |scenario: &Scenario, first, pace| {
                Gateway::open_with(scenario, seed, OpenOptions::at(first, pace)).map_err(|it| it.to_string())
            };
            let servers = format!("rcsim's model of {}", scenario.cluster.version.name());
            run(arguments, &scenario, &open, terminal).map(|results| (results, servers))
        }
        Some(name) => run_with_binary(name, &scenario, seed, arguments, terminal),
    };
    if ran.is_err() && interrupt::was_pressed() {
        terminal.interrupted("there is no report, and nothing was written");
        return Ok(Exit::Interrupted);
    }
    let (results, servers) = ran?;
    let report = Report { results: &results, servers: &servers, command: &|test| command(arguments, test) };
    // The page comes first, because after SIGHUP printing may fail.
    let written = page.map(|file| file.write(&report.page())).transpose();
    match arguments.format {
        TestClientFormat::Human => {
            terminal.result(&report.text(terminal.level, terminal.report_width(), &Ansi))
        }
        TestClientFormat::Json => terminal.exact(&format!("{:#}\n", report.json())),
        format => terminal.exact(&checks::written(
            format == TestClientFormat::Junit,
            &report.client(),
            &report.checks(),
        )),
    }?;
    written?;
    if results.missing > 0 {
        terminal.interrupted(&format!(
            "{} tests were not run; --situation and --workload choose fewer",
            results.missing
        ));
        return Ok(Exit::Interrupted);
    }
    note_unused_situations(arguments, &results, terminal);
    expected.map(|file| file.write(&ExpectedFailures::text_for(&results.tests))).transpose()?;
    Ok(Exit::Judged(match report.verdict() {
        SuiteVerdict::Passed => Verdict::Passed,
        SuiteVerdict::Inconclusive => Verdict::Vacuous,
        SuiteVerdict::Failed => Verdict::Violated,
    }))
}

/// Protects every file that the adapter's command names, also within a word, as in `sh -c 'node adapter.mjs'`.
fn protect_adapter(command: &[String]) -> Result<(), CommandError> {
    let program = command.first().and_then(|name| servers::find_in_path(name));
    let words = command.iter().flat_map(|word| word.split([' ', '=', ':', ';']).chain([word.as_str()]));
    let mut files = words.map(Path::new).chain(program.as_deref()).filter(|path| path.is_file());
    files.try_for_each(|path| used_files::protect(path, "a part of the adapter"))
}

/// A situation that was asked for must not look as if it had passed. Seeds pick among the situations at random.
fn note_unused_situations(arguments: &TestClientArguments, results: &Results, terminal: &Terminal) {
    if arguments.seeds.is_some() {
        return;
    }
    for combination in &arguments.situations {
        let name = Vec::from_iter(combination.0.iter().map(|it| it.name)).join("+");
        if !results.tests.iter().any(|it| it.test.situation_name() == name) {
            terminal.note(&format!("{name} was not run, because it applies to none of the workloads"));
        }
    }
}

/// The suite's cluster with the changes of `--set`, and its seed.
fn cluster(arguments: &TestClientArguments, terminal: &Terminal) -> Result<(Scenario, u64), CommandError> {
    let text = rcsim_client_suite::default_cluster().to_json();
    let source = ScenarioSource {
        name: "the suite's cluster".to_owned(),
        text,
        imported: None,
        defaults: Vec::new(),
        has_binaries: false,
    };
    let mut changes = ScenarioArguments { set: arguments.set.clone(), ..ScenarioArguments::default() };
    // A real client logs in.
    changes.compose.needs_passwords = true;
    source::scenario_with(&source, &changes, &rcsim_runner::vocabulary(), terminal)
}

/// Also returns the release of the binary.
fn run_with_binary(
    name: &str,
    scenario: &Scenario,
    seed: u64,
    arguments: &TestClientArguments,
    terminal: &Terminal,
) -> Result<(Results, String), CommandError> {
    let binary = servers::open(name)?;
    let identity = binary.identity();
    let all = Servers::all(&identity.path).map_err(|error| CommandError::from_lines(&error.to_string()))?;
    let start = Arc::new(move |scenario: &Scenario, seed| {
        Simulation::from_scenario_with(scenario, seed, &all).map_err(|error| error.to_string())
    });
    let open = |scenario: &Scenario, first, pace| {
        let options = OpenOptions { starter: Some(start.clone()), ..OpenOptions::at(first, pace) };
        Gateway::open_with(scenario, seed, options).map_err(|it| it.to_string())
    };
    let results = run(arguments, scenario, &open, terminal)?;
    Ok((results, format!("the binary of {} {}", identity.product, identity.release)))
}

fn run(
    arguments: &TestClientArguments,
    scenario: &Scenario,
    open: OpenCluster<'_>,
    terminal: &Terminal,
) -> Result<Results, CommandError> {
    let limit = Duration::from_nanos(arguments.recover_within.as_nanos());
    if limit < LEAST_LIMIT {
        return Err(CommandError::Message(
            "--recover-within is too short for any client; give at least 1s".to_owned(),
        ));
    }
    let expected = arguments.expect.as_deref().map(expected_failures).transpose()?.unwrap_or_default();
    // What is wrong with the cluster would be in the way of every test.
    let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
    open(scenario, any_port, Pace::times(1)).map_err(|error| CommandError::from_lines(&error))?;
    file_limit::raise();
    let spinner = Spinner::new("the adapter starts", terminal);
    let progress = |done: usize, all: usize| spinner.update_or_log(format!("{done} of {all} tests"));
    let selection = selection(arguments);
    let jobs =
        arguments.jobs.unwrap_or(if arguments.server.is_some() { JOBS_WITH_BINARIES } else { JOBS }).into();
    let command = &arguments.command;
    let stop = interrupt::flag();
    Suite { command, scenario, open, selection, expected, limit, jobs, stop, progress: &progress }
        .run()
        .map_err(|error| {
            let last_words =
                if let SuiteError::Adapter(error) = &error { error.last_words.clone() } else { Vec::new() };
            CommandError::Detailed(
                error.to_string(),
                last_words.iter().map(|line| format!("  {line}")).collect(),
            )
        })
}

fn selection(arguments: &TestClientArguments) -> Selection {
    Selection {
        situations: arguments.situations.iter().map(|combination| combination.0.clone()).collect(),
        workloads: arguments.workloads.clone(),
        seeds: arguments.seeds.map(|count| arguments.seed..arguments.seed.saturating_add(count.into())),
    }
}

fn expected_failures(path: &Path) -> Result<ExpectedFailures, CommandError> {
    let file = source::read(path)?;
    ExpectedFailures::parse(&file.text)
        .map_err(|(line, why)| CommandError::Message(format!("{}:{line}: {why}", file.name)))
}

/// The command that repeats a test.
fn command(arguments: &TestClientArguments, test: &Test) -> String {
    let situation = test.situation_name();
    let mut words: Vec<String> =
        ["rcsim", "test-client", "--situation", &situation, "--workload", test.workload.name()]
            .map(Into::into)
            .into();
    if arguments.recover_within.to_string() != DEFAULT_LIMIT {
        words.extend(["--recover-within".to_owned(), arguments.recover_within.to_string()]);
    }
    words.extend(
        arguments.set.iter().flat_map(|(path, value)| ["--set".to_owned(), format!("{path}={value}")]),
    );
    words.extend(arguments.server.iter().flat_map(|server| ["--server".to_owned(), server.clone()]));
    shell::command(&[words, vec!["--".to_owned()], arguments.command.clone()].concat())
}

fn situations(chosen: &[&Situation], width: usize) -> String {
    let longest = chosen.iter().map(|it| it.name.len()).max().unwrap_or(0);
    let lines = |it: &Situation| {
        wrap(&format!("{:longest$}  {}", it.name, it.description), width, &" ".repeat(longest + 2))
    };
    chosen.iter().copied().flat_map(lines).map(|line| line + "\n").collect()
}
