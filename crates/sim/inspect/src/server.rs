//! A real server process together with everything that is known about it.

mod view;

use std::sync::Arc;

use rcsim_observe::binaries::OmissionKind;
use rcsim_observe::impact::{DownCause, Refusals};
use rcsim_observe::{CrashReport, Event, NodeView, Reconfiguration, StoredValue};
use rcsim_process_api::{BinaryError, BinaryProcess, Clock, Exit, Input, Output, SocketId, Wait};
use rcsim_protocol::settings::LogLevel;
use rcsim_protocol::{Command, Registry, Series, Settings};

use crate::cluster::ClusterInspector;
use crate::context::Context;
use crate::crash_log::CrashLog;
use crate::data::{DataInspector, Expiries, WriteCount};
use crate::log_line::LineSplitter;

/// The facts about a server that are known before it starts.
#[derive(Clone, Debug)]
pub struct Start {
    /// The settings with which the server starts. Its log level must be `verbose`, whatever these say.
    pub settings: Settings,
    /// The release series of the server.
    pub series: Series,
    /// The lookups in the command table, which belongs to the node because its rows hold the handlers.
    pub command_keys: CommandKeys,
}

/// What a command table knows about the keys of a command.
#[derive(Clone, Copy, Debug)]
pub struct CommandKeys {
    /// The keys among the arguments; `None` for an unknown command.
    pub keys_of: fn(&Command) -> Option<Vec<&[u8]>>,
    /// Whether the command may change keys.
    pub may_change_keys: fn(&Command) -> bool,
}

/// An output of a server, or an event that its outputs show.
#[derive(Clone, Debug)]
pub enum Step {
    /// The host has to carry this out.
    Output(Output),
    /// The host has to record this.
    Event(Event),
    /// The checkers have to know of this command.
    Reconfiguration(Reconfiguration),
}

/// A server process whose inputs and outputs are inspected. A clone is a replay.
#[derive(Debug)]
pub struct InspectedServer {
    process: Box<dyn BinaryProcess>,
    inspectors: Inspectors,
    /// An empty buffer for the outputs of a run.
    outputs: Vec<Output>,
}

/// Everything that is known about the process.
#[derive(Clone, Debug)]
struct Inspectors {
    /// How the process was started. The settings in here follow CONFIG SET.
    start: Start,
    log: LineSplitter,
    cluster: ClusterInspector,
    data: DataInspector,
    crash_log: CrashLog,
    crash_report: Option<CrashReport>,
}

impl Clone for InspectedServer {
    fn clone(&self) -> InspectedServer {
        InspectedServer {
            process: self.process.replay(),
            inspectors: self.inspectors.clone(),
            outputs: Vec::new(),
        }
    }
}

impl InspectedServer {
    /// Begins to inspect a process that has not run yet.
    pub fn new(process: Box<dyn BinaryProcess>, start: Start) -> InspectedServer {
        let inspectors = Inspectors {
            data: DataInspector::new(&start),
            start: Start { settings: Settings { loglevel: LogLevel::Verbose, ..start.settings }, ..start },
            log: LineSplitter::default(),
            cluster: ClusterInspector::default(),
            crash_log: CrashLog::default(),
            crash_report: None,
        };
        InspectedServer { process, inspectors, outputs: Vec::new() }
    }

    /// See [`BinaryProcess::push`].
    pub fn push(&mut self, input: Input) {
        let Inspectors { cluster, data, start, .. } = &mut self.inspectors;
        if !cluster.on_input(&input, &start.settings) {
            data.on_input(&input);
        }
        self.process.push(input);
    }

    /// Reports the writes on this connection as events, because they appear in no client history.
    pub fn record_writes_of(&mut self, socket: SocketId) {
        self.inspectors.data.record_writes_of(socket);
    }

    /// Like [`BinaryProcess::run`], with the events among the outputs. The events of the cluster protocol precede the
    /// outputs, so a vote is judged before a later fsync of the same run takes effect.
    ///
    /// # Errors
    /// The process has left the simulation, and must be dropped.
    pub fn run(
        &mut self,
        clock: Clock,
        registry: &mut Registry,
        steps: &mut Vec<Step>,
    ) -> Result<Wait, BinaryError> {
        self.inspectors.before_run(&*self.process, clock, registry, steps);
        self.outputs.clear();
        let wait = self.process.run(clock, &mut self.outputs)?;
        self.inspectors.inspect(&*self.process, clock, wait, &mut self.outputs, registry, steps);
        Ok(wait)
    }

    /// The changes whose save or broadcast has become overdue, each with a clause about the server. Call it after each
    /// run that ends with the server waiting in its event loop.
    pub fn check_omissions(&mut self) -> Vec<(OmissionKind, String)> {
        self.inspectors.cluster.check_omissions()
    }

    /// The node's view of the cluster; `None` until the server has read or created its node table.
    pub fn node_view(&self) -> Option<&dyn NodeView> {
        self.inspectors.cluster.table().map(|_| self as &dyn NodeView)
    }

    /// What a master would refuse now; `None` for a replica.
    pub fn refusals(&self) -> Option<Refusals> {
        let Inspectors { cluster, data, start, .. } = &self.inspectors;
        let Refusals { read, write } = data.refusals();
        let down =
            (!cluster.is_state_ok() && read != Some(DownCause::Loading)).then_some(DownCause::ClusterDown);
        let read = if start.settings.cluster_allow_reads_when_down { read } else { down.or(read) };
        cluster.facts().is_master.then_some(Refusals { read, write: down.or(write) })
    }

    /// The settings of the server, with the changes of CONFIG SET.
    pub fn current_settings(&self) -> &Settings {
        &self.inspectors.start.settings
    }

    /// The value of a key in the server's memory.
    pub fn stored_value(&self, key: &[u8]) -> Option<StoredValue> {
        self.inspectors.data.stored_value(self.process(), key)
    }

    /// Equal counts show that no write has changed a key in between. `None` if the server does not tell.
    pub fn write_count(&self) -> Option<WriteCount> {
        WriteCount::query(self.process())
    }

    /// When the server's keys expire. If some do and a key has changed, this takes a snapshot.
    ///
    /// # Errors
    /// The reason why there is no snapshot, as a clause.
    pub fn expiries(&self) -> Result<Arc<Expiries>, &'static str> {
        self.inspectors.data.expiries(self.process())
    }

    /// The report that the server wrote when it crashed.
    pub fn crash_report(&self) -> Option<&CrashReport> {
        self.inspectors.crash_report.as_ref()
    }

    /// The process, for the methods that do not change it.
    pub fn process(&self) -> &dyn BinaryProcess {
        &*self.process
    }
}

impl Inspectors {
    fn before_run(
        &mut self,
        process: &dyn BinaryProcess,
        clock: Clock,
        registry: &mut Registry,
        steps: &mut Vec<Step>,
    ) {
        let contested = self.cluster.before_run(registry);
        let mut cx = Context::new(process, clock, registry, &mut self.start, self.cluster.facts(), steps);
        self.data.before_run(contested.as_ref(), &mut cx);
    }

    /// Moves the outputs of a run to `steps`, together with the events that they show.
    fn inspect(
        &mut self,
        process: &dyn BinaryProcess,
        clock: Clock,
        wait: Wait,
        outputs: &mut Vec<Output>,
        registry: &mut Registry,
        steps: &mut Vec<Step>,
    ) {
        let first_step = steps.len();
        let mut cx = Context::new(process, clock, registry, &mut self.start, self.cluster.facts(), steps);
        let mut exit = None;
        for output in outputs.drain(..) {
            match &output {
                Output::Exit(how) => {
                    exit = Some(*how);
                    break;
                }
                Output::Log(bytes) => self.log.split(bytes, |line| {
                    self.crash_log.read_line(line);
                    self.cluster.on_log_line(line, cx.registry);
                    self.data.on_log_line(line, &mut cx);
                }),
                _ if self.cluster.on_output(&output, cx.settings, cx.registry) => (),
                _ => self.data.on_output(&output, &mut cx),
            }
            cx.steps.push(Step::Output(output));
        }
        let events = self.cluster.end_run(wait, exit.is_some(), self.data.has_booted(), &mut cx);
        cx.steps.splice(first_step..first_step, events.map(Step::Event));
        cx.cluster = self.cluster.facts();
        match exit {
            None => self.data.end_run(wait, &mut cx),
            Some(exit) => {
                self.data.on_exit(&mut cx);
                self.report_exit(exit, steps);
            }
        }
    }

    fn report_exit(&mut self, exit: Exit, steps: &mut Vec<Step>) {
        let (why, report) = self.crash_log.finish(exit).unwrap_or((self.cluster.cause_of(exit), None));
        self.crash_report = report;
        steps.extend([Step::Event(Event::Exited { why }), Step::Output(Output::Exit(exit))]);
    }
}
