//! What a power loss took from a nodes.conf: the evidence for in all families of detectors.
//!
//! Each function asks for one effect. It returns a [`Tear`] only if the file that the next process read had this effect,
//! compared with every state since the last fsync, and the node has not corrected it since. The mark is the power loss,
//! limited to the slots or the epoch that it harmed. It touches the host that lost power.
//!
//! A function that returns a tear is declared with `detector!` once for each kind of damage that can have its effect.
//!
//! In a test, send `Event::PoweredOff`, change the node's view, and restart it. Earlier changes of slot owners need
//! their `SlotsMoved` events, and a `ConfigSaved` with an fsync.

use rcsim_observe::{Event, Place};
use rcsim_protocol::{Epoch, NodeIx, Slot, SlotSet};

use super::detector::{Mark, Scene};
pub(super) use crate::facts::power_losses::Damage;
use crate::facts::power_losses::{PowerLoss, ReadFile, slots_of};

/// A power loss that has damaged a nodes.conf.
pub(super) struct Tear {
    pub(super) damage: Damage,
    pub(super) mark: Mark,
}

impl Tear {
    pub(super) fn of(loss: &PowerLoss) -> Option<Tear> {
        Some(Tear { damage: loss.damage?, mark: Mark::of(&loss.record) })
    }

    /// Changes the reach of the mark.
    pub(super) fn map(self, change: impl FnOnce(Mark) -> Mark) -> Tear {
        Tear { mark: change(self.mark), ..self }
    }

    pub(super) fn mark_if(self, damage: Damage) -> Option<Mark> {
        (self.damage == damage).then_some(self.mark)
    }
}

pub(super) const fn weakness_of(damage: Damage) -> &'static str {
    match damage {
        Damage::Torn => "X-6",
        Damage::Lie => "X-27",
        Damage::Cut => "X-58",
        Damage::UnsyncedPromotion => "X-38",
    }
}

/// The detector for one kind of [`Damage`], from a function that returns an `Option<Tear>`.
macro_rules! detector {
    ($damage:ident, $invariants:expr, $evidence:expr, $find:path) => {
        $crate::weaknesses::detector::weakness(
            $crate::weaknesses::tears::weakness_of($crate::weaknesses::tears::Damage::$damage),
            $invariants,
            $evidence,
            |violation, scene| $find(violation, scene)?.mark_if($crate::weaknesses::tears::Damage::$damage),
        )
    };
}
pub(super) use detector;

/// The file lost the vote in this epoch, which the node gave at `given_ns`.
pub(super) fn lost_vote(scene: Scene<'_>, place: Place, epoch: Epoch, given_ns: u64) -> Option<Tear> {
    let (loss, _) = files(scene, place).find(|(loss, read)| {
        given_ns <= loss.record.at_ns
            && loss.kept_vote < Some(epoch)
            && read.own.last_vote_epoch < epoch
            && epoch <= loss.before.last_vote_epoch
    })?;
    Some(Tear::of(loss)?.map(|mark| mark.for_epoch(epoch)))
}

/// The file lost that the node itself owns this slot, and the node has not claimed it since.
pub(super) fn forgot_slot(scene: Scene<'_>, place: Place, slot: Slot) -> Option<Tear> {
    tear_with(scene, place, Some(slot), |read| still_forgotten(scene, place, read))
}

/// A master with slots came back as a replica, and has not claimed them since. The mark is not limited to slots.
pub(super) fn lost_promotion(scene: Scene<'_>, place: Place) -> Option<Tear> {
    let is_demoted = |read: &ReadFile| !read.is_master && !still_forgotten(scene, place, read).is_empty();
    Tear::of(files(scene, place).find(|(_, read)| is_demoted(read))?.0)
}

/// The file lost the owner of this slot, and the node has not learned one since.
pub(super) fn lost_owner(scene: Scene<'_>, place: Place, slot: Slot) -> Option<Tear> {
    tear_with(scene, place, Some(slot), |read| {
        unchanged(scene, place, read, None).intersection(&read.damaged)
    })
}

/// The file gave this slot to `owner`, which did not have it, and the node has not learned another owner since.
pub(super) fn misassigned(scene: Scene<'_>, place: Place, slot: Slot, owner: NodeIx) -> Option<Tear> {
    tear_with(scene, place, Some(slot), |read| {
        unchanged(scene, place, read, Some(owner)).intersection(&read.damaged)
    })
}

/// The file gave slots to `owner` without calling it a master, and it still has some of them.
pub(super) fn wrong_owner(scene: Scene<'_>, place: Place, owner: NodeIx) -> Option<Tear> {
    tear_with(scene, place, None, |read| match read.replicas_with_slots.contains(&owner) {
        true => unchanged(scene, place, read, Some(owner)),
        false => SlotSet::empty(),
    })
}

/// The file is sound, but older than the last change of this slot's owner, which was not synced. This is no damage.
pub(super) fn rolled_back(scene: Scene<'_>, place: Place, slot: Slot) -> Option<Mark> {
    let (loss, read) = files(scene, place).find(|(_, read)| read.rolled_back.contains(slot))?;
    Some(Mark::of(&loss.record).for_slots(read.rolled_back.clone()))
}

/// The files that the present node of a place has read after power losses, newest first. A node saves what it has read,
/// so damage outlasts further starts.
pub(super) fn files(scene: Scene<'_>, place: Place) -> impl Iterator<Item = (&PowerLoss, &ReadFile)> {
    let read = scene.facts.power_losses.at(place).filter_map(|loss| Some((loss, loss.read.as_ref()?)));
    read.filter(move |(loss, read)| {
        loss.before.node == read.own.node && scene.facts.identity(place) == Some(read.own.node)
    })
}

/// The newest tear that has harmed this slot, or any slot.
fn tear_with(
    scene: Scene<'_>,
    place: Place,
    slot: Option<Slot>,
    harmed: impl Fn(&ReadFile) -> SlotSet,
) -> Option<Tear> {
    files(scene, place).find_map(|(loss, read)| {
        let slots = Some(harmed(read)).filter(|it| slot.map_or(!it.is_empty(), |slot| it.contains(slot)))?;
        Some(Tear::of(loss)?.map(|mark| mark.for_slots(slots)))
    })
}

fn still_forgotten(scene: Scene<'_>, place: Place, read: &ReadFile) -> SlotSet {
    moves_after(scene, place, read)
        .filter(|(to, _)| *to == Some(read.own.node))
        .fold(read.forgotten.clone(), |left, (_, slots)| left.without(slots))
}

/// The slots that had this owner in the file, and no other since.
fn unchanged(scene: Scene<'_>, place: Place, read: &ReadFile, owner: Option<NodeIx>) -> SlotSet {
    moves_after(scene, place, read)
        .fold(slots_of(&read.owners, owner), |left, (_, slots)| left.without(slots))
}

fn moves_after<'a>(
    scene: Scene<'a>,
    place: Place,
    read: &ReadFile,
) -> impl Iterator<Item = (Option<NodeIx>, &'a SlotSet)> + use<'a> {
    scene.records_since(place, read.at_ns + 1).filter_map(|record| match &record.event {
        Event::SlotsMoved { to, slots, .. } => Some((*to, &slots.0)),
        _ => None,
    })
}
