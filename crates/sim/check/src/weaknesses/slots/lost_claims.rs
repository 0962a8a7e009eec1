//! Why the owner of a slot no longer claims it, or never did. The views that heard of that owner then keep it.

use rcsim_observe::reason::{BindCause, OpenCause, SlotMark, SlotMigrationStage};
use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::{Epoch, NodeIx};

use super::case::{Case, Side, is_linked, shares_marks};

use crate::facts::past_events::is_end;
use crate::facts::slot_history::{Move, replacements};
use crate::weaknesses::detector::{Mark, Scene, Violation};
use crate::weaknesses::stale_flags::is_by_flag;
use crate::weaknesses::tears::{self, Tear};

pub(super) fn stolen(case: &Case<'_>) -> Option<Mark> {
    let theft = case.history.moves.iter().filter(|it| is_by_flag(it, case.scene)).find(|it| {
        it.from.is_some_and(|owner| case.history.was_claimed_by(owner, it.at_ns, case.scene))
            && (case.is_orphaned_since(it.at_ns) || keeps(case, it))
    })?;
    Some(case.mark(&theft.record))
}

/// Whether a view still has the owner that this move gave it.
fn keeps(case: &Case<'_>, moved: &Move) -> bool {
    case.sides.iter().any(|side| side.place == moved.place)
        && case.history.moves_at(moved.place).next().is_some_and(|last| last.at_ns == moved.at_ns)
        && moved.to.is_some_and(|owner| case.is_stuck_on(owner))
}

pub(super) fn false_update(case: &Case<'_>) -> Option<Mark> {
    let mut losses = case.since_last_gain().filter(|it| it.loser.is_some() && it.cause == BindCause::Update);
    losses.find_map(|loss| origin_of_update(case, loss)).map(|update| case.mark(update))
}

/// The first UPDATE in the chain that led to a move, if it paired a master's new epoch with its old slots. Every packet
/// tells the sender's epoch, but only a heartbeat its slots (PK-9, PK-27). PUBLISH has no event, and starts no chain.
fn origin_of_update<'a>(case: &Case<'a>, moved: &Move) -> Option<&'a Record> {
    let master = moved.to?;
    let world = case.scene.world;
    let took_ns = epoch_taken_ns(case, master, moved.to_epoch)?;
    let is_update = |it: &&Record| {
        matches!(it.event, Event::StaleClaim { sender, owner, answered: true }
            if owner == master && world.place_of(sender) == Some(moved.place))
    };
    let mut updates =
        case.scene.facts.journal.since(took_ns).filter(is_update).filter(|it| it.at_ns < moved.at_ns);
    updates.find_map(|update| {
        let is_told = |packet: &Record| match packet.event {
            Event::Fail { .. } => true,
            Event::VoteGranted { candidate: to, .. }
            | Event::StaleClaim { sender: to, answered: true, .. } => world.place_of(to) == update.place,
            _ => false,
        };
        let mut packets = case.records_of(master).filter(|it| (took_ns..update.at_ns).contains(&it.at_ns));
        if packets.any(|it| is_told(it) && !case.history.was_claimed_by(master, it.at_ns, case.scene)) {
            return Some(update);
        }
        // A node that believes such an UPDATE passes it on.
        let believed = case.history.moves_at(update.place?).find(|it| it.at_ns <= update.at_ns)?;
        let is_same =
            (believed.cause, believed.to, believed.to_epoch) == (moved.cause, moved.to, moved.to_epoch);
        is_same.then(|| origin_of_update(case, believed))?
    })
}

fn epoch_taken_ns(case: &Case<'_>, node: NodeIx, taken: Epoch) -> Option<u64> {
    let is_it = |it: &&Record| matches!(it.event, Event::ConfigEpochChanged { epoch, .. } if epoch == taken);
    case.records_of(node).find(is_it).map(|record| record.at_ns)
}

pub(super) fn grant_outranked(case: &Case<'_>) -> Option<Mark> {
    let gain = case.last_gain().filter(|gain| gain.cause == BindCause::Migration)?;
    let loss = case
        .since_last_gain()
        .find(|it| it.loser == gain.taker && it.is_by_packet() && it.to == gain.from)?;
    let grant = case.history.steps_at(case.scene.world.place_of(gain.from?)?).find(|step| {
        matches!(step.event, Event::SlotMigration { other, stage: SlotMigrationStage::Granted, .. } if Some(other) == gain.taker)
    })?;
    was_truthful(case, loss)
        .then(|| case.mark(&loss.record).at_fault(grant.place.unwrap_or(loss.place), grant.at_ns))
}

/// Whether the winner of a move had really claimed the slot at the epoch in the packet.
fn was_truthful(case: &Case<'_>, moved: &Move) -> bool {
    let Some(winner) = moved.to else { return false };
    let claim = case.scene.facts.claims.of_node(winner);
    case.history.own_moves(winner).any(|it| it.loser.is_some() && it.from_epoch >= moved.to_epoch)
        || claim.is_some_and(|claim| claim.slots.contains(case.slot) && claim.epoch >= moved.to_epoch)
}

/// The file of the owner lost its own slot; or that of a view lost an owner that is gone, or names a wrong one.
pub(super) fn damaged_file(violation: &Violation, scene: Scene<'_>) -> Option<Tear> {
    let case = Case::of(violation, scene)?;
    let is_listed = |place: Place| scene.facts.identity(place).is_some_and(|node| case.is_stuck_on(node));
    let forgotten = scene.facts.places().find_map(|place| {
        let tear = tears::forgot_slot(scene, place, case.slot)?;
        (case.is_orphaned_since(tear.mark.cause.at_ns) || is_listed(place)).then_some(tear)
    });
    let misread = |side: &Side<'_>| match side.owner {
        None if case.claimant.is_none() => tears::lost_owner(scene, side.place, case.slot),
        Some(owner) if case.is_stuck_on(owner) => tears::misassigned(scene, side.place, case.slot, owner),
        _ => None,
    };
    forgotten.or_else(|| case.sides.iter().find_map(misread))
}

pub(super) fn unsynced_assignment(case: &Case<'_>) -> Option<Mark> {
    assignments(case).find_map(|(gain, taker)| {
        let mark = tears::rolled_back(case.scene, gain.place, case.slot)?;
        let is_felt = case.is_orphaned_since(gain.at_ns) || case.is_stuck_on(taker);
        (gain.at_ns <= mark.cause.at_ns && is_felt).then_some(mark)
    })
}

/// The moves by which a command or an atomic migration gave the slot to a node that has not given it up since.
fn assignments<'a>(case: &Case<'a>) -> impl Iterator<Item = (&'a Move, NodeIx)> + use<'a> {
    let history = case.history;
    let gains = history.moves.iter().filter(|it| is_assignment(it)).filter_map(|it| Some((it, it.taker?)));
    gains.filter(|(gain, taker)| {
        history.own_moves(*taker).next().is_some_and(|last| std::ptr::eq(last, *gain))
    })
}

fn is_assignment(moved: &Move) -> bool {
    matches!(moved.cause, BindCause::Command | BindCause::Migration | BindCause::Released)
}

pub(super) fn unshared_assignment(case: &Case<'_>) -> Option<Mark> {
    assignments(case).find_map(|(gain, taker)| {
        let (heir, _) = replacements(taker, case.scene).find(|(heir, promotion)| {
            let known = case.history.moves_at(*heir).find(|it| it.at_ns <= promotion.at_ns);
            known.is_none_or(|it| it.to != Some(taker) && it.taker.is_none())
                && !was_replicated(gain, *heir, case.scene)
        })?;
        let is_listed = [Some(taker), case.scene.facts.identity(heir)]
            .into_iter()
            .flatten()
            .any(|it| case.is_stuck_on(it));
        (case.is_orphaned_since(gain.at_ns) || is_listed).then(|| case.mark(&gain.record))
    })
}

/// Whether a master had to send this SETSLOT to a replica before it executed it (DV-23). ADDSLOTS is never propagated.
fn was_replicated(gain: &Move, replica: Place, scene: Scene<'_>) -> bool {
    let shares = |place| shares_marks(place, gain.at_ns, scene);
    gain.cause == BindCause::Command
        && gain.from.is_some()
        && shares(gain.place)
        && shares(replica)
        && is_linked(replica, gain.at_ns, scene)
}

pub(super) fn failed_assignment(case: &Case<'_>) -> Option<Mark> {
    let cause = unaccepted(case).or_else(|| taken_back(case)).or_else(|| unheard(case))?;
    Some(case.mark(&cause.record))
}

/// SETSLOT NODE changes one view. The node that it names never learns of that from the bus, but the owner may.
fn unaccepted<'a>(case: &Case<'a>) -> Option<&'a Move> {
    let mut commands =
        case.history.moves.iter().filter(|it| it.cause == BindCause::Command && it.taker.is_none());
    commands.find(|command| {
        command.to.is_some_and(|named| {
            // If two claimants are told to yield to each other at the same instant, neither command comes first.
            let is_crossed = command.loser.is_some()
                && case.history.own_moves(named).any(|it| {
                    (it.at_ns, it.cause, it.to) == (command.at_ns, BindCause::Command, command.loser)
                });
            // Nobody hears the claim of a node that has been down since before the command.
            let end =
                if case.is_gone(named) { case.records_of(named).find(|it| is_end(&it.event)) } else { None };
            // Nor does a node that died before it had saved the slot claim it after its restart.
            let last = case.history.own_moves(named).find(|it| it.at_ns <= command.at_ns);
            let is_unsaved = last.is_some_and(|it| it.taker.is_some() && !case.is_gain(it));
            let is_unheard = is_crossed || is_unsaved || end.is_some_and(|it| it.at_ns < command.at_ns);
            let has_taken = (case.history.was_claimed_by(named, command.at_ns, case.scene) && !is_unheard)
                || case.history.own_moves(named).any(|it| it.at_ns >= command.at_ns && case.is_gain(it));
            let has_yielded =
                |it: &Move| it.loser.is_some() && it.to == Some(named) && it.at_ns >= command.at_ns;
            !has_taken && (case.is_stuck_on(named) || case.since_last_gain().any(has_yielded))
        })
    })
}

/// An earlier claim with a higher epoch took the slot from the node to which it was assigned, or handed back.
fn taken_back<'a>(case: &Case<'a>) -> Option<&'a Move> {
    let gain = case.last_gain().filter(|gain| is_assignment(gain))?;
    let end = case.since_last_gain().find(|it| it.loser.is_some() && it.loser == gain.taker)?;
    let loss = match end.cause {
        BindCause::Command => case.history.own_moves(end.to?).next().filter(|it| it.at_ns >= end.at_ns)?,
        _ => end,
    };
    let is_outranked = loss.is_by_packet() && loss.to_epoch > loss.from_epoch && was_truthful(case, loss);
    (is_outranked && has_done_its_part(case, gain, end.from_epoch)).then_some(gain)
}

/// A view keeps another owner, because the assigned one does not have a higher epoch, or died before it was heard.
fn unheard<'a>(case: &Case<'a>) -> Option<&'a Move> {
    case.rivals().find_map(|(side, rival)| {
        let (gain, _) = assignments(case).find(|(_, taker)| *taker == rival)?;
        let kept = side.owner?;
        let epoch = case.scene.facts.claims.of_node(rival)?.epoch;
        let is_outranked = side.epoch_of(kept) >= Some(epoch) && (case.serves(kept) || case.is_gone(kept));
        // An UPDATE about the dead owner is ignored if the view knows its epoch (PK-24).
        let is_silenced = case.is_gone(rival) && (!case.serves(kept) || side.epoch_of(rival) >= Some(epoch));
        let was_heard =
            case.history.moves_at(side.place).any(|it| it.to == Some(rival) && it.at_ns >= gain.at_ns);
        ((is_outranked || is_silenced) && !was_heard && has_done_its_part(case, gain, epoch)).then_some(gain)
    })
}

/// The end of an import must give the new owner an epoch that is not below the one that it knows for the source (MIG-7).
fn has_done_its_part(case: &Case<'_>, gain: &Move, epoch: Epoch) -> bool {
    let ends_import =
        |step: &Record| step.at_ns == gain.at_ns && matches!(step.event, Event::SlotClosed { .. });
    epoch >= gain.from_epoch || !case.history.steps_at(gain.place).any(ends_import)
}

/// Each operator tells the other's target that its own target owns the slot (CL-28).
pub(super) fn two_operators(case: &Case<'_>) -> Option<Mark> {
    let is_import = |step: &&Record| {
        matches!(step.event, Event::SlotOpened { mark: SlotMark::Importing, cause: OpenCause::Command, .. })
    };
    let mut imports = case.history.steps.iter().filter(is_import);
    let second = imports.next()?;
    let first = imports.find(|it| it.place != second.place)?;
    let has_ended = case.history.steps_at(first.place?).any(|step| {
        (first.at_ns..=second.at_ns).contains(&step.at_ns)
            && matches!(step.event, Event::SlotClosed { mark: SlotMark::Importing, .. })
    });
    let failed = failed_assignment(case)?;
    (!has_ended && failed.cause.at_ns >= second.at_ns).then(|| case.mark(second))
}

pub(super) fn vanished_owner(case: &Case<'_>) -> Option<Mark> {
    case.scene.facts.vanished.iter().find_map(|node| {
        case.scene.facts.claims.of_node(*node).filter(|claim| claim.slots.contains(case.slot))?;
        let starts = case.records_of(*node).filter(|it| matches!(it.event, Event::Started { .. }));
        let start = starts
            .take_while(|it| !matches!(it.event, Event::Started { node: id, .. } if id == *node))
            .last()?;
        // A rival that has held the slot for a moment may have yielded it, without any move of the owner.
        let yielded = case.history.moves.iter().find(|it| it.loser.is_some() && it.to == Some(*node));
        let gain_ns =
            case.history.own_moves(*node).take(1).chain(yielded).map(|it| it.at_ns).max().unwrap_or(0);
        (case.is_orphaned_since(gain_ns) || case.is_stuck_on(*node)).then(|| case.mark(start))
    })
}

/// The last move of a node, if it deleted its own claim by a command.
pub(super) fn own_deletion<'a>(case: &Case<'a>, node: NodeIx) -> Option<&'a Move> {
    case.history.own_moves(node).next().filter(|it| it.cause == BindCause::Command && it.to.is_none())
}

/// A replaced master that returns claims deleted slots for a moment, and then yields to the node that deleted them.
pub(super) fn deleted_by_its_owner(case: &Case<'_>) -> Option<Mark> {
    let mut losses = case.since_last_gain().filter(|it| it.loser.is_some());
    losses.find_map(|loss| own_deletion(case, loss.to.or(loss.loser)?)).map(|it| case.mark(&it.record))
}

/// A promotion that nobody learned of before the node restarted has in effect not happened. The missing failover is for L4
/// to judge.
pub(super) fn unannounced_promotion(case: &Case<'_>) -> Option<Mark> {
    let gain = case.last_gain().filter(|gain| gain.cause == BindCause::Promotion)?;
    let is_known =
        case.since_last_gain().any(|it| it.at_ns > gain.at_ns && [it.from, it.to].contains(&gain.taker));
    let mut later = case.records_of(gain.taker?).take_while(|it| it.at_ns > gain.at_ns);
    later.find(|it| matches!(it.event, Event::Started { .. }) && !is_known).map(|start| case.mark(start))
}
