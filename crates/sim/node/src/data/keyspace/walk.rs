//! The order in which SCAN goes through the keys: by slot, and in a slot the newest first.
//!
//! A cursor identifies the next key by its slot and creation number. A key that exists throughout a scan is returned
//! exactly once, and a scan always ends, because new keys get higher numbers. Redis iterates over a hash table, so its
//! order differs and it may return a key twice. A cursor is valid only for the data set that issued it.

use rcsim_protocol::Slot;

use super::{Bytes, Keyspace};

/// The low bits of a cursor hold the key's creation number; the slot is in the bits above.
const NUMBER_BITS: u32 = 48;
const NUMBERS: u64 = (1 << NUMBER_BITS) - 1;
const SLOT_BITS: u32 = 14;

impl Keyspace {
    /// A cursor as a small number for clients: the slot, below 1 for its first key or 2 more than the key's number.
    pub(crate) fn position_of(&self, cursor: u64) -> u64 {
        let Some(slot) = Keyspace::slot_of_cursor(cursor) else { return 0 };
        if cursor == 0 {
            return 0;
        }
        let is_first =
            self.keys_from(Keyspace::cursor_of_slot(slot)).next().is_some_and(|(at, _)| at == cursor);
        (if is_first { 1 } else { (cursor & NUMBERS) + 2 }) << SLOT_BITS | u64::from(slot.number())
    }

    /// The reverse of [`Keyspace::position_of`].
    pub(crate) fn cursor_at(position: u64) -> u64 {
        (position % (1 << SLOT_BITS)) << NUMBER_BITS
            | (position >> SLOT_BITS).checked_sub(2).unwrap_or(NUMBERS)
    }

    /// The cursor for the beginning of a slot.
    pub(crate) fn cursor_of_slot(slot: Slot) -> u64 {
        u64::from(slot.number()) << NUMBER_BITS | NUMBERS
    }

    /// The slot that a cursor is in; `None` if no scan returns this cursor.
    pub(crate) fn slot_of_cursor(cursor: u64) -> Option<Slot> {
        u16::try_from(cursor >> NUMBER_BITS).ok().and_then(Slot::new)
    }

    /// Iterates over the keys from a cursor on, each with its own cursor; cursor 0 starts at the beginning.
    pub fn keys_from(&self, cursor: u64) -> impl Iterator<Item = (u64, &Bytes)> {
        let number = if cursor == 0 { NUMBERS } else { cursor & NUMBERS };
        let first = Keyspace::slot_of_cursor(cursor);
        let slots = first.into_iter().flat_map(|first| self.by_slot.range(first..));
        slots.flat_map(move |(slot, keys)| {
            let begun = Some(*slot) == first;
            let left = if begun { keys.partition_point(|(it, _)| *it <= number) } else { keys.len() };
            let place = u64::from(slot.number()) << NUMBER_BITS;
            keys[..left].iter().rev().map(move |(number, key)| (place | number & NUMBERS, key))
        })
    }

    /// The key at this index among all keys, grouped by slot.
    pub fn nth_key(&self, mut index: usize) -> Option<&Bytes> {
        for keys in self.by_slot.values() {
            match keys.get(index) {
                Some((_, key)) => return Some(key),
                None => index -= keys.len(),
            }
        }
        None
    }
}
