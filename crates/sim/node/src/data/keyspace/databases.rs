//! The numbered databases of a Valkey 9 cluster node.
//!
//! Rules: DV-57. A [`Keyspace`] is the selected database, and holds the others; [`Keyspace::select`] swaps them. A
//! database stays selected after use, so each command, replayed write and timer selects its own first. Methods named
//! `total_…` cover all databases.

use std::mem::{replace, swap, take};

use rcsim_protocol::bulk::Weight;
use rcsim_protocol::{SharedSort, Slot};

use super::{DatabaseId, Keyspace};

impl Keyspace {
    /// The number of this database.
    #[inline]
    pub fn id(&self) -> DatabaseId {
        self.id
    }

    /// Makes `id` the selected database, and creates it at its first use.
    #[inline]
    pub fn select(&mut self, id: DatabaseId) {
        if id != self.id {
            self.swap_in(id);
        }
    }

    #[cold]
    fn swap_in(&mut self, id: DatabaseId) {
        let mut others = take(&mut self.others);
        let next = others.remove(&id).unwrap_or_else(|| Keyspace { id, ..Keyspace::default() });
        let mut previous = replace(self, next);
        // The following fields belong to the node, and stay with the selected database.
        swap(&mut self.journal, &mut previous.journal);
        swap(&mut self.functions, &mut previous.functions);
        self.use_clock = previous.use_clock;
        others.insert(previous.id, previous);
        self.others = others;
    }

    /// A database, if it was ever selected.
    #[inline]
    pub fn database(&self, id: DatabaseId) -> Option<&Keyspace> {
        if id == self.id { Some(self) } else { self.others.get(&id) }
    }

    pub(super) fn database_mut(&mut self, id: DatabaseId) -> Option<&mut Keyspace> {
        if id == self.id { Some(self) } else { self.others.get_mut(&id) }
    }

    /// All databases that were ever selected, in the order of their numbers.
    pub fn databases(&self) -> impl Iterator<Item = &Keyspace> + Clone {
        let below = self.others.range(..self.id);
        let above = self.others.range(self.id..);
        below.map(|(_, other)| other).chain([self]).chain(above.map(|(_, other)| other))
    }

    /// The numbers of [`Keyspace::databases`].
    pub(crate) fn database_ids(&self) -> Vec<DatabaseId> {
        self.databases().map(Keyspace::id).collect()
    }

    /// The sum of a figure over all databases; it wraps around, as digests need.
    #[inline]
    pub(super) fn total(&self, figure: impl Fn(&Keyspace) -> u64) -> u64 {
        match self.others.is_empty() {
            true => figure(self),
            false => self.databases().map(figure).fold(0, u64::wrapping_add),
        }
    }

    /// The number of keys, expired ones included.
    #[inline]
    pub fn total_keys(&self) -> u64 {
        self.total(|database| database.len() as u64)
    }

    /// What the bulk keys of all databases stand for.
    pub(crate) fn bulk(&self) -> Weight {
        self.databases().map(|database| database.bulk).sum()
    }

    /// The number of keys, with each bulk key counted as those that it stands for.
    #[inline]
    pub(crate) fn total_keys_with_bulk(&self) -> u64 {
        self.total(|database| database.len() as u64 - database.bulk_keys + database.bulk.keys)
    }

    /// The number of keys in a slot.
    pub fn total_in_slot(&self, slot: Slot) -> usize {
        self.total(|database| database.count_in_slot(slot) as u64) as usize
    }

    /// The number of keys with a TTL.
    #[inline]
    pub(crate) fn total_expiring(&self) -> u64 {
        self.total(|database| database.expiring_len() as u64)
    }

    /// Whether a hash in any database has a field with a TTL.
    #[inline]
    pub(crate) fn has_expiring_fields(&self) -> bool {
        self.total(|database| u64::from(!database.expiring_fields.is_empty())) > 0
    }

    /// The slots from `first` to `last` that have keys in any database, in ascending order.
    pub fn slots_with_keys(&self, first: Slot, last: Slot) -> Vec<Slot> {
        let in_range = self.databases().flat_map(|database| database.by_slot.range(first..=last));
        let mut slots: Vec<Slot> = in_range.map(|(slot, _)| *slot).collect();
        if !self.others.is_empty() {
            slots.shared_sort();
            slots.dedup();
        }
        slots
    }
}
