//! Runs all invariant checkers: [`Checks`], and the ledger of acknowledged writes.
//!
//! The checkers never change the world. The expectations of a scenario are not evaluated here.

use rcsim_check::{
    BlindSpots, Checks, Dependence, InvariantInfo, OperationLog, RunTotals, Setup, SlotService, WriteLedger,
};
use rcsim_observe::audit::Flaw;
use rcsim_observe::binaries::Exchange;
use rcsim_observe::impact::Refusals;
use rcsim_observe::outcome::Examined;
use rcsim_observe::{
    Attribution, Crash, Ending, Event, Explanation, Finding, Loss, Place, Receipt, Reconfiguration, Record,
    RecordedWrite, Redirection, Unjudged, WorldView,
};
use rcsim_protocol::{ElectionHooks, SharedSort};
use rcsim_scenario::{Entry, Scenario};

use crate::cluster_faults::{ClusterFaults, Effect};

/// The invariant checkers of one run. A clone is independent, which is needed to fork a run.
#[derive(Clone)]
pub(crate) struct Judge {
    checks: Checks,
    faults: ClusterFaults,
    ledger: WriteLedger,
    service: SlotService,
    findings: Vec<Finding>,
    /// The number of operations that `checks` has seen.
    operations_checked: usize,
    crashes: Vec<Crash>,
    /// Why the run ends before its time, as a clause for the invariants that it leaves unjudged.
    abort: Option<&'static str>,
}

impl Judge {
    /// Creates the checkers for a new run of this scenario; `view` is the world at time 0.
    pub(crate) fn new(scenario: &Scenario, view: &dyn WorldView) -> Judge {
        let setup = Setup {
            round_trip_ns: 2 * rcsim_world::longest_latency_ns(scenario),
            is_lossy: scenario.network.loss.numerator > 0,
            replaced: scenario.election_hooks.as_ref().map(ElectionHooks::replaced).unwrap_or_default(),
        };
        let mut judge = Judge {
            checks: if scenario.cluster.is_absent() {
                Checks::without_cluster(setup)
            } else {
                Checks::new(setup)
            },
            faults: ClusterFaults::default(),
            ledger: WriteLedger::default(),
            service: SlotService::default(),
            findings: Vec::new(),
            operations_checked: 0,
            crashes: Vec::new(),
            abort: None,
        };
        judge.checks.tick(view);
        judge.ledger.start(view);
        judge.service.start(view);
        judge
    }

    /// Handles the record at `index` among those of one step. `operations` are all completed operations so far; `view` is the world after the record's
    /// event.
    pub(crate) fn observe(
        &mut self,
        step: &[Record],
        index: usize,
        timeline: &[Entry],
        operations: &OperationLog,
        view: &dyn WorldView,
    ) {
        let record = &step[index];
        self.check_new_operations(operations, view);
        let effect = self.faults.observe(record, timeline);
        if effect != Effect::OutsideCluster {
            self.checks.observe(step, index, view);
        }
        if let Effect::LateMessages(until_ns) = effect {
            self.checks.note_late_messages(until_ns);
        }
        self.ledger.observe(step, index, view);
        self.service.observe(record, view);
        if let (Event::Exited { .. }, Some(place)) = (&record.event, record.place) {
            let report = view.crash_report(place).cloned();
            self.crashes.extend(report.map(|report| Crash::new(record.at_ns, place, report)));
        }
    }

    /// Packs the operations, once the checkers have seen them.
    pub(crate) fn pack(&mut self, operations: &mut OperationLog, view: &dyn WorldView) {
        self.check_new_operations(operations, view);
        operations.pack();
        self.checks.observe_packed_log(operations);
    }

    /// See [`Checks::observe_report_count`].
    #[inline]
    pub(crate) fn observe_report_count(
        &mut self,
        step: &[Record],
        index: usize,
        view: &dyn WorldView,
    ) -> bool {
        self.checks.observe_report_count(step, index, view)
    }

    fn check_new_operations(&mut self, operations: &OperationLog, view: &dyn WorldView) {
        if self.operations_checked < operations.len() {
            let unpacked = operations.unpacked();
            let new = operations.len() - self.operations_checked;
            self.checks.observe_operations(&unpacked[unpacked.len() - new..], view);
            self.operations_checked = operations.len();
        }
    }

    /// The next deadline in virtual ns, at which [`Judge::tick`] must be called.
    pub(crate) fn next_deadline_ns(&self) -> Option<u64> {
        self.checks.next_deadline_ns()
    }

    /// After [`Judge::tick`]: whether the run need not wait for the remaining deadlines.
    pub(crate) fn has_recovered(&self) -> bool {
        self.checks.has_recovered()
    }

    /// See [`Checks::end_period`].
    pub(crate) fn end_period(&mut self, view: &dyn WorldView) {
        self.checks.end_period(view);
    }

    /// Handles the deadlines that are due.
    pub(crate) fn tick(&mut self, view: &dyn WorldView) {
        self.checks.tick(view);
        self.collect_findings();
    }

    /// Adds the new findings of the checkers to [`Judge::findings`].
    pub(crate) fn collect_findings(&mut self) {
        self.findings.extend(self.checks.take_findings());
    }

    /// Finds and counts the known cause of a flaw that an audit has just reported.
    pub(crate) fn explain_flaw(
        &mut self,
        flaw: &Flaw,
        restart_ns: Option<u64>,
        view: &dyn WorldView,
    ) -> Option<Explanation> {
        self.checks.explain_flaw(flaw, restart_ns, view)
    }

    /// The same for a step of a drawn plan that failed at `at_ns`.
    pub(crate) fn explain_step(
        &mut self,
        dependence: Dependence,
        at_ns: u64,
        view: &dyn WorldView,
    ) -> Option<Explanation> {
        self.checks.explain_step(dependence, at_ns, view)
    }

    /// The findings so far, without lost writes.
    pub(crate) fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// Updates which acknowledged writes are lost, and which no client can read.
    pub(crate) fn count_losses(&mut self, view: &dyn WorldView) {
        self.ledger.count(view);
        self.ledger.unreadable_disks().for_each(|place| self.checks.note_unreadable_disk(place));
    }

    /// The writes that were lost at the last count, in the order of their acknowledgement.
    pub(crate) fn losses(&self) -> Vec<Loss> {
        self.ledger.losses()
    }

    /// Judges the replies of server binaries, once, before [`Judge::finish`].
    pub(crate) fn check_replies(&mut self, exchanges: &[Exchange], view: &dyn WorldView) {
        self.checks.observe_exchanges(exchanges, view);
    }

    /// Judges the history of a node's refusals, once, before [`Judge::finish`].
    pub(crate) fn check_refusals(&mut self, place: Place, changes: &[(u64, Refusals)], view: &dyn WorldView) {
        self.checks.observe_refusals(place, changes, view);
    }

    /// Ends the run: does the final checks and returns all findings, in order of time.
    pub(crate) fn finish(&mut self, operations: &OperationLog, view: &dyn WorldView) -> Vec<Finding> {
        self.check_new_operations(operations, view);
        self.checks.finish(view);
        self.count_losses(view);
        self.checks.refresh_blind_spots(view);
        self.checks.judge_losses(&self.ledger, view);
        self.collect_findings();
        let mut findings = std::mem::take(&mut self.findings);
        findings.shared_sort_by_key(|finding| finding.at_ns);
        findings
    }

    /// The present state of the cluster: unserved slots and unreachable writes. The latter are those of the last call
    /// of [`Judge::count_losses`] or [`Judge::finish`].
    pub(crate) fn ending(&self, view: &dyn WorldView) -> Ending {
        self.service.ending(&self.ledger, view)
    }

    /// Which node serves which slots.
    pub(crate) fn service(&self) -> &SlotService {
        &self.service
    }

    /// The causes of the findings that are known weaknesses, and the exemptions.
    pub(crate) fn attributions(&self) -> &[Attribution] {
        self.checks.attributions()
    }

    /// Whether a limit or the user has stopped the run before its end.
    pub(crate) fn is_aborted(&self) -> bool {
        self.abort.is_some()
    }

    /// The crashes of server binaries so far.
    pub(crate) fn crashes(&self) -> &[Crash] {
        &self.crashes
    }

    /// The events and facts that the server binaries have not shown so far.
    pub(crate) fn blind_spots(&self) -> &BlindSpots {
        self.checks.blind_spots()
    }

    /// After [`Judge::finish`]: all invariants that were not judged, with the reasons.
    pub(crate) fn unjudged(&self, view: &dyn WorldView) -> Vec<Unjudged> {
        self.checks.not_judged(self.abort.unwrap_or("the run ended"), view)
    }

    /// Notes why the run ends before its time, as a clause for users.
    pub(crate) fn note_abort(&mut self, cause: &'static str) {
        self.abort = Some(cause);
    }

    /// Whether the time limits of the invariants are stopped.
    pub(crate) fn is_disturbed(&self) -> bool {
        self.checks.is_disturbed()
    }

    /// The invariants that need one of the blind spots.
    pub(crate) fn unjudged_invariants(&self, view: &dyn WorldView) -> Vec<Unjudged> {
        self.checks.unobservable(view)
    }

    /// Handles a write of a real client, an operator or a program, before the record of its command.
    pub(crate) fn note_write(&mut self, write: RecordedWrite, is_followed: bool, view: &dyn WorldView) {
        self.checks.observe_write(&write, view);
        if self.ledger.announce_edit(&write) {
            self.checks.announce_edit(&write);
        }
        if is_followed {
            self.ledger.note_write(write, view);
        }
    }

    pub(crate) fn note_reconfiguration(&mut self, place: Place, what: Reconfiguration, view: &dyn WorldView) {
        self.checks.observe_reconfiguration(place, what, view);
        self.ledger.read_settings(place, view);
    }

    pub(crate) fn note_redirection(&mut self, place: Place, redirection: Redirection, view: &dyn WorldView) {
        self.checks.observe_redirection(place, redirection, view);
    }

    pub(crate) fn note_receipt(&mut self, receipt: Receipt, view: &dyn WorldView) {
        self.ledger.note_receipt(receipt, view);
    }

    /// What an invariant has examined; `None` if it had nothing to check.
    pub(crate) fn examined(&self, invariant: &InvariantInfo, totals: RunTotals<'_>) -> Option<Examined> {
        self.checks.examined(invariant, totals)
    }

    pub(crate) fn ledger(&self) -> &WriteLedger {
        &self.ledger
    }

    /// The acknowledged writes, to update which were lost.
    pub(crate) fn ledger_mut(&mut self) -> &mut WriteLedger {
        &mut self.ledger
    }
}

#[cfg(test)]
mod tests;
