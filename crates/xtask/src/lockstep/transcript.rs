//! The record of one real process: its turns, and the packets that it sent.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use rcsim_process_api::SocketId;
use rcsim_protocol::{Command, Offset, Reply, Slot};

/// Everything that the cluster protocol of one process got and did.
#[derive(Debug, Default)]
pub(super) struct Transcript {
    pub host_name: String,
    /// The lines of its configuration file and command line.
    pub configuration: String,
    /// The nodes.conf that it found.
    pub nodes_conf: Vec<u8>,
    /// The wall clock when it looked for that file, in Unix ms.
    pub booted_ms: i64,
    /// The first turn is its start. A turn that the end of the process cut short is left out.
    pub turns: Vec<Turn>,
    /// The packets on each bus link, in order.
    pub sent: BTreeMap<SocketId, Vec<SentPacket>>,
    /// The commands that [`Event::Command`] refers to.
    pub commands: Vec<ClientCommand>,
}

/// One iteration of the event loop.
#[derive(Debug, Default)]
pub(super) struct Turn {
    /// Each event with the wall clock, in Unix ms.
    pub events: Vec<(i64, Event)>,
    /// The readings of the wall clock, in Unix ms. There are several if the server was blocked, as by a fork or the disk.
    pub times_ms: Vec<i64>,
    /// The connections that the server opened.
    pub connects: Vec<(SocketId, SocketAddr)>,
    pub closes: Vec<SocketId>,
    /// The host names that it looked up.
    pub resolved: Vec<(String, Option<IpAddr>)>,
    pub saves: Vec<Save>,
    pub log: String,
    /// The state after the turn; `None` if the turn only served commands that do not concern the cluster.
    pub state: Option<State>,
}

impl Turn {
    /// The time at which the server last read its memory use in this turn, as its cron does.
    pub(super) fn tick_ms(&self) -> Option<i64> {
        self.events.iter().rfind(|(_, event)| matches!(event, Event::MemoryRead)).map(|(at_ms, _)| *at_ms)
    }
}

/// Something that the server took in.
#[derive(Debug)]
pub(super) enum Event {
    Accepted {
        socket: SocketId,
        remote: IpAddr,
        local: IpAddr,
    },
    Connected {
        socket: SocketId,
        local: IpAddr,
    },
    Lost(SocketId),
    Packet(SocketId, Vec<u8>),
    /// The server has read the command with this index in [`Transcript::commands`].
    Command(usize),
    /// The server has read another command, from a client or from its master.
    OtherCommand,
    /// The server has read a CLUSTER command from its master.
    MasterCommand(Command),
    /// See [`LoopStep::MemoryRead`](rcsim_process_api::LoopStep::MemoryRead).
    MemoryRead,
}

#[derive(Debug)]
pub(super) struct SentPacket {
    /// The index of the turn that wrote it.
    pub turn: usize,
    pub bytes: Vec<u8>,
}

/// A command that concerns the cluster protocol.
#[derive(Debug)]
pub(super) struct ClientCommand {
    pub command: Command,
    /// The reply, with the index of the turn that wrote it.
    pub reply: Option<(usize, Reply)>,
}

/// A write of nodes.conf.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Save {
    /// The wall clock when it began, in Unix ms.
    pub at_ms: i64,
    pub text: String,
    pub is_synced: bool,
}

/// The state of the server between two turns.
#[derive(Clone, Debug, Default)]
pub(super) struct State {
    /// The node table, in the format of nodes.conf.
    pub table: String,
    pub is_loading: bool,
    /// The host and the port from which it replicates.
    pub master: Option<(String, u16)>,
    /// The offset that it puts into its packets.
    pub offset: Offset,
    /// The seconds since it last heard its master.
    pub master_silence_s: i64,
    /// The number of keys in each slot that has any; `None` if the turn cannot have needed them.
    pub key_counts: Option<BTreeMap<Slot, usize>>,
}

impl State {
    /// The words of each line of the table.
    pub(super) fn rows(&self) -> impl Iterator<Item = Vec<&str>> {
        self.table.lines().map(|line| line.split(' ').collect())
    }
}
