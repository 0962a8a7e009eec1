//! The Unix sockets of a user's program: their state, their options, and the table of their calls.
//!
//! Both ends are in this kernel, so a write goes straight into the other end's queue. `names` binds and connects, and
//! `messages` carries bytes and descriptors.

// The constants of `libc` have the names of the calls.
#![allow(non_upper_case_globals)]

mod messages;
mod names;

use std::collections::BTreeMap;

use libc::*;
use rcsim_preload::channel::request;

use super::call::{Call, CallResult, SECOND_NS, Stop, fail, field, timeval_ns};
use super::descriptors::{Handle, Object};
use super::machine::USER_ID;
use super::{Kernel, address};
use messages::{Inbox, Incoming, Outgoing};
pub(super) use names::UnixNames;
use names::{Listener, Name};

/// The default of SO_SNDBUF and SO_RCVBUF, in bytes.
const BUFFER: i32 = 212_992;
/// The options that are on or off, and mean nothing for a Unix socket.
const SWITCHES: [i32; 5] = [SO_REUSEADDR, SO_REUSEPORT, SO_KEEPALIVE, SO_BROADCAST, SO_OOBINLINE];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Stream = SOCK_STREAM as isize,
    Datagram = SOCK_DGRAM as isize,
    Packets = SOCK_SEQPACKET as isize,
}

#[derive(Clone)]
pub(super) struct UnixSocket {
    kind: Kind,
    name: Name,
    peer: Option<Peer>,
    /// The sockets whose peer it is.
    senders: Vec<Handle>,
    listener: Option<Listener>,
    inbox: Inbox,
    can_receive: bool,
    can_send: bool,
    /// Whether the next read fails, because the peer has closed without reading everything.
    is_reset: bool,
    /// The options of the level SOL_SOCKET that were set; timeouts in ns.
    options: BTreeMap<i32, u64>,
}

#[derive(Clone)]
struct Peer {
    /// `None` once it is closed.
    handle: Option<Handle>,
    name: Name,
    process: i32,
}

impl Kind {
    fn of(flags: i32, protocol: i32) -> CallResult<Self> {
        match flags & !(SOCK_NONBLOCK | SOCK_CLOEXEC) {
            _ if ![0, PF_UNIX].contains(&protocol) => fail(EPROTONOSUPPORT),
            SOCK_STREAM => Ok(Self::Stream),
            SOCK_DGRAM | SOCK_RAW => Ok(Self::Datagram),
            SOCK_SEQPACKET => Ok(Self::Packets),
            _ => fail(ESOCKTNOSUPPORT),
        }
    }

    fn new_socket(self, name: Name) -> Object {
        Object::Unix(Box::new(UnixSocket {
            kind: self,
            name,
            peer: None,
            senders: Vec::new(),
            listener: None,
            inbox: Inbox::default(),
            can_receive: true,
            can_send: true,
            is_reset: false,
            options: BTreeMap::new(),
        }))
    }
}

impl UnixSocket {
    pub(super) fn timeout_ns(&self, option: i32) -> Option<u64> {
        self.options.get(&option).copied().filter(|&ns| ns > 0)
    }

    fn buffer(&self, option: i32) -> usize {
        self.options.get(&option).map_or(BUFFER as usize, |&size| size as usize)
    }

    fn open_peer(&self) -> Option<Handle> {
        self.peer.as_ref()?.handle
    }
}

impl Kernel {
    /// `None` for a call that concerns no Unix socket, or that works on any descriptor.
    pub(super) fn unix_call(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let second = call.int(1);
        let third = call.int(2);
        let input = call.inputs[0];
        let handle =
            self.handle(call.int(0)).ok().filter(|&it| matches!(self.open_files[it].object, Object::Unix(_)));
        Some(match call.number {
            SYS_socket if call.int(0) == AF_UNIX => Kind::of(second, third)
                .and_then(|kind| self.open_object(kind.new_socket(Name::default()), second)),
            SYS_socketpair if call.int(0) == AF_UNIX => Kind::of(second, third)
                .and_then(|kind| self.create_socket_pair(kind, second, call.arguments[3])),
            SYS_socketpair => fail(EOPNOTSUPP),
            request::SEND_MESSAGE | request::RECEIVE_MESSAGE if handle.is_none() => fail(EAFNOSUPPORT),
            request::SEND_MESSAGE => self.send_unix(handle?, &Outgoing::of_message(call)),
            request::RECEIVE_MESSAGE => self.receive_unix(handle?, &Incoming::of_message(call)),
            SYS_sendto => self.send_unix(handle?, &Outgoing::of_sendto(call)),
            SYS_recvfrom => self.receive_unix(handle?, &Incoming::of_recvfrom(call)),
            SYS_bind => self.bind_unix(handle?, input),
            SYS_listen => self.listen_unix(handle?, second as u32),
            SYS_connect => self.connect_unix(handle?, input),
            SYS_accept | SYS_accept4 => {
                let flags = if call.number == SYS_accept { 0 } else { call.int(3) };
                self.accept_unix(handle?, flags).map(|(descriptor, name)| {
                    address::store_bytes(&name.encode(), call, &mut self.stores);
                    descriptor
                })
            }
            SYS_getsockname | SYS_getpeername => {
                let UnixSocket { name, peer, .. } = self.unix(handle?);
                let name = if call.number == SYS_getsockname {
                    Some(name)
                } else {
                    peer.as_ref().map(|it| &it.name)
                };
                let Some(bytes) = name.map(Name::encode) else { return Some(fail(ENOTCONN)) };
                address::store_bytes(&bytes, call, &mut self.stores);
                Ok(0)
            }
            SYS_shutdown => self.shut_down_unix(handle?, second),
            SYS_setsockopt | SYS_getsockopt if handle.is_some() && second != SOL_SOCKET => fail(EOPNOTSUPP),
            SYS_setsockopt => self.set_unix_option(handle?, third, input),
            SYS_getsockopt => self.unix_option(handle?, third).map(|mut value| {
                value.truncate(u32::from_ne_bytes(field(input, 0)) as usize);
                self.stores.put(call.arguments[3], &value);
                self.stores.put_int(call.arguments[4], value.len() as i32);
                0
            }),
            _ => return None,
        })
    }

    pub(super) fn unix_readiness(&self, socket: &UnixSocket) -> i32 {
        let only_if = |condition: bool, events: i32| if condition { events } else { 0 };
        if let Some(listener) = &socket.listener {
            return only_if(!listener.queue.is_empty() || !socket.can_receive, EPOLLIN);
        }
        let is_unconnected = socket.kind != Kind::Datagram && socket.peer.is_none();
        only_if(!socket.inbox.is_empty(), EPOLLIN)
            | only_if(!socket.can_receive, EPOLLIN | EPOLLRDHUP)
            | only_if(is_unconnected || !socket.can_receive && !socket.can_send, EPOLLHUP)
            | only_if(socket.is_reset, EPOLLERR)
            | only_if(
                socket.open_peer().is_none_or(|peer| self.unix(peer).inbox.room_for(socket) > 0),
                EPOLLOUT,
            )
    }

    /// Removes all that refers to a socket which was just closed, and closes all that only it refers to.
    pub(super) fn unlink_unix_socket(&mut self, handle: Handle, socket: &UnixSocket) {
        self.unix_names.forget(handle);
        if let Some(peer) = socket.open_peer().filter(|&peer| peer != handle) {
            self.unix_mut(peer).senders.retain(|&sender| sender != handle);
        }
        for &sender in socket.senders.iter().filter(|&&sender| sender != handle) {
            let other = self.unix_mut(sender);
            other.peer.iter_mut().for_each(|peer| peer.handle = None);
            if socket.kind != Kind::Datagram {
                (other.can_receive, other.can_send) = (false, false);
                other.is_reset |= !socket.inbox.is_empty();
            }
            self.open_files.note_event(sender);
        }
        for &waiting in socket.listener.iter().flat_map(|listener| &listener.queue) {
            self.unix(waiting)
                .open_peer()
                .into_iter()
                .for_each(|client| self.unix_mut(client).is_reset = true);
            self.release(waiting);
        }
        socket.inbox.files().for_each(|file| self.release(file));
    }

    fn create_socket_pair(&mut self, kind: Kind, flags: i32, address: u64) -> CallResult {
        self.free_descriptor(self.free_descriptor(0)? + 1)?;
        let one = self.open_object(kind.new_socket(Name::default()), flags)? as i32;
        let other = self.open_object(kind.new_socket(Name::default()), flags)? as i32;
        self.set_peer(self.handle(one)?, self.handle(other)?, self.process().id);
        self.set_peer(self.handle(other)?, self.handle(one)?, self.process().id);
        self.stores.put(address, [one, other].map(i32::to_ne_bytes).as_flattened());
        Ok(0)
    }

    fn set_peer(&mut self, handle: Handle, peer: Handle, process: i32) {
        if let Some(old) = self.unix(handle).open_peer() {
            self.unix_mut(old).senders.retain(|&sender| sender != handle);
        }
        self.unix_mut(peer).senders.push(handle);
        self.unix_mut(handle).peer =
            Some(Peer { handle: Some(peer), name: self.unix(peer).name.clone(), process });
    }

    fn shut_down_unix(&mut self, handle: Handle, how: i32) -> CallResult {
        if ![SHUT_RD, SHUT_WR, SHUT_RDWR].contains(&how) {
            return fail(EINVAL);
        }
        let socket = self.unix_mut(handle);
        socket.can_receive &= how == SHUT_WR;
        socket.can_send &= how == SHUT_RD;
        if let Some(peer) = socket.open_peer()
            && socket.kind != Kind::Datagram
        {
            self.unix_mut(peer).can_receive &= how == SHUT_RD;
            self.unix_mut(peer).can_send &= how == SHUT_WR;
            self.open_files.note_event(peer);
        }
        self.open_files.note_event(handle);
        Ok(0)
    }

    fn set_unix_option(&mut self, handle: Handle, name: i32, value: &[u8]) -> CallResult {
        const SMALLEST_BUFFER: i32 = 2304;
        let number = i32::from_ne_bytes(field(value, 0));
        let value = match name {
            _ if value.len() < size_of::<i32>() => return fail(EINVAL),
            SO_RCVTIMEO | SO_SNDTIMEO => timeval_ns(value).unwrap_or(0),
            SO_SNDBUF | SO_RCVBUF => 2 * number.clamp(SMALLEST_BUFFER, BUFFER) as u64,
            SO_LINGER => u64::from_ne_bytes(field(value, 0)),
            _ if SWITCHES.contains(&name) => (number != 0).into(),
            _ => return Err(Stop::unsimulated(format!("setsockopt (option {name} of a Unix socket)"))),
        };
        self.unix_mut(handle).options.insert(name, value);
        Ok(0)
    }

    fn unix_option(&mut self, handle: Handle, name: i32) -> CallResult<Vec<u8>> {
        let socket = self.unix_mut(handle);
        let stored = socket.options.get(&name).copied().unwrap_or(0);
        let number = match name {
            SO_RCVTIMEO | SO_SNDTIMEO => {
                return Ok([stored / SECOND_NS, stored % SECOND_NS / 1000].map(u64::to_ne_bytes).concat());
            }
            SO_LINGER => return Ok(stored.to_ne_bytes().to_vec()),
            SO_PEERCRED => {
                let ids = socket
                    .peer
                    .as_ref()
                    .map_or([0, -1, -1], |it| [it.process, USER_ID as i32, USER_ID as i32]);
                return Ok(ids.map(i32::to_ne_bytes).concat());
            }
            SO_TYPE => socket.kind as i32,
            SO_DOMAIN => AF_UNIX,
            SO_ERROR if std::mem::take(&mut socket.is_reset) => ECONNRESET,
            SO_ERROR | SO_PROTOCOL => 0,
            SO_ACCEPTCONN => socket.listener.is_some().into(),
            SO_SNDBUF | SO_RCVBUF => socket.buffer(name) as i32,
            _ if SWITCHES.contains(&name) => stored as i32,
            _ => return Err(Stop::unsimulated(format!("getsockopt (option {name} of a Unix socket)"))),
        };
        Ok(number.to_ne_bytes().to_vec())
    }

    fn unix(&self, handle: Handle) -> &UnixSocket {
        let Object::Unix(socket) = &self.open_files[handle].object else {
            unreachable!("{handle:?} is no Unix socket")
        };
        socket
    }

    fn unix_mut(&mut self, handle: Handle) -> &mut UnixSocket {
        let Object::Unix(socket) = &mut self.open_files[handle].object else {
            unreachable!("{handle:?} is no Unix socket")
        };
        socket
    }
}
