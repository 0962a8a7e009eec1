//! Orders that wait for a command of a real client: `{ "when": { "command": "INCR" }, "lose-reply": true }`.
//!
//! They become timeline entries, as in a scenario. Unlike an entry, an order may have `lose-reply` beside another action,
//! and `it` where an entry needs a node's name.

use std::fmt;

use rcsim::internal::Internals;
use rcsim_observe::{ActionKind, EventKind, LoggedRequest, RequestNotice};
use rcsim_protocol::passwords::find_in_words;
use rcsim_report::Symbol;
use rcsim_scenario::RequestMoment;
use serde_json::{Value, json};

use crate::Gateway;
use crate::client_log::client_line;
use crate::command_filter::{ANY, without_nulls};
use crate::control::Started;
use crate::order::{Defaults, OrderedEntry};
use crate::timed_orders::EventCounts;

const LOSE_REPLY: &str = ActionKind::LoseReply.word();
/// The nodes of these keys are fixed when their entry is read, so such an entry is only added once its command has come.
const FIXED_KEYS: [&str; 2] = ["rollout", "old-address-of"];

/// The ordered entries whose command has not come.
#[derive(Debug, Default)]
pub(crate) struct AwaitedCommands {
    /// The id of each, with the entry that it stands in for.
    entries: Vec<(String, Option<Value>)>,
    /// As at the latest command. If that triggers a fault, `until` counts from there.
    events: EventCounts,
    /// How many faults had started when the entries were last looked at.
    started: Option<u64>,
}

/// An order with `when.command`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CommandFault(Value);

impl CommandFault {
    /// The order `lose-reply`.
    pub(crate) fn losing_reply(command: &str, key: Option<&str>) -> CommandFault {
        let selector = if command == ANY { "key-prefix" } else { "key" };
        CommandFault(
            json!({ "when": without_nulls(json!({ "command": command, selector: key })), LOSE_REPLY: true }),
        )
    }

    /// `None` for any other order.
    pub(crate) fn of(order: &Value) -> Option<CommandFault> {
        order["when"].get("command").map(|_| CommandFault(order.clone()))
    }

    fn into_entries(self) -> Vec<Value> {
        let mut entry = self.0;
        // An order that never fires gets the warning that no fault was met.
        if entry.get("must-fire").is_none() {
            entry["must-fire"] = false.into();
        }
        let is_other_action =
            |key: &String| key == "rollout" || key != LOSE_REPLY && ActionKind::from_word(key).is_some();
        let loses_reply = entry.get(LOSE_REPLY).and_then(Value::as_bool);
        match entry.as_object_mut() {
            Some(keys) if loses_reply.is_some() && keys.keys().any(is_other_action) => {
                keys.shift_remove(LOSE_REPLY)
            }
            _ => return vec![entry],
        };
        if loses_reply == Some(false) {
            return vec![entry];
        }
        let loss = json!({ "when": entry["when"], LOSE_REPLY: true, "must-fire": false });
        // After the loss there would be no reply to wait for.
        entry["when"]["moment"] = RequestMoment::BeforeReply.word().into();
        vec![loss, entry]
    }
}

impl fmt::Display for CommandFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Gateway {
    pub(crate) fn await_command(&mut self, fault: CommandFault) -> Result<Started, String> {
        let entries: Vec<_> = fault.into_entries().into_iter().map(with_stand_in).collect();
        let any_node = self.members().next().map_or("", |place| self.name_of(place));
        // If one is wrong, none is added.
        for (entry, later) in &entries {
            for entry in later.iter().map(|it| naming(any_node, it.clone())).chain([entry.clone()]) {
                self.read_entry(&OrderedEntry::of(entry), Defaults::default())?;
            }
        }
        for (entry, later) in entries {
            let index = self.simulation.world().plan().len();
            let counted_from = self.timed_orders.counted_from();
            let only_loses_reply = entry.get(LOSE_REPLY).is_some();
            let added = self.add_entry(OrderedEntry::of(entry));
            // It is no fault yet.
            self.timed_orders.count_from(counted_from);
            added?;
            if !only_loses_reply {
                self.awaited_commands.entries.push((self.simulation.world().plan()[index].id.clone(), later));
            }
        }
        self.note_events_before_command();
        Ok(Started::default())
    }

    pub(crate) fn note_events_before_command(&mut self) {
        self.follow_triggered_entries();
        if !self.awaited_commands.entries.is_empty() {
            self.awaited_commands.events = EventCounts::of(&self.simulation);
        }
    }

    /// Does the gateway's part for the entries whose command has come.
    pub(crate) fn follow_triggered_entries(&mut self) {
        let awaited = &mut self.awaited_commands;
        let started = || self.simulation.event_counts().get(EventKind::FaultStarted.name()).copied();
        if awaited.entries.is_empty() || awaited.started == started() {
            return;
        }
        awaited.started = started();
        for fault in self.simulation.faults().into_iter().filter(|it| !it.executions.is_empty()) {
            let awaited = &mut self.awaited_commands;
            let Some(index) = awaited.entries.iter().position(|(id, _)| *id == fault.id) else { continue };
            self.timed_orders.count_from(awaited.events.clone());
            if let Some((entry, node)) =
                awaited.entries.remove(index).1.zip(fault.executions[0].targets.first())
                && let Err(why) = self.add_entry(OrderedEntry::of(naming(node, entry)))
            {
                let what = "trigger a fault that is not possible".to_owned();
                self.client_log.add_line(client_line(
                    self.simulation.now().as_nanos(),
                    Symbol::Down,
                    what,
                    why,
                ));
            }
        }
    }

    /// Adds the lost replies and the repeated commands to the story.
    pub(crate) fn tell_of_requests(&mut self) {
        for notice in self.simulation.with_client(self.external_client, |clients| clients.take_notices()) {
            let (symbol, what, why) = match notice {
                RequestNotice::ReplyLost(request) => {
                    self.client_log.note_lost_reply(request.connection);
                    let node = self.client_log.node_of(request.connection);
                    let why = format!("{node} has executed it; the connection is closed");
                    (Symbol::Fault, format!("lose the reply to {}", beginning(&request)), why)
                }
                RequestNotice::MayHaveRunAgain(request) => {
                    let what = format!(
                        "send {} again; if that is a retry, it is executed twice",
                        beginning(&request)
                    );
                    (Symbol::Down, what, "the reply to an equal command was lost".to_owned())
                }
                RequestNotice::RanAgain(request) => {
                    let what = format!("send {} again, so it is executed twice", beginning(&request));
                    (Symbol::Down, what, "its first reply was lost".to_owned())
                }
            };
            self.client_log.add_line(client_line(self.simulation.now().as_nanos(), symbol, what, why));
        }
    }
}

/// The entry that waits for the command, and the one to add after it. A PING to `it` reveals that node's name.
fn with_stand_in(mut entry: Value) -> (Value, Option<Value>) {
    let keys = entry.as_object_mut().filter(|keys| FIXED_KEYS.iter().any(|key| keys.contains_key(*key)));
    let Some(when) = keys.and_then(|keys| keys.shift_remove("when")) else { return (entry, None) };
    (json!({ "when": when, "command": { "node": "it", "argv": ["PING"] }, "must-fire": false }), Some(entry))
}

/// Replaces the target `it` in an entry, also in `replica-of:it`.
fn naming(node: &str, value: Value) -> Value {
    match value {
        Value::String(text) if text == "it" || text.ends_with("-of:it") => {
            format!("{}{node}", &text[..text.len() - 2]).into()
        }
        Value::Array(elements) => elements.into_iter().map(|it| naming(node, it)).collect(),
        Value::Object(keys) => keys.into_iter().map(|(key, it)| (key, naming(node, it))).collect(),
        other => other,
    }
}

/// The name of a command and its first argument, unless that may be a password or a whole script.
fn beginning(request: &LoggedRequest) -> String {
    let Some(command) = request.command() else { return String::new() };
    let words = Vec::from_iter(command.words().take(2).map(String::from_utf8_lossy));
    let is_shown = !command.is(0, "EVAL") && find_in_words(&words).is_empty();
    if is_shown { words.join(" ") } else { words[0].to_string() }
}
