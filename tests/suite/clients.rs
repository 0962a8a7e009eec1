//! A default client keeps its rate, and each shard its share, whatever happens to the others.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};
use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::key_slot;
use rcsim_runner::Options;
use rcsim_scenario::{Pacing, Scenario};
use serde_json::{Value, json};

use crate::committed::parse;

/// The last slot of n1.
const LAST_SLOT: u16 = 5460;
const CUT_AT_S: u32 = 2;

fn run(scenario: &Value, seed: u64) -> Summary {
    rcsim_runner::run(
        &parse(&scenario.to_string(), "x.json"),
        &Options { operations: true, ..Options::seeded(seed) },
    )
}

/// The part of a client's keys that n1 has.
fn share_of_n1(keys: u32) -> f64 {
    let own = (0..keys).filter(|number| key_slot(format!("app:{number}").as_bytes()).number() <= LAST_SLOT);
    own.count() as f64 / f64::from(keys)
}

/// Whether a count of random requests is within four standard deviations of its mean.
fn is_near(count: usize, mean: f64) -> bool {
    (count as f64 - mean).abs() <= 4.0 * mean.sqrt() + 1.0
}

fn seeded(cases: u32) -> Config {
    Config { cases, rng_seed: RngSeed::Fixed(126), failure_persistence: None, ..Config::default() }
}

proptest! {
    #![proptest_config(seeded(12))]

    #[test]
    fn a_silent_shard_gets_its_share_of_the_writes(
        rate in 50..300u32,
        keys in 10..200u32,
        workload in prop::sample::select(vec!["registers", "sessions", "hashes", "multi-key", "transactions"]),
        profile in prop::sample::select(vec!["plain", "node-redis", "go-redis", "lettuce", "redis-py"]),
        seed in 1..1000u64,
    ) {
        let seconds = 8;
        let client = json!({ "name": "app", "rate": format!("{rate}/s"), "keys": keys, "reads": "0/1", "workload": workload, "profile": profile });
        let run = run(&json!({
            "name": "x", "clients": [client], "end": "until", "until": format!("{}s", CUT_AT_S + seconds),
            "timeline": [{ "at": format!("{CUT_AT_S}s"), "power-off": "n1" }],
        }), seed);
        let during = run.operations.iter().filter(|it| it.invoked_ns >= u64::from(CUT_AT_S) * 1_000_000_000);
        let (of_n1, others): (Vec<_>, Vec<_>) = during.partition(|it| key_slot(it.key.as_bytes()).number() <= LAST_SLOT);
        prop_assert!((of_n1.len() + others.len()).abs_diff((rate * seconds) as usize) <= 1);
        prop_assert!(is_near(of_n1.len(), f64::from(rate * seconds) * share_of_n1(keys)), "{}", of_n1.len());
        prop_assert!(others.iter().filter(|it| !it.outcome.is_ok()).count() <= 3, "only those in flight at the end");
    }

    #[test]
    fn an_isolated_master_acknowledges_its_share_until_it_notices(
        rate in 50..300u32,
        keys in 10..200u32,
        timeout_s in 2..5u32,
        seed in 1..1000u64,
    ) {
        let run = run(&json!({
            "name": "x", "cluster": { "settings": { "cluster-node-timeout": format!("{timeout_s}s") } },
            "clients": [{ "name": "app", "near": "n1", "rate": format!("{rate}/s"), "keys": keys }],
            "timeline": [{ "at": format!("{CUT_AT_S}s"), "partition": [["n1"], ["*"]], "for": "12s" }], "end": "until", "until": "25s",
        }), seed);
        let last_ns = run.losses.iter().map(|loss| loss.acknowledged_ns).max().expect("writes are lost");
        let seconds = last_ns as f64 / 1e9 - f64::from(CUT_AT_S);
        // The next ping is due within half a node timeout, and is then waited for.
        prop_assert!((0.8..1.6).contains(&(seconds / f64::from(timeout_s))), "{seconds}");
        let writes = f64::from(rate) / 2.0 * share_of_n1(keys) * seconds;
        prop_assert!(is_near(run.losses.len(), writes), "{} instead of {writes}", run.losses.len());
    }
}

#[test]
fn a_client_with_a_concurrency_or_a_pacing_waits_for_a_silent_shard() {
    let served = |client: Value| {
        let timeline = json!([{ "at": "1s", "pause": "n1" }]);
        run(
            &json!({ "name": "x", "clients": [client], "timeline": timeline, "end": "until", "until": "6s" }),
            1,
        )
        .impact
        .requests
        .served
    };
    assert!(served(json!({ "name": "app" })) > 700);
    for (key, value) in [("concurrency", json!(1)), ("pacing", json!("paced")), ("think", json!("1ms"))] {
        assert!(served(json!({ "name": "app", key: value })) < 300, "{key}");
    }
}

#[test]
fn spare_keys_are_used_again_so_that_they_number_no_more_than_the_writes_in_flight() {
    let client = json!({ "name": "app", "keys": 1, "reads": "0/1", "rate": "100/s" });
    let timeline = json!([{ "every": "1s", "from": "1s", "to": "8s", "pause": "all", "for": "200ms" }]);
    let run = run(
        &json!({ "name": "x", "clients": [client], "timeline": timeline, "end": "until", "until": "10s" }),
        1,
    );
    let keys: BTreeSet<&str> = run.operations.iter().map(|it| &*it.key).collect();
    assert!((20..=23).contains(&keys.len()), "{keys:?}");
    assert_eq!((run.verdict, run.losses.len()), (Verdict::Passed, 0));
}

#[test]
fn a_late_write_counts_only_for_an_expectation_that_names_it() {
    let mut scenario: Value =
        serde_json::from_str(&crate::repository::read("scenarios/library/late-write.json")).unwrap();
    scenario["expect"] = json!([{ "lost-acknowledged-writes": 0 }, { "lost-acknowledged-writes": 0, "because": "late-write" }]);
    let run = run(&scenario, 1);
    assert_eq!(Vec::from_iter(run.expectations.iter().map(|it| it.held())), [Some(true), Some(false)]);
    assert_eq!((run.losses.len(), run.clients.lost_acknowledged), (0, 0));
    assert!(!run.late_writes.is_empty());
    let report = rcsim_report::human(&run, &rcsim_report::RunInfo::default(), None, &rcsim_report::Plain);
    assert!(report.contains("not counted: ") && report.contains("(late-write)"), "{report}");
}

#[test]
fn a_scenario_that_an_earlier_release_has_saved_keeps_its_client() {
    let pacing = |scenario: Scenario| scenario.clients[0].pacing;
    let written = r#"{ "name": "x", "clients": [{ "name": "c1" }], "timeline": [{ "at": "1s", "crash": "n1" }], "seed": "7" }"#;
    let saved = written.replace(r#""n1""#, r#""n1", "id": "crash-1""#);
    assert_eq!(pacing(parse(written, "x.json")), Pacing::Steady);
    assert_eq!(pacing(parse(&saved, "x.json")), Pacing::Paced);
    let in_folder = |text: &str| rcsim_scenario::parse_saved(text, "x", &rcsim_runner::vocabulary()).unwrap();
    assert_eq!(pacing(in_folder(written)), Pacing::Paced);

    let saved_now = parse(written, "x.json").to_json();
    assert!(
        saved_now.contains(r#""profile": "plain""#) && saved_now.contains(r#""keys": 100"#),
        "{saved_now}"
    );
    assert_eq!([pacing(parse(&saved_now, "x.json")), pacing(in_folder(&saved_now))], [Pacing::Steady; 2]);
}
