//! The known weaknesses of real servers that can explain findings.
//!
//! The names are the ids in `docs/known-weaknesses.md` without the prefix `W-`. A weakness explains a finding only if
//! its conditions are met ([`CONDITIONS`]): what must have happened, on which node, and how long the effect may last.
//! The node at fault must run a version that has the weakness ([`Bug::presence_in`](crate::Bug::presence_in)), and no
//! missing rule may have the same effect. All other findings remain unexplained.

mod conditions;

use rcsim_protocol::Version;

pub use conditions::{CONDITIONS, Lasts, WeaknessConditions};

/// TAKEOVER needs no votes. It replaces one voter by another, so two majorities may have no voter in common.
pub const TAKEOVER: &str = "DW-07";
/// A replica that was moved to another shard still has the data and the offset of its old one.
pub const FOREIGN_CANDIDATE: &str = "EL-03";
/// After FORGET a candidate counts fewer masters, so both sides of a partition can elect.
pub const FORGOTTEN_VOTERS: &str = "EL-15";
/// A replica without its master's data can be elected, because it never had them or lost them in a failed
/// synchronisation.
pub const EMPTY_CANDIDATE: &str = "EL-04";
/// A replica that missed its dead master's last epoch can never be elected.
pub const MISSED_EPOCH: &str = "EL-05";
/// Several masters fail together and their candidates collide again and again.
pub const SHARDS_COLLIDE: &str = "EL-06";
/// Replicas of one master share a rank and split the vote.
pub const SIBLINGS_COLLIDE: &str = "EL-07";
/// A restarted replica whose master is dead never starts an election.
pub const DATA_TOO_OLD: &str = "EL-11";
/// An epoch made without consent races with an election.
pub const EPOCH_WITHOUT_CONSENT: &str = "EP-01";
/// Asynchronous replication loses the last writes, including the deletions of a MIGRATE.
pub const ASYNCHRONOUS: &str = "DW-01";
/// Migrating and importing marks are known only to their own node, and lost at its failover.
pub const LOST_MARKS: &str = "MI-01";
/// A migration that is ended with STABLE leaves keys at the target, where clients do not find them.
pub const STRANDED_KEYS: &str = "MI-06";
/// A slot is left without an owner if it was given to a node that dies before its replica knows.
pub const HANDED_TO_THE_DEAD: &str = "MI-02";
/// Migrating and importing marks, and slots assigned by command, are saved without fsync.
pub const UNSYNCED_MARKS: &str = "MI-09";
/// Keys of a slot that was migrated away come back at a restart, and the slot stays marked as importing.
pub const KEYS_CAME_BACK: &str = "BT-7";
/// A node that claims to be a master is believed without checking its epoch.
pub const ROLE_BELIEVED: &str = "EP-05";
/// A master takes over an old config epoch for itself from its predecessor's message.
pub const LOWERED_EPOCH: &str = "EP-09";
/// Masters without slots count as failure reporters.
pub const SLOTLESS_REPORTERS: &str = "FD-01";
/// A cluster with one master never turns PFAIL into FAIL.
pub const SINGLE_REPORTER: &str = "FD-02";
/// Pong times from gossip hide a dead node while clocks differ.
pub const PONG_FROM_THE_FUTURE: &str = "FD-05";
/// Jumps of the wall clock break every time-out.
pub const CLOCK_JUMP: &str = "FD-07";
/// An outdated "owner stopped claiming" mark allows an old packet to take over a slot.
pub const STALE_MARK: &str = "SL-01";
/// Slots are released when the old master's demotion arrives before the new master's claim.
pub const RELEASED_SLOTS: &str = "SL-03";
/// A slot that was assigned by command without a new epoch leads to lasting disagreement.
pub const ASSIGNED_BY_HAND: &str = "SL-04";
/// DELSLOTS is undone by a packet that is already in flight.
pub const DELETION_UNDONE: &str = "SL-08";
/// In later versions a master that became a replica can keep its slots in a view.
pub const SLOTS_STAY_BEHIND: &str = "SL-10";
/// Two failover requests disturb each other.
pub const TWO_REQUESTS: &str = "MF-05";
/// A replica migrates to another shard during a failover.
pub const RUNAWAY_REPLICA: &str = "RM-02";
/// Replicas that were told to follow each other remain in a cycle.
pub const CIRCLE: &str = "RM-04";
/// A replica keeps following an id that has vanished.
pub const VANISHED_MASTER: &str = "RM-06";
/// With replica migration disabled an emptied master stays a master.
pub const EMPTIED_MASTER: &str = "RM-07";
/// A lost MEET connection leaves a one-sided membership.
pub const ONE_SIDED: &str = "HS-02";
/// If all addresses change at once, the nodes do not find each other again.
pub const ALL_MOVED: &str = "HS-07";
/// FORGET has to reach all nodes; otherwise the node comes back.
pub const FORGOTTEN: &str = "HS-04";
/// Votes are counted twice.
pub const STALE_VOTES: &str = "X-1";
/// A replica of a replica can stay one (rule SO-10).
pub const SUB_REPLICA: &str = "X-5";
/// A nodes.conf that was torn by a power loss loads, and forgets the vote or mixes two states (NC-4, NC-9).
pub const TORN_FILE: &str = "X-6";
/// A nodes.conf that was torn by a power loss cannot be read.
pub const UNREADABLE_FILE: &str = "NC-12";
/// A node that finds an empty nodes.conf creates a new id.
pub const EMPTY_FILE: &str = "NC-02";
/// After a transaction at the end of the append-only file was torn, everything written after it is lost.
pub const SWALLOWED_LOG: &str = "AO-15";
/// FAIL and PFAIL are copied with an unknown node.
pub const COPIED_FLAGS: &str = "X-7";
/// Failure reports of a node that became a replica, or lost its slots, still count.
pub const DEMOTED_REPORTER: &str = "X-8";
/// The cluster size is updated late, above all in the first two seconds of a master.
pub const STALE_SIZE: &str = "X-9";
/// A node deletes the keys of lost slots without replicating the deletion.
pub const DROPPED_KEYS: &str = "X-12";
/// A vote from an abandoned election counts for the next one.
pub const LATE_VOTES: &str = "X-13";
/// A manual failover continues although its master has given up.
pub const MASTER_GAVE_UP: &str = "X-14";
/// A replaced master and its successor both vote in the same epoch.
pub const TWO_VOTERS: &str = "X-15";
/// Two operators migrate the same slot, and it ends without an owner.
pub const TWO_MOVES: &str = "X-16";
/// The replica selected to migrate to an orphaned master may be dead, because only its id counts.
pub const DEAD_CANDIDATE: &str = "X-17";
/// A power loss during the last fsync tears the old incremental file, although the next one already exists.
pub const TORN_BEHIND: &str = "X-18";
/// A vote is sent before nodes.conf is saved. If the voter then dies, it can vote twice in the same epoch (LP-10).
pub const UNSAVED_VOTE: &str = "X-20";
/// A rank only delays a candidate, so a slow network lets replicas with different ranks split the vote.
pub const RANK_ONLY_DELAYS: &str = "X-21";
/// An old heartbeat of its new master sends a replica back to the dead one.
pub const BACK_TO_THE_DEAD: &str = "X-22";
/// After a change of the version a node cannot read the base of its append-only file (DV-68).
pub const FOREIGN_BASE: &str = "X-23";
/// Valkey saves the secret of Redis 8 as an address, and no version after 7.0 starts with that nodes.conf (DV-83).
pub const SAVED_SECRET: &str = "X-24";
/// A replica that was moved to another shard is promoted before its first synchronisation there, even if it has given up
/// its old offset (DV-21).
pub const UNSYNCED_SUCCESSOR: &str = "X-25";
/// A manual failover promotes a replica that never synchronised, because it and its master are both at offset 0.
pub const EMPTY_HANDOVER: &str = "X-26";
/// A disk that lies about fsync loses or damages a nodes.conf that the node saved correctly.
pub const LYING_DISK: &str = "X-27";
/// A PING whose PONG was dropped is not repeated while the other node keeps sending, so its FAIL flag stays.
pub const PING_NOT_REPEATED: &str = "X-28";
/// A master fails an assertion if it loses a slot with keys while its writes are paused (DV-105).
pub const CRASH_WHILE_PAUSED: &str = "X-29";
/// A master with a replica fails an assertion at CLUSTER SETSLOT in a transaction (DV-23).
pub const SETSLOT_IN_TRANSACTION: &str = "X-30";
/// The target of an atomic slot migration fails an assertion if it has a key in one of the slots (DV-59).
pub const IMPORT_INTO_USED_SLOT: &str = "X-31";
/// A replaced master that has not heard of its successor counts itself, so both sides of a partition have a majority.
pub const COUNTS_ITSELF: &str = "X-32";
/// A replica takes the late PONG of its master's own promotion for the answer to its manual failover.
pub const STALE_PAUSE: &str = "X-33";
/// The source of an atomic slot migration takes a higher epoch during the handover, so both ends give up the slot.
pub const GRANT_OUTRANKED: &str = "X-34";
/// The target of an atomic slot migration fails an assertion if the import fails while its writes are paused (DV-59).
pub const PAUSED_IMPORT: &str = "X-35";
/// A Redis target with fewer replicas than `min-replicas-to-write` completes an import without its keys (DV-60).
pub const REFUSED_IMPORT: &str = "X-36";
/// An UPDATE pairs a master's new epoch with its old slots, so the new owner of a slot gives it up (PK-9, PK-24).
pub const FALSE_UPDATE: &str = "X-37";
/// Valkey saves a promotion without an fsync if another change has asked for a plain save (DV-123, BS-4).
pub const UNSYNCED_PROMOTION: &str = "X-38";
/// A replica cannot read the payloads that a newer node has migrated to its master, and continues without the keys (DV-68).
pub const REFUSED_KEYS: &str = "X-39";

/// All names, in the order of [`CONDITIONS`].
pub const NAMES: &[&str] = &names();

const fn names() -> [&'static str; CONDITIONS.len()] {
    let mut names = [""; CONDITIONS.len()];
    let mut index = 0;
    while index < names.len() {
        names[index] = CONDITIONS[index].name;
        index += 1;
    }
    names
}

/// The conditions of the weakness with this name.
pub fn conditions(name: &str) -> Option<&'static WeaknessConditions> {
    CONDITIONS.iter().find(|conditions| conditions.name == name)
}

/// Whether servers of this version have the weakness with this name.
pub(crate) fn is_in(name: &str, version: Version) -> bool {
    crate::bug(name).is_some_and(|bug| bug.is_in(version))
}
