//! All results of a gate: pairs, trials and reproducers. A folder keeps each pair in the line of its seed, and the rest
//! in one file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use rcsim_scenario::Scenario;
use serde::Deserialize;
use serde_json::{Value, json};

use super::Gated;
use super::conclusion::Conclusion;
use super::mark::{Mark, Side};
use super::pair::Pair;
use super::reproducer::Reproducer;
use super::suspects::Case;
use super::trial::GateTrial;
use crate::folder::{Folder, FolderError, damaged};
use crate::outcome::SeedResult;
use crate::stored::{AsText, INVALID, decode_text, scenario};
use crate::sweep::{SweepStop, Swept};

/// The file with everything but the pairs.
pub(crate) const FILE: &str = "gate.json";

/// The results so far.
#[derive(Debug, Default)]
pub(super) struct Evidence {
    pub(super) pairs: BTreeMap<u64, Pair>,
    pub(super) trials: BTreeMap<(u64, Side), GateTrial>,
    /// By the seed of their plan, and their mark.
    pub(super) reproducers: BTreeMap<(u64, Mark), Reproducer>,
    /// The plans of the changes, by seed.
    pub(super) plans: BTreeMap<u64, Scenario>,
    /// Whether the last execution came to its end, and left no possible regression without its trial.
    pub(super) is_settled: bool,
}

/// The marks that trials have confirmed, each with the first seed that did.
#[derive(Debug, Default)]
pub(super) struct Confirmed(BTreeMap<(Side, Mark), u64>);

impl Confirmed {
    /// Whether a mark of this pair is, or may follow from, one that an earlier seed has confirmed.
    fn explains(&self, seed: u64, pair: &Pair, side: Side, mark: &Mark) -> bool {
        self.0
            .iter()
            .any(|((of, known), first)| *of == side && *first < seed && pair.may_follow(side, known, mark))
    }
}

impl Evidence {
    /// The regression that a trial of this seed's plan has confirmed.
    pub(super) fn regression<'a>(&self, seed: u64, trial: &'a GateTrial) -> Option<&'a Mark> {
        let test = trial.confirmed().filter(|test| test.side == Side::Patched)?;
        (!self.pairs[&seed].is_blind_spot(&test.mark)).then_some(&test.mark)
    }

    pub(super) fn has_regression(&self) -> bool {
        self.counted_trials().0.iter().any(|(seed, trial)| self.regression(*seed, trial).is_some())
    }

    /// The trials that count, and what they have confirmed. A trial that an earlier one made needless does not count,
    /// because whether it ran depends on the threads.
    pub(super) fn counted_trials(&self) -> (Vec<(u64, &GateTrial)>, Confirmed) {
        let mut counted = Vec::new();
        let mut confirmed = Confirmed::default();
        for (&(seed, side), trial) in &self.trials {
            let Some(pair) = self.pairs.get(&seed) else { continue };
            if !confirmed.explains(seed, pair, side, &trial.tests[0].mark) {
                counted.push((seed, trial));
                if let Some(test) = trial.confirmed() {
                    confirmed.0.entry((test.side, test.mark.clone())).or_insert(seed);
                }
            }
        }
        (counted, confirmed)
    }

    /// The cases against this side that still need their trial.
    pub(super) fn open<'a>(&self, cases: &'a [Case], side: Side) -> Vec<&'a Case> {
        let (_, confirmed) = self.counted_trials();
        let is_open = |case: &&Case| {
            case.side == side
                && !self.trials.contains_key(&(case.seed, case.side))
                && !confirmed.explains(case.seed, &self.pairs[&case.seed], case.side, &case.marks[0])
        };
        cases.iter().filter(is_open).collect()
    }

    /// Reads a folder, and passes the patched build's results to `take`.
    pub(super) fn read(
        folder: &mut Folder,
        take: &mut dyn FnMut(&SeedResult),
    ) -> Result<Evidence, FolderError> {
        let mut evidence = Evidence::default();
        evidence.add_file(folder)?;
        folder.read(&mut |mut result| {
            // A line without a pair is not of a gate, so its seed counts as missing.
            if let Some(pair) = result.pair.take() {
                evidence.pairs.insert(result.seed, *pair);
                take(&result);
            }
        })?;
        Ok(evidence)
    }

    pub(super) fn write(&self, folder: &Folder) -> Result<(), FolderError> {
        let trial = |((seed, side), trial): (&(u64, Side), &GateTrial)| json!({ "seed": seed.to_string(), "side": side.word(), "trial": trial.to_json() });
        let reproducer = |((seed, _), it): (&(u64, Mark), &Reproducer)| json!({ "seed": seed.to_string(), "reproducer": it.to_json() });
        let plan =
            |(seed, plan): (&u64, &Scenario)| json!({ "seed": seed.to_string(), "scenario": plan.to_json() });
        let object = json!({
            "settled": self.is_settled,
            "trials": self.trials.iter().map(trial).collect::<Value>(),
            "reproducers": self.reproducers.iter().map(reproducer).collect::<Value>(),
            "plans": self.plans.iter().map(plan).collect::<Value>(),
        });
        folder.write_file(FILE, &object.to_string())
    }

    /// Adds the trials, reproducers and plans of a folder, and takes over whether it is settled.
    fn add_file(&mut self, folder: &Folder) -> Result<(), FolderError> {
        self.is_settled = false;
        let Some(text) = folder.read_file(FILE)? else { return Ok(()) };
        let invalid = || damaged(&folder.path().join(FILE), INVALID);
        let stored: StoredEvidence = decode_text(&text).ok_or_else(invalid)?;
        for entry in stored.trials {
            self.trials.insert((entry.seed.0, entry.side), entry.trial);
        }
        for entry in stored.reproducers {
            self.reproducers.insert((entry.seed.0, entry.reproducer.mark.clone()), entry.reproducer);
        }
        for entry in stored.plans {
            self.plans.insert(entry.seed.0, scenario(&entry.scenario).map_err(|_| invalid())?);
        }
        self.is_settled = stored.settled;
        Ok(())
    }
}

/// See [`super::merge`].
pub(super) fn merge(parts: &[PathBuf], whole: &mut Folder, mut swept: Swept) -> Result<Gated, FolderError> {
    let mut evidence = Evidence::read(whole, &mut |_| ())?;
    let (_, definition) = Folder::open_to_read(whole.path())?;
    let mut settled = BTreeSet::new();
    for path in parts {
        let (part, definition) = Folder::open_to_read(path)?;
        evidence.add_file(&part)?;
        let seeds = if evidence.is_settled { definition.part().ok() } else { None };
        settled.extend(seeds.map(|seeds| (seeds.first(), seeds.last())));
    }
    // Parts that ran out of their budget lack seeds, but together they are still the whole gate.
    let mut next = u128::from(definition.seeds.first());
    for (first, last) in settled {
        if u128::from(first) <= next {
            next = next.max(u128::from(last) + 1);
        }
    }
    evidence.is_settled = next > u128::from(definition.seeds.last());
    if evidence.is_settled && swept.stop == SweepStop::PartsMissing {
        swept.stop = SweepStop::Budget;
    }
    evidence.write(whole)?;
    let conclusion = Conclusion::of(&evidence, &swept).requiring(
        definition.requires_judged,
        definition.requires_same,
        &swept,
    );
    Ok(Gated { swept, conclusion })
}

/// The contents of [`FILE`].
#[derive(Deserialize)]
struct StoredEvidence {
    settled: bool,
    trials: Vec<StoredSeedTrial>,
    reproducers: Vec<StoredSeedReproducer>,
    plans: Vec<StoredSeedPlan>,
}

/// A trial of the plan of one seed.
#[derive(Deserialize)]
struct StoredSeedTrial {
    seed: AsText<u64>,
    side: Side,
    trial: GateTrial,
}

/// A shrunk form of the plan of one seed.
#[derive(Deserialize)]
struct StoredSeedReproducer {
    seed: AsText<u64>,
    reproducer: Reproducer,
}

/// The plan of one seed.
#[derive(Deserialize)]
struct StoredSeedPlan {
    seed: AsText<u64>,
    scenario: String,
}
