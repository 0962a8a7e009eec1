//! What arrives on an application's connections, and their timers.

use std::mem::take;
use std::net::SocketAddr;

use rcsim_devices::{Ended, What};
use rcsim_observe::{ClientFailureKind, Receipt, RequestEnd};
use rcsim_protocol::Reply;
use rcsim_protocol::conversation::Paired;
use rcsim_protocol::resp::{ProtocolError, RespVersion};
use rcsim_scenario::Span;

use super::{Application, HANGING_NS, State, Stream};
use crate::event::{ApplicationTimer, WorldEvent};
use crate::io::{HostEvent, Io, StreamError, StreamId, ephemeral_port};
use crate::payload::Payload;
use crate::timeline::ClusterContext;

impl Application {
    pub(in crate::terminals) fn receive(
        &mut self,
        id: StreamId,
        what: What<Payload>,
        cx: &mut ClusterContext<'_>,
    ) {
        self.note_peer_input(id, &what, cx);
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let what = stream.note_arrival(what, cx.io);
        if self.state == State::Running && self.inbox.is_empty() {
            let Some(delay) = self.delay() else { return self.read(id, what, cx) };
            self.delays.iter().for_each(|(entry, _)| cx.ledger.count_effect(*entry, "turns_delayed", 1));
            cx.io.requests.note_trouble(self.host, cx.schedule.now().0);
            self.set_timer(delay, ApplicationTimer::Turn, cx);
        }
        self.inbox.push((id, what));
    }

    pub(crate) fn handle_timer(&mut self, timer: ApplicationTimer, cx: &mut ClusterContext<'_>) {
        match timer {
            ApplicationTimer::Turn if self.state == State::Running => self.read_inbox(cx),
            ApplicationTimer::Turn => {}
            ApplicationTimer::Connect(id) => self.give_up_connecting(StreamId(id), cx),
            ApplicationTimer::Acknowledge(id) => self.check_outflow(StreamId(id), cx),
            ApplicationTimer::OutputBuffer(id) => self.report_output_buffer(StreamId(id), cx),
        }
    }

    pub(super) fn set_timer(&self, delay: Span, timer: ApplicationTimer, cx: &mut ClusterContext<'_>) {
        cx.schedule.after(delay, WorldEvent::Application { terminal: self.terminal, timer });
    }

    pub(super) fn read_inbox(&mut self, cx: &mut ClusterContext<'_>) {
        take(&mut self.inbox).into_iter().for_each(|(id, what)| self.read(id, what, cx));
    }

    fn read(&mut self, id: StreamId, what: What<Payload>, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let now_ns = cx.schedule.now().0;
        stream.conn.into_iter().for_each(|conn| cx.io.note_input(conn, &what, now_ns));
        (stream.active_ns, stream.has_waiting_input) = (now_ns, false);
        match what {
            What::Connected => {
                let local =
                    SocketAddr::new(cx.io.addresses.ip(self.host), stream.conn.map_or(0, ephemeral_port));
                self.events.push(HostEvent::Connected { stream: id, local });
                stream.is_established = true;
                stream.flush(cx);
            }
            What::Message(Payload::Reply(reply)) => self.read_replies(id, &[reply], cx),
            What::Message(Payload::Replies(replies)) => self.read_replies(id, &replies, cx),
            What::Message(Payload::ReplyPart(reply, count)) => {
                let bytes = stream.next_part(reply, count as usize);
                self.pass_bytes(id, bytes, cx);
            }
            What::Message(Payload::Bytes(bytes, _)) => self.pass_bytes(id, bytes.into(), cx),
            What::Message(Payload::EndOfInput) => self.events.push(HostEvent::EndOfStream(id)),
            What::Closed(ended) | What::ConnectFailed(ended) => {
                let error = match ended {
                    Ended::Finished => None,
                    Ended::Reset => Some(StreamError::Reset),
                    Ended::Refused => Some(StreamError::Refused),
                    Ended::TimedOut => Some(StreamError::TimedOut),
                };
                self.end_stream(id, error, cx);
            }
            What::Message(_) | What::Accepted { .. } => {}
        }
    }

    fn read_replies(&mut self, id: StreamId, replies: &[Reply], cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let passed = stream.end_parts(replies.first());
        let Stream { conversation, node, .. } = stream;
        let mut bytes = Vec::new();
        let received_ns = cx.schedule.now().0;
        for reply in replies {
            let earlier_replies = conversation.reply_count();
            let meaning = conversation.answer(reply);
            reply.write_resp(conversation.version(), &mut bytes);
            let Paired::Complete(request) = meaning else { continue };
            self.tally.count_reply(&request.command, reply, *node, received_ns);
            let replicas = Receipt::confirmation(&request.command, reply);
            let client = self.tally.client();
            let connection = id.0;
            let sent_ns = request.note;
            let receipt =
                |node| Receipt { client, connection, earlier_replies, node, sent_ns, received_ns, replicas };
            cx.io.journal.receipts.extend(node.map(receipt));
        }
        bytes.drain(..passed.min(bytes.len()));
        self.pass_bytes(id, bytes, cx);
    }

    fn pass_bytes(&mut self, id: StreamId, bytes: Vec<u8>, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        stream.unread += bytes.len() as u64;
        if stream.outflow.is_none() {
            self.note_read(id, bytes.len() as u64, cx);
        }
        self.events.push(HostEvent::Data(id, bytes));
    }

    /// Tells the owner that a connection has ended, without an `error` in the orderly way.
    pub(super) fn end_stream(
        &mut self,
        id: StreamId,
        error: Option<StreamError>,
        cx: &mut ClusterContext<'_>,
    ) {
        let Some(stream) = self.remove_stream(id, cx.io) else { return };
        let (why, end) = match error {
            None => ("connection closed", RequestEnd::Closed),
            Some(StreamError::UnknownHost) => ("unknown host name", RequestEnd::UnknownHost),
            Some(StreamError::Refused) => ("connection refused", RequestEnd::Refused),
            Some(StreamError::Reset) => ("connection reset", RequestEnd::Reset),
            Some(StreamError::TimedOut) => ("connection timed out", RequestEnd::TimedOut),
        };
        let now_ns = cx.schedule.now().0;
        if stream.conn.is_none() {
            cx.io.requests.note_stray_connect(self.host, id.0, (stream.opened_ns, now_ns), end);
        }
        self.count_unanswered(&stream, why, now_ns);
        if let Some(reply) = stream.error.and_then(ProtocolError::reply)
            && error.is_none()
        {
            let mut bytes = Vec::new();
            reply.write_resp(RespVersion::Resp2, &mut bytes);
            self.events.push(HostEvent::Data(id, bytes));
        }
        self.events.push(error.map_or(HostEvent::EndOfStream(id), |error| HostEvent::Failed(id, error)));
        // A blocked writer has to learn that nobody reads any more.
        let room = stream.outflow.filter(|it| error.is_none() && it.lacks_room()).map(|it| it.size());
        self.events.extend(room.map(|room| HostEvent::Writable(id, room)));
    }

    pub(super) fn remove_stream(&mut self, id: StreamId, io: &mut Io) -> Option<Stream> {
        let stream = self.streams.remove(&id)?;
        stream.socket().into_iter().for_each(|socket| io.inflows.close(socket));
        stream.blocked_command().inspect(|request| self.tally.note_arrival(request));
        Some(stream)
    }

    /// What has begun before this time and is still open, hangs.
    pub(super) fn overdue_before_ns(&self, now_ns: u64) -> u64 {
        now_ns.saturating_sub(self.late_ns + HANGING_NS)
    }

    pub(super) fn count_unanswered(&mut self, stream: &Stream, why: &str, now_ns: u64) {
        let (count, kind) = match stream.conversation.waiting().len() {
            _ if stream.peer.is_some() => return,
            _ if !stream.is_established => (1, ClientFailureKind::Failed),
            0 => return,
            count => (count as u64, ClientFailureKind::Unknown),
        };
        self.tally.count_failures(count, kind, stream.node, why, now_ns, now_ns);
    }
}
