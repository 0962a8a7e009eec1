//! The writes of operators and programs, and the keys that a server deletes with their slots.

use std::collections::BTreeSet;

use rcsim_observe::Event;
use rcsim_process_api::{BinaryProcess, SocketId};
use rcsim_protocol::{Command, Reply, Slot, SlotSet, key_slot};

use super::info::{KeyTotals, WriteCount};
use super::state::DataState;
use crate::commands::ClientConnections;
use crate::context::Context;

/// Reports the writes that appear in no client history. The reply shows that a command was executed, and the server's
/// counters show that it changed something.
#[derive(Clone, Debug, Default)]
pub(super) struct RecordedWrites {
    /// The counters before the first unanswered write could be executed.
    before: Option<(WriteCount, KeyTotals)>,
    /// The connections from which the server has read since then.
    readers: BTreeSet<SocketId>,
    /// The counters were unknown for a write.
    has_missed_write: bool,
}

impl RecordedWrites {
    /// Reads the counters in advance while a recorded write is unanswered.
    #[inline]
    pub(super) fn prepare(&mut self, has_unanswered_write: bool, process: &dyn BinaryProcess) {
        if !has_unanswered_write {
            self.before = None;
        } else if self.before.is_none() {
            self.before = query_counters(process);
            self.readers.clear();
        }
    }

    #[inline]
    pub(super) fn note_read(&mut self, socket: SocketId) {
        if self.before.is_some() {
            self.readers.insert(socket);
        }
    }

    /// Reports a write whose reply waits for the disk, if no other command can have changed the counters. The process may
    /// die before that reply, with the write in its files.
    pub(super) fn report_in_progress(
        &mut self,
        clients: &mut ClientConnections,
        state: &DataState,
        cx: &mut Context<'_>,
    ) {
        if let (Some((writes_before, _)), Some(socket), 1) =
            (self.before, self.readers.first(), self.readers.len())
            && WriteCount::query(cx.process).is_some_and(|writes| writes != writes_before)
            && let Some(command) = clients.take_sole_write(*socket)
        {
            self.report_change(&command, None, state, cx);
        }
    }

    pub(super) fn report_answered(
        &mut self,
        command: &Command,
        reply: &Reply,
        state: &DataState,
        cx: &mut Context<'_>,
    ) {
        match reply {
            Reply::Integer(count) if command.is(0, "del") || command.is(0, "unlink") => {
                self.report_change(command, Some(count.unsigned_abs()), state, cx);
            }
            // A script may fail after it has written.
            Reply::Error(_) if !["eval", "evalsha", "fcall"].iter().any(|name| command.is(0, name)) => {}
            _ => self.report_change(command, None, state, cx),
        }
    }

    /// `deleted`: the number of deleted keys, if the reply has it.
    fn report_change(
        &mut self,
        command: &Command,
        deleted: Option<u64>,
        state: &DataState,
        cx: &mut Context<'_>,
    ) {
        let (Some((writes_before, totals_before)), Some((writes, totals))) =
            (&mut self.before, query_counters(cx.process))
        else {
            self.has_missed_write = true;
            return;
        };
        let gone = deleted.unwrap_or(totals_before.keys.saturating_sub(totals.keys));
        totals_before.keys = totals_before.keys.saturating_sub(gone);
        if deleted == Some(0) || (gone == 0 && writes == *writes_before) {
            return;
        }
        let key = (cx.command_keys.keys_of)(command).map_or(command.word(1), |keys| keys.first().copied());
        let has_ttl =
            |key| state.keys(cx.process).and_then(|keys| keys.entries.get(key)?.expires_at_ms).is_some();
        let ends = totals.keys_with_ttl > 0 && key.is_some_and(has_ttl);
        cx.emit(Event::KeysChanged { slot: key.map(key_slot), gone, ends });
    }

    pub(super) fn has_missed_write(&self) -> bool {
        self.has_missed_write
    }
}

fn query_counters(process: &dyn BinaryProcess) -> Option<(WriteCount, KeyTotals)> {
    WriteCount::query(process).zip(KeyTotals::query(process))
}

/// Reports the keys that a server deletes because it loses their slots or is reset (SO-11, AO-19).
#[derive(Clone, Debug, Default)]
pub(super) struct DroppedKeys {
    /// The slots that the server may lose in this iteration of its event loop, each with its number of keys.
    endangered: Vec<(Slot, usize)>,
}

impl DroppedKeys {
    pub(super) fn count_keys(&mut self, slots: &SlotSet, state: &DataState, process: &dyn BinaryProcess) {
        let (Some(first), Some(last)) = (slots.iter().next(), slots.iter().last()) else { return };
        self.endangered = state.key_counts(process, first, last).unwrap_or_default();
        self.endangered.retain(|(slot, _)| slots.contains(*slot));
    }

    /// Redis 8 deletes the keys of migrated slots at the end of the iteration, after it has saved nodes.conf.
    #[inline]
    pub(super) fn end_run(&mut self, is_iteration_over: bool, state: &DataState, cx: &mut Context<'_>) {
        if let (Some((first, _)), Some((last, _))) = (self.endangered.first(), self.endangered.last())
            && let Some(after) = state.key_counts(cx.process, *first, *last)
        {
            let is_emptied =
                |(slot, _): &mut (Slot, usize)| after.binary_search_by_key(&*slot, |it| it.0).is_err();
            let keys: usize = self.endangered.extract_if(.., is_emptied).map(|(_, count)| count).sum();
            if keys > 0 {
                cx.emit(Event::KeysDropped { keys: keys as u64 });
            }
        }
        if is_iteration_over {
            self.endangered.clear();
        }
    }
}
