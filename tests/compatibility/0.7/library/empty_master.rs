//! With an append-only file, no write is lost because a master comes back empty.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rcsim::strategies::{self, Case, Family};

/// The parts of each scenario that are not random.
const FIXED: &str = r#"{
  "name": "no master comes back empty",
  "cluster": { "settings": { "cluster-node-timeout": "2s", "appendonly": "yes" } },
  "expect": [{ "lost-acknowledged-writes": 0, "because": "empty-successor" }]
}"#;

pub(crate) fn crashes() -> impl Strategy<Value = Case> {
    let fixed = rcsim::parse(FIXED).expect("the scenario is valid");
    let cluster = strategies::topologies(3..=4, 1..=1); // masters, and replicas for each master
    let clients = strategies::workloads(1..=1);
    let faults = strategies::timelines(&[Family::Crash, Family::Isolate], 1..=3);
    strategies::cases(cluster, Just(fixed.cluster.settings), clients, faults).prop_map(move |mut case| {
        case.scenario.expect = fixed.expect.clone();
        case
    })
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 10,
        rng_seed: RngSeed::Fixed(1),
        max_shrink_iters: 2_000,
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    #[ignore = "slow"]
    fn no_master_comes_back_empty(case in crashes()) {
        strategies::hold(&case)?;
    }
}
