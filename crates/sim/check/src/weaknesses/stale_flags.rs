//! What the flag "owner stopped claiming" can do (SO-3, W-SL-01), before and after its partial fix (DV-69).

use rcsim_observe::Place;

use super::detector::Scene;
use crate::bugs::{Presence, bug};
use crate::facts::slot_history::Move;

/// Whether a packet won only by the flag. Only the owner's packets set it, so a node's own slot can have it only from a
/// former owner.
pub(super) fn is_by_flag(moved: &Move, scene: Scene<'_>) -> bool {
    moved.is_by_packet()
        && moved.abandoned
        && moved.to_epoch <= moved.from_epoch
        && (moved.loser.is_none() || flag_outlives_owner(moved.place, moved.at_ns, scene))
}

/// Whether this process keeps the flag when a command or a failover gives the slot a new owner.
pub(super) fn flag_outlives_owner(place: Place, at_ns: u64, scene: Scene<'_>) -> bool {
    let presence = |series| Some(bug("SL-01")?.presence_in(series));
    scene.series_at(place, at_ns).and_then(presence) == Some(Presence::Yes)
}
