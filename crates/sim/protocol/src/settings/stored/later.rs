//! The stored directives that Redis 7.0 lacks. The rows read as in `stored`.

use super::{I32, I64, by_unit, store, stored};
use crate::settings::Reason;
use crate::settings::directive::{Changeable, Directive, DirectiveEffect, Unit};
use crate::settings::table::{is_hidden, optional};
use crate::settings::value::{integer, memory};
use crate::version::release::releases;

stored! {
    LATER:
    "cluster-slot-stats-enabled" = "no", Choice["no", "yes", "cpu", "net", "mem"] by slot_counters, AtRunTime, Live,
        "count processor time and traffic for each slot; simulated for Valkey only (DV-30)" since Redis86 Valkey80;
    "cluster-slot-migration-max-archived-tasks" = "32", Count(1, I32), AtRunTime, DataPath,
        "how many finished slot migrations are remembered" since Redis86 - (hidden);
    "cluster-slot-migration-sync-buffer-drain-timeout" = "60000", Milliseconds(0, I64), AtRunTime, DataPath,
        "how long the destination of a slot migration may take to catch up" since Redis86 - (hidden);
    "slot-migration-max-failover-repl-bytes" = "0", Text by memory_or_unlimited, AtRunTime, DataPath,
        "the unsent bytes with which the source of a slot migration may pause writes; -1 means any" since - Valkey90;

    "cluster-bus-port-protected-mode" = "no", YesNo, AtRunTime, Outside,
        "a node whose cluster bus has no TLS refuses to start (DV-55)" since Redis810 -;

    "repl-compression" = "no", Text, AtRunTime, DataPath,
        "how the replication stream is compressed: a word in Valkey, and a level in Redis" since Redis810 Valkey92;
    "repl-compression-max-latency" = "100", Milliseconds(0, I32), AtRunTime, DataPath,
        "how long a master may hold writes back in order to compress them" since Redis810 -;
    "repl-throttling-enabled" = "no", YesNo, AtRunTime, DataPath,
        "a master slows its clients down while a replica lags" since - Valkey92;
    "forkless-infrastructure-enabled" = "no", YesNo, AtStart, DataPath,
        "snapshots can be made without a fork" since - Valkey92;
    "forkless-policy" = "require-fork", Choice["require-fork", "prefer-forkless"], AtRunTime, DataPath,
        "whether snapshots are made with a fork" since - Valkey92;
    "priority-preemptive-poll-interval-us" = "2000", Count(0, I32), AtRunTime, Outside,
        "how often a busy node interrupts its clients for the bus and replication" since - Valkey92;
    "priority-subnets" = "", Text, AtRunTime, Outside,
        "the addresses whose clients are served first" since - Valkey92;
    "maxclients-reserved" = "0", Count(0, u32::MAX), AtRunTime, DataPath,
        "how many connections are kept free for those clients" since - Valkey92;
    "maxmemory-scripts" = "0", Text, AtRunTime, DataPath,
        "the memory that cached scripts may take" since - Valkey92;
    "hotkeys-sampling-percentage" = "1", Count(1, 100), AtRunTime, Outside,
        "the share of commands that the search for hot keys looks at" since - Valkey92;
    "hotkeys-top-k" = "0", Count(0, 1000), AtRunTime, Outside,
        "how many hot keys are listed; 0 means none" since - Valkey92;
    "hotkeys-window-seconds" = "1", Seconds(1, 300), AtRunTime, Outside,
        "the period over which hot keys are counted" since - Valkey92;
    "backupdirname" = "backupdir", Text, AtStart, Outside,
        "the folder into which BACKUP writes" since Redis810 -;
    "backup-sealed-ttl" = "0", Seconds(0, I64), AtRunTime, Outside,
        "how long a finished backup is kept; 0 means for ever" since Redis810 -;
    "preload-file" = "", Text, AtStart, DataPath,
        "a file that is loaded at the start instead of the node's own" since Redis810 -;
    "hash-min-template-entries" = "0", Count(0, I64), AtRunTime, Outside,
        "the fewest fields of a hash that shares its field names with others" since Redis810 -;
    "hash-max-template-entries" = "0", Count(0, I64), AtRunTime, Outside,
        "the most fields of such a hash" since Redis810 -;
    "hash-rdb-load-min-template-entries" = "0", Count(0, I64), AtRunTime, Outside,
        "the fewest fields of a hash that gets shared field names during a load" since Redis810 -;
    "hash-rdb-load-max-template-entries" = "0", Count(0, I64), AtRunTime, Outside,
        "the most fields of a hash that gets shared field names during a load" since Redis810 -;
    "hash-rdb-load-template-disassembly-threshold" = "0", Count(0, I64), AtRunTime, Outside,
        "how many hashes must share field names for them to stay shared after a load" since Redis810 -;
    "bitmap-default-roaring" = "no", YesNo, AtRunTime, DataPath,
        "new bitmaps are compressed" since Redis812 -;
    "stream-stats" = "no", YesNo, AtRunTime, Outside,
        "INFO shows statistics of streams" since Redis812 -;
    "off-cpu-tracking" = "yes", YesNo, AtRunTime, Outside,
        "measure how long the main thread waits for a processor" since Redis812 -;
    "config-rewrite-source-aware" = "no", YesNo, AtStart, Outside,
        "CONFIG REWRITE considers which file each setting came from" since Redis812 - (hidden);
    "io-threads-client-types" = "all", Text, AtStart, Outside,
        "the kinds of clients that I/O threads serve" since Redis812 -;

    "rdb-version-check" = "strict", Choice["strict", "relaxed"], AtRunTime, DataPath,
        "whether the node tries to load snapshots of unknown versions" since - Valkey81;
    "aof-load-corrupt-tail-max-size" = "0", Count(0, I64), AtRunTime, DataPath,
        "how many damaged bytes at the end of the append-only file are dropped at the start" since Redis86 -;
    "import-mode" = "no", YesNo, AtRunTime, Live,
        "a master neither expires nor evicts keys while a tool fills it (DV-131)" since - Valkey81;
    "lazyexpire-nested-arbitrary-keys" = "yes", YesNo, AtRunTime, DataPath,
        "SCAN and RANDOMKEY delete expired keys inside transactions too" since Redis86 - (hidden);
    "extended-redis-compatibility" = "no", YesNo, AtRunTime, DataPath,
        "Valkey calls itself Redis in replies" since - Valkey80;
    "lua-enable-deprecated-api" or "lua-enable-insecure-api" = "no", YesNo, AtStart, DataPath,
        "scripts may use getfenv, setfenv and newproxy; added by security updates" since Redis70 Valkey81 (hidden);
    "locale-collate" = "", Text, AtRunTime, DataPath,
        "the locale in which SORT and scripts compare strings" since Redis72 Valkey80;
    "hash-seed" = "", Text by hash_seed, AtStart, DataPath,
        "a fixed seed for hash tables, which gives nodes the same order in SCAN" since - Valkey91;
    "array-slice-size" = "4096", Count(256, 65536) by power_of_two, AtRunTime, DataPath,
        "how many elements a slice of an array has" since Redis88 -;
    "array-sparse-kmax" = "10", Count(0, 256), AtRunTime, DataPath,
        "a slice of an array with more elements becomes dense" since Redis88 -;
    "array-sparse-kmin" = "5", Count(0, 256), AtRunTime, DataPath,
        "a slice of an array with fewer elements becomes sparse" since Redis88 -;
    "vset-force-single-threaded-execution" = "no", YesNo, AtRunTime, Outside,
        "commands on vector sets run in the main thread" since Redis86 -;

    "slowlog-entry-max-argc" = "32", Count(2, I32), AtRunTime, DataPath,
        "how many arguments of a command the slow log keeps" since Redis88 -;
    "slowlog-entry-max-string-len" = "128", Count(1, I64), AtRunTime, DataPath,
        "how many bytes of an argument the slow log keeps" since Redis88 -;
    "key-memory-histograms" = "no", YesNo, AtRunTime, DataPath,
        "INFO shows how the memory of keys is distributed" since Redis86 -;
    "hide-user-data-from-log" = "no", YesNo, AtRunTime, Outside,
        "keep keys and values out of the log" since Redis74 Valkey80;
    "log-format" = "legacy", Choice["legacy", "logfmt", "json"], AtRunTime, Outside,
        "the format of log lines" since - Valkey81;
    "log-timestamp-format" = "legacy", Choice["legacy", "iso8601", "milliseconds"], AtRunTime, Outside,
        "the format of times in the log" since - Valkey81;
    "debug-context" = "", Text, AtRunTime, Outside,
        "for tests: a text for the crash report" since - Valkey80 (hidden);
    "enable-debug-assert" = "no", YesNo, AtStart, Outside,
        "for tests: run the expensive assertions" since - Valkey80 (hidden);

    "active-defrag-cycle-us" = "500", Count(0, 100000), AtRunTime, Outside,
        "the microseconds of one step of defragmentation" since - Valkey81;
    "events-per-io-thread" = "2", Count(0, I32), AtRunTime, Outside,
        "how many pending events activate one more I/O thread" since - Valkey80;
    "io-threads-always-active" = "no", YesNo, AtRunTime, Outside,
        "for tests: the I/O threads never rest" since - Valkey91 (hidden);
    "prefetch-batch-max-size" = "16", Count(0, 128), AtRunTime, Outside,
        "how many keys are fetched into the processor's cache together" since Redis86 Valkey80;
    "lookahead" = "16", Count(1, I32), AtRunTime, Outside,
        "how many commands of a pipeline are parsed in advance" since Redis86 -;
    "min-io-threads-avoid-copy-reply" = "7", Count(0, I32), AtRunTime, Outside,
        "the number of I/O threads from which replies are sent without a copy" since - Valkey90 (hidden);
    "min-string-size-avoid-copy-reply" = "16384", Count(0, I32), AtRunTime, Outside,
        "the size from which a string is sent without a copy" since - Valkey90 (hidden);
    "min-string-size-avoid-copy-reply-threaded" = "65536", Count(0, I32), AtRunTime, Outside,
        "the size from which an I/O thread sends a string without a copy" since - Valkey90 (hidden);

    "max-new-connections-per-cycle" = "10", Count(1, 1000), AtRunTime, Outside,
        "how many connections one turn of the event loop accepts" since Redis74 Valkey80;
    "max-new-tls-connections-per-cycle" = "1", Count(1, 1000), AtRunTime, Outside,
        "how many TLS connections one turn of the event loop accepts" since Redis74 Valkey80;
    "tls-auth-clients-user" = "off", Choice["CN", "URI", "off"], AtRunTime, Outside,
        "the field of a client's certificate that names its user" since Redis86 Valkey90;
    "tls-auto-reload-interval" = "0", Seconds(0, I32), AtRunTime, Outside,
        "how often certificates are read again; 0 means never" since - Valkey91;
    "tls-expected-peer-name" = "", Text, AtRunTime, Outside,
        "the name that the certificate of another node must have" since Redis810 -;
    "tls-groups" = "", Text, AtRunTime, Outside,
        "the groups that TLS may use for its key exchange" since Redis812 Valkey92;
    "tls-alt-cert-file" = "", Text, AtRunTime, Outside,
        "a second certificate, for clients that cannot use the first" since - Valkey92;
    "tls-alt-key-file" = "", Text, AtRunTime, Outside,
        "the private key of the second certificate" since - Valkey92;
    "tls-alt-key-file-pass" = "", Text, AtRunTime, Outside,
        "the password of that key" since - Valkey92;
    "unixsocketgroup" = "", Text, AtStart, Outside,
        "the group that owns the Unix socket" since - Valkey80;
    "mptcp" = "no", YesNo, AtStart, Outside,
        "listen with multipath TCP" since - Valkey90;
    "repl-mptcp" = "no", YesNo, AtStart, Outside,
        "a replica connects with multipath TCP" since - Valkey90;
    "rdma-port" = "0", Count(0, 65535), AtRunTime, Outside,
        "the port for RDMA clients; 0 means none" since - Valkey81;
    "rdma-bind" = "", Text, AtRunTime, Outside,
        "the interfaces for RDMA clients" since - Valkey81;
    "rdma-rx-size" = "1048576", Count(65536, 16777216), AtStart, Outside,
        "the bytes of the receive buffer of an RDMA connection" since - Valkey81;
    "rdma-completion-vector" = "-1", Count(-1, 1024), AtStart, Outside,
        "the interrupt vector of RDMA connections; -1 means any" since - Valkey81;
}

/// Any of the counters; `yes` stands for all.
fn slot_counters(directive: &Directive, text: &str) -> Result<String, Reason> {
    if directive.unit == Unit::YesNo {
        return by_unit(directive, text);
    }
    let words = text.split(' ').map(|word| by_unit(directive, word)).collect::<Result<Vec<_>, _>>()?;
    let is_on = |counter: &&str| words.iter().any(|word| word == counter || word == "yes");
    let counters: Vec<&str> = ["cpu", "net", "mem"].into_iter().filter(is_on).collect();
    Ok(match counters.len() {
        0 => "no".to_owned(),
        3 => "yes".to_owned(),
        _ => counters.join(" "),
    })
}

fn memory_or_unlimited(_: &Directive, text: &str) -> Result<String, Reason> {
    let bytes = memory(text).map(u64::cast_signed).or_else(|refusal| integer(text).map_err(|_| refusal))?;
    if bytes < -1 { Err(Reason::OutOfRange(-1, I64.into())) } else { Ok(bytes.to_string()) }
}

fn hash_seed(_: &Directive, text: &str) -> Result<String, Reason> {
    let refusal = Reason::Invalid("hash-seed must be less than or equal to 256 characters");
    if text.len() <= 256 { Ok(text.to_owned()) } else { Err(refusal) }
}

fn power_of_two(directive: &Directive, text: &str) -> Result<String, Reason> {
    let number = by_unit(directive, text)?;
    let refusal = Reason::Invalid("array-slice-size must be a power of two");
    if number.parse().is_ok_and(u32::is_power_of_two) { Ok(number) } else { Err(refusal) }
}
