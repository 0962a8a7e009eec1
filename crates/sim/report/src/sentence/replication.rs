//! Sentences for replication between masters and replicas.

use rcsim_observe::{Event, Names};
use rcsim_protocol::NodeIx;
use rcsim_protocol::phrases::counted;

use super::{Interest, Sentence, Symbol, WhyKind, say};
use crate::reason_text;

pub(super) fn replication(event: &Event, names: &Names) -> Sentence {
    use Interest::{Detail, Story, Trace};
    use Symbol::{Down, Rest, Up};
    let n = |node: &NodeIx| names.node(*node);
    match event {
        Event::ReplicationUp { master, full, offset } => {
            let why = match full {
                true => format!("full sync finished at offset {offset}"),
                false => format!("partial resync from offset {offset}"),
            };
            say(Up, Story, "replicates", format!("from {}", n(master)), why)
        }
        Event::ReplicationDown { why } => {
            say(Down, Story, "loses", "its replication link", reason_text::replication_down(*why))
        }
        Event::FullResync { offset } => {
            say(Rest, Detail, "sends", "a full sync to a replica", format!("at offset {offset}"))
                .giving(WhyKind::Circumstance)
        }
        Event::PartialResync { offset } => {
            say(Rest, Detail, "accepts", "a partial resync from a replica", format!("at offset {offset}"))
                .giving(WhyKind::Circumstance)
        }
        Event::ReplicaDropped { why, offset } => {
            let why = reason_text::replica_dropped(*why);
            say(Down, Story, "closes", "the connection of a replica", format!("{why}, at offset {offset}"))
        }
        Event::SyncAborted { why, received } => {
            let why = reason_text::replication_down(*why);
            say(Down, Story, "aborts", "a full sync", format!("{why}, after {received} bytes"))
        }
        Event::StreamMark { stream, offset, data } => {
            let why = format!("at offset {offset} of replication ID {stream}");
            say(Rest, Trace, "has", format!("data with the checksum {data}"), why)
                .giving(WhyKind::Circumstance)
        }
        Event::KeysDropped { keys } => {
            let why = "a master keeps no keys of slots that it does not own";
            say(Down, Story, "deletes", counted(*keys as usize, "key"), why)
        }
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}
