//! The keys of one client: their names and slots, and how often each is used.
//!
//! The check for lost writes needs one write at a time for each key. A write whose key is busy therefore goes to a
//! *spare* of that key in the same slot, where it meets the same nodes and faults, and waits for no other request.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use indexmap::IndexMap;
use rcsim_protocol::key_hash::KeyHash;
use rcsim_protocol::{Command, Slot, key_slot};

use crate::setup::{Spread, WorkloadConfig};

/// Up to this many keys are stored in a table. A larger set is stored by number, because most of its keys are never
/// used.
const MAX_TABLE_KEYS: u32 = 1 << 16;

/// A key that was used.
#[derive(Clone, Debug)]
pub(crate) struct ClientKey {
    pub(crate) name: Arc<str>,
    pub(crate) slot: Slot,
    /// The greatest number that was written, or whose write was attempted. For a rate limiter: the window in the
    /// key's name. For a list: how often it was replaced.
    pub(crate) last: u64,
    /// A write with a unique number is in progress; no other write may start meanwhile.
    pub(crate) is_written: bool,
    /// The command that reads the key.
    pub(crate) get: Command,
}

/// All keys of one client.
#[derive(Clone, Debug)]
pub(crate) struct ClientKeys {
    prefix: Arc<str>,
    count: u32,
    group: u32,
    spread: Spread,
    dense: Vec<Option<ClientKey>>,
    sparse: IndexMap<u32, ClientKey, KeyHash>,
    /// The spare keys, whose numbers begin at `count`. Each comes with the first of the keys that it stands in for.
    spares: Vec<(ClientKey, u32)>,
    /// By the first of the keys that they stand in for.
    spares_of: BTreeMap<u32, Spares>,
}

/// The spares of a key, or of keys that are written together.
#[derive(Clone, Debug, Default)]
struct Spares {
    count: u32,
    /// The first number of each that is not being written.
    free: Vec<u32>,
}

impl ClientKeys {
    pub(crate) fn new(load: &WorkloadConfig) -> ClientKeys {
        let count = load.keys.max(1);
        ClientKeys {
            prefix: Arc::clone(&load.prefix),
            count,
            group: load.group,
            spread: load.spread,
            dense: if count <= MAX_TABLE_KEYS { vec![None; count as usize] } else { Vec::new() },
            sparse: IndexMap::default(),
            spares: Vec::new(),
            spares_of: BTreeMap::new(),
        }
    }

    /// The key with this number.
    pub(crate) fn key(&mut self, number: u32) -> &mut ClientKey {
        let prefix = &self.prefix;
        let group = self.group;
        let make = || ClientKey::named(name(prefix, number, group));
        match self.dense.get_mut(number as usize) {
            Some(key) => key.get_or_insert_with(make),
            None if number >= self.count => &mut self.spares[(number - self.count) as usize].0,
            None => self.sparse.entry(number).or_insert_with(make),
        }
    }

    /// Replaces a key by a new one in the same slot: `a:5` by `{a:5}:1`, and that by `{a:5}:2`.
    pub(crate) fn replace(&mut self, number: u32) {
        let last = self.key(number).last + 1;
        let name = format!("{}:{last}", tagged_name(&self.prefix, number, self.group));
        *self.key(number) = ClientKey { last, ..ClientKey::named(name.into()) };
    }

    /// The numbers of the keys for a write to these keys: their own, or those of free spares if they are being written.
    pub(crate) fn writable(&mut self, numbers: Range<u32>) -> Range<u32> {
        if !self.key(numbers.start).is_written {
            return numbers;
        }
        let spares = self.spares_of.entry(numbers.start).or_default();
        let first = spares.free.pop().unwrap_or_else(|| {
            spares.count += 1;
            let first = self.count + self.spares.len() as u32;
            for number in numbers.clone() {
                let name =
                    format!("{}:spare:{}", tagged_name(&self.prefix, number, self.group), spares.count);
                self.spares.push((ClientKey::named(name.into()), numbers.start));
            }
            first
        });
        first..first + numbers.len() as u32
    }

    /// Notes that the write to these keys has ended.
    pub(crate) fn release(&mut self, numbers: Range<u32>) {
        if let Some(index) = numbers.start.checked_sub(self.count) {
            self.spares_of.entry(self.spares[index as usize].1).or_default().free.push(numbers.start);
        }
        numbers.for_each(|number| self.key(number).is_written = false);
    }

    /// Draws a key.
    pub(crate) fn draw(&self, draw: &mut dyn FnMut(u32) -> u32) -> u32 {
        match self.spread {
            Spread::Uniform => draw(self.count),
            Spread::Zipf => {
                // Octave k has the keys 2^k - 1 up to 2^(k+1) - 2. All octaves are equally likely.
                let octave = draw(self.count.ilog2() + 1);
                let first = (1u32 << octave) - 1;
                first + draw((1u32 << octave).min(self.count - first))
            }
            Spread::Hot if draw(10) == 0 => draw(self.count),
            Spread::Hot => draw((self.count / 100).max(1)),
        }
    }

    /// The numbers of all keys with the same hash tag.
    pub(crate) fn group_of(&self, number: u32) -> Range<u32> {
        let size = self.group.max(1);
        let first = number / size * size;
        first..(first + size).min(self.count)
    }
}

impl ClientKey {
    pub(crate) fn named(name: Arc<str>) -> ClientKey {
        ClientKey {
            slot: key_slot(name.as_bytes()),
            get: Command::new(["GET", &name]),
            name,
            last: 0,
            is_written: false,
        }
    }
}

fn name(prefix: &str, number: u32, group: u32) -> Arc<str> {
    match group {
        0 | 1 => format!("{prefix}:{number}").into(),
        size => format!("{{{prefix}:{}}}:{number}", number / size).into(),
    }
}

/// The name of a key with a hash tag, so that longer names which begin with it have the same slot.
fn tagged_name(prefix: &str, number: u32, group: u32) -> String {
    let name = name(prefix, number, group);
    if group > 1 { name.to_string() } else { format!("{{{name}}}") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::setup::ClientSetup;

    fn keys(change: impl FnOnce(&mut WorkloadConfig)) -> ClientKeys {
        let mut load = ClientSetup::new(0, "c1", Vec::new()).load;
        change(&mut load);
        ClientKeys::new(&load)
    }

    /// The number of draws, and how many of them returned a key below `below`.
    fn share_below(keys: &ClientKeys, below: u32) -> u32 {
        let mut state = 1u64;
        let mut draw = |bound: u32| {
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            ((state >> 33) % u64::from(bound)) as u32
        };
        (0..10_000).filter(|_| keys.draw(&mut draw) < below).count() as u32
    }

    #[test]
    fn spreads_favour_the_first_keys_as_they_say() {
        let uniform = share_below(&keys(|load| load.keys = 1000), 10);
        let hot = share_below(&keys(|load| (load.keys, load.spread) = (1000, Spread::Hot)), 10);
        let zipf = share_below(&keys(|load| (load.keys, load.spread) = (1000, Spread::Zipf)), 15);
        assert!((50..150).contains(&uniform), "{uniform}");
        assert!((8_900..9_200).contains(&hot), "{hot}");
        assert!((3_800..4_200).contains(&zipf), "{zipf}");
    }

    #[test]
    fn every_key_can_be_drawn_and_none_beyond() {
        for count in 1..40 {
            let keys = keys(|load| (load.keys, load.spread) = (count, Spread::Zipf));
            let greatest = keys.draw(&mut |bound| bound - 1);
            assert!(greatest < count, "{greatest} of {count}");
            assert_eq!(greatest, count - 1);
        }
    }

    #[test]
    fn rd_1_keys_of_a_group_share_a_slot() {
        let mut keys = keys(|load| load.group = 3);
        assert_eq!(&*keys.key(4).name, "{c1:1}:4");
        assert_eq!(keys.group_of(4), 3..6);
        assert_eq!(keys.group_of(99), 99..100);
        let [third, fifth, sixth] = [3, 5, 6].map(|number| keys.key(number).slot);
        assert_eq!(third, fifth);
        assert_ne!(third, sixth);
    }
}
