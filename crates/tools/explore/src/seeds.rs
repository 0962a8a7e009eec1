//! The seeds of a sweep, and their distribution over several machines.

use std::fmt;
use std::str::FromStr;

use thiserror::Error;

/// A range of consecutive seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seeds {
    first: u64,
    count: u64,
}

/// An invalid range of seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum SeedsError {
    /// There are no seeds.
    #[error("a sweep over 0 seeds runs nothing: use at least 1 seed")]
    None,
    /// The range exceeds the greatest seed.
    #[error("{count} seeds from {first} on are too many: the highest possible seed is {last}", last = u64::MAX)]
    TooMany {
        /// The first seed.
        first: u64,
        /// The number of seeds.
        count: u64,
    },
    /// There are more shards than seeds.
    #[error(
        "the seeds are not enough for {shards} shards: each needs at least one, and the sweep has {count}"
    )]
    TooManyShards {
        /// The number of shards.
        shards: u64,
        /// The number of seeds.
        count: u64,
    },
}

impl Seeds {
    /// `count` seeds, starting with `first`.
    ///
    /// # Errors
    /// `count` is 0, or the range exceeds the greatest seed.
    pub fn new(first: u64, count: u64) -> Result<Seeds, SeedsError> {
        let more = count.checked_sub(1).ok_or(SeedsError::None)?;
        first.checked_add(more).ok_or(SeedsError::TooMany { first, count })?;
        Ok(Seeds { first, count })
    }

    /// The first seed.
    pub const fn first(self) -> u64 {
        self.first
    }

    /// The number of seeds.
    pub const fn count(self) -> u64 {
        self.count
    }

    /// The last seed.
    pub const fn last(self) -> u64 {
        self.first + (self.count - 1)
    }

    /// Whether a seed is one of them.
    pub const fn contains(self, seed: u64) -> bool {
        self.first <= seed && seed <= self.last()
    }

    /// The seed at this position, counted from 0.
    pub(crate) fn get(self, position: u64) -> Option<u64> {
        (position < self.count).then(|| self.first + position)
    }

    /// All seeds, in order.
    pub fn iter(self) -> impl Iterator<Item = u64> {
        self.first..=self.last()
    }

    /// The seeds of a shard. The sizes of the shards differ by at most one.
    ///
    /// # Errors
    /// There are more shards than seeds.
    pub fn of_shard(self, shard: Shard) -> Result<Seeds, SeedsError> {
        let number = u64::from(shard.number) - 1;
        let shards = u64::from(shard.of);
        let each = self.count / shards;
        let more = self.count % shards;
        if each == 0 {
            return Err(SeedsError::TooManyShards { shards, count: self.count });
        }
        let before = number * each + number.min(more);
        Seeds::new(self.first + before, each + u64::from(number < more))
    }
}

/// One of several equal parts of a sweep, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Shard {
    number: u32,
    of: u32,
}

/// The text is not a valid shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("write a shard as NUMBER/TOTAL, such as 1/4 to 4/4")]
pub struct ShardError;

impl Shard {
    /// Whether it has the item with this index, if the items are dealt to the shards in turn.
    pub fn has(self, index: usize) -> bool {
        index % self.of as usize + 1 == self.number as usize
    }
}

impl FromStr for Shard {
    type Err = ShardError;

    fn from_str(text: &str) -> Result<Shard, ShardError> {
        let (number, of) = text.split_once('/').ok_or(ShardError)?;
        let parse = |text: &str| text.parse::<u32>().map_err(|_| ShardError);
        let number = parse(number)?;
        let of = parse(of)?;
        if (1..=of).contains(&number) { Ok(Shard { number, of }) } else { Err(ShardError) }
    }
}

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn seeds_are_counted_and_end_with_the_last_one() {
        assert_eq!(Seeds::new(5, 3).expect("three seeds").iter().collect::<Vec<_>>(), [5, 6, 7]);
        assert_eq!(Seeds::new(u64::MAX, 1).expect("the last one").last(), u64::MAX);
        let text = |first, count| Seeds::new(first, count).expect_err("no such seeds").to_string();
        assert!(text(1, 0).contains("at least 1"));
        assert!(text(u64::MAX, 2).contains("too many"));
    }

    #[test]
    fn shards_are_written_as_number_and_count() {
        let shard: Shard = "2/4".parse().expect("a shard");
        assert_eq!((shard, shard.to_string().as_str()), (Shard { number: 2, of: 4 }, "2/4"));
        for wrong in ["", "2", "0/4", "5/4", "1/0", "a/4", "1/4/4", "-1/4"] {
            assert_eq!(wrong.parse::<Shard>(), Err(ShardError), "{wrong}");
        }
        let few = Seeds::new(1, 3).expect("three seeds");
        assert!(few.of_shard(shard).expect_err("too many shards").to_string().contains("not enough for 4"));
    }

    proptest! {
        #[test]
        fn the_shards_are_the_whole_in_order(first in 0..u64::MAX / 2, count in 1..500_u64, of in 1..20_u32) {
            prop_assume!(u64::from(of) <= count);
            let whole = Seeds::new(first, count).expect("seeds");
            let parts = (1..=of).map(|number| whole.of_shard(Shard { number, of }).expect("a part"));
            let parts: Vec<Seeds> = parts.collect();
            let joined: Vec<u64> = parts.iter().flat_map(|part| part.iter()).collect();
            prop_assert_eq!(joined, whole.iter().collect::<Vec<_>>());
            let sizes: Vec<u64> = parts.iter().map(|part| part.count()).collect();
            prop_assert!(sizes.iter().max() <= sizes.iter().min().map(|least| least + 1).as_ref());
        }
    }
}
