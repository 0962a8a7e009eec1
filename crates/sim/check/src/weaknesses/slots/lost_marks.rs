//! Why a slot is half open (L11).

use rcsim_observe::reason::{CloseCause, SlotMark};
use rcsim_observe::{Event, Place, Record};

use super::case::shares_marks;
use crate::facts::own_role::is_master;
use crate::facts::slot_history::replacements;
use crate::liveness::orphan_slots::{FoundKeys, LostMark};
use crate::weaknesses::detector::{Mark, Scene, Violation};

pub(super) fn found_keys(violation: &Violation, _: Scene<'_>) -> Option<Mark> {
    Some(Mark::of(&violation.detail::<FoundKeys>()?.0).for_slot(violation.slot?))
}

pub(super) fn unsynced(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let lost: &LostMark = violation.detail()?;
    scene.find_running(lost.node)?;
    let end = scene
        .records_since(lost.place, lost.set_ns)
        .rfind(|it| matches!(it.event, Event::PoweredOff | Event::ConfigSaved { fsync: true }))?;
    (end.event == Event::PoweredOff).then(|| Mark::of(end).for_slot(lost.history.slot))
}

pub(super) fn failed_over(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let lost: &LostMark = violation.detail()?;
    let promotion = replacements(lost.node, scene).next();
    let cause = match scene.find_running(lost.node) {
        Some((_, node)) if is_master(node) => demotion(lost)?,
        _ => demotion(lost).or(promotion.map(|(_, record)| record))?,
    };
    // A master of Valkey shares its marks, but only with replicas of Valkey (DV-23).
    let mut shard = promotion.map(|(heir, _)| heir).into_iter().chain([lost.place]);
    let keeps_to_itself = |place: &Place| !shares_marks(*place, lost.set_ns, scene);
    Some(Mark::of(cause).for_slot(lost.history.slot).at_fault(shard.find(keeps_to_itself)?, lost.set_ns))
}

pub(super) fn both_marks(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let lost: &LostMark = violation.detail()?;
    let slot = lost.history.slot;
    let (_, node) = scene.find_running(lost.node)?;
    let start =
        scene.records_since(lost.place, lost.set_ns).rfind(|it| matches!(it.event, Event::Started { .. }))?;
    // An operator may have cleared the other mark since the start.
    let later = lost.history.steps_at(lost.place).take_while(|it| it.at_ns > start.at_ns);
    let first = later.last().map(|it| &it.event);
    let has_migrated = matches!(first, Some(Event::SlotClosed { mark: SlotMark::Migrating, .. }))
        || node.migrating().iter().any(|(open, _)| *open == slot);
    (lost.mark == SlotMark::Importing && has_migrated).then(|| Mark::of(start).for_slot(slot))
}

pub(super) fn dissolved_shard(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let lost: &LostMark = violation.detail()?;
    let (cause, (_, node)) = demotion(lost).zip(scene.find_running(lost.node))?;
    (!is_master(node) && replacements(lost.node, scene).next().is_none())
        .then(|| Mark::of(cause).for_slot(lost.history.slot))
}

/// The record of the mark's loss, if the node lost it by becoming a replica (SO-6).
fn demotion(lost: &LostMark) -> Option<&Record> {
    let mut steps = lost.history.steps_at(lost.place).take_while(|it| it.at_ns >= lost.set_ns);
    steps.find(|it| matches!(it.event, Event::SlotClosed { mark, cause: CloseCause::Demoted, .. } if mark == lost.mark))
}
