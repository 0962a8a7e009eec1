//! The slots and the config epoch that each node claims for itself, as opposed to what other nodes believe.
//!
//! A claim is read again only when its node changes something about itself. It outlives the process: a dead master
//! still owns its slots until another node claims them with a greater epoch.
//!
//! A node that has never met the cluster may give itself the cluster's slots. Epochs only order the claims of one cluster,
//! so the claim of such a stranger does not count until the two meet.

use std::collections::BTreeSet;

use rcsim_observe::{Event, NodeView, Place, WorldView};
use rcsim_protocol::{Epoch, NodeFlags, NodeIx, Slot, SlotSet};

/// What a node claims for itself.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    pub(crate) node: NodeIx,
    pub(crate) is_master: bool,
    pub(crate) epoch: Epoch,
    pub(crate) slots: SlotSet,
    /// The slots that it did not claim at this epoch when its claim was read before.
    pub(crate) added: SlotSet,
    /// Since when the node has claimed exactly these slots, in ns.
    pub(crate) since_ns: u64,
}

impl Claim {
    /// Whether the node is a master with slots.
    pub(crate) fn owns_slots(&self) -> bool {
        self.is_master && !self.slots.is_empty()
    }

    fn exceeds(&self, taken: &SlotSet) -> bool {
        !self.slots.without(taken).is_empty()
    }
}

/// The claims of all places.
#[derive(Clone, Debug, Default)]
pub(crate) struct Claims {
    by_place: Vec<Option<Claim>>,
    /// Pairs of places that claim the same slot, the smaller place first.
    overlaps: BTreeSet<(Place, Place)>,
    /// The last claims of the node IDs that another ID has replaced at their place.
    former: Vec<Claim>,
    /// The slots that a master has ever claimed.
    pub(crate) ever_claimed: SlotSet,
    /// The places that have owned slots, or have known a node that does.
    members: BTreeSet<Place>,
    strangers: BTreeSet<Place>,
    /// Whether the run has begun with a cluster. If not, no group of nodes is more "the cluster" than another.
    was_formed: bool,
}

impl Claims {
    /// Whether an event at the node `me` may change its claim.
    pub(crate) fn may_change(event: &Event, me: Option<NodeIx>) -> bool {
        match event {
            Event::SlotsMoved { from, to, .. } => me.is_some() && (*from == me || *to == me),
            Event::Promoted { .. }
            | Event::Reconfigured { .. }
            | Event::ConfigEpochChanged { .. }
            | Event::IdentityChanged { .. }
            | Event::Started { .. } => true,
            _ => false,
        }
    }

    /// Reads the claim of a place. Without a process, the last claim remains.
    pub(crate) fn look_at(&mut self, place: Place, world: &dyn WorldView) {
        if self.by_place.len() <= place.index() {
            self.by_place.resize(place.index() + 1, None);
        }
        let Some(node) = world.node(place) else { return };
        let Some(myself) = node.peer(node.me()) else { return };
        if !self.admit(place, node, &myself.slots, world) {
            return;
        }
        let is_master = myself.flags.any(NodeFlags::MASTER);
        let is_same_epoch =
            |it: &&Claim| (it.node, it.is_master, it.epoch) == (node.me(), is_master, myself.config_epoch);
        let added = match self.of(place).filter(is_same_epoch) {
            Some(before) => myself.slots.without(&before.slots),
            None => myself.slots.clone(),
        };
        let mut claim = Claim {
            added,
            node: node.me(),
            is_master,
            epoch: myself.config_epoch,
            slots: myself.slots,
            since_ns: world.now_ns(),
        };
        let before = self.by_place[place.index()].as_ref();
        self.former.extend(before.filter(|before| before.node != claim.node).cloned());
        if is_master && !claim.added.is_empty() {
            self.ever_claimed = self.ever_claimed.union(&claim.added);
        }
        let same = before.filter(|before| before.slots == claim.slots && before.is_master == is_master);
        let is_new = same.inspect(|same| claim.since_ns = same.since_ns).is_none();
        self.by_place[place.index()] = Some(claim);
        if is_new {
            self.find_overlaps(place);
        }
    }

    /// Whether the node at this place claims slots of a cluster that it has never met.
    pub(crate) fn is_stranger(&self, place: Place) -> bool {
        self.strangers.contains(&place)
    }

    /// Reads the claims of the strangers that have met the cluster by now, and returns their places.
    pub(crate) fn look_at_strangers(&mut self, world: &dyn WorldView) -> Vec<Place> {
        let mut strangers = Vec::from_iter(self.strangers.iter().copied());
        strangers.iter().for_each(|place| self.look_at(*place, world));
        strangers.retain(|place| !self.is_stranger(*place));
        strangers
    }

    /// Decides whether a node with these slots is a stranger, and returns whether its claim counts.
    fn admit(&mut self, place: Place, node: &dyn NodeView, slots: &SlotSet, world: &dyn WorldView) -> bool {
        if self.members.contains(&place) {
            return true;
        }
        let has_met = self.owning().any(|(other, claim)| {
            node.peer(claim.node).is_some()
                || world.node(other).is_some_and(|it| it.peer(node.me()).is_some())
        });
        // New nodes that take over from a dead cluster are its successors.
        let has_rival = self
            .owning()
            .any(|(other, claim)| world.node(other).is_some() && !claim.slots.is_disjoint(slots));
        let is_first_look = self.of(place).is_none();
        self.was_formed |= is_first_look && !slots.is_empty();
        let may_be_stranger = self.was_formed && !has_met && !is_first_look;
        if may_be_stranger && (has_rival || self.is_stranger(place) && !slots.is_empty()) {
            self.strangers.insert(place);
            return false;
        }
        self.strangers.remove(&place);
        if has_met || !slots.is_empty() {
            self.members.insert(place);
        }
        true
    }

    fn find_overlaps(&mut self, place: Place) {
        self.overlaps.retain(|(a, b)| *a != place && *b != place);
        let Some(claim) = self.of(place).filter(|claim| claim.owns_slots()) else { return };
        let meets = |other: &(Place, &Claim)| other.0 != place && !other.1.slots.is_disjoint(&claim.slots);
        let others: Vec<Place> = self.owning().filter(meets).map(|(other, _)| other).collect();
        self.overlaps.extend(others.into_iter().map(|other| (place.min(other), place.max(other))));
    }

    /// The present or last claim of the node at a place.
    pub(crate) fn of(&self, place: Place) -> Option<&Claim> {
        self.by_place.get(place.index())?.as_ref()
    }

    /// The present or last claim of a node ID.
    pub(crate) fn of_node(&self, node: NodeIx) -> Option<&Claim> {
        self.by_place.iter().flatten().chain(self.former.iter().rev()).find(|claim| claim.node == node)
    }

    /// All nodes that claim to be masters with slots, dead or alive.
    pub(crate) fn owning(&self) -> impl Iterator<Item = (Place, &Claim)> {
        let all = self.by_place.iter().enumerate();
        all.filter_map(|(index, claim)| Some((Place(index as u32), claim.as_ref()?)))
            .filter(|(_, claim)| claim.owns_slots())
    }

    /// The places that own at least one slot that no other node claims with a greater epoch.
    pub(crate) fn true_owners(&self) -> Vec<Place> {
        let mut left: Vec<Option<SlotSet>> = vec![None; self.by_place.len()];
        for (place, rival) in self.overlaps().flat_map(|(a, b)| [(a, b), (b, a)]) {
            if let Some((claim, rival)) =
                self.of(place).zip(self.of(rival)).filter(|(a, b)| a.epoch < b.epoch)
            {
                let left = &mut left[place.index()];
                *left = Some(left.as_ref().unwrap_or(&claim.slots).without(&rival.slots));
            }
        }
        let places = self.owning().map(|(place, _)| place);
        places.filter(|place| left[place.index()].as_ref().is_none_or(|it| !it.is_empty())).collect()
    }

    /// The number of true owners for which `counts` holds. If several nodes claim the same slots with the same epoch
    /// (EP-6), they count as one.
    pub(crate) fn count_owners(&self, counts: impl Fn(&Claim) -> bool) -> u32 {
        let mut taken = SlotSet::empty();
        let mut count = 0;
        for claim in
            self.true_owners().iter().filter_map(|place| self.of(*place)).filter(|claim| counts(claim))
        {
            count += u32::from(claim.exceeds(&taken));
            taken = taken.union(&claim.slots);
        }
        count
    }

    /// The claim to a slot with the greatest epoch.
    pub(crate) fn owner_of(&self, slot: Slot) -> Option<(Place, &Claim)> {
        let claimants = self.owning().filter(|(_, claim)| claim.slots.contains(slot));
        claimants.max_by_key(|(place, claim)| (claim.epoch, std::cmp::Reverse(*place)))
    }

    /// Pairs of places that claim the same slot.
    pub(crate) fn overlaps(&self) -> impl Iterator<Item = (Place, Place)> {
        self.overlaps.iter().copied()
    }
}
