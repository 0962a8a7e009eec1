//! The TCP connections of a user's program to its own ports. The host never sees them.
//!
//! They are ordinary connections, whose outputs become the inputs of the other end between two calls.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use rcsim_process_api::{Input, Output, SocketError, SocketId};

use super::ports::EPHEMERAL_PORTS;
use super::{Phase, Socket};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::descriptors::{Handle, Object};

#[derive(Clone, Default)]
pub(in crate::linux::kernel) struct Loopback {
    /// The other end of each open end.
    peers: BTreeMap<SocketId, SocketId>,
    /// The outputs that were found to be for the host.
    for_host: Vec<Output>,
}

impl Loopback {
    pub(in crate::linux::kernel) fn carries(&self, socket: &Socket) -> bool {
        !self.peers.is_empty()
            && socket.connection().is_some_and(|connection| self.peers.contains_key(&connection.id))
    }

    pub(in crate::linux::kernel) fn move_outputs_to(&mut self, outputs: &mut Vec<Output>) {
        outputs.append(&mut self.for_host);
    }

    /// Returns the two ends.
    fn connect(&mut self, number: u32) -> [SocketId; 2] {
        let opener = SocketId::Opened(number);
        let acceptor = SocketId::Accepted(number);
        self.peers.extend([(opener, acceptor), (acceptor, opener)]);
        [opener, acceptor]
    }
}

impl Kernel {
    /// The connection of a file, if it leads to another host.
    pub(in crate::linux::kernel) fn remote_connection(&self, handle: Handle) -> Option<SocketId> {
        match &self.open_files[handle].object {
            Object::Socket(socket) if !self.network.loopback.carries(socket) => Some(socket.connection()?.id),
            _ => None,
        }
    }

    /// Returns whether there was any output, which may have unblocked a thread.
    pub(in crate::linux::kernel) fn deliver_on_loopback(&mut self) -> bool {
        if !self.is_user_program() || self.outputs.is_empty() {
            return false;
        }
        for output in std::mem::take(&mut self.outputs) {
            match output {
                Output::Connect(SocketId::Opened(number), to) if self.listens_at(to) => {
                    let [opener, acceptor] = self.network.loopback.connect(number);
                    let port = EPHEMERAL_PORTS.end() - (number % EPHEMERAL_PORTS.len() as u32) as u16;
                    let from = SocketAddr::new(to.ip(), port);
                    self.push(Input::Accepted { socket: acceptor, local: to, remote: from });
                    self.push(Input::Connected { socket: opener, local: from });
                }
                Output::Send(id, _)
                | Output::SendBufferFull(id)
                | Output::Read(id, _)
                | Output::EndWriting(id)
                | Output::KeepAliveProbe(id)
                | Output::Reset(id)
                | Output::Close(id)
                    if self.network.loopback.peers.contains_key(&id) =>
                {
                    self.pass_to_peer(id, output)
                }
                _ => self.network.loopback.for_host.push(output),
            }
        }
        true
    }

    fn listens_at(&self, address: SocketAddr) -> bool {
        let ip = address.ip();
        (ip.is_loopback() || ip.is_unspecified() || ip == self.network.own_ip)
            && self.network.listeners.contains_key(&address.port())
    }

    fn pass_to_peer(&mut self, id: SocketId, output: Output) {
        let peer = self.network.loopback.peers[&id];
        let room = |reader| self.network.tuning.send_buffer.saturating_sub(self.unread_bytes(reader));
        let input = match output {
            Output::Send(..) if self.connection(peer).is_none() => Input::Failed(id, SocketError::Reset),
            Output::Send(_, bytes) => Input::Data(peer, bytes),
            Output::SendBufferFull(_) => Input::SendBufferRoom(id, room(peer)),
            Output::Read(..) if self.connection(peer).is_some_and(|it| it.send_room == 0) => {
                Input::SendBufferRoom(peer, room(id))
            }
            Output::KeepAliveProbe(_) => Input::KeepAliveAnswer(id),
            Output::Reset(_) => Input::Failed(peer, SocketError::Reset),
            Output::EndWriting(_) => Input::EndOfStream(peer),
            Output::Close(_) => {
                self.network.loopback.peers.remove(&id);
                return self.update_connection(peer, |connection| {
                    connection.has_received_end |= connection.phase == Phase::Established;
                });
            }
            _ => return,
        };
        self.push(input);
    }
}
