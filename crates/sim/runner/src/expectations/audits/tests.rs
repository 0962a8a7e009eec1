//! Whole runs with an audit. `rcsim_client::audit` tests each check, and `rcsim_check` the limits of each excuse.

use rcsim_observe::{Explanation, Finding, Place, Summary, Verdict};
use rcsim_protocol::key_slot;

use crate::Options;

const PAIR: &str = r#""masters": 1, "replicas": 1"#;
const TRIO: &str = r#""masters": 1, "replicas": 2"#;

fn command(at: &str, node: &str, line: &str) -> String {
    let argv = Vec::from_iter(line.split(' '));
    format!(r#"{{ "at": "{at}", "command": {{ "node": "{node}", "argv": {argv:?} }} }}"#)
}

/// A run of Redis 8 with these entries, and then an audit with these keys.
fn run(cluster: &str, entries: &[&str], at_s: u64, keys: &str) -> Summary {
    let entries = entries.join(", ");
    let until_s = at_s + 18;
    let text = format!(
        r#"{{ "name": "x", "until": "{until_s}s",
             "cluster": {{ {cluster}, "version": "redis-8", "config-file": "writable", "settings": {{
                 "enable-debug-command": "yes", "repl-diskless-sync-delay": "0", "cluster-node-timeout": "15s" }} }},
             "timeline": [{entries}, {{ "at": "{at_s}s", {keys}, "rounds": 3 }},
                 {{ "when": {{ "event": "exited" }}, "after": "500ms", "restart": "all", "must-fire": false }}] }}"#
    );
    let scenario = rcsim_scenario::parse(&text, "x.json", &crate::vocabulary());
    crate::run(&scenario.unwrap_or_else(|wrong| panic!("{wrong}")), &Options::seeded(1))
}

fn failure(run: &Summary) -> Option<&Finding> {
    run.findings.iter().find(|it| it.id == crate::REPLY_ID)
}

/// The known causes of a strict audit's flaws, and then its failure.
fn outcome(cluster: &str, entries: &[&str], at_s: u64, shutdown: &str) -> String {
    let run = run(cluster, entries, at_s, &format!(r#""audit": "health", "shutdown": "{shutdown}""#));
    let causes = run.judgement().attributions.iter().filter(|it| it.invariant == "audit");
    let mut words = Vec::from_iter(causes.map(|it| match it.explanation {
        Explanation::Weakness(name) | Explanation::Exemption(name) => name,
        other => panic!("{other:?}"),
    }));
    words.dedup();
    words.extend(failure(&run).map(|it| it.facts.case.as_str()));
    assert_eq!(run.expectations[0].held(), Some(failure(&run).is_none()));
    words.join(", ")
}

#[test]
fn a_failed_audit_has_the_same_facts_under_any_name() {
    for id in ["mine", "nemesis-2-audit"] {
        let keys = format!(r#""id": "{id}", "audit": "consistency", "shutdown": "nosave""#);
        let run = run(PAIR, &[&command("1s", "n1", "SET a 1")], 2, &keys);
        let finding @ Finding { facts, .. } = failure(&run).expect("the key was never saved");
        assert_eq!(
            (run.verdict, &*facts.case, &finding.places),
            (Verdict::Violated, "audit keys-changed", &vec![Place(0)])
        );
        assert_eq!(
            (facts.slot, &facts.key, facts.entry.as_deref()),
            (Some(key_slot(b"a")), &Some(b"a".to_vec()), Some(id))
        );
    }
}

#[test]
fn a_sound_cluster_passes_with_a_restart_or_a_reload() {
    let entries = [&*command("1s", "n1", "SET a 1"), &command("1s", "n1", "CONFIG SET slowlog-max-len 7")];
    assert_eq!(["save", "none"].map(|shutdown| outcome(PAIR, &entries, 2, shutdown)), ["", ""]);
}

#[test]
fn an_unsettled_cluster_fails_a_strict_audit_and_passes_none() {
    for (keys, verdict, held) in [
        (r#""audit": "health""#, Verdict::Violated, vec![Some(false)]),
        (r#""audit": "consistency""#, Verdict::Vacuous, vec![None]),
        (r#""audit": "consistency", "origin": "audit""#, Verdict::Passed, vec![None]),
        (r#""audit": "nothing""#, Verdict::Passed, vec![]),
    ] {
        let run = run(PAIR, &[r#"{ "at": "1s", "crash": "n2" }"#], 2, keys);
        assert_eq!(
            (run.verdict, run.expectations.iter().map(|it| it.held()).collect()),
            (verdict, held),
            "{keys}"
        );
    }
}

#[test]
fn an_unsaved_function_and_a_changed_setting_fail() {
    let load = r##"{ "at": "1s", "command": { "node": "n1",
        "argv": ["FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 1 end)"] } }"##;
    assert_eq!(outcome(PAIR, &[load], 2, "nosave"), "audit functions-changed");
    let change = command("5s", "n1", "CONFIG SET slowlog-max-len 7");
    assert_eq!(outcome(PAIR, &[&change], 2, "save"), "audit setting-changed");
}

#[test]
fn an_audit_that_does_not_finish_fails() {
    assert_eq!(outcome(PAIR, &[r#"{ "at": "2001ms", "crash": "auditor" }"#], 2, "none"), "audit unfinished");
}

#[test]
fn a_restart_may_delete_only_the_keys_of_foreign_slots_dv_15() {
    // DEBUG POPULATE does not look at the owner of a slot.
    let entries = [
        &*command("1s", "n1", "DEBUG POPULATE 10"),
        &command("1100ms", "n1", "SAVE"),
        &command("1200ms", "n1", "SET b 1"),
    ];
    let outcomes = ["save", "nosave"].map(|it| outcome(r#""masters": 2, "replicas": 0"#, &entries, 2, it));
    assert_eq!(outcomes, ["foreign-keys-deleted", "audit keys-changed"]);
}

#[test]
fn a_replica_of_a_replica_may_have_its_own_shard_but_not_its_own_keys_so_10() {
    let entries = [
        &*command("1s", "n1", "CLUSTER MEET ip-of:e1 port-of:e1"),
        &command("1s", "n1", "CLUSTER MEET ip-of:e2 port-of:e2"),
        &command("10s", "e2", "CLUSTER REPLICATE id-of:e1"),
        &command("14s", "e1", "CLUSTER REPLICATE id-of:n1"),
        &command("29s", "e2", "DEBUG POPULATE 1"),
    ];
    let outcomes =
        [4, 5].map(|it| outcome(r#""masters": 1, "replicas": 0, "extra": 2"#, &entries[..it], 30, "none"));
    assert_eq!(outcomes, ["X-5", "X-5, audit keys-differ"]);
}

#[test]
fn a_master_that_still_replicates_may_stop_at_a_restart_but_must_have_the_right_keys_dv_8() {
    // The demotion of n1 reaches n2 after n3 has replaced it.
    let entries = [
        &*command("1s", "n1", "SET k 1"),
        r#"{ "at": "19900ms", "for": "3s", "network": { "between": ["n1", "n2"], "one-way": true, "latency": "4s" } }"#,
        &command("20s", "n2", "CLUSTER FAILOVER TAKEOVER"),
        &command("22s", "n3", "CLUSTER FAILOVER TAKEOVER"),
        &command("44s", "n2", "DEBUG POPULATE 1"),
    ];
    let known = "EP-09, X-61, foreign-keys-deleted";
    assert_eq!(
        [4, 5].map(|it| outcome(TRIO, &entries[..it], 45, "save")),
        [known, &format!("{known}, audit keys-differ")]
    );
}
