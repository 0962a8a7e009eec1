//! Restores the node table from a parsed nodes.conf.
//!
//! Rules: NC-10 … NC-14, BT-10, DV-63.

use std::collections::BTreeSet;
use std::sync::Arc;

use rcsim_protocol::bus::AnnouncedNames;
use rcsim_protocol::nodes_conf::{SavedConfig, SavedNode};
use rcsim_protocol::{
    AddressIx, Change, Epoch, NodeAddress, NodeFlags, NodeHost, NodeId, NodeIx, Rule, SlotSet,
};

use crate::cluster::Cluster;
use crate::context::Context;

impl Cluster {
    /// Restores the nodes, shards and epochs from a parsed nodes.conf.
    pub(crate) fn restore_from_config(&mut self, saved: &SavedConfig, cx: &mut Context<'_>) {
        for line in &saved.nodes {
            self.restore_node(line, cx);
        }
        if self.has(Change::ReplicaShardIsRepaired) && !self.has(Change::ReplicasShareShardId) {
            self.repair_shard_ids_of_replicas();
        }
        // A file written by Redis 7.0 has no shard IDs.
        for node in self.view.others() {
            if self.shards.of(node).is_none() {
                self.assign_provisional_shard(node, cx.registry);
            }
        }
        if self.shards.of(self.me()).is_none() {
            match self.my_master().filter(|master| self.shards.of(*master).is_some()) {
                Some(master) => self.join_shard_of(master),
                None => self.start_new_shard(cx),
            }
        }
        if self.has(Change::EarlyReplicaLineIsSaved) && has_replica_before_its_master(saved) {
            self.deferred.save();
        }
        if self.has(Change::HostnamesAreSaved) && self.has_other_names_than_saved() {
            self.deferred.save();
        }
        self.last_vote_epoch = saved.last_vote_epoch;
        self.current_epoch = saved.current_epoch;
        if self.keeps(Rule::LoadedEpochsCount) {
            self.current_epoch = self.max_epoch();
        }
    }

    /// Whether the settings give me another hostname or node name than nodes.conf has (DV-125).
    fn has_other_names_than_saved(&self) -> bool {
        let saved = self.view.peer(self.me()).details();
        let saved_name = saved.names.as_ref().map_or("", |names| &names.node_name);
        saved.hostname.as_deref() != self.hostname_of(self.me())
            || saved_name != self.names_of(self.me()).node_name
    }

    /// Gives each replica the shard ID that nodes.conf has for its master, if it has one (DV-121).
    fn repair_shard_ids_of_replicas(&mut self) {
        for &node in self.view.order() {
            if let Some(shard) = self.view.peer(node).master.and_then(|master| self.shards.of(master)) {
                self.shards.set(node, shard);
            }
        }
    }

    /// Redis decides a replica's shard ID at the replica's line. A master whose line comes later has a provisional ID so
    /// far. That line corrects its own replicas, but not the replicas of these (DV-121).
    fn take_shard_of_loaded_master(&mut self, replica: NodeIx, master: NodeIx, cx: &Context<'_>) {
        let is_provisional =
            |shard| self.view.order().iter().any(|node| cx.registry.id(*node).derived() == shard);
        let is_unknown = self.shards.of(master).is_none_or(is_provisional);
        if is_unknown || self.shards.of(replica).is_none() || self.has(Change::ReplicaShardIsRepaired) {
            let shard = self.shards.of(master).unwrap_or_else(|| cx.registry.id(master).derived());
            self.shards.set(replica, shard);
        }
    }

    /// Applies one line of nodes.conf to the node table (NC-10 … NC-14).
    fn restore_node(&mut self, line: &SavedNode, cx: &mut Context<'_>) {
        let node = self.find_or_add_blank_node(line.id, cx);
        let now = cx.now_ms;
        let ip = NodeHost::from_bytes(line.ip.as_bytes());
        let address = NodeAddress { ip, port: line.port, cport: line.cport, pport: 0 };
        self.view.set_address(node, cx.registry.address(address));
        let hostname = match self.has(Change::ShardIds) {
            true => self.restore_fields(node, line.hostname.as_deref().unwrap_or_default()),
            false => line.hostname.as_deref(),
        };
        self.view.set_hostname(node, &hostname.map(Arc::from));
        self.view.set_flags(node, line.flags, true);
        if line.flags.any(NodeFlags::HANDSHAKE) {
            self.view.peer_mut(node).details_mut().ctime = now;
        }
        if line.flags.any(NodeFlags::FAIL) {
            self.view.peer_mut(node).details_mut().fail_time = now;
        }
        if let Some(master) = line.master {
            let master = self.find_or_add_blank_node(master, cx);
            if let Some(former) = self.view.peer(node).master.filter(|former| *former != master) {
                self.view.peer_mut(former).details_mut().has_stale_replica = true;
            }
            self.attach_replica(node, master);
            if self.has(Change::ReplicasShareShardId) {
                self.take_shard_of_loaded_master(node, master, cx);
            }
        }
        if line.ping_sent != 0 {
            self.view.set_ping_sent(node, now);
        }
        if line.pong_received != 0 {
            self.view.set_pong_received(node, now);
        }
        let follows = self.view.flags(node).any(NodeFlags::SLAVE) && self.view.peer(node).master.is_some();
        let is_masters = follows && self.keeps(Rule::ReplicasLoadNoEpoch);
        self.view.peer_mut(node).config_epoch = if is_masters { Epoch::ZERO } else { line.config_epoch };
        let mut taken = SlotSet::empty();
        let runs = self.slots.runs(&line.slots).into_iter().filter(|run| run.owner.is_some());
        runs.for_each(|run| taken.insert_range(run.first, run.last));
        self.set_slot_owner(&line.slots.without(&taken), Some(node));
        for (slot, target) in &line.migrating {
            let target = self.find_or_add_blank_node(*target, cx);
            self.slots.migrating.insert(*slot, target);
        }
        for (slot, source) in &line.importing {
            let source = self.find_or_add_blank_node(*source, cx);
            self.slots.importing.insert(*slot, source);
        }
    }

    /// Restores the shard ID and the names from the fields after the address, and returns the hostname. Redis 7.0 instead takes all
    /// fields as the hostname (DV-63).
    fn restore_fields<'a>(&mut self, node: NodeIx, text: &'a str) -> Option<&'a str> {
        let (hostname, fields) = text.split_once(',').unwrap_or((text, ""));
        let field = |name: &str| {
            let value = fields.split(',').find_map(|field| field.strip_prefix(name)?.strip_prefix('='));
            value.unwrap_or_default()
        };
        if let Ok(shard) = field("shard-id").parse() {
            self.shards.set(node, shard);
            if self.has(Change::ReplicasShareShardId) {
                for replica in self.view.peer(node).details().replicas.clone() {
                    self.shards.set(replica, shard);
                }
            }
        }
        let names = AnnouncedNames {
            node_name: field("nodename").to_owned(),
            client_ipv4: field("client-ipv4").to_owned(),
            client_ipv6: field("client-ipv6").to_owned(),
            client_port: field("client-tcp-port").parse().unwrap_or_default(),
            client_tls_port: field("client-tls-port").parse().unwrap_or_default(),
            zone: field("availability-zone").to_owned(),
            priority: field("replica-priority").parse().unwrap_or_default(),
        };
        if let Some(names) = names.into_shared() {
            self.view.peer_mut(node).details_mut().names = Some(names);
        }
        Some(hostname).filter(|hostname| !hostname.is_empty())
    }

    /// Returns the node with this ID, and first adds a blank record if the node is unknown (NC-11).
    fn find_or_add_blank_node(&mut self, id: NodeId, cx: &mut Context<'_>) -> NodeIx {
        let node = cx.registry.node(id);
        if !self.view.knows(node) {
            self.view.insert(node, NodeFlags::NONE, AddressIx::BLANK, cx.now_ms);
            self.note_creation_time(node, cx.now_ms);
        }
        node
    }
}

/// Whether a replica's line comes before the line with its master's shard ID. A server first gives such a replica the
/// provisional shard ID of the master, and then corrects it (DV-73).
fn has_replica_before_its_master(saved: &SavedConfig) -> bool {
    let mut named_masters = BTreeSet::new();
    saved.nodes.iter().any(|line| {
        named_masters.extend(line.master);
        named_masters.contains(&line.id)
            && line.hostname.as_ref().is_some_and(|fields| fields.contains("shard-id="))
    })
}
