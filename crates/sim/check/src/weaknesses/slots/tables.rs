//! Why a single view contradicts itself (S7), or accepts an older claim (S8, S13).

use rcsim_observe::{Event, Record};

use super::case::Case;
use crate::safety::coherence::OwnerIsNoMaster;
use crate::safety::downgrade::LowEpoch;
use crate::weaknesses::detector::{Mark, Scene, Violation};
use crate::weaknesses::stale_flags::is_by_flag;
use crate::weaknesses::tears::{self, Tear};

pub(super) fn replica_in_file(violation: &Violation, scene: Scene<'_>) -> Option<Tear> {
    tears::wrong_owner(scene, *violation.places.first()?, violation.detail::<OwnerIsNoMaster>()?.0)
}

/// A restart changes nothing, because nodes.conf is saved like that (DV-8).
pub(super) fn demoted_owner(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let &OwnerIsNoMaster(owner) = violation.detail()?;
    let place = *violation.places.first()?;
    let last = scene.records(place).find(|it| match it.event {
        Event::RoleSeen { node, is_master, was_master, .. } => node == owner && is_master != was_master,
        // A node that meets itself can be the owner (PK-7).
        Event::Promoted { .. } => scene.facts.identity(place) == Some(owner),
        _ => false,
    })?;
    matches!(last.event, Event::RoleSeen { is_master: false, .. }).then(|| Mark::of(last))
}

pub(super) fn lowered_epoch(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let &LowEpoch(owner) = violation.detail()?;
    let names_it = |it: &&Event| matches!(it, Event::RoleSeen { master, was_master: true, .. } if *master == Some(owner));
    let event = scene.turn.earlier().chain(scene.turn.later()).find(names_it)?.clone();
    Some(Mark::of(&Record { at_ns: scene.now_ns, place: violation.places.first().copied(), event }))
}

/// Setting the flag has no event, but it takes a claim without the slot, and so an earlier change of its owner.
pub(super) fn stale_flag(case: &Case<'_>) -> Option<Mark> {
    let theft =
        case.history.moves_at(case.sides.first()?.place).next().filter(|it| is_by_flag(it, case.scene))?;
    case.history.moves.iter().any(|it| it.at_ns < theft.at_ns).then(|| case.mark(&theft.record))
}
