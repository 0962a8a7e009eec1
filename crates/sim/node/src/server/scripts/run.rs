//! Executes a script's Lua code, and turns its result or error into a reply.

use mlua::{Error, Lua, MultiValue, Table, Value};
use rcsim_protocol::{Change, Command, Reply, Version};

pub(crate) use super::interpreter::Compiled;
use super::interpreter::{
    CodeKind, CommandErrorReply, Interpreter, SCRIPT, ScriptFailure, check_memory_limit, check_output,
    create_string_array, memory_of, text_of,
};
use super::libraries::Random;
use super::memory::ScriptMemory;
use super::node_link::NodeLink;
use super::own_stack::{ScriptResult, StackedScript};
use super::requests::{Answer, Request};
use super::running::{Code, ScriptRun};
use super::values::{from_reply, one_line, to_reply};
use super::{ScriptArguments, library, wording};
use crate::text::numbers::{float_text, format_17g};

/// Compiles the code of a script.
pub(super) fn compile(code: &[u8]) -> Result<Compiled, Reply> {
    let failed =
        |error| Reply::err(format_args!("Error compiling script (new function): {}", text_of(&error)));
    Compiled::new(code, SCRIPT).map_err(failed)
}

/// Starts a script on the caller's stack, where nearly all scripts finish. Returns `None` if it has to wait: the
/// attempt is then abandoned, and [`resume`] replays it.
pub(super) fn start(run: &mut ScriptRun<'_>) -> Option<Reply> {
    let version = run.script.version;
    let invocation = Invocation::of(run);
    let attempt = |interpreter: &Interpreter, run: &mut ScriptRun<'_>| {
        let mut waits = false;
        let result = execute(interpreter, &invocation, &mut |request| {
            let answer = (run.ask)(run.script, &request);
            waits = matches!(answer, Answer::Wait);
            answer
        });
        (!waits).then_some(result)
    };
    let code = &invocation.code;
    if !code.compiled().needs_new_interpreter
        && let Ok(interpreter) = run.lua.interpreters.take(code.kind(), version)
    {
        let result = attempt(&interpreter, run)?;
        if check_memory_limit(&interpreter.lua).is_ok() {
            run.lua.interpreters.keep(code.kind(), interpreter);
            return Some(finish(run, result));
        }
        assert!(run.script.record.rewind(), "the record of a script's first slice is always kept");
    }
    match Interpreter::new(code.kind(), version) {
        Ok(interpreter) => attempt(&interpreter, run).map(|result| finish(run, result)),
        Err(error) => Some(lua_error_to_reply(&error)),
    }
}

/// Continues a script on its own stack; `None` if it has to wait again.
pub(super) fn resume(run: &mut ScriptRun<'_>) -> Option<Reply> {
    match run.script.early_result.take() {
        // The kill came before the script's end in virtual time, so the replay must not get that far.
        Some(_) if run.script.is_killed => run.script.record.forget_last_answer(),
        Some(result) => return Some(finish(run, result)),
        None => {}
    }
    let kept = run.script.stack.take().and_then(|stack| stack.downcast::<StackedScript>().ok());
    let mut script = match kept.map(|script| *script).map_or_else(|| start_on_new_stack(run), Ok) {
        Ok(script) => script,
        Err(error) => return Some(error),
    };
    let result = script.run(|request| (run.ask)(run.script, request));
    if let Some(store) = run.script.stacks
        && result.is_none()
    {
        run.script.stack.keep(store, Box::new(script));
        run.script.record.drop_if_large();
    }
    // CM-39: the last slice of a replayed script may take seconds, in which the node must not fall silent.
    if run.script.is_busy && run.script.stacks.is_none() && run.script.clock.is_time_slice_over() {
        run.script.early_result = result;
        return None;
    }
    result.map(|result| finish(run, result))
}

fn start_on_new_stack(run: &mut ScriptRun<'_>) -> Result<StackedScript, Reply> {
    if !run.script.record.rewind() {
        return Err(Reply::err(
            "rcsim cannot continue a script in a copy of the gateway after 64 MiB of replies",
        ));
    }
    let version = run.script.version;
    let invocation = Invocation::of(run);
    let script = StackedScript::new(move |ask| match Interpreter::new(invocation.code.kind(), version) {
        Ok(interpreter) => execute(&interpreter, &invocation, ask),
        Err(error) => (lua_error_to_reply(&error), invocation.random),
    });
    script.map_err(|error| {
        Reply::err(format_args!("rcsim has no memory for the stack of a long script: {error}"))
    })
}

fn finish(run: &mut ScriptRun<'_>, (reply, random): ScriptResult) -> Reply {
    run.lua.random = random;
    reply
}

fn lua_error_to_reply(error: &Error) -> Reply {
    Reply::err(one_line(&text_of(error)))
}

impl Code {
    fn kind(&self) -> CodeKind {
        match self {
            Code::Script(_) => CodeKind::Script,
            Code::Function(..) => CodeKind::Library,
        }
    }

    fn compiled(&self) -> &Compiled {
        match self {
            Code::Script(script) => &script.compiled,
            Code::Function(library, _) => library,
        }
    }
}

/// All that is needed to run a script from its start. It owns its parts, because a script that has to wait gets a stack
/// of its own.
struct Invocation {
    code: Code,
    arguments: ScriptArguments,
    random: Random,
    memory: ScriptMemory,
}

impl Invocation {
    fn of(run: &ScriptRun<'_>) -> Invocation {
        Invocation {
            code: run.script.code.clone(),
            arguments: run.script.arguments.clone(),
            random: run.lua.random,
            memory: run.script.memory,
        }
    }
}

/// Runs code from its start. The `redis` and `math` tables reach the node through `ask`.
fn execute(
    interpreter: &Interpreter,
    invocation: &Invocation,
    ask: &mut dyn FnMut(Request) -> Answer,
) -> ScriptResult {
    let &Invocation { ref code, ref arguments, random, memory } = invocation;
    let Interpreter { lua, globals, .. } = interpreter;
    let reply = lua.scope(|scope| {
        interpreter.begin_call(memory)?;
        NodeLink::open(lua, scope, random, ask)?;
        match code {
            Code::Function(library, name) => library::call(interpreter, library, name, arguments),
            Code::Script(script) => {
                globals.raw_set("KEYS", create_string_array(lua, arguments.keys())?)?;
                globals.raw_set("ARGV", create_string_array(lua, arguments.argv())?)?;
                let outcome = interpreter.run(interpreter.function_of(&script.compiled)?)?;
                Ok(outcome_to_reply(outcome, &script.digest, SCRIPT, interpreter))
            }
        }
    });
    (reply.unwrap_or_else(|error| lua_error_to_reply(&error)), NodeLink::close(lua).unwrap_or(random))
}

/// Converts a script's return value or error to the client's reply.
pub(super) fn outcome_to_reply(
    outcome: Result<Value, ScriptFailure>,
    called: &str,
    code: &str,
    interpreter: &Interpreter,
) -> Reply {
    match outcome {
        Ok(value) => to_reply(&value, interpreter.version, memory_of(&interpreter.lua)),
        Err(failure) => failure.reply(called, code, interpreter.version),
    }
}

/// Adds `redis.call` and `redis.pcall`.
pub(super) fn add_calls(lua: &Lua, redis: &Table, version: Version) -> mlua::Result<()> {
    let to_lua = |lua: &Lua, reply| {
        let is_resp3 = NodeLink::of(lua)?.protocol == 3;
        from_reply(lua, reply, is_resp3)
    };
    let call = lua.create_function(move |lua, words| match call_or_error(lua, version, &words)? {
        Reply::Error(error) => Err(Error::external(CommandErrorReply(error.into_owned()))),
        reply => to_lua(lua, reply),
    })?;
    redis.raw_set("call", call)?;
    let pcall = lua.create_function(move |lua, words| to_lua(lua, call_or_error(lua, version, &words)?))?;
    redis.raw_set("pcall", pcall)
}

/// Runs the command of a `redis.call`. A failed command returns `Ok` with an error reply.
fn call_or_error(lua: &Lua, version: Version, words: &MultiValue) -> mlua::Result<Reply> {
    check_memory_limit(lua)?;
    if words.is_empty() {
        return Ok(Reply::err(wording::NO_ARGUMENT.of(version)));
    }
    // Check the size first: the same Lua string can be passed thousands of times.
    let bytes = words.iter().filter_map(Value::as_string).map(|text| text.as_bytes().len()).sum();
    check_output("a command", bytes, memory_of(lua))?;
    match words.iter().map(|word| to_command_argument(word, version)).collect::<Option<Vec<_>>>() {
        Some(words) => NodeLink::run(lua, Command::new(words)),
        None => Ok(Reply::err(wording::WRONG_ARGUMENT.of(version))),
    }
}

fn to_command_argument(value: &Value, version: Version) -> Option<Vec<u8>> {
    match value {
        Value::String(text) => Some(text.as_bytes().to_vec()),
        Value::Integer(number) => Some(format_number_argument(*number as f64, version).into_bytes()),
        Value::Number(number) => Some(format_number_argument(*number, version).into_bytes()),
        _ => None,
    }
}

/// Formats a Lua number as a command argument.
fn format_number_argument(number: f64, version: Version) -> String {
    match () {
        () if number.is_nan() => "-nan".to_owned(),
        () if version.has(Change::ScoresAreShort) => float_text(number, version),
        () if number == 0.0 && number.is_sign_negative() => "-0".to_owned(),
        () => format_17g(number),
    }
}
