//! Scripts: what they return word for word as a 7.0.15, what they may not do, and what they leave in the replication stream.

use rcsim_node::{ClientInput, Input};
use rcsim_protocol::{Command, Reply, RespVersion, Version};

use super::data::{attach_replica, master, master_as, stream};
use super::recorded::replies;
use super::support::{Bench, CLIENT};

/// Scripts with the replies of a server.
const CAPTURED: &str = include_str!("../data/scripts-7.0.15.txt");
/// What later versions return otherwise.
const CAPTURED_LATER: &str = include_str!("../data/scripts-later.txt");
/// What a later version has in `cjson`, and a node has not.
const MISSING: &str = "decode_array_with_array_mt ";

/// Runs a script with the keys and other words behind `keys`, as `redis-cli --eval` takes them: `a b , c`.
fn eval(node: &mut Bench, script: &str, words: &str) -> String {
    let (keys, others) = words.split_once(',').unwrap_or((words, ""));
    let keys: Vec<&str> = keys.split_whitespace().collect();
    let number = keys.len().to_string();
    let command = ["EVAL", script, &number].into_iter().chain(keys).chain(others.split_whitespace());
    node.ask_command(Command::new(command)).as_received(RespVersion::Resp2).to_string()
}

#[test]
fn dv_81_scripts_return_what_they_return_on_the_server() {
    for version in
        [Version::Redis70, Version::Redis8, Version::Valkey81, Version::Valkey90, Version::Valkey91]
    {
        let mut node = master_as(version);
        let replies = replies(CAPTURED, CAPTURED_LATER, version);
        assert!(replies.len() > 250, "{}", replies.len());
        for (script, expected) in replies {
            let (script, words) = script.split_once(" | ").unwrap_or((script, ""));
            let expected = expected.replace(MISSING, "");
            assert_eq!(eval(&mut node, script, words).trim_end(), expected, "{version}: {script} | {words}");
        }
    }
}

#[test]
fn json_errors_bit_arguments_estimates_and_distances_are_those_of_the_server() {
    let mut node = master_as(Version::Redis70);
    let replies = replies(include_str!("../data/scripts-libraries.txt"), "", Version::Redis70);
    assert!(replies.len() > 50, "{}", replies.len());
    for (script, expected) in replies {
        assert_eq!(eval(&mut node, script, "").split(" script: ").next(), Some(expected), "{script}");
    }
}

#[test]
fn struct_and_cmsgpack_treat_edge_cases_as_the_server_does() {
    let mut node = master_as(Version::Redis70);
    let replies = replies(include_str!("../data/scripts-packing.txt"), "", Version::Redis70);
    assert!(replies.len() > 100, "{}", replies.len());
    for (script, expected) in replies {
        assert_eq!(eval(&mut node, script, "").split(" script: ").next(), Some(expected), "{script}");
    }
}

#[test]
fn pairs_gives_a_script_no_library_that_it_may_change() {
    let mut node = master_as(Version::Redis70);
    let reply = eval(&mut node, "local _, library = pairs(string); library.foo = 1", "");
    assert!(reply.contains("Attempt to modify a readonly table"), "{reply}");
}

#[test]
fn what_a_script_writes_goes_to_the_replicas_as_one_transaction() {
    let mut node = master();
    let replica = attach_replica(&mut node);
    let twice = "redis.call('incr', KEYS[1]) return redis.call('incrbyfloat', KEYS[1], ARGV[1])";
    assert_eq!(eval(&mut node, twice, "n , 0.5"), "1.5");
    let streamed = stream(&node, replica);
    assert_eq!(streamed, ["SELECT 0", "MULTI", "incr n", "SET n 1.5 KEEPTTL", "EXEC"]);
    let silent = "redis.set_repl(redis.REPL_NONE) redis.call('set', KEYS[1], 1) redis.set_repl(redis.REPL_ALL) \
                  return redis.call('del', KEYS[1])";
    assert_eq!(eval(&mut node, silent, "m"), "1");
    assert_eq!(stream(&node, replica), ["del m"]);
}

#[test]
fn a_script_may_write_for_the_replicas_alone_or_for_the_file_alone() {
    let mut node = master();
    let replica = attach_replica(&mut node);
    let mixed = "redis.set_repl(redis.REPL_AOF) redis.call('set', '{t}a', 1)
                 redis.set_repl(redis.REPL_REPLICA) redis.call('set', '{t}b', 1)
                 redis.set_repl(redis.REPL_ALL) redis.call('set', '{t}c', 1)";
    eval(&mut node, mixed, "");
    let expected = ["SELECT 0", "MULTI", "set {t}b 1", "set {t}c 1", "EXEC"];
    assert_eq!(stream(&node, replica), expected);
    eval(&mut node, "redis.set_repl(redis.REPL_AOF) redis.call('set', '{t}a', 2)", "");
    assert!(stream(&node, replica).is_empty());
}

#[test]
fn a_known_script_is_run_by_its_digest() {
    let mut node = master();
    let digest = "4ca238f611c9d0ae4e9a75a5dbac22aedc379801";
    assert_eq!(
        node.ask(&format!("EVALSHA {digest} 0")),
        Reply::error("NOSCRIPT No matching script. Please use EVAL.")
    );
    assert_eq!(node.ask_words(&["SCRIPT", "LOAD", "return 5"]), Reply::bulk(digest));
    assert_eq!(node.ask(&format!("EVALSHA {} 0", digest.to_uppercase())), Reply::Integer(5));
    assert_eq!(
        node.ask(&format!("SCRIPT EXISTS {digest} x")),
        Reply::Array(vec![Reply::Integer(1), Reply::Integer(0)])
    );
    assert_eq!(node.ask("SCRIPT FLUSH"), Reply::ok());
    assert_eq!(node.ask(&format!("SCRIPT EXISTS {digest}")), Reply::Array(vec![Reply::Integer(0)]));
    let wrong = node.ask_words(&["SCRIPT", "LOAD", "return ("]).to_string();
    assert!(
        wrong.contains("Error compiling script (new function): user_script:1: unexpected symbol"),
        "{wrong}"
    );
}

#[test]
fn dv_75_valkey_shows_a_script() {
    let mut node = master_as(Version::Valkey81);
    let text = "#!lua flags=no-writes\nreturn 1";
    let digest = node.ask_words(&["SCRIPT", "LOAD", text]).to_string();
    assert_eq!(node.ask(&format!("SCRIPT SHOW {digest}")), Reply::bulk(text));
    assert_eq!(node.ask("SCRIPT SHOW x"), Reply::error("NOSCRIPT No matching script."));
    assert!(node.ask("SCRIPT HELP").to_string().contains("SHOW <sha1>"));
    assert!(master().ask("SCRIPT SHOW x").to_string().contains("unknown subcommand 'SHOW'"));
}

#[test]
fn the_first_line_says_what_a_script_may_do() {
    let mut node = master();
    let mut told = |script: &str, words: &str| eval(&mut node, script, words);
    let write = "return redis.call('set', KEYS[1], 1)";
    assert_eq!(told(&format!("#!lua\n{write}"), "a"), "OK");
    let refused = told(&format!("#!lua flags=no-writes\n{write}"), "a");
    assert!(refused.starts_with("-ERR Write commands are not allowed from read-only scripts."), "{refused}");
    assert!(refused.ends_with("on @user_script:2."), "the lines keep their numbers: {refused}");
    let stray = "redis.call('get', 'a') return redis.call('get', 'b')";
    assert_eq!(told(stray, ""), "(nil)");
    let refused = told(&format!("#!lua\n{stray}"), "");
    assert!(refused.contains("do not hash to the same slot"), "{refused}");
    assert_eq!(told(&format!("#!lua flags=allow-cross-slot-keys\n{stray}"), ""), "(nil)");
    assert_eq!(
        told("#!lua flags=no-cluster\nreturn 1", ""),
        "-ERR Can not run script on cluster, 'no-cluster' flag is set."
    );
    assert_eq!(told("#!lua flags=x\nreturn 1", ""), "-ERR Unexpected flag in script shebang: x");
    assert_eq!(told("#!js\nreturn 1", ""), "-ERR Unexpected engine in script shebang: #!js");
}

#[test]
fn without_memory_a_script_writes_nothing_or_ends_what_it_began() {
    let mut node = master();
    assert_eq!(node.ask("CONFIG SET maxmemory 1"), Reply::ok());
    let refused = eval(&mut node, "return redis.call('set', KEYS[1], 1)", "a");
    assert!(
        refused.starts_with("-OOM command not allowed when used memory > 'maxmemory'. script: "),
        "{refused}"
    );
    assert_eq!(eval(&mut node, "redis.call('del', KEYS[1]) return redis.call('set', KEYS[1], 1)", "a"), "OK");
    let refused = eval(&mut node, "#!lua\nreturn redis.call('set', KEYS[1], 1)", "a");
    assert_eq!(refused, "-OOM command not allowed when used memory > 'maxmemory'.");
    assert_eq!(eval(&mut node, "#!lua flags=allow-oom\nreturn redis.call('set', KEYS[1], 1)", "a"), "OK");
}

#[test]
fn random_numbers_are_those_of_the_server_and_go_on() {
    let mut node = master();
    let draw = "return tostring(math.random()) .. ',' .. math.random(100) .. ',' .. math.random(5, 10)";
    assert_eq!(eval(&mut node, draw, ""), "0.39646477363839,85,7");
    assert_ne!(eval(&mut node, draw, ""), "0.39646477363839,85,7");
    let seeded = "math.randomseed(0) return tostring(math.random())";
    assert_eq!(eval(&mut node, seeded, ""), "0.17082803611217");
}

#[test]
fn nothing_depends_on_addresses_or_on_the_memory() {
    let mut node = master();
    assert_eq!(eval(&mut node, "return tostring({}) .. tostring(print_nothing)", "").split('\'').count(), 3);
    assert_eq!(
        eval(&mut node, "local t = {} return {tostring(t), tostring(t), tostring({})}", ""),
        "[table: 0x00000001 table: 0x00000001 table: 0x00000002]"
    );
    let refused = eval(&mut node, "for key in pairs({[{}] = 1}) do end", "");
    assert!(refused.contains("the order of keys that are tables or functions"), "{refused}");
    assert_eq!(eval(&mut node, "return collectgarbage('count')", ""), "0");
}

#[test]
#[ignore = "long"]
fn a_script_without_an_end_is_ended() {
    let mut node = master();
    // Each command takes 2 ms, so the limit is reached soon.
    let endless = "local text = string.rep('x', 1e6) while true do pcall(redis.call, 'ping', text, text) end";
    node.input(Input::Client(CLIENT, ClientInput::Command(Command::new(["EVAL", endless, "0"]))));
    while node.replies().is_empty() {
        node.input(Input::Script);
    }
    let refused = node.replies()[0].to_string();
    assert!(refused.contains("ends the script of a simulated client after 20 s"), "{refused}");
    let refused = eval(&mut node, "local text = 'x' while true do text = text .. text end", "");
    assert!(refused.contains("not enough memory"), "{refused}");
    assert!(!node.ask("PING").is_error(), "the node lives on");
}

#[test]
fn what_a_script_says_of_its_connection_counts_for_the_script_alone() {
    let mut node = master();
    let flags = |node: &mut Bench| {
        let info = node.ask("CLIENT INFO").to_string();
        info.split(' ').find(|word| word.starts_with("flags=")).map(str::to_owned)
    };
    let before = flags(&mut node);
    assert_eq!(eval(&mut node, "return redis.call('readonly')", ""), "OK");
    assert_eq!(flags(&mut node), before);
    assert_eq!(node.ask("READONLY"), Reply::ok());
    assert_ne!(flags(&mut node), before, "the flag is shown");
}
