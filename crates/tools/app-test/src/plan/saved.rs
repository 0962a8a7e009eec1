//! The search that consists of one saved finding, so that its repeat is judged by the same rules.

use rcsim_observe::Summary;
use rcsim_scenario::{ActionKind, Plan, Scenario};

use super::{Backend, Search};
use crate::fault::Fault;

/// A scenario whose only faults are those that a search injects at requests.
#[derive(Clone, Debug)]
pub struct SavedFinding {
    scenario: Scenario,
    without_faults: Scenario,
}

impl SavedFinding {
    /// `None` if the scenario has no such fault, or others too.
    pub fn of(scenario: &Scenario) -> Option<SavedFinding> {
        let plan = Plan::of(scenario);
        let mut is_injected = Vec::<bool>::new();
        for (entry, predecessors) in plan.iter().zip(plan.predecessors_from(0)) {
            let follows_one = predecessors.iter().any(|(_, at)| is_injected.get(*at) == Some(&true));
            is_injected.push(entry.when.request().is_some() || follows_one);
        }
        let mut without_faults = scenario.clone();
        let mut flags = is_injected.into_iter();
        without_faults.timeline.retain(|_| flags.next() == Some(false));
        if Fault::all_in(&plan).is_empty() || Search::has_faults(&without_faults) {
            return None;
        }
        Some(SavedFinding { scenario: scenario.clone(), without_faults })
    }

    /// The scenario of the run that it is compared with.
    pub fn without_faults(&self) -> &Scenario {
        &self.without_faults
    }

    /// `calm` is the run of [`SavedFinding::without_faults`].
    pub fn into_search(self, calm: &Summary, backend: Backend) -> Search {
        let mut search = Search::without_injections(&self.without_faults, calm, backend);
        let mut faults = Vec::new();
        for (fault, entry) in Fault::all_in(&Plan::of(&self.scenario)) {
            faults.push((fault, search.outline.kinds.len()));
            search.outline.kinds.extend(entry.when.request().map(|(filter, _)| filter.to_string()));
        }
        search.outline.injections.push(faults);
        search.outline.is_repeat = true;
        search.saved = Some(self.scenario);
        search
    }
}

impl Search {
    /// Whether a scenario has faults of its own, so that it cannot be the base of a search.
    pub fn has_faults(scenario: &Scenario) -> bool {
        let is_fault =
            |kind: ActionKind| kind.is_fault() || kind.needs_request() || kind == ActionKind::Failover;
        scenario.nemesis.is_some() || scenario.timeline.iter().any(|entry| is_fault(entry.action.kind()))
    }
}
