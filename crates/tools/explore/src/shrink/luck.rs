//! Removes faults that only brought luck.
//!
//! If a finding needs a race, an unrelated fault may be what makes the present seed lose it. Without that fault, some
//! other seed loses the race just as well.

use rcsim_scenario::{ActionKind, Scenario};

use super::shrink_state::ShrinkState;

/// The seeds that are tried are 1 to this. They find a race that three seeds in ten lose in 99 % of the cases.
const SEEDS: u64 = 12;

/// Removes one fault, if the finding then comes with another seed. Returns whether it did.
pub(super) fn faults(bench: &mut ShrinkState<'_>) -> bool {
    let faults = faults_of(bench.scenario());
    if faults.len() < 2 || !depends_on_luck(bench) {
        return false;
    }
    // The finding comes at the end, so early faults are the likeliest to be unrelated.
    faults.iter().any(|entries| {
        (1..=SEEDS).any(|seed| {
            bench.try_out(|scenario| {
                scenario.timeline.retain(|entry| !entries.contains(&entry.id));
                scenario.seed = Some(seed);
            })
        })
    })
}

/// Whether some of the seeds show the finding and some do not. Otherwise they would not help.
fn depends_on_luck(bench: &mut ShrinkState<'_>) -> bool {
    let mut has_hit = false;
    let mut has_miss = false;
    (1..=SEEDS).any(|seed| {
        let is_shown = bench.is_shown_with_seed(seed);
        has_hit |= is_shown;
        has_miss |= !is_shown;
        has_hit && has_miss
    })
}

/// The ids of the entries that can go together: each entry alone, or with the restart that undoes it.
fn faults_of(scenario: &Scenario) -> Vec<Vec<String>> {
    let mut faults: Vec<Vec<String>> = Vec::new();
    for (index, entry) in scenario.timeline.iter().enumerate() {
        if faults.iter().any(|fault| fault.contains(&entry.id)) {
            continue;
        }
        let ends_process =
            matches!(entry.action.kind(), ActionKind::Crash | ActionKind::PowerOff | ActionKind::Stop);
        let restart = scenario.timeline[index + 1..].iter().find(|later| {
            ends_process
                && later.action.kind() == ActionKind::Restart
                && later.action.targets() == entry.action.targets()
        });
        faults.push([entry].into_iter().chain(restart).map(|entry| entry.id.clone()).collect());
    }
    faults
}
