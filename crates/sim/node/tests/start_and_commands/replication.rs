//! A master with a replica on a bench: snapshots, the stream, limits, WAIT.

use rcsim_node::replication::{Feed, SOCKET_ROOM};
use rcsim_node::{ClientInput, ClientOutput, ConnectionId, DiskStep, Effect, Input, Work};
use rcsim_protocol::{Command, Reply};

use super::support::{Bench, IDS};

pub(super) const REPLICA: ConnectionId = ConnectionId(9);

fn say(bench: &mut Bench, text: &str) {
    let command = Command::new(text.split(' '));
    bench.input(Input::Client(REPLICA, ClientInput::Command(command)));
}

pub(super) fn greet(bench: &mut Bench) {
    let remote = "127.0.0.1:40001".parse().expect("an address");
    bench.input(Input::Client(REPLICA, ClientInput::Opened { remote }));
    say(bench, "REPLCONF listening-port 22175");
    say(bench, "REPLCONF capa eof");
    say(bench, "PSYNC ? -1");
}

fn state(bench: &mut Bench) -> String {
    let info = bench.ask("INFO replication").to_string();
    let line = info.lines().find(|line| line.starts_with("slave0:")).unwrap_or_default().to_owned();
    line.split("state=").nth(1).and_then(|rest| rest.split(',').next()).unwrap_or_default().to_owned()
}

fn feeds(bench: &Bench) -> Vec<Feed> {
    let feed = |effect: &Effect| match effect {
        Effect::Client(REPLICA, ClientOutput::Feed(feed)) => Some(feed.clone()),
        _ => None,
    };
    bench.effects.iter().filter_map(feed).collect()
}

fn child(bench: &Bench) -> Option<(u32, Work)> {
    bench.effects.iter().find_map(|effect| match effect {
        Effect::Child { child, work } => Some((*child, *work)),
        _ => None,
    })
}

/// Ticks until the child is forked; says what it is to do.
fn wait_for_child(bench: &mut Bench) -> (u32, Work) {
    for _ in 0..200 {
        if let Some(work) = child(bench) {
            return work;
        }
        bench.tick_after(100);
    }
    panic!("no child was forked in 20 s");
}

pub(super) fn sends_stream(bench: &Bench) -> bool {
    feeds(bench).iter().any(|feed| matches!(feed, Feed::Stream(_)))
}

#[test]
fn rp_18_rp_20_a_streamed_snapshot_and_the_stream_after_the_first_ack() {
    let mut master = Bench::formed(0);
    master.ask("CONFIG SET repl-diskless-sync-delay 1");
    let start_ms = master.now_ms;
    greet(&mut master);
    assert_eq!(state(&mut master), "wait_bgsave");
    let (number, work) = wait_for_child(&mut master);
    assert!((1_000..=2_100).contains(&(master.now_ms - start_ms)), "RP-18: after the delay of 1 s");
    let offset = master.effects.iter().find_map(|effect| match effect {
        Effect::Client(REPLICA, ClientOutput::Reply(Reply::Simple(text))) => {
            text.split(' ').nth(2).map(str::to_owned)
        }
        _ => None,
    });
    let offset: i64 = offset.and_then(|text| text.parse().ok()).expect("FULLRESYNC with an offset");
    assert!(offset >= 280 && (offset - 280) % 14 == 0, "only PINGs came since: {offset}");
    assert!(master.effects.iter().any(|it| matches!(it, Effect::Fork { .. })));
    assert_eq!(master.ask("SET bar 1"), Reply::ok());
    assert!(!sends_stream(&master), "the stream is kept meanwhile");
    master.input(Input::Child { child: number, work });
    assert!(matches!(feeds(&master).as_slice(), [Feed::Bulk(piece)] if piece.is_last()));
    assert_eq!(state(&mut master), "wait_bgsave", "the child is reaped by the timer");
    master.tick_after(100);
    assert_eq!(state(&mut master), "online");
    master.tick_after(100);
    assert!(!sends_stream(&master), "RP-20: not before the first ACK");
    say(&mut master, "REPLCONF ACK 280");
    let feeds = feeds(&master);
    let [Feed::Stream(chunk)] = feeds.as_slice() else { panic!("one piece, not {feeds:?}") };
    let words: Vec<String> = chunk.commands.iter().map(Command::to_string).collect();
    assert_eq!(words, ["SELECT 0", "SET bar 1"], "RP-3");
}

#[test]
fn rp_20_a_file_goes_out_when_it_is_complete_and_the_stream_right_behind() {
    let mut master = Bench::formed(0);
    master.ask("CONFIG SET repl-diskless-sync no");
    greet(&mut master);
    let steps = master.serve_disk(None);
    assert!(steps.iter().any(|step| is_named(step, "dump.rdb")), "it is the snapshot of the host: {steps:?}");
    master.ask("SET bar 1");
    assert!(feeds(&master).is_empty());
    master.tick_after(100);
    let feeds = feeds(&master);
    assert!(matches!(feeds.as_slice(), [Feed::Bulk(_), Feed::Stream(_)]), "{feeds:?}");
    assert_eq!(state(&mut master), "online");
}

/// Whether a file gets this name.
pub(super) fn is_named(step: &DiskStep, name: &str) -> bool {
    matches!(step, DiskStep::Rename { to, .. } if to == name)
}

#[test]
fn rp_18_a_waiting_replica_gets_an_empty_line_per_second() {
    let mut master = Bench::formed(0);
    greet(&mut master);
    let lines = (0..30).map(|_| {
        master.tick_after(100);
        feeds(&master).iter().filter(|feed| matches!(feed, Feed::KeepAlive)).count()
    });
    assert_eq!(lines.sum::<usize>(), 3);
}

#[test]
fn rp_22_a_replica_whose_socket_takes_nothing_is_dropped_at_the_hard_limit() {
    let mut master = Bench::formed(0);
    master.ask("CONFIG SET repl-backlog-size 16384");
    let limits = ["CONFIG", "SET", "client-output-buffer-limit", "slave 1mb 0 0"];
    master.input(Input::Client(ConnectionId(1), ClientInput::Command(Command::new(limits))));
    let remote = "127.0.0.1:40001".parse().expect("an address");
    master.node.boot_with_synced_replica(REPLICA, remote, 22175);
    let big = "v".repeat(256 * 1024);
    let closed = |bench: &Bench| {
        bench.effects.iter().any(|it| matches!(it, Effect::Client(REPLICA, ClientOutput::Close)))
    };
    for _ in 0..SOCKET_ROOM / (256 * 1024) {
        master.ask(&format!("SET bar {big}"));
        assert!(sends_stream(&master) && !closed(&master));
    }
    let asked = |it: &Effect| matches!(it, Effect::Client(REPLICA, ClientOutput::TellWhenWritable));
    assert!(master.effects.iter().any(asked), "the socket is full");
    for _ in 0..3 {
        master.ask(&format!("SET bar {big}"));
        assert!(!sends_stream(&master) && !closed(&master));
    }
    master.ask(&format!("SET bar {big}"));
    assert!(closed(&master));
}

fn with_replica() -> Bench {
    let mut master = Bench::formed(0);
    let remote = "127.0.0.1:40001".parse().expect("an address");
    master.node.boot_with_synced_replica(REPLICA, remote, 22175);
    master
}

/// What a replica gets of the stream, command by command.
pub(super) fn streamed(bench: &Bench) -> Vec<String> {
    super::data::stream(bench, REPLICA)
}

#[test]
fn rp_24_wait_asks_the_replicas_and_ends_when_enough_have_acknowledged() {
    let mut master = with_replica();
    assert_eq!(master.ask("WAIT 0 0"), Reply::Integer(1), "nothing was written");
    master.ask("SET bar 1");
    let behind = 280 + Command::new(["SET", "bar", "1"]).resp_len() as i64;
    assert_eq!(master.try_ask("WAIT 1 0"), None);
    assert_eq!(streamed(&master), ["REPLCONF GETACK *"]);
    assert_eq!(master.try_ask("GET bar"), None, "what comes behind WAIT waits, too");
    say(&mut master, &format!("REPLCONF ACK {}", behind - 1));
    assert_eq!(master.replies(), []);
    say(&mut master, &format!("REPLCONF ACK {behind}"));
    assert_eq!(master.replies(), [Reply::Integer(1), Reply::bulk("1")]);
    assert_eq!(master.try_ask("WAIT 1 0"), None, "GETACK stands before the GET, and is not acknowledged yet");
}

#[test]
fn rp_24_wait_ends_with_what_there_is_when_its_time_is_over() {
    let mut master = with_replica();
    master.ask("SET bar 1");
    assert_eq!(master.try_ask("WAIT 1 250"), None);
    for _ in 0..2 {
        master.tick_after(100);
        assert_eq!(master.replies(), []);
    }
    master.tick_after(100);
    assert_eq!(master.replies(), [Reply::Integer(0)]);
    master.ask("MULTI");
    master.ask("WAIT 1 0");
    assert_eq!(master.ask("EXEC"), Reply::Array(vec![Reply::Integer(0)]), "no waiting inside MULTI");
}

#[test]
fn rp_24_wait_wants_two_numbers_and_a_master() {
    let mut master = with_replica();
    for (asked, error) in [
        ("WAIT x 0", "ERR value is not an integer or out of range"),
        ("WAIT 0 x", "ERR timeout is not an integer or out of range"),
        ("WAIT 0 -1", "ERR timeout is negative"),
        ("WAIT 0 99999999999999999999", "ERR timeout is not an integer or out of range"),
    ] {
        assert_eq!(master.ask(asked), Reply::error(error), "{asked}");
    }
    let mut replica = Bench::formed(5);
    assert!(replica.ask("WAIT 0 0").to_string().contains("WAIT cannot be used with replica instances."));
}

#[test]
fn rp_24_a_time_that_is_too_long_for_the_counter_never_comes() {
    let mut master = with_replica();
    assert_eq!(master.try_ask("WAIT 2 9223372036854775807"), None);
    for _ in 0..100 {
        master.tick_after(100);
        assert!(master.replies().is_empty());
    }
}

#[test]
fn rp_22_a_replica_that_asks_for_something_that_has_a_reply_is_dropped() {
    let closed = |it: &Effect| matches!(it, Effect::Client(REPLICA, ClientOutput::Close));
    let replied = |it: &Effect| matches!(it, Effect::Client(REPLICA, ClientOutput::Reply(_)));
    let silent = ["REPLCONF ACK 280", "REPLCONF GETACK *", "PSYNC ? -1", "CLIENT REPLY OFF"];
    let told = ["PING", "GET bar", "SET bar 1", "NOSUCH", "MULTI", "CLIENT ID", "SUBSCRIBE a", "QUIT"];
    for (command, is_closed) in silent.map(|it| (it, false)).into_iter().chain(told.map(|it| (it, true))) {
        let mut master = with_replica();
        say(&mut master, command);
        assert_eq!(master.effects.iter().any(closed), is_closed, "{command}");
        assert!(!master.effects.iter().any(replied), "{command}");
    }
}

#[test]
fn rp_19_a_file_that_no_replica_waits_for_is_finished_only_for_the_sake_of_save_points() {
    for (points, finished) in [("3600 1", true), ("", false)] {
        let mut master = Bench::formed(0);
        master.ask("CONFIG SET repl-diskless-sync no");
        master.ask_words(&["CONFIG", "SET", "save", points]);
        greet(&mut master);
        master.input(Input::Client(REPLICA, ClientInput::Closed));
        master.tick_after(100);
        assert_eq!(master.info("rdb_bgsave_in_progress"), u8::from(finished).to_string());
    }
}

#[test]
fn rp_24_getack_waits_for_the_end_of_a_pause() {
    let mut master = with_replica();
    master.ask("SET bar 1");
    master.ask("CLIENT PAUSE 1000 WRITE");
    assert_eq!(master.try_ask("WAIT 1 0"), None);
    assert_eq!(streamed(&master), [""; 0]);
    let asked_after_ms = (1..20).map(|tick| tick * 100).find(|_| {
        master.tick_after(100);
        streamed(&master).contains(&"REPLCONF GETACK *".to_owned())
    });
    assert_eq!(asked_after_ms, Some(1_100));
}

#[test]
fn rd_19_a_client_in_wait_is_disconnected_when_the_node_becomes_a_replica() {
    let mut master = with_replica();
    let operator = master.connect(2);
    assert_eq!(master.try_ask("WAIT 2 0"), None);
    master.ask_as(operator, "CLUSTER FLUSHSLOTS");
    master.ask_as(operator, &format!("CLUSTER REPLICATE {}", IDS[1]));
    let text = "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";
    assert_eq!(master.replies(), [Reply::error(text)]);
    let closed = |it: &Effect| matches!(it, Effect::Client(ConnectionId(1), ClientOutput::Close));
    assert!(master.effects.iter().any(closed));
}
