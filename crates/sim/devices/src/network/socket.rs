//! What the socket of an application needs beyond sending and closing: aborts, probes, and the progress of its bytes.

use rcsim_engine::{Nanos, Schedule};

use super::Network;
use super::connection::{ConnId, End, Phase};
use super::network_event::{MessageClass, NetworkEvent, Parcel, StreamPacket};
use crate::hosts::HostIx;

impl<P: Clone> Network<P> {
    /// Closes an end with a reset, which is not repeated. What still waits at the sender never arrives.
    pub fn abort<E: From<NetworkEvent<P>>>(&mut self, conn: ConnId, by: End, schedule: &mut Schedule<E>) {
        if !self.is_open(conn, by) {
            return self.close(conn, by, schedule);
        }
        if self.holds(conn, by) || self.send_buffer(schedule.now(), conn, by) > 0 {
            self.send_reset(conn, by.other(), schedule);
            self.forget(conn, by, schedule);
            if self.connections.get(conn).is_some() {
                self.backlog(conn, by).broken = true;
            }
            return;
        }
        // The reset follows the packets that are on their way.
        self.dispatch(conn, by, Parcel::empty(StreamPacket::Reset), schedule);
        self.drop_backlog(conn, by);
        self.set_phase(conn, by, Phase::Lost);
        if by == End::Opener {
            self.watch(conn, schedule);
        }
    }

    /// Whether a packet without data, such as a probe or an acknowledgement, arrives. If not, that counts as an effect
    /// of the rules that stop it.
    pub fn passes_signal(&mut self, from: HostIx, to: HostIx) -> bool {
        if !self.is_up(from) {
            return false;
        }
        if self.rules.blocks(from, to) {
            self.rules.charge(from, to, |ledger| &mut ledger.cut);
        } else if self.rules.loses_all(from, to) {
            let (_, rule) = self.rules.now(from, to, MessageClass::NONE).loss;
            self.rules.enter(None, None, rule, 1);
        }
        self.is_up(to) && !self.is_cut(from, to)
    }

    /// When the last packet that has left this end arrives; `None` if the connection is closed.
    pub fn last_arrival(&self, conn: ConnId, from: End) -> Option<Nanos> {
        self.connections.get(conn).map(|connection| connection.last_arrival(from))
    }

    /// The bytes per second that an end can send now; `None` without a limit.
    pub fn bandwidth(&self, conn: ConnId, from: End, class: MessageClass) -> Option<u64> {
        let connection = self.connections.get(conn)?;
        self.rules.now(connection.host(from), connection.host(from.other()), class).bandwidth.0
    }
}
