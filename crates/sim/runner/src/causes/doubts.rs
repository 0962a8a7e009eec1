//! The harms that keep a run from passing although no finding is about them.

use rcsim_observe::impact::{Downtime, HarmKind};
use rcsim_observe::{Doubt, Event, LastingOutage, Place, Record, RunHarm, Summary};
use rcsim_protocol::phrases::enumerated;
use rcsim_scenario::LostWrites;

use super::FinishedRun;
use super::harm::Harm;

/// What an inconclusive run has left broken, with lost data first.
pub(super) fn harms_of_doubts(run: FinishedRun<'_>) -> Vec<Harm> {
    let doubts = &run.summary.judgement().doubts;
    let (losses, others): (Vec<&Doubt>, Vec<&Doubt>) =
        doubts.iter().partition(|it| matches!(it, Doubt::Harm(RunHarm::LostData { .. })));
    let harms_of = |doubt: &Doubt| match doubt {
        Doubt::Harm(harm) => harms_of_run_harm(run, harm),
        Doubt::NoFailover { master, .. } => Vec::from_iter(longest_outage_of(run.summary, *master)),
        _ => Vec::new(),
    };
    losses.into_iter().chain(others).flat_map(harms_of).collect()
}

/// What the experiments look for, for one harm of the verdict.
pub fn harms_of_run_harm(run: FinishedRun<'_>, harm: &RunHarm) -> Vec<Harm> {
    let summary = run.summary;
    let impact = &summary.impact;
    let at_the_end = |words: String, is_in: Box<dyn Fn(&Summary) -> bool>| {
        Harm::new(HarmKind::Other(words), summary.sim_ns, is_in)
    };
    let of_nodes = |state: &str, places: &[Place]| {
        let names = Vec::from_iter(places.iter().map(|it| summary.names.place(*it)));
        let original = harm.clone();
        let is_in = move |other: &Summary| other.judgement().harms().any(|it| has_same_node(it, &original));
        let shown_ns = last_ns(summary, &|record| {
            let is_change = matches!(
                record.event,
                Event::Exited { .. } | Event::Started { .. } | Event::ReplicationDown { .. }
            );
            is_change && record.place.is_some_and(|it| places.contains(&it))
        });
        at_the_end(format!("the {state} {}", enumerated(&names, "and")), Box::new(is_in))
            .shown_at(shown_ns)
            .of_nodes()
    };

    match harm {
        RunHarm::LostData { writes, keys } => {
            let of_keys = if *keys > 0 { Harm::of_lost_keys(run) } else { Vec::new() };
            let of_writes =
                if *writes > 0 { Harm::of_lost_writes(run, LostWrites::NONE) } else { Vec::new() };
            of_keys.into_iter().chain(of_writes).collect()
        }
        RunHarm::Outage(outage) => Vec::from_iter(lasting_outage(summary, outage)),
        RunHarm::FailedOperation(index) => {
            let failed = &impact.failed_operations[*index];
            let original = failed.clone();
            let is_in = move |other: &Summary| {
                other.impact.failed_operations.iter().any(|it| {
                    (&it.entry, &it.name, &it.failure) == (&original.entry, &original.name, &original.failure)
                })
            };
            let kind = HarmKind::Other(format!("the failure of {}", failed.name));
            vec![Harm::new(kind, failed.at_ns, is_in).of_entry(failed.entry.clone())]
        }
        RunHarm::OpenSlot => {
            let is_in = |other: &Summary| !other.impact.open_slots.is_empty();
            let shown_ns = last_ns(summary, &|record| matches!(record.event, Event::SlotOpened { .. }));
            vec![at_the_end("the half-moved slot".to_owned(), Box::new(is_in)).shown_at(shown_ns).of_nodes()]
        }
        RunHarm::FailingClient => {
            let Some(client) = impact.failing_clients.first().map(|it| it.client) else { return Vec::new() };
            let is_in =
                move |other: &Summary| other.impact.failing_clients.iter().any(|it| it.client == client);
            let last = summary.client_failures.iter().rfind(|it| it.client == client);
            let words = format!("the failing requests of {}", summary.names.client(client));
            vec![at_the_end(words, Box::new(is_in)).shown_at(last.map_or(summary.sim_ns, |it| it.last_ns))]
        }
        RunHarm::StoppedNode(places) => vec![of_nodes("exit of", places)],
        RunHarm::LoneNode(places) => vec![of_nodes("lost membership of", places)],
        RunHarm::UnlinkedReplica(places) => vec![of_nodes("broken replication link of", places)],
    }
}

fn lasting_outage(run: &Summary, outage: &LastingOutage) -> Option<Harm> {
    let all = if outage.is_of_writes { &run.impact.write_downtimes } else { &run.impact.downtimes };
    let downtime = all.iter().find(|it| it.from_ns == outage.from_ns && run.ending.has_served)?;
    Harm::of_downtime(downtime, outage.is_of_writes)
}

fn longest_outage_of(run: &Summary, master: Place) -> Option<Harm> {
    let is_own = |outage: &&Downtime| outage.shards.iter().any(|it| it.master == Some(master));
    Harm::of_downtime(run.impact.downtimes.iter().filter(is_own).max_by_key(|it| it.length_ns())?, false)
}

fn has_same_node(one: &RunHarm, other: &RunHarm) -> bool {
    match (one, other) {
        (RunHarm::StoppedNode(one), RunHarm::StoppedNode(other))
        | (RunHarm::LoneNode(one), RunHarm::LoneNode(other))
        | (RunHarm::UnlinkedReplica(one), RunHarm::UnlinkedReplica(other)) => {
            one.iter().any(|place| other.contains(place))
        }
        _ => false,
    }
}

/// The time of the last such record, or else the end of the run.
fn last_ns(run: &Summary, is_meant: &dyn Fn(&Record) -> bool) -> u64 {
    run.records.iter().rfind(|it| is_meant(it)).map_or(run.sim_ns, |it| it.at_ns)
}
