//! The host of `Data`.

use rcsim_protocol::Registry;

use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::{Data, DataHost};
use crate::input::ConnectionId;
use crate::migration::SlotMigrations;
use crate::server::{LowerParts, Server};

/// The parts that are needed to close a client on behalf of `Data`.
pub(crate) struct DataHostParts<'a> {
    pub(crate) server: &'a mut Server,
    pub(crate) cluster: &'a Cluster,
    pub(crate) migrations: &'a mut SlotMigrations,
}

impl DataHost for DataHostParts<'_> {
    fn drop_client(&mut self, connection: ConnectionId, data: &mut Data, cx: &mut Context<'_>) {
        let DataHostParts { server, cluster, migrations } = self;
        server.drop_client(connection, &mut LowerParts { data, cluster, migrations }, cx);
    }

    fn disconnect_blocked_clients(&mut self, data: &mut Data, cx: &mut Context<'_>) {
        let DataHostParts { server, cluster, migrations } = self;
        server.disconnect_blocked_clients(&mut LowerParts { data, cluster, migrations }, cx);
    }

    fn encode_open_slots(&self, registry: &Registry) -> String {
        self.cluster.encode_open_slots(registry)
    }
}
