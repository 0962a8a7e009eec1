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
    let keys = r#""cluster": { "settings": { "cluster-node-timeout": "1s" } }, "until": "8s", "end": "until",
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
    let keys = r#""until": "1100ms", "end": "until", "timeline": [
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
        assert_eq!((crash.place, run.summary.verdict), (Place(3), Verdict::Violated));
        assert!(finding_ids(&run).contains(&"S21"));
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_hang_after_a_late_ping_has_its_stack_and_is_known_x_71() {
    let keys = r#""until": "7s", "end": "until", "timeline": [
            { "at": "1s", "crash": "n4" },
            { "at": "1s", "network":
                { "between": ["n4", "n3"], "one-way": true, "messages": "ping", "count": 1, "latency": "5s" } },
            { "at": "1100ms", "restart": "n4" },
            { "at": "2s", "command": { "node": "n4", "argv": ["CLUSTER", "FAILOVER", "TAKEOVER"] } },
            { "at": "3s", "command": { "node": "n1", "argv": ["CLUSTER", "MEET", "ip-of:n3", "port-of:n3"] } } ]"#;
    for run in runs(keys) {
        assert_eq!(run.summary.verdict, Verdict::Passed, "{:?}", run.summary.findings);
        // Redis 7.0 and Valkey do not hang.
        for crash in &run.binaries.crashes {
            assert!(
                crash.report.stack.iter().any(|function| function == "clusterProcessPacket"),
                "{crash:?}"
            );
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_crash_that_a_command_orders_is_no_finding() {
    let keys = r#""cluster": { "settings": { "enable-debug-command": "yes" } }, "until": "2s", "end": "until",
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
    let keys =
        r#""until": "1s", "end": "until", "expect": [ { "never": "packet-ignored" }, { "never": "fail" } ]"#;
    for run in runs(keys).take(1) {
        let held: Vec<Option<bool>> = run.summary.expectations.iter().map(|it| it.held()).collect();
        assert_eq!((held, run.summary.verdict), (vec![None, Some(true)], Verdict::Vacuous));
        assert_eq!(run.binaries.unjudged_expectations[0].id, "expect-1");
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_is_not_blamed_for_an_entry_whose_trigger_is_hidden() {
    let keys = r#""until": "1s", "end": "until", "timeline": [ { "when": { "event": "packet-ignored" }, "crash": "n1" } ],
        "expect": [ { "role": { "node": "n4", "is": "master" } } ]"#;
    for run in runs(keys).take(1) {
        assert_eq!((run.summary.verdict, finding_ids(&run)), (Verdict::Vacuous, vec![]));
        let ids: Vec<&str> = run.binaries.unjudged_expectations.iter().map(|it| it.id.as_str()).collect();
        assert_eq!(ids, ["crash-1", "expect-1"]);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_of_later_redis_crashes_when_it_loses_a_key_while_writes_are_paused() {
    // The key `b` is in slot 3300.
    let keys = r#""cluster": { "masters": 3, "replicas": 1, "settings": { "cluster-node-timeout": "1s" } },
        "until": "2s", "end": "until", "timeline": [
            { "at": "100ms", "command": { "node": "n1", "argv": ["SET", "b", "1"] } },
            { "at": "200ms", "command": { "node": "n1", "argv": ["CLIENT", "PAUSE", "9000", "WRITE"] } },
            { "at": "300ms", "command": { "node": "n2", "argv": ["CLUSTER", "BUMPEPOCH"] } },
            { "at": "400ms", "command": { "node": "n2", "argv": ["CLUSTER", "SETSLOT", "3300", "NODE", "id-of:n2"] } } ]"#;
    for run in runs(keys) {
        let binary = &run.binaries.binaries[0];
        let crashes = &run.binaries.crashes;
        let has_crashed = crashes.iter().any(|crash| crash.report.signature.contains("isPausedActions"));
        match (binary.product.as_str(), &binary.release[..3]) {
            ("Redis", "7.4" | "8.8") => {
                assert!(has_crashed && finding_ids(&run).contains(&"S21"), "{binary:?}")
            }
            ("Redis", "7.0") | ("Valkey", "9.0" | "9.1") => assert_eq!(crashes, &[], "{binary:?}"),
            _ => assert_eq!(has_crashed, finding_ids(&run).contains(&"S21"), "{binary:?}"),
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_of_valkey_marks_a_node_failed_alone_after_a_restart_w_x_9() {
    let keys = r#""cluster": { "settings": { "cluster-node-timeout": "1s" } }, "until": "4s", "end": "until", "timeline": [
            { "at": "100ms", "crash": "n1" },
            { "at": "200ms", "partition": [["n1"], ["n5"]] },
            { "at": "300ms", "restart": "n1" } ]"#;
    for run in runs(keys) {
        let named: Vec<_> = run.summary.findings.iter().map(|it| (it.id.as_str(), it.known_as)).collect();
        let is_valkey = run.binaries.binaries[0].product == "Valkey";
        assert_eq!(named, if is_valkey { vec![("S19", Some("X-9"))] } else { vec![] });
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_crash_at_an_unsaved_vote_loses_the_vote_x_20() {
    let text = crate::repository::read("scenarios/regressions/X-20-a-voter-votes-twice.json");
    let scenario = Scenario { until: "17s".parse().unwrap(), ..rcsim::parse(&text).unwrap() };
    for path in binaries() {
        let run = binaries::run(&scenario, &Options::seeded(1), &Servers::all(path).unwrap()).unwrap();
        // The timeline is timed for this version.
        if run.binaries.binaries[0].judged_as == scenario.cluster.version {
            assert!(finding_ids(&run).contains(&"S1"), "{:?}", finding_ids(&run));
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_handshake_is_seen_to_expire_in_time_hs_8() {
    let keys = r#""cluster": { "settings": { "cluster-node-timeout": "1s" } }, "until": "2300ms", "end": "until",
        "timeline": [ { "at": "1s", "command": { "node": "n1", "argv": ["CLUSTER", "MEET", "10.9.9.9", "6379"] } } ],
        "expect": [ { "event": "node-removed", "reason": "handshake-timeout", "count": 1 } ]"#;
    for run in runs(keys) {
        assert_eq!((run.summary.verdict, finding_ids(&run)), (Verdict::Passed, vec![]));
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_gossip_in_a_meet_is_no_finding() {
    let meet = |node| {
        format!(
            r#"{{ "at": "1s", "command": {{ "node": "n1", "argv": ["CLUSTER", "MEET", "ip-of:{node}", "6379"] }} }}"#
        )
    };
    let meets = ["e1", "e2", "e3"].map(meet).join(", ");
    for run in
        runs(&format!(r#""cluster": {{ "extra": 3 }}, "timeline": [{meets}], "until": "2s", "end": "until""#))
    {
        assert_eq!(finding_ids(&run), [""; 0]);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_session_explains_the_loss_of_a_key_that_it_deletes_unless_it_is_not_followed() {
    for (name, findings) in [("a", vec![]), ("random-a", vec!["S10"])] {
        let keys = format!(
            r#""cluster": {{ "masters": 1, "replicas": 0 }}, "until": "600ms", "end": "until",
            "clients": [ {{ "name": "c1", "workload": "lists", "prefix": "k", "keys": 1, "rate": "50/s" }} ],
            "timeline": [ {{ "at": "300ms", "command": {{ "node": "n1", "argv": ["session:{name}", "FLUSHALL"] }} }} ]"#
        );
        for run in runs(&keys) {
            assert_eq!(finding_ids(&run), findings, "{name}");
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_killed_after_its_aof_was_switched_off_may_lose_the_later_writes() {
    let keys = r#""cluster": { "masters": 1, "replicas": 0,
            "settings": { "cluster-node-timeout": "2s", "appendonly": "yes", "appendfsync": "always" } },
        "clients": [ { "name": "c1", "rate": "10/s" } ], "until": "8s", "end": "until",
        "timeline": [ { "at": "2s", "command": { "node": "n1", "argv": ["CONFIG", "SET", "appendonly", "no"] } },
            { "at": "4s", "crash": "n1" }, { "at": "4100ms", "restart": "n1" } ]"#;
    for run in runs(keys) {
        assert_eq!(finding_ids(&run), [""; 0]);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_slow_save_delays_a_sync_and_is_as_old_as_its_fork_rb_2() {
    let keys = r#""cluster": { "masters": 1, "settings":
            { "cluster-node-timeout": "1s", "repl-timeout": "3", "repl-ping-replica-period": "1", "repl-diskless-sync-delay": "0" } },
        "clients": [{ "name": "c1", "keys": 20, "rate": "20/s", "reads": "0/1" }],
        "process": { "save-per-key": "1s" }, "until": "28s", "end": "until", "timeline": [
            { "at": "4s", "command": { "node": "n1", "argv": ["BGSAVE"] } },
            { "at": "5s", "crash": "n2", "for": "100ms" },
            { "at": "26s", "crash": "n1", "for": "100ms" } ]"#;
    for run in runs(keys) {
        assert_eq!(finding_ids(&run), [""; 0]);
        assert_eq!(run.summary.losses.first().map(|loss| loss.cause.word()), Some("old-snapshot"));
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_reply_of_the_wrong_type_fails_a_single_run() {
    let keys = r#""cluster": { "settings": { "rename-command": "BLPOP '' STRLEN BLPOP" } }, "until": "2s", "end": "until",
        "timeline": [ { "at": "1s", "command": { "node": "n1", "argv": ["BLPOP", "b"] } } ]"#;
    for run in runs(keys) {
        assert_eq!((run.summary.verdict, finding_ids(&run)), (Verdict::Violated, vec!["S31"]));
    }
}
