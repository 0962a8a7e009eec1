//! Ends a run: the final checks, the verdict and the summary.

use std::mem::take;

use rcsim_check::{Checks, LostKeys, OperationLog, RunTotals, Scope, StaleRead, history, invariants};
use rcsim_engine::Engine;
use rcsim_observe::binaries::BinaryReport;
use rcsim_observe::circumstances::Circumstances;
use rcsim_observe::summary::{Failover, NodeSummary, Summary, Verdict};
use rcsim_observe::{
    Application, ClientFailure, Consistency, Ending, FaultLedger, Finding, Impact, InvariantGuide, Judgement,
    LastingOutage, Loss, Names, NodeStatus, Operation, Place, Record, Unjudged, WorldView,
};
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Action, Expectation, MemberRole, Scenario};
use rcsim_world::{Tally, World};

use super::{JudgedRun, final_views};
use crate::applications;
use crate::clients::{availability, totals};
use crate::expectations::{ExpectationResults, Expectations, RunEnd};
use crate::failovers::Failovers;
use crate::impact::{ImpactMeter, Results};
use crate::judge::Judge;
use crate::options::{Keep, Options};
use crate::verdict::{decide, lasting_outage, mark_lasting_findings};

impl JudgedRun {
    /// The server binaries that nodes have run so far, their crashes, and the invariants that could not be judged.
    pub fn binary_report(&self) -> BinaryReport {
        let mut report = self.world().binaries().report();
        report.crashes = self.judge.crashes().to_vec();
        report.unjudged_invariants = self.judge.unjudged_invariants(&self.world().at(self.now_ns()));
        report.unjudged_expectations.clone_from(&self.unjudged_expectations);
        report
    }

    /// Ends the run at the present time and judges it. No fault is healed first. The records, operations and findings
    /// move to the summary, so the run cannot continue.
    pub fn finish(&mut self) -> Summary {
        let collected = Collected {
            expectations: self.expectations.take(),
            client_failures: self.last_client_failures.take(),
            failovers: take(&mut self.failovers),
            records: take(&mut self.records),
            operations: take(&mut self.operations),
        };
        let summary = collected.summarize(&self.engine, &self.options, &self.impact, &mut self.judge);
        self.unjudged_expectations.clone_from(&summary.unchecked);
        summary
    }

    /// The summary that [`JudgedRun::finish`] would return now. The run can continue, and its world is not copied.
    pub fn summary(&self) -> Summary {
        let collected = Collected {
            expectations: self.expectations.clone(),
            client_failures: self.last_client_failures.clone(),
            failovers: self.failovers.clone(),
            records: self.records.clone(),
            operations: self.operations.clone(),
        };
        collected.summarize(&self.engine, &self.options, &self.impact, &mut self.judge.clone())
    }
}

/// The parts of a run that its summary consumes.
struct Collected {
    expectations: Option<Expectations>,
    client_failures: Option<Vec<ClientFailure>>,
    failovers: Failovers,
    records: Vec<Record>,
    operations: OperationLog,
}

impl Collected {
    /// Does the final checks, and puts their results together.
    fn summarize(
        self,
        engine: &Engine<World>,
        options: &Options,
        meter: &ImpactMeter,
        judge: &mut Judge,
    ) -> Summary {
        let Collected { expectations, client_failures, failovers, records, mut operations } = self;
        let now_ns = engine.now().0;
        let world = engine.world();
        let client_failures = client_failures.unwrap_or_else(|| world.client_failures(now_ns));
        let mut end = FinalState::of(world, now_ns, options, &operations, &client_failures, judge);
        let failovers = failovers.finish(world);
        let measured = end.results(&operations, &client_failures, &failovers);
        let impact = meter.measure(&measured, judge, world, now_ns);
        let (mut expected, outage) = match expectations {
            Some(expectations) => end.judge_expectations(expectations, &operations, &impact, judge),
            None => (None, None),
        };
        let mut findings = take(&mut end.findings);
        let (results, unjudged) = expected.as_mut().map(|it| it.take_into(&mut findings)).unwrap_or_default();
        findings.shared_sort_by_key(|finding| finding.at_ns);
        let circumstances = end.circumstances(&operations);
        let nodes = world.node_summaries();
        let judgement = judgement(judge, world, &nodes, now_ns);

        let mut summary = Summary {
            scenario: world.scenario().name.clone(),
            seed: options.seed,
            verdict: Verdict::Unknown,
            fingerprint: engine.fingerprint().to_string(),
            sim_ns: now_ns,
            events: engine.handled(),
            messages: world.message_count(),
            findings,
            faults: end.faults,
            coverage: world.coverage().clone(),
            programs: world.programs().to_vec(),
            clients: totals(&operations, &client_failures, &end.losses, &end.stale, &end.ending),
            availability: availability(&world.names().clients, &operations, &client_failures),
            client_failures: client_failures.clone(),
            losses: end.losses,
            late_writes: end.late_writes,
            ending: end.ending,
            consistency: end.consistency,
            failovers,
            nodes,
            expectations: results,
            records,
            operations: match options.operations {
                true => take(operations.unpacked_mut()).into_iter().chain(end.unfinished).collect(),
                false => Vec::new(),
            },
            names: Names { standalone_servers: standalone_servers(world.scenario()), ..world.names() },
            judgement,
            impact,
            circumstances,
            applications: end.applications,
            unchecked: unjudged,
            is_aborted: judge.is_aborted(),
            best_confirmation: judge.ledger().best_confirmation(),
            catalogue: catalogue(),
        };
        end.tallies.iter().for_each(|tally| applications::add_requests(tally, &mut summary));
        decide(&mut summary, world, options, meter, outage, expected.as_ref());
        summary
    }
}

/// The results of the final checks, on which the expectations and the verdict rest.
struct FinalState<'a> {
    world: &'a World,
    now_ns: u64,
    options: &'a Options,
    client_failures: &'a [ClientFailure],
    /// The violations of invariants.
    findings: Vec<Finding>,
    losses: Vec<Loss>,
    late_writes: Vec<Loss>,
    lost_keys: Option<LostKeys>,
    ending: Ending,
    faults: Vec<FaultLedger>,
    stale: Vec<StaleRead>,
    /// The writes that were still in flight.
    unfinished: Vec<Operation>,
    consistency: Option<Consistency>,
    tallies: Vec<Tally>,
    applications: Vec<Application>,
}

impl<'a> FinalState<'a> {
    fn of(
        world: &'a World,
        now_ns: u64,
        options: &'a Options,
        operations: &OperationLog,
        client_failures: &'a [ClientFailure],
        judge: &mut Judge,
    ) -> FinalState<'a> {
        world.assert_bookkeeping();
        let scenario = world.scenario();
        let view = world.at(now_ns);
        judge.check_replies(world.binaries().exchanges(), &view);
        for place in (0..view.place_count()).map(Place) {
            judge.check_refusals(place, view.refusals(place), &view);
        }
        let findings = judge.finish(operations, &view);
        let lost_keys = judge.ledger_mut().lost_keys(&view);
        let losses = judge.losses();
        let ending = judge.ending(&view);
        let evictions = judge.ledger().evictions();
        let mut faults = world.ledgers();
        // A nemesis stays in the plan only if it has drawn no fault.
        if scenario.nemesis.is_some() {
            faults.push(crate::nemesis::idle_ledger());
        }
        let stale = judge.ledger().stale_reads(operations, &losses);
        let (late_writes, losses): (Vec<Loss>, Vec<Loss>) = losses.into_iter().partition(Loss::is_late_write);
        let unfinished = world.unfinished_operations(now_ns);
        let consistency = (options.history || expects_linearizability(scenario))
            .then(|| history::judge(operations, &unfinished, &stale, evictions));
        let mut tallies = world.applications().tallies(now_ns);
        let applications = applications::describe(world, &tallies, &faults, &losses);
        applications::forget_polls(&mut tallies, &applications, world);
        FinalState {
            world,
            now_ns,
            options,
            client_failures,
            findings,
            losses,
            late_writes,
            lost_keys,
            ending,
            faults,
            stale,
            unfinished,
            consistency,
            tallies,
            applications,
        }
    }

    /// All that the cost of the run is measured from.
    fn results(
        &'a self,
        operations: &'a OperationLog,
        client_failures: &'a [ClientFailure],
        failovers: &'a [Failover],
    ) -> Results<'a> {
        Results {
            operations,
            client_failures,
            losses: &self.losses,
            lost_keys: self.lost_keys.as_ref(),
            faults: &self.faults,
            failovers,
            applications: &self.tallies,
        }
    }

    /// Also returns the lasting outage, and marks the findings that belong to lasting harm.
    fn judge_expectations(
        &mut self,
        mut expectations: Expectations,
        operations: &OperationLog,
        impact: &Impact,
        judge: &mut Judge,
    ) -> (Option<ExpectationResults>, Option<LastingOutage>) {
        let FinalState { world, now_ns, .. } = *self;
        let outage = lasting_outage(world.scenario(), &self.faults, impact);
        let unjudged = judge.unjudged_invariants(&world.at(now_ns));
        expectations.evaluate(&self.run_end(operations, impact, judge, &unjudged, outage.as_ref()));
        expectations.explain_misses(judge, world, now_ns);
        let results =
            expectations.finish(&self.run_end(operations, impact, judge, &unjudged, outage.as_ref()));
        let unexpected = if results.expects_outage { None } else { outage };
        mark_lasting_findings(world.scenario(), &mut self.findings, unexpected.as_ref(), impact);
        (Some(results), outage)
    }

    fn run_end<'e>(
        &'e self,
        operations: &'e OperationLog,
        impact: &'e Impact,
        judge: &'e Judge,
        unjudged_invariants: &'e [Unjudged],
        lasting_outage: Option<&'e LastingOutage>,
    ) -> RunEnd<'e> {
        let scenario = self.world.scenario();
        RunEnd {
            world: self.world,
            now_ns: self.now_ns,
            findings: &self.findings,
            operations,
            clients: &scenario.clients,
            client_failures: self.client_failures,
            ledger: judge.ledger(),
            consistency: self.consistency.as_ref(),
            faults: &self.faults,
            applications: &self.applications,
            blind_spots: judge.blind_spots(),
            unjudged_invariants,
            impact,
            lasting_outage,
            has_served: self.ending.has_served,
            has_fixed_end: self.options.until_ns.is_some() || scenario.end() == rcsim_scenario::RunEnd::Until,
        }
    }

    fn circumstances(&self, operations: &OperationLog) -> Circumstances {
        let view = self.world.at(self.now_ns);
        let has_records = self.options.keep != Keep::Nothing;
        Circumstances {
            values: has_records.then(|| view.scenario_values()),
            stale_series: if has_records {
                super::stale_series::of(&self.stale, operations)
            } else {
                Vec::new()
            },
            blocks: view.blocks(),
            loads: view.loads(),
            link_backlogs: view.link_backlogs(),
            differences: super::differences::touched(self.world, view, &self.faults),
            bus_bytes: view.bus_byte_count(),
            current_epochs: final_views::current_epochs(&view),
            listed_owners: final_views::listed_owners(&self.ending, &view),
            ..circumstances_of_plan(self.world)
        }
    }
}

/// The invariants that apply to this run, and what its findings leave unsaid about them.
fn judgement(judge: &Judge, world: &World, nodes: &[NodeSummary], now_ns: u64) -> Judgement {
    let has_replies = !world.binaries().exchanges().is_empty();
    let has_cluster = !world.scenario().cluster.is_absent();
    let applicable = invariants()
        .iter()
        .filter(|it| has_replies || it.scope != Scope::BinaryReplies)
        .filter(|it| has_cluster || Checks::needs_no_cluster(it));
    let totals = RunTotals {
        nodes: nodes.len() as u64,
        replicas: replica_count(world.scenario(), nodes),
        writes: judge.ledger().followed_writes(),
        events: world.coverage(),
    };
    Judgement {
        invariants: applicable.map(|invariant| (invariant.id, judge.examined(invariant, totals))).collect(),
        unjudged: judge.unjudged(&world.at(now_ns)),
        attributions: judge.attributions().to_vec(),
        ..Judgement::default()
    }
}

/// The number of replicas at the start or at the end, whichever is larger.
fn replica_count(scenario: &Scenario, nodes: &[NodeSummary]) -> u64 {
    let members = scenario.cluster.members();
    let at_start = members.iter().filter(|it| matches!(it.role, MemberRole::Replica(_))).count();
    let at_end = nodes.iter().filter(|it| it.role == NodeStatus::Replica).count();
    at_start.max(at_end) as u64
}

fn standalone_servers(scenario: &Scenario) -> Vec<Place> {
    let cluster = &scenario.cluster;
    let members = (0..).map(Place).zip(cluster.members());
    members
        .filter(|(_, member)| cluster.standalone_role(&member.name).is_some())
        .map(|(place, _)| place)
        .collect()
}

fn catalogue() -> Vec<InvariantGuide> {
    let all = invariants().iter().chain(rcsim_check::EXPECTED_RESULTS);
    all.map(|it| InvariantGuide { id: it.id, effect: it.effect, evidence: it.evidence }).collect()
}

fn circumstances_of_plan(world: &World) -> Circumstances {
    let scenario = world.scenario();
    let profiles = scenario.clients.iter().map(|client| client.profile.in_words()).collect();
    let mut all = Circumstances {
        versions: scenario.versions_in_words(),
        profiles,
        passwords: scenario.passwords(),
        ..Circumstances::default()
    };
    for entry in world.plan().iter() {
        let awaited = entry.when.request().map(|(filter, nth)| (entry.id.clone(), filter.to_string(), nth));
        all.awaited_requests.extend(awaited);
        if let Action::Exec { variables, .. } = &entry.action {
            all.inherited_variables
                .extend(variables.iter().filter(|it| it.value.is_none()).map(|it| it.name.clone()));
        }
    }
    all
}

fn expects_linearizability(scenario: &Scenario) -> bool {
    scenario.expect.iter().any(|expectation| matches!(expectation, Expectation::Linearizable(_)))
}
