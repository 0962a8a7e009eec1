//! The search for the cause of one harm.
//!
//! Leaving out any entry shifts the timing of a run. So with one seed, a harm that needs a race may vanish without an entry
//! that has nothing to do with it. Delta debugging with one seed therefore only narrows the suspects down, and other
//! seeds decide which of them are needed.

mod commands;
mod premise;
mod result;

use std::collections::BTreeMap;
use std::rc::Rc;

use rcsim_observe::Summary;
use rcsim_observe::impact::{NeededCommand, Odds, SearchOutcome, TestedHarm};
use rcsim_world::Withholding;

use super::FinishedRun;
use super::experiments::{Experiments, OutOfBudget};
use super::harm::Harm;
use super::story::{Sighting, sightings};
use crate::thinning::{saving, thinning};

/// Other seeds are tried until so many have the harm, or twice as many if that leaves a doubt.
const ENOUGH_HITS: u64 = 4;
const MOST_SEEDS: u64 = 24;
/// With fewer hits, a harm may stay away by chance without any suspect.
const FEWEST_HITS: u64 = 3;
/// A search that ends early names at most so many suspects that are enough.
const MOST_NARROWED: usize = 5;

/// The result of one experiment.
#[derive(Clone, Default)]
struct Trial {
    has_harm: bool,
    /// Whether it meets the expectation whose miss is the harm.
    is_met: bool,
    /// What happened in it, if it has the harm and its suspects met the same roles as in the user's run.
    witness: Option<Rc<[Sighting]>>,
}

/// Whenever the search stops, the experiment with `kept` and `seed` has the harm.
struct Search<'s, 'a> {
    harm: &'s Harm,
    experiments: &'s mut Experiments<'a>,
    trials: BTreeMap<(Vec<usize>, u64), Trial>,
    /// The suspects that began in time. These and the following lists hold ascending indexes.
    all: Vec<usize>,
    /// The suspects that every experiment has, because the harm is their own failure, or because they are `premises`.
    given: Vec<usize>,
    /// The suspects that call for the expected result.
    premises: Vec<usize>,
    kept: Vec<usize>,
    /// The actions among `kept` that the harm does not need, but without which it would not need a fault either.
    defeated: Vec<usize>,
    /// The suspects among `kept` that only give the nodes the roles which they had in the user's run.
    role_changes: Vec<usize>,
    second_way: Vec<usize>,
    /// The commands of controllers that the harm needs, each with the experiment that has shown it.
    commands: Vec<(NeededCommand, Withholding)>,
    seed: u64,
    witness: Rc<[Sighting]>,
    has_restarted: bool,
}

/// Which suspects a step may remove.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Removable {
    Faults,
    Actions,
    All,
}

pub(super) fn cause_of(harm: &Harm, experiments: &mut Experiments<'_>) -> TestedHarm {
    let FinishedRun { scenario, summary, .. } = experiments.original;
    experiments.thinning = thinning(scenario, summary, harm.most_thinning);
    if experiments.thinning > 1 {
        let events = experiments.events_left;
        let saving = saving(summary, experiments.thinning);
        experiments.events_left /= saving;
        if let Some(tested) = Search::new(harm, experiments).with_thinned_clients() {
            experiments.events_left *= saving;
            return tested;
        }
        experiments.thinning = 1;
        experiments.events_left = events;
    }

    let mut search = Search::new(harm, experiments);
    let outcome = search.run().unwrap_or(SearchOutcome::OutOfBudget);
    // The commands are known even if the budget ends here.
    _ = search.confirm_commands();
    search.result(outcome)
}

impl<'s, 'a> Search<'s, 'a> {
    fn new(harm: &'s Harm, experiments: &'s mut Experiments<'a>) -> Search<'s, 'a> {
        let run = experiments.original.summary;
        let suspects = &experiments.suspects;
        let is_given = |index: &usize| {
            suspects[*index].executions.iter().any(|it| Some(&run.faults[it.fault].id) == harm.about.as_ref())
        };
        let (given, mut all): (Vec<usize>, Vec<usize>) = (0..suspects.len()).partition(is_given);
        all.retain(|index| suspects[*index].start_ns <= harm.at_ns);
        Search {
            harm,
            experiments,
            trials: BTreeMap::new(),
            kept: all.clone(),
            all,
            given,
            premises: Vec::new(),
            defeated: Vec::new(),
            role_changes: Vec::new(),
            second_way: Vec::new(),
            commands: Vec::new(),
            seed: run.seed,
            witness: Rc::default(),
            has_restarted: false,
        }
    }

    /// `None` if the harm stays away with fewer requests, or if what remains does not have it at the full rate.
    fn with_thinned_clients(mut self) -> Option<TestedHarm> {
        let outcome = self.run().unwrap_or(SearchOutcome::OutOfBudget);
        if matches!(outcome, SearchOutcome::NotRepeated) {
            return None;
        }

        // The reduced scenario has the user's clients, and must repeat the harm with the seed that the result names.
        let original = self.experiments.original.summary;
        if self.kept == self.all && self.seed == original.seed {
            self.witness = sightings(original);
        } else {
            self.trials.clear();
            self.experiments.thinning = 1;
            let events = self.experiments.events_left;
            self.experiments.events_left = u64::MAX;
            let repeats = self.adopt(self.kept.clone(), self.seed);
            self.experiments.events_left = events;
            if !repeats.ok()? {
                return None;
            }
        }
        Some(self.result(outcome))
    }

    fn run(&mut self) -> Result<SearchOutcome, OutOfBudget> {
        if !self.adopt(self.all.clone(), self.seed)? {
            return Ok(SearchOutcome::NotRepeated);
        }
        self.find_commands()?;
        if self.harm.is_met.is_some() && self.trial(&[], self.seed)?.has_harm && !self.keep_premises()? {
            return Ok(SearchOutcome::NeverMet);
        }
        self.keep_latest()?;
        // Faults go before actions. Without its handover, a restart causes the very loss that the handover was to prevent.
        self.reduce(Removable::Faults)?;
        if self.kept.iter().any(|it| !self.is_fault(*it)) {
            if self.kept.iter().any(|it| self.is_fault(*it)) {
                self.remove_luck(Removable::Faults)?;
            }
            self.reduce(Removable::Actions)?;
        }
        let (odds, hits_without) = self.remove_luck(Removable::All)?;

        Ok(match self.kept.len() - self.role_changes.len() {
            0 => SearchOutcome::NoFactor(odds),
            2.. if odds.hits < FEWEST_HITS => SearchOutcome::Rare(odds),
            _ => {
                // The cause is known even if the budget ends here.
                self.second_way = self.find_second_way().unwrap_or_default();
                SearchOutcome::Cause { odds, hits_without }
            }
        })
    }

    /// Tries the last two faults alone, then the last four, and so on. Most causes come shortly before their harm, and these
    /// experiments share all the quiet time before that.
    fn keep_latest(&mut self) -> Result<(), OutOfBudget> {
        let mut faults = self.loose(Removable::Faults);
        faults.retain(|it| self.experiments.suspects[*it].safeguard.is_none());
        let mut count = 2;
        while 2 * count < faults.len() && !self.remove(&faults[..faults.len() - count], self.seed)? {
            count *= 2;
        }
        Ok(())
    }

    /// Delta debugging with the present seed, the earliest suspects first.
    fn reduce(&mut self, removable: Removable) -> Result<(), OutOfBudget> {
        let mut size = self.loose(removable).len().div_ceil(2).max(1);
        loop {
            let before = self.kept.len();
            let mut from = 0;
            while let loose = self.loose(removable)
                && from < loose.len()
            {
                if !self.remove(&loose[from..loose.len().min(from + size)], self.seed)? {
                    from += size;
                }
            }
            if size == 1 && self.kept.len() == before {
                return Ok(());
            }
            size = size.div_ceil(2).min(self.loose(removable).len().div_ceil(2)).max(1);
        }
    }

    /// Removes these suspects, if the harm comes without them with this seed and still needs the same faults.
    fn remove(&mut self, gone: &[usize], seed: u64) -> Result<bool, OutOfBudget> {
        let fewer = without(&self.kept, gone);
        if self.trial(&fewer, seed)?.witness.is_none() {
            return Ok(false);
        }
        if gone.iter().any(|it| !self.is_fault(*it)) && self.has_needless_fault(&fewer, seed)? {
            if let [action] = gone {
                self.defeated.push(*action);
            }
            return Ok(false);
        }
        self.adopt(fewer, seed)
    }

    /// Whether the harm does without one of the faults among these suspects, which it needed among the kept ones.
    fn has_needless_fault(&mut self, suspects: &[usize], seed: u64) -> Result<bool, OutOfBudget> {
        for &fault in suspects {
            let fewer = without(suspects, &[fault]);
            // A fault that only decided who is master becomes needless once nothing is kept before it.
            let is_comparable = self.experiments.masters(&fewer) == self.experiments.masters(suspects);
            if self.is_fault(fault)
                && is_comparable
                && self.trial(&fewer, seed)?.witness.is_some()
                && self.trial(&without(&self.kept, &[fault]), seed)?.witness.is_none()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Removes the suspects that only brought luck. Returns the odds of the rest, and the most hits without one of them.
    fn remove_luck(&mut self, removable: Removable) -> Result<(Odds, u64), OutOfBudget> {
        let mut enough = ENOUGH_HITS;
        'sample: loop {
            let odds = self.odds(&self.kept.clone(), enough, MOST_SEEDS)?;
            if odds.hits < ENOUGH_HITS && self.restart(removable)? {
                continue;
            }
            let mut most_without = 0;
            let mut role_changes = Vec::new();
            for suspect in self.loose(removable) {
                let fewer = without(&self.kept, &[suspect]);
                // Half as many hits show that it is not needed. Of a small sample, that could be chance.
                let is_final = enough > ENOUGH_HITS || odds.seeds == MOST_SEEDS;
                let needed = if is_final { odds.hits.div_ceil(2).max(1) } else { odds.hits - 1 };
                let hits = self.hits(&fewer, needed, odds.seeds)?;
                if let Some(&seed) = hits.first() {
                    if hits.len() as u64 == needed && self.remove(&[suspect], seed)? {
                        self.reduce(removable)?;
                        enough = ENOUGH_HITS;
                        continue 'sample;
                    }
                    if !is_final {
                        enough *= 2;
                        continue 'sample;
                    }
                }
                if !self.defeated.contains(&suspect) {
                    let is_entry = self.experiments.suspects[suspect].safeguard.is_none();
                    match self.count_harms(&fewer, odds.seeds)? {
                        count if is_entry && count > 0 && 2 * count >= odds.hits => {
                            role_changes.push(suspect)
                        }
                        count => most_without = most_without.max(count),
                    }
                }
            }
            if removable == Removable::All {
                self.role_changes = role_changes;
            }
            return Ok((odds, most_without));
        }
    }

    /// The present seed may have been so lucky that it did without a suspect which most seeds need. If the harm is common
    /// with all suspects, this starts again from another seed, once.
    fn restart(&mut self, removable: Removable) -> Result<bool, OutOfBudget> {
        if self.kept == self.all || std::mem::replace(&mut self.has_restarted, true) {
            return Ok(false);
        }
        let hits = self.hits(&self.all.clone(), FEWEST_HITS, 2 * FEWEST_HITS)?;
        if (hits.len() as u64) < FEWEST_HITS {
            return Ok(false);
        }
        self.defeated.clear();
        self.adopt(self.all.clone(), hits[0])?;
        self.reduce(Removable::Faults)?;
        if removable == Removable::All {
            self.reduce(Removable::Actions)?;
        }
        Ok(true)
    }

    /// The suspects with which the user's run has the harm even without one part of the cause; empty if there are none. A user
    /// who removes a cause removes one fault, and another may take its place, as when any two of three outages are too long
    /// together.
    fn find_second_way(&mut self) -> Result<Vec<usize>, OutOfBudget> {
        if self.kept == self.all {
            return Ok(Vec::new());
        }
        let faults = self.loose(Removable::Faults);
        let own_seed = self.experiments.original.summary.seed;
        let parts = if faults.is_empty() { self.kept.clone() } else { faults };
        for part in without(&parts, &self.role_changes) {
            let others = without(&self.all, &[part]);
            if self.trial(&others, own_seed)?.witness.is_some() {
                let cause = (self.kept.clone(), self.seed, Rc::clone(&self.witness), self.defeated.clone());
                let found = self.adopt(others, own_seed).and_then(|_| self.reduce(Removable::All));
                let second_way = self.kept.clone();
                (self.kept, self.seed, self.witness, self.defeated) = cause;
                // A part of the cause that is enough with one lucky seed is no other way.
                let is_new =
                    !without(&second_way, &self.kept).is_empty() && second_way.len() <= MOST_NARROWED;
                return found.map(|()| if is_new { second_way } else { Vec::new() });
            }
        }
        Ok(Vec::new())
    }

    /// Tries other seeds until `enough` have the harm.
    fn odds(&mut self, suspects: &[usize], enough: u64, most_seeds: u64) -> Result<Odds, OutOfBudget> {
        let hits = self.hits(suspects, enough, most_seeds)?;
        let own_seed = self.experiments.original.summary.seed;
        let last = if hits.len() as u64 == enough { hits.last() } else { None };
        Ok(Odds { seeds: last.map_or(most_seeds, |it| it.wrapping_sub(own_seed)), hits: hits.len() as u64 })
    }

    /// The first of the other seeds that have the harm, at most `enough`.
    fn hits(&mut self, suspects: &[usize], enough: u64, seeds: u64) -> Result<Vec<u64>, OutOfBudget> {
        let mut hits = Vec::new();
        let mut seeds = &self.other_seeds(seeds)[..];
        // Each missing hit takes at least one further seed, so none of these is tried in vain.
        while let (needed @ [_, ..], rest) = seeds.split_at(seeds.len().min(enough as usize - hits.len())) {
            let trials = self.trials(suspects, needed)?;
            hits.extend(
                needed.iter().zip(trials).filter(|(_, it)| it.witness.is_some()).map(|(seed, _)| *seed),
            );
            seeds = rest;
        }
        Ok(hits)
    }

    /// The number of other seeds that have the harm, with whatever roles.
    fn count_harms(&mut self, suspects: &[usize], seeds: u64) -> Result<u64, OutOfBudget> {
        Ok(self.trials(suspects, &self.other_seeds(seeds))?.iter().filter(|it| it.has_harm).count() as u64)
    }

    fn other_seeds(&self, count: u64) -> Vec<u64> {
        (1..=count).map(|step| self.experiments.original.summary.seed.wrapping_add(step)).collect()
    }

    /// Continues with these suspects and this seed, if they have the harm.
    fn adopt(&mut self, suspects: Vec<usize>, seed: u64) -> Result<bool, OutOfBudget> {
        let Some(witness) = self.trial(&suspects, seed)?.witness else { return Ok(false) };
        self.kept = suspects;
        self.seed = seed;
        self.witness = witness;
        Ok(true)
    }

    fn trial(&mut self, suspects: &[usize], seed: u64) -> Result<Trial, OutOfBudget> {
        Ok(self.trials(suspects, &[seed])?.remove(0))
    }

    /// The result with each of these seeds.
    fn trials(&mut self, suspects: &[usize], seeds: &[u64]) -> Result<Vec<Trial>, OutOfBudget> {
        let key = |seed: &u64| (suspects.to_vec(), *seed);
        let kept = self.with_given(suspects);
        let mut missing =
            Vec::from_iter(seeds.iter().copied().filter(|it| !self.trials.contains_key(&key(it))));
        while !missing.is_empty() {
            let runs = self.experiments.run_first_seeds(&kept, &missing, self.harm.end_ns);
            if runs.is_empty() {
                return Err(OutOfBudget);
            }
            for (seed, run) in missing.drain(..runs.len()).zip(runs) {
                let trial = run.map(|run| self.trial_of(&kept, &run)).unwrap_or_default();
                self.trials.insert(key(&seed), trial);
            }
        }
        Ok(seeds.iter().map(|seed| self.trials[&key(seed)].clone()).collect())
    }

    fn trial_of(&self, kept: &[usize], run: &Summary) -> Trial {
        let has_harm = self.has_harm(run);
        Trial {
            has_harm,
            is_met: self.harm.is_met.as_ref().is_some_and(|is_met| is_met(run)),
            witness: (has_harm && self.experiments.has_same_roles(kept, run)).then(|| sightings(run)),
        }
    }

    fn has_harm(&self, experiment: &Summary) -> bool {
        (self.harm.is_in)(experiment, self.experiments.thinning)
    }

    fn with_given(&self, suspects: &[usize]) -> Vec<usize> {
        let is_kept = |index: &usize| suspects.binary_search(index).is_ok() || self.given.contains(index);
        (0..self.experiments.suspects.len()).filter(is_kept).collect()
    }

    fn is_fault(&self, suspect: usize) -> bool {
        self.experiments.suspects[suspect].is_fault
    }

    /// The kept suspects that may still be removed.
    fn loose(&self, removable: Removable) -> Vec<usize> {
        let may_go = |it: &usize| match self.is_fault(*it) {
            true => removable != Removable::Actions,
            false => removable != Removable::Faults && !self.defeated.contains(it),
        };
        self.kept.iter().copied().filter(may_go).collect()
    }
}

/// Both lists are ascending.
fn without(suspects: &[usize], gone: &[usize]) -> Vec<usize> {
    suspects.iter().copied().filter(|it| gone.binary_search(it).is_err()).collect()
}
