//! The log messages that are reported as they stand: their patterns, their meaning in plain words, and the next step.

use rcsim_formats::logs::message;
use rcsim_formats::logs::pattern::{captures, in_common_words, quotable};

use super::id::LoggedId;

const NO_ROUTE: &str =
    "the host may be down, have a new address (as a restarted pod does), or be behind a firewall";

/// The consequence of a message for the rest of the analysis.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// None: it also happens in a healthy cluster.
    Routine,
    /// Something went wrong.
    Trouble,
    /// The process ends before it serves anything.
    StartFails,
    /// The process ends because another one has its port or its nodes.conf.
    SecondProcess,
    /// The process continues although it was asked to end.
    ShutdownFails,
    /// The master closes the connection of a replica.
    DropsReplica,
    /// The replica cannot reach its master.
    MasterUnreachable,
    /// The server becomes a master or a replica, or is about to.
    ChangesRole,
    /// The server starts without cluster mode.
    Standalone,
}

/// Why syncs fail, or have to be repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SyncCause {
    /// The backlog lacks the replica's offset. This makes a sync full, but does not break a link.
    Backlog,
    /// The replica cannot load the snapshot.
    ReplicaCannotLoad,
    /// One end heard nothing for `repl-timeout`.
    Timeout,
    /// The master cannot fork, or its child cannot save.
    MasterCannotSave,
    /// The master answers even PING with MISCONF, because it cannot write its AOF.
    MasterCannotWrite,
    /// The replica cannot write the snapshot to its disk.
    ReplicaCannotStore,
    /// The replica does not know the RDB version.
    RdbVersion,
    /// The replica cannot parse the replication stream.
    ProtocolError,
    /// The password or the user is wrong or missing.
    Authentication,
    /// The master accepts no more connections.
    MaxClients,
    /// The replica's output buffer on the master overflows.
    BufferOverflow,
}

/// A kind of message.
#[derive(Debug, PartialEq, Eq)]
pub struct NoticeKind {
    /// Its name in JSON.
    pub word: &'static str,
    /// Its consequence.
    pub effect: Effect,
    patterns: &'static [&'static str],
    /// The sentence after the node's name. `{0}` to `{2}` are the captures; `{node}` is the node whose ID is the first one.
    sentence: &'static str,
    /// The meaning, or the next step; may be empty.
    pub help: &'static str,
    /// The loop of syncs that it can explain.
    pub cause: Option<SyncCause>,
}

impl NoticeKind {
    const fn explains(self, cause: SyncCause) -> NoticeKind {
        NoticeKind { cause: Some(cause), ..self }
    }
}

/// A message of a known kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// Its kind.
    pub kind: &'static NoticeKind,
    /// The sentence after the node's name; `{node}` stands for the node that it is about.
    pub sentence: String,
    /// The node that it is about.
    pub about: Option<LoggedId>,
}

impl Notice {
    /// Stands for the crash report of a forked child.
    pub(crate) fn of_crashed_child() -> Notice {
        Notice { kind: &CRASHED_CHILD, sentence: CRASHED_CHILD.sentence.to_owned(), about: None }
    }

    /// The address of the replica, if it says that a master has sent all its data.
    pub fn synced_replica(&self) -> Option<&str> {
        if self.kind.word == "replica-synced" { self.sentence.rsplit(' ').next() } else { None }
    }

    pub(crate) fn parse(text: &str) -> Option<Notice> {
        KINDS.iter().find_map(|kind| {
            let found = kind.patterns.iter().find_map(|pattern| captures(pattern, text))?;
            let mut sentence = kind.sentence.to_owned();
            for (mark, capture) in ["{0}", "{1}", "{2}"].into_iter().zip(found) {
                sentence = sentence.replace(mark, &quotable(capture));
            }
            let about = kind.sentence.contains("{node}").then(|| LoggedId::leading(found[0]));
            Some(Notice { kind, sentence, about })
        })
    }
}

/// Whether a message of level warning is known to say nothing about a fault. Old servers log much at this level.
pub(crate) fn is_harmless(text: &str) -> bool {
    #[rustfmt::skip]
    const STARTS: &[&str] = &[
        "WARNING", "Warning: ", "RDB file was saved with checksum disabled", "configEpoch ", "New configEpoch", "Currently unable to failover: Waiting",
        "Replica rank updated", "Master rank updated", "Received replication offset", "All master replication stream",
        "Setting secondary", "Cluster config updated", "CONFIG REWRITE executed", "Server can't set maximum",
        "You requested maxclients", "Current maximum open files", "Redis can't set maximum", "Killing running AOF",
        "There is a child", "Waiting for replicas", "Lagging replica", "Background saving terminated by signal 10",
        "Background AOF rewrite terminated by signal 10", "Background transfer terminated by signal 10",
        "Diskless rdb transfer", "Done loading RDB", "systemd supervision", "Supervised by", "Slow script was",
        "Lua script killed", "Script killed", "Failed to write PID", "AOF write error looks solved", "Sentinel ",
        "Server started", "No shutdown in progress", "Failed to configure LOCALE",
        "Failed to test the kernel", "!!! ", "---", "DB saved on disk", "Handshake error: we already know",
        "Master replication ID changed", "Replica bio thread: Error", "Failed to load RDB", "Background RDB transfer terminated by signal 10",
        "Replica main thread detected", "Connection with replica (rdb",
    ];
    let text = in_common_words(text);
    text.is_empty()
        || STARTS.iter().any(|start| text.starts_with(start))
        || text.contains("replicas are in sync")
}

const fn kind(
    word: &'static str,
    effect: Effect,
    patterns: &'static [&'static str],
    sentence: &'static str,
    help: &'static str,
) -> NoticeKind {
    NoticeKind { word, effect, patterns, sentence, help, cause: None }
}

use Effect::{
    ChangesRole, DropsReplica, MasterUnreachable, Routine, SecondProcess, ShutdownFails, Standalone,
    StartFails, Trouble,
};

const BUFFER_HELP: &str = "the limit is client-output-buffer-limit";
const AUTH_HELP: &str = "masterauth (and masteruser) of the replica must match the password of the master";

static CRASHED_CHILD: NoticeKind =
    kind("child-crashed", Trouble, &[], "had a child process that crashed", "");

/// The first kind that matches counts.
#[rustfmt::skip]
static KINDS: &[NoticeKind] = &[
    // ---- votes and elections
    kind("vote-denied", Routine, &["Failover auth denied to {}: its master is up"],
        "denied its vote to {node}: it did not see that replica's master as FAIL", ""),
    kind("vote-denied", Routine, &["Failover auth denied to {}: already voted for epoch {}"],
        "denied its vote to {node}: it had already voted in epoch {1}", ""),
    kind("vote-denied", Routine, &["Failover auth denied to {}: can't vote about this master"],
        "denied its vote to {node}: it had voted for a replica of that master within two node timeouts", ""),
    kind("vote-denied", Routine, &["Failover auth denied to {}: reqEpoch ({}) < curEpoch({})"],
        "denied its vote to {node}: the request had epoch {1}, and the current epoch was {2}", ""),
    kind("vote-denied", Trouble, &["Failover auth denied to {}: slot {} epoch"],
        "denied its vote to {node}: it knew a newer owner of slot {1}", ""),
    kind("vote-denied", Trouble, &["Failover auth denied to {}: it is a master node"],
        "denied its vote to {node}: it saw that node as a master", ""),
    kind("vote-denied", Trouble, &["Failover auth denied to {}: I don't know its master"],
        "denied its vote to {node}: it did not know that replica's master", ""),
    kind("vote-denied", Routine, &[message::VOTE_DENIED], "denied its vote to {node}", ""),
    kind("data-too-old", Trouble, &[message::DATA_TOO_OLD_MASTER],
        "could not start an election: its replication link had been down for too long, or was never up",
        "the limit follows from cluster-replica-validity-factor; CLUSTER FAILOVER FORCE ignores it, and loses the writes that this replica lacks"),
    kind("no-majority-yet", Routine, &[message::WAITING_FOR_VOTES],
        "was still waiting for a majority of votes", ""),
    kind("shutdown-failover", ChangesRole, &[message::HANDOVER_ACCEPTED],
        "was asked by its master to take over", ""),
    kind("shutdown-failover", Routine, &[message::HANDOVER_AT_SHUTDOWN],
        "asked its replica {0} to take over before it shut down", ""),
    kind("shutdown-failover-failed", Trouble, &["Unable to find a replica to perform", "Unable to perform auto failover"],
        "found no replica that could take over at its shutdown", ""),

    // ---- members and slots
    kind("other-id-at-address", Trouble, &["PONG contains mismatching sender ID. About node {}"],
        "found a node with another ID at the address of {node}", ""),
    kind("handshake-timeout", Trouble, &["Clusterbus handshake timeout {}"],
        "got no answer to its cluster bus handshake with {0}", "is the bus port open (by default the port plus 10000)?"),
    kind("bad-bus-message", Trouble, &["Bad message length or signature"],
        "received data on its bus port that is not a cluster message", "a client, a probe or a TLS mismatch can cause this"),
    kind("bus-accept-failed", Trouble, &["Error accepting cluster node connection: {}", "Error accepting cluster node: {}"],
        "could not accept a cluster bus connection: {0}", ""),
    kind("bus-buffer-overflow", Trouble, &["Freeing cluster link{}exceeding send buffer"],
        "closed a cluster bus link whose send buffer was full", "the limit is cluster-link-sendbuf-limit"),
    kind("keys-without-slot", Trouble, &["I have keys for unassigned slot", "I've keys about slot {} that's unassigned"],
        "found keys of unassigned slots at its start, and claimed these slots", ""),
    kind("keys-deleted", Trouble, &["Deleting keys in dirty slot", "I have keys for slot {}Deleting keys", "I am importing keys{}Deleting keys"],
        "deleted its keys in slots that belong to another node", ""),
    kind("keys-without-slot", Trouble, &["I have keys for slot {}importing state"],
        "found keys in slots of another node at its start, and marked these slots as importing", ""),
    kind("left-shard", ChangesRole, &["Moving myself to a new shard"],
        "left its shard, as CLUSTER RESET and CLUSTER REPLICATE NO ONE make a replica do", ""),
    kind("slot-imported", Routine, &["configEpoch updated after importing slot", "ConfigEpoch updated after importing slot"],
        "took over slots in a slot migration", ""),
    kind("last-slot-migrated", Routine, &["My last slot was migrated to node {}"], "gave its last slot to {node}", ""),
    kind("cluster-created", Routine, &[message::EPOCH_SET_IN_FULL],
        "got CLUSTER SET-CONFIG-EPOCH, as when a cluster is created", ""),
    kind("config-write-failed", Trouble,
        &["Could not open temp cluster config file: {}", "Could not rename tmp cluster config file: {}", "Could not sync tmp cluster config file: {}"],
        "could not write nodes.conf: {0}", ""),

    // ---- replication
    kind("output-buffer-overflow", DropsReplica, &["Client {} flags=S{}output buffer limits", "Client {} cmd=psync{}output buffer limits", "Client {} cmd=sync{}output buffer limits"],
        "closed the connection of a replica whose output buffer overflowed",
        "the limit is client-output-buffer-limit replica; writes during a full sync must fit into it").explains(SyncCause::BufferOverflow),
    kind("output-buffer-overflow", Trouble, &["Client {} flags=P{}output buffer limits"],
        "closed the connection of a Pub/Sub client whose output buffer overflowed", BUFFER_HELP),
    kind("output-buffer-overflow", Trouble, &["Client {}output buffer limits"],
        "closed a connection whose output buffer overflowed", BUFFER_HELP),
    kind("replica-timed-out", DropsReplica, &[message::REPLICA_TIMEOUT_OF],
        "closed the connection of its replica {1}, which was silent for longer than repl-timeout", "").explains(SyncCause::Timeout),
    kind("backlog-too-small", Trouble, &["Unable to partial resync with replica {} for lack of backlog"],
        "could not continue replication for {0}: the requested offset was not in its backlog",
        "a full sync follows; the backlog's size is repl-backlog-size").explains(SyncCause::Backlog),
    kind("replica-ahead", Trouble, &["Warning: replica {} tried to PSYNC with an offset", "Partial resynchronization not accepted: Requested offset for second"],
        "refused a partial resync: the replica was ahead of this master", "a full sync discards the difference, which may be writes or only replication PINGs"),
    kind("other-history", Routine, &["Partial resynchronization not accepted: Replication ID mismatch", "Partial resynchronization not accepted: Runid mismatch"],
        "refused a partial resync: the replica asked for another replication ID", ""),
    kind("replica-synced", Routine, &["Synchronization with replica {} succeeded"], "sent all its data to its replica {0}", ""),
    kind("auth-failed", Trouble, &["Unable to AUTH to MASTER: {}without any password", "Unable to AUTH to MASTER: {}no password is set"],
        "could not authenticate with its master: it sent a password, but the master has none", AUTH_HELP).explains(SyncCause::Authentication),
    kind("auth-failed", Trouble, &["Unable to AUTH to MASTER: -WRONGPASS", "Unable to AUTH to MASTER: -ERR invalid password"],
        "could not authenticate with its master: wrong password or user", AUTH_HELP).explains(SyncCause::Authentication),
    kind("auth-failed", Trouble, &["Unable to AUTH to MASTER", "Unable to AUTH to master", "Unable to AUTH to Master"],
        "could not authenticate with its master", "").explains(SyncCause::Authentication),
    kind("auth-failed", Trouble,
        &["MASTER aborted replication{}NOAUTH", "Unexpected reply to PSYNC{}NOAUTH", "Master does not support PSYNC{}NOAUTH", "(Non critical) Master{}NOAUTH"],
        "was refused by its master, which requires a password", AUTH_HELP).explains(SyncCause::Authentication),
    kind("auth-failed", Trouble, &["MASTER aborted replication{}NOPERM", "Unexpected reply to PSYNC{}NOPERM"],
        "was refused by its master: its user may not replicate", "the ACL user needs +psync +replconf +ping").explains(SyncCause::Authentication),
    kind("sync-failed", Trouble, &["Error reply to PING from master{}max number of clients"],
        "was refused by its master, which had too many connections", "the limit is maxclients; cluster bus links count too").explains(SyncCause::MaxClients),
    kind("sync-failed", Trouble, &["Error reply to PING from master{}MISCONF Errors writing to the AOF"],
        "was refused by its master, which could not write its AOF (MISCONF)", "the master's log shows why").explains(SyncCause::MasterCannotWrite),
    kind("sync-failed", Trouble, &["Error reply to PING from master{}MISCONF"],
        "was refused by its master, whose last save had failed (MISCONF)", "the master's log shows why").explains(SyncCause::MasterCannotSave),
    kind("sync-failed", Trouble, &["MASTER aborted replication{}BGSAVE failed", "Unexpected reply to PSYNC{}BGSAVE failed", "Master does not support PSYNC{}BGSAVE failed"],
        "could not sync: its master could not start a snapshot", "the master's log shows why").explains(SyncCause::MasterCannotSave),
    kind("master-loading", Trouble, &["Error reply to PING from master{}LOADING", "Master is currently unable to PSYNC{}LOADING"],
        "could not sync: its master was still loading its data", ""),
    kind("master-not-ready", Trouble, &["Master is currently unable to PSYNC{}NOMASTERLINK", "MASTER aborted replication{}NOMASTERLINK"],
        "could not sync: its master is itself a replica, and had no link to its own master", ""),
    kind("sync-failed", Trouble,
        &["Error reply to PING from master: {}", "MASTER aborted replication with an error: {}", "Unexpected reply to PSYNC from master: {}",
          "Master is currently unable to PSYNC but should be in the future: {}"],
        "could not sync with its master: {0}", ""),
    kind("master-unreachable", MasterUnreachable, &["Error condition on socket for SYNC: No route to host"],
        "could not connect to its master{master}: No route to host", NO_ROUTE),
    kind("master-unreachable", MasterUnreachable, &["Error condition on socket for SYNC: Host is unreachable"],
        "could not connect to its master{master}: Host is unreachable", NO_ROUTE),
    kind("master-unreachable", MasterUnreachable, &["Error condition on socket for SYNC: {}", "Unable to connect to MASTER: {}"],
        "could not connect to its master{master}: {0}", ""),
    kind("master-unreachable", MasterUnreachable, &[message::CONNECT_TIMEOUT_MASTER],
        "timed out connecting to its master{master}", ""),
    kind("sync-failed", Trouble, &["Master did not respond to", "Master did not reply to PSYNC", "Failed to read response from the server", "Unable to send PSYNC", "Sending command to master"],
        "got no reply from its master in the replication handshake", ""),
    kind("sync-failed", Trouble, &[message::TRANSFER_TIMEOUT_MASTER],
        "gave up a full sync: no data came within repl-timeout", "").explains(SyncCause::Timeout),
    kind("sync-failed", Trouble, &["I/O error trying to sync with MASTER: {}", "I/O error reading bulk count from MASTER: {}", "Main channel error while reading from master: {}"],
        "lost the connection to its master during a full sync: {0}", ""),
    // A load from the socket also fails when the master closes the connection.
    kind("sync-failed", Trouble, &["Failed trying to load the MASTER sync{}from disk"],
        "could not load the data that its master sent", "").explains(SyncCause::ReplicaCannotLoad),
    kind("sync-failed", Trouble, &["Failed trying to load the MASTER sync"], "could not load the data that its master sent", ""),
    kind("sync-failed", Trouble, &[message::TEMP_NOT_OPENED_WHY, message::TEMP_NOT_WRITTEN_WHY, message::TEMP_NOT_RENAMED_WHY],
        "could not store the data that its master sent: {1}", "").explains(SyncCause::ReplicaCannotStore),
    kind("sync-failed", Trouble, &[message::SYNC_FAILED, message::SYNC_SAVE_FAILED, "Background transfer error", "Background RDB transfer error"],
        "could not send a snapshot to a replica", ""),
    kind("sync-failed", Trouble, &[message::BAD_PROTOCOL_MASTER], "got something other than a snapshot from its master", ""),
    kind("protocol-error", Trouble, &["WARNING: Receiving inline protocol from master"],
        "closed its replication link: the stream from its master seemed to be corrupt",
        "it discards its replication offset, so the next sync is a full one").explains(SyncCause::ProtocolError),
    kind("protocol-error", Trouble, &["Protocol error ({}) from client: {} flags=M"],
        "found a protocol error in the replication stream: {0}",
        "look for a proxy or a module that changes the stream, and compare the releases of both servers").explains(SyncCause::ProtocolError),
    kind("protocol-error", Trouble, &["WARNING: Receiving inline protocol from slot import", "Protocol error (Import using"],
        "found a protocol error in the stream of a slot import, and closed that connection", ""),
    kind("replication-error", Trouble, &["== CRITICAL =="], "logged an error in a replicated command", "master and replica may have different data"),
    kind("rdb-too-new", Trouble, &[message::RDB_TOO_NEW_VERSION],
        "could not read a snapshot in RDB format {0}", "another version of the server wrote it").explains(SyncCause::RdbVersion),
    kind("rdb-too-new", Trouble, &["Can't handle foreign type or opcode {} in RDB with version {}"],
        "could not read a snapshot in RDB format {1}", "another version of the server wrote it").explains(SyncCause::RdbVersion),
    kind("replicaof", ChangesRole, &["REPLICAOF {} enabled", "REPLICA OF {} enabled"], "was told to replicate {0} (REPLICAOF)", ""),
    kind("replicaof", ChangesRole, &["MASTER MODE enabled"], "was told to stop replicating and be a master", ""),

    // ---- start and end
    kind("standalone", Standalone, &["Running mode=standalone"], "started without cluster mode", "a cluster node needs cluster-enabled yes"),
    kind("start-failed", SecondProcess, &["Sorry, the cluster configuration file"],
        "failed to start: another process was using its nodes.conf", 
        "an earlier process of this node, or its child, may still run; otherwise two nodes share one cluster-config-file"),
    kind("start-failed", SecondProcess, &["Could not create server TCP{}Address already in use", "Warning: Could not create server TCP{}Address already in use", "Creating Server TCP{}Address already in use"],
        "failed to start: the port was in use", ""),
    kind("start-failed", StartFails, &["Failed listening on port {} ", "Failed listening on port {},"], "could not start: it could not listen on port {0}", ""),
    kind("start-failed", StartFails, &[message::CONFIG_CORRUPT], "could not start: its nodes.conf is corrupt", ""),
    kind("start-failed", StartFails, &["Can't open {} in order to acquire a lock: {}"], "could not start: it could not open {0}: {1}", ""),
    kind("start-failed", StartFails, &[message::AOF_BAD_FORMAT, message::AOF_ENDS_EARLY, "Unrecoverable error reading the append only", message::AOF_BAD_PREAMBLE],
        "could not start: it could not load its AOF", "copy the AOF, then look at it with redis-check-aof"),
    kind("start-failed", StartFails, &[message::LOAD_FAILED], "could not start: it could not load its data", ""),
    kind("start-failed", StartFails, &[message::AOF_NOT_OPENED_WHY, "Can't open or create append-only dir{}: {}"],
        "could not start: it could not open its AOF: {1}", ""),
    kind("start-failed", StartFails, &["You can't have keys in a DB different than DB 0"],
        "could not start: it has keys outside database 0, which a cluster does not allow", ""),
    kind("bad-snapshot", Trouble, &[message::RDB_ENDS_EARLY, message::RDB_WRONG_CHECKSUM, message::RDB_WRONG_SIGNATURE, message::RDB_UNREADABLE],
        "could not read a snapshot to its end", ""),
    kind("aof-truncated", Trouble, &["!!! Warning: short read while loading the AOF", "AOF {}loaded anyway"], "found its AOF truncated", ""),
    kind("shutdown-failed", ShutdownFails, &["SIGTERM received but errors trying to shut down", message::SHUTDOWN_FAILED, "Writing initial AOF, can't exit"],
        "was asked to shut down, but failed to and kept running", ""),

    // ---- memory and clients
    kind("fork-failed", Trouble, &[message::SAVE_NOT_FORKED_WHY, message::REWRITE_NOT_FORKED_WHY],
        "could not fork to save its data: {0}", "check free memory and vm.overcommit_memory"),
    kind("child-killed", Trouble, &["Background {} terminated by signal 9"],
        "had its background save process killed by SIGKILL", "the kernel's OOM killer sends this signal; see dmesg"),
    kind("rewrite-failed", Trouble, &[message::REWRITE_FAILED], "could not rewrite its AOF", ""),
    kind("maxmemory-too-low", Trouble, &["WARNING: the new maxmemory value set via CONFIG SET ({}) is smaller than the current memory usage ({})"],
        "got a maxmemory of {0} bytes while it used {1}", "it then evicts keys or refuses writes, as maxmemory-policy says; it logs neither"),
    kind("query-buffer-overflow", Trouble, &["Closing client that reached max query buffer"],
        "closed a connection whose query buffer overflowed", "the limit is client-query-buffer-limit"),
    kind("accept-failed", Trouble, &["Error accepting a client connection: {} (", "Error accepting a client connection: {}", "Accepting client connection: {}"],
        "could not accept a client connection: {0}", ""),
    kind("http-request", Trouble, &["Possible SECURITY ATTACK"], "received an HTTP request on its port, and closed that connection", ""),
    kind("watchdog", Trouble, &["--- WATCHDOG TIMER EXPIRED"], "was blocked for longer than watchdog-period", ""),
];
