//! The read-only view of a node.

use rcsim_observe::{
    AofComparison, CandidacyView, DataDigest, DataPoint, KeyState, NodeView, PeerView, SavedKey, StoredValue,
};
use rcsim_protocol::{
    AddressIx, Epoch, NodeFlags, NodeId, NodeIx, Offset, Registry, RuleSet, Series, Settings, Slot, SlotSet,
    Version,
};
use ref_cast::RefCast;

use crate::cluster::nodes_conf::{FormedFile, FormedLines};
use crate::data::keyspace::{DatabaseId, Value};
use crate::data::persistence::{Files, compare_with_aof};
use crate::node::Node;

/// A node's state for checkers, reports and tests: the [`NodeView`], and the values of keys.
///
/// Observers see more than a real node shows, and can change nothing.
#[derive(Debug, RefCast)]
#[repr(transparent)]
pub struct Observed(Node);

impl Node {
    /// A read-only view of the node's state.
    #[inline]
    pub fn observed(&self) -> &Observed {
        Observed::ref_cast(self)
    }
}

impl Observed {
    /// See [`WorldView::compare_with_aof`](rcsim_observe::WorldView::compare_with_aof).
    pub fn compare_with_aof(&self, read_files: &dyn Fn() -> Files) -> Option<AofComparison> {
        compare_with_aof(&self.0.data, read_files)
    }
}

impl NodeView for Observed {
    fn announcements_of(&self, node: NodeIx) -> Vec<(&'static str, String)> {
        let cluster = &self.0.cluster;
        let names = cluster.names_of(node);
        vec![
            ("hostname", cluster.hostname_of(node).unwrap_or_default().to_owned()),
            ("node name", names.node_name),
            ("IPv4 address for clients", names.client_ipv4),
            ("IPv6 address for clients", names.client_ipv6),
            ("port for clients", names.client_port.to_string()),
            ("TLS port for clients", names.client_tls_port.to_string()),
            ("availability zone", names.zone),
            ("replica priority", names.priority.to_string()),
        ]
    }

    fn me(&self) -> NodeIx {
        self.0.cluster.me()
    }

    fn settings(&self) -> &Settings {
        &self.0.settings
    }

    fn version(&self) -> Version {
        self.series().version()
    }

    fn series(&self) -> Series {
        self.0.version().into()
    }

    fn missing_rules(&self) -> RuleSet {
        self.0.cluster.missing_rules()
    }

    fn ban_end_s(&self, id: NodeId) -> Option<i64> {
        self.0.cluster.ban_end_s(id)
    }

    fn current_epoch(&self) -> Epoch {
        self.0.cluster.current_epoch()
    }

    fn config_epoch(&self) -> Epoch {
        self.0.cluster.config_epoch()
    }

    fn last_vote_epoch(&self) -> Epoch {
        self.0.cluster.last_vote_epoch()
    }

    fn is_loading(&self) -> bool {
        self.0.data.is_loading()
    }

    fn state_ok(&self) -> bool {
        self.0.cluster.is_up()
    }

    fn cluster_size(&self) -> u32 {
        self.0.cluster.size()
    }

    fn offset(&self) -> Offset {
        self.0.data.replication().offset()
    }

    fn announced_offset(&self) -> Offset {
        self.0.cluster.header_offset(&self.0.data)
    }

    fn data(&self) -> Option<DataPoint> {
        self.0.data.digest_at_current_offset()
    }

    fn replication_up(&self) -> bool {
        !self.0.cluster.am_master() && self.0.data.replication().is_master_link_up()
    }

    fn master_heard_ms(&self) -> Option<i64> {
        let heard_s = self.0.data.replication().last_io_s;
        (heard_s != 0).then(|| heard_s.saturating_mul(1_000))
    }

    fn is_in_full_sync(&self) -> bool {
        self.0.data.replication().link.is_in_transfer()
    }

    fn master_refusal(&self) -> Option<&str> {
        self.0.data.replication().refusals.iter().find_map(Option::as_deref)
    }

    fn slot_digests(&self) -> Option<Vec<(Slot, DataDigest)>> {
        let digests = self.0.data.keyspace().slot_digests();
        Some(digests.into_iter().map(|(slot, digest)| (slot, DataDigest(digest))).collect())
    }

    fn key_digests(&self, slot: Slot) -> Option<Vec<(Vec<u8>, DataDigest)>> {
        let of_slot =
            self.0.data.keyspace().key_digests().filter(|(key, _)| rcsim_protocol::key_slot(key) == slot);
        Some(of_slot.map(|(key, digest)| (key.to_vec(), DataDigest(digest))).collect())
    }

    fn owner(&self, slot: Slot) -> Option<NodeIx> {
        self.0.cluster.owner_of(slot)
    }

    fn stray_slot(&self, slots: &SlotSet, owner: NodeIx) -> Option<Slot> {
        self.0.cluster.stray_slot(slots, owner)
    }

    fn assigned_slots(&self) -> u16 {
        self.0.cluster.assigned_slots()
    }

    fn migrating(&self) -> Vec<(Slot, NodeIx)> {
        self.0.cluster.migrating().iter().map(|(slot, other)| (*slot, *other)).collect()
    }

    fn importing(&self) -> Vec<(Slot, NodeIx)> {
        self.0.cluster.importing().iter().map(|(slot, other)| (*slot, *other)).collect()
    }

    fn slots_with_keys(&self) -> Vec<Slot> {
        self.0.data.keyspace().slots_with_keys(Slot::FIRST, Slot::LAST)
    }

    fn key_count(&self, slot: Slot) -> usize {
        self.0.data.keyspace().total_in_slot(slot)
    }

    fn keys_in_slot(&self, slot: Slot, most: usize) -> Vec<Vec<u8>> {
        self.0.data.keyspace().keys_in_slot(slot).take(most).map(|key| key.to_vec()).collect()
    }

    fn accepts_write(&self, slot: Slot) -> bool {
        let serves = self.0.cluster.am_master() && self.0.cluster.owner_of(slot) == Some(self.0.cluster.me());
        serves && self.0.cluster.is_up() && self.0.server.paused().is_none()
    }

    fn has_saving_child(&self) -> bool {
        self.0.data.has_child()
    }

    fn snapshot_began_ms(&self) -> Option<i64> {
        Some(self.0.data.persistence().snapshots.taken_s? * 1000)
    }

    fn has_saved_over_sync_file(&self) -> bool {
        self.0.data.replication().has_saved_over_file
    }

    fn lacks_good_replicas(&self) -> Option<bool> {
        Some(self.0.data.lacks_good_replicas())
    }

    fn table(&self) -> Vec<NodeIx> {
        self.0.cluster.nodes().to_vec()
    }

    fn peer(&self, node: NodeIx) -> Option<PeerView> {
        self.0.cluster.peer_view(node)
    }

    fn slot_owner_flags(&self) -> Vec<NodeFlags> {
        self.0.cluster.slot_owner_flags()
    }

    fn visit_masters_with_slots(&self, visit: &mut dyn FnMut(NodeIx, Epoch, &SlotSet)) {
        self.0.cluster.visit_masters_with_slots(visit);
    }

    fn replicas_of(&self, master: NodeIx) -> Vec<NodeIx> {
        self.0.cluster.nodes_following(master)
    }

    fn ping_sent_ms(&self, node: NodeIx) -> Option<i64> {
        self.0.cluster.ping_sent_ms(node)
    }

    fn pong_read_ms(&self, node: NodeIx) -> Option<i64> {
        self.0.cluster.pong_read_ms(node)
    }

    fn data_received_ms(&self, node: NodeIx) -> Option<i64> {
        self.0.cluster.data_received_ms(node)
    }

    fn reporters(&self, node: NodeIx) -> Vec<NodeIx> {
        self.0.cluster.reporters(node)
    }

    fn candidacy(&self) -> Option<CandidacyView> {
        self.0.cluster.candidacy_view()
    }
}

impl Observed {
    /// The logged error, if the process exited because of an invalid ACL user (CM-36).
    pub fn acl_load_error(&self) -> Option<&str> {
        self.0.server.acl_load_error()
    }

    /// The nodes.conf of a node that [`Node::formed`] has just made. All members of one cluster share `lines`.
    pub fn nodes_conf_of_formed_cluster(&self, lines: &mut FormedLines, registry: &Registry) -> FormedFile {
        lines.nodes_conf(&self.0.cluster, registry)
    }

    /// The text of nodes.conf as this node would write it now (NC-2).
    pub fn nodes_conf(&self, registry: &Registry) -> String {
        self.0.cluster.nodes_conf(registry)
    }

    /// A known node's interned address, which the registry resolves.
    pub fn address_of(&self, node: NodeIx) -> Option<AddressIx> {
        self.0.cluster.knows(node).then(|| self.0.cluster.address(node))
    }

    /// Whether `node` is in this node's table and has any of these flags.
    pub fn is_flagged(&self, node: NodeIx, flags: NodeFlags) -> bool {
        self.0.cluster.knows(node) && self.0.cluster.flags(node).any(flags)
    }

    /// The value of a string key on this node; `None` if the key is missing or has another type.
    pub fn value(&self, key: &[u8]) -> Option<&[u8]> {
        match &self.0.data.keyspace().get_in(DatabaseId::FIRST, key)?.value {
            Value::String(bytes) => Some(bytes),
            _ => None,
        }
    }

    /// The state of a key on this node, even if the key has expired.
    pub fn key_state(&self, database: u32, key: &[u8]) -> Option<KeyState> {
        self.0.data.keyspace().state_in(DatabaseId(database), key)
    }

    /// The state of a key for which the node is blocked in MIGRATE.
    pub fn key_in_migrate(&self, key: &[u8]) -> Option<KeyState> {
        self.0.data.keyspace().state_in(self.0.data.migration().source_of(key)?, key)
    }

    /// The keys of all databases; none if the node has changed any since its last snapshot.
    pub fn saved_keys(&self) -> Vec<SavedKey> {
        if self.0.data.unsaved_changes() > 0 {
            return Vec::new();
        }
        let mut saved = Vec::new();
        for keyspace in self.0.data.keyspace().databases() {
            let database = keyspace.id().0;
            for (key, _) in keyspace.entries() {
                saved.extend(keyspace.state_of(key).map(|state| SavedKey {
                    database,
                    key: key[..].into(),
                    state,
                }));
            }
        }
        saved
    }

    /// The bytes that rcsim needs for the node's data, and whether the node is a replica.
    pub fn data_size(&self) -> (u64, bool) {
        (self.0.data.keyspace().footprint(), self.0.data.is_replicating())
    }

    /// A copy of a key's value on this node, of any type.
    pub fn stored_value(&self, key: &[u8]) -> Option<StoredValue> {
        self.0.data.keyspace().get_in(DatabaseId::FIRST, key).map(|entry| StoredValue::from(&entry.value))
    }
}
