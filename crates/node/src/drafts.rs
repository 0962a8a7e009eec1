//! Memory in which heartbeats are written. All nodes of a world share it, so it stays in the caches of the processor.
//!
//! Never: carries anything from one heartbeat to the next.

use std::sync::Arc;

use rcsim_protocol::NodeIx;
use rcsim_protocol::bus::{Body, Header, Message};

use crate::prefetch::prefetch_value;

/// More spare messages than this are given back: a burst of messages needs more for a moment.
const SPARE: usize = 4_096;

/// What the next heartbeat is written into, and with.
#[derive(Clone, Debug, Default)]
pub(crate) struct Drafts {
    /// Heartbeats that were read to their end, the last one first.
    spare: Vec<Arc<Message>>,
    pub(crate) mentions: Mentions,
    /// Room for the nodes that are drawn for a gossip section.
    pub(crate) drawn: Vec<u32>,
    /// Room for the nodes that the cron may have to ping.
    pub(crate) due: Vec<NodeIx>,
}

impl Drafts {
    /// A message to overwrite. After a fork of the world both have it, so it is changed with [`Arc::make_mut`].
    #[inline]
    pub(crate) fn take(&mut self) -> Arc<Message> {
        self.spare.pop().unwrap_or_else(blank)
    }

    /// A message was read to its end; if this was the last copy, its memory is used again.
    #[inline]
    pub(crate) fn recycle(&mut self, message: Arc<Message>) {
        if self.spare.len() < SPARE && Arc::strong_count(&message) == 1 && message.heartbeat().is_some() {
            self.spare.push(message);
        }
    }

    /// Asks the processor for the messages that `count` heartbeats will be written into.
    pub(crate) fn prefetch(&self, count: usize) {
        self.spare.iter().rev().take(count).for_each(|message| prefetch_value(&**message));
    }
}

#[cold]
fn blank() -> Arc<Message> {
    Arc::new(Message { header: Header::short(NodeIx(0)), body: Body::MfStart })
}

/// The nodes that the heartbeat under construction mentions (ND-20).
#[derive(Clone, Debug, Default)]
pub(crate) struct Mentions {
    /// By node: the number of the last heartbeat that mentioned it. So nothing has to be cleared for the next one.
    last: Vec<u16>,
    number: u16,
}

impl Mentions {
    /// The next heartbeat begins: it mentions no node yet, and later only those with an index below `nodes`.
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

    /// Notes that the heartbeat mentions a node; says whether that is the first time.
    #[inline]
    pub(crate) fn add(&mut self, node: NodeIx) -> bool {
        self.adder(self.last.len())(node)
    }

    /// [`Mentions::add`] for a loop over nodes with an index below `nodes`.
    #[inline(always)]
    pub(crate) fn adder(&mut self, nodes: usize) -> impl FnMut(NodeIx) -> bool {
        let (last, number) = (&mut self.last[..nodes], self.number);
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
            // The second node is left out for as long as it takes the numbers to repeat.
            let node = NodeIx(u32::from(number % u32::from(u16::MAX) == 0));
            assert!(mentions.add(node) && !mentions.add(node), "heartbeat {number}");
        }
    }
}
