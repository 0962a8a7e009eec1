//! A node reuses its Lua interpreters, and no call can tell (CM-32).

use std::panic::{RefUnwindSafe, UnwindSafe};

use rcsim_node::{ClientInput, Input, Node};
use rcsim_protocol::{Command, Reply, RespVersion};

use super::data::{attach_replica, master, stream};
use super::support::{Bench, CLIENT};

/// Attempts to leave something behind.
const POLLUTERS: &[&str] = &[
    "leak = 1",
    "string.leak = 1",
    "rawset(math, 'leak', 1)",
    "table.insert(string, 'leak')",
    "table.insert(redis, 1, 'leak')",
    "getmetatable(string).leak = 1",
    "_G['get' .. 'metatable'](string).leak = 1",
    "loadstring('get' .. 'metatable(string).leak = 1')()",
    "loadstring('leak = 1')()",
    "KEYS[1] = 'leak' ARGV.leak = 1",
    "cjson.encode_number_precision(2) cjson.decode_max_depth(1)",
    "tostring({}) tostring(type)",
    "redis.setresp(3) redis.set_repl(redis.REPL_NONE)",
    "for i = 1, 3333 do end",
    "for i = 1, 1500 do local garbage = {i} end",
    "local function deep() return 1 + deep() end pcall(deep)",
    "coroutine.wrap(function() coroutine.yield() end)()",
    "error('failed')",
];

/// Ways to see it.
const PROBES: &[&str] = &[
    "return leak",
    "return {string.leak or 0, math.leak or 0, #string, #redis, unpack(string)}",
    "return getmetatable(string).leak",
    "return {#KEYS, ARGV.leak}",
    "return cjson.encode(cjson.decode('[[3.14159]]'))",
    "return tostring(pairs) .. tostring(type)",
    "return type(redis.call('get', 'missing'))",
    "local names = {} for name in pairs(redis) do names[#names + 1] = name end return names",
    "local names = {} for name in pairs({a = 1, leak = 2, [2.5] = 3, z = 4}) do names[#names + 1] = name end return names",
    "local depth = 0 local function deep() depth = depth + 1 return 1 + deep() end pcall(deep) return depth",
    "local weak, rounds = setmetatable({{}}, {__mode = 'v'}), 0
     while weak[1] and rounds < 1e5 do rounds = rounds + 1 local garbage = {} end return rounds",
];

fn eval(node: &mut Bench, code: &str) -> String {
    node.ask_words(&["EVAL", code, "0"]).as_received(RespVersion::Resp2).to_string()
}

fn fcall(node: &mut Bench, code: &str) -> String {
    let library =
        format!("#!lua name=test\nredis.register_function('test', function(KEYS, ARGV) {code} end)");
    assert_eq!(node.ask_words(&["FUNCTION", "LOAD", "REPLACE", &library]), Reply::bulk("test"));
    node.ask("FCALL test 0").as_received(RespVersion::Resp2).to_string()
}

#[test]
fn cm_32_a_call_sees_nothing_of_earlier_calls() {
    for run in [eval, fcall] {
        for probe in PROBES {
            // The comment forces a new interpreter. The error of a script names its digest.
            let told =
                |node: &mut Bench, code: &str| run(node, code).split(" script: ").next().map(str::to_owned);
            let expected = told(&mut master(), &format!("--[[ _G ]] {probe}"));
            let mut node = master();
            for polluter in POLLUTERS {
                run(&mut node, polluter);
                assert_eq!(told(&mut node, probe), expected, "`{probe}` after `{polluter}`");
            }
        }
    }
}

#[test]
fn cm_32_a_clone_of_a_node_runs_scripts_as_the_original_does() {
    fn is_a_value<T: Clone + Send + Sync + UnwindSafe + RefUnwindSafe>(node: &T) -> T {
        node.clone()
    }
    let script = "return {tostring({}), math.random(1e6), redis.call('incr', 'n')}";
    let mut original = master();
    let mut fork = master();
    eval(&mut original, script);
    fork.node = is_a_value::<Node>(&original.node);
    // Enough calls for several collections, which come at different calls in the two.
    for _ in 0..1000 {
        assert_eq!(eval(&mut fork, script), eval(&mut original, script));
    }
}

#[test]
fn cm_32_a_script_that_outgrows_the_reused_interpreter_runs_each_command_once() {
    let script = |bytes: u32| {
        format!(
            "local before = {{redis.call('incr', 'n'), math.random(1e6), type(redis.call('get', 'x'))}}
             redis.setresp(3) redis.set_repl(redis.REPL_NONE)
             local _, large = pcall(string.rep, 'x', {bytes})
             redis.set_repl(redis.REPL_ALL)
             return {{before, #large == {bytes}, redis.call('incr', 'n'), math.random(1e6)}}"
        )
    };
    let [small, large] = [10, 1_000_000].map(|bytes| {
        let mut node = master();
        let replica = attach_replica(&mut node);
        (eval(&mut node, &script(bytes)), stream(&node, replica))
    });
    assert_eq!(large, small);
    assert_eq!(large.1, ["SELECT 0", "MULTI", "incr n", "incr n", "EXEC"]);
}

#[test]
fn cm_33_code_that_a_function_loads_stays_in_the_sandbox() {
    let refused = fcall(&mut master(), "return loadstring('return type(setfenv)')()");
    assert!(refused.contains("nonexistent global variable 'setfenv'"), "{refused}");
}

/// The texts are those of a running 7.0.15.
#[test]
fn table_insert_fails_as_on_a_server() {
    let mut node = master();
    for (arguments, error) in [
        ("string, 1", "Attempt to modify a readonly table"),
        ("{}", "user_script:1: wrong number of arguments to 'insert'"),
        ("{}, 1, 2, 3", "user_script:1: wrong number of arguments to 'insert'"),
        ("{}, 'x', 2", "user_script:1: bad argument #2 to 'insert' (number expected, got string)"),
        ("", "user_script:1: bad argument #1 to 'insert' (table expected, got no value)"),
    ] {
        let told = eval(&mut node, &format!("table.insert({arguments})"));
        assert!(told.starts_with(&format!("-ERR {error} script: ")), "{told}");
    }
    assert_eq!(
        eval(&mut node, "local t = {1} table.insert(t, 3) table.insert(t, '2', 2) return t"),
        "[1 2 3]"
    );
}

#[test]
fn a_deep_pattern_does_not_overflow_the_stack() {
    let mut node = master();
    for call in [
        "text:find(pattern)",
        "text:match(pattern)",
        "text:gsub(pattern, '')",
        "text:gmatch(pattern)()",
        "text:gfind(pattern)()",
    ] {
        let matching = |items: u32| {
            let values = format!("local text, pattern = string.rep('a', {items}), string.rep('a?', {items})");
            eval_slowly(&format!("{values} return {call} ~= nil")).0
        };
        assert_eq!(matching(200_000), "1", "{call}");
        let refused = matching(300_000);
        assert!(refused.contains("more than 200000 quantifiers"), "{call}: {refused}");
    }
    assert_eq!(
        eval(&mut node, "local text = string.rep('-', 300000) return (text:find(text, 1, true))"),
        "1"
    );
    assert_eq!(eval_slowly("return (string.rep('-', 300000):find(string.rep('%-', 300000)))").0, "1");
}

/// The texts are those of a running 7.0.15.
#[test]
fn pattern_functions_fail_as_on_a_server() {
    let mut node = master();
    for (call, error) in [
        ("string.find('a', '[')", "user_script:1: malformed pattern (missing ']')"),
        ("string.match('a')", "user_script:1: bad argument #2 to 'match' (string expected, got no value)"),
        ("('a'):gmatch({})", "user_script:1: bad argument #1 to 'gmatch' (string expected, got table)"),
        ("('a'):gsub('a', '%2')", "user_script:1: invalid capture index"),
        ("('a'):gsub('a', function() error('own') end)", "user_script:1: own"),
    ] {
        let told = eval(&mut node, &format!("return {call}"));
        assert!(told.starts_with(&format!("-ERR {error} script: ")), "{told}");
    }
    let thrown = "return select(2, pcall(string.gsub, 'a', 'a', function() error({code = 7}) end)).code";
    assert_eq!(eval(&mut node, thrown), "7");
}

/// The reply of a script, and the µs of virtual time that it has taken.
fn eval_slowly(code: &str) -> (String, u64) {
    let mut node = master();
    node.input(Input::Client(CLIENT, ClientInput::Command(Command::new(["EVAL", code, "0"]))));
    let reply = loop {
        match node.replies().pop() {
            Some(reply) => break reply,
            None => node.input(Input::Script),
        };
    };
    let stats = node.ask("INFO commandstats").to_string();
    let micros =
        stats.split("cmdstat_eval:").nth(1).and_then(|line| line.split([',', '=']).nth(3)?.parse().ok());
    (reply.as_received(RespVersion::Resp2).to_string(), micros.expect("EVAL is counted"))
}

#[test]
fn cm_32_a_library_call_with_too_many_steps_ends_the_script_also_under_pcall() {
    // A long set makes the steps of a pattern run out in few attempts.
    let values = "local text, pattern = ('a'):rep(4000), '[a' .. ('b'):rep(2000) .. ']*b'";
    for (call, name) in [
        ("text:find(pattern)", "string.find"),
        ("text:match(pattern)", "string.match"),
        ("text:gsub(pattern, '')", "string.gsub"),
        ("text:gmatch(pattern)()", "string.gmatch"),
        ("text:rep(25):gsub('', ('%0'):rep(1e4))", "string.gsub"),
        ("string.rep('', 2e9)", "string.rep"),
        ("table.insert({}, -2e9, 1)", "table.insert"),
        (
            "local big, list = text:rep(1e3), {} for i = 1, 900 do list[i] = big end table.sort(list)",
            "table.sort",
        ),
    ] {
        let (reply, _) = eval_slowly(&format!("{values} pcall(function() {call} end) return 'caught'"));
        assert!(
            reply.contains(&format!("call of {name} takes more than 200000000 steps")),
            "{call}: {reply}"
        );
    }
    let library = format!("#!lua name=test\n{values} text:find(pattern)");
    let reply = master().ask_words(&["FUNCTION", "LOAD", &library]).to_string();
    assert!(reply.contains("FUNCTION LOAD timeout"), "{reply}");
}

/// Without this, a loop of such calls would never reach the limit for a script's time.
#[test]
#[ignore = "long"]
fn cm_32_the_work_of_library_functions_takes_virtual_time() {
    let values = "local text, list = ('ab '):rep(1e4), {} for i = 1, 2000 do list[i] = -i end";
    for (call, times) in [
        ("text:find('%d')", 50),
        ("text:gsub('a', 'b')", 50),
        ("text:gmatch('%d')()", 50),
        ("text:upper()", 1_000),
        ("table.concat(list, ',')", 1_000),
        ("table.insert(list, 1, table.remove(list, 1))", 1_000),
        ("table.sort(list)", 10),
        ("cjson.encode(text)", 50),
        ("redis.sha1hex(text)", 100),
    ] {
        let (_, micros) = eval_slowly(&format!("{values} for i = 1, {times} do {call} end"));
        assert!(micros > 1_800, "{call}: {micros}");
    }
}

#[test]
fn long_library_calls_have_the_results_and_errors_of_short_ones() {
    let words =
        "local count = 0 for word in ('ab '):rep(5000):gmatch('%a*') do count = count + 1 end return count";
    assert_eq!(eval_slowly(words).0, "10001");
    let list = "local list = {} for i = 1, 2000 do list[i] = -i end";
    assert_eq!(eval_slowly(&format!("{list} table.sort(list) return list[1]")).0, "-2000");
    let (reply, _) = eval_slowly(&format!("{list} list[2000] = 'a' table.sort(list)"));
    assert!(reply.starts_with("-ERR attempt to compare string with number script"), "{reply}");
    let (reply, _) = eval_slowly("table.concat({{}})");
    assert!(reply.starts_with("-ERR user_script:1: invalid value (table) at index 1"), "{reply}");
}
