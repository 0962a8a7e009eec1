//! Explains successors without their master's data, replicas whose data differ, and replicas that are dropped or do
//! not catch up.

mod divergence;
mod forgotten_trim;
mod links;
mod refused_setslot;
mod successors;
mod unreplicated;

use super::detector::{Detector, Mark, exemption, weakness};
use crate::safety::founded_drop::OverSoftLimit;

/// The invariants that notice a replica whose data differ from its master's.
const DIVERGENCE: &[&str] = &["S14", "S28", "S29"];

pub(super) const DETECTORS: &[Detector] = &[
    exemption(
        "forced-failover",
        &["S11"],
        "an operator promoted this replica with CLUSTER FAILOVER FORCE or TAKEOVER, which do not look at its data",
        successors::forced,
    ),
    weakness(
        "NC-02",
        &["S11"],
        "the successor's last sync was with a new node at its master's address",
        successors::synced_with_new_identity,
    ),
    weakness(
        "EL-03",
        &["S11"],
        "the successor moved to this master, and has not synced since",
        successors::moved,
    ),
    weakness(
        "X-25",
        &["S11"],
        "the successor moved to this master and has not synced since; it ran with offset 0, or had no link to give up \
         when it moved, or no other replica of the master is running, or that master was promoted by force since the \
         successor's last sync",
        successors::moved_without_advantage,
    ),
    weakness(
        "EL-04",
        &["S11"],
        "the successor has not synced since it deleted its data for a sync that failed, or, with a validity factor of 0, \
         since it started or became a replica",
        successors::unsynced,
    ),
    weakness(
        "X-40",
        &["S11"],
        "the successor's link ended after a silence, and its data is too old by no more than that silence",
        successors::silence_forgotten,
    ),
    weakness(
        "X-39",
        DIVERGENCE,
        "an older replica refused a RESTORE for this slot; until a full sync from a node that has the key",
        divergence::refused_keys,
    ),
    weakness(
        "X-12",
        DIVERGENCE,
        "one of the nodes, or the source of its data, deleted this slot's keys without propagating that; for an \
         error that names no key, the master has owned or imported such a slot since; until a full sync",
        divergence::dropped_keys,
    ),
    weakness(
        "EL-04",
        DIVERGENCE,
        "one of the nodes, or the source of its data, deleted all keys for a sync that failed; until a full sync",
        divergence::flushed_keys,
    ),
    weakness(
        "X-61",
        &["S14", "S28"],
        "the keys differ, or a command has missed its key, on a server binary before Redis 8.4 that an old message has \
         made a master while it replicates, and that has expired keys itself; until it changes its role or restarts",
        divergence::expired_by_replicating_master,
    ),
    weakness(
        "X-74",
        &["S14"],
        "a write pause deferred the trim after an atomic migration of this slot, and the server binary saved a snapshot \
         and restarted from it before that trim began; until a full sync",
        forgotten_trim::find,
    ),
    weakness(
        "X-60",
        &["S28"],
        "the replica has found an inline command in its stream, and has not begun an atomic slot import that its master \
         has begun; until a full sync from a later snapshot",
        divergence::cut_import_request,
    ),
    weakness(
        "X-60",
        &["S10"],
        "the write reached the master after the replica that took over had missed the start of an atomic slot import, \
         and found an inline command in its stream; until the replica syncs again",
        divergence::lost_after_cut_request,
    ),
    weakness(
        "X-79",
        DIVERGENCE,
        "a server binary has evicted a key of this slot during an atomic import; until a full sync",
        unreplicated::evicted_for_import,
    ),
    weakness(
        "X-82",
        DIVERGENCE,
        "the replica has refused an MSETEX or HSETEX with a syntax error, for this slot or, with a server binary, after a command \
         has set a TTL in this slot; until a full sync",
        unreplicated::repeated_expiry,
    ),
    weakness(
        "X-78",
        &["S44"],
        "at this drop, the replica lagged by more than its soft limit",
        |violation, _| Some(Mark::of(&violation.detail::<OverSoftLimit>()?.0)),
    ),
    exemption(
        "replica-obeys-maxmemory",
        &["S28", "S29"],
        "the replica has replica-ignore-maxmemory off, and has refused a write for lack of memory",
        divergence::out_of_memory,
    ),
    exemption(
        "unknown-migration-partner",
        &["S28"],
        "the replica has refused a CLUSTER SETSLOT because it does not know the master that the command names, or \
         because it takes a node for a replica while its own master knows such a node as a master, or did so \
         when it can have sent the command: after the replica's snapshot, and at most repl-timeout before the error or, \
         if the link is newer than that, before the replica lost its previous link",
        refused_setslot::unknown_migration_partner,
    ),
    weakness(
        "HS-06",
        &["L13"],
        "the replica learned its master's present address from gossip, and has not connected, restarted or changed its \
         master since",
        links::address_from_gossip,
    ),
    weakness(
        "X-61",
        &["L13"],
        "an old message has made the master a master while it replicates from this very replica; until it changes its role \
         or restarts",
        links::hidden_cycle,
    ),
    weakness(
        "X-41",
        &["L13"],
        "the master's disk has recovered from a fault, and the master still refuses the replica with MISCONF because of an \
         I/O error of its append-only file; until the master restarts",
        links::failed_fsync,
    ),
    exemption(
        "failed-save",
        &["L13"],
        "the master refuses the replica with MISCONF, because its last background save has failed",
        links::failed_save,
    ),
    exemption(
        "replication-denied",
        &["L13"],
        "the master refuses the replica because of a wrong masterauth, an ACL rule, a renamed command or a lowered maxclients",
        links::denied,
    ),
    exemption(
        "unreadable-snapshot",
        &["L13"],
        "a sync failed during the time limit, because the replica's version cannot read its master's snapshots",
        links::unreadable_snapshot,
    ),
    exemption(
        "replica-output-limit",
        &["L13"],
        "during the time limit, the master closed this replica's connection because of client-output-buffer-limit",
        links::output_limit,
    ),
];
