//! The files and folders that `rcsim run` writes beside its report.

use std::path::Path;

use rcsim_lab::{Commands, Recording};
use rcsim_observe::{BinaryReport, Summary};
use rcsim_report::requests::RunRequests;
use rcsim_report::{write_history_edn, write_history_lines, write_ndjson};
use rcsim_runner::ServerError;
use rcsim_scenario::Scenario;
use rcsim_trace::TraceFormat;

use super::{RunResult, RunSetup};
use crate::exit::CommandError;
use crate::output::destination::{Destination, OutputKind};
use crate::output::kept_files::KeptFiles;
use crate::output::log_folder::LogFolder;
use crate::output::progress::Spinner;
use crate::output::reproduction;
use crate::output::terminal::Terminal;

/// The outputs that the user has asked for. They are opened before the run, so that a wrong path is reported at once.
pub(super) struct OutputFiles {
    /// `--logs` saves the logs and files of server binaries here.
    logs: Option<LogFolder>,
    /// `--keep-files` saves the files that a user's program has written.
    pub(super) kept: Option<KeptFiles>,
    /// These files of `--trace` get the events as JSON lines after the run.
    event_files: Vec<Destination>,
    /// These files of `--trace` are written during the run.
    pub(super) streamed: Vec<(Destination, TraceFormat)>,
    /// `--history` writes the operations of the clients here.
    history: Option<Destination>,
    /// `--html` writes the page of the run here.
    page: Option<Destination>,
}

impl OutputFiles {
    /// Opens every output that the command line names.
    pub(super) fn open(setup: &RunSetup<'_>) -> Result<OutputFiles, CommandError> {
        let RunSetup { arguments, scenario, terminal, .. } = setup;
        let mut event_files = Vec::new();
        let mut streamed = Vec::new();
        for path in &arguments.trace {
            let format = TraceFormat::of(path);
            let destination = Destination::open(path, OutputKind::Trace(format))?;
            match format {
                TraceFormat::Ndjson => event_files.push(destination),
                format => streamed.push((destination, format)),
            }
            if let Some(ending) = TraceFormat::doubt(path) {
                let name = path.display();
                terminal.note(&format!(
                    "{name} gets events as JSON lines; for the other tool, end its name in {ending}"
                ));
            }
        }
        let history = arguments.history.as_deref().map(|path| Destination::open(path, history_kind(path)));
        let history = history.transpose()?;
        let page = Destination::open_if_named(arguments.html.as_deref(), OutputKind::Page)?;
        // These come last, because they create folders, and a refusal must change nothing.
        let logs = arguments
            .logs
            .as_deref()
            .map(|path| LogFolder::create(path, &scenario.node_names()))
            .transpose()?;
        let kept =
            arguments.keep_files.as_deref().map(|path| KeptFiles::collect(path, scenario)).transpose()?;
        Ok(OutputFiles { logs, kept, event_files, streamed, history, page })
    }

    /// Whether the run must be recorded for a page.
    pub(super) fn has_page(&self) -> bool {
        self.page.is_some()
    }

    /// Saves what the processes have left behind. A run that ended in an error needs its logs most of all.
    pub(super) fn note_end(
        &mut self,
        ran: &Result<(Summary, BinaryReport), ServerError>,
        terminal: &Terminal,
    ) -> Result<(), CommandError> {
        self.kept = self.kept.take().map(KeptFiles::stop_collecting);
        if let Some(logs) = &self.logs {
            let files = ran.as_ref().map_or_else(ServerError::files, |(_, binaries)| &binaries.files);
            logs.write(files)?;
            if !files.is_empty() {
                terminal.note(&format!("the logs and files of the servers are in {}", logs.path().display()));
            }
        }
        if let (Err(_), Some(kept)) = (ran, &mut self.kept) {
            kept.save_after_error(terminal);
        }
        Ok(())
    }

    /// Writes the files that need the finished run: its events, its history and its page.
    pub(super) fn write(self, setup: &RunSetup<'_>, result: &mut RunResult) -> Result<(), CommandError> {
        let recording = result.recording.take();
        let RunResult { summary, binaries, wall_ms, .. } = &*result;
        for file in self.event_files {
            file.write_lines(&|sink| write_ndjson(sink, summary, binaries, *wall_ms))?;
        }
        if setup.arguments.requests || self.history.is_some() {
            RunRequests::of(summary).omissions().iter().for_each(|it| setup.terminal.warning(it));
        }
        if let Some(history) = self.history {
            write_history(history, setup, summary)?;
        }
        if let (Some(page), Some(recording)) = (self.page, recording) {
            let _spinner = Spinner::new("writing the page", setup.terminal);
            write_page(page, recording, setup, result)?;
        }
        Ok(())
    }
}

/// Writes the operations of the clients, in the format that the file's extension selects.
fn write_history(history: Destination, setup: &RunSetup<'_>, summary: &Summary) -> Result<(), CommandError> {
    let is_edn = history_kind(history.path()) == OutputKind::EdnHistory;
    if is_edn && setup.scenario.runs_programs() {
        setup
            .terminal
            .warning("EDN has only the simulated clients; for your program's requests, name a .jsonl file");
    }
    let write = if is_edn { write_history_edn } else { write_history_lines };
    history.write_lines(&|sink| write(sink, summary))
}

/// The name of a history's file selects its format.
fn history_kind(path: &Path) -> OutputKind {
    match path.extension().is_some_and(|end| end.eq_ignore_ascii_case("edn")) {
        true => OutputKind::EdnHistory,
        false => OutputKind::History,
    }
}

fn write_page(
    page: Destination,
    recording: Recording,
    setup: &RunSetup<'_>,
    result: &RunResult,
) -> Result<(), CommandError> {
    let seed = setup.options.seed;
    // The lab runs only the model, so it cannot repeat a run with binaries or with a user's program.
    let fits_lab = result.binaries.is_empty() && !setup.scenario.runs_programs();
    let commands = Commands {
        again: reproduction::of_run(setup.arguments, seed),
        live: fits_lab.then(|| reproduction::in_the_lab(setup.arguments, seed)),
    };
    let scenario = Scenario { until: setup.until(), ..setup.scenario.clone() };
    page.write(&recording.page(result.summary.clone(), scenario, &result.binaries, &commands))
}
