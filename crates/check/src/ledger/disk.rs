//! Which writes the disk of a host is obliged to keep (AO-10, RB-2). S17 checks the append-only file more closely.

use rcsim_observe::{DiskTrouble, Event, Place, Record, WorldView};
use rcsim_protocol::settings::AppendFsync;

use super::trail::Trail;
use crate::facts::disk_faults::DiskFaults;
use crate::facts::time_limits::SECOND_NS;

/// `everysec` may postpone a write for 2 s (AO-7), and syncs it in the second after the next at the latest.
const EVERYSEC_NS: u64 = 4 * SECOND_NS;
/// No event says when a background save took its copy of the data. On a sound disk it takes less than this.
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
    /// When the last snapshot was complete, in ns.
    saved_ns: u64,
}

/// What a process has left on its disk.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Remains {
    pub(super) has_log: bool,
    /// The append-only file must have the writes that the process had before this time, in ns.
    pub(super) logged_until_ns: u64,
    /// Whether each write was in that file before its reply.
    is_synced_before_reply: bool,
    /// The same time for the snapshot.
    pub(super) saved_until_ns: u64,
    /// The period, in ns, whose writes were not due when the policy changed. The new policy may never sync them.
    between_policies_ns: Option<(u64, u64)>,
    /// The disk lied or failed an fsync until this time, so nothing is certain about earlier writes.
    pub(super) faulty_until_ns: u64,
    /// How often the disk had been emptied.
    pub(super) emptied: u32,
}

impl Remains {
    /// Whether the disk had to keep a write that its process had from `since_ns` on, if the file that counts is complete
    /// until `kept_until_ns`.
    pub(super) fn must_have(
        &self,
        place: Place,
        trail: Trail,
        (since_ns, kept_until_ns): (u64, u64),
        faults: &DiskFaults,
    ) -> bool {
        let changed = self.between_policies_ns.filter(|(_, to_ns)| trail.invoked_ns <= *to_ns);
        let is_own = trail.by == Some(place) && since_ns == trail.told_ns;
        // Its reply proves that the process had finished with a write, however slow the disk and the reply were.
        let ready_ns = if is_own && self.is_synced_before_reply && changed.is_none() {
            trail.invoked_ns
        } else {
            since_ns
                .saturating_add(faults.delay(place, since_ns, SAVE_NS).map_or(0, |(delay_ns, _)| delay_ns))
        };
        ready_ns < kept_until_ns
            && changed.is_none_or(|(from_ns, _)| ready_ns < from_ns)
            && self.faulty_until_ns < trail.invoked_ns.max(1)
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
            ..Disk::default()
        }
    }

    /// Reads the settings again. After a change of `appendonly`, the file is complete only after its next rewrite.
    pub(super) fn read_settings(&mut self, place: Place, world: &dyn WorldView) {
        if world.node(place).is_none() {
            return;
        }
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

    pub(super) fn note(&mut self, record: &Record) {
        match record.event {
            Event::ReplicationUp { full: true, .. } | Event::SyncAborted { .. } => self.logs_since_ns = None,
            Event::AofRewritten { .. } => _ = self.logs_since_ns.get_or_insert(record.at_ns),
            Event::RdbSaved { .. } => self.saved_ns = record.at_ns,
            _ => {}
        }
    }

    /// What remains when the process ends with this record.
    pub(super) fn remains(
        &self,
        place: Place,
        end: &Record,
        faults: &DiskFaults,
        world: &dyn WorldView,
    ) -> Remains {
        let failures = faults.during(place, DiskTrouble::FsyncFails, (0, end.at_ns));
        let failed_until_ns = failures.map(|fault| fault.until_ns.min(end.at_ns)).max().unwrap_or(0);
        Remains {
            has_log: self.policy.is_some(),
            logged_until_ns: self.logged_until_ns(end.at_ns, end.event == Event::PoweredOff),
            between_policies_ns: self.between_policies_ns,
            is_synced_before_reply: self.policy == Some(AppendFsync::Always),
            saved_until_ns: self.saved_ns.saturating_sub(SAVE_NS),
            faulty_until_ns: failed_until_ns.max(world.disk_lied_until_ns(place)),
            emptied: world.disk_emptied(place),
        }
    }

    /// The time before which the append-only file must have all writes, if the process ends at `end_ns`.
    fn logged_until_ns(&self, end_ns: u64, is_power_loss: bool) -> u64 {
        match self.policy.filter(|_| self.logs_since_ns.is_some()) {
            None => 0,
            Some(AppendFsync::Always) => end_ns,
            Some(AppendFsync::No) if is_power_loss => 0,
            Some(_) => end_ns.saturating_sub(EVERYSEC_NS),
        }
    }
}

fn policy(place: Place, world: &dyn WorldView) -> Option<AppendFsync> {
    let settings = world.node(place)?.settings();
    // A child process suspends the fsync, and no event says when there is one (AO-9).
    let policy = if settings.no_appendfsync_on_rewrite { AppendFsync::No } else { settings.appendfsync };
    settings.appendonly.then_some(policy)
}
