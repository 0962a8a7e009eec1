//! One MIGRATE of a [bulk key](rcsim_protocol::bulk) stands for many batches. redis-cli waits for the round trips of the
//! others, whose length only the world knows.

use std::net::SocketAddr;

use super::{PendingAnswer, Program, ProgramEffect};

/// Batches of GETKEYSINSLOT and MIGRATE that are not sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SkippedBatches {
    /// The node that the keys leave.
    pub source: SocketAddr,
    /// The node that gets them.
    pub target: SocketAddr,
    /// The number of batches.
    pub count: u64,
}

impl Program {
    /// Sets the time, in ns, at which each new wait for batches ends. To be called after [`Program::handle`], because
    /// only the caller knows how long the batches take.
    pub fn time_batches(&mut self, end_ns: &dyn Fn(SkippedBatches) -> u64, effects: &mut Vec<ProgramEffect>) {
        for (_, pending) in self.waiting.iter_mut() {
            if let PendingAnswer::Batches(batches) = *pending {
                let at_ns = end_ns(batches);
                *pending = PendingAnswer::Sleep { until_ns: at_ns };
                effects.push(ProgramEffect::Wake { at_ns });
            }
        }
    }
}
