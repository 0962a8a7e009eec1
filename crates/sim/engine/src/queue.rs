//! The event queue, which pops events in the exact order of (time, sequence).
//!
//! The sequence number counts pushes, so events with the same time are popped in the order of their pushes. The order
//! does not depend on capacity or addresses; tests compare it with a sorted list.
//!
//! Implementation (the reasons are in `docs/internals/decisions/001-event-queue.md`): time is divided into buckets of 2^16 ns
//! (66 us). Events are stored in three places:
//!
//! ```text
//! front      a sorted vector    events before `open`, the first bucket not yet opened
//! wheel      4096 lists         the next 4096 buckets from `open` on (268 ms), unsorted
//! overflow   a binary heap      what was beyond the wheel, or would have moved much of the front
//! ```
//!
//! As long as there are few events, the front has all that are not beyond the wheel. The first event is the first
//! of the front or of the overflow: when the front runs out, the next bucket that has any events is sorted into it.
//! Payloads are stored in a slab whose free slots are reused last in, first out, so nothing is allocated after the queue
//! has reached its maximum size.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::time::Nanos;

/// A bucket covers 2^16 ns = 65.536 us: less than the latency of a message, more than the usual time between two.
const BUCKET_BITS: u32 = 16;
/// Number of buckets on the wheel: 64 words of 64 bits, so one more word shows which of them are not zero.
const BUCKETS: u64 = 64 * 64;
/// The end of a list in the slab.
const NONE: u32 = u32::MAX;
/// With fewer events in the front, it takes later ones too, and saves them the way through the wheel.
const FEW: usize = 24;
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

/// The key of an event in the front. It needs no sequence number, because events of one time stand there in that order.
#[derive(Clone, Copy, Debug)]
struct FrontKey {
    at: Nanos,
    place: u32,
}

/// What the queue knows of a slot of the slab. `next` is the next slot of the bucket's list or of the free list.
#[derive(Clone, Copy, Debug)]
struct SlabEntry {
    at: Nanos,
    sequence: u64,
    next: u32,
}

/// A priority queue of events in the exact order of (time, sequence).
#[derive(Clone, Debug)]
pub struct EventQueue<E> {
    /// The first `popped` keys are gone. It has no others only if the wheel is empty, too.
    front: Vec<FrontKey>,
    popped: usize,
    /// How many events the front has besides the first, as far as the wheel has them.
    lookahead: usize,
    overflow: BinaryHeap<Reverse<SortKey>>,
    /// The time of the first event in the overflow; [`Nanos::MAX`] if there is none.
    overflow_at: Nanos,
    wheel: Wheel,
    /// The first bucket that is not in the front yet. The wheel covers the next `BUCKETS` buckets.
    open: u64,
    slab: Vec<SlabEntry>,
    /// By slot; `None` in a free one. They lie apart, so that a list is walked without them.
    events: Vec<Option<E>>,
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
            overflow_at: Nanos::MAX,
            wheel: Wheel::new(),
            open: 0,
            slab: Vec::new(),
            events: Vec::new(),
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
        let sequence = self.pushed;
        let place = self.enqueue(at);
        // The slot is free: there is nothing to drop.
        std::mem::forget(self.events[place].replace(event));
        sequence
    }

    /// Removes the first event; returns its time, sequence number and payload.
    #[inline(always)]
    pub fn pop(&mut self) -> Option<(Nanos, u64, E)> {
        let place = match self.front.get(self.popped) {
            Some(first) if first.at < self.overflow_at => self.pop_front(),
            _ => self.pop_beside_overflow()?,
        };
        self.len -= 1;
        let entry = &mut self.slab[place as usize];
        entry.next = std::mem::replace(&mut self.free, place);
        let event = self.events[place as usize].take().expect("a place named by a key holds an event");
        Some((entry.at, entry.sequence, event))
    }

    /// The time of the first event.
    #[inline]
    pub fn peek_time(&self) -> Option<Nanos> {
        match self.front.get(self.popped) {
            Some(first) => Some(first.at.min(self.overflow_at)),
            None => (!self.overflow.is_empty()).then_some(self.overflow_at),
        }
    }

    /// Lets [`EventQueue::ahead`] see this far. The order of pops does not depend on it.
    pub fn set_lookahead(&mut self, distance: usize) {
        self.lookahead = distance;
    }

    /// The slot of the event that will probably be popped after `distance` others: a guess, only good for prefetching.
    /// The slot is not read.
    #[inline]
    pub fn ahead(&self, distance: usize) -> Option<&Option<E>> {
        self.events.get(self.front.get(self.popped + distance)?.place as usize)
    }

    /// The number of events.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the queue is empty.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// All events with their times, in no particular order.
    pub fn pending(&self) -> impl Iterator<Item = (Nanos, u64, &E)> {
        self.slab
            .iter()
            .zip(&self.events)
            .filter_map(|(entry, event)| Some((entry.at, entry.sequence, event.as_ref()?)))
    }

    /// Enters a free slot for this time, and returns it. The caller puts the event there, which saves copies of it.
    #[inline(never)]
    fn enqueue(&mut self, at: Nanos) -> usize {
        if self.free == NONE {
            self.grow();
        }
        let key = FrontKey { at, place: self.free };
        let bucket = bucket_of(at);
        let entry = &mut self.slab[key.place as usize];
        (entry.at, entry.sequence, self.free) = (at, self.pushed, entry.next);
        self.pushed += 1;
        self.len += 1;
        let waiting = self.front.len() - self.popped;
        if bucket < self.open && waiting > 0 {
            self.insert_into_front(key);
        } else if bucket >= self.open + BUCKETS {
            self.push_overflow(key);
        } else if waiting < FEW && self.wheel.is_empty() {
            // An empty wheel can start at any bucket.
            self.open = bucket + 1;
            self.append_to_front(key);
        } else {
            entry.next = self.wheel.replace_head(bucket, key.place);
        }
        key.place as usize
    }

    #[cold]
    fn grow(&mut self) {
        assert!(self.slab.len() < NONE as usize, "the event queue holds 2^32 - 1 events");
        self.free = self.slab.len() as u32;
        self.slab.push(SlabEntry { at: Nanos::ZERO, sequence: 0, next: NONE });
        self.events.push(None);
    }

    #[inline(always)]
    fn append_to_front(&mut self, key: FrontKey) {
        self.drop_popped();
        self.front.push(key);
    }

    /// The key is the youngest, so it belongs behind all others of its time. Those before it move into the place of a
    /// popped key.
    #[inline(always)]
    fn insert_into_front(&mut self, key: FrontKey) {
        let Some(free) = self.popped.checked_sub(1) else { return self.insert_from_the_end(key) };
        let keys = &mut self.front[free..];
        if keys.get(MAX_MOVED).is_some_and(|other| other.at <= key.at) {
            return self.insert_from_the_end(key);
        }
        let mut index = 0;
        while let Some(&next) = keys.get(index + 1).filter(|next| next.at <= key.at) {
            keys[index] = next;
            index += 1;
        }
        keys[index] = key;
        self.popped = free;
    }

    #[inline(never)]
    fn insert_from_the_end(&mut self, key: FrontKey) {
        let behind = self.front[self.popped..].iter().rev().take(MAX_MOVED + 1);
        match behind.take_while(|other| other.at > key.at).count() {
            moved @ ..=MAX_MOVED => {
                self.drop_popped();
                self.front.insert(self.front.len() - moved, key);
            }
            _ => self.push_overflow(key),
        }
    }

    #[inline(always)]
    fn drop_popped(&mut self) {
        if self.popped >= MAX_POPPED {
            self.shorten_front();
        }
    }

    #[cold]
    fn shorten_front(&mut self) {
        if self.popped > self.front.len() / 2 {
            // Some stay, as room for earlier events.
            self.front.drain(..self.popped - FEW);
            self.popped = FEW;
        }
    }

    #[inline(always)]
    fn pop_front(&mut self) -> u32 {
        let place = self.front[self.popped].place;
        self.popped += 1;
        if self.front.len() <= self.popped + self.lookahead {
            self.refill_front();
        }
        place
    }

    fn sort_key(&self, FrontKey { at, place }: FrontKey) -> SortKey {
        SortKey { at, sequence: self.slab[place as usize].sequence, place }
    }

    #[inline(never)]
    fn push_overflow(&mut self, key: FrontKey) {
        self.overflow.push(Reverse(self.sort_key(key)));
        self.overflow_at = self.overflow_at.min(key.at);
    }

    /// Pops the first event where that may be in the overflow; returns its slot.
    #[inline(never)]
    fn pop_beside_overflow(&mut self) -> Option<u32> {
        if let Some(&first) = self.front.get(self.popped)
            && self.overflow.peek().is_none_or(|Reverse(other)| self.sort_key(first) < *other)
        {
            return Some(self.pop_front());
        }
        let Reverse(key) = self.overflow.pop()?;
        self.overflow_at = self.overflow.peek().map_or(Nanos::MAX, |Reverse(next)| next.at);
        if self.popped == self.front.len() {
            // An empty wheel follows the time, or all later events would be beyond it.
            self.open = bucket_of(key.at);
        }
        Some(key.place)
    }

    /// Sorts the next buckets with events into the front; all, if there are few events.
    #[inline(never)]
    fn refill_front(&mut self) {
        self.drop_popped();
        let is_few = self.len - self.overflow.len() < FEW;
        while (is_few || self.front.len() <= self.popped + self.lookahead)
            && let Some(bucket) = self.wheel.first_from(self.open)
        {
            let first = self.front.len();
            let mut place = self.wheel.take(bucket);
            while place != NONE {
                let SlabEntry { at, next, .. } = self.slab[place as usize];
                self.front.push(FrontKey { at, place });
                place = next;
            }
            if self.front.len() > first + 1 {
                // A list has the youngest first; the sort is stable.
                self.front[first..].reverse();
                self.front[first..].sort_by_key(|key| key.at);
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

    #[inline]
    fn is_empty(&self) -> bool {
        self.summary == 0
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
        let word = start / 64;
        let bit = start % 64;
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
            let mut queue = EventQueue::new();
            let mut model = std::collections::BTreeSet::new();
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
