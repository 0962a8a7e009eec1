//! Counters that other events change. The values have the form that real servers showed after these events.

use crate::lost_data::{FROM_SNAPSHOT, PROMOTED, REPLACED, RESTARTED, failover, offsets, output};
use crate::tables::{WHOLE, answer, assert_says};

const REDIS_8: &str = "redis_version:8.8.0\n";
const VALKEY_9: &str = "valkey_version:9.1.0\n";
/// Redis counts the keys of an atomic slot import as replication input.
const IMPORTED: &str = "total_net_repl_input_bytes:1962\n";
const FULL_SYNC: &str = "sync_full:1\nsync_partial_ok:0\n";
/// What CONFIG RESETSTAT leaves on a master with a replica. No collect script is needed to see that.
const CLEARED: &str = "sync_full:0\nsync_partial_ok:0\nsync_partial_err:0\ntotal_net_repl_input_bytes:0\n\
    slave0:ip=10.0.0.4,port=6379,state=online,offset=5000,lag=0\n";
const NO_MEET: &str = "cluster_stats_messages_meet_sent:0\n";
/// The collect script's lines of INFO commandstats.
const NEVER_RESET: &str = "cmdstat_info:calls=2,usec=90,failed_calls=0\n";
const RESET: &str = "cmdstat_config|resetstat:calls=1,usec=9,failed_calls=0\n";
/// A master without keys. Its replica has counted 1,500 changes.
const EMPTY: &str = "aof_enabled:0\ndb0:keys=0\nrcsim_filled_slots:0\nrdb_changes_since_last_save:0\n\
    master_repl_offset:14\n";

/// The answer if node 1, which doctor calls n1, has these fields, and its replica has the same offset.
fn with_master(fields: &[&str]) -> String {
    let replica = if fields.contains(&EMPTY) { "slave_repl_offset:14\n" } else { "" };
    answer(&output(&WHOLE, &[(1, &fields.concat()), (4, replica)]))
}

#[test]
fn a_slot_import_is_no_failover_and_hides_no_restart() {
    assert_says(&with_master(&[REDIS_8, IMPORTED, FULL_SYNC]), &["lost? no sign of it"], &["are gone"]);
    let parts = ["lost? yes: n1 restarted as a master 20 s ago"];
    assert_says(&with_master(&[REDIS_8, IMPORTED, RESTARTED, EMPTY]), &parts, &[]);
    let parts = ["lost? possibly: n1 restarted as a master 20 s ago with 1000 keys"];
    assert_says(&with_master(&[REDIS_8, IMPORTED, RESTARTED, FROM_SNAPSHOT]), &parts, &[]);
}

#[test]
fn a_slot_import_does_not_make_the_offset_of_an_aof_comparable() {
    let forced = "cmdstat_cluster|failover:calls=1,usec=9,failed_calls=0\n";
    assert_says(&failover(4500, &[REDIS_8, forced].concat()), &["lost? cannot tell"], &["took over at"]);
    for proof in ["cluster_stats_messages_auth-req_sent:5\n", "repl_backlog_first_byte_offset:1\n"] {
        assert_says(&failover(4500, &[REDIS_8, proof].concat()), &["lost? yes", "took over at 4000"], &[]);
    }
}

#[test]
fn a_reset_of_the_statistics_is_no_restart_and_gets_no_all_clear() {
    for fields in [[VALKEY_9, NO_MEET, CLEARED], [VALKEY_9, NO_MEET, RESET], [REDIS_8, RESET, FULL_SYNC]] {
        let parts = ["lost? cannot tell: CONFIG RESETSTAT has cleared the counters of n1"];
        assert_says(&with_master(&fields), &parts, &["restarted"]);
    }
    // The replica has connected again since, and an older script has collected this.
    assert_says(&with_master(&[VALKEY_9, NO_MEET, FULL_SYNC]), &["lost? cannot tell"], &["restarted"]);
    let refused = with_master(&["rejected_connections:3\n"]);
    assert_says(&refused, &["connections refused since the node's start or CONFIG RESETSTAT: 3"], &[]);
}

#[test]
fn a_restart_of_valkey_9_is_stated_only_if_no_reset_explains_its_counters() {
    let parts = ["lost? yes: n1 restarted as a master"];
    assert_says(&with_master(&[VALKEY_9, NEVER_RESET, RESTARTED, EMPTY]), &parts, &[]);
    let parts = ["n1 may have restarted", "lost? yes: n1 started 20 s ago", "1500 changes more"];
    assert_says(&with_master(&[VALKEY_9, RESTARTED, EMPTY]), &parts, &["restarted as"]);
}

#[test]
fn a_reset_of_the_statistics_hides_no_loss_that_other_fields_show() {
    assert_says(&with_master(&[CLEARED, RESTARTED, EMPTY]), &["lost? yes: n1 restarted as a master"], &[]);
    let successor = [VALKEY_9, NO_MEET, CLEARED, "repl_backlog_first_byte_offset:1\n"].concat();
    assert_says(&failover(4500, &successor), &["lost? yes", "took over at 4000"], &["restarted as"]);
}

#[test]
fn a_promotion_whose_counters_were_reset_is_no_restart() {
    let promoted =
        [CLEARED, PROMOTED, "rdb_last_load_keys_loaded:1000\nrepl_backlog_first_byte_offset:4500\n"];
    for more in ["", NO_MEET] {
        assert_says(&with_master(&[&promoted.concat(), more]), &["lost? cannot tell"], &["restarted"]);
    }
}

#[test]
fn changes_are_not_compared_across_a_save_or_cleared_counters() {
    let fewer = "rdb_changes_since_last_save:1490\n";
    for more in ["rdb_last_save_time:1699999995\n", RESET] {
        assert_says(&with_master(&[fewer, more, RESTARTED]), &["lost? cannot tell"], &["changes more"]);
    }
}

#[test]
fn loaded_keys_alone_are_no_restart() {
    let reloaded = with_master(&[NEVER_RESET, FULL_SYNC, "rdb_last_load_keys_loaded:1000\n"]);
    assert_says(&reloaded, &["lost? cannot tell"], &["restarted"]);
}

#[test]
fn a_meet_after_a_restart_gets_no_all_clear() {
    let parts =
        ["lost? cannot tell: n1 started 20 s ago, after its replica n4", "a new node, or has restarted"];
    assert_says(&with_master(&["uptime_in_seconds:20\n", FULL_SYNC]), &parts, &["restarted as"]);
    let rows = [&WHOLE[..3], &["4 slave,fail 1"], &WHOLE[4..]].concat();
    let stopped = output(&rows, &[(1, "uptime_in_seconds:20\n"), (0, &offsets(&[(1, 5000), (4, 4500)]))]);
    assert_says(&answer(&stopped), &["lost? cannot tell", "1. Copy the data files of n4", "2. DANGER"], &[]);
}

#[test]
fn a_successor_that_has_restarted_and_got_a_meet_is_still_a_candidate() {
    let changes = [(4, "uptime_in_seconds:20\n"), (2, PROMOTED), (0, &offsets(&[(1, 4500)]))];
    assert_says(&answer(&output(&REPLACED, &changes)), &["lost? cannot tell"], &["took over at"]);
}

#[test]
fn a_former_replica_has_not_always_replaced_a_master() {
    // CLUSTER RESET and a reshard leave the same fields as a failover.
    let parts = ["lost? cannot tell: n1 was a replica", "If that was its former master"];
    assert_says(&with_master(&[PROMOTED, FULL_SYNC]), &parts, &["has replaced"]);
}
