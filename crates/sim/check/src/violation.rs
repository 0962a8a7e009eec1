//! What a checker reports: the facts of a violation, without any opinion on its cause.

use std::any::Any;
use std::sync::Arc;

use rcsim_observe::Place;
use rcsim_protocol::{Epoch, Slot, SlotSet};

use crate::catalogue::InvariantInfo;
use crate::scene::Scene;

/// Receives the violations that the checkers find.
pub(crate) trait Findings {
    fn report(&mut self, scene: Scene<'_>, violation: Violation);

    /// Reports slots that all violate an invariant in the same way; `violation` describes one of them. Each slot needs
    /// its own explanation, so one that has a known cause hides no other.
    fn report_slots(&mut self, scene: Scene<'_>, slots: SlotSet, violation: &dyn Fn(Slot) -> Violation);

    /// Notes that the checker could neither confirm nor refute its invariant. `reason` is a clause for users.
    fn not_judged(&mut self, invariant: &'static InvariantInfo, reason: String);

    /// How many violations and doubts it has received.
    fn count(&self) -> u64;
}

/// A test of whether a violation still holds.
pub(crate) type Condition = Arc<dyn Fn(Scene<'_>) -> bool + Send + Sync>;

/// A part of a violation's text, and the matching part of its [case](Violation::in_case).
pub(crate) type Clause = (String, &'static str);

/// A violated invariant.
#[derive(Clone)]
pub(crate) struct Violation {
    pub(crate) invariant: &'static InvariantInfo,
    /// The nodes involved. A checker says in its module comment if their order has a meaning.
    pub(crate) places: Vec<Place>,
    /// The expected and the actual state, for users.
    pub(crate) text: String,
    pub(crate) case: String,
    pub(crate) effect: &'static str,
    pub(crate) slot: Option<Slot>,
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) epoch: Option<Epoch>,
    pub(crate) miss: Option<Miss>,
    /// Set for a state that may end by itself.
    pub(crate) persists: Option<Condition>,
    /// Whether the time limit also runs during faults, so that no fault excuses a state that persists.
    pub(crate) is_due_despite_faults: bool,
    /// Whether that state was checked again, and had ended.
    pub(crate) has_ended: bool,
    pub(crate) crash: Option<String>,
    detail: Option<Arc<dyn Any + Send + Sync>>,
}

/// How a time limit was missed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Miss {
    /// When the time began to count, in ns.
    pub(crate) since_ns: u64,
    pub(crate) by_ns: u64,
    /// Whether something took too long; otherwise it came too early.
    pub(crate) is_late: bool,
}

impl Violation {
    pub(crate) fn new(invariant: &'static InvariantInfo, places: Vec<Place>, text: String) -> Violation {
        Violation {
            invariant,
            places,
            text,
            case: "violated".to_owned(),
            effect: invariant.effect,
            slot: None,
            key: None,
            epoch: None,
            miss: None,
            persists: None,
            is_due_despite_faults: false,
            has_ended: false,
            crash: None,
            detail: None,
        }
    }

    /// Names the way in which the invariant was violated, if there are several. Findings are grouped by it, and sweeps
    /// store it, so **it never changes**, even if it reads like the text. A new one is a word such as `too-early`.
    pub(crate) fn in_case(self, case: impl Into<String>) -> Violation {
        Violation { case: case.into(), ..self }
    }

    pub(crate) fn of_slot(self, slot: Slot) -> Violation {
        Violation { slot: Some(slot), ..self }
    }

    pub(crate) fn of_key(self, key: &[u8]) -> Violation {
        Violation { key: Some(key.to_vec()), ..self }
    }

    pub(crate) fn in_epoch(self, epoch: Epoch) -> Violation {
        Violation { epoch: Some(epoch), ..self }
    }

    /// Something happened `by_ns` after a limit that began at `since_ns`.
    pub(crate) fn late(self, since_ns: u64, by_ns: u64) -> Violation {
        Violation { miss: Some(Miss { since_ns, by_ns, is_late: true }), ..self }
    }

    /// Something happened `by_ns` before the end of a delay that began at `since_ns`.
    pub(crate) fn early(self, since_ns: u64, by_ns: u64) -> Violation {
        Violation { miss: Some(Miss { since_ns, by_ns, is_late: false }), ..self }
    }

    /// A limit that began at `since_ns` expires now, and the violation lasts while `persists` returns true.
    pub(crate) fn overdue(
        self,
        since_ns: u64,
        persists: impl Fn(Scene<'_>) -> bool + Send + Sync + 'static,
    ) -> Violation {
        Violation { persists: Some(Arc::new(persists)), ..self.late(since_ns, 0) }
    }

    /// Checks a state again, and returns whether it persists.
    pub(crate) fn check_again(&mut self, scene: Scene<'_>) -> bool {
        self.has_ended = self.persists.as_ref().is_none_or(|persists| !persists(scene));
        !self.has_ended
    }

    pub(crate) fn despite_faults(self) -> Violation {
        Violation { is_due_despite_faults: true, ..self }
    }

    /// A server died with this signature. Another signature at the same places is another finding.
    pub(crate) fn of_crash(self, signature: String) -> Violation {
        Violation { crash: Some(signature), ..self }
    }

    /// Replaces the invariant's clause for the verdict.
    pub(crate) fn with_effect(self, effect: &'static str) -> Violation {
        Violation { effect, ..self }
    }

    /// Adds further facts, as a type that the checker declares.
    pub(crate) fn with(self, detail: impl Any + Send + Sync) -> Violation {
        Violation { detail: Some(Arc::new(detail)), ..self }
    }

    /// The further facts, if they have this type.
    pub(crate) fn detail<T: Any>(&self) -> Option<&T> {
        self.detail.as_ref()?.downcast_ref()
    }
}
