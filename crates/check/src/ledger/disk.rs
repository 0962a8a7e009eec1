//! Which writes the disk of a host is obliged to keep (AO-10, RB-2). S17 checks the append-only file more closely.

use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::settings::AppendFsync;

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
    /// Since when the append-only file has got every write under this policy, in ns.
    logs_since_ns: Option<u64>,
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
    pub(super) is_synced_before_reply: bool,
    /// The same time for the snapshot.
    pub(super) saved_until_ns: u64,
    /// A fault of the disk lasted until this time, so nothing is certain about earlier writes.
    pub(super) faulty_until_ns: u64,
    /// How often the disk had been emptied.
    pub(super) emptied: u32,
}

impl Disk {
    /// The disk of a process that has just started.
    pub(super) fn of(place: Place, world: &dyn WorldView) -> Disk {
        let policy = policy(place, world);
        Disk { policy, logs_since_ns: policy.map(|_| world.now_ns()), ..Disk::default() }
    }

    /// Reads the settings again. After a change, the file is complete only after its next rewrite.
    pub(super) fn read_settings(&mut self, place: Place, world: &dyn WorldView) {
        if world.node(place).is_some() && self.policy != policy(place, world) {
            (self.policy, self.logs_since_ns) = (policy(place, world), None);
        }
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
    pub(super) fn remains(&self, place: Place, end: &Record, world: &dyn WorldView) -> Remains {
        let logged_until_ns = match self.policy.filter(|_| self.logs_since_ns.is_some()) {
            None => 0,
            Some(AppendFsync::Always) => end.at_ns,
            Some(AppendFsync::No) if end.event == Event::PoweredOff => 0,
            Some(_) => end.at_ns.saturating_sub(EVERYSEC_NS),
        };
        Remains {
            has_log: self.policy.is_some(),
            logged_until_ns,
            is_synced_before_reply: self.policy == Some(AppendFsync::Always),
            saved_until_ns: self.saved_ns.saturating_sub(SAVE_NS),
            faulty_until_ns: world.disk_troubled_until_ns(place).max(world.disk_lied_until_ns(place)),
            emptied: world.disk_emptied(place),
        }
    }
}

fn policy(place: Place, world: &dyn WorldView) -> Option<AppendFsync> {
    let settings = world.node(place)?.settings();
    // A child process suspends the fsync, and no event says when there is one (AO-9).
    let policy = if settings.no_appendfsync_on_rewrite { AppendFsync::No } else { settings.appendfsync };
    settings.appendonly.then_some(policy)
}
