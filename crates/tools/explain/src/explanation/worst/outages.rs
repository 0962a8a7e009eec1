//! The longest period in which slots were down, and evictions.

use std::cmp::Reverse;

use rcsim_observe::impact::{DownCause, Downtime, ShardDowntime};
use rcsim_observe::reason::{FailCleared, SlotMark, StateCause};
use rcsim_observe::{Event, Place};
use rcsim_protocol::phrases::{agreeing, counted_with_commas, with_commas};
use rcsim_protocol::{SLOT_COUNT, SharedSort, SlotSet};
use rcsim_report::blocks::BlockGroup;
use rcsim_report::ending::slots_in_words;
use rcsim_report::time::rounded;

use super::quotes::{self, settings};
use super::takeover::Vacancy;
use super::{Cause, Incident, Measure, SECOND_NS, Severity, refusals, refused_writes, silence};
use crate::causality::{Execution, stops_process};
use crate::node_states::RecordedRun;

/// The most further shards of one outage whose causes are searched.
const SHARDS_EXAMINED: usize = 2;

pub(super) fn incidents(run: RecordedRun<'_>) -> Vec<Incident> {
    [outage(run), refused_writes::incident(run), evictions(run)].into_iter().flatten().collect()
}

fn outage(run: RecordedRun<'_>) -> Option<Incident> {
    let all = &run.summary.impact.downtimes;
    let worst = all.iter().max_by_key(|it| (!it.has_ended && it.length_ns() >= SECOND_NS, it.length_ns()))?;
    let mut incident = of_downtime(run, worst)?;
    if all.len() > 1 {
        incident.effect += &format!(" (the worst of {} outages)", all.len());
    }
    Some(incident)
}

/// The outage that was going on at a time.
pub(super) fn at(run: RecordedRun<'_>, at_ns: u64) -> Option<Incident> {
    let all = &run.summary.impact.downtimes;
    of_downtime(run, all.iter().find(|it| (it.from_ns..=it.until_ns).contains(&at_ns))?)
}

/// The outage after the fault that cost the most requests, with the cause of the next one. `None` if that fault had none.
pub(super) fn costliest(run: RecordedRun<'_>) -> Option<Incident> {
    let impact = &run.summary.impact;
    let mut faults = Vec::from_iter(impact.faults.iter().filter(|fault| fault.not_served > 0));
    faults.shared_sort_by_key(|fault| Reverse(fault.not_served));
    let mut incidents = faults.into_iter().map(|fault| {
        let overlap_ns =
            |it: &Downtime| it.until_ns.min(fault.until_ns).saturating_sub(it.from_ns.max(fault.from_ns));
        let downtime =
            impact.downtimes.iter().filter(|it| overlap_ns(it) > 0).max_by_key(|it| overlap_ns(it))?;
        let mut incident = of_downtime(run, downtime)?;
        let all = impact.requests.not_served();
        if fault.not_served < all {
            let share =
                format!("{} of the {} unserved requests", with_commas(fault.not_served), with_commas(all));
            let text =
                format!("{share} were due from {} to {}", run.time(fault.from_ns), run.time(fault.until_ns));
            incident.duration =
                Some(incident.duration.unwrap_or_default().join("; ", Some(Cause::new(text, []))));
        }
        Some(incident)
    });
    let mut first = incidents.next()??;
    if let Some(next) = incidents.next().flatten().filter(|next| !next.is_same(&first)) {
        let cause = next.causes.first().cloned().unwrap_or_default().join("; ", next.duration);
        first.causes.insert(first.causes.len().min(1), cause);
    }
    Some(first)
}

fn of_downtime(run: RecordedRun<'_>, downtime: &Downtime) -> Option<Incident> {
    // The other masters only follow with CLUSTERDOWN.
    let is_own = |shard: &&ShardDowntime| {
        shard.cause != DownCause::ClusterDown || shard.cause == downtime.shards[0].cause
    };
    let shards: Vec<&ShardDowntime> = downtime.shards.iter().filter(is_own).collect();
    let last = *shards.iter().rev().max_by_key(|shard| recovery_ns(downtime, shard))?;
    let whole =
        vacancy(run, last).map(|it| Vacancy { from_ns: downtime.from_ns, until_ns: downtime.until_ns, ..it });
    let severity = match downtime.length_ns() {
        ..SECOND_NS if downtime.has_ended => Severity::Hiccup,
        _ if downtime.has_ended && whole.is_some_and(Vacancy::is_short) => Severity::Interruption,
        _ => Severity::Outage,
    };
    let effect = format!("{} down {}", subject(downtime, &shards), period(run, downtime));
    let mut incident = Incident::new(
        severity,
        downtime.from_ns,
        downtime.until_ns,
        effect,
        measure(downtime, &shards, false),
    );
    incident.places = downtime.shards.iter().filter_map(|shard| shard.master).collect();
    // All masters that answer CLUSTERDOWN tell much the same.
    let others = shards[1..]
        .iter()
        .take(SHARDS_EXAMINED)
        .chain([&last])
        .filter(|it| it.cause != DownCause::ClusterDown);
    incident.causes.extend(shards[..1].iter().chain(others).filter_map(|shard| trigger(run, shard)));
    let aftermath = if severity == Severity::Outage { aftermath(run, downtime, last) } else { None };
    incident.duration = aftermath.or_else(|| duration(run, last));
    incident.causes.extend(if severity == Severity::Outage {
        later_cause(run, downtime, last)
    } else {
        None
    });
    incident.details.extend(spread(run, downtime));
    incident.details.extend(final_heal(run, &incident));
    Some(incident)
}

fn evictions(run: RecordedRun<'_>) -> Option<Incident> {
    let evictions = run.summary.impact.evictions.as_ref()?;
    let master = run.records.iter().find(|it| matches!(it.event, Event::KeyEvicted { .. }))?.place?;
    let masters = quotes::few_nodes(run, &evictions.masters);
    let keys = counted_with_commas(evictions.count, "key");
    let effect = format!("{masters} evicted {keys}, from {}", run.time(evictions.first_ns));
    let imports = |it: &Event| {
        matches!(
            it,
            Event::SlotOpened { mark: SlotMark::Importing, .. }
                | Event::SlotMigration { mark: SlotMark::Importing, .. }
        )
    };
    let arrival = run.first_at(master, 0..run.count_until(evictions.first_ns), imports);
    let imported = arrival.map(|it| {
        Cause::new(
            format!(
                "{} began to import slots at {}",
                run.names.place(master),
                run.time(run.records[it].at_ns)
            ),
            [it],
        )
    });
    let causes = vec![refusals::over_maxmemory(run, master, evictions.first_ns).join("; ", imported)];
    // A cache that only its clients fill is meant to evict.
    let limit = |at_ns| run.states.settings(master, at_ns).map(|it| it.maxmemory);
    let severity = if limit(0) == limit(evictions.first_ns) && arrival.is_none() {
        Severity::Disturbance
    } else {
        Severity::Stuck
    };
    Some(Incident {
        causes,
        ..Incident::new(severity, evictions.first_ns, evictions.last_ns, effect, Measure::EvictedKeys)
    })
}

pub(super) fn measure(
    downtime: &Downtime,
    shards: &[&ShardDowntime],
    counts_refused_writes: bool,
) -> Measure {
    let slots = shards.iter().fold(SlotSet::empty(), |all, shard| all.union(&shard.slots));
    Measure::Down { slots, period: downtime.from_ns..downtime.until_ns, counts_refused_writes }
}

/// `slots 0-5460 were`.
pub(super) fn subject(downtime: &Downtime, shards: &[&ShardDowntime]) -> String {
    let slots = shards.iter().fold(SlotSet::empty(), |all, shard| all.union(&shard.slots));
    let is_throughout = |shard: &&ShardDowntime| {
        let length_ns = shard.until_ns.unwrap_or(downtime.until_ns) - shard.from_ns;
        // Masters act in their own cron ticks.
        length_ns + (downtime.length_ns() / 20).min(SECOND_NS / 10) >= downtime.length_ns()
    };
    match slots.len() {
        _ if !shards.iter().all(is_throughout) => "slots were".to_owned(),
        SLOT_COUNT => "all slots were".to_owned(),
        count => format!("{} {}", slots_in_words(&slots), agreeing(count.into(), "was", "were")),
    }
}

pub(super) fn period(run: RecordedRun<'_>, downtime: &Downtime) -> String {
    match downtime.has_ended {
        true => format!("for {} from {}", rounded(downtime.length_ns()), run.time(downtime.from_ns)),
        false => format!("from {} to the end", run.time(downtime.from_ns)),
    }
}

fn vacancy<'a>(run: RecordedRun<'a>, shard: &ShardDowntime) -> Option<Vacancy<'a>> {
    Some(Vacancy {
        run,
        master: shard.master?,
        from_ns: shard.from_ns,
        until_ns: shard.until_ns.unwrap_or(run.sim_ns),
    })
}

/// Why a master stopped serving.
fn trigger(run: RecordedRun<'_>, shard: &ShardDowntime) -> Option<Cause> {
    let Some(vacancy) = vacancy(run, shard) else {
        return Some(Cause::new("the cluster started without a serving master for them".to_owned(), []));
    };
    // A server binary shows only with BUSY that a script has blocked it.
    let is_script = shard.cause == DownCause::Blocked && shard.last_cause().1 == DownCause::BusyScript;
    why_unserved(vacancy, if is_script { DownCause::BusyScript } else { shard.cause })
}

pub(super) fn why_unserved(vacancy: Vacancy<'_>, cause: DownCause) -> Option<Cause> {
    let Vacancy { run, master, from_ns, until_ns } = vacancy;
    match cause {
        DownCause::Loading => silence::loading(run, master, from_ns)
            .or_else(|| Some(Cause::new(format!("{} answered LOADING", run.names.place(master)), []))),
        DownCause::ClientPause => refusals::client_pause(vacancy),
        DownCause::NoReplicas => Some(refusals::no_replicas(run, master, from_ns)),
        DownCause::DiskError => refusals::disk_error(run, master, from_ns),
        DownCause::OutOfMemory => Some(refusals::over_maxmemory(run, master, from_ns)),
        DownCause::ProcessDown | DownCause::Paused => {
            let stop = run.last_at(master, 0..run.count_until(from_ns), stops_process)?;
            Some(silence::of_stop(run, master, stop))
        }
        DownCause::BusyScript => {
            Some(Cause::new(format!("{} was blocked by a script", run.names.place(master)), []))
        }
        DownCause::Blocked => BlockGroup::largest(&run, &|it| it == master, from_ns..=until_ns)
            .map(|it| silence::blocked(run, &it)),
        DownCause::CutOff => {
            Execution::active(run, from_ns..=from_ns, &|it| it.kind.is_network_fault() && it.hits(master))
                .map(Execution::cause)
        }
        DownCause::ClusterDown => refusals::cluster_down(run, master, from_ns),
        DownCause::GaveUp | DownCause::FromStart => gave_up(run, master, from_ns),
    }
}

fn gave_up(run: RecordedRun<'_>, master: Place, at_ns: u64) -> Option<Cause> {
    let loses = |event: &Event| matches!(event, Event::SlotsMoved { .. } | Event::Reconfigured { .. });
    let lost = run.last_at(master, 0..run.count_until(at_ns), loses)?;
    let text = format!("{} gave up slots that no other master served", run.names.place(master));
    Some(Cause::new(text, [lost]))
}

fn duration(run: RecordedRun<'_>, shard: &ShardDowntime) -> Option<Cause> {
    let vacancy = vacancy(run, shard)?;
    match shard.cause {
        DownCause::GaveUp | DownCause::FromStart => None,
        DownCause::ClusterDown => {
            let promotion = vacancy.promotion()?;
            Some(Cause::new(
                format!("later {} took over", run.names.place(run.records[promotion].place?)),
                [promotion],
            ))
        }
        DownCause::ClientPause => vacancy.unsuspected(),
        _ if shard.last_cause().1 == DownCause::BusyScript && vacancy.promotion().is_none() => {
            let threshold = settings(run, vacancy.master, shard.from_ns, &["busy-reply-threshold"]);
            let text = format!("{} answered BUSY{threshold}", run.names.place(vacancy.master));
            Some(Cause::new(text, []).join("; ", vacancy.unsuspected()))
        }
        _ => vacancy.explain(),
    }
}

/// What kept a shard down for most of the outage, if that was not what took it down.
fn later_cause(run: RecordedRun<'_>, downtime: &Downtime, shard: &ShardDowntime) -> Option<Cause> {
    let phase = shard
        .phases(downtime.until_ns)
        .skip(1)
        .find(|it| it.ns.end - it.ns.start > downtime.length_ns() / 2)?;
    why_unserved(
        Vacancy { run, master: phase.master?, from_ns: phase.ns.start, until_ns: phase.ns.end },
        phase.cause,
    )
}

/// When a shard had a working master again, even if that one still answered CLUSTERDOWN.
fn recovery_ns(downtime: &Downtime, shard: &ShardDowntime) -> u64 {
    let failed = shard.phases(downtime.until_ns).filter(|phase| phase.cause != DownCause::ClusterDown).last();
    failed.map_or(shard.until_ns.unwrap_or(downtime.until_ns), |phase| phase.ns.end)
}

/// Why other masters answered CLUSTERDOWN for most of the outage, after the failed shards had recovered.
fn aftermath(run: RecordedRun<'_>, downtime: &Downtime, last_failed: &ShardDowntime) -> Option<Cause> {
    let recovered_ns = Some(recovery_ns(downtime, last_failed))
        .filter(|until_ns| *until_ns < downtime.from_ns.midpoint(downtime.until_ns))?;
    let master = downtime.shards.iter().max_by_key(|shard| shard.until_ns.unwrap_or(u64::MAX))?.master?;
    let expires =
        |event: &Event| matches!(event, Event::FailCleared { why: FailCleared::NobodyServesItsSlots, .. });
    let cleared =
        run.last_at(master, run.count_until(recovered_ns)..run.count_until(downtime.until_ns), expires);
    let timeout = settings(run, master, recovered_ns, &["cluster-node-timeout"]);
    let flag =
        cleared.map(|it| Cause::new(format!("FAIL stays for at least 2 node timeouts{timeout}"), [it]));
    Some(refusals::cluster_down(run, master, recovered_ns.midpoint(downtime.until_ns))?.join("; ", flag))
}

/// Why masters that had not failed refused requests too.
fn spread(run: RecordedRun<'_>, downtime: &Downtime) -> Option<String> {
    let follows = |shard: &&ShardDowntime| {
        shard.cause == DownCause::ClusterDown && shard.cause != downtime.shards[0].cause
    };
    let shard = downtime.shards.iter().find(follows)?;
    if downtime.all_slots_ns == 0 {
        return None;
    }
    let master = shard.master?;
    let failed =
        run.last_at(master, 0..run.count_until(shard.from_ns), |it| matches!(it, Event::StateFail { .. }))?;
    let reason = match run.records[failed].event {
        Event::StateFail { cause: StateCause::Minority { .. } } => " without a majority".to_owned(),
        _ => settings(run, master, shard.from_ns, &["cluster-require-full-coverage"]),
    };
    Some(format!(
        "all slots were down for {}: the other masters answered CLUSTERDOWN{reason}",
        rounded(downtime.all_slots_ns)
    ))
}

/// That rcsim ended the fault behind an incident.
pub(super) fn final_heal(run: RecordedRun<'_>, incident: &Incident) -> Option<String> {
    let impact = &run.summary.impact;
    let healed_ns = impact.healed_ns.filter(|healed_ns| *healed_ns <= incident.until_ns)?;
    let mut entries = incident.evidence().into_iter().filter_map(|record| Execution::of(run, record));
    let entry = entries.find(|it| impact.healed_faults.contains(&(it.number as usize)))?;
    Some(format!("{} lasted until rcsim itself ended it at {}", entry.ledger.id, run.time(healed_ns)))
}
