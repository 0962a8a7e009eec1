//! Bulk: data that are counted, not stored (the scenario key `data`).
//!
//! A *bulk key* is an empty string that stands for many keys of its slot, or for one big key. Its name holds its
//! [`Weight`], so the weight follows it through files, replication and migration. Only this module knows that format.

use std::sync::LazyLock;

use crate::{Command, SLOT_COUNT, Slot, SlotSet, key_slot};

const PREFIX: &str = "rcsim-bulk:";
/// A name with a larger number is that of an ordinary key, so that no sum overflows.
const LARGEST: u64 = u32::MAX as u64;
/// From this size on, in bytes, a key without elements is called big.
const BIG_STRING: u64 = 1_000_000;
/// Counted writes are split into commands of at most this many bytes, by which backlog and buffers then grow.
pub const WRITE_PIECE: u64 = 256 * 1024;

/// A hash tag for each slot.
static TAGS: LazyLock<Vec<u32>> = LazyLock::new(|| {
    /// The numbers below this one reach every slot.
    const ENOUGH: u32 = 110_000;
    let mut tags = vec![0; SLOT_COUNT.into()];
    (0..ENOUGH).for_each(|tag| tags[key_slot(tag.to_string().as_bytes()).index()] = tag);
    tags
});

/// An amount of bulk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Weight {
    /// The number of keys.
    pub keys: u64,
    /// The keys, or the elements of a big key. Each takes time to save, load and free.
    pub items: u64,
    /// The bytes in memory.
    pub memory: u64,
    /// The bytes in a file or on the wire.
    pub bytes: u64,
}

impl Weight {
    /// What a key stands for; `None` for an ordinary key.
    #[inline]
    pub fn of_key(key: &[u8]) -> Option<Weight> {
        Weight::parse(key.strip_prefix(PREFIX.as_bytes())?)
    }

    /// What a command carries, if it is one of [`Weight::writes`] or restores a bulk key.
    #[inline]
    pub fn of_command(command: &Command) -> Option<Weight> {
        let weight = Weight::of_key(command.word(1)?)?;
        (command.is(3, "xx") || command.is(0, "restore-asking")).then_some(weight)
    }

    /// The slot and the memory of a big key; `None` for any other key.
    pub fn of_big_key(key: &[u8]) -> Option<(Slot, u64)> {
        let weight =
            Weight::of_key(key).filter(|it| it.keys == 1 && (it.items > 1 || it.memory >= BIG_STRING))?;
        Some((key_slot(key), weight.memory))
    }

    fn parse(fields: &[u8]) -> Option<Weight> {
        let mut fields = std::str::from_utf8(fields).ok()?.split(':');
        let mut next = || fields.next()?.parse().ok().filter(|number| *number <= LARGEST);
        Some(Weight { keys: next()?, items: next()?, memory: next()?, bytes: next()? })
    }

    /// The name of a bulk key of this weight. `number`, from 1, tells the keys of one slot apart.
    pub fn key(self, slot: Slot, number: u64) -> String {
        let Weight { keys, items, memory, bytes } = self;
        format!("{PREFIX}{keys}:{items}:{memory}:{bytes}:{number}{{{}}}", TAGS[slot.index()])
    }

    /// Commands of this total weight that change nothing, because their key never exists.
    pub fn writes(self, slot: Slot) -> impl Iterator<Item = Command> {
        let write =
            move |part: Weight| Command::new(["SET", &part.key(slot, 0), "", "XX"]).padded_to(part.bytes);
        self.split(self.bytes.div_ceil(WRITE_PIECE)).map(write)
    }

    /// Nearly equal parts that add up to it.
    pub fn split(self, parts: u64) -> impl Iterator<Item = Weight> {
        (0..parts).map(move |index| self.share(index + 1, parts) - self.share(index, parts))
    }

    /// The fraction `part / whole` of it, rounded down.
    pub fn share(self, part: u64, whole: u64) -> Weight {
        self.combine(self, |it, _| (u128::from(it) * u128::from(part) / u128::from(whole)) as u64)
    }

    /// Whether there is no bulk.
    pub fn is_zero(self) -> bool {
        self == Weight::default()
    }

    fn combine(self, other: Weight, by: impl Fn(u64, u64) -> u64) -> Weight {
        Weight {
            keys: by(self.keys, other.keys),
            items: by(self.items, other.items),
            memory: by(self.memory, other.memory),
            bytes: by(self.bytes, other.bytes),
        }
    }
}

impl std::ops::Add for Weight {
    type Output = Weight;

    fn add(self, other: Weight) -> Weight {
        self.combine(other, u64::add)
    }
}

impl std::ops::Sub for Weight {
    type Output = Weight;

    fn sub(self, other: Weight) -> Weight {
        self.combine(other, u64::sub)
    }
}

impl std::iter::Sum for Weight {
    fn sum<I: Iterator<Item = Weight>>(weights: I) -> Weight {
        weights.fold(Weight::default(), |sum, weight| sum + weight)
    }
}

/// The background writes of each slot, which follow it to its next owner.
#[derive(Debug)]
pub struct WriteRates {
    /// For each slot, and for the end, what all slots before it get in a second.
    before: Vec<Weight>,
}

impl WriteRates {
    /// `rates` has what each slot gets in a second.
    pub fn new(rates: &[Weight]) -> WriteRates {
        let mut before = vec![Weight::default()];
        rates.iter().for_each(|rate| before.push(before[before.len() - 1] + *rate));
        WriteRates { before }
    }

    /// What the slots from `first` to `last` get in a second.
    fn of_range(&self, first: Slot, last: Slot) -> Weight {
        self.before[last.index() + 1] - self.before[first.index()]
    }

    /// What these slots get in a second, and one of them, picked by `bits` in proportion to its bytes. `None` if they
    /// get nothing.
    pub fn of_slots(&self, slots: &SlotSet, bits: u64) -> Option<(Weight, Slot)> {
        let runs = slots.runs();
        let total: Weight = runs.iter().map(|&(first, last)| self.of_range(first, last)).sum();
        let mut byte = ((u128::from(bits) * u128::from(total.bytes)) >> 64) as u64;
        for (first, last) in runs {
            let Some(rest) = byte.checked_sub(self.of_range(first, last).bytes) else {
                let byte = self.before[first.index()].bytes + byte;
                let index = self.before.partition_point(|sum| sum.bytes <= byte) - 1;
                return Some((total, Slot::new(index as u16)?));
            };
            byte = rest;
        }
        None
    }
}
