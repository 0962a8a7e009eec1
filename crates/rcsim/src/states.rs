//! Waits for states of the cluster, the same that the expectations of a scenario know.

use rcsim_scenario::{Span, State};

use crate::{ClusterView, Failure, Simulation};

/// The state of the cluster is compared with the expected one at this interval of virtual time.
const STATE_INTERVAL: Span = Span::from_millis(10);

impl Simulation {
    /// Lets time pass until the cluster has recovered: every slot has a running master that serves it and reaches a majority
    /// of the masters, and every running node says `cluster_state:ok`. Returns how long that took.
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
    /// A master that is cut off has not recovered, even before any node has noticed the fault.
    ///
    /// # Errors
    /// [`Failure`]: what is in the way, and the report of the run.
    pub fn recovers_within(&mut self, limit: impl Into<Span>) -> Result<Span, Failure> {
        let has_recovered = |sim: &Simulation| {
            sim.holds(State::SlotsCovered)?;
            sim.holds(State::ClusterOk)?;
            masters_reach_majority(ClusterView::of(&sim.look()))
        };
        self.wait_for(&has_recovered, limit.into(), "the cluster has not recovered")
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
}

/// A master without a majority stops serving after the node timeout (ST-5), so its service until then is no recovery.
fn masters_reach_majority(cluster: ClusterView<'_>) -> Result<(), String> {
    // The view has no real servers, so it cannot tell who has a majority among them.
    if cluster.world().has_real_members() {
        return Ok(());
    }
    let masters: Vec<_> =
        cluster.masters().filter(|node| node.is_running() && !node.slots().is_empty()).collect();
    for master in &masters {
        let reached = masters.iter().filter(|other| master.is_connected_to(**other)).count();
        if reached <= masters.len() / 2 {
            return Err(format!("{master} is cut off from the majority of the masters"));
        }
    }
    Ok(())
}
