//! Orders that wait for a command of a real client: `{ "when": { "command": "INCR" }, "lose-reply": true }`.
//!
//! They become timeline entries, as in a scenario. Unlike an entry, an order may have `lose-reply` beside another action.

use std::fmt;

use rcsim_observe::{ActionKind, LoggedRequest, RequestNotice};
use rcsim_report::Symbol;
use rcsim_scenario::RequestMoment;
use serde_json::{Value, json};

use crate::Gateway;
use crate::client_log::client_line;
use crate::command_filter::{ANY, without_nulls};
use crate::control::Started;
use crate::order::{Defaults, OrderedEntry};

const LOSE_REPLY: &str = ActionKind::LoseReply.word();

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
        let entries: Vec<_> = fault.into_entries().into_iter().map(OrderedEntry::of).collect();
        // If one is wrong, none is added.
        entries.iter().try_for_each(|entry| self.read_entry(entry, Defaults::default()).map(drop))?;
        entries.into_iter().try_for_each(|entry| self.add_entry(entry).map(drop))?;
        Ok(Started::default())
    }

    /// Adds the lost replies and the repeated commands to the story.
    pub(crate) fn tell_of_requests(&mut self) {
        for notice in self.simulation.take_request_notices(self.external_client) {
            let (symbol, what, why) = match notice {
                RequestNotice::ReplyLost(request) => {
                    self.client_log.note_lost_reply(request.connection);
                    let node = self.client_log.node_of(request.connection);
                    let why = format!("{node} has executed it; the connection is closed");
                    (Symbol::Fault, format!("lose the reply to {}", beginning(&request)), why)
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

/// The name of a command and its first argument, unless that may be a password or a whole script.
fn beginning(request: &LoggedRequest) -> String {
    let Some(command) = request.command() else { return String::new() };
    let length = if ["AUTH", "HELLO", "EVAL"].iter().any(|name| command.is(0, name)) { 1 } else { 2 };
    command.words().take(length).map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ")
}
