//! Authentication on a new connection.

use rcsim_observe::OperationOutcome;
use rcsim_protocol::Reply;

use super::{Client, ClientContext};
use crate::exchange::{ClientEffect, ClientEffects};
use crate::pool::PendingRequest;

impl Client {
    /// Handles the reply to the password.
    pub(super) fn authenticated(
        &mut self,
        conn: u32,
        reply: &Reply,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        match reply {
            Reply::Error(text) => self.authentication_failed(conn, text, turn),
            _ => self.pool.opened(conn, turn.now_ns, turn.effects),
        }
    }

    /// Handles a refused password: the commands that waited for the connection were not sent, and fail with the
    /// node's error.
    fn authentication_failed(
        &mut self,
        conn: u32,
        why: &str,
        turn: &mut ClientContext<'_, impl ClientEffects>,
    ) {
        turn.effects.push(ClientEffect::Close { conn });
        let Some(lost) = self.pool.remove(conn) else { return };
        self.failure(turn.now_ns);
        let mut before = None;
        for request in lost.requests {
            match request {
                PendingRequest::Map => self.map_failed(why, turn.now_ns),
                PendingRequest::Operation(number) if before != Some(number) => {
                    before = Some(number);
                    self.finish(number, OperationOutcome::Failed(why.into()), turn);
                }
                PendingRequest::Operation(_) | PendingRequest::AuthCommand | PendingRequest::Prefix => (),
            }
        }
    }
}
