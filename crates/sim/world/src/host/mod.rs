//! The hosts of the nodes. Each host is a machine (disk, clock, power) and at most one server process.
//!
//! | Module | Contents |
//! |---|---|
//! | `machine` | the devices of a host, and the state that outlives a process |
//! | `config_volume` | the storage of a binary's redis.conf |
//! | `nodes_conf` | the storage of a simulated node's nodes.conf |
//! | `process` | [`ServerProcess`], the interface between a host and its process |
//! | `context` | [`HostContext`], everything that a process may use |
//! | `handle` | [`HostHandle`], everything that the rest of the world may do to a host |
//! | `console` | commands that the timeline sends to a process directly |
//! | `model` | the process that runs the simulated node: event loop, sockets, timer, disk requests |
//! | `binary` | the process that runs a real server binary |
//! | `block_causes` | what blocked a process |
//! | `loads` | the periods in which a process loaded its data |
//! | `long_blocks` | the periods in which a process was blocked for long |
//! | `refusal_log` | the periods in which a master would have refused reads or writes |
//! | `costs` | the virtual time that the work of either process takes |
//! | `prefetch` | CPU prefetching for large clusters |

#[cfg(feature = "binaries")]
mod binary;
mod block_causes;
mod config_volume;
mod console;
mod context;
mod costs;
mod handle;
mod loads;
mod long_blocks;
mod machine;
mod model;
mod nodes_conf;
mod prefetch;
mod process;
mod refusal_log;

use std::ops::{Index, IndexMut};

use rcsim_devices::{ConnId, HostIx};
use rcsim_engine::{Nanos, Span};
use rcsim_observe::circumstances::Block;
use rcsim_observe::impact::Refusals;
use rcsim_observe::{NodeView, Place, Process, StoredValue};

use crate::event::Schedule;
use crate::io::Io;
#[cfg(feature = "binaries")]
use binary::HostedBinary;
pub(crate) use console::login;
use context::HostContext;
pub(crate) use context::{EventListener, record_event};
pub(crate) use handle::HostHandle;
pub use machine::DiskTrap;
pub(crate) use machine::Machine;
pub(crate) use model::{INITIAL_OFFSET, ModelProcess};
pub(crate) use nodes_conf::NodesConf;
pub(crate) use process::Socket;
use process::{HostProcess, ServerProcess};

/// The hosts of all simulated nodes, indexed by `Place`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Hosts {
    hosts: Vec<Host>,
}

/// A machine and its server process. The fields that every input reads come first.
#[derive(Clone, Debug)]
#[repr(C, align(64))]
pub(crate) struct Host {
    process: HostProcess,
    machine: Machine,
}

/// The state of a host's process, and a read-only view of its node.
#[derive(Clone, Copy)]
pub(crate) struct HostStatus<'a> {
    pub(crate) process: Process,
    pub(crate) node: Option<&'a dyn NodeView>,
}

/// A read-only view of all hosts that can be built even while one host is mutably borrowed.
#[derive(Clone, Copy)]
pub(crate) struct HostList<'a> {
    before: &'a [Host],
    borrowed: Option<HostStatus<'a>>,
    after: &'a [Host],
}

impl Hosts {
    pub(crate) fn add(&mut self, machine: Machine) {
        self.hosts.push(Host { process: HostProcess::None, machine });
    }

    /// Borrows one host, together with everything that its process may use.
    #[inline(always)]
    pub(crate) fn borrow_host<'a>(
        &'a mut self,
        place: Place,
        io: &'a mut Io,
        listener: &'a mut dyn EventListener,
        schedule: &'a mut Schedule,
    ) -> HostHandle<'a> {
        let (before, rest) = self.hosts.split_at_mut(place.index());
        let (Host { process, machine }, after) = rest.split_first_mut().expect("every place has a host");
        HostHandle::new(process, HostContext { machine, io, schedule, before, after, listener })
    }

    pub(crate) fn as_read_only_list(&self) -> HostList<'_> {
        HostList { before: &self.hosts, borrowed: None, after: &[] }
    }

    /// Moves all times that the hosts and their processes store back by `by`, because virtual time is moved back.
    pub(crate) fn shift_time_back(&mut self, by: Span) {
        for Host { process, machine } in &mut self.hosts {
            machine.shift_time_back(by);
            process.get_mut().into_iter().for_each(|process| process.shift_time_back(by));
        }
    }

    /// Notes what the simulated nodes refuse at time 0. Call it when the cluster has been set up.
    pub(crate) fn note_initial_refusals(&mut self) {
        for Host { process, machine } in &mut self.hosts {
            if let HostProcess::Model(model) = process {
                model.note_initial_refusals(machine);
            }
        }
    }

    /// Whether snapshots sent by this node have compressed strings; true if there is no such node or it is down.
    pub(crate) fn compresses_snapshots(&self, sender: Option<Place>) -> bool {
        sender.is_none_or(|place| self[place].compresses_snapshots())
    }
}

impl Index<Place> for Hosts {
    type Output = Host;

    #[inline]
    fn index(&self, place: Place) -> &Host {
        &self.hosts[place.index()]
    }
}

impl IndexMut<Place> for Hosts {
    #[inline]
    fn index_mut(&mut self, place: Place) -> &mut Host {
        &mut self.hosts[place.index()]
    }
}

impl Host {
    #[inline]
    pub(crate) fn machine(&self) -> &Machine {
        &self.machine
    }

    pub(crate) fn machine_mut(&mut self) -> &mut Machine {
        &mut self.machine
    }

    /// A read-only view of the node; `None` while the host has no process, or its binary has no node table yet.
    #[inline]
    pub(crate) fn node(&self) -> Option<&dyn NodeView> {
        self.process.node_view()
    }

    /// The value of a key in the node's memory; `None` if the key or the process does not exist.
    pub(crate) fn stored_value(&self, key: &[u8]) -> Option<StoredValue> {
        self.process.get()?.stored_value(key)
    }

    /// The bytes that have arrived on a connection and that the process has not read.
    pub(crate) fn unread_bytes(&self, conn: ConnId) -> u64 {
        self.process.get().map_or(0, |process| process.unread_bytes(conn))
    }

    /// The time at which the process last stopped being stalled, for example by a slow disk; `now` if it still is.
    pub(crate) fn stalled_until(&self, now: Nanos) -> Nanos {
        self.machine.stalled_until(self.process.get().and_then(|process| process.blocked_since()), now)
    }

    /// Whether the process is stalled now.
    pub(crate) fn is_stalled(&self, now: Nanos) -> bool {
        let blocked_since = self.process.get().and_then(|process| process.blocked_since());
        blocked_since
            .is_some_and(|since| since < now && self.machine.stalled_until(blocked_since, now) == now)
    }

    /// The blocks that clients could notice, with their causes.
    pub(crate) fn blocks(&self, now: Nanos) -> Vec<Block> {
        self.machine
            .long_blocks
            .with_causes(self.process.get().and_then(|process| process.blocked_since()), now)
    }

    /// The periods in which a process loaded its data, in ns.
    pub(crate) fn loads(&self, now: Nanos) -> Vec<std::ops::Range<u64>> {
        self.machine.loads.until(now)
    }

    /// The periods of at least a second in which a process was blocked, in ns.
    pub(crate) fn long_blocks(&self, now: Nanos) -> Vec<std::ops::Range<u64>> {
        self.machine.long_blocks.until(self.process.get().and_then(|process| process.blocked_since()), now)
    }

    /// The process as a simulated node, for two features that only simulated nodes have: starting in a ready-made
    /// cluster, and talking to real sockets.
    pub(crate) fn model_process(&self) -> Option<&ModelProcess> {
        if let HostProcess::Model(model) = &self.process { Some(model) } else { None }
    }

    /// Mutable access to the process as a simulated node, for the initial setup and for real sockets.
    pub(crate) fn model_process_mut(&mut self) -> Option<&mut ModelProcess> {
        if let HostProcess::Model(model) = &mut self.process { Some(model) } else { None }
    }

    /// The changes in what the node would refuse as a master, each with its time in ns.
    pub(crate) fn refusals(&self) -> &[(u64, Refusals)] {
        self.machine.refusals.changes()
    }

    /// The real process ID of the host's binary; `None` if the host runs the model or has no process.
    pub(crate) fn real_process_id(&self) -> Option<u32> {
        match &self.process {
            #[cfg(feature = "binaries")]
            HostProcess::Binary(binary) => Some(binary.real_process_id()),
            _ => None,
        }
    }

    fn compresses_snapshots(&self) -> bool {
        self.model_process().is_none_or(|model| model.settings().rdbcompression)
    }

    fn status(&self) -> HostStatus<'_> {
        HostStatus { process: self.machine.process_state(), node: self.node() }
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self, io: &Io) -> usize {
        match &self.process {
            HostProcess::Model(model) => model.assert_bookkeeping(&io.registry),
            #[cfg(feature = "binaries")]
            HostProcess::Binary(binary) => binary.assert_bookkeeping(),
            HostProcess::None => 0,
        }
    }
}

impl<'a> HostList<'a> {
    /// The status of a node's host; `None` for the hosts of clients, terminals and real servers.
    pub(crate) fn get(self, host: HostIx) -> Option<HostStatus<'a>> {
        match (host.0 as usize).checked_sub(self.before.len()) {
            None => Some(self.before[host.0 as usize].status()),
            Some(0) => self.borrowed,
            Some(distance) => self.after.get(distance - 1).map(Host::status),
        }
    }

    /// The hosts whose process is running and not paused, each with its node, in ascending order.
    pub(crate) fn running_nodes(self) -> impl Iterator<Item = (HostIx, &'a dyn NodeView)> {
        let all = (0..).map(HostIx).map_while(move |host| Some((host, self.get(host)?)));
        let running = all.filter(|(_, it)| it.process == Process::Running);
        running.filter_map(|(host, it)| Some((host, it.node?)))
    }
}
