//! The deadline of each checker, which is asked again only if it may have moved.
//!
//! Most events are one node's news about a peer. They leave the time limits alone, so only the checkers that receive
//! them can get another deadline.

use rcsim_observe::EventKind;

use crate::facts::Facts;
use crate::facts::time_limits::TimeLimits;
use crate::invariant::Invariant;

#[derive(Clone, Default)]
pub(crate) struct Deadlines {
    /// The deadline of each checker, in ns.
    due_ns: Vec<Option<u64>>,
    earliest_ns: Option<u64>,
    /// What the deadlines were computed from; `None` if they may be outdated.
    basis: Option<Basis>,
}

/// The facts that can change at any event: whether a fault is active, the last disturbance, and the time limits.
type Basis = (bool, u64, TimeLimits);

impl Deadlines {
    /// Asks all checkers, and returns the earliest deadline.
    pub(crate) fn ask_all(&mut self, checkers: &[Box<dyn Invariant>], facts: &Facts) -> Option<u64> {
        self.due_ns.clear();
        self.due_ns.extend(checkers.iter().map(|checker| checker.due_ns(facts)));
        (self.earliest_ns, self.basis) = (self.due_ns.iter().flatten().copied().min(), Some(basis(facts)));
        self.earliest_ns
    }

    /// The earliest deadline after an event that the checkers with the indexes `listeners` have received.
    pub(crate) fn after_event(
        &mut self,
        kind: EventKind,
        listeners: &[usize],
        checkers: &[Box<dyn Invariant>],
        facts: &Facts,
    ) -> Option<u64> {
        let is_same = |index: usize| checkers[index].due_ns(facts) == self.due_ns[index];
        if is_routine(kind) && self.basis == Some(basis(facts)) && listeners.iter().copied().all(is_same) {
            debug_assert!((0..checkers.len()).all(is_same), "{kind:?} has moved another checker's deadline");
            return self.earliest_ns;
        }
        self.ask_all(checkers, facts)
    }

    /// Notes that checkers or facts have changed in another way.
    pub(crate) fn outdate(&mut self) {
        self.basis = None;
    }

    /// Notes an event that no checker has received.
    pub(crate) fn skip_event(&mut self, kind: EventKind) {
        if !is_routine(kind) {
            self.outdate();
        }
    }
}

fn basis(facts: &Facts) -> Basis {
    (facts.disturbances.is_quiet(), facts.disturbances.disturbed_ns(), facts.timing)
}

fn is_routine(kind: EventKind) -> bool {
    use EventKind as K;
    matches!(
        kind,
        K::LinkUp
            | K::LinkDown
            | K::Pfail
            | K::PfailCleared
            | K::FailureReport
            | K::FailureReportWithdrawn
            | K::FailQuorumMissing
            | K::Fail
            | K::FailReceived
            | K::FailCleared
            | K::VoteGranted
            | K::VoteDenied
            | K::VoteSent
            | K::VoteReceived
            | K::RoleSeen
            | K::SlotsMoved
            | K::StaleClaim
            | K::ConfigSaved
            | K::StateOk
            | K::StateFail
            | K::StreamMark
    )
}
