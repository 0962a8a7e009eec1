//! The replication ID and offset that an RDB file stores, and their use after a restart.
//!
//! Rules: RB-4. A replica that restarts from an RDB file can resync partially from that offset. A master that does so
//! takes a new replication ID and keeps the old ID as its previous one, so that its replicas can resync partially.

use rcsim_protocol::Command;

use super::Backlog;
use crate::context::Clock;
use crate::data::Data;
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::data::rdb::StreamPosition;

impl Data {
    /// The replication ID and offset to store in an RDB file now. `None` for a master without a backlog, and for a
    /// replica that has never synced.
    pub(in crate::data) fn replication_position(&self) -> Option<StreamPosition> {
        let replication = &self.replication;
        let is_known = if self.is_replicating() {
            replication.link.is_up() || replication.cached.is_some()
        } else {
            replication.backlog.is_some()
        };
        is_known.then_some(StreamPosition {
            id: replication.id,
            offset: replication.offset,
            database: replication.database,
        })
    }

    /// Restores the replication position from a loaded RDB file. A master also propagates a DEL for each `expired` key
    /// that the load skipped.
    pub(in crate::data) fn restore_replication_position(
        &mut self,
        position: StreamPosition,
        expired: Vec<(DatabaseId, Bytes)>,
        is_master: bool,
        clock: Clock,
    ) {
        let now_s = clock.cached_s();
        let replication = &mut self.replication;
        (replication.offset, replication.database) = (position.offset, position.database);
        if !is_master {
            replication.id = position.id;
            return;
        }
        replication.previous = Some((position.id, position.offset.plus(1)));
        replication.backlog = Some(Backlog::starting_at(position.offset));
        replication.no_replicas_since_s = now_s;
        for (database, key) in expired {
            self.append_to_stream_with_select(Command::new([&b"DEL"[..], &key]), database);
        }
    }
}
