//! Converts a Docker Compose or valkey-fuzzer file to the text of a scenario.

use std::path::Path;

use rcsim_import::compose::{IgnoredKey, Imported};
use rcsim_import::fuzzer::{import_fuzzer, is_fuzzer_file};
use rcsim_protocol::SharedSort;
use rcsim_report::escape::in_line;
use rcsim_scenario::Diagnostics;

use super::{ImportedFile, ScenarioSource, show};
use crate::exit::CommandError;
use crate::input::arguments::ComposeFileArguments;
use crate::input::compose;
use crate::output::terminal::Terminal;

/// The text of a scenario, if the source is a file of another format: a file of valkey-fuzzer is recognised by its
/// contents, and any other YAML file is taken for a compose file. Prints errors and ignored parts.
pub(super) fn converted(
    source: &ScenarioSource,
    arguments: &ComposeFileArguments,
    terminal: &Terminal,
) -> Option<Result<ScenarioSource, CommandError>> {
    if is_fuzzer_file(&source.text) {
        return Some(of_fuzzer_file(source, arguments, terminal));
    }
    let is_yaml = |end: &std::ffi::OsStr| ["yml", "yaml"].iter().any(|known| end.eq_ignore_ascii_case(known));
    let path = Path::new(&source.name);
    let is_folder = source.text.is_empty() && path.is_dir();
    // A pipe has no extension.
    let is_compose = is_folder
        || has_services(&source.text)
        || !arguments.files.is_empty()
        || path.extension().is_some_and(is_yaml);
    is_compose.then(|| of_compose_file(source, arguments, terminal))
}

/// Warns of options for compose files if the source is none.
pub(super) fn warn_of_compose_options(
    source: &ScenarioSource,
    arguments: &ComposeFileArguments,
    terminal: &Terminal,
) {
    if source.imported.as_ref().is_some_and(|file| file.is_compose) {
        return;
    }
    let options = [
        ("file", arguments.files.iter().any(|file| *file != source.name)),
        ("profile", !arguments.profile.is_empty()),
        ("create", arguments.create),
        ("cluster", arguments.cluster.is_some()),
    ];
    for (option, _) in options.iter().filter(|(_, is_given)| *is_given) {
        terminal
            .warning(&format!("--{option} has no effect on {}, which is not a compose file", source.name));
    }
}

/// Whether the text has the key that marks a compose file.
pub(crate) fn has_services(text: &str) -> bool {
    text.lines().any(|line| line.starts_with("services:"))
}

pub(crate) fn of_fuzzer_file(
    source: &ScenarioSource,
    arguments: &ComposeFileArguments,
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    let (mut imported, diagnostics) = import_fuzzer(&source.text, &source.name);
    if let Some(imported) = imported.as_mut()
        && !arguments.has_real_passwords()
    {
        imported.replace_passwords(&arguments.changes);
    }
    scenario_text(source, imported, diagnostics, false, terminal)
}

pub(crate) fn of_compose_file(
    source: &ScenarioSource,
    arguments: &ComposeFileArguments,
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    let (imported, diagnostics) = compose::import(&source.name, &source.text, arguments);
    scenario_text(source, imported, diagnostics, true, terminal)
}

fn scenario_text(
    source: &ScenarioSource,
    imported: Option<Imported>,
    diagnostics: Diagnostics,
    is_compose: bool,
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    show(&diagnostics, terminal);
    let imported = imported.ok_or(CommandError::AlreadyPrinted)?;
    if !imported.ignored.is_empty() {
        terminal.note("ignored, because it does not affect the simulation:");
        if terminal.level.is_some() {
            terminal.aside(&list(&imported.ignored));
        }
    }
    for note in &imported.notes {
        terminal.note(note);
    }
    let text = imported.scenario.to_json();
    let imported = Some(ImportedFile {
        creation: imported.creation,
        conditions: imported.conditions,
        is_compose,
        local_ports: imported.local_ports,
        placeholders: imported.placeholders,
        program_start: rcsim_scenario::Span::ZERO,
    });
    Ok(ScenarioSource {
        name: source.name.clone(),
        text,
        imported,
        defaults: Vec::new(),
        has_binaries: false,
    })
}

/// Lists what was ignored, by file, with the line of the first occurrence.
fn list(ignored: &[IgnoredKey]) -> String {
    let mut files: Vec<&str> = Vec::new();
    for ignored in ignored {
        if !files.contains(&ignored.file.as_str()) {
            files.push(&ignored.file);
        }
    }
    let of_file = |file: &str| {
        let mut here: Vec<&IgnoredKey> = ignored.iter().filter(|ignored| ignored.file == file).collect();
        here.shared_sort_by_key(|ignored| ignored.line);
        let named: Vec<String> =
            here.iter().map(|ignored| format!("{} (line {})", ignored.what, ignored.line)).collect();
        format!("  {}\n", in_line(&format!("{file}: {}", named.join(", "))))
    };
    files.into_iter().map(of_file).collect()
}
