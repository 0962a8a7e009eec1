//! Guards the functions of `string` that match patterns. Lua 5.1 matches by recursion, one level for each quantifier,
//! and has no limit: a long pattern overflows the stack of a real server, and would end all nodes of a simulation.
//!
//! A deep pattern is matched on a stack of its own, and a pattern above [`MAX_QUANTIFIERS`] is an error. The guards are
//! written in Rust, so they cost no Lua instructions, and errors still name the script's line after a tail call.

use corosensei::stack::DefaultStack;
use mlua::{Error, Function, Lua, MultiValue, Result, Table, Value};

use crate::server::scripts::interpreter::{error_at_script_line, rethrow};
use crate::server::scripts::own_stack::STACK_BYTES;

/// A real server with a stack of 8 MiB crashes before this depth.
const MAX_QUANTIFIERS: usize = 200_000;
/// A pattern with at most this many quantifiers is matched on the caller's stack.
const SHALLOW_QUANTIFIERS: usize = 1_000;
/// An upper bound of the stack for one level of the matcher, also if Lua is compiled without optimisation.
const BYTES_PER_QUANTIFIER: usize = 256;

/// The beginnings of the matcher's own errors. Any other error comes from a replacement function of `gsub`.
const MATCHER_ERRORS: [&str; 8] = [
    "malformed pattern",
    "unbalanced pattern",
    "missing '['",
    "invalid pattern capture",
    "invalid capture index",
    "unfinished capture",
    "too many captures",
    "invalid replacement value",
];

/// Replaces the pattern functions in the `string` table of a new interpreter by guarded ones.
pub(in crate::server::scripts) fn guard_pattern_functions(lua: &Lua) -> Result<()> {
    let string: Table = lua.globals().raw_get("string")?;
    let pcall: Function = lua.globals().raw_get("pcall")?;
    for name in ["find", "match", "gsub", "gmatch"] {
        let original = LuaFunction { function: string.raw_get(name)?, pcall: pcall.clone() };
        let guarded = move |lua: &Lua, arguments: MultiValue| {
            let is_plain = name == "find"
                && !matches!(arguments.get(3), None | Some(Value::Nil | Value::Boolean(false)));
            let pattern = arguments.get(1).and_then(Value::as_string).filter(|_| !is_plain);
            let quantifiers = pattern.map_or(0, |pattern| count_quantifiers(&pattern.as_bytes()));
            if quantifiers > MAX_QUANTIFIERS {
                return Err(error_at_script_line(
                    lua,
                    format_args!(
                        "rcsim does not match a pattern with more than {MAX_QUANTIFIERS} quantifiers: it can \
                         crash a real server"
                    ),
                ));
            }
            let mut results = original.call(lua, arguments, quantifiers)?;
            // `gmatch` matches nothing itself: the iterator that it returns does.
            if name == "gmatch"
                && quantifiers > SHALLOW_QUANTIFIERS
                && let Some(Value::Function(iterator)) = results.front_mut()
            {
                let original = LuaFunction { function: iterator.clone(), pcall: original.pcall.clone() };
                *iterator =
                    lua.create_function(move |lua, values| original.call(lua, values, quantifiers))?;
            }
            Ok(results)
        };
        string.raw_set(name, lua.create_function(guarded)?)?;
    }
    string.raw_set("gfind", string.raw_get::<Function>("gmatch")?)
}

/// An upper bound of the number of `?`, `*`, `+` and `-` that follow an item of a pattern.
fn count_quantifiers(pattern: &[u8]) -> usize {
    let (mut count, mut bytes) = (0, pattern.iter());
    while let Some(byte) = bytes.next() {
        match byte {
            // An escaped byte is no quantifier. A quantifier never follows a lone `%`, not even that of `%b(%`.
            b'%' => _ = bytes.next(),
            b'?' | b'*' | b'+' | b'-' => count += 1,
            _ => (),
        }
    }
    count
}

/// One of Lua's own functions, with the standard `pcall`, which returns errors unchanged.
struct LuaFunction {
    function: Function,
    pcall: Function,
}

impl LuaFunction {
    /// Calls the function on a stack that is large enough for a pattern with this many quantifiers.
    fn call(&self, lua: &Lua, mut arguments: MultiValue, quantifiers: usize) -> Result<MultiValue> {
        arguments.push_front(Value::Function(self.function.clone()));
        let call = || self.pcall.call::<MultiValue>(arguments);
        let mut results = if quantifiers <= SHALLOW_QUANTIFIERS {
            call()?
        } else {
            let stack = DefaultStack::new(STACK_BYTES + quantifiers * BYTES_PER_QUANTIFIER);
            corosensei::on_stack(stack.map_err(|_| Error::runtime("not enough memory"))?, call)?
        };
        match results.pop_front() {
            Some(Value::Boolean(true)) => Ok(results),
            _ => Err(as_direct_error(lua, results.pop_front().unwrap_or(Value::Nil))),
        }
    }
}

/// Adds the script's line and the function's name to an error, which Lua cannot know through `pcall`.
fn as_direct_error(lua: &Lua, failure: Value) -> Error {
    let text = failure.as_string().map(|text| text.to_string_lossy()).unwrap_or_default();
    let bad_argument = text
        .strip_prefix("bad argument #")
        .and_then(|rest| rest.split_once(" to '?' "))
        .and_then(|(position, reason)| Some((position.parse::<usize>().ok()?, reason)));
    if let Some((position, reason)) = bad_argument {
        let called = lua.inspect_stack(0, |frame| {
            let names = frame.names();
            (names.name.map(String::from), names.name_what == Some("method"))
        });
        let (name, is_method) = called.unwrap_or_default();
        let name = name.as_deref().unwrap_or("?");
        match position.saturating_sub(usize::from(is_method)) {
            0 => error_at_script_line(lua, format_args!("calling '{name}' on bad self {reason}")),
            position => {
                error_at_script_line(lua, format_args!("bad argument #{position} to '{name}' {reason}"))
            }
        }
    } else if MATCHER_ERRORS.iter().any(|beginning| text.starts_with(beginning)) {
        error_at_script_line(lua, text)
    } else {
        rethrow(failure)
    }
}
