//! The detectors for elections, manual failovers, and two masters of one slot.

mod failover;
mod manual;
mod split;
#[cfg(test)]
mod tests;
mod votes;

use rcsim_observe::{Event, Place, Record};
use rcsim_protocol::{Slot, SlotSet};

use self::failover::{Obstacle, blocked};
use self::votes::{Flaw, flawed};
use super::detector::{Detector, Scene, exemption, weakness};
use super::tears::Damage;

const WINS: &[&str] = &["S3", "S4"];
const DAMAGED_WIN: &str =
    "a voter's nodes.conf lost its vote in this epoch, or the winner's lost the owner of a master's slots";

pub(super) const DETECTORS: &[Detector] = &[
    weakness(
        "X-1",
        &["S4"],
        "the winner had won this epoch before, and has not asked for votes since",
        votes::second_win,
    ),
    weakness(
        "X-13",
        WINS,
        "votes for an earlier epoch arrived after the election was scheduled, and they complete the majority",
        |it, scene| flawed(Flaw::LateVote, it, scene),
    ),
    weakness(
        "SL-03",
        WINS,
        "the winner had released the slots of a demoted master, and its votes are a majority without that shard",
        |it, scene| flawed(Flaw::Released, it, scene),
    ),
    weakness(
        "EL-15",
        WINS,
        "the winner had forgotten a master, and its votes are a majority without that shard",
        |it, scene| flawed(Flaw::Forgotten, it, scene),
    ),
    weakness(
        "SL-10",
        WINS,
        "the winner listed a demoted master as the owner of slots, and its votes are a majority without that shard",
        |it, scene| flawed(Flaw::LeftWithReplica, it, scene),
    ),
    weakness("X-6", WINS, DAMAGED_WIN, |it, scene| flawed(Flaw::File(Damage::Torn), it, scene)),
    weakness("X-27", WINS, DAMAGED_WIN, |it, scene| flawed(Flaw::File(Damage::Lie), it, scene)),
    weakness("X-58", WINS, DAMAGED_WIN, |it, scene| flawed(Flaw::File(Damage::Cut), it, scene)),
    weakness(
        "X-20",
        &["S3"],
        "a voter died before it had saved its vote in this epoch, and voted again",
        |it, scene| flawed(Flaw::UnsavedVote, it, scene),
    ),
    weakness(
        "DW-07",
        &["S3"],
        "two masters of the same slots voted in this epoch, and the later one got them by TAKEOVER",
        |it, scene| flawed(Flaw::Takeover, it, scene),
    ),
    weakness(
        "X-15",
        &["S3"],
        "two masters of the same slots voted in this epoch, and the later one got them by an election",
        |it, scene| flawed(Flaw::Successor, it, scene),
    ),
    exemption(
        "changed-electorate",
        &["S4"],
        "the winner had not heard of the slots of a new master, or a command had unassigned them, and its votes are a \
         majority without that master",
        |it, scene| flawed(Flaw::ChangedElectorate, it, scene),
    ),
    exemption(
        "unconfirmed-assignment",
        &["S6"],
        "the voter got SETSLOT NODE for a slot that was not imported; until one heartbeat round after the new owner's claim",
        votes::unconfirmed_assignment,
    ),
    weakness(
        "SL-01",
        &["S6"],
        "the slot got its owner in the voter's table while an older packet of that owner was due; until its next move",
        votes::raced_move,
    ),
    exemption(
        "epoch-without-vote",
        &["S9"],
        "a command gave one node the slot or the higher epoch, and the other has a majority in its own table and no contact \
         to it; until they have contact",
        split::epoch_without_vote,
    ),
    exemption(
        "successor-out-of-reach",
        &["S9"],
        "the replaced master reaches a majority of the masters, but not its successor; until they have contact",
        split::successor_out_of_reach,
    ),
    weakness(
        "EP-01",
        &["S9"],
        "both have the same config epoch, and one took it or the slot without an election; until they have contact",
        split::same_epoch,
    ),
    weakness(
        "DW-07",
        &["S9"],
        "the replaced master reaches a majority in its own table, which lacks a TAKEOVER; until it learns of its successor",
        split::missed_takeover,
    ),
    weakness(
        "X-32",
        &["S9"],
        "the replaced master reaches a majority in its own table, none of which can tell it of its successor; until one can",
        split::counts_itself,
    ),
    weakness(
        "FD-05",
        &["S9"],
        "another clock was ahead of that of the isolated master, and the limit was missed by no more than the difference",
        split::pong_from_the_future,
    ),
    weakness(
        "X-66",
        &["L9"],
        "CLUSTER RESET or REPLICATE NO ONE made a replica a master with the shared epoch, and each rival with a smaller ID \
         still lists a higher one for it; until either takes a new epoch. In Valkey, only epoch 0 after a restart",
        split::reset_replica,
    ),
    weakness(
        "EP-09",
        &["L9"],
        "a master fell back from a higher epoch to the shared one, and a rival still lists the higher one",
        split::unnoticed_fall,
    ),
    exemption(
        "own-commands",
        &["S20"],
        "the paused master propagated the deletion of a lost slot or a step of a slot migration, and nothing after it",
        manual::own_commands,
    ),
    exemption(
        "imported-select",
        &["S20"],
        "the paused master is the target of an atomic slot migration in Valkey, and its offset grew by exactly one SELECT",
        manual::imported_select,
    ),
    weakness(
        "X-14",
        &["S20"],
        "the pause whose offset the replica got had ended by a timeout, a restart, a reset or a demotion",
        manual::master_gave_up,
    ),
    weakness(
        "X-33",
        &["S20"],
        "the replica took the offset at which an operator had promoted its master for that of a pause",
        manual::stale_pause,
    ),
    weakness(
        "X-26",
        &["S20"],
        "the master announced offset 0, and the replica has not synchronised",
        manual::offset_zero,
    ),
    weakness(
        "FD-07",
        &["S20"],
        "the master's clock jumped back by the whole length of the pause, just before the pause began",
        manual::stale_cached_time,
    ),
    weakness(
        "MF-05",
        &["L7"],
        "a second replica restarted the master's pause; until the timeout of that request",
        manual::second_request,
    ),
    weakness(
        "FD-07",
        &["L4"],
        "a candidate's clock jumped ahead by enough to age its data, or its clock or that of a needed voter jumped back by at least the delay",
        |it, scene| blocked(Obstacle::Clock, it, scene),
    ),
    weakness(
        "EL-05",
        &["L4"],
        "a candidate was refused by voters that know a higher epoch of its master, and the others are no majority",
        |it, scene| blocked(Obstacle::MissedEpoch, it, scene),
    ),
    weakness(
        "X-1",
        &["L4"],
        "a candidate won with the votes of an election against an earlier master, and was demoted again",
        |it, scene| blocked(Obstacle::WonInVain, it, scene),
    ),
    weakness(
        "SL-03",
        &["L4"],
        "a candidate released the slot when it saw its owner as a replica, and lists no slots for its master",
        |it, scene| blocked(Obstacle::Released, it, scene),
    ),
    weakness(
        "NC-02",
        &["L4"],
        "the master's host started with a new ID; until the candidate and a majority have flagged the old ID as FAIL",
        |it, scene| blocked(Obstacle::Vanished, it, scene),
    ),
    weakness(
        "HS-04",
        &["L4"],
        "voters had forgotten a candidate from its first election until its data was too old, and the others are no majority",
        |it, scene| blocked(Obstacle::Forgotten, it, scene),
    ),
    weakness(
        "EL-06",
        &["L4"],
        "a candidate was outvoted in each election, and one of another shard got votes",
        |it, scene| blocked(Obstacle::OtherShard, it, scene),
    ),
    weakness(
        "EL-07",
        &["L4"],
        "a candidate was outvoted in each election, and a sibling got votes",
        |it, scene| blocked(Obstacle::Sibling, it, scene),
    ),
    weakness(
        "X-21",
        &["L4"],
        "a candidate was outvoted in each election, and a sibling got votes, although ranks are unique in their version",
        |it, scene| blocked(Obstacle::RankedSibling, it, scene),
    ),
    weakness(
        "EL-11",
        &["L4"],
        "a candidate found its data too old before it had an undisturbed election; until it synchronises",
        |it, scene| blocked(Obstacle::OldData, it, scene),
    ),
    exemption(
        "late-replica",
        &["L4"],
        "the replica first heard of its master after that master had failed, and has never seen its slots",
        |it, scene| blocked(Obstacle::Latecomer, it, scene),
    ),
];

/// The last change of a slot's owner in the table of a place, and the slots for which it is the last one.
fn last_move(place: Place, slot: Slot, scene: Scene<'_>) -> Option<(&Record, SlotSet)> {
    let mut later = SlotSet::empty();
    for record in scene.records(place) {
        match &record.event {
            Event::SlotsMoved { slots, .. } if slots.contains(slot) => {
                return Some((record, slots.without(&later)));
            }
            Event::SlotsMoved { slots, .. } => later = later.union(slots),
            _ => (),
        }
    }
    None
}
