//! The server process that runs a real binary: it connects the binary to the simulated network, disk and clock.
//!
//! The binary is a state machine like the model. Each simulation event becomes an [`Input`]; the binary then runs until
//! all its threads are blocked, and its [`Output`]s are carried out in order. No virtual time passes while it runs.
//!
//! | Module | Contents |
//! |---|---|
//! | `connections` | listening ports, TCP connections, and the console |
//! | `sessions` | the console connections that stay open |
//! | `exchanges` | pairs the console's commands with their replies |
//! | `send_buffers` | the room that sockets have for writes |
//! | `quirks` | the rare behaviours of Linux that the seed has chosen |
//! | `translator` | converts the binary's bytes to the messages that the other end of a connection understands |
//! | `replies` | decodes the replies to a client, and recognises invalid RESP |
//! | `request_effects` | whether the requests of applications have changed keys, and their TTLs |
//! | `files` | paths, directories and open files on the host's disk |
//! | `disk_requests` | the time that file requests take, disk faults, fsync |
//! | `aof_syncs` | the fsyncs of the AOF that come late or never |
//! | `data_costs` | the time that saving and loading keys takes |
//! | `timer` | the clocks, and the wakeups at which the binary's timeouts expire |

mod aof_syncs;
mod connections;
mod data_costs;
mod disk_requests;
mod exchanges;
mod files;
mod quirks;
mod replies;
mod request_effects;
mod send_buffers;
mod sessions;
mod timer;
mod translator;

use rcsim_devices::{ConnId, Delivery, FsyncOp, What};
use rcsim_engine::{Nanos, Span};
use rcsim_inspect::{CommandKeys, InspectedServer, Start, Step};
use rcsim_node::ConnectionId;
use rcsim_observe::circumstances::BlockCause;
use rcsim_observe::{Event, NodeView, StoredValue};
use rcsim_process_api::{
    Binary, BinaryError, Exit, FileRequest, Input, Launch, Output, Query, RequestId, SocketId, Task, Tuning,
    Wait,
};
use rcsim_protocol::{Command, Series, Settings};
use rcsim_scenario::{ConfigFile, Session};

use super::config_volume::ConfigVolume;
use super::costs::{ITERATION_DURATION, fork_duration};
use super::machine::ProcessState;
use super::{HostContext, ServerProcess, Socket};
use crate::event::{BinaryWakeup, Wakeup};
use crate::io::host_of;
use crate::payload::Payload;
use crate::servers::Act;
use connections::Connections;
use disk_requests::{DiskProgress, DiskRequests};
use quirks::{Quirk, Quirks};
use request_effects::RequestEffects;
use send_buffers::SendBuffers;
use timer::Timer;

/// A process of a server binary, and the state that the host's kernel keeps for it.
#[derive(Clone, Debug)]
pub(crate) struct HostedBinary {
    server: InspectedServer,
    quirks: Quirks,
    connections: Connections,
    request_effects: RequestEffects,
    send_buffers: SendBuffers,
    disk_requests: DiskRequests,
    timer: Timer,
    /// The duration of an event loop iteration that the server was last given.
    iteration_duration: Span,
    /// The time since which the main thread has been blocked inside an event loop iteration.
    blocked_since: Option<Nanos>,
    /// Whether the last file request of the main thread was a write.
    is_writing: bool,
    /// An empty buffer for the server's outputs, kept for its capacity.
    steps: Vec<Step>,
}

impl ServerProcess for HostedBinary {
    fn receive(&mut self, delivery: Delivery<Payload>, cx: &mut HostContext<'_>) {
        cx.machine.inputs_while_paused += u64::from(cx.machine.is_paused());
        if let What::Message(Payload::Pipeline(_)) = delivery.what
            && let Err(error) = self.request_effects.note_arrival(delivery.conn, &self.server, cx)
        {
            return end_run_with_error(&error, cx);
        }
        match self.connections.take_delivery(delivery, &mut self.server, &mut self.quirks, cx) {
            Ok(Some(Input::Data(socket, bytes))) => self.pass_bytes(socket, bytes, cx),
            Ok(Some(input)) => self.server.push(input),
            Ok(None) => {}
            Err(error) => return end_run_with_error(&error, cx),
        }
        self.run_until_blocked(cx);
    }

    #[inline(never)]
    fn receive_message(&mut self, socket: Socket, payload: Payload, cx: &mut HostContext<'_>) {
        let Socket { conn, end, label } = socket;
        let host = host_of(cx.place());
        self.receive(Delivery { host, conn, end, label, what: What::Message(payload) }, cx);
    }

    #[inline(never)]
    fn wake(&mut self, wakeup: Wakeup, cx: &mut HostContext<'_>) {
        let Wakeup::Binary(wakeup) = wakeup else { unreachable!("a binary never schedules {wakeup:?}") };
        let input = match wakeup {
            BinaryWakeup::Timer => return self.on_timer(cx),
            BinaryWakeup::Forked(request) => {
                self.end_blocking_call(cx);
                Some(Input::Forked(request))
            }
            BinaryWakeup::Disk(request) => {
                let progress = self.disk_requests.advance(request, &mut self.quirks, cx);
                self.answer_of_disk(progress, cx)
            }
            BinaryWakeup::SendBuffer(socket) => {
                self.send_buffers.poll(socket, self.connections.route_of(socket), &*self, cx)
            }
        };
        if let Some(input) = input {
            self.server.push(input);
            self.run_until_blocked(cx);
        }
    }

    fn resume(&mut self, cx: &mut HostContext<'_>) {
        self.server.push(Input::Continue);
        self.run_until_blocked(cx);
    }

    fn terminate(&mut self, cx: &mut HostContext<'_>) {
        self.server.push(Input::Terminate);
        self.run_until_blocked(cx);
    }

    fn kill_child(&mut self, cx: &mut HostContext<'_>) -> bool {
        let fields = &["rdb_bgsave_in_progress", "aof_rewrite_in_progress"];
        let info = self.server.process().query(Query::Info { section: "persistence", fields });
        let had_child = info.is_some_and(|lines| lines.contains(&b'1'));
        self.server.push(Input::KillChildren);
        self.run_until_blocked(cx);
        had_child
    }

    fn resume_disk_requests(&mut self, fsyncs: &[(FsyncOp, Nanos)], cx: &mut HostContext<'_>) {
        self.disk_requests.reschedule_stalled(fsyncs, cx);
    }

    fn run_console_commands(
        &mut self,
        connection: ConnectionId,
        commands: Vec<Command>,
        cx: &mut HostContext<'_>,
    ) {
        self.connections.queue_console_commands(connection, commands);
        self.connections.pass_console_commands(&mut self.server, cx);
        self.run_until_blocked(cx);
    }

    fn write_to_session(
        &mut self,
        session: &Session,
        _: ConnectionId,
        commands: Vec<Command>,
        cx: &mut HostContext<'_>,
    ) {
        self.connections.sessions.queued.push((session.clone(), commands));
        self.connections.pass_session_commands(&mut self.server, cx);
        self.run_until_blocked(cx);
    }

    fn node_view(&self) -> Option<&dyn NodeView> {
        self.server.node_view()
    }

    fn stored_value(&self, key: &[u8]) -> Option<StoredValue> {
        self.server.stored_value(key)
    }

    fn blocked_since(&self) -> Option<Nanos> {
        self.blocked_since
    }

    fn unread_bytes(&self, conn: ConnId) -> u64 {
        self.connections.sockets_of(conn).map(|socket| self.server.process().unread_bytes(socket)).sum()
    }

    fn shift_time_back(&mut self, by: Span) {
        self.timer.shift_time_back(by);
        self.send_buffers.shift_time_back(by);
        self.disk_requests.shift_time_back(by);
        self.blocked_since = self.blocked_since.map(|since| since - by);
    }
}

impl HostedBinary {
    /// Starts a process of the binary. Returns `None` if the process ends before it blocks for the first time.
    pub(super) fn boot(binary: &dyn Binary, cx: &mut HostContext<'_>) -> Option<Box<HostedBinary>> {
        let quirks = Quirks::choose(cx);
        let process = match binary.start(describe_launch(quirks.tuning(), cx)) {
            Ok(process) => process,
            Err(error) => {
                end_run_with_error(&error, cx);
                return None;
            }
        };
        cx.io.binaries.note_start(cx.place());
        provide_config_file(cx);
        cx.machine.state = ProcessState::Running;
        let command_keys =
            CommandKeys { keys_of: rcsim_node::keys_of, may_change_keys: rcsim_node::may_change_keys };
        let start = Start {
            settings: cx.machine.settings.clone(),
            series: Series::of_server(&binary.identity().product, &binary.identity().release),
            command_keys,
        };
        let mut hosted = Box::new(HostedBinary {
            server: InspectedServer::new(process, start),
            send_buffers: SendBuffers::new(quirks.tuning()),
            disk_requests: DiskRequests::default(),
            quirks,
            connections: Connections::default(),
            request_effects: RequestEffects::default(),
            timer: Timer::default(),
            iteration_duration: Span::ZERO,
            blocked_since: None,
            is_writing: false,
            steps: Vec::new(),
        });
        hosted.run_until_blocked(cx);
        cx.machine.has_process().then_some(hosted)
    }

    /// The real process ID, for attaching a debugger.
    pub(super) fn real_process_id(&self) -> u32 {
        self.server.process().real_process_id()
    }

    /// Passes bytes to the server's kernel. If they are split, the server runs between the two parts.
    fn pass_bytes(&mut self, socket: SocketId, mut bytes: Vec<u8>, cx: &mut HostContext<'_>) {
        if let Some(length) = self.quirks.split_point(bytes.len(), cx) {
            self.server.push(Input::Data(socket, bytes.drain(..length).collect()));
            self.run_until_blocked(cx);
            if !cx.machine.has_process() || self.connections.route_of(socket).is_none() {
                return;
            }
        }
        self.server.push(Input::Data(socket, bytes));
    }

    fn on_timer(&mut self, cx: &mut HostContext<'_>) {
        if !self.timer.has_expired_at_wakeup(cx) || cx.machine.is_paused() {
            return;
        }
        if let Some(fault) = cx.machine.slow_loops.last_mut() {
            fault.delayed_turns += 1;
            let began = cx.schedule.now() - fault.delay;
            cx.machine.last_stall_end = cx.machine.stalled_until(Some(began), cx.now());
        }
        self.run_until_blocked(cx);
    }

    /// Runs the server and carries out its outputs, until it waits for something that takes virtual time. A paused
    /// server does not run: its input waits in its kernel.
    fn run_until_blocked(&mut self, cx: &mut HostContext<'_>) {
        while cx.machine.state == ProcessState::Running {
            match self.run_once(cx) {
                Ok(None) => {}
                Ok(Some(wait)) => return self.begin_waiting(wait, cx),
                Err(error) => return end_run_with_error(&error, cx),
            }
        }
    }

    /// Returns `None` if the server has ended, or if it has to run again because an output was answered at once.
    fn run_once(&mut self, cx: &mut HostContext<'_>) -> Result<Option<Wait>, BinaryError> {
        self.update_iteration_duration(cx);
        for (socket, room) in self.send_buffers.drained(&*self, cx) {
            self.send_buffers.forget(socket);
            self.server.push(Input::SendBufferRoom(socket, room));
        }
        let mut steps = std::mem::take(&mut self.steps);
        let wait = self.server.run(self.timer.read_clocks(cx), &mut cx.io.registry, &mut steps);
        let mut has_answers = false;
        let mut has_exited = false;
        for step in steps.drain(..) {
            match step {
                // A disk trap has killed the process, which never got this far.
                _ if !cx.machine.has_process() && !has_exited => break,
                Step::Reconfiguration(what) => cx.io.journal.reconfigurations.push((cx.place(), what)),
                Step::Event(event) => {
                    // A crash that this event triggers comes between the vote and its save, as with the model.
                    if matches!(event, Event::VoteUnsaved { .. }) {
                        self.disk_requests.postpone_next_write();
                    }
                    cx.record(self.server.node_view(), event);
                }
                Step::Output(output) => {
                    has_exited |= matches!(output, Output::Exit(_));
                    if let Some(answer) = self.carry_out(output, cx)? {
                        self.server.push(answer);
                        has_answers = true;
                    }
                }
            }
        }
        self.steps = steps;
        if wait.is_ok() && cx.machine.has_process() {
            self.request_effects.end_run(&self.server, cx)?;
        }
        has_answers |= self.connections.pass_console_commands(&mut self.server, cx);
        has_answers |= self.connections.pass_session_commands(&mut self.server, cx);
        let wait = wait?;
        Ok(if !has_answers && cx.machine.has_process() { Some(wait) } else { None })
    }

    /// Carries out an output of the server, and returns its answer if that takes no time.
    fn carry_out(&mut self, output: Output, cx: &mut HostContext<'_>) -> Result<Option<Input>, BinaryError> {
        match output {
            Output::Listen { port, is_open } => self.connections.set_listening(port, is_open, cx),
            Output::Connect(socket, to) => self.connections.connect(socket, to, cx),
            Output::Send(socket, bytes) => {
                let route = self.connections.route_of(socket);
                self.send_buffers.note_write(socket, route, cx.now());
                route
                    .into_iter()
                    .for_each(|(conn, _)| self.request_effects.note_replies(conn, &self.server, cx));
                return self.connections.send(socket, bytes, &self.server, cx);
            }
            Output::SendBufferFull(socket) => {
                self.quirks.note(Quirk::ShortWrites, cx);
                self.quirks.note(Quirk::SmallSendBuffers, cx);
                self.send_buffers.wait_for_room(socket, cx);
            }
            Output::Read(..) | Output::Step(_) => {}
            Output::Options(..)
            | Output::TimedOut(_)
            | Output::EndWriting(_)
            | Output::KeepAliveProbe(_)
            | Output::ErrorLog(_)
            | Output::Note(_)
            | Output::ChildFailed(_) => {
                unreachable!("only a user's program has this output")
            }
            Output::Reset(socket) => self.connections.announce_reset(socket, cx),
            Output::Close(socket) => {
                cx.transcribe(|_| Act::Close);
                self.send_buffers.forget(socket);
                self.connections
                    .route_of(socket)
                    .into_iter()
                    .for_each(|(conn, _)| self.request_effects.forget(conn));
                self.connections.close(socket, cx);
            }
            Output::File(request, task, operation) => {
                return Ok(self.start_file_request(request, task, operation, cx));
            }
            Output::Resolve(request, name) => {
                return Ok(Some(Input::Resolved(request, cx.io.registry.ip_of_name(&name))));
            }
            Output::Fork { request, memory } => {
                cx.machine.long_blocks.begin(BlockCause::Fork);
                let memory = cx.io.binaries.note_fork(cx.place(), cx.now(), memory);
                let duration = fork_duration(memory, &cx.io.scenario.process);
                cx.wake_after(duration, Wakeup::Binary(BinaryWakeup::Forked(request)));
            }
            Output::Log(bytes) => {
                cx.io.binaries.append_log(cx.place(), &bytes);
                cx.transcribe(|_| Act::Log(bytes));
            }
            Output::Exit(exit) => {
                if matches!(exit, Exit::Status(0)) {
                    self.disk_requests.check_aof_at_shutdown(cx);
                }
                cx.machine.crash_report = self.server.crash_report().cloned().map(Box::new);
                cx.io.binaries.note_exit(cx.place(), cx.now(), exit);
                cx.kill_process();
            }
        }
        Ok(None)
    }

    /// Passes a file operation to the disk, and returns its answer if that takes no time.
    fn start_file_request(
        &mut self,
        request: RequestId,
        task: Task,
        operation: FileRequest,
        cx: &mut HostContext<'_>,
    ) -> Option<Input> {
        if task == Task::MainThread {
            self.is_writing = matches!(operation, FileRequest::Write { .. });
            if let FileRequest::Sync { file } = operation {
                let file = self.disk_requests.kind_of(file, self.server.current_settings());
                cx.machine.long_blocks.begin(BlockCause::Fsync(file));
            }
        }
        self.disk_requests.transcribe(&operation, cx);
        self.disk_requests.follow_aof(&operation, self.server.current_settings(), cx);
        let progress = self.disk_requests.start(request, task, operation, &mut self.quirks, cx);
        self.answer_of_disk(progress, cx)
    }

    /// The settings of the server, with the changes of CONFIG SET.
    pub(super) fn current_settings(&self) -> &Settings {
        self.server.current_settings()
    }

    fn answer_of_disk(&mut self, progress: DiskProgress, cx: &mut HostContext<'_>) -> Option<Input> {
        let DiskProgress::Done { answer, unblocks_main_thread } = progress else { return None };
        if unblocks_main_thread && self.is_writing && !cx.machine.is_paused() {
            // The block goes on: a save in the foreground is one block, however many writes it needs.
            cx.machine.last_stall_end = cx.machine.stalled_until(self.blocked_since, cx.now());
        } else if unblocks_main_thread {
            self.end_blocking_call(cx);
        }
        Some(answer)
    }

    fn begin_waiting(&mut self, wait: Wait, cx: &mut HostContext<'_>) {
        if let Some(refusals) = self.server.refusals() {
            cx.machine.refusals.note(refusals, cx.schedule.now());
        }
        if wait.is_polling {
            self.end_blocking_call(cx);
            self.disk_requests.check_aof(self.server.current_settings(), cx);
            // A slowed server waits between the iteration that queues a broadcast and the one that sends it.
            if cx.machine.slow_loops.is_empty() {
                for (kind, text) in self.server.check_omissions() {
                    cx.io.binaries.note_omission(cx.place(), cx.now(), kind, text);
                }
            }
        } else {
            self.blocked_since.get_or_insert(cx.now());
        }
        self.timer.set_deadline(wait.until_ns, cx);
        if !self.quirks.has(Quirk::ShortBacklog) {
            self.connections.publish_backlog_room(&self.server, cx);
        }
    }

    /// Notes that the main thread is not blocked any more. A long block is recorded as a stall.
    fn end_blocking_call(&mut self, cx: &mut HostContext<'_>) {
        cx.machine.long_blocks.note(self.blocked_since, cx.schedule.now());
        cx.machine.last_stall_end = cx.machine.stalled_until(self.blocked_since.take(), cx.now());
    }

    /// Tells the server when a fault that slows down its event loop has begun or ended.
    fn update_iteration_duration(&mut self, cx: &HostContext<'_>) {
        let duration = cx.machine.slow_loops.last().map_or(ITERATION_DURATION, |fault| fault.delay);
        if std::mem::replace(&mut self.iteration_duration, duration) != duration {
            self.server.push(Input::IterationDuration(duration.0));
        }
    }

    /// Returns the number of items recounted.
    pub(super) fn assert_bookkeeping(&self) -> usize {
        self.connections.assert_bookkeeping()
    }
}

/// Gives the host a redis.conf if the scenario asks for one, unless an earlier process has rewritten that file.
fn provide_config_file(cx: &mut HostContext<'_>) {
    if let Some((_, text)) = cx.io.binaries.config_file(cx.place())
        && !cx.machine.config_volume.as_ref().is_some_and(|volume| volume.is_rewritten())
    {
        let is_writable = cx.io.scenario.cluster.config_file == ConfigFile::Writable;
        cx.machine.config_volume = Some(Box::new(ConfigVolume::new(text, is_writable)));
    }
}

/// Collects everything that the host's next process depends on.
fn describe_launch(tuning: Tuning, cx: &HostContext<'_>) -> Launch {
    let io = &*cx.io;
    let place = cx.place();
    let host_name = io.directory.name(host_of(place));
    let mut arguments = io.binaries.arguments(place);
    arguments.extend(data_costs::delay_arguments(&io.scenario.process, &cx.machine.settings));
    Launch {
        host_name: host_name.to_owned(),
        ip: cx.own_ip(),
        arguments,
        seed: io.streams.oracle("server binary", &[host_name]).draw(0, cx.machine.incarnation.into()),
        tuning,
        keeps_inputs: io.binaries.keeps_inputs(),
        reports_steps: false,
    }
}

/// Kills a process that cannot be simulated any further. The runner then ends the run with the error.
#[cold]
fn end_run_with_error(error: &BinaryError, cx: &mut HostContext<'_>) {
    cx.io.binaries.fail(cx.place(), cx.now(), error);
    cx.kill_process();
}
