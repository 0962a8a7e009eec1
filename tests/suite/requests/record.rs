//! The record against what a client has sent and received.
//!
//! The oracle pairs nothing: it sends the commands one at a time, and takes what arrives until the connection is silent.

use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use rcsim::binaries::Servers;
use rcsim_observe::{RequestEnd, RequestSubject};
use rcsim_protocol::{Reply, RespVersion};

use super::{Client, all_binaries};

const PIECES: &[&str] = &[
    "INCR b",
    "GET b",
    "GET c",
    "SET b 5 NX",
    "DEL b {b}list",
    "LPUSH b x",
    "RPUSH {b}list message",
    "LRANGE {b}list 0 2",
    "BLPOP {b}list 0.001",
    "PING",
    "EVAL return(redis.call(ARGV[1],KEYS[1])) 1 b INCR",
    "EVAL return(redis.call(ARGV[1],KEYS[1])) 1 b GET",
    "MULTI; INCR b; GET b; EXEC",
    "MULTI; INCR b; GET c; EXEC",
    "MULTI; INCR b; DISCARD",
    "WATCH b",
    "HELLO 3",
    "HELLO 3; SUBSCRIBE one; PUBLISH one x; INCR b",
    "HELLO 3; CLIENT TRACKING ON; GET b; INCR b; GET b",
    "HELLO 9",
    "RESET",
    "SUBSCRIBE one two",
    "SUBSCRIBE",
    "PSUBSCRIBE o*",
    "SSUBSCRIBE b",
    "SSUBSCRIBE c",
    "UNSUBSCRIBE",
    "UNSUBSCRIBE; UNSUBSCRIBE two three",
    "PUNSUBSCRIBE; SUNSUBSCRIBE",
    "RESET; CLIENT REPLY SKIP; INCR b",
    "RESET; CLIENT REPLY OFF; GET b; CLIENT REPLY ON",
];

/// Without what differs between two runs: the client's ID, and the order in which channels are left.
fn text(reply: &Reply) -> String {
    let text = reply.clone().as_received(RespVersion::Resp2).to_string();
    match text.split(' ').collect::<Vec<_>>()[..] {
        ["[server", ..] => "[server".to_owned(),
        ["[unsubscribe", _, count] => format!("[unsubscribe {count}"),
        _ => text,
    }
}

fn is_message(reply: &Reply) -> bool {
    matches!(reply, Reply::Push(items) if !items[0].to_string().ends_with("subscribe"))
}

fn check(commands: &[&str], batch: usize, servers: Option<&Servers>) {
    let mut slow = Client::new("", servers);
    let mut fast = Client::new("", servers);
    let one = slow.connect("n1");
    let other = fast.connect("n1");
    commands.chunks(batch).for_each(|batch| {
        fast.write(other, &batch.join("; "));
        fast.cluster.step();
    });
    let received = fast.read(other, 2_000);
    let log = fast.log();
    let pushes =
        log.all().iter().filter(|it| it.subject == RequestSubject::Push).filter_map(|it| it.received());
    assert_eq!(
        Vec::from_iter(pushes.map(text)),
        Vec::from_iter(received.iter().filter(|it| is_message(it)).map(text))
    );
    let logged = Vec::from_iter(log.all().iter().filter(|it| it.command().is_some()));
    assert_eq!(Vec::from_iter(logged.iter().map(|it| it.command().unwrap().to_string())), commands);
    let data = |client: &mut Client| {
        ["b", "{b}list"].map(|key| client.cluster.command("n1", ["DUMP", key]).unwrap())
    };
    let may_be_unknown = servers.is_some() || commands.contains(&"CLIENT REPLY SKIP");
    for (command, request) in commands.iter().zip(logged) {
        let before = data(&mut slow);
        slow.write(one, command);
        let replies = slow.read(one, if command.starts_with("BLPOP") { 150 } else { 30 });
        let reply = replies.iter().rfind(|reply| !is_message(reply));
        assert_eq!(request.received().map(text), reply.map(text), "{request:?}");
        assert_eq!(request.end, if reply.is_some() { RequestEnd::Answered } else { RequestEnd::NoReplyDue });
        assert!(request.ended_ns >= Some(request.sent_ns), "{request:?}");
        let has_changed = before != data(&mut slow);
        assert!(request.has_changed_data.map_or(may_be_unknown, |it| it == has_changed), "{request:?}");
        let keys = command.split(' ').filter(|word| ["b", "c", "{b}list"].contains(word)).map(str::as_bytes);
        assert!(request.keys().eq(keys), "{request:?}");
    }
}

fn check_cases(cases: u32, servers: Option<&Servers>) {
    let conversations = (prop::collection::vec(prop::sample::select(PIECES), 1..12), 1..20_usize);
    let mut runner =
        TestRunner::new(ProptestConfig { cases, failure_persistence: None, ..ProptestConfig::default() });
    let holds = |(pieces, batch): (Vec<&str>, usize)| {
        check(&Vec::from_iter(pieces.iter().flat_map(|it| it.split("; "))), batch, servers);
        Ok(())
    };
    runner.run(&conversations, holds).unwrap();
}

#[test]
#[ignore = "slow"]
fn the_record_has_what_the_client_sent_and_received() {
    check_cases(200, None);
}

#[test]
#[ignore = "needs server binaries"]
fn the_record_has_the_same_with_binaries() {
    let commands = Vec::from_iter(PIECES.iter().chain(PIECES.iter().rev()).flat_map(|it| it.split("; ")));
    all_binaries().iter().for_each(|servers| check(&commands, 7, Some(servers)));
}

#[test]
fn a_long_command_or_reply_keeps_its_beginning_and_its_keys() {
    let mut client = Client::new("", None);
    client.ask("n1", &format!("RPUSH b{}; LRANGE b 0 -1", format!(" {}", "é".repeat(100)).repeat(50)));
    let log = client.log();
    for text in [log.all()[0].command().unwrap().to_string(), log.all()[1].received().unwrap().to_string()] {
        assert!(text.len() < 400 && text.contains("é… …"), "{text}");
    }
    assert!(log.all()[0].keys().eq([b"b"]));
}

#[test]
fn each_attempt_follows_the_last_also_if_it_never_leaves() {
    for (name, commands) in [("INCR", "INCR b"), ("EXEC", "MULTI; INCR b; EXEC")] {
        let reset = |nth| {
            format!(r#"{{ "when": {{ "command": "{name}", "nth": {nth} }}, "reset-connection": true }}"#)
        };
        let mut client = Client::new(&[reset(1), reset(2)].join(", "), None);
        (0..3).for_each(|_| _ = client.ask("n1", commands));
        let log = client.log();
        let attempts =
            Vec::from_iter(log.all().iter().filter(|it| it.command().is_some_and(|it| it.is(0, name))));
        let previous = Vec::from_iter(attempts.iter().map(|it| it.previous_attempt()));
        assert_eq!(previous, [None, Some(attempts[0].number), Some(attempts[1].number)], "{name}");
    }
}

#[test]
fn a_script_is_resent_by_its_text_after_its_hash() {
    let sha = "930269f31393d0be681588b6ab08dccee7d6bb67";
    for (script, is_resend) in [("return(1)", true), ("return(2)", false)] {
        let mut client =
            Client::new(r#"{ "when": { "command": "EVALSHA" }, "reset-connection": true }"#, None);
        client.ask("n1", &format!("EVALSHA {sha} 1 b"));
        client.ask("n1", &format!("EVAL {script} 1 b"));
        assert_eq!(client.log().all().back().unwrap().previous_attempt().is_some(), is_resend, "{script}");
    }
}
