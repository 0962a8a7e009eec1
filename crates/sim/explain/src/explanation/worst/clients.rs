//! Requests that failed, were slow or read stale data, although their slots were served.

use rcsim_observe::circumstances::ClientValues;
use rcsim_observe::{ClientFailure, Summary};
use rcsim_protocol::phrases::counted_with_commas;
use rcsim_report::blocks::BlockGroup;
use rcsim_report::time::{length, rounded};

use super::{Incident, SECOND_NS, Severity, row_lines};
use crate::node_states::RecordedRun;

/// Requests of an outage may still fail this long after its end, in ns: a timeout, a backoff and a refresh.
const AFTERMATH_NS: u64 = 3 * SECOND_NS;
/// A request that takes this long is a harm even if no node was blocked, in ns.
const SLOW_NS: u64 = SECOND_NS / 4;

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
    let count: u64 = alike().map(|it| it.count).sum();

    let client = run.names.client(failure.client);
    let fails_to_the_end =
        run.impact.failing_clients.iter().any(|it| it.client == failure.client && it.why == failure.why);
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
        // Requests that were never sent may have been due long before the first error.
        None => format!(
            "{} of {client} went unserved, the last at {}",
            counted_with_commas(count, "request"),
            run.time(until_ns)
        ),
    };
    let is_long = failure.last_ns.saturating_sub(start_ns(failure))
        > outage_before(failure).map_or(10 * SECOND_NS, |it| it.length_ns() / 2);
    let severity = if is_long { Severity::Outage } else { Severity::Interruption };

    let original = failure.clone();
    let is_in = move |other: &Summary| {
        let alike =
            other.client_failures.iter().filter(|it| it.client == original.client && it.why == original.why);
        alike.filter(|it| it.first_ns <= until_ns && from_ns <= it.last_ns).map(|it| it.count).sum::<u64>()
            * 3
            >= count
    };
    let values = run.circumstances.values.as_ref().and_then(|it| it.clients.get(failure.client as usize));
    let habits = values.map(|it| format!(" ({})", habits(it))).unwrap_or_default();
    let at = failure.node.map(|it| format!(" at {}", run.names.place(it))).unwrap_or_default();
    let incident = Incident::of_period(severity, from_ns..until_ns, effect, is_in);
    Some(
        incident
            .with([format!("{client}{habits} got \"{}\"{at}", failure.why)])
            .with(row_lines(&run, "blocked")),
    )
}

/// The values that decide how soon a client finds a new master.
fn habits(client: &ClientValues) -> String {
    let timeout = client.timeout_ns.map_or("no timeout".to_owned(), |ns| format!("timeout {}", length(ns)));
    let refresh = match (client.refreshes_on_error, client.refresh_every_ns) {
        (false, None) => "; it refreshes its slot map neither after errors nor periodically".to_owned(),
        (false, Some(every_ns)) => {
            format!("; it refreshes its slot map every {}, but not after every error", length(every_ns))
        }
        _ if client.queues_per_node => {
            "; it keeps each request with its node, whatever the slot map says later".to_owned()
        }
        _ if client.refresh_pause_ns >= AFTERMATH_NS => {
            format!("; it refreshes its slot map at most every {}", length(client.refresh_pause_ns))
        }
        _ => String::new(),
    };
    format!("profile {}, {timeout}, retries {}{refresh}", client.profile, client.retries)
}

fn stale_reads(run: RecordedRun<'_>) -> Option<Incident> {
    let count = run.clients.stale_reads;
    let stalest_ns = run.clients.stalest_ns;
    let reader = run.circumstances.values.as_ref()?.clients.iter().position(|it| it.reads_from_replicas)?;
    let series = run.circumstances.stale_series.iter().max_by_key(|it| it.count)?;
    let effect = format!(
        "{} returned stale data, up to {} out of date",
        counted_with_commas(count, "read"),
        rounded(stalest_ns)
    );
    let severity = if stalest_ns < SECOND_NS { Severity::Hiccup } else { Severity::Interruption };
    let detail = format!(
        "{} reads from replicas; {} answered {} from {} to {}",
        run.names.client(reader as u32),
        run.names.place(series.node),
        counted_with_commas(series.count, "stale read"),
        run.time(series.first_ns),
        run.time(series.last_ns)
    );
    let is_in = move |other: &Summary| {
        other.clients.stale_reads * 3 >= count && other.clients.stalest_ns * 3 >= stalest_ns
    };
    Some(
        Incident { length_ns: stalest_ns, ..Incident::of_period(severity, 0..run.sim_ns, effect, is_in) }
            .with([detail]),
    )
}

/// Slow requests, and the blocks that were about as long.
fn slow(run: RecordedRun<'_>) -> Option<Incident> {
    let slowest_ns = run.impact.slowest_ns()?;
    let is_master = |place| run.states.at(place, run.sim_ns).is_some_and(|state| state.has_slots);
    let blocks = BlockGroup::largest(&run, &is_master, 0..=run.sim_ns)
        .filter(|it| (it.longest_ns / 2..=it.total_ns * 2).contains(&slowest_ns));
    if blocks.is_none() && slowest_ns < SLOW_NS {
        return None;
    }
    let effect = format!("requests took up to {}", rounded(slowest_ns));
    let is_in = move |other: &Summary| other.impact.slowest_ns().is_some_and(|it| it * 2 >= slowest_ns);
    let length_ns = blocks.as_ref().map_or(0, |it| it.until_ns - it.from_ns);
    let incident =
        Incident { length_ns, ..Incident::of_period(Severity::Hiccup, 0..run.sim_ns, effect, is_in) };
    Some(incident.with(blocks.map(|it| it.in_words(&run))))
}
