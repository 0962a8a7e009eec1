//! The process of an `exec` entry: a user's program on the simulated kernel, which owns the application of its terminal.

mod output;
mod platform;
mod sockets;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use rcsim_devices::HostIx;
use rcsim_engine::{Nanos, Span};
use rcsim_observe::{Gap, Place};
use rcsim_process_api::{BinaryProcess, Clock, Exit, FilesRead, HostFiles, Input, Invocation, Note, Output};
use rcsim_scenario::{Action, MemberRole};

use super::application::Application;
use super::command_line::expand_lines;
use crate::event::{TerminalIx, WorldEvent};
use crate::io::{HostEvent, Io, host_of};
use crate::timeline::ClusterContext;
use output::Printer;
use platform::PlatformSockets;
use sockets::Sockets;

/// The variable with the nodes, as in `n1:6379,n2:6379`.
const NODES_VARIABLE: &str = "RCSIM_NODES";
/// The monotonic clock at virtual time 0, in ns. Programs take 0 for "long ago".
const UPTIME_NS: u64 = 86_400_000_000_000;
/// The exit status that a shell shows for a program that it cannot execute.
const CANNOT_EXECUTE: i32 = 126;
/// A shell adds the number of a fatal signal to this status.
const SIGNAL_STATUS: i32 = 128;

/// What a program's [`ProgramRun`](rcsim_observe::summary::ProgramRun) does not show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProgramFacts {
    /// Whether a fault has killed it.
    pub was_killed: bool,
    /// The nodes on whose connections its threads read or poll.
    pub awaited_nodes: Vec<Place>,
    /// Whether a thread sleeps, or waits with a timeout.
    pub has_timer: bool,
    /// Whether the program's main thread waits for a lock or for another thread.
    pub has_lock: bool,
    /// The hosts of the other programs on whose connections its threads read or poll.
    pub awaited_programs: Vec<String>,
    /// Whether the program has a port that other programs can reach.
    pub is_listening: bool,
    /// The host at the other end of a closed connection that it reads or writes in a loop.
    pub spins_on: Option<String>,
}

/// One start of a program.
#[derive(Clone, Copy, Debug)]
pub(super) struct Start {
    pub(super) terminal: TerminalIx,
    pub(super) incarnation: u32,
    pub(super) entry: usize,
    /// The program's index in the journal's list of programs.
    pub(super) journal_index: usize,
}

/// The way in which a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Status(i32),
    Killed,
}

#[derive(Clone, Debug)]
pub(super) struct Process {
    start: Start,
    program: Replayable,
    sockets: Sockets,
    platform: PlatformSockets,
    printer: Printer,
    /// The times of the timers in the event queue.
    timers: BTreeSet<Nanos>,
    /// The host names, with their addresses, that the program was given last.
    host_names: BTreeMap<String, IpAddr>,
    is_paused: bool,
}

#[derive(Debug)]
struct Replayable(Box<dyn BinaryProcess>);

impl Clone for Replayable {
    fn clone(&self) -> Replayable {
        Replayable(self.0.replay())
    }
}

impl Process {
    /// Creates the process, or returns the exit status of one that cannot start.
    pub(super) fn new(
        start: Start,
        host: HostIx,
        seed: u64,
        files: Option<Arc<dyn HostFiles>>,
        cx: &mut ClusterContext<'_>,
    ) -> Result<Process, i32> {
        let mut printer = Printer::new(start.journal_index);
        // Callers without a launcher, such as the lab, cannot take an error of the run.
        let Some(launcher) = cx.io.binaries.launcher() else {
            printer.print(
                b"rcsim: not started; \"exec\" needs the command line and --allow-exec\n",
                true,
                cx,
            );
            return Err(CANNOT_EXECUTE);
        };
        let program = launcher.start(invocation(start.entry, host, seed, files, cx.io));
        let program = Replayable(program.map_err(|error| fail_run(start, error.to_string(), cx))?);
        Ok(Process {
            start,
            program,
            sockets: Sockets::default(),
            platform: PlatformSockets::default(),
            printer,
            timers: BTreeSet::new(),
            host_names: BTreeMap::new(),
            is_paused: false,
        })
    }

    pub(super) fn program(&self) -> &dyn BinaryProcess {
        &*self.program.0
    }

    pub(super) fn start(&self) -> Start {
        self.start
    }

    pub(super) fn files_read(&self) -> FilesRead {
        self.program.0.files_read()
    }

    pub(super) fn is_deadlocked(&self) -> bool {
        let awaited = self.program.0.awaited();
        awaited.has_lock && !awaited.has_timer && awaited.sockets.is_empty() && !self.sockets.is_listening()
    }

    pub(super) fn facts(&self, application: &Application, io: &Io) -> ProgramFacts {
        let awaited = self.program.0.awaited();
        let mut nodes = BTreeSet::new();
        nodes.extend(
            awaited.sockets.iter().filter_map(|&socket| application.node_of(self.sockets.stream(socket)?)),
        );
        let mut others = BTreeSet::new();
        others.extend(awaited.sockets.iter().filter_map(|&socket| self.sockets.other_host(socket)));
        others.retain(|host| io.directory.place_of(*host).is_none());
        let name = |host| io.directory.name(host).to_owned();
        let own = application.host();
        ProgramFacts {
            was_killed: false,
            awaited_programs: others.into_iter().map(name).collect(),
            is_listening: self.sockets.is_listening(),
            spins_on: awaited.spins_on.map(|socket| name(self.sockets.other_host(socket).unwrap_or(own))),
            awaited_nodes: Vec::from_iter(nodes),
            has_timer: awaited.has_timer,
            has_lock: awaited.has_lock,
        }
    }

    /// Passes the application's events to the program, and runs it until it waits. Returns its end if that has come.
    pub(super) fn run(
        &mut self,
        application: &mut Application,
        cx: &mut ClusterContext<'_>,
    ) -> Option<Ending> {
        let result = self.try_run(application, cx);
        self.sockets.publish_backlog_room(&*self.program.0, application.host(), cx.io);
        result.unwrap_or_else(|cause| Some(Ending::Status(fail_run(self.start, cause, cx))))
    }

    /// The error is the reason why the program cannot be simulated any further.
    fn try_run(
        &mut self,
        application: &mut Application,
        cx: &mut ClusterContext<'_>,
    ) -> Result<Option<Ending>, String> {
        let now = cx.schedule.now();
        let wall_ns = cx.io.start_ms.saturating_mul(1_000_000).saturating_add_unsigned(now.0);
        let wall_ns = wall_ns.saturating_add(application.clock().error_ns(now));
        let clock = Clock { monotonic_ns: UPTIME_NS + now.0, wall_ns };
        let mut outputs = Vec::new();
        let mut events = application.take_events();
        self.timers.remove(&now);
        if self.host_names != *cx.io.registry.host_names() {
            self.host_names.clone_from(cx.io.registry.host_names());
            self.program.0.push(Input::HostNames(self.host_names.clone()));
        }
        loop {
            if events.iter().any(|event| matches!(event, HostEvent::Killed)) {
                return Ok(Some(Ending::Killed));
            }
            events.into_iter().for_each(|event| self.handle_event(event, application));
            if self.is_paused {
                return Ok(None);
            }
            while let Some(input) = self.platform.take_due_input(now) {
                self.program.0.push(input);
            }
            let wait = self.program.0.run(clock, &mut outputs);
            let mut has_input = false;
            for output in outputs.drain(..) {
                cx.io.requests.note_output(application.host(), &output);
                match output {
                    Output::Log(bytes) => self.printer.print(&bytes, false, cx),
                    Output::ErrorLog(bytes) => self.printer.print(&bytes, true, cx),
                    Output::ChildFailed(exit) => application.note_failed_child(now.0, exit_status(exit)?),
                    Output::Note(Note::Listens(port)) if sockets::is_local_node(port, application, cx) => {
                        return Err(format!(
                            "the program listens on port {port}, which leads to a node; do not start that server, or \
                             give the nodes other ports"
                        ));
                    }
                    Output::Note(note) => take_note(note, now, application),
                    Output::Exit(exit) => {
                        return exit_status(exit).map(|status| Some(Ending::Status(status)));
                    }
                    _ => has_input |= self.use_socket(output, application, cx)?,
                }
            }
            let until_ns = wait.map_err(|error| error.to_string())?.until_ns;
            events = application.take_events();
            if events.is_empty() && !has_input {
                if let Some(ns) = until_ns {
                    let delay = application.delay().unwrap_or(Span::ZERO);
                    self.set_timer(Nanos(ns - UPTIME_NS).max(now) + delay, cx);
                }
                self.platform.next_due().into_iter().for_each(|at| self.set_timer(at, cx));
                return Ok(None);
            }
        }
    }

    /// Returns whether the program has got an immediate answer.
    fn use_socket(
        &mut self,
        output: Output,
        application: &mut Application,
        cx: &mut ClusterContext<'_>,
    ) -> Result<bool, String> {
        let host = application.host();
        let output = match cx.io.controllers.entry_on(host) {
            Some(entry) => self.platform.take(output, entry, cx.io.addresses.ip(host), cx),
            None => Some(output),
        };
        let Some(output) = output else { return Ok(false) };
        let answer = self.sockets.apply(output, application, cx)?;
        Ok(answer.map(|answer| self.program.0.push(answer)).is_some())
    }

    fn handle_event(&mut self, event: HostEvent, application: &Application) {
        match event {
            HostEvent::Paused => self.is_paused = true,
            HostEvent::Terminated => self.program.0.push(Input::Terminate),
            HostEvent::Resumed => {
                self.is_paused = false;
                self.program.0.push(Input::Continue);
            }
            _ => self
                .sockets
                .input_for(event, application)
                .into_iter()
                .for_each(|input| self.program.0.push(input)),
        }
    }

    /// An earlier timer is enough, because the process then sets the next one.
    fn set_timer(&mut self, at: Nanos, cx: &mut ClusterContext<'_>) {
        if self.timers.first().is_none_or(|&first| at < first) {
            let Start { terminal, incarnation, .. } = self.start;
            self.timers.insert(at);
            cx.schedule.at(at, WorldEvent::Program { terminal, incarnation });
        }
    }
}

fn invocation(
    entry: usize,
    host: HostIx,
    seed: u64,
    files: Option<Arc<dyn HostFiles>>,
    io: &Io,
) -> Invocation {
    let Action::Exec { words, variables, .. } = &io.plan[entry].action else {
        panic!("entry {entry} was started as a process but is no exec")
    };
    let nodes = (NODES_VARIABLE.to_owned(), Some(node_addresses(io).join(",")));
    Invocation {
        host_name: io.directory.name(host).to_owned(),
        ip: io.addresses.ip(host),
        words: expand_lines(words, io),
        variables: [nodes]
            .into_iter()
            .chain(variables.iter().map(|it| (it.name.clone(), it.value.clone())))
            .collect(),
        seed,
        keeps_inputs: io.binaries.keeps_inputs(),
        files,
    }
}

/// Leaves out the spare nodes of a formed cluster, which would tell a client that there are no slots.
fn node_addresses(io: &Io) -> Vec<String> {
    let members = io.scenario.cluster.members().into_iter();
    let members = members.filter(|it| it.role != MemberRole::Bare || !io.scenario.cluster.formed);
    let address =
        |place| format!("{}:{}", io.directory.name(host_of(place)), io.addresses.ports(place).client);
    let places = members.filter_map(|member| io.directory.find_node(&member.name));
    places.filter(|place| !io.directory.only_serves(*place)).map(address).collect()
}

fn take_note(note: Note, now: Nanos, application: &mut Application) {
    match note {
        Note::Listens(port) => application.note_own_port(port),
        Note::TestReport(line) => application.note_test_report(now.0, line),
        Note::UnknownCall(name) => application.note_gap(Gap::SystemCall(name)),
        Note::IgnoredOption(name) => application.note_gap(Gap::IgnoredOption(name)),
        Note::RefusedProgram { path, reason } => application.note_gap(Gap::Program { path, reason }),
        Note::Started { directory, home } => {
            let installation = application.installation_mut();
            (installation.directory, installation.home) = (directory, home);
        }
        Note::UsesNetwork { path, length } => {
            let executables = &mut application.installation_mut().executables;
            if executables.iter().all(|(known, _)| *known != path) {
                executables.push((path, length));
            }
        }
    }
}

fn exit_status(exit: Exit) -> Result<i32, String> {
    match exit {
        Exit::Status(status) => Ok(status),
        Exit::Signal(number) => Ok(SIGNAL_STATUS + number),
        Exit::Spinning | Exit::Deadlocked => Err(
            "the program has computed for 10 s without a system call: it hangs in a loop, or spins until another thread \
             acts, which is not simulated; let the loop sleep, or use `rcsim serve`"
                .to_owned(),
        ),
    }
}

/// Ends the run with an error, and returns the status of the program.
fn fail_run(start: Start, cause: String, cx: &mut ClusterContext<'_>) -> i32 {
    let run = &cx.io.journal.programs[start.journal_index];
    let lines = run.shown().lines().map(str::to_owned).collect();
    cx.io.binaries.fail_on_host(run.terminal.clone(), cx.schedule.now(), cause, lines);
    CANNOT_EXECUTE
}
