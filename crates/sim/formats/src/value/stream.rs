//! A stream: entries in the order of their ids, and the groups that read them.
//!
//! | file | what is in it |
//! |---|---|
//! | `id` | the id of an entry |
//! | `node` | entries in one piece of memory |
//! | `trim` | the removal of the oldest entries, and the policies for entries that groups refer to |
//! | `producers` | the idempotency IDs of recent entries |
//! | `group` | consumer groups, their consumers, and what was delivered and not acknowledged |
//!
//! As in Redis, entries are stored in nodes of up to a hundred: an approximate trim removes whole nodes, and DUMP shows
//! them. A deleted entry stays in its node, marked, until all entries of that node are deleted.

mod group;
mod id;
mod node;
mod producers;
mod trim;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use group::{ConsumerGroup, PendingEntry, StreamConsumer};
pub use id::EntryId;
pub use node::{NodeLimits, StreamNode, StreamRecord};
pub use producers::{ProducerLimits, Producers};
pub use trim::{DeletePolicy, StreamTrim, TrimTo};

use rcsim_protocol::{Change, Version};

use super::Bytes;
use super::digest::Totals;

/// Entries in the order of their ids, and the groups that read them.
#[derive(Clone, Debug, Default)]
pub struct StreamValue {
    /// The nodes, by the ID of their first entry. Snapshots share them.
    nodes: BTreeMap<EntryId, Arc<StreamNode>>,
    /// How many entries are not deleted.
    len: usize,
    first_id: EntryId,
    last_id: EntryId,
    /// Whether XSETID set the last ID; unlike XADD, that wakes no blocked reader.
    is_last_id_given: bool,
    /// The greatest id that was deleted.
    max_deleted_id: EntryId,
    /// The number of entries ever added.
    entries_added: u64,
    groups: BTreeMap<Bytes, ConsumerGroup>,
    /// The recent entries of idempotent producers.
    pub producers: Producers,
    pub(super) totals: Totals,
}

impl StreamValue {
    /// How many entries it has.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether the stream has no entry. Such a stream still has its last id and its groups.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The ID of the first entry; `0-0` if the stream is empty.
    pub fn first_id(&self) -> EntryId {
        self.first_id
    }

    /// The last generated ID, from XADD or XSETID.
    pub fn last_id(&self) -> EntryId {
        self.last_id
    }

    /// The greatest id of an entry that was deleted.
    pub fn max_deleted_id(&self) -> EntryId {
        self.max_deleted_id
    }

    /// The number of entries ever added.
    pub fn entries_added(&self) -> u64 {
        self.entries_added
    }

    /// All nodes, the oldest first.
    pub fn nodes(&self) -> impl ExactSizeIterator<Item = (EntryId, &StreamNode)> {
        self.nodes.iter().map(|(id, node)| (*id, &**node))
    }

    /// The entries with ids from `first` to `last`, both included.
    pub fn range(&self, first: EntryId, last: EntryId) -> impl DoubleEndedIterator<Item = &StreamRecord> {
        let begin = self.nodes.range(..=first).next_back().map_or(first, |(id, _)| *id);
        let nodes = (begin <= last).then(|| self.nodes.range(begin..=last)).into_iter().flatten();
        let entries = nodes.flat_map(|(_, node)| node.entries());
        entries.filter(move |entry| !entry.is_deleted && (first..=last).contains(&entry.id))
    }

    /// The entry with this id.
    pub fn get(&self, id: EntryId) -> Option<&StreamRecord> {
        self.range(id, id).next()
    }

    /// Appends an entry, whose ID must be greater than all earlier ones; `fields` alternates names and values.
    pub fn append(&mut self, id: EntryId, fields: Vec<Bytes>, limits: NodeLimits) {
        self.is_last_id_given = false;
        self.totals.add(entry_totals(id, &fields));
        let last = self.nodes.values_mut().next_back().filter(|node| node.has_room(&fields, limits));
        match last {
            Some(node) => Arc::make_mut(node).push(id, fields),
            None => _ = self.nodes.insert(id, Arc::new(StreamNode::beginning_with(id, fields))),
        }
        self.len += 1;
        self.entries_added += 1;
        if self.len == 1 {
            self.first_id = id;
        }
        self.set_last_id(id);
    }

    /// Deletes an entry; returns whether it existed.
    pub fn delete(&mut self, id: EntryId) -> bool {
        let Some((node_id, node)) = self.nodes.range_mut(..=id).next_back() else { return false };
        let Some(totals) = Arc::make_mut(node).delete(id).map(|entry| entry_totals(id, &entry.fields)) else {
            return false;
        };
        let node_id = *node_id;
        if node.is_empty() {
            self.nodes.remove(&node_id);
        }
        self.totals.take(totals);
        self.len -= 1;
        self.max_deleted_id = self.max_deleted_id.max(id);
        if id == self.first_id {
            self.find_first_id();
        }
        true
    }

    /// The ID of the last added entry; `None` if XSETID has changed the last ID since.
    pub fn last_appended_id(&self) -> Option<EntryId> {
        (!self.is_last_id_given).then_some(self.last_id)
    }

    /// XSETID: sets the last ID, and optionally `entries-added` and `max-deleted-entry-id`.
    pub fn set_ids(&mut self, last_id: EntryId, entries_added: Option<u64>, max_deleted_id: Option<EntryId>) {
        self.set_last_id(last_id);
        self.is_last_id_given = true;
        self.entries_added = entries_added.unwrap_or(self.entries_added);
        self.max_deleted_id = max_deleted_id.unwrap_or(self.max_deleted_id);
    }

    /// Appends a node loaded from an RDB file; returns `None` if its IDs are out of order.
    pub(crate) fn add_node(&mut self, id: EntryId, node: StreamNode) -> Option<()> {
        let is_in_order = node.entries().map(|entry| entry.id).is_sorted();
        let is_behind = self.nodes.last_key_value().is_none_or(|(before, _)| *before < id);
        let live = node.entries().filter(|entry| !entry.is_deleted);
        for entry in live {
            self.totals.add(entry_totals(entry.id, &entry.fields));
            self.len += 1;
        }
        self.nodes.insert(id, Arc::new(node));
        self.find_first_id();
        (is_in_order && is_behind).then_some(())
    }

    /// Recomputes the ID of the first entry that is not deleted.
    pub(crate) fn find_first_id(&mut self) {
        let first = self.nodes.values().flat_map(|node| node.entries()).find(|entry| !entry.is_deleted);
        self.first_id = first.map_or(EntryId::MIN, |entry| entry.id);
    }

    fn set_last_id(&mut self, id: EntryId) {
        let [old, new] = [self.last_id, id].map(|id| Totals::of_parts([&id_bytes(id)[..]]).digest);
        self.totals.digest = self.totals.digest.wrapping_sub(old).wrapping_add(new);
        self.last_id = id;
    }

    /// Whether an entry at or after this ID was deleted, which makes a group's count of entries read unreliable.
    fn has_deletions_after(&self, id: EntryId) -> bool {
        self.len > 0 && self.max_deleted_id != EntryId::MIN && id <= self.max_deleted_id
    }

    /// The number of entries ever added up to this ID; `None` if that cannot be derived.
    pub fn entries_added_up_to(&self, id: EntryId, version: Version) -> Option<u64> {
        if self.entries_added == 0 {
            return Some(0);
        }
        if self.len == 0 && id <= self.last_id {
            return Some(self.entries_added);
        }
        if version.has(Change::ReadCountsSeeDeletions) && id != EntryId::MIN && id < self.max_deleted_id {
            return None;
        }
        if id == self.last_id {
            return Some(self.entries_added);
        }
        let has_gap = self.max_deleted_id != EntryId::MIN && self.max_deleted_id >= self.first_id;
        if id > self.last_id || has_gap || id > self.first_id {
            return None;
        }
        Some(self.entries_added.saturating_sub(self.len as u64) + u64::from(id == self.first_id))
    }
}

fn id_bytes(id: EntryId) -> [u8; 16] {
    (u128::from(id.ms) << 64 | u128::from(id.seq)).to_be_bytes()
}

fn entry_totals(id: EntryId, fields: &[Bytes]) -> Totals {
    let id = id_bytes(id);
    Totals::of_parts([&id[..]].into_iter().chain(fields.iter().map(AsRef::as_ref)))
}

/// `entries_read` and the consumers' times are not compared, because replicas may differ in them.
impl PartialEq for StreamValue {
    fn eq(&self, other: &StreamValue) -> bool {
        let entries = |stream: &StreamValue| -> Vec<(EntryId, Vec<Bytes>)> {
            let all = stream.range(EntryId::MIN, EntryId::MAX);
            all.map(|entry| (entry.id, entry.fields.clone())).collect()
        };
        self.last_id == other.last_id && self.groups == other.groups && entries(self) == entries(other)
    }
}

impl Eq for StreamValue {}
