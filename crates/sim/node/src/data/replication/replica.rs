//! The replica's side of the replication link: connecting, the handshake, timeouts and reconnecting.
//!
//! Rules: RP-4, RP-8 … RP-15, RP-29, CR-8. The handshake follows Redis step by step, because each step takes a round
//! trip. Full syncs are in `load`. A replica never adds commands of its own to the stream (RP-5).

use std::net::SocketAddr;

use rcsim_observe::Event;
use rcsim_observe::reason::ReplicationDown;
use rcsim_protocol::{Change, Command, NodeId, Offset, ReplicationId, Reply, Rule};

use super::load::Incoming;
use super::replica_buffer::buffer_offer;
use super::{Backlog, Feed, Replication};
use crate::context::{Clock, Context};
use crate::data::{Data, DataHost, ReplicaHost};
use crate::effect::Effect;
use crate::input::MasterInput;
use crate::prefetch::prefetch_value;

/// The state of the connection to the master (RP-8).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MasterLink {
    /// No master is configured.
    Off,
    /// The next replication cron connects to the master at this address.
    Connect(SocketAddr),
    /// The handshake or full sync is in progress; the last field is the time of the last activity, in Unix seconds.
    Handshake(SocketAddr, HandshakeStep, i64),
    /// The link is up, and carries the replication stream.
    Up(SocketAddr),
}

/// A step of the replication handshake (RP-8, RP-9).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HandshakeStep {
    /// The connection is being opened.
    Connecting,
    /// PING was sent.
    Ping,
    /// AUTH was sent, followed by this many REPLCONF commands.
    Auth(u8),
    /// REPLCONFs were sent; this many replies are still to come.
    Replconf(u8),
    /// PSYNC was sent.
    Psync,
    /// The snapshot is being received or loaded.
    Transfer,
}

impl MasterLink {
    /// Whether the replication link is up.
    pub(crate) fn is_up(self) -> bool {
        matches!(self, MasterLink::Up(_))
    }

    /// Whether a snapshot is being received or loaded.
    pub(crate) fn is_in_transfer(self) -> bool {
        matches!(self, MasterLink::Handshake(_, HandshakeStep::Transfer, _))
    }

    /// The master's client address, if a master is configured.
    pub(crate) fn address(self) -> Option<SocketAddr> {
        match self {
            MasterLink::Off => None,
            MasterLink::Connect(address) | MasterLink::Handshake(address, ..) | MasterLink::Up(address) => {
                Some(address)
            }
        }
    }

    /// The link's state as ROLE prints it (RP-15).
    pub(crate) fn name(self) -> &'static str {
        match self {
            MasterLink::Off => "none",
            MasterLink::Connect(_) => "connect",
            MasterLink::Handshake(_, HandshakeStep::Connecting, _) => "connecting",
            MasterLink::Handshake(_, HandshakeStep::Transfer, _) => "sync",
            MasterLink::Handshake(..) => "handshake",
            MasterLink::Up(_) => "connected",
        }
    }
}

impl Data {
    /// Handles an input on the replication link to the master.
    pub(crate) fn handle_master_input(
        &mut self,
        input: MasterInput,
        host: &mut impl ReplicaHost,
        cx: &mut Context<'_>,
    ) {
        if let MasterLink::Handshake(address, step, _) = self.replication.link
            && matches!(input, MasterInput::Reply(_) | MasterInput::Feed(_))
        {
            self.replication.set_handshake_step(address, step, cx.clock);
        }
        match (input, self.replication.link) {
            (MasterInput::Connected, MasterLink::Handshake(address, HandshakeStep::Connecting, _)) => {
                self.replication.set_handshake_step(address, HandshakeStep::Ping, cx.clock);
                cx.effects.post(Effect::SendMaster(Command::new(["PING"])));
            }
            (MasterInput::Closed, link) => self.handle_master_disconnect(link, cx),
            (MasterInput::Reply(reply), MasterLink::Handshake(address, step, _)) => {
                self.handle_handshake_reply(address, step, &reply, host, cx);
            }
            (MasterInput::Feed(Feed::Bulk(piece)), MasterLink::Handshake(_, HandshakeStep::Transfer, _)) => {
                self.receive_snapshot_piece(&piece, host, cx);
            }
            (
                MasterInput::Feed(Feed::Stream(chunk)),
                MasterLink::Handshake(_, HandshakeStep::Transfer, _),
            ) => {
                self.replication.queue_stream_until_loaded(chunk);
            }
            (MasterInput::Feed(Feed::Stream(chunk)), MasterLink::Up(_)) => {
                self.apply_replication_stream(&chunk, host, cx)
            }
            _ => {}
        }
    }

    fn handle_handshake_reply(
        &mut self,
        address: SocketAddr,
        step: HandshakeStep,
        reply: &Reply,
        host: &mut impl ReplicaHost,
        cx: &mut Context<'_>,
    ) {
        if let Reply::Error(error) = reply
            && !matches!(step, HandshakeStep::Replconf(_))
            && !(step == HandshakeStep::Ping && is_acceptable_ping_reply(reply))
        {
            self.replication.refusals[0] = Some(error.as_ref().into());
        }
        match step {
            HandshakeStep::Ping if is_acceptable_ping_reply(reply) => {
                let (id, port) = host.id_and_port(cx.registry);
                self.send_auth_and_replconf(address, port, id, cx);
            }
            HandshakeStep::Auth(replies) if !reply.is_error() => {
                self.replication.set_handshake_step(address, HandshakeStep::Replconf(replies), cx.clock)
            }
            // Error replies to REPLCONF are ignored (RP-9).
            HandshakeStep::Replconf(replies) if replies > 1 => {
                self.replication.set_handshake_step(address, HandshakeStep::Replconf(replies - 1), cx.clock)
            }
            HandshakeStep::Replconf(_) => {
                self.replication.set_handshake_step(address, HandshakeStep::Psync, cx.clock);
                cx.effects.post(Effect::SendMaster(self.replication.build_psync_command()));
            }
            HandshakeStep::Psync => self.handle_psync_reply(address, reply, host, cx),
            HandshakeStep::Ping
            | HandshakeStep::Auth(_)
            | HandshakeStep::Connecting
            | HandshakeStep::Transfer => {
                self.close_master_link(ReplicationDown::Refused, cx);
            }
        }
    }

    fn handle_psync_reply(
        &mut self,
        address: SocketAddr,
        reply: &Reply,
        host: &mut impl ReplicaHost,
        cx: &mut Context<'_>,
    ) {
        let text = match reply {
            Reply::Simple(text) => text.as_ref(),
            Reply::Error(text) if !text.starts_with("NOMASTERLINK") && !text.starts_with("LOADING") => {
                // RP-10: any other error is taken to mean that the master lacks PSYNC, so fall back to SYNC.
                self.replication.incoming = Some(Incoming::new(None));
                self.replication.set_handshake_step(address, HandshakeStep::Transfer, cx.clock);
                return cx.effects.post(Effect::SendMaster(Command::new(["SYNC"])));
            }
            _ => return self.close_master_link(ReplicationDown::Refused, cx),
        };
        let mut words = text.split_whitespace();
        let word = words.next();
        let id = words.next().and_then(ReplicationId::parse);
        let offset = words.next().and_then(|text| text.parse().ok()).map(Offset);
        if word == Some("FULLRESYNC") {
            self.replication.incoming = Some(Incoming::new(id.zip(offset)));
            return self.replication.set_handshake_step(address, HandshakeStep::Transfer, cx.clock);
        }
        let cached_id = self.replication.cached.map_or(self.replication.id, |(id, _)| id);
        if let Some(id) = id.filter(|id| *id != cached_id) {
            // RP-29: the master has a new replication ID; the old ID stays valid up to this offset.
            self.replication.previous = Some((cached_id, self.replication.offset.plus(1)));
            self.replication.id = id;
            self.emit_data_digest(cx);
            self.drop_replicas(host, cx);
        }
        self.replication.ensure_backlog();
        self.replication.mark_master_link_up(address, false, host, cx);
    }

    /// Runs the replication tasks once per second (LP-8). `is_in_failover`: a manual failover is in progress.
    #[inline(never)]
    pub(crate) fn replication_cron(
        &mut self,
        is_in_failover: bool,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        let loops = self.replication.cron_loops;
        self.replication.cron_loops += 1;
        self.check_master_timeout(cx);
        if let MasterLink::Connect(address) = self.replication.link {
            self.replication.connect_master(address, cx);
        }
        if self.replication.link.is_up() {
            self.send_ack_to_master(cx);
        }
        self.replication_cron_as_master(loops, is_in_failover, host, cx);
    }

    /// Starts replication on a restarted replica, once the master's address is known (CR-8).
    pub(crate) fn start_replication_after_restart(&mut self, master: SocketAddr, cx: &mut Context<'_>) {
        self.replication.synthesise_cached_master();
        self.replication.connect_master(master, cx);
    }

    /// The seconds since the master was last heard, or since the replication link went down (EL-3).
    pub(crate) fn master_silence_s(&self, clock: Clock) -> i64 {
        self.replication.master_silence_s(clock.cached_s())
    }

    /// Whether a master is configured for replication. A replica that has just restarted has none yet (CR-8).
    pub(crate) fn is_replicating(&self) -> bool {
        self.replication.link != MasterLink::Off
    }

    /// Closes the replication link after `repl-timeout` of silence, and reconnects at once (RP-12).
    pub(in crate::data) fn check_master_timeout(&mut self, cx: &mut Context<'_>) {
        let since = match self.replication.link {
            MasterLink::Handshake(_, _, since) => since,
            MasterLink::Up(_) => self.replication.last_io_s,
            MasterLink::Off | MasterLink::Connect(_) => return,
        };
        if cx.clock.now_s() - since > self.settings.repl_timeout {
            self.close_master_link(ReplicationDown::Timeout, cx);
            if let MasterLink::Connect(address) = self.replication.link {
                self.replication.connect_master(address, cx);
            }
        }
    }

    fn handle_master_disconnect(&mut self, link: MasterLink, cx: &mut Context<'_>) {
        if self.replication.defer_disconnect_while_loading() {
            return;
        }
        let connecting = matches!(link, MasterLink::Handshake(_, HandshakeStep::Connecting, _));
        let why = if connecting { ReplicationDown::ConnectFailed } else { ReplicationDown::Lost };
        self.handle_master_link_loss(why, cx);
    }

    /// Sends AUTH (if there is a password) and all REPLCONF commands in one pipeline (RP-9). `port` is this node's
    /// client port.
    fn send_auth_and_replconf(&mut self, address: SocketAddr, port: u16, me: NodeId, cx: &mut Context<'_>) {
        let mut commands = Vec::new();
        let user = self.settings.masteruser.as_str();
        let password = self.settings.masterauth.as_str();
        let has_password = !password.is_empty();
        if has_password {
            let words: Vec<&str> =
                ["AUTH", user, password].into_iter().filter(|word| !word.is_empty()).collect();
            commands.push(Command::new(words));
        }
        let port = match self.settings.replica_announce_port {
            0 => port,
            announced => announced,
        };
        commands.push(Command::new(["REPLCONF", "listening-port", &port.to_string()]));
        if !self.settings.replica_announce_ip.is_empty() {
            commands.push(Command::new(["REPLCONF", "ip-address", &self.settings.replica_announce_ip]));
        }
        let offer = buffer_offer(&self.settings, self.behaviour);
        let offer = offer.iter().flat_map(|offer| ["capa", offer]);
        commands.push(Command::new(["REPLCONF", "capa", "eof", "capa", "psync2"].into_iter().chain(offer)));
        commands.extend(self.build_identity_replconfs(me));
        let replies = commands.len() as u8;
        let step =
            if has_password { HandshakeStep::Auth(replies - 1) } else { HandshakeStep::Replconf(replies) };
        self.replication.set_handshake_step(address, step, cx.clock);
        for command in commands {
            cx.effects.post(Effect::SendMaster(command));
        }
    }

    pub(super) fn send_ack_to_master(&mut self, cx: &mut Context<'_>) {
        let mut digits = itoa::Buffer::new();
        let offset = digits.format(self.replication.offset.0);
        let durable =
            if self.behaviour.has(Change::DisksAreWaitedFor) { self.durable_offset() } else { None };
        let command = match durable {
            Some(durable) => Command::new(["REPLCONF", "ACK", offset, "FACK", &durable.to_string()]),
            None => Command::from_slices(&[b"REPLCONF", b"ACK", offset.as_bytes()]),
        };
        cx.effects.post(Effect::SendMaster(command));
    }

    /// Closes the replication link to the master.
    pub(super) fn close_master_link(&mut self, why: ReplicationDown, cx: &mut Context<'_>) {
        cx.effects.push(Effect::CloseMaster);
        self.handle_master_link_loss(why, cx);
    }

    /// Closes the replication link for CLIENT KILL; the replica reconnects at once (CM-38).
    pub(crate) fn kill_master_link(&mut self, cx: &mut Context<'_>) {
        self.close_master_link(ReplicationDown::Lost, cx);
    }

    /// Handles the loss of the replication link (RP-11, RP-13). Caches the offset and reconnects: at once if the link
    /// was up or in a transfer, and otherwise in the next cron.
    pub(super) fn handle_master_link_loss(&mut self, why: ReplicationDown, cx: &mut Context<'_>) {
        let was_up = self.replication.link.is_up();
        let in_transfer = self.replication.link.is_in_transfer();
        let Some(address) = self.replication.link.address() else { return };
        self.replication.link = MasterLink::Connect(address);
        if was_up {
            self.cache_master(cx.clock);
            cx.emit(Event::ReplicationDown { why });
        }
        if in_transfer {
            self.replication.abort_sync(why, cx);
        }
        if was_up || in_transfer {
            self.replication.connect_master(address, cx);
        }
    }

    /// Caches the replication ID and offset for a partial resync (RP-13), and discards an unfinished transaction
    /// (RP-4).
    pub(super) fn cache_master(&mut self, clock: Clock) {
        self.replication.transaction.clear();
        self.replication.cached = Some((self.replication.id, self.replication.offset));
        self.replication.link_statistics.record_link_down(clock.cached_s());
        if self.keeps(Rule::DownSinceIsNoted) {
            self.replication.down_since_s = clock.cached_s();
        }
    }

    /// The offset that this replica has applied, also while its link is down; 0 if no offset is cached (WR-2, CM-7,
    /// CM-8).
    pub(crate) fn replica_offset(&self) -> Offset {
        if self.replication.link.is_up() {
            return self.replication.offset;
        }
        self.replication.cached.map_or(Offset::ZERO, |(_, offset)| offset)
    }
}

impl Replication {
    pub(super) fn mark_master_link_up(
        &mut self,
        address: SocketAddr,
        full: bool,
        host: &mut impl ReplicaHost,
        cx: &mut Context<'_>,
    ) {
        self.link = MasterLink::Up(address);
        self.cached = None;
        self.down_since_s = 0;
        self.refusals = [None, None];
        self.link_statistics.record_link_up(cx.clock.cached_s());
        self.last_io_s = cx.clock.cached_s();
        if let Some(master) = host.master() {
            cx.emit(Event::ReplicationUp { master, full, offset: self.offset });
        }
    }

    /// The replication offset: the bytes of the stream that this node has produced or applied.
    pub(crate) fn offset(&self) -> Offset {
        self.offset
    }

    /// Whether the replication link to the master is up.
    pub(crate) fn is_master_link_up(&self) -> bool {
        self.link.is_up()
    }

    /// Opens the connection to the master.
    pub(super) fn connect_master(&mut self, address: SocketAddr, cx: &mut Context<'_>) {
        self.link = MasterLink::Handshake(address, HandshakeStep::Connecting, cx.clock.now_s());
        self.link_statistics.count_attempt();
        self.refusals = [None, self.refusals[0].take()];
        cx.effects.connect_master(address);
    }

    fn set_handshake_step(&mut self, address: SocketAddr, step: HandshakeStep, clock: Clock) {
        self.link = MasterLink::Handshake(address, step, clock.now_s());
    }

    /// Builds PSYNC with the cached replication ID and offset, or `PSYNC ? -1` if there are none (RP-9).
    fn build_psync_command(&self) -> Command {
        match self.cached {
            Some((id, offset)) => Command::new(["PSYNC", &id.to_string(), &(offset.0 + 1).to_string()]),
            None => Command::new(["PSYNC", "?", "-1"]),
        }
    }

    pub(super) fn ensure_backlog(&mut self) {
        let offset = self.offset;
        self.backlog.get_or_insert_with(|| Backlog::starting_at(offset));
    }

    /// The master's address while the replication link is up; that link counts as a client (CM-38).
    pub(crate) fn connected_master_address(&self) -> Option<SocketAddr> {
        if self.link.is_up() { self.link.address() } else { None }
    }

    /// Caches this node's own replication ID and offset for a partial resync, because the new master may continue that
    /// history (RP-27).
    pub(super) fn synthesise_cached_master(&mut self) {
        self.ensure_backlog();
        self.cached = Some((self.id, self.offset));
    }

    /// Prefetches the fields from which a bus message's replication offset is read.
    #[inline]
    pub(crate) fn prefetch_offset(&self) {
        prefetch_value(&self.offset);
        prefetch_value(&self.link);
    }

    /// The applied offset as ROLE prints it: −1 while the link is down (CM-28).
    pub(in crate::data) fn applied_offset(&self) -> Offset {
        if self.link.is_up() { self.offset } else { Offset(-1) }
    }
}

/// Whether the handshake continues after this reply to PING. NOAUTH and NOPERM are fine, because AUTH comes next
/// (RP-9).
fn is_acceptable_ping_reply(reply: &Reply) -> bool {
    match reply {
        Reply::Error(text) => text.starts_with("NOAUTH") || text.starts_with("NOPERM"),
        _ => true,
    }
}
