//! The master's side of a full sync: when a snapshot starts, which replicas share it, and how it is sent.
//!
//! Rules: RP-18 … RP-20, RP-22. A forked child, one at a time, makes the snapshot from the data at the fork; later
//! writes are buffered for the waiting replicas. In a diskless sync, all replicas get the child's output at the pace of
//! the slowest. With a file, each replica gets it at its own pace once it is complete. The world decides how long each
//! step takes.

use std::sync::Arc;

use rcsim_observe::Event;
use rcsim_observe::reason::ReplicaDropped;
use rcsim_protocol::{Offset, Reply, Settings};

use super::master::ReplicaState;
use super::{BulkPiece, Feed, Replication, Snapshot};
use crate::context::{Clock, Context};
use crate::data::{Data, DataHost};
use crate::effect::{ClientOutput, Effect, Work};
use crate::input::ConnectionId;

/// The bytes of a snapshot besides its keys: header, auxiliary fields and checksum.
const FRAME: u64 = 200;
/// The memory overhead per key in bytes, measured with short strings.
const KEY_OVERHEAD: u64 = 80;

/// A snapshot that a child is producing for replicas.
#[derive(Clone, Debug)]
pub(crate) struct FullSync {
    pub(crate) snapshot: Arc<Snapshot>,
    /// The number of the forked child; results of earlier children are ignored.
    child: u32,
    /// The bytes of the snapshot that the child has produced so far.
    made: u64,
    /// The child is producing the next piece; otherwise it waits until all replica sockets are writable.
    is_working: bool,
    /// The snapshot is complete; the next timer tick reaps the child.
    is_done: bool,
}

impl Data {
    /// Continues a disk-based full sync after the RDB child has ended: the waiting replicas get the file or, if there
    /// is none, are disconnected.
    pub(in crate::data) fn continue_sync_after_bgsave(
        &mut self,
        has_file: bool,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        let Some(sync) = self.replication.full_sync.as_mut().filter(|sync| !sync.snapshot.streamed) else {
            return;
        };
        sync.is_done = true;
        if has_file {
            return self.reap_full_sync_child(cx.clock);
        }
        self.abandon_full_sync(host, cx);
    }

    pub(crate) fn has_streaming_child(&self) -> bool {
        self.replication.full_sync.as_ref().is_some_and(|sync| sync.snapshot.streamed && !sync.is_done)
    }

    /// Handles the death of a diskless sync child, unless it has finished meanwhile.
    pub(crate) fn lose_streaming_child(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        if self.has_streaming_child() {
            self.abandon_full_sync(host, cx);
        }
    }

    /// Disconnects the replicas that wait for a snapshot which has failed.
    fn abandon_full_sync(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        self.replication.full_sync = None;
        let waits = |replica: &super::AttachedReplica| replica.state == ReplicaState::WaitsForEnd;
        let replicas = self.replication.replicas.iter();
        let waiting: Vec<ConnectionId> =
            replicas.filter(|(_, replica)| waits(replica)).map(|(id, _)| *id).collect();
        for connection in waiting {
            self.drop_replica(connection, ReplicaDropped::NoSnapshot, host, cx);
        }
    }

    /// Handles a replica that needs a full sync: it joins a running snapshot, starts a new one, or waits (RP-18,
    /// RP-19).
    pub(super) fn handle_full_resync_request(
        &mut self,
        connection: ConnectionId,
        host: &dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        if let Some(sync) = &self.replication.full_sync {
            // RP-19: a running RDB save can be shared if another replica already waits for it, because then all writes
            // since the fork are buffered.
            let waits = |replica: &&super::AttachedReplica| replica.state == ReplicaState::WaitsForEnd;
            let promised = self.replication.replicas.values().any(|replica| waits(&replica));
            if !sync.snapshot.streamed && !sync.is_done && promised {
                let snapshot = Arc::clone(&sync.snapshot);
                self.replication.assign_snapshot_to_replica(connection, &snapshot, cx);
            }
            return;
        }
        let delayed =
            self.replication.can_sync_diskless(&self.settings) && self.settings.repl_diskless_sync_delay > 0;
        if !delayed && !self.has_child() {
            self.start_full_sync(host, cx);
        }
    }

    /// Starts a snapshot for waiting replicas once the diskless sync delay has passed, or enough replicas wait (RP-18).
    pub(super) fn start_full_sync_if_due(&mut self, host: &dyn DataHost, cx: &mut Context<'_>) {
        if self.has_child() {
            return;
        }
        let now_s = cx.clock.cached_s();
        let waiting = |replica: &super::AttachedReplica| match replica.state {
            ReplicaState::WaitsForStart(since) => Some(now_s - since),
            _ => None,
        };
        let waits = self.replication.replicas.values().filter_map(waiting);
        let (count, longest) = waits.fold((0, 0), |(count, longest), wait| (count + 1, wait.max(longest)));
        let enough = self.settings.repl_diskless_sync_max_replicas;
        let is_due = !self.settings.repl_diskless_sync
            || (enough > 0 && count >= enough)
            || longest >= self.settings.repl_diskless_sync_delay;
        if count > 0 && is_due {
            self.start_full_sync(host, cx);
        }
    }

    /// Forks the snapshot child, and assigns its snapshot to all waiting replicas.
    fn start_full_sync(&mut self, host: &dyn DataHost, cx: &mut Context<'_>) {
        let bulk = self.keyspace.bulk();
        let length = FRAME + self.keyspace.snapshot_len();
        let keys = self.keyspace.total_keys() + bulk.items;
        let snapshot = Arc::new(Snapshot {
            made_by: self.behaviour.version,
            written_as: self.rdb_format_for_replicas(),
            id: self.replication.id,
            offset: self.replication.offset,
            database: self.replication.database,
            keyspace: self.keyspace.clone(),
            length,
            keys,
            streamed: self.replication.can_sync_diskless(&self.settings),
            created_s: cx.clock.now_s(),
            imports: self.imports().to_vec(),
            open_slots: host.encode_open_slots(cx.registry),
        });
        self.emit_data_digest(cx);
        self.replication.children += 1;
        let child = self.replication.children;
        // A disk-based sync uses the ordinary background save child (RB-2).
        let is_working = !snapshot.streamed;
        let sync = FullSync { snapshot: Arc::clone(&snapshot), child, made: 0, is_working, is_done: false };
        self.replication.full_sync = Some(sync);
        if snapshot.streamed {
            let stored = length - bulk.bytes + (keys - bulk.items) * KEY_OVERHEAD;
            cx.effects.push(Effect::Fork { memory: stored + bulk.memory });
            self.counts.forks += 1;
            self.replication.resume_diskless_sync_child(cx);
        } else {
            self.replication.made_file = true;
            self.start_bgsave(cx);
            if let Some(child) = &mut self.persistence.snapshots.child {
                child.is_for_replicas = true;
            }
        }
        let waits = |state| matches!(state, ReplicaState::WaitsForStart(_));
        let replicas = self.replication.replicas.iter();
        let waiting: Vec<ConnectionId> =
            replicas.filter(|(_, replica)| waits(replica.state)).map(|(id, _)| *id).collect();
        for connection in waiting {
            self.replication.assign_snapshot_to_replica(connection, &snapshot, cx);
        }
    }

    /// Sends the piece that a diskless sync child or a slot export child has just produced.
    pub(crate) fn handle_child_progress(&mut self, child: u32, work: Work, cx: &mut Context<'_>) {
        let Some(sync) = self.replication.full_sync.as_mut().filter(|sync| sync.child == child) else {
            return self.handle_export_child_progress(child, cx);
        };
        let bytes = work.bytes;
        sync.made += bytes;
        sync.is_working = false;
        sync.is_done = sync.made >= sync.snapshot.length;
        let piece = Arc::new(BulkPiece { snapshot: Arc::clone(&sync.snapshot), bytes, received: sync.made });
        self.replication.send_snapshot_piece(&piece, cx);
        self.replication.resume_diskless_sync_child(cx);
    }

    /// Reaps the full sync child if it is done: its replicas go online (diskless), or start to receive the file
    /// (RP-20).
    #[inline]
    pub(crate) fn reap_full_sync_child(&mut self, clock: Clock) {
        if let Some(sync) = self.replication.full_sync.take_if(|sync| sync.is_done) {
            self.replication.advance_replicas_after_snapshot(&sync, clock, &self.settings);
        }
    }

    /// Whether the RDB child is saving only for replicas that have since disconnected.
    pub(in crate::data) fn is_saving_for_departed_replicas(&self) -> bool {
        let is_for_replicas = self.replication.full_sync.as_ref().is_some_and(|sync| !sync.snapshot.streamed);
        let child = self.persistence.snapshots.child;
        child.is_some_and(|child| child.is_for_replicas) && !is_for_replicas && self.settings.save.is_empty()
    }
}

impl Replication {
    /// Whether the next full sync can be diskless: the setting is on, and all waiting replicas announced `capa eof`
    /// (RP-33).
    fn can_sync_diskless(&self, settings: &Settings) -> bool {
        let mut waiting =
            self.replicas.values().filter(|it| matches!(it.state, ReplicaState::WaitsForStart(_)));
        settings.repl_diskless_sync && waiting.all(|replica| replica.sync_options.reads_marks)
    }

    /// Assigns a snapshot to a replica and sends it FULLRESYNC; writes after the snapshot's offset are buffered for it.
    fn assign_snapshot_to_replica(
        &mut self,
        connection: ConnectionId,
        snapshot: &Snapshot,
        cx: &mut Context<'_>,
    ) {
        let Some(replica) = self.replicas.get_mut(&connection) else { return };
        (replica.state, replica.sent) = (ReplicaState::WaitsForEnd, snapshot.offset);
        replica.buffered_until =
            Offset(snapshot.offset.0.saturating_add_unsigned(replica.sync_options.buffer));
        replica.wrote_s = cx.clock.cached_s();
        self.needs_select = true;
        let id = snapshot.id;
        let offset = snapshot.offset;
        cx.emit(Event::FullResync { offset });
        if !replica.sync_options.is_old {
            let reply = Reply::simple(format!("FULLRESYNC {id} {offset}"));
            cx.effects.post(Effect::Client(connection, ClientOutput::Reply(reply)));
        }
    }

    /// Sends one piece of a diskless snapshot to all replicas that wait for it.
    fn send_snapshot_piece(&mut self, piece: &Arc<BulkPiece>, cx: &mut Context<'_>) {
        let now_s = cx.clock.cached_s();
        for (connection, replica) in &mut self.replicas {
            if replica.state == ReplicaState::WaitsForEnd {
                let feed = Feed::Bulk(Arc::clone(piece));
                replica.write_to_socket(*connection, feed, now_s, cx);
            }
        }
    }

    /// Lets the diskless sync child produce its next piece, unless a replica's socket is full.
    pub(super) fn resume_diskless_sync_child(&mut self, cx: &mut Context<'_>) {
        let Some(sync) = &mut self.full_sync else { return };
        let clogged = |replica: &super::AttachedReplica| {
            replica.state == ReplicaState::WaitsForEnd && replica.is_clogged
        };
        let blocked = self.replicas.values().any(clogged);
        if sync.is_working || sync.is_done || blocked {
            return;
        }
        sync.is_working = true;
        let bytes = cx.snapshot_piece.min(sync.snapshot.length - sync.made);
        let work = Work { bytes, keys: sync.snapshot.keys * bytes / sync.snapshot.length };
        cx.effects.push(Effect::Child { child: sync.child, work });
    }

    #[cold]
    fn advance_replicas_after_snapshot(&mut self, sync: &FullSync, clock: Clock, settings: &Settings) {
        let now_s = clock.cached_s();
        for (_, replica) in &mut self.replicas {
            if replica.state != ReplicaState::WaitsForEnd {
                continue;
            }
            if sync.snapshot.streamed {
                (replica.state, replica.ack_s, replica.starts_on_ack) = (ReplicaState::Online, now_s, true);
            } else {
                replica.state = ReplicaState::GetsFile(0);
                replica.file = Some(Arc::clone(&sync.snapshot));
            }
        }
        self.has_output = true;
        self.refresh_good_replicas(clock, settings);
    }

    /// Sends a replica as much of the RDB file as its socket accepts. After the last byte the replica is online
    /// (RP-20).
    pub(super) fn send_rdb_file(
        &mut self,
        connection: ConnectionId,
        settings: &Settings,
        cx: &mut Context<'_>,
    ) {
        let now_s = cx.clock.cached_s();
        let Some(replica) = self.replicas.get_mut(&connection) else { return };
        let Some(snapshot) = replica.file.clone() else { return };
        while let ReplicaState::GetsFile(done) = replica.state
            && !replica.is_clogged
        {
            let bytes = cx.snapshot_piece.min(snapshot.length - done);
            let received = done + bytes;
            let piece = BulkPiece { snapshot: Arc::clone(&snapshot), bytes, received };
            replica.state = ReplicaState::GetsFile(received);
            replica.write_to_socket(connection, Feed::Bulk(Arc::new(piece)), now_s, cx);
            if received >= snapshot.length {
                (replica.state, replica.ack_s, replica.file) = (ReplicaState::Online, now_s, None);
                // A replica reads nothing while it loads, so the writes of those minutes stay in its output buffer.
                replica.starts_on_ack = snapshot.has_bulk();
                self.has_output = true;
            }
        }
        self.refresh_good_replicas(cx.clock, settings);
    }

    /// Cancels the full sync snapshot if no replica waits for it any more. A disk-based save continues if save points
    /// are configured, because its file is still useful.
    pub(super) fn cancel_full_sync_without_replicas(&mut self, settings: &Settings) {
        let is_promised = self.replicas.values().any(|it| it.state == ReplicaState::WaitsForEnd);
        let has_save_points = !settings.save.is_empty();
        let is_useless = |sync: &mut FullSync| !is_promised && (sync.snapshot.streamed || !has_save_points);
        self.full_sync.take_if(is_useless);
    }
}
