//! The profiles of simulated clients, against the figures of the real libraries that `scripts/compare-profiles.py` has
//! measured.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_runner::Options;
use rcsim_scenario::Profile;
use serde_json::{Value, json};

use crate::committed::parse;
use crate::repository::read;

const MEASURED: &str = "tests/data/reference/client_libraries.csv";
/// The profiles and faults that miss the limits; `scripts/measure-trust.py RCSIM profiles` prints their figures.
const MISSES: [(&str, &str); 3] =
    [("go-redis", "power loss"), ("jedis", "partition"), ("jedis", "power loss")];

/// The profile, the fault, the rate and the node timeout in seconds.
type Case<'a> = [&'a str; 4];
/// The requests that were not served, and the seconds from the fault to the last of them.
type Figures = [f64; 2];

fn measured(text: &str) -> BTreeMap<Case<'_>, Vec<(u64, Figures)>> {
    let mut cases = BTreeMap::<_, Vec<_>>::new();
    for line in text.lines().skip(1) {
        let fields: Vec<&str> = line.split(',').collect();
        let [profile, fault, rate, timeout, seed, count, last] = fields[..] else { panic!("{line}") };
        let figures = [count, last].map(|number| number.parse().expect("a number"));
        cases
            .entry([profile, fault, rate, timeout])
            .or_default()
            .push((seed.parse().expect("a seed"), figures));
    }
    cases
}

fn simulated(trial: &Value, [profile, fault, rate, timeout]: Case<'_>, seed: u64) -> Figures {
    let mut client = trial["client"].clone();
    client["profile"] = profile.into();
    client["rate"] = format!("{rate}/s").into();
    for (key, value) in trial["client-of"][profile].as_object().into_iter().flatten() {
        client[key] = value.clone();
    }
    let mut entry = trial["faults"][fault].clone();
    entry["at"] = format!("{}s", trial["fault-at-s"]).into();
    let scenario = json!({
        "name": fault,
        "cluster": { "version": "redis-7.0", "settings": { "cluster-node-timeout": format!("{timeout}s") } },
        "clients": [client], "timeline": [entry], "end": "until", "until": format!("{}s", trial["seconds"]),
    });
    let run = rcsim_runner::run(&parse(&scenario.to_string(), "trial.json"), &Options::seeded(seed));
    let fault_s = trial["fault-at-s"].as_f64().expect("a number");
    let last_s =
        run.client_failures.iter().map(|it| it.last_ns).max().map_or(0.0, |ns| ns as f64 / 1e9 - fault_s);
    [(run.clients.failed + run.clients.unknown + run.clients.unanswered) as f64, last_s]
}

fn medians(runs: &[Figures]) -> Figures {
    [0, 1].map(|index| {
        let mut values: Vec<f64> = runs.iter().map(|figures| figures[index]).collect();
        values.sort_by(f64::total_cmp);
        f64::midpoint(values[(values.len() - 1) / 2], values[values.len() / 2])
    })
}

#[test]
#[ignore = "slow"]
fn each_profile_fails_about_as_often_and_as_long_as_its_library() {
    let trial: Value =
        serde_json::from_str(&read("scripts/compare-profiles/trial.json")).expect("it is JSON");
    let text = read(MEASURED);
    let mut misses = BTreeMap::new();
    for (case, runs) in measured(&text) {
        let real = medians(&Vec::from_iter(runs.iter().map(|(_, figures)| *figures)));
        let model = medians(&Vec::from_iter(runs.iter().map(|(seed, _)| simulated(&trial, case, *seed))));
        let allowed = [(real[0] / 4.0).max(5.0), (real[1] / 5.0).max(2.0)];
        if [0, 1].into_iter().any(|index| (model[index] - real[index]).abs() > allowed[index]) {
            misses.insert((case[0], case[1]), (real, model));
        }
    }
    assert_eq!(
        BTreeSet::from_iter(misses.keys().copied()),
        BTreeSet::from(MISSES),
        "library and profile: {misses:?}"
    );
}

#[test]
fn a_profile_is_called_uncompared_exactly_if_it_has_no_figures() {
    let text = read(MEASURED);
    let cases = measured(&text);
    for (profile, name) in Profile::ALL.iter().filter(|(profile, _)| *profile != Profile::Plain) {
        let faults = cases.keys().filter(|case| case[0] == *name).count();
        assert_eq!(faults, if profile.is_uncompared() { 0 } else { 5 }, "{name}");
    }
}

/// A third of 20 requests a second are for the silent master, and each tries for 24 s. Five dials take 25 s, so go-redis
/// has a new map in time for all but those of the first seconds, or 25 s later if it asks the silent master first.
/// go-redis 9.23 waits for the refresh after 60 s.
#[test]
fn go_redis_leaves_a_silent_master_when_a_request_has_used_up_its_dials() {
    let trial: Value =
        serde_json::from_str(&read("scripts/compare-profiles/trial.json")).expect("it is JSON");
    let not_served = |profile| simulated(&trial, [profile, "power loss", "20", "8"], 101)[0];
    let counts = ["go-redis", "go-redis@9.23"].map(not_served);
    assert!((10.0..250.0).contains(&counts[0]) && (280.0..450.0).contains(&counts[1]), "{counts:?}");
}

#[test]
fn lettuce_loses_every_request_for_a_silent_master_and_the_header_doubts_it() {
    let text = r#"{ "name": "x", "cluster": { "settings": { "cluster-node-timeout": "3s" } }, "end": "until", "until": "120s",
        "clients": [{ "name": "app", "profile": "lettuce", "rate": "10/s" }], "timeline": [{ "at": "5s", "power-off": "n1" }] }"#;
    let scenario = parse(text, "x.json");
    let clients = rcsim_runner::run(&scenario, &Options::seeded(1)).clients;
    assert!((300..450).contains(&(clients.failed + clients.unknown + clients.unanswered)), "{clients:?}");
    assert_eq!(
        scenario.models_in_words(false),
        "redis-8 (assumed), client profile lettuce (not compared with the library)"
    );
}
