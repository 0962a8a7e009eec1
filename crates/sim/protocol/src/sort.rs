//! Sorting with little machine code.
//!
//! The standard library compiles its large sort algorithm anew for each element type and closure. Here it is compiled
//! once, for indices. That costs two allocations, and a dynamic call for each comparison, so code that runs for every
//! event, message or client operation keeps the standard methods.

use std::cmp::Ordering;

/// Stable sorts that share one copy of the algorithm.
pub trait SharedSort<T> {
    /// Like [`slice::sort_by`].
    fn shared_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like [`slice::sort_by_key`].
    fn shared_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Like [`slice::sort`].
    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        for (one, other) in sorting_swaps(self.len(), &mut |one, other| compare(&self[one], &self[other])) {
            self.swap(one, other);
        }
    }
}

/// Collects a `BTreeMap` or `BTreeSet` without the copy of the sort algorithm that `collect` compiles for it.
pub trait Gather: Iterator + Sized {
    /// Inserts the items one by one. As with `collect`, the last value of a key wins.
    fn gather<C: Default + Extend<Self::Item>>(self) -> C {
        let mut tree = C::default();
        tree.extend(self);
        tree
    }
}

impl<I: Iterator> Gather for I {}

/// The swaps that sort `count` elements, which `compare` compares by their indices before any swap.
#[inline(never)]
fn sorting_swaps(count: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut sources: Vec<usize> = (0..count).collect();
    sources.sort_by(|one, other| compare(*one, *other));
    let mut swaps = Vec::new();
    for start in 0..count {
        // The element from `start` travels along its cycle of the permutation. A finished place is its own source.
        let mut place = start;
        while sources[place] != start {
            let source = std::mem::replace(&mut sources[place], place);
            swaps.push((place, source));
            place = source;
        }
        sources[place] = place;
    }
    swaps
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_order_is_that_of_the_standard_stable_sort(items: Vec<(u8, u8)>) {
            let (mut shared, mut standard) = (items.clone(), items);
            shared.shared_sort_by_key(|(key, _)| key % 8);
            standard.sort_by_key(|(key, _)| key % 8);
            prop_assert_eq!(shared, standard);
        }
    }
}
