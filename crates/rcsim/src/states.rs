//! Waits for states of the cluster, the same that the expectations of a scenario know.

use rcsim_scenario::{Span, State};

use crate::{Failure, Simulation};

/// The state of the cluster is compared with the expected one at this interval of virtual time.
const STATE_INTERVAL: Span = Span::from_millis(10);

impl Simulation {
    /// Lets time pass until the cluster has recovered: every slot has a running master that serves it, and every running
    /// node says `cluster_state:ok`. Returns how long that took.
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
    /// A fault needs time to be noticed. While no node has noticed it, the slots of a dead master are not served, but
    /// those of a master that is merely cut off are, for the clients on its side.
    ///
    /// # Errors
    /// [`Failure`]: what is in the way, and the report of the run.
    pub fn recovers_within(&mut self, limit: impl Into<Span>) -> Result<Span, Failure> {
        self.wait_for(&[State::SlotsCovered, State::ClusterOk], limit.into(), "the cluster has not recovered")
    }

    /// Lets time pass until the cluster is in a state, but no longer than `limit`. Returns how long that took, to 10 ms.
    ///
    /// # Errors
    /// [`Failure`]: what is in the way, and the report of the run.
    pub fn reaches(&mut self, state: State, limit: impl Into<Span>) -> Result<Span, Failure> {
        self.wait_for(&[state], limit.into(), &format!("{} is not reached", state.word()))
    }

    fn wait_for(&mut self, states: &[State], limit: Span, otherwise: &str) -> Result<Span, Failure> {
        let (start, end) = (self.now(), self.now().saturating_add(limit));
        loop {
            if let Some(error) = self.run.world().binaries().error() {
                return Err(self.failure(error));
            }
            let Err(why) = states.iter().try_for_each(|state| self.holds(*state)) else {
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
