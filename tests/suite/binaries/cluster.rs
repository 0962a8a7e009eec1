//! The events of the cluster protocol: a binary must show those that the model emits for the same scenario.

use std::collections::BTreeSet;

use rcsim::binaries::{self, Servers};
use rcsim::prelude::*;
use rcsim_observe::binaries::OmissionKind;
use rcsim_protocol::Change;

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
        r#""timeline": [{ "at": "100ms", "crash": "n1" }, { "at": "3800ms", "restart": "n1" }], "until": "6s", "end": "until""#,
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
        ], "until": "4s", "end": "until""#,
        "manual-failover-requested manual-failover-paused manual-failover-offset manual-failover-caught-up
        manual-failover-ended promoted identity-changed node-removed id-mismatch node-added handshake-completed",
    );
}

#[test]
#[ignore = "needs server binaries"]
fn binary_saves_a_new_epoch_and_omits_its_broadcast_only_in_older_releases_dv_44() {
    let text = r#"{ "name": "x", "cluster": { "masters": 3, "replicas": 0 }, "until": "6s", "end": "until",
        "timeline": [{ "at": "3s", "command": { "node": "n1", "argv": ["CLUSTER", "BUMPEPOCH"] } }] }"#;
    for path in binaries() {
        let servers = Servers::all(&path).unwrap();
        let report =
            binaries::run(&rcsim::parse(text).unwrap(), &Options::seeded(1), &servers).unwrap().binaries;
        let is_silent = !report.binaries[0].judged_as.has(Change::RolesAreAnnounced);
        let expected = is_silent.then_some(("n1", OmissionKind::UnannouncedEpoch));
        let omissions = Vec::from_iter(report.omissions.iter().map(|it| (it.node.as_str(), it.kind)));
        assert_eq!(omissions, Vec::from_iter(expected), "{}", path.display());
    }
}
