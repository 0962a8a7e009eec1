//! The periods in which slots took only reads.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rcsim_observe::impact::{DownCause, DownPhase, Downtime, ShardDowntime};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::agreeing;
use rcsim_report::ending::slots_in_words;
use rcsim_report::time::rounded;

use super::outages::{final_heal, measure, period, subject, why_unserved};
use super::takeover::Vacancy;
use super::{Cause, Incident, Measure, SECOND_NS, Severity};
use crate::node_states::RecordedRun;

/// Every manual failover pauses writes for a few ms, which is no harm. In ns.
const SHORTEST_REFUSAL_NS: u64 = SECOND_NS / 10;
/// Retries can bridge a shorter refusal, in ns.
const LONG_REFUSAL_NS: u64 = 2 * SECOND_NS;
/// A manual failover or a shutdown pauses writes for less than this by default, in ns.
const LONG_PAUSE_NS: u64 = 11 * SECOND_NS;

/// A period in which one master refused writes for one reason.
struct Refusal<'a> {
    downtime: &'a Downtime,
    phase: DownPhase<'a>,
    /// The part of it in which all slots took reads.
    with_reads_ns: u64,
}

/// The longest refusal for the reason that stopped writes for the longest time in all, with the other reasons after it.
pub(super) fn incident(run: RecordedRun<'_>) -> Option<Incident> {
    let reasons = by_reason(run);
    let alike = reasons.first()?;
    let refusal = longest(alike)?;
    let severity = match (refusal.with_reads_ns, refusal.phase.cause) {
        (..SECOND_NS, _) => Severity::Hiccup,
        (..LONG_PAUSE_NS, DownCause::ClientPause) | (..LONG_REFUSAL_NS, _) => Severity::Interruption,
        _ => Severity::Outage,
    };
    let shares_period = |other: &&Refusal<'_>| std::ptr::eq(other.downtime, refusal.downtime);
    let has_one_cause = reasons.iter().flatten().filter(shares_period).all(|it| it.coincides_with(refusal));
    let mut incident = match has_one_cause {
        true => refusal.of_whole_period(run, severity),
        false => refusal.of_own_slots(run, severity),
    };
    incident.causes.extend(reasons.iter().filter_map(|alike| cause(run, alike)));
    if refusal.phase.cause == DownCause::DiskError {
        incident.duration = refusal.vacancy(run)?.unsuspected();
    }
    incident.details.extend(final_heal(run, &incident));
    Some(incident)
}

/// The refusals in groups with the same reason, the longest sum first.
fn by_reason(run: RecordedRun<'_>) -> Vec<Vec<Refusal<'_>>> {
    use DownCause::{ClientPause, ClusterDown, DiskError, NoReplicas, OutOfMemory};
    let impact = &run.summary.impact;
    let mut groups: BTreeMap<DownCause, Vec<Refusal<'_>>> = BTreeMap::new();
    for downtime in &impact.write_downtimes {
        for phase in downtime.shards.iter().rev().flat_map(|shard| shard.phases(downtime.until_ns)) {
            let without_reads_ns = Downtime::time_within(&impact.downtimes, phase.ns.clone());
            let with_reads_ns = phase.ns.end - phase.ns.start - without_reads_ns;
            let refuses =
                matches!(phase.cause, ClientPause | ClusterDown | DiskError | NoReplicas | OutOfMemory);
            if refuses && with_reads_ns >= SHORTEST_REFUSAL_NS && phase.master.is_some() {
                groups.entry(phase.cause).or_default().push(Refusal { downtime, phase, with_reads_ns });
            }
        }
    }
    let mut groups = Vec::from_iter(groups.into_values());
    groups.shared_sort_by_key(|group| Reverse(group.iter().map(|it| it.with_reads_ns).sum::<u64>()));
    groups
}

fn longest<'a>(refusals: &'a [Refusal<'a>]) -> Option<&'a Refusal<'a>> {
    refusals.iter().max_by_key(|it| it.with_reads_ns)
}

/// The cause of the longest of these refusals, which says so if there are others.
fn cause(run: RecordedRun<'_>, alike: &[Refusal<'_>]) -> Option<Cause> {
    let refusal = longest(alike)?;
    let cause = why_unserved(refusal.vacancy(run)?, refusal.phase.cause)?;
    if alike.iter().all(|it| it.coincides_with(refusal)) {
        return Some(cause);
    }
    let text = format!("this was the longest of {} such refusals", alike.len());
    Some(cause.join("; ", Some(Cause::new(text, []))))
}

impl Refusal<'_> {
    /// Whether both have the same reason and begin at about the same time, as after a fault of several masters.
    fn coincides_with(&self, other: &Refusal<'_>) -> bool {
        self.phase.cause == other.phase.cause
            && self.phase.ns.start.abs_diff(other.phase.ns.start) < SECOND_NS
    }

    fn vacancy<'a>(&self, run: RecordedRun<'a>) -> Option<Vacancy<'a>> {
        let phase = &self.phase;
        Some(Vacancy { run, master: phase.master?, from_ns: phase.ns.start, until_ns: phase.ns.end })
    }

    fn of_whole_period(&self, run: RecordedRun<'_>, severity: Severity) -> Incident {
        let downtime = self.downtime;
        let refuses =
            |shard: &&ShardDowntime| shard.phases(downtime.until_ns).any(|it| it.cause == self.phase.cause);
        let shards = Vec::from_iter(downtime.shards.iter().filter(refuses));
        let effect = format!("{} without writes {}", subject(downtime, &shards), period(run, downtime));
        let from_ns = downtime.until_ns - self.with_reads_ns;
        Incident::new(severity, from_ns, downtime.until_ns, effect, measure(downtime, &shards, true))
    }

    /// For a period that has several causes, of which this refusal is only one.
    fn of_own_slots(&self, run: RecordedRun<'_>, severity: Severity) -> Incident {
        let DownPhase { slots, ref ns, .. } = self.phase;
        let length = match !self.downtime.has_ended && ns.end == self.downtime.until_ns {
            true => format!("from {} to the end", run.time(ns.start)),
            false => format!("for {} from {}", rounded(ns.end - ns.start), run.time(ns.start)),
        };
        let were = agreeing(slots.len().into(), "was", "were");
        let effect = format!("{} {were} without writes {length}", slots_in_words(slots));
        let measure = Measure::Down { slots: slots.clone(), period: ns.clone(), counts_refused_writes: true };
        Incident::new(severity, ns.start, ns.end, effect, measure)
    }
}
