//! A small Linux kernel for one server: it executes system calls, and decides which thread runs next.
//!
//! A call either has a result at once, or blocks its thread. A blocked call is kept and executed again whenever it might
//! succeed, so no call has to remember how far it got. Each submodule implements one family of calls; `dispatch` is the
//! table of all of them, except for those that `program_calls` and `user_program` add.

mod address;
mod arguments;
mod awaited;
mod call;
mod call_trace;
mod children;
mod deadlock;
mod descriptors;
mod dispatch;
mod exec;
mod files;
mod inodes;
mod machine;
mod mailbox;
mod own_files;
mod pacing;
mod pipes;
mod polling;
mod processes;
mod program_calls;
mod pseudo_files;
mod scheduler;
mod signals;
mod sockets;
mod timers;
mod unix;
mod user_program;
mod waits;

use rcsim_process_api::{Clock, Input, Launch, LoopStep, Output, SocketId};

use call::Stores;
pub(super) use call::{Call, Calls};
use deadlock::SleepsInARow;
use descriptors::OpenFiles;
pub(super) use exec::Load;
use inodes::Inodes;
use machine::Machine;
use polling::EventLoop;
use processes::ProcessTable;
use scheduler::{Answer, Threads};
use sockets::Network;
use unix::UnixNames;
use user_program::UserProgram;
pub(super) use user_program::{TEMPORARY_DIRECTORY, USER_NAME};

#[derive(Clone)]
pub(super) struct Kernel {
    clock: Clock,
    machine: Machine,
    processes: ProcessTable,
    threads: Threads,
    sleeps: SleepsInARow,
    open_files: OpenFiles,
    inodes: Inodes,
    network: Network,
    unix_names: UnixNames,
    event_loop: EventLoop,
    timers: timers::Timers,
    /// The lines about calls that have not been printed; `None` if calls are not traced.
    call_trace: Option<Vec<String>>,
    /// The memory writes of the call that returns next.
    stores: Stores,
    outputs: Vec<Output>,
    reports_steps: bool,
    /// `None` for a server.
    user_program: Option<UserProgram>,
}

impl Kernel {
    pub(super) fn new(launch: &Launch, program: &str) -> Self {
        let mut machine = Machine::new(launch);
        let mut open_files = OpenFiles::default();
        let server_id = machine.pick_process_id();
        Self {
            clock: Clock { monotonic_ns: 0, wall_ns: 0 },
            machine,
            processes: ProcessTable::new(server_id, open_files.standard_descriptors()),
            threads: Threads::new(server_id, program),
            sleeps: SleepsInARow::default(),
            open_files,
            inodes: Inodes::default(),
            network: Network::new(launch.ip, launch.tuning),
            unix_names: UnixNames::default(),
            event_loop: EventLoop::default(),
            timers: Default::default(),
            call_trace: None,
            stores: Stores::default(),
            outputs: Vec::new(),
            reports_steps: launch.reports_steps,
            user_program: None,
        }
    }

    /// The process ID that the server sees.
    pub(super) fn server_id(&self) -> i32 {
        self.processes.server_id()
    }

    pub(super) fn set_clock(&mut self, clock: Clock) {
        if clock.monotonic_ns != self.clock.monotonic_ns {
            self.threads.note_that_time_passed();
        }
        let offset = |clock: Clock| clock.wall_ns.wrapping_sub_unsigned(clock.monotonic_ns);
        let step_ns = offset(clock).wrapping_sub(offset(self.clock));
        if step_ns != 0 && self.is_user_program() {
            self.threads.follow_wall_clock(step_ns);
            self.timers.follow_wall_clock(step_ns);
        }
        self.clock = clock;
        self.probe_idle_connections();
    }

    pub(super) fn push(&mut self, input: Input) {
        if !self.processes.is_server_alive() {
            return;
        }
        match input {
            Input::Connected { socket, local } => self.complete_connect(socket, local),
            Input::Accepted { socket, local, remote } => self.queue_connection(socket, local, remote),
            Input::Data(socket, bytes) => self.update_connection(socket, |it| it.receive(bytes)),
            Input::EndOfStream(socket) => self.update_connection(socket, |it| it.receive_end()),
            Input::Failed(socket, error) => self.update_connection(socket, |it| it.fail(error)),
            Input::SendBufferRoom(socket, room) => {
                self.update_connection(socket, |it| it.set_send_room(room))
            }
            Input::KeepAliveAnswer(socket) => self.end_silence(socket),
            Input::FileAnswer(request, answer) => self.deliver_file_answer(request, answer),
            Input::Resolved(request, ip) => drop(self.threads.deliver(request, Answer::Address(ip))),
            Input::Forked(request) => drop(self.threads.deliver(request, Answer::Forked)),
            Input::IterationDuration(ns) => self.event_loop.set_iteration_duration(ns),
            Input::HostNames(names) => self.list_hosts(&names),
            Input::Terminate => self.signal_from_outside(libc::SIGTERM),
            Input::KillChildren => self.kill_children(),
            Input::Continue => self.threads.interrupt_polling(),
        }
    }

    /// Whether the last output is [`LoopStep::Polls`].
    pub(super) fn has_just_reported_polling(&self) -> bool {
        matches!(self.outputs.last(), Some(Output::Step(LoopStep::Polls)))
    }

    fn report(&mut self, step: LoopStep) {
        if self.reports_steps {
            self.outputs.push(Output::Step(step));
        }
    }

    /// Writes to the server's log.
    pub(super) fn log(&mut self, text: String) {
        self.outputs.push(Output::Log(text.into_bytes()));
    }

    pub(super) fn move_outputs_to(&mut self, outputs: &mut Vec<Output>) {
        self.deliver_on_loopback();
        self.network.loopback.move_outputs_to(outputs);
        outputs.append(&mut self.outputs);
    }

    pub(super) fn unread_bytes(&self, socket: SocketId) -> u64 {
        self.connection(socket).map_or(0, |it| it.unread().len() as u64)
    }

    /// Whether the server has started its event loop, and has neither ended nor begun a crash report.
    pub(super) fn can_answer_queries(&self) -> bool {
        self.event_loop.has_started() && self.processes.server().is_some_and(|it| !it.signals.has_crashed())
    }

    fn now(&self) -> u64 {
        self.clock.monotonic_ns
    }
}
