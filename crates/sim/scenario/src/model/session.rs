//! Several commands for a connection that stays open.

use std::fmt;

use super::{CommandLine, OpenQuote, Target};
use crate::keys::{object, required, with_default};
use crate::table::NAME;

object! {
    /// The commands of one entry for a named connection. Each node has its own connection of that name.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct Session = "session" {
        /// The nodes that receive the commands.
        pub node: Target = required("node", r#""n1""#),
        /// The name of the connection.
        pub name: String = required("name", r#""a""#).of(NAME),
        /// The commands, each split into words as in `cli`. An empty list closes the connection.
        pub lines: Vec<String> = required("commands", r#"["MULTI", "SET k 'a b'"]"#),
        /// Whether its writes to a server binary can explain a client's lost write in the same slot. If not, it must
        /// leave the clients' keys alone. The entry that opens the connection decides.
        pub is_tracked: bool = with_default("tracked", "true", "false"),
    } also {
        /// Whether the scenario writes it as a `command` that begins with `session:NAME`. Reports and `"of"` then count it
        /// as a `command`.
        pub is_spelled_as_command: bool,
    }
}

impl Session {
    /// A session that is tracked, as it is by default.
    pub fn new(node: Target, name: &str, lines: Vec<String>) -> Session {
        Session { node, name: name.to_owned(), lines, is_tracked: true, is_spelled_as_command: false }
    }

    /// The commands, split into words as by a shell.
    pub fn commands(&self) -> impl Iterator<Item = Result<CommandLine, OpenQuote>> {
        self.lines.iter().map(|line| CommandLine::new(line))
    }
}

impl fmt::Display for Session {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lines = Vec::from_iter(self.lines.iter().map(|line| line.replace('\n', "\\n")));
        match lines.is_empty() {
            true => write!(formatter, "the end of the session {}", self.name),
            false => write!(formatter, "{} (session {})", lines.join("; "), self.name),
        }
    }
}
