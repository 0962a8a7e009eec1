//! The source's data in an atomic slot migration: a snapshot of the slots' keys, then the writes since the fork.
//!
//! Rules: DV-58, DV-59. A forked child produces the snapshot as commands that rebuild each key, while new writes are
//! queued. After that, each turn's writes are sent at its end. The protocol itself is in `migration`.

use std::collections::VecDeque;
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{Command, Slot, SlotSet, key_slot};

use super::replication::StreamChunk;
use crate::command_table::CommandTable;
use crate::context::Context;
use crate::data::Data;
use crate::data::commands::rebuild::commands_to_recreate_key;
use crate::data::keyspace::DatabaseId;
use crate::data::slot_channel::SlotChannel;
use crate::effect::{Effect, Work};

/// The export child sends its commands in pieces of about this many bytes.
const PIECE: u64 = 256 * 1024;

/// All running slot exports, by connection.
pub(super) type Exports = LiteMap<SlotChannel, SlotExport>;

/// The export of some slots' keys to one target.
#[derive(Clone, Debug)]
pub(super) struct SlotExport {
    slots: SlotSet,
    snapshot: ExportSnapshot,
    /// Writes are sent to the target at the end of each turn; while this is false, they stay queued.
    is_streaming: bool,
    /// The commands that are not sent to the target yet.
    queued: Vec<Command>,
    queued_bytes: u64,
    /// The database that the queued commands have selected.
    database: DatabaseId,
}

/// The progress of a slot export's snapshot.
#[derive(Clone, Debug)]
enum ExportSnapshot {
    /// The snapshot has not started.
    Due,
    /// A child sends these pieces in order; each comes with its number of keys.
    Making { child: u32, pieces: VecDeque<(Arc<StreamChunk>, u64)> },
    /// The whole snapshot was sent; the timer has not reaped the child yet.
    Made,
    /// The export child has been reaped.
    Over,
}

impl SlotExport {
    /// Whether the snapshot has started, so that new writes must be forwarded to the target.
    fn has_snapshot_started(&self) -> bool {
        !matches!(self.snapshot, ExportSnapshot::Due)
    }

    /// Whether this export's child is running or not yet reaped.
    fn has_child(&self) -> bool {
        matches!(self.snapshot, ExportSnapshot::Making { .. } | ExportSnapshot::Made)
    }

    fn push(&mut self, command: Command) {
        self.queued_bytes += command.resp_len();
        self.queued.push(command);
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self) -> usize {
        assert_eq!(
            self.queued_bytes,
            self.queued.iter().map(Command::resp_len).sum::<u64>(),
            "the bytes queued for export"
        );
        self.queued.len()
    }
}

impl Data {
    /// Registers an export of these slots over this connection.
    pub(crate) fn add_export(&mut self, channel: SlotChannel, slots: SlotSet) {
        let snapshot = ExportSnapshot::Due;
        let is_streaming = true;
        let queued = Vec::new();
        let database = DatabaseId::FIRST;
        let export = SlotExport { slots, snapshot, is_streaming, queued, queued_bytes: 0, database };
        self.exports.insert(channel, export);
    }

    /// Removes an export; further output of its child is ignored.
    pub(crate) fn drop_export(&mut self, channel: SlotChannel) {
        self.exports.remove(&channel);
    }

    /// Whether a slot export child is running or not yet reaped.
    pub(super) fn has_export_child(&self) -> bool {
        self.exports.values().any(SlotExport::has_child)
    }

    /// The connection that the export child with this number writes to.
    pub(crate) fn channel_of_export_child(&self, number: u32) -> Option<SlotChannel> {
        let has_it = |export: &SlotExport| matches!(export.snapshot, ExportSnapshot::Making { child, .. } if child == number);
        self.exports.iter().find(|(_, export)| has_it(export)).map(|(channel, _)| *channel)
    }

    /// Queues a SYNCSLOTS message for the target, after all writes so far.
    pub(crate) fn queue_for_export_target(&mut self, channel: SlotChannel, command: Command) {
        if let Some(export) = self.exports.get_mut(&channel) {
            export.push(command);
        }
    }

    /// Forks the export child, unless another child is running; returns whether it did.
    pub(crate) fn begin_slot_snapshot(&mut self, channel: SlotChannel, cx: &mut Context<'_>) -> bool {
        if self.has_child() {
            return false;
        }
        self.replication.children += 1;
        let child = self.replication.children;
        let Some(export) = self.exports.get(&channel) else { return false };
        let mut pieces = self.build_export_pieces(&export.slots);
        let end = Command::new(["CLUSTER", "SYNCSLOTS", "SNAPSHOT-EOF"]);
        pieces.push_back((Arc::new(StreamChunk { bytes: end.resp_len(), commands: vec![end] }), 0));
        let memory = self.keyspace.memory();
        cx.effects.push(Effect::Fork { memory });
        self.counts.forks += 1;
        if let Some(export) = self.exports.get_mut(&channel) {
            export.snapshot = ExportSnapshot::Making { child, pieces };
            export.is_streaming = false;
        }
        self.resume_export_child(channel, cx);
        true
    }

    /// Builds the commands that rebuild the keys of these slots, split into pieces.
    fn build_export_pieces(&self, slots: &SlotSet) -> VecDeque<(Arc<StreamChunk>, u64)> {
        let mut pieces = VecDeque::new();
        let mut commands = Vec::new();
        let mut bytes = 0;
        let mut keys = 0;
        let mut selected = DatabaseId::FIRST;
        let found = self.keyspace.databases().flat_map(|database| {
            slots.iter().flat_map(|slot| database.keys_in_slot(slot)).map(|key| (database.id(), key))
        });
        for (database, key) in found {
            let Some(entry) = self.keyspace.get_in(database, key) else { continue };
            let select =
                (std::mem::replace(&mut selected, database) != database).then(|| database.select_command());
            for command in
                select.into_iter().chain(commands_to_recreate_key(key, entry, self.behaviour.version))
            {
                bytes += command.resp_len();
                let bulk = Weight::of_command(&command);
                commands.push(command);
                if let Some(bulk) = bulk {
                    let chunk = StreamChunk { commands: std::mem::take(&mut commands), bytes };
                    pieces.push_back((Arc::new(chunk), keys + bulk.items));
                    (bytes, keys) = (0, 0);
                }
            }
            keys += 1;
            if bytes >= PIECE {
                let chunk = StreamChunk { commands: std::mem::take(&mut commands), bytes };
                pieces.push_back((Arc::new(chunk), keys));
                (bytes, keys) = (0, 0);
            }
        }
        if selected != DatabaseId::FIRST {
            // The writes that follow the snapshot begin in database 0.
            let select = DatabaseId::FIRST.select_command();
            bytes += select.resp_len();
            commands.push(select);
        }
        if !commands.is_empty() {
            pieces.push_back((Arc::new(StreamChunk { commands, bytes }), keys));
        }
        pieces
    }

    fn resume_export_child(&mut self, channel: SlotChannel, cx: &mut Context<'_>) {
        let Some(export) = self.exports.get_mut(&channel) else { return };
        let ExportSnapshot::Making { child, pieces } = &export.snapshot else { return };
        match pieces.front() {
            Some((piece, keys)) => {
                let work = Work { bytes: piece.bytes, keys: *keys };
                cx.effects.push(Effect::Child { child: *child, work });
            }
            None => export.snapshot = ExportSnapshot::Made,
        }
    }

    /// Sends the piece that the export child has just produced to the target.
    pub(super) fn handle_export_child_progress(&mut self, child: u32, cx: &mut Context<'_>) {
        let exports = self.exports.iter_mut();
        let mut made = exports.filter_map(|(channel, export)| match &mut export.snapshot {
            ExportSnapshot::Making { child: mine, pieces } if *mine == child => {
                Some((*channel, pieces.pop_front()?))
            }
            _ => None,
        });
        let Some((channel, (piece, _))) = made.next() else { return };
        drop(made);
        channel.send(piece, cx);
        self.resume_export_child(channel, cx);
    }

    /// Reaps an export child that has finished, and returns its connection. That export's queued writes are sent from
    /// now on.
    pub(crate) fn reap_export_child(&mut self) -> Option<SlotChannel> {
        let is_made = |export: &SlotExport| matches!(export.snapshot, ExportSnapshot::Made);
        let (channel, export) = self.exports.iter_mut().find(|(_, export)| is_made(export))?;
        (export.snapshot, export.is_streaming) = (ExportSnapshot::Over, true);
        Some(*channel)
    }

    /// Starts sending queued writes because the target has the snapshot, even if the child is not reaped yet.
    pub(crate) fn start_streaming_export(&mut self, channel: SlotChannel) {
        if let Some(export) = self.exports.get_mut(&channel) {
            export.is_streaming = true;
        }
    }

    /// The bytes of writes that are queued for the target and not yet sent.
    pub(crate) fn unsent_export_bytes(&self, channel: SlotChannel) -> u64 {
        self.exports.get(&channel).map_or(0, |export| export.queued_bytes)
    }

    /// Finds an export whose queue has reached the hard `client-output-buffer-limit` for replicas (RP-22).
    pub(crate) fn find_export_over_output_limit(&self) -> Option<SlotChannel> {
        let limit = self.settings.client_output_buffer_limit.replica.hard;
        let is_over = |export: &SlotExport| limit > 0 && export.queued_bytes >= limit;
        self.exports.iter().find(|(_, export)| is_over(export)).map(|(channel, _)| *channel)
    }

    /// Queues a write for the export that contains its slot. Commands without keys, such as MULTI, are skipped: the
    /// target hides the slots until they are complete.
    pub(super) fn queue_write_for_exports(&mut self, command: &Command, database: DatabaseId) {
        let keys = CommandTable::of(self.behaviour.version)
            .look_up_name(command)
            .ok()
            .and_then(|known| known.keys.of(command).next().map(key_slot));
        let Some(slot): Option<Slot> = keys else { return };
        for (_, export) in &mut self.exports {
            if export.has_snapshot_started() && export.slots.contains(slot) {
                if std::mem::replace(&mut export.database, database) != database {
                    export.push(database.select_command());
                }
                export.push(command.clone());
            }
        }
    }

    /// Sends the writes of this turn to the targets of slot migrations.
    #[inline]
    pub(crate) fn send_to_export_targets(&mut self, cx: &mut Context<'_>) {
        if !self.exports.is_empty() {
            self.send_queued_export_writes(cx);
        }
    }

    #[inline(never)]
    fn send_queued_export_writes(&mut self, cx: &mut Context<'_>) {
        for (channel, export) in &mut self.exports {
            if export.is_streaming && !export.queued.is_empty() {
                let commands = std::mem::take(&mut export.queued);
                let bytes = std::mem::take(&mut export.queued_bytes);
                channel.send(Arc::new(StreamChunk { commands, bytes }), cx);
            }
        }
    }
}
