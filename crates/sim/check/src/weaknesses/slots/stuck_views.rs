//! Why a view does not learn the owner of a slot.
//!
//! A node learns an owner from that owner, or from an UPDATE that answers the claim of its own shard (PK-16).

use rcsim_observe::reason::{BindCause, Departure, EpochCause, SlotMark};
use rcsim_observe::{Event, Record};
use rcsim_protocol::NodeIx;

use super::case::{Case, Side};
use super::lost_claims::own_deletion;
use crate::facts::group::have_contact;
use crate::facts::own_role::master_of;
use crate::facts::past_events::is_silence;
use crate::weaknesses::detector::Mark;

pub(super) fn released(case: &Case<'_>) -> Option<Mark> {
    let mut unassigned = case.sides.iter().filter(|side| side.owner.is_none() && case.claimant.is_none());
    unassigned.find_map(|side| {
        let last = case.history.moves_at(side.place).next()?;
        (last.cause == BindCause::OwnerDemoted && last.to.is_none()).then(|| case.mark(&last.record))
    })
}

/// The node ignores the packets of a forgotten owner until gossip adds it again (GS-14).
pub(super) fn forgotten_owner(case: &Case<'_>) -> Option<Mark> {
    let claimant = case.scene.facts.claims.owner_of(case.slot).map(|(_, claim)| claim.node);
    let mut missed = case.rivals().chain(case.sides.iter().filter_map(|side| Some((*side, claimant?))));
    missed.find_map(|(side, owner)| {
        // A forgotten owner that is gone cannot introduce the node that took over from it.
        let lost =
            case.history.moves_at(side.place).next().filter(|it| it.cause == BindCause::OwnerForgotten);
        let lost = if case.claimant.is_none() || side.view.peer(owner).is_none() { lost } else { None };
        let forget = || {
            if side.view.peer(owner).is_some() {
                return None;
            }
            let mut records = case.scene.records(side.place);
            records.find(|it| it.event == Event::NodeRemoved { node: owner, why: Departure::Forget })
        };
        Some(case.mark(lost.map(|it| &it.record).or_else(forget)?))
    })
}

/// A node that imports a slot ignores all claims to it, whatever happened to the other end (SO-2.3).
pub(super) fn importing(case: &Case<'_>) -> Option<Mark> {
    let (side, _) = case.rivals().find(|(side, _)| {
        side.view.importing().iter().any(|(slot, _)| *slot == case.slot)
            && case.claimant.is_none_or(|claim| side.owner != Some(claim.node))
    })?;
    let mut steps = case.history.steps_at(side.place);
    let opened = steps.find(|it| matches!(it.event, Event::SlotOpened { mark: SlotMark::Importing, .. }))?;
    Some(case.mark(opened))
}

pub(super) fn deleted(case: &Case<'_>) -> Option<Mark> {
    let deletion = case.since_last_gain().find(|it| {
        let is_of = |side: &Side<'_>| side.owner.is_none() && (side.place == it.place || it.loser.is_some());
        it.cause == BindCause::Command && it.to.is_none() && case.sides.iter().any(is_of)
    })?;
    Some(case.mark(&deletion.record))
}

/// The views that keep a dead owner whose epoch is not below that of a rival: that owner, and the rival.
fn kept_dead(case: &Case<'_>) -> impl Iterator<Item = (NodeIx, NodeIx)> {
    case.rivals().filter_map(|(side, rival)| {
        let kept = side.owner.filter(|kept| case.is_gone(*kept))?;
        (side.epoch_of(kept)? >= case.scene.facts.claims.of_node(rival)?.epoch).then_some((kept, rival))
    })
}

/// A replica that got another master counts the votes of its earlier election, and takes that epoch (EL-21).
pub(super) fn outdated_win(case: &Case<'_>) -> Option<Mark> {
    kept_dead(case).find_map(|(_, winner)| {
        let claimed = case.scene.facts.claims.of_node(winner)?.epoch;
        let is_win = |it: &&Record| matches!(it.event, Event::ElectionWon { epoch, .. } if epoch == claimed);
        let mut records = case.records_of(winner);
        let win = records.find(is_win)?;
        let before = records
            .find(|it| matches!(it.event, Event::ElectionStarted { .. } | Event::Reconfigured { .. }))?;
        matches!(before.event, Event::Reconfigured { .. }).then(|| case.mark(win))
    })
}

/// A master whose epoch has fallen yields to a claim that the others, who remember its higher epoch, refuse (DV-8).
pub(super) fn fallen_owner(case: &Case<'_>) -> Option<Mark> {
    let claim = case.claimant?;
    case.sides.iter().find_map(|side| {
        let kept = side.owner.filter(|kept| case.is_stuck_on(*kept))?;
        let loss = case
            .history
            .own_moves(kept)
            .next()
            .filter(|it| it.is_by_packet() && it.to == Some(claim.node))?;
        let mut epochs = case.records_of(kept).filter(|it| it.at_ns <= loss.at_ns).filter_map(|record| {
            match record.event {
                Event::ConfigEpochChanged { epoch, cause } => Some((epoch, cause, record)),
                _ => None,
            }
        });
        let (low, cause, fall) = epochs.next()?;
        let (high, ..) = epochs.next()?;
        (cause == EpochCause::LateMessage && low < claim.epoch && claim.epoch < high).then(|| case.mark(fall))
    })
}

/// Only two running masters can resolve a collision of their epochs (EP-6).
pub(super) fn tie(case: &Case<'_>) -> Option<Mark> {
    let epochs = |node: NodeIx| {
        case.records_of(node).filter_map(|record| match record.event {
            Event::ConfigEpochChanged { epoch, cause } => Some((epoch, cause, record)),
            _ => None,
        })
    };
    kept_dead(case).find_map(|(kept, rival)| {
        let last = epochs(rival).next()?;
        let both = [last, epochs(kept).find(|it| it.0 == last.0)?];
        let (.., unelected) =
            both.iter().find(|it| matches!(it.1, EpochCause::Bump | EpochCause::Collision))?;
        Some(case.mark(unelected))
    })
}

pub(super) fn silent_owner(case: &Case<'_>) -> Option<Mark> {
    let highest = case.scene.facts.claims.owner_of(case.slot).map(|(_, claim)| claim.node);
    case.rivals().find_map(|(side, rival)| {
        let is_corrected = side.owner == Some(master_of(side.view).unwrap_or(side.view.me()));
        let has_heard = case.history.moves_at(side.place).next().is_some_and(|last| last.from == Some(rival));
        if is_corrected || has_heard || case.claimant.is_some() && highest != Some(rival) {
            return None;
        }
        let cause = match case.scene.find_running(rival) {
            None => case.records_of(rival).find(|it| is_silence(&it.event)),
            // Neither node has the other's new address (HS-9).
            Some((home, _))
                if home != side.place
                    && side.view.peer(rival).is_some()
                    && !have_contact(side.place, home, case.scene) =>
            {
                case.records_of(rival).find(|it| matches!(it.event, Event::Started { .. }))
            }
            Some(_) => own_deletion(case, rival).map(|it| &it.record),
        };
        Some(case.mark(cause?))
    })
}
