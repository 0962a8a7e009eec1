//! The events of the cluster protocol: a binary must show those that the model emits for the same scenario.

use std::collections::BTreeSet;

use rcsim::binaries::{self, Servers};
use rcsim::prelude::*;

use super::binaries;

/// Runs a timeline on each binary and on the model of its version. Both must pass, and show all these events.
fn assert_both_show(keys: &str, events: &str) {
    let parse = |version: &str| {
        let cluster = format!(r#"{{ {version} "settings": {{ "cluster-node-timeout": "1s" }} }}"#);
        rcsim::parse(&format!(r#"{{ "name": "x", "cluster": {cluster}, {keys} }}"#)).unwrap()
    };
    let options = Options::seeded(1);
    for path in binaries() {
        let run = binaries::run(&parse(""), &options, &Servers::all(&path).unwrap()).unwrap();
        assert_eq!(run.binaries.unjudged_invariants, [], "{}", path.display());
        let version = run.binaries.binaries[0].judged_as;
        let model =
            binaries::run(&parse(&format!(r#""version": "{version}","#)), &options, &Servers::default());
        for (name, summary) in [(path.to_str().unwrap(), run.summary), ("the model", model.unwrap().summary)]
        {
            assert_eq!(summary.findings, [], "{name}");
            let shown: BTreeSet<&str> = summary.coverage.keys().copied().collect();
            let missing: Vec<&str> =
                events.split_whitespace().filter(|event| !shown.contains(event)).collect();
            assert!(missing.is_empty(), "{name} does not show {missing:?}");
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_shows_the_events_of_a_failover() {
    assert_both_show(
        r#""timeline": [{ "at": "100ms", "crash": "n1" }, { "at": "3800ms", "restart": "n1" }], "until": "6s""#,
        "link-down pfail failure-report fail fail-received state-fail election-scheduled election-started vote-granted
        vote-denied vote-sent vote-received election-won config-epoch-changed promoted config-saved role-seen slots-moved
        state-ok started link-up reconfigured fail-cleared failure-report-withdrawn",
    );
}

#[test]
#[ignore = "needs server binaries"]
fn binary_shows_the_events_of_an_operator_s_commands() {
    assert_both_show(
        r#""timeline": [
            { "at": "100ms", "command": { "node": "n5", "argv": ["CLUSTER", "FAILOVER"] } },
            { "at": "1s", "command": { "node": "n6", "argv": ["CLUSTER", "RESET", "HARD"] } },
            { "at": "2s", "command": { "node": "n6", "argv": ["CLUSTER", "MEET", "ip-of:n1", "6379"] } }
        ], "until": "4s""#,
        "manual-failover-requested manual-failover-paused manual-failover-offset manual-failover-caught-up
        manual-failover-ended promoted identity-changed node-removed id-mismatch node-added handshake-completed",
    );
}
