//! Tracks slot migrations by operators, to explain writes that are missing afterwards.
//!
//! A migration begins with SETSLOT IMPORTING at the target, and ends with SETSLOT NODE at the target. It was
//! undisturbed if neither end stopped, failed over or lost a reply meanwhile, no other node was assigned the slot,
//! and the source had no key left at the end. Then no write may be missing (S10c). Slots that move whole (DV-58) lose
//! nothing whatever happens to either end, unless the source or its successor served or claimed them again, because it had
//! not heard in time that they were taken.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::reason::{BindCause, CloseCause, OpenCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::{Gather, Slot, SlotSet};

use crate::facts::own_role::master_of;

#[derive(Clone, Debug)]
pub(super) struct SlotMigration {
    pub(super) source: Option<Place>,
    pub(super) target: Place,
    pub(super) begun_ns: u64,
    /// When the target became the owner, or the operator gave up.
    pub(super) ended_ns: Option<u64>,
    came_to_its_end: bool,
    /// The operator gave up: the target got SETSLOT STABLE.
    was_given_up: bool,
    is_clean: bool,
    /// The slot moves with all of its keys in one step.
    is_whole: bool,
    /// The successive replacements of the target. They have its keys, but not its importing mark (MIG-10).
    heirs: BTreeSet<Place>,
    /// This is the copy of a whole move that a replica of the target follows. Its `source` is that replica's master.
    is_watched: bool,
    /// The source of a whole move, and its successive replacements.
    source_shard: BTreeSet<Place>,
    /// When the target of a whole move lost the slot to a claim of the source's shard.
    fell_back_ns: Option<u64>,
}

/// All migrations so far.
#[derive(Clone, Debug, Default)]
pub(super) struct SlotMigrationHistory {
    by_slot: BTreeMap<Slot, Vec<SlotMigration>>,
    /// When a key of a slot last arrived at a place from another node.
    arrivals: BTreeMap<(Place, Slot), u64>,
    /// The slots that a source has paused its writes for, so that the target may take them at any moment.
    offered: BTreeSet<(Place, Slot)>,
    /// When a source last served a slot again that it had granted to a target.
    taken_back: BTreeMap<(Place, Slot), u64>,
    /// Slots that a node took by command from an owner from which it was not importing them.
    seized: BTreeSet<Slot>,
}

impl SlotMigrationHistory {
    pub(super) fn note(&mut self, record: &Record, world: &dyn WorldView) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::SlotOpened { slot, mark: SlotMark::Importing, other, cause: OpenCause::Command } => {
                let moves = self.by_slot.entry(slot).or_default();
                let elsewhere = |it: &&mut SlotMigration| it.ended_ns.is_none() && it.target != place;
                // Two operators: one gives the slot away while the other is still migrating its keys (W-X-16).
                let rivals = moves.iter_mut().filter(elsewhere).map(|it| it.is_clean = false).count();
                moves.push(SlotMigration {
                    source: world.place_of(other),
                    target: place,
                    begun_ns: record.at_ns,
                    ended_ns: None,
                    came_to_its_end: false,
                    was_given_up: false,
                    is_clean: rivals == 0,
                    is_whole: false,
                    heirs: BTreeSet::new(),
                    is_watched: false,
                    source_shard: BTreeSet::new(),
                    fell_back_ns: None,
                });
            }
            Event::SlotClosed { slot, mark: SlotMark::Importing, cause: CloseCause::Stable, .. } => {
                self.give_up(slot, place, record.at_ns);
            }
            Event::SlotsMoved { cause: BindCause::Command, ref slots, from, to: Some(to), .. }
                if world.node(place).is_some_and(|node| node.me() == to) =>
            {
                // A node that has forgotten the owner takes the slot from nobody.
                let contested = still_served_elsewhere(slots, place, world);
                for slot in slots.iter() {
                    let lacks_import = from.is_some() && !self.imports_from_owner(slot, place, world);
                    if from != Some(to) && (lacks_import || contested.contains(slot)) {
                        self.seized.insert(slot);
                    }
                    if let Some(owner) = from.filter(|from| *from != to) {
                        self.note_wrong_source(slot, place, world.place_of(owner));
                    }
                    let left = |source: Place| world.node(source).map(|node| node.key_count(slot));
                    self.end(slot, place, record.at_ns, |source| source.and_then(left) == Some(0));
                }
            }
            Event::SlotMigration { mark: SlotMark::Importing, other, ref slots, stage, .. } => {
                let is_watched = world.node(place).and_then(master_of).is_some();
                slots.iter().for_each(|slot| {
                    self.note_whole(slot, place, world.place_of(other), is_watched, stage, record.at_ns)
                });
            }
            Event::SlotMigrationFailed { mark: SlotMark::Importing, ref slots, .. } => {
                let is_over = |it: &SlotMigration| it.is_whole && it.target == place && it.ended_ns.is_none();
                for slot in slots.iter() {
                    self.by_slot.entry(slot).or_default().retain(|it| !is_over(it));
                }
            }
            Event::SlotMigration { mark: SlotMark::Migrating, ref slots, stage, .. } => {
                slots.iter().for_each(|slot| self.note_export(place, slot, stage));
            }
            Event::SlotMigrationFailed { ref slots, .. } => {
                let offered = slots.iter().map(|slot| (place, slot)).filter(|it| self.offered.remove(it));
                self.taken_back.extend(offered.map(|it| (it, record.at_ns)));
            }
            Event::SlotsMoved {
                cause: BindCause::Claim | BindCause::Update,
                ref slots,
                from,
                to: Some(to),
                ..
            } if world.node(place).is_some_and(|node| Some(node.me()) == from) => {
                world
                    .place_of(to)
                    .into_iter()
                    .for_each(|winner| self.note_fall_back(slots, place, winner, record.at_ns));
            }
            Event::ConfigEpochChanged { .. } => self.note_comebacks(place, world),
            Event::KeyArrived { slot } => {
                self.arrivals.insert((place, slot), record.at_ns);
            }
            // A new process does not know that the old one has offered slots, and serves them.
            Event::Started { .. } => {
                self.disturb(place);
                self.note_comebacks(place, world);
                let own = self.offered.iter().filter(|(source, _)| *source == place);
                self.taken_back.extend(own.map(|offer| (*offer, record.at_ns)));
                self.offered.retain(|(source, _)| *source != place);
            }
            Event::Crashed
            | Event::PoweredOff
            | Event::Exited { .. }
            | Event::Paused
            | Event::MigrateFailed { .. } => self.disturb(place),
            Event::Reconfigured { master, .. } => {
                self.disturb(place);
                // A node that follows the target has the data of the target's shard.
                let is_to = |it: &&mut SlotMigration| Some(it.target) == world.place_of(master);
                self.by_slot
                    .values_mut()
                    .flatten()
                    .filter(is_to)
                    .for_each(|it| _ = it.source_shard.remove(&place));
            }
            // The replaced node may not know about it yet.
            Event::Promoted { old_master, .. } => {
                self.disturb(place);
                if let Some(replaced) = old_master.and_then(|node| world.place_of(node)) {
                    self.disturb(replaced);
                    self.inherit(place, replaced);
                }
            }
            _ => {}
        }
    }

    /// Notes how far a slot is that moves whole to this place.
    fn note_whole(
        &mut self,
        slot: Slot,
        target: Place,
        source: Option<Place>,
        is_watched: bool,
        stage: SlotMigrationStage,
        at_ns: u64,
    ) {
        match stage {
            SlotMigrationStage::Started => self.by_slot.entry(slot).or_default().push(SlotMigration {
                source,
                target,
                begun_ns: at_ns,
                ended_ns: None,
                came_to_its_end: false,
                was_given_up: false,
                is_clean: true,
                is_whole: true,
                is_watched,
                source_shard: source.into_iter().gather(),
                fell_back_ns: None,
                heirs: BTreeSet::new(),
            }),
            SlotMigrationStage::Succeeded => self.end(slot, target, at_ns, |_| true),
            SlotMigrationStage::Streaming | SlotMigrationStage::Paused | SlotMigrationStage::Granted => {}
        }
    }

    fn note_export(&mut self, source: Place, slot: Slot, stage: SlotMigrationStage) {
        match stage {
            SlotMigrationStage::Paused | SlotMigrationStage::Granted => {
                _ = self.offered.insert((source, slot))
            }
            SlotMigrationStage::Succeeded => {
                self.offered.remove(&(source, slot));
                self.taken_back.remove(&(source, slot));
            }
            SlotMigrationStage::Started => _ = self.offered.remove(&(source, slot)),
            SlotMigrationStage::Streaming => {}
        }
    }

    /// Notes that `winner` has claimed slots of `loser`, which may have been the target of their last migration.
    fn note_fall_back(&mut self, slots: &SlotSet, loser: Place, winner: Place, at_ns: u64) {
        let of_slots = self.by_slot.iter_mut().filter(|(slot, _)| slots.contains(**slot));
        for last in of_slots.filter_map(|(_, moves)| moves.iter_mut().rfind(|it| !it.is_watched)) {
            if last.target == loser && last.source_shard.contains(&winner) {
                last.fell_back_ns.get_or_insert(at_ns);
            }
        }
    }

    /// Whether a slot moved whole and went back to the shard of its source, and that can have lost a write which was sent
    /// at `sent_ns`: it is older than the return, or the target acknowledged it without knowing of the return.
    pub(super) fn fell_back(&self, slot: Slot, owner: Place, by: Option<Place>, sent_ns: u64) -> bool {
        let last = self
            .by_slot
            .get(&slot)
            .and_then(|moves| moves.iter().rfind(|it| it.came_to_its_end && !it.is_watched));
        last.filter(|_| !self.was_seized(slot)).is_some_and(|it| match it.fell_back_ns {
            Some(back_ns) => sent_ns <= back_ns,
            None => {
                it.source_shard.contains(&owner) && (by == Some(it.target) || Some(sent_ns) <= it.ended_ns)
            }
        })
    }

    /// Whether a place is importing a slot from a node that owns it, or has just handed it over.
    fn imports_from_owner(&self, slot: Slot, target: Place, world: &dyn WorldView) -> bool {
        let is_owner = |source: Place| {
            let owner =
                world.node(source).map(|node| node.owner(slot).and_then(|owner| world.place_of(owner)));
            owner.is_none_or(|owner| owner == Some(source) || owner == Some(target))
        };
        let mut moves = self.by_slot.get(&slot).into_iter().flatten();
        moves.any(|it| it.target == target && it.ended_ns.is_none() && it.source.is_some_and(is_owner))
    }

    /// Notes the slots that a source has not given up after their migration, and now claims with a new epoch or
    /// after a restart.
    fn note_comebacks(&mut self, source: Place, world: &dyn WorldView) {
        let Some(node) = world.node(source) else { return };
        let comes_back = |(slot, moves): &(&Slot, &Vec<SlotMigration>)| {
            let last = moves.last().filter(|it| it.source == Some(source) && !it.is_whole);
            last.is_some_and(|it| it.ended_ns.is_some() && !it.was_given_up)
                && node.owner(**slot) == Some(node.me())
        };
        self.seized.extend(self.by_slot.iter().filter(comes_back).map(|(slot, _)| *slot));
    }

    /// Whether an operator ever gave a slot to a node while another still served it, or won it back. Two masters then serve it for a while,
    /// and the loser deletes its keys (SO-11).
    pub(super) fn was_seized(&self, slot: Slot) -> bool {
        self.seized.contains(&slot)
    }

    /// Whether a place acknowledged a write after it had taken back a slot that moved whole.
    pub(super) fn was_taken_back(&self, slot: Slot, place: Place, at_ns: u64) -> bool {
        let Some(since_ns) = self.taken_back.get(&(place, slot)).filter(|since_ns| at_ns >= **since_ns)
        else {
            return false;
        };
        // The target may already have passed the slot on.
        let is_own = |it: &&SlotMigration| !it.is_watched && (it.source == Some(place) || it.target == place);
        let mut own = self.by_slot.get(&slot).into_iter().flatten().filter(is_own);
        let last = own.rfind(|it| it.begun_ns <= *since_ns);
        // An import that has failed is no longer listed.
        last.is_some_and(|it| it.source == Some(place) && it.is_whole)
    }

    /// Whether a slot last moved whole to `owner`, and `place` has replaced its source. Nobody pauses such a successor, so it
    /// serves the slot until it hears the claim.
    pub(super) fn has_replaced_source(&self, slot: Slot, place: Place, owner: Place) -> bool {
        let last = self.by_slot.get(&slot).and_then(|moves| moves.iter().rfind(|it| !it.is_watched));
        last.is_some_and(|it| {
            it.target == owner && it.source != Some(place) && it.source_shard.contains(&place)
        })
    }

    /// Whether a source granted a slot to `owner` and to another target, because it had not heard that the first took it.
    pub(super) fn was_granted_twice(&self, slot: Slot, owner: Place) -> bool {
        let moves = self.by_slot.get(&slot).into_iter().flatten().rev();
        let mut taken = moves.filter(|it| !it.is_watched && (it.came_to_its_end || it.target == owner));
        taken.next().zip(taken.next()).is_some_and(|(one, other)| {
            one.is_whole && other.is_whole && one.source == other.source && one.target != other.target
        })
    }

    /// Whether the target of a migration later began to migrate the same slot key by key.
    pub(super) fn were_moved_on(&self, slot: Slot, earlier: &SlotMigration) -> bool {
        let mut moves = self.by_slot.get(&slot).into_iter().flatten();
        moves.any(|it| !it.is_whole && it.source == Some(earlier.target) && it.begun_ns > earlier.begun_ns)
    }

    /// Notes that a place replaced another one as master.
    fn inherit(&mut self, heir: Place, replaced: Place) {
        for it in self.by_slot.values_mut().flatten().filter(|it| it.source_shard.contains(&replaced)) {
            it.source_shard.insert(heir);
        }
        let unfinished = self.by_slot.values_mut().flatten().filter(|it| !it.came_to_its_end);
        for it in unfinished.filter(|it| it.target == replaced || it.heirs.contains(&replaced)) {
            it.heirs.insert(heir);
        }
    }

    fn end(&mut self, slot: Slot, target: Place, at_ns: u64, is_empty: impl Fn(Option<Place>) -> bool) {
        let moves = self.by_slot.get_mut(&slot).into_iter().flatten();
        for it in moves.filter(|it| it.target == target && it.ended_ns.is_none()) {
            it.ended_ns = Some(at_ns);
            it.came_to_its_end = is_empty(it.source);
            it.is_clean &= it.came_to_its_end;
        }
    }

    /// A migration from another node than the slot's owner has not brought the owner's keys.
    fn note_wrong_source(&mut self, slot: Slot, target: Place, owner: Option<Place>) {
        let moves = self.by_slot.get_mut(&slot).into_iter().flatten();
        for it in moves.filter(|it| it.target == target && it.ended_ns.is_none() && it.source != owner) {
            it.is_clean = false;
        }
    }

    fn give_up(&mut self, slot: Slot, target: Place, at_ns: u64) {
        let moves = self.by_slot.get_mut(&slot).into_iter().flatten();
        for it in moves.filter(|it| it.target == target && it.ended_ns.is_none()) {
            (it.ended_ns, it.was_given_up, it.is_clean) = (Some(at_ns), true, false);
        }
    }

    /// Notes a disturbance at a place: its migrations are no longer clean.
    fn disturb(&mut self, place: Place) {
        let open = self.by_slot.values_mut().flatten().filter(|it| it.ended_ns.is_none() && !it.is_whole);
        for it in open.filter(|it| it.target == place || it.source == Some(place)) {
            it.is_clean = false;
        }
    }

    /// The last migration of a slot to this place that ended after a time, or has not ended.
    pub(super) fn to(&self, slot: Slot, target: Place, since_ns: u64) -> Option<&SlotMigration> {
        let moves = self.by_slot.get(&slot)?;
        moves.iter().rfind(|it| it.target == target && it.ended_ns.is_none_or(|ended| ended >= since_ns))
    }

    /// Whether this place was importing the slot at this time and never became its owner.
    pub(super) fn was_stranded(&self, slot: Slot, place: Place, at_ns: u64) -> bool {
        let moves = self.by_slot.get(&slot).into_iter().flatten();
        let mut by_hand = moves.into_iter().filter(|it| !it.is_whole);
        by_hand.any(|it| it.target == place && it.was_open_at(at_ns) && !it.came_to_its_end)
    }

    /// Whether the operator gave up the last migration of a slot, and its target has not been replaced.
    pub(super) fn was_given_up(&self, slot: Slot) -> bool {
        let last = self.by_slot.get(&slot).and_then(|moves| moves.last());
        last.is_some_and(|it| it.was_given_up && it.heirs.is_empty())
    }

    /// The targets of the incomplete migrations of a slot, and their replacements.
    pub(super) fn half_way(&self, slot: Slot) -> impl Iterator<Item = Place> {
        let moves = self.by_slot.get(&slot).into_iter().flatten();
        let unfinished = moves.filter(|it| !it.came_to_its_end && !it.is_whole);
        unfinished.flat_map(|it| [it.target].into_iter().chain(it.heirs.iter().copied()))
    }

    /// Whether the target of the last migration of a slot was replaced. When it restarts, it still has its importing
    /// mark and does not know about the replacement yet.
    pub(super) fn was_replaced(&self, slot: Slot, target: Place) -> bool {
        let moves = self.by_slot.get(&slot).map(Vec::as_slice).unwrap_or_default();
        moves.iter().rfind(|it| it.target == target).is_some_and(|it| !it.heirs.is_empty())
    }

    /// Whether a key of a slot arrived at this place from another node since this time.
    pub(super) fn brought_keys(&self, slot: Slot, place: Place, since_ns: u64) -> bool {
        self.arrivals.get(&(place, slot)).is_some_and(|at| *at >= since_ns)
    }
}

/// The slots that `target` has just taken and that another master still serves or will win back: it has keys left, does
/// not send clients to the target, or has a config epoch that the target has not heard of (EP-4).
fn still_served_elsewhere(slots: &SlotSet, target: Place, world: &dyn WorldView) -> SlotSet {
    let mut served = SlotSet::empty();
    let Some(taker) = world.node(target) else { return served };
    let others = (0..world.place_count()).map(Place).filter(|place| *place != target);
    for node in others.filter_map(|place| world.node(place)) {
        let Some(myself) = node.peer(node.me()) else { continue };
        let is_ahead = taker.peer(node.me()).is_some_and(|seen| seen.config_epoch < node.config_epoch());
        let migrating = node.migrating();
        for slot in myself.slots.intersection(slots).iter() {
            if is_ahead || node.key_count(slot) > 0 || !migrating.contains(&(slot, taker.me())) {
                served.insert(slot);
            }
        }
    }
    served
}

impl SlotMigration {
    /// When the target's shard had all keys, in ns. For a replica, the start of its late copy of a whole move stands in.
    pub(super) fn arrived_ns(&self) -> Option<u64> {
        if self.is_watched { Some(self.begun_ns) } else { self.ended_ns }
    }

    /// Whether the migration was undisturbed and left no key behind.
    pub(super) fn is_clean(&self) -> bool {
        self.is_clean
    }

    /// Whether its target was importing the slot at this time.
    pub(super) fn was_open_at(&self, at_ns: u64) -> bool {
        self.begun_ns <= at_ns && self.ended_ns.is_none_or(|ended| at_ns <= ended)
    }
}
