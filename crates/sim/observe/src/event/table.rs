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
        /// The node added another node to its node table (rules HS-1, HS-4, GS-11).
        "node-added" NodeAdded {
            node: NodeIx = "The newcomer; under a temporary id while in handshake.",
            how: Arrival = "How it was learned.",
        },
        /// A handshake succeeded, so the node now knows the other node's real ID (rule HS-6).
        "handshake-completed" HandshakeCompleted {
            temporary: NodeIx = "The temporary id.",
            node: NodeIx = "The real one.",
        },
        /// The node removed another node from its node table.
        "node-removed" NodeRemoved {
            node: NodeIx = "The node.",
            why: Departure = "Why.",
        },
        /// The node ignored gossip about a node that CLUSTER FORGET has banned (rule GS-14).
        "gossip-banned" GossipBanned {
            node: NodeIx = "The node.",
        },
        /// A different node ID answered at a known node's address, so the node dropped that address (rule HS-7).
        "id-mismatch" IdMismatch {
            expected: NodeIx = "The node that was expected.",
            got: NodeIx = "The node that answered.",
        },
        /// The node learned a new address for another node (rules HS-9, HS-10, GS-10).
        "address-changed" AddressChanged {
            node: NodeIx = "The node.",
            address: AddressIx = "Its new address.",
            source: AddressSource = "How that was learned.",
        },
        /// The node got a new node ID from CLUSTER RESET HARD (rule CM-22).
        "identity-changed" IdentityChanged {
            node: NodeIx = "The new id.",
        },

        /// The node opened a cluster bus link to another node.
        "link-up" LinkUp {
            peer: NodeIx = "The peer.",
        },
        /// A cluster bus link to another node was closed.
        "link-down" LinkDown {
            peer: NodeIx = "The peer.",
            why: LinkDown = "Why.",
        },
        /// The node ignored a cluster bus packet.
        "packet-ignored" PacketIgnored {
            kind: MessageKind = "Its kind.",
            sender: NodeIx = "Its sender, by the header.",
            why: Ignored = "Why.",
        },
    }
    /// PFAIL, FAIL, failure reports, and the state of the cluster.
    Failure {
        /// The node flagged another node as PFAIL, because a ping got no answer in time (rule CR-6.6).
        "pfail" Pfail {
            subject: NodeIx = "The silent node.",
        },
        /// The node cleared a PFAIL flag, because the suspected node answered again (rule PK-13).
        "pfail-cleared" PfailCleared {
            subject: NodeIx = "The node.",
        },
        /// The node got a master's first report that another node does not answer (rule GS-8).
        "failure-report" FailureReport {
            subject: NodeIx = "The node it is about.",
            reporter: NodeIx = "The reporting master.",
        },
        /// A master withdrew its report that another node does not answer (rule GS-8).
        "failure-report-withdrawn" FailureReportWithdrawn {
            subject: NodeIx = "The node it is about.",
            reporter: NodeIx = "The reporting master.",
        },
        /// The node cannot turn a PFAIL flag into FAIL yet, because too few masters report the failure (rule FD-6).
        "fail-quorum-missing" FailQuorumMissing {
            subject: NodeIx = "The node.",
            have: u32 = "Reports that count, with the own one.",
            needed: u32 = "Reports that are needed.",
        },
        /// The node marked another node as FAIL, because a majority of the masters report the failure (rule FD-6).
        "fail" Fail {
            subject: NodeIx = "The node.",
            reports: u32 = "Live reports of masters.",
            own_vote: bool = "Whether the marking node is a master and counts itself.",
            needed: u32 = "Reports that are needed.",
        },
        /// The node marked another node as FAIL, because it received a FAIL message (rule PK-19).
        "fail-received" FailReceived {
            subject: NodeIx = "The node.",
            from: NodeIx = "The sender of the message.",
        },
        /// The node cleared the FAIL flag of another node (rule FD-14).
        "fail-cleared" FailCleared {
            subject: NodeIx = "The node.",
            why: FailCleared = "Why.",
        },

        /// The node now reports the cluster as up (rule ST-9).
        "state-ok" StateOk,
        /// The node now reports the cluster as down (rule ST-9).
        "state-fail" StateFail {
            cause: StateCause = "Why.",
        },
        /// The node waits before it reports the cluster as up, because it has just started or left a minority (rules
        /// ST-2, ST-7).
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
        /// Two masters have the same config epoch, so the master with the smaller node ID takes a new epoch (rule
        /// EP-6).
        "epoch-collision" EpochCollision {
            other: NodeIx = "The other master.",
            epoch: Epoch = "The epoch that both had.",
        },
        /// The node now sees another owner for some slots.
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
        /// A packet claimed a slot with an outdated config epoch, so the node replies with an UPDATE message (rule
        /// PK-16).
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
        /// A replica scheduled its election, which starts after a delay (rule EL-6).
        "election-scheduled" ElectionScheduled {
            delay_ms: i64 = "Milliseconds until then.",
            rank: u32 = "How many siblings have more of the stream.",
            offset: Offset = "The own offset.",
        },
        /// The replica's rank got worse, so its election is delayed (rule EL-7).
        "rank-worsened" RankWorsened {
            rank: u32 = "The new rank.",
            added_ms: i64 = "Milliseconds added.",
        },
        /// A replica asked the masters for their votes (rule EL-9).
        "election-started" ElectionStarted {
            epoch: Epoch = "The epoch of the election.",
            manual: bool = "Whether an operator started it.",
        },
        /// A master voted for a replica (rule EL-14.7).
        "vote-granted" VoteGranted {
            candidate: NodeIx = "The candidate.",
            master: NodeIx = "The candidate's master, which failed.",
            epoch: Epoch = "In which epoch.",
            forced: bool = "Whether the request was forced (manual failover).",
            master_failed: bool = "Whether the master is FAIL in the voter's view.",
            answered: bool = "Whether there was a link to send the vote on.",
        },
        /// A node refused to vote for a replica (rule EL-14).
        "vote-denied" VoteDenied {
            candidate: NodeIx = "The candidate.",
            why: VoteDenied = "Why.",
        },
        /// A replica received a vote, and counted it (rule PK-22).
        "vote-received" VoteReceived {
            from: NodeIx = "The voter.",
            votes: u32 = "Votes so far, this one included.",
            epoch: Epoch = "The epoch of the election it counts for.",
        },
        /// A replica won its election (rule EL-18).
        "election-won" ElectionWon {
            epoch: Epoch = "The epoch of the election.",
            votes: u32 = "Votes counted.",
            needed: u32 = "Votes needed.",
        },
        /// The node became a master.
        "promoted" Promoted {
            cause: PromotionCause = "How it came to be.",
            old_master: Option<NodeIx> = "The master it replaces, if it had one.",
            epoch: Epoch = "Its config epoch.",
            slots: u32 = "Slots it took over.",
        },
        /// The node became a replica, or switched to another master.
        "reconfigured" Reconfigured {
            master: NodeIx = "The new master.",
            was_master: bool = "Whether the node was a master before.",
            cause: ReconfigureCause = "Why.",
        },
        /// The node learned that another node has changed its role (rule PK-14).
        "role-seen" RoleSeen {
            node: NodeIx = "The node.",
            master: Option<NodeIx> = "Its master; `None` if it is a master, or follows a node that is not in the table.",
            is_master: bool = "Whether it is a master now.",
            was_master: bool = "Whether it was a master before.",
        },

        /// An operator asked for a manual failover (rule MF-2).
        "manual-failover-requested" ManualFailoverRequested {
            kind: ManualFailoverKind = "In which form.",
        },
        /// The master pauses its clients for a manual failover (rule PK-23).
        "manual-failover-paused" ManualFailoverPaused {
            replica: NodeIx = "The replica that asked.",
        },
        /// The replica learned the offset of its paused master (rule PK-9.4).
        "manual-failover-offset" ManualFailoverOffset {
            offset: Offset = "The master's offset.",
        },
        /// In a manual failover, the replica has received all writes of its paused master (rule MF-8).
        "manual-failover-caught-up" ManualFailoverCaughtUp {
            offset: Offset = "The offset.",
        },
        /// A manual failover timed out (rule CR-9).
        "manual-failover-timed-out" ManualFailoverTimedOut,
        /// A manual failover succeeded or was aborted, and paused clients continue (rule MF-3).
        "manual-failover-ended" ManualFailoverEnded,

        /// A replica decided not to migrate to a master that has no replicas (rule RM-2).
        "migration-declined" MigrationDeclined {
            orphan: Option<NodeIx> = "The orphaned master, if one was looked for.",
            why: NoMigration = "Why not.",
        },
    }
    /// Replication between a master and its replicas.
    Replication {
        /// The replica's replication link to its master is up (rule RP-8).
        "replication-up" ReplicationUp {
            master: NodeIx = "The master.",
            full: bool = "Whether the whole data set was sent.",
            offset: Offset = "The offset from which the stream goes on.",
        },
        /// The replica lost its replication link to its master (rule RP-13).
        "replication-down" ReplicationDown {
            why: ReplicationDown = "Why.",
        },
        /// A master sends its whole data set to a replica (rule RP-18).
        "full-resync" FullResync {
            offset: Offset = "The master's offset at the snapshot.",
        },
        /// A master accepted a partial resync from a replica (rule RP-17).
        "partial-resync" PartialResync {
            offset: Offset = "The offset from which it goes on.",
        },
        /// A master closed the connection of a replica (rule RP-22).
        "replica-dropped" ReplicaDropped {
            why: ReplicaDropped = "Why.",
            offset: Offset = "How much of the stream the replica had been sent.",
        },
        /// A replica's full synchronisation failed (rule RP-12).
        "sync-aborted" SyncAborted {
            why: ReplicationDown = "Why.",
            received: u64 = "How many bytes of the snapshot had come.",
        },
        /// The node recorded a checksum of its data at a fixed replication offset, so that rcsim can compare the nodes
        /// (rules RP-1, RP-4).
        "stream-mark" StreamMark {
            stream: ReplicationId = "The stream.",
            offset: Offset = "The point.",
            data: DataDigest = "The data.",
        },
        /// The node deleted the keys of slots that it does not own. Redis 7.0 does not propagate the deletion to
        /// replicas or the AOF, but later versions do (rules SO-11, DV-14, AO-19).
        "keys-dropped" KeysDropped {
            keys: u64 = "How many keys.",
        },
    }
    /// Loading and saving of data on the disk.
    Persistence {
        /// The node began to load its data at startup, and does not answer on the cluster bus until it has finished
        /// (rule BT-3).
        "loading-started" LoadingStarted {
            bytes: u64 = "How many bytes there are.",
        },
        /// The node finished loading its data at startup (rules AO-15, RB-5).
        "data-loaded" DataLoaded {
            from: DataSource = "Where they were.",
            keys: u64 = "How many keys there are.",
            cut: u64 = "Bytes that were cut from the end of the last file.",
        },
        /// The node cannot load the data on its disk, so the process exits (rules AO-15, RB-6).
        "data-damaged" DataDamaged {
            why: DamageCause = "What is wrong with them.",
        },
        /// The node saved an RDB snapshot (rule RB-2).
        "rdb-saved" RdbSaved {
            size: u64 = "Its bytes.",
        },
        /// The node failed to save an RDB snapshot (rule RB-3).
        "rdb-save-failed" RdbSaveFailed,
        /// The node paused writes, and delays its shutdown until its replicas have caught up (rule RB-7).
        "shutdown-waits" ShutdownWaits,
        /// A shutdown was cancelled: by SHUTDOWN ABORT, or because the data could not be saved (rule RB-7).
        "shutdown-cancelled" ShutdownCancelled,
        /// The node finished a rewrite of its append-only file (rule AO-13).
        "aof-rewritten" AofRewritten {
            size: u64 = "Bytes of the base.",
        },
        /// A rewrite of the append-only file failed (rule AO-12).
        "aof-rewrite-failed" AofRewriteFailed,
        /// The node stopped waiting for a slow fsync, and wrote to its append-only file anyway (rule AO-7).
        "aof-write-delayed" AofWriteDelayed {
            for_s: i64 = "For how many seconds it had waited.",
        },
        /// The append-only file cannot be written: writes are refused (rule AO-11).
        "aof-error" AofError,
        /// The append-only file can be written again (rule AO-11).
        "aof-error-over" AofErrorOver,
    }
    /// Starts and ends of processes, nodes.conf, and the faults and programs of the scenario.
    Process {
        /// The cluster configuration was written to nodes.conf (rule BS-4).
        "config-saved" ConfigSaved {
            fsync: bool = "Whether it was made durable.",
        },
        /// The node wrote its vote to a cluster bus link (rule LP-4).
        "vote-sent" VoteSent {
            epoch: Epoch = "The epoch of the vote.",
        },
        /// The node is about to send a vote that it has not saved in nodes.conf yet (rule LP-10).
        "vote-unsaved" VoteUnsaved {
            epoch: Epoch = "The epoch of the vote.",
        },
        /// The process ended itself.
        "exited" Exited {
            why: ExitCause = "Why.",
        },
        /// The process started and read nodes.conf (rule NC-15).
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
        /// The paused process resumed (SIGCONT).
        "resumed" Resumed,
        /// The host's clock jumped.
        "clock-jumped" ClockJumped {
            by_ms: i64 = "By how many milliseconds.",
        },
        /// A timeline entry began: it injects or repairs a fault, or sends a command.
        "fault-started" FaultStarted {
            fault: u32 = "Its number in the fault ledger.",
        },
        /// A timeline entry ended, for example a fault with a duration.
        "fault-ended" FaultEnded {
            fault: u32 = "Its number in the fault ledger.",
        },
        /// A script or redis-cli call from the timeline sent a command, or a controller sent this node one that can change it.
        "program-asked" ProgramAsked {
            fault: u32 = "The number of its entry in the fault ledger.",
        },
        /// A script or redis-cli call from the timeline exited.
        "program-ended" ProgramEnded {
            fault: u32 = "The number of its entry in the fault ledger.",
            status: i32 = "Its exit status; 137 if it was killed.",
        },
        /// All network faults were ended, as at the end of every scenario.
        "healed" Healed,
    }
    /// Slot migration: marks, and keys that leave or arrive; and keys that a command deletes.
    Migration {
        /// The node marked a slot as migrating or importing (rules MIG-2, MIG-3).
        "slot-opened" SlotOpened {
            slot: Slot = "The slot.",
            mark: SlotMark = "Which end of the move the node is.",
            other: NodeIx = "The other end.",
            cause: OpenCause = "Why.",
        },
        /// The node cleared a slot's migrating or importing mark.
        "slot-closed" SlotClosed {
            slot: Slot = "The slot.",
            mark: SlotMark = "Which mark.",
            other: NodeIx = "The other end.",
            cause: CloseCause = "Why.",
        },
        /// A MIGRATE command finished, and the target answered for at least one key (rule MG-5).
        "keys-migrated" KeysMigrated {
            slot: Slot = "The slot of the keys.",
            left: u32 = "How many left the node; with COPY they stay and none does.",
            stay: u32 = "How many stay although they were sent: refused, without an answer, or copied.",
        },
        /// A MIGRATE command did not get all replies from the target, so some keys may now be on both nodes (rules
        /// MG-8, MG-10).
        "migrate-failed" MigrateFailed {
            slot: Slot = "The slot of the keys.",
            stage: MigrateStage = "How far it came.",
            timed_out: bool = "Whether the time was over; else the connection failed.",
            unsure: u32 = "How many keys were sent and not answered.",
        },
        /// The node received a migrated key with RESTORE-ASKING (rule MG-4).
        "key-arrived" KeyArrived {
            slot: Slot = "Its slot.",
        },
        /// A command from an operator or a script changed keys; the writes of simulated clients cause no event.
        "keys-changed" KeysChanged {
            slot: Option<Slot> = "The slot; `None`: all slots.",
            gone: u64 = "The number of deleted keys; 0: only values have changed.",
            ends: bool = "Whether the key now has a time to live.",
        },
    }
    /// Data that take more than `maxmemory`.
    Memory {
        /// The node's data exceeded `maxmemory` for the first time since the node started (rule EV-1).
        "maxmemory-reached" MaxmemoryReached {
            limit: u64 = "The limit, in bytes.",
            evicts: bool = "Whether keys are evicted from now on; else commands that may need memory are refused.",
        },
        /// A key was evicted to make room for others (rule EV-2).
        "key-evicted" KeyEvicted {
            key: Arc<[u8]> = "The key.",
        },
    }
    /// What only versions after Redis 7.0 do.
    Later {
        /// A replica moved its election forward, because its rank improved or the best replica need not wait (rules
        /// DV-16, DV-18).
        "election-hastened" ElectionHastened {
            rank: u32 = "The rank now.",
            saved_ms: i64 = "Milliseconds saved.",
        },
        /// A master that is shutting down told a replica to take over (rule DV-50).
        "handed-over" HandedOver {
            replica: NodeIx = "The replica.",
        },
        /// An atomic slot migration reached its next stage (rule DV-58).
        "slot-migration" SlotMigration {
            mark: SlotMark = "Which end of the move the node is.",
            other: NodeIx = "The other end.",
            slots: MovedSlots = "Which slots.",
            count: u32 = "How many.",
            first: u16 = "The first of them.",
            stage: SlotMigrationStage = "How far.",
        },
        /// An atomic slot migration failed, so the slots stay with their old owner (rule DV-59).
        "slot-migration-failed" SlotMigrationFailed {
            mark: SlotMark = "Which end of the move the node is.",
            other: NodeIx = "The other end.",
            slots: MovedSlots = "Which slots.",
            count: u32 = "How many.",
            first: u16 = "The first of them.",
            why: SlotMigrationFailure = "Why.",
        },
    }
    /// The platform around the nodes: liveness probes, zones and restart policies.
    Operations {
        /// The node has failed its liveness probe.
        "probe-failed" ProbeFailed {
            failures: u32 = "The number of failures in a row.",
            answered: bool = "Whether a reply came in time.",
            restarts: bool = "Whether the process gets SIGTERM now, and is started again.",
        },
        /// Losing one zone would now stop the cluster, because that zone has at least half of the masters, or a whole
        /// shard.
        "zone-at-risk" ZoneAtRisk {
            zone: Arc<str> = "The zone.",
            masters: u32 = "The masters with slots in this zone.",
            all_masters: u32 = "The masters with slots in the cluster.",
            whole_shard: Option<NodeIx> = "A master in this zone that has replicas, all of them in this zone.",
        },
        /// Losing the zone would no longer stop the cluster: it has fewer than half of the masters, and no whole shard.
        "zone-risk-ended" ZoneRiskEnded {
            zone: Arc<str> = "The zone.",
        },
        /// The node's restart policy started a new process, because the last one had ended.
        "container-restarted" ContainerRestarted {
            count: u32 = "The number of such restarts so far.",
        },
    }
    /// Replies that are wrong: invalid RESP of server binaries, replies that fail a probe, and errors of replicas.
    Replies {
        /// A server binary sent bytes that are not valid RESP, so the client drops the connection.
        "invalid-reply" InvalidReply {
            client: Arc<str> = "The name of the host that got the bytes, or `the console` for a `command` entry.",
            excerpt: Arc<str> = "The beginning of the invalid value, with escapes for unprintable bytes and quotes.",
        },
        /// The node gave its liveness probe a reply that fails the check. Equal replies in a row are recorded once.
        "probe-rejected" ProbeRejected {
            reply: Arc<str> = "The error, or the line of CLUSTER INFO with the state.",
        },
        /// A replica could not parse or execute a command from its master, so their data may differ (rule RP-34).
        "replication-error" ReplicationError {
            master: Option<NodeIx> = "The master; `None` if it is not in the node table.",
            command: Arc<str> = "The command's name in lower case; empty if the server does not name it.",
            slot: Option<Slot> = "The slot of the command's keys; `None` without keys, and for a server binary.",
            error: Arc<str> = "The error.",
        },
    }
}
