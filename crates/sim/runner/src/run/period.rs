//! Continues a scenario after its `until`, until it has run as written: each fault lasts for its whole `for`, rollouts
//! finish, and the clients see the end of the last outage.

use rcsim_scenario::{Expectation, FaultTimes, StepKind, When};
use rcsim_world::World;

use super::{Abort, Driver, LONGEST_RECOVERY_NS, SECOND_NS};
use crate::expectations::served_again::troubles;
use crate::judged_run::JudgedRun;
use crate::verdict::CLIENT_GRACE_NS;

/// How long a run waits for each step of a rollout, beyond the scenario's `until`.
const LONGEST_ROLLOUT_STEP_NS: u64 = 300 * SECOND_NS;
/// An outage that outlasts so many failovers is not going to end by one.
const FAILOVERS_TO_WAIT: u64 = 2;
/// The errors of a client are followed for so many times the limit of `served-again`.
const LIMITS_TO_WAIT: u64 = 4;

impl Driver<'_> {
    pub(super) fn extend_period(&mut self) -> Result<(), Abort> {
        let until_ns = self.run.now_ns();
        let steps = self.run.world().scenario().rollout_marks().count() as u64;
        self.advance_while(until_ns.saturating_add(steps * LONGEST_ROLLOUT_STEP_NS), has_unfinished_rollout)?;

        let (end_ns, restarts) = written_ends(self.run.world());
        if end_ns > self.run.now_ns() {
            self.advance(end_ns)?;
        }
        let awaits_restart =
            |run: &JudgedRun| restarts.iter().any(|id| run.world().has_entry_ended(id) == Some(false));
        self.advance_while(self.run.now_ns() + LONGEST_RECOVERY_NS, awaits_restart)?;

        // A fault without an end is healed next, and the clients then stay for the recovery.
        if self.run.world().has_open_fault() { Ok(()) } else { self.await_end_of_outage() }
    }

    fn await_end_of_outage(&mut self) -> Result<(), Abort> {
        let world = self.run.world();
        let is_down = |run: &JudgedRun| !run.unwritable_slots().is_empty();
        if world.scenario().clients.is_empty() || !self.run.has_served() || !is_down(&self.run) {
            return Ok(());
        }
        let ledgers = world.ledgers();
        let executions = ledgers.iter().filter(|it| !it.only_reads).flat_map(|it| &it.executions);
        let last_ns = executions.map(|it| it.end_ns.unwrap_or(it.start_ns)).max().unwrap_or(0);
        let failover_ns = FaultTimes::of(world.scenario()).failover_ms().saturating_mul(1_000_000);
        self.advance_while(last_ns.saturating_add(failover_ns.saturating_mul(FAILOVERS_TO_WAIT)), is_down)?;
        if is_down(&self.run) { Ok(()) } else { self.advance(self.run.now_ns() + CLIENT_GRACE_NS) }
    }

    /// Keeps the clients running until each `served-again` is met or missed.
    pub(super) fn await_served_clients(&mut self) -> Result<(), Abort> {
        while let Some(due_ns) = end_of_troubles(&self.run).filter(|due_ns| *due_ns > self.run.now_ns()) {
            self.advance(due_ns)?;
        }
        Ok(())
    }
}

/// When the troubles that are still within their limits will be over, in ns, unless further requests fail.
fn end_of_troubles(run: &JudgedRun) -> Option<u64> {
    let scenario = run.world().scenario();
    let end_for = |expected: &Expectation| {
        let Expectation::ServedAgain { within, client } = expected else { return None };
        let failures = run.world().client_failures(run.now_ns());
        let all = troubles(
            scenario,
            client.as_deref(),
            |take| run.operation_log().visit(|_, it| take(it)),
            &failures,
        );
        // A period that is too long is followed a little further, so that the report can say how bad it is.
        let most_ns = within.as_nanos().saturating_mul(LIMITS_TO_WAIT);
        let is_decided = all.iter().any(|it| it.length_ns() > most_ns);
        // Only a request after that time shows that the client has been watched for so long.
        let interval_ns = |client: u32| scenario.clients[client as usize].rate.interval().as_nanos();
        let ends = all.iter().map(|it| it.over_ns.saturating_add(SECOND_NS + 5 * interval_ns(it.client)));
        if is_decided { None } else { ends.max() }
    };
    scenario.expect.iter().filter_map(end_for).max()
}

/// Whether a rollout has not reached its end. An optional one may never begin.
fn has_unfinished_rollout(run: &JudgedRun) -> bool {
    let world = run.world();
    world
        .scenario()
        .rollout_marks()
        .any(|mark| mark.must_fire && world.has_entry_ended(&mark.id) == Some(false))
}

/// When the last of the faults with a `for` ends, in ns, and the IDs of the restarts that are still to come.
fn written_ends(world: &World) -> (u64, Vec<String>) {
    let plan = world.plan();
    if !world.has_open_fault() && plan.iter().all(|entry| entry.parent_for(StepKind::Restart).is_none()) {
        return (0, Vec::new());
    }

    let mut end_ns = 0;
    let mut awaited = Vec::new();
    let ledgers = world.ledgers();
    let entries = plan.iter().filter(|entry| entry.checks().is_none());
    for (entry, ledger) in entries.zip(&ledgers).filter(|(entry, _)| !entry.origin.is_drawn()) {
        let open = ledger.executions.iter().rfind(|it| it.end_ns.is_none());
        if let Some((length, last)) = entry.action.length().zip(open) {
            end_ns = end_ns.max(last.start_ns.saturating_add(length.as_nanos()));
        }

        let Some(crash_id) = entry.parent_for(StepKind::Restart) else { continue };
        let may_still_run = ledger.executions.is_empty() || matches!(entry.when, When::Every { .. });
        if !may_still_run {
            continue;
        }
        let crashes = ledgers.iter().find(|it| it.id == crash_id);
        let Some(crash) = crashes.and_then(|it| it.executions.last()) else { continue };
        if let Some(delay) = entry.delay_after_repeating_parent(plan) {
            end_ns = end_ns.max(crash.start_ns.saturating_add(delay.as_nanos()));
        } else {
            if let When::At(at) = entry.when {
                end_ns = end_ns.max(at.as_nanos());
            }
            awaited.push(entry.id.clone());
        }
    }
    (end_ns, awaited)
}
