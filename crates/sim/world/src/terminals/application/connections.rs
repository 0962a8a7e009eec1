//! The owner's calls on an application's connections, and TCP's timeouts. Calls for a stream that has ended do nothing.

use std::net::SocketAddr;

use rcsim_devices::{End, Ended, What};
use rcsim_observe::RequestEnd;
use rcsim_process_api::TcpOptions;
use rcsim_scenario::Span;

use super::outflow::Outflow;
use super::{Application, Stream};
use crate::event::ApplicationTimer;
use crate::host::Socket;
use crate::io::{HostEvent, SocketUse, StreamError, StreamId};
use crate::terminals::script::resolve_localhost;
use crate::timeline::ClusterContext;

/// Linux repeats a connection request this often (`tcp_syn_retries`).
const SYN_RETRIES: u64 = 6;

impl Application {
    /// Starts to connect to the name or the IP address of a node.
    pub(crate) fn connect(&mut self, name: &str, port: u16, cx: &mut ClusterContext<'_>) -> StreamId {
        let id = cx.io.directory.next_stream_id();
        let now_ns = cx.schedule.now().0;
        if !self.is_alive() {
            return id;
        }
        let ip = cx.io.registry.ip_of_name(name).or_else(|| resolve_localhost(name));
        let own_ip = cx.io.addresses.ip(self.host);
        let route = ip.and_then(|ip| cx.io.addresses.route_connection(own_ip, SocketAddr::new(ip, port)));
        let conn = route
            .map(|(to, port)| cx.io.connect(self.host, to, port, SocketUse::Application(id), cx.schedule));
        let node = route.and_then(|(host, _)| cx.io.directory.place_of(host));
        if let Some(conn) = conn
            && let Some(((host, _), place)) = route.zip(node)
        {
            let server = cx.io.directory.name(host);
            if !cx.io.directory.only_serves(place) {
                cx.io.requests.open(conn, self.host, id.0, node, now_ns);
            } else if !self.unrecorded_servers.iter().any(|known| known == server) {
                self.unrecorded_servers.push(server.to_owned());
            }
            cx.io.inflows.open((conn, End::Opener));
        }
        self.streams.insert(id, Stream::new(conn, node, now_ns));
        match (ip, conn) {
            (None, _) => self.end_stream(id, Some(StreamError::UnknownHost), cx),
            (Some(ip), None) if ip.is_loopback() => self.end_stream(id, Some(StreamError::Refused), cx),
            (_, None) => self.set_timer(connect_timeout(SYN_RETRIES), ApplicationTimer::Connect(id.0), cx),
            (_, Some(_)) => {}
        }
        id
    }

    /// From now on the owner reports what it reads, and writes only what [`HostEvent::Writable`] has room for.
    pub(crate) fn limit_buffers(&mut self, id: StreamId) {
        if let Some(stream) = self.streams.get_mut(&id) {
            stream.outflow.get_or_insert_with(Outflow::new);
        }
    }

    /// Sets the options of a program's socket, and limits its buffers.
    pub(crate) fn set_options(&mut self, id: StreamId, options: TcpOptions, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let now = cx.schedule.now();
        let user_timeout = options.user_timeout_ms.map(Span::from_millis);
        stream.options = Some(options);
        stream.outflow.get_or_insert_with(Outflow::new).configure(options.send_buffer, user_timeout, now);
        let timeout = options.syn_retries.map(connect_timeout).into_iter().chain(user_timeout).min();
        if let Some(timeout) = timeout
            && !stream.is_established
        {
            let left = Span(timeout.0.saturating_sub(now.0 - stream.opened_ns));
            self.set_timer(left, ApplicationTimer::Connect(id.0), cx);
        }
        self.watch_outflow(id, cx);
    }

    pub(crate) fn is_open(&self, id: StreamId) -> bool {
        self.streams.contains_key(&id)
    }

    pub(crate) fn write(&mut self, id: StreamId, bytes: &[u8], cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        cx.schedule.fingerprint().mix_bytes(bytes);
        stream.write(bytes, cx);
        self.note_path_to_peer(id, cx);
        self.watch_outflow(id, cx);
    }

    pub(crate) fn note_read(&mut self, id: StreamId, bytes: u64, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        stream.unread = stream.unread.saturating_sub(bytes);
        stream.socket().into_iter().for_each(|socket| cx.io.note_read(socket, bytes, cx.schedule));
    }

    /// Half-closes a connection. A node sends the replies that are ready, and then closes its side.
    pub(crate) fn shut_down_writing(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) {
        if let Some(stream) = self.streams.get_mut(&id) {
            stream.shut_down_writing(cx);
        }
    }

    /// With a reset, the bytes that have not left the host are discarded.
    pub(crate) fn close(&mut self, id: StreamId, resets: bool, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.remove_stream(id, cx.io) else { return };
        let now_ns = cx.schedule.now().0;
        if stream
            .owed_since_ns(self.host, cx.hosts, cx.io)
            .is_some_and(|since_ns| now_ns - since_ns > self.late_ns)
        {
            let why = if stream.is_established { "no reply in time" } else { "no connection in time" };
            self.count_unanswered(&stream, why, now_ns);
        }
        let Some(conn) = stream.conn else {
            let times = (stream.opened_ns, now_ns);
            return cx.io.requests.note_stray_connect(self.host, id.0, times, RequestEnd::Abandoned);
        };
        cx.io.abandon_requests(conn, cx.schedule);
        match resets {
            true => stream.abort(cx),
            false => cx.io.network.close(conn, stream.end, cx.schedule),
        }
    }

    /// Sends a keep-alive probe, and returns whether the connection lives. A host that has forgotten it resets it.
    pub(crate) fn probe(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) -> bool {
        let network = &mut cx.io.network;
        let Some((conn, end)) = self.streams.get(&id).and_then(Stream::socket) else { return false };
        let Some(peer) = network.host_of(conn, end.other()) else { return false };
        // Linux does not probe while it retransmits, which has its own time limit.
        if network.send_buffer(cx.schedule.now(), conn, end) > 0 {
            return true;
        }
        let is_answered = network.passes_signal(self.host, peer) && network.passes_signal(peer, self.host);
        if is_answered && !network.is_open(conn, end.other()) {
            network.close(conn, end, cx.schedule);
            self.receive(id, What::Closed(Ended::Reset), cx);
        }
        is_answered
    }

    /// Ends a connection on which TCP has waited too long for an answer.
    pub(crate) fn time_out(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get(&id) else { return };
        stream.abort(cx);
        cx.io.requests.note_trouble(self.host, cx.schedule.now().0);
        self.receive(id, What::Closed(Ended::TimedOut), cx);
    }

    pub(super) fn give_up_connecting(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get(&id).filter(|it| !it.is_established) else { return };
        // A paused application has not read the result of the handshake yet.
        if stream.socket().is_none_or(|(conn, end)| !cx.io.network.is_open(conn, end)) {
            stream.abort(cx);
            self.receive(id, What::ConnectFailed(Ended::TimedOut), cx);
        }
    }

    fn watch_outflow(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) {
        let outflow =
            self.streams.get_mut(&id).filter(|it| it.is_established).and_then(|it| it.outflow.as_mut());
        if let Some(delay) = outflow.and_then(|outflow| outflow.plan_check(cx.schedule.now())) {
            self.set_timer(delay, ApplicationTimer::Acknowledge(id.0), cx);
        }
    }

    pub(super) fn check_outflow(&mut self, id: StreamId, cx: &mut ClusterContext<'_>) {
        let Some(stream) = self.streams.get_mut(&id) else { return };
        let Some((unacknowledged, outflow)) =
            stream.unacknowledged(self.host, cx).zip(stream.outflow.as_mut())
        else {
            return;
        };
        let room = outflow.check(unacknowledged, cx.schedule.now());
        if outflow.has_timed_out(cx.schedule.now()) {
            return self.time_out(id, cx);
        }
        self.events.extend(room.map(|room| HostEvent::Writable(id, room)));
        self.watch_outflow(id, cx);
    }

    pub(super) fn report_output_buffer(&self, id: StreamId, cx: &mut ClusterContext<'_>) {
        if let Some(&Stream { conn: Some(conn), node: Some(node), .. }) = self.streams.get(&id)
            && let Some((_, label)) = cx.io.network.receiver(conn, End::Acceptor)
            && let Some(process) = cx.hosts[node].model_process_mut()
        {
            let bytes = cx.io.inflows.waiting_bytes((conn, End::Opener));
            process.note_unsent_to_application(Socket { conn, end: End::Acceptor, label }, bytes);
        }
    }
}

/// The requests are 1, 2, 4, … s apart.
fn connect_timeout(retries: u64) -> Span {
    Span::from_secs((2 << retries.min(SYN_RETRIES)) - 1)
}
