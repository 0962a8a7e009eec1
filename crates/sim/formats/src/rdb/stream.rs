//! The RDB encoding of streams: their nodes, IDs, and consumer groups with pending entries.

use rcsim_protocol::{Change, Version};

use super::error::{RdbError, RdbFault};
use super::list::read_packed;
use super::opcode;
use super::reader::RdbReader;
use super::writer::RdbWriter;
use crate::listpack;
use crate::value::{
    ConsumerGroup, EntryId, PendingEntry, ProducerLimits, Producers, StreamConsumer, StreamNode, StreamValue,
};

/// The stored form of an unknown `entries_read`.
const UNKNOWN: u64 = u64::MAX;

fn write_id(writer: &mut RdbWriter, id: EntryId) {
    writer.length(id.ms);
    writer.length(id.seq);
}

fn raw_id(id: EntryId) -> [u8; 16] {
    (u128::from(id.ms) << 64 | u128::from(id.seq)).to_be_bytes()
}

/// Whether a server writes the producers of a stream. The releases of Redis 8 before RDB version 13 could not read them.
pub(super) fn has_producers(server: Version) -> bool {
    server.has(Change::StreamsHaveProducers) && server.reads_snapshots(13)
}

pub(super) fn write(writer: &mut RdbWriter, stream: &StreamValue) {
    writer.length(stream.nodes().len() as u64);
    for (id, node) in stream.nodes() {
        writer.string(&raw_id(id));
        let Some(saved) = node.saved(writer.compresses) else {
            writer.string(&node.to_listpack(id));
            continue;
        };
        let saved = saved.get_or_init(|| {
            let mut alone = RdbWriter::new(writer.server, writer.compresses);
            alone.string(&node.to_listpack(id));
            alone.out
        });
        writer.out.extend_from_slice(saved);
    }
    writer.length(stream.len() as u64);
    for id in [stream.last_id(), stream.first_id(), stream.max_deleted_id()] {
        write_id(writer, id);
    }
    writer.length(stream.entries_added());
    writer.length(stream.groups().len() as u64);
    for (name, group) in stream.groups() {
        writer.string(name);
        write_group(writer, group);
    }
    if has_producers(writer.server) {
        write_producers(writer, &stream.producers);
    }
}

fn write_producers(writer: &mut RdbWriter, producers: &Producers) {
    writer.length(producers.limits().duration_s);
    writer.length(producers.limits().capacity);
    writer.length(producers.recent().len() as u64);
    for (producer, ids) in producers.recent() {
        writer.string(producer);
        writer.length(ids.len() as u64);
        for (id, entry) in ids {
            writer.string(id);
            write_id(writer, *entry);
        }
    }
    writer.length(producers.added);
    writer.length(producers.duplicates);
}

fn read_producers(reader: &mut RdbReader<'_>) -> Result<Producers, RdbError> {
    let mut producers = Producers::default();
    producers.set_limits(ProducerLimits { duration_s: reader.length()?, capacity: reader.length()? });
    for _ in 0..reader.length()? {
        let producer = reader.string()?;
        for _ in 0..reader.length()? {
            producers.remember(&producer, &reader.string()?, read_id(reader)?);
        }
    }
    (producers.added, producers.duplicates) = (reader.length()?, reader.length()?);
    Ok(producers)
}

fn write_group(writer: &mut RdbWriter, group: &ConsumerGroup) {
    write_id(writer, group.last_id);
    writer.length(group.entries_read.unwrap_or(UNKNOWN));
    writer.length(group.pending().len() as u64);
    for (id, delivery) in group.pending() {
        writer.out.extend(raw_id(*id));
        writer.out.extend(delivery.delivered_ms.to_le_bytes());
        writer.length(delivery.count);
    }
    writer.length(group.consumers().len() as u64);
    for (name, consumer) in group.consumers() {
        writer.string(name);
        writer.out.extend(consumer.seen_ms.to_le_bytes());
        if writer.server.has(Change::ConsumersAreActive) {
            writer.out.extend(consumer.active_ms.to_le_bytes());
        }
        let pending: Vec<EntryId> = group.pending_of(name, EntryId::MIN).map(|(id, _)| id).collect();
        writer.length(pending.len() as u64);
        pending.into_iter().for_each(|id| writer.out.extend(raw_id(id)));
    }
}

fn read_id(reader: &mut RdbReader<'_>) -> Result<EntryId, RdbError> {
    Ok(EntryId { ms: reader.length()?, seq: reader.length()? })
}

fn read_raw_id(reader: &mut RdbReader<'_>) -> Result<EntryId, RdbError> {
    let ms = u64::from_be_bytes(reader.array()?);
    let seq = u64::from_be_bytes(reader.array()?);
    Ok(EntryId { ms, seq })
}

pub(super) fn read(reader: &mut RdbReader<'_>, kind: u8) -> Result<StreamValue, RdbError> {
    let mut stream = StreamValue::default();
    for _ in 0..reader.length()? {
        let id: Option<[u8; 16]> = reader.string()?.as_ref().try_into().ok();
        let id = id.map(u128::from_be_bytes).ok_or_else(|| reader.fault(RdbFault::Inside))?;
        let id = EntryId { ms: (id >> 64) as u64, seq: id as u64 };
        let node = StreamNode::from_elements(id, &read_packed(reader, listpack::elements)?);
        let added = node.and_then(|node| stream.add_node(id, node));
        added.ok_or_else(|| reader.fault(RdbFault::Inside))?;
    }
    let length = reader.length()?;
    let last_id = read_id(reader)?;
    if length != stream.len() as u64 {
        return Err(reader.fault(RdbFault::Inside));
    }
    if kind == opcode::STREAM {
        // Servers before 7.0 did not count what was deleted.
        stream.set_ids(last_id, Some(length), None);
    } else {
        let _first = read_id(reader)?;
        let max_deleted_id = read_id(reader)?;
        stream.set_ids(last_id, Some(reader.length()?), Some(max_deleted_id));
    }
    for _ in 0..reader.length()? {
        read_group(reader, kind, &mut stream)?;
    }
    if kind >= opcode::STREAM_4 {
        stream.producers = read_producers(reader)?;
    }
    Ok(stream)
}

fn read_group(reader: &mut RdbReader<'_>, kind: u8, stream: &mut StreamValue) -> Result<(), RdbError> {
    let name = reader.string()?;
    let last_id = read_id(reader)?;
    let entries_read = match kind {
        opcode::STREAM => stream.entries_added_up_to(last_id, rcsim_protocol::version::BASELINE),
        _ => Some(reader.length()?).filter(|read| *read != UNKNOWN),
    };
    if !stream.create_group(&name, last_id, entries_read) {
        return Err(reader.fault(RdbFault::Inside));
    }
    let mut pending = Vec::new();
    for _ in 0..reader.length()? {
        let id = read_raw_id(reader)?;
        let delivered_ms = i64::from_le_bytes(reader.array()?);
        pending.push((id, delivered_ms, reader.length()?));
    }
    for _ in 0..reader.length()? {
        let consumer = reader.string()?;
        let seen_ms = i64::from_le_bytes(reader.array()?);
        let active_ms = if kind >= opcode::STREAM_3 { i64::from_le_bytes(reader.array()?) } else { seen_ms };
        stream.restore_consumer(&name, &consumer, StreamConsumer { seen_ms, active_ms });
        for _ in 0..reader.length()? {
            let id = read_raw_id(reader)?;
            let place = pending.binary_search_by_key(&id, |(id, ..)| *id);
            let (_, delivered_ms, count) = pending[place.map_err(|_| reader.fault(RdbFault::Inside))?];
            stream.deliver(&name, id, PendingEntry::new(consumer.clone(), delivered_ms, count));
        }
    }
    if kind >= opcode::STREAM_5 { expect_empty_list(reader, kind) } else { Ok(()) }
}

/// Reads the length of the list of released entries (XNACK of Redis 8.8), which is not modelled.
fn expect_empty_list(reader: &mut RdbReader<'_>, kind: u8) -> Result<(), RdbError> {
    match reader.length()? {
        0 => Ok(()),
        _ => Err(reader.fault(RdbFault::UnmodelledType(kind))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::NodeLimits;

    #[test]
    fn earlier_saves_change_neither_a_later_one_nor_a_snapshot() {
        let saves = |stream: &StreamValue| {
            [false, true].map(|compresses| {
                let mut writer = RdbWriter::new(Version::ALL[0].0, compresses);
                write(&mut writer, stream);
                writer.out
            })
        };
        let edit = |stream: &mut StreamValue, step: u64| {
            let fields = vec![b"n"[..].into(), [b'x'; 40][..].into()];
            match step {
                4 => assert!(stream.delete(EntryId { ms: 1, seq: 0 })),
                ms => stream.append(EntryId { ms, seq: 0 }, fields, NodeLimits { entries: 2, bytes: 0 }),
            }
        };
        let mut often_saved = StreamValue::default();
        let mut never_saved = StreamValue::default();
        for step in 1..=5 {
            let before = saves(&often_saved);
            let snapshot = often_saved.clone();
            edit(&mut often_saved, step);
            edit(&mut never_saved, step);
            assert_eq!(saves(&snapshot), before);
        }
        let [plain, compressed] = saves(&never_saved);
        assert!(compressed.len() < plain.len());
        assert_eq!(saves(&often_saved), [plain, compressed]);
    }
}
