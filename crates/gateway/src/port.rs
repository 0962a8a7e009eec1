//! One real listening port, whose kernel accepts, refuses or ignores connection requests as a simulated machine would.
//!
//! On Linux the socket stays bound all the time, so that no other program gets the port of a dead node. Elsewhere a port
//! refuses by being closed, and accepts the requests that it should ignore.

use std::io;
use std::net::SocketAddr;

use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Registry, Token};
use rcsim::internal::ConnectOutcome;

/// A listening socket.
#[derive(Debug)]
pub(crate) struct Port {
    address: SocketAddr,
    token: Token,
    /// `None` while the port refuses by being closed.
    listener: Option<TcpListener>,
    outcome: ConnectOutcome,
    /// The system cannot ignore requests, although it should now.
    accepts_instead: bool,
    /// Whether `accept` may succeed. mio reports readiness only once (edge-triggered), so this stays set until
    /// `WouldBlock`.
    is_readable: bool,
}

impl Port {
    /// Begins to accept connections. The port must not be 0: Linux takes a port that it has chosen itself away from a
    /// socket that stops listening.
    pub(crate) fn open(address: SocketAddr, token: Token, registry: &Registry) -> io::Result<Port> {
        let listener = Some(listen(address, token, registry)?);
        let outcome = ConnectOutcome::Accepted;
        Ok(Port { address, token, listener, outcome, accepts_instead: false, is_readable: false })
    }

    pub(crate) fn number(&self) -> u16 {
        self.address.port()
    }

    /// Whether it accepts connections that should get no answer.
    pub(crate) fn accepts_instead(&self) -> bool {
        self.accepts_instead
    }

    /// Notes that a connection may be waiting.
    pub(crate) fn wake(&mut self) {
        self.is_readable = true;
    }

    /// Accepts the next waiting connection; `WouldBlock` if there is none. After any other error, the connections stay in
    /// the backlog.
    pub(crate) fn accept(&mut self) -> io::Result<TcpStream> {
        let is_open = self.is_readable && self.outcome != ConnectOutcome::Refused;
        let accepted = match &self.listener {
            Some(listener) if is_open => listener.accept(),
            _ => return Err(io::ErrorKind::WouldBlock.into()),
        };
        self.is_readable = !accepted.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock);
        accepted.map(|(socket, _)| socket)
    }

    /// Sets what happens to connection requests. If another program took a closed port, the next call tries again.
    pub(crate) fn set_outcome(&mut self, outcome: ConnectOutcome, registry: &Registry) {
        if outcome == self.outcome {
            return;
        }
        if self.listener.is_none() {
            self.listener = listen(self.address, self.token, registry).ok();
        }
        let Some(listener) = &self.listener else { return };
        let is_done = tell_kernel(listener, self.outcome, outcome).is_ok();
        self.accepts_instead = !is_done && outcome == ConnectOutcome::Unanswered;
        // A port that cannot be changed in place is closed, and opened again if need be.
        if is_done || self.accepts_instead {
            self.outcome = outcome;
        } else {
            (self.listener, self.outcome) = (None, ConnectOutcome::Refused);
        }
    }
}

fn listen(address: SocketAddr, token: Token, registry: &Registry) -> io::Result<TcpListener> {
    let mut listener = TcpListener::bind(address)?;
    registry.register(&mut listener, token, Interest::READABLE)?;
    Ok(listener)
}

#[cfg(target_os = "linux")]
fn tell_kernel(listener: &TcpListener, before: ConnectOutcome, outcome: ConnectOutcome) -> io::Result<()> {
    /// `ret #0` in classic BPF: keep no byte of any packet.
    const DROP_ALL: [socket2::SockFilter; 1] = [socket2::SockFilter::new(0x06, 0, 0, 0)];
    let socket = socket2::SockRef::from(listener);
    let filtered =
        if outcome == ConnectOutcome::Unanswered { socket.attach_filter(&DROP_ALL) } else { Ok(()) };
    if outcome == ConnectOutcome::Refused {
        socket.shutdown(std::net::Shutdown::Read)?;
        // With SO_REUSEADDR another socket could listen here. It is needed again to listen beside old connections.
        socket.set_reuse_address(false)?;
    } else if before == ConnectOutcome::Refused {
        socket.set_reuse_address(true)?;
        socket.listen(i32::MAX)?;
    }
    if before == ConnectOutcome::Unanswered {
        // It fails only if attaching has failed.
        _ = socket.detach_filter();
    }
    filtered
}

#[cfg(not(target_os = "linux"))]
fn tell_kernel(_: &TcpListener, _: ConnectOutcome, outcome: ConnectOutcome) -> io::Result<()> {
    if outcome == ConnectOutcome::Accepted { Ok(()) } else { Err(io::ErrorKind::Unsupported.into()) }
}
