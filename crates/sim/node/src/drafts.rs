//! Reusable buffers for building heartbeats and nodes.conf. All nodes of a simulation share them, so they stay in the
//! CPU cache.
//!
//! No information passes through these buffers from one heartbeat to the next.

use std::sync::Arc;

use rcsim_protocol::NodeIx;
use rcsim_protocol::bus::{Body, Header, Message};

use crate::cluster::nodes_conf::LineTexts;
use crate::prefetch::prefetch_value;

/// The maximum number of pooled messages. Messages beyond it, after a burst, are freed.
const SPARE: usize = 4_096;

/// A pool of message buffers, and scratch space for building heartbeats.
#[derive(Clone, Debug, Default)]
pub(crate) struct Drafts {
    /// Processed heartbeats whose memory can be reused; the newest is reused first.
    spare: Vec<Arc<Message>>,
    pub(crate) mentions: Mentions,
    /// Scratch space for the nodes that are picked for a gossip section.
    pub(crate) drawn: Vec<u32>,
    /// Scratch space for the nodes that the cron may have to ping.
    pub(crate) due: Vec<NodeIx>,
    /// Formatted lines of nodes.conf. They belong to one registry.
    pub(crate) lines: LineTexts,
}

impl Drafts {
    /// Takes a message buffer from the pool. A forked simulation may share it, so write to it through
    /// [`Arc::make_mut`].
    #[inline]
    pub(crate) fn take(&mut self) -> Arc<Message> {
        self.spare.pop().unwrap_or_else(blank)
    }

    /// Returns a processed heartbeat to the pool, unless another receiver still holds it.
    #[inline]
    pub(crate) fn recycle(&mut self, message: Arc<Message>) {
        if self.spare.len() < SPARE && Arc::strong_count(&message) == 1 && message.heartbeat().is_some() {
            self.spare.push(message);
        }
    }

    /// Prefetches the next `count` message buffers into the CPU cache.
    pub(crate) fn prefetch(&self, count: usize) {
        self.spare.iter().rev().take(count).for_each(|message| prefetch_value(&**message));
    }
}

#[cold]
fn blank() -> Arc<Message> {
    Arc::new(Message { header: Header::short(NodeIx(0)), body: Body::MfStart })
}

/// The set of nodes that the current heartbeat's gossip already mentions (ND-20).
#[derive(Clone, Debug, Default)]
pub(crate) struct Mentions {
    /// For each node, the number of the last heartbeat that mentioned it. Incrementing `number` thus empties the set.
    last: Vec<u16>,
    number: u16,
}

impl Mentions {
    /// Empties the set for the next heartbeat, with room for node indices below `nodes`.
    #[inline]
    pub(crate) fn restart(&mut self, nodes: usize) {
        if self.number == u16::MAX || self.last.len() < nodes {
            self.clear(nodes);
        }
        self.number += 1;
    }

    #[cold]
    fn clear(&mut self, nodes: usize) {
        (self.last, self.number) = (vec![0; nodes.max(self.last.len())], 0);
    }

    /// Adds a node to the set; returns whether it is new.
    #[inline]
    pub(crate) fn add(&mut self, node: NodeIx) -> bool {
        self.adder(self.last.len())(node)
    }

    /// Returns [`Mentions::add`] as a closure for a hot loop, for node indices below `nodes`.
    #[inline(always)]
    pub(crate) fn adder(&mut self, nodes: usize) -> impl FnMut(NodeIx) -> bool {
        let last = &mut self.last[..nodes];
        let number = self.number;
        move |node| std::mem::replace(&mut last[node.index()], number) != number
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::bus::MessageKind;

    use super::*;

    fn write(drafts: &mut Drafts) -> Arc<Message> {
        let mut message = drafts.take();
        Arc::make_mut(&mut message).body.reuse_as(MessageKind::Ping);
        message
    }

    #[test]
    fn the_memory_of_a_read_heartbeat_is_used_again_but_not_by_a_fork() {
        let mut drafts = Drafts::default();
        let first = write(&mut drafts);
        let memory = Arc::as_ptr(&first);
        drafts.recycle(first);
        assert_ne!(Arc::as_ptr(&write(&mut drafts.clone())), memory);
        assert_eq!(Arc::as_ptr(&write(&mut drafts)), memory);
    }

    #[test]
    fn nd_20_each_heartbeat_mentions_a_node_once_however_many_came_before() {
        let mut mentions = Mentions::default();
        for number in 0..200_000 {
            mentions.restart(2);
            // The second node is mentioned again exactly when the 16-bit heartbeat number wraps around.
            let node = NodeIx(u32::from(number % u32::from(u16::MAX) == 0));
            assert!(mentions.add(node) && !mentions.add(node), "heartbeat {number}");
        }
    }
}
