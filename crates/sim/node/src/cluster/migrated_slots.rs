//! The slot table's side of slot migration: the owner of a job's slots, and the takeover by the target.
//!
//! Rules: DV-58, DV-59. The jobs themselves are in `migration`.

use rcsim_observe::reason::BindCause;
use rcsim_protocol::{NodeIx, Slot, SlotSet};

use crate::cluster::Cluster;
use crate::context::Context;

impl Cluster {
    /// The owner of these slots, if one node owns all of them.
    pub(crate) fn single_owner(&self, slots: &SlotSet) -> Option<NodeIx> {
        let owner = self.slots.owner(slots.iter().next()?)?;
        slots.iter().all(|slot| self.slots.owner(slot) == Some(owner)).then_some(owner)
    }

    /// A counter that changes whenever a role or a slot owner changes.
    pub(crate) fn topology_version(&self) -> u64 {
        self.view.topology_version()
    }

    /// Makes this node the owner of slots that it has imported, under a new config epoch (DV-58).
    pub(crate) fn take_migrated_slots(&mut self, slots: &SlotSet, cx: &mut Context<'_>) {
        let slots: Vec<Slot> = slots.iter().collect();
        self.bump_config_epoch(cx);
        self.assign_slots(&slots, Some(self.me()), BindCause::Migration, cx);
        self.update_state(cx);
        self.deferred.save_durably();
        self.schedule_announcement();
    }
}
