//! The host of a cluster protocol that runs without the rest of a node.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{NodeIx, Offset, Slot, SlotSet};

use super::{Cluster, ClusterHost, DataView, Resync};
use crate::context::{Clock, Context};
use crate::data::keyspace::Bytes;

/// A call of the protocol to its host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Action {
    StartReplication(SocketAddr),
    SwitchMaster(Option<SocketAddr>, Resync),
    StopReplication,
    DeleteSlots(Vec<Slot>),
    DeleteAllKeys,
    PauseWrites { until_ms: i64 },
    ResumeWrites,
    Publish { channel: Bytes, message: Bytes },
    Exit(ExitCause),
}

/// A host without clients or slot migrations. Its owner sets the facts, and reads the calls that it has got.
#[derive(Clone, Debug, Default)]
pub(crate) struct BareHost {
    pub(crate) offset: Offset,
    pub(crate) master_silence_s: i64,
    pub(crate) actions: Vec<Action>,
    pub(crate) is_replicating: bool,
    /// The number of keys in each slot that has any. The keys have no names.
    pub(crate) key_counts: BTreeMap<Slot, usize>,
}

impl DataView for BareHost {
    fn has_keys(&self) -> bool {
        !self.key_counts.is_empty()
    }

    fn count_keys_in_slot(&self, slot: Slot) -> usize {
        self.key_counts.get(&slot).copied().unwrap_or(0)
    }

    fn keys_in_slot(&self, _: Slot) -> impl Iterator<Item = &Bytes> {
        std::iter::empty()
    }

    fn slots_with_keys(&self, first: Slot, last: Slot) -> impl Iterator<Item = Slot> {
        self.key_counts.range(first..=last).map(|(slot, _)| *slot)
    }

    fn master_offset(&self) -> Offset {
        self.offset
    }

    fn replica_offset(&self) -> Offset {
        self.offset
    }

    fn is_replicating(&self) -> bool {
        self.is_replicating
    }

    fn master_silence_s(&self, _: Clock) -> i64 {
        self.master_silence_s
    }
}

impl ClusterHost for BareHost {
    fn data(&self) -> &impl DataView {
        self
    }

    fn start_replication(&mut self, master: SocketAddr, _: &mut Context<'_>) {
        self.is_replicating = true;
        self.actions.push(Action::StartReplication(master));
    }

    fn switch_master(
        &mut self,
        master: Option<SocketAddr>,
        resync: Resync,
        _: &Cluster,
        _: &mut Context<'_>,
    ) {
        self.is_replicating = master.is_some();
        self.actions.push(Action::SwitchMaster(master, resync));
    }

    fn stop_replication(&mut self, _: &Cluster, _: &mut Context<'_>) {
        if std::mem::take(&mut self.is_replicating) {
            self.actions.push(Action::StopReplication);
        }
    }

    fn delete_slots(&mut self, slots: &[Slot], _: &mut Context<'_>) {
        if !slots.is_empty() {
            self.actions.push(Action::DeleteSlots(slots.to_vec()));
        }
    }

    fn would_propagate_while_paused(&self) -> bool {
        false
    }

    fn delete_all_keys(&mut self, _: &mut Context<'_>) {
        self.actions.push(Action::DeleteAllKeys);
    }

    fn pause_writes(&mut self, until_ms: i64) {
        self.actions.push(Action::PauseWrites { until_ms });
    }

    fn resume_writes(&mut self) {
        self.actions.push(Action::ResumeWrites);
    }

    fn publish(&mut self, channel: &Bytes, message: &Bytes, _: &Cluster, _: &mut Context<'_>) {
        self.actions.push(Action::Publish { channel: channel.clone(), message: message.clone() });
    }

    fn publish_in_shard(
        &mut self,
        channel: &Bytes,
        message: &Bytes,
        cluster: &Cluster,
        cx: &mut Context<'_>,
    ) {
        self.publish(channel, message, cluster, cx);
    }

    fn count_slot_migrations(&self) -> usize {
        0
    }

    fn take_master_export(&mut self) -> SlotSet {
        SlotSet::empty()
    }

    fn slots_granted_to(&self, _: NodeIx) -> SlotSet {
        SlotSet::empty()
    }

    fn review_slot_migrations(&mut self, _: &Cluster, _: &mut Context<'_>) {}

    fn tick_slot_migrations(&mut self, _: bool, _: &Cluster, _: &mut Context<'_>) {}

    fn exit(&mut self, why: ExitCause, _: &mut Context<'_>) {
        self.actions.push(Action::Exit(why));
    }
}
