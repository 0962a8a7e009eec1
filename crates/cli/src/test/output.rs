//! Saves the scenario of each finding, and writes the report.

use std::path::{Path, PathBuf};

use rcsim_report::shell;
use rcsim_search::{Accepted, Outline, Report, Results};

use super::page::{Page, Rerun};
use crate::arguments::ExploreFormat;
use crate::destination::Destination;
use crate::exit::{CommandError, Exit};
use crate::terminal::{Ansi, Terminal};
use crate::{checks, source};

const DEFAULT_FOLDER: &str = "rcsim-failures";

pub(super) struct Output {
    format: ExploreFormat,
    accepted: Accepted,
    to_accept: Option<Destination>,
    page: Option<Destination>,
    failures: PathBuf,
}

impl Output {
    /// Opens the files of `--expect`, `--write-expected` and `--html`, so that a wrong path is reported before the search.
    pub(super) fn open(
        format: ExploreFormat,
        (accepted, to_accept, page): (Option<&Path>, Option<&Path>, Option<&Path>),
        folder: Option<&Path>,
    ) -> Result<Output, CommandError> {
        let read = |path: &Path| {
            Accepted::parse(rcsim_scenario::without_mark(&source::read(path)?.text)).map_err(|(line, why)| {
                CommandError::Message(format!("{}, line {line}: {why}", path.display()))
            })
        };
        Ok(Output {
            format,
            accepted: accepted.map(read).transpose()?.unwrap_or_default(),
            to_accept: to_accept.map(Destination::open_new).transpose()?,
            page: page.map(Destination::open).transpose()?,
            failures: folder.map_or(DEFAULT_FOLDER.into(), |folder| folder.join("failures")),
        })
    }

    /// The report is printed even if a file cannot be written.
    pub(super) fn write(
        self,
        (outline, results, due): (&Outline, &Results, usize),
        repeat: &[Option<String>],
        rerun: Option<Rerun<'_>>,
        terminal: &Terminal,
    ) -> Result<Exit, CommandError> {
        let (mut report, mut written) = (Report::new(outline, results, due, &self.accepted), Ok(()));
        // The scenario of a repeat is the user's input, and has been saved before.
        for finding in report.findings.iter_mut().filter(|it| !it.is_accepted && !outline.is_repeat()) {
            let path = self.failures.join(&finding.file_name);
            let words = repeat.iter().map(|word| word.clone().unwrap_or_else(|| path.display().to_string()));
            match Destination::for_scenario(&path).and_then(|file| file.write(&finding.failure.scenario)) {
                Ok(()) => finding.command = shell::command(&Vec::from_iter(words)),
                Err(error) => written = Err(error),
            }
        }
        let program = Vec::from_iter(repeat.iter().flatten().skip_while(|word| *word != "--"));
        let title = format!("rcsim test {}", shell::command(&program));
        match self.format {
            ExploreFormat::Human => terminal.result(&report.text(terminal.level, &Ansi)),
            ExploreFormat::Json => terminal.exact(&format!("{}\n", report.to_json())),
            format => {
                terminal.exact(&checks::written(format == ExploreFormat::Junit, &title, &report.checks()))
            }
        }?;
        self.to_accept.map(|file| file.write(&Accepted::text_for(&report.findings))).transpose()?;
        self.page.map(|file| Page { file, title: &title, rerun }.write(&report, terminal)).transpose()?;
        written.map(|()| Exit::Judged(report.verdict().0))
    }
}
