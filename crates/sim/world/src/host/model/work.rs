//! Work that takes time apart from the disk: forking, producing and loading a snapshot, waiting for a full socket.
//!
//! Rules: RP-18 … RP-22. The durations come from `costs`.

use std::collections::VecDeque;

use rcsim_devices::End;
use rcsim_engine::Span;
use rcsim_node::replication::{SOCKET_ROOM, newline};
use rcsim_node::{ClientInput, ConnectionId, Effect, Input, Work};
use rcsim_observe::circumstances::BlockCause;

use super::{Hold, ModelProcess};
use crate::event::{FinishedWork, Wakeup};
use crate::host::HostContext;
use crate::host::costs::{
    LOAD_NS_PER_BYTE, SAVE_NS_PER_BYTE, bytes_duration, fork_duration, key_delay_ns, times,
};
use crate::payload::Payload;

/// A replica can send its master a newline only each time it has loaded this many bytes.
const LOADED_PER_NEWLINE: u64 = 2 << 20;
/// A loading replica sends at most one newline in this time.
const NEWLINE_INTERVAL_NS: u64 = 1_000_000_000;
/// The time to delete one old key before a snapshot is loaded. 1.0 s were measured for 1.5 million keys.
const FLUSH_NS_PER_KEY: u64 = 660;
/// The retry interval while a socket is full, or while a process is blocked and cannot learn that work has finished.
const RETRY_INTERVAL: Span = Span::from_millis(10);
/// The retry interval for transfers of bulk, which the usual interval would limit to 200 MB/s.
const BULK_RETRY_INTERVAL: Span = Span::from_millis(2);
/// The retry interval for a Lua script whose process is in the middle of an event loop iteration.
const SCRIPT_RETRY_INTERVAL: Span = Span::from_micros(70);

impl ModelProcess {
    /// Blocks the process for the duration of a fork; the `deferred` effects are applied afterwards.
    pub(super) fn fork_child(&mut self, memory: u64, deferred: VecDeque<Effect>, cx: &mut HostContext<'_>) {
        let duration = fork_duration(memory, &cx.io.scenario.process);
        self.node.set_last_fork_duration(duration.0 / 1000);
        cx.machine.long_blocks.begin(BlockCause::Fork);
        self.block_process_for(Hold::Blocked(deferred), duration, cx);
    }

    /// The time that a forked child needs to produce this part of a snapshot.
    pub(super) fn snapshot_duration(&self, work: Work, cx: &HostContext<'_>) -> Span {
        let delay = key_delay_ns(self.node.settings().rdb_key_save_delay);
        let per_key = cx.io.scenario.process.save_per_key.as_nanos() + delay;
        let rate = cx.io.scenario.data.as_ref().map(|data| data.rates.save);
        times(work.keys, per_key) + bytes_duration(work.bytes, rate, SAVE_NS_PER_BYTE)
    }

    /// The time that the process needs to delete its `old_keys` and load a data set.
    pub(super) fn load_duration(&self, work: Work, old_keys: u64, cx: &HostContext<'_>) -> Span {
        let delay = key_delay_ns(self.node.settings().key_load_delay);
        let per_key = cx.io.scenario.process.load_per_key.as_nanos() + delay;
        let rate = cx.io.scenario.data.as_ref().map(|data| data.rates.load);
        times(work.keys, per_key)
            + bytes_duration(work.bytes, rate, LOAD_NS_PER_BYTE)
            + times(old_keys, FLUSH_NS_PER_KEY)
    }

    /// Begins the newlines with which a loading replica keeps its master from applying `repl-timeout` (RP-22).
    pub(super) fn begin_newlines(&self, bytes: u64, duration: Span, cx: &mut HostContext<'_>) {
        if bytes > LOADED_PER_NEWLINE && self.sockets.master.is_some() {
            let part_ns = u128::from(duration.0) * u128::from(LOADED_PER_NEWLINE) / u128::from(bytes);
            let part = Span((part_ns as u64).max(NEWLINE_INTERVAL_NS));
            Self::load_parts(part, duration.0 / part.0, cx);
        }
    }

    fn load_parts(part: Span, count: u64, cx: &mut HostContext<'_>) {
        if let Some(left) = count.checked_sub(1) {
            cx.wake_after(part, Wakeup::Work(FinishedWork::LoadedPart(part, left)));
        }
    }

    /// Tells the node that time-consuming work has finished, or retries later if the process cannot take input now.
    pub(super) fn on_work_finished(&mut self, work: FinishedWork, cx: &mut HostContext<'_>) {
        let is_script = matches!(work, FinishedWork::Script);
        let is_busy = matches!(self.hold, Hold::Busy);
        // Bulk can block a process nearly all the time, in many short calls.
        let is_held = cx.io.scenario.data.is_some() && matches!(self.hold, Hold::Blocked(_) | Hold::Disk(_));
        if (is_busy || is_held) && !is_script {
            // Retries could all fail, because a slow event loop with steady input is never idle.
            return self.unnoticed_work.push(work);
        }
        if !self.can_take_input(cx) || (!is_script && self.runs_long_script()) {
            // A script retries sooner: waiting 10 ms after every event loop iteration would make it run too slowly.
            let interval = if is_busy { SCRIPT_RETRY_INTERVAL } else { RETRY_INTERVAL };
            return cx.wake_after(interval, Wakeup::Work(work));
        }
        match work {
            FinishedWork::Script => {
                self.continue_script(VecDeque::new(), cx);
                self.run_event_loop(cx);
            }
            FinishedWork::BulkWrites(since_ns) => self.pass_bulk_writes(since_ns, cx),
            FinishedWork::Child(child, _) if self.is_export_clogged(child, cx) => {
                cx.wake_after(BULK_RETRY_INTERVAL, Wakeup::Work(work));
            }
            FinishedWork::Child(child, work) => self.handle_new_input(Input::Child { child, work }, cx),
            FinishedWork::ChildKilled => self.handle_new_input(Input::StreamingChildKilled, cx),
            FinishedWork::Load(load) => {
                self.handle_new_input(Input::Loaded { load }, cx);
                self.accept_backlog_after_loading(cx);
            }
            FinishedWork::LoadedPart(part, left) => {
                if let Some(conn) = self.sockets.master {
                    cx.send(conn, End::Opener, Payload::Command(newline()));
                    Self::load_parts(part, left, cx);
                }
            }
            FinishedWork::Socket(replica) => self.poll_replica_socket(replica, cx),
        }
    }

    /// Passes on the work that finished while the process was busy.
    pub(super) fn notice_finished_work(&mut self, cx: &mut HostContext<'_>) {
        for work in std::mem::take(&mut self.unnoticed_work) {
            if cx.machine.has_process() {
                self.on_work_finished(work, cx);
            }
        }
    }

    /// Tells a master that a replica's socket is writable once its buffer is half empty; until then polls again.
    fn poll_replica_socket(&mut self, replica: ConnectionId, cx: &mut HostContext<'_>) {
        let Some(&conn) = self.sockets.clients.get(&replica) else { return };
        let buffered = cx.buffered_bytes(self, conn, End::Acceptor);
        let interval = if cx.io.scenario.data.is_some() { BULK_RETRY_INTERVAL } else { RETRY_INTERVAL };
        if buffered > SOCKET_ROOM / 2 {
            return cx.wake_after(interval, Wakeup::Work(FinishedWork::Socket(replica)));
        }
        self.handle_new_input(
            Input::Client(replica, ClientInput::Writable { room: SOCKET_ROOM - buffered }),
            cx,
        );
    }
}
