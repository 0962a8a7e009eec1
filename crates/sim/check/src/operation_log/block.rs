//! Converts operations to rows of numbers, and back.

use std::sync::Arc;

use indexmap::IndexSet;
use rcsim_observe::{
    FieldWrite, Operation, OperationKind as Kind, OperationOutcome as Outcome, Part, Place, StreamEntry,
};
use rcsim_protocol::key_hash::KeyHash;
use rcsim_protocol::{Slot, key_slot};

use crate::packed_rows::{PackedRows, from_cell, to_cell};

/// A kind, an outcome or one of their elements: the number of its variant, the index of a text, and two numbers. For a
/// list these are the index of its first element and its length.
type Item = [u64; 4];

/// The variants of [`Kind`] up to this one have no number, so their outcome uses that column.
const LAST_WITHOUT_NUMBER: u64 = 9;

/// Packed operations.
#[derive(Debug)]
pub(super) struct Block {
    /// Each operation without its kind and its outcome; the key comes first.
    operations: PackedRows<8>,
    kinds: PackedRows<4>,
    outcomes: PackedRows<4>,
    elements: PackedRows<4>,
    texts: Box<[Arc<str>]>,
    /// The slot of each text, as a key.
    slots: Box<[Slot]>,
}

#[derive(Default)]
struct Packer<'a> {
    texts: IndexSet<&'a Arc<str>, KeyHash>,
    elements: Vec<Item>,
}

impl Block {
    pub(super) fn of(operations: &[Operation]) -> Block {
        let mut packer = Packer::default();
        let mut rows = Vec::new();
        let mut kinds = Vec::new();
        let mut outcomes = Vec::new();
        for it in operations {
            rows.push([
                packer.text(&it.key),
                it.client.into(),
                it.invoked_ns,
                it.told_ns.wrapping_sub(it.invoked_ns),
                it.ended_ns.wrapping_sub(it.told_ns),
                to_cell(it.answered_by.map(|place| place.0)),
                to_cell(it.replicas),
                u64::from(it.fsyncs) << 2
                    | u64::from(it.is_fsynced_by_master) << 1
                    | u64::from(it.unanswered),
            ]);
            let (kind, outcome) = share_column(packer.kind(&it.kind), packer.outcome(&it.outcome));
            kinds.push(kind);
            outcomes.push(outcome);
        }
        Block {
            operations: PackedRows::of(&rows),
            kinds: PackedRows::of(&kinds),
            outcomes: PackedRows::of(&outcomes),
            elements: PackedRows::of(&packer.elements),
            slots: packer.texts.iter().map(|text| key_slot(text.as_bytes())).collect(),
            texts: packer.texts.into_iter().cloned().collect(),
        }
    }

    #[inline(always)]
    pub(super) fn slot(&self, row: usize) -> Slot {
        self.slots[self.operations.first_of(row) as usize]
    }

    pub(super) fn get(&self, row: usize) -> Operation {
        let [key, client, invoked_ns, reply_ns, wait_ns, by, replicas, rest] = self.operations.row(row);
        let (kind, outcome) = share_column(self.kinds.row(row), self.outcomes.row(row));
        let told_ns = invoked_ns.wrapping_add(reply_ns);
        Operation {
            client: client as u32,
            key: self.text(key),
            kind: self.kind(kind),
            invoked_ns,
            ended_ns: told_ns.wrapping_add(wait_ns),
            told_ns,
            outcome: self.outcome(outcome),
            answered_by: from_cell(by).map(Place),
            replicas: from_cell(replicas),
            fsyncs: (rest >> 2) as u16,
            is_fsynced_by_master: rest & 2 != 0,
            unanswered: rest & 1 != 0,
        }
    }

    fn text(&self, index: u64) -> Arc<str> {
        Arc::clone(&self.texts[index as usize])
    }

    fn kind(&self, [variant, text, value, other]: Item) -> Kind {
        let part = |at| Part {
            key: self.text(self.elements.row(at)[1]),
            kind: self.kind(self.elements.row(at + 1)),
        };
        let parts = || (value as usize..(value + other) as usize).step_by(2).map(part).collect();
        match variant {
            0 => Kind::List,
            1 => Kind::Pop,
            2 => Kind::Members,
            3 => Kind::Fields,
            4 => Kind::Scores,
            5 => Kind::CreateGroup,
            6 => Kind::ReadGroup,
            7 => Kind::ClaimEntry,
            8 => Kind::Increment,
            9 => Kind::Get,
            10 => Kind::Set(value),
            11 => Kind::SetFor { value, for_ms: other },
            12 => Kind::Fill { value, for_ms: other },
            13 => Kind::Expire { for_ms: other },
            14 => Kind::Append(value),
            15 => Kind::AddMember(value),
            16 => Kind::RemoveMember(value),
            17 => Kind::SetField(FieldWrite { field: self.text(text), value, for_ms: other }.into()),
            18 => Kind::EnterMember(self.text(text)),
            19 => Kind::IncrementScore(self.text(text)),
            20 => Kind::AddEntry(value),
            21 => Kind::AcknowledgeEntry(StreamEntry { id: self.text(text), value }.into()),
            22 => Kind::Lock { token: value, for_ms: other },
            23 => Kind::Unlock(value),
            24 => Kind::Together(parts()),
            25 => Kind::Transaction(parts()),
            _ => unreachable!("no kind is packed as {variant}"),
        }
    }

    fn outcome(&self, [variant, text, value, len]: Item) -> Outcome {
        let rows = || value as usize..(value + len) as usize;
        let elements = || rows().map(|at| self.elements.row(at));
        match variant {
            0 => Outcome::Written,
            1 => Outcome::Read(Some(value)),
            2 => Outcome::Read(None),
            3 => Outcome::Counted(value.cast_signed()),
            4 => Outcome::Listed(self.elements.column(2, rows()).collect()),
            5 => Outcome::Fields(elements().map(|it| (self.text(it[1]), it[2])).collect()),
            6 => Outcome::Delivered(Some(StreamEntry { id: self.text(text), value }.into())),
            7 => Outcome::Delivered(None),
            8 => Outcome::Parts(elements().map(|it| self.outcome(it)).collect()),
            9 => Outcome::Failed(self.text(text)),
            10 => Outcome::Unknown,
            _ => unreachable!("no outcome is packed as {variant}"),
        }
    }
}

/// Puts what GET returns and what SET writes in the same column. A second call undoes the first.
fn share_column(mut kind: Item, mut outcome: Item) -> (Item, Item) {
    if kind[0] <= LAST_WITHOUT_NUMBER {
        std::mem::swap(&mut kind[2], &mut outcome[2]);
    }
    (kind, outcome)
}

impl<'a> Packer<'a> {
    fn text(&mut self, text: &'a Arc<str>) -> u64 {
        self.texts.insert_full(text).0 as u64
    }

    fn list(&mut self, variant: u64, elements: impl FnOnce(&mut Self) -> Vec<Item>) -> Item {
        let elements = elements(self);
        let item = [variant, 0, self.elements.len() as u64, elements.len() as u64];
        self.elements.extend(elements);
        item
    }

    fn parts(&mut self, parts: &'a [Part]) -> Vec<Item> {
        parts.iter().flat_map(|part| [[0, self.text(&part.key), 0, 0], self.kind(&part.kind)]).collect()
    }

    fn kind(&mut self, kind: &'a Kind) -> Item {
        match kind {
            Kind::List => [0, 0, 0, 0],
            Kind::Pop => [1, 0, 0, 0],
            Kind::Members => [2, 0, 0, 0],
            Kind::Fields => [3, 0, 0, 0],
            Kind::Scores => [4, 0, 0, 0],
            Kind::CreateGroup => [5, 0, 0, 0],
            Kind::ReadGroup => [6, 0, 0, 0],
            Kind::ClaimEntry => [7, 0, 0, 0],
            Kind::Increment => [8, 0, 0, 0],
            Kind::Get => [9, 0, 0, 0],
            Kind::Set(value) => [10, 0, *value, 0],
            Kind::SetFor { value, for_ms } => [11, 0, *value, *for_ms],
            Kind::Fill { value, for_ms } => [12, 0, *value, *for_ms],
            Kind::Expire { for_ms } => [13, 0, 0, *for_ms],
            Kind::Append(value) => [14, 0, *value, 0],
            Kind::AddMember(value) => [15, 0, *value, 0],
            Kind::RemoveMember(value) => [16, 0, *value, 0],
            Kind::SetField(write) => [17, self.text(&write.field), write.value, write.for_ms],
            Kind::EnterMember(member) => [18, self.text(member), 0, 0],
            Kind::IncrementScore(member) => [19, self.text(member), 0, 0],
            Kind::AddEntry(value) => [20, 0, *value, 0],
            Kind::AcknowledgeEntry(entry) => [21, self.text(&entry.id), entry.value, 0],
            Kind::Lock { token, for_ms } => [22, 0, *token, *for_ms],
            Kind::Unlock(token) => [23, 0, *token, 0],
            Kind::Together(parts) => self.list(24, |packer| packer.parts(parts)),
            Kind::Transaction(parts) => self.list(25, |packer| packer.parts(parts)),
        }
    }

    fn outcome(&mut self, outcome: &'a Outcome) -> Item {
        match outcome {
            Outcome::Written => [0, 0, 0, 0],
            Outcome::Read(Some(value)) => [1, 0, *value, 0],
            Outcome::Read(None) => [2, 0, 0, 0],
            Outcome::Counted(count) => [3, 0, count.cast_unsigned(), 0],
            Outcome::Listed(all) => self.list(4, |_| all.iter().map(|it| [0, 0, *it, 0]).collect()),
            Outcome::Fields(all) => {
                self.list(5, |packer| all.iter().map(|it| [0, packer.text(&it.0), it.1, 0]).collect())
            }
            Outcome::Delivered(Some(entry)) => [6, self.text(&entry.id), entry.value, 0],
            Outcome::Delivered(None) => [7, 0, 0, 0],
            Outcome::Parts(all) => self.list(8, |packer| all.iter().map(|it| packer.outcome(it)).collect()),
            Outcome::Failed(why) => [9, self.text(why), 0, 0],
            Outcome::Unknown => [10, 0, 0, 0],
        }
    }
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::key_hash::mix;

    use super::*;
    use crate::testing::operation;

    #[test]
    fn every_kind_and_outcome_comes_back() {
        let listed = Outcome::Fields([("a".into(), 1), ("b".into(), 2), ("c".into(), 3)].into());
        let source = Block::of(&[operation((0, 1), Kind::Fields, listed)]);
        let sample = |n: u64| Operation {
            client: n as u32,
            ended_ns: 9 * n,
            answered_by: from_cell(n % 3).map(Place),
            replicas: from_cell(n % 4),
            fsyncs: (n % 3) as u16,
            is_fsynced_by_master: n % 3 == 2,
            unanswered: n < 9,
            ..operation((n, 2 * n), source.kind([n % 26, 1, 1, 2]), source.outcome([n % 11, 2, 2, 1]))
        };
        let operations: Vec<_> = (0..26 * 11).map(sample).collect();
        let block = Block::of(&operations);
        operations.iter().enumerate().for_each(|(row, it)| assert_eq!(block.get(row), *it));
    }

    #[test]
    fn an_operation_on_a_register_takes_at_most_twelve_bytes() {
        let sample = |n: u64| {
            let at_ns = n * 5_000_000;
            let value = 80_000 + mix(n) % 2000;
            let (kind, outcome) = match n % 2 {
                0 => (Kind::Get, Outcome::Read(Some(value))),
                _ => (Kind::Set(value), Outcome::Written),
            };
            let times = (at_ns, at_ns + mix(n) % 20_000_000);
            Operation { key: format!("a:{}", n % 100).into(), ..operation(times, kind, outcome) }
        };
        let block = Block::of(&(17_000_000..).take(8192).map(sample).collect::<Vec<_>>());
        assert!(block.operations.bytes() + block.kinds.bytes() + block.outcomes.bytes() <= 12 * 8192);
    }
}
