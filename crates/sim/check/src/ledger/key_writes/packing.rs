//! Keeps the old writes of a long run small.
//!
//! A write that can no longer be lost is dropped. Any other can be, however old it is, so it is packed with its trail.
//! A comparison unpacks only the blocks in which a write may be missing.

use std::sync::Arc;

use litemap::LiteMap;
use rcsim_observe::Place;
use rcsim_protocol::{Offset, SharedSort};

use super::{AcknowledgedWrite, KeyWrites};
use crate::change::{ChangeKind, Contents, ValueChange};
use crate::ledger::hosts::Position;
use crate::ledger::trail::{Sighting, Trail};
use crate::packed_rows::{PackedRows, from_cell, to_cell};

/// Fewer writes are not worth a block.
const SHORTEST_BLOCK: usize = 8;

/// Writes of one key that were not found missing.
#[derive(Clone, Debug)]
pub(super) struct WriteBlock {
    rows: Arc<Rows>,
    /// The comparisons since the packing, as far as they were with the latest copy.
    seen: Option<Sighting>,
    /// Whether one of them was with another copy.
    has_moved: bool,
}

#[derive(Debug)]
struct Rows {
    /// Each kind of change with its command, and with the greatest value that it has in the block.
    changes: Box<[(&'static str, ValueChange)]>,
    writes: PackedRows<5>,
    trails: PackedRows<6>,
    sightings: PackedRows<6>,
}

impl KeyWrites {
    /// Drops or packs the writes that were acknowledged before `until_ns`, except the lost ones.
    pub(in crate::ledger) fn pack(&mut self, until_ns: u64) {
        self.first_write = self.first_write();
        self.forget_comparison();
        self.unpack(&|_, _| false);
        let may_pack = self.are_counts_in_order(until_ns);
        let mut old = Vec::new();
        let mut rest = Vec::new();
        for ack in std::mem::take(&mut self.acks) {
            self.greatest_old = self.greatest_old.max(ack.change.value);
            let was_lost_before = ack.gone.as_ref().is_some_and(|gone| gone.at_ns < until_ns);
            if was_lost_before && !ack.change.kind.is_removal() {
                self.greatest_old_loss = self.greatest_old_loss.max(ack.returns_up_to());
                self.old_losses.push(ack);
            } else if ack.gone.is_some()
                || ack.trail.told_ns >= until_ns
                || self.removals.is_open(&ack.change)
            {
                rest.push(ack);
            } else if !self.is_settled(&ack, until_ns) {
                old.push(ack);
            }
        }
        if may_pack && old.len() >= SHORTEST_BLOCK {
            self.blocks.push(WriteBlock::of(&std::mem::take(&mut old)));
        }
        self.old_losses.shared_sort_by_key(|ack| ack.trail.told_ns);
        self.acks = rest;
        self.restore(old);
    }

    /// Puts the old losses back among the unpacked writes, if this copy may have one of them again.
    pub(super) fn look_at_old_losses(&mut self, contents: &Contents) {
        if contents.least().is_some_and(|least| Some(least) <= self.greatest_old_loss) {
            self.greatest_old_loss = None;
            let returning = self.old_losses.extract_if(.., |ack| ack.returns_up_to().is_some()).collect();
            self.restore(returning);
        }
    }

    /// Compares the blocks with a copy, and unpacks those that need a closer look.
    pub(super) fn look_at_blocks(&mut self, contents: &Contents, look: Sighting, now_ns: u64) {
        self.unpack(&|key, block| {
            let has_greatest = |(_, change): &(_, ValueChange)| {
                matches!(change.kind, ChangeKind::Number | ChangeKind::Count) && contents.has(change)
            };
            let is_safe = |ack: AcknowledgedWrite| {
                !key.removals.is_open(&ack.change)
                    && (contents.has(&ack.change) || key.is_settled(&ack, now_ns))
            };
            !(block.rows.changes.iter().all(has_greatest) || block.writes().all(is_safe))
        });
        self.blocks.iter_mut().for_each(|block| block.see(look));
    }

    /// Whether a write proves nothing any more: it has expired, or a client has removed its element.
    fn is_settled(&self, ack: &AcknowledgedWrite, now_ns: u64) -> bool {
        self.is_over(ack, now_ns) || self.removals.may_explain(&ack.change)
    }

    /// Unpacks the wanted blocks, and those with a count that an unpacked write may repeat.
    fn unpack(&mut self, is_wanted: &dyn Fn(&KeyWrites, &WriteBlock) -> bool) {
        if self.blocks.is_empty() {
            return;
        }
        let mut lowest = LiteMap::<Option<Arc<str>>, u64>::new();
        for ValueChange { field, value, .. } in self.counts().map(|ack| &ack.change) {
            let known = lowest.entry(field.clone()).or_insert(*value);
            *known = (*known).min(*value);
        }
        let may_repeat =
            |(_, it): &(_, ValueChange)| lowest.get(&it.field).is_some_and(|low| *low <= it.value);
        let mut blocks = std::mem::take(&mut self.blocks);
        let mut old = Vec::new();
        for block in blocks.extract_if(.., |it| it.rows.changes.iter().any(may_repeat) || is_wanted(self, it))
        {
            old.extend(block.writes());
        }
        self.blocks = blocks;
        self.restore(old);
    }

    /// Puts writes back among the unpacked ones.
    fn restore(&mut self, mut old: Vec<AcknowledgedWrite>) {
        if !old.is_empty() {
            old.append(&mut self.acks);
            old.shared_sort_by_key(|ack| ack.trail.told_ns);
            old.shrink_to_fit();
            self.acks = old;
        }
    }

    /// The unpacked counts that were not found missing.
    fn counts(&self) -> impl Iterator<Item = &AcknowledgedWrite> {
        self.acks.iter().filter(|ack| ack.change.kind == ChangeKind::Count && ack.gone.is_none())
    }

    /// Whether no count was returned twice, or after a greater one. A block would hide that from the next comparison.
    fn are_counts_in_order(&self, now_ns: u64) -> bool {
        let mut counts: Vec<_> = self.counts().filter(|ack| !self.is_over(ack, now_ns)).collect();
        counts.shared_sort_by_key(|ack| (&ack.change.field, ack.change.value));
        counts.chunk_by(|one, other| one.change.field == other.change.field).all(|counts| {
            let mut invoked_ns = 0;
            counts.windows(2).all(|pair| {
                invoked_ns = pair[0].trail.invoked_ns.max(invoked_ns);
                pair[0].change.value < pair[1].change.value && invoked_ns <= pair[1].trail.told_ns
            })
        })
    }
}

impl WriteBlock {
    fn of(acks: &[AcknowledgedWrite]) -> WriteBlock {
        let mut changes: Vec<(&str, ValueChange)> = Vec::new();
        let mut writes = Vec::new();
        let mut trails = Vec::new();
        let mut sightings = Vec::new();
        for AcknowledgedWrite { client, command, change, trail, replicas, fsyncs, gone: _ } in acks {
            let is_alike = |(name, it): &(&str, ValueChange)| {
                (it.kind, &it.field, it.for_ms, name) == (change.kind, &change.field, change.for_ms, command)
            };
            let index = changes.iter().position(is_alike).unwrap_or_else(|| {
                changes.push((command, change.clone()));
                changes.len() - 1
            });
            changes[index].1.value = changes[index].1.value.max(change.value);
            writes.push([
                index as u64,
                change.value,
                u64::from(*client),
                to_cell(*replicas),
                u64::from(*fsyncs),
            ]);
            let by = to_cell(trail.by.map(|it| it.0));
            let [stream, offset] = pack_position(trail.position);
            let flags = u64::from(trail.is_on_all_replicas) | u64::from(trail.is_unconfirmed) << 1;
            trails.push([
                by,
                stream,
                offset,
                trail.invoked_ns,
                trail.told_ns.wrapping_sub(trail.invoked_ns),
                flags,
            ]);
            sightings.push(trail.seen.map_or([0; 6], |Sighting { place, position, since_ns, last }| {
                // At its origin a write is seen with the values of its trail, and these columns stay empty.
                let [stream, seen_offset] = pack_position(position);
                [
                    to_cell(Some(place.0)),
                    stream,
                    seen_offset ^ offset,
                    since_ns ^ trail.told_ns,
                    last.0 as u64,
                    last.1,
                ]
            }));
        }
        let rows = Rows {
            changes: changes.into(),
            writes: PackedRows::of(&writes),
            trails: PackedRows::of(&trails),
            sightings: PackedRows::of(&sightings),
        };
        WriteBlock { rows: Arc::new(rows), seen: None, has_moved: false }
    }

    /// [`Trail::see`] for all its writes.
    pub(super) fn see(&mut self, look: Sighting) {
        let first = self.seen.filter(|first| first.is_same_copy(look));
        self.has_moved |= self.seen.is_some() && first.is_none();
        self.seen = Some(Sighting { last: look.last, ..first.unwrap_or(look) });
    }

    pub(super) fn writes(&self) -> impl Iterator<Item = AcknowledgedWrite> {
        (0..self.rows.writes.len()).map(|row| {
            let [index, value, client, replicas, fsyncs] = self.rows.writes.row(row);
            let (command, change) = self.rows.changes[index as usize].clone();
            AcknowledgedWrite {
                client: client as u32,
                command,
                change: ValueChange { value, ..change },
                trail: self.trail(row),
                fsyncs: fsyncs as u16,
                replicas: from_cell(replicas),
                gone: None,
            }
        })
    }

    fn trail(&self, row: usize) -> Trail {
        let [by, stream, offset, invoked_ns, reply_ns, flags] = self.rows.trails.row(row);
        let [place, seen_stream, seen_offset, since_ns, steps, last_ns] = self.rows.sightings.row(row);
        let told_ns = invoked_ns.wrapping_add(reply_ns);
        let mut trail = Trail {
            by: from_cell(by).map(Place),
            invoked_ns,
            told_ns,
            position: unpack_position(stream, offset),
            is_on_all_replicas: flags & 1 != 0,
            is_unconfirmed: flags & 2 != 0,
            seen: from_cell(place).map(|place| Sighting {
                place: Place(place),
                position: unpack_position(seen_stream, seen_offset ^ offset),
                since_ns: since_ns ^ told_ns,
                last: (steps as usize, last_ns),
            }),
        };
        match self.seen {
            Some(look) if self.has_moved => trail.seen = Some(look),
            Some(look) => trail.see(look),
            None => {}
        }
        trail
    }
}

fn pack_position(position: Option<Position>) -> [u64; 2] {
    [to_cell(position.map(|it| it.stream)), position.map_or(0, |it| it.offset.0.cast_unsigned())]
}

fn unpack_position(stream: u64, offset: u64) -> Option<Position> {
    Some(Position { stream: from_cell(stream)?, offset: Offset(offset.cast_signed()) })
}

#[cfg(test)]
mod tests {
    use rcsim_observe::{OperationKind, OperationOutcome};

    use super::*;
    use crate::testing::operation;

    const SECOND_NS: u64 = 1_000_000_000;

    /// A key with one write in each of a thousand seconds, packed four times.
    fn written(kind: fn(u64) -> OperationKind, count: fn(u64) -> u64) -> KeyWrites {
        let mut key = KeyWrites::default();
        for number in 1..=1000 {
            let invoked_ns = number * SECOND_NS;
            let told_ns = number * (SECOND_NS + 9000);
            let outcome = OperationOutcome::Counted(count(number).cast_signed());
            let write = operation((invoked_ns, told_ns), kind(number), outcome);
            let trail = Trail {
                by: Some(Place(0)),
                invoked_ns,
                told_ns,
                position: unpack_position(1, 1000 * number),
                is_on_all_replicas: false,
                is_unconfirmed: false,
                seen: None,
            };
            key.acknowledge(&write, &write.kind, &write.outcome, trail);
            if number % 250 == 0 {
                key.pack(told_ns + 1);
            }
        }
        key
    }

    #[test]
    fn old_writes_take_few_bytes_and_expired_ones_none() {
        let key = written(OperationKind::Set, |it| it);
        let rows = &key.blocks[3].rows;
        assert!(key.acks.is_empty());
        assert!(rows.writes.bytes() + rows.trails.bytes() + rows.sightings.bytes() < 13 * 250);
        let sessions = written(|value| OperationKind::SetFor { value, for_ms: 2000 }, |it| it);
        assert_eq!((sessions.blocks.len(), sessions.acks.len()), (0, 2));
    }

    #[test]
    fn counts_that_were_returned_twice_stay_unpacked() {
        let key = written(|_| OperationKind::Increment, |it| if it > 750 { it - 1 } else { it });
        assert_eq!((key.blocks.len(), key.acks.len()), (2, 500));
    }

    #[test]
    fn a_block_has_the_trails_that_its_writes_would_have() {
        let mut block = written(OperationKind::Set, |it| it).blocks.remove(0);
        let mut acks: Vec<_> = block.writes().collect();
        for (step, place) in [0, 0, 3, 0, 0, 3, 3].into_iter().enumerate() {
            let position = unpack_position(1, step as u64);
            let since_ns = step as u64;
            let look = Sighting { place: Place(place), position, since_ns, last: (step, since_ns) };
            block.see(look);
            acks.iter_mut().for_each(|ack| ack.trail.see(look));
            for block in [&block, &WriteBlock::of(&acks)] {
                assert_eq!(format!("{:?}", Vec::from_iter(block.writes())), format!("{acks:?}"));
            }
        }
    }
}
