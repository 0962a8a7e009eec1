//! What happened to a slot: why no node claims it, why views differ about it, and why its keys are elsewhere.
//!
//! The same detectors serve all invariants about slot owners, because a slot without an owner (L11) also makes views
//! differ (L1), keeps nodes down (L2) and sends clients in a circle (L12).

mod case;
mod lost_claims;
mod lost_marks;
mod stray_keys;
mod stuck_views;
mod tables;
#[cfg(test)]
mod tests;

use self::case::ask;
use self::stray_keys::{FROM_ANOTHER_SHARD, from_another_shard, trace};
use super::detector::{Detector, exemption, weakness};
use super::tears;

const OWNERS: &[&str] = &["L1", "L2", "L11", "L12"];
const VIEWS: &[&str] = &["L1", "L2"];

const DAMAGED_FILE: &str = "after a power loss, nodes.conf lacked the slot's owner or named a wrong one, and no claim or \
    command has corrected that";
const REPLICA_IN_FILE: &str = "after a power loss, nodes.conf gave the slots to a node that it did not list as a master, and that node still has them";

pub(super) const DETECTORS: &[Detector] = &[
    tears::detector!(Torn, &["S7"], REPLICA_IN_FILE, tables::replica_in_file),
    tears::detector!(Lie, &["S7"], REPLICA_IN_FILE, tables::replica_in_file),
    tears::detector!(Cut, &["S7"], REPLICA_IN_FILE, tables::replica_in_file),
    weakness(
        "SL-10",
        &["S7"],
        "the view learned that the owner became a replica, and has not seen it as a master since",
        tables::demoted_owner,
    ),
    weakness(
        "EP-09",
        &["S8"],
        "in the same turn, the owner's predecessor named it as its new master, which overwrites the owner's epoch",
        tables::lowered_epoch,
    ),
    weakness(
        "SL-01",
        &["S8", "S13"],
        "the slot had changed its owner before, and the view still had the flag that its owner stopped claiming it",
        ask!(tables::stale_flag),
    ),
    weakness(
        "SL-01",
        OWNERS,
        "a stale flag let an older claim take the slot from an owner that still claimed it, and no node has taken it since",
        ask!(lost_claims::stolen),
    ),
    weakness(
        "X-37",
        OWNERS,
        "a master's UPDATE, FAIL or vote told a node its new epoch, that node's UPDATE made the owner give up a slot which \
         the master no longer claimed, and no node has taken it since",
        ask!(lost_claims::false_update),
    ),
    weakness(
        "X-34",
        OWNERS,
        "the target of an atomic migration took the granted slot, lost it to a claim of the source, and no node has taken \
         it since",
        ask!(lost_claims::grant_outranked),
    ),
    tears::detector!(Torn, OWNERS, DAMAGED_FILE, lost_claims::damaged_file),
    tears::detector!(Lie, OWNERS, DAMAGED_FILE, lost_claims::damaged_file),
    tears::detector!(Cut, OWNERS, DAMAGED_FILE, lost_claims::damaged_file),
    tears::detector!(UnsyncedPromotion, OWNERS, DAMAGED_FILE, lost_claims::damaged_file),
    weakness(
        "MI-09",
        OWNERS,
        "a command gave the slot to a node whose nodes.conf lost that in a power loss, and the command was not repeated",
        ask!(lost_claims::unsynced_assignment),
    ),
    weakness(
        "SL-03",
        VIEWS,
        "the view unassigned the slot when its owner became a replica, and no running node claims it",
        ask!(stuck_views::released),
    ),
    weakness(
        "HS-04",
        VIEWS,
        "the node has forgotten the slot's owner, and has not added it again",
        ask!(stuck_views::forgotten_owner),
    ),
    weakness(
        "X-16",
        OWNERS,
        "in the slot's last migration two masters imported it at the same time, and a command then failed as in W-SL-04",
        ask!(lost_claims::two_operators),
    ),
    weakness(
        "MI-01",
        VIEWS,
        "the node whose view is outdated still imports the slot, and so ignores all claims to it",
        ask!(stuck_views::importing),
    ),
    weakness(
        "MI-02",
        OWNERS,
        "a command gave the slot to a master whose successor was promoted without knowing that (in Valkey: its link was \
         down), and no node has taken it since, or a view keeps that shard as the owner",
        ask!(lost_claims::unshared_assignment),
    ),
    weakness(
        "SL-08",
        VIEWS,
        "a command deleted the slot, a view still has an owner for it, and no node has taken it since",
        ask!(stuck_views::deleted),
    ),
    weakness(
        "SL-04",
        OWNERS,
        "a command named an owner that has not taken the slot since; or a command or an atomic migration gave it to a node \
         that lost it to an earlier claim, cannot beat the epoch of the owner in a view, or died before that view heard it",
        ask!(lost_claims::failed_assignment),
    ),
    weakness(
        "NC-02",
        &["L1", "L2", "L11"],
        "the last node that claimed the slot started without its nodes.conf, under a new ID",
        ask!(lost_claims::vanished_owner),
    ),
    weakness(
        "X-1",
        VIEWS,
        "the view keeps a dead owner, because the successor won an epoch that is not higher, with votes that it had asked \
         for under an earlier master",
        ask!(stuck_views::outdated_win),
    ),
    weakness(
        "EP-01",
        VIEWS,
        "the view keeps a dead owner whose rival took the same config epoch, one of them without an election",
        ask!(stuck_views::tie),
    ),
    weakness(
        "EP-09",
        &["L1"],
        "the view keeps an owner that yielded the slot after an old message had lowered its config epoch; for as long as \
         the new owner's epoch lies between the lowered one and the one before",
        ask!(stuck_views::fallen_owner),
    ),
    exemption(
        "silent-owner",
        &["L1"],
        "the owner died, stopped or changed its address before the view heard its claim, and no running node can repeat it",
        ask!(stuck_views::silent_owner),
    ),
    exemption(
        "deleted-slot",
        &["L11"],
        "a command made the owner delete the slot, and no node has taken it since",
        ask!(lost_claims::deleted_by_its_owner),
    ),
    exemption(
        "unannounced-promotion",
        &["L11"],
        "the successor restarted without its promotion, of which no other node had heard",
        ask!(lost_claims::unannounced_promotion),
    ),
    weakness(
        "BT-7",
        &["L11"],
        "the master found keys of the slot at its start, and no command has cleared the mark",
        lost_marks::found_keys,
    ),
    weakness(
        "MI-09",
        &["L11"],
        "the node lost power before it had synced the mark, and the command was not repeated",
        lost_marks::unsynced,
    ),
    weakness(
        "MI-01",
        &["L11"],
        "the end of the migration that had the mark was replaced or demoted, and the command was not repeated",
        lost_marks::failed_over,
    ),
    exemption(
        "both-marks",
        &["L11"],
        "the node restarted with the slot marked as migrating and importing, and nodes.conf keeps only the former",
        lost_marks::both_marks,
    ),
    exemption(
        "dissolved-shard",
        &["L11"],
        "the node lost the mark when it became a replica, and its shard has no successor that could inherit it",
        lost_marks::dissolved_shard,
    ),
    weakness(
        "X-22",
        &["S12"],
        "a replica mistook the slot's new owner for a replica, moved up to the master that this owner had replaced, and \
         was elected there without slots; its shard has not owned the slot since",
        |it, scene| trace(it, scene, stray_keys::elected_after_return),
    ),
    weakness("EL-03", &["S12"], FROM_ANOTHER_SHARD, |it, scene| trace(it, scene, from_another_shard)),
    weakness("X-25", &["S12"], FROM_ANOTHER_SHARD, |it, scene| trace(it, scene, from_another_shard)),
    weakness(
        "MI-06",
        &["S12"],
        "the shard's last import of the slot ended without the slot, and the shard has not owned it since",
        stray_keys::abandoned_import,
    ),
    weakness(
        "MI-01",
        &["S12"],
        "a replica was promoted without knowing of its master's import, and the shard has not owned the slot since",
        |it, scene| trace(it, scene, stray_keys::lost_import),
    ),
    weakness(
        "DW-01",
        &["S12"],
        "a replica was promoted before it had received the end of its master's migration or after that master died of \
         X-29 at the loss of this slot, and the shard has not owned the slot since",
        |it, scene| trace(it, scene, stray_keys::missed_deletions),
    ),
    weakness(
        "SL-03",
        &["S12"],
        "a replica was promoted while its view had unassigned the slot, and the shard has not owned it since",
        |it, scene| trace(it, scene, stray_keys::released),
    ),
    weakness(
        "SL-01",
        &["S12"],
        "a replica was promoted after a stale flag had moved the slot in its view, and the shard has not owned it since",
        |it, scene| trace(it, scene, stray_keys::stolen),
    ),
    weakness(
        "X-12",
        &["S12"],
        "a master lost the slot and deleted its keys without propagating that, and the shard has not owned it since",
        |it, scene| trace(it, scene, stray_keys::dropped),
    ),
    weakness(
        "X-61",
        &["S12"],
        "an old message made a replica of the slot's owner a master without slots, and it has not changed its role, \
         restarted or owned the slot since",
        stray_keys::promoted_by_old_message,
    ),
    weakness(
        "X-5",
        &["S12"],
        "a replica saw that its master replicates the slot's owner, and TAKEOVER promoted it without slots before a claim \
         had changed its slot map; its shard has not owned the slot since",
        |it, scene| trace(it, scene, stray_keys::promoted_as_sub_replica),
    ),
    weakness(
        "X-65",
        &["S12"],
        "the slot was among the last that a claim took from a master with `cluster-allow-replica-migration no`, which \
         has not changed its role, restarted or owned a slot since",
        stray_keys::kept_by_emptied_master,
    ),
    exemption(
        "reassigned-slot",
        &["S12"],
        "a command gave the slot to another shard, and a replica was promoted before its master's deletion reached it \
         or after that master died of X-29",
        |it, scene| trace(it, scene, stray_keys::reassigned),
    ),
    exemption(
        "deleted-slot",
        &["S12"],
        "CLUSTER DELSLOTS took the slot from a master that had keys in it, and the shard has not owned the slot since",
        stray_keys::deleted_slot,
    ),
    exemption(
        "split-shard",
        &["S12"],
        "a successor deleted another slot before it announced its promotion, a second replica took over that slot before \
         the old master's deletion of the keys reached it or after that master died of X-29, and its shard has not \
         owned their slot since",
        |it, scene| trace(it, scene, stray_keys::split_shard),
    ),
    exemption(
        "paused-cleanup",
        &["S12"],
        "an atomic import has failed, and Redis keeps its keys while writes are paused",
        stray_keys::paused_cleanup,
    ),
];
