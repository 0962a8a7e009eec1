//! The table from slots to their owners, stored as ranges of slots with one owner.
//!
//! Rules: CS-5 … CS-7, CS-17.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_protocol::{Gather, NodeIx, Slot, SlotSet};

use crate::cluster::view::View;

/// A contiguous range of slots with the same owner.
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

/// The owner and the migration state of every slot. Clones share the owners until one changes them.
#[derive(Clone, Debug)]
pub(crate) struct SlotTable {
    /// The first slot and the owner of each range, in ascending order from slot 0. Adjacent ranges have different
    /// owners.
    owners: Arc<Vec<(Slot, Option<NodeIx>)>>,
    assigned: u16,
    /// My migrating slots, each with its target (CS-6).
    pub(crate) migrating: BTreeMap<Slot, NodeIx>,
    /// My importing slots, each with its source (CS-6).
    pub(crate) importing: BTreeMap<Slot, NodeIx>,
    /// `owner_not_claiming`: assigned slots that their owner no longer claims (CS-7).
    pub(crate) abandoned: SlotSet,
}

impl SlotTable {
    pub(crate) fn new() -> SlotTable {
        SlotTable {
            owners: Arc::new(vec![(Slot::FIRST, None)]),
            assigned: 0,
            migrating: BTreeMap::new(),
            importing: BTreeMap::new(),
            abandoned: SlotSet::empty(),
        }
    }

    /// The owner of a slot.
    #[inline]
    pub(crate) fn owner(&self, slot: Slot) -> Option<NodeIx> {
        self.owners[range_index_of(&self.owners, slot.number())].1
    }

    /// The first of `slots` that `owner` does not own.
    pub(crate) fn first_not_owned_by(&self, slots: &SlotSet, owner: NodeIx) -> Option<Slot> {
        self.runs(slots).iter().find(|run| run.owner != Some(owner)).map(|run| run.first)
    }

    /// Splits a set of slots into ranges with one owner each, in ascending order.
    pub(crate) fn runs(&self, slots: &SlotSet) -> Vec<OwnedRun> {
        let mut runs = Vec::new();
        for (first, last) in slots.runs() {
            let mut place = range_index_of(&self.owners, first.number());
            while let Some(&(begin, owner)) = self.owners.get(place).filter(|(begin, _)| *begin <= last) {
                place += 1;
                let end = self.owners.get(place).and_then(|(next, _)| Slot::new(next.number() - 1));
                runs.push(OwnedRun { first: begin.max(first), last: end.unwrap_or(last).min(last), owner });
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
        self.owners.iter().find(|(_, owner)| owner.is_none()).map(|(first, _)| *first)
    }

    /// The first slot whose owner passes a test.
    pub(crate) fn first_owned_by(&self, is_it: impl Fn(NodeIx) -> bool) -> Option<Slot> {
        self.owners.iter().find(|(_, owner)| owner.is_some_and(&is_it)).map(|(first, _)| *first)
    }

    /// Whether a claim at any epoch wins the slot: it has no owner, or the owner no longer claims it (CS-17).
    pub(crate) fn is_unclaimed(&self, slot: Slot) -> bool {
        self.owner(slot).is_none() || self.abandoned.contains(slot)
    }

    /// Filters out the slots that their owners no longer claim (WR-15).
    pub(crate) fn still_claimed(&self, slots: &SlotSet) -> SlotSet {
        if self.abandoned.is_empty() {
            return slots.clone();
        }
        slots.without(&self.abandoned)
    }

    /// Replaces a handshake's temporary node ID with the real ID (HS-6). An operator may have used the temporary ID in
    /// SETSLOT.
    pub(crate) fn rename(&mut self, from: NodeIx, to: NodeIx) {
        for node in
            self.migrating.values_mut().chain(self.importing.values_mut()).filter(|node| **node == from)
        {
            *node = to;
        }
        if self.owners.iter().any(|(_, owner)| *owner == Some(from)) {
            let owners = Arc::make_mut(&mut self.owners);
            owners
                .iter_mut()
                .filter(|(_, owner)| *owner == Some(from))
                .for_each(|(_, owner)| *owner = Some(to));
            owners.dedup_by_key(|(_, owner)| *owner);
        }
    }

    /// Sets the owner of slots, and returns their previous owners. The caller must update the nodes' slot sets.
    pub(crate) fn set_owner(&mut self, slots: &SlotSet, owner: Option<NodeIx>) -> BTreeSet<NodeIx> {
        let runs = self.runs(slots);
        let owners = Arc::make_mut(&mut self.owners);
        for run in &runs {
            assign_range(owners, *run, owner);
            self.assigned += owner.map_or(0, |_| run.len());
            self.assigned -= run.owner.map_or(0, |_| run.len());
        }
        runs.iter().filter_map(|run| run.owner).gather()
    }

    /// Returns the number of items recounted.
    pub(crate) fn assert_bookkeeping(&self, view: &View) -> usize {
        let is_canonical = self.owners.is_sorted_by(|one, next| one.0 < next.0 && one.1 != next.1);
        assert!(is_canonical && self.owners[0].0 == Slot::FIRST, "the slot ranges {:?}", self.owners);
        let mut assigned = 0;
        for run in self.runs(&SlotSet::range(Slot::FIRST, Slot::LAST)) {
            let Some(owner) = run.owner else { continue };
            let slots = &view.peer(owner).slots;
            assert!(
                slots.contains(run.first) && slots.end_of_run(run.first) == run.last,
                "the owner's slots differ from {run:?}"
            );
            assigned += run.len();
        }
        assert_eq!(self.assigned, assigned, "the number of assigned slots");
        let owned: u32 = view.order().iter().map(|node| u32::from(view.peer(*node).slots.len())).sum();
        assert_eq!(owned, u32::from(assigned), "the number of slots in the node table");
        self.owners.len()
    }
}

/// The index of the range that contains a slot.
#[inline]
fn range_index_of(owners: &[(Slot, Option<NodeIx>)], slot: u16) -> usize {
    owners.partition_point(|(first, _)| first.number() <= slot) - 1
}

/// Assigns a range of slots to another owner, and merges adjacent ranges with the same owner.
fn assign_range(owners: &mut Vec<(Slot, Option<NodeIx>)>, run: OwnedRun, to: Option<NodeIx>) {
    let place = range_index_of(owners, run.first.number());
    // Replace the entries that start within the range or directly after it.
    let next = Slot::new(run.last.number() + 1).map(|next| (next, range_index_of(owners, next.number())));
    let begin = place + usize::from(owners[place].0 < run.first);
    let end = next.map_or(owners.len(), |(_, place)| place + 1);
    let extends_previous = begin > 0 && owners[begin - 1].1 == to;
    let own = if extends_previous { None } else { Some((run.first, to)) };
    let behind = next.map(|(next, place)| (next, owners[place].1)).filter(|(_, owner)| *owner != to);
    owners.splice(begin..end, own.into_iter().chain(behind));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(18), ..ProptestConfig::default() })]

        #[test]
        fn cs_5_the_table_is_a_list_with_an_owner_for_each_slot(
            changes in prop::collection::vec((0..24u16, 0..24u16, prop::option::of(0..3u32)), 1..30),
        ) {
            // The test uses only the first and the last twelve slots.
            let slot = |number: u16| Slot::new(if number < 12 { number } else { 16_360 + number }).unwrap();
            let (mut table, mut list) = (SlotTable::new(), [None; 24]);
            for (one, other, owner) in changes {
                let (first, last, owner) = (one.min(other), one.max(other), owner.map(NodeIx));
                table.set_owner(&SlotSet::range(slot(first), slot(last)), owner);
                list[usize::from(first)..=usize::from(last)].fill(owner);
                prop_assert!((0..24).map(|number| table.owner(slot(number))).eq(list));
                prop_assert!(table.owners.windows(2).all(|pair| pair[0].0 < pair[1].0 && pair[0].1 != pair[1].1));
            }
        }
    }

    #[test]
    fn runs_end_where_the_owner_changes_or_the_set_has_a_gap() {
        let range = |first, last| SlotSet::range(Slot::new(first).unwrap(), Slot::new(last).unwrap());
        let one = Some(NodeIx(1));
        let two = Some(NodeIx(2));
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
