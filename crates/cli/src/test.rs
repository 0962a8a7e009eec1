//! `rcsim test`: runs the user's command without faults, and then with each fault at each kind of request.

mod output;
mod page;
mod real_time;
mod simulated;

use std::fs::File;
use std::io::Read;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rcsim_explore::injections::{self, SearchFolder, Workers};
use rcsim_explore::{Control, EarlierResults, VERSION};
use rcsim_protocol::phrases::counted;
use rcsim_report::secrets::Secrets;
use rcsim_scenario::Scenario;
use rcsim_search::{
    Abilities, Backend, CommandKind, Ending, Extent, Observed, Results, SavedFinding, Search,
};
use serde_json::{Value, json};

use crate::arguments::{MergeArguments, TestArguments};
use crate::exit::{CommandError, Exit};
use crate::progress::Spinner;
use crate::servers::OpenBinaries;
use crate::source::ScenarioSource;
use crate::stopwatch::Stopwatch;
use crate::terminal::Terminal;
use crate::{interrupt, program_inputs, used_files};
use output::Output;
use real_time::RealTime;
use simulated::Simulated;

/// The lines of output that an error quotes.
const LAST_LINES: usize = 15;

/// A way to run the user's command.
trait Venue: Sync {
    /// The scenario of the command line, with its seed.
    fn base(&self) -> &Scenario;
    /// The error says why the run cannot be judged.
    fn run(&self, scenario: &Scenario) -> Result<Observed, String>;
    /// The same, but the venue may leave out what the extent allows.
    fn run_part(&self, scenario: &Scenario, _: Extent) -> Result<Observed, String> {
        self.run(scenario)
    }
    fn backend(&self) -> Backend;
    fn abilities(&self, calm: &Observed) -> Abilities;
    /// The command that repeats a saved scenario, whose file is `None`.
    fn repeat(&self) -> Vec<Option<String>>;
    fn jobs(&self) -> usize;
}

pub(crate) fn test(arguments: &TestArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let (mut kind, mut arguments) = (CommandKind::Other, arguments.clone());
    if ends_runs_early(&arguments) {
        let program = &mut arguments.program;
        (program.words, kind) = rcsim_search::with_runner_options(
            &program.words,
            &program.variables,
            is_script(&program.words[0]),
        );
    }
    if arguments.real_time {
        real_time::switch_off_test_cache(&mut arguments.program.words);
    }
    let arguments = &arguments;
    let (folder, binaries) = (folder(arguments)?, OpenBinaries::open(&arguments.servers)?);
    let venue: Box<dyn Venue> = match arguments.real_time {
        true => Box::new(RealTime::new(arguments, terminal)?),
        false => Box::new(Simulated::new(arguments, &binaries, terminal)?),
    };
    let base = venue.base();
    let saved = SavedFinding::of(base);
    if saved.is_none() && Search::has_faults(base) {
        return match arguments.real_time {
            true => real_time::replay(&*venue, terminal),
            false => Err(CommandError::Message(
                "the scenario has faults, but `rcsim test` chooses its own; remove them, or use `rcsim run`"
                    .to_owned(),
            )),
        };
    }
    let files = (arguments.expect.as_deref(), arguments.write_expected.as_deref(), arguments.html.as_deref());
    let output = Output::open(arguments.format, files, folder)?;
    let (spinner, interrupted) = (Spinner::new("running without faults", terminal), interrupt::flag());
    let planned = plan(&*venue, saved, arguments, kind);
    if interrupted.load(Ordering::Relaxed) {
        terminal.interrupted("no fault was tried");
        return Ok(Exit::Interrupted);
    }
    let (search, launcher) = (planned?, program_inputs::launcher());
    let (mut store, mut results) = (None, Results::new());
    if let Some(path) = folder {
        let head = SearchFolder::head(base, &binaries.records(), search.outline(), &venue.repeat());
        if arguments.resume.is_some() {
            move_earlier_results(path, &head, terminal)?;
        }
        let opened = SearchFolder::open(path, &head, Some(&*launcher)).map_err(CommandError::Message)?;
        program_inputs::accept_stored(opened.0.program(), base, path, terminal)?;
        (store, results) = (Some(opened.0), opened.1);
    }
    if arguments.real_time && !results.is_empty() {
        terminal.warning(
            "could not check whether the program has changed, because --real-time does not see its files",
        );
    }
    let is_due = |index: &usize| arguments.shard.is_none_or(|shard| shard.has(*index));
    let due = Vec::from_iter((0..search.outline().injection_count()).filter(is_due));
    results.retain(|index, _| is_due(index));
    let budget = Some(Duration::from_nanos(arguments.budget.as_nanos()));
    let (control, mut unsaved) = (Control { jobs: venue.jobs(), budget, interrupted }, None);
    let (stopwatch, stored) = (Stopwatch::start(), results.len());
    injections::run(
        &search,
        &due,
        &mut results,
        Workers { control: &control, run: &|it, extent| venue.run_part(it, extent) },
        &mut |index, results| {
            unsaved =
                unsaved.take().or_else(|| store.as_mut()?.add(index, &results[&index], &*launcher).err());
            let failed = results.values().filter(|it| it.failure().is_some()).count();
            spinner.update_or_log(format!(
                "{} of {}, {failed} failed",
                results.len(),
                counted(due.len(), "run")
            ));
        },
    );
    drop(spinner);
    let is_search = !search.outline().is_repeat();
    if is_search && ends_runs_early(arguments) && !search.knows_tests() && results.len() > stored {
        terminal.note(&format!(
            "{} took {:.1} s; each went to the command's end, because rcsim cannot end it after a test",
            counted(results.len() - stored, "run"),
            stopwatch.millis() / 1000.0
        ));
    }
    let rerun = Some(page::Rerun { arguments, binaries: &binaries });
    let exit = output.write((search.outline(), &results, due.len()), &venue.repeat(), rerun, terminal)?;
    if let Some(error) = unsaved {
        return Err(CommandError::Message(error));
    }
    let next = match folder {
        Some(path) => format!("to continue, repeat the command with --resume {}", path.display()),
        None => "with --out FOLDER, a search can be resumed".to_owned(),
    };
    if interrupted.load(Ordering::Relaxed) {
        terminal.interrupted(&format!("the report covers the runs that had finished; {next}"));
        return Ok(Exit::Interrupted);
    }
    if results.len() < due.len() {
        terminal.note(&format!("the --budget of {} is used up; {next}", arguments.budget));
    }
    Ok(exit)
}

/// Merges the folders of the shards, and prints the report.
pub(crate) fn merge(arguments: &MergeArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    arguments.parts.iter().chain([&arguments.out]).try_for_each(|folder| protect(folder))?;
    let files = (arguments.expect.as_deref(), None, arguments.html.as_deref());
    let output = Output::open(arguments.format, files, Some(&arguments.out))?;
    let (outline, results, repeat) =
        SearchFolder::merge(&arguments.parts, &arguments.out).map_err(CommandError::Message)?;
    output.write((&outline, &results, outline.injection_count()), &repeat, None, terminal)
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

fn plan(
    venue: &dyn Venue,
    saved: Option<SavedFinding>,
    arguments: &TestArguments,
    kind: CommandKind,
) -> Result<Search, CommandError> {
    let without_faults = saved.as_ref().map_or(venue.base(), SavedFinding::without_faults);
    let calm = venue
        .run_part(without_faults, Extent::Needed(None))
        .map_err(|error| CommandError::from_lines(&error))?;
    let with_output = |message: String| {
        let output = calm.summary.programs.last().map(|run| run.shown()).unwrap_or_default();
        let output = calm.ending.output().unwrap_or(&output);
        let mut lines = Vec::from_iter(
            rcsim_observe::program_failure::without_colours(&Secrets::of(&calm.summary).masked(output))
                .lines()
                .map(str::to_owned),
        );
        CommandError::Detailed(message, lines.split_off(lines.len().saturating_sub(LAST_LINES)))
    };
    let help = match arguments.real_time {
        true => "it finds the nodes in RCSIM_NODES, or at the ports from --port on",
        false => {
            "it finds the nodes as n1:6379, in RCSIM_NODES, or with --port on 127.0.0.1, and gets a variable only with --env"
        }
    };
    if calm.ending != Ending::Passed {
        let seconds = calm.summary.sim_ns / 1_000_000_000;
        let (how, advice) = match calm.ending {
            Ending::Hangs(_) => (
                format!("still runs after {seconds}s"),
                format!("if it needs longer, add --set until={}s; ", 10 * seconds),
            ),
            _ => ("fails".to_owned(), String::new()),
        };
        return Err(with_output(format!(
            "the command {how} even without faults, so none was tried; {advice}{help}"
        )));
    }
    if let Some(saved) = saved {
        return Ok(saved.into_search(&calm.summary, venue.backend()));
    }
    let mut search = Search::plan(venue.base(), &calm.summary, &venue.abilities(&calm)).ok_or_else(|| {
        with_output(format!("the command got no request served, so no fault was tried; {help}"))
    })?;
    if ends_runs_early(arguments) {
        search.end_runs_early(&calm.summary, kind);
    }
    Ok(search)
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

fn default_source() -> ScenarioSource {
    let text = json!({ "name": "no faults", "cluster": { "settings": { "cluster-node-timeout": "2s" } }, "end": "timeline" });
    ScenarioSource {
        name: "built in".to_owned(),
        text: text.to_string(),
        imported: None,
        defaults: Vec::new(),
    }
}

/// `rcsim`, these words, the place of a file, and the options.
fn around_file(command: &[&str], options: Vec<String>) -> Vec<Option<String>> {
    let head = ["rcsim"].iter().chain(command).map(|word| Some((*word).to_owned()));
    head.chain([None]).chain(options.into_iter().map(Some)).collect()
}
