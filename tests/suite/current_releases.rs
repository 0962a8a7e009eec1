//! The elections of Valkey 9.2 and Redis 8.12, and what follows the release that a scenario names.
//!
//! Each result has a twin that lacks the change.

use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::Version;
use rcsim_protocol::settings::Releases;
use rcsim_runner::Options;
use serde_json::{Value, json};

use crate::repository::read;

fn run(scenario: &Value, seed: u64) -> Summary {
    let parsed = rcsim_scenario::parse(&scenario.to_string(), "test", &rcsim_runner::vocabulary());
    rcsim_runner::run(&parsed.unwrap_or_else(|errors| panic!("{errors}")), &Options::seeded(seed))
}

/// Three shards with a node timeout of 2 s. `cluster` and `keys` are added.
fn scenario(version: &str, cluster: Value, keys: Value) -> Value {
    let mut scenario = json!({ "name": "x", "data": "none", "until": "20s", "cluster": cluster });
    scenario["cluster"]["version"] = version.into();
    scenario["cluster"]["settings"]["cluster-node-timeout"] = "2s".into();
    scenario.as_object_mut().expect("an object").extend(keys.as_object().expect("an object").clone());
    scenario
}

fn meets_expectations(summary: &Summary) -> bool {
    summary.expectations.iter().all(|it| it.held() == Some(true))
}

fn command(at: &str, node: &str, words: &str) -> Value {
    json!({ "at": at, "command": { "node": node, "argv": Vec::from_iter(words.split(' ')) } })
}

#[test]
fn dv_137_refusals_end_a_split_vote_without_the_retry_time() {
    let longest_outage_ms = |version, dropped: &[&str]| {
        let mut split: Value =
            serde_json::from_str(&read("scenarios/library/split-vote.json")).expect("JSON");
        split["cluster"]["version"] = json!(version);
        let drops = dropped.iter().map(
            |kind| json!({ "at": "1s", "network": { "between": ["*", "*"], "drop": kind }, "for": "30s" }),
        );
        split["timeline"].as_array_mut().expect("a list").extend(drops);
        let outages = (1..=3).flat_map(|seed| run(&split, seed).impact.downtimes);
        outages.map(|it| (it.until_ns - it.from_ns) / 1_000_000).max().expect("an outage")
    };
    let with_refusals = longest_outage_ms("valkey-9.2", &[]);
    // The retry time is four node timeouts.
    for without in [longest_outage_ms("valkey-9.1", &[]), longest_outage_ms("valkey-9.2", &["auth-nack"])] {
        assert!(without > with_refusals + 5000, "{without} ms against {with_refusals} ms");
    }
}

#[test]
fn dv_138_the_replica_with_the_lower_priority_wins_a_tie() {
    for (held_back, winner) in [("n4", "n7"), ("n7", "n4")] {
        let nodes = json!([{ "name": held_back, "settings": { "cluster-replica-priority": 10 } }]);
        let keys = json!({
            "timeline": [command("1s", "n1", "SET b 1"), { "at": "5s", "crash": "n1" }],
            "expect": [{ "event": "promoted", "node": winner, "count": 1 }],
        });
        let tie = scenario("valkey-9.2", json!({ "replicas": 2, "nodes": nodes }), keys);
        assert!((1..=3).all(|seed| meets_expectations(&run(&tie, seed))), "{winner}");
    }
}

#[test]
fn dv_139_dv_150_a_moved_replica_without_data_is_elected_unless_its_release_prevents_that() {
    for (version, no_failover, is_elected) in [
        ("redis-8.10", "no", true),
        ("redis-8.12", "no", false),
        ("valkey-9.2", "no", true),
        ("valkey-9.2", "if-empty", false),
    ] {
        let settings =
            json!({ "cluster-allow-replica-migration": "no", "cluster-replica-no-failover": no_failover });
        let keys = json!({
            "timeline": [
                { "at": "1s", "crash": "n4" },
                command("6s", "n5", "CLUSTER REPLICATE id-of:n1"),
                { "at": "7s", "crash": "n1" },
            ],
            "expect": [{ "never": "promoted" }],
        });
        let summary = run(&scenario(version, json!({ "settings": settings }), keys), 1);
        assert_eq!(!meets_expectations(&summary), is_elected, "{version}, {no_failover}");
        let unexplained =
            summary.findings.iter().find(|it| it.known_as.is_none() && !it.id.starts_with("expect"));
        assert!(unexplained.is_none(), "{version}, {no_failover}: {unexplained:?}");
    }
}

#[test]
fn dv_139_a_replica_with_data_must_still_replace_its_master() {
    let keys = json!({ "timeline": [command("1s", "n1", "SET b 1"), { "at": "2s", "crash": "n1" }], "until": "40s" });
    let mut crash =
        scenario("valkey-9.2", json!({ "settings": { "cluster-replica-no-failover": "if-empty" } }), keys);
    assert_eq!(run(&crash, 1).verdict, Verdict::Passed);

    crash["cluster"]["without"] = json!(["winner-takes-elected-epoch"]);
    assert_ne!(run(&crash, 1).verdict, Verdict::Passed);
}

#[test]
fn dv_143_a_patch_release_does_not_hand_over_to_a_replica_that_may_not_fail_over() {
    for (version, hands_over) in [("valkey-9.1.3", true), ("valkey-9.1.4", false), ("valkey-9.2", false)] {
        let nodes = json!([{ "name": "n4", "settings": { "cluster-replica-no-failover": "yes" } }]);
        let cluster = json!({ "settings": { "shutdown-on-sigterm": "failover" }, "nodes": nodes });
        let keys = json!({ "timeline": [{ "at": "5s", "stop": "n1", "for": "5s" }], "expect": [{ "never": "promoted" }] });
        assert_eq!(!meets_expectations(&run(&scenario(version, cluster, keys), 1)), hands_over, "{version}");
    }
}

#[test]
fn dv_156_a_repeated_expiry_reaches_the_replica_only_in_a_release_with_the_fix() {
    for (line, broken, fixed) in [
        ("MSETEX 1 b v EX 100 NX EX 1000", "redis-8", "redis-8.12"),
        ("HSETEX b PX 100000 PX 200000 FIELDS 1 px v", "valkey-9.1.3", "valkey-9.1.4"),
    ] {
        let weaknesses = |version| {
            let keys = json!({ "timeline": [command("1s", "n1", line)], "until": "2s" });
            let findings = run(&scenario(version, json!({}), keys), 1).findings;
            Vec::from_iter(findings.iter().map(|it| it.known_as))
        };
        assert_eq!(weaknesses(broken), [Some("X-82"); 2], "{line}");
        assert_eq!(weaknesses(fixed), [], "{line}");
    }
}

#[test]
fn dv_157_an_aof_that_is_switched_on_during_a_load_is_refused_or_has_all_keys() {
    for (version, reply, rewrites) in
        [("redis-7.0", json!({ "error": "LOADING" }), false), ("redis-8", json!("OK"), true)]
    {
        let mut switch = command("3.5s", "n1", "CONFIG SET appendonly yes");
        switch["reply"] = reply;
        let keys = json!({
            "process": { "load-per-key": "1s" },
            "timeline": [command("1s", "n1", "SET b 1"), { "at": "2s", "stop": "n1" }, { "at": "3s", "restart": "n1" }, switch],
        });
        let summary = run(&scenario(version, json!({ "masters": 1, "replicas": 0 }), keys), 1);
        assert_eq!(summary.verdict, Verdict::Passed, "{version}");
        assert_eq!(summary.coverage.contains_key("aof-rewritten"), rewrites, "{version}");
    }
}

#[test]
fn ao_14_switching_the_aof_on_replaces_a_running_rewrite() {
    let timeline = [
        command("1s", "n1", "SET b 1"),
        command("2s", "n1", "BGREWRITEAOF"),
        command("2.1s", "n1", "CONFIG SET appendonly yes"),
    ];
    let keys = json!({ "process": { "save-per-key": "1s" }, "timeline": timeline });
    let summary = run(&scenario("redis-8", json!({ "masters": 1, "replicas": 0 }), keys), 1);
    assert_eq!(summary.verdict, Verdict::Passed, "{:?}", summary.findings);
    assert!(summary.coverage.contains_key("aof-rewritten"));
}

fn rollback(from: &str, to: &str) -> Summary {
    let keys = json!({
        "timeline": [
            command("3s", "n4", "BGREWRITEAOF"),
            { "at": "5s", "stop": "n4" },
            { "at": "7s", "restart": "n4", "version": to },
        ],
        "expect": [{ "eventually": "replicas-attached", "within": "12s" }],
    });
    run(&scenario(from, json!({ "settings": { "appendonly": "yes" } }), keys), 1)
}

#[test]
fn dv_68_a_rollback_fails_if_the_older_release_cannot_load_the_files() {
    for (from, to) in [("valkey-9.2", "valkey-9.1"), ("redis-8.8", "redis-8.6"), ("redis-8.12", "redis-8.8")]
    {
        assert_ne!(rollback(from, to).verdict, Verdict::Passed, "{from} to {to}");
    }
    for (from, to) in [("redis-8.2", "redis-7.4"), ("valkey-9.1.5", "valkey-9.0")] {
        assert_eq!(rollback(from, to).verdict, Verdict::Passed, "{from} to {to}");
    }
}

#[test]
fn a_release_whose_rdb_version_is_unknown_passes_only_among_its_own_series() {
    assert_eq!(rollback("valkey-9.3", "valkey-9.2").verdict, Verdict::Vacuous);
    assert_eq!(rollback("valkey-9.3.1", "valkey-9.3").verdict, Verdict::Passed);
}

/// The catalogue and the table of changes each name the patch releases with a fix, so this holds one to the other.
#[test]
#[ignore = "slow"]
fn no_release_shows_a_weakness_that_it_has_fixed() {
    let simulated = Releases::ALL.iter().filter_map(|it| {
        let (major, minor) = it.series();
        let name = |patch| format!("{}-{major}.{minor}.{patch}", it.vendor());
        let first = Version::typed_or_stand_in(&name(0))?;
        // An older series has the bugs of its model.
        (first.series() >= first.model().series()).then(|| Vec::from_iter((0..20).map(name)))
    });
    let series = Vec::from_iter(simulated);
    let mut fixes = 0;
    for bug in rcsim_runner::bugs().filter(|bug| bug.is_weakness()) {
        let rcsim_runner::Demonstration::By(name) = bug.shown else { continue };
        let text = read(&format!("scenarios/{name}.json"));
        for releases in &series {
            let versions = releases.iter().filter_map(|it| Version::typed_or_stand_in(it));
            let Some(fixed) = versions.clone().find(|it| bug.fixed.contains((*it).into())) else { continue };
            let set = [("cluster.version", &*fixed.to_string())];
            // A scenario may need a command or a setting that this release lacks.
            let (Some(scenario), _) = rcsim_scenario::check(&text, name, &rcsim_runner::vocabulary(), &set)
            else {
                continue;
            };
            if !scenario.cluster.without.is_empty() {
                continue;
            }
            let summary = rcsim_runner::run(&scenario, &Options::seeded(scenario.seed.unwrap_or(1)));
            let shown =
                summary.findings.iter().find(|it| it.known_as.is_none() && bug.finds.contains(&&*it.id));
            assert!(shown.is_none(), "{} on {fixed}: {shown:?}", bug.id);
            fixes += 1;
        }
    }
    assert!(fixes > 40, "{fixes}");
}
