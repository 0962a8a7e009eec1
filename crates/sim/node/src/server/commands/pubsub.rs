//! SUBSCRIBE, UNSUBSCRIBE, their pattern and shard forms, and PUBSUB.
//!
//! Channel names are listed in alphabetical order, where Redis uses hash table order. Rules: CM-29, PK-20, RD-6, MF-11.

use rcsim_protocol::{Command, Reply, SlotSet};

use crate::context::Context;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;
use crate::server::clients::SubscriptionKind;
use crate::server::{LowerParts, Server};
use crate::text::arguments::{ReplyResult, subcommand_syntax_error};
use crate::text::pattern::matches;

pub(crate) const HELP: &[&str] = &[
    "PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "CHANNELS [<pattern>]",
    "    The channels that have a subscriber on this node; a pattern narrows the list.",
    "NUMPAT",
    "    How many different patterns PSUBSCRIBE has registered here.",
    "NUMSUB [<channel> ...]",
    "    Each of these channels with its SUBSCRIBE count on this node.",
    "SHARDCHANNELS [<pattern>]",
    "    Like CHANNELS, for SSUBSCRIBE.",
    "SHARDNUMSUB [<shardchannel> ...]",
    "    Like NUMSUB, for SSUBSCRIBE.",
];

impl SubscriptionKind {
    const fn subscribe_reply_name(self) -> &'static str {
        match self {
            SubscriptionKind::Channel => "subscribe",
            SubscriptionKind::Pattern => "psubscribe",
            SubscriptionKind::Shard => "ssubscribe",
        }
    }

    const fn unsubscribe_reply_name(self) -> &'static str {
        match self {
            SubscriptionKind::Channel => "unsubscribe",
            SubscriptionKind::Pattern => "punsubscribe",
            SubscriptionKind::Shard => "sunsubscribe",
        }
    }
}

impl Server {
    /// SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE: each name gets its own confirmation. SSUBSCRIBE is refused inside EXEC.
    pub(crate) fn subscribe(
        &mut self,
        connection: ConnectionId,
        topic: SubscriptionKind,
        command: &Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        if topic == SubscriptionKind::Shard && self.is_in_exec_or_script() {
            return Some(Reply::err("SSUBSCRIBE isn't allowed for a DENY BLOCKING client"));
        }
        for name in command.words().skip(1) {
            let name = Bytes::from(name);
            let session = self.clients.session_mut(connection)?;
            if session.subscribed.insert(topic, &name) {
                self.clients.subscriptions.insert(topic, &name, connection);
            }
            self.confirm_subscription_change(
                connection,
                topic,
                topic.subscribe_reply_name(),
                Reply::bulk(&name),
                parts,
                cx,
            );
        }
        None
    }

    /// UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE. Without arguments, ends all subscriptions of that kind.
    pub(crate) fn unsubscribe(
        &mut self,
        connection: ConnectionId,
        topic: SubscriptionKind,
        command: &Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let names: Vec<Bytes> = match command.len() {
            1 => self.clients.session(connection)?.subscribed.to(topic).iter().cloned().collect(),
            _ => command.words().skip(1).map(Bytes::from).collect(),
        };
        if names.is_empty() {
            self.confirm_subscription_change(
                connection,
                topic,
                topic.unsubscribe_reply_name(),
                Reply::Null,
                parts,
                cx,
            );
        }
        for name in names {
            self.clients.unsubscribe(connection, topic, &name);
            self.confirm_subscription_change(
                connection,
                topic,
                topic.unsubscribe_reply_name(),
                Reply::bulk(&name),
                parts,
                cx,
            );
        }
        None
    }

    fn confirm_subscription_change(
        &mut self,
        connection: ConnectionId,
        topic: SubscriptionKind,
        what: &'static str,
        name: Reply,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let session = self.clients.session(connection);
        let count = session.map_or(0, |session| session.subscribed.count(topic));
        let reply = Reply::Push(vec![Reply::bulk(what), name, Reply::Integer(count as i64)]);
        self.answer(connection, reply, parts, cx);
    }

    /// Ends the subscriptions to shard channels in slots that have left this shard, and notifies the subscribers.
    #[cold]
    pub(crate) fn unsubscribe_from_lost_slots(
        &mut self,
        lost: SlotSet,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        for (channel, listeners) in self.clients.subscriptions.shard_channels_in_slots(&lost) {
            for connection in listeners {
                self.clients.unsubscribe(connection, SubscriptionKind::Shard, &channel);
                let name = Reply::bulk(&channel);
                self.confirm_subscription_change(
                    connection,
                    SubscriptionKind::Shard,
                    SubscriptionKind::Shard.unsubscribe_reply_name(),
                    name,
                    parts,
                    cx,
                );
            }
        }
    }

    pub(crate) fn pubsub_numpat(&self) -> ReplyResult {
        Ok(Reply::Integer(self.clients.subscriptions.all(SubscriptionKind::Pattern).len() as i64))
    }

    pub(crate) fn list_channels(&self, topic: SubscriptionKind, command: &Command) -> ReplyResult {
        if command.len() > 3 {
            return Err(subcommand_syntax_error(command, "PUBSUB"));
        }
        let all = self.clients.subscriptions.all(topic).map(|(name, _)| name);
        let wanted = all.filter(|name| command.word(2).is_none_or(|pattern| matches(pattern, name)));
        Ok(Reply::Array(wanted.map(Reply::bulk).collect()))
    }

    pub(crate) fn count_subscribers(&self, topic: SubscriptionKind, command: &Command) -> Reply {
        let count = |name| Reply::Integer(self.clients.subscriptions.subscribers(topic, name).len() as i64);
        Reply::Array(command.words().skip(2).flat_map(|name| [Reply::bulk(name), count(name)]).collect())
    }
}
