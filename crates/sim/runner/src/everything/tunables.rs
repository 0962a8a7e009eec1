//! The settings of cluster, replication and persistence that a plan varies: at the start, and by CONFIG SET.

use rcsim_protocol::Settings;
use rcsim_protocol::settings::{Changeable, Releases};

use super::dice::Dice;
use super::setup::Setup;

/// A setting and the values that are worth trying.
type Tunable = (&'static str, &'static [&'static str]);

pub(super) const DUAL_CHANNEL: &str = "dual-channel-replication-enabled";

const EITHER: &[&str] = &["yes", "no"];

/// Settings that change how a server does its work, but neither the result nor the time that it takes.
const NEUTRAL: &[Tunable] = &[
    ("aof-timestamp-enabled", &["yes"]),
    // The manifest has to quote these names.
    ("appendfilename", &["append only.aof", "'append' only'.aof"]),
    ("cluster-slot-stats-enabled", &["yes"]),
    ("enable-debug-assert", &["yes"]),
    ("lazyfree-lazy-expire", EITHER),
    ("lazyfree-lazy-server-del", EITHER),
    ("lazyfree-lazy-user-del", EITHER),
    ("lazyfree-lazy-user-flush", EITHER),
    ("rdbchecksum", &["no"]),
    ("rdbcompression", EITHER),
    ("repl-disable-tcp-nodelay", &["yes"]),
    ("replica-lazy-flush", EITHER),
    ("sanitize-dump-payload", &["yes"]),
];

/// Settings that choose among the ways to sync, to save and to gossip. A cluster must recover with any of them.
const METHODS: &[Tunable] = &[
    ("aof-use-rdb-preamble", EITHER),
    ("auto-aof-rewrite-min-size", &["512", "65536"]),
    ("cluster-allow-pubsubshard-when-down", &["no"]),
    ("cluster-allow-replica-migration", EITHER),
    ("cluster-announce-bus-port", &["16379"]),
    ("cluster-announce-hostname", &["db.example", "other.example"]),
    ("cluster-announce-human-nodename", &["some-node"]),
    ("cluster-announce-port", &["6379"]),
    ("cluster-announce-tls-port", &["6380"]),
    ("cluster-link-sendbuf-limit", &["16384"]),
    (DUAL_CHANNEL, &["yes", "yes", "yes", "no"]),
    ("rdb-del-sync-files", &["yes"]),
    ("repl-backlog-size", &["16384", "16384", "1048576"]),
    ("repl-backlog-ttl", &["1"]),
    ("repl-diskless-load", &["swapdb", "swapdb", "on-empty-db", "flush-before-load", "disabled"]),
    ("repl-diskless-sync", &["yes", "yes", "no"]),
    ("repl-diskless-sync-delay", &["0", "0", "1"]),
    ("repl-diskless-sync-max-replicas", &["1", "2"]),
    ("repl-rdb-channel", EITHER),
    ("replica-announce-port", &["6379"]),
    ("save", &["", "2 1"]),
];

/// Settings that may keep a cluster from recovering, or make its nodes differ, until they are set back.
const PASSING: &[Tunable] = &[
    ("appendfsync", &["always", "everysec"]),
    ("client-output-buffer-limit", &["slave 32768 0 0", "slave 0 16384 1"]),
    ("cluster-announce-client-ipv6", &["2001:db8::1"]),
    ("cluster-migration-barrier", &["0", "1"]),
    ("cluster-preferred-endpoint-type", &["hostname", "unknown-endpoint"]),
    ("cluster-replica-no-failover", &["yes"]),
    ("cluster-require-full-coverage", EITHER),
    ("masterauth", &["wrong"]),
    ("min-replicas-to-write", &["1", "2"]),
    ("repl-timeout", &["2"]),
    ("replica-announce-ip", &["replica.example"]),
    ("replica-serve-stale-data", &["no"]),
];

/// Harmless values that are hard to write to a redis.conf: empty ones, lists, flags, units, quotes and large numbers.
const AWKWARD: &[Tunable] = &[
    ("client-output-buffer-limit", &["pubsub 0 0 0", "pubsub 5368709121 1025 7"]),
    ("latency-tracking-info-percentiles", &["", "0.001 100"]),
    ("maxmemory-clients", &["10%", "5368709121"]),
    ("notify-keyspace-events", &["Kg$", "AKEmn"]),
    ("proc-title-template", &["{title} 'a #b"]),
    ("save", &["", "900 1 800 2"]),
    ("shutdown-on-sigterm", &["nosave now", "save force"]),
    ("slowlog-log-slower-than", &["-1", "9223372036854775807"]),
    ("stream-node-max-bytes", &["3gb", "0"]),
];

/// Replicas log in as a user of their own, so that clients and operators need no password.
const LOGIN: [(&str, &str); 3] =
    [("user", "replicator on >secret +@all ~* &*"), ("masteruser", "replicator"), ("masterauth", "secret")];

/// Further settings for the start; they replace earlier ones. Drills need the usual methods, to know their timing.
pub(super) fn draw_initial(
    setup: &Setup,
    dice: &mut Dice<'_>,
    varies_methods: bool,
) -> Vec<(&'static str, &'static str)> {
    let mut settings = Vec::new();
    for (tunables, rarity) in [(NEUTRAL, 4), (if varies_methods { METHODS } else { &[] }, 2)] {
        for (name, values) in tunables {
            if dice.one_in(rarity) {
                settings.push((*name, dice.pick(values)));
            }
        }
    }
    // A second channel is a replication protocol of its own, and is only used for diskless syncs.
    if varies_methods && dice.one_in(4) {
        settings.extend([(DUAL_CHANNEL, "yes"), ("repl-diskless-sync", "yes")]);
    }
    // Work that is meant for some runs of the cron then falls into every run. Shifts are timed for the usual rate.
    if varies_methods && !setup.theme.is_shift && setup.timeout_ms >= 2000 && dice.one_in(6) {
        settings.push(("hz", "1"));
    }
    if dice.one_in(4) && LOGIN.iter().all(|(name, _)| !setup.is_given(name)) {
        settings.extend(LOGIN);
    }
    settings.retain(|(name, value)| is_usable(setup, name, value));
    settings
}

/// A setting and a value for CONFIG SET; `None` if the servers do not have the one that was drawn.
pub(super) fn draw_change(setup: &Setup, dice: &mut Dice<'_>) -> Option<(&'static str, &'static str)> {
    let tunables = dice.pick(&[METHODS, METHODS, PASSING, PASSING, NEUTRAL]);
    let (name, values) = dice.pick(tunables);
    let value = dice.pick(values);
    // Only a plan that starts with two channels avoids slow loading.
    let is_changeable = Settings::directive(name).is_some_and(|it| it.change == Changeable::AtRunTime)
        && (name != DUAL_CHANNEL
            || setup.setting(name) == Some("yes")
            || !setup.steering.avoids("closed-channel"));
    (is_changeable && is_usable(setup, name, value)).then_some((name, value))
}

/// Settings for CONFIG SET that must survive CONFIG REWRITE and a restart.
pub(super) fn draw_awkward(setup: &Setup, dice: &mut Dice<'_>) -> Vec<(&'static str, &'static str)> {
    let mut settings = Vec::from_iter(AWKWARD.iter().map(|(name, values)| (*name, dice.pick(values))));
    settings.retain(|(name, value)| !dice.one_in(4) && is_usable(setup, name, value));
    settings
}

/// The value that a setting has at the start.
pub(super) fn initial_value(setup: &Setup, name: &str) -> String {
    let default = || Settings::of(setup.version).get(name).expect("tunables are known settings");
    setup.setting(name).map_or_else(default, str::to_owned)
}

/// Whether all nodes take this value, and the user has left the setting to the plan.
fn is_usable(setup: &Setup, name: &str, value: &str) -> bool {
    let takes = |releases| Settings::of(setup.version).set_in(releases, name, value).is_ok();
    let mut releases = setup.versions.iter().chain([&setup.version]).map(|version| Releases::of(*version));
    !setup.is_given(name) && releases.all(takes) && takes(Releases::only(setup.release()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Valkey 8.1.1 does not escape them in its manifest and its redis.conf, and then cannot start (valkey-io/valkey#2036).
    #[test]
    fn no_value_has_a_double_quote_or_a_backslash() {
        for (name, values) in [NEUTRAL, METHODS, PASSING, AWKWARD].concat() {
            assert!(!values.concat().contains(['"', '\\']), "{name}");
        }
    }

    /// A misspelt name or value would silently never be drawn. Plans must also have values as a file's reader stores them.
    #[test]
    fn every_value_exists_and_is_written_as_config_get_prints_it() {
        let rows = [NEUTRAL, METHODS].concat();
        for (name, value) in
            rows.iter().flat_map(|(name, values)| values.iter().map(|value| (*name, *value))).chain(LOGIN)
        {
            let mut settings = Settings::default();
            assert_eq!(settings.set(name, value), Ok(()));
            assert_eq!(settings.get(name).as_deref(), Some(value), "{name}");
        }
        for (name, values) in PASSING.iter().chain(AWKWARD) {
            values.iter().for_each(|value| assert_eq!(Settings::default().set(name, value), Ok(())));
        }
    }
}
