//! A fake world, and a driver that calls the checkers as the runner does.

mod bench;

use std::collections::{BTreeMap, BTreeSet};

// A test imports this module as a whole, and so gets the vocabulary of events.
pub(crate) use rcsim_observe::reason::*;
pub(crate) use rcsim_observe::{
    AofComparison, CrashReport, DataDigest, DataPoint, Event, EventKind, Operation, OperationKind,
    OperationOutcome, Part, Place, Process, StoredValue, WorldView,
};
use rcsim_observe::{
    BlindSpot, Fact, KeyState, KeyWrite, MovedSlots, NodeView, Observable, PeerView, RecordedWrite, SavedKey,
    StoredData,
};
pub(crate) use rcsim_protocol::settings::{AppendFsync, DisklessLoad};
pub(crate) use rcsim_protocol::{
    AddressIx, Epoch, NodeFlags, NodeIx, Offset, ReplicationId, Slot, SlotSet, Version, key_slot,
};
use rcsim_protocol::{NodeId, SLOT_COUNT, Series, Settings};

pub(crate) use bench::CheckBench;

pub(crate) const MS: u64 = 1_000_000;
pub(crate) const SECOND: u64 = 1000 * MS;
pub(crate) const SAVED: Event = Event::ConfigSaved { fsync: true };

/// The node that initially runs at this place.
pub(crate) fn node(place: u32) -> NodeIx {
    NodeIx(place)
}

pub(crate) struct FakeNode {
    pub(crate) me: NodeIx,
    pub(crate) settings: Settings,
    pub(crate) version: Version,
    /// Set for a release that is not the one which its version models.
    pub(crate) series: Option<Series>,
    pub(crate) is_binary: bool,
    pub(crate) has_expired_keys: bool,
    pub(crate) blind_spots: Vec<BlindSpot>,
    pub(crate) guessed: Option<EventKind>,
    pub(crate) current_epoch: Epoch,
    pub(crate) last_vote_epoch: Epoch,
    pub(crate) state_ok: bool,
    pub(crate) are_writes_paused: bool,
    pub(crate) cluster_size: u32,
    pub(crate) replication_up: bool,
    pub(crate) is_loading: bool,
    pub(crate) master_heard_ms: Option<i64>,
    pub(crate) is_in_full_sync: bool,
    pub(crate) has_saved_over_sync_file: bool,
    pub(crate) has_saving_child: bool,
    pub(crate) snapshot_began_ms: Option<i64>,
    pub(crate) has_deferred_trim: bool,
    pub(crate) master_refusal: Option<&'static str>,
    pub(crate) offset: Offset,
    pub(crate) data: Option<DataPoint>,
    pub(crate) owners: Vec<Option<NodeIx>>,
    pub(crate) peers: BTreeMap<NodeIx, PeerView>,
    pub(crate) migrating: BTreeMap<Slot, NodeIx>,
    pub(crate) importing: BTreeMap<Slot, NodeIx>,
    pub(crate) keys: BTreeMap<Slot, usize>,
    /// When the node last heard from any peer, in Unix ms.
    pub(crate) data_received_ms: Option<i64>,
    /// When the node sent an unanswered PING to every peer, in Unix ms.
    pub(crate) ping_sent_ms: Option<i64>,
    /// When the node last read a PONG from any peer, in Unix ms.
    pub(crate) pong_read_ms: Option<i64>,
}

impl FakeNode {
    pub(crate) fn peer_mut(&mut self, node: NodeIx) -> &mut PeerView {
        self.peers.entry(node).or_insert(PeerView {
            flags: NodeFlags::MASTER,
            config_epoch: Epoch::ZERO,
            slots: SlotSet::empty(),
            master: None,
            address: AddressIx::BLANK,
            link: true,
        })
    }

    pub(crate) fn flag(&mut self, node: NodeIx, flag: NodeFlags) {
        self.peer_mut(node).flags |= flag;
    }

    /// Makes `node` a replica of `master` without slots, in this view.
    pub(crate) fn follow(&mut self, node: NodeIx, master: NodeIx) {
        let peer = self.peer_mut(node);
        peer.flags.set(NodeFlags::MASTER, false);
        peer.flags.set(NodeFlags::SLAVE, true);
        peer.master = Some(master);
    }

    /// Makes `node` a master, in this view.
    pub(crate) fn lead(&mut self, node: NodeIx) {
        let peer = self.peer_mut(node);
        peer.flags.set(NodeFlags::MASTER, true);
        peer.flags.set(NodeFlags::SLAVE, false);
        peer.master = None;
    }

    /// Gives all slots of one node to another at this epoch, in this view.
    pub(crate) fn move_slots(&mut self, from: u32, to: u32, epoch: Epoch) {
        let slots = std::mem::take(&mut self.peer_mut(node(from)).slots);
        self.lead(node(to));
        let gainer = self.peer_mut(node(to));
        gainer.config_epoch = epoch;
        gainer.slots = gainer.slots.union(&slots);
        slots.iter().for_each(|slot| self.owners[slot.index()] = Some(node(to)));
        self.current_epoch = self.current_epoch.max(epoch);
    }

    /// Removes all its own slots, in its own view.
    pub(crate) fn release_slots(&mut self) {
        self.unassign(self.me);
    }

    /// Removes the slots of a node in this view, and returns them.
    pub(crate) fn unassign(&mut self, node: NodeIx) -> SlotSet {
        let slots = std::mem::take(&mut self.peer_mut(node).slots);
        slots.iter().for_each(|slot| self.owners[slot.index()] = None);
        slots
    }

    /// Sets the config epoch of a node, in this view.
    pub(crate) fn set_epoch(&mut self, node: NodeIx, epoch: Epoch) {
        self.peer_mut(node).config_epoch = epoch;
    }

    pub(crate) fn set_config_epoch(&mut self, epoch: Epoch) {
        self.set_epoch(self.me, epoch);
    }
}

impl NodeView for FakeNode {
    fn me(&self) -> NodeIx {
        self.me
    }
    fn settings(&self) -> &Settings {
        &self.settings
    }
    fn version(&self) -> Version {
        self.version
    }
    fn series(&self) -> Series {
        self.series.unwrap_or(self.version.into())
    }
    fn is_binary(&self) -> bool {
        self.is_binary
    }
    fn has_expired_keys(&self) -> bool {
        self.has_expired_keys
    }
    fn blind_spots(&self) -> Vec<BlindSpot> {
        self.blind_spots.clone()
    }
    fn data_received_ms(&self, _: NodeIx) -> Option<i64> {
        self.data_received_ms
    }
    fn ping_sent_ms(&self, _: NodeIx) -> Option<i64> {
        self.ping_sent_ms
    }
    fn pong_read_ms(&self, _: NodeIx) -> Option<i64> {
        self.pong_read_ms
    }
    fn can_read_keys(&self) -> bool {
        !self.blind_spots.iter().any(|spot| spot.hides(Observable::Fact(Fact::Keys)))
    }
    fn has_guessed(&self, kind: EventKind) -> bool {
        self.guessed == Some(kind)
    }
    fn current_epoch(&self) -> Epoch {
        self.current_epoch
    }
    fn config_epoch(&self) -> Epoch {
        self.peers[&self.me].config_epoch
    }
    fn last_vote_epoch(&self) -> Epoch {
        self.last_vote_epoch
    }
    fn state_ok(&self) -> bool {
        self.state_ok
    }
    fn cluster_size(&self) -> u32 {
        self.cluster_size
    }
    fn offset(&self) -> Offset {
        self.offset
    }
    fn data(&self) -> Option<DataPoint> {
        self.data
    }
    fn is_loading(&self) -> bool {
        self.is_loading
    }

    fn replication_up(&self) -> bool {
        self.replication_up
    }
    fn master_heard_ms(&self) -> Option<i64> {
        self.master_heard_ms
    }
    fn snapshot_began_ms(&self) -> Option<i64> {
        self.snapshot_began_ms
    }
    fn has_saving_child(&self) -> bool {
        self.has_saving_child
    }
    fn has_saved_over_sync_file(&self) -> bool {
        self.has_saved_over_sync_file
    }
    fn has_deferred_trim(&self) -> bool {
        self.has_deferred_trim
    }
    fn is_in_full_sync(&self) -> bool {
        self.is_in_full_sync
    }
    fn master_refusal(&self) -> Option<&str> {
        self.master_refusal
    }
    fn slot_digests(&self) -> Option<Vec<(Slot, DataDigest)>> {
        Some(self.keys.iter().map(|(slot, keys)| (*slot, DataDigest(*keys as u64))).collect())
    }
    fn owner(&self, slot: Slot) -> Option<NodeIx> {
        self.owners[slot.index()]
    }
    fn migrating(&self) -> Vec<(Slot, NodeIx)> {
        self.migrating.iter().map(|(slot, other)| (*slot, *other)).collect()
    }
    fn importing(&self) -> Vec<(Slot, NodeIx)> {
        self.importing.iter().map(|(slot, other)| (*slot, *other)).collect()
    }
    fn slots_with_keys(&self) -> Vec<Slot> {
        self.keys.keys().copied().collect()
    }
    fn key_count(&self, slot: Slot) -> usize {
        self.keys.get(&slot).copied().unwrap_or_default()
    }
    fn accepts_write(&self, slot: Slot) -> bool {
        self.state_ok && !self.are_writes_paused && self.owner(slot) == Some(self.me)
    }
    fn table(&self) -> Vec<NodeIx> {
        self.peers.keys().copied().collect()
    }
    fn peer(&self, node: NodeIx) -> Option<PeerView> {
        self.peers.get(&node).cloned()
    }
}

pub(crate) struct FakePlace {
    pub(crate) process: Process,
    pub(crate) node: FakeNode,
    pub(crate) durable_vote: Option<Epoch>,
    pub(crate) nodes_conf: Option<String>,
    pub(crate) crash_report: Option<CrashReport>,
    pub(crate) stalled_until_ns: u64,
    pub(crate) emptied: u32,
    pub(crate) disk_troubled_until_ns: u64,
    pub(crate) disk_lied_until_ns: u64,
    pub(crate) disk_troubles: Vec<rcsim_observe::DiskTrouble>,
    pub(crate) clock_error_ns: i64,
    /// Whether nodes.conf has changes that a power loss may destroy.
    pub(crate) config_unsynced: bool,
    /// Whether a power loss interrupts an fsync.
    pub(crate) is_syncing: bool,
    pub(crate) aof: Option<AofComparison>,
    pub(crate) key_in_migrate: Option<KeyState>,
    pub(crate) keys_at_exit: Vec<SavedKey>,
    pub(crate) child_killed_ns: Option<u64>,
}

pub(crate) struct FakeWorld {
    pub(crate) now_ns: u64,
    pub(crate) places: Vec<FakePlace>,
    unreachable: BTreeSet<Place>,
    mute: BTreeSet<Place>,
    /// Hosts with a new address that no node knows.
    pub(crate) moved: BTreeSet<Place>,
    /// When a message from one place to another was last dropped, in ns.
    pub(crate) drops: BTreeMap<(Place, Place), u64>,
    /// The data of each place. The elements of a list are adjacent.
    /// Strings; those with spaces are lists.
    pub(crate) values: BTreeMap<(Place, Vec<u8>), Vec<u8>>,
    /// Keys of other types.
    pub(crate) collections: BTreeMap<(Place, Vec<u8>), StoredValue>,
    /// The operations of clients that are under way.
    pub(crate) under_way: Vec<Operation>,
    /// The strings on the disks of nodes that do not run.
    pub(crate) stored: BTreeMap<Place, BTreeMap<Vec<u8>, Vec<u8>>>,
    pub(crate) unreadable_disks: Vec<Place>,
}

impl FakeWorld {
    /// Masters with the slots split between them and config epochs 1, 2, …, followed by replicas, assigned
    /// round-robin.
    pub(crate) fn new(masters: u32, replicas: u32) -> FakeWorld {
        let places = (0..masters + replicas).map(|place| FakePlace {
            process: Process::Running,
            node: healthy_view(place, masters, replicas),
            durable_vote: None,
            nodes_conf: None,
            crash_report: None,
            stalled_until_ns: 0,
            emptied: 0,
            disk_troubled_until_ns: 0,
            disk_lied_until_ns: 0,
            disk_troubles: Vec::new(),
            clock_error_ns: 0,
            config_unsynced: true,
            is_syncing: true,
            aof: None,
            key_in_migrate: None,
            keys_at_exit: Vec::new(),
            child_killed_ns: None,
        });
        FakeWorld {
            now_ns: 0,
            places: places.collect(),
            unreachable: BTreeSet::new(),
            mute: BTreeSet::new(),
            moved: BTreeSet::new(),
            drops: BTreeMap::new(),
            values: BTreeMap::new(),
            collections: BTreeMap::new(),
            under_way: Vec::new(),
            stored: BTreeMap::new(),
            unreadable_disks: Vec::new(),
        }
    }

    fn places(&self) -> impl Iterator<Item = Place> {
        (0..self.place_count()).map(Place)
    }

    /// Drops all packets to and from this place.
    pub(crate) fn cut_off(&mut self, place: u32) {
        self.unreachable.insert(Place(place));
    }

    /// Restores the network of this place.
    pub(crate) fn join(&mut self, place: u32) {
        self.unreachable.remove(&Place(place));
    }

    /// Drops all packets from this place.
    pub(crate) fn mute(&mut self, place: u32) {
        self.mute.insert(Place(place));
    }

    pub(crate) fn everywhere(&mut self, mut change: impl FnMut(&mut FakeNode)) {
        self.views_of(|view, _| change(view));
    }

    pub(crate) fn views_of(&mut self, mut change: impl FnMut(&mut FakeNode, u32)) {
        for (index, place) in self.places.iter_mut().enumerate() {
            change(&mut place.node, index as u32);
        }
    }

    /// Makes `winner` a master with the slots of `loser`, in its own view.
    pub(crate) fn take_over(&mut self, winner: u32, loser: u32, epoch: Epoch) {
        self.places[winner as usize].node.move_slots(loser, winner, epoch);
    }
}

fn healthy_view(place: u32, masters: u32, replicas: u32) -> FakeNode {
    let slots = u32::from(SLOT_COUNT);
    let owner_of = |slot: u32| node(slot * masters / slots);
    let mut view = FakeNode {
        me: node(place),
        settings: Settings { cluster_node_timeout: 5000, ..Settings::default() },
        current_epoch: Epoch(u64::from(masters)),
        last_vote_epoch: Epoch::ZERO,
        version: Version::Redis70,
        series: None,
        is_binary: false,
        has_expired_keys: false,
        blind_spots: Vec::new(),
        guessed: None,
        state_ok: true,
        are_writes_paused: false,
        cluster_size: masters,
        replication_up: place >= masters,
        is_loading: false,
        master_heard_ms: None,
        is_in_full_sync: false,
        has_saved_over_sync_file: false,
        has_saving_child: false,
        snapshot_began_ms: None,
        has_deferred_trim: false,
        master_refusal: None,
        offset: Offset::ZERO,
        data: None,
        owners: (0..slots).map(|slot| Some(owner_of(slot))).collect(),
        peers: BTreeMap::new(),
        migrating: BTreeMap::new(),
        importing: BTreeMap::new(),
        keys: BTreeMap::new(),
        data_received_ms: None,
        ping_sent_ms: None,
        pong_read_ms: None,
    };
    for master in 0..masters {
        let peer = view.peer_mut(node(master));
        peer.config_epoch = Epoch(u64::from(master) + 1);
        peer.slots = Slot::all().filter(|slot| owner_of(u32::from(slot.number())) == node(master)).collect();
    }
    for replica in masters..masters + replicas {
        view.follow(node(replica), node((replica - masters) % masters));
    }
    view.flag(node(place), NodeFlags::MYSELF);
    view
}

impl WorldView for FakeWorld {
    fn now_ns(&self) -> u64 {
        self.now_ns
    }
    fn place_count(&self) -> u32 {
        self.places.len() as u32
    }
    fn place_name(&self, place: Place) -> String {
        format!("host-{}", place.0)
    }
    fn place_of(&self, node: NodeIx) -> Option<Place> {
        let home = self.places.iter().position(|place| place.node.me == node).map(|index| index as u32);
        home.or((node.0 < self.place_count()).then_some(node.0)).map(Place)
    }
    fn id(&self, node: NodeIx) -> NodeId {
        NodeId::from_random([u64::from(node.0), 0, 0])
    }
    fn process(&self, place: Place) -> Process {
        self.places[place.index()].process
    }
    fn stalled_until_ns(&self, place: Place) -> u64 {
        self.places[place.index()].stalled_until_ns.min(self.now_ns)
    }
    fn node(&self, place: Place) -> Option<&dyn NodeView> {
        let found = &self.places[place.index()];
        matches!(found.process, Process::Running | Process::Paused).then_some(&found.node as &dyn NodeView)
    }
    fn last_settings(&self, place: Place) -> Option<&Settings> {
        let view = &self.places[place.index()].node;
        (view.is_binary || self.node(place).is_some()).then_some(&view.settings)
    }
    fn final_blind_spots(&self, place: Place) -> &[BlindSpot] {
        if self.node(place).is_some() { &[] } else { &self.places[place.index()].node.blind_spots }
    }
    fn crash_report(&self, place: Place) -> Option<&CrashReport> {
        self.places[place.index()].crash_report.as_ref()
    }
    fn compare_with_aof(&self, place: Place) -> Option<AofComparison> {
        self.places[place.index()].aof.clone()
    }
    fn key_in_migrate(&self, place: Place, _: &[u8]) -> Option<KeyState> {
        self.places[place.index()].key_in_migrate
    }
    fn keys_at_exit(&self, place: Place) -> &[SavedKey] {
        &self.places[place.index()].keys_at_exit
    }
    fn child_killed_ns(&self, place: Place) -> Option<u64> {
        self.places[place.index()].child_killed_ns
    }
    fn stored_nodes_conf(&self, place: Place) -> Option<&[u8]> {
        self.places[place.index()].nodes_conf.as_deref().map(str::as_bytes)
    }
    fn durable_last_vote_epoch(&self, place: Place) -> Option<Epoch> {
        self.places[place.index()].durable_vote
    }
    fn disk_emptied(&self, place: Place) -> u32 {
        self.places[place.index()].emptied
    }
    fn disk_troubled_until_ns(&self, place: Place) -> u64 {
        self.places[place.index()].disk_troubled_until_ns
    }
    fn disk_troubles(&self, place: Place) -> Vec<rcsim_observe::DiskTrouble> {
        self.places[place.index()].disk_troubles.clone()
    }
    fn disk_lied_until_ns(&self, place: Place) -> u64 {
        self.places[place.index()].disk_lied_until_ns
    }
    fn clock_error_ns(&self, place: Place) -> i64 {
        self.places[place.index()].clock_error_ns
    }
    fn config_was_unsynced(&self, place: Place) -> bool {
        self.places[place.index()].config_unsynced
    }
    fn fsync_was_interrupted(&self, place: Place) -> bool {
        self.places[place.index()].is_syncing
    }
    fn reaches(&self, from: Place, to: Place) -> bool {
        !self.unreachable.contains(&from) && !self.unreachable.contains(&to) && !self.mute.contains(&from)
    }
    fn last_drop_ns(&self, from: Place, to: Place) -> Option<u64> {
        self.drops.get(&(from, to)).copied()
    }
    fn has_address(&self, place: Place, _: AddressIx) -> bool {
        !self.moved.contains(&place)
    }
    fn stored_value(&self, place: Place, key: &[u8]) -> Option<StoredValue> {
        let at = (place, key.to_vec());
        if let Some(collection) = self.collections.get(&at) {
            return Some(collection.clone());
        }
        let text = self.values.get(&at)?;
        Some(match text.contains(&b' ') {
            true => StoredValue::List(text.split(|byte| *byte == b' ').map(<[u8]>::to_vec).collect()),
            false => StoredValue::Text(text.clone()),
        })
    }
    fn unfinished_operations(&self) -> Vec<Operation> {
        self.under_way.clone()
    }
    fn can_read_stored_data(&self, place: Place) -> bool {
        !self.unreadable_disks.contains(&place)
    }
    fn stored_data(&self, place: Place) -> StoredData {
        let stored = self.stored.get(&place).into_iter().flatten();
        stored.map(|(key, text)| (key.clone(), StoredValue::Text(text.clone()))).collect()
    }
}

/// A vote for a candidate whose master is dead.
pub(crate) fn grant(candidate: u32, master: u32, epoch: u64) -> Event {
    Event::VoteGranted {
        candidate: node(candidate),
        master: node(master),
        epoch: Epoch(epoch),
        forced: false,
        master_failed: true,
        answered: true,
    }
}

pub(crate) fn promoted(cause: PromotionCause, old_master: u32, epoch: u64) -> Event {
    Event::Promoted { cause, old_master: Some(node(old_master)), epoch: Epoch(epoch), slots: 5461 }
}

/// Converts slot numbers to the form that events have.
pub(crate) fn moved_slots(numbers: impl IntoIterator<Item = u16>) -> MovedSlots {
    MovedSlots(numbers.into_iter().map(|number| Slot::new(number).expect("a slot")).collect())
}

/// Stands for no owner.
pub(crate) const NOBODY: u32 = u32::MAX;

/// Slots change their owner. Each owner is a node and its epoch.
pub(crate) fn slots_moved(
    slots: MovedSlots,
    from: (u32, u64),
    to: (u32, u64),
    cause: BindCause,
    abandoned: bool,
) -> Event {
    let count = slots.0.len();
    let first = slots.0.iter().next().map_or(0, Slot::number);
    let from_epoch = Epoch(from.1);
    let to_epoch = Epoch(to.1);
    let from = Some(node(from.0));
    let to = (to.0 != NOBODY).then_some(node(to.0));
    Event::SlotsMoved { from, to, slots, count: count.into(), first, from_epoch, to_epoch, abandoned, cause }
}

/// Slot 0 changes from the owner at epoch 1 to another one at `to_epoch`, because of a heartbeat.
pub(crate) fn moved(from: u32, to: u32, to_epoch: u64, abandoned: bool) -> Event {
    slots_moved(moved_slots([0]), (from, 1), (to, to_epoch), BindCause::Claim, abandoned)
}

/// A replica changes its master.
pub(crate) fn repointed(master: u32, cause: ReconfigureCause) -> Event {
    Event::Reconfigured { master: node(master), was_master: false, cause }
}

/// A master has lost its last slot, and follows the new owner.
pub(crate) fn demoted(master: u32) -> Event {
    Event::Reconfigured { master: node(master), was_master: true, cause: ReconfigureCause::SlotsTaken }
}

pub(crate) fn full_sync(master: u32, offset: i64) -> Event {
    Event::ReplicationUp { master: node(master), full: true, offset: Offset(offset) }
}

/// An operator's command at the first node, which leaves a key with a TTL in ms or deletes it.
pub(crate) fn operator_write(
    command: &'static str,
    key: &str,
    ttl_ms: Option<i64>,
    at_ns: u64,
) -> RecordedWrite {
    let key = key.as_bytes().into();
    let after = ttl_ms.map(|expires_ms| KeyState { digest: 0, expires_ms });
    let write = KeyWrite { database: 0, key, command, before: None, after, clock_ms: 0, earlier_replies: 0 };
    RecordedWrite { write, place: Place(0), at_ns, connection: None }
}

pub(crate) fn role_seen(subject: u32, master: Option<u32>) -> Event {
    let is_master = master.is_none();
    let was_master = master.is_some();
    Event::RoleSeen { node: node(subject), master: master.map(node), is_master, was_master }
}

/// An operation of the first client on the key `k`, invoked and ended at these times in ns.
pub(crate) fn operation(times: (u64, u64), kind: OperationKind, outcome: OperationOutcome) -> Operation {
    Operation {
        client: 0,
        key: "k".into(),
        kind,
        invoked_ns: times.0,
        ended_ns: times.1,
        told_ns: times.1,
        outcome,
        answered_by: None,
        replicas: None,
        fsyncs: 0,
        is_fsynced_by_master: false,
        unanswered: false,
    }
}
