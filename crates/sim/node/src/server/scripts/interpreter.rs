//! The Lua interpreter: its limits, its global tables and its errors.
//!
//! Code is compiled only once. Memory is limited, and Lua instructions are counted to give a script its virtual run
//! time. `reuse` decides which interpreter a call gets.

use std::cell::RefCell;
use std::fmt::Display;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};

use mlua::chunk::ChunkMode;
use mlua::state::{GcIncParams, GcMode};
use mlua::{
    Error, Function, HookTriggers, IntoLuaMulti, Lua, LuaOptions, Result, StdLib, Table, Value, VmState,
};
use rcsim_protocol::{Change, Reply, Version};

use super::clock::PORTION;
use super::libraries::{self, SharedJsonSettings};
use super::memory::ScriptMemory;
use super::node_link::NodeLink;
use super::requests::Request;
use super::values::one_line;
use super::{reuse, run};

const TOO_LARGE: &str = "rcsim does not build";
/// The maximum number of Lua instructions for loading a library: the 500 ms that a real server allows.
const LOAD_STEPS: u64 = 50_000_000;
/// This many steps of library functions take no time in a script. Their costs are rough guesses, which are meant to end
/// runaway scripts, not to time ordinary ones.
const FREE_STEPS: u64 = 1_000_000;
/// The number of scripts that stay loaded in an interpreter.
const LOADED_SCRIPTS: usize = 8;

/// The chunk names that Lua prints in error messages.
pub(super) const SCRIPT: &str = "@user_script";
pub(super) const LIBRARY: &str = "@user_function";

/// Members of the `redis` table that EVAL scripts have and functions lack.
const ONLY_FOR_SCRIPTS: [&str; 3] = ["breakpoint", "debug", "replicate_commands"];

/// Scripts and functions have different globals, so each kind has its own interpreters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CodeKind {
    Script,
    Library,
}

/// A Lua error that carries the error reply of a `redis.call`.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct CommandErrorReply(pub(super) String);

/// A Lua error that aborts the script; `pcall` cannot catch it.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
struct Stopped(String);

/// Creates an error that aborts the script. It is raised again wherever the script catches an error.
pub(super) fn stop(lua: &Lua, why: &str) -> Error {
    lua.set_app_data(Stopped(why.to_owned()));
    Error::external(Stopped(why.to_owned()))
}

/// A Lua error value, such as a table, on its way through a Rust function.
#[derive(Debug, thiserror::Error)]
#[error("{0:?}")]
struct Rethrown(Value);

/// Creates an error that `pcall` and the error handler see as this Lua value.
pub(super) fn rethrow(failure: Value) -> Error {
    match failure {
        Value::Error(error) => *error,
        value => Error::external(Rethrown(value)),
    }
}

/// The original value of an error from [`rethrow`]. Any other error is returned unchanged.
fn unwrap_rethrown(failure: Value) -> Value {
    let rethrown = failure.as_error().and_then(|error| root_cause(error).downcast_ref::<Rethrown>());
    rethrown.map(|Rethrown(value)| value.clone()).unwrap_or(failure)
}

/// The limits of the running call.
pub(super) fn memory_of(lua: &Lua) -> ScriptMemory {
    lua.app_data_ref::<ScriptMemory>().map(|memory| *memory).unwrap_or_default()
}

/// Fails for more bytes than [`ScriptMemory::output`].
pub(super) fn check_output(what: &str, bytes: usize, memory: ScriptMemory) -> Result<()> {
    match bytes > memory.output() {
        true => Err(Error::runtime(format!("{TOO_LARGE} {what} of more than {} MiB", memory.output() >> 20))),
        false => Ok(()),
    }
}

/// Whether an error comes from [`check_output`].
pub(super) fn is_too_large(error: &Error) -> bool {
    matches!(error, Error::RuntimeError(text) if text.starts_with(TOO_LARGE))
}

/// The clock of the running call.
#[derive(Default)]
struct CallClock {
    /// The steps of all library functions so far.
    steps: AtomicU64,
    /// While a library loads, no node keeps the time, and this counts all steps instead.
    loading_steps: Option<AtomicU64>,
}

/// The seconds since the start of the running call.
pub(super) fn read_clock(lua: &Lua) -> Result<f64> {
    let reply = NodeLink::ask(lua, Request::Clock)?;
    Ok(if let Reply::Integer(micros) = reply { micros as f64 / 1e6 } else { 0.0 })
}

/// Counts the work of a library function like this many Lua instructions.
pub(super) fn count_steps(lua: &Lua, steps: u64) -> Result<()> {
    let batches = lua.app_data_ref::<CallClock>().map_or(0, |clock| {
        let batches = |steps: u64| steps.saturating_sub(FREE_STEPS) / u64::from(PORTION);
        let before = clock.steps.fetch_add(steps, Ordering::Relaxed);
        batches(before + steps) - batches(before)
    });
    if batches == 0 {
        return Ok(());
    }
    count_batches(lua, batches)
}

/// Lets the time for so many batches of Lua instructions pass.
fn count_batches(lua: &Lua, batches: u64) -> Result<()> {
    check_memory_limit(lua)?;
    let more = batches * u64::from(PORTION);
    let loading_steps = lua.app_data_ref::<CallClock>().and_then(|clock| {
        clock.loading_steps.as_ref().map(|steps| steps.fetch_add(more, Ordering::Relaxed) + more)
    });
    match loading_steps {
        None => NodeLink::ask(lua, Request::Portions(batches)).map(drop),
        Some(..LOAD_STEPS) => Ok(()),
        Some(_) => Err(stop(lua, "FUNCTION LOAD timeout")),
    }
}

/// A Lua error for a call that needs more memory than a reused interpreter allows; `pcall` cannot catch it.
#[derive(Debug, thiserror::Error)]
#[error("the script runs again in a new interpreter")]
struct Outgrown;

/// Tracks the memory of an interpreter whose garbage collector is stopped.
#[derive(Debug)]
struct MemoryWatch {
    /// The memory limit, in bytes.
    room: usize,
    /// The limit was exceeded. This stays set even if the memory shrinks again.
    is_exceeded: AtomicBool,
}

/// Fails if this is a reused interpreter that has exceeded its memory limit at any check.
pub(super) fn check_memory_limit(lua: &Lua) -> Result<()> {
    let Some(watch) = lua.app_data_ref::<MemoryWatch>() else { return Ok(()) };
    if lua.used_memory() > watch.room {
        watch.is_exceeded.store(true, Ordering::Relaxed);
    }
    if watch.is_exceeded.load(Ordering::Relaxed) { Err(Error::external(Outgrown)) } else { Ok(()) }
}

/// Lua bytecode, which loads much faster than source code compiles.
#[derive(Clone, Debug)]
pub(crate) struct Compiled {
    bytes: Arc<[u8]>,
    /// See [`reuse::needs_new_interpreter`].
    pub(super) needs_new_interpreter: bool,
}

impl Compiled {
    /// Compiles Lua source. `name` is the chunk name for error messages.
    pub(super) fn new(code: &[u8], name: &str) -> Result<Compiled> {
        let lua = Lua::new_with(StdLib::NONE, LuaOptions::new())?;
        let function = lua.load(code).set_name(name).set_mode(ChunkMode::Text).into_function()?;
        // Keep the line numbers, for error messages.
        let bytes = function.dump(false).into();
        Ok(Compiled { bytes, needs_new_interpreter: reuse::needs_new_interpreter(code) })
    }

    /// Loads the bytecode into an interpreter as a Lua function.
    pub(super) fn load(&self, lua: &Lua) -> Result<Function> {
        lua.load(&*self.bytes).set_mode(ChunkMode::Binary).into_function()
    }
}

static SANDBOX: LazyLock<Compiled> = LazyLock::new(|| {
    Compiled::new(include_bytes!("sandbox.lua"), "=sandbox").expect("the code of the sandbox is right")
});

/// A Lua state with the sandbox in it.
pub(super) struct Interpreter {
    pub(super) lua: Lua,
    pub(super) version: Version,
    /// The writable tables behind the read-only `_G` and `redis` of a script.
    pub(super) globals: Table,
    pub(super) redis: Table,
    json: SharedJsonSettings,
    run: Function,
    library: Function,
    /// The bytecode of the latest scripts, each with its function.
    loaded: RefCell<Vec<(Arc<[u8]>, Function)>>,
}

impl Interpreter {
    pub(super) fn new(kind: CodeKind, version: Version) -> Result<Interpreter> {
        // Lua 5.1 has coroutines in its base library, which is always loaded.
        let standard = StdLib::TABLE | StdLib::STRING | StdLib::MATH;
        let lua = Lua::new_with(standard, LuaOptions::new().catch_rust_panics(false))?;
        lua.set_memory_limit(ScriptMemory::default().values())?;
        // A step multiplier of 0 makes each garbage collection run to its end. Where an incremental step stops depends
        // on memory addresses, and a weak table would reveal that.
        lua.gc_set_mode(GcMode::Incremental(GcIncParams::default().step_multiplier(0)));
        libraries::guard_pattern_functions(&lua)?;
        libraries::guard_long_functions(&lua)?;
        libraries::widen_integers(&lua)?;
        let redis = libraries::redis(&lua, version)?;
        if kind == CodeKind::Library {
            ONLY_FOR_SCRIPTS.into_iter().try_for_each(|name| redis.raw_remove(name))?;
        }
        let json = SharedJsonSettings::default();
        let others = libraries::create_helper_libraries(&lua, &json, version)?;
        others.raw_set("redis", &redis)?;
        let native = native_functions(&lua)?;
        native.raw_set("math", libraries::numbers(&lua)?)?;
        native.raw_set("libraries", others)?;
        native.raw_set("knows_server", version.has(Change::ScriptsKnowServer))?;
        let math = lua.globals().raw_get("math")?;
        let (front, globals, run, library) = SANDBOX.load(&lua)?.call(native)?;
        // Function libraries need this too: code from `loadstring` gets these globals.
        lua.set_globals(front)?;
        run::add_calls(&lua, &redis, version)?;
        libraries::add_settings(&lua, &redis, version)?;
        libraries::add_random(&lua, &math)?;
        Ok(Interpreter { lua, version, globals, redis, json, run, library, loaded: RefCell::default() })
    }

    /// The function of a script. An application runs the same few again and again, so the latest stay loaded.
    pub(super) fn function_of(&self, script: &Compiled) -> Result<Function> {
        let mut loaded = self.loaded.borrow_mut();
        if let Some((_, function)) = loaded.iter().find(|(bytes, _)| Arc::ptr_eq(bytes, &script.bytes)) {
            return Ok(function.clone());
        }
        let function = script.load(&self.lua)?;
        loaded.truncate(LOADED_SCRIPTS - 1);
        loaded.insert(0, (Arc::clone(&script.bytes), function.clone()));
        Ok(function)
    }

    /// Stops the garbage collector; [`check_memory_limit`] then fails above `room` bytes.
    pub(super) fn without_collector(self, room: usize) -> Interpreter {
        self.lua.gc_stop();
        self.lua.set_app_data(MemoryWatch { room, is_exceeded: AtomicBool::new(false) });
        self
    }

    /// Resets the state that an earlier call may have changed: the `cjson` settings and the instruction count. See
    /// [`CallClock`].
    pub(super) fn begin_call(&self, memory: ScriptMemory) -> Result<()> {
        // An allocation that fails in a reused interpreter fails in a new one too, whatever garbage is here.
        let garbage = self.lua.app_data_ref::<MemoryWatch>().map_or(0, |watch| watch.room);
        self.lua.set_memory_limit(memory.values() + garbage)?;
        self.lua.set_app_data(memory);
        self.json.reset();
        self.lua.remove_app_data::<Stopped>();
        self.lua.set_app_data(CallClock::default());
        self.lua.set_global_hook(HookTriggers::new().every_nth_instruction(PORTION), |lua, _| {
            count_batches(lua, 1).map(|()| VmState::Continue)
        })
    }

    /// Limits the number of instructions that a library may run while it loads in this new interpreter.
    pub(super) fn begin_load(&self, memory: ScriptMemory) -> Result<()> {
        self.begin_call(memory)?;
        self.lua.set_app_data(CallClock { loading_steps: Some(AtomicU64::new(0)), ..CallClock::default() });
        Ok(())
    }

    /// Returns the globals for a library, and a function to call once the library has loaded. Until then the only
    /// global is `redis`, with the members in `loading`.
    pub(super) fn create_library_globals(&self, loading: Table) -> Result<(Table, Function)> {
        self.library.call(loading)
    }

    /// Calls a Lua function, given as the first value followed by its arguments. Returns its result or its failure.
    pub(super) fn run(&self, call: impl IntoLuaMulti) -> Result<std::result::Result<Value, ScriptFailure>> {
        let (done, value): (bool, Value) = self.run.call(call)?;
        Ok(if done { Ok(value) } else { Err(ScriptFailure::from_description(&value)) })
    }
}

/// The functions that `sandbox.lua` is built on.
fn native_functions(lua: &Lua) -> Result<Table> {
    let native = lua.create_table()?;
    let refuse_change = |lua: &Lua, _: Value| -> Result<()> {
        Err(error_at_script_line(lua, "Attempt to modify a readonly table"))
    };
    native.raw_set("refuse_change", lua.create_function(refuse_change)?)?;
    let refuse_unknown = |lua: &Lua, (_, name): (Value, Value)| -> Result<()> {
        let name = name.to_string()?;
        Err(error_at_script_line(
            lua,
            format_args!("Script attempted to access nonexistent global variable '{name}'"),
        ))
    };
    native.raw_set("refuse_unknown", lua.create_function(refuse_unknown)?)?;
    native.raw_set("value_of", lua.create_function(error_to_lua_value)?)?;
    native.raw_set("count_insertion", lua.create_function(libraries::count_insertion)?)?;
    native.raw_set("describe", lua.create_function(describe_error)?)?;
    Ok(native)
}

/// A script's runtime error, in the form that the client sees.
#[derive(Debug)]
pub(super) struct ScriptFailure {
    pub(super) text: String,
    /// The script line that raised the error, if known.
    line: Option<usize>,
}

impl ScriptFailure {
    fn from_description(described: &Value) -> ScriptFailure {
        let Value::Table(described) = described else {
            let text = described.to_string().unwrap_or_default();
            return ScriptFailure { text: format!("ERR {}", one_line(&text)), line: None };
        };
        ScriptFailure {
            text: one_line(&described.raw_get::<String>("text").unwrap_or_default()),
            line: described.raw_get("line").unwrap_or_default(),
        }
    }

    /// Builds the error reply, with the script's SHA-1 or the function's name, and the line number.
    pub(super) fn reply(&self, called: &str, code: &str, version: Version) -> Reply {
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

pub(super) fn create_string_array<'a>(lua: &Lua, mut words: impl Iterator<Item = &'a [u8]>) -> Result<Table> {
    let list = lua.create_table()?;
    words.try_for_each(|word| list.raw_push(lua.create_string(word)?))?;
    Ok(list)
}

/// Creates a Lua error prefixed with the calling script line, as `luaL_error` does.
pub(super) fn error_at_script_line(lua: &Lua, text: impl Display) -> Error {
    let place = lua.inspect_stack(1, |frame| match (frame.source().short_src, frame.current_line()) {
        (Some(source), Some(line)) => format!("{source}:{line}: "),
        _ => String::new(),
    });
    Error::RuntimeError(format!("{}{text}", place.unwrap_or_default()))
}

/// Unwraps the callback errors that `mlua` puts around the original error.
fn root_cause(error: &Error) -> &Error {
    match error {
        Error::CallbackError { cause: inner, .. } => root_cause(inner),
        error => error,
    }
}

/// The error's message, without the traceback.
pub(super) fn text_of(error: &Error) -> String {
    match root_cause(error) {
        Error::RuntimeError(text) | Error::MemoryError(text) => text.clone(),
        Error::SyntaxError { message, .. } => message.clone(),
        error => error.to_string(),
    }
}

/// Converts an error to the value that `pcall` returns: a string, or a table with `err` for a failed command.
fn error_to_lua_value(lua: &Lua, failure: Value) -> Result<Value> {
    check_memory_limit(lua)?;
    if let Some(stopped) = lua.app_data_ref::<Stopped>() {
        return Err(Error::external(Stopped::clone(&stopped)));
    }
    let failure = unwrap_rethrown(failure);
    let Value::Error(error) = failure else { return Ok(failure) };
    let text = lua.create_string(text_of(&error))?;
    if root_cause(&error).downcast_ref::<CommandErrorReply>().is_none() {
        return Ok(Value::String(text));
    }
    let table = lua.create_table()?;
    table.raw_set("err", text)?;
    Ok(Value::Table(table))
}

/// The Lua error handler: returns a table with the message for the client and the script line.
fn describe_error(lua: &Lua, failure: Value) -> Result<Table> {
    let described = lua.create_table()?;
    let text = match &unwrap_rethrown(failure) {
        Value::Error(error) => match root_cause(error).downcast_ref::<CommandErrorReply>() {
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
    // Skip the sandbox's own stack frames: their lines mean nothing to the user.
    let line = |frame: &mlua::debug::Debug<'_>| {
        let is_of_user =
            frame.source().source.is_some_and(|source| [SCRIPT, LIBRARY].contains(&source.as_ref()));
        if is_of_user { frame.current_line() } else { None }
    };
    let lines = (1..).map_while(|level| lua.inspect_stack(level, line));
    described.raw_set("line", lines.flatten().next())?;
    Ok(described)
}
