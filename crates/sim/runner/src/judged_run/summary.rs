//! Ends a run: the final checks, the verdict and the summary.

use std::mem::take;

use rcsim_check::{Checks, OperationLog, Scope, history, invariants, stale_reads};
use rcsim_engine::Engine;
use rcsim_observe::binaries::{BinaryReport, Unjudged};
use rcsim_observe::circumstances::Circumstances;
use rcsim_observe::summary::{Names, Summary, Verdict};
use rcsim_observe::{ClientFailure, JudgedFacts, Judgement, Place, Record, WorldView};
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Expectation, Extension, PlannedAction, Scenario};
use rcsim_world::World;

use super::{JudgedRun, final_views};
use crate::applications;
use crate::clients::{availability, totals};
use crate::expectations::{ExpectationResults, Expectations, RunEnd};
use crate::failovers::Failovers;
use crate::impact::{ImpactMeter, Results};
use crate::judge::Judge;
use crate::options::{Keep, Options};
use crate::verdict::{excuse, is_void, verdict};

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
        let summary;
        (summary, self.unjudged_expectations) =
            collected.summarize(&self.engine, &self.options, &self.impact, &mut self.judge);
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
        collected.summarize(&self.engine, &self.options, &self.impact, &mut self.judge.clone()).0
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
    /// Does the final checks. Returns the summary, and the expectations that could not be judged.
    fn summarize(
        self,
        engine: &Engine<World>,
        options: &Options,
        meter: &ImpactMeter,
        judge: &mut Judge,
    ) -> (Summary, Vec<Unjudged>) {
        let Collected { expectations, client_failures, failovers, records, mut operations } = self;
        let now_ns = engine.now().0;
        let world = engine.world();
        world.assert_bookkeeping();
        let scenario = world.scenario();
        let view = world.at(now_ns);
        judge.check_replies(world.binaries().exchanges(), &view);
        for place in (0..view.place_count()).map(Place) {
            judge.check_refusals(place, view.refusals(place), &view);
        }
        let mut findings = judge.finish(&operations, &view);
        let lost_keys = judge.ledger_mut().lost_keys(&view);
        let losses = judge.losses();
        let ending = judge.ending(&view);
        let evictions = judge.ledger().evictions();
        let client_failures = client_failures.unwrap_or_else(|| world.client_failures(now_ns));
        let mut faults = world.ledgers();
        faults.extend(scenario.nemesis.is_some().then(crate::nemesis::idle_ledger));
        let stale = stale_reads(&operations, &losses, evictions);
        let unfinished = world.unfinished_operations(now_ns);
        let consistency = (options.history || expects_linearizability(scenario))
            .then(|| history::judge(&operations, &unfinished, &stale, evictions, history::MAX_STEPS_PER_KEY));

        let tallies = world.applications().tallies(now_ns);
        let applications = applications::describe(world, &tallies, &faults, &losses);

        let counting = findings.iter().filter(|finding| excuse(scenario, options, finding).is_none());
        let mut verdict = verdict(counting, &faults);
        let mut results = Vec::new();
        let mut unjudged = Vec::new();
        let mut missed = Vec::new();
        if let Some(mut expectations) = expectations {
            expectations.explain_misses(judge, world, now_ns);
            let judged = expectations.finish(&RunEnd {
                world,
                now_ns,
                findings: &findings,
                operations: &operations,
                clients: &scenario.clients,
                ledger: judge.ledger(),
                consistency: consistency.as_ref(),
                faults: &faults,
                applications: &applications,
                blind_spots: judge.blind_spots(),
                unjudged_invariants: &judge.unjudged_invariants(&view),
            });
            let is_inconclusive;
            ExpectationResults { results, missed, unjudged, is_inconclusive } = judged;
            // A run that was shortened on purpose may end before its cluster exists.
            let is_void = options.until_ns.is_none() && is_void(&results, &ending, world.programs());
            if is_void || is_inconclusive || applications::have_missed_faults(world, &applications) {
                verdict = verdict.max(Verdict::Vacuous);
            }
            verdict = missed.iter().map(|missed| missed.verdict).fold(verdict, Verdict::max);
        }
        let mut facts = JudgedFacts { unchecked: unjudged.clone(), ..judge.facts() };
        let mut entries = Vec::new();
        let mut late = Vec::new();
        for missed in missed {
            entries.extend(missed.facts.entry.clone().map(|entry| (missed.finding.text.clone(), entry)));
            // The verdict names the first miss among the facts, and a missed deadline is less grave than the others.
            let list = if missed.verdict == Verdict::Liveness { &mut late } else { &mut facts.findings };
            list.push(missed.facts);
            findings.push(missed.finding);
        }
        facts.findings.append(&mut late);
        findings.shared_sort_by_key(|finding| finding.at_ns);

        let failovers = failovers.finish(world);
        let measured = Results {
            operations: &operations,
            client_failures: &client_failures,
            losses: &losses,
            lost_keys: lost_keys.as_ref(),
            failovers: &failovers,
            applications: &tallies,
        };
        let impact = meter.measure(&measured, judge, world, now_ns);
        let has_replies = !world.binaries().exchanges().is_empty();
        let has_cluster = !scenario.cluster.is_absent();
        let applicable = invariants()
            .iter()
            .filter(|it| has_replies || it.scope != Scope::BinaryReplies)
            .filter(|it| has_cluster || Checks::needs_no_cluster(it));
        let judgement = Judgement::new(judge.unjudged(&view), judge.attributions().to_vec())
            .of_entries(entries)
            .with_best_confirmation(judge.ledger().best_confirmation())
            .of_applications(applications)
            .of_invariants(applicable.map(|invariant| invariant.id).collect());
        let values = (options.keep != Keep::Nothing).then(|| view.scenario_values());
        let stale_series = match options.keep {
            Keep::Nothing => Vec::new(),
            _ => super::stale_series::of(&stale, &operations),
        };
        let judgement = Circumstances {
            stale_series,
            blocks: view.blocks(),
            loads: view.loads(),
            link_backlogs: view.link_backlogs(),
            differences: super::differences::touched(world, view, &faults),
            values,
            bus_bytes: view.bus_byte_count(),
            current_epochs: final_views::current_epochs(&view),
            listed_owners: final_views::listed_owners(&ending, &view),
            ..circumstances_of_plan(world)
        }
        .attach_to(facts.attach_to(judgement));
        let mut summary = Summary {
            scenario: scenario.name.clone(),
            seed: options.seed,
            verdict,
            fingerprint: engine.fingerprint().to_string(),
            sim_ns: now_ns,
            events: engine.handled(),
            messages: world.message_count(),
            faults,
            coverage: world.coverage().clone(),
            programs: world.programs().to_vec(),
            clients: totals(&operations, &client_failures, &losses, &stale, &ending),
            availability: availability(&world.names().clients, &operations, &client_failures),
            client_failures,
            losses,
            ending,
            consistency,
            failovers,
            nodes: world.node_summaries(),
            expectations: results,
            records,
            operations: match options.operations {
                true => take(operations.unpacked_mut()).into_iter().chain(unfinished).collect(),
                false => Vec::new(),
            },
            names: Names { judgement: Some(impact.attach_to(judgement).into()), ..world.names() },
            findings,
        };
        tallies.iter().for_each(|tally| applications::add_requests(tally, &mut summary));
        (summary, unjudged)
    }
}

fn circumstances_of_plan(world: &World) -> Circumstances {
    let mut all = Circumstances::default();
    let cluster = &world.scenario().cluster;
    for (member, index) in cluster.members().iter().zip(0..) {
        if cluster.standalone_role(&member.name).is_some() {
            all.standalone_servers.push(Place(index));
        }
    }
    for entry in world.plan().iter() {
        let awaited = entry.request.iter().map(|(filter, nth)| (entry.id.clone(), filter.to_string(), *nth));
        all.awaited_requests.extend(awaited);
        if let PlannedAction::Extension(Extension::Exec { variables, .. }) = &entry.action {
            all.inherited_variables
                .extend(variables.iter().filter(|it| it.value.is_none()).map(|it| it.name.clone()));
        }
    }
    all
}

pub(super) fn expects_linearizability(scenario: &Scenario) -> bool {
    scenario.expect.iter().any(|expectation| matches!(expectation, Expectation::Linearizable(_)))
}
