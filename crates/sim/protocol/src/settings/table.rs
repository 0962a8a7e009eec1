//! The table of the directives that have a field in [`Settings`]; the others are in `stored`.
//!
//! A row reads: name, alias if any => field: type = default, unit (with range), when it can be
//! changed, effect, meaning. Behind it, where 7.0.15 or Valkey lacks the directive: `since`, the first release of Redis
//! and the first of Valkey that has it (`-`: none), and `(hidden)` if CONFIG GET shows it by its full name only.
//! The differences between releases are in `differences`.

use std::sync::Arc;

use super::choice::{
    Allowance, AppendFsync, ConfigSaveBehavior, DisklessLoad, EndpointType, LogLevel, MaxmemoryPolicy,
    NoFailover, PubsubDefault,
};
use super::directive::{Changeable, Directive, DirectiveEffect, Unit};
use super::event_classes::EventClasses;
use super::output_limits::OutputLimits;
use super::percentiles::Percentile;
use super::renamed_commands::RenamedCommands;
use super::shutdown::ShutdownOptions;
use super::stored::StoredValues;
use super::user_lines::UserLines;
use super::value::SettingValue;
use crate::version::release::releases;

const I32: i32 = i32::MAX;
const I64: i64 = i64::MAX;
const U64: u64 = u64::MAX;

macro_rules! optional {
    () => {
        None
    };
    ($value:expr) => {
        Some($value)
    };
}

macro_rules! is_hidden {
    () => {
        false
    };
    (hidden) => {
        true
    };
}

pub(super) use {is_hidden, optional};

macro_rules! directives {
    ($($name:literal $(or $alias:literal)? => $field:ident: $type:ty = $default:literal,
        $unit:ident $(($min:literal, $max:expr))?, $change:ident, $effect:ident, $meaning:literal
        $(since $redis:tt $valkey:tt)? $(($hidden:ident))?;)*) => {
        /// The value of every directive of one node.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct Settings {
            $(
                #[doc = concat!("`", $name, "`, [`Unit::", stringify!($unit), "`], [`DirectiveEffect::",
                    stringify!($effect), "`], default `", $default, "`: ", $meaning, ".")]
                pub $field: $type,
            )*
            /// Whether the stored directive `cluster-slot-stats-enabled` enables any counter.
            pub cluster_slot_stats_enabled: bool,
            /// The directives that no node reads.
            pub stored: StoredValues,
        }

        pub(super) static DIRECTIVES: &[Directive] = &[$(Directive {
            name: $name,
            alias: optional!($($alias)?),
            unit: Unit::$unit,
            range: optional!($(($min as i128, $max as i128))?),
            choices: <$type as SettingValue>::CHOICES,
            default: $default,
            change: Changeable::$change,
            effect: DirectiveEffect::$effect,
            meaning: $meaning,
            releases: releases!($($redis $valkey)?),
            is_hidden: is_hidden!($($hidden)?),
            check: None,
            parse: |settings, directive, text| Ok(settings.$field = SettingValue::parse(directive, text)?),
            print: |settings| settings.$field.print(),
        }),*];

        impl Default for Settings {
            fn default() -> Settings {
                let mut directives = DIRECTIVES.iter();
                Settings {
                    $($field: default_of(directives.next()),)*
                    cluster_slot_stats_enabled: false,
                    stored: StoredValues::default(),
                }
            }
        }
    };
}

/// The default of a directive; the fields of [`Settings`] have the same order as the table.
fn default_of<T: SettingValue>(directive: Option<&Directive>) -> T {
    let directive = directive.expect("there is a row for every field");
    match T::parse(directive, directive.default) {
        Ok(value) => value,
        Err(reason) => panic!("the default of {} is not legal: {reason}", directive.name),
    }
}

directives! {
    "cluster-enabled" => cluster_enabled: bool = "no", YesNo, AtStart, Live,
        "run as a node of a cluster (CF-1)";
    "cluster-config-file" => cluster_config_file: String = "nodes.conf", Text, AtStart, Live,
        "the file that the node keeps its view of the cluster in (CF-2, NC-1)";
    "cluster-node-timeout" => cluster_node_timeout: i64 = "15000", Milliseconds(0, I64), AtRunTime, Live,
        "how long a node may be silent before it counts as failing; many other delays follow from it (CF-3)";
    "cluster-port" => cluster_port: u16 = "0", Count(0, 65535), AtStart, Live,
        "the port of the cluster bus; 0 means client port + 10000 (CF-4)";
    "cluster-replica-validity-factor" or "cluster-slave-validity-factor" =>
        cluster_replica_validity_factor: i32 = "10", Count(0, I32), AtRunTime, Live,
        "how old, in node timeouts, the data of a candidate may be; 0 means any age (CF-5, EL-5)";
    "cluster-migration-barrier" => cluster_migration_barrier: i32 = "1", Count(0, I32), AtRunTime, Live,
        "how many working replicas a master keeps when one moves to an orphaned master (CF-6, RM-2)";
    "cluster-allow-replica-migration" =>
        cluster_allow_replica_migration: bool = "yes", YesNo, AtRunTime, Live,
        "replicas may move to orphaned masters, and masters without slots become replicas (CF-7, RM-1, SO-9)";
    "cluster-require-full-coverage" => cluster_require_full_coverage: bool = "yes", YesNo, AtRunTime, Live,
        "the cluster is down for all slots while one of them is not covered (CF-8, ST-3)";
    "cluster-replica-no-failover" or "cluster-slave-no-failover" =>
        cluster_replica_no_failover: NoFailover = "no", Choice, AtRunTime, Live,
        "this replica does not stand for election unless told to by hand (CF-9, EL-2, DV-139)";
    "cluster-allow-reads-when-down" => cluster_allow_reads_when_down: bool = "no", YesNo, AtRunTime, Live,
        "reads are served while the cluster is down (CF-10, RD-6)";
    "cluster-allow-pubsubshard-when-down" =>
        cluster_allow_pubsubshard_when_down: bool = "yes", YesNo, AtRunTime, Live,
        "sharded pub/sub is served while the cluster is down (CF-11, RD-6)";
    "cluster-link-sendbuf-limit" => cluster_link_sendbuf_limit: u64 = "0", Bytes(0, U64), AtRunTime, Live,
        "a link with more unsent bytes than this is closed; 0 means never (CF-12, LK-9)";
    "cluster-announce-ip" => cluster_announce_ip: String = "", Text, AtRunTime, Live,
        "the IP address that this node claims to have (CF-13)";
    "cluster-announce-port" => cluster_announce_port: u16 = "0", Count(0, 65535), AtRunTime, Live,
        "the client port that this node claims to have; 0 means the real one (CF-13)";
    "cluster-announce-tls-port" => cluster_announce_tls_port: u16 = "0", Count(0, 65535), AtRunTime, DataPath,
        "the TLS client port that this node claims to have; 0 means the real one (CF-13)";
    "cluster-announce-bus-port" => cluster_announce_bus_port: u16 = "0", Count(0, 65535), AtRunTime, Live,
        "the bus port that this node claims to have; 0 means the real one (CF-13)";
    "cluster-announce-hostname" => cluster_announce_hostname: Option<Arc<str>> = "", Text, AtRunTime, Live,
        "the hostname that this node tells the others (CF-14, WR-6)";
    "cluster-preferred-endpoint-type" =>
        cluster_preferred_endpoint_type: EndpointType = "ip", Choice, AtRunTime, Live,
        "the kind of address in redirections and slot maps (CF-15, RD-16)";
    "hz" => hz: u32 = "10", Count(0, I32), AtRunTime, Live,
        "runs of the server cron per second, clamped to 1 to 500 (CF-16, LP-7)";
    "dynamic-hz" => dynamic_hz: bool = "yes", YesNo, AtRunTime, Live,
        "run the server cron more often where there are many clients (CF-16, LP-7)";

    "cluster-ping-interval" => cluster_ping_interval: i64 = "0", Milliseconds(0, I64), AtRunTime, Live,
        "how long a node may be silent before it is pinged; 0 means half the node timeout (DV-26)"
        since Redis72 Valkey80 (hidden);
    "cluster-message-gossip-perc" => cluster_message_gossip_perc: u32 = "10", Count(1, 100), AtRunTime, Live,
        "the percentage of nodes in the gossip of a heartbeat; at least three nodes (DV-53)" since - Valkey91 (hidden);
    "cluster-manual-failover-timeout" =>
        cluster_manual_failover_timeout: i64 = "5000", Milliseconds(1, I32), AtRunTime, Live,
        "how long a manual failover may take; the master pauses writes for at most twice that (DV-47)"
        since - Valkey81;
    "cluster-blacklist-ttl" => cluster_blacklist_ttl: i64 = "60", Seconds(-9223372036854775808, I64), AtRunTime, Live,
        "how long a forgotten node stays on the blacklist (DV-3)" since - Valkey80;
    "cluster-slot-migration-log-max-len" =>
        cluster_slot_migration_log_max_len: i64 = "1000", Count(0, I64), AtRunTime, Live,
        "how many finished slot migrations CLUSTER GETSLOTMIGRATIONS shows (DV-59)" since - Valkey90;
    "cluster-config-save-behavior" =>
        cluster_config_save_behavior: ConfigSaveBehavior = "sync", Choice, AtRunTime, Live,
        "what a node does when nodes.conf cannot be written: end, or go on (DV-4)" since - Valkey91;
    "cluster-slot-migration-handoff-max-lag-bytes" =>
        cluster_slot_migration_handoff_max_lag_bytes: u64 = "1mb", Bytes(0, I64), AtRunTime, DataPath,
        "how far behind the destination of a slot migration may be when the source pauses writes (DV-60)"
        since Redis86 -;
    "cluster-slot-migration-write-pause-timeout" =>
        cluster_slot_migration_write_pause_timeout: i64 = "10000", Milliseconds(0, I64), AtRunTime, DataPath,
        "how long the source of a slot migration pauses writes at most (DV-60)" since Redis86 -;
    "cluster-replica-priority" => cluster_replica_priority: u32 = "0", Count(0, I32), AtRunTime, Live,
        "of replicas with the same offset, the one with the lowest value starts its election first (DV-138)"
        since - Valkey92;
    "cluster-databases" => cluster_databases: i32 = "1", Count(1, I32), AtStart, Live,
        "how many databases a cluster has (DV-57)" since - Valkey90;
    "availability-zone" => availability_zone: String = "", Text, AtRunTime, Live,
        "the zone that the node reports to clients (DV-109)" since - Valkey80;
    "cluster-announce-client-ipv4" => cluster_announce_client_ipv4: String = "", Text, AtRunTime, Live,
        "the IPv4 address that clients are told" since - Valkey80;
    "cluster-announce-client-ipv6" => cluster_announce_client_ipv6: String = "", Text, AtRunTime, DataPath,
        "the IPv6 address that clients are told" since - Valkey80;
    "cluster-announce-client-port" =>
        cluster_announce_client_port: u16 = "0", Count(0, 65535), AtRunTime, Live,
        "the port that clients are told" since - Valkey90;
    "cluster-announce-client-tls-port" =>
        cluster_announce_client_tls_port: u16 = "0", Count(0, 65535), AtRunTime, DataPath,
        "the TLS port that clients are told" since - Valkey90;
    "cluster-announce-human-nodename" =>
        cluster_announce_human_nodename: String = "", Text, AtRunTime, Outside,
        "what this node is called in logs" since Redis72 Valkey80;
    "cluster-compatibility-sample-ratio" =>
        cluster_compatibility_sample_ratio: i32 = "0", Count(0, 100), AtRunTime, Outside,
        "the percentage of commands that are checked for cluster compatibility" since Redis80 -;

    "port" => port: u16 = "6379", Count(0, 65535), AtRunTime, Live,
        "the client port (CF-32)";
    "tls-port" => tls_port: u16 = "0", Count(0, 65535), AtRunTime, DataPath,
        "the TLS client port; 0 means none (CF-32)";
    "tls-cluster" => tls_cluster: bool = "no", YesNo, AtRunTime, DataPath,
        "the bus uses TLS, and nodes are known by their TLS ports (CF-32)";
    "tls-replication" => tls_replication: bool = "no", YesNo, AtRunTime, Outside,
        "replication uses TLS";

    "repl-timeout" => repl_timeout: i64 = "60", Seconds(1, I32), AtRunTime, Live,
        "how long a replication link may be silent before it is closed (CF-17, RP-12, RP-22)";
    "repl-ping-replica-period" or "repl-ping-slave-period" =>
        repl_ping_replica_period: i64 = "10", Seconds(1, I32), AtRunTime, Live,
        "how often a master puts a PING into its replication stream (CF-18, RP-3, EL-5)";
    "repl-backlog-size" => repl_backlog_size: u64 = "1mb", Bytes(1, I64), AtRunTime, Live,
        "how much of the stream a master keeps for replicas that come back; at least 16 KiB (CF-19, RP-6)";
    "repl-backlog-ttl" => repl_backlog_ttl: i64 = "3600", Seconds(0, I64), AtRunTime, Live,
        "how long a master without replicas keeps its backlog; 0 means for ever (CF-19, RP-7)";
    "repl-diskless-sync" => repl_diskless_sync: bool = "yes", YesNo, AtRunTime, Live,
        "a full synchronization goes to the sockets without a file (CF-20, RP-18)";
    "repl-diskless-sync-delay" => repl_diskless_sync_delay: i64 = "5", Seconds(0, I32), AtRunTime, Live,
        "how long a master waits for more replicas before a diskless sync (CF-20, RP-18)";
    "repl-diskless-sync-max-replicas" =>
        repl_diskless_sync_max_replicas: i32 = "0", Count(0, I32), AtRunTime, Live,
        "how many waiting replicas start a diskless sync at once; 0 means no limit (CF-20, RP-18)";
    "repl-diskless-load" => repl_diskless_load: DisklessLoad = "disabled", Choice, AtRunTime, Live,
        "how a replica loads the snapshot of a full sync (CF-21, RP-21)";
    "repl-disable-tcp-nodelay" => repl_disable_tcp_nodelay: bool = "no", YesNo, AtRunTime, Outside,
        "let TCP gather small writes to replicas";
    "min-replicas-to-write" or "min-slaves-to-write" =>
        min_replicas_to_write: i32 = "0", Count(0, I32), AtRunTime, Live,
        "a master with fewer good replicas refuses writes; 0 means never (CF-22, RP-23)";
    "min-replicas-max-lag" or "min-slaves-max-lag" =>
        min_replicas_max_lag: i64 = "10", Seconds(0, I32), AtRunTime, Live,
        "the longest lag of a replica that counts for min-replicas-to-write (CF-22, RP-23)";
    "replica-read-only" or "slave-read-only" => replica_read_only: bool = "yes", YesNo, AtRunTime, Live,
        "a replica refuses writes (CF-23)";
    "replica-serve-stale-data" or "slave-serve-stale-data" =>
        replica_serve_stale_data: bool = "yes", YesNo, AtRunTime, Live,
        "a replica without its master goes on serving reads (CF-24)";
    "replica-priority" or "slave-priority" =>
        replica_priority: i32 = "100", Count(0, I32), AtRunTime, Outside,
        "Sentinel's order of preference; a cluster does not look at it";
    "replica-announced" => replica_announced: bool = "yes", YesNo, AtRunTime, Outside,
        "Sentinel may see this replica; a cluster does not look at it";
    "replica-announce-ip" or "slave-announce-ip" =>
        replica_announce_ip: String = "", Text, AtRunTime, Live,
        "the address that a replica tells its master for INFO";
    "replica-announce-port" or "slave-announce-port" =>
        replica_announce_port: u16 = "0", Count(0, 65535), AtRunTime, Live,
        "the port that a replica tells its master for INFO; 0 means the real one";
    "client-output-buffer-limit" => client_output_buffer_limit: OutputLimits =
        "normal 0 0 0 slave 256mb 64mb 60 pubsub 32mb 8mb 60", OutputLimits, AtRunTime, Live,
        "the output buffer size that closes a client: hard limit, soft limit and its seconds (RP-22, CM-40)";
    "replica-lazy-flush" or "slave-lazy-flush" => replica_lazy_flush: bool = "no", YesNo, AtRunTime, DataPath,
        "a replica drops its old data in the background";
    "replica-ignore-disk-write-errors" => replica_ignore_disk_write_errors: bool = "no", YesNo, AtRunTime, Live,
        "a replica that cannot write to its disk keeps running instead of crashing (AO-11)";
    "replica-ignore-maxmemory" or "slave-ignore-maxmemory" =>
        replica_ignore_maxmemory: bool = "yes", YesNo, AtRunTime, Live,
        "a replica ignores maxmemory";

    "appendonly" => appendonly: bool = "no", YesNo, AtRunTime, Live,
        "keep an append-only file (CF-25)";
    "appendfsync" => appendfsync: AppendFsync = "everysec", Choice, AtRunTime, Live,
        "when the append-only file is synced (CF-25)";
    "no-appendfsync-on-rewrite" => no_appendfsync_on_rewrite: bool = "no", YesNo, AtRunTime, Live,
        "do not sync the append-only file while it is rewritten or a snapshot is saved (CF-26)";
    "aof-load-truncated" => aof_load_truncated: bool = "yes", YesNo, AtRunTime, Live,
        "load an append-only file although its end is missing (CF-26)";
    "aof-use-rdb-preamble" => aof_use_rdb_preamble: bool = "yes", YesNo, AtRunTime, Live,
        "the base of an append-only file is a snapshot (CF-26)";
    "aof-timestamp-enabled" => aof_timestamp_enabled: bool = "no", YesNo, AtRunTime, DataPath,
        "write the time into the append-only file (CF-26)";
    "auto-aof-rewrite-percentage" =>
        auto_aof_rewrite_percentage: i32 = "100", Count(0, I32), AtRunTime, Live,
        "rewrite the append-only file when it grew by this percentage; 0 means never (CF-27, AO-12)";
    "auto-aof-rewrite-min-size" =>
        auto_aof_rewrite_min_size: u64 = "64mb", Bytes(0, I64), AtRunTime, Live,
        "the minimum size of the append-only file for an automatic rewrite (CF-27, AO-12)";
    "appendfilename" => appendfilename: String = "appendonly.aof", FileName, AtStart, Live,
        "the name that the files of the append-only file begin with (CF-28, AO-1)";
    "appenddirname" => appenddirname: String = "appendonlydir", FileName, AtStart, Live,
        "the directory of the append-only files (CF-28, AO-1)";
    "save" => save: Vec<(u64, u64)> = "3600 1 300 100 60 10000", SavePoints, AtRunTime, Live,
        "when a snapshot is saved: pairs of seconds and number of changes (CF-29, RB-1)";
    "stop-writes-on-bgsave-error" => stop_writes_on_bgsave_error: bool = "yes", YesNo, AtRunTime, Live,
        "refuse writes when the last snapshot failed (CF-30, RB-3)";
    "key-load-delay" => key_load_delay: i32 = "0", Count(-2147483648, I32), AtRunTime, Live,
        "for tests: microseconds that loading a key takes longer (CF-41)" (hidden);
    "rdb-key-save-delay" => rdb_key_save_delay: i32 = "0", Count(-2147483648, I32), AtRunTime, Live,
        "for tests: microseconds that saving a key takes longer (CF-41)" (hidden);
    "loading-process-events-interval-bytes" =>
        loading_process_events_interval_bytes: i64 = "2097152", Count(1024, I32), AtRunTime, Outside,
        "how often a node serves its clients while it loads data; simulated ones always do" (hidden);
    "dbfilename" => dbfilename: String = "dump.rdb", FileName, Protected, Live,
        "the file of the snapshot";
    "rdb-del-sync-files" => rdb_del_sync_files: bool = "no", YesNo, AtRunTime, Live,
        "remove a snapshot that served only to synchronise replicas, where nothing else is kept (CF-40)";
    "rdbcompression" => rdbcompression: bool = "yes", YesNo, AtRunTime, Live,
        "compress strings in snapshots";
    "rdbchecksum" => rdbchecksum: bool = "yes", YesNo, AtStart, DataPath,
        "put a checksum at the end of snapshots";
    "shutdown-timeout" => shutdown_timeout: i64 = "10", Seconds(0, I32), AtRunTime, Live,
        "how long a shutdown waits for replicas to catch up (CF-31, RB-7)";
    "shutdown-on-sigterm" => shutdown_on_sigterm: ShutdownOptions = "default", Choice, AtRunTime, Live,
        "how SIGTERM ends the process, in the words of SHUTDOWN; safe and failover since Valkey 9.0 (RB-7, DV-50)";
    "maxmemory" => maxmemory: u64 = "0", Bytes(0, U64), AtRunTime, Live,
        "how much memory the data may take; 0 means any amount (EV-1)";
    "maxmemory-policy" => maxmemory_policy: MaxmemoryPolicy = "noeviction", Choice, AtRunTime, Live,
        "which keys are evicted when maxmemory is exceeded (EV-2)";
    "maxmemory-samples" => maxmemory_samples: i32 = "5", Count(1, I32), AtRunTime, Live,
        "how many keys are compared for each that is evicted (EV-3)";
    "maxmemory-eviction-tenacity" => maxmemory_eviction_tenacity: i32 = "10", Count(0, 100), AtRunTime, Outside,
        "how long eviction may hold up a command; here it takes no time";
    "lazyfree-lazy-eviction" => lazyfree_lazy_eviction: bool = "no", YesNo, AtRunTime, Live,
        "evicted keys are propagated as UNLINK instead of DEL (EV-6)";
    "lazyfree-lazy-expire" => lazyfree_lazy_expire: bool = "no", YesNo, AtRunTime, Live,
        "expired keys are propagated as UNLINK instead of DEL (CF-42)";
    "lazyfree-lazy-server-del" => lazyfree_lazy_server_del: bool = "no", YesNo, AtRunTime, Live,
        "keys that SPOP or RESTORE delete are propagated as UNLINK instead of DEL, except in 7.0 (CF-42)";
    "lazyfree-lazy-user-flush" => lazyfree_lazy_user_flush: bool = "no", YesNo, AtRunTime, Live,
        "a flush without SYNC frees data of real size in the background (DV-135)";
    "lfu-log-factor" => lfu_log_factor: i32 = "10", Count(0, I32), AtRunTime, Live,
        "how slowly the LFU counter of a key grows with its accesses (EV-5)";
    "lfu-decay-time" => lfu_decay_time: i32 = "1", Count(0, I32), AtRunTime, Live,
        "the idle minutes after which the LFU counter of a key falls by one; 0 means never (EV-5)";

    "slowlog-log-slower-than" or "commandlog-execution-slower-than" =>
        slowlog_log_slower_than: i64 = "10000", Count(-1, I64), AtRunTime, Live,
        "the threshold of the slow log, in microseconds; 0 logs all commands, -1 none";
    "slowlog-max-len" or "commandlog-slow-execution-max-len" =>
        slowlog_max_len: i64 = "128", Count(0, I64), AtRunTime, Live,
        "how many commands the slow log keeps";
    "commandlog-request-larger-than" =>
        commandlog_request_larger_than: i64 = "1048576", Count(-1, I64), AtRunTime, Live,
        "the size in bytes from which COMMANDLOG records a request; -1 means never" since - Valkey81;
    "commandlog-reply-larger-than" =>
        commandlog_reply_larger_than: i64 = "1048576", Count(-1, I64), AtRunTime, Live,
        "the size in bytes from which COMMANDLOG records a reply; -1 means never" since - Valkey81;
    "commandlog-large-request-max-len" =>
        commandlog_large_request_max_len: i64 = "128", Count(0, I64), AtRunTime, Live,
        "how many large requests COMMANDLOG keeps" since - Valkey81;
    "commandlog-large-reply-max-len" =>
        commandlog_large_reply_max_len: i64 = "128", Count(0, I64), AtRunTime, Live,
        "how many large replies COMMANDLOG keeps" since - Valkey81;
    "latency-monitor-threshold" => latency_monitor_threshold: i64 = "0", Milliseconds(0, I64), AtRunTime, Live,
        "the minimum duration of a command that LATENCY records; 0 turns it off";
    "latency-tracking" => latency_tracking: bool = "yes", YesNo, AtRunTime, Live,
        "INFO shows how long commands take";
    "latency-tracking-info-percentiles" =>
        latency_tracking_info_percentiles: Vec<Percentile> = "50 99 99.9", Text, AtRunTime, Live,
        "the percentiles of those durations that INFO shows";
    "notify-keyspace-events" => notify_keyspace_events: EventClasses = "", Text, AtRunTime, Live,
        "which changes of keys are published to subscribers; the classes of Redis 8 have no effect (CM-34)";
    "tracking-table-max-keys" => tracking_table_max_keys: u64 = "1000000", Count(0, I64), AtRunTime, Live,
        "how many keys are remembered for clients that cache them; 0 means any number (CM-35)";
    "hash-max-listpack-entries" or "hash-max-ziplist-entries" =>
        hash_max_listpack_entries: i64 = "512", Count(0, I64), AtRunTime, Live,
        "a hash with more fields is kept as a hash table";
    "hash-max-listpack-value" or "hash-max-ziplist-value" =>
        hash_max_listpack_value: i64 = "64", Bytes(0, I64), AtRunTime, Live,
        "a hash with a longer field or value is kept as a hash table";
    "list-max-listpack-size" or "list-max-ziplist-size" =>
        list_max_listpack_size: i32 = "-2", Count(-2147483648, I32), AtRunTime, Live,
        "how many elements a node of a list has; -1 to -5 mean 4 to 64 KiB (CF-42)";
    "proto-max-bulk-len" => proto_max_bulk_len: i64 = "512mb", Bytes(1048576, I64), AtRunTime, Live,
        "the longest argument of a real client, and the longest string that APPEND and its like make (CF-42)";
    "set-max-intset-entries" => set_max_intset_entries: i64 = "512", Count(0, I64), AtRunTime, Live,
        "a set with more whole numbers is kept as a hash table";
    "set-max-listpack-entries" => set_max_listpack_entries: i64 = "128", Count(0, I64), AtRunTime, Live,
        "a set of strings with more members is kept as a hash table (DV-80)" since Redis72 Valkey80;
    "set-max-listpack-value" => set_max_listpack_value: i64 = "64", Count(0, I64), AtRunTime, Live,
        "a set with a longer member is kept as a hash table (DV-80)" since Redis72 Valkey80;
    "zset-max-listpack-entries" or "zset-max-ziplist-entries" =>
        zset_max_listpack_entries: i64 = "128", Count(0, I64), AtRunTime, Live,
        "a sorted set with more members is kept as a skip list";
    "zset-max-listpack-value" or "zset-max-ziplist-value" =>
        zset_max_listpack_value: i64 = "64", Bytes(0, I64), AtRunTime, Live,
        "a sorted set with a longer member is kept as a skip list";
    "stream-idmp-duration" => stream_idmp_duration: i64 = "100", Seconds(1, 86400), AtRunTime, Live,
        "how long a stream remembers the idempotency IDs of a producer" since Redis86 -;
    "stream-idmp-maxsize" => stream_idmp_maxsize: i64 = "100", Count(1, 10000), AtRunTime, Live,
        "how many idempotency IDs of a producer a stream remembers" since Redis86 -;
    "stream-node-max-bytes" => stream_node_max_bytes: i64 = "4096", Bytes(0, I64), AtRunTime, Live,
        "how many bytes a node of a stream has; 0 means any number";
    "stream-node-max-entries" => stream_node_max_entries: i64 = "100", Count(0, I64), AtRunTime, Live,
        "how many entries a node of a stream has; 0 means any number";
    "hll-sparse-max-bytes" => hll_sparse_max_bytes: i64 = "3000", Bytes(0, I64), AtRunTime, Live,
        "a HyperLogLog that would be longer gets the dense encoding";

    "databases" => databases: i32 = "16", Count(1, I32), AtStart, Live,
        "how many databases a standalone server has; a cluster uses the first only";
    "bind" => bind: String = "* -::*", Text, AtRunTime, Outside,
        "the interfaces to listen on";
    "protected-mode" => protected_mode: bool = "yes", YesNo, AtRunTime, Outside,
        "refuse remote clients while there is no password";
    "enable-protected-configs" => enable_protected_configs: Allowance = "no", Choice, AtStart, Live,
        "which clients may change protected directives at run time (CF-39)";
    "enable-debug-command" => enable_debug_command: Allowance = "no", Choice, AtStart, Live,
        "which clients may run DEBUG (CF-39)";
    "enable-module-command" => enable_module_command: Allowance = "no", Choice, AtStart, Live,
        "which clients may load modules; there are none here (CF-39)";
    "requirepass" => requirepass: String = "", Text, AtRunTime, Live,
        "the password of clients";
    "user" => user: UserLines = "", Text, AtStart, Live,
        "the users, each on a line with its name and its rules, as in ACL SETUSER (CM-36)" (hidden);
    "rename-command" => rename_command: RenamedCommands = "", Text, AtStart, Live,
        "pairs of a command and its new name; two quotes instead of the name disable the command (CF-44)" (hidden);
    "aclfile" => aclfile: String = "", Text, AtStart, Live,
        "the file of the users, instead of user directives; a missing file counts as empty (CM-36)";
    "acl-pubsub-default" => acl_pubsub_default: PubsubDefault = "resetchannels", Choice, AtRunTime, Live,
        "which channels a new user may use (CM-36)";
    "acllog-max-len" => acllog_max_len: i64 = "128", Count(0, I64), AtRunTime, Live,
        "how many refusals ACL LOG keeps (CM-36)";
    "dual-channel-replication-enabled" => dual_channel_replication_enabled: bool = "no", YesNo, AtRunTime, Live,
        "the replica buffers the writes during a diskless full sync (DV-29)" since - Valkey80;
    "repl-rdb-channel" => repl_rdb_channel: bool = "yes", YesNo, AtRunTime, Live,
        "the replica buffers the writes during a diskless full sync (DV-29)" since Redis80 - (hidden);
    "replica-full-sync-buffer-limit" => replica_full_sync_buffer_limit: u64 = "0", Bytes(0, I64), AtRunTime, Live,
        "how much a replica buffers then; 0 means its hard output buffer limit (DV-29)" since Redis80 -;
    "masterauth" or "primaryauth" => masterauth: String = "", Text, AtRunTime, Live,
        "the password that a replica sends to its master";
    "masteruser" or "primaryuser" => masteruser: String = "", Text, AtRunTime, Live,
        "the user name that a replica sends to its master";
    "timeout" => timeout: i32 = "0", Seconds(0, I32), AtRunTime, Live,
        "the idle time after which a client is closed; 0 means never";
    "busy-reply-threshold" or "lua-time-limit" => busy_reply_threshold: i64 = "5000", Milliseconds(0, I64), AtRunTime, Live,
        "how long a script runs before other clients get BUSY; 0 means never (CM-39)";
    "client-query-buffer-limit" => client_query_buffer_limit: i64 = "1073741824", Bytes(1048576, I64), AtRunTime, Live,
        "the size of the commands that have not run yet which closes a real client (CM-40)";
    "tcp-keepalive" => tcp_keepalive: i32 = "300", Seconds(0, I32), AtRunTime, Outside,
        "how often TCP probes silent clients";
    "tcp-backlog" => tcp_backlog: i32 = "511", Count(0, I32), AtStart, Outside,
        "how many connections may wait to be accepted";
    "maxclients" => maxclients: u32 = "10000", Count(1, u32::MAX), AtRunTime, Live,
        "how many clients may be connected, the links of the bus counted among them";
    "io-threads" => io_threads: i32 = "1", Count(1, 256), AtStart, Outside,
        "how many threads read and write";
    "daemonize" => daemonize: bool = "no", YesNo, AtStart, Outside,
        "run in the background";
    "pidfile" => pidfile: String = "", Text, AtStart, Outside,
        "the file that the process id is written to";
    "dir" => dir: String = "./", Text, Protected, Outside,
        "the directory of all files; every simulated node has its own disk";
    "loglevel" => loglevel: LogLevel = "notice", Choice, AtRunTime, Outside,
        "how much is logged; a simulation reports events instead";
    "logfile" => logfile: String = "", Text, AtStart, Outside,
        "the file that is logged to";
}
