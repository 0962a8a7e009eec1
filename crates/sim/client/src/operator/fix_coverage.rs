//! `fix`: repairs slots without an owner, and slots with several owners.
//!
//! Rules: CL-24, CL-26. Before it assigns a slot it always asks for confirmation, even with `--cluster-yes`.

use rcsim_protocol::{Reply, Slot};

use super::fix_open_slot::told;
use super::manager::{Manager, Reported};
use super::move_slot::MoveOptions;
use super::render::slot_list;

/// Moves only keys, prints a dot per key and reports errors.
const KEYS_ONLY: MoveOptions =
    MoveOptions { quiet: false, keys_only: true, updates_list: false, prints_errors: true };

/// Slots without an owner, each with the masters that have keys of it.
type Uncovered = Vec<(Slot, Vec<usize>)>;

impl Manager {
    /// Assigns owners to these slots (CL-24). Returns an error if no slot got one.
    pub(crate) async fn fix_coverage(&mut self, slots: Vec<Slot>) -> Result<(), Reported> {
        self.terminal.line(">>> Fixing slots coverage...");
        let mut nowhere = Uncovered::new();
        let mut single = Uncovered::new();
        let mut several = Uncovered::new();
        for slot in slots {
            let holders = self.holders(slot).await?;
            let group = match holders[..] {
                [] => &mut nowhere,
                [_] => &mut single,
                _ => &mut several,
            };
            group.push((slot, holders));
        }
        let fixed = self.cover_empty(nowhere).await?
            + self.cover_with_holders(single).await?
            + self.cover_by_moving(several).await?;
        if fixed > 0 { Ok(()) } else { Err(Reported) }
    }

    /// The masters that have keys of the slot.
    async fn holders(&mut self, slot: Slot) -> Result<Vec<usize>, Reported> {
        let mut holders = Vec::new();
        for place in self.places() {
            if !self.nodes[place].is_master() {
                continue;
            }
            match self.request_or_print(place, &format!("CLUSTER GETKEYSINSLOT {slot} 1")).await? {
                Reply::Array(keys) if !keys.is_empty() => holders.push(place),
                _ => {}
            }
        }
        Ok(holders)
    }

    /// Prints the slots and asks for confirmation.
    async fn may_cover(&mut self, slots: &Uncovered, where_keys_are: &str, what_to_do: &str) -> bool {
        if slots.is_empty() {
            return false;
        }
        self.terminal.line(&format!("The following uncovered slots have {where_keys_are}:"));
        self.terminal.line(&slot_list(&slots.iter().map(|(slot, _)| *slot).collect()));
        self.terminal.confirms(&format!("Fix these slots by {what_to_do}? (type 'yes' to accept): ")).await
    }

    /// No node has keys of the slot: assigns it to any master.
    async fn cover_empty(&mut self, slots: Uncovered) -> Result<usize, Reported> {
        if !self.may_cover(&slots, "no keys across the cluster", "covering with a random node").await {
            return Ok(0);
        }
        if self.masters().is_empty() {
            // The real redis-cli aborts here.
            self.terminal.print_error("*** Assertion failed: no master is reachable");
            return Err(Reported);
        }
        for (slot, _) in &slots {
            let masters = self.masters();
            let below = u32::try_from(masters.len()).expect("fewer masters than u32 holds");
            let owner = masters[self.terminal.shell().draw(below).await as usize];
            self.cover(*slot, owner).await?;
        }
        Ok(slots.len())
    }

    /// One node has keys of the slot: assigns it to that node.
    async fn cover_with_holders(&mut self, slots: Uncovered) -> Result<usize, Reported> {
        if !self.may_cover(&slots, "keys in just one node", "covering with those nodes").await {
            return Ok(0);
        }
        for (slot, holders) in &slots {
            self.cover(*slot, holders[0]).await?;
        }
        Ok(slots.len())
    }

    async fn cover(&mut self, slot: Slot, owner: usize) -> Result<(), Reported> {
        self.terminal.line(&format!(">>> Covering slot {slot} with {}", self.address(owner)));
        self.set_owner(owner, slot, false).await?;
        self.nodes[owner].holdings.slots.insert(slot);
        Ok(())
    }

    /// Several nodes have keys of the slot: moves all keys to one of them.
    async fn cover_by_moving(&mut self, slots: Uncovered) -> Result<usize, Reported> {
        if !self.may_cover(&slots, "keys in multiple nodes", "moving keys into a single node").await {
            return Ok(0);
        }
        for (slot, holders) in &slots {
            let target = self.holder_of_most(*slot, holders).await.ok_or(Reported)?;
            self.terminal.line(&format!(">>> Covering slot {slot} moving keys to {}", self.address(target)));
            self.set_owner(target, *slot, true).await?;
            self.nodes[target].holdings.slots.insert(*slot);
            for &source in holders.iter().filter(|place| **place != target) {
                self.move_keys_to(*slot, source, target).await?;
            }
        }
        Ok(slots.len())
    }

    /// Moves the keys of one node. The target is set to importing, because it would redirect MIGRATE otherwise.
    async fn move_keys_to(&mut self, slot: Slot, source: usize, target: usize) -> Result<(), Reported> {
        self.set_slot_or_print(source, target, slot, "NODE").await?;
        self.set_slot_or_print(source, target, slot, "IMPORTING").await?;
        told(self.move_slot(source, target, slot, KEYS_ONLY).await)?;
        self.close_slot(source, slot).await
    }

    /// Keeps one of several owners and moves the keys of the others to it (CL-26).
    pub(crate) async fn fix_owners(&mut self, slot: Slot, owners: &[usize]) -> Result<(), Reported> {
        self.terminal.line(&format!(">>> Fixing multiple owners for slot {slot}..."));
        let owner = self.holder_of_most(slot, owners).await.unwrap_or(owners[0]);
        self.terminal.line(&format!(">>> Setting slot {slot} owner: {}", self.address(owner)));
        self.set_owner(owner, slot, false).await?;
        for place in self.masters().into_iter().filter(|place| *place != owner) {
            let keys = self.count_keys(place, slot).await?;
            // An error for an unassigned slot does not matter.
            let _ = self.delete_slot(place, slot).await;
            self.set_slot_or_print(place, owner, slot, "node").await?;
            if keys > 0 {
                told(self.move_slot(place, owner, slot, KEYS_ONLY).await)?;
            }
        }
        Ok(())
    }
}
