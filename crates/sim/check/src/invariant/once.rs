//! Ensures that an invariant is judged once per quiet period.

use crate::facts::Facts;

/// The start of the last quiet period that was judged.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Once {
    judged: Option<u64>,
    /// The start of the last quiet period that got more time, and its new deadline, in ns.
    extended: Option<(u64, u64)>,
}

impl Once {
    /// When to judge the quiet period that began at `start_ns`; `None` while a fault is active or if it was judged
    /// already.
    pub(crate) fn due_ns(self, facts: &Facts, start_ns: u64, bound_ns: u64) -> Option<u64> {
        (facts.disturbances.is_quiet() && self.is_open(start_ns)).then(|| {
            let extended = self.extended.filter(|(of_ns, _)| *of_ns == start_ns);
            start_ns.saturating_add(bound_ns).max(extended.map_or(0, |(_, until_ns)| until_ns))
        })
    }

    /// Handles the deadline of this quiet period, and returns whether to judge the period now. If `more_ns` is set, extends
    /// the deadline instead, at most once per quiet period.
    pub(crate) fn close_or_extend(&mut self, start_ns: u64, now_ns: u64, more_ns: Option<u64>) -> bool {
        let is_first = self.extended.is_none_or(|(of_ns, _)| of_ns != start_ns);
        match more_ns {
            Some(more_ns) if is_first => self.extended = Some((start_ns, now_ns + more_ns)),
            _ => self.close(start_ns),
        }
        !self.is_open(start_ns)
    }

    /// Whether this quiet period has not been judged yet.
    pub(crate) fn is_open(self, start_ns: u64) -> bool {
        self.judged != Some(start_ns)
    }

    /// Marks this quiet period as judged.
    pub(crate) fn close(&mut self, start_ns: u64) {
        self.judged = Some(start_ns);
    }
}

/// When the cluster began to settle: the start of the time limits of L1, L2, L6, L9 and L10.
pub(crate) fn settling(facts: &Facts) -> u64 {
    facts.disturbances.settling_since(facts.timing)
}

/// The time limit of L1: H, plus another H for each new owner that a node with an old view may have to learn, because
/// each heartbeat causes only one UPDATE (PK-16.2).
pub(crate) fn convergence_bound(facts: &Facts) -> u64 {
    facts.timing.heartbeats() * (1 + facts.disturbances.new_owners())
}

/// The time limit of L2: that of L1, or of L5 if it is longer, because a running owner may be marked FAIL that long; and
/// the delay after a start or rejoin.
pub(crate) fn state_ok_bound(facts: &Facts) -> u64 {
    convergence_bound(facts).max(facts.timing.pardon(true)) + facts.timing.state_delay()
}
