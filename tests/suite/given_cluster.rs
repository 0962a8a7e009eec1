//! The nemesis `everything` on a user's cluster: it keeps the cluster, fits any layout, and finds what is wrong with it.

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use rcsim::strategies;
use rcsim_observe::{Summary, Verdict};
use rcsim_runner::{Keep, Options, plan};
use rcsim_scenario::{Colour, Scenario};
use serde_json::{Value, json};

use crate::committed::{on_threads, parse};

fn text(mut keys: Value) -> String {
    keys["name"] = json!("mine");
    keys["nemesis"] = json!({ "faults": "everything" });
    keys.to_string()
}

fn template(keys: Value) -> Scenario {
    parse(&text(keys), "mine.json")
}

/// Three shards with quick failovers and a slow client. `cluster` has further keys.
fn quick(mut cluster: Value) -> Scenario {
    cluster["settings"]["cluster-node-timeout"] = json!("1s");
    template(json!({ "cluster": cluster, "clients": [{ "name": "app", "rate": "5/s" }] }))
}

fn run(scenario: &Scenario, seed: u64) -> Summary {
    rcsim_runner::run(scenario, &Options { keep: Keep::Nothing, ..Options::seeded(seed) })
}

fn with_password() -> Scenario {
    template(json!({
        "cluster": {
            "version": "valkey-9.1", "masters": 2, "zones": 2, "names": ["c1", "db-1", "db-2", "db-3"],
            "settings": { "cluster-node-timeout": "1s", "requirepass": "it's", "masterauth": "it's", "port": 7000 },
        },
        "clients": [{ "name": "web", "profile": "go-redis", "rate": "5/s", "keys": 20, "password": "it's" }],
    }))
}

fn layouts() -> Vec<Scenario> {
    vec![
        with_password(),
        quick(json!({ "masters": 1, "replicas": 0 })),
        quick(json!({ "masters": 1, "replicas": 2, "extra": 3 })),
        quick(json!({ "masters": 4, "replicas": 0, "nodes": [{ "name": "n4", "slots": "none" }] })),
        quick(
            json!({ "nodes": [{ "name": "n6", "replica-of": "n1" }], "settings": { "appendonly": "yes" } }),
        ),
        template(json!({ "data": { "bytes": "100MB", "keys": 100_000 }, "network": { "latency": "2ms" } })),
    ]
}

#[test]
#[ignore = "slow"]
fn each_plan_keeps_the_cluster_and_is_read_back_from_its_file() {
    for given in layouts() {
        for seed in 1..=60 {
            let drawn = plan(&given, seed);
            let mut read = parse(&drawn.to_json(), "plan.json");
            read.set_end(read.end());
            assert_eq!(read, drawn, "seed {seed}");
            assert_eq!(
                (&drawn.cluster, &drawn.data, &drawn.network),
                (&given.cluster, &given.data, &given.network)
            );
            assert!(given.clients.is_empty() || drawn.clients == given.clients);
        }
    }
}

#[test]
#[ignore = "slow"]
fn the_first_seeds_pass_on_each_layout() {
    for (index, given) in layouts().iter().enumerate() {
        let seeds = Vec::from_iter(1..=8);
        assert_eq!(
            on_threads(2, &seeds, |seed| run(given, *seed).verdict),
            [Verdict::Passed; 8],
            "layout {index}"
        );
    }
}

#[test]
fn a_cluster_that_only_repeats_the_defaults_is_given_too_and_stays_so_in_a_file() {
    let given = template(json!({ "cluster": { "masters": 3 } }));
    assert!(parse(&given.to_json(), "saved.json").gives_cluster());
    assert!(!template(json!({ "cluster": { "settings": { "appendonly": "yes" } } })).gives_cluster());
}

#[test]
fn a_cluster_that_is_not_formed_is_refused() {
    let text = text(json!({ "cluster": { "formed": false } }));
    let errors =
        rcsim_scenario::parse(&text, "a", &rcsim_runner::vocabulary()).expect_err("it has no shards");
    assert!(errors.render(Colour::Plain).contains("needs a formed cluster"));
}

#[test]
#[ignore = "slow"]
fn the_operator_logs_in_and_moves_the_keys_of_the_clients() {
    let given = with_password();
    let runs = Vec::from_iter((1..=40).map(|seed| run(&given, seed)));
    for event in ["slot-opened", "keys-migrated", "manual-failover-requested"] {
        assert!(runs.iter().any(|run| run.coverage.contains_key(event)), "{event}");
    }
    let is_examined = |run: &&Summary| {
        run.expectations.iter().any(|it| it.text.contains("examination") && it.held() == Some(true))
    };
    assert!(runs.iter().filter(is_examined).count() >= 20);
}

#[test]
#[ignore = "slow"]
fn a_cluster_or_a_client_that_never_works_does_not_pass() {
    let mut without_masterauth = with_password();
    without_masterauth.cluster.settings.retain(|(name, _)| name != "masterauth");
    let mut without_login = with_password();
    without_login.clients[0].password = None;
    for broken in [without_masterauth, without_login] {
        assert_ne!(run(&broken, 1).verdict, Verdict::Passed);
    }
}

#[test]
#[ignore = "slow"]
fn the_examination_allows_only_the_errors_that_the_plan_gives_a_reason_for() {
    let given = quick(json!({ "settings": { "min-replicas-to-write": 2 } }));
    let results = |refuses_otherwise: bool| {
        let mut held = Vec::new();
        for seed in 1..=4 {
            let mut drawn = plan(&given, seed);
            if refuses_otherwise {
                drawn.cluster.settings.push(("rename-command".to_owned(), "SET \"\"".to_owned()));
            }
            let expectations = run(&drawn, seed).expectations;
            held.extend(
                expectations.iter().filter(|it| it.text.contains("examination")).filter_map(|it| it.held()),
            );
        }
        held.dedup();
        held
    };
    assert_eq!([results(false), results(true)], [[true], [false]]);
}

#[test]
#[ignore = "slow"]
fn missing_safeguards_are_found_on_the_given_cluster() {
    for (rule, invariant) in [("fail-ends", "L5"), ("manual-failover-ends", "L7")] {
        let given = quick(json!({ "without": [rule], "settings": { "appendonly": "yes" } }));
        let is_found =
            |seed| run(&given, seed).findings.iter().any(|it| it.id == invariant && it.known_as.is_none());
        assert!((1..=300).any(is_found), "{rule}");
    }
}

#[test]
fn the_strategy_takes_a_builder() {
    let cluster = rcsim::Simulation::builder().masters(5).replicas(2).setting("cluster-node-timeout", "2s");
    let case =
        strategies::everything(cluster).new_tree(&mut TestRunner::deterministic()).expect("a case").current();
    assert_eq!((case.scenario.cluster.masters, case.scenario.cluster.replicas), (5, 2));
    assert!(!case.scenario.timeline.is_empty());
}

#[test]
fn an_aof_that_differs_from_the_memory_is_found_without_a_restart() {
    let command = |at: &str, node: &str, line: &str| json!({ "at": at, "command": { "node": node, "argv": Vec::from_iter(line.split(' ')) } });
    let timeline = [
        command("1s", "n1", "SET b 1"),
        command("2s", "n2", "CLUSTER SETSLOT 3300 NODE id-of:n2"),
        command("2s", "n2", "CLUSTER BUMPEPOCH"),
    ];
    // Only Redis 7.0 deletes the keys of a lost slot without logging that.
    for (version, expected) in [("redis-7.0", vec![Some("X-12")]), ("redis-8", vec![])] {
        let cluster =
            json!({ "version": version, "settings": { "appendonly": "yes", "cluster-node-timeout": "1s" } });
        let text =
            json!({ "name": "x", "data": "none", "until": "5s", "cluster": cluster, "timeline": timeline });
        let findings = run(&parse(&text.to_string(), "x.json"), 1).findings;
        assert_eq!(
            Vec::from_iter(findings.iter().filter(|it| it.id == "S40").map(|it| it.known_as)),
            expected
        );
    }
}
