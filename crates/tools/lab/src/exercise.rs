//! Grades answers to an exercise, for the page and for `rcsim grade`.
//!
//! An answer is the learner's actions and settings. They are applied to the lecturer's copy, which alone decides the
//! faults, the goals and the seeds.

mod answer;
mod changes;

use rcsim_protocol::phrases::counted_with_commas;
use rcsim_runner::{Keep, Options, run_observed};
use rcsim_scenario::{Exercise, Scenario};
use serde_json::{Value, json};

pub use self::answer::Answer;
use self::changes::Changes;
pub use crate::goals::Goal;
use crate::goals::{GoalWatch, in_plain_words};

macro_rules! built_in {
    ($($name:literal),+) => {
        &[$((concat!("exercises/", $name), include_str!(concat!("exercises/", $name, ".json")))),+]
    };
}

/// The names and texts of the built-in exercises, the easiest first. They fail until they are solved, so they are not
/// among the built-in scenarios.
pub const BUILT_IN: &[(&str, &str)] = built_in!(
    "1-choose-a-timeout",
    "2-plan-a-shutdown",
    "3-stop-a-failover",
    "4-lose-fewer-writes",
    "5-split-a-vote",
    "6-start-a-rumour"
);

/// The name and the text of a built-in exercise.
pub fn built_in(name: &str) -> Option<(&'static str, &'static str)> {
    BUILT_IN.iter().find(|(known, _)| *known == name).copied()
}

/// The name of the built-in exercise with this number, counted from 1.
pub fn numbered(number: u32) -> Option<&'static str> {
    BUILT_IN.get((number as usize).checked_sub(1)?).map(|(name, _)| *name)
}

/// The lecturer's copy of an exercise.
#[derive(Clone, Copy, Debug)]
pub struct Grader<'a> {
    scenario: &'a Scenario,
    rules: &'a Exercise,
}

/// The result of an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Grade {
    /// It was not run, for this reason.
    Refused(String),
    /// It keeps the rules.
    Judged {
        /// The number of actions that it adds.
        actions: usize,
        /// Each seed with its goals.
        seeds: Vec<(u64, Vec<Goal>)>,
    },
}

impl<'a> Grader<'a> {
    /// A grader for this exercise.
    ///
    /// # Errors
    /// Why the scenario is no exercise.
    pub fn of(scenario: &'a Scenario) -> Result<Grader<'a>, String> {
        let rules = scenario.exercise.as_ref().ok_or(
            r#"the scenario does not say what a learner may change; add a key such as "exercise": { "settings": ["cluster-node-timeout"] }"#,
        )?;
        if scenario.expect.is_empty() {
            return Err(r#"the exercise has no goal; add one to "expect""#.to_owned());
        }
        if scenario.nemesis.is_some() {
            return Err(
                "an exercise cannot have a nemesis; `rcsim plan` turns its faults into a timeline".to_owned()
            );
        }
        if scenario.runs_programs() {
            return Err(r#"an exercise cannot run a program; remove "exec""#.to_owned());
        }
        Ok(Grader { scenario, rules })
    }

    /// Grades an answer. The result is void if `go_on` has stopped a run.
    pub fn grade(self, answer: &Answer, go_on: &dyn Fn() -> bool) -> Grade {
        match self.apply(answer) {
            Ok((scenario, actions)) => {
                Grade::Judged { actions, seeds: self.runs(&scenario, go_on).collect() }
            }
            Err(why) => Grade::Refused(why),
        }
    }

    /// The exercise with the changes of an answer, and the number of actions among them; or why the answer is refused.
    fn apply(self, answer: &Answer) -> Result<(Scenario, usize), String> {
        let changed = answer.changes_to(self.scenario)?.added_to(self.scenario)?;
        let changes = Changes::between(self.scenario, &changed)?.checked(self.scenario, self.rules)?;
        let count = changes.action_count();
        if let Some(most) = self.rules.most_actions.filter(|most| count > *most as usize) {
            return Err(format!("the answer has {count} actions, and the exercise allows {most}"));
        }
        Ok((changes.added_to(self.scenario)?, count))
    }

    /// Each seed with its goals.
    fn runs(self, scenario: &Scenario, go_on: &dyn Fn() -> bool) -> impl Iterator<Item = (u64, Vec<Goal>)> {
        (0..self.rules.seeds).map(move |count| {
            let seed = self.scenario.seed.unwrap_or(1).wrapping_add(count.into());
            let options = Options { keep: Keep::Nothing, ..Options::seeded(seed) };
            let mut watch = GoalWatch::default();
            let run = run_observed(scenario, &options, go_on, &mut watch);
            (seed, in_plain_words(watch.goals(scenario, &run), scenario))
        })
    }
}

impl Grade {
    /// Whether every goal is met on every seed.
    pub fn is_solved(&self) -> bool {
        matches!(self, Grade::Judged { seeds, .. } if seeds.iter().flat_map(|(_, goals)| goals).all(|goal| goal.is_met))
    }

    /// The result in one line, with the first goal that was missed.
    pub fn line(&self) -> String {
        let (actions, seeds) = match self {
            Grade::Refused(why) => return format!("refused: {why}"),
            Grade::Judged { actions, seeds } => (*actions as u64, seeds),
        };
        let all = counted_with_commas(seeds.len() as u64, "seed");
        let missed = Vec::from_iter(seeds.iter().filter_map(|(seed, goals)| {
            Some((seed, goals.iter().filter(|it| !it.is_met).min_by_key(|it| it.is_unchecked)?))
        }));
        match missed.first() {
            Some((seed, Goal { text, seen, .. })) => {
                format!(
                    "not solved on {} of {all}; with seed {seed}, expected: {text}; found: {seen}",
                    missed.len()
                )
            }
            None if actions == 0 => format!("solved on {all}"),
            None => format!("solved on {all}, with {}", counted_with_commas(actions, "action")),
        }
    }

    /// The result for programs.
    pub fn to_json(&self) -> Value {
        match self {
            Grade::Refused(why) => json!({ "solved": false, "refused": why, "actions": null, "seeds": [] }),
            Grade::Judged { actions, seeds } => {
                let seeds = seeds.iter().map(|(seed, goals)| {
                    json!({ "seed": seed.to_string(), "goals": goals.iter().map(Goal::to_json).collect::<Value>() })
                });
                json!({ "solved": self.is_solved(), "refused": null, "actions": actions, "seeds": seeds.collect::<Value>() })
            }
        }
    }
}

#[cfg(test)]
mod search_tests;
#[cfg(test)]
mod tests;
