//! The releases that a simulated node can be, with their facts.
//!
//! Facts with a value, such as the RDB version, are exhaustive matches, so the compiler names each for a new version.

use std::fmt;

use super::{Change, ServerFamily};
use crate::flags::NodeFlags;

/// A version of Redis or Valkey: Redis before Valkey, older before newer. Each models one release, and stands in for the
/// releases nearest to it. Later releases of rcsim may add versions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Version {
    /// Redis 7.0.15.
    Redis70,
    /// Redis 7.2.11.
    Redis72,
    /// Redis 7.4.7.
    Redis74,
    /// Redis 8.6.2, which rcsim assumes if the user names no version.
    #[default]
    Redis8,
    /// Valkey 8.1.1.
    Valkey81,
    /// Valkey 9.0.3.
    Valkey90,
    /// Valkey 9.1.0.
    Valkey91,
}

impl Version {
    /// All versions with their names in scenarios, and the releases that they model.
    pub const ALL: &'static [(Version, &'static str, &'static str)] = &[
        (Version::Redis70, "redis-7.0", "Redis 7.0.15"),
        (Version::Redis72, "redis-7.2", "Redis 7.2.11"),
        (Version::Redis74, "redis-7.4", "Redis 7.4.7"),
        (Version::Redis8, "redis-8", "Redis 8.6.2"),
        (Version::Valkey81, "valkey-8.1", "Valkey 8.1.1"),
        (Version::Valkey90, "valkey-9.0", "Valkey 9.0.3"),
        (Version::Valkey91, "valkey-9.1", "Valkey 9.1.0"),
    ];

    /// The version that the rule book describes, and that has no [`Change`]. It was the default before rcsim 0.8.
    #[doc(hidden)]
    pub const BASELINE: Version = Version::Redis70;

    /// The oldest and the newest version, one of each family. They stand in for a version that is not known.
    pub const EXTREMES: [Version; 2] = [Version::ALL[0].0, Version::ALL[Version::ALL.len() - 1].0];

    /// The first release that this version stands for: major and minor number.
    const fn first_release(self) -> (u32, u32) {
        match self {
            Version::Redis70 => (7, 0),
            Version::Redis72 => (7, 2),
            Version::Redis74 => (7, 4),
            Version::Redis8 => (8, 0),
            Version::Valkey81 => (8, 1),
            Version::Valkey90 => (9, 0),
            Version::Valkey91 => (9, 1),
        }
    }

    /// The version that simulates a release, given as major and minor number. Releases that are older than all simulated
    /// ones get the oldest version of their family.
    pub fn of_release(family: ServerFamily, release: (u32, u32)) -> Version {
        let versions = || Version::ALL.iter().map(|row| row.0).filter(|version| version.family() == family);
        let nearest = versions().rfind(|version| version.first_release() <= release);
        nearest.or(versions().next()).expect("each family has a version")
    }

    /// Whether this version's family has no newer version.
    pub fn is_newest(self) -> bool {
        self == Version::of_release(self.family(), (u32::MAX, u32::MAX))
    }

    /// Whether the release of this version's family with these numbers may have settings that rcsim does not know.
    pub fn is_unmeasured_release(self, numbers: [u32; 3]) -> bool {
        super::release::Release::is_unmeasured(self.family(), numbers)
    }

    /// Whether a series of this version's family is newer than all measured ones.
    pub fn is_after_measured_series(self, series: (u32, u32)) -> bool {
        series > super::release::Release::newest(self.family()).series()
    }

    /// The version's name in scenarios.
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
            Version::Redis72 => ("7.2.11", "7.2.11"),
            Version::Redis74 => ("7.4.7", "7.4.7"),
            Version::Redis8 => ("8.6.2", "8.6.2"),
            Version::Valkey81 => ("8.1.1", "7.2.4"),
            Version::Valkey90 => ("9.0.3", "7.2.4"),
            Version::Valkey91 => ("9.1.0", "7.2.4"),
        }
    }

    /// The flags by which a node tells what it understands (DV-2, DV-25).
    pub const fn announced_flags(self) -> NodeFlags {
        let light = NodeFlags::LIGHT_PUBLISH.0 | NodeFlags::LIGHT_MODULE.0;
        match self {
            Version::Redis70 | Version::Redis72 | Version::Redis74 | Version::Redis8 => NodeFlags::NONE,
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
            Version::Redis72 | Version::Valkey81 => 11,
            Version::Valkey90 | Version::Valkey91 => 80,
        }
    }

    /// Whether this version reads snapshots of this version: older ones, but Valkey none of those that only Redis writes
    /// (DV-68).
    pub const fn reads_snapshots(self, version: u16) -> bool {
        let newest = match self {
            // No simulated node writes this one. It is accepted so that rcsim can read the data of a real Redis 8.8.
            Version::Redis8 => 14,
            Version::Redis70
            | Version::Redis72
            | Version::Redis74
            | Version::Valkey81
            | Version::Valkey90
            | Version::Valkey91 => self.snapshots(),
        };
        let only_redis = version > Version::Valkey81.snapshots() && version < Version::Valkey90.snapshots();
        version <= newest && !(only_redis && matches!(self.family(), ServerFamily::Valkey))
    }

    /// Whether a replica of this version reads the snapshot that a master sends it. Valkey sends old ones to old
    /// replicas since 9.0 (DV-68).
    pub const fn syncs_from(self, master: Version) -> bool {
        let sent = if self.snapshots() == master.snapshots() { master } else { master.for_old_replicas() };
        self.reads_snapshots(sent.snapshots())
    }

    /// The version whose RDB format this one sends to older replicas (DV-68).
    pub const fn for_old_replicas(self) -> Version {
        if self.has(Change::RdbSignatureIsValkey) { Version::Valkey81 } else { self }
    }

    /// The version's vendor.
    pub const fn family(self) -> ServerFamily {
        match self {
            Version::Redis70 | Version::Redis72 | Version::Redis74 | Version::Redis8 => ServerFamily::Redis,
            Version::Valkey81 | Version::Valkey90 | Version::Valkey91 => ServerFamily::Valkey,
        }
    }

    /// Whether this version has a change, and so differs from Redis 7.0.15 in that point.
    #[inline]
    pub const fn has(self, change: Change) -> bool {
        Change::ALL[change as usize].versions.contains(self)
    }

    /// The version that a user means by `Valkey 9.1`, `redis:7.4.7` or `7.4`. Another release is none, even if a version
    /// stands in for it: results would carry a name that was not simulated.
    pub fn typed(text: &str) -> Option<Version> {
        let text = text.trim().to_ascii_lowercase();
        let is_meant = |version: &Version| {
            let number = match text.strip_prefix(version.server()) {
                Some(rest) => rest.trim_start_matches(['-', '_', ' ', ':']),
                None if text.contains('.') => &text,
                None => return false,
            };
            let release = version.numbers().0;
            release == number || release.strip_prefix(number).is_some_and(|rest| rest.starts_with('.'))
        };
        let meant: Vec<Version> = Version::ALL.iter().map(|row| row.0).filter(is_meant).collect();
        // `redis-7` could be either of two.
        if meant.len() == 1 { meant.first().copied() } else { None }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
