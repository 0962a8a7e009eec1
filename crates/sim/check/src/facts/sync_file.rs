//! Whether `rdb-del-sync-files` lets a master delete its snapshot (CF-40). No event shows the deletion itself.

use rcsim_observe::{Event, NodeView};
use rcsim_protocol::Settings;

/// The RDB file of one process, as far as full syncs concern it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SyncFile {
    /// The setting is on, and persistence is off.
    is_unwanted: bool,
    /// `repl-diskless-sync` is on, so a full sync neither saves nor deletes a file.
    is_diskless: bool,
    /// A full sync from the disk has begun since the last snapshot.
    is_awaited: bool,
    /// The last snapshot was saved for a full sync or before the deletion of its file, or such a sync has begun since.
    is_for_sync: bool,
    may_be_deleted: bool,
}

impl SyncFile {
    /// Whether the last snapshot may be gone. This ends with a snapshot that no full sync has asked for, and that
    /// comes after the deletion.
    pub(crate) fn may_be_deleted(self) -> bool {
        self.may_be_deleted
    }

    pub(crate) fn read_settings(&mut self, settings: &Settings) {
        self.is_unwanted = settings.rdb_del_sync_files && settings.save.is_empty() && !settings.appendonly;
        self.is_diskless = settings.repl_diskless_sync;
        self.may_be_deleted |= self.is_unwanted && self.is_for_sync;
    }

    /// `node` is the process after the event, if it still exists.
    pub(crate) fn note(&mut self, event: &Event, node: Option<&dyn NodeView>) {
        match event {
            Event::FullResync { .. } if !self.is_diskless => {
                (self.is_awaited, self.is_for_sync) = (true, true)
            }
            Event::RdbSaved { .. } => {
                // The server deletes the file by its name, whoever has written it last.
                let is_in_its_place =
                    self.is_for_sync && node.is_some_and(NodeView::has_saved_over_sync_file);
                self.is_for_sync = std::mem::take(&mut self.is_awaited) || is_in_its_place;
                self.may_be_deleted = false;
            }
            _ => (),
        }
        self.may_be_deleted |= self.is_unwanted && self.is_for_sync;
    }
}
