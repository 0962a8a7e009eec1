//! Ends the period that a scenario describes, in a run that goes on until it is judged.

use super::JudgedRun;

impl JudgedRun {
    /// Stops the clients and the timeline. The invariants and the expectations follow the run to its end.
    pub(crate) fn end_period(&mut self) {
        let now_ns = self.now_ns();
        self.last_client_failures = Some(self.world().client_failures(now_ns));
        self.impact.stop_clients(now_ns);
        self.judge.ledger_mut().note_in_flight(&self.engine.world().at(now_ns));
        self.world_mut().stop_timeline_and_clients();
        self.judge.end_period(&self.engine.world().at(now_ns));
        self.update_deadline();
    }
}
