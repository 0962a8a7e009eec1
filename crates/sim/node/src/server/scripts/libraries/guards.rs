//! Guards the functions of `string` and `table` that can run long without executing a Lua instruction. Their work is
//! counted in steps, like instructions, and a call that would take more than [`MOST_STEPS`] ends the script.
//!
//! The guards are written in Rust, so they cost no Lua instructions, and errors still name the script's line after a tail
//! call.

use mlua::{Error, Function, Lua, MultiValue, Result, Table, Value};

use crate::server::scripts::interpreter::{count_steps, error_at_script_line, memory_of, rethrow, stop};

/// The most steps of one call: two seconds of a script's time. No other node runs during a call.
pub(super) const MOST_STEPS: u64 = 200_000_000;
/// The steps of any guarded call.
const STEPS_PER_CALL: u64 = 10;
/// One step copies or compares this many bytes.
pub(super) const BYTES_PER_STEP: u64 = 16;
/// A longer list is sorted with a comparison in Lua, whose instructions are counted: some orders take quadratic time.
const LONGEST_PLAIN_SORT: usize = 1_000;
const COMPARISON: &str = "local one, other = ... return one < other";
/// How an error of [`COMPARISON`] begins.
const COMPARISON_PLACE: &str = "comparison:1: ";

/// The beginnings of the guarded functions' own errors. Any other error comes from a function that they call.
const OWN_ERRORS: [&str; 10] = [
    "malformed pattern",
    "unbalanced pattern",
    "missing '['",
    "invalid pattern capture",
    "invalid capture index",
    "unfinished capture",
    "too many captures",
    "invalid replacement value",
    "invalid value (",
    "invalid order function",
];
const FORMAT_ERRORS: [&str; 2] = ["invalid format", "invalid option"];

/// Computes the steps of a call from its arguments, beside those for copying its results.
type Estimate = fn(&Lua, &MultiValue) -> u64;

const GUARDED: [(&str, &str, Estimate); 8] = [
    ("string", "rep", |lua, given| u64::try_from(int_at(lua, given, 1).unwrap_or(0)).unwrap_or(0) / 4),
    ("string", "upper", |_, _| 0),
    ("string", "lower", |_, _| 0),
    ("string", "reverse", |_, _| 0),
    ("table", "concat", steps_of_concat),
    ("table", "maxn", |_, given| list_length(given) as u64),
    ("table", "remove", |lua, given| {
        let place = int_at(lua, given, 1).filter(|place| *place > 0);
        place.map_or(0, |place| steps_of_shift(list_length(given), place))
    }),
    ("table", "sort", steps_of_sort),
];

/// Replaces the functions in [`GUARDED`] in a new interpreter.
pub(in crate::server::scripts) fn guard_long_functions(lua: &Lua) -> Result<()> {
    for (library_name, name, estimate) in GUARDED {
        let library: Table = lua.globals().raw_get(library_name)?;
        let original = LuaFunction::new(lua, library.raw_get(name)?)?;
        let guarded = move |lua: &Lua, mut arguments: MultiValue| {
            admit(lua, library_name, name, Some(estimate(lua, &arguments)).filter(|it| *it <= MOST_STEPS))?;
            let has_comparison = arguments.get(1).is_some_and(|it| !it.is_nil());
            if name == "sort" && !has_comparison && list_length(&arguments) > LONGEST_PLAIN_SORT {
                arguments.truncate(1);
                arguments.push_back(Value::Function(
                    lua.load(COMPARISON).set_name("=comparison").into_function()?,
                ));
            }
            original.call(lua, arguments)
        };
        library.raw_set(name, lua.create_function(guarded)?)?;
    }
    Ok(())
}

/// Counts the elements that `table.insert` moves. A place far below 1 moves billions of nils.
pub(in crate::server::scripts) fn count_insertion(lua: &Lua, arguments: MultiValue) -> Result<()> {
    let steps = int_at(lua, &arguments, 1).map_or(0, |place| steps_of_shift(list_length(&arguments), place));
    admit(lua, "table", "insert", Some(steps).filter(|steps| *steps <= MOST_STEPS))
}

/// Counts the steps of a call that is about to run. `None` stands for too many, and ends the script.
pub(super) fn admit(lua: &Lua, library: &str, name: &str, steps: Option<u64>) -> Result<()> {
    count_steps(lua, STEPS_PER_CALL + steps.unwrap_or(MOST_STEPS))?;
    steps.map(drop).ok_or_else(|| {
        let why = "a real server would answer nobody meanwhile";
        stop(
            lua,
            &format!(
                "rcsim ends a script whose call of {library}.{name} takes more than {MOST_STEPS} steps; {why}"
            ),
        )
    })
}

/// The length of all strings among these values.
pub(super) fn string_bytes(values: &MultiValue) -> u64 {
    values.iter().filter_map(Value::as_string).map(|text| text.as_bytes().len() as u64).sum()
}

/// The argument at an index as a number.
pub(super) fn number_at(lua: &Lua, arguments: &MultiValue, index: usize) -> Option<f64> {
    lua.coerce_number(arguments.get(index)?.clone()).ok()?
}

/// The argument at an index, cut to 32 bits as Lua does for counts and places.
pub(super) fn int_at(lua: &Lua, arguments: &MultiValue, index: usize) -> Option<i32> {
    number_at(lua, arguments, index).map(|number| number as i64 as i32)
}

fn list_length(arguments: &MultiValue) -> usize {
    arguments.front().and_then(Value::as_table).map_or(0, Table::raw_len)
}

fn steps_of_shift(length: usize, place: i32) -> u64 {
    u64::try_from(length as i64 - i64::from(place)).unwrap_or(0) / 2
}

fn steps_of_concat(lua: &Lua, arguments: &MultiValue) -> u64 {
    let length = list_length(arguments) as i64;
    let last = int_at(lua, arguments, 3).map_or(length, i64::from).min(length);
    u64::try_from(last - int_at(lua, arguments, 2).map_or(1, i64::from).max(1)).unwrap_or(0)
}

/// The steps for comparing each string of a list as often as a good sort does. Comparisons in Lua count for themselves.
fn steps_of_sort(_: &Lua, arguments: &MultiValue) -> u64 {
    let Some(list) = arguments.front().and_then(Value::as_table) else { return 0 };
    let size = |value: Value| value.as_string().map_or(0, |text| text.as_bytes().len() as u64);
    let (count, bytes) = list
        .sequence_values()
        .flatten()
        .fold((0_u64, 0), |(count, bytes), value| (count + 1, bytes + size(value)));
    // Nearly all comparisons end within the first bytes, so the bytes count less than those of a copy.
    count + bytes * u64::from(count.max(1).ilog2()) / (4 * BYTES_PER_STEP)
}

/// One of Lua's own functions, with the standard `pcall`, which returns errors unchanged.
pub(super) struct LuaFunction {
    pub(super) function: Function,
    pub(super) pcall: Function,
}

impl LuaFunction {
    /// Takes `pcall` from the globals of a new interpreter.
    pub(super) fn new(lua: &Lua, function: Function) -> Result<LuaFunction> {
        Ok(LuaFunction { function, pcall: lua.globals().raw_get("pcall")? })
    }

    /// Calls the function, and counts the strings that it returns as steps.
    pub(super) fn call(&self, lua: &Lua, mut arguments: MultiValue) -> Result<MultiValue> {
        arguments.push_front(Value::Function(self.function.clone()));
        let mut results = self.pcall.call::<MultiValue>(arguments)?;
        if let Some(Value::Boolean(true)) = results.pop_front() {
            return count_steps(lua, string_bytes(&results) / BYTES_PER_STEP).map(|()| results);
        }
        let failure = results.pop_front().unwrap_or(Value::Nil);
        if failure.as_string().is_some_and(|text| *text.as_bytes() == *b"not enough memory") {
            // The function may have filled all of it.
            count_steps(lua, memory_of(lua).values() as u64 / BYTES_PER_STEP)?;
        }
        Err(as_direct_error(lua, failure, &OWN_ERRORS))
    }

    /// Calls `string.format` or `tonumber`, which take no steps.
    pub(super) fn call_uncounted(&self, lua: &Lua, mut arguments: MultiValue) -> Result<MultiValue> {
        arguments.push_front(Value::Function(self.function.clone()));
        match self.pcall.call::<(bool, MultiValue)>(arguments)? {
            (true, results) => Ok(results),
            (false, mut failure) => {
                Err(as_direct_error(lua, failure.pop_front().unwrap_or(Value::Nil), &FORMAT_ERRORS))
            }
        }
    }
}

/// Adds the script's line and the function's name to an error, which Lua cannot know through `pcall`.
fn as_direct_error(lua: &Lua, failure: Value, own_errors: &[&str]) -> Error {
    let text = failure.as_string().map(|text| text.to_string_lossy()).unwrap_or_default();
    let bad_argument = text
        .strip_prefix("bad argument #")
        .and_then(|rest| rest.split_once(" to '?' "))
        .and_then(|(position, reason)| Some((position.parse::<usize>().ok()?, reason)));
    if let Some((position, reason)) = bad_argument {
        let called = lua.inspect_stack(0, |frame| {
            let names = frame.names();
            (names.name.map(String::from), names.name_what == Some("method"))
        });
        let (name, is_method) = called.unwrap_or_default();
        let name = name.as_deref().unwrap_or("?");
        match position.saturating_sub(usize::from(is_method)) {
            0 => error_at_script_line(lua, format_args!("calling '{name}' on bad self {reason}")),
            position => {
                error_at_script_line(lua, format_args!("bad argument #{position} to '{name}' {reason}"))
            }
        }
    } else if own_errors.iter().any(|beginning| text.starts_with(beginning)) {
        error_at_script_line(lua, text)
    } else if let Some(text) = text.strip_prefix(COMPARISON_PLACE) {
        Error::runtime(text)
    } else {
        rethrow(failure)
    }
}
