//! S8: a bus message does not give a slot to an older claim.
//!
//! An owner that stopped claiming a slot may lose it to any node (SO-3). That no longer holds once it has claimed the
//! slot again for longer than all views need to learn of it. The first place of a violation is the view that is wrong.

use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx, SlotSet};

use crate::facts::slot_history::{Dispute, histories};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, Invariant, InvariantInfo, Scene, Scope, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S8",
    name: "no downgrade",
    kind: FindingKind::Safety,
    sentence: "A cluster bus message moves a slot to a new owner only if the slot had no owner, the old \
        owner's latest packet did not claim it, or the new owner has a higher epoch. A claim that is younger than a \
        heartbeat round may not have arrived yet. The node records the new epoch. The source of an atomic migration in \
        Valkey accepts the claim of the target at any epoch. A replica's heartbeat moves no slot.",
    rules: &["SO-2", "SO-3", "SO-4", "EP-5", "IV-3", "DV-58"],
    cost: Cost::PerEvent,
    needs: &[Observable::Reason(EventKind::SlotsMoved)],
    events: &[EventKind::SlotsMoved],
    examines: Examines::Events(&[EventKind::SlotsMoved]),
    scope: Scope::AllMembers,
    effect: "slots went to a master with an outdated claim",
    evidence: Evidence::Moment(&[EventKind::SlotsMoved]),
    section: "Slot ownership",
    manual: MANUAL,
};

const MANUAL: &str = "\
A claim or an UPDATE message takes a slot from its owner only if the new one has a higher config epoch, or if the old
owner's latest packet did not claim the slot. The old owner's claim counts once it is a heartbeat round old, because a
younger one may not have arrived. A node that accepts a claim records its epoch, and the slots in a replica's heartbeat
are no claim. In Valkey, the source of an atomic slot migration accepts its target's claim at any epoch.

A server binary does not show the epoch of a demoted master that still has slots, so rcsim follows it from the packets.
[If that fails](../reference/binaries/binaries.md#invariants-that-may-not-be-judged), an apparent violation is not judged.";

#[derive(Clone, Default)]
pub(crate) struct Downgrade;

/// The detail of a violation that a lower config epoch of this node, in the same view and turn, would explain.
pub(crate) struct LowEpoch(pub(crate) NodeIx);

impl Invariant for Downgrade {
    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        if let Event::SlotsMoved { to: Some(to), count, first, cause: BindCause::ReplicaClaim, .. } =
            record.event
            && let Some(place) = record.place
        {
            return findings.report(scene, hearsay(place, to, count, first, scene));
        }
        let Event::SlotsMoved {
            from: Some(from),
            to: Some(to),
            ref slots,
            from_epoch,
            to_epoch,
            abandoned,
            cause: BindCause::Claim | BindCause::Update,
            ..
        } = record.event
        else {
            return;
        };
        let Some((place, view)) = scene.node_of(record) else { return };
        // CLUSTER NODES prints the master's epoch on a replica's line (EP-8), so a binary hides that of a demoted owner.
        let is_shown =
            |node: NodeIx| !view.is_binary() || view.peer(node).is_some_and(|it| it.master.is_none());
        let recorded = |node: NodeIx| {
            let seen = view.peer(node)?;
            if is_shown(node) { Some(seen.config_epoch) } else { None }
        };
        if let Some(recorded) = recorded(to).filter(|recorded| *recorded < to_epoch) {
            findings.report(scene, unrecorded(place, to, to_epoch, recorded, scene));
        }
        if to_epoch > from_epoch {
            return;
        }
        let held = if abandoned { slots.intersection(&long_claimed(from, scene)) } else { slots.0.clone() };
        for history in histories(held, scene).iter().filter(|it| !it.is_granted(place, to, scene)) {
            let text = format!(
                "{} reassigned {} slots (the first is {}) from {} at epoch {from_epoch} to {}, whose epoch \
                 {to_epoch} is not higher.",
                scene.place_name(place),
                history.slots.len(),
                history.slot,
                scene.name(from),
                scene.name(to)
            );
            let case = "N reassigned # slots (the first is #) from N at epoch # to N, whose epoch # is not \
                 higher.";
            let places = [place].into_iter().chain(scene.places_of([from, to])).collect();
            let violation = Violation::new(&DESCRIPTION, places, text).in_case(case).of_slot(history.slot);
            // A binary's event has the epoch from before its turn, which may have been lowered ahead of this message.
            match view.is_binary() && recorded(from).is_some_and(|after| after < to_epoch) {
                true => findings.report(scene, violation.with(LowEpoch(from))),
                false => findings.report(scene, violation.with(Dispute::new(history, [place]))),
            }
        }
    }
}

/// A replica's view of its master's slots may be outdated, or newer than the epoch that goes with it.
fn hearsay(place: Place, owner: NodeIx, count: u32, first: u16, scene: Scene<'_>) -> Violation {
    let text = format!(
        "{} gave {count} slots (the first is {first}) to {} because a replica of that node listed them.",
        scene.place_name(place),
        scene.name(owner)
    );
    let case = "N gave # slots (the first is #) to N because a replica of that node listed them.";
    Violation::new(&DESCRIPTION, vec![place], text).in_case(case)
}

/// A node that forgets the epoch of a claim would give the slots to the next older claim.
fn unrecorded(place: Place, owner: NodeIx, claimed: Epoch, recorded: Epoch, scene: Scene<'_>) -> Violation {
    let text = format!(
        "{} gave slots to {} because of a claim at epoch {claimed}, but keeps {recorded} as that node's config epoch.",
        scene.place_name(place),
        scene.name(owner)
    );
    let case = "N gave slots to N because of a claim at epoch #, but keeps # as that node's config \
                 epoch.";
    Violation::new(&DESCRIPTION, vec![place], text).in_case(case).with(LowEpoch(owner))
}

/// The slots that a master has claimed long enough for all nodes to know.
fn long_claimed(owner: NodeIx, scene: Scene<'_>) -> SlotSet {
    let claim = scene.facts.claims.owning().find(|(_, claim)| claim.node == owner);
    let since_ns = scene.now_ns.checked_sub(scene.facts.timing.heartbeats());
    let Some(((home, claim), since_ns)) = claim.zip(since_ns) else { return SlotSet::empty() };
    let recent = scene.records_since(home, since_ns);
    recent.fold(claim.slots.clone(), |held, record| match &record.event {
        Event::SlotsMoved { slots, .. } => held.without(slots),
        Event::Started { .. } => SlotSet::empty(),
        _ => held,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{CheckBench, SECOND, moved, node};

    #[test]
    fn ep_5_only_a_greater_epoch_wins_a_claimed_slot_and_it_is_recorded() {
        for (after_s, claimed, recorded, abandoned, broken) in [
            (0, 5, 5, false, 0),
            (0, 5, 4, false, 1),
            (0, 1, 1, false, 1),
            (1, 1, 1, true, 0),
            (60, 1, 1, true, 1),
        ] {
            let mut bench = CheckBench::new(3, 1);
            bench.world.places[1].node.set_epoch(node(3), Epoch(recorded));
            bench.advance(after_s * SECOND);
            bench.event(1, moved(0, 3, claimed, abandoned));
            assert_eq!(bench.known("S8"), vec![None; broken], "{after_s} {claimed} {recorded}");
        }
    }

    #[test]
    fn so_2_a_replica_moves_no_slot_even_at_a_greater_epoch() {
        let mut bench = CheckBench::new(3, 1);
        let mut event = moved(0, 3, 5, false);
        if let Event::SlotsMoved { cause, .. } = &mut event {
            *cause = BindCause::ReplicaClaim;
        }
        bench.event(1, event);
        assert_eq!(bench.known("S8"), [None]);
    }

    #[test]
    fn ep_8_the_slots_of_a_demoted_owner_are_judged_unless_a_binary_hides_its_epoch() {
        for (guessed, broken) in [(None, 1), (Some(EventKind::SlotsMoved), 0)] {
            let mut bench = CheckBench::new(3, 1);
            let view = bench.run_binary(1);
            view.follow(node(0), node(3));
            view.set_epoch(node(3), Epoch(1));
            view.guessed = guessed;
            bench.event(1, moved(0, 3, 1, false));
            assert_eq!(bench.broken("S8"), broken);
        }
    }
}
