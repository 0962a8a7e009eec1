//! Pollers and periodic writes that last to the end without faults, and whether they resume after an error.

use std::collections::BTreeSet;

use rcsim_protocol::SharedSort;
use rcsim_protocol::conversation::may_block;
use rcsim_report::rounded;

use super::attempts::{Attempts, PROMPT_NS, is_unanswered};
use super::facts::Evidence;
use super::record::{RECOVERY_NS, Record};
use crate::Backend;
use crate::kinds::{self, Call, Kind};

/// Fewer requests show no period.
const FEWEST_ROUNDS: usize = 3;
/// Requests that follow each other faster than this are a batch of work, and no timer sends them. In ns.
const SHORTEST_PERIOD_NS: u64 = 10_000_000;
/// What the latency of a round's requests adds to its period, in ns.
const JITTER_NS: u64 = 5_000_000;

/// A kind of request that an application keeps sending for as long as it runs.
#[derive(Clone, Debug)]
pub(super) struct Routine {
    sender: String,
    kind: Kind,
    /// The longest time between two of its requests, in ns.
    period_ns: u64,
}

pub(super) fn routines(calm: &Attempts<'_>) -> Vec<Routine> {
    let end_ns = calm.end_ns();
    let mut routines = Vec::new();
    for sender in calm.applications {
        let add = |kind: Kind, period_ns| Routine { sender: sender.name.clone(), kind, period_ns };
        for (kind, calls) in kinds::group(sender) {
            routines.extend(period_ns(&calls, end_ns).map(|ns| add(kind, ns)));
        }
        // A consumer that blocks needs no timer, and shows itself by still waiting at the end.
        let waits_to_the_end = |call: &Call<'_>| {
            is_unanswered(call.request)
                && may_block(call.command)
                && call.request.ended_ns.is_none_or(|ns| ns + PROMPT_NS >= end_ns)
        };
        let waiting = kinds::calls(sender).filter(waits_to_the_end);
        routines.extend(waiting.filter_map(|call| Some(add(call.kind()?, 0))));
    }
    routines
}

/// `None` unless one client sends the calls at regular intervals up to `end_ns`. The set-up of each test repeats too, but
/// irregularly or with a new client.
fn period_ns(calls: &[Call<'_>], end_ns: u64) -> Option<u64> {
    let connections = BTreeSet::from_iter(calls.iter().map(|call| call.request.connection));
    if connections.len() == calls.len() {
        return None;
    }
    let mut gaps =
        Vec::from_iter(calls.windows(2).map(|pair| pair[1].request.sent_ns - pair[0].request.sent_ns));
    gaps.retain(|ns| *ns >= SHORTEST_PERIOD_NS);
    gaps.shared_sort();
    let longest_ns = *gaps.last()?;
    let lasts = calls.last()?.request.sent_ns + 2 * longest_ns >= end_ns;
    let is_regular = longest_ns - gaps[0] <= longest_ns / 10 + JITTER_NS;
    (gaps.len() + 1 >= FEWEST_ROUNDS && is_regular && lasts).then_some(longest_ns)
}

/// A routine that has stopped at an error, while its application stayed connected to a healthy cluster.
pub(super) fn stopped_routine<'a>(record: &Record<'a>) -> Option<Evidence<'a>> {
    // Real ports show no refused connections, so a worker that still tries to reach a dead node looks idle.
    if record.backend() == Backend::RealTime && record.is_node_down() {
        return None;
    }
    let applications = record.attempts.applications;
    if applications.iter().all(|it| record.healthy_time_after_ns(it, 0) < RECOVERY_NS) {
        return None;
    }
    record.baseline().routines.iter().find_map(|routine| stopped(routine, record))
}

fn stopped<'a>(routine: &Routine, record: &Record<'a>) -> Option<Evidence<'a>> {
    let last =
        record.attempts.calls.iter().rfind(|call| {
            call.sender.name == routine.sender && call.kind().as_ref() == Some(&routine.kind)
        })?;
    let ended_ns = last.request.ended_ns?;
    let idle_ns = record.healthy_time_after_ns(last.sender, ended_ns);
    if idle_ns < RECOVERY_NS.max(3 * routine.period_ns)
        || record.is_still_connecting(last.sender, RECOVERY_NS)
    {
        return None;
    }
    // Without an error in its last round, it has only finished its work.
    let last_round = last.request.sent_ns..=ended_ns + 2 * routine.period_ns + PROMPT_NS;
    let has_failed_request = record.failed_for_good().iter().any(|(call, _)| std::ptr::eq(*call, last));
    let has_failed_connect = record.failed_connects().any(|(_, it)| last_round.contains(&it.sent_ns));
    if !has_failed_request && !has_failed_connect {
        return None;
    }
    let sentence = format!(
        "without faults {} is sent up to the end; here it stopped at an error, and did not come again \
         in {} with a healthy cluster",
        record.name(last),
        rounded(idle_ns)
    );
    Some(Evidence::at(last, sentence).of_harm(format!("{} does not resume", record.label(last))))
}
