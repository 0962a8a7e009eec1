//! Ends the period that a scenario describes, in a run that goes on until its invariants are judged.

use rcsim_check::{history, stale_reads};
use rcsim_observe::summary::FaultLedger;
use rcsim_observe::{ClientFailure, Observer};
use rcsim_scenario::{Action, Target};

use super::JudgedRun;
use super::summary::expects_linearizability;
use crate::expectations::RunEnd;

/// The figures that keep the values which they had at the end of the period.
#[derive(Clone)]
pub(super) struct Period {
    pub(super) faults: Vec<FaultLedger>,
    pub(super) client_failures: Vec<ClientFailure>,
}

impl JudgedRun {
    /// Evaluates the expectations and stops the clients. From now on only the invariants follow the run.
    pub(crate) fn end_period(&mut self, observer: &mut dyn Observer) {
        self.abandon_commands(observer);
        let (now_ns, world) = (self.now_ns(), self.engine.world());
        let (scenario, operations) = (world.scenario(), &self.operations);
        let period = Period { faults: world.ledgers(), client_failures: world.client_failures(now_ns) };
        if !scenario.expect.is_empty() {
            self.judge.count_losses(operations, &world.at(now_ns));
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
                faults: &period.faults,
                blind_spots: self.judge.blind_spots(),
                unjudged_invariants: &[],
            });
        }
        self.period = Some(period);
        let clients: Vec<Target> = scenario.client_names().into_iter().map(Target::Client).collect();
        if !clients.is_empty() {
            let (world, schedule) = self.engine.parts();
            world.act_now(Action::Pause { who: Target::List(clients), length: None }, schedule);
            _ = (world.take_records(), world.take_entry_starts_and_ends());
        }
        self.update_deadline();
    }
}
