//! The interface between a host and its server process.
//!
//! The interface is at the level of an operating system: a process gets network input, wakeups and signals, and uses
//! the network, the disk and the clock through its [`HostContext`]. The event loop is the process's own business.

use rcsim_devices::{ConnId, Delivery, End, FsyncOp, Label};
use rcsim_engine::{Nanos, Span};
use rcsim_node::ConnectionId;
use rcsim_observe::{NodeView, StoredValue};
use rcsim_protocol::Command;
use rcsim_scenario::Session;

#[cfg(feature = "binaries")]
use super::HostedBinary;
use super::ModelProcess;
use super::context::HostContext;
use crate::event::Wakeup;
use crate::payload::Payload;

/// A Redis or Valkey server process, as its host sees it.
///
/// A process ends itself with [`HostContext::kill_process`]; the host drops it when the current call returns.
pub(super) trait ServerProcess {
    /// Handles network input: a message, or a connection that was opened or closed. A paused process only queues it.
    fn receive(&mut self, delivery: Delivery<Payload>, cx: &mut HostContext<'_>);

    /// A fast path of [`ServerProcess::receive`] for a message on an open connection. The result must be the same.
    fn receive_message(&mut self, socket: Socket, payload: Payload, cx: &mut HostContext<'_>);

    /// Handles a wakeup that the process scheduled with [`HostContext::wake_after`].
    fn wake(&mut self, wakeup: Wakeup, cx: &mut HostContext<'_>);

    /// Handles SIGCONT: the process catches up on everything that became due while it was paused.
    fn resume(&mut self, cx: &mut HostContext<'_>);

    /// Handles SIGTERM: the process begins to shut down.
    fn terminate(&mut self, cx: &mut HostContext<'_>);

    /// Sends SIGKILL to the process's forked child. Returns whether it had one.
    fn kill_child(&mut self, cx: &mut HostContext<'_>) -> bool;

    /// Continues disk requests after a disk fault has ended. `fsyncs` has the completion time of each stalled fsync.
    fn resume_disk_requests(&mut self, fsyncs: &[(FsyncOp, Nanos)], cx: &mut HostContext<'_>);

    /// Runs commands on a new connection that bypasses the network. The process replies with [`HostContext::answer_console`].
    fn run_console_commands(
        &mut self,
        connection: ConnectionId,
        commands: Vec<Command>,
        cx: &mut HostContext<'_>,
    );

    /// Writes commands to the console connection of this name, or closes it if there are none. If it is not open, it is
    /// opened with the ID `unused`. Its replies are dropped.
    fn write_to_session(
        &mut self,
        session: &Session,
        unused: ConnectionId,
        commands: Vec<Command>,
        cx: &mut HostContext<'_>,
    );

    /// The node's view of the cluster, for checkers and reports. `None` while a binary has no node table yet.
    fn node_view(&self) -> Option<&dyn NodeView>;

    /// The value of a key in the node's memory.
    fn stored_value(&self, key: &[u8]) -> Option<StoredValue>;

    /// The time since which the process has been blocked or busy; `None` if it can take input.
    fn blocked_since(&self) -> Option<Nanos>;

    /// The number of bytes that have arrived on a connection and that the process has not read.
    fn unread_bytes(&self, conn: ConnId) -> u64;

    /// Moves all stored times back by `by`, because virtual time is moved back. The server must not notice.
    fn shift_time_back(&mut self, by: Span);
}

/// The server process of a host. Frequent inputs match on the variant, which is cheaper than a call through the trait.
#[derive(Clone, Debug, Default)]
pub(super) enum HostProcess {
    Model(Box<ModelProcess>),
    #[cfg(feature = "binaries")]
    Binary(Box<HostedBinary>),
    #[default]
    None,
}

impl HostProcess {
    #[inline]
    pub(super) fn get(&self) -> Option<&dyn ServerProcess> {
        match self {
            HostProcess::Model(model) => Some(&**model),
            #[cfg(feature = "binaries")]
            HostProcess::Binary(binary) => Some(&**binary),
            HostProcess::None => None,
        }
    }

    #[inline]
    pub(super) fn get_mut(&mut self) -> Option<&mut dyn ServerProcess> {
        match self {
            HostProcess::Model(model) => Some(&mut **model),
            #[cfg(feature = "binaries")]
            HostProcess::Binary(binary) => Some(&mut **binary),
            HostProcess::None => None,
        }
    }

    #[inline]
    pub(super) fn node_view(&self) -> Option<&dyn NodeView> {
        match self {
            HostProcess::Model(model) => model.node_view(),
            #[cfg(feature = "binaries")]
            HostProcess::Binary(binary) => binary.node_view(),
            HostProcess::None => None,
        }
    }
}

/// One end of a connection, with the label that the end had when some input arrived on it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Socket {
    pub(crate) conn: ConnId,
    pub(crate) end: End,
    pub(crate) label: Label,
}
