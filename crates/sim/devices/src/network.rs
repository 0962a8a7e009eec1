//! The simulated network: TCP connections between hosts, with latency and failures.
//!
//! **Model.** A connection consists of two ordered, reliable streams of messages. Each message has a random latency
//! and never overtakes another one in the same direction. Packet loss does not lose a message; it causes a
//! retransmission delay, which also affects everything behind it. Messages travel as [`NetworkEvent`] events in the engine's
//! queue. The world passes them to [`Network::pass`] when they are due, and gets a [`Delivery`] if an end of a
//! connection has to be notified. The network itself only stores messages that are blocked.
//!
//! **Blocked paths.** A rule can block the path from one host to another; packets are dropped without an answer. The
//! messages on a blocked path stay at the sender in order, with everything behind them, and are retransmitted after
//! 200 ms, 400 ms, ... up to 120 s (see `tcp`). After 15 attempts the sender gets a timeout. Only the direction of
//! the data matters: missing acknowledgements do not stop a sender here. Handshakes and resets need the paths that
//! they use.
//!
//! **Closing.** The connections of a dead process are closed by the kernel: sent data still arrives, followed by the
//! end of the stream. A host without power does not respond; after a restart it answers packets of old connections
//! with a reset. Until then the other end is half-open. If that end only receives, it stays half-open unless its port
//! has keepalive.
//!
//! **Random numbers** depend on (sender, receiver, end, time), so an additional message or fault does not affect the
//! others. Messages that are sent together have the same latency, like the bytes of one segment.
//!
//! Not simulated: receive windows (a paused process receives without limit), routes, reordering within a stream.

mod burst;
mod capture;
mod connection;
mod ends;
mod handshake;
mod network_event;
mod rules;
mod socket;
mod tcp;
mod transit;

use std::collections::{BTreeMap, VecDeque};

use rcsim_engine::{Nanos, Oracle, Schedule, Span, Streams};

pub use self::burst::Burst;
pub use self::capture::{TcpAction, TcpEvent};
pub use self::connection::{ConnId, End, Label};
use self::connection::{ConnectionState, Connections, Phase};
pub use self::network_event::{Delivery, Ended, MessageClass, NetworkEvent, Sent, What};
use self::network_event::{Parcel, Signal, StreamPacket};
use self::rules::Rules;
pub use self::rules::{Degradation, Path, RuleAim, RuleEffects, RuleId};
use crate::hosts::HostIx;
use crate::reachability::Reachability;

#[derive(Clone, Debug)]
struct NetworkHost {
    up: bool,
    listening: Vec<u16>,
    /// The number of power losses so far, which may wrap around.
    boot: u8,
}

/// The blocked messages of one direction of a connection, at the sender.
#[derive(Clone, Debug)]
struct SendQueue<P> {
    /// In the order of sending: first those that were sent and not delivered, then those that were never sent.
    held: VecDeque<Parcel<P>>,
    /// The number of messages in `held` that were already sent once.
    returned: usize,
    bytes: u64,
    /// The sender dropped an undelivered message, so nothing behind it can be delivered.
    broken: bool,
    /// The number of retransmissions since the last successful delivery.
    attempts: u8,
    /// Whether a [`Signal::Retransmit`] is scheduled.
    timer: bool,
    /// With limited bandwidth: when the last byte will have been sent.
    busy_until: Nanos,
}

impl<P> SendQueue<P> {
    fn new() -> Self {
        Self {
            held: VecDeque::new(),
            returned: 0,
            bytes: 0,
            broken: false,
            attempts: 0,
            timer: false,
            busy_until: Nanos::ZERO,
        }
    }
}

/// The simulated network; `P` is the payload of a message. Messages that can no longer arrive are dropped silently.
#[derive(Clone, Debug)]
pub struct Network<P> {
    hosts: Vec<NetworkHost>,
    connections: Connections,
    backlogs: BTreeMap<(u32, End), SendQueue<P>>,
    rules: Rules,
    keepalive: BTreeMap<u16, Span>,
    /// The number of connections that a port still takes, for the ports that have a limit.
    backlog_room: BTreeMap<(HostIx, u16), u32>,
    latency: Oracle,
    loss: Oracle,
    /// What was recorded for a packet capture; `None` if there is none.
    capture: Option<Vec<TcpEvent<P>>>,
}

impl<P: Clone> Network<P> {
    /// Creates a network of `hosts` hosts without listening ports. All paths have the properties of `path`.
    pub fn new(streams: &Streams, hosts: u32, path: Path) -> Self {
        Self {
            hosts: vec![NetworkHost { up: true, listening: Vec::new(), boot: 0 }; hosts as usize],
            connections: Connections::default(),
            backlogs: BTreeMap::new(),
            rules: Rules::new(path, hosts),
            keepalive: BTreeMap::new(),
            backlog_room: BTreeMap::new(),
            latency: streams.oracle("network latency", &[]),
            loss: streams.oracle("network loss", &[]),
            capture: None,
        }
    }

    /// Adapts the network after virtual time has been set back by `by`.
    pub fn shift_time_back(&mut self, by: Span) {
        self.connections.shift_time_back(by);
        self.backlogs.values_mut().for_each(|queue| queue.busy_until = queue.busy_until - by);
    }

    /// Adds a host. Active rules do not affect it.
    pub fn add_host(&mut self) -> HostIx {
        self.hosts.push(NetworkHost { up: true, listening: Vec::new(), boot: 0 });
        self.rules.set_hosts(self.hosts.len() as u32);
        HostIx(self.hosts.len() as u32 - 1)
    }

    /// Whether the host has power.
    pub fn is_up(&self, host: HostIx) -> bool {
        self.hosts[host.index()].up
    }

    /// Whether the host listens on the port.
    pub fn is_listening(&self, host: HostIx, port: u16) -> bool {
        self.hosts[host.index()].listening.contains(&port)
    }

    /// Whether a connection request that arrives now is accepted: the port is open, and no rule refuses it.
    pub fn accepts(&self, from: HostIx, to: HostIx, port: u16) -> bool {
        self.is_listening(to, port) && !self.rules.would_refuse(from, to)
    }

    /// Opens or closes a listening port. Existing connections are not affected.
    pub fn set_listening(&mut self, host: HostIx, port: u16, listening: bool) {
        let ports = &mut self.hosts[host.index()].listening;
        ports.retain(|known| *known != port);
        ports.extend(listening.then_some(port));
        self.backlog_room.remove(&(host, port));
    }

    /// Lets a listening port take this number of further connections. Requests beyond it get no answer.
    pub fn set_backlog_room(&mut self, host: HostIx, port: u16, room: u32) {
        self.backlog_room.insert((host, port), room);
    }

    /// Enables keepalive for accepted connections of this port: after `interval` without data, three probes are sent,
    /// `interval / 3` apart (LK-8). So the loss of the opener is detected after twice the interval.
    pub fn set_keepalive(&mut self, port: u16, interval: Span) {
        self.keepalive.insert(port, interval);
    }

    /// Opens a connection. The opener gets [`What::Connected`] or [`What::ConnectFailed`], the acceptor
    /// [`What::Accepted`]. Without an answer, the request is repeated after 1, 2, 4, ... s, with a timeout after 127
    /// s.
    pub fn connect<E: From<NetworkEvent<P>>>(
        &mut self,
        opener: HostIx,
        acceptor: HostIx,
        port: u16,
        schedule: &mut Schedule<E>,
    ) -> ConnId {
        let conn = self.connections.open(opener, acceptor, port, [Phase::Connecting, Phase::Absent]);
        self.send_syn(conn, 0, schedule);
        conn
    }

    /// Creates an established connection without events.
    pub fn establish(&mut self, opener: HostIx, acceptor: HostIx, port: u16) -> ConnId {
        self.connections.open(opener, acceptor, port, [Phase::Open, Phase::Open])
    }

    /// Sets the label of an end, for use by its process. Does nothing if the connection is closed.
    pub fn set_label(&mut self, conn: ConnId, end: End, label: Label) {
        if let Some(connection) = self.connections.get_mut(conn) {
            connection.set_label(end, label);
        }
    }

    /// Gives an end to a process of another host, which then has everything that arrives there. Does nothing if the
    /// connection is closed.
    pub fn move_end(&mut self, conn: ConnId, end: End, to: HostIx) {
        if let Some(connection) = self.connections.get_mut(conn) {
            connection.set_host(end, to);
        }
    }

    /// Sends a message of `bytes` bytes from an open end. The other end gets [`What::Message`].
    #[inline(never)]
    pub fn send<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        bytes: u32,
        class: MessageClass,
        payload: P,
        schedule: &mut Schedule<E>,
    ) -> Sent {
        let Some(connection) = self.connections.get_mut(conn) else { return Sent::NotOpen };
        if !connection.is_open(from) {
            return Sent::NotOpen;
        }
        let source = connection.host(from);
        let target = connection.host(from.other());
        let packet = StreamPacket::Data(payload);
        // Nearly every message meets nothing but latency.
        if !connection.backlogged(from)
            && self.capture.is_none()
            && let Some(latency) = self.rules.only_latency(source, target)
        {
            let now = schedule.now();
            let bits = self.latency.draw(transit::lane(source, target, from), now.0);
            let at = connection.arrives_in_order(from, now + latency.sample(bits));
            schedule.at(at, NetworkEvent(Signal::Packet { conn, from, class, bytes, packet }).into());
            return Sent::InTransit(at);
        }
        self.send_under_rules(conn, from, Parcel { class, bytes, packet }, schedule)
    }

    #[cold]
    fn send_under_rules<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        parcel: Parcel<P>,
        schedule: &mut Schedule<E>,
    ) -> Sent {
        let (source, target) = self.hosts_of(conn, from);
        let sent = if self.rules.take_aim(source, target, parcel.class, parcel.bytes.into()) {
            // The reset takes the place of the message in the stream, so nothing behind it is delivered.
            self.dispatch(conn, from, Parcel::empty(StreamPacket::Reset), schedule);
            Sent::Dropped
        } else if self.rules.drops(source, target, parcel.class) {
            Sent::Dropped
        } else {
            self.dispatch(conn, from, parcel, schedule)
        };
        if sent == Sent::Dropped {
            self.rules.last_drops.insert((source, target), schedule.now());
        }
        while let Some(rule) = self.rules.take_spent() {
            schedule.at(schedule.now(), NetworkEvent(Signal::Spent(rule)).into());
        }
        sent
    }

    /// The number of bytes of this class that an end can send before a rule's aim is reached. A sender that can split
    /// its message should do so there.
    pub fn bytes_before_aim(&self, conn: ConnId, from: End, class: MessageClass) -> Option<u64> {
        let connection = self.connections.get(conn)?;
        self.rules.bytes_before_aim(connection.host(from), connection.host(from.other()), class)
    }

    /// The mean one-way latency of a path at present. It draws no random numbers.
    pub fn mean_latency(&self, from: HostIx, to: HostIx) -> Span {
        const SAMPLES: u64 = 256;
        /// Multiples of 2^64 divided by the golden ratio are spread evenly.
        const STEP: u64 = 0x9E37_79B9_7F4A_7C15;
        let (latency, _) = self.rules.now(from, to, MessageClass::NONE).latency;
        Span((1..=SAMPLES).map(|index| latency.sample(index.wrapping_mul(STEP)).0 / SAMPLES).sum())
    }

    /// The time until all that waits for bandwidth at this end has been sent.
    pub fn sending_time(&self, now: Nanos, conn: ConnId, from: End) -> Span {
        let backlog = self.connections.get(conn).and(self.backlogs.get(&(conn.place(), from)));
        backlog.map_or(Span::ZERO, |backlog| backlog.busy_until - now)
    }

    /// The bytes in the sender's buffer: blocked or waiting for bandwidth.
    pub fn send_buffer(&self, now: Nanos, conn: ConnId, from: End) -> u64 {
        let Some(connection) = self.connections.get(conn).filter(|it| it.backlogged(from)) else { return 0 };
        let Some(backlog) = self.backlogs.get(&(conn.place(), from)) else { return 0 };
        let source = connection.host(from);
        let target = connection.host(from.other());
        let path = self.rules.now(source, target, MessageClass::NONE);
        let rate = path.bandwidth.0.unwrap_or(0);
        let waiting = u128::from((backlog.busy_until - now).0) * u128::from(rate) / 1_000_000_000;
        backlog.bytes + u64::try_from(waiting).unwrap_or(u64::MAX)
    }

    /// Closes an end. Sent data still arrives, then the other end gets [`What::Closed`]. The closed end gets no
    /// further events. Closing a closed end does nothing.
    pub fn close<E: From<NetworkEvent<P>>>(&mut self, conn: ConnId, by: End, schedule: &mut Schedule<E>) {
        let Some(connection) = self.connections.get(conn) else { return };
        match connection.phase(by) {
            Phase::Connecting => self.free(conn),
            Phase::Open => {
                self.set_phase(conn, by, Phase::Closed);
                if self.connections.get(conn).is_some() {
                    self.dispatch(conn, by, Parcel::empty(StreamPacket::Fin), schedule);
                }
            }
            Phase::Absent | Phase::Closed | Phase::Lost => {}
        }
    }

    /// Whether this end is open.
    pub fn is_open(&self, conn: ConnId, end: End) -> bool {
        self.connections.get(conn).is_some_and(|connection| connection.is_open(end))
    }

    /// The host of an end; `None` if the connection is closed.
    pub fn host_of(&self, conn: ConnId, end: End) -> Option<HostIx> {
        self.connections.get(conn).map(|connection| connection.host(end))
    }

    /// The host and the label of an end; `None` if the connection is closed.
    #[inline]
    pub fn receiver(&self, conn: ConnId, end: End) -> Option<(HostIx, Label)> {
        self.connections.get(conn).map(|connection| (connection.host(end), connection.label(end)))
    }

    /// A hint that a connection is about to be used. It changes nothing but the caches of the processor.
    #[inline]
    pub fn prefetch(&self, conn: ConnId) {
        self.connections.prefetch(conn);
    }

    /// Makes room for this number of further connections.
    pub fn reserve(&mut self, connections: usize) {
        self.connections.reserve(connections);
    }

    /// The listening port of the connection; `None` if it is closed.
    pub fn port_of(&self, conn: ConnId) -> Option<u16> {
        self.connections.get(conn).map(|connection| connection.port)
    }

    /// The number of connections, including half-open ones.
    pub fn connection_count(&self) -> usize {
        self.connections.len()
    }

    /// Handles the death of a host's process: the kernel closes its connections and ports. Returns the number of
    /// connections.
    pub fn crash_process<E: From<NetworkEvent<P>>>(
        &mut self,
        host: HostIx,
        schedule: &mut Schedule<E>,
    ) -> u32 {
        self.hosts[host.index()].listening.clear();
        let ends = self.ends_of(host);
        for (conn, end) in &ends {
            self.close(*conn, *end, schedule);
        }
        ends.len() as u32
    }

    /// Handles a power loss: the host no longer responds and forgets all connections. Returns the number of
    /// connections.
    pub fn power_off<E: From<NetworkEvent<P>>>(&mut self, host: HostIx, schedule: &mut Schedule<E>) -> u32 {
        let boot = self.hosts[host.index()].boot.wrapping_add(1);
        self.hosts[host.index()] = NetworkHost { up: false, listening: Vec::new(), boot };
        let mut open = 0;
        for conn in self.connections.of_host(host) {
            for end in [End::Opener, End::Acceptor] {
                open += u32::from(self.lose_end(conn, end, host, schedule));
            }
        }
        open
    }

    /// Restores the power of a host. Its ports remain closed until [`Network::set_listening`].
    pub fn power_on(&mut self, host: HostIx) {
        self.hosts[host.index()].up = true;
    }

    /// Resets one connection, as a firewall may do. What this end has sent so far still arrives, and both ends are
    /// notified. Returns whether the end was open.
    pub fn reset_after_sent<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        schedule: &mut Schedule<E>,
    ) -> bool {
        let is_open = self.is_open(conn, from);
        if is_open {
            self.dispatch(conn, from, Parcel::empty(StreamPacket::Reset), schedule);
        }
        is_open
    }

    /// Resets every connection between the two groups of hosts, as a firewall may do. Both ends are notified after
    /// the latency. Returns the number of connections.
    pub fn reset_between<E: From<NetworkEvent<P>>>(
        &mut self,
        one: &[HostIx],
        other: &[HostIx],
        schedule: &mut Schedule<E>,
    ) -> u32 {
        let between = |a, b| one.contains(&a) && other.contains(&b) || one.contains(&b) && other.contains(&a);
        let concerned = |it: &ConnectionState| between(it.host(End::Opener), it.host(End::Acceptor));
        let resets: Vec<ConnId> =
            self.connections.iter().filter(|(_, it)| concerned(it)).map(|(conn, _)| conn).collect();
        for conn in &resets {
            self.send_reset(*conn, End::Opener, schedule);
            self.send_reset(*conn, End::Acceptor, schedule);
        }
        resets.len() as u32
    }

    /// Blocks all paths between the groups. Hosts in the same group reach each other, so a host in two groups is a
    /// bridge (a partial partition). Hosts in no group are not affected.
    pub fn partition(&mut self, groups: &[Vec<HostIx>]) -> RuleId {
        self.rules.partition(groups)
    }

    /// Blocks the paths from `from` to `to`, but not in the other direction.
    pub fn cut(&mut self, from: &[HostIx], to: &[HostIx]) -> RuleId {
        self.rules.cut(from, to)
    }

    /// Degrades the paths between `one` and `other` in both directions.
    pub fn degrade(&mut self, one: &[HostIx], other: &[HostIx], how: Degradation) -> RuleId {
        self.rules.degrade(one, other, true, how)
    }

    /// Degrades the paths from `from` to `to`.
    pub fn degrade_one_way(&mut self, from: &[HostIx], to: &[HostIx], how: Degradation) -> RuleId {
        self.rules.degrade(from, to, false, how)
    }

    /// Ends a rule; returns false if it had already ended. Blocked messages continue at their next retransmission.
    pub fn lift(&mut self, rule: RuleId) -> bool {
        self.rules.lift(rule)
    }

    /// Ends all partitions and cuts, and returns them.
    pub fn heal(&mut self) -> Vec<RuleId> {
        self.rules.heal()
    }

    /// The effects of a rule so far, also after its end.
    ///
    /// # Panics
    /// If the rule does not belong to this network.
    pub fn effect(&self, rule: RuleId) -> RuleEffects {
        self.rules.effect(rule)
    }

    /// When a rule last dropped a message on this path.
    pub fn last_drop(&self, from: HostIx, to: HostIx) -> Option<Nanos> {
        self.rules.last_drops.get(&(from, to)).copied()
    }

    /// Whether a packet sent now reaches the other host: the path is open and both have power.
    pub fn reaches(&self, from: HostIx, to: HostIx) -> bool {
        self.is_up(from) && self.is_up(to) && !self.rules.blocks(from, to)
    }

    /// Whether any rule is in force. Without one, no path is cut or rejected.
    pub fn has_faults(&self) -> bool {
        self.rules.has_any_in_force()
    }

    /// Whether a partition, a cut or the loss of all packets blocks the path from one host to another.
    pub fn is_cut(&self, from: HostIx, to: HostIx) -> bool {
        self.rules.blocks(from, to) || self.rules.loses_all(from, to)
    }

    /// Whether a rule has reset the connections from one host to another, and refuses new ones.
    pub fn is_rejected(&self, from: HostIx, to: HostIx) -> bool {
        self.rules.rejects(from, to)
    }

    /// Which of these hosts can reach each other now, without those that have no power.
    pub fn reachability(&self, among: &[HostIx]) -> Reachability {
        let up = among.iter().copied().filter(|host| self.is_up(*host)).collect();
        Reachability::new(up, self.rules.block_nothing(), |from, to| !self.rules.blocks(from, to))
    }
}
