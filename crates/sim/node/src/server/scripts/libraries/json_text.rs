//! The Lua library `cjson`: its settings and its encoder.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use mlua::{Lua, Result, Table, Value};

use super::arguments::{LuaArguments, array_index, as_number, kind};
use super::{add, json_reader::read};
use crate::server::scripts::interpreter::{check_output, count_steps, memory_of};
use crate::server::scripts::memory::ScriptMemory;
use crate::text::numbers::format_general;

/// The encoding of NaN and the infinities, which JSON lacks.
#[derive(Clone, Copy, Debug, PartialEq)]
enum UnknownNumber {
    Refused,
    Written,
    Null,
}

/// The settings of `cjson`. Each script starts with the defaults.
#[derive(Clone, Copy, Debug)]
struct JsonSettings {
    /// Whether a sparse array is encoded as an object; otherwise it is an error.
    converts_sparse: bool,
    /// An array is sparse if its highest index exceeds its number of elements times this ratio.
    sparse_ratio: usize,
    /// An array whose highest index is at most this never counts as sparse.
    sparse_from: usize,
    encode_depth: usize,
    decode_depth: usize,
    digits: usize,
    keeps_buffer: bool,
    encode_unknown: UnknownNumber,
    decodes_unknown: bool,
}

const AT_START: JsonSettings = JsonSettings {
    converts_sparse: false,
    sparse_ratio: 2,
    sparse_from: 10,
    encode_depth: 1000,
    decode_depth: 1000,
    digits: 14,
    keeps_buffer: true,
    encode_unknown: UnknownNumber::Refused,
    decodes_unknown: true,
};

/// The settings shared by the functions of one `cjson` instance.
#[derive(Clone, Debug)]
pub(in crate::server::scripts) struct SharedJsonSettings(Arc<Mutex<JsonSettings>>);

impl SharedJsonSettings {
    pub(in crate::server::scripts) fn reset(&self) {
        *self.lock() = AT_START;
    }

    fn lock(&self) -> MutexGuard<'_, JsonSettings> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Default for SharedJsonSettings {
    fn default() -> SharedJsonSettings {
        SharedJsonSettings(Arc::new(Mutex::new(AT_START)))
    }
}

/// Selects one numeric setting.
type NumberField = fn(&mut JsonSettings) -> &mut usize;

/// The maximum precision of encoded numbers, in digits.
const MOST_DIGITS: usize = 14;

pub(super) fn library(lua: &Lua, settings: &SharedJsonSettings) -> Result<Table> {
    let json = lua.create_table()?;
    let shared = settings.clone();
    add(lua, &json, "encode", move |given| {
        require_one_argument(given)?;
        let mut encoder =
            Encoder { given, settings: *shared.lock(), bytes: Vec::new(), memory: memory_of(given.lua) };
        if let Some(Err(error)) = given.get(1).map(|value| encoder.write(value, 0)) {
            count_steps(given.lua, encoder.bytes.len() as u64 / super::CODED_BYTES_PER_STEP)?;
            return Err(error);
        }
        given.lua.create_string(encoder.bytes)
    })?;
    let shared = settings.clone();
    add(lua, &json, "decode", move |given| {
        require_one_argument(given)?;
        let text = given.text(1)?;
        let settings = *shared.lock();
        read(given, &text.as_bytes(), settings.decode_depth, settings.decodes_unknown)
    })?;
    add_settings(lua, &json, settings)?;
    add(lua, &json, "new", |given| library(given.lua, &SharedJsonSettings::default()))?;
    json.raw_set("null", Value::NULL)?;
    json.raw_set("_NAME", "cjson")?;
    json.raw_set("_VERSION", "2.1.0")?;
    Ok(json)
}

fn require_one_argument(given: &LuaArguments<'_>) -> Result<()> {
    if given.len() == 1 { Ok(()) } else { Err(given.bad(1, "expected 1 argument")) }
}

/// Adds the configuration functions of `cjson`. Each sets its value if given one, and returns the current value.
fn add_settings(lua: &Lua, json: &Table, settings: &SharedJsonSettings) -> Result<()> {
    let numbers: [(_, _, NumberField); 3] = [
        ("encode_max_depth", i32::MAX as usize, |settings| &mut settings.encode_depth),
        ("decode_max_depth", i32::MAX as usize, |settings| &mut settings.decode_depth),
        ("encode_number_precision", MOST_DIGITS, |settings| &mut settings.digits),
    ];
    for (name, most, field) in numbers {
        let settings = settings.clone();
        add(lua, json, name, move |given| set_number(given, 1, 1, most, field(&mut settings.lock())))?;
    }
    let shared = settings.clone();
    add(lua, json, "encode_keep_buffer", move |given| {
        set_boolean(given, 1, &mut shared.lock().keeps_buffer)
    })?;
    let shared = settings.clone();
    add(lua, json, "decode_invalid_numbers", move |given| {
        set_boolean(given, 1, &mut shared.lock().decodes_unknown)
    })?;
    let shared = settings.clone();
    add(lua, json, "encode_invalid_numbers", move |given| {
        let unknown = &mut shared.lock().encode_unknown;
        match given.get(1) {
            None | Some(Value::Nil) => {}
            Some(Value::Boolean(truth)) => {
                *unknown = if *truth { UnknownNumber::Written } else { UnknownNumber::Refused };
            }
            Some(Value::String(text)) if *text.as_bytes() == *b"null" => *unknown = UnknownNumber::Null,
            Some(Value::String(text)) if *text.as_bytes() == *b"on" => *unknown = UnknownNumber::Written,
            Some(Value::String(text)) if *text.as_bytes() == *b"off" => *unknown = UnknownNumber::Refused,
            Some(other) => {
                let text = other.to_string()?;
                return Err(given.bad(1, format_args!("invalid option '{text}'")));
            }
        }
        Ok(match unknown {
            UnknownNumber::Refused => Value::Boolean(false),
            UnknownNumber::Written => Value::Boolean(true),
            UnknownNumber::Null => Value::String(given.lua.create_string("null")?),
        })
    })?;
    let shared = settings.clone();
    add(lua, json, "encode_sparse_array", move |given| {
        let settings = &mut *shared.lock();
        let most = i32::MAX as usize;
        Ok((
            set_boolean(given, 1, &mut settings.converts_sparse)?,
            set_number(given, 2, 0, most, &mut settings.sparse_ratio)?,
            set_number(given, 3, 0, most, &mut settings.sparse_from)?,
        ))
    })
}

fn set_number(
    given: &LuaArguments<'_>,
    number: usize,
    least: usize,
    most: usize,
    field: &mut usize,
) -> Result<usize> {
    if given.has(number) {
        let wanted = usize::try_from(given.integer(number)?).ok();
        *field = wanted
            .filter(|wanted| (least..=most).contains(wanted))
            .ok_or_else(|| given.bad(number, format_args!("expected integer between {least} and {most}")))?;
    }
    Ok(*field)
}

fn set_boolean(given: &LuaArguments<'_>, number: usize, field: &mut bool) -> Result<bool> {
    match given.get(number) {
        None | Some(Value::Nil) => {}
        Some(Value::Boolean(truth)) => *field = *truth,
        Some(Value::String(text)) if *text.as_bytes() == *b"on" => *field = true,
        Some(Value::String(text)) if *text.as_bytes() == *b"off" => *field = false,
        Some(other) => {
            let text = other.to_string()?;
            return Err(given.bad(number, format_args!("invalid option '{text}'")));
        }
    }
    Ok(*field)
}

struct Encoder<'a> {
    given: &'a LuaArguments<'a>,
    settings: JsonSettings,
    bytes: Vec<u8>,
    memory: ScriptMemory,
}

impl Encoder<'_> {
    fn write(&mut self, value: &Value, depth: usize) -> Result<()> {
        check_output("JSON", self.bytes.len(), self.memory)?;
        match value {
            Value::Nil => self.bytes.extend(b"null"),
            Value::LightUserData(address) if address.0.is_null() => self.bytes.extend(b"null"),
            Value::Boolean(truth) => self.bytes.extend(truth.to_string().as_bytes()),
            Value::String(text) => self.write_text(&text.as_bytes())?,
            Value::Integer(number) => self.write_number(*number as f64)?,
            Value::Number(number) => self.write_number(*number)?,
            Value::Table(table) => self.write_table(table, depth + 1)?,
            other => {
                let kind = kind(Some(other));
                return Err(self.refusal(format_args!("{kind}: type not supported")));
            }
        }
        Ok(())
    }

    fn refusal(&self, text: impl std::fmt::Display) -> mlua::Error {
        self.given.error(format_args!("Cannot serialise {text}"))
    }

    fn write_text(&mut self, text: &[u8]) -> Result<()> {
        self.bytes.push(b'"');
        for &byte in text {
            match byte {
                b'"' | b'\\' | b'/' => self.bytes.extend([b'\\', byte]),
                0x08 => self.bytes.extend(b"\\b"),
                b'\t' => self.bytes.extend(b"\\t"),
                b'\n' => self.bytes.extend(b"\\n"),
                0x0c => self.bytes.extend(b"\\f"),
                b'\r' => self.bytes.extend(b"\\r"),
                0..=0x1f | 0x7f => {
                    check_output("JSON", self.bytes.len(), self.memory)?;
                    self.bytes.extend(format!("\\u{byte:04x}").as_bytes());
                }
                _ => self.bytes.push(byte),
            }
        }
        self.bytes.push(b'"');
        Ok(())
    }

    fn write_number(&mut self, number: f64) -> Result<()> {
        let text = match (number.is_finite(), self.settings.encode_unknown) {
            (true, _) => format_general(number, self.settings.digits),
            (false, UnknownNumber::Refused) => return Err(self.refusal("number: must not be NaN or Inf")),
            (false, UnknownNumber::Null) => "null".to_owned(),
            (false, UnknownNumber::Written) if number.is_nan() => "nan".to_owned(),
            (false, UnknownNumber::Written) => format_general(number, self.settings.digits),
        };
        self.bytes.extend(text.as_bytes());
        Ok(())
    }

    fn write_table(&mut self, table: &Table, depth: usize) -> Result<()> {
        if depth > self.settings.encode_depth {
            return Err(self.given.error(format_args!("Cannot serialise, excessive nesting ({depth})")));
        }
        match self.list_length(table)? {
            Some(length) => {
                self.bytes.push(b'[');
                for place in 1..=length {
                    if place > 1 {
                        self.bytes.push(b',');
                    }
                    self.write(&table.raw_get(place)?, depth)?;
                }
                self.bytes.push(b']');
            }
            None => {
                self.bytes.push(b'{');
                for (index, pair) in table.pairs::<Value, Value>().enumerate() {
                    let (key, value) = pair?;
                    if index > 0 {
                        self.bytes.push(b',');
                    }
                    self.write_key(&key)?;
                    self.write(&value, depth)?;
                }
                self.bytes.push(b'}');
            }
        }
        Ok(())
    }

    fn write_key(&mut self, key: &Value) -> Result<()> {
        match (key, as_number(key)) {
            (Value::String(text), _) => self.write_text(&text.as_bytes())?,
            (_, Some(number)) => {
                self.bytes.push(b'"');
                self.write_number(number)?;
                self.bytes.push(b'"');
            }
            _ => {
                let kind = kind(Some(key));
                return Err(self.refusal(format_args!("{kind}: table key must be a number or string")));
            }
        }
        self.bytes.push(b':');
        Ok(())
    }

    /// The length of a table that is encoded as a JSON array; `None` for an object or an empty table.
    fn list_length(&self, table: &Table) -> Result<Option<usize>> {
        let mut length = 0;
        let mut elements = 0;
        for pair in table.pairs::<Value, Value>() {
            let Some(place) = array_index(&pair?.0) else { return Ok(None) };
            length = length.max(place);
            elements += 1;
        }
        let settings = self.settings;
        let is_sparse = settings.sparse_ratio > 0
            && length > elements * settings.sparse_ratio
            && length > settings.sparse_from;
        match (is_sparse, settings.converts_sparse) {
            (true, false) => Err(self.refusal("table: excessively sparse array")),
            (true, true) => Ok(None),
            _ => Ok((length > 0).then_some(length)),
        }
    }
}
