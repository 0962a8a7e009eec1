//! The Lua library `bit`: bitwise operations on signed 32-bit integers.

use mlua::{Lua, Result, Table};

use super::add;
use super::arguments::LuaArguments;

/// The library defines its results for arguments below this size.
const DEFINED_BELOW: f64 = (1_u64 << 51) as f64;
/// The default number of hex digits of `bit.tohex`.
const DIGITS: i32 = 8;

/// An argument as the nearest integer, modulo 2^32.
fn int32_argument(given: &LuaArguments<'_>, number: usize) -> Result<i32> {
    let whole = match given.number(number)? {
        value if value.abs() < DEFINED_BELOW => value.round_ties_even(),
        // Hash functions in scripts get here. A real server then yields the significand of the value plus 3 · 2^51.
        value => libm::ldexp(libm::frexp(value + 3.0 * DEFINED_BELOW).0.abs(), 53),
    };
    Ok(if whole.is_finite() { whole as i64 as i32 } else { 0 })
}

pub(super) fn library(lua: &Lua) -> Result<Table> {
    let bit = lua.create_table()?;
    for (name, join) in [
        ("band", (|one, other| one & other) as fn(i32, i32) -> i32),
        ("bor", |one, other| one | other),
        ("bxor", |one, other| one ^ other),
    ] {
        add(lua, &bit, name, move |given| {
            (2..=given.len()).try_fold(int32_argument(given, 1)?, |all, number| {
                Ok(join(all, int32_argument(given, number)?))
            })
        })?;
    }
    for (name, change) in [
        ("lshift", (|word, by| word << by) as fn(i32, u32) -> i32),
        ("rshift", |word, by| (word as u32 >> by) as i32),
        ("arshift", |word, by| word >> by),
        ("rol", i32::rotate_left),
        ("ror", i32::rotate_right),
    ] {
        add(lua, &bit, name, move |given| {
            Ok(change(int32_argument(given, 1)?, int32_argument(given, 2)? as u32 & 31))
        })?;
    }
    add(lua, &bit, "tobit", |given| int32_argument(given, 1))?;
    add(lua, &bit, "bnot", |given| Ok(!int32_argument(given, 1)?))?;
    add(lua, &bit, "bswap", |given| Ok(int32_argument(given, 1)?.swap_bytes()))?;
    add(lua, &bit, "tohex", |given| {
        let digits = if given.has(2) { int32_argument(given, 2)? } else { DIGITS };
        let text = format!("{:08x}", int32_argument(given, 1)?);
        let text = text[text.len() - digits.unsigned_abs().min(8) as usize..].to_owned();
        Ok(if digits < 0 { text.to_ascii_uppercase() } else { text })
    })?;
    Ok(bit)
}
