//! The wording of the log messages that both the reader of logs and the inspector of server binaries know.
//!
//! A row has the beginning of a message, as a [pattern](super::pattern), and then its longer forms.

macro_rules! messages {
    ($($name:ident = $start:literal $(, $longer:ident += $rest:literal)*;)*) => {$(
        #[doc = concat!("`", $start, "`")]
        pub const $name: &str = $start;
        $(
            #[doc = concat!("`", $start, $rest, "`")]
            pub const $longer: &str = concat!($start, $rest);
        )*
    )*};
}

messages! {
    // ---- start and end
    ID_LOADED = "Node configuration loaded, I'm", ID_LOADED_AS += " {}";
    ID_CREATED = "No cluster configuration found, I'm", ID_CREATED_AS += " {}";
    CONFIG_NOT_SAVED = "Fatal: can't update cluster config";
    CONFIG_CORRUPT = "Unrecoverable error: corrupted cluster config";
    SHUTDOWN_FAILED = "Errors trying to shut down", SERVER_SHUTDOWN_FAILED += " the server";

    // ---- failure detection
    PFAIL = "NODE {} possibly failing";
    FAILURE_REPORTED = "Node {} reported node {} as not reachable";
    MARKED = "Marking node {}", MARKED_AS_FAILING += " as failing";
    FAIL_RECEIVED = "FAIL message received from {}", FAIL_RECEIVED_ABOUT += " about {}";
    FAIL_CLEARED = "Clear FAIL state for node {}", FAIL_CLEARED_LATE += "after some time", FAIL_CLEARED_UNSERVED += "nobody is serving",
        FAIL_CLEARED_SLOTLESS += "without slots", FAIL_CLEARED_REPLICA += "replica is";
    STATE = "Cluster state changed: ", STATE_ANY += "{}", STATE_OK += "ok", STATE_FAIL += "fail";

    // ---- elections and roles
    DATA_TOO_OLD = "Currently unable to failover: Disconnected from", DATA_TOO_OLD_MASTER += " master";
    WAITING_FOR_VOTES = "Currently unable to failover: Waiting for votes";
    ELECTION_EXPIRED = "Currently unable to failover: Failover attempt expired";
    ELECTION_DELAYED = "Start of election delayed", ELECTION_DELAYED_FOR += " for {}(rank #{}offset {}";
    ELECTION_STARTED = "Starting a failover election for epoch {}";
    ELECTION_WON = "Failover election won";
    VOTE_GRANTED = "Failover auth granted to {} for epoch {}";
    VOTE_DENIED = "Failover auth denied to {}";
    EPOCH_SET = "configEpoch set to {} via CLUSTER SET", EPOCH_SET_IN_FULL += "-CONFIG-EPOCH";
    RECONFIGURED = "Configuration change detected", RECONFIGURED_TO += "{} replica of {}";
    LAST_SLOT_LOST = "Lost my last slot", LAST_SLOT_LOST_TO += "{} replica of {}";
    SUB_REPLICA = "I'm a sub-replica", SUB_REPLICA_OF += "{} replica of {}", SUB_REPLICA_OF_GRANDMASTER += "{} replica of grandmaster {}";
    MIGRATING = "Migrating to orphaned", MIGRATING_TO += " master {}";

    // ---- manual failovers
    MANUAL_FAILOVER = "Manual failover user request";
    FORCED_FAILOVER = "Forced failover user request";
    TAKEOVER = "Taking over the master";
    HANDOVER = "Forced failover master request", HANDOVER_ACCEPTED += " accepted";
    HANDOVER_AT_SHUTDOWN = "Perform auto failover to replica {} on shutdown";
    FAILOVER_REQUESTED_BY = "Manual failover requested by replica {}";
    FAILOVER_TIMED_OUT = "Manual failover timed out";

    // ---- replication
    CONNECT_TIMEOUT = "Timeout connecting to the", CONNECT_TIMEOUT_MASTER += " MASTER";
    TRANSFER_TIMEOUT = "Timeout receiving bulk data", TRANSFER_TIMEOUT_MASTER += " from MASTER";
    BAD_PROTOCOL = "Bad protocol from", BAD_PROTOCOL_MASTER += " MASTER";
    TEMP_NOT_OPENED = "Opening the temp file needed for", TEMP_NOT_OPENED_WHY += " MASTER{}: {}";
    TEMP_NOT_WRITTEN = "Write error or short write writing to the DB dump", TEMP_NOT_WRITTEN_FILE += " file", TEMP_NOT_WRITTEN_WHY += "{}: {}";
    TEMP_NOT_RENAMED = "Failed trying to rename the temp DB", TEMP_NOT_RENAMED_WHY += "{}: {}";
    REPLICA_TIMEOUT = "Disconnecting timedout replica", REPLICA_TIMEOUT_OF += "{}: {}";
    SYNC_FAILED = "SYNC failed", SYNC_FAILED_IN_CHILD += ". BGSAVE child returned an error";
    SYNC_SAVE_FAILED = "BGSAVE for replication failed";

    // ---- snapshots
    BGSAVE_FAILED = "Background saving error";
    SAVE_FAILED = "Error trying to save the DB";
    SAVE_NOT_FORKED = "Can't save in background: fork", SAVE_NOT_FORKED_WHY += ": {}";
    LOAD_FAILED = "Fatal error loading the DB";
    RDB_TOO_NEW = "Can't handle RDB format version", RDB_TOO_NEW_VERSION += " {}";
    RDB_WRONG_SIGNATURE = "Wrong signature trying to load DB";
    RDB_WRONG_CHECKSUM = "Wrong RDB checksum";
    RDB_ENDS_EARLY = "Short read or OOM loading DB";
    RDB_UNREADABLE = "Internal error in RDB reading";

    // ---- the append-only file
    AOF_NOT_OPENED = "Can't open the append-only file", AOF_NOT_OPENED_WHY += "{}: {}";
    AOF_NOT_WRITTEN = "Can't recover from AOF write error";
    AOF_NOT_SYNCED = "Can't persist AOF for fsync error";
    AOF_SYNC_SLOW = "Asynchronous AOF fsync is taking too long";
    AOF_BAD_PREAMBLE = "Error reading the RDB preamble";
    AOF_BAD_FORMAT = "Bad file format reading the append only", AOF_FILE_BAD_FORMAT += " file";
    AOF_ENDS_EARLY = "Unexpected end of file reading the append only", AOF_FILE_ENDS_EARLY += " file";
    REWRITE_FAILED = "Background AOF rewrite terminated with error";
    REWRITE_NOT_FORKED = "Can't rewrite append only file in background", REWRITE_NOT_FORKED_WHY += ": fork: {}";
}
