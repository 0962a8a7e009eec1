//! Cuts a plan after the divergence of its two runs. Later faults would hit two different clusters, and their luck would
//! bury the patch's effect.

use rcsim_observe::Summary;
use rcsim_scenario::{ActionKind, Expectation, RunEnd, Scenario, Span};

/// How long the clients continue after the last entry. The run then lasts until all invariants are judged.
const SETTLING_NS: u64 = 7_000_000_000;

/// What remains of a plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Cut {
    /// The indexes of the entries.
    pub(super) kept: Vec<usize>,
    pub(super) until_ns: u64,
}

impl Cut {
    /// Keeps the user's entries, those that began by `at_ns`, and those that end their faults. `None` if that is all.
    pub(super) fn of(plan: &Scenario, runs: [&Summary; 2], at_ns: u64) -> Option<Cut> {
        let mut kept = Vec::new();
        let mut dropped = Vec::<&str>::new();
        let mut last_ns = at_ns;
        for (index, entry) in plan.timeline.iter().enumerate() {
            let ledgers = runs.iter().flat_map(|run| &run.faults).filter(|it| it.id == entry.id);
            let start_ns = ledgers.filter_map(|it| it.first_start_ns()).min();
            // A generator puts the end of a fault right after it.
            let is_end =
                matches!(entry.action.kind(), ActionKind::Restart | ActionKind::Resume | ActionKind::Heal)
                    && kept.last().is_some_and(|last| last + 1 == index);
            let is_wanted = is_end || !entry.origin.is_drawn() || start_ns.is_some_and(|ns| ns <= at_ns);
            if is_wanted && !dropped.iter().any(|id| entry.follows(id)) {
                kept.push(index);
                last_ns = last_ns.max(start_ns.unwrap_or(0));
            } else {
                dropped.push(&entry.id);
            }
        }
        let until_ns = (last_ns + SETTLING_NS).next_multiple_of(1_000_000);
        (!dropped.is_empty()).then_some(Cut { kept, until_ns })
    }

    pub(super) fn apply(&self, plan: &Scenario) -> Scenario {
        let timeline = self.kept.iter().filter_map(|index| plan.timeline.get(*index).cloned()).collect();
        let mut cut = Scenario { timeline, until: Span::from_nanos(self.until_ns), ..plan.clone() };
        cut.expect.retain(|it| matches!(it, Expectation::Finding(_)));
        cut.set_end(RunEnd::Judged);
        // A client or an entry of the user may name a later time.
        if rcsim_scenario::parse(&cut.to_json(), "cut", &rcsim_runner::vocabulary()).is_err() {
            cut.until = cut.until.max(plan.until);
        }
        cut
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cut_keeps_the_entries_of_the_user_and_the_restart_after_a_crash() {
        let text = r#"{ "name": "x", "cluster": { "masters": 1 }, "until": "1s", "timeline": [
            { "at": "900ms", "pause": "n1", "for": "1ms" },
            { "at": "100ms", "crash": "n2", "for": "200ms" }, { "at": "500ms", "crash": "n2", "for": "1ms" }] }"#;
        let mut plan = rcsim_scenario::parse(text, "x", &rcsim_runner::vocabulary()).expect("it is valid");
        for entry in &mut plan.timeline[1..] {
            entry.origin = rcsim_scenario::Origin::Nemesis;
        }
        let run = rcsim_runner::run(&plan, &rcsim_runner::Options::seeded(1));
        let cut = |ms: u64| Cut::of(&plan, [&run; 2], ms * 1_000_000);
        assert_eq!((cut(150), cut(500)), (Some(Cut { kept: vec![0, 1, 2], until_ns: 7_900_000_000 }), None));
    }
}
