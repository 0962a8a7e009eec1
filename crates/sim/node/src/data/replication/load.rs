//! The replica's side of a full sync: it replaces its data with the master's snapshot.
//!
//! Rules: RP-12, RP-20, RP-21, BT-3, LP-9, CF-21, DV-68. Until the snapshot has arrived, the replica serves its old
//! data and remembers its old replication position. Then it drops both and stops the AOF. While it loads, no timer runs
//! and data commands get LOADING. With `repl-diskless-load`, loading starts at the first byte; with `swapdb`, the old
//! data and position are kept until the new data are complete.

use std::sync::Arc;

use rcsim_observe::Event;
use rcsim_observe::reason::ReplicationDown;
use rcsim_protocol::settings::DisklessLoad;
use rcsim_protocol::{Change, Command, Offset, ReplicationId, Rule};

use super::{BulkPiece, Replication, Snapshot, StreamChunk};
use crate::context::Context;
use crate::data::keyspace::Functions;
use crate::data::slot_import::Imports;
use crate::data::{Data, DataHost, ReplicaHost};
use crate::effect::{BulkTask, Effect, Work};

/// The REPLCONF option that stands for the newline with which a replica keeps its link alive while it loads.
pub(super) const NEWLINE: &str = "rcsim-newline";
/// A replica also sends one each time it has freed this many old keys.
const FREED_PER_NEWLINE: u64 = 1_000_000;

/// A snapshot that this replica is receiving from its master.
#[derive(Clone, Debug)]
pub(crate) struct Incoming {
    /// The replication ID and offset from the master's FULLRESYNC reply.
    announced: Option<(ReplicationId, Offset)>,
    /// The bytes of the snapshot received so far.
    pub(crate) received: u64,
    /// The snapshot's size in bytes; unknown before the first piece, and throughout a diskless sync.
    pub(crate) length: Option<u64>,
    /// The snapshot is loaded straight from the socket (`repl-diskless-load`).
    direct: bool,
    /// The old data are kept while the snapshot loads (`swapdb`).
    beside: bool,
    /// The number of the load, once it has started; results of earlier loads are ignored.
    loading: Option<u32>,
    /// Replicated commands that arrived while the snapshot was loading.
    queued: Vec<Arc<StreamChunk>>,
    /// The master closed the connection while the snapshot was loading.
    hung_up: bool,
    /// The received snapshot, while it is being written to the disk.
    pub(super) written: Option<Arc<Snapshot>>,
    /// The fully received snapshot, while it is being loaded.
    complete: Option<Arc<Snapshot>>,
}

impl Incoming {
    pub(super) fn new(announced: Option<(ReplicationId, Offset)>) -> Incoming {
        Incoming {
            announced,
            received: 0,
            length: None,
            direct: false,
            beside: false,
            loading: None,
            queued: Vec::new(),
            hung_up: false,
            written: None,
            complete: None,
        }
    }
}

impl Data {
    /// Handles a piece of the master's snapshot.
    pub(super) fn receive_snapshot_piece(
        &mut self,
        piece: &BulkPiece,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        let is_empty = self.keyspace.total_keys() == 0;
        let Some(incoming) = &mut self.replication.incoming else { return };
        let is_first = incoming.received == 0;
        incoming.received = piece.received;
        incoming.length = (!piece.snapshot.streamed).then_some(piece.snapshot.length);
        if is_first {
            incoming.direct = match self.settings.repl_diskless_load {
                DisklessLoad::Disabled => false,
                DisklessLoad::OnEmptyDb => is_empty,
                DisklessLoad::SwapDb | DisklessLoad::FlushDb | DisklessLoad::FlushBeforeLoad => true,
            };
            incoming.beside = self.settings.repl_diskless_load == DisklessLoad::SwapDb;
        }
        let direct = incoming.direct;
        if is_first && direct {
            self.begin_loading(&piece.snapshot, host, cx);
        }
        let bulk = piece.snapshot.keyspace.bulk().share(piece.bytes, piece.snapshot.length.max(1));
        cx.work_on_bulk(if direct { BulkTask::Load } else { BulkTask::Store }, bulk);
        if !piece.is_last() {
            return;
        }
        if direct {
            self.load_snapshot(&piece.snapshot, host, cx);
        } else {
            self.save_received_rdb(&piece.snapshot, cx);
        }
    }

    /// Loads a completely received snapshot, unless it was loaded while it arrived.
    pub(super) fn load_snapshot(
        &mut self,
        snapshot: &Arc<Snapshot>,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        let old_keys = self.keyspace.total_keys();
        let direct = self.replication.incoming.as_ref().is_some_and(|incoming| incoming.direct);
        if !direct {
            self.begin_loading(snapshot, host, cx);
        }
        if !self.behaviour.version.syncs_from(snapshot.made_by) {
            // The old data have already been flushed, except with `swapdb` or in versions that check first (DV-117).
            return self.close_master_link(ReplicationDown::Unreadable, cx);
        }
        let Some(incoming) = &mut self.replication.incoming else { return };
        incoming.complete = Some(Arc::clone(snapshot));
        let work = if direct { Work::default() } else { snapshot.work() };
        cx.effects.push(Effect::Load { load: incoming.loading.unwrap_or(0), work, old_keys });
    }

    /// Prepares to load the master's snapshot: stops the AOF, kills a background save and, except with `swapdb`,
    /// flushes the old data for good (RP-21).
    pub(super) fn begin_loading(
        &mut self,
        snapshot: &Snapshot,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        let load = self.replication.allocate_load_number();
        let Some(incoming) = &mut self.replication.incoming else { return };
        incoming.loading = Some(load);
        let beside = incoming.beside;
        if !beside {
            self.discard_replication_history(host, cx);
        }
        self.stop_aof_if_enabled(cx);
        self.kill_bgsave_child(host, cx);
        let is_refused = self.behaviour.has(Change::UnreadableRdbKeepsData)
            && !self.behaviour.version.syncs_from(snapshot.made_by);
        if !beside && !is_refused && self.keeps(Rule::NewDataReplaceOld) {
            let old = self.keyspace.bulk();
            if !self.settings.replica_lazy_flush {
                for part in old.split(old.items.div_ceil(FREED_PER_NEWLINE)) {
                    cx.effects.push(Effect::SendMaster(newline()));
                    cx.work_on_bulk(BulkTask::Flush, part);
                }
            }
            self.keyspace.clear();
            self.keyspace.set_functions(Functions::default());
        }
    }

    /// Forgets the old replication position and backlog, and disconnects this node's own replicas.
    fn discard_replication_history(&mut self, host: &mut dyn DataHost, cx: &mut Context<'_>) {
        self.replication.cached = None;
        self.drop_replicas(host, cx);
        self.replication.backlog = None;
    }

    /// Whether data are being loaded, at startup or in a full sync: data commands are refused and no timer runs (LP-9).
    pub(crate) fn is_loading(&self) -> bool {
        self.persistence.is_starting()
            || self.replication.incoming.as_ref().is_some_and(|incoming| incoming.loading.is_some())
    }

    /// Applies `repl-timeout` to a load from the socket, during which the normal timer does not run (RP-12).
    pub(crate) fn check_load_timeout(&mut self, cx: &mut Context<'_>) {
        if self.replication.incoming.as_ref().is_some_and(|incoming| incoming.complete.is_none()) {
            self.check_master_timeout(cx);
        }
    }

    /// Finishes a full sync: installs the snapshot, and takes over its replication ID and offset (RP-21).
    pub(crate) fn finish_full_sync(&mut self, load: u32, host: &mut impl ReplicaHost, cx: &mut Context<'_>) {
        let mine = |incoming: &mut Incoming| incoming.loading == Some(load);
        let Some(incoming) = self.replication.incoming.take_if(mine) else { return };
        let (Some(snapshot), Some(address)) = (incoming.complete, self.replication.link.address()) else {
            return;
        };
        if incoming.beside {
            self.discard_replication_history(host, cx);
        }
        if self.keeps(Rule::NewDataReplaceOld) {
            self.keyspace.replace_with(snapshot.keyspace.clone());
        } else {
            for database in snapshot.keyspace.databases() {
                self.select(database.id());
                database.entries().for_each(|(key, entry)| self.keyspace.insert(key, entry.clone()));
            }
            self.keyspace.set_functions(snapshot.keyspace.functions().clone());
        }
        host.restore_open_slots(&snapshot.open_slots, cx);
        self.imports = Imports::new(snapshot.imports.clone());
        host.track_loaded_imports(self, cx);
        let place = incoming.announced.unwrap_or((snapshot.id, snapshot.offset));
        (self.replication.id, self.replication.offset) = place;
        self.replication.database = snapshot.database;
        (self.replication.previous, self.replication.strayed) = (None, false);
        self.replication.ensure_backlog();
        self.emit_data_digest(cx);
        if !incoming.direct {
            self.remove_sync_rdb_if_configured(cx);
        }
        self.replication.mark_master_link_up(address, true, host, cx);
        self.restart_aof_after_sync(cx);
        if snapshot.streamed || snapshot.has_bulk() {
            // RP-20: after a diskless sync, the master starts the stream only at the first ACK.
            self.send_ack_to_master(cx);
        }
        for chunk in incoming.queued {
            self.apply_replication_stream(&chunk, host, cx);
        }
        if incoming.hung_up {
            self.handle_master_link_loss(ReplicationDown::Lost, cx);
        }
    }
}

/// The command that stands for a loading replica's newline.
pub fn newline() -> Command {
    Command::new(["REPLCONF", NEWLINE, ""])
}

/// Whether this is that command. A real master must not get it, or it closes the link.
pub fn is_newline(command: &Command) -> bool {
    command.is(0, "replconf") && command.is(1, NEWLINE)
}

impl Replication {
    /// Whether the old data are served during a `swapdb` load, which requires an unchanged replication ID.
    pub(crate) fn serves_while_loading(&self) -> bool {
        self.incoming.as_ref().is_some_and(|incoming| {
            let same = incoming.announced.is_some_and(|(id, _)| id == self.id);
            incoming.loading.is_some() && incoming.beside && same
        })
    }

    /// Allocates the number for a new load.
    pub(in crate::data) fn allocate_load_number(&mut self) -> u32 {
        self.loads += 1;
        self.loads
    }

    /// Queues replicated commands that arrive before the snapshot is loaded; they are applied afterwards.
    pub(super) fn queue_stream_until_loaded(&mut self, chunk: Arc<StreamChunk>) {
        if let Some(incoming) = &mut self.incoming {
            incoming.queued.push(chunk);
        }
    }

    /// Defers a closed master connection until the received snapshot is loaded; returns whether it was deferred.
    pub(super) fn defer_disconnect_while_loading(&mut self) -> bool {
        let complete = |incoming: &&mut Incoming| incoming.complete.is_some();
        let Some(incoming) = self.incoming.as_mut().filter(complete) else { return false };
        incoming.hung_up = true;
        true
    }

    /// Aborts a full sync. If the old data were already flushed, the node stays empty.
    pub(super) fn abort_sync(&mut self, why: ReplicationDown, cx: &mut Context<'_>) {
        let Some(incoming) = self.incoming.take() else { return };
        cx.emit(Event::SyncAborted { why, received: incoming.received });
    }
}
