//! FUNCTION and FCALL: Redis Functions. Rules: CM-33, CL-38.
//!
//! The keyspace stores only each library's name and source. The server runs a library whenever it has changed, to learn
//! which functions it registers.

use litemap::LiteMap;
use std::sync::Arc;

use rcsim_protocol::{Command, Reply, Version};

use super::memory::ScriptMemory;
use super::run::Compiled;
use super::running::{Code, RunningScript};
use super::shebang::Shebang;
use super::{ScriptArguments, library};
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::commands::functions::{compute_function_change, store_functions};
use crate::data::keyspace::{Bytes, Functions};
use crate::input::ConnectionId;
use crate::server::Server;
use crate::text::arguments::{ReplyResult, argument_for_error, integer, word};
use crate::text::map_reply;
use crate::text::pattern::matches;

/// The description and flags with which a function was registered.
#[derive(Clone, Debug)]
pub(super) struct Registered {
    pub(super) description: Option<Vec<u8>>,
    pub(super) flags: Shebang,
}

impl Default for Registered {
    fn default() -> Registered {
        Registered { description: None, flags: Shebang::of_function() }
    }
}

/// A compiled library, with the functions that it registered.
#[derive(Debug)]
struct KnownLibrary {
    text: Bytes,
    code: Compiled,
    functions: LiteMap<String, Registered>,
}

/// The compiled form of the function libraries that the keyspace stores.
#[derive(Clone, Debug, Default)]
pub(super) struct KnownFunctions {
    /// The library sources from which this was compiled.
    of: Functions,
    libraries: LiteMap<String, Arc<KnownLibrary>>,
    /// By lower-case function name: the function's library, and the name as it was registered.
    places: LiteMap<String, (Arc<KnownLibrary>, String)>,
}

impl KnownFunctions {
    /// Compiles these libraries, reusing unchanged ones. A library that fails to load is skipped, and the first error
    /// is returned.
    fn recompile(
        &self,
        functions: &Functions,
        version: Version,
        memory: ScriptMemory,
    ) -> (KnownFunctions, Result<(), Reply>) {
        let mut known = KnownFunctions { of: functions.clone(), ..KnownFunctions::default() };
        let mut all_right = Ok(());
        for (name, text) in functions.libraries() {
            let before = self.libraries.get(name).filter(|library| library.text == *text);
            let library = before.map_or_else(
                || {
                    let (code, functions) = library::read(text, version, memory)?;
                    Ok(Arc::new(KnownLibrary { text: Bytes::clone(text), code, functions }))
                },
                |library| Ok(Arc::clone(library)),
            );
            let added = library.and_then(|library| known.add(name, &library));
            all_right = all_right.and(added);
        }
        (known, all_right)
    }

    fn add(&mut self, name: &str, library: &Arc<KnownLibrary>) -> Result<(), Reply> {
        let exists = |function: &&String| self.places.contains_key(&function.to_ascii_lowercase());
        if let Some(function) = library.functions.keys().find(exists) {
            return Err(Reply::err(format_args!("Function {function} already exists")));
        }
        for function in library.functions.keys() {
            self.places.insert(function.to_ascii_lowercase(), (Arc::clone(library), function.clone()));
        }
        self.libraries.insert(name.to_owned(), Arc::clone(library));
        Ok(())
    }

    /// Returns a function's compiled library, registered name and flags.
    fn get(&self, name: &[u8]) -> Option<(&Compiled, &str, Shebang)> {
        let (library, name) = self.places.get(&String::from_utf8_lossy(name).to_ascii_lowercase())?;
        Some((&library.code, name, library.functions[name].flags))
    }

    pub(super) fn flags(&self, name: &[u8]) -> Option<Shebang> {
        self.get(name).map(|(.., flags)| flags)
    }

    /// The number of registered functions.
    pub(super) fn len(&self) -> usize {
        self.places.len()
    }
}

impl Server {
    /// Recompiles the function libraries if a client, the master or a loaded file has changed them. Returns the error
    /// of the first library that fails to load.
    pub(crate) fn refresh_functions(&mut self, data: &Data) -> Result<(), Reply> {
        let functions = data.keyspace().functions();
        let known = &self.scripts.functions;
        if known.of.is_clone_of(functions) {
            return Ok(());
        }
        let (known, result) = known.recompile(functions, self.version(), self.scripts.memory);
        self.scripts.functions = known;
        result
    }

    /// FUNCTION LOAD, DELETE, FLUSH and RESTORE.
    pub(crate) fn change_functions(
        &mut self,
        command: &Command,
        data: &mut Data,
        clock: Clock,
    ) -> ReplyResult {
        let (functions, reply) = compute_function_change(data.keyspace(), self.behaviour.version, command)?;
        let (known, result) =
            self.scripts.functions.recompile(&functions, self.version(), self.scripts.memory);
        result?;
        self.scripts.functions = known;
        store_functions(&mut data.keys(clock), functions, command);
        Ok(reply)
    }

    pub(crate) fn function_list(&self, command: &Command, data: &Data) -> ReplyResult {
        let mut pattern = None;
        let mut with_code = false;
        let mut at = 2;
        while at < command.len() {
            if !with_code && command.is(at, "WITHCODE") {
                with_code = true;
            } else if pattern.is_none() && command.is(at, "LIBRARYNAME") {
                at += 1;
                let given = command.word(at);
                pattern = Some(given.ok_or_else(|| Reply::err("library name argument was not given"))?);
            } else {
                return Err(Reply::err(format_args!("Unknown argument {}", argument_for_error(command, at))));
            }
            at += 1;
        }
        let pattern = pattern.map(<[u8]>::to_ascii_lowercase);
        let is_wanted = |name: &str| {
            pattern.as_ref().is_none_or(|pattern| matches(pattern, name.to_ascii_lowercase().as_bytes()))
        };
        let known = &self.scripts.functions.libraries;
        let libraries = data.keyspace().functions().libraries().filter(|(name, _)| is_wanted(name));
        let described = libraries.map(|(name, text)| {
            let functions = known.get(name).into_iter().flat_map(|library| &library.functions);
            let mut fields = vec![
                ("library_name", Reply::bulk(name)),
                ("engine", Reply::bulk("LUA")),
                (
                    "functions",
                    Reply::Array(functions.map(|(name, it)| describe_function(name, it)).collect()),
                ),
            ];
            if with_code {
                fields.push(("library_code", Reply::bulk(text)));
            }
            map_reply(fields)
        });
        Ok(Reply::Array(described.collect()))
    }

    pub(crate) fn function_stats(&self) -> ReplyResult {
        let running = self.describe_running_function();
        if let Some(busy) = self.busy_error()
            && running == Reply::Null
        {
            return Err(busy);
        }
        let known = &self.scripts.functions;
        let count = |count: usize| Reply::Integer(count as i64);
        let engine = map_reply(vec![
            ("libraries_count", count(known.of.len())),
            ("functions_count", count(known.len())),
        ]);
        Ok(map_reply(vec![("running_script", running), ("engines", map_reply(vec![("LUA", engine)]))]))
    }

    /// Looks up the function of FCALL or FCALL_RO. The function does not run yet.
    pub(crate) fn prepare_fcall(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &Data,
        cx: &Context<'_>,
    ) -> Result<RunningScript, Reply> {
        let found = self.scripts.functions.get(word(command, 1));
        let (code, name, flags) = found.ok_or_else(library::unknown_function)?;
        let code = Code::Function(code.clone(), name.to_owned());
        let keys = integer(command, 2).ok_or_else(|| Reply::err("Bad number of keys provided"))?;
        self.prepare_script(connection, code, flags, ScriptArguments::new(command, keys)?, data, cx)
    }
}

fn describe_function(name: &str, function: &Registered) -> Reply {
    let description = function.description.as_ref().map_or(Reply::Null, Reply::bulk);
    let flags = function.flags.flag_names().map(Reply::simple).collect();
    map_reply(vec![("name", Reply::bulk(name)), ("description", description), ("flags", Reply::Set(flags))])
}
