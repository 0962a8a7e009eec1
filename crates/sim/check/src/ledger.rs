//! Tracks acknowledged writes, and finds out which of them were lost and why.
//!
//! A write is safe if a client that follows redirections can read it, or if a later write replaced it.
//! [`WriteLedger::take_in`] records each acknowledged write, and `look_at_slot` compares those of a slot
//! with the data of its owner:
//!
//! * A register has one writer and increasing numbers, so a write is lost if the owner has an older value.
//! * A counter has lost the acknowledged counts above its present value, and those that were returned twice.
//! * A list has lost the elements that are missing.
//!
//! Expired keys, cached values and evicted keys do not count as lost (EV-2), and keys that different workloads write are
//! not judged. If no node serves the slot (`unserved`), a write is unreachable if any node or disk has it, and lost
//! otherwise.
//!
//! The data is compared when writes can get lost: when a node is promoted, when a master is demoted, when a process
//! starts, when a command opens or assigns a slot or deletes keys (only the keys of that slot), when two masters with the same
//! epoch have settled which of them keeps a slot, and at the end. A later comparison would find newer writes, which
//! prove nothing. An operation with WAIT may end after the node that acknowledged it was replaced, and is compared only
//! then. If a lost write appears again, it is no longer lost. While a slot is migrating, the key may be
//! where ASK leads.
//!
//! Redis does not guarantee that no write is lost (LW-1 … LW-10). So each write has a `trail`, and one that is missing is
//! followed (`follow`) through the `history` of the copies to the event that removed it. Without such an event its loss
//! violates S10. The nodes of a violation are the one that acknowledged the write and the one that lacks it.

mod confirmations;
mod data_set;
mod disk;
mod follow;
mod good_replicas;
mod history;
mod hosts;
mod key_writes;
mod lost_keys;
mod real_writes;
mod receipts;
mod remedies;
mod removals;
mod report;
mod steps;
mod trail;
mod unserved;

use std::collections::BTreeMap;
use std::sync::Arc;

use indexmap::IndexMap;
use rcsim_observe::reason::BindCause;
use rcsim_observe::{
    Event, EventKind, Fact, FindingKind, Loss, LossCause, NodeView, Observable, Operation, OperationKind,
    OperationOutcome, Place, Process, Record, Unreachable, WorldView,
};
use rcsim_protocol::key_hash::KeyHash;
use rcsim_protocol::{NodeIx, SharedSort, Slot, SlotSet, key_slot};

use crate::catalogue::{Cost, Evidence, Examines, InvariantInfo, Scope};
use crate::change::{Evictions, ValueChange};
use crate::facts::claims::Claims;
use crate::operation_log::{OperationLog, all_slots};
use crate::stale_reads::{StaleRead, acknowledged_number, may_be_stale, stale_reads};
use crate::turn::Turn;
use confirmations::Confirmations;
use data_set::DataSet;
use follow::{Missing, fate};
use history::History;
use key_writes::{AcknowledgedWrite, KeyWrites, MissedWrite, Owner, contents_at};
pub use lost_keys::LostKeys;
use real_writes::RealWrites;
use receipts::Receipts;
use remedies::Circumstances;
pub(crate) use report::LostWrite;
use trail::{Fate, Sighting, Trail};
use unserved::Unserved;
pub(crate) use unserved::why_not_served;

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S10",
    name: "no loss without a cause",
    kind: FindingKind::Safety,
    sentence: "(a) An acknowledged write is lost only if the node that took over had not received it, if no \
        disk was obliged to keep it yet, or if a command, a migration, a late write or a wrong clock removed \
        that key or left it behind. (b) A plain CLUSTER FAILOVER loses no write if both nodes keep running, \
        unless the master has already given up the failover. (c) A slot migration loses no write unless there \
        is a crash, a failover or a failed MIGRATE; with MIGRATESLOTS it loses none, whatever happens to the \
        two nodes, if the source learns in time that the migration has ended. (d) A restart loses no write whose \
        fsync WAITAOF has confirmed, unless the disk has lied, failed or been emptied.",
    rules: &["DV-28", "LW-1", "LW-2", "LW-3", "LW-4", "LW-5", "LW-8", "LW-9", "MF-8", "MG-5", "DV-58"],
    cost: Cost::PerChange,
    needs: WriteLedger::NEEDS,
    events: &[],
    examines: Examines::Writes,
    scope: Scope::AllMembers,
    effect: "acknowledged writes were lost",
    evidence: Evidence::Last(&[&[
        EventKind::Promoted,
        EventKind::Reconfigured,
        EventKind::DataLoaded,
        EventKind::Started,
        EventKind::KeysDropped,
        EventKind::KeysChanged,
        EventKind::KeysMigrated,
        EventKind::SlotsMoved,
    ]]),
    section: "Data",
    manual: MANUAL,
};

const MANUAL: &str = "\
* (a) An acknowledged write is lost only for one of the [allowed causes](../reference/scenarios/clients.md#causes-of-lost-writes).
* (b) A CLUSTER FAILOVER without FORCE or TAKEOVER loses no write if both nodes keep running, unless the master has
  already given up the failover ([W-X-14](known-weaknesses.md#W-X-14)).
* (c) A slot migration loses no write unless there is a crash, a failover or a failed MIGRATE. With MIGRATESLOTS it
  loses none even then, if the source learns in time that the migration has ended.
* (d) A master's restart loses no write whose fsync it has confirmed to WAITAOF, unless its disk has lied, failed an
  fsync or been emptied ([W-X-76](known-weaknesses.md#W-X-76), [W-X-77](known-weaknesses.md#W-X-77)).

rcsim follows a missing write to the event that removed its last authoritative copy. Each allowed cause is an exemption
of the same name, and only `late-write` and `expired-early` need no such event.";

/// Old writes are packed after this many new ones, plus a few for each key, because the packing visits all keys.
const WRITES_PER_PACKING: usize = 32_768;
/// A comparison of all keys counts as so many writes, because it is cheaper after a packing.
const WRITES_PER_COMPARISON: usize = 256;

/// The entries are boxed, because the map copies them all whenever it grows.
type Keys = IndexMap<Arc<str>, Box<KeyWrites>, KeyHash>;

/// The acknowledged writes, and which of them were lost.
#[derive(Clone, Debug, Default)]
pub struct WriteLedger {
    keys: Keys,
    /// The keys of each slot, as indexes into `keys`.
    by_slot: BTreeMap<Slot, Vec<usize>>,
    evicted: Evictions,
    /// The keys of operations that were in flight at the last count.
    in_flight: Vec<Arc<str>>,
    /// The number of writes since the last packing, including those that comparisons count as.
    recent_writes: usize,
    /// When old writes were last packed to save memory.
    packed_ns: u64,
    /// The events that have moved or removed copies of the data, from which the cause of a loss is found.
    history: History,
    /// How many of the history's steps had happened when the data was last compared.
    compared_steps: usize,
    /// The writes that no client could read at the last count.
    unserved: Unserved,
    /// Real servers are members of the cluster, so writes that are not found may be there.
    has_real_members: bool,
    /// A server binary has evicted keys that no event names, so a missing key proves nothing any more.
    has_missed_eviction: bool,
    /// The writes of real clients and applications, which are followed by the states of their keys.
    real: RealWrites,
    receipts: Receipts,
    confirmations: Confirmations,
    most_fsyncs: u16,
    data_set: DataSet,
    has_client_writes: bool,
    /// The slots in which a read may have missed an acknowledged write.
    doubtful_reads: SlotSet,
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
        self.history.begin(world);
        self.data_set.start(world);
    }

    /// Handles the records of one step of the world, and compares the data if writes may have been lost. `world` is
    /// the state after the step.
    pub fn observe(&mut self, step: &[Record], index: usize, world: &dyn WorldView) {
        let record = &step[index];
        self.history.note(record, Turn::at(step, index), world);
        self.real.note_deletion(record, world);
        if let Event::KeyEvicted { key } = &record.event {
            self.evicted.insert(Arc::clone(key), record.at_ns);
        }
        if index + 1 == step.len() {
            self.look_after_step(step, world);
            self.data_set.observe(step, &self.history, world);
        }
    }

    /// Compares the slots in which these records, or the steps that the history has made of them, may have lost writes.
    fn look_after_step(&mut self, records: &[Record], world: &dyn WorldView) {
        let mut slots = self.history.steps.slots_since(self.compared_steps);
        self.compared_steps = self.history.steps.len();
        let concerns_all = |record: &Record| {
            matches!(
                record.event,
                Event::Promoted { .. }
                    | Event::Started { .. }
                    | Event::DataLoaded { .. }
                    | Event::KeysChanged { slot: None, .. }
                    | Event::Reconfigured { was_master: true, .. }
            )
        };
        if records.iter().any(concerns_all) {
            self.recent_writes += WRITES_PER_COMPARISON;
            self.look_at_all(world);
            return self.look_at_real_writes(world);
        }
        for record in records {
            match record.event {
                // Once a key has moved, a late write that had overwritten it can no longer be told from a loss on the way.
                Event::KeysChanged { slot: Some(slot), .. } | Event::SlotOpened { slot, .. } => {
                    slots.push((slot, slot))
                }
                Event::SlotsMoved { cause: BindCause::Command, slots: ref given, .. } => {
                    slots.extend(given.0.runs())
                }
                // While two claims had the same epoch, their slots had no certain owner and were not compared.
                Event::ConfigEpochChanged { .. } if self.history.claims.overlaps().next().is_some() => {
                    let claim = record.place.and_then(|it| self.history.claims.of(it));
                    slots.extend(claim.iter().flat_map(|it| it.slots.runs()));
                }
                _ => {}
            }
        }
        let with_keys = slots.into_iter().flat_map(|(first, last)| self.by_slot.range(first..=last));
        let mut slots = Vec::from_iter(with_keys.map(|(slot, _)| *slot));
        slots.shared_sort();
        slots.dedup();
        self.look_at_slots(slots, world);
    }

    /// Adds the operations that have ended since the last call. The sooner this is called after their end, the more exactly
    /// the ledger knows which replicas have received them.
    pub fn take_in(&mut self, operations: &[Operation], world: &dyn WorldView) {
        for operation in operations {
            operation.each_part(&mut |key, kind, outcome| {
                if kind.is_write() {
                    let Operation { answered_by, invoked_ns, told_ns, replicas, .. } = *operation;
                    let trail = Trail::new(answered_by, invoked_ns, told_ns, replicas, &self.history, world);
                    if let Some(by) = answered_by
                        && outcome.is_ok()
                        && ValueChange::of(kind, outcome).is_some()
                    {
                        self.history.hosts[by].disk.note_write(by, invoked_ns, told_ns, world);
                        if operation.is_fsynced_by_master {
                            self.history.hosts[by].disk.note_confirmed_fsync(by, invoked_ns, world);
                        }
                        self.has_client_writes = true;
                        self.confirmations.count_write();
                        self.confirmations.note_acknowledged(replicas);
                        self.most_fsyncs = self.most_fsyncs.max(operation.fsyncs);
                    }
                    self.recent_writes += 1;
                    let held = self.held(key);
                    held.uses.note(kind);
                    held.may_be_written |= !matches!(outcome, OperationOutcome::Failed(_));
                    if outcome.is_ok() {
                        held.acknowledge(operation, kind, outcome, trail);
                    }
                    held.newest = held.newest.max(acknowledged_number(kind, outcome).unwrap_or(0));
                } else if may_be_stale(operation, kind, outcome, || {
                    self.keys.get(key).map_or(0, |it| it.newest)
                }) {
                    self.doubtful_reads.insert(key_slot(key.as_bytes()));
                }
            });
            operation.stray_writes(&mut |key, kind| {
                self.held(key).expect_late(operation.invoked_ns, kind);
            });
        }
        if self.recent_writes >= WRITES_PER_PACKING + 2 * self.keys.len() {
            self.pack(world.now_ns());
        }
    }

    /// Packs the writes from before the last packing. Younger writes stay unpacked, because a failover may still lose them.
    fn pack(&mut self, now_ns: u64) {
        for (key, held) in &mut self.keys {
            held.evicted_ns = self.evicted.get(key.as_bytes()).copied();
            held.pack(self.packed_ns);
        }
        (self.recent_writes, self.packed_ns) = (0, now_ns);
    }

    /// Updates [`WriteLedger::losses`] and [`WriteLedger::unreachable`].
    pub fn count(&mut self, world: &dyn WorldView) {
        self.note_in_flight(world);
        self.look_at_all(world);
        self.keys.values_mut().for_each(|held| held.forget_comparison());
        self.unserved = self.look_for_unserved(world);
        self.has_real_members = world.has_real_members();
        if !self.receipts.is_empty() {
            self.look_at_real_writes(world);
        }
    }

    /// Notes the removals and TTLs that are in flight, so that nothing counts as lost which one of them may have taken.
    /// Call it when the clients are stopped, because their operations then never end.
    pub fn note_in_flight(&mut self, world: &dyn WorldView) {
        let in_flight = world.unfinished_operations();
        let mut removals: BTreeMap<&Arc<str>, Vec<&OperationKind>> = BTreeMap::new();
        for operation in &in_flight {
            operation
                .stray_writes(&mut |key, kind| self.held(key).note_unfinished(operation.invoked_ns, kind));
            removals.entry(&operation.key).or_default().push(&operation.kind);
        }
        for key in std::mem::take(&mut self.in_flight) {
            self.held(&key).set_in_flight(std::iter::empty());
        }
        for (key, kinds) in removals {
            self.held(key).set_in_flight(kinds.into_iter());
            self.in_flight.push(Arc::clone(key));
        }
    }

    fn look_at_all(&mut self, world: &dyn WorldView) {
        self.look_at_slots(self.by_slot.keys().copied().collect(), world);
    }

    /// Returns the writes of a key, and begins to track the key if it is new.
    fn held(&mut self, key: &Arc<str>) -> &mut KeyWrites {
        let index = self.keys.get_index_of(key).unwrap_or_else(|| {
            self.by_slot.entry(key_slot(key.as_bytes())).or_default().push(self.keys.len());
            self.keys.insert_full(Arc::clone(key), Box::default()).0
        });
        &mut self.keys[index]
    }

    fn look_at_slots(&mut self, slots: Vec<Slot>, world: &dyn WorldView) {
        if slots.is_empty() {
            return;
        }
        self.has_missed_eviction |= has_missed_eviction(world);
        self.history.read_clocks(world);
        let servers = Server::all(world);
        slots.into_iter().for_each(|slot| self.look_at_slot(slot, &servers, world));
    }

    /// Compares the acknowledged writes of a slot with the data of its owner, and marks those that are missing as lost. If
    /// no node serves the slot, nothing is counted as lost yet.
    fn look_at_slot(&mut self, slot: Slot, servers: &[Server<'_>], world: &dyn WorldView) {
        let Some(keys) = self.by_slot.get(&slot) else { return };
        let Some(owner) = owner(slot, &self.history, servers) else { return };
        let open = open_towards_loaded(slot, owner, world);
        let is_readable = |place| can_read_keys(place, world);
        // A key that rcsim cannot read, or that may have been evicted unseen, would only seem to be lost.
        if self.has_missed_eviction || !is_readable(owner) || !open.flatten().is_none_or(is_readable) {
            return;
        }
        let history = &self.history;
        let serving = |place| {
            let look = Sighting::of(place, history, world);
            let since_ns = history.serves_since(slot, place);
            Owner { look, since_ns, is_by_promotion: history.hosts[place].promoted_ns == Some(since_ns) }
        };
        let present = serving(owner);
        for index in keys {
            let Some((key, held)) = self.keys.get_index_mut(*index) else { continue };
            let is_at = |place| world.stored_value(place, key.as_bytes()).is_some();
            // If the owner does not have the key, it redirects the client with ASK (RD-8).
            let home = match open {
                Some(Some(target)) if !is_at(owner) && !history.was_replaced(slot, target) => serving(target),
                // The key may be at a migration target that cannot be asked now, so it is not judged yet.
                Some(_) if !is_at(owner) => continue,
                _ => present,
            };
            held.evicted_ns = self.evicted.get(key.as_bytes()).copied();
            held.look(key, home, world.now_ns(), world, &|ack, missed| {
                explain(key, slot, ack, missed, home.look.place, history, world)
            });
        }
    }

    /// The lost writes, in the order of their acknowledgement.
    pub fn losses(&self) -> Vec<Loss> {
        let mut losses: Vec<Loss> = self.fates().into_iter().map(|(loss, _)| loss).collect();
        if !self.receipts.is_empty() {
            losses.extend(self.missing_real_writes().into_iter().filter_map(|it| self.receipts.loss_of(it)));
            losses.shared_sort_by_key(|loss| loss.acknowledged_ns);
        }
        losses
    }

    /// Returns the lost writes of the scenario's clients, each with its cause, in the order of their acknowledgement.
    fn fates(&self) -> Vec<(Loss, Fate)> {
        if self.has_real_members {
            return Vec::new();
        }
        let mut losses: Vec<_> = self.keys.iter().flat_map(|(key, held)| held.losses(key)).collect();
        losses.shared_sort_by(|one, other| one.0.key.cmp(&other.0.key));
        losses.extend(self.unserved.losses.iter().cloned());
        losses.shared_sort_by_key(|(loss, _)| loss.acknowledged_ns);
        losses
    }

    /// The stale reads among the operations that it has taken in, in their order. `losses` are the lost writes.
    pub fn stale_reads(&self, operations: &OperationLog, losses: &[Loss]) -> Vec<StaleRead> {
        let stale = stale_reads(operations, &self.doubtful_reads, losses, &self.evicted);
        debug_assert_eq!(
            stale,
            stale_reads(operations, &all_slots(), losses, &self.evicted),
            "the doubtful reads"
        );
        stale
    }

    /// The largest number of replicas that WAIT has reported for a write; `None` if no write was acknowledged.
    pub fn best_confirmation(&self) -> Option<u32> {
        self.confirmations.best()
    }

    /// The largest number of nodes that WAITAOF has reported for a write of a simulated client.
    pub fn most_fsyncs(&self) -> u16 {
        self.most_fsyncs
    }

    /// The number of writes whose loss would be noticed; 0 until the first one has been acknowledged.
    pub fn followed_writes(&self) -> u64 {
        self.confirmations.best().map_or(0, |_| self.confirmations.writes())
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
        &self.history.claims
    }
}

/// Finds the cause of a missing write of the scenario's clients, and the remedies for it.
fn explain(
    key: &str,
    slot: Slot,
    ack: &AcknowledgedWrite,
    MissedWrite { symptom, ends_ns }: MissedWrite,
    home: Place,
    history: &History,
    world: &dyn WorldView,
) -> (Fate, Vec<&'static str>) {
    let is_at = &|place| {
        let is_readable = world.node(place).is_some_and(|node| !node.is_loading() && node.can_read_keys());
        is_readable.then(|| contents_at(place, key, world).is_some_and(|copy| copy.has(&ack.change)))
    };
    let write = Missing { trail: ack.trail, key: Some(key.as_bytes()), slot, home, symptom, ends_ns, is_at };
    let (fate, remedies) = explained(write, history, world);
    let was_promised = ack.fsyncs > 0 && fate.is_fsync_confirmed && !fate.is_disk_useless;
    if fate.cause == LossCause::AofPolicy && was_promised {
        return (Fate { cause: LossCause::UnkeptFsync, ..fate }, remedies);
    }
    (fate, remedies)
}

fn explained(write: Missing<'_>, history: &History, world: &dyn WorldView) -> (Fate, Vec<&'static str>) {
    let fate = fate(write, history, world);
    // The settings of a dead process are gone. All nodes of a cluster usually have similar ones.
    let node =
        write.trail.by.into_iter().chain([write.home]).chain(places(world)).find_map(|it| world.node(it));
    let circumstances = Circumstances::of(&fate, write.trail, history, world);
    let remedies = node.map(|node| remedies::remedies(fate.cause, circumstances, node.settings()));
    (fate, remedies.unwrap_or_default())
}

fn places(world: &dyn WorldView) -> impl Iterator<Item = Place> + use<> {
    (0..world.place_count()).map(Place)
}

/// Whether a key that the node at a place does not show is really missing there.
fn can_read_keys(place: Place, world: &dyn WorldView) -> bool {
    world.node(place).is_none_or(NodeView::can_read_keys)
}

fn has_missed_eviction(world: &dyn WorldView) -> bool {
    let nodes = places(world).filter_map(|place| world.node(place));
    let of_ended = places(world).flat_map(|place| world.final_blind_spots(place)).copied();
    nodes
        .flat_map(NodeView::blind_spots)
        .chain(of_ended)
        .any(|spot| spot.hides(Observable::Event(EventKind::KeyEvicted)))
}

/// Returns the target to which the owner is migrating a slot, or `None` if the slot is not migrating. The inner value is
/// `None` if the target is missing or does not accept keys.
fn open_towards(slot: Slot, owner: Place, world: &dyn WorldView) -> Option<Option<Place>> {
    let (_, target) = world.node(owner)?.migrating().into_iter().find(|(it, _)| *it == slot)?;
    let place = world.place_of(target).filter(|place| world.process(*place) == Process::Running);
    let imports = |place: &Place| {
        let marks = world.node(*place).map(|node| node.importing());
        marks.is_some_and(|marks| marks.iter().any(|(it, _)| *it == slot))
    };
    Some(place.filter(imports))
}

/// Like [`open_towards`], but leaves out a target that is loading. Its keys only seem to be missing, and are compared when
/// it has loaded them.
fn open_towards_loaded(slot: Slot, owner: Place, world: &dyn WorldView) -> Option<Option<Place>> {
    let has_loaded = |target: &Place| world.node(*target).is_some_and(|node| !node.is_loading());
    Some(open_towards(slot, owner, world)?.filter(has_loaded))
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
            let node = world.node(place)?;
            if world.process(place) != Process::Running {
                return None;
            }
            (!node.is_loading()).then(|| Server { place, node, me: node.me() })
        };
        places(world).filter_map(server).collect()
    }
}

/// Returns the running node that owns a slot and has loaded its data. If there are several, the greatest config epoch wins.
///
/// There is no owner to compare with in three cases: two nodes have the same epoch, and will settle the owner when they
/// meet (EP-6); a node that does not respond claims the slot with a greater epoch; or no event has said yet how the node
/// got the slot.
fn owner(slot: Slot, history: &History, servers: &[Server<'_>]) -> Option<Place> {
    let claiming = servers.iter().filter(|server| {
        server.node.owner(slot) == Some(server.me) && !history.claims.is_stranger(server.place)
    });
    let mut servers = claiming.map(|server| (server.place, server.node.config_epoch()));
    let (mut owner, mut epoch) = servers.next()?;
    let mut is_tie = false;
    for (place, other) in servers {
        if other >= epoch {
            (owner, epoch, is_tie) = (place, other, other == epoch);
        }
    }
    let is_replaced = history.claims.owner_of(slot).is_some_and(|(_, claim)| claim.epoch > epoch);
    // The owner's SlotsMoved event may still wait for a disk write.
    (!is_tie && !is_replaced && history.has_claimed(owner, slot)).then_some(owner)
}

#[cfg(test)]
pub(crate) mod tests;
