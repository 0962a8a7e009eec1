//! Guards the functions of `string` that match patterns. Lua 5.1 matches by backtracking, which can take exponential
//! time, and by recursion, one level for each quantifier. It limits neither, and either would end all nodes of a
//! simulation.
//!
//! So the steps of a match are counted before Lua's matcher runs (`match_steps`). A deep pattern is matched on a stack of
//! its own, and a pattern above [`MAX_QUANTIFIERS`] is an error.

use std::sync::atomic::{AtomicUsize, Ordering};

use corosensei::stack::DefaultStack;
use mlua::{Error, Function, Lua, LuaString, MultiValue, Result, Table, Value};

use super::guards::{LuaFunction, MOST_STEPS, admit, number_at};
use super::match_steps::Search;
use crate::server::scripts::interpreter::error_at_script_line;
use crate::server::scripts::own_stack::STACK_BYTES;

/// A real server with a stack of 8 MiB crashes before this depth.
const MAX_QUANTIFIERS: usize = 200_000;
/// A pattern with at most this many quantifiers is matched on the caller's stack.
const SHALLOW_QUANTIFIERS: usize = 1_000;
/// An upper bound of the stack for one level of the matcher, also if Lua is compiled without optimisation.
const BYTES_PER_QUANTIFIER: usize = 256;
/// The further steps that a call may take for each byte of its text, so that a simple pattern can search any string.
const STEPS_PER_BYTE: u64 = 8;
/// If all matches of a `gmatch` take at most this many steps, they are counted at once, and its iterator needs no guard.
const SHORT_ITERATION: u64 = 2_000;

/// Replaces the pattern functions in the `string` table of a new interpreter by guarded ones.
pub(in crate::server::scripts) fn guard_pattern_functions(lua: &Lua) -> Result<()> {
    let string: Table = lua.globals().raw_get("string")?;
    for name in ["find", "match", "gsub", "gmatch"] {
        let original = LuaFunction::new(lua, string.raw_get(name)?)?;
        let guarded = move |lua: &Lua, arguments: MultiValue| {
            let text_at = |index: usize| lua.coerce_string(arguments.get(index)?.clone()).ok()?;
            // Lua's function has the error for a missing text.
            let (Some(text), Some(pattern)) = (text_at(0), text_at(1)) else {
                return original.call(lua, arguments);
            };
            let is_plain = name == "find"
                && !matches!(arguments.get(3), None | Some(Value::Nil | Value::Boolean(false)));
            let quantifiers = if is_plain { 0 } else { count_quantifiers(&pattern.as_bytes()) };
            if quantifiers > MAX_QUANTIFIERS {
                return Err(error_at_script_line(
                    lua,
                    format_args!(
                        "rcsim does not match a pattern with more than {MAX_QUANTIFIERS} quantifiers: it can \
                         crash a real server"
                    ),
                ));
            }
            if name == "gmatch" {
                return start_iteration(lua, &original, text, pattern, quantifiers);
            }
            let call = PatternCall { name, is_plain, arguments: &arguments };
            let steps = steps_of_call(lua, call, &text.as_bytes(), &pattern.as_bytes());
            admit(lua, "string", name, steps)?;
            with_stack_for(quantifiers, || original.call(lua, arguments))
        };
        string.raw_set(name, lua.create_function(guarded)?)?;
    }
    string.raw_set("gfind", string.raw_get::<Function>("gmatch")?)
}

fn allowed_steps(text: &[u8]) -> u64 {
    MOST_STEPS + STEPS_PER_BYTE * text.len() as u64
}

/// A call of `find`, `match` or `gsub`.
struct PatternCall<'a> {
    name: &'a str,
    /// Whether the caller has asked for a search without special characters.
    is_plain: bool,
    arguments: &'a MultiValue,
}

/// The steps that a call takes; `None` if they are too many.
fn steps_of_call(lua: &Lua, call: PatternCall<'_>, text: &[u8], pattern: &[u8]) -> Option<u64> {
    let PatternCall { name, is_plain, arguments } = call;
    // What Lua makes of a larger number depends on the processor, so it counts as left out, which is the most work.
    let int_at = |index| number_at(lua, arguments, index).filter(|it| it.abs() < 2e9).map(|it| it as i64);
    let mut search = Search::new(text, pattern, allowed_steps(text));
    if name == "gsub" {
        let replacement = arguments.get(2).and_then(Value::as_string).map_or(0, |it| it.as_bytes().len());
        search.find_all(int_at(3).unwrap_or(i64::MAX), replacement as u64 / 2, true);
        return search.steps();
    }
    let length = text.len() as i64;
    let from = int_at(2).map_or(0, |start| if start < 0 { length + start } else { start - 1 });
    let from = from.clamp(0, length) as usize;
    if is_plain || (name == "find" && search.is_literal()) {
        search.find_literal(pattern, from);
    } else {
        search.find(from, true);
    }
    search.steps()
}

/// `gmatch` matches nothing itself: the iterator that it returns does, and a script may drop that after any match.
fn start_iteration(
    lua: &Lua,
    original: &LuaFunction,
    text: LuaString,
    pattern: LuaString,
    quantifiers: usize,
) -> Result<MultiValue> {
    let steps = {
        let text = text.as_bytes();
        let pattern = pattern.as_bytes();
        let mut search = Search::new(&text, &pattern, SHORT_ITERATION);
        search.find_all(i64::MAX, 0, false);
        search.steps()
    };
    admit(lua, "string", "gmatch", steps.or(Some(SHORT_ITERATION)))?;
    let text = Value::String(text);
    let pattern = Value::String(pattern);
    let mut results = original.call(lua, MultiValue::from_iter([text.clone(), pattern.clone()]))?;
    if steps.is_some() && quantifiers <= SHALLOW_QUANTIFIERS {
        return Ok(results);
    }
    // The iterator's values are kept in the registry, because Rust can hold only a few thousand Lua values at once.
    let kept =
        [text, pattern, results.pop_front().unwrap_or(Value::Nil), Value::Function(original.pcall.clone())];
    let kept = lua.create_registry_value(lua.create_sequence_from(kept)?)?;
    let position = AtomicUsize::new(0);
    let iterator = lua.create_function(move |lua, ()| {
        let kept: Table = lua.registry_value(&kept)?;
        let text: LuaString = kept.raw_get(1)?;
        let pattern: LuaString = kept.raw_get(2)?;
        let text = text.as_bytes();
        let pattern = pattern.as_bytes();
        let mut search = Search::new(&text, &pattern, allowed_steps(&text));
        let found = search.find(position.load(Ordering::Relaxed), false);
        admit(lua, "string", "gmatch", search.steps())?;
        if let Some(found) = found {
            position.store(found.end.max(found.start + 1), Ordering::Relaxed);
        }
        let original = LuaFunction { function: kept.raw_get(3)?, pcall: kept.raw_get(4)? };
        with_stack_for(quantifiers, || original.call(lua, MultiValue::new()))
    })?;
    Ok(MultiValue::from_iter([Value::Function(iterator)]))
}

/// An upper bound of the number of `?`, `*`, `+` and `-` that follow an item of a pattern.
fn count_quantifiers(pattern: &[u8]) -> usize {
    let mut count = 0;
    let mut bytes = pattern.iter();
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

/// Runs a match on a stack that is large enough for a pattern with this many quantifiers.
fn with_stack_for(quantifiers: usize, run: impl FnOnce() -> Result<MultiValue>) -> Result<MultiValue> {
    if quantifiers <= SHALLOW_QUANTIFIERS {
        return run();
    }
    let stack = DefaultStack::new(STACK_BYTES + quantifiers * BYTES_PER_QUANTIFIER);
    corosensei::on_stack(stack.map_err(|_| Error::runtime("not enough memory"))?, run)
}
