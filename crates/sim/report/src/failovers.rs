//! Describes each failover: who replaced which master, and how long each step took.

use rcsim_observe::FailoverCause;
use rcsim_observe::summary::{Failover, Millis};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted_with_commas;

use crate::time::stamp;

/// The outcome of a failover, and a line with the steps that it reached.
pub(crate) fn lines(failover: &Failover, digits: usize) -> Vec<String> {
    let steps = [
        ("first PFAIL", failover.first_pfail_ms),
        ("first FAIL", failover.first_fail_ms),
        ("FAIL on all nodes", failover.fail_known_by_all_ms),
        ("election scheduled", failover.election_scheduled_ms),
        ("election started", failover.election_started_ms),
        ("replica promoted", failover.promoted_ms),
        ("slot map agreed", failover.slots_agreed_ms),
        ("cluster up", failover.cluster_ok_ms),
    ];
    let mut steps: Vec<(&str, u64)> =
        steps.into_iter().filter_map(|(step, after)| Some((step, whole(after?)))).collect();
    steps.shared_sort_by_key(|(_, after)| *after);
    let steps: Vec<String> = steps.iter().map(|(step, after)| format!("{step} {after}")).collect();
    let steps =
        (!steps.is_empty()).then(|| format!("    milliseconds until each step: {}", steps.join(", ")));
    std::iter::once(outcome(failover, digits)).chain(steps).collect()
}

/// `n1 (crash at T+20.000s): n4 took over after 6044 ms, with 2 votes in epoch 7`.
pub(crate) fn outcome(failover: &Failover, digits: usize) -> String {
    let cause =
        if failover.cause == FailoverCause::Manual { "manual failover" } else { failover.cause.word() };
    let at = failover.down_at_ms.map(|at| format!(" at {}", stamp(at.0 * 1000, digits))).unwrap_or_default();
    let outcome = match (&failover.winner, failover.back_ms) {
        (Some(winner), _) => {
            let after = failover.promoted_ms.map(|after| format!(" after {} ms", whole(after)));
            let votes = failover.votes.map_or("without an election".to_owned(), |votes| {
                format!("with {}", counted_with_commas(votes.into(), "vote"))
            });
            let epoch = failover.epoch.map(|epoch| format!(" in epoch {epoch}"));
            format!("{winner} took over{}, {votes}{}", after.unwrap_or_default(), epoch.unwrap_or_default())
        }
        (None, Some(back)) => format!("no replica took over; the master was back after {} ms", whole(back)),
        (None, None) => "no replica took over".to_owned(),
    };
    format!("{} ({cause}{at}): {outcome}", failover.master)
}

fn whole(time: Millis) -> u64 {
    time.0 / 1000
}
