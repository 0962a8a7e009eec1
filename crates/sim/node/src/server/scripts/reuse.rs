//! Reuse of Lua interpreters: creating one takes a hundred times as long as running a small script. Rules: CM-32.
//!
//! A node keeps one interpreter for scripts and one for functions. A clone of the node starts without them, so the
//! result of a call must be the same in a reused interpreter and in a new one:
//!
//! | what a call could leave behind | why the next call does not see it |
//! |---|---|
//! | globals, libraries | they are read-only (`sandbox.lua`); KEYS, ARGV and the link to the node are replaced |
//! | settings of `cjson`, counted steps, numbers of `tostring` | each call resets them |
//! | metatables; garbage, which weak tables show | code that can reach a metatable gets a new interpreter |
//! | garbage and grown stacks, which move the limits of memory and recursion | a call that exceeds [`ROOM`] runs again in a new one |
//!
//! The random numbers belong to the node. Lua 5.1 hashes strings without a seed, so the order of a table depends only on
//! what was done to that table.

use std::fmt;
use std::sync::Mutex;

use mlua::Result;
use rcsim_protocol::Version;

use super::interpreter::{CodeKind, Interpreter};

/// The memory limit of a reused interpreter, in bytes. Its garbage collector is stopped during a call, so no peak goes
/// unnoticed. The limit is below the size of the 20,000 call records that a stack overflow leaves behind, which would
/// shift the next overflow.
const ROOM: usize = 768 << 10;
/// Above this many bytes, garbage is collected after a call. An empty sandbox has about 80 KiB.
const COLLECT_ABOVE: usize = 256 << 10;

/// The Lua names through which code can reach a metatable: directly, or through a global with a computed name.
const WAYS_TO_METATABLES: [&[u8]; 5] = [b"getmetatable", b"setmetatable", b"_G", b"load", b"loadstring"];

/// Whether code may reach a metatable. A word in a comment or in a string counts too, which only costs time.
pub(super) fn needs_new_interpreter(code: &[u8]) -> bool {
    let mut words = code.split(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_');
    words.any(|word| WAYS_TO_METATABLES.contains(&word))
}

/// The interpreters that a node keeps, by [`CodeKind`]. The mutex is never locked: it keeps a node unwind safe.
#[derive(Default)]
pub(super) struct KeptInterpreters(Mutex<[Option<Box<Interpreter>>; 2]>);

impl KeptInterpreters {
    fn entry_mut(&mut self, kind: CodeKind) -> &mut Option<Box<Interpreter>> {
        &mut self.0.get_mut().expect("a mutex that is never locked is not poisoned")[kind as usize]
    }

    pub(super) fn take(&mut self, kind: CodeKind, version: Version) -> Result<Box<Interpreter>> {
        match self.entry_mut(kind).take().filter(|kept| kept.version == version) {
            Some(kept) => Ok(kept),
            None => Ok(Box::new(Interpreter::new(kind, version)?.without_collector(ROOM))),
        }
    }

    pub(super) fn keep(&mut self, kind: CodeKind, interpreter: Box<Interpreter>) {
        let lua = &interpreter.lua;
        if lua.used_memory() > COLLECT_ABOVE {
            let is_collected = lua.gc_collect().is_ok();
            // A full collection starts the collector again.
            lua.gc_stop();
            if !is_collected || lua.used_memory() > COLLECT_ABOVE {
                return;
            }
        }
        *self.entry_mut(kind) = Some(interpreter);
    }
}

impl Clone for KeptInterpreters {
    fn clone(&self) -> KeptInterpreters {
        KeptInterpreters::default()
    }
}

impl fmt::Debug for KeptInterpreters {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("KeptInterpreters")
    }
}
