//! The Lua library `struct`: packing values into the binary layout of C structs.

use mlua::{Lua, MultiValue, Result, Table, Value};

use super::add;
use super::arguments::{LuaArguments, kind, truncate};
use crate::server::scripts::interpreter::{check_output, memory_of};

/// The maximum size of an integer field, in bytes.
const LARGEST: usize = 32;
/// The alignment that `!` without a number asks for.
const USUAL_ALIGNMENT: usize = 8;

/// One field of a format string.
#[derive(Clone, Copy, Debug, PartialEq)]
enum FormatField {
    Whole {
        size: usize,
        signed: bool,
    },
    Float,
    Double,
    /// A NUL-terminated string.
    Terminated,
    /// A string of this length; 0 means that the preceding number gives the length.
    Bytes(usize),
    Padding,
}

/// Parses a format string, and tracks the current byte order and alignment.
struct Layout<'a, 'f> {
    given: &'a LuaArguments<'a>,
    format: &'f [u8],
    is_little: bool,
    alignment: usize,
}

impl<'a, 'f> Layout<'a, 'f> {
    fn new(given: &'a LuaArguments<'a>, format: &'f [u8]) -> Layout<'a, 'f> {
        let format = format.split(|byte| *byte == 0).next().unwrap_or_default();
        Layout { given, format, is_little: true, alignment: 1 }
    }

    fn digits(&mut self) -> Result<Option<usize>> {
        let length = self.format.iter().take_while(|byte| byte.is_ascii_digit()).count();
        let (digits, rest) = self.format.split_at(length);
        self.format = rest;
        let digits = std::str::from_utf8(digits).expect("digits");
        let number = (length > 0).then(|| digits.parse::<i32>().map(|number| number as usize));
        number.transpose().map_err(|_| self.given.error("integral size overflow"))
    }

    fn whole(&mut self, usual: usize, signed: bool) -> Result<FormatField> {
        let size = self.digits()?.unwrap_or(usual);
        if size > LARGEST {
            return Err(self
                .given
                .error(format_args!("integral size {size} is larger than limit of {LARGEST}")));
        }
        Ok(FormatField::Whole { size, signed })
    }

    /// The next field, and the padding that aligns it after `length` bytes.
    fn next(&mut self, length: usize) -> Result<Option<(FormatField, usize)>> {
        while let [option, rest @ ..] = self.format {
            self.format = rest;
            let field = match option {
                b' ' => continue,
                b'>' | b'<' => {
                    self.is_little = *option == b'<';
                    continue;
                }
                b'!' => {
                    self.alignment = self.digits()?.unwrap_or(USUAL_ALIGNMENT);
                    if !self.alignment.is_power_of_two() {
                        return Err(self
                            .given
                            .error(format_args!("alignment {} is not a power of 2", self.alignment)));
                    }
                    continue;
                }
                b'b' | b'B' => FormatField::Whole { size: 1, signed: *option == b'b' },
                b'h' | b'H' => FormatField::Whole { size: 2, signed: *option == b'h' },
                b'l' | b'L' => FormatField::Whole { size: 8, signed: *option == b'l' },
                b'T' => FormatField::Whole { size: 8, signed: false },
                b'i' | b'I' => self.whole(4, *option == b'i')?,
                b'f' => FormatField::Float,
                b'd' => FormatField::Double,
                b's' => FormatField::Terminated,
                b'x' => FormatField::Padding,
                b'c' => FormatField::Bytes(self.digits()?.unwrap_or(1)),
                other => {
                    let option = char::from(*other);
                    return Err(self.given.bad(1, format_args!("invalid format option '{option}'")));
                }
            };
            let size = match field {
                FormatField::Whole { size, .. } => size,
                FormatField::Float => 4,
                FormatField::Double => 8,
                _ => 1,
            };
            let alignment = size.min(self.alignment);
            // Real servers treat every size as a power of 2, so a field of 3 bytes does not start at a multiple of 3.
            let mask = alignment.saturating_sub(1);
            let zeros = (alignment - (length & mask)) & mask;
            return Ok(Some((field, zeros)));
        }
        Ok(None)
    }

    /// Converts little-endian bytes to the format's byte order.
    fn ordered(&self, mut bytes: Vec<u8>) -> Vec<u8> {
        if !self.is_little {
            bytes.reverse();
        }
        bytes
    }
}

pub(super) fn library(lua: &Lua) -> Result<Table> {
    let structures = lua.create_table()?;
    add(lua, &structures, "pack", pack)?;
    add(lua, &structures, "unpack", unpack)?;
    add(lua, &structures, "size", |given| {
        let format = given.text(1)?;
        let format = format.as_bytes();
        let mut layout = Layout::new(given, &format);
        let mut length = 0_usize;
        while let Some((field, zeros)) = layout.next(length)? {
            let size = match field {
                FormatField::Whole { size, .. } => size,
                FormatField::Float => 4,
                FormatField::Double => 8,
                FormatField::Padding => 1,
                FormatField::Terminated => return Err(given.bad(1, "option 's' has no fixed size")),
                FormatField::Bytes(0) => return Err(given.bad(1, "option 'c0' has no fixed size")),
                FormatField::Bytes(size) => size,
            };
            length = length.saturating_add(zeros).saturating_add(size);
        }
        Ok(length)
    })?;
    Ok(structures)
}

fn pack(given: &LuaArguments<'_>) -> Result<mlua::LuaString> {
    let format = given.text(1)?;
    let format = format.as_bytes();
    let mut layout = Layout::new(given, &format);
    let mut bytes = Vec::new();
    let mut at = 2;
    while let Some((field, zeros)) = layout.next(bytes.len())? {
        check_output("a struct", bytes.len(), memory_of(given.lua))?;
        bytes.resize(bytes.len() + zeros, 0);
        let number = || {
            let number = given.get(at).and_then(|value| given.lua.coerce_number(value.clone()).ok()?);
            // A missing argument is reported as nil.
            let kind = kind(Some(given.get(at).unwrap_or(&Value::Nil)));
            number.ok_or_else(|| given.bad(at, format_args!("number expected, got {kind}")))
        };
        let text =
            || if given.has(at) { given.text(at) } else { Err(given.bad(at, "string expected, got nil")) };
        match field {
            FormatField::Padding => {
                bytes.push(0);
                continue;
            }
            FormatField::Whole { size, .. } => {
                // Bytes after the eighth are zero, also for a negative number.
                let mut whole = integer_bits(number()?).to_le_bytes().to_vec();
                whole.resize(size, 0);
                bytes.extend(layout.ordered(whole));
            }
            FormatField::Float => bytes.extend(layout.ordered((number()? as f32).to_le_bytes().to_vec())),
            FormatField::Double => bytes.extend(layout.ordered(number()?.to_le_bytes().to_vec())),
            FormatField::Terminated => {
                bytes.extend(&*text()?.as_bytes());
                bytes.push(0);
            }
            FormatField::Bytes(size) => {
                let text = text()?;
                let text = text.as_bytes();
                let size = if size == 0 { text.len() } else { size };
                let text = text.get(..size).ok_or_else(|| given.bad(at + 1, "string too short"))?;
                bytes.extend(text);
            }
        }
        at += 1;
    }
    given.lua.create_string(bytes)
}

fn unpack(given: &LuaArguments<'_>) -> Result<MultiValue> {
    let format = given.text(1)?;
    let data = given.text(2)?;
    let format = format.as_bytes();
    let data = data.as_bytes();
    let start = if given.has(3) { truncate(given.number(3)?) } else { 1 };
    if start == 0 {
        return Err(given.bad(3, "offset must be 1 or greater"));
    }
    // A negative offset wraps around to one after the end.
    let mut layout = Layout::new(given, &format);
    let mut at = start.wrapping_sub(1) as usize;
    if at > data.len() && !layout.format.is_empty() {
        return Err(given.bad(2, "data string too short"));
    }
    let mut values: Vec<Value> = Vec::new();
    while let Some((field, zeros)) = layout.next(at)? {
        given.check_stack(given.len() + values.len() + 2, "too many results")?;
        at += zeros;
        let rest = data.get(at..).unwrap_or_default();
        let take = |size: usize| match rest.get(..size) {
            Some(taken) if at <= data.len() => Ok(taken),
            _ => Err(given.bad(2, "data string too short")),
        };
        let (value, size) = match field {
            FormatField::Padding => (None, take(1)?.len()),
            FormatField::Whole { size, signed } => {
                let bytes = layout.ordered(take(size)?.to_vec());
                (Some(Value::Number(decode_integer(&bytes, signed))), size)
            }
            FormatField::Float => {
                let bytes = layout.ordered(take(4)?.to_vec());
                let number = f32::from_le_bytes(bytes.try_into().expect("four bytes"));
                (Some(Value::Number(f64::from(number))), 4)
            }
            FormatField::Double => {
                let bytes = layout.ordered(take(8)?.to_vec());
                let number = f64::from_le_bytes(bytes.try_into().expect("eight bytes"));
                (Some(Value::Number(number)), 8)
            }
            FormatField::Terminated => {
                let size = rest.iter().position(|byte| *byte == 0);
                let size = size.ok_or_else(|| given.error("unfinished string in data"))?;
                (Some(Value::String(given.lua.create_string(&rest[..size])?)), size + 1)
            }
            FormatField::Bytes(size) => {
                let size = match size {
                    0 => {
                        let before = values.pop().and_then(|value| given.lua.coerce_number(value).ok()?);
                        integer_bits(before.ok_or_else(|| given.error("format 'c0' needs a previous size"))?)
                            as usize
                    }
                    size => size,
                };
                (Some(Value::String(given.lua.create_string(take(size)?)?)), size)
            }
        };
        values.extend(value);
        at += size;
    }
    values.push(Value::Integer((at as i64).wrapping_add(1)));
    Ok(MultiValue::from_vec(values))
}

/// The 64 bits that a real server on x86-64 makes of a number.
fn integer_bits(number: f64) -> u64 {
    match number {
        _ if number >= u64::MAX as f64 => 0,
        0.0.. => number as u64,
        _ => truncate(number).cast_unsigned(),
    }
}

/// Decodes a little-endian integer; bytes after the eighth are ignored.
fn decode_integer(bytes: &[u8], signed: bool) -> f64 {
    let number = bytes.iter().take(8).rev().fold(0, |number, byte| number << 8 | u64::from(*byte));
    if !signed || bytes.is_empty() {
        return number as f64;
    }
    // The position of the sign wraps around: in 9 bytes, any bit from the eighth on makes the number negative.
    let sign_bits = u64::MAX << ((8 * bytes.len() - 1) % 64);
    (if number & sign_bits == 0 { number } else { number | sign_bits }).cast_signed() as f64
}
