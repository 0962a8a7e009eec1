//! S45: a node closes an open slot only for a reason that holds.
//!
//! Once a mark is gone, the keys at the other end are out of reach, and S10 takes their loss for that of an unfinished migration.

use rcsim_observe::reason::{CloseCause, SlotMark};
use rcsim_observe::{Event, EventKind, FindingKind, Record};

use crate::facts::own_role::is_master;
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S45",
    name: "slot closed only for a reason",
    kind: FindingKind::Safety,
    sentence: "A simulated node that clears the mark of an open slot because of SETSLOT NODE has no keys left to migrate \
        there. One that clears it because of a removed partner or its own demotion has removed that node or become a replica.",
    rules: &["MIG-5", "ND-22", "SO-6"],
    cost: Cost::PerEvent,
    needs: &[],
    events: &[EventKind::SlotClosed],
    examines: Examines::Events(&[EventKind::SlotClosed]),
    scope: Scope::SingleNodes,
    effect: "a node closed an open slot without a reason",
    evidence: Evidence::OF_SLOTS,
    section: "Data",
    manual: MANUAL,
};

const MANUAL: &str = "\
The reason for which a node clears the mark `migrating` or `importing` holds. After SETSLOT NODE, the source has no keys left in
that slot. A node that gives the removal of its partner as the reason has removed it, and one that gives its own demotion is a
replica. Otherwise the writes that the missing mark loses would count as those of an unfinished migration, which [S10](#S10) allows.
A server binary does not show its reasons, and is not judged.";

#[derive(Clone, Default)]
pub(crate) struct FoundedClose;

impl Invariant for FoundedClose {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Event::SlotClosed { slot, mark, other, cause } = record.event else { return };
        let Some((place, node)) = scene.node_of(record).filter(|(_, node)| !node.is_binary()) else { return };
        let mut turn = scene.turn.earlier().chain(scene.turn.later());
        let although = match cause {
            // After a slot is given to its own owner, a client may write to it in the same turn. That changes no slot.
            CloseCause::Given
                if mark == SlotMark::Migrating
                    && node.key_count(slot) > 0
                    && turn.any(|it| it.kind() == EventKind::SlotsMoved) =>
            {
                "it still has keys there"
            }
            CloseCause::Forgotten
                if node.peer(other).is_some()
                    && !turn.any(|it| matches!(it, Event::NodeRemoved { node, .. } if *node == other)) =>
            {
                "it has not removed the other end"
            }
            CloseCause::Demoted
                if is_master(node) && !turn.any(|it| it.kind() == EventKind::Reconfigured) =>
            {
                "it is still a master"
            }
            _ => return,
        };
        let text =
            format!("{} has closed the open slot {slot}, although {although}.", scene.place_name(place));
        findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text).of_slot(slot));
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    /// The first master, which has this many keys in slot 0, closes that slot in a turn with another event.
    fn closed(cause: CloseCause, keys: usize, beside: Event) -> usize {
        let mut bench = CheckBench::new(3, 3);
        bench.world.places[0].node.keys.insert(Slot::FIRST, keys);
        let close = Event::SlotClosed { slot: Slot::FIRST, mark: SlotMark::Migrating, other: node(1), cause };
        bench.turn(Some(Place(0)), vec![close, beside]);
        bench.broken("S45")
    }

    #[test]
    fn mig_5_the_assignment_of_one_slot_closes_no_other_that_has_keys() {
        let gives = |slot| slots_moved(moved_slots([slot]), (0, 1), (1, 9), BindCause::Command, false);
        assert_eq!(closed(CloseCause::Given, 0, gives(0)), 0);
        assert_eq!(closed(CloseCause::Given, 2, gives(1)), 1);
        assert_eq!(closed(CloseCause::Stable, 2, gives(1)), 0);
    }

    #[test]
    fn nd_22_a_removal_or_a_demotion_closes_a_slot_only_if_it_has_happened() {
        let removes = |place| Event::NodeRemoved { node: node(place), why: Departure::Forget };
        assert_eq!(closed(CloseCause::Forgotten, 2, removes(1)), 0);
        assert_eq!(closed(CloseCause::Forgotten, 2, removes(2)), 1);
        assert_eq!(closed(CloseCause::Demoted, 2, SAVED), 1);
    }
}
