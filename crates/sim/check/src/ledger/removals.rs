//! The elements of one key that clients removed, or may have removed: they are not missing.
//!
//! | Command | What is known |
//! |---|---|
//! | SREM, a lock's release, BLPOP, XACK with a reply | the element |
//! | SREM, a lock's release without a reply | the element, which may be removed at any time |
//! | BLPOP without a reply | nothing: it may have taken any one element, which then stays open |

use std::collections::BTreeSet;

use rcsim_observe::OperationKind;

use crate::change::{ChangeKind, ValueChange};

/// The removals of one key.
#[derive(Clone, Debug, Default)]
pub(super) struct Removals {
    /// The removals that got a reply.
    acknowledged: BTreeSet<(ChangeKind, u64)>,
    /// The removals that were acknowledged twice. An element is added once, so one of the two removals is lost.
    twice: BTreeSet<(ChangeKind, u64)>,
    /// The removals that got no reply.
    unknown: UnansweredRemovals,
    /// Still in flight.
    in_flight: UnansweredRemovals,
    /// Elements that were sent without getting a reply, so they may be added twice, or late.
    late: BTreeSet<u64>,
}

/// Removals without a reply.
#[derive(Clone, Debug, Default)]
struct UnansweredRemovals {
    elements: BTreeSet<u64>,
    pops: u32,
}

impl UnansweredRemovals {
    fn note(&mut self, kind: &OperationKind) {
        match kind {
            OperationKind::RemoveMember(value) | OperationKind::Unlock(value) => {
                self.elements.insert(*value);
            }
            OperationKind::Pop => self.pops += 1,
            _ => {}
        }
    }
}

impl Removals {
    /// Notes a removal with a reply.
    pub(super) fn acknowledge(&mut self, change: &ValueChange) {
        let removal = (change.kind, change.value);
        if !self.acknowledged.insert(removal) {
            self.twice.insert(removal);
        }
    }

    /// Notes a write without a reply.
    pub(super) fn expect_late(&mut self, kind: &OperationKind) {
        match kind {
            OperationKind::Append(value)
            | OperationKind::AddMember(value)
            | OperationKind::AddEntry(value)
            | OperationKind::Lock { token: value, .. } => {
                self.late.insert(*value);
            }
            _ => self.unknown.note(kind),
        }
    }

    /// Replaces the removals that are in flight.
    pub(super) fn set_in_flight<'a>(&mut self, kinds: impl Iterator<Item = &'a OperationKind>) {
        self.in_flight = UnansweredRemovals::default();
        kinds.for_each(|kind| self.in_flight.note(kind));
    }

    /// The removals that were acknowledged twice.
    pub(super) fn acknowledged_twice(&self) -> &BTreeSet<(ChangeKind, u64)> {
        &self.twice
    }

    /// Whether a look at the data cannot settle a change: its element is being removed, or it was acknowledged twice.
    pub(super) fn is_open(&self, change: &ValueChange) -> bool {
        self.in_flight.elements.contains(&change.value) || self.twice.contains(&(change.kind, change.value))
    }

    /// How many elements may have been taken without a reply.
    pub(super) fn unknown_pops(&self) -> u32 {
        self.unknown.pops + self.in_flight.pops
    }

    /// Whether a client did, or may have done, what makes this change look lost: it removed the element, or it added
    /// again what was removed.
    pub(super) fn may_explain(&self, change: &ValueChange) -> bool {
        match change.kind {
            ChangeKind::Number | ChangeKind::Count => false,
            ChangeKind::Added => {
                self.acknowledged.contains(&(ChangeKind::Removed, change.value))
                    || self.unknown.elements.contains(&change.value)
                    || self.in_flight.elements.contains(&change.value)
            }
            ChangeKind::Removed | ChangeKind::Processed => self.late.contains(&change.value),
        }
    }
}
