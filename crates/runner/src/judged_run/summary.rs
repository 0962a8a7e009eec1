//! Ends a run: the final checks, the verdict and the summary.

use std::mem::take;

use rcsim_check::{history, stale_reads};
use rcsim_observe::binaries::BinaryReport;
use rcsim_observe::summary::{Summary, Verdict};
use rcsim_scenario::{Expectation, Scenario};

use super::JudgedRun;
use crate::clients::{availability, totals};
use crate::expectations::{ExpectationResults, RunEnd};
use crate::verdict::{excuse, is_void, verdict};

impl JudgedRun {
    /// The server binaries that nodes have run so far, their crashes, and the invariants that could not be judged.
    pub fn binary_report(&self) -> BinaryReport {
        let mut report = self.world().binary_report();
        report.crashes = self.judge.crashes().to_vec();
        report.unjudged_invariants = self.judge.unjudged_invariants(&self.world().at(self.now_ns()));
        report.unjudged_expectations.clone_from(&self.unjudged_expectations);
        report
    }

    /// Ends the run at the present time and judges it. No fault is healed first. The records, operations and findings
    /// move to the summary, so the run cannot continue.
    pub fn finish(&mut self) -> Summary {
        let JudgedRun { engine, options, judge, expectations, failovers, records, operations, .. } = self;
        let operations = take(operations);
        let (now_ns, world) = (engine.now().0, engine.world());
        let (scenario, view) = (world.scenario(), world.at(now_ns));
        let mut findings = judge.finish(&operations, &view);
        let (losses, ending, evictions) = (judge.losses(), judge.ending(&view), judge.ledger().evictions());
        let (faults, client_failures) = (world.ledgers(), world.client_failures(now_ns));
        let stale = stale_reads(&operations, &losses, evictions);
        let unfinished = world.unfinished_operations(now_ns);
        let consistency = (options.history || expects_linearizability(scenario))
            .then(|| history::judge(&operations, &unfinished, &stale, evictions, history::MAX_STEPS_PER_KEY));

        let counting = findings.iter().filter(|finding| excuse(scenario, options, finding).is_none());
        let mut verdict = verdict(counting, &faults);
        let mut results = Vec::new();
        if let Some(expectations) = expectations.take() {
            let judged = expectations.finish(&RunEnd {
                world,
                now_ns,
                findings: &findings,
                operations: &operations,
                clients: &scenario.clients,
                ledger: judge.ledger(),
                consistency: consistency.as_ref(),
                faults: &faults,
                blind_spots: judge.blind_spots(),
                unjudged_invariants: &judge.unjudged_invariants(&view),
            });
            let missed;
            ExpectationResults { results, missed, unjudged: self.unjudged_expectations } = judged;
            // A run that was shortened on purpose may end before its cluster exists.
            let is_void = options.until_ns.is_none() && is_void(&results, &ending, world.programs());
            if is_void || !self.unjudged_expectations.is_empty() {
                verdict = verdict.max(Verdict::Vacuous);
            }
            verdict = missed.iter().map(|missed| missed.verdict).fold(verdict, Verdict::max);
            findings.extend(missed.into_iter().map(|missed| missed.finding));
            findings.sort_by_key(|finding| finding.at_ns);
        }

        Summary {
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
            failovers: take(failovers).finish(world),
            nodes: world.node_summaries(),
            expectations: results,
            records: take(records),
            operations: match options.operations {
                true => operations.into_iter().chain(unfinished).collect(),
                false => Vec::new(),
            },
            names: world.names(),
            findings,
        }
    }
}

fn expects_linearizability(scenario: &Scenario) -> bool {
    scenario.expect.iter().any(|expectation| matches!(expectation, Expectation::Linearizable(_)))
}
