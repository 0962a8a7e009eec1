//! The room in the send buffers of a binary's sockets.
//!
//! The kernel only counts down. The host gives room back when a full buffer has drained. A small buffer also gets its
//! room back unasked, because it would otherwise fill with bytes that were acknowledged long ago.

use litemap::LiteMap;
use rcsim_devices::{ConnId, End};
use rcsim_engine::{Nanos, Span};
use rcsim_process_api::{Input, SocketId, Tuning};

use crate::event::{BinaryWakeup, Wakeup};
use crate::host::{HostContext, ServerProcess};
use crate::io::RECEIVE_BUFFER;

/// The time after which sent bytes count as acknowledged. They have arrived by then on a usual network, so that a peer
/// that does not read is noticed.
const ACKNOWLEDGEMENT_DELAY: Span = Span::from_millis(1);
/// The interval at which a buffer that stays full is checked.
const POLL_INTERVAL: Span = Span::from_millis(10);

/// The network connection of a socket; `None` for the console, which reads everything at once.
pub(super) type Route = Option<(ConnId, End)>;

#[derive(Clone, Debug)]
pub(super) struct SendBuffers {
    /// The size of a send buffer, in bytes.
    size: u64,
    /// The sockets with a small buffer that lack some of their room, each with the time of its last write.
    in_use: LiteMap<SocketId, (Route, Nanos)>,
}

impl SendBuffers {
    pub(super) fn new(tuning: Tuning) -> SendBuffers {
        SendBuffers { size: tuning.send_buffer, in_use: LiteMap::new() }
    }

    pub(super) fn note_write(&mut self, socket: SocketId, route: Route, now: Nanos) {
        if self.is_small() {
            self.in_use.insert(socket, (route, now));
        }
    }

    /// Schedules the first check of a buffer that the server has filled.
    pub(super) fn wait_for_room(&mut self, socket: SocketId, cx: &mut HostContext<'_>) {
        self.forget(socket);
        cx.wake_after(ACKNOWLEDGEMENT_DELAY, Wakeup::Binary(BinaryWakeup::SendBuffer(socket)));
    }

    pub(super) fn forget(&mut self, socket: SocketId) {
        self.in_use.remove(&socket);
    }

    /// Returns the room in a full buffer once it is half empty; until then polls again.
    pub(super) fn poll(
        &self,
        socket: SocketId,
        route: Route,
        sender: &dyn ServerProcess,
        cx: &mut HostContext<'_>,
    ) -> Option<Input> {
        let buffered = self.buffered_bytes(route, sender, cx);
        if buffered > self.size / 2 {
            cx.wake_after(POLL_INTERVAL, Wakeup::Binary(BinaryWakeup::SendBuffer(socket)));
            return None;
        }
        Some(Input::SendBufferRoom(socket, self.size - buffered))
    }

    /// The sockets whose small buffer has become empty since their last write, with their room.
    pub(super) fn drained(&self, sender: &dyn ServerProcess, cx: &HostContext<'_>) -> Vec<(SocketId, u64)> {
        let is_drained = |&(route, written): &(Route, Nanos)| {
            cx.now() - written >= ACKNOWLEDGEMENT_DELAY && self.buffered_bytes(route, sender, cx) == 0
        };
        self.in_use.iter().filter(|(_, it)| is_drained(it)).map(|(socket, _)| (*socket, self.size)).collect()
    }

    pub(super) fn shift_time_back(&mut self, by: Span) {
        self.in_use.iter_mut().for_each(|(_, (_, written))| *written = *written - by);
    }

    fn is_small(&self) -> bool {
        self.size < Tuning::default().send_buffer
    }

    fn buffered_bytes(&self, route: Route, sender: &dyn ServerProcess, cx: &HostContext<'_>) -> u64 {
        let Some((conn, end)) = route else { return 0 };
        let total = cx.buffered_bytes(sender, conn, end);
        match self.is_small() {
            true => total.saturating_sub(RECEIVE_BUFFER).max(cx.io.network.send_buffer(cx.now(), conn, end)),
            false => total,
        }
    }
}
