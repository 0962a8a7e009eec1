//! `fix`: repairs a slot that was left migrating or importing.
//!
//! Rules: CL-23. First an owner is found or chosen, then one of four cases applies. Any other state is reported and
//! left unchanged.

use rcsim_protocol::{Reply, Slot};

use super::manager::{Manager, Reported};
use super::move_slot::{MoveFailed, MoveOptions};

/// Prints at once, with a dot per key.
const FIX_OPTIONS: MoveOptions =
    MoveOptions { quiet: false, keys_only: false, updates_list: false, prints_errors: true };

/// The nodes that are involved with the slot.
#[derive(Clone, Debug, Default)]
struct InvolvedNodes {
    /// Nodes that own the slot or have keys of it.
    owners: Vec<usize>,
    migrating: Vec<usize>,
    /// Nodes that are importing the slot, or have keys of it without being the owner.
    importing: Vec<usize>,
}

impl Manager {
    /// Repairs a slot that is migrating or importing on any node.
    pub(crate) async fn fix_open_slot(&mut self, slot: Slot) -> Result<(), Reported> {
        self.terminal.line(&format!(">>> Fixing open slot {slot}"));
        let owners = self.candidates(slot).await?;
        let single = (owners.len() == 1).then(|| owners[0]);
        let mut parties = self.parties(slot, owners, single).await?;
        let shown = [&parties.migrating, &parties.importing].map(|places| self.addresses(places));
        for (state, addresses) in
            ["migrating", "importing"].iter().zip(&shown).filter(|(_, list)| !list.is_empty())
        {
            self.terminal.line(&format!("Set as {state} in: {addresses}"));
        }
        let owner = match single {
            Some(owner) => owner,
            None => self.choose_owner(slot, &mut parties).await?,
        };
        self.demote_other_owners(slot, owner, &mut parties).await?;
        match (&parties.migrating[..], &parties.importing[..]) {
            (&[source], &[target]) => self.case_1(slot, source, target).await,
            ([], [_, ..]) => self.case_2(slot, owner, parties.importing).await,
            (&[source], [_, _, ..]) if self.have_no_keys(slot, &parties.importing).await => {
                self.case_3(slot, source, parties.importing).await
            }
            (&[source], []) if source == owner || self.has_no_key(slot, source).await? => {
                self.case_4(slot, source).await
            }
            _ => {
                let [migrating, importing] = shown;
                self.terminal.line(&format!(
                    "[ERR] Sorry, {} can't fix this slot yet (work in progress). Slot is set as migrating in \
                     {migrating}, as importing in {importing}, owner is {}",
                    self.tool.words.program,
                    self.address(owner)
                ));
                Err(Reported)
            }
        }
    }

    /// The masters that own the slot or have keys of it.
    async fn candidates(&mut self, slot: Slot) -> Result<Vec<usize>, Reported> {
        let mut owners = Vec::new();
        for place in self.masters() {
            if self.nodes[place].owns(slot) {
                owners.push(place);
            } else if self.count_keys(place, slot).await? > 0 {
                let address = self.address(place);
                self.terminal.line(&format!("*** Found keys about slot {slot} in non-owner node {address}!"));
                owners.push(place);
            }
        }
        Ok(owners)
    }

    async fn parties(
        &mut self,
        slot: Slot,
        owners: Vec<usize>,
        single: Option<usize>,
    ) -> Result<InvolvedNodes, Reported> {
        let mut parties = InvolvedNodes { owners, ..InvolvedNodes::default() };
        for place in self.masters() {
            let node = &self.nodes[place];
            if node.is_migrating(slot) {
                parties.migrating.push(place);
            } else if node.is_importing(slot) {
                parties.importing.push(place);
            } else if Some(place) != single && self.count_keys(place, slot).await? > 0 {
                let address = self.address(place);
                self.terminal.line(&format!("*** Found keys about slot {slot} in node {address}!"));
                parties.importing.push(place);
            }
        }
        Ok(parties)
    }

    /// Makes the node with the most keys of the slot its owner.
    async fn choose_owner(&mut self, slot: Slot, parties: &mut InvolvedNodes) -> Result<usize, Reported> {
        self.terminal.line(">>> No single clear owner for the slot, selecting an owner by # of keys...");
        let everybody: Vec<usize> = self.places().collect();
        let Some(owner) = self.holder_of_most(slot, &everybody).await else {
            self.terminal.line("[ERR] Can't select a slot owner. Impossible to fix.");
            return Err(Reported);
        };
        self.terminal.line(&format!("*** Configuring {} as the slot owner", self.address(owner)));
        self.close_slot(owner, slot).await?;
        self.set_owner(owner, slot, false).await?;
        self.nodes[owner].holdings.slots.insert(slot);
        parties.migrating.retain(|place| *place != owner);
        parties.importing.retain(|place| *place != owner);
        Ok(owner)
    }

    /// The master with the most keys of the slot, the first one if there are several. `None` if a master cannot be
    /// reached.
    pub(crate) async fn holder_of_most(&mut self, slot: Slot, places: &[usize]) -> Option<usize> {
        let mut most = None;
        for &place in places {
            if !self.nodes[place].is_master() {
                continue;
            }
            let keys = self.count_keys(place, slot).await.ok()?;
            if most.is_none_or(|(_, before)| keys > before) {
                most = Some((place, keys));
            }
        }
        most.map(|(place, _)| place)
    }

    /// Sets all other nodes that own the slot or have keys of it to importing; the next steps move the keys.
    async fn demote_other_owners(
        &mut self,
        slot: Slot,
        owner: usize,
        parties: &mut InvolvedNodes,
    ) -> Result<(), Reported> {
        if parties.owners.len() < 2 {
            return Ok(());
        }
        for place in parties.owners.clone().into_iter().filter(|place| *place != owner) {
            self.delete_slot(place, slot).await?;
            self.nodes[place].holdings.slots.remove(slot);
            self.set_slot_or_print(place, owner, slot, "node").await?;
            self.set_slot_or_print(place, owner, slot, "importing").await?;
            parties.importing.retain(|importing| *importing != place);
            parties.importing.push(place);
            parties.migrating.retain(|migrating| *migrating != place);
        }
        Ok(())
    }

    /// One node is migrating, one is importing: completes the move.
    async fn case_1(&mut self, slot: Slot, source: usize, target: usize) -> Result<(), Reported> {
        let [from, to] = [source, target].map(|place| self.address(place));
        self.terminal.line(&format!(">>> Case 1: Moving slot {slot} from {from} to {to}"));
        told(self.move_slot(source, target, slot, MoveOptions { updates_list: true, ..FIX_OPTIONS }).await)
    }

    /// Nodes are only importing: moves their keys to the owner.
    async fn case_2(&mut self, slot: Slot, owner: usize, importing: Vec<usize>) -> Result<(), Reported> {
        let address = self.address(owner);
        self.terminal.line(&format!(">>> Case 2: Moving all the {slot} slot keys to its owner {address}"));
        for place in importing.into_iter().filter(|place| *place != owner) {
            told(self.move_slot(place, owner, slot, MoveOptions { keys_only: true, ..FIX_OPTIONS }).await)?;
            self.terminal.line(&format!(">>> Setting {slot} as STABLE in {}", self.address(place)));
            self.close_slot(place, slot).await?;
        }
        for place in self.masters().into_iter().filter(|place| *place != owner) {
            self.set_slot_or_print(place, owner, slot, "NODE").await?;
        }
        Ok(())
    }

    /// One node is migrating, several are importing and none of them has keys: moves the slot to the intended one.
    async fn case_3(&mut self, slot: Slot, source: usize, importing: Vec<usize>) -> Result<(), Reported> {
        let open = &self.nodes[source].holdings.migrating;
        let meant = open.iter().find(|(open, _)| *open == slot).map(|(_, id)| id.clone());
        let target = importing.iter().copied().find(|place| Some(&self.nodes[*place].id) == meant.as_ref());
        match target {
            Some(target) => {
                let [from, to] = [source, target].map(|place| self.address(place));
                self.terminal.line(&format!(
                    ">>> Case 3: Moving slot {slot} from {from} to {to} and closing it on all the other importing nodes."
                ));
                told(self.move_slot(source, target, slot, FIX_OPTIONS).await)?;
            }
            None => {
                let what = "on both migrating and importing nodes.";
                self.terminal.line(&format!(">>> Case 3: Closing slot {slot} {what}"));
                self.close_slot(source, slot).await?;
            }
        }
        for place in importing.into_iter().filter(|place| Some(*place) != target) {
            self.close_slot(place, slot).await?;
        }
        Ok(())
    }

    /// One node is migrating, none is importing: it keeps the slot.
    async fn case_4(&mut self, slot: Slot, source: usize) -> Result<(), Reported> {
        self.terminal.line(&format!(">>> Case 4: Closing slot {slot} on {}", self.address(source)));
        self.close_slot(source, slot).await
    }

    async fn have_no_keys(&mut self, slot: Slot, places: &[usize]) -> bool {
        for &place in places {
            if self.count_keys(place, slot).await.is_ok_and(|keys| keys > 0) {
                return false;
            }
        }
        true
    }

    async fn has_no_key(&mut self, slot: Slot, place: usize) -> Result<bool, Reported> {
        let reply = self.request_or_print(place, &format!("CLUSTER GETKEYSINSLOT {slot} 10")).await?;
        Ok(matches!(&reply, Reply::Array(keys) if keys.is_empty()))
    }

    fn addresses(&self, places: &[usize]) -> String {
        places.iter().map(|place| self.address(*place)).collect::<Vec<_>>().join(",")
    }
}

/// Converts the result of a move whose error has already been printed.
pub(crate) fn told(moved: Result<(), MoveFailed>) -> Result<(), Reported> {
    moved.map_err(|MoveFailed(_)| Reported)
}
