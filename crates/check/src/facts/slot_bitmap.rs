//! Slot sets as bitmaps, for comparing many of them.

use rcsim_protocol::{SLOT_COUNT, Slot, SlotSet};

const WORDS: usize = SLOT_COUNT as usize / 64;

/// A set of slots with fast union and intersection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SlotBitmap(Box<[u64; WORDS]>);

impl Default for SlotBitmap {
    fn default() -> SlotBitmap {
        SlotBitmap(Box::new([0; WORDS]))
    }
}

impl From<&SlotSet> for SlotBitmap {
    fn from(slots: &SlotSet) -> SlotBitmap {
        let mut bits = SlotBitmap::default();
        for (word, bytes) in bits.0.iter_mut().zip(slots.to_wire().as_chunks::<8>().0) {
            *word = u64::from_le_bytes(*bytes);
        }
        bits
    }
}

impl SlotBitmap {
    /// The first slot in both sets.
    pub(crate) fn first_common(&self, other: &SlotBitmap) -> Option<Slot> {
        first(self.0.iter().zip(other.0.iter()).map(|(mine, theirs)| mine & theirs))
    }

    /// The first slot in neither set.
    pub(crate) fn first_missing(&self) -> Option<Slot> {
        first(self.0.iter().map(|word| !word))
    }

    /// The first slot in this set but not in the other.
    pub(crate) fn first_beyond(&self, other: &SlotBitmap) -> Option<Slot> {
        first(self.0.iter().zip(other.0.iter()).map(|(mine, theirs)| mine & !theirs))
    }

    /// Whether any slot is in this set but not in the other.
    pub(crate) fn exceeds(&self, other: &SlotBitmap) -> bool {
        self.first_beyond(other).is_some()
    }

    /// Adds all slots of the other set.
    pub(crate) fn unite(&mut self, other: &SlotBitmap) {
        self.0.iter_mut().zip(other.0.iter()).for_each(|(mine, theirs)| *mine |= theirs);
    }
}

fn first(words: impl Iterator<Item = u64>) -> Option<Slot> {
    let (index, word) = words.enumerate().find(|(_, word)| *word != 0)?;
    Slot::new(index as u16 * 64 + word.trailing_zeros() as u16)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(first: u16, last: u16) -> SlotBitmap {
        let slot = |number| Slot::new(number).expect("a slot");
        SlotBitmap::from(&SlotSet::range(slot(first), slot(last)))
    }

    #[test]
    fn sets_meet_or_they_do_not() {
        assert_eq!(range(0, 100).first_common(&range(70, 200)).map(Slot::number), Some(70));
        assert_eq!(range(0, 100).first_common(&range(101, 200)), None);
        assert!(range(0, 100).exceeds(&range(0, 99)) && !range(0, 99).exceeds(&range(0, 100)));
        let mut all = range(0, 9000);
        all.unite(&range(9002, 16383));
        assert_eq!(all.first_missing().map(Slot::number), Some(9001));
        assert_eq!(all.first_beyond(&range(0, 10_000)).map(Slot::number), Some(10_001));
    }
}
