//! What the processes of a host would have refused as masters, over time.

use rcsim_engine::Nanos;
use rcsim_observe::impact::Refusals;

/// The changes so far. Before the first one, nothing is refused.
#[derive(Clone, Debug, Default)]
pub(super) struct RefusalLog {
    present: Refusals,
    /// The changes of what the node refuses, each with its time in ns.
    changes: Vec<(u64, Refusals)>,
}

impl RefusalLog {
    #[inline]
    pub(super) fn note(&mut self, refusals: Refusals, now: Nanos) {
        if std::mem::replace(&mut self.present, refusals) != refusals {
            self.changes.push((now.0, refusals));
        }
    }

    /// Makes the present state that of time 0.
    pub(super) fn forget_past(&mut self) {
        self.changes = vec![(0, self.present)];
    }

    pub(super) fn changes(&self) -> &[(u64, Refusals)] {
        &self.changes
    }
}
