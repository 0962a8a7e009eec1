//! Sets up replication links without a handshake, for clusters that are already formed when a run begins.

use std::net::SocketAddr;

use rcsim_protocol::{Offset, ReplicationId};

use super::master::AttachedReplica;
use super::replica::MasterLink;
use crate::context::Clock;
use crate::data::Data;
use crate::data::replication::Replication;
use crate::input::ConnectionId;

impl Data {
    /// Starts with the replication link already up; `address` is the master's client address.
    pub(crate) fn start_with_master_link_up(&mut self, address: SocketAddr, clock: Clock) {
        self.replication.link = MasterLink::Up(address);
        self.replication.link_statistics.count_attempt();
        self.replication.link_statistics.record_link_up(clock.cached_s());
    }

    /// Starts as a replica whose link has been down for the given time, and that knows its replication offset.
    pub(crate) fn start_with_master_link_down(&mut self, address: SocketAddr, down_for_s: i64, clock: Clock) {
        let replication = &mut self.replication;
        replication.link = MasterLink::Connect(address);
        replication.cached = Some((replication.id, replication.offset));
        replication.down_since_s = clock.cached_s() - down_for_s;
    }

    /// Registers a client as a replica that is already in sync; `port` is its listening port.
    pub(crate) fn attach_synced_replica(
        &mut self,
        connection: ConnectionId,
        remote: SocketAddr,
        port: u16,
        clock: Clock,
    ) {
        let offset = self.replication.offset;
        let now_s = clock.cached_s();
        let replica = AttachedReplica::new_online(remote.ip().to_string(), port, offset, now_s);
        self.replication.replicas.insert(connection, replica);
        self.replication.refresh_good_replicas(clock, &self.settings);
    }

    /// Starts in an established replication stream, after `cron_loops` runs of the replication cron.
    pub(crate) fn start_at_replication_offset(
        &mut self,
        id: ReplicationId,
        offset: Offset,
        cron_loops: u64,
        clock: Clock,
    ) {
        self.replication = Replication::formed(id, offset, clock.now_s(), cron_loops);
    }
}
