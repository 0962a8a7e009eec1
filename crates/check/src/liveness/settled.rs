//! Invariants about the state that the cluster must reach after the last fault.

use rcsim_observe::Record;

use crate::catalogue::InvariantInfo;
use crate::facts::Facts;
use crate::invariant::Invariant;
use crate::liveness::once::{Once, convergence_bound, settling};
use crate::scene::Scene;
use crate::violation::Findings;

/// An invariant that is judged once in each quiet period, when the cluster has had time to settle.
pub(crate) trait SettledState: Clone + Default + Send + 'static {
    fn description(&self) -> &'static InvariantInfo;

    /// Reads the initial state of the world.
    fn begin(&mut self, _scene: Scene<'_>) {}

    /// Handles one of the events that it needs. The scene is the state after the event.
    fn observe(&mut self, _record: &Record, _scene: Scene<'_>, _findings: &mut dyn Findings) {}

    /// How long the cluster may take to settle, in ns; by default the time limit of L1.
    fn bound_ns(&self, facts: &Facts) -> u64 {
        convergence_bound(facts)
    }

    /// The extra time at the deadline, in ns, if the cluster visibly waits for something that the time limit does
    /// not cover. Each quiet period gets more time only once.
    fn extension_ns(&self, _scene: Scene<'_>) -> Option<u64> {
        None
    }

    /// Checks the settled cluster.
    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings);
}

/// The checker for such an invariant.
#[derive(Clone, Default)]
pub(crate) struct WhenSettled<T> {
    state: T,
    once: Once,
}

impl<T: SettledState> Invariant for WhenSettled<T> {
    fn description(&self) -> &'static InvariantInfo {
        self.state.description()
    }

    fn begin(&mut self, scene: Scene<'_>) {
        self.state.begin(scene);
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        self.state.observe(record, scene, findings);
    }

    fn due_ns(&self, facts: &Facts) -> Option<u64> {
        // This is asked after most events, and most of them happen while a fault is active.
        let is_quiet = facts.disturbances.is_quiet();
        is_quiet.then(|| self.once.due_ns(facts, settling(facts), self.state.bound_ns(facts))).flatten()
    }

    fn judge(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        if self.once.close_or_extend(settling(scene.facts), scene.now_ns, self.state.extension_ns(scene)) {
            self.state.judge(scene, findings);
        }
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.once.is_open(settling(facts))
    }
}
