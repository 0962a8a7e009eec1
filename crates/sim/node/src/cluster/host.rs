//! Everything that the cluster protocol needs from the rest of the node.
//!
//! The node implements both traits in `hosts/cluster.rs`; `standalone` has a host without keys. Calls are synchronous, so the host's
//! effects appear between the protocol's own, in program order.

use std::net::SocketAddr;

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{NodeIx, Offset, Slot, SlotSet};

use crate::cluster::Cluster;
use crate::context::{Clock, Context};
use crate::data::keyspace::Bytes;

/// Read access to the node's keys and replication state.
pub(crate) trait DataView {
    /// Whether the node has any key.
    fn has_keys(&self) -> bool;
    /// The number of keys in a slot, in all databases.
    fn count_keys_in_slot(&self, slot: Slot) -> usize;
    /// The number of keys in a slot, in the database of the running command.
    fn count_selected_keys_in_slot(&self, slot: Slot) -> usize {
        self.count_keys_in_slot(slot)
    }
    /// The keys in a slot, in the database of the running command.
    fn keys_in_slot(&self, slot: Slot) -> impl Iterator<Item = &Bytes>;
    /// The slots from `first` to `last` that have keys, in ascending order.
    fn slots_with_keys(&self, first: Slot, last: Slot) -> impl Iterator<Item = Slot>;
    /// The replication offset that the node reports as a master (`master_repl_offset`).
    fn master_offset(&self) -> Offset;
    /// The offset that the node has applied as a replica; zero until its first sync has ended.
    fn replica_offset(&self) -> Offset;
    /// Whether replication from a master is configured, even if the link is down (CR-8).
    fn is_replicating(&self) -> bool;
    /// Seconds since the master was last heard on the replication link (EL-3).
    fn master_silence_s(&self, clock: Clock) -> i64;
}

/// The actions that the cluster protocol triggers outside of its own state.
///
/// An action that can close a client connection gets the cluster to read: the connection may carry an atomic slot
/// migration, whose cleanup depends on this node's role and slots at that moment.
pub(crate) trait ClusterHost {
    /// Read access to the node's keys and replication state.
    fn data(&self) -> &impl DataView;

    /// Starts replication after a restart, when no replication link was configured yet (CR-8).
    fn start_replication(&mut self, master: SocketAddr, cx: &mut Context<'_>);
    /// Points replication at another master; the address is `None` while it is unknown (RP-27).
    fn switch_master(
        &mut self,
        master: Option<SocketAddr>,
        resync: Resync,
        cluster: &Cluster,
        cx: &mut Context<'_>,
    );
    /// Stops replication because this node is now a master (RP-25).
    fn stop_replication(&mut self, cluster: &Cluster, cx: &mut Context<'_>);

    /// Deletes all keys in these slots.
    fn delete_slots(&mut self, slots: &[Slot], cx: &mut Context<'_>);
    /// Whether writes are paused, and a deletion would have to go to the AOF or the replication stream (DV-105).
    fn would_propagate_while_paused(&self) -> bool;
    /// Deletes all keys without propagating the deletion (AO-19).
    fn delete_all_keys(&mut self, cx: &mut Context<'_>);

    /// Pauses client writes for a manual failover, until this Unix time in ms (MF-11).
    fn pause_writes(&mut self, until_ms: i64);
    /// Ends the write pause of a manual failover (MF-3).
    fn resume_writes(&mut self);

    /// Delivers another node's PUBLISH to the local subscribers.
    fn publish(&mut self, channel: &Bytes, message: &Bytes, cluster: &Cluster, cx: &mut Context<'_>);
    /// Delivers another node's SPUBLISH to the local subscribers.
    fn publish_in_shard(&mut self, channel: &Bytes, message: &Bytes, cluster: &Cluster, cx: &mut Context<'_>);

    /// The number of running atomic slot migrations.
    fn count_slot_migrations(&self) -> usize;
    /// Returns the slots that my former master was exporting, and forgets them (DV-60).
    fn take_master_export(&mut self) -> SlotSet;
    /// The slots that an atomic slot migration has handed over to `target` (DV-58).
    fn slots_granted_to(&self, target: NodeIx) -> SlotSet;
    /// Ends the atomic slot migrations that a change of slot owners or roles has completed or made impossible (DV-59).
    fn review_slot_migrations(&mut self, cluster: &Cluster, cx: &mut Context<'_>);
    /// Runs the timers of atomic slot migrations. `is_second` is true in every tenth call.
    fn tick_slot_migrations(&mut self, is_second: bool, cluster: &Cluster, cx: &mut Context<'_>);

    /// Ends the process, where a real server would crash.
    fn exit(&mut self, why: ExitCause, cx: &mut Context<'_>);
}

/// The replication history that a node offers its new master for a partial resync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Resync {
    /// The history that it wrote as a master.
    OwnHistory,
    /// The history that it got from its previous master.
    CachedMaster,
    /// No history: the node has changed shards and needs a full sync (DV-21).
    Full,
    /// No history, and no memory of an earlier link, so that its data count as too old for an election (DV-150).
    AsNewcomer,
}
