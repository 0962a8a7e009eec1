//! The table from slots to their owners. It is read and written in runs of neighbouring slots, which mostly have one
//! owner.
//!
//! Rules: CS-5 … CS-7, CS-17. Never: decides which claim wins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_protocol::{NodeIx, SLOT_COUNT, Slot, SlotSet};

const NOBODY: u32 = u32::MAX;

/// Neighbouring slots with the same owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OwnedRun {
    pub(crate) first: Slot,
    pub(crate) last: Slot,
    pub(crate) owner: Option<NodeIx>,
}

impl OwnedRun {
    pub(crate) fn slots(self) -> impl Iterator<Item = Slot> {
        (self.first.number()..=self.last.number()).filter_map(Slot::new)
    }

    pub(crate) fn len(self) -> u16 {
        self.last.number() - self.first.number() + 1
    }
}

/// Slot → owner, and what else is known of slots. Cheap to clone while nothing changes.
#[derive(Clone, Debug)]
pub(crate) struct SlotTable {
    owners: Arc<[u32; SLOT_COUNT as usize]>,
    assigned: u16,
    /// Slots that I move to another node (CS-6).
    pub(crate) migrating: BTreeMap<Slot, NodeIx>,
    /// Slots that I take over from another node (CS-6).
    pub(crate) importing: BTreeMap<Slot, NodeIx>,
    /// `owner_not_claiming`: bound slots whose owner stopped claiming them (CS-7).
    pub(super) abandoned: SlotSet,
}

impl SlotTable {
    pub(crate) fn new() -> SlotTable {
        SlotTable {
            owners: Arc::new([NOBODY; SLOT_COUNT as usize]),
            assigned: 0,
            migrating: BTreeMap::new(),
            importing: BTreeMap::new(),
            abandoned: SlotSet::empty(),
        }
    }

    /// The owner of a slot.
    pub(crate) fn owner(&self, slot: Slot) -> Option<NodeIx> {
        match self.owners[slot.index()] {
            NOBODY => None,
            owner => Some(NodeIx(owner)),
        }
    }

    /// The first of these slots that another node owns, or none.
    pub(crate) fn stray(&self, slots: &SlotSet, owner: NodeIx) -> Option<Slot> {
        self.runs(slots).iter().find(|run| run.owner != Some(owner)).map(|run| run.first)
    }

    /// These slots with their owners, ascending.
    pub(crate) fn runs(&self, slots: &SlotSet) -> Vec<OwnedRun> {
        let slot = |index: usize| Slot::new(index as u16).expect("it lies between two slots");
        let mut runs = Vec::new();
        for (first, last) in slots.runs() {
            let mut begin = first.index();
            while begin <= last.index() {
                let end = begin + leading_equal(&self.owners[begin..=last.index()]);
                runs.push(OwnedRun {
                    first: slot(begin),
                    last: slot(end - 1),
                    owner: self.owner(slot(begin)),
                });
                begin = end;
            }
        }
        runs
    }

    /// How many slots have an owner.
    pub(crate) fn assigned(&self) -> u16 {
        self.assigned
    }

    /// The first slot without an owner.
    pub(crate) fn first_unassigned(&self) -> Option<Slot> {
        if self.assigned == SLOT_COUNT { None } else { Slot::all().find(|slot| self.owner(*slot).is_none()) }
    }

    /// Whether any node may take the slot at any epoch: it has no owner, or one that stopped claiming it (CS-17).
    pub(crate) fn is_unclaimed(&self, slot: Slot) -> bool {
        self.owner(slot).is_none() || self.abandoned.contains(slot)
    }

    /// These slots without those that their owners stopped claiming (WR-15).
    pub(crate) fn still_claimed(&self, slots: &SlotSet) -> SlotSet {
        if self.abandoned.is_empty() {
            return slots.clone();
        }
        slots.without(&self.abandoned)
    }

    /// What belonged to a temporary id belongs to the real one (HS-6): an operator may have used the temporary one.
    pub(crate) fn rename(&mut self, from: NodeIx, to: NodeIx) {
        for node in
            self.migrating.values_mut().chain(self.importing.values_mut()).filter(|node| **node == from)
        {
            *node = to;
        }
        if self.owners.contains(&from.0) {
            for owner in Arc::make_mut(&mut self.owners).iter_mut().filter(|owner| **owner == from.0) {
                *owner = to.0;
            }
        }
    }

    /// Enters an owner and returns the owners before; the caller changes the records of the nodes.
    pub(crate) fn set_owner(&mut self, slots: &SlotSet, owner: Option<NodeIx>) -> BTreeSet<NodeIx> {
        let runs = self.runs(slots);
        let owners = Arc::make_mut(&mut self.owners);
        for run in &runs {
            owners[run.first.index()..=run.last.index()].fill(owner.map_or(NOBODY, |node| node.0));
            self.assigned += owner.map_or(0, |_| run.len());
            self.assigned -= run.owner.map_or(0, |_| run.len());
        }
        runs.iter().filter_map(|run| run.owner).collect()
    }
}

/// How many owners at the beginning are equal to the first.
fn leading_equal(owners: &[u32]) -> usize {
    let first = owners[0];
    // Without a branch for each slot, the comparison takes many at once.
    let is_equal = |chunk: &&[u32; 32]| chunk.iter().fold(0, |differ, other| differ | (other ^ first)) == 0;
    let whole = 32 * owners.as_chunks().0.iter().take_while(is_equal).count();
    whole + owners[whole..].iter().take_while(|other| **other == first).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_end_where_the_owner_changes_or_the_set_has_a_gap() {
        let range = |first, last| SlotSet::range(Slot::new(first).unwrap(), Slot::new(last).unwrap());
        let (one, two) = (Some(NodeIx(1)), Some(NodeIx(2)));
        let mut table = SlotTable::new();
        table.set_owner(&range(0, 99), one);
        assert_eq!(table.set_owner(&range(64, 199), two), BTreeSet::from([NodeIx(1)]));
        assert_eq!(table.assigned(), 200);
        let runs = table.runs(&range(0, 16_383).without(&range(70, 70)));
        let runs: Vec<_> =
            runs.iter().map(|run| (run.first.number(), run.last.number(), run.owner)).collect();
        assert_eq!(runs, [(0, 63, one), (64, 69, two), (71, 199, two), (200, 16_383, None)]);
    }
}
