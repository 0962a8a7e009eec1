//! Read-only access to the state of the simulated world, for checkers and reports.
//!
//! The world implements these traits. They show the view of every node, and the true state of processes and the
//! network.

use std::net::IpAddr;

use rcsim_protocol::{
    AddressIx, Epoch, NodeFlags, NodeId, NodeIx, Offset, ReplicationId, RuleSet, Series, Settings, Slot,
    SlotSet, Version,
};

use crate::binaries::CrashReport;
use crate::blind_spot::BlindSpot;
use crate::data::{AofComparison, DataDigest, DataPoint, StoredData, StoredValue};
use crate::event::EventKind;
use crate::history::Operation;
use crate::key_write::{KeyState, SavedKey};
use crate::record::Place;

/// The state of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Process {
    /// It runs.
    Running,
    /// The process is stopped (SIGSTOP); its sockets stay open.
    Paused,
    /// There is no process.
    Down,
    /// The host has no power.
    Off,
}

/// What a fault does to a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DiskTrouble {
    /// Every fsync takes this much longer, in ns.
    Slow(u64),
    /// Writes or fsyncs wait or fail until the fault ends, and then succeed.
    Blocked,
    /// An fsync fails, and the kernel does not try its data again.
    FsyncFails,
    /// An fsync reports success without storing anything.
    Lies,
}

/// The whole world at one instant.
pub trait WorldView {
    /// Virtual time in nanoseconds since the start of the run.
    fn now_ns(&self) -> u64;
    /// How many places there are; they are numbered from 0.
    fn place_count(&self) -> u32;
    /// The place's name in the scenario, such as `e1`.
    fn place_name(&self, place: Place) -> String {
        place.to_string()
    }
    /// The names of all hosts, clients and terminals included, with their present addresses.
    fn host_addresses(&self) -> Vec<(IpAddr, String)> {
        Vec::new()
    }
    /// How many node ids there are so far; they are numbered from 0.
    fn node_count(&self) -> u32 {
        0
    }
    /// Whether real servers are members of the cluster, of which only their messages are known.
    fn has_real_members(&self) -> bool {
        false
    }
    /// Where the process of this node id lives or lived last; `None` for temporary ids.
    fn place_of(&self, node: NodeIx) -> Option<Place>;
    /// The id behind an interned node.
    fn id(&self, node: NodeIx) -> NodeId;
    /// The state of the process.
    fn process(&self, place: Place) -> Process;
    /// The end of the last period in which the process was blocked for at least one period of its timer, for example by a
    /// stalled disk; now, if it still is; 0 if it never was. Pauses do not count.
    fn stalled_until_ns(&self, place: Place) -> u64;
    /// The node, even if it is paused; `None` without a process.
    fn node(&self, place: Place) -> Option<&dyn NodeView>;
    /// The settings of the node. Those of a server binary that has ended remain until the next process boots: it executes
    /// a CONFIG SET after the timeline entry is over, and may die before any event shows the change.
    fn last_settings(&self, place: Place) -> Option<&Settings> {
        self.node(place).map(|node| node.settings())
    }
    /// The blind spots with which server binaries there have ended. A process may die before any event shows a new one.
    fn final_blind_spots(&self, _place: Place) -> &[BlindSpot] {
        &[]
    }
    /// The crash report of the last process that ended there; `None` unless that was a binary that crashed.
    fn crash_report(&self, _place: Place) -> Option<&CrashReport> {
        None
    }
    /// `lastVoteEpoch` as the durable nodes.conf there has it; `None` without a readable file.
    fn durable_last_vote_epoch(&self, place: Place) -> Option<Epoch>;
    /// The nodes.conf that a process would read there; `None` without such a file.
    fn stored_nodes_conf(&self, _place: Place) -> Option<&[u8]> {
        None
    }
    /// How often the disk there was emptied.
    fn disk_emptied(&self, place: Place) -> u32;
    /// When a fault last killed the forked child of a process there, in ns.
    fn child_killed_ns(&self, _place: Place) -> Option<u64> {
        None
    }
    /// How often a backup has replaced the snapshot there.
    fn backups_restored(&self, _place: Place) -> u32 {
        0
    }
    /// The faults that the disk there has now.
    fn disk_troubles(&self, _place: Place) -> Vec<DiskTrouble> {
        Vec::new()
    }
    /// Whether the shards have data of real size (the scenario key `data`), so that a full sync can take minutes.
    fn has_bulk(&self) -> bool {
        false
    }
    /// The end of the last fault of the disk there; now, if it still has one; 0 if it never had one.
    fn disk_troubled_until_ns(&self, place: Place) -> u64;
    /// The end of the last period in which the disk reported false fsyncs; now, if it still does; 0 if it never did.
    fn disk_lied_until_ns(&self, place: Place) -> u64;
    /// How far the wall clock there is ahead of the right time, in ns; below zero: behind.
    fn clock_error_ns(&self, place: Place) -> i64;
    /// The microseconds that the wall clock there gains in a second; negative if it loses time.
    fn clock_drift_ppm(&self, _place: Place) -> i32 {
        0
    }
    /// The virtual time, in ns, at which the wall clock there shows this Unix time, as fast as it runs now; below zero:
    /// before the run began.
    fn virtual_ns(&self, _place: Place, unix_ms: i64) -> i64 {
        unix_ms.saturating_mul(1_000_000)
    }
    /// Whether nodes.conf had changes that were not durable when the host there last lost its power; `false` if it never did.
    fn config_was_unsynced(&self, place: Place) -> bool;
    /// Whether the last power loss of the host there interrupted an fsync; `false` if it never lost its power.
    fn fsync_was_interrupted(&self, _place: Place) -> bool {
        false
    }
    /// The slots for which the clients get reads answered there now, as a report counts them. A master has none while it is
    /// paused, stalled or cut off, and while it refuses reads.
    fn served_slots(&self, _place: Place) -> SlotSet {
        SlotSet::empty()
    }
    /// Whether packets from one place reach the other now.
    fn reaches(&self, from: Place, to: Place) -> bool;
    /// Whether a partition, a cut or the loss of all packets blocks the path from one host to another, whether or not they
    /// have power. Hosts are numbered as in [`WorldView::host_addresses`].
    fn is_path_cut(&self, _from: u32, _to: u32) -> bool {
        false
    }
    /// Whether a fault has reset the connections from one host to another, and refuses new ones.
    fn is_path_rejected(&self, _from: u32, _to: u32) -> bool {
        false
    }
    /// Whether a fault on the path from one place to the other has dropped single messages, which TCP never does.
    fn has_dropped_messages(&self, from: Place, to: Place) -> bool {
        self.last_drop_ns(from, to).is_some()
    }
    /// When a fault last dropped a single message on that path, in ns.
    fn last_drop_ns(&self, _from: Place, _to: Place) -> Option<u64> {
        None
    }
    /// Whether this is the address of the host there now.
    fn has_address(&self, place: Place, address: AddressIx) -> bool;
    /// The value of a key, as the node there has it in memory.
    fn stored_value(&self, place: Place, key: &[u8]) -> Option<StoredValue>;
    /// The state of a key at a simulated node, even if it has expired; `None` if it is missing, and for a server binary.
    fn key_state(&self, _place: Place, _database: u32, _key: &[u8]) -> Option<KeyState> {
        None
    }
    /// The state of a key for which the simulated node there is blocked in MIGRATE.
    fn key_in_migrate(&self, _place: Place, _key: &[u8]) -> Option<KeyState> {
        None
    }
    /// The keys of the last simulated node that ended there by itself; none if it had changed any since its last snapshot.
    fn keys_at_exit(&self, _place: Place) -> &[SavedKey] {
        &[]
    }
    /// The Unix time in ms by which the node there judges TTLs.
    fn key_clock_ms(&self, _place: Place) -> i64 {
        0
    }
    /// The value of a key that holds a string, as the node there has it.
    fn value(&self, place: Place, key: &[u8]) -> Option<Vec<u8>> {
        if let Some(StoredValue::Text(text)) = self.stored_value(place, key) { Some(text) } else { None }
    }
    /// The elements of a key that holds a list, as the node there has it.
    fn elements(&self, place: Place, key: &[u8]) -> Option<Vec<Vec<u8>>> {
        if let Some(StoredValue::List(items)) = self.stored_value(place, key) { Some(items) } else { None }
    }
    /// Writes of the scenario's clients that are under way, with an unknown outcome.
    fn unfinished_operations(&self) -> Vec<Operation> {
        Vec::new()
    }
    /// The data that a new process would load from this disk; empty if that is impossible. This reads all files.
    fn stored_data(&self, place: Place) -> StoredData;
    /// Compares the memory of the simulated node there with its AOF. This reads all files. `None` without an AOF, while
    /// a write, a rewrite or a sync keeps the two apart, and for a server binary.
    fn compare_with_aof(&self, _place: Place) -> Option<AofComparison> {
        None
    }
    /// Whether [`WorldView::stored_data`] is known. A server binary may write files that rcsim cannot read.
    fn can_read_stored_data(&self, _place: Place) -> bool {
        true
    }
}

/// One node's state and beliefs.
pub trait NodeView {
    /// Its own id.
    fn me(&self) -> NodeIx;
    /// Its settings.
    fn settings(&self) -> &Settings;
    /// The version of its server.
    fn version(&self) -> Version {
        rcsim_protocol::version::BASELINE
    }
    /// The release series of its server. That of a server binary may lack changes of the closest version.
    fn series(&self) -> Series {
        self.version().into()
    }
    /// Whether it is a server binary. A binary's events are derived after each iteration of its event loop, and show only
    /// the net changes of that iteration.
    fn is_binary(&self) -> bool {
        false
    }
    /// Whether this process of a binary has deleted a key or a hash field because it had expired, by its own statistics.
    fn has_expired_keys(&self) -> bool {
        false
    }
    /// The events and facts that cannot be observed on this process. The list may grow while the process runs.
    fn blind_spots(&self) -> Vec<BlindSpot> {
        Vec::new()
    }
    /// Whether a field of an event of this kind is a guess, in the latest instant at which the process ran: for example,
    /// if either of two packets may have caused the event. Checkers base no finding on such an event.
    fn has_guessed(&self, _kind: EventKind) -> bool {
        false
    }
    /// The rules that it runs without, unlike a real server.
    fn missing_rules(&self) -> RuleSet {
        RuleSet::NONE
    }
    /// When its ban of a forgotten id ends, in Unix seconds by its own clock (GS-14, DV-3).
    fn ban_end_s(&self, _id: NodeId) -> Option<i64> {
        None
    }
    /// `currentEpoch`.
    fn current_epoch(&self) -> Epoch;
    /// Its own config epoch.
    fn config_epoch(&self) -> Epoch;
    /// `lastVoteEpoch`.
    fn last_vote_epoch(&self) -> Epoch;
    /// Whether it is loading its data set, so that its data is incomplete.
    fn is_loading(&self) -> bool {
        false
    }
    /// A time before which all writes are in its last saved snapshot, in Unix ms of its own clock; `None` before the
    /// first save.
    fn snapshot_began_ms(&self) -> Option<i64> {
        None
    }
    /// Whether a child process is saving a snapshot or rewriting the append-only file.
    fn has_saving_child(&self) -> bool {
        false
    }
    /// Whether it completed its last snapshot while the RDB file of a full sync was still to be deleted, so that
    /// `rdb-del-sync-files` hits that snapshot (rule CF-40).
    fn has_saved_over_sync_file(&self) -> bool {
        false
    }
    /// Whether a write pause defers the trim after an atomic slot migration (rule DV-130). Only a server binary does that.
    fn has_deferred_trim(&self) -> bool {
        false
    }
    /// Whether the cluster is up in its view.
    fn state_ok(&self) -> bool;
    /// The number of masters with slots, as last computed.
    fn cluster_size(&self) -> u32;
    /// Its replication offset: produced as a master, applied as a replica.
    fn offset(&self) -> Offset;
    /// The offset that it announces on the bus (WR-2). For a replica that has given up one stream and not received the
    /// next one, this is 0.
    fn announced_offset(&self) -> Offset {
        self.offset()
    }
    /// Its data, with their position in the replication stream; `None` if they do not belong to a single position.
    fn data(&self) -> Option<DataPoint>;
    /// The ID of the replication stream that its offset belongs to, if that is known.
    fn replication_id(&self) -> Option<ReplicationId> {
        self.data().map(|point| point.stream)
    }
    /// Whether it is a replica with a working link to its master.
    fn replication_up(&self) -> bool;
    /// When its replication link came up or last delivered anything, in Unix ms of this node's clock, at most a second too
    /// early; `None` if the link was never up. The value outlasts the link.
    fn master_heard_ms(&self) -> Option<i64> {
        None
    }
    /// Whether it is receiving or loading its master's snapshot.
    fn is_in_full_sync(&self) -> bool {
        false
    }
    /// The error with which its master has refused its present or its previous attempt to connect.
    fn master_refusal(&self) -> Option<&str> {
        None
    }
    /// The digest of each slot that has keys, in order; their wrapping sum is the part of [`NodeView::data`] that keys
    /// make up. This reads all keys. `None` if they cannot be read.
    fn slot_digests(&self) -> Option<Vec<(Slot, DataDigest)>> {
        None
    }
    /// The part of its slot's digest that each key makes up. A name comes once for each database that has it. `None` if
    /// the keys cannot be read.
    fn key_digests(&self, _slot: Slot) -> Option<Vec<(Vec<u8>, DataDigest)>> {
        None
    }
    /// The owner of a slot.
    fn owner(&self, slot: Slot) -> Option<NodeIx>;
    /// The first of these slots that has a different owner, or none, in its slot table.
    fn stray_slot(&self, slots: &SlotSet, owner: NodeIx) -> Option<Slot> {
        slots.iter().find(|slot| self.owner(*slot) != Some(owner))
    }
    /// How many slots have an owner in its slot table.
    fn assigned_slots(&self) -> u16 {
        Slot::all().filter(|slot| self.owner(*slot).is_some()).count() as u16
    }
    /// The slots that it migrates to other nodes, each with the target.
    fn migrating(&self) -> Vec<(Slot, NodeIx)>;
    /// The slots that it imports from other nodes, each with the source.
    fn importing(&self) -> Vec<(Slot, NodeIx)>;
    /// Whether its keys can be read now. Otherwise [`WorldView::stored_value`] returns `None` for every key. For a server
    /// binary this takes a snapshot.
    fn can_read_keys(&self) -> bool {
        true
    }
    /// The slots of which it has keys, expired ones included.
    fn slots_with_keys(&self) -> Vec<Slot>;
    /// How many keys of a slot it has, expired ones included.
    fn key_count(&self, slot: Slot) -> usize;
    /// The names of at most `most` keys of a slot in database 0, expired ones included; none for a server binary.
    fn keys_in_slot(&self, _slot: Slot, _most: usize) -> Vec<Vec<u8>> {
        Vec::new()
    }
    /// Whether it would accept a write to this slot from a client now.
    fn accepts_write(&self, slot: Slot) -> bool;
    /// Whether it has fewer good replicas than `min-replicas-to-write` (RP-23); `None` if a server binary cannot be asked.
    fn lacks_good_replicas(&self) -> Option<bool> {
        None
    }
    /// All nodes in its table, including itself, in its own order.
    fn table(&self) -> Vec<NodeIx>;
    /// What it knows about a node.
    fn peer(&self, node: NodeIx) -> Option<PeerView>;
    /// The names that it has for a node in its table, or announces for itself, each after what it is. Empty for a
    /// server binary.
    fn announcements_of(&self, _node: NodeIx) -> Vec<(&'static str, String)> {
        Vec::new()
    }
    /// The flags of each node in its table that has slots. This and the next two methods are much faster than
    /// [`NodeView::peer`] for each node.
    fn slot_owner_flags(&self) -> Vec<NodeFlags> {
        let peers = self.table().into_iter().filter_map(|node| self.peer(node));
        peers.filter(|seen| !seen.slots.is_empty()).map(|seen| seen.flags).collect()
    }
    /// Calls `visit` for each master with slots in its table, with its config epoch, in no particular order.
    fn visit_masters_with_slots(&self, visit: &mut dyn FnMut(NodeIx, Epoch, &SlotSet)) {
        for (node, seen) in self.table().into_iter().filter_map(|node| Some((node, self.peer(node)?))) {
            if seen.flags.any(NodeFlags::MASTER) && !seen.slots.is_empty() {
                visit(node, seen.config_epoch, &seen.slots);
            }
        }
    }
    /// The nodes that have this master in its table, in no particular order.
    fn replicas_of(&self, master: NodeIx) -> Vec<NodeIx> {
        let follows = |node: &NodeIx| self.peer(*node).is_some_and(|seen| seen.master == Some(master));
        self.table().into_iter().filter(follows).collect()
    }
    /// When the oldest unanswered PING to a node was sent, in Unix ms of this node's clock; `None` if every PING was
    /// answered (ND-8).
    fn ping_sent_ms(&self, _node: NodeIx) -> Option<i64> {
        None
    }
    /// When it last read a PONG on its outbound link to a node, in Unix ms of this node's clock (PK-13); `None` if it has
    /// read none, or if that is no longer known. A new process may return the time of its start instead.
    fn pong_read_ms(&self, _node: NodeIx) -> Option<i64> {
        None
    }
    /// When it last read a packet from a node, in Unix ms of this node's clock; `None` if it has read none (ND-10). For a
    /// server binary only PING, PONG and MEET count.
    fn data_received_ms(&self, _node: NodeIx) -> Option<i64> {
        None
    }
    /// The masters that reported to it that this node does not answer. Expired reports count until they are dropped
    /// (ND-19).
    fn reporters(&self, _node: NodeIx) -> Vec<NodeIx> {
        Vec::new()
    }
    /// Its last candidacy in an election; `None` if there was none since the process started. Redis does not
    /// clear it after the election (EL-21).
    fn candidacy(&self) -> Option<CandidacyView> {
        None
    }
}

/// The candidacy of a replica in an election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CandidacyView {
    /// When it asks for votes, or asked for them, in Unix ms of this node's clock.
    pub due_ms: i64,
    /// How many replicas of the same master have more data: each delays the election by a second.
    pub rank: u32,
    /// Whether it has asked for votes.
    pub asked: bool,
    /// The votes so far.
    pub votes: u32,
    /// The epoch of the election; the one before until it has asked for votes.
    pub epoch: Epoch,
}

/// What one node believes about another (or about itself).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerView {
    /// Flags.
    pub flags: NodeFlags,
    /// Config epoch.
    pub config_epoch: Epoch,
    /// Slots.
    pub slots: SlotSet,
    /// Its master, if it is a replica of a known one.
    pub master: Option<NodeIx>,
    /// Address, interned.
    pub address: AddressIx,
    /// Whether the outbound link to it exists.
    pub link: bool,
}
