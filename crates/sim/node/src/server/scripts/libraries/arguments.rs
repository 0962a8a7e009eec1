//! Argument checking for Lua library functions, with Lua's error messages.

use std::fmt::Display;

use mlua::{Error, Lua, LuaString, MultiValue, Result, Value};

use crate::server::scripts::interpreter::{CommandErrorReply, error_at_script_line};

/// The number of values that a C function of a real server can have on Lua's stack, including its arguments.
const STACK_SLOTS: usize = 8_000;

/// The arguments of a call to a Lua library function, numbered from 1.
pub(super) struct LuaArguments<'a> {
    pub(super) lua: &'a Lua,
    function: &'static str,
    values: MultiValue,
}

impl<'a> LuaArguments<'a> {
    pub(super) fn new(lua: &'a Lua, function: &'static str, values: MultiValue) -> LuaArguments<'a> {
        LuaArguments { lua, function, values }
    }

    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    pub(super) fn get(&self, number: usize) -> Option<&Value> {
        self.values.get(number - 1)
    }

    /// Whether an argument is there and not nil.
    pub(super) fn has(&self, number: usize) -> bool {
        self.get(number).is_some_and(|value| !value.is_nil())
    }

    pub(super) fn number(&self, number: usize) -> Result<f64> {
        self.get(number)
            .and_then(|value| self.lua.coerce_number(value.clone()).ok()?)
            .ok_or_else(|| self.bad(number, format_args!("number expected, got {}", kind(self.get(number)))))
    }

    /// Reads a number argument, truncated to an integer.
    pub(super) fn integer(&self, number: usize) -> Result<i64> {
        self.number(number).map(|number| number as i64)
    }

    pub(super) fn text(&self, number: usize) -> Result<LuaString> {
        let text = self.get(number).filter(|value| matches!(kind(Some(value)), "string" | "number"));
        text.and_then(|value| self.lua.coerce_string(value.clone()).ok()?)
            .ok_or_else(|| self.bad(number, format_args!("string expected, got {}", kind(self.get(number)))))
    }

    /// Fails as a real server does if its function needs this many places on Lua's stack.
    pub(super) fn check_stack(&self, slots: usize, text: &str) -> Result<()> {
        if slots > STACK_SLOTS { Err(self.error(format_args!("stack overflow ({text})"))) } else { Ok(()) }
    }

    /// Builds Lua's "bad argument" error.
    pub(super) fn bad(&self, number: usize, text: impl Display) -> Error {
        self.error(format_args!("bad argument #{number} to '{}' ({text})", self.function))
    }

    /// Builds an error with the current script position.
    pub(super) fn error(&self, text: impl Display) -> Error {
        error_at_script_line(self.lua, text)
    }
}

/// The type of a value as Lua names it.
pub(super) fn kind(value: Option<&Value>) -> &'static str {
    match value {
        None => "no value",
        Some(Value::Nil) => "nil",
        Some(Value::Boolean(_)) => "boolean",
        Some(Value::Integer(_) | Value::Number(_)) => "number",
        Some(Value::String(_)) => "string",
        Some(Value::Table(_)) => "table",
        Some(Value::Function(_)) => "function",
        Some(Value::Thread(_)) => "thread",
        Some(_) => "userdata",
    }
}

/// Truncates a number as x86-64 does, where NaN and all that is out of range become the least integer.
pub(super) fn truncate(number: f64) -> i64 {
    if number < -(i64::MIN as f64) { number as i64 } else { i64::MIN }
}

/// Converts a Lua integer or float to `f64`; `None` for other types.
pub(super) fn as_number(value: &Value) -> Option<f64> {
    match value {
        Value::Integer(number) => Some(*number as f64),
        Value::Number(number) => Some(*number),
        _ => None,
    }
}

/// Builds an ERR reply without a script position, as the functions of `redis` raise it.
pub(in crate::server::scripts) fn error_reply(text: impl Display) -> Error {
    Error::external(CommandErrorReply(format!("ERR {text}")))
}

/// Converts a table key to an array index, if it is an integer of at least 1.
pub(super) fn array_index(key: &Value) -> Option<usize> {
    let number = as_number(key)?;
    let is_index = number >= 1.0 && number.trunc() == number && number < 9_007_199_254_740_992.0;
    is_index.then_some(number as usize)
}
