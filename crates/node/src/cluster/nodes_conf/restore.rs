//! What nodes.conf remembers comes back into the table.
//!
//! Rules: NC-10 … NC-14, BT-10, DV-63.

use std::sync::Arc;

use rcsim_protocol::{
    AddressIx, Change, Epoch, NodeAddress, NodeFlags, NodeHost, NodeId, NodeIx, Rule, SlotSet,
};

use super::{SavedConfig, SavedNode};
use crate::cluster::Cluster;
use crate::context::Context;

impl Cluster {
    /// Takes in all that the file says.
    pub(crate) fn restore_all(&mut self, saved: &SavedConfig, out: &mut Context<'_>) {
        for line in &saved.nodes {
            self.restore(line, out);
        }
        // A file of 7.0 knows no shards.
        for node in self.view.others() {
            if self.shards.of(node).is_none() {
                self.found_shard_of(node, out.registry);
            }
        }
        if self.shards.of(self.me()).is_none() {
            match self.my_master().filter(|master| self.shards.of(*master).is_some()) {
                Some(master) => self.join_shard_of(master),
                None => self.found_shard(out),
            }
        }
        // My flags are others than in the file, which has no word for what I understand; Redis does it as a replica (DV-73).
        let is_later_replica = self.has(Change::ExtensionsAreAskedFor) && !self.am_master();
        if self.has(Change::PublishIsShort) || is_later_replica {
            self.deferred.save();
            self.deferred.update_state = true;
        }
        self.last_vote_epoch = saved.last_vote_epoch;
        self.current_epoch = saved.current_epoch;
        if self.keeps(Rule::LoadedEpochsCount) {
            self.current_epoch = self.max_epoch();
        }
    }

    /// Takes one line of nodes.conf into the table (NC-10 … NC-14).
    fn restore(&mut self, line: &SavedNode, out: &mut Context<'_>) {
        let (node, now) = (self.placeholder(line.id, out), out.now_ms);
        let ip = NodeHost::from_bytes(line.ip.as_bytes());
        let address = NodeAddress { ip, port: line.port, cport: line.cport, pport: 0 };
        self.view.set_address(node, out.registry.address(address));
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
            let master = self.placeholder(master, out);
            self.attach(node, master);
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
        let mut free = SlotSet::empty();
        let runs = self.slots.runs(&line.slots).into_iter().filter(|run| run.owner.is_none());
        runs.for_each(|run| free.insert_range(run.first, run.last));
        self.rebind(&free, Some(node));
        for (slot, target) in &line.migrating {
            let target = self.placeholder(*target, out);
            self.slots.migrating.insert(*slot, target);
        }
        for (slot, source) in &line.importing {
            let source = self.placeholder(*source, out);
            self.slots.importing.insert(*slot, source);
        }
    }

    /// What later versions save behind the address: the hostname, then names with values. 7.0 takes all of it for the
    /// hostname (DV-63). Returns the hostname.
    fn restore_fields<'a>(&mut self, node: NodeIx, text: &'a str) -> Option<&'a str> {
        let (hostname, fields) = text.split_once(',').unwrap_or((text, ""));
        let shard = fields.split(',').find_map(|field| field.strip_prefix("shard-id="));
        if let Some(shard) = shard.and_then(|shard| shard.parse().ok()) {
            self.shards.set(node, shard);
        }
        Some(hostname).filter(|hostname| !hostname.is_empty())
    }

    /// The record of a node that a line is about or refers to: a blank one if there is none yet (NC-11).
    fn placeholder(&mut self, id: NodeId, out: &mut Context<'_>) -> NodeIx {
        let node = out.registry.node(id);
        if !self.view.knows(node) {
            self.view.insert(node, NodeFlags::NONE, AddressIx::BLANK, out.now_ms);
        }
        node
    }
}
