//! The periods in which the processes of a host loaded their data.

use std::ops::Range;

use rcsim_engine::{Nanos, Span};

/// A load from a socket has a step for each piece. After a break of this many ns, a step begins a new load.
const LONGEST_BREAK_NS: u64 = 500_000_000;
/// Shorter loads are dropped, in ns.
const SHORTEST_NS: u64 = 50_000_000;

/// The loads so far, in ns. The last one may reach into the future, or be too short to be kept.
#[derive(Clone, Debug, Default)]
pub(super) struct Loads {
    periods: Vec<Range<u64>>,
    /// Whether the process of the last one still runs.
    may_continue: bool,
}

impl Loads {
    /// Notes a load, or a step of one, that begins now.
    pub(super) fn add(&mut self, now: Nanos, duration: Span) {
        let end_ns = now.0.saturating_add(duration.0);
        match self.periods.last_mut() {
            Some(last) if self.may_continue && now.0.saturating_sub(last.end) < LONGEST_BREAK_NS => {
                last.end = end_ns
            }
            _ => {
                self.end(now);
                self.periods.push(now.0..end_ns);
                self.may_continue = true;
            }
        }
    }

    /// Cuts the present load short, as the end of its process does.
    pub(super) fn end(&mut self, now: Nanos) {
        self.may_continue = false;
        self.periods.pop_if(|last| {
            last.end = last.end.min(now.0);
            last.end < last.start + SHORTEST_NS
        });
    }

    pub(super) fn until(&self, now: Nanos) -> Vec<Range<u64>> {
        let mut all = self.clone();
        all.end(now);
        all.periods
    }
}
