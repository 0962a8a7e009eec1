//! Keyspace notifications, compared with what a real server published (CM-34).

use rcsim_node::ConnectionId;
use rcsim_protocol::{Command, Reply, Version};

use super::recorded::assert_replies_stream_and_events;
use super::support::Bench;

const TRANSCRIPT: &str = include_str!("../../../../../tests/data/golden/key_events.txt");

/// The words of a line; in a word `\x0a` is a byte, and `""` is an empty word.
fn words(line: &str) -> Vec<Vec<u8>> {
    let byte = |text: &str| u8::from_str_radix(text, 16).expect("two digits");
    let unescaped = |word: &str| {
        let mut parts = word.split("\\x");
        let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
        for part in parts {
            bytes.push(byte(&part[..2]));
            bytes.extend(part[2..].bytes());
        }
        bytes
    };
    line.split(' ').map(|word| if word == "\"\"" { Vec::new() } else { unescaped(word) }).collect()
}

/// What a subscriber of `__key*` was told by the last input, as `event key`.
fn told(node: &Bench, subscriber: ConnectionId) -> Vec<String> {
    let messages = node.replies_to(subscriber);
    let parts = messages.iter().map(|message| match message {
        Reply::Push(parts) => parts[2..].iter().map(ToString::to_string).collect::<Vec<_>>(),
        other => panic!("{other} is no message"),
    });
    let parts: Vec<Vec<String>> = parts.collect();
    let pair = |pair: &[Vec<String>]| {
        let [of_key, of_event] = pair else { panic!("{pair:?} lacks a message") };
        assert_eq!(of_key[0].strip_prefix("__keyspace@0__:"), Some(&*of_event[1]));
        assert_eq!(of_event[0].strip_prefix("__keyevent@0__:"), Some(&*of_key[1]));
        format!("{} {}", of_key[1], of_event[1])
    };
    parts.chunks(2).map(pair).collect()
}

#[test]
fn cm_34_events_are_those_of_a_real_server() {
    let mut node = Bench::formed(0);
    node.ask("CONFIG SET notify-keyspace-events AKEnm");
    let subscriber = node.connect(2);
    node.try_ask_as(subscriber, "PSUBSCRIBE __key*");
    let mut lines = TRANSCRIPT.lines().peekable();
    let mut compared = 0;
    let mut differences = Vec::new();
    while let Some(line) = lines.next() {
        let Some(command) = line.strip_prefix("> ") else {
            assert_eq!(line, "@sleep", "a command has taken all lines of its own");
            node.pass(10);
            continue;
        };
        let is_event = |line: &&str| !line.starts_with(['>', '@']);
        let expected: Vec<String> = std::iter::from_fn(|| lines.next_if(is_event))
            .map(|event| event.replace("{t}", "{bar}"))
            .collect();
        node.ask_command(Command::new(words(&command.replace("{t}", "{bar}"))));
        let got = told(&node, subscriber);
        if got != expected {
            differences.push(format!("{command}\n  the node:   {got:?}\n  the server: {expected:?}"));
        }
        compared += 1;
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert_eq!(compared, 364, "every command is compared");
}

#[test]
fn cm_34_classes_decide_what_is_published_and_only_to_clients_of_this_node() {
    let mut node = Bench::formed(0);
    let subscriber = node.connect(2);
    node.try_ask_as(subscriber, "PSUBSCRIBE __key*");
    let mut heard = |classes: &str| {
        node.ask_words(&["CONFIG", "SET", "notify-keyspace-events", classes]);
        node.ask("SET bar 1 EX 100");
        assert!(node.sent().is_empty(), "no node is told");
        node.replies_to(subscriber).iter().map(ToString::to_string).collect::<Vec<_>>()
    };
    assert!(heard("").is_empty() && heard("A").is_empty() && heard("KEx").is_empty());
    assert_eq!(heard("K$"), ["[pmessage __key* __keyspace@0__:bar set]"]);
    assert_eq!(heard("Eg"), ["[pmessage __key* __keyevent@0__:expire bar]"]);
}

#[test]
fn cm_34_the_timer_tells_of_keys_that_expire() {
    let mut node = Bench::formed(0);
    node.ask("CONFIG SET notify-keyspace-events AKE");
    let subscriber = node.connect(2);
    node.try_ask_as(subscriber, "PSUBSCRIBE __key*");
    node.ask("SET bar 1 PX 10");
    node.tick_after(100);
    assert_eq!(told(&node, subscriber), ["expired bar"]);
}

#[test]
fn dv_132_overwrites_are_announced_as_by_the_server() {
    assert_replies_stream_and_events(include_str!("../data/overwrites-8.6.2.txt"), Version::Redis8);
}

#[test]
fn cm_34_lcs_announces_a_missing_key_although_the_other_has_the_wrong_type() {
    let mut node = Bench::formed(0);
    node.ask("RPUSH bar 1");
    node.ask("CONFIG SET notify-keyspace-events Km");
    let subscriber = node.connect(2);
    node.try_ask_as(subscriber, "PSUBSCRIBE __key*");
    assert!(node.ask("LCS bar {bar}2").is_error());
    let messages: Vec<String> = node.replies_to(subscriber).iter().map(ToString::to_string).collect();
    assert_eq!(messages, ["[pmessage __key* __keyspace@0__:{bar}2 keymiss]"]);
}

#[test]
fn dv_82_valkey_announces_a_hash_that_is_created_with_expired_fields_as_new() {
    let mut node = Bench::formed_as(0, Version::Valkey91);
    node.ask("CONFIG SET notify-keyspace-events KAn");
    let subscriber = node.connect(2);
    node.try_ask_as(subscriber, "PSUBSCRIBE __key*");
    node.ask("HSETEX bar EXAT 1 FIELDS 1 a 1");
    let messages: Vec<String> = node.replies_to(subscriber).iter().map(ToString::to_string).collect();
    let events = ["new", "hset", "hexpire", "hexpired", "del"];
    assert_eq!(messages, events.map(|event| format!("[pmessage __key* __keyspace@0__:bar {event}]")));
}
