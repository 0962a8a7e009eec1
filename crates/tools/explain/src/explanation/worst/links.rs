//! Why a replica had no replication link, lost it, or needed a full sync.

use rcsim_observe::reason::{ReplicaDropped, ReplicationDown};
use rcsim_observe::{ActionKind, Event, Place};
use rcsim_protocol::phrases::with_commas;
use rcsim_report::loops::Setback;
use rcsim_report::time::rounded;

use super::quotes::{self, fault_at, fault_between, settings};
use super::{Cause, SECOND_NS, silence};
use crate::causality::{Execution, stops_process};
use crate::node_states::{PasswordMismatch, RecordedRun};

/// The nodes that were replicas of the node at a place at a time, even if they were down.
pub(super) fn replicas_of(run: RecordedRun<'_>, master: Place, at_ns: u64) -> Vec<Place> {
    (0..run.nodes.len() as u32)
        .map(Place)
        .filter(|place| master_of(run, *place, at_ns) == Some(master))
        .collect()
}

pub(super) fn master_of(run: RecordedRun<'_>, place: Place, at_ns: u64) -> Option<Place> {
    run.place_of(run.states.at(place, at_ns).filter(|state| !state.is_master)?.master?)
}

/// The last record up to a time that opened or closed a replica's link.
pub(super) fn last_change(run: RecordedRun<'_>, replica: Place, at_ns: u64) -> Option<usize> {
    run.last_at(replica, 0..run.count_until(at_ns), changes_link)
}

fn changes_link(event: &Event) -> bool {
    match event {
        Event::ReplicationDown { why } | Event::SyncAborted { why, .. } => *why != ReplicationDown::Repointed,
        _ => {
            matches!(event, Event::ReplicationUp { .. } | Event::Reconfigured { .. } | Event::Started { .. })
        }
    }
}

/// Why a replica did not get the writes of its running master at a time; `None` if nothing is known to have hindered it.
pub(in crate::explanation) fn why_behind(
    run: RecordedRun<'_>,
    replica: Place,
    master: Place,
    at_ns: u64,
) -> Option<Cause> {
    let name = run.names.place(replica);
    let of = run.names.place(master);
    let hindrance = || silence::of(run, replica, &of, at_ns..=at_ns);
    let is_down = |change: &usize| !matches!(run.records[*change].event, Event::ReplicationUp { .. });
    let Some(change) = last_change(run, replica, at_ns).filter(is_down) else { return hindrance() };
    let changed_ns = run.records[change].at_ns;
    let since = || {
        let what = match run.records[change].event {
            Event::Started { .. } => "its start",
            Event::Reconfigured { .. } => "becoming its replica",
            _ => "losing its link",
        };
        let at = run.time(changed_ns);
        let text = match run.states.at(replica, at_ns).is_some_and(|it| it.is_in_full_sync) {
            true => format!("{name} was still in a full sync with {of}, after {what} at {at}"),
            false => format!("{name} had not finished a sync with {of} since {what} at {at}"),
        };
        Cause::new(text, [change])
    };
    let known = silence::stopped(run, replica, at_ns)
        .or_else(|| refusal(run, replica, master, at_ns))
        .or_else(|| of_setback(run, replica, change));
    let recent = || {
        fault_between(run, replica, &of, changed_ns..=at_ns)
            .or_else(|| silence::new_address(run, master, at_ns))
    };
    Some(known.unwrap_or_else(|| since().join("; ", hindrance().or_else(recent))))
}

/// The error with which the master refused the replica.
fn refusal(run: RecordedRun<'_>, replica: Place, master: Place, at_ns: u64) -> Option<Cause> {
    let name = run.names.place(replica);
    let of = run.names.place(master);
    let state = run.states.at(replica, at_ns)?;
    let error = state.master_refusal.as_ref()?;
    let mismatch = state.password_mismatch(run.states.at(master, at_ns)?);
    let reason = mismatch.map_or(error.trim().to_owned(), |it| passwords(it, &name, &of));
    Some(Cause::new(format!("{of} refused to sync: {reason}"), last_change(run, replica, at_ns)))
}

pub(in crate::explanation) fn passwords(mismatch: PasswordMismatch, name: &str, of: &str) -> String {
    match mismatch {
        PasswordMismatch::Missing => format!("{of} has a requirepass, and {name} has no masterauth"),
        PasswordMismatch::Wrong => format!("the masterauth of {name} is not the requirepass of {of}"),
        PasswordMismatch::Unwanted => format!("{name} has a masterauth, and {of} has no requirepass"),
    }
}

/// The setback of a record, down to its setting or fault.
pub(super) fn of_setback(run: RecordedRun<'_>, place: Place, record: usize) -> Option<Cause> {
    let setback = Setback::of(run.history(), record)?;
    let at_ns = run.records[record].at_ns;
    let with = |at: Place, names: &[&str]| {
        Cause::new(setback.in_words(&run, place) + &settings(run, at, at_ns, names), [record])
    };
    let silence = |silent: Place, waiting: Place| {
        let timeout_s = u64::try_from(run.states.settings(waiting, at_ns)?.repl_timeout).ok()?;
        let period = at_ns.saturating_sub(timeout_s.saturating_mul(SECOND_NS))..=at_ns;
        silence::of(run, silent, &run.names.place(waiting), period)
    };
    Some(match setback {
        Setback::Probe { .. } => silence::of_probe(run, place, record),
        Setback::Exit(_) => silence::of_stop(run, place, record),
        Setback::Dropped { master, why: ReplicaDropped::OutputLimit } => {
            let slow =
                silence::of(run, place, &run.names.place(master), at_ns.saturating_sub(SECOND_NS)..=at_ns);
            with(master, &["client-output-buffer-limit"])
                .join(", ", during_sync(run, place, master, record))
                .join("; ", slow.or_else(|| quotes::network(run)))
        }
        Setback::Dropped { master, why: ReplicaDropped::Silent } => with(master, &["repl-timeout"])
            .join(", ", during_sync(run, place, master, record))
            .join("; ", silence(place, master)),
        Setback::Dropped { master, why: ReplicaDropped::NoSnapshot } => {
            with(master, &[]).join("; ", failed_save(run, master, at_ns))
        }
        Setback::LinkDown { master, why: ReplicationDown::Timeout } => {
            let behind = rare_pings(run, place, master, at_ns);
            with(place, &["repl-timeout"])
                .join(", ", during_sync(run, place, master, record))
                .join("; ", silence(master, place))
                .join("; ", behind)
        }
        Setback::LinkDown { why: ReplicationDown::NotKept, .. } => {
            with(place, &[]).join("; ", fault_at(run, ActionKind::Disk, place, at_ns..=at_ns))
        }
        Setback::LinkDown { master, why: ReplicationDown::Unreadable } => {
            let named =
                |it: Place| Some(format!("{} ({})", run.names.place(it), run.states.at(it, at_ns)?.version));
            Cause::new(
                format!("{} cannot read the snapshot format of {}", named(place)?, named(master)?),
                [record],
            )
        }
        Setback::LinkDown { master, why: ReplicationDown::Refused } => {
            refusal(run, place, master, at_ns).unwrap_or_else(|| with(place, &[]))
        }
        Setback::Dropped { .. } | Setback::LinkDown { .. } => with(place, &[]),
    })
}

/// The fault that made a node's last save fail: that of its disk, or the death of its child.
pub(super) fn failed_save(run: RecordedRun<'_>, place: Place, until_ns: u64) -> Option<Cause> {
    let failed = run.last_at(place, 0..run.count_until(until_ns), |event| {
        matches!(event, Event::RdbSaveFailed | Event::AofError)
    });
    let at_ns = failed.map_or(until_ns, |failed| run.records[failed].at_ns);
    let kills_child = |it: Execution<'_>| it.ledger.hits_child && it.hits(place);
    fault_at(run, ActionKind::Disk, place, at_ns.saturating_sub(SECOND_NS)..=at_ns)
        .or_else(|| Execution::last(run, at_ns, &kills_child).map(Execution::cause))
}

fn rare_pings(run: RecordedRun<'_>, replica: Place, master: Place, at_ns: u64) -> Option<Cause> {
    let period = run.states.settings(master, at_ns)?.repl_ping_replica_period;
    let text = format!("repl-ping-replica-period is {period}, which is not shorter");
    (period >= run.states.settings(replica, at_ns)?.repl_timeout).then(|| Cause::new(text, []))
}

/// How long the full sync had run that ended with this record, if one did.
fn during_sync(run: RecordedRun<'_>, replica: Place, master: Place, record: usize) -> Option<Cause> {
    let began = run.last_at(master, 0..record, |event| matches!(event, Event::FullResync { .. }))?;
    let dropped = run.last_at(master, began..record, |event| matches!(event, Event::ReplicaDropped { .. }));
    let synced =
        run.last_at(replica, began..record, |event| matches!(event, Event::ReplicationUp { full: true, .. }));
    let is_during = matches!(run.records[record].event, Event::SyncAborted { .. })
        || dropped.is_some() && synced > dropped;
    let took_ns = run.records[dropped.unwrap_or(record)].at_ns - run.records[began].at_ns;
    is_during.then(|| Cause::new(format!("{} into the full sync", rounded(took_ns)), []))
}

/// That the backlog was too small for a partial resync, if so. `synced` is the end of a full sync.
pub(super) fn backlog_overrun(run: RecordedRun<'_>, replica: Place, synced: usize) -> Option<Cause> {
    let (missed, master, lost) = missed_bytes(run, replica, synced)?;
    let name = run.names.place(replica);
    let lost_ns = run.records[lost].at_ns;
    let behind =
        of_setback(run, replica, lost).or_else(|| fault_between(run, master, &name, lost_ns..=lost_ns));
    Some(missed.join("; ", behind))
}

/// The same without the reason for the broken link, but with the master and the record of the break.
pub(super) fn missed_bytes(
    run: RecordedRun<'_>,
    replica: Place,
    synced: usize,
) -> Option<(Cause, Place, usize)> {
    let Event::ReplicationUp { master, full: true, offset } = run.records[synced].event else { return None };
    let master = run.place_of(master)?;
    let at_ns = run.records[synced].at_ns;
    let lost = run.last_at(replica, 0..synced, |it| {
        changes_link(it) && !matches!(it, Event::SyncAborted { received: 0, .. })
    })?;
    let lost_ns = run.records[lost].at_ns;
    let missed = u64::try_from(offset.0 - run.states.offset_at_link_loss(replica, lost_ns)?.0).ok()?;
    let since = run.count_until(lost_ns.saturating_sub(SECOND_NS))..synced;
    let is_new_stream = |event: &Event| {
        stops_process(event) || matches!(event, Event::Started { .. } | Event::Promoted { .. })
    };
    if run.last_at(master, since, is_new_stream).is_some()
        || missed <= run.states.settings(master, at_ns)?.repl_backlog_size
    {
        return None;
    }
    let name = run.names.place(replica);
    let size = settings(run, master, at_ns, &["repl-backlog-size"]);
    let text = format!(
        "{name} missed {} bytes, more than the backlog holds{size}, so its sync was full",
        with_commas(missed)
    );
    Some((Cause::new(text, [synced]), master, lost))
}
