//! Finds writes that the owner of their slot does not serve at the moment, the nodes and disks that still have them,
//! and those without any copy.
//!
//! The result is only valid at this instant: when a node restarts or a replica takes over, the writes are served
//! again. So nothing is kept until the next call.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::{Loss, NoService, Place, Process, StoredData, Unreachable, WorldView};
use rcsim_protocol::{Slot, SlotSet};

use super::key_writes::{KeyWrites, contents_at};
use super::trail::Fate;
use super::{Server, WriteLedger, can_read_keys, explain, open_towards, owner, places};
use crate::change::Contents;

/// The writes that no client can read.
#[derive(Clone, Debug, Default)]
pub(super) struct Unserved {
    /// Writes without any copy.
    pub(super) losses: Vec<(Loss, Fate)>,
    groups: LiteMap<(NoService, Option<Place>), UnreachableGroup>,
    /// The places whose data files may have a missing write, and cannot be read.
    pub(super) unreadable_disks: BTreeSet<Place>,
}

/// Writes that exist and are unreachable for the same reason.
#[derive(Clone, Debug, Default)]
struct UnreachableGroup {
    writes: u64,
    slots: SlotSet,
    copies: BTreeSet<Place>,
}

/// The contents of the disks of hosts without a process. Each disk is read once.
#[derive(Default)]
struct Disks {
    contents: LiteMap<Place, StoredData>,
    are_all_copies_known: Option<bool>,
}

impl Unserved {
    pub(super) fn unreachable(&self) -> Vec<Unreachable> {
        let group = |((why, owner), group): (&(NoService, Option<Place>), &UnreachableGroup)| Unreachable {
            writes: group.writes,
            slots: group.slots.clone(),
            why: *why,
            owner: *owner,
            copies: group.copies.iter().copied().collect(),
        };
        self.groups.iter().map(group).collect()
    }
}

impl WriteLedger {
    /// Finds the writes in slots without a serving node, and those in incomplete migrations.
    pub(super) fn look_for_unserved(&self, world: &dyn WorldView) -> Unserved {
        let mut unserved = Unserved::default();
        let mut disks = Disks::default();
        let servers = Server::all(world);
        for (slot, keys) in &self.by_slot {
            let readers: Vec<Place> =
                places(world).filter(|place| answers_reads(*place, *slot, world)).collect();
            let settled = owner(*slot, &self.history, &servers).filter(|owner| readers.contains(owner));
            let open = settled.and_then(|owner| open_towards(*slot, owner, world));
            if settled.is_some() && open != Some(None) {
                continue;
            }
            if self.has_missed_eviction || !readers.iter().all(|place| can_read_keys(*place, world)) {
                continue;
            }
            let last_owner = settled.or_else(|| Some(self.history.claims.owner_of(*slot)?.0));
            let why = match last_owner {
                _ if settled.is_some() => NoService::HalfMoved,
                Some(owner) => why_not_served(owner, world),
                None => NoService::NoOwner,
            };
            for (key, held) in keys.iter().filter_map(|index| self.keys.get_index(*index)) {
                let read: Vec<Contents> =
                    readers.iter().filter_map(|place| contents_at(*place, key, world)).collect();
                if settled.is_some() && !read.is_empty() {
                    continue;
                }
                let copies = places(world).filter_map(|place| Some((place, disks.copy(place, key, world)?)));
                let unread = held.find_unserved(&read, &copies.collect::<Vec<_>>(), world.now_ns());
                if unread.writes > 0 {
                    let group = unserved.groups.entry((why, last_owner)).or_default();
                    group.writes += unread.writes;
                    group.slots.insert(*slot);
                    group.copies.extend(unread.keepers);
                }
                if unread.without_copy.is_empty()
                    || !disks.are_all_copies_known(&mut unserved.unreadable_disks, world)
                {
                    continue;
                }
                for (ack, missed) in unread.without_copy {
                    let Some(owner) = last_owner.or(ack.trail.by) else { continue };
                    let home = self.history.owner(*slot).unwrap_or(owner);
                    let (fate, remedies) = explain(key, *slot, &ack, missed, home, &self.history, world);
                    unserved.losses.push(KeyWrites::loss_of(
                        &ack,
                        key,
                        owner,
                        world.now_ns(),
                        fate,
                        remedies,
                    ));
                }
            }
        }
        unserved
    }
}

impl Disks {
    /// A node's copy of a key: from memory, or from its disk if it does not run.
    fn copy(&mut self, place: Place, key: &str, world: &dyn WorldView) -> Option<Contents> {
        if has_data_in_memory(place, world) {
            return contents_at(place, key, world);
        }
        let stored = self.contents.entry(place).or_insert_with(|| world.stored_data(place));
        stored.get(key.as_bytes()).map(Contents::of)
    }

    /// Whether the keys of all nodes and disks can be read. Adds the disks that cannot to `unreadable`.
    fn are_all_copies_known(&mut self, unreadable: &mut BTreeSet<Place>, world: &dyn WorldView) -> bool {
        *self.are_all_copies_known.get_or_insert_with(|| {
            let (nodes, disks): (Vec<_>, Vec<_>) =
                places(world).partition(|place| has_data_in_memory(*place, world));
            unreadable.extend(disks.into_iter().filter(|place| !world.can_read_stored_data(*place)));
            unreadable.is_empty() && nodes.into_iter().all(|place| can_read_keys(place, world))
        })
    }
}

/// Why the owner of a slot does not serve it.
pub(crate) fn why_not_served(owner: Place, world: &dyn WorldView) -> NoService {
    match world.process(owner) {
        Process::Down | Process::Off => NoService::OwnerDown,
        Process::Paused => NoService::OwnerPaused,
        Process::Running if world.node(owner).is_some_and(|node| node.is_loading()) => {
            NoService::OwnerLoading
        }
        Process::Running => NoService::ClusterDown,
    }
}

pub(super) fn has_data_in_memory(place: Place, world: &dyn WorldView) -> bool {
    world.node(place).is_some_and(|node| !node.is_loading())
}

/// Whether this node answers a read of an existing key in this slot.
fn answers_reads(place: Place, slot: Slot, world: &dyn WorldView) -> bool {
    let node = if world.process(place) == Process::Running { world.node(place) } else { None };
    node.is_some_and(|node| {
        let is_up = node.state_ok() || node.settings().cluster_allow_reads_when_down;
        is_up && node.owner(slot) == Some(node.me()) && !node.is_loading()
    })
}
