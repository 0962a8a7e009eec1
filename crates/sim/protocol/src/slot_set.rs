//! Sets of hash slots: 16384 bits, shared when cloned, compared by identity first.
//!
//! Every heartbeat carries the complete slot set of its sender, which rarely changes. So a set is a reference to
//! immutable bits: cloning only increments a reference count, comparing a set with its clone is a pointer comparison,
//! and a change copies the bits only if they are shared. In a large cluster a master's slots fill one or two of the 256
//! words, so a set also knows which words it uses.

use std::fmt;
use std::ops::Range;
use std::sync::{Arc, LazyLock, OnceLock};

use crate::slot::{SLOT_COUNT, Slot};

const WORDS: usize = SLOT_COUNT as usize / 64;

/// The length of a slot bitmap on the wire, in bytes (rule WR-2).
pub const WIRE_LEN: usize = SLOT_COUNT as usize / 8;

/// The count is next to the reference count, because both are accessed for every message.
#[derive(Clone)]
#[repr(C)]
struct Bits {
    count: u16,
    /// All words outside of this range are zero.
    used: Range<u16>,
    words: [u64; WORDS],
}

impl Bits {
    const NONE: Bits = Bits { count: 0, used: 0..0, words: [0; WORDS] };

    /// Adds the slots of a mask to one word.
    #[inline]
    fn add(&mut self, index: usize, mask: u64) {
        let added = mask & !self.words[index];
        let at = index as u16;
        if added != 0 {
            let others = if self.count == 0 { at..at } else { self.used.clone() };
            self.used = others.start.min(at)..others.end.max(at + 1);
            self.words[index] |= added;
            self.count += if added == u64::MAX { 64 } else { added.count_ones() as u16 };
        }
    }
}

/// A set of hash slots.
#[derive(Clone)]
pub struct SlotSet(Arc<Bits>);

static EMPTY: LazyLock<SlotSet> = LazyLock::new(|| SlotSet(Arc::new(Bits::NONE)));

/// For each slot the set that has only this slot, made on first use.
static SINGLE: [OnceLock<SlotSet>; SLOT_COUNT as usize] = [const { OnceLock::new() }; SLOT_COUNT as usize];

impl SlotSet {
    /// The set without any slot; all empty sets made here share their bits.
    pub fn empty() -> SlotSet {
        EMPTY.clone()
    }

    /// The slots `first` to `last`, both included; empty if `first > last`.
    pub fn range(first: Slot, last: Slot) -> SlotSet {
        let mut set = SlotSet::empty();
        set.insert_range(first, last);
        set
    }

    /// How many slots are in it.
    #[inline]
    pub fn len(&self) -> u16 {
        self.0.count
    }

    /// Whether no slot is in it.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.count == 0
    }

    /// Whether the slot is in it.
    #[inline]
    pub fn contains(&self, slot: Slot) -> bool {
        self.0.words[slot.index() / 64] >> (slot.index() % 64) & 1 == 1
    }

    /// Adds a slot; returns whether it was new.
    pub fn insert(&mut self, slot: Slot) -> bool {
        if self.contains(slot) {
            return false;
        }
        Arc::make_mut(&mut self.0).add(slot.index() / 64, 1 << (slot.index() % 64));
        true
    }

    /// Adds the slots `first` to `last`, both included; none if `first > last`.
    pub fn insert_range(&mut self, first: Slot, last: Slot) {
        if first > last {
            return;
        }
        let bits = Arc::make_mut(&mut self.0);
        let begin = first.index() / 64;
        let end = last.index() / 64;
        for index in begin..=end {
            let from = if index == begin { u64::MAX << (first.index() % 64) } else { u64::MAX };
            let to = if index == end { u64::MAX >> (63 - last.index() % 64) } else { u64::MAX };
            bits.add(index, from & to);
        }
    }

    /// The last slot of the run of neighbouring slots around `slot`, which must be in the set.
    pub fn end_of_run(&self, slot: Slot) -> Slot {
        let begin = slot.index() / 64;
        let missing = self.0.words[begin..].iter().enumerate().find_map(|(offset, word)| {
            let behind = if offset == 0 { u64::MAX << (slot.index() % 64) } else { u64::MAX };
            ones(begin + offset, !word & behind).next()
        });
        missing.map_or(Slot::LAST, before)
    }

    /// Removes a slot; returns whether it was present.
    pub fn remove(&mut self, slot: Slot) -> bool {
        if !self.contains(slot) {
            return false;
        }
        let bits = Arc::make_mut(&mut self.0);
        bits.words[slot.index() / 64] &= !(1 << (slot.index() % 64));
        bits.count -= 1;
        true
    }

    /// The slots in at least one of the two sets.
    pub fn union(&self, other: &SlotSet) -> SlotSet {
        if other.is_subset(self) {
            return self.clone();
        }
        if self.is_subset(other) {
            return other.clone();
        }
        let mut union = self.clone();
        let bits = Arc::make_mut(&mut union.0);
        other.used().for_each(|index| bits.add(index, other.0.words[index]));
        union
    }

    /// The slots in this set that are not in the other.
    pub fn without(&self, other: &SlotSet) -> SlotSet {
        if self.is_disjoint(other) {
            self.clone()
        } else if self.is_subset(other) {
            SlotSet::empty()
        } else {
            SlotSet::from_fn(self.used(), |index| self.0.words[index] & !other.0.words[index])
        }
    }

    /// The slots in both sets.
    pub fn intersection(&self, other: &SlotSet) -> SlotSet {
        if self.is_disjoint(other) {
            SlotSet::empty()
        } else if self.is_subset(other) {
            self.clone()
        } else {
            SlotSet::from_fn(self.used_by_both(other), |index| self.0.words[index] & other.0.words[index])
        }
    }

    /// Whether no slot is in both sets.
    pub fn is_disjoint(&self, other: &SlotSet) -> bool {
        self.used_by_both(other).all(|index| self.0.words[index] & other.0.words[index] == 0)
    }

    fn is_subset(&self, other: &SlotSet) -> bool {
        self.shares_bits_with(other)
            || self.len() <= other.len()
                && self.used().all(|index| self.0.words[index] & !other.0.words[index] == 0)
    }

    #[inline]
    fn used(&self) -> Range<usize> {
        self.0.used.start.into()..self.0.used.end.into()
    }

    fn used_by_both(&self, other: &SlotSet) -> Range<usize> {
        let mine = self.used();
        let theirs = other.used();
        mine.start.max(theirs.start)..mine.end.min(theirs.end)
    }

    fn from_fn(indexes: Range<usize>, word: impl Fn(usize) -> u64) -> SlotSet {
        let mut bits = Bits::NONE;
        indexes.for_each(|index| bits.add(index, word(index)));
        if bits.count == 0 { SlotSet::empty() } else { SlotSet(Arc::new(bits)) }
    }

    /// Whether both share the same memory, and so are equal. `false` does not mean that they differ.
    #[inline]
    pub fn shares_bits_with(&self, other: &SlotSet) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    /// The slots in it, ascending.
    pub fn iter(&self) -> impl Iterator<Item = Slot> + '_ {
        self.used().flat_map(|index| ones(index, self.0.words[index]))
    }

    /// The slots in exactly one of the two sets, ascending.
    pub fn difference<'a>(&'a self, other: &'a SlotSet) -> impl Iterator<Item = Slot> + 'a {
        let words = self.0.words.iter().zip(&other.0.words).enumerate();
        words.flat_map(|(index, (mine, theirs))| ones(index, mine ^ theirs))
    }

    /// The maximal runs of neighbouring slots, ascending, as `(first, last)`.
    pub fn runs(&self) -> Vec<(Slot, Slot)> {
        if self.is_empty() {
            return Vec::new();
        }
        let mut runs = Vec::new();
        let mut begun = None;
        let mut last_bit = 0;
        let mut index = self.used().start;
        while let Some((next, word)) = self.next_word_but(0u64.wrapping_sub(last_bit), index) {
            index = next + 1;
            // A bit is set where a run begins and behind its end. This is faster than looking at each slot: nodes.conf is
            // written often, and has long runs.
            let edges = word ^ (word << 1 | last_bit);
            last_bit = word >> 63;
            for edge in ones(next, edges) {
                begun = match begun {
                    None => Some(edge),
                    Some(first) => {
                        runs.push((first, before(edge)));
                        None
                    }
                };
            }
        }
        runs.extend(begun.map(|first| (first, Slot::LAST)));
        runs
    }

    /// The first word from this index on that is not `usual`, with its index.
    fn next_word_but(&self, usual: u64, from: usize) -> Option<(usize, u64)> {
        // Without a branch for each word, the comparison takes many at once.
        let is_usual = |chunk: &&[u64; 8]| chunk.iter().fold(0, |differ, word| differ | (word ^ usual)) == 0;
        // The word behind the used ones ends the last run.
        let words = &self.0.words[..WORDS.min(self.used().end + 1)];
        let from = from + 8 * words[from..].as_chunks().0.iter().take_while(is_usual).count();
        (from..).zip(words[from..].iter().copied()).find(|(_, word)| *word != usual)
    }

    /// Encodes the set for a header: slot s is bit s % 8 of byte s / 8 (rule WR-2).
    pub fn to_wire(&self) -> [u8; WIRE_LEN] {
        let mut bytes = [0; WIRE_LEN];
        for (chunk, word) in bytes.as_chunks_mut().0.iter_mut().zip(self.0.words) {
            *chunk = word.to_le_bytes();
        }
        bytes
    }

    /// Decodes the set of a header (rule WR-2).
    pub fn from_wire(bytes: &[u8; WIRE_LEN]) -> SlotSet {
        SlotSet::from_fn(0..WORDS, |index| u64::from_le_bytes(bytes.as_chunks().0[index]))
    }
}

/// The slot before this one, which must not be the first.
fn before(slot: Slot) -> Slot {
    Slot::new(slot.number() - 1).expect("smaller than a slot")
}

/// The slots of one 64-bit word.
fn ones(index: usize, mut word: u64) -> impl Iterator<Item = Slot> {
    std::iter::from_fn(move || {
        if word == 0 {
            return None;
        }
        let bit = word.trailing_zeros() as usize;
        word &= word - 1;
        Slot::new((index * 64 + bit) as u16)
    })
}

impl Default for SlotSet {
    fn default() -> SlotSet {
        SlotSet::empty()
    }
}

impl PartialEq for SlotSet {
    #[inline]
    fn eq(&self, other: &SlotSet) -> bool {
        self.shares_bits_with(other) || self.len() == other.len() && self.is_subset(other)
    }
}

impl Eq for SlotSet {}

/// The set of one slot. All such sets of a slot share their bits: a reshard moves slots one by one, and every node
/// records each move.
impl From<Slot> for SlotSet {
    fn from(slot: Slot) -> SlotSet {
        SINGLE[slot.index()].get_or_init(|| [slot].into_iter().collect()).clone()
    }
}

impl FromIterator<Slot> for SlotSet {
    fn from_iter<I: IntoIterator<Item = Slot>>(slots: I) -> SlotSet {
        let mut words = [0; WORDS];
        for slot in slots {
            words[slot.index() / 64] |= 1 << (slot.index() % 64);
        }
        SlotSet::from_fn(0..WORDS, |index| words[index])
    }
}

/// The runs as Redis prints them: `0-99 200`.
impl fmt::Display for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (first, last)) in self.runs().into_iter().enumerate() {
            let space = if index == 0 { "" } else { " " };
            if first == last { write!(f, "{space}{first}")? } else { write!(f, "{space}{first}-{last}")? }
        }
        Ok(())
    }
}

impl fmt::Debug for SlotSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SlotSet({self})")
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn slot() -> impl Strategy<Value = Slot> {
        // Neighbours and the edges of words often, any slot sometimes.
        prop_oneof![0_u16..140, 16250_u16..16384, 0_u16..16384].prop_filter_map("a slot", Slot::new)
    }

    fn set() -> impl Strategy<Value = BTreeSet<Slot>> {
        vec(slot(), 0..60).prop_map(|slots| slots.into_iter().collect())
    }

    proptest! {
        #[test]
        fn behaves_like_a_set(steps in vec((slot(), any::<bool>()), 0..200)) {
            let (mut model, mut set) = (BTreeSet::new(), SlotSet::empty());
            for (slot, put_in) in steps {
                let before = set.clone();
                let changed = if put_in { set.insert(slot) } else { set.remove(slot) };
                prop_assert_eq!(changed, if put_in { model.insert(slot) } else { model.remove(&slot) });
                prop_assert_eq!(changed, before != set, "an earlier clone does not change with it");
                prop_assert_eq!(set.contains(slot), put_in);
                prop_assert_eq!(set.len() as usize, model.len());
                prop_assert_eq!(set.is_empty(), model.is_empty());
            }
            prop_assert!(set.iter().eq(model.iter().copied()));
            prop_assert_eq!(set, model.into_iter().collect());
        }

        #[test]
        fn difference_is_the_symmetric_one(mine in set(), theirs in set()) {
            let expected: Vec<Slot> = mine.symmetric_difference(&theirs).copied().collect();
            let (mine, theirs): (SlotSet, SlotSet) =
                (mine.into_iter().collect(), theirs.into_iter().collect());
            prop_assert_eq!(mine.difference(&theirs).collect::<Vec<_>>(), expected);
        }

        #[test]
        fn sets_are_joined_and_taken_from_each_other(mine in set(), theirs in set()) {
            let (union, rest): (SlotSet, SlotSet) =
                (mine.union(&theirs).copied().collect(), mine.difference(&theirs).copied().collect());
            let (mine, theirs): (SlotSet, SlotSet) =
                (mine.into_iter().collect(), theirs.into_iter().collect());
            prop_assert_eq!((mine.union(&theirs), mine.without(&theirs)), (union, rest));
        }

        #[test]
        fn ranges_may_be_apart_nested_or_overlapping(ends in [slot(), slot(), slot(), slot()]) {
            let (mine, theirs) = (SlotSet::range(ends[0], ends[1]), SlotSet::range(ends[2], ends[3]));
            let both = SlotSet::range(ends[0].max(ends[2]), ends[1].min(ends[3]));
            prop_assert_eq!(mine.intersection(&theirs).runs(), both.runs());
            prop_assert_eq!(mine.is_disjoint(&theirs), both.is_empty());
            prop_assert_eq!(mine.union(&theirs).len(), mine.len() + theirs.len() - both.len());
            prop_assert_eq!(mine.without(&theirs).len(), mine.len() - both.len());
        }

        #[test]
        fn runs_are_maximal_and_complete(slots in set()) {
            let set: SlotSet = slots.iter().copied().collect();
            let runs = set.runs();
            let again = runs.iter().flat_map(|(first, last)| first.number()..=last.number());
            prop_assert!(again.eq(slots.iter().map(|slot| slot.number())));
            for pair in runs.windows(2) {
                prop_assert!(pair[0].1.number() + 1 < pair[1].0.number(), "a gap between runs");
            }
            for slot in &slots {
                let run = runs.iter().find(|(first, last)| first <= slot && slot <= last);
                prop_assert_eq!(run.map(|(_, last)| *last), Some(set.end_of_run(*slot)));
            }
        }

        #[test]
        fn a_range_adds_each_of_its_slots(slots in set(), first in slot(), last in slot()) {
            let mut set: SlotSet = slots.iter().copied().collect();
            set.insert_range(first, last);
            let range = (first.number()..=last.number()).filter_map(Slot::new);
            let expected: BTreeSet<Slot> = slots.into_iter().chain(range).collect();
            prop_assert_eq!(usize::from(set.len()), expected.len());
            prop_assert!(set.iter().eq(expected));
        }

        /// Rule WR-2: slot s is bit s % 8 of byte s / 8.
        #[test]
        fn wr_2_survives_the_wire(slots in set()) {
            let set: SlotSet = slots.iter().copied().collect();
            let wire = set.to_wire();
            for slot in Slot::all() {
                prop_assert_eq!(wire[slot.index() / 8] >> (slot.index() % 8) & 1 == 1, slots.contains(&slot));
            }
            let again = SlotSet::from_wire(&wire);
            prop_assert_eq!((again.len(), &again), (set.len(), &set));
        }
    }

    #[test]
    fn ranges_are_printed_as_redis_prints_them() {
        let range = |first, last| SlotSet::range(Slot::new(first).unwrap(), Slot::new(last).unwrap());
        let mut set = range(0, 99);
        set.insert(Slot::new(200).unwrap());
        assert_eq!(set.to_string(), "0-99 200");
        assert_eq!((range(0, 16383).len(), range(5, 4).len()), (SLOT_COUNT, 0));
    }

    #[test]
    fn a_clone_shares_its_bits_until_one_changes() {
        let mut set: SlotSet = Slot::new(1).into_iter().collect();
        let clone = set.clone();
        assert!(set.shares_bits_with(&clone));
        assert!(!set.insert(Slot::new(1).unwrap()) && set.shares_bits_with(&clone), "nothing new");
        assert!(set.remove(Slot::new(1).unwrap()) && !set.shares_bits_with(&clone));
        assert_eq!((set.len(), clone.len()), (0, 1));
    }

    #[test]
    fn sets_of_the_same_single_slot_share_their_bits() {
        let slot = Slot::new(7).unwrap();
        let mut set = SlotSet::from(slot);
        assert!(set.iter().eq([slot]) && set.shares_bits_with(&SlotSet::from(slot)));
        set.insert(Slot::new(8).unwrap());
        assert_eq!(SlotSet::from(slot).len(), 1, "a change does not reach the shared set");
    }
}
