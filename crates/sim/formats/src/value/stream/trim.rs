//! The removal of the oldest entries of a stream: XTRIM, and the options of XADD.

use std::sync::Arc;

use super::{EntryId, StreamNode, StreamValue, entry_totals};

/// The threshold of a trim: MAXLEN or MINID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TrimTo {
    /// MAXLEN: the number of entries to keep.
    Length(usize),
    /// MINID: the smallest ID to keep.
    Id(EntryId),
}

/// The treatment of an entry that is to be deleted while consumer groups refer to it (DV-93).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DeletePolicy {
    /// KEEPREF: the entry is deleted and stays pending.
    #[default]
    KeepReferences,
    /// DELREF: the entry is deleted, and removed from the pending lists of all groups.
    DeleteReferences,
    /// ACKED: the entry is kept until all groups have read and acknowledged it.
    OnlyAcknowledged,
}

/// The options of a trim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamTrim {
    /// The threshold to trim to.
    pub to: TrimTo,
    /// Approximate trim (`~`): only whole nodes are removed, so more entries may remain.
    pub is_rough: bool,
    /// LIMIT: the maximum number of entries to remove; 0 means no limit.
    pub most: usize,
    /// The treatment of entries that consumer groups refer to.
    pub policy: DeletePolicy,
}

impl TrimTo {
    /// Whether the oldest entry of a stream with `len` entries is to be removed.
    fn covers_entry(self, id: EntryId, len: usize) -> bool {
        match self {
            TrimTo::Length(length) => len > length,
            TrimTo::Id(first) => id < first,
        }
    }

    /// Whether all entries of the oldest node of a stream with `len` entries are to be removed.
    fn covers_node(self, node: &StreamNode, len: usize) -> bool {
        match self {
            TrimTo::Length(length) => len - node.len() >= length,
            TrimTo::Id(id) => node.entries().next_back().is_none_or(|last| last.id < id),
        }
    }
}

impl StreamValue {
    /// Removes the oldest entries; returns how many.
    pub fn trim(&mut self, trim: StreamTrim) -> usize {
        let before = self.len;
        match trim.policy {
            DeletePolicy::KeepReferences => self.trim_unconditionally(trim),
            DeletePolicy::DeleteReferences | DeletePolicy::OnlyAcknowledged => self.trim_by_policy(trim),
        }
        if self.len < before {
            self.find_first_id();
        }
        before - self.len
    }

    /// Applies a policy to the groups' references to an entry; returns whether the entry may be deleted.
    pub fn release_for_deletion(&mut self, id: EntryId, policy: DeletePolicy) -> bool {
        match policy {
            DeletePolicy::KeepReferences => true,
            DeletePolicy::DeleteReferences => {
                let groups: Vec<_> = self.groups.keys().cloned().collect();
                groups.iter().for_each(|group| _ = self.acknowledge(group, id));
                true
            }
            DeletePolicy::OnlyAcknowledged => {
                self.groups.values().all(|group| group.last_id >= id && !group.pending().contains_key(&id))
            }
        }
    }

    /// Trims entry by entry, so `~` only brings its limit. The trim ends in the first node that is partly within the
    /// threshold, even if kept entries leave the stream too long.
    fn trim_by_policy(&mut self, trim: StreamTrim) {
        let before = self.len;
        let mut next = self.nodes.keys().next().copied();
        while let Some(node_id) = next {
            let node = &self.nodes[&node_id];
            if trim.most > 0 && before - self.len + node.len() > trim.most {
                break;
            }
            let is_beyond_threshold = trim.to.covers_node(node, self.len);
            let ids: Vec<EntryId> = node.entries().filter(|it| !it.is_deleted).map(|it| it.id).collect();
            for id in ids {
                if trim.to.covers_entry(id, self.len) && self.release_for_deletion(id, trim.policy) {
                    self.mark_trimmed(node_id, id);
                }
            }
            if !is_beyond_threshold {
                break;
            }
            next = self.nodes.range(node_id..).nth(1).map(|(id, _)| *id);
            if self.nodes[&node_id].is_empty() {
                self.nodes.remove(&node_id);
            }
        }
    }

    /// Marks an entry of a node as deleted. Unlike XDEL, a trim leaves `max-deleted-entry-id` alone.
    fn mark_trimmed(&mut self, node_id: EntryId, id: EntryId) {
        if let Some(entry) = self.nodes.get_mut(&node_id).and_then(|node| Arc::make_mut(node).delete(id)) {
            self.totals.take(entry_totals(id, &entry.fields));
            self.len -= 1;
        }
    }

    fn trim_unconditionally(&mut self, trim: StreamTrim) {
        let before = self.len;
        while let Some(oldest) = self.nodes.first_entry() {
            let entries = oldest.get().len();
            let removed = before - self.len;
            let is_enough = matches!(trim.to, TrimTo::Length(length) if self.len <= length);
            if is_enough || trim.most > 0 && removed + entries > trim.most {
                break;
            }
            if trim.to.covers_node(oldest.get(), self.len) {
                let node = oldest.remove();
                self.account_removed_node(&node);
                continue;
            }
            if !trim.is_rough {
                let node_id = *oldest.key();
                let ids = Vec::from_iter(oldest.get().entries().map(|it| it.id));
                for id in ids {
                    if trim.to.covers_entry(id, self.len) {
                        self.mark_trimmed(node_id, id);
                    }
                }
            }
            break;
        }
    }

    fn account_removed_node(&mut self, node: &StreamNode) {
        for entry in node.entries().filter(|entry| !entry.is_deleted) {
            self.totals.take(entry_totals(entry.id, &entry.fields));
            self.len -= 1;
        }
    }
}
