//! Random sampling of keys, as candidates for eviction (EV-3).
//!
//! Each key is equally likely, and no key appears twice in one sample. Redis samples neighbours in its hash table, which
//! has about the same effect.

use std::collections::BTreeSet;

use indexmap::IndexSet;

use super::{Bytes, Keyspace};

/// The keys to sample from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Among {
    /// All keys.
    All,
    /// Only keys with a TTL.
    Expiring,
}

impl Keyspace {
    /// Samples up to `count` distinct keys; `below(n)` returns a random number less than `n`.
    pub(crate) fn draw(
        &mut self,
        among: Among,
        count: usize,
        below: &mut dyn FnMut(u32) -> u32,
    ) -> Vec<Bytes> {
        match among {
            Among::All => {
                let places = sample_distinct_indexes(self.entries.len(), count, below).into_iter();
                places.filter_map(|place| Some(Bytes::clone(self.entries.get_index(place)?.0))).collect()
            }
            Among::Expiring => {
                let expiring = &self.expiring;
                let keys = self.expiring_to_draw.get_or_insert_with(|| {
                    expiring.iter().map(|(_, key)| Bytes::clone(key)).collect::<IndexSet<_, _>>()
                });
                let places = sample_distinct_indexes(keys.len(), count, below).into_iter();
                places.filter_map(|place| Some(Bytes::clone(keys.get_index(place)?))).collect()
            }
        }
    }
}

/// Up to `count` different numbers below `len`, all sets of them equally likely (Floyd's algorithm).
pub(crate) fn sample_distinct_indexes(
    len: usize,
    count: usize,
    below: &mut dyn FnMut(u32) -> u32,
) -> BTreeSet<usize> {
    let mut drawn = BTreeSet::new();
    for last in len.saturating_sub(count)..len {
        let place = below(last as u32 + 1) as usize;
        if !drawn.insert(place) {
            drawn.insert(last);
        }
    }
    drawn
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_number_is_drawn_twice_and_none_is_left_out() {
        let mut state = 1_u32;
        let mut below = |bound: u32| {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            (state >> 8) % bound
        };
        let mut seen = [0; 10];
        for _ in 0..3_000 {
            let drawn = sample_distinct_indexes(10, 3, &mut below);
            assert_eq!(drawn.len(), 3);
            drawn.into_iter().for_each(|place| seen[place] += 1);
        }
        assert!(seen.iter().all(|count| (800..1_000).contains(count)), "{seen:?}");
        assert_eq!(sample_distinct_indexes(2, 5, &mut below).len(), 2);
        assert_eq!(sample_distinct_indexes(0, 5, &mut below).len(), 0);
    }
}
