//! All events, by topic: name, variant and fields, each with its meaning.
//!
//! The position of an event is part of every fingerprint, so a new event goes at the end.

use std::sync::Arc;

use rcsim_protocol::{AddressIx, Epoch, NodeIx, Offset, ReplicationId, Slot, bus::MessageKind};

use super::moved_slots::MovedSlots;
use crate::data::DataDigest;
use crate::reason::{
    AddressSource, Arrival, BindCause, CannotFailover, CloseCause, DamageCause, DataSource, Departure,
    EpochCause, ExitCause, FailCleared, Ignored, LinkDown, ManualFailoverKind, MigrateStage, NoMigration,
    OpenCause, PromotionCause, ReconfigureCause, ReplicaDropped, ReplicationDown, SlotMark,
    SlotMigrationFailure, SlotMigrationStage, StateCause, StateHold, VoteDenied,
};

declare! {
    /// The nodes in the table, and the links to them.
    Membership {
        /// A node was added to the table (HS-1, HS-4, GS-11).
        "node-added" NodeAdded {
            node: NodeIx = "The newcomer; under a temporary id while in handshake.",
            how: Arrival = "How it was learned.",
        },
        /// A handshake succeeded: the temporary record got its real id (HS-6).
        "handshake-completed" HandshakeCompleted {
            temporary: NodeIx = "The temporary id.",
            node: NodeIx = "The real one.",
        },
        /// A node was removed from the table.
        "node-removed" NodeRemoved {
            node: NodeIx = "The node.",
            why: Departure = "Why.",
        },
        /// Gossip about a node was not followed: it is banned after a FORGET (GS-14).
        "gossip-banned" GossipBanned {
            node: NodeIx = "The node.",
        },
        /// A node answered under another id: its address is unknown now (HS-7).
        "id-mismatch" IdMismatch {
            expected: NodeIx = "The node that was expected.",
            got: NodeIx = "The node that answered.",
        },
        /// A node has a new address (HS-9, HS-10, GS-10).
        "address-changed" AddressChanged {
            node: NodeIx = "The node.",
            address: AddressIx = "Its new address.",
            source: AddressSource = "How that was learned.",
        },
        /// The node took another id: CLUSTER RESET HARD (CM-22).
        "identity-changed" IdentityChanged {
            node: NodeIx = "The new id.",
        },

        /// An outbound link is up.
        "link-up" LinkUp {
            peer: NodeIx = "The peer.",
        },
        /// A link of a peer is gone.
        "link-down" LinkDown {
            peer: NodeIx = "The peer.",
            why: LinkDown = "Why.",
        },
        /// A packet had no effect.
        "packet-ignored" PacketIgnored {
            kind: MessageKind = "Its kind.",
            sender: NodeIx = "Its sender, by the header.",
            why: Ignored = "Why.",
        },
    }
    /// PFAIL, FAIL, failure reports, and the state of the cluster.
    Failure {
        /// A node does not answer: PFAIL (CR-6.6).
        "pfail" Pfail {
            subject: NodeIx = "The silent node.",
        },
        /// A node flagged PFAIL answered again (PK-13).
        "pfail-cleared" PfailCleared {
            subject: NodeIx = "The node.",
        },
        /// A master reports for the first time that a node does not answer (GS-8).
        "failure-report" FailureReport {
            subject: NodeIx = "The node it is about.",
            reporter: NodeIx = "The reporting master.",
        },
        /// A master withdraws its report that a node does not answer (GS-8).
        "failure-report-withdrawn" FailureReportWithdrawn {
            subject: NodeIx = "The node it is about.",
            reporter: NodeIx = "The reporting master.",
        },
        /// A node flagged PFAIL is not FAIL yet: too few masters say so (FD-6).
        "fail-quorum-missing" FailQuorumMissing {
            subject: NodeIx = "The node.",
            have: u32 = "Reports that count, with the own one.",
            needed: u32 = "Reports that are needed.",
        },
        /// A node is marked FAIL: the quorum is reached (FD-6).
        "fail" Fail {
            subject: NodeIx = "The node.",
            reports: u32 = "Live reports of masters.",
            own_vote: bool = "Whether the marking node is a master and counts itself.",
            needed: u32 = "Reports that are needed.",
        },
        /// A node is marked FAIL because a FAIL message said so (PK-19).
        "fail-received" FailReceived {
            subject: NodeIx = "The node.",
            from: NodeIx = "The sender of the message.",
        },
        /// FAIL is taken off a node (FD-14).
        "fail-cleared" FailCleared {
            subject: NodeIx = "The node.",
            why: FailCleared = "Why.",
        },

        /// The cluster is up in this node's view (ST-9).
        "state-ok" StateOk,
        /// The cluster is down in this node's view (ST-9).
        "state-fail" StateFail {
            cause: StateCause = "Why.",
        },
        /// The state stays `fail` for some time although nothing is wrong any more (ST-2, ST-7).
        "state-held" StateHeld {
            why: StateHold = "Which delay.",
        },
    }
    /// Config epochs, and the owners of slots.
    Slots {
        /// The node's own config epoch changed.
        "config-epoch-changed" ConfigEpochChanged {
            epoch: Epoch = "The new one.",
            cause: EpochCause = "How it came to be.",
        },
        /// Another master has the same config epoch and the smaller id gives way (EP-6).
        "epoch-collision" EpochCollision {
            other: NodeIx = "The other master.",
            epoch: Epoch = "The epoch that both had.",
        },
        /// Slots got another owner in this node's view.
        "slots-moved" SlotsMoved {
            from: Option<NodeIx> = "The owner before; `None` for unassigned slots.",
            to: Option<NodeIx> = "The owner now; `None` if they are unassigned.",
            slots: MovedSlots = "Which slots.",
            count: u32 = "How many.",
            first: u16 = "The first of them.",
            from_epoch: Epoch = "Config epoch of the owner before, in this node's view.",
            to_epoch: Epoch = "Config epoch under which the new owner claims them.",
            abandoned: bool = "Whether the owner before had stopped claiming all of them (SO-3).",
            cause: BindCause = "Why.",
        },
        /// A packet claimed a slot whose owner has a newer epoch: UPDATE was sent back (PK-16).
        "stale-claim" StaleClaim {
            sender: NodeIx = "The sender of the claim.",
            owner: NodeIx = "The real owner.",
            answered: bool = "Whether there was a link to send the UPDATE on.",
        },
    }
    /// Elections, votes and changes of role; manual failovers; replica migration.
    Election {
        /// A replica cannot start an election (EL-13). Recorded when the reason changes.
        "cannot-failover" CannotFailover {
            why: CannotFailover = "Why.",
        },
        /// An election is scheduled (EL-6).
        "election-scheduled" ElectionScheduled {
            delay_ms: i64 = "Milliseconds until then.",
            rank: u32 = "How many siblings have more of the stream.",
            offset: Offset = "The own offset.",
        },
        /// The replica's rank got worse, so its election is delayed (EL-7).
        "rank-worsened" RankWorsened {
            rank: u32 = "The new rank.",
            added_ms: i64 = "Milliseconds added.",
        },
        /// Votes were asked for (EL-9).
        "election-started" ElectionStarted {
            epoch: Epoch = "The epoch of the election.",
            manual: bool = "Whether an operator started it.",
        },
        /// A vote was given (EL-14.7).
        "vote-granted" VoteGranted {
            candidate: NodeIx = "The candidate.",
            master: NodeIx = "The candidate's master, which failed.",
            epoch: Epoch = "In which epoch.",
            forced: bool = "Whether the request was forced (manual failover).",
            master_failed: bool = "Whether the master is FAIL in the voter's view.",
            answered: bool = "Whether there was a link to send the vote on.",
        },
        /// A vote was refused (EL-14).
        "vote-denied" VoteDenied {
            candidate: NodeIx = "The candidate.",
            why: VoteDenied = "Why.",
        },
        /// A vote came in and counts (PK-22).
        "vote-received" VoteReceived {
            from: NodeIx = "The voter.",
            votes: u32 = "Votes so far, this one included.",
            epoch: Epoch = "The epoch of the election it counts for.",
        },
        /// An election is won (EL-18).
        "election-won" ElectionWon {
            epoch: Epoch = "The epoch of the election.",
            votes: u32 = "Votes counted.",
            needed: u32 = "Votes needed.",
        },
        /// The node is a master now.
        "promoted" Promoted {
            cause: PromotionCause = "How it came to be.",
            old_master: Option<NodeIx> = "The master it replaces, if it had one.",
            epoch: Epoch = "Its config epoch.",
            slots: u32 = "Slots it took over.",
        },
        /// The node follows a master, or another one than before.
        "reconfigured" Reconfigured {
            master: NodeIx = "The new master.",
            was_master: bool = "Whether the node was a master before.",
            cause: ReconfigureCause = "Why.",
        },
        /// Another node changed its role in this node's view (PK-14).
        "role-seen" RoleSeen {
            node: NodeIx = "The node.",
            master: Option<NodeIx> = "Its master; `None` if it is a master, or follows a node that is not in the table.",
            is_master: bool = "Whether it is a master now.",
            was_master: bool = "Whether it was a master before.",
        },

        /// An operator asked for a manual failover (MF-2).
        "manual-failover-requested" ManualFailoverRequested {
            kind: ManualFailoverKind = "In which form.",
        },
        /// The master pauses its clients for a manual failover (PK-23).
        "manual-failover-paused" ManualFailoverPaused {
            replica: NodeIx = "The replica that asked.",
        },
        /// The replica learned the offset of its paused master (PK-9.4).
        "manual-failover-offset" ManualFailoverOffset {
            offset: Offset = "The master's offset.",
        },
        /// The replica has the whole stream of its paused master (MF-8).
        "manual-failover-caught-up" ManualFailoverCaughtUp {
            offset: Offset = "The offset.",
        },
        /// The manual failover ran out of time (CR-9).
        "manual-failover-timed-out" ManualFailoverTimedOut,
        /// The manual failover is over, one way or the other, and clients are released (MF-3).
        "manual-failover-ended" ManualFailoverEnded,

        /// A replica does not migrate to an orphaned master (RM-2 …). Recorded when the reason changes.
        "migration-declined" MigrationDeclined {
            orphan: Option<NodeIx> = "The orphaned master, if one was looked for.",
            why: NoMigration = "Why not.",
        },
    }
    /// Replication between a master and its replicas.
    Replication {
        /// The link to the master is up, the stream flows (RP-8).
        "replication-up" ReplicationUp {
            master: NodeIx = "The master.",
            full: bool = "Whether the whole data set was sent.",
            offset: Offset = "The offset from which the stream goes on.",
        },
        /// The link to the master is down (RP-13).
        "replication-down" ReplicationDown {
            why: ReplicationDown = "Why.",
        },
        /// A master sends its whole data set to a replica (RP-18).
        "full-resync" FullResync {
            offset: Offset = "The master's offset at the snapshot.",
        },
        /// A master lets a replica go on where it stopped (RP-17).
        "partial-resync" PartialResync {
            offset: Offset = "The offset from which it goes on.",
        },
        /// A master closed the connection of a replica (RP-22).
        "replica-dropped" ReplicaDropped {
            why: ReplicaDropped = "Why.",
            offset: Offset = "How much of the stream the replica had been sent.",
        },
        /// A replica's full synchronisation failed (RP-12).
        "sync-aborted" SyncAborted {
            why: ReplicationDown = "Why.",
            received: u64 = "How many bytes of the snapshot had come.",
        },
        /// A digest of the node's data at a certain point of the stream. All nodes report it at the same points (RP-1, RP-4).
        "stream-mark" StreamMark {
            stream: ReplicationId = "The stream.",
            offset: Offset = "The point.",
            data: DataDigest = "The data.",
        },
        /// A master or a reset deleted keys of lost slots; replicas and append-only file keep them (SO-11, AO-19).
        "keys-dropped" KeysDropped {
            keys: u64 = "How many keys.",
        },
    }
    /// Loading and saving of data on the disk.
    Persistence {
        /// The node begins to load its data at the start; until that is done it is deaf on the bus (BT-3).
        "loading-started" LoadingStarted {
            bytes: u64 = "How many bytes there are.",
        },
        /// The data were loaded at the start (AO-15, RB-5).
        "data-loaded" DataLoaded {
            from: DataSource = "Where they were.",
            keys: u64 = "How many keys there are.",
            cut: u64 = "Bytes that were cut from the end of the last file.",
        },
        /// The data on the disk cannot be loaded: the process ends (AO-15, RB-6).
        "data-damaged" DataDamaged {
            why: DamageCause = "What is wrong with them.",
        },
        /// A snapshot is on the disk (RB-2).
        "rdb-saved" RdbSaved {
            size: u64 = "Its bytes.",
        },
        /// A snapshot could not be saved (RB-3).
        "rdb-save-failed" RdbSaveFailed,
        /// A shutdown waits until the replicas have the whole stream; writes are paused (RB-7).
        "shutdown-waits" ShutdownWaits,
        /// A shutdown was cancelled: by SHUTDOWN ABORT, or because the data could not be saved (RB-7).
        "shutdown-cancelled" ShutdownCancelled,
        /// The append-only file was rewritten: it has a new base (AO-13).
        "aof-rewritten" AofRewritten {
            size: u64 = "Bytes of the base.",
        },
        /// A rewrite of the append-only file failed (AO-12).
        "aof-rewrite-failed" AofRewriteFailed,
        /// A write to the append-only file did not wait any longer for the fsync that is under way (AO-7).
        "aof-write-delayed" AofWriteDelayed {
            for_s: i64 = "For how many seconds it had waited.",
        },
        /// The append-only file cannot be written: writes are refused (AO-11).
        "aof-error" AofError,
        /// The append-only file can be written again (AO-11).
        "aof-error-over" AofErrorOver,
    }
    /// Starts and ends of processes, nodes.conf, and the faults and programs of the scenario.
    Process {
        /// The cluster configuration was written to nodes.conf (BS-4).
        "config-saved" ConfigSaved {
            fsync: bool = "Whether it was made durable.",
        },
        /// A vote left the process on a link (LP-4).
        "vote-sent" VoteSent {
            epoch: Epoch = "The epoch of the vote.",
        },
        /// A vote is about to leave the process, and nodes.conf does not have it yet (LP-10).
        "vote-unsaved" VoteUnsaved {
            epoch: Epoch = "The epoch of the vote.",
        },
        /// The process ended itself.
        "exited" Exited {
            why: ExitCause = "Why.",
        },
        /// The process started and read nodes.conf (NC-15).
        "started" Started {
            node: NodeIx = "Its id.",
            fresh: bool = "Whether it made a new identity (NC-5).",
        },
        /// The process died (`kill -9`): its connections were reset.
        "crashed" Crashed,
        /// The host lost its power: it does not respond, and unsynced data is lost.
        "powered-off" PoweredOff,
        /// The process was stopped (SIGSTOP).
        "paused" Paused,
        /// The process goes on (SIGCONT).
        "resumed" Resumed,
        /// The host's clock jumped.
        "clock-jumped" ClockJumped {
            by_ms: i64 = "By how many milliseconds.",
        },
        /// An entry of the timeline acts: a fault begins or is repaired, or a command is sent.
        "fault-started" FaultStarted {
            fault: u32 = "Its number in the fault ledger.",
        },
        /// An entry of the timeline is over.
        "fault-ended" FaultEnded {
            fault: u32 = "Its number in the fault ledger.",
        },
        /// A program of the timeline sends a command.
        "program-asked" ProgramAsked {
            fault: u32 = "The number of its entry in the fault ledger.",
        },
        /// A program of the timeline is over.
        "program-ended" ProgramEnded {
            fault: u32 = "The number of its entry in the fault ledger.",
            status: i32 = "Its exit status; 137 if it was killed.",
        },
        /// All network faults were ended, as at the end of every scenario.
        "healed" Healed,
    }
    /// Slot migration: marks, and keys that leave or arrive; and keys that a command deletes.
    Migration {
        /// A slot is open: it is marked as leaving the node, or as coming to it (MIG-2, MIG-3).
        "slot-opened" SlotOpened {
            slot: Slot = "The slot.",
            mark: SlotMark = "Which end of the move the node is.",
            other: NodeIx = "The other end.",
            cause: OpenCause = "Why.",
        },
        /// A mark was taken off a slot.
        "slot-closed" SlotClosed {
            slot: Slot = "The slot.",
            mark: SlotMark = "Which mark.",
            other: NodeIx = "The other end.",
            cause: CloseCause = "Why.",
        },
        /// A MIGRATE is over that the other node answered, at least for one key (MG-5).
        "keys-migrated" KeysMigrated {
            slot: Slot = "The slot of the keys.",
            left: u32 = "How many left the node; with COPY they stay and none does.",
            stay: u32 = "How many stay although they were sent: refused, without an answer, or copied.",
        },
        /// A MIGRATE got no answer, or not all of them (MG-8); keys that were sent may be on both nodes now (MG-10).
        "migrate-failed" MigrateFailed {
            slot: Slot = "The slot of the keys.",
            stage: MigrateStage = "How far it came.",
            timed_out: bool = "Whether the time was over; else the connection failed.",
            unsure: u32 = "How many keys were sent and not answered.",
        },
        /// A key came from another node: RESTORE-ASKING (MG-4).
        "key-arrived" KeyArrived {
            slot: Slot = "Its slot.",
        },
        /// A command of an operator or a program wrote keys. Simulated clients' writes are in their history.
        "keys-changed" KeysChanged {
            slot: Option<Slot> = "The slot; `None`: all slots.",
            gone: u64 = "The number of deleted keys; 0: only values have changed.",
            ends: bool = "Whether the key now has a time to live.",
        },
    }
    /// Data that take more than `maxmemory`.
    Memory {
        /// For the first time since its start the node has more data than `maxmemory` allows (EV-1).
        "maxmemory-reached" MaxmemoryReached {
            limit: u64 = "The limit, in bytes.",
            evicts: bool = "Whether keys are evicted from now on; else commands that may need memory are refused.",
        },
        /// A key was evicted to make room for others (EV-2).
        "key-evicted" KeyEvicted {
            key: Arc<[u8]> = "The key.",
        },
    }
    /// What only versions after Redis 7.0 do.
    Later {
        /// The election comes earlier: the rank got better, or the best replica need not wait (DV-16, DV-18).
        "election-hastened" ElectionHastened {
            rank: u32 = "The rank now.",
            saved_ms: i64 = "Milliseconds saved.",
        },
        /// A master that is about to end told a replica to take over (DV-50).
        "handed-over" HandedOver {
            replica: NodeIx = "The replica.",
        },
        /// Slots that move whole to another master have come further (DV-58).
        "slot-migration" SlotMigration {
            mark: SlotMark = "Which end of the move the node is.",
            other: NodeIx = "The other end.",
            slots: MovedSlots = "Which slots.",
            count: u32 = "How many.",
            first: u16 = "The first of them.",
            stage: SlotMigrationStage = "How far.",
        },
        /// Slots that were to move whole stay where they are, or did not come (DV-59).
        "slot-migration-failed" SlotMigrationFailed {
            mark: SlotMark = "Which end of the move the node is.",
            other: NodeIx = "The other end.",
            slots: MovedSlots = "Which slots.",
            count: u32 = "How many.",
            first: u16 = "The first of them.",
            why: SlotMigrationFailure = "Why.",
        },
    }
    /// The platform around the nodes: liveness probes and zones.
    Operations {
        /// The node has failed its liveness probe.
        "probe-failed" ProbeFailed {
            failures: u32 = "The number of failures in a row.",
            answered: bool = "Whether a reply came in time.",
            restarts: bool = "Whether the process gets SIGTERM now, and is started again.",
        },
        /// The loss of a zone would stop the cluster: it has half of the masters or more, or a whole shard.
        "zone-at-risk" ZoneAtRisk {
            zone: Arc<str> = "The zone.",
            masters: u32 = "The masters with slots in this zone.",
            all_masters: u32 = "The masters with slots in the cluster.",
            whole_shard: Option<NodeIx> = "A master in this zone that has replicas, all of them in this zone.",
        },
        /// A zone that was at risk has less than half of the masters again, and no whole shard.
        "zone-risk-ended" ZoneRiskEnded {
            zone: Arc<str> = "The zone.",
        },
    }
    /// The replies of server binaries.
    Replies {
        /// A server binary sent bytes that are not valid RESP, so the client drops the connection.
        "invalid-reply" InvalidReply {
            client: Arc<str> = "The name of the host that got the bytes, or `the console` for a `command` entry.",
            excerpt: Arc<str> = "The beginning of the invalid value, with escapes for unprintable bytes and quotes.",
        },
    }
}
