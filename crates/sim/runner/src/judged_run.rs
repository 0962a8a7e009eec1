//! The loop that executes and judges a run. The command, the lab, the library and the gateway all use it.
//!
//! It executes the events of the world, passes their results to the checkers, and handles the checkers' deadlines.
//! Checkers run between two events and change nothing. The caller decides how far the run goes: `run.rs` for a
//! scenario, the test code for a `Simulation`.
//!
//! If an event and a deadline have the same time, an invariant is judged after the event, and an expectation before it:
//! a fault that begins at the end of a time limit must not count against that limit.

mod differences;
mod final_views;
mod period;
mod stale_series;
mod summary;

use rcsim_check::OperationLog;
use rcsim_engine::{Engine, Nanos, Schedule};
use rcsim_observe::{ClientFailure, Finding, MissingWrite, Observer, Operation, Record, Unjudged};
use rcsim_protocol::SlotSet;
use rcsim_scenario::{Pacing, Scenario};
use rcsim_world::{CommandResult, ServerError, Servers, World, WorldEvent, start_with_servers};

use crate::expectations::{ClientResults, Expectations};
use crate::failovers::Failovers;
use crate::impact::ImpactMeter;
use crate::judge::Judge;
use crate::options::{Keep, Options};
use crate::run::with_model;
use crate::story::StoryFilter;

/// A world with its checkers. A clone is a fork: both continue independently.
#[derive(Clone)]
pub struct JudgedRun {
    engine: Engine<World>,
    options: Options,
    judge: Judge,
    /// See [`JudgedRun::unjudged`].
    is_judged: bool,
    /// `None` in a run that code steers: that code has its own assertions.
    expectations: Option<Expectations>,
    /// The expectations that a server binary made impossible to judge; known at the end of the run.
    unjudged_expectations: Vec<Unjudged>,
    /// The failures of the clients at the moment when they were stopped. Later their operations would count as overdue.
    last_client_failures: Option<Vec<ClientFailure>>,
    failovers: Failovers,
    impact: ImpactMeter,
    records: Vec<Record>,
    story: StoryFilter,
    operations: OperationLog,
    /// Replies to `command` actions, kept for the code that steers the run.
    replies: Vec<CommandResult>,
    /// The earliest deadline of an invariant or an expectation; `u64::MAX` if there is none.
    deadline_ns: u64,
    /// Whether the observer needs packets, wire events or fsyncs.
    has_details: bool,
    sample_every_ns: u64,
    /// When the observer gets its next sample. The first sample shows the initial state.
    next_sample_ns: u64,
}

impl JudgedRun {
    /// Starts a run that is judged by the invariants and by the expectations of its scenario.
    pub(crate) fn of_scenario(
        scenario: &Scenario,
        options: &Options,
        servers: &Servers,
        observer: &mut dyn Observer,
    ) -> Result<JudgedRun, ServerError> {
        let scenario = crate::plan_for(scenario, options.seed, servers)?;
        let engine = start_with_servers(&scenario, options.seed, None, servers)?;
        let mut run = JudgedRun::new(engine, options.clone());
        run.expectations = Some(Expectations::new(run.world()));
        run.operations.unpacked_mut().reserve(expected_operations(&scenario));
        run.engine.parts().0.record_details(observer.details());
        (run.has_details, run.sample_every_ns) = (observer.details().any(), observer.sample_every_ns());
        run.notify_checkers(observer);
        run.update_deadline();
        Ok(run)
    }

    /// Starts a run that code steers. It keeps all records and operations, and ignores the scenario's expectations.
    /// `unix_ms` is the time that the nodes' clocks show at the start; `None` is a fixed date.
    pub fn steered(scenario: &Scenario, seed: u64, unix_ms: Option<i64>) -> JudgedRun {
        with_model(|servers| JudgedRun::steered_with_servers(scenario, seed, unix_ms, servers))
    }

    /// Like [`JudgedRun::steered`], with server binaries. The caller must watch [`World::binaries`] for errors.
    ///
    /// # Errors
    /// The scenario needs the model, or a binary does not start.
    pub fn steered_with_servers(
        scenario: &Scenario,
        seed: u64,
        unix_ms: Option<i64>,
        servers: &Servers,
    ) -> Result<JudgedRun, ServerError> {
        let scenario =
            Scenario { expect: Vec::new(), is_steered: true, ..crate::plan_for(scenario, seed, servers)? };
        let options = Options { keep: Keep::All, operations: true, ..Options::seeded(seed) };
        let mut run = JudgedRun::new(start_with_servers(&scenario, seed, unix_ms, servers)?, options);
        run.notify_checkers(&mut ());
        run.update_deadline();
        Ok(run)
    }

    /// Like [`JudgedRun::steered`], for a caller that only looks at the world and never asks for findings or a summary. The
    /// checkers see none of its records, and it keeps only those of the story.
    pub fn unjudged(scenario: &Scenario, seed: u64) -> JudgedRun {
        let mut run = JudgedRun::steered(scenario, seed, None);
        run.is_judged = false;
        run.options.keep = Keep::Story;
        run.update_deadline();
        run
    }

    fn new(engine: Engine<World>, options: Options) -> JudgedRun {
        let scenario = engine.world().scenario();
        let view = engine.world().at(0);
        let judge = Judge::new(scenario, &view);
        JudgedRun {
            impact: ImpactMeter::new(judge.service(), view),
            judge,
            is_judged: true,
            engine,
            options,
            expectations: None,
            unjudged_expectations: Vec::new(),
            last_client_failures: None,
            failovers: Failovers::default(),
            records: Vec::new(),
            story: StoryFilter::default(),
            operations: OperationLog::default(),
            replies: Vec::new(),
            deadline_ns: u64::MAX,
            has_details: false,
            sample_every_ns: u64::MAX,
            next_sample_ns: 0,
        }
    }

    /// Executes all events and handles all deadlines up to and including `until_ns`, which is then the time.
    ///
    /// `must_stop` is asked at the start and after every event. If it returns true, the time stays that of the last
    /// event, and the result is `false`.
    pub fn advance(
        &mut self,
        until_ns: u64,
        observer: &mut dyn Observer,
        must_stop: &mut dyn FnMut(&JudgedRun) -> bool,
    ) -> bool {
        while !must_stop(self) {
            if !self.execute_next_event(until_ns, observer) {
                self.judge_deadlines_before(until_ns.saturating_add(1));
                self.engine.run_until(Nanos(until_ns));
                return true;
            }
        }
        false
    }

    /// Executes the next event, unless it is later than `until_ns`. Returns whether an event was executed.
    pub fn step(&mut self, until_ns: u64) -> bool {
        self.execute_next_event(until_ns, &mut ())
    }

    /// Changes the world between two events, and passes the results to the checkers.
    pub fn act<T>(&mut self, change: impl FnOnce(&mut World, &mut Schedule<WorldEvent>) -> T) -> T {
        let (world, schedule) = self.engine.parts();
        let result = change(world, schedule);
        self.notify_checkers(&mut ());
        result
    }

    /// Ends all active faults. Returns `false` if there were none. Lost writes are counted first, because the clients
    /// continue and overwrite them.
    pub(crate) fn heal_all_faults(&mut self, observer: &mut dyn Observer) -> bool {
        let now_ns = self.now_ns();
        let world = self.engine.world();
        if world.has_open_fault() {
            self.judge.count_losses(&world.at(now_ns));
            self.impact.note_final_heal(now_ns);
        }
        let (world, schedule) = self.engine.parts();
        let healed = world.heal_all_faults_at_end(schedule);
        self.notify_checkers(observer);
        healed
    }

    /// Reports every command of the timeline that still waits for its reply as unanswered.
    pub(crate) fn abandon_commands(&mut self, observer: &mut dyn Observer) {
        self.engine.parts().0.abandon_all_commands();
        self.notify_checkers(observer);
    }

    /// The engine, for the time, the number of events and the fingerprint.
    #[inline]
    pub fn engine(&self) -> &Engine<World> {
        &self.engine
    }

    /// The simulated world.
    #[inline]
    pub fn world(&self) -> &World {
        self.engine.world()
    }

    /// The world, for changes that cause no event. Others need [`JudgedRun::act`].
    pub fn world_mut(&mut self) -> &mut World {
        self.engine.parts().0
    }

    /// The virtual time, in ns.
    #[inline]
    pub fn now_ns(&self) -> u64 {
        self.engine.now().0
    }

    /// The seed of the run.
    pub fn seed(&self) -> u64 {
        self.options.seed
    }

    /// The records that were kept so far, in order.
    pub fn records(&self) -> &[Record] {
        &self.records
    }

    /// Removes and returns the records that were kept so far.
    pub fn take_records(&mut self) -> Vec<Record> {
        std::mem::take(&mut self.records)
    }

    /// The completed operations of the clients, in order. A run that packs them returns only the latest.
    pub fn operations(&self) -> &[Operation] {
        self.operations.unpacked()
    }

    pub(crate) fn operation_log(&self) -> &rcsim_check::OperationLog {
        &self.operations
    }

    /// The violations of invariants so far. Lost writes are only reported at the end, because some reappear.
    pub fn findings(&self) -> &[Finding] {
        self.judge.findings()
    }

    /// The writes of real clients that are gone now, and the time in ns before which writes are no longer followed.
    pub fn missing_real_writes(&mut self) -> (Vec<MissingWrite>, Option<u64>) {
        // A write by a blocked client has no record, so it may still be in the journal.
        self.check_results(&mut ());
        let view = self.engine.world().at(self.engine.now().0);
        let ledger = self.judge.ledger_mut();
        ledger.look_at_real_writes(&view);
        (ledger.missing_real_writes(), ledger.real_writes_forgotten_until_ns())
    }

    /// Removes and returns the result of the `command` action with this number; `None` while it has none.
    pub fn take_command_result(&mut self, entry: u32) -> Option<CommandResult> {
        let index = self.replies.iter().position(|reply| reply.entry == entry)?;
        Some(self.replies.swap_remove(index))
    }

    /// The next deadline of an invariant that the run must wait for, in virtual ns.
    pub(crate) fn invariant_deadline_ns(&self) -> Option<u64> {
        let deadline_ns = self.judge.next_deadline_ns()?;
        (!self.judge.has_recovered()).then_some(deadline_ns)
    }

    /// The next deadline of an expectation, in virtual ns.
    pub(crate) fn expectation_deadline_ns(&self) -> Option<u64> {
        self.expectations.as_ref().and_then(Expectations::next_deadline_ns)
    }

    /// Whether all timeline entries have ended, and no expectation waits for its time limit.
    pub(crate) fn has_timeline_ended(&self) -> bool {
        self.world().has_timeline_ended() && self.expectation_deadline_ns().is_none()
    }

    /// Whether a fault, a program or a wrong address keeps the time limits of the invariants from running.
    pub(crate) fn is_disturbed(&self) -> bool {
        self.judge.is_disturbed()
    }

    /// Whether a cluster has been formed.
    pub(crate) fn has_served(&self) -> bool {
        self.judge.service().has_served()
    }

    /// The slots for which no master would accept a write now.
    pub(crate) fn unwritable_slots(&self) -> SlotSet {
        self.impact.unwritable_slots(self.world().at(self.now_ns()))
    }

    /// Whether a program is running at a terminal.
    pub(crate) fn runs_program(&self) -> bool {
        self.world().programs().iter().any(|program| program.ended.is_none())
    }

    /// Stops the clients, the timeline and the expectations of a fork, on which only an operator acts from now on.
    pub(crate) fn hand_to_operator(&mut self) {
        self.world_mut().stop_timeline_and_clients();
        self.expectations = None;
        self.options = Options { keep: Keep::Nothing, ..Options::seeded(self.options.seed) };
        self.update_deadline();
    }

    /// Notes that the run ends now because its budget is used up or it was interrupted. `cause` is a clause for users.
    pub(crate) fn note_abort(&mut self, cause: &'static str) {
        self.judge.note_abort(cause);
        self.expectations.iter_mut().for_each(|expectations| expectations.note_abort(cause));
    }

    /// Drops the operations of the clients, from a run that is about to be finished and discarded.
    pub(crate) fn forget_operations(&mut self) {
        self.operations = OperationLog::default();
    }

    /// Notes that more time would not let the cluster recover. Unlike after an abort, the expectations still count.
    pub(crate) fn give_up_recovery(&mut self) {
        self.judge.note_abort("a replica never caught up, and rcsim gave up");
    }

    /// Lets the checkers read the present state and handle the deadlines that are due.
    pub(crate) fn judge_now(&mut self) {
        let now_ns = self.now_ns();
        self.judge.tick(&self.engine.world().at(now_ns));
        self.judge_expectations(now_ns);
    }

    #[inline(always)]
    fn execute_next_event(&mut self, until_ns: u64, observer: &mut dyn Observer) -> bool {
        let Some(Nanos(at_ns)) = self.engine.next_at().filter(|at| at.0 <= until_ns) else { return false };
        if self.deadline_ns <= at_ns {
            self.judge_deadlines_before(at_ns);
            self.judge_expectations(at_ns);
        }
        self.engine.step();
        self.notify_checkers(observer);
        true
    }

    /// Moves the time to each deadline before `limit_ns` and handles it. No event may be due before `limit_ns`.
    fn judge_deadlines_before(&mut self, limit_ns: u64) {
        // A checker that keeps its deadline after it was handled must not stop the run.
        let mut handled_ns = None;
        while self.deadline_ns < limit_ns && handled_ns < Some(self.deadline_ns) {
            handled_ns = Some(self.deadline_ns);
            self.engine.run_until(Nanos(self.deadline_ns.max(self.now_ns())));
            self.judge_now();
        }
    }

    fn judge_expectations(&mut self, now_ns: u64) {
        if let Some(expectations) = &mut self.expectations {
            expectations.tick(self.engine.world(), now_ns);
        }
        self.update_deadline();
    }

    fn update_deadline(&mut self) {
        let expectation = self.expectation_deadline_ns();
        let invariant = if self.is_judged { self.judge.next_deadline_ns() } else { None };
        self.deadline_ns = invariant.into_iter().chain(expectation).fold(u64::MAX, u64::min);
    }

    /// Passes the results of the last event to the observer and the checkers. Most events have none.
    #[inline(always)]
    fn notify_checkers(&mut self, observer: &mut dyn Observer) {
        let now_ns = self.now_ns();
        let (world, _) = self.engine.parts();
        let operations = self.operations.unpacked_mut();
        let known = operations.len();
        let redirections = world.move_operations(operations);
        if operations.len() > known {
            observer.operations(&operations[known..]);
            self.judge.ledger_mut().take_in(&operations[known..], &world.at(now_ns));
            if self.operations.needs_packing() && !self.options.operations {
                self.judge.pack(&mut self.operations, &world.at(now_ns));
            }
        }
        if self.has_details {
            let details = world.take_details();
            if !details.is_empty() {
                observer.observe_details(&details, &world.at(now_ns));
            }
        }
        if now_ns >= self.next_sample_ns {
            self.next_sample_ns = now_ns.saturating_add(self.sample_every_ns);
            observer.sample(&world.at(now_ns));
        }
        if world.has_entry_results() {
            self.check_results(observer);
        }
        for (place, redirection) in redirections {
            self.judge.note_redirection(place, redirection, &self.engine.world().at(now_ns));
            self.update_deadline();
        }
    }

    fn check_results(&mut self, observer: &mut dyn Observer) {
        let now_ns = self.now_ns();
        let (world, schedule) = self.engine.parts();
        let receipts = world.application_hosts(schedule).take_receipts();
        let records = world.take_records();
        let edges = world.take_entry_starts_and_ends();
        let commands = world.take_command_results();
        let due_checks = world.take_due_checks();
        let audits = world.take_audit_reports();
        let reconfigurations = world.take_reconfigurations();
        let mut writes = world.take_key_writes().into_iter().peekable();
        let view = world.at(now_ns);
        let is_followed = world.applications().are_writes_followed();
        receipts.into_iter().for_each(|receipt| self.judge.note_receipt(receipt, &view));
        for (index, record) in records.iter().enumerate() {
            while let Some((_, write)) = writes.next_if(|(earlier_records, _)| *earlier_records <= index) {
                self.judge.note_write(write, is_followed, &view);
            }
            if self.is_judged && !self.judge.observe_report_count(&records, index, &view) {
                self.judge.observe(&records, index, world.plan(), &self.operations, &view);
                self.failovers.observe(record, &view);
                self.impact.observe(record, world.plan(), view);
            }
            if let Some(expectations) = &mut self.expectations {
                expectations.observe(record, world);
            }
            observer.record(record, &view);
        }
        writes.for_each(|(_, write)| self.judge.note_write(write, is_followed, &view));
        for (place, what) in reconfigurations {
            self.judge.note_reconfiguration(place, what, &view);
        }
        self.judge.collect_findings();
        self.impact.note_results(&commands, world.plan());
        match &mut self.expectations {
            Some(expectations) => {
                let clients = ClientResults { operations: &self.operations, ledger: self.judge.ledger_mut() };
                expectations.note(&edges, &commands, &due_checks, clients, world, now_ns);
                expectations.note_audits(audits, &mut self.judge, world, now_ns);
            }
            None => self.replies.extend(commands),
        }
        let keep = self.options.keep;
        self.records.extend(records.into_iter().filter(|record| match keep {
            Keep::Nothing => false,
            Keep::Story => self.story.keeps(record),
            Keep::All => true,
        }));
        self.update_deadline();
    }
}

/// Estimates how many operations the clients with a rate will make, up to some megabytes of them: a history that
/// outgrows its capacity is copied.
fn expected_operations(scenario: &Scenario) -> usize {
    let paced = scenario.clients.iter().filter(|client| client.pacing != Pacing::Closed);
    let each = paced.map(|client| scenario.until.as_nanos() / client.rate.interval().as_nanos());
    each.fold(0, u64::saturating_add).min(50_000) as usize
}

#[cfg(test)]
mod tests;
