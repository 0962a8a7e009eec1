//! Sends the replies of nodes. Consecutive replies to an external client travel as one message.
//!
//! A real server also writes all replies to a pipeline at once. One simulation event for each reply would cost more
//! than the command itself.

use rcsim_devices::{ConnId, End};
use rcsim_protocol::Reply;

use super::Io;
use crate::event::Schedule;
use crate::payload::Payload;

/// Consecutive replies to one connection that have not been sent yet.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplyBatch {
    /// The connection that the replies are for; `None` while the batch is empty.
    conn: Option<ConnId>,
    replies: Vec<Reply>,
}

impl Io {
    /// Sends a node's reply. Replies to an external client are batched until [`Io::flush_replies`] is called.
    #[inline]
    pub(crate) fn send_reply(&mut self, conn: ConnId, reply: Reply, schedule: &mut Schedule) {
        let reply = if self.requests.is_empty() {
            Some(reply)
        } else {
            self.requests.pass_reply(conn, reply, schedule)
        };
        let Some(reply) = reply else { return };
        if self.reply_batch.conn != Some(conn) {
            self.flush_replies(schedule);
            if !self.is_from_external_client(conn) {
                return self.send(conn, End::Acceptor, Payload::Reply(reply), schedule);
            }
            self.reply_batch.conn = Some(conn);
        }
        self.reply_batch.replies.push(reply);
    }

    /// Sends the batched replies. To keep the order, call this before any other effect of a node and after the last.
    #[inline]
    pub(crate) fn flush_replies(&mut self, schedule: &mut Schedule) {
        if let Some(conn) = self.reply_batch.conn {
            self.send_reply_batch(conn, schedule);
        }
    }

    #[inline(never)]
    fn send_reply_batch(&mut self, conn: ConnId, schedule: &mut Schedule) {
        self.reply_batch.conn = None;
        let replies = self.reply_batch.replies.drain(..).collect();
        self.send(conn, End::Acceptor, Payload::Replies(replies), schedule);
    }

    /// Whether a client outside the simulation opened this connection.
    #[inline]
    pub(crate) fn is_from_external_client(&self, conn: ConnId) -> bool {
        self.directory.has_external_clients()
            && self
                .network
                .host_of(conn, End::Opener)
                .is_some_and(|host| self.directory.is_external_client(host))
    }
}
