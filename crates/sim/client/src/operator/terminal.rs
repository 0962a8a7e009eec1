//! Input and output of redis-cli: a terminal if there are typed lines, otherwise empty standard input.
//!
//! Rules: CL-8. Typed lines are echoed, and typing takes time, so that the cluster can react between two lines.
//! Colours are not printed.

use std::collections::VecDeque;

use crate::program::Shell;

/// The time that a person needs to read a prompt and type a line.
const LINE_NS: u64 = 1_000_000_000;

/// The input and output of a program.
#[derive(Clone, Debug)]
pub(crate) struct CliTerminal {
    shell: Shell,
    lines: VecDeque<String>,
    is_interactive: bool,
}

impl CliTerminal {
    /// `typed` are the lines that the user types; without any, standard input is empty.
    pub(crate) fn new(shell: Shell, typed: &[String]) -> CliTerminal {
        CliTerminal { shell, lines: typed.iter().cloned().collect(), is_interactive: !typed.is_empty() }
    }

    /// Reads lines from a pipe, which takes no time and echoes nothing.
    pub(crate) fn piped(shell: Shell, input: &str) -> CliTerminal {
        CliTerminal { shell, lines: input.lines().map(str::to_owned).collect(), is_interactive: false }
    }

    pub(crate) fn shell(&self) -> &Shell {
        &self.shell
    }

    /// Whether a user types.
    pub(crate) fn is_interactive(&self) -> bool {
        self.is_interactive
    }

    /// Prints text without a newline.
    pub(crate) fn print(&self, text: &str) {
        self.shell.print(text);
    }

    /// Prints a line.
    pub(crate) fn line(&self, text: &str) {
        self.shell.print(&format!("{text}\n"));
    }

    /// Prints a line to standard error.
    pub(crate) fn print_error(&self, text: &str) {
        self.shell.print_error(&format!("{text}\n"));
    }

    /// Whether there is more input.
    pub(crate) fn has_more(&self) -> bool {
        !self.lines.is_empty()
    }

    /// The next typed line; `None` at the end of the input.
    pub(crate) async fn typed(&mut self) -> Option<String> {
        let line = self.lines.pop_front()?;
        if self.is_interactive {
            self.shell.sleep(LINE_NS).await;
            self.line(&line);
        }
        Some(line)
    }

    /// Asks for confirmation; only `yes` is accepted (CL-8).
    pub(crate) async fn confirms(&mut self, question: &str) -> bool {
        self.print(question);
        // redis-cli reads four bytes and compares three of them.
        self.typed().await.is_some_and(|line| line.starts_with("yes"))
    }
}
