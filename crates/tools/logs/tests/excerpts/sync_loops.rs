//! Replicas that sync again and again. In each round, `#m` stands for the minute.

use rcsim_logs::Certainty;

use super::{of, of_files};

const ASKS: &str = "8:S @#m:00.000 * Connecting to MASTER 192.0.2.1:6379
    8:S @#m:00.001 * Trying a partial resynchronization (request <a>:100).";
const BEGINS: &str = "8:S @#m:00.002 * Full resync from master: <a>:900";
const LOADED_IN_VAIN: &str = "8:S @#m:50.000 * MASTER <-> REPLICA sync: Finished with success
    8:S @#m:50.100 # Connection with master lost.";
const IS_ASKED: &str = "7:M @#m:00.001 * Replica 192.0.2.4:6379 asks for synchronization
    7:M @#m:00.001 * Unable to partial resync with replica 192.0.2.4:6379 for lack of backlog (Replica request was: 100).";
const SENT: &str = "7:M @#m:10.000 * Synchronization with replica 192.0.2.4:6379 succeeded";
const OVERFLOWS: &str = "7:M @#m:30.000 # Client id=5 addr=192.0.2.4:40000 flags=S cmd=psync scheduled to be closed ASAP for overcoming of output buffer limits.";
const LOSES: &str = "7:M @#m:30.005 # Connection with replica 192.0.2.4:6379 lost.";

fn rounds(count: u32, lines: &[&str]) -> String {
    (0..count).map(|minute| lines.join("\n").replace("#m", &format!("{minute:02}")) + "\n").collect()
}

#[test]
fn a_full_sync_that_an_overflow_undoes_is_a_loop() {
    for (count, certainty) in [(1, Certainty::Unsure), (3, Certainty::Said)] {
        let replica = rounds(count, &[ASKS, LOADED_IN_VAIN]);
        let master = rounds(count, &[IS_ASKED, SENT, OVERFLOWS, LOSES]);
        of_files(&[("r.log", &replica), ("m.log", &master)])
            .has_faults(&[("sync-loop", certainty)])
            .has_ends(&[""])
            .says("r was in a loop of full syncs, caused by client-output-buffer-limit")
            .omits("found no cause");
    }
}

#[test]
fn the_log_of_the_master_alone_shows_the_loop() {
    let failed = "7:M @#m:30.001 # SYNC failed. BGSAVE child returned an error";
    for (lines, cause) in [
        (&[OVERFLOWS][..], "client-output-buffer-limit"),
        (
            &[SENT, "7:M @#m:30.000 # Disconnecting timedout replica (streaming sync): 192.0.2.4:6379"],
            "repl-timeout",
        ),
        (&[SENT], "a backlog that is too small"),
        (&["7:M @#m:30.000 # Background saving error", failed], "a master that could not produce"),
        (
            &["7:M @#m:30.000 # Background RDB transfer terminated by signal 9", failed],
            "a master that could not produce",
        ),
    ] {
        of(&rounds(3, &[&[IS_ASKED], lines, &[LOSES]].concat()))
            .omits("unsure")
            .says(&format!("a replica of db was in a loop of full syncs, caused by {cause}"));
    }
}

#[test]
fn the_log_of_the_replica_alone_shows_the_loop() {
    for (error, cause) in [
        ("Timeout receiving bulk data from PRIMARY... If the problem persists", "caused by repl-timeout"),
        (
            "Opening the temp file needed for MASTER <-> REPLICA synchronization: Permission denied",
            "could not store",
        ),
        ("Can't handle RDB format version 14", "caused by an RDB version"),
        (
            "Failed trying to load the MASTER synchronization DB from disk, check server logs.",
            "caused by data that",
        ),
        (
            "Failed trying to load the MASTER synchronization DB from socket, check server logs.",
            "whose cause the logs do not show",
        ),
        ("I/O error trying to sync with MASTER: connection lost", "give the logs of both master and replica"),
    ] {
        of(&rounds(3, &[ASKS, BEGINS, &format!("8:S @#m:20.000 # {error}")]))
            .has_faults(&[("sync-loop", Certainty::Said)])
            .says("db was in a loop of full syncs")
            .says(cause);
    }
    for (error, cause) in [
        ("Unable to AUTH to MASTER: -WRONGPASS invalid username-password pair", "failed authentication"),
        ("Error reply to PING from master: '-ERR max number of clients reached'", "maxclients"),
        (
            "Error reply to PING from master: '-MISCONF The last save failed'",
            "a master that could not produce",
        ),
        (
            "MASTER aborted replication with an error: ERR BGSAVE failed, replication can't continue",
            "a master that",
        ),
    ] {
        let lines = [ASKS, &format!("8:S @#m:00.005 # {error}")];
        of(&rounds(3, &lines)).has_ends(&[""]).says(&format!("caused by {cause}"));
        of(&rounds(1, &lines)).has_faults(&[]);
    }
}

#[test]
fn a_loop_ends_with_a_sync_that_holds_for_longer_than_the_others() {
    let log =
        rounds(3, &[IS_ASKED, SENT, OVERFLOWS, LOSES]) + &[IS_ASKED, SENT].join("\n").replace("#m", "03");
    of(&log).has_ends(&[""]).says("the logs end too soon");
    of(&format!("{log}\n7:M @09:00.000 * DB saved on disk")).has_ends(&["17:03:10.000"]);
}

#[test]
fn one_retry_and_the_requests_of_one_sync_over_two_connections_are_no_loop() {
    let retry = [IS_ASKED, SENT].join("\n").replace("#m", "01");
    of(&(rounds(1, &[IS_ASKED, OVERFLOWS, LOSES]) + &retry)).omits("loop");
    of("7:M @00:00.000 * Replica 192.0.2.4:6379 asks for synchronization
        7:M @00:00.000 * Partial resynchronization not accepted: Replication ID mismatch
        7:M @00:00.000 * Replica 192.0.2.4:6379 is capable of rdb channel synchronization, and partial sync isn't possible.
        7:M @00:00.010 * Replica 192.0.2.4:6379 asks for synchronization
        7:M @00:00.010 * Full resync requested by replica 192.0.2.4:6379 (rdb-channel)
        7:M @00:00.020 * Replica 192.0.2.4:6379 asks for synchronization
        7:M @00:00.020 * Full resync requested by replica 192.0.2.4:6379 (rdb-channel)")
    .omits("loop");
}

#[test]
fn a_master_in_a_loop_is_one_node_and_no_replica() {
    let lines = [
        IS_ASKED,
        "7:M @#m:00.002 * Replica 192.0.2.4:6379 is capable of rdb channel synchronization",
        OVERFLOWS,
        LOSES,
        "9:signal-handler (1746378030) Received SIGUSR1 in child, exiting now.",
    ];
    of(&rounds(3, &lines)).has_logs(&["db"]).has_faults(&[("sync-loop", Certainty::Said)]);
}

#[test]
fn full_syncs_after_restarts_are_no_loop() {
    let start = "8:S @#m:00.000 * oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
        8:S @#m:00.000 * Node configuration loaded, I'm <b>";
    let synced = "8:S @#m:10.000 * MASTER <-> REPLICA sync: Finished with success";
    of(&rounds(4, &[start, ASKS, BEGINS, synced])).says("db restarted").omits("loop");
}

#[test]
fn a_protocol_error_is_the_cause_of_a_broken_link_and_of_a_loop() {
    let warning =
        "8:S @#m:50.050 # WARNING: Receiving inline protocol from primary, primary stream corruption?";
    let error = "8:S @#m:50.050 # Protocol error (invalid bulk length) from client: id=9 flags=M db=0. Query buffer: 'secret'";
    of(&rounds(1, &[warning, error]))
        .has_faults(&[])
        .says("closed its replication link")
        .says("found a protocol error in the replication stream: invalid bulk length")
        .omits("secret")
        .omits("does not know");
    let (loaded, lost) = LOADED_IN_VAIN.split_once('\n').expect("two lines");
    for line in [warning, error] {
        of(&rounds(3, &[ASKS, BEGINS, loaded, line, lost]))
            .says("loop of full syncs, caused by a protocol error");
    }
    of(&rounds(1, &[&error.replace("flags=M", "flags=N"), lost])).omits("replication stream");
}
