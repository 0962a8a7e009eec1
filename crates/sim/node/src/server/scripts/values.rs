//! Converts between RESP replies and Lua values.

use std::cell::Cell;

use mlua::{Lua, Result, Table, Value};
use rcsim_protocol::{Change, Reply, Version};

use super::interpreter::{check_output, text_of};
use super::memory::ScriptMemory;
use crate::text::numbers::{float_text, format_17g};

/// The maximum nesting depth of tables in a reply. Deeper nesting, or a table that contains itself, is an error.
const DEEPEST: usize = 1000;

/// The memory that a value in a reply uses in addition to its own bytes.
const VALUE_OVERHEAD: usize = 64;
/// Extra bytes charged for each table, because tables are slow to read: a table that contains itself twice then hits
/// the size limit in seconds.
const TABLE_OVERHEAD: usize = 448;

/// Converts a command's reply to the Lua value that the script receives.
pub(super) fn from_reply(lua: &Lua, reply: Reply, speaks_resp3: bool) -> Result<Value> {
    let text = |bytes: &[u8]| lua.create_string(bytes).map(Value::String);
    let named = |name: &str, value: Value| -> Result<Value> {
        let table = lua.create_table()?;
        table.raw_set(name, value)?;
        Ok(Value::Table(table))
    };
    let list = |items: &mut dyn Iterator<Item = Reply>| -> Result<Value> {
        let table = lua.create_table()?;
        for item in items {
            table.raw_push(from_reply(lua, item, speaks_resp3)?)?;
        }
        Ok(Value::Table(table))
    };
    match reply {
        Reply::Simple(said) => named("ok", text(said.as_bytes())?),
        Reply::Error(said) => named("err", text(said.as_bytes())?),
        Reply::Integer(number) => Ok(Value::Number(number as f64)),
        Reply::Bulk(bytes) => text(&bytes),
        Reply::Verbatim(said) if speaks_resp3 => {
            let verbatim = lua.create_table()?;
            verbatim.raw_set("format", "txt")?;
            verbatim.raw_set("string", &*said)?;
            named("verbatim_string", Value::Table(verbatim))
        }
        Reply::Double(digits) if speaks_resp3 => {
            named("double", Value::Number(digits.parse().unwrap_or(f64::NAN)))
        }
        Reply::Verbatim(said) | Reply::Double(said) => text(said.as_bytes()),
        Reply::Boolean(truth) if speaks_resp3 => Ok(Value::Boolean(truth)),
        Reply::Boolean(truth) => Ok(Value::Number(f64::from(u8::from(truth)))),
        Reply::Null | Reply::NullArray if speaks_resp3 => Ok(Value::Nil),
        Reply::Null | Reply::NullArray => Ok(Value::Boolean(false)),
        Reply::Map(pairs) if speaks_resp3 => {
            let map = lua.create_table()?;
            for (key, value) in pairs {
                map.raw_set(from_reply(lua, key, true)?, from_reply(lua, value, true)?)?;
            }
            named("map", Value::Table(map))
        }
        Reply::Set(items) if speaks_resp3 => {
            let set = lua.create_table()?;
            for item in items {
                set.raw_set(from_reply(lua, item, true)?, true)?;
            }
            named("set", Value::Table(set))
        }
        Reply::Map(pairs) => list(&mut pairs.into_iter().flat_map(|(key, value)| [key, value])),
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) => list(&mut items.into_iter()),
    }
}

/// Converts a script's return value to the client's reply.
pub(super) fn to_reply(value: &Value, version: Version, memory: ScriptMemory) -> Reply {
    let size = Size { bytes: Cell::new(0), most: memory.output() };
    let reply = value_to_reply(value, 0, version, &size);
    check_output("a reply", size.bytes.get(), memory)
        .map_or_else(|error| Reply::err(text_of(&error)), |()| reply)
}

/// The size of a reply so far, and its limit.
struct Size {
    bytes: Cell<usize>,
    most: usize,
}

/// Converts a Lua value to a reply, adding its bytes to `size`. Stops once `size` is over the limit.
fn value_to_reply(value: &Value, depth: usize, version: Version, size: &Size) -> Reply {
    if size.bytes.get() > size.most {
        return Reply::Null;
    }
    size.bytes.update(|it| it + VALUE_OVERHEAD + value.as_string().map_or(0, |text| text.as_bytes().len()));
    match value {
        Value::String(text) => Reply::Bulk(text.as_bytes().to_vec()),
        Value::Integer(number) => Reply::Integer(*number),
        Value::Number(number) => Reply::Integer(truncate_to_integer(*number)),
        // RESP2 has no booleans: true becomes 1, and false becomes null.
        Value::Boolean(true) => Reply::Integer(1),
        Value::Table(_) if depth == DEEPEST => Reply::err("reached lua stack limit"),
        Value::Table(table) => table_to_reply(table, depth + 1, version, size),
        _ => Reply::Null,
    }
}

/// Truncates a float to an integer. NaN and out-of-range values give `i64::MIN`, as on x86.
fn truncate_to_integer(number: f64) -> i64 {
    let fits = (-9_223_372_036_854_775_808.0..9_223_372_036_854_775_808.0).contains(&number);
    if fits { number as i64 } else { i64::MIN }
}

/// Converts a table by its special field (`err`, `ok`, `map` …), or else as an array up to the first nil.
fn table_to_reply(table: &Table, depth: usize, version: Version, size: &Size) -> Reply {
    size.bytes.update(|it| it + TABLE_OVERHEAD);
    let inner = |value: &Value| value_to_reply(value, depth, version, size);
    let field = |name: &str| {
        let value = table.raw_get::<Value>(name).unwrap_or(Value::Nil);
        size.bytes.update(|it| it + value.as_string().map_or(0, |text| text.as_bytes().len()));
        value
    };
    if let Value::String(error) = field("err") {
        return Reply::error(one_line(&error.to_string_lossy()));
    }
    if let Value::String(status) = field("ok") {
        return Reply::simple(one_line(&status.to_string_lossy()));
    }
    match field("double") {
        Value::Number(number) => return double_to_reply(number, version),
        Value::Integer(number) => return double_to_reply(number as f64, version),
        _ => {}
    }
    if let Value::Table(map) = field("map") {
        let pairs =
            map.pairs::<Value, Value>().filter_map(Result::ok).take_while(|_| size.bytes.get() <= size.most);
        return Reply::Map(pairs.map(|(key, value)| (inner(&key), inner(&value))).collect());
    }
    if let Value::Table(set) = field("set") {
        let items =
            set.pairs::<Value, Value>().filter_map(Result::ok).take_while(|_| size.bytes.get() <= size.most);
        return Reply::Set(items.map(|(item, _)| inner(&item)).collect());
    }
    if let Value::String(number) = field("big_number") {
        return Reply::bulk(one_line(&number.to_string_lossy()));
    }
    if let Value::Table(verbatim) = field("verbatim_string")
        && let Ok(Value::String(text)) = verbatim.raw_get("string")
    {
        return Reply::verbatim(text.to_string_lossy().clone());
    }
    let items =
        table.sequence_values::<Value>().filter_map(Result::ok).take_while(|_| size.bytes.get() <= size.most);
    Reply::Array(items.map(|item| inner(&item)).collect())
}

fn double_to_reply(number: f64, version: Version) -> Reply {
    let is_short = version.has(Change::ScoresAreShort);
    let text = if is_short { float_text(number, version) } else { format_17g(number) };
    Reply::Double(text.into())
}

/// Replaces line breaks with spaces: a RESP status or error must be one line.
pub(super) fn one_line(text: &str) -> String {
    text.replace(['\r', '\n'], " ")
}
