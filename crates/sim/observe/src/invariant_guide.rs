//! What reports and explanations need to know about an invariant.

use crate::EventKind;

/// How a report words and explains any violation of one invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct InvariantGuide {
    /// The invariant's id.
    pub id: &'static str,
    /// A violation as a clause of the verdict.
    pub effect: &'static str,
    /// Where its explanation starts.
    pub evidence: Evidence,
}

/// The events from which the explanation of a finding starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Evidence {
    /// An event of these kinds at the time of the finding, which is the violation itself.
    Moment(&'static [EventKind]),
    /// At each node, the last event of each group; at any node if the finding names none. They need not be the cause.
    Last(&'static [&'static [EventKind]]),
    /// The same, and also at the nodes' masters.
    LastOfShard(&'static [&'static [EventKind]]),
    /// The same as `Last`, but without a known cause, a change of keys counts only in the finding's slot.
    LastInSlot(&'static [&'static [EventKind]]),
    /// The reasons why no replica of a failed master took over.
    NoSuccessor,
}

impl Evidence {
    /// The history of slots in the nodes' views: owners, migrating and importing marks, and restarted nodes.
    pub const OF_SLOTS: Evidence = Evidence::Last(&[
        &[EventKind::SlotsMoved, EventKind::Promoted],
        &[EventKind::SlotOpened, EventKind::SlotClosed],
        &[EventKind::Crashed, EventKind::PoweredOff, EventKind::Exited, EventKind::Started],
    ]);
}
