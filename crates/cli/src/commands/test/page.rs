//! The option `--html` of `rcsim test`: the page of the report, and a folder beside it with a replay of each finding.

use std::path::Path;
use std::sync::atomic::Ordering;

use rcsim_app_test::{Finding, Replay, Report};
use rcsim_lab::{Commands, Recording, Subject};
use rcsim_report::shell;
use rcsim_runner::{Keep, Options};

use super::simulated;
use crate::exit::CommandError;
use crate::input::arguments::{ProgramArguments, ScenarioArguments, TestArguments};
use crate::input::programs;
use crate::input::servers::OpenBinaries;
use crate::input::source::ScenarioSource;
use crate::interrupt;
use crate::output::destination::{Destination, OutputKind};
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;

/// What is needed to run the user's command again. A merge does not have it.
#[derive(Clone, Copy)]
pub(super) struct Rerun<'a> {
    pub(super) arguments: &'a TestArguments,
    pub(super) timeouts: simulated::Timeouts,
    pub(super) binaries: &'a OpenBinaries,
    /// Whether the budget still allows a run.
    pub(super) has_time: &'a dyn Fn() -> bool,
}

/// The page of a search.
pub(super) struct Page<'a> {
    pub(super) file: Destination,
    pub(super) title: &'a str,
    pub(super) rerun: Option<Rerun<'a>>,
}

impl Page<'_> {
    /// Writes the replays, and then the page. The page is written even if a replay fails, whose error is then returned.
    pub(super) fn write(self, report: &Report<'_>, terminal: &Terminal) -> Result<(), CommandError> {
        let spinner = Spinner::new("recording the replays", terminal);
        let mut replays = Vec::new();
        let mut failure = None;
        for (index, finding) in report.findings.iter().enumerate() {
            spinner.update(format!("{index} of {}", report.findings.len()));
            replays.push(self.replay(report, finding).unwrap_or_else(|error| {
                failure.get_or_insert(error);
                Replay::Missing("it could not be written; see the error that rcsim has printed".to_owned())
            }));
        }
        drop(spinner);
        self.file.write(&report.page(self.title, rcsim_explore::PAGE_STYLE, &replays))?;
        failure.map_or(Ok(()), Err)
    }

    fn replay(&self, report: &Report<'_>, finding: &Finding<'_>) -> Result<Replay, CommandError> {
        let missing = |why: &str| Ok(Replay::Missing(why.to_owned()));
        if finding.is_accepted {
            return missing("the finding is accepted");
        }
        let Some(rerun) = self.rerun else {
            return missing("a merge starts no program, so add --html FILE to the repeat command");
        };
        if rerun.arguments.real_time {
            return missing("a run with --real-time cannot be recorded");
        }
        if self.file.is_stream() {
            return missing("this page was not written to a file, so there is no folder beside it");
        }
        let mut folder = self.file.path().file_stem().unwrap_or_default().to_owned();
        folder.push("-replays");
        let name = Path::new(&finding.file_name).with_extension("html");
        let Some(page) = rerun.record(report, finding)? else {
            if interrupt::was_pressed() {
                return missing("rcsim was interrupted");
            }
            return missing("the --budget was used up, so add --html FILE to the repeat command");
        };
        Destination::open(&self.file.path().with_file_name(&folder).join(&name), OutputKind::Page)?
            .write(&page)?;
        Ok(Replay::Page(format!("{}/{}", in_url(folder.as_encoded_bytes()), name.display())))
    }
}

impl Rerun<'_> {
    /// Runs the scenario of a finding from the start, and returns its page. `None` after Ctrl-C or the budget.
    fn record(self, report: &Report<'_>, finding: &Finding<'_>) -> Result<Option<String>, CommandError> {
        let interrupted = interrupt::flag();
        let go_on = || !interrupted.load(Ordering::Relaxed) && (self.has_time)();
        if !go_on() {
            return Ok(None);
        }
        let source = ScenarioSource {
            name: finding.file_name.clone(),
            text: finding.failure.scenario.clone(),
            imported: None,
            defaults: Vec::new(),
            has_binaries: false,
        };
        // The scenario may come from a stored search, so it is read like a file, which cannot bring its own program. It has
        // the ports already.
        let program = ProgramArguments { port: None, ..self.arguments.program.clone() };
        let (scenario, seed) =
            programs::scenario(&source, &ScenarioArguments::default(), &program, &Terminal::silent())
                .map_err(|error| match error {
                    CommandError::AlreadyPrinted => CommandError::Message(format!(
                        "the stored scenario of {} is damaged; start the search again with a new --out",
                        finding.file_name
                    )),
                    other => other,
                })?;
        // A runner's reporter can shift the times of a run, so the replay has the same one as the finding.
        let launcher = simulated::launcher(
            &scenario,
            self.timeouts,
            !self.arguments.whole_runs && !finding.failure.needs_whole_run,
        );
        let servers = self.binaries.servers_for(&scenario)?.with_programs(launcher);
        let options = Options { keep: Keep::All, ..Options::seeded(seed) };
        let mut recording = Recording::of(&scenario);
        let (summary, binaries) =
            rcsim_runner::run_with_servers(&scenario, &options, &servers, &go_on, &mut recording)?;
        if !go_on() {
            return Ok(None);
        }
        let caption = report.caption(finding);
        let is_bug = finding.failure.outcome.is_bug();
        recording.show_as(Subject { title: caption.title, lines: caption.lines, is_bug });
        let commands = Commands { again: self.repeat_command(finding, &program), live: None };
        Ok(Some(recording.page(summary, scenario, &binaries, &commands)))
    }

    /// The repeat of a saved finding saves no file, so its finding has no command of its own.
    fn repeat_command(self, finding: &Finding<'_>, program: &ProgramArguments) -> String {
        if !finding.command.is_empty() {
            return finding.command.clone();
        }
        let mut words = vec!["rcsim".to_owned(), "test".to_owned()];
        words.extend(self.arguments.scenario.clone());
        words.extend(self.arguments.servers.words());
        words.extend(program.to_words());
        shell::command(&words)
    }
}

/// A file name as part of a URL, in which `#`, `?`, `%` and `:` would mean something else.
pub(crate) fn in_url(name: &[u8]) -> String {
    let encoded = |byte: &u8| {
        if byte.is_ascii_alphanumeric() || b"-_.".contains(byte) {
            char::from(*byte).to_string()
        } else {
            format!("%{byte:02X}")
        }
    };
    name.iter().map(encoded).collect()
}
