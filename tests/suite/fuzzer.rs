//! Scenario files of valkey-fuzzer (`tests/data/fuzzer`) run, however they were saved, and as the JSON that is made of them.

use rcsim_import::fuzzer::import_fuzzer;
use rcsim_observe::{Summary, Verdict};
use rcsim_runner::Options;
use rcsim_scenario::{Scenario, decode};

use crate::committed::{on_threads, parse};
use crate::repository;

fn files() -> Vec<String> {
    repository::files("tests/data/fuzzer", ".yaml")
}

fn import(bytes: &[u8], name: &str) -> Scenario {
    let text = decode(bytes).expect("the encoding is known");
    let (imported, diagnostics) = import_fuzzer(&text, name);
    imported.unwrap_or_else(|| panic!("{diagnostics}")).scenario
}

fn run(scenario: &Scenario) -> Summary {
    rcsim_runner::run(scenario, &Options::seeded(scenario.seed.unwrap_or(1)))
}

#[test]
#[ignore = "slow"]
fn every_file_runs_and_all_its_steps_take_place() {
    let files = files();
    let runs = on_threads(2, &files, |path| run(&import(repository::read(path).as_bytes(), path)));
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
        let scenario = import(repository::read(&path).as_bytes(), &path);
        assert_eq!(parse(&scenario.to_json(), &path), scenario, "{path}");
    }
}

#[test]
fn a_file_means_the_same_however_it_was_saved() {
    for path in files() {
        let text = repository::read(&path);
        let expected = import(text.as_bytes(), &path);
        let windows = text.replace('\n', "\r\n");
        let utf16 = |unit: fn(u16) -> [u8; 2]| -> Vec<u8> {
            format!("\u{feff}{windows}").encode_utf16().flat_map(unit).collect()
        };
        for bytes in [
            windows.clone().into_bytes(),
            format!("\u{feff}{text}").into_bytes(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            assert_eq!(import(&bytes, &path), expected, "{path}");
        }
    }
}
