//! What the scenario's `data` do to a process: the time that work on them takes, and their background writes.

use std::collections::VecDeque;
use std::sync::Arc;

use rcsim_devices::End;
use rcsim_engine::Span;
use rcsim_node::replication::SOCKET_ROOM;
use rcsim_node::{BulkTask, BulkWrites, Effect, Input, SlotChannel, Work};
use rcsim_observe::NodeView;
use rcsim_observe::circumstances::BlockCause;
use rcsim_protocol::bulk::{WRITE_PIECE, Weight};

use super::{Hold, ModelProcess};
use crate::event::{FinishedWork, Wakeup};
use crate::host::HostContext;
use crate::host::costs::{disk_duration, times};

/// Background writes arrive when they fill a command, but not more often than this.
const SHORTEST_WRITE_INTERVAL: Span = Span::from_millis(10);
/// A node without slots also looks at this interval whether it has got some.
const LONGEST_WRITE_INTERVAL: Span = Span::from_millis(100);
/// A process that was blocked gets only the writes of this last period, in ns. Earlier ones have timed out.
const WRITERS_PATIENCE_NS: u64 = 1_000_000_000;
/// The time that a command needs to free one key, in ns. Real servers took 100 to 730 ns, depending on their version and
/// the machine's load.
const FREE_NS_PER_KEY: u64 = 430;

/// The time that a flush or a reset needs to free bulk.
pub(super) fn flush_duration(bulk: Weight) -> Span {
    times(bulk.items, FREE_NS_PER_KEY)
}

impl ModelProcess {
    /// Schedules the first background writes of a new process.
    pub(super) fn await_bulk_writes(cx: &mut HostContext<'_>) {
        if cx.io.write_rates.is_some() {
            cx.wake_after(LONGEST_WRITE_INTERVAL, Wakeup::Work(FinishedWork::BulkWrites(cx.now().0)));
        }
    }

    /// Passes on the background writes since `since_ns`, and schedules the next ones.
    pub(super) fn pass_bulk_writes(&mut self, since_ns: u64, cx: &mut HostContext<'_>) {
        let Some(rates) = cx.io.write_rates.as_ref().map(Arc::clone) else { return };
        let node = self.node.observed();
        let now_ns = cx.now().0;
        let Some((rate, _)) = node.peer(node.me()).and_then(|me| rates.of_slots(&me.slots, 0)) else {
            return Self::await_bulk_writes(cx);
        };
        let interval = Span::from_millis(WRITE_PIECE * 1000 / rate.bytes)
            .clamp(SHORTEST_WRITE_INTERVAL, LONGEST_WRITE_INTERVAL);
        cx.wake_after(interval, Wakeup::Work(FinishedWork::BulkWrites(now_ns)));
        let period = since_ns.max(now_ns.saturating_sub(WRITERS_PATIENCE_NS))..now_ns;
        self.handle_new_input(Input::BulkWrites(BulkWrites { rates, period }), cx);
    }

    /// Blocks the process for work on bulk; the `deferred` effects are applied afterwards.
    pub(super) fn block_for_bulk(
        &mut self,
        task: BulkTask,
        duration: Span,
        deferred: VecDeque<Effect>,
        cx: &mut HostContext<'_>,
    ) {
        if task == BulkTask::Load && self.node.observed().is_loading() {
            cx.machine.loads.add(cx.schedule.now(), duration);
        }
        cx.machine.long_blocks.begin(match task {
            BulkTask::Dump(Some((slot, bytes))) | BulkTask::Restore(Some((slot, bytes))) => {
                BlockCause::BigKey { slot, bytes }
            }
            BulkTask::Flush => BlockCause::Flush,
            BulkTask::FlushCommand => BlockCause::FlushCommand,
            BulkTask::Reset => BlockCause::Reset,
            _ => BlockCause::Bulk,
        });
        self.block_process_for(Hold::Blocked(deferred), duration, cx);
    }

    pub(super) fn bulk_duration(&self, task: BulkTask, bulk: Weight, cx: &HostContext<'_>) -> Span {
        let Some(data) = cx.io.scenario.data.as_ref() else { return Span::ZERO };
        let work = Work { bytes: bulk.bytes, keys: bulk.items };
        // Source and target each pay half.
        let commands = times(bulk.keys, data.rates.migrate_per_key.as_nanos() / 2);
        match task {
            BulkTask::Dump(_) => self.snapshot_duration(work, cx) + commands,
            BulkTask::Restore(_) => self.load_duration(work, 0, cx) + commands,
            BulkTask::Store => disk_duration(bulk.bytes, &cx.io.scenario),
            BulkTask::Load => self.load_duration(work, 0, cx),
            BulkTask::Free | BulkTask::Flush => self.load_duration(Work::default(), bulk.items, cx),
            BulkTask::FlushCommand | BulkTask::Reset => flush_duration(bulk),
            BulkTask::AwaitedFlush | BulkTask::Discard => Span::ZERO,
        }
    }

    /// The time to save bulk to a file, at the speed of the process or of the disk.
    pub(super) fn bulk_save_duration(&self, bulk: Weight, cx: &HostContext<'_>) -> Span {
        let work = Work { bytes: bulk.bytes, keys: bulk.items };
        self.snapshot_duration(work, cx).max(disk_duration(bulk.bytes, &cx.io.scenario))
    }

    /// Whether this child exports bulk, and has to wait for room in its socket.
    pub(super) fn is_export_clogged(&self, child: u32, cx: &HostContext<'_>) -> bool {
        let (conn, end) =
            match cx.io.scenario.data.as_ref().and_then(|_| self.node.channel_of_export_child(child)) {
                Some(SlotChannel::Opened(id)) => (self.sockets.slot_connections.get(&id), End::Opener),
                Some(SlotChannel::Accepted(client)) => (self.sockets.clients.get(&client), End::Acceptor),
                None => return false,
            };
        conn.is_some_and(|conn| cx.buffered_bytes(self, *conn, end) > SOCKET_ROOM)
    }
}
