//! Converts a value to the plain form in which the checkers compare memory and disk contents.

use rcsim_observe::{StoredEntryId, StoredGroup, StoredStream, StoredValue};
use rcsim_protocol::Gather;

use super::{EntryId, StreamValue, Value};
use crate::numbers::float_text;

impl From<&Value> for StoredValue {
    fn from(value: &Value) -> StoredValue {
        match value {
            Value::String(bytes) => StoredValue::Text(bytes.to_vec()),
            Value::List(items) => StoredValue::List(items.iter().map(|item| item.to_vec()).collect()),
            Value::Set(members) => StoredValue::Set(members.iter().map(|member| member.to_vec()).collect()),
            Value::Hash(fields) => StoredValue::Hash(
                fields.iter().map(|(field, value)| (field.to_vec(), value.to_vec())).collect(),
            ),
            Value::SortedSet(members) => {
                let text = |score| float_text(score, rcsim_protocol::version::BASELINE).into_bytes();
                StoredValue::SortedSet(
                    members.iter().map(|(member, score)| (member.to_vec(), text(score))).collect(),
                )
            }
            Value::Stream(stream) => StoredValue::Stream(stored_stream(stream)),
        }
    }
}

fn stored_stream(stream: &StreamValue) -> StoredStream {
    let id = |id: EntryId| -> StoredEntryId { (id.ms, id.seq) };
    let entries = stream.range(EntryId::MIN, EntryId::MAX);
    let groups = stream.groups().iter().map(|(name, group)| {
        let pending = group.pending().keys().map(|entry| id(*entry)).gather();
        (name.to_vec(), StoredGroup { last_id: id(group.last_id), pending })
    });
    StoredStream {
        entries: entries
            .map(|entry| (id(entry.id), entry.fields.iter().map(|part| part.to_vec()).collect()))
            .collect(),
        groups: groups.gather(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::value::{Bytes, NodeLimits, PendingEntry};

    #[test]
    fn a_stream_is_told_with_what_its_groups_have_processed() {
        let mut stream = StreamValue::default();
        let limits = NodeLimits { entries: 100, bytes: 4096 };
        let bytes = |text: &str| Bytes::from(text.as_bytes());
        let ids = [1, 2, 3].map(|ms| EntryId { ms, seq: 0 });
        for id in ids {
            stream.append(id, vec![bytes("n"), bytes("7")], limits);
        }
        stream.create_group(b"g", EntryId::MIN, None);
        stream.create_consumer(b"g", b"c", 0);
        for id in &ids[..2] {
            stream.advance_group(b"g", *id, rcsim_protocol::Version::Redis70);
            stream.deliver(b"g", *id, PendingEntry::new(bytes("c"), 0, 1));
        }
        stream.acknowledge(b"g", ids[0]);
        let StoredValue::Stream(stored) = StoredValue::from(&Value::from(stream)) else { panic!("a stream") };
        let group = &stored.groups[&b"g"[..]];
        let processed: Vec<bool> = stored.entries.iter().map(|(id, _)| group.has_processed(*id)).collect();
        assert_eq!(processed, [true, false, false]);
        assert_eq!(stored.entries[0].1, [b"n".to_vec(), b"7".to_vec()]);
    }
}
