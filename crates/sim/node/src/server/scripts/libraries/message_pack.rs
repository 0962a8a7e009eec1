//! The Lua library `cmsgpack`: MessagePack encoding and decoding.

use mlua::{Error, Lua, MultiValue, Result, Table, Value};
use rcsim_protocol::{Change, Version};

use super::add;
use super::arguments::{LuaArguments, array_index, as_number, truncate};
use crate::server::scripts::interpreter::{check_output, memory_of};
use crate::server::scripts::memory::ScriptMemory;

/// Tables nested deeper than this are packed as nil.
const DEEPEST: usize = 16;

pub(super) fn library(lua: &Lua, version: Version) -> Result<Table> {
    let pack = lua.create_table()?;
    add(lua, &pack, "pack", |given| {
        if given.len() == 0 {
            return Err(given.bad(0, "MessagePack pack needs input."));
        }
        let mut bytes = Vec::new();
        for number in 1..=given.len() {
            given.get(number).map_or(Ok(()), |value| write(&mut bytes, value, 0, memory_of(given.lua)))?;
        }
        given.lua.create_string(bytes)
    })?;
    add(lua, &pack, "unpack", |given| unpack(given, None, 0))?;
    add(lua, &pack, "unpack_one", |given| {
        let offset = if given.has(2) { truncate(given.number(2)?) } else { 0 };
        unpack(given, Some(1), offset)
    })?;
    add(lua, &pack, "unpack_limit", |given| {
        let limit = truncate(given.number(2)?);
        let offset = if given.has(3) { truncate(given.number(3)?) } else { 0 };
        // With two zeros it behaves like `unpack`, and returns no offset.
        unpack(given, if (limit, offset) != (0, 0) { Some(limit) } else { None }, offset)
    })?;
    let copyright = match version.has(Change::TextsSayValkey) {
        false => "Copyright (C) 2012, Salvatore Sanfilippo",
        true => "Copyright (C) 2012, Redis Ltd.",
    };
    for (name, text) in [
        ("_NAME", "cmsgpack"),
        ("_VERSION", "lua-cmsgpack 0.4.0"),
        ("_COPYRIGHT", copyright),
        ("_DESCRIPTION", "MessagePack C implementation for Lua"),
    ] {
        pack.raw_set(name, text)?;
    }
    Ok(pack)
}

/// Writes the header of a string, array or map: a small length goes into the type byte, a larger one follows it.
fn write_length(bytes: &mut Vec<u8>, length: usize, small: (u8, usize), marks: [Option<u8>; 3]) {
    let [one, two, four] = marks;
    match (one, two, four) {
        _ if length < small.1 => bytes.push(small.0 | length as u8),
        (Some(mark), ..) if length <= 0xff => bytes.extend([mark, length as u8]),
        (_, Some(mark), _) if length <= 0xffff => {
            bytes.push(mark);
            bytes.extend((length as u16).to_be_bytes());
        }
        (.., mark) => {
            bytes.extend(mark);
            bytes.extend((length as u32).to_be_bytes());
        }
    }
}

fn write_integer(bytes: &mut Vec<u8>, number: i64) {
    let all = number.to_be_bytes();
    let (mark, length) = match number {
        -32..=127 => return bytes.push(number as u8),
        128..=0xff => (0xcc, 1),
        0x100..=0xffff => (0xcd, 2),
        0x1_0000..=0xffff_ffff => (0xce, 4),
        0x1_0000_0000.. => (0xcf, 8),
        -0x80.. => (0xd0, 1),
        -0x8000.. => (0xd1, 2),
        -0x8000_0000.. => (0xd2, 4),
        _ => (0xd3, 8),
    };
    bytes.push(mark);
    bytes.extend(&all[all.len() - length..]);
}

fn write_number(bytes: &mut Vec<u8>, number: f64) {
    let short = number as f32;
    if truncate(number) as f64 == number {
        write_integer(bytes, number as i64);
    } else if f64::from(short) == number {
        bytes.push(0xca);
        bytes.extend(short.to_be_bytes());
    } else {
        bytes.push(0xcb);
        bytes.extend(number.to_be_bytes());
    }
}

fn write(bytes: &mut Vec<u8>, value: &Value, depth: usize, memory: ScriptMemory) -> Result<()> {
    check_output("MessagePack", bytes.len(), memory)?;
    match value {
        Value::Boolean(truth) => bytes.push(0xc2 | u8::from(*truth)),
        Value::Integer(number) => write_integer(bytes, *number),
        Value::Number(number) => write_number(bytes, *number),
        Value::String(text) => {
            write_length(bytes, text.as_bytes().len(), (0xa0, 32), [Some(0xd9), Some(0xda), Some(0xdb)]);
            bytes.extend(&*text.as_bytes());
        }
        Value::Table(table) if depth < DEEPEST => write_table(bytes, table, depth + 1, memory)?,
        _ => bytes.push(0xc0),
    }
    Ok(())
}

fn write_table(bytes: &mut Vec<u8>, table: &Table, depth: usize, memory: ScriptMemory) -> Result<()> {
    let pairs: Vec<(Value, Value)> = table.pairs().collect::<Result<_>>()?;
    let is_list = pairs.iter().all(|(key, _)| array_index(key).is_some_and(|place| place <= pairs.len()));
    if is_list {
        write_length(bytes, pairs.len(), (0x90, 16), [None, Some(0xdc), Some(0xdd)]);
        return (1..=pairs.len()).try_for_each(|place| write(bytes, &table.raw_get(place)?, depth, memory));
    }
    write_length(bytes, pairs.len(), (0x80, 16), [None, Some(0xde), Some(0xdf)]);
    pairs.iter().try_for_each(|(key, value)| {
        write(bytes, key, depth, memory)?;
        write(bytes, value, depth, memory)
    })
}

/// Decodes all values, or at most `limit` starting at `offset`. With a limit, the first result is the next offset, or -1
/// at the end of the input.
fn unpack(given: &LuaArguments<'_>, limit: Option<i64>, offset: i64) -> Result<MultiValue> {
    let text = given.text(1)?;
    let bytes = text.as_bytes();
    // Error messages have only the lower 32 bits.
    let shown = offset as i32;
    if limit.is_some_and(|limit| limit < 0) || offset < 0 {
        // The real server prints the input's length here instead of the limit.
        return Err(given.error(format_args!(
            "Invalid request to unpack with offset of {shown} and limit of {}.",
            bytes.len()
        )));
    }
    if offset as usize > bytes.len() {
        return Err(
            given.error(format_args!("Start offset {shown} greater than input length {}.", bytes.len()))
        );
    }
    let mut reader = MessagePackReader { given, rest: &bytes[offset as usize..] };
    // The values wait in a table, because mlua runs out of handles for strings before a real server's stack is full.
    let decoded = given.lua.create_table()?;
    let mut count = 0;
    let arguments = if limit.is_some() { 1 } else { given.len() };
    while !reader.rest.is_empty() && limit.is_none_or(|limit| (count as i64) < limit) {
        decoded.raw_set(count + 1, reader.value(arguments + count)?)?;
        count += 1;
    }
    if limit.is_some() {
        given.check_stack(arguments + count + 1, "in function mp_unpack_full")?;
        decoded
            .raw_set(0, if reader.rest.is_empty() { -1 } else { (bytes.len() - reader.rest.len()) as i64 })?;
    }
    (usize::from(limit.is_none())..=count).map(|index| decoded.raw_get::<Value>(index)).collect()
}

/// A whole value, or the header of an array or map.
enum Item {
    Value(Value),
    Table(OpenTable),
}

/// An array or map whose elements are being read.
struct OpenTable {
    table: Table,
    is_map: bool,
    length: usize,
    filled: usize,
    /// The key of a map whose value comes next.
    key: Option<Value>,
}

impl OpenTable {
    fn add(&mut self, value: Value) -> Result<()> {
        if self.is_map && self.key.is_none() {
            self.key = Some(value);
            return Ok(());
        }
        self.filled += 1;
        match self.key.take() {
            None => self.table.raw_set(self.filled, value),
            Some(Value::Nil) => Err(Error::runtime("table index is nil")),
            Some(key) if as_number(&key).is_some_and(f64::is_nan) => {
                Err(Error::runtime("table index is NaN"))
            }
            Some(key) => self.table.raw_set(key, value),
        }
    }

    /// The places that it takes on the Lua stack of a real server: the table, and a key or index.
    fn slots(&self) -> usize {
        1 + usize::from(!self.is_map || self.key.is_some())
    }
}

struct MessagePackReader<'a> {
    given: &'a LuaArguments<'a>,
    rest: &'a [u8],
}

impl<'a> MessagePackReader<'a> {
    fn take(&mut self, length: usize) -> Result<&'a [u8]> {
        let (taken, rest) =
            self.rest.split_at_checked(length).ok_or_else(|| self.given.error("Missing bytes in input."))?;
        self.rest = rest;
        Ok(taken)
    }

    /// Reads a big-endian unsigned integer of `length` bytes.
    fn unsigned(&mut self, length: usize) -> Result<u64> {
        Ok(self.take(length)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    fn signed(&mut self, length: usize) -> Result<Value> {
        let unused = 64 - 8 * length as u32;
        Ok(Value::Integer((self.unsigned(length)? << unused) as i64 >> unused))
    }

    /// Reads a value while `slots` places of Lua's stack are taken. It does not recurse, because tables may be nested
    /// thousands deep.
    fn value(&mut self, mut slots: usize) -> Result<Value> {
        let mut parents: Vec<OpenTable> = Vec::new();
        let mut item = self.item(slots)?;
        loop {
            item = match item {
                Item::Table(open) if open.filled == open.length => Item::Value(Value::Table(open.table)),
                Item::Table(open) => {
                    slots += open.slots();
                    self.given.check_stack(slots, "in function mp_decode_to_lua_array")?;
                    parents.push(open);
                    self.item(slots)?
                }
                Item::Value(value) => {
                    let Some(mut parent) = parents.pop() else { return Ok(value) };
                    slots -= parent.slots();
                    parent.add(value)?;
                    Item::Table(parent)
                }
            };
        }
    }

    fn item(&mut self, slots: usize) -> Result<Item> {
        let mark = self.take(1)?[0];
        self.given.check_stack(
            slots + 1,
            "too many return values at once; use unpack_one or unpack_limit instead.",
        )?;
        let (is_map, length) = match mark {
            0x80..=0x9f => (mark < 0x90, usize::from(mark & 0xf)),
            0xdc..=0xdf => (mark >= 0xde, self.unsigned(2 << (mark & 1))? as usize),
            _ => return self.scalar(mark).map(Item::Value),
        };
        let table = self.given.lua.create_table()?;
        Ok(Item::Table(OpenTable { table, is_map, length, filled: 0, key: None }))
    }

    fn scalar(&mut self, mark: u8) -> Result<Value> {
        Ok(match mark {
            0x00..=0x7f => Value::Integer(i64::from(mark)),
            0xa0..=0xbf => self.text(usize::from(mark & 0x1f))?,
            0xc0 => Value::Nil,
            0xc2 | 0xc3 => Value::Boolean(mark == 0xc3),
            0xca => Value::Number(f64::from(f32::from_bits(self.unsigned(4)? as u32))),
            0xcb => Value::Number(f64::from_bits(self.unsigned(8)?)),
            // Real servers read an unsigned number of 64 bits as signed.
            0xcc..=0xcf => Value::Integer(self.unsigned(1 << (mark - 0xcc))?.cast_signed()),
            0xd0..=0xd3 => self.signed(1 << (mark - 0xd0))?,
            0xd9..=0xdb => {
                let length = self.unsigned(1 << (mark - 0xd9))? as usize;
                self.text(length)?
            }
            0xe0..=0xff => Value::Integer(i64::from(mark as i8)),
            _ => return Err(self.given.error("Bad data format in input.")),
        })
    }

    fn text(&mut self, length: usize) -> Result<Value> {
        let text = self.take(length)?;
        self.given.lua.create_string(text).map(Value::String)
    }
}
