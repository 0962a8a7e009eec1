//! Prints the report of `rcsim run` in the format that the user has chosen.

use rcsim_logs::comparison;
use rcsim_observe::{Summary, Verdict};
use rcsim_report::brief::Brief;
use rcsim_report::escape::in_line;
use rcsim_report::failed_application::is_only_failure;
use rcsim_report::ndjson::write_events;
use rcsim_report::requests::RunRequests;
use rcsim_report::verdict::UNJUDGED_REASONS_IN_LINE;
use rcsim_report::{Interest, RunInfo, UnjudgedGroup, human, human_within, to_json};
use rcsim_scenario::{FaultTimes, NodeOverride, Scenario, Span};

use super::{RunResult, RunSetup};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::RunFormat;
use crate::output::terminal::Ansi;
use crate::output::{checks, header, reproduction};

/// Prints the report, and after it what the user must know about an imported scenario.
pub(super) fn print(
    setup: &RunSetup<'_>,
    result: RunResult,
    go_on: &dyn Fn() -> bool,
) -> Result<(), CommandError> {
    match setup.arguments.format {
        RunFormat::Human => print_text(setup, result)?,
        RunFormat::Json => print_json(setup, &result, go_on)?,
        RunFormat::Ndjson => setup.terminal.trace(&|sink| {
            write_events(sink, &result.summary)?;
            writeln!(sink, "{}", summary_object(&result, go_on))
        })?,
        RunFormat::Junit | RunFormat::Github => print_checks(setup, result)?,
    }
    print_import_notes(setup)
}

/// Whether the report shows little more than the failure of the user's program, because nothing else went wrong.
pub(super) fn is_about_program_only(setup: &RunSetup<'_>, summary: &Summary) -> bool {
    setup.arguments.format == RunFormat::Human
        && setup.terminal.level <= Some(Interest::Story)
        && is_only_failure(summary)
}

fn print_text(setup: &RunSetup<'_>, result: RunResult) -> Result<(), CommandError> {
    let RunSetup { arguments, terminal, scenario, options, .. } = setup;
    let RunResult { summary, binaries, wall_ms, .. } = result;
    if arguments.requests {
        terminal.exact(&(RunRequests::of(&summary).lines().join("\n") + "\n\n"))?;
    }
    let mut header = header::options(scenario, &setup.source.name, options.seed, arguments.until);
    header::add_binaries(&mut header, &binaries, scenario.node_names().len());
    let reproduction = reproduction::of_run(arguments, options.seed);
    let compared = comparison::compare(&scenario.log, &summary);
    let comparison = if compared.is_empty() { Vec::new() } else { comparison::lines(&compared) };
    let about = RunInfo { options: header, wall_ms, reproduction, comparison, binaries };
    let width = terminal.report_width();
    let report = if terminal.level == Some(Interest::Story) && !is_about_program_only(setup, &summary) {
        let heading = header::heading(scenario, options.seed, about.binaries.is_empty());
        Brief { run: &summary, about: &about, heading: &heading, is_of_test: false }.text(width, &Ansi)
    } else {
        human_within(&summary, &about, terminal.level, width, &Ansi)
    };
    terminal.result(&report)
}

fn print_json(
    setup: &RunSetup<'_>,
    result: &RunResult,
    go_on: &dyn Fn() -> bool,
) -> Result<(), CommandError> {
    let summary = &result.summary;
    let mut object = summary_object(result, go_on);
    let compared = comparison::compare(&setup.scenario.log, summary);
    if !compared.is_empty() {
        object["log"] = comparison::to_json(&compared);
    }
    if setup.arguments.requests {
        object["requests"] = RunRequests::of(summary).all().into_iter().map(|it| it.to_json()).collect();
    }
    setup.terminal.exact(&format!("{object}\n"))
}

/// The run as JSON, with the exit code of this command, which after Ctrl-C is not that of the verdict.
fn summary_object(result: &RunResult, go_on: &dyn Fn() -> bool) -> serde_json::Value {
    let mut object = to_json(&result.summary, &result.binaries, result.wall_ms);
    if !go_on() {
        object["exit"] = Exit::Interrupted.code().into();
    }
    object
}

/// Prints the run as a JUnit file or as GitHub annotations.
fn print_checks(setup: &RunSetup<'_>, result: RunResult) -> Result<(), CommandError> {
    let RunResult { summary, binaries, wall_ms, .. } = result;
    let seed = setup.options.seed;
    let reproduction = reproduction::of_run(setup.arguments, seed);
    let identities = binaries.binaries.iter().map(rcsim_report::binaries::identity).collect();
    let about = RunInfo { wall_ms, reproduction, binaries, ..RunInfo::default() };
    let details = human::check_summary(&summary, &about);
    let verdict = (summary.verdict != Verdict::Passed).then(|| summary.verdict.name());
    let mut check = checks::of_run(format!("seed {seed}"), setup.source.file(), verdict, details);
    check.servers = identities;
    let is_junit = setup.arguments.format == RunFormat::Junit;
    let mut all = vec![check];
    let unjudged = UnjudgedGroup::all_of(&summary);
    // The annotation of the run has its verdict line, which names the reasons unless there are many.
    if is_junit || unjudged.len() > UNJUDGED_REASONS_IN_LINE {
        for group in &unjudged {
            all.push(checks::skipped(group.subject(), setup.source.file(), group.reason().to_owned()));
        }
    }
    setup.terminal.exact(&checks::written(is_junit, &setup.scenario.name, &all))
}

/// Prints the conditions of an imported scenario, and how to create its cluster if the file does not.
fn print_import_notes(setup: &RunSetup<'_>) -> Result<(), CommandError> {
    let Some(imported) = &setup.source.imported else {
        return print_conditions(setup, &conditions_of_recorded_cluster(&setup.scenario));
    };
    print_conditions(setup, &imported.conditions)?;
    if let Some(creation) = &imported.creation
        && !setup.arguments.common.compose.create
    {
        let again = reproduction::with_creation(setup.arguments);
        let text = format!(
            "nothing in this file joins its nodes to a cluster\nwith Docker, this does:\n  {creation}\nand here:\n  {again}\n"
        );
        print_note(setup, &text)?;
    }
    Ok(())
}

fn print_conditions(setup: &RunSetup<'_>, conditions: &[String]) -> Result<(), CommandError> {
    if conditions.is_empty() {
        return Ok(());
    }
    let lines: String = conditions.iter().map(|it| format!("  {}\n", in_line(it))).collect();
    print_note(setup, &format!("this verdict depends on conditions that rcsim cannot check:\n{lines}"))
}

/// The node tables of a real cluster, as `import nodes` reads them, show neither its version nor its node timeout.
fn conditions_of_recorded_cluster(scenario: &Scenario) -> Vec<String> {
    let cluster = &scenario.cluster;
    let is_placed =
        |node: &&NodeOverride| node.address.is_some() && (node.slots.is_some() || node.replica_of.is_some());
    let is_recorded_layout = cluster.nodes.iter().filter(is_placed).count() == cluster.size() as usize;
    if !is_recorded_layout && cluster.nodes.iter().all(|node| node.nodes_conf.is_empty()) {
        return Vec::new();
    }
    let timeout = FaultTimes::of(&Scenario::named(""));
    let conditions = [
        cluster
            .assumes_version()
            .then(|| format!("the cluster runs {}; if not, add --set version=…", cluster.version)),
        (FaultTimes::of(scenario) == timeout).then(|| {
            let time = Span::from_millis(timeout.timeout_ms);
            format!("its node timeout is {time}; if not, add --set cluster-node-timeout=…")
        }),
    ];
    conditions.into_iter().flatten().collect()
}

/// Adds a note to a text report. With any other format it goes to standard error, so that the output can be parsed.
fn print_note(setup: &RunSetup<'_>, text: &str) -> Result<(), CommandError> {
    match setup.arguments.format {
        RunFormat::Human => setup.terminal.result(text)?,
        _ => setup.terminal.aside(text),
    }
    Ok(())
}
