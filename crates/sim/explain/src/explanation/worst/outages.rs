//! The longest period in which slots were down, the longest in which they took only reads, and evictions.

use rcsim_observe::Event;
use rcsim_observe::impact::{DownCause, DownPhase, Downtime, ShardDowntime};
use rcsim_observe::reason::SlotMark;
use rcsim_protocol::phrases::{agreeing, counted_with_commas};
use rcsim_protocol::{SLOT_COUNT, SlotSet};
use rcsim_report::ending::slots_in_words;
use rcsim_report::narration::named;
use rcsim_report::time::rounded;
use rcsim_runner::Harm;

use super::{Incident, SECOND_NS, Severity, row_lines};
use crate::node_states::RecordedRun;

/// Every manual failover pauses writes for a few ms, which is no harm. In ns.
const SHORTEST_REFUSAL_NS: u64 = SECOND_NS / 10;
/// Retries can bridge a shorter refusal, in ns.
const LONG_REFUSAL_NS: u64 = 2 * SECOND_NS;
/// A manual failover or a shutdown pauses writes for less than this by default, in ns.
const LONG_PAUSE_NS: u64 = 11 * SECOND_NS;

pub(super) fn incidents(run: RecordedRun<'_>) -> Vec<Incident> {
    [outage(run), refused_writes(run), evictions(run)].into_iter().flatten().collect()
}

fn outage(run: RecordedRun<'_>) -> Option<Incident> {
    let all = &run.summary.impact.downtimes;
    let worst = all.iter().max_by_key(|it| (!it.has_ended && it.length_ns() >= SECOND_NS, it.length_ns()))?;
    let timeout_ms =
        worst.shards[0].master.and_then(|it| run.states.at(it, worst.from_ns)).map(|it| it.node_timeout_ms);
    let failover_ns = timeout_ms.unwrap_or(0).saturating_add(1_000).saturating_mul(2_000_000);
    let severity = match worst.length_ns() {
        ..SECOND_NS if worst.has_ended => Severity::Hiccup,
        length_ns if worst.has_ended && length_ns <= failover_ns => Severity::Interruption,
        _ => Severity::Outage,
    };
    let period = match worst.has_ended {
        true => format!("for {} from {}", rounded(worst.length_ns()), run.time(worst.from_ns)),
        false => format!("from {} to the end", run.time(worst.from_ns)),
    };
    let among = if all.len() > 1 { format!(" (the worst of {} outages)", all.len()) } else { String::new() };
    let effect = format!("{} down {period}{among}", subject(worst));
    let incident =
        Incident::new(severity, worst.length_ns(), effect, Vec::from_iter(Harm::of_downtime(worst, false)));
    Some(incident.with(row_lines(&run, "blocked")))
}

/// `slots 0-5460 were`.
fn subject(downtime: &Downtime) -> String {
    // The other masters only follow with CLUSTERDOWN.
    let is_own = |shard: &&ShardDowntime| {
        shard.cause != DownCause::ClusterDown || shard.cause == downtime.shards[0].cause
    };
    let shards = || downtime.shards.iter().filter(is_own);
    let slots = shards().fold(SlotSet::empty(), |all, shard| all.union(&shard.slots));
    let is_throughout = |shard: &ShardDowntime| {
        let length_ns = shard.until_ns.unwrap_or(downtime.until_ns) - shard.from_ns;
        // Masters act in their own cron ticks.
        length_ns + (downtime.length_ns() / 20).min(SECOND_NS / 10) >= downtime.length_ns()
    };
    match slots.len() {
        _ if !shards().all(is_throughout) => "slots were".to_owned(),
        SLOT_COUNT => "all slots were".to_owned(),
        count => format!("{} {}", slots_in_words(&slots), agreeing(count.into(), "was", "were")),
    }
}

/// The longest period in which one master refused writes for one reason, while all slots took reads.
fn refused_writes(run: RecordedRun<'_>) -> Option<Incident> {
    use DownCause::{ClientPause, ClusterDown, DiskError, NoReplicas, OutOfMemory};
    let impact = &run.summary.impact;
    let with_reads_ns = |it: &DownPhase<'_>| {
        it.ns.end - it.ns.start - Downtime::time_within(&impact.downtimes, it.ns.clone())
    };
    let phases = impact
        .write_downtimes
        .iter()
        .flat_map(|it| it.shards.iter().rev().flat_map(|shard| shard.phases(it.until_ns)));
    let refusals = phases
        .filter(|it| matches!(it.cause, ClientPause | ClusterDown | DiskError | NoReplicas | OutOfMemory));
    let longest = refusals.max_by_key(with_reads_ns)?;
    let severity = match (with_reads_ns(&longest), longest.cause) {
        (..SHORTEST_REFUSAL_NS, _) => return None,
        (..SECOND_NS, _) => Severity::Hiccup,
        (..LONG_PAUSE_NS, ClientPause) | (..LONG_REFUSAL_NS, _) => Severity::Interruption,
        _ => Severity::Outage,
    };
    let DownPhase { slots, ref ns, .. } = longest;
    let period = match impact.is_still_without_writes() && ns.end == impact.write_downtimes.last()?.until_ns {
        true => format!("from {} to the end", run.time(ns.start)),
        false => format!("for {} from {}", rounded(ns.end - ns.start), run.time(ns.start)),
    };
    let were = agreeing(slots.len().into(), "was", "were");
    let effect = format!("{} {were} without writes {period}", slots_in_words(slots));
    let harm = Harm::of_outage(slots.clone(), None, ns.clone(), true);
    let incident = Incident::new(severity, with_reads_ns(&longest), effect, vec![harm]);
    Some(incident.with(row_lines(&run, "no writes").into_iter().skip(1)).with(row_lines(&run, "bus queue")))
}

fn evictions(run: RecordedRun<'_>) -> Option<Incident> {
    let evictions = run.summary.impact.evictions.as_ref()?;
    let master = *evictions.masters.first()?;
    let keys = counted_with_commas(evictions.count, "key");
    let effect = format!(
        "{} evicted {keys}, from {}",
        named(&evictions.masters, &run.names),
        run.time(evictions.first_ns)
    );
    let imports = |it: &Event| {
        matches!(
            it,
            Event::SlotOpened { mark: SlotMark::Importing, .. }
                | Event::SlotMigration { mark: SlotMark::Importing, .. }
        )
    };
    // A cache that only its clients fill is meant to evict.
    let limit = |at_ns| run.states.settings(master, at_ns).map(|it| it.maxmemory);
    let has_imported = run.first_at(master, 0..run.count_until(evictions.first_ns), imports).is_some();
    let severity = if limit(0) == limit(evictions.first_ns) && !has_imported {
        Severity::Disturbance
    } else {
        Severity::Stuck
    };
    let count = evictions.count;
    let incident =
        Incident::of_period(severity, evictions.first_ns..evictions.last_ns, effect, move |other| {
            other.impact.evictions.as_ref().is_some_and(|it| it.count * 3 >= count)
        });
    Some(incident.with(row_lines(&run, "evicted")))
}
