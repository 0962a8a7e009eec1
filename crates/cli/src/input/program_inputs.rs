//! The files of the user's programs, which no output replaces.

use std::path::Path;
use std::sync::{Arc, OnceLock};

use rcsim_explore::ProgramRecord;
use rcsim_processes::{Dependency, Launcher};
use rcsim_scenario::{Action, Plan, Scenario, Variable};

use crate::exit::CommandError;
use crate::output::terminal::Terminal;
use crate::output::used_files;

const ROLE: &str = "a file of the program";

static LAUNCHER: OnceLock<Arc<dyn Launcher>> = OnceLock::new();

/// Starts all programs of this command, so it knows every file that they have read.
pub(crate) fn launcher() -> Arc<dyn Launcher> {
    Arc::clone(LAUNCHER.get_or_init(rcsim_processes::launcher))
}

/// Protects the files that the programs' command lines name, also as in `--config=FILE`.
pub(crate) fn protect_named(scenario: &Scenario) -> Result<(), CommandError> {
    protect_words(&Vec::from_iter(programs(scenario).into_iter().flat_map(|(words, _)| words)))
}

/// The same for one command line.
pub(crate) fn protect_words(words: &[String]) -> Result<(), CommandError> {
    protect(&mut words.iter().flat_map(|word| word.splitn(2, '=').chain([word.as_str()])).map(Path::new))
}

/// Fails if a program has read the file that an output is about to replace. Only its runs show what it imports.
pub(crate) fn protect_from(output: &Path) -> Result<(), CommandError> {
    let dependencies = match LAUNCHER.get() {
        Some(launcher) if output.exists() => launcher.dependencies(),
        _ => Default::default(),
    };
    protect(&mut dependencies.iter().filter_map(|it| match it {
        Dependency::Path(path) => Some(Path::new(path)).filter(|path| used_files::is_same_file(path, output)),
        _ => None,
    }))
}

/// Protects all files that the programs have read. For many outputs, that is faster than [`protect_from`] for each.
pub(crate) fn protect_all_read() -> Result<(), CommandError> {
    protect(&mut launcher().dependencies().iter().filter_map(|it| match it {
        Dependency::Path(path) => Some(Path::new(path)),
        _ => None,
    }))
}

/// Protects the files of the program whose results are stored at `path`, and warns of what could not be compared.
pub(crate) fn accept_stored(
    record: &ProgramRecord,
    scenario: &Scenario,
    path: &Path,
    terminal: &Terminal,
) -> Result<(), CommandError> {
    let path = path.display();
    let inherited = inherited(scenario).join(" or ");
    if record.is_incomplete() {
        terminal.warning(&format!(
            "could not check whether the program has changed, because {path} has runs without a record of its files; \
             if it has, start again with a new --out"
        ));
    } else if record.paths().next().is_some() && !inherited.is_empty() {
        terminal.warning(&format!(
            "could not check whether {inherited} has changed since the runs in {path}, because no value is stored"
        ));
    }
    protect_named(scenario)?;
    protect(&mut record.paths())
}

/// The names of the variables that the programs inherit.
pub(super) fn inherited(scenario: &Scenario) -> Vec<String> {
    let variables = programs(scenario).into_iter().flat_map(|(_, variables)| variables);
    variables.filter(|it| it.value.is_none()).map(|it| it.name).collect()
}

/// The words and the variables of each `exec`.
pub(super) fn programs(scenario: &Scenario) -> Vec<(Vec<String>, Vec<Variable>)> {
    let plan = Plan::of(scenario);
    Vec::from_iter(plan.iter().filter_map(|entry| match &entry.action {
        Action::Exec { words, variables, .. } => Some((words.clone(), variables.clone())),
        _ => None,
    }))
}

fn protect(paths: &mut dyn Iterator<Item = &Path>) -> Result<(), CommandError> {
    paths.filter(|path| path.is_file()).try_for_each(|path| used_files::protect(path, ROLE))
}
