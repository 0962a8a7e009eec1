//! The writes that a master acknowledged in one write history, and what remains of them after a load.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_observe::{Operation, OperationKind, OperationOutcome, Place, WorldView};
use rcsim_protocol::{Slot, key_slot};

use super::AppendFsync;
use crate::change::{ChangeKind, Contents, KeyUses, ValueChange};
use crate::facts::time_limits::SECOND_NS;

/// Maximum data loss with `everysec` and a healthy disk (AO-6, AO-10), in ns: the time until the next fsync starts,
/// including the timer's delay, plus its duration.
const EVERYSEC_NS: u64 = 2_200_000_000;

/// A period in which only client writes changed the data of a master.
#[derive(Clone, Debug)]
pub(super) struct WriteHistory {
    since_ns: u64,
    /// When its process died, and whether the host lost power.
    ended: Option<(u64, bool)>,
    /// When its process was stopped and continued; it does not fsync meanwhile.
    stops: Vec<(u64, Option<u64>)>,
    /// How often its disk had been emptied.
    emptied: u32,
    /// Whether it wrote to its append-only file all the time.
    logged: bool,
    /// The weakest fsync policy during the period.
    policy: AppendFsync,
    /// Whether a write or an fsync of the file has failed.
    had_disk_error: bool,
}

impl WriteHistory {
    pub(super) fn new(place: Place, since_ns: u64, world: &dyn WorldView) -> WriteHistory {
        let policy = AppendFsync::Always;
        let emptied = world.disk_emptied(place);
        let mut history = WriteHistory {
            since_ns,
            ended: None,
            stops: Vec::new(),
            emptied,
            logged: true,
            policy,
            had_disk_error: false,
        };
        history.note_settings(place, world);
        history
    }

    /// Updates the policy, because the settings may have changed.
    pub(super) fn note_settings(&mut self, place: Place, world: &dyn WorldView) {
        let Some(settings) = world.node(place).map(|node| node.settings()).filter(|_| self.ended.is_none())
        else {
            return;
        };
        self.logged &= settings.appendonly;
        let now = match settings.appendfsync {
            // Without fsyncs during a rewrite, nothing is guaranteed (AO-9).
            _ if settings.no_appendfsync_on_rewrite => AppendFsync::No,
            policy => policy,
        };
        if promise(now) < promise(self.policy) {
            self.policy = now;
        }
    }

    /// Notes that the process was stopped or continued.
    pub(super) fn stop(&mut self, at_ns: u64, stopped: bool) {
        match self.stops.last_mut() {
            _ if stopped => self.stops.push((at_ns, None)),
            Some((_, until)) => *until = Some(at_ns),
            None => {}
        }
    }

    /// How long the process ran between a time and its end, without pauses, in ns.
    fn awake_after(&self, from_ns: u64) -> u64 {
        let Some((ended_ns, _)) = self.ended else { return 0 };
        let asleep = |(since, until): &(u64, Option<u64>)| {
            until.unwrap_or(ended_ns).min(ended_ns).saturating_sub((*since).max(from_ns))
        };
        ended_ns.saturating_sub(from_ns).saturating_sub(self.stops.iter().map(asleep).sum())
    }

    pub(super) fn end(&mut self, at_ns: u64, power: bool) {
        match &mut self.ended {
            // A host may lose power after its process has died.
            Some((_, lost)) => *lost |= power,
            ended => *ended = Some((at_ns, power)),
        }
    }

    pub(super) fn note_disk_error(&mut self) {
        self.had_disk_error = true;
    }

    fn lost_power(&self) -> bool {
        self.ended.is_some_and(|(_, power)| power)
    }

    /// Whether the loaded data can be compared with this period.
    pub(super) fn can_be_judged(&self, place: Place, world: &dyn WorldView) -> bool {
        self.logged
            && self.ended.is_some()
            && world.disk_emptied(place) == self.emptied
            && world.disk_lied_until_ns(place) <= self.since_ns
            // A process that exits right after the load shows no keys.
            && world.node(place).is_some_and(|node| node.can_read_keys())
    }

    /// The maximum age of a missing write before the end of the process, in ns (AO-10); `None`: any age.
    pub(super) fn allowed_ns(&self, place: Place, world: &dyn WorldView) -> Option<u64> {
        let troubled_ns = world.disk_troubled_until_ns(place);
        let healthy_ns = self.awake_after(troubled_ns.max(world.stalled_until_ns(place)));
        match self.policy {
            // The reply waits for a slow disk, and a failed write or fsync ends the process (AO-5).
            AppendFsync::Always => Some(0),
            // A failed write is retried every second (AO-11), but a failed fsync is not.
            _ if troubled_ns > self.since_ns => {
                (healthy_ns > EVERYSEC_NS + SECOND_NS && !self.lost_power()).then_some(healthy_ns)
            }
            AppendFsync::EverySec => Some(EVERYSEC_NS),
            // The page cache outlives the process.
            AppendFsync::No => (!self.lost_power()).then_some(0),
        }
    }
}

/// Ranks policies by their guarantee.
fn promise(policy: AppendFsync) -> u8 {
    match policy {
        AppendFsync::No => 0,
        AppendFsync::EverySec => 1,
        AppendFsync::Always => 2,
    }
}

/// An acknowledged write of a write history.
#[derive(Clone, Debug)]
struct LoggedWrite {
    text: String,
    slot: Slot,
    invoked_ns: u64,
    told_ns: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct LoadResult {
    /// The oldest missing write.
    missing: Option<LoggedWrite>,
    /// Of the writes that are there, the one that was sent last.
    present: Option<LoggedWrite>,
    /// A transaction that is only partly there.
    torn: Option<LoggedWrite>,
}

impl LoadResult {
    /// Compares the loaded data with the acknowledged writes.
    pub(super) fn look(
        place: Place,
        history: &WriteHistory,
        operations: &[Operation],
        ending: &BTreeSet<Slot>,
        world: &dyn WorldView,
    ) -> LoadResult {
        // A command that is still under way may have been executed before the process ended.
        let under_way = world.unfinished_operations();
        let doubtful = UnprovenWrites::among(operations.iter().chain(&under_way), ending);
        let mut survivors = Survivors { place, world, contents: BTreeMap::new() };
        let mut load = LoadResult::default();
        let acknowledged = operations.iter().filter(|it| {
            it.answered_by == Some(place) && it.invoked_ns >= history.since_ns && it.outcome.is_ok()
        });
        for operation in acknowledged {
            let (mut here, mut gone) = (None, None);
            operation.acknowledged_writes(&mut |key, kind, outcome| {
                let Some((value, there)) = survivors.has(key, kind, outcome, &doubtful) else { return };
                let write = LoggedWrite {
                    text: format!("{} {key} = {value}", kind.name()),
                    slot: key_slot(key.as_bytes()),
                    invoked_ns: operation.invoked_ns,
                    told_ns: operation.told_ns,
                };
                *(if there { &mut here } else { &mut gone }) = Some(write);
            });
            load.take(here, gone);
        }
        load
    }

    fn take(&mut self, here: Option<LoggedWrite>, gone: Option<LoggedWrite>) {
        if here.is_some() && gone.is_some() && self.torn.is_none() {
            self.torn.clone_from(&gone);
        }
        if let Some(gone) = gone
            && self.missing.as_ref().is_none_or(|oldest| gone.told_ns < oldest.told_ns)
        {
            self.missing = Some(gone);
        }
        if let Some(here) = here
            && self.present.as_ref().is_none_or(|newest| newest.invoked_ns < here.invoked_ns)
        {
            self.present = Some(here);
        }
    }

    /// The problems with this load.
    pub(super) fn problems(&self, history: &WriteHistory, allowed_ns: Option<u64>) -> Vec<LoadProblem> {
        let mut problems = Vec::new();
        if let Some(torn) = &self.torn {
            let text = format!("with only part of a transaction: {} is missing", torn.text);
            problems.push(LoadProblem { text, kind: ProblemKind::NoPrefix, slots: vec![torn.slot] });
        }
        let Some(missing) = &self.missing else { return problems };
        let age_ns = history.awake_after(missing.told_ns);
        let is_too_old = allowed_ns.is_some_and(|allowed_ns| age_ns > allowed_ns || allowed_ns == 0);
        if let Some(present) = self.present.as_ref().filter(|present| missing.told_ns < present.invoked_ns) {
            let text = format!("without {}, but with the later write {}", missing.text, present.text);
            let kind = if is_too_old { ProblemKind::NoPrefix } else { ProblemKind::RecentGap };
            // The kernel does not repeat a failed fsync, so a power loss takes those writes and leaves later ones.
            if is_too_old || !(history.had_disk_error && history.lost_power()) {
                problems.push(LoadProblem { text, kind, slots: vec![missing.slot, present.slot] });
            }
        }
        if is_too_old {
            let (ms, policy) = (age_ns / 1_000_000, history.policy.word());
            let text = format!(
                "without {}, which it had acknowledged {ms} ms before it went down, with appendfsync \
                 {policy}",
                missing.text
            );
            problems.push(LoadProblem { text, kind: ProblemKind::TooOld, slots: vec![missing.slot] });
        }
        problems
    }
}

pub(super) struct LoadProblem {
    /// The text, such as `without SET a = 1, …`.
    pub(super) text: String,
    pub(super) kind: ProblemKind,
    /// The slots of the writes that show the problem.
    pub(super) slots: Vec<Slot>,
}

#[derive(Clone, Copy)]
pub(super) enum ProblemKind {
    /// More writes are missing than the policy allows.
    TooOld,
    /// A write is missing that the policy allows to lose, but a later one is there.
    RecentGap,
    /// The data is no prefix of the writes, in any other way.
    NoPrefix,
}

/// Writes that prove nothing.
struct UnprovenWrites<'a> {
    /// Keys that expire, and slots in which others gave a key a time to live.
    ending: BTreeSet<Arc<str>>,
    ending_slots: &'a BTreeSet<Slot>,
    /// Numbers that were sent without getting a reply. They may have been written at any time, even after greater
    /// ones.
    strays: BTreeSet<(Arc<str>, u64)>,
    /// Elements that were removed, or may have been.
    removed: BTreeSet<(Arc<str>, u64)>,
    uses: BTreeMap<Arc<str>, KeyUses>,
}

impl<'a> UnprovenWrites<'a> {
    fn among<'o>(
        operations: impl Iterator<Item = &'o Operation>,
        ending_slots: &'a BTreeSet<Slot>,
    ) -> UnprovenWrites<'a> {
        let mut doubtful = UnprovenWrites {
            ending: BTreeSet::new(),
            ending_slots,
            strays: BTreeSet::new(),
            removed: BTreeSet::new(),
            uses: BTreeMap::new(),
        };
        for operation in operations {
            operation.each_part(&mut |key, kind, _| doubtful.note(key, kind));
            operation.stray_writes(&mut |key, kind| {
                if let OperationKind::Set(value) = kind {
                    doubtful.strays.insert((Arc::clone(key), *value));
                }
                doubtful.note(key, kind);
            });
        }
        doubtful
    }

    fn note(&mut self, key: &Arc<str>, kind: &OperationKind) {
        self.uses.entry(Arc::clone(key)).or_default().note(kind);
        match kind {
            OperationKind::SetFor { .. }
            | OperationKind::SetField(_)
            | OperationKind::Fill { .. }
            | OperationKind::Expire { .. }
            | OperationKind::Lock { .. }
            // Without a reply it may have taken any element.
            | OperationKind::Pop => _ = self.ending.insert(Arc::clone(key)),
            OperationKind::RemoveMember(value) => _ = self.removed.insert((Arc::clone(key), *value)),
            _ => {}
        }
    }

    fn may_end(&self, key: &Arc<str>) -> bool {
        let slots = self.ending_slots;
        self.uses.get(key).is_some_and(|uses| uses.is_mixed())
            || self.ending.contains(key)
            || (!slots.is_empty() && slots.contains(&key_slot(key.as_bytes())))
    }
}

/// The data of a node; each key is read once.
struct Survivors<'a> {
    place: Place,
    world: &'a dyn WorldView,
    contents: BTreeMap<Arc<str>, Contents>,
}

impl Survivors<'_> {
    /// The number of a write, and whether it or a later one is there; `None` if this cannot be decided.
    fn has(
        &mut self,
        key: &Arc<str>,
        kind: &OperationKind,
        outcome: &OperationOutcome,
        doubtful: &UnprovenWrites<'_>,
    ) -> Option<(u64, bool)> {
        if doubtful.may_end(key) {
            return None;
        }
        let change = ValueChange::of(kind, outcome).filter(|change| !change.kind.is_removal())?;
        let (place, world) = (self.place, self.world);
        let read = || world.stored_value(place, key.as_bytes()).map(|value| Contents::of(&value));
        let contents = self.contents.entry(Arc::clone(key)).or_insert_with(|| read().unwrap_or_default());
        let value = change.value;
        let is_unproven = match change.kind {
            ChangeKind::Added => doubtful.removed.contains(&(Arc::clone(key), value)),
            _ => contents
                .number_of(change.field.as_deref())
                .is_some_and(|it| it < value && doubtful.strays.contains(&(Arc::clone(key), it))),
        };
        (!is_unproven).then(|| (value, contents.has(&change)))
    }
}
