//! Keeps a search with accepted findings from going further than the unfinished one that has found them.

use rcsim_app_test::{Accepted, Results, RunLimit};

use crate::input::arguments::TestArguments;
use crate::interrupt;

/// Why a search has ended.
#[derive(Clone, Copy)]
pub(super) enum End {
    Finished,
    AtLimit,
    OutOfTime,
}

impl End {
    pub(super) fn of(due: &[usize], allowed: &[usize], results: &Results) -> End {
        let has_made = |indexes: &[usize]| indexes.iter().all(|index| results.contains_key(index));
        if has_made(due) {
            End::Finished
        } else if has_made(allowed) {
            End::AtLimit
        } else {
            End::OutOfTime
        }
    }
}

/// The first of the `due` injections, as far as the accepted findings reach.
pub(super) fn allowed_runs<'a>(
    due: &'a [usize],
    accepted: &Accepted,
    arguments: &TestArguments,
) -> &'a [usize] {
    // Without --fail-on only a finished search passes. Shards, resuming and a new file are ways to get further.
    let wants_more = arguments.fail_on.is_none()
        || arguments.shard.is_some()
        || arguments.resume.is_some()
        || arguments.write_expected.is_some();
    match accepted.most_runs(arguments.budget) {
        Some(runs) if !wants_more => &due[..runs.min(due.len())],
        _ => due,
    }
}

/// `None` if the search has finished, or if its end says nothing about what its budget allows.
pub(super) fn limit_for_later_searches(
    due: &[usize],
    results: &Results,
    arguments: &TestArguments,
) -> Option<RunLimit> {
    let runs = due.iter().position(|index| !results.contains_key(index))?;
    if runs == 0 || arguments.shard.is_some() || interrupt::was_pressed() {
        return None;
    }
    Some(RunLimit { runs, budget: arguments.budget })
}
