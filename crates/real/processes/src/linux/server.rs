//! A running server or user's program: the loop that passes calls to the kernel and orders to the processes.

use std::fmt;
use std::io::Write;
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use rcsim_preload::channel::{CallHeader, request};
use rcsim_process_api::{
    Awaited, BinaryError, BinaryProcess, Clock, Exit, FilesRead, HANG_STACK, Input, Launch, LeftFiles,
    Output, OutputWatcher, Query, STACK_OVERFLOW, SocketId, Wait,
};

use super::executable::Executable;
use super::kernel::{Calls, Kernel};
use super::launcher::Surroundings;
use super::letter::Letter;
use super::queries::{Queries, Question};
use super::sanitizer::REPORTED;
use super::system::{Loss, Processes, Usage, overwritten};

/// Names the host whose system calls are printed.
const TRACE_VARIABLE: &str = "RCSIM_TRACE_CALLS";

pub(super) struct Server {
    executable: Arc<Executable>,
    program: String,
    launch: Launch,
    /// `None` for a server.
    surroundings: Option<Surroundings>,
    /// Gets the files of a user's program when it is dropped.
    collector: Option<Sender<LeftFiles>>,
    /// Behind a lock only because [`BinaryProcess::query`] takes `&self`.
    state: Mutex<State>,
}

struct State {
    kernel: Kernel,
    processes: Processes,
    letter: Letter,
    queries: Queries,
    /// Whether the library has yet to report that it is ready.
    is_loading: bool,
    /// `None` for a server.
    surroundings: Option<Surroundings>,
    /// The reason why the server cannot be run any further.
    failure: Option<BinaryError>,
    /// Everything that has reached the server, if it is kept.
    history: Option<Vec<Step>>,
}

#[derive(Clone)]
enum Step {
    Push(Input),
    Run(Clock),
    /// Queries allocate memory, so a replay repeats them to get the same addresses.
    Ask(Question),
}

impl Server {
    pub(super) fn start(
        executable: &Arc<Executable>,
        program: &str,
        launch: Launch,
    ) -> Result<Self, BinaryError> {
        Self::start_in(None, executable, program, launch)
    }

    pub(super) fn start_in(
        surroundings: Option<Surroundings>,
        executable: &Arc<Executable>,
        program: &str,
        launch: Launch,
    ) -> Result<Self, BinaryError> {
        let mut kernel = Kernel::new(&launch, program);
        if std::env::var_os(TRACE_VARIABLE).is_some_and(|host| host == *launch.host_name) {
            kernel.start_call_trace();
        }
        let mut variables = Vec::new();
        if let Some(surroundings) = &surroundings {
            kernel.prepare_user_program(surroundings, &launch);
            variables
                .extend(surroundings.variables.iter().map(|(name, value)| (name.as_str(), value.clone())));
        }
        let arguments = [program.to_owned()].into_iter().chain(launch.arguments.iter().cloned()).collect();
        let processes = Processes::start(executable, arguments, &variables, kernel.server_id())?;
        processes.mapped_memory().into_iter().for_each(|memory| kernel.map_files_in(memory));
        let history = launch.keeps_inputs.then(Vec::new);
        let state = State {
            kernel,
            processes,
            letter: Letter::default(),
            queries: Queries::default(),
            is_loading: true,
            surroundings: surroundings.clone(),
            failure: None,
            history,
        };
        Ok(Self {
            executable: Arc::clone(executable),
            program: program.to_owned(),
            launch,
            surroundings,
            collector: None,
            state: state.into(),
        })
    }

    pub(super) fn sending_files_to(mut self, collector: Option<Sender<LeftFiles>>) -> Self {
        self.collector = collector;
        self
    }

    pub(super) fn watched_by(mut self, watcher: Option<OutputWatcher>) -> Self {
        self.state_mut().kernel.set_watcher(watcher);
        self
    }

    /// Copies a user's program with all its processes. `None` if it does not run, or cannot be copied.
    pub(super) fn fork(&self) -> Option<Self> {
        let mut original = self.lock();
        if original.is_loading || original.failure.is_some() {
            return None;
        }
        let processes = original.processes.fork()?;
        let mut kernel = original.kernel.clone();
        kernel.map_files_in(processes.mapped_memory()?);
        let state = State {
            kernel,
            processes,
            letter: Letter::default(),
            queries: Queries::default(),
            is_loading: false,
            surroundings: self.surroundings.clone(),
            failure: None,
            history: original.history.clone(),
        };
        Some(Self {
            executable: Arc::clone(&self.executable),
            program: self.program.clone(),
            launch: self.launch.clone(),
            surroundings: self.surroundings.clone(),
            collector: None,
            state: state.into(),
        })
    }

    /// What the server's processes have used since their start or their fork, with its files.
    pub(super) fn usage(&self) -> Usage {
        let mut state = self.lock();
        let usage = state.processes.usage();
        Usage { bytes: usage.bytes + state.kernel.written_bytes(), ..usage }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn state_mut(&mut self) -> &mut State {
        self.state.get_mut().unwrap_or_else(PoisonError::into_inner)
    }

    fn try_replay(&self) -> Result<Self, BinaryError> {
        let original = self.lock();
        let history = original.history.as_ref().ok_or_else(|| {
            BinaryError::Unsupported(format!(
                "cannot copy a {} binary whose inputs were not kept",
                self.executable.noun()
            ))
        })?;
        let mut copy =
            Self::start_in(self.surroundings.clone(), &self.executable, &self.program, self.launch.clone())?;
        for step in history.iter().cloned() {
            match step {
                Step::Push(input) => copy.push(input),
                Step::Run(clock) => drop(copy.run(clock, &mut Vec::new())?),
                Step::Ask(question) => drop(copy.state_mut().ask(question)),
            }
        }
        Ok(copy)
    }
}

impl BinaryProcess for Server {
    fn push(&mut self, input: Input) {
        let state = self.state_mut();
        state.record(|| Step::Push(input.clone()));
        state.kernel.push(input);
    }

    fn run(&mut self, clock: Clock, outputs: &mut Vec<Output>) -> Result<Wait, BinaryError> {
        let state = self.state_mut();
        state.record(|| Step::Run(clock));
        if state.failure.is_none() {
            state.failure = state.run(clock).err();
            state.print_call_trace();
        }
        state.kernel.move_outputs_to(outputs);
        if let Some(error) = &state.failure {
            state.processes.abort();
            return Err(error.clone());
        }
        Ok(state.kernel.wait())
    }

    fn query(&self, query: Query<'_>) -> Option<Vec<u8>> {
        self.lock().ask(Question::from(query))
    }

    fn unread_bytes(&self, socket: SocketId) -> u64 {
        self.lock().kernel.unread_bytes(socket)
    }

    fn backlog_room(&self, port: u16) -> Option<u32> {
        self.lock().kernel.backlog_room(port)
    }

    fn awaited(&self) -> Awaited {
        self.lock().kernel.awaited()
    }

    fn files_read(&self) -> FilesRead {
        self.lock().kernel.files_read()
    }

    fn written_paths(&self) -> Vec<String> {
        self.lock().kernel.written_paths()
    }

    fn copy_files(&self) -> LeftFiles {
        self.lock().kernel.copy_files()
    }

    fn replay(&self) -> Box<dyn BinaryProcess> {
        match self.try_replay() {
            Ok(copy) => Box::new(copy),
            Err(error) => Box::new(FailedCopy(error)),
        }
    }

    fn real_process_id(&self) -> u32 {
        self.lock().processes.server_id()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if self.surroundings.as_ref().is_some_and(|it| it.reporters.is_some()) {
            self.state_mut().kernel.collect_compiled_files();
        }
        if let Some(collector) = &self.collector {
            // A command that has failed no longer waits for the files.
            let _ = collector.send(self.copy_files());
        }
    }
}

impl fmt::Debug for Server {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Server").field("launch", &self.launch).finish_non_exhaustive()
    }
}

impl State {
    fn record(&mut self, step: impl FnOnce() -> Step) {
        if let Some(history) = &mut self.history {
            history.push(step());
        }
    }

    fn print_call_trace(&mut self) {
        for line in self.kernel.take_call_trace() {
            // A closed pipe must not end the run.
            let _ = std::io::stderr().write_all((line + "\n").as_bytes());
        }
    }

    fn run(&mut self, clock: Clock) -> Result<(), BinaryError> {
        self.kernel.set_clock(clock);
        if std::mem::take(&mut self.is_loading) {
            let outcome = self.processes.wait(0);
            self.receive(0, outcome)?;
            self.surroundings.iter().for_each(|it| it.files.note_mapped(self.processes.server_id()));
        }
        loop {
            let turn = self.kernel.next_turn()?;
            self.print_call_trace();
            if turn.is_none() {
                self.kernel.end_if_deadlocked();
            }
            while let Some(slot) = self.kernel.take_ended_slot() {
                self.processes.kill(slot);
            }
            self.kernel.free_unmapped_files(|slots| self.processes.mapped_windows(slots));
            let Some(turn) = turn else { return Ok(()) };
            if turn.is_main_thread() {
                self.queries.begin_turn(&mut self.letter);
            }
            self.kernel.write_letter(&turn, &mut self.letter);
            let outcome = match self.kernel.take_load().zip(self.surroundings.as_ref()) {
                Some((load, surroundings)) => {
                    surroundings.note_command(&load.name);
                    self.processes
                        .replace(turn.slot, *load, &self.letter)
                        .map(|id| surroundings.files.note_mapped(id))
                }
                None => self.processes.resume(turn.slot, &self.letter),
            };
            self.receive(turn.slot, outcome)?;
            self.kernel.obey_watcher();
            if self.kernel.has_just_reported_polling() {
                return Ok(());
            }
        }
    }

    /// Executes the calls that the process in a slot has left in the mailbox.
    fn receive(&mut self, slot: usize, outcome: Result<(), Loss>) -> Result<(), BinaryError> {
        if outcome.is_ok() && !Calls::are_complete(self.processes.calls()) {
            return Err(overwritten("a system call is malformed"));
        }
        let sanitizer = self.processes.sanitizer();
        let mut outcome = outcome;
        for call in Calls::new(self.processes.calls()) {
            if sanitizer.writes(&call) {
                if sanitizer.follow(&call, slot, false, &mut self.kernel)? {
                    outcome = Err(Loss::Reported);
                    break;
                }
            } else if call.number == request::NODE_FLAGS && call.predicted != CallHeader::WAITS {
                self.queries.keep_node_flags((call.arguments[0] != 0).then(|| self.processes.text()));
            } else if outcome.is_ok() || call.predicted != CallHeader::WAITS {
                self.kernel.execute(&call)?;
            }
        }
        match outcome {
            Ok(()) => {}
            Err(Loss::Spinning(stack)) => {
                if !stack.is_empty() {
                    self.kernel.log(format!("{HANG_STACK}{}\n", stack.join(" < ")));
                }
                self.kernel.end_process(0, Exit::Spinning);
            }
            Err(Loss::StackOverflow) => {
                let line =
                    if slot == 0 { STACK_OVERFLOW } else { "rcsim: a forked child's stack overflowed" };
                self.kernel.log(format!("{line}\n"));
                self.kernel.end_process(slot, Exit::Signal(libc::SIGSEGV));
            }
            Err(Loss::Reported) => self.kernel.end_process(0, REPORTED),
            Err(Loss::Failed(error)) => return Err(error),
        }
        Ok(())
    }

    fn ask(&mut self, question: Question) -> Option<Vec<u8>> {
        if self.failure.is_some() || !self.kernel.can_answer_queries() {
            return None;
        }
        self.record(|| Step::Ask(question.clone()));
        let answer = self.queries.ask(question, &mut self.kernel, &mut self.processes, &mut self.letter);
        answer.unwrap_or_else(|error| {
            self.processes.abort();
            self.failure = Some(error);
            None
        })
    }
}

/// The result of a replay that has failed.
#[derive(Clone, Debug)]
pub(super) struct FailedCopy(pub(super) BinaryError);

impl BinaryProcess for FailedCopy {
    fn push(&mut self, _: Input) {}

    fn run(&mut self, _: Clock, _: &mut Vec<Output>) -> Result<Wait, BinaryError> {
        Err(self.0.clone())
    }

    fn query(&self, _: Query<'_>) -> Option<Vec<u8>> {
        None
    }

    fn unread_bytes(&self, _: SocketId) -> u64 {
        0
    }

    fn replay(&self) -> Box<dyn BinaryProcess> {
        Box::new(self.clone())
    }

    fn real_process_id(&self) -> u32 {
        0
    }
}
