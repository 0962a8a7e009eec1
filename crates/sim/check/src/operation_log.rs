//! The completed operations of the clients, in the order of their ends.
//!
//! Whether a read was stale depends on which writes are lost at the end, so no operation can be forgotten. A long run
//! packs them instead, without loss, to about a tenth of their size.

mod block;

use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;

use rcsim_observe::{Operation, OperationOutcome};
use rcsim_protocol::{SLOT_COUNT, Slot, SlotSet, key_slot};

use block::Block;

/// The operations in a block.
const BLOCK_LEN: usize = 8192;
/// A log with fewer unpacked operations is not worth packing.
const MOST_UNPACKED: usize = 8 * BLOCK_LEN;
/// A [`SlotGroup`] has at most this fraction of a long log, unless a single slot has more. Only one group at a time
/// is unpacked.
const GROUP_SHARE: usize = 128;

/// All operations so far. A clone shares the packed ones.
#[derive(Clone, Debug, Default)]
pub struct OperationLog {
    blocks: Vec<Arc<Block>>,
    /// The outcomes in the blocks, by client.
    packed_outcomes: Vec<Outcomes>,
    unpacked: Vec<Operation>,
}

/// How many operations ended in each way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outcomes {
    /// The number of operations whose reply reported success.
    pub ok: u64,
    /// Refused.
    pub failed: u64,
    /// The number of operations without a reply.
    pub unknown: u64,
}

/// All operations on a range of slots. The keys of one operation share a slot, so a group can be judged alone.
pub(crate) struct SlotGroup<'a> {
    slots: Range<usize>,
    pub(crate) operations: Cow<'a, [Operation]>,
    /// The indexes of the operations in the log; empty if the group is the whole log.
    indexes: Vec<u32>,
}

impl OperationLog {
    /// The number of operations.
    pub fn len(&self) -> usize {
        self.packed_len() + self.unpacked.len()
    }

    /// Whether no operation has ended.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    fn packed_len(&self) -> usize {
        self.blocks.len() * BLOCK_LEN
    }

    /// The latest operations; all of them if the log was never packed.
    #[inline]
    pub fn unpacked(&self) -> &[Operation] {
        &self.unpacked
    }

    /// The operations that are not packed, for adding more.
    #[inline]
    pub fn unpacked_mut(&mut self) -> &mut Vec<Operation> {
        &mut self.unpacked
    }

    /// Whether it is time for [`OperationLog::pack`].
    pub fn needs_packing(&self) -> bool {
        self.unpacked.len() >= MOST_UNPACKED
    }

    /// Packs as many operations as fill whole blocks.
    pub fn pack(&mut self) {
        let len = self.unpacked.len() / BLOCK_LEN * BLOCK_LEN;
        count_outcomes(&self.unpacked[..len], &mut self.packed_outcomes);
        self.blocks.extend(self.unpacked[..len].chunks(BLOCK_LEN).map(|it| Arc::new(Block::of(it))));
        self.unpacked.drain(..len);
    }

    /// The outcomes of each client, up to the last client that has any.
    pub fn outcomes(&self) -> Vec<Outcomes> {
        let mut outcomes = self.packed_outcomes.clone();
        count_outcomes(&self.unpacked, &mut outcomes);
        outcomes
    }

    /// The operation with this index.
    pub fn get(&self, index: usize) -> Cow<'_, Operation> {
        match self.blocks.get(index / BLOCK_LEN) {
            Some(block) => Cow::Owned(block.get(index % BLOCK_LEN)),
            None => Cow::Borrowed(&self.unpacked[index - self.packed_len()]),
        }
    }

    /// The number of operations that ended before a time.
    pub fn count_before(&self, at_ns: u64) -> usize {
        let mut low = 0;
        let mut high = self.len();
        while low < high {
            let middle = low.midpoint(high);
            (low, high) = if self.get(middle).ended_ns < at_ns { (middle + 1, high) } else { (low, middle) };
        }
        low
    }

    /// The operations that ended at a time or later.
    pub fn since(&self, at_ns: u64) -> impl DoubleEndedIterator<Item = Cow<'_, Operation>> + Clone {
        (self.count_before(at_ns)..self.len()).map(|index| self.get(index))
    }

    /// Passes each operation with its index; faster than an iterator.
    pub fn visit(&self, mut visitor: impl FnMut(usize, &Operation)) {
        (0..self.packed_len()).for_each(|index| visitor(index, &self.get(index)));
        (self.packed_len()..).zip(&self.unpacked).for_each(|(index, operation)| visitor(index, operation));
    }

    /// Unpacks the operations one group at a time. The groups cover all slots, but may lack the operations on those that
    /// are not wanted.
    pub(crate) fn visit_groups(&self, wanted: &SlotSet, visitor: &mut dyn FnMut(&SlotGroup<'_>)) {
        let all = usize::from(SLOT_COUNT);
        if self.blocks.is_empty() {
            let operations = Cow::Borrowed(self.unpacked());
            return visitor(&SlotGroup { slots: 0..all, operations, indexes: Vec::new() });
        }
        let unpacked_slots: Vec<Slot> = self.unpacked.iter().map(|it| key_slot(it.key.as_bytes())).collect();
        let mut counts = vec![0; all];
        self.visit_slots(&unpacked_slots, wanted, |_, slot| counts[slot] += 1);

        let ranges = group_slots(&counts, BLOCK_LEN.max(self.len() / GROUP_SHARE));
        let mut group_of_slot = Vec::with_capacity(all);
        let mut members: Vec<Vec<u32>> = Vec::new();
        for (group, slots) in ranges.iter().enumerate() {
            group_of_slot.resize(slots.end, group);
            members.push(Vec::with_capacity(counts[slots.clone()].iter().sum()));
        }
        self.visit_slots(&unpacked_slots, wanted, |index, slot| {
            members[group_of_slot[slot]]
                .push(u32::try_from(index).expect("a run has fewer operations than events"));
        });

        for (slots, indexes) in ranges.into_iter().zip(members) {
            let operations = indexes.iter().map(|index| self.get(*index as usize).into_owned()).collect();
            visitor(&SlotGroup { slots, operations, indexes });
        }
    }

    /// Passes the index and the slot of each operation on a wanted slot.
    fn visit_slots(&self, unpacked_slots: &[Slot], wanted: &SlotSet, mut visitor: impl FnMut(usize, usize)) {
        let mut visit = |index: usize, slot: Slot| {
            if wanted.contains(slot) {
                visitor(index, slot.index());
            }
        };
        for (number, block) in self.blocks.iter().enumerate() {
            for row in 0..BLOCK_LEN {
                visit(number * BLOCK_LEN + row, block.slot(row));
            }
        }
        (self.packed_len()..).zip(unpacked_slots).for_each(|(index, slot)| visit(index, *slot));
    }
}

impl From<&[Operation]> for OperationLog {
    fn from(operations: &[Operation]) -> OperationLog {
        OperationLog { unpacked: operations.to_vec(), ..OperationLog::default() }
    }
}

impl Outcomes {
    /// All operations.
    pub fn total(&self) -> u64 {
        self.ok + self.failed + self.unknown
    }
}

impl SlotGroup<'_> {
    pub(crate) fn covers(&self, key: &str) -> bool {
        self.slots.contains(&key_slot(key.as_bytes()).index())
    }

    /// Converts an index in the group to one in the log.
    pub(crate) fn index_in_log(&self, index: usize) -> usize {
        self.indexes.get(index).map_or(index, |in_log| *in_log as usize)
    }
}

/// Divides the slots into ranges with at most `most` operations each, given the number in each slot.
fn group_slots(counts: &[usize], most: usize) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut first = 0;
    let mut len = 0;
    for (slot, count) in counts.iter().enumerate() {
        len += count;
        if counts.get(slot + 1).is_none_or(|next| len > 0 && len + next > most) {
            ranges.push(first..slot + 1);
            first = slot + 1;
            len = 0;
        }
    }
    ranges
}

/// For a search that leaves out no operation.
pub(crate) fn all_slots() -> SlotSet {
    SlotSet::range(Slot::FIRST, Slot::LAST)
}

fn count_outcomes(operations: &[Operation], clients: &mut Vec<Outcomes>) {
    for operation in operations {
        let client = operation.client as usize;
        if client >= clients.len() {
            clients.resize(client + 1, Outcomes::default());
        }
        match operation.outcome {
            OperationOutcome::Failed(_) => clients[client].failed += 1,
            OperationOutcome::Unknown => clients[client].unknown += 1,
            _ => clients[client].ok += 1,
        }
    }
}
