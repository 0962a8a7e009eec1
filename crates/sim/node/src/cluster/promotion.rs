//! Role changes: promotion to master, switching to a master, and the lists of each master's replicas.
//!
//! A failover ends here. The winner of an election runs `promote`. When its claim reaches the old master and
//! the other replicas, they run `become_replica_of`.
//!
//! Rules: EL-18 … EL-20, PK-14, RM-3 (MIGRATE_TO), RP-25, RP-27, SO-9. A node that owns slots never becomes a replica
//! (IV-6).

use rcsim_observe::Event;
use rcsim_observe::reason::{BindCause, CloseCause, ExitCause, PromotionCause, ReconfigureCause};
use rcsim_protocol::{Change, NodeFlags, NodeIx, Rule, Slot};

use crate::cluster::{Cluster, ClusterHost, Resync};
use crate::context::Context;

impl Cluster {
    /// Starts replication on a restarted replica, once its master's address is known (CR-8).
    #[cold]
    pub(super) fn start_replication(&mut self, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        let Some(master) = self.my_master() else { return };
        if !self.view.flags(master).any(NodeFlags::NOADDR)
            && let Some(address) = self.client_address(master, cx)
        {
            host.start_replication(address, cx);
        }
    }

    /// Stops replication if another node's message has made me a master, in versions that do so (DV-71).
    pub(super) fn stop_replication_if_master(&mut self, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        if self.am_master() && self.has(Change::MasterEndsStream) {
            host.stop_replication(self, cx);
        }
    }

    /// Promotes this replica: stops replication, takes the master's slots, saves nodes.conf, and broadcasts a PONG
    /// (EL-18).
    pub(super) fn promote(
        &mut self,
        cause: PromotionCause,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        let Some(old_master) = self.my_master() else { return };
        if self.am_master() {
            return;
        }
        let me = self.me();
        self.set_node_as_master(me);
        // Writes of the old master that have not arrived by now are lost (EL-19).
        host.stop_replication(self, cx);
        let slots: Vec<Slot> = self.view.peer(old_master).slots.iter().collect();
        self.assign_slots(&slots, Some(me), BindCause::Promotion, cx);
        let epoch = self.config_epoch();
        let count = slots.len() as u32;
        cx.emit(Event::Promoted { cause, old_master: Some(old_master), epoch, slots: count });
        self.update_state(cx);
        // nodes.conf is saved before the others hear of the promotion, so that a crash cannot undo what they have been told.
        if self.keeps(Rule::PromotionIsDurable) && self.has(Change::SavesWaitForTurnEnd) {
            self.deferred.save_durably();
        } else if self.keeps(Rule::PromotionIsDurable) {
            self.save_config(true, cx);
        }
        // The PONG carries my new slots and config epoch, so nobody has to wait for the next heartbeat.
        if self.keeps(Rule::PromotionIsTold) && self.has(Change::RolesAreAnnounced) {
            self.schedule_announcement();
        } else if self.keeps(Rule::PromotionIsTold) {
            self.broadcast_pong(host.data(), cx);
        }
        if !self.keeps(Rule::PromotionIsDurable) {
            // With that safeguard switched off, the announcement leaves before the save.
            cx.effects.flush();
            self.deferred.save();
        }
        self.reset_manual_failover(host, cx);
        self.reset_election_time();
        // Some versions now check for keys in foreign slots (DV-15). A slot migration that ends with this promotion
        // deletes its own keys (DV-59).
        if self.has(Change::PromotionChecksKeys) && host.count_slot_migrations() == 0 {
            let foreign = self.verify_slots_with_keys(host.data(), cx);
            host.delete_slots(&foreign, cx);
        }
        // The old master may have been exporting slots. Their keys are mine only if I have got the slots too.
        let exported = host.take_master_export().without(&self.view.peer(self.me()).slots);
        if !exported.is_empty() {
            host.delete_slots(&exported.iter().collect::<Vec<_>>(), cx);
        }
    }

    /// Makes this node a replica of `master`, and points replication at it (RP-27).
    pub(super) fn become_replica_of(
        &mut self,
        master: NodeIx,
        cause: ReconfigureCause,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        let me = self.me();
        assert!(master != me, "a node does not follow itself");
        if self.slot_count(me) > 0 {
            return host.exit(ExitCause::ReplicaWithSlots, cx);
        }
        let was_master = self.am_master();
        if was_master {
            self.view.set_flags(me, NodeFlags::MASTER | NodeFlags::MIGRATE_TO, false);
            self.view.set_flags(me, NodeFlags::SLAVE, true);
        } else if let Some(previous) = self.my_master() {
            self.detach_replica(me, previous);
        }
        // In later versions open slots belong to the shard, so they survive a failover within it (DV-12).
        let are_shared = self.has(Change::OpenSlotsFollowShards);
        let is_replaced = cause == ReconfigureCause::SlotsTaken && self.shards.are_in_same_shard(me, master);
        let stays = are_shared && is_replaced;
        if (was_master || are_shared) && !stays {
            self.close_slots(|_| true, CloseCause::Demoted, cx);
        }
        // CLUSTER REPLICATE always counts as a change of shard, even if the shard IDs are equal (DV-21).
        let is_of_other_shard = !self.shards.are_in_same_shard(me, master);
        let leaves_shard = cause == ReconfigureCause::Command || is_of_other_shard;
        self.attach_replica(me, master);
        if self.has(Change::MasterFailedEnds) {
            self.view.set_flags(me, NodeFlags::MASTER_FAILED, self.has_failed(master));
        }
        self.join_shard_of(master);
        if self.has(Change::NewShardUnsubscribes) {
            self.mark_foreign_slots_as_lost(master);
        }
        let is_announced = match cause {
            ReconfigureCause::SubReplica => self.has(Change::SubReplicasAnnounce),
            ReconfigureCause::Migration => self.has(Change::ReplicaMigrationIsSynced),
            _ => true,
        };
        if is_announced {
            self.schedule_announcement();
        }
        cx.emit(Event::Reconfigured { master, was_master, cause });
        let address = self.client_address(master, cx);
        // Within its shard a node can offer the replication history that it has, and may get a partial resync.
        let resync = if leaves_shard && self.has(Change::NewShardSyncsFully) {
            Resync::Full
        } else if is_of_other_shard && self.has(Change::MovedReplicaIsEmpty) {
            Resync::AsNewcomer
        } else if was_master {
            Resync::OwnHistory
        } else {
            Resync::CachedMaster
        };
        host.switch_master(address, resync, self, cx);
        self.reset_manual_failover(host, cx);
        self.reset_election_time();
    }

    /// Flags a node as a master (PK-14). A promoted replica other than myself also becomes a target for replica
    /// migration (RM-3).
    pub(super) fn set_node_as_master(&mut self, node: NodeIx) {
        if self.is_master(node) {
            return;
        }
        if let Some(master) = self.view.peer(node).master {
            self.detach_replica(node, master);
            if node != self.me() && self.keeps(Rule::PromotedMayBeOrphan) {
                self.view.set_flags(node, NodeFlags::MIGRATE_TO, true);
            }
        }
        self.view.set_flags(node, NodeFlags::SLAVE, false);
        self.view.set_flags(node, NodeFlags::MASTER, true);
        if node == self.me() && self.has(Change::MasterFailedEnds) {
            self.view.set_flags(node, NodeFlags::MASTER_FAILED, false);
        }
        self.deferred.save();
        self.deferred.update_state = true;
    }

    /// Records `replica` as a replica of `master`, which becomes a target for replica migration (RM-3).
    pub(super) fn attach_replica(&mut self, replica: NodeIx, master: NodeIx) {
        self.view.peer_mut(replica).master = Some(master);
        let replicas = &mut self.view.peer_mut(master).details_mut().replicas;
        if !replicas.contains(&replica) {
            replicas.push(replica);
        }
        self.view.increment_topology_version();
        self.view.set_flags(master, NodeFlags::MIGRATE_TO, true);
    }

    /// Removes `replica` from a master's replicas. A master that loses its last replica this way is no longer a
    /// migration target (RM-3).
    pub(super) fn detach_replica(&mut self, replica: NodeIx, master: NodeIx) {
        self.view.peer_mut(replica).master = None;
        let Some(record) = self.view.get(master).map(|peer| peer.details().replicas.len()) else {
            return;
        };
        self.view.peer_mut(master).details_mut().replicas.retain(|node| *node != replica);
        self.view.increment_topology_version();
        if record > 0 && self.view.peer(master).details().replicas.is_empty() {
            self.view.set_flags(master, NodeFlags::MIGRATE_TO, false);
        }
    }
}
