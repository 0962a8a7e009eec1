//! A terminal: a host that runs programs, one after the other.
//!
//! Each terminal has its own host, so that its program can be partitioned, paused and killed like a node. A command
//! line that is entered while a program runs waits until that program ends.

mod connections;
mod own_writes;
mod start_scripts;

use std::collections::{BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};

use litemap::LiteMap;
use rcsim_client::operator::redis_cli_at_terminal;
use rcsim_client::program::{Outlet, Program, ProgramEffect, ProgramInput, SkippedBatches};
use rcsim_devices::{ConnId, End, HostIx};
use rcsim_engine::{Nanos, Stream};
use rcsim_observe::summary::{ProgramEnd, ProgramRun, Said};
use rcsim_observe::{Event, Place};
use rcsim_process_api::FilesRead;
use rcsim_scenario::Action;

use self::own_writes::OwnWrites;
use super::ControllerFunction;
use super::application::Application;
use super::audit::audit_as_program;
use super::command_line::{expand_command_line, expand_lines};
use super::process::{Ending, Process, ProgramFacts, Start};
use super::program_files::ProgramFiles;
use super::script::{answer_script_request, script_as_program};
use crate::event::{TerminalIx, WorldEvent};
use crate::io::{ApplicationHost, HostEvent, Io, WireEncoder};
use crate::payload::Payload;
use crate::timeline::ClusterContext;

/// The exit status that a shell shows for a program killed by SIGKILL.
const KILLED_STATUS: i32 = 128 + 9;
/// The exit status that a shell shows for a program killed by SIGTERM.
const TERMINATED_STATUS: i32 = 128 + 15;

/// A host that runs programs, or that carries the connections of an external client.
#[derive(Clone, Debug)]
pub(crate) struct Terminal {
    index: TerminalIx,
    host: HostIx,
    random: Stream,
    running: Option<RunningProgram>,
    /// The timeline entries whose programs wait to be started, each with its custom program if it has one.
    queue: VecDeque<(usize, Option<Program>)>,
    /// The open connections, by the program's own number for each.
    connections: LiteMap<u32, ConnId>,
    /// The numbers of a controller's connections to the platform.
    platform_connections: BTreeSet<u32>,
    /// Whether the present program or the external client is a test's own, so that its writes are judged.
    is_own_client: bool,
    own_writes: OwnWrites,
    /// The IP address that the program dialed, for connections that reached a host with another address.
    dialed_ips: LiteMap<u32, IpAddr>,
    /// The number of programs that have started here. Timers carry it to detect that their program has ended.
    incarnation: u32,
    next_connection: u32,
    is_paused: bool,
    /// Input that arrived while the terminal was paused.
    inbox: Vec<ProgramInput>,
    /// Set if a client outside the simulation uses this terminal; programs never start here then.
    external: Option<ExternalInput>,
    /// Set once the user's own code has run here.
    application: Option<Application>,
    files: ProgramFiles,
    /// The running program of an `exec` entry.
    process: Option<Process>,
    /// The processes that have ended here, in order.
    past_processes: Vec<(Start, Ending, FilesRead)>,
    /// On the host of a node: the node, and the incarnation of the process that waits for the running script.
    starting_node: Option<(Place, u32)>,
}

/// The program that currently runs at a terminal.
#[derive(Clone, Debug)]
struct RunningProgram {
    /// Index of the timeline entry that started the program.
    entry: usize,
    /// Index of the program in the journal's list of programs.
    journal_index: usize,
    program: Program,
}

/// The input that has arrived for a client outside the simulation and that the client has not taken yet.
#[derive(Clone, Debug, Default)]
struct ExternalInput {
    received: Vec<ProgramInput>,
    /// Snapshot and replication stream bytes for real clients that sent SYNC or PSYNC, with connection numbers.
    replication_bytes: Vec<(u32, Vec<u8>)>,
    encoder: WireEncoder,
}

impl Terminal {
    pub(super) fn new(index: TerminalIx, host: HostIx, random: Stream) -> Terminal {
        Terminal {
            index,
            host,
            random,
            running: None,
            queue: VecDeque::new(),
            connections: LiteMap::new(),
            platform_connections: BTreeSet::new(),
            is_own_client: false,
            own_writes: OwnWrites::default(),
            dialed_ips: LiteMap::new(),
            incarnation: 0,
            next_connection: 0,
            is_paused: false,
            inbox: Vec::new(),
            external: None,
            application: None,
            files: ProgramFiles::default(),
            process: None,
            past_processes: Vec::new(),
            starting_node: None,
        }
    }

    pub(super) fn host(&self) -> HostIx {
        self.host
    }

    // ---- programs ---------------------------------------------------------------------------------------------

    /// Queues the program of a timeline entry, and starts it if the terminal is free.
    pub(super) fn enqueue_program(
        &mut self,
        entry: usize,
        custom: Option<Program>,
        cx: &mut ClusterContext<'_>,
    ) {
        self.queue.push_back((entry, custom));
        self.start_next_program(cx);
    }

    /// Runs the program whose timer is due, unless a later program has started since.
    pub(crate) fn wake_program(&mut self, incarnation: u32, cx: &mut ClusterContext<'_>) {
        if self.incarnation == incarnation {
            self.pass_input(ProgramInput::Wake, cx);
            self.run_process(cx);
        }
    }

    /// Stops the terminal's program, as SIGSTOP does. Returns the number that `resume` needs; `None` if it has no effect.
    pub(crate) fn pause(&mut self, cx: &mut ClusterContext<'_>) -> Option<u32> {
        if self.belongs_to_application() {
            return self.with_application(cx, Application::pause).flatten();
        }
        (!std::mem::replace(&mut self.is_paused, true)).then_some(0)
    }

    /// Resumes a paused program, and passes it all input that arrived meanwhile.
    pub(crate) fn resume(&mut self, incarnation: u32, cx: &mut ClusterContext<'_>) {
        self.is_paused = false;
        self.with_application(cx, |application, cx| application.resume(incarnation, cx));
        for input in std::mem::take(&mut self.inbox).into_iter().chain([ProgramInput::Wake]) {
            self.pass_input(input, cx);
        }
    }

    /// Kills the running program and starts the next one. Returns the number of connections that were reset; `None` if
    /// no program was running.
    pub(crate) fn kill_program(&mut self, cx: &mut ClusterContext<'_>) -> Option<u32> {
        if self.belongs_to_application() {
            return self.with_application(cx, Application::kill).flatten();
        }
        self.running.as_ref()?;
        self.connections.clear();
        self.inbox.clear();
        let connections = cx.io.network.crash_process(self.host, cx.schedule);
        self.end_program(KILLED_STATUS, cx);
        Some(connections)
    }

    /// Sends the SIGTERM of a timeline entry to its application. Returns whether that was alive.
    pub(crate) fn terminate(&mut self, entry: usize, cx: &mut ClusterContext<'_>) -> bool {
        if self.application.is_none() && cx.io.controllers.entry_on(self.host).is_some() {
            // The function of a test has no signal handler.
            return self.kill_program(cx).is_some();
        }
        let is_program = self.has_process();
        self.with_application(cx, |it, cx| it.terminate(entry, is_program, cx)) == Some(true)
    }

    /// Kills a program that has outlived its SIGTERM. Returns whether there was one.
    pub(crate) fn kill_if_stopping(&mut self, cx: &mut ClusterContext<'_>) -> bool {
        self.application.as_ref().is_some_and(Application::is_stopping) && self.kill_program(cx).is_some()
    }

    /// Starts the application or the controller again that was killed here. Returns whether there was one.
    pub(crate) fn restart(&mut self, cx: &mut ClusterContext<'_>) -> bool {
        match cx.io.controllers.entry_on(self.host) {
            Some(entry) if self.application.is_none() && self.running.is_none() => {
                self.run_again(entry, cx);
                true
            }
            _ => self.with_application(cx, |it, _| it.restart()) == Some(true),
        }
    }

    fn run_again(&mut self, entry: usize, cx: &mut ClusterContext<'_>) {
        cx.record_entry_start(entry);
        cx.ledger.record_targets(entry, &[self.host], cx.io);
        self.enqueue_program(entry, None, cx);
    }

    pub(crate) fn has_process(&self) -> bool {
        self.process.is_some()
    }

    /// Starts the next queued program, unless the terminal is in use.
    fn start_next_program(&mut self, cx: &mut ClusterContext<'_>) {
        if self.running.is_some() || self.process.is_some() || self.external.is_some() {
            return;
        }
        let Some((entry, custom)) = self.queue.pop_front() else { return };
        self.is_own_client = custom.is_some();
        cx.io.controllers.note_start(self.host, cx.io.plan[entry].controller_host().map(|_| entry));
        let own_controller = cx.io.scenario.controller_of(&cx.io.plan[entry]);
        let own_controller =
            own_controller.and_then(|it| it.0.downcast_ref::<ControllerFunction>()).map(|it| it());
        let title = cx.io.plan[entry].program().map(|program| program.title).unwrap_or_default();
        let (program, line) = match (&cx.io.plan[entry].action, custom) {
            (Action::Cli { line, .. }, Some(program)) => (program, line.to_string()),
            (Action::Cli { line, typed, .. }, None) => {
                (redis_cli_at_terminal(&expand_command_line(line, cx.io), &expand_lines(typed, cx.io)), title)
            }
            (Action::Script { script, .. }, _) => (script_as_program(script, self.host, cx), title),
            (Action::Audit { rounds, shutdown, .. }, _) => (audit_as_program(*rounds, *shutdown, cx), title),
            (Action::Exec { .. }, _) => match own_controller {
                Some(program) => (program, title),
                None => return self.start_process(entry, title, cx),
            },
            _ => panic!("entry {entry} was queued at a terminal but is not a program"),
        };
        let program = program.numbered_from(self.next_connection);
        let journal_index = self.record_start(entry, line, cx);
        self.running = Some(RunningProgram { entry, journal_index, program });
        self.pass_input(ProgramInput::Start, cx);
    }

    /// Returns the index of the new program in the journal.
    fn record_start(&mut self, entry: usize, line: String, cx: &mut ClusterContext<'_>) -> usize {
        self.incarnation += 1;
        cx.io.journal.programs.push(ProgramRun {
            id: cx.io.plan[entry].id.clone(),
            terminal: cx.io.directory.name(self.host).to_owned(),
            line,
            started_ns: cx.schedule.now().0,
            ended: None,
            output: Vec::new(),
        });
        cx.ledger.count_effect(entry, "programs", 1);
        cx.io.journal.programs.len() - 1
    }

    /// Records the exit of the running program, and starts the next one.
    fn end_program(&mut self, status: i32, cx: &mut ClusterContext<'_>) {
        let Some(RunningProgram { entry, journal_index, .. }) = self.running.take() else { return };
        self.record_end(entry, journal_index, status, cx);
        self.start_node(status, cx);
    }

    fn record_end(&mut self, entry: usize, journal_index: usize, status: i32, cx: &mut ClusterContext<'_>) {
        cx.io.journal.programs[journal_index].ended = Some(ProgramEnd { at_ns: cx.schedule.now().0, status });
        cx.record(None, Event::ProgramEnded { fault: cx.ledger.fault_number(entry), status });
        cx.record_entry_end(cx.ledger.running_execution(entry));
        self.start_next_program(cx);
    }

    /// Passes an input to the program and applies its effects. Immediate answers to these effects are passed on too.
    fn pass_input(&mut self, input: ProgramInput, cx: &mut ClusterContext<'_>) {
        self.drop_outdated_script(cx);
        if self.is_paused {
            return self.inbox.push(input);
        }
        if let Some(external) = &mut self.external {
            return external.received.push(input);
        }
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let Some(RunningProgram { program, journal_index, .. }) = &mut self.running else { return };
            let mut effects = Vec::new();
            program.handle(cx.schedule.now().0, input, &mut |bound| self.random.below(bound), &mut effects);
            let end_ns = |batches| cx.schedule.now().0.saturating_add(batches_ns(batches, self.host, cx.io));
            program.time_batches(&end_ns, &mut effects);
            self.next_connection = program.next_connection();
            cx.io
                .journal
                .audit_reports
                .extend(program.take_audit_reports().into_iter().map(|it| (*journal_index, it)));
            for effect in effects {
                inputs.extend(self.apply_effect(effect, cx));
            }
        }
    }

    /// Applies an effect of a program. Returns the answer to the program if it is available immediately.
    fn apply_effect(&mut self, effect: ProgramEffect, cx: &mut ClusterContext<'_>) -> Option<ProgramInput> {
        match effect {
            ProgramEffect::Connect { conn, host, port } => return self.connect(conn, &host, port, cx),
            ProgramEffect::Send { conn, command } => return self.send_command(conn, command, cx),
            ProgramEffect::Close { conn: number } => {
                if let Some(conn) = self.remove_connection(number, cx.io) {
                    cx.io.abandon_requests(conn, cx.schedule);
                    cx.io.network.close(conn, End::Opener, cx.schedule);
                }
            }
            ProgramEffect::LookUpVersion { host, port } => {
                let address = cx.io.registry.ip_of_name(&host).map(|ip| SocketAddr::new(ip, port));
                let place = address.and_then(|it| cx.io.directory.place_of(cx.io.addresses.host_at(it)?));
                return Some(ProgramInput::Version(
                    cx.hosts[place.unwrap_or(Place(0))].machine().behaviour().version,
                ));
            }
            ProgramEffect::AskHost { task, request } => {
                return Some(ProgramInput::HostAnswered(
                    task,
                    answer_script_request(&request, self.host, cx),
                ));
            }
            ProgramEffect::Wake { at_ns } => {
                let wake = WorldEvent::Program { terminal: self.index, incarnation: self.incarnation };
                cx.schedule.at(Nanos(at_ns).max(cx.schedule.now()), wake);
            }
            ProgramEffect::Said { outlet, text } => self.record_output(outlet, text, cx),
            ProgramEffect::Exited { status } => self.end_program(status, cx),
        }
        None
    }

    fn record_output(&self, outlet: Outlet, text: String, cx: &mut ClusterContext<'_>) {
        let Some(running) = &self.running else { return };
        cx.schedule.fingerprint().mix_bytes(text.as_bytes());
        let said = Said { at_ns: cx.schedule.now().0, is_error: outlet == Outlet::Err, text };
        cx.io.journal.programs[running.journal_index].output.push(said);
    }

    // ---- applications -----------------------------------------------------------------------------------------

    /// Notes that the user's own code starts here, for the first time or again. On a paused terminal it starts paused.
    pub(super) fn start_application(&mut self, cx: &mut ClusterContext<'_>) {
        self.application.get_or_insert_with(|| Application::new(self.index, self.host, cx.io)).start();
        if std::mem::take(&mut self.is_paused) {
            self.with_application(cx, Application::pause);
        }
    }

    pub(super) fn application(&self) -> Option<&Application> {
        self.application.as_ref()
    }

    /// Acts on the terminal's application, and passes the resulting events to its owner. `None` if there is none.
    pub(crate) fn with_application<T>(
        &mut self,
        cx: &mut ClusterContext<'_>,
        act: impl FnOnce(&mut Application, &mut ClusterContext<'_>) -> T,
    ) -> Option<T> {
        let result = act(self.application.as_mut()?, cx);
        self.pass_host_events(cx);
        Some(result)
    }

    /// Whether signals go to an application, and not to redis-cli or a script.
    fn belongs_to_application(&self) -> bool {
        self.application.as_ref().is_some_and(|application| application.is_alive() || self.running.is_none())
    }

    fn pass_host_events(&mut self, cx: &mut ClusterContext<'_>) {
        if self.process.is_some() {
            return self.run_process(cx);
        }
        let events = self.application.as_mut().map(Application::take_events).unwrap_or_default();
        if let Some(&(Start { entry, .. }, ..)) = self.past_processes.last() {
            if events.iter().any(|event| matches!(event, HostEvent::Restarted)) {
                self.run_again(entry, cx);
            }
            return;
        }
        cx.io
            .journal
            .host_events
            .extend(events.into_iter().map(|event| (ApplicationHost(self.index), event)));
    }

    // ---- processes --------------------------------------------------------------------------------------------

    fn start_process(&mut self, entry: usize, line: String, cx: &mut ClusterContext<'_>) {
        let journal_index = self.record_start(entry, line, cx);
        let start = Start { terminal: self.index, incarnation: self.incarnation, entry, journal_index };
        match Process::new(start, self.host, self.random.next_u64(), self.files.for_next_program(), cx) {
            Ok(process) => {
                self.process = Some(process);
                self.start_application(cx);
                self.run_process(cx);
            }
            Err(status) => self.record_end(entry, journal_index, status, cx),
        }
    }

    fn run_process(&mut self, cx: &mut ClusterContext<'_>) {
        let Some((process, application)) = self.process.as_mut().zip(self.application.as_mut()) else {
            return;
        };
        let Some(ending) = process.run(application, cx) else { return };
        let start = process.start();
        let status = if let Ending::Status(status) = ending { status } else { KILLED_STATUS };
        let ending =
            if application.is_stopping() && status == TERMINATED_STATUS { Ending::Killed } else { ending };
        self.files.note_end(start, process.program(), cx);
        application.exit(cx);
        self.past_processes.push((start, ending, process.files_read()));
        self.process = None;
        self.record_end(start.entry, start.journal_index, status, cx);
    }

    /// `None` unless the program with this index in the journal is a process or a controller of this terminal.
    pub(super) fn program_facts(&self, journal_index: usize, io: &Io) -> Option<ProgramFacts> {
        let run = &io.journal.programs[journal_index];
        if self.application.is_none() && run.terminal == io.directory.name(self.host) {
            let was_killed = run.ended.is_some_and(|end| end.status == KILLED_STATUS);
            return io
                .controllers
                .entry_on(self.host)
                .map(|_| ProgramFacts { was_killed, ..ProgramFacts::default() });
        }
        if let Some(process) = self.process.as_ref().filter(|it| it.start().journal_index == journal_index) {
            return Some(process.facts(self.application.as_ref()?, io));
        }
        let (_, ending, _) =
            self.past_processes.iter().find(|(start, ..)| start.journal_index == journal_index)?;
        Some(ProgramFacts { was_killed: *ending == Ending::Killed, ..ProgramFacts::default() })
    }

    pub(super) fn discarded_files(&self) -> Vec<String> {
        self.files.discarded(self.process.as_ref().map(Process::program))
    }

    pub(super) fn is_deadlocked(&self) -> bool {
        self.process.as_ref().is_some_and(Process::is_deadlocked)
    }

    /// The number and the digest of the files that its processes have read; `None` if it has had no process.
    pub(super) fn files_read(&self) -> Option<(u32, u64)> {
        let all = self
            .past_processes
            .iter()
            .map(|(.., files)| *files)
            .chain(self.process.as_ref().map(Process::files_read));
        all.map(|it| (it.count, it.digest)).reduce(|sum, next| (sum.0 + next.0, sum.1.wrapping_add(next.1)))
    }

    // ---- external clients -------------------------------------------------------------------------------------

    /// Gives the terminal to a client outside the simulation. Input is stored for that client from now on.
    pub(super) fn attach_external_client(&mut self, io: &mut Io) {
        self.external.get_or_insert_default();
        io.directory.mark_as_external_client(self.host);
    }

    /// Notes that the external client is a test's own.
    pub(super) fn judge_writes(&mut self) {
        self.is_own_client = true;
    }

    /// Applies a request of the external client, and stores an immediate answer like any other input.
    pub(super) fn apply_external_request(&mut self, request: ProgramEffect, cx: &mut ClusterContext<'_>) {
        if let Some(input) = self.apply_effect(request, cx) {
            self.external.get_or_insert_default().received.push(input);
        }
    }

    /// Takes the input that has arrived for the external client since the last call.
    pub(super) fn take_external_input(&mut self) -> Vec<ProgramInput> {
        let received = self.external.as_mut().map(|it| &mut it.received).filter(|it| !it.is_empty());
        // Unlike `mem::take`, `split_off` leaves the list its capacity for the next replies.
        received.map(|received| received.split_off(0)).unwrap_or_default()
    }

    pub(super) fn take_replication_bytes(&mut self) -> Vec<(u32, Vec<u8>)> {
        self.external.as_mut().map(|it| std::mem::take(&mut it.replication_bytes)).unwrap_or_default()
    }

    /// Encodes a piece of a snapshot or of the replication stream for a real client. Other clients ignore such pieces.
    fn store_replication_bytes(&mut self, number: u32, feed: &Payload, cx: &ClusterContext<'_>) {
        if cx.io.directory.script_stacks_of_real_clients(self.host).is_none() {
            return;
        }
        let conn = self.connection(number);
        let Some((conn, external)) = conn.zip(self.external.as_mut()) else { return };
        let compresses = cx.hosts.compresses_snapshots(cx.io.node_at_end(conn, End::Acceptor));
        external
            .replication_bytes
            .push((number, external.encoder.encode(conn, feed, compresses, &cx.io.registry)));
    }
}

/// Each batch takes two round trips from redis-cli to the source, and one from there to the target (CL-27).
fn batches_ns(batches: SkippedBatches, terminal: HostIx, io: &Io) -> u64 {
    let host = |address| {
        io.addresses.route_connection(io.addresses.ip(terminal), address).map_or(terminal, |it| it.0)
    };
    let trip = |one, other| (io.network.mean_latency(one, other) + io.network.mean_latency(other, one)).0;
    let source = host(batches.source);
    let target = host(batches.target);
    batches.count.saturating_mul(2 * trip(terminal, source) + trip(source, target))
}
