//! The calls on sockets that only users' programs make.

use std::net::SocketAddr;

use libc::{MSG_DONTWAIT, MSG_PEEK, MSG_WAITALL};
use rcsim_preload::channel::LARGEST_TRANSFER;
use rcsim_process_api::Output;

use super::{Options, Phase, Role, Socket};
use crate::linux::kernel::call::{Call, CallResult, Stop, fail};
use crate::linux::kernel::descriptors::{Handle, Object};
use crate::linux::kernel::user_program::refuse;
use crate::linux::kernel::{Kernel, address};

impl Kernel {
    /// `socket`; `None` for the kinds that servers have too.
    pub(in crate::linux::kernel) fn create_other_socket(&mut self, call: &Call<'_>) -> Option<CallResult> {
        let family = call.int(0);
        let flags = call.int(1);
        Some(match (flags & 0xf, call.int(2)) {
            _ if family != libc::AF_INET && family != address::family_of(self.network.own_ip) => {
                fail(libc::EAFNOSUPPORT)
            }
            (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => return None,
            (libc::SOCK_DGRAM, _) => {
                let local = SocketAddr::new(address::unspecified(family), 0);
                self.open_object(
                    Object::Socket(Socket {
                        family,
                        local,
                        role: Role::Datagram,
                        options: Options::default(),
                    }),
                    flags,
                )
            }
            _ => fail(libc::EPROTONOSUPPORT),
        })
    }

    /// Refuses a `connect` to a service that cannot be a node.
    pub(in crate::linux::kernel) fn check_destination(&mut self, call: &Call<'_>) -> CallResult<()> {
        let socket = self.socket_of(call)?;
        if matches!(socket.role, Role::Datagram) {
            return match address::decode_for(socket.family, call.inputs[0])? {
                // Resolvers ask for a route in this way, to sort addresses, and do without.
                to if to.port() == 0 => fail(libc::ENETUNREACH),
                to => refuse(&format!("uses UDP to reach {to}")),
            };
        }
        Ok(())
    }

    pub(in crate::linux::kernel) fn send(&mut self, call: &Call<'_>) -> CallResult {
        let descriptor = call.int(0);
        let flags = call.int(3);
        if matches!(self.socket_of(call)?.role, Role::Datagram) {
            return refuse("sends a UDP packet");
        }
        if flags & !(MSG_DONTWAIT | libc::MSG_NOSIGNAL | libc::MSG_MORE) != 0 {
            return Err(Stop::unsimulated(format!("sendto (with the flags {flags:#x})")));
        }
        self.with_flags(self.handle(descriptor)?, flags, &|kernel| {
            kernel.write(descriptor, call.inputs[0], flags)
        })
    }

    /// `recvfrom`. The library also uses it for `readv`, so the file need not be a socket.
    pub(in crate::linux::kernel) fn receive(&mut self, call: &Call<'_>) -> CallResult {
        let [_, address, length, _, _, sender_length] = call.arguments;
        let flags = call.int(3);
        let handle = self.handle(call.int(0))?;
        let length = LARGEST_TRANSFER.min(length as usize);
        if flags & !(MSG_DONTWAIT | MSG_PEEK | MSG_WAITALL | libc::MSG_NOSIGNAL | libc::MSG_CMSG_CLOEXEC) != 0
        {
            return Err(Stop::unsimulated(format!("recvfrom (with the flags {flags:#x})")));
        }
        let received = self.with_flags(handle, flags, &|kernel| {
            let connection = kernel.socket_mut(handle).and_then(Socket::connection_mut);
            if flags & MSG_WAITALL != 0
                && connection.is_ok_and(|it| it.can_receive() && it.unread.len() < length)
                && let blocked @ Err(Stop::Blocked(..)) =
                    kernel.block_if_necessary(handle, fail(libc::EAGAIN), libc::SO_RCVTIMEO)
            {
                let connection = kernel.socket_mut(handle)?.connection_mut()?;
                let id = connection.id;
                let new = connection.unread.len() - connection.claimed;
                connection.claimed += new;
                kernel.outputs.extend((new > 0).then_some(Output::Read(id, new as u64)));
                return blocked;
            }
            match kernel.socket_mut(handle).and_then(Socket::connection_mut) {
                Ok(connection) if flags & MSG_PEEK != 0 && !connection.unread.is_empty() => {
                    let bytes = Vec::from_iter(connection.unread.iter().copied().take(length));
                    kernel.stores.put(address, &bytes);
                    Ok(bytes.len() as i64)
                }
                _ => kernel.read(call.int(0), address, length as u64),
            }
        })?;
        self.stores.put_int(sender_length, 0);
        Ok(received)
    }

    /// Makes the file non-blocking for one transfer, if the flags ask for that.
    pub(in crate::linux::kernel) fn with_flags(
        &mut self,
        handle: Handle,
        flags: i32,
        transfer: &dyn Fn(&mut Self) -> CallResult,
    ) -> CallResult {
        let was_nonblocking = self.open_files[handle].is_nonblocking;
        self.open_files[handle].is_nonblocking |= flags & MSG_DONTWAIT != 0;
        let outcome = transfer(self);
        // SIGPIPE may have ended the process, and closed the file.
        if let Some(file) = self.open_files.get_mut(handle) {
            file.is_nonblocking = was_nonblocking;
        }
        outcome
    }

    pub(in crate::linux::kernel) fn shut_down_one_direction(&mut self, call: &Call<'_>) -> CallResult {
        if ![libc::SHUT_RD, libc::SHUT_WR].contains(&call.int(1)) {
            return fail(libc::EINVAL);
        }
        let connection = self.socket_of(call)?.connection_mut()?;
        let id = connection.id;
        if connection.phase != Phase::Established {
            return self.shut_down_both_directions(call);
        }
        if call.int(1) == libc::SHUT_RD {
            self.update_connection(id, |connection| connection.receive_end());
        } else if !connection.has_sent_end {
            self.update_connection(id, |connection| connection.has_sent_end = true);
            self.outputs.push(Output::EndWriting(id));
        }
        Ok(0)
    }
}
