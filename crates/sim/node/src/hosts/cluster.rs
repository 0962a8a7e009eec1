//! The rest of the node, as the cluster protocol sees it.

use std::net::SocketAddr;

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{NodeIx, Offset, Slot, SlotSet};

use super::data::DataHostParts;
use crate::cluster::{Cluster, ClusterHost, DataView, Resync};
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::keyspace::Bytes;
use crate::event_loop::EventLoop;
use crate::migration::{MigrationParts, SlotMigrations};
use crate::rest::Rest;
use crate::server::{LowerParts, Server};

impl DataView for Data {
    fn has_keys(&self) -> bool {
        self.keyspace().total_keys() > 0
    }

    fn count_keys_in_slot(&self, slot: Slot) -> usize {
        self.keyspace().total_in_slot(slot)
    }

    fn count_selected_keys_in_slot(&self, slot: Slot) -> usize {
        self.keyspace().count_in_slot(slot)
    }

    fn keys_in_slot(&self, slot: Slot) -> impl Iterator<Item = &Bytes> {
        self.keyspace().keys_in_slot(slot)
    }

    fn slots_with_keys(&self, first: Slot, last: Slot) -> impl Iterator<Item = Slot> {
        self.keyspace().slots_with_keys(first, last).into_iter()
    }

    #[inline]
    fn master_offset(&self) -> Offset {
        self.replication().offset()
    }

    #[inline]
    fn replica_offset(&self) -> Offset {
        Data::replica_offset(self)
    }

    #[inline]
    fn is_replicating(&self) -> bool {
        Data::is_replicating(self)
    }

    fn master_silence_s(&self, clock: Clock) -> i64 {
        Data::master_silence_s(self, clock)
    }
}

/// The parts that the cluster protocol acts on.
pub(crate) struct ClusterHostParts<'a> {
    pub(crate) event_loop: &'a mut EventLoop,
    pub(crate) data: &'a mut Data,
    pub(crate) server: &'a mut Server,
    pub(crate) migrations: &'a mut SlotMigrations,
}

impl ClusterHostParts<'_> {
    /// Ends the node's rest and returns the parts. The cluster runs while the other parts rest, so every action must
    /// reach them through this method.
    fn wake(&mut self) -> (&mut Data, &mut Server, &mut SlotMigrations) {
        self.event_loop.rest = Rest::Awake;
        (self.data, self.server, self.migrations)
    }
}

impl ClusterHost for ClusterHostParts<'_> {
    #[inline]
    fn data(&self) -> &impl DataView {
        &*self.data
    }

    fn start_replication(&mut self, master: SocketAddr, cx: &mut Context<'_>) {
        let (data, ..) = self.wake();
        data.start_replication_after_restart(master, cx);
    }

    fn switch_master(
        &mut self,
        master: Option<SocketAddr>,
        resync: Resync,
        cluster: &Cluster,
        cx: &mut Context<'_>,
    ) {
        let (data, server, migrations) = self.wake();
        let host = &mut DataHostParts { server, cluster, migrations };
        match resync {
            Resync::OwnHistory => data.replicate_from(master, true, host, cx),
            Resync::CachedMaster => data.replicate_from(master, false, host, cx),
            Resync::AsNewcomer => data.replicate_with_full_sync_from(master, true, host, cx),
            Resync::Full => data.replicate_with_full_sync_from(master, false, host, cx),
        }
    }

    fn stop_replication(&mut self, cluster: &Cluster, cx: &mut Context<'_>) {
        let (data, server, migrations) = self.wake();
        data.stop_replication(&mut DataHostParts { server, cluster, migrations }, cx);
    }

    fn delete_slots(&mut self, slots: &[Slot], cx: &mut Context<'_>) {
        let (data, ..) = self.wake();
        data.delete_slots(slots, cx);
    }

    fn would_propagate_while_paused(&self) -> bool {
        self.data.would_propagate_while_paused()
    }

    fn delete_all_keys(&mut self, cx: &mut Context<'_>) {
        let (data, ..) = self.wake();
        data.delete_all(cx);
    }

    fn pause_writes(&mut self, until_ms: i64) {
        let clock = self.event_loop.clock;
        let (data, server, _) = self.wake();
        server.pause_for_failover(until_ms, data, clock);
    }

    fn resume_writes(&mut self) {
        let clock = self.event_loop.clock;
        let (data, server, _) = self.wake();
        server.end_pause_for_failover(data, clock);
    }

    fn publish(&mut self, channel: &Bytes, message: &Bytes, cluster: &Cluster, cx: &mut Context<'_>) {
        let (data, server, migrations) = self.wake();
        server.deliver_to_subscribers(channel, message, &mut LowerParts { data, cluster, migrations }, cx);
    }

    fn publish_in_shard(
        &mut self,
        channel: &Bytes,
        message: &Bytes,
        cluster: &Cluster,
        cx: &mut Context<'_>,
    ) {
        let (data, server, migrations) = self.wake();
        server.deliver_to_shard_subscribers(
            channel,
            message,
            &mut LowerParts { data, cluster, migrations },
            cx,
        );
    }

    fn count_slot_migrations(&self) -> usize {
        self.migrations.count_running()
    }

    fn take_master_export(&mut self) -> SlotSet {
        self.migrations.take_master_export()
    }

    fn slots_granted_to(&self, target: NodeIx) -> SlotSet {
        self.migrations.slots_granted_to(target)
    }

    fn review_slot_migrations(&mut self, cluster: &Cluster, cx: &mut Context<'_>) {
        if self.migrations.are_running() {
            let (data, host, migrations) = self.wake();
            migrations.review(&mut MigrationParts { cluster, data, host }, cx);
        }
    }

    #[inline]
    fn tick_slot_migrations(&mut self, is_second: bool, cluster: &Cluster, cx: &mut Context<'_>) {
        if self.migrations.are_running() {
            let (data, host, migrations) = self.wake();
            migrations.cron(is_second, &mut MigrationParts { cluster, data, host }, cx);
        }
    }

    fn exit(&mut self, why: ExitCause, cx: &mut Context<'_>) {
        self.wake();
        self.event_loop.exit(why, cx);
    }
}
