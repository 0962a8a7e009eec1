//! Prepares an order for the mailbox, with the shortcuts that spare the process further round trips.

use std::net::SocketAddr;

use rcsim_preload::channel::{Order, SHORTCUTS, Shortcut};

use super::descriptors::{Object, OpenFile};
use super::scheduler::Turn;
use super::sockets::Socket;
use super::{Kernel, address};
use crate::linux::letter::Letter;

/// The most bytes that are copied ahead for one socket, and for all. A server reads 16 KiB at a time.
const READ_AHEAD: usize = 32 << 10;
const TOTAL_READ_AHEAD: usize = 128 << 10;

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
        for handle in handles.iter().take(SHORTCUTS) {
            let (flags, write_room) = match handle.map(|handle| &self.open_files[handle]) {
                Some(OpenFile { object: Object::Log, .. }) => (0, u32::MAX),
                Some(file @ OpenFile { object: Object::Socket(socket), .. }) => {
                    let room = socket.connection().map_or(0, |it| self.network.certain_room(it));
                    (socket_flags(file, socket), u32::try_from(room).unwrap_or(u32::MAX))
                }
                _ => (0, 0),
            };
            letter.shortcuts.push(Shortcut { flags, write_room, ..Shortcut::default() });
        }
        for (descriptor, handle) in poller.iter().flat_map(|(_, poller)| poller.watched()) {
            if handles.get(descriptor as usize) == Some(&Some(handle))
                && let Some(shortcut) = letter.shortcuts.get_mut(descriptor as usize)
            {
                shortcut.flags = shortcut.flags & !Shortcut::UNWATCHED | Shortcut::WATCHED;
            }
        }
    }

    /// Prepares for the calls that a server makes on the sockets that `epoll_wait` has reported as readable.
    fn describe_readable_sockets(&self, letter: &mut Letter) {
        for descriptor in self.event_loop.readable() {
            let Ok(file) = self.handle(descriptor).map(|handle| &self.open_files[handle]) else { continue };
            let Object::Socket(socket) = &file.object else { continue };
            let Some((connection, shortcut)) =
                socket.connection().zip(letter.shortcuts.get_mut(descriptor as usize))
            else {
                continue;
            };
            if let Some(SocketAddr::V4(peer)) = connection.peer() {
                shortcut.peer = address::encode_v4(peer);
                shortcut.flags |= Shortcut::HAS_PEER;
            }
            let (start, (front, _)) = (letter.read_ahead.len(), connection.unread().as_slices());
            let bytes = &front[..front.len().min(READ_AHEAD).min(TOTAL_READ_AHEAD - start)];
            (shortcut.read_start, shortcut.read_length) = (start as u32, bytes.len() as u32);
            letter.read_ahead.extend_from_slice(bytes);
            if bytes.len() == connection.unread().len() {
                let is_then_empty = file.is_nonblocking && connection.can_receive();
                shortcut.flags |= Shortcut::COMPLETE | if is_then_empty { Shortcut::THEN_EMPTY } else { 0 };
            }
        }
    }
}

fn socket_flags(file: &OpenFile, socket: &Socket) -> u32 {
    let only_if = |condition: bool, flag: u32| if condition { flag } else { 0 };
    Shortcut::SOCKET
        | Shortcut::UNWATCHED
        | only_if(!file.is_shared() && !file.appends, Shortcut::PRIVATE)
        | only_if(file.is_nonblocking, Shortcut::NONBLOCKING)
        | only_if(socket.is_unused_ipv4(), Shortcut::UNUSED)
}
