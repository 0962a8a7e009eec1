//! The shebang line of a script, such as `#!lua flags=no-writes,allow-stale`. A function declares the same flags when
//! it is registered.

use rcsim_protocol::Settings;
use rcsim_protocol::{Change, Reply, Version};

use crate::command_table::flags::Flags;

/// The flags that a script or function declares.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Shebang {
    /// The script has a shebang line. Without one it may do anything, and each command is checked when it runs.
    is_declared: bool,
    no_writes: bool,
    allow_oom: bool,
    allow_stale: bool,
    no_cluster: bool,
    allow_cross_slot_keys: bool,
}

impl Shebang {
    pub(super) fn parse(script: &[u8], version: Version) -> Result<Shebang, Reply> {
        if !script.starts_with(b"#!") {
            return Ok(Shebang::default());
        }
        let end = script.iter().position(|byte| *byte == b'\n');
        let end = end.ok_or_else(|| Reply::err("Invalid script shebang"))?;
        let line = String::from_utf8_lossy(&script[..end]);
        let mut words = line.split_ascii_whitespace();
        let engine = words.next().unwrap_or_default();
        if engine != "#!lua" {
            return Err(Reply::err(match version.has(Change::ScriptEnginesAreNamed) {
                false => format!("Unexpected engine in script shebang: {engine}"),
                true => format!("Could not find scripting engine '{}'", &engine[2..]),
            }));
        }
        let mut shebang = Shebang { is_declared: true, ..Shebang::default() };
        for word in words {
            let Some(flags) = word.strip_prefix("flags=") else {
                return Err(Reply::err(format_args!("Unknown lua shebang option: {word}")));
            };
            for flag in flags.split(',').filter(|flag| !flag.is_empty()) {
                if !shebang.set_flag(flag) {
                    return Err(Reply::err(format_args!("Unexpected flag in script shebang: {flag}")));
                }
            }
        }
        Ok(shebang)
    }

    /// The flags of a function, which gives them at registration instead of in a shebang line.
    pub(super) fn of_function() -> Shebang {
        Shebang { is_declared: true, ..Shebang::default() }
    }

    /// Sets a flag by name; returns `false` for an unknown name.
    pub(super) fn set_flag(&mut self, flag: &str) -> bool {
        let known = match flag {
            "no-writes" => &mut self.no_writes,
            "allow-oom" => &mut self.allow_oom,
            "allow-stale" => &mut self.allow_stale,
            "no-cluster" => &mut self.no_cluster,
            "allow-cross-slot-keys" => &mut self.allow_cross_slot_keys,
            _ => return false,
        };
        *known = true;
        true
    }

    /// The flags that are set.
    pub(super) fn flag_names(self) -> impl Iterator<Item = &'static str> {
        let flags = [
            ("no-writes", self.no_writes),
            ("allow-oom", self.allow_oom),
            ("allow-stale", self.allow_stale),
            ("no-cluster", self.no_cluster),
            ("allow-cross-slot-keys", self.allow_cross_slot_keys),
        ];
        flags.into_iter().filter(|(_, is_set)| *is_set).map(|(name, _)| name)
    }

    /// Strips the shebang line but keeps its newline, so that line numbers stay the same.
    pub(super) fn strip_shebang(self, script: &[u8]) -> &[u8] {
        let end = if self.is_declared { script.iter().position(|byte| *byte == b'\n') } else { None };
        &script[end.unwrap_or(0)..]
    }

    /// Adjusts the command flags of EVAL or FCALL by the script's declared flags.
    pub(super) fn adjust_command_flags(self, of_command: Flags) -> Flags {
        if !self.is_declared {
            return of_command;
        }
        let writes = if self.no_writes { Flags::NONE } else { Flags::WRITE };
        let grows = if self.allow_oom || self.no_writes { Flags::NONE } else { Flags::DENY_OOM };
        let flags = of_command.and(writes).and(grows);
        if self.allow_stale { flags } else { flags.without(Flags::STALE) }
    }

    /// Returns an error if the flags forbid the call: `no-cluster`, or a writing script under an `_RO` command.
    pub(super) fn refuse_call(self, only_reads: bool, settings: &Settings) -> Option<Reply> {
        if self.no_cluster && settings.cluster_enabled {
            return Some(Reply::err("Can not run script on cluster, 'no-cluster' flag is set."));
        }
        let lies = self.is_declared && only_reads && !self.no_writes;
        lies.then(|| Reply::err("Can not execute a script with write flag using *_ro command."))
    }

    pub(super) fn allow_oom(self) -> bool {
        self.allow_oom
    }

    pub(super) fn no_writes(self) -> bool {
        self.no_writes
    }

    /// Whether all keys of the script must be in one slot.
    pub(super) fn requires_single_slot(self) -> bool {
        self.is_declared && !self.allow_cross_slot_keys
    }
}
