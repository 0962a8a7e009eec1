//! A test for common slots.

use rcsim_protocol::SlotSet;

pub(crate) trait Overlap {
    /// Whether a slot is in both sets.
    fn overlaps(&self, other: &Self) -> bool;
}

impl Overlap for SlotSet {
    fn overlaps(&self, other: &SlotSet) -> bool {
        !self.intersection(other).is_empty()
    }
}
