//! Connections between programs. They carry plain bytes and no requests, but trouble on them counts as meeting a fault.

use std::net::SocketAddr;

use rcsim_devices::{ConnId, End, Ended, HostIx, What};
use rcsim_process_api::TcpOptions;

use super::{Application, State, Stream};
use crate::io::{HostEvent, SocketUse, StreamId, ephemeral_port};
use crate::payload::Payload;
use crate::timeline::ClusterContext;

impl Application {
    pub(crate) fn connect_to_peer(
        &mut self,
        peer: HostIx,
        port: u16,
        cx: &mut ClusterContext<'_>,
    ) -> StreamId {
        let id = cx.io.directory.next_stream_id();
        let conn = cx.io.connect(self.host, peer, port, SocketUse::Application(id), cx.schedule);
        self.add_peer(id, conn, End::Opener, peer, cx);
        self.note_path_to_peer(id, cx);
        id
    }

    /// The kernel accepts connections even while the program is paused.
    pub(crate) fn accept(&mut self, conn: ConnId, port: u16, peer: HostIx, cx: &mut ClusterContext<'_>) {
        let id = cx.io.directory.next_stream_id();
        cx.io.network.set_label(conn, End::Acceptor, SocketUse::Application(id).to_label());
        self.add_peer(id, conn, End::Acceptor, peer, cx);
        self.set_options(id, TcpOptions::default(), cx);
        let local = SocketAddr::new(cx.io.addresses.ip(self.host), port);
        let remote = SocketAddr::new(cx.io.addresses.ip(peer), ephemeral_port(conn));
        self.events.push(HostEvent::Accepted { stream: id, local, remote });
    }

    /// The host at the other end of an open connection.
    pub(crate) fn other_host(&self, id: StreamId) -> Option<HostIx> {
        let stream = self.streams.get(&id)?;
        stream.peer.or(stream.node.map(crate::io::host_of))
    }

    fn add_peer(&mut self, id: StreamId, conn: ConnId, end: End, peer: HostIx, cx: &mut ClusterContext<'_>) {
        let mut stream = Stream::new(Some(conn), None, cx.schedule.now().0);
        (stream.end, stream.peer, stream.is_established) = (end, Some(peer), end == End::Acceptor);
        cx.io.inflows.open((conn, end));
        self.streams.insert(id, stream);
    }

    /// Notes trouble for both programs if the network holds up what was just sent.
    pub(super) fn note_path_to_peer(&self, id: StreamId, cx: &mut ClusterContext<'_>) {
        let Some(&Stream { conn: Some(conn), end, peer: Some(peer), is_established, .. }) =
            self.streams.get(&id)
        else {
            return;
        };
        let network = &cx.io.network;
        let now = cx.schedule.now();
        let is_late = network.last_arrival(conn, end).is_some_and(|at| (at - now).0 > self.late_ns);
        if is_late || network.is_cut(self.host, peer) || !is_established && network.is_cut(peer, self.host) {
            cx.io.requests.note_trouble(self.host, now.0);
            if is_established {
                cx.io.requests.note_trouble(peer, now.0);
            }
        }
    }

    /// A port that is not open yet, and a reset that the other program has chosen, are no faults.
    pub(super) fn note_peer_input(&self, id: StreamId, what: &What<Payload>, cx: &mut ClusterContext<'_>) {
        let Some(&Stream { conn: Some(conn), end, peer: Some(peer), .. }) = self.streams.get(&id) else {
            return;
        };
        let troubled = match what {
            What::Message(_) => (self.state == State::Paused || self.delay().is_some()).then_some(peer),
            What::ConnectFailed(Ended::Refused) => (cx.io.inflows.was_killed(peer)
                || cx.io.network.is_rejected(self.host, peer))
            .then_some(self.host),
            What::Closed(Ended::Finished) | What::Connected | What::Accepted { .. } => None,
            What::Closed(_) | What::ConnectFailed(_) => {
                (!cx.io.inflows.is_reset_by_peer((conn, end))).then_some(self.host)
            }
        };
        troubled.into_iter().for_each(|host| cx.io.requests.note_trouble(host, cx.schedule.now().0));
    }

    /// A fault ends this program, and with it the connections of others.
    pub(super) fn trouble_peers(&self, cx: &mut ClusterContext<'_>) {
        cx.io.inflows.note_kill(self.host);
        for peer in self.streams.values().filter_map(|stream| stream.peer) {
            cx.io.requests.note_trouble(peer, cx.schedule.now().0);
        }
    }
}
