//! The data part of a node: its keys, their persistence, and their replication.
//!
//! | file | what is in it |
//! |---|---|
//! | `keyspace`, `eviction` | the keys and their values; eviction under `maxmemory` |
//! | `import_mode` | the suspension of expiry and eviction while a tool fills a Valkey master |
//! | `bulk` | data of real size, which are only counted |
//! | `databases` | the selected database |
//! | `commands` | the commands on keys |
//! | `execution`, `expiry` | runs those commands and propagates their writes; active expiry |
//! | `replication` | the replication stream, the link to the master, and the attached replicas |
//! | `persistence`, `disk` | the AOF and RDB snapshots; disk requests |
//! | `key_events` | the events behind keyspace notifications and invalidations |
//! | `limits` | the size limits of compact encodings |
//! | `room` | refuses commands for which the machine of a served cluster has no memory |
//! | `migration` | MIGRATE |
//! | `slot_channel`, `slot_export`, `slot_import` | the connection and the keys of an atomic slot migration |
//! | `chance` | random choices of commands |
//! | `counts` | statistics for INFO |
//!
//! Other folders change this state only through the `pub(crate)` methods of [`Data`]. It reaches the parts above it
//! only through [`DataHost`] and [`ReplicaHost`].

pub(crate) mod bulk;
mod chance;
pub(crate) mod commands;
mod counts;
pub(crate) mod databases;
pub mod disk;
mod eviction;
pub(crate) mod execution;
mod expiry;
mod import_mode;
pub(crate) mod key_events;
pub mod keyspace;
mod limits;
pub(crate) mod migration;
pub(crate) mod persistence;
pub mod replication;
pub(crate) mod room;
pub(crate) mod slot_channel;
pub(crate) mod slot_export;
mod slot_import;

use std::sync::Arc;

use rcsim_formats::listpack;
pub(crate) use rcsim_formats::rdb::{self, SlotImport};
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{Behaviour, Command, NodeId, NodeIx, Registry, ReplicationId, Rule, Settings};

use crate::context::Context;
use crate::data::keyspace::{Bytes, DatabaseId};
use crate::input::ConnectionId;
use counts::DataCounts;
use eviction::Eviction;
use execution::Execution;
use import_mode::ImportMode;
use key_events::KeyNotice;
use keyspace::Keyspace;
use migration::Migration;
use persistence::Persistence;
use replication::Replication;
use slot_export::Exports;
use slot_import::Imports;

/// The calls that `Data` makes to the clients' side of the node.
///
/// Closing a client changes the data too (its watched keys, its replica entry), so each call hands `data` back.
pub(crate) trait DataHost {
    /// Closes a client connection and frees its state.
    fn drop_client(&mut self, connection: ConnectionId, data: &mut Data, cx: &mut Context<'_>);
    /// Disconnects or redirects the blocked clients, because this node gets a new master (RD-19, DV-110).
    fn disconnect_blocked_clients(&mut self, data: &mut Data, cx: &mut Context<'_>);
    /// This node's migrating and importing slots, encoded for a full sync (DV-104).
    fn encode_open_slots(&self, registry: &Registry) -> String;
}

/// The further calls that `Data` makes while it handles input from its master.
pub(crate) trait ReplicaHost: DataHost {
    /// This node's ID and client port, which it announces in the replication handshake.
    fn id_and_port(&self, registry: &Registry) -> (NodeId, u16);
    /// This node's master in the cluster's node table, if it has one.
    fn master(&self) -> Option<NodeIx>;
    /// Counts a replicated command in the command statistics of INFO.
    fn count_command(&mut self, command: &Command, cx: &mut Context<'_>);
    /// Runs a CLUSTER command that the master has replicated (DV-23, DV-50, DV-58).
    fn apply_cluster_command(&mut self, command: &Command, data: &mut Data, cx: &mut Context<'_>);
    /// Opens the slots that the master's snapshot lists as migrating or importing (DV-104).
    fn restore_open_slots(&mut self, encoded: &str, cx: &mut Context<'_>);
    /// Tracks the slot imports that the master's snapshot lists, and no others (DV-59).
    fn track_loaded_imports(&mut self, data: &Data, cx: &mut Context<'_>);
    /// Ends the process, where a real server would crash.
    fn exit(&mut self, why: ExitCause, cx: &mut Context<'_>);
    /// Whether the process has ended.
    fn has_exited(&self) -> bool;
}

/// A node's keys, with their persistence and replication.
#[derive(Clone, Debug)]
pub(crate) struct Data {
    settings: Arc<Settings>,
    /// The server version, and the safeguards that are switched off.
    behaviour: Behaviour,
    keyspace: Keyspace,
    execution: Execution,
    eviction: Eviction,
    import_mode: ImportMode,
    replication: Replication,
    persistence: Persistence,
    migration: Migration,
    counts: DataCounts,
    /// The running exports of atomic slot migrations.
    exports: Exports,
    imports: Imports,
    /// Key events for keyspace notifications and client tracking.
    notices: Vec<KeyNotice>,
    /// At least one client has tracking on, and needs invalidations.
    is_cached_by_clients: bool,
    /// All keys were flushed during an atomic slot migration.
    was_flushed: bool,
    /// Clients are paused; meanwhile no key expires or is evicted (MF-9, EV-1).
    is_paused: bool,
    /// Active expiry is off: expired keys stay until they are accessed (CM-37).
    only_expires_on_access: bool,
    /// Differs from process to process. Only scan cursors depend on it.
    hash_seed: u64,
}

impl Data {
    /// The empty data of a process that has just started, with `stream` as its replication ID.
    pub(crate) fn new(
        settings: Arc<Settings>,
        behaviour: Behaviour,
        now_s: i64,
        stream: ReplicationId,
        hash_seed: u64,
    ) -> Data {
        let mut keyspace = Keyspace::default();
        keyspace.set_journal_enabled(settings.notify_keyspace_events.is_any());
        Data {
            import_mode: ImportMode::new(&settings, behaviour.version),
            settings,
            behaviour,
            keyspace,
            execution: Execution::default(),
            eviction: Eviction::default(),
            replication: Replication::new(stream),
            persistence: Persistence::starting_at(now_s),
            migration: Migration::default(),
            counts: DataCounts::default(),
            exports: Exports::new(),
            imports: Imports::new(Vec::new()),
            notices: Vec::new(),
            is_cached_by_clients: false,
            was_flushed: false,
            is_paused: false,
            only_expires_on_access: false,
            hash_seed,
        }
    }

    /// Read access to the keys and their values.
    pub(crate) fn keyspace(&self) -> &Keyspace {
        &self.keyspace
    }

    /// Read access to the replication state.
    pub(crate) fn replication(&self) -> &Replication {
        &self.replication
    }

    /// Read access to the state of the AOF and the RDB snapshots.
    pub(crate) fn persistence(&self) -> &Persistence {
        &self.persistence
    }

    /// Adds a watcher to a key of the selected database; returns the key's change count so far.
    pub(crate) fn watch(&mut self, key: &Bytes) -> u64 {
        self.keyspace.watch(key)
    }

    /// Removes one watcher from a key.
    pub(crate) fn unwatch(&mut self, database: DatabaseId, key: &[u8]) {
        self.keyspace.unwatch(database, key);
    }

    /// The number of changes since the process started, as Redis counts them for save points (RB-1).
    pub(crate) fn changes(&self) -> u64 {
        self.execution.dirty
    }

    /// The state of MIGRATE, which may be blocking the process (MG-1).
    pub(crate) fn migration(&self) -> &Migration {
        &self.migration
    }

    /// Returns whether all keys were flushed during a slot migration, and clears that flag.
    pub(crate) fn take_flush_during_slot_migration(&mut self) -> bool {
        std::mem::take(&mut self.was_flushed)
    }

    /// The statistics for INFO.
    pub(crate) fn counts(&self) -> &DataCounts {
        &self.counts
    }

    /// Resets the statistics (CONFIG RESETSTAT).
    pub(crate) fn reset_counts(&mut self) {
        self.counts = DataCounts::default();
    }

    /// Records whether clients are paused; meanwhile no key expires or is evicted (MF-9, EV-1).
    pub(crate) fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
    }

    /// Whether a client pause of any purpose holds writes back.
    pub(crate) fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// Whether the timer and the end of a turn have no work here until the next save point. The once-per-second tasks
    /// are not covered.
    pub(crate) fn is_idle(&self) -> bool {
        self.persistence_is_idle()
            && self.replication.is_idle()
            && !(self.is_loading() || self.migration.is_running() || self.is_paused || self.has_journal())
            && self.exports.is_empty()
            && self.keyspace.total_expiring() == 0
            && !self.keyspace.has_expiring_fields()
    }

    /// Reacts to CONFIG SET: starts or stops the AOF, and schedules eviction if `maxmemory` differs from `before`.
    pub(crate) fn apply_settings(&mut self, before: &Settings, cx: &mut Context<'_>) {
        match (before.appendonly, self.settings.appendonly) {
            // A base file would have only a part of the data, so the end of the load switches the AOF (DV-157).
            _ if self.is_loading() => {}
            (false, true) => self.start_aof(cx),
            (true, false) => self.stop_aof(cx),
            (true, true) | (false, false) => {}
        }
        if self.settings.maxmemory != before.maxmemory {
            self.eviction.is_due = true;
        }
    }

    /// Replaces the settings, after CONFIG SET.
    pub(crate) fn set_settings(&mut self, settings: &Arc<Settings>) {
        self.settings = Arc::clone(settings);
        self.import_mode.read_setting(settings, self.behaviour.version);
        self.refresh_key_event_recording();
    }

    /// Whether a safeguard is on; a run can switch it off to show its effect.
    #[inline]
    fn keeps(&self, rule: Rule) -> bool {
        self.behaviour.keeps(rule)
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self) -> usize {
        self.imports.assert_bookkeeping();
        let queued: usize = self.exports.values().map(|export| export.assert_bookkeeping()).sum();
        queued + self.keyspace.assert_bookkeeping() + self.replication.assert_bookkeeping()
    }

    /// Compares what is noted here about clients with the server's recount. `watches` has each key once per watcher.
    pub(crate) fn assert_client_counts(&self, watches: &[(DatabaseId, &Bytes)], tracking_clients: usize) {
        assert_eq!(self.is_cached_by_clients, tracking_clients > 0, "whether any client tracks keys");
        self.keyspace.assert_watchers(watches);
    }
}
