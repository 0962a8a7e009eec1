//! Tests of the two ends of a replication link.

use rcsim_observe::reason::{ReplicaDropped, ReplicationDown};
use rcsim_protocol::Offset;

use super::*;

const LINK: SocketId = SocketId::Opened(1);

/// A replica that has sent `PSYNC … 101` to its master.
fn replica() -> Bench {
    let mut bench = Bench::master(&[]);
    bench.cluster = ClusterFacts { master: Some(MASTER), is_master: false, ..bench.cluster };
    bench.set_info("master_host", "10.0.0.7");
    bench.set_info("master_port", 6379);
    bench.run(&[send(LINK, resp(&["PING"]))]);
    let read = bench.receive(LINK, b"+PONG\r\n");
    assert_eq!(bench.run(&[read, send(LINK, resp(&[&format!("PSYNC {REPLICATION_ID} 101")]))]), []);
    bench
}

fn link_up(full: bool, offset: i64) -> Event {
    Event::ReplicationUp { master: MASTER, full, offset: Offset(offset) }
}

#[test]
fn a_partial_resync_is_complete_when_the_replica_has_read_the_reply() {
    let mut bench = replica();
    let read = bench.receive(LINK, b"\n+CONTINUE\r\n");
    assert_eq!(bench.run(&[]), [], "a paused server has not read it");
    assert_eq!(bench.run(&[read]), [link_up(false, 100)]);
    assert!(bench.data.replication_up(&bench.process));
    let timeout = log("MASTER timeout: no data nor PING received...");
    assert_eq!(
        bench.run(&[timeout, Output::Close(LINK)]),
        [Event::ReplicationDown { why: ReplicationDown::Timeout }]
    );
    assert!(!bench.data.replication_up(&bench.process));
}

#[test]
fn a_new_link_may_begin_while_a_forked_child_keeps_the_old_one_open() {
    let mut bench = replica();
    let next = SocketId::Opened(2);
    let read = bench.receive(LINK, b"+CONTINUE\r\n");
    bench.run(&[read]);
    let events = bench.run(&[send(next, resp(&["PING"])), Output::Close(LINK)]);
    assert_eq!(events, [Event::ReplicationDown { why: ReplicationDown::Lost }]);
    let read = bench.receive(next, b"+PONG\r\n");
    bench.run(&[read, send(next, resp(&[&format!("PSYNC {REPLICATION_ID} 101")]))]);
    let read = bench.receive(next, b"+CONTINUE\r\n");
    assert_eq!(bench.run(&[read]), [link_up(false, 100)]);
}

#[test]
fn a_new_link_may_begin_while_a_forked_child_keeps_that_of_an_aborted_full_sync_open() {
    let mut bench = replica();
    let next = SocketId::Opened(2);
    let read = bench.receive(LINK, b"+DUALCHANNELSYNC\r\n");
    bench.run(&[read]);
    let events = bench.run(&[send(next, resp(&["PING"]))]);
    assert_eq!(events, [Event::SyncAborted { why: ReplicationDown::Lost, received: 0 }]);
    let read = bench.receive(next, b"+PONG\r\n");
    let request = send(next, resp(&[&format!("PSYNC {REPLICATION_ID} 101")]));
    assert_eq!(bench.run(&[read, request, Output::Close(LINK)]), []);
    let read = bench.receive(next, b"+CONTINUE\r\n");
    assert_eq!(bench.run(&[read]), [link_up(false, 100)]);
}

#[test]
fn a_promotion_repoints_the_link() {
    let mut bench = replica();
    let read = bench.receive(LINK, b"+CONTINUE\r\n");
    bench.run(&[read]);
    let events = bench.run_with(|process| _ = process.info.remove("master_host"), &[Output::Close(LINK)]);
    assert_eq!(events, [Event::ReplicationDown { why: ReplicationDown::Repointed }]);
}

#[test]
fn a_full_sync_over_a_second_connection_is_complete_when_info_says_so() {
    let mut bench = replica();
    let second = SocketId::Opened(2);
    let read = bench.receive(LINK, b"+DUALCHANNELSYNC\r\n");
    bench.run(&[read, send(second, resp(&["SYNC"]))]);
    let reads = [
        bench.receive(second, b"$ENDOFF:500 id 0 9\r\n$EOF:x\r\nREDIS"),
        bench.receive(LINK, b"+CONTINUE\r\n"),
    ];
    assert_eq!(bench.run(&reads), []);
    bench.set_info("master_link_status", "up");
    assert_eq!(bench.run(&[log("words that no release has used")]), [link_up(true, 500)]);
}

#[test]
fn the_data_belong_to_no_offset_until_a_full_sync_over_a_second_connection_is_complete() {
    let mut bench = replica();
    bench.run_with(|process| _ = process.info.insert("repl_backlog_active", "1".to_owned()), &[]);
    assert!(bench.data.data(&bench.process).is_some());
    let read = bench.receive(LINK, b"+DUALCHANNELSYNC\r\n");
    bench.run(&[read]);
    assert!(bench.data.data(&bench.process).is_none());
    bench.set_info("master_link_status", "up");
    let read = bench.receive(LINK, b"+CONTINUE\r\n");
    bench.run(&[read]);
    assert!(bench.data.data(&bench.process).is_some());
}

#[test]
fn a_broken_transfer_counts_the_bytes_of_the_snapshot_that_were_read() {
    let mut bench = replica();
    let read = bench.receive(LINK, b"+FULLRESYNC id 500\r\n\n\n$900\r\nREDIS");
    bench.receive(LINK, b"unread");
    let events = bench.run(&[read, Output::Close(LINK)]);
    assert_eq!(events, [Event::SyncAborted { why: ReplicationDown::Lost, received: 5 }]);
}

#[test]
fn a_refused_sync_is_an_aborted_one_rp_10() {
    let mut bench = replica();
    let read = bench.receive(LINK, b"-NOAUTH\r\n");
    bench.run(&[read, send(LINK, b"SYNC\r\n".to_vec())]);
    let read = bench.receive(LINK, b"-NOAUTH\r\n");
    let events =
        bench.run(&[read, log("MASTER aborted replication with an error: NOAUTH"), Output::Close(LINK)]);
    assert_eq!(events, [Event::SyncAborted { why: ReplicationDown::Refused, received: 0 }]);
}

#[test]
fn a_link_that_is_up_for_less_than_one_run_is_reported() {
    let mut bench = replica();
    let read = bench.receive(LINK, b"+FULLRESYNC id 500\r\n$1\r\nx");
    let events =
        bench.run(&[read, log("MASTER <-> REPLICA sync: Finished with success"), Output::Close(LINK)]);
    assert_eq!(events, [link_up(true, 500), Event::ReplicationDown { why: ReplicationDown::Lost }]);
}

#[test]
fn a_master_reports_its_resyncs_and_only_the_replicas_that_it_drops_itself() {
    let mut bench = Bench::master(&[]);
    let events = bench.execute(&["PSYNC id 101"], |_| {}, "+CONTINUE id\r\n");
    assert_eq!(events, [Event::PartialResync { offset: Offset(100) }]);
    let other = SocketId::Accepted(2);
    let read = bench.receive(other, &resp(&["PSYNC ? -1"]));
    let events = bench.run(&[read, send(other, "\n+FULLRESYNC id 300\r\n"), Output::Close(other)]);
    assert_eq!(events, [Event::FullResync { offset: Offset(300) }]);
    let read = bench.receive(CLIENT, &resp(&["REPLCONF ACK 250"]));
    let events =
        bench.run(&[read, log("Disconnecting timedout replica (streaming sync): x"), Output::Close(CLIENT)]);
    assert_eq!(events, [Event::ReplicaDropped { why: ReplicaDropped::Silent, offset: Offset(250) }]);
}

#[test]
fn master_and_replica_mark_the_same_few_offsets_with_the_same_digest() {
    let mut master = Bench::master(&[]);
    let mut replica = replica();
    let chunk = vec![b'x'; 1000];
    master.execute(&["PSYNC id 101"], |_| {}, "+CONTINUE\r\n");
    let read = replica.receive(LINK, b"+CONTINUE\r\n");
    replica.run(&[read]);
    let mut marks = 0;
    for offset in (1000..1_000_000).step_by(chunk.len()) {
        for bench in [&mut master, &mut replica] {
            bench.process.keys.insert("a", "1");
            bench.set_info("repl_backlog_active", 1);
            bench.set_info("master_repl_offset", offset);
        }
        let events = master.run(&[send(CLIENT, chunk.clone())]);
        let read = replica.receive(LINK, &chunk);
        assert_eq!(replica.run(&[read]), events);
        marks += events.len();
    }
    assert_eq!(marks, 27);
    assert_eq!(master.process.snapshots_taken.into_inner(), 1, "unchanged data need one snapshot");
}

#[test]
fn the_server_itself_tells_whether_it_has_enough_good_replicas_rp_23() {
    for (good, expected) in [(None, false), (Some(0), true), (Some(1), false)] {
        let mut bench = Bench::master(&[]);
        good.into_iter().for_each(|good| bench.set_info("min_slaves_good_slaves", good));
        bench.run(&[]);
        assert_eq!(bench.data.has_fewer_good_replicas(1, &bench.process), Some(expected), "{good:?}");
    }
}
