//! The connections of redis-cli, scripts and external clients, and the network input of a terminal.

use std::net::{IpAddr, SocketAddr};

use rcsim_client::program::{ConnectError, ProgramInput};
use rcsim_devices::{ConnId, Delivery, End, Ended, What};
use rcsim_observe::Event;
use rcsim_protocol::{Command, Reply};

use super::{RunningProgram, Terminal};
use crate::io::{Io, SocketUse, is_administration};
use crate::payload::Payload;
use crate::terminals::controller::{self, PLATFORM_HOST, PLATFORM_IP};
use crate::terminals::script::resolve_localhost;
use crate::terminals::silence::send_commands;
use crate::timeline::ClusterContext;

impl Terminal {
    /// The network connection for which the program or external client chose this number.
    pub(in crate::terminals) fn connection(&self, number: u32) -> Option<ConnId> {
        self.connections.get(&number).copied()
    }

    /// Passes network input to the program or external client: replies, or a connection that was opened or closed.
    pub(crate) fn receive(&mut self, delivery: Delivery<Payload>, cx: &mut ClusterContext<'_>) {
        let Delivery { conn, label, what, .. } = delivery;
        if let What::Accepted { port, from } = what {
            self.with_application(cx, |application, cx| application.accept(conn, port, from, cx));
            return;
        }
        let number = match SocketUse::from_label(label) {
            Some(SocketUse::ClientSide(number)) => number,
            Some(SocketUse::Application(stream)) => {
                self.with_application(cx, |application, cx| application.receive(stream, what, cx));
                return;
            }
            _ => return,
        };
        self.connection(number)
            .into_iter()
            .for_each(|conn| cx.io.note_input(conn, &what, cx.schedule.now().0));
        let input = match what {
            What::Connected => match self.peer_ip(number, cx.io) {
                Some(peer) => ProgramInput::Connected(number, peer),
                None => return,
            },
            What::Message(Payload::Reply(reply)) => return self.pass_reply(number, reply, cx),
            What::Message(Payload::Replies(replies)) => {
                return replies.into_iter().for_each(|reply| self.pass_reply(number, reply, cx));
            }
            What::Message(feed @ Payload::Feed(_)) => return self.store_replication_bytes(number, &feed, cx),
            What::Closed(_) => ProgramInput::Closed(number),
            What::ConnectFailed(Ended::TimedOut) => {
                ProgramInput::NotConnected(number, ConnectError::TimedOut)
            }
            What::ConnectFailed(_) => ProgramInput::NotConnected(number, ConnectError::Refused),
            What::Message(_) | What::Accepted { .. } => return,
        };
        if matches!(input, ProgramInput::Closed(_) | ProgramInput::NotConnected(..)) {
            self.remove_connection(number, cx.io);
        }
        self.pass_input(input, cx);
    }

    /// Opens a connection. Returns the error for the program if the attempt fails immediately.
    pub(super) fn connect(
        &mut self,
        number: u32,
        host: &str,
        port: u16,
        cx: &mut ClusterContext<'_>,
    ) -> Option<ProgramInput> {
        if host == PLATFORM_HOST && cx.io.controllers.entry_on(self.host).is_some() {
            self.platform_connections.insert(number);
            return Some(ProgramInput::Connected(number, PLATFORM_IP));
        }
        let Some(ip) = cx.io.registry.ip_of_name(host).or_else(|| resolve_localhost(host)) else {
            return Some(ProgramInput::NotConnected(number, ConnectError::UnknownHost));
        };
        let Some(destination) =
            cx.io.addresses.route_connection(cx.io.addresses.ip(self.host), SocketAddr::new(ip, port))
        else {
            // No server runs on the terminal itself, so localhost refuses. At other addresses without a host nothing
            // answers, and the program's own timeout ends the attempt.
            return ip.is_loopback().then_some(ProgramInput::NotConnected(number, ConnectError::Refused));
        };
        let program = self.running.as_ref().map(|it| it.journal_index);
        cx.io.journal.dialed_nodes.extend(program.zip(cx.io.directory.place_of(destination.0)));
        let (to, port) = destination;
        let conn = cx.io.connect(self.host, to, port, SocketUse::ClientSide(number), cx.schedule);
        self.connections.insert(number, conn);
        // The writes of real clients are followed in another way.
        if self.is_own_client
            && cx.io.directory.host_of_real_clients() != Some(self.host)
            && let Some(node) = cx.io.directory.place_of(to)
        {
            self.own_writes.open(number, conn, node, cx.io);
        }
        if self.external.is_some() {
            let node = cx.io.directory.place_of(destination.0);
            cx.io.requests.open(conn, self.host, number, node, cx.schedule.now().0);
        }
        if cx.io.addresses.ip(destination.0) != ip {
            self.dialed_ips.insert(number, ip);
        }
        None
    }

    /// Sends a command. Returns `Closed` for the program if the connection is not open.
    pub(super) fn send_command(
        &mut self,
        number: u32,
        mut command: Command,
        cx: &mut ClusterContext<'_>,
    ) -> Option<ProgramInput> {
        if let Some(entry) = cx.io.controllers.entry_on(self.host) {
            if self.platform_connections.contains(&number) {
                return Some(ProgramInput::Reply(number, controller::answer(&command, entry, cx)));
            }
            self.connection(number)
                .into_iter()
                .for_each(|conn| controller::note_command(conn, &mut command, cx));
        } else if let Some(RunningProgram { entry, .. }) = self.running {
            cx.ledger.count_effect(entry, "commands", 1);
            let word = |index| command.word(index).unwrap_or_default();
            if is_administration(word(0), word(1)) {
                cx.io.journal.administered_ns = Some(cx.schedule.now().0);
            }
            cx.record(None, Event::ProgramAsked { fault: cx.ledger.fault_number(entry) });
        }
        let Some(conn) = self.connection(number) else { return Some(ProgramInput::Closed(number)) };
        self.note_command(number, &command, cx);
        match cx.io.directory.host_of_real_clients() == Some(self.host) {
            true => send_commands(conn, vec![command], cx),
            false => cx.io.send(conn, End::Opener, Payload::Command(command), cx.schedule),
        }
        None
    }

    /// Notes a command that is about to be sent.
    pub(in crate::terminals) fn note_command(
        &mut self,
        number: u32,
        command: &Command,
        cx: &ClusterContext<'_>,
    ) {
        self.own_writes.note_command(number, command, cx.schedule.now().0);
    }

    fn pass_reply(&mut self, number: u32, reply: Reply, cx: &mut ClusterContext<'_>) {
        cx.schedule.fingerprint().mix(&[self.host.0.into(), reply.is_error().into()]);
        cx.io.journal.receipts.extend(self.own_writes.receipt(number, &reply, cx.schedule.now().0));
        self.pass_input(ProgramInput::Reply(number, reply), cx);
    }

    /// The IP address of the server on a connection, as the program sees it; `None` if the connection is closed.
    fn peer_ip(&self, number: u32, io: &Io) -> Option<IpAddr> {
        let peer = io.network.host_of(self.connection(number)?, End::Acceptor)?;
        Some(self.dialed_ips.get(&number).copied().unwrap_or_else(|| io.addresses.ip(peer)))
    }

    /// Removes a connection from the terminal's table without closing it, and frees the state kept for it.
    pub(super) fn remove_connection(&mut self, number: u32, io: &mut Io) -> Option<ConnId> {
        self.platform_connections.remove(&number);
        let conn = self.release_connection(number)?;
        self.own_writes.close(number, conn, io);
        if let Some(external) = &mut self.external {
            external.encoder.forget_connection(conn);
        }
        io.real_hosts.set_unread_bytes(conn, 0);
        Some(conn)
    }

    /// Gives up an open connection, so that another host can take it over.
    pub(crate) fn release_connection(&mut self, number: u32) -> Option<ConnId> {
        self.connections.remove(&number)
    }
}
