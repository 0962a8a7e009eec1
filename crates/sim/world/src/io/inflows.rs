//! The bytes on their way to applications. A node's replies travel with their true size, and long ones in parts.
//!
//! The kernels on both sides take a few MB that the application does not read. Further replies of a simulated node wait
//! here, as its output buffer; a binary keeps them itself.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem::take;
use std::sync::Arc;

use rcsim_devices::{ConnId, End, HostIx, MessageClass, Sent};
use rcsim_engine::Span;
use rcsim_protocol::{Reply, RespVersion};
use rcsim_scenario::Traffic;

use super::{HostRole, Io, SocketUse};
use crate::event::{ApplicationTimer, Schedule, WorldEvent};
use crate::payload::{Payload, message_class};

/// In bytes, as on Linux: the most that a send buffer grows to (`tcp_wmem`).
pub(crate) const SEND_BUFFER: u64 = 4 << 20;
/// In bytes: the receive buffer of a process that does not read (`tcp_rmem`).
pub(crate) const RECEIVE_BUFFER: u64 = 128 << 10;
/// The least and the most bytes after which a message is split.
const PART_BYTES: (u64, u64) = (1448, 256 << 10);
/// On a narrow path, so that a reader with a timeout sees progress.
const PARTS_PER_SECOND: u64 = 100;
const REPLY: MessageClass = message_class(Traffic::Reply);

/// An application's end of a connection.
type Reader = (ConnId, End);

#[derive(Clone, Debug, Default)]
pub(crate) struct Inflows {
    by_reader: BTreeMap<Reader, Inflow>,
    /// The hosts whose application a fault has ended at some time.
    killed: BTreeSet<HostIx>,
}

#[derive(Clone, Debug, Default)]
struct Inflow {
    /// The bytes of a node count from their departure, those of a program from their arrival.
    unread: u64,
    /// The node's output buffer: messages with their sizes.
    waiting: VecDeque<(Payload, u64)>,
    waiting_bytes: u64,
    version: RespVersion,
    /// Whether the node sends its whole output buffer before it closes the connection, as after QUIT.
    drains: bool,
    is_reset_by_peer: bool,
}

impl Inflows {
    pub(crate) fn open(&mut self, reader: Reader) {
        self.by_reader.entry(reader).or_default();
    }

    pub(crate) fn close(&mut self, reader: Reader) {
        self.by_reader.remove(&reader);
    }

    pub(crate) fn connections(&self) -> impl Iterator<Item = ConnId> {
        self.by_reader.keys().map(|(conn, _)| *conn)
    }

    pub(crate) fn unread(&self, reader: Reader) -> u64 {
        self.by_reader.get(&reader).map_or(0, |inflow| inflow.unread)
    }

    pub(crate) fn waiting_bytes(&self, reader: Reader) -> u64 {
        self.by_reader.get(&reader).map_or(0, |inflow| inflow.waiting_bytes)
    }

    pub(crate) fn note_arrival(&mut self, reader: Reader, bytes: u64) {
        self.by_reader.entry(reader).and_modify(|inflow| inflow.unread += bytes);
    }

    pub(crate) fn note_quit(&mut self, reader: Reader) {
        self.by_reader.entry(reader).and_modify(|inflow| inflow.drains = true);
    }

    /// Notes that the process at the other end closes with a reset.
    pub(crate) fn note_reset(&mut self, reader: Reader) {
        self.by_reader.entry(reader).and_modify(|inflow| inflow.is_reset_by_peer = true);
    }

    pub(crate) fn is_reset_by_peer(&self, reader: Reader) -> bool {
        self.by_reader.get(&reader).is_some_and(|inflow| inflow.is_reset_by_peer)
    }

    pub(crate) fn note_kill(&mut self, host: HostIx) {
        self.killed.insert(host);
    }

    pub(crate) fn was_killed(&self, host: HostIx) -> bool {
        self.killed.contains(&host)
    }
}

impl Inflow {
    /// Adds replies to the output buffer, as messages of at most `part` bytes.
    fn queue(&mut self, replies: Box<[Reply]>, part: u64) {
        let mut batch = Vec::with_capacity(replies.len());
        let mut batch_bytes = 0;
        for reply in replies {
            self.version = reply.selected_version().unwrap_or(self.version);
            let mut bytes = reply.resp_len(self.version);
            self.waiting_bytes += bytes;
            if batch_bytes + bytes > part && !batch.is_empty() {
                self.waiting.push_back((Payload::Replies(take(&mut batch).into()), take(&mut batch_bytes)));
            }
            let mut shared = None;
            while bytes > part {
                let whole = shared.get_or_insert_with(|| Arc::new(reply.clone()));
                self.waiting.push_back((Payload::ReplyPart(Arc::clone(whole), part as u32), part));
                bytes -= part;
            }
            batch_bytes += bytes;
            batch.push(reply);
        }
        self.waiting.push_back((Payload::Replies(batch.into()), batch_bytes));
    }
}

impl Io {
    /// The most bytes in one message to an application.
    pub(crate) fn part_bytes(&self, conn: ConnId, from: End, class: MessageClass) -> u64 {
        let rate = self.network.bandwidth(conn, from, class).unwrap_or(u64::MAX);
        (rate / PARTS_PER_SECOND).clamp(PART_BYTES.0, PART_BYTES.1)
    }

    #[inline(never)]
    pub(super) fn send_replies(&mut self, conn: ConnId, replies: Box<[Reply]>, schedule: &mut Schedule) {
        if !self.inflows.by_reader.contains_key(&(conn, End::Opener)) {
            let payload = Payload::Replies(replies);
            self.network.send(conn, End::Acceptor, payload.len(), REPLY, payload, schedule);
            return;
        }
        let part = self.part_bytes(conn, End::Acceptor, REPLY);
        self.inflows.by_reader.entry((conn, End::Opener)).and_modify(|inflow| inflow.queue(replies, part));
        let is_binary =
            self.node_at_end(conn, End::Acceptor).is_some_and(|it| self.binaries.binary_of(it).is_some());
        if !self.send_waiting(conn, is_binary, schedule) {
            self.report_output_buffer(conn, schedule);
        }
    }

    /// Notes that an application has read bytes, which makes room for further replies.
    pub(crate) fn note_read(&mut self, reader: Reader, bytes: u64, schedule: &mut Schedule) {
        let Some(inflow) = self.inflows.by_reader.get_mut(&reader) else { return };
        inflow.unread = inflow.unread.saturating_sub(bytes);
        if !inflow.waiting.is_empty() && inflow.unread < SEND_BUFFER + RECEIVE_BUFFER {
            self.send_waiting(reader.0, false, schedule);
            self.report_output_buffer(reader.0, schedule);
        }
    }

    /// Call this before a simulated node closes a client's connection. Except after QUIT, its output buffer is lost.
    pub(crate) fn end_replies(&mut self, conn: ConnId, schedule: &mut Schedule) {
        let Some(inflow) = self.inflows.by_reader.get_mut(&(conn, End::Opener)) else { return };
        match inflow.drains {
            true => _ = self.send_waiting(conn, true, schedule),
            false => (inflow.waiting, inflow.waiting_bytes) = Default::default(),
        }
    }

    /// Returns whether the output buffer is empty afterwards.
    fn send_waiting(&mut self, conn: ConnId, ignores_room: bool, schedule: &mut Schedule) -> bool {
        let Some(inflow) = self.inflows.by_reader.get_mut(&(conn, End::Opener)) else { return true };
        while (ignores_room || inflow.unread < SEND_BUFFER + RECEIVE_BUFFER)
            && let Some((payload, bytes)) = inflow.waiting.pop_front()
        {
            inflow.waiting_bytes -= bytes;
            let sent = self.network.send(conn, End::Acceptor, bytes as u32, REPLY, payload, schedule);
            if matches!(sent, Sent::InTransit(_) | Sent::Held) {
                inflow.unread += bytes;
            }
        }
        inflow.waiting.is_empty()
    }

    /// The node may be borrowed just now, so an event tells it.
    fn report_output_buffer(&self, conn: ConnId, schedule: &mut Schedule) {
        if let Some((host, label)) = self.network.receiver(conn, End::Opener)
            && let HostRole::Terminal(terminal) = self.directory.role(host)
            && let Some(SocketUse::Application(stream)) = SocketUse::from_label(label)
        {
            let timer = ApplicationTimer::OutputBuffer(stream.0);
            schedule.after(Span::ZERO, WorldEvent::Application { terminal, timer });
        }
    }
}
