//! Creates the nodes of a formed cluster: a cluster that is already running and healthy when the simulation begins.
//!
//! Such a node is in the state that a long run without faults would leave: its table is complete and matches its
//! nodes.conf, the cluster state is ok, and every PONG is younger than half the node timeout (CR-6).

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use rcsim_protocol::{Epoch, NodeFlags, NodeId, NodeIx, Settings, Version};

use super::{LongRunning, effective_settings};
use crate::cluster::formed::{FORMED_FOR_MS, FormedTable};
use crate::cluster::link::LinkId;
use crate::context::Context;
use crate::cron::Timer;
use crate::input::ConnectionId;
use crate::node::Node;

/// The random PING is sent on every tenth cron tick (CR-5); each node starts at a random tick of that cycle.
const CRON_PHASES: u32 = 10;

/// The description of one member of an already running cluster.
#[derive(Clone, Debug)]
pub struct Formed {
    /// The server process. Its offset applies to masters with replicas; a master without replicas has offset 0 (RP-2).
    pub process: LongRunning,
    /// The node's own ID, which must be in `table`.
    pub me: NodeIx,
    /// All members of the cluster, including this node.
    pub table: FormedTable,
    /// `currentEpoch`.
    pub current_epoch: Epoch,
}

impl Node {
    /// Creates a member of an already running cluster. The caller then adds its links with [`Node::add_established_link_at_boot`],
    /// [`Node::boot_with_master_link_up`] and [`Node::boot_with_synced_replica`].
    ///
    /// Panics if `me`, or the master of any member, is not in the table.
    pub fn formed(formed: Formed, cx: &mut Context<'_>) -> Node {
        let Formed { process, me, table, current_epoch } = formed;
        let LongRunning { settings, behaviour, port, cport, offset, replication_id } = process;
        let settings = effective_settings(settings, port, cport);
        let mut node = Node::new(settings, behaviour, me, NodeFlags::MYSELF, replication_id, cx.clock);
        node.cluster.add_members_of_running_cluster(&table, current_epoch, offset, cx);
        node.cluster.apply_configured_no_failover();
        node.cluster.shuffle(cx.chance);
        if node.cluster.view().takes_part_in_replication(me) {
            // A random phase keeps the replication pings of different nodes apart.
            let loops = u64::from(cx.chance.below(CRON_PHASES));
            node.data.start_at_replication_offset(replication_id, offset, loops, cx.clock);
        }
        let tenths = cx.chance.below(CRON_PHASES);
        node.timer = Timer::after(tenths);
        node.started_ms = cx.now_ms - FORMED_FOR_MS;
        node.data.init_long_running_aof(cx.clock);
        node.cluster.mark_long_running(node.started_ms, tenths.into(), cx);
        node.server.load_acl_file_at_startup(None);
        node.exit_if_users_invalid(cx);
        node
    }

    /// Adds an established bus link to a member, or from it if `inbound`, and returns its ID. `remote` and `local` are
    /// the IPs of both ends.
    ///
    /// Panics if the peer is not in the node table.
    pub fn add_established_link_at_boot(
        &mut self,
        peer: NodeIx,
        remote: IpAddr,
        local: IpAddr,
        inbound: bool,
        now_ms: i64,
    ) -> LinkId {
        self.cluster.add_established_link(peer, remote, local, inbound, now_ms)
    }

    /// Adds the [bulk keys](rcsim_protocol::bulk) of the node's shard.
    pub fn boot_with_bulk(&mut self, keys: &[String]) {
        self.data.start_with_bulk(keys);
    }

    /// Sets up an established replication link to my master, whose client address is `address`.
    pub fn boot_with_master_link_up(&mut self, address: SocketAddr) {
        self.data.start_with_master_link_up(address, self.clock());
    }

    /// Whether a replica with these settings can log in to this node.
    pub fn admits_replica(&self, replica: &Settings) -> bool {
        self.server.admits(&replica.masteruser, &replica.masterauth)
    }

    /// Adds a connected replica that is fully in sync. `remote` is its socket address, and `port` is its client port.
    pub fn boot_with_synced_replica(&mut self, connection: ConnectionId, remote: SocketAddr, port: u16) {
        self.server.open(connection, remote, true, self.clock());
        self.data.attach_synced_replica(connection, remote, port, self.clock());
    }

    /// Sets the node ID and the version of a replica that [`Node::boot_with_synced_replica`] has added.
    pub fn set_replica_identity_at_boot(&mut self, connection: ConnectionId, node: NodeId, version: Version) {
        self.data.set_replica_identity(connection, node, version);
    }

    /// Lets the node know a member's hostname without waiting for its next heartbeat.
    pub fn set_hostname_at_boot(&mut self, member: NodeIx, hostname: &Option<Arc<str>>) {
        self.cluster.set_hostname_of_member(member, hostname);
    }
}
