//! The nemesis `everything`: its scenarios are valid and varied, keep what the user has set, and give no false alarm.

use std::collections::BTreeSet;

use rcsim_observe::{FindingKind, Verdict};
use rcsim_protocol::{Rule, Version};
use rcsim_runner::{Keep, Options, plan, run};
use rcsim_scenario::{ActionKind, Colour, Scenario};

use crate::committed::{on_threads, parse};
use crate::repository;

fn template(cluster: &str) -> Scenario {
    parse(
        &format!(r#"{{ "name": "a", "cluster": {cluster}, "nemesis": {{ "faults": "everything" }} }}"#),
        "a",
    )
}

fn options(seed: u64) -> Options {
    Options { keep: Keep::Nothing, ..Options::seeded(seed) }
}

/// Draws a scenario, and checks that the parser accepts its file and reads the same from it.
fn valid_plan(template: &Scenario, seed: u64) -> Scenario {
    let drawn = plan(template, seed);
    let mut read = parse(&drawn.to_json(), "drawn");
    // A file leaves out the usual end, which a plan has if its `until` happens to be the default.
    read.set_end(read.end());
    assert_eq!(read, drawn, "seed {seed}");
    drawn
}

#[test]
#[ignore = "slow"]
fn drawn_scenarios_are_valid_and_use_every_kind_of_fault() {
    let scenario = template("{}");
    let drawn = (1..=300).flat_map(|seed| valid_plan(&scenario, seed).timeline);
    let kinds: BTreeSet<ActionKind> = drawn.map(|entry| entry.action.kind()).collect();
    let unused: Vec<_> = ActionKind::ALL
        .into_iter()
        .filter(|kind| kind.is_fault() && *kind < ActionKind::Check && !kinds.contains(kind))
        .collect();
    assert_eq!(unused, []);
}

#[test]
fn drawn_scenarios_are_valid_for_extreme_node_timeouts_and_mixed_versions() {
    for timeout in ["1ms", "15s", "1h"] {
        let mut scenario =
            template(&format!(r#"{{ "settings": {{ "cluster-node-timeout": "{timeout}" }} }}"#));
        scenario.nemesis.as_mut().expect("it has one").versions = Version::EXTREMES.to_vec();
        let nodes = (1..=60).flat_map(|seed| valid_plan(&scenario, seed).cluster.nodes);
        assert_eq!(nodes.filter_map(|node| node.version).collect::<BTreeSet<_>>().len(), 2, "{timeout}");
    }
}

#[test]
fn the_version_settings_and_missing_rules_of_the_user_are_kept() {
    let scenario = template(
        r#"{ "version": "valkey-9.1", "settings": { "appendonly": "no" }, "without": ["data-age"] }"#,
    );
    for seed in 1..=20 {
        let cluster = plan(&scenario, seed).cluster;
        let aof: Vec<&str> =
            cluster.settings.iter().filter(|it| it.0 == "appendonly").map(|it| &*it.1).collect();
        assert_eq!((cluster.version, aof), (Version::Valkey91, vec!["no"]));
        assert!(cluster.without.contains(Rule::DataAge));
    }
}

#[test]
#[ignore = "slow"]
fn atomic_slot_migration_is_drawn_for_the_versions_that_have_it() {
    for (version, word) in
        [("redis-7.4", None), ("redis-8", Some("MIGRATION")), ("valkey-9.0", Some("MIGRATESLOTS"))]
    {
        let scenario = template(&format!(r#"{{ "version": "{version}" }}"#));
        let drawn: String = (1..=40).map(|seed| valid_plan(&scenario, seed).to_json()).collect();
        let used =
            ["MIGRATION", "MIGRATESLOTS"].into_iter().filter(|it| drawn.contains(&format!("\"{it}\"")));
        assert_eq!(Vec::from_iter(used), Vec::from_iter(word), "{version}");
    }
}

#[test]
fn a_missing_rule_does_not_change_what_is_drawn() {
    let faithful = template("{}");
    let broken = template(r#"{ "without": ["data-age"] }"#);
    for seed in 1..=20 {
        let mut drawn = plan(&broken, seed);
        drawn.cluster.without = faithful.cluster.without;
        assert_eq!(drawn, plan(&faithful, seed));
    }
}

#[test]
fn a_key_that_would_be_ignored_is_refused() {
    let text =
        r#"{ "name": "a", "until": "9s", "nemesis": { "faults": "everything", "gap": ["1s", "2s"] } }"#;
    let errors =
        rcsim_scenario::parse(text, "a", &rcsim_runner::vocabulary()).expect_err("two keys are drawn");
    let errors = errors.render(Colour::Plain);
    assert!(
        errors.contains("\"until\" cannot be set") && errors.contains("\"gap\" cannot be set"),
        "{errors}"
    );
}

#[test]
#[ignore = "slow"]
fn a_drawn_scenario_runs_the_same_from_its_file() {
    let scenario = template("{}");
    for seed in 1..=6 {
        let file = parse(&plan(&scenario, seed).to_json(), "plan.json");
        assert_eq!(
            run(&file, &options(seed)).fingerprint,
            run(&scenario, &options(seed)).fingerprint,
            "{seed}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn with_all_rules_the_first_seeds_pass() {
    let scenario = template("{}");
    let seeds = Vec::from_iter(1..=120);
    let failed = on_threads(2, &seeds, |seed| {
        (run(&scenario, &options(*seed)).verdict != Verdict::Passed).then_some(*seed)
    });
    assert_eq!(Vec::from_iter(failed.into_iter().flatten()), [0; 0]);
}

#[test]
#[ignore = "slow"]
fn the_commands_during_a_slot_move_notice_every_missing_rule_of_redirection() {
    let faithful = template("{}");
    let is_probed = |seed: &u64| plan(&faithful, *seed).name.ends_with("redirections");
    let seeds: Vec<u64> = (1..).filter(is_probed).take(8).collect();
    let fails = |scenario: &Scenario| {
        seeds.iter().any(|seed| run(scenario, &options(*seed)).verdict != Verdict::Passed)
    };
    assert!(!fails(&faithful));
    for rule in [
        "asking-comes-first",
        "asking-is-for-one-command",
        "one-slot-per-command",
        "all-keys-or-none",
        "moved-keys-are-asked-for",
        "kept-until-accepted",
        "full-slots-stay",
    ] {
        assert!(fails(&template(&format!(r#"{{ "without": ["{rule}"] }}"#))), "{rule}");
    }
}

/// Their absence was once taken for a known weakness, had no invariant, or needed a cluster that was never drawn.
#[test]
#[ignore = "slow"]
fn the_first_seeds_notice_missing_safeguards_of_suspicion_and_adoption_without_being_told() {
    for (rule, invariant) in
        [("all-data-proves-life", "S25"), ("reports-expire", "S19"), ("promoted-may-be-orphan", "L8")]
    {
        let scenario = template(&format!(r#"{{ "without": ["{rule}"] }}"#));
        // Few plans give a cluster its first replicas, and only those can show the last rule.
        let may_show = |seed: &u64| invariant != "L8" || plan(&scenario, *seed).cluster.extra == 3;
        let is_noticed = (1..=5000).filter(may_show).take(1000).any(|seed| {
            let findings = run(&scenario, &options(seed)).findings;
            findings.iter().any(|finding| finding.id == invariant && finding.known_as.is_none())
        });
        assert!(is_noticed, "{rule}");
    }
}

fn drill_seeds(scenario: &Scenario, count: usize) -> Vec<u64> {
    (1..).filter(|seed| plan(scenario, *seed).name.ends_with("drills")).take(count).collect()
}

#[test]
#[ignore = "slow"]
fn every_version_passes_the_drills() {
    assert_drills_pass(8);
}

#[test]
#[ignore = "long"]
fn every_version_passes_many_drills() {
    assert_drills_pass(40);
}

fn assert_drills_pass(seeds: usize) {
    for (version, ..) in Version::ALL {
        let scenario = template(&format!(r#"{{ "version": "{}" }}"#, version.name()));
        let failed = on_threads(2, &drill_seeds(&scenario, seeds), |seed| {
            (run(&scenario, &options(*seed)).verdict != Verdict::Passed).then_some(*seed)
        });
        assert_eq!(Vec::from_iter(failed.into_iter().flatten()), [0; 0], "{version:?}");
    }
}

/// A drill adds nothing if its cluster lacks what it needs, so a drill in the wrong theme would never run.
#[test]
#[ignore = "slow"]
fn every_drill_is_drawn() {
    let table = repository::read("crates/sim/runner/src/everything/drills.rs");
    let rows =
        table.lines().filter(|line| line.trim_start().starts_with(|first: char| first.is_ascii_digit()));
    let mut missing: BTreeSet<String> = rows
        .filter_map(|row| Some(row.split_once("::")?.1.trim_end_matches(',').replace('_', "-")))
        .collect();
    assert!(missing.len() >= 40, "{missing:?}");
    let scenario = template("{}");
    for seed in 1..=2000 {
        // Only a drill that did something is followed by checks.
        let timeline = plan(&scenario, seed).timeline;
        let steps = timeline.iter().filter(|entry| entry.action.kind() == ActionKind::Check);
        for name in steps.filter_map(|entry| entry.id.splitn(3, '-').nth(2)) {
            missing.remove(name);
        }
    }
    assert_eq!(missing, BTreeSet::new());
}

/// A drill that never reached its end would compare nothing, and pass.
#[test]
#[ignore = "slow"]
fn drills_run_to_their_last_entry() {
    let scenario = template("{}");
    for seed in drill_seeds(&scenario, 30) {
        let drawn = plan(&scenario, seed);
        // The run ends before its `until` only if all entries have ended.
        assert!(run(&drawn, &options(seed)).sim_ns < drawn.until.as_nanos(), "{seed}");
    }
}

#[test]
#[ignore = "slow"]
fn drills_notice_wrong_outcomes() {
    let seeds = drill_seeds(&template("{}"), 60);
    for rule in ["addresses-are-followed", "emptied-master-follows"] {
        let scenario = template(&format!(r#"{{ "without": ["{rule}"] }}"#));
        let misses_an_expectation = |seed: &u64| {
            let findings = run(&scenario, &options(*seed)).findings;
            findings.iter().any(|finding| finding.kind == FindingKind::Expectation)
        };
        assert!(seeds.iter().any(misses_an_expectation), "{rule}");
    }
}
