//! Deterministic replacements for the platform-dependent functions of Lua's `math`, including `math.random`.

use mlua::{Lua, MultiValue, Result, Table};

use super::add;
use super::arguments::LuaArguments;
use crate::server::scripts::node_link::NodeLink;

/// The generator behind `math.random`. It has the same seed at every server start, and keeps its state between scripts.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Random(u64);

/// The mask for the generator's 48-bit state.
const BITS: u64 = (1 << 48) - 1;
/// The low 16 bits of the state after seeding, as in `srand48`.
const BELOW_SEED: u64 = 0x330E;

impl Default for Random {
    fn default() -> Random {
        Random(0x1234_ABCD << 16 | BELOW_SEED)
    }
}

impl Random {
    /// The next random number in `0.0..1.0`.
    fn fraction(&mut self) -> f64 {
        self.0 = self.0.wrapping_mul(0x5_DEEC_E66D).wrapping_add(0xB) & BITS;
        let number = (self.0 >> 17) as i32;
        f64::from(number % i32::MAX) / f64::from(i32::MAX)
    }
}

/// Creates the transcendental functions of `math` from `libm`, so that results are equal on all machines.
pub(in crate::server::scripts) fn numbers(lua: &Lua) -> Result<Table> {
    let math = lua.create_table()?;
    for (name, function) in [
        ("sin", libm::sin as fn(f64) -> f64),
        ("cos", libm::cos),
        ("tan", libm::tan),
        ("asin", libm::asin),
        ("acos", libm::acos),
        ("atan", libm::atan),
        ("sinh", libm::sinh),
        ("cosh", libm::cosh),
        ("tanh", libm::tanh),
        ("exp", libm::exp),
        ("log", libm::log),
        ("log10", libm::log10),
    ] {
        add(lua, &math, name, move |given| given.number(1).map(function))?;
    }
    add(lua, &math, "atan2", |given| Ok(libm::atan2(given.number(1)?, given.number(2)?)))?;
    add(lua, &math, "pow", |given| Ok(libm::pow(given.number(1)?, given.number(2)?)))?;
    Ok(math)
}

/// Adds `random` and `randomseed`.
pub(in crate::server::scripts) fn add_random(lua: &Lua, math: &Table) -> Result<()> {
    let random = lua.create_function(|lua, values: MultiValue| {
        let given = LuaArguments::new(lua, "random", values);
        let fraction = NodeLink::of(lua)?.random.fraction();
        let (low, high) = match given.len() {
            0 => return Ok(fraction),
            1 => (1, given.integer(1)?),
            2 => (given.integer(1)?, given.integer(2)?),
            _ => return Err(given.error("wrong number of arguments")),
        };
        if low > high {
            return Err(given.bad(given.len(), "interval is empty"));
        }
        Ok((fraction * (high - low + 1) as f64).floor() + low as f64)
    })?;
    math.raw_set("random", random)?;
    let set_seed = lua.create_function(|lua, values: MultiValue| {
        let seed = LuaArguments::new(lua, "randomseed", values).integer(1)? as u32;
        NodeLink::of(lua)?.random = Random(u64::from(seed) << 16 | BELOW_SEED);
        Ok(())
    })?;
    math.raw_set("randomseed", set_seed)
}
