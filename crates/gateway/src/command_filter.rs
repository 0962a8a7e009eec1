//! The commands that an order waits for: `"when": { "command": "INCR", "key": "visits", "nth": 2 }`.

use rcsim::{keys_of, may_change_keys};
use rcsim_protocol::{Command, Reply};
use serde_json::{Value, json};

/// The name that stands for any write, or for any command with keys where a reply is injected.
pub(crate) const ANY: &str = "*";

/// Selects commands by their name and their keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CommandFilter {
    name: String,
    /// An argument that the command must have.
    key: Option<String>,
    /// The beginning of one of its keys.
    key_prefix: Option<String>,
}

/// A command that a client has sent.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Request {
    pub(crate) command: Command,
    /// For EXEC, the commands of its transaction.
    pub(crate) queued: Vec<Command>,
}

impl CommandFilter {
    pub(crate) fn named(name: &str) -> CommandFilter {
        CommandFilter { name: name.to_owned(), key: None, key_prefix: None }
    }

    pub(crate) fn with_key(self, key: &str) -> CommandFilter {
        CommandFilter { key: Some(key.to_owned()), ..self }
    }

    pub(crate) fn with_key_prefix(self, prefix: &str) -> CommandFilter {
        CommandFilter { key_prefix: Some(prefix.to_owned()), ..self }
    }

    /// The `when` of an order.
    pub(crate) fn to_json(&self, nth: u64) -> Value {
        let (key, nth) = (&self.key, Some(nth).filter(|nth| *nth != 1));
        without_nulls(json!({ "command": self.name, "key": key, "key-prefix": self.key_prefix, "nth": nth }))
    }

    /// Reads the `when` of an order, and returns its `nth` too. `Ok(None)` if it has no `command`.
    pub(crate) fn of(order: &Value) -> Result<Option<(CommandFilter, u64)>, String> {
        let Some(when) = order["when"].as_object() else { return Ok(None) };
        let text = |name: &str| {
            let value = when.get(name).map(|it| it.as_str().ok_or(format!("\"{name}\" must be text")));
            value.transpose().map(|text| text.map(str::to_owned))
        };
        let Some(name) = text("command")? else { return Ok(None) };
        if let Some(other) =
            when.keys().find(|key| !["command", "key", "key-prefix", "nth"].contains(&key.as_str()))
        {
            return Err(format!(
                "\"{other}\" cannot be combined with \"command\"; only \"key\", \"key-prefix\" and \"nth\" can"
            ));
        }
        let nth = when.get("nth").map_or(Some(1), Value::as_u64).filter(|nth| *nth > 0);
        let filter = CommandFilter { name, key: text("key")?, key_prefix: text("key-prefix")? };
        Ok(Some((filter, nth.ok_or("\"nth\" must be a whole number of at least 1")?)))
    }

    /// Whether a command that is about to be sent is meant.
    pub(crate) fn selects(&self, command: &Command) -> bool {
        let has_keys = || keys_of(command).is_some_and(|keys| !keys.is_empty());
        (if self.name == ANY { has_keys() } else { command.is(0, &self.name) }) && self.has_key(command)
    }

    /// Whether a request is meant if it is executed. The keys of EXEC are those of its transaction.
    pub(crate) fn may_trigger(&self, request: &Request) -> bool {
        let mut commands = std::iter::once(&request.command).chain(&request.queued);
        match self.name == ANY {
            true => commands.any(|it| keys_of(it).is_some() && may_change_keys(it) && self.has_key(it)),
            false => request.command.is(0, &self.name) && commands.any(|it| self.has_key(it)),
        }
    }

    /// Whether a request that was executed with this reply is meant.
    pub(crate) fn triggers(&self, request: &Request, reply: &Reply) -> bool {
        self.may_trigger(request) && (self.name != ANY || !shows_no_write(&request.command, reply))
    }

    fn has_key(&self, command: &Command) -> bool {
        let has_word = |key: &String| command.words().skip(1).any(|word| word == key.as_bytes());
        let has_prefix = |prefix: &String| {
            keys_of(command).into_iter().flatten().any(|key| key.starts_with(prefix.as_bytes()))
        };
        self.key.as_ref().is_none_or(has_word) && self.key_prefix.as_ref().is_none_or(has_prefix)
    }
}

pub(crate) fn without_nulls(mut object: Value) -> Value {
    object.as_object_mut().expect("an object").retain(|_, value| !value.is_null());
    object
}

/// Whether a reply says that nothing was written: a pop found nothing, or a condition or a watched key was in the way.
fn shows_no_write(command: &Command, reply: &Reply) -> bool {
    let returns_old_value = command.is(0, "GETSET")
        || (command.is(0, "SET") && (3..command.len()).any(|index| command.is(index, "GET")));
    let is_script = ["EVAL", "EVALSHA", "FCALL"].iter().any(|name| command.is(0, name));
    matches!(reply, Reply::Null | Reply::NullArray) && !returns_old_value && !is_script
}
