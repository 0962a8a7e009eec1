//! The goals of a run: its expectations, and the conditions without which meeting them proves nothing.

mod sentence;

use rcsim_observe::{Observer, Operation, Summary, Verdict};
use rcsim_scenario::Scenario;
use serde_json::{Value, json};

/// A goal with its result in one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Goal {
    /// The goal as a sentence.
    pub text: String,
    /// One that could not be judged is not met.
    pub is_met: bool,
    /// Whether it was neither met nor missed, which explains less than a goal that was missed.
    pub is_unchecked: bool,
    /// What the run showed.
    pub seen: String,
}

impl Goal {
    pub(crate) fn to_json(&self) -> Value {
        json!({ "text": self.text, "met": self.is_met, "seen": self.seen })
    }
}

/// The goals of an exercise in a learner's words. Only without server binaries do they always begin with those of `expect`.
pub(crate) fn in_plain_words(mut goals: Vec<Goal>, exercise: &Scenario) -> Vec<Goal> {
    for (goal, expectation) in goals.iter_mut().zip(&exercise.expect) {
        if let Some(text) = sentence::of(expectation) {
            goal.text = text;
        }
    }
    goals
}

/// Follows a run for what its summary lacks.
#[derive(Debug, Default)]
pub(crate) struct GoalWatch {
    has_tried_write: bool,
    has_written: bool,
}

impl Observer for GoalWatch {
    fn operations(&mut self, operations: &[Operation]) {
        for write in operations.iter().filter(|operation| operation.kind.is_write()) {
            self.has_tried_write = true;
            self.has_written |= write.outcome.is_ok();
        }
    }
}

impl GoalWatch {
    /// The goals of a finished run. A condition is listed only if it fails.
    pub(crate) fn goals(&self, scenario: &Scenario, run: &Summary) -> Vec<Goal> {
        let mut goals = Vec::from_iter(run.expectations.iter().map(|it| Goal {
            text: it.text.clone(),
            is_met: it.held() == Some(true),
            is_unchecked: it.held().is_none(),
            seen: it.seen.clone(),
        }));
        let mut fail = |text: &str, seen: String| {
            goals.push(Goal { text: text.to_owned(), is_met: false, is_unchecked: false, seen })
        };
        let limits_losses = scenario.expect.iter().any(|it| it.lost_writes().is_some());
        if limits_losses && self.has_tried_write && !self.has_written {
            fail("the cluster accepts writes", "none was acknowledged, so none could be lost".to_owned());
        }
        if scenario.exercise.is_some() {
            if let Some(idle) = run.faults.iter().find(|fault| fault.must_fire && !fault.fired()) {
                fail("the faults of the exercise happen", format!("{} had no effect", idle.id));
            }
            if run.verdict == Verdict::Unknown {
                fail("the run reaches its end", "it was cut short".to_owned());
            }
        }
        goals
    }
}
