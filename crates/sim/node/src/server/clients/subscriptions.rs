//! Pub/sub subscriptions to channels, patterns and shard channels.
//!
//! The server's table and each session's own set always agree. Rules: CM-29, PK-20, RD-6.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{SharedSort, SlotSet, key_slot};

use super::sessions::Sessions;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;

/// The kind of a pub/sub subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SubscriptionKind {
    /// A cluster-wide channel (SUBSCRIBE).
    Channel,
    /// All cluster-wide channels that match a pattern (PSUBSCRIBE).
    Pattern,
    /// A shard channel (SSUBSCRIBE), which hashes to a slot like a key.
    Shard,
}

/// All subscriptions by kind and name, with the subscribers in the order in which they subscribed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Subscriptions {
    topics: [BTreeMap<Bytes, Vec<ConnectionId>>; 3],
}

/// The channels, patterns and shard channels that one client is subscribed to.
#[derive(Clone, Debug, Default)]
pub(crate) struct Subscribed([BTreeSet<Bytes>; 3]);

impl Subscribed {
    /// The client's subscriptions of one kind.
    pub(crate) fn to(&self, topic: SubscriptionKind) -> &BTreeSet<Bytes> {
        &self.0[topic as usize]
    }

    /// The subscription count in replies to SUBSCRIBE and UNSUBSCRIBE. Shard channels are counted separately.
    pub(crate) fn count(&self, topic: SubscriptionKind) -> usize {
        match topic {
            SubscriptionKind::Shard => self.to(SubscriptionKind::Shard).len(),
            SubscriptionKind::Channel | SubscriptionKind::Pattern => {
                self.to(SubscriptionKind::Channel).len() + self.to(SubscriptionKind::Pattern).len()
            }
        }
    }

    /// Whether the client has no subscriptions.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.iter().all(BTreeSet::is_empty)
    }

    /// Adds a subscription; returns whether it is new.
    pub(crate) fn insert(&mut self, topic: SubscriptionKind, name: &Bytes) -> bool {
        self.0[topic as usize].insert(Bytes::clone(name))
    }

    /// Removes a subscription; returns whether it existed.
    pub(crate) fn remove(&mut self, topic: SubscriptionKind, name: &[u8]) -> bool {
        self.0[topic as usize].remove(name)
    }
}

impl Subscriptions {
    /// Adds a subscriber to a channel or pattern.
    pub(crate) fn insert(&mut self, topic: SubscriptionKind, name: &Bytes, connection: ConnectionId) {
        self.topics[topic as usize].entry(Bytes::clone(name)).or_default().push(connection);
    }

    /// Removes a subscriber from a channel or pattern.
    pub(crate) fn remove(&mut self, topic: SubscriptionKind, name: &[u8], connection: ConnectionId) {
        let topics = &mut self.topics[topic as usize];
        if let Some(listeners) = topics.get_mut(name) {
            listeners.retain(|listener| *listener != connection);
            if listeners.is_empty() {
                topics.remove(name);
            }
        }
    }

    /// The subscribers of exactly this channel or pattern, without pattern matching.
    pub(crate) fn subscribers(&self, topic: SubscriptionKind, name: &[u8]) -> &[ConnectionId] {
        self.topics[topic as usize].get(name).map_or(&[], Vec::as_slice)
    }

    /// All channels or patterns of one kind, sorted, each with its subscribers.
    pub(crate) fn all(
        &self,
        topic: SubscriptionKind,
    ) -> impl ExactSizeIterator<Item = (&Bytes, &[ConnectionId])> {
        self.topics[topic as usize].iter().map(|(name, listeners)| (name, listeners.as_slice()))
    }

    /// The shard channels in these slots, with their subscribers.
    pub(crate) fn shard_channels_in_slots(&self, slots: &SlotSet) -> Vec<(Bytes, Vec<ConnectionId>)> {
        let channels = self.all(SubscriptionKind::Shard).filter(|(name, _)| slots.contains(key_slot(name)));
        channels.map(|(name, listeners)| (Bytes::clone(name), listeners.to_vec())).collect()
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self, sessions: &Sessions) -> usize {
        let mut count = 0;
        for (kind, topics) in self.topics.iter().enumerate() {
            let mut recounted = BTreeMap::<Bytes, Vec<ConnectionId>>::new();
            for (connection, session) in sessions.iter() {
                for name in &session.subscribed.0[kind] {
                    recounted.entry(Bytes::clone(name)).or_default().push(*connection);
                    count += 1;
                }
            }
            let mut listed = topics.clone();
            listed.values_mut().for_each(|subscribers| subscribers.shared_sort());
            assert_eq!(listed, recounted, "the subscribers of channels");
        }
        count
    }
}
