//! A stream node: consecutive entries that Redis stores in one listpack.
//!
//! The field names of the first entry are written once, at the start; entries with the same names store only values. The
//! size of this encoding decides when a new node begins.

use std::sync::OnceLock;

use super::EntryId;
use crate::listpack;
use crate::value::Bytes;

/// The size limits of a stream node; 0 means no limit.
#[derive(Clone, Copy, Debug)]
pub struct NodeLimits {
    /// `stream-node-max-entries`.
    pub entries: usize,
    /// `stream-node-max-bytes`.
    pub bytes: usize,
}

/// The maximum size of a node in bytes, regardless of the settings.
const MOST_BYTES: usize = 1 << 30;
/// An entry that is encoded in at most this many bytes takes several times as much memory anyway.
const SMALL_ENTRY: usize = 64;

/// A stream entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamRecord {
    /// The entry's ID.
    pub id: EntryId,
    /// Field names and values, alternating.
    pub fields: Vec<Bytes>,
    /// Whether XDEL marked the entry as deleted; it still takes up space in its node.
    pub is_deleted: bool,
}

impl StreamRecord {
    fn names(&self) -> impl Iterator<Item = &Bytes> {
        self.fields.iter().step_by(2)
    }
}

/// Consecutive stream entries that Redis stores in one listpack.
#[derive(Clone, Debug)]
pub struct StreamNode {
    /// The names of the fields of the first entry.
    names: Vec<Bytes>,
    entries: Vec<StreamRecord>,
    deleted: usize,
    /// The encoded size of the entries, in bytes.
    bytes: usize,
    /// The stream node's string in an RDB file, without and with compression. Old nodes rarely change, and every save
    /// writes them.
    saved: [OnceLock<Vec<u8>>; 2],
}

impl StreamNode {
    /// Creates an empty node with these field names.
    pub(crate) fn with_names(names: Vec<Bytes>) -> StreamNode {
        StreamNode { names, entries: Vec::new(), deleted: 0, bytes: 0, saved: Default::default() }
    }

    pub(super) fn beginning_with(id: EntryId, fields: Vec<Bytes>) -> StreamNode {
        let mut node = StreamNode::with_names(fields.iter().step_by(2).cloned().collect());
        node.push(id, fields);
        node
    }

    /// All entries, including those marked as deleted.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = &StreamRecord> {
        self.entries.iter()
    }

    /// How many entries are not deleted.
    pub fn len(&self) -> usize {
        self.entries.len() - self.deleted
    }

    /// Whether all entries are deleted.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn has_room(&self, fields: &[Bytes], limits: NodeLimits) -> bool {
        let most = if limits.bytes == 0 { MOST_BYTES } else { limits.bytes.min(MOST_BYTES) };
        let added: usize = fields.iter().map(|part| part.len()).sum();
        let mut head = Vec::new();
        self.write_head(&mut head);
        let fits = listpack::EMPTY + head.len() + self.bytes + added < most;
        fits && (limits.entries == 0 || self.entries.len() < limits.entries)
    }

    pub(super) fn push(&mut self, id: EntryId, fields: Vec<Bytes>) {
        self.add(StreamRecord { id, fields, is_deleted: false });
    }

    /// Appends an entry.
    pub(crate) fn add(&mut self, entry: StreamRecord) {
        let first = self.entries.first().map_or(entry.id, |first| first.id);
        let mut body = Vec::new();
        self.write_entry(&entry, first, &mut body);
        self.bytes += body.len();
        self.deleted += usize::from(entry.is_deleted);
        self.entries.push(entry);
        self.saved = Default::default();
    }

    /// Marks an entry as deleted.
    pub(super) fn delete(&mut self, id: EntryId) -> Option<&StreamRecord> {
        let place = self.entries.binary_search_by_key(&id, |entry| entry.id).ok()?;
        let entry = self.entries.get_mut(place).filter(|entry| !entry.is_deleted)?;
        entry.is_deleted = true;
        self.deleted += 1;
        self.saved = Default::default();
        Some(entry)
    }

    /// The place for its string in an RDB file, which is emptied when the node changes. Large entries have none,
    /// because it would double their memory.
    pub(crate) fn saved(&self, is_compressed: bool) -> Option<&OnceLock<Vec<u8>>> {
        (self.bytes <= SMALL_ENTRY * self.entries.len()).then(|| &self.saved[usize::from(is_compressed)])
    }

    /// Encodes the node as the listpack that Redis has in memory and in RDB files.
    pub(crate) fn to_listpack(&self, first: EntryId) -> Vec<u8> {
        let mut body = Vec::new();
        let mut count = self.write_head(&mut body);
        for entry in &self.entries {
            count += self.write_entry(entry, first, &mut body);
        }
        listpack::finish(&body, count)
    }

    /// Writes the node's header: the counts of live and deleted entries, and the field names. Returns the number of
    /// listpack elements written.
    fn write_head(&self, body: &mut Vec<u8>) -> usize {
        for number in [self.len(), self.deleted, self.names.len()] {
            listpack::push_integer(body, number as i64);
        }
        self.names.iter().for_each(|name| listpack::push(body, name));
        listpack::push_integer(body, 0);
        4 + self.names.len()
    }

    fn write_entry(&self, entry: &StreamRecord, first: EntryId, body: &mut Vec<u8>) -> usize {
        let is_alike = entry.names().eq(&self.names);
        let flags = i64::from(entry.is_deleted) | i64::from(is_alike) << 1;
        let apart = [entry.id.ms.wrapping_sub(first.ms), entry.id.seq.wrapping_sub(first.seq)];
        listpack::push_integer(body, flags);
        apart.into_iter().for_each(|number| listpack::push_integer(body, number as i64));
        let mut count = 3;
        if is_alike {
            entry.fields.iter().skip(1).step_by(2).for_each(|value| listpack::push(body, value));
            count += self.names.len();
        } else {
            listpack::push_integer(body, entry.fields.len() as i64 / 2);
            entry.fields.iter().for_each(|part| listpack::push(body, part));
            count += 1 + entry.fields.len();
        }
        // The trailing element count lets Redis iterate over entries backwards.
        listpack::push_integer(body, count as i64);
        count + 1
    }

    /// Decodes a node from the elements of its listpack; `None` if they are malformed.
    pub(crate) fn from_elements(first: EntryId, elements: &[Bytes]) -> Option<StreamNode> {
        let mut elements = elements.iter();
        let mut next = || elements.next();
        let number =
            |element: Option<&Bytes>| -> Option<i64> { std::str::from_utf8(element?).ok()?.parse().ok() };
        let live = number(next())?;
        let deleted = number(next())?;
        let names = (0..number(next())?).map(|_| next().cloned()).collect::<Option<Vec<Bytes>>>()?;
        number(next())?;
        let mut node = StreamNode::with_names(names);
        for _ in 0..live.checked_add(deleted)? {
            let flags = number(next())?;
            let id = EntryId {
                ms: first.ms.wrapping_add(number(next())? as u64),
                seq: first.seq.wrapping_add(number(next())? as u64),
            };
            let mut fields = Vec::new();
            if flags & 2 != 0 {
                for name in node.names.clone() {
                    fields.extend([name, next()?.clone()]);
                }
            } else {
                for _ in 0..number(next())? {
                    fields.extend([next()?.clone(), next()?.clone()]);
                }
            }
            number(next())?;
            node.add(StreamRecord { id, fields, is_deleted: flags & 1 != 0 });
        }
        (next().is_none() && node.len() as i64 == live).then_some(node)
    }
}
