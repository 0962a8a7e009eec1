//! Lost keys and writes: how their slots came to a master without them. `lost_writes` adds the details of all groups.

use std::ops::Range;

use litemap::LiteMap;
use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{ActionKind, Event, Loss, LossCause, Place, Record};
use rcsim_protocol::phrases::with_commas;
use rcsim_report::answer::lost_data_clause;
use rcsim_report::ending::slots_in_words;
use rcsim_report::reason_text;
use rcsim_report::time::rounded;
use rcsim_report::verdict::lost_writes_in_words;

use super::quotes::{self, settings};
use super::takeover::Vacancy;
use super::{Cause, Incident, Measure, Severity, links, nodes, silence};
use crate::causality::{Execution, Silence, down, ends_process};
use crate::explanation::lost_writes::{self, LossGroup};
use crate::explanation::measure::ExplainedLoss;
use crate::explanation::mechanism::Link;
use crate::node_states::RecordedRun;

/// Lost writes by their cause and the node that acknowledged them.
type LossGroups<'a> = LiteMap<(LossCause, Option<Place>), Vec<&'a Loss>>;

/// The lost keys of the data set, with the cause of the largest loss.
pub(super) fn of_keys(run: RecordedRun<'_>) -> Option<Incident> {
    let impact = &run.summary.impact;
    let loss = impact.data_losses.iter().rev().max_by_key(|it| it.count.keys)?;
    let master = loss.master;
    let at_ns = loss.at_ns;
    let name = run.names.place(loss.master);
    let moment = run.count_until(at_ns.saturating_sub(1))..run.count_until(at_ns);
    let began = run.last_at(master, moment.clone(), |it| {
        matches!(it, Event::Promoted { .. } | Event::Started { .. } | Event::DataLoaded { .. })
    });
    let stop = links::master_of(run, master, at_ns.saturating_sub(1)).and_then(|old| {
        let stop = run.last_at(old, 0..moment.end, ends_process)?;
        Silence::of(run, old, "", at_ns..=at_ns).is_some().then_some(stop)
    });
    let held_ns = stop.map_or(at_ns, |it| run.records[it].at_ns).saturating_sub(1);
    let moved = moment
        .clone()
        .rfind(|it| matches!(run.records[*it].event, Event::SlotsMoved { .. } | Event::SlotClosed { .. }));
    let cause = match began {
        _ if loss.is_unserved => no_copy(run, master, at_ns),
        Some(began) if matches!(run.records[began].event, Event::Promoted { .. }) => {
            takeover(run, began, held_ns)
        }
        Some(_) => origin(run, master, 0..moment.end, held_ns),
        None => flush(run, master, moment),
    };
    let missing = format!(
        "at {} {name} was the master of {} without {} of them",
        run.time(at_ns),
        slots_in_words(&loss.slots),
        with_commas(loss.count.keys)
    );
    let effect = lost_data_clause(impact.lost_data())?;
    Some(Incident {
        places: vec![master],
        causes: cause.or_else(|| moved.map(|it| Cause::new(missing, [it]))).into_iter().collect(),
        records: began.into_iter().collect(),
        ..Incident::new(Severity::DataLoss, at_ns, at_ns, effect, Measure::LostKeys)
    })
}

/// The lost writes, with the cause of the largest group among those that count.
pub(super) fn of_writes<'a>(
    run: RecordedRun<'a>,
    all: &'a [Loss],
    counts: &dyn Fn(&Loss) -> bool,
) -> Option<Incident> {
    let mut groups: LossGroups<'_> = LiteMap::new();
    for loss in all.iter().filter(|loss| counts(loss)) {
        groups.entry((loss.cause, loss.acknowledged_by)).or_default().push(loss);
    }
    let losses = groups.values().max_by_key(|losses| losses.len())?;
    let first = losses[0];
    let last = losses[losses.len() - 1];
    let is_usual = all.iter().all(|loss| loss.cause == LossCause::ReplicationWindow);
    let severity = if is_usual { Severity::LastWrites } else { Severity::Loss };
    let effect = lost_writes_in_words(all.len() as u64)?;
    let evidence = lost_writes::of(run, all.iter(), Some(last.cause));
    let mut others: Vec<LossGroup<'_>> = groups.values().map(|losses| LossGroup::of(run, losses)).collect();
    let (main, count) = explain_with_alike(LossGroup { run, first, last }, &mut others);
    let is_part = count < all.len();
    let mut causes = vec![if is_part { with_share(run, main, count) } else { main }];
    if let Some(next) = others.iter().copied().max_by_key(|group| size(*group)) {
        let (cause, count) = explain_with_alike(next, &mut others);
        causes.push(with_share(run, cause, count));
    }
    let explained = ExplainedLoss { cause: last.cause, acknowledged_by: last.acknowledged_by, is_part };
    Some(Incident {
        places: last.acknowledged_by.into_iter().chain([last.owner]).collect(),
        causes,
        details: evidence.remarks,
        records: evidence.records,
        ..Incident::new(
            severity,
            first.acknowledged_ns,
            last.noticed_ns,
            effect,
            Measure::LostWrites(explained),
        )
    })
}

/// The cause of a group, and the number of writes that it explains. Those include the groups that the same entries have
/// lost in the same way, which are removed from `groups`.
fn explain_with_alike<'a>(group: LossGroup<'a>, groups: &mut Vec<LossGroup<'a>>) -> (Cause, usize) {
    let example = group.last;
    let class = || Cause::new(format!("{} ({})", example.cause.sentence(), example.cause.word()), []);
    let main = cause(group).unwrap_or_else(class);
    let explained =
        ExplainedLoss { cause: example.cause, acknowledged_by: example.acknowledged_by, is_part: true };
    let is_alike = |other: &mut LossGroup<'_>| {
        explained.includes(other.last)
            || explained.has_class_of(other.last)
                && cause(*other).unwrap_or_default().entries().eq(main.entries())
    };
    let count = groups.extract_if(.., is_alike).map(size).sum();
    (main, count)
}

/// The number of writes with the cause and the node of a group.
fn size(group: LossGroup<'_>) -> usize {
    let is_member =
        |loss: &&Loss| loss.cause == group.last.cause && loss.acknowledged_by == group.last.acknowledged_by;
    group.run.losses.iter().filter(is_member).count()
}

fn with_share(run: RecordedRun<'_>, cause: Cause, count: usize) -> Cause {
    let all = with_commas(run.losses.len() as u64);
    let text = format!("this explains {} of the {all} lost writes", with_commas(count as u64));
    cause.join("; ", Some(Cause::new(text, [])))
}

fn cause(group: LossGroup<'_>) -> Option<Cause> {
    use LossCause as C;
    let LossGroup { run, first, last } = group;
    let acker = last.acknowledged_by?;
    let at_ns = last.acknowledged_ns;
    match last.cause {
        C::IsolatedMaster | C::LastWords => {
            let promotion = group.promotion(acker)?;
            let limits = settings(run, acker, at_ns, &["cluster-node-timeout", "min-replicas-to-write"]);
            let name = run.names.place(acker);
            let winner = run.names.place(run.records[promotion].place?);
            let time = (at_ns > first.acknowledged_ns)
                .then(|| format!(" for {}", rounded(at_ns - first.acknowledged_ns)));
            let time = time.unwrap_or_default();
            let replaced_ns = run.records[promotion].at_ns;
            let text = match replaced_ns < first.acknowledged_ns {
                true => format!(
                    "{winner} replaced {name} at {}, yet {name} acknowledged writes{time} from {}",
                    run.time(replaced_ns),
                    run.time(first.acknowledged_ns)
                ),
                false => format!("{name} still took writes{time}{limits}, and {winner} replaced it"),
            };
            Some(
                Cause::new(text, [promotion])
                    .telling(Link::WritesOfReplacedMaster)
                    .after(why_replaced(run, promotion)),
            )
        }
        C::ReplicationWindow | C::StaleSuccessor | C::ForeignSuccessor | C::ForcedFailover => {
            takeover(run, group.promotion(acker)?, at_ns)
        }
        C::EmptySuccessor | C::OldSnapshot | C::AofPolicy | C::FullResync => {
            origin(run, last.owner, group.afterwards(), at_ns)
        }
        C::NoCopyLeft => no_copy(run, last.owner, last.noticed_ns),
        C::Deleted => flush(run, acker, group.afterwards()),
        _ => None,
    }
}

/// The last promotion or start among these records that gave a master its data. The lost data existed at `held_ns`.
fn origin(run: RecordedRun<'_>, master: Place, records: Range<usize>, held_ns: u64) -> Option<Cause> {
    let last = run.last_at(master, records.clone(), |it| {
        matches!(it, Event::Promoted { .. } | Event::Started { .. })
    })?;
    let Event::Promoted { old_master, .. } = run.records[last].event else {
        return restart(run, master, last, held_ns);
    };
    // A replica may have copied the loss from its master.
    let old = run.place_of(old_master?)?;
    let copied = snapshot(run, master, records.start..last)
        .and_then(|taken| origin(run, old, records.start..taken, held_ns));
    copied.or_else(|| takeover(run, last, held_ns))
}

/// The record at which its master took the snapshot of a replica's last full sync among these records.
fn snapshot(run: RecordedRun<'_>, replica: Place, records: Range<usize>) -> Option<usize> {
    let synced = run.last_at(replica, records, |it| matches!(it, Event::ReplicationUp { .. }))?;
    let Event::ReplicationUp { master, full: true, offset } = run.records[synced].event else { return None };
    run.last_at(run.place_of(master)?, 0..synced, |it| *it == Event::FullResync { offset })
}

/// A replica was promoted without data that its master had at `held_ns`.
fn takeover(run: RecordedRun<'_>, promotion: usize, held_ns: u64) -> Option<Cause> {
    let record = &run.records[promotion];
    let Record { place: Some(winner), event: Event::Promoted { old_master: Some(old), cause, .. }, at_ns } =
        *record
    else {
        return None;
    };
    let old = run.place_of(old)?;
    let since = run.count_until(held_ns)..promotion;
    let taken = snapshot(run, winner, since.clone()).filter(|it| {
        run.states
            .offsets(record)
            .is_some_and(|at| run.records[*it].event == Event::FullResync { offset: at.own })
    });
    let data = match taken {
        _ if run.states.offsets(record).is_some_and(|it| it.is_empty) => "with no keys".to_owned(),
        Some(taken) => format!("with the snapshot of {}", run.time(run.records[taken].at_ns)),
        None => "without the last writes".to_owned(),
    };
    let started = run.last_at(winner, since, |it| matches!(it, Event::Started { .. }));
    let lag = started
        .and_then(|it| restart(run, winner, it, held_ns))
        .or_else(|| links::why_behind(run, winner, old, held_ns));
    let has_no_limit =
        run.states.settings(winner, at_ns).is_some_and(|it| it.cluster_replica_validity_factor == 0);
    let names: &[&str] = if has_no_limit && lag.is_some() && cause == PromotionCause::Election {
        &["cluster-replica-validity-factor"]
    } else {
        &[]
    };
    let took = Cause::new(
        format!("{} took over {data}{}", run.names.place(winner), settings(run, winner, at_ns, names)),
        taken.into_iter().chain([promotion]),
    )
    .telling(Link::PromotionWithoutWrites);
    Some(match lag {
        Some(lag) => took.join(": ", Some(lag)).join("; ", why_replaced(run, promotion)),
        None => took
            .after(why_replaced(run, promotion))
            .join("; ", Some(Cause::new("replication is asynchronous".to_owned(), []))),
    })
}

fn why_replaced(run: RecordedRun<'_>, promotion: usize) -> Option<Cause> {
    let record = &run.records[promotion];
    match record.event {
        Event::Promoted { cause: PromotionCause::Election, .. } => Some(silence::in_words(
            run,
            Silence::behind_suspicion(run, nodes::decisive_suspicion(run, promotion)?)?,
        )),
        _ => quotes::command(run, record.place?, &["failover"], record.at_ns),
    }
}

/// The end of a process, and the data with which the next one started at this record. The lost data existed at `held_ns`.
fn restart(run: RecordedRun<'_>, place: Place, started: usize, held_ns: u64) -> Option<Cause> {
    let ended = run.last_at(place, 0..started, ends_process)?;
    let life =
        started..run.first_at(place, started..run.records.len(), ends_process).unwrap_or(run.records.len());
    let [from_ns, back_ns] = [ended, started].map(|it| run.records[it].at_ns);
    let loads = |it: &Event| matches!(it, Event::LoadingStarted { .. } | Event::DataLoaded { .. });
    let loaded = run.last_at(place, life.clone(), loads);
    let data = match loaded.map(|it| &run.records[it].event) {
        Some(Event::DataLoaded { keys: 1.., from, .. }) => {
            format!("with older data {}", reason_text::data_source(*from))
        }
        Some(Event::LoadingStarted { .. }) => return None,
        _ => "empty".to_owned(),
    };
    let text = format!(
        "{} came back {data}{} after {}",
        run.names.place(place),
        persistence(run, place, back_ns),
        rounded(back_ns - from_ns)
    );
    let entry = Execution::last(run, back_ns, &|it| {
        it.kind == ActionKind::Restart && it.hits(place) && it.record > ended
    });
    let back =
        entry.map_or_else(|| Cause::new(text.clone(), [started]), |entry| Cause::of_entry(entry, &text));
    let vacancy = Vacancy { run, master: place, from_ns, until_ns: back_ns };
    let is_master = run.states.at(place, back_ns)?.has_slots && vacancy.promotion().is_none();
    let kept = if is_master { ahead_of_failover(vacancy, life, loaded.unwrap_or(started)) } else { None };
    let back = back.telling(Link::RestartWithoutData);
    // A disk matters only to a node that reads its data from it.
    let disk = match loaded {
        Some(_) => quotes::fault_at(run, ActionKind::Disk, place, held_ns.min(from_ns)..=from_ns),
        None => None,
    };
    let end = silence::of_stop(run, place, ended).after(disk.map(|it| it.telling(Link::DiskFault)));
    Some(end.join("; ", Some(back)).join(", ", kept))
}

/// That a master was back before a replica took over, and which replica then copied it; `None` if it has no replica. `life`
/// has the records of its new process, which got its data with the record `loaded`.
fn ahead_of_failover(vacancy: Vacancy<'_>, life: Range<usize>, loaded: usize) -> Option<Cause> {
    let Vacancy { run, master, until_ns, .. } = vacancy;
    let replicas = links::replicas_of(run, master, until_ns);
    if replicas.is_empty() {
        return None;
    }
    let copied = replicas.into_iter().find_map(|replica| {
        let synced = run.first_at(replica, life.clone(), |it| matches!(it, Event::ReplicationUp { .. }))?;
        snapshot(run, replica, synced..synced + 1)
            .filter(|it| *it > life.start && run.records[*it].place == Some(master))?;
        let text = format!("its replica {} then dropped its own data to copy it", run.names.place(replica));
        Some(Cause::new(text, [synced]).telling(Link::ReplicaCopiesLoss))
    });
    let records = [loaded].into_iter().chain(vacancy.suspicion());
    Some(Cause::new("before any failover".to_owned(), records).join("; ", copied))
}

/// A master is down at a time, and neither its disk nor a replica has the data.
fn no_copy(run: RecordedRun<'_>, master: Place, at_ns: u64) -> Option<Cause> {
    let ended = run.last_at(master, 0..run.count_until(at_ns), ends_process)?;
    let from_ns = run.records[ended].at_ns;
    let restarted = down(run, master, at_ns)
        .is_none()
        .then(|| origin(run, master, ended..run.count_until(at_ns), from_ns));
    let lacks =
        Cause::new(format!("no node or disk has a usable copy{}", persistence(run, master, from_ns)), [])
            .telling(Link::NoCopyLeft);
    let obstacle = Vacancy { run, master, from_ns, until_ns: at_ns }.obstacle();
    Some(
        silence::of_stop(run, master, ended)
            .join("; ", restarted.flatten())
            .join("; ", obstacle)
            .join("; ", Some(lacks)),
    )
}

/// A command emptied the node with one of these records.
fn flush(run: RecordedRun<'_>, place: Place, records: Range<usize>) -> Option<Cause> {
    let flush = Flush::at(run, place, records)?;
    let masters = quotes::few_nodes(run, &flush.masters(run));
    let text = format!("{} deleted the keys of {masters} at {}", flush.command, run.time(flush.at_ns));
    Some(Cause::of_entry(flush.entry, &text).telling(Link::Flush))
}

/// An entry that has emptied a node.
struct Flush<'a> {
    command: &'static str,
    entry: Execution<'a>,
    place: Place,
    at_ns: u64,
}

impl<'a> Flush<'a> {
    fn at(run: RecordedRun<'a>, place: Place, records: Range<usize>) -> Option<Flush<'a>> {
        let at_ns = run.records[run.first_at(place, records, is_flush)?].at_ns;
        ["FLUSHALL", "FLUSHDB"].into_iter().find_map(|command| {
            let entry = Execution::last(run, at_ns, &|it| it.sends(place, &[command]))?;
            Some(Flush { command, entry, place, at_ns })
        })
    }

    /// All masters that this execution of the entry has emptied.
    fn masters(&self, run: RecordedRun<'_>) -> Vec<Place> {
        let since = self.entry.record..run.records.len();
        let is_hit = |place: &Place| {
            let Some(other) = Flush::at(run, *place, since.clone()) else { return false };
            let was_master = run.states.at(*place, other.at_ns).is_some_and(|state| state.has_slots);
            other.entry.record == self.entry.record && was_master
        };
        (0..run.nodes.len() as u32).map(Place).filter(|place| *place == self.place || is_hit(place)).collect()
    }
}

fn is_flush(event: &Event) -> bool {
    matches!(event, Event::KeysChanged { slot: None, gone: 1.., .. })
}

fn persistence(run: RecordedRun<'_>, place: Place, at_ns: u64) -> String {
    let names: &[&str] = match run.states.settings(place, at_ns).filter(|it| it.appendonly) {
        Some(aof) if aof.no_appendfsync_on_rewrite => &["appendfsync", "no-appendfsync-on-rewrite"],
        Some(_) => &["appendonly", "appendfsync"],
        None => &["appendonly", "save"],
    };
    settings(run, place, at_ns, names)
}
