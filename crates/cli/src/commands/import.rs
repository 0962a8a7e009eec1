//! `rcsim import`.

use std::path::Path;

use crate::commands::{doctor, logs};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{ComposeArguments, ComposeFileArguments, FuzzerArguments, ImportKind};
use crate::input::source::{self, ScenarioSource, of_compose_file, of_fuzzer_file};
use crate::output::terminal::Terminal;

/// Prints the imported scenario, or writes it to a file.
pub(crate) fn import(kind: &ImportKind, terminal: &Terminal) -> Result<Exit, CommandError> {
    let (imported, out) = match kind {
        ImportKind::Compose(ComposeArguments { file, out, compose }) => {
            let out = out.open()?;
            let name = file.clone().unwrap_or_else(|| ".".to_owned());
            let source = match Path::new(&name).is_dir() {
                true => ScenarioSource {
                    name,
                    text: String::new(),
                    imported: None,
                    defaults: Vec::new(),
                    has_binaries: false,
                },
                false => source::find_file(Path::new(&name))?,
            };
            (of_compose_file(&source, compose, terminal)?, out)
        }
        ImportKind::Fuzzer(FuzzerArguments { file, out }) => {
            let out = out.open()?;
            (of_fuzzer_file(&source::find_file(file)?, &ComposeFileArguments::default(), terminal)?, out)
        }
        ImportKind::Nodes(arguments) => return doctor::import(arguments, terminal),
        ImportKind::Logs(arguments) => return logs::import(arguments, terminal),
    };
    match out {
        None => terminal.scenario(&imported.text)?,
        Some(out) => out.write_scenario(&imported.text)?,
    }
    Ok(Exit::Done)
}
