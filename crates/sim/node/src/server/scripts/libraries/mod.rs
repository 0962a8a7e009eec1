//! The libraries that scripts get in addition to Lua's own: `redis`, `cjson`, `cmsgpack`, `struct`, `bit`, and a
//! deterministic `math`.
//!
//! | file | what is in it |
//! |---|---|
//! | `arguments` | the arguments of a function, and what is said of wrong ones |
//! | `redis` | the table `redis`, but for the commands |
//! | `numbers` | the functions of `math` that are not the same on all machines, and the random numbers |
//! | `guards` | guards around the functions of `string` and `table` that can run long |
//! | `patterns`, `match_steps` | those that match patterns; the steps that a match takes |
//! | `bits` | `bit` |
//! | `json_text`, `json_reader` | `cjson` |
//! | `message_pack` | `cmsgpack` |
//! | `structures` | `struct` |
//! | `wide_integers` | 64 bits in `string.format` and `tonumber`, also on Windows |

mod arguments;
mod bits;
mod guards;
mod json_reader;
mod json_text;
mod match_steps;
mod message_pack;
mod numbers;
mod patterns;
mod redis;
mod structures;
mod wide_integers;

use mlua::{Lua, MultiValue, Result, Table};
use rcsim_protocol::{Change, Version};

use super::interpreter::{count_steps, is_too_large, memory_of, read_clock};
use arguments::LuaArguments;
pub(super) use arguments::error_reply;
pub(super) use guards::{count_insertion, guard_long_functions};
pub(super) use json_text::SharedJsonSettings;
pub(super) use numbers::{Random, add_random, numbers};
pub(super) use patterns::guard_pattern_functions;
pub(super) use redis::{add_settings, redis};
pub(super) use wide_integers::widen_integers;

/// One step of a script encodes, decodes or hashes this many bytes.
const CODED_BYTES_PER_STEP: u64 = 2;

/// Creates the libraries that need no access to the node.
pub(super) fn create_helper_libraries(
    lua: &Lua,
    json: &SharedJsonSettings,
    version: Version,
) -> Result<Table> {
    let libraries = lua.create_table()?;
    libraries.raw_set("bit", bits::library(lua)?)?;
    libraries.raw_set("cjson", json_text::library(lua, json)?)?;
    libraries.raw_set("cmsgpack", message_pack::library(lua, version)?)?;
    libraries.raw_set("struct", structures::library(lua)?)?;
    if version.has(Change::ScriptsMayWait) {
        let system = lua.create_table()?;
        add(lua, &system, "clock", |given| read_clock(given.lua))?;
        libraries.raw_set("os", system)?;
    }
    Ok(libraries)
}

/// Adds a function to a library. The strings that it takes and returns count as steps of the script.
fn add<R: mlua::IntoLuaMulti>(
    lua: &Lua,
    library: &Table,
    name: &'static str,
    run: impl Fn(&LuaArguments<'_>) -> Result<R> + Send + 'static,
) -> Result<()> {
    let function = move |lua: &Lua, values: MultiValue| {
        let read = guards::string_bytes(&values);
        let results =
            run(&LuaArguments::new(lua, name, values)).and_then(|results| results.into_lua_multi(lua));
        let written = match &results {
            Ok(results) => guards::string_bytes(results),
            Err(error) if is_too_large(error) => memory_of(lua).output() as u64,
            Err(_) => 0,
        };
        count_steps(lua, (read + written) / CODED_BYTES_PER_STEP)?;
        results
    };
    library.raw_set(name, lua.create_function(function)?)
}
