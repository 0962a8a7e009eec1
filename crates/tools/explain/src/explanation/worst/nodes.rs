//! Harm to single nodes: loops, exits, lost membership, missing replication links, full syncs, and failovers of masters
//! that were alive.

use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{ActionKind, Event, Place, Record};
use rcsim_protocol::phrases::counted;
use rcsim_report::loops::{Loop, Setback};
use rcsim_report::verdict::Membership;

use super::quotes::{self, settings};
use super::{Cause, Incident, Measure, Severity, links, silence};
use crate::causality::{Execution, Silence};
use crate::node_states::RecordedRun;

/// At most one incident of each kind.
pub(super) fn incidents(run: RecordedRun<'_>) -> Vec<Incident> {
    let mut all: Vec<Incident> = Vec::new();
    for incident in [
        longest_loop(run),
        lost_membership(run),
        missing_link(run),
        unplanned_exit(run),
        needless_failover(run),
        full_sync(run),
    ]
    .into_iter()
    .flatten()
    {
        if all.iter().all(|known| known.places.first() != incident.places.first()) {
            all.push(incident);
        }
    }
    all
}

/// Why a master was marked FAIL although its process existed, if this record is the promotion that followed.
pub(in crate::explanation) fn why_living_master_was_replaced(
    run: RecordedRun<'_>,
    promotion: usize,
) -> Option<Cause> {
    let Event::Promoted { cause: PromotionCause::Election, old_master: Some(old), .. } =
        run.records[promotion].event
    else {
        return None;
    };
    let place = run.place_of(old)?;
    let pfail = decisive_suspicion(run, promotion)?;
    let at_ns = run.records[pfail].at_ns;
    let silence = Silence::behind_suspicion(run, pfail);
    let was_ending = match silence {
        Some(Silence::Stopped(_, stop)) => run.records[stop].event != Event::Paused,
        Some(Silence::Loading(..)) => true,
        _ => Execution::shutdown(run, place, at_ns).is_some(),
    };
    if was_ending {
        return None;
    }
    let timeout = settings(run, run.records[pfail].place?, at_ns, &["cluster-node-timeout"]);
    let marked = Cause::new(format!("{} was marked FAIL{timeout}", run.names.place(place)), [promotion]);
    Some(marked.after(silence.map(|it| silence::in_words(run, it))))
}

/// The PFAIL at the last node that marked the old master FAIL before a promotion.
pub(super) fn decisive_suspicion(run: RecordedRun<'_>, promotion: usize) -> Option<usize> {
    let Event::Promoted { old_master: Some(old), .. } = run.records[promotion].event else { return None };
    let fail = run.records[..promotion]
        .iter()
        .rposition(|it| matches!(it.event, Event::Fail { subject, .. } if subject == old))?;
    run.last_at(run.records[fail].place?, 0..fail, |event| *event == Event::Pfail { subject: old })
}

fn longest_loop(run: RecordedRun<'_>) -> Option<Incident> {
    let loops = Loop::all(run.history());
    let found = loops.first()?;
    let place = found.place;
    let first = found.rounds[0];
    let [from_ns, last_ns] = [first, found.last()].map(|round| run.records[round].at_ns);
    let effect = format!("{}, from {} to {}", found.effect(&run), run.time(from_ns), run.time(last_ns));
    let is_over =
        run.first_at(place, found.last()..run.records.len(), |it| matches!(it, Event::ReplicationUp { .. }));
    let mut incident = Incident::new(
        Severity::Stuck,
        from_ns,
        is_over.map_or(run.sim_ns, |_| last_ns),
        effect,
        Measure::Rounds(place, found.setback),
    );
    incident.places.push(place);
    if let Setback::Dropped { master, .. } | Setback::LinkDown { master, .. } = found.setback {
        incident.places.push(master);
    }
    let setback = links::of_setback(run, place, found.rounds[1]);
    incident.causes.extend(setback);
    incident.causes.extend(
        (first..run.records.len())
            .filter(|it| run.records[*it].place == Some(place))
            .find_map(|it| Some(links::missed_bytes(run, place, it)?.0)),
    );
    let is_looping = |other: &Place| *other != place && loops.iter().any(|it| it.place == *other);
    let others: Vec<Place> = (0..run.nodes.len() as u32).map(Place).filter(is_looping).collect();
    incident
        .details
        .extend((!others.is_empty()).then(|| format!("in a loop too: {}", quotes::few_nodes(run, &others))));
    incident.records.push(first);
    Some(incident)
}

/// A former member that runs alone at the end.
fn lost_membership(run: RecordedRun<'_>) -> Option<Incident> {
    Membership::of(&run).alone.into_iter().find_map(|place| {
        let name = run.names.place(place);
        let started =
            run.last_at(place, 0..run.records.len(), |it| matches!(it, Event::Started { fresh: true, .. }))?;
        let from_ns = run.records[started].at_ns;
        let restart = Execution::last(run, from_ns, &|it| it.kind == ActionKind::Restart && it.hits(place))?;
        let fresh = Cause::new(
            format!("{name} found no nodes.conf, so it took a new node ID and knew no other node"),
            [started],
        );
        Some(Incident {
            places: vec![place],
            causes: vec![fresh.after(Some(restart.cause()))],
            ..Incident::new(
                Severity::Stuck,
                from_ns,
                run.sim_ns,
                format!("{name} is in no cluster at the end"),
                Measure::Alone(place),
            )
        })
    })
}

fn missing_link(run: RecordedRun<'_>) -> Option<Incident> {
    let place = *Membership::of(&run).unlinked.first()?;
    let master = links::master_of(run, place, run.sim_ns)?;
    let from_ns = links::last_change(run, place, run.sim_ns).map_or(0, |change| run.records[change].at_ns);
    let (severity, state) = match run.states.at(place, run.sim_ns)?.is_in_full_sync {
        true => (Severity::Disturbance, "has not finished its full sync with"),
        false => (Severity::Interruption, "has no replication link to"),
    };
    let effect = format!("{} {state} {} at the end", run.names.place(place), run.names.place(master));
    let causes = links::why_behind(run, place, master, run.sim_ns).into_iter().collect();
    Some(Incident {
        places: vec![place],
        causes,
        ..Incident::new(severity, from_ns, run.sim_ns, effect, Measure::Unlinked(place))
    })
}

/// The first process that ended by itself or by its probe.
fn unplanned_exit(run: RecordedRun<'_>) -> Option<Incident> {
    run.records.iter().enumerate().find_map(|(index, record)| {
        let what = match record.event {
            Event::ProbeFailed { restarts: true, .. } => "was restarted",
            Event::Exited { .. } => "exited",
            _ => return None,
        };
        let place = record.place?;
        Some(at_node(run, place, record, what, links::of_setback(run, place, index)?))
    })
}

fn needless_failover(run: RecordedRun<'_>) -> Option<Incident> {
    run.records.iter().enumerate().find_map(|(index, record)| {
        let cause = why_living_master_was_replaced(run, index)?;
        Some(at_node(run, record.place?, record, "replaced a living master", cause))
    })
}

/// Full syncs that a larger backlog would have avoided, or else a link that broke although both nodes ran.
fn full_sync(run: RecordedRun<'_>) -> Option<Incident> {
    let records =
        || run.records.iter().enumerate().filter_map(|(index, record)| Some((index, record, record.place?)));
    let mut overruns = records().filter_map(|(index, record, place)| {
        Some((record, place, links::backlog_overrun(run, place, index)?))
    });
    if let Some((record, place, cause)) = overruns.next() {
        let what = match overruns.filter(|(_, other, _)| *other == place).count() {
            0 => "needed a full sync, which ended".to_owned(),
            more => format!("needed {}, of which the first ended", counted(more + 1, "full sync")),
        };
        return Some(at_node(run, place, record, &what, cause));
    }
    let mut breaks = records()
        .filter(|(_, it, _)| matches!(it.event, Event::ReplicationDown { .. } | Event::SyncAborted { .. }));
    breaks.find_map(|(index, record, place)| {
        let incident =
            at_node(run, place, record, "lost its replication link", links::of_setback(run, place, index)?);
        Some(Incident { severity: Severity::Hiccup, ..incident })
    })
}

fn at_node(run: RecordedRun<'_>, place: Place, record: &Record, what: &str, cause: Cause) -> Incident {
    let effect = format!("{} {what} at {}", run.names.place(place), run.time(record.at_ns));
    Incident {
        places: vec![place],
        causes: vec![cause],
        ..Incident::new(
            Severity::Disturbance,
            record.at_ns,
            record.at_ns,
            effect,
            Measure::Events(place, record.event.kind()),
        )
    }
}
