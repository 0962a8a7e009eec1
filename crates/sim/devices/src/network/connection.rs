//! Stores the connections in a slab with 48 bytes each. Slots are reused, and the generation detects outdated ids.
//!
//! A connection exists as long as one of its ends does. Each end has its own state ([`Phase`]), so connections can be
//! half-open.

use prefetch_index::prefetch_index;
use rcsim_engine::{Nanos, Span};

use crate::hosts::HostIx;

/// The id of a connection: its slot in the slab, and the generation of the slot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ConnId {
    place: u32,
    generation: u32,
}

impl ConnId {
    /// The slot in the slab. It is unique among existing connections, and suitable as an index for other tables.
    pub fn place(self) -> u32 {
        self.place
    }

    /// The number of earlier connections in this slot. Slot and generation together are never reused.
    pub fn generation(self) -> u32 {
        self.generation
    }
}

/// An end of a connection. Data `from` an end is sent to the other one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum End {
    /// The end that opened the connection.
    Opener,
    /// The end that accepted it.
    Acceptor,
}

impl End {
    /// The other end.
    #[inline]
    pub const fn other(self) -> Self {
        match self {
            Self::Opener => Self::Acceptor,
            Self::Acceptor => Self::Opener,
        }
    }
}

/// A value that a process stores for its end of a connection. It is returned with everything that arrives there. 0 if
/// not set.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Label(pub u64);

/// The state of a connection at one end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// Acceptor: the handshake is not complete.
    Absent,
    /// Opener: waiting for an answer.
    Connecting,
    /// Established.
    Open,
    /// Closed, but the kernel still knows the connection and may have data left to send.
    Closed,
    /// Closed and forgotten, after a power loss, a reset or a timeout.
    Lost,
}

impl Phase {
    pub(super) fn is_over(self) -> bool {
        matches!(self, Self::Closed | Self::Lost)
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct ConnectionState {
    hosts: [HostIx; 2],
    generation: u32,
    pub(super) port: u16,
    /// The phase and the backlog flag of both ends, four bits each; the highest bit is the flag.
    ends: u8,
    /// The arrival time of the last packet in each direction, to keep the order.
    last_arrival: [Nanos; 2],
    labels: [Label; 2],
}

const PHASES: [Phase; 5] = [Phase::Absent, Phase::Connecting, Phase::Open, Phase::Closed, Phase::Lost];
const MARK: u8 = 0b1000;

impl ConnectionState {
    #[inline]
    pub(super) fn host(&self, end: End) -> HostIx {
        self.hosts[end as usize]
    }

    pub(super) fn set_host(&mut self, end: End, host: HostIx) {
        self.hosts[end as usize] = host;
    }

    #[inline]
    pub(super) fn phase(&self, end: End) -> Phase {
        PHASES[usize::from(self.ends >> (end as u32 * 4) & 0b111)]
    }

    #[inline]
    pub(super) fn is_open(&self, end: End) -> bool {
        self.ends >> (end as u32 * 4) & 0b111 == Phase::Open as u8
    }

    #[inline]
    pub(super) fn set_phase(&mut self, end: End, phase: Phase) {
        let shift = end as u32 * 4;
        self.ends = self.ends & !(0b111 << shift) | (phase as u8) << shift;
    }

    /// Whether there are blocked messages from this end.
    #[inline]
    pub(super) fn backlogged(&self, from: End) -> bool {
        self.ends >> (from as u32 * 4) & MARK != 0
    }

    pub(super) fn set_backlogged(&mut self, from: End, backlogged: bool) {
        let mark = MARK << (from as u32 * 4);
        self.ends = if backlogged { self.ends | mark } else { self.ends & !mark };
    }

    #[inline]
    pub(super) fn label(&self, end: End) -> Label {
        self.labels[end as usize]
    }

    #[inline]
    pub(super) fn set_label(&mut self, end: End, label: Label) {
        self.labels[end as usize] = label;
    }

    pub(super) fn is_over(&self) -> bool {
        self.phase(End::Opener).is_over() && self.phase(End::Acceptor).is_over()
    }

    /// The arrival time of the last packet from this end.
    pub(super) fn last_arrival(&self, from: End) -> Nanos {
        self.last_arrival[from as usize]
    }

    /// The arrival time in order: `at`, but not before earlier packets in this direction.
    #[inline]
    pub(super) fn arrives_in_order(&mut self, from: End, at: Nanos) -> Nanos {
        let last = &mut self.last_arrival[from as usize];
        *last = at.max(*last);
        *last
    }
}

/// The slab of connections.
#[derive(Clone, Debug, Default)]
pub(super) struct Connections {
    places: Vec<ConnectionState>,
    free: Vec<u32>,
}

impl Connections {
    #[inline]
    pub(super) fn open(&mut self, opener: HostIx, acceptor: HostIx, port: u16, phases: [Phase; 2]) -> ConnId {
        let mut connection = ConnectionState {
            hosts: [opener, acceptor],
            generation: 0,
            port,
            ends: 0,
            last_arrival: [Nanos::ZERO; 2],
            labels: [Label::default(); 2],
        };
        connection.set_phase(End::Opener, phases[0]);
        connection.set_phase(End::Acceptor, phases[1]);
        match self.free.pop() {
            Some(place) => {
                let old = &mut self.places[place as usize];
                let generation = old.generation;
                *old = ConnectionState { generation, ..connection };
                ConnId { place, generation }
            }
            None => {
                let place = u32::try_from(self.places.len()).expect("fewer than 2^32 connections at a time");
                self.places.push(connection);
                ConnId { place, generation: 0 }
            }
        }
    }

    #[inline]
    pub(super) fn get(&self, conn: ConnId) -> Option<&ConnectionState> {
        self.places.get(conn.place as usize).filter(|connection| connection.generation == conn.generation)
    }

    #[inline]
    pub(super) fn get_mut(&mut self, conn: ConnId) -> Option<&mut ConnectionState> {
        let connection = self.places.get_mut(conn.place as usize)?;
        (connection.generation == conn.generation).then_some(connection)
    }

    #[inline]
    pub(super) fn prefetch(&self, conn: ConnId) {
        // A connection may end in the cache line in which the next one begins.
        prefetch_index(&self.places, conn.place as usize);
        prefetch_index(&self.places, conn.place as usize + 1);
    }

    pub(super) fn shift_time_back(&mut self, by: Span) {
        let arrivals = self.places.iter_mut().flat_map(|connection| &mut connection.last_arrival);
        arrivals.for_each(|at| *at = *at - by);
    }

    pub(super) fn reserve(&mut self, connections: usize) {
        self.places.reserve_exact(connections);
    }

    #[inline]
    pub(super) fn free(&mut self, conn: ConnId) {
        if let Some(connection) = self.get_mut(conn) {
            connection.generation = connection.generation.wrapping_add(1);
            connection.set_phase(End::Opener, Phase::Closed);
            connection.set_phase(End::Acceptor, Phase::Closed);
            self.free.push(conn.place);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.places.len() - self.free.len()
    }

    /// The existing connections with an end at this host, by slot.
    pub(super) fn of_host(&self, host: HostIx) -> Vec<ConnId> {
        let own = (0..)
            .zip(&self.places)
            .filter(|(_, it)| (it.hosts[0] == host || it.hosts[1] == host) && !it.is_over());
        own.map(|(place, it)| ConnId { place, generation: it.generation }).collect()
    }

    /// All existing connections, by slot. (Both ends of a free slot are closed; this is never the case for an
    /// existing connection.)
    pub(super) fn iter(&self) -> impl Iterator<Item = (ConnId, &ConnectionState)> {
        let named = |(place, connection): (usize, _)| {
            let connection: &ConnectionState = connection;
            (ConnId { place: place as u32, generation: connection.generation }, connection)
        };
        self.places.iter().enumerate().map(named).filter(|(_, connection)| !connection.is_over())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A thousand nodes have a million connections, so their size matters.
    #[test]
    fn a_connection_is_small() {
        assert_eq!(size_of::<ConnectionState>(), 48);
    }

    #[test]
    fn a_reused_place_does_not_answer_to_the_old_id() {
        let mut connections = Connections::default();
        let phases = [Phase::Open, Phase::Absent];
        let old = connections.open(HostIx(1), HostIx(2), 7, phases);
        connections.free(old);
        assert!(connections.get(old).is_none() && connections.len() == 0 && connections.iter().count() == 0);
        let new = connections.open(HostIx(3), HostIx(4), 8, phases);
        assert_eq!((new.place, connections.len()), (old.place, 1));
        assert!(connections.get(old).is_none());
        let connection = connections.get_mut(new).expect("alive");
        connection.set_backlogged(End::Acceptor, true);
        connection.set_phase(End::Acceptor, Phase::Lost);
        assert_eq!(
            (connection.phase(End::Opener), connection.phase(End::Acceptor)),
            (Phase::Open, Phase::Lost)
        );
        assert_eq!((connection.backlogged(End::Opener), connection.backlogged(End::Acceptor)), (false, true));
    }
}
