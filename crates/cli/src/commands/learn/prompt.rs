//! Reads what the reader of a lesson types: at a terminal with a line editor, otherwise line by line.

use std::io::{self, IsTerminal};

use rustyline::config::Configurer;
use rustyline::error::ReadlineError;
use rustyline::history::MemHistory;
use rustyline::{Config, Editor};

use crate::exit::CommandError;
use crate::output::terminal::{Ansi, Terminal};
use rcsim_report::{Paint, Style};

/// What came from the reader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PromptInput {
    /// A line.
    Line(String),
    /// The end of the input, or Ctrl-D.
    End,
    /// Ctrl-C.
    Interrupted,
}

pub(super) enum Prompt {
    /// With arrow keys, and the lines that were typed before.
    Editor(Box<Editor<(), MemHistory>>),
    /// Lines from a file or a program.
    Lines,
}

impl Prompt {
    pub(super) fn new() -> Result<Prompt, CommandError> {
        if !(io::stdin().is_terminal() && io::stdout().is_terminal()) {
            return Ok(Prompt::Lines);
        }
        crate::interrupt::remember_terminal_mode();
        let editor = Editor::with_history(Config::default(), MemHistory::new());
        let mut editor = editor.map_err(|error| failed(&error))?;
        editor.set_auto_add_history(true);
        Ok(Prompt::Editor(Box::new(editor)))
    }

    /// Shows what can be typed, and waits for a line.
    pub(super) fn read(&mut self, choices: &str, terminal: &Terminal) -> Result<PromptInput, CommandError> {
        let choices = format!("\n{}\n", Ansi.paint(Style::Dim, choices));
        match self {
            Prompt::Editor(editor) => {
                terminal.result(&choices)?;
                match editor.readline("> ") {
                    Ok(line) => Ok(PromptInput::Line(line)),
                    Err(ReadlineError::Eof) => Ok(PromptInput::End),
                    Err(ReadlineError::Interrupted) => Ok(PromptInput::Interrupted),
                    Err(error) => Err(failed(&error)),
                }
            }
            Prompt::Lines => {
                terminal.aside(&choices);
                let line = crate::input::input_line::read(&mut io::stdin().lock())
                    .map_err(|error| failed(&error))?;
                Ok(line.map_or(PromptInput::End, PromptInput::Line))
            }
        }
    }
}

fn failed(error: &dyn std::error::Error) -> CommandError {
    CommandError::Message(format!("cannot read the answer: {error}"))
}
