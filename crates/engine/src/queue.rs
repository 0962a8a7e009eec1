//! The event queue, which pops events in the exact order of (time, sequence).
//!
//! The sequence number counts pushes, so events with the same time are popped in the order of their pushes. The order
//! does not depend on capacity or addresses; tests compare it with a sorted list.
//!
//! Implementation (measurements are in `docs/decisions/001-event-queue.md`): time is divided into buckets of 2^16 ns
//! (66 us). Events are stored in three places:
//!
//! ```text
//! front      a sorted vector    events before `open`, the first bucket not yet opened
//! wheel      4096 lists         the next 4096 buckets from `open` on (268 ms), unsorted
//! overflow   a binary heap      what was beyond the wheel, or would have moved much of the front
//! ```
//!
//! The first event is the first of the front or of the overflow: when the front runs out, the next bucket that has any
//! events is sorted into it. Payloads are stored in a slab whose free slots are reused last in, first out, so nothing is
//! allocated after the queue has reached its maximum size.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::time::Nanos;

/// A bucket covers 2^16 ns = 65.536 us: less than the latency of a message, more than the usual time between two.
const BUCKET_BITS: u32 = 16;
/// Number of buckets on the wheel: 64 words of 64 bits, so one more word shows which of them are not zero.
const BUCKETS: u64 = 64 * 64;
/// The end of a list in the slab.
const NONE: u32 = u32::MAX;
/// A push moves at most this many keys of the front.
const MAX_MOVED: usize = 24;
/// Popped keys are removed from the front when there are this many, and fewer others.
const MAX_POPPED: usize = 256;

/// The sort key: time, then sequence. The slot in the slab never matters, because sequences are unique.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct SortKey {
    at: Nanos,
    sequence: u64,
    place: u32,
}

/// An entry of the slab: an event, or a free slot (`event` is `None`). `next` is the next entry of the bucket's list
/// or of the free list.
#[derive(Clone, Debug)]
struct SlabEntry<E> {
    at: Nanos,
    sequence: u64,
    next: u32,
    event: Option<E>,
}

/// A priority queue of events in the exact order of (time, sequence).
#[derive(Clone, Debug)]
pub struct EventQueue<E> {
    /// The first `popped` keys are gone. It has no others only if the wheel is empty, too.
    front: Vec<SortKey>,
    popped: usize,
    /// How many events the front has besides the first, as far as the wheel has them.
    lookahead: usize,
    overflow: BinaryHeap<Reverse<SortKey>>,
    wheel: Wheel,
    /// The first bucket that is not in the front yet. The wheel covers the next `BUCKETS` buckets.
    open: u64,
    slab: Vec<SlabEntry<E>>,
    free: u32,
    pushed: u64,
    len: usize,
}

impl<E> Default for EventQueue<E> {
    fn default() -> Self {
        Self::new()
    }
}

impl<E> EventQueue<E> {
    /// Creates an empty queue. The first event gets sequence 0.
    pub fn new() -> Self {
        Self {
            front: Vec::new(),
            popped: 0,
            lookahead: 0,
            overflow: BinaryHeap::new(),
            wheel: Wheel::new(),
            open: 0,
            slab: Vec::new(),
            free: NONE,
            pushed: 0,
            len: 0,
        }
    }

    /// Adds an event and returns its sequence number. Any time is allowed, even before the last pop.
    ///
    /// # Panics
    /// If 2^32 - 1 events are pending.
    #[inline(always)]
    pub fn push(&mut self, at: Nanos, event: E) -> u64 {
        let (sequence, place) = (self.pushed, self.enqueue(at));
        // The slot is free: there is nothing to drop.
        std::mem::forget(self.slab[place].event.replace(event));
        sequence
    }

    /// Removes the first event; returns its time, sequence number and payload.
    #[inline]
    pub fn pop(&mut self) -> Option<(Nanos, u64, E)> {
        let key = match (self.front.get(self.popped), self.overflow.peek()) {
            (Some(&first), other) if other.is_none_or(|Reverse(other)| first < *other) => {
                self.popped += 1;
                if self.front.len() <= self.popped + self.lookahead {
                    self.refill_front();
                }
                first
            }
            _ => self.pop_overflow()?,
        };
        self.len -= 1;
        let entry = &mut self.slab[key.place as usize];
        entry.next = std::mem::replace(&mut self.free, key.place);
        let event = entry.event.take().expect("a place named by a key holds an event");
        Some((key.at, key.sequence, event))
    }

    /// The time of the first event.
    #[inline]
    pub fn peek_time(&self) -> Option<Nanos> {
        match (self.front.get(self.popped), self.overflow.peek()) {
            (Some(first), Some(Reverse(other))) => Some(first.at.min(other.at)),
            (Some(only), None) | (None, Some(Reverse(only))) => Some(only.at),
            (None, None) => None,
        }
    }

    /// Lets [`EventQueue::ahead`] see this far. The order of pops does not depend on it.
    pub fn set_lookahead(&mut self, distance: usize) {
        self.lookahead = distance;
    }

    /// The event that will probably be popped after `distance` others: a guess, only good for prefetching.
    #[inline]
    pub fn ahead(&self, distance: usize) -> Option<&E> {
        self.slab[self.front.get(self.popped + distance)?.place as usize].event.as_ref()
    }

    /// The number of events.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the queue is empty.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The number of pushes so far, which is the next sequence number.
    pub fn pushed(&self) -> u64 {
        self.pushed
    }

    /// All events with their times, in no particular order.
    pub fn pending(&self) -> impl Iterator<Item = (Nanos, u64, &E)> {
        self.slab.iter().filter_map(|entry| Some((entry.at, entry.sequence, entry.event.as_ref()?)))
    }

    /// Enters a free slot for this time, and returns it. The caller puts the event there, which saves copies of it.
    #[inline(never)]
    fn enqueue(&mut self, at: Nanos) -> usize {
        if self.free == NONE {
            self.grow();
        }
        let (key, bucket) = (SortKey { at, sequence: self.pushed, place: self.free }, bucket_of(at));
        self.pushed += 1;
        self.len += 1;
        let entry = &mut self.slab[key.place as usize];
        (entry.at, entry.sequence, self.free) = (at, key.sequence, entry.next);
        if bucket >= self.open + BUCKETS {
            self.push_overflow(key);
        } else if self.popped == self.front.len() {
            // The wheel is empty, so it can start at any bucket.
            self.open = bucket + 1;
            self.front.push(key);
        } else if bucket >= self.open {
            entry.next = self.wheel.replace_head(bucket, key.place);
        } else {
            self.insert_into_front(key);
        }
        key.place as usize
    }

    #[cold]
    fn grow(&mut self) {
        assert!(self.slab.len() < NONE as usize, "the event queue holds 2^32 - 1 events");
        self.free = self.slab.len() as u32;
        self.slab.push(SlabEntry { at: Nanos::ZERO, sequence: 0, next: NONE, event: None });
    }

    /// The key is the youngest, so it belongs behind all others of its time.
    fn insert_into_front(&mut self, key: SortKey) {
        let waiting = &self.front[self.popped..];
        if self.popped > 0 && key.at < waiting[0].at {
            self.popped -= 1;
            self.front[self.popped] = key;
            return;
        }
        if waiting.iter().nth_back(MAX_MOVED).is_some_and(|other| other.at > key.at) {
            return self.push_overflow(key);
        }
        self.drop_popped();
        let mut index = self.front.len();
        self.front.push(key);
        while index > self.popped && self.front[index - 1].at > key.at {
            self.front[index] = self.front[index - 1];
            index -= 1;
        }
        self.front[index] = key;
    }

    #[inline]
    fn drop_popped(&mut self) {
        if self.popped >= MAX_POPPED && self.popped > self.front.len() / 2 {
            self.front.drain(..std::mem::take(&mut self.popped));
        }
    }

    #[inline(never)]
    fn push_overflow(&mut self, key: SortKey) {
        self.overflow.push(Reverse(key));
    }

    #[inline(never)]
    fn pop_overflow(&mut self) -> Option<SortKey> {
        let Reverse(key) = self.overflow.pop()?;
        if self.popped == self.front.len() {
            // An empty wheel follows the time, or all later events would be beyond it.
            self.open = bucket_of(key.at);
        }
        Some(key)
    }

    /// Sorts the next buckets with events into the front.
    fn refill_front(&mut self) {
        self.drop_popped();
        while self.front.len() <= self.popped + self.lookahead
            && let Some(bucket) = self.wheel.first_from(self.open)
        {
            let (first, mut place) = (self.front.len(), self.wheel.take(bucket));
            while place != NONE {
                let SlabEntry { at, sequence, next, .. } = self.slab[place as usize];
                self.front.push(SortKey { at, sequence, place });
                place = next;
            }
            let order = |key: &SortKey| u128::from(key.at.0) << 64 | u128::from(key.sequence);
            if self.front.len() > first + 1 {
                self.front[first..].sort_unstable_by_key(order);
            }
            self.open = bucket + 1;
        }
    }
}

#[inline]
fn bucket_of(at: Nanos) -> u64 {
    at.0 >> BUCKET_BITS
}

/// The bucket lists, with a two-level bitmap of those that are not empty.
#[derive(Clone, Debug)]
struct Wheel {
    heads: Box<[u32]>,
    words: [u64; 64],
    summary: u64,
}

impl Wheel {
    fn new() -> Self {
        Self { heads: vec![NONE; BUCKETS as usize].into_boxed_slice(), words: [0; 64], summary: 0 }
    }

    /// Makes `place` the head of the bucket's list and returns the previous head.
    #[inline]
    fn replace_head(&mut self, bucket: u64, place: u32) -> u32 {
        let slot = (bucket % BUCKETS) as usize;
        self.words[slot / 64] |= 1 << (slot % 64);
        self.summary |= 1 << (slot / 64);
        std::mem::replace(&mut self.heads[slot], place)
    }

    /// Empties the bucket and returns the head of its list.
    #[inline]
    fn take(&mut self, bucket: u64) -> u32 {
        let slot = (bucket % BUCKETS) as usize;
        self.words[slot / 64] &= !(1 << (slot % 64));
        if self.words[slot / 64] == 0 {
            self.summary &= !(1 << (slot / 64));
        }
        std::mem::replace(&mut self.heads[slot], NONE)
    }

    /// The first bucket at or after `open` that is not empty, with wrap-around.
    #[inline]
    fn first_from(&self, open: u64) -> Option<u64> {
        let start = (open % BUCKETS) as usize;
        let (word, bit) = (start / 64, start % 64);
        let here = self.words[word] >> bit;
        if here != 0 {
            return Some(open + u64::from(here.trailing_zeros()));
        }
        if self.summary == 0 {
            return None;
        }
        // The words after `word`, then around to `word` itself, whose low bits belong to the next turn of the wheel.
        let turned = self.summary.rotate_right(word as u32 + 1);
        let found = (word + 1 + turned.trailing_zeros() as usize) % 64;
        let slot = found * 64 + self.words[found].trailing_zeros() as usize;
        Some(open + ((slot as u64 + BUCKETS - start as u64) % BUCKETS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    /// Times of all scales: equal times, the same bucket, across the wheel, far in the future, and the maximum.
    fn any_time() -> impl Strategy<Value = u64> {
        prop_oneof![
            0..4u64,
            0..200_000u64,
            0..600_000_000u64,
            0..20_000_000_000u64,
            Just(u64::MAX),
            any::<u64>()
        ]
    }

    proptest! {
        /// The queue behaves like a map sorted by (time, sequence), for all sequences of pushes and pops.
        #[test]
        fn order_is_that_of_a_sorted_list(
            steps in prop::collection::vec(prop::option::weighted(0.6, any_time()), 0..400),
            advancing: bool,
        ) {
            let (mut queue, mut model, mut now) = (EventQueue::new(), BTreeMap::new(), 0u64);
            for (index, step) in steps.iter().enumerate() {
                if let Some(time) = step {
                    let at = if advancing { now.saturating_add(*time) } else { *time };
                    let sequence = queue.push(Nanos(at), index);
                    model.insert((Nanos(at), sequence), index);
                } else {
                    let expected = model.pop_first().map(|((at, sequence), event)| (at, sequence, event));
                    now = expected.map_or(now, |(at, _, _)| at.0);
                    prop_assert_eq!(queue.pop(), expected);
                }
                prop_assert_eq!(queue.len(), model.len());
                prop_assert_eq!(queue.peek_time(), model.first_key_value().map(|((at, _), _)| *at));
            }
            let (rest, drained) = (queue.pending().count(), std::iter::from_fn(|| queue.pop()));
            prop_assert_eq!(rest, model.len());
            prop_assert!(drained.map(|(at, sequence, event)| ((at, sequence), event)).eq(model));
        }
    }

    #[test]
    fn a_clone_pops_the_same_events() {
        let mut queue = EventQueue::new();
        for n in 0..1000u64 {
            queue.push(Nanos(n * 7_919_113 % 900_000_000), n);
        }
        let mut copy = queue.clone();
        while let Some(first) = queue.pop() {
            assert_eq!(copy.pop(), Some(first));
        }
        assert!(copy.is_empty());
    }

    #[test]
    fn a_crowded_front_keeps_the_order_with_any_lookahead() {
        for lookahead in [0, 3] {
            let (mut queue, mut model) = (EventQueue::new(), std::collections::BTreeSet::new());
            let mut stream = crate::Streams::new(1).stream("queue", &[]);
            queue.set_lookahead(lookahead);
            let mut now = Nanos::ZERO;
            for step in 0..50_000 {
                let at = Nanos(now.0 + stream.below_u64([1, 1 << 14, 1 << 19, 1 << 30][step % 4]));
                model.insert((at, queue.push(at, ())));
                if step >= 2_000 {
                    let (at, sequence, ()) = queue.pop().unwrap();
                    assert_eq!(Some((at, sequence)), model.pop_first());
                    now = at;
                }
            }
        }
    }
}
