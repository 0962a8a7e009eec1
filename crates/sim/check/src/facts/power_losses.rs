//! The power losses that hit an unsynced nodes.conf, each with the difference between the file that was read next and
//! the states that the node had since its last fsync.

use litemap::LiteMap;
use rcsim_observe::reason::PromotionCause;
use rcsim_observe::{Event, NodeView, Place, Record, WorldView};
use rcsim_protocol::{Change, Epoch, NodeFlags, NodeIx, Slot, SlotSet};

use super::{Facts, slot_maps};
use crate::turn::OwnState;

/// Why a file may lack what the node relied on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Damage {
    /// The file was being overwritten in place (NC-4).
    Torn,
    /// The disk had lied about its last fsync.
    Lie,
    /// The file had replaced the previous file without an fsync, and the disk has kept only a part of it.
    Cut,
    /// A promotion was written without an fsync (DV-123).
    UnsyncedPromotion,
}

/// The slots of each owner in a view; `None` has the unassigned ones.
pub(crate) type Owners = LiteMap<Option<NodeIx>, SlotSet>;

/// A power loss while nodes.conf had unsynced changes.
#[derive(Clone)]
pub(crate) struct PowerLoss {
    pub(crate) record: Record,
    /// `None` if the file can only have gone back to an earlier state, which the node never relied on.
    pub(crate) damage: Option<Damage>,
    pub(crate) before: OwnState,
    /// The last vote in the file that the disk has kept; `None` if that file is missing or cannot be parsed.
    pub(crate) kept_vote: Option<Epoch>,
    /// What the next process read; `None` until one has started.
    pub(crate) read: Option<ReadFile>,
    last_owners: Owners,
    /// The slots that each node owned in any state since the last fsync.
    owners_since_sync: Owners,
    /// Whether other nodes may have heard of a promotion that was not synced.
    has_unsynced_promotion: bool,
}

/// The view of the first process after a power loss.
#[derive(Clone)]
pub(crate) struct ReadFile {
    pub(crate) at_ns: u64,
    pub(crate) own: OwnState,
    pub(crate) is_master: bool,
    pub(crate) owners: Owners,
    /// The nodes that own slots although they are not masters.
    pub(crate) replicas_with_slots: Vec<NodeIx>,
    /// The slots with an owner, or none, that they had in no state since the last fsync.
    pub(crate) damaged: SlotSet,
    /// The other slots that lack their last owner: they are back in an earlier state.
    pub(crate) rolled_back: SlotSet,
    /// The node's own slots that the damage took from it.
    pub(crate) forgotten: SlotSet,
}

#[derive(Clone, Default)]
pub(crate) struct PowerLosses {
    losses: Vec<PowerLoss>,
    /// The nodes that knew others when the run began, with their own slots.
    founders: LiteMap<Place, (NodeIx, SlotSet)>,
}

impl PowerLosses {
    pub(super) fn note_founder(&mut self, place: Place, world: &dyn WorldView) {
        let member = world.node(place).filter(|node| node.table().len() > 1);
        if let Some((me, myself)) = member.and_then(|node| Some((node.me(), node.peer(node.me())?))) {
            self.founders.insert(place, (me, myself.slots));
        }
    }

    /// The power losses of a place, newest first.
    pub(crate) fn at(&self, place: Place) -> impl Iterator<Item = &PowerLoss> {
        self.losses.iter().rev().filter(move |loss| loss.record.place == Some(place))
    }

    pub(super) fn observe(facts: &mut Facts, place: Place, record: &Record, world: &dyn WorldView) {
        match record.event {
            Event::PoweredOff if world.config_was_unsynced(place) => {
                let loss = PowerLoss::new(facts, place, record, world);
                facts.power_losses.losses.extend(loss);
            }
            Event::Started { .. } => {
                let Some(node) = world.node(place) else { return };
                let is_unread = |it: &&mut PowerLoss| it.record.place == Some(place) && it.read.is_none();
                for loss in facts.power_losses.losses.iter_mut().filter(is_unread) {
                    loss.read = Some(loss.compare(node, record.at_ns));
                }
            }
            _ => (),
        }
    }

    fn first_owners(&self, place: Place) -> Owners {
        if !self.founders.contains_key(&place) {
            return owners_of([]);
        }
        owners_of(self.founders.values().cloned())
    }
}

impl PowerLoss {
    /// Replays the journal of the place: a copy of the slot table at each save would slow down every run.
    fn new(facts: &Facts, place: Place, record: &Record, world: &dyn WorldView) -> Option<PowerLoss> {
        let mut owners = facts.power_losses.first_owners(place);
        let mut since_sync = owners.clone();
        let mut synced_ns = 0;
        let mut is_promoted = false;
        let mut is_written = false;
        let mut is_read_back = false;
        for past in facts.journal.at(place).rev() {
            match &past.event {
                Event::SlotsMoved { to, slots, .. } => {
                    owners.iter_mut().for_each(|(_, owned)| *owned = owned.without(slots));
                    for table in [&mut owners, &mut since_sync] {
                        let owned = table.entry(*to).or_default();
                        *owned = owned.union(slots);
                    }
                }
                Event::ConfigSaved { fsync: true } => {
                    (since_sync, synced_ns) = (owners.clone(), past.at_ns);
                    (is_promoted, is_written, is_read_back) = (false, false, false);
                }
                Event::ConfigSaved { fsync: false } => is_written = is_promoted,
                Event::Promoted { cause, .. } => {
                    is_promoted = matches!(cause, PromotionCause::Election | PromotionCause::ManualFailover);
                }
                Event::Started { fresh, .. } => {
                    is_read_back = is_promoted;
                    let mut files = facts.power_losses.at(place).filter_map(|loss| loss.read.as_ref());
                    let read = files.find(|read| read.at_ns == past.at_ns).map(|read| read.owners.clone());
                    if let Some(read) = read.or_else(|| fresh.then(|| owners_of([]))) {
                        (since_sync, owners) = (read.clone(), read);
                    }
                }
                _ => (),
            }
        }
        let version = facts.servers.version_at(place, record.at_ns)?;
        let damage = if has_lied_since(place, synced_ns, facts, world) {
            Some(Damage::Lie)
        } else if !version.has(Change::ConfigIsReplaced) {
            Some(Damage::Torn)
        } else if was_cut(place, facts, world) {
            Some(Damage::Cut)
        } else {
            is_written.then_some(Damage::UnsyncedPromotion)
        };
        Some(PowerLoss {
            record: record.clone(),
            damage,
            before: *facts.before_turn.get(&place)?,
            kept_vote: world.durable_last_vote_epoch(place),
            read: None,
            last_owners: owners,
            owners_since_sync: since_sync,
            // A process syncs its own promotion before it announces it (EL-18), but not one that it has read from the
            // file of a killed process.
            has_unsynced_promotion: is_read_back || damage == Some(Damage::UnsyncedPromotion),
        })
    }

    fn compare(&self, node: &dyn NodeView, at_ns: u64) -> ReadFile {
        let is_master = |peer| {
            node.peer(peer)
                .is_some_and(|it| it.flags.any(NodeFlags::MASTER) && !it.flags.any(NodeFlags::SLAVE))
        };
        let owners = owners_of(slot_maps::owners(node));
        let beyond = |earlier: &Owners| {
            let new = owners.iter().map(|(owner, slots)| slots.without(&slots_of(earlier, *owner)));
            new.fold(SlotSet::empty(), |all, slots| all.union(&slots))
        };
        let damaged = beyond(&self.owners_since_sync);
        let changed = beyond(&self.last_owners);
        let lost = if self.has_unsynced_promotion { &changed } else { &damaged };
        ReadFile {
            at_ns,
            own: OwnState::of(node),
            is_master: is_master(node.me()),
            replicas_with_slots: owners.keys().flatten().copied().filter(|it| !is_master(*it)).collect(),
            forgotten: slots_of(&self.last_owners, Some(self.before.node)).intersection(lost),
            rolled_back: changed.without(&damaged),
            damaged,
            owners,
        }
    }
}

/// Whether the last save had no fsync, and the file has a hole or lacks the end of its last line.
fn was_cut(place: Place, facts: &Facts, world: &dyn WorldView) -> bool {
    let is_whole = |file: &[u8]| {
        let last_line = file.strip_suffix(b"\n").and_then(|lines| lines.rsplit(|byte| *byte == b'\n').next());
        last_line.is_some_and(|line| line.starts_with(b"vars ")) && !file.contains(&0)
    };
    let last_save = facts.journal.at(place).find(|it| matches!(it.event, Event::ConfigSaved { .. }));
    last_save.is_some_and(|it| it.event == Event::ConfigSaved { fsync: false })
        && world.stored_nodes_conf(place).is_some_and(|file| !is_whole(file))
}

/// Whether the disk has lied about an fsync that was reported at this time or later.
fn has_lied_since(place: Place, since_ns: u64, facts: &Facts, world: &dyn WorldView) -> bool {
    // A node reports an fsync in the turn after it.
    let lied_ns = world.disk_lied_until_ns(place);
    lied_ns > 0 && lied_ns + facts.timing.round_trip_ns >= since_ns
}

pub(crate) fn slots_of(owners: &Owners, owner: Option<NodeIx>) -> SlotSet {
    owners.get(&owner).cloned().unwrap_or_default()
}

fn owners_of(nodes: impl IntoIterator<Item = (NodeIx, SlotSet)>) -> Owners {
    let mut owners = Owners::new();
    let mut unassigned = SlotSet::range(Slot::FIRST, Slot::LAST);
    for (node, slots) in nodes.into_iter().filter(|(_, slots)| !slots.is_empty()) {
        unassigned = unassigned.without(&slots);
        owners.insert(Some(node), slots);
    }
    owners.insert(None, unassigned);
    owners
}
