//! Authentication on a new connection.

use rcsim_observe::OperationOutcome;
use rcsim_protocol::Reply;

use super::{Client, ClientContext};
use crate::exchange::{ClientEffect, ClientEffects};
use crate::pool::Request;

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
            _ => self.open(conn, turn),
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
        let Some((peer, requests)) = self.pool.give_up(conn) else { return };
        self.connection_ended(peer, turn);
        for request in requests {
            match request {
                Request::Map => self.map_failed(why, turn.now_ns),
                Request::Operation(ticket) => self.finish(ticket, OperationOutcome::Failed(why.into()), turn),
            }
        }
    }
}
