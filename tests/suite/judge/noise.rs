//! Harmless noise does not turn a failing run into a passing one.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use proptest::prelude::*;
use rcsim_observe::FindingKind;
use rcsim_protocol::Rule;
use rcsim_runner::{Keep, Options};
use rcsim_scenario::{RunEnd, Scenario, Span, When};
use serde_json::{Value, json};

use crate::committed::{Committed, SCENARIOS, on_threads, parse};

/// The faults begin this much later than in their files, which leaves time for a slot move before them.
const PRELUDE_MS: u64 = 10_000;

/// A scenario in which a missing safeguard violates an invariant.
struct FailingRun {
    name: &'static str,
    scenario: Scenario,
}

/// Only runs that fail with several seeds: noise changes the timing, and the others need theirs.
static FAILING_RUNS: LazyLock<Vec<FailingRun>> = LazyLock::new(|| {
    let runs: Vec<FailingRun> = SCENARIOS.iter().filter_map(without_its_safeguard).collect();
    let fails = on_threads(2, &runs, |run| (1..=4).all(|seed| !unexplained(&run.scenario, seed).is_empty()));
    runs.into_iter().zip(fails).filter_map(|(run, fails)| fails.then_some(run)).collect()
});

fn without_its_safeguard(committed: &'static Committed) -> Option<FailingRun> {
    let mut scenario = Scenario { expect: Vec::new(), ..committed.scenario.clone() };
    let rule = committed.name.strip_prefix("rules/").and_then(Rule::named);
    rule.into_iter().for_each(|rule| scenario.cluster.without.insert(rule));
    let later = |time: Span, ms: u64| Span::from_nanos(time.as_nanos() + ms * 1_000_000);
    for entry in &mut scenario.timeline {
        match &mut entry.when {
            When::At(at) => *at = later(*at, PRELUDE_MS),
            When::Every { .. } => return None,
            _ => (),
        }
    }
    scenario.until = later(scenario.until, PRELUDE_MS);
    scenario.set_end(RunEnd::Judged);
    // Keys and slots are no harmless noise for a cluster that has yet to be created.
    let takes_noise =
        scenario.cluster.formed && scenario.node_names().len() <= 12 && scenario.nemesis.is_none();
    (takes_noise && !scenario.cluster.without.is_empty())
        .then_some(FailingRun { name: &committed.name, scenario })
}

/// The invariants with a finding that no weakness explains.
fn unexplained(scenario: &Scenario, seed: u64) -> BTreeSet<String> {
    let findings =
        rcsim_runner::run(scenario, &Options { keep: Keep::Nothing, ..Options::seeded(seed) }).findings;
    let counts = |it: &rcsim_observe::Finding| it.kind != FindingKind::Expectation && it.known_as.is_none();
    findings.into_iter().filter(counts).map(|finding| finding.id).collect()
}

/// When and where each kind of noise happens: thousandths of the run, and the index of a node.
#[derive(Clone, Debug)]
struct Noise {
    clock_steps: Vec<(u64, usize, bool)>,
    writes: Vec<(u64, usize)>,
    client_pause: Option<u64>,
    has_idle_client: bool,
    moves_a_slot: bool,
}

fn noise() -> impl Strategy<Value = Noise> {
    use proptest::collection::vec;
    let steps = vec((0..1000_u64, 0..12_usize, any::<bool>()), 1..6);
    let writes = vec((0..1000_u64, 0..12_usize), 0..6);
    (steps, writes, proptest::option::of(0..1000_u64), any::<[bool; 2]>()).prop_map(
        |(clock_steps, writes, client_pause, [has_idle_client, moves_a_slot])| Noise {
            clock_steps,
            writes,
            client_pause,
            has_idle_client,
            moves_a_slot,
        },
    )
}

impl Noise {
    fn add_to(&self, run: &FailingRun) -> Scenario {
        let names = run.scenario.node_names();
        let node = |index: usize| &names[index % names.len()];
        let at = |share: u64| format!("{}ms", 1 + share * run.scenario.until.as_millis() / 1000);
        let mut entries = Vec::new();
        for (share, index, is_ahead) in &self.clock_steps {
            let jump = if *is_ahead { "+1ms" } else { "-1ms" };
            entries.push(json!({ "at": at(*share), "clock": { "node": node(*index), "jump": jump } }));
        }
        for (share, index) in &self.writes {
            // The keys a, b and c are in the slots of three masters.
            entries.extend(["a", "b", "c"].map(|key| {
                json!({ "at": at(*share), "command": { "node": node(*index), "argv": ["SET", key, "1"] } })
            }));
        }
        entries.extend(self.client_pause.map(|share| json!({ "at": at(share), "pause": "noise" })));
        if self.moves_a_slot && run.scenario.cluster.masters > 1 {
            // There and back, so that the slot map is the one that the scenario expects.
            entries.extend(slot_move(1_000, node(0), node(1)));
            entries.extend(slot_move(3_000, node(1), node(0)));
        }
        let mut file: Value = serde_json::from_str(&run.scenario.to_json()).expect("a scenario is JSON");
        for (number, mut entry) in entries.into_iter().enumerate() {
            (entry["id"], entry["must-fire"]) = (json!(format!("noise-{number}")), json!(false));
            push(&mut file["timeline"], entry);
        }
        if self.has_idle_client || self.client_pause.is_some() {
            push(
                &mut file["clients"],
                json!({ "name": "noise", "prefix": "noise", "rate": "1/s", "reads": "1/1" }),
            );
        }
        parse(&file.to_string(), run.name)
    }
}

fn slot_move(at_ms: u64, source: &str, target: &str) -> [Value; 4] {
    let steps = [
        (target, "IMPORTING", source),
        (source, "MIGRATING", target),
        (target, "NODE", target),
        (source, "NODE", target),
    ];
    std::array::from_fn(|step| {
        let (node, word, other) = steps[step];
        let argv = json!(["CLUSTER", "SETSLOT", "7", word, format!("id-of:{other}")]);
        json!({ "at": format!("{}ms", at_ms + 100 * step as u64), "command": { "node": node, "argv": argv } })
    })
}

fn push(list: &mut Value, item: Value) {
    match list.as_array_mut() {
        Some(items) => items.push(item),
        None => *list = json!([item]),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 6, max_shrink_iters: 0, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "long"]
    fn failing_runs_still_fail_with_noise(noise in noise()) {
        prop_assert!(FAILING_RUNS.len() >= 20, "{} failing runs", FAILING_RUNS.len());
        let passes = on_threads(2, &FAILING_RUNS, |run| unexplained(&noise.add_to(run), 1).is_empty().then_some(run.name));
        prop_assert_eq!(Vec::from_iter(passes.into_iter().flatten()), [""; 0]);
    }
}
