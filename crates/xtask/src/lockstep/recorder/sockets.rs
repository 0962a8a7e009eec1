//! Records the connections of a server, and cuts their bytes into packets and commands.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};

use rcsim_process_api::{Input, LoopStep, Output, SocketId};
use rcsim_protocol::bus::codec::frame_len;

use super::clients::{Client, MasterLink};
use crate::lockstep::transcript::{Event, SentPacket, Transcript, Turn};

#[derive(Debug, Default)]
pub(super) struct Sockets {
    connections: BTreeMap<SocketId, Connection>,
    /// The ports on which the server has begun to listen: the client port, and then the bus port.
    ports: Vec<u16>,
}

#[derive(Debug)]
struct Connection {
    /// The addresses of this end and the other end, as far as they are known.
    ends: (Option<IpAddr>, IpAddr),
    /// The bytes that have arrived, and that the server has not read.
    unread: VecDeque<u8>,
    purpose: Purpose,
}

#[derive(Debug)]
enum Purpose {
    /// A bus link, with the beginnings of a packet in each direction.
    Bus {
        read: Vec<u8>,
        written: Vec<u8>,
    },
    Client(Box<Client>),
    /// An outbound connection other than a bus link. Only a master sends commands on one.
    Master(MasterLink),
}

impl Purpose {
    fn bus() -> Purpose {
        Purpose::Bus { read: Vec::new(), written: Vec::new() }
    }
}

impl Sockets {
    pub(super) fn on_input(&mut self, input: &Input) {
        match input {
            Input::Accepted { socket, local, remote } => {
                let is_bus = self.ports.get(1) == Some(&local.port());
                let purpose = if is_bus { Purpose::bus() } else { Purpose::Client(Box::default()) };
                let ends = (Some(local.ip()), remote.ip());
                self.connections.insert(*socket, Connection { ends, unread: VecDeque::new(), purpose });
            }
            Input::Connected { socket, local } => {
                self.connections.entry(*socket).and_modify(|it| it.ends.0 = Some(local.ip()));
            }
            Input::Data(socket, bytes) => {
                self.connections.entry(*socket).and_modify(|it| it.unread.extend(bytes));
            }
            _ => {}
        }
    }

    pub(super) fn on_output(
        &mut self,
        output: &Output,
        now_ms: i64,
        turn: &mut Turn,
        transcript: &mut Transcript,
    ) {
        let mut record = |event| turn.events.push((now_ms, event));
        match *output {
            Output::Listen { port, is_open: true } => self.ports.push(port),
            Output::Connect(socket, to) => {
                let ends = (None, to.ip());
                let purpose = Purpose::Master(MasterLink::default());
                self.connections.insert(socket, Connection { ends, unread: VecDeque::new(), purpose });
                turn.connects.push((socket, to));
            }
            Output::Close(socket) | Output::Step(LoopStep::Closed(socket)) => {
                let closed = self.connections.remove(&socket);
                turn.closes.extend(closed.filter(|it| it.is_bus()).map(|_| socket));
            }
            Output::Read(socket, count) => {
                self.connections.entry(socket).and_modify(|it| it.read(socket, count, transcript, record));
            }
            Output::Send(socket, ref bytes) => {
                self.connections.entry(socket).and_modify(|it| it.write(socket, bytes, transcript));
            }
            Output::Step(step) => self.bus_event(step).into_iter().for_each(&mut record),
            _ => {}
        }
    }

    /// Makes a connection that was opened in the last turn a bus link if one of the `tables` has its port as a bus port.
    /// Returns whether it is one.
    pub(super) fn classify_outbound(&mut self, socket: SocketId, to: SocketAddr, tables: [&str; 2]) -> bool {
        let is_bus = tables
            .iter()
            .flat_map(|table| table.split('@').skip(1))
            .any(|rest| rest.split([' ', ',']).next().and_then(|port| port.parse().ok()) == Some(to.port()));
        if is_bus {
            self.connections.entry(socket).and_modify(|it| it.purpose = Purpose::bus());
        }
        is_bus
    }

    fn bus_event(&self, step: LoopStep) -> Option<Event> {
        let ends = |socket| self.connections.get(&socket).filter(|it| it.is_bus()).map(|it| it.ends);
        match step {
            LoopStep::Accepted(socket) => {
                let (local, remote) = ends(socket)?;
                Some(Event::Accepted { socket, remote, local: local? })
            }
            LoopStep::Connected(socket) => Some(Event::Connected { socket, local: ends(socket)?.0? }),
            LoopStep::Lost(socket) => ends(socket).map(|_| Event::Lost(socket)),
            LoopStep::Closed(_) | LoopStep::MemoryRead | LoopStep::Polls => None,
        }
    }
}

impl Connection {
    fn is_bus(&self) -> bool {
        matches!(self.purpose, Purpose::Bus { .. })
    }

    fn read(
        &mut self,
        socket: SocketId,
        count: u64,
        transcript: &mut Transcript,
        mut record: impl FnMut(Event),
    ) {
        let bytes = &self.unread.make_contiguous()[..count as usize];
        match &mut self.purpose {
            Purpose::Bus { read, .. } => {
                read.extend_from_slice(bytes);
                std::iter::from_fn(|| take_packet(read))
                    .for_each(|packet| record(Event::Packet(socket, packet)));
            }
            Purpose::Client(client) => client.read(bytes, transcript, record),
            Purpose::Master(link) => link.read(bytes, record),
        }
        self.unread.drain(..count as usize);
    }

    fn write(&mut self, socket: SocketId, bytes: &[u8], transcript: &mut Transcript) {
        match &mut self.purpose {
            Purpose::Bus { written, .. } => {
                written.extend_from_slice(bytes);
                let turn = transcript.turns.len();
                let packets =
                    std::iter::from_fn(|| take_packet(written)).map(|bytes| SentPacket { turn, bytes });
                transcript.sent.entry(socket).or_default().extend(packets);
            }
            Purpose::Client(client) => client.write(bytes, transcript),
            Purpose::Master(_) => {}
        }
    }
}

/// Removes the first packet from `bytes` if it is complete.
fn take_packet(bytes: &mut Vec<u8>) -> Option<Vec<u8>> {
    let length = frame_len(bytes).ok()?? as usize;
    let rest = (length <= bytes.len()).then(|| bytes.split_off(length))?;
    Some(std::mem::replace(bytes, rest))
}
