//! The releases that a simulated node can be, with their facts.
//!
//! Facts with a value, such as the RDB version, are exhaustive matches, so the compiler names each for a new model.

use std::fmt;

use super::{Change, ServerFamily, Version};
use crate::flags::NodeFlags;

/// A modelled release: Redis before Valkey, older before newer. Unlike the released [`Version`], it can get variants.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
#[repr(u8)]
pub enum Model {
    /// Redis 7.0.15.
    #[default]
    Redis70,
    /// Redis 7.4.7.
    Redis74,
    /// Redis 8.6.2.
    Redis8,
    /// Valkey 8.1.1.
    Valkey81,
    /// Valkey 9.0.3.
    Valkey90,
    /// Valkey 9.1.0.
    Valkey91,
}

impl Model {
    /// All versions with their names in scenarios, and the releases that they model.
    pub const ALL: &'static [(Model, &'static str, &'static str)] = &[
        (Model::Redis70, "redis-7.0", "Redis 7.0.15"),
        (Model::Redis74, "redis-7.4", "Redis 7.4.7"),
        (Model::Redis8, "redis-8", "Redis 8.6.2"),
        (Model::Valkey81, "valkey-8.1", "Valkey 8.1.1"),
        (Model::Valkey90, "valkey-9.0", "Valkey 9.0.3"),
        (Model::Valkey91, "valkey-9.1", "Valkey 9.1.0"),
    ];

    /// The oldest and the newest version, one of each family. They stand in for a version that is not known.
    pub const EXTREMES: [Model; 2] = [Model::ALL[0].0, Model::ALL[Model::ALL.len() - 1].0];

    /// The first release that this version stands for: major and minor number.
    const fn first_release(self) -> (u32, u32) {
        match self {
            Model::Redis70 => (7, 0),
            Model::Redis74 => (7, 2),
            Model::Redis8 => (8, 0),
            Model::Valkey81 => (8, 1),
            Model::Valkey90 => (9, 0),
            Model::Valkey91 => (9, 1),
        }
    }

    /// The version that simulates a release, given as major and minor number. Releases that are older than all simulated
    /// ones get the oldest version of their family.
    pub fn of_release(family: ServerFamily, release: (u32, u32)) -> Model {
        let versions = || Model::ALL.iter().map(|row| row.0).filter(|version| version.family() == family);
        let nearest = versions().rfind(|version| version.first_release() <= release);
        nearest.or(versions().next()).expect("each family has a version")
    }

    /// Whether this model's family has no newer model.
    pub fn is_newest(self) -> bool {
        self == Model::of_release(self.family(), (u32::MAX, u32::MAX))
    }

    /// The model's name in scenarios.
    pub const fn name(self) -> &'static str {
        Model::ALL[self as usize].1
    }

    /// The version of this name.
    pub fn named(name: &str) -> Option<Model> {
        Model::ALL.iter().find(|(_, known, _)| *known == name).map(|(version, ..)| *version)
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
            Model::Redis70 => ("7.0.15", "7.0.15"),
            Model::Redis74 => ("7.4.7", "7.4.7"),
            Model::Redis8 => ("8.6.2", "8.6.2"),
            Model::Valkey81 => ("8.1.1", "7.2.4"),
            Model::Valkey90 => ("9.0.3", "7.2.4"),
            Model::Valkey91 => ("9.1.0", "7.2.4"),
        }
    }

    /// The flags by which a node tells what it understands (DV-2, DV-25).
    pub const fn announced_flags(self) -> NodeFlags {
        let light = NodeFlags::LIGHT_PUBLISH.0 | NodeFlags::LIGHT_MODULE.0;
        match self {
            Model::Redis70 | Model::Redis74 | Model::Redis8 => NodeFlags::NONE,
            Model::Valkey81 => NodeFlags(light),
            Model::Valkey90 | Model::Valkey91 => NodeFlags(light | NodeFlags::EXTENSIONS.0),
        }
    }

    /// The version of the snapshots that it writes (DV-68).
    pub const fn snapshots(self) -> u16 {
        match self {
            Model::Redis70 => 10,
            Model::Redis74 => 12,
            Model::Redis8 => 13,
            Model::Valkey81 => 11,
            Model::Valkey90 | Model::Valkey91 => 80,
        }
    }

    /// Whether this model reads snapshots of this version: older ones, but Valkey none of those that only Redis writes
    /// (DV-68).
    pub const fn reads_snapshots(self, version: u16) -> bool {
        let newest = match self {
            // No simulated node writes this one. It is accepted so that rcsim can read the data of a real Redis 8.8.
            Model::Redis8 => 14,
            Model::Redis70 | Model::Redis74 | Model::Valkey81 | Model::Valkey90 | Model::Valkey91 => {
                self.snapshots()
            }
        };
        let only_redis = version > Model::Valkey81.snapshots() && version < Model::Valkey90.snapshots();
        version <= newest && !(only_redis && matches!(self.family(), ServerFamily::Valkey))
    }

    /// Whether a replica of this version reads the snapshot that a master sends it. Valkey sends old ones to old
    /// replicas since 9.0 (DV-68).
    pub const fn syncs_from(self, master: Model) -> bool {
        let sent = if self.snapshots() == master.snapshots() { master } else { master.for_old_replicas() };
        self.reads_snapshots(sent.snapshots())
    }

    /// The version whose RDB format this one sends to older replicas (DV-68).
    pub const fn for_old_replicas(self) -> Model {
        if self.has(Change::RdbSignatureIsValkey) { Model::Valkey81 } else { self }
    }

    /// The model's vendor.
    pub const fn family(self) -> ServerFamily {
        match self {
            Model::Redis70 | Model::Redis74 | Model::Redis8 => ServerFamily::Redis,
            Model::Valkey81 | Model::Valkey90 | Model::Valkey91 => ServerFamily::Valkey,
        }
    }

    /// Whether this model has a change, and so differs from Redis 7.0.15 in that point.
    #[inline]
    pub const fn has(self, change: Change) -> bool {
        Change::ALL[change as usize].versions.has_model(self)
    }

    /// The version that stands for it in released types: its own, or else the closest.
    pub const fn version(self) -> Version {
        match self {
            Model::Redis70 => Version::Redis70,
            Model::Redis74 => Version::Redis74,
            Model::Redis8 => Version::Redis8,
            Model::Valkey81 => Version::Valkey81,
            Model::Valkey90 => Version::Valkey90,
            Model::Valkey91 => Version::Valkey91,
        }
    }

    /// Like [`Version::typed`]. A new model does not change what a text such as `redis-8` has meant.
    pub fn typed(text: &str) -> Option<Model> {
        Version::typed(text)
            .map(Model::from)
            .or_else(|| Model::typed_among(text, Model::ALL.iter().map(|row| row.0)))
    }

    pub(super) fn typed_among(text: &str, models: impl Iterator<Item = Model>) -> Option<Model> {
        let text = text.trim().to_ascii_lowercase();
        let is_meant = |version: &Model| {
            let number = match text.strip_prefix(version.server()) {
                Some(rest) => rest.trim_start_matches(['-', '_', ' ', ':']),
                None if text.contains('.') => &text,
                None => return false,
            };
            let release = version.numbers().0;
            release == number || release.strip_prefix(number).is_some_and(|rest| rest.starts_with('.'))
        };
        let meant: Vec<Model> = models.filter(is_meant).collect();
        // `redis-7` could be either of two.
        if meant.len() == 1 { meant.first().copied() } else { None }
    }
}

impl From<Version> for Model {
    fn from(version: Version) -> Model {
        version.model()
    }
}

impl fmt::Display for Model {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
