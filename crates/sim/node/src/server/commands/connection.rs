//! Small commands: PING, TIME, LOLWUT, SELECT, READONLY, READWRITE and ASKING; also REPLCONF and PSYNC, which turn a
//! client into a replica.
//!
//! Rules: CM-3, RD-14, RD-20.

use std::net::IpAddr;

use rcsim_protocol::{Change, Command, Reply};

use crate::data::Data;
use crate::data::databases::{can_have_databases, configured_databases};
use crate::data::keyspace::DatabaseId;
use crate::input::ConnectionId;
use crate::server::Server;
use crate::server::acl::Selection;
use crate::server::clients::Session;
use crate::text::arguments::{ReplyResult, required_integer, wrong_arity};

impl Server {
    /// LOLWUT: only the line with the version, which is all that 7.0 prints. Other versions draw a picture above it.
    pub(crate) fn lolwut_command(&self, command: &Command) -> ReplyResult {
        if command.len() >= 3 && command.is(1, "version") {
            required_integer(command, 2)?;
        }
        let name = if self.version().has(Change::TextsSayValkey) { "Valkey" } else { "Redis" };
        Ok(Reply::verbatim(format!("{name} ver. {}\n", self.version().numbers().0)))
    }

    /// PING: a subscribed RESP2 client gets the reply as an array, like a pub/sub message.
    pub(crate) fn ping_command(&self, connection: ConnectionId, command: &Command) -> Option<Reply> {
        let session = self.clients.session(connection)?;
        let listens = !session.subscribed.is_empty() && session.protocol == 2;
        Some(match (command.word(1), command.len()) {
            (_, 3..) => wrong_arity("ping"),
            (message, _) if listens => {
                Reply::Array(vec![Reply::bulk("pong"), Reply::bulk(message.unwrap_or_default())])
            }
            (None, _) => Reply::simple("PONG"),
            (Some(message), _) => Reply::bulk(message),
        })
    }

    pub(crate) fn select_command(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &Data,
    ) -> Option<Reply> {
        if let Some(database) = data.selected_by(command) {
            return self.update_session(connection, |session| session.database = database);
        }
        Some(match required_integer(command, 1).map(i32::try_from) {
            Err(error) => error,
            Ok(Ok(_)) if can_have_databases(&self.settings, self.version()) => {
                Reply::err("DB index is out of range")
            }
            Ok(Ok(_)) => Reply::err("SELECT is not allowed in cluster mode"),
            Ok(Err(_)) => Reply::err(format_args!(
                "value is out of range, value must between {} and {}",
                i32::MIN,
                i32::MAX
            )),
        })
    }

    /// The server's mode, as HELLO and INFO show it.
    pub(super) fn mode_name(&self) -> &'static str {
        if self.settings.cluster_enabled { "cluster" } else { "standalone" }
    }

    /// A selected database, as the ACL needs to know it.
    #[inline]
    pub(in crate::server) fn selection(&self, database: DatabaseId) -> Selection {
        Selection { database, count: configured_databases(&self.settings) }
    }

    pub(crate) fn readonly_command(&mut self, connection: ConnectionId) -> Option<Reply> {
        self.update_session(connection, |session| session.read_only = true)
    }

    pub(crate) fn readwrite_command(&mut self, connection: ConnectionId) -> Option<Reply> {
        self.update_session(connection, |session| session.read_only = false)
    }

    pub(crate) fn asking_command(&mut self, connection: ConnectionId) -> Option<Reply> {
        self.update_session(connection, |session| session.asking = true)
    }

    /// The IP address from which a client has connected.
    pub(crate) fn ip_of_client(&self, connection: ConnectionId) -> Option<IpAddr> {
        self.clients.ip(connection)
    }

    fn update_session(&mut self, connection: ConnectionId, set: impl FnOnce(&mut Session)) -> Option<Reply> {
        self.clients.session_mut(connection).map(set);
        Some(Reply::ok())
    }
}

/// The reply to TIME: whole seconds and microseconds. Simulated clocks count milliseconds.
pub(crate) fn time_reply(now_ms: i64) -> Reply {
    let parts = [now_ms.div_euclid(1000), now_ms.rem_euclid(1000) * 1000];
    Reply::Array(parts.into_iter().map(|part| Reply::bulk(part.to_string())).collect())
}
