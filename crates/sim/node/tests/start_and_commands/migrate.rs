//! MIGRATE on the source: what it says to the target, and what it makes of the answers.

use rcsim_node::exchange::{Exchange, ExchangeFailure, ExchangeStage, Exchanged};
use rcsim_node::{ClientInput, ClientOutput, ConnectionId, Effect, Input};
use rcsim_observe::reason::MigrateStage;
use rcsim_observe::{Event, NodeView};
use rcsim_protocol::{Command, Reply, Slot};

use super::commands::error;
use super::support::{Bench, IDS};

const READING: &str = "IOERR error or timeout reading to target instance";

fn exchange(node: &Bench) -> Exchange {
    let asked = node.effects.iter().find_map(|effect| match effect {
        Effect::Exchange(exchange) => Some(exchange.clone()),
        _ => None,
    });
    asked.expect("it talks to the target")
}

/// The names of the commands that the target is sent, with the key if there is one.
fn said(node: &Bench) -> Vec<String> {
    let words = |command: &rcsim_protocol::Command| {
        command
            .words()
            .take(3)
            .map(|word| String::from_utf8_lossy(word).into_owned())
            .collect::<Vec<_>>()
            .join(" ")
    };
    exchange(node).commands.iter().map(words).collect()
}

fn answer(node: &mut Bench, replies: &[&'static str], failure: Option<(ExchangeStage, bool)>) {
    let reply = |text: &&'static str| match text.strip_prefix('-') {
        Some(text) => Reply::error(text),
        None => Reply::simple(*text),
    };
    let failure = failure.map(|(stage, timed_out)| ExchangeFailure { stage, timed_out });
    let replies = replies.iter().map(reply).collect();
    node.input(Input::Exchanged(Exchanged { replies, failure }));
}

fn with_keys() -> Bench {
    let mut node = Bench::formed(0);
    for command in ["SET {06S}a 1", "SET {06S}b 2 PX 5000", "RPUSH {06S}c x y"] {
        node.ask(command);
    }
    node
}

#[test]
fn mg_4_keys_go_as_restore_asking_and_select_comes_first_on_a_new_connection() {
    let mut node = with_keys();
    assert_eq!(node.try_ask("MIGRATE 10.0.0.2 6379 {06S}a 0 500"), None, "MG-1: it waits");
    assert_eq!(said(&node), ["SELECT 0", "RESTORE-ASKING {06S}a 0"]);
    let first = exchange(&node);
    assert_eq!((first.open, first.timeout_ms), (Some(("10.0.0.2".to_owned(), Some(6379))), 500));
    let before = node.node.observed().offset().0;
    answer(&mut node, &["OK", "OK"], None);
    assert_eq!(node.replies(), [Reply::ok()]);
    assert_eq!(node.ask("EXISTS {06S}a"), Reply::Integer(0));
    assert_eq!(node.node.observed().offset().0 - before, 25, "MG-6: DEL {{06S}}a");
    node.now_ms += 1000;
    node.try_ask("MIGRATE 10.0.0.2 6379  0 0 REPLACE KEYS {06S}b {06S}none {06S}c");
    assert_eq!(
        said(&node),
        ["RESTORE-ASKING {06S}b 4000", "RESTORE-ASKING {06S}c 0"],
        "MG-3: the connection is kept"
    );
    let again = exchange(&node);
    assert_eq!((again.open, again.target, again.timeout_ms), (None, first.target, 1000), "MG-1: the default");
    assert_eq!(again.commands[0].word(4), Some(&b"REPLACE"[..]));
}

#[test]
fn mg_5_what_the_target_refused_stays_here() {
    let mut node = with_keys();
    node.try_ask("MIGRATE 10.0.0.2 6379  0 500 KEYS {06S}a {06S}b {06S}c");
    answer(&mut node, &["OK", "OK", "-BUSYKEY Target key name already exists.", "OK"], None);
    let refused = "ERR Target instance replied with error: BUSYKEY Target key name already exists.";
    assert_eq!(node.replies(), [error(refused)]);
    assert_eq!(node.ask("CLUSTER GETKEYSINSLOT 0 9").to_string(), "[{06S}b]");
    node.try_ask("MIGRATE 10.0.0.2 6379 {06S}b 0 500 COPY");
    assert_eq!(said(&node)[0], "SELECT 0", "after an error the selected database is unknown");
    answer(&mut node, &["OK", "OK"], None);
    assert_eq!(node.ask("EXISTS {06S}b"), Reply::Integer(1), "a copy");
}

#[test]
fn mg_8_mg_9_a_failure_is_tried_once_more_unless_it_was_the_time_or_something_was_heard() {
    let mut node = with_keys();
    node.try_ask("MIGRATE 10.0.0.2 6379 {06S}a 0 500");
    let first = exchange(&node).target;
    answer(&mut node, &[], Some((ExchangeStage::Write, false)));
    assert!(
        node.effects.iter().any(|effect| matches!(effect, Effect::CloseTarget(target) if *target == first))
    );
    assert!(exchange(&node).target != first && exchange(&node).open.is_some(), "on a new connection");
    answer(&mut node, &[], Some((ExchangeStage::Write, false)));
    assert_eq!(node.replies(), [error("IOERR error or timeout writing to target instance")]);
    node.try_ask("MIGRATE 10.0.0.2 6379 {06S}a 0 500");
    answer(&mut node, &[], Some((ExchangeStage::Connect, true)));
    assert_eq!(node.replies(), [error("IOERR error or timeout connecting to the client")]);
    node.try_ask("MIGRATE 10.0.0.2 6379  0 500 KEYS {06S}a {06S}b");
    answer(&mut node, &["OK", "OK"], Some((ExchangeStage::Read, false)));
    assert_eq!(node.replies(), [error(READING)]);
    assert_eq!(node.ask("EXISTS {06S}a {06S}b"), Reply::Integer(1), "MG-10: what was heard of counts");
    node.try_ask("MIGRATE 10.0.0.2 6379 {06S}b 0 500");
    answer(&mut node, &["OK"], Some((ExchangeStage::Read, true)));
    assert_eq!(node.replies(), [error(READING)]);
    assert_eq!(node.ask("EXISTS {06S}b"), Reply::Integer(1), "MG-10: it may be on both now");
}

#[test]
fn mg_2_words_that_make_no_sense() {
    let mut node = with_keys();
    let named = "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string";
    for (words, reply) in [
        ("{06S}none 0 100", Reply::simple("NOKEY")),
        (" 0 100 KEYS {06S}none", Reply::simple("NOKEY")),
        ("{06S}a 0 100 KEYS {06S}a", error(named)),
        ("{06S}a 0 100 FOO", error("ERR syntax error")),
        ("{06S}a 0 100 AUTH", error("ERR syntax error")),
        ("{06S}a x 100", error("ERR value is not an integer or out of range")),
        (" 0 100 KEYS {06S}a bar", error("CROSSSLOT Keys in request don't hash to the same slot")),
    ] {
        assert_eq!(node.ask(&format!("MIGRATE 10.0.0.2 6379 {words}")), reply, "{words}");
    }
}

#[test]
fn mg_2_an_expired_key_is_deleted() {
    let mut node = with_keys();
    node.ask("DEBUG SET-ACTIVE-EXPIRE 0");
    node.tick_after(6000);
    let before = node.node.observed().offset();
    assert_eq!(node.ask("CLUSTER COUNTKEYSINSLOT 0"), Reply::Integer(3));
    assert_eq!(node.ask("MIGRATE 10.0.0.2 6379 {06S}b 0 100"), Reply::simple("NOKEY"));
    assert_eq!(node.ask("CLUSTER COUNTKEYSINSLOT 0"), Reply::Integer(2));
    assert_eq!(node.node.observed().offset(), before.plus(Command::new(["DEL", "{06S}b"]).resp_len()));
}

#[test]
fn mg_1_a_transaction_goes_on_when_the_other_node_has_answered() {
    let mut node = with_keys();
    let move_a = "MIGRATE 10.0.0.2 6379 {06S}a 0 100";
    let move_b = "MIGRATE 10.0.0.2 6379 {06S}b 0 100";
    for command in
        ["MULTI", "INCR {06S}d", move_a, "MIGRATE 10.0.0.2 6379 {06S}x 0 100", move_b, "INCR {06S}d"]
    {
        node.ask(command);
    }
    let before = node.node.observed().offset();
    assert_eq!(node.try_ask("EXEC"), None);
    assert_eq!(said(&node), ["SELECT 0", "RESTORE-ASKING {06S}a 0"]);
    answer(&mut node, &["OK", "OK"], None);
    assert_eq!(node.replies(), [], "the second one waits");
    assert_eq!(said(&node)[0].split(' ').nth(1), Some("{06S}b"));
    assert_eq!(node.node.observed().offset(), before, "RP-3: a transaction is propagated whole");
    answer(&mut node, &["-BUSYKEY Target key name already exists."], None);
    let refused = "-ERR Target instance replied with error: BUSYKEY Target key name already exists.";
    assert_eq!(node.replies()[0].to_string(), format!("[1 OK NOKEY {refused} 2]"));
    assert_eq!(node.ask("EXISTS {06S}a {06S}b"), Reply::Integer(1));
    let written: [&[&str]; 5] =
        [&["MULTI"], &["INCR", "{06S}d"], &["DEL", "{06S}a"], &["INCR", "{06S}d"], &["EXEC"]];
    let length: u64 = written.iter().map(|words| Command::new(*words).resp_len()).sum();
    assert_eq!(node.node.observed().offset(), before.plus(length), "MG-6");
}

#[test]
fn mg_1_a_script_goes_on_when_the_other_node_has_answered() {
    let mut node = with_keys();
    let script = "local count, random = redis.call('incr', KEYS[1]), math.random(1000)
        local moved = redis.call('migrate', '10.0.0.2', 6379, KEYS[1], 0, 500)
        local refused = redis.pcall('migrate', '10.0.0.2', 6379, KEYS[2], 0, 500)
        return {count, moved, refused.err, redis.call('exists', KEYS[1]), random}";
    let command = Command::new(["EVAL", script, "2", "{06S}a", "{06S}b"]);
    node.input(Input::Client(ConnectionId(1), ClientInput::Command(command)));
    assert_eq!(
        (said(&node), node.replies()),
        (vec!["SELECT 0".to_owned(), "RESTORE-ASKING {06S}a 0".to_owned()], vec![])
    );
    answer(&mut node, &["OK", "OK"], None);
    assert!(
        said(&node)[0].starts_with("RESTORE-ASKING {06S}b") && node.replies().is_empty(),
        "it waits again"
    );
    answer(&mut node, &["-BUSYKEY There"], None);
    let refused = "ERR Target instance replied with error: BUSYKEY There";
    assert_eq!(node.replies()[0].to_string(), format!("[2 OK {refused} 0 397]"));
    assert_eq!(node.ask("EXISTS {06S}a {06S}b"), Reply::Integer(1), "each command ran once");
}

#[test]
fn mg_3_a_connection_is_closed_after_ten_seconds_without_use() {
    let mut node = with_keys();
    node.try_ask("MIGRATE 10.0.0.2 6379 {06S}a 0 500 AUTH2 me secret");
    assert_eq!(said(&node), ["AUTH me secret", "SELECT 0", "RESTORE-ASKING {06S}a 0"]);
    answer(&mut node, &["OK", "OK", "OK"], None);
    let closed_after = (0..200).position(|_| {
        node.tick_after(100);
        node.effects.iter().any(|effect| matches!(effect, Effect::CloseTarget(_)))
    });
    assert!(matches!(closed_after, Some(99..=109)), "{closed_after:?}");
}

#[test]
fn rd_7_an_open_slot_does_not_turn_migrate_away() {
    let mut node = with_keys();
    let other = IDS[1];
    node.ask(&format!("CLUSTER SETSLOT 0 MIGRATING {other}"));
    assert_eq!(node.ask("MIGRATE 10.0.0.2 6379 {06S}none 0 100"), Reply::simple("NOKEY"));
    assert!(node.ask("GET {06S}none").to_string().starts_with("-ASK 0"));
    assert!(node.ask("MIGRATE 10.0.0.2 6379 foo 0 100").to_string().starts_with("-MOVED 12182"));
}

/// While it waits, nothing of the turn is done; afterwards come the commands behind it.
#[test]
fn mg_1_commands_of_others_that_were_postponed_wait_for_it() {
    let mut node = with_keys();
    let other = node.connect(2);
    node.ask("CLIENT PAUSE 100 WRITE");
    assert_eq!(node.try_ask("MIGRATE 10.0.0.2 6379 {06S}a 0 500"), None);
    assert_eq!(node.try_ask("GET {06S}b"), None);
    assert_eq!(node.try_ask_as(other, "SET {06S}d 1"), None);
    node.tick_after(101);
    assert_eq!(said(&node).len(), 2);
    assert!(!node.effects.iter().any(|effect| matches!(effect, Effect::Client(..))));
    answer(&mut node, &["OK", "OK"], None);
    assert_eq!(node.replies(), [Reply::ok(), Reply::bulk("2")]);
    assert_eq!(node.replies_to(other), [Reply::ok()]);
    let to = |effect: &Effect| match effect {
        Effect::Client(to, ClientOutput::Reply(_)) => Some(*to),
        _ => None,
    };
    let order: Vec<ConnectionId> = node.effects.iter().filter_map(to).collect();
    assert_eq!(order, [ConnectionId(1), ConnectionId(1), other]);
}

/// Shown by a server of 7.0.15: a target without a password refuses AUTH and takes the key, which stays here as well.
#[test]
fn mg_5_behind_a_refused_auth_no_key_counts_as_taken() {
    let mut node = with_keys();
    node.try_ask("MIGRATE 10.0.0.2 6379 {06S}a 0 500 AUTH secret");
    answer(&mut node, &["-ERR AUTH <password> called", "OK", "OK"], None);
    let refused = "ERR Target instance replied with error: ERR AUTH <password> called";
    assert_eq!(node.replies(), [error(refused)]);
    assert_eq!(node.ask("EXISTS {06S}a"), Reply::Integer(1), "MG-10: it is on both now");
}

#[test]
fn mg_5_what_the_target_said_is_told_even_if_it_closed_the_connection_then() {
    let mut node = with_keys();
    node.try_ask("MIGRATE 10.0.0.2 6379  0 500 KEYS {06S}a {06S}c");
    answer(
        &mut node,
        &["OK", "-BUSYKEY Target key name already exists."],
        Some((ExchangeStage::Read, false)),
    );
    let refused = "ERR Target instance replied with error: BUSYKEY Target key name already exists.";
    assert_eq!(node.replies(), [error(refused)]);
    assert!(node.effects.iter().any(|effect| matches!(effect, Effect::CloseTarget(_))));
}

#[test]
fn mg_2_what_has_expired_before_a_second_try_is_not_sent_again() {
    let mut node = with_keys();
    node.try_ask("MIGRATE 10.0.0.2 6379  0 500 KEYS {06S}b {06S}a");
    node.now_ms += 6000;
    answer(&mut node, &[], Some((ExchangeStage::Write, false)));
    assert_eq!(said(&node), ["SELECT 0", "RESTORE-ASKING {06S}a 0"]);
    answer(&mut node, &["OK", "OK"], None);
    assert_eq!(
        node.ask("EXISTS {06S}a {06S}c"),
        Reply::Integer(1),
        "the answer was for the key that was sent"
    );
}

#[test]
fn mg_5_mg_8_what_became_of_the_keys_is_told() {
    let slot = Slot::new(0).expect("a slot");
    let mut node = with_keys();
    node.try_ask("MIGRATE 10.0.0.2 6379  0 500 KEYS {06S}a {06S}b {06S}c");
    answer(&mut node, &["OK", "OK", "-BUSYKEY"], Some((ExchangeStage::Read, true)));
    let stage = MigrateStage::Read;
    let timed_out = true;
    assert!(node.told(&Event::KeysMigrated { slot, left: 1, stay: 2 }));
    assert!(node.told(&Event::MigrateFailed { slot, stage, timed_out, unsure: 1 }));
    node.try_ask("MIGRATE 10.0.0.2 6379 {06S}c 0 500 COPY");
    answer(&mut node, &["OK", "OK"], None);
    assert!(node.told(&Event::KeysMigrated { slot, left: 0, stay: 1 }));
    let mut target = Bench::formed(1);
    target.ask(&format!("CLUSTER SETSLOT 0 IMPORTING {}", IDS[0]));
    assert!(target.ask("RESTORE-ASKING {06S}a 0 nonsense").is_error());
    assert!(!target.told(&Event::KeyArrived { slot }));
    let mut source = with_keys();
    source.try_ask("MIGRATE 10.0.0.2 6379 {06S}a 0 500");
    let sent = exchange(&source).commands.pop().expect("RESTORE-ASKING");
    target.input(Input::Client(ConnectionId(1), ClientInput::Command(sent)));
    assert_eq!(target.replies(), [Reply::ok()]);
    assert!(target.told(&Event::KeyArrived { slot }));
}

#[test]
fn mg_3_a_target_is_opened_by_the_host_as_it_was_given_and_the_number_its_port_begins_with() {
    let mut node = with_keys();
    // Each was tried with a real server.
    for (port, number) in [
        ("6380", Some(6380)),
        ("+6380x", Some(6380)),
        ("x", Some(0)),
        ("410021", Some(41002)),
        ("70000", Some(4464)),
        ("65536", Some(0)),
        ("4295008298", Some(41002)),
        ("-9223372036854775808", Some(0)),
        ("-1", None),
        ("-24534", None),
        ("2147483648", None),
        ("9223372036854775807", None),
        ("18446744073709592618", None),
    ] {
        node.try_ask(&format!("MIGRATE redis-node-2 {port} {{06S}}a 0 500"));
        assert_eq!(exchange(&node).open, Some(("redis-node-2".to_owned(), number)), "{port}");
        answer(&mut node, &[], Some((ExchangeStage::Connect, false)));
        assert_eq!(node.replies(), [error("IOERR error or timeout connecting to the client")], "{port}");
    }
}
