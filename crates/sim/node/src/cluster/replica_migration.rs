//! Replica migration: a spare replica moves to an orphaned master, which is a master without a working replica.
//!
//! Rules: RM-1 … RM-8, CR-6.1. Only the candidate with the smallest node ID moves (RM-5).

use rcsim_observe::Event;
use rcsim_observe::reason::{NoMigration, ReconfigureCause};
use rcsim_protocol::{Change, NodeFlags, NodeIx, Rule};

use crate::cluster::{Cluster, ClusterHost};
use crate::context::Context;

/// A master must be orphaned for this long before a replica migrates to it, in ms (RM-6).
const ORPHANED_FOR_MS: i64 = 5000;
/// A master with one of these flags is not counted as orphaned (CR-6).
const PASSED_OVER: NodeFlags = NodeFlags(NodeFlags::FAIL.0 | NodeFlags::NOADDR.0 | NodeFlags::HANDSHAKE.0);
const SILENT: NodeFlags = NodeFlags(NodeFlags::PFAIL.0 | NodeFlags::FAIL.0);

/// The counts that decide about replica migration (CR-6.1), cached until the topology changes.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Orphans {
    counted_at: u64,
    /// The number of orphaned masters: they own slots and had replicas, but none works now.
    pub(crate) count: u32,
    /// The greatest number of working replicas of any master.
    pub(crate) most: u32,
    /// The number of working replicas of my own master.
    pub(crate) mine: u32,
}

impl Cluster {
    /// Migrates this replica to an orphaned master if it is the chosen candidate. `richest` is the greatest number of
    /// working replicas of any master (RM-2 … RM-7).
    pub(super) fn handle_replica_migration(
        &mut self,
        richest: u32,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        if !self.state_ok {
            return self.emit_migration_declined(None, NoMigration::ClusterDown, cx);
        }
        let Some(master) = self.my_master() else { return };
        let barrier = self.settings.cluster_migration_barrier;
        let healthy = |node: &&NodeIx| !self.view.flags(**node).any(SILENT);
        let working = self.view.peer(master).details().replicas.iter().filter(healthy).count() as u32;
        let needed_here = i64::from(working) <= i64::from(barrier);
        if needed_here && self.keeps(Rule::BarrierIsKept) {
            return self.emit_migration_declined(None, NoMigration::Barrier { working, barrier }, cx);
        }
        let (target, candidate) = self.find_orphan_and_candidate(richest, cx);
        let Some(target) = target else { return };
        let orphaned_for = cx.now_ms - self.view.peer(target).details().orphaned_time;
        if candidate != self.me() && self.keeps(Rule::SmallestIdMoves) {
            self.emit_migration_declined(Some(target), NoMigration::NotTheCandidate, cx);
        } else if orphaned_for <= ORPHANED_FOR_MS && self.keeps(Rule::OrphansWait) {
            self.emit_migration_declined(Some(target), NoMigration::TooEarly, cx);
        } else {
            self.told_no_migration = None;
            self.become_replica_of(target, ReconfigureCause::Migration, host, cx);
            if self.has(Change::ReplicaMigrationIsSynced) {
                self.deferred.save_durably();
            }
        }
    }

    /// Returns the counts of orphaned masters and working replicas, and recounts after a topology change (CR-6.1).
    #[inline]
    pub(super) fn count_orphans(&mut self) -> Orphans {
        if self.orphans.counted_at != self.view.topology_version() {
            self.orphans = self.recount_orphans();
        }
        self.orphans
    }

    pub(super) fn assert_cached_orphans(&self) {
        if self.orphans.counted_at == self.view.topology_version() {
            assert_eq!(self.orphans, self.recount_orphans(), "the cached counts of orphaned masters");
        }
    }

    #[cold]
    fn recount_orphans(&self) -> Orphans {
        let mut orphans = Orphans { counted_at: self.view.topology_version(), ..Orphans::default() };
        for &node in self.view.order().iter().filter(|node| **node != self.me()) {
            let flags = self.view.flags(node);
            if !flags.any(NodeFlags::MASTER) || flags.any(PASSED_OVER) {
                continue;
            }
            let working = self.view.count_working_replicas(node);
            let orphan = working == 0 && self.view.has_slots(node) && flags.any(NodeFlags::MIGRATE_TO);
            orphans.count += u32::from(orphan);
            orphans.most = orphans.most.max(working);
            if self.my_master() == Some(node) {
                orphans.mine = working;
            }
        }
        orphans
    }

    /// Finds the first orphaned master, and the replica that should migrate: the smallest ID among the masters with
    /// most replicas (RM-4, RM-5). Also records when each master became orphaned.
    fn find_orphan_and_candidate(&mut self, richest: u32, cx: &mut Context<'_>) -> (Option<NodeIx>, NodeIx) {
        let mut target = None;
        let mut candidate = self.me();
        for node in self.view.order().to_vec() {
            let flags = self.view.flags(node);
            let is_master = flags.any(NodeFlags::MASTER);
            let working = self.view.count_working_replicas(node);
            let deserted = flags.any(NodeFlags::MIGRATE_TO) && working == 0;
            let orphan = is_master && !flags.any(NodeFlags::FAIL) && deserted;
            let peer = self.view.peer_mut(node);
            if !orphan && peer.details().orphaned_time != 0 {
                peer.details_mut().orphaned_time = 0;
            } else if orphan && peer.details().orphaned_time == 0 {
                peer.details_mut().orphaned_time = cx.now_ms;
            }
            if orphan && target.is_none() && self.slot_count(node) > 0 {
                target = Some(node);
            }
            if is_master && working == richest {
                let replicas = self.view.peer(node).details().replicas.iter().copied();
                candidate = replicas
                    .chain([candidate])
                    .min_by_key(|replica| cx.registry.id(*replica))
                    .unwrap_or(candidate);
            }
        }
        (target, candidate)
    }

    fn emit_migration_declined(&mut self, orphan: Option<NodeIx>, why: NoMigration, cx: &mut Context<'_>) {
        let kind = Some(std::mem::discriminant(&why));
        if self.told_no_migration != kind {
            self.told_no_migration = kind;
            cx.emit(Event::MigrationDeclined { orphan, why });
        }
    }
}
