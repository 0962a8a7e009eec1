//! S8: a bus message does not give a slot to an older claim.
//!
//! An owner that stopped claiming a slot may lose it to any node (SO-3). The mark for this can become outdated
//! (W-SL-01): that is the case if the owner has again claimed the slot for longer than all views need to learn of it.

use rcsim_observe::reason::BindCause;
use rcsim_observe::{Event, EventKind, FindingKind, Observable, Place, Record};
use rcsim_protocol::{Epoch, NodeIx, SlotSet};

use crate::catalogue::{Cost, InvariantInfo};
use crate::invariant::Invariant;
use crate::known;
use crate::scene::Scene;
use crate::violation::{Findings, Violation};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "S8",
    name: "no downgrade",
    kind: FindingKind::Safety,
    sentence: "A cluster bus message moves a slot to a new owner only if the slot had no owner, the old \
        owner's latest packet did not claim it, or the new owner has a higher epoch. The node records that epoch. The source of an \
        atomic migration in Valkey accepts the claim of the target at any epoch.",
    rules: &["SO-2", "SO-3", "SO-4", "EP-5", "IV-3", "DV-58"],
    weaknesses: &[known::STALE_MARK],
    cost: Cost::PerEvent,
    needs: &[Observable::Reason(EventKind::SlotsMoved)],
    events: &[EventKind::SlotsMoved],
};

/// Checks every change of an owner by a message.
#[derive(Clone, Default)]
pub(crate) struct Downgrade;

impl Invariant for Downgrade {
    fn description(&self) -> &'static InvariantInfo {
        &DESCRIPTION
    }

    fn observe(&mut self, record: &Record, scene: Scene<'_>, findings: &mut dyn Findings) {
        let Event::SlotsMoved {
            from: Some(from),
            to: Some(to),
            ref slots,
            count,
            first,
            from_epoch,
            to_epoch,
            abandoned,
            cause: BindCause::Claim | BindCause::Update,
        } = record.event
        else {
            return;
        };
        let Some(place) = record.place else { return };
        judge_recorded_epoch(place, to, to_epoch, scene, findings);
        if to_epoch > from_epoch || (abandoned && !still_claims(from, slots, scene)) {
            return;
        }
        // The source's successor may have taken the slots first.
        let is_granted = |me: NodeIx| {
            (from == me || scene.facts.moves.successors(me).any(|successor| successor == from))
                && scene.facts.atomic_moves.has_granted(me, to, slots)
        };
        if was_lowered_below(to_epoch, from, place, scene)
            || scene.facts.identity(place).is_some_and(is_granted)
        {
            return;
        }
        let (old, new) = (scene.name(from), scene.name(to));
        let text = format!(
            "{place} reassigned {count} slots (the first is {first}) from {old} at epoch {from_epoch} to \
             {new}, whose epoch {to_epoch} is not higher.",
            place = scene.place_name(place)
        );
        let mut places = scene.places_of([from, to]);
        places.push(place);
        let known_as = scene.weakness_at(place, known::STALE_MARK).filter(|_| abandoned);
        findings.report(scene, Violation::new(&DESCRIPTION, places, text).known_as(known_as));
    }
}

/// A node that forgets the epoch of a claim would give the slots to the next older claim.
fn judge_recorded_epoch(
    place: Place,
    owner: NodeIx,
    claimed: Epoch,
    scene: Scene<'_>,
    findings: &mut dyn Findings,
) {
    let seen = scene.world.node(place).and_then(|node| node.peer(owner));
    let Some(recorded) = seen.map(|seen| seen.config_epoch).filter(|recorded| *recorded < claimed) else {
        return;
    };
    if scene.facts.servers.has(place, known::LOWERED_EPOCH) {
        return;
    }
    let text = format!(
        "{} gave slots to {} because of a claim at epoch {claimed}, but keeps {recorded} as that node's config epoch.",
        scene.place_name(place),
        scene.name(owner)
    );
    findings.report(scene, Violation::new(&DESCRIPTION, vec![place], text));
}

/// Whether an old message has lowered the owner's epoch in a binary's table (W-EP-09). The event has the epoch from before
/// the binary's turn, and that message may have come earlier in the same turn.
fn was_lowered_below(epoch: Epoch, owner: NodeIx, place: Place, scene: Scene<'_>) -> bool {
    let binary = scene.world.node(place).filter(|node| node.is_binary());
    scene.facts.servers.has(place, known::LOWERED_EPOCH)
        && binary.and_then(|node| node.peer(owner)).is_some_and(|owner| owner.config_epoch < epoch)
}

/// Whether a node has claimed one of these slots long enough for all nodes to know.
fn still_claims(owner: NodeIx, slots: &SlotSet, scene: Scene<'_>) -> bool {
    let claim = scene.world.place_of(owner).and_then(|place| scene.facts.claims.of(place));
    let settled_ns = scene.facts.timing.heartbeats();
    claim.is_some_and(|claim| {
        claim.node == owner
            && claim.is_master
            && !claim.slots.intersection(slots).is_empty()
            && scene.now_ns.saturating_sub(claim.since_ns) > settled_ns
    })
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Version;

    use super::*;
    use crate::testing::{CheckBench, SECOND, moved, node};

    /// A cluster in which the second node has recorded this config epoch for the first replica.
    fn bench_with_epoch(version: Version, epoch: u64) -> CheckBench {
        let mut bench = CheckBench::of_version(3, 1, version);
        bench.world.places[1].node.set_epoch(node(3), Epoch(epoch));
        bench
    }

    #[test]
    fn pk_24_the_epoch_of_an_accepted_claim_is_recorded() {
        for (recorded, broken) in [(5, 0), (4, 1)] {
            let mut bench = bench_with_epoch(Version::default(), recorded);
            bench.event(1, moved(0, 3, 5, false));
            assert_eq!(bench.broken("S8"), broken, "{recorded}");
        }
    }

    #[test]
    fn ep_5_the_greater_epoch_wins_and_an_equal_one_does_not() {
        let mut bench = bench_with_epoch(Version::default(), 5);
        bench.event(1, moved(0, 3, 5, false));
        assert_eq!(bench.broken("S8"), 0);
        bench.event(1, moved(0, 3, 1, false));
        assert_eq!(bench.known("S8"), [None]);
    }

    #[test]
    fn ep_9_a_binary_may_lower_the_epoch_of_the_owner_in_the_same_turn() {
        for (version, epoch, broken) in
            [(Version::Redis8, 0, 0), (Version::Redis8, 1, 1), (Version::Valkey91, 0, 1)]
        {
            let mut bench = bench_with_epoch(version, 1);
            bench.run_binary(1).set_epoch(node(0), Epoch(epoch));
            bench.event(1, moved(0, 3, 1, false));
            assert_eq!(bench.broken("S8"), broken, "{version:?} {epoch}");
        }
    }

    #[test]
    fn so_3_an_abandoned_slot_is_anybodys_unless_the_mark_is_a_leftover() {
        let mut bench = bench_with_epoch(Version::default(), 1);
        bench.advance(SECOND);
        bench.event(1, moved(0, 3, 1, true));
        assert_eq!(bench.broken("S8"), 0);
        bench.advance(60 * SECOND);
        bench.event(1, moved(0, 3, 1, true));
        assert_eq!(bench.known("S8"), [Some(known::STALE_MARK)]);
    }
}
