//! Harm to single nodes: loops, exits, lost membership, missing replication links, and failovers of masters that were alive.

use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{Event, Record};
use rcsim_report::loops::{Loop, Setback};
use rcsim_report::roles::History;
use rcsim_report::verdict::Membership;
use rcsim_runner::FinishedRun;

use super::{Incident, Severity};
use crate::causality::{Execution, ends_process};
use crate::node_states::RecordedRun;

/// At most one incident of each kind. The single events of a loop are no further harms.
pub(super) fn incidents(finished: FinishedRun<'_>, run: RecordedRun<'_>) -> Vec<Incident> {
    let repeated = longest_loop(run).or_else(|| setback(finished, run));
    [repeated, lost_membership(run), missing_link(run), needless_failover(finished, run)]
        .into_iter()
        .flatten()
        .collect()
}

fn longest_loop(run: RecordedRun<'_>) -> Option<Incident> {
    let found = Loop::all(run.history()).into_iter().next()?;
    let Loop { place, setback, .. } = found;
    let from_ns = run.records[found.rounds[0]].at_ns;
    let last_ns = run.records[found.last()].at_ns;
    let effect = format!("{}, from {} to {}", found.effect(&run), run.time(from_ns), run.time(last_ns));
    let is_over =
        run.first_at(place, found.last()..run.records.len(), |it| matches!(it, Event::ReplicationUp { .. }));
    let period = from_ns..is_over.map_or(run.sim_ns, |_| last_ns);
    let incident = Incident::of_period(Severity::Stuck, period, effect, move |summary| {
        Loop::all(History { summary, roles: None })
            .iter()
            .any(|it| it.place == place && it.setback == setback)
    });
    Some(Incident { records: vec![found.rounds[0]], ..incident }.with([setback.in_words(&run, place)]))
}

/// The first process that ended by itself or by its probe, or else the first link that broke although both nodes ran.
fn setback(finished: FinishedRun<'_>, run: RecordedRun<'_>) -> Option<Incident> {
    let all = (0..run.records.len()).filter_map(|index| Some((index, Setback::of(run.history(), index)?)));
    let (index, setback) =
        all.min_by_key(|(_, it)| !matches!(it, Setback::Probe { .. } | Setback::Exit(_)))?;
    let (severity, what) = match setback {
        Setback::Probe { .. } => (Severity::Disturbance, "was restarted"),
        Setback::Exit(_) => (Severity::Disturbance, "exited"),
        Setback::Dropped { .. } | Setback::LinkDown { .. } => (Severity::Hiccup, "lost its replication link"),
    };
    let place = run.records[index].place?;
    let effect = format!("{} {what} at {}", run.names.place(place), run.time(run.records[index].at_ns));
    Some(Incident::of_event(finished, severity, index, effect).with([setback.in_words(&run, place)]))
}

/// A former member that runs alone at the end.
fn lost_membership(run: RecordedRun<'_>) -> Option<Incident> {
    Membership::of(&run).alone.into_iter().find_map(|place| {
        let name = run.names.place(place);
        let started =
            run.last_at(place, 0..run.records.len(), |it| matches!(it, Event::Started { fresh: true, .. }))?;
        run.last_at(place, 0..started, ends_process)?;
        let effect = format!("{name} is in no cluster at the end");
        let period = run.records[started].at_ns..run.sim_ns;
        let incident = Incident::of_period(Severity::Stuck, period, effect, move |it| {
            Membership::of(it).alone.contains(&place)
        });
        let detail = format!("{name} found no nodes.conf, so it took a new node ID and knew no other node");
        Some(Incident { records: vec![started], ..incident }.with([detail]))
    })
}

fn missing_link(run: RecordedRun<'_>) -> Option<Incident> {
    let place = *Membership::of(&run).unlinked.first()?;
    let state = run.states.at(place, run.sim_ns)?;
    let (severity, what) = match state.is_in_full_sync {
        true => (Severity::Disturbance, "has not finished its full sync with"),
        false => (Severity::Interruption, "has no replication link to"),
    };
    let effect = format!("{} {what} {} at the end", run.names.place(place), run.names.node(state.master?));
    let incident = Incident::of_period(severity, 0..run.sim_ns, effect, move |it| {
        Membership::of(it).unlinked.contains(&place)
    });
    Some(Incident { length_ns: 0, ..incident })
}

/// The first election that replaced a master whose process had never ended.
fn needless_failover(finished: FinishedRun<'_>, run: RecordedRun<'_>) -> Option<Incident> {
    run.records.iter().enumerate().find_map(|(index, record)| {
        let Record {
            at_ns,
            place,
            event: Event::Promoted { cause: PromotionCause::Election, old_master, .. },
        } = *record
        else {
            return None;
        };
        // A master that is shutting down was meant to be replaced.
        let old = run.place_of(old_master?)?;
        if run.last_at(old, 0..index, ends_process).is_some()
            || Execution::shutdown(run, old, at_ns).is_some()
        {
            return None;
        }
        let effect = format!("{} replaced a living master at {}", run.names.place(place?), run.time(at_ns));
        Some(Incident::of_event(finished, Severity::Disturbance, index, effect))
    })
}
