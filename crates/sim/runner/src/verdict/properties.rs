//! What a verdict promises, tested on scenarios that are drawn from fixed seeds.

use rcsim_engine::{Stream, Streams};
use rcsim_observe::{Summary, Verdict};

use crate::{Options, run, vocabulary};

const SEEDS: u64 = 60;
const CLIENT: &str = r#"{ "name": "app", "rate": "20/s", "concurrency": 200, "near": "n1" }"#;
const MS: u64 = 1_000_000;

/// The parts of a scenario with three shards, whose clients stop after 10 s.
#[derive(Clone, Debug, Default)]
struct Parts {
    clients: &'static str,
    timeline: Vec<String>,
    expect: Vec<String>,
}

impl Parts {
    /// A client, and one or two faults. Some never end, and some show their harm only after the client has stopped.
    fn drawn(stream: &mut Stream) -> Parts {
        let timeline = (0..stream.between(1, 2)).map(|_| draw_fault(stream)).collect();
        Parts { clients: CLIENT, timeline, expect: Vec::new() }
    }

    fn run(&self, seed: u64) -> Summary {
        let text = format!(
            r#"{{ "name": "x", "cluster": {{ "settings": {{ "cluster-node-timeout": "1s" }} }}, "until": "10s",
                 "clients": [{}], "timeline": [{}], "expect": [{}] }}"#,
            self.clients,
            self.timeline.join(", "),
            self.expect.join(", ")
        );
        let scenario = rcsim_scenario::parse(&text, "x.json", &vocabulary());
        run(&scenario.unwrap_or_else(|wrong| panic!("{wrong}")), &Options::seeded(seed))
    }
}

fn pick<T: Copy>(stream: &mut Stream, all: &[T]) -> T {
    all[stream.between(0, all.len() as u64 - 1) as usize]
}

fn draw_fault(stream: &mut Stream) -> String {
    let actions = [
        r#""crash": "n1""#,
        r#""power-off": "n2""#,
        r#""pause": "n1""#,
        r#""crash": ["n1", "n4"]"#,
        r#""partition": [["n1", "app"], ["*"]]"#,
        r#""partition": [["n1"], ["n4"]]"#,
    ];
    let length_ms = pick(stream, &[0, 300, 4_000]);
    let length = if length_ms == 0 { String::new() } else { format!(r#", "for": "{length_ms}ms""#) };
    let at_ms = stream.between(1_000, 9_900 - length_ms);
    format!(r#"{{ "at": "{at_ms}ms", {}{length} }}"#, pick(stream, &actions))
}

fn stream(seed: u64) -> Stream {
    Streams::new(seed).stream("verdict", &[])
}

#[test]
#[ignore = "slow"]
fn an_expectation_agrees_with_the_summary_of_its_run() {
    let mut times_met = [0; 5];
    for seed in 1..=SEEDS {
        let stream = &mut stream(seed);
        let writes = pick(stream, &[0, 5, 50]);
        let percent = pick(stream, &[70, 90, 99]);
        let limit_ms = pick(stream, &[500, 2_500, 5_000]);
        let expect = vec![
            format!(r#"{{ "lost-acknowledged-writes": {{ "at-most": {writes} }} }}"#),
            format!(r#"{{ "availability": "{percent}%" }}"#),
            format!(r#"{{ "longest-outage": "{limit_ms}ms" }}"#),
            format!(r#"{{ "time-down": "{limit_ms}ms" }}"#),
            r#"{ "state": "slots-covered" }"#.to_owned(),
        ];
        let parts = Parts { expect, ..Parts::drawn(stream) };
        let run = parts.run(seed);
        let impact = &run.impact;
        let by_summary = [
            run.losses.len() <= writes,
            impact.requests.served * 100 >= impact.requests.due() * percent,
            impact.downtimes.iter().all(|outage| outage.length_ns() <= limit_ms * MS),
            impact.down_ns() <= Some(limit_ms * MS),
            !impact.is_still_down(),
        ];
        for (index, result) in run.expectations.iter().enumerate() {
            let is_met = result.held() == Some(true);
            assert!(
                result.held().is_none_or(|held| held == by_summary[index]),
                "{seed}: {result:?} {parts:?}"
            );
            assert!(is_met || run.verdict != Verdict::Passed, "{seed}: {result:?} {parts:?}");
            times_met[index] += u64::from(is_met);
        }
    }
    assert!(times_met.iter().all(|times| (1..SEEDS).contains(times)), "both results occur: {times_met:?}");
}

#[test]
#[ignore = "slow"]
fn no_expectation_about_clients_is_met_without_them() {
    let expect = [
        r#"{ "lost-acknowledged-writes": 0 }"#,
        r#"{ "lost-acknowledged-writes": 0, "confirmed-by": 1 }"#,
        r#"{ "stale-reads": 0 }"#,
        r#"{ "answered": { "at-most": 1000 } }"#,
        r#"{ "availability": "0%" }"#,
        r#"{ "linearizable": true }"#,
    ];
    for seed in 1..=SEEDS / 4 {
        let drawn = Parts::drawn(&mut stream(seed));
        let timeline = drawn.timeline.iter().map(|entry| entry.replace(r#", "app""#, "")).collect();
        let run = Parts { clients: "", timeline, expect: expect.map(String::from).into() }.run(seed);
        assert_ne!(run.verdict, Verdict::Passed);
        for result in &run.expectations {
            assert_eq!(result.held(), None, "{seed}: {result:?}");
        }
    }
}

#[test]
fn no_expectation_about_nodes_is_met_without_them() {
    let mut expect = vec![
        r#"{ "owner": { "slots": "0-100", "is": "n1" } }"#.to_owned(),
        r#"{ "role": { "node": "n1", "is": "master" } }"#.to_owned(),
        r#"{ "longest-outage": "1s" }"#.to_owned(),
        r#"{ "time-down": "1s" }"#.to_owned(),
    ];
    for state in ["cluster-ok", "converged", "replicas-attached", "slots-covered", "epochs-distinct"] {
        expect.push(format!(r#"{{ "state": "{state}" }}"#));
        expect.push(format!(r#"{{ "eventually": "{state}", "within": "2s", "of": "first" }}"#));
    }
    let results = |action: &str| {
        let timeline = vec![format!(r#"{{ "id": "first", "at": "1s", {action} }}"#)];
        Parts { timeline, expect: expect.clone(), ..Parts::default() }.run(1).expectations
    };
    for result in results(r#""pause": "n4", "for": "200ms""#) {
        assert_eq!(result.held(), Some(true), "{result:?}");
    }
    for result in results(r#""crash": "all""#) {
        assert_ne!(result.held(), Some(true), "{result:?}");
    }
}

#[test]
#[ignore = "slow"]
fn an_entry_that_only_reads_turns_no_failure_into_a_pass() {
    let mut failures = 0;
    for seed in 1..=SEEDS {
        let stream = &mut stream(seed);
        let state = pick(stream, &["cluster-ok", "slots-covered", "converged", "replicas-attached"]);
        let within_ms = pick(stream, &[200, 600]);
        let mut parts = Parts::drawn(stream);
        parts.timeline = vec![parts.timeline[0].replacen('{', r#"{ "id": "first","#, 1)];
        parts.expect =
            vec![format!(r#"{{ "eventually": "{state}", "within": "{within_ms}ms", "of": "first" }}"#)];
        let run = parts.run(seed);
        if run.verdict == Verdict::Passed {
            continue;
        }
        failures += 1;
        let readers = [
            r#""command": { "node": "n3", "argv": ["PING"] }"#,
            r#""command": { "node": "n3", "argv": ["CLUSTER", "NODES"] }"#,
            r#""cli": "-h n3 cluster info""#,
            r#""check": [{ "role": { "node": "n3", "is": "master" } }]"#,
        ];
        let reader = pick(stream, &readers);
        parts.timeline.extend((3..30).map(|step| format!(r#"{{ "at": "{}ms", {reader} }}"#, step * 333)));
        assert_ne!(parts.run(seed).verdict, Verdict::Passed, "{seed}: {parts:?}");
    }
    assert!(failures > SEEDS / 4, "only {failures} runs failed");
}
