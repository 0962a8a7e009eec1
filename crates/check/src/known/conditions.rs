//! The table of conditions under which a known weakness explains a finding.
//!
//! `facts` and the invariants collect the evidence; `rcsim bugs NAME` prints the conditions.

use std::fmt;

use super::*;

/// How long the effect of a weakness may last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lasts {
    /// It only explains single events, such as a vote, and never a lasting state.
    Moment,
    /// It explains a state until this happens.
    Until(&'static str),
}

/// What must have happened for a weakness to explain a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WeaknessConditions {
    /// The name of the weakness.
    pub name: &'static str,
    /// What must have happened, and on which node.
    pub happened: &'static str,
    /// How long the effect may last.
    pub lasts: Lasts,
}

impl fmt::Display for WeaknessConditions {
    /// Formats the conditions as the end of a sentence.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.lasts {
            Lasts::Moment => write!(f, "{}. It explains single events, never a lasting state", self.happened),
            Lasts::Until(end) => write!(f, "{}. The effect lasts until {end}", self.happened),
        }
    }
}

/// The conditions of all weaknesses, ordered by name.
pub const CONDITIONS: &[WeaknessConditions] = &[
    WeaknessConditions {
        name: SWALLOWED_LOG,
        happened: "the node truncated its append-only file at an earlier start",
        lasts: Lasts::Until("the file is rewritten"),
    },
    WeaknessConditions {
        name: KEYS_CAME_BACK,
        happened: "a master found keys of the slot at its start and marked the slot as importing",
        lasts: Lasts::Until("a command clears the mark"),
    },
    WeaknessConditions {
        name: ASYNCHRONOUS,
        happened: "a master was migrating the slot, and the node with the keys replaced that master",
        lasts: Lasts::Until("a command deletes the keys"),
    },
    WeaknessConditions {
        name: TAKEOVER,
        happened: "a replica became a master by TAKEOVER, and only one of the two nodes or voters involved knows that",
        lasts: Lasts::Until("both know it"),
    },
    WeaknessConditions {
        name: FOREIGN_CANDIDATE,
        happened: "the node moved to another shard, and became a master before it had the data of that shard",
        lasts: Lasts::Until("its keys of other slots are deleted"),
    },
    WeaknessConditions {
        name: EMPTY_CANDIDATE,
        happened: "the node never had its master's data and its `cluster-replica-validity-factor` is 0, \
            or a diskless full sync to it was interrupted",
        lasts: Lasts::Until("its next full sync"),
    },
    WeaknessConditions {
        name: MISSED_EPOCH,
        happened: "some masters know a higher config epoch for the dead master than its replicas do, and \
            the other masters are not a majority",
        lasts: Lasts::Until("the dead master returns, or a command promotes a replica"),
    },
    WeaknessConditions {
        name: SHARDS_COLLIDE,
        happened: "in every election of the dead master's replicas, a voter had already voted, and a \
            replica of another shard ran at the same time",
        lasts: Lasts::Until("one replica runs without a rival"),
    },
    WeaknessConditions {
        name: SIBLINGS_COLLIDE,
        happened: "in every election of the dead master's replicas, a voter had already voted for \
            another of these replicas, and their version lets replicas share a rank",
        lasts: Lasts::Until("one replica runs without a rival"),
    },
    WeaknessConditions {
        name: DATA_TOO_OLD,
        happened: "the replicas report that their data is too old, and either were not connected to \
            their master when it failed, or have had no fault-free time for an election since",
        lasts: Lasts::Until("the master returns, or a command promotes a replica"),
    },
    WeaknessConditions {
        name: FORGOTTEN_VOTERS,
        happened: "a candidate won with votes from at most half of the masters with slots, because \
            CLUSTER FORGET had removed a master from its count",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: EPOCH_WITHOUT_CONSENT,
        happened: "both masters have the same config epoch, one of them took it without an election, and \
            they cannot reach each other, do not know each other, or one of them has died",
        lasts: Lasts::Until("each has received a message from the other"),
    },
    WeaknessConditions {
        name: ROLE_BELIEVED,
        happened: "a packet arrives that a node sent before its role changed",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: LOWERED_EPOCH,
        happened: "a master of Redis 7.4 or later hears its predecessor name it as the successor, with an older epoch \
                   than it has by then",
        lasts: Lasts::Until("the master takes a new epoch"),
    },
    WeaknessConditions {
        name: SLOTLESS_REPORTERS,
        happened: "the node that marks FAIL counted failure reports from masters that have no slots in its view",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: SINGLE_REPORTER,
        happened: "the node that should mark FAIL is the only running master; in versions after Redis \
            7.0, only if it was promoted after the other node stopped responding",
        lasts: Lasts::Until("a second master runs"),
    },
    WeaknessConditions {
        name: PONG_FROM_THE_FUTURE,
        happened: "clocks differ or have jumped, and the silent node is suspected only after the time limit",
        lasts: Lasts::Until("as much time has passed as the clocks differ"),
    },
    WeaknessConditions {
        name: CLOCK_JUMP,
        happened: "the clock of an involved node jumped during the checked period, or earlier jumped \
            back by more than the time that has passed since",
        lasts: Lasts::Until("the clock has caught up and the timeout has expired once more"),
    },
    WeaknessConditions {
        name: ONE_SIDED,
        happened: "one node sent MEET to the other, which never added it; or the MEET was read only \
            after the handshake had timed out; or its sender was restarted and lost it; or a power loss undid the handshake; \
            or a node that could have introduced the two has died",
        lasts: Lasts::Until("the next MEET, or gossip from a third node"),
    },
    WeaknessConditions {
        name: FORGOTTEN,
        happened: "the node got CLUSTER FORGET for the other node less than a minute ago, or none of the \
            nodes that it knows lists that node",
        lasts: Lasts::Until("the minute has passed and gossip mentions that node"),
    },
    WeaknessConditions {
        name: ALL_MOVED,
        happened: "the node has wrong addresses for most masters with slots, or for one that has lost contact \
            with the whole cluster",
        lasts: Lasts::Until("the next MEET"),
    },
    WeaknessConditions {
        name: TWO_REQUESTS,
        happened: "two replicas of the same master got CLUSTER FAILOVER within ten seconds",
        lasts: Lasts::Until("both attempts have timed out"),
    },
    WeaknessConditions {
        name: LOST_MARKS,
        happened: "the node is importing the slot, or the source or target of the migration has been replaced",
        lasts: Lasts::Until("a command clears the mark or removes the keys"),
    },
    WeaknessConditions {
        name: HANDED_TO_THE_DEAD,
        happened: "a command gave the slot to a node that died, and whose successor does not claim it; in Valkey only \
                   if the command did not reach every replica",
        lasts: Lasts::Until("a command gives the slot to a node"),
    },
    WeaknessConditions {
        name: STRANDED_KEYS,
        happened: "the node with the keys, or the master that it replaced, was importing the slot until \
            SETSLOT STABLE ended that",
        lasts: Lasts::Until("a command deletes or moves the keys"),
    },
    WeaknessConditions {
        name: UNSYNCED_MARKS,
        happened: "the host lost power before a command's change to the slot was synced to disk",
        lasts: Lasts::Until("the command is repeated"),
    },
    WeaknessConditions {
        name: EMPTY_FILE,
        happened: "a process found nodes.conf missing or empty, and now runs under a new node ID in \
            place of the old node; for an election, the winner has synced with that new node, whose ID may also \
            come from CLUSTER RESET HARD",
        lasts: Lasts::Until("a command gives the slots of the old id to a node"),
    },
    WeaknessConditions {
        name: UNREADABLE_FILE,
        happened: "the host lost its power while nodes.conf had changes that were not synced",
        lasts: Lasts::Until("an operator repairs the file"),
    },
    WeaknessConditions {
        name: RUNAWAY_REPLICA,
        happened: "one of the two masters to which the replica migrated had been promoted so recently \
            that its own replicas had not announced themselves",
        lasts: Lasts::Until("those replicas have announced themselves"),
    },
    WeaknessConditions {
        name: CIRCLE,
        happened: "the replicas really replicate each other, not only in another node's view, and \
            CLUSTER REPLICATE made one of them do so",
        lasts: Lasts::Until("a command promotes or moves one of them"),
    },
    WeaknessConditions {
        name: VANISHED_MASTER,
        happened: "the master owned no slots, or had none in the replica's view when a command attached the replica \
            or a successor claimed them, and no process runs under its node ID; \
            in Valkey only if the replica may not start an election, has not \
            marked the master FAIL, or has no majority",
        lasts: Lasts::Until("a command names another master"),
    },
    WeaknessConditions {
        name: EMPTIED_MASTER,
        happened: "the master has `cluster-allow-replica-migration no`, and the new owner of its last slots has \
                   others too or, in Valkey, came from another shard or has no common shard ID after an upgrade; \
                   in Valkey also a replica with that setting \
                   whose master's successor came from another shard",
        lasts: Lasts::Until("a command names a master"),
    },
    WeaknessConditions {
        name: STALE_MARK,
        happened: "a packet with an older claim took the slot although its owner still claimed it, \
            because of a stale flag that the owner had stopped claiming it",
        lasts: Lasts::Until("another node claims the slot"),
    },
    WeaknessConditions {
        name: RELEASED_SLOTS,
        happened: "a node unassigned all slots of a master that became a replica, and the successor's \
            claim has not arrived; this explains an election during that time, the keys of a replica that \
            is promoted during that time, and a lasting slot map or a missing election if the successor \
            is gone",
        lasts: Lasts::Until("the successor claims the slots"),
    },
    WeaknessConditions {
        name: ASSIGNED_BY_HAND,
        happened: "a command assigned the slot to a node whose config epoch is still not higher than the \
            previous owner's, or to a node that died without a new epoch or before its first claim, or to a node \
            that did not get the command; or an old claim with a higher epoch took the slot from that node; \
            an atomic migration in which the target took no new epoch counts as such a command",
        lasts: Lasts::Until("the node takes a new epoch, or gets the command"),
    },
    WeaknessConditions {
        name: DELETION_UNDONE,
        happened: "a command deleted the slot, no node has claimed it since, and a view still has an owner for it",
        lasts: Lasts::Until("a command assigns the slot"),
    },
    WeaknessConditions {
        name: SLOTS_STAY_BEHIND,
        happened: "a node learned that a master became a replica, and left slots assigned to it, as \
            versions after 7.0 do",
        lasts: Lasts::Until("the node sees it as a master again, or another node claims the slots"),
    },
    WeaknessConditions {
        name: STALE_VOTES,
        happened: "the winner had won the same epoch before; for a slot map, it won with votes that it had asked for \
            under an earlier master, and the dead owner's epoch is not lower",
        lasts: Lasts::Until("the winner takes a new epoch, or the dead owner returns"),
    },
    WeaknessConditions {
        name: DROPPED_KEYS,
        happened: "the node, or a master that it replaced, deleted keys without replicating that: all \
            keys in a reset or, in Redis 7.0, the keys of lost slots",
        lasts: Lasts::Until("the next full sync or, for the append-only file, its rewrite"),
    },
    WeaknessConditions {
        name: LATE_VOTES,
        happened: "votes for an earlier epoch arrived after the new election was scheduled, and they \
            complete the majority",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: MASTER_GAVE_UP,
        happened: "the manual failover had timed out on the master, or the master was restarted, reset or \
            demoted, before the replica continued or received the master's offset",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: TWO_VOTERS,
        happened: "a master and a replica that was elected to replace it, or two such replicas, both voted in the \
            epoch",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: TWO_MOVES,
        happened: "two nodes imported the slot at the same time, each by a command",
        lasts: Lasts::Until("a command gives the slot to one node everywhere"),
    },
    WeaknessConditions {
        name: DEAD_CANDIDATE,
        happened: "of the replicas that may migrate, the one with the smallest node ID is not running, or \
            follows a master that is marked FAIL",
        lasts: Lasts::Until("the dead replica, or the failed master, runs again or is forgotten"),
    },
    WeaknessConditions {
        name: TORN_BEHIND,
        happened: "the host lost its power during an fsync, or after a disk fault with no complete rewrite since, \
            and the damaged file is not the last one, or a \
            write that was not synced yet is missing although a later one is there; or a second power loss \
            undid the truncation of that file",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: UNSAVED_VOTE,
        happened: "the vote was sent at once on a writable link, and the voter had not saved it yet, or \
            died before saving it",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: RANK_ONLY_DELAYS,
        happened: "in every election of the dead master's replicas, a voter had already voted for \
            another of these replicas, although their version gives each a different rank",
        lasts: Lasts::Until("one replica runs without a rival"),
    },
    WeaknessConditions {
        name: BACK_TO_THE_DEAD,
        happened: "a Valkey replica mistook its master for a replica, and switched to that node's former \
            master, which had already been replaced",
        lasts: Lasts::Until("the dead master returns, or a command names another one"),
    },
    WeaknessConditions {
        name: FOREIGN_BASE,
        happened: "since its last rewrite, the append-only file was written by a version whose snapshot \
            format the starting version cannot read",
        lasts: Lasts::Until("a version that can read it starts, or the disk is emptied"),
    },
    WeaknessConditions {
        name: SAVED_SECRET,
        happened: "Valkey saved this nodes.conf after a node of Redis 8 had run in the cluster",
        lasts: Lasts::Until("an operator repairs the file"),
    },
    WeaknessConditions {
        name: UNSYNCED_SUCCESSOR,
        happened: "a Valkey node moved to another shard, and became a master before it had the data of \
            that shard; in Redis this is W-EL-03",
        lasts: Lasts::Until("its keys of other slots are deleted"),
    },
    WeaknessConditions {
        name: EMPTY_HANDOVER,
        happened: "the paused master announced offset 0, and the replica has no replication link and a \
            different number of keys",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: LYING_DISK,
        happened: "the node's disk lied about fsync when the vote was sent, or before a power loss that \
            hit unsaved changes of nodes.conf",
        lasts: Lasts::Until("another claim, a command or an operator repairs it"),
    },
    WeaknessConditions {
        name: PING_NOT_REPEATED,
        happened: "a fault dropped messages between the two nodes, and the PING to the marked one has been pending \
                   since before the last fault ended; or it has been pending since before that node lost power",
        lasts: Lasts::Until("the link is reopened"),
    },
    WeaknessConditions {
        name: CRASH_WHILE_PAUSED,
        happened: "the master died while it deleted the keys of a lost slot, and its writes were paused",
        lasts: Lasts::Until("the node is restarted"),
    },
    WeaknessConditions {
        name: SETSLOT_IN_TRANSACTION,
        happened: "the master died in EXEC, at a command that has to wait for replicas",
        lasts: Lasts::Until("the node is restarted"),
    },
    WeaknessConditions {
        name: IMPORT_INTO_USED_SLOT,
        happened: "the target died at the start of an atomic slot migration, and had a key in one of the slots",
        lasts: Lasts::Until("the node is restarted"),
    },
    WeaknessConditions {
        name: COUNTS_ITSELF,
        happened: "the replaced master reaches a majority of the masters that it knows, itself included, and \
            none of them has heard of its successor, or it ignores their UPDATE because it knows that epoch",
        lasts: Lasts::Until("the replaced master learns of its successor's claim"),
    },
    WeaknessConditions {
        name: STALE_PAUSE,
        happened: "the offset that the replica took for that of its paused master is the one at which an operator \
            promoted that master",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: GRANT_OUTRANKED,
        happened: "a Valkey master granted the slot in an atomic migration, and the target took it and lost it \
            again to a claim of that master",
        lasts: Lasts::Until("a command gives the slot to a node"),
    },
    WeaknessConditions {
        name: PAUSED_IMPORT,
        happened: "the target died while it told its replicas of a failed slot import, and its writes were paused",
        lasts: Lasts::Until("the node is restarted"),
    },
    WeaknessConditions {
        name: REFUSED_IMPORT,
        happened: "the node that lacks the writes imported their slot atomically while it had fewer connected replicas \
            than its `min-replicas-to-write`",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: FALSE_UPDATE,
        happened: "a master sent a node an UPDATE, a FAIL or a vote, that node sent an UPDATE about the master with \
            the epoch of that packet, and the slot's owner gave up the slot although the master did not claim it",
        lasts: Lasts::Until("a command gives the slot to a node"),
    },
    WeaknessConditions {
        name: UNSYNCED_PROMOTION,
        happened: "the winner of an election wrote nodes.conf without an fsync, and has not synced it since",
        lasts: Lasts::Until("the node that lost its promotion claims the slots again"),
    },
    WeaknessConditions {
        name: REFUSED_KEYS,
        happened: "MIGRATE brought keys to the node's master, from a node whose RDB version the node cannot read",
        lasts: Lasts::Until("the replica's next full sync"),
    },
    WeaknessConditions { name: "X-40", happened: "see its detector", lasts: Lasts::Moment }, // TRANSITION
    WeaknessConditions { name: "X-41", happened: "see its detector", lasts: Lasts::Moment }, // TRANSITION
    WeaknessConditions { name: "HS-06", happened: "see its detector", lasts: Lasts::Moment }, // TRANSITION
    WeaknessConditions {
        name: SUB_REPLICA,
        happened: "the replica's master became a replica, and no change of the slot map has reached the replica \
                   since",
        lasts: Lasts::Until("the next change of the slot map"),
    },
    WeaknessConditions {
        name: TORN_FILE,
        happened: "the host lost its power while nodes.conf had changes that were not synced, and the node came up \
                   without its vote, epoch or slots, without another master's slots, or with a replica as an owner",
        lasts: Lasts::Until("another claim or a command repairs it"),
    },
    WeaknessConditions {
        name: COPIED_FLAGS,
        happened: "the node first learned of the failed node through gossip that already reported it down",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: DEMOTED_REPORTER,
        happened: "the majority includes failure reports from masters that have since become replicas \
            or, in Valkey 9, have lost their slots",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: STALE_SIZE,
        happened: "the node counted fewer masters than it knows, because it started less than 2.2 s ago \
            by its own clock, has been stalled or loading since its start, or a slot owner changed in the \
            same event loop iteration",
        lasts: Lasts::Moment,
    },
];
