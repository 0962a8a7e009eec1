//! The verdict on runs of binaries: crashes, known weaknesses, and the checks that cannot be judged.

use rcsim::binaries::{self, Run, Servers};
use rcsim::prelude::*;

use super::binaries;

/// Runs a scenario, given as its keys after `name`, with each binary.
fn runs(keys: &str) -> impl Iterator<Item = Run> {
    let scenario = rcsim::parse(&format!(r#"{{ "name": "x", {keys} }}"#)).unwrap();
    binaries().into_iter().map(move |path| {
        let servers = Servers::all(path).expect("the binary can be simulated");
        binaries::run(&scenario, &Options::seeded(1), &servers).unwrap()
    })
}

fn finding_ids(run: &Run) -> Vec<&str> {
    run.summary.findings.iter().map(|finding| finding.id.as_str()).collect()
}

#[test]
#[ignore = "needs server binaries"]
fn binary_failover_is_judged_by_every_invariant() {
    let keys = r#""cluster": { "settings": { "cluster-node-timeout": "1s" } }, "until": "8s",
        "timeline": [ { "at": "1s", "crash": "n1" } ], "expect": [ { "event": "promoted", "count": 1 } ]"#;
    for run in runs(keys) {
        assert_eq!((run.summary.verdict, finding_ids(&run)), (Verdict::Passed, vec![]));
        assert_eq!(run.binaries.unjudged_invariants, []);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_assertion_is_a_finding_with_its_report_cm_21() {
    // A replica accepts a slot, and then asserts that it has none.
    let keys = r#""cluster": { "settings": { "requirepass": "sesame", "masterauth": "sesame" } }, "until": "2s",
        "timeline": [
            { "at": "1s", "command": { "node": "n4", "argv": ["CLUSTER", "DELSLOTS", "0"] } },
            { "at": "1001ms", "command": { "node": "n4", "argv": ["CLUSTER", "ADDSLOTS", "0"] } },
            { "at": "1002ms", "command": { "node": "n4", "argv": ["CLUSTER", "REPLICATE", "id-of:n2"] } } ]"#;
    for run in runs(keys) {
        let [crash] = run.binaries.crashes.as_slice() else { panic!("one crash: {:?}", run.binaries) };
        assert!(
            crash.report.signature.starts_with("assertion 'myself->numslots == 0' at cluster"),
            "{crash:?}"
        );
        assert!(crash.report.stack.iter().any(|function| function == "processCommand"), "{crash:?}");
        assert!(!format!("{crash:?}").contains("sesame"), "{crash:?}");
        assert_eq!((crash.place, run.summary.verdict), (Place(3), Verdict::Violated));
        assert!(finding_ids(&run).contains(&"S21"));
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_crash_that_a_command_orders_is_no_finding() {
    let keys = r#""cluster": { "settings": { "enable-debug-command": "yes" } }, "until": "2s",
        "timeline": [
            { "at": "1s", "command": { "node": "n4", "argv": ["DEBUG", "SEGFAULT"] } },
            { "at": "1s", "command": { "node": "n5", "argv": ["DEBUG", "ASSERT"] } },
            { "at": "1s", "command": { "node": "n6", "argv": ["DEBUG", "PANIC"] } } ],
        "expect": [ { "event": "exited", "reason": "debug-command", "count": 3 } ]"#;
    for run in runs(keys) {
        assert_eq!((run.summary.verdict, finding_ids(&run)), (Verdict::Passed, vec![]));
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_expectation_about_a_hidden_event_neither_passes_nor_fails() {
    let keys = r#""until": "1s", "expect": [ { "never": "packet-ignored" }, { "never": "fail" } ]"#;
    for run in runs(keys) {
        let held: Vec<Option<bool>> = run.summary.expectations.iter().map(|it| it.held).collect();
        assert_eq!((held, run.summary.verdict), (vec![None, Some(true)], Verdict::Vacuous));
        assert_eq!(run.binaries.unjudged_expectations[0].id, "expect-1");
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_is_not_blamed_for_an_entry_whose_trigger_is_hidden() {
    let keys = r#""until": "1s", "timeline": [ { "when": { "event": "packet-ignored" }, "crash": "n1" } ],
        "expect": [ { "role": { "node": "n4", "is": "master" } } ]"#;
    for run in runs(keys) {
        assert_eq!((run.summary.verdict, finding_ids(&run)), (Verdict::Vacuous, vec![]));
        let ids: Vec<&str> = run.binaries.unjudged_expectations.iter().map(|it| it.id.as_str()).collect();
        assert_eq!(ids, ["crash-1", "expect-1"]);
    }
}
