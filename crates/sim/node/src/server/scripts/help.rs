//! The replies to SCRIPT HELP and FUNCTION HELP.

use rcsim_protocol::{Change, Reply, Version};

use crate::text::wording::help;

pub(crate) const FUNCTION: &[&str] = &[
    "FUNCTION <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "LOAD [REPLACE] <FUNCTION CODE>",
    "    Adds the library that the code's first line names. Overwriting one needs REPLACE.",
    "DELETE <LIBRARY NAME>",
    "    Drops one library with its functions.",
    "LIST [LIBRARYNAME PATTERN] [WITHCODE]",
    "    Each library with its engine and functions. LIBRARYNAME narrows the list, and",
    "    WITHCODE adds the source text.",
    "STATS",
    "    What is running now, and how many libraries and functions each engine holds.",
    "KILL",
    "    Aborts the function that keeps the node busy, unless it has already written.",
    "FLUSH [ASYNC|SYNC]",
    "    Drops every library. The option only decides when the memory is freed.",
    "DUMP",
    "    All libraries as one binary string, for RESTORE.",
    "RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]",
    "    Loads what DUMP returned. If a library is already there, APPEND (the default) fails",
    "    and REPLACE overwrites it. FLUSH drops every library first.",
];

pub(crate) fn script_help(version: Version) -> Reply {
    let has_engines = version.has(Change::ScriptEnginesAreModules);
    let mut lines = vec![
        "SCRIPT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        if has_engines { "DEBUG (YES|SYNC|NO) [<engine_name>]" } else { "DEBUG (YES|SYNC|NO)" },
        "    Switches the Lua debugger, which rcsim does not simulate.",
        "EXISTS <sha1> [<sha1> ...]",
        "    For each digest, 1 if EVALSHA would find it and 0 if not.",
        "FLUSH [ASYNC|SYNC]",
        "    Forgets every cached script. The option only decides when the memory is freed.",
        "KILL",
        "    Aborts the script that keeps the node busy, unless it has already written.",
        "LOAD <script>",
        "    Compiles and caches a script, and returns its digest for EVALSHA.",
    ];
    if version.has(Change::ScriptsAreShown) {
        lines.extend(["SHOW <sha1>", "    The source text that has this digest."]);
    }
    help(&lines)
}
