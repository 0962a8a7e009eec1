//! CLUSTER SLOTS and SHARDS, which tell clients the nodes that serve each slot.
//!
//! Rules: CM-7, CM-8, CF-15, RD-16.

use rcsim_protocol::settings::EndpointType;
use rcsim_protocol::{Change, NodeFlags, NodeIx, Offset, Reply, Slot};

use crate::cluster::{Cluster, DataView};
use crate::context::Context;
use crate::text::arguments::ReplyResult;

impl Cluster {
    /// CLUSTER SLOTS: one entry for each contiguous slot range with one owner, in ascending order.
    pub(super) fn slots_command(&self, data: &impl DataView, cx: &Context<'_>) -> ReplyResult {
        let entry = |(first, last, owner): &(Slot, Slot, NodeIx)| {
            let bounds = [first, last].map(|slot| Reply::Integer(slot.number().into()));
            let replicas = self.list_replicas(*owner, cx.registry).into_iter();
            let replicas = replicas.filter(|node| self.is_usable_replica(*node, data));
            let nodes = [*owner].into_iter().chain(replicas).map(|node| self.slots_reply_node(node, cx));
            Reply::Array(bounds.into_iter().chain(nodes).collect())
        };
        Ok(Reply::Array(self.assigned_slot_ranges().iter().map(entry).collect()))
    }

    /// CLUSTER SHARDS: one entry for each shard, including shards without slots (CM-8, DV-64).
    pub(super) fn shards_command(&self, data: &impl DataView, cx: &Context<'_>) -> ReplyResult {
        let shard = |members: Vec<NodeIx>| {
            let peers = members.iter().map(|node| self.view.peer(*node));
            let runs = peers.flat_map(|peer| peer.slots.runs());
            let bounds = runs.flat_map(|(first, last)| [first, last]);
            let slots = bounds.map(|slot| Reply::Integer(slot.number().into())).collect();
            let nodes = members.iter().map(|node| self.shards_reply_node(*node, data, cx)).collect();
            let mut entry = vec![
                (Reply::bulk("slots"), Reply::Array(slots)),
                (Reply::bulk("nodes"), Reply::Array(nodes)),
            ];
            let id = members.first().and_then(|node| self.shards.of(*node));
            if let Some(id) = id
                && self.has(Change::ShardsTellTheirIds)
            {
                entry.push((Reply::bulk("id"), Reply::bulk(id.as_bytes())));
            }
            Reply::Map(entry)
        };
        Ok(Reply::Array(self.group_nodes_by_shard().into_iter().map(shard).collect()))
    }

    /// Groups the nodes into shards. Redis 7.0 lists each master with its replicas. Later versions group by shard ID,
    /// so a failed master stays in its shard (DV-64).
    fn group_nodes_by_shard(&self) -> Vec<Vec<NodeIx>> {
        let order = self.view.order().iter().copied();
        if !self.has(Change::ShardIds) {
            let with_replicas = |master| {
                let replicas = &self.view.peer(master).details().replicas;
                [master].into_iter().chain(replicas.iter().copied()).collect()
            };
            return order.filter(|node| self.is_master(*node)).map(with_replicas).collect();
        }
        let known = order.filter(|node| !self.view.flags(*node).any(NodeFlags::HANDSHAKE));
        let members = |node: NodeIx| self.shards.of(node).map_or(&[][..], |shard| self.shards.members(shard));
        // A node without a known shard ID is listed as its own shard.
        let is_first = |node: &NodeIx| members(*node).first().is_none_or(|first| first == node);
        let shown = |node| if members(node).is_empty() { vec![node] } else { members(node).to_vec() };
        known.filter(is_first).map(shown).collect()
    }

    fn assigned_slot_ranges(&self) -> Vec<(Slot, Slot, NodeIx)> {
        let mut runs = Vec::new();
        let mut next = Slot::new(0);
        while let Some(first) = next {
            let mut last = first;
            if let Some(owner) = self.slots.owner(first) {
                // The owner's slot set agrees with the slot table, and finds the end of the range faster.
                last = self.view.peer(owner).slots.end_of_run(first);
                runs.push((first, last, owner));
            }
            next = Slot::new(last.number() + 1);
        }
        runs
    }

    /// Whether CLUSTER SLOTS lists a replica: it must not be flagged FAIL, and must have a nonzero offset (CM-7).
    fn is_usable_replica(&self, node: NodeIx, data: &impl DataView) -> bool {
        !self.has_failed(node) && self.offset_of(node, data) != Offset::ZERO
    }

    /// The last known replication offset of a node.
    fn offset_of(&self, node: NodeIx, data: &impl DataView) -> Offset {
        if node != self.me() {
            self.view.peer(node).repl_offset
        } else if self.am_master() {
            data.master_offset()
        } else {
            data.replica_offset()
        }
    }

    /// One node in the reply of CLUSTER SLOTS: endpoint, port, ID, and a map with its other names.
    fn slots_reply_node(&self, node: NodeIx, cx: &Context<'_>) -> Reply {
        let preferred = self.settings.cluster_preferred_endpoint_type;
        let endpoint = match preferred {
            EndpointType::UnknownEndpoint => Reply::Null,
            EndpointType::Ip | EndpointType::Hostname => Reply::bulk(self.endpoint(node, cx)),
        };
        let mut other_names = Vec::new();
        if preferred != EndpointType::Ip {
            other_names.push((Reply::bulk("ip"), Reply::bulk(self.client_ip(node, cx.registry))));
        }
        if let Some(hostname) = self.hostname_of(node)
            && preferred != EndpointType::Hostname
        {
            other_names.push((Reply::bulk("hostname"), Reply::bulk(hostname)));
        }
        other_names.extend(self.zone_reply(node).map(|zone| (Reply::bulk("availability-zone"), zone)));
        let id = Reply::bulk(cx.registry.id(node).as_bytes());
        Reply::Array(vec![
            endpoint,
            Reply::Integer(self.client_port(node, cx.registry).into()),
            id,
            Reply::Map(other_names),
        ])
    }

    /// The IP or hostname that clients should use for a node, by `cluster-preferred-endpoint-type` (CF-15).
    fn endpoint(&self, node: NodeIx, cx: &Context<'_>) -> String {
        match self.settings.cluster_preferred_endpoint_type {
            EndpointType::Ip => self.client_ip(node, cx.registry),
            EndpointType::Hostname => self.hostname_of(node).unwrap_or("?").to_owned(),
            EndpointType::UnknownEndpoint => String::new(),
        }
    }

    /// The availability zone of a node, if it announces one (DV-109).
    fn zone_reply(&self, node: NodeIx) -> Option<Reply> {
        Some(self.names_of(node).zone).filter(|zone| !zone.is_empty()).map(Reply::bulk)
    }

    fn shards_reply_node(&self, node: NodeIx, data: &impl DataView, cx: &Context<'_>) -> Reply {
        let port = self.client_port(node, cx.registry);
        let is_master = self.is_master(node);
        let offset = self.offset_of(node, data);
        let health = if self.view.flags(node).any(NodeFlags::FAIL) {
            "fail"
        } else if !is_master && offset == Offset::ZERO {
            "loading"
        } else {
            "online"
        };
        let entries = [
            ("id", Some(Reply::bulk(cx.registry.id(node).as_bytes()))),
            ("port", (port != 0).then(|| Reply::Integer(port.into()))),
            ("ip", Some(Reply::bulk(self.client_ip(node, cx.registry)))),
            ("endpoint", Some(Reply::bulk(self.endpoint(node, cx)))),
            ("hostname", self.hostname_of(node).map(Reply::bulk)),
            ("role", Some(Reply::bulk(if is_master { "master" } else { "replica" }))),
            ("replication-offset", Some(Reply::Integer(offset.0))),
            ("health", Some(Reply::bulk(health))),
            ("availability-zone", self.zone_reply(node)),
        ];
        let present = entries.into_iter().filter_map(|(name, value)| Some((Reply::bulk(name), value?)));
        Reply::Map(present.collect())
    }
}
