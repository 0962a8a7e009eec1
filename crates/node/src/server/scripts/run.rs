//! One run of a script: what it finds, what it returns, its errors.

use std::cell::RefCell;

use mlua::{Error, Scope, Table, Value};
use rcsim_protocol::{Change, Command, Reply, Version};

use super::calls::Caller;
pub(crate) use super::interpreter::Compiled;
use super::interpreter::{
    CodeKind, CommandErrorReply, Interpreter, Limit, SCRIPT, ScriptFailure, check_room, strings, text_of,
};
use super::reuse::with_interpreter;
use super::values::{from_reply, one_line, to_reply};
use super::{LoadedScript, ScriptArguments, libraries, wording};
use crate::text::numbers::{float_text, seventeen_digits};

/// Compiles the code of a script.
pub(super) fn compile(code: &[u8]) -> Result<Compiled, Reply> {
    let failed =
        |error| Reply::err(format_args!("Error compiling script (new function): {}", text_of(&error)));
    Compiled::new(code, SCRIPT).map_err(failed)
}

/// Runs a script.
pub(super) fn run(caller: Caller<'_, '_>, script: &LoadedScript, words: ScriptArguments<'_>) -> Reply {
    let version = caller.version();
    with_commands(caller, (CodeKind::Script, &script.compiled), |interpreter| {
        let Interpreter { lua, globals, .. } = interpreter;
        globals.raw_set("KEYS", strings(lua, words.keys())?)?;
        globals.raw_set("ARGV", strings(lua, words.others())?)?;
        let outcome = interpreter.run(script.compiled.load(lua)?)?;
        Ok(answer(outcome, (&script.digest, SCRIPT), version))
    })
}

/// What a client gets for what code returned, or for its error.
pub(super) fn answer(
    outcome: Result<Value, ScriptFailure>,
    (called, code): (&str, &str),
    version: Version,
) -> Reply {
    match outcome {
        Ok(value) => to_reply(&value, version),
        Err(failure) => failure.reply((called, code), version),
    }
}

/// Calls `run` with an interpreter whose tables `redis` and `math` act for the caller.
pub(super) fn with_commands(
    mut caller: Caller<'_, '_>,
    code: (CodeKind, &Compiled),
    run: impl Fn(&Interpreter) -> mlua::Result<Reply>,
) -> Reply {
    let reply = with_interpreter(&mut caller, code, |interpreter, caller| {
        let caller = RefCell::new(caller);
        interpreter.begin_call(Limit::Call)?;
        interpreter.lua.scope(|scope| {
            add_calls(scope, &interpreter.redis, &caller)?;
            libraries::add_settings(scope, &interpreter.redis, &caller)?;
            libraries::add_random(scope, &interpreter.math, &caller)?;
            run(interpreter)
        })
    });
    reply.unwrap_or_else(|error| Reply::err(one_line(&text_of(&error))))
}

/// Adds `call` and `pcall`.
fn add_calls<'scope, 'env>(
    scope: &'scope Scope<'scope, 'env>,
    redis: &Table,
    caller: &'env RefCell<&mut Caller<'_, '_>>,
) -> mlua::Result<()> {
    let call = scope.create_function(|lua, words| {
        match check_room(lua).map(|()| call_or_error(caller, words))? {
            _ if caller.borrow().is_interrupted() => Err(interrupted()),
            Reply::Error(error) => Err(Error::external(CommandErrorReply(error.into_owned()))),
            reply => from_reply(lua, reply, caller.borrow().speaks_resp3()),
        }
    })?;
    redis.raw_set("call", call)?;
    let pcall = scope.create_function(|lua, words| {
        match check_room(lua).map(|()| call_or_error(caller, words))? {
            _ if caller.borrow().is_interrupted() => Err(interrupted()),
            reply => from_reply(lua, reply, caller.borrow().speaks_resp3()),
        }
    })?;
    redis.raw_set("pcall", pcall)
}

/// Ends a script that waits for another node. What it still does, and what it returns, does not count.
fn interrupted() -> Error {
    Error::runtime("the script waits for another node")
}

/// Runs a command; the error of a command is a reply too.
fn call_or_error(caller: &RefCell<&mut Caller<'_, '_>>, words: mlua::MultiValue) -> Reply {
    if words.is_empty() {
        return Reply::err(wording::NO_ARGUMENT.of(caller.borrow().version()));
    }
    let version = caller.borrow().version();
    match words.iter().map(|word| command_word(word, version)).collect::<Option<Vec<_>>>() {
        Some(words) => caller.borrow_mut().call(&Command::new(words)),
        None => Reply::err(wording::WRONG_ARGUMENT.of(version)),
    }
}

fn command_word(value: &Value, version: Version) -> Option<Vec<u8>> {
    match value {
        Value::String(text) => Some(text.as_bytes().to_vec()),
        Value::Integer(number) => Some(number_text(*number as f64, version).into_bytes()),
        Value::Number(number) => Some(number_text(*number, version).into_bytes()),
        _ => None,
    }
}

/// A number as a word of a command.
fn number_text(number: f64, version: Version) -> String {
    match () {
        () if number.is_nan() => "-nan".to_owned(),
        () if version.has(Change::ScoresAreShort) => float_text(number, version),
        () if number == 0.0 && number.is_sign_negative() => "-0".to_owned(),
        () => seventeen_digits(number),
    }
}
