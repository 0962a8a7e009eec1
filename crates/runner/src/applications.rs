//! Judges whether applications have met a fault, and adds their requests to those of the scenario's clients.

use rcsim_observe::summary::{FaultLedger, Summary};
use rcsim_observe::{Application, Loss};
use rcsim_protocol::SharedSort;
use rcsim_world::{Tally, World};

use crate::cluster_faults::disturbs;

/// The applications as they are now. Trouble before the first fault, such as a wrong port, is not that of a fault.
pub(crate) fn describe(
    world: &World,
    tallies: &[Tally],
    faults: &[FaultLedger],
    losses: &[Loss],
) -> Vec<Application> {
    let entries = world.plan().iter().filter(|entry| entry.checks().is_none()).zip(faults);
    let harmful =
        entries.filter(|(entry, _)| !tallies.is_empty() && (entry.kind.is_fault() || disturbs(entry)));
    let first_fault_ns = harmful.filter_map(|(_, ledger)| ledger.started_ns.first().copied()).min();
    let mut applications = world.applications().describe();
    for (application, tally) in applications.iter_mut().zip(tallies) {
        application.has_met_fault = first_fault_ns.is_some() && first_fault_ns <= tally.troubled_ns()
            || losses.iter().any(|loss| loss.client == application.client);
    }
    applications
}

/// Adds the requests of an application to the figures of the clients.
pub(crate) fn add_requests(tally: &Tally, summary: &mut Summary) {
    let (requests, failures) = (tally.requests(), tally.failures());
    let hanging: u64 = failures.iter().filter(|it| it.kind.is_unanswered()).map(|it| it.count).sum();
    summary.clients.ok += requests.served;
    summary.clients.failed += requests.failed;
    summary.clients.unknown += requests.unanswered - hanging;
    summary.clients.unanswered += hanging;
    let own = &mut summary.availability[tally.client() as usize];
    (own.answered, own.operations) = (requests.served, requests.due());
    summary.client_failures.extend(failures);
    summary.client_failures.shared_sort_by_key(|failure| failure.first_ns);
}
