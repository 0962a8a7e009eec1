//! CLIENT UNBLOCK: ends another client's blocking command, as if it had timed out or with an error.

use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::input::ConnectionId;
use crate::server::clients::{AckPurpose, Blocked};
use crate::server::{LowerParts, Server};
use crate::text::arguments::{ReplyResult, required_integer, subcommand_syntax_error};

impl Server {
    pub(crate) fn client_unblock(
        &mut self,
        command: &Command,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        let with_error = match command.len() {
            3 => false,
            4 if command.is(3, "timeout") => false,
            4 if command.is(3, "error") => true,
            4 => return Err(Reply::err("CLIENT UNBLOCK reason should be TIMEOUT or ERROR")),
            _ => return Err(subcommand_syntax_error(command, "CLIENT")),
        };
        let id = required_integer(command, 2)?;
        let found = self.clients.sessions().find(|(_, session)| session.id as i64 == id);
        let Some((connection, Some(blocked))) =
            found.map(|(connection, session)| (connection, session.blocked))
        else {
            return Ok(Reply::Integer(0));
        };
        let error = with_error.then(|| Reply::error("UNBLOCKED client unblocked via CLIENT UNBLOCK"));
        Ok(Reply::Integer(self.abort_wait(connection, blocked, error, parts, cx).into()))
    }

    /// Ends a client's wait for keys, WAIT or WAITAOF. Returns `false` for other waits, which cannot be unblocked.
    fn abort_wait(
        &mut self,
        connection: ConnectionId,
        blocked: Blocked,
        error: Option<Reply>,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> bool {
        match blocked {
            Blocked::ForKeys => self.abort_key_wait(connection, error, parts, cx),
            Blocked::ForAcks(wait) if wait.purpose != AckPurpose::Command => {
                let acknowledged = self.count_acks(&wait, parts.data).reply();
                self.answer(connection, error.unwrap_or(acknowledged), parts, cx);
                self.clients.stop_waiting_for_acks(connection);
            }
            _ => return false,
        }
        true
    }
}
