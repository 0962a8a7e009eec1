//! The libraries that scripts get in addition to Lua's own: `redis`, `cjson`, `cmsgpack`, `struct`, `bit`, and a
//! deterministic `math`.
//!
//! | file | what is in it |
//! |---|---|
//! | `arguments` | the arguments of a function, and what is said of wrong ones |
//! | `redis` | the table `redis`, but for the commands |
//! | `numbers` | the functions of `math` that are not the same on all machines, and the random numbers |
//! | `patterns` | guards around the functions of `string` that match patterns |
//! | `bits` | `bit` |
//! | `json_text`, `json_reader` | `cjson` |
//! | `message_pack` | `cmsgpack` |
//! | `structures` | `struct` |

mod arguments;
mod bits;
mod json_reader;
mod json_text;
mod message_pack;
mod numbers;
mod patterns;
mod redis;
mod structures;

use mlua::{Lua, MultiValue, Result, Table};
use rcsim_protocol::{Change, Version};

use super::interpreter::read_clock;
use arguments::LuaArguments;
pub(super) use arguments::error_reply;
pub(super) use json_text::SharedJsonSettings;
pub(super) use numbers::{Random, add_random, numbers};
pub(super) use patterns::guard_pattern_functions;
pub(super) use redis::{add_settings, redis};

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

/// Adds a function to a library.
fn add<R: mlua::IntoLuaMulti>(
    lua: &Lua,
    library: &Table,
    name: &'static str,
    run: impl Fn(&LuaArguments<'_>) -> Result<R> + Send + 'static,
) -> Result<()> {
    let function = move |lua: &Lua, values: MultiValue| run(&LuaArguments::new(lua, name, values));
    library.raw_set(name, lua.create_function(function)?)
}
