//! Connects the parts: implements the trait through which each part calls the parts above it, and lends the parts to each
//! other. Everything here only forwards.

pub(crate) mod cluster;
pub(crate) mod data;
mod migration;
mod replica;

use crate::cluster::Cluster;
use crate::data::Data;
use crate::migration::{MigrationParts, SlotMigrations, TakeoverParts};
use crate::node::Node;
use crate::server::{LowerParts, Server};
use cluster::ClusterHostParts;
use data::DataHostParts;
use replica::ReplicaHostParts;

impl Node {
    /// Runs a step of the cluster protocol, with the other parts as its host.
    #[inline(always)]
    pub(crate) fn with_cluster<T>(
        &mut self,
        step: impl FnOnce(&mut Cluster, &mut ClusterHostParts<'_>) -> T,
    ) -> T {
        let Node { event_loop, data, cluster, migrations, server, .. } = self;
        step(cluster, &mut ClusterHostParts { event_loop, data, server, migrations })
    }

    /// Borrows `Data` together with its host.
    #[inline]
    pub(crate) fn split_data(&mut self) -> (&mut Data, DataHostParts<'_>) {
        let Node { data, cluster, migrations, server, .. } = self;
        (data, DataHostParts { server, cluster, migrations })
    }

    /// Borrows `Data` together with the host that it needs for input from its master.
    #[inline]
    pub(crate) fn split_replica(&mut self) -> (&mut Data, ReplicaHostParts<'_>) {
        let Node { event_loop, data, cluster, migrations, server, .. } = self;
        (data, ReplicaHostParts { event_loop, cluster, migrations, server })
    }

    /// Borrows `SlotMigrations` together with the parts that it uses.
    #[inline]
    pub(crate) fn split_migrations(&mut self) -> (&mut SlotMigrations, MigrationParts<'_>) {
        let Node { data, cluster, migrations, server, .. } = self;
        (migrations, MigrationParts { cluster, data, host: server })
    }

    /// Borrows `SlotMigrations` for a step in which it may take over slots.
    #[inline]
    pub(crate) fn split_takeover(&mut self) -> (&mut SlotMigrations, TakeoverParts<'_>) {
        let Node { data, cluster, migrations, server, .. } = self;
        (migrations, TakeoverParts { cluster, data, host: server })
    }

    /// Borrows `Server` together with the parts below it.
    #[inline]
    pub(crate) fn split_server(&mut self) -> (&mut Server, LowerParts<'_>) {
        let Node { data, cluster, migrations, server, .. } = self;
        (server, LowerParts { data, cluster, migrations })
    }

    /// Runs one step of the server, with the lower parts lent to it.
    #[inline(always)]
    pub(crate) fn with_server<T>(&mut self, step: impl FnOnce(&mut Server, &mut LowerParts<'_>) -> T) -> T {
        let (server, parts) = &mut self.split_server();
        step(server, parts)
    }
}
