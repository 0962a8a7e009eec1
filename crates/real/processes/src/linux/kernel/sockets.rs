//! TCP sockets. The host carries the bytes; a Unix socket can be created, but nothing ever connects to it.

mod further_calls;
mod keepalive;
mod loopback;
mod options;
mod ports;
mod spinning;

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};

use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP};
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use rcsim_process_api::{LoopStep, Output, SocketError, SocketId, Task, Tuning};

use super::call::{Call, CallResult, Stop, Stores, fail};
use super::descriptors::{Handle, Object};
use super::pipes::move_bytes;
use super::{Kernel, address};
use keepalive::{KeepAlive, Silence};
use loopback::Loopback;
use options::Options;
use ports::Listener;
use spinning::Spins;

/// The payload of a TCP segment on Ethernet, in bytes. Even without memory, Linux takes one segment of a write.
const SEGMENT: usize = 1448;
/// With [`Tuning::short_write_seed`], one in this many writes of more than a segment is short.
const SHORT_WRITE_ONE_IN: u32 = 8;

/// The sockets that the host knows of.
#[derive(Clone)]
pub(super) struct Network {
    own_ip: IpAddr,
    pub(super) tuning: Tuning,
    short_writes: Option<ChaCha8Rng>,
    connections: BTreeMap<SocketId, Handle>,
    /// Listening sockets that other hosts can reach, by port.
    listeners: BTreeMap<u16, Handle>,
    opened: u32,
    keep_alive: KeepAlive,
    spins: Spins,
    pub(super) loopback: Loopback,
}

#[derive(Clone)]
pub(super) struct Socket {
    family: i32,
    local: SocketAddr,
    role: Role,
    options: Options,
}

#[derive(Clone)]
enum Role {
    Unused,
    /// A UDP socket. Libraries create one to ask about interfaces; it cannot send.
    Datagram,
    Listener(Listener),
    Connection(Connection),
}

#[derive(Clone)]
pub(super) struct Connection {
    id: SocketId,
    remote: SocketAddr,
    phase: Phase,
    unread: VecDeque<u8>,
    has_received_end: bool,
    has_sent_end: bool,
    /// `None` if the other end was just heard from.
    silence: Option<Silence>,
    /// The monotonic time of the next keep-alive probe.
    probe_ns: Option<u64>,
    /// The unread bytes that the host counts as read, because a read with MSG_WAITALL waits for more.
    claimed: usize,
    /// Whether `connect` has yet to return how the attempt has ended.
    owes_connect_result: bool,
    send_buffer: u64,
    send_room: u64,
    /// The `errno` that the next call reports.
    error: Option<i32>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Connecting,
    Established,
    Broken,
    /// After `shutdown`; the host considers the connection closed.
    ShutDown,
}

impl Network {
    pub(super) fn new(own_ip: IpAddr, tuning: Tuning) -> Self {
        let short_writes = tuning.short_write_seed.map(ChaCha8Rng::seed_from_u64);
        Self {
            own_ip,
            tuning,
            short_writes,
            connections: BTreeMap::new(),
            listeners: BTreeMap::new(),
            opened: 0,
            keep_alive: KeepAlive::default(),
            spins: Spins::default(),
            loopback: Loopback::default(),
        }
    }

    pub(super) fn own_ip(&self) -> IpAddr {
        self.own_ip
    }

    /// The number of bytes that are certain to be taken whole, however the server divides them into writes.
    pub(super) fn certain_room(&self, connection: &Connection) -> u64 {
        connection.writable_bytes().min(if self.short_writes.is_some() { SEGMENT as u64 } else { u64::MAX })
    }

    /// The number of bytes after which the kernel runs out of memory, if it does so in a write of this length.
    pub(super) fn pick_short_write(&mut self, length: usize) -> Option<u64> {
        let random = self.short_writes.as_mut()?;
        if length <= SEGMENT {
            return None;
        }
        let is_short = random.next_u32().is_multiple_of(SHORT_WRITE_ONE_IN);
        is_short.then(|| SEGMENT as u64 + random.next_u64() % (length - SEGMENT) as u64)
    }
}

impl Connection {
    fn new(id: SocketId, remote: SocketAddr, phase: Phase, send_buffer: u64) -> Self {
        Self {
            id,
            remote,
            phase,
            unread: VecDeque::new(),
            has_received_end: false,
            has_sent_end: false,
            silence: None,
            probe_ns: None,
            claimed: 0,
            owes_connect_result: phase == Phase::Connecting,
            send_buffer,
            send_room: send_buffer,
            error: None,
        }
    }

    pub(super) fn receive(&mut self, bytes: Vec<u8>) {
        self.silence = None;
        if self.unread.is_empty() {
            self.unread = bytes.into();
        } else {
            self.unread.extend(bytes);
        }
    }

    pub(super) fn receive_end(&mut self) {
        self.has_received_end = true;
    }

    pub(super) fn fail(&mut self, error: SocketError) {
        if std::mem::replace(&mut self.phase, Phase::Broken) == Phase::Broken {
            return;
        }
        self.error = Some(match error {
            SocketError::Refused => libc::ECONNREFUSED,
            SocketError::Reset if self.has_received_end => libc::EPIPE,
            SocketError::Reset => libc::ECONNRESET,
            SocketError::TimedOut => libc::ETIMEDOUT,
        });
    }

    pub(super) fn set_send_room(&mut self, room: u64) {
        self.send_room = room.min(self.send_buffer);
    }

    fn resize_send_buffer(&mut self, size: u64) {
        self.send_buffer = size;
        self.set_send_room(self.send_room);
    }

    pub(super) fn unread(&self) -> &VecDeque<u8> {
        &self.unread
    }

    pub(super) fn has_received_end(&self) -> bool {
        self.has_received_end
    }

    pub(super) fn error(&self) -> Option<i32> {
        self.error
    }

    /// The address of the other end, while there is one.
    pub(super) fn peer(&self) -> Option<SocketAddr> {
        matches!(self.phase, Phase::Established | Phase::ShutDown).then_some(self.remote)
    }

    /// The number of bytes that a write accepts now.
    fn writable_bytes(&self) -> u64 {
        if self.phase == Phase::Established && !self.has_sent_end { self.send_room } else { 0 }
    }

    /// Whether more bytes can arrive.
    pub(super) fn can_receive(&self) -> bool {
        matches!(self.phase, Phase::Connecting | Phase::Established) && !self.has_received_end
    }

    fn readiness(&self) -> i32 {
        let only_if = |condition: bool, events: i32| if condition { events } else { 0 };
        match self.phase {
            Phase::Connecting => 0,
            Phase::Established => {
                only_if(!self.unread.is_empty(), EPOLLIN)
                    | only_if(self.has_received_end, EPOLLIN | EPOLLRDHUP)
                    | only_if(self.send_room > 0 || self.has_sent_end, EPOLLOUT)
                    | only_if(self.has_sent_end && self.has_received_end, EPOLLHUP)
            }
            Phase::Broken | Phase::ShutDown => {
                EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLHUP | only_if(self.error.is_some(), EPOLLERR)
            }
        }
    }
}

impl Socket {
    pub(super) fn connection(&self) -> Option<&Connection> {
        if let Role::Connection(connection) = &self.role { Some(connection) } else { None }
    }

    fn connection_mut(&mut self) -> CallResult<&mut Connection> {
        if let Role::Connection(connection) = &mut self.role { Ok(connection) } else { fail(libc::ENOTCONN) }
    }

    pub(super) fn local(&self) -> SocketAddr {
        self.local
    }

    pub(super) fn has_nothing_to_accept(&self) -> bool {
        matches!(&self.role, Role::Listener(listener) if !listener.has_connection())
    }

    pub(super) fn is_unused_ipv4(&self) -> bool {
        self.family == libc::AF_INET && matches!(self.role, Role::Unused)
    }

    pub(super) fn timeout_ns(&self, option: i32) -> Option<u64> {
        if option == libc::SO_RCVTIMEO {
            self.options.receive_timeout_ns
        } else {
            self.options.send_timeout_ns
        }
    }

    pub(super) fn readiness(&self) -> i32 {
        match &self.role {
            Role::Unused => EPOLLOUT | EPOLLHUP,
            Role::Datagram => EPOLLOUT,
            Role::Listener(listener) if listener.has_connection() => EPOLLIN,
            Role::Listener(_) => 0,
            Role::Connection(connection) => connection.readiness(),
        }
    }

    pub(super) fn read(
        &mut self,
        address: u64,
        length: usize,
        stores: &mut Stores,
        outputs: &mut Vec<Output>,
    ) -> CallResult {
        let connection = self.connection_mut()?;
        if length == 0 {
            Ok(0)
        } else if !connection.unread.is_empty() {
            let length = move_bytes(&mut connection.unread, address, length, stores);
            let claimed = connection.claimed.min(length);
            connection.claimed -= claimed;
            if connection.phase != Phase::ShutDown {
                outputs.push(Output::Read(connection.id, (length - claimed) as u64));
            }
            Ok(length as i64)
        } else if connection.has_received_end {
            Ok(0)
        } else if connection.can_receive() {
            fail(libc::EAGAIN)
        } else {
            connection.error.take().map_or(Ok(0), fail)
        }
    }

    /// Takes as many bytes as fit. `memory` is a further limit, after which the buffer counts as full.
    pub(super) fn write(
        &mut self,
        bytes: &[u8],
        memory: Option<u64>,
        outputs: &mut Vec<Output>,
    ) -> CallResult {
        let connection = self.connection_mut().or(fail(libc::EPIPE))?;
        if matches!(connection.phase, Phase::Broken | Phase::ShutDown) || connection.has_sent_end {
            return fail(connection.error.take().unwrap_or(libc::EPIPE));
        }
        if let Some(memory) = memory
            && connection.phase == Phase::Established
        {
            connection.send_room = connection.send_room.min(memory);
        }
        let length = connection.writable_bytes().min(bytes.len() as u64);
        if length == 0 {
            return if bytes.is_empty() { Ok(0) } else { fail(libc::EAGAIN) };
        }
        outputs.push(Output::Send(connection.id, bytes[..length as usize].to_vec()));
        connection.send_room -= length;
        if connection.send_room == 0 {
            outputs.push(Output::SendBufferFull(connection.id));
        }
        Ok(length as i64)
    }
}

/// The inputs from the host. Those for a connection that the server has closed are dropped.
impl Kernel {
    pub(super) fn connection(&self, id: SocketId) -> Option<&Connection> {
        match &self.open_files[*self.network.connections.get(&id)?].object {
            Object::Socket(socket) => socket.connection(),
            _ => None,
        }
    }

    pub(super) fn update_connection(&mut self, id: SocketId, change: impl FnOnce(&mut Connection)) {
        let Some(&handle) = self.network.connections.get(&id) else { return };
        if let Ok(connection) = self.socket_mut(handle).and_then(Socket::connection_mut) {
            change(connection);
            self.open_files.note_event(handle);
            self.note_input_for_keep_alive(id);
        }
    }

    pub(super) fn complete_connect(&mut self, id: SocketId, local: SocketAddr) {
        self.update_connection(id, |connection| connection.phase = Phase::Established);
        if let Some(&handle) = self.network.connections.get(&id)
            && let Ok(socket) = self.socket_mut(handle)
            && socket.local.port() == 0
        {
            socket.local = local;
        }
    }
}

/// The system calls.
impl Kernel {
    fn socket_mut(&mut self, handle: Handle) -> CallResult<&mut Socket> {
        match &mut self.open_files[handle].object {
            Object::Socket(socket) => Ok(socket),
            _ => fail(libc::ENOTSOCK),
        }
    }

    fn socket_of(&mut self, call: &Call<'_>) -> CallResult<&mut Socket> {
        self.socket_mut(self.handle(call.int(0))?)
    }

    /// Reports the loss of a connection if that is the result of a read or a write.
    pub(super) fn report_if_lost(&mut self, handle: Handle, outcome: &CallResult) {
        if matches!(outcome, Ok(0) | Err(Stop::Errno(libc::ECONNRESET | libc::EPIPE | libc::ETIMEDOUT)))
            && let Ok(&mut Connection { id, .. }) = self.socket_mut(handle).and_then(Socket::connection_mut)
        {
            self.report(LoopStep::Lost(id));
        }
    }

    /// Reports that the server itself closes a file, if the file is a connection.
    pub(super) fn report_close(&mut self, handle: Handle) {
        if self.threads.current().task() != Task::Child
            && let Ok(&mut Connection { id, .. }) = self.socket_mut(handle).and_then(Socket::connection_mut)
        {
            self.report(LoopStep::Closed(id));
        }
    }

    pub(super) fn create_socket(&mut self, call: &Call<'_>) -> CallResult {
        let family = call.int(0);
        let flags = call.int(1);
        match (family, flags & 0xf, call.int(2)) {
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP)
            | (libc::AF_UNIX, ..) => {
                let local = SocketAddr::new(address::unspecified(family), 0);
                self.open_object(
                    Object::Socket(Socket { family, local, role: Role::Unused, options: Options::default() }),
                    flags,
                )
            }
            (_, kind, protocol) => {
                Err(Stop::unsimulated(format!("socket (family {family}, type {kind}, protocol {protocol})")))
            }
        }
    }

    pub(super) fn connect(&mut self, call: &Call<'_>) -> CallResult {
        let handle = self.handle(call.int(0))?;
        let id = SocketId::Opened(self.network.opened);
        let own_ip = self.network.own_ip;
        let default_send_buffer = self.network.tuning.send_buffer;
        let socket = self.socket_mut(handle)?;
        let progress = match &mut socket.role {
            Role::Unused if socket.family == libc::AF_UNIX => return fail(libc::ENOENT),
            Role::Unused => {
                let remote = address::decode_for(socket.family, call.inputs[0])?;
                let send_buffer = socket.options.send_buffer.unwrap_or(default_send_buffer);
                socket.role = Role::Connection(Connection::new(id, remote, Phase::Connecting, send_buffer));
                if socket.local.ip().is_unspecified() && socket.family == address::family_of(own_ip) {
                    socket.local.set_ip(own_ip);
                }
                self.network.opened += 1;
                self.network.connections.insert(id, handle);
                self.outputs.push(Output::Connect(id, remote));
                self.report_options(handle, Options::default());
                libc::EINPROGRESS
            }
            Role::Connection(connection) if connection.phase == Phase::Connecting => libc::EALREADY,
            Role::Connection(connection) if connection.owes_connect_result => {
                connection.owes_connect_result = false;
                if connection.phase == Phase::Established {
                    return Ok(0);
                }
                // After a failure the socket can try again.
                let id = connection.id;
                let errno = connection.error.unwrap_or(libc::ECONNABORTED);
                socket.role = Role::Unused;
                self.close_connection(id, false);
                return fail(errno);
            }
            Role::Connection(_) | Role::Listener(_) | Role::Datagram => return fail(libc::EISCONN),
        };
        match self.block_if_necessary(handle, fail(libc::EAGAIN), libc::SO_SNDTIMEO) {
            Err(Stop::Errno(_)) => fail(progress),
            blocked => blocked,
        }
    }

    pub(super) fn shutdown(&mut self, call: &Call<'_>) -> CallResult {
        match call.int(1) {
            libc::SHUT_RDWR => self.shut_down_both_directions(call),
            libc::SHUT_RD | libc::SHUT_WR => Err(Stop::unsimulated("shutdown (of one direction)")),
            _ => fail(libc::EINVAL),
        }
    }

    fn shut_down_both_directions(&mut self, call: &Call<'_>) -> CallResult {
        let connection = self.socket_of(call)?.connection_mut()?;
        if matches!(connection.phase, Phase::Broken | Phase::ShutDown) {
            return fail(libc::ENOTCONN);
        }
        connection.phase = Phase::ShutDown;
        let id = connection.id;
        let handle = self.handle(call.int(0))?;
        self.open_files[handle].edges += 1;
        self.close_connection(id, false);
        Ok(0)
    }

    pub(super) fn destroy_socket(&mut self, socket: Socket) {
        match socket.role {
            Role::Unused | Role::Datagram => {}
            Role::Connection(connection) => {
                self.network.keep_alive.cancel(connection.id, connection.probe_ns);
                self.network.spins.forget(connection.id);
                let is_abortive = socket.options.resets_on_close || !connection.unread.is_empty();
                self.close_connection(connection.id, is_abortive && connection.phase == Phase::Established);
            }
            Role::Listener(listener) => self.close_listener(listener, socket.local.port()),
        }
    }

    fn close_connection(&mut self, id: SocketId, is_reset: bool) {
        if self.network.connections.remove(&id).is_some() {
            self.outputs.extend(is_reset.then_some(Output::Reset(id)));
            self.outputs.push(Output::Close(id));
        }
    }

    pub(super) fn getsockname(&mut self, call: &Call<'_>) -> CallResult {
        let local = self.socket_of(call)?.local;
        self.store_address(local, call)
    }

    pub(super) fn getpeername(&mut self, call: &Call<'_>) -> CallResult {
        let peer = self.socket_of(call)?.connection_mut()?.peer().ok_or(Stop::Errno(libc::ENOTCONN))?;
        self.store_address(peer, call)
    }

    fn store_address(&mut self, address: SocketAddr, call: &Call<'_>) -> CallResult {
        match self.socket_of(call)?.family {
            libc::AF_UNIX => {
                address::store_bytes(&(libc::AF_UNIX as u16).to_ne_bytes(), call, &mut self.stores)
            }
            _ => address::store(address, call, &mut self.stores),
        }
        Ok(0)
    }
}
