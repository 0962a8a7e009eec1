//! Requests that failed, were slow or read stale data, although their slots were served.

use std::cmp::Reverse;
use std::ops::RangeInclusive;

use rcsim_observe::circumstances::{ClientValues, StaleSeries};
use rcsim_observe::reason::SlotMark;
use rcsim_observe::{ActionKind, ClientFailure, Event, Place};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted_with_commas, with_commas};
use rcsim_report::blocks::BlockGroup;
use rcsim_report::time::{length, rounded};

use super::quotes::{self, values};
use super::takeover::Vacancy;
use super::{Cause, Incident, Measure, SECOND_NS, Severity, links, refusals, silence};
use crate::causality::{Execution, down};
use crate::node_states::RecordedRun;

/// Requests of an outage may still fail this long after its end, in ns: a timeout, a backoff and a refresh.
const AFTERMATH_NS: u64 = 3 * SECOND_NS;
/// A request that takes this long is a harm even if no node was blocked, in ns.
const SLOW_NS: u64 = SECOND_NS / 4;
/// The most series of stale reads whose causes are searched.
const SERIES_SHOWN: usize = 3;

pub(super) fn incident(run: RecordedRun<'_>) -> Option<Incident> {
    failing(run).or_else(|| stale_reads(run)).or_else(|| slow(run))
}

fn failing(run: RecordedRun<'_>) -> Option<Incident> {
    let downtimes = &run.summary.impact.write_downtimes;
    let outage_before = |failure: &ClientFailure| {
        let last = downtimes.iter().rfind(|it| it.from_ns <= failure.last_ns);
        last.filter(|it| failure.first_ns <= it.until_ns + AFTERMATH_NS)
    };
    let start_ns =
        |failure: &ClientFailure| outage_before(failure).map_or(failure.first_ns, |it| it.until_ns);
    let is_own = |it: &&ClientFailure| {
        outage_before(it).is_none_or(|outage| it.last_ns > outage.until_ns + AFTERMATH_NS)
    };
    let own = || run.summary.client_failures.iter().filter(is_own);
    let failure = own().max_by_key(|it| (it.last_ns.saturating_sub(start_ns(it)) / SECOND_NS, it.count))?;
    let alike = || own().filter(|it| it.client == failure.client && it.why == failure.why);
    let from_ns = alike().map(start_ns).min()?;
    let until_ns = alike().map(|it| it.last_ns).max()?;
    let client = run.names.client(failure.client);
    let fails_to_the_end = run
        .summary
        .impact
        .failing_clients
        .iter()
        .any(|it| it.client == failure.client && it.why == failure.why);
    let effect = match outage_before(failure) {
        Some(outage) if fails_to_the_end => {
            format!(
                "{client} kept failing to the end, after the cluster had recovered at {}",
                run.time(outage.until_ns)
            )
        }
        Some(outage) => format!(
            "some requests of {client} went unserved for {} after the cluster had recovered",
            rounded(failure.last_ns - outage.until_ns)
        ),
        None => {
            let requests = counted_with_commas(alike().map(|it| it.count).sum(), "request");
            // Requests that were never sent may have been due long before the first error.
            format!("{requests} of {client} went unserved, the last at {}", run.time(until_ns))
        }
    };
    let is_long = failure.last_ns.saturating_sub(start_ns(failure))
        > outage_before(failure).map_or(10 * SECOND_NS, |it| it.length_ns() / 2);
    let mut incident = Incident::new(
        if is_long { Severity::Outage } else { Severity::Interruption },
        from_ns,
        until_ns,
        effect,
        Measure::Unserved { client: failure.client, why: failure.why.clone(), period: from_ns..until_ns },
    );
    let places: Vec<Place> = alike().filter_map(|it| it.node).collect();
    incident.causes.extend(match error_code(failure) {
        Some(code) => Some(refused(run, failure, code)),
        None => unanswered(run, failure, &places, from_ns..=until_ns),
    });
    incident.details.extend(client_values(run, failure).map(|it| {
        let timeout = it.timeout_ns.map_or("no timeout".to_owned(), |ns| format!("timeout {}", length(ns)));
        format!(
            "{client} got \"{}\" (profile {}, {timeout}, retries {})",
            failure.why, it.profile, it.retries
        )
    }));
    Some(incident)
}

pub(super) fn stale_reads(run: RecordedRun<'_>) -> Option<Incident> {
    let count = run.clients.stale_reads;
    let stalest_ns = run.clients.stalest_ns;
    let reader = values(run)?.clients.iter().position(|it| it.reads_from_replicas)?;
    if count == 0 {
        return None;
    }
    let text =
        format!("{} reads from replicas, and replication is asynchronous", run.names.client(reader as u32));
    let effect = format!(
        "{} returned stale data, up to {} out of date",
        counted_with_commas(count, "read"),
        rounded(stalest_ns)
    );
    let severity = if stalest_ns < SECOND_NS { Severity::Hiccup } else { Severity::Interruption };
    let mut series = run.circumstances.stale_series.clone();
    series.shared_sort_by_key(|it| Reverse(it.count));
    let mut causes = Vec::from_iter(series.iter().take(SERIES_SHOWN).map(|it| stale_series(run, it)));
    match causes.first_mut() {
        Some(first) => *first = first.clone().join("; ", Some(Cause::new(text, []))),
        None => causes.push(Cause::new(text, [])),
    }
    Some(Incident { causes, ..Incident::new(severity, 0, stalest_ns, effect, Measure::StaleReads) })
}

/// Which node answered these reads, and what kept the writes of its master from it at that time.
fn stale_series(run: RecordedRun<'_>, series: &StaleSeries) -> Cause {
    let share = match run.clients.stale_reads {
        all if all == series.count => "the stale reads".to_owned(),
        all => format!("{} of the {} stale reads", with_commas(series.count), with_commas(all)),
    };
    let text = format!(
        "{} answered {share} from {} to {}",
        run.names.place(series.node),
        run.time(series.first_ns),
        run.time(series.last_ns)
    );
    let at_ns = series.first_ns.midpoint(series.last_ns);
    let behind = links::master_of(run, series.node, at_ns).and_then(|master| {
        links::why_behind(run, series.node, master, at_ns).or_else(|| earlier_fault(run, series, master))
    });
    Cause::new(text, []).after(behind)
}

/// The network fault after which the writes of a master may still have waited for their retransmission. That wait doubles,
/// so it is shorter than the fault was.
fn earlier_fault(run: RecordedRun<'_>, series: &StaleSeries, master: Place) -> Option<Cause> {
    let replica = run.names.place(series.node);
    let master = run.names.place(master);
    let fault = Execution::last(run, series.missed_ns, &|it| it.separates(&master, &replica))?;
    let length_ns = fault.end_ns() - fault.start_ns();
    (series.missed_ns <= fault.end_ns() + length_ns).then(|| fault.cause())
}

/// Slow requests, and the blocks that were about as long.
fn slow(run: RecordedRun<'_>) -> Option<Incident> {
    let slowest_ns = run.impact.slowest_ns()?;
    let is_master = |place: Place| run.states.at(place, run.sim_ns).is_some_and(|state| state.has_slots);
    let blocks = BlockGroup::largest(&run, &is_master, 0..=run.sim_ns)
        .filter(|it| (it.longest_ns / 2..=it.total_ns * 2).contains(&slowest_ns));
    let effect = format!("requests took up to {}", rounded(slowest_ns));
    let length_ns = blocks.as_ref().map_or(0, |it| it.until_ns - it.from_ns);
    (blocks.is_some() || slowest_ns >= SLOW_NS).then(|| Incident {
        causes: blocks.iter().map(|it| silence::blocked(run, it)).collect(),
        ..Incident::new(Severity::Hiccup, 0, length_ns, effect, Measure::SlowestRequest)
    })
}

fn client_values<'a>(run: RecordedRun<'a>, failure: &ClientFailure) -> Option<&'a ClientValues> {
    values(run)?.clients.get(failure.client as usize)
}

/// The code of the error reply, if the failure is one.
fn error_code(failure: &ClientFailure) -> Option<&str> {
    failure.why.split(' ').find(|word| word.len() > 2 && word.bytes().all(|byte| byte.is_ascii_uppercase()))
}

fn refused(run: RecordedRun<'_>, failure: &ClientFailure, code: &str) -> Cause {
    let client = run.names.client(failure.client);
    let at_ns = failure.first_ns.midpoint(failure.last_ns);
    let Some(node) = failure.node else { return Cause::new(format!("{client} got \"{}\"", failure.why), []) };
    let name = run.names.place(node);
    let answered = |reason: &str| Cause::new(format!("{name} answered {code}{reason}"), []);
    let known = match (code, links::master_of(run, node, at_ns)) {
        ("CLUSTERDOWN", _) => refusals::cluster_down(run, node, at_ns),
        ("TRYAGAIN", _) => open_slot(run, failure).map(|open| answered("").join(": ", Some(open))),
        ("LOADING" | "MASTERDOWN", Some(master)) => {
            let names: &[&str] = if code == "LOADING" { &[] } else { &["replica-serve-stale-data"] };
            let reason = format!(" as a replica{}", quotes::settings(run, node, at_ns, names));
            Some(
                answered(&reason)
                    .join(": ", links::why_behind(run, node, master, at_ns))
                    .join("; ", replica_reads(run, failure)),
            )
        }
        _ => None,
    };
    known.unwrap_or_else(|| Cause::new(format!("{name} answered \"{}\"", failure.why), []))
}

/// Requests that got no reply, no connection, or only redirections.
fn unanswered(
    run: RecordedRun<'_>,
    failure: &ClientFailure,
    places: &[Place],
    period: RangeInclusive<u64>,
) -> Option<Cause> {
    let client = run.names.client(failure.client);
    let at_ns = failure.last_ns;
    let is_paused = |it: Execution<'_>| it.kind == ActionKind::Pause && it.targets().contains(&client);
    if let Some(pause) = Execution::active(run, period.clone(), &is_paused) {
        return Some(pause.cause());
    }
    let moved = |place: Place| silence::new_address(run, place, at_ns);
    let Some(node) = failure.node else {
        let (place, restart) =
            (0..run.nodes.len() as u32).map(Place).find_map(|it| Some((it, moved(it)?)))?;
        let knows_address = |at_ns| run.states.at(place, at_ns).is_some_and(|state| state.knows_own_address);
        let misleads = (knows_address(0) && !knows_address(at_ns)).then(|| {
            Cause::new(format!("{} still reported its old address for itself", run.names.place(place)), [])
        });
        let dialled = Cause::new(format!("{client} dialled an address that no node had any more"), []);
        return Some(restart.join("; ", misleads).join("; ", Some(dialled)).join(": ", habit(run, failure)));
    };
    let gone = |at_ns: u64| {
        silence::stopped(run, node, at_ns)
            .or_else(|| quotes::fault_between(run, node, &client, at_ns..=at_ns))
    };
    if let Some(gone) = gone(failure.first_ns).or_else(|| gone(at_ns)).or_else(|| moved(node)) {
        let promotion = Vacancy { run, master: node, from_ns: 0, until_ns: at_ns }.promotion();
        let was_master = run.states.at(node, failure.first_ns).is_some_and(|state| state.is_master);
        let takeover = if was_master { promotion } else { None };
        let stale = takeover.and_then(|promotion| {
            let winner = run.names.place(run.records[promotion].place?);
            let text =
                format!("{client} stayed with {} after {winner} had taken over", run.names.place(node));
            Some(Cause::new(text, [promotion]).join(": ", habit(run, failure)))
        });
        let other = || {
            if was_master {
                moved(node).and_then(|_| habit(run, failure))
            } else {
                replica_reads(run, failure)
            }
        };
        return Some(gone.join("; ", stale.or_else(other)));
    }
    BlockGroup::largest(&run, &|it| places.contains(&it), period)
        .map(|blocks| silence::blocked(run, &blocks))
        .or_else(|| open_slot(run, failure))
}

/// What keeps a client from finding the new master.
fn habit(run: RecordedRun<'_>, failure: &ClientFailure) -> Option<Cause> {
    let client = client_values(run, failure)?;
    let is_silent = failure.node.is_none_or(|node| {
        let stop = down(run, node, failure.last_ns);
        stop.is_none_or(|stop| matches!(run.records[stop].event, Event::Paused | Event::PoweredOff))
    });
    let habit = match (client.refreshes_on_error, client.refresh_every_ns, client.timeout_ns) {
        (false, None, _) => "refreshes its slot map neither after errors nor periodically".to_owned(),
        (false, Some(every_ns), _) => {
            format!("refreshes its slot map every {}, but not after errors", length(every_ns))
        }
        _ if client.queues_per_node && is_silent => {
            "does not refresh its slot map for a silent node".to_owned()
        }
        _ if client.queues_per_node => {
            "keeps each request with its node, whatever the slot map says later".to_owned()
        }
        (true, _, None) if is_silent => "has no timeout for a reply".to_owned(),
        (true, _, Some(timeout_ns)) if is_silent && timeout_ns > client.refresh_pause_ns => {
            format!("has a timeout of {}, and {} retries", length(timeout_ns), client.retries)
        }
        _ if client.refresh_pause_ns >= AFTERMATH_NS => {
            format!("refreshes its slot map at most every {}", length(client.refresh_pause_ns))
        }
        _ => return None,
    };
    Some(Cause::new(format!("this {} client {habit}", client.profile), []))
}

fn replica_reads(run: RecordedRun<'_>, failure: &ClientFailure) -> Option<Cause> {
    let text = format!("{} reads from replicas", run.names.client(failure.client));
    client_values(run, failure)?.reads_from_replicas.then(|| Cause::new(text, []))
}

/// A slot that was being migrated from or to the node at the time of the last failure.
fn open_slot(run: RecordedRun<'_>, failure: &ClientFailure) -> Option<Cause> {
    let end = run.count_until(failure.last_ns);
    (0..end).rev().find_map(|index| {
        let Event::SlotOpened { slot, mark: SlotMark::Migrating, other, .. } = run.records[index].event
        else {
            return None;
        };
        let source = run.records[index]
            .place
            .filter(|source| [Some(*source), run.place_of(other)].contains(&failure.node))?;
        if run
            .first_at(
                source,
                index..end,
                |it| matches!(it, Event::SlotClosed { slot: closed, .. } if *closed == slot),
            )
            .is_some()
        {
            return None;
        }
        let from = run.names.place(source);
        let to = run.names.node(other);
        let since = run.time(run.records[index].at_ns);
        let text = format!("slot {slot} was migrating from {from} to {to} since {since}");
        Some(Cause::new(text, [index]))
    })
}
