//! The script and function error texts that differ between versions. Rules: DV-81.

#![cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]

use rcsim_protocol::Change;

use crate::text::wording::Wording;

/// The name of the `redis` Lua table in error texts.
pub(super) const TABLE: Wording = Wording::new("redis", Change::TextsSayValkey, "server");

pub(super) const UNKNOWN_COMMAND: Wording = Wording::new(
    "Unknown Redis command called from script",
    Change::TextsSayValkey,
    "Unknown command called from script",
);

pub(super) const WRONG_NUMBER: Wording = Wording::new(
    "Wrong number of args calling Redis command from script",
    Change::TextsSayValkey,
    "Wrong number of args calling command from script",
);

pub(super) const NO_ARGUMENT: Wording = Wording::new(
    "Please specify at least one argument for this redis lib call",
    Change::TextsSayValkey,
    "Please specify at least one argument for this call",
);

pub(super) const WRONG_ARGUMENT: Wording = Wording::new(
    "Lua redis lib command arguments must be strings or integers",
    Change::TextsSayValkey,
    "Command arguments must be strings or integers",
);

pub(super) const NOT_ALLOWED: Wording = Wording::new(
    "This Redis command is not allowed from script",
    Change::ScriptErrorSaysValkey,
    "This Valkey command is not allowed from script",
);

pub(super) const WRONG_LEVEL: Wording =
    Wording::new("Invalid debug level.", Change::TextsAreRevised, "Invalid log level.");

/// The end of the error for `redis.set_repl()` with the wrong number of arguments.
pub(super) const NEEDS_ONE: Wording =
    Wording::new("requires two arguments.", Change::TextsAreRevised, "requires one argument.");

pub(super) const NO_SCRIPT: Wording = Wording::new(
    "NOSCRIPT No matching script. Please use EVAL.",
    Change::TextsSayValkey,
    "NOSCRIPT No matching script.",
);

/// The product name in the BUSY error.
pub(super) const BUSY_SERVER: Wording = Wording::new("Redis", Change::TextsSayValkey, "Valkey");

/// The error of a script that was killed; `@` is a placeholder for SCRIPT or FUNCTION.
pub(super) const KILLED: Wording = Wording::new(
    "Script killed by user with SCRIPT KILL...",
    Change::TextsSayValkey,
    "Script killed by user with @ KILL.",
);

pub(super) const UNKILLABLE: &str = "UNKILLABLE Sorry the script already executed write commands against the dataset. \
    You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.";
