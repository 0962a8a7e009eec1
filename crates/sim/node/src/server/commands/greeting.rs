//! AUTH, HELLO, RESET and QUIT, and the entries of ACL LOG.
//!
//! Replies are values here, so the RESP version only decides how the gateway encodes them. Texts were compared with a
//! running 7.0.15.

use rcsim_protocol::{Change, Command, Reply};

use crate::context::Context;
use crate::data::Data;
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::input::ConnectionId;
use crate::server::acl::DEFAULT;
use crate::server::acl::denial::Denial;
use crate::server::acl::log::Refusal;
use crate::server::clients::ReplyMode;
use crate::server::{LowerParts, SentCommand, Server};
use crate::text::arguments::{argument_for_error, integer, syntax_error, word};

impl Server {
    pub(crate) fn auth_command(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        parts: &LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let checked = match command.len() {
            2 if self.acl.has_no_password() => Err(Reply::err(
                "AUTH <password> called without any password configured for the default user. Are you sure your \
                 configuration is correct?",
            )),
            2 => self.authenticate(connection, DEFAULT, word(command, 1), parts, cx),
            3 => self.authenticate(connection, word(command, 1), word(command, 2), parts, cx),
            _ => Err(syntax_error()),
        };
        Some(checked.map_or_else(|error| error, |()| Reply::ok()))
    }

    /// HELLO: sets the RESP version, applies AUTH and SETNAME, and returns the server's properties.
    pub(crate) fn hello_command(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        parts: &LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        Some(self.run_hello(connection, command, parts, cx).unwrap_or_else(|error| error))
    }

    fn run_hello(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        parts: &LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Result<Reply, Reply> {
        let version = match command.len() {
            1 => None,
            _ => Some(
                integer(command, 1)
                    .ok_or_else(|| Reply::err("Protocol version is not an integer or out of range"))?,
            ),
        };
        if version.is_some_and(|version| !(2..=3).contains(&version)) {
            return Err(Reply::error("NOPROTO unsupported protocol version"));
        }
        let mut index = 2;
        while index < command.len() {
            let left = command.len() - index - 1;
            if command.is(index, "auth") && left >= 2 {
                self.authenticate(connection, word(command, index + 1), word(command, index + 2), parts, cx)?;
                index += 3;
            } else if command.is(index, "setname") && left >= 1 {
                self.set_client_name(connection, word(command, index + 1))?;
                index += 2;
            } else {
                let option = argument_for_error(command, index);
                return Err(Reply::err(format_args!("Syntax error in HELLO option '{option}'")));
            }
        }
        if !self.clients.session(connection).is_some_and(|session| session.authenticated) {
            return Err(Reply::Error(
                "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> \
                 <pass> option can be used to authenticate the client and select the RESP protocol version at \
                 the same time"
                    .into(),
            ));
        }
        Ok(self.build_hello_reply(connection, version, parts.data))
    }

    fn build_hello_reply(&mut self, connection: ConnectionId, version: Option<i64>, data: &Data) -> Reply {
        let role = if data.is_replicating() { "replica" } else { "master" };
        let mut protocol = 2;
        let mut id = 0;
        if let Some(session) = self.clients.session_mut(connection) {
            session.protocol = version.unwrap_or(session.protocol);
            (protocol, id) = (session.protocol, session.id as i64);
        }
        let told = [
            ("server", Reply::bulk(self.version().server())),
            ("version", Reply::bulk(self.version().numbers().0)),
            ("proto", Reply::Integer(protocol)),
            ("id", Reply::Integer(id)),
            ("mode", Reply::bulk(self.mode_name())),
            ("role", Reply::bulk(role)),
            ("modules", Reply::Array(Vec::new())),
        ];
        let zone = &self.settings.availability_zone;
        let has_zone = !zone.is_empty() && self.has(Change::ZoneIsReported);
        let told =
            told.into_iter().chain(has_zone.then(|| ("availability_zone", Reply::bulk(zone.as_str()))));
        Reply::Map(told.map(|(name, value)| (Reply::bulk(name), value)).collect())
    }

    fn authenticate(
        &mut self,
        connection: ConnectionId,
        user: &[u8],
        password: &[u8],
        parts: &LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Result<(), Reply> {
        if !self.acl.authenticates(user, password) {
            let session = self.clients.session(connection);
            let object = session.map_or("auth", |session| session.last_command);
            let client = self.client_line_for_acl_log(connection, parts, cx);
            let object = object.as_bytes().into();
            let refusal = Refusal { reason: "auth", context: "toplevel", object, user: user.into(), client };
            self.add_acl_log_entry(refusal, cx);
            let text = "WRONGPASS invalid username-password pair or user is disabled.";
            return Err(Reply::error(text));
        }
        if let Some(session) = self.clients.session_mut(connection) {
            session.authenticated = true;
            session.user = (user != DEFAULT).then(|| user.into());
        }
        Ok(())
    }

    /// Adds an ACL LOG entry for a command that the ACL has denied.
    pub(in crate::server) fn log_acl_denial(
        &mut self,
        sent: SentCommand<'_>,
        denial: &Denial,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) {
        let SentCommand { connection, declaration, .. } = sent;
        let Some(session) = self.clients.session_mut(connection) else { return };
        session.last_command = declaration.name;
        let user = Bytes::from(session.user());
        let context = match () {
            () if self.scripts.protocol().is_some() => "lua",
            () if session.transaction.is_some() || self.transaction.is_some() => "multi",
            () => "toplevel",
        };
        let reason = denial.reason.name();
        let object = Bytes::from(&denial.object[..]);
        let client = self.client_line_for_acl_log(connection, parts, cx);
        self.add_acl_log_entry(Refusal { reason, context, object, user, client }, cx);
    }

    fn client_line_for_acl_log(
        &self,
        connection: ConnectionId,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> String {
        let Some(session) = self.clients.session(connection) else { return String::new() };
        self.format_client_line(connection, session, parts, cx)
    }

    fn add_acl_log_entry(&mut self, refusal: Refusal, cx: &Context<'_>) {
        let now_ms = cx.clock.cached_ms;
        let most = self.settings.acllog_max_len;
        self.acl.log.add(refusal, now_ms, most);
    }

    /// RESET: returns the connection to the state of a new one.
    pub(crate) fn reset_command(&mut self, connection: ConnectionId, data: &mut Data) -> Option<Reply> {
        self.end_transaction(connection, data);
        self.unwatch_all(connection, data);
        self.clients.unsubscribe_from_all(connection);
        self.clients.remove_monitor(connection);
        self.stop_tracking(connection, data);
        let authenticated = self.acl.needs_no_authentication();
        let session = self.clients.session_mut(connection)?;
        (session.read_only, session.asking, session.database) = (false, false, DatabaseId::FIRST);
        (session.protocol, session.replies.mode) = (2, ReplyMode::On);
        (session.authenticated, session.user) = (authenticated, None);
        session.name.clear();
        Some(Reply::simple("RESET"))
    }

    /// QUIT: replies OK, then closes the connection.
    pub(crate) fn quit_command(
        &mut self,
        connection: ConnectionId,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        self.answer(connection, Reply::ok(), parts, cx);
        self.drop_client(connection, parts, cx);
        None
    }
}
