//! A finding is named after a weakness only where real servers have it, and healthy clusters have no safety finding.

use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::{ServerFamily, Version};
use rcsim_runner::{Keep, Options};

use crate::committed::{RUNS, SCENARIOS};
use crate::repository::read;
use crate::versions;

/// Runs a scenario with some of its values replaced.
fn run(text: &str, set: &[(&str, &str)], seed: u64) -> Summary {
    let (scenario, errors) = rcsim_scenario::check(text, "test", &rcsim_runner::vocabulary(), set);
    let scenario = scenario.unwrap_or_else(|| panic!("{errors}"));
    rcsim_runner::run(&scenario, &Options { keep: Keep::Story, ..Options::seeded(seed) })
}

fn on(version: Version, text: &str) -> Summary {
    run(text, &[("cluster.version", version.name())], 1)
}

/// The distinct names of the findings of an invariant.
fn names(summary: &Summary, id: &str) -> Vec<Option<&'static str>> {
    let mut names: Vec<_> = summary.findings.iter().filter(|it| it.id == id).map(|it| it.known_as).collect();
    names.sort_unstable();
    names.dedup();
    names
}

fn moved_replica() -> String {
    read("scenarios/regressions/X-25-a-moved-replica-is-the-only-candidate.json")
}

#[test]
fn the_same_finding_has_the_name_of_its_version() {
    // Redis 8.12 does not elect that replica.
    for version in versions::all().filter(|version| *version != Version::Redis812) {
        let expected = if version.family() == ServerFamily::Redis { "EL-03" } else { "X-25" };
        assert_eq!(names(&on(version, &moved_replica()), "S11"), [Some(expected)], "{version}");
    }
}

#[test]
fn in_a_mixed_cluster_the_version_of_the_node_at_fault_decides() {
    for (others, candidate, expected) in
        [("redis-7.0", "valkey-9.1", "X-25"), ("valkey-8.1", "redis-7.4", "EL-03")]
    {
        let nodes = format!(r#"[{{ "name": "n5", "version": "{candidate}" }}]"#);
        let summary = run(&moved_replica(), &[("cluster.version", others), ("cluster.nodes", &nodes)], 1);
        assert_eq!(names(&summary, "S11"), [Some(expected)], "{candidate} among {others}");
    }
}

#[test]
#[ignore = "slow"]
fn dv_5_the_report_of_a_replaced_master_is_not_named_after_a_weakness_that_valkey_fixed() {
    let summary =
        run(&read("scenarios/library/nemesis-slow-voters.json"), &[("cluster.version", "valkey-9.1")], 19);
    assert_eq!(names(&summary, "S19"), [Some("X-8"), Some("X-9")]);
    assert_eq!(summary.verdict, Verdict::Passed);
}

#[test]
#[ignore = "slow"]
fn committed_scenarios_of_one_version_show_only_weaknesses_of_that_version() {
    let mut seen = 0;
    for (committed, summary) in SCENARIOS.iter().zip(&*RUNS) {
        let version = committed.scenario.cluster.version;
        let text = committed.scenario.to_json();
        if versions::all().any(|other| other != version && text.contains(other.name())) {
            continue;
        }
        for name in summary.findings.iter().filter_map(|finding| finding.known_as) {
            assert!(
                rcsim_runner::bug(name).is_some_and(|bug| bug.is_in(version)),
                "{}: {name}",
                committed.name
            );
            seen += 1;
        }
    }
    assert!(seen > 50, "{seen}");
}

#[test]
fn dv_80_a_consumer_that_only_the_master_has_is_no_difference_in_the_data() {
    let text = r#"{ "name": "idle consumers", "timeline": [
        { "at": "1s", "command": { "node": "n1", "argv": ["XGROUP", "CREATE", "b", "g", "$", "MKSTREAM"] } },
        { "at": "2s", "command": { "node": "n1", "argv": ["XREADGROUP", "GROUP", "g", "new", "STREAMS", "b", ">"] } },
        { "at": "2s", "command": { "node": "n1", "argv": ["XREADGROUP", "GROUP", "g", "old", "STREAMS", "b", "0"] } },
        { "at": "2s", "command": { "node": "n1", "argv": ["XCLAIM", "b", "g", "claims", "0", "1-1"] } },
        { "at": "2s", "command": { "node": "n1", "argv": ["XAUTOCLAIM", "b", "g", "sweeps", "0", "0"] } },
        { "at": "3s", "sh": "redis-cli -h n1 XINFO CONSUMERS b g | grep -c '^name$'", "as": "count" }
    ], "until": "5s" }"#;
    for version in versions::all() {
        let summary = on(version, text);
        assert_eq!(summary.findings, [], "{version}");
        // As on real servers.
        let expected = if version == Version::Redis70 { "1" } else { "4" };
        assert_eq!(summary.programs[0].shown().lines().last(), Some(expected), "{version}");
    }
}

#[test]
fn hs_5_the_gossip_of_a_meet_brings_no_strangers() {
    let text = r#"{ "name": "a MEET", "cluster": { "extra": 2 }, "timeline": [
        { "at": "1s", "command": { "node": "n2", "argv": ["CLUSTER", "MEET", "ip-of:e1", "6379"] } },
        { "at": "20s", "command": { "node": "e2", "argv": ["CLUSTER", "MEET", "ip-of:n3", "6379"] } }
    ], "until": "40s" }"#;
    for version in versions::all() {
        assert_eq!(on(version, text).findings, [], "{version}");
    }
}

#[test]
fn wr_2_a_replica_that_lost_its_stream_asks_for_votes_at_offset_0() {
    // The master comes back empty, and its replica cannot read the snapshot (DV-68).
    let text = r#"{ "name": "a failover between two streams",
        "cluster": { "version": "valkey-9.0", "nodes": [{ "name": "n1", "version": "redis-8" }] },
        "timeline": [
            { "at": "1s", "crash": "n1" }, { "at": "1100ms", "restart": "n1" },
            { "at": "5s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } }
        ],
        "expect": [{ "event": "election-won", "node": "n4" }], "until": "9s" }"#;
    let summary = run(text, &[], 1);
    assert_eq!((names(&summary, "S20"), summary.verdict), (vec![], Verdict::Passed));
}

#[test]
fn x_26_all_versions_hand_over_to_an_empty_replica() {
    let text = read("scenarios/regressions/X-26-a-manual-failover-promotes-an-empty-replica.json");
    for version in versions::all() {
        let summary = on(version, &text);
        assert_eq!(
            (names(&summary, "S20"), summary.verdict),
            (vec![Some("X-26")], Verdict::Passed),
            "{version}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn dv_15_valkey_9_deletes_foreign_keys_at_a_promotion() {
    for version in [Version::Valkey81, Version::Valkey90, Version::Valkey91] {
        let summary = run(&moved_replica(), &[("cluster.version", version.name()), ("until", "60s")], 1);
        let expected = if version == Version::Valkey81 { vec![Some("X-25")] } else { vec![] };
        assert_eq!(names(&summary, "S12"), expected, "{version}");
    }
}

#[test]
fn dv_20_a_replica_of_valkey_stays_with_a_dead_empty_master_only_if_it_may_not_stand() {
    for (restart, expected) in [
        ("", vec![]),
        (r#", { "at": "2s", "crash": "n8" }, { "at": "4s", "restart": "n8" }"#, vec![Some("RM-06")]),
    ] {
        let text = format!(
            r#"{{ "name": "an empty master dies", "until": "90s",
                "cluster": {{ "masters": 4, "nodes": [{{ "name": "n4", "slots": "none" }}], "settings": {{ "cluster-node-timeout": "2s" }} }},
                "timeline": [{{ "at": "2s", "crash": "n4" }}{restart}] }}"#
        );
        assert_eq!(names(&on(Version::Valkey91, &text), "L6"), expected);
    }
}

#[test]
fn dv_23_a_replica_of_valkey_that_was_down_misses_the_new_slot_of_its_master() {
    let text = r#"{ "name": "a slot for a dying master", "cluster": { "settings": { "cluster-node-timeout": "2s" } },
        "timeline": [
            { "at": "1s", "crash": "n5" },
            { "at": "3s", "command": { "node": "n2", "argv": ["CLUSTER", "SETSLOT", "7", "IMPORTING", "id-of:n1"] } },
            { "at": "3100ms", "command": { "node": "n2", "argv": ["CLUSTER", "SETSLOT", "7", "NODE", "id-of:n2"] } },
            { "at": "4s", "crash": "n2" }, { "at": "5s", "restart": "n5" },
            { "at": "9s", "command": { "node": "n5", "argv": ["CLUSTER", "FAILOVER", "TAKEOVER"] } }
        ], "until": "120s" }"#;
    assert_eq!(names(&on(Version::Valkey91, text), "L11"), [Some("MI-02")]);
}

#[test]
fn a_replica_has_the_data_of_a_master_that_is_down_when_the_run_begins() {
    let id = |node: usize| node.to_string().repeat(40);
    let roles = [
        "master - 0 0 1 connected 0-5460",
        "master - 0 0 2 connected 5461-10922",
        "master - 0 0 3 connected 10923-16383",
        &format!("slave {} 0 0 1 connected", id(1)),
    ]
    .map(str::to_owned);
    let node = |me: usize| {
        let line = |node: usize| {
            let myself = if node == me { "myself," } else { "" };
            format!(r#""{} 172.20.0.{node}:6379@16379 {myself}{}""#, id(node), roles[node - 1])
        };
        let lines = [1, 2, 3, 4].map(line).join(", ");
        let down = if me == 1 { r#", "down-for": "1s""# } else { "" };
        format!(
            r#"{{ "name": "n{me}", "address": "172.20.0.{me}", "nodes-conf": [{lines}, "vars currentEpoch 3 lastVoteEpoch 0"]{down} }}"#
        )
    };
    let text = format!(
        r#"{{ "name": "a recorded state", "expect": [{{ "event": "election-won", "node": "n4" }}], "until": "30s",
            "cluster": {{ "masters": 4, "replicas": 0, "formed": false, "nodes": [{}] }} }}"#,
        [1, 2, 3, 4].map(node).join(", ")
    );
    let summary = run(&text, &[], 1);
    assert_eq!((names(&summary, "S11"), summary.verdict), (vec![], Verdict::Passed));
}

#[test]
#[ignore = "slow"]
fn dv_46_a_node_that_was_reset_may_add_a_banned_node_again() {
    let text = r#"{ "name": "FORGET, then RESET", "cluster": { "replicas": 2, "version": "valkey-8.1",
        "settings": { "cluster-node-timeout": "1s" } }, "timeline": [
            { "at": "2s", "command": { "node": "n8", "argv": ["CLUSTER", "FORGET", "id-of:n4"] } },
            { "at": "6s", "command": { "node": "n8", "argv": ["CLUSTER", "RESET", "SOFT"] } }
        ], "until": "9s" }"#;
    for seed in 1..=10 {
        assert_eq!(names(&run(text, &[], seed), "S16"), [], "seed {seed}");
    }
}
