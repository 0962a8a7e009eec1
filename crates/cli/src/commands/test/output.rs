//! Saves the scenario of each finding, and writes the report.

use std::path::{Path, PathBuf};

use rcsim_app_test::{Accepted, FailOn, Finding, Outline, Report, Results, RunLimit};
use rcsim_processes::FAILURES_FOLDER;
use rcsim_report::secrets::outgoing;
use rcsim_report::shell;
use rcsim_scenario::checksum;

use super::add_whole_runs;
use super::page::{Page, Rerun};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{ExploreFormat, MergeArguments, TestArguments};
use crate::input::source;
use crate::interrupt;
use crate::output::checks;
use crate::output::destination::{Destination, OutputKind};
use crate::output::terminal::{Ansi, Terminal};

/// The options that `test` and `merge` have for their output.
pub(super) struct OutputOptions<'a> {
    format: ExploreFormat,
    fail_on: Option<FailOn>,
    to_accept: Option<&'a Path>,
    page: Option<&'a Path>,
    folder: Option<&'a Path>,
    is_resumed: bool,
}

/// A search that has ended.
pub(super) struct Searched<'a> {
    pub(super) outline: &'a Outline,
    pub(super) results: &'a Results,
    /// The number of injections that were to be made.
    pub(super) due: usize,
    /// How far it has got, for the file of `--write-expected`; `None` if later searches need no limit.
    pub(super) limit: Option<RunLimit>,
}

pub(super) struct Output {
    format: ExploreFormat,
    fail_on: Option<FailOn>,
    accepted: Accepted,
    to_accept: Option<ExpectedFile>,
    page: Option<Destination>,
    failures: PathBuf,
}

/// The file of `--write-expected`.
struct ExpectedFile {
    destination: Destination,
    /// What an earlier part of a resumed search has written, with any edits since.
    earlier: String,
}

impl<'a> OutputOptions<'a> {
    pub(super) fn of_test(arguments: &'a TestArguments, folder: Option<&'a Path>) -> OutputOptions<'a> {
        OutputOptions {
            format: arguments.format,
            fail_on: arguments.fail_on,
            to_accept: arguments.write_expected.as_deref(),
            page: arguments.html.as_deref(),
            folder,
            is_resumed: arguments.resume.is_some(),
        }
    }

    pub(super) fn of_merge(arguments: &'a MergeArguments) -> OutputOptions<'a> {
        OutputOptions {
            format: arguments.format,
            fail_on: arguments.fail_on,
            to_accept: None,
            page: arguments.html.as_deref(),
            folder: Some(&arguments.out),
            is_resumed: false,
        }
    }
}

impl ExpectedFile {
    fn open(path: &Path, is_resumed: bool) -> Result<ExpectedFile, CommandError> {
        if is_resumed
            && path.is_file()
            && let Ok(earlier) = std::fs::read_to_string(path)
            && Accepted::is_written_by_rcsim(&earlier)
        {
            return Ok(ExpectedFile {
                destination: Destination::open(path, OutputKind::AcceptedFindings)?,
                earlier,
            });
        }
        Ok(ExpectedFile { destination: Destination::open(path, OutputKind::New)?, earlier: String::new() })
    }

    fn write(self, report: &Report<'_>, searched: &Searched<'_>) -> Result<(), CommandError> {
        let servers = searched.outline.untested_servers();
        self.destination.write(&Accepted::text_for(&report.findings, servers, &self.earlier, searched.limit))
    }
}

impl Output {
    /// Opens the files of `--write-expected` and `--html`, so that a wrong path is reported before the search.
    pub(super) fn open(options: &OutputOptions<'_>, accepted: Accepted) -> Result<Output, CommandError> {
        Ok(Output {
            format: options.format,
            fail_on: options.fail_on,
            accepted,
            to_accept: options
                .to_accept
                .map(|path| ExpectedFile::open(path, options.is_resumed))
                .transpose()?,
            page: Destination::open_if_named(options.page, OutputKind::Page)?,
            failures: options.folder.map_or(FAILURES_FOLDER.into(), |folder| folder.join("failures")),
        })
    }

    pub(super) fn accepted(&self) -> &Accepted {
        &self.accepted
    }

    /// The report is printed even if a file cannot be written.
    pub(super) fn write(
        self,
        searched: &Searched<'_>,
        repeat: &[Option<String>],
        rerun: Option<Rerun<'_>>,
        terminal: &Terminal,
    ) -> Result<Exit, CommandError> {
        let Searched { outline, results, due, .. } = *searched;
        let mut report = Report::new(outline, results, due, &self.accepted);
        // A job that was cancelled must not leave a green report.
        if !interrupt::was_pressed() {
            report.fail_on = self.fail_on;
        }
        report.warnings().iter().for_each(|warning| terminal.warning(warning));
        let mut written = Ok(());
        // The scenario of a repeat is the user's input, and has been saved before.
        for finding in report.findings.iter_mut().filter(|it| !it.is_accepted && !outline.is_repeat()) {
            let path = match save_finding(&self.failures, finding) {
                Ok(path) => path,
                Err(error) => {
                    written = Err(error);
                    continue;
                }
            };
            let mut repeat = repeat.to_vec();
            if finding.failure.needs_whole_run {
                add_whole_runs(&mut repeat);
            }
            let words = repeat.into_iter().map(|word| word.unwrap_or_else(|| path.display().to_string()));
            finding.command = shell::command(&Vec::from_iter(words));
        }
        let program = Vec::from_iter(repeat.iter().flatten().skip_while(|word| *word != "--"));
        let title = format!("rcsim test {}", shell::command(&program));
        match self.format {
            ExploreFormat::Human => terminal.result(&report.text(terminal.level, &Ansi)),
            // It has the exit code, which is known only after the files have been written.
            ExploreFormat::Json => Ok(()),
            format => {
                terminal.exact(&checks::written(format == ExploreFormat::Junit, &title, &report.checks()))
            }
        }?;
        let written = self
            .to_accept
            .map_or(Ok(()), |file| file.write(&report, searched))
            .and_then(|()| {
                self.page.map_or(Ok(()), |file| Page { file, title: &title, rerun }.write(&report, terminal))
            })
            .and(written);
        let exit =
            if interrupt::was_pressed() { Exit::Interrupted } else { Exit::Judged(report.verdict().0) };
        if self.format == ExploreFormat::Json {
            let mut object = report.to_json();
            object["exit"] = if written.is_ok() { exit } else { Exit::Usage }.code().into();
            terminal.exact(&format!("{object}\n"))?;
        }
        written.map(|()| exit)
    }
}

/// Reads the file of `--expect`, if there is one.
pub(super) fn read_accepted(path: Option<&Path>) -> Result<Accepted, CommandError> {
    let Some(path) = path else { return Ok(Accepted::default()) };
    Accepted::parse(&source::read(path)?.text)
        .map_err(|(line, why)| CommandError::Message(format!("{}, line {line}: {why}", path.display())))
}

/// Saves the scenario of a finding, and returns its path. A file with another scenario stays, because somebody may have
/// edited it, and an earlier report may name it in its repeat command. The finding then gets another name.
fn save_finding(folder: &Path, finding: &mut Finding<'_>) -> Result<PathBuf, CommandError> {
    let scenario = outgoing::definition(&finding.failure.scenario);
    let stem = finding.file_name.trim_end_matches(".json").to_owned();
    let mut path = folder.join(&finding.file_name);
    for number in 2_u32.. {
        if path.symlink_metadata().is_err() {
            Destination::open(&path, OutputKind::New)?.write_scenario(&scenario)?;
            break;
        }
        if std::fs::read_to_string(&path).is_ok_and(|there| checksum::is_same_text(&there, &scenario)) {
            break;
        }
        finding.file_name = format!("{stem}-{number}.json");
        path = folder.join(&finding.file_name);
    }
    Ok(path)
}
