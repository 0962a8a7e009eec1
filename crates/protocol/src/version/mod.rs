//! The server versions that a node can be, and what differs between them.
//!
//! The table (`table`) contains each [`Change`] once: since which version it holds in each family, and the rule of
//! `docs/rules` that describes it. The node asks `self.has(Change::…)` where it decides. Everything without a change is
//! as in Redis 7.0.15.

/// A [`Since`]: `since!(Redis74 Valkey81)` names the first version of Redis and the first of Valkey; `-` is none.
#[macro_export]
macro_rules! since {
    (- $valkey:ident) => {
        $crate::Since { redis: None, valkey: Some($crate::Version::$valkey) }
    };
    ($redis:ident -) => {
        $crate::Since { redis: Some($crate::Version::$redis), valkey: None }
    };
    ($redis:ident $valkey:ident) => {
        $crate::Since { redis: Some($crate::Version::$redis), valkey: Some($crate::Version::$valkey) }
    };
}

mod table;

use std::fmt;

use crate::flags::NodeFlags;
use crate::rule::{Rule, RuleSet};

pub use table::Change;

/// A version of Redis or Valkey. Patch releases between those that were measured behave alike.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Version {
    /// Redis 7.0.15.
    #[default]
    Redis70,
    /// Redis 7.2 and 7.4.
    Redis74,
    /// Redis 8, as measured with 8.6.3.
    Redis8,
    /// Valkey 8.1.
    Valkey81,
    /// Valkey 9.0.
    Valkey90,
    /// Valkey 9.1.
    Valkey91,
}

/// The vendor of the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerFamily {
    /// Redis.
    Redis,
    /// Valkey.
    Valkey,
}

impl ServerFamily {
    /// The family whose command line tool has this name, with or without a path.
    pub fn of_tool(program: &str) -> Option<ServerFamily> {
        match program.rsplit('/').next() {
            Some("redis-cli") => Some(ServerFamily::Redis),
            Some("valkey-cli") => Some(ServerFamily::Valkey),
            _ => None,
        }
    }
}

impl Version {
    /// All versions with their names in scenarios, and what they stand for.
    pub const ALL: &'static [(Version, &'static str, &'static str)] = &[
        (Version::Redis70, "redis-7.0", "Redis 7.0.15"),
        (Version::Redis74, "redis-7.4", "Redis 7.2 and 7.4"),
        (Version::Redis8, "redis-8", "Redis 8, as measured with 8.6"),
        (Version::Valkey81, "valkey-8.1", "Valkey 8.1"),
        (Version::Valkey90, "valkey-9.0", "Valkey 9.0"),
        (Version::Valkey91, "valkey-9.1", "Valkey 9.1"),
    ];

    /// Its name in scenarios.
    pub const fn name(self) -> &'static str {
        Version::ALL[self as usize].1
    }

    /// The version of this name.
    pub fn named(name: &str) -> Option<Version> {
        Version::ALL.iter().find(|(_, known, _)| *known == name).map(|(version, ..)| *version)
    }

    /// What a server calls itself in HELLO.
    pub const fn server(self) -> &'static str {
        match self.family() {
            ServerFamily::Redis => "redis",
            ServerFamily::Valkey => "valkey",
        }
    }

    /// The number that a server of this version gives as its own, and the one that it gives as that of Redis.
    pub const fn numbers(self) -> (&'static str, &'static str) {
        match self {
            Version::Redis70 => ("7.0.15", "7.0.15"),
            Version::Redis74 => ("7.4.7", "7.4.7"),
            Version::Redis8 => ("8.6.3", "8.6.3"),
            Version::Valkey81 => ("8.1.1", "7.2.4"),
            Version::Valkey90 => ("9.0.3", "7.2.4"),
            Version::Valkey91 => ("9.1.2", "7.2.4"),
        }
    }

    /// The flags by which a node tells what it understands (DV-2, DV-25).
    pub const fn announced_flags(self) -> NodeFlags {
        let light = NodeFlags::LIGHT_PUBLISH.0 | NodeFlags::LIGHT_MODULE.0;
        match self {
            Version::Redis70 | Version::Redis74 | Version::Redis8 => NodeFlags::NONE,
            Version::Valkey81 => NodeFlags(light),
            Version::Valkey90 | Version::Valkey91 => NodeFlags(light | NodeFlags::EXTENSIONS.0),
        }
    }

    /// The version of the snapshots that it writes (DV-68).
    pub const fn snapshots(self) -> u16 {
        match self {
            Version::Redis70 => 10,
            Version::Redis74 => 12,
            Version::Redis8 => 13,
            Version::Valkey81 => 11,
            Version::Valkey90 | Version::Valkey91 => 80,
        }
    }

    /// Whether it reads snapshots of this version: older ones, but Valkey none of those that only Redis writes (DV-68).
    pub const fn reads_snapshots(self, version: u16) -> bool {
        let newest = match self {
            // It stands for all of Redis 8; 8.8 writes this one.
            Version::Redis8 => 14,
            _ => self.snapshots(),
        };
        let only_redis = version > Version::Valkey81.snapshots() && version < Version::Valkey90.snapshots();
        version <= newest && !(only_redis && matches!(self.family(), ServerFamily::Valkey))
    }

    /// Whether a replica of this version reads the snapshot that a master sends it. Valkey sends old ones to old
    /// replicas since 9.0 (DV-68).
    pub const fn syncs_from(self, master: Version) -> bool {
        let sent = match master {
            Version::Valkey90 | Version::Valkey91 if self.snapshots() != master.snapshots() => {
                Version::Valkey81
            }
            _ => master,
        };
        self.reads_snapshots(sent.snapshots())
    }

    /// Its vendor.
    pub const fn family(self) -> ServerFamily {
        match self {
            Version::Redis70 | Version::Redis74 | Version::Redis8 => ServerFamily::Redis,
            Version::Valkey81 | Version::Valkey90 | Version::Valkey91 => ServerFamily::Valkey,
        }
    }

    /// Whether it differs from Redis 7.0.15 in this.
    pub const fn has(self, change: Change) -> bool {
        CHANGES[self as usize] & (1 << change as u32) != 0
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Where something began: the first version of each family that has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Since {
    /// The first version of Redis that has it, if any.
    pub redis: Option<Version>,
    /// The first version of Valkey that has it, if any.
    pub valkey: Option<Version>,
}

impl Since {
    /// What all versions have.
    pub const ALWAYS: Since = since!(Redis70 Valkey81);

    /// What only one family has, since this version.
    pub const fn only(first: Version) -> Since {
        match first.family() {
            ServerFamily::Redis => Since { redis: Some(first), valkey: None },
            ServerFamily::Valkey => Since { redis: None, valkey: Some(first) },
        }
    }

    /// Whether this version has it.
    pub const fn holds_in(self, version: Version) -> bool {
        let first = match version.family() {
            ServerFamily::Redis => self.redis,
            ServerFamily::Valkey => self.valkey,
        };
        matches!(first, Some(first) if first as usize <= version as usize)
    }

    /// The names of the first versions.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        [self.redis, self.valkey].into_iter().flatten().map(Version::name)
    }
}

/// The description of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ChangeInfo {
    /// The change.
    pub change: Change,
    /// The rule of `docs/rules` that describes it.
    pub rule: &'static str,
    /// The first versions that have it.
    pub since: Since,
    /// What holds since then.
    pub says: &'static str,
}

// Each change needs one bit.
const _: () = assert!(Change::ALL.len() <= 128);

/// For each version, the bits of its changes.
static CHANGES: [u128; Version::ALL.len()] = {
    let mut sets = [0; Version::ALL.len()];
    let mut version = 0;
    while version < sets.len() {
        let mut change = 0;
        while change < Change::ALL.len() {
            if Change::ALL[change].since.holds_in(Version::ALL[version].0) {
                sets[version] |= 1 << change;
            }
            change += 1;
        }
        version += 1;
    }
    sets
};

/// How a node behaves: as this version, but without some rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Behaviour {
    /// The version of its server.
    pub version: Version,
    /// The rules that it does without.
    pub without: RuleSet,
}

impl Behaviour {
    /// Whether the node keeps a rule.
    #[inline]
    pub const fn keeps(self, rule: Rule) -> bool {
        !self.without.contains(rule)
    }

    /// Whether the node's version differs from Redis 7.0.15 in this.
    #[inline]
    pub const fn has(self, change: Change) -> bool {
        self.version.has(change)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_version_is_found_by_its_name_and_stands_in_its_place() {
        for (index, (version, name, meaning)) in Version::ALL.iter().enumerate() {
            assert_eq!(*version as usize, index);
            assert_eq!(Version::named(name), Some(*version));
            assert!(!meaning.is_empty());
        }
        assert_eq!(Version::named("redis-6"), None);
    }

    #[test]
    fn tools_have_the_names_of_their_families() {
        assert_eq!(ServerFamily::of_tool("redis-cli"), Some(ServerFamily::Redis));
        assert_eq!(ServerFamily::of_tool("/usr/local/bin/valkey-cli"), Some(ServerFamily::Valkey));
        assert_eq!(ServerFamily::of_tool("--cluster"), None);
    }

    #[test]
    fn dv_68_newer_snapshots_are_not_read_nor_those_of_the_other_family() {
        let reads = |reader: Version, writer: Version| reader.reads_snapshots(writer.snapshots());
        for (version, ..) in Version::ALL {
            assert!(reads(*version, *version) && reads(*version, Version::Redis70));
        }
        // As it was seen with Redis 7.0.15, 8.0.2 and 8.0.6 and Valkey 8.1.1 and 9.1.2.
        assert!(reads(Version::Valkey91, Version::Valkey81) && reads(Version::Redis8, Version::Valkey81));
        for (reader, writer) in [
            (Version::Redis70, Version::Valkey81),
            (Version::Redis70, Version::Redis8),
            (Version::Valkey81, Version::Redis8),
            (Version::Valkey81, Version::Valkey91),
            (Version::Valkey91, Version::Redis8),
            (Version::Redis8, Version::Valkey91),
        ] {
            assert!(!reads(reader, writer), "{reader} {writer}");
        }
        assert!(Version::Valkey81.syncs_from(Version::Valkey91));
        assert!(
            !Version::Redis70.syncs_from(Version::Valkey91) && !Version::Valkey91.syncs_from(Version::Redis8)
        );
    }

    #[test]
    fn redis_7_0_has_no_change_and_later_versions_keep_those_of_their_family() {
        for (index, info) in Change::ALL.iter().enumerate() {
            assert_eq!(info.change as usize, index);
            assert!(!Version::Redis70.has(info.change), "{:?}", info.change);
            let Since { redis, valkey } = info.since;
            assert!(redis.is_none_or(|since| since.family() == ServerFamily::Redis), "{:?}", info.change);
            assert!(valkey.is_none_or(|since| since.family() == ServerFamily::Valkey), "{:?}", info.change);
            assert!(info.rule.starts_with("DV-") && info.says.ends_with('.'), "{:?}", info.change);
            for (earlier, later) in [
                (Version::Redis74, Version::Redis8),
                (Version::Valkey81, Version::Valkey90),
                (Version::Valkey90, Version::Valkey91),
            ] {
                assert!(later.has(info.change) || !earlier.has(info.change), "{:?}", info.change);
            }
        }
    }
}
