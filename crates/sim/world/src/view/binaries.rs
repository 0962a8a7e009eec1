//! Read access to the server binaries of a run.

use rcsim_observe::Place;
use rcsim_observe::binaries::BinaryReport;
use rcsim_observe::binaries::Exchange;

use crate::host::Hosts;
use crate::io::{Io, host_of};
use crate::servers::{RunningBinary, ServerError, Transcript};

/// The server binaries of a run, as they are now.
#[derive(Clone, Copy, Debug)]
pub struct BinariesView<'a> {
    io: &'a Io,
    hosts: &'a Hosts,
}

impl<'a> BinariesView<'a> {
    pub(crate) fn new(io: &'a Io, hosts: &'a Hosts) -> BinariesView<'a> {
        BinariesView { io, hosts }
    }

    /// Whether a binary could not be simulated. The world continues without its process, so later results are void.
    pub fn has_failed(self) -> bool {
        self.io.binaries.has_failed()
    }

    /// Whether the model simulates a node while it has this version.
    pub fn is_simulated(self, node: &str, version: rcsim_protocol::Version) -> bool {
        self.io.binaries.servers().binary_for(node, version).is_none()
    }

    /// The first reason why a binary could not be simulated.
    pub fn error(self) -> Option<ServerError> {
        self.io.binaries.error(|| self.report())
    }

    /// The virtual time of [`BinariesView::error`], in ns.
    pub fn error_time_ns(self) -> Option<u64> {
        self.io.binaries.failure_time_ns()
    }

    /// The log of a node's binaries: all of it if the run keeps files, otherwise its end.
    pub fn log(self, place: Place) -> &'a [u8] {
        self.io.binaries.log(place)
    }

    /// The commands that binaries got from `command` entries, with their replies, in the order of sending.
    pub fn exchanges(self) -> &'a [Exchange] {
        self.io.binaries.exchanges()
    }

    /// The outputs of the servers, if the run keeps them.
    pub fn transcript(self) -> &'a Transcript {
        self.io.binaries.transcript()
    }

    /// The binaries that nodes have run so far, with notes and kept files.
    pub fn report(self) -> BinaryReport {
        self.io.binaries.report(|place| self.hosts[place].machine().read_all_files().into_iter().collect())
    }

    /// The processes of binaries that exist now.
    pub fn running(self) -> Vec<RunningBinary> {
        let describe = |place| {
            let path = self.io.binaries.binary_of(place)?.identity().path.clone();
            let process_id = self.hosts[place].real_process_id()?;
            Some(RunningBinary { node: self.io.directory.name(host_of(place)).to_owned(), path, process_id })
        };
        self.io.directory.places().filter_map(describe).collect()
    }
}
