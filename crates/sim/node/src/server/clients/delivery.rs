//! Delivers pub/sub messages to the subscribers of this node.
//!
//! In later versions a client gets the messages that its own command causes after the reply (DV-97).

use rcsim_protocol::{Change, Reply};

use super::SubscriptionKind;
use crate::context::Context;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;
use crate::server::{LowerParts, Server};
use crate::text::pattern::matches;

/// The messages that wait for the reply to the running command.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnMessages {
    /// The client whose command is running.
    caller: Option<ConnectionId>,
    waiting: Vec<(ConnectionId, Reply)>,
}

impl Server {
    /// Holds back the messages for this client until [`Server::release_own_messages`].
    #[inline]
    pub(crate) fn hold_own_messages(&mut self, connection: ConnectionId) {
        self.clients.own_messages.caller = Some(connection);
    }

    /// Sends the messages that were held back.
    #[inline]
    pub(crate) fn release_own_messages(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        self.clients.own_messages.caller = None;
        if !self.clients.own_messages.waiting.is_empty() {
            for (connection, message) in std::mem::take(&mut self.clients.own_messages.waiting) {
                self.answer(connection, message, parts, cx);
            }
        }
    }

    /// Delivers a PUBLISH message to the local channel and pattern subscribers; returns the number of deliveries.
    pub(crate) fn deliver_to_subscribers(
        &mut self,
        channel: &Bytes,
        message: &Bytes,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> i64 {
        let push = |parts: &[&[u8]]| Reply::Push(parts.iter().map(Reply::bulk).collect());
        let subscriptions = &self.clients.subscriptions;
        let direct = subscriptions.subscribers(SubscriptionKind::Channel, channel).to_vec();
        let patterns = subscriptions.all(SubscriptionKind::Pattern).filter(|(it, _)| matches(it, channel));
        let patterns: Vec<_> =
            patterns.map(|(pattern, listeners)| (pattern.clone(), listeners.to_vec())).collect();
        let mut count = self.push_to_subscribers(&direct, &push(&[b"message", channel, message]), parts, cx);
        for (pattern, listeners) in patterns {
            count += self.push_to_subscribers(
                &listeners,
                &push(&[b"pmessage", &pattern, channel, message]),
                parts,
                cx,
            );
        }
        count
    }

    /// Delivers an SPUBLISH message to the local shard channel subscribers; returns the number of deliveries.
    pub(crate) fn deliver_to_shard_subscribers(
        &mut self,
        channel: &Bytes,
        message: &Bytes,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> i64 {
        let listeners = self.clients.subscriptions.subscribers(SubscriptionKind::Shard, channel).to_vec();
        let told = Reply::Push([&b"smessage"[..], channel, message].map(Reply::bulk).to_vec());
        self.push_to_subscribers(&listeners, &told, parts, cx)
    }

    /// Sends a push message to these subscribers; returns their number.
    fn push_to_subscribers(
        &mut self,
        listeners: &[ConnectionId],
        message: &Reply,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> i64 {
        for connection in listeners {
            if !self.take_message_room(*connection, message, cx) {
                continue;
            }
            if self.clients.own_messages.caller == Some(*connection)
                && self.has(Change::OwnMessagesFollowReply)
            {
                self.clients.own_messages.waiting.push((*connection, message.clone()));
            } else {
                self.answer(*connection, message.clone(), parts, cx);
            }
        }
        listeners.len() as i64
    }
}
