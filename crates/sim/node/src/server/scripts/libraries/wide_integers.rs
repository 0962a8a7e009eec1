//! Gives `string.format` and `tonumber` 64-bit integers where C's `long` has only 32 bits, as on Windows (CM-32).
//!
//! Lua's own functions still check the arguments and do all other work. The wrappers count no steps, so a script takes
//! the same virtual time everywhere.

use std::ffi::c_long;

use mlua::{Lua, MultiValue, Result, Table, Value};

use super::arguments::truncate;
use super::guards::{LuaFunction, int_at, number_at};

const FLAGS: &[u8] = b"-+ #0";

/// Replaces the two functions in a new interpreter, if this platform needs that.
pub(in crate::server::scripts) fn widen_integers(lua: &Lua) -> Result<()> {
    if size_of::<c_long>() < size_of::<i64>() { replace_functions(lua) } else { Ok(()) }
}

fn replace_functions(lua: &Lua) -> Result<()> {
    let string: Table = lua.globals().raw_get("string")?;
    let original = LuaFunction::new(lua, string.raw_get("format")?)?;
    let format = move |lua: &Lua, given| original.call_uncounted(lua, with_integers_as_text(lua, given)?);
    string.raw_set("format", lua.create_function(format)?)?;

    let original = LuaFunction::new(lua, lua.globals().raw_get("tonumber")?)?;
    let tonumber = move |lua: &Lua, given: MultiValue| {
        let mut results = original.call_uncounted(lua, given.clone())?;
        if let Some(base) = int_at(lua, &given, 1).filter(|base| *base != 10 && !results[0].is_nil())
            && let Some(text) = lua.coerce_string(given[0].clone())?
        {
            results[0] = Value::Number(parse_unsigned(&text.as_bytes(), base.cast_unsigned()) as f64);
        }
        Ok(results)
    };
    lua.globals().raw_set("tonumber", lua.create_function(tonumber)?)
}

/// The arguments of `string.format`, with `%s` and the finished text for each integer. All that is invalid stays.
fn with_integers_as_text(lua: &Lua, mut given: MultiValue) -> Result<MultiValue> {
    let Some(format) = given.front().and_then(Value::as_string).map(|it| it.as_bytes().to_vec()) else {
        return Ok(given);
    };
    let mut rest = &format[..];
    let mut rewritten = Vec::new();
    let mut index = 0;
    while let Some(start) = rest.iter().position(|byte| *byte == b'%')
        && let Some((conversion, after)) = Conversion::parse(&rest[start + 1..])
    {
        index += usize::from(conversion.letter != b'%');
        match number_at(lua, &given, index).and_then(|number| conversion.integer_text(number)) {
            Some(text) => {
                given[index] = Value::String(lua.create_string(text)?);
                rewritten.extend(rest[..start].iter().chain(b"%s"));
            }
            None => rewritten.extend(&rest[..rest.len() - after.len()]),
        }
        rest = after;
    }
    rewritten.extend(rest);
    given[0] = Value::String(lua.create_string(rewritten)?);
    Ok(given)
}

/// What follows a `%`, such as `08x`.
struct Conversion<'a> {
    flags: &'a [u8],
    width: usize,
    precision: Option<usize>,
    letter: u8,
}

impl<'a> Conversion<'a> {
    /// Parses a conversion, and also returns the text after it. A flag or digit beyond Lua's limits becomes the letter, or
    /// gives `None`.
    fn parse(text: &'a [u8]) -> Option<(Conversion<'a>, &'a [u8])> {
        let (flags, rest) = text.split_at(text.iter().take_while(|byte| FLAGS.contains(byte)).count());
        let (width, rest) = two_digits(rest);
        let (precision, after_precision) = rest.strip_prefix(b".").map(two_digits).unzip();
        let (&letter, rest) = after_precision.unwrap_or(rest).split_first()?;
        (flags.len() <= FLAGS.len()).then_some((Conversion { flags, width, precision, letter }, rest))
    }

    /// What `printf` prints; `None` if the letter is not for an integer.
    fn integer_text(&self, number: f64) -> Option<String> {
        let has = |flag: u8| self.flags.contains(&flag);
        let signed = truncate(number);
        let unsigned = truncate_unsigned(number);
        let marked = |prefix| if has(b'#') && unsigned != 0 { prefix } else { "" };
        let (prefix, digits) = match self.letter {
            b'd' | b'i' if signed < 0 => ("-", signed.unsigned_abs().to_string()),
            b'd' | b'i' if has(b'+') => ("+", signed.to_string()),
            b'd' | b'i' => (if has(b' ') { " " } else { "" }, signed.to_string()),
            b'u' => ("", unsigned.to_string()),
            b'o' => ("", format!("{unsigned:o}")),
            b'x' => (marked("0x"), format!("{unsigned:x}")),
            b'X' => (marked("0X"), format!("{unsigned:X}")),
            _ => return None,
        };
        let digits = digits.trim_start_matches('0');
        let width = self.width;
        let filled = if has(b'0') && !has(b'-') { width.saturating_sub(prefix.len()) } else { 0 };
        let octal_mark = usize::from(self.letter == b'o' && has(b'#'));
        let least = self.precision.unwrap_or(filled.max(1)).max(digits.len() + octal_mark);
        let text = format!("{prefix}{digits:0>least$}");
        Some(if has(b'-') { format!("{text:<width$}") } else { format!("{text:>width$}") })
    }
}

fn two_digits(text: &[u8]) -> (usize, &[u8]) {
    let (digits, rest) = text.split_at(text.iter().take(2).take_while(|byte| byte.is_ascii_digit()).count());
    (digits.iter().fold(0, |number, digit| number * 10 + usize::from(digit - b'0')), rest)
}

/// As GCC does on x86-64, which has an instruction only for signed integers.
fn truncate_unsigned(number: f64) -> u64 {
    let half = -(i64::MIN as f64);
    if number >= half { truncate(number - half) ^ i64::MIN } else { truncate(number) }.cast_unsigned()
}

/// `strtoul`, for a text that Lua has accepted: all that is no digit is a blank, the sign, or the `x` of `0x`.
fn parse_unsigned(text: &[u8], base: u32) -> u64 {
    let text = text.split(|byte| *byte == 0).next().unwrap_or_default();
    let mut digits = text.iter().filter_map(|byte| char::from(*byte).to_digit(base));
    let number = digits.try_fold(0_u64, |sum, digit| sum.checked_mul(base.into())?.checked_add(digit.into()));
    number.map_or(u64::MAX, |number| if text.contains(&b'-') { number.wrapping_neg() } else { number })
}

#[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
mod tests {
    use super::*;

    const CALLS: &str = r##"
        local lines = {}
        local function note(done, result)
            if type(result) == "number" then result = ("%.0f"):format(result) end
            lines[#lines + 1] = tostring(result):gsub("^runtime error: ", ""):gsub("\nstack traceback.*", "")
        end
        local function format(...) note(pcall(function(...) return string.format(...) end, ...)) end
        for _, number in ipairs({ 0, -0.5, 7, "12", -1, 1794915205754, -2^53, 2^63, 1.5 * 2^63 }) do
            for _, flags in ipairs({ "", "-", "+", " ", "#", "0", "#0", "-0", "+ 0" }) do
                for _, size in ipairs({ "", "1", "24", ".", ".3", "24.18", ".99" }) do
                    for letter in ("diouxX"):gmatch(".") do format("%" .. flags .. size .. letter, number) end
                end
            end
        end
        for _, text in ipairs({ "%%d %s%%%x %.1f", "%d %d %d %d", "%ld", "%100d", "%000000d", "%5%%d", "%d%", 5, {} }) do
            format(text, 2^40, 2^41, 2^42)
        end
        format("%d", "x")
        format("%g", -tonumber("0"))
        format()
        for _, text in ipairs({ "1a1e91c727a", " -0x1F ", "+11", "0x", "", "1 1", "7\0-", 101, ("1"):rep(70), {} }) do
            for _, base in ipairs({ 2, 10, 16, "36", 37 }) do note(pcall(function() return tonumber(text, base) end)) end
        end
        return lines"##;

    #[test]
    fn results_and_errors_are_those_of_a_64_bit_c_library_cm_32() -> Result<()> {
        let lua = Lua::new();
        let run = || lua.load(CALLS).set_name("@user_script").eval::<Vec<String>>();
        let expected = run()?;
        replace_functions(&lua)?;
        assert!(expected.contains(&"1794915205754".to_owned()));
        run()?.iter().zip(&expected).for_each(|(found, expected)| assert_eq!(found, expected));
        Ok(())
    }
}
