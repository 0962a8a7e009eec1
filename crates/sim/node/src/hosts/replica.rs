//! The host of `Data` while it handles input from its master.

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{Command, NodeId, NodeIx, Registry};

use super::cluster::ClusterHostParts;
use super::data::DataHostParts;
use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::{Data, DataHost, ReplicaHost};
use crate::event_loop::EventLoop;
use crate::input::ConnectionId;
use crate::migration::SlotMigrations;
use crate::server::Server;

/// The parts that input from the master can change, besides `Data`.
pub(crate) struct ReplicaHostParts<'a> {
    pub(super) event_loop: &'a mut EventLoop,
    pub(super) cluster: &'a mut Cluster,
    pub(super) migrations: &'a mut SlotMigrations,
    pub(super) server: &'a mut Server,
}

impl ReplicaHostParts<'_> {
    fn as_data_host(&mut self) -> DataHostParts<'_> {
        DataHostParts { server: self.server, cluster: self.cluster, migrations: self.migrations }
    }
}

impl DataHost for ReplicaHostParts<'_> {
    fn drop_client(&mut self, connection: ConnectionId, data: &mut Data, cx: &mut Context<'_>) {
        self.as_data_host().drop_client(connection, data, cx);
    }

    fn disconnect_blocked_clients(&mut self, data: &mut Data, cx: &mut Context<'_>) {
        self.as_data_host().disconnect_blocked_clients(data, cx);
    }

    fn encode_open_slots(&self, registry: &Registry) -> String {
        self.cluster.encode_open_slots(registry)
    }
}

impl ReplicaHost for ReplicaHostParts<'_> {
    fn id_and_port(&self, registry: &Registry) -> (NodeId, u16) {
        let me = self.cluster.me();
        (registry.id(me), registry.address_of(self.cluster.address(me)).port)
    }

    fn master(&self) -> Option<NodeIx> {
        self.cluster.my_master()
    }

    #[inline]
    fn count_command(&mut self, command: &Command, cx: &mut Context<'_>) {
        self.server.count_replicated_command(command, cx);
        if self.server.counts_slot_usage() {
            self.cluster.add_slot_usage(self.server.take_slot_usage());
        }
    }

    fn apply_cluster_command(&mut self, command: &Command, data: &mut Data, cx: &mut Context<'_>) {
        let ReplicaHostParts { event_loop, cluster, migrations, server } = self;
        if command.is(1, "syncslots") {
            migrations.track_migration_of_my_master(command, cluster, data, cx);
        } else {
            cluster.apply_master_command(
                command,
                &mut ClusterHostParts { event_loop, data, server, migrations },
                cx,
            );
        }
    }

    fn restore_open_slots(&mut self, encoded: &str, cx: &mut Context<'_>) {
        self.cluster.restore_open_slots(encoded, cx);
    }

    fn track_loaded_imports(&mut self, data: &Data, cx: &mut Context<'_>) {
        self.migrations.track_loaded_imports(self.cluster, data, cx);
    }

    fn exit(&mut self, why: ExitCause, cx: &mut Context<'_>) {
        self.event_loop.exit(why, cx);
    }

    #[inline]
    fn has_exited(&self) -> bool {
        self.event_loop.has_exited()
    }
}
