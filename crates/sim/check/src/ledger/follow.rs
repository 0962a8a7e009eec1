//! Follows a missing write from its last sighting through the [steps](super::steps) since, to find out why it is gone.
//!
//! At each step a copy either must have the write, or may lack it because of a named event. It may lack it only if it
//! had not received it, if its disk was not yet obliged to keep it, or if the event removed or stranded that key. The
//! state of the copy that counts at the end is the answer. If that copy must have the write, S10 is violated.

use std::sync::Arc;

use litemap::LiteMap;
use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, LossCause, Place, Record, WorldView};
use rcsim_protocol::{Epoch, Slot};

use super::disk::Remains;
use super::history::History;
use super::hosts::Position;
use super::steps::{Handover, Load, Promotion, PromotionKind, SlotSteps, Step, StepKind};
use super::trail::{Fate, Trail};
use crate::facts::own_role::master_of;

/// A write that is not where clients look for it, and what a look at the copies shows.
#[derive(Clone, Copy)]
pub(super) struct Missing<'a> {
    pub(super) trail: Trail,
    /// `None` if the commands that change this key are followed elsewhere.
    pub(super) key: Option<&'a [u8]>,
    pub(super) slot: Slot,
    /// The copy that counts.
    pub(super) home: Place,
    pub(super) symptom: Symptom,
    /// When the key's TTL ends, in ns.
    pub(super) ends_ns: Option<u64>,
    /// Whether a copy has the write; `None` if it cannot be read.
    pub(super) is_at: &'a dyn Fn(Place) -> Option<bool>,
}

/// What the copy that counts has instead of the write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Symptom {
    NoKey,
    OtherValue,
    /// An older value, whose write got no reply.
    StrayValue,
    /// The same effect was acknowledged again, so the write only seemed to be there when it was last seen.
    Repeated,
    /// No node serves the slot, and no node or disk has the write.
    NoCopy {
        has_stray_value: bool,
    },
}

/// The cause of a loss.
pub(super) fn fate(write: Missing<'_>, history: &History, world: &dyn WorldView) -> Fate {
    let Missing { trail, slot, symptom, .. } = write;
    let edited_since = |since_ns| {
        let key = write.key?;
        let edits = &history.edits;
        let change = edits.changes(key, slot).filter(|it| it.at_ns >= since_ns).max_by_key(|it| it.at_ns);
        let skew_ns = history.clock_spread_ns();
        let edit =
            change.or_else(|| edits.expiries(key, slot, trail.invoked_ns, world.now_ns(), skew_ns).next())?;
        Some(Fate::by(LossCause::Deleted, edit))
    };
    let steps = history.steps.about(slot);
    let follow = |trail: Trail| {
        edited_since(trail.seen.map_or(trail.invoked_ns, |seen| seen.last.1)).unwrap_or_else(|| {
            let write = Missing { trail, ..write };
            Copies { write, steps: &steps, history, world, copies: LiteMap::new(), has_migrated: false }
                .follow()
        })
    };
    let mut fate = follow(trail);
    if fate.is_violation() && symptom == Symptom::Repeated && trail.seen.is_some() {
        fate = Some(follow(Trail { seen: None, ..trail })).filter(|it| !it.is_violation()).unwrap_or(fate);
    }
    let is_expired =
        write.ends_ns.is_some_and(|it| it <= world.now_ns().saturating_add(history.clock_spread_ns()));
    match symptom {
        _ if !fate.is_violation() => fate,
        Symptom::StrayValue | Symptom::NoCopy { has_stray_value: true } => {
            Fate { cause: LossCause::LateWrite, ..Fate::UNKNOWN }
        }
        _ if is_expired => Fate { cause: LossCause::ExpiredEarly, ..Fate::UNKNOWN },
        _ => fate,
    }
}

/// One copy of the data, as far as one write is concerned.
#[derive(Clone)]
struct DataCopy {
    /// Why this copy may lack the write; or, while it must have it, the promise that a loss would break.
    fate: Fate,
    must_have: bool,
    /// A replica that has reached this position has received the write.
    position: Option<Position>,
    /// Since when this copy has had the write, in ns.
    since_ns: u64,
    /// The node whose import of the slot has put the write here, while that import is unfinished.
    importer: Option<Place>,
}

struct Copies<'a> {
    write: Missing<'a>,
    steps: &'a SlotSteps<'a>,
    history: &'a History,
    world: &'a dyn WorldView,
    /// The copies that the write has reached, or should have.
    copies: LiteMap<Place, DataCopy>,
    /// Whether MIGRATE may have taken the key away.
    has_migrated: bool,
}

impl<'a> Copies<'a> {
    fn follow(mut self) -> Fate {
        let trail = self.write.trail;
        let (place, position, since_ns, first) = match (trail.seen, trail.by) {
            (Some(seen), _) => (seen.place, seen.position, seen.since_ns, seen.last.0),
            (None, Some(by)) => (by, trail.position, trail.told_ns, self.first_step(by)),
            (None, None) => return Fate::UNKNOWN,
        };
        let importer = Some(place).filter(|place| self.is_importing(*place));
        self.copies
            .insert(place, DataCopy { fate: Fate::UNKNOWN, must_have: true, position, since_ns, importer });
        for (number, step) in self.steps.since(first) {
            // What happened to a copy before the write cannot have removed it.
            if step.place != place || step.record.at_ns >= trail.invoked_ns {
                self.take(number, step);
            }
        }
        if self.is_unserved() {
            self.take_ends();
        }
        self.conclude()
    }

    /// The first step that matters for a write at this node. If the node had lost the slot, it is that handover.
    fn first_step(&self, by: Place) -> usize {
        let earlier = self.steps.number_at(self.write.trail.invoked_ns);
        let last = self.steps.among(0..earlier).rev().find_map(|(number, step)| match step.kind {
            StepKind::Handover { from, .. } if from == by || step.place == by => Some((number, step, from)),
            _ => None,
        });
        let imported_ns = self.history.import(self.write.slot, by).map(|it| it.begun.at_ns);
        let imported_ns = imported_ns.filter(|at_ns| *at_ns <= self.write.trail.told_ns);
        match last {
            Some((number, step, from)) if from == by && imported_ns < Some(step.record.at_ns) => number,
            _ => earlier,
        }
    }

    fn take(&mut self, number: usize, step: &Step) {
        let place = step.place;
        let event = &step.record;
        match step.kind {
            // What the node will load is not known yet, and has not decided what its successor has.
            StepKind::Restart { loaded: Load::Nothing, is_wiped: false, .. }
                if self.is_replaced_in_load(number, place) => {}
            StepKind::Restart { remains, loaded, has_log, is_wiped } => {
                let (cause, kept_until_ns) = match loaded {
                    _ if is_wiped => (LossCause::EmptySuccessor, 0),
                    Load::RefusedSnapshot => (LossCause::UnreadableSnapshot, 0),
                    Load::RefusedLog if self.is_unserved() => (LossCause::NoCopyLeft, 0),
                    Load::RefusedLog => (LossCause::AofPolicy, 0),
                    // A process that starts with `appendonly` newly on ignores the snapshot.
                    Load::Nothing if has_log && !remains.has_log => (LossCause::EmptySuccessor, 0),
                    _ if has_log => (LossCause::AofPolicy, remains.logged_until_ns),
                    Load::Keys => (LossCause::OldSnapshot, remains.saved_until_ns),
                    Load::Nothing => (LossCause::EmptySuccessor, remains.surely_saved_until_ns()),
                };
                let is_disk_useless = is_wiped || loaded == Load::RefusedLog;
                self.leave_to_disk(
                    place,
                    remains,
                    kept_until_ns,
                    Fate { is_disk_useless, ..Fate::by(cause, event) },
                );
            }
            StepKind::FullSync { master } => self.copy_all(place, master, event),
            StepKind::Flush => self.delete(place, Fate::by(LossCause::Deleted, event)),
            StepKind::Promotion(promotion) => self.promote(place, promotion.replaced, promotion, event),
            StepKind::Handover { from, ref how, .. } => self.hand_over(number, from, place, how, event),
            StepKind::Surrender { to, epoch } => self.surrender(place, to, epoch, event),
            // The event names no keys, so it does not undo what is known about the target.
            StepKind::Migrate { target, accepted }
                if self.must_have(place) && self.copies.get(&target).is_none_or(|it| it.must_have) =>
            {
                self.has_migrated = true;
                self.receive(target, LossCause::CleanMigration, None, event);
                self.copies[&target].importer = Some(target);
                let meanwhile = self.steps.among(accepted..number);
                let meanwhile = meanwhile.filter(|(_, step)| step.place != place);
                meanwhile.for_each(|(number, step)| self.take(number, step));
            }
            StepKind::Restore if self.write.symptom != Symptom::NoKey && !self.has_migrated => {
                self.delete(place, Fate::by(LossCause::Migration, event));
            }
            StepKind::Migrate { .. } | StepKind::Restore | StepKind::Duplicate => {}
        }
    }

    /// Whether the process that started with this step still loads its files, while another node has the slot.
    fn is_replaced_in_load(&self, number: usize, place: Place) -> bool {
        let is_restart = |step: &Step| step.place == place && matches!(step.kind, StepKind::Restart { .. });
        place != self.write.home
            && self.world.node(place).is_some_and(|node| node.is_loading() && !node.is_in_full_sync())
            && !self.steps.since(number + 1).any(|(_, step)| is_restart(step))
    }

    /// A process has ended. Its disk had to keep the writes that it had before `kept_until_ns`.
    fn leave_to_disk(&mut self, place: Place, remains: Remains, kept_until_ns: u64, mut fate: Fate) {
        fate.is_disk_useless |=
            remains.lacks_log_base || remains.faulty_until_ns > self.write.trail.invoked_ns;
        if self.write.trail.by == Some(place) {
            let invoked_ns = Some(self.write.trail.invoked_ns);
            fate.is_fsync_confirmed = invoked_ns <= remains.confirmed.until_ns;
            fate.is_confirmed_beside_child = invoked_ns > remains.confirmed.without_child_until_ns;
        }
        let Some(copy) = self.copies.get_mut(&place).filter(|copy| copy.must_have) else { return };
        copy.must_have = remains.must_have(
            place,
            self.write.trail,
            copy.since_ns,
            kept_until_ns,
            &self.history.disk_faults,
        );
        let left_unsynced_ns = remains.left_unsynced_ns(place, self.write.trail, &self.history.disk_faults);
        copy.fate =
            if copy.must_have { Fate { cause: LossCause::Unknown, left_unsynced_ns, ..fate } } else { fate };
    }

    /// The ends of the processes that have not started again.
    fn take_ends(&mut self) {
        for (&place, (end, remains)) in self.history.ends.iter() {
            let follows =
                |it: Place| self.world.node(it).and_then(master_of).and_then(|it| self.world.place_of(it));
            let mut replicas = super::places(self.world).filter(|it| follows(*it) == Some(place));
            let kept_until_ns =
                if remains.has_log { remains.logged_until_ns } else { remains.surely_saved_until_ns() };
            let is_disk_useless = self.world.disk_emptied(place) != remains.emptied;
            let (cause, kept_until_ns) = match remains.has_log {
                _ if is_disk_useless => (LossCause::NoCopyLeft, 0),
                true => (LossCause::AofPolicy, kept_until_ns),
                false => (LossCause::NoCopyLeft, kept_until_ns),
            };
            let has_received = |it: Place| {
                let link = self.history.hosts[it].link;
                let offset = self.world.node(it).map(|node| node.offset());
                let position = link.stream.zip(offset).map(|(stream, offset)| Position { stream, offset });
                self.world.node(it).is_some_and(|node| !node.is_loading()) && self.is_within(position)
            };
            if !replicas.any(has_received) {
                let fate = Fate { is_disk_useless, ..Fate::by(cause, end) };
                self.leave_to_disk(place, *remains, kept_until_ns, fate);
            }
        }
    }

    /// A full sync: the replica has what its master has.
    fn copy_all(&mut self, replica: Place, master: Option<Place>, event: &Arc<Record>) {
        let source = master.and_then(|master| self.copies.get(&master)).cloned();
        let is_restart =
            |fate: &Fate| fate.event.as_ref().is_some_and(|it| matches!(it.event, Event::Started { .. }));
        let overwritten = Fate::by(LossCause::FullResync, event);
        match source {
            // When the replica is promoted, its offset tells whether the snapshot was new enough.
            Some(copy) if copy.must_have => _ = self.copies.remove(&replica),
            Some(copy) if !is_restart(&copy.fate) => self.lack(replica, copy.fate),
            Some(copy) => {
                self.lack(replica, Fate { is_disk_useless: copy.fate.is_disk_useless, ..overwritten })
            }
            None if self.must_have(replica) => self.lack(replica, overwritten),
            None => {}
        }
    }

    /// A replica takes the place of `master`.
    fn promote(&mut self, replica: Place, master: Option<Place>, promotion: Promotion, event: &Arc<Record>) {
        let Promotion { link, position, how, .. } = promotion;
        let trail = self.write.trail;
        let before = master.and_then(|it| self.copies.get(&it)).cloned();
        // A request that was retried across this promotion lies beyond the offset of the promotion.
        if self.copies.get(&replica).is_some_and(|own| own.must_have && own.since_ns > event.at_ns) {
            return;
        }
        let reached = link.stream.zip(position).map(|(stream, it)| Position { stream, offset: it.offset });
        let is_confirmed = trail.is_on_all_replicas
            && link.up_ns <= trail.invoked_ns
            && link.stream.is_some_and(|stream| self.positions().any(|it| it.stream == stream))
            && link.stream == trail.position.map(|it| it.stream);
        let is_linked = link.down_ns.is_none_or(|down_ns| down_ns >= trail.invoked_ns);
        let promise = if matches!(how, PromotionKind::Manual(_)) {
            LossCause::ManualFailover
        } else {
            LossCause::Unknown
        };
        let cause = match master.zip(before.as_ref()) {
            _ if self.must_have(replica) || is_confirmed || (is_linked && self.is_within(reached)) => promise,
            Some((master, copy)) if copy.must_have => {
                self.why_not_received(replica, master, promotion, event)
            }
            Some((_, copy)) => return self.inherit(replica, copy.fate.clone()),
            None => return,
        };
        let garbled_ns =
            link.garbled_ns.filter(|at_ns| before.as_ref().is_some_and(|it| *at_ns <= it.since_ns));
        if cause == promise {
            self.receive(replica, promise, position, event);
        } else if cause == LossCause::ReplicationWindow && garbled_ns.is_some() {
            // The replica would not have applied the write, however long its master had lived.
            self.lack(replica, Fate { garbled_ns, ..Fate::by(LossCause::Unknown, event) });
        } else {
            self.lack(replica, Fate::by(cause, event));
        }
        self.copies[&replica].importer = before.and_then(|copy| copy.importer);
    }

    /// The cause for a promoted replica whose offset does not prove that it had received the write.
    fn why_not_received(
        &self,
        replica: Place,
        master: Place,
        promotion: Promotion,
        event: &Record,
    ) -> LossCause {
        let Trail { invoked_ns, told_ns, by, .. } = self.write.trail;
        let link = promotion.link;
        let old = &self.history.hosts[master];
        let new = &self.history.hosts[replica];
        let since_ns = self.copies.get(&master).map_or(told_ns, |copy| copy.since_ns);
        let is_following =
            promotion.replaced == Some(master) && link.down_ns != Some(0) && link.adopted.is_none();
        let has_dropped_pause =
            |from_ns: u64| old.unpaused_ns.iter().any(|it| (from_ns..=told_ns).contains(it));
        match promotion.how {
            PromotionKind::Manual(from_ns) if is_following && !has_dropped_pause(from_ns) => {
                LossCause::ManualFailover
            }
            _ if by == Some(master) && (old.was_cut_off(told_ns) || old.was_cut_off(invoked_ns)) => {
                LossCause::IsolatedMaster
            }
            PromotionKind::Forced => LossCause::ForcedFailover,
            _ if told_ns > event.at_ns => LossCause::LastWords,
            // The promoted node has the writes of its old shard from before the change.
            _ if link.adopted.is_some_and(|(at_ns, is_foreign)| is_foreign || told_ns < at_ns) => {
                LossCause::ForeignSuccessor
            }
            _ if !is_following
                || since_ns < link.up_ns
                || link.down_ns.is_some_and(|it| it <= since_ns)
                || new.was_out_of_touch(since_ns) =>
            {
                LossCause::StaleSuccessor
            }
            _ => LossCause::ReplicationWindow,
        }
    }

    /// The copy at `to` counts instead of that at `from`.
    fn hand_over(&mut self, number: usize, from: Place, to: Place, how: &Handover, event: &Arc<Record>) {
        if let Handover::Promotion(promotion) = *how
            && (promotion.replaced == Some(from)
                || self.undone_move(number, to, promotion.replaced).is_none())
        {
            self.promote(to, Some(from), promotion, event);
        } else if let Some(before) =
            self.copies.get(&from).filter(|it| !self.must_have(to) || (it.must_have && self.has_migrated))
        {
            match before.must_have.then(|| self.why_left_behind(number, from, to, how, event)) {
                // The empty process does not serve the slot.
                None if matches!(how, Handover::Restart)
                    && before.fate.cause == LossCause::EmptySuccessor
                    && super::places(self.world).all(|it| (self.write.is_at)(it) != Some(true)) =>
                {
                    self.inherit(to, Fate { cause: LossCause::NoCopyLeft, ..before.fate.clone() });
                }
                None => self.inherit(to, before.fate.clone()),
                Some(fate) if fate.is_violation() => self.receive(to, fate.cause, None, event),
                Some(fate) => self.lack(to, fate),
            }
        }
        self.copies.get_mut(&to).into_iter().for_each(|copy| copy.importer = None);
    }

    /// Why a handover need not take the write along; or the promise that it does.
    fn why_left_behind(
        &self,
        number: usize,
        from: Place,
        to: Place,
        how: &Handover,
        event: &Arc<Record>,
    ) -> Fate {
        let slot = self.write.slot;
        let told_ns = self.write.trail.told_ns;
        let undone = |replaced| self.undone_move(number, to, replaced);
        let cause = match *how {
            Handover::Command { ref left_behind } => {
                let is_now = event.at_ns == self.world.now_ns();
                let is_there_now = (self.write.is_at)(from);
                let is_there = if is_now { is_there_now } else { None };
                let is_left = told_ns > event.at_ns || is_there.unwrap_or(left_behind.contains(slot));
                if is_left { LossCause::Migration } else { LossCause::CleanMigration }
            }
            Handover::Whole { source, begun_ns } => {
                let during = |at_ns: &u64| (begun_ns..=told_ns).contains(at_ns);
                let has_failed = |it: &Arc<Record>| {
                    matches!(&it.event, Event::SlotMigrationFailed { slots, .. } if slots.contains(slot))
                        && it.place == source
                        && during(&it.at_ns)
                };
                let is_served_again = self.history.failed_exports.iter().any(has_failed)
                    || self.history.hosts[from].unpaused_ns.iter().any(during);
                let is_other = source != Some(from) && source.is_none_or(|source| !self.must_have(source));
                if is_served_again || is_other {
                    LossCause::UnconfirmedMove
                } else {
                    LossCause::CleanMigration
                }
            }
            Handover::Promotion(promotion) => undone(promotion.replaced).unwrap_or(LossCause::Unknown),
            Handover::UnvotedEpoch(ref raised) => {
                if let Some(command) = self.assignment(number, from, to) {
                    return Fate::by(LossCause::Migration, command);
                }
                return Fate::by(undone(None).unwrap_or(LossCause::EpochWithoutConsent), raised);
            }
            Handover::Restart => undone(None).unwrap_or(LossCause::FullResync),
            Handover::Outranked if told_ns >= event.at_ns => undone(None).unwrap_or(LossCause::LastWords),
            Handover::Outranked | Handover::Unexplained => undone(None).unwrap_or(LossCause::Unknown),
        };
        Fate::by(cause, event)
    }

    /// The command by which a node last got the slot, if it took it from `from`: the claim that a new epoch makes count.
    fn assignment(&self, number: usize, from: Place, to: Place) -> Option<&Arc<Record>> {
        let mut earlier = self.steps.among(0..number).rev().filter(|(_, step)| step.place == to);
        let (_, last) = earlier.find(|(_, step)| matches!(step.kind, StepKind::Handover { .. }))?;
        matches!(last.kind, StepKind::Handover { from: it, how: Handover::Command { .. }, .. } if it == from)
            .then_some(&last.record)
    }

    /// The cause if a node takes the slot that has moved away from its shard since it, or the master that it replaces,
    /// last had it.
    fn undone_move(&self, number: usize, taker: Place, replaced: Option<Place>) -> Option<LossCause> {
        let shard = self.shard(number, [taker].into_iter().chain(replaced).collect());
        for (_, step) in self.steps.among(0..number).rev() {
            match step.kind {
                StepKind::Handover { from, how: Handover::Command { .. }, .. } if shard.contains(&from) => {
                    return Some(LossCause::Migration);
                }
                StepKind::Handover { from, how: Handover::Whole { source, .. }, .. }
                    if shard.contains(&from) || source.is_some_and(|it| shard.contains(&it)) =>
                {
                    return Some(LossCause::UnconfirmedMove);
                }
                // The node had taken the slot, but at too low an epoch.
                _ if matches!(
                    step.record.event,
                    Event::SlotsMoved { cause: BindCause::Command | BindCause::Migration, .. }
                ) => {}
                StepKind::Handover { from, .. } if from == taker || Some(from) == replaced => break,
                _ => {}
            }
        }
        None
    }

    /// Returns the given nodes, and those that promotions and full syncs before a step connect with them.
    fn shard(&self, number: usize, mut shard: Vec<Place>) -> Vec<Place> {
        let earlier = self.steps.among(0..number);
        let pairs = earlier.filter_map(|(_, step)| match step.kind {
            StepKind::Promotion(Promotion { replaced: master, .. }) | StepKind::FullSync { master } => {
                Some((step.place, master?))
            }
            _ => None,
        });
        while let Some((one, other)) = pairs.clone().find(|it| shard.contains(&it.0) != shard.contains(&it.1))
        {
            shard.push(if shard.contains(&one) { other } else { one });
        }
        shard
    }

    /// A master deletes the key, because it believes that `to` claims the slot at this epoch.
    fn surrender(&mut self, place: Place, to: Option<Place>, epoch: Epoch, event: &Arc<Record>) {
        if !self.must_have(place) {
            return;
        }
        match to.and_then(|to| self.copies.get(&to)).cloned() {
            Some(heir) if heir.must_have => _ = self.copies.remove(&place),
            Some(heir) => self.delete(place, heir.fate),
            None => {
                // A late packet can carry a claim that was true once, also at an epoch that its sender took afterwards.
                let raised = to.and_then(|to| self.history.raised_claim(to, self.write.slot, epoch));
                let claim = self.steps.since(0).rev().find_map(|(number, step)| match step.kind {
                    StepKind::Handover { epoch: real, ref how, .. }
                        if Some(step.place) == to
                            && (real == epoch || raised.is_some_and(|it| number < it)) =>
                    {
                        Some(self.why_left_behind(number, place, step.place, how, &step.record))
                    }
                    _ => None,
                });
                let is_greater =
                    matches!(event.event, Event::SlotsMoved { from_epoch, .. } if from_epoch < epoch);
                let allowed = claim.filter(|fate| is_greater && !fate.is_violation());
                self.delete(place, allowed.unwrap_or_else(|| Fate::by(LossCause::Unknown, event)));
            }
        }
    }

    /// Reads the answer from the copy that counts, or from the end of the migration that the write has not left.
    fn conclude(&self) -> Fate {
        let home = self.copies.get(&self.write.home);
        let others = || self.copies.iter().filter(|(place, _)| **place != self.write.home);
        // A look at the target finds the key even if no event has said that it went there.
        let is_at = self.write.is_at;
        let targets = super::places(self.world).filter(|it| *it != self.write.home && self.is_importing(*it));
        let is_master = |it: &Place| self.world.node(*it).is_some_and(|node| master_of(node).is_none());
        let found = targets.filter(is_master).filter(|it| is_at(*it) == Some(true)).map(|it| (it, it, None));
        let is_replaced =
            |place: Place, copy: &DataCopy| self.history.hosts[place].replaced_ns >= Some(copy.since_ns);
        let holders = others()
            .filter(|(it, copy)| copy.must_have && is_at(**it).unwrap_or_else(|| !is_replaced(**it, copy)));
        let followed = holders.filter_map(|(it, copy)| Some((*it, copy.importer?, copy.fate.event.clone())));
        if let Some((place, importer, arrival)) = followed.chain(found).next() {
            return self.stranded(place, importer, arrival);
        }
        // The event that removed the last copy.
        let last = others().filter(|(_, copy)| !copy.must_have).map(|(_, copy)| &copy.fate);
        let last = last.max_by_key(|fate| fate.event.as_ref().map(|event| event.at_ns));
        let fate = match home {
            Some(copy) if copy.must_have && self.has_migrated => last.unwrap_or(&copy.fate),
            Some(copy) if copy.must_have => &copy.fate,
            Some(copy) => last
                .filter(|it| self.is_unserved() && it.cause == LossCause::FullResync)
                .unwrap_or(&copy.fate),
            None => last.or(others().next().map(|(_, copy)| &copy.fate)).unwrap_or(&Fate::UNKNOWN),
        };
        if fate.is_violation()
            && let Some(twin) = self.stale_twin()
        {
            return twin;
        }
        fate.clone()
    }

    /// The cause if an unfinished migration to `importer` has left the write at this place.
    fn stranded(&self, place: Place, importer: Place, arrival: Option<Arc<Record>>) -> Fate {
        let import = self.history.import(self.write.slot, importer);
        match import.and_then(|it| it.abandoned.as_ref()) {
            Some(abandoned) if importer == place => Fate::by(LossCause::AbandonedMove, abandoned),
            _ => {
                let event = arrival.or(import.map(|it| Arc::clone(&it.begun)));
                Fate { cause: LossCause::Migration, event, ..Fate::UNKNOWN }
            }
        }
    }

    /// The cause if clients now see the older twin that a MIGRATE before the write has left at its target (LW-6).
    fn stale_twin(&self) -> Option<Fate> {
        let Missing { trail, home, symptom, .. } = self.write;
        let is_it = |step: &&Step| {
            matches!(step.kind, StepKind::Duplicate)
                && step.place != home
                && step.record.at_ns <= trail.told_ns
        };
        let was_elsewhere = trail.seen.map(|seen| seen.place).or(trail.by) != Some(home);
        let twin = self.steps.since(0).map(|(_, step)| step).rfind(is_it)?;
        (was_elsewhere && symptom == Symptom::OtherValue)
            .then(|| Fate::by(LossCause::Migration, &twin.record))
    }

    /// Whether a node began to import the slot key by key, and never got it. One that has died before it could save the
    /// slot has its mark again.
    fn is_importing(&self, place: Place) -> bool {
        let slot = self.write.slot;
        let has_mark =
            || self.world.node(place).is_some_and(|node| node.importing().iter().any(|(it, _)| *it == slot));
        self.history.import(slot, place).is_some_and(|import| {
            (!import.is_finished || has_mark()) && matches!(import.begun.event, Event::SlotOpened { .. })
        })
    }

    fn is_unserved(&self) -> bool {
        matches!(self.write.symptom, Symptom::NoCopy { .. })
    }

    fn must_have(&self, place: Place) -> bool {
        self.copies.get(&place).is_some_and(|copy| copy.must_have)
    }

    fn positions(&self) -> impl Iterator<Item = Position> {
        self.copies.values().filter_map(|copy| copy.position)
    }

    /// Whether a replica at this position has received the write.
    fn is_within(&self, reached: Option<Position>) -> bool {
        reached
            .is_some_and(|it| self.positions().any(|own| own.stream == it.stream && own.offset <= it.offset))
    }

    /// From this event on the copy must have the write, and its loss would break `promise`.
    fn receive(&mut self, place: Place, promise: LossCause, position: Option<Position>, event: &Arc<Record>) {
        let fate = Fate::by(promise, event);
        let since_ns = event.at_ns;
        self.copies.insert(place, DataCopy { fate, must_have: true, position, since_ns, importer: None });
    }

    /// The copy may lack the write. Replicas that had received it from there still have it.
    fn lack(&mut self, place: Place, fate: Fate) {
        let position = self.copies.get(&place).and_then(|copy| copy.position);
        self.copies.insert(place, DataCopy { fate, must_have: false, position, since_ns: 0, importer: None });
    }

    /// The copy lacks the write because its predecessor did, unless it has lost the write later by itself.
    fn inherit(&mut self, place: Place, fate: Fate) {
        let at_ns = |fate: &Fate| fate.event.as_ref().map(|event| event.at_ns);
        if self.copies.get(&place).is_none_or(|own| at_ns(&own.fate) < at_ns(&fate)) {
            self.lack(place, fate);
        }
    }

    /// An event removes the write from a copy and from its replicas.
    fn delete(&mut self, place: Place, fate: Fate) {
        if let Some(copy) = self.copies.get_mut(&place).filter(|copy| copy.must_have) {
            (copy.must_have, copy.fate, copy.position) = (false, fate, None);
        }
    }
}
