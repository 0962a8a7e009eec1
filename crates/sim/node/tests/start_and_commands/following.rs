//! A replica with its master on a bench: the data set that it is sent, the stream behind it, and what it says to it.

use std::sync::Arc;

use rcsim_node::keyspace::{DatabaseId, KeyEntry, Keyspace, Value};
use rcsim_node::replication::{BulkPiece, Feed, Snapshot, StreamChunk};
use rcsim_node::{DiskStep, Effect, Input, MasterInput};
use rcsim_protocol::{Command, Offset, ReplicationId, Reply};

use super::replication::{REPLICA, is_named, sends_stream};
use super::support::Bench;

fn snapshot(streamed: bool, offset: i64) -> Arc<Snapshot> {
    let mut keyspace = Keyspace::default();
    let value = Value::String(b"new"[..].into());
    keyspace.insert(b"bar", KeyEntry { value, expires_at_ms: None });
    Arc::new(Snapshot { offset: Offset(offset), keys: 1, streamed, ..snapshot_with(keyspace) })
}

/// The streamed data set that [`in_transfer`] was promised, without a count of its keys.
pub(super) fn snapshot_with(keyspace: Keyspace) -> Snapshot {
    Snapshot {
        database: DatabaseId::FIRST,
        imports: Vec::new(),
        made_by: rcsim_protocol::Version::Redis70,
        written_as: Default::default(),
        id: ReplicationId([3; 5]),
        offset: Offset(1000),
        keyspace,
        length: 1000,
        keys: 0,
        streamed: true,
        created_s: 0,
        open_slots: String::new(),
    }
}

pub(super) fn from_master(bench: &mut Bench, feed: Feed) {
    bench.input(Input::Master(MasterInput::Feed(feed)));
}

/// The link to the master comes up; the master answers the handshake, and then says `more`.
fn shake_hands(replica: &mut Bench, more: &[&str]) {
    replica.input(Input::Master(MasterInput::Connected));
    for reply in ["PONG", "OK", "OK"].iter().chain(more) {
        replica.input(Input::Master(MasterInput::Reply(Reply::simple((*reply).to_owned()))));
    }
}

/// A replica that lost its master and was promised a whole data set by it.
pub(super) fn in_transfer() -> Bench {
    let mut replica = Bench::formed(5);
    replica.ask("READONLY");
    begin_transfer(&mut replica);
    replica
}

/// The same, done to a replica.
pub(super) fn begin_transfer(replica: &mut Bench) {
    replica.input(Input::Master(MasterInput::Closed));
    let id = ReplicationId([3; 5]);
    shake_hands(replica, &[&format!("FULLRESYNC {id} 1000")]);
}

pub(super) fn bulk(streamed: bool, bytes: u64, received: u64) -> Feed {
    Feed::Bulk(Arc::new(BulkPiece { snapshot: snapshot(streamed, 1000), bytes, received }))
}

pub(super) fn loading(bench: &Bench) -> Option<u32> {
    bench.effects.iter().find_map(|effect| match effect {
        Effect::Load { load, .. } => Some(*load),
        _ => None,
    })
}

fn acks(bench: &Bench) -> Vec<String> {
    let sent = |effect: &Effect| match effect {
        Effect::SendMaster(command) => Some(command.to_string()),
        _ => None,
    };
    bench.effects.iter().filter_map(sent).collect()
}

pub(super) fn stream(commands: &[&str]) -> Feed {
    let commands: Vec<Command> = commands.iter().map(|text| Command::new(text.split(' '))).collect();
    let bytes = commands.iter().map(Command::resp_len).sum();
    Feed::Stream(Arc::new(StreamChunk { commands, bytes }))
}

#[test]
fn rp_21_the_old_data_is_served_until_the_snapshot_is_complete_and_then_comes_loading() {
    let mut replica = in_transfer();
    let role = |replica: &mut Bench| replica.ask("ROLE").to_string();
    from_master(&mut replica, bulk(true, 400, 400));
    assert!(role(&mut replica).contains("sync"));
    assert_eq!(replica.ask("GET bar"), Reply::Null, "the old data");
    let info = replica.ask("INFO replication").to_string();
    assert!(info.contains("slave_repl_offset:280"), "the old place in the stream is kept: {info}");
    assert!(info.contains("master_sync_read_bytes:400\r\nmaster_sync_left_bytes:-400"), "{info}");
    from_master(&mut replica, bulk(true, 600, 1000));
    assert_eq!(loading(&replica), None, "the file is put in its place before");
    let steps = replica.serve_disk(None);
    assert!(steps.iter().any(|step| is_named(step, "dump.rdb")), "{steps:?}");
    let load = loading(&replica).expect("all is there");
    assert!(replica.ask("GET bar").to_string().contains("LOADING"));
    replica.input(Input::Loaded { load: load + 1 });
    assert!(replica.ask("GET bar").to_string().contains("LOADING"), "not this one");
    replica.input(Input::Loaded { load });
    assert_eq!(acks(&replica), ["REPLCONF ACK 1000"], "RP-20");
    assert_eq!(replica.ask("GET bar"), Reply::bulk("new"));
    assert!(role(&mut replica).contains("connected 1000"));
}

/// The name of the stream that the snapshots of this file have, or another one.
fn swapping(stream: &str) -> Bench {
    let mut replica = Bench::formed(5);
    replica.ask("CONFIG SET repl-diskless-load swapdb");
    replica.ask("READONLY");
    replica.input(Input::Master(MasterInput::Closed));
    shake_hands(&mut replica, &[&format!("FULLRESYNC {stream} 1000")]);
    from_master(&mut replica, bulk(true, 400, 400));
    replica
}

#[test]
fn cf_21_data_of_the_same_stream_are_loaded_beside_the_old_which_are_served() {
    let stream = Bench::formed(5).info("master_replid");
    let mut replica = swapping(&stream);
    let flags = |replica: &mut Bench| (replica.info("loading"), replica.info("async_loading"));
    assert_eq!(flags(&mut replica), ("0".to_owned(), "1".to_owned()));
    assert_eq!(replica.ask("GET bar"), Reply::Null, "the old data");
    let refused = ["CLUSTER FAILOVER", "BGSAVE", "SAVE", "BGREWRITEAOF", "CLUSTER ADDSLOTS 1"];
    for command in refused {
        assert!(replica.ask(command).to_string().starts_with("-LOADING"), "{command}");
    }
    from_master(&mut replica, bulk(true, 600, 1000));
    let load = loading(&replica).expect("all is there");
    assert_eq!(replica.ask("GET bar"), Reply::Null, "still the old data");
    replica.input(Input::Loaded { load });
    assert_eq!(replica.ask("GET bar"), Reply::bulk("new"));
    assert_eq!(flags(&mut replica), ("0".to_owned(), "0".to_owned()));
}

#[test]
fn cf_21_data_of_another_stream_are_loaded_beside_the_old_which_are_hidden() {
    let mut replica = swapping(&ReplicationId([3; 5]).to_string());
    assert_eq!(replica.info("async_loading"), "0");
    assert!(replica.ask("GET bar").to_string().starts_with("-LOADING"));
}

#[test]
fn cf_21_old_data_and_the_place_in_their_stream_outlive_a_loading_that_breaks() {
    let stream = Bench::formed(5).info("master_replid");
    let mut replica = swapping(&stream);
    replica.input(Input::Master(MasterInput::Closed));
    shake_hands(&mut replica, &[]);
    assert_eq!(acks(&replica), [format!("PSYNC {stream} 281")]);
}

#[test]
fn rp_21_what_comes_behind_a_file_is_applied_after_loading() {
    let mut replica = in_transfer();
    from_master(&mut replica, bulk(false, 1000, 1000));
    replica.serve_disk(None);
    let load = loading(&replica).expect("all is there");
    from_master(&mut replica, stream(&["SELECT 0", "SET bar newer"]));
    replica.input(Input::Master(MasterInput::Closed));
    replica.input(Input::Loaded { load });
    assert_eq!(replica.ask("GET bar"), Reply::bulk("newer"));
    assert!(!replica.ask("ROLE").to_string().contains("connected"), "the master hung up meanwhile");
}

#[test]
fn ao_14_what_comes_right_behind_a_data_set_is_in_the_new_log() {
    let mut replica = Bench::formed(5);
    assert_eq!(replica.try_ask("CONFIG SET appendonly yes"), None);
    replica.serve_disk(None);
    replica.tick_after(100);
    replica.serve_disk(None);
    begin_transfer(&mut replica);
    from_master(&mut replica, bulk(false, 1000, 1000));
    replica.serve_disk(None);
    let load = loading(&replica).expect("all is there");
    from_master(&mut replica, stream(&["SELECT 0", "SET bar newer"]));
    replica.input(Input::Loaded { load });
    let logged = |step: &DiskStep| matches!(step, DiskStep::Append { file, bytes } if file.ends_with(".incr") && bytes.windows(5).any(|word| word == b"newer"));
    let steps = replica.serve_disk(None);
    assert!(steps.iter().any(logged), "{steps:?}");
}

#[test]
fn ao_14_the_first_incremental_file_is_synced_under_its_new_name() {
    let mut master = Bench::formed(0);
    master.try_ask("CONFIG SET appendonly yes");
    master.serve_disk(None);
    master.try_ask("SET bar 1");
    master.serve_disk(None);
    master.tick_after(1000);
    let steps = master.serve_disk(None);
    let syncs =
        |end: &str| steps.iter().any(|step| matches!(step, DiskStep::Fsync { file } if file.ends_with(end)));
    assert!(syncs(".incr.aof") && !syncs(".incr"), "{steps:?}");
}

#[test]
fn rp_13_a_transfer_that_breaks_is_tried_again_at_once_from_the_old_place() {
    let mut replica = in_transfer();
    from_master(&mut replica, bulk(true, 400, 400));
    replica.input(Input::Master(MasterInput::Closed));
    assert!(replica.effects.iter().any(|it| matches!(it, Effect::ConnectMaster(_))));
    shake_hands(&mut replica, &[]);
    assert!(acks(&replica)[0].ends_with(" 281"), "{:?}", acks(&replica));
}

#[test]
fn rp_12_a_transfer_ends_when_nothing_came_for_repl_timeout_but_an_empty_line_counts() {
    let mut replica = in_transfer();
    for _ in 0..5 {
        replica.now_ms += 50_000;
        from_master(&mut replica, Feed::KeepAlive);
        (0..10).for_each(|_| replica.tick_after(100));
        assert!(replica.ask("ROLE").to_string().contains("sync"));
    }
    replica.now_ms += 62_000;
    (0..10).for_each(|_| replica.tick_after(100));
    assert!(!replica.ask("ROLE").to_string().contains("sync"));
}

#[test]
fn rp_4_a_transaction_counts_when_it_is_complete() {
    let mut replica = Bench::formed(5);
    replica.ask("READONLY");
    from_master(&mut replica, stream(&["MULTI", "SET bar 1"]));
    assert_eq!(replica.ask("GET bar"), Reply::Null);
    assert!(replica.ask("ROLE").to_string().contains("connected 280"));
    from_master(&mut replica, stream(&["EXEC"]));
    assert_eq!(replica.ask("GET bar"), Reply::bulk("1"));
    assert!(!replica.ask("ROLE").to_string().contains("connected 280"));
}

#[test]
fn rp_4_half_a_transaction_is_forgotten_with_the_link_and_asked_for_again() {
    let mut replica = Bench::formed(5);
    replica.ask("READONLY");
    from_master(&mut replica, stream(&["MULTI", "SET bar 1"]));
    replica.input(Input::Master(MasterInput::Closed));
    shake_hands(&mut replica, &[]);
    assert!(acks(&replica)[0].ends_with(" 281"), "from before MULTI: {:?}", acks(&replica));
    replica.input(Input::Master(MasterInput::Reply(Reply::simple("CONTINUE"))));
    from_master(&mut replica, stream(&["SET bar 2"]));
    assert_eq!(replica.ask("GET bar"), Reply::bulk("2"), "the old MULTI does not hold it back");
}

#[test]
fn rp_4_rp_25_a_promoted_replica_has_no_half_of_a_transaction() {
    let mut replica = Bench::formed(5);
    from_master(&mut replica, stream(&["MULTI", "SET bar 1"]));
    assert_eq!(replica.ask("CLUSTER FAILOVER TAKEOVER"), Reply::ok());
    replica.tick_after(100);
    assert_eq!(replica.ask("GET bar"), Reply::Null);
    let info = replica.ask("INFO replication").to_string();
    assert!(info.contains("second_repl_offset:281\r\n"), "the old name ends before MULTI: {info}");
    assert_eq!(replica.ask("SET bar 2"), Reply::ok());
    assert_eq!(replica.ask("GET bar"), Reply::bulk("2"));
}

#[test]
fn rp_5_what_a_writable_replica_writes_by_itself_is_not_in_its_stream() {
    let mut replica = Bench::formed(5);
    let remote = "127.0.0.1:40001".parse().expect("an address");
    replica.node.boot_with_synced_replica(REPLICA, remote, 22175);
    replica.ask("CONFIG SET replica-read-only no");
    assert_eq!(replica.ask("FLUSHALL"), Reply::ok());
    assert!(!sends_stream(&replica) && replica.ask("ROLE").to_string().contains("connected 280"));
    from_master(&mut replica, stream(&["SET bar 1"]));
    assert!(sends_stream(&replica), "RP-4: its master's stream goes on to its own replicas");
}

#[test]
fn rp_14_getack_is_answered_with_the_offset_before_it() {
    let mut replica = Bench::formed(5);
    from_master(&mut replica, stream(&["REPLCONF GETACK *"]));
    assert_eq!(acks(&replica), ["REPLCONF ACK 280"]);
    assert!(replica.ask("ROLE").to_string().contains("connected 317"));
}

#[test]
fn cm_38_the_connection_to_the_master_can_be_killed_and_is_opened_again() {
    let mut replica = Bench::formed(5);
    let master = format!("{}:{}", replica.info("master_host"), replica.info("master_port"));
    let mut say = |command: &str| {
        let reply = replica.ask(command).to_string();
        let connections =
            replica.effects.iter().filter(|it| matches!(it, Effect::CloseMaster | Effect::ConnectMaster(_)));
        (reply, connections.count())
    };
    assert_eq!(say("CLIENT KILL 10.9.9.9:1"), ("-ERR No such client".to_owned(), 0));
    assert_eq!(say("CLIENT KILL TYPE master USER default"), ("0".to_owned(), 0));
    assert_eq!(say(&format!("CLIENT KILL {master}")), ("OK".to_owned(), 2));
    assert_eq!(say("CLIENT KILL TYPE master"), ("0".to_owned(), 0), "it is not up yet");
}
