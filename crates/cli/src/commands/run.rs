//! `rcsim run`: runs a scenario and prints the report.

use std::cell::Cell;
use std::sync::atomic::Ordering;

use rcsim_lab::{Commands, Recording};
use rcsim_logs::comparison;
use rcsim_observe::{BinaryReport, Summary, Verdict};
use rcsim_report::escape::in_line;
use rcsim_report::failed_application::is_only_failure;
use rcsim_report::requests::RunRequests;
use rcsim_report::verdict::UNJUDGED_REASONS_IN_LINE;
use rcsim_report::{
    Interest, RunInfo, UnjudgedGroup, human, human_within, to_json, write_history_edn, write_history_lines,
    write_ndjson,
};
use rcsim_runner::{Keep, Options, ServerError, Servers};
use rcsim_scenario::{Scenario, Span};
use rcsim_trace::TraceFormat;

use crate::commands::observers::Observers;
use crate::commands::{advice, debugger};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{RunArguments, RunFormat};
use crate::input::{programs, servers, source};
use crate::interrupt;
use crate::output::destination::Destination;
use crate::output::kept_files::KeptFiles;
use crate::output::log_folder::LogFolder;
use crate::output::progress::RunProgress;
use crate::output::short_report::FinishedRun;
use crate::output::terminal::{Ansi, Terminal};
use crate::output::{checks, header, reproduction};
use crate::stopwatch::Stopwatch;

/// Runs the scenario and prints the report.
pub(crate) fn run(arguments: &RunArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if arguments.requests && !matches!(arguments.format, RunFormat::Human | RunFormat::Json) {
        return Err(CommandError::Message(
            "--requests needs --format text or json; with another format, use --history FILE".to_owned(),
        ));
    }
    let source = programs::find_source(
        arguments.scenario.as_deref(),
        (&arguments.common, &arguments.servers, &arguments.program),
        terminal,
    )?;
    let source = source::readable(source, &arguments.common.compose, terminal)?;
    let (scenario, seed) = programs::scenario(&source, &arguments.common, &arguments.program, terminal)?;
    let scenario = source::varied(scenario, seed, arguments.swarm)?;
    let (servers, scenario) = servers::with_plan(&arguments.servers, scenario, seed)?;
    if arguments.requests && !scenario.runs_programs() {
        return Err(CommandError::Message(
            "--requests lists the requests of your program, and this run has none; add `-- PROGRAM`, or use \
             --history FILE for simulated clients"
                .to_owned(),
        ));
    }
    let watched_servers = watched(servers.clone(), arguments, &scenario, terminal)?;
    let logs =
        arguments.logs.as_deref().map(|path| LogFolder::create(path, &scenario.node_names())).transpose()?;
    let kept = arguments.keep_files.as_deref().map(|path| KeptFiles::collect(path, &scenario)).transpose()?;
    let mut event_files = Vec::new();
    let mut streamed = Vec::new();
    for path in &arguments.trace {
        let destination = Destination::open(path)?;
        let format = TraceFormat::of(path);
        match format {
            TraceFormat::Ndjson => event_files.push(destination),
            _ => streamed.push((destination, format)),
        }
        if let Some(ending) = TraceFormat::doubt(path) {
            let name = path.display();
            terminal.note(&format!(
                "{name} gets events as JSON lines; for the other tool, end its name in {ending}"
            ));
        }
    }
    let history = arguments.history.as_deref().map(Destination::open).transpose()?;
    let page = arguments.html.as_deref().map(Destination::open).transpose()?;
    let options = Options {
        seed,
        until_ns: arguments.until.map(Span::as_nanos),
        keep: keep(arguments, terminal.level),
        operations: arguments.history.is_some(),
        history: true,
        known_weaknesses: arguments.known_weaknesses.into(),
    };
    let watch = Stopwatch::start();
    let interrupted = interrupt::flag();
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let has_failed = Cell::new(false);
    let recording = page.as_ref().map(|_| Recording::of(&scenario));
    let until = arguments.until.unwrap_or(scenario.until);
    let progress = arguments.debug_at.is_none().then(|| RunProgress::new(until, terminal));
    let mut observers = Observers::new(recording, progress, &has_failed);
    for (destination, format) in streamed {
        observers.add_trace(destination, format, &scenario, seed)?;
    }
    let may_go_on = || go_on() && !has_failed.get();
    let ran =
        rcsim_runner::run_with_repairs(&scenario, &options, &watched_servers, &may_go_on, &mut observers);
    observers.end_progress();
    let kept = kept.map(KeptFiles::stop_collecting);
    if let Some(logs) = &logs {
        write_logs(logs, &ran, terminal)?;
    }
    if let (Err(_), Some(kept)) = (&ran, &kept) {
        kept.save_after_error(terminal);
    }
    let (mut summary, binaries) = ran?;
    if arguments.require_judged {
        rcsim_runner::require_judged(&mut summary);
    }
    observers.finish(&summary)?;
    let wall_ms = watch.millis();
    // A user's program may not be deterministic, and then the printed command would not repeat its failure.
    let is_in_doubt = scenario.runs_programs() && summary.verdict >= Verdict::Liveness;
    if (arguments.twice || is_in_doubt) && go_on() {
        // The second run keeps different records, because that must make no difference.
        let keep = if options.keep == Keep::All { Keep::Story } else { Keep::All };
        let options = Options { keep, ..options };
        let (again, _) = rcsim_runner::run_with_servers(&scenario, &options, &servers, &go_on, &mut ())?;
        if go_on() {
            compare(&mut summary, &again, terminal);
        }
    }
    let saved = kept.map_or(Ok(()), |kept| kept.save(&mut summary, terminal));
    // `--swarm` would replace the advised settings with its own.
    let shows_advice =
        matches!(arguments.format, RunFormat::Human | RunFormat::Json) && terminal.level.is_some();
    let was_interrupted = !go_on();
    let is_short = arguments.format == RunFormat::Human
        && terminal.level <= Some(Interest::Story)
        && is_only_failure(&summary);
    if shows_advice && !is_short && !arguments.swarm {
        advice::add(&mut summary, (&source, &arguments.common), &options, &servers, &go_on);
    }
    for file in event_files {
        file.write_trace(&scenario, &|sink| write_ndjson(sink, &summary, &binaries, wall_ms))?;
    }
    if arguments.requests || history.is_some() {
        RunRequests::of(&summary).omissions().iter().for_each(|it| terminal.warning(it));
    }
    if let Some(history) = history {
        // The extension selects the format.
        let is_edn = history.path().extension().is_some_and(|end| end.eq_ignore_ascii_case("edn"));
        if is_edn && scenario.runs_programs() {
            terminal.warning(
                "EDN has only the simulated clients; for your program's requests, name a .jsonl file",
            );
        }
        let write = if is_edn { write_history_edn } else { write_history_lines };
        history.write_trace(&scenario, &|sink| write(sink, &summary))?;
    }
    if let (Some(page), Some(recording)) = (page, observers.recording) {
        let commands = Commands {
            again: reproduction::of_run(arguments, seed),
            live: (binaries.is_empty() && !scenario.runs_programs())
                .then(|| reproduction::in_the_lab(arguments, seed)),
        };
        let scenario = Scenario { until, ..scenario.clone() };
        page.write(&recording.page(summary.clone(), scenario, &binaries, &commands))?;
    }
    let compared = comparison::compare(&scenario.log, &summary);
    match arguments.format {
        RunFormat::Human => {
            if arguments.requests {
                terminal.exact(&(RunRequests::of(&summary).lines().join("\n") + "\n\n"))?;
            }
            let mut header = header::options(&scenario, &source.name, seed, arguments.until);
            header::add_binaries(&mut header, &binaries, scenario.node_names().len());
            let reproduction = reproduction::of_run(arguments, seed);
            let comparison = if compared.is_empty() { Vec::new() } else { comparison::lines(&compared) };
            let about = RunInfo { options: header, wall_ms, reproduction, comparison, binaries };
            let width = terminal.report_width();
            let report = if terminal.level == Some(Interest::Story) && !is_short {
                let run = FinishedRun {
                    scenario: &scenario,
                    options: &options,
                    servers: &servers,
                    summary: &summary,
                };
                run.short_report(&about, width, &go_on)
            } else {
                human_within(&summary, &about, terminal.level, width, &Ansi)
            };
            terminal.result(&report)?;
        }
        RunFormat::Json => {
            let mut object = to_json(&summary, &binaries, wall_ms);
            if !compared.is_empty() {
                object["log"] = comparison::to_json(&compared);
            }
            if arguments.requests {
                object["requests"] =
                    RunRequests::of(&summary).all().into_iter().map(|it| it.to_json()).collect();
            }
            terminal.exact(&format!("{object}\n"))?;
        }
        RunFormat::Ndjson => {
            terminal.trace(&scenario, &|sink| write_ndjson(sink, &summary, &binaries, wall_ms))?
        }
        RunFormat::Junit | RunFormat::Github => {
            let reproduction = reproduction::of_run(arguments, seed);
            let identities = binaries.binaries.iter().map(rcsim_report::binaries::identity).collect();
            let about = RunInfo { wall_ms, reproduction, binaries, ..RunInfo::default() };
            let details = human::check_summary(&summary, &about);
            let verdict = (summary.verdict != Verdict::Passed).then(|| summary.verdict.name());
            let mut check = checks::of_run(format!("seed {seed}"), source.file(), verdict, details);
            check.servers = identities;
            let is_junit = arguments.format == RunFormat::Junit;
            let mut all = vec![check];
            let unjudged = UnjudgedGroup::all_of(&summary);
            // The annotation of the run has its verdict line, and need not be repeated.
            if is_junit || unjudged.len() > UNJUDGED_REASONS_IN_LINE {
                all.extend(
                    unjudged
                        .iter()
                        .map(|it| checks::skipped(it.subject(), source.file(), it.reason().to_owned())),
                );
            }
            terminal.exact(&checks::written(is_junit, &scenario.name, &all))?;
        }
    }
    if let Some(imported) = source.imported.as_ref().filter(|imported| !imported.conditions.is_empty()) {
        let lines: String = imported.conditions.iter().map(|it| format!("  {}\n", in_line(it))).collect();
        let text = format!("this verdict depends on conditions that rcsim cannot check:\n{lines}");
        match arguments.format {
            RunFormat::Human => terminal.result(&text)?,
            _ => terminal.aside(&text),
        }
    }
    if let Some(creation) = source.imported.as_ref().and_then(|imported| imported.creation.as_ref())
        && !arguments.common.compose.create
    {
        let again = reproduction::with_creation(arguments);
        let text = format!(
            "nothing in this file joins its nodes to a cluster\nwith Docker, this does:\n  {creation}\nand here:\n  {again}\n"
        );
        match arguments.format {
            RunFormat::Human => terminal.result(&text)?,
            _ => terminal.aside(&text),
        }
    }
    saved?;
    if !go_on() && !was_interrupted {
        terminal.interrupted("the run and its report are complete, but no advice was tried");
        return Ok(Exit::Interrupted);
    }
    if was_interrupted {
        let so_far = Span::from_millis(summary.sim_ns / 1_000_000);
        let of_until = if so_far < until { format!(" of {until}") } else { String::new() };
        terminal.interrupted(&format!(
            "the run stopped at {so_far}{of_until} of virtual time; the report and all output files cover only that \
             part of the run"
        ));
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Judged(summary.verdict))
}

/// Adds `--logs` and `--debug-at`, which apply only to the first run: `--twice` repeats it.
fn watched(
    mut servers: Servers,
    arguments: &RunArguments,
    scenario: &Scenario,
    terminal: &Terminal,
) -> Result<Servers, CommandError> {
    if arguments.logs.is_some() {
        servers = servers.keeping_files();
    }
    let until = arguments.until.unwrap_or(scenario.until);
    match arguments.debug_at {
        None => Ok(servers),
        Some(at) if at > until => Err(CommandError::Message(format!(
            "--debug-at {at} is after the end of the run at {until}; choose an earlier time, or extend the run with --until"
        ))),
        Some(_) if arguments.scenario.as_deref() == Some("-") => Err(CommandError::Message(
            "--debug-at waits for Enter on standard input; give the scenario as a file".to_owned(),
        )),
        Some(at) => Ok(debugger::stop_at(servers, at, terminal)),
    }
}

/// Writes the logs and files of the servers, also those of a run that ended in an error.
fn write_logs(
    logs: &LogFolder,
    ran: &Result<(Summary, BinaryReport), ServerError>,
    terminal: &Terminal,
) -> Result<(), CommandError> {
    let files = ran.as_ref().map_or_else(ServerError::files, |(_, binaries)| &binaries.files);
    logs.write(files)?;
    if !files.is_empty() {
        terminal.note(&format!("the logs and files of the servers are in {}", logs.path().display()));
    }
    Ok(())
}

/// Which records to keep: all if they are printed or explained on a page, otherwise those of the story.
fn keep(arguments: &RunArguments, level: Option<Interest>) -> Keep {
    let shown = arguments.format == RunFormat::Human && level > Some(Interest::Story);
    let has_event_file = arguments.trace.iter().any(|path| TraceFormat::of(path) == TraceFormat::Ndjson);
    let written = has_event_file || arguments.html.is_some();
    match shown || written || arguments.format == RunFormat::Ndjson {
        true => Keep::All,
        false => Keep::Story,
    }
}

/// Compares the fingerprints of two identical runs. If they differ, this overrides every other verdict.
fn compare(summary: &mut Summary, again: &Summary, terminal: &Terminal) {
    let first = &summary.fingerprint;
    let second = &again.fingerprint;
    if first == second {
        terminal.note(&format!("both runs have the fingerprint {first}"));
    } else {
        terminal.error(&format!("two runs of the same input have the fingerprints {first} and {second}"));
        summary.verdict = Verdict::Nondeterministic;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_records_are_kept_only_if_they_are_needed() {
        let run = |format, trace: Option<&str>| RunArguments {
            format,
            trace: trace.into_iter().map(Into::into).collect(),
            ..RunArguments::default()
        };
        let story = Some(Interest::Story);
        assert_eq!(keep(&run(RunFormat::Human, None), story), Keep::Story);
        assert_eq!(keep(&run(RunFormat::Human, None), Some(Interest::Detail)), Keep::All);
        assert_eq!(keep(&run(RunFormat::Json, None), Some(Interest::Trace)), Keep::Story);
        assert_eq!(keep(&run(RunFormat::Json, Some("x")), None), Keep::All);
        assert_eq!(keep(&run(RunFormat::Json, Some("x.pcap")), None), Keep::Story);
        assert_eq!(keep(&run(RunFormat::Ndjson, None), None), Keep::All);
        let page = RunArguments { html: Some("x".into()), ..RunArguments::default() };
        assert_eq!(keep(&page, None), Keep::All);
    }
}
