//! Scripts in Lua: EVAL and SCRIPT, FCALL and FUNCTION.
//!
//! | file | what is in it |
//! |---|---|
//! | `wording`, `help` | error texts that differ between versions; the HELP texts |
//! | `shebang` | the `#!lua` line of a script, and its flags |
//! | `calls` | `redis.call`: the checks before a script's command runs |
//! | `running`, `clock` | the state of a running script; its virtual run time |
//! | `busy` | BUSY, SCRIPT KILL and FUNCTION KILL |
//! | `requests`, `node_link` | the requests of Lua code to its node, and their record for a replay |
//! | `own_stack`, `stack_store` | the coroutine stack of a long script, and the store that keeps it |
//! | `run` | executes Lua code, and turns its result or error into a reply |
//! | `functions`, `library` | FUNCTION and FCALL; loading a library and calling its functions |
//! | `interpreter` | the interpreter, its limits, and the tables that it starts with |
//! | `reuse` | which calls share an interpreter, and why they cannot notice it |
//! | `sandbox.lua` | replacements for standard Lua functions |
//! | `values` | converts between replies and Lua values |
//! | `memory` | the memory limits of a script |
//! | `libraries` | the extra Lua libraries: `redis`, `cjson`, `cmsgpack`, `struct`, `bit`, and the numbers of `math` |
//!
//! Rules: CM-32, CM-33, CM-39. Texts were compared with a running 7.0.15. A script's behaviour depends only on
//! its code, its arguments, the data and the node's state. Only the random generator carries over from one run to the
//! next.

mod busy;
mod calls;
mod clock;
pub(crate) mod functions;
pub(crate) mod help;
mod memory;
#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
mod requests;
mod running;
mod shebang;
mod stack_store;
mod wording;

#[cfg(not(target_family = "wasm"))]
mod interpreter;
#[cfg(not(target_family = "wasm"))]
mod libraries;
#[cfg(not(target_family = "wasm"))]
mod library;
#[cfg(not(target_family = "wasm"))]
mod node_link;
#[cfg(not(target_family = "wasm"))]
mod own_stack;
#[cfg(not(target_family = "wasm"))]
mod reuse;
#[cfg(not(target_family = "wasm"))]
mod run;
#[cfg(not(target_family = "wasm"))]
mod values;

/// The WebAssembly build has no Lua: this stub refuses every script.
#[cfg(target_family = "wasm")]
mod run {
    use rcsim_protocol::Reply;

    use super::running::ScriptRun;

    pub(super) const REFUSAL: &str =
        "a web page runs no scripts: start this scenario with the command `rcsim run`";

    #[derive(Clone, Debug)]
    pub(crate) struct Compiled;

    pub(super) fn compile(_: &[u8]) -> Result<Compiled, Reply> {
        Err(Reply::err(REFUSAL))
    }

    pub(super) fn start(_: &mut ScriptRun<'_>) -> Option<Reply> {
        Some(Reply::err(REFUSAL))
    }

    pub(super) use start as resume;
}

/// The WebAssembly build has no Lua: this stub refuses every function library.
#[cfg(target_family = "wasm")]
mod library {
    use litemap::LiteMap;
    use rcsim_protocol::{Reply, Version};

    use super::functions::Registered;
    use super::run::{Compiled, REFUSAL};

    pub(super) fn unknown_function() -> Reply {
        Reply::err(REFUSAL)
    }

    pub(super) fn read(
        _: &[u8],
        _: Version,
        _: super::memory::ScriptMemory,
    ) -> Result<(Compiled, LiteMap<String, Registered>), Reply> {
        Err(unknown_function())
    }
}

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_protocol::{Command, Reply};
use sha1_smol::Sha1;

use crate::command_table::Declaration;
use crate::command_table::flags::Flags;
use crate::context::Context;
use crate::data::Data;
use crate::input::ConnectionId;
use crate::server::Server;
use crate::text::arguments::{
    ReplyResult, argument_for_error, required_integer, subcommand_syntax_error, word,
};
pub(crate) use calls::RequestStep;
use functions::KnownFunctions;
pub(crate) use requests::{Answer, Request};
use running::Code;
pub(crate) use running::RunningScript;
use shebang::Shebang;
pub use stack_store::StackStore;

/// A compiled script in the script cache.
#[derive(Debug)]
pub(crate) struct LoadedScript {
    /// The SHA-1 of the script's text, in 40 hexadecimal digits.
    digest: String,
    text: Vec<u8>,
    shebang: Shebang,
    #[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
    compiled: run::Compiled,
}

/// The length of a SHA-1 in hexadecimal. EVALSHA checks it before it checks the number of keys.
const DIGEST_LEN: usize = 40;

/// The memory that a cached script uses in addition to its text, in bytes.
const SCRIPT_OVERHEAD: u64 = 100;

/// The KEYS and ARGV of a script or function call.
#[derive(Clone, Debug)]
pub(crate) struct ScriptArguments {
    command: Command,
    keys: usize,
}

/// The number of words before the keys: the command name, the script or function name, and the key count.
const BEFORE_KEYS: usize = 3;

#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
impl ScriptArguments {
    fn new(command: &Command, keys: i64) -> Result<ScriptArguments, Reply> {
        let keys = usize::try_from(keys).map_err(|_| Reply::err("Number of keys can't be negative"))?;
        if keys > command.len() - BEFORE_KEYS {
            return Err(Reply::err("Number of keys can't be greater than number of args"));
        }
        Ok(ScriptArguments { command: command.clone(), keys })
    }

    fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.command.words().skip(BEFORE_KEYS).take(self.keys)
    }

    fn argv(&self) -> impl Iterator<Item = &[u8]> {
        self.command.words().skip(BEFORE_KEYS + self.keys)
    }
}

/// The script cache, the loaded functions, and the state of the running script.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scripts {
    /// The script cache, by hexadecimal SHA-1.
    known: BTreeMap<String, Arc<LoadedScript>>,
    functions: KnownFunctions,
    /// The suspended script: it waits for virtual time to pass, or for the target of a MIGRATE.
    waiting: Option<Box<RunningScript>>,
    stacks: Option<StackStore>,
    memory: memory::ScriptMemory,
    /// While a script runs: the RESP version of the replies that it gets.
    protocol: Option<i64>,
    lua: LuaState,
}

/// The Lua state that outlives a script. It is lent to the script that runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct LuaState {
    #[cfg(not(target_family = "wasm"))]
    random: libraries::Random,
    #[cfg(not(target_family = "wasm"))]
    interpreters: reuse::KeptInterpreters,
}

impl Scripts {
    /// The RESP version of the running script's replies; `None` outside of a script's commands.
    pub(crate) fn protocol(&self) -> Option<i64> {
        self.protocol
    }

    /// The number of cached scripts, and their approximate memory in bytes.
    pub(in crate::server) fn cache_usage(&self) -> (usize, u64) {
        let memory = self.known.values().map(|script| script.text.len() as u64 + SCRIPT_OVERHEAD).sum();
        (self.known.len(), memory)
    }

    /// The number of registered functions.
    pub(in crate::server) fn function_count(&self) -> usize {
        self.functions.len()
    }

    fn get(&self, digest: &[u8]) -> Option<&Arc<LoadedScript>> {
        self.known.get(&String::from_utf8_lossy(digest).to_ascii_lowercase())
    }
}

impl Server {
    /// Returns a command's flags, adjusted by the shebang flags if the command runs a script or function.
    #[inline]
    pub(in crate::server) fn effective_flags(&self, declaration: &Declaration, command: &Command) -> Flags {
        // Fast path: this runs for every command.
        if !declaration.flags.any(Flags::SCRIPTING) {
            return declaration.flags;
        }
        let script = command.word(1).unwrap_or_default();
        // A bad shebang is ignored here: EVAL reports it later, in the words of the server version.
        let shebang = match declaration.name {
            "eval" | "eval_ro" => Shebang::parse(script, rcsim_protocol::version::BASELINE).ok(),
            "evalsha" | "evalsha_ro" => self.scripts.get(script).map(|script| script.shebang),
            "fcall" | "fcall_ro" => self.scripts.functions.flags(script),
            _ => None,
        };
        shebang.map_or(declaration.flags, |shebang| shebang.adjust_command_flags(declaration.flags))
    }

    /// Looks up or compiles the script of EVAL, EVALSHA or their `_RO` forms. The script does not run yet.
    pub(crate) fn prepare_eval(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &Data,
        cx: &Context<'_>,
    ) -> Result<RunningScript, Reply> {
        let is_by_digest = command.is(0, "evalsha") || command.is(0, "evalsha_ro");
        if is_by_digest && word(command, 1).len() != DIGEST_LEN {
            return Err(Reply::error(wording::NO_SCRIPT.of(self.version())));
        }
        let words = ScriptArguments::new(command, required_integer(command, 2)?)?;
        let script = match is_by_digest {
            true => self.scripts.get(word(command, 1)).cloned(),
            false => Some(self.cache_script(word(command, 1))?),
        };
        let script = script.ok_or_else(|| Reply::error(wording::NO_SCRIPT.of(self.version())))?;
        let flags = script.shebang;
        self.prepare_script(connection, Code::Script(script), flags, words, data, cx)
    }

    /// Compiles a script and adds it to the script cache, unless it is cached already.
    fn cache_script(&mut self, text: &[u8]) -> Result<Arc<LoadedScript>, Reply> {
        let digest = Sha1::from(text).hexdigest();
        if let Some(script) = self.scripts.known.get(&digest) {
            return Ok(Arc::clone(script));
        }
        let shebang = Shebang::parse(text, self.version())?;
        let compiled = run::compile(shebang.strip_shebang(text))?;
        let script = Arc::new(LoadedScript { digest, text: text.to_vec(), shebang, compiled });
        self.scripts.known.insert(script.digest.clone(), Arc::clone(&script));
        Ok(script)
    }

    pub(crate) fn script_load(&mut self, command: &Command) -> ReplyResult {
        Ok(Reply::bulk(&self.cache_script(word(command, 2))?.digest))
    }

    pub(crate) fn script_exists(&self, command: &Command) -> ReplyResult {
        let is_known = |digest| Reply::Integer(self.scripts.get(digest).is_some().into());
        Ok(Reply::Array(command.words().skip(2).map(is_known).collect()))
    }

    pub(crate) fn script_show(&self, command: &Command) -> ReplyResult {
        let script = self.scripts.get(word(command, 2));
        let script = script.ok_or_else(|| Reply::error(wording::NO_SCRIPT.of(self.version())))?;
        Ok(Reply::bulk(&script.text))
    }

    pub(crate) fn script_flush(&mut self, command: &Command) -> ReplyResult {
        let is_right =
            command.len() == 2 || command.len() == 3 && (command.is(2, "SYNC") || command.is(2, "ASYNC"));
        if !is_right {
            return Err(Reply::err("SCRIPT FLUSH only support SYNC|ASYNC option"));
        }
        self.scripts.known.clear();
        Ok(Reply::ok())
    }

    pub(crate) fn script_debug(&self, command: &Command) -> ReplyResult {
        // Only the arity of Valkey 9.1 allows more arguments.
        match command.len() {
            5.. => return Err(subcommand_syntax_error(command, "SCRIPT")),
            4 if !command.is(3, "lua") => {
                let name = argument_for_error(command, 3);
                return Err(Reply::err(format_args!(
                    "No scripting engine found with name '{name}' to enable debug"
                )));
            }
            _ => {}
        }
        match () {
            () if self.is_in_exec_or_script() => {
                Err(Reply::err("SCRIPT DEBUG must be called outside a pipeline"))
            }
            () if command.is(2, "NO") => Ok(Reply::ok()),
            () if command.is(2, "YES") || command.is(2, "SYNC") => {
                Err(Reply::err("the debugger of scripts is not simulated: start a real server for it"))
            }
            () => Err(Reply::err("Use SCRIPT DEBUG YES/SYNC/NO")),
        }
    }
}
