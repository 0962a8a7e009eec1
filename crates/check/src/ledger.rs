//! Tracks acknowledged writes, and finds out which of them were lost and why.
//!
//! A write is safe if a client that follows redirections can read it, or if a later write replaced it. A register has
//! one writer and increasing numbers, so an acknowledged write is lost if the owner of its slot has an older value. A
//! counter lost the acknowledged counts above its present value, and those that were returned twice. A list lost the
//! elements that are missing. Not lost are expired keys, cached values and evicted keys (EV-2); keys that
//! different workloads write are not judged. If no node serves the
//! slot (`unserved`), a write is unreachable if any node or disk has it, and lost otherwise.
//!
//! The data is compared when writes can get lost: when a node is promoted, when a master is demoted, when a process
//! starts, when a command assigns a slot or deletes keys (only the keys of that slot), when two masters with the same
//! epoch have settled which of them keeps a slot, and at the end. A later comparison would find newer writes, which
//! prove nothing. An operation with WAIT may end after the node that acknowledged it was replaced, and is compared only
//! then. If a lost write appears again, it is no longer lost. While a slot is migrating, the key may be
//! where ASK leads. Redis does not guarantee that no write is lost (LW-1 … LW-10), so losses are explained and
//! allowed. Invariant S10 covers losses without an explanation, and losses after a default CLUSTER FAILOVER or an
//! undisturbed migration.

mod cause;
mod key_writes;
mod place_history;
mod real_writes;
mod removals;
mod slot_migrations;
mod unserved;
mod weaknesses;

use std::collections::BTreeMap;
use std::sync::Arc;

use indexmap::IndexMap;
use rcsim_observe::reason::{BindCause, EpochCause};
use rcsim_observe::{
    Event, EventKind, Fact, Finding, FindingKind, Loss, LossCause, NodeView, Observable, Operation,
    OperationKind, Place, Process, Record, Unreachable, WorldView,
};
use rcsim_protocol::key_hash::KeyHash;
use rcsim_protocol::{NodeIx, SharedSort, Slot, key_slot};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::claims::Claims;
use crate::facts::refused_keys::{Refusal, refusals};
use crate::known;
use cause::MissingWrite;
use key_writes::{KeyWrites, Owner};
use place_history::PlaceHistories;
use real_writes::RealWrites;
use unserved::Unserved;
use weaknesses::LossWeaknesses;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S10",
    name: "no loss without a cause",
    kind: FindingKind::Safety,
    sentence: "(a) An acknowledged write is lost only if a fault, a setting or an operator's command \
        explains it. (b) A plain CLUSTER FAILOVER loses no write if both nodes keep running. (c) A slot \
        migration loses no write unless there is a crash, a failover or a failed MIGRATE; with \
        MIGRATESLOTS it loses none, whatever happens to the two nodes, if the source learns in time that \
        the migration has ended.",
    rules: &["LW-1", "LW-2", "LW-3", "LW-4", "LW-5", "LW-8", "LW-9", "MF-8", "MG-5", "DV-58"],
    weaknesses: &[known::REFUSED_IMPORT, known::REFUSED_KEYS, known::STALE_MARK],
    cost: Cost::PerChange,
    needs: WriteLedger::NEEDS,
    events: &[
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::Started,
        EventKind::DataLoaded,
        EventKind::SlotsMoved,
        EventKind::ConfigEpochChanged,
        EventKind::KeysMigrated,
        EventKind::KeysChanged,
        EventKind::KeyEvicted,
    ],
};

/// The keys that were evicted, with the time of the last eviction in ns.
pub type Evictions = BTreeMap<Arc<[u8]>, u64>;

/// The acknowledged writes, and which of them were lost.
#[derive(Clone, Debug, Default)]
pub struct WriteLedger {
    keys: IndexMap<Arc<str>, KeyWrites, KeyHash>,
    /// The keys of each slot, by their places in `keys`.
    by_slot: BTreeMap<Slot, Vec<usize>>,
    evicted: Evictions,
    /// The keys of operations that were under way at the last count.
    under_way: Vec<Arc<str>>,
    /// The number of operations handled so far.
    taken: usize,
    past: PlaceHistories,
    /// The present or last claim of each node. An owner that still serves a slot may already have been replaced.
    claims: Claims,
    /// Whether the initial state has been read.
    has_begun: bool,
    /// The writes that no client could read at the last count.
    unserved: Unserved,
    /// Real servers are members of the cluster, so writes that are not found may be there.
    has_real_members: bool,
    /// A server binary has evicted keys that no event names, so a missing key proves nothing any more.
    has_missed_eviction: bool,
    real: RealWrites,
    weaknesses: LossWeaknesses,
}

impl WriteLedger {
    /// The events and facts without which lost writes cannot be counted or explained.
    pub const NEEDS: &[Observable] = &[
        Observable::Fact(Fact::NodeTable),
        Observable::Fact(Fact::Keys),
        Observable::Fact(Fact::DataOnDisk),
        Observable::Event(EventKind::DataLoaded),
        Observable::Event(EventKind::KeysChanged),
        Observable::Event(EventKind::KeyEvicted),
        Observable::Event(EventKind::SlotMigration),
    ];

    /// Reads the initial state of the world.
    pub fn start(&mut self, world: &dyn WorldView) {
        self.has_begun = true;
        (0..world.place_count()).for_each(|place| self.claims.look_at(Place(place), world));
        self.past.begin(world);
    }

    /// Handles a record, and compares the data if writes may have been lost. `operations` are all completed
    /// operations so far; `world` is the state after the record.
    pub fn observe(&mut self, record: &Record, operations: &[Operation], world: &dyn WorldView) {
        if !self.has_begun {
            self.start(world);
        }
        self.past.note(record, world);
        self.weaknesses.note(record, world);
        if let Some(place) = record.place {
            let me = world.node(place).map(|node| node.me());
            if Claims::may_change(&record.event, me) {
                self.claims.look_at(place, world);
            }
        }
        self.real.note_deletion(record, world);
        match record.event {
            Event::KeyEvicted { ref key } => _ = self.evicted.insert(Arc::clone(key), record.at_ns),
            Event::Promoted { .. }
            | Event::Started { .. }
            | Event::DataLoaded { .. }
            | Event::KeysChanged { slot: None, .. }
            | Event::ConfigEpochChanged { cause: EpochCause::Collision, .. }
            | Event::Reconfigured { was_master: true, .. } => {
                self.look_at_all(operations, world);
                self.look_at_real_writes(world);
            }
            Event::SlotsMoved { cause: BindCause::Command | BindCause::Migration, ref slots, .. } => {
                self.take_in(operations);
                self.look_at_slots(slots.iter(), world);
            }
            Event::KeyArrived { .. } => {
                refusals(record, world).into_iter().for_each(|it| self.note_refusal(it, operations, world));
            }
            Event::KeysMigrated { slot, .. } | Event::KeysChanged { slot: Some(slot), .. } => {
                self.take_in(operations);
                self.look_at_slots([slot], world);
            }
            _ => {}
        }
    }

    fn note_refusal(&mut self, refusal: Refusal, operations: &[Operation], world: &dyn WorldView) {
        self.take_in(operations);
        let indices = self.by_slot.get(&refusal.slot).into_iter().flatten();
        let mut written: Vec<Arc<str>> =
            indices.filter_map(|index| Some(Arc::clone(self.keys.get_index(*index)?.0))).collect();
        // The first write of a key may still wait for its reply.
        for operation in world.unfinished_operations() {
            operation.stray_writes(&mut |key, _| {
                written.extend((key_slot(key.as_bytes()) == refusal.slot).then(|| Arc::clone(key)));
            });
        }
        self.weaknesses.note_refusal(refusal, &written, world);
    }

    /// Updates [`WriteLedger::losses`] and [`WriteLedger::unreachable`].
    pub fn count(&mut self, operations: &[Operation], world: &dyn WorldView) {
        self.note_under_way(world);
        self.look_at_all(operations, world);
        self.unserved = self.look_for_unserved(world);
        self.has_real_members = world.has_real_members();
    }

    /// Notes the removals that are under way: what they may have taken is not missing.
    fn note_under_way(&mut self, world: &dyn WorldView) {
        let under_way = world.unfinished_operations();
        let mut removals: BTreeMap<&Arc<str>, Vec<&OperationKind>> = BTreeMap::new();
        for operation in &under_way {
            operation.stray_writes(&mut |key, kind| self.held(key).uses.note(kind));
            removals.entry(&operation.key).or_default().push(&operation.kind);
        }
        for key in std::mem::take(&mut self.under_way) {
            self.held(&key).set_under_way(std::iter::empty());
        }
        for (key, kinds) in removals {
            self.held(key).set_under_way(kinds.into_iter());
            self.under_way.push(Arc::clone(key));
        }
    }

    fn look_at_all(&mut self, operations: &[Operation], world: &dyn WorldView) {
        self.take_in(operations);
        self.past.read_clocks(world);
        self.look_at_slots(self.by_slot.keys().copied().collect::<Vec<_>>(), world);
    }

    /// Adds the operations that ended since the last call.
    fn take_in(&mut self, operations: &[Operation]) {
        for operation in &operations[self.taken..] {
            operation.each_part(&mut |key, kind, outcome| {
                if kind.is_write() {
                    let held = self.held(key);
                    held.uses.note(kind);
                    if outcome.is_ok() {
                        held.acknowledge(operation, kind, outcome);
                    }
                }
            });
            operation.stray_writes(&mut |key, kind| {
                self.held(key).expect_late(operation.invoked_ns, kind);
            });
        }
        self.taken = operations.len();
    }

    fn held(&mut self, key: &Arc<str>) -> &mut KeyWrites {
        let index = self.keys.get_index_of(key).unwrap_or_else(|| {
            self.by_slot.entry(key_slot(key.as_bytes())).or_default().push(self.keys.len());
            self.keys.insert_full(Arc::clone(key), KeyWrites::default()).0
        });
        &mut self.keys[index]
    }

    fn look_at_slots(&mut self, slots: impl IntoIterator<Item = Slot>, world: &dyn WorldView) {
        let mut servers = None;
        for slot in slots {
            if self.by_slot.contains_key(&slot) {
                let servers = servers.get_or_insert_with(|| {
                    self.has_missed_eviction |= has_missed_eviction(world);
                    Server::all(world)
                });
                self.look_at_slot(slot, servers, world);
            }
        }
    }

    /// Compares the keys of a slot with its owner. If no node serves the slot, nothing is counted as lost yet.
    fn look_at_slot(&mut self, slot: Slot, servers: &[Server<'_>], world: &dyn WorldView) {
        let Some(keys) = self.by_slot.get(&slot) else { return };
        let Some(owner) = owner(slot, &self.claims, servers) else { return };
        let open = open_towards(slot, owner, world);
        let is_readable = |place| can_read_keys(place, world);
        if self.has_missed_eviction || !is_readable(owner) || !open.flatten().is_none_or(is_readable) {
            return;
        }
        let serving = |place| {
            let since_ns = self.past.serves_since(slot, place);
            Owner { place, since_ns, is_by_promotion: self.past.promoted_ns(place) == Some(since_ns) }
        };
        let present = serving(owner);
        for index in keys {
            let Some((key, held)) = self.keys.get_index_mut(*index) else { continue };
            let is_at = |place| world.stored_value(place, key.as_bytes()).is_some();
            // If the owner does not have the key, it redirects the client with ASK (RD-8).
            let home = match open {
                Some(Some(target)) if !is_at(owner) && !self.past.moves.was_replaced(slot, target) => {
                    serving(target)
                }
                Some(_) if !is_at(owner) => continue,
                _ => present,
            };
            held.evicted_ns = self.evicted.get(key.as_bytes()).copied();
            let past = &self.past;
            let is_stranded = past.moves.half_way(slot).any(|place| place != home.place && is_at(place));
            let weaknesses = &self.weaknesses;
            held.look(key, home, world.now_ns(), world, &|ack, missed| {
                // The public enum `LossCause` has no variant for a weakness; the finding names it.
                if weaknesses.has_kept_from(home.place, key, ack.at_ns) {
                    return (LossCause::Unknown, Vec::new());
                }
                let found = MissingWrite { owner: home.place, slot, missed, is_stranded };
                past.explain(ack, found, world)
            });
        }
    }

    /// The lost writes, in the order of their acknowledgement.
    pub fn losses(&self) -> Vec<Loss> {
        if self.has_real_members {
            return Vec::new();
        }
        let mut losses: Vec<Loss> = self.keys.iter().flat_map(|(key, held)| held.losses(key)).collect();
        losses.shared_sort_by(|one, other| one.key.cmp(&other.key));
        losses.extend(self.unserved.losses.iter().cloned());
        losses.shared_sort_by_key(|loss| loss.acknowledged_ns);
        losses
    }

    /// The keys that were evicted so far.
    pub fn evictions(&self) -> &Evictions {
        &self.evicted
    }

    /// The writes that existed, but that no client could read at the last count.
    pub fn unreachable(&self) -> Vec<Unreachable> {
        if self.has_real_members {
            return Vec::new();
        }
        self.unserved.unreachable()
    }

    /// The places whose data files were needed at the last count, and could not be read.
    pub fn unreadable_disks(&self) -> impl Iterator<Item = Place> {
        self.unserved.unreadable_disks.iter().copied()
    }

    /// The present or last claim of each node.
    pub(crate) fn claims(&self) -> &Claims {
        &self.claims
    }

    /// The findings for S10: losses without a cause, and losses after a default CLUSTER FAILOVER or an undisturbed
    /// migration. At most one of each kind.
    pub fn findings(&self) -> Vec<Finding> {
        let losses = self.losses();
        let finding = |cause: LossCause, part: &str| {
            let mut found = losses.iter().filter(|loss| loss.cause == cause);
            // One loss that no weakness explains makes the finding count.
            let weaknesses: Option<Vec<_>> =
                found.clone().map(|loss| self.weaknesses.explain(loss)).collect();
            let first = found.next()?;
            let count = 1 + found.count();
            let places = first.acknowledged_by.into_iter().chain([first.owner]).collect();
            let text = format!(
                "{count} acknowledged writes are lost: {} ({part}); the first is {} {} = {}",
                cause.sentence(),
                first.command,
                first.key,
                first.value
            );
            Some(Finding {
                id: DESCRIPTION.id.to_owned(),
                kind: FindingKind::Safety,
                at_ns: first.noticed_ns,
                places,
                text,
                known_as: weaknesses.and_then(|all| all.first().copied()),
                led_by: Vec::new(),
            })
        };
        let unexplained = finding(LossCause::Unknown, "S10a");
        let broken_promises =
            [finding(LossCause::ManualFailover, "S10b"), finding(LossCause::CleanMigration, "S10c")];
        unexplained.into_iter().chain(broken_promises.into_iter().flatten()).collect()
    }
}

/// Whether a key that the node at a place does not show is really missing there.
fn can_read_keys(place: Place, world: &dyn WorldView) -> bool {
    world.node(place).is_none_or(NodeView::can_read_keys)
}

fn has_missed_eviction(world: &dyn WorldView) -> bool {
    let nodes = (0..world.place_count()).filter_map(|place| world.node(Place(place)));
    nodes.flat_map(NodeView::blind_spots).any(|spot| spot.hides(Observable::Event(EventKind::KeyEvicted)))
}

/// The target to which the owner is migrating a slot. The inner value is `None` if the target is missing or does not
/// accept keys.
fn open_towards(slot: Slot, owner: Place, world: &dyn WorldView) -> Option<Option<Place>> {
    let (_, target) = world.node(owner)?.migrating().into_iter().find(|(it, _)| *it == slot)?;
    let place = world.place_of(target).filter(|place| world.process(*place) == Process::Running);
    let imports = |place: &Place| {
        let marks = world.node(*place).map(|node| node.importing());
        marks.is_some_and(|marks| marks.iter().any(|(it, _)| *it == slot))
    };
    Some(place.filter(imports))
}

/// A running node that has loaded its data.
struct Server<'a> {
    place: Place,
    node: &'a dyn NodeView,
    me: NodeIx,
}

impl Server<'_> {
    fn all(world: &dyn WorldView) -> Vec<Server<'_>> {
        let server = |place: Place| {
            let node = world.node(place).filter(|_| world.process(place) == Process::Running)?;
            (!node.is_loading()).then(|| Server { place, node, me: node.me() })
        };
        (0..world.place_count()).map(Place).filter_map(server).collect()
    }
}

/// The running node that owns a slot and has loaded its data. If there are several, the one with the greatest config
/// epoch. `None` if two have the same epoch, because they settle the owner when they meet (EP-6), or if a node that
/// does not respond claims the slot with a greater epoch, or if no event has said yet how the winner of several got the slot.
fn owner(slot: Slot, claims: &Claims, servers: &[Server<'_>]) -> Option<Place> {
    let claiming = servers.iter().filter(|server| server.node.owner(slot) == Some(server.me));
    let mut servers = claiming.map(|server| (server.place, server.node.config_epoch()));
    let ((mut owner, mut epoch), mut is_tie) = (servers.next()?, false);
    let mut has_rival = false;
    for (place, other) in servers {
        has_rival = true;
        if other >= epoch {
            (owner, epoch, is_tie) = (place, other, other == epoch);
        }
    }
    let is_replaced = claims.owner_of(slot).is_some_and(|(_, claim)| claim.epoch > epoch);
    // The owner's SlotsMoved event may still wait for a disk write.
    let is_unreported = has_rival && claims.of(owner).is_some_and(|claim| !claim.slots.contains(slot));
    (!is_tie && !is_replaced && !is_unreported).then_some(owner)
}

#[cfg(test)]
mod tests;
