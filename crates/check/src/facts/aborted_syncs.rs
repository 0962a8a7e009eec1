//! Tells whether a failed full sync has left a replica without data.

use rcsim_observe::reason::ReplicationDown;
use rcsim_observe::{Event, Record, WorldView};
use rcsim_protocol::Change;
use rcsim_protocol::settings::DisklessLoad;

/// Whether this record ends a full sync for which the replica had already deleted its data (RP-21, DV-117).
pub(crate) fn has_flushed_data(record: &Record, world: &dyn WorldView) -> bool {
    let Event::SyncAborted { why, received: 1.. } = record.event else { return false };
    record.place.and_then(|place| world.node(place)).is_some_and(|node| {
        match (node.settings().repl_diskless_load, why) {
            (DisklessLoad::SwapDb, _) => false,
            (_, ReplicationDown::Unreadable) => !node.version().has(Change::UnreadableRdbKeepsData),
            (mode, _) => matches!(mode, DisklessLoad::FlushDb | DisklessLoad::FlushBeforeLoad),
        }
    })
}
