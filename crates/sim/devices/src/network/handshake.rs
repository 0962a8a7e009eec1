//! The TCP handshake: request (SYN), answer, and the acknowledgement, which is the first packet of the opener's
//! stream.
//!
//! Requests and answers are not part of the ordered streams. If one is lost, the opener's timer repeats the request.
//! At most one of them is in transit, so the timer is started when it is lost.

use rcsim_engine::Schedule;

use super::capture::TcpAction;
use super::connection::{ConnId, End, Phase};
use super::network_event::{Delivery, Ended, NetworkEvent, Parcel, Signal, StreamPacket, What};
use super::{Network, tcp};

impl<P: Clone> Network<P> {
    pub(super) fn send_syn<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        attempt: u8,
        schedule: &mut Schedule<E>,
    ) {
        self.record(schedule.now(), conn, End::Opener, || TcpAction::Syn);
        let (source, target) = self.hosts_of(conn, End::Opener);
        if !self.send_back(source, target, End::Opener, Signal::Syn { conn, attempt }, schedule) {
            self.await_syn_timer(conn, attempt, schedule);
        }
    }

    pub(super) fn syn_arrives<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        attempt: u8,
        schedule: &mut Schedule<E>,
    ) -> Option<Delivery<P>> {
        let port = self.connections.get(conn)?.port;
        let (source, target) = self.hosts_of(conn, End::Opener);
        if self.stalls(source, target) {
            self.await_syn_timer(conn, attempt, schedule);
            return None;
        }
        let accepted = self.is_listening(target, port) && !self.rules.refuses(source, target);
        let room = if accepted { self.backlog_room.get_mut(&(target, port)) } else { None };
        match room {
            Some(0) => {
                self.await_syn_timer(conn, attempt, schedule);
                return None;
            }
            Some(room) => *room -= 1,
            None => {}
        }
        self.record(schedule.now(), conn, End::Acceptor, || match accepted {
            true => TcpAction::SynAck,
            false => TcpAction::Reset,
        });
        let answer = Signal::SynAnswer {
            conn,
            attempt,
            accepted: accepted.then_some(self.hosts[target.index()].boot),
        };
        if !self.send_back(target, source, End::Acceptor, answer, schedule) {
            self.await_syn_timer(conn, attempt, schedule);
        }
        None
    }

    #[inline]
    pub(super) fn syn_answer_arrives<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        attempt: u8,
        accepted: Option<u8>,
        schedule: &mut Schedule<E>,
    ) -> Option<Delivery<P>> {
        let connection = self.connections.get(conn)?;
        let host = connection.host(End::Opener);
        let label = connection.label(End::Opener);
        let (source, target) = self.hosts_of(conn, End::Acceptor);
        if self.stalls(source, target) {
            self.await_syn_timer(conn, attempt, schedule);
            return None;
        }
        let what = if let Some(boot) = accepted {
            self.set_phase(conn, End::Opener, Phase::Open);
            if boot != self.hosts[source.index()].boot {
                // The host has lost power since it answered, and knows nothing of this handshake.
                self.set_phase(conn, End::Acceptor, Phase::Lost);
            }
            self.dispatch(conn, End::Opener, Parcel::empty(StreamPacket::Ack), schedule);
            What::Connected
        } else {
            self.free(conn);
            What::ConnectFailed(Ended::Refused)
        };
        Some(Delivery { host, conn, end: End::Opener, label, what })
    }

    fn await_syn_timer<E: From<NetworkEvent<P>>>(
        &self,
        conn: ConnId,
        attempt: u8,
        schedule: &mut Schedule<E>,
    ) {
        schedule.after(tcp::syn_timeout(attempt), NetworkEvent(Signal::SynTimer { conn, attempt }).into());
    }

    pub(super) fn syn_timer<E: From<NetworkEvent<P>>>(
        &mut self,
        conn: ConnId,
        attempt: u8,
        schedule: &mut Schedule<E>,
    ) -> Option<Delivery<P>> {
        let connection = self.connections.get(conn)?;
        let host = connection.host(End::Opener);
        let label = connection.label(End::Opener);
        if attempt < tcp::SYN_RETRIES {
            self.send_syn(conn, attempt + 1, schedule);
            return None;
        }
        self.free(conn);
        Some(Delivery { host, conn, end: End::Opener, label, what: What::ConnectFailed(Ended::TimedOut) })
    }
}
