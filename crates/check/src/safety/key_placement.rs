//! S12: keys are stored where their slots are.
//!
//! This is checked when the views have had time to become equal. Left out: keys in slots without an owner (deleted by
//! an administrator, or reported by L11), nodes that are loading, and keys that a promoted replica has of a
//! slot which an operator took from its master by command: only a master deletes such keys (SO-11). It follows that no key is on two masters: one
//! of them does not own the slot, so it must be importing it, or the views differ, which L1 reports.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_observe::reason::ReconfigureCause;
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Gather, NodeIx, Slot, SlotSet};

use crate::catalogue::{Cost, InvariantInfo};
use crate::facts::Facts;
use crate::facts::group::groups;
use crate::facts::own_role::is_master;
use crate::facts::slots::moved_by_stale_mark;
use crate::facts::unowned::UnassignReason;
use crate::known;
use crate::liveness::settled::SettledState;
use crate::safety::sane_successor::moved_candidate;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S12",
    name: "keys live where slots live",
    kind: FindingKind::Safety,
    sentence: "From one heartbeat round after the last change on, a master holds keys only in slots that \
        it owns or imports.",
    rules: &["MG-5", "SO-11", "BT-7", "RP-28"],
    weaknesses: &[
        known::FOREIGN_CANDIDATE,
        known::STRANDED_KEYS,
        known::LOST_MARKS,
        known::ASYNCHRONOUS,
        known::DROPPED_KEYS,
        known::UNSYNCED_SUCCESSOR,
        known::RELEASED_SLOTS,
        known::STALE_MARK,
    ],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Fact(Fact::Keys)],
    events: &[EventKind::Promoted, EventKind::Reconfigured, EventKind::ReplicationUp, EventKind::SlotsMoved],
};

/// Masters and the slots of their keys.
#[derive(Clone, Default)]
pub(crate) struct KeyPlacement {
    /// Replicas that came from another shard and have not synchronised with their new master yet, with the
    /// weakness that lets their version be promoted nevertheless.
    newcomers: LiteMap<Place, &'static str>,
    /// Those of them that were promoted, with the slots whose keys they had then; and the nodes that copied their data.
    foreign: LiteMap<Place, (&'static str, BTreeSet<Slot>)>,
    /// The slots of other masters of which a replica had keys at its promotion.
    inherited: BTreeSet<(Place, Slot)>,
    /// The inherited slots whose keys a weakness left at a node, or at the master whose data it has copied.
    left_behind: LiteMap<Place, BTreeMap<Slot, &'static str>>,
    /// For each view, the slots that an old packet has taken from a node (W-SL-01) and that have not returned to it.
    stolen: BTreeMap<(Place, NodeIx), SlotSet>,
}

impl SettledState for KeyPlacement {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some(place) = record.place else { return };
        match record.event {
            Event::Reconfigured { cause, .. } if cause != ReconfigureCause::SlotsTaken => {
                self.newcomers.insert(place, moved_candidate(place, scene));
                self.foreign.remove(&place);
            }
            Event::ReplicationUp { master, full, .. } => {
                self.newcomers.remove(&place);
                let master = scene.world.place_of(master);
                let left_behind = master.and_then(|master| self.left_behind.get(&master)).cloned();
                self.left_behind.insert(place, left_behind.unwrap_or_default());
                if full {
                    match master.and_then(|master| self.foreign.get(&master)).cloned() {
                        Some(slots) => _ = self.foreign.insert(place, slots),
                        None => _ = self.foreign.remove(&place),
                    }
                }
            }
            Event::SlotsMoved { to: Some(to), ref slots, .. } => {
                self.stolen.entry((place, to)).and_modify(|stolen| *stolen = stolen.without(slots));
                if let Some((from, slots)) = moved_by_stale_mark(record, scene.world) {
                    let stolen = self.stolen.entry((place, from)).or_default();
                    *stolen = stolen.union(slots);
                }
            }
            Event::Promoted { old_master, .. } => {
                self.note_inheritance(place, old_master, scene);
                let Some(weakness) = self.newcomers.remove(&place) else { return };
                let slots = scene.world.node(place).map(NodeView::slots_with_keys);
                self.foreign.insert(place, (weakness, slots.into_iter().flatten().gather()));
            }
            _ => (),
        }
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for (place, node) in groups(scene).iter().flat_map(|group| &group.members) {
            if let Some((slot, owner)) = stray_slot(*place, *node, scene) {
                self.report(*place, *node, slot, owner, scene, findings);
            }
        }
    }
}

/// A slot of which a master has keys although another node owns it and it is not importing it; with the owner.
fn stray_slot(place: Place, node: &dyn NodeView, scene: Scene<'_>) -> Option<(Slot, NodeIx)> {
    if !is_master(node) || node.is_loading() {
        return None;
    }
    let importing: BTreeSet<Slot> = node.importing().into_iter().map(|(slot, _)| slot).gather();
    let atomic = &scene.facts.atomic_moves;
    node.slots_with_keys().into_iter().find_map(|slot| {
        let owner = node.owner(slot).filter(|owner| *owner != node.me())?;
        let is_expected = importing.contains(&slot)
            || atomic.is_importing(place, slot)
            || atomic.has_abandoned(place, slot) && is_paused(node);
        (!is_expected).then_some((slot, owner))
    })
}

/// Whether a master refuses writes although the cluster is up.
fn is_paused(node: &dyn NodeView) -> bool {
    let own = node.peer(node.me()).and_then(|myself| myself.slots.iter().next());
    node.state_ok() && own.is_some_and(|slot| !node.accepts_write(slot))
}

/// The weakness by which a replica that was just promoted has keys of a slot that it has not taken over.
fn why_left_behind(
    place: Place,
    node: &dyn NodeView,
    old_master: Option<NodeIx>,
    slot: Slot,
    scene: Scene<'_>,
) -> Option<&'static str> {
    let Facts { atomic_moves, unowned, .. } = scene.facts;
    let may_be_behind =
        |master| scene.find_running(master).is_none_or(|(_, it)| it.offset() != node.offset());
    if old_master.is_some_and(|master| atomic_moves.has_exported(master, slot) && may_be_behind(master)) {
        Some(known::ASYNCHRONOUS)
    } else {
        (unowned.why_unassigned(place, slot) == Some(UnassignReason::Released))
            .then_some(known::RELEASED_SLOTS)
    }
}

impl KeyPlacement {
    fn note_inheritance(&mut self, place: Place, old_master: Option<NodeIx>, scene: Scene<'_>) {
        let Some(node) = scene.world.node(place) else { return };
        let stolen = old_master.and_then(|master| self.stolen.get(&(place, master)));
        let copied = self.left_behind.remove(&place).unwrap_or_default();
        for slot in node.slots_with_keys().into_iter().filter(|slot| node.owner(*slot) != Some(node.me())) {
            self.inherited.insert((place, slot));
            let weakness = why_left_behind(place, node, old_master, slot, scene)
                .or(stolen.is_some_and(|it| it.contains(slot)).then_some(known::STALE_MARK))
                .or(copied.get(&slot).copied());
            self.left_behind.entry(place).or_default().extend(weakness.map(|weakness| (slot, weakness)));
        }
    }

    fn report(
        &self,
        place: Place,
        node: &dyn NodeView,
        slot: Slot,
        owner: NodeIx,
        scene: Scene<'_>,
        findings: &mut dyn Findings,
    ) {
        let text = format!(
            "{place} has {} keys of slot {slot}, which belongs to {}, and does not import it.",
            node.key_count(slot),
            scene.name(owner),
            place = scene.place_name(place)
        );
        let places = scene.places_of([owner]).into_iter().chain([place]).collect();
        let known_as = self.explain(place, node, slot, scene);
        let moves = &scene.facts.moves;
        let is_reassigned =
            moves.was_seized_from(node.me(), slot) || moves.was_reassigned(slot, node.me(), owner);
        if known_as.is_none() && self.inherited.contains(&(place, slot)) && is_reassigned {
            return;
        }
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }

    fn explain(
        &self,
        place: Place,
        node: &dyn NodeView,
        slot: Slot,
        scene: Scene<'_>,
    ) -> Option<&'static str> {
        let (me, moves) = (node.me(), &scene.facts.moves);
        if let Some((weakness, _)) = self.foreign.get(&place).filter(|(_, slots)| slots.contains(&slot)) {
            Some(weakness)
        } else if moves.gave_an_import_up(me, slot) {
            Some(known::STRANDED_KEYS)
        } else if moves.lost_an_import(me, slot)
            && scene.past_weakness_among(moves.lineage(me), known::LOST_MARKS).is_some()
        {
            Some(known::LOST_MARKS)
        } else if moves.inherits_departure(me, slot) {
            // Its keys were migrated away, and the promoted replica had not received all deletions.
            Some(known::ASYNCHRONOUS)
        } else if let Some(weakness) = self.left_behind.get(&place).and_then(|slots| slots.get(&slot)) {
            Some(weakness)
        } else {
            moves.inherits_dropped_keys(me, slot).then_some(known::DROPPED_KEYS)
        }
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::reason::{CloseCause, OpenCause, PromotionCause, SlotMark};

    use super::*;
    use rcsim_protocol::Epoch;

    use crate::testing::{CheckBench, SECOND, moved, node, promoted};

    /// The first slot of the second master.
    fn slot() -> Slot {
        Slot::new(5462).expect("a slot")
    }

    fn with_stray_key() -> CheckBench {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[0].node.keys.insert(slot(), 1);
        bench
    }

    #[test]
    fn a_master_with_a_key_of_another_ones_slot_is_found() {
        let mut bench = with_stray_key();
        bench.advance(60 * SECOND);
        assert_eq!(bench.known("S12"), [None]);
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[1].node.keys.insert(slot(), 1);
        bench.world.places[3].node.keys.insert(slot(), 1);
        bench.advance(60 * SECOND);
        assert_eq!(bench.broken("S12"), 0, "its owner may, and so may a replica");
        assert!(!bench.unjudged("S12"));
    }

    #[test]
    fn bt_7_a_node_that_imports_the_slot_may_have_its_keys() {
        let mut bench = with_stray_key();
        bench.world.places[0].node.importing.insert(slot(), node(1));
        bench.advance(60 * SECOND);
        assert_eq!(bench.broken("S12"), 0);
    }

    #[test]
    fn mig_10_the_successor_of_the_importing_node_does_not_know_that_it_imports() {
        let (slot, other) = (slot(), node(1));
        let mut bench = CheckBench::new(3, 3);
        let (mark, cause) = (SlotMark::Importing, OpenCause::Command);
        bench.event(0, Event::SlotOpened { slot, mark, other, cause });
        bench.event(0, Event::SlotClosed { slot, mark, other, cause: CloseCause::Demoted });
        bench.event(3, promoted(PromotionCause::Election, 0, 9));
        bench.world.places[3].node.lead(node(3));
        bench.world.places[3].node.keys.insert(slot, 4);
        bench.advance(90 * SECOND);
        assert_eq!(bench.known("S12"), [Some(known::LOST_MARKS)]);
    }

    /// The first master migrates the slot away; then these two are promoted, one after the other.
    fn let_go(winners: &[u32]) -> Vec<Option<&'static str>> {
        let (slot, other) = (slot(), node(1));
        let mut bench = CheckBench::new(3, 3);
        let (mark, cause) = (SlotMark::Migrating, OpenCause::Command);
        bench.event(0, Event::SlotOpened { slot, mark, other, cause });
        bench.event(0, Event::SlotClosed { slot, mark, other, cause: CloseCause::Given });
        let mut holder = 0;
        for winner in winners {
            bench.event(*winner, promoted(PromotionCause::Election, holder, 9));
            bench.world.places[*winner as usize].node.lead(node(*winner));
            holder = *winner;
        }
        bench.world.places[holder as usize].node.keys.insert(slot, 4);
        bench.advance(90 * SECOND);
        bench.known("S12")
    }

    #[test]
    fn lw_1_only_the_successor_may_not_know_that_keys_were_migrated() {
        assert_eq!(let_go(&[3]), [Some(known::ASYNCHRONOUS)]);
        assert_eq!(let_go(&[3, 0]), [Some(known::ASYNCHRONOUS)], "it came back with the data of its replica");
        assert_eq!(let_go(&[]), [None]);
    }

    #[test]
    fn w_el_03_a_winner_from_another_shard_has_the_keys_of_that_shard() {
        let won = |followed: bool| {
            let mut bench = CheckBench::new(3, 3);
            let (master, cause) = (node(0), ReconfigureCause::Migration);
            bench.event(4, Event::Reconfigured { master, was_master: false, cause });
            if followed {
                bench
                    .event(4, Event::ReplicationUp { master, full: true, offset: rcsim_protocol::Offset(9) });
            }
            bench.world.places[4].node.keys.insert(slot(), 4);
            bench.event(4, promoted(PromotionCause::Election, 0, 9));
            bench.world.places[4].node.lead(node(4));
            bench.advance(90 * SECOND);
            bench.known("S12")
        };
        assert_eq!(won(false), [Some(known::FOREIGN_CANDIDATE)]);
        assert_eq!(won(true), [None]);
    }

    #[test]
    fn w_el_03_the_keys_of_another_shard_go_on_to_the_replicas_of_the_winner() {
        let mut bench = CheckBench::new(3, 3);
        let (master, cause) = (node(0), ReconfigureCause::Migration);
        bench.event(4, Event::Reconfigured { master, was_master: false, cause });
        bench.world.places[4].node.keys.insert(slot(), 4);
        bench.event(4, promoted(PromotionCause::Election, 0, 9));
        bench.event(
            0,
            Event::Reconfigured { master: node(4), was_master: true, cause: ReconfigureCause::SlotsTaken },
        );
        bench.event(
            0,
            Event::ReplicationUp { master: node(4), full: true, offset: rcsim_protocol::Offset(9) },
        );
        bench.event(0, promoted(PromotionCause::Election, 4, 10));
        bench.world.places[0].node.keys.insert(slot(), 4);
        bench.advance(90 * SECOND);
        assert_eq!(bench.known("S12"), [Some(known::FOREIGN_CANDIDATE)]);
    }

    #[test]
    fn a_replica_that_synchronised_with_its_new_master_has_the_right_keys() {
        let mut bench = CheckBench::new(3, 3);
        let reconfigured = |cause| Event::Reconfigured { master: node(0), was_master: false, cause };
        bench.event(4, reconfigured(ReconfigureCause::Migration));
        bench.event(4, promoted(PromotionCause::Election, 0, 9));
        bench.event(4, reconfigured(ReconfigureCause::SlotsTaken));
        bench.event(4, promoted(PromotionCause::Election, 0, 10));
        bench.world.places[4].node.lead(node(4));
        bench.world.places[4].node.keys.insert(slot(), 4);
        bench.advance(90 * SECOND);
        assert_eq!(bench.known("S12"), [None]);
    }

    #[test]
    fn mig_4_keys_of_a_move_that_was_abandoned_are_stranded() {
        let stranded = Some(known::STRANDED_KEYS);
        for (cause, expected) in
            [(CloseCause::Stable, stranded), (CloseCause::Elsewhere, stranded), (CloseCause::Given, None)]
        {
            let (slot, other, mark) = (slot(), node(1), SlotMark::Importing);
            let mut bench = with_stray_key();
            bench.event(0, Event::SlotOpened { slot, mark, other, cause: OpenCause::Command });
            bench.event(0, Event::SlotClosed { slot, mark, other, cause });
            bench.advance(60 * SECOND);
            assert_eq!(bench.known("S12"), [expected]);
        }
    }

    #[test]
    fn so_11_only_the_keys_of_slots_that_were_lost_are_dropped_in_silence() {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[0].node.move_slots(0, 2, Epoch(9));
        bench.event(0, moved(0, 2, 9, false));
        bench.event(0, Event::KeysDropped { keys: 4 });
        bench.event(3, promoted(PromotionCause::Election, 0, 9));
        bench.world.places[3].node.lead(node(3));
        bench.world.places[3].node.keys.insert(slot(), 4);
        bench.advance(90 * SECOND);
        assert_eq!(bench.known("S12"), [None], "the slot of the key was never its own");
    }

    #[test]
    fn so_11_keys_that_were_dropped_in_silence_come_back_with_the_replica() {
        use rcsim_protocol::Version;
        // Later versions propagate the deletion (DV-14).
        for (version, expected) in [(Version::Redis70, Some(known::DROPPED_KEYS)), (Version::Redis74, None)] {
            let mut bench = CheckBench::of_version(3, 3, version);
            let owner = bench.world.places[0].node.owner(slot()).expect("an owner").0;
            bench.world.places[owner as usize].node.release_slots();
            bench.event(owner, crate::testing::moved(owner, 0, 8, false));
            bench.event(owner, Event::KeysDropped { keys: 4 });
            bench.event(3, promoted(PromotionCause::Election, owner, 9));
            bench.world.places[3].node.lead(node(3));
            bench.world.places[3].node.keys.insert(slot(), 4);
            bench.advance(90 * SECOND);
            assert_eq!(bench.known("S12"), [expected], "{version}");
        }
    }
}
