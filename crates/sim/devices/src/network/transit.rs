//! Packets in transit: order, blocked paths, retransmissions, resets.
//!
//! Invariant: in each direction, packets arrive exactly once and in the order of sending. A packet is either in the
//! engine's queue or blocked at the sender. While any packet is blocked, later ones in the same direction are queued
//! behind it.

use rcsim_engine::{Nanos, Schedule, Span};

use super::capture::TcpAction;
use super::connection::{ConnId, End, Label, Phase};
use super::network_event::{
    Delivery, Ended, MessageClass, NetworkEvent, Parcel, Sent, Signal, StreamPacket, What,
};
use super::tcp;
use super::{Network, SendQueue};
use crate::hosts::HostIx;

impl<P: Clone> Network<P> {
    /// Handles a [`NetworkEvent`] event that is due.
    pub fn pass<E: From<NetworkEvent<P>>>(
        &mut self,
        event: NetworkEvent<P>,
        schedule: &mut Schedule<E>,
    ) -> Option<Delivery<P>> {
        match event.0 {
            Signal::Packet { conn, from, class, bytes, packet } => {
                self.arrive(conn, from, Parcel { class, bytes, packet }, schedule)
            }
            Signal::Syn { conn, attempt } => self.syn_arrives(conn, attempt, schedule),
            Signal::Syns(burst) => {
                self.syns_arrive(burst, schedule);
                None
            }
            Signal::Refusals(_) => unreachable!("they have many deliveries, and need `pass_refusals`"),
            Signal::SynTimer { conn, attempt } => self.syn_timer(conn, attempt, schedule),
            Signal::SynAnswer { conn, attempt, accepted } => {
                self.syn_answer_arrives(conn, attempt, accepted, schedule)
            }
            Signal::Retransmit { conn, from } => self.retransmit(conn, from, schedule),
            Signal::Reset { conn, to } => self.reset_arrives(conn, to, schedule),
            Signal::Keepalive { conn } => self.keepalive_expires(conn),
            Signal::Spent(_) => None,
        }
    }

    /// The host and the label that a message for this end reaches if it meets nothing on its way, as nearly all do.
    /// Then [`Network::pass`] would only deliver it, and need not be called.
    #[inline(always)]
    pub fn open_way(&self, conn: ConnId, to: End) -> Option<(HostIx, Label)> {
        let connection = self.connections.get(conn)?;
        let source = connection.host(to.other());
        let target = connection.host(to);
        let is_open = connection.is_open(to)
            && !connection.backlogged(to.other())
            && self.capture.is_none()
            && self.is_up(target)
            && !self.rules.blocks(source, target);
        is_open.then(|| (target, connection.label(to)))
    }

    /// Sends a packet, or keeps it if the path is blocked.
    #[inline(never)]
    pub(super) fn dispatch<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        parcel: Parcel<P>,
        schedule: &mut Schedule<E>,
    ) -> Sent {
        self.record(schedule.now(), conn, from, || match &parcel.packet {
            StreamPacket::Ack => TcpAction::Established,
            StreamPacket::Data(payload) => TcpAction::Send(payload.clone()),
            StreamPacket::Fin => TcpAction::Fin,
            StreamPacket::Reset => TcpAction::Reset,
        });
        let (source, target) = self.hosts_of(conn, from);
        let cut = self.rules.blocks(source, target);
        if cut {
            self.rules.charge(source, target, |ledger| &mut ledger.cut);
        }
        if cut || self.holds(conn, from) {
            self.hold(conn, from, parcel, false, schedule);
            return Sent::Held;
        }
        Sent::InTransit(self.transmit(conn, from, parcel, schedule))
    }

    #[inline]
    fn transmit<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        Parcel { class, bytes, packet }: Parcel<P>,
        schedule: &mut Schedule<E>,
    ) -> Nanos {
        let at = self.travel(conn, from, class, bytes, schedule.now());
        schedule.at(at, NetworkEvent(Signal::Packet { conn, from, class, bytes, packet }).into());
        at
    }

    /// The arrival time of a packet that is sent now, considering bandwidth, loss, latency and order.
    #[inline]
    fn travel(&mut self, conn: ConnId, from: End, class: MessageClass, bytes: u32, now: Nanos) -> Nanos {
        let (source, target) = self.hosts_of(conn, from);
        let lane = lane(source, target, from);
        let path = self.rules.now(source, target, class);
        let mut at = now + path.latency.0.sample(self.latency.draw(lane, now.0));
        let latency_rule = path.latency.1;
        let bandwidth = path.bandwidth;
        let loss = path.loss;
        let mut lost = 0;
        if loss.0 > 0 {
            let (delay, count) = tcp::loss_delay(&self.loss, lane, now, bytes, loss.0);
            (at, lost) = (at + delay, count);
        }
        if bandwidth.0.is_some() || self.connection(conn).backlogged(from) {
            at += self.queue_for_bandwidth(conn, from, bytes, now, bandwidth.0) - now;
        }
        if latency_rule.is_some() || bandwidth.1.is_some() || loss.1.is_some() {
            self.rules.enter(latency_rule, bandwidth.1, loss.1, lost);
        }
        self.connections.get_mut(conn).expect("the caller has it").arrives_in_order(from, at)
    }

    /// When the last byte has been sent, after the data in front of it.
    fn queue_for_bandwidth(
        &mut self,
        conn: ConnId,
        from: End,
        bytes: u32,
        now: Nanos,
        bandwidth: Option<u64>,
    ) -> Nanos {
        let backlog = self.backlog(conn, from);
        let start = backlog.busy_until.max(now);
        let took = bandwidth.map_or(0, |rate| u64::from(bytes) * 1_000_000_000 / rate.max(1));
        backlog.busy_until = Nanos(start.0.saturating_add(took));
        backlog.busy_until
    }

    fn arrive<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        parcel: Parcel<P>,
        schedule: &mut Schedule<E>,
    ) -> Option<Delivery<P>> {
        let connection = self.connections.get(conn)?;
        let to = from.other();
        let source = connection.host(from);
        let target = connection.host(from.other());
        let phase = connection.phase(to);
        let port = connection.port;
        let label = connection.label(to);
        let cut = self.rules.blocks(source, target);
        if cut {
            self.rules.charge(source, target, |ledger| &mut ledger.stalled);
        }
        let behind = self.existing_backlog(conn, from).is_some_and(|it| it.returned > 0 || it.broken);
        if cut || behind || !self.is_up(target) {
            self.hold(conn, from, parcel, true, schedule);
            return None;
        }
        let Parcel { class, bytes, packet } = parcel;
        let what = match (phase, packet) {
            (Phase::Open, StreamPacket::Data(payload)) => What::Message(payload),
            (Phase::Open, StreamPacket::Fin) => What::Closed(Ended::Finished),
            (Phase::Open, StreamPacket::Reset) => {
                self.send_reset(conn, from, schedule);
                return self.reset_arrives(conn, to, schedule);
            }
            (Phase::Absent, StreamPacket::Ack) if self.is_listening(target, port) => {
                What::Accepted { port, from: source }
            }
            (_, packet) => {
                self.dead_end(conn, from, Parcel { class, bytes, packet }, schedule);
                return None;
            }
        };
        if !matches!(what, What::Accepted { .. }) {
            self.record(schedule.now(), conn, to, || TcpAction::Receive);
        }
        match what {
            What::Accepted { .. } => self.set_phase(conn, to, Phase::Open),
            What::Closed(_) => self.set_phase(conn, to, Phase::Closed),
            _ => {}
        }
        self.note_delivery(conn, from, schedule.now());
        Some(Delivery { host: target, conn, end: to, label, what })
    }

    /// Handles a packet for a closed end: the sender keeps it, and gets a reset.
    fn dead_end<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        parcel: Parcel<P>,
        schedule: &mut Schedule<E>,
    ) {
        if self.connection(conn).phase(from.other()) == Phase::Absent {
            self.set_phase(conn, from.other(), Phase::Closed);
        }
        if self.connections.get(conn).is_none() {
            return; // closed at both ends
        }
        self.hold(conn, from, parcel, true, schedule);
        self.send_reset(conn, from, schedule);
    }

    /// Handles a successful delivery: resets the retransmission timeout, and removes an empty backlog.
    fn note_delivery(&mut self, conn: ConnId, from: End, now: Nanos) {
        if self.connections.get(conn).is_some_and(|it| it.backlogged(from)) {
            let backlog = self.backlog(conn, from);
            backlog.attempts = 0;
            if backlog.held.is_empty() && backlog.busy_until <= now && !backlog.broken {
                self.drop_backlog(conn, from);
            }
        }
    }

    /// Keeps a packet at the sender, unless its host has forgotten the connection. Packets that were already in
    /// transit (`returned`) come before those that were not.
    fn hold<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        parcel: Parcel<P>,
        returned: bool,
        schedule: &mut Schedule<E>,
    ) {
        if self.connection(conn).phase(from) == Phase::Lost {
            self.backlog(conn, from).broken = true;
            return;
        }
        if matches!(parcel.packet, StreamPacket::Fin) && from == End::Opener {
            self.watch(conn, schedule);
        }
        let backlog = self.backlog(conn, from);
        backlog.bytes += u64::from(parcel.bytes);
        if returned {
            backlog.held.insert(backlog.returned, parcel);
            backlog.returned += 1;
        } else {
            backlog.held.push_back(parcel);
        }
        if !backlog.timer {
            backlog.timer = true;
            let timeout = tcp::retransmission_timeout(backlog.attempts);
            schedule.after(timeout, NetworkEvent(Signal::Retransmit { conn, from }).into());
        }
    }

    fn retransmit<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        schedule: &mut Schedule<E>,
    ) -> Option<Delivery<P>> {
        let connection = self.connections.get(conn).filter(|it| it.backlogged(from))?;
        let source = connection.host(from);
        let target = connection.host(from.other());
        let orphaned = connection.phase(from) != Phase::Open;
        let open = self.is_up(target) && !self.rules.blocks(source, target);
        let last_arrival = connection.last_arrival(from);
        let backlog = self.backlog(conn, from);
        if backlog.held.is_empty() {
            return None;
        }
        if open && last_arrival >= schedule.now() {
            // Packets still in transit were sent earlier, and must not be overtaken.
            schedule.at(last_arrival + Span(1), NetworkEvent(Signal::Retransmit { conn, from }).into());
            return None;
        }
        backlog.timer = false;
        backlog.attempts += 1;
        let retries = if orphaned { tcp::ORPHAN_RETRIES } else { tcp::DATA_RETRIES };
        if backlog.attempts > retries {
            return self.give_up(conn, from, schedule);
        }
        self.record(schedule.now(), conn, from, || TcpAction::Retransmit { all: open });
        let backlog = self.backlog(conn, from);
        if !open {
            backlog.timer = true;
            let timeout = tcp::retransmission_timeout(backlog.attempts);
            schedule.after(timeout, NetworkEvent(Signal::Retransmit { conn, from }).into());
            return None;
        }
        (backlog.bytes, backlog.returned) = (0, 0);
        let mut held = std::mem::take(&mut backlog.held);
        for parcel in held.drain(..) {
            self.transmit(conn, from, parcel, schedule);
        }
        self.backlog(conn, from).held = held;
        None
    }

    /// Closes the sender's end with a timeout, because there was no acknowledgement.
    fn give_up<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        from: End,
        schedule: &mut Schedule<E>,
    ) -> Option<Delivery<P>> {
        let connection = self.connections.get(conn)?;
        let host = connection.host(from);
        let label = connection.label(from);
        let was_open = connection.phase(from) == Phase::Open;
        self.forget(conn, from, schedule);
        was_open.then_some(Delivery { host, conn, end: from, label, what: What::Closed(Ended::TimedOut) })
    }

    /// The host opposite to `to` answers with a reset, because it does not know the connection.
    pub(super) fn send_reset<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        to: End,
        schedule: &mut Schedule<E>,
    ) {
        self.record(schedule.now(), conn, to.other(), || TcpAction::Reset);
        let (source, target) = self.hosts_of(conn, to.other());
        self.send_back(source, target, to.other(), Signal::Reset { conn, to }, schedule);
    }

    fn reset_arrives<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        to: End,
        schedule: &mut Schedule<E>,
    ) -> Option<Delivery<P>> {
        let connection = self.connections.get(conn)?;
        let source = connection.host(to.other());
        let host = connection.host(to);
        let phase = connection.phase(to);
        let label = connection.label(to);
        if self.stalls(source, host) {
            return None;
        }
        if phase == Phase::Connecting {
            self.free(conn);
            return Some(Delivery { host, conn, end: to, label, what: What::ConnectFailed(Ended::Reset) });
        }
        self.forget(conn, to, schedule);
        (phase == Phase::Open).then_some(Delivery {
            host,
            conn,
            end: to,
            label,
            what: What::Closed(Ended::Reset),
        })
    }

    fn keepalive_expires(&mut self, conn: ConnId) -> Option<Delivery<P>> {
        let connection = self.connections.get(conn)?;
        let end = End::Acceptor;
        let host = connection.host(end);
        let label = connection.label(end);
        if connection.phase(end) != Phase::Open || !connection.phase(End::Opener).is_over() {
            return None;
        }
        let opener = connection.host(End::Opener);
        let answered = self.reaches(host, opener) && self.reaches(opener, host);
        let ended = if answered { Ended::Reset } else { Ended::TimedOut };
        self.drop_backlog(conn, end);
        self.set_phase(conn, end, Phase::Lost);
        Some(Delivery { host, conn, end, label, what: What::Closed(ended) })
    }

    /// Sends a signal outside of the streams, which is not repeated. Returns false if it is lost immediately.
    pub(super) fn send_back<E: From<NetworkEvent<P>>>(
        &mut self,
        source: HostIx,
        target: HostIx,
        from: End,
        signal: Signal<P>,
        schedule: &mut Schedule<E>,
    ) -> bool {
        if self.rules.blocks(source, target) {
            self.rules.charge(source, target, |ledger| &mut ledger.cut);
            return false;
        }
        let now = schedule.now();
        let lane = lane(source, target, from);
        let path = self.rules.now(source, target, MessageClass::NONE);
        let latency = path.latency.0.sample(self.latency.draw(lane, now.0));
        let latency_rule = path.latency.1;
        let (loss, loss_rule) = path.loss;
        let lost = loss > 0 && tcp::losses(&self.loss, self.loss.draw(lane, now.0), 0, loss) > 0;
        self.rules.enter(latency_rule, None, loss_rule, u64::from(lost));
        if !lost {
            schedule.after(latency, NetworkEvent(signal).into());
        }
        !lost
    }

    /// Whether a signal is lost on arrival; counts the effect of the rule.
    pub(super) fn stalls(&mut self, source: HostIx, target: HostIx) -> bool {
        let cut = self.rules.blocks(source, target);
        if cut {
            self.rules.charge(source, target, |ledger| &mut ledger.stalled);
        }
        cut || !self.is_up(target)
    }

    pub(super) fn holds(&self, conn: ConnId, from: End) -> bool {
        self.existing_backlog(conn, from).is_some_and(|backlog| !backlog.held.is_empty())
    }

    fn existing_backlog(&self, conn: ConnId, from: End) -> Option<&SendQueue<P>> {
        let backlogged = self.connection(conn).backlogged(from);
        backlogged.then(|| self.backlogs.get(&(conn.place(), from))).flatten()
    }

    /// The backlog of a direction, created if missing.
    pub(super) fn backlog(&mut self, conn: ConnId, from: End) -> &mut SendQueue<P> {
        self.connections.get_mut(conn).expect("the caller has it").set_backlogged(from, true);
        self.backlogs.entry((conn.place(), from)).or_insert_with(SendQueue::new)
    }

    fn connection(&self, conn: ConnId) -> &super::ConnectionState {
        self.connections.get(conn).expect("the caller has it")
    }

    pub(super) fn hosts_of(&self, conn: ConnId, from: End) -> (HostIx, HostIx) {
        let connection = self.connection(conn);
        (connection.host(from), connection.host(from.other()))
    }
}

/// The position of the random numbers for a direction: sender, receiver and end.
#[inline]
pub(super) fn lane(source: HostIx, target: HostIx, from: End) -> u64 {
    (u64::from(source.0) << 32 | u64::from(target.0)) ^ (from as u64) << 63
}
