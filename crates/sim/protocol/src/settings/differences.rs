//! The differences of a directive between releases (rules CF-43, DV-76).
//!
//! The row of a directive has the default of its first release, and the widest range and all the words that any release
//! takes. The table here narrows that for single releases.

use std::net::{Ipv4Addr, Ipv6Addr};

use super::directive::{Changeable, Directive, TextCheck, Unit};
use super::{Reason, event_classes};
use crate::version::release::{Release, Releases, releases};

use Difference::{Change, Check, Hidden, NewDefault, NoAlias, Obsolete, Range, Words, YesOrNo};

/// The ways in which a release departs from the row of a directive.
#[derive(Clone, Copy)]
enum Difference {
    NewDefault(&'static str),
    Range(i128, i128),
    Words(&'static [&'static str]),
    YesOrNo,
    Change(Changeable),
    Hidden,
    NoAlias,
    /// A further condition for values.
    Check(TextCheck),
    /// The directive was removed: redis.conf may still have it with any value, and CONFIG does not know it.
    Obsolete,
}

const ALL: Releases = Releases::ALL;
const REDIS: Releases = Releases::REDIS;
const VALKEY: Releases = Releases::VALKEY;
const BEFORE_REDIS_74: Releases = Releases::between(Release::Redis70, Release::Redis72);
const BEFORE_SAFE_SHUTDOWN: Releases = ALL.without(releases!(Valkey90));

const SHUTDOWN_WORDS: &[&str] = &["default", "save", "nosave", "now", "force"];
const POLICIES: &[&str] = &[
    "volatile-lru",
    "volatile-lfu",
    "volatile-random",
    "volatile-ttl",
    "allkeys-lru",
    "allkeys-lfu",
    "allkeys-random",
    "noeviction",
];

const fn only(release: Release) -> Releases {
    Releases::only(release)
}

/// The directive, the releases, and the difference. Of two rows of one kind the later one counts.
const DIFFERENCES: &[(&str, Releases, Difference)] = &[
    ("repl-backlog-size", VALKEY, NewDefault("10mb")),
    ("lazyfree-lazy-eviction", VALKEY, NewDefault("yes")),
    ("lazyfree-lazy-expire", VALKEY, NewDefault("yes")),
    ("lazyfree-lazy-server-del", VALKEY, NewDefault("yes")),
    ("lazyfree-lazy-user-del", VALKEY, NewDefault("yes")),
    ("lazyfree-lazy-user-flush", VALKEY, NewDefault("yes")),
    ("replica-lazy-flush", VALKEY, NewDefault("yes")),
    ("syslog-ident", VALKEY, NewDefault("valkey")),
    ("hide-user-data-from-log", VALKEY, NewDefault("yes")),
    ("io-threads-do-reads", only(Release::Valkey80), NewDefault("yes")),
    ("loading-process-events-interval-bytes", releases!(Redis80), NewDefault("524288")),
    (super::BUS_PROTECTION, releases!(Redis812), NewDefault("yes")),
    ("repl-compression", REDIS, NewDefault("0")),
    ("repl-compression", REDIS, Change(Changeable::AtStart)),
    ("sanitize-dump-payload", releases!(Valkey92), Obsolete),
    ("cluster-replica-no-failover", ALL.without(releases!(Valkey92)), YesOrNo),
    ("dynamic-hz", releases!(Valkey81), Obsolete),
    ("io-threads-do-reads", releases!(Redis80 Valkey81), Obsolete),
    ("events-per-io-thread", releases!(Valkey91), Obsolete),
    ("masterauth", REDIS, NoAlias),
    ("masteruser", REDIS, NoAlias),
    ("lua-enable-deprecated-api", REDIS, NoAlias),
    ("slowlog-log-slower-than", ALL.without(releases!(Valkey81)), NoAlias),
    ("slowlog-max-len", ALL.without(releases!(Valkey81)), NoAlias),
    ("server_cpulist", BEFORE_REDIS_74, NoAlias),
    ("bio_cpulist", BEFORE_REDIS_74, NoAlias),
    ("aof_rewrite_cpulist", BEFORE_REDIS_74, NoAlias),
    ("bgsave_cpulist", BEFORE_REDIS_74, NoAlias),
    ("aof-disable-auto-gc", releases!(Redis72 Valkey80), Hidden),
    ("events-per-io-thread", releases!(Valkey81), Hidden),
    ("prefetch-batch-max-size", REDIS, Hidden),
    ("io-threads", releases!(Valkey90), Change(Changeable::AtRunTime)),
    ("lua-enable-deprecated-api", VALKEY, Change(Changeable::Protected)),
    ("io-threads", ALL.without(releases!(Valkey81)), Range(1, 128)),
    ("maxmemory-samples", releases!(Redis74 Valkey80), Range(1, 64)),
    ("cluster-slot-stats-enabled", VALKEY, YesOrNo),
    ("loglevel", only(Release::Redis70), Words(&["debug", "verbose", "notice", "warning"])),
    ("log-format", ALL.without(releases!(Valkey91)), Words(&["legacy", "logfmt"])),
    ("tls-auth-clients-user", ALL.without(releases!(Valkey91)), Words(&["CN", "off"])),
    ("maxmemory-policy", ALL.without(releases!(Redis86)), Words(POLICIES)),
    ("repl-diskless-load", ALL, Words(&["disabled", "on-empty-db", "swapdb"])),
    ("repl-diskless-load", releases!(Redis86), Words(&["disabled", "on-empty-db", "swapdb", "flushdb"])),
    (
        "repl-diskless-load",
        releases!(Valkey81),
        Words(&["disabled", "on-empty-db", "swapdb", "flush-before-load"]),
    ),
    ("shutdown-on-sigint", BEFORE_SAFE_SHUTDOWN, Words(SHUTDOWN_WORDS)),
    ("shutdown-on-sigterm", BEFORE_SAFE_SHUTDOWN, Words(SHUTDOWN_WORDS)),
    ("notify-keyspace-events", ALL, Check(|text| event_classes::check(text, ""))),
    ("notify-keyspace-events", releases!(Redis86), Check(|text| event_classes::check(text, "oc"))),
    ("notify-keyspace-events", releases!(Redis88), Check(event_classes::check_all)),
    ("bind", ALL, Check(addresses)),
    ("rdma-bind", ALL, Check(addresses)),
    ("dbfilename", REDIS, Check(snapshot_name)),
    (
        "cluster-config-file",
        VALKEY,
        Check(|text| require(!text.is_empty(), "cluster-config-file can't be empty")),
    ),
    ("cluster-announce-ip", releases!(Redis88), Check(address_or_hostname)),
    ("cluster-announce-ip", releases!(Valkey92), Check(savable_address)),
    ("cluster-announce-client-ipv4", ALL, Check(ipv4)),
    ("cluster-announce-client-ipv6", ALL, Check(ipv6)),
    ("cluster-announce-human-nodename", VALKEY, Check(|text| node_name(text, ""))),
    ("cluster-announce-human-nodename", REDIS, Check(|text| node_name(text, ":"))),
    ("cluster-announce-human-nodename", releases!(Redis88), Check(strict_node_name)),
    ("cluster-announce-human-nodename", releases!(Valkey92), Check(savable_node_name)),
    ("maxmemory", releases!(Valkey91), Check(without_overflow)),
    ("cluster-link-sendbuf-limit", releases!(Valkey91), Check(without_overflow)),
    ("slot-migration-max-failover-repl-bytes", only(Release::Valkey90), Check(unsigned)),
];

impl Directive {
    /// The directive with the default, values and alias of one release; `None` if CONFIG of that release lacks it.
    pub fn in_release(&self, release: Release) -> Option<Directive> {
        let mut own = self.releases.contains(release).then_some(*self)?;
        own.releases = Releases::only(release);
        for difference in self.differences(release) {
            match difference {
                NewDefault(value) => own.default = value,
                Range(least, most) => own.range = Some((least, most)),
                Words(words) => own.choices = words,
                YesOrNo => (own.unit, own.choices) = (Unit::YesNo, &[]),
                Change(change) => own.change = change,
                Hidden => own.is_hidden = true,
                NoAlias => own.alias = None,
                Check(check) => own.check = Some(check),
                Obsolete => return None,
            }
        }
        Some(own)
    }

    /// Whether the release has removed the directive, but still starts with it.
    pub fn is_obsolete_in(&self, release: Release) -> bool {
        self.differences(release).any(|difference| matches!(difference, Obsolete))
    }

    fn differences(&self, release: Release) -> impl Iterator<Item = Difference> {
        let applies =
            move |row: &&(&str, Releases, Difference)| row.1.contains(release) && row.0 == self.name;
        DIFFERENCES.iter().filter(applies).map(|row| row.2)
    }
}

/// The defaults that differ from the row of their directive: the name, the releases, and the value.
pub(super) fn new_defaults() -> impl Iterator<Item = (&'static str, Releases, &'static str)> {
    DIFFERENCES.iter().filter_map(|(name, releases, difference)| match difference {
        NewDefault(value) => Some((*name, *releases, *value)),
        _ => None,
    })
}

fn require(condition: bool, refusal: &'static str) -> Result<(), Reason> {
    if condition { Ok(()) } else { Err(Reason::Invalid(refusal)) }
}

fn addresses(text: &str) -> Result<(), Reason> {
    require(text.split(' ').count() <= 16, "Too many bind addresses specified.")
}

/// Redis takes an empty name, and then fails to save any snapshot.
fn snapshot_name(text: &str) -> Result<(), Reason> {
    if text.is_empty() { Err(Reason::NotSimulated("an empty dbfilename is not simulated")) } else { Ok(()) }
}

fn ipv4(text: &str) -> Result<(), Reason> {
    require(text.is_empty() || text.parse::<Ipv4Addr>().is_ok(), "Invalid IPv4 address")
}

fn ipv6(text: &str) -> Result<(), Reason> {
    require(text.is_empty() || text.parse::<Ipv6Addr>().is_ok(), "Invalid IPv6 address")
}

/// Refuses an announced IP that would corrupt nodes.conf (DV-108).
fn address_or_hostname(text: &str) -> Result<(), Reason> {
    if text.parse::<Ipv6Addr>().is_ok() {
        return Ok(());
    }
    require(text.len() < 46, "Hostnames for cluster-announce-ip must be less than 46 characters")?;
    super::value::check_hostname(text)
}

const BAD_NODE_NAME: &str = "Announced human node name contained invalid character";

/// A node name is saved in nodes.conf, so it has no punctuation that could be taken for a separator.
fn node_name(text: &str, also_refused: &str) -> Result<(), Reason> {
    let is_refused = |letter: char| "!#$%&()*+;<>?@[]^{|}~".contains(letter) || also_refused.contains(letter);
    require(!text.contains(is_refused), BAD_NODE_NAME)
}

fn savable_node_name(text: &str) -> Result<(), Reason> {
    require(!text.contains(|letter: char| letter.is_ascii_control()), BAD_NODE_NAME)?;
    node_name(text, " \"',=\\")
}

fn strict_node_name(text: &str) -> Result<(), Reason> {
    savable_node_name(text).and(node_name(text, ":"))
}

/// Valkey's form of [`address_or_hostname`], with its own messages.
fn savable_address(text: &str) -> Result<(), Reason> {
    require(text.len() < 46, "cluster-announce-ip is too long")?;
    require(savable_node_name(text).is_ok(), "cluster-announce-ip contains invalid character")?;
    require(address_or_hostname(text).is_ok(), "cluster-announce-ip is not a valid IP address or hostname")
}

/// Other releases take too many digits for the greatest number.
fn without_overflow(text: &str) -> Result<(), Reason> {
    let digits = text.trim_end_matches(char::is_alphabetic);
    if digits.is_empty() || digits.parse::<u64>().is_ok() { Ok(()) } else { Err(Reason::NotAMemoryValue) }
}

fn unsigned(text: &str) -> Result<(), Reason> {
    if text.starts_with('-') { Err(Reason::NotAMemoryValue) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Settings;

    #[test]
    fn every_difference_names_a_directive_and_narrows_its_row() {
        for (name, _, difference) in DIFFERENCES {
            let row = Settings::directive(name).filter(|row| row.name == *name).expect(name);
            match (difference, row.range) {
                (Words(words), _) => assert!(words.iter().all(|word| row.choices.contains(word)), "{name}"),
                (Range(least, most), Some(range)) => assert!(range.0 <= *least && *most <= range.1, "{name}"),
                (Range(..), None) => panic!("{name} is no number"),
                (NoAlias, _) => assert!(row.alias.is_some(), "{name}"),
                _ => (),
            }
        }
    }
}
