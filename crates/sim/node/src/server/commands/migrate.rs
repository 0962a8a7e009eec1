//! The start of MIGRATE: blocks the client while `data/migration` sends the keys.

use rcsim_protocol::{Command, Reply};

use crate::context::Context;
use crate::data::Data;
use crate::input::ConnectionId;
use crate::server::Server;
use crate::server::clients::Blocked;

impl Server {
    pub(crate) fn migrate_command(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &mut Data,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        if let Err(answer) = data.begin_migrate(connection, command, cx) {
            return Some(answer);
        }
        if let Some(session) = self.clients.session_mut(connection) {
            session.blocked = Some(Blocked::Migrating);
        }
        None
    }
}
