//! Runs the trials of one explanation within their budget, and tells a cause from a change of luck.
//!
//! Leaving out any entry shifts the timing of a run. So if the harm needs a race, it may vanish without an entry that has
//! nothing to do with it. Such a result counts only if it also holds with other seeds, in which the whole timeline has
//! the harm often enough.

use rcsim_observe::{Event, Place, Summary};

use super::{Harm, RerunResult, Reruns, Suspect};

/// The sample of other seeds ends when so many have the harm, or fewer if all of them have it. An entry without any
/// effect then passes for a cause in less than 1 % of the cases.
const HITS: usize = 8;
const HITS_IN_A_ROW: usize = 5;
const MOST_SEEDS: usize = 32;
/// Fewer seeds than this confirm nothing.
const FEWEST_SEEDS: usize = 4;

/// The whole timeline with another seed.
#[derive(Clone, Copy)]
struct OtherSeed {
    /// Its distance from the original's seed.
    offset: u64,
    has_harm: bool,
    amount: u64,
    /// Whether a replica replaced the master that the harm's race is about.
    has_failover: bool,
    /// Whether a random target picked other nodes.
    has_other_targets: bool,
}

/// How often the whole timeline has the harm with other seeds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Odds {
    pub(super) seeds: usize,
    pub(super) hits: usize,
    /// Whether a failover came first in every seed without the harm.
    pub(super) is_lost_to_failover: bool,
    pub(super) has_random_targets: bool,
}

/// Entries that are left out together.
pub(super) struct Omission<'s> {
    pub(super) suspects: Vec<&'s Suspect>,
    /// Whether it is a single restart, without which its nodes stay down.
    pub(super) is_restart: bool,
    /// Whether the recorded events already lead from it to the harm.
    pub(super) is_recorded: bool,
}

pub(super) struct Trials<'r> {
    reruns: &'r dyn Reruns,
    original: &'r Summary,
    harm: &'r Harm,
    amount: u64,
    runs_left: usize,
    /// `None` until it is needed.
    sample: Option<Vec<OtherSeed>>,
}

impl<'r> Trials<'r> {
    pub(super) fn new(reruns: &'r dyn Reruns, original: &'r Summary, harm: &'r Harm) -> Trials<'r> {
        let amount = harm.measure.of(original).unwrap_or(0);
        Trials { reruns, original, harm, amount, runs_left: reruns.budget(), sample: None }
    }

    pub(super) fn runs_left(&self) -> usize {
        self.runs_left
    }

    /// Repeats the run with its own seed. A harm that is gone or smaller is not confirmed yet.
    pub(super) fn try_without(&mut self, omission: &Omission<'_>) -> RerunResult {
        if self.runs_left == 0 {
            return RerunResult::NotTried;
        }
        let measure = &self.harm.measure;
        match self.run_without(omission, 0).and_then(|run| measure.of(&run)) {
            None => RerunResult::NotJudged,
            Some(left) if left <= self.amount - measure.noise(self.amount) => RerunResult::Unconfirmed(left),
            Some(_) => RerunResult::Remains,
        }
    }

    /// Checks such an outcome with other seeds. `waiting` is the number of outcomes that need this, including this one.
    pub(super) fn confirm(
        &mut self,
        omission: &Omission<'_>,
        outcome: RerunResult,
        waiting: usize,
    ) -> RerunResult {
        let RerunResult::Unconfirmed(left) = outcome else { return outcome };
        let mut seeds = self.sample(waiting);
        let hits_needed = if seeds.iter().all(|seed| seed.has_harm) { HITS_IN_A_ROW } else { HITS };
        // Luck shows soonest in the seeds that had the harm, and only those can show that it gets smaller.
        let (hits, misses): (Vec<OtherSeed>, Vec<OtherSeed>) = seeds.iter().partition(|seed| seed.has_harm);
        seeds = if left == 0 { [hits, misses].concat() } else { hits };
        let mut agreeing = Vec::new();
        for seed in seeds {
            if self.runs_left == 0 {
                return outcome;
            }
            match self.agrees(omission, seed, left) {
                Some(true) => agreeing.push(seed),
                Some(false) => return RerunResult::Luck,
                None => {}
            }
        }
        let hits = agreeing.iter().filter(|seed| seed.has_harm).count();
        let is_confirmed = agreeing.len() >= FEWEST_SEEDS && (omission.is_recorded || hits >= hits_needed);
        match left {
            _ if !is_confirmed => outcome,
            0 => RerunResult::Gone,
            _ => RerunResult::Smaller(left),
        }
    }

    /// The result of the sample, if one was taken.
    pub(super) fn odds(&self) -> Option<Odds> {
        let sample = self.sample.as_ref().filter(|sample| sample.len() >= FEWEST_SEEDS)?;
        Some(Odds {
            seeds: sample.len(),
            hits: sample.iter().filter(|seed| seed.has_harm).count(),
            is_lost_to_failover: sample.iter().all(|seed| seed.has_harm || seed.has_failover),
            has_random_targets: sample.iter().any(|seed| seed.has_other_targets),
        })
    }

    /// Whether the harm is gone, or smaller, with this seed too. `left` is what remained with the original's seed.
    fn agrees(&mut self, omission: &Omission<'_>, seed: OtherSeed, left: u64) -> Option<bool> {
        let measure = &self.harm.measure;
        let run = self.run_without(omission, seed.offset)?;
        if left == 0 {
            return Some(!measure.recurs(&run, self.amount)?);
        }
        Some(measure.of(&run)? + measure.noise(seed.amount) <= seed.amount)
    }

    fn sample(&mut self, waiting: usize) -> Vec<OtherSeed> {
        if self.sample.is_none() {
            // Each outcome may need one more run for each seed of the sample.
            let size = MOST_SEEDS.min(self.runs_left / (waiting + 1));
            self.sample = Some(if size < FEWEST_SEEDS { Vec::new() } else { self.take_sample(size) });
        }
        self.sample.clone().unwrap_or_default()
    }

    fn take_sample(&mut self, size: usize) -> Vec<OtherSeed> {
        let mut sample = Vec::new();
        for offset in 1..=size as u64 {
            sample.extend(self.other_seed(offset));
            let hits = sample.iter().filter(|seed| seed.has_harm).count();
            if hits == HITS || (hits == HITS_IN_A_ROW && hits == sample.len()) {
                break;
            }
        }
        sample
    }

    fn other_seed(&mut self, offset: u64) -> Option<OtherSeed> {
        let Harm { measure, expectation, restarted_master, .. } = self.harm;
        let run = self.run(&[], offset)?;
        let has_harm = match expectation {
            Some(missed) => missed.of(&run)? > 0,
            None => measure.recurs(&run, self.amount)?,
        };
        let mut ledgers = run.faults.iter().zip(&self.original.faults);
        Some(OtherSeed {
            offset,
            has_harm,
            amount: measure.of(&run)?,
            has_failover: restarted_master.is_some_and(|master| was_replaced(&run, master)),
            has_other_targets: ledgers.any(|(other, own)| {
                other.fired() && own.fired() && other.overall().labels() != own.overall().labels()
            }),
        })
    }

    fn run_without(&mut self, omission: &Omission<'_>, offset: u64) -> Option<Summary> {
        let run = self.run(&omission.suspects, offset)?;
        // Nodes that never come back are spared every later harm, whatever its cause.
        let is_spared = omission.is_restart
            && run.impact.is_still_down()
            && self.harm.measure.of(&run) < Some(self.amount);
        if is_spared { None } else { Some(run) }
    }

    fn run(&mut self, omitted: &[&Suspect], offset: u64) -> Option<Summary> {
        self.runs_left -= 1;
        if self.amount == 0 {
            return None;
        }
        self.reruns.without(omitted, offset, self.harm.measure.end_ns())
    }
}

fn was_replaced(run: &Summary, master: Place) -> bool {
    run.records.iter().any(|record| match record.event {
        Event::Promoted { old_master: Some(old), .. } => {
            run.names.nodes.get(old.index()).is_some_and(|(_, place)| *place == Some(master))
        }
        _ => false,
    })
}
