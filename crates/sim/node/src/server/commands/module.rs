//! MODULE: there are no modules, and none can be loaded. `admission` has already checked `enable-module-command`
//! (CF-39).

use rcsim_protocol::Reply;

pub(crate) const HELP: &[&str] = &[
    "MODULE <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "LIST",
    "    Always empty: rcsim simulates no modules.",
    "LOAD <path> [<arg> ...]",
    "    Fails as if the file were missing.",
    "LOADEX <path> [[CONFIG NAME VALUE] [CONFIG NAME VALUE]] [ARGS ...]",
    "    Fails like LOAD.",
    "UNLOAD <name>",
    "    Fails, because no module is ever loaded.",
];

/// The error of MODULE LOAD for a missing file.
pub(crate) fn load_error() -> Reply {
    Reply::err("Error loading the extension. Please check the server logs.")
}
