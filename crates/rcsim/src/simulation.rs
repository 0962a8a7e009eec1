//! A running simulation, with the invariant checkers.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt;

use rcsim_observe::summary::{NodeSummary, Summary};
use rcsim_observe::{FaultLedger, Finding, Names, Operation, Record, WorldView};
use rcsim_protocol::Reply;
use rcsim_runner::{JudgedRun, SteeredRun};
use rcsim_scenario::{Argument, Scenario, Span, State};

use crate::connection_commands::needs_connection;
use crate::invariants::Invariants;
use crate::programs::OwnProgram;
use crate::unseen_findings::{Seen, answer_for_findings};
use crate::{Builder, Error, ForkError, failure, foreign_cases, rerun};

/// A simulated cluster that test code controls step by step. A clone is a fork: both continue independently from the
/// same state. Real servers fall silent in a clone, and a running program of the test is replayed from its start,
/// with all its side effects; [`Simulation::fork`] guards against both. Server binaries
/// are copied by replaying their inputs, which takes as long as the run so far.
///
/// | To | Use |
/// |---|---|
/// | start | [`builder`](Self::builder), [`from_scenario`](Self::from_scenario) |
/// | let time pass | [`run_for`](Self::run_for), [`recovers_within`](Self::recovers_within), [`reaches`](Self::reaches) |
/// | hit a process | [`crash`](Self::crash), [`restart`](Self::restart), [`pause`](Self::pause), [`resume`](Self::resume) |
/// | break the network | [`partition`](Self::partition), [`cut`](Self::cut), [`heal`](Self::heal) |
/// | ask a node | [`command`](Self::command), [`nodes`](Self::nodes), [`select`](Self::select) |
/// | judge | [`invariant`](Self::invariant), [`findings`](Self::findings), [`finish`](Self::finish) |
///
/// A method that names a node also takes the targets of scenarios, such as `master-of:{b}` or `replica-of:n1`.
///
/// The invariants are checked all the time; violations of rcsim's own are in [`Simulation::findings`]. If a
/// test has asked neither for those nor for the verdict, a violation fails it when the simulation is dropped.
///
/// If a test panics, for example by `assert!`, its simulation prints a report of the run, and saves a scenario with the
/// same faults.
#[derive(Clone)]
pub struct Simulation {
    pub(crate) run: SteeredRun,
    pub(crate) names: Vec<String>,
    /// The number of connections that external clients have opened.
    pub(crate) connections: u32,
    pub(crate) own_programs: Vec<OwnProgram>,
    pub(crate) invariants: Invariants,
    /// Whether a failed test prints a report.
    reports_panics: bool,
    seen: Cell<Seen>,
    /// Whether an invariant that was not judged makes the run inconclusive.
    requires_judged: bool,
    /// The `--server` options of a command that repeats the run.
    pub(crate) server_options: Vec<String>,
}

impl Simulation {
    /// Starts a builder with the defaults.
    pub fn builder() -> Builder {
        Builder::new()
    }

    /// The cluster of a scenario at time 0. The timeline and the nemesis act as time passes. The expectations, the
    /// end and the budget of the scenario are ignored; use [`run`](crate::run) for them. Findings that its
    /// `accept` allow do not count.
    pub fn from_scenario(scenario: &Scenario, seed: u64) -> Simulation {
        Simulation::start(scenario, seed, None)
    }

    /// As [`Simulation::from_scenario`], but the clocks of the nodes show this Unix time, in ms, at time 0. Otherwise
    /// they start at a fixed date.
    pub fn from_scenario_at(scenario: &Scenario, seed: u64, unix_ms: i64) -> Simulation {
        Simulation::start(scenario, seed, Some(unix_ms))
    }

    fn start(scenario: &Scenario, seed: u64, unix_ms: Option<i64>) -> Simulation {
        Simulation::from_run(JudgedRun::steered(scenario, seed, unix_ms), Vec::new())
    }

    pub(crate) fn from_run(run: JudgedRun, server_options: Vec<String>) -> Simulation {
        foreign_cases::watch_panics();
        let names = run.world().scenario().node_names();
        Simulation {
            names,
            run: SteeredRun::new(run),
            connections: 0,
            own_programs: Vec::new(),
            invariants: Invariants::default(),
            reports_panics: true,
            seen: Cell::new(Seen::Nothing),
            requires_judged: false,
            server_options,
        }
    }

    /// A copy that continues independently from the same state.
    ///
    /// The copy replays each running program of the test from its start. If one has captured variables, which it may change
    /// a second time, a warning goes to standard error. If it changes none, use `clone`.
    ///
    /// # Errors
    /// [`ForkError`]: real servers are members of the cluster.
    pub fn fork(&self) -> Result<Simulation, ForkError> {
        if let servers @ [_, ..] = self.run.world().real_servers() {
            return Err(ForkError { real_servers: servers.iter().map(|it| it.name.clone()).collect() });
        }
        self.warn_of_replayed_programs();
        Ok(self.clone())
    }

    /// The virtual time since the start.
    pub fn now(&self) -> Span {
        Span::from_nanos(self.run.now_ns())
    }

    /// The time of the next event; `None` if there is none.
    pub fn next_at(&self) -> Option<Span> {
        self.run.engine().next_at().map(|at| Span::from_nanos(at.0))
    }

    /// Executes the next event. Returns `false` if there is none.
    pub fn step(&mut self) -> bool {
        let has_stepped = self.run.step(u64::MAX);
        self.invariants.assert(&self.run);
        has_stepped
    }

    /// Lets this much virtual time pass.
    pub fn run_for(&mut self, span: impl Into<Span>) {
        self.run_until(span, |_| false);
    }

    /// Lets time pass until a condition holds, but no longer than `limit`. The condition is checked after every
    /// event, so it should be cheap. Returns whether it holds; the time is then that of the event that made it true.
    pub fn run_until(
        &mut self,
        limit: impl Into<Span>,
        mut condition: impl FnMut(&dyn WorldView) -> bool,
    ) -> bool {
        let end_ns = self.run.now_ns().saturating_add(limit.into().as_nanos());
        !self.advance(end_ns, &mut |run| condition(&run.world().at(run.now_ns())))
    }

    /// The present state: the view of every node, and the true state of processes and the network.
    pub fn look(&self) -> impl WorldView {
        self.run.world().at(self.run.now_ns())
    }

    /// Whether the cluster is in a state that scenarios can expect, in the views of all running nodes.
    ///
    /// # Errors
    /// What is in the way, in one line.
    pub fn holds(&self, state: State) -> Result<(), String> {
        self.run.world().holds(state, None, self.run.now_ns())
    }

    /// Executes a command at the console of a node, bypassing the simulated network, and lets time pass until the
    /// reply comes (no time at all, unless the process waits for its disk). Returns `None` if there is no reply
    /// within a second: the process is down or paused, or it defers the command. A word may be `id-of:n1`, `ip-of:n1`
    /// or `port-of:n1`.
    ///
    /// Each call has a new connection, and its writes are not checked for loss.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]. [`Error::NeedsConnection`] for a command such as MULTI or WAIT.
    ///
    /// # Panics
    /// If `words` is empty.
    pub fn command<W: AsRef<str>>(
        &mut self,
        node: &str,
        words: impl IntoIterator<Item = W>,
    ) -> Result<Option<Reply>, Error> {
        let node = self.names[self.place(node)?.index()].clone();
        let words = Vec::from_iter(words.into_iter().map(|word| word.as_ref().to_owned()));
        if let Some(command) = needs_connection(&words) {
            return Err(Error::NeedsConnection { command });
        }
        let argv = Vec::from_iter(words.iter().map(|word| Argument::from_text(word)));
        assert!(!argv.is_empty(), "a command has at least a name");
        Ok(self.run.command(node, argv, &mut |run| self.invariants.assert(run)))
    }

    /// The content of a file on the disk of a node, such as its nodes.conf; `None` if there is no such file. It may be
    /// newer than what would be left after a power failure.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn file(&self, node: &str, name: &str) -> Result<Option<Vec<u8>>, Error> {
        let place = self.place(node)?;
        Ok(self.run.world().file(place, name).map(<[u8]>::to_vec))
    }

    /// The nodes now: roles, slots, states.
    pub fn nodes(&self) -> Vec<NodeSummary> {
        self.run.world().node_summaries()
    }

    /// All events so far, in order.
    pub fn records(&self) -> &[Record] {
        self.run.records()
    }

    /// Removes and returns the events so far, so that a simulation that runs for hours does not keep them all.
    /// [`Simulation::records`] begins anew.
    pub fn take_records(&mut self) -> Vec<Record> {
        self.run.take_records()
    }

    /// How often each event has happened so far, by name.
    pub fn event_counts(&self) -> &BTreeMap<&'static str, u64> {
        self.run.world().coverage()
    }

    /// The names of nodes, clients and places in the records, for reports.
    pub fn names(&self) -> Names {
        self.run.world().names()
    }

    /// The effects of every timeline entry and action so far, in order.
    pub fn faults(&self) -> Vec<FaultLedger> {
        self.run.world().ledgers()
    }

    /// The completed operations of the clients so far, in order.
    pub fn operations(&self) -> &[Operation] {
        self.run.operations()
    }

    /// The violations of invariants so far, in order of time.
    pub fn findings(&self) -> &[Finding] {
        self.seen.set(self.seen.get().max(Seen::Findings));
        self.valid_findings()
    }

    pub(crate) fn valid_findings(&self) -> &[Finding] {
        let findings = self.run.findings();
        &findings[..count_valid_findings(findings, &self.run)]
    }

    /// The fingerprint of the run so far, as 32 hex digits.
    pub fn fingerprint(&self) -> String {
        self.run.engine().fingerprint().to_string()
    }

    /// The summary of the run so far, as [`run`](crate::run) returns it. The simulation can go on.
    pub fn summary(&self) -> Summary {
        self.seen.set(Seen::Verdict);
        self.restrict(self.run.summary(), self.operations().len())
    }

    /// Ends the simulation and judges it, like [`finish`](Simulation::finish), and returns the complete summary.
    pub fn into_summary(mut self) -> Summary {
        self.keep_spare_report();
        self.reports_panics = false;
        let completed = self.operations().len();
        let summary = self.run.finish();
        self.restrict(summary, completed)
    }

    /// Makes the verdict [`Vacuous`](crate::prelude::Verdict::Vacuous) if an invariant was not judged, for example because the test ends before the
    /// cluster had to recover. For a scenario, [`require_judged`](crate::require_judged) does the same.
    #[must_use]
    pub fn requiring_judged(mut self) -> Simulation {
        self.requires_judged = true;
        self
    }

    /// Ends the simulation and judges it, like [`Simulation::into_summary`]. Nothing is healed first: if you want to know
    /// whether the cluster recovers, heal the faults and let time pass before you call this.
    ///
    /// A run can pass although some invariants were not judged. [`Simulation::requiring_judged`] rules that out, and the
    /// summary's `judgement` names them.
    pub fn finish(self) -> Summary {
        self.into_summary()
    }

    /// Whether the simulation prints a report when it is dropped by a panic, and answers for its violations. It does, unless this says otherwise.
    #[must_use]
    pub fn reporting_panics(mut self, reports_panics: bool) -> Simulation {
        self.reports_panics = reports_panics;
        self
    }

    fn keep_spare_report(&self) {
        if self.reports_panics {
            rerun::keep_spare_report(&|text| self.failure(text));
        }
    }

    /// Keeps only the first `completed` operations of a summary, and withdraws its verdict if a binary has failed.
    fn restrict(&self, mut summary: Summary, completed: usize) -> Summary {
        summary.operations.truncate(completed);
        if self.requires_judged {
            rcsim_runner::require_judged(&mut summary);
        }
        if self.run.world().binaries().has_failed() {
            let valid = count_valid_findings(&summary.findings, &self.run);
            summary.findings.truncate(valid);
            summary.losses.clear();
            rcsim_runner::withdraw_verdict(&mut summary);
        }
        summary
    }
}

/// The number of findings before a binary could no longer be simulated. Later findings may only show its absence.
fn count_valid_findings(findings: &[Finding], run: &JudgedRun) -> usize {
    let failed_ns = run.world().binaries().error_time_ns().unwrap_or(u64::MAX);
    findings.iter().take_while(|finding| finding.at_ns < failed_ns).count()
}

impl fmt::Debug for Simulation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nodes =
            self.nodes().into_iter().map(|node| format!("{} {} {}", node.name, node.role, node.state));
        let mut simulation = formatter.debug_struct("Simulation");
        simulation.field("now", &format_args!("{}", self.now())).field("seed", &self.run.seed());
        simulation.field("nodes", &nodes.collect::<Vec<_>>()).finish_non_exhaustive()
    }
}

impl Drop for Simulation {
    fn drop(&mut self) {
        if self.reports_panics && std::thread::panicking() {
            failure::report_panic(self);
            return;
        }
        let seen = self.seen.get();
        self.keep_spare_report();
        if self.reports_panics {
            answer_for_findings(self, seen);
        }
    }
}
