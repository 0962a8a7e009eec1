//! CLUSTER NODES, REPLICAS (and its old name SLAVES), LINKS.
//!
//! Rules: CM-6, CM-9, CM-11.

use rcsim_protocol::{Change, Command, NodeFlags, NodeIx, Registry, Reply, SharedSort};

use crate::cluster::Cluster;
use crate::cluster::link::Link;
use crate::context::Context;
use crate::text::arguments::ReplyResult;

impl Cluster {
    /// CLUSTER NODES: lists all nodes in my table, including nodes in handshake.
    pub(super) fn nodes_command(&self, cx: &Context<'_>) -> ReplyResult {
        let line = |node: &NodeIx| self.cluster_nodes_line(*node, cx.registry) + "\n";
        Ok(Reply::verbatim(self.view.order().iter().map(line).collect::<String>()))
    }

    /// CLUSTER REPLICAS: lists a master's replicas. A node in handshake counts as a master without replicas.
    pub(super) fn replicas_command(&self, command: &Command, cx: &Context<'_>) -> ReplyResult {
        let master = self.require_node_argument(command, 2, cx)?;
        if self.view.flags(master).any(NodeFlags::SLAVE) {
            return Err(Reply::err("The specified node is not a master"));
        }
        let replicas = self.list_replicas(master, cx.registry).into_iter();
        Ok(Reply::Array(
            replicas.map(|node| Reply::bulk(self.cluster_nodes_line(node, cx.registry))).collect(),
        ))
    }

    /// The replicas of a master in the order of the replies: as I learned of them, or by node ID (DV-103).
    pub(super) fn list_replicas(&self, master: NodeIx, registry: &Registry) -> Vec<NodeIx> {
        let mut replicas = self.view.peer(master).details().replicas.clone();
        if self.has(Change::ReplicasAreSorted) {
            replicas.shared_sort_by_key(|replica| registry.id(*replica));
        }
        replicas
    }

    /// CLUSTER LINKS: lists the outbound and then the inbound link of each node.
    pub(super) fn links_command(&self, cx: &Context<'_>) -> ReplyResult {
        let links = self.view.order().iter().flat_map(|node| {
            let peer = self.view.peer(*node);
            [peer.link(), self.view.inbound_link(*node)].into_iter().flatten().map(move |link| (*node, link))
        });
        let queue = if self.has(Change::EmptyQueuesHaveASize) { 48 } else { 0 };
        let shown = |(node, link)| {
            let links = &self.links;
            let id = cx.registry.id(node);
            Some(link_entry(links.get(link)?, links.unsent(link), queue, id.as_bytes()))
        };
        Ok(Reply::Array(links.filter_map(shown).collect()))
    }
}

/// Builds one entry of CLUSTER LINKS. `queue` is the size that an empty send queue reports, in bytes.
fn link_entry(link: &Link, unsent: u32, queue: i64, node: &[u8]) -> Reply {
    let events = match (link.connected, unsent) {
        (false, _) => "",
        (true, 0) => "r",
        (true, _) => "rw",
    };
    let unsent = queue + i64::from(unsent);
    let entries = [
        ("direction", Reply::bulk(if link.inbound { "from" } else { "to" })),
        ("node", Reply::bulk(node)),
        ("create-time", Reply::Integer(link.ctime)),
        ("events", Reply::bulk(events)),
        ("send-buffer-allocated", Reply::Integer(unsent)),
        ("send-buffer-used", Reply::Integer(unsent)),
    ];
    Reply::Map(entries.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
}
