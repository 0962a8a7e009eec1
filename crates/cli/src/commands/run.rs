//! `rcsim run`: runs a scenario and prints the report.
//!
//! [`run`] lists the steps. It first resolves the command line to a [`RunSetup`], which all later steps read.

mod files;
mod report;

use std::cell::Cell;

use rcsim_lab::Recording;
use rcsim_observe::{BinaryReport, Summary};
use rcsim_report::Interest;
use rcsim_runner::{FinishedRun, Keep, Options, RunInputs, Servers, Strictness};
use rcsim_scenario::{Scenario, Span};
use rcsim_trace::TraceFormat;

use crate::commands::observers::Observers;
use crate::commands::{advice, debugger};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{RunArguments, RunFormat};
use crate::input::source::ScenarioSource;
use crate::input::{programs, servers, source};
use crate::interrupt;
use crate::output::progress::{RunProgress, Spinner};
use crate::output::terminal::Terminal;
use crate::stopwatch::Stopwatch;
use files::OutputFiles;

/// Runs the scenario and prints the report.
pub(crate) fn run(arguments: &RunArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let setup = RunSetup::resolve(arguments, terminal)?;
    let mut files = OutputFiles::open(&setup)?;
    let go_on = || !interrupt::was_pressed();

    let mut result = setup.execute(&mut files)?;
    let is_cut_short = !go_on() && result.summary.is_aborted;
    // If the files of the user's program cannot be saved, the report is still printed before that error.
    let saved = files.kept.take().map_or(Ok(()), |kept| kept.save(&mut result.summary, terminal));
    if go_on() {
        interrupt::promptly(|go_on| setup.add_causes_and_advice(&mut result.summary, go_on));
    }

    let verdict = result.summary.verdict;
    let sim_ns = result.summary.sim_ns;
    files.write(&setup, &mut result)?;
    if !setup.shows_causes(&result.summary) {
        // They were only for the page.
        result.summary.impact.causes.clear();
        result.summary.impact.advice = None;
    }
    report::print(&setup, result, &go_on)?;
    saved?;

    if is_cut_short {
        terminal.interrupted(&stopped_at(sim_ns, setup.until()));
        return Ok(Exit::Interrupted);
    }
    if !go_on() {
        terminal
            .interrupted("the run is complete, but the reruns that test its verdict and explain it are not");
        return Ok(Exit::Interrupted);
    }
    Ok(Exit::Judged(verdict))
}

/// Everything that the command line decides about a run.
struct RunSetup<'a> {
    arguments: &'a RunArguments,
    terminal: &'a Terminal,
    source: ScenarioSource,
    /// The scenario has all options of the command line applied.
    scenario: Scenario,
    options: Options,
    /// Further runs use these servers, for example to try advice.
    servers: Servers,
    /// The first run uses these servers, which also follow `--logs` and `--debug-at`.
    watched_servers: Servers,
}

/// What the first run has produced.
struct RunResult {
    summary: Summary,
    binaries: BinaryReport,
    /// The run took this much real time, in milliseconds.
    wall_ms: f64,
    /// The run is recorded only if `--html` asks for a page.
    recording: Option<Recording>,
}

impl<'a> RunSetup<'a> {
    /// Reads the scenario, opens the server binaries, and refuses options that do not fit together.
    fn resolve(arguments: &'a RunArguments, terminal: &'a Terminal) -> Result<RunSetup<'a>, CommandError> {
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
        let options = Options {
            seed,
            until_ns: arguments.until.map(Span::as_nanos),
            keep: keep(arguments, terminal.level),
            operations: arguments.history.is_some(),
            history: shows_history(arguments, terminal.level),
            known_weaknesses: arguments.known_weaknesses.into(),
            workers: rcsim_explore::ALL_CORES,
        };
        Ok(RunSetup { arguments, terminal, source, scenario, options, servers, watched_servers })
    }

    /// The virtual time at which the run is meant to end.
    fn until(&self) -> Span {
        self.arguments.until.unwrap_or(self.scenario.until)
    }

    /// Runs the scenario and judges it, while it shows the progress and streams the traces.
    fn execute(&self, files: &mut OutputFiles) -> Result<RunResult, CommandError> {
        let RunSetup { arguments, terminal, scenario, options, .. } = self;
        let watch = Stopwatch::start();
        let has_failed = Cell::new(false);
        let recording = files.has_page().then(|| Recording::of(scenario));
        let progress = arguments.debug_at.is_none().then(|| RunProgress::new(self.until(), terminal));
        let mut observers = Observers::new(recording, progress, &has_failed);
        for (destination, format) in files.streamed.drain(..) {
            observers.add_trace(destination, format, scenario, options.seed)?;
        }
        let ran = interrupt::promptly(|go_on| {
            // The run also ends when a trace can no longer be written.
            let may_go_on = || go_on() && !has_failed.get();
            rcsim_runner::run_with_repairs(
                scenario,
                options,
                &self.watched_servers,
                &may_go_on,
                &mut observers,
            )
        });
        observers.end_progress();
        files.note_end(&ran, terminal)?;
        let (mut summary, binaries) = ran?;
        let wall_ms = watch.millis();
        interrupt::promptly(|go_on| self.judge(&mut summary, go_on))?;
        observers.finish(&summary)?;
        Ok(RunResult { summary, binaries, wall_ms, recording: observers.recording })
    }

    /// Makes the further runs on which the verdict depends. No option of the report leaves them out.
    fn judge(&self, summary: &mut Summary, go_on: &dyn Fn() -> bool) -> Result<(), CommandError> {
        let RunSetup { arguments, terminal, scenario, options, servers, .. } = self;
        let strictness = Strictness {
            repeats: arguments.twice,
            requires_judged: arguments.require_judged,
            skips_assumptions: false,
        };
        let step = if strictness.repeats(summary, scenario) {
            "repeating the run"
        } else {
            "testing the assumptions"
        };
        Spinner::during(step, terminal, || {
            rcsim_runner::judge(summary, RunInputs { scenario, options, servers }, strictness, go_on)
        })?;

        let first = &summary.fingerprint;
        match &summary.judgement().second_fingerprint {
            Some(second) if second == first => {
                terminal.note(&format!("both runs have the fingerprint {first}"))
            }
            Some(second) => {
                terminal
                    .error(&format!("two runs of the same input have the fingerprints {first} and {second}"));
            }
            None => {}
        }
        Ok(())
    }

    /// Whether the report has causes and advice.
    fn shows_causes(&self, summary: &Summary) -> bool {
        matches!(self.arguments.format, RunFormat::Human | RunFormat::Json)
            && self.terminal.level.is_some()
            && !report::is_about_program_only(self, summary)
    }

    /// Searches for the causes of a failure and tries other settings, but only if the report or the page will show the results.
    fn add_causes_and_advice(&self, summary: &mut Summary, go_on: &dyn Fn() -> bool) {
        let is_shown = self.shows_causes(summary) || self.arguments.html.is_some();
        if is_shown {
            let _spinner = Spinner::new("searching for the cause", self.terminal);
            let run = FinishedRun {
                scenario: &self.scenario,
                options: &self.options,
                servers: &self.servers,
                summary,
            };
            summary.impact.causes = rcsim_explain::causes_of_failure(run, go_on);
        }
        // `--swarm` would replace the advised settings with its own.
        if is_shown && !self.arguments.swarm {
            let _spinner = Spinner::new(advice::PROGRESS, self.terminal);
            advice::add(summary, &self.source, &self.arguments.common, &self.options, &self.servers, go_on);
        }
    }
}

/// Tells the user how far an interrupted run has come.
fn stopped_at(sim_ns: u64, until: Span) -> String {
    let so_far = Span::from_millis(sim_ns / 1_000_000);
    let of_until = if so_far < until { format!(" of {until}") } else { String::new() };
    format!(
        "the run stopped at {so_far}{of_until} of virtual time; the report and all output files cover only that \
         part of the run"
    )
}

/// Applies `--logs` and `--debug-at` to the servers. These options are not for the second run of `--twice`.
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

/// Decides which records the run keeps: all if they are printed, written or shown on a page, otherwise only those that
/// the story needs.
fn keep(arguments: &RunArguments, level: Option<Interest>) -> Keep {
    let shown = arguments.format == RunFormat::Human && level > Some(Interest::Story);
    let has_event_file = arguments.trace.iter().any(|path| TraceFormat::of(path) == TraceFormat::Ndjson);
    let written = has_event_file || arguments.html.is_some();
    match shown || written || arguments.format == RunFormat::Ndjson {
        true => Keep::All,
        false => Keep::Story,
    }
}

/// Whether the output says which keys were linearizable. That check adds much to the time of a long run.
fn shows_history(arguments: &RunArguments, level: Option<Interest>) -> bool {
    arguments.format != RunFormat::Human || arguments.html.is_some() || level > Some(Interest::Story)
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
