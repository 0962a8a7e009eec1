//! The memory limits of a script. A served cluster lowers them on a small machine.

use crate::server::Server;

const MOST: usize = 1 << 30;
/// Ordinary scripts must run however many nodes share the machine.
const LEAST: usize = 8 << 20;

/// The bytes that a script may use.
#[derive(Clone, Copy, Debug)]
pub(super) struct ScriptMemory(usize);

impl ScriptMemory {
    /// The memory that Lua's values may use.
    #[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
    pub(super) fn values(self) -> usize {
        self.0
    }

    /// For all its writes, and for one reply, command or encoded text. Lua's limit does not cover these, and a table
    /// that contains itself twice would make them endless.
    pub(super) fn output(self) -> usize {
        self.0 / 2
    }
}

impl Default for ScriptMemory {
    fn default() -> ScriptMemory {
        ScriptMemory(MOST)
    }
}

impl Server {
    /// The limit for the MONITOR lines of one command, which wait for the end of a script like its writes.
    pub(in crate::server) fn most_monitored_bytes(&self) -> u64 {
        self.scripts.memory.output() as u64
    }

    /// Limits the Lua values of the scripts that start from now on.
    pub(crate) fn limit_scripts(&mut self, bytes: i64) {
        self.scripts.memory = ScriptMemory(bytes.clamp(LEAST as i64, MOST as i64) as usize);
    }
}
