//! A `command` entry that writes several commands to a connection which stays open.
//!
//! Its first argument is `session:NAME`, and each further one is a whole command.

use std::fmt;

use super::{Argument, CommandLine, OpenQuote};

const PREFIX: &str = "session:";

/// The commands of one entry for a named connection. Each node has its own connection of that name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Session<'a> {
    /// The name of the connection.
    pub name: &'a str,
    /// The commands, each as one line. Without any, the entry closes the connection.
    pub lines: &'a [Argument],
}

impl<'a> Session<'a> {
    /// A session whose name begins with this promises to leave the keys of the clients alone. A server binary shows only
    /// the slot of a write, so a write that is followed can explain the loss of any key of that slot.
    pub const UNFOLLOWED: &'static str = "random-";

    /// Reads the arguments of a `command` entry; `None` for a single command on a connection of its own.
    pub fn of(argv: &'a [Argument]) -> Option<Session<'a>> {
        let (Argument::Text(first), lines) = argv.split_first()? else { return None };
        Some(Session { name: first.strip_prefix(PREFIX)?, lines })
    }

    /// The arguments of a `command` entry with these lines.
    pub fn argv(name: &str, lines: impl IntoIterator<Item = String>) -> Vec<Argument> {
        [format!("{PREFIX}{name}")].into_iter().chain(lines).map(Argument::Text).collect()
    }

    /// The commands, split into words as by a shell.
    pub fn commands(&self) -> impl Iterator<Item = Result<CommandLine, OpenQuote>> + use<'a> {
        self.lines.iter().map(|line| CommandLine::new(&line.to_string()))
    }
}

impl fmt::Display for Session<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = Vec::from_iter(self.lines.iter().map(|line| line.to_string().replace('\n', "\\n")));
        match lines.is_empty() {
            true => write!(formatter, "the end of the session {}", self.name),
            false => write!(formatter, "{} (session {})", lines.join("; "), self.name),
        }
    }
}
