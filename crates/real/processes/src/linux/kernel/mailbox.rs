//! Prepares an order for the mailbox, with the shortcuts that spare the process further round trips.

use std::net::{SocketAddr, SocketAddrV4};

use rcsim_preload::channel::{Endpoint, Order, SHORTCUTS, Shortcut};

use super::Kernel;
use super::descriptors::{Object, OpenFile};
use super::scheduler::Turn;
use super::sockets::Socket;
use crate::linux::letter::Letter;

/// The most bytes that are copied ahead for one socket, and for all. A server reads 16 KiB at a time.
const READ_AHEAD: usize = 32 << 10;
const TOTAL_READ_AHEAD: usize = 128 << 10;
/// The unused descriptors that are described after the last open one, for the sockets that a server creates in a turn.
const SPARE_DESCRIPTORS: usize = 4;
/// Each turn describes them anew, and a program takes far more turns than a server.
const PROGRAM_SHORTCUTS: usize = 128;

impl Kernel {
    pub(in crate::linux) fn write_letter(&mut self, turn: &Turn, letter: &mut Letter) {
        self.write_letter_for_query(turn.order, letter);
        letter.process_id = self.process().id;
        letter.reports_steps = self.reports_steps;
        self.describe_descriptors(letter);
        if turn.is_main_thread() {
            self.describe_readable_sockets(letter);
        }
    }

    /// Like [`Kernel::write_letter`], but without shortcuts, which a query does not take.
    pub(in crate::linux) fn write_letter_for_query(&mut self, order: Order, letter: &mut Letter) {
        letter.process_id = self.server_id();
        letter.order = order;
        (letter.monotonic_ns, letter.wall_ns) = (self.clock.monotonic_ns, self.clock.wall_ns);
        letter.stores.clear();
        letter.stores.extend_from_slice(self.stores.bytes());
        self.stores.clear();
        letter.shortcuts.clear();
        letter.read_ahead.clear();
    }

    fn describe_descriptors(&self, letter: &mut Letter) {
        let handles = self.process().descriptors.as_slice();
        let poller = self.event_loop.descriptor().and_then(|descriptor| {
            match &self.open_files[self.handle(descriptor).ok()?].object {
                Object::Poller(poller) => Some((descriptor, poller)),
                _ => None,
            }
        });
        letter.poller = poller.map_or(u64::MAX, |(descriptor, _)| descriptor as u64);
        letter.descriptor_limit = self.process().descriptor_limit();
        let free = Shortcut { flags: Shortcut::FREE, ..Shortcut::default() };
        let most = if self.is_user_program() { PROGRAM_SHORTCUTS } else { SHORTCUTS };
        letter.shortcuts.resize((handles.len() + SPARE_DESCRIPTORS).min(most), free);
        for (shortcut, handle) in letter.shortcuts.iter_mut().zip(handles) {
            let Some(file) = handle.map(|handle| &self.open_files[handle]) else { continue };
            shortcut.flags = 0;
            match &file.object {
                Object::Log | Object::ErrorLog => shortcut.write_room = u32::MAX,
                // A call on one end changes the other.
                Object::Socket(socket) if self.network.loopback.carries(socket) => {}
                Object::Socket(socket) => {
                    shortcut.flags = socket_flags(file, socket);
                    if let Some(connection) = socket.connection() {
                        let room = self.network.certain_room(connection);
                        shortcut.write_room = u32::try_from(room).unwrap_or(u32::MAX);
                        shortcut.error = connection.error().unwrap_or(0);
                    }
                }
                _ => {}
            }
        }
        let watched = poller.iter().flat_map(|(_, poller)| poller.watched());
        for (descriptor, handle) in watched.take_while(|(descriptor, _)| (*descriptor as usize) < most) {
            if handles.get(descriptor as usize) == Some(&Some(handle))
                && let Some(shortcut) = letter.shortcuts.get_mut(descriptor as usize)
            {
                shortcut.flags = shortcut.flags & !Shortcut::UNWATCHED | Shortcut::WATCHED;
            }
        }
    }

    /// Prepares for the calls that a server makes on the sockets that `epoll_wait` has reported as readable, and on the
    /// one that it has just accepted.
    fn describe_readable_sockets(&self, letter: &mut Letter) {
        for descriptor in self.event_loop.readable() {
            let Ok(file) = self.handle(descriptor).map(|handle| &self.open_files[handle]) else { continue };
            let Object::Socket(socket) = &file.object else { continue };
            let Some(connection) = socket.connection() else { continue };
            if self.network.loopback.carries(socket) {
                continue;
            }
            let Some(shortcut) = letter.shortcuts.get_mut(descriptor as usize) else { continue };
            if let (SocketAddr::V4(local), Some(SocketAddr::V4(peer))) = (socket.local(), connection.peer()) {
                (shortcut.local, shortcut.peer) = (endpoint(local), endpoint(peer));
                shortcut.flags |= Shortcut::HAS_PEER;
            }
            let start = letter.read_ahead.len();
            let (front, _) = connection.unread().as_slices();
            let bytes = &front[..front.len().min(READ_AHEAD).min(TOTAL_READ_AHEAD - start)];
            (shortcut.read_start, shortcut.read_length) = (start as u32, bytes.len() as u32);
            letter.read_ahead.extend_from_slice(bytes);
            if bytes.len() == connection.unread().len() {
                shortcut.flags |= Shortcut::COMPLETE
                    | only_if(file.is_nonblocking && connection.can_receive(), Shortcut::THEN_EMPTY)
                    | only_if(connection.has_received_end() && !self.is_user_program(), Shortcut::THEN_END);
            }
        }
    }
}

fn socket_flags(file: &OpenFile, socket: &Socket) -> u32 {
    Shortcut::SOCKET
        | Shortcut::UNWATCHED
        | only_if(!file.is_shared() && !file.appends, Shortcut::PRIVATE)
        | only_if(file.is_nonblocking, Shortcut::NONBLOCKING)
        | only_if(socket.is_unused_ipv4(), Shortcut::UNUSED)
        | only_if(socket.has_nothing_to_accept(), Shortcut::NOTHING_TO_ACCEPT)
}

fn only_if(condition: bool, flag: u32) -> u32 {
    if condition { flag } else { 0 }
}

fn endpoint(address: SocketAddrV4) -> Endpoint {
    Endpoint { port: address.port().to_be_bytes(), ip: address.ip().octets() }
}
