//! TCP keep-alive for users' programs. Without it, a blocking read from a host that has lost power would never end.

use std::collections::BTreeSet;

use rcsim_process_api::{Output, SocketError, SocketId};

use super::{Phase, Role, Socket};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::SECOND_NS;
use crate::linux::kernel::descriptors::Object;

#[derive(Clone, Default)]
pub(super) struct KeepAlive {
    /// The connections that have had input since the clock was last set.
    changed: Vec<SocketId>,
    /// The time of each connection's next probe.
    due: BTreeSet<(u64, SocketId)>,
}

/// A time in which nothing has come from the other end.
#[derive(Clone, Copy)]
pub(super) struct Silence {
    /// The monotonic times of its beginning, and of the last probe.
    since_ns: u64,
    probed_ns: u64,
    probes: u64,
}

impl KeepAlive {
    pub(super) fn cancel(&mut self, id: SocketId, due_ns: Option<u64>) {
        due_ns.into_iter().for_each(|ns| _ = self.due.remove(&(ns, id)));
    }
}

impl Socket {
    fn tcp_option(&self, name: i32) -> u64 {
        self.options.number(libc::IPPROTO_TCP, name).unwrap_or(0) as u64
    }

    fn next_probe(&self) -> Option<u64> {
        let silence = self.connection().filter(|it| it.can_receive())?.silence?;
        self.options.number(libc::SOL_SOCKET, libc::SO_KEEPALIVE).filter(|&is_on| is_on == 1)?;
        let option = if silence.probes == 0 { libc::TCP_KEEPIDLE } else { libc::TCP_KEEPINTVL };
        Some(silence.probed_ns + self.tcp_option(option) * SECOND_NS)
    }

    /// Counts a probe, unless it is time to give up. TCP_USER_TIMEOUT takes the place of their number.
    fn try_to_probe(&mut self, now: u64) -> bool {
        let [most, timeout_ms] =
            [libc::TCP_KEEPCNT, libc::TCP_USER_TIMEOUT].map(|name| self.tcp_option(name));
        let Some(silence) = self.connection_mut().ok().and_then(|it| it.silence.as_mut()) else {
            return true;
        };
        (silence.probed_ns, silence.probes) = (now, silence.probes + 1);
        match timeout_ms {
            0 => silence.probes <= most,
            _ => silence.probes == 1 || now - silence.since_ns < timeout_ms * 1_000_000,
        }
    }
}

impl Kernel {
    pub(in crate::linux::kernel) fn next_probe(&self) -> Option<u64> {
        self.processes.server().and(self.network.keep_alive.due.first()).map(|(ns, _)| *ns)
    }

    pub(in crate::linux::kernel) fn end_silence(&mut self, id: SocketId) {
        if let Some(&handle) = self.network.connections.get(&id)
            && let Ok(connection) = self.socket_mut(handle).and_then(Socket::connection_mut)
        {
            connection.silence = None;
            self.note_input_for_keep_alive(id);
        }
    }

    /// Inputs come before the clock is set, so their time is not known yet.
    pub(super) fn note_input_for_keep_alive(&mut self, id: SocketId) {
        if self.is_user_program() {
            self.network.keep_alive.changed.push(id);
        }
    }

    pub(super) fn plan_probe(&mut self, id: SocketId) {
        let (now, Some(&handle)) = (self.now(), self.network.connections.get(&id)) else { return };
        let Object::Socket(socket) = &mut self.open_files[handle].object else { return };
        if let Role::Connection(connection) = &mut socket.role
            && connection.phase == Phase::Established
        {
            connection.silence.get_or_insert(Silence { since_ns: now, probed_ns: now, probes: 0 });
        }
        let due_ns = socket.next_probe();
        let keep_alive = &mut self.network.keep_alive;
        let Role::Connection(connection) = &mut socket.role else { return };
        keep_alive.cancel(id, std::mem::replace(&mut connection.probe_ns, due_ns));
        keep_alive.due.extend(due_ns.map(|ns| (ns, id)));
    }

    pub(in crate::linux::kernel) fn probe_idle_connections(&mut self) {
        while let Some(id) = self.network.keep_alive.changed.pop() {
            self.plan_probe(id);
        }
        let now = self.now();
        while self.next_probe().is_some_and(|due| due <= now)
            && let Some((_, id)) = self.network.keep_alive.due.pop_first()
        {
            let Some(&handle) = self.network.connections.get(&id) else { continue };
            if self.socket_mut(handle).is_ok_and(|socket| socket.try_to_probe(now)) {
                self.outputs.push(Output::KeepAliveProbe(id));
                self.plan_probe(id);
            } else {
                self.update_connection(id, |connection| connection.fail(SocketError::TimedOut));
                self.outputs.push(Output::TimedOut(id));
                self.close_connection(id, false);
            }
        }
    }
}
