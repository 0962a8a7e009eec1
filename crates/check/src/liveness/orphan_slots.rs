//! L11: no slot remains without an owner, with a dead shard, or half open.
//!
//! This is checked against the nodes' own claims, not against what others believe. Slots that an administrator
//! deleted, or that never had an owner, may remain without one. A migration that is in progress, or that its operator
//! abandoned, has a mark on both ends, or on the end that was told first: such a slot is open, not half open. A slot
//! is half open if one end has its mark but the other end, which was told too, has lost its own; or if it was marked
//! because keys were found at a start.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::{OpenCause, SlotMark};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{NodeIx, Slot};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::group::groups;
use crate::facts::own_role::{is_master, master_of};
use crate::facts::slot_bitmap::SlotBitmap;
use crate::known;
use crate::liveness::settled::SettledState;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L11",
    name: "no slot left without an owner",
    kind: FindingKind::Liveness,
    sentence: "Unless an operator intends it, no slot stays without an owner, with a dead master whose \
        successor does not claim it, or in a migration that only one side knows of.",
    rules: &["SO-2", "SO-5", "MIG-10", "BT-7"],
    weaknesses: &[
        known::LOST_MARKS,
        known::TWO_MOVES,
        known::HANDED_TO_THE_DEAD,
        known::UNSYNCED_MARKS,
        known::KEYS_CAME_BACK,
        known::STALE_MARK,
        known::ASSIGNED_BY_HAND,
        known::TORN_FILE,
        known::LYING_DISK,
        known::UNSYNCED_PROMOTION,
        known::EMPTY_FILE,
        known::GRANT_OUTRANKED,
        known::FALSE_UPDATE,
    ],
    cost: Cost::PerQuietTime,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::SlotOpened),
        Observable::Event(EventKind::SlotClosed),
    ],
    events: &[EventKind::SlotsMoved, EventKind::SlotOpened, EventKind::SlotClosed],
};

/// Slots that need an owner.
#[derive(Clone, Default)]
pub(crate) struct OrphanSlots {
    /// Slots that any node ever claimed.
    owned: SlotBitmap,
    /// The last claim of each node. The shared facts forget it when another node takes its place.
    last_claims: LiteMap<NodeIx, SlotBitmap>,
    /// Slots that a node imports because it found keys of them at a start.
    found: BTreeSet<(Slot, NodeIx)>,
}

/// A problem with a slot: the places involved, the text, and the weakness that explains it.
type SlotProblem = (Vec<Place>, String, Option<&'static str>);

impl SettledState for OrphanSlots {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn begin(&mut self, scene: Scene<'_>) {
        scene.facts.places().for_each(|place| self.note_claim(place, scene));
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::SlotsMoved { from, to, .. } => {
                let me = scene.facts.identity(place);
                if me.is_some() && (from == me || to == me) {
                    self.note_claim(place, scene);
                }
            }
            Event::SlotOpened { slot, cause: OpenCause::KeysFound, .. } => {
                self.found.extend(scene.facts.identity(place).map(|me| (slot, me)));
            }
            Event::SlotClosed { slot, .. } => {
                scene.facts.identity(place).map(|me| self.found.remove(&(slot, me)));
            }
            _ => (),
        }
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        let complaints = self.unclaimed(scene).into_iter().chain(self.held_by_the_dead(scene));
        let half_open = groups(scene)
            .into_iter()
            .flat_map(|group| group.members)
            .find_map(|(place, node)| self.half_open(place, node, scene));
        for (places, text, known_as) in complaints.chain(half_open).collect::<Vec<_>>() {
            findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
        }
    }
}

impl OrphanSlots {
    /// Notes that the slots of a claim have an owner.
    fn note_claim(&mut self, place: Place, scene: Scene<'_>) {
        let Some(claim) = scene.facts.claims.of(place) else { return };
        self.last_claims.insert(claim.node, claim.bits.clone());
        if claim.owns_slots() {
            self.owned.unite(&claim.bits);
        }
    }

    /// Finds a slot that no node claims, dead or alive.
    fn unclaimed(&self, scene: Scene<'_>) -> Option<SlotProblem> {
        let mut covered = SlotBitmap::default();
        scene.facts.claims.owning().for_each(|(_, claim)| covered.unite(&claim.bits));
        covered.unite(scene.facts.slots.deleted());
        let slot = self.owned.first_beyond(&covered)?;
        let known_as = why_unclaimed(slot, self.vanished_with_its_owner(slot, scene), scene);
        let Facts { moves, slots, .. } = scene.facts;
        let places = scene.places_of(moves.given_to(slot).into_iter().chain(slots.robbed_of(slot)));
        Some((places, format!("Slot {slot} had an owner, and no node claims it any more."), known_as))
    }

    /// Whether a node claimed the slot to its end, and its host then started without nodes.conf.
    fn vanished_with_its_owner(&self, slot: Slot, scene: Scene<'_>) -> bool {
        let mut claims = scene.facts.vanished.iter().filter_map(|node| self.last_claims.get(node));
        claims.any(|slots| slots.contains(slot))
    }

    /// Finds a slot that only a dead master claims although it has a successor.
    fn held_by_the_dead(&self, scene: Scene<'_>) -> Option<SlotProblem> {
        let claims: Vec<_> = scene.facts.claims.owning().collect();
        claims.iter().filter(|(place, _)| scene.world.node(*place).is_none()).find_map(|(place, dead)| {
            let (home, _) = scene.facts.moves.heirs(dead.node).find_map(|node| scene.find_running(node))?;
            let mut others = SlotBitmap::default();
            claims
                .iter()
                .filter(|(other, _)| other != place)
                .for_each(|(_, claim)| others.unite(&claim.bits));
            let slot = dead.bits.first_beyond(&others)?;
            let is_given = scene.facts.moves.given_to(slot) == Some(dead.node);
            // The successor has been replaced too, by a node that has since lost its ID.
            let has_vanished_owner = was_of_the_vanished(slot, scene);
            let known_as = (is_given && scene.facts.slots.is_unshared(slot))
                .then_some(known::HANDED_TO_THE_DEAD)
                .or(scene.facts.tears.forgot(home, slot))
                .or((!is_given && was_lost_with_the_power(slot, scene)).then_some(known::UNSYNCED_MARKS))
                .or(has_vanished_owner.then_some(known::EMPTY_FILE))
                .or(scene.facts.unaccepted.was_given_away(slot).then_some(known::ASSIGNED_BY_HAND));
            // A promotion that was neither saved nor announced has not happened; the missing failover is L4's.
            let successor = scene.facts.identity(home);
            let mut listed = scene.all_running().filter_map(|(_, it)| it.owner(slot));
            let is_unannounced = match scene.running(home).and_then(master_of) {
                Some(master) if master == dead.node => listed.all(|owner| Some(owner) != successor),
                // It came back as a replica, and has moved to another shard since.
                _ => dead.bits.first_common(&others).is_none() && listed.all(|owner| owner == dead.node),
            };
            // The successor has passed the slot on to a node that an operator has reset.
            let is_deleted = scene.facts.slots.was_deleted(slot) && scene.facts.slots.was_given_up(slot);
            if known_as.is_none() && (is_unannounced || is_deleted) {
                return None;
            }
            let text = format!(
                "Slot {slot} belongs to {}, which is dead, and {}, its successor, does not claim it.",
                scene.place_name(*place),
                scene.place_name(home)
            );
            Some((vec![*place, home], text, known_as))
        })
    }

    /// Finds a mark on a running master whose counterpart is missing, or that no operator set.
    fn half_open(&self, place: Place, node: &dyn NodeView, scene: Scene<'_>) -> Option<SlotProblem> {
        if !is_master(node) {
            return None;
        }
        let importing = node.importing().into_iter().map(|(slot, other)| (slot, SlotMark::Importing, other));
        let migrating = node.migrating().into_iter().map(|(slot, other)| (slot, SlotMark::Migrating, other));
        importing.chain(migrating).find_map(|(slot, mark, other)| {
            let (word, counterpart) = match mark {
                SlotMark::Importing => ("importing", SlotMark::Migrating),
                SlotMark::Migrating => ("migrating", SlotMark::Importing),
            };
            if mark == SlotMark::Importing && self.found.contains(&(slot, node.me())) {
                let text = format!(
                    "{} marked slot {slot} as importing because it found keys of that slot at startup, \
                     and nothing clears the mark.",
                    scene.place_name(place)
                );
                return Some((vec![place], text, Some(known::KEYS_CAME_BACK)));
            }
            let known_as = lost_mark(slot, counterpart, other, scene)?;
            let name = scene.name(other);
            let text = format!(
                "{} has slot {slot} marked as {word}, but its partner {name} has lost its mark, so the \
                 migration cannot finish.",
                scene.place_name(place)
            );
            Some((scene.places_of([other]).into_iter().chain([place]).collect(), text, known_as))
        })
    }
}

/// The known weakness by which the last owner of a slot no longer claims it. `has_vanished` says that this owner is known to
/// have lost its nodes.conf, although no view may list it any more.
pub(super) fn why_unclaimed(slot: Slot, has_vanished: bool, scene: Scene<'_>) -> Option<&'static str> {
    let Facts { moves, slots, atomic_moves, false_updates, unaccepted, .. } = scene.facts;
    if was_lost_with_the_power(slot, scene) {
        Some(known::UNSYNCED_MARKS)
    } else if let Some(cause) = atomic_moves.why_unclaimed(slot) {
        Some(cause)
    } else if slots.robbed_of(slot).is_some() {
        Some(known::STALE_MARK)
    } else if false_updates.took(slot) {
        Some(known::FALSE_UPDATE)
    } else if has_vanished || was_of_the_vanished(slot, scene) {
        Some(known::EMPTY_FILE)
    } else if let Some(cause) = forgotten_by_its_owner(slot, scene) {
        Some(cause)
    } else if moves.was_contested(slot, None) {
        Some(known::TWO_MOVES)
    } else if moves.is_outranked(slot) || slots.has_fallen_back(slot) || unaccepted.was_given_away(slot) {
        Some(known::ASSIGNED_BY_HAND)
    } else {
        let replaced = moves.given_to(slot).is_some_and(|node| moves.successors(node).next().is_some());
        (replaced && slots.is_unshared(slot)).then_some(known::HANDED_TO_THE_DEAD)
    }
}

/// Whether a command gave the slot to a node whose host then lost power with an unsynced nodes.conf.
fn was_lost_with_the_power(slot: Slot, scene: Scene<'_>) -> bool {
    let moves = &scene.facts.moves;
    moves.given_to(slot).is_some_and(|node| moves.is_unsynced(slot, node))
}

/// Whether a node lost a mark that a command set there. The inner value is the weakness that explains it.
fn lost_mark(slot: Slot, mark: SlotMark, at: NodeIx, scene: Scene<'_>) -> Option<Option<&'static str>> {
    let moves = &scene.facts.moves;
    if !moves.is_expected(slot, mark, at) {
        return None;
    }
    let was_replaced = moves.successors(at).any(|successor| scene.find_running(successor).is_some());
    // A master of Valkey shares its marks, but only with replicas of Valkey (DV-23).
    let unshared = scene.past_weakness_among(moves.successors(at).chain([at]), known::LOST_MARKS);
    let Some((place, node)) = scene.find_running(at) else {
        // The dead master was not replaced and still has the mark in its nodes.conf.
        return was_replaced.then_some(unshared);
    };
    let marks = match mark {
        SlotMark::Importing => node.importing(),
        SlotMark::Migrating => node.migrating(),
    };
    if marks.iter().any(|(it, _)| *it == slot) {
        return None;
    }
    if moves.is_unsynced(slot, at) {
        return Some(Some(known::UNSYNCED_MARKS));
    }
    // An operator left an older mark on the slot, and nodes.conf has room for only that one.
    if mark == SlotMark::Importing
        && scene.facts.awake_since(place) > 0
        && node.migrating().iter().any(|(it, _)| *it == slot)
    {
        return None;
    }
    let has_fallen = moves.has_fallen(slot, mark, at);
    // An operator took the last slots of the shard, so no successor could have inherited the mark.
    let is_dissolved = has_fallen
        && moves.successors(at).next().is_none()
        && node.peer(at).is_some_and(|myself| myself.master.is_some());
    let known_as = unshared.filter(|_| was_replaced || has_fallen);
    (known_as.is_some() || !is_dissolved).then_some(known_as)
}

/// Whether other nodes assign the slot to a node that no longer exists, because its process restarted without
/// nodes.conf.
fn was_of_the_vanished(slot: Slot, scene: Scene<'_>) -> bool {
    let owners = scene.all_running().filter_map(|(_, node)| node.owner(slot));
    owners.into_iter().any(|owner| scene.facts.vanished.contains(&owner))
}

/// The weakness by which a power loss damaged the nodes.conf of the slot's owner. The others still list that
/// owner, unless it has come back as a replica (PK-14).
fn forgotten_by_its_owner(slot: Slot, scene: Scene<'_>) -> Option<&'static str> {
    let owners = scene.all_running().filter_map(|(_, node)| scene.world.place_of(node.owner(slot)?));
    let demoted = scene.facts.places().filter(|place| scene.facts.tears.lost_promotion(*place).is_some());
    owners.chain(demoted).find_map(|place| scene.facts.tears.forgot(place, slot))
}

#[cfg(test)]
mod tests;
