//! Which writes the disk of a host is obliged to keep (AO-10, RB-2). S17 checks the append-only file more closely.

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{DiskTrouble, Event, Place, Record, WorldView};
use rcsim_protocol::settings::AppendFsync;

use super::trail::Trail;
use crate::facts::disk_faults::DiskFaults;
use crate::facts::past_events::jump_ns;
use crate::facts::sync_file::SyncFile;
use crate::facts::time_limits::{EVERYSEC_NS, SECOND_NS};

/// The time that a sound disk gets for a save. S17 judges the writes that are younger than this at its end.
const SAVE_NS: u64 = 5 * SECOND_NS;

/// The persistence of one process.
#[derive(Clone, Debug, Default)]
pub(super) struct Disk {
    /// The policy in effect; `None` without an append-only file.
    policy: Option<AppendFsync>,
    /// Since when the append-only file has got every write, in ns.
    logs_since_ns: Option<u64>,
    /// When the settings were last read, in ns.
    read_ns: u64,
    /// See [`Remains::between_policies_ns`].
    between_policies_ns: Option<(u64, u64)>,
    /// See [`Remains::saved_until_ns`].
    saved_until_ns: u64,
    /// The greatest error of its clock since the last save, in ns.
    clock_error_ns: Option<i64>,
    sync_file: SyncFile,
    /// The periods in which it began no fsync, in ns: pauses, stalls, and the time that a clock needs to catch up (CK-1).
    holds_ns: Vec<(u64, u64)>,
    /// When the process started or its last write was sent, and when its first write was acknowledged, in ns.
    last_write_ns: u64,
    first_write_ns: Option<u64>,
    /// See [`Remains::unsynced_ns`].
    inherited_ns: Option<(u64, u64)>,
    confirmed: ConfirmedFsyncs,
}

/// How far WAITAOF has confirmed the fsyncs of one process. Each time is when the last such write was sent, in ns.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ConfirmedFsyncs {
    pub(super) until_ns: Option<u64>,
    /// Only the confirmations that came while the process had no child.
    pub(super) without_child_until_ns: Option<u64>,
}

/// What a process has left on its disk.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Remains {
    pub(super) has_log: bool,
    /// Whether the append-only file still waited for its first rewrite (AO-14).
    pub(super) lacks_log_base: bool,
    /// The append-only file must have the writes that the process had before this time, in ns.
    pub(super) logged_until_ns: u64,
    /// If the host loses its power, the append-only file must have only the writes from before this time, in ns.
    synced_until_ns: u64,
    /// The period, in ns, whose writes the page cache may hold for the next process.
    cached_ns: Option<(u64, u64)>,
    /// The period whose writes earlier processes left in the page cache, if no write of this process was due on the disk.
    /// Only a write causes an fsync (AO-8).
    unsynced_ns: Option<(u64, u64)>,
    /// Whether each write was in that file before its reply.
    is_synced_before_reply: bool,
    /// The snapshot must have the writes that the process had before this time, in ns.
    pub(super) saved_until_ns: u64,
    /// Whether the process may have deleted that snapshot (CF-40).
    may_lack_snapshot: bool,
    /// The period, in ns, whose writes were not due when the policy changed. The new policy may never sync them.
    between_policies_ns: Option<(u64, u64)>,
    /// The disk lied or failed an fsync until this time, so nothing is certain about earlier writes.
    pub(super) faulty_until_ns: u64,
    /// How often the disk had been emptied.
    pub(super) emptied: u32,
    pub(super) confirmed: ConfirmedFsyncs,
}

impl Remains {
    /// Whether the disk had to keep a write that its process had from `since_ns` on, if the file that counts is complete
    /// until `kept_until_ns`.
    pub(super) fn must_have(
        &self,
        place: Place,
        trail: Trail,
        since_ns: u64,
        kept_until_ns: u64,
        faults: &DiskFaults,
    ) -> bool {
        let changed = self.between_policies_ns.filter(|(_, to_ns)| trail.invoked_ns <= *to_ns);
        let is_own = trail.by == Some(place) && since_ns == trail.told_ns;
        // The reply proves that the process had finished with a write, however slow the disk and the reply were.
        let ready_ns = if is_own && self.is_synced_before_reply && changed.is_none() {
            trail.invoked_ns
        } else {
            delayed_ns(place, since_ns, faults)
        };
        ready_ns < kept_until_ns
            && changed.is_none_or(|(from_ns, _)| ready_ns < from_ns)
            && self.faulty_until_ns < trail.invoked_ns.max(1)
    }

    /// [`Remains::saved_until_ns`] if no later process has loaded the snapshot, and so proved that it exists.
    pub(super) fn surely_saved_until_ns(&self) -> u64 {
        if self.may_lack_snapshot { 0 } else { self.saved_until_ns }
    }

    /// The host loses its power, with the process or after it.
    pub(super) fn lose_power(&mut self) {
        (self.logged_until_ns, self.cached_ns) = (self.synced_until_ns, None);
    }

    /// See [`Fate::left_unsynced_ns`](super::trail::Fate::left_unsynced_ns).
    pub(super) fn left_unsynced_ns(&self, place: Place, trail: Trail, faults: &DiskFaults) -> Option<u64> {
        let (from_ns, died_ns) = self.unsynced_ns?;
        (from_ns <= delayed_ns(place, trail.told_ns, faults) && trail.invoked_ns <= died_ns)
            .then_some(died_ns)
    }
}

impl Disk {
    /// The disk of a process that has just started.
    pub(super) fn of(place: Place, world: &dyn WorldView) -> Disk {
        let policy = policy(place, world);
        Disk {
            policy,
            logs_since_ns: policy.map(|_| world.now_ns()),
            read_ns: world.now_ns(),
            last_write_ns: world.now_ns(),
            ..Disk::default()
        }
    }

    /// Notes what the process before this one has left.
    pub(super) fn inherit(&mut self, remains: Remains) {
        self.inherited_ns = remains.cached_ns;
    }

    /// Notes a write that changed a key. Its reply may come from an earlier process.
    pub(super) fn note_write(&mut self, place: Place, invoked_ns: u64, told_ns: u64, world: &dyn WorldView) {
        if invoked_ns >= self.last_write_ns {
            self.note_stall(place, world);
            self.last_write_ns = invoked_ns;
            self.first_write_ns.get_or_insert(told_ns);
        }
    }

    /// Notes that WAITAOF has confirmed this process's fsync of a write.
    pub(super) fn note_confirmed_fsync(&mut self, place: Place, invoked_ns: u64, world: &dyn WorldView) {
        let ConfirmedFsyncs { until_ns, without_child_until_ns } = &mut self.confirmed;
        *until_ns = (*until_ns).max(Some(invoked_ns));
        if world.node(place).is_some_and(|node| !node.has_saving_child()) {
            *without_child_until_ns = (*without_child_until_ns).max(Some(invoked_ns));
        }
    }

    /// Only the end of a stall is known, so it counts from the last write before that.
    fn note_stall(&mut self, place: Place, world: &dyn WorldView) {
        let until_ns = world.stalled_until_ns(place);
        if until_ns > self.last_write_ns && self.holds_ns.last().is_none_or(|last| last.1 != until_ns) {
            self.holds_ns.push((self.last_write_ns, until_ns));
        }
    }

    /// Reads the settings again. After a change of `appendonly`, the file is complete only after its next rewrite.
    pub(super) fn read_settings(&mut self, place: Place, world: &dyn WorldView) {
        let Some(settings) = world.last_settings(place) else { return };
        self.clock_error_ns = self.clock_error_ns.max(Some(world.clock_error_ns(place)));
        self.sync_file.read_settings(settings);
        let new = policy(place, world);
        if new.is_some() != self.policy.is_some() {
            (self.logs_since_ns, self.between_policies_ns) = (None, None);
        } else if new != self.policy {
            let first_ns = self.between_policies_ns.map(|(from_ns, _)| from_ns);
            let from_ns = first_ns.unwrap_or_else(|| self.logged_until_ns(self.read_ns, true));
            self.between_policies_ns = Some((from_ns, world.now_ns()));
        }
        (self.policy, self.read_ns) = (new, world.now_ns());
    }

    pub(super) fn note(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        let at_ns = record.at_ns;
        self.sync_file.note(&record.event, world.node(place));
        match record.event {
            Event::ReplicationUp { full: true, .. } | Event::SyncAborted { .. } => self.logs_since_ns = None,
            Event::AofRewritten { .. } => {
                self.logs_since_ns.get_or_insert(at_ns);
                self.inherited_ns = None;
            }
            Event::RdbSaved { .. } => self.note_snapshot(place, at_ns, world),
            Event::Paused => self.holds_ns.push((at_ns, u64::MAX)),
            Event::Resumed => {
                self.holds_ns.iter_mut().filter(|it| it.1 == u64::MAX).for_each(|it| it.1 = at_ns)
            }
            Event::ClockJumped { by_ms: ..0 } => {
                let before_ns = world.clock_error_ns(place).saturating_sub(jump_ns(record));
                self.clock_error_ns = self.clock_error_ns.max(Some(before_ns));
                self.holds_ns.push((at_ns, at_ns + jump_ns(record).unsigned_abs()))
            }
            _ => {}
        }
    }

    /// A snapshot has the data of its fork, however long the child takes (RB-2).
    fn note_snapshot(&mut self, place: Place, at_ns: u64, world: &dyn WorldView) {
        // A clock that has fallen behind since the fork makes it seem later than it was.
        let error_ns = world.clock_error_ns(place);
        let behind_ns = self.clock_error_ns.replace(error_ns).map_or(0, |most| most.abs_diff(error_ns));
        // A process that is gone has saved in the foreground, for its shutdown (RB-7).
        let began_ns = world.node(place).and_then(|node| node.snapshot_began_ms()).map_or(at_ns, |ms| {
            u64::try_from(world.virtual_ns(place, ms)).unwrap_or(0).saturating_sub(behind_ns)
        });
        self.saved_until_ns = began_ns.min(at_ns.saturating_sub(SAVE_NS));
    }

    /// What remains when the process ends with this record.
    pub(super) fn remains(
        &mut self,
        place: Place,
        end: &Record,
        faults: &DiskFaults,
        world: &dyn WorldView,
    ) -> Remains {
        let failures = faults.during(place, DiskTrouble::FsyncFails, 0, end.at_ns);
        let failed_until_ns = failures.map(|fault| fault.until_ns.min(end.at_ns)).max().unwrap_or(0);
        self.note_stall(place, world);
        let synced_until_ns = self.logged_until_ns(end.at_ns, true);
        let is_idle = self.first_write_ns.is_none_or(|it| delayed_ns(place, it, faults) >= synced_until_ns);
        let unsynced_ns = if is_idle { self.inherited_ns } else { None };
        let has_cache = ![Event::PoweredOff, Event::Exited { why: ExitCause::Shutdown }].contains(&end.event);
        Remains {
            has_log: self.policy.is_some(),
            lacks_log_base: self.policy.is_some() && self.logs_since_ns.is_none(),
            logged_until_ns: self.logged_until_ns(end.at_ns, end.event == Event::PoweredOff),
            synced_until_ns,
            cached_ns: has_cache.then_some((unsynced_ns.map_or(synced_until_ns, |it| it.0), end.at_ns)),
            unsynced_ns,
            between_policies_ns: self.between_policies_ns,
            is_synced_before_reply: self.policy == Some(AppendFsync::Always),
            saved_until_ns: self.saved_until_ns,
            may_lack_snapshot: self.sync_file.may_be_deleted(),
            faulty_until_ns: failed_until_ns.max(world.disk_lied_until_ns(place)),
            emptied: world.disk_emptied(place),
            confirmed: self.confirmed,
        }
    }

    /// The time before which the append-only file must have all writes, if the process ends at `end_ns`.
    fn logged_until_ns(&self, end_ns: u64, is_power_loss: bool) -> u64 {
        if self.logs_since_ns.is_none() {
            return 0;
        }
        match self.policy {
            None => 0,
            Some(AppendFsync::Always) => end_ns,
            Some(AppendFsync::No) if is_power_loss => 0,
            Some(_) => {
                let postpone = |due_ns: u64, &(from_ns, until_ns): &(u64, u64)| {
                    let held_ns =
                        if until_ns > due_ns { until_ns.min(end_ns).saturating_sub(from_ns) } else { 0 };
                    due_ns.saturating_sub(held_ns)
                };
                self.holds_ns.iter().rev().fold(end_ns.saturating_sub(EVERYSEC_NS), postpone)
            }
        }
    }
}

/// A time plus the delay that faults of the disk can have added to a write of that time.
fn delayed_ns(place: Place, at_ns: u64, faults: &DiskFaults) -> u64 {
    at_ns.saturating_add(faults.delay(place, at_ns, SAVE_NS).map_or(0, |(delay_ns, _)| delay_ns))
}

fn policy(place: Place, world: &dyn WorldView) -> Option<AppendFsync> {
    let settings = world.last_settings(place)?;
    // A child process suspends the fsync, and no event says when there is one (AO-9).
    let policy = if settings.no_appendfsync_on_rewrite { AppendFsync::No } else { settings.appendfsync };
    settings.appendonly.then_some(policy)
}
