//! The result of a simulation.

use rcsim_observe::summary::{FaultLedger, NodeSummary, Verdict};
use rcsim_observe::{Ending, Finding, Loss};

use crate::Simulation;

/// The result of a simulation that was controlled by test code.
///
/// A run can pass although some invariants were not judged. [`Simulation::requiring_judged`] rules that out, and
/// [`Simulation::into_summary`] returns a summary whose `judgement` names them.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The verdict, from the findings and from the ledgers of the faults. Known weaknesses of real servers
    /// ([`Finding::known_as`]) do not count.
    pub verdict: Verdict,
    /// Violations of invariants, in order of time.
    pub findings: Vec<Finding>,
    /// Acknowledged writes of the clients that were lost, with their causes, in the order of their acknowledgement.
    pub losses: Vec<Loss>,
    /// The state at the end: slots without service, and acknowledged writes that no client can read.
    pub ending: Ending,
    /// The effects of every fault, in order.
    pub faults: Vec<FaultLedger>,
    /// The nodes at the end.
    pub nodes: Vec<NodeSummary>,
    /// The fingerprint of the run, as 32 hex digits.
    pub fingerprint: String,
    /// The number of events that the engine handled.
    pub events: u64,
    /// The number of bus messages sent.
    pub messages: u64,
}

impl Simulation {
    /// Ends the simulation and judges it. Nothing is healed first: if you want to know whether the cluster recovers,
    /// heal the faults and let time pass before you call this.
    pub fn finish(self) -> Outcome {
        let summary = self.into_summary();
        Outcome {
            verdict: summary.verdict,
            findings: summary.findings,
            losses: summary.losses,
            ending: summary.ending,
            faults: summary.faults,
            nodes: summary.nodes,
            fingerprint: summary.fingerprint,
            events: summary.events,
            messages: summary.messages,
        }
    }
}
