//! Writes an order into the mailbox, with the shortcuts that spare the process further round trips.

use std::net::SocketAddr;

use rcsim_preload::channel::{Mailbox, Order, SHORTCUTS, Shortcut};

use super::descriptors::Object;
use super::scheduler::Turn;
use super::{Kernel, address};

/// The most bytes that are copied ahead for one socket, and for all. A server reads 16 KiB at a time.
const READ_AHEAD: usize = 32 << 10;
const TOTAL_READ_AHEAD: usize = 128 << 10;

impl Kernel {
    pub(in crate::linux) fn fill_mailbox(&mut self, turn: &Turn, mailbox: &mut Mailbox) {
        self.fill_mailbox_for_query(turn.order, mailbox);
        mailbox.process_id = self.process().id;
        mailbox.reports_steps = self.reports_steps.into();
        self.describe_descriptors(mailbox);
        if turn.is_main_thread() {
            self.describe_readable_sockets(mailbox);
        }
    }

    /// Like [`Kernel::fill_mailbox`], but without shortcuts, which a query does not take.
    pub(in crate::linux) fn fill_mailbox_for_query(&mut self, order: Order, mailbox: &mut Mailbox) {
        mailbox.process_id = self.server_id();
        mailbox.order = order;
        (mailbox.monotonic_ns, mailbox.wall_ns) = (self.clock.monotonic_ns, self.clock.wall_ns);
        mailbox.stores.clear();
        mailbox.stores.push(self.stores.bytes());
        self.stores.clear();
    }

    fn describe_descriptors(&self, mailbox: &mut Mailbox) {
        let handles = self.process().descriptors.as_slice();
        let poller = self.event_loop.descriptor().and_then(|descriptor| {
            match &self.open_files[self.handle(descriptor).ok()?].object {
                Object::Poller(poller) => Some((descriptor, poller)),
                _ => None,
            }
        });
        mailbox.poller = poller.map_or(u64::MAX, |(descriptor, _)| descriptor as u64);
        mailbox.shortcut_count = handles.len().min(SHORTCUTS);
        for (shortcut, handle) in mailbox.shortcuts.iter_mut().zip(handles) {
            let (flags, write_room) = match handle.map(|handle| &self.open_files[handle].object) {
                Some(Object::Log) => (0, u32::MAX),
                Some(Object::Socket(socket)) => {
                    let room = socket.connection().map_or(0, |connection| connection.writable_bytes());
                    (Shortcut::SOCKET | Shortcut::UNWATCHED, u32::try_from(room).unwrap_or(u32::MAX))
                }
                _ => (0, 0),
            };
            *shortcut = Shortcut { flags, write_room, ..Shortcut::default() };
        }
        for (descriptor, handle) in poller.iter().flat_map(|(_, poller)| poller.watched()) {
            if handles.get(descriptor as usize) == Some(&Some(handle))
                && let Some(shortcut) = mailbox.shortcuts.get_mut(descriptor as usize)
            {
                shortcut.flags = shortcut.flags & !Shortcut::UNWATCHED | Shortcut::WATCHED;
            }
        }
    }

    /// Prepares for the calls that a server makes on the sockets that `epoll_wait` has reported as readable.
    fn describe_readable_sockets(&self, mailbox: &mut Mailbox) {
        mailbox.read_ahead.clear();
        for descriptor in self.event_loop.readable() {
            let Ok(file) = self.handle(descriptor).map(|handle| &self.open_files[handle]) else { continue };
            let Object::Socket(socket) = &file.object else { continue };
            let Some((connection, shortcut)) =
                socket.connection().zip(mailbox.shortcuts.get_mut(descriptor as usize))
            else {
                continue;
            };
            if let Some(SocketAddr::V4(peer)) = connection.peer() {
                shortcut.peer = address::encode_v4(peer);
                shortcut.flags |= Shortcut::HAS_PEER;
            }
            let (start, (front, _)) = (mailbox.read_ahead.bytes().len(), connection.unread().as_slices());
            let bytes = &front[..front.len().min(READ_AHEAD).min(TOTAL_READ_AHEAD - start)];
            (shortcut.read_start, shortcut.read_length) = (start as u32, bytes.len() as u32);
            mailbox.read_ahead.push(bytes);
            if bytes.len() == connection.unread().len() {
                let is_then_empty = file.is_nonblocking && connection.can_receive();
                shortcut.flags |= Shortcut::COMPLETE | if is_then_empty { Shortcut::THEN_EMPTY } else { 0 };
            }
        }
    }
}
