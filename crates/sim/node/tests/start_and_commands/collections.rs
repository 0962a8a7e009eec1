//! Commands on collections: word for word what a 7.0.15 replied, what they leave in the replication stream, and clients that
//! wait for an element.

use proptest::prelude::*;
use proptest::test_runner::FileFailurePersistence::Direct;
use rcsim_node::{ClientOutput, DiskStep, Effect, Files};
use rcsim_protocol::{Allowance, Command, Reply, RespVersion, Settings};

use super::data::{attach_replica, master, stream};
use super::files::disk;
use super::snapshots::snapshot_of;
use super::support::Bench;

/// Commands with the replies of a server.
const CAPTURED: &str = include_str!("../data/collections-7.0.15.txt");

#[test]
fn every_type_replies_as_the_server() {
    let mut node = master();
    let lines: Vec<&str> = CAPTURED.lines().filter(|line| !line.starts_with('#')).collect();
    let (pairs, rest) = lines.as_chunks::<2>();
    assert!(rest.is_empty() && pairs.len() > 180, "each command has a reply: {}", pairs.len());
    for [command, expected] in pairs {
        let command = command.strip_prefix("> ").expect("a command");
        let words: Vec<&str> = command.split(' ').collect();
        let reply = node.ask_words(&words).as_received(RespVersion::Resp2).to_string();
        assert_eq!(&reply, expected, "{command}");
    }
}

#[test]
fn rp_3_what_is_made_up_or_drawn_is_written_out_in_the_stream() {
    let mut node = master();
    let replica = attach_replica(&mut node);
    node.ask("SADD s 1");
    let mut streamed = |command: &str| {
        node.ask(command);
        stream(&node, replica)
    };
    assert_eq!(streamed("SPOP s"), ["SREM s 1"]);
    assert_eq!(streamed("HINCRBYFLOAT h f 0.5"), ["HSET h f 0.5"]);
    assert_eq!(streamed("XADD x 7-* a 1"), ["XADD x 7-0 a 1"]);
    assert_eq!(
        streamed("XADD x MAXLEN ~ 1 8 a 1"),
        ["XADD x MAXLEN = 2 8 a 1"],
        "a rough trim removes whole nodes"
    );
    assert_eq!(streamed("XGROUP CREATE x g 0"), ["XGROUP CREATE x g 0"]);
    let read = streamed("XREADGROUP GROUP g alice COUNT 1 STREAMS x >");
    assert!(
        read[0].starts_with("XCLAIM x g alice 0 7-0 TIME ") && read[0].ends_with("LASTID 7-0"),
        "{read:?}"
    );
    let read = streamed("XREADGROUP GROUP g bob NOACK STREAMS x >");
    assert_eq!(
        read,
        ["MULTI", "XGROUP CREATECONSUMER x g bob", "XGROUP SETID x g 8-0 ENTRIESREAD 2", "EXEC"]
    );
}

#[test]
fn those_that_wait_for_a_key_are_served_in_their_order() {
    let mut node = master();
    let replica = attach_replica(&mut node);
    let [first, second] = [2, 3].map(|number| node.connect(number));
    assert_eq!(node.try_ask_as(first, "BLPOP {t}a {t}b 0"), None);
    assert_eq!(node.try_ask_as(second, "BLPOP {t}b 5"), None);
    assert_eq!(node.try_ask_as(second, "ECHO later"), None, "what it says meanwhile waits, too");
    assert_eq!(
        node.ask("SET {t}b text").to_string(),
        "OK",
        "a key of another type is not what they wait for"
    );
    assert!(node.replies_to(first).is_empty());
    node.ask("DEL {t}b");
    node.ask("RPUSH {t}b 1 2");
    assert_eq!(node.replies_to(first)[0].to_string(), "[{t}b 1]");
    let told: Vec<String> = node.replies_to(second).iter().map(ToString::to_string).collect();
    assert_eq!(told, ["[{t}b 2]", "later"]);
    assert_eq!(stream(&node, replica), ["RPUSH {t}b 1 2", "LPOP {t}b", "LPOP {t}b"]);
}

/// The replies are those of Redis 7.0.15, 7.4.7 and 8.6.2, and of Valkey 9.0.3 and 9.1.0.
#[test]
fn dv_122_keys_are_served_in_the_order_in_which_they_were_filled() {
    for (version, ..) in rcsim_protocol::Version::ALL {
        let is_7_0 = *version == rcsim_protocol::Version::Redis70;
        for (waits, expected) in [
            (&["BLPOP {t}a {t}b 0"][..], if is_7_0 { "[{t}b 1]" } else { "[{t}a 2]" }),
            (&["BLMPOP 0 2 {t}a {t}b LEFT COUNT 2"], if is_7_0 { "[{t}b [1]]" } else { "[{t}a [2]]" }),
            (&["BLMOVE {t}a {t}b LEFT LEFT 0", "BLPOP {t}b 0"], "2, [{t}b 1]"),
        ] {
            let mut node = super::data::master_as(*version);
            let clients = [2, 3].map(|number| node.connect(number));
            for (client, wait) in clients.iter().zip(waits) {
                assert_eq!(node.try_ask_as(*client, wait), None);
            }
            for command in ["MULTI", "RPUSH {t}b 1", "RPUSH {t}a 2", "EXEC"] {
                node.ask(command);
            }
            let replies = clients.iter().flat_map(|client| node.replies_to(*client));
            let replies: Vec<String> = replies.map(|reply| reply.to_string()).collect();
            assert_eq!(replies.join(", "), expected, "{version}: {waits:?}");
        }
    }
}

#[test]
fn a_wait_ends_with_its_time_and_never_begins_in_a_transaction() {
    let mut node = master();
    assert_eq!(node.try_ask("BZPOPMIN z 0.5"), None);
    node.tick_after(400);
    assert!(node.replies().is_empty());
    node.tick_after(200);
    assert_eq!(node.replies(), [Reply::NullArray]);
    for command in ["MULTI", "BLPOP l 0"] {
        node.ask(command);
    }
    assert_eq!(node.ask("EXEC").to_string(), "[(nil)]");
}

#[test]
fn a_reader_that_waits_for_new_entries_gets_those_behind_the_last_one() {
    let mut node = master();
    let reader = node.connect(2);
    node.ask("XADD x 1 a 1");
    assert_eq!(node.try_ask_as(reader, "XREAD BLOCK 0 STREAMS x $"), None);
    node.ask("XADD x 2 a 2");
    assert_eq!(node.replies_to(reader)[0].to_string(), "[[x [[2-0 [a 2]]]]]");
}

#[test]
fn a_reader_learns_that_a_stream_went_on_although_the_entry_is_gone() {
    let mut node = master();
    let reader = node.connect(2);
    node.ask("XGROUP CREATE x g $ MKSTREAM");
    for (read, added) in
        [("XREAD BLOCK 0 STREAMS x $", 5), ("XREADGROUP GROUP g alice BLOCK 0 STREAMS x >", 8)]
    {
        assert_eq!(node.try_ask_as(reader, read), None);
        node.ask(&format!("XADD x MAXLEN 0 {added} a 1"));
        assert_eq!(node.replies_to(reader)[0].to_string(), "[[x []]]", "{read}");
    }
    assert_eq!(node.ask("ZADD z 1 a"), Reply::Integer(1));
    let range = node.ask_words(&["ZRANGE", "z", "\0x", "1e5", "BYSCORE"]);
    assert_eq!(range.to_string(), "[a]", "a bound ends at its first zero byte");
}

#[test]
fn one_string_alone_is_joined_with_nothing() {
    let mut node = master();
    node.ask("SET {t}a ab");
    for (operation, result) in [("AND", "ab"), ("OR", "ab"), ("XOR", "ab")] {
        assert_eq!(node.ask(&format!("BITOP {operation} {{t}}b {{t}}a")), Reply::Integer(2));
        assert_eq!(node.ask("GET {t}b"), Reply::bulk(result), "{operation}");
    }
}

#[test]
fn another_client_can_end_a_wait() {
    let mut node = master();
    let waiting = node.connect(2);
    let id = |node: &mut Bench| node.try_ask_as(waiting, "CLIENT ID").expect("an id").to_string();
    let id = id(&mut node);
    assert_eq!(node.ask(&format!("CLIENT UNBLOCK {id}")), Reply::Integer(0), "it does not wait");
    for (wait, nothing) in [
        ("BLPOP l 0", "(nil)"),
        ("BLMOVE {l}a {l}b LEFT LEFT 0", "(nil)"),
        ("XREAD BLOCK 0 STREAMS x $", "(nil)"),
        ("WAIT 3 0", "0"),
    ] {
        for (how, told) in [("", nothing), (" ERROR", "-UNBLOCKED client unblocked via CLIENT UNBLOCK")] {
            assert_eq!(node.try_ask_as(waiting, wait), None);
            assert_eq!(node.try_ask_as(waiting, "ECHO later"), None);
            assert_eq!(node.ask(&format!("CLIENT UNBLOCK {id}{how}")), Reply::Integer(1));
            let replies: Vec<String> = node.replies_to(waiting).iter().map(ToString::to_string).collect();
            assert_eq!(replies, [told, "later"], "{wait}{how}");
        }
    }
    let wrong = node.ask("CLIENT UNBLOCK 1 x").to_string();
    assert_eq!(wrong, "-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
}

#[test]
fn rd_18_a_blocked_client_is_sent_to_the_node_that_serves_it_now() {
    let mut node = Bench::formed(0);
    let client = node.connect(2);
    let is_here = |key: &String| !node.ask(&format!("GET {key}")).is_error();
    let key = (0..).map(|number| format!("k{number}")).find(is_here).expect("some key is served here");
    assert_eq!(node.try_ask_as(client, &format!("BLPOP {key} 0")), None);
    node.tick_after(1000);
    assert!(node.replies_to(client).is_empty());
    let slot = node.ask(&format!("CLUSTER KEYSLOT {key}")).to_string();
    assert_eq!(node.ask(&format!("CLUSTER SETSLOT {slot} NODE {}", super::support::IDS[1])), Reply::ok());
    node.tick_after(1000);
    let told = node.replies_to(client)[0].to_string();
    assert!(told.starts_with(&format!("-MOVED {slot} ")), "{told}");
}

#[test]
fn rd_19_a_blocked_client_is_disconnected_when_the_node_becomes_a_replica() {
    let mut node = Bench::formed(0);
    let client = node.connect(2);
    let key =
        (0..).map(|number| format!("k{number}")).find(|key| !node.ask(&format!("GET {key}")).is_error());
    let key = key.expect("some key is in a slot of this node");
    assert_eq!(node.try_ask_as(client, &format!("BLPOP {key} 0")), None);
    node.ask("CLUSTER FLUSHSLOTS");
    node.ask(&format!("CLUSTER REPLICATE {}", super::support::IDS[1]));
    let is_closed =
        |effect: &Effect| matches!(effect, Effect::Client(to, ClientOutput::Close) if *to == client);
    assert!(node.replies_to(client)[0].to_string().starts_with("-UNBLOCKED force unblock"));
    assert!(node.effects.iter().any(is_closed));
}

/// The commands of an append-only file without a snapshot.
fn rewritten(node: &mut Bench) -> Vec<u8> {
    node.ask("CONFIG SET aof-use-rdb-preamble no");
    node.try_ask("BGREWRITEAOF");
    let base = |step: DiskStep| match step {
        DiskStep::Append { bytes, .. } if bytes.starts_with(b"*2\r\n$6\r\nSELECT") => Some(bytes.to_vec()),
        _ => None,
    };
    node.serve_disk(None).into_iter().find_map(base).expect("a rewrite writes a file")
}

fn appending(appendonly: &str) -> Settings {
    let mut settings = Settings { enable_debug_command: Allowance::Local, ..Settings::default() };
    settings.set("appendonly", appendonly).expect("yes or no");
    settings
}

/// Commands that build collections of every type.
fn building() -> impl Strategy<Value = Vec<Vec<String>>> {
    let name = || prop::sample::select(vec!["a", "b", "c", "7", "-300", "70000", "long long long long word"]);
    let number = || (-3_i64..400).prop_map(|number| number.to_string());
    let command = prop_oneof![
        (name(), name()).prop_map(|(field, value)| vec!["HSET", "h", field, value]
            .into_iter()
            .map(str::to_owned)
            .collect()),
        name().prop_map(|member| vec!["SADD".to_owned(), "s".to_owned(), member.to_owned()]),
        number().prop_map(|member| vec!["SADD".to_owned(), "n".to_owned(), member]),
        (number(), name()).prop_map(|(score, member)| vec![
            "ZADD".to_owned(),
            "z".to_owned(),
            score,
            member.to_owned()
        ]),
        name().prop_map(|element| vec!["RPUSH".to_owned(), "l".to_owned(), element.to_owned()]),
        (name(), name())
            .prop_map(|(field, value)| { ["XADD", "x", "*", field, value].map(str::to_owned).to_vec() }),
        number().prop_map(|number| ["XTRIM", "x", "MAXLEN", number.trim_start_matches('-')]
            .map(str::to_owned)
            .to_vec()),
        name().prop_map(|consumer| "XREADGROUP GROUP g CONSUMER COUNT 2 STREAMS x >"
            .replace("CONSUMER", &consumer.replace(' ', "-"))
            .split(' ')
            .map(str::to_owned)
            .collect()),
    ];
    prop::collection::vec(command, 1..80)
}

proptest! {
    #![proptest_config(ProptestConfig::with_failure_persistence(Direct("tests/proptest-regressions/collections.txt")))]

    /// A snapshot, an append-only file of commands, and DUMP with RESTORE give back what was there.
    #[test]
    #[ignore = "slow"]
    fn every_type_survives_files_and_travel(commands in building()) {
        let mut node = master();
        node.ask("XGROUP CREATE x g 0 MKSTREAM");
        for command in &commands {
            node.ask_command(Command::new(command));
        }
        for key in ["h", "s", "n", "z", "l", "x"] {
            let Reply::Bulk(payload) = node.ask(&format!("DUMP {key}")) else { continue };
            let digest = node.ask(&format!("DEBUG DIGEST-VALUE {key}"));
            let restored = node.ask_command(Command::new([&b"RESTORE"[..], b"copy", b"0", &payload, b"REPLACE"]));
            prop_assert_eq!(restored, Reply::ok());
            prop_assert_eq!(node.ask("DEBUG DIGEST-VALUE copy"), digest);
            prop_assert_eq!(node.ask("DUMP copy"), Reply::Bulk(payload));
            node.ask("DEL copy");
        }
        let snapshot = Files::from([("dump.rdb".to_owned(), snapshot_of(&mut node))]);
        let log = disk("file b seq 1 type b\n", &[("b", rewritten(&mut node))]);
        for (settings, files) in [("no", snapshot), ("yes", log)] {
            let mut reborn = Bench::boot_with(6379, appending(settings), None, files).expect("good files");
            reborn.serve_disk(None);
            reborn.tick_after(2_100);
            reborn.tick_after(100);
            for key in ["h", "s", "n", "z", "l", "x"] {
                let digest = format!("DEBUG DIGEST-VALUE {key}");
                prop_assert_eq!(reborn.ask(&digest), node.ask(&digest), "{} with appendonly {}", key, settings);
            }
        }
    }
}
