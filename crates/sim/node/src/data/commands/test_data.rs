//! The DEBUG subcommands with which tests manipulate the data.
//!
//! Rules: CM-37. Replies and values were compared with a running 7.0.15.

use rcsim_protocol::{Command, Reply};

use super::KeyContext;
use crate::data::keyspace::{KeyEntry, Value};
use crate::text::arguments::count;

/// DEBUG POPULATE: adds string keys in any slot without propagating them. Existing keys are kept.
pub(crate) fn populate(cx: &mut KeyContext<'_>, command: &Command) -> Result<(), Reply> {
    let keys = count(command, 2)?.unwrap_or(0);
    let size = count(command, 4)?.filter(|size| *size > 0);
    let prefix = command.word(3).unwrap_or(b"key");
    for number in 0..keys {
        let key = [prefix, format!(":{number}").as_bytes()].concat();
        if cx.keyspace.get(&key).is_none() {
            let mut value = format!("value:{number}").into_bytes();
            value.resize(size.unwrap_or(value.len()), 0);
            cx.keyspace.insert(&key, KeyEntry::without_ttl(Value::String(value.into())));
        }
    }
    Ok(())
}
