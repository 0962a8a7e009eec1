//! Finds the harms of a run, and decides which of them the scenario accepts. Its author has such a harm, whoever is to blame.
//!
//! A run passes only if it has run as written, ends healthy, and has lost only what never got across.

use rcsim_observe::impact::{DownCause, Downtime, FailedOperation, OperationFailure};
use rcsim_observe::{
    Doubt, FaultExecution, FaultLedger, Finding, FindingKind, Impact, LastingOutage, Loss, LossCause,
    RunHarm, Summary,
};
use rcsim_scenario::{Action, ActionKind, Entry, Expectation, LostWrites, RunEnd, Scenario};
use rcsim_world::World;

use super::is_expected;
use crate::impact::ImpactMeter;
use crate::options::Options;

/// A write that is lost for one of these causes had not reached the successor, or was not yet due on disk.
const NEVER_ACROSS: [LossCause; 7] = [
    LossCause::ReplicationWindow,
    LossCause::IsolatedMaster,
    LossCause::StaleSuccessor,
    LossCause::LastWords,
    LossCause::ForcedFailover,
    LossCause::LateWrite,
    LossCause::AofPolicy,
];
/// The codes with which a node refuses a sound command because of its state. Any other error means a wrong command.
pub(crate) const ERRORS_OF_FAULTS: [&str; 12] = [
    "ASK",
    "BUSY",
    "CLUSTERDOWN",
    "IOERR",
    "LOADING",
    "MASTERDOWN",
    "MISCONF",
    "MOVED",
    "NOREPLICAS",
    "READONLY",
    "TRYAGAIN",
    "UNBLOCKED",
];
/// A client may need this long to notice a recovery, in ns.
pub(crate) const CLIENT_GRACE_NS: u64 = 10_000_000_000;

/// Adds the harms of a finished run to its judgement. `outage` is the lasting outage, and `expects_outage` says whether an
/// expectation speaks of it.
pub(crate) fn add_harms(
    run: &mut Summary,
    world: &World,
    options: &Options,
    meter: &ImpactMeter,
    outage: Option<LastingOutage>,
    expects_outage: bool,
) {
    let plan = world.scenario();
    // The goals of an exercise alone say what should happen.
    if plan.exercise.is_some() {
        return;
    }
    let failed =
        meter.failed_operations(world, run.sim_ns).into_iter().find(|it| is_unexcused(it, plan, run));
    let mut harms = Vec::from_iter(failed.map(|it| RunHarm::FailedOperation(list_in_report(it, run))));
    harms.extend(outage.filter(|_| !expects_outage).map(RunHarm::Outage));
    // A run that was cut short on purpose may end in the middle of a recovery.
    if options.until_ns.is_none() && plan.end() != RunEnd::Until && !run.is_aborted {
        harms.extend((!run.impact.open_slots.is_empty()).then_some(RunHarm::OpenSlot));
        // The clients of an outage fail because of it, so they are accepted together with it.
        let clients_end_ns = meter.clients_stopped_ns().unwrap_or(run.sim_ns);
        harms.extend(
            (outage.is_none() && has_failing_client(run, clients_end_ns)).then_some(RunHarm::FailingClient),
        );
        // Otherwise the nodes do not show their tables.
        if run.impact.why_downtime_is_unknown.is_none() {
            harms.extend(meter.harms_of_nodes(world, &world.at(run.sim_ns)));
        }
    }
    harms.extend(lost_data(plan, run));

    for harm in harms {
        if accepts(plan, harm.name()) {
            run.judgement.accepted.push(harm);
        } else if !run.findings.iter().any(|finding| demonstrates(plan, finding, &harm)) {
            run.judgement.doubts.push(Doubt::Harm(harm));
        }
    }
}

/// A search for unknown bugs accepts every harm, because nobody runs that cluster.
fn accepts(plan: &Scenario, harm: &str) -> bool {
    plan.is_generated() || plan.accept.iter().any(|name| name == harm)
}

/// Whether the scenario is about this finding, and so about the harm that can follow from it. A delay that has ended leaves
/// nothing broken, and only a violation of safety loses data.
fn demonstrates(plan: &Scenario, finding: &Finding, harm: &RunHarm) -> bool {
    let names_it = |name: &String| *name == finding.id || Some(name.as_str()) == finding.known_as;
    let is_the_subject =
        plan.expect.iter().any(|it| matches!(it, Expectation::Finding(name) if names_it(name)));
    let can_explain = match harm {
        RunHarm::LostData { .. } => finding.kind == FindingKind::Safety,
        _ => !finding.facts.has_ended,
    };
    is_expected(plan, finding) && (is_the_subject || can_explain)
}

/// Whether an operation had to succeed, and no fault has hit it.
fn is_unexcused(failed: &FailedOperation, plan: &Scenario, run: &Summary) -> bool {
    let Some((ledger, start_ns)) = attempt_behind(failed, run) else { return false };
    let overlaps =
        |it: &&FaultExecution| it.start_ns <= failed.at_ns && it.end_ns.is_none_or(|end| end >= start_ns);
    let has_hit = |fault: &FaultLedger| {
        let is_of_disk = fault.kind == Some(ActionKind::Disk);
        fault.executions.iter().filter(overlaps).any(|it| can_cause(it, is_of_disk, failed))
    };
    let mut faults =
        run.faults.iter().filter(|it| it.id != ledger.id && it.kind.is_some_and(ActionKind::is_fault));
    plan.entry(&ledger.id).is_some_and(|entry| must_succeed(entry, ledger, failed))
        && failed.failure != OperationFailure::Killed
        && !faults.any(has_hit)
}

/// Whether a fault can make an operation fail in this way. Programs, failovers and migrations involve several nodes.
fn can_cause(fault: &FaultExecution, is_of_disk: bool, failed: &FailedOperation) -> bool {
    match (&failed.failure, &failed.node) {
        (OperationFailure::Refused(error), node) => {
            // A SAVE on a full disk gets a plain ERR.
            let has_broken_disk =
                is_of_disk && node.as_ref().is_some_and(|node| fault.targets.contains(node));
            has_broken_disk || error.split(' ').next().is_some_and(|code| ERRORS_OF_FAULTS.contains(&code))
        }
        (OperationFailure::NoReply, Some(node)) => {
            fault.targets.is_empty()
                || fault.targets.iter().chain(fault.sides.iter().flatten()).any(|it| it == node)
        }
        _ => true,
    }
}

/// Returns the index of a failure in the report's list, which has so far only the first one of an entry that repeats.
fn list_in_report(failed: FailedOperation, run: &mut Summary) -> usize {
    let listed = &mut run.impact.failed_operations;
    listed.iter().position(|it| *it == failed).unwrap_or_else(|| {
        let index = listed.partition_point(|it| it.at_ns <= failed.at_ns);
        listed.insert(index, failed);
        index
    })
}

/// The entry that has asked for an operation, and when, in ns. What a node gives up later belongs to the last entry before
/// that which may have asked for it.
fn attempt_behind<'r>(failed: &FailedOperation, run: &'r Summary) -> Option<(&'r FaultLedger, u64)> {
    let may_have_asked = |ledger: &&FaultLedger| match &failed.entry {
        Some(id) => ledger.id == *id,
        None => {
            !ledger.only_reads
                && ledger.kind.is_some_and(|kind| !kind.is_fault() || kind == ActionKind::Failover)
        }
    };
    let last_start = |ledger: &'r FaultLedger| {
        let begun = ledger.executions.partition_point(|it| it.start_ns <= failed.at_ns);
        Some((ledger, ledger.executions[..begun].last()?.start_ns))
    };
    run.faults.iter().filter(may_have_asked).filter_map(last_start).max_by_key(|(_, start_ns)| *start_ns)
}

/// An entry that states its result is judged by that. The steps of a rollout are judged by whether the rollout finishes.
/// One that only reads is a probe, whose error is as good an answer as any other.
fn must_succeed(entry: &Entry, ledger: &FaultLedger, failed: &FailedOperation) -> bool {
    let states_result = match &entry.action {
        Action::Command { reply, .. } => reply.is_some() && failed.entry.is_some(),
        Action::Cli { exit, .. } | Action::Script { exit, .. } => exit.is_some(),
        _ => false,
    };
    entry.must_fire
        && !entry.origin.is_drawn()
        && entry.part_of.is_none()
        && !states_result
        && !ledger.only_reads
}

/// Whether a client still fails although the cluster has been undisturbed for a while.
fn has_failing_client(run: &Summary, clients_end_ns: u64) -> bool {
    let faults = run.faults.iter().filter(|it| it.kind.is_some_and(ActionKind::is_fault));
    let fault_ends = faults.flat_map(|it| &it.executions).map(|it| it.end_ns.unwrap_or(u64::MAX));
    let outage_ends = run.impact.write_downtimes.iter().map(|it| it.until_ns);
    let is_settled =
        fault_ends.chain(outage_ends).all(|end_ns| end_ns.saturating_add(CLIENT_GRACE_NS) <= clients_end_ns);
    !run.impact.failing_clients.is_empty() && is_settled
}

/// The losses that Redis could have avoided, unless an expectation sets a limit for them.
fn lost_data(plan: &Scenario, run: &Summary) -> Option<RunHarm> {
    let limits = Vec::from_iter(plan.expect.iter().filter_map(Expectation::lost_writes));
    let is_harm =
        |loss: &&Loss| !NEVER_ACROSS.contains(&loss.cause) && !limits.iter().any(|it| it.counts(loss));
    let writes = run.losses.iter().filter(is_harm).count() as u64;
    let avoidable = run.impact.data_losses.iter().filter(|it| !it.is_lag_of_successor());
    let keys = if limits.iter().any(LostWrites::counts_data_set) {
        0
    } else {
        avoidable.map(|it| it.count.keys).sum()
    };
    (writes + keys > 0).then_some(RunHarm::LostData { writes, keys })
}

/// The outage that lasts to the end of the run, or that lasted until rcsim ended a fault which the scenario never ends.
pub(crate) fn lasting_outage(
    plan: &Scenario,
    faults: &[FaultLedger],
    impact: &Impact,
) -> Option<LastingOutage> {
    let is_endless = |index: &usize| {
        plan.entry(&faults[*index].id).is_some_and(|entry| {
            entry.kind().is_fault() && entry.kind() != ActionKind::Stop && entry.action.length().is_none()
        })
    };
    let healed_ns = if impact.healed_faults.iter().any(is_endless) { impact.healed_ns } else { None };
    let is_lasting =
        |it: &&Downtime| !it.has_ended || healed_ns.is_some_and(|ns| it.from_ns < ns && ns <= it.until_ns);
    let find = |downtimes: &[Downtime], is_of_writes| {
        let &Downtime { from_ns, until_ns, has_ended, .. } = downtimes.iter().rfind(is_lasting)?;
        Some(LastingOutage { from_ns, until_ns, is_of_writes, is_healed: has_ended })
    };
    find(&impact.downtimes, false).or_else(|| find(&impact.write_downtimes, true))
}

/// Takes the excuse of a known weakness from the crashes of servers, and from the findings that belong to an outage which
/// the scenario does not expect. A delay that has ended cannot be the reason why an outage continues.
pub(crate) fn mark_lasting_findings(
    plan: &Scenario,
    findings: &mut [Finding],
    unexpected: Option<&LastingOutage>,
    impact: &Impact,
) {
    if plan.is_generated() {
        return;
    }
    let open_shards = impact.write_downtimes.iter().flat_map(Downtime::open_shards);
    let dead = open_shards.map(|shard| shard.last_cause()).filter(|it| it.1 == DownCause::ProcessDown);
    let masters = Vec::from_iter(dead.filter_map(|it| it.0));
    // A scenario that expects the cluster not to recover expects the outage.
    let is_stated = findings.iter().any(|it| it.kind == FindingKind::Liveness && is_expected(plan, it));
    let is_harm =
        |outage: &&LastingOutage| plan.exercise.is_none() && !accepts(plan, RunHarm::Outage(**outage).name());
    let unexpected = if is_stated { None } else { unexpected.filter(is_harm) };
    for finding in findings.iter_mut().filter(|finding| finding.known_as.is_some()) {
        // Such a master may have refused to start, for example.
        let is_at_master = finding.places.iter().any(|place| masters.contains(place));
        let is_of_outage = unexpected.is_some_and(|outage| {
            !outage.is_healed
                && !finding.facts.has_ended
                && finding.at_ns >= outage.from_ns
                && (finding.kind == FindingKind::Liveness || is_at_master)
        });
        finding.facts.is_lasting = is_of_outage || finding.facts.crash.is_some();
    }
}
