//! Records events at each place that can explain a loss.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::reason::{
    BindCause, DamageCause, DataSource, EpochCause, ManualFailoverKind, PromotionCause, ReconfigureCause,
};
use rcsim_observe::{Event, Place, Process, Record, WorldView};
use rcsim_protocol::{Epoch, Slot, SlotSet};

use super::slot_migrations::SlotMigrationHistory;
use crate::facts::own_role::{is_master, master_of};

#[derive(Clone, Copy, Debug)]
pub(super) struct Promotion {
    pub(super) at_ns: u64,
    pub(super) place: Place,
    /// The node that it replaced.
    replaced: Option<Place>,
    epoch: Epoch,
    pub(super) how: PromotionKind,
    /// Whether it took any slots. A replica that is reset takes none.
    has_slots: bool,
}

/// The cause of a promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PromotionKind {
    /// An election after the master failed.
    Election,
    /// CLUSTER FAILOVER.
    Manual,
    /// FORCE, TAKEOVER or RESET.
    Forced,
}

/// The events at one place, with virtual times in ns.
#[derive(Clone, Debug, Default)]
pub(super) struct PlaceHistory {
    /// Ends of the process, and power losses.
    pub(super) ended: Vec<u64>,
    /// Starts of a process.
    pub(super) started: Vec<u64>,
    /// Starts of a process as a new node, without data on its disk.
    pub(super) started_anew: Vec<u64>,
    /// Pauses of the process.
    pub(super) paused: Vec<u64>,
    /// Periods without contact to the majority of the masters. The last one may still be open.
    pub(super) cut_off: Vec<(u64, Option<u64>)>,
    /// Periods in which a replica could not receive from its master, or was stopped. The last one may still be open.
    out_of_touch: Vec<(u64, Option<u64>)>,
    /// Replacements of the data set by that of a master, and the master's place.
    pub(super) overwritten: Vec<(u64, Option<Place>)>,
    /// Interruptions (`false`) and continuations (`true`) of the replication stream.
    pub(super) streams: Vec<(u64, bool)>,
    /// Demotions from master to replica.
    pub(super) demoted: Vec<u64>,
    /// Changes of a replica's master, and whether the new one may belong to another shard.
    adopted: Vec<(u64, bool)>,
    asked_for: Option<ManualFailoverKind>,
    /// Manual failovers in which the node blocked its clients (`false`), or gave up after the timeout (`true`).
    gave_up: Vec<(u64, bool)>,
    /// Starts with data from a snapshot.
    snapshots: Vec<u64>,
    /// Whether its last process had an append-only file.
    pub(super) has_log: bool,
    /// Whether its last process could not load its snapshot.
    pub(super) refused_snapshot: bool,
    /// Its config epoch, if it took that without a vote (EP-3, EP-6).
    epoch_without_consent: Option<Epoch>,
}

/// Everything that happened so far.
#[derive(Clone, Debug, Default)]
pub(super) struct PlaceHistories {
    pub(super) stories: LiteMap<Place, PlaceHistory>,
    pub(super) promotions: Vec<Promotion>,
    pub(super) moves: SlotMigrationHistory,
    /// Slots that were reassigned by command, with the time.
    reassigned: Vec<(u64, SlotSet)>,
    /// The last time at which keys of a slot were deleted or changed by command; forever if one got a time to live.
    deleted: BTreeMap<Slot, u64>,
    /// The smallest and the greatest clock error seen so far, in ns.
    clock_errors_ns: (i64, i64),
}

impl PlaceHistories {
    pub(super) fn story(&self, place: Place) -> Option<&PlaceHistory> {
        self.stories.get(&place)
    }

    /// Whether a slot was reassigned by command since this time.
    pub(super) fn was_reassigned(&self, slot: Slot, since_ns: u64) -> bool {
        self.reassigned.iter().any(|(at_ns, slots)| *at_ns >= since_ns && slots.contains(slot))
    }

    /// Whether a command of an operator or a program may have deleted or changed a key of a slot since this time.
    pub(super) fn was_deleted(&self, slot: Slot, since_ns: u64) -> bool {
        self.deleted.get(&slot).is_some_and(|until_ns| *until_ns >= since_ns)
    }

    /// Whether `owner` again serves a slot that `acker`, its replacement, had served, because of an epoch that needed
    /// no vote: `owner` has not been promoted since, but its epoch is greater now.
    pub(super) fn took_back(&self, owner: Place, acker: Place, acknowledged_ns: u64) -> bool {
        let (mut heir, mut to_beat) = (acker, Epoch::ZERO);
        let since = self.promotions.iter().rev().take_while(|promotion| promotion.place != owner);
        for promotion in since.filter(|promotion| promotion.at_ns <= acknowledged_ns) {
            match promotion.replaced {
                Some(replaced) if promotion.place == heir => {
                    (heir, to_beat) = (replaced, to_beat.max(promotion.epoch));
                }
                _ => {}
            }
        }
        let own = self.story(owner).and_then(|story| story.epoch_without_consent);
        heir == owner && own.is_some_and(|own| own >= to_beat)
    }

    /// Since when a place has served a slot: since its last promotion, or since the last move of the slot to it began.
    pub(super) fn serves_since(&self, slot: Slot, place: Place) -> u64 {
        let moved = self.moves.to(slot, place, 0).map(|last| last.begun_ns);
        self.promoted_ns(place).max(moved).unwrap_or(0)
    }

    /// The time of the last promotion of a place, in ns.
    pub(super) fn promoted_ns(&self, place: Place) -> Option<u64> {
        self.promotions.iter().rfind(|promotion| promotion.place == place).map(|promotion| promotion.at_ns)
    }

    /// The promotions that replaced `master`, its successor and so on, each with the node that it replaced. Begins with the
    /// last term of `master` that had begun at `served_ns`.
    pub(super) fn successors(
        &self,
        master: Place,
        served_ns: u64,
    ) -> impl Iterator<Item = (Place, &Promotion)> {
        let began = self.promotions.iter().rposition(|it| it.place == master && it.at_ns <= served_ns);
        let since = self.promotions.iter().skip(began.map_or(0, |index| index + 1));
        since
            .scan(master, |master, promotion| {
                let is_successor = promotion.replaced == Some(*master);
                Some(is_successor.then(|| (std::mem::replace(master, promotion.place), promotion)))
            })
            .flatten()
    }

    /// The promotions in [`PlaceHistories::successors`] that took slots.
    pub(super) fn heirs(&self, master: Place, served_ns: u64) -> impl Iterator<Item = &Promotion> {
        self.successors(master, served_ns)
            .map(|(_, promotion)| promotion)
            .filter(|promotion| promotion.has_slots)
    }

    /// Whether a time to live that ends at `ends_ns` may have ended by any clock. It is an absolute time by the clock
    /// of the node that executed the command, and is compared with the clock of the node that has the key (RP-32).
    pub(super) fn may_have_expired(&self, ends_ns: Option<u64>, now_ns: u64) -> bool {
        let (ahead, behind) = self.clock_errors_ns;
        ends_ns.is_some_and(|ends_ns| ends_ns <= now_ns.saturating_add(ahead.abs_diff(behind)))
    }

    /// Reads the clock errors. Clock drift causes no events, so this is called at every comparison.
    pub(super) fn read_clocks(&mut self, world: &dyn WorldView) {
        let (ahead, behind) = &mut self.clock_errors_ns;
        for place in (0..world.place_count()).map(Place) {
            let error = world.clock_error_ns(place);
            (*ahead, *behind) = ((*ahead).max(error), (*behind).min(error));
        }
    }

    /// Reads the initial state of the world.
    pub(super) fn begin(&mut self, world: &dyn WorldView) {
        for place in (0..world.place_count()).map(Place) {
            self.stories.entry(place).or_default().note_log(place, world);
        }
    }

    pub(super) fn note(&mut self, record: &Record, world: &dyn WorldView) {
        self.moves.note(record, world);
        if matches!(record.event, Event::ClockJumped { .. }) {
            self.read_clocks(world);
        }
        if matches!(record.event, Event::FaultStarted { .. } | Event::FaultEnded { .. } | Event::Healed) {
            self.read_clocks(world);
            return self.look_around(record.at_ns, world);
        }
        let Some(place) = record.place else { return };
        self.note_slots(place, record, world);
        let (at_ns, story) = (record.at_ns, self.stories.entry(place).or_default());
        story.note_log(place, world);
        match record.event {
            Event::Crashed | Event::PoweredOff | Event::Exited { .. } => {
                story.ended.push(at_ns);
                story.streams.push((at_ns, false));
            }
            Event::Started { fresh, .. } => {
                story.started.push(at_ns);
                story.started_anew.extend(fresh.then_some(at_ns));
                story.refused_snapshot = false;
            }
            Event::DataDamaged { why: DamageCause::Snapshot } => story.refused_snapshot = true,
            Event::Paused => story.paused.push(at_ns),
            Event::DataLoaded { from: DataSource::Snapshot, keys: 1.., .. } => story.snapshots.push(at_ns),
            Event::ManualFailoverRequested { kind } => story.asked_for = Some(kind),
            Event::ManualFailoverPaused { .. } => story.gave_up.push((at_ns, false)),
            Event::ManualFailoverTimedOut => story.gave_up.push((at_ns, true)),
            Event::ReplicationUp { full, master, .. } => {
                story.streams.push((at_ns, true));
                if full {
                    story.overwritten.push((at_ns, world.place_of(master)));
                }
            }
            Event::ReplicationDown { .. } => story.streams.push((at_ns, false)),
            Event::Reconfigured { was_master: true, .. } => story.demoted.push(at_ns),
            Event::Reconfigured { cause, .. } => {
                story.adopted.push((at_ns, cause != ReconfigureCause::SlotsTaken));
            }
            Event::ConfigEpochChanged { cause, epoch } => {
                let is_unasked = matches!(cause, EpochCause::Bump | EpochCause::Collision);
                story.epoch_without_consent = is_unasked.then_some(epoch);
            }
            Event::Promoted { cause, old_master, epoch, slots } => {
                let how = match cause {
                    PromotionCause::Election => PromotionKind::Election,
                    PromotionCause::ManualFailover => match story.asked_for {
                        Some(ManualFailoverKind::Default | ManualFailoverKind::HandOver) => {
                            PromotionKind::Manual
                        }
                        _ => PromotionKind::Forced,
                    },
                    _ => PromotionKind::Forced,
                };
                let replaced = old_master.and_then(|node| world.place_of(node));
                self.promotions.push(Promotion { at_ns, place, replaced, epoch, how, has_slots: slots > 0 });
            }
            _ => {}
        }
    }

    /// Notes slots that a command reassigned, and those whose keys it deleted or changed.
    fn note_slots(&mut self, place: Place, record: &Record, world: &dyn WorldView) {
        match record.event {
            Event::SlotsMoved { cause: BindCause::Command, ref slots, .. } => {
                self.reassigned.push((record.at_ns, slots.0.clone()));
            }
            Event::KeysChanged { slot: Some(slot), ends, .. } => {
                let until_ns = self.deleted.entry(slot).or_default();
                *until_ns = if ends { u64::MAX } else { record.at_ns.max(*until_ns) };
            }
            // FLUSHALL empties one node. Only the keys of its own and importing slots count.
            Event::KeysChanged { slot: None, .. } => {
                let mut slots = own_slots(place, world);
                let importing = world.node(place).map(|node| node.importing()).unwrap_or_default();
                importing.into_iter().for_each(|(slot, _)| _ = slots.insert(slot));
                self.deleted.extend(slots.iter().map(|slot| (slot, record.at_ns)));
            }
            _ => {}
        }
    }

    /// Updates which places have no contact to the majority of the masters, and which replicas have none to their
    /// master.
    fn look_around(&mut self, at_ns: u64, world: &dyn WorldView) {
        let places = || (0..world.place_count()).map(Place);
        let masters: Vec<Place> =
            places().filter(|place| world.node(*place).is_some_and(is_master)).collect();
        let hear_each_other =
            |one: Place, other: Place| world.reaches(one, other) && world.reaches(other, one);
        let runs = |place: Place| world.process(place) == Process::Running;
        for place in places() {
            let connected =
                |other: &&Place| **other == place || (hear_each_other(place, **other) && runs(**other));
            let reached = masters.iter().filter(connected).count();
            let is_there = matches!(world.process(place), Process::Running | Process::Paused);
            let is_cut_off = is_there && masters.len() > 1 && 2 * reached <= masters.len();
            let master = world.node(place).and_then(master_of);
            let is_out_of_touch = master
                .and_then(|master| world.place_of(master))
                .is_some_and(|master| !runs(place) || !hear_each_other(place, master));
            let story = self.stories.entry(place).or_default();
            open_or_close(&mut story.cut_off, is_cut_off, at_ns);
            open_or_close(&mut story.out_of_touch, is_out_of_touch, at_ns);
        }
    }
}

/// The slots that a node owns in its own view.
pub(super) fn own_slots(place: Place, world: &dyn WorldView) -> SlotSet {
    let myself = world.node(place).and_then(|node| node.peer(node.me()));
    myself.map_or_else(SlotSet::empty, |myself| myself.slots)
}

/// Starts, continues or ends a period.
fn open_or_close(times: &mut Vec<(u64, Option<u64>)>, is_so: bool, at_ns: u64) {
    match times.last_mut() {
        Some((_, until @ None)) if !is_so => *until = Some(at_ns),
        Some((_, None)) => {}
        _ if is_so => times.push((at_ns, None)),
        _ => {}
    }
}

impl PlaceHistory {
    /// Notes whether there is an append-only file, because the settings of a dead process cannot be read.
    fn note_log(&mut self, place: Place, world: &dyn WorldView) {
        if let Some(node) = world.node(place) {
            self.has_log = node.settings().appendonly;
        }
    }

    /// Whether its process ended since this time.
    pub(super) fn ended_since(&self, at_ns: u64) -> bool {
        self.ended.iter().any(|at| *at >= at_ns)
    }

    /// Whether it had no contact to the majority at this time.
    pub(super) fn was_cut_off(&self, at_ns: u64) -> bool {
        self.cut_off.iter().any(|(from, until)| *from <= at_ns && until.is_none_or(|until| at_ns < until))
    }

    /// Whether its process was stopped or ended between two times.
    pub(super) fn stopped_between(&self, from_ns: u64, to_ns: u64) -> bool {
        let between = |at: &u64| (from_ns..=to_ns).contains(at);
        self.ended.iter().any(between) || self.paused.iter().any(between)
    }

    /// Whether it had given up its last manual failover by this time, so that its clients were no longer blocked
    /// (W-X-14).
    pub(super) fn had_given_up(&self, at_ns: u64) -> bool {
        self.gave_up.iter().rfind(|(at, _)| *at <= at_ns).is_some_and(|(_, gave_up)| *gave_up)
    }

    /// Whether it was restarted or demoted before `at_ns`, and had not paused its clients again by `until_ns` (W-X-14).
    pub(super) fn had_forgotten_pause(&self, at_ns: u64, until_ns: u64) -> bool {
        let last = self.gave_up.iter().rfind(|(at, _)| *at <= until_ns);
        let mut pause_ends = self.started.iter().chain(&self.demoted);
        last.is_some_and(|(paused_ns, _)| pause_ends.any(|at| (*paused_ns..=at_ns).contains(at)))
    }

    /// Whether a start since this time loaded a snapshot.
    pub(super) fn loaded_snapshot_since(&self, at_ns: u64) -> bool {
        self.snapshots.iter().any(|at| *at >= at_ns)
    }

    /// The last start of its process before `to_ns`, if it was after `from_ns`.
    pub(super) fn started_between(&self, from_ns: u64, to_ns: u64) -> Option<u64> {
        self.started.iter().copied().rfind(|at| (from_ns..=to_ns).contains(at))
    }

    /// Whether it got a new master before its promotion at `until_ns` and had not synchronised with it, so that it
    /// lacked the writes of that shard.
    pub(super) fn never_followed(&self, written_ns: u64, until_ns: u64) -> bool {
        let Some((adopted_ns, foreign)) = self.adopted.iter().rfind(|(at, _)| *at <= until_ns) else {
            return false;
        };
        let followed = self.streams.iter().any(|(at, up)| *up && (*adopted_ns..=until_ns).contains(at));
        // It has the writes of its old shard from before the change.
        !followed && (*foreign || written_ns < *adopted_ns)
    }

    /// Whether it was demoted before this time, and had not synchronised with any master since.
    pub(super) fn is_unsynced_since_demotion(&self, at_ns: u64) -> bool {
        let demoted_ns = self.demoted.iter().rfind(|at| **at <= at_ns);
        demoted_ns
            .is_some_and(|from| !self.streams.iter().any(|(at, up)| *up && (*from..=at_ns).contains(at)))
    }

    /// Whether it could not receive from its master at this time. After an interruption TCP continues with the next
    /// retransmission. The retransmission intervals double, so this takes at most as long as the interruption.
    pub(super) fn had_lost_touch(&self, at_ns: u64) -> bool {
        let end = |from: u64, until: u64| until + (until - from);
        self.out_of_touch
            .iter()
            .any(|(from, until)| *from <= at_ns && until.is_none_or(|until| at_ns < end(*from, until)))
    }

    /// Whether its replication stream was interrupted before `at_ns` and until `until_ns`.
    pub(super) fn had_no_stream(&self, at_ns: u64, until_ns: u64) -> bool {
        let last = self.streams.iter().rfind(|(at, _)| *at <= at_ns);
        let came_back = self.streams.iter().any(|(at, up)| *up && *at > at_ns && *at <= until_ns);
        last.is_some_and(|(_, up)| !up) && !came_back
    }
}
