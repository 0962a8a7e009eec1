//! L11: no slot remains without an owner, with a dead shard, or half open.
//!
//! This is checked against the nodes' own claims, not against what others believe. Slots that never had an owner may
//! remain without one. A migration that is in progress, or that its operator abandoned, has a mark on both ends, or on
//! the end that was told first: such a slot is open, not half open. A slot is half open if one end has its mark but the
//! other end, which was told too, has lost its own; or if it was marked because keys were found at a start.

use rcsim_observe::reason::{BindCause, CloseCause, Departure, OpenCause, SlotMark};
use rcsim_observe::{Event, EventKind, Fact, FindingKind, NodeView, Observable, Place, Record};
use rcsim_protocol::{NodeIx, Slot, SlotSet};

use crate::facts::group::groups;
use crate::facts::own_role::is_master;
use crate::facts::slot_history::{Dispute, SlotHistory, histories, replacements};
use crate::invariant::{
    Cost, Evidence, Examines, Findings, InvariantInfo, Scene, Scope, SettledState, Violation,
};

pub(crate) const DESCRIPTION: InvariantInfo = InvariantInfo {
    id: "L11",
    name: "no slot left without an owner",
    kind: FindingKind::Liveness,
    sentence: "Unless an operator intends it, no slot stays without an owner, with a dead master whose \
        successor does not claim it, or in a migration that only one side knows of.",
    rules: &["SO-2", "SO-5", "MIG-10", "BT-7"],
    cost: Cost::PerQuietTime,
    needs: &[
        Observable::Fact(Fact::NodeTable),
        Observable::Event(EventKind::SlotOpened),
        Observable::Event(EventKind::SlotClosed),
    ],
    events: &[],
    examines: Examines::Nodes,
    scope: Scope::AllMembers,
    effect: "slots stayed without a working owner",
    evidence: Evidence::OF_SLOTS,
    section: "Agreement among the nodes",
    manual: MANUAL,
};

const MANUAL: &str = "\
Unless an administrator's operation is unfinished, no slot stays in one of these states beyond **the limit of L1**:

* No master owns it.
* Only a dead master claims it, although a running node has replaced that master.
* It is *half open*: one node of a migration has lost its mark while the other still has one, or a node marked the slot
  only because it found keys of it at startup.

A migration that was simply left unfinished is no violation, because the operator may come back to it. Its slot is open
on both nodes, or only on the one that got SETSLOT first. The exemptions are `deleted-slot`, `unannounced-promotion`,
`dissolved-shard` and `both-marks`.";

#[derive(Clone, Default)]
pub(crate) struct OrphanSlots;

/// The detail of a slot that a node imports because it found keys of it, with the record of that.
pub(crate) struct FoundKeys(pub(crate) Record);

/// The detail of a half-open slot: the end that has lost its mark.
pub(crate) struct LostMark {
    pub(crate) history: SlotHistory,
    pub(crate) node: NodeIx,
    pub(crate) place: Place,
    pub(crate) mark: SlotMark,
    /// When a command set it, in ns.
    pub(crate) set_ns: u64,
}

impl SettledState for OrphanSlots {
    fn judge(&self, scene: Scene<'_>, findings: &mut dyn Findings) {
        report_unclaimed(scene, findings);
        report_held_by_the_dead(scene, findings);
        for (place, node) in
            groups(scene).iter().flat_map(|group| &group.members).filter(|it| is_master(it.1))
        {
            for mark in [SlotMark::Importing, SlotMark::Migrating] {
                let open = marks(*node, mark).into_iter();
                open.filter_map(|(slot, other)| half_open(*place, slot, mark, other, scene))
                    .for_each(|violation| findings.report(scene, violation));
            }
        }
    }
}

/// Returns those of these slots that no node claims, dead or alive, except perhaps the one at `ignored`.
fn unclaimed(slots: &SlotSet, ignored: Option<Place>, scene: Scene<'_>) -> SlotSet {
    let claims = scene.facts.claims.owning().filter(|(place, _)| Some(*place) != ignored);
    claims.fold(slots.clone(), |rest, (_, claim)| rest.without(&claim.slots))
}

fn report_unclaimed(scene: Scene<'_>, findings: &mut dyn Findings) {
    for history in histories(unclaimed(&scene.facts.claims.ever_claimed, None, scene), scene) {
        let places = scene.places_of(history.moves.iter().find_map(|it| it.taker.or(it.loser)));
        let text = format!("Slot {} had an owner, and no node claims it any more.", history.slot);
        let case = "Slot # had an owner, and no node claims it any more.";
        let violation = Violation::new(&DESCRIPTION, places, text).in_case(case).of_slot(history.slot);
        findings.report(scene, violation.with(Dispute::new(&history, [])));
    }
}

fn report_held_by_the_dead(scene: Scene<'_>, findings: &mut dyn Findings) {
    for (place, dead) in scene.facts.claims.owning().filter(|(place, _)| scene.world.node(*place).is_none()) {
        let held = unclaimed(&dead.slots, Some(place), scene);
        if held.is_empty() {
            continue;
        }
        let Some((heir, _)) = replacements(dead.node, scene).find(|(_, it)| is_running_heir(it, scene))
        else {
            continue;
        };
        for history in histories(held, scene) {
            let text = format!(
                "Slot {} belongs to {}, which is dead, and {}, its successor, does not claim it.",
                history.slot,
                scene.place_name(place),
                scene.place_name(heir)
            );
            let case = "Slot # belongs to N, which is dead, and N, its successor, does not claim it.";
            let violation =
                Violation::new(&DESCRIPTION, vec![place, heir], text).in_case(case).of_slot(history.slot);
            findings.report(scene, violation.with(Dispute::new(&history, [])));
        }
    }
}

/// Whether a promoted node took over any slots (DV-20), still runs, and has not been reset, lost its ID or yielded to
/// its old master since.
fn is_running_heir(promotion: &Record, scene: Scene<'_>) -> bool {
    let Event::Promoted { slots: 1.., old_master, .. } = promotion.event else { return false };
    let undoes_it = |record: &Record| match record.event {
        Event::NodeRemoved { why: Departure::Reset, .. } | Event::Started { fresh: true, .. } => true,
        Event::Reconfigured { master, was_master: true, .. } => Some(master) == old_master,
        // The old master has come back and won slots again, so its present death is another one.
        Event::SlotsMoved { to: Some(to), .. } if Some(to) == old_master => {
            scene.silence_of(to).is_some_and(|end| end.at_ns > record.at_ns)
        }
        _ => false,
    };
    promotion.place.is_some_and(|place| scene.running(place).is_some())
        && !scene.facts.journal.since(promotion.at_ns).filter(|it| it.place == promotion.place).any(undoes_it)
}

fn marks(node: &dyn NodeView, mark: SlotMark) -> Vec<(Slot, NodeIx)> {
    match mark {
        SlotMark::Importing => node.importing(),
        SlotMark::Migrating => node.migrating(),
    }
}

/// Checks that an operator set a master's mark, and that the other end has not lost its own.
fn half_open(place: Place, slot: Slot, mark: SlotMark, other: NodeIx, scene: Scene<'_>) -> Option<Violation> {
    let history = SlotHistory::read(slot, scene);
    let name = scene.place_name(place);
    let opened = history
        .steps_at(place)
        .find(|it| matches!(it.event, Event::SlotOpened { mark: it, .. } if it == mark));
    if let Some(found @ Record { event: Event::SlotOpened { cause: OpenCause::KeysFound, .. }, .. }) = opened
    {
        let text = format!(
            "{name} marked slot {slot} as importing because it found keys of that slot at startup, and nothing \
             clears the mark."
        );
        let case = "N marked slot # as importing because it found keys of that slot at startup, and nothing \
                 clears the mark.";
        return Some(
            Violation::new(&DESCRIPTION, vec![place], text)
                .in_case(case)
                .of_slot(slot)
                .with(FoundKeys(found.clone())),
        );
    }
    let (word, lost) = match mark {
        SlotMark::Importing => ("importing", SlotMark::Migrating),
        SlotMark::Migrating => ("migrating", SlotMark::Importing),
    };
    let home = scene.world.place_of(other)?;
    let set_ns = expected_since_ns(&history, home, lost)?;
    let is_lost = match scene.find_running(other) {
        Some((_, partner)) => marks(partner, lost).iter().all(|(open, _)| *open != slot),
        // A dead master that was not replaced still has the mark in its nodes.conf.
        None => replacements(other, scene).any(|(heir, _)| scene.running(heir).is_some()),
    };
    let text = format!(
        "{name} has slot {slot} marked as {word}, but its partner {} has lost its mark, so the migration cannot \
         finish.",
        scene.name(other)
    );
    let case = format!(
        "N has slot # marked as {word}, but its partner N has lost its mark, so the migration \
                 cannot finish."
    );
    let detail = LostMark { history, node: other, place: home, mark: lost, set_ns };
    is_lost.then(|| {
        Violation::new(&DESCRIPTION, vec![home, place], text).in_case(case).of_slot(slot).with(detail)
    })
}

/// When a command set this mark, if no command has ended it since.
fn expected_since_ns(history: &SlotHistory, place: Place, wanted: SlotMark) -> Option<u64> {
    let last = history.steps_at(place).find(|step| match step.event {
        Event::SlotOpened { mark, cause, .. } => mark == wanted && cause == OpenCause::Command,
        Event::SlotClosed { cause: CloseCause::Demoted | CloseCause::Forgotten, .. } => false,
        Event::SlotClosed { mark, .. } => mark == wanted,
        _ => false,
    })?;
    // SETSLOT NODE ends an import even if the node had lost its mark before.
    let mut later = history.moves_at(place).take_while(|it| it.at_ns >= last.at_ns);
    let has_arrived =
        wanted == SlotMark::Importing && later.any(|it| it.taker.is_some() && it.cause == BindCause::Command);
    (matches!(last.event, Event::SlotOpened { .. }) && !has_arrived).then_some(last.at_ns)
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    /// The first replica replaces its master, and gives all slots back to it. The master dies before or after that.
    fn broken_if_dead(is_dead_before: bool) -> usize {
        let mut bench = CheckBench::new(3, 3);
        bench.event(3, promoted(PromotionCause::ManualFailover, 0, 9));
        bench.world.everywhere(|view| view.lead(node(3)));
        if is_dead_before {
            bench.crash(0);
        }
        bench.advance(SECOND);
        bench.event(3, slots_moved(moved_slots([0]), (3, 9), (0, 10), BindCause::Claim, false));
        bench.advance(SECOND);
        if !is_dead_before {
            bench.crash(0);
        }
        bench.broken_after(120 * SECOND, "L11")
    }

    #[test]
    fn so_5_a_successor_need_not_claim_what_it_has_lost_to_its_old_master_while_that_ran() {
        assert_eq!([false, true].map(broken_if_dead), [0, 1]);
    }
}
