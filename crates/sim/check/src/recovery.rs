//! S17: the data that a restarted master loads is a prefix of the writes that it acknowledged, and not too short.
//!
//! [`life`] knows which writes the disk had to keep, and [`writes`] which of them the node has. Each missing write is a
//! violation of its own, so a cause that explains one hides no other.

mod life;
mod write_log;
mod writes;

use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};
use crate::operation_log::OperationLog;
use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::{DamageCause, DataSource};
use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, Observable, Operation, Place, Reconfiguration, Record,
};
use rcsim_protocol::Version;

pub(crate) use life::Deadline;
use life::Life;
use write_log::WriteLog;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S17",
    name: "append-only file",
    kind: FindingKind::Safety,
    sentence: "A master that restarts from its own disk can load its files, and gets back its writes in order \
        up to some point, never part of a transaction. With appendfsync always or after a shutdown, the \
        append-only file lacks no write; with everysec, at most those of the last 2.2 s in which the process \
        ran, plus a round trip. A snapshot has every write from before its start.",
    rules: &["AO-2", "AO-5", "AO-6", "AO-10", "AO-13", "AO-15", "RB-2", "RB-7"],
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
        EventKind::RdbSaved,
        EventKind::FullResync,
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::IdentityChanged,
        EventKind::ReplicationUp,
        EventKind::Paused,
        EventKind::Resumed,
        EventKind::Crashed,
        EventKind::PoweredOff,
        EventKind::Exited,
        EventKind::FaultStarted,
        EventKind::FaultEnded,
        EventKind::ProgramAsked,
        EventKind::ProgramEnded,
    ],
    examines: Examines::Events(&[EventKind::DataLoaded]),
    scope: Scope::SingleNodes,
    effect: "the append-only file did not restore the data",
    evidence: Evidence::Moment(&[EventKind::DataLoaded, EventKind::DataDamaged, EventKind::Started]),
    section: "Restarts and membership",
    manual: MANUAL,
};

const MANUAL: &str = "\
A master that restarts from its own disk can load its files. It gets back its writes in order up to some point, and
never a part of a transaction.

| The node loads | Writes that must be there |
|---|---|
| an AOF with `appendfsync always`, or any AOF after a clean shutdown | all |
| an AOF with `everysec` | all but those of the last 2.2 s in which the process ran, plus one round trip |
| an AOF with `no` | all, unless the host lost power |
| a snapshot | all from before its start |

With `rdb-del-sync-files`, a master without persistence deletes its snapshot after a full sync from the disk
([CF-40](../rules/18-configuration.md#CF-40)). It may then restart empty, until it saves a snapshot for another reason.
A snapshot that it saves before the deletion, for example by `SAVE` during the transfer, does not count: it has the
same file name, and is deleted instead. rcsim infers the deletion from the settings, so a snapshot that is missing for
another reason passes too.

rcsim looks for the writes that the last process acknowledged to simulated clients since it became a master. It skips
cache fills, keys that may have expired, keys that several workloads share, and list elements that an unanswered pop may
have taken.

Each missing write needs its own cause. The exemptions cover faulty disks (`slow-disk`, `failed-fsync`, `lying-disk`),
later changes to the key (`key-changed`, `operator-ttl`) and downgrades (`newer-snapshot`). An operator's command counts
only for its own keys, and a TTL that it sets only after it has run out. MIGRATE and the commands on a server binary
count for the whole slot.";

/// The detail of a violation: an acknowledged write that the loaded data lacks.
pub(crate) struct Missing {
    pub(crate) problem: Problem,
    /// When the write was sent and acknowledged, in ns.
    pub(crate) invoked_ns: u64,
    pub(crate) told_ns: u64,
    /// When the process that acknowledged it had loaded its data, in ns.
    pub(crate) started_ns: u64,
    /// The last event since the write by which something other than a simulated client may have changed its key.
    pub(crate) changed_by: Option<Record>,
    /// The command of an operator whose TTL may have ended the key since the write.
    pub(crate) expired_by: Option<Record>,
    /// How many writes are missing up to this one, apart from those whose keys were changed.
    pub(crate) rank: u64,
    /// Whether no write of the process was found.
    pub(crate) is_all_gone: bool,
    /// The bytes that this load cut from the end of the file.
    pub(crate) cut: u64,
}

#[derive(Clone, Copy)]
pub(crate) enum Problem {
    /// The disk had to keep the write.
    Overdue(Deadline),
    /// A later write is there.
    Gap,
    /// Another part of its transaction is there.
    PartOfTransaction,
}

/// The detail of a violation: files that cannot be loaded.
pub(crate) struct Unloadable {
    pub(crate) why: DamageCause,
    pub(crate) is_log: bool,
    /// A time, in ns, at which a version ran that may have written a file which the present one cannot read (DV-68).
    pub(crate) foreign_ns: Option<u64>,
}

#[derive(Clone, Default)]
pub(crate) struct Recovery {
    /// The last process of each place that has loaded its data.
    lives: LiteMap<Place, Life>,
    /// The places whose last process started with `appendonly yes`. One that fails to load is gone at that event.
    loading_log: BTreeSet<Place>,
    writes: WriteLog,
}

impl Invariant for Recovery {
    fn begin(&mut self, scene: Scene<'_>) {
        for (place, node) in scene.all_running() {
            self.lives.insert(place, Life::new(place, node, scene));
            self.loading_log.extend(node.settings().appendonly.then_some(place));
        }
    }

    fn observe_packed_log(&mut self, log: &OperationLog) {
        self.writes.share(log);
    }

    fn observe_operations(&mut self, operations: &[Operation], _: Scene<'_>, _: &mut dyn Findings) {
        self.writes.add(operations);
    }

    fn observe_reconfiguration(&mut self, place: Place, _: Reconfiguration, scene: Scene<'_>) {
        self.lives.entry(place).and_modify(|life| life.read_settings(scene));
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        // Settings are certain only up to their last reading, and these events may come just before a change.
        if let Event::FaultStarted { .. }
        | Event::FaultEnded { .. }
        | Event::ProgramAsked { .. }
        | Event::ProgramEnded { .. } = record.event
        {
            return self.lives.iter_mut().for_each(|(_, life)| life.read_settings(scene));
        }
        let Some(place) = record.place else { return };
        self.lives.entry(place).and_modify(|life| life.observe(&record.event, scene));
        match (&record.event, scene.world.node(place)) {
            (Event::Started { .. }, Some(node)) => {
                self.loading_log.remove(&place);
                self.loading_log.extend(node.settings().appendonly.then_some(place));
                let is_load =
                    |event: &Event| matches!(event, Event::LoadingStarted { .. } | Event::DataLoaded { .. });
                if !node.is_loading() && !scene.turn.later().any(is_load) {
                    self.lives.entry(place).and_modify(Life::note_missing_file);
                    self.judge_load(place, 0, scene, findings);
                }
            }
            (Event::DataLoaded { from, cut, .. }, _) => {
                self.loading_log.extend((*from == DataSource::Log).then_some(place));
                self.judge_load(place, *cut, scene, findings);
            }
            (Event::DataDamaged { why }, _) => self.judge_damage(place, *why, scene, findings),
            _ => (),
        }
    }
}

impl Recovery {
    fn judge_load(&mut self, place: Place, cut: u64, scene: Scene<'_>, findings: &mut dyn Findings) {
        let node = scene.world.node(place);
        let is_log = self.loading_log.contains(&place);
        let last = self.lives.remove(&place).filter(|life| life.has_promised(is_log, scene));
        self.lives.extend(node.map(|node| (place, Life::new(place, node, scene))));
        let Some(mut life) = last else { return };
        if self.writes.is_empty() {
            return;
        }
        let name = scene.place_name(place);
        let Some(node) = node.filter(|node| node.can_read_keys()) else {
            return findings
                .not_judged(&DESCRIPTION, format!("the keys that {name} loaded could not be read"));
        };
        // A command that is still in flight may have been executed before the process ended.
        let in_flight = scene.world.unfinished_operations();
        let operations = self.writes.for_process(life.started_ns, &in_flight);
        life.add_stall(self.writes.for_process(life.started_ns, &[]));
        let comparison = writes::compare(&life, is_log, operations, node, scene);
        let mut rank = 0;
        let (file, file_case) = file_name(is_log);
        for write in &comparison.missing {
            let writes::ByOthers { changed_by, expired_by, .. } = write.by_others;
            rank += u64::from(changed_by.or(expired_by).is_none());
            let mut report = |problem, how: &str, case: &str| {
                let text = format!("{name} has loaded its {file} without {write}, {how}.");
                let case = format!("N has loaded its {file_case} without {write}, {case}.");
                let missing = Missing {
                    problem,
                    invoked_ns: write.invoked_ns,
                    told_ns: write.told_ns,
                    started_ns: life.started_ns,
                    changed_by: changed_by.cloned(),
                    expired_by: expired_by.cloned(),
                    rank,
                    is_all_gone: comparison.newest.is_none(),
                    cut,
                };
                let mut violation = Violation::new(&DESCRIPTION, vec![place], text)
                    .in_case(case)
                    .of_slot(write.slot)
                    .with(missing);
                if let Problem::Overdue(Deadline { by_ns, is_timed: true, .. }) = problem {
                    violation = violation.late(write.told_ns, by_ns);
                }
                findings.report(scene, violation.of_key(write.key.as_bytes()));
            };
            if write.is_torn {
                let case = "but with another part of its transaction";
                report(Problem::PartOfTransaction, "but with another part of its transaction", case);
            }
            if let Some(later) = comparison.newest.as_ref().filter(|it| write.told_ns < it.invoked_ns) {
                let case = format!("but with the later write {later}");
                report(Problem::Gap, &format!("but with the later write {later}"), &case);
            }
            if let Some((deadline, why, case)) =
                life.missed_deadline(write.invoked_ns, write.told_ns, is_log, scene)
            {
                report(Problem::Overdue(deadline), &why, &case);
            }
        }
    }

    fn judge_damage(&self, place: Place, why: DamageCause, scene: Scene<'_>, findings: &mut dyn Findings) {
        let is_log = self.loading_log.contains(&place);
        // A torn end is no damage, although the settings may refuse it. A snapshot may come from a master or a backup.
        let is_own_snapshot = || self.lives.get(&place).is_some_and(|life| life.has_promised(false, scene));
        if why == DamageCause::EndsEarly || !(is_log || is_own_snapshot()) {
            return;
        }
        // A real server takes a snapshot with an unknown signature for malformed commands.
        let foreign = if matches!(why, DamageCause::Snapshot | DamageCause::BadFormat) {
            foreign_writer(place, is_log, scene)
        } else {
            None
        };
        let reason = match (foreign, why) {
            (Some((_, writer, reader)), _) => format!("{reader} cannot read the snapshot format of {writer}"),
            (_, DamageCause::BadManifest) => "its manifest is invalid".to_owned(),
            (_, DamageCause::MissingFile) => "a file is missing".to_owned(),
            (_, DamageCause::EndsEarlyBeforeOthers) => {
                "a file ends in the middle of a command, and another one follows".to_owned()
            }
            (_, DamageCause::Snapshot) => {
                format!("{} is damaged", if is_log { "its base file" } else { "it" })
            }
            _ => "it contains bytes that are not a command".to_owned(),
        };
        let case = match (foreign, why) {
            (Some((_, writer, reader)), _) => {
                &format!("{reader} cannot read the snapshot format of {writer}")
            }
            (_, DamageCause::BadManifest) => "its manifest is invalid",
            (_, DamageCause::MissingFile) => "a file is missing",
            (_, DamageCause::EndsEarlyBeforeOthers) => {
                "a file ends in the middle of a command, and another one follows"
            }
            (_, DamageCause::Snapshot) if is_log => "its base file is damaged",
            (_, DamageCause::Snapshot) => "it is damaged",
            _ => "it contains bytes that are not a command",
        };
        let (file, file_case) = file_name(is_log);
        let text = format!("{} cannot load its {file}: {reason}.", scene.place_name(place));
        let case = format!("N cannot load its {file_case}: {case}.");
        let detail = Unloadable { why, is_log, foreign_ns: foreign.map(|(at_ns, ..)| at_ns) };
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).in_case(case).with(detail));
    }
}

/// A time at which a version ran whose snapshots the present one cannot read, and both versions. Each version since the
/// last complete save counts: a process can end between the rename and the event that reports it.
fn foreign_writer(place: Place, is_log: bool, scene: Scene<'_>) -> Option<(u64, Version, Version)> {
    let save = if is_log { EventKind::AofRewritten } else { EventKind::RdbSaved };
    let saved_ns = scene.last_of(place, &[save]).map_or(0, |it| it.at_ns);
    let starts = scene.records_since(place, saved_ns).filter(|it| it.event.kind() == EventKind::Started);
    let reader = scene.version_at(place, scene.now_ns)?;
    starts.map(|it| it.at_ns).chain([saved_ns]).find_map(|at_ns| {
        let writer = scene.version_at(place, at_ns)?;
        (!reader.reads_snapshots(writer.snapshots())).then_some((at_ns, writer, reader))
    })
}

/// The file's name in a text, and in a case.
fn file_name(is_log: bool) -> (&'static str, &'static str) {
    if is_log { ("append-only file", "append-only file") } else { ("snapshot", "snapshot") }
}

#[cfg(test)]
pub(crate) mod tests;
