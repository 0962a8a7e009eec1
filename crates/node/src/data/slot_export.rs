//! Slots that leave whole for another master: their keys as a snapshot, and the writes since.
//!
//! Rules: DV-58, DV-59. A child makes the snapshot, as the commands that make each key; meanwhile the writes pile up. From
//! its end on, what a turn wrote leaves with the end of the turn. Never: decides when slots move, or whose they are; that
//! is `cluster`.

use std::collections::VecDeque;
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_protocol::{Command, Slot, SlotSet, key_slot};

use super::replication::StreamChunk;
use crate::command_table::find::look_up_any;
use crate::context::Context;
use crate::data::Data;
use crate::data::commands::rebuild::rebuilding;
use crate::data::slot_channel::SlotChannel;
use crate::effect::{Effect, Work};

/// The child's commands come in pieces of about this size, in bytes.
const PIECE: u64 = 256 * 1024;

/// All exports that have a connection.
pub(super) type Exports = LiteMap<SlotChannel, SlotExport>;

/// The keys of some slots on their way.
#[derive(Clone, Debug)]
pub(super) struct SlotExport {
    slots: SlotSet,
    snapshot: ExportSnapshot,
    /// What was written is sent with the end of each turn; before, it piles up.
    is_streaming: bool,
    /// What is not sent yet, and its bytes.
    queued: Vec<Command>,
    queued_bytes: u64,
}

/// How far the snapshot is.
#[derive(Clone, Debug)]
enum ExportSnapshot {
    /// It was not begun.
    Due,
    /// A child makes these pieces, one after the other; each with the number of its keys.
    Making { child: u32, pieces: VecDeque<(Arc<StreamChunk>, u64)> },
    /// All of it was sent; the timer has not seen yet that the child has ended.
    Made,
    /// The child is gone.
    Over,
}

impl SlotExport {
    /// Whether the writes belong to what the target gets.
    fn has_begun(&self) -> bool {
        !matches!(self.snapshot, ExportSnapshot::Due)
    }

    /// Whether there is a child.
    fn has_child(&self) -> bool {
        matches!(self.snapshot, ExportSnapshot::Making { .. } | ExportSnapshot::Made)
    }

    fn push(&mut self, command: Command) {
        self.queued_bytes += command.resp_len();
        self.queued.push(command);
    }
}

impl Data {
    /// The keys of these slots are to leave on this connection.
    pub(crate) fn add_export(&mut self, channel: SlotChannel, slots: SlotSet) {
        let (snapshot, is_streaming) = (ExportSnapshot::Due, true);
        let export = SlotExport { slots, snapshot, is_streaming, queued: Vec::new(), queued_bytes: 0 };
        self.exports.insert(channel, export);
    }

    /// An export is over. If its child is at work, what that makes is void.
    pub(crate) fn drop_export(&mut self, channel: SlotChannel) {
        self.exports.remove(&channel);
    }

    /// Whether a child makes a snapshot of slots.
    pub(super) fn makes_slot_snapshot(&self) -> bool {
        self.exports.values().any(SlotExport::has_child)
    }

    /// Says something to the target, behind all that was written so far.
    pub(crate) fn tell_target(&mut self, channel: SlotChannel, command: Command) {
        if let Some(export) = self.exports.get_mut(&channel) {
            export.push(command);
        }
    }

    /// Begins the snapshot, unless there is another child; says whether it did.
    pub(crate) fn begin_slot_snapshot(&mut self, channel: SlotChannel, out: &mut Context<'_>) -> bool {
        if self.has_child() {
            return false;
        }
        self.replication.children += 1;
        let child = self.replication.children;
        let Some(export) = self.exports.get(&channel) else { return false };
        let mut pieces = self.pieces_of(&export.slots);
        let end = Command::new(["CLUSTER", "SYNCSLOTS", "SNAPSHOT-EOF"]);
        pieces.push_back((Arc::new(StreamChunk { bytes: end.resp_len(), commands: vec![end] }), 0));
        let memory = self.keyspace.memory();
        out.effects.push(Effect::Fork { memory });
        self.counts.forks += 1;
        if let Some(export) = self.exports.get_mut(&channel) {
            export.snapshot = ExportSnapshot::Making { child, pieces };
            export.is_streaming = false;
        }
        self.let_slot_child_go_on(channel, out);
        true
    }

    /// The commands that make the keys of these slots, in pieces.
    fn pieces_of(&self, slots: &SlotSet) -> VecDeque<(Arc<StreamChunk>, u64)> {
        let mut pieces = VecDeque::new();
        let (mut commands, mut bytes, mut keys) = (Vec::new(), 0, 0);
        for key in slots.iter().flat_map(|slot| self.keyspace.keys_in_slot(slot)) {
            let Some(entry) = self.keyspace.get(key) else { continue };
            for command in rebuilding(key, entry, self.behaviour.version) {
                bytes += command.resp_len();
                commands.push(command);
            }
            keys += 1;
            if bytes >= PIECE {
                let chunk = StreamChunk { commands: std::mem::take(&mut commands), bytes };
                pieces.push_back((Arc::new(chunk), keys));
                (bytes, keys) = (0, 0);
            }
        }
        if !commands.is_empty() {
            pieces.push_back((Arc::new(StreamChunk { commands, bytes }), keys));
        }
        pieces
    }

    fn let_slot_child_go_on(&mut self, channel: SlotChannel, out: &mut Context<'_>) {
        let Some(export) = self.exports.get_mut(&channel) else { return };
        let ExportSnapshot::Making { child, pieces } = &export.snapshot else { return };
        match pieces.front() {
            Some((piece, keys)) => {
                let work = Work { bytes: piece.bytes, keys: *keys };
                out.effects.push(Effect::Child { child: *child, work });
            }
            None => export.snapshot = ExportSnapshot::Made,
        }
    }

    /// The child has made another piece, which leaves at once.
    pub(super) fn slot_child_worked(&mut self, child: u32, out: &mut Context<'_>) {
        let exports = self.exports.iter_mut();
        let mut made = exports.filter_map(|(channel, export)| match &mut export.snapshot {
            ExportSnapshot::Making { child: mine, pieces } if *mine == child => {
                Some((*channel, pieces.pop_front()?))
            }
            _ => None,
        });
        let Some((channel, (piece, _))) = made.next() else { return };
        drop(made);
        channel.send(piece, out);
        self.let_slot_child_go_on(channel, out);
    }

    /// The timer finds that a child has ended; returns its export, whose writes are sent from now on.
    pub(crate) fn reap_slot_child(&mut self) -> Option<SlotChannel> {
        let is_made = |export: &SlotExport| matches!(export.snapshot, ExportSnapshot::Made);
        let (channel, export) = self.exports.iter_mut().find(|(_, export)| is_made(export))?;
        (export.snapshot, export.is_streaming) = (ExportSnapshot::Over, true);
        Some(*channel)
    }

    /// The target has the snapshot, so it may get the writes, even if the child has not ended yet.
    pub(crate) fn stream_writes(&mut self, channel: SlotChannel) {
        if let Some(export) = self.exports.get_mut(&channel) {
            export.is_streaming = true;
        }
    }

    /// How much was written and not sent to the target yet, in bytes.
    pub(crate) fn unsent(&self, channel: SlotChannel) -> u64 {
        self.exports.get(&channel).map_or(0, |export| export.queued_bytes)
    }

    /// An export for which more has piled up than `client-output-buffer-limit` allows for replicas, at once (RP-22).
    pub(crate) fn overfull_export(&self) -> Option<SlotChannel> {
        let limit = self.settings.client_output_buffer_limit.replica.hard;
        let is_over = |export: &SlotExport| limit > 0 && export.queued_bytes >= limit;
        self.exports.iter().find(|(_, export)| is_over(export)).map(|(channel, _)| *channel)
    }

    /// A write took place: the target of its slot gets it, too. What names no key, as MULTI, does not matter there: the
    /// slots are not seen before they are complete.
    pub(super) fn feed_exports(&mut self, command: &Command) {
        let keys = look_up_any(command).and_then(|known| known.keys.of(command).next().map(key_slot));
        let Some(slot): Option<Slot> = keys else { return };
        for (_, export) in &mut self.exports {
            if export.has_begun() && export.slots.contains(slot) {
                export.push(command.clone());
            }
        }
    }

    /// Sends what the turn had for the targets.
    #[inline]
    pub(crate) fn send_to_targets(&mut self, out: &mut Context<'_>) {
        if !self.exports.is_empty() {
            self.send_queued(out);
        }
    }

    #[inline(never)]
    fn send_queued(&mut self, out: &mut Context<'_>) {
        for (channel, export) in &mut self.exports {
            if export.is_streaming && !export.queued.is_empty() {
                let commands = std::mem::take(&mut export.queued);
                let bytes = std::mem::take(&mut export.queued_bytes);
                channel.send(Arc::new(StreamChunk { commands, bytes }), out);
            }
        }
    }
}
