//! TCP sockets. The host carries the bytes; a Unix socket can be created, but nothing ever connects to it.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};

use libc::{EPOLLERR, EPOLLHUP, EPOLLIN, EPOLLOUT, EPOLLRDHUP, SOL_SOCKET};
use rcsim_binary::{LoopStep, Output, SocketError, SocketId, Task};

use super::call::{Blocker, Call, Outcome, Stop, Stores, fail, timeval_ns};
use super::descriptors::{Handle, Object};
use super::pipes::move_bytes;
use super::{Kernel, address};

/// The bytes that a new connection accepts before it asks the host for room: the default maximum of Linux (`tcp_wmem`).
const FIRST_SEND_ROOM: u64 = 4 << 20;

/// The sockets that the host knows of.
pub(super) struct Network {
    own_ip: IpAddr,
    connections: BTreeMap<SocketId, Handle>,
    /// Listening sockets that other hosts can reach, by port.
    listeners: BTreeMap<u16, Handle>,
    opened: u32,
}

pub(super) struct Socket {
    family: i32,
    local: SocketAddr,
    role: Role,
    receive_timeout_ns: Option<u64>,
    send_timeout_ns: Option<u64>,
}

enum Role {
    Unused,
    Listener { is_reachable: bool, backlog: VecDeque<Handle> },
    Connection(Connection),
}

pub(super) struct Connection {
    id: SocketId,
    remote: SocketAddr,
    phase: Phase,
    unread: VecDeque<u8>,
    has_received_end: bool,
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
    pub(super) fn new(own_ip: IpAddr) -> Self {
        Self { own_ip, connections: BTreeMap::new(), listeners: BTreeMap::new(), opened: 0 }
    }
}

impl Connection {
    fn new(id: SocketId, remote: SocketAddr, phase: Phase) -> Self {
        let unread = VecDeque::new();
        Self { id, remote, phase, unread, has_received_end: false, send_room: FIRST_SEND_ROOM, error: None }
    }

    pub(super) fn receive(&mut self, bytes: Vec<u8>) {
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
        self.phase = Phase::Broken;
        self.error = Some(match error {
            SocketError::Refused => libc::ECONNREFUSED,
            SocketError::Reset if self.has_received_end => libc::EPIPE,
            SocketError::Reset => libc::ECONNRESET,
            SocketError::TimedOut => libc::ETIMEDOUT,
        });
    }

    pub(super) fn set_send_room(&mut self, room: u64) {
        self.send_room = room;
    }

    pub(super) fn unread(&self) -> &VecDeque<u8> {
        &self.unread
    }

    /// The address of the other end, while there is one.
    pub(super) fn peer(&self) -> Option<SocketAddr> {
        matches!(self.phase, Phase::Established | Phase::ShutDown).then_some(self.remote)
    }

    /// The number of bytes that a write accepts now.
    pub(super) fn writable_bytes(&self) -> u64 {
        if self.phase == Phase::Established { self.send_room } else { 0 }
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
                    | only_if(self.send_room > 0, EPOLLOUT)
            }
            Phase::Broken | Phase::ShutDown => {
                EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLHUP | only_if(self.error.is_some(), EPOLLERR)
            }
        }
    }
}

impl Socket {
    fn new(local: SocketAddr, family: i32, role: Role) -> Self {
        Self { family, local, role, receive_timeout_ns: None, send_timeout_ns: None }
    }

    pub(super) fn connection(&self) -> Option<&Connection> {
        if let Role::Connection(connection) = &self.role { Some(connection) } else { None }
    }

    fn connection_mut(&mut self) -> Outcome<&mut Connection> {
        if let Role::Connection(connection) = &mut self.role { Ok(connection) } else { fail(libc::ENOTCONN) }
    }

    pub(super) fn timeout_ns(&self, option: i32) -> Option<u64> {
        if option == libc::SO_RCVTIMEO { self.receive_timeout_ns } else { self.send_timeout_ns }
    }

    pub(super) fn readiness(&self) -> i32 {
        match &self.role {
            Role::Unused => EPOLLOUT | EPOLLHUP,
            Role::Listener { backlog, .. } if backlog.is_empty() => 0,
            Role::Listener { .. } => EPOLLIN,
            Role::Connection(connection) => connection.readiness(),
        }
    }

    pub(super) fn read(
        &mut self,
        address: u64,
        length: usize,
        stores: &mut Stores,
        outputs: &mut Vec<Output>,
    ) -> Outcome {
        let connection = self.connection_mut()?;
        if length == 0 {
            Ok(0)
        } else if !connection.unread.is_empty() {
            let length = move_bytes(&mut connection.unread, address, length, stores);
            if connection.phase != Phase::ShutDown {
                outputs.push(Output::Read(connection.id, length as u64));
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

    /// Unlike Linux, a blocking write returns as soon as some bytes are written; servers repeat short writes.
    pub(super) fn write(&mut self, bytes: &[u8], outputs: &mut Vec<Output>) -> Outcome {
        let connection = self.connection_mut()?;
        if matches!(connection.phase, Phase::Broken | Phase::ShutDown) {
            return fail(connection.error.take().unwrap_or(libc::EPIPE));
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
            self.open_files.mark_ready(handle);
        }
    }

    pub(super) fn complete_connect(&mut self, id: SocketId, local: SocketAddr) {
        self.update_connection(id, |connection| connection.phase = Phase::Established);
        if let Some(&handle) = self.network.connections.get(&id)
            && let Ok(socket) = self.socket_mut(handle)
        {
            socket.local = local;
        }
    }

    pub(super) fn queue_connection(&mut self, id: SocketId, local: SocketAddr, remote: SocketAddr) {
        let Some(&listener) = self.network.listeners.get(&local.port()) else {
            return self.outputs.push(Output::Close(id));
        };
        let role = Role::Connection(Connection::new(id, remote, Phase::Established));
        let socket = Socket::new(local, address::family_of(local.ip()), role);
        let handle = self.open_files.insert(Object::Socket(socket), false);
        self.network.connections.insert(id, handle);
        if let Ok(Socket { role: Role::Listener { backlog, .. }, .. }) = self.socket_mut(listener) {
            backlog.push_back(handle);
        }
        self.open_files.mark_ready(listener);
    }
}

/// The system calls.
impl Kernel {
    fn socket_mut(&mut self, handle: Handle) -> Outcome<&mut Socket> {
        match &mut self.open_files[handle].object {
            Object::Socket(socket) => Ok(socket),
            _ => fail(libc::ENOTSOCK),
        }
    }

    fn socket_of(&mut self, call: &Call<'_>) -> Outcome<&mut Socket> {
        self.socket_mut(self.handle(call.int(0))?)
    }

    /// Reports the loss of a connection if that is the result of a read or a write.
    pub(super) fn report_if_lost(&mut self, handle: Handle, outcome: &Outcome) {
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

    pub(super) fn create_socket(&mut self, call: &Call<'_>) -> Outcome {
        let (family, flags) = (call.int(0), call.int(1));
        match (family, flags & 0xf, call.int(2)) {
            (libc::AF_INET | libc::AF_INET6, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP)
            | (libc::AF_UNIX, ..) => {
                let local = SocketAddr::new(address::unspecified(family), 0);
                self.open_object(Object::Socket(Socket::new(local, family, Role::Unused)), flags)
            }
            (_, kind, protocol) => {
                Err(Stop::unsimulated(format!("socket (family {family}, type {kind}, protocol {protocol})")))
            }
        }
    }

    pub(super) fn bind(&mut self, call: &Call<'_>) -> Outcome {
        let own_ip = self.network.own_ip;
        let socket = self.socket_of(call)?;
        if socket.family != libc::AF_UNIX {
            let local = address::decode(call.inputs[0])?;
            if !local.ip().is_unspecified() && !local.ip().is_loopback() && local.ip() != own_ip {
                return fail(libc::EADDRNOTAVAIL);
            }
            socket.local = local;
        }
        Ok(0)
    }

    pub(super) fn listen(&mut self, call: &Call<'_>) -> Outcome {
        let (own_ip, handle) = (self.network.own_ip, self.handle(call.int(0))?);
        let Socket { family, local, role: Role::Unused, .. } = *self.socket_mut(handle)? else {
            return Ok(0);
        };
        let is_reachable =
            family == address::family_of(own_ip) && (local.ip().is_unspecified() || local.ip() == own_ip);
        if is_reachable {
            if self.network.listeners.contains_key(&local.port()) {
                return fail(libc::EADDRINUSE);
            }
            self.network.listeners.insert(local.port(), handle);
            self.outputs.push(Output::Listen { port: local.port(), is_open: true });
        }
        self.socket_mut(handle)?.role = Role::Listener { is_reachable, backlog: VecDeque::new() };
        Ok(0)
    }

    pub(super) fn accept(&mut self, call: &Call<'_>, flags: i32) -> Outcome {
        let listener = self.handle(call.int(0))?;
        let Role::Listener { backlog, .. } = &mut self.socket_mut(listener)?.role else {
            return fail(libc::EINVAL);
        };
        let Some(handle) = backlog.pop_front() else {
            return self.block_if_necessary(listener, fail(libc::EAGAIN), libc::SO_RCVTIMEO);
        };
        let Connection { id, remote, .. } = *self.socket_mut(handle)?.connection_mut()?;
        self.report(LoopStep::Accepted(id));
        address::store(remote, call, &mut self.stores);
        let file = &mut self.open_files[handle];
        (file.is_nonblocking, file.ready_rank) = (flags & libc::SOCK_NONBLOCK != 0, None);
        Ok(self.install(handle))
    }

    pub(super) fn connect(&mut self, call: &Call<'_>) -> Outcome {
        let (handle, id) = (self.handle(call.int(0))?, SocketId::Opened(self.network.opened));
        let socket = self.socket_mut(handle)?;
        match &mut socket.role {
            Role::Unused if socket.family == libc::AF_UNIX => return fail(libc::ENOENT),
            Role::Unused => {
                let remote = address::decode(call.inputs[0])?;
                socket.role = Role::Connection(Connection::new(id, remote, Phase::Connecting));
                self.network.opened += 1;
                self.network.connections.insert(id, handle);
                self.outputs.push(Output::Connect(id, remote));
            }
            Role::Connection(connection) if connection.phase == Phase::Connecting => {}
            Role::Connection(connection) => return connection.error.take().map_or(Ok(0), fail),
            Role::Listener { .. } => return fail(libc::EISCONN),
        }
        if self.open_files[handle].is_nonblocking {
            return fail(libc::EINPROGRESS);
        }
        Err(Stop::Blocked(Blocker::Transfer, None))
    }

    pub(super) fn shutdown(&mut self, call: &Call<'_>) -> Outcome {
        if call.int(1) != libc::SHUT_RDWR {
            return Err(Stop::unsimulated("shutdown (of one direction)"));
        }
        let connection = self.socket_of(call)?.connection_mut()?;
        if matches!(connection.phase, Phase::Broken | Phase::ShutDown) {
            return fail(libc::ENOTCONN);
        }
        connection.phase = Phase::ShutDown;
        let id = connection.id;
        self.close_connection(id);
        Ok(0)
    }

    pub(super) fn destroy_socket(&mut self, socket: Socket) {
        match socket.role {
            Role::Unused => {}
            Role::Connection(connection) => self.close_connection(connection.id),
            Role::Listener { is_reachable, backlog } => {
                if is_reachable {
                    self.network.listeners.remove(&socket.local.port());
                    self.outputs.push(Output::Listen { port: socket.local.port(), is_open: false });
                }
                backlog.into_iter().for_each(|handle| self.release(handle));
            }
        }
    }

    fn close_connection(&mut self, id: SocketId) {
        if self.network.connections.remove(&id).is_some() {
            self.outputs.push(Output::Close(id));
        }
    }

    pub(super) fn getsockname(&mut self, call: &Call<'_>) -> Outcome {
        address::store(self.socket_of(call)?.local, call, &mut self.stores);
        Ok(0)
    }

    pub(super) fn getpeername(&mut self, call: &Call<'_>) -> Outcome {
        let peer = self.socket_of(call)?.connection_mut()?.peer().ok_or(Stop::Errno(libc::ENOTCONN))?;
        address::store(peer, call, &mut self.stores);
        Ok(0)
    }

    /// Options other than the timeouts, such as TCP_NODELAY and keep-alive, are accepted and have no effect.
    pub(super) fn setsockopt(&mut self, call: &Call<'_>) -> Outcome {
        let socket = self.socket_of(call)?;
        let timeout_ns = || timeval_ns(call.inputs[0]).filter(|&ns| ns > 0);
        match (call.int(1), call.int(2)) {
            (SOL_SOCKET, libc::SO_RCVTIMEO) => socket.receive_timeout_ns = timeout_ns(),
            (SOL_SOCKET, libc::SO_SNDTIMEO) => socket.send_timeout_ns = timeout_ns(),
            _ => {}
        }
        Ok(0)
    }

    pub(super) fn getsockopt(&mut self, call: &Call<'_>) -> Outcome {
        let socket = self.socket_of(call)?;
        let (level, option) = (call.int(1), call.int(2));
        if (level, option) != (SOL_SOCKET, libc::SO_ERROR) {
            return Err(Stop::unsimulated(format!("getsockopt (level {level}, option {option})")));
        }
        let mut value = 0;
        if let Ok(connection) = socket.connection_mut() {
            let id = connection.id;
            value = connection.error.take().unwrap_or(0);
            self.report(if value == 0 { LoopStep::Connected(id) } else { LoopStep::Lost(id) });
        }
        self.stores.put_int(call.arguments[3], value);
        self.stores.put_int(call.arguments[4], size_of::<i32>() as i32);
        Ok(0)
    }
}
