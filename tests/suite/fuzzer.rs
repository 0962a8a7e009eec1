//! Scenario files of valkey-fuzzer (`tests/data/fuzzer`) run, also as the JSON that is made of them.

use rcsim_import::fuzzer::import_fuzzer;
use rcsim_observe::{Summary, Verdict};
use rcsim_runner::Options;
use rcsim_scenario::Scenario;

use crate::committed::{on_threads, parse};
use crate::repository;

fn files() -> Vec<String> {
    repository::files("tests/data/fuzzer", ".yaml")
}

fn import(text: &str, name: &str) -> Scenario {
    let (imported, diagnostics) = import_fuzzer(text, name);
    imported.unwrap_or_else(|| panic!("{diagnostics}")).scenario
}

fn run(scenario: &Scenario) -> Summary {
    rcsim_runner::run(scenario, &Options::seeded(scenario.seed.unwrap_or(1)))
}

#[test]
#[ignore = "slow"]
fn every_file_runs_and_all_its_steps_take_place() {
    let files = files();
    let runs = on_threads(2, &files, |path| run(&import(&repository::read(path), path)));
    for (path, summary) in files.iter().zip(&runs) {
        assert_eq!(summary.verdict, Verdict::Passed, "{path}: {:?}", summary.findings);
        for fault in &summary.faults {
            assert!(!fault.executions.is_empty(), "{path}: {} never acts", fault.id);
        }
        assert!(summary.expectations.len() >= 3, "{path} is not validated");
    }
}

#[test]
fn the_scenario_that_is_written_is_the_one_that_runs() {
    for path in files() {
        let scenario = import(&repository::read(&path), &path);
        assert_eq!(parse(&scenario.to_json(), &path), scenario, "{path}");
    }
}
