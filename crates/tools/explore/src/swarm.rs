//! Swarm testing: each seed uses a different subset of the nemesis's kinds of faults.
//!
//! If every run uses every kind of fault, none of them appears often, and faults of one kind hide the effects of
//! others. In a swarm, half of the runs have no crashes, half have no partitions, and so on, so the remaining kinds
//! appear more often.

use rcsim_engine::Streams;
use rcsim_scenario::Scenario;
use thiserror::Error;

/// The scenario has no nemesis, so there are no kinds of faults to select.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("--swarm varies a scenario's random faults, but this scenario has none: add a `nemesis` to it")]
pub struct NoNemesis;

/// The scenario with the kinds of faults for this seed: each with a probability of one half, but at least one. A
/// nemesis that draws everything makes its own selection.
///
/// # Errors
/// The scenario has no nemesis.
pub fn swarmed(scenario: &Scenario, seed: u64) -> Result<Scenario, NoNemesis> {
    let mut swarmed = scenario.clone();
    if scenario.draws_everything() {
        return Ok(swarmed);
    }
    let nemesis = swarmed.nemesis.as_mut().ok_or(NoNemesis)?;
    let streams = Streams::new(seed);
    let all = std::mem::take(&mut nemesis.faults);
    // Each kind has its own random stream, so that adding a kind does not affect the others.
    let has = |word: &str| streams.stream("swarm", &[word]).chance(1, 2);
    nemesis.faults = all.iter().filter(|(fault, _)| has(fault.word())).copied().collect();
    if nemesis.faults.is_empty() {
        let drawn = streams.stream("swarm", &[]).below(all.len() as u32);
        nemesis.faults.push(all[drawn as usize]);
    }
    Ok(swarmed)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::testing;

    #[test]
    fn every_choice_of_families_comes_and_none_is_empty() {
        let scenario = testing::with_nemesis();
        let mut choices = BTreeSet::new();
        for seed in 0..200 {
            let swarmed = swarmed(&scenario, seed).expect("it has a nemesis");
            let faults = swarmed.nemesis.expect("it has a nemesis").faults;
            assert!(!faults.is_empty());
            choices.insert(faults.iter().map(|(fault, _)| *fault).collect::<Vec<_>>());
        }
        assert_eq!(choices.len(), 15, "four families, without the empty choice: {choices:?}");
    }

    #[test]
    fn another_family_leaves_the_choice_of_the_others_as_it_was() {
        let more = testing::with_nemesis();
        let mut fewer = testing::with_nemesis();
        let nemesis = fewer.nemesis.as_mut().expect("it has a nemesis");
        let (gone, _) = nemesis.faults.remove(1);
        for seed in 0..50 {
            let faults = |scenario: &Scenario| {
                let nemesis = swarmed(scenario, seed).expect("a swarm").nemesis.expect("a nemesis");
                nemesis
                    .faults
                    .into_iter()
                    .map(|(fault, _)| fault)
                    .filter(|fault| *fault != gone)
                    .collect::<Vec<_>>()
            };
            let with = faults(&more);
            let without = faults(&fewer);
            assert!(with == without || with.is_empty() || without.len() == 1, "{seed}: {with:?} {without:?}");
        }
    }

    #[test]
    fn without_a_nemesis_there_is_nothing_to_choose() {
        assert_eq!(swarmed(&Scenario::named("quiet"), 1), Err(NoNemesis));
    }
}
