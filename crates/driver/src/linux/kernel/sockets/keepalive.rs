//! TCP keep-alive for users' programs. Without it, a blocking read from a host that has lost power would never end.

use rcsim_binary::{Output, SocketError, SocketId};

use super::{Phase, Socket};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::SECOND_NS;
use crate::linux::kernel::descriptors::Object;

/// A time in which nothing has come from the other end.
#[derive(Clone, Copy)]
pub(super) struct Silence {
    /// The monotonic time of its beginning, or of the last probe.
    since_ns: u64,
    probes: u64,
}

impl Socket {
    fn tcp_option(&self, name: i32) -> u64 {
        self.options.number(libc::IPPROTO_TCP, name).unwrap_or(0) as u64
    }

    fn next_probe(&self) -> Option<u64> {
        let silence = self.connection().filter(|it| it.can_receive())?.silence?;
        self.options.number(libc::SOL_SOCKET, libc::SO_KEEPALIVE).filter(|&is_on| is_on == 1)?;
        let option = if silence.probes == 0 { libc::TCP_KEEPIDLE } else { libc::TCP_KEEPINTVL };
        Some(silence.since_ns + self.tcp_option(option) * SECOND_NS)
    }
}

impl Kernel {
    pub(in crate::linux::kernel) fn next_probe(&self) -> Option<u64> {
        self.processes.server().filter(|_| self.is_user_program())?;
        let times =
            self.network.connections.values().filter_map(|&handle| match &self.open_files[handle].object {
                Object::Socket(socket) => socket.next_probe(),
                _ => None,
            });
        times.min()
    }

    pub(in crate::linux::kernel) fn end_silence(&mut self, id: SocketId) {
        if let Some(&handle) = self.network.connections.get(&id)
            && let Ok(connection) = self.socket_mut(handle).and_then(Socket::connection_mut)
        {
            connection.silence = None;
        }
    }

    pub(in crate::linux::kernel) fn probe_idle_connections(&mut self) {
        if !self.is_user_program() || !self.processes.is_server_alive() {
            return;
        }
        let (now, mut dead) = (self.now(), Vec::new());
        for (&id, &handle) in &self.network.connections {
            let Object::Socket(socket) = &mut self.open_files[handle].object else { continue };
            let limit =
                socket.next_probe().filter(|&due| due <= now).map(|_| socket.tcp_option(libc::TCP_KEEPCNT));
            let Some(connection) = socket.connection_mut().ok().filter(|it| it.phase == Phase::Established)
            else {
                continue;
            };
            let silence = connection.silence.get_or_insert(Silence { since_ns: now, probes: 0 });
            match limit {
                Some(limit) if silence.probes >= limit => dead.push(id),
                Some(_) => {
                    *silence = Silence { since_ns: now, probes: silence.probes + 1 };
                    self.outputs.push(Output::KeepAliveProbe(id));
                }
                None => {}
            }
        }
        for id in dead {
            self.update_connection(id, |connection| connection.fail(SocketError::TimedOut));
            self.close_connection(id, true);
        }
    }
}
