//! What a command reads: its arguments, scenarios, server binaries and the user's programs.
//!
//! | Module | Contents |
//! |---|---|
//! | [`arguments`], [`unused_options`] | the command line and its help; warnings about options that have no effect |
//! | [`source`], [`compose`] | finds scenarios and Compose projects |
//! | [`stored_command`] | checks that the command of a stored sweep still reads the same scenario |
//! | [`servers`] | opens the server binaries of `--server` |
//! | [`programs`], [`program_inputs`], [`build_tools`] | `-- PROGRAM` and `--allow-exec`; its files and secrets; compilers |
//! | [`text`], [`input_line`] | the encoding of a file; lines of standard input |

pub(crate) mod arguments;
pub(crate) mod build_tools;
pub(crate) mod compose;
pub(crate) mod input_line;
pub(crate) mod placeholders;
pub(crate) mod program_inputs;
pub(crate) mod programs;
pub(crate) mod secrets;
pub(crate) mod servers;
pub(crate) mod source;
pub(crate) mod stored_command;
pub(crate) mod text;
pub(crate) mod unused_options;
