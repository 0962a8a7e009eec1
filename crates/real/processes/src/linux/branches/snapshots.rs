//! The resting copies of programs from which branches fork, within a limit on their number and their memory.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Server;

const MOST_SNAPSHOTS: usize = 16;
const MOST_BYTES: u64 = 1 << 30;

/// The number of a trunk, and that of its steps before the snapshot.
type Position = (usize, usize);

/// The snapshots by position, each with its size in bytes.
pub(super) struct Snapshots<T = Arc<Server>>(BTreeMap<Position, (T, u64)>);

impl<T> Default for Snapshots<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T: Clone> Snapshots<T> {
    pub(super) fn latest_until(&self, (trunk, steps): Position) -> Option<(usize, T)> {
        let (position, (snapshot, _)) = self.0.range((trunk, 0)..=(trunk, steps)).next_back()?;
        Some((position.1, snapshot.clone()))
    }

    /// Makes room by dropping those that save the fewest steps. The new one goes late, because a search moves forward, and
    /// the first of a trunk last, because it saves the start.
    pub(super) fn add(&mut self, new: Position, snapshot: T, bytes: u64) {
        self.0.insert(new, (snapshot, bytes));
        while self.0.len() > MOST_SNAPSHOTS || self.0.values().map(|it| it.1).sum::<u64>() > MOST_BYTES {
            let worth = |&position: &Position| match self.0.range((position.0, 0)..position).next_back() {
                Some((earlier, _)) => (false, position == new, position.1 - earlier.1),
                None => (true, position != new, 0),
            };
            let least = self.0.keys().copied().min_by_key(worth).expect("an empty list is within the limits");
            self.0.remove(&least);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_and_the_newest_stay_within_the_limits() {
        for (bytes, kept) in [(1, MOST_SNAPSHOTS), (MOST_BYTES / 3, 3)] {
            let mut all = Snapshots::default();
            (1..=100).for_each(|steps| all.add((0, steps), (), bytes));
            all.add((1, 5), (), 0);
            assert!((kept..=MOST_SNAPSHOTS.min(kept + 1)).contains(&all.0.len()));
            all.add((0, 101), (), bytes);
            let found = [(0, 0), (0, 1), (0, 200), (1, 4), (1, 9)].map(|it| Some(all.latest_until(it)?.0));
            assert_eq!(found, [None, Some(1), Some(101), None, Some(5)]);
        }
    }
}
