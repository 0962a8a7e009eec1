//! The keys of the simulated cluster. One key stands for all keys that share its fate: same slots, same copies.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Gather, Slot, SlotSet, key_slot};

use crate::case::{Case, shard_of_spares};
use crate::cluster_state::ClusterState;
use crate::disagreement::disagreements;
use crate::overlap::Overlap;

/// Further runs of slots without an owner share one sample.
const MOST_GAPS: usize = 8;

/// The data that a sample stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Data {
    /// The keys of a shard, on its master and replicas.
    Shard,
    /// The writes that this master has neither replicated nor saved.
    LastWrites(usize),
    /// The keys on a node outside the cluster.
    Outside(usize),
    /// The keys of open slots that have already moved to this node.
    Moved(usize),
    /// The keys that this master has in slots of others, or of nobody.
    Stray(usize),
    /// The keys of slots without an owner.
    Unowned,
}

/// A key that stands for some data.
#[derive(Clone, Debug)]
pub(crate) struct Sample {
    pub(crate) data: Data,
    pub(crate) slots: SlotSet,
    /// It stands for the keys of the databases other than 0, and is in database 1.
    pub(crate) is_in_other_database: bool,
    /// The key without `:0`, which DEBUG POPULATE appends.
    pub(crate) prefix: String,
    /// The nodes that have it, unless a case says that they are empty.
    pub(crate) copies: Vec<usize>,
}

impl Sample {
    pub(crate) fn key(&self) -> String {
        format!("{}:0", self.prefix)
    }

    pub(crate) fn slot(&self) -> Slot {
        key_slot(self.prefix.as_bytes())
    }

    /// The nodes that have the key in this case: in memory, or on disk if they are down.
    pub(crate) fn holders(&self, state: &ClusterState, case: &Case) -> Vec<usize> {
        let has_it = |node: &usize| match self.data {
            Data::Shard => case.nodes[*node].has_keys,
            Data::LastWrites(_) => case.runs(state, *node),
            Data::Outside(_) | Data::Moved(_) | Data::Stray(_) => true,
            Data::Unowned => case.holds_unowned_keys,
        };
        self.copies.iter().copied().filter(has_it).collect()
    }
}

/// The samples of a cluster.
pub(crate) fn samples(state: &ClusterState) -> Vec<Sample> {
    let mut samples = Vec::new();
    if !state.is_uncreated() {
        for slots in slot_classes(state) {
            let tag = (0_u32..).find(|tag| slots.contains(key_slot(tag.to_string().as_bytes())));
            let tag = tag.expect("every slot has a key");
            let strays = state.stray_keys.iter().filter(|stray| stray.keys_in(&slots) > 0);
            let mut kinds = data_of(state, &slots);
            kinds.extend(strays.map(|stray| (Data::Stray(stray.node), with_replicas(state, stray.node))));
            // Only MIGRATE and `--cluster fix` tell the databases apart.
            let is_moving =
                kinds.iter().any(|(data, _)| matches!(data, Data::Moved(_) | Data::Stray(_) | Data::Unowned));
            let databases: &[bool] =
                if is_moving && state.may_have_databases() { &[false, true] } else { &[false] };
            for (data, copies) in kinds {
                for &is_in_other_database in databases {
                    let prefix = format!("{{{tag}}}{}", samples.len());
                    samples.push(Sample {
                        data,
                        slots: slots.clone(),
                        is_in_other_database,
                        prefix,
                        copies: copies.clone(),
                    });
                }
            }
        }
    }
    samples
}

/// The slots in sets with the same claimants, disagreement and migration.
fn slot_classes(state: &ClusterState) -> Vec<SlotSet> {
    let claims = state.nodes.iter().map(|node| node.slots.clone());
    let disputed = disagreements(state).into_iter().map(|disagreement| disagreement.slots);
    let mut open = BTreeMap::new();
    for mark in &state.open_slots {
        open.entry((mark.node, !mark.is_source, mark.peer)).or_insert_with(SlotSet::empty).insert(mark.slot);
    }
    let mut classes = vec![SlotSet::range(Slot::FIRST, Slot::LAST)];
    let gaps = state.gaps().into_iter().take(MOST_GAPS);
    let strays = state.stray_keys.iter().map(|stray| stray.slots());
    for cut in claims
        .chain(disputed)
        .chain(open.into_values())
        .chain(gaps)
        .chain(strays)
        .filter(|cut| !cut.is_empty())
    {
        let halves = classes.iter().flat_map(|class| [class.intersection(&cut), class.without(&cut)]);
        classes = halves.filter(|class| !class.is_empty()).collect();
    }
    classes
}

fn data_of(state: &ClusterState, slots: &SlotSet) -> Vec<(Data, Vec<usize>)> {
    let claimants = state.select(|node| node.slots.overlaps(slots));
    let (outsiders, mut owners): (Vec<usize>, Vec<usize>) =
        claimants.iter().partition(|it| state.nodes[**it].is_outside);
    if owners.is_empty() {
        // A master that has dropped slots from its own table keeps their keys.
        let lines = state.member_views().flat_map(|(_, view)| &view.nodes);
        owners.extend(lines.filter(|it| it.slots.overlaps(slots)).find_map(|line| state.index_of(line.id)));
    }
    let mut data: Vec<(Data, Vec<usize>)> =
        outsiders.iter().map(|node| (Data::Outside(*node), vec![*node])).collect();
    if owners.is_empty() {
        let holder = state.likely_holder(slots).or(state.entry_node());
        data.extend(outsiders.is_empty().then(|| (Data::Unowned, Vec::from_iter(holder))));
        return data;
    }
    let mut copies: Vec<usize> = owners.iter().flat_map(|owner| with_replicas(state, *owner)).collect();
    if shard_of_spares(state).is_some_and(|master| owners.contains(&master)) {
        copies.extend(
            state
                .spares()
                .into_iter()
                .filter(|it| state.nodes[*it].slots.is_empty() || outsiders.contains(it)),
        );
    }
    data.push((Data::Shard, copies));
    data.extend(owners.iter().map(|owner| (Data::LastWrites(*owner), vec![*owner])));
    let marks = state.open_slots.iter().filter(|mark| slots.contains(mark.slot));
    let targets: BTreeSet<usize> = marks.flat_map(|mark| state.targets_of(mark)).gather();
    let targets = targets.into_iter().filter(|target| !owners.contains(target));
    data.extend(targets.map(|target| (Data::Moved(target), with_replicas(state, target))));
    data
}

fn with_replicas(state: &ClusterState, master: usize) -> Vec<usize> {
    let id = state.nodes[master].id;
    state.select(|node| node.id == id || node.master == Some(id))
}
