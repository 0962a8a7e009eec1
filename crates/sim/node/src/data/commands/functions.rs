//! The FUNCTION subcommands that change the stored libraries: LOAD, DELETE, FLUSH and RESTORE.
//!
//! This file handles only their source code. `server/scripts` runs a client's library to validate it before it is stored;
//! a replicated library was validated by the master. Rules: CM-33.

use rcsim_protocol::{Command, Reply, Version};

use super::KeyContext;
use crate::data::keyspace::{Bytes, Functions, Keyspace};
use crate::data::rdb;
use crate::text::arguments::{ReplyResult, argument_for_error, text, word};

/// Computes the libraries after FUNCTION LOAD, DELETE, FLUSH or RESTORE, and the reply, without storing them.
pub(crate) fn compute_function_change(
    keyspace: &Keyspace,
    version: Version,
    command: &Command,
) -> Result<(Functions, Reply), Reply> {
    let mut functions = keyspace.functions().clone();
    let reply = match () {
        () if command.is(1, "load") => Reply::bulk(load_library(&mut functions, command)?),
        () if command.is(1, "delete") && functions.remove(&text(command, 2)) => Reply::ok(),
        () if command.is(1, "delete") => return Err(Reply::err("Library not found")),
        () if command.is(1, "flush") => flush_libraries(&mut functions, command)?,
        () => restore_functions(version, &mut functions, command)?,
    };
    Ok((functions, reply))
}

/// Stores the libraries that result from a client's FUNCTION command, and propagates the command unchanged.
pub(crate) fn store_functions(cx: &mut KeyContext<'_>, functions: Functions, command: &Command) {
    cx.keyspace.set_functions(functions);
    cx.add_dirty(1);
    cx.queue_propagation_as_sent(command.clone());
}

/// Replays a FUNCTION command from the replication stream or the AOF.
pub(in crate::data) fn replay_function(cx: &mut KeyContext<'_>, command: &Command) -> ReplyResult {
    let (functions, reply) = compute_function_change(cx.keyspace, cx.behaviour.version, command)?;
    cx.keyspace.set_functions(functions);
    cx.add_dirty(1);
    Ok(reply)
}

/// The payload that FUNCTION DUMP returns.
pub(crate) fn functions_payload(cx: &KeyContext<'_>) -> Vec<u8> {
    let functions = cx.keyspace.functions();
    rdb::dump_functions(functions, cx.settings.rdbcompression, cx.behaviour.version)
}

fn restore_functions(version: Version, functions: &mut Functions, command: &Command) -> ReplyResult {
    if command.len() > 4 {
        return Err(too_many_arguments_error("RESTORE"));
    }
    let replaces = command.is(3, "REPLACE");
    let flushes = command.is(3, "FLUSH");
    if command.len() == 4 && !replaces && !flushes && !command.is(3, "APPEND") {
        return Err(Reply::err(
            "Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.",
        ));
    }
    let restored = rdb::restore_functions(word(command, 2), version).map_err(Reply::err)?;
    if flushes {
        *functions = restored;
    } else if let Err(name) = functions.join(&restored, replaces) {
        return Err(Reply::err(format_args!("Library {name} already exists")));
    }
    Ok(Reply::ok())
}

/// FUNCTION LOAD: adds the library in the last argument, and returns its name.
fn load_library(functions: &mut Functions, command: &Command) -> Result<String, Reply> {
    let last = command.len() - 1;
    if let Some(unknown) = (2..last).find(|index| !command.is(*index, "REPLACE")) {
        return Err(Reply::err(format_args!(
            "Unknown option given: {}",
            argument_for_error(command, unknown)
        )));
    }
    functions.add(Bytes::from(word(command, last)), last > 2).map_err(Reply::err)
}

fn flush_libraries(functions: &mut Functions, command: &Command) -> ReplyResult {
    match command.len() {
        2 => {}
        3 if command.is(2, "SYNC") || command.is(2, "ASYNC") => {}
        3 => return Err(Reply::err("FUNCTION FLUSH only supports SYNC|ASYNC option")),
        _ => return Err(too_many_arguments_error("FLUSH")),
    }
    *functions = Functions::default();
    Ok(Reply::ok())
}

fn too_many_arguments_error(subcommand: &str) -> Reply {
    Reply::err(format_args!(
        "unknown subcommand or wrong number of arguments for '{subcommand}'. Try FUNCTION HELP."
    ))
}
