//! Socket options. Only the timeouts, the send buffer, SO_LINGER and SO_REUSEADDR have an effect, and in a
//! user's program those for keep-alive, TCP_USER_TIMEOUT and TCP_SYNCNT.

use libc::{IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use rcsim_process_api::{LoopStep, Note, Output, TcpOptions};

use super::{Role, Socket};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{Call, CallResult, SECOND_NS, Stop, fail, field, timeval_ns};
use crate::linux::kernel::descriptors::Handle;

/// The least and the most that SO_SNDBUF can be, in bytes: `SOCK_MIN_SNDBUF`, and twice the default `wmem_max`.
const SEND_BUFFER_RANGE: (u64, u64) = (4608, 425_984);

/// The default of TCP_SYNCNT.
const SYN_RETRIES: i32 = 6;

const SO_INCOMING_NAPI_ID: i32 = 56;

/// The options that are plain numbers: the level, the name, and the default of Linux.
const NUMBERS: [(i32, i32, i32); 14] = [
    (SOL_SOCKET, libc::SO_REUSEADDR, 0),
    (SOL_SOCKET, libc::SO_KEEPALIVE, 0),
    (IPPROTO_TCP, libc::TCP_NODELAY, 0),
    (IPPROTO_IPV6, libc::IPV6_V6ONLY, 0),
    (IPPROTO_TCP, libc::TCP_KEEPIDLE, 7200),
    (IPPROTO_TCP, libc::TCP_KEEPINTVL, 75),
    (IPPROTO_TCP, libc::TCP_KEEPCNT, 9),
    (SOL_SOCKET, libc::SO_REUSEPORT, 0),
    (SOL_SOCKET, libc::SO_OOBINLINE, 0),
    (SOL_SOCKET, libc::SO_RCVBUF, 131_072),
    (SOL_SOCKET, SO_INCOMING_NAPI_ID, 0),
    (IPPROTO_TCP, libc::TCP_QUICKACK, 1),
    (IPPROTO_TCP, libc::TCP_USER_TIMEOUT, 0),
    (IPPROTO_TCP, libc::TCP_SYNCNT, SYN_RETRIES),
];

/// An accepted connection inherits these from its listener.
#[derive(Clone, Copy, Default)]
pub(super) struct Options {
    pub(super) receive_timeout_ns: Option<u64>,
    pub(super) send_timeout_ns: Option<u64>,
    /// SO_SNDBUF in bytes, if it was set.
    pub(super) send_buffer: Option<u64>,
    /// SO_LINGER with a time of 0.
    pub(super) resets_on_close: bool,
    /// The values that were set, in the order of [`NUMBERS`].
    numbers: [Option<i32>; NUMBERS.len()],
}

impl Options {
    fn for_host(&self) -> TcpOptions {
        let changed =
            |name, default| self.number(IPPROTO_TCP, name).filter(|it| *it != default).map(|it| it as u64);
        TcpOptions {
            send_buffer: self.send_buffer,
            user_timeout_ms: changed(libc::TCP_USER_TIMEOUT, 0),
            syn_retries: changed(libc::TCP_SYNCNT, SYN_RETRIES),
            resets_on_close: self.resets_on_close,
        }
    }

    pub(super) fn reuses_address(&self) -> bool {
        self.number(SOL_SOCKET, libc::SO_REUSEADDR) == Some(1)
    }

    pub(super) fn number(&self, level: i32, name: i32) -> Option<i32> {
        position_of(level, name).map(|index| self.numbers[index].unwrap_or(NUMBERS[index].2))
    }
}

fn position_of(level: i32, name: i32) -> Option<usize> {
    NUMBERS.iter().position(|option| (option.0, option.1) == (level, name))
}

/// The name of the option that a `setsockopt` switches on, if it has no effect.
fn ignored_option(call: &Call<'_>) -> Option<String> {
    let [number, seconds] = [0, 4].map(|offset| i32::from_ne_bytes(field(call.inputs[0], offset)));
    let name = match (call.int(1), call.int(2)) {
        _ if number == 0 => return None,
        (SOL_SOCKET, libc::SO_LINGER) if seconds != 0 => "SO_LINGER with a time above 0",
        (SOL_SOCKET, libc::SO_LINGER | libc::SO_RCVTIMEO | libc::SO_SNDTIMEO | libc::SO_SNDBUF) => {
            return None;
        }
        (SOL_SOCKET, libc::SO_RCVBUF) => "SO_RCVBUF",
        (SOL_SOCKET, libc::SO_RCVLOWAT) => "SO_RCVLOWAT",
        (IPPROTO_TCP, libc::TCP_SYNCNT) if number > SYN_RETRIES => "TCP_SYNCNT above 6",
        (IPPROTO_TCP, libc::TCP_CORK) => "TCP_CORK",
        (IPPROTO_TCP, libc::TCP_DEFER_ACCEPT) => "TCP_DEFER_ACCEPT",
        (IPPROTO_TCP, libc::TCP_MAXSEG) => "TCP_MAXSEG",
        (level, name) => {
            return position_of(level, name)
                .is_none()
                .then(|| format!("setsockopt (level {level}, option {name})"));
        }
    };
    Some(name.to_owned())
}

impl Kernel {
    /// The library predicts that this succeeds, unless `is_plain_option` there says otherwise.
    pub(in crate::linux::kernel) fn setsockopt(&mut self, call: &Call<'_>) -> CallResult {
        let handle = self.handle(call.int(0))?;
        let before = self.socket_of(call)?.options;
        self.set_option(call)?;
        ignored_option(call).into_iter().for_each(|name| self.note(Note::IgnoredOption(name)));
        self.report_options(handle, before);
        if let Some(id) = self.socket_of(call)?.connection().map(|it| it.id)
            && self.is_user_program()
        {
            self.plan_probe(id);
        }
        Ok(0)
    }

    /// Tells the host the options of a program's connection, if they have changed.
    pub(super) fn report_options(&mut self, handle: Handle, before: Options) {
        if self.is_user_program()
            && let Ok(socket) = self.socket_mut(handle)
            && let (Some(id), options) = (socket.connection().map(|it| it.id), socket.options.for_host())
            && options != before.for_host()
        {
            self.outputs.push(Output::Options(id, options));
        }
    }

    fn set_option(&mut self, call: &Call<'_>) -> CallResult {
        let Socket { options, role, .. } = self.socket_of(call)?;
        let value = call.inputs[0];
        if value.len() < size_of::<i32>() {
            return fail(libc::EINVAL);
        }
        let number = i32::from_ne_bytes(field(value, 0));
        let timeout_ns = || timeval_ns(value).filter(|&ns| ns > 0);
        match (call.int(1), call.int(2)) {
            (SOL_SOCKET, libc::SO_RCVTIMEO) => options.receive_timeout_ns = timeout_ns(),
            (SOL_SOCKET, libc::SO_SNDTIMEO) => options.send_timeout_ns = timeout_ns(),
            (SOL_SOCKET, libc::SO_LINGER) => {
                options.resets_on_close = number != 0 && field(value, 4) == [0; 4]
            }
            (SOL_SOCKET, libc::SO_SNDBUF) => {
                let size = (2 * u64::from(number as u32)).clamp(SEND_BUFFER_RANGE.0, SEND_BUFFER_RANGE.1);
                options.send_buffer = Some(size);
                if let Role::Connection(connection) = role {
                    connection.resize_send_buffer(size);
                }
            }
            (IPPROTO_TCP, libc::TCP_KEEPIDLE | libc::TCP_KEEPINTVL) if !(1..=32_767).contains(&number) => {
                return fail(libc::EINVAL);
            }
            (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) if number < 0 => return fail(libc::EINVAL),
            (IPPROTO_TCP, libc::TCP_KEEPCNT | libc::TCP_SYNCNT) if !(1..=127).contains(&number) => {
                return fail(libc::EINVAL);
            }
            (level, name) => {
                if let Some(index) = position_of(level, name) {
                    let is_switch =
                        NUMBERS[index].2 == 0 && (level, name) != (IPPROTO_TCP, libc::TCP_USER_TIMEOUT);
                    options.numbers[index] = Some(if is_switch { (number != 0).into() } else { number });
                }
            }
        }
        Ok(0)
    }

    pub(in crate::linux::kernel) fn getsockopt(&mut self, call: &Call<'_>) -> CallResult {
        let default_send_buffer = self.network.tuning.send_buffer;
        let socket = self.socket_of(call)?;
        let number = match (call.int(1), call.int(2)) {
            (SOL_SOCKET, libc::SO_ERROR) => self.take_socket_error(call)?,
            (SOL_SOCKET, libc::SO_TYPE) if matches!(socket.role, Role::Datagram) => libc::SOCK_DGRAM,
            (SOL_SOCKET, libc::SO_TYPE) => libc::SOCK_STREAM,
            (SOL_SOCKET, libc::SO_PROTOCOL) if socket.family == libc::AF_UNIX => 0,
            (SOL_SOCKET, libc::SO_PROTOCOL) => IPPROTO_TCP,
            (SOL_SOCKET, libc::SO_LINGER) => {
                let is_on = socket.options.resets_on_close;
                self.stores.put_words(call.arguments[3], [is_on.into()]);
                return Ok(0);
            }
            // Only the first field is filled in, which is all that a server reads to learn that its client has left.
            (IPPROTO_TCP, libc::TCP_INFO) if socket.family != libc::AF_UNIX => {
                let state = socket.tcp_state();
                self.stores.put(call.arguments[3], &[state]);
                self.stores.put_int(call.arguments[4], 1);
                return Ok(0);
            }
            (SOL_SOCKET, libc::SO_DOMAIN) => socket.family,
            (SOL_SOCKET, libc::SO_ACCEPTCONN) => matches!(socket.role, Role::Listener(_)).into(),
            (SOL_SOCKET, libc::SO_SNDBUF) => socket.options.send_buffer.unwrap_or(default_send_buffer) as i32,
            (SOL_SOCKET, name @ (libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) => {
                let ns = socket.timeout_ns(name).unwrap_or(0);
                self.stores.put_words(call.arguments[3], [ns / SECOND_NS, ns % SECOND_NS / 1000]);
                self.stores.put_int(call.arguments[4], size_of::<libc::timeval>() as i32);
                return Ok(0);
            }
            (level, name) => (socket.options.number(level, name))
                .ok_or_else(|| Stop::unsimulated(format!("getsockopt (level {level}, option {name})")))?,
        };
        self.stores.put_int(call.arguments[3], number);
        self.stores.put_int(call.arguments[4], size_of::<i32>() as i32);
        Ok(0)
    }

    fn take_socket_error(&mut self, call: &Call<'_>) -> CallResult<i32> {
        let Ok(connection) = self.socket_of(call)?.connection_mut() else { return Ok(0) };
        let id = connection.id;
        let error = connection.error.take();
        self.report(if error.is_none() { LoopStep::Connected(id) } else { LoopStep::Lost(id) });
        Ok(error.unwrap_or(0))
    }
}

impl super::Socket {
    /// The number by which Linux names the state of the socket in TCP_INFO.
    fn tcp_state(&self) -> u8 {
        const ESTABLISHED: u8 = 1;
        const SYN_SENT: u8 = 2;
        const FIN_WAIT2: u8 = 5;
        const CLOSE: u8 = 7;
        const CLOSE_WAIT: u8 = 8;
        const LISTEN: u8 = 10;
        let Some(connection) = self.connection() else {
            return if matches!(self.role, Role::Listener(_)) { LISTEN } else { CLOSE };
        };
        match (connection.phase, connection.has_received_end, connection.has_sent_end) {
            (super::Phase::Connecting, ..) => SYN_SENT,
            (super::Phase::Established, false, false) => ESTABLISHED,
            (super::Phase::Established, true, false) => CLOSE_WAIT,
            (super::Phase::Established, false, true) => FIN_WAIT2,
            _ => CLOSE,
        }
    }
}
