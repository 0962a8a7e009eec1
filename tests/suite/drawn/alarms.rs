//! Runs drawn scenarios and collects their alarms: panics, and findings that no known weakness explains.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::ops::RangeInclusive;
use std::path::Path;

use rcsim_explore::outcome::GroupedFinding;
use rcsim_explore::{Shrink, Signature, shrink};
use rcsim_observe::FindingKind;
use rcsim_runner::KnownWeaknesses;
use rcsim_scenario::Scenario;

use super::generator::draw;

/// The number of runs for shrinking one scenario.
const SHRINK_RUNS: u64 = 120;

/// The results of a range of seeds.
#[derive(Default)]
pub(super) struct Alarms {
    runs: usize,
    /// The seeds of each alarm.
    unnamed: BTreeMap<Signature, Vec<u64>>,
    /// The number of runs with each known weakness.
    named: BTreeMap<Signature, usize>,
}

/// The findings of the invariants in one run, and its panic. Expectations are left out: drawn ones are mostly wrong.
pub(super) fn findings(scenario: &Scenario) -> Vec<GroupedFinding> {
    let result = shrink::run_once(scenario, KnownWeaknesses::Allow, &Default::default(), &|| true);
    let result = result.expect("the model runs every scenario").expect("nothing stops the run");
    result.findings.into_iter().filter(|found| found.kind != FindingKind::Expectation).collect()
}

/// The scenario to judge for a seed, with its findings. Nodes without a safeguard are meant to break invariants, so
/// such a scenario must not panic, and is then judged with all safeguards.
fn judge(seed: u64) -> (Scenario, Vec<GroupedFinding>) {
    let mut scenario = draw(seed).scenario;
    let drawn = scenario.clone();
    let found = findings(&scenario);
    scenario.cluster.without = Default::default();
    scenario.cluster.nodes.iter_mut().for_each(|node| node.without = Default::default());
    if scenario == drawn || found.iter().any(|it| it.signature.id == rcsim_explore::signature::BUG) {
        return (drawn, found);
    }
    let found = findings(&scenario);
    (scenario, found)
}

impl Alarms {
    pub(super) fn of(seeds: RangeInclusive<u64>) -> Alarms {
        let mut alarms = Alarms::default();
        for seed in seeds {
            alarms.runs += 1;
            for GroupedFinding { signature, .. } in judge(seed).1 {
                match signature.weakness() {
                    Some(_) => *alarms.named.entry(signature).or_default() += 1,
                    None => alarms.unnamed.entry(signature).or_default().push(seed),
                }
            }
        }
        alarms
    }

    pub(super) fn is_empty(&self) -> bool {
        self.unnamed.is_empty()
    }

    fn failing_seeds(&self) -> BTreeSet<u64> {
        self.unnamed.values().flatten().copied().collect()
    }

    /// Writes each failing scenario as `SEED.json`, and the first `shrunk` ones of each alarm also as `ID-SEED.json`.
    pub(super) fn write(&self, folder: &Path, shrunk: usize) {
        let write = |name: String, scenario: &Scenario| {
            std::fs::create_dir_all(folder).expect("the folder can be made");
            std::fs::write(folder.join(name), scenario.to_json()).expect("the folder is writable");
        };
        self.failing_seeds().into_iter().for_each(|seed| write(format!("{seed}.json"), &judge(seed).0));
        for (signature, seeds) in &self.unnamed {
            let shrink = Shrink {
                keeps_mechanism: false,
                signature: signature.clone(),
                known_weaknesses: KnownWeaknesses::Allow,
                runs: SHRINK_RUNS,
                due_to: Default::default(),
                servers: Default::default(),
            };
            for seed in seeds.iter().take(shrunk) {
                // Shrinking plans the nemesis outside of a guarded run.
                let run = || shrink.run(&judge(*seed).0, &|| true, &mut |_, _| ());
                if let Ok(Some(small)) = std::panic::catch_unwind(std::panic::AssertUnwindSafe(run)) {
                    write(format!("{}-{seed}.json", signature.id), &small.scenario);
                }
            }
        }
    }

    /// One line for each signature, and the totals.
    pub(super) fn tally(&self) -> String {
        let mut text = String::new();
        for (signature, runs) in &self.named {
            _ = writeln!(text, "{runs:5}  known  {signature}");
        }
        for (signature, seeds) in &self.unnamed {
            _ = writeln!(
                text,
                "{:5}  ALARM  {signature}; seeds {:?}",
                seeds.len(),
                &seeds[..seeds.len().min(8)]
            );
        }
        let failing = self.failing_seeds().len();
        _ = writeln!(text, "{failing} of {} scenarios have a panic or a finding without a name", self.runs);
        text
    }
}
