//! CLIENT LIST and CLIENT INFO: a line for each connection.
//!
//! The fields are those of the version, in their order. Memory and traffic are not modelled: their fields are 0, except
//! for `omem` of a real client. `fd` is the number of the connection.

use rcsim_protocol::{Change, Command, Reply};

use super::Class;
use crate::cluster::Cluster;
use crate::context::Context;
use crate::data::Data;
use crate::input::ConnectionId;
use crate::server::clients::{Session, SubscriptionKind};
use crate::server::{LowerParts, Server};
use crate::text::arguments::{ReplyResult, integer, syntax_error};

/// The selection of the clients that CLIENT LIST shows.
type Selection<'a> = Box<dyn Fn(ConnectionId, &Session) -> bool + 'a>;

impl Server {
    pub(crate) fn client_info(
        &self,
        connection: ConnectionId,
        parts: &LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let session = self.clients.session(connection)?;
        Some(Reply::verbatim(self.format_client_line(connection, session, parts, cx) + "\n"))
    }

    pub(crate) fn client_list(
        &self,
        caller: ConnectionId,
        command: &Command,
        parts: &LowerParts<'_>,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        let wanted: Selection<'_> = match command.len() {
            2 => Box::new(|_, _| true),
            4.. if self.has(Change::ClientFiltersAreShared) => {
                let filter = self.parse_client_filter(command, false)?;
                let found = self.find_clients(
                    &filter,
                    caller,
                    &self.local_address(parts.cluster, cx),
                    parts.data,
                    cx.clock,
                );
                Box::new(move |connection, _| found.contains(&connection))
            }
            4 if command.is(2, "type") => {
                let class = Class::parse(command, 3, self.version())?;
                Box::new(move |connection, session| {
                    self.classify_client(connection, session, parts.data) == class
                })
            }
            4.. if command.is(2, "id") => {
                let ids: Option<Vec<i64>> = (3..command.len()).map(|index| integer(command, index)).collect();
                let ids = ids.ok_or_else(|| Reply::err("Invalid client ID"))?;
                Box::new(move |_, session| ids.contains(&(session.id as i64)))
            }
            _ => return Err(syntax_error()),
        };
        let listed = self.clients.sessions().filter(|(connection, session)| wanted(*connection, session));
        let lines = listed
            .map(|(connection, session)| self.format_client_line(connection, session, parts, cx) + "\n");
        Ok(Reply::verbatim(lines.collect::<String>()))
    }

    /// A client's type for CLIENT LIST and CLIENT KILL: normal, replica or pubsub.
    pub(super) fn classify_client(&self, connection: ConnectionId, session: &Session, data: &Data) -> Class {
        if data.replication().is_attached(connection) {
            Class::Replica
        } else if session.subscribed.is_empty() {
            Class::Normal
        } else {
            Class::Pubsub
        }
    }

    pub(in crate::server) fn format_client_line(
        &self,
        connection: ConnectionId,
        session: &Session,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> String {
        let seconds = |since: i64| (cx.clock.cached_ms - since) / 1000;
        let listens = |topic| session.subscribed.to(topic).len();
        let queued = session.transaction.as_ref().map_or(-1, |queue| queue.queued().len() as i64);
        let claims = &session.claims;
        let [library, library_version] = &claims.library;
        let with = |change, text: String| self.version().has(change).then_some(text);
        let fields = [
            Some(format!(
                "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={}",
                session.id,
                session.remote,
                self.local_address(parts.cluster, cx),
                connection.0,
                session.name,
                seconds(session.opened_ms),
                seconds(session.last_ms),
                self.format_client_flags(connection, session, parts.data),
            )),
            with(Change::ClientsTellAbilities, format!("capa={}", if claims.follows { "r" } else { "" })),
            Some(format!(
                "db={} sub={} psub={} ssub={} multi={queued}",
                session.database,
                listens(SubscriptionKind::Channel),
                listens(SubscriptionKind::Pattern),
                listens(SubscriptionKind::Shard),
            )),
            with(Change::ClientsShowWatches, format!("watch={}", session.watched.len())),
            Some(format!(
                "qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem={} tot-mem=0 events=r cmd={} \
                 user={} redir={} resp={}",
                session.output.unsent(),
                session.last_command,
                String::from_utf8_lossy(session.user()),
                session.redirect(),
                session.protocol,
            )),
            with(Change::LibrariesAreNamed, format!("lib-name={library} lib-ver={library_version}")),
            with(Change::ClientsShowThread, "io-thread=0".to_owned()),
            with(Change::ClientsShowTraffic, "tot-net-in=0 tot-net-out=0 tot-cmds=0".to_owned()),
        ];
        fields.into_iter().flatten().collect::<Vec<_>>().join(" ")
    }

    /// The node's own `ip:port`, as `laddr` shows it.
    pub(super) fn local_address(&self, cluster: &Cluster, cx: &Context<'_>) -> String {
        format!("{}:{}", cx.registry.address_of(cluster.address(cluster.me())).ip_text(), self.settings.port)
    }

    pub(super) fn format_client_flags(
        &self,
        connection: ConnectionId,
        session: &Session,
        data: &Data,
    ) -> String {
        let class = self.classify_client(connection, session, data);
        let tracking = session.tracking.as_ref();
        let letters = [
            ('O', self.clients.monitors().contains(&connection)),
            ('S', class == Class::Replica),
            ('P', class == Class::Pubsub),
            ('x', session.transaction.is_some()),
            ('b', session.blocked.is_some()),
            ('t', tracking.is_some()),
            ('R', tracking.is_some_and(|tracking| tracking.is_redirect_broken)),
            ('B', tracking.is_some_and(|tracking| tracking.mode.broadcasts)),
            ('d', self.has_watched_key_changed(&session.watched, data)),
            ('r', session.read_only),
            ('e', session.is_kept),
            ('T', session.leaves_untouched),
            ('I', session.is_import_source),
        ];
        let flags: String = letters.into_iter().filter(|(_, set)| *set).map(|(letter, _)| letter).collect();
        if flags.is_empty() { "N".to_owned() } else { flags }
    }
}
