//! Why a master has keys of a slot that belongs to another one (S12).
//!
//! Only a master deletes the keys of a slot that it loses (SO-11). So the detectors follow the keys back through the
//! promotions at which they were already out of place, and ask what happened to the slot before each of them.

use std::ops::Range;

use rcsim_observe::reason::{BindCause, CloseCause, ExitCause, PromotionCause, ReconfigureCause, SlotMark};
use rcsim_observe::{Event, EventKind, Place, Record};
use rcsim_protocol::{Change, NodeIx};

use super::case::{is_linked, shares_marks};
use crate::facts::past_events::is_end;
use crate::facts::slot_history::{Move, is_claim};
use crate::safety::key_placement::{Handover, StrayKeys};
use crate::weaknesses::detector::{Mark, Scene, Violation};
use crate::weaknesses::roles::replicating_master;
use crate::weaknesses::stale_flags::is_by_flag;

pub(super) const FROM_ANOTHER_SHARD: &str = "a replica moved to another shard, and was promoted with these keys before it \
    had synchronised there; the shard has not owned the slot since";

/// The data set of a node between two full synchronisations.
#[derive(Clone)]
struct DataSet {
    place: Place,
    life_ns: Range<u64>,
}

/// A promotion at which a replica had the keys without the slot.
pub(super) struct Inheritance<'a> {
    keys: &'a StrayKeys,
    scene: Scene<'a>,
    promotion: &'a Record,
    handover: &'a Handover,
    heir: DataSet,
    /// The data of the master that it last synchronised with.
    master: DataSet,
}

impl DataSet {
    fn at(place: Place, at_ns: u64, scene: Scene<'_>) -> DataSet {
        let mut life_ns = 0..u64::MAX;
        let is_full_sync = |it: &&Record| matches!(it.event, Event::ReplicationUp { full: true, .. });
        for sync in scene.records(place).filter(is_full_sync) {
            if sync.at_ns <= at_ns {
                life_ns.start = sync.at_ns;
                break;
            }
            life_ns.end = sync.at_ns;
        }
        DataSet { place, life_ns }
    }

    fn has(&self, record: &Record) -> bool {
        record.place == Some(self.place) && self.life_ns.contains(&record.at_ns)
    }

    /// The last move by which its node began or stopped claiming the slot.
    fn own_move<'a>(&self, keys: &'a StrayKeys) -> Option<&'a Move> {
        keys.history.moves.iter().find(|it| it.taker.or(it.loser).is_some() && self.has(&it.record))
    }

    /// The last step of a migration, unless its node has taken the slot after it.
    fn last_step<'a>(&self, keys: &'a StrayKeys) -> Option<&'a Record> {
        let gain = keys.history.moves.iter().find(|it| it.taker.is_some() && self.has(&it.record));
        let step = keys.history.steps.iter().find(|it| self.has(it));
        step.filter(|step| gain.is_none_or(|it| it.at_ns <= step.at_ns))
    }
}

impl<'a> Inheritance<'a> {
    /// The promotion by which a node came to serve this data set before a time, if it has not owned the slot since.
    fn of(heir: DataSet, before_ns: u64, keys: &'a StrayKeys, scene: Scene<'a>) -> Option<Inheritance<'a>> {
        let mut records = scene.records_until(heir.place, before_ns);
        let promotion =
            records.find(|it| matches!(it.event, Event::Promoted { .. })).filter(|it| heir.has(it))?;
        let handover = handover_at(keys, promotion).filter(|it| it.inherited.contains(keys.history.slot))?;
        if heir.own_move(keys).is_some_and(|it| it.at_ns > promotion.at_ns) {
            return None;
        }
        // A replica that has never synchronised in this run began with the data of the first master that it replaced.
        let mut source = None;
        for record in std::iter::once(promotion).chain(records) {
            match record.event {
                Event::Promoted { old_master: Some(master), .. } => source = Some((master, 0)),
                Event::ReplicationUp { master, .. } => {
                    source = Some((master, record.at_ns));
                    break;
                }
                _ => (),
            }
        }
        let (master, copied_ns) = source?;
        let master = DataSet::at(scene.world.place_of(master)?, copied_ns, scene);
        Some(Inheritance { keys, scene, promotion, handover, heir, master })
    }

    /// The heir's records before its promotion, newest first.
    fn before(&self) -> impl Iterator<Item = &'a Record> + use<'a> {
        self.scene.records_until(self.heir.place, self.promotion.at_ns)
    }

    /// The move by which the heir's view took the slot from its shard.
    fn last_move(&self) -> Option<&'a Move> {
        self.keys.history.moves_at(self.heir.place).find(|it| it.at_ns <= self.promotion.at_ns)
    }

    /// Whether the heir had not received the stream up to the point at which its master gave up the slot.
    fn was_behind(&self) -> bool {
        let Some(loss) = self.master.own_move(self.keys).filter(|it| it.loser.is_some()) else { return true };
        // Offsets can only be compared within one stream.
        let was_linked = is_linked(self.heir.place, loss.at_ns, self.scene);
        let has_synced = self
            .before()
            .take_while(|it| it.at_ns > loss.at_ns)
            .any(|it| matches!(it.event, Event::ReplicationUp { .. }));
        !was_linked && !has_synced
            || loss.at_ns >= self.promotion.at_ns
            || has_died_of(loss, self.scene)
            || handover_at(self.keys, &loss.record)
                .is_none_or(|gave_up| self.handover.offset < gave_up.offset)
    }
}

/// Whether a master died while it deleted the keys of this loss. It then adds nothing to its stream, so the offset
/// of its replica does not look behind.
fn has_died_of(loss: &Move, scene: Scene<'_>) -> bool {
    // A binary exits a little later than it moves the slots.
    let next = scene.records_since(loss.place, loss.at_ns).rfind(|record| {
        is_end(&record.event) || record.at_ns > loss.at_ns && record.event.kind() == EventKind::SlotsMoved
    });
    next.is_some_and(|record| matches!(record.event, Event::Exited { why: ExitCause::DeletionWhilePaused }))
}

fn handover_at<'a>(keys: &'a StrayKeys, record: &Record) -> Option<&'a Handover> {
    keys.handovers.iter().rfind(|it| (Some(it.place), it.at_ns) == (record.place, record.at_ns))
}

/// Asks each inheritance of the keys, newest first.
pub(super) fn trace(
    violation: &Violation,
    scene: Scene<'_>,
    find: fn(&Inheritance<'_>) -> Option<Mark>,
) -> Option<Mark> {
    let keys: &StrayKeys = violation.detail()?;
    let last = Inheritance::of(DataSet::at(keys.holder, scene.now_ns, scene), scene.now_ns, keys, scene);
    let earlier = |it: &Inheritance<'_>| {
        Inheritance::of(it.master.clone(), it.promotion.at_ns.checked_sub(1)?, keys, scene)
    };
    let mark = std::iter::successors(last, earlier).find_map(|it| find(&it))?;
    Some(mark.for_slots(keys.history.slots.clone()))
}

/// A late heartbeat of the successor sends a replica back to the replaced master (DV-10), which it can then replace once
/// more, without slots (DV-20).
pub(super) fn elected_after_return(it: &Inheritance<'_>) -> Option<Mark> {
    let Event::Promoted { cause: PromotionCause::Election, old_master: Some(replaced), slots: 0, .. } =
        it.promotion.event
    else {
        return None;
    };
    let is_role = |record: &&Record| {
        matches!(record.event, Event::Promoted { .. } | Event::Reconfigured { .. } | Event::Started { .. })
    };
    let scene = it.scene;
    let promoted_ns = it.promotion.at_ns;
    let moved = it.before().filter(|record| record.at_ns < promoted_ns).find(is_role)?;
    let Event::Reconfigured { master, cause: ReconfigureCause::SubReplica, .. } = moved.event else {
        return None;
    };
    let loss = it.last_move().filter(|last| last.from == Some(replaced) && last.at_ns <= moved.at_ns)?;
    // The heartbeat was late only if the successor was still a master.
    let role = scene.records_until(scene.world.place_of(loss.to?)?, moved.at_ns).find(is_role)?;
    let was_late = matches!(role.event, Event::Promoted { old_master, .. } if old_master == Some(replaced));
    let checks_keys = scene.version_at(it.heir.place, promoted_ns)?.has(Change::PromotionChecksKeys);
    (master == replaced && was_late && !checks_keys).then(|| Mark::of(moved))
}

/// A replica of a replica moves up only at a claim (SO-10). Until then, TAKEOVER replaces a master that has no slots.
pub(super) fn promoted_as_sub_replica(it: &Inheritance<'_>) -> Option<Mark> {
    let Event::Promoted { cause: PromotionCause::Takeover, old_master: Some(replaced), slots: 0, .. } =
        it.promotion.event
    else {
        return None;
    };
    let promoted_ns = it.promotion.at_ns;
    let seen = it.before().filter(|record| record.at_ns < promoted_ns).find(|record| match record.event {
        Event::RoleSeen { node, .. } => node == replaced,
        Event::Reconfigured { .. } => true,
        Event::SlotsMoved { cause, .. } => is_claim(cause),
        _ => false,
    })?;
    let Event::RoleSeen { master: Some(leader), .. } = seen.event else { return None };
    (it.last_move()?.to == Some(leader)).then(|| Mark::of(seen).at_fault(it.heir.place, promoted_ns))
}

pub(super) fn from_another_shard(it: &Inheritance<'_>) -> Option<Mark> {
    let moved = it.before().find(|record| match record.event {
        Event::Reconfigured { master, cause, .. } => match cause {
            ReconfigureCause::SlotsTaken => false,
            ReconfigureCause::SubReplica => !is_return(it, record, master),
            ReconfigureCause::Migration | ReconfigureCause::Command => true,
        },
        Event::Promoted { .. } => record.at_ns < it.promotion.at_ns,
        Event::ReplicationUp { .. } => true,
        _ => false,
    })?;
    matches!(moved.event, Event::Reconfigured { .. }).then(|| Mark::of(moved))
}

/// Whether the heir had followed this master before a move, at or since its last synchronisation. Such a move does not
/// take it to another shard (DV-10).
fn is_return(it: &Inheritance<'_>, moved: &Record, to: NodeIx) -> bool {
    let mut earlier = it.before().filter(|record| record.at_ns < moved.at_ns);
    let has_followed = earlier.find_map(|record| match record.event {
        Event::ReplicationUp { master, .. } => Some(master == to),
        Event::Reconfigured { master, .. } if master == to => Some(true),
        _ => None,
    });
    has_followed == Some(true)
}

pub(super) fn abandoned_import(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    fn abandoned(data: &DataSet, keys: &StrayKeys) -> Option<Mark> {
        let step = data.last_step(keys)?;
        // A slot that went elsewhere was given to another node while its keys were still arriving (DV-12).
        matches!(
            step.event,
            Event::SlotClosed {
                mark: SlotMark::Importing,
                cause: CloseCause::Stable | CloseCause::Elsewhere,
                ..
            }
        )
        .then(|| Mark::of(step).for_slots(keys.history.slots.clone()))
    }
    let keys: &StrayKeys = violation.detail()?;
    abandoned(&DataSet::at(keys.holder, scene.now_ns, scene), keys)
        .or_else(|| trace(violation, scene, |it| abandoned(&it.master, it.keys)))
}

pub(super) fn lost_import(it: &Inheritance<'_>) -> Option<Mark> {
    let is_import = |step: &&Record| {
        matches!(
            step.event,
            Event::SlotOpened { mark: SlotMark::Importing, .. }
                | Event::SlotClosed { mark: SlotMark::Importing, .. }
        )
    };
    let step =
        [&it.master, &it.heir].into_iter().find_map(|data| data.last_step(it.keys).filter(is_import))?;
    // If the heir has heard that its master completed the import, it has lost the slot for another reason.
    let was_known = it.last_move().is_some_and(|last| {
        last.at_ns >= step.at_ns && last.from.and_then(|from| it.scene.world.place_of(from)) == step.place
    });
    let is_old = |place: &Place| !shares_marks(*place, step.at_ns, it.scene);
    let at_fault = [it.master.place, it.heir.place].into_iter().find(is_old)?;
    (!was_known).then(|| Mark::of(it.promotion).at_fault(at_fault, step.at_ns))
}

pub(super) fn missed_deletions(it: &Inheritance<'_>) -> Option<Mark> {
    let (Event::SlotOpened { mark, .. }
    | Event::SlotClosed { mark, .. }
    | Event::SlotMigration { mark, .. }
    | Event::SlotMigrationFailed { mark, .. }) = it.master.last_step(it.keys)?.event
    else {
        return None;
    };
    (mark == SlotMark::Migrating && it.was_behind()).then(|| Mark::of(it.promotion))
}

pub(super) fn released(it: &Inheritance<'_>) -> Option<Mark> {
    let last = it.last_move().filter(|last| last.cause == BindCause::OwnerDemoted && last.to.is_none())?;
    Some(Mark::of(&last.record))
}

pub(super) fn stolen(it: &Inheritance<'_>) -> Option<Mark> {
    Some(Mark::of(&it.last_move().filter(|last| is_by_flag(last, it.scene))?.record))
}

pub(super) fn dropped(it: &Inheritance<'_>) -> Option<Mark> {
    let loss = it.master.own_move(it.keys).filter(|loss| loss.loser.is_some() && loss.is_by_packet())?;
    let version = it.scene.version_at(loss.place, loss.at_ns)?;
    let mut turn = it.scene.records(loss.place).filter(|record| record.at_ns == loss.at_ns);
    let deletion = turn.find(|record| matches!(record.event, Event::KeysDropped { .. }))?;
    (!version.has(Change::LostKeysArePropagated)).then(|| Mark::of(deletion))
}

pub(super) fn reassigned(it: &Inheritance<'_>) -> Option<Mark> {
    let taker = it.last_move()?.to?;
    let mut gains = it.keys.history.own_moves(taker).filter(|gain| gain.taker.is_some());
    let gain = gains.find(|gain| gain.at_ns <= it.promotion.at_ns)?;
    (gain.cause == BindCause::Command && it.was_behind()).then(|| Mark::of(&gain.record))
}

/// A successor that deletes a slot before its first claim leaves that slot to the old master, whose other replicas then do
/// not follow it (SO-14). One of them can take over that slot, with the keys of all the others.
pub(super) fn split_shard(it: &Inheritance<'_>) -> Option<Mark> {
    let scene = it.scene;
    let promoted_ns = it.promotion.at_ns;
    let last = it.last_move()?;
    let mut gains = it.keys.history.own_moves(last.to?).filter(|gain| gain.taker.is_some());
    let gain = gains.find(|gain| gain.at_ns <= last.at_ns)?;
    let mut turn = it.before().take_while(|record| record.at_ns == promoted_ns);
    let rest = turn.find_map(|record| match &record.event {
        Event::SlotsMoved { slots, cause: BindCause::Promotion, .. } => Some(&slots.0),
        _ => None,
    })?;
    let mut unannounced =
        scene.records_until(gain.place, last.at_ns).take_while(|record| record.at_ns >= gain.at_ns);
    let deletion = unannounced.find(|record| match &record.event {
        Event::SlotsMoved { slots, to: None, cause: BindCause::Command, .. } => {
            !slots.0.intersection(rest).is_empty()
        }
        _ => false,
    })?;
    let checks_keys = scene.version_at(it.heir.place, promoted_ns)?.has(Change::PromotionChecksKeys);
    (gain.cause == BindCause::Promotion && !checks_keys && it.was_behind())
        .then(|| Mark::of(deletion).touching(it.keys.holder))
}

/// A replica that a demoted master names as its successor becomes a master, and goes on replicating (DV-8, DV-71). So it
/// may have received the keys after that promotion.
pub(super) fn promoted_by_old_message(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let keys: &StrayKeys = violation.detail()?;
    let me = scene.running(keys.holder)?.me();
    let (promotion, master) = replicating_master(keys.holder, scene)?;
    let last = keys.history.moves_at(keys.holder).find(|it| it.at_ns <= promotion.at_ns)?;
    let has_owned_since = keys.history.own_moves(me).any(|it| it.at_ns > promotion.at_ns);
    (last.to == Some(master) && !has_owned_since)
        .then(|| Mark::of(promotion).for_slots(keys.history.slots.clone()))
}

/// Valkey 8.0 deletes nothing at the claim that takes a master's last slots, even if it stays a master (DV-22).
pub(super) fn kept_by_emptied_master(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let keys: &StrayKeys = violation.detail()?;
    let view = scene.running(keys.holder)?;
    let me = view.me();
    let loss = keys.history.own_moves(me).next().filter(|it| it.loser.is_some() && it.is_by_packet())?;
    let has_changed = scene.records_since(keys.holder, loss.at_ns).any(|record| match record.event {
        Event::SlotsMoved { from, to, .. } => record.at_ns > loss.at_ns && [from, to].contains(&Some(me)),
        Event::Promoted { .. } | Event::Reconfigured { .. } | Event::Started { .. } => true,
        _ => false,
    });
    let is_emptied = view.peer(me)?.slots.is_empty();
    (is_emptied && !has_changed && !view.settings().cluster_allow_replica_migration)
        .then(|| Mark::of(&loss.record).for_slots(keys.history.slots.clone()))
}

/// DELSLOTS leaves the keys, and a later claim deletes only those of a slot that the node still owns (SO-11).
pub(super) fn deleted_slot(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    fn deleted(data: &DataSet, keys: &StrayKeys) -> Option<Mark> {
        let loss = data.own_move(keys).filter(|it| it.cause == BindCause::Command && it.to.is_none())?;
        let had_keys = handover_at(keys, &loss.record)?.inherited.contains(keys.history.slot);
        had_keys.then(|| Mark::of(&loss.record).for_slots(keys.history.slots.clone()))
    }
    let keys: &StrayKeys = violation.detail()?;
    deleted(&DataSet::at(keys.holder, scene.now_ns, scene), keys)
        .or_else(|| trace(violation, scene, |it| deleted(&it.master, it.keys)))
}

/// Redis deletes the keys of a failed import only after a client pause (DV-60).
pub(super) fn paused_cleanup(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let keys: &StrayKeys = violation.detail()?;
    let (node, failure) =
        scene.running(keys.holder).zip(keys.history.atomic_step(keys.holder, SlotMark::Importing, scene))?;
    let own = node.peer(node.me())?.slots.iter().next()?;
    (matches!(failure.event, Event::SlotMigrationFailed { .. })
        && node.state_ok()
        && !node.accepts_write(own))
    .then(|| Mark::of(failure).for_slots(keys.history.slots.clone()))
}
