//! The master's side of replication: REPLCONF and PSYNC, propagation, pings and timeouts.
//!
//! Rules: RP-2, RP-3, RP-5 … RP-7, RP-14, RP-16, RP-17, RP-22, RP-23, MF-9. Snapshots are in `full_sync`; socket output
//! is in `output`.

use std::net::IpAddr;
use std::sync::Arc;

use rcsim_observe::Event;
use rcsim_observe::reason::ReplicaDropped;
use rcsim_protocol::{Change, Command, Offset, ReplicationId, Reply, Rule, Settings};

use super::identity::ReplicaIdentity;
use super::load::NEWLINE;
use super::output::SOCKET_ROOM;
use super::replica_buffer::offered_buffer;
use super::sync_options::SyncOptions;
use super::{Backlog, Feed, Replication, Snapshot};
use crate::context::{Clock, Context};
use crate::data::execution::Reach;
use crate::data::keyspace::DatabaseId;
use crate::data::{Data, DataHost};
use crate::effect::{ClientOutput, Effect};
use crate::input::ConnectionId;
use crate::text::arguments::argument_for_error;

/// A replica that is connected to this node.
#[derive(Clone, Debug)]
pub(crate) struct AttachedReplica {
    pub(crate) state: ReplicaState,
    /// The listening port that the replica announced.
    pub(crate) port: u16,
    /// The replica's IP address: the announced one, or else that of its connection.
    pub(crate) ip: String,
    /// The highest replication offset that the replica has acknowledged.
    pub(crate) ack: Offset,
    /// The highest offset that the replica has reported as fsynced to its AOF (DV-28).
    durable: Offset,
    /// The Unix time in seconds of the replica's last ACK.
    pub(crate) ack_s: i64,
    /// The replication offset up to which the stream was written to the replica's socket.
    pub(crate) sent: Offset,
    /// The offset up to which the stream counts as being in the replica's own buffer (DV-29).
    pub(super) buffered_until: Offset,
    /// After a diskless sync, the stream is held back until the replica's first ACK (RP-20).
    pub(crate) starts_on_ack: bool,
    /// The free space in the replica's socket buffer, in bytes.
    pub(crate) room: u64,
    /// The replica's socket buffer is full; a `Writable` input clears this flag.
    pub(crate) is_clogged: bool,
    /// The Unix time in seconds of the last write to the replica's socket (RP-22).
    pub(crate) wrote_s: i64,
    /// The snapshot whose RDB file is being sent to the replica.
    pub(crate) file: Option<Arc<Snapshot>>,
    /// The Unix time in seconds since which the replica's output buffer is over the soft limit (RP-22).
    pub(crate) over_soft_limit_since_s: Option<i64>,
    /// The version and node ID that the replica announced (DV-23, DV-50).
    pub(super) identity: ReplicaIdentity,
    pub(super) sync_options: SyncOptions,
}

/// The sync state of a replica, as its master sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplicaState {
    /// The client has sent REPLCONF, but no PSYNC yet.
    Greeting,
    /// The replica has been waiting for a snapshot to start since this Unix time in seconds (RP-18).
    WaitsForStart(i64),
    /// The replica waits for the snapshot in progress.
    WaitsForEnd,
    /// The replica receives the snapshot file; holds the bytes already written to the socket.
    GetsFile(u64),
    /// The replica has its snapshot, and follows the replication stream.
    Online,
}

impl AttachedReplica {
    /// Whether the replica has sent PSYNC or SYNC.
    pub(crate) fn is_attached(&self) -> bool {
        self.state != ReplicaState::Greeting
    }

    /// Whether the replica is in a full sync, and has not yet been sent the whole snapshot.
    pub(super) fn waits_for_snapshot(&self) -> bool {
        !matches!(self.state, ReplicaState::Greeting | ReplicaState::Online)
    }

    fn greeting(ip: String, now_s: i64) -> AttachedReplica {
        AttachedReplica {
            state: ReplicaState::Greeting,
            port: 0,
            ip,
            ack: Offset::ZERO,
            durable: Offset::ZERO,
            ack_s: now_s,
            sent: Offset::ZERO,
            buffered_until: Offset::ZERO,
            starts_on_ack: false,
            room: SOCKET_ROOM,
            is_clogged: false,
            wrote_s: now_s,
            file: None,
            over_soft_limit_since_s: None,
            identity: ReplicaIdentity::default(),
            sync_options: SyncOptions::default(),
        }
    }

    /// Creates an online replica that has acknowledged everything up to `offset`.
    pub(crate) fn new_online(ip: String, port: u16, offset: Offset, now_s: i64) -> AttachedReplica {
        let state = ReplicaState::Online;
        let greeting = AttachedReplica::greeting(ip, now_s);
        AttachedReplica { state, port, ack: offset, sent: offset, ..greeting }
    }

    /// Whether the replica has finished its sync.
    pub(crate) fn is_online(&self) -> bool {
        self.state == ReplicaState::Online
    }

    /// Whether writes are buffered for the replica, which is so from the fork of its snapshot on.
    pub(crate) fn has_output_buffer(&self) -> bool {
        !matches!(self.state, ReplicaState::Greeting | ReplicaState::WaitsForStart(_))
    }

    /// The replica's state as INFO prints it; `None` before its PSYNC (CM-27).
    pub(crate) fn state_name(&self) -> Option<&'static str> {
        match self.state {
            ReplicaState::Greeting => None,
            ReplicaState::WaitsForStart(_) | ReplicaState::WaitsForEnd => Some("wait_bgsave"),
            ReplicaState::GetsFile(_) => Some("send_bulk"),
            ReplicaState::Online => Some("online"),
        }
    }
}

impl Data {
    /// Runs the master's replication tasks once per second: pings, timeouts, backlog expiry, snapshots and output
    /// limits (RP-3, RP-7, RP-18, RP-22).
    pub(in crate::data) fn replication_cron_as_master(
        &mut self,
        loops: u64,
        is_in_failover: bool,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        let period = self.settings.repl_ping_replica_period.max(1) as u64;
        let paused = is_in_failover && self.is_paused;
        let paused = paused && self.keeps(Rule::PausedStreamIsStill);
        // Some versions ping on every pass while the offset is still zero, even during a manual failover (DV-37).
        let is_fresh =
            self.behaviour.has(Change::FreshShardsArePinged) && self.replication.offset() == Offset::ZERO;
        let is_due = loops.is_multiple_of(period) && !paused || is_fresh;
        if !self.is_replicating() && is_due && self.replication.has_replicas() {
            self.append_to_stream(Command::new(["PING"]));
        }
        self.replication.keep_waiting_replicas_alive(cx);
        self.drop_silent_replicas(host, cx);
        self.expire_backlog(cx);
        self.start_full_sync_if_due(host, cx);
        self.check_output_limits(host, cx);
        self.replication.refresh_good_replicas(cx.clock, &self.settings);
        self.remove_sync_rdb_when_unused(cx);
    }

    fn drop_silent_replicas(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        let now_s = cx.clock.cached_s();
        let timeout = self.settings.repl_timeout;
        let streamed = self.replication.full_sync.as_ref().is_some_and(|sync| sync.snapshot.streamed);
        let silent = |replica: &AttachedReplica| match replica.state {
            ReplicaState::Online => !replica.sync_options.is_old && now_s - replica.ack_s > timeout,
            // A replica that reads nothing would block the diskless sync child forever.
            ReplicaState::WaitsForEnd => streamed && replica.is_clogged && now_s - replica.wrote_s > timeout,
            _ => false,
        };
        let replicas = self.replication.replicas.iter();
        let dropped: Vec<ConnectionId> =
            replicas.filter(|(_, replica)| silent(replica)).map(|(id, _)| *id).collect();
        for connection in dropped {
            self.drop_replica(connection, ReplicaDropped::Silent, host, cx);
        }
    }

    /// Closes the connection of one replica.
    pub(super) fn drop_replica(
        &mut self,
        connection: ConnectionId,
        why: ReplicaDropped,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        if self.replication.has_started_replica_handshake(connection) {
            self.replication.report_dropped_replica(connection, why, cx);
            host.drop_client(connection, self, cx);
        }
    }

    /// Closes the connections of all replicas; they may reconnect (RP-21, RP-25, RP-29).
    pub(in crate::data) fn drop_replicas(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        let asked = |replica: &AttachedReplica| replica.state != ReplicaState::Greeting;
        let replicas = self.replication.replicas.iter();
        let all: Vec<ConnectionId> =
            replicas.filter(|(_, replica)| asked(replica)).map(|(id, _)| *id).collect();
        for connection in all {
            host.drop_client(connection, self, cx);
        }
    }

    /// Counts the online replicas that have acknowledged this offset (RP-24).
    pub(crate) fn acknowledged(&self, offset: Offset) -> i64 {
        self.replication.acknowledged(offset)
    }

    /// Schedules a REPLCONF GETACK for the end of the turn, because a client sent WAIT (RP-24).
    pub(crate) fn schedule_getack(&mut self) {
        self.replication.asks_for_acks = true;
    }

    /// Sends the scheduled REPLCONF GETACK to the replicas, unless clients are paused (LP-2).
    #[inline]
    pub(crate) fn send_scheduled_getack(&mut self) {
        if self.replication.asks_for_acks && !self.is_paused {
            self.replicate_getack();
        }
    }

    #[inline(never)]
    fn replicate_getack(&mut self) {
        self.replication.asks_for_acks = false;
        // The pause may have ended with a demotion, and a replica adds nothing to the stream (RP-5).
        if !self.is_replicating() {
            self.append_to_stream(Command::new(["REPLCONF", "GETACK", "*"]));
        }
    }

    /// Runs REPLCONF, SYNC or PSYNC for a client with this IP address. Returns `None` if no reply is due now.
    pub(crate) fn run_replconf_or_psync(
        &mut self,
        connection: ConnectionId,
        ip: Option<IpAddr>,
        command: &Command,
        host: &dyn DataHost,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let now_s = cx.clock.cached_s();
        let greeting = || AttachedReplica::greeting(ip.map(|ip| ip.to_string()).unwrap_or_default(), now_s);
        if command.is(0, "replconf") {
            self.run_replconf(connection, greeting, command, cx.clock)
        } else {
            self.run_psync(connection, greeting(), command, host, cx)
        }
    }

    fn run_replconf(
        &mut self,
        connection: ConnectionId,
        greeting: impl Fn() -> AttachedReplica,
        command: &Command,
        clock: Clock,
    ) -> Option<Reply> {
        if command.len().is_multiple_of(2) {
            return Some(Reply::err("syntax error"));
        }
        for index in (1..command.len()).step_by(2) {
            if command.is(index, "getack") {
                return None;
            }
            if command.is(index, NEWLINE) {
                self.replication.replicas.get_mut(&connection)?.ack_s = clock.cached_s();
                return None;
            }
            if command.is(index, "ack") {
                let is_durable = command.is(index + 2, "fack");
                let number = |index| std::str::from_utf8(command.word(index)?).ok()?.parse().ok();
                let durable = if is_durable { number(index + 3) } else { None };
                self.replication.record_replica_ack(
                    connection,
                    Offset(number(index + 1).unwrap_or(0)),
                    Offset(durable.unwrap_or(0)),
                    clock,
                );
                return None;
            }
            let text = command.word(index + 1).map(String::from_utf8_lossy).unwrap_or_default();
            let known = self.replication.replicas.get(&connection);
            let mut told = known.cloned().unwrap_or_else(&greeting);
            if command.is(index, "listening-port") {
                let Ok(port) = text.parse() else {
                    return Some(Reply::err("value is not an integer or out of range"));
                };
                told.port = port;
            } else if command.is(index, "ip-address") {
                told.ip = text.into_owned();
            } else if let Some(bytes) = offered_buffer(command, index, &self.settings, self.behaviour) {
                told.sync_options.buffer = bytes;
            } else if self.behaviour.has(Change::SetslotReplicatesFirst)
                && told.identity.parse_replconf_option(command, index)
            {
                // The option was the replica's version or node ID, which Redis 7.0 does not accept.
            } else {
                match told.sync_options.parse_replconf_option(command, index) {
                    Ok(true) => {}
                    Ok(false) => {
                        let option = argument_for_error(command, index);
                        return Some(Reply::err(format_args!("Unrecognized REPLCONF option: {option}")));
                    }
                    Err(error) => return Some(error),
                }
            }
            self.replication.replicas.insert(connection, told);
        }
        Some(Reply::ok())
    }

    fn run_psync(
        &mut self,
        connection: ConnectionId,
        greeting: AttachedReplica,
        command: &Command,
        host: &dyn DataHost,
        cx: &mut Context<'_>,
    ) -> Option<Reply> {
        let attached = self.replication.replicas.get(&connection);
        if attached.is_some_and(|replica| replica.state != ReplicaState::Greeting) {
            return None;
        }
        if self.is_replicating() && !self.replication.link.is_up() {
            return Some(Reply::error("NOMASTERLINK Can't SYNC while not connected with my master"));
        }
        if attached.is_some_and(|replica| {
            replica.sync_options.only_functions.is_some() && !replica.sync_options.reads_marks
        }) {
            return Some(Reply::err("Filtered replica requires EOF capability"));
        }
        let text = |index| command.word(index).and_then(|word| std::str::from_utf8(word).ok());
        let asked_id = text(1).and_then(ReplicationId::parse);
        let asked_from = text(2).and_then(|text| text.parse::<i64>().ok()).unwrap_or(-1);
        let covered = asked_id.is_some_and(|id| self.can_resync_partially(id, asked_from));
        let now_s = cx.clock.cached_s();
        let replica = self.replication.replicas.entry(connection).or_insert(greeting);
        (replica.wrote_s, replica.sync_options.is_old) = (now_s, command.is(0, "sync"));
        if covered {
            let offset = Offset(asked_from - 1);
            (replica.state, replica.sent, replica.ack_s) = (ReplicaState::Online, offset, now_s);
            self.replication.has_output = true;
            self.replication.refresh_good_replicas(cx.clock, &self.settings);
            self.counts.partial_syncs += 1;
            cx.emit(Event::PartialResync { offset });
            let reply = Reply::simple(format!("CONTINUE {}", self.replication.id));
            cx.effects.post(Effect::Client(connection, ClientOutput::Reply(reply)));
            return None;
        }
        replica.state = ReplicaState::WaitsForStart(now_s);
        self.counts.refused_partial_syncs += u64::from(asked_id.is_some());
        self.counts.full_syncs += 1;
        self.replication.has_output |= self.replication.replicas[&connection].sync_options.only_snapshot;
        self.replication.start_backlog(cx);
        self.handle_full_resync_request(connection, host, cx);
        None
    }

    /// Whether a partial resync is possible for this replication ID, starting at the byte offset `from` (RP-17).
    fn can_resync_partially(&self, id: ReplicationId, from: i64) -> bool {
        let same = id == self.replication.id || !self.keeps(Rule::StreamsAreToldApart);
        let any_place = !self.keeps(Rule::OldStreamEnds);
        let earlier = self
            .replication
            .previous
            .is_some_and(|(previous, end)| id == previous && (from <= end.0 || any_place));
        let backlog = if same || earlier { self.replication.backlog.as_ref() } else { None };
        let before = from.checked_sub(1).map(Offset);
        backlog.zip(before).is_some_and(|(backlog, before)| backlog.covers(before))
    }

    /// Propagates a write in the selected database to the AOF and the replicas (AO-4, RP-3).
    /// A replica's own writes are not replicated (RP-5).
    pub(in crate::data) fn propagate(&mut self, command: Command, cx: &mut Context<'_>) {
        self.propagate_to(command, self.keyspace.id(), Reach::All, cx);
    }

    /// Propagates a write to the AOF, the replicas or both, as `reach` says.
    pub(in crate::data) fn propagate_to(
        &mut self,
        command: Command,
        database: DatabaseId,
        reach: Reach,
        _: &mut Context<'_>,
    ) {
        if reach != Reach::Replicas {
            self.persistence.append_to_aof(&command, database);
        }
        if reach == Reach::Log {
            return;
        }
        if !self.exports.is_empty() {
            self.queue_write_for_exports(&command, database);
        }
        if self.is_replicating() {
            self.replication.strayed = true;
            return;
        }
        self.append_to_stream_with_select(command, database);
    }

    /// Appends a command to the replication stream, preceded by SELECT if one is due (RP-3).
    pub(super) fn append_to_stream_with_select(&mut self, command: Command, database: DatabaseId) {
        if std::mem::take(&mut self.replication.needs_select) || database != self.replication.database {
            self.replication.database = database;
            self.append_to_stream(database.select_command());
        }
        if self.settings.cluster_slot_stats_enabled {
            let replicas = self.replication.replicas.values().filter(|replica| replica.is_attached()).count();
            self.replication.replicated_bytes += command.resp_len() * replicas as u64;
        }
        self.append_to_stream(command);
    }

    /// Whether SELECT must precede the next write to the selected database in the replication stream (RP-3).
    pub(in crate::data) fn is_select_due(&self) -> bool {
        self.replication.needs_select || self.keyspace.id() != self.replication.database
    }

    /// Appends a command to the replication stream; it is sent at the end of the turn. Before the first replica there
    /// is no backlog, and the command is dropped (RP-2).
    pub(in crate::data) fn append_to_stream(&mut self, command: Command) {
        let Some(backlog) = &mut self.replication.backlog else {
            // Without a backlog each command counts as one byte, so that WAITAOF has an offset to wait for (DV-28).
            if self.persistence.log.is_open() && self.behaviour.has(Change::DisksAreWaitedFor) {
                self.replication.offset = self.replication.offset.plus(1);
            }
            return;
        };
        self.replication.offset = self.replication.offset.plus(command.resp_len());
        backlog.push(self.replication.offset, command);
        self.replication.has_output = true;
    }

    /// Removes a closed client connection from the replicas, if it was one.
    pub(crate) fn forget_replica(&mut self, connection: ConnectionId, clock: Clock) {
        let gone = self.replication.replicas.remove(&connection);
        if gone.is_none_or(|replica| replica.state == ReplicaState::Greeting) {
            return;
        }
        if !self.replication.has_replicas() {
            self.replication.no_replicas_since_s = clock.cached_s();
        }
        self.replication.cancel_full_sync_without_replicas(&self.settings);
        self.replication.refresh_good_replicas(clock, &self.settings);
    }

    /// Frees the backlog and changes the replication ID after `repl-backlog-ttl` without replicas (RP-7).
    fn expire_backlog(&mut self, cx: &mut Context<'_>) {
        let ttl = self.settings.repl_backlog_ttl;
        let idle = cx.clock.cached_s() - self.replication.no_replicas_since_s;
        let is_over = ttl != 0 && idle > ttl && !self.replication.has_replicas() && !self.is_replicating();
        if is_over && self.replication.backlog.is_some() {
            self.replication.backlog = None;
            self.replication.id = ReplicationId::from_random(cx.chance.id_bits());
            self.replication.previous = None;
        }
    }

    /// Whether writes are refused because `min-replicas-to-write` is not met (RP-23).
    pub(crate) fn lacks_good_replicas(&self) -> bool {
        let needed = self.settings.min_replicas_to_write;
        let max_lag = self.settings.min_replicas_max_lag;
        needed > 0 && max_lag > 0 && self.replication.good_replicas < needed as usize
    }
}

impl Replication {
    /// Emits the event for a replica whose connection is about to be closed.
    pub(crate) fn report_dropped_replica(
        &self,
        connection: ConnectionId,
        why: ReplicaDropped,
        cx: &mut Context<'_>,
    ) {
        if let Some(replica) = self.replicas.get(&connection) {
            cx.emit(Event::ReplicaDropped { why, offset: replica.sent });
        }
    }

    /// The number of clients that have sent REPLCONF, SYNC or PSYNC.
    pub(crate) fn replica_count(&self) -> usize {
        self.replicas.len()
    }

    /// Whether a client has sent REPLCONF, SYNC or PSYNC.
    pub(crate) fn has_started_replica_handshake(&self, connection: ConnectionId) -> bool {
        self.replicas.contains_key(&connection)
    }

    /// Counts the online replicas that have reported this offset as fsynced to their AOF (DV-28).
    pub(crate) fn count_replicas_fsynced(&self, offset: Offset) -> i64 {
        let replicas = self.replicas.values();
        replicas.filter(|replica| replica.is_online() && replica.durable >= offset).count() as i64
    }

    /// Records a replica's REPLCONF ACK (RP-14). After a diskless sync, the first ACK starts the stream (RP-20).
    fn record_replica_ack(
        &mut self,
        connection: ConnectionId,
        offset: Offset,
        durable: Offset,
        clock: Clock,
    ) {
        let now_s = clock.cached_s();
        let Some(replica) = self.replicas.get_mut(&connection) else { return };
        if replica.state == ReplicaState::Greeting {
            return;
        }
        replica.ack = replica.ack.max(offset);
        replica.durable = replica.durable.max(durable);
        replica.ack_s = now_s;
        if replica.is_online() && std::mem::take(&mut replica.starts_on_ack) {
            self.has_output = true;
        }
    }

    /// Creates the backlog and a new replication ID when the first replica connects (RP-2).
    fn start_backlog(&mut self, cx: &mut Context<'_>) {
        if self.backlog.is_none() {
            self.id = ReplicationId::from_random(cx.chance.id_bits());
            self.previous = None;
            self.backlog = Some(Backlog::starting_at(self.offset));
        }
    }

    /// The bytes of writes that went to replicas while CLUSTER SLOT-STATS was counting (DV-30).
    pub(crate) fn replicated_bytes(&self) -> u64 {
        self.replicated_bytes
    }

    /// Whether a client has sent PSYNC or SYNC; REPLCONF alone does not make it a replica.
    pub(crate) fn is_attached(&self, connection: ConnectionId) -> bool {
        self.replicas.get(&connection).is_some_and(AttachedReplica::is_attached)
    }

    /// Whether any client has sent PSYNC or SYNC.
    fn has_replicas(&self) -> bool {
        self.replicas.values().any(|replica| replica.state != ReplicaState::Greeting)
    }

    /// Sends a newline as a keepalive to replicas whose snapshot transfer has not started yet (RP-18).
    fn keep_waiting_replicas_alive(&mut self, cx: &mut Context<'_>) {
        let streamed = self.full_sync.as_ref().is_some_and(|sync| sync.snapshot.streamed);
        for (connection, replica) in &self.replicas {
            let waits = match replica.state {
                ReplicaState::WaitsForStart(_) => true,
                ReplicaState::WaitsForEnd => !streamed,
                _ => false,
            };
            if waits {
                cx.effects.post(Effect::Client(*connection, ClientOutput::Feed(Feed::KeepAlive)));
            }
        }
    }

    /// Recounts the replicas within `min-replicas-max-lag` (RP-23): once per second, and when a replica joins or
    /// leaves.
    pub(super) fn refresh_good_replicas(&mut self, clock: Clock, settings: &Settings) {
        let oldest = clock.cached_s() - settings.min_replicas_max_lag;
        let good = |replica: &&AttachedReplica| replica.is_online() && replica.ack_s >= oldest;
        self.good_replicas = self.replicas.values().filter(good).count();
    }

    /// Whether all replicas have acknowledged the current replication offset.
    pub(crate) fn are_replicas_caught_up(&self) -> bool {
        self.replicas.values().all(|replica| !replica.is_attached() || replica.ack == self.offset)
    }
}
