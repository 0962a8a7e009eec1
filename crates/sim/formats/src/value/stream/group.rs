//! Consumer groups: their last delivered ID, their consumers, and their pending entries.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Change, Version};

use super::{EntryId, StreamValue, id_bytes};
use crate::value::Bytes;
use crate::value::digest::Totals;

/// A group of consumers.
#[derive(Clone, Debug, Default)]
pub struct ConsumerGroup {
    /// The number of deliveries so far.
    deliveries: u64,
    /// The ID of the last delivered entry.
    pub last_id: EntryId,
    /// The number of entries that the group has read; `None` if that is unknown.
    pub entries_read: Option<u64>,
    pending: BTreeMap<EntryId, PendingEntry>,
    /// The IDs in `pending` by consumer, for those who have any.
    owned: BTreeMap<Bytes, BTreeSet<EntryId>>,
    /// The IDs in `pending` by the time and the number of their last delivery.
    by_age: BTreeMap<(i64, u64), EntryId>,
    consumers: BTreeMap<Bytes, StreamConsumer>,
}

/// An entry that was delivered and is not acknowledged.
#[derive(Clone, Debug)]
pub struct PendingEntry {
    /// The consumer to which the entry was delivered.
    pub consumer: Bytes,
    /// The time of the last delivery, in Unix ms.
    pub delivered_ms: i64,
    /// The number of deliveries.
    pub count: u64,
    /// The group's running number of the last delivery, which orders deliveries of the same millisecond.
    number: u64,
}

impl PendingEntry {
    /// An entry that was delivered `count` times, last to this consumer at this Unix time.
    pub fn new(consumer: Bytes, delivered_ms: i64, count: u64) -> PendingEntry {
        PendingEntry { consumer, delivered_ms, count, number: 0 }
    }
}

/// A consumer of a group.
#[derive(Clone, Copy, Debug, Default)]
pub struct StreamConsumer {
    /// The time of the consumer's last read or claim attempt, in Unix ms.
    pub seen_ms: i64,
    /// The time of its last successful read or claim, in Unix ms; -1 if there was none. Reported since Redis 7.2 and
    /// Valkey 8.0.
    pub active_ms: i64,
}

impl ConsumerGroup {
    /// The entries that are not acknowledged.
    pub fn pending(&self) -> &BTreeMap<EntryId, PendingEntry> {
        &self.pending
    }

    /// The pending entries whose last delivery was at or before this Unix time, in the order of delivery.
    pub fn pending_since(&self, latest_ms: i64) -> impl Iterator<Item = (EntryId, &PendingEntry)> {
        self.by_age.range(..=(latest_ms, u64::MAX)).map(|(_, id)| (*id, &self.pending[id]))
    }

    /// The group's consumers, by name.
    pub fn consumers(&self) -> &BTreeMap<Bytes, StreamConsumer> {
        &self.consumers
    }

    /// The entries from `first` on that were delivered to this consumer and are not acknowledged.
    pub fn pending_of(
        &self,
        consumer: &[u8],
        first: EntryId,
    ) -> impl Iterator<Item = (EntryId, &PendingEntry)> {
        let ids = self.owned.get(consumer).into_iter().flat_map(move |ids| ids.range(first..));
        ids.map(|id| (*id, &self.pending[id]))
    }

    /// The number of a consumer's pending entries.
    pub fn pending_count(&self, consumer: &[u8]) -> usize {
        self.owned.get(consumer).map_or(0, BTreeSet::len)
    }

    fn remove_pending(&mut self, id: EntryId) -> Option<PendingEntry> {
        let delivery = self.pending.remove(&id)?;
        self.by_age.remove(&(delivery.delivered_ms, delivery.number));
        let ids = self.owned.get_mut(&delivery.consumer).expect("each pending entry is indexed");
        ids.remove(&id);
        if ids.is_empty() {
            self.owned.remove(&delivery.consumer);
        }
        Some(delivery)
    }
}

/// Delivery time and count are not compared, because repeated deliveries are not propagated to replicas.
impl PartialEq for PendingEntry {
    fn eq(&self, other: &PendingEntry) -> bool {
        self.consumer == other.consumer
    }
}

impl Eq for PendingEntry {}

/// `entries_read` and the consumers' times are not compared, because replicas may differ in them.
impl PartialEq for ConsumerGroup {
    fn eq(&self, other: &ConsumerGroup) -> bool {
        self.last_id == other.last_id
            && self.pending == other.pending
            && self.consumers.keys().eq(other.consumers.keys())
    }
}

impl Eq for ConsumerGroup {}

fn group_totals(name: &[u8], last_id: EntryId) -> Totals {
    Totals::of_parts([name, &id_bytes(last_id)])
}

/// A consumer affects the digest only through its pending entries. A read or claim that delivers nothing creates the
/// consumer on the master only, so replicas may lack it (DV-80).
fn consumer_totals(group: &[u8], consumer: &[u8]) -> Totals {
    Totals { digest: 0, ..Totals::of_parts([group, consumer, b"consumer"]) }
}

fn delivery_totals(group: &[u8], id: EntryId, delivery: &PendingEntry) -> Totals {
    Totals::of_parts([group, &id_bytes(id), &delivery.consumer])
}

impl StreamValue {
    /// All groups, by name.
    pub fn groups(&self) -> &BTreeMap<Bytes, ConsumerGroup> {
        &self.groups
    }

    /// The consumer group with this name.
    pub fn group(&self, name: &[u8]) -> Option<&ConsumerGroup> {
        self.groups.get(name)
    }

    /// The number of entries that a group has not read yet; `None` if deletions make it unknown.
    pub fn lag(&self, group: &ConsumerGroup, version: Version) -> Option<u64> {
        if self.entries_added == 0 {
            return Some(0);
        }
        let has_read_nothing = group.last_id.max(self.max_deleted_id) < self.first_id;
        if version.has(Change::LagCountsOnlyLiveEntries) && (self.len == 0 || has_read_nothing) {
            return Some(self.len as u64);
        }
        let read = match group.entries_read {
            Some(read) if !self.has_deletions_after(group.last_id) => Some(read),
            _ => self.entries_added_up_to(group.last_id, version),
        };
        read.map(|read| self.entries_added.wrapping_sub(read))
    }

    /// Creates a group; returns false if the name is taken.
    pub fn create_group(&mut self, name: &[u8], last_id: EntryId, entries_read: Option<u64>) -> bool {
        if self.groups.contains_key(name) {
            return false;
        }
        self.totals.add(group_totals(name, last_id));
        let group = ConsumerGroup { last_id, entries_read, ..ConsumerGroup::default() };
        self.groups.insert(Bytes::from(name), group);
        true
    }

    /// Removes a group with its consumers and pending entries; returns whether it existed.
    pub fn destroy_group(&mut self, name: &[u8]) -> bool {
        let Some(group) = self.groups.remove(name) else { return false };
        // Redis 7.0 rechecks blocked readers here, and mistakes an ID set by XSETID for a new entry.
        self.is_last_id_given = false;
        self.totals.take(group_totals(name, group.last_id));
        group.consumers.keys().for_each(|consumer| self.totals.take(consumer_totals(name, consumer)));
        group
            .pending
            .iter()
            .for_each(|(id, delivery)| self.totals.take(delivery_totals(name, *id, delivery)));
        true
    }

    /// Sets a group's last delivered ID and its count of entries read.
    pub fn set_group_id(&mut self, name: &[u8], last_id: EntryId, entries_read: Option<u64>) {
        let Some(group) = self.groups.get_mut(name) else { return };
        self.totals.take(group_totals(name, group.last_id));
        self.totals.add(group_totals(name, last_id));
        (group.last_id, group.entries_read) = (last_id, entries_read);
    }

    /// Advances a group's last delivered ID to a newly delivered entry.
    pub fn advance_group(&mut self, name: &[u8], id: EntryId, version: Version) {
        let Some(group) = self.groups.get(name) else { return };
        let is_count_valid = match version.has(Change::ReadCountsSeeDeletions) {
            true => group.last_id >= self.first_id && !self.has_deletions_after(group.last_id),
            false => !self.has_deletions_after(id),
        };
        let read = match group.entries_read {
            Some(read) if is_count_valid => Some(read + 1),
            before if self.entries_added == 0 => before,
            _ => self.entries_added_up_to(id, version),
        };
        self.set_group_id(name, id, read);
    }

    /// Creates a consumer; returns false if the name is taken.
    pub fn create_consumer(&mut self, group: &[u8], name: &[u8], now_ms: i64) -> bool {
        let Some(known) = self.groups.get_mut(group) else { return false };
        if known.consumers.contains_key(name) {
            return false;
        }
        known.consumers.insert(Bytes::from(name), StreamConsumer { seen_ms: now_ms, active_ms: -1 });
        self.totals.add(consumer_totals(group, name));
        true
    }

    /// Adds a consumer that was loaded from an RDB file.
    pub(crate) fn restore_consumer(&mut self, group: &[u8], name: &[u8], consumer: StreamConsumer) {
        self.create_consumer(group, name, consumer.seen_ms);
        if let Some(known) = self.groups.get_mut(group).and_then(|group| group.consumers.get_mut(name)) {
            *known = consumer;
        }
    }

    /// Updates a consumer's seen time, and with `is_active` also its active time.
    pub fn note_consumer(&mut self, group: &[u8], name: &[u8], now_ms: i64, is_active: bool) {
        let known = self.groups.get_mut(group).and_then(|group| group.consumers.get_mut(name));
        if let Some(consumer) = known {
            consumer.seen_ms = now_ms;
            if is_active {
                consumer.active_ms = now_ms;
            }
        }
    }

    /// Removes a consumer; returns how many entries it had not acknowledged.
    pub fn delete_consumer(&mut self, group: &[u8], name: &[u8]) -> Option<usize> {
        let known = self.groups.get_mut(group)?;
        known.consumers.remove(name)?;
        let ids: Vec<EntryId> = known.pending_of(name, EntryId::MIN).map(|(id, _)| id).collect();
        ids.iter().for_each(|id| _ = self.acknowledge(group, *id));
        self.totals.take(consumer_totals(group, name));
        Some(ids.len())
    }

    /// Makes an entry pending for a consumer, replacing any earlier delivery.
    pub fn deliver(&mut self, group: &[u8], id: EntryId, mut delivery: PendingEntry) {
        let Some(known) = self.groups.get_mut(group) else { return };
        known.deliveries += 1;
        delivery.number = known.deliveries;
        self.totals.add(delivery_totals(group, id, &delivery));
        if let Some(before) = known.remove_pending(id) {
            self.totals.take(delivery_totals(group, id, &before));
        }
        known.owned.entry(Bytes::clone(&delivery.consumer)).or_default().insert(id);
        known.by_age.insert((delivery.delivered_ms, delivery.number), id);
        known.pending.insert(id, delivery);
    }

    /// Removes an entry from the pending list; returns whether it was pending.
    pub fn acknowledge(&mut self, group: &[u8], id: EntryId) -> bool {
        let pending = self.groups.get_mut(group).and_then(|group| group.remove_pending(id));
        if let Some(delivery) = &pending {
            self.totals.take(delivery_totals(group, id, delivery));
        }
        pending.is_some()
    }
}
