//! `rcsim check`: validates scenario files. Diagnostics are printed to standard error, the result of each file to
//! standard output.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use rcsim_protocol::SharedSort;
use rcsim_report::checks::{Check, FailedCheck};
use rcsim_scenario::Severity;

use crate::arguments::{CheckArguments, CheckFormat};
use crate::exit::{CommandError, Exit};
use crate::terminal::Terminal;
use crate::{checks, compose, source};

/// Validates all files and folders; fails if any file has an error.
pub(crate) fn check(arguments: &CheckArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if let Some(id) = &arguments.explain {
        return explain(id, terminal);
    }
    let mut files = Vec::new();
    for path in &arguments.paths {
        let before = files.len();
        collect(path, &mut files, &mut BTreeSet::new())?;
        files.extend((files.len() == before && compose::is_project(path)).then(|| path.clone()));
    }
    if files.is_empty() {
        return Err(CommandError::Message("the given paths contain no .json file".to_owned()));
    }
    let (mut wrong, mut checks) = (0, Vec::new());
    for file in &files {
        let state = check_file(file, arguments.format, &mut checks, terminal)?;
        wrong += u32::from(state == "error");
        let is_shown = state == "error" || terminal.level.is_some();
        if is_shown && arguments.format == CheckFormat::Human {
            terminal.result(&format!("{state:<7}  {}\n", file.display()))?;
        }
    }
    if arguments.format != CheckFormat::Human {
        let is_junit = arguments.format == CheckFormat::Junit;
        terminal.exact(&checks::written(is_junit, "rcsim check", &checks))?;
    }
    Ok(if wrong == 0 { Exit::Done } else { Exit::Usage })
}

/// `ok`, `warning` or `error`. What is wrong is added to the checks.
fn check_file(
    path: &Path,
    format: CheckFormat,
    checks: &mut Vec<Check>,
    terminal: &Terminal,
) -> Result<&'static str, CommandError> {
    let name = path.display().to_string();
    let text = match source::readable(found(path)?, &Default::default(), terminal) {
        Err(CommandError::AlreadyPrinted) => {
            let message = "the file cannot be imported: see the messages on standard error".to_owned();
            let failure = Some(FailedCheck { kind: "import".to_owned(), message, details: String::new() });
            checks.push(Check { name: name.clone(), file: Some(name), failure, ..Check::default() });
            return Ok("error");
        }
        text => text?,
    };
    let (_, diagnostics) = source::diagnosed(&text, &rcsim_runner::vocabulary(), &[]);
    source::show(&diagnostics, terminal);
    checks.extend(checks::of_file(format == CheckFormat::Junit, &name, &diagnostics));
    Ok(match diagnostics.iter().map(|diagnostic| diagnostic.severity).min() {
        Some(Severity::Error) => "error",
        Some(Severity::Warning) => "warning",
        None => "ok",
    })
}

/// What `rcsim run` would run. A path that is not text can only be a file.
fn found(path: &Path) -> Result<source::ScenarioSource, CommandError> {
    path.to_str().map_or_else(|| source::read(path), |name| source::find(Some(name)))
}

/// Collects the file, or all `.json` files in a folder and its subfolders, sorted by name and without schemas.
/// A folder is read once, however many links lead to it.
fn collect(
    path: &Path,
    files: &mut Vec<PathBuf>,
    folders: &mut BTreeSet<PathBuf>,
) -> Result<(), CommandError> {
    if !path.is_dir() {
        files.push(path.to_owned());
        return Ok(());
    }
    let unreadable = |error| CommandError::Message(format!("cannot read {}: {error}", path.display()));
    if !folders.insert(path.canonicalize().map_err(unreadable)?) {
        return Ok(());
    }
    let entries = fs::read_dir(path).and_then(Iterator::collect::<Result<Vec<_>, _>>).map_err(unreadable)?;
    let mut inside: Vec<PathBuf> = entries.into_iter().map(|entry| entry.path()).collect();
    inside.shared_sort();
    for path in inside {
        let name = path.to_string_lossy();
        if path.is_dir() || (name.ends_with(".json") && !name.ends_with(".schema.json")) {
            collect(&path, files, folders)?;
        }
    }
    Ok(())
}

fn explain(id: &str, terminal: &Terminal) -> Result<Exit, CommandError> {
    let id = id.to_ascii_uppercase();
    if id == "ALL" {
        let line = |code: &rcsim_scenario::Code| format!("{}  {}. {}\n", code.id, code.title, code.why);
        terminal.result(&rcsim_scenario::CODES.iter().map(line).collect::<String>())?;
        return Ok(Exit::Done);
    }
    let Some(code) = rcsim_scenario::explain(&id) else {
        let ids = rcsim_scenario::CODES.iter().map(|code| code.id).collect::<Vec<_>>().join(", ");
        return Err(CommandError::Message(format!("there is no error code {id}; the codes are {ids}")));
    };
    terminal.result(&format!("{}: {}\n\n{}\n", code.id, code.title, code.why))?;
    Ok(Exit::Done)
}
