//! ADDSLOTS, ADDSLOTSRANGE, DELSLOTS, DELSLOTSRANGE, FLUSHSLOTS.
//!
//! Rules: CM-13 … CM-17, BS-6. A command changes all its slots or none. It bumps no epoch (CM-15) and sends no message
//! (CM-17).

use rcsim_observe::reason::{BindCause, CloseCause, SlotMark};
use rcsim_protocol::{Command, Reply, Slot, SlotSet};

use crate::cluster::{Cluster, DataView};
use crate::context::Context;
use crate::text::arguments::{ReplyResult, parse_slot_argument, wrong_arity};

/// Whether a command assigns slots to this node or unassigns them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum SlotAssignment {
    Add,
    Delete,
}

impl Cluster {
    pub(super) fn addslots_command(&mut self, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
        self.refuse_on_replica("ADDSLOTS/DELSLOTS")?;
        self.change_slots(SlotAssignment::Add, &parse_slot_list(command)?, cx)
    }

    pub(super) fn delslots_command(&mut self, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
        self.refuse_on_replica("ADDSLOTS/DELSLOTS")?;
        self.change_slots(SlotAssignment::Delete, &parse_slot_list(command)?, cx)
    }

    pub(super) fn addslotsrange_command(&mut self, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
        self.change_slot_ranges("addslotsrange", SlotAssignment::Add, command, cx)
    }

    pub(super) fn delslotsrange_command(&mut self, command: &Command, cx: &mut Context<'_>) -> ReplyResult {
        self.change_slot_ranges("delslotsrange", SlotAssignment::Delete, command, cx)
    }

    /// CLUSTER FLUSHSLOTS: unassigns all my slots (CM-16).
    pub(super) fn flushslots_command(&mut self, data: &impl DataView, cx: &mut Context<'_>) -> ReplyResult {
        self.refuse_on_replica("FLUSHSLOTS")?;
        if data.has_keys() {
            return Err(Reply::err("DB must be empty to perform CLUSTER FLUSHSLOTS."));
        }
        self.unassign_all(self.me(), BindCause::Command, cx);
        self.defer_save_and_state_update();
        Ok(Reply::ok())
    }

    /// In later versions only a master may change its slots by hand (DV-148).
    fn refuse_on_replica(&self, commands: &str) -> Result<(), Reply> {
        if self.has(rcsim_protocol::Change::ReplicasRefuseSlots) && !self.am_master() {
            return Err(Reply::err(format!("Please use {commands} only with primaries.")));
        }
        Ok(())
    }

    /// Runs ADDSLOTSRANGE or DELSLOTSRANGE. Each range is checked before the next is parsed, which decides the error
    /// (CM-14).
    fn change_slot_ranges(
        &mut self,
        name: &str,
        change: SlotAssignment,
        command: &Command,
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        if !command.len().is_multiple_of(2) {
            return Err(wrong_arity(&format!("cluster|{name}")));
        }
        self.refuse_on_replica("ADDSLOTSRANGE/DELSLOTSRANGE")?;
        let mut slots = Vec::new();
        let mut seen = SlotSet::empty();
        for index in (2..command.len()).step_by(2) {
            let first = parse_slot_argument(command, index)?;
            let last = parse_slot_argument(command, index + 1)?;
            if first > last {
                return Err(Reply::err(format_args!(
                    "start slot number {first} is greater than end slot number {last}"
                )));
            }
            let range = SlotSet::range(first, last);
            range.iter().try_for_each(|slot| self.check_assignment(change, slot, &mut seen))?;
            slots.extend(range.iter());
        }
        self.apply_assignment(change, &slots, cx)
    }

    fn change_slots(&mut self, change: SlotAssignment, slots: &[Slot], cx: &mut Context<'_>) -> ReplyResult {
        let mut seen = SlotSet::empty();
        slots.iter().try_for_each(|slot| self.check_assignment(change, *slot, &mut seen))?;
        self.apply_assignment(change, slots, cx)
    }

    fn check_assignment(&self, change: SlotAssignment, slot: Slot, seen: &mut SlotSet) -> Result<(), Reply> {
        let wrong = match (change, self.slots.owner(slot)) {
            (SlotAssignment::Add, Some(_)) => "is already busy",
            (SlotAssignment::Delete, None) => "is already unassigned",
            _ if !seen.insert(slot) => "specified multiple times",
            _ => return Ok(()),
        };
        Err(Reply::err(format_args!("Slot {slot} {wrong}")))
    }

    /// Assigns or unassigns the slots, and clears their importing state (CM-13).
    fn apply_assignment(
        &mut self,
        change: SlotAssignment,
        slots: &[Slot],
        cx: &mut Context<'_>,
    ) -> ReplyResult {
        for slot in slots {
            self.close_slot(*slot, SlotMark::Importing, CloseCause::Assigned, cx);
        }
        let owner = (change == SlotAssignment::Add).then_some(self.me());
        self.assign_slots(slots, owner, BindCause::Command, cx);
        self.defer_save_and_state_update();
        Ok(Reply::ok())
    }
}

fn parse_slot_list(command: &Command) -> Result<Vec<Slot>, Reply> {
    (2..command.len()).map(|index| parse_slot_argument(command, index)).collect()
}
