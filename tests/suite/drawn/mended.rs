//! Small scenarios that once gave a panic or a false alarm, one for each kind.

use super::alarms::findings;
use crate::committed::parse;

/// The signatures of the findings of a scenario with these keys.
fn signatures(keys: &str) -> Vec<String> {
    let scenario = parse(&format!(r#"{{ "name": "once a false alarm", {keys} }}"#), "scenario");
    findings(&scenario).iter().map(|found| found.signature.to_string()).collect()
}

#[track_caller]
fn assert_findings(expected: &[&str], keys: &str) {
    assert_eq!(signatures(keys), expected);
}

#[test]
fn time_limits_follow_config_set() {
    for setting in [r#""cluster-node-timeout", "9000""#, r#""cluster-ping-interval", "9000""#, r#""hz", "1""#]
    {
        let keys = r#""cluster": { "version": "redis-7.4", "settings": { "cluster-node-timeout": "1s" } }, "timeline": [
            { "at": "2s", "command": { "node": "all", "argv": ["CONFIG", "SET", SETTING] } },
            { "at": "4s", "power-off": "n2" }]"#;
        assert_findings(&[], &keys.replace("SETTING", setting));
    }
}

#[test]
fn a_replica_that_is_forbidden_to_fail_over_at_run_time_owes_no_failover() {
    assert_findings(
        &[],
        r#""cluster": { "settings": { "cluster-node-timeout": "2s" } }, "until": "90s", "timeline": [
        { "at": "3s", "crash": "n1" },
        { "at": "4s", "command": { "node": "n4", "argv": ["CONFIG", "SET", "cluster-replica-no-failover", "yes"] } }]"#,
    );
}

#[test]
fn a_manual_failover_may_take_as_long_as_its_setting_says() {
    assert_findings(
        &[],
        r#""cluster": { "version": "valkey-9.0", "settings": { "cluster-manual-failover-timeout": "9s" } },
        "timeline": [{ "at": "1s", "cut": { "from": "n1", "to": "n4" }, "for": "20s" },
            { "at": "2s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } }]"#,
    );
}

#[test]
fn a_slow_clock_stretches_the_time_limits() {
    assert_findings(
        &[],
        r#""cluster": { "masters": 2, "settings": { "cluster-node-timeout": "4s" },
        "nodes": [{ "name": "n3", "clock": { "drift": "-450000ppm" } }] }, "timeline": [{ "at": "1s", "crash": "n2" }]"#,
    );
}

#[test]
fn gs_9_a_clock_that_is_ahead_from_the_start_can_hide_a_death() {
    let keys = r#""cluster": { "masters": 5, "settings": { "cluster-node-timeout": "3s" }, "nodes": [
        { "name": "n2", "clock": { "offset": "+2s" } }, { "name": "n8", "clock": { "offset": "+4s" } }] },
        "timeline": [{ "at": "8s", "power-off": "n9" }], "until": "25s", "seed": "#;
    let mut found: Vec<String> = (1..=12).flat_map(|seed| signatures(&format!("{keys}{seed}"))).collect();
    found.dedup();
    assert_eq!(found, ["L3 as FD-05"]);
}

#[test]
fn jumps_back_add_up() {
    assert_findings(
        &["L3 as FD-07"],
        r#""cluster": { "masters": 2, "settings": { "cluster-node-timeout": "1s" } }, "until": "50s", "timeline": [
        { "every": "1s", "from": "5s", "times": 6, "clock": { "node": "n3", "jump": "-4s" } },
        { "at": "5s", "power-off": "n2" }, { "at": "18s", "pause": "n4", "for": "10ms" }]"#,
    );
}

#[test]
fn a_reply_that_arrives_after_the_death_of_its_process_has_a_cause() {
    for ending in [r#", { "at": "6s", "restart": "n1" }"#, ""] {
        let keys = r#""cluster": { "masters": 1, "replicas": 0 }, "until": "25s",
            "clients": [{ "name": "c1", "workload": "sets", "reads": "0/1", "profile": "ioredis", "rate": "2/s", "keys": 1 }],
            "timeline": [{ "at": "2s", "cut": { "from": "n1", "to": "c1" }, "for": "6s" }, { "at": "5s", "crash": "n1" }END]"#;
        assert_findings(&[], &keys.replace("END", ending));
    }
}

#[test]
fn a_value_that_another_workload_overwrites_is_not_lost() {
    for other in ["registers", "cache-aside", "hashes"] {
        let keys = r#""cluster": { "settings": { "appendonly": "yes", "appendfsync": "always" } }, "until": "12s", "clients": [
            { "name": "c1", "workload": "counters", "prefix": "both", "rate": "20/s", "keys": 8 },
            { "name": "c2", "workload": "OTHER", "prefix": "both", "rate": "20/s", "keys": 8, "life": "1s" }],
            "timeline": [{ "at": "5s", "crash": "masters" }, { "at": "6s", "restart": ["n1", "n2", "n3"] }]"#;
        assert_findings(&[], &keys.replace("OTHER", other));
    }
}

#[test]
fn a_replica_that_was_reset_is_no_successor() {
    assert_findings(
        &[],
        r#""cluster": { "settings": { "cluster-node-timeout": "1s" } }, "timeline": [
        { "at": "1s", "cli": "--cluster del-node n2:6379 {id-of:n5}" }, { "at": "4s", "crash": "n2" }]"#,
    );
}

#[test]
fn a_new_node_need_not_be_known_to_one_that_was_reset() {
    assert_findings(
        &[],
        r#""cluster": { "extra": 1, "settings": { "cluster-node-timeout": "2s" } }, "timeline": [
        { "at": "1s", "command": { "node": "n6", "argv": ["CLUSTER", "RESET", "SOFT"] } },
        { "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "MEET", "ip-of:e1", "port-of:e1"] } }]"#,
    );
}

#[test]
fn a_new_node_cannot_learn_the_slots_of_a_dead_master() {
    assert_findings(
        &[],
        r#""cluster": { "replicas": 0, "extra": 1, "settings": { "cluster-node-timeout": "1s" } }, "timeline": [
        { "at": "1s", "crash": "n3" },
        { "at": "9s", "command": { "node": "n1", "argv": ["CLUSTER", "MEET", "ip-of:e1", "port-of:e1"] } }]"#,
    );
}

#[test]
fn nothing_is_owed_while_nodes_announce_an_address_that_leads_nowhere() {
    assert_findings(
        &[],
        r#""cluster": { "settings": { "cluster-node-timeout": "1s", "cluster-announce-ip": "192.0.2.99" } },
        "timeline": [{ "at": "1s", "crash": "n1" }]"#,
    );
}

#[test]
fn a_slot_that_only_its_owner_gave_away_is_a_known_weakness_whatever_the_epochs() {
    assert_findings(
        &["L1 as SL-04", "L11 as SL-04", "L12 as SL-04"],
        r#""cluster": { "settings": { "cluster-node-timeout": "1s" } },
        "timeline": [{ "at": "1s", "command": { "node": "n1", "argv": ["CLUSTER", "SETSLOT", "9", "NODE", "id-of:n3"] } }]"#,
    );
}

#[test]
fn config_rewrite_keeps_settings_of_later_versions() {
    let keys = r#""cluster": { "version": "valkey-9.0", "config-file": "writable" }, "until": "6s", "timeline": [
        { "at": "1s", "sh": "redis-cli -h n4 config set cluster-blacklist-ttl 7; redis-cli -h n4 config rewrite" },
        { "at": "2s", "crash": "n4" }, { "at": "3s", "restart": "n4" },
        { "at": "4s", "cli": "-h n4 config get cluster-blacklist-ttl", "prints": ["7"] }]"#;
    let scenario = parse(&format!(r#"{{ "name": "rewrite", {keys} }}"#), "scenario");
    let run = rcsim_runner::run(&scenario, &rcsim_runner::Options::seeded(1));
    assert_eq!(run.verdict, rcsim_observe::Verdict::Passed, "{:?}", run.findings);
}

#[test]
fn a_nemesis_can_hit_a_single_node() {
    assert_findings(
        &[],
        r#""cluster": { "masters": 1, "replicas": 0 },
        "nemesis": { "faults": { "pause": 1, "cut": 1, "network": 1, "partition": 1 }, "keep-majority": false }"#,
    );
}

#[test]
fn a_replaced_master_may_be_reset() {
    assert_findings(
        &[],
        r#""cluster": { "masters": 1, "version": "valkey-9.0", "settings": { "cluster-node-timeout": "1s" } },
        "timeline": [{ "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "FAILOVER"] } },
            { "at": "4s", "command": { "node": "n1", "argv": ["CLUSTER", "RESET"] } }]"#,
    );
}

#[test]
fn an_append_only_file_that_was_switched_off_owes_no_writes() {
    for switch in [
        r#""command": { "node": "n1", "argv": ["CONFIG", "SET", "appendonly", "no"] }"#,
        r#""cli": "-h n1 config set appendonly no""#,
    ] {
        let keys = r#""cluster": { "masters": 1, "replicas": 0, "settings": { "appendonly": "yes", "appendfsync": "always" } },
            "clients": [{ "name": "c1", "rate": "30/s" }], "until": "5s",
            "timeline": [{ "at": "2s", SWITCH }, { "at": "3s", "crash": "n1" }, { "at": "4s", "restart": "n1" }]"#;
        assert_findings(&[], &keys.replace("SWITCH", switch));
    }
}

#[test]
fn slots_whose_only_node_lost_its_disk_are_a_known_weakness() {
    assert_findings(
        &["L11 as NC-02"],
        r#""cluster": { "masters": 1, "replicas": 0 },
        "timeline": [{ "at": "1s", "crash": "n1" }, { "at": "2s", "restart": "n1", "disk": "empty" }]"#,
    );
}

#[test]
fn a_node_that_forgot_a_master_has_no_owner_for_its_slots_and_misses_its_vote() {
    for (cluster, more) in
        [(r#""replicas": 0"#, ""), (r#""version": "redis-7.4""#, r#", { "at": "5s", "crash": "n2" }"#)]
    {
        let found = signatures(&format!(
            r#""cluster": {{ {cluster}, "settings": {{ "cluster-node-timeout": "2s" }} }}, "end": "until", "until": "50s", "timeline": [
            {{ "at": "1s", "command": {{ "node": "n3", "argv": ["CLUSTER", "FORGET", "id-of:n1"] }} }}{more}]"#
        ));
        assert!(!found.is_empty() && found.iter().all(|it| it.contains("HS-04")), "{found:?}");
    }
}

#[track_caller]
fn assert_all_named(expected: &str, keys: &str) {
    let scenario = parse(&format!(r#"{{ "name": "once without a name", {keys} }}"#), "scenario");
    let found: Vec<_> = findings(&scenario).into_iter().map(|found| found.signature).collect();
    let is_expected =
        |it: &rcsim_explore::Signature| format!("{} {}", it.id, it.weakness().unwrap_or("")) == expected;
    assert!(found.iter().all(|it| it.weakness().is_some()) && found.iter().any(is_expected), "{found:?}");
}

#[test]
fn a_slot_that_is_given_to_a_master_during_its_failover_stays_without_an_owner() {
    assert_all_named(
        "L11 SL-04",
        r#""cluster": { "masters": 2, "settings": { "cluster-node-timeout": "2s" } }, "until": "16s", "timeline": [
        { "at": "1s", "command": { "node": "n1", "argv": ["CLUSTER", "SETSLOT", "5463", "NODE", "id-of:n2"] } },
        { "at": "1s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER", "FORCE"] } }]"#,
    );
}

#[test]
fn a_replica_syncs_with_the_new_node_at_the_address_of_its_master_and_is_elected() {
    assert_all_named(
        "S11 NC-02",
        r#""cluster": { "settings": { "cluster-node-timeout": "1s", "cluster-replica-no-failover": "yes" } },
        "until": "30s", "timeline": [{ "at": "2s", "crash": "n3" }, { "at": "6s", "restart": "n3", "disk": "empty" },
        { "at": "15s", "command": { "node": "n6", "argv": ["CONFIG", "SET", "cluster-replica-no-failover", "no"] } }]"#,
    );
}

#[test]
fn a_slow_event_loop_keeps_the_cluster_size_of_the_start() {
    assert_all_named(
        "S19 X-9",
        r#""cluster": { "replicas": 0, "version": "valkey-9.1", "settings": { "cluster-node-timeout": "3s" } },
        "until": "10500ms", "seed": 108602, "timeline": [
        { "every": "1s", "from": "1s", "slow": { "node": "one-of:masters", "loop": "5s" }, "for": "10s", "id": "step-2" },
        { "at": "5s", "crash": "n1" }, { "at": "5s", "restart": "n1" }]"#,
    );
}

#[test]
fn slots_that_stay_with_replicas_make_the_majority_too_small() {
    assert_all_named(
        "S4 SL-10",
        r#""cluster": { "masters": 5, "version": "redis-7.4", "settings": { "cluster-node-timeout": "2s" } },
        "until": "10s", "seed": 814125, "timeline": [
        { "every": "1370ms", "from": "1400ms", "times": 3, "cut": { "from": "*", "to": "*" }, "for": "1700ms" }]"#,
    );
}

#[test]
fn the_only_master_keeps_the_pfail_that_it_set_as_a_replica() {
    assert_all_named(
        "L3 FD-02",
        r#""cluster": { "masters": 1, "version": "redis-7.4", "settings": { "cluster-node-timeout": "1s" } },
        "until": "10s", "timeline": [{ "at": "1s", "crash": "n1" },
        { "at": "4s", "command": { "node": "n2", "argv": ["CLUSTER", "FAILOVER", "TAKEOVER"] } }]"#,
    );
}

#[test]
fn pk_24_an_update_does_not_bring_a_slot_that_a_dead_node_got_without_an_epoch() {
    assert_all_named(
        "L1 SL-04",
        r#""cluster": { "replicas": 0 }, "until": "30s", "timeline": [{ "at": "1s", "crash": "n1" },
        { "at": "2s", "command": { "node": "n2", "argv": ["CLUSTER", "SETSLOT", "2", "NODE", "id-of:n2"] } },
        { "at": "6s", "crash": "n2" }, { "at": "7s", "restart": "n1" }]"#,
    );
}

#[test]
fn cl_24_fix_without_a_reachable_master_fails() {
    assert_findings(
        &[],
        r#""cluster": { "masters": 1 }, "until": "4s", "timeline": [{ "at": "1s", "crash": "n1" },
        { "at": "2s", "cli": "--cluster fix n2:6379 --cluster-fix-with-unreachable-masters", "types": ["yes"] }]"#,
    );
}

#[test]
fn a_master_that_forgot_a_dead_node_does_not_report_it() {
    assert_findings(
        &[],
        r#""cluster": { "masters": 2 }, "until": "55s", "timeline": [{ "at": "1s", "crash": "n3" },
        { "at": "2s", "command": { "node": "n2", "argv": ["CLUSTER", "FORGET", "id-of:n3"] } }]"#,
    );
}

#[test]
fn a_slot_that_is_taken_by_hand_from_a_dead_master_with_a_greater_epoch_stays_in_dispute() {
    let lines = |me: u8| {
        let line = |node: u8, slots: &str| {
            let id = node.to_string().repeat(40);
            let myself = if node == me { "myself," } else { "" };
            format!(r#""{id} 192.0.2.{node}:6379@16379 {myself}master - 0 0 {node} connected {slots}""#)
        };
        let table = [line(1, "0-99"), line(2, "100-199"), line(3, "200-16383")].join(", ");
        format!(
            r#""name": "n{me}", "address": "192.0.2.{me}", "nodes-conf": [{table}, "vars currentEpoch 3 lastVoteEpoch 0"]"#
        )
    };
    assert_all_named(
        "L1 SL-04",
        &format!(
            r#""cluster": {{ "replicas": 0, "formed": false, "nodes": [{{ {} }}, {{ {} }}, {{ {}, "down-for": "600s" }}] }},
            "until": "30s", "timeline": [
            {{ "at": "3s", "command": {{ "node": "n1", "argv": ["CLUSTER", "SETSLOT", "200", "NODE", "id-of:n1"] }} }}]"#,
            lines(1),
            lines(2),
            lines(3)
        ),
    );
}

#[test]
fn el_3_the_data_age_includes_the_time_since_the_last_replication_ping() {
    assert_all_named(
        "L4 EL-11",
        r#""cluster": { "masters": 4, "settings": { "cluster-node-timeout": "1s" } }, "until": "16s", "seed": 240839,
        "timeline": [{ "at": "5s", "disk": { "node": "n4", "fsync": "stall", "write": "stall", "full": true } },
        { "at": "6s", "power-off": "n3" }]"#,
    );
}

#[test]
fn clocks_that_were_set_back_keep_a_former_owner_from_correcting_a_view() {
    assert_all_named(
        "L1 FD-07",
        r#""cluster": { "masters": 5, "version": "redis-7.4", "settings": { "cluster-node-timeout": "2s" } },
        "clients": [{ "name": "c2", "rate": "1/s", "keys": 10 }], "until": "17s", "timeline": [
        { "when": { "event": "vote-sent", "nth": 2 }, "power-off": "n2" },
        { "every": "2s", "from": "500ms", "for": "870ms",
          "clock": { "node": ["one-of:masters", "majority"], "jump": "+3600s", "drift": "-200ppm" } },
        { "at": "10s", "partition": [["n4", "master-of:0"], ["*"]] }]"#,
    );
}

#[test]
fn hs_8_a_meet_that_is_read_after_its_timeout_is_one_sided() {
    assert_all_named(
        "L10 HS-02",
        r#""cluster": { "masters": 2, "replicas": 0, "formed": false, "settings": { "cluster-node-timeout": "1s" } },
        "until": "20s", "timeline": [{ "at": "1s", "pause": "n2", "for": "4s" },
        { "at": "2s", "command": { "node": "n1", "argv": ["CLUSTER", "MEET", "ip-of:n2", "6379"] } }]"#,
    );
}

#[test]
fn writes_to_a_slot_that_was_taken_without_its_keys_are_lost_by_the_move() {
    assert_findings(
        &[],
        r#""cluster": { "replicas": 0 }, "until": "2s",
        "clients": [{ "name": "c1", "workload": "counters", "rate": "1/s", "prefix": "k7259", "keys": 1, "group": 4, "reads": "0/1" }],
        "timeline": [{ "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "SETSLOT", "0", "NODE", "id-of:n2"] } }]"#,
    );
}

#[test]
fn a_replica_that_is_told_to_follow_a_replaced_dead_master_is_a_known_weakness() {
    assert_findings(
        &["L6 as RM-06"],
        r#""cluster": { "settings": { "cluster-node-timeout": "2s" } }, "timeline": [{ "at": "1s", "power-off": "n1" },
        { "at": "10s", "command": { "node": "n5", "argv": ["CLUSTER", "REPLICATE", "id-of:n1"] } }]"#,
    );
}

#[test]
fn a_forgotten_node_that_hears_of_a_new_one_is_a_known_weakness() {
    assert_findings(
        &["L10 as HS-04"],
        r#""cluster": { "masters": 2, "extra": 1 }, "until": "20s", "timeline": [
        { "at": "1s", "command": { "node": "all", "argv": ["CLUSTER", "FORGET", "id-of:n3"] } },
        { "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "MEET", "ip-of:e1", "port-of:e1"] } }]"#,
    );
}

#[test]
fn a_successor_that_was_reset_owes_no_slots() {
    assert_findings(
        &[],
        r#""cluster": { "settings": { "cluster-node-timeout": "2s" } }, "timeline": [{ "at": "5s", "power-off": "n2" },
        { "at": "10s", "command": { "node": "n5", "argv": ["CLUSTER", "RESET", "SOFT"] } }]"#,
    );
}

#[test]
fn time_limits_start_when_the_last_delayed_message_has_arrived() {
    assert_findings(
        &[],
        r#""cluster": { "masters": 2, "replicas": 0, "settings": { "cluster-node-timeout": "2s" } }, "until": "3s",
        "timeline": [{ "at": "1s", "network": { "between": ["*", "n2"], "latency": "15657ms", "one-way": true }, "for": "10s" }]"#,
    );
}

#[test]
fn a_vote_that_arrives_after_the_victory_does_not_hide_that_old_votes_are_used_again() {
    assert_findings(
        &["S4 as X-1"],
        r#""seed": 4, "until": "18s", "timeline": [
        { "at": "5s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER", "TAKEOVER"] } },
        { "at": "12191ms", "command": { "node": "n1", "argv": ["CLUSTER", "FAILOVER"] } },
        { "at": "15s", "command": { "node": "replicas", "argv": ["CLUSTER", "FAILOVER", "FORCE"] } },
        { "at": "17s", "command": { "node": "n1", "argv": ["CLUSTER", "FAILOVER", "FORCE"] } }]"#,
    );
}

#[test]
fn nodes_that_know_each_other_only_through_a_lost_meet_are_a_known_weakness() {
    assert_findings(
        &["L10 as HS-02"],
        r#""cluster": { "replicas": 0, "extra": 1, "settings": { "cluster-node-timeout": "1s" } }, "until": "30s",
        "timeline": [{ "at": "1s", "command": { "node": "e1", "argv": ["CLUSTER", "MEET", "ip-of:n3", "port-of:n3"] } },
        { "when": { "event": "handshake-completed" }, "crash": "it", "for": "10s" }]"#,
    );
}

#[test]
fn a_replica_keeps_the_keys_of_a_slot_that_was_taken_from_its_dead_master_by_hand() {
    assert_findings(
        &[],
        r#""timeline": [{ "at": "1s", "command": { "node": "n1", "argv": ["SET", "{k7259:0}:a", "1"] } },
        { "at": "2s", "crash": "n1" },
        { "at": "10s", "command": { "node": "n3", "argv": ["CLUSTER", "SETSLOT", "0", "NODE", "id-of:n3"] } }]"#,
    );
}

#[test]
fn a_node_that_forgot_a_replica_misses_its_promotion_by_a_known_weakness() {
    assert_findings(
        &["L1 as HS-04", "L10 as HS-04", "L2 as HS-04"],
        r#""cluster": { "version": "redis-7.0", "settings": { "cluster-node-timeout": "2s" } }, "until": "40s", "timeline": [
        { "at": "1s", "command": { "node": "n4", "argv": ["CLUSTER", "FORGET", "id-of:n5"] } }, { "at": "1s", "crash": "n2" }]"#,
    );
}
