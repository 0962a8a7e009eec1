//! Turns the records of a run into [steps](super::steps), and tracks which copy counts for each slot.
//!
//! The copy that counts is that of the node which claims the slot at the greatest config epoch, dead or alive. Among
//! equal epochs it is the last one to claim it, and without any claim the last one that had it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_observe::reason::{
    BindCause, CloseCause, DamageCause, ManualFailoverKind, PromotionCause, SlotMark, SlotMigrationStage,
};
use rcsim_observe::{Event, Place, Record, WorldView};
use rcsim_protocol::{Epoch, SLOT_COUNT, SharedSort, Slot, SlotSet};

use super::disk::Remains;
use super::good_replicas::lacks_good_replicas;
use super::hosts::{Hosts, Link};
use super::places;
use super::steps::{Handover, Load, Promotion, PromotionKind, Scope, Step, StepKind, Steps};
use crate::facts::claims::Claims;
use crate::facts::disk_faults::DiskFaults;
use crate::facts::edits::Edits;
use crate::facts::own_role::master_of;
use crate::turn::Turn;

/// What has happened to the copies of the data so far.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) steps: Steps,
    pub(super) hosts: Hosts,
    pub(super) edits: Edits,
    pub(super) disk_faults: DiskFaults,
    /// The present or last claim of each node.
    pub(super) claims: Claims,
    /// The slots of these claims, as far as events have reported them: the state of a node can be ahead of its events.
    claimed: Vec<SlotSet>,
    /// For each slot, the copy that counts.
    owners: Vec<Option<Place>>,
    /// The last import of a slot by a node.
    imports: BTreeMap<(Slot, Place), Import>,
    /// The atomic imports in flight, with the record that began each.
    whole_imports: LiteMap<Place, Arc<Record>>,
    /// The atomic imports during which the target had too few good replicas.
    pub(super) unreplicated_imports: Vec<Arc<Record>>,
    /// The atomic migrations that failed at their source.
    pub(super) failed_exports: Vec<Arc<Record>>,
    /// The config epochs that nodes took while they claimed slots, each with those slots and the number of steps by then.
    raised_claims: Vec<(Place, Epoch, SlotSet, usize)>,
    /// For a slot, the node at which a key last arrived, and the number of steps by then.
    arrivals: BTreeMap<Slot, (Place, usize)>,
    /// The end of the last process at a place.
    pub(super) ends: LiteMap<Place, (Arc<Record>, Remains)>,
    /// The smallest and the greatest clock error seen so far, in ns.
    clock_errors_ns: (i64, i64),
}

/// The import of a slot.
#[derive(Clone, Debug)]
pub(super) struct Import {
    pub(super) begun: Arc<Record>,
    source: Option<Place>,
    /// The SETSLOT STABLE that ended it.
    pub(super) abandoned: Option<Arc<Record>>,
    /// Whether the importer got the slot.
    pub(super) is_finished: bool,
}

impl Import {
    fn new(begun: &Arc<Record>, source: Option<Place>) -> Import {
        Import { begun: Arc::clone(begun), source, abandoned: None, is_finished: false }
    }
}

impl History {
    pub(super) fn read_settings(&mut self, place: Place, world: &dyn WorldView) {
        self.hosts[place].disk.read_settings(place, world);
    }

    /// Reads the initial state.
    pub(super) fn begin(&mut self, world: &dyn WorldView) {
        self.hosts = Hosts::of(world);
        self.owners = vec![None; usize::from(SLOT_COUNT)];
        for place in places(world) {
            self.claims.look_at(place, world);
            self.claimed.push(own_slots(place, world));
            for (first, last) in self.claimed[place.index()].runs() {
                self.owners[first.index()..=last.index()].fill(Some(place));
            }
        }
    }

    pub(super) fn note(&mut self, record: &Record, turn: Turn<'_>, world: &dyn WorldView) {
        // A served cluster can get further nodes.
        for place in places(world).skip(self.claimed.len()) {
            self.claimed.push(SlotSet::empty());
            self.hosts.add_empty(place, world);
        }
        match record.event {
            Event::FaultStarted { .. } | Event::FaultEnded { .. } | Event::Healed => {
                self.read_clocks(world);
                self.hosts.read_settings_and_contacts(&self.claims, world);
            }
            Event::ClockJumped { .. } => self.read_clocks(world),
            _ => {}
        }
        self.disk_faults.observe(record, world);
        self.edits.observe(record, world);
        self.look_at_imports(world);
        for newcomer in self.claims.look_at_strangers(world) {
            // No master of this cluster has voted for its epoch.
            let raised =
                self.hosts[newcomer].unvoted_epoch.clone().unwrap_or_else(|| Arc::new(record.clone()));
            let slots = own_slots(newcomer, world);
            self.claim(newcomer, &slots, record, &|_, _| Handover::UnvotedEpoch(Arc::clone(&raised)));
            self.rank_claims(newcomer, record);
        }
        let Some(place) = record.place.filter(|place| place.index() < self.claimed.len()) else { return };
        let changes_claim = Claims::may_change(&record.event, world.node(place).map(|node| node.me()));
        if changes_claim {
            self.claims.look_at(place, world);
        }
        let link = self.hosts[place].link;
        self.hosts.note(place, record, world);
        self.note_promotion(place, link, record, world);
        self.note_data(place, record, world);
        self.note_migration(place, record, world);
        self.note_atomic_migration(place, record, world);
        if changes_claim && !self.claims.is_stranger(place) {
            self.note_claim(place, record, world);
            // The claim already has the epoch of a later event, and only that event tells how the node got it.
            if !turn.later().any(|event| matches!(event, Event::ConfigEpochChanged { .. })) {
                self.rank_claims(place, record);
            }
        }
    }

    /// `link` is the node's link before this record.
    fn note_promotion(&mut self, place: Place, link: Link, record: &Record, world: &dyn WorldView) {
        let Event::Promoted { cause, old_master, .. } = record.event else { return };
        self.hosts.read_settings_and_contacts(&self.claims, world);
        let replaced = old_master.and_then(|node| world.place_of(node));
        let how = match (cause, link.asked) {
            (PromotionCause::Election, _) => PromotionKind::Election,
            (
                PromotionCause::ManualFailover,
                Some((ManualFailoverKind::Default | ManualFailoverKind::HandOver, asked_ns)),
            ) => {
                let node = replaced.and_then(|it| world.node(it)).or(world.node(place));
                let timeout_ms =
                    node.map_or(0, |it| it.settings().cluster_manual_failover_timeout.unsigned_abs());
                PromotionKind::Manual(asked_ns.saturating_sub(timeout_ms.saturating_mul(1_000_000)))
            }
            _ => PromotionKind::Forced,
        };
        let promotion = Promotion { replaced, how, link, position: self.hosts.position(place, world) };
        let is_emptied = matches!(cause, PromotionCause::Reset | PromotionCause::LeftMaster);
        let kind = if is_emptied { StepKind::Flush } else { StepKind::Promotion(promotion) };
        self.push(record, place, Scope::All, kind);
        self.claim(place, &own_slots(place, world), record, &|_, _| Handover::Promotion(promotion));
    }

    /// The events that replace or delete data.
    fn note_data(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        match record.event {
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                let Some((_, first)) = self.ends.get_mut(&place) else {
                    let remains = self.hosts[place].disk.remains(place, record, &self.disk_faults, world);
                    self.ends.insert(place, (Arc::new(record.clone()), remains));
                    return;
                };
                // There was no process: the host loses its power, or a start has failed. That start may have been one of a
                // version that cannot read the files (DV-68).
                if record.event == Event::PoweredOff {
                    first.lose_power();
                } else if world.stored_data(place).is_empty() {
                    first.faulty_until_ns = record.at_ns;
                }
            }
            Event::Started { fresh, .. } => {
                let remains = self.ends.remove(&place).map(|(_, remains)| remains).unwrap_or_default();
                let has_log = world.node(place).map_or(remains.has_log, |node| node.settings().appendonly);
                let is_wiped = fresh || world.disk_emptied(place) != remains.emptied;
                self.hosts[place].disk.inherit(remains);
                let kind = StepKind::Restart { remains, loaded: Load::Nothing, has_log, is_wiped };
                self.push(record, place, Scope::All, kind);
            }
            Event::DataLoaded { keys: 1.., .. } => {
                // The loaded data can undo a removal that the empty process seemed to have kept.
                self.steps.note_load(place, Load::Keys).into_iter().for_each(|again| self.steps.push(again));
            }
            Event::DataDamaged { why } => {
                let load =
                    if why == DamageCause::Snapshot { Load::RefusedSnapshot } else { Load::RefusedLog };
                self.steps.note_load(place, load);
            }
            Event::ReplicationUp { full: true, master, .. } => {
                self.push(record, place, Scope::All, StepKind::FullSync { master: world.place_of(master) });
            }
            Event::SyncAborted { .. }
                if world.node(place).is_some_and(|it| it.slots_with_keys().is_empty()) =>
            {
                self.push(record, place, Scope::All, StepKind::FullSync { master: None });
            }
            Event::KeysChanged { slot: None, .. } => self.push(record, place, Scope::All, StepKind::Flush),
            _ => {}
        }
    }

    /// The events of a migration key by key.
    fn note_migration(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        match record.event {
            Event::SlotOpened { slot, mark: SlotMark::Importing, other, .. } => {
                self.imports
                    .insert((slot, place), Import::new(&Arc::new(record.clone()), world.place_of(other)));
            }
            Event::SlotClosed { slot, mark: SlotMark::Importing, cause: CloseCause::Stable, .. } => {
                let import = self.imports.get_mut(&(slot, place));
                import.into_iter().for_each(|import| import.abandoned = Some(Arc::new(record.clone())));
            }
            // A replica of the target has the mark too (DV-23).
            Event::SlotClosed { slot, mark: SlotMark::Importing, .. } => {
                let master = world.node(place).and_then(master_of).and_then(|master| world.place_of(master));
                if master.is_some_and(|master| self.has_claimed(master, slot)) {
                    self.imports.remove(&(slot, place));
                }
            }
            Event::KeyArrived { slot } => {
                self.push(record, place, Scope::One(slot), StepKind::Restore);
                self.arrivals.insert(slot, (place, self.steps.len()));
            }
            Event::KeysMigrated { slot, left, stay } => {
                if let Some(&(target, accepted)) = self.arrivals.get(&slot)
                    && left > 0
                {
                    self.push(record, place, Scope::One(slot), StepKind::Migrate { target, accepted });
                }
                if stay > 0 {
                    self.push(record, place, Scope::One(slot), StepKind::Duplicate);
                }
            }
            Event::MigrateFailed { slot, unsure: 1.., .. } => {
                self.push(record, place, Scope::One(slot), StepKind::Duplicate)
            }
            _ => {}
        }
    }

    fn note_atomic_migration(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        match record.event {
            Event::SlotMigration {
                mark: SlotMark::Importing,
                stage: SlotMigrationStage::Started,
                other,
                ref slots,
                ..
            } => {
                let begun = Arc::new(record.clone());
                let import = Import::new(&begun, world.place_of(other));
                self.imports.extend(slots.iter().map(|slot| ((slot, place), import.clone())));
                self.whole_imports.insert(place, begun);
                self.look_at_imports(world);
            }
            Event::SlotMigration {
                mark: SlotMark::Importing, stage: SlotMigrationStage::Succeeded, ..
            }
            | Event::SlotMigrationFailed { mark: SlotMark::Importing, .. }
            | Event::Started { .. } => _ = self.whole_imports.remove(&place),
            Event::SlotMigrationFailed { .. } => self.failed_exports.push(Arc::new(record.clone())),
            _ => {}
        }
    }

    /// Keys arrive between the stages of an atomic migration without an event, so this runs at every record.
    fn look_at_imports(&mut self, world: &dyn WorldView) {
        for (target, begun) in self.whole_imports.iter() {
            if !self.unreplicated_imports.contains(begun) && lacks_good_replicas(*target, &self.hosts, world)
            {
                self.unreplicated_imports.push(Arc::clone(begun));
            }
        }
    }

    /// The events by which a node takes slots or gives them up, apart from its promotion.
    fn note_claim(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        let me = world.node(place).map(|node| node.me());
        let by_command = |from: Place, slots: &SlotSet| {
            let node = world.node(from).filter(|node| !node.is_loading());
            let may_have_keys = |slot: &Slot| node.is_none_or(|node| node.key_count(*slot) > 0);
            Handover::Command { left_behind: slots.iter().filter(may_have_keys).collect() }
        };
        match record.event {
            Event::SlotsMoved { cause: BindCause::Promotion, .. } => {}
            Event::SlotsMoved { to, ref slots, cause, .. } if to == me => {
                let import = slots.iter().next().and_then(|slot| self.imports.get(&(slot, place)));
                let (source, begun_ns) = import.map_or((None, 0), |it| (it.source, it.begun.at_ns));
                self.claim(place, &slots.0, record, &|from, slots| match cause {
                    BindCause::Migration => Handover::Whole { source, begun_ns },
                    BindCause::Command | BindCause::Released | BindCause::KeysFound => {
                        by_command(from, slots)
                    }
                    _ => Handover::Unexplained,
                });
            }
            Event::SlotsMoved { ref slots, cause: BindCause::Command, .. } => {
                self.release(place, &slots.0, record, &by_command);
            }
            Event::SlotsMoved { to, to_epoch, ref slots, .. } => {
                let kind =
                    StepKind::Surrender { to: to.and_then(|node| world.place_of(node)), epoch: to_epoch };
                self.push(record, place, Scope::of(slots.0.clone()), kind);
                self.release(place, &slots.0, record, &|_, _| Handover::Unexplained);
            }
            Event::Started { .. } => {
                let before = self.claimed[place.index()].clone();
                let now = own_slots(place, world);
                self.release(place, &before.without(&now), record, &|_, _| Handover::Restart);
                self.claim(place, &now.without(&before), record, &|_, _| Handover::Restart);
            }
            Event::ConfigEpochChanged { epoch, .. } => {
                self.raised_claims.push((
                    place,
                    epoch,
                    self.claimed[place.index()].clone(),
                    self.steps.len(),
                ));
            }
            Event::Reconfigured { was_master: true, .. } => {
                let slots = self.claimed[place.index()].clone();
                self.release(place, &slots, record, &|_, _| Handover::Unexplained);
            }
            _ => {}
        }
    }

    /// A node begins to claim slots. [`History::rank_claims`] hands them back if its epoch is too low.
    fn claim(&mut self, place: Place, slots: &SlotSet, record: &Record, how: How<'_>) {
        self.claimed[place.index()] = self.claimed[place.index()].union(slots);
        self.hand_over(slots, None, place, record, how);
        if matches!(record.event, Event::SlotsMoved { .. }) && !self.imports.is_empty() {
            for slot in slots.iter() {
                self.imports.get_mut(&(slot, place)).into_iter().for_each(|import| import.is_finished = true);
            }
        }
    }

    /// A node stops claiming slots, so the best of the remaining claims counts.
    fn release(&mut self, place: Place, slots: &SlotSet, record: &Record, how: How<'_>) {
        self.claimed[place.index()] = self.claimed[place.index()].without(slots);
        let counts_here =
            |(first, last): (Slot, Slot)| self.owners[first.index()..=last.index()].contains(&Some(place));
        if !slots.runs().into_iter().any(counts_here) {
            return;
        }
        let mut others: Vec<Place> = self.claims.owning().map(|(other, _)| other).collect();
        others.shared_sort_by_key(|other| Reverse(self.epoch(*other)));
        for other in others {
            let claimed = slots.intersection(&self.claimed[other.index()]);
            self.hand_over(&claimed, Some(place), other, record, how);
        }
    }

    /// Hands the slots that this node and another one claim to the one with the greater epoch.
    fn rank_claims(&mut self, place: Place, record: &Record) {
        let pairs: Vec<_> = self.claims.overlaps().filter(|(a, b)| *a == place || *b == place).collect();
        for (winner, loser) in pairs.into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
            if self.epoch(winner) > self.epoch(loser) {
                let slots = self.claimed[winner.index()].intersection(&self.claimed[loser.index()]);
                let how = self.hosts[winner]
                    .unvoted_epoch
                    .clone()
                    .map_or(Handover::Outranked, Handover::UnvotedEpoch);
                self.hand_over(&slots, Some(loser), winner, record, &|_, _| how.clone());
            }
        }
    }

    /// Makes the copy at `to` count for these slots, or `only` for those of one owner.
    fn hand_over(&mut self, slots: &SlotSet, only: Option<Place>, to: Place, record: &Record, how: How<'_>) {
        let mut former: LiteMap<Place, SlotSet> = LiteMap::new();
        for (mut first, last) in slots.runs() {
            for owners in self.owners[first.index()..=last.index()].chunk_by_mut(|one, other| one == other) {
                let end = Slot::new(first.number() + owners.len() as u16 - 1).expect("a slot of the run");
                let owner = owners[0];
                if only.is_none() || owner == only {
                    owners.fill(Some(to));
                    if let Some(from) = owner.filter(|from| *from != to) {
                        former.entry(from).or_insert_with(SlotSet::empty).insert_range(first, end);
                    }
                }
                first = Slot::new(end.number() + 1).unwrap_or(end);
            }
        }
        for (from, slots) in former {
            let kind = StepKind::Handover { from, epoch: self.epoch(to), how: how(from, &slots) };
            self.push(record, to, Scope::of(slots), kind);
        }
    }

    fn push(&mut self, record: &Record, place: Place, scope: Scope, kind: StepKind) {
        self.steps.push(Step { record: Arc::new(record.clone()), place, scope, kind });
    }

    fn epoch(&self, place: Place) -> Epoch {
        self.claims.of(place).map_or(Epoch::ZERO, |claim| claim.epoch)
    }

    /// The copy that counts for a slot.
    pub(super) fn owner(&self, slot: Slot) -> Option<Place> {
        self.owners[slot.index()]
    }

    /// Whether events have reported that a node claims a slot.
    pub(super) fn has_claimed(&self, place: Place, slot: Slot) -> bool {
        self.claimed[place.index()].contains(slot)
    }

    /// The number of steps by the time when a node that claimed this slot took this config epoch.
    pub(super) fn raised_claim(&self, place: Place, slot: Slot, epoch: Epoch) -> Option<usize> {
        let mut raised = self.raised_claims.iter();
        raised.find(|it| (it.0, it.1) == (place, epoch) && it.2.contains(slot)).map(|it| it.3)
    }

    pub(super) fn import(&self, slot: Slot, place: Place) -> Option<&Import> {
        self.imports.get(&(slot, place))
    }

    /// Since when a place has served a slot: since its last promotion, or since it last began to import the slot.
    pub(super) fn serves_since(&self, slot: Slot, place: Place) -> u64 {
        self.hosts[place].promoted_ns.max(self.import(slot, place).map(|it| it.begun.at_ns)).unwrap_or(0)
    }

    /// Whether the importer of a slot was replaced. When it restarts, it still has its mark and does not know that yet.
    pub(super) fn was_replaced(&self, slot: Slot, target: Place) -> bool {
        self.import(slot, target).is_some_and(|it| Some(it.begun.at_ns) <= self.hosts[target].replaced_ns)
    }

    /// Reads the clock errors. Drift causes no events, so this is called at every comparison.
    pub(super) fn read_clocks(&mut self, world: &dyn WorldView) {
        let (least, most) = &mut self.clock_errors_ns;
        for error in places(world).map(|place| world.clock_error_ns(place)) {
            (*least, *most) = ((*least).min(error), (*most).max(error));
        }
    }

    /// By how much a TTL can have ended early, in ns: one clock sets it, and another may judge it (RP-32).
    pub(super) fn clock_spread_ns(&self) -> u64 {
        self.clock_errors_ns.0.abs_diff(self.clock_errors_ns.1)
    }
}

/// Describes a handover from its former owner and its slots.
type How<'a> = &'a dyn Fn(Place, &SlotSet) -> Handover;

/// The slots that a node owns in its own view.
pub(super) fn own_slots(place: Place, world: &dyn WorldView) -> SlotSet {
    let myself = world.node(place).and_then(|node| node.peer(node.me()));
    myself.map_or_else(SlotSet::empty, |myself| myself.slots)
}
