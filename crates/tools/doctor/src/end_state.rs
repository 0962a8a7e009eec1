//! Judges a simulated cluster at the end of a trial: slots, open slots, members, replicas and keys.

use std::collections::BTreeSet;

use rcsim_observe::{NodeView, Place, WorldView};
use rcsim_protocol::{NodeFlags, SLOT_COUNT, SlotSet};

use crate::case::Case;
use crate::cluster_state::ClusterState;
use crate::keys::Sample;

/// The defects that are left.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct EndState {
    /// The number of slots that no master serves.
    pub(crate) unserved: u16,
    pub(crate) has_open_slots: bool,
    /// Running members name different owners of a slot.
    pub(crate) has_disagreement: bool,
    /// The nodes that a member lists, but flags as failing or without an address.
    pub(crate) flagged: BTreeSet<usize>,
    /// The running nodes that some member does not list.
    pub(crate) outside: BTreeSet<usize>,
    /// The masters with slots that have no replica with a working link.
    pub(crate) without_replica: BTreeSet<usize>,
}

impl EndState {
    pub(crate) fn of(state: &ClusterState, world: &dyn WorldView) -> EndState {
        let running: Vec<(usize, &dyn NodeView)> = running(world).collect();
        let mut end = EndState::default();
        let mut served = SlotSet::empty();
        for (index, node) in &running {
            let Some(me) = node.peer(node.me()) else { continue };
            let is_member = !state.nodes[*index].is_outside || node.table().len() > 1;
            if node.state_ok() && is_member {
                served = served.union(&me.slots);
            }
            end.has_open_slots |=
                me.master.is_none() && !(node.migrating().is_empty() && node.importing().is_empty());
            let follows = |(_, other): &(usize, &dyn NodeView)| {
                other.replication_up()
                    && other.peer(other.me()).is_some_and(|it| it.master == Some(node.me()))
            };
            if !me.slots.is_empty() && !running.iter().any(follows) {
                end.without_replica.insert(*index);
            }
            if is_member {
                end.compare(*node, &running, world);
            }
        }
        end.unserved = SLOT_COUNT - served.len();
        end
    }

    /// Whether all but the lack of replicas is in order.
    pub(crate) fn is_repaired(&self) -> bool {
        *self == EndState { without_replica: self.without_replica.clone(), ..EndState::default() }
    }

    /// Adds the defects of another case.
    pub(crate) fn add(&mut self, other: &EndState) {
        self.unserved = self.unserved.max(other.unserved);
        self.has_open_slots |= other.has_open_slots;
        self.has_disagreement |= other.has_disagreement;
        self.flagged.extend(&other.flagged);
        self.outside.extend(&other.outside);
        self.without_replica.extend(&other.without_replica);
    }

    /// Holds a member's table against the running nodes.
    fn compare(&mut self, member: &dyn NodeView, running: &[(usize, &dyn NodeView)], world: &dyn WorldView) {
        for (index, other) in running {
            match (member.peer(other.me()), other.peer(other.me())) {
                (Some(seen), Some(own)) => self.has_disagreement |= seen.slots != own.slots,
                _ => _ = self.outside.insert(*index),
            }
        }
        let is_flagged = |flags: NodeFlags| flags.any(NodeFlags::PFAIL | NodeFlags::FAIL | NodeFlags::NOADDR);
        let flagged =
            member.table().into_iter().filter(|it| member.peer(*it).is_some_and(|it| is_flagged(it.flags)));
        self.flagged.extend(flagged.filter_map(|node| Some(world.place_of(node)?.index())));
    }
}

/// The fate of a sample key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Fate {
    /// The master that serves its slot lacks it, or no copy is left.
    pub(crate) is_lost: bool,
    /// The masters that serve its slot without it.
    pub(crate) heirs: BTreeSet<usize>,
    /// The nodes that had a copy of the lost key, and have deleted it.
    pub(crate) wiped: BTreeSet<usize>,
}

impl Fate {
    /// Adds the losses of another moment or case.
    pub(crate) fn add(&mut self, other: Fate) {
        self.is_lost |= other.is_lost;
        self.heirs.extend(other.heirs);
        self.wiped.extend(other.wiped);
    }
}

/// The fate of each sample. Clients follow the table of the entry node. `other_keys` has the keys in database 1, each
/// with its node.
pub(crate) fn fates(
    state: &ClusterState,
    case: &Case,
    samples: &[Sample],
    world: &dyn WorldView,
    other_keys: &BTreeSet<(usize, String)>,
) -> Vec<Fate> {
    let entry = state.entry_node().and_then(|node| world.node(Place(node as u32)));
    let fate = |sample: &Sample| {
        let key = sample.key();
        let slot = sample.slot();
        let runs = |node: usize| world.node(Place(node as u32)).is_some();
        let has_key = |node: usize| match sample.is_in_other_database {
            true => other_keys.contains(&(node, key.clone())),
            false => world.stored_value(Place(node as u32), key.as_bytes()).is_some(),
        };
        let holders = sample.holders(state, case);
        let owner = entry
            .and_then(|entry| world.place_of(entry.owner(slot)?))
            .map(Place::index)
            .filter(|it| runs(*it));
        let imports = |(index, node): (usize, &dyn NodeView)| {
            has_key(index) && node.importing().iter().any(|it| it.0 == slot)
        };
        let is_kept = match owner {
            Some(owner) => has_key(owner) || running(world).any(imports),
            None => running(world).any(|(node, _)| has_key(node)) || holders.iter().any(|node| !runs(*node)),
        };
        match is_kept {
            true => Fate::default(),
            false => Fate {
                is_lost: true,
                heirs: owner.into_iter().collect(),
                wiped: holders.into_iter().filter(|node| runs(*node) && !has_key(*node)).collect(),
            },
        }
    };
    // Where there is only database 0, a sample of another one shares the fate of its twin, which comes before it.
    let twin =
        |index: usize| index - usize::from(samples[index].is_in_other_database && !case.has_databases(state));
    (0..samples.len()).map(|index| fate(&samples[twin(index)])).collect()
}

fn running(world: &dyn WorldView) -> impl Iterator<Item = (usize, &dyn NodeView)> {
    (0..world.place_count()).map(Place).filter_map(|place| Some((place.index(), world.node(place)?)))
}
