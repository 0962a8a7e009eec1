//! The form of an explanation: a detector, its input, and the mark that it finds.

use rcsim_observe::{Explanation, Place, Record};
use rcsim_protocol::{Epoch, Slot, SlotSet};

use crate::bugs::{Bug, Crash};
pub(super) use crate::scene::Scene;
pub(super) use crate::violation::{Miss, Violation};

/// One way in which a known weakness or an exemption explains violations.
pub struct Detector {
    /// The weakness or the exemption.
    pub explanation: Explanation,
    /// The ids of the invariants whose violations it may explain.
    pub invariants: &'static [&'static str],
    /// What must have happened, and until when it counts, as a clause for users.
    pub evidence: &'static str,
    search: Search,
}

enum Search {
    Function(Find),
    Crash(&'static Crash),
}

impl Detector {
    /// The detector of a bug whose record describes its crash.
    pub(super) fn of_crash(bug: &'static Bug) -> Option<Detector> {
        bug.crash.as_ref().map(|crash| Detector {
            explanation: Explanation::Weakness(bug.id),
            invariants: &["S21"],
            evidence: crash.evidence,
            search: Search::Crash(crash),
        })
    }

    pub(crate) fn find(&self, violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
        match self.search {
            Search::Function(find) => find(violation, scene),
            Search::Crash(it) => super::crashes::exit_at(it.cause, it.text, &it.frames, violation, scene),
        }
    }
}

/// Looks for the event that caused a violation. It runs only when there is one, so it may search the journal.
type Find = fn(&Violation, Scene<'_>) -> Option<Mark>;

/// A detector for the bug with this id in [`bugs`](crate::bugs()).
pub(super) const fn weakness(
    id: &'static str,
    invariants: &'static [&'static str],
    evidence: &'static str,
    find: Find,
) -> Detector {
    Detector { explanation: Explanation::Weakness(id), invariants, evidence, search: Search::Function(find) }
}

/// A detector for a case in which Redis does not give the guarantee.
pub(super) const fn exemption(
    name: &'static str,
    invariants: &'static [&'static str],
    evidence: &'static str,
    find: Find,
) -> Detector {
    Detector {
        explanation: Explanation::Exemption(name),
        invariants,
        evidence,
        search: Search::Function(find),
    }
}

/// An event that has done harm, and the reach of that harm. [`attribution`](crate::attribution) compares it with the
/// violation.
#[derive(Clone, Debug)]
pub(crate) struct Mark {
    pub(crate) cause: Record,
    /// False if the cause has no event, and `cause` only stands for its effect.
    pub(crate) has_cause: bool,
    /// The process whose version must have the weakness, by its place and a time at which it ran.
    pub(crate) at_fault: Option<(Place, u64)>,
    pub(crate) places: Vec<Place>,
    pub(crate) slots: Option<SlotSet>,
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) epoch: Option<Epoch>,
    pub(crate) size_ns: Option<u64>,
    pub(crate) until_ns: Option<u64>,
}

impl Mark {
    /// The mark of an event. It touches the event's node, which is also at fault.
    pub(super) fn of(cause: &Record) -> Mark {
        Mark {
            cause: cause.clone(),
            has_cause: true,
            at_fault: cause.place.map(|place| (place, cause.at_ns)),
            places: cause.place.into_iter().collect(),
            slots: None,
            key: None,
            epoch: None,
            size_ns: None,
            until_ns: None,
        }
    }

    pub(super) fn at_fault(self, place: Place, at_ns: u64) -> Mark {
        Mark { at_fault: Some((place, at_ns)), ..self }
    }

    /// The event has also harmed this node.
    pub(super) fn touching(mut self, place: Place) -> Mark {
        self.places.push(place);
        self
    }

    /// Limits the mark, so that it explains only these slots.
    pub(super) fn for_slots(self, slots: SlotSet) -> Mark {
        Mark { slots: Some(slots), ..self }
    }

    pub(super) fn for_slot(self, slot: Slot) -> Mark {
        self.for_slots(SlotSet::range(slot, slot))
    }

    pub(super) fn for_key(self, key: &[u8]) -> Mark {
        Mark { key: Some(key.to_vec()), ..self }
    }

    pub(super) fn for_epoch(self, epoch: Epoch) -> Mark {
        Mark { epoch: Some(epoch), ..self }
    }

    /// Limits the mark, so that it explains only that a time limit was missed by this much or less.
    pub(super) fn sized(self, size_ns: u64) -> Mark {
        Mark { size_ns: Some(size_ns), ..self }
    }

    /// Limits the mark, so that it explains nothing after this time.
    pub(super) fn until(self, until_ns: u64) -> Mark {
        Mark { until_ns: Some(until_ns), ..self }
    }
}
