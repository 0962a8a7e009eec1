//! Ends the period that a scenario describes, in a run that goes on until it is judged.

use rcsim_scenario::{Cluster, RestartPolicy};

use super::JudgedRun;

impl JudgedRun {
    /// Stops the clients and the timeline. The invariants and the expectations follow the run to its end.
    pub(crate) fn end_period(&mut self) {
        let now_ns = self.now_ns();
        self.last_client_failures = Some(self.world().client_failures(now_ns));
        self.impact.stop_clients(now_ns);
        self.judge.ledger_mut().note_in_flight(&self.engine.world().at(now_ns));
        self.world_mut().stop_timeline_and_clients();
        // No invariant waits for a failed save to be retried, or for a probe or a policy to restart a node.
        if self.unwritable_slots().is_empty() && !restarts_nodes(&self.world().scenario().cluster) {
            self.judge.end_period(&self.engine.world().at(now_ns));
        }
        self.update_deadline();
    }
}

/// Whether nodes may stop or start without an entry of the timeline.
fn restarts_nodes(cluster: &Cluster) -> bool {
    cluster.liveness_probe.is_some()
        || cluster.before_start.is_some()
        || cluster.nodes.iter().any(|node| node.restart_policy != RestartPolicy::No)
}
