//! The slots of a `slots-moved` event.

use std::hash::{Hash, Hasher};
use std::ops::Deref;

use rcsim_protocol::SlotSet;

/// Slots that got another owner. Their bits are not part of a run's fingerprint, which is made of the hashed fields of
/// its events: it has their number and the first of them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MovedSlots(pub SlotSet);

impl Hash for MovedSlots {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl Deref for MovedSlots {
    type Target = SlotSet;

    fn deref(&self) -> &SlotSet {
        &self.0
    }
}
