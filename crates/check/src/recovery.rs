//! S17: the data that a node loads from its append-only file is a prefix of its history, and not too short.
//!
//! The writes that a master acknowledges without interruption form a *write history*: it starts when the node becomes
//! master, or when its data last changed in another way, and ends with the process. Of these writes, only the last
//! ones may be missing after the load, transactions must be complete, and everything that `appendfsync` guarantees
//! must be there. A write that was acknowledged before another one was sent was executed before it. Not checked: keys
//! with a time to live, writes of replicas, disks that reported false fsyncs, and gaps after a disk error and a power loss. If the disk had faults, the age
//! is checked only with `appendfsync always` (W-AO-01), or if the host kept its power and the process had a few
//! seconds to catch up.

mod base_versions;
mod dropped_keys;
mod write_history;

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::{DamageCause, DataSource};
use rcsim_observe::{
    Event, EventKind, Fact, Finding, FindingKind, Observable, Operation, Place, Record, WorldView,
};
use rcsim_protocol::settings::AppendFsync;
use rcsim_protocol::{Slot, key_slot};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::own_role::is_master;
use crate::facts::servers::Servers;
use crate::known;
use base_versions::BaseVersions;
use dropped_keys::DroppedKeys;
use write_history::{LoadResult, ProblemKind, WriteHistory};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S17",
    name: "append-only file",
    kind: FindingKind::Safety,
    sentence: "Loading the append-only file restores the node's writes in order up to some point, and \
        never part of a transaction. With appendfsync always no write is missing; with everysec and a \
        healthy disk, at most the last 2 s. The files are intact.",
    rules: &["AO-2", "AO-5", "AO-6", "AO-10", "AO-13", "AO-15"],
    weaknesses: &[
        known::SWALLOWED_LOG,
        known::TORN_BEHIND,
        known::CLOCK_JUMP,
        known::FOREIGN_BASE,
        known::DROPPED_KEYS,
    ],
    cost: Cost::PerChange,
    needs: &[
        Observable::Fact(Fact::Keys),
        Observable::Event(EventKind::DataLoaded),
        Observable::Event(EventKind::KeysChanged),
        Observable::Event(EventKind::KeyEvicted),
    ],
    events: &[
        EventKind::Started,
        EventKind::DataLoaded,
        EventKind::DataDamaged,
        EventKind::AofRewritten,
        EventKind::AofError,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::ReplicationUp,
        EventKind::KeysDropped,
        EventKind::KeysMigrated,
        EventKind::KeysChanged,
        EventKind::KeyEvicted,
        EventKind::SlotsMoved,
        EventKind::Paused,
        EventKind::Resumed,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::ClockJumped,
    ],
};

/// Checks what nodes load from their append-only files.
#[derive(Clone, Debug, Default)]
pub struct Recovery {
    histories: LiteMap<Place, WriteHistory>,
    /// Nodes whose last process had an append-only file.
    logged: BTreeSet<Place>,
    /// Nodes whose present process runs with `appendonly no`.
    running_without_log: BTreeSet<Place>,
    /// Nodes whose append-only file does not have their data yet: they synchronised with a master or switched it on, and
    /// the rewrite is not complete (AO-14).
    unlogged: BTreeSet<Place>,
    /// Nodes whose append-only file was truncated at a load and has not been rewritten since (AO-15).
    cut: BTreeSet<Place>,
    /// When each node last completed a rewrite or lost power, in ns. Earlier failed fsyncs have no further effect.
    settled_ns: LiteMap<Place, u64>,
    /// Nodes that lost power during an fsync or after a disk fault, and have loaded no log since. If that hit the last
    /// fsync of an incremental file, the file has lost its end although the next one has begun (W-X-18).
    interrupted: BTreeSet<Place>,
    /// Nodes that have found such a file, and not rewritten it. The failed start truncates the file without an fsync, so
    /// the next power loss can bring the torn end back.
    torn_behind: BTreeSet<Place>,
    /// Nodes whose clock was set back since they started. The next fsync waits until the clock has caught up (AO-6).
    set_back: BTreeSet<Place>,
    /// Slots with a key that was evicted, or that got a time to live from an operator or a program.
    ending: BTreeSet<Slot>,
    bases: BaseVersions,
    dropped: DroppedKeys,
    servers: Servers,
    found: Vec<Finding>,
}

impl Recovery {
    /// Reads the initial state, because the first event may be a power loss.
    pub fn start(&mut self, world: &dyn WorldView) {
        for place in (0..world.place_count()).map(Place) {
            self.note_settings(place, world);
            self.bases.note_start(place, world);
            self.servers.note_start(place, world);
            self.begin(place, 0, world);
        }
    }

    /// Handles a record. `operations` are all completed operations so far; `world` is the state after the record.
    pub fn observe(&mut self, record: &Record, operations: &[Operation], world: &dyn WorldView) {
        // CONFIG SET has no event of its own, and the settings are gone with the process.
        if let Event::FaultStarted { .. }
        | Event::FaultEnded { .. }
        | Event::ProgramAsked { .. }
        | Event::ProgramEnded { .. } = record.event
        {
            (0..world.place_count()).for_each(|place| self.note_settings(Place(place), world));
        }
        let Some(place) = record.place else { return };
        self.note_settings(place, world);
        self.dropped.observe(place, record, world);
        if let Event::Started { .. } = record.event {
            self.bases.note_start(place, world);
            self.servers.note_start(place, world);
        }
        if let Event::KeysChanged { slot: Some(slot), ends: true, .. } = record.event {
            self.ending.insert(slot);
        }
        if let Event::KeyEvicted { key } = &record.event {
            self.ending.insert(key_slot(key));
        }
        match record.event {
            Event::Promoted { .. }
            | Event::KeysDropped { .. }
            | Event::KeysMigrated { .. }
            | Event::KeysChanged { .. } => {
                self.begin(place, record.at_ns, world);
            }
            Event::SlotsMoved { from: Some(from), .. }
                if world.node(place).is_some_and(|node| node.me() == from) =>
            {
                self.begin(place, record.at_ns, world);
            }
            Event::Reconfigured { .. } => _ = self.histories.remove(&place),
            Event::ReplicationUp { full: true, .. } => _ = self.unlogged.insert(place),
            Event::AofRewritten { .. } => {
                self.cut.remove(&place);
                self.torn_behind.remove(&place);
                self.settled_ns.insert(place, record.at_ns);
                self.bases.note_rewrite(place);
                if self.unlogged.remove(&place) {
                    self.begin(place, record.at_ns, world);
                }
            }
            Event::AofError => _ = self.histories.entry(place).and_modify(WriteHistory::note_disk_error),
            Event::ClockJumped { by_ms } if by_ms < 0 => _ = self.set_back.insert(place),
            Event::Paused | Event::Resumed => {
                let stopped = record.event == Event::Paused;
                self.histories.entry(place).and_modify(|history| history.stop(record.at_ns, stopped));
            }
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                self.unlogged.remove(&place);
                self.running_without_log.remove(&place);
                let power = record.event == Event::PoweredOff;
                if power {
                    self.note_power_loss(place, record.at_ns, world);
                }
                self.histories.entry(place).and_modify(|history| history.end(record.at_ns, power));
            }
            Event::Started { .. } if loads_nothing(place, world) => {
                self.judge(place, record.at_ns, operations, world);
            }
            Event::DataLoaded { from, cut, .. } => {
                if from == DataSource::Log {
                    self.judge(place, record.at_ns, operations, world);
                }
                if cut > 0 {
                    self.cut.insert(place);
                }
            }
            Event::DataDamaged { why } => self.judge_damage(place, why, record.at_ns, world),
            _ => {}
        }
    }

    /// The findings so far.
    pub fn findings(&self) -> Vec<Finding> {
        self.found.clone()
    }

    /// Notes the settings in advance, because a process that fails to load its data is gone when the event arrives.
    fn note_settings(&mut self, place: Place, world: &dyn WorldView) {
        let Some(node) = world.node(place) else { return };
        if node.settings().appendonly {
            self.logged.insert(place);
            // The file has the data only after its first rewrite (AO-14).
            self.unlogged.extend(self.running_without_log.take(&place));
        } else {
            self.logged.remove(&place);
            self.running_without_log.insert(place);
        }
        if let Some(history) = self.histories.get_mut(&place) {
            history.note_settings(place, world);
        }
    }

    /// The server ignores a failure of an incremental file's last fsync, so a disk fault acts like an interruption.
    fn note_power_loss(&mut self, place: Place, at_ns: u64, world: &dyn WorldView) {
        let settled_ns = self.settled_ns.insert(place, at_ns).unwrap_or(0);
        let may_have_failed = world.disk_troubled_until_ns(place) > settled_ns;
        if world.fsync_was_interrupted(place) || may_have_failed || self.torn_behind.contains(&place) {
            self.interrupted.insert(place);
        }
    }

    /// Starts a write history: from now on everything that the master acknowledges must be in its file.
    fn begin(&mut self, place: Place, at_ns: u64, world: &dyn WorldView) {
        self.histories.remove(&place);
        let Some(node) = world.node(place) else { return };
        if is_master(node) && node.settings().appendonly && !self.unlogged.contains(&place) {
            self.histories.insert(place, WriteHistory::new(place, at_ns, world));
        }
    }

    fn judge(&mut self, place: Place, at_ns: u64, operations: &[Operation], world: &dyn WorldView) {
        if let Some(history) =
            self.histories.remove(&place).filter(|history| history.can_be_judged(place, world))
        {
            let load = LoadResult::look(place, &history, operations, &self.ending, world);
            for complaint in load.problems(&history, history.allowed_ns(place, world)) {
                let known_as = match complaint.kind {
                    _ if self.cut.contains(&place) => Some(known::SWALLOWED_LOG),
                    ProblemKind::TooOld if self.set_back.contains(&place) => Some(known::CLOCK_JUMP),
                    ProblemKind::RecentGap if self.interrupted.contains(&place) => Some(known::TORN_BEHIND),
                    _ if complaint.slots.iter().any(|slot| self.dropped.are_in_file(place, *slot)) => {
                        Some(known::DROPPED_KEYS)
                    }
                    _ => None,
                };
                let text = format!(
                    "{place} has loaded its append-only file {}.",
                    complaint.text,
                    place = world.place_name(place)
                );
                self.report(place, at_ns, text, known_as);
            }
        }
        self.set_back.remove(&place);
        self.dropped.note_load(place);
        self.interrupted.remove(&place);
        self.begin(place, at_ns, world);
    }

    /// Handles a file that cannot be loaded. The settings may refuse a truncated file.
    fn judge_damage(&mut self, place: Place, why: DamageCause, at_ns: u64, world: &dyn WorldView) {
        self.histories.remove(&place);
        let lied = world.disk_lied_until_ns(place) > 0;
        if lied || !self.logged.contains(&place) || why == DamageCause::EndsEarly {
            return;
        }
        let is_not_last = why == DamageCause::EndsEarlyBeforeOthers;
        let is_torn_behind = is_not_last && self.interrupted.contains(&place);
        self.torn_behind.extend(is_torn_behind.then_some(place));
        // A rewrite has begun a new file behind one in which the truncation left a MULTI open.
        let is_left_open = is_not_last && !is_torn_behind && self.cut.contains(&place);
        // A real server takes a snapshot with an unknown signature for malformed commands.
        let fits_foreign_base = matches!(why, DamageCause::Snapshot | DamageCause::BadFormat);
        let (reason, known_as) = match self.bases.foreign(place).filter(|_| fits_foreign_base) {
            Some((writer, reader)) => {
                (format!("{reader} cannot read a base file that {writer} wrote"), Some(known::FOREIGN_BASE))
            }
            None if is_left_open => (damage(why).to_owned(), Some(known::SWALLOWED_LOG)),
            None => (damage(why).to_owned(), is_torn_behind.then_some(known::TORN_BEHIND)),
        };
        let text = format!("{} cannot load its append-only file: {reason}.", world.place_name(place));
        self.report(place, at_ns, text, known_as);
    }

    fn report(&mut self, place: Place, at_ns: u64, text: String, known_as: Option<&'static str>) {
        let (id, kind) = (DESCRIPTION.id.to_owned(), DESCRIPTION.kind);
        let known_as = known_as.filter(|name| self.servers.may_explain(name));
        self.found.push(Finding { id, kind, at_ns, places: vec![place], text, known_as, led_by: Vec::new() });
    }
}

/// Whether a started node has an append-only file and has already finished loading.
fn loads_nothing(place: Place, world: &dyn WorldView) -> bool {
    world.node(place).is_some_and(|node| node.settings().appendonly && !node.is_loading())
}

fn damage(why: DamageCause) -> &'static str {
    match why {
        DamageCause::BadManifest => "its manifest is invalid",
        DamageCause::MissingFile => "a file is missing",
        DamageCause::EndsEarly => "it ends in the middle of a command",
        DamageCause::EndsEarlyBeforeOthers => {
            "a file ends in the middle of a command, and another one follows"
        }
        DamageCause::BadFormat | DamageCause::UnknownCommand | DamageCause::Crash => {
            "it contains bytes that are not a command"
        }
        DamageCause::Snapshot => "its base file is damaged",
    }
}

#[cfg(test)]
mod tests;
