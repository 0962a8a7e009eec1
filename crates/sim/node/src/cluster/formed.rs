//! Builds the node table of a formed cluster: a cluster that is already running and healthy when the simulation begins.
//!
//! The table is complete, no node is suspected, and every PONG is younger than half the node timeout (CR-6).

use std::net::IpAddr;
use std::sync::Arc;

use rcsim_protocol::bus::AnnouncedNames;
use rcsim_protocol::{Change, Epoch, NodeAddress, NodeFlags, NodeId, NodeIx, Offset, SlotSet, Version};

use super::link::LinkId;
use super::shards::Shards;
use super::slots::SlotTable;
use super::view::PeerDetails;
use crate::cluster::Cluster;
use crate::cluster::before_sleep::Deferred;
use crate::context::Context;
use crate::effect::Effects;

/// A formed cluster counts as running for one hour before the simulation begins.
pub(crate) const FORMED_FOR_MS: i64 = 3_600_000;
/// From this cluster size on, the nodes' PONG times for one peer are spread over the whole ping interval, because many
/// nodes ping it independently.
const CROWD: usize = 100;

/// One node of a formed cluster, as all nodes know it.
#[derive(Clone, Debug)]
pub struct FormedMember {
    /// The node's interned ID.
    pub id: NodeIx,
    /// The node's IP and ports.
    pub address: NodeAddress,
    /// The node's master, if it is a replica. The master must be a member too.
    pub master: Option<NodeIx>,
    /// The Redis or Valkey version that the node runs.
    pub version: Version,
    /// The shard ID; unused in Redis 7.0.
    pub shard: NodeId,
    /// The node's config epoch.
    pub config_epoch: Epoch,
    /// The slots that the node owns.
    pub slots: SlotSet,
    /// The time since the node last answered a PING, in ms.
    pub pong_age_ms: i64,
    /// The node name, client address and availability zone that the node announces (DV-109).
    pub names: Option<Arc<AnnouncedNames>>,
}

/// The cluster state that all members of a formed cluster share. A thousand nodes use one slot table, which is copied
/// when a node changes it.
#[derive(Clone, Debug)]
pub struct FormedTable {
    members: Arc<[FormedMember]>,
    slots: SlotTable,
    shards: Shards,
    /// The masters that have replicas.
    followed: Arc<[(NodeIx, Arc<PeerDetails>)]>,
    /// The cluster secret of the Redis 8 members; its value does not matter (DV-2).
    secret: Option<NodeId>,
}

impl From<Vec<FormedMember>> for FormedTable {
    fn from(members: Vec<FormedMember>) -> FormedTable {
        let mut slots = SlotTable::new();
        let mut shards = Shards::default();
        for member in &members {
            shards.set(member.id, member.shard);
            slots.set_owner(&member.slots, Some(member.id));
        }
        let sharing = members.iter().filter(|member| member.version.has(Change::ClustersShareSecret));
        let secret = sharing.map(|member| member.shard).min();
        let details = |master: &FormedMember| {
            let replicas = members.iter().filter(|member| member.master == Some(master.id));
            let replicas: Vec<NodeIx> = replicas.map(|member| member.id).collect();
            (!replicas.is_empty()).then(|| (master.id, Arc::new(PeerDetails::with_replicas(replicas))))
        };
        let followed = members.iter().filter_map(details).collect();
        FormedTable { members: members.into(), slots, shards, followed, secret }
    }
}

impl Cluster {
    /// Adds an established link to a member, or from it if `inbound`, and returns its ID. `remote` and `local` are the
    /// IPs of both ends.
    ///
    /// Panics if the peer is not in the table.
    pub(crate) fn add_established_link(
        &mut self,
        peer: NodeIx,
        remote: IpAddr,
        local: IpAddr,
        inbound: bool,
        now_ms: i64,
    ) -> LinkId {
        let id = self.accept_link(remote, local, now_ms - FORMED_FOR_MS);
        let link = self.links.get_mut(id).expect("the link was made just now");
        link.node = Some(peer);
        link.inbound = inbound;
        if inbound {
            self.view.set_inbound_link(peer, Some(id));
        } else {
            self.view.set_link(peer, Some(id));
        }
        id
    }

    /// Adds all members of a formed cluster to my table, with their roles and slots.
    pub(crate) fn add_members_of_running_cluster(
        &mut self,
        table: &FormedTable,
        current_epoch: Epoch,
        offset: Offset,
        cx: &mut Context<'_>,
    ) {
        let members = &table.members;
        assert!(
            members.iter().any(|member| member.id == self.me()),
            "{:?} is to be one of the members",
            self.me()
        );
        self.view.reserve(members.len());
        self.links.reserve(2 * members.len());
        for member in members.iter() {
            self.add_member(member, members.len(), cx);
        }
        self.slots = table.slots.clone();
        if self.has(Change::ShardIds) {
            self.shards = table.shards.clone();
        }
        if self.has(Change::ClustersShareSecret) {
            self.secret = table.secret;
        }
        for (master, details) in table.followed.iter() {
            self.view.peer_mut(*master).share_details(details);
        }
        for member in members.iter().filter(|member| member.version.has(Change::ClustersShareSecret)) {
            self.learn_secret(member.id, table.secret);
        }
        for member in members.iter().filter(|member| member.names.is_some()) {
            self.learn_names(member.id, member.names.as_ref());
        }
        self.set_roles_and_slots(members, offset);
        self.current_epoch = current_epoch;
    }

    /// Sets the hostname of a node in my table, as its heartbeat would (PK-18).
    pub(crate) fn set_hostname_of_member(&mut self, member: NodeIx, hostname: &Option<Arc<str>>) {
        if self.knows(member) {
            self.view.set_hostname(member, hostname);
        }
    }

    /// Computes the cluster state without emitting events, as if the node had run since `since_ms`, and clears all
    /// deferred work. `cron_iteration` sets the cron's counter.
    pub(crate) fn mark_long_running(&mut self, since_ms: i64, cron_iteration: u64, cx: &mut Context<'_>) {
        self.cron_iteration = cron_iteration;
        self.first_state_update = Some(since_ms);
        let mut unheard = Effects::new();
        self.update_state(&mut Context::new(cx.now_ms, cx.registry, cx.chance, &mut unheard));
        self.deferred = Deferred::default();
    }

    fn add_member(&mut self, member: &FormedMember, members: usize, cx: &mut Context<'_>) {
        let address = cx.registry.address(member.address);
        if !self.view.knows(member.id) {
            self.view.insert(member.id, NodeFlags::NONE, address, cx.now_ms - FORMED_FOR_MS);
            self.view.set_pong_received(member.id, cx.now_ms - self.pick_pong_age_ms(member, members, cx));
        }
        let role = if member.master.is_some() { NodeFlags::SLAVE } else { NodeFlags::MASTER };
        self.view.set_address(member.id, address);
        self.view.set_flags(member.id, role, true);
        if member.id != self.me() {
            self.view.set_flags(member.id, self.capability_flags_of(member.version), true);
        }
        let peer = self.view.peer_mut(member.id);
        peer.config_epoch = member.config_epoch;
        peer.data_received = cx.now_ms;
    }

    /// Picks the age of a member's last PONG, in ms, below the ping interval (DV-26). In a small cluster all nodes get
    /// nearly the same age, because gossip spreads PONG times.
    fn pick_pong_age_ms(&self, member: &FormedMember, members: usize, cx: &mut Context<'_>) -> i64 {
        let oldest = self.settings.ping_interval().clamp(1, i64::from(u32::MAX));
        let spread = (oldest * members.min(CROWD) as i64 / CROWD as i64).max(1);
        (member.pong_age_ms + i64::from(cx.chance.below(spread as u32))) % oldest
    }

    /// Sets each member's master, slots and replication offset. Masters with replicas become targets for replica
    /// migration (RM-3).
    fn set_roles_and_slots(&mut self, members: &[FormedMember], offset: Offset) {
        for member in members {
            self.view.peer_mut(member.id).master = member.master;
            self.view.set_slots(member.id, member.slots.clone());
            let followed = !self.view.peer(member.id).details().replicas.is_empty();
            self.view.set_flags(member.id, NodeFlags::MIGRATE_TO, followed);
            if self.view.takes_part_in_replication(member.id) && member.id != self.me() {
                self.view.peer_mut(member.id).repl_offset = offset;
            }
        }
    }

    /// Marks all peers as just heard from, and gives this offset to every peer that takes part in replication.
    pub(crate) fn set_peer_offsets(&mut self, offset: Offset, now_ms: i64) {
        let others = self.view.others();
        for node in others {
            let in_stream = self.view.takes_part_in_replication(node);
            let peer = self.view.peer_mut(node);
            peer.data_received = now_ms;
            if in_stream {
                peer.repl_offset = offset;
            }
        }
    }
}
