//! The directives that are only checked and stored: CONFIG GET shows them, and no node reads them (rule CF-42).
//!
//! They have no field in [`Settings`], which stays small and cheap to build. A row reads: name, alias if any = default as
//! CONFIG GET prints it, unit with range or words, `by` a check of its own, when it can be changed, effect, meaning;
//! `since` and `(hidden)` as in `table`. The directives that 7.0 lacks are in `later`.

mod later;

use std::collections::BTreeMap;

use super::directive::{Changeable, Directive, DirectiveEffect, Unit};
use super::shutdown::ShutdownOptions;
use super::table::{is_hidden, optional};
use super::value::{SettingValue, integer, memory};
use super::{Reason, Settings};
use crate::version::release::releases;

pub(super) use later::LATER;

const I32: i32 = i32::MAX;
const I64: i64 = i64::MAX;

/// The values of stored directives that differ from their defaults, as CONFIG GET prints them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredValues(BTreeMap<&'static str, String>);

/// Returns a value as CONFIG GET prints it.
type Check = fn(&Directive, &str) -> Result<String, Reason>;

fn store(
    settings: &mut Settings,
    directive: &Directive,
    usual_default: &str,
    text: &str,
    check: Option<Check>,
) -> Result<(), Reason> {
    let value = check.unwrap_or(by_unit)(directive, text)?;
    if directive.name == "cluster-slot-stats-enabled" {
        settings.cluster_slot_stats_enabled = value != "no";
    }
    if value == usual_default {
        settings.stored.0.remove(directive.name);
    } else {
        settings.stored.0.insert(directive.name, value);
    }
    Ok(())
}

macro_rules! stored {
    ($table:ident: $($name:literal $(or $alias:literal)? = $default:literal,
        $unit:ident $(($min:literal, $max:expr))? $([$($word:literal),*])? $(by $check:ident)?,
        $change:ident, $effect:ident, $meaning:literal $(since $redis:tt $valkey:tt)? $(($hidden:ident))?;)*) => {
        pub(in crate::settings) static $table: &[Directive] = &[$(Directive {
            name: $name,
            alias: optional!($($alias)?),
            unit: Unit::$unit,
            range: optional!($(($min as i128, $max as i128))?),
            choices: &[$($($word),*)?],
            default: $default,
            change: Changeable::$change,
            effect: DirectiveEffect::$effect,
            meaning: $meaning,
            releases: releases!($($redis $valkey)?),
            is_hidden: is_hidden!($($hidden)?),
            check: None,
            parse: |settings, directive, text| store(settings, directive, $default, text, optional!($($check)?)),
            print: |settings| settings.stored.0.get($name).map_or($default, String::as_str).to_owned(),
        }),*];
    };
}

use stored;

stored! {
    STORED:
    "activedefrag" = "no", YesNo, AtRunTime, Outside,
        "defragment memory in the background";
    "active-defrag-cycle-min" = "1", Count(1, 99), AtRunTime, Outside,
        "the least percentage of processor time for defragmentation";
    "active-defrag-cycle-max" = "25", Count(1, 99), AtRunTime, Outside,
        "the greatest percentage of processor time for defragmentation";
    "active-defrag-ignore-bytes" = "104857600", Bytes(1, I64), AtRunTime, Outside,
        "the waste of memory below which nothing is defragmented";
    "active-defrag-max-scan-fields" = "1000", Count(1, I64), AtRunTime, Outside,
        "the size from which a collection is defragmented in steps";
    "active-defrag-threshold-lower" = "10", Count(0, 1000), AtRunTime, Outside,
        "the percentage of waste at which defragmentation starts";
    "active-defrag-threshold-upper" = "100", Count(0, 1000), AtRunTime, Outside,
        "the percentage of waste at which defragmentation works hardest";
    "active-expire-effort" = "1", Count(1, 10), AtRunTime, Outside,
        "how hard the timer looks for expired keys; here it finds all";
    "activerehashing" = "yes", YesNo, AtRunTime, Outside,
        "resize hash tables in the background";
    "jemalloc-bg-thread" = "yes", YesNo, AtRunTime, Outside,
        "the allocator returns memory in its own thread";
    "disable-thp" = "yes", YesNo, AtStart, Outside,
        "switch transparent huge pages off for the process";
    "lazyfree-lazy-user-del" = "no", YesNo, AtRunTime, Outside,
        "DEL frees memory in the background";
    "list-compress-depth" = "0", Count(0, I32), AtRunTime, Outside,
        "how many nodes at each end of a list stay uncompressed; 0 means all";
    "sanitize-dump-payload" = "no", Choice["no", "yes", "clients"], AtRunTime, Outside,
        "check the inside of loaded values; a simulated node always does";
    "oom-score-adj" = "no", Choice["no", "yes", "relative", "absolute"] by oom_mode, AtRunTime, Outside,
        "whether the process tells the kernel how readily to kill it";
    "oom-score-adj-values" = "0 200 800", Text by oom_scores, AtRunTime, Outside,
        "those scores for a master, a replica and a child";

    "maxmemory-clients" = "0", Text by memory_or_percent, AtRunTime, DataPath,
        "the memory of all clients, in bytes or percent of maxmemory, above which some are closed";
    "propagation-error-behavior" = "ignore", Choice["ignore", "panic", "panic-on-replicas"], AtRunTime, DataPath,
        "what a node does when a replicated or logged command fails";
    "replicaof" or "slaveof" = "", Text by no_master, AtStart, Outside,
        "the master of a server outside a cluster; a cluster node refuses it";
    "aof-disable-auto-gc" = "no", YesNo, AtRunTime, DataPath,
        "for tests: keep the old files after a rewrite";
    "aof-rewrite-incremental-fsync" = "yes", YesNo, AtRunTime, Outside,
        "sync a rewritten append-only file in portions";
    "rdb-save-incremental-fsync" = "yes", YesNo, AtRunTime, Outside,
        "sync a snapshot in portions";
    "shutdown-on-sigint" = "default", Choice["default", "save", "nosave", "now", "force", "safe", "failover"] by shutdown, AtRunTime, Outside,
        "how SIGINT ends the process; a simulation sends only SIGTERM";

    "always-show-logo" = "no", YesNo, AtStart, Outside,
        "print the logo into a log file too";
    "crash-log-enabled" = "yes", YesNo, AtRunTime, Outside,
        "log a report after a crash";
    "crash-memcheck-enabled" = "yes", YesNo, AtRunTime, Outside,
        "test the memory after a crash";
    "use-exit-on-panic" = "no", YesNo, AtRunTime, Outside,
        "for tests: exit instead of aborting" (hidden);
    "watchdog-period" = "0", Milliseconds(0, I32), AtRunTime, Outside,
        "log a stack trace when the event loop stalls this long; 0 means never" (hidden);
    "ignore-warnings" = "", Text, AtRunTime, Outside,
        "the checks at the start whose failure is tolerated";
    "set-proc-title" = "yes", YesNo, AtStart, Outside,
        "change the title of the process";
    "proc-title-template" = "{title} {listen-addr} {server-mode}", Text by title_template, AtRunTime, Outside,
        "that title";
    "supervised" = "no", Choice["upstart", "systemd", "auto", "no"], AtStart, Outside,
        "the service manager that is told when the server is ready";
    "syslog-enabled" = "no", YesNo, AtStart, Outside,
        "log to syslog too";
    "syslog-facility" = "local0", Choice["user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"], AtStart, Outside,
        "the facility in syslog";
    "syslog-ident" = "redis", Text, AtStart, Outside,
        "the name in syslog";
    "server_cpulist" or "server-cpulist" = "", Text, AtStart, Outside,
        "the processors for the main and I/O threads";
    "bio_cpulist" or "bio-cpulist" = "", Text, AtStart, Outside,
        "the processors for the background threads";
    "aof_rewrite_cpulist" or "aof-rewrite-cpulist" = "", Text, AtStart, Outside,
        "the processors for the child that rewrites the append-only file";
    "bgsave_cpulist" or "bgsave-cpulist" = "", Text, AtStart, Outside,
        "the processors for the child that saves a snapshot";
    "io-threads-do-reads" = "no", YesNo, AtStart, Outside,
        "the I/O threads also read";

    "bind-source-addr" = "", Text, AtRunTime, Outside,
        "the local address of outgoing connections";
    "socket-mark-id" = "0", Count(0, u32::MAX), AtStart, Outside,
        "the firewall mark of the listening socket";
    "unixsocket" = "", Text, AtStart, Outside,
        "the path of a Unix socket to listen on";
    "unixsocketperm" = "0", Text by permissions, AtStart, Outside,
        "the permissions of that socket, in octal";
    "tls-auth-clients" = "yes", Choice["no", "yes", "optional"], AtRunTime, Outside,
        "whether clients need a certificate";
    "tls-ca-cert-dir" = "", Text, AtRunTime, Outside,
        "the directory of trusted certificates";
    "tls-ca-cert-file" = "", Text, AtRunTime, Outside,
        "the file of trusted certificates";
    "tls-cert-file" = "", Text, AtRunTime, Outside,
        "the certificate of the server";
    "tls-key-file" = "", Text, AtRunTime, Outside,
        "the private key of the server";
    "tls-key-file-pass" = "", Text, AtRunTime, Outside,
        "the passphrase of that key";
    "tls-client-cert-file" = "", Text, AtRunTime, Outside,
        "the certificate for outgoing connections";
    "tls-client-key-file" = "", Text, AtRunTime, Outside,
        "the private key for outgoing connections";
    "tls-client-key-file-pass" = "", Text, AtRunTime, Outside,
        "the passphrase of that key";
    "tls-dh-params-file" = "", Text, AtRunTime, Outside,
        "the file of Diffie-Hellman parameters";
    "tls-ciphers" = "", Text, AtRunTime, Outside,
        "the ciphers up to TLS 1.2";
    "tls-ciphersuites" = "", Text, AtRunTime, Outside,
        "the ciphers of TLS 1.3";
    "tls-protocols" = "", Text, AtRunTime, Outside,
        "the allowed versions of TLS";
    "tls-prefer-server-ciphers" = "no", YesNo, AtRunTime, Outside,
        "the server's order of ciphers counts";
    "tls-session-caching" = "yes", YesNo, AtRunTime, Outside,
        "TLS sessions can be resumed";
    "tls-session-cache-size" = "20480", Count(0, I32), AtRunTime, Outside,
        "how many TLS sessions are kept";
    "tls-session-cache-timeout" = "300", Seconds(0, I32), AtRunTime, Outside,
        "how long a TLS session is kept";
}

fn by_unit(directive: &Directive, text: &str) -> Result<String, Reason> {
    match directive.unit {
        Unit::YesNo => bool::parse(directive, text).map(|value| value.print()),
        Unit::Choice => {
            let word = directive.choices.iter().find(|word| word.eq_ignore_ascii_case(text));
            word.map(|word| (*word).to_owned()).ok_or(Reason::NotAChoice(directive.choices))
        }
        _ if directive.range.is_some() => i64::parse(directive, text).map(|value| value.print()),
        _ => Ok(text.to_owned()),
    }
}

fn shutdown(directive: &Directive, text: &str) -> Result<String, Reason> {
    ShutdownOptions::parse(directive, text).map(|options| options.print())
}

fn no_master(_: &Directive, text: &str) -> Result<String, Reason> {
    let refusal = Reason::Invalid("replicaof directive not allowed in cluster mode");
    if text.is_empty() { Ok(String::new()) } else { Err(refusal) }
}

/// `relative` is another word for `yes`.
fn oom_mode(directive: &Directive, text: &str) -> Result<String, Reason> {
    by_unit(directive, text).map(|word| word.replace("relative", "yes"))
}

fn oom_scores(_: &Directive, text: &str) -> Result<String, Reason> {
    let words: Vec<&str> = text.split(' ').collect();
    if words.len() != 3 {
        return Err(Reason::Invalid("wrong number of arguments"));
    }
    let score = |word: &&str| word.parse::<i32>().ok().filter(|score| (-2000..=2000).contains(score));
    let scores: Option<Vec<String>> = words.iter().map(|word| Some(score(word)?.to_string())).collect();
    let refusal = Reason::Invalid("Invalid oom-score-adj-values, elements must be between -2000 and 2000.");
    scores.map(|scores| scores.join(" ")).ok_or(refusal)
}

fn memory_or_percent(_: &Directive, text: &str) -> Result<String, Reason> {
    let refusal = Reason::Invalid("argument must be a memory or percent value");
    // Redis keeps a percentage as a negative number, so 2^63 bytes and more count as one.
    let number = match text.strip_suffix('%') {
        Some(percent) => -integer(percent).ok().filter(|percent| *percent >= 0).ok_or(refusal)?,
        None => memory(text).map_err(|_| refusal)?.cast_signed(),
    };
    match number {
        0.. => Ok(number.to_string()),
        -100..0 => Ok(format!("{}%", -number)),
        _ => Err(Reason::Invalid("percentage argument must be less or equal to 100")),
    }
}

fn permissions(_: &Directive, text: &str) -> Result<String, Reason> {
    match i64::from_str_radix(if text.is_empty() { "0" } else { text }, 8) {
        Ok(bits @ 0..=0o777) => Ok(format!("{bits:o}")),
        Ok(_) => Err(Reason::OutOfRange(0, 777)),
        Err(_) => Err(Reason::Invalid("argument couldn't be parsed as an octal number")),
    }
}

/// Text with known variables in braces; `{{` is a brace.
fn title_template(_: &Directive, text: &str) -> Result<String, Reason> {
    const VARIABLES: [&str; 7] =
        ["title", "listen-addr", "server-mode", "config-file", "port", "tls-port", "unixsocket"];
    let is_variable = |rest: &str| rest.split_once('}').is_some_and(|(name, _)| VARIABLES.contains(&name));
    let is_valid = !text.trim().is_empty() && text.replace("{{", "").split('{').skip(1).all(is_variable);
    let refusal = Reason::Invalid("template format is invalid or contains unknown variables");
    if is_valid { Ok(text.to_owned()) } else { Err(refusal) }
}
