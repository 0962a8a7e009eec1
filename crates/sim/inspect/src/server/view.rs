//! The [`NodeView`] of a server binary.

use rcsim_observe::reason::SlotMark;
use rcsim_observe::{BlindSpot, CandidacyView, DataDigest, DataPoint, EventKind, NodeView, PeerView};
use rcsim_protocol::{
    Epoch, NodeId, NodeIx, Offset, ReplicationId, Series, Settings, Slot, SlotSet, Version,
};

use super::InspectedServer;
use crate::cluster::NodeTable;
use crate::data::DataInspector;

impl InspectedServer {
    fn node_table(&self) -> &NodeTable {
        self.inspectors.cluster.table().expect("a view is only handed out once the node table is known")
    }

    fn open_slots(&self, wanted: SlotMark) -> Vec<(Slot, NodeIx)> {
        let slots = self.node_table().open_slots().filter(|(_, mark, _)| *mark == wanted);
        slots.map(|(slot, _, other)| (slot, other)).collect()
    }
}

impl NodeView for InspectedServer {
    fn me(&self) -> NodeIx {
        self.node_table().me()
    }

    fn settings(&self) -> &Settings {
        &self.inspectors.start.settings
    }

    fn version(&self) -> Version {
        self.series().version()
    }

    fn series(&self) -> Series {
        self.inspectors.start.series
    }

    fn is_binary(&self) -> bool {
        true
    }

    fn has_expired_keys(&self) -> bool {
        DataInspector::has_expired_keys(self.process())
    }

    fn blind_spots(&self) -> Vec<BlindSpot> {
        self.inspectors.cluster.blind_spots().chain(self.inspectors.data.blind_spots()).collect()
    }

    fn has_guessed(&self, kind: EventKind) -> bool {
        self.inspectors.cluster.has_guessed(kind)
    }

    fn ban_end_s(&self, id: NodeId) -> Option<i64> {
        self.inspectors.cluster.ban_end_s(id)
    }

    fn current_epoch(&self) -> Epoch {
        self.inspectors.cluster.epochs().current
    }

    fn config_epoch(&self) -> Epoch {
        self.inspectors.cluster.epochs().config
    }

    fn last_vote_epoch(&self) -> Epoch {
        self.inspectors.cluster.epochs().last_vote
    }

    fn is_loading(&self) -> bool {
        self.inspectors.data.is_loading(self.process())
    }

    fn state_ok(&self) -> bool {
        self.inspectors.cluster.is_state_ok()
    }

    fn cluster_size(&self) -> u32 {
        self.node_table().size()
    }

    fn offset(&self) -> Offset {
        self.inspectors.data.offset(self.process())
    }

    fn announced_offset(&self) -> Offset {
        self.inspectors.data.announced_offset(self.process())
    }

    fn can_read_keys(&self) -> bool {
        self.inspectors.data.can_read_keys(self.process())
    }

    fn data(&self) -> Option<DataPoint> {
        self.inspectors.data.data(self.process())
    }

    fn replication_id(&self) -> Option<ReplicationId> {
        self.inspectors.data.replication_id(self.process())
    }

    fn replication_up(&self) -> bool {
        !self.node_table().myself().is_master() && self.inspectors.data.replication_up(self.process())
    }

    fn master_heard_ms(&self) -> Option<i64> {
        self.inspectors.data.master_heard_ms()
    }

    fn snapshot_began_ms(&self) -> Option<i64> {
        self.inspectors.data.snapshot_began_ms()
    }

    fn has_saving_child(&self) -> bool {
        self.inspectors.data.has_saving_child(self.process())
    }

    fn has_saved_over_sync_file(&self) -> bool {
        self.inspectors.data.has_saved_over_sync_file()
    }

    fn has_deferred_trim(&self) -> bool {
        self.inspectors.data.has_deferred_trim()
    }

    fn is_in_full_sync(&self) -> bool {
        self.inspectors.data.is_in_full_sync()
    }

    fn master_refusal(&self) -> Option<&str> {
        self.inspectors.data.master_refusal()
    }

    fn slot_digests(&self) -> Option<Vec<(Slot, DataDigest)>> {
        self.inspectors.data.slot_digests(self.process())
    }

    fn key_digests(&self, slot: Slot) -> Option<Vec<(Vec<u8>, DataDigest)>> {
        self.inspectors.data.key_digests(self.process(), slot)
    }

    fn owner(&self, slot: Slot) -> Option<NodeIx> {
        self.node_table().owner(slot)
    }

    fn stray_slot(&self, slots: &SlotSet, owner: NodeIx) -> Option<Slot> {
        match self.node_table().get(owner) {
            Some(entry) => slots.without(&entry.slots).iter().next(),
            None => slots.iter().next(),
        }
    }

    fn assigned_slots(&self) -> u16 {
        self.node_table().assigned_slots().len()
    }

    fn migrating(&self) -> Vec<(Slot, NodeIx)> {
        self.open_slots(SlotMark::Migrating)
    }

    fn importing(&self) -> Vec<(Slot, NodeIx)> {
        self.open_slots(SlotMark::Importing)
    }

    fn slots_with_keys(&self) -> Vec<Slot> {
        self.inspectors.data.slots_with_keys(self.process())
    }

    fn key_count(&self, slot: Slot) -> usize {
        self.inspectors.data.key_count(self.process(), slot)
    }

    fn accepts_write(&self, slot: Slot) -> bool {
        let myself = self.node_table().myself();
        let serves = myself.is_master() && myself.slots.contains(slot);
        serves && self.state_ok() && !self.inspectors.data.are_writes_paused(self.process())
    }

    fn lacks_good_replicas(&self) -> Option<bool> {
        let needed = self.settings().min_replicas_to_write.into();
        self.inspectors.data.has_fewer_good_replicas(needed, self.process())
    }

    fn table(&self) -> Vec<NodeIx> {
        self.node_table().entries().map(|entry| entry.node).collect()
    }

    fn peer(&self, node: NodeIx) -> Option<PeerView> {
        self.inspectors.cluster.peer(node)
    }

    fn ping_sent_ms(&self, node: NodeIx) -> Option<i64> {
        self.inspectors.cluster.ping_sent_ms(node)
    }

    fn pong_read_ms(&self, node: NodeIx) -> Option<i64> {
        self.inspectors.cluster.pong_read_ms(node)
    }

    fn data_received_ms(&self, node: NodeIx) -> Option<i64> {
        self.inspectors.cluster.data_received_ms(node)
    }

    fn reporters(&self, node: NodeIx) -> Vec<NodeIx> {
        self.inspectors.cluster.reporters(node)
    }

    fn candidacy(&self) -> Option<CandidacyView> {
        self.inspectors.cluster.candidacy()
    }
}
