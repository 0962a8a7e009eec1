//! CLUSTER SETSLOT: opens, closes and assigns a slot during resharding.
//!
//! Rules: MIG-1 … MIG-10, EP-3, EP-4, SO-9, DV-23. Later versions send the command to the replicas first, so that the
//! slot's state survives a failover. SETSLOT moves no keys; MIGRATE does.

use rcsim_observe::reason::{BindCause, CloseCause, OpenCause, ReconfigureCause, SlotMark};
use rcsim_protocol::{Change, Command, NodeIx, Reply, Rule, Slot};

use crate::cluster::{Cluster, ClusterHost, DataView};
use crate::context::Context;

use crate::text::arguments::{argument_for_error, parse_deadline, parse_slot_argument};

/// The default time for the replicas to acknowledge a SETSLOT, in ms (DV-23).
const REPLICA_TIMEOUT_MS: i64 = 2000;

/// The action of a SETSLOT command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SetSlotRequest {
    /// MIGRATING or IMPORTING, with the node at the other end of the migration.
    Open(SlotMark, NodeIx),
    /// STABLE: clear the slot's migrating and importing state.
    Close,
    /// NODE: assign the slot to this master.
    Give(NodeIx),
}

/// A CLUSTER SETSLOT that has passed its checks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SetSlot {
    slot: Slot,
    request: SetSlotRequest,
    /// Deadline for the replicas to acknowledge the command, in Unix ms; `None` for no deadline (DV-23).
    pub(crate) replica_deadline_ms: Option<i64>,
}

impl Cluster {
    /// Parses and checks a client's SETSLOT. [`Cluster::apply_setslot`] is a separate step, because later versions
    /// wait for the replicas in between (DV-23).
    pub(crate) fn check_setslot(
        &self,
        command: &Command,
        data: &impl DataView,
        cx: &Context<'_>,
    ) -> Result<SetSlot, Reply> {
        if !self.am_master() {
            return Err(Reply::err("Please use SETSLOT only with masters."));
        }
        let (slot, request) = self.parse_setslot(command, data, cx)?;
        Ok(SetSlot { slot, request, replica_deadline_ms: parse_replica_deadline(command, cx.now_ms)? })
    }

    /// Applies a SETSLOT that came from my master over the replication link (DV-23).
    pub(super) fn apply_setslot_from_master(
        &mut self,
        command: &Command,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        if let Ok((slot, request)) = self.parse_setslot(command, host.data(), cx) {
            self.apply_setslot(SetSlot { slot, request, replica_deadline_ms: None }, host, cx);
        }
    }

    /// Opens, closes or assigns the slot.
    pub(crate) fn apply_setslot(
        &mut self,
        SetSlot { slot, request, .. }: SetSlot,
        host: &mut impl ClusterHost,
        cx: &mut Context<'_>,
    ) {
        match request {
            SetSlotRequest::Open(mark, other) => {
                let cause =
                    if self.my_master().is_some() { OpenCause::Replicated } else { OpenCause::Command };
                self.open_slot(slot, mark, other, cause, cx);
            }
            SetSlotRequest::Close => {
                self.close_slot(slot, SlotMark::Migrating, CloseCause::Stable, cx);
                self.close_slot(slot, SlotMark::Importing, CloseCause::Stable, cx);
            }
            SetSlotRequest::Give(target) => self.assign_slot(slot, target, host, cx),
        }
        self.defer_save_and_state_update();
    }

    /// SETSLOT NODE: assigns the slot to `target` in my slot table (MIG-5 … MIG-9).
    fn assign_slot(&mut self, slot: Slot, target: NodeIx, host: &mut impl ClusterHost, cx: &mut Context<'_>) {
        let Some(mine) = self.shard_master() else { return };
        let was_mine = self.slots.owner(slot) == Some(mine);
        if host.data().count_keys_in_slot(slot) == 0 {
            self.close_slot(slot, SlotMark::Migrating, CloseCause::Given, cx);
        }
        self.assign_slots(&[slot], Some(target), BindCause::Command, cx);
        let lost_last = was_mine && target != mine && self.slot_count(mine) == 0;
        let follows = self.settings.cluster_allow_replica_migration;
        if lost_last && follows && self.keeps(Rule::EmptiedByCommandFollows) {
            self.become_replica_of(target, ReconfigureCause::SlotsTaken, host, cx);
            self.deferred.save_durably();
        }
        let is_home = target == mine && self.close_slot(slot, SlotMark::Importing, CloseCause::Given, cx);
        if is_home && self.am_master() {
            if self.keeps(Rule::ImportTakesEpoch) {
                self.bump_config_epoch(cx);
            }
            if self.keeps(Rule::ImportIsTold) && self.has(Change::RolesAreAnnounced) {
                self.schedule_announcement();
            } else if self.keeps(Rule::ImportIsTold) {
                self.broadcast_pong(host.data(), cx);
            }
        }
    }

    /// Parses SETSLOT into its slot and action; returns the error reply if the action is not allowed now.
    fn parse_setslot(
        &self,
        command: &Command,
        data: &impl DataView,
        cx: &Context<'_>,
    ) -> Result<(Slot, SetSlotRequest), Reply> {
        let slot = parse_slot_argument(command, 2)?;
        // Later versions accept trailing options, and ignore unknown ones.
        let has_words = |count| match self.has(Change::SetslotReplicatesFirst) {
            true => command.len() >= count,
            false => command.len() == count,
        };
        let order = if command.is(3, "migrating") && has_words(5) {
            SetSlotRequest::Open(SlotMark::Migrating, self.check_migrating(slot, command, cx)?)
        } else if command.is(3, "importing") && has_words(5) {
            SetSlotRequest::Open(SlotMark::Importing, self.check_importing(slot, command, cx)?)
        } else if command.is(3, "stable") && has_words(4) {
            SetSlotRequest::Close
        } else if command.is(3, "node") && has_words(5) {
            SetSlotRequest::Give(self.check_new_owner(slot, command, data, cx)?)
        } else {
            let text = "Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP";
            return Err(Reply::err(text));
        };
        Ok((slot, order))
    }

    /// Checks SETSLOT MIGRATING and returns the target, which may be myself (MIG-2). A replica skips the ownership
    /// check.
    fn check_migrating(&self, slot: Slot, command: &Command, cx: &Context<'_>) -> Result<NodeIx, Reply> {
        if self.am_master() && self.slots.owner(slot) != Some(self.me()) {
            return Err(Reply::err(format_args!("I'm not the owner of hash slot {slot}")));
        }
        self.parse_migration_peer(command, cx)
    }

    /// Checks SETSLOT IMPORTING and returns the source, which need not own the slot (MIG-3).
    fn check_importing(&self, slot: Slot, command: &Command, cx: &Context<'_>) -> Result<NodeIx, Reply> {
        if self.slots.owner(slot) == Some(self.me()) {
            return Err(Reply::err(format_args!("I'm already the owner of hash slot {slot}")));
        }
        self.parse_migration_peer(command, cx)
    }

    fn parse_migration_peer(&self, command: &Command, cx: &Context<'_>) -> Result<NodeIx, Reply> {
        let unknown =
            || Reply::err(format_args!("I don't know about node {}", argument_for_error(command, 4)));
        let node = self.find_node_argument(command, 4, cx).ok_or_else(unknown)?;
        if node == self.me() && self.has(Change::NoMoveToOneself) {
            return Err(Reply::err("Target node is myself"));
        }
        self.refuse_replica(node)?;
        Ok(node)
    }

    /// Checks SETSLOT NODE and returns the new owner. A master cannot give away a slot that still has keys (MIG-5).
    fn check_new_owner(
        &self,
        slot: Slot,
        command: &Command,
        data: &impl DataView,
        cx: &Context<'_>,
    ) -> Result<NodeIx, Reply> {
        let target = self.require_node_argument(command, 4, cx)?;
        self.refuse_replica(target)?;
        let leaves_me = self.slots.owner(slot) == Some(self.me()) && target != self.me();
        if leaves_me && data.count_keys_in_slot(slot) > 0 && self.keeps(Rule::FullSlotsStay) {
            return Err(Reply::err(format_args!(
                "Can't assign hashslot {slot} to a different node while I still hold keys for this hash slot."
            )));
        }
        Ok(target)
    }

    fn refuse_replica(&self, node: NodeIx) -> Result<(), Reply> {
        let is_replica = self.view.flags(node).any(rcsim_protocol::NodeFlags::SLAVE);
        if is_replica { Err(Reply::err("Target node is not a master")) } else { Ok(()) }
    }
}

/// Parses the TIMEOUT option into a deadline for the replicas, in Unix ms; `None` means no deadline (DV-23).
fn parse_replica_deadline(command: &Command, now_ms: i64) -> Result<Option<i64>, Reply> {
    let first_option = if command.is(3, "stable") { 4 } else { 5 };
    match (first_option..command.len()).rfind(|index| command.is(*index, "timeout")) {
        Some(index) if index + 1 == command.len() => Err(Reply::err("Missing timeout value")),
        Some(index) => parse_deadline(command, index + 1, now_ms),
        None => Ok(Some(now_ms + REPLICA_TIMEOUT_MS)),
    }
}
