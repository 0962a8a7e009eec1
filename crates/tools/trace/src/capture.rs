//! Packet captures for Wireshark, tcpdump and their like.
//!
//! The capture has each packet once, when its sender puts it on the wire, as if all hosts had recorded what they send.
//! Time 0 of the run is 1970-01-01 00:00:00 UTC.
//!
//! | Module | Contents |
//! |---|---|
//! | `tcp` | the packets of a TCP connection, from what its ends do |
//! | `file` | both file formats |

mod file;
mod tcp;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::net::IpAddr;

use rcsim_observe::{DetailKinds, Details, Observer, Summary, WireAction, WorldView};

use self::file::CaptureFile;
use self::tcp::TcpConnections;
use crate::{Secrets, TraceFile, TraceFormat};
pub(crate) use file::format_of_own_file;

/// A packet capture that is written while a run goes on.
pub struct PacketCapture<W: Write> {
    sink: Option<W>,
    format: TraceFormat,
    file: Option<CaptureFile<W>>,
    connections: TcpConnections,
    secrets: Secrets,
    error: Option<io::Error>,
}

impl<W: Write> PacketCapture<W> {
    /// A capture in this format; pcapng if it is none of packet captures.
    pub fn new(sink: W, format: TraceFormat, secrets: Secrets) -> PacketCapture<W> {
        PacketCapture {
            sink: Some(sink),
            format,
            file: None,
            connections: TcpConnections::default(),
            secrets,
            error: None,
        }
    }

    /// Writes with a function, unless there was an error.
    fn write(
        &mut self,
        hosts: &dyn Fn() -> Vec<(IpAddr, String)>,
        write: impl FnOnce(&mut TcpConnections, &mut CaptureFile<W>) -> io::Result<()>,
    ) {
        if self.error.is_some() {
            return;
        }
        let begun = match self.sink.take() {
            Some(sink) => {
                CaptureFile::begin(sink, self.format, &names(hosts())).map(|file| self.file = Some(file))
            }
            None => Ok(()),
        };
        let written = begun.and_then(|()| match &mut self.file {
            Some(file) => write(&mut self.connections, file),
            None => Ok(()),
        });
        self.error = written.err();
    }
}

/// The names by address. Nodes on one machine share an address.
fn names(hosts: Vec<(IpAddr, String)>) -> BTreeMap<IpAddr, Vec<String>> {
    let mut names = BTreeMap::<IpAddr, Vec<String>>::new();
    for (address, name) in hosts {
        names.entry(address).or_default().push(name);
    }
    names
}

impl<W: Write> Observer for PacketCapture<W> {
    fn details(&self) -> DetailKinds {
        DetailKinds { wire: true, ..DetailKinds::default() }
    }

    fn observe_details(&mut self, details: &Details, view: &dyn WorldView) {
        if details.wire.is_empty() {
            return;
        }
        // Before a message is split into packets with checksums.
        let mut events = Cow::Borrowed(&details.wire[..]);
        if !self.secrets.is_empty() {
            for event in events.to_mut() {
                if let WireAction::Send(message) = &mut event.action {
                    self.secrets.hide(message);
                }
            }
        }
        self.write(&|| view.host_addresses(), |connections, file| {
            events.iter().try_for_each(|event| connections.take(event, &mut |packet| file.packet(packet)))
        });
    }
}

impl<W: Write> TraceFile for PacketCapture<W> {
    fn has_failed(&self) -> bool {
        self.error.is_some()
    }

    fn finish(&mut self, summary: &Summary) -> io::Result<()> {
        // Without any packet the file still needs its header.
        self.write(&Vec::new, |connections, file| {
            connections.acknowledge_until(summary.sim_ns, &mut |packet| file.packet(packet))?;
            file.flush()
        });
        self.error.take().map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests;
