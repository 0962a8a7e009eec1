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
            Lasts::Moment => write!(f, "{}; it explains no state that lasts", self.happened),
            Lasts::Until(end) => write!(f, "{}; until {end}", self.happened),
        }
    }
}

/// The conditions of all weaknesses, ordered by name.
pub const CONDITIONS: &[WeaknessConditions] = &[
    WeaknessConditions {
        name: SWALLOWED_LOG,
        happened: "the node cut the end off its append-only file at an earlier start",
        lasts: Lasts::Until("the file is rewritten"),
    },
    WeaknessConditions {
        name: KEYS_CAME_BACK,
        happened: "a master found keys of the slot at its start and marked the slot as importing",
        lasts: Lasts::Until("a command takes the mark off"),
    },
    WeaknessConditions {
        name: ASYNCHRONOUS,
        happened: "a master had the slot marked as migrating, and the node with the keys took its place",
        lasts: Lasts::Until("a command deletes the keys"),
    },
    WeaknessConditions {
        name: TAKEOVER,
        happened: "a replica became a master by TAKEOVER, and of the two nodes or voters concerned only one knows it",
        lasts: Lasts::Until("both know it"),
    },
    WeaknessConditions {
        name: FOREIGN_CANDIDATE,
        happened: "the node was sent to another shard, and became a master before it had the data of that shard",
        lasts: Lasts::Until("its keys of other slots are deleted"),
    },
    WeaknessConditions {
        name: EMPTY_CANDIDATE,
        happened: "the node never had the data of its master and its `cluster-replica-validity-factor` is 0, or a \
                   full synchronisation without a disk broke off there",
        lasts: Lasts::Until("its next full synchronisation"),
    },
    WeaknessConditions {
        name: MISSED_EPOCH,
        happened: "some masters know a greater config epoch of the dead master than its replicas do, and the \
                   others are no majority",
        lasts: Lasts::Until("the dead master returns, or a command promotes a replica"),
    },
    WeaknessConditions {
        name: SHARDS_COLLIDE,
        happened: "each time that replicas of the dead master asked for votes, a voter had \
                   given its vote away, and a replica of another shard asked at the same time",
        lasts: Lasts::Until("one of them asks alone"),
    },
    WeaknessConditions {
        name: SIBLINGS_COLLIDE,
        happened: "each time that replicas of the dead master asked for votes, a voter had \
                   given its vote to another one of them, and their version lets replicas share a rank",
        lasts: Lasts::Until("one of them asks alone"),
    },
    WeaknessConditions {
        name: DATA_TOO_OLD,
        happened: "the replicas say that their data is too old, and had no connection to their master when it \
                   failed, or no quiet time for an election since",
        lasts: Lasts::Until("the master returns, or a command promotes a replica"),
    },
    WeaknessConditions {
        name: FORGOTTEN_VOTERS,
        happened: "a candidate won with the votes of half of the masters with slots or fewer, and had been told to \
                   forget one that it did not count",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: EPOCH_WITHOUT_CONSENT,
        happened: "both masters have the same config epoch, one of them took it without votes, and they do not hear \
                   each other",
        lasts: Lasts::Until("each has heard the other"),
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
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: SLOTLESS_REPORTERS,
        happened: "masters without slots, in the view of the node that marks FAIL, are among its votes",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: SINGLE_REPORTER,
        happened: "the node that should mark FAIL has no other running master; after Redis 7.0 only if it was promoted \
                   after the other node fell silent",
        lasts: Lasts::Until("a second master runs"),
    },
    WeaknessConditions {
        name: PONG_FROM_THE_FUTURE,
        happened: "clocks differ or have jumped, and the dead node is suspected after the bound",
        lasts: Lasts::Until("the difference of the clocks has passed"),
    },
    WeaknessConditions {
        name: CLOCK_JUMP,
        happened: "the clock of a node concerned jumped within the time that is judged, or back by more than the \
                   time since",
        lasts: Lasts::Until("the clock has caught up and the time-out has run out once more"),
    },
    WeaknessConditions {
        name: ONE_SIDED,
        happened: "one node introduced itself to the other by MEET, and that one has never listed it; or the MEET was \
                   read only after it had timed out",
        lasts: Lasts::Until("the next MEET, or a third node tells of it"),
    },
    WeaknessConditions {
        name: FORGOTTEN,
        happened: "the node was told to forget the other one less than a minute ago, or no node in its table lists \
                   that one",
        lasts: Lasts::Until("the minute is over and gossip names it"),
    },
    WeaknessConditions {
        name: ALL_MOVED,
        happened: "the node has wrong addresses of most masters with slots",
        lasts: Lasts::Until("the next MEET"),
    },
    WeaknessConditions {
        name: TWO_REQUESTS,
        happened: "two replicas of the same master were told to take over within ten seconds",
        lasts: Lasts::Until("both attempts have timed out"),
    },
    WeaknessConditions {
        name: LOST_MARKS,
        happened: "the node imports the slot, or the node that imported it or let it go was replaced meanwhile",
        lasts: Lasts::Until("a command takes the mark off, or the keys away"),
    },
    WeaknessConditions {
        name: HANDED_TO_THE_DEAD,
        happened: "a command gave the slot to a node that died, and whose successor does not claim it; in Valkey only \
                   if the command did not reach every replica",
        lasts: Lasts::Until("a command gives the slot to a node"),
    },
    WeaknessConditions {
        name: STRANDED_KEYS,
        happened: "the node with the keys, or the one whose place it took, imported the slot until a command ended \
                   that with STABLE",
        lasts: Lasts::Until("a command deletes or moves the keys"),
    },
    WeaknessConditions {
        name: UNSYNCED_MARKS,
        happened: "the host lost its power before what a command had said of the slot was synced",
        lasts: Lasts::Until("a command says it again"),
    },
    WeaknessConditions {
        name: EMPTY_FILE,
        happened: "a process found no nodes.conf, or an empty one, and runs under a new id in the place of the old \
                   node; for an election, the winner has synchronised with that new node",
        lasts: Lasts::Until("a command gives the slots of the old id to a node"),
    },
    WeaknessConditions {
        name: UNREADABLE_FILE,
        happened: "the host lost its power while nodes.conf had changes that were not synced",
        lasts: Lasts::Until("an operator repairs the file"),
    },
    WeaknessConditions {
        name: RUNAWAY_REPLICA,
        happened: "one of the two masters to which the replica moved had been promoted so lately that its own \
                   replicas had not announced themselves",
        lasts: Lasts::Until("those have announced themselves"),
    },
    WeaknessConditions {
        name: CIRCLE,
        happened: "the replicas follow each other by their own account, not only in another view, and one of them \
                   was told so by CLUSTER REPLICATE",
        lasts: Lasts::Until("a command promotes or moves one of them"),
    },
    WeaknessConditions {
        name: VANISHED_MASTER,
        happened: "the master owned no slots, or none when a command attached the replica, and no process runs under its id; in Valkey only if the replica may \
                   not stand, has no FAIL for it, or has no majority",
        lasts: Lasts::Until("a command names another master"),
    },
    WeaknessConditions {
        name: EMPTIED_MASTER,
        happened: "the master has `cluster-allow-replica-migration no`, and the new owner of its last slots has \
                   others, too",
        lasts: Lasts::Until("a command names a master"),
    },
    WeaknessConditions {
        name: STALE_MARK,
        happened: "a packet gave the slot to an older claim although its owner claimed it, because of a mark that \
                   the owner had stopped",
        lasts: Lasts::Until("another node claims the slot"),
    },
    WeaknessConditions {
        name: RELEASED_SLOTS,
        happened: "the view took all slots from a master that became a replica, and its successor's claim has not \
                   come: for an election while that is so, for a view if the successor is gone",
        lasts: Lasts::Until("the successor claims the slots"),
    },
    WeaknessConditions {
        name: ASSIGNED_BY_HAND,
        happened: "a command gave the slot to a node whose config epoch does not beat that of the owner before, and \
                   the epoch has not changed since; or to a node that died without a new epoch; or to a node that was \
                   not told",
        lasts: Lasts::Until("the node takes a new epoch, or is told"),
    },
    WeaknessConditions {
        name: DELETION_UNDONE,
        happened: "a command deleted the slot, no node has claimed it since, and a view still has an owner for it",
        lasts: Lasts::Until("a command assigns the slot"),
    },
    WeaknessConditions {
        name: SLOTS_STAY_BEHIND,
        happened: "the view heard a master say that it follows another node, and left slots with it, as versions after \
                   7.0 do",
        lasts: Lasts::Until("the view sees it as a master again, or another node claims the slots"),
    },
    WeaknessConditions {
        name: STALE_VOTES,
        happened: "the winner had won the same epoch before",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: DROPPED_KEYS,
        happened: "the node, or one whose place it took, deleted all keys in a reset or, in Redis 7.0, the keys of \
                   lost slots, outside of the stream",
        lasts: Lasts::Until("the next full synchronisation"),
    },
    WeaknessConditions {
        name: LATE_VOTES,
        happened: "votes of an earlier epoch arrived after the election had got its date, and make up what is \
                   missing",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: MASTER_GAVE_UP,
        happened: "the master had ended the manual failover by time-out or by a restart before the replica went on",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: TWO_VOTERS,
        happened: "a master and the one that took its place by an election both voted in the epoch",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: TWO_MOVES,
        happened: "two nodes imported the slot at the same time, each by a command",
        lasts: Lasts::Until("a command gives the slot to one node everywhere"),
    },
    WeaknessConditions {
        name: DEAD_CANDIDATE,
        happened: "the replica with the smallest id of those that may move does not run",
        lasts: Lasts::Until("it runs again or is forgotten"),
    },
    WeaknessConditions {
        name: TORN_BEHIND,
        happened: "the host lost its power, and the damaged file is not the last one",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: UNSAVED_VOTE,
        happened: "the vote left on a link that was writable already, and the voter had not saved it yet, or died before \
                   it did",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: RANK_ONLY_DELAYS,
        happened: "each time that replicas of the dead master asked for votes, a voter had given its vote to another \
                   one of them, although their version gives each a rank of its own",
        lasts: Lasts::Until("one of them asks alone"),
    },
    WeaknessConditions {
        name: BACK_TO_THE_DEAD,
        happened: "a replica of Valkey took its master for a replica, and moved to the master above although that \
                   had been replaced already",
        lasts: Lasts::Until("the dead master returns, or a command names another one"),
    },
    WeaknessConditions {
        name: FOREIGN_BASE,
        happened: "since its last rewrite the append-only file was kept by a version whose snapshots the starting one \
                   does not read",
        lasts: Lasts::Until("a version starts that reads it, or the disk is emptied"),
    },
    WeaknessConditions {
        name: SAVED_SECRET,
        happened: "Valkey saved this nodes.conf after a node of Redis 8 had run in the cluster",
        lasts: Lasts::Until("an operator repairs the file"),
    },
    WeaknessConditions {
        name: UNSYNCED_SUCCESSOR,
        happened: "a node of Valkey was sent to another shard, and became a master before it had the data of that \
                   shard; in Redis this is EL-03",
        lasts: Lasts::Until("its keys of other slots are deleted"),
    },
    WeaknessConditions {
        name: EMPTY_HANDOVER,
        happened: "the paused master announced offset 0, and the replica has no replication link and another number \
                   of keys",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: LYING_DISK,
        happened: "the disk of the node lied about fsync when the vote left, or before a power loss that found \
                   nodes.conf with changes that were not durable",
        lasts: Lasts::Until("another claim, a command or an operator repairs it"),
    },
    WeaknessConditions {
        name: PING_NOT_REPEATED,
        happened: "a fault dropped messages between the two nodes, and the PING to the marked one has been pending \
                   since before the last fault ended",
        lasts: Lasts::Until("the link is opened anew"),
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
        name: SUB_REPLICA,
        happened: "the replica's master became a replica, and no change of the slot map has reached the replica \
                   since",
        lasts: Lasts::Until("the next change of the slot map"),
    },
    WeaknessConditions {
        name: TORN_FILE,
        happened: "the host lost its power while nodes.conf had changes that were not synced, and the node came up \
                   without its vote, epoch or slots, or with a replica as an owner",
        lasts: Lasts::Until("another claim, or a command, puts it right"),
    },
    WeaknessConditions {
        name: COPIED_FLAGS,
        happened: "the node learned of the failed one by gossip that called it silent already",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: DEMOTED_REPORTER,
        happened: "reporters that were masters when they reported are replicas now or, in Valkey 9, have lost their \
                   slots, and the votes are enough with them",
        lasts: Lasts::Moment,
    },
    WeaknessConditions {
        name: STALE_SIZE,
        happened: "the node started less than 2.2 s ago by its own clock, or has been stalled with the size of its start, or slots changed \
                   their owner in the same turn, and it counted fewer masters than its view has",
        lasts: Lasts::Moment,
    },
];
