//! `rcsim check`: validates scenario files. Diagnostics are printed to standard error, the result of each file to
//! standard output.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use rcsim_protocol::SharedSort;
use rcsim_report::checks::{Check, FailedCheck};
use rcsim_scenario::{Diagnostic, Diagnostics, Severity};
use serde_json::{Value, json};

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{CheckArguments, CheckFormat, ComposeFileArguments};
use crate::input::{compose, source};
use crate::output::checks;
use crate::output::terminal::Terminal;

/// Validates all files and folders; fails if any file has an error.
pub(crate) fn check(arguments: &CheckArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let mut files = Vec::new();
    for path in &arguments.paths {
        let before = files.len();
        collect(path, &mut files, &mut BTreeSet::new())?;
        files.extend((files.len() == before && compose::is_project(path)).then(|| path.clone()));
    }
    if files.is_empty() {
        return Err(CommandError::Message("the given paths contain no .json file".to_owned()));
    }
    let mut checked = Vec::new();
    for file in &files {
        let file = CheckedFile::of(file, terminal)?;
        let is_shown = file.state() == ERROR || terminal.level.is_some();
        if is_shown && arguments.format == CheckFormat::Human {
            terminal.result(&format!("{:<7}  {}\n", file.state(), file.name))?;
        }
        checked.push(file);
    }
    let exit = if checked.iter().any(|file| file.state() == ERROR) { Exit::Usage } else { Exit::Done };
    match arguments.format {
        CheckFormat::Human => {}
        CheckFormat::Json => {
            let files = Value::from_iter(checked.iter().map(CheckedFile::to_json));
            terminal.exact(&format!("{}\n", json!({ "exit": exit.code(), "files": files })))?;
        }
        CheckFormat::Junit | CheckFormat::Github => {
            let is_junit = arguments.format == CheckFormat::Junit;
            let all = Vec::from_iter(checked.iter().flat_map(|file| file.checks(is_junit)));
            terminal.exact(&checks::written(is_junit, "rcsim check", &all))?;
        }
    }
    Ok(exit)
}

const ERROR: &str = "error";
const NOT_IMPORTED: &str = "the file cannot be imported: see the messages on standard error";

struct CheckedFile {
    name: String,
    /// `None` if it has another format, and cannot be imported.
    diagnostics: Option<Diagnostics>,
}

impl CheckedFile {
    /// Reads the file, and prints its diagnostics.
    fn of(path: &Path, terminal: &Terminal) -> Result<CheckedFile, CommandError> {
        let name = path.display().to_string();
        let found = found(path)?;
        let for_programs = ComposeFileArguments { needs_standalone_servers: true, ..Default::default() };
        let mut options = ComposeFileArguments::default();
        if is_project_without_cluster(&found, &for_programs) {
            terminal.note(&format!(
                "{name} has no cluster, so it is checked as `rcsim test` reads it; `rcsim run` needs a program with it"
            ));
            options = for_programs;
        }
        let text = match source::readable(found, &options, terminal) {
            Err(CommandError::AlreadyPrinted) => return Ok(CheckedFile { name, diagnostics: None }),
            text => text?,
        };
        let (_, diagnostics) = source::diagnosed(&text, &rcsim_runner::vocabulary(), &[]);
        source::show(&diagnostics, terminal);
        Ok(CheckedFile { name, diagnostics: Some(diagnostics) })
    }

    /// `ok`, `warning` or `error`.
    fn state(&self) -> &'static str {
        let Some(diagnostics) = &self.diagnostics else { return ERROR };
        diagnostics.iter().map(|diagnostic| diagnostic.severity).min().map_or("ok", severity_word)
    }

    fn checks(&self, is_junit: bool) -> Vec<Check> {
        if let Some(diagnostics) = &self.diagnostics {
            return checks::of_file(is_junit, &self.name, diagnostics);
        }
        let failure = FailedCheck {
            kind: "import".to_owned(),
            message: NOT_IMPORTED.to_owned(),
            details: String::new(),
        };
        let name = self.name.clone();
        vec![Check { file: Some(name.clone()), name, failure: Some(failure), ..Check::default() }]
    }

    fn to_json(&self) -> Value {
        let messages = match &self.diagnostics {
            Some(all) => Value::from_iter(all.iter().map(|diagnostic| message_json(all, diagnostic))),
            None => json!([{ "severity": ERROR, "message": NOT_IMPORTED }]),
        };
        json!({ "file": self.name, "state": self.state(), "messages": messages })
    }
}

fn message_json(all: &Diagnostics, diagnostic: &Diagnostic) -> Value {
    let (file, line, column) = all.position(diagnostic);
    json!({
        "severity": severity_word(diagnostic.severity),
        "code": diagnostic.code.id,
        "message": diagnostic.message,
        "help": diagnostic.help,
        "file": file,
        "line": line,
        "column": column,
        "pointer": diagnostic.pointer,
    })
}

const fn severity_word(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => ERROR,
        Severity::Warning => "warning",
    }
}

/// Whether the source is a Compose project whose servers are all standalone. Nothing is printed.
fn is_project_without_cluster(found: &source::ScenarioSource, options: &ComposeFileArguments) -> bool {
    if !source::has_services(&found.text) && !Path::new(&found.name).is_dir() {
        return false;
    }
    let (imported, _) = compose::import(&found.name, &found.text, options);
    imported.is_some_and(|it| it.scenario.cluster.is_absent())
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
