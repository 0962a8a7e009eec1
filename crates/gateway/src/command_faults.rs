//! Faults that a command of a real client triggers: `{ "when": { "command": "INCR" }, "lose-reply": true }`.
//!
//! A fault strikes when a node has executed the command, and its reply is about to reach the client.

use std::collections::{BTreeMap, VecDeque};
use std::fmt;

use rcsim_protocol::{Command, Reply};
use rcsim_report::{StoryLine, Symbol};
use serde_json::Value;

use crate::client_log::client_line;
use crate::command_filter::{ANY, CommandFilter, Request};
use crate::order::OrderedEntry;

/// The writes that may wait for long. They are always watched, because a fault may be ordered meanwhile.
const BLOCKING_WRITES: [&str; 9] =
    ["BLPOP", "BRPOP", "BLMOVE", "BLMPOP", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX", "BZMPOP", "XREADGROUP"];
/// The number of commands of a transaction that are looked at. A MULTI that was refused would never end otherwise.
const MAX_QUEUED: usize = 10_000;

/// The faults that wait for a command, and the commands in flight that may trigger one.
#[derive(Debug, Default)]
pub(crate) struct CommandFaults {
    waiting: Vec<CommandFault>,
    /// The requests whose reply was lost, and which no client has sent again.
    unanswered: Vec<Request>,
    connections: BTreeMap<u32, WatchedConnection>,
}

/// A fault that waits for a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CommandFault {
    filter: CommandFilter,
    /// The number of matching commands that must still be executed.
    remaining: u64,
    loses_reply: bool,
    /// A timeline entry, in which `it` is the node that has executed the command.
    entry: Option<Value>,
}

#[derive(Debug, Default)]
struct WatchedConnection {
    /// The commands since MULTI; `None` outside of a transaction.
    queued: Option<Vec<Command>>,
    /// The watched requests, each after the number of its reply.
    in_flight: VecDeque<(usize, Request)>,
    /// The number of the next reply. Replies are only counted while a request is watched.
    next_reply: usize,
}

/// The consequences of a reply.
#[derive(Debug, Default)]
pub(crate) struct Triggered {
    /// The client gets no reply, and its connection is closed.
    pub(crate) loses_reply: bool,
    pub(crate) entries: Vec<OrderedEntry>,
    pub(crate) lines: Vec<StoryLine>,
}

impl CommandFault {
    /// The order `lose-reply`.
    pub(crate) fn losing_reply(command: &str, key: Option<&str>) -> CommandFault {
        let filter = match (CommandFilter::named(command), key) {
            (filter, Some(prefix)) if command == ANY => filter.with_key_prefix(prefix),
            (filter, Some(key)) => filter.with_key(key),
            (filter, None) => filter,
        };
        CommandFault { filter, remaining: 1, loses_reply: true, entry: None }
    }

    /// Reads an order that has `when.command`; `Ok(None)` for any other order.
    pub(crate) fn of(order: &Value) -> Result<Option<CommandFault>, String> {
        let (Some((filter, remaining)), Some(keys)) = (CommandFilter::of(order)?, order.as_object()) else {
            return Ok(None);
        };
        let mut entry = keys.clone();
        entry.remove("when");
        let loses_reply = entry.remove("lose-reply").map_or(Some(false), |flag| flag.as_bool());
        let fault = CommandFault {
            filter,
            remaining,
            loses_reply: loses_reply.ok_or("\"lose-reply\" must be true or false")?,
            entry: (!entry.is_empty()).then_some(Value::Object(entry)),
        };
        match fault.loses_reply || fault.entry.is_some() {
            true => Ok(Some(fault)),
            false => Err(
                "add an action, such as \"lose-reply\": true, \"reply\": \"-TRYAGAIN\" or \"crash\": \"it\""
                    .to_owned(),
            ),
        }
    }

    /// Its timeline entry, if `node` executes the command.
    pub(crate) fn entry_for(&self, node: &str) -> Option<OrderedEntry> {
        let mut entry = self.entry.clone()?;
        replace_it(&mut entry, node);
        Some(OrderedEntry::of(entry))
    }
}

impl fmt::Display for CommandFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut json = self.entry.clone().unwrap_or_default();
        (json["when"], json["lose-reply"]) = (self.filter.to_json(self.remaining), self.loses_reply.into());
        json.fmt(f)
    }
}

impl CommandFaults {
    pub(crate) fn add(&mut self, fault: CommandFault) {
        self.waiting.push(fault);
    }

    /// Looks at commands that are sent to a node; the client expects `earlier_replies` before theirs.
    pub(crate) fn watch(&mut self, connection: u32, earlier_replies: usize, commands: &[Command]) {
        let watched = self.connections.entry(connection).or_default();
        let watches_all = !self.waiting.is_empty() || !self.unanswered.is_empty();
        for (reply, command) in (watched.next_reply + earlier_replies..).zip(commands) {
            let queued = watched.follow_transaction(command);
            let may_block = BLOCKING_WRITES.iter().any(|name| command.is(0, name));
            if !watches_all && !may_block {
                continue;
            }
            let request = Request { command: command.clone(), queued };
            let is_awaited = self.waiting.iter().any(|fault| fault.filter.may_trigger(&request));
            if may_block || is_awaited || self.unanswered.contains(&request) {
                watched.in_flight.push_back((reply, request));
            }
        }
    }

    /// Whether the replies on a connection have to be looked at.
    pub(crate) fn expects_replies(&self, connection: u32) -> bool {
        self.connections.get(&connection).is_some_and(|watched| !watched.in_flight.is_empty())
    }

    /// Forgets the commands in flight on a connection that is closed.
    pub(crate) fn forget_connection(&mut self, connection: u32) {
        self.connections.remove(&connection);
    }

    /// Looks at a reply of `node` that is about to be passed on.
    pub(crate) fn note_reply(&mut self, connection: u32, reply: &Reply, node: &str, at_ns: u64) -> Triggered {
        let mut triggered = Triggered::default();
        let answered =
            self.connections.get_mut(&connection).and_then(|watched| watched.take_request_of(reply));
        // A redirected, refused or queued command was not executed.
        let Some(request) = answered.filter(|_| !reply.is_error() && *reply != Reply::simple("QUEUED"))
        else {
            return triggered;
        };
        if let Some(index) = self.unanswered.iter().position(|lost| *lost == request) {
            self.unanswered.remove(index);
            let what = format!("send {} again, so it is executed twice", beginning(&request.command));
            triggered.lines.push(client_line(
                at_ns,
                Symbol::Down,
                what,
                "its first reply was lost".to_owned(),
            ));
        }
        for fault in self.waiting.iter_mut().filter(|fault| fault.filter.triggers(&request, reply)) {
            fault.remaining -= 1;
        }
        for fault in self.waiting.extract_if(.., |fault| fault.remaining == 0) {
            triggered.loses_reply |= fault.loses_reply;
            triggered.entries.extend(fault.entry_for(node));
        }
        if triggered.loses_reply {
            let what = format!("lose the reply to {}", beginning(&request.command));
            let why = format!("{node} has executed it; the connection is closed");
            triggered.lines.push(client_line(at_ns, Symbol::Fault, what, why));
            self.unanswered.push(request);
        }
        triggered
    }
}

impl WatchedConnection {
    /// Notes a command that is sent. For EXEC it returns the commands of the transaction.
    fn follow_transaction(&mut self, command: &Command) -> Vec<Command> {
        match &mut self.queued {
            None if command.is(0, "MULTI") => self.queued = Some(Vec::new()),
            Some(_) if command.is(0, "EXEC") => return self.queued.take().unwrap_or_default(),
            Some(_) if command.is(0, "DISCARD") || command.is(0, "RESET") => self.queued = None,
            Some(queued) if queued.len() < MAX_QUEUED => queued.push(command.clone()),
            _ => {}
        }
        Vec::new()
    }

    /// Counts a reply, and returns the request that it answers if that is watched.
    fn take_request_of(&mut self, reply: &Reply) -> Option<Request> {
        let (number, _) = self.in_flight.front().filter(|_| !matches!(reply, Reply::Push(_)))?;
        self.next_reply += 1;
        if *number < self.next_reply { self.in_flight.pop_front().map(|(_, request)| request) } else { None }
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
