//! Stores a snapshot that was received from the master as this node's own RDB file.
//!
//! Rules: RP-21, RB-2, CF-40. The file is renamed when it is complete and durable, and is loaded after that, so a
//! process that dies while loading restarts from it. The old data stay until the file is fully written. The bytes are
//! produced here, and have the same size as the master's unless the two compress differently.

use std::sync::Arc;

use rcsim_observe::reason::ReplicationDown;

use super::Snapshot;
use crate::context::Context;
use crate::data::disk::{DiskFailure, DiskJob};
use crate::data::persistence::FSYNC_OF_SAVING;
use crate::data::{Data, DataHost};

/// The temporary file for a snapshot that is received from the master.
const TEMPORARY: &str = "temp-sync.rdb";

impl Data {
    /// Loads the received snapshot once it is stored. If storing failed, the sync starts again; the old data are lost
    /// if the failure came at the fsync or later.
    pub(crate) fn handle_received_rdb_saved(
        &mut self,
        result: Result<(), DiskFailure>,
        host: &mut dyn DataHost,
        cx: &mut Context<'_>,
    ) {
        let Some(incoming) = &mut self.replication.incoming else { return };
        let Some(snapshot) = incoming.written.take() else { return };
        match result {
            Ok(()) => self.load_snapshot(&snapshot, host, cx),
            Err(failure) => {
                if failure.step >= FSYNC_OF_SAVING {
                    self.begin_loading(&snapshot, host, cx);
                }
                self.unlink_file(TEMPORARY, cx);
                self.remove_sync_rdb_if_configured(cx);
                self.close_master_link(ReplicationDown::NotKept, cx);
            }
        }
    }

    /// Writes the fully received snapshot over the RDB file, while the process blocks.
    pub(super) fn save_received_rdb(&mut self, snapshot: &Arc<Snapshot>, cx: &mut Context<'_>) {
        let Some(incoming) = &mut self.replication.incoming else { return };
        incoming.written = Some(Arc::clone(snapshot));
        let bytes = self.serialise_keyspace_as_rdb(
            &snapshot.keyspace,
            &snapshot.imports,
            Some(snapshot.position()),
            false,
            cx.clock,
        );
        let steps = self.rdb_save_steps(TEMPORARY, bytes);
        self.send_blocking_disk_request(DiskJob::ReceivedSnapshot, steps, cx);
    }

    /// Removes the RDB file of a full sync, if `rdb-del-sync-files` is on and persistence is off (CF-40).
    pub(super) fn remove_sync_rdb_if_configured(&mut self, cx: &mut Context<'_>) {
        let settings = &self.settings;
        let keeps_nothing = settings.save.is_empty() && !settings.appendonly;
        if settings.rdb_del_sync_files && keeps_nothing {
            let file = settings.dbfilename.clone();
            self.unlink_file(&file, cx);
        }
    }

    /// Applies `rdb-del-sync-files` on a master, as soon as no replica needs the file (CF-40).
    pub(super) fn remove_sync_rdb_when_unused(&mut self, cx: &mut Context<'_>) {
        let is_needed = self.replication.replicas.values().any(super::AttachedReplica::waits_for_snapshot);
        if !is_needed && std::mem::take(&mut self.replication.made_file) {
            self.remove_sync_rdb_if_configured(cx);
        }
    }
}
