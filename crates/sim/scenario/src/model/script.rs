//! Shell scripts, which terminals run like `sh -c`.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use rcsim_protocol::version::ServerFamily;
use rcsim_shell::syntax::{CommandKind, List, Word, visit_commands};

use crate::code;
use crate::json::Json;
use crate::keys::KeyValue;
use crate::read::Reading;
use crate::source::TreeNode;
use crate::suggest::nearest;
use crate::table::ValueKind;

/// Servers that scripts start. Their nodes belong to the scenario and run from time 0.
pub const SERVERS: [&str; 4] = ["redis-server", "valkey-server", "redis-sentinel", "redis-stack-server"];

/// A comment line in imported scripts. Such a script may name unknown programs; calling one is still refused.
pub const LATE_LOOKUP: &str = "# rcsim: look up programs only when they are called";

/// The start of a comment line that gives a script a title for reports.
const TITLE: &str = "# rcsim: title: ";

/// The variable that names the node on whose machine a script is meant to run: there `localhost` is that node.
pub const NODE_VARIABLE: &str = "RCSIM_NODE";

/// A text as one word of a shell.
pub fn shell_quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}

/// A script, with the text that it was read from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Script {
    text: String,
    commands: Arc<List>,
}

/// An unsupported part of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScriptError {
    /// Which part of the text, in bytes; never empty unless the text ends too early.
    pub at: Range<usize>,
    /// What is wrong with it.
    pub message: String,
}

impl Script {
    /// Reads a script.
    ///
    /// # Errors
    /// The first part that breaks the grammar of a shell, or calls a program that is not simulated.
    pub fn new(text: &str) -> Result<Script, ScriptError> {
        let commands = rcsim_shell::parse(text)
            .map_err(|rcsim_shell::SyntaxError { at, message }| ScriptError { at, message })?;
        if let Some((word, name)) = unknown_program(&commands)
            && !text.lines().any(|line| line == LATE_LOOKUP)
        {
            return Err(ScriptError { at: word.at.clone(), message: refusal(&name) });
        }
        Ok(Script { text: text.to_owned(), commands: Arc::new(commands) })
    }

    /// A script that runs as if on the machine of a node, such as a hook in its pod. Reports call it by `title`.
    ///
    /// # Errors
    /// As [`Script::new`].
    pub fn on_node(node: &str, title: &str, text: &str) -> Result<Script, ScriptError> {
        let node = shell_quoted(node);
        Script::new(&format!("{TITLE}{title}\nexport NODE={node} {NODE_VARIABLE}={node}\n{text}"))
    }

    /// How reports call it.
    pub fn title(&self) -> String {
        let given = self.text.lines().next().and_then(|line| line.strip_prefix(TITLE));
        given.map_or_else(|| format!("sh -c \"{}\"", self.on_one_line()), str::to_owned)
    }

    /// Its text without line ends, for titles.
    pub fn on_one_line(&self) -> String {
        self.text.lines().map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ")
    }

    /// Its commands, in order.
    pub fn commands(&self) -> &Arc<List> {
        &self.commands
    }

    /// Whether it is written for bash: its first line says so.
    pub fn is_bash(&self) -> bool {
        self.text.lines().next().is_some_and(|line| line.starts_with("#!") && line.contains("bash"))
    }
}

/// The first program of a script that is not simulated.
fn unknown_program(commands: &List) -> Option<(&Word, String)> {
    let mut called = Vec::new();
    visit_commands(commands, &mut |name, _| called.push(name));
    // A file that it reads may define functions.
    if called.iter().any(|word| matches!(word.literal().as_deref(), Some("." | "source"))) {
        return None;
    }
    let functions = functions(commands);
    called.into_iter().find_map(|word| {
        let name = word.literal()?;
        let is_known = name.contains('/')
            || functions.contains(&name.as_str())
            || rcsim_shell::is_known(&name)
            || SERVERS.contains(&name.as_str())
            || ["valkey-sentinel", "docker-entrypoint.sh"].contains(&name.as_str())
            || ServerFamily::of_tool(&name).is_some();
        (!is_known).then_some((word, name))
    })
}

fn refusal(name: &str) -> String {
    let known = [
        "echo",
        "sleep",
        "until",
        "while",
        "for",
        "if",
        "done",
        "then",
        "redis-cli",
        "valkey-cli",
        "export",
        "grep",
    ];
    match nearest(name, known) {
        _ if name.contains('\u{a0}') => format!(
            "there is a no-break space before or in \"{}\", as copied from a web page: type a normal \
             space instead",
            name.replace('\u{a0}', " ").trim()
        ),
        Some(near) => format!("the program \"{name}\" is not simulated; did you mean \"{near}\"?"),
        None => format!("the program \"{name}\" is not simulated"),
    }
}

/// The names of the functions that a script defines at its top.
fn functions(commands: &List) -> Vec<&str> {
    let pipelines = commands.iter().flat_map(|statement| {
        std::iter::once(&statement.chain.first).chain(statement.chain.rest.iter().map(|(_, it)| it))
    });
    let names = pipelines.flat_map(|pipeline| &pipeline.commands).filter_map(|command| match &command.kind {
        CommandKind::Function(name, _) => Some(name.as_str()),
        _ => None,
    });
    names.collect()
}

impl fmt::Display for Script {
    /// As in the file.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

impl KeyValue for Script {
    const KIND: ValueKind = ValueKind::Lines;

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Script> {
        let text = String::read(node, kind, reading)?;
        let ScriptError { at, message } = match Script::new(&text) {
            Ok(script) => return Some(script),
            Err(error) => error,
        };
        let place = reading.diagnostics.place_in(node.place, &text, at);
        reading.diagnostics.error(code::BAD_VALUE, place, message).at(&node.pointer);
        None
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        self.text.write(kind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_calls_programs_that_are_simulated() {
        for text in [
            "until redis-cli -h a ping; do sleep 1; done",
            "wait_for() { sleep 1; }; wait_for a && valkey-cli --cluster check a:1",
            "redis-server --daemonize yes && echo $(hostname -i) | grep -q 1",
            "/scripts/more.sh",
            ". /lib.sh; a_function_of_it",
        ] {
            assert!(Script::new(text).is_ok(), "{text}");
        }
        for (text, part, message) in [
            ("echo a; rediscli ping", "rediscli", "did you mean \"redis-cli\"?"),
            ("echo a;\u{a0}redis-cli ping", "\u{a0}redis-cli", "no-break space"),
            ("if true; then python3 x.py; fi", "python3", "not simulated"),
            ("x=$(kubectl get)", "kubectl", "not simulated"),
            ("echo 'a", "'", "not closed"),
            ("", "", "missing"),
        ] {
            let error = Script::new(text).expect_err(text);
            assert_eq!(&text[error.at.clone()], part, "{text}: {}", error.message);
            assert!(error.message.contains(message), "{text}: {}", error.message);
        }
    }

    #[test]
    fn the_first_line_says_for_which_shell_it_is() {
        let script = |text| Script::new(text).expect("a script");
        assert!(script("#!/usr/bin/env bash\ntrue").is_bash());
        assert!(!script("#!/bin/sh\necho bash").is_bash() && !script("bash -c true").is_bash());
    }
}
