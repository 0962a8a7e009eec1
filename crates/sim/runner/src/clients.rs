//! Computes the statistics of the clients.

use rcsim_check::{OperationLog, StaleRead};
use rcsim_observe::summary::{Availability, ClientTotals};
use rcsim_observe::{ClientFailure, Ending, Loss};

/// The statistics of the whole run.
pub(crate) fn totals(
    operations: &OperationLog,
    failures: &[ClientFailure],
    losses: &[Loss],
    stale: &[StaleRead],
    ending: &Ending,
) -> ClientTotals {
    let outcomes = operations.outcomes();
    ClientTotals {
        ok: outcomes.iter().map(|it| it.ok).sum(),
        failed: outcomes.iter().map(|it| it.failed).sum(),
        unknown: outcomes.iter().map(|it| it.unknown).sum(),
        unanswered: unanswered(None, failures),
        lost_acknowledged: losses.len() as u64,
        unreachable_acknowledged: ending.unreachable_writes(),
        stale_reads: stale.len() as u64,
        stalest_ns: stale.iter().map(|read| read.behind_ns).max().unwrap_or(0),
    }
}

/// The number of successful operations of one client, or of all, and the number of operations that were due,
/// including those that are overdue or were never sent.
pub(crate) fn answered(
    client: Option<u32>,
    operations: &OperationLog,
    failures: &[ClientFailure],
) -> (u64, u64) {
    let mine = (0..).zip(operations.outcomes()).filter(|(number, _)| client.is_none_or(|it| it == *number));
    mine.fold((0, unanswered(client, failures)), |(good, all), (_, it)| (good + it.ok, all + it.total()))
}

/// The same for every client, by name.
pub(crate) fn availability(
    names: &[String],
    operations: &OperationLog,
    failures: &[ClientFailure],
) -> Vec<Availability> {
    let named = |name: &String| Availability { client: name.clone(), ..Availability::default() };
    let mut clients: Vec<Availability> = names.iter().map(named).collect();
    for (client, outcomes) in clients.iter_mut().zip(operations.outcomes()) {
        (client.answered, client.operations) = (outcomes.ok, outcomes.total());
    }
    for failure in failures.iter().filter(|failure| failure.kind.is_unanswered()) {
        clients[failure.client as usize].operations += failure.count;
    }
    clients
}

fn unanswered(client: Option<u32>, failures: &[ClientFailure]) -> u64 {
    let mine = failures.iter().filter(|failure| client.is_none_or(|client| failure.client == client));
    mine.filter(|failure| failure.kind.is_unanswered()).map(|failure| failure.count).sum()
}

#[cfg(test)]
mod tests;
