//! Stream marks: events with a digest of a node's data at a replication offset, so that checkers can compare nodes.
//! Also the key deletions that bypass the replication stream.
//!
//! Rules: RP-1, RP-4. The offset alone decides whether it is marked, so all nodes mark the same offsets. The start and
//! end of a full sync and changes of the replication ID are marked too. A master marks at the end of a turn, when all
//! its writes are in the stream; a replica marks between two commands. The node's behaviour never depends on marks.

use rcsim_observe::{DataDigest, DataPoint, Event};
use rcsim_protocol::{Change, Command, Slot};

use crate::context::Context;
use crate::data::Data;
use crate::data::keyspace::Keyspace;
use crate::effect::BulkTask;

/// On average, one in this many replication offsets gets a data digest event.
const ONE_IN: u64 = 32;

impl Data {
    /// Emits a digest of the data for the checkers, if the current replication offset is one of the sampled offsets.
    pub(super) fn emit_digest_if_sampled(&self, cx: &mut Context<'_>) {
        let offset = self.replication.offset.0 as u64;
        let mixed = offset.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
        if mixed.is_multiple_of(ONE_IN) {
            self.emit_data_digest(cx);
        }
    }

    /// Emits a digest of the data at the current replication offset, for the checkers.
    pub(super) fn emit_data_digest(&self, cx: &mut Context<'_>) {
        if let Some(DataPoint { stream, offset, data }) = self.digest_at_current_offset() {
            cx.emit(Event::StreamMark { stream, offset, data });
        }
    }

    /// A digest of the data with their replication ID and offset. `None` if the data match no single offset: before the
    /// first replica (RP-2), while loading, and after a local write on a replica (RP-5).
    pub(crate) fn digest_at_current_offset(&self) -> Option<DataPoint> {
        let replication = &self.replication;
        let is_whole = replication.backlog.is_some() && !self.is_loading() && !replication.strayed;
        // A suspended script has writes that are not propagated yet.
        let is_whole = is_whole && self.queued_propagation_len() == 0;
        is_whole.then(|| DataPoint {
            stream: replication.id,
            offset: replication.offset,
            data: DataDigest(self.keyspace.digest()),
        })
    }

    /// Deletes the keys of slots that this node has lost. Redis 7.0 does not propagate the deletion (SO-11); later
    /// versions do (DV-14).
    pub(crate) fn delete_slots(&mut self, slots: &[Slot], cx: &mut Context<'_>) {
        let is_propagated = self.behaviour.has(Change::LostKeysArePropagated);
        let delete_in_database = |data: &mut Data, cx: &mut Context<'_>| {
            if is_propagated {
                let keys = slots.iter().flat_map(|slot| data.keyspace.keys_in_slot(*slot));
                for key in keys.map(|key| key.to_vec()).collect::<Vec<_>>() {
                    data.propagate(Command::new([&b"DEL"[..], &key]), cx);
                }
            }
            data.delete_without_propagating(|keyspace| keyspace.delete_lost_slots(slots, is_propagated), cx);
        };
        let bulk = self.keyspace.bulk();
        self.for_each_database(|data| delete_in_database(data, cx));
        cx.work_on_bulk(BulkTask::Discard, bulk - self.keyspace.bulk());
    }

    /// Whether writes are paused, and a write would go to the AOF or the replication stream (DV-105).
    pub(crate) fn would_propagate_while_paused(&self) -> bool {
        self.is_paused && (self.settings.appendonly || self.replication.backlog.is_some())
    }

    /// Deletes all keys. Most versions do not propagate that (AO-19, DV-153), and some overwrite the RDB file (DV-106).
    pub(crate) fn delete_all(&mut self, cx: &mut Context<'_>) {
        let is_lazy =
            self.behaviour.has(Change::ResetMayFlushLazily) && self.settings.lazyfree_lazy_user_flush;
        if !is_lazy {
            self.execution.freed.push((BulkTask::Reset, self.keyspace.bulk()));
        }
        if self.behaviour.has(Change::ResetFlushIsPropagated) {
            self.propagate(Command::new(["FLUSHALL"]), cx);
        }
        self.delete_without_propagating(Keyspace::clear, cx);
        if self.behaviour.has(Change::ResetRewritesRdb) {
            self.note_flush(cx.clock);
        }
    }

    fn delete_without_propagating(&mut self, delete: impl FnOnce(&mut Keyspace), cx: &mut Context<'_>) {
        let before = self.keyspace.total_keys_with_bulk();
        delete(&mut self.keyspace);
        let keys = before - self.keyspace.total_keys_with_bulk();
        if keys > 0 {
            cx.emit(Event::KeysDropped { keys });
        }
    }
}
