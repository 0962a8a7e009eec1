//! The server process that runs a simulated [`Node`]: it models the event loop and the system calls around the node.
//!
//! A *turn* is one iteration of the event loop. A *hold* is a period in which the process takes no input, because it is
//! blocked (on the disk, a fork or MIGRATE) or still busy with a turn; input waits in its inbox meanwhile.
//!
//! | Module | Contents |
//! |---|---|
//! | `boot` | creates the process |
//! | `input`, `effects` | converts network input to inputs of the node; applies the node's effects |
//! | `turn`, `holds`, `timer` | the event loop; blocking and continuing it; serverCron |
//! | `bulk` | the time and the background writes of data of real size |
//! | `sockets`, `dials`, `link_queues` | the socket table; opening bus links; the messages that wait on them |
//! | `differences` | notes the known differences from real servers that a run touches |
//! | `disk_work`, `work` | disk requests; forks, snapshots and loading |
//! | `exchange`, `slot_connections` | the connections of MIGRATE and of atomic slot migrations |
//! | `long_scripts` | Lua scripts that block the process |

mod boot;
mod bulk;
mod dials;
mod differences;
mod disk_work;
mod effects;
mod exchange;
mod holds;
mod input;
mod link_queues;
mod long_scripts;
mod slot_connections;
mod sockets;
mod timer;
mod turn;
mod work;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use litemap::LiteMap;
use rcsim_devices::{ConnId, Delivery, FsyncOp, What};
use rcsim_engine::{Nanos, Span};
use rcsim_node::replication::BulkPiece;
use rcsim_node::{ClientInput, ConnectionId, Context, Files, LinkId, Node, prefetch_fields};
use rcsim_observe::{AofComparison, Event, NodeView, StoredValue};
use rcsim_protocol::bus::Message;
use rcsim_protocol::{Command, Registry, Settings};
use rcsim_scenario::Session;

use super::machine::Machine;
use super::{HostContext, ServerProcess, Socket};
use crate::event::{FinishedWork, Wakeup};
use crate::io::SocketUse;
use crate::payload::Payload;
pub(crate) use boot::INITIAL_OFFSET;
use disk_work::DiskTask;
use holds::Hold;
use link_queues::LinkQueues;
use sockets::Sockets;
use turn::EventLoop;

/// A simulated node with its event loop, and the state that the kernel keeps for its process.
///
/// Every message reads the fields from `sockets` to the start of `node`; they are adjacent to be prefetched together.
#[derive(Clone, Debug)]
#[repr(C)]
pub(crate) struct ModelProcess {
    /// Network input that has arrived and that the process has not read yet.
    inbox: VecDeque<InboxItem>,
    /// Input from the host's console that the process has not read yet.
    console_input: VecDeque<(ConnectionId, ClientInput)>,
    sockets: Sockets,
    event_loop: EventLoop,
    link_queues: LinkQueues,
    hold: Hold,
    /// Input that is postponed: new cluster bus connections while the node loads its data (BT-3), and input that must
    /// wait for a Lua script to end (CM-39).
    backlog: VecDeque<InboxItem>,
    node: Node,
    /// The bus port that the process opened at its start; CONFIG REWRITE may since have saved another one.
    bus_port: u16,
    /// The console connections that stay open, each with its name.
    sessions: Vec<(ConnectionId, String)>,
    blocked_at: Nanos,
    /// Counts the times that the process was blocked, so that an outdated wakeup does not unblock it.
    block_number: u32,
    /// Whether serverCron became due while the process was blocked or paused.
    is_cron_due: bool,
    /// Whether the blocking call returned while the process was paused; the process continues on SIGCONT.
    unblock_due_while_paused: bool,
    /// Work that finished while the process was busy with an iteration of its event loop.
    unnoticed_work: Vec<FinishedWork>,
    /// The disk requests of background threads and forked children, by task number.
    disk_tasks: LiteMap<u32, DiskTask>,
    last_disk_task: u32,
    /// The background disk requests that became due while the process was paused.
    due_disk_tasks: Vec<u32>,
    /// Messages that wait for their link to connect (LK-4).
    unsent_messages: BTreeMap<LinkId, Vec<Arc<Message>>>,
}

/// Network input that the process has not read yet.
#[derive(Clone, Debug)]
struct InboxItem {
    socket: Socket,
    what: What<Payload>,
}

impl ServerProcess for ModelProcess {
    #[inline(never)]
    fn receive(&mut self, delivery: Delivery<Payload>, cx: &mut HostContext<'_>) {
        let Delivery { conn, end, label, what, .. } = delivery;
        self.read_or_queue_input(Socket { conn, end, label }, what, cx);
    }

    #[inline(always)]
    fn receive_message(&mut self, socket: Socket, payload: Payload, cx: &mut HostContext<'_>) {
        // The three most frequent kinds of message go straight to the node if the process is idle.
        match (SocketUse::from_label(socket.label), payload) {
            (Some(SocketUse::Link(link)), Payload::Bus(message))
                if self.is_idle(cx) && cx.io.journal.messages.is_none() =>
            {
                self.run_loop_iteration_for_input(cx, |node, out| node.handle_message(link, message, out));
            }
            (Some(SocketUse::Client(client)), Payload::Command(command)) if self.is_idle(cx) => {
                self.run_loop_iteration_for_input(cx, |node, out| node.handle_command(client, command, out));
            }
            (Some(SocketUse::Master), Payload::Feed(feed))
                if self.is_idle(cx) && !self.runs_long_script() =>
            {
                self.run_loop_iteration_for_input(cx, |node, out| node.handle_replication_feed(feed, out));
            }
            (_, payload) => self.read_or_queue_input(socket, What::Message(payload), cx),
        }
    }

    #[inline(always)]
    fn wake(&mut self, wakeup: Wakeup, cx: &mut HostContext<'_>) {
        match wakeup {
            Wakeup::Cron => self.on_cron_due(cx),
            Wakeup::Unblock(number) => self.on_unblock_due(number, cx),
            Wakeup::DiskTask(number) => self.advance_background_disk_task(number, cx),
            Wakeup::Work(work) => self.on_work_finished(work, cx),
            Wakeup::Binary(_) => unreachable!("the model never schedules a wakeup of a binary"),
        }
    }

    fn resume(&mut self, cx: &mut HostContext<'_>) {
        self.continue_after_pause(cx);
    }

    fn terminate(&mut self, _: &mut HostContext<'_>) {
        self.node.terminate();
    }

    fn kill_child(&mut self, cx: &mut HostContext<'_>) -> bool {
        let is_streaming = self.node.has_streaming_child();
        if is_streaming {
            self.on_work_finished(FinishedWork::ChildKilled, cx);
        }
        is_streaming || self.fail_disk_task_of_child(cx)
    }

    fn resume_disk_requests(&mut self, fsyncs: &[(FsyncOp, Nanos)], cx: &mut HostContext<'_>) {
        self.reschedule_stalled_disk_tasks(fsyncs, cx);
    }

    fn run_console_commands(
        &mut self,
        connection: ConnectionId,
        commands: Vec<Command>,
        cx: &mut HostContext<'_>,
    ) {
        let remote = (std::net::Ipv4Addr::LOCALHOST, 0).into();
        let inputs = [ClientInput::Opened { remote }]
            .into_iter()
            .chain(commands.into_iter().map(ClientInput::Command));
        self.console_input.extend(inputs.map(|input| (connection, input)));
        self.read_console_input(cx);
    }

    fn write_to_session(
        &mut self,
        session: &Session,
        unused: ConnectionId,
        commands: Vec<Command>,
        cx: &mut HostContext<'_>,
    ) {
        match self.sessions.iter().find(|(_, other)| *other == session.name).map(|(open, _)| *open) {
            None if commands.is_empty() => {}
            None => {
                self.sessions.push((unused, session.name.clone()));
                return self.run_console_commands(unused, commands, cx);
            }
            Some(open) if commands.is_empty() => {
                self.sessions.retain(|(other, _)| *other != open);
                self.console_input.push_back((open, ClientInput::Closed));
            }
            Some(open) => {
                self.console_input.extend(commands.into_iter().map(|it| (open, ClientInput::Command(it))))
            }
        }
        self.read_console_input(cx);
    }

    #[inline]
    fn node_view(&self) -> Option<&dyn NodeView> {
        Some(self.node.observed())
    }

    fn stored_value(&self, key: &[u8]) -> Option<StoredValue> {
        self.node.observed().stored_value(key)
    }

    fn blocked_since(&self) -> Option<Nanos> {
        (!matches!(self.hold, Hold::None)).then_some(self.blocked_at)
    }

    fn unread_bytes(&self, conn: ConnId) -> u64 {
        let bytes = |item: &InboxItem| match &item.what {
            What::Message(payload) if item.socket.conn == conn => u64::from(payload.len()),
            _ => 0,
        };
        self.inbox.iter().map(bytes).sum()
    }

    fn shift_time_back(&mut self, by: Span) {
        self.blocked_at = self.blocked_at - by;
        self.event_loop.shift_time_back(by);
        self.shift_disk_tasks_back(by);
    }
}

impl ModelProcess {
    /// The state of a key, even if it has expired.
    pub(crate) fn key_state(&self, database: u32, key: &[u8]) -> Option<rcsim_observe::KeyState> {
        self.node.observed().key_state(database, key)
    }

    /// The state of a key for which the node is blocked in MIGRATE.
    pub(crate) fn key_in_migrate(&self, key: &[u8]) -> Option<rcsim_observe::KeyState> {
        self.node.observed().key_in_migrate(key)
    }

    /// See [`WorldView::compare_with_aof`](rcsim_observe::WorldView::compare_with_aof).
    pub(crate) fn compare_with_aof(&self, read_files: &dyn Fn() -> Files) -> Option<AofComparison> {
        self.node.observed().compare_with_aof(read_files)
    }

    /// The size of the node's data in bytes, and whether the node is a replica.
    pub(crate) fn data_size(&self) -> (u64, bool) {
        self.node.observed().data_size()
    }

    /// Calls the node, lending it the wall clock time, its random numbers and the buffer for its effects.
    #[inline(always)]
    fn call_node(node: &mut Node, cx: &mut HostContext<'_>, call: impl FnOnce(&mut Node, &mut Context<'_>)) {
        let now_ms = cx.machine.clock.wall_ms(cx.now());
        if let Some(unix_ms) = cx.io.key_clock_of_host(now_ms, cx.now()) {
            node.set_key_clock(unix_ms);
        }
        let registry = &mut cx.io.registry;
        let effects = &mut cx.io.effects;
        let mut context = Context::new(now_ms, registry, &mut cx.machine.random, effects);
        context.hooks = cx.io.scenario.election_hooks.as_ref();
        context.snapshot_piece = cx.io.snapshot_piece;
        call(node, &mut context);
        Self::note_refusals(node, cx.machine, cx.schedule.now());
    }

    #[inline(always)]
    fn note_refusals(node: &mut Node, machine: &mut Machine, now: Nanos) {
        if let Some(refusals) = node.refusals_if_changed() {
            machine.refusals.note(refusals, now);
        }
    }

    /// Notes what a node refuses that was set up without any input.
    pub(super) fn note_initial_refusals(&mut self, machine: &mut Machine) {
        Self::note_refusals(&mut self.node, machine, Nanos::ZERO);
    }

    fn record(&self, event: Event, cx: &mut HostContext<'_>) {
        cx.record(self.node_view(), event);
    }

    /// Prefetches the fields that every message reads into the CPU cache.
    #[inline(always)]
    pub(super) fn prefetch_tables(&self) {
        prefetch_fields(&self.sockets, &self.backlog);
        self.node.prefetch_tables();
    }

    /// Prefetches the state that this message on this link will read into the CPU cache.
    #[inline(always)]
    pub(super) fn prefetch_link(&self, link: LinkId, message: &Message) {
        self.sockets.prefetch_link(link);
        self.node.prefetch(link, message);
    }

    // ---- for real clients and real servers --------------------------------------------------------------------

    /// The node's current settings, including changes by CONFIG SET.
    pub(crate) fn settings(&self) -> &Settings {
        self.node.settings()
    }

    /// The current purpose of a socket; `None` if the process has closed it or has not accepted it yet.
    pub(crate) fn socket_use(&self, socket: Socket) -> Option<SocketUse> {
        self.sockets.current_use(socket)
    }

    pub(crate) fn is_client_blocked(&self, client: ConnectionId) -> bool {
        self.node.is_client_blocked(client)
    }

    /// Tells the node the size of a client's output buffer. Returns whether the size exceeds the client's limit.
    pub(crate) fn set_output_buffer_size(&mut self, client: ConnectionId, bytes: u64) -> bool {
        self.node.note_unsent_to_client(client, bytes)
    }

    /// Tells the node the size of an application's output buffer. The node checks the limit itself.
    pub(crate) fn note_unsent_to_application(&mut self, socket: Socket, bytes: u64) {
        if let Some(SocketUse::Client(client)) = self.socket_use(socket) {
            self.node.note_unsent_to_application(client, bytes);
        }
    }

    /// Parses the RDB file that a real master has sent. `is_streamed`: the file came from a diskless sync.
    pub(crate) fn parse_snapshot(&self, file: &[u8], is_streamed: bool) -> Result<BulkPiece, String> {
        self.node.read_snapshot(file, is_streamed).map_err(|error| error.to_string())
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self, registry: &Registry) -> usize {
        self.event_loop.assert_bookkeeping(self.inbox.len());
        for link in self.unsent_messages.keys() {
            assert!(
                self.sockets.is_connecting(*link),
                "a message waits for {link:?}, which is not connecting"
            );
        }
        self.node.assert_bookkeeping(registry)
    }
}
