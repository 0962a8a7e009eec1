//! CLIENT KILL: closing the connections that match a filter.

use rcsim_protocol::{Command, Reply};

use super::filter::ClientFilter;
use crate::context::Context;
use crate::input::ConnectionId;
use crate::server::{LowerParts, Server};
use crate::text::arguments::text;

impl Server {
    /// CLIENT KILL. If the calling client matches, it is closed after its reply.
    pub(crate) fn client_kill(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let old_form = command.len() == 3;
        let wanted = if old_form {
            Ok(ClientFilter::for_address(text(command, 2)))
        } else {
            self.parse_client_filter(command, true)
        };
        let wanted = match wanted {
            Ok(wanted) => wanted,
            Err(error) => return Some(error),
        };
        let doomed = self.find_clients(
            &wanted,
            connection,
            &self.local_address(parts.cluster, cx),
            parts.data,
            cx.clock,
        );
        let kills_master = parts
            .data
            .replication()
            .connected_master_address()
            .is_some_and(|address| wanted.matches_master_link(address));
        let reply = match (old_form, doomed.len() + usize::from(kills_master)) {
            (true, 0) => return Some(Reply::err("No such client")),
            (true, _) => Reply::ok(),
            (false, killed) => Reply::Integer(killed as i64),
        };
        if kills_master {
            parts.data.kill_master_link(cx);
        }
        for other in doomed {
            match self.clients.session_mut(connection) {
                Some(session) if other == connection => session.is_closing = true,
                _ => self.drop_client(other, parts, cx),
            }
        }
        Some(reply)
    }
}
