//! What happens to new connections when the process has no file descriptor left.
//!
//! They would wait in the kernel's backlog for ever. So a few descriptors are kept in reserve: to refuse clients as a
//! full server does, and to admit orders.

use std::io::{self, Write};

use mio::Registry;
use mio::net::TcpStream;

use crate::port::Port;

const RESERVED: usize = 4;
/// ENFILE and EMFILE, which have these numbers on every Unix, and no `ErrorKind`.
const SHORTAGES: [i32; 2] = [23, 24];
const REFUSAL: &[u8] = b"-ERR max number of clients reached\r\n";

#[derive(Debug, Default)]
pub(crate) struct Descriptors {
    /// Each holds one descriptor.
    reserve: Vec<Registry>,
    has_run_out: bool,
}

impl Descriptors {
    /// Whether a connection has been refused since the last reset.
    pub(crate) fn has_run_out(&self) -> bool {
        self.has_run_out
    }

    /// The next waiting connection for which there is room. Those before it are refused.
    pub(crate) fn accept(
        &mut self,
        port: &mut Port,
        is_for_orders: bool,
        registry: &Registry,
    ) -> Option<TcpStream> {
        loop {
            let lacking = RESERVED - self.reserve.len();
            self.reserve.extend((0..lacking).map_while(|_| registry.try_clone().ok()));
            match port.accept() {
                Err(error) if is_shortage(&error) => drop(self.reserve.pop()?),
                accepted => return accepted.ok(),
            }
            let mut socket = port.accept().ok()?;
            if is_for_orders && !self.reserve.is_empty() {
                return Some(socket);
            }
            self.has_run_out = true;
            // The client may have gone already.
            let _ = socket.write_all(REFUSAL);
        }
    }
}

pub(crate) fn is_shortage(error: &io::Error) -> bool {
    cfg!(unix) && error.raw_os_error().is_some_and(|code| SHORTAGES.contains(&code))
}
