//! Binding to ports, listening, and the queue of connections that wait for `accept`.

use std::collections::VecDeque;
use std::net::SocketAddr;

use rcsim_process_api::{LoopStep, Note, Output, SocketId};

use super::{Connection, Options, Phase, Role, Socket};
use crate::linux::kernel::call::{Call, CallResult, fail};
use crate::linux::kernel::descriptors::{Handle, Object};
use crate::linux::kernel::{Kernel, address};

/// The ports that Linux chooses from (`ip_local_port_range`).
pub(super) const EPHEMERAL_PORTS: std::ops::RangeInclusive<u16> = 32_768..=60_999;

#[derive(Clone)]
pub(super) struct Listener {
    /// Whether other hosts can connect to it, or a user's program itself.
    is_reachable: bool,
    /// Linux queues one connection more than this.
    backlog: u32,
    queue: VecDeque<Handle>,
}

impl Listener {
    pub(super) fn has_connection(&self) -> bool {
        !self.queue.is_empty()
    }
}

impl Socket {
    /// Whether this socket keeps another one from an address.
    fn occupies(&self, address: SocketAddr, other: &Socket) -> bool {
        let own = self.local.ip();
        let wanted = address.ip();
        let may_share = self.options.reuses_address()
            && other.options.reuses_address()
            && !matches!(self.role, Role::Listener(_));
        (self.family, self.local.port()) == (other.family, address.port())
            && (own == wanted || own.is_unspecified() || wanted.is_unspecified())
            && !may_share
    }
}

impl Kernel {
    pub(in crate::linux::kernel) fn bind(&mut self, call: &Call<'_>) -> CallResult {
        let own_ip = self.network.own_ip;
        let handle = self.handle(call.int(0))?;
        let socket = self.socket_mut(handle)?;
        if socket.family == libc::AF_UNIX {
            return Ok(0);
        }
        let local = address::decode_for(socket.family, call.inputs[0])?;
        if !local.ip().is_unspecified() && !local.ip().is_loopback() && local.ip() != own_ip {
            return fail(libc::EADDRNOTAVAIL);
        }
        if socket.local.port() != 0 || !matches!(socket.role, Role::Unused | Role::Datagram) {
            return fail(libc::EINVAL);
        }
        self.claim_address(handle, local).map(|_| 0)
    }

    /// Gives a socket an address that no other socket occupies. The port 0 stands for any free port.
    fn claim_address(&mut self, handle: Handle, wanted: SocketAddr) -> CallResult<SocketAddr> {
        let Object::Socket(socket) = &self.open_files[handle].object else { return fail(libc::ENOTSOCK) };
        let is_free = |address: &SocketAddr| {
            let mut others = self.open_files.others(handle);
            !others.any(|other| matches!(other, Object::Socket(other) if other.occupies(*address, socket)))
        };
        let ports = if wanted.port() == 0 { EPHEMERAL_PORTS } else { wanted.port()..=wanted.port() };
        let mut addresses = ports.map(|port| SocketAddr::new(wanted.ip(), port));
        let Some(address) = addresses.find(is_free) else {
            if socket.options.number(libc::SOL_SOCKET, libc::SO_REUSEPORT) == Some(1) {
                self.note(Note::IgnoredOption("SO_REUSEPORT".to_owned()));
            }
            return fail(libc::EADDRINUSE);
        };
        self.socket_mut(handle)?.local = address;
        Ok(address)
    }

    pub(in crate::linux::kernel) fn listen(&mut self, call: &Call<'_>) -> CallResult {
        let own_ip = self.network.own_ip;
        let handle = self.handle(call.int(0))?;
        let backlog = (call.int(1) as u32).min(self.network.tuning.longest_backlog);
        let Socket { family, local, ref mut role, .. } = *self.socket_mut(handle)?;
        match role {
            Role::Unused => {}
            Role::Listener(listener) => {
                listener.backlog = backlog;
                return Ok(0);
            }
            Role::Connection(_) | Role::Datagram => return fail(libc::EINVAL),
        }
        let local = self.claim_address(handle, local)?;
        self.note(rcsim_process_api::Note::Listens(local.port()));
        let is_reachable = family == address::family_of(own_ip)
            && (local.ip().is_unspecified() || local.ip() == own_ip || self.is_user_program());
        if is_reachable {
            self.network.listeners.insert(local.port(), handle);
            if local.ip().is_unspecified() || local.ip() == own_ip {
                self.outputs.push(Output::Listen { port: local.port(), is_open: true });
            }
        }
        self.socket_mut(handle)?.role =
            Role::Listener(Listener { is_reachable, backlog, queue: VecDeque::new() });
        Ok(0)
    }

    pub(in crate::linux) fn backlog_room(&self, port: u16) -> Option<u32> {
        match &self.open_files[*self.network.listeners.get(&port)?].object {
            Object::Socket(Socket { role: Role::Listener(listener), .. }) => {
                Some((listener.backlog + 1).saturating_sub(listener.queue.len() as u32))
            }
            _ => None,
        }
    }

    pub(in crate::linux::kernel) fn queue_connection(
        &mut self,
        id: SocketId,
        local: SocketAddr,
        remote: SocketAddr,
    ) {
        let listener = self.network.listeners.get(&local.port()).copied();
        let Some((listener, options)) = listener.and_then(|it| Some((it, self.socket_mut(it).ok()?.options)))
        else {
            return self.outputs.extend([Output::Reset(id), Output::Close(id)]);
        };
        let send_buffer = options.send_buffer.unwrap_or(self.network.tuning.send_buffer);
        let role = Role::Connection(Connection::new(id, remote, Phase::Established, send_buffer));
        let socket = Socket { family: address::family_of(local.ip()), local, role, options };
        let handle = self.open_files.insert(Object::Socket(socket), 0);
        self.network.connections.insert(id, handle);
        self.report_options(handle, Options::default());
        self.note_input_for_keep_alive(id);
        if let Ok(Socket { role: Role::Listener(listener), .. }) = self.socket_mut(listener) {
            listener.queue.push_back(handle);
        }
        self.open_files.note_event(listener);
    }

    pub(in crate::linux::kernel) fn accept(&mut self, call: &Call<'_>, flags: i32) -> CallResult {
        let listener = self.handle(call.int(0))?;
        if flags & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC) != 0 {
            return fail(libc::EINVAL);
        }
        let descriptor = self.free_descriptor(0)?;
        let Role::Listener(Listener { queue, .. }) = &mut self.socket_mut(listener)?.role else {
            return fail(libc::EINVAL);
        };
        let Some(handle) = queue.pop_front() else {
            return self.block_if_necessary(listener, fail(libc::EAGAIN), libc::SO_RCVTIMEO);
        };
        let Connection { id, remote, .. } = *self.socket_mut(handle)?.connection_mut()?;
        self.report(LoopStep::Accepted(id));
        self.event_loop.note_accepted(descriptor as i32);
        address::store(remote, call, &mut self.stores);
        let file = &mut self.open_files[handle];
        (file.is_nonblocking, file.ready_rank) = (flags & libc::SOCK_NONBLOCK != 0, None);
        Ok(self.install(descriptor, handle, flags))
    }

    /// Closes a port, and resets the connections that nobody has accepted.
    pub(super) fn close_listener(&mut self, listener: Listener, port: u16) {
        if listener.is_reachable {
            self.network.listeners.remove(&port);
            self.outputs.push(Output::Listen { port, is_open: false });
        }
        for handle in listener.queue {
            if let Ok(socket) = self.socket_mut(handle) {
                socket.options.resets_on_close = true;
            }
            self.release(handle);
        }
    }
}
