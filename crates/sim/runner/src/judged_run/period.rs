//! Ends the period that a scenario describes, in a run that goes on until its invariants are judged.

use rcsim_check::{history, stale_reads};
use rcsim_observe::Observer;

use super::JudgedRun;
use super::summary::expects_linearizability;
use crate::expectations::RunEnd;

impl JudgedRun {
    /// Evaluates the expectations and stops the clients and the timeline. From now on only the invariants follow the run.
    pub(crate) fn end_period(&mut self, observer: &mut dyn Observer) {
        self.abandon_commands(observer);
        let now_ns = self.now_ns();
        let world = self.engine.world();
        let scenario = world.scenario();
        let operations = &self.operations;
        if !scenario.expect.is_empty() {
            self.judge.count_losses(&world.at(now_ns));
        }
        let ledger = self.judge.ledger();
        let consistency = expects_linearizability(scenario).then(|| {
            let stale = stale_reads(operations, &ledger.losses(), ledger.evictions());
            let unfinished = world.unfinished_operations(now_ns);
            history::judge(operations, &unfinished, &stale, ledger.evictions(), history::MAX_STEPS_PER_KEY)
        });
        if let Some(expectations) = &mut self.expectations {
            expectations.close(&RunEnd {
                world,
                now_ns,
                findings: &[],
                operations,
                clients: &scenario.clients,
                ledger,
                consistency: consistency.as_ref(),
                faults: &[],
                applications: &[],
                blind_spots: self.judge.blind_spots(),
                unjudged_invariants: &[],
            });
        }
        self.last_client_failures = Some(world.client_failures(now_ns));
        self.impact.stop_clients(now_ns);
        self.world_mut().stop_timeline_and_clients();
        self.update_deadline();
    }
}
