//! Do nodes of each version do what real servers of that version were seen to do?
//!
//! `docs/rules/20-later-versions.md` marks each version's results from real servers with "[seen on a real server]".

use rcsim_observe::{Finding, Summary};
use rcsim_protocol::Version;
use rcsim_runner::Options;

const OLD: [Version; 1] = [Version::Redis70];
const REDIS: [Version; 5] =
    [Version::Redis70, Version::Redis72, Version::Redis74, Version::Redis8, Version::Redis812];
const VALKEY: [Version; 4] = [Version::Valkey81, Version::Valkey90, Version::Valkey91, Version::Valkey92];

/// Runs a scenario with nodes of this version; `rest` is what the scenario says beside its cluster.
fn run(version: Version, cluster: &str, rest: &str) -> Summary {
    // The time at which they were tried.
    let timeout = if rest.contains("FAILOVER") { "2s" } else { "1s" };
    let text = format!(
        r#"{{ "name": "a check", "cluster": {{ {cluster} "version": "{version}",
            "settings": {{ "cluster-node-timeout": "{timeout}" }} }}, {rest} }}"#
    );
    let scenario = rcsim_scenario::parse(&text, "check", &rcsim_runner::vocabulary());
    let scenario = scenario.unwrap_or_else(|errors| panic!("{version}: {errors}"));
    rcsim_runner::run(&scenario, &Options::seeded(1))
}

/// Whether the expectations of a run hold.
fn holds(version: Version, cluster: &str, rest: &str) -> bool {
    let summary = run(version, cluster, rest);
    // In a view a demoted master can keep its slots for a moment (DV-8).
    let lasts = |finding: &&Finding| finding.known_as != Some("SL-10");
    let broken: Vec<&str> =
        summary.findings.iter().filter(lasts).map(|finding| finding.id.as_str()).collect();
    // Weaknesses of Redis that the invariants find, too: one master never says FAIL, old votes are counted again, and a
    // node that half of the cluster knows stays so.
    let is_expected = |id: &&str| id.starts_with("expect-") || ["L3", "S4", "L10"].contains(id);
    assert!(broken.iter().all(is_expected), "{version}: {broken:?}");
    broken.is_empty()
}

pub(crate) fn all() -> impl Iterator<Item = Version> {
    Version::ALL.iter().map(|(version, ..)| *version)
}

#[test]
fn dv_32_the_only_voter_turns_pfail_into_fail_but_in_7_0() {
    for version in all() {
        let fails = holds(
            version,
            r#""masters": 1, "replicas": 1,"#,
            r#""timeline": [ { "at": "2s", "crash": "n2" } ], "expect": [ { "event": "fail" } ], "until": "8s""#,
        );
        assert_eq!(fails, !OLD.contains(&version), "{version}");
    }
}

#[test]
fn dv_20_only_valkey_replaces_a_master_without_slots() {
    for version in all() {
        let replaced = holds(
            version,
            r#""masters": 4, "replicas": 1, "nodes": [ { "name": "n4", "slots": "none" } ],"#,
            r#""timeline": [ { "at": "2s", "crash": "n4" } ],
               "expect": [ { "event": "promoted", "node": "n8" } ], "end": "until", "until": "12s""#,
        );
        assert_eq!(replaced, VALKEY.contains(&version), "{version}");
    }
}

#[test]
fn dv_40_a_replica_that_restarts_without_its_master_is_never_elected() {
    for version in all() {
        let stays = holds(
            version,
            "",
            r#""timeline": [ { "at": "2s", "crash": "n1" }, { "at": "2s", "crash": "n4" },
                             { "at": "4s", "restart": "n4" } ],
               "expect": [ { "never": "promoted" } ], "end": "until", "until": "16s""#,
        );
        assert!(stays, "{version}");
    }
}

#[test]
fn dv_57_select_is_refused_in_the_words_of_the_version() {
    for version in all() {
        let words = match version {
            Version::Valkey90 | Version::Valkey91 | Version::Valkey92 => "ERR DB index is out of range",
            _ => "ERR SELECT is not allowed in cluster mode",
        };
        let rest = format!(
            r#""timeline": [ {{ "at": "1s", "command": {{ "node": "n1", "argv": ["SELECT", "1"] }},
                               "reply": {{ "error": "{words}" }} }} ], "until": "2s""#
        );
        assert!(holds(version, "", &rest), "{version}");
    }
}

#[test]
fn dv_49_a_third_manual_failover_lasts_only_in_valkey() {
    let ask = |at: &str, node: &str| {
        format!(r#"{{ "at": "{at}", "command": {{ "node": "{node}", "argv": ["CLUSTER", "FAILOVER"] }} }}"#)
    };
    let timeline = [ask("2s", "n4"), ask("3s", "n1"), ask("4s", "n4")].join(", ");
    let rest = format!(
        r#""timeline": [ {timeline} ], "expect": [ {{ "role": {{ "node": "n4", "is": "master" }} }} ], "until": "12s""#
    );
    for version in all() {
        assert_eq!(holds(version, "", &rest), VALKEY.contains(&version), "{version}");
    }
}

#[test]
#[ignore = "slow"]
fn dv_63_dv_68_another_version_reads_nodes_conf_but_not_every_snapshot() {
    for version in all() {
        for next in all() {
            let rest = format!(
                r#""timeline": [ {{ "at": "2s", "stop": "n6" }},
                                 {{ "at": "3s", "restart": "n6", "version": "{next}" }} ],
                   "expect": [ {{ "state": "converged" }} ], "until": "12s""#
            );
            let starts = next.reads_snapshots(version.snapshots());
            assert_eq!(holds(version, "", &rest), starts, "from {version} to {next}");
        }
    }
}

#[test]
fn dv_83_valkey_in_a_formed_cluster_of_redis_8_cannot_restart_and_that_is_named() {
    let nodes = r#""nodes": [ { "name": "n4", "version": "valkey-9.1" } ],"#;
    let rest =
        r#""timeline": [ { "at": "1s", "crash": "n4" }, { "at": "2s", "restart": "n4" } ], "until": "3s""#;
    for (others, expected) in [(Version::Redis8, &[Some("X-24")][..]), (Version::Redis74, &[])] {
        let summary = run(others, nodes, rest);
        let found = summary.findings.iter().filter(|finding| finding.id == "S15");
        assert_eq!(found.map(|finding| finding.known_as).collect::<Vec<_>>(), expected, "{others}");
    }
}

#[test]
fn the_library_chooses_a_version_and_upgrades_one_node() {
    let mut cluster = rcsim::Simulation::builder().version(Version::Valkey81).build().expect("it is right");
    cluster.crash("n4").expect("it is there");
    cluster.restart_as("n4", rcsim::prelude::Version::Valkey91).expect("it is there");
    cluster.run_for(rcsim::prelude::Span::from_secs(1));
    for (node, number) in [("n1", "8.1.1"), ("n4", "9.1.0")] {
        let info = cluster.command(node, ["INFO", "server"]).expect("it is there").expect("it answers");
        assert!(info.to_string().contains(&format!("valkey_version:{number}")), "{node}: {info}");
    }
}

#[test]
fn a_failover_takes_as_long_as_the_delays_of_the_version_say() {
    let delay = |version| {
        let timeline = r#""timeline": [ { "at": "2s", "crash": "n1" } ], "until": "8s""#;
        let summary = run(version, "", timeline);
        let failover = &summary.failovers[0];
        let scheduled = failover.first_fail_ms;
        let promoted = failover.promoted_ms;
        (promoted.expect("a winner").0 - scheduled.expect("a FAIL").0) / 1000
    };
    assert!(REDIS.into_iter().all(|version| (500..1_200).contains(&delay(version))));
    assert!((500..1_200).contains(&delay(Version::Valkey81)));
    assert!((33..200).contains(&delay(Version::Valkey90)));
    assert!(delay(Version::Valkey91) < 20);
}

/// One command that n1 gets, with its reply.
pub(crate) fn ask(at: &str, node: &str, argv: &str, reply: &str) -> String {
    let words: Vec<String> = argv.split(' ').map(|word| format!("\"{word}\"")).collect();
    let argv = words.join(", ");
    format!(r#"{{ "at": "{at}", "command": {{ "node": "{node}", "argv": [{argv}] }}, "reply": {reply} }}"#)
}

const OK: &str = r#""OK""#;

#[test]
fn dv_23_replicas_know_the_open_slots_only_in_valkey() {
    let open = ask("2s", "n1", "CLUSTER SETSLOT 5 MIGRATING id-of:n2", OK);
    let rest = format!(
        r#""timeline": [ {open} ], "expect": [ {{ "event": "slot-opened", "node": "n4" }} ], "until": "4s""#
    );
    for version in all() {
        assert_eq!(holds(version, "", &rest), VALKEY.contains(&version), "{version}");
    }
}

#[test]
fn dv_23_without_its_replica_a_master_refuses_setslot_and_the_replica_does_it_all_the_same() {
    let error = r#"{ "error": "NOREPLICAS Not enough good replicas to write." }"#;
    let open = ask("2s", "n1", "CLUSTER SETSLOT 5 MIGRATING id-of:n2 TIMEOUT 300", error);
    let rest = format!(
        r#""timeline": [ {{ "at": "1900ms", "pause": "n4", "for": "600ms" }}, {open} ],
           "expect": [ {{ "event": "slot-opened", "node": "n4" }}, {{ "never": "slot-opened", "node": "n1" }} ],
           "until": "4s""#
    );
    for version in VALKEY {
        assert!(holds(version, "", &rest), "{version}");
    }
}

#[test]
fn dv_12_a_move_survives_failovers_of_both_ends_only_in_valkey() {
    let timeline = [
        ask("2s", "n2", "CLUSTER SETSLOT 0 IMPORTING id-of:n1", OK),
        ask("3s", "n1", "CLUSTER SETSLOT 0 MIGRATING id-of:n2", OK),
        ask("4s", "n5", "CLUSTER FAILOVER", OK),
        ask("8s", "n4", "CLUSTER FAILOVER", OK),
        // No key of the slot is there, so its new master sends clients to the new target.
        ask("12s", "n4", "GET {06S}", r#"{ "error": "ASK 0 10.0.0.5:6379" }"#),
        ask("13s", "n5", "CLUSTER SETSLOT 0 NODE id-of:n5", OK),
    ];
    let timeline = timeline.join(", ");
    let rest = format!(
        r#""timeline": [ {timeline} ], "expect": [ {{ "owner": {{ "slots": "0", "is": "n5" }} }} ], "until": "20s""#
    );
    for version in all() {
        assert_eq!(holds(version, "", &rest), VALKEY.contains(&version), "{version}");
    }
}

#[test]
fn dv_45_a_replica_leaves_its_master_since_valkey_9() {
    for version in all() {
        let is_known = matches!(version, Version::Valkey90 | Version::Valkey91 | Version::Valkey92);
        let refused = r#"{ "error": "ERR wrong number of arguments for 'cluster|replicate' command" }"#;
        let leave = ask("2s", "n4", "CLUSTER REPLICATE NO ONE", if is_known { OK } else { refused });
        let role = if is_known { r#""master""# } else { r#""replica", "of": "n1""# };
        let rest = format!(
            r#""timeline": [ {leave} ], "expect": [ {{ "role": {{ "node": "n4", "is": {role} }} }} ], "until": "6s""#
        );
        assert!(holds(version, "", &rest), "{version}");
    }
}

#[test]
#[ignore = "slow"]
fn dv_50_a_master_of_valkey_9_hands_over_before_it_ends() {
    // n4 is told to stand when it has the writes of all clients, long before any node suspects n1.
    let rest = r#""clients": [ { "name": "c1", "rate": "500/s" } ],
        "timeline": [ { "at": "5s", "command": { "node": "n1", "argv": ["SHUTDOWN", "FAILOVER"] } } ],
        "expect": [ { "event": "promoted", "node": "n4", "count": 1 }, { "never": "fail", "about": "n1" },
                    { "lost-acknowledged-writes": 0 } ],
        "end": "until", "until": "7s""#;
    for version in all() {
        let is_known = matches!(version, Version::Valkey90 | Version::Valkey91 | Version::Valkey92);
        assert_eq!(holds(version, "", rest), is_known, "{version}");
    }
}

#[test]
fn dv_9_a_handshake_that_only_one_side_completed_is_repeated_in_valkey() {
    let rest = r#""timeline": [
            { "at": "2s", "network": { "between": ["e1", "n1"], "drop": "pong", "one-way": true }, "for": "3s" },
            { "at": "2100ms", "command": { "node": "e1", "argv": ["CLUSTER", "MEET", "ip-of:n1", "port-of:n1"] },
              "reply": "OK" } ], "until": "20s""#;
    // L10 finds it if e1 knows the others for long, and they do not know e1.
    for version in all() {
        assert_eq!(holds(version, r#""extra": 1,"#, rest), VALKEY.contains(&version), "{version}");
    }
}

// ---- settings of later versions -------------------------------------------------------------------------------------

#[test]
fn dv_47_a_manual_failover_is_given_up_when_its_time_is_over() {
    // The master never hears that n4 wants its place.
    let run = |timeout: &str, until: &str| {
        let rest = format!(
            r#""nodes": [ {{ "name": "n4", "settings": {{ "cluster-manual-failover-timeout": "{timeout}" }} }} ],"#
        );
        let lost = r#""timeline": [
            { "at": "2s", "network": { "between": ["n4", "n1"], "drop": "mfstart" }, "for": "500ms" },
            { "at": "2100ms", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER"] } } ],
            "expect": [ { "event": "manual-failover-timed-out", "node": "n4" } ]"#;
        holds(Version::Valkey81, &rest, &format!(r#"{lost}, "end": "until", "until": "{until}""#))
    };
    assert_eq!([run("500ms", "3s"), run("2s", "3s"), run("2s", "5s")], [true, false, true]);
}

#[test]
fn dv_3_a_forgotten_id_is_unknown_when_its_ban_is_over() {
    let unknown = r#"{ "error": "ERR Unknown node" }"#;
    // It would come back by a MEET if it ran.
    let steps = [
        r#"{ "at": "1s", "crash": "n6" }"#.to_owned(),
        ask("2s", "n1", "CLUSTER FORGET id-of:n6", OK),
        ask("4s", "n1", "CLUSTER FORGET id-of:n6", OK),
        ask("9s", "n1", "CLUSTER FORGET id-of:n6", unknown),
    ];
    let settings = r#""nodes": [ { "name": "n1", "settings": { "cluster-blacklist-ttl": "4s" } } ],"#;
    let rest = format!(r#""timeline": [ {} ], "until": "10s""#, steps.join(", "));
    assert!(holds(Version::Valkey81, settings, &rest));
}

/// What n1 counts in CLUSTER INFO within ten seconds of quiet.
fn counted(settings: &str, nodes: u16, field: &str) -> u64 {
    let text = format!(
        r#"{{ "name": "quiet", "until": "1h", "cluster": {{ "masters": {nodes}, "replicas": 0, "version": "valkey-9.1",
            "settings": {{ {settings} }} }} }}"#
    );
    let scenario = rcsim::parse(&text).expect("it is right");
    let mut cluster = rcsim::Simulation::from_scenario(&scenario, 1);
    cluster.run_for(rcsim::prelude::Span::from_secs(10));
    let info = cluster.command("n1", ["CLUSTER", "INFO"]).expect("it is there").expect("it answers");
    let info = info.to_string();
    let line = info.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
    line.expect("it is counted").trim().parse().expect("a number")
}

#[test]
fn dv_26_nodes_are_pinged_as_often_as_the_interval_says() {
    let pings = |settings| counted(settings, 6, "cluster_stats_messages_ping_sent");
    assert!(pings(r#""cluster-node-timeout": "15s""#) < 20);
    let often = pings(r#""cluster-node-timeout": "15s", "cluster-ping-interval": "500ms""#);
    assert!((60..=120).contains(&often), "{often}");
}

#[test]
fn dv_53_a_heartbeat_tells_of_as_many_nodes_as_the_setting_says() {
    let mean = |settings: &str| {
        let [bytes, messages] = ["bytes_sent", "messages_sent"]
            .map(|field| counted(settings, 20, &format!("cluster_stats_{field}")));
        bytes / messages
    };
    // A header, a shard id, and 104 bytes for each node.
    let few = mean("");
    let all = mean(r#""cluster-message-gossip-perc": 100"#);
    assert!(all - few > 13 * 104 && all - few <= 15 * 104, "{few} {all}");
}

#[test]
fn dv_64_a_failed_master_stays_in_its_shard_but_in_7_0() {
    for version in all() {
        let text =
            format!(r#"{{ "name": "a failover", "until": "1h", "cluster": {{ "version": "{version}" }} }}"#);
        let mut cluster = rcsim::Simulation::from_scenario(&rcsim::parse(&text).expect("it is right"), 1);
        cluster.crash("n1").expect("it runs");
        cluster.run_for(rcsim::prelude::Span::from_secs(40));
        let shards = cluster.command("n2", ["CLUSTER", "SHARDS"]).expect("it is there").expect("it answers");
        let rcsim::prelude::Reply::Array(shards) = shards else { panic!("{version}: {shards}") };
        assert_eq!(shards.len(), if OLD.contains(&version) { 4 } else { 3 }, "{version}");
    }
}

// ---- cures of known weaknesses --------------------------------------------------------------------------------------

/// Runs a committed regression with nodes of this version.
fn regression(name: &str, version: Version, until: &str) -> Summary {
    let text = crate::repository::read(&format!("scenarios/regressions/{name}.json"));
    let set = [("cluster.version", version.name()), ("until", until)];
    let (scenario, errors) = rcsim_scenario::check(&text, name, &rcsim_runner::vocabulary(), &set);
    let scenario = scenario.unwrap_or_else(|| panic!("{errors}"));
    rcsim_runner::run(&scenario, &Options::seeded(scenario.seed.unwrap_or(1)))
}

fn finds(summary: &Summary, name: &str) -> bool {
    summary.findings.iter().any(|finding| finding.id == name || finding.known_as == Some(name))
}

#[test]
#[ignore = "slow"]
fn dv_13_only_valkey_replicates_from_an_address_that_came_by_gossip() {
    for version in all() {
        let summary = regression("HS-06-a-new-address-that-came-by-gossip", version, "45s");
        // The third expectation is that the replication never comes up again.
        assert_eq!(finds(&summary, "expect-3"), VALKEY.contains(&version), "{version}");
    }
}

#[test]
#[ignore = "slow"]
fn dv_21_a_replica_of_valkey_does_not_stand_with_the_offset_of_its_former_shard() {
    for version in [Version::Redis8, Version::Valkey81, Version::Valkey91] {
        let summary = regression("EL-03-a-replica-from-another-shard-takes-over", version, "41s");
        assert_eq!(finds(&summary, "EL-03"), REDIS.contains(&version), "{version}");
    }
}

#[test]
fn dv_16_a_split_vote_in_valkey_is_not_put_down_to_equal_ranks() {
    let summary = regression("EL-07-siblings-split-the-vote", Version::Valkey91, "90s");
    assert!(finds(&summary, "X-21") && !finds(&summary, "EL-07"), "{:?}", summary.findings);
}

#[test]
#[ignore = "slow"]
fn dv_3_a_ban_that_came_by_ping_ends_with_the_original_one() {
    let summary = regression("HS-04-a-forgotten-node-comes-back", Version::Valkey91, "130s");
    assert!(!finds(&summary, "S16"), "{:?}", summary.findings);
}

#[test]
fn dv_3_s16_holds_a_node_to_the_ban_of_its_settings() {
    // Redis 7.0 does not hear of the FORGET, and goes on gossiping about n6.
    let nodes = r#""nodes": [ { "name": "n1", "version": "valkey-9.1", "settings": { "cluster-blacklist-ttl": "4s" } } ],"#;
    let forget = ask("2s", "n1", "CLUSTER FORGET id-of:n6", OK);
    let rest = format!(
        r#""timeline": [ {forget} ], "expect": [ {{ "event": "node-added", "node": "n1" }} ], "until": "12s""#
    );
    for (without, is_broken) in [("", false), (r#""without": ["forgotten-stay-away"],"#, true)] {
        let summary = run(Version::Redis70, &format!("{nodes} {without}"), &rest);
        assert_eq!((finds(&summary, "S16"), finds(&summary, "expect-1")), (is_broken, false), "{without}");
    }
}

#[test]
fn dv_50_after_a_plain_sigterm_the_replica_waits_for_the_fail() {
    // Real servers took 2974 to 4053 ms at this node timeout, and about 100 with a handover.
    for (version, hands_over) in
        all().map(|it| (it, false)).chain([(Version::Valkey90, true), (Version::Valkey91, true)])
    {
        let (setting, none_before, until) = match hands_over {
            true => (r#", "shutdown-on-sigterm": "failover""#, "4999ms", "5300ms"),
            false => ("", "7s", "9500ms"),
        };
        let text = format!(
            r#"{{ "name": "SIGTERM", "until": "{until}",
                "cluster": {{ "version": "{version}", "settings": {{ "cluster-node-timeout": "2s" {setting} }} }},
                "timeline": [ {{ "at": "5s", "stop": "n1" }},
                              {{ "at": "5200ms", "check": [ {{ "event": "exited", "node": "n1" }} ] }},
                              {{ "at": "{none_before}", "check": [ {{ "never": "promoted" }} ] }} ],
                "expect": [ {{ "event": "promoted", "node": "n4", "count": 1 }} ] }}"#
        );
        let summary = rcsim_runner::run(&rcsim::parse(&text).expect("it is right"), &Options::seeded(1));
        assert!(
            summary.expectations.iter().all(|it| it.held() == Some(true)),
            "{version}: {:?}",
            summary.findings
        );
    }
}

#[test]
fn dv_48_a_manual_failover_of_valkey_does_not_wait_for_the_retry_of_an_election() {
    let force = ask("11s", "n4", "CLUSTER FAILOVER FORCE", OK);
    let rest = format!(
        r#""timeline": [ {{ "at": "2s", "crash": "n1" }},
                         {{ "at": "2s", "network": {{ "between": ["n4", "*"], "drop": "auth-req" }}, "for": "6s" }}, {force} ],
           "expect": [ {{ "event": "promoted", "node": "n4" }} ], "end": "until", "until": "12s""#
    );
    for version in all() {
        assert_eq!(holds(version, "", &rest), VALKEY.contains(&version), "{version}");
    }
}

#[test]
fn dv_48_valkey_asks_for_votes_in_the_turn_of_a_forced_failover() {
    let force = ask("2s", "n4", "CLUSTER FAILOVER FORCE", OK);
    let rest = format!(
        r#""timeline": [ {force}, {{ "at": "2001ms", "check": [ {{ "event": "election-started" }} ] }} ], "until": "3s""#
    );
    for version in all() {
        let is_late = finds(&run(version, "", &rest), "check-1-1-unseen");
        assert_eq!(is_late, REDIS.contains(&version), "{version}");
    }
}

#[test]
#[ignore = "slow"]
fn dv_8_dv_10_a_late_ping_sends_a_replica_back_only_in_valkey_before_9_1() {
    for version in all() {
        let summary = regression("X-22-a-replica-returns-to-its-dead-master", version, "12s");
        assert_eq!(
            finds(&summary, "L6"),
            matches!(version, Version::Valkey81 | Version::Valkey90),
            "{version}"
        );
    }
}
