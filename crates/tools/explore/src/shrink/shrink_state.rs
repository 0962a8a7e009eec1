//! Holds the smallest scenario so far, and tests smaller candidates.

use std::collections::BTreeSet;

use rcsim_scenario::{ActionKind, Scenario};

use super::{ScenarioSize, ShrinkStop};

/// Whether a candidate still shows the finding; `None` if the run was aborted.
type Show<'a> = &'a mut dyn FnMut(&Scenario) -> Option<bool>;

/// The smallest scenario so far.
pub(super) struct ShrinkState<'a> {
    smallest: Scenario,
    show: Show<'a>,
    progress: &'a mut dyn FnMut(ScenarioSize, u64),
    /// The candidates that were already tested, as text.
    tried: BTreeSet<String>,
    runs: u64,
    most_runs: u64,
    stop: ShrinkStop,
}

impl<'a> ShrinkState<'a> {
    pub(super) fn new(
        scenario: Scenario,
        most_runs: u64,
        show: Show<'a>,
        progress: &'a mut dyn FnMut(ScenarioSize, u64),
    ) -> ShrinkState<'a> {
        let tried = BTreeSet::from([scenario.to_json()]);
        let stop = ShrinkStop::Minimal;
        ShrinkState { smallest: scenario, show, progress, tried, runs: 0, most_runs, stop }
    }

    pub(super) fn scenario(&self) -> &Scenario {
        &self.smallest
    }

    /// Whether no more candidates may be tested.
    pub(super) fn is_over(&self) -> bool {
        self.stop != ShrinkStop::Minimal
    }

    pub(super) fn finish(self) -> (Scenario, u64, ShrinkStop) {
        (self.smallest, self.runs, self.stop)
    }

    /// Tests a change of the scenario, and keeps it if the finding remains.
    pub(super) fn try_out(&mut self, change: impl FnOnce(&mut Scenario)) -> bool {
        let mut candidate = self.smallest.clone();
        change(&mut candidate);
        self.try_instead(candidate)
    }

    /// Tests another scenario.
    pub(super) fn try_instead(&mut self, candidate: Scenario) -> bool {
        let text = candidate.to_json();
        if self.is_over() || !self.tried.insert(text.clone()) {
            return false;
        }
        if self.smallest.runs_programs() && !is_fair_to_programs(&self.smallest, &candidate) {
            return false;
        }
        // The candidate is invalid, for example because it refers to something that was removed.
        if !is_valid(&text) {
            return false;
        }
        let is_shown = self.run(&candidate);
        if is_shown {
            self.smallest = candidate;
            (self.progress)(ScenarioSize::of(&self.smallest), self.runs);
        }
        is_shown
    }

    fn run(&mut self, candidate: &Scenario) -> bool {
        if self.runs == self.most_runs {
            self.stop = ShrinkStop::Budget;
            return false;
        }
        self.runs += 1;
        let is_shown = (self.show)(candidate);
        if is_shown.is_none() {
            self.stop = ShrinkStop::Interrupted;
        }
        is_shown == Some(true)
    }

    /// Like [`ShrinkState::thin_out`], for parts that `remove` takes out of a scenario.
    pub(super) fn thin_out_by(&mut self, mut parts: Vec<String>, remove: &dyn Fn(&mut Scenario, &[String])) {
        let mut piece = parts.len();
        while piece > 0 {
            let mut from = 0;
            while from < parts.len() {
                let to = (from + piece).min(parts.len());
                match self.try_out(|scenario| remove(scenario, &parts[from..to])) {
                    true => drop(parts.drain(from..to)),
                    false => from = to,
                }
            }
            piece /= 2;
        }
    }

    /// Removes as much as possible from a list: first halves, then smaller pieces, finally single members (delta
    /// debugging).
    pub(super) fn thin_out<T>(&mut self, list: impl Fn(&mut Scenario) -> &mut Vec<T>) {
        let length = |bench: &ShrinkState<'_>| list(&mut bench.smallest.clone()).len();
        let mut piece = length(self);
        while piece > 0 {
            let mut from = 0;
            while from < length(self) {
                let to = (from + piece).min(length(self));
                if !self.try_out(|scenario| drop(list(scenario).drain(from..to))) {
                    from = to;
                }
            }
            piece /= 2;
        }
    }
}

/// Whether the text of a scenario can be read back.
pub(super) fn is_valid(text: &str) -> bool {
    rcsim_scenario::parse(text, "candidate", &rcsim_runner::vocabulary()).is_ok()
}

/// Whether a candidate keeps the user's programs, their cluster and their time. An exit status does not tell why a program
/// failed, and without its partner, a replica or enough time even a correct one would.
fn is_fair_to_programs(scenario: &Scenario, candidate: &Scenario) -> bool {
    let frame = |Scenario { cluster, until, .. }: &Scenario| {
        (
            cluster.masters,
            cluster.replicas,
            cluster.extra,
            cluster.settings.clone(),
            cluster.nodes.clone(),
            *until,
        )
    };
    let mut programs = scenario.timeline.iter().filter(|entry| entry.action.kind() == ActionKind::Exec);
    frame(scenario) == frame(candidate)
        && programs.all(|kept| {
            candidate.timeline.iter().any(|it| (&it.when, &it.action) == (&kept.when, &kept.action))
        })
}
