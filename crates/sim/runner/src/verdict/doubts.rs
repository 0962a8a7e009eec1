//! Finds the reasons why a run has not tested what its scenario asks for.

use rcsim_observe::impact::DownCause;
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{Doubt, EventKind, FaultExecution, FaultLedger, Summary};
use rcsim_scenario::{Entry, FaultTimes, MemberRole, Origin, Scenario};
use rcsim_world::{Servers, World};

use crate::applications::have_missed_faults;
use crate::everything::ORDERLY_EXPECTATIONS;
use crate::expectations::ExpectationResults;
use crate::options::Options;

/// The doubts about a finished run. `expected` is `None` if code steers the run, whose assertions then say what it is for.
pub(crate) fn doubts(
    run: &Summary,
    world: &World,
    options: &Options,
    expected: Option<&ExpectationResults>,
) -> Vec<Doubt> {
    let plan = world.scenario();
    let has_idle_entry = run.faults.iter().any(|fault| fault.must_fire && !fault.fired());
    let mut all = Vec::from_iter(has_idle_entry.then_some(Doubt::IdleEntry));
    let Some(expected) = expected else { return all };
    // The checks after an entry without effect are unreached for that reason.
    if !has_idle_entry {
        all.extend(expected.unreached_entry.clone().map(Doubt::UnreachedEntry));
    }
    // Nobody has asked for the expectations that the default search gives its own scenarios, whose clients may not write.
    let may_be_empty = plan.is_generated() && plan.expect == ORDERLY_EXPECTATIONS;
    let is_open = expected.is_inconclusive || (expected.has_empty_test && !may_be_empty);
    all.extend(is_open.then_some(Doubt::OpenExpectation));
    // A run that was shortened on purpose may end before its cluster exists.
    all.extend((options.until_ns.is_none() && lacks_cluster(run)).then_some(Doubt::NoCluster));
    all.extend(have_missed_faults(world, &run.applications).then_some(Doubt::UntestedPrograms));
    all.extend(unknown_old_version(plan));
    all.extend(unknown_format(world));
    all.extend(idle_nemesis(plan, run));
    if !expected.accepts_no_failover {
        all.extend(missing_failover(plan, run));
    }
    all
}

/// Whether the cluster never served, or one of the programs is stuck. A scenario with expectations needs no cluster, because
/// they may be about single nodes.
fn lacks_cluster(run: &Summary) -> bool {
    let is_stuck =
        |program: &ProgramRun| program.waits_for_cluster(&run.ending) || program.obstacle().is_some();
    (run.expectations.is_empty() && !run.ending.has_served) || run.programs.iter().any(is_stuck)
}

/// Whether an upgrade works depends on the version that it begins with. A search for unknown bugs may begin with any.
fn unknown_old_version(plan: &Scenario) -> Option<Doubt> {
    let upgrade = plan.timeline.iter().find(|entry| entry.version().is_some())?;
    let cluster = &plan.cluster;
    let has_own = |name: &String| cluster.node(name).is_some_and(|node| node.version.is_some());
    let is_unknown = cluster.assumes_version() && !plan.node_names().iter().all(has_own);
    let id = upgrade.part_of.as_ref().map_or(&upgrade.id, |part| &part.parent);
    (is_unknown && !plan.is_generated()).then(|| Doubt::UnknownOldVersion(id.clone()))
}

/// A model can only guess the RDB version of a release that is newer than rcsim. That matters if it meets another series.
fn unknown_format(world: &World) -> Option<Doubt> {
    let plan = world.scenario();
    let versions = Servers::versions_in(plan);
    let unknown = *versions.iter().find(|it| !it.is_known())?;
    let meets_other = versions.iter().any(|it| !it.is_of_same_series(unknown));
    let is_guessed = |node: &String| versions.iter().any(|it| world.binaries().is_simulated(node, *it));
    (meets_other && plan.node_names().iter().any(is_guessed)).then_some(Doubt::UnknownFormat(unknown))
}

/// Each random fault may be without effect, but not all of them. Whether faults have met a user's program is another doubt.
fn idle_nemesis(plan: &Scenario, run: &Summary) -> Option<Doubt> {
    let drawn = entries_with_ledgers(plan, run).filter(|(entry, _)| entry.origin.is_drawn());
    let ledgers: Vec<&FaultLedger> = drawn.map(|(_, ledger)| ledger).collect();
    let has_begun = ledgers.iter().any(|it| !it.executions.is_empty());
    // A generated scenario tests its settings and its clients too.
    let is_tried = if plan.is_generated() { has_begun } else { ledgers.iter().any(|it| it.fired()) };
    (!ledgers.is_empty() && !is_tried && !plan.runs_programs()).then_some(Doubt::IdleNemesis { has_begun })
}

/// The ledgers are in the order of their entries, so a long timeline needs no search by id.
fn entries_with_ledgers<'a>(
    plan: &'a Scenario,
    run: &'a Summary,
) -> impl Iterator<Item = (&'a Entry, &'a FaultLedger)> {
    plan.timeline.iter().filter(|entry| entry.checks().is_none()).zip(&run.faults)
}

/// The first random fault that should have caused an election, in a run without any.
fn missing_failover(plan: &Scenario, run: &Summary) -> Option<Doubt> {
    let has_election =
        [EventKind::ElectionStarted, EventKind::Promoted].map(|it| run.coverage.contains_key(it.name()));
    if plan.is_generated() || has_election.contains(&true) {
        return None;
    }
    let random = entries_with_ledgers(plan, run).filter(|(entry, _)| entry.origin == Origin::Nemesis);
    let mut executions = random.flat_map(|(_, ledger)| &ledger.executions);
    let failover_ns = FaultTimes::of(plan).failover_ms() * 1_000_000;
    executions.find_map(|fault| unreplaced_master(plan, run, fault, failover_ns))
}

/// A master that this fault alone took away for longer than a failover takes, although one of its replicas was unharmed.
fn unreplaced_master(
    plan: &Scenario,
    run: &Summary,
    fault: &FaultExecution,
    failover_ns: u64,
) -> Option<Doubt> {
    let due_ns = fault.start_ns + failover_ns;
    let downtimes = &run.impact.downtimes;
    let next = downtimes.partition_point(|it| it.from_ns < fault.start_ns);
    let outage = downtimes.get(next).filter(|it| it.from_ns < due_ns)?;
    let shard = outage.shards.first()?;
    let phase = shard.phases(outage.until_ns).next()?;
    let master = phase.master?;
    let is_gone = matches!(phase.cause, DownCause::ProcessDown | DownCause::Paused | DownCause::CutOff);
    // Most faults are too short. They must not get as far as the comparison with all others.
    if !is_gone || phase.ns.end <= due_ns {
        return None;
    }
    let master_name = run.names.place(master);
    let all = run.faults.iter().filter(|it| !it.only_reads).flat_map(|it| &it.executions);
    let others = Vec::from_iter(all.filter(|it| it.start_ns < due_ns && !std::ptr::eq(*it, fault)));
    let is_undisturbed = others.iter().all(|it| it.end_ns.is_some_and(|end_ns| end_ns <= fault.start_ns));
    // A replica that has restarted, or is cut off with its master, has a good reason not to take over.
    let is_unharmed = |replica: &String| {
        let is_hit = |it: &&FaultExecution| it.sides.is_empty() && it.targets.contains(replica);
        !others.iter().chain([&fault]).any(is_hit)
            && !fault.sides.iter().any(|side| side.contains(replica) && side.contains(&master_name))
    };
    let role = MemberRole::Replica(master_name.clone());
    let has_replica = plan.cluster.members().iter().any(|it| it.role == role && is_unharmed(&it.name));
    // If all slots are down at once, it is the clients that are cut off.
    let is_alone = outage.shards.iter().filter(|it| it.from_ns == shard.from_ns).count() == 1;
    (has_replica && is_alone && is_undisturbed)
        .then_some(Doubt::NoFailover { master, down_ns: phase.ns.end - phase.ns.start })
}
