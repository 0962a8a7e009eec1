//! Test data: results of runs.

use std::time::Duration;

use rcsim_observe::{FindingKind, Verdict};
use rcsim_runner::KnownWeaknesses;
use rcsim_scenario::Scenario;
use serde_json::json;

use crate::binary_record::BinaryRecord;
use crate::coverage::Coverage;
use crate::outcome::{GroupedFinding, RunConclusion, SeedResult, Weight};
use crate::seeds::Seeds;
use crate::signature::{Cause, Signature};
use crate::sweep::{Method, SweepStop, Swept};
use crate::sweep_definition::SweepDefinition;
use crate::tally::Tally;

/// The result of a run that violated S1 and showed a known weakness. From seed 4 on, a vote is refused in a cluster
/// that is down.
pub(crate) fn failing_outcome(seed: u64) -> SeedResult {
    let found = |id: &str, cause, weight, kind, example: String| GroupedFinding {
        signature: Signature { id: id.to_owned(), cause },
        weight,
        kind,
        times: 1,
        at_ns: seed * 1_000_000,
        example,
        shortfall: None,
    };
    let denied = if seed < 4 { json!([1, "M+"]) } else { json!([1, "M-"]) };
    let coverage = json!({ "state-ok": [3, "M+", "R+"], "vote-denied/too-soon": denied });
    SeedResult {
        seed,
        ended: RunConclusion::Judged(Verdict::Violated),
        fingerprint: format!("{seed:032x}"),
        sim_ns: 60_000_000_000,
        doubts: None,
        to_accept: Vec::new(),
        assumed: Vec::new(),
        events: 4_000 + seed,
        damage: crate::damage::Damage { lost_writes: 600 * seed, is_down: seed == 3, ..Default::default() },
        findings: vec![
            found(
                "L4",
                Cause::Weakness("EL-05".to_owned()),
                Weight::KnownWeakness,
                FindingKind::Liveness,
                format!("n{seed} failed and nobody has taken its slots in time."),
            ),
            found(
                "S1",
                Cause::Case("N voted twice in epoch #.".to_owned()),
                Weight::Counts,
                FindingKind::Safety,
                format!("n{seed} voted twice in epoch {seed}."),
            ),
        ],
        judgement: Some(Default::default()),
        unjudged: Vec::new(),
        notes: Vec::new(),
        warnings: Default::default(),
        pair: None,
        coverage: crate::stored::decode::<Coverage>(&coverage).expect("an object as a line has it"),
    }
}

/// A finished sweep over these seeds, with its definition.
pub(crate) fn swept(seeds: &[u64]) -> (SweepDefinition, Swept) {
    let first = seeds.iter().min().copied().expect("at least one seed");
    let mut tally = Tally::default();
    seeds.iter().for_each(|seed| tally.add(&failing_outcome(*seed)));
    let description = SweepDefinition {
        version: crate::VERSION.to_owned(),
        command: vec!["rcsim".to_owned(), "run".to_owned(), "x.json".to_owned()],
        scenario: Scenario::named("an example"),
        seeds: Seeds::new(first, seeds.len() as u64).expect("a few seeds"),
        shard: None,
        method: Method::Plain,
        known_weaknesses: KnownWeaknesses::Allow,
        requires_judged: false,
        until_ns: None,
        requires_same: false,
        binaries: Vec::new(),
        baseline: Vec::new(),
    };
    let fresh = seeds.len() as u64;
    let wall = Duration::from_secs(2);
    (description, Swept { tally, stop: SweepStop::Complete, fresh, wall, jobs: 1 })
}

/// A binary for all nodes, whose hash repeats one digit.
pub(crate) fn binary_record(digit: char) -> BinaryRecord {
    let product = "Valkey".to_owned();
    let release = "9.1.0".to_owned();
    BinaryRecord { nodes: None, product, release, sha256: digit.to_string().repeat(64) }
}

/// A scenario of twenty seconds with a nemesis that uses four kinds of faults.
pub(crate) fn with_nemesis() -> Scenario {
    let text = r#"{
      "name": "four families",
      "cluster": { "masters": 5, "replicas": 1, "settings": { "cluster-node-timeout": "1s" } },
      "nemesis": {
        "from": "2s", "to": "15s",
        "faults": { "crash": 1, "pause": 1, "partition": 1, "network": 1 },
        "gap": ["500ms", "3s"], "length": ["300ms", "4s"], "at-most-at-once": 2, "keep-majority": true
      },
      "until": "20s"
    }"#;
    let parsed = rcsim_scenario::parse(text, "x", &rcsim_runner::vocabulary());
    parsed.unwrap_or_else(|errors| panic!("{}", errors.render(rcsim_scenario::Colour::Plain)))
}
