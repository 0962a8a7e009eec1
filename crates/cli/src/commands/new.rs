//! `rcsim new`: creates a scenario from a template.

use std::fs::{self, File};
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use clap::ValueEnum;
use rcsim_report::long_line::command_lines;
use rcsim_report::shell;

use crate::exit::{CommandError, Exit};
use crate::input::arguments::{NewArguments, Question};
use crate::output::destination::cannot_write;
use crate::output::layout;
use crate::output::terminal::Terminal;

/// Stands for the name of the file in a template.
const FILE: &str = "FILE";

impl Question {
    /// The scenario. The first command in its comments answers the question.
    const fn template(self) -> &'static str {
        match self {
            Question::Failover => include_str!("new/failover.jsonc"),
            Question::Rollout => include_str!("new/rollout.jsonc"),
            Question::Zone => include_str!("new/zone.jsonc"),
            Question::NodeTimeout => include_str!("new/node-timeout.jsonc"),
            Question::Upgrade => include_str!("new/upgrade.jsonc"),
            Question::Buffers => include_str!("new/buffers.jsonc"),
            Question::Reshard => include_str!("new/reshard.jsonc"),
        }
    }

    /// Its name and its text.
    fn described(self) -> (String, String) {
        let value = self.to_possible_value().expect("no question is hidden");
        (value.get_name().to_owned(), value.get_help().map(ToString::to_string).unwrap_or_default())
    }
}

/// Writes the scenario, or lists the questions.
pub(crate) fn new(arguments: &NewArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let width = terminal.report_width();
    let Some(question) = arguments.question else {
        let rows = Question::value_variants().iter().map(|question| question.described());
        let rows: Vec<_> = rows.map(|(name, text)| (format!("rcsim new {name}"), text)).collect();
        terminal.result(&layout::two_columns(&rows, "", width))?;
        return Ok(Exit::Done);
    };
    let default = PathBuf::from(format!("{}.json", question.described().0));
    let path = match arguments.file.as_ref().or(arguments.out.as_ref()) {
        Some(path) if path == Path::new("-") => {
            terminal.exact(question.template())?;
            return Ok(Exit::Done);
        }
        Some(folder) if folder.is_dir() => folder.join(default),
        Some(path) => path.clone(),
        None => default,
    };
    let name = shell::quoted(&path.to_string_lossy());
    let text = question.template().replace(FILE, &name);
    create(&path, &text)?;
    let command = text.lines().find_map(|line| line.strip_prefix("//   ")).expect("a template has a command");
    let done =
        layout::paragraph(&format!("Wrote {name}. Change it to match your cluster, and then run:"), width);
    terminal.result(&format!("{done}{}\n", command_lines(command, "  ", width).join("\n")))?;
    Ok(Exit::Done)
}

/// Fails if anything has this name, even an empty file or a dangling link.
fn create(path: &Path, text: &str) -> Result<(), CommandError> {
    path.parent().map_or(Ok(()), fs::create_dir_all).map_err(|error| cannot_write(path, &error))?;
    let written = File::create_new(path).and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => CommandError::Message(format!(
            "{} already exists and is not overwritten; name another file, as in `rcsim new zone my.json`",
            path.display()
        )),
        _ => cannot_write(path, &error),
    })
}
