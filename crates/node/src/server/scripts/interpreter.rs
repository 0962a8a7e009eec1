//! The interpreter: its limits, the tables that Lua code finds, and its errors.
//!
//! Each run has an interpreter of its own, so nothing is left to the next one. What runs in it is compiled only once. Its
//! memory and its steps are limited: a script without an end would end the simulation.

use std::fmt::Display;
use std::sync::{Arc, LazyLock};

use mlua::chunk::ChunkMode;
use mlua::{
    Error, Function, HookTriggers, IntoLuaMulti, Lua, LuaOptions, Result, StdLib, Table, Value, VmState,
};
use rcsim_protocol::{Change, Reply, Version};

use super::values::one_line;
use super::{ScriptArguments, libraries};

/// A script may use this much memory, in bytes.
const MEMORY: usize = 1 << 30;
/// The steps are counted in portions of this size.
const PORTION: u32 = 1_000_000;

/// How many steps of the interpreter code may take.
#[derive(Clone, Copy, Debug)]
pub(super) enum Limit {
    /// A real server would have answered BUSY to all others by then.
    Call = 1_000_000_000,
    /// A real server gives a library half a second to load.
    Load = 50_000_000,
}

/// The names of code in messages.
pub(super) const SCRIPT: &str = "@user_script";
pub(super) const LIBRARY: &str = "@user_function";

/// An error that is a reply of a command.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct CommandErrorReply(pub(super) String);

/// The code took too many steps; it may not catch this.
#[derive(Debug, thiserror::Error)]
struct TooLong(Limit);

impl Display for TooLong {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.0 {
            Limit::Call => write!(
                formatter,
                "the script did not end within {} steps; in a simulation no time passes meanwhile",
                self.0 as u64
            ),
            Limit::Load => formatter.write_str("FUNCTION LOAD timeout"),
        }
    }
}

pub(super) fn interpreter(limit: Limit) -> Result<Lua> {
    // Coroutines are among the functions that are always there.
    let libraries = StdLib::TABLE | StdLib::STRING | StdLib::MATH;
    let lua = Lua::new_with(libraries, LuaOptions::new().catch_rust_panics(false))?;
    lua.set_memory_limit(MEMORY)?;
    let steps = std::cell::Cell::new(0);
    lua.set_global_hook(HookTriggers::new().every_nth_instruction(PORTION), move |_, _| {
        steps.set(steps.get() + u64::from(PORTION));
        if steps.get() < limit as u64 { Ok(VmState::Continue) } else { Err(Error::external(TooLong(limit))) }
    })?;
    Ok(lua)
}

/// Lua code in the form that the interpreter runs. To read the text takes much longer than to load this.
#[derive(Clone, Debug)]
pub(crate) struct Compiled(Arc<[u8]>);

impl Compiled {
    /// `name` is the name of the code in messages.
    pub(super) fn new(code: &[u8], name: &str) -> Result<Compiled> {
        let lua = Lua::new_with(StdLib::NONE, LuaOptions::new())?;
        let function = lua.load(code).set_name(name).set_mode(ChunkMode::Text).into_function()?;
        // With the numbers of the lines, for messages.
        Ok(Compiled(function.dump(false).into()))
    }

    /// The function that the code is.
    pub(super) fn load(&self, lua: &Lua) -> Result<Function> {
        lua.load(&*self.0).set_mode(ChunkMode::Binary).into_function()
    }
}

static SANDBOX: LazyLock<Compiled> = LazyLock::new(|| {
    Compiled::new(include_bytes!("sandbox.lua"), "=sandbox").expect("the code of the sandbox is right")
});

/// What Lua code finds, and what runs it.
pub(super) struct Sandbox {
    /// The globals of a script.
    pub(super) globals: Table,
    run: Function,
    library: Function,
}

impl Sandbox {
    /// With this table `redis`, and this one of numbers; with `words` for a script, which finds them in KEYS and ARGV.
    pub(super) fn new(
        lua: &Lua,
        (redis, math): (Table, Table),
        words: Option<ScriptArguments<'_>>,
        version: Version,
    ) -> Result<Sandbox> {
        let native = lua.create_table()?;
        if let Some(words) = words {
            native.raw_set("keys", strings(lua, words.keys())?)?;
            native.raw_set("arguments", strings(lua, words.others())?)?;
        }
        let refuse_change =
            |lua: &Lua, _: Value| -> Result<()> { Err(located(lua, "Attempt to modify a readonly table")) };
        native.raw_set("refuse_change", lua.create_function(refuse_change)?)?;
        let refuse_unknown = |lua: &Lua, (_, name): (Value, Value)| -> Result<()> {
            let name = name.to_string()?;
            Err(located(lua, format_args!("Script attempted to access nonexistent global variable '{name}'")))
        };
        native.raw_set("refuse_unknown", lua.create_function(refuse_unknown)?)?;
        native.raw_set("value_of", lua.create_function(value_of)?)?;
        native.raw_set("describe", lua.create_function(describe)?)?;
        native.raw_set("math", math)?;
        let others = libraries::others(lua, version)?;
        others.raw_set("redis", redis)?;
        native.raw_set("libraries", others)?;
        native.raw_set("knows_server", version.has(Change::ScriptsKnowServer))?;
        let (globals, run, library) = SANDBOX.load(lua)?.call(native)?;
        Ok(Sandbox { globals, run, library })
    }

    /// The globals of a library, and a function to be called when it is loaded. Until then it finds only `redis`, with this
    /// content.
    pub(super) fn of_library(&self, loading: Table) -> Result<(Table, Function)> {
        self.library.call(loading)
    }

    /// Runs a function, which is given with its arguments behind it: what it returns, or why it failed.
    pub(super) fn run(&self, call: impl IntoLuaMulti) -> Result<std::result::Result<Value, ScriptFailure>> {
        let (done, value): (bool, Value) = self.run.call(call)?;
        Ok(if done { Ok(value) } else { Err(ScriptFailure::of(&value)) })
    }
}

/// Why code failed, as a client is told.
#[derive(Debug)]
pub(super) struct ScriptFailure {
    pub(super) text: String,
    /// The line that it comes from, if it comes from one.
    line: Option<usize>,
}

impl ScriptFailure {
    fn of(described: &Value) -> ScriptFailure {
        let Value::Table(described) = described else {
            let text = described.to_string().unwrap_or_default();
            return ScriptFailure { text: format!("ERR {}", one_line(&text)), line: None };
        };
        ScriptFailure {
            text: one_line(&described.raw_get::<String>("text").unwrap_or_default()),
            line: described.raw_get("line").unwrap_or_default(),
        }
    }

    /// The error that a client gets: with the digest of a script or the name of a function, and the place in the code.
    pub(super) fn reply(&self, (called, code): (&str, &str), version: Version) -> Reply {
        let text = &self.text;
        Reply::error(match self.line {
            Some(line) if version.has(Change::FailedScriptIsUnnamed) => {
                format!("{text} script: on {code}:{line}.")
            }
            Some(line) => format!("{text} script: {called}, on {code}:{line}."),
            None => format!("{text} script: {called}"),
        })
    }
}

pub(super) fn strings<'a>(lua: &Lua, mut words: impl Iterator<Item = &'a [u8]>) -> Result<Table> {
    let list = lua.create_table()?;
    words.try_for_each(|word| list.raw_push(lua.create_string(word)?))?;
    Ok(list)
}

/// An error with the place in the script that it comes from, as functions of C give it.
pub(super) fn located(lua: &Lua, text: impl Display) -> Error {
    let place = lua.inspect_stack(1, |frame| match (frame.source().short_src, frame.current_line()) {
        (Some(source), Some(line)) => format!("{source}:{line}: "),
        _ => String::new(),
    });
    Error::RuntimeError(format!("{}{text}", place.unwrap_or_default()))
}

/// The cause of an error that went through the interpreter.
fn cause(error: &Error) -> &Error {
    match error {
        Error::CallbackError { cause: inner, .. } => cause(inner),
        error => error,
    }
}

/// What a message says, without the calls that led to it.
pub(super) fn text_of(error: &Error) -> String {
    match cause(error) {
        Error::RuntimeError(text) | Error::MemoryError(text) => text.clone(),
        Error::SyntaxError { message, .. } => message.clone(),
        error => error.to_string(),
    }
}

/// An error as a script finds it: a text, or for a command a table with a text.
fn value_of(lua: &Lua, failure: Value) -> Result<Value> {
    let Value::Error(error) = failure else { return Ok(failure) };
    if cause(&error).downcast_ref::<TooLong>().is_some() {
        return Err(*error);
    }
    let text = lua.create_string(text_of(&error))?;
    if cause(&error).downcast_ref::<CommandErrorReply>().is_none() {
        return Ok(Value::String(text));
    }
    let table = lua.create_table()?;
    table.raw_set("err", text)?;
    Ok(Value::Table(table))
}

/// What is known of an error at the place where it comes up: the text for the client, and the line.
fn describe(lua: &Lua, failure: Value) -> Result<Table> {
    let described = lua.create_table()?;
    let text = match &failure {
        Value::Error(error) => match cause(error).downcast_ref::<CommandErrorReply>() {
            Some(CommandErrorReply(text)) => text.clone(),
            None => format!("ERR {}", text_of(error)),
        },
        Value::Table(table) => match table.raw_get::<Option<mlua::LuaString>>("err") {
            Ok(Some(text)) => text.to_string_lossy().clone(),
            _ => "ERR unknown error".to_owned(),
        },
        other => format!("ERR {}", other.to_string()?),
    };
    described.raw_set("text", text)?;
    // The sandbox has functions too, and none of them is a place for the user.
    let line = |frame: &mlua::debug::Debug<'_>| {
        let is_of_user =
            frame.source().source.is_some_and(|source| [SCRIPT, LIBRARY].contains(&source.as_ref()));
        frame.current_line().filter(|_| is_of_user)
    };
    let lines = (1..).map_while(|level| lua.inspect_stack(level, line));
    described.raw_set("line", lines.flatten().next())?;
    Ok(described)
}
