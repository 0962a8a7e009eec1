//! Determines why an acknowledged write was lost, and which settings would have reduced the risk.

use rcsim_observe::{LossCause, Place, WorldView};
use rcsim_protocol::settings::AppendFsync;
use rcsim_protocol::{Settings, Slot};

use super::key_writes::{AcknowledgedWrite, MissedWrite, REAL_CLIENT};
use super::place_history::{PlaceHistories, Promotion, PromotionKind};
use super::slot_migrations::SlotMigration;
use crate::facts::own_role::master_of;

/// A missing write: where it was expected, and what was found instead.
#[derive(Clone, Copy)]
pub(super) struct MissingWrite {
    /// The node that serves the key.
    pub(super) owner: Place,
    pub(super) slot: Slot,
    pub(super) missed: MissedWrite,
    /// The key is at the target of an incomplete migration, where clients do not find it.
    pub(super) is_stranded: bool,
}

/// Whether a loss with this cause violates S10, whatever the settings are.
pub(super) fn blames_the_server(cause: LossCause) -> bool {
    matches!(cause, LossCause::Unknown | LossCause::ManualFailover | LossCause::CleanMigration)
}

/// Whether a cause names no fault or command that lost the write.
fn is_unexplained(cause: LossCause) -> bool {
    blames_the_server(cause) || cause == LossCause::Migration
}

impl PlaceHistories {
    /// The cause of a missing write, with remedies.
    pub(super) fn explain(
        &self,
        ack: &AcknowledgedWrite,
        found: MissingWrite,
        world: &dyn WorldView,
    ) -> (LossCause, Vec<&'static str>) {
        let owner = found.owner;
        let early = || self.may_have_expired(found.missed.ends_ns, world.now_ns());
        // At the offset of the replaced master, the owner has executed every write that this master has.
        let offset = |place: Place| world.node(place).map(|node| node.offset());
        let has_all_writes = || ack.by.is_some_and(|by| by != owner && offset(by) == offset(owner));
        let cause = match self.cause_of_any_moment(ack, owner, found.slot, world) {
            _ if found.is_stranded => self.half_moved(found.slot),
            cause
                if is_unexplained(cause)
                    && self.moves.fell_back(found.slot, owner, ack.by, ack.invoked_ns) =>
            {
                LossCause::UnconfirmedMove
            }
            cause if blames_the_server(cause) && self.moves.was_granted_twice(found.slot, owner) => {
                LossCause::UnconfirmedMove
            }
            // The node has the same data set as before, so only another write can have changed it.
            LossCause::Unknown | LossCause::CleanMigration if found.missed.is_overwritten => {
                LossCause::LateWrite
            }
            LossCause::ManualFailover
                if found.missed.is_overwritten && (ack.was_found || has_all_writes()) =>
            {
                LossCause::LateWrite
            }
            LossCause::Unknown | LossCause::CleanMigration | LossCause::ManualFailover if early() => {
                LossCause::ExpiredEarly
            }
            // The key has left again in a later migration, which was never finished.
            LossCause::CleanMigration if self.moves.half_way(found.slot).next().is_some() => {
                self.half_moved(found.slot)
            }
            cause if blames_the_server(cause) && self.moves.was_seized(found.slot) => LossCause::Migration,
            cause => cause,
        };
        let place = ack.by.unwrap_or(owner);
        let settings = world.node(place).or_else(|| world.node(owner)).map(|node| node.settings());
        (cause, settings.map(|settings| remedies(cause, settings)).unwrap_or_default())
    }

    /// A write was executed between its request and its reply. A reply can be much later than the write: the kernel of a
    /// dead process still sends it when a partition ends, and a paused client reads it when it continues.
    fn cause_of_any_moment(
        &self,
        ack: &AcknowledgedWrite,
        owner: Place,
        slot: Slot,
        world: &dyn WorldView,
    ) -> LossCause {
        let at_reply = self.cause(ack, owner, slot, world);
        let Some(by) = ack.by.filter(|_| blames_the_server(at_reply)) else { return at_reply };
        match self.cause(&ack.as_if(by, ack.invoked_ns), owner, slot, world) {
            LossCause::Unknown => at_reply,
            at_request => at_request,
        }
    }

    fn cause(&self, ack: &AcknowledgedWrite, owner: Place, slot: Slot, world: &dyn WorldView) -> LossCause {
        let Some(by) = ack.by else { return LossCause::Unknown };
        // The reply may have arrived after the deletion. The deletions of a real client's keys are known one by one.
        if ack.client != REAL_CLIENT && self.was_deleted(slot, ack.invoked_ns) {
            return LossCause::Deleted;
        }
        let has_returned = || self.moves.to(slot, owner, ack.at_ns).is_some_and(|it| it.begun_ns > ack.at_ns);
        if (by != owner || has_returned()) && self.moves.was_taken_back(slot, by, ack.at_ns) {
            return LossCause::UnconfirmedMove;
        }
        // The node never became the owner of the slot, so what it acknowledged is not at the owner (MIG-10).
        if by != owner && self.moves.was_stranded(slot, by, ack.at_ns) {
            return self.half_moved(slot);
        }
        // The target itself may have acknowledged the write, to a client that sent ASKING.
        let last = self.moves.to(slot, owner, ack.at_ns);
        if let Some(last) = last.filter(|last| by != owner || last.was_open_at(ack.at_ns)) {
            return match self.after_move(ack, by, last, world) {
                // An unfinished migration has a more exact cause.
                LossCause::CleanMigration
                    if self.moves.were_moved_on(slot, last) && self.moves.half_way(slot).next().is_none() =>
                {
                    LossCause::Migration
                }
                cause => cause,
            };
        }
        match self.cause_at(ack, by, owner, world) {
            LossCause::Unknown if self.was_reassigned(slot, ack.at_ns) => LossCause::Migration,
            LossCause::Unknown if self.moves.has_replaced_source(slot, by, owner) => {
                LossCause::UnconfirmedMove
            }
            // A value from the other end of the migration replaced it.
            LossCause::Unknown if self.moves.brought_keys(slot, owner, ack.at_ns) => LossCause::Migration,
            cause => cause,
        }
    }

    /// Why a key at the target of a migration is not where its slot is.
    fn half_moved(&self, slot: Slot) -> LossCause {
        if self.moves.was_given_up(slot) { LossCause::AbandonedMove } else { LossCause::Migration }
    }

    /// The cause of a lost write whose slot no node serves and of which no copy exists. `found.owner` was the last
    /// owner of the slot.
    pub(super) fn explain_without_copy(
        &self,
        ack: &AcknowledgedWrite,
        found: MissingWrite,
        world: &dyn WorldView,
    ) -> (LossCause, Vec<&'static str>) {
        let MissingWrite { owner, slot, missed, .. } = found;
        let promotion = self.promotions.iter().rfind(|promotion| promotion.place == owner);
        // What it did not have at its promotion was already noticed then.
        let had_it_ns = promotion.map_or(ack.at_ns, |promotion| promotion.at_ns.max(ack.at_ns));
        let ended =
            |place: Place, since_ns| self.story(place).is_some_and(|story| story.ended_since(since_ns));
        let was_overwritten = self
            .story(owner)
            .is_some_and(|story| story.overwritten.iter().any(|(at_ns, _)| *at_ns > had_it_ns));
        let is_stranded = |by: Place| by != owner && self.moves.was_stranded(slot, by, ack.at_ns);
        let cause = match self.cause_of_any_moment(ack, owner, slot, world) {
            LossCause::Deleted => LossCause::Deleted,
            _ if ack.by.is_some_and(is_stranded) => self.half_moved(slot),
            cause if is_unexplained(cause) && self.moves.fell_back(slot, owner, ack.by, ack.invoked_ns) => {
                LossCause::UnconfirmedMove
            }
            _ if ended(owner, had_it_ns) => self.after_death(owner, had_it_ns, world),
            LossCause::ManualFailover if ack.was_found && was_overwritten => LossCause::FullResync,
            LossCause::Unknown | LossCause::CleanMigration if self.moves.half_way(slot).next().is_some() => {
                self.half_moved(slot)
            }
            LossCause::Unknown | LossCause::CleanMigration if missed.is_overwritten => LossCause::LateWrite,
            LossCause::Unknown | LossCause::CleanMigration if self.moves.was_seized(slot) => {
                LossCause::Migration
            }
            LossCause::Unknown if self.may_have_expired(missed.ends_ns, world.now_ns()) => {
                LossCause::ExpiredEarly
            }
            cause @ (LossCause::Unknown | LossCause::CleanMigration) => {
                match ack.by.filter(|by| ended(*by, ack.invoked_ns)) {
                    Some(by) => self.after_death(by, ack.invoked_ns, world),
                    None => cause,
                }
            }
            cause => cause,
        };
        // The settings of the dead process are gone. All nodes of a cluster usually have similar settings.
        let settings = (0..world.place_count()).find_map(|place| Some(world.node(Place(place))?.settings()));
        (cause, settings.map(|settings| remedies(cause, settings)).unwrap_or_default())
    }

    /// The cause if the owner died with the data. Its replicas had it too, or most of it.
    fn after_death(&self, owner: Place, had_it_ns: u64, world: &dyn WorldView) -> LossCause {
        // A new process without the data started, and its replicas copied the empty data set.
        let emptied_ns = self.story(owner).and_then(|story| story.started_between(had_it_ns, world.now_ns()));
        let copies = self.stories.values().flat_map(|story| &story.overwritten);
        let is_wiped =
            |emptied_ns| copies.clone().any(|(at, from)| *at >= emptied_ns && *from == Some(owner));
        let follows = |place: Place| {
            let node = world.node(place);
            let master = node.and_then(master_of);
            place != owner && master.and_then(|master| world.place_of(master)) == Some(owner)
        };
        match emptied_ns {
            Some(emptied_ns) if is_wiped(emptied_ns) => LossCause::FullResync,
            _ if self.story(owner).is_some_and(|story| story.refused_snapshot) => {
                LossCause::UnreadableSnapshot
            }
            _ if (0..world.place_count()).map(Place).any(follows) => LossCause::ReplicationWindow,
            None if self.story(owner).is_some_and(|story| story.has_log) => LossCause::AofPolicy,
            _ => LossCause::NoCopyLeft,
        }
    }

    /// Why a node does not have a write that another node, or it itself, acknowledged, apart from migrations.
    fn cause_at(&self, ack: &AcknowledgedWrite, by: Place, owner: Place, world: &dyn WorldView) -> LossCause {
        if by != owner && self.took_back(owner, by, ack.at_ns) {
            return LossCause::EpochWithoutConsent;
        }
        let promotion = self.promotions.iter().rfind(|promotion| promotion.place == owner);
        let promotion = promotion.filter(|promotion| by != owner || promotion.at_ns > ack.at_ns);
        // What it did not have at its promotion was already noticed then.
        let had_it_at_ns = promotion.map_or(ack.at_ns, |promotion| promotion.at_ns.max(ack.at_ns));
        let restarted = self.story(owner).and_then(|it| it.started_between(had_it_at_ns, world.now_ns()));
        if let Some(restarted_ns) = restarted {
            // The node is the same as before, but was restarted in between.
            return self.after_restart(owner, had_it_at_ns, restarted_ns, world);
        }
        match promotion {
            Some(promotion) => self.after_promotions(ack, by, promotion),
            None if self.story(by).is_some_and(|story| story.was_cut_off(ack.at_ns)) => {
                LossCause::IsolatedMaster
            }
            None if self.story(by).is_some_and(|story| story.demoted.iter().any(|at| *at >= ack.at_ns)) => {
                LossCause::FullResync
            }
            // The replaced master has the slots again, because its successor has lost its disk.
            None if self.heirs(owner, ack.at_ns).any(|it| it.place == by)
                && self
                    .story(by)
                    .is_some_and(|story| story.started_anew.iter().any(|at| *at >= ack.at_ns)) =>
            {
                self.after_death(by, ack.at_ns, world)
            }
            // The acknowledging master was already replaced. The owner need not be its successor, because the slot may have moved on.
            None if by != owner && self.heirs(by, ack.at_ns).any(|it| it.at_ns < ack.at_ns) => {
                LossCause::LastWords
            }
            None => LossCause::Unknown,
        }
    }

    /// The cause if the owner is the same node as before and lost the write at a restart.
    fn after_restart(
        &self,
        owner: Place,
        had_it_at_ns: u64,
        restarted_ns: u64,
        world: &dyn WorldView,
    ) -> LossCause {
        let has_log = world.node(owner).is_some_and(|node| node.settings().appendonly);
        match self.story(owner) {
            // Its append-only file was lost with its disk.
            Some(story) if story.started_anew.iter().any(|at| *at >= had_it_at_ns) => {
                LossCause::EmptySuccessor
            }
            _ if has_log => LossCause::AofPolicy,
            Some(story) if story.loaded_snapshot_since(restarted_ns) => LossCause::OldSnapshot,
            _ => LossCause::EmptySuccessor,
        }
    }

    /// The cause if the slot was migrated to its owner since. What the source did not have cannot arrive; after an
    /// undisturbed migration, everything else must be there.
    fn after_move(
        &self,
        ack: &AcknowledgedWrite,
        by: Place,
        last: &SlotMigration,
        world: &dyn WorldView,
    ) -> LossCause {
        let Some(source) = last.source else { return LossCause::Migration };
        let owner = last.target;
        // It may have arrived, and the new owner lost it later.
        let arrived = ack.as_if(owner, last.arrived_ns().unwrap_or(ack.at_ns));
        let later = self.cause_at(&arrived, owner, owner, world);
        let may_not_have_arrived = later == LossCause::ManualFailover && !ack.was_found;
        if later != LossCause::Unknown && !may_not_have_arrived {
            return later;
        }
        let holder = if by == owner { owner } else { source };
        match self.cause_at(ack, by, holder, world) {
            LossCause::Unknown if may_not_have_arrived => later,
            // A comparison has found the write, so the one at that failover would have noticed its loss, unless it was skipped.
            LossCause::ManualFailover if ack.was_found => match last.is_clean() {
                true => LossCause::CleanMigration,
                false => LossCause::Migration,
            },
            LossCause::Unknown if by == holder && last.is_clean() => LossCause::CleanMigration,
            LossCause::Unknown => LossCause::Migration,
            cause => cause,
        }
    }

    /// The cause if the owner, or another node before it, replaced the node that acknowledged the write. The operation may
    /// have ended after the comparisons at earlier promotions, because of WAIT or a late reply. Then the first promotion
    /// that explains the loss is its cause.
    fn after_promotions(&self, ack: &AcknowledgedWrite, by: Place, last: &Promotion) -> LossCause {
        // A master that loses its last slot is demoted without a successor, and copies the data of its new master.
        let is_back =
            last.place == by && self.successors(by, ack.at_ns).all(|(_, it)| it.at_ns >= last.at_ns);
        let was_demoted = |at_ns: &u64| (ack.at_ns..last.at_ns).contains(at_ns);
        if is_back && self.story(by).is_some_and(|story| story.demoted.iter().any(was_demoted)) {
            return LossCause::FullResync;
        }
        let causes = self
            .successors(by, ack.at_ns)
            .filter(|(_, promotion)| promotion.at_ns < last.at_ns)
            .map(|(replaced, promotion)| {
                self.after_promotion(&ack.as_if(replaced, ack.at_ns), replaced, promotion)
            });
        let mut earlier = causes.filter(|cause| *cause != LossCause::ManualFailover);
        let earlier = if ack.was_found { None } else { earlier.next() };
        earlier.unwrap_or_else(|| self.after_promotion(ack, by, last))
    }

    /// The cause if this promotion replaced the node that acknowledged the write, or a successor of it.
    fn after_promotion(&self, ack: &AcknowledgedWrite, by: Place, promotion: &Promotion) -> LossCause {
        let (acker, winner) = (self.story(by), self.story(promotion.place));
        let at_ns = promotion.at_ns;
        if acker.is_some_and(|story| story.was_cut_off(ack.at_ns)) {
            return LossCause::IsolatedMaster;
        }
        if promotion.how == PromotionKind::Forced {
            return LossCause::ForcedFailover;
        }
        if ack.at_ns > at_ns {
            return LossCause::LastWords;
        }
        // A node in between may have started without the data, and the winner copied that.
        let emptied = acker.and_then(|story| story.started_between(ack.at_ns, at_ns));
        let overwritten = winner.is_some_and(|story| {
            let since = |emptied: u64| story.overwritten.iter().any(|(at, _)| (emptied..=at_ns).contains(at));
            emptied.is_some_and(since)
        });
        if overwritten {
            return LossCause::FullResync;
        }
        if winner.is_some_and(|story| story.never_followed(ack.at_ns, at_ns)) {
            return LossCause::ForeignSuccessor;
        }
        let lost_touch = |story: &super::place_history::PlaceHistory| {
            story.had_no_stream(ack.at_ns, at_ns)
                || story.had_lost_touch(ack.at_ns)
                || story.started_between(ack.at_ns, at_ns).is_some()
        };
        if winner.is_some_and(lost_touch) {
            return LossCause::StaleSuccessor;
        }
        let stopped = |story: Option<&super::place_history::PlaceHistory>| {
            story.is_some_and(|story| story.stopped_between(ack.at_ns, at_ns))
        };
        match promotion.how {
            // The master had given up the failover and acknowledged writes again, but its replica continued (W-X-14).
            PromotionKind::Manual
                if acker.is_some_and(|story| {
                    story.had_given_up(ack.at_ns) || story.had_forgotten_pause(ack.at_ns, at_ns)
                }) =>
            {
                LossCause::ReplicationWindow
            }
            // Both were at offset 0 (W-X-26).
            PromotionKind::Manual if winner.is_some_and(|story| story.is_unsynced_since_demotion(at_ns)) => {
                LossCause::StaleSuccessor
            }
            PromotionKind::Manual if !stopped(acker) && !stopped(winner) => LossCause::ManualFailover,
            _ => LossCause::ReplicationWindow,
        }
    }
}

/// Settings that would have reduced the risk of such a loss and are not active yet.
fn remedies(cause: LossCause, settings: &Settings) -> Vec<&'static str> {
    let mut remedies = Vec::new();
    let min_replicas = settings.min_replicas_to_write == 0;
    match cause {
        LossCause::ReplicationWindow => {
            remedies.push("WAIT");
            remedies.extend(min_replicas.then_some("min-replicas-to-write"));
        }
        LossCause::IsolatedMaster | LossCause::LastWords => {
            remedies.push(if min_replicas { "min-replicas-to-write" } else { "min-replicas-max-lag" });
            remedies.extend(["cluster-node-timeout", "WAIT"]);
        }
        LossCause::StaleSuccessor => {
            remedies.extend(["cluster-replica-validity-factor", "WAIT"]);
            remedies.extend(min_replicas.then_some("min-replicas-to-write"));
        }
        LossCause::ForeignSuccessor => {
            remedies.extend(
                settings.cluster_allow_replica_migration.then_some("cluster-allow-replica-migration"),
            );
        }
        LossCause::EmptySuccessor | LossCause::FullResync => {
            remedies.extend((!settings.appendonly).then_some("appendonly"));
            remedies.push("no automatic restart before the failover");
        }
        LossCause::OldSnapshot => {
            remedies.extend((!settings.appendonly).then_some("appendonly"));
            remedies.push("save");
        }
        LossCause::ForcedFailover => remedies.push("CLUSTER FAILOVER without FORCE or TAKEOVER"),
        LossCause::NoCopyLeft => {
            remedies.extend((!settings.appendonly).then_some("appendonly"));
            remedies.push("a replica on another host");
        }
        LossCause::UnreadableSnapshot => {
            remedies.extend(["a restart with the version that wrote the snapshot", "a backup"]);
        }
        LossCause::AbandonedMove => remedies.push("redis-cli --cluster fix instead of SETSLOT STABLE"),
        LossCause::AofPolicy => {
            remedies.extend((settings.appendfsync != AppendFsync::Always).then_some("appendfsync"));
        }
        LossCause::LateWrite => remedies.push("WATCH"),
        LossCause::ExpiredEarly => remedies.push("clocks that agree"),
        LossCause::ManualFailover
        | LossCause::Deleted
        | LossCause::Migration
        | LossCause::CleanMigration
        | LossCause::EpochWithoutConsent
        | LossCause::UnconfirmedMove
        | LossCause::Unknown => {}
    }
    remedies
}
