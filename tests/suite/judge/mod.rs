//! A pass is earned: whole runs in which a known cause explains a violation, and runs in which it must not.

mod details;
mod detection;
mod disks;
mod elections;
mod false_alarms;
mod losses;
mod noise;
mod outcomes;
mod reconfiguration;
mod replication;
mod slots;
mod standalone;

use rcsim_observe::Summary;
use rcsim_runner::{Keep, Options};

/// Runs a scenario with its own seed, and with some of its values replaced, as by `--set`.
fn run(text: &str, set: &[(&str, &str)]) -> Summary {
    let (scenario, errors) = rcsim_scenario::check(text, "test", &rcsim_runner::vocabulary(), set);
    let scenario = scenario.unwrap_or_else(|| panic!("{errors}"));
    rcsim_runner::run(
        &scenario,
        &Options { keep: Keep::Nothing, ..Options::seeded(scenario.seed.unwrap_or(1)) },
    )
}

/// Runs a scenario without a safeguard.
fn run_without(text: &str, rule: &str) -> Summary {
    run(text, &[("cluster.without", &format!(r#"["{rule}"]"#))])
}

/// The distinct findings, sorted: `S17` if unexplained, or `S17 X-18` with a weakness.
fn findings(summary: &Summary) -> Vec<String> {
    let name =
        |it: &rcsim_observe::Finding| it.known_as.map_or(it.id.clone(), |id| format!("{} {id}", it.id));
    std::collections::BTreeSet::from_iter(summary.findings.iter().map(name)).into_iter().collect()
}
