//! How a harm came about, from what the nodes recorded. Which entries it needs is for the experiments to say.

mod expectations;
mod refusals;

use std::ops::RangeInclusive;

use rcsim_observe::impact::{Downtime, HarmKind, SearchOutcome, ShardDowntime, TestedHarm};
use rcsim_observe::{Event, Finding, LossCause, Place};
use rcsim_protocol::SLOT_COUNT;
use rcsim_report::{attributions, reason_text};
use rcsim_runner::REPLY_ID;
use rcsim_scenario::Scenario;

use super::evidence;
use super::obstacles::Obstacles;
use crate::causality::ends_process;
use crate::node_states::RecordedRun;

/// The most obstacles to a failover that are told.
const OBSTACLES_SHOWN: usize = 3;
/// A replica that takes over within this time, in ns, has met no obstacle any more.
const ELECTION_NS: u64 = 1_500_000_000;

/// Adds the way in which each of these harms came about.
pub(crate) fn add_how(run: RecordedRun<'_>, scenario: &Scenario, harms: &mut [TestedHarm]) {
    let is_shown = |(index, harm): &(usize, &mut TestedHarm)| *index == 0 || !harm.factors.is_empty();
    for (_, harm) in harms.iter_mut().enumerate().filter(is_shown) {
        let at_ns = harm.at_ns;
        match harm.kind.clone() {
            HarmKind::LostWrites { owner, class, acknowledged_ns, .. } => {
                of_lost_writes(run, harm, owner, class, acknowledged_ns);
            }
            HarmKind::LostKeys { owner, .. } => {
                if !of_restart(run, harm, owner, 0) {
                    harm.how.extend(takeover(run, owner, 0..=at_ns).map(|it| format!("{it} without them")));
                }
            }
            HarmKind::Outage { master: Some(master), from_ns, .. } => {
                harm.how = of_outage(run, master, from_ns, at_ns)
            }
            HarmKind::Finding(id) => {
                // The harm of a limit on the whole run is later than its finding.
                let Some(finding) = run.summary.findings.iter().rfind(|it| it.id == id && it.at_ns <= at_ns)
                else {
                    continue;
                };
                harm.how = match rcsim_runner::expectation_of_finding(scenario, finding) {
                    Some(expected) => expectations::clauses(run, expected, finding.at_ns),
                    None if finding.id == REPLY_ID && harm.outcome == SearchOutcome::NeverMet => {
                        Vec::from_iter(expectations::before_reply(run, finding))
                    }
                    None => of_finding(run, finding),
                };
            }
            HarmKind::Outage { .. } | HarmKind::Event(_) | HarmKind::Other(_) => {}
        }
    }
}

fn of_lost_writes(
    run: RecordedRun<'_>,
    harm: &mut TestedHarm,
    owner: Place,
    class: LossCause,
    acknowledged_ns: RangeInclusive<u64>,
) {
    use LossCause::{AofPolicy, EmptySuccessor, FullResync, OldSnapshot, UnkeptFsync};
    let (first_ns, last_ns) = acknowledged_ns.into_inner();
    let is_of_restart = matches!(class, AofPolicy | EmptySuccessor | FullResync | OldSnapshot | UnkeptFsync);
    if is_of_restart && of_restart(run, harm, owner, first_ns) {
        return;
    }
    harm.how.push(match class {
        // The sentence of the class sounds like one late reply, but this lasts for as long as nobody tells the old master.
        LossCause::LastWords => {
            format!(
                "the old master and its successor both served the slots, and the successor kept them ({})",
                class.word()
            )
        }
        _ => format!("{} ({})", class.sentence(), class.word()),
    });
    let when = match harm.kind {
        HarmKind::LostWrites { count: 1, .. } => format!("it was acknowledged at {}", run.time(last_ns)),
        _ if first_ns / 1_000_000 == last_ns / 1_000_000 => {
            format!("they were acknowledged at {}", run.time(last_ns))
        }
        _ => format!("they were acknowledged from {} to {}", run.time(first_ns), run.time(last_ns)),
    };
    let takeover =
        takeover(run, owner, harm.at_ns..=harm.at_ns).or_else(|| takeover(run, owner, first_ns..=harm.at_ns));
    harm.how.push(takeover.map_or(when.clone(), |it| format!("{when}, and {it}")));
}

/// Tells of a master that has started again after `since_ns` without all its data. Returns `false` if it did not.
fn of_restart(run: RecordedRun<'_>, harm: &mut TestedHarm, master: Place, since_ns: u64) -> bool {
    let period = run.count_until(since_ns)..run.count_until(harm.at_ns);
    let begins = |it: &Event| matches!(it, Event::Started { .. } | Event::Promoted { .. });
    let Some(started) = run.last_at(master, period, begins) else { return false };
    if !matches!(run.records[started].event, Event::Started { .. }) {
        return false;
    }
    let life =
        started..run.first_at(master, started..run.records.len(), ends_process).unwrap_or(run.records.len());
    let loads = |it: &Event| matches!(it, Event::LoadingStarted { .. } | Event::DataLoaded { .. });
    let loaded = run.last_at(master, started..run.count_until(harm.at_ns), loads);
    let data = match loaded.map(|it| &run.records[it].event) {
        Some(Event::DataLoaded { keys: 1.., from, .. }) => {
            format!("with older data {}", reason_text::data_source(*from))
        }
        Some(Event::LoadingStarted { .. }) => return false,
        _ => "empty".to_owned(),
    };
    let name = run.names.place(master);
    let persistence = persistence(run, master, run.records[started].at_ns);
    harm.how.push(format!("the master {name} came back {data}{persistence}"));

    // A sync that ends in this life of the master has also begun in it, unless the replica was still loading.
    let snapshots = life.clone().filter(|it| run.records[*it].place == Some(master));
    let offsets = Vec::from_iter(snapshots.filter_map(|it| match run.records[it].event {
        Event::FullResync { offset } => Some(offset),
        _ => None,
    }));
    let copies = |index: &usize| {
        matches!(run.records[*index].event, Event::ReplicationUp { master: from, full: true, offset }
            if run.place_of(from) == Some(master) && offsets.contains(&offset))
    };
    if let Some(copy) = life.clone().find(copies).map(|it| &run.records[it])
        && let Some(replica) = copy.place
    {
        harm.how
            .push(format!("its replica {} then dropped its own data to copy it", run.names.place(replica)));
        if !harm.story.is_empty() && !harm.story.contains(copy) {
            harm.story.insert(harm.story.partition_point(|it| it.at_ns <= copy.at_ns), copy.clone());
        }
    }
    true
}

fn persistence(run: RecordedRun<'_>, place: Place, at_ns: u64) -> String {
    let Some(settings) = run.states.settings(place, at_ns) else { return String::new() };
    let name = if settings.appendonly { "appendfsync" } else { "appendonly" };
    format!(" ({name} {})", settings.get(name).unwrap_or_default())
}

/// The last promotion of a node in a period.
fn takeover(run: RecordedRun<'_>, winner: Place, period: RangeInclusive<u64>) -> Option<String> {
    let records = run.count_until(period.start().saturating_sub(1))..run.count_until(*period.end());
    let promotion = &run.records[run.last_at(winner, records, |it| matches!(it, Event::Promoted { .. }))?];
    let Event::Promoted { old_master: Some(old), .. } = promotion.event else { return None };
    let old = run.names.place(run.place_of(old)?);
    Some(format!("{} took over from {old} at {}", run.names.place(winner), run.time(promotion.at_ns)))
}

/// How far the failover of a master had come by `at_ns`, and what stood in its way.
fn of_outage<'a>(run: RecordedRun<'a>, master: Place, from_ns: u64, at_ns: u64) -> Vec<String> {
    let name = run.names.place(master);
    let is_meant = |it: &&ShardDowntime| it.master == Some(master) && it.from_ns == from_ns;
    let find = |all: &'a [Downtime]| {
        all.iter().find_map(|outage| Some((outage, outage.shards.iter().find(is_meant)?)))
    };
    let of_writes = find(&run.summary.impact.write_downtimes);
    // A quick failover does not explain why the new master then refuses writes for long.
    let is_most_of_it = |(_, shard): &(&Downtime, &ShardDowntime)| {
        of_writes.is_none()
            || shard.until_ns.is_none_or(|until_ns| at_ns.saturating_sub(until_ns) <= until_ns - from_ns)
    };
    let Some((outage, shard)) = find(&run.summary.impact.downtimes).filter(is_most_of_it) else {
        return of_writes.map(|(outage, shard)| refusals::clauses(run, outage, shard)).unwrap_or_default();
    };
    let during = &run.records[run.count_until(from_ns)..run.count_until(shard.until_ns.unwrap_or(u64::MAX))];
    let is_master = |node| run.place_of(node) == Some(master);
    let marked =
        during.iter().find(|it| matches!(it.event, Event::Fail { subject, .. } if is_master(subject)));
    let promoted = during
        .iter()
        .find(|it| matches!(it.event, Event::Promoted { old_master: Some(old), .. } if is_master(old)));

    let mut clauses = vec![rcsim_report::answer::shard_in_words(shard, &run)];
    if outage.all_slots_ns > 0 && shard.slots.len() < SLOT_COUNT {
        let length = rcsim_report::time::rounded(outage.all_slots_ns);
        clauses.push(format!("for {length} of this outage, all other slots were down too"));
    }
    if let Some(marked) = marked {
        let timeout = marked.place.and_then(|it| run.states.at(it, marked.at_ns)).map(|it| {
            format!(
                " (cluster-node-timeout {})",
                rcsim_report::time::length(it.node_timeout_ms.saturating_mul(1_000_000))
            )
        });
        clauses.push(format!(
            "{name} was marked FAIL at {}{}",
            run.time(marked.at_ns),
            timeout.unwrap_or_default()
        ));
    }
    // A failover that succeeded in the end is examined shortly before its last election.
    let examined_ns =
        promoted.map_or(at_ns.saturating_sub(1), |it| at_ns.min(it.at_ns.saturating_sub(ELECTION_NS)));
    let is_overdue = marked.is_some_and(|it| it.at_ns < examined_ns) || promoted.is_none();
    if is_overdue && shard.cause.calls_for_failover() {
        let is_replica = |place: &Place| {
            let state = run.states.at(*place, examined_ns).filter(|it| !it.is_master);
            state.and_then(|it| it.master).is_some_and(is_master)
        };
        let replicas = Vec::from_iter((0..run.nodes.len() as u32).map(Place).filter(is_replica));
        let obstacles = Obstacles::since(run, &replicas, from_ns, examined_ns).clauses();
        clauses.extend(obstacles.into_iter().take(OBSTACLES_SHOWN));
        clauses.extend((replicas.is_empty() && promoted.is_none()).then(|| format!("{name} had no replica")));
    }
    clauses.extend(promoted.and_then(|it| takeover(run, it.place?, it.at_ns..=it.at_ns)));
    clauses
}

/// The obstacles behind a missing failover, or else the event by which a known weakness was recognised.
fn of_finding(run: RecordedRun<'_>, finding: &Finding) -> Vec<String> {
    let mut clauses = evidence::obstacles(run, finding);
    clauses.truncate(OBSTACLES_SHOWN);
    if clauses.is_empty() {
        clauses.extend(finding.attribution.as_ref().map(|it| attributions::in_words(&run, &it.cause)));
    }
    clauses
}
