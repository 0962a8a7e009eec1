//! The data half of the node's view. The methods have the meanings of those of `NodeView`.

use std::sync::Arc;

use rcsim_formats::value::{KeyEntry, digest};
use rcsim_observe::impact::{DownCause, Refusals};
use rcsim_observe::{BlindSpot, DataDigest, DataPoint, EventKind, Fact, StoredValue};
use rcsim_process_api::{BinaryProcess, Query};
use rcsim_protocol::{Offset, ReplicationId, Slot, key_slot};

use super::info::{Info, RemovalCounts};
use super::{DataInspector, Expiries};

impl DataInspector {
    pub(crate) fn is_loading(&self, process: &dyn BinaryProcess) -> bool {
        // Outside of a full sync, only a command such as DEBUG RELOAD loads, and it blocks the event loop.
        let may_load = self.master_link.is_in_full_sync() || !self.is_polling;
        self.startup.is_some() || (may_load && self.state.is_loading(process))
    }

    pub(crate) fn offset(&self, process: &dyn BinaryProcess) -> Offset {
        let info = self.startup.is_none().then(|| self.state.replication(process)).flatten();
        info.map_or(Offset::ZERO, |info| info.offset)
    }

    pub(crate) fn announced_offset(&self, process: &dyn BinaryProcess) -> Offset {
        let info = self.startup.is_none().then(|| self.state.replication(process)).flatten();
        info.map_or(Offset::ZERO, |info| info.announced_offset)
    }

    /// `None` inside an iteration of the event loop, where a write may be applied but not yet propagated.
    pub(crate) fn data(&self, process: &dyn BinaryProcess) -> Option<DataPoint> {
        self.is_polling.then(|| self.data_point(process)).flatten()
    }

    /// Unlike [`Self::data`], this takes no snapshot.
    pub(crate) fn replication_id(&self, process: &dyn BinaryProcess) -> Option<ReplicationId> {
        let info = self.startup.is_none().then(|| self.state.replication(process)).flatten();
        info.map(|info| info.id)
    }

    pub(super) fn data_point(&self, process: &dyn BinaryProcess) -> Option<DataPoint> {
        // A command that loads data polls for events meanwhile, as if an iteration had ended.
        if self.may_diverge || self.startup.is_some() || self.state.is_loading(process) {
            return None;
        }
        let info = self.state.replication(process).filter(|info| info.has_backlog && !info.is_syncing)?;
        // With two channels, Valkey loads the snapshot before it takes over its ID and offset, and INFO shows no sync.
        if self.master_link.is_in_full_sync() && info.master.is_some() && !info.is_link_up {
            return None;
        }
        // A slow script polls too, and its writes are propagated only at its end.
        if process.query(Query::ScriptRuns).is_some_and(|answer| answer.starts_with(b"1")) {
            return None;
        }
        // DV-130: until the pause ends, the server has keys that its snapshots do not show.
        if self.state.snapshots.is_trim_deferred && self.state.are_writes_paused(process) {
            return None;
        }
        Some(DataPoint {
            stream: info.id,
            offset: info.offset,
            data: DataDigest(self.state.keys(process)?.digest),
        })
    }

    pub(crate) fn replication_up(&self, _process: &dyn BinaryProcess) -> bool {
        self.master_link.is_up()
    }

    /// Whether the server counts fewer good replicas than this; `None` if INFO cannot be read.
    pub(crate) fn has_fewer_good_replicas(&self, needed: i64, process: &dyn BinaryProcess) -> Option<bool> {
        let info = self.startup.is_none().then(|| self.state.replication(process))??;
        Some(info.good_replicas.is_some_and(|good| good < needed))
    }

    pub(crate) fn has_expired_keys(process: &dyn BinaryProcess) -> bool {
        RemovalCounts::query(process).is_some_and(|counts| counts.expired_keys + counts.expired_fields > 0)
    }

    pub(crate) fn master_heard_ms(&self) -> Option<i64> {
        self.master_link.heard_ms
    }

    pub(crate) fn snapshot_began_ms(&self) -> Option<i64> {
        self.saving.snapshot_began_ms
    }

    pub(crate) fn has_saving_child(&self, process: &dyn BinaryProcess) -> bool {
        let fields = ["rdb_bgsave_in_progress", "aof_rewrite_in_progress"];
        let info = self.startup.is_none().then(|| Info::query(process, "persistence", &fields)).flatten();
        info.is_some_and(|info| fields.iter().any(|field| info.text(field) == Some("1")))
    }

    pub(crate) fn has_saved_over_sync_file(&self) -> bool {
        self.saving.has_saved_over_sync_file
    }

    pub(crate) fn has_deferred_trim(&self) -> bool {
        self.state.snapshots.is_trim_deferred
    }

    pub(crate) fn is_in_full_sync(&self) -> bool {
        self.master_link.is_in_full_sync()
    }

    pub(crate) fn master_refusal(&self) -> Option<&str> {
        self.master_link.refusals.iter().find_map(Option::as_deref)
    }

    pub(crate) fn slot_digests(&self, process: &dyn BinaryProcess) -> Option<Vec<(Slot, DataDigest)>> {
        let digests = &self.state.keys(process)?.slot_digests;
        Some(digests.iter().map(|(slot, digest)| (*slot, DataDigest(*digest))).collect())
    }

    pub(crate) fn key_digests(
        &self,
        process: &dyn BinaryProcess,
        slot: Slot,
    ) -> Option<Vec<(Vec<u8>, DataDigest)>> {
        let of_slot = self.state.keys(process)?.entries.iter().filter(|(key, _)| key_slot(key) == slot);
        let of_key =
            |key, entry: &KeyEntry| digest::of_key(digest::of_bytes(key), entry, entry.value.digest());
        Some(of_slot.map(|(key, entry)| (key.to_vec(), DataDigest(of_key(key, entry)))).collect())
    }

    pub(crate) fn slots_with_keys(&self, process: &dyn BinaryProcess) -> Vec<Slot> {
        self.key_counts(process, Slot::FIRST, Slot::LAST).into_iter().map(|(slot, _)| slot).collect()
    }

    pub(crate) fn key_count(&self, process: &dyn BinaryProcess, slot: Slot) -> usize {
        self.key_counts(process, slot, slot).first().map_or(0, |(_, count)| *count)
    }

    /// A server that loads its files has no keys yet, like the model.
    fn key_counts(&self, process: &dyn BinaryProcess, first: Slot, last: Slot) -> Vec<(Slot, usize)> {
        let counts = self.startup.is_none().then(|| self.state.key_counts(process, first, last));
        counts.flatten().unwrap_or_default()
    }

    pub(crate) fn are_writes_paused(&self, process: &dyn BinaryProcess) -> bool {
        self.startup.is_some() || self.state.are_writes_paused(process)
    }

    /// What the server would refuse if the cluster were up.
    pub(crate) fn refusals(&self) -> Refusals {
        let loading = Some(DownCause::Loading);
        if self.startup.is_some() {
            Refusals { read: loading, write: loading }
        } else {
            self.refusals.latest()
        }
    }

    pub(crate) fn can_read_keys(&self, process: &dyn BinaryProcess) -> bool {
        self.startup.is_some() || self.state.keys(process).is_some()
    }

    pub(crate) fn stored_value(&self, process: &dyn BinaryProcess, key: &[u8]) -> Option<StoredValue> {
        let keys = self.startup.is_none().then(|| self.state.keys(process))??;
        keys.entries.get(key).map(|entry| StoredValue::from(&entry.value))
    }

    pub(crate) fn expiries(&self, process: &dyn BinaryProcess) -> Result<Arc<Expiries>, &'static str> {
        // A server that loads its data executes no write.
        if self.is_loading(process) { Ok(Arc::default()) } else { self.state.snapshots.expiries(process) }
    }

    /// The events and facts that have been missed so far.
    pub(crate) fn blind_spots(&self) -> impl Iterator<Item = BlindSpot> {
        let keys = &self.keys;
        let has_missed_write = self.clients.has_missed_write() || keys.writes.has_missed_write();
        let has_missed_job = keys.slot_migrations.has_missed_job();
        let unknown_wording = "the server logs its slot migrations in unknown words";
        let events = [
            (self.has_missed_load, EventKind::DataLoaded, "rcsim cannot read INFO inside this server"),
            (
                has_missed_write,
                EventKind::KeysChanged,
                "the result of a write by an operator or a program is unknown",
            ),
            (
                keys.evictions.has_missed_eviction(),
                EventKind::KeyEvicted,
                "rcsim could not tell which keys were evicted",
            ),
            (
                self.has_lost_warnings,
                EventKind::ReplicationError,
                "CONFIG SET has switched off the server's log",
            ),
            (has_missed_job, EventKind::SlotMigration, unknown_wording),
            (has_missed_job, EventKind::SlotMigrationFailed, unknown_wording),
        ];
        let missed = events.into_iter().filter(|(is_missed, ..)| *is_missed);
        let own_evictions =
            BlindSpot::fact(Fact::DataDigest, "a replica that obeys maxmemory may differ from its master");
        let facts = self.state.blind_spots().chain(self.may_diverge.then_some(own_evictions));
        let refusals =
            BlindSpot::fact(Fact::Refusals, "rcsim cannot see whether this server refuses requests");
        let facts = facts.chain(self.refusals.has_gap().then_some(refusals));
        missed.map(|(_, kind, cause)| BlindSpot::event(kind, cause)).chain(facts)
    }
}
