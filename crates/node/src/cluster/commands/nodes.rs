//! CLUSTER NODES, REPLICAS (and its old name SLAVES), LINKS.
//!
//! Rules: CM-6, CM-9, CM-11.

use rcsim_protocol::{Change, Command, NodeFlags, NodeIx, Reply};

use crate::cluster::link::Link;
use crate::context::Context;
use crate::node::Node;
use crate::text::arguments::ReplyResult;

impl Node {
    /// All nodes of the table, those in handshake included.
    pub(in crate::cluster) fn cluster_nodes(&mut self, _: &Command, out: &mut Context<'_>) -> ReplyResult {
        let line = |node: &NodeIx| self.cluster.describe(*node, out.registry) + "\n";
        Ok(Reply::verbatim(self.cluster.view.order().iter().map(line).collect::<String>()))
    }

    /// One in handshake is no replica, and has none.
    pub(in crate::cluster) fn cluster_replicas(
        &mut self,
        command: &Command,
        out: &mut Context<'_>,
    ) -> ReplyResult {
        let master = self.cluster.known_node(command, 2, out)?;
        if self.cluster.view.flags(master).any(NodeFlags::SLAVE) {
            return Err(Reply::err("The specified node is not a master"));
        }
        let replicas = self.cluster.view.peer(master).details().replicas.iter();
        Ok(Reply::Array(
            replicas.map(|node| Reply::bulk(self.cluster.describe(*node, out.registry))).collect(),
        ))
    }

    /// The links of each node of the table: mine to it, then its to me.
    pub(in crate::cluster) fn cluster_links(&mut self, _: &Command, out: &mut Context<'_>) -> ReplyResult {
        let links = self.cluster.view.order().iter().flat_map(|node| {
            let peer = self.cluster.view.peer(*node);
            [peer.link(), self.cluster.view.inbound_link(*node)]
                .into_iter()
                .flatten()
                .map(move |link| (*node, link))
        });
        let queue = if self.has(Change::EmptyQueuesHaveASize) { 48 } else { 0 };
        let shown = |(node, link)| {
            let (links, id) = (&self.cluster.links, out.registry.id(node));
            Some(link_entry(links.get(link)?, links.unsent(link), queue, id.as_bytes()))
        };
        Ok(Reply::Array(links.filter_map(shown).collect()))
    }
}

/// `queue`: what a queue without messages counts, in bytes.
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
