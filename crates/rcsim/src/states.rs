//! Waits for states of the cluster, the same that the expectations of a scenario know.

use rcsim_observe::{Place, WorldView};
use rcsim_protocol::{Slot, SlotSet};
use rcsim_scenario::{Span, State};

use crate::{ClusterView, Failure, Simulation};

/// The state of the cluster is compared with the expected one at this interval of virtual time.
const STATE_INTERVAL: Span = Span::from_millis(10);

impl Simulation {
    /// Lets time pass until the cluster has recovered: no slot is down, as the row `down` of a report counts it. Returns
    /// how long that took.
    ///
    /// ```
    /// use rcsim::prelude::*;
    ///
    /// let mut cluster = Simulation::builder().setting("cluster-node-timeout", "1s").build()?;
    /// cluster.crash("n1")?;
    /// cluster.reaches(State::ClusterFail, Duration::from_secs(3))?;
    /// let failover = cluster.recovers_within(Duration::from_secs(5))?;
    /// println!("a replica took over after {failover}");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// The cluster has not recovered while an outage is still to come: while a [`stop`](Self::stop) waits for its process to
    /// exit, and while a master serves although it is cut off from the majority.
    ///
    /// # Errors
    /// [`Failure`]: what is in the way, and the report of the run.
    pub fn recovers_within(&mut self, limit: impl Into<Span>) -> Result<Span, Failure> {
        self.wait_for(&Simulation::check_recovery, limit.into(), "the cluster has not recovered")
    }

    /// Lets time pass until the cluster is in a state, but no longer than `limit`. Returns how long that took, to 10 ms.
    ///
    /// # Errors
    /// [`Failure`]: what is in the way, and the report of the run.
    pub fn reaches(&mut self, state: State, limit: impl Into<Span>) -> Result<Span, Failure> {
        self.wait_for(&|sim| sim.holds(state), limit.into(), &format!("{} is not reached", state.word()))
    }

    fn wait_for(
        &mut self,
        check: &dyn Fn(&Simulation) -> Result<(), String>,
        limit: Span,
        otherwise: &str,
    ) -> Result<Span, Failure> {
        let start = self.now();
        let end = self.now().saturating_add(limit);
        loop {
            if let Some(error) = self.run.world().binaries().error() {
                return Err(self.failure(error));
            }
            let Err(why) = check(self) else {
                return Ok(self.now() - start);
            };
            let rest = end - self.now();
            if rest.is_zero() {
                return Err(self.failure(format_args!("{otherwise} within {limit}: {why}")));
            }
            self.run_for(rest.min(STATE_INTERVAL));
        }
    }

    /// The error says what is in the way.
    fn check_recovery(&self) -> Result<(), String> {
        let view = self.run.world().at(self.run.now_ns());
        // The view has no real servers, so it cannot tell which slots they serve.
        if view.has_real_members() {
            return self.holds(State::SlotsCovered).and_then(|()| self.holds(State::ClusterOk));
        }

        let down = SlotSet::range(Slot::FIRST, Slot::LAST).without(&ClusterView::of(&view).served_slots());
        for place in (0..view.place_count()).map(Place) {
            let served = view.served_slots(place);
            let matters = !served.is_empty() || !view.claimed_slots(place).is_disjoint(&down);
            let name = || view.place_name(place);
            // A master without a majority stops serving after the node timeout (ST-5).
            if matters && view.is_in_minority(place) {
                return Err(format!("{} is cut off from the majority of the masters", name()));
            }
            // With `cluster-allow-reads-when-down` it serves reads all the same.
            if matters && view.node(place).is_some_and(|node| !node.state_ok()) {
                return Err(format!("{} says cluster_state:fail", name()));
            }
        }
        if !down.is_empty() {
            return Err(format!("no master serves the slots {down}"));
        }

        match self.run.world().stopping_node() {
            Some(place) => Err(format!("{} is still shutting down", view.place_name(place))),
            None => Ok(()),
        }
    }
}
