//! The events in the engine's queue.

use rcsim_devices::{ConnId, HostIx, NetworkEvent};
use rcsim_engine::{Nanos, Span};
use rcsim_node::{ConnectionId, Work};
use rcsim_observe::Place;
use rcsim_process_api::{RequestId, SocketId};

use crate::payload::Payload;

/// The event queue of a world, with the virtual time and the run's fingerprint.
pub(crate) type Schedule = rcsim_engine::Schedule<WorldEvent>;

/// Index of a client in the scenario's list of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientIx(pub(crate) u32);

/// Index of a terminal, in the order in which the terminals were created.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TerminalIx(pub(crate) u32);

/// An event that is due at a point of virtual time.
#[derive(Clone, Debug)]
pub enum WorldEvent {
    /// Network traffic: a delivery, or an event internal to the network.
    Network(NetworkEvent<Payload>),
    /// A wakeup that a server process scheduled for itself.
    Process {
        /// The host of the process.
        place: Place,
        /// Counts the processes of the host; wakeups of earlier processes are ignored.
        incarnation: u32,
        /// The reason for the wakeup.
        wakeup: Wakeup,
    },
    /// A starting server process has read its configuration and boots now.
    Boot {
        /// The host of the process.
        place: Place,
        /// Counts the processes of the host; a process that was killed while starting does not boot.
        incarnation: u32,
    },
    /// A client starts, or its timer is due.
    Client(ClientIx),
    /// The timer of a program, such as redis-cli, is due.
    Program {
        /// The terminal that runs the program.
        terminal: TerminalIx,
        /// Counts the programs of the terminal; timers of earlier programs are ignored.
        incarnation: u32,
    },
    /// A timer of an application's host is due.
    Application {
        /// The host.
        terminal: TerminalIx,
        /// The timer.
        timer: ApplicationTimer,
    },
    /// A timeline entry is executed.
    ExecuteEntry {
        /// Index of the entry in the timeline.
        entry: u32,
        /// The host on which the triggering event happened; scenarios refer to this host as `it`.
        trigger_host: Option<HostIx>,
        /// The number of earlier executions of a repeating (`every`) entry.
        round: u32,
    },
    /// A waiting timeline entry checks its condition and its timeout.
    PollEntry {
        /// Index of the entry in the timeline.
        entry: u32,
    },
    /// The commands that were held back on a connection may continue.
    PassCommands(ConnId),
    /// A fault in several steps looks whether it can take the next.
    Procedure {
        /// Index of its entry in the timeline.
        entry: u32,
    },
    /// A fault with a fixed duration ends.
    EndFault {
        /// Index of the fault in the list of started faults.
        fault: u32,
    },
    /// The processes of a `stop` entry have exited, so the requests that it has held back continue.
    ReleaseRequests {
        /// Index of the entry in the timeline.
        entry: u32,
    },
    /// The liveness probe of a node takes its next step.
    Probe {
        /// The node.
        place: Place,
        /// The step.
        step: ProbeStep,
    },
    /// The restart policy of a node takes its next step.
    Restart {
        /// The node.
        place: Place,
        /// The step.
        step: RestartStep,
    },
    /// The orders that controllers have just given are carried out.
    Orders,
    /// The zones are compared with the roles of the nodes.
    CheckZones,
}

/// A timer of an application's host.
#[derive(Clone, Copy, Debug)]
pub enum ApplicationTimer {
    /// A slow application reads its input.
    Turn,
    /// The connection with this number times out, unless it is established.
    Connect(u32),
    /// The connection with this number looks how many of its bytes are acknowledged.
    Acknowledge(u32),
    /// The node learns how many bytes wait for room in the connection with this number.
    OutputBuffer(u32),
}

/// A step of a restart policy.
#[derive(Clone, Copy, Debug)]
pub enum RestartStep {
    /// The process has just ended.
    Decide {
        /// Whether it ended in another way than by a normal shutdown.
        has_failed: bool,
    },
    /// Starts a new process.
    Start {
        /// Counts the processes of the host; nothing is started if another one has run meanwhile.
        incarnation: u32,
    },
}

/// A step of a liveness probe.
#[derive(Clone, Copy, Debug)]
pub enum ProbeStep {
    /// Sends the probe's command.
    Ask,
    /// The time for the reply is over.
    Judge,
    /// The process has got SIGTERM.
    AwaitExit {
        /// The end of its grace period.
        kill_at: Nanos,
    },
    /// Starts a new process.
    Start {
        /// Counts the processes of the host; nothing is started if another one has run meanwhile.
        incarnation: u32,
    },
}

/// The reason why a server process is woken up.
#[derive(Clone, Copy, Debug)]
pub enum Wakeup {
    /// The periodic timer (serverCron) is due.
    Cron,
    /// The process is no longer blocked. The number identifies the wait, so that outdated wakeups are ignored.
    Unblock(u32),
    /// The background disk request with this number can take its next step.
    DiskTask(u32),
    /// Time-consuming work of the process or of its forked child has finished.
    Work(FinishedWork),
    /// A wakeup of a server binary; all other wakeups belong to the model.
    Binary(BinaryWakeup),
}

/// The reason why the process of a server binary is woken up.
#[derive(Clone, Copy, Debug)]
pub enum BinaryWakeup {
    /// A timeout of the server may have expired.
    Timer,
    /// This fork has completed.
    Forked(RequestId),
    /// This file request can take its next step.
    Disk(RequestId),
    /// The full send buffer of this connection may have room again.
    SendBuffer(SocketId),
}

/// Work of a server process that took virtual time and has now finished.
#[derive(Clone, Copy, Debug)]
pub enum FinishedWork {
    /// The forked child with this number has produced a part of a snapshot.
    Child(u32, Work),
    /// Background writes have piled up since this virtual time, in ns.
    BulkWrites(u64),
    /// The child of a diskless sync was killed.
    ChildKilled,
    /// The process has loaded a data set; the number identifies the load.
    Load(u32),
    /// The process has loaded a part that took this long, and so many whole parts remain.
    LoadedPart(Span, u64),
    /// The full send buffer of a replica's connection may have room again.
    Socket(ConnectionId),
    /// A time slice of a long Lua script has passed, during which the node answered BUSY.
    Script,
}

impl From<NetworkEvent<Payload>> for WorldEvent {
    fn from(network_event: NetworkEvent<Payload>) -> WorldEvent {
        WorldEvent::Network(network_event)
    }
}
