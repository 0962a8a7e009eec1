//! No false alarms: scenarios drawn from all keys of the schema give no panic, and no finding without a name.
//!
//! `docs/catalogue/invariants.md` has the command for a long sweep.

mod alarms;
mod commands;
mod coverage;
mod generator;
mod layout;
mod mended;
mod settings;
mod shape;
mod without_faults;

use std::path::Path;

use self::alarms::Alarms;
use crate::committed::on_threads;

/// At most this many scenarios have every key and word between them. They are drawn, not run.
const COVERING_SEEDS: u64 = 20_000;

#[test]
#[ignore = "slow"]
fn every_key_and_word_of_the_schema_is_drawn() {
    let mut missing = coverage::of_schema();
    assert!(missing.contains("client.workload=locks") && missing.contains("timeline-entry(restart).disk"));
    // A drawn scenario runs no program of the machine.
    missing.retain(|key| !key.starts_with("timeline-entry(exec)"));
    assert!(missing.remove("nemesis.faults=everything"), "it is tested in everything.rs");
    // A drawn origin would excuse failures.
    missing.retain(|key| !key.contains(".origin") && key != "drill.drill");
    // Only the steps of a saved plan have this key.
    missing.retain(|key| !key.starts_with("part.") && !key.contains(".part-of"));
    assert!(missing.remove("scenario.hooks-of-test"), "only a Rust test can run such a scenario");
    // An exercise does not affect the run.
    missing.retain(|key| !key.contains("exercise"));
    // Random sizes would mostly give loops of full syncs, and a redis.conf is a file. The command's tests have both.
    let left_out = ["scenario.data", "data.", "data-of-a-shard.", "big-key.", "rates.", "cluster.redis-conf"];
    missing.retain(|key| !left_out.iter().any(|start| key.starts_with(start)));
    for seed in 1..=COVERING_SEEDS {
        let mut drawn = coverage::Keys::new();
        coverage::note(&generator::draw(seed).json, &mut drawn);
        drawn.iter().for_each(|key| _ = missing.remove(key));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no valid scenario has {missing:?}");
}

#[test]
#[ignore = "slow"]
fn drawn_scenarios_give_no_panic_and_no_finding_without_a_name() {
    for alarms in on_threads(2, &[1..=30, 31..=60], |seeds| Alarms::of(seeds.clone())) {
        assert!(alarms.is_empty(), "{}", alarms.tally());
    }
}

#[test]
#[ignore = "sweep"]
fn sweep() {
    let variable = |name: &str, default: &str| std::env::var(name).unwrap_or_else(|_| default.to_owned());
    let seeds = variable("RCSIM_DRAWN", "1..10000");
    let range =
        seeds.split_once("..").and_then(|(first, last)| Some(first.parse().ok()?..=last.parse().ok()?));
    let alarms = Alarms::of(range.expect("RCSIM_DRAWN is a range of seeds, such as 1..10000"));
    println!("{}", alarms.tally());
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("drawn-{seeds}"));
    alarms.write(&folder, variable("RCSIM_SHRINK", "1").parse().expect("RCSIM_SHRINK is a number"));
    assert!(alarms.is_empty(), "the failing scenarios are in {}", folder.display());
}
