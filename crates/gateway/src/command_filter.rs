//! The commands that get an injected reply: `"when": { "command": "INCR", "key": "visits", "nth": 2 }`.

use rcsim::internal::keys_of;
use rcsim_protocol::Command;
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
        let key = &self.key;
        let nth = Some(nth).filter(|nth| *nth != 1);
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
