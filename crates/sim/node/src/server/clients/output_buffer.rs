//! `client-output-buffer-limit` for the classes `normal` and `pubsub`. A monitor is a normal client. Rules: CM-40.
//!
//! A buffer has two parts: the bytes that the socket of a real client or an application has not accepted yet, and the
//! replies since the server last wrote to its sockets. A simulated client reads at once, so it has only the second part.

use rcsim_protocol::settings::OutputLimit;
use rcsim_protocol::{Reply, RespVersion, Settings};

use super::Session;
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::data::room::reply_footprint;
use crate::effect::{ClientOutput, Effect};
use crate::input::ConnectionId;
use crate::server::{LowerParts, Server};

/// A real server reads this many bytes of a pipeline, and then writes the replies.
const READ_BYTES: u64 = 16 * 1024;
/// The first bytes of the replies are in a fixed buffer, which does not count towards the limit.
const FIXED_BYTES: u64 = 16 * 1024;

/// The size of a client's output buffer.
#[derive(Clone, Debug, Default)]
pub(crate) struct OutputBuffer {
    /// The bytes that the client's socket has not accepted yet.
    unsent: u64,
    is_of_real_client: bool,
    /// The bytes of the replies since `written_at`.
    fresh: u64,
    /// The time in ms and the node's count of input bytes at which all earlier replies count as written.
    written_at: (i64, u64),
    over_soft_limit_since_s: Option<i64>,
    /// The buffer has exceeded its limit, so the client gets no more replies.
    has_overflowed: bool,
}

impl OutputBuffer {
    /// The unsent bytes, as `omem` in CLIENT LIST.
    pub(crate) fn unsent(&self) -> u64 {
        self.unsent
    }

    fn add(&mut self, bytes: u64, now_ms: i64, input_bytes: u64) {
        if now_ms != self.written_at.0 || input_bytes.abs_diff(self.written_at.1) >= READ_BYTES {
            (self.fresh, self.written_at) = (0, (now_ms, input_bytes));
        }
        self.fresh += bytes;
    }

    fn overflows(&mut self, limit: OutputLimit, now_s: i64) -> bool {
        let size = (self.unsent() + self.fresh).saturating_sub(FIXED_BYTES);
        let is_over = |limit| limit > 0 && size >= limit;
        self.over_soft_limit_since_s =
            is_over(limit.soft).then(|| self.over_soft_limit_since_s.unwrap_or(now_s));
        let is_late = self.over_soft_limit_since_s.is_some_and(|since| now_s - since > limit.soft_seconds);
        self.has_overflowed |= is_over(limit.hard) || is_late;
        self.has_overflowed
    }
}

impl Session {
    /// The output buffer limit for the client's class (`normal` or `pubsub`); `None` if it is unlimited.
    #[inline]
    pub(super) fn output_limit(&self, settings: &Settings) -> Option<OutputLimit> {
        let limits = &settings.client_output_buffer_limit;
        let limit = if self.subscribed.is_empty() { &limits.normal } else { &limits.pubsub };
        (limit.hard > 0 || limit.soft > 0).then_some(*limit)
    }
}

impl Server {
    /// Whether a client is a program outside of the simulation.
    #[cfg_attr(target_family = "wasm", allow(dead_code, reason = "a web page runs no scripts"))]
    pub(in crate::server) fn is_real_client(&self, connection: ConnectionId) -> bool {
        self.clients.session(connection).is_some_and(|session| session.output.is_of_real_client)
    }

    /// Records the bytes that a real client's socket has not accepted yet. Returns true if they exceed the client's
    /// output buffer limit, so that the caller must close the connection.
    pub(crate) fn note_unsent_to_client(
        &mut self,
        connection: ConnectionId,
        bytes: u64,
        data: &Data,
        clock: Clock,
    ) -> bool {
        let now_s = clock.cached_s();
        let is_replica = data.replication().is_attached(connection);
        let Some(session) = self.clients.session_mut(connection) else { return false };
        (session.output.unsent, session.output.fresh, session.output.is_of_real_client) = (bytes, 0, true);
        let limit = if is_replica { None } else { session.output_limit(&self.settings) };
        session.output.overflows(limit.unwrap_or_default(), now_s)
    }

    pub(crate) fn note_unsent_to_application(&mut self, connection: ConnectionId, bytes: u64) {
        let Some(session) = self.clients.session_mut(connection) else { return };
        (session.output.unsent, session.output.fresh) = (bytes, 0);
        if session.output_limit(&self.settings).is_none_or(|limit| bytes < limit.soft) {
            session.output.over_soft_limit_since_s = None;
        }
    }

    /// Whether a client waits for the reply to a command, so that its further commands are only queued.
    pub(crate) fn is_client_blocked(&self, connection: ConnectionId) -> bool {
        self.clients.session(connection).is_some_and(|session| session.blocked.is_some())
    }

    /// Sends a reply, unless that would exceed the client's output buffer limit: then the client is marked for closing.
    #[inline(never)]
    pub(crate) fn send_reply(&mut self, connection: ConnectionId, reply: Reply, cx: &mut Context<'_>) {
        let clock = cx.clock;
        let input_bytes = self.stats.input_bytes;
        let Some(session) = self.clients.session_mut(connection) else { return };
        if let Some(limit) = session.output_limit(&self.settings) {
            if session.output.has_overflowed {
                return;
            }
            let version = if session.protocol == 3 { RespVersion::Resp3 } else { RespVersion::Resp2 };
            session.output.add(reply.resp_len(version), clock.cached_ms, input_bytes);
            if session.output.overflows(limit, clock.cached_s()) {
                // The client cannot be closed here: the caller may be inside a transaction, or iterating over
                // subscribers.
                session.is_closing = true;
                self.clients.overflowed.push(connection);
                return cx.effects.discard_replies(connection);
            }
        }
        cx.effects.post(Effect::Client(connection, ClientOutput::Reply(reply)));
    }

    /// Counts one copy of a message. If a served cluster has no memory for it, the client's output buffer overflows.
    pub(in crate::server) fn take_message_room(
        &mut self,
        connection: ConnectionId,
        message: &Reply,
        cx: &mut Context<'_>,
    ) -> bool {
        let Some(room) = cx.registry.served_mut().as_mut().and_then(|served| served.room.as_mut()) else {
            return true;
        };
        let is_open = self.clients.session(connection).is_some_and(|it| !it.output.has_overflowed);
        let left = room.messages - reply_footprint(message).cast_signed();
        let fits = is_open && left >= 0;
        match fits {
            true => room.messages = left,
            false => self.overflow_output(connection),
        }
        fits
    }

    /// Closes a client at the end of the turn, as if it had exceeded its limit.
    pub(in crate::server) fn overflow_output(&mut self, connection: ConnectionId) {
        if let Some(session) = self.clients.session_mut(connection).filter(|it| !it.output.has_overflowed) {
            (session.output.has_overflowed, session.is_closing) = (true, true);
            self.clients.overflowed.push(connection);
        }
    }

    /// Closes the clients whose output buffers have overflowed in this turn.
    pub(crate) fn drop_overflowed_clients(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        for connection in std::mem::take(&mut self.clients.overflowed) {
            if self.clients.session(connection).is_some() {
                self.drop_client(connection, parts, cx);
            }
        }
    }
}
