//! Function libraries: loading a library, and calling one of its functions. Rules: CM-33.
//!
//! A library is loaded anew for each call, so its local variables are not kept.

use std::cell::RefCell;

use litemap::LiteMap;
use mlua::{Function, Lua, MultiValue, Scope, Table, Value};
use rcsim_protocol::{Change, Reply, Version};

use super::ScriptArguments;
use super::functions::Registered;
use super::interpreter::{
    CodeKind, Compiled, Interpreter, LIBRARY, ScriptFailure, create_string_array, text_of,
};
use super::libraries::error_reply;
use super::memory::ScriptMemory;
use super::run::outcome_to_reply;
use super::shebang::Shebang;
use super::wording::TABLE;
use crate::data::keyspace::{WRONG_NAME, is_name};

/// The members of `redis` that a library can use while it loads, besides `register_function`.
const WHILE_LOADING: [&str; 10] = [
    "LOG_DEBUG",
    "LOG_VERBOSE",
    "LOG_NOTICE",
    "LOG_WARNING",
    "REDIS_VERSION",
    "REDIS_VERSION_NUM",
    "SERVER_NAME",
    "VALKEY_VERSION",
    "VALKEY_VERSION_NUM",
    "log",
];

/// The functions that a library has registered so far; `None` once it has loaded.
type Registrations = RefCell<Option<Vec<Registration>>>;

/// The functions of a library that is loaded, by name.
type LoadedLibrary = LiteMap<String, (Registered, Function)>;

/// The error for FCALL with an unknown function name.
pub(super) fn unknown_function() -> Reply {
    Reply::err("Function not found")
}

/// Compiles a library, and runs it to learn which functions it registers.
pub(super) fn read(
    text: &[u8],
    version: Version,
    memory: ScriptMemory,
) -> Result<(Compiled, LiteMap<String, Registered>), Reply> {
    // Strip the shebang line but keep its newline, so that line numbers stay the same.
    let code = &text[text.iter().position(|byte| *byte == b'\n').unwrap_or(0)..];
    let compiled = Compiled::new(code, LIBRARY)
        .map_err(|error| Reply::err(format_args!("Error compiling function: {}", text_of(&error))))?;
    let failed = |error| Reply::err(text_of(&error));
    let interpreter = Interpreter::new(CodeKind::Library, version).map_err(failed)?;
    interpreter.begin_load(memory).map_err(failed)?;
    let registrations = Registrations::default();
    let loaded = interpreter.lua.scope(|scope| load(&interpreter, &compiled, scope, &registrations));
    let functions = loaded.map_err(failed)??.into_iter().map(|(name, (registered, _))| (name, registered));
    Ok((compiled, LiteMap::from_sorted_store_unchecked(functions.collect())))
}

/// Calls a function of an already compiled library.
pub(super) fn call(
    interpreter: &Interpreter,
    code: &Compiled,
    name: &str,
    words: &ScriptArguments,
) -> mlua::Result<Reply> {
    let lua = &interpreter.lua;
    let registrations = Registrations::default();
    lua.scope(|scope| {
        let mut functions = match load(interpreter, code, scope, &registrations)? {
            Ok(functions) => functions,
            Err(error) => return Ok(error),
        };
        let Some((_, function)) = functions.remove(name) else { return Ok(unknown_function()) };
        let keys = create_string_array(lua, words.keys())?;
        let others = create_string_array(lua, words.argv())?;
        let outcome = interpreter.run((function, keys, others))?;
        Ok(outcome_to_reply(outcome, name, LIBRARY, interpreter))
    })
}

/// Runs a library's top-level code. If the library keeps `register_function`, calling it later gives the proper error
/// until `scope` ends.
fn load<'scope, 'env>(
    interpreter: &Interpreter,
    code: &Compiled,
    scope: &'scope Scope<'scope, 'env>,
    registrations: &'env Registrations,
) -> mlua::Result<Result<LoadedLibrary, Reply>> {
    let Interpreter { lua, redis, .. } = interpreter;
    let version = interpreter.version;
    let loading = lua.create_table()?;
    for name in WHILE_LOADING {
        loading.raw_set(name, redis.raw_get::<Value>(name)?)?;
    }
    registrations.replace(Some(Vec::new()));
    let register = move |_: &Lua, given: MultiValue| {
        let told = Registration::parse(&given).and_then(|function| match &mut *registrations.borrow_mut() {
            Some(functions) => function.add_to(functions, version),
            None => Err("@ can only be called on FUNCTION LOAD command".to_owned()),
        });
        told.map_err(|text| {
            error_reply(text.replace('@', &format!("{}.register_function", TABLE.of(version))))
        })
    };
    loading.raw_set("register_function", scope.create_function(register)?)?;
    let (globals, loaded) = interpreter.create_library_globals(loading)?;
    let code = code.load(lua)?;
    code.set_environment(globals)?;
    if let Err(ScriptFailure { text, .. }) = interpreter.run(code)? {
        return Ok(Err(Reply::err(format_args!("Error registering functions: {text}"))));
    }
    loaded.call::<()>(())?;
    let mut functions = LiteMap::new();
    for function in registrations.take().unwrap_or_default() {
        // Valkey checks the function names only after the library has run.
        if let Err(error) = function.check_name(functions.keys()) {
            return Ok(Err(Reply::err(error)));
        }
        functions.insert(function.name, (function.registered, function.callback));
    }
    if functions.is_empty() {
        return Ok(Err(Reply::err("No functions registered")));
    }
    Ok(Ok(functions))
}

/// The arguments of one `register_function` call. In error texts, `@` is a placeholder for `redis.register_function`.
struct Registration {
    name: String,
    callback: Function,
    registered: Registered,
}

impl Registration {
    /// Parses the arguments of `register_function`: a table of named arguments, or a name and a callback.
    fn parse(given: &MultiValue) -> Result<Registration, String> {
        let (name, callback) = match (given.len(), given.front(), given.get(1)) {
            (1, Some(Value::Table(named)), _) => return Registration::parse_named_arguments(named),
            (1, ..) => {
                return Err("calling @ with a single argument is only applicable to Lua table \
                            (representing named arguments)."
                    .to_owned());
            }
            (2, Some(name), Some(callback)) => (name, callback),
            _ => return Err("wrong number of arguments to @".to_owned()),
        };
        let name = string_bytes(name).ok_or("first argument to @ must be a string")?;
        let Value::Function(callback) = callback else {
            return Err("second argument to @ must be a function".to_owned());
        };
        Ok(Registration {
            name: to_lossy_string(&name),
            callback: callback.clone(),
            registered: Registered::default(),
        })
    }

    fn parse_named_arguments(named: &Table) -> Result<Registration, String> {
        let mut name = None;
        let mut callback = None;
        let mut registered = Registered::default();
        for (key, value) in named.pairs::<Value, Value>().filter_map(Result::ok) {
            let key = string_bytes(&key).ok_or("named argument key given to @ is not a string")?;
            let wrong = |what: &str, kind: &str| Err(format!("{what} argument given to @ must be a {kind}"));
            match (key.to_ascii_lowercase().as_slice(), value) {
                (b"function_name", value) => match string_bytes(&value) {
                    Some(text) => name = Some(to_lossy_string(&text)),
                    None => return wrong("function_name", "string"),
                },
                (b"description", value) => match string_bytes(&value) {
                    Some(text) => registered.description = Some(text),
                    None => return wrong("description", "string"),
                },
                (b"callback", Value::Function(function)) => callback = Some(function),
                (b"callback", _) => return wrong("callback", "function"),
                (b"flags", Value::Table(flags)) => registered.flags = read_flags(&flags)?,
                (b"flags", _) => {
                    return Err("flags argument to @ must be a table representing function flags".to_owned());
                }
                _ => return Err("unknown argument given to @".to_owned()),
            }
        }
        let name = name.ok_or("@ must get a function name argument")?;
        let callback = callback.ok_or("@ must get a callback argument")?;
        Ok(Registration { name, callback, registered })
    }

    /// Adds this function to those that the library has registered. Redis checks the name here, and calls it a library
    /// name in the error.
    fn add_to(self, functions: &mut Vec<Registration>, version: Version) -> Result<(), String> {
        if !version.has(Change::ScriptEnginesAreNamed) {
            let known = functions.iter().map(|function| &function.name);
            self.check_name(known).map_err(|error| error.replace("Function names", "Library names"))?;
        }
        functions.push(self);
        Ok(())
    }

    fn check_name<'a>(&self, mut known: impl Iterator<Item = &'a String>) -> Result<(), String> {
        match () {
            () if !is_name(&self.name) => Err(format!("Function {WRONG_NAME}")),
            () if known.any(|name| *name == self.name) => {
                Err("Function already exists in the library".to_owned())
            }
            () => Ok(()),
        }
    }
}

fn read_flags(flags: &Table) -> Result<Shebang, String> {
    let mut read = Shebang::of_function();
    for flag in flags.sequence_values::<Value>().filter_map(Result::ok) {
        let is_known = string_bytes(&flag)
            .is_some_and(|flag| read.set_flag(&to_lossy_string(&flag).to_ascii_lowercase()));
        if !is_known {
            return Err("unknown flag given".to_owned());
        }
    }
    Ok(read)
}

/// The bytes of a Lua string or number; `None` for other types.
fn string_bytes(value: &Value) -> Option<Vec<u8>> {
    match value {
        Value::String(text) => Some(text.as_bytes().to_vec()),
        Value::Integer(_) | Value::Number(_) => value.to_string().ok().map(String::into_bytes),
        _ => None,
    }
}

fn to_lossy_string(text: &[u8]) -> String {
    String::from_utf8_lossy(text).into_owned()
}
