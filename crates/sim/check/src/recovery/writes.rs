//! Compares the writes of one process with the data that the next one has loaded.
//!
//! A write counts as missing only if nothing that the clients did explains the state of its key, and as present only if
//! no earlier state of the key looks the same.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use rcsim_observe::{Event, NodeView, Operation, OperationKind, OperationOutcome, Record};
use rcsim_protocol::{Change, SharedSort, Slot, SlotSet, key_slot};

use super::life::Life;
use crate::change::{ChangeKind, Contents, KeyUses, ValueChange, parts};
use crate::facts::past_events::jump_ns;
use crate::scene::Scene;

/// What an operation did to one key.
pub(super) struct Write<'a> {
    pub(super) key: Arc<str>,
    pub(super) slot: Slot,
    kind: OperationKind,
    change: ValueChange,
    pub(super) invoked_ns: u64,
    /// `u64::MAX` without a reply.
    pub(super) told_ns: u64,
    /// Whether another part of its transaction is there.
    pub(super) is_torn: bool,
    pub(super) by_others: ByOthers<'a>,
}

/// What something other than a simulated client has done to the key of a write. See [`Missing`](super::Missing).
#[derive(Default)]
pub(super) struct ByOthers<'a> {
    pub(super) changed_by: Option<&'a Record>,
    pub(super) expired_by: Option<&'a Record>,
    /// Whether it changed or ended the key at any time in the life of the process.
    was_changed: bool,
}

impl<'a> Write<'a> {
    /// `None` if the operation changed nothing that can be lost.
    fn new(
        key: &Arc<str>,
        kind: &OperationKind,
        outcome: &OperationOutcome,
        invoked_ns: u64,
        told_ns: u64,
    ) -> Option<Write<'a>> {
        let slot = key_slot(key.as_bytes());
        let change = ValueChange::of(kind, outcome)?;
        let key = Arc::clone(key);
        let kind = kind.clone();
        let by_others = ByOthers::default();
        Some(Write { key, slot, kind, change, invoked_ns, told_ns, is_torn: false, by_others })
    }
}

impl fmt::Display for Write<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} = {}", self.kind.name(), self.key, self.change.value)
    }
}

#[derive(Default)]
pub(super) struct Comparison<'a> {
    /// The writes that are missing, oldest first.
    pub(super) missing: Vec<Write<'a>>,
    /// Of the writes that are there, the one that was sent last.
    pub(super) newest: Option<Write<'a>>,
}

pub(super) fn compare<'a>(
    life: &Life,
    is_log: bool,
    operations: impl Iterator<Item = Cow<'a, Operation>> + Clone,
    node: &dyn NodeView,
    scene: Scene<'a>,
) -> Comparison<'a> {
    let operations = operations.filter(|it| it.invoked_ns <= life.ended_ns);
    let keys = load_keys(life, operations.clone(), scene);
    let changes = OtherChanges::of(life, scene);
    let mut comparison = Comparison::default();
    let clock_ns = scene.now_ns.saturating_add(life.clock_skew_ns(scene));
    // Later versions delete the keys of foreign slots right after the load (BT-7).
    let is_shown =
        |slot| !node.series().has(Change::ForeignKeysAreDeleted) || node.owner(slot) == Some(node.me());
    for operation in operations.filter(|it| it.invoked_ns >= life.master_ns) {
        let is_told = operation.answered_by == Some(life.place) && operation.outcome.is_ok();
        let invoked_ns = operation.invoked_ns;
        let told_ns = if is_told { operation.told_ns } else { u64::MAX };
        // Even a transaction without a reply must be whole.
        let is_open = operation.unanswered && parts(&operation).nth(1).is_some();
        if !(is_told || is_open) || is_log && !life.has_logged(invoked_ns, told_ns) {
            continue;
        }
        let first_missing = comparison.missing.len();
        let mut is_there = false;
        for (key, kind, outcome) in parts(&operation).filter(|part| is_open || part.2.is_ok()) {
            let write = Write::new(key, kind, outcome, invoked_ns, told_ns);
            let Some(mut write) = write.filter(|it| is_shown(it.slot)) else { continue };
            write.by_others = changes.since(&write, life, scene);
            match keys[&**key].has(&write, clock_ns) {
                Some(false) => comparison.missing.push(write),
                Some(true) => {
                    is_there = true;
                    if is_told && comparison.newest.as_ref().is_none_or(|it| it.invoked_ns < invoked_ns) {
                        comparison.newest = Some(write);
                    }
                }
                None => (),
            }
        }
        comparison.missing[first_missing..].iter_mut().for_each(|write| write.is_torn = is_there);
    }
    comparison.missing.shared_sort_by_key(|write| write.told_ns);
    comparison
}

/// The keys of these operations, as the node has loaded them.
fn load_keys<'a>(
    life: &Life,
    operations: impl Iterator<Item = Cow<'a, Operation>>,
    scene: Scene<'_>,
) -> BTreeMap<Arc<str>, Key> {
    let mut keys: BTreeMap<Arc<str>, Key> = BTreeMap::new();
    for operation in operations {
        for (key, kind, outcome) in parts(&operation) {
            let load = || scene.world.stored_value(life.place, key.as_bytes()).map(|it| Contents::of(&it));
            let new = || Key { contents: load().unwrap_or_default(), ..Key::default() };
            keys.entry(Arc::clone(key)).or_insert_with(new).note(&operation, kind, outcome, life);
        }
    }
    keys
}

/// By how much any two clocks can have disagreed so far, in ns.
fn clock_spread_ns(scene: Scene<'_>) -> u64 {
    let jumps_ns = scene.facts.journal.since(0).map(|record| jump_ns(record).unsigned_abs());
    let errors_ns = scene.facts.places().map(|place| scene.world.clock_error_ns(place).unsigned_abs());
    jumps_ns.fold(errors_ns.max().unwrap_or(0).saturating_mul(2), u64::saturating_add)
}

/// A loaded key, and what the clients did that can undo a write to it.
#[derive(Default)]
struct Key {
    contents: Contents,
    uses: KeyUses,
    /// The clients that set its value. The numbers of different clients have no order.
    setters: BTreeSet<u32>,
    /// Numbers that were sent without getting a reply. They may have been written twice, or after greater ones.
    strays: BTreeSet<u64>,
    /// Elements and tokens that were removed, or may have been.
    removed: BTreeSet<u64>,
    /// Whether a pop got no reply. It may have taken the head of the list.
    has_stray_pop: bool,
    /// When the oldest element that is still in the list was acknowledged, in ns.
    head_ns: Option<u64>,
    /// The first time at which an EXPIRE may have ended it, in ns.
    expires_ns: Option<u64>,
}

impl Key {
    fn note(&mut self, operation: &Operation, kind: &OperationKind, outcome: &OperationOutcome, life: &Life) {
        self.uses.note(kind);
        // What the command does if it succeeds.
        let change = ValueChange::of(kind, if *kind == OperationKind::Pop { outcome } else { &SUCCESS });
        match (kind, change) {
            (OperationKind::Expire { for_ms }, _) => {
                // The clock of another process may differ by any amount.
                let is_own =
                    operation.answered_by == Some(life.place) && operation.invoked_ns >= life.master_ns;
                let at_ns = if is_own { expiry_ns(operation.invoked_ns, *for_ms) } else { 0 };
                self.expires_ns = Some(self.expires_ns.map_or(at_ns, |first_ns| first_ns.min(at_ns)));
            }
            (_, Some(change)) if change.kind.is_removal() => {
                self.removed.extend((change.kind == ChangeKind::Removed).then_some(change.value));
            }
            (_, Some(change)) if change.kind != ChangeKind::Count => {
                self.setters.extend((change.kind == ChangeKind::Number).then_some(operation.client));
                if operation.unanswered {
                    self.strays.insert(change.value);
                } else if matches!(kind, OperationKind::Append(_)) && self.contents.has(&change) {
                    self.head_ns =
                        Some(self.head_ns.map_or(operation.told_ns, |ns| ns.min(operation.told_ns)));
                }
            }
            _ => (),
        }
        self.has_stray_pop |=
            *kind == OperationKind::Pop && operation.unanswered && operation.ended_ns >= life.started_ns;
    }

    /// Whether the write is there; `None` if the key cannot tell. `clock_ns` is the latest time that the node's clock
    /// may have shown.
    fn has(&self, write: &Write<'_>, clock_ns: u64) -> Option<bool> {
        let change = &write.change;
        if self.uses.is_mixed() || self.setters.len() > 1 || self.expires_ns.is_some_and(|ns| ns <= clock_ns)
        {
            return None;
        }
        let number = self.contents.number_of(change.field.as_deref());
        if self.contents.has(change) {
            return match change.kind {
                ChangeKind::Number => number == Some(change.value),
                // A counter that was deleted and began again has had this count before.
                ChangeKind::Count => !write.by_others.was_changed,
                ChangeKind::Added => true,
                ChangeKind::Removed | ChangeKind::Processed => false,
            }
            .then_some(true);
        }
        let is_expired = change.for_ms.is_some_and(|ms| expiry_ns(write.invoked_ns, ms) <= clock_ns);
        let is_undone = match change.kind {
            ChangeKind::Number => number.map_or(is_expired, |older| self.strays.contains(&older)),
            ChangeKind::Added => {
                let may_be_popped =
                    self.has_stray_pop && self.head_ns.is_none_or(|ns| write.invoked_ns <= ns);
                is_expired || may_be_popped || self.removed.contains(&change.value)
            }
            ChangeKind::Removed => self.strays.contains(&change.value),
            ChangeKind::Count | ChangeKind::Processed => false,
        };
        (!is_undone).then_some(false)
    }
}

const SUCCESS: OperationOutcome = OperationOutcome::Counted(1);

fn expiry_ns(invoked_ns: u64, for_ms: u64) -> u64 {
    invoked_ns.saturating_add(for_ms.saturating_mul(1_000_000))
}

/// The last events by which the process lost or got keys without a write of a client. Only an eviction names its key;
/// the others name slots.
#[derive(Default)]
struct OtherChanges<'a> {
    keys: BTreeMap<&'a [u8], &'a Record>,
    slots: BTreeMap<Slot, &'a Record>,
    ranges: Vec<(SlotSet, &'a Record)>,
    clock_spread_ns: u64,
}

impl<'a> OtherChanges<'a> {
    fn of(life: &Life, scene: Scene<'a>) -> OtherChanges<'a> {
        let mut changes = OtherChanges { clock_spread_ns: clock_spread_ns(scene), ..OtherChanges::default() };
        for record in
            scene.records_since(life.place, life.started_ns).rev().filter(|it| it.at_ns <= life.ended_ns)
        {
            match &record.event {
                Event::KeyEvicted { key } => _ = changes.keys.insert(key, record),
                Event::KeysMigrated { slot, left: 1.., .. } | Event::KeyArrived { slot } => {
                    _ = changes.slots.insert(*slot, record)
                }
                Event::KeysChanged { slot: None, gone: 1.., .. } => {
                    changes.ranges.push((SlotSet::range(Slot::FIRST, Slot::LAST), record));
                }
                Event::SlotsMoved { from, slots, .. } if *from == Some(life.node) => {
                    changes.ranges.push((slots.0.clone(), record));
                }
                _ => (),
            }
        }
        changes
    }

    /// What these events, commands and their TTLs have done to the key of a write.
    fn since(&self, write: &Write<'_>, life: &Life, scene: Scene<'a>) -> ByOthers<'a> {
        let key = write.key.as_bytes();
        let slot = write.slot;
        let edits = &scene.facts.edits;
        let range = self.ranges.iter().rfind(|(slots, _)| slots.contains(slot)).map(|(_, record)| record);
        let all = [self.keys.get(key), self.slots.get(&slot), range];
        let is_in_life = |it: &&Record| it.place == Some(life.place) && it.at_ns >= life.started_ns;
        let edit = edits.changes(key, slot).map(|it| &**it).filter(is_in_life);
        let last = all.into_iter().flatten().copied().chain(edit).max_by_key(|record| record.at_ns);
        let expiries = |from_ns| edits.expiries(key, slot, from_ns, scene.now_ns, self.clock_spread_ns);
        let keeps_ttl = !matches!(write.kind, OperationKind::Set(_)) && write.change.for_ms.is_none();
        let expiry = expiries(write.invoked_ns).find(|it| keeps_ttl || it.at_ns >= write.invoked_ns);
        ByOthers {
            changed_by: last.filter(|record| record.at_ns >= write.invoked_ns),
            expired_by: expiry.map(|it| &**it),
            was_changed: last.is_some() || expiries(life.started_ns).next().is_some(),
        }
    }
}
