//! What takes minutes: `scripts/test.sh --tier sweep`. RCSIM_SEEDS sets how many seeds of
//! each nemesis and of a manual failover under load are tried, PROPTEST_CASES how many generated plans.

use rcsim_observe::{Finding, Summary, Verdict};
use rcsim_runner::Options;
use rcsim_scenario::Scenario;

use crate::committed::{Committed, SCENARIOS, on_threads};
use crate::properties;

/// Seeds of each unless RCSIM_SEEDS says otherwise.
const SEEDS: u64 = 1_000;

fn seeds() -> Vec<u64> {
    let set = std::env::var("RCSIM_SEEDS").ok().and_then(|text| text.parse().ok());
    (1..=set.unwrap_or(SEEDS)).collect()
}

/// Findings that a faithful 7.0.15 would not show.
fn unexplained<'a>(scenario: &'a Scenario, run: &'a Summary) -> impl Iterator<Item = &'a Finding> {
    run.findings
        .iter()
        .filter(|it| it.known_as.is_none() && !scenario.known_weaknesses.contains(&it.id.to_owned()))
}

/// A committed scenario as it is, or, if it says when its append-only files are synced, with each answer to that; with the
/// command that runs it.
fn variations(committed: &Committed) -> Vec<(String, Scenario)> {
    let scenario = &committed.scenario;
    let command = format!("rcsim run {}", committed.name);
    let Some(policy) = scenario.cluster.settings.iter().position(|(name, _)| name == "appendfsync") else {
        return vec![(command, scenario.clone())];
    };
    let with = |word: &str| {
        let mut scenario = scenario.clone();
        word.clone_into(&mut scenario.cluster.settings[policy].1);
        (format!("{command} --set cluster.settings.appendfsync={word}"), scenario)
    };
    ["always", "everysec", "no"].map(with).into()
}

#[test]
#[ignore = "sweep"]
fn every_seed_of_every_nemesis_ends_without_an_unexplained_finding() {
    let mut tried = 0;
    let nemeses = SCENARIOS.iter().filter(|committed| committed.scenario.nemesis.is_some());
    for (command, scenario) in nemeses.flat_map(variations) {
        let seeds = seeds();
        let wrong = on_threads(2, &seeds, |seed| {
            let run = rcsim_runner::run(&scenario, &Options::seeded(*seed));
            let found: Vec<String> = unexplained(&scenario, &run).map(|it| it.id.to_owned()).collect();
            let command = format!("{command} --seed {seed}");
            (!found.is_empty()).then(|| format!("{command}: {}", found.join(" ")))
        });
        let wrong: Vec<String> = wrong.into_iter().flatten().collect();
        assert!(wrong.is_empty(), "{} of {} seeds\n{}", wrong.len(), seeds.len(), wrong.join("\n"));
        tried += seeds.len();
    }
    assert!(tried > 0, "no committed scenario has a nemesis");
}

#[test]
#[ignore = "sweep"]
fn mf_8_a_manual_failover_under_load_loses_nothing_whatever_the_seed() {
    let name = "library/manual-failover-under-load";
    let committed = SCENARIOS.iter().find(|committed| committed.name == name).expect("it is committed");
    let seeds = seeds();
    let wrong = on_threads(2, &seeds, |seed| {
        let run = rcsim_runner::run(&committed.scenario, &Options::seeded(*seed));
        let lost = run.clients.lost_acknowledged;
        // That it passes says, too, that the failover came about.
        let is_right = lost == 0 && run.verdict == Verdict::Passed;
        (!is_right).then(|| format!("rcsim run {name} --seed {seed}: {}, {lost} lost", run.verdict.name()))
    });
    let wrong: Vec<String> = wrong.into_iter().flatten().collect();
    assert!(wrong.is_empty(), "{} of {} seeds\n{}", wrong.len(), seeds.len(), wrong.join("\n"));
}

#[test]
#[ignore = "sweep"]
fn many_generated_plans_leave_no_finding() {
    properties::hold(1, properties::cases(400));
    properties::hold(2, properties::cases(200));
    properties::everything_holds(properties::cases(400));
}
