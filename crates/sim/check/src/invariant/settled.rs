//! Invariants about the state that the cluster must reach after the last fault.

use rcsim_observe::Record;
use rcsim_protocol::{Slot, SlotSet};

use super::once::{Once, convergence_bound, settling};
use super::{Described, Findings, Invariant, InvariantInfo, Scene, Violation};
use crate::facts::Facts;

/// An invariant that is judged in each quiet period when the cluster has had time to settle, and again at the end of
/// a long run.
pub(crate) trait SettledState: Clone + Default + Send + 'static {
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

    /// Whether `judge` would find nothing now.
    fn holds(&self, scene: Scene<'_>) -> bool {
        let mut objections = Objections(0);
        self.judge(scene, &mut objections);
        objections.count() == 0
    }
}

/// Counts violations and doubts, and reports none.
struct Objections(u64);

impl Findings for Objections {
    fn report(&mut self, _: Scene<'_>, _: Violation) {
        self.0 += 1;
    }

    fn report_slots(&mut self, _: Scene<'_>, slots: SlotSet, _: &dyn Fn(Slot) -> Violation) {
        self.0 += u64::from(!slots.is_empty());
    }

    fn not_judged(&mut self, _: &'static InvariantInfo, _: String) {
        self.0 += 1;
    }

    fn count(&self) -> u64 {
        self.0
    }
}

/// The checker for such an invariant.
#[derive(Clone, Default)]
pub(crate) struct WhenSettled<T> {
    state: T,
    once: Once,
    /// When the invariant was last judged, in ns, if it held then.
    held_ns: Option<u64>,
}

impl<T: SettledState> Invariant for WhenSettled<T>
where
    Self: Described,
{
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
            let before = findings.count();
            self.state.judge(scene, findings);
            self.held_ns = (findings.count() == before).then_some(scene.now_ns);
        }
    }

    /// A settled state must last, so it is checked again at the end of a quiet period that has lasted twice as long.
    fn finish(&mut self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let facts = scene.facts;
        let is_old = self.held_ns.is_some_and(|held_ns| held_ns + self.state.bound_ns(facts) <= scene.now_ns);
        let is_settled = facts.disturbances.is_quiet() && !self.is_unjudged(facts);
        if is_old && is_settled && self.state.extension_ns(scene).is_none() {
            self.state.judge(scene, findings);
        }
    }

    fn holds_already(&mut self, scene: Scene<'_>) -> bool {
        self.state.holds(scene)
    }

    fn is_unjudged(&self, facts: &Facts) -> bool {
        self.once.is_open(settling(facts))
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    #[test]
    fn a_state_that_breaks_long_after_it_was_judged_is_found_at_the_end() {
        let mut bench = CheckBench::new(3, 3);
        bench.advance(300 * SECOND);
        bench.world.places[1].node.state_ok = false;
        assert_eq!(bench.findings, []);
        bench.finish();
        assert!(bench.findings.iter().any(|finding| finding.id == "L2"), "{:?}", bench.findings);
    }
}
