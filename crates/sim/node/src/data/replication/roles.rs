//! The changes to replication when a node is promoted or demoted.
//!
//! Rules: RP-25 … RP-28, RP-31, HS-9. A promoted replica takes a new replication ID and remembers the old ID, so that
//! the other replicas and its old master can resync partially.

use std::net::SocketAddr;

use rcsim_observe::Event;
use rcsim_observe::reason::ReplicationDown;
use rcsim_protocol::{ReplicationId, Rule};

use super::MasterLink;
use crate::context::Context;
use crate::data::{Data, DataHost};
use crate::effect::Effect;

impl Data {
    /// Stops replicating because this node is now a master, and takes a new replication ID (RP-25).
    pub(crate) fn stop_replication(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        if !self.is_replicating() {
            return;
        }
        self.disconnect_from_master(cx);
        let end = self.replication.offset.plus(1);
        if self.keeps(Rule::PromotedTakesNewName) {
            self.replication.previous = Some((self.replication.id, end));
            self.replication.id = ReplicationId::from_random(cx.chance.id_bits());
        }
        self.replication.cached = None;
        self.replication.link = MasterLink::Off;
        self.replication.down_since_s = 0;
        self.replication.needs_select = true;
        self.replication.no_replicas_since_s = cx.clock.cached_s();
        self.emit_data_digest(cx);
        self.drop_replicas(host, cx);
        self.restart_aof_after_sync(cx);
    }

    /// Starts replicating from the master at this address, if it is known (RP-27). A former master offers its own
    /// history for a partial resync.
    pub(crate) fn replicate_from(
        &mut self,
        master: Option<SocketAddr>,
        was_master: bool,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        self.disconnect_from_master(cx);
        self.replication.link_statistics.reset_attempts();
        host.disconnect_blocked_clients(self, cx);
        if was_master {
            self.replication.synthesise_cached_master();
        }
        match master {
            Some(address) => self.replication.connect_master(address, cx),
            None => self.replication.link = MasterLink::Off,
        }
    }

    /// Starts replicating without offering a partial resync, so the offset is 0 until the full sync ends. If the old
    /// link was already down, its cached offset is kept (DV-21). A newcomer forgets that too, and that it ever had a
    /// link (DV-150).
    pub(crate) fn replicate_with_full_sync_from(
        &mut self,
        master: Option<SocketAddr>,
        is_newcomer: bool,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        let was_up = self.replication.link.is_up();
        self.replicate_from(master, false, host, cx);
        if was_up || is_newcomer {
            self.replication.cached = None;
        }
        if is_newcomer {
            self.replication.down_since_s = 0;
        }
    }

    fn disconnect_from_master(&mut self, cx: &mut Context<'_>) {
        if matches!(self.replication.link, MasterLink::Handshake(..) | MasterLink::Up(_)) {
            cx.effects.push(Effect::CloseMaster);
        }
        if self.replication.link.is_up() {
            self.cache_master(cx.clock);
            cx.emit(Event::ReplicationDown { why: ReplicationDown::Repointed });
        }
        self.replication.abort_sync(ReplicationDown::Repointed, cx);
    }
}
