//! From a failure to its fix: advice gives what it promises, and a shrunk scenario tells a fix from any other change.

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};
use serde_json::{Value, json};

use crate::advice::assert_figures;
use crate::binary::{object, rcsim_reading, run_text};
use crate::causes::{fails, generated_failures, with_timeline};

/// One failure of each kind that gets advice, with times and seeds picked at random.
fn failures_to_fix() -> Vec<Value> {
    let short = json!([{ "longest-outage": "3s" }]);
    let kinds = [
        (json!({ "crash": "n1", "for": "100ms" }), json!([{ "lost-acknowledged-writes": 0 }])),
        (json!({ "crash": "n1" }), short.clone()),
        (json!({ "power-off": ["n1", "n4"], "for": "12s" }), json!([{ "longest-outage": "9s" }])),
        (json!({ "power-off": "zone:a", "for": "12s" }), json!([{ "longest-outage": "9s" }])),
        (json!({ "rollout": "all", "away": "2s" }), short),
        (json!({ "crash": "n1" }), json!([{ "availability": "99%" }])),
    ];
    let mut dice = ChaCha8Rng::seed_from_u64(142);
    let scenario = |(mut fault, expect): (Value, Value)| {
        fault["at"] = json!(format!("{}ms", 2_000 + dice.next_u32() % 3_000));
        let is_of_zone = fault["power-off"] == "zone:a";
        let mut scenario = with_timeline(json!([fault]));
        scenario["cluster"]["settings"]["cluster-node-timeout"] = json!("3s");
        if is_of_zone {
            scenario["cluster"]["zones"] = json!(["a", "a", "b", "b", "c", "c"]);
        }
        scenario["data"] = json!("none");
        scenario["expect"] = expect;
        scenario["seed"] = json!(dice.next_u32());
        scenario
    };
    kinds.into_iter().map(scenario).collect()
}

#[test]
#[ignore = "slow"]
fn each_piece_of_advice_applied_as_printed_gives_its_figures() {
    let mut helpful = Vec::new();
    for scenario in failures_to_fix().iter().map(Value::to_string) {
        let printed = run_text(&scenario, &["-v"]).stdout;
        let report = object(&run_text(&scenario, &["--format", "json"]));
        let advice = report["answer"]["advice"].as_array().unwrap_or_else(|| panic!("{printed}"));
        let (_, section) = printed.split_once("\nwhat helps (").expect("the list of changes");
        let lines = Vec::from_iter(section.lines().filter(|line| line.contains("--set ")).take(advice.len()));
        assert_eq!(lines.len(), advice.len(), "{printed}");

        for (line, change) in lines.into_iter().zip(advice).filter(|(_, it)| !it["with"].is_null()) {
            let options = line[line.find("--set ").unwrap()..].split(": this run").next().unwrap();
            let words =
                shell_words::split(options.split(", and treat").next().unwrap()).expect("shell words");
            let words = Vec::from_iter(words.iter().map(String::as_str).chain(["-q", "--format", "json"]));
            assert_figures(&change["with"], &object(&run_text(&scenario, &words)));
            assert_ne!(change["price"], "");
            helpful.extend((change["helps"] == true).then(|| options.to_owned()));
        }
    }
    for kind in ["appendonly", "cluster-node-timeout", "replicas=2", "zone", "order", "retries"] {
        assert!(helpful.iter().any(|it| it.contains(kind)), "no advice with {kind} in {helpful:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_shrunk_scenario_keeps_the_cluster_and_still_fails_with_a_change_that_does_not_help() {
    for scenario in generated_failures(1) {
        let small = rcsim_reading(&scenario.to_string(), &["shrink", "-", "-q"]);
        let kept = object(&small);
        assert_eq!(kept["cluster"]["settings"], scenario["cluster"]["settings"]);
        assert_eq!(kept["cluster"]["version"], "redis-7.0");
        assert_eq!(kept["clients"][0]["rate"], "20/s");

        for change in ["repl-backlog-size=2mb", "maxmemory=1gb", "cluster-require-full-coverage=yes"] {
            let changed = run_text(&small.stdout, &["-q", "--set", change]);
            assert!(matches!(changed.code, 1 | 3), "{change}: {kept:#}\n{}", changed.stdout);
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_second_fault_of_a_shard_hits_its_master_whichever_replica_took_over() {
    let mut scenario = with_timeline(json!([
        { "at": "2s", "crash": "n1", "for": "5s" },
        { "at": "14s", "partition": [["n4", "app"], ["n1", "n2", "n3", "n5", "n6"]], "for": "4s" },
    ]));
    scenario["expect"] = json!([{ "event": "promoted", "count": { "at-most": 1 } }]);
    scenario["accept"] = json!(["lost-data"]);
    assert!(fails(&scenario));

    let small = rcsim_reading(&scenario.to_string(), &["shrink", "-", "-q"]).stdout;
    assert!(small.contains("master-of:0"), "{small}");
    for seed in ["1", "2", "3", "4", "5", "6"] {
        let changed = run_text(&small, &["-q", "--seed", seed, "--set", "replicas=2"]);
        assert_eq!(changed.code, 1, "seed {seed}: {small}\n{}", changed.stdout);
    }
}
