//! The start and the end of a client connection: accepting a client, closing it, and freeing all its state.
//!
//! Rules: RD-19. A client may also be a replica or the peer of a slot migration, so closing it concerns those parts too.

use std::net::SocketAddr;

use rcsim_protocol::{Change, Reply};

use super::Session;
use crate::cluster::Cluster;
use crate::context::{Clock, Context};
use crate::data::Data;
use crate::effect::{ClientOutput, Effect};
use crate::input::ConnectionId;
use crate::migration::MigrationParts;
use crate::server::commands::info::count_bus_connections;
use crate::server::{LowerParts, Server};

impl Server {
    /// Accepts a client, or rejects it when `maxclients` is reached. Both bus links to each other node count as clients.
    pub(crate) fn accept_client(
        &mut self,
        connection: ConnectionId,
        remote: SocketAddr,
        cluster: &Cluster,
        cx: &mut Context<'_>,
    ) {
        if self.clients.len() as u64 + count_bus_connections(cluster) >= self.settings.maxclients.into() {
            self.stats.rejected_connections += 1;
            let counted =
                if self.settings.cluster_enabled { "clients + cluster connections" } else { "clients" };
            let error = Reply::err(format_args!("max number of {counted} reached"));
            cx.effects.post(Effect::Client(connection, ClientOutput::Reply(error)));
            return cx.effects.post(Effect::Client(connection, ClientOutput::Close));
        }
        self.stats.connections += 1;
        self.open(connection, remote, self.acl.needs_no_authentication(), cx.clock);
    }

    /// Closes a client connection and frees its state.
    pub(crate) fn drop_client(
        &mut self,
        connection: ConnectionId,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        self.clean_up_closed_client(connection, parts, cx);
        cx.effects.post(Effect::Client(connection, ClientOutput::Close));
    }

    /// Frees the state of a client whose connection is closed, and fails a slot migration that used the connection.
    pub(crate) fn clean_up_closed_client(
        &mut self,
        connection: ConnectionId,
        parts: &mut LowerParts<'_>,
        cx: &mut Context<'_>,
    ) {
        let LowerParts { data, cluster, migrations } = parts;
        self.forget_client(connection, data, cx.clock);
        migrations.handle_client_disconnect(
            connection,
            &mut MigrationParts { cluster, data, host: self },
            cx,
        );
    }

    /// Closes clients that have been idle for longer than `timeout` allows. Blocked clients, subscribers and replicas
    /// may be idle.
    #[inline]
    pub(crate) fn close_idle_clients(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        if self.settings.timeout != 0 {
            self.close_clients_beyond_timeout(parts, cx);
        }
    }

    #[inline(never)]
    fn close_clients_beyond_timeout(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        let limit = i64::from(self.settings.timeout);
        let now_s = cx.clock.cached_s();
        let is_idle = |connection: &ConnectionId, session: &Session| {
            let may_be_silent = session.blocked.is_some()
                || !session.subscribed.is_empty()
                || parts.data.replication().has_started_replica_handshake(*connection);
            !may_be_silent && now_s - session.last_ms / 1000 > limit
        };
        let sessions = self.clients.sessions().filter(|(connection, session)| is_idle(connection, session));
        let idle: Vec<ConnectionId> = sessions.map(|(connection, _)| connection).collect();
        for connection in idle {
            self.drop_client(connection, parts, cx);
        }
    }

    /// Disconnects the clients that are blocked on keys or in WAIT, because this node becomes a replica (RD-19).
    pub(crate) fn disconnect_blocked_clients(&mut self, parts: &mut LowerParts<'_>, cx: &mut Context<'_>) {
        // Some versions only redirect the clients whose keys are served elsewhere now (DV-110).
        if self.has(Change::BlockedAreRedirected) {
            return self.redirect_key_waits(parts, cx);
        }
        let for_acks = self.clients.waiting_for_acks().into_iter().map(|(connection, _)| connection);
        for connection in for_acks.chain(self.clients.key_waits.connections()).collect::<Vec<_>>() {
            let text = "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";
            self.answer(connection, Reply::error(text), parts, cx);
            self.drop_client(connection, parts, cx);
        }
    }

    /// Removes a client from every list of the server and of `data`.
    pub(crate) fn forget_client(&mut self, connection: ConnectionId, data: &mut Data, clock: Clock) {
        self.unwatch_all(connection, data);
        self.end_key_wait(connection, data);
        self.stop_tracking(connection, data);
        let clients = &mut self.clients;
        clients.unsubscribe_from_all(connection);
        clients.sessions.remove(&connection);
        clients.told.remove(&connection);
        clients.remove_monitor(connection);
        clients.postponed.retain(|waiting| *waiting != connection);
        clients.waits_for_acks.retain(|waiting| *waiting != connection);
        clients.stalled.retain(|waiting| *waiting != connection);
        data.forget_replica(connection, clock);
    }

    /// Unwatches all keys that a client has watched with WATCH.
    pub(crate) fn unwatch_all(&mut self, connection: ConnectionId, data: &mut Data) {
        let Some(session) = self.clients.session_mut(connection) else { return };
        for watch in std::mem::take(&mut session.watched) {
            data.unwatch(watch.database, &watch.key);
        }
    }

    /// Removes a client from the clients that are blocked on keys.
    pub(crate) fn end_key_wait(&mut self, connection: ConnectionId, data: &mut Data) {
        if let Some(wait) = self.clients.key_waits.take(connection) {
            wait.keys.iter().for_each(|(key, _)| data.unwatch(wait.database, key));
        }
    }

    /// Switches off client-side caching (CLIENT TRACKING) for a client.
    pub(crate) fn stop_tracking(&mut self, connection: ConnectionId, data: &mut Data) {
        let Server { clients, tracking, .. } = self;
        let session = clients.session_mut(connection);
        let Some(known) = session.and_then(|session| session.tracking.take()) else { return };
        tracking.clients -= 1;
        known.prefixes.iter().for_each(|prefix| tracking.remove_prefix(prefix, connection));
        data.set_has_tracking_clients(self.tracking.clients > 0);
    }
}
