//! Whether data were lost, and which node may still have them.
//!
//! The files in `tests/data` are the output of real servers, as the collect script printed it, and cut down.

use rcsim_doctor::{ClusterState, Input, ShownRepairs, report, to_json};
use serde_json::json;

use crate::health::{collect_after, section};
use crate::tables::{WHOLE, answer, assert_says, id};

/// What the collect script adds for a master that has been one since it joined. The time is that of the tables.
const FOUNDER: &str = "server_time_usec:1700000000000000\nmaster_replid:aa\nmaster_replid2:00\nsecond_repl_offset:-1\n\
    master_repl_offset:5000\nslave_repl_offset:5000\nrdb_changes_since_last_save:1500\nrdb_last_load_keys_loaded:0\n\
    rdb_saves:0\ncluster_stats_messages_received:9\ncluster_stats_messages_meet_sent:1\nrcsim_filled_slots:900\n\
    rcsim_empty_slots:\n";
pub(crate) const PROMOTED: &str =
    "master_replid2:bb\nsecond_repl_offset:4001\ntotal_net_repl_input_bytes:4259\n";
pub(crate) const RESTARTED: &str = "uptime_in_seconds:20\ncluster_stats_messages_meet_sent:0\nsync_full:1\nsync_partial_ok:0\n\
    sync_partial_err:1\n";
pub(crate) const FROM_SNAPSHOT: &str = "aof_enabled:0\nmaster_replid2:bb\nsecond_repl_offset:4001\nrdb_last_load_keys_loaded:1000\n\
    rdb_changes_since_last_save:0\n";
const REFUSED: &str = "!Could not connect to Redis at 10.0.0.1:6379: Connection refused";
/// Node 4 has replaced node 1. Doctor calls them n1 and n6.
pub(crate) const REPLACED: [&str; 6] =
    ["1 master,fail -", WHOLE[1], WHOLE[2], "4 master - 0-5460", WHOLE[4], WHOLE[5]];

/// The collected output of six nodes. The first value of a field counts, and node 0 stands for all.
pub(crate) fn output(rows: &[&str], changes: &[(u8, &str)]) -> String {
    let of_node = |me: u8| {
        let own = changes.iter().filter(|(node, _)| [0, me].contains(node)).map(|(_, change)| *change);
        let fields = match rows[usize::from(me) - 1].contains(",fail") {
            true => REFUSED.to_owned(),
            false => own.chain([FOUNDER]).collect(),
        };
        section(me, rows, &fields)
    };
    (1..=6).map(of_node).collect()
}

/// The script's line for CLUSTER SHARDS, with these offsets in the first shard.
pub(crate) fn offsets(nodes: &[(u8, u64)]) -> String {
    let pairs = nodes.iter().map(|(node, offset)| format!("{}={offset},", &id(*node)[..16]));
    format!("rcsim_offsets:;{}\n", pairs.collect::<String>())
}

pub(crate) fn failover(last_offset: u64, successor: &str) -> String {
    answer(&output(
        &REPLACED,
        &[(4, successor), (4, PROMOTED), (0, &offsets(&[(1, last_offset), (4, 5000)]))],
    ))
}

fn named(texts: &[&str]) -> Vec<ClusterState> {
    let mut input = Input::default();
    texts.iter().for_each(|text| input.add("paste", text).expect("it lists nodes"));
    ClusterState::all_of(input).into_iter().map(ClusterState::named_by_id).collect()
}

fn real(texts: &[&str]) -> String {
    report(&named(texts)).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_stale_successor_is_a_loss_and_the_old_master_is_copied_before_it_starts() {
    let texts =
        [include_str!("../data/stale-successor.txt"), include_str!("../data/stale-successor.shards.txt")];
    let parts = [
        "down? no why",
        "lost? yes: n-a29b last reported offset 33952, and n-a804 took over at 16918",
        "The files of n-a29b may still have",
        "1. Copy the data files of n-a29b",
        "2. DANGER",
        "Start n-a29b",
    ];
    assert_says(&real(&texts), &parts, &["no key is lost", "has an error", "refused the connection"]);
    let object = to_json(&named(&texts), ShownRepairs::All).0;
    assert_eq!(object["clusters"][0]["loss"], json!({ "answer": "yes", "copies": ["n-a29b"] }));
}

#[test]
fn a_stopped_replica_is_copied_before_it_follows_a_master_that_has_restarted() {
    let parts =
        ["down? no why", "lost? yes", "files of n-d83f", "1. Copy the data files of n-d83f", "2. DANGER"];
    assert_says(&real(&[include_str!("../data/stopped-replica-has-more.txt")]), &parts, &["no key is lost"]);
}

#[test]
fn a_rolled_back_master_is_a_loss() {
    let parts = [
        "lost? yes: n-1893 restarted as a master 9 s ago with 508 keys",
        "n-fb44, which has run for 19 s",
        "backup",
    ];
    assert_says(
        &real(&[include_str!("../data/rolled-back-master.txt")]),
        &parts,
        &["no fault", "nothing is wrong"],
    );
}

#[test]
fn slots_that_moved_without_their_keys_point_to_the_old_owner() {
    let parts = [
        "lost? possibly",
        "slots 0-1999",
        "files of n-e4f4",
        "-p 24140 CONFIG GET dir",
        "DANGER: the next save",
    ];
    assert_says(&real(&[include_str!("../data/slots-taken-without-keys.txt")]), &parts, &["no fault"]);
    let rows = ["1 master - 400-5460", "2 master - 0-399 5461-10922", WHOLE[2], WHOLE[3], WHOLE[4], WHOLE[5]];
    let with_run = |run: &str| answer(&output(&rows, &[(2, &format!("rcsim_empty_slots:{run}\n"))]));
    assert_says(&with_run("0-5463"), &["possibly: n1 has no key in slots 0-399,", "files of n2"], &["5463"]);
    assert_says(&with_run("0-50"), &["lost? no sign of it"], &["DANGER"]);
}

#[test]
fn a_foreign_snapshot_is_a_loss_and_moving_its_keys_is_a_danger() {
    let parts = [
        "why n-6c49 has loaded the snapshot of another shard lost? yes",
        "replication ID of n-0f11",
        "repair 1: undo the migration DANGER",
        "brings back keys that clients have deleted",
    ];
    assert_says(&real(&[include_str!("../data/foreign-snapshot.txt")]), &parts, &["no key is lost"]);
}

#[test]
fn a_clean_failover_is_no_loss_and_no_danger() {
    for last_offset in [3000, 4000, 4014] {
        assert_says(
            &failover(last_offset, ""),
            &["lost? no sign of it", "1. Copy", "2. Start n6"],
            &["DANGER"],
        );
    }
    assert_says(&failover(4042, ""), &["lost? cannot tell", "only PINGs", "2. DANGER"], &[]);
    // The successor's own writes since have taken it beyond the old master's offset.
    assert_says(&failover(4030, ""), &["lost? yes", "took over at 4000", "2. DANGER"], &[]);
}

#[test]
fn offsets_of_different_replication_ids_are_not_compared() {
    let from_aof = "total_net_repl_input_bytes:0\ncluster_stats_messages_auth-req_sent:5\n";
    let restarted = format!("total_net_repl_input_bytes:0\n{RESTARTED}{FROM_SNAPSHOT}");
    for successor in ["master_replid2:00\n", from_aof, &restarted] {
        for last_offset in [3000, 4500] {
            assert_says(
                &failover(last_offset, successor),
                &["lost? cannot tell", "2. DANGER"],
                &["took over at"],
            );
        }
    }
}

#[test]
fn a_successor_that_the_shards_do_not_name_is_found_by_its_promotion() {
    let alone = offsets(&[(1, 4500)]);
    assert_says(
        &answer(&output(&REPLACED, &[(4, PROMOTED), (0, &alone)])),
        &["lost? yes", "n1 took over"],
        &[],
    );
    let other = format!("second_repl_offset:9001\n{PROMOTED}");
    let two = answer(&output(&REPLACED, &[(4, PROMOTED), (2, &other), (0, &alone)]));
    assert_says(&two, &["lost? cannot tell", "which of n1 and n2 has replaced it", "DANGER"], &[]);
}

#[test]
fn a_node_that_started_after_the_failure_has_no_offset_to_report() {
    let young = "uptime_in_seconds:30\n";
    let zero = offsets(&[(1, 0), (4, 5000)]);
    assert_says(
        &answer(&output(&REPLACED, &[(4, PROMOTED), (0, young), (0, &zero)])),
        &["cannot tell", "DANGER"],
        &[],
    );
}

#[test]
fn an_input_without_the_evidence_gets_no_all_clear() {
    let well = output(&WHOLE, &[]);
    assert_says(&answer(&well), &["lost? no sign of it", "first nothing"], &[]);
    for field in ["rcsim_filled_slots", "master_replid", "uptime_in_seconds"] {
        assert_says(&answer(&well.replace(field, "other")), &["lost? cannot tell: the input lacks"], &[]);
    }
    assert_says(&answer(&output(&REPLACED, &[(4, PROMOTED)])), &["lost? cannot tell", "2. DANGER"], &[]);
    assert_says(
        &answer(include_str!("../../../../../tests/compatibility/0.2/collected.txt")),
        &["lost? cannot tell"],
        &[],
    );
}

#[test]
fn a_restart_is_judged_by_what_the_replica_had() {
    let restart =
        |master: &str, replica: &str| answer(&output(&WHOLE, &[(1, master), (1, RESTARTED), (4, replica)]));
    assert_says(&restart(FROM_SNAPSHOT, "master_replid2:bb\n"), &["lost? no sign of it", "not ahead"], &[]);
    assert_says(&restart(FROM_SNAPSHOT, ""), &["lost? possibly", "ahead of the snapshot", "backup"], &[]);
    assert_says(
        &restart(FROM_SNAPSHOT, "repl-diskless-load\nswapdb\n"),
        &["files of n4", "DANGER"],
        &["backup"],
    );
    assert_says(&restart(FROM_SNAPSHOT, "rdb_changes_since_last_save:1000\n"), &["lost? cannot tell"], &[]);
    assert_says(&restart(FROM_SNAPSHOT, "uptime_in_seconds:10\n"), &["lost? cannot tell: n1 restarted"], &[]);
    // These masters have replayed an AOF.
    assert_says(&restart("", ""), &["lost? cannot tell"], &[]);
    assert_says(
        &restart("rdb_changes_since_last_save:1490\n", ""),
        &["lost? possibly", "10 changes more"],
        &[],
    );
    assert_says(
        &restart("rdb_changes_since_last_save:1490\nexpired_keys:10\n", ""),
        &["lost? cannot tell"],
        &[],
    );
}

#[test]
fn a_master_that_is_merely_younger_than_its_replica_has_not_restarted() {
    let new = "uptime_in_seconds:20\nsync_full:1\nsync_partial_err:1\nrdb_changes_since_last_save:5\n";
    assert_says(&answer(&output(&WHOLE, &[(1, new)])), &["lost? cannot tell"], &["restarted as"]);
    let elected = "cluster_stats_messages_auth-req_sent:5\nsync_full:0\nsync_partial_ok:1\n";
    let rolling = output(&WHOLE, &[(1, elected), (1, RESTARTED), (1, FROM_SNAPSHOT)]);
    assert_says(&answer(&rolling), &["lost? no sign of it"], &["restarted as"]);
}

#[test]
fn a_stopped_replica_is_a_danger_only_if_its_master_has_gone_back() {
    let rows = [&WHOLE[..3], &["4 slave,fail 1"], &WHOLE[4..]].concat();
    let last = offsets(&[(1, 5000), (4, 4500)]);
    assert_says(&answer(&output(&rows, &[(0, &last)])), &["lost? no sign of it", "1. Start n4"], &["DANGER"]);
    let restarted = answer(&output(&rows, &[(1, RESTARTED), (1, FROM_SNAPSHOT), (0, &last)]));
    assert_says(
        &restarted,
        &["lost? yes", "ends at offset 4000, and n4 last reported 4500", "2. DANGER"],
        &[],
    );
    let early = offsets(&[(1, 5000), (4, 0)]);
    let unheard = answer(&output(&rows, &[(1, RESTARTED), (1, FROM_SNAPSHOT), (0, &early)]));
    assert_says(&unheard, &["lost? cannot tell", "1. Copy the data files of n4", "2. DANGER"], &[]);
}

#[test]
#[ignore = "slow"]
fn a_replica_that_lacks_writes_of_its_dead_master_is_not_promoted_first() {
    let rows = [&["1 master,fail - 0-5460"], &WHOLE[1..]].concat();
    let replica = "master_link_status:down\nmaster_link_down_since_seconds:60\n";
    let with_offset = |last| answer(&output(&rows, &[(4, replica), (0, &offsets(&[(1, last), (4, 5000)]))]));
    let parts =
        ["a failover would lose", "repair 1: bring back n1", "repair 2: copy the files of n1, promote n4"];
    assert_says(&with_offset(9000), &parts, &[]);
    let parts = ["lost? no sign of it", "repair 1: promote n4", "1. Copy the data files of n1", "3. DANGER"];
    assert_says(&with_offset(5000), &parts, &[]);
}

#[test]
fn hash_tags_are_no_loss_but_a_flush_or_an_eviction_may_be() {
    let few = "db0:keys=200,expires=0\n";
    let tags = answer(&output(&WHOLE, &[(3, few), (6, few), (0, "rcsim_filled_slots:8\n")]));
    assert_says(&tags, &["lost? no sign of it"], &[]);
    let flushed = "db0:keys=0\nrcsim_filled_slots:0\ncmdstat_flushall:calls=1,usec=9,failed_calls=0\n";
    assert_says(&answer(&output(&WHOLE, &[(0, flushed)])), &["lost? possibly: n1 has run FLUSHALL"], &[]);
    assert_says(
        &answer(&output(&WHOLE, &[(2, "evicted_keys:7\n")])),
        &["lost? possibly", "unless this is a cache"],
        &[],
    );
}

#[test]
#[ignore = "slow"]
fn the_collect_script_prints_empty_slots_and_the_offsets_of_stopped_nodes() {
    let output = collect_after("redis-cli -h n1 -n 1 SET b 1; redis-cli -h n3 SHUTDOWN NOSAVE; sleep 1");
    assert_says(
        &output,
        &["rcsim_offsets:;", "=", "rcsim_filled_slots:1\nrcsim_empty_slots:0-3299,3301-5460\n"],
        &[],
    );
}

#[test]
fn the_keys_of_a_node_outside_the_cluster_are_saved_before_it_joins() {
    for (keys, is_saved) in [(200, true), (0, false)] {
        let outsider = section(7, &["7 master - 5-9"], &format!("db0:keys={keys},expires=0\n{FOUNDER}"));
        let text = answer(&(output(&WHOLE, &[]) + &outsider));
        let joins = text.find("CLUSTER MEET 10.").expect("the repair joins it");
        assert_eq!(text[..joins].contains("Save the keys of"), is_saved, "{text}");
    }
}
