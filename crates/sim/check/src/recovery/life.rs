//! One process from the end of its load to its death, and which writes its disk had to keep.

use std::borrow::Cow;

use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, NodeView, Operation, Place};
use rcsim_protocol::NodeIx;
use rcsim_protocol::settings::AppendFsync;

use crate::facts::own_role::is_master;
use crate::facts::past_events::jump_ns;
use crate::facts::sync_file::SyncFile;
use crate::facts::time_limits::EVERYSEC_NS;
use crate::scene::Scene;

const SHUTDOWN: Event = Event::Exited { why: ExitCause::Shutdown };

/// The time by which the disk had to have a write.
#[derive(Clone, Copy)]
pub(crate) struct Deadline {
    pub(crate) due_ns: u64,
    /// For how long the process ran beyond the deadline, in ns.
    pub(crate) by_ns: u64,
    /// Whether the node waits for the disk before it replies or reports the save.
    pub(crate) is_awaited: bool,
    /// Whether the node's clock decides when it syncs.
    pub(crate) is_timed: bool,
}

/// How a node logs its writes, weakest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Logging {
    Off,
    /// `no-appendfsync-on-rewrite`: no event shows when a child runs (AO-9).
    Suspended,
    No,
    EverySec,
    Always,
}

#[derive(Clone)]
pub(super) struct Life {
    pub(super) place: Place,
    pub(super) node: NodeIx,
    pub(super) started_ns: u64,
    /// Since when the node is a master, in ns; `u64::MAX` for a replica.
    pub(super) master_ns: u64,
    /// `u64::MAX` while it runs.
    pub(super) ended_ns: u64,
    is_shut_down: bool,
    has_lost_power: bool,
    /// How often the node's disk had been emptied, and restored from a backup.
    disk: (u32, u32),
    /// The clock by which it judged TTLs at its start, in Unix ms.
    clock_ms: i64,
    /// The periods in which each way of logging may have applied, in ns. They overlap, because settings are sampled.
    periods: Vec<(u64, u64, Logging)>,
    /// False after a full sync or `appendonly no`, until a rewrite ends (AO-14).
    has_base: bool,
    /// The periods in which it was paused or stalled, and so synced nothing.
    sleeps: Vec<(u64, u64)>,
    /// The end of its last stall, in ns.
    stalled_ns: u64,
    snapshot: Option<Snapshot>,
    sync_file: SyncFile,
}

#[derive(Clone)]
struct Snapshot {
    file: String,
    /// The snapshot has all writes that were acknowledged before this time, in ns.
    began_ns: u64,
    saved_ns: u64,
}

impl Life {
    pub(super) fn new(place: Place, node: &dyn NodeView, scene: Scene<'_>) -> Life {
        let mut life = Life {
            place,
            node: node.me(),
            started_ns: scene.now_ns,
            master_ns: if is_master(node) { scene.now_ns } else { u64::MAX },
            ended_ns: u64::MAX,
            is_shut_down: false,
            has_lost_power: false,
            disk: (scene.world.disk_emptied(place), scene.world.backups_restored(place)),
            clock_ms: scene.world.key_clock_ms(place),
            periods: Vec::new(),
            has_base: true,
            sleeps: Vec::new(),
            stalled_ns: 0,
            snapshot: None,
            sync_file: SyncFile::default(),
        };
        life.read_settings(scene);
        life
    }

    pub(super) fn observe(&mut self, event: &Event, scene: Scene<'_>) {
        // A host may lose power after its process has died.
        self.has_lost_power |= *event == Event::PoweredOff;
        if self.ended_ns != u64::MAX {
            return;
        }
        let now_ns = scene.now_ns;
        self.read_settings(scene);
        self.sync_file.note(event, scene.world.node(self.place));
        match event {
            Event::Promoted { .. } => self.master_ns = self.master_ns.min(now_ns),
            Event::IdentityChanged { node } => self.node = *node,
            Event::Reconfigured { .. } => self.master_ns = u64::MAX,
            Event::ReplicationUp { full: true, .. } => self.has_base = false,
            Event::AofRewritten { .. } => self.has_base = true,
            Event::RdbSaved { .. } => self.note_snapshot(scene),
            Event::Paused => self.sleeps.push((now_ns, u64::MAX)),
            Event::Resumed => self.sleeps.last_mut().into_iter().for_each(|sleep| sleep.1 = now_ns),
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                (self.ended_ns, self.is_shut_down) = (now_ns, *event == SHUTDOWN);
                self.periods.last_mut().into_iter().for_each(|period| period.1 = now_ns);
                self.stalled_ns = scene.world.stalled_until_ns(self.place);
            }
            _ => (),
        }
        self.read_settings(scene);
    }

    pub(super) fn read_settings(&mut self, scene: Scene<'_>) {
        let Some(settings) = scene.world.last_settings(self.place) else {
            return;
        };
        if self.ended_ns != u64::MAX {
            return;
        }
        self.sync_file.read_settings(settings);
        self.has_base &= settings.appendonly;
        let logging = match settings.appendfsync {
            _ if !self.has_base => Logging::Off,
            AppendFsync::No => Logging::No,
            _ if settings.no_appendfsync_on_rewrite => Logging::Suspended,
            AppendFsync::EverySec => Logging::EverySec,
            AppendFsync::Always => Logging::Always,
        };
        let last = self.periods.last_mut().map(|last| (std::mem::replace(&mut last.1, scene.now_ns), last.2));
        if last.is_none_or(|(_, before)| before != logging) {
            self.periods.push((last.map_or(scene.now_ns, |(read_ns, _)| read_ns), scene.now_ns, logging));
        }
    }

    fn note_snapshot(&mut self, scene: Scene<'_>) {
        let node = scene.world.node(self.place);
        let told_ns = node.and_then(NodeView::snapshot_began_ms).map(|ms| {
            let at_ns = u64::try_from(scene.world.virtual_ns(self.place, ms)).unwrap_or(0);
            at_ns.saturating_sub(self.clock_skew_ns(scene))
        });
        // A node saves one snapshot at a time, and the one for a shutdown has everything (RB-7).
        let previous_ns = self.snapshot.as_ref().map_or(0, |it| it.saved_ns);
        let is_final = scene.turn.later().any(|event| *event == SHUTDOWN);
        self.snapshot = Some(Snapshot {
            file: node.map(|node| node.settings().dbfilename.clone()).unwrap_or_default(),
            began_ns: if is_final { scene.now_ns } else { told_ns.unwrap_or(0).max(previous_ns) },
            saved_ns: scene.now_ns,
        });
    }

    /// The next process has found no file to load, which is right if this one had to delete it (CF-40).
    pub(super) fn note_missing_file(&mut self) {
        if self.sync_file.may_be_deleted() {
            self.snapshot = None;
        }
    }

    /// Adds the last stall. Only its end is known, so it counts from the last reply before that.
    pub(super) fn add_stall<'a>(&mut self, writes: impl Iterator<Item = Cow<'a, Operation>>) {
        let replies = writes.filter(|it| it.answered_by == Some(self.place) && it.outcome.is_ok());
        let since_ns =
            replies.filter(|it| it.told_ns < self.stalled_ns).map(|it| it.invoked_ns).max().unwrap_or(0);
        let index = self.sleeps.partition_point(|sleep| sleep.0 < since_ns);
        self.sleeps.insert(index, (since_ns, self.stalled_ns));
    }

    /// Whether the file that the next process has read is one in which this master had to keep writes.
    pub(super) fn has_promised(&self, is_log: bool, scene: Scene<'_>) -> bool {
        let world = scene.world;
        let place = self.place;
        let is_read = |it: &Snapshot| {
            let is_same_file =
                |node: &dyn NodeView| it.file.is_empty() || node.settings().dbfilename == it.file;
            it.saved_ns >= self.master_ns
                && self.disk.1 == world.backups_restored(place)
                && world.node(place).is_none_or(is_same_file)
        };
        self.ended_ns != u64::MAX
            && self.master_ns != u64::MAX
            && self.disk.0 == world.disk_emptied(place)
            && (is_log || self.snapshot.as_ref().is_some_and(is_read))
    }

    /// Whether a write went to the append-only file.
    pub(super) fn has_logged(&self, invoked_ns: u64, told_ns: u64) -> bool {
        self.logging(invoked_ns, told_ns) != Logging::Off
    }

    /// The weakest way of logging until a write had to be synced.
    fn logging(&self, invoked_ns: u64, told_ns: u64) -> Logging {
        let weakest = |to_ns: u64| {
            let periods = self.periods.iter().filter(|period| period.0 <= to_ns && invoked_ns <= period.1);
            periods.map(|period| period.2).min().unwrap_or(Logging::Off)
        };
        match weakest(told_ns) {
            Logging::EverySec => weakest(told_ns.saturating_add(EVERYSEC_NS)),
            other => other,
        }
    }

    /// The deadline of a write that the disk had to keep (AO-10), and the reason as a clause.
    /// The last value is the violation's case.
    pub(super) fn missed_deadline(
        &self,
        invoked_ns: u64,
        told_ns: u64,
        is_log: bool,
        scene: Scene<'_>,
    ) -> Option<(Deadline, String, String)> {
        let awaited = |due_ns| Deadline { due_ns, by_ns: 0, is_awaited: true, is_timed: false };
        if !is_log {
            let snapshot = self.snapshot.as_ref().filter(|it| told_ns < it.began_ns)?;
            let why = "which it had acknowledged before the save".to_owned();
            let case = "which it had acknowledged before the save".to_owned();
            return Some((awaited(snapshot.saved_ns), why, case));
        }
        let age_ns = self.awake_after(told_ns);
        let window_ns = EVERYSEC_NS + scene.facts.timing.round_trip_ns;
        let after = |limit_ns: u64, is_timed| {
            let by_ns = age_ns.checked_sub(limit_ns)?;
            Some(Deadline { due_ns: self.ended_ns - by_ns, by_ns, is_awaited: false, is_timed })
        };
        let (deadline, policy) = match self.logging(invoked_ns, told_ns) {
            _ if told_ns == u64::MAX => return None,
            Logging::Always => (Some(awaited(told_ns)), "always"),
            Logging::EverySec => (after(window_ns, true), "everysec"),
            // The page cache outlives the process.
            Logging::No if !self.has_lost_power => (after(0, false), "no"),
            Logging::Suspended if !self.has_lost_power => (after(window_ns, false), "suspended in rewrites"),
            _ => (None, ""),
        };
        if let Some(deadline) = deadline {
            let ms = self.ended_ns.saturating_sub(told_ns) / 1_000_000;
            let why =
                format!("which it had acknowledged {ms} ms before it went down, with appendfsync {policy}");
            let case =
                format!("which it had acknowledged # ms before it went down, with appendfsync {policy}");
            return Some((deadline, why, case));
        }
        if !self.is_shut_down {
            return None;
        }
        let deadline = Deadline { due_ns: self.ended_ns, ..after(0, false)? };
        let case = "which it had acknowledged before its shutdown".to_owned();
        Some((deadline, "which it had acknowledged before its shutdown".to_owned(), case))
    }

    /// For how long the process ran after a time, in ns.
    fn awake_after(&self, from_ns: u64) -> u64 {
        let mut awake_ns = 0;
        let mut at_ns = from_ns;
        for (since_ns, until_ns) in self.sleeps.iter().chain([&(self.ended_ns, u64::MAX)]) {
            awake_ns += since_ns.saturating_sub(at_ns);
            at_ns = at_ns.max(*until_ns);
        }
        awake_ns
    }

    /// By how much its clock can have left virtual time since its start, in ns.
    pub(super) fn clock_skew_ns(&self, scene: Scene<'_>) -> u64 {
        let jumps_ms =
            scene.records_since(self.place, self.started_ns).map(|it| jump_ns(it).unsigned_abs() / 1_000_000);
        let shown_ms = scene.world.key_clock_ms(self.place) - self.clock_ms;
        let drift_ms = shown_ms.abs_diff(((scene.now_ns - self.started_ns) / 1_000_000).cast_signed());
        jumps_ms.fold(drift_ms + 2, u64::saturating_add).saturating_mul(1_000_000)
    }
}
