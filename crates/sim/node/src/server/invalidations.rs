//! Sends invalidations for client-side caching: as a RESP3 push, or as a pub/sub message to a redirect client.
//!
//! Rules: CM-35. A client gets the invalidations for its own writes after the reply to its command, and all others at
//! once.

use std::collections::BTreeSet;

use rcsim_protocol::Reply;

use crate::command_table::flags::Flags;
use crate::context::Context;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;
use crate::server::tracking::Invalidation;
use crate::server::{LowerParts, SentCommand, Server};

/// The pub/sub channel on which a RESP2 client gets invalidations.
const CHANNEL: &str = "__redis__:invalidate";

impl Invalidation {
    fn reply(self) -> Reply {
        match self {
            Invalidation::Keys(keys) => Reply::Array(keys.iter().map(Reply::bulk).collect()),
            Invalidation::All => Reply::Null,
        }
    }
}

impl Server {
    /// Records the keys of a read command for a client that has tracking on. Inside a script, the script's declared
    /// keys are recorded instead.
    #[inline]
    pub(super) fn track_keys_if_read(&mut self, sent: SentCommand<'_>) {
        if self.tracking.clients > 0
            && sent.declaration.flags.any(Flags::READONLY)
            && !sent.declaration.flags.any(Flags::SCRIPTING)
        {
            self.track_read_keys(sent);
        }
    }

    fn track_read_keys(&mut self, sent: SentCommand<'_>) {
        let Some(session) = self.clients.session(sent.connection) else { return };
        if !session.tracking.as_ref().is_some_and(|tracking| tracking.remembers()) {
            return;
        }
        let client = session.id;
        if self.scripts.protocol().is_some() {
            for key in self.tracking.script_keys.clone() {
                self.tracking.remember(&key, client);
            }
        } else {
            sent.declaration.keys.of(sent.command).for_each(|key| self.tracking.remember(key, client));
        }
    }

    /// Stores the declared keys of a script that starts, for client tracking.
    pub(super) fn note_script_keys<'a>(&mut self, keys: impl Iterator<Item = &'a [u8]>) {
        if self.tracking.clients > 0 {
            self.tracking.script_keys = keys.map(Bytes::from).collect();
        }
    }

    /// Resets CLIENT CACHING, which applies to only one command or transaction.
    #[inline]
    pub(super) fn reset_client_caching_flag(&mut self, connection: ConnectionId, name: &str) {
        if self.tracking.clients > 0
            && !name.starts_with("client|")
            && let Some(session) = self.clients.session_mut(connection)
            && session.transaction.is_none()
            && let Some(tracking) = &mut session.tracking
        {
            tracking.is_next_chosen = false;
        }
    }

    /// Invalidates a changed key in all tracking clients. `author` is the client whose command changed it.
    pub(super) fn invalidate_key(
        &mut self,
        key: &Bytes,
        author: Option<ConnectionId>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if self.tracking.clients == 0 {
            return;
        }
        self.tracking.queue_for_matching_prefixes(key, author);
        let readers = self.tracking.forget(key);
        self.invalidate_key_for_readers(readers, key, author, parts, cx);
    }

    fn invalidate_key_for_readers(
        &mut self,
        readers: BTreeSet<u64>,
        key: &Bytes,
        author: Option<ConnectionId>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        for client in readers {
            let Some(connection) = self.clients.find_by_client_id(client) else { continue };
            let session = self.clients.session(connection);
            let Some(tracking) = session.and_then(|session| session.tracking.as_ref()) else { continue };
            let is_author = Some(connection) == author;
            if tracking.mode.broadcasts || (is_author && tracking.mode.spares_own) {
                continue;
            }
            let told = Invalidation::Keys(vec![Bytes::clone(key)]);
            if is_author {
                self.tracking.pending.push(told);
            } else {
                self.send_invalidation(connection, told, parts, cx);
            }
        }
    }

    /// Invalidates all keys in all tracking clients, after a flush.
    pub(super) fn invalidate_all(
        &mut self,
        author: Option<ConnectionId>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if self.tracking.clients == 0 {
            return;
        }
        self.tracking.forget_all();
        let sessions = self.clients.sessions().filter(|(_, session)| session.tracking.is_some());
        for connection in sessions.map(|(connection, _)| connection).collect::<Vec<_>>() {
            if Some(connection) == author {
                self.tracking.pending.push(Invalidation::All);
            } else {
                self.send_invalidation(connection, Invalidation::All, parts, cx);
            }
        }
    }

    /// Sends a client the invalidations for its own writes, after the reply to its command.
    #[inline]
    pub(crate) fn send_own_invalidations(
        &mut self,
        connection: ConnectionId,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        if !self.tracking.pending.is_empty() {
            for told in std::mem::take(&mut self.tracking.pending) {
                self.send_invalidation(connection, told, parts, cx);
            }
        }
    }

    /// Sends the invalidations of this turn to the clients in BCAST mode, as a batch.
    #[inline]
    pub(crate) fn broadcast_invalidations(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        if self.tracking.clients > 0 {
            self.broadcast_to_trackers(parts, cx);
        }
    }

    #[inline(never)]
    fn broadcast_to_trackers(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        let Server { clients, tracking, .. } = self;
        let spares_own = |connection| {
            let tracking = clients.session(connection).and_then(|session| session.tracking.as_ref());
            tracking.is_some_and(|tracking| tracking.mode.spares_own)
        };
        for (connection, keys) in tracking.take_broadcasts(spares_own) {
            self.send_invalidation(connection, Invalidation::Keys(keys), parts, cx);
        }
    }

    /// Invalidates random tracked keys while there are more than `tracking-table-max-keys`.
    #[inline]
    pub(crate) fn limit_tracked_keys(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        /// The maximum number of tracked keys that are evicted per command.
        const AT_ONCE: usize = 100;
        if self.tracking.clients == 0 || self.settings.tracking_table_max_keys == 0 {
            return;
        }
        let most = self.settings.tracking_table_max_keys;
        for _ in 0..AT_ONCE {
            let [keys, ..] = self.tracking.sizes();
            if keys as u64 <= most {
                return;
            }
            let place = cx.chance.below(keys as u32) as usize;
            let key = self.tracking.key_at(place).expect("the index is below the number of keys");
            let readers = self.tracking.forget(&key);
            self.invalidate_key_for_readers(readers, &key, None, parts, cx);
        }
    }

    /// Sends an invalidation to a client, or to its redirect client.
    fn send_invalidation(
        &mut self,
        connection: ConnectionId,
        told: Invalidation,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let Some(session) = self.clients.session(connection) else { return };
        let Some(tracking) = &session.tracking else { return };
        let redirect = tracking.redirect;
        let speaks_resp3 = session.protocol > 2;
        let mut receiver = connection;
        if redirect != 0 {
            match self.clients.find_by_client_id(redirect) {
                Some(other) => receiver = other,
                None => return self.report_broken_redirect(connection, redirect, speaks_resp3, parts, cx),
            }
        }
        let Some(session) = self.clients.session(receiver) else { return };
        let message = if session.protocol > 2 {
            vec![Reply::bulk("invalidate"), told.reply()]
        } else if redirect != 0 && !session.subscribed.is_empty() {
            vec![Reply::bulk("message"), Reply::bulk(CHANNEL), told.reply()]
        } else {
            return;
        };
        self.answer(receiver, Reply::Push(message), parts, cx);
    }

    fn report_broken_redirect(
        &mut self,
        connection: ConnectionId,
        redirect: u64,
        speaks_resp3: bool,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let session = self.clients.session_mut(connection);
        if let Some(tracking) = session.and_then(|session| session.tracking.as_mut()) {
            tracking.is_redirect_broken = true;
        }
        if speaks_resp3 {
            let message = vec![Reply::bulk("tracking-redir-broken"), Reply::Integer(redirect as i64)];
            self.answer(connection, Reply::Push(message), parts, cx);
        }
    }
}
