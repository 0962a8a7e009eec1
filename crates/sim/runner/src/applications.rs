//! The user's own code in a run: how long the run waits for it, whether it has met a fault, and its requests.

use std::collections::BTreeMap;

use rcsim_observe::request::CUT_MARK;
use rcsim_observe::summary::Summary;
use rcsim_observe::{Application, FaultLedger, LoggedRequest, Loss, RequestSubject};
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Action, ActionKind, Entry, Span};
use rcsim_world::{Tally, World};

use crate::cluster_faults::disturbs;

/// How long a run waits for a program after its `until` and its last fault. A program that takes longer hangs. This
/// outlasts TCP's attempts to connect, and the usual retries of libraries.
pub(crate) const PATIENCE: Span = Span::from_secs(300);

/// Whether an entry is an `exec` whose program has to end.
pub(crate) fn is_foreground(entry: &Entry) -> bool {
    matches!(entry.action, Action::Exec { is_background: false, .. })
}

/// Whether such a program still runs, or has yet to start.
pub(crate) fn is_unfinished(world: &World) -> bool {
    let last_run = |entry: &Entry| world.programs().iter().rfind(|run| run.id == entry.id);
    world
        .plan()
        .iter()
        .any(|entry| is_foreground(entry) && last_run(entry).is_none_or(|run| run.ended.is_none()))
}

/// Whether all programs have exited with 0, and only faults at their requests are left of the timeline.
pub(crate) fn have_passed(world: &World) -> bool {
    world.programs().iter().all(|run| run.ended.is_some_and(|end| end.status == 0))
        && world.plan().iter().all(|entry| {
            entry.when.request().is_some() && entry.checks().is_none() && entry.program().is_none()
                || entry.kind() == ActionKind::Restart
                || world.has_entry_ended(&entry.id) == Some(true)
        })
}

/// Whether the scenario demands a fault, and yet none of its programs has met one.
pub(crate) fn have_missed_faults(world: &World, applications: &[Application]) -> bool {
    !applications.is_empty()
        && !applications.iter().any(|application| application.has_met_fault)
        && world
            .plan()
            .iter()
            .any(|entry| entry.must_fire && (entry.kind().is_fault() || entry.kind().needs_request()))
}

/// The applications as they are now. Trouble before the first fault, such as a wrong port, is not that of a fault.
pub(crate) fn describe(
    world: &World,
    tallies: &[Tally],
    faults: &[FaultLedger],
    losses: &[Loss],
) -> Vec<Application> {
    let entries = world.plan().iter().filter(|entry| entry.checks().is_none()).zip(faults);
    let harmful =
        entries.filter(|(entry, _)| !tallies.is_empty() && (entry.kind().is_fault() || disturbs(entry)));
    let harmful = harmful.filter(|(entry, _)| !creates_cluster(entry, world));
    let first_fault_ns = harmful.filter_map(|(_, ledger)| ledger.first_start_ns()).min();
    let mut applications = world.applications().describe();
    for (application, tally) in applications.iter_mut().zip(tallies) {
        // A controller can react to a fault without a request that fails. A program that uses keys is a client, and cannot.
        let is_client = uses_keys(application);
        let own_entries = faults.iter().filter(|it| !is_client && it.targets().contains(&application.name));
        let last_intervention_ns =
            own_entries.filter_map(|it| it.interventions.last()).map(|it| it.at_ns).max();
        application.has_met_fault = first_fault_ns.is_some()
            && first_fault_ns <= tally.troubled_ns().max(last_intervention_ns)
            || first_fault_ns.is_some_and(|ns| has_failed_after_disconnect(world, application, ns))
            || losses.iter().any(|loss| loss.client == application.client);
        mark_lost_requests(application, losses);
        application.stuck_on = tally.stuck_on().cloned();
        application.only_redirected = tally.only_redirected();
    }
    applications
}

/// Takes the requests of controllers out of the figures. One that uses no key is no client, and it has to poll dead nodes.
pub(crate) fn forget_polls(tallies: &mut [Tally], applications: &[Application], world: &World) {
    for (tally, application) in tallies.iter_mut().zip(applications) {
        let asks_for_state = || {
            let mut commands = application.requests.all().iter().filter_map(LoggedRequest::command);
            commands.any(|it| it.is(0, "CLUSTER") || it.is(0, "INFO"))
        };
        if world.scenario().controller_hosts().contains(&application.name)
            && !uses_keys(application)
            && asks_for_state()
        {
            *tally = Tally::new(tally.client());
        }
    }
}

fn uses_keys(application: &Application) -> bool {
    application.requests.all().iter().any(|it| it.keys().next().is_some())
}

/// The end of an idle connection earns no pass, but it can be the cause of a failure.
fn has_failed_after_disconnect(world: &World, application: &Application, since_ns: u64) -> bool {
    let mut recent = application.requests.all().iter().filter(|it| it.sent_ns >= since_ns);
    let mut runs = world.programs().iter().filter(|run| run.terminal == application.name);
    runs.any(|run| run.ended.is_some_and(|end| end.status != 0))
        && recent.any(|it| matches!(it.subject, RequestSubject::Disconnect))
}

/// Whether an entry is a script that a new cluster runs before the first `exec`, as those of a compose file are.
fn creates_cluster(entry: &Entry, world: &World) -> bool {
    let is_exec = |id: &str| world.plan().iter().any(|it| it.id == id && it.kind() == ActionKind::Exec);
    let first_exec = || world.programs().iter().position(|run| is_exec(&run.id));
    !world.scenario().cluster.formed
        && world
            .programs()
            .iter()
            .rposition(|run| run.id == entry.id)
            .is_some_and(|last| Some(last) < first_exec())
}

/// The replies to a pipeline arrive together, so its writes are told apart by their keys.
fn mark_lost_requests(application: &mut Application, losses: &[Loss]) {
    let mut lost_keys = BTreeMap::<_, Vec<&str>>::new();
    for loss in losses.iter().filter(|loss| loss.client == application.client) {
        lost_keys.entry((Some(loss.acknowledged_ns), loss.acknowledged_by)).or_default().push(&loss.key);
    }
    lost_keys.values_mut().for_each(|keys| keys.shared_sort());
    let is_lost = |request: &&LoggedRequest| {
        let Some((lost, command)) = lost_keys.get(&(request.ended_ns, request.node)).zip(request.command())
        else {
            return false;
        };
        let has_unnamed_keys = ["EXEC", "EVAL", "EVALSHA", "FCALL"].iter().any(|name| command.is(0, name))
            || command.is(command.len() - 1, CUT_MARK);
        let is_among = |key: &[u8]| {
            key.ends_with(CUT_MARK.as_bytes()) || lost.binary_search(&&*String::from_utf8_lossy(key)).is_ok()
        };
        request.has_changed_data == Some(true)
            && request.received().is_some()
            && (has_unnamed_keys || request.keys().any(is_among))
    };
    for number in Vec::from_iter(application.requests.all().iter().filter(is_lost).map(|it| it.number)) {
        application.requests.get_mut(number).into_iter().for_each(|request| request.is_lost = true);
    }
}

/// Adds the requests of an application to the figures of the clients.
pub(crate) fn add_requests(tally: &Tally, summary: &mut Summary) {
    let requests = tally.requests();
    let failures = tally.failures();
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
