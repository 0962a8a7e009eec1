//! The packets of TCP connections, from what their ends do.
//!
//! Each message is a packet, as a host with segmentation offload records it. Data are acknowledged as Linux does it: with
//! the next packet in the other direction, or after 40 ms, or at once when there is much. Connections that exist since
//! the beginning of the run get their handshake when they are first used.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;

use rcsim_observe::{WireAction, WireConnection, WireEvent};

/// The longest payload of a packet with IPv4.
pub(super) const MAX_PAYLOAD: usize = 65_495;
/// After this time data are acknowledged by a packet without data.
const DELAYED_ACK_NS: u64 = 40_000_000;
/// More bytes than this are acknowledged at once.
const QUICK_ACK_BYTES: u32 = 16_384;

#[derive(Debug)]
pub(super) struct TcpPacket<'a> {
    pub(super) at_ns: u64,
    pub(super) from: SocketAddr,
    pub(super) to: SocketAddr,
    pub(super) sequence: u32,
    /// The acknowledgement number, if the flag ACK is set.
    pub(super) acknowledges: Option<u32>,
    pub(super) syn: bool,
    pub(super) fin: bool,
    pub(super) reset: bool,
    pub(super) payload: &'a [u8],
}

/// Takes the packets.
pub(super) type Sink<'a> = dyn FnMut(&TcpPacket<'_>) -> io::Result<()> + 'a;

/// The connections that were used.
#[derive(Debug, Default)]
pub(super) struct TcpConnections {
    /// By slot.
    states: Vec<TcpConnection>,
    /// Acknowledgements that are due later, in order of time: when, of which connection, and by which end.
    acknowledgements: VecDeque<(u64, WireConnection, TcpEnd)>,
}

/// An end of a connection, as an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TcpEnd {
    Opener = 0,
    Acceptor = 1,
}

impl TcpEnd {
    const fn other(self) -> TcpEnd {
        match self {
            TcpEnd::Opener => TcpEnd::Acceptor,
            TcpEnd::Acceptor => TcpEnd::Opener,
        }
    }
}

#[derive(Clone, Debug, Default)]
struct TcpConnection {
    generation: u32,
    stage: TcpStage,
    /// What each end sends.
    streams: [TcpStream; 2],
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum TcpStage {
    /// Nothing was written about it.
    #[default]
    New,
    /// The opener has asked for it.
    Asked,
    Open,
    /// An end has reset it.
    Reset,
}

/// One direction of a connection, with sequence numbers.
#[derive(Clone, Debug, Default)]
struct TcpStream {
    /// Of the next byte to send.
    next: u32,
    /// Of the next byte that the other end expects.
    received: u32,
    /// What the other end has acknowledged.
    acknowledged: u32,
    /// Sent and not received yet: messages, and `None` for the end of the stream.
    in_flight: VecDeque<Option<Vec<u8>>>,
}

impl TcpStream {
    fn beginning_at(sequence: u32) -> TcpStream {
        let next = sequence.wrapping_add(1);
        TcpStream { next, received: next, acknowledged: next, in_flight: VecDeque::new() }
    }
}

/// How many sequence numbers a message or the end of the stream takes.
fn length(sent: &Option<Vec<u8>>) -> u32 {
    sent.as_ref().map_or(1, |message| message.len() as u32)
}

impl TcpConnections {
    /// Writes the packets that follow from this event, and the acknowledgements that were due before.
    pub(super) fn take(&mut self, event: &WireEvent, sink: &mut Sink<'_>) -> io::Result<()> {
        self.acknowledge_until(event.at_ns, sink)?;
        let WireEvent { at_ns, connection, by_opener, action } = event;
        let at_ns = *at_ns;
        let end = if *by_opener { TcpEnd::Opener } else { TcpEnd::Acceptor };
        let slot = connection.slot as usize;
        if self.states.len() <= slot {
            self.states.resize_with(slot + 1, TcpConnection::default);
        }
        let state = &mut self.states[slot];
        if state.generation != connection.generation {
            *state = TcpConnection { generation: connection.generation, ..TcpConnection::default() };
        }
        let mut packets = Packets { at_ns, connection, state, sink };
        match action {
            WireAction::Syn => return packets.syn(),
            WireAction::SynAck => return packets.syn_ack(),
            _ => packets.ensure_handshake()?,
        }
        match action {
            WireAction::Syn | WireAction::SynAck => Ok(()),
            WireAction::Established => packets.acknowledge(end),
            WireAction::Send(message) if message.is_empty() => Ok(()),
            WireAction::Send(message) => packets.send(end, Some(message.clone())),
            WireAction::Fin => packets.send(end, None),
            WireAction::Reset => packets.reset(end),
            WireAction::Retransmit { all } => packets.retransmit(end, *all),
            WireAction::Receive => {
                if packets.receive(end)? {
                    self.acknowledgements.push_back((at_ns + DELAYED_ACK_NS, *connection, end));
                }
                Ok(())
            }
        }
    }

    /// Writes the acknowledgements that are due until this time.
    pub(super) fn acknowledge_until(&mut self, now_ns: u64, sink: &mut Sink<'_>) -> io::Result<()> {
        while let Some((at_ns, connection, end)) = self.acknowledgements.front().copied()
            && at_ns <= now_ns
        {
            self.acknowledgements.pop_front();
            let state = &mut self.states[connection.slot as usize];
            if state.generation == connection.generation {
                let mut packets = Packets { at_ns, connection: &connection, state, sink };
                if packets.owes(end) > 0 {
                    packets.acknowledge(end)?;
                }
            }
        }
        Ok(())
    }
}

/// Writes the packets of one connection at one time.
struct Packets<'a, 'b> {
    at_ns: u64,
    connection: &'a WireConnection,
    state: &'a mut TcpConnection,
    sink: &'a mut Sink<'b>,
}

impl Packets<'_, '_> {
    /// The initial sequence number of an end. Successive connections between the same ports differ in it.
    fn initial(&self, end: TcpEnd) -> u32 {
        let WireConnection { slot, generation, .. } = self.connection;
        let mixed = slot.wrapping_mul(0x9E37_79B1) ^ generation.wrapping_mul(0x85EB_CA6B);
        mixed ^ (end as u32).wrapping_mul(0xC2B2_AE35)
    }

    /// A packet of this end without flags, at the present position of its stream.
    fn packet(&self, end: TcpEnd) -> TcpPacket<'static> {
        let opener = self.connection.opener;
        let acceptor = self.connection.acceptor;
        let (from, to) = if end == TcpEnd::Opener { (opener, acceptor) } else { (acceptor, opener) };
        TcpPacket {
            at_ns: self.at_ns,
            from,
            to,
            sequence: self.state.streams[end as usize].next,
            acknowledges: Some(self.state.streams[end.other() as usize].received),
            syn: false,
            fin: false,
            reset: false,
            payload: &[],
        }
    }

    /// Writes a packet, which acknowledges everything that its sender has received.
    fn put(&mut self, end: TcpEnd, packet: &TcpPacket<'_>) -> io::Result<()> {
        let incoming = &mut self.state.streams[end.other() as usize];
        incoming.acknowledged = incoming.received;
        (self.sink)(packet)
    }

    fn syn(&mut self) -> io::Result<()> {
        if self.state.stage == TcpStage::New {
            self.state.stage = TcpStage::Asked;
            self.state.streams =
                [TcpEnd::Opener, TcpEnd::Acceptor].map(|end| TcpStream::beginning_at(self.initial(end)));
        }
        let sequence = self.initial(TcpEnd::Opener);
        let packet = TcpPacket { sequence, acknowledges: None, syn: true, ..self.packet(TcpEnd::Opener) };
        (self.sink)(&packet)
    }

    fn syn_ack(&mut self) -> io::Result<()> {
        if self.state.stage == TcpStage::New {
            self.syn()?;
        }
        self.state.stage = TcpStage::Open;
        let sequence = self.initial(TcpEnd::Acceptor);
        let packet = TcpPacket { sequence, syn: true, ..self.packet(TcpEnd::Acceptor) };
        (self.sink)(&packet)
    }

    fn ensure_handshake(&mut self) -> io::Result<()> {
        if self.state.stage == TcpStage::New {
            self.syn()?;
            self.syn_ack()?;
            self.acknowledge(TcpEnd::Opener)?;
        }
        Ok(())
    }

    /// How many bytes the end has received and not acknowledged.
    fn owes(&self, end: TcpEnd) -> u32 {
        let incoming = &self.state.streams[end.other() as usize];
        incoming.received.wrapping_sub(incoming.acknowledged)
    }

    fn acknowledge(&mut self, end: TcpEnd) -> io::Result<()> {
        let packet = self.packet(end);
        self.put(end, &packet)
    }

    /// Sends a message, or the end of the stream.
    fn send(&mut self, end: TcpEnd, sent: Option<Vec<u8>>) -> io::Result<()> {
        let sequence = self.state.streams[end as usize].next;
        self.put_at(end, sequence, sent.as_deref())?;
        let stream = &mut self.state.streams[end as usize];
        stream.next = sequence.wrapping_add(length(&sent));
        stream.in_flight.push_back(sent);
        Ok(())
    }

    fn put_at(&mut self, end: TcpEnd, mut sequence: u32, sent: Option<&[u8]>) -> io::Result<()> {
        let Some(message) = sent else {
            return self.put(end, &TcpPacket { sequence, fin: true, ..self.packet(end) });
        };
        for payload in message.chunks(MAX_PAYLOAD) {
            let packet = TcpPacket { sequence, payload, ..self.packet(end) };
            self.put(end, &packet)?;
            sequence = sequence.wrapping_add(payload.len() as u32);
        }
        Ok(())
    }

    fn retransmit(&mut self, end: TcpEnd, all: bool) -> io::Result<()> {
        let stream = &mut self.state.streams[end as usize];
        let mut sequence = stream.received;
        let in_flight = std::mem::take(&mut stream.in_flight);
        for sent in in_flight.iter().take(if all { usize::MAX } else { 1 }) {
            self.put_at(end, sequence, sent.as_deref())?;
            sequence = sequence.wrapping_add(length(sent));
        }
        self.state.streams[end as usize].in_flight = in_flight;
        Ok(())
    }

    /// The next message has arrived. Returns whether it is to be acknowledged later.
    fn receive(&mut self, end: TcpEnd) -> io::Result<bool> {
        let incoming = &mut self.state.streams[end.other() as usize];
        // What was sent before the capture began is not in it.
        let Some(arrived) = incoming.in_flight.pop_front() else { return Ok(false) };
        incoming.received = incoming.received.wrapping_add(length(&arrived));
        if self.state.stage == TcpStage::Reset {
            return Ok(false);
        }
        if arrived.is_some() && self.owes(end) <= QUICK_ACK_BYTES {
            return Ok(true);
        }
        if arrived.is_none() && self.state.streams[end as usize].in_flight.is_empty() {
            self.close_too(end)?;
        } else {
            self.acknowledge(end)?;
        }
        Ok(false)
    }

    /// In the simulation a process that reads the end of the stream has closed its own end, and no more packets follow.
    fn close_too(&mut self, end: TcpEnd) -> io::Result<()> {
        self.send(end, None)?;
        let stream = &mut self.state.streams[end as usize];
        stream.in_flight.clear();
        stream.received = stream.next;
        self.acknowledge(end.other())
    }

    fn reset(&mut self, end: TcpEnd) -> io::Result<()> {
        let refuses = self.state.stage == TcpStage::Asked && end == TcpEnd::Acceptor;
        let sequence = if refuses { 0 } else { self.state.streams[end as usize].next };
        let packet = TcpPacket { sequence, reset: true, ..self.packet(end) };
        self.put(end, &packet)?;
        for stream in &mut self.state.streams {
            stream.acknowledged = stream.received;
        }
        self.state.stage = TcpStage::Reset;
        Ok(())
    }
}
