//! The messages in flight from one node to another.
//!
//! A link delivers each message at most once, and in order. It can lose any message, as a TCP connection does when it
//! breaks and is opened again. A loss is no step of its own: the delivery of a message drops the messages before it.

use std::collections::BTreeMap;

use rcsim_protocol::NodeIx;

use crate::protocol::{MessageId, Protocols};
use crate::symmetry::hash_of;

/// The index of a distinct sequence of messages to one receiver. The default is the empty sequence.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct QueueId(u32);

#[derive(Default)]
struct Queue {
    /// Each message in order, with the queue that is left after its delivery.
    deliveries: Vec<(MessageId, QueueId)>,
    /// The remembered results of [`Queues::push`]. They name the receiver, because all links share the empty queue.
    longer: Vec<((NodeIx, MessageId), QueueId)>,
}

/// All queues that the search has met.
pub(crate) struct Queues {
    queues: Vec<Queue>,
    ids: BTreeMap<(NodeIx, Vec<MessageId>), QueueId>,
    /// For each queue in turn, its hash under each renaming; 0 for the empty queue.
    hashes: Vec<u128>,
    renamings: usize,
}

impl Queues {
    pub(crate) fn new(renamings: usize) -> Queues {
        Queues { queues: vec![Queue::default()], ids: BTreeMap::new(), hashes: vec![0; renamings], renamings }
    }

    /// Each message of a queue, with the queue that is left after its delivery.
    pub(crate) fn deliveries(&self, id: QueueId) -> &[(MessageId, QueueId)] {
        &self.queues[id.0 as usize].deliveries
    }

    /// The hashes of a queue under all renamings. They include its sender and its receiver.
    pub(crate) fn hashes(&self, id: QueueId) -> &[u128] {
        &self.hashes[id.0 as usize * self.renamings..][..self.renamings]
    }

    /// The queue to the node `to` with one more message.
    pub(crate) fn push(
        &mut self,
        id: QueueId,
        to: NodeIx,
        message: MessageId,
        protocols: &Protocols,
    ) -> QueueId {
        if let Some((_, longer)) =
            self.queues[id.0 as usize].longer.iter().find(|known| known.0 == (to, message))
        {
            return *longer;
        }
        let messages: Vec<MessageId> =
            self.deliveries(id).iter().map(|known| known.0).chain([message]).collect();
        let longer = self.intern(to, &messages, protocols);
        self.queues[id.0 as usize].longer.push(((to, message), longer));
        longer
    }

    fn intern(&mut self, to: NodeIx, messages: &[MessageId], protocols: &Protocols) -> QueueId {
        if messages.is_empty() {
            return QueueId::default();
        }
        if let Some(known) = self.ids.get(&(to, messages.to_vec())) {
            return *known;
        }
        let rest = self.intern(to, &messages[1..], protocols);
        let deliveries =
            [(messages[0], rest)].into_iter().chain(self.deliveries(rest).iter().copied()).collect();
        for renaming in 0..self.renamings {
            let hashes = messages.iter().map(|message| protocols.message_hashes(*message)[renaming]);
            self.hashes.push(hash_of(hashes.chain([protocols.symmetry.rename(renaming, to).0.into()])));
        }
        let id = QueueId(self.queues.len() as u32);
        self.queues.push(Queue { deliveries, longer: Vec::new() });
        self.ids.insert((to, messages.to_vec()), id);
        id
    }
}
