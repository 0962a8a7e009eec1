//! The lines of one node table, with an index for the lookups that a diagnosis repeats for every node.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::sync::OnceLock;

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{NodeFlags, NodeId};

/// A list of lines. The index is built at the first lookup, and dropped when the list changes.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeTable {
    lines: Vec<SavedNode>,
    index: OnceLock<TableIndex>,
}

#[derive(Clone, Debug)]
struct TableIndex {
    by_id: BTreeMap<NodeId, usize>,
    myself: Option<usize>,
    last_heartbeat_ms: Option<i64>,
}

impl NodeTable {
    /// The line about a node.
    pub(crate) fn line_of(&self, id: NodeId) -> Option<&SavedNode> {
        self.index().by_id.get(&id).map(|line| &self.lines[*line])
    }

    /// The line with the flag `myself`.
    pub(crate) fn own_line(&self) -> Option<&SavedNode> {
        self.index().myself.map(|line| &self.lines[line])
    }

    /// The latest PING or PONG of all lines, in Unix ms.
    pub(crate) fn last_heartbeat_ms(&self) -> Option<i64> {
        self.index().last_heartbeat_ms
    }

    fn index(&self) -> &TableIndex {
        self.index.get_or_init(|| TableIndex {
            by_id: self.lines.iter().enumerate().rev().map(|(index, line)| (line.id, index)).collect(),
            myself: self.lines.iter().position(|line| line.flags.any(NodeFlags::MYSELF)),
            last_heartbeat_ms: self.lines.iter().map(|line| line.ping_sent.max(line.pong_received)).max(),
        })
    }
}

impl Deref for NodeTable {
    type Target = Vec<SavedNode>;

    fn deref(&self) -> &Vec<SavedNode> {
        &self.lines
    }
}

impl DerefMut for NodeTable {
    fn deref_mut(&mut self) -> &mut Vec<SavedNode> {
        self.index.take();
        &mut self.lines
    }
}

impl<'a> IntoIterator for &'a NodeTable {
    type Item = &'a SavedNode;
    type IntoIter = std::slice::Iter<'a, SavedNode>;

    fn into_iter(self) -> Self::IntoIter {
        self.lines.iter()
    }
}

impl PartialEq for NodeTable {
    fn eq(&self, other: &NodeTable) -> bool {
        self.lines == other.lines
    }
}

impl Eq for NodeTable {}
