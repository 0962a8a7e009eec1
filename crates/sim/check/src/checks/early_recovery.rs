//! Notices that a cluster has recovered long before its time limits end.
//!
//! The limits are worst cases that grow with the nodes and the failovers, to hours in a large cluster. Such a cluster is
//! looked at earlier, and so is a small one once its clients and its timeline have stopped. A look reports no violation and
//! moves no deadline, so a run that goes on is judged as without it.

use rcsim_observe::WorldView;

use crate::facts::Facts;
use crate::facts::time_limits::{LONGEST_WAIT_NS, SECOND_NS};
use crate::invariant::once::state_ok_bound;

/// Time limits up to this length are waited out.
const SHORT_LIMIT_NS: u64 = 120 * SECOND_NS;
/// Three periods of the replication PING, by default.
const SHORTEST_STAY_NS: u64 = 30 * SECOND_NS;
/// The same for a small cluster after its period: three rounds of the replication cron.
const SHORTEST_FINAL_STAY_NS: u64 = 3 * SECOND_NS;
const LOOKS_PER_STAY: u64 = 3;

#[derive(Clone, Default)]
pub(super) struct EarlyRecovery {
    /// Whether a small cluster is looked at too.
    is_final: bool,
    last_look_ns: u64,
    /// The first of an unbroken series of looks at which every open invariant held.
    healthy_since_ns: Option<u64>,
}

impl EarlyRecovery {
    /// Notes that the clients and the timeline have stopped. Earlier looks at a small cluster cost as much as they save.
    pub(super) fn end_period(&mut self, facts: &Facts, world: &dyn WorldView) {
        // A server binary may have timers that the model lacks.
        let is_model = |place| world.node(place).is_none_or(|node| !node.is_binary());
        self.is_final = !world.has_real_members()
            && facts.places().all(is_model)
            && facts.disturbances.long_timers_end_ns(facts.timing) <= world.now_ns();
    }

    /// How long the cluster must stay healthy, in ns; `None` if its time limits are waited out. Failure reports expire after
    /// two node timeouts.
    pub(super) fn stay_ns(&self, facts: &Facts) -> Option<u64> {
        let stay_ns = SHORTEST_STAY_NS.max(2 * facts.timing.node_timeout_ns);
        let short_ns = SHORT_LIMIT_NS.max(2 * stay_ns);
        // The first test spares a large cluster the count of its failovers at each event.
        if facts.timing.heartbeats() > short_ns || state_ok_bound(facts) > short_ns {
            return Some(stay_ns);
        }
        self.is_final.then(|| SHORTEST_FINAL_STAY_NS.max(2 * facts.timing.node_timeout_ns))
    }

    /// The time of the next look, in ns.
    pub(super) fn due_ns(&self, facts: &Facts) -> Option<u64> {
        let calm_ns = facts.disturbances.unchanged_since_ns()?;
        let due_ns = self.last_look_ns.max(calm_ns) + self.stay_ns(facts)?.div_ceil(LOOKS_PER_STAY);
        (due_ns <= calm_ns + LONGEST_WAIT_NS && !self.is_complete(facts)).then_some(due_ns)
    }

    pub(super) fn note_look(&mut self, is_healthy: bool, now_ns: u64, facts: &Facts) {
        self.healthy_since_ns = is_healthy.then(|| self.valid_since_ns(facts).unwrap_or(now_ns));
        self.last_look_ns = now_ns;
    }

    /// Whether the cluster has stayed healthy for long enough.
    pub(super) fn is_complete(&self, facts: &Facts) -> bool {
        let end_ns = self.valid_since_ns(facts).and_then(|since_ns| Some(since_ns + self.stay_ns(facts)?));
        end_ns.is_some_and(|end_ns| end_ns <= self.last_look_ns)
    }

    fn valid_since_ns(&self, facts: &Facts) -> Option<u64> {
        let calm_ns = facts.disturbances.unchanged_since_ns()?;
        self.healthy_since_ns.filter(|since_ns| *since_ns > calm_ns)
    }
}
