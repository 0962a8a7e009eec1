//! `rcsim test`: runs the user's command without faults, and then with each fault at each kind of request.
//!
//! | Module | Contents |
//! |---|---|
//! | `planning` | the run without faults, and why it may rule out a search |
//! | `simulated`, `real_time` | the two ways to run the command |
//! | `reach` | keeps a search with accepted findings from going further than the one that found them |
//! | `built_in`, `standalone` | the servers of a search without a file; the server of `--standalone` |
//! | `tracker` | stores each result, and shows the progress |
//! | `output`, `page` | the report and the files of findings; its page with the replays |

mod built_in;
mod output;
pub(super) mod page;
mod planning;
mod reach;
mod real_time;
mod simulated;
mod standalone;
mod tracker;

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::time::Duration;

use rcsim_app_test::{
    Abilities, Accepted, Backend, CommandKind, Extent, Observed, Results, SavedFinding, Schedule, Search,
};
use rcsim_explore::injections::{self, SearchFolder, Workers};
use rcsim_explore::{EarlierResults, VERSION};
use rcsim_protocol::phrases::counted;
use rcsim_scenario::Scenario;
use serde_json::Value;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{MergeArguments, TestArguments};
use crate::input::program_inputs;
use crate::input::servers::OpenBinaries;
use crate::interrupt;
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;
use crate::output::used_files;
use crate::stopwatch::Stopwatch;
use output::{Output, OutputOptions, Searched};
use planning::Planned;
use reach::End;
use real_time::RealTime;
use simulated::{Simulated, Timeouts};
use tracker::Tracker;

/// The lines of output that an error quotes.
const LAST_LINES: usize = 15;
const EARLIER_RELEASE_NOTE: &str = "rcsim 0.5 or 0.6 wrote the file of --expect, so the search has their default servers, and \
                                    stretches no timeout; to test more, write the file anew with --write-expected";

/// Is asked from time to time during a run, which is abandoned if it returns false.
type GoOn<'a> = &'a dyn Fn() -> bool;

/// A way to run the user's command.
trait Venue: Sync {
    /// The scenario of the command line, with its seed.
    fn base(&self) -> &Scenario;
    /// The venue may leave out what the extent allows. The error says why the run cannot be judged.
    fn run(&self, scenario: &Scenario, extent: Extent, go_on: GoOn<'_>) -> Result<Observed, String>;
    fn backend(&self) -> Backend;
    fn abilities(&self, calm: &Observed, go_on: GoOn<'_>) -> Abilities;
    /// The command that repeats a saved scenario, whose file is `None`.
    fn repeat(&self) -> Vec<Option<String>>;
    fn jobs(&self) -> usize;
    /// Lets later runs start with what the first one has compiled, and returns whether it has compiled anything.
    fn keep_compiled_files(&self) -> bool {
        false
    }
    /// The real time that the run without faults has taken up to its first connection, if that is known.
    fn start_up_time(&self) -> Option<Duration> {
        None
    }
    /// Whether the command is cut off from the other services of a Compose file.
    fn lacks_services(&self) -> bool {
        false
    }
}

/// What all steps of a search need.
struct Session<'a> {
    arguments: &'a TestArguments,
    venue: &'a dyn Venue,
    /// The command that repeats a saved scenario, whose file is `None`.
    repeat: &'a [Option<String>],
    terminal: &'a Terminal,
}

pub(crate) fn test(arguments: &TestArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let wants_whole_runs = arguments.whole_runs
        || arguments.resume.as_deref().is_some_and(SearchFolder::was_begun_with_whole_runs);
    let (arguments, kind) = with_runner_options(arguments);
    let arguments = &arguments;
    let folder = folder(arguments)?;
    let binaries = OpenBinaries::open(&arguments.servers)?;
    let accepted = output::read_accepted(arguments.expect.as_deref())?;
    // Longer outages and longer tests give other findings, which would fail a job that nobody has changed.
    let is_like_earlier_release = accepted.is_of_earlier_release();
    if is_like_earlier_release {
        terminal.note(EARLIER_RELEASE_NOTE);
    }
    let timeouts = if is_like_earlier_release { Timeouts::Kept } else { Timeouts::Stretched };
    let built_in = built_in::source(arguments, is_like_earlier_release);
    let venue: Box<dyn Venue> = match arguments.real_time {
        true => Box::new(RealTime::new(arguments, built_in, terminal)?),
        false => Box::new(Simulated::new(arguments, built_in, timeouts, &binaries, terminal)?),
    };
    let saved = SavedFinding::of(venue.base());
    if saved.is_none() && Search::has_faults(venue.base()) {
        return run_with_own_faults(&*venue, terminal);
    }
    let mut repeat = venue.repeat();
    if wants_whole_runs {
        add_whole_runs(&mut repeat);
    }
    if let Some(path) = &arguments.expect
        && is_like_earlier_release
    {
        add_option(&mut repeat, format!("--expect={}", path.display()));
    }
    let session = Session { arguments, venue: &*venue, repeat: &repeat, terminal };
    let output = Output::open(&OutputOptions::of_test(arguments, folder), accepted)?;
    announce_accepted_findings(arguments);
    let spinner = Spinner::new(planning::PROGRESS, terminal);
    let planned = planning::plan(&session, saved, kind, &spinner);
    if interrupt::was_pressed() {
        terminal.interrupted("no fault was tried");
        return Ok(Exit::Interrupted);
    }
    let planned = planned?;
    let mut due = planned.search.order();
    due.retain(|index| arguments.shard.is_none_or(|shard| shard.has(*index)));
    let allowed = reach::allowed_runs(&due, output.accepted(), arguments);
    let mut tracker = Tracker::new(spinner, allowed.len());
    let mut results = Results::new();
    if let Some(path) = folder {
        let (store, stored) = session.open_folder(path, &binaries, &planned.search)?;
        tracker.store_in(store);
        results = stored;
    }
    let stopwatch = Stopwatch::start();
    session.search(&planned, allowed, output.accepted(), &mut results, &mut tracker);
    let stored = tracker.finish();
    let limit = reach::limit_for_later_searches(&due, &results, arguments);
    let searched = Searched { outline: planned.search.outline(), results: &results, due: due.len(), limit };
    let has_time = || stopwatch.elapsed() < planned.budget.deadline();
    let rerun = page::Rerun { arguments, timeouts, binaries: &binaries, has_time: &has_time };
    let exit = output.write(&searched, &repeat, Some(rerun), terminal)?;
    stored?;
    Ok(session.conclude(exit, End::of(&due, allowed, &results), folder))
}

/// Merges the folders of the shards, and prints the report.
pub(crate) fn merge(arguments: &MergeArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    arguments.parts.iter().chain([&arguments.out]).try_for_each(|folder| protect(folder))?;
    let accepted = output::read_accepted(arguments.expect.as_deref())?;
    let output = Output::open(&OutputOptions::of_merge(arguments), accepted)?;
    let (outline, results, repeat) =
        SearchFolder::merge(&arguments.parts, &arguments.out).map_err(CommandError::Message)?;
    let searched =
        Searched { outline: &outline, results: &results, due: outline.injection_count(), limit: None };
    output.write(&searched, &repeat, None, terminal)
}

impl Session<'_> {
    /// Returns the folder with the results of this shard that it has already.
    fn open_folder(
        &self,
        path: &Path,
        binaries: &OpenBinaries,
        search: &Search,
    ) -> Result<(SearchFolder, Results), CommandError> {
        let base = self.venue.base();
        let head = SearchFolder::head(base, &binaries.records(), search.outline(), self.repeat);
        if self.arguments.resume.is_some() {
            move_earlier_results(path, &head, self.terminal)?;
        }
        let (folder, mut results) = SearchFolder::open(path, &head, Some(&*program_inputs::launcher()))
            .map_err(CommandError::Message)?;
        program_inputs::accept_stored(folder.program(), base, path, self.terminal)?;
        if self.arguments.real_time && !results.is_empty() {
            self.terminal.warning(
                "could not check whether the program has changed, because --real-time does not see its files",
            );
        }
        results.retain(|index, _| self.arguments.shard.is_none_or(|shard| shard.has(*index)));
        Ok((folder, results))
    }

    /// Makes and confirms the `due` injections, as far as the budget allows.
    fn search(
        &self,
        planned: &Planned,
        due: &[usize],
        accepted: &Accepted,
        results: &mut Results,
        tracker: &mut Tracker<'_>,
    ) {
        let search = &planned.search;
        let stopwatch = Stopwatch::start();
        let earlier = results.len();
        let venue = self.venue;
        let workers = Workers {
            budget: planned.budget,
            interrupted: interrupt::flag(),
            run: &|scenario, extent, go_on| venue.run(scenario, extent, go_on),
        };
        let mut schedule = Schedule::new(search, due, results, accepted, planned.budget);
        if self.arguments.html.is_some() && !self.arguments.real_time {
            schedule.leave_time_for_replays();
        }
        injections::run(search, schedule, results, workers, tracker);
        if let Some(text) = planned.note_on_flaky_tests()
            && results.values().any(|it| it.failure().is_some())
        {
            tracker.note(&text);
        }
        if let Some(text) = planning::note_on_start_up(venue.start_up_time(), planned.budget.plain_run)
            && due.iter().any(|index| !results.contains_key(index))
        {
            tracker.note(&text);
        }
        let is_search = !search.outline().is_repeat();
        if is_search && ends_runs_early(self.arguments) && !search.knows_tests() && results.len() > earlier {
            tracker.note(&format!(
                "{} took {:.1} s; each went to the command's end, because rcsim cannot end it after a test",
                counted(results.len() - earlier, "run"),
                stopwatch.millis() / 1000.0
            ));
        }
    }

    /// Says how an unfinished search can be continued.
    fn conclude(&self, exit: Exit, end: End, folder: Option<&Path>) -> Exit {
        let next = match folder {
            Some(path) => format!("to continue, repeat the command with --resume {}", path.display()),
            None => "with --out FOLDER, a search can be resumed".to_owned(),
        };
        if exit == Exit::Interrupted {
            self.terminal.interrupted(&format!("the report covers the runs that had finished; {next}"));
            return exit;
        }
        match end {
            End::Finished => {}
            End::AtLimit => self.terminal.note(
                "the search stopped at the `limit` in the file of --expect; to go further, remove that line or raise \
                 the --budget",
            ),
            End::OutOfTime => {
                self.terminal.note(&format!("the --budget of {} is used up; {next}", self.arguments.budget));
            }
        }
        exit
    }
}

/// Only real time has no other command for a scenario with faults.
fn run_with_own_faults(venue: &dyn Venue, terminal: &Terminal) -> Result<Exit, CommandError> {
    if venue.backend() == Backend::RealTime {
        return real_time::replay(venue, terminal);
    }
    let why = "the scenario has faults, but `rcsim test` chooses its own; remove them, or use `rcsim run`";
    Err(CommandError::Message(why.to_owned()))
}

/// The arguments with the options that rcsim adds to a test runner.
fn with_runner_options(arguments: &TestArguments) -> (TestArguments, CommandKind) {
    let mut arguments = arguments.clone();
    let mut kind = CommandKind::Other;
    // The version that has begun a search may not have known its runner.
    if let Some(folder) = &arguments.resume {
        arguments.whole_runs |= SearchFolder::has_whole_runs_of(folder, &arguments.program.words);
    }
    if ends_runs_early(&arguments) {
        let program = &mut arguments.program;
        let is_script = is_script(&program.words[0]);
        (program.words, kind) =
            rcsim_app_test::with_runner_options(&program.words, &program.variables, is_script);
    }
    if arguments.real_time {
        real_time::switch_off_test_cache(&mut arguments.program.words);
    }
    (arguments, kind)
}

/// One more file in the project shifts the times of a test runner that scans it. Later searches see the file of
/// `--write-expected`, so this one must see it too, or they could find what it has not accepted.
fn announce_accepted_findings(arguments: &TestArguments) {
    if let Some(path) = &arguments.write_expected {
        program_inputs::launcher().announce_file(&used_files::resolved(path).to_string_lossy());
    }
}

fn move_earlier_results(folder: &Path, head: &Value, terminal: &Terminal) -> Result<(), CommandError> {
    let earlier = SearchFolder::move_earlier_aside(folder, head).map_err(CommandError::Message)?;
    if let Some(EarlierResults { version, path, .. }) = earlier {
        terminal.note(&format!(
            "rcsim {version} began this search; outcomes of {VERSION} may differ, so every fault is tried again; \
             the old results are in {}",
            path.display()
        ));
    }
    Ok(())
}

fn is_script(path: &str) -> bool {
    let mut start = [0; 2];
    Path::new(path).is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok()
        && start == *b"#!"
}

fn ends_runs_early(arguments: &TestArguments) -> bool {
    !arguments.real_time && !arguments.whole_runs
}

fn folder(arguments: &TestArguments) -> Result<Option<&Path>, CommandError> {
    let Some(folder) = arguments.out.as_deref().or(arguments.resume.as_deref()) else { return Ok(None) };
    SearchFolder::check_place(folder).map_err(CommandError::Message)?;
    let problem = match (SearchFolder::file_in(folder).exists(), arguments.resume.is_some()) {
        (true, false) => "has a search already; continue it with --resume, or choose another folder",
        (false, true) => "has no search of `rcsim test`; begin one with --out",
        _ => return protect(folder).map(|()| Some(folder)),
    };
    Err(CommandError::Message(format!("{} {problem}", folder.display())))
}

fn protect(folder: &Path) -> Result<(), CommandError> {
    used_files::protect(&SearchFolder::file_in(folder), "the file of results")
}

/// Keeps the repeat of a finding from stopping at the first failed test, which might give another outcome.
fn add_whole_runs(repeat: &mut Vec<Option<String>>) {
    add_option(repeat, "--whole-runs".to_owned());
}

fn add_option(repeat: &mut Vec<Option<String>>, option: String) {
    let position = repeat.iter().position(Option::is_none).unwrap_or(0);
    repeat.insert(position, Some(option));
}

/// `rcsim`, these words, the place of a file, and the options.
fn around_file(command: &[&str], options: Vec<String>) -> Vec<Option<String>> {
    let head = ["rcsim"].iter().chain(command).map(|word| Some((*word).to_owned()));
    head.chain([None]).chain(options.into_iter().map(Some)).collect()
}
