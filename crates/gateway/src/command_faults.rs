//! Faults that a command of a real client triggers: `{ "when": { "command": "INCR" }, "lose-reply": true }`.
//!
//! A fault strikes when a node has executed the command, and its reply is about to reach the client.

use rcsim_protocol::{Command, Reply};
use rcsim_report::{StoryLine, Symbol};
use serde_json::Value;

use crate::client_log::client_line;

/// The faults that wait for a command, and the commands in flight that may trigger one.
#[derive(Debug, Default)]
pub(crate) struct CommandFaults {
    waiting: Vec<CommandFault>,
    /// The commands whose reply was lost, and which no client has sent again.
    unanswered: Vec<Command>,
    in_flight: Vec<WatchedCommand>,
}

/// A fault that waits for a command.
#[derive(Clone, Debug)]
pub(crate) struct CommandFault {
    name: String,
    key: Option<String>,
    /// The number of matching commands that must still be executed.
    remaining: u64,
    loses_reply: bool,
    /// A timeline entry, in which `it` is the node that has executed the command.
    entry: Option<Value>,
}

#[derive(Debug)]
struct WatchedCommand {
    connection: u32,
    /// The number of replies that come before its own.
    earlier_replies: usize,
    command: Command,
}

/// The consequences of a reply.
#[derive(Debug, Default)]
pub(crate) struct Triggered {
    /// The client gets no reply, and its connection is closed.
    pub(crate) loses_reply: bool,
    pub(crate) entries: Vec<Value>,
    pub(crate) lines: Vec<StoryLine>,
}

impl CommandFault {
    /// Reads an order that has `when.command`; `Ok(None)` for any other order.
    pub(crate) fn of(order: &Value) -> Result<Option<CommandFault>, String> {
        let (Some(when), Some(keys)) = (order["when"].as_object(), order.as_object()) else {
            return Ok(None);
        };
        let Some(command) = when.get("command") else { return Ok(None) };
        if let Some(other) = when.keys().find(|key| !["command", "key", "nth"].contains(&key.as_str())) {
            return Err(format!(
                "\"{other}\" cannot be combined with \"command\"; only \"key\" and \"nth\" can"
            ));
        }
        let text =
            |value: &Value, name| value.as_str().map(str::to_owned).ok_or(format!("\"{name}\" must be text"));
        let nth = when.get("nth").map_or(Some(1), Value::as_u64).filter(|nth| *nth > 0);
        let mut entry = keys.clone();
        entry.remove("when");
        let loses_reply = entry.remove("lose-reply").map_or(Some(false), |flag| flag.as_bool());
        let fault = CommandFault {
            name: text(command, "command")?,
            key: when.get("key").map(|key| text(key, "key")).transpose()?,
            remaining: nth.ok_or("\"nth\" must be a whole number of at least 1")?,
            loses_reply: loses_reply.ok_or("\"lose-reply\" must be true or false")?,
            entry: (!entry.is_empty()).then_some(Value::Object(entry)),
        };
        match fault.loses_reply || fault.entry.is_some() {
            true => Ok(Some(fault)),
            false => Err("add an action, such as \"lose-reply\": true or \"crash\": \"it\"".to_owned()),
        }
    }

    /// Its timeline entry, if `node` executes the command.
    pub(crate) fn entry_for(&self, node: &str) -> Option<Value> {
        let mut entry = self.entry.clone()?;
        replace_it(&mut entry, node);
        Some(entry)
    }

    fn matches(&self, command: &Command) -> bool {
        let has_key = |key: &String| command.words().skip(1).any(|word| word == key.as_bytes());
        command.is(0, &self.name) && self.key.as_ref().is_none_or(has_key)
    }
}

impl CommandFaults {
    pub(crate) fn add(&mut self, fault: CommandFault) {
        self.waiting.push(fault);
    }

    /// Whether commands have to be looked at.
    pub(crate) fn is_watching(&self) -> bool {
        !self.waiting.is_empty() || !self.unanswered.is_empty()
    }

    /// Looks at commands that are sent to a node; the client expects `earlier_replies` before theirs.
    pub(crate) fn watch(&mut self, connection: u32, earlier_replies: usize, commands: &[Command]) {
        for (earlier_replies, command) in (earlier_replies..).zip(commands) {
            if self.unanswered.contains(command) || self.waiting.iter().any(|fault| fault.matches(command)) {
                self.in_flight.push(WatchedCommand { connection, earlier_replies, command: command.clone() });
            }
        }
    }

    /// Whether replies have to be looked at.
    pub(crate) fn expects_replies(&self) -> bool {
        !self.in_flight.is_empty()
    }

    /// Forgets the commands in flight on a connection that is closed.
    pub(crate) fn forget_connection(&mut self, connection: u32) {
        self.in_flight.retain(|watched| watched.connection != connection);
    }

    /// Looks at a reply of `node` that is about to be passed on.
    pub(crate) fn note_reply(&mut self, connection: u32, reply: &Reply, node: &str, at_ns: u64) -> Triggered {
        let mut triggered = Triggered::default();
        let Some(command) = self.take_command_of(connection, reply) else { return triggered };
        // A redirected, refused or queued command was not executed.
        if reply.is_error() || *reply == Reply::simple("QUEUED") {
            return triggered;
        }
        if let Some(index) = self.unanswered.iter().position(|lost| *lost == command) {
            self.unanswered.remove(index);
            let what = format!("send {} again, so it is executed twice", beginning(&command));
            triggered.lines.push(client_line(
                at_ns,
                Symbol::Down,
                what,
                "its first reply was lost".to_owned(),
            ));
        }
        self.waiting
            .iter_mut()
            .filter(|fault| fault.matches(&command))
            .for_each(|fault| fault.remaining -= 1);
        for fault in self.waiting.extract_if(.., |fault| fault.remaining == 0) {
            triggered.loses_reply |= fault.loses_reply;
            triggered.entries.extend(fault.entry_for(node));
        }
        if triggered.loses_reply {
            let what = format!("lose the reply to {}", beginning(&command));
            let why = format!("{node} has executed it; the connection is closed");
            triggered.lines.push(client_line(at_ns, Symbol::Fault, what, why));
            self.unanswered.push(command);
        }
        triggered
    }

    /// Counts a reply, and returns the command that it answers if that is watched.
    fn take_command_of(&mut self, connection: u32, reply: &Reply) -> Option<Command> {
        if matches!(reply, Reply::Push(_)) {
            return None;
        }
        let index =
            self.in_flight.iter().position(|it| it.connection == connection && it.earlier_replies == 0);
        let answered = index.map(|index| self.in_flight.remove(index).command);
        for watched in self.in_flight.iter_mut().filter(|watched| watched.connection == connection) {
            watched.earlier_replies = watched.earlier_replies.saturating_sub(1);
        }
        answered
    }
}

/// The name of a command and its first argument, unless that may be a password or a whole script.
fn beginning(command: &Command) -> String {
    let length = if ["AUTH", "HELLO", "EVAL"].iter().any(|name| command.is(0, name)) { 1 } else { 2 };
    command.words().take(length).map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ")
}

/// Replaces the target `it` in an entry, also in `replica-of:it`.
fn replace_it(value: &mut Value, node: &str) {
    match value {
        Value::String(text) if text == "it" || text.ends_with("-of:it") => {
            text.replace_range(text.len() - 2.., node)
        }
        Value::Array(elements) => elements.iter_mut().for_each(|element| replace_it(element, node)),
        Value::Object(keys) => {
            keys.iter_mut().filter(|(key, _)| *key != "argv").for_each(|(_, inner)| replace_it(inner, node));
        }
        _ => {}
    }
}
