//! Functions: what they answer word for word as a server, and where they go with the data (CM-33).

use std::sync::Arc;

use rcsim_node::keyspace::{Functions, Keyspace};
use rcsim_node::replication::{BulkPiece, Feed, StreamChunk};
use rcsim_node::{ClientInput, ConnectionId, DiskStep, Effect, Files, Input};
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{Command, Reply, RespVersion, Settings, Version};

use super::data::{attach_replica, master, master_as, stream};
use super::following::{from_master, in_transfer, loading, snapshot_with};
use super::recorded::{replies, without_descriptions};
use super::snapshots::snapshot_of;
use super::support::Bench;
use crate::suite::decompressed::decompressed;

/// Commands about functions with the replies of a server.
const CAPTURED: &str = include_str!("../data/functions-7.0.15.txt");
/// What later versions answer otherwise.
const CAPTURED_LATER: &str = include_str!("../data/functions-later.txt");
/// What FUNCTION DUMP of a server of 7.0.15 answered when it had [`SHOP`].
const PAYLOAD: &[u8] = include_bytes!("../data/functions-7.0.15.dump");

const SHOP: &str = "#!lua name=shop\n\
    redis.register_function('sell', function(keys, args) return redis.call('decrby', keys[1], args[1]) end)\n\
    redis.register_function{function_name='stock', callback=function(keys) return redis.call('get', keys[1]) end, \
    flags={'no-writes'}}";

fn ask(node: &mut Bench, words: &[&str]) -> String {
    node.ask_command(Command::new(words)).as_received(RespVersion::Resp2).to_string()
}

/// A master with the library, and 10 apples.
fn shop() -> Bench {
    let mut node = master();
    assert_eq!(ask(&mut node, &["FUNCTION", "LOAD", SHOP]), "shop");
    node.ask("SET apples 10");
    node
}

#[test]
fn cm_33_dv_81_functions_answer_as_on_the_server() {
    for version in
        [Version::Redis70, Version::Redis8, Version::Valkey81, Version::Valkey90, Version::Valkey91]
    {
        let mut node = master_as(version);
        node.ask_words(&["CONFIG", "SET", "save", ""]);
        let replies = replies(CAPTURED, CAPTURED_LATER, version);
        assert!(replies.len() > 200, "{}", replies.len());
        for (command, expected) in replies {
            // A library is loaded anew for each call, so its local variables begin anew.
            let is_counter = ["FCALL | n1 | 0", "FCALL | n2 | 0"].contains(&command);
            // A server of 9.1.2 ends when a library logs while it loads.
            let is_unknown = version == Version::Valkey91 && command.contains("\\nredis.log(");
            let words: Vec<String> = command.split(" | ").map(|word| word.replace("\\n", "\n")).collect();
            let reply = without_descriptions(&Command::new(&words), node.ask_command(Command::new(&words)));
            let reply = reply.as_received(RespVersion::Resp2).to_string();
            if !is_counter && !is_unknown {
                let reply = reply.replace('\n', "\\n");
                assert_eq!(reply.trim_end(), expected.trim_end(), "{version}: {command}");
            }
        }
    }
}

#[test]
fn cm_33_replicas_get_the_libraries_and_what_functions_did() {
    let mut node = master();
    let replica = attach_replica(&mut node);
    ask(&mut node, &["FUNCTION", "LOAD", SHOP]);
    assert_eq!(stream(&node, replica).len(), 2, "SELECT and the library");
    assert_eq!(node.ask("FCALL sell 1 apples 3"), Reply::Integer(-3));
    assert_eq!(stream(&node, replica), ["decrby apples 3"]);
    assert_eq!(node.ask("FCALL_RO stock 1 apples"), Reply::bulk("-3"));
    assert!(ask(&mut node, &["FUNCTION", "LOAD", SHOP]).contains("already exists"));
    assert!(node.ask("FUNCTION DELETE x").is_error());
    assert!(stream(&node, replica).is_empty(), "what was refused is not replicated");
    for command in ["FUNCTION DELETE shop", "FUNCTION FLUSH", "function flush ASYNC"] {
        assert_eq!(node.ask(command), Reply::ok());
        assert_eq!(stream(&node, replica), [command]);
    }
}

#[test]
fn cm_33_a_replica_has_the_libraries_of_its_master() {
    let mut keyspace = Keyspace::default();
    let mut functions = Functions::default();
    functions.add(Arc::from(SHOP.as_bytes()), false).expect("a good first line");
    keyspace.set_functions(functions);
    let snapshot = Arc::new(snapshot_with(keyspace));
    let mut replica = in_transfer();
    from_master(&mut replica, Feed::Bulk(Arc::new(BulkPiece { snapshot, bytes: 1000, received: 1000 })));
    replica.serve_disk(None);
    let load = loading(&replica).expect("all is there");
    replica.input(Input::Loaded { load });
    assert_eq!(replica.ask("FCALL_RO stock 1 bar"), Reply::Null);
    assert!(replica.ask("FCALL sell 1 bar 1").to_string().contains("MOVED"), "it may write");
    assert!(ask(&mut replica, &["FUNCTION", "LOAD", SHOP]).contains("READONLY"));
    let other = SHOP.replace("shop", "other").replace("sell", "buy").replace("stock", "left");
    for command in [Command::new(["FUNCTION", "LOAD", &other]), Command::new(["FUNCTION", "DELETE", "shop"])]
    {
        let bytes = command.resp_len();
        from_master(&mut replica, Feed::Stream(Arc::new(StreamChunk { commands: vec![command], bytes })));
    }
    assert_eq!(replica.ask("FCALL_RO left 1 bar"), Reply::Null);
    assert_eq!(replica.ask("FCALL_RO stock 1 bar"), Reply::err("Function not found"));
}

#[test]
fn cm_33_libraries_are_in_snapshots_and_outlive_flushall() {
    let mut node = shop();
    assert_eq!(node.info("number_of_libraries"), "1");
    assert_eq!(node.info("number_of_functions"), "2");
    let files = Files::from([("dump.rdb".to_owned(), snapshot_of(&mut node))]);
    let config = node.config();
    let mut after =
        Bench::boot_with(6379, Settings::default(), Some(config.as_bytes()), files).expect("a good file");
    after.tick_after(100);
    after.tick_after(2100);
    assert_eq!(after.ask("FCALL sell 1 apples 1"), Reply::Integer(9));
    after.ask("FLUSHDB");
    assert_eq!(after.ask("FCALL sell 1 apples 1"), Reply::Integer(-1));
}

#[test]
fn cm_33_a_start_with_a_library_that_cannot_run_ends() {
    let mut keyspace = Functions::default();
    keyspace.add(Arc::from(&b"#!lua name=wrong\nreturn ("[..]), false).expect("a good first line");
    let snapshot = rcsim_formats::rdb::save(&Default::default(), &keyspace, [], true);
    let files = Files::from([("dump.rdb".to_owned(), snapshot)]);
    let node = Bench::boot_with(6379, Settings::default(), None, files).expect("it starts");
    assert!(node.effects.iter().any(|effect| matches!(effect, Effect::Exit(ExitCause::DataCorrupt))));
}

/// The bytes that the node writes to the disk until a rewrite of its append-only file is over.
fn rewritten(preamble: &str) -> String {
    let mut node = master();
    for setting in ["appendonly yes", &format!("aof-use-rdb-preamble {preamble}")] {
        node.try_ask(&format!("CONFIG SET {setting}"));
        node.serve_disk(None);
    }
    for _ in 0..5 {
        node.tick_after(100);
        node.serve_disk(None);
    }
    let load = Command::new(["FUNCTION", "LOAD", SHOP]);
    node.input(Input::Client(ConnectionId(1), ClientInput::Command(load)));
    node.serve_disk(None);
    node.try_ask("BGREWRITEAOF");
    let mut steps = node.serve_disk(None);
    for _ in 0..5 {
        node.tick_after(100);
        steps.extend(node.serve_disk(None));
    }
    let written = steps.iter().filter_map(|step| match step {
        DiskStep::Append { bytes, .. } => Some(String::from_utf8_lossy(bytes).into_owned()),
        _ => None,
    });
    written.collect()
}

#[test]
fn cm_33_a_rewritten_append_only_file_begins_with_the_libraries() {
    let commands = rewritten("no");
    let expected = format!("*3\r\n$8\r\nFUNCTION\r\n$4\r\nLOAD\r\n${}\r\n{SHOP}\r\n", SHOP.len());
    assert!(commands.contains(&expected), "{commands}");
    assert!(rewritten("yes").contains("\u{fffd}"), "as a snapshot has them");
}

#[test]
fn cm_33_payloads_are_those_of_the_server() {
    let mut node = shop();
    let Reply::Bulk(ours) = node.ask("FUNCTION DUMP") else { panic!("a payload") };
    assert_eq!(decompressed(&ours), decompressed(PAYLOAD));
    let restore = |node: &mut Bench, policy: &str| {
        let words = [b"FUNCTION", &b"RESTORE"[..], PAYLOAD, policy.as_bytes()];
        node.ask_command(Command::new(words)).to_string()
    };
    assert_eq!(restore(&mut node, "APPEND"), "-ERR Library shop already exists");
    for policy in ["REPLACE", "FLUSH"] {
        assert_eq!(restore(&mut node, policy), "OK");
    }
    node.ask("FUNCTION DELETE shop");
    assert_eq!(restore(&mut node, "APPEND"), "OK");
    assert_eq!(node.ask("FCALL stock 1 apples"), Reply::bulk("10"));
    let other = SHOP.replace("name=shop", "name=other");
    node.ask("FUNCTION FLUSH");
    assert_eq!(ask(&mut node, &["FUNCTION", "LOAD", &other]), "other");
    assert!(restore(&mut node, "APPEND").starts_with("-ERR Function se"), "its functions are there already");
    let mut empty = PAYLOAD.to_vec();
    empty[10] ^= 1;
    let damaged = node.ask_command(Command::new([&b"FUNCTION"[..], b"RESTORE", &empty])).to_string();
    assert_eq!(damaged, "-ERR DUMP payload version or checksum are wrong");
}

#[test]
fn cm_33_a_function_without_memory_is_refused_before_it_runs() {
    let mut node = shop();
    assert_eq!(node.ask("CONFIG SET maxmemory 1"), Reply::ok());
    let refused = "-OOM command not allowed when used memory > 'maxmemory'.";
    assert_eq!(node.ask("FCALL sell 1 apples 1").to_string(), refused);
    assert_eq!(node.ask("FCALL stock 1 apples"), Reply::bulk("10"));
}
