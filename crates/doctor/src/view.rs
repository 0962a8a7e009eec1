//! What one node said of the cluster.

use rcsim_node::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, NodeFlags, NodeId, Slot};

/// The node table of one node, or that of `redis-cli --cluster check`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecordedView {
    /// One line for each node.
    pub nodes: Vec<SavedNode>,
    /// `currentEpoch`, if the text says it.
    pub current_epoch: Epoch,
    /// `lastVoteEpoch`, if the text says it.
    pub last_vote_epoch: Epoch,
}

impl RecordedView {
    /// The node that said it; `None` for what redis-cli has put together.
    pub fn me(&self) -> Option<&SavedNode> {
        self.nodes.iter().find(|node| node.flags.any(NodeFlags::MYSELF))
    }

    /// What it says of a node.
    pub fn node(&self, id: NodeId) -> Option<&SavedNode> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// The owner of a slot in this view.
    pub fn owner(&self, slot: Slot) -> Option<NodeId> {
        self.nodes.iter().find(|node| node.slots.contains(slot)).map(|node| node.id)
    }

    /// When it was written, in ms: nodes send and receive heartbeats every second.
    pub(crate) fn written_ms(&self) -> i64 {
        self.nodes.iter().map(|node| node.ping_sent.max(node.pong_received)).max().unwrap_or(0)
    }

    /// The lines of a nodes.conf that says the same.
    pub(crate) fn lines(&self) -> Vec<String> {
        let mut lines: Vec<String> = self.nodes.iter().map(line).collect();
        let (current, last_vote) = (self.current_epoch.0, self.last_vote_epoch.0);
        lines.push(format!("vars currentEpoch {current} lastVoteEpoch {last_vote}"));
        lines
    }
}

/// Whether a node is suspected or marked as failed.
pub(crate) fn is_suspected(node: &SavedNode) -> bool {
    node.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL)
}

fn line(node: &SavedNode) -> String {
    let hostname = node.hostname.as_ref().map(|name| format!(",{name}")).unwrap_or_default();
    let master = node.master.map_or("-".to_owned(), |master| master.to_string());
    let link = if is_suspected(node) { "disconnected" } else { "connected" };
    let mut line = format!(
        "{} {}:{}@{}{hostname} {} {master} {} {} {} {link}",
        node.id,
        node.ip,
        node.port,
        node.cport,
        node.flags,
        node.ping_sent,
        node.pong_received,
        node.config_epoch.0
    );
    for (first, last) in node.slots.runs() {
        let (first, last) = (first.number(), last.number());
        line += &if first == last { format!(" {first}") } else { format!(" {first}-{last}") };
    }
    line.extend(node.migrating.iter().map(|(slot, to)| format!(" [{}->-{to}]", slot.number())));
    line.extend(node.importing.iter().map(|(slot, from)| format!(" [{}-<-{from}]", slot.number())));
    line
}
