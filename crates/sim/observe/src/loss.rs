//! Lost acknowledged writes, and their causes.

use std::sync::Arc;

use crate::record::Place;

macro_rules! causes {
    ($($(#[doc = $doc:literal])+ $variant:ident = $word:literal, $sentence:literal;)+) => {
        /// Why an acknowledged write is gone.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum LossCause {
            $($(#[doc = $doc])+ $variant,)+
        }

        impl LossCause {
            /// All causes, each with its word in scenarios and reports, and what happened.
            pub const ALL: &'static [(LossCause, &'static str, &'static str)] =
                &[$((LossCause::$variant, $word, $sentence)),+];

            /// The word.
            pub const fn word(self) -> &'static str {
                match self { $(LossCause::$variant => $word,)+ }
            }

            /// What happened, for people. It holds for every loss with this cause.
            pub const fn sentence(self) -> &'static str {
                match self { $(LossCause::$variant => $sentence,)+ }
            }
        }
    };
}

causes! {
    /// The write was still on its way to the replica that took over (LW-1).
    ReplicationWindow = "replication-window",
        "the master was replaced before it had replicated the write to the replica that took over";
    /// The master had been cut off from the majority when it acknowledged (LW-2).
    IsolatedMaster = "isolated-master",
        "a master acknowledged the write while cut off from the majority, and its slots went to another \
         node";
    /// The master acknowledged after its successor had been promoted, before it knew.
    LastWords = "last-words",
        "the old master's reply reached the client after another node had already taken over";
    /// Two masters claimed its slot, such as a successor and the master that it had replaced. The one without the write
    /// had a greater config epoch, which needed no vote (W-EP-01).
    EpochWithoutConsent = "epoch-without-consent",
        "a rival master won the slot, using a higher config epoch that it got without an election";
    /// The successor had not followed its master for a while, or had started with old data (LW-9).
    StaleSuccessor = "stale-successor",
        "the replica that took over had been without a working replication link, and had not caught up";
    /// The successor had changed masters, usually between shards, and had not copied the new data (W-EL-03).
    ForeignSuccessor = "foreign-successor",
        "the replica that took over had changed masters, and had not synced with the new one";
    /// Its master restarted without the data.
    EmptySuccessor = "empty-successor",
        "the master that held the write restarted without its data";
    /// Its master restarted from a snapshot that was older than the write.
    OldSnapshot = "old-snapshot",
        "the master that held the write restarted from an older snapshot";
    /// A command of an operator or a program deleted it, or wrote something else in its place.
    Deleted = "deleted",
        "a command from an operator or a program deleted, overwrote or expired the key";
    /// FORCE or TAKEOVER, which do not wait for equal offsets (LW-4).
    ForcedFailover = "forced-failover",
        "a forced failover promoted the replica without waiting for it to catch up";
    /// A default CLUSTER FAILOVER: it must not lose anything (MF-8).
    ManualFailover = "manual-failover",
        "the write is missing after a manual failover, which must never lose data";
    /// The copy of the data that had it was replaced by that of another node (LW-8).
    FullResync = "full-resync",
        "a full resync, or a restart with an outdated nodes.conf, replaced the data with a copy that lacks \
         the write";
    /// No node serves its slot: the process of the owner ended, and no other node or disk has a copy.
    NoCopyLeft = "no-copy-left",
        "the master that held the write went down, and no node or disk has a usable copy";
    /// No node serves its slot: the owner ended at its start, because it cannot load its snapshot (DV-68, RB-6).
    UnreadableSnapshot = "unreadable-snapshot",
        "the node cannot load its snapshot, because another version wrote the file or it is damaged";
    /// It was not in the append-only file when the process ended (LW-3).
    AofPolicy = "aof-policy",
        "the process ended before the write was safely in its append-only file";
    /// WAITAOF had confirmed it, and the disk was honest, so it must not be lost (DV-28).
    UnkeptFsync = "unkept-fsync",
        "the write is missing from the append-only file, although WAITAOF had confirmed its fsync";
    /// Its slot went to another node without it, or an unfinished migration left it at the target (LW-5, LW-7).
    Migration = "migration",
        "the key and its slot were separated: a failover or a fault dropped the state of a migration, or a \
         command moved only one of them";
    /// An operator ended the migration of its slot with SETSLOT STABLE. The slot kept its owner, and keys that had
    /// been migrated or written at the target are lost to clients (MIG-4).
    AbandonedMove = "abandoned-move",
        "an operator aborted a slot migration with SETSLOT STABLE: the source kept the slot, but the key \
         is stranded on the target";
    /// Its slot was moved, nothing disturbed that, and it must not lose anything (MG-5).
    CleanMigration = "clean-migration",
        "the write is missing after an undisturbed slot migration, which must never lose data";
    /// A client gave up on an older write and went on; the older one arrived all the same, after the newer one.
    LateWrite = "late-write",
        "an older write, which its client had given up on, arrived late and overwrote the newer one";
    /// Its time to live was measured by clocks that disagree: it was over too early (CK-1).
    ExpiredEarly = "expired-early",
        "the key expired too early, because the clocks of the nodes disagree";
    /// Its slot moved whole, and the source served or claimed it again before it heard of that (DV-59).
    UnconfirmedMove = "unconfirmed-move",
        "the source of an atomic slot migration, or its successor, did not hear in time that the target had \
         taken the slot, and served or claimed it again";
    /// Nothing that was seen explains it.
    Unknown = "unknown",
        "no fault, setting or command in this run explains the loss";
}

impl LossCause {
    /// The cause with this word.
    pub fn from_word(word: &str) -> Option<LossCause> {
        LossCause::ALL.iter().find(|(_, known, _)| *known == word).map(|(cause, ..)| *cause)
    }
}

/// An acknowledged write that is neither there at the end nor overwritten by a later one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Number of the client, from 0.
    pub client: u32,
    /// The key.
    pub key: Arc<str>,
    /// The field of a hash, or the member of a sorted set.
    pub field: Option<Arc<str>>,
    /// The command: SET, INCR, RPUSH … An application's is in lower case, and for a script the one that it called.
    pub command: &'static str,
    /// The written number, the returned count, or the element that was added or removed; 0 for an application's write.
    pub value: u64,
    /// Whether it removed something that is there again: a member of a set, an element that was popped, an entry that was
    /// processed, a lock.
    pub is_removal: bool,
    /// The node that acknowledged it, if it is known.
    pub acknowledged_by: Option<Place>,
    /// When the client got the reply, in ns.
    pub acknowledged_ns: u64,
    /// The number of replicas that had it, as reported by WAIT.
    pub replicas: Option<u32>,
    /// How many nodes had fsynced the write when WAITAOF returned, the master included; 0 without such a reply.
    pub fsyncs: u16,
    /// The node that served its slot when it was found missing.
    pub owner: Place,
    /// When it was found missing, in ns.
    pub noticed_ns: u64,
    /// Why.
    pub cause: LossCause,
    /// Settings and commands that would have narrowed the window, and were not used.
    pub remedies: Vec<&'static str>,
}

impl Loss {
    /// Whether the client's own older write has overwritten it, which reports show apart from the lost writes.
    pub fn is_late_write(&self) -> bool {
        self.cause == LossCause::LateWrite
    }

    /// The write, for people: `SET of order:17 = 4`.
    pub fn what(&self) -> String {
        let field = self.field.as_ref().map(|field| format!(" {field}")).unwrap_or_default();
        format!("{} of {}{field} = {}", self.command, self.key, self.value)
    }
}
