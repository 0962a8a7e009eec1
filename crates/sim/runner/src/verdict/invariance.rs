//! What must not change a verdict: the names of entries, and entries that only read. The scenarios are drawn from fixed
//! seeds, and are small enough for the quick tier.

use std::mem::{Discriminant, discriminant};

use rcsim_engine::{Stream, Streams};
use rcsim_observe::{Doubt, Verdict};
use rcsim_scenario::Scenario;

use crate::{Options, run, vocabulary};

/// Each begins at 1 s or later. Together they meet every rule that asks what an entry is part of, or what came before it.
const TIMELINES: [&str; 5] = [
    // The restart policy would bring the node back long before its `for` is over.
    r#"{ "at": "1s", "crash": "n2", "for": "1500ms" },
       { "at": "2s", "check": [{ "event": "started", "node": "n2", "count": 0 }] }"#,
    // Here the policy has to bring it back, so the restart finds it running.
    r#"{ "at": "1s", "crash": "n2" }, { "at": "2500ms", "restart": "n2" }"#,
    r#"{ "at": "1s", "rollout": ["n2"], "away": "200ms" }"#,
    r#"{ "at": "1s", "power-off": "n2", "for": "1500ms" }"#,
    r#"{ "at": "1s", "cli": "--cluster reshard n1:6379 --cluster-from nope --cluster-to {id-of:n1} --cluster-slots 1 --cluster-yes" }"#,
];
const READERS: [&str; 6] = [
    r#""command": { "node": "n2", "argv": ["PING"] }"#,
    r#""command": { "node": "n2", "argv": ["CLUSTER", "INFO"] }"#,
    r#""command": { "node": "n2", "argv": ["get", "a"] }"#,
    r#""cli": "-h n2 cluster nodes", "as": "looker""#,
    r#""session": { "node": "n2", "name": "a", "commands": ["ROLE"] }"#,
    r#""check": []"#,
];
const ENDINGS: [&str; 5] = ["-restart", "-done", "-n2-stop", "-n2-restart", "-x"];

/// All that a verdict says apart from names.
#[derive(Debug, PartialEq, Eq)]
struct Outline {
    verdict: Verdict,
    /// Only their kinds, because a reader that gets MOVED shifts the numbers of the failed operations.
    doubts: Vec<Discriminant<Doubt>>,
    findings: usize,
    costs: usize,
    /// It decides whether the run depends on `data`.
    has_rollout: bool,
}

fn scenario(timeline: &str) -> Scenario {
    parse(&format!(
        r#"{{ "name": "x", "until": "4s", "end": "until", "timeline": [{timeline}],
              "cluster": {{ "masters": 1, "replicas": 1, "settings": {{ "cluster-node-timeout": "1s" }},
                            "nodes": [{{ "name": "n2", "restart-policy": "always" }}] }},
              "expect": [{{ "eventually": "cluster-ok", "node": "n1", "within": "1s" }}] }}"#
    ))
}

fn parse(text: &str) -> Scenario {
    rcsim_scenario::parse(text, "x.json", &vocabulary()).unwrap_or_else(|wrong| panic!("{wrong}"))
}

fn judge(scenario: &Scenario, seed: u64) -> Outline {
    let run = run(scenario, &Options::seeded(seed));
    Outline {
        verdict: run.verdict,
        findings: run.findings.len(),
        costs: run.impact.faults.len(),
        doubts: run.judgement.doubts.iter().map(discriminant).collect(),
        has_rollout: scenario.rollout_marks().next().is_some(),
    }
}

fn stream(seed: u64) -> Stream {
    Streams::new(seed).stream("invariance", &[])
}

#[test]
fn renaming_entries_changes_no_verdict() {
    for (seed, timeline) in (1..).zip(TIMELINES) {
        let original = scenario(timeline);
        let expected = judge(&original, seed);
        let ids = Vec::from_iter(original.timeline.iter().map(|entry| entry.id.clone()));
        for (number, first_ending) in (0..).zip(ENDINGS) {
            // Each entry gets a name that looks like that of a step of the entry before it.
            let stream = &mut stream(seed * 10 + number);
            let mut names = vec!["a".to_owned(), format!("a{first_ending}")];
            while names.len() < ids.len() {
                let ending = ENDINGS[stream.below(ENDINGS.len() as u32) as usize];
                names.push(format!("{}{ending}", names[names.len() - 1]));
            }
            let mut renamed = original.clone();
            renamed.rename_entries(|id| names[ids.iter().position(|it| it == id).expect("an id")].clone());
            assert_eq!(judge(&parse(&renamed.to_json()), seed), expected, "{timeline} as {names:?}");
        }
    }
}

#[test]
fn adding_an_entry_that_only_reads_changes_no_verdict() {
    for (seed, timeline) in (1..).zip(TIMELINES) {
        let expected = judge(&scenario(timeline), seed);
        let stream = &mut stream(seed);
        for reader in READERS {
            // Before the other entries, while their node is down, and too late for a deadline.
            let times_ms = [100, 1_050, 3_500].map(|from_ms| from_ms + stream.below(100));
            let added = times_ms.map(|ms| format!(r#"{{ "at": "{ms}ms", {reader} }}"#)).join(", ");
            assert_eq!(
                judge(&scenario(&format!("{timeline}, {added}")), seed),
                expected,
                "{timeline}, {added}"
            );
        }
    }
}

#[test]
fn an_entry_that_does_more_than_read_or_expects_a_reply_must_find_its_node() {
    for entry in [
        r#""command": { "node": "n2", "argv": ["SET", "a", "1"] }"#,
        r#""command": { "node": "n2", "argv": ["CLUSTER", "FAILOVER"] }"#,
        r#""command": { "node": "n2", "argv": ["PING"] }, "reply": "PONG""#,
    ] {
        let timeline = format!(r#"{}, {{ "at": "1100ms", {entry} }}"#, TIMELINES[3]);
        assert_ne!(judge(&scenario(&timeline), 1).verdict, Verdict::Passed, "{entry}");
    }
}
