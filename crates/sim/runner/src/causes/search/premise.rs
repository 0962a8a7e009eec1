//! Finds the entries that call for an expected result.
//!
//! Without the crash of its master, a replica is not promoted either. So a search for the fewest entries that miss such an
//! expectation would end with none. This search looks for the fewest that meet it, and those then stay in every experiment.

use super::{OutOfBudget, Search, without};

/// The most choices of suspects that are tried with the run's own seed.
const MOST_CHOICES: usize = 32;
/// The result may be a race that the run's own seed loses. The first few choices get so many other seeds.
const OTHER_SEEDS: u64 = 3;
const CHOICES_WITH_OTHER_SEEDS: usize = 6;

impl Search<'_, '_> {
    /// Takes the premises out of the suspects. Returns `false` if no choice of the suspects meets the expectation.
    pub(super) fn keep_premises(&mut self) -> Result<bool, OutOfBudget> {
        // A promotion before the experiment could be the very result.
        let trials = std::mem::take(&mut self.trials);
        self.experiments.sets_roles = false;
        let premises = self.find_premises();
        self.experiments.sets_roles = true;
        self.trials = trials;
        let Some(premises) = premises? else { return Ok(false) };

        if !premises.is_empty() {
            self.trials.clear();
            self.all = without(&self.all, &premises);
            self.kept = self.all.clone();
            self.given.extend(&premises);
            self.premises = premises;
        }
        Ok(true)
    }

    fn find_premises(&mut self) -> Result<Option<Vec<usize>>, OutOfBudget> {
        let choices = self.choices();
        let mut trials = Vec::from_iter(choices.iter().map(|it| (it, self.seed)));
        let whole = self.all.clone();
        for seed in self.other_seeds(OTHER_SEEDS) {
            trials.extend(choices.iter().take(CHOICES_WITH_OTHER_SEEDS).chain([&whole]).map(|it| (it, seed)));
        }

        for (choice, seed) in trials {
            if self.trial(choice, seed)?.is_met {
                let mut premises = choice.clone();
                for suspect in choice.iter().rev() {
                    let fewer = without(&premises, &[*suspect]);
                    if self.trial(&fewer, seed)?.is_met {
                        premises = fewer;
                    }
                }
                return Ok(Some(premises));
            }
        }
        Ok(None)
    }

    /// The likeliest first. The user has written the expectation for the user's own entries, and one of those may be in the way.
    fn choices(&self) -> Vec<Vec<usize>> {
        let suspects = &self.experiments.suspects;
        let (own, drawn): (Vec<usize>, Vec<usize>) = self
            .all
            .iter()
            .filter(|it| suspects[**it].safeguard.is_none())
            .partition(|it| !suspects[**it].is_drawn);
        let mut choices = vec![own.clone()];
        choices.push(own.iter().copied().filter(|it| !self.is_fault(*it)).collect());
        choices.extend(own.iter().map(|it| vec![*it]));
        choices.extend(own.iter().rev().map(|it| without(&own, &[*it])));
        for (index, first) in own.iter().enumerate() {
            choices.extend(own[index + 1..].iter().map(|second| vec![*first, *second]));
        }
        choices.extend(drawn.iter().map(|it| vec![*it]));

        let mut distinct = Vec::new();
        for choice in choices {
            if distinct.len() < MOST_CHOICES && !choice.is_empty() && !distinct.contains(&choice) {
                distinct.push(choice);
            }
        }
        distinct
    }
}
