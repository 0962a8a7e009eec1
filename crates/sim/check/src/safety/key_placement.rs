//! S12: keys are stored where their slots are.
//!
//! This is checked when the views have had time to become equal. Left out: keys in slots without an owner (deleted by
//! an administrator, or reported by L11), and nodes that are loading. It follows that no key is on two masters: one of
//! them does not own the slot, so it must be importing it, or the views differ, which L1 reports.

use std::sync::Arc;

use rcsim_observe::reason::{BindCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{Offset, SlotSet};

use crate::facts::group::groups;
use crate::facts::own_role::is_master;
use crate::facts::slot_history::{SlotHistory, histories};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, InvariantInfo, Scene, Scope, SettledState, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S12",
    name: "keys live where slots live",
    kind: FindingKind::Safety,
    sentence: "From one heartbeat round after the last change on, a master holds keys only in slots that \
        it owns or imports.",
    rules: &["MG-5", "SO-11", "BT-7", "RP-28"],
    cost: Cost::PerQuietTime,
    needs: &[Observable::Fact(Fact::NodeTable), Observable::Fact(Fact::Keys)],
    events: &[EventKind::Promoted, EventKind::SlotsMoved],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "a master kept keys of a slot that it does not own",
    evidence: Evidence::Last(&[
        &[EventKind::SlotsMoved, EventKind::Promoted, EventKind::Reconfigured],
        &[EventKind::SlotOpened, EventKind::SlotClosed],
        &[EventKind::KeysMigrated, EventKind::MigrateFailed, EventKind::DataLoaded],
    ]),
    section: "Data",
    manual: MANUAL,
};

const MANUAL: &str = "\
A master holds a key only if it owns or imports the key's slot, and a key exists on two masters only if the slot is open
on one of them. This is checked one heartbeat round after the last change in the cluster, for slots that have an owner.
The exemptions are `reassigned-slot`, `deleted-slot`, `split-shard` and `paused-cleanup`.";

#[derive(Clone, Default)]
pub(crate) struct KeyPlacement {
    handovers: Arc<Vec<Handover>>,
}

/// The data of a node just after it was promoted, or had given up slots.
#[derive(Clone)]
pub(crate) struct Handover {
    pub(crate) place: Place,
    pub(crate) at_ns: u64,
    pub(crate) offset: Offset,
    /// At a promotion, or when a command left its slots without an owner, the slots of which it had keys without owning them.
    pub(crate) inherited: SlotSet,
}

/// The detail of a violation.
pub(crate) struct StrayKeys {
    pub(crate) holder: Place,
    pub(crate) history: Arc<SlotHistory>,
    /// The handovers of all nodes, oldest first.
    pub(crate) handovers: Arc<Vec<Handover>>,
}

impl SettledState for KeyPlacement {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, _: &mut dyn Findings) {
        let Some((place, node)) = scene.node_of(record) else { return };
        let inherited = match record.event {
            Event::Promoted { .. } => foreign_slots(node),
            Event::SlotsMoved { from, to, cause, .. } if from == Some(node.me()) => match (to, cause) {
                (None, BindCause::Command) => foreign_slots(node),
                _ => SlotSet::empty(),
            },
            _ => return,
        };
        let handover = Handover { place, at_ns: record.at_ns, offset: node.offset(), inherited };
        Arc::make_mut(&mut self.handovers).push(handover);
    }

    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        for &(holder, node) in groups(scene).iter().flat_map(|group| &group.members) {
            for history in self.classes(stray_slots(node), scene) {
                let slot = history.slot;
                let Some(owner) = node.owner(slot) else {
                    continue;
                };
                if is_arriving(&history, holder, scene) {
                    continue;
                }
                let text = format!(
                    "{} has {} keys of slot {slot}, which belongs to {}, and does not import it.",
                    scene.place_name(holder),
                    node.key_count(slot),
                    scene.name(owner)
                );
                let case = "N has # keys of slot #, which belongs to N, and does not import it.";
                let places = scene.places_of([owner]).into_iter().chain([holder]).collect();
                let detail = StrayKeys { holder, history, handovers: Arc::clone(&self.handovers) };
                findings.report(
                    scene,
                    Violation::new(&DESCRIPTION, places, text).in_case(case).of_slot(slot).with(detail),
                );
            }
        }
    }
}

impl KeyPlacement {
    /// Splits slots into classes that share their history, and were inherited at the same promotions.
    fn classes(&self, mut slots: SlotSet, scene: Scene<'_>) -> Vec<Arc<SlotHistory>> {
        let mut classes = Vec::new();
        while let Some(slot) = { slots.iter().next() } {
            let alike =
                self.handovers.iter().fold(slots.clone(), |alike, it| match it.inherited.contains(slot) {
                    true => alike.intersection(&it.inherited),
                    false => alike.without(&it.inherited),
                });
            slots = slots.without(&alike);
            classes.extend(histories(alike, scene));
        }
        classes
    }
}

/// The slots of which a master has keys although it neither owns them nor marks them as importing.
fn stray_slots(node: &dyn NodeView) -> SlotSet {
    if !is_master(node) || node.is_loading() {
        return SlotSet::empty();
    }
    foreign_slots(node).without(&node.importing().into_iter().map(|(slot, _)| slot).collect())
}

/// The slots of which a node has keys although it does not own them.
fn foreign_slots(node: &dyn NodeView) -> SlotSet {
    node.slots_with_keys().into_iter().filter(|slot| node.owner(*slot) != Some(node.me())).collect()
}

/// Whether an atomic migration is bringing the slot to a place.
fn is_arriving(history: &SlotHistory, place: Place, scene: Scene<'_>) -> bool {
    history.atomic_step(place, SlotMark::Importing, scene).is_some_and(
        |step| matches!(step.event, Event::SlotMigration { stage, .. } if stage != SlotMigrationStage::Succeeded),
    )
}

#[cfg(test)]
mod tests {

    use crate::testing::*;

    #[test]
    fn only_the_owner_an_importing_master_and_replicas_may_have_keys_of_a_slot() {
        for (place, imports, broken) in [(0, false, 0), (1, true, 0), (4, false, 0), (1, false, 1)] {
            let mut bench = CheckBench::new(3, 3);
            let view = &mut bench.world.places[place].node;
            view.keys.insert(Slot::FIRST, 1);
            view.importing.extend(imports.then_some((Slot::FIRST, node(0))));
            assert_eq!(bench.known_after(60 * SECOND, "S12"), vec![None; broken], "{place}");
        }
    }
}
