//! Which known bugs of Redis Cluster a version still has: their scenarios, run by nodes of that version.

use std::sync::atomic::{AtomicBool, Ordering};

use rcsim_observe::Summary;
use rcsim_runner::{Bug, Keep, Options};
use rcsim_scenario::Scenario;

use crate::threads;

/// A bug with the scenario that shows it, as it is to be run.
#[derive(Clone, Debug)]
pub struct BugCase {
    /// The bug.
    pub bug: &'static Bug,
    /// Its scenario.
    pub scenario: Scenario,
}

/// For each case, whether the bug shows; `None` if it was not run before `interrupted` was set.
pub fn shown_bugs(cases: &[BugCase], jobs: usize, interrupted: &AtomicBool) -> Vec<Option<bool>> {
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let work = |case: &BugCase| {
        let seed = case.scenario.seed.unwrap_or(1);
        let options = Options { keep: Keep::Nothing, history: true, ..Options::seeded(seed) };
        let summary = rcsim_runner::run_observed(&case.scenario, &options, &go_on, &mut ());
        go_on().then(|| shows(case.bug, &summary))
    };
    let mut shown = vec![None; cases.len()];
    threads::for_each(jobs, cases, &go_on, &work, &mut |index, shows| shown[index] = Some(shows), &mut || {});
    shown
}

/// Whether a run has the findings of a bug. One without findings is shown by what its scenario expects.
fn shows(bug: &Bug, run: &Summary) -> bool {
    let is_found = |name: &&str| run.findings.iter().any(|it| it.id == *name || it.known_as == Some(*name));
    match bug.finds.as_slice() {
        [] => run.expectations.iter().all(|expectation| expectation.held() == Some(true)),
        finds => finds.iter().all(is_found),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bug_trial::tests::one_master_with;

    #[test]
    fn a_bug_is_shown_where_it_is_and_not_where_it_was_cured() {
        let case = |version: &str| BugCase {
            bug: rcsim_runner::bug("FD-02").expect("a known bug"),
            scenario: one_master_with(&[("cluster.version", version)]),
        };
        let shown = shown_bugs(&[case("redis-7.0"), case("redis-8")], 1, &AtomicBool::new(false));
        assert_eq!(shown, [Some(true), Some(false)]);
        let none = shown_bugs(&[case("redis-7.0")], 1, &AtomicBool::new(true));
        assert_eq!(none, [None]);
    }
}
