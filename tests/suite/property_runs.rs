//! A property behaves like a test of proptest: its variables, its threads, its saved cases and its command.

use std::path::{Path, PathBuf};
use std::process::Command;

use proptest::prelude::*;
use rcsim::prelude::{Duration, Property, PropertyError};
use rcsim::strategies::{cases, deaths, topologies};

/// The node timeout of the second property in [`two_properties`]. With `1s` it holds, and with `5s` it does not.
const TIMEOUT: &str = "RCSIM_TEST_TIMEOUT";
const SUBJECT: &str = "property_runs::two_properties";

fn failovers(timeout: &str) -> Property {
    let settings = Just(vec![("cluster-node-timeout".to_owned(), timeout.to_owned())]);
    Property::new(cases(topologies(3..=4, 1..=1), settings, Just(Vec::new()), deaths(1..=1)))
}

/// The other tests run this one in processes of their own.
#[test]
fn two_properties() -> Result<(), PropertyError> {
    let bounded = |timeout: &str| {
        failovers(timeout).cases(2).check("in time", |run| {
            rcsim::ensure!(
                run.longest_outage() < Duration::from_secs(4),
                "it took {:?}",
                run.longest_outage()
            );
            Ok(())
        })
    };
    bounded("1s").run()?;
    bounded(&std::env::var(TIMEOUT).unwrap_or_else(|_| "1s".to_owned())).run()
}

/// Runs that test for a package in this folder. Returns whether it has passed, and its output.
fn run_subject(package: &Path, variables: &[(&str, &str)]) -> (bool, String) {
    let mut command = Command::new(std::env::current_exe().expect("it has a path"));
    command.args(["--exact", SUBJECT, "--nocapture"]).env("CARGO_MANIFEST_DIR", package);
    command.env_remove("PROPTEST_DISABLE_FAILURE_PERSISTENCE").env_remove("PROPTEST_RNG_SEED");
    let output = command.envs(variables.iter().copied()).output().expect("it starts");
    (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
}

fn empty_package(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    _ = std::fs::remove_dir_all(&folder);
    std::fs::create_dir_all(&folder).expect("target/ can be written");
    folder
}

#[test]
#[ignore = "slow"]
fn it_obeys_the_variables_of_proptest() {
    let package = empty_package("property-variables");
    let (has_passed, output) = run_subject(&package, &[("PROPTEST_CASES", "3")]);
    assert!(has_passed && output.contains("of 3 cases"), "{output}");

    let failure = |more: &[(&str, &str)]| {
        let common = [(TIMEOUT, "5s"), ("PROPTEST_DISABLE_FAILURE_PERSISTENCE", "1")];
        let (_, output) = run_subject(&package, &[&common, more].concat());
        output.lines().find(|line| line.starts_with(" T+")).map(str::to_owned).unwrap_or(output)
    };
    assert!(failure(&[]).contains("T+02.000s"), "{}", failure(&[]));
    let unshrunk = |seed| failure(&[("PROPTEST_MAX_SHRINK_ITERS", "0"), ("PROPTEST_RNG_SEED", seed)]);
    assert!(!unshrunk("77").contains("T+02.000s") && unshrunk("77") != unshrunk("78"));
    assert!(!package.join("rcsim-regressions").exists());
}

#[test]
#[ignore = "slow"]
fn a_failing_case_runs_first_from_then_on_and_follows_the_fix() {
    let package = empty_package("property-regressions");
    let (has_passed, output) = run_subject(&package, &[(TIMEOUT, "5s")]);
    assert!(!has_passed && output.contains("/in-time.2/seed-"), "{output}");

    let (has_passed, output) = run_subject(&package, &[(TIMEOUT, "5s"), ("PROPTEST_RNG_SEED", "9")]);
    assert!(!has_passed && output.contains("this is the saved case"), "{output}");
    assert_eq!(output.matches("of 2 cases").count(), 1, "the first property has not got it: {output}");

    let (has_passed, output) = run_subject(&package, &[(TIMEOUT, "1s")]);
    assert!(has_passed, "{output}");
}

#[test]
#[cfg(unix)]
#[ignore = "slow"]
fn the_printed_command_repeats_the_property_that_has_failed() {
    let package = empty_package("property-command");
    let (_, first) = run_subject(&package, &[(TIMEOUT, "5s")]);
    let line = first.lines().find(|line| line.contains("--exact")).expect("a command");
    let mut command = Command::new("sh");
    command
        .args(["-c", line])
        .env(TIMEOUT, "5s")
        .env_remove("PROPTEST_RNG_SEED")
        .env_remove("CARGO_MANIFEST_DIR");
    let output = command.output().expect("it starts");
    let again = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let message = |output: &str| output.lines().find(|line| line.starts_with("Error: ")).map(str::to_owned);
    assert!(message(&first).is_some() && message(&first) == message(&again), "{first}{again}");
    assert!(again.contains("of 2 cases"), "the first property has its own cases: {again}");
}

#[test]
#[ignore = "slow"]
fn the_result_does_not_depend_on_the_number_of_threads() {
    let smallest = |jobs| {
        let property = failovers("1s").jobs(jobs).recovers_within(Duration::from_millis(2_600));
        property.must_fail().expect("some failovers take longer").case().cloned()
    };
    let alone = smallest(1);
    assert!(alone == smallest(2) && alone == smallest(7));
}
