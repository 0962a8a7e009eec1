//! The Lua table `redis`, except for `call` and `pcall`.

use mlua::{Lua, MultiValue, Result, Table, Value};
use rcsim_protocol::{Change, Command, Reply, Version};
use sha1_smol::Sha1;

use super::add;
use super::arguments::{as_number, error_reply, kind};
use crate::data::execution::Reach;
use crate::server::scripts::node_link::NodeLink;
use crate::server::scripts::requests::Request;
use crate::server::scripts::wording::{NEEDS_ONE, NO_ARGUMENT, TABLE, WRONG_LEVEL};

/// The flags of `redis.set_repl`: no propagation, AOF, replicas, or both.
const REPL_NONE: i64 = 0;
const REPL_AOF: i64 = 1;
const REPL_REPLICA: i64 = 2;
const REPL_ALL: i64 = 3;

/// The names of the levels of `redis.log`; the index is the level's value.
const LEVELS: [&str; 4] = ["LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"];

pub(in crate::server::scripts) fn redis(lua: &Lua, version: Version) -> Result<Table> {
    let redis = lua.create_table()?;
    for (level, name) in LEVELS.into_iter().enumerate() {
        redis.raw_set(name, level)?;
    }
    for (name, flags) in [
        ("REPL_NONE", REPL_NONE),
        ("REPL_AOF", REPL_AOF),
        ("REPL_REPLICA", REPL_REPLICA),
        ("REPL_SLAVE", REPL_REPLICA),
        ("REPL_ALL", REPL_ALL),
    ] {
        redis.raw_set(name, flags)?;
    }
    let (own, of_redis) = version.numbers();
    redis.raw_set("REDIS_VERSION", of_redis)?;
    redis.raw_set("REDIS_VERSION_NUM", pack_version_number(of_redis))?;
    if version.has(Change::ScriptsKnowServer) {
        redis.raw_set("SERVER_NAME", version.server())?;
        redis.raw_set("VALKEY_VERSION", own)?;
        redis.raw_set("VALKEY_VERSION_NUM", pack_version_number(own))?;
    }

    add(lua, &redis, "error_reply", |given| {
        let text = match (given.len(), given.get(1)) {
            (1, Some(Value::String(text))) => text.to_string_lossy().clone(),
            _ => "ERR wrong number or type of arguments".to_owned(),
        };
        let text = text.strip_prefix('-').unwrap_or(&text);
        // A single word is a message without an error code, so ERR is prepended.
        let text = if text.contains(' ') { text.to_owned() } else { format!("ERR {text}") };
        given.lua.create_table_from([("err", text)])
    })?;
    add(lua, &redis, "status_reply", |given| {
        given.lua.create_table_from([match (given.len(), given.get(1)) {
            (1, Some(text @ Value::String(_))) => ("ok", text.clone()),
            _ => {
                let text = given.lua.create_string("ERR wrong number or type of arguments")?;
                ("err", Value::String(text))
            }
        }])
    })?;
    add(lua, &redis, "sha1hex", |given| match given.len() {
        1 => Ok(Sha1::from(&*given.text(1)?.as_bytes()).hexdigest()),
        _ => Err(error_reply("wrong number of arguments")),
    })?;
    // A simulated node has no log file, so `redis.log` only validates its arguments.
    add(lua, &redis, "log", move |given| {
        let (Some(level), 2..) = (given.get(1), given.len()) else {
            let table = TABLE.of(version);
            return Err(error_reply(format_args!("{table}.log() requires two arguments or more.")));
        };
        match as_number(level) {
            None => Err(error_reply("First argument must be a number (log level).")),
            Some(level) if !(0.0..LEVELS.len() as f64).contains(&level) => {
                Err(error_reply(WRONG_LEVEL.of(version)))
            }
            Some(_) => Ok(()),
        }
    })?;
    add(lua, &redis, "replicate_commands", |_| Ok(true))?;
    add(lua, &redis, "breakpoint", |_| Ok(false))?;
    add(lua, &redis, "debug", |_| Ok(()))?;
    Ok(redis)
}

/// Packs a version such as `7.0.15` into one number, with a byte per part.
fn pack_version_number(version: &str) -> u32 {
    let parts = version.split('.').map(|part| part.parse::<u32>().unwrap_or_default());
    parts.fold(0, |number, part| number << 8 | part)
}

/// Adds `setresp`, `set_repl` and `acl_check_cmd`, which need access to the running script.
pub(in crate::server::scripts) fn add_settings(lua: &Lua, redis: &Table, version: Version) -> Result<()> {
    let table = TABLE.of(version);
    let set_protocol = lua.create_function(move |lua, given: MultiValue| {
        if given.len() != 1 {
            return Err(error_reply(format_args!("{table}.setresp() requires one argument.")));
        }
        match given.front().and_then(as_number) {
            Some(version) if version == 2.0 || version == 3.0 => {
                NodeLink::of(lua)?.protocol = version as i64;
                Ok(())
            }
            _ => Err(error_reply("RESP version must be 2 or 3.")),
        }
    })?;
    redis.raw_set("setresp", set_protocol)?;
    let set_propagation = lua.create_function(move |lua, given: MultiValue| {
        if given.len() != 1 {
            let needed = NEEDS_ONE.of(version);
            return Err(error_reply(format_args!("{table}.set_repl() {needed}")));
        }
        let flags = given.front().and_then(as_number).unwrap_or_default() as i64;
        NodeLink::of(lua)?.reach = match flags {
            REPL_ALL => Reach::All,
            REPL_AOF => Reach::Log,
            REPL_REPLICA => Reach::Replicas,
            REPL_NONE => Reach::Nowhere,
            _ => {
                return Err(error_reply(
                    "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.",
                ));
            }
        };
        Ok(())
    })?;
    redis.raw_set("set_repl", set_propagation)?;
    let check_command = lua.create_function(move |lua, given: MultiValue| {
        if given.is_empty() {
            return Err(error_reply(NO_ARGUMENT.of(version)));
        }
        let words = given.iter().filter(|value| matches!(kind(Some(value)), "string" | "number"));
        let words: Vec<String> = words.map(Value::to_string).collect::<Result<_>>()?;
        match NodeLink::ask(lua, Request::Check(Command::new(words)))? {
            Reply::Boolean(is_allowed) => Ok(is_allowed),
            _ => Err(error_reply(format_args!("Invalid command passed to {table}.acl_check_cmd()"))),
        }
    })?;
    redis.raw_set("acl_check_cmd", check_command)
}
