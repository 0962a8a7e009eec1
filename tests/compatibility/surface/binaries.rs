//! The released items of the feature `binaries` of `rcsim`.

use std::fmt::{Debug, Display};
use std::path::Path;

use proptest::test_runner::TestCaseError;
use rcsim::binaries::{
    BinaryReport, Crash, CrashReport, Error, NodeFiles, Run, Servers, Unjudged, UsedBinary,
};
use rcsim::prelude::{Builder, Failure, Options, Place, Scenario, Simulation, Summary, Version};
use rcsim::strategies::Case;

functions! {
    rcsim::binaries {
        fn run(scenario: &Scenario, options: &Options, servers: &Servers) -> Result<Run, Error>;
    }
    rcsim::strategies {
        fn hold_with(case: &Case, servers: &Servers) -> Result<Run, TestCaseError>;
    }
}

methods! {
    Servers {
        fn all(path: impl AsRef<Path>) -> Result<Servers, Error>;
        fn node(self, name: &str, path: impl AsRef<Path>) -> Result<Servers, Error>;
        fn version(self, version: Version, path: impl AsRef<Path>) -> Result<Servers, Error>;
        fn keeping_files(self) -> Servers;
    }
    Builder {
        fn build_with(self, servers: &Servers) -> Result<Simulation, Error>;
    }
    Simulation {
        fn from_scenario_with(scenario: &Scenario, seed: u64, servers: &Servers) -> Result<Simulation, Error>;
        fn check_servers(&self) -> Result<(), Error>;
        fn binary_report(&self) -> BinaryReport;
        fn server_log(&self, node: &str) -> Result<String, rcsim::Error>;
    }
    Failure {
        fn binary_report(&self) -> &BinaryReport;
    }
    BinaryReport {
        fn is_empty(&self) -> bool;
    }
}

fields! {
    Run { summary: Summary, binaries: BinaryReport }
    BinaryReport {
        binaries: Vec<UsedBinary>, unjudged_invariants: Vec<Unjudged>, unjudged_expectations: Vec<Unjudged>,
        crashes: Vec<Crash>, notes: Vec<String>, files: Vec<NodeFiles>,
    }
    UsedBinary { path: String, product: String, release: String, sha256: String, judged_as: Version, places: Vec<Place> }
    NodeFiles { node: String, log: Vec<u8>, files: Vec<(String, Vec<u8>)> }
    Unjudged { id: String, title: String, reason: String }
    Crash { at_ns: u64, place: Place, report: CrashReport }
    CrashReport { signature: String, stack: Vec<String>, lines: Vec<String> }
}

growing_enums! {
    Error { Invalid(rcsim::Error), Unsupported(String) }
}

implements! {
    Servers { Send, Sync, Clone, Debug, Default }
    Error { Send, Sync, Clone, std::error::Error, Display, Debug }
    Run { Send, Sync, Clone, Debug }
    BinaryReport { Send, Sync, Clone, Debug, Default, PartialEq, Eq }
}
