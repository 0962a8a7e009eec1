//! How an expectation came to be missed, if it is not about one loss or one outage.

use std::cmp::Reverse;

use rcsim_observe::impact::{DownCause, ShardDowntime};
use rcsim_observe::{Event, EventKind, Finding, Place};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted_with_commas, enumerated};
use rcsim_report::attributions;
use rcsim_report::sentence::{Interest, sentence};
use rcsim_report::time::rounded;
use rcsim_scenario::{Expectation, NodeRole, Target};

use super::{OBSTACLES_SHOWN, of_outage};
use crate::explanation::clause;
use crate::explanation::obstacles::Obstacles;
use crate::node_states::RecordedRun;

/// The most outages that are named as parts of a total.
const OUTAGES_SHOWN: usize = 4;

/// The recorded facts that bear on an expectation which was missed at this time.
pub(super) fn clauses(run: RecordedRun<'_>, expected: &Expectation, at_ns: u64) -> Vec<String> {
    let mut clauses = match expected {
        Expectation::Role { node, is, .. } => of_role(run, node, *is, at_ns),
        Expectation::Owner { is: node, .. } => of_role(run, node, NodeRole::Master, at_ns),
        Expectation::Availability { client, .. }
        | Expectation::Answered { client, .. }
        | Expectation::ServedAgain { client, .. } => of_requests(run, client.as_deref()),
        Expectation::TimeDown { limits, .. } if limits.0.at_least.is_none() => return of_all_outages(run),
        Expectation::LongestOutage { limits, .. } if limits.0.at_least.is_none() => {
            return of_longest_outage(run);
        }
        _ => match expected.events() {
            Some((event, count)) if event.name == EventKind::Promoted.name() && count.at_least > 0 => {
                match event.node.as_ref().and_then(|node| run.place_named(node)) {
                    Some(place) => Obstacles::of(run, &[place], at_ns).clauses(),
                    None => Obstacles::anywhere(run, at_ns).clauses(),
                }
            }
            _ => Vec::new(),
        },
    };
    clauses.truncate(OBSTACLES_SHOWN);
    clauses
}

/// The last thing that the node with a wrong reply had done.
pub(super) fn before_reply(run: RecordedRun<'_>, finding: &Finding) -> Option<String> {
    let ledger = run.faults.iter().find(|it| Some(&it.id) == finding.facts.entry.as_ref())?;
    let [name] = &*ledger.execution_at(finding.at_ns)?.targets else { return None };
    let place = run.place_named(&Target::Node(name.clone()))?;
    let matters = |event: &Event| sentence(event, &run.names, &run.faults).interest == Interest::Story;
    let last = &run.records[run.last_at(place, 0..run.count_until(finding.at_ns), matters)?];
    Some(format!(
        "the last notable event on {name} before its reply: at {}, {}",
        run.time(last.at_ns),
        clause(run, last)
    ))
}

/// The node's last change of role, what kept it from taking over, and a known weakness that has hit it.
fn of_role(run: RecordedRun<'_>, node: &Target, wanted: NodeRole, at_ns: u64) -> Vec<String> {
    let Some(place) = run.place_named(node) else { return Vec::new() };
    let is_change = |it: &Event| matches!(it, Event::Promoted { .. } | Event::Reconfigured { .. });
    let change = run.last_at(place, 0..run.count_until(at_ns), is_change).map(|it| &run.records[it]);
    let mut clauses =
        Vec::from_iter(change.map(|it| format!("at {}, {}", run.time(it.at_ns), clause(run, it))));

    if wanted == NodeRole::Master && run.states.at(place, at_ns).is_some_and(|it| !it.is_master) {
        clauses.extend(Obstacles::since(run, &[place], change.map_or(0, |it| it.at_ns), at_ns).clauses());
    }
    clauses.extend(weakness_at(run, place));
    clauses
}

fn weakness_at(run: RecordedRun<'_>, place: Place) -> Option<String> {
    let finding = run.findings.iter().rfind(|it| it.known_as.is_some() && it.places.contains(&place))?;
    let event = attributions::in_words(&run, &finding.attribution.as_ref()?.cause);
    Some(format!("the known weakness W-{} has hit {}: {event}", finding.known_as?, run.names.place(place)))
}

/// The most frequent failure of the requests, and the outages.
fn of_requests(run: RecordedRun<'_>, client: Option<&str>) -> Vec<String> {
    let own = || {
        let failures = run.summary.client_failures.iter();
        failures.filter(move |it| client.is_none_or(|name| run.names.client(it.client) == name))
    };
    let count = |client: u32, why: &str| {
        own().filter(|it| it.client == client && *it.why == *why).map(|it| it.count).sum()
    };
    let Some(worst) = own().max_by_key(|it| it.count) else { return Vec::new() };
    let requests = counted_with_commas(count(worst.client, &worst.why), "request");
    let failures = format!("{requests} of {} ended with \"{}\"", run.names.client(worst.client), worst.why);
    [vec![failures], of_all_outages(run)].concat()
}

/// The outages that make up most of a total, in order of time, or the details of one that has no equal.
fn of_all_outages(run: RecordedRun<'_>) -> Vec<String> {
    let outages = run.summary.impact.write_downtimes.iter();
    let mut parts = Vec::from_iter(outages.flat_map(|outage| {
        let own = outage.shards.iter().filter(|it| it.cause != DownCause::ClusterDown);
        own.filter_map(|it| Some((it.until_ns.unwrap_or(outage.until_ns) - it.from_ns, it.master?, it)))
    }));
    parts.shared_sort_by_key(|(length_ns, ..)| Reverse(*length_ns));
    let longest_ns = parts.first().map_or(0, |(length_ns, ..)| *length_ns);
    parts.retain(|(length_ns, ..)| *length_ns >= longest_ns / 4);
    if parts.len() < 2 {
        return of_longest_outage(run);
    }

    let others = parts.split_off(parts.len().min(OUTAGES_SHOWN)).len();
    parts.shared_sort_by_key(|(.., shard)| shard.from_ns);
    let words = parts.into_iter().map(|(length_ns, master, shard)| {
        format!("{} of {} from {}", rounded(length_ns), run.names.place(master), run.time(shard.from_ns))
    });
    let words = Vec::from_iter(words.chain((others > 0).then(|| format!("{others} more"))));
    vec![format!("several outages add up: {}", enumerated(&words, "and"))]
}

fn of_longest_outage(run: RecordedRun<'_>) -> Vec<String> {
    let impact = &run.summary.impact;
    let Some(outage) = impact.write_downtimes.iter().max_by_key(|it| it.length_ns()) else {
        return Vec::new();
    };
    let until_ns = |shard: &ShardDowntime| shard.until_ns.unwrap_or(outage.until_ns);
    // The other masters only follow with CLUSTERDOWN.
    let rank =
        |shard: &&ShardDowntime| (shard.cause != DownCause::ClusterDown, until_ns(shard) - shard.from_ns);
    let Some((shard, master)) = outage.shards.iter().max_by_key(rank).and_then(|it| Some((it, it.master?)))
    else {
        return Vec::new();
    };
    let mut clauses = of_outage(run, master, shard.from_ns, until_ns(shard));
    if let Some(first) = clauses.first_mut()
        && impact.write_downtimes.len() > 1
    {
        first.insert_str(0, "in the longest outage, ");
    }
    clauses
}
