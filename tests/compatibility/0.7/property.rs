//! The failing case that a property of release 0.7 has saved, used with this build.
//!
//! The folder of a saved case is named after its test binary, its test and its claims. So neither this module nor
//! [`a_property`] may be renamed.

use std::process::Command;

use rcsim::prelude::*;
use rcsim::strategies::{cases_of, deaths};

/// If this variable is set, the property has a bound that no failover can keep.
const IS_STRICT: &str = "RCSIM_TEST_STRICT";

#[test]
fn a_property() -> Result<(), PropertyError> {
    let limit = if std::env::var_os(IS_STRICT).is_some() { 1 } else { 60_000 };
    let cluster = Simulation::builder().setting("cluster-node-timeout", "1s");
    Property::new(cases_of(cluster, deaths(1..=1)))
        .recovers_within(Duration::from_millis(limit))
        .cases(1)
        .run()
}

#[test]
#[ignore = "slow"]
fn a_saved_case_is_found_and_runs_first() {
    let mut command = Command::new(std::env::current_exe().expect("it has a path"));
    command.args(["--exact", "compatibility_0_7::a_property", "--nocapture"]).env(IS_STRICT, "1");
    command.env("CARGO_MANIFEST_DIR", concat!(env!("CARGO_MANIFEST_DIR"), "/compatibility/0.7"));
    let ended = command.env_remove("PROPTEST_DISABLE_FAILURE_PERSISTENCE").output().expect("it starts");
    let output = String::from_utf8_lossy(&ended.stderr);
    assert!(!ended.status.success() && output.contains("this is the saved case"), "{output}");
    assert!(output.contains("T+02.000s"), "the case keeps the time of its fault: {output}");
}
