//! The releases that a simulated node can be, with their facts.

use std::fmt;

use super::known::KnownSeries;
use super::{Change, ServerFamily};
use crate::flags::NodeFlags;

/// A release of Redis or Valkey, with the model that simulates it. The order is Redis before Valkey, and older before newer.
///
/// Each constant is the release that a model was made from. Another release, such as `valkey-9.1.5`, behaves like its
/// model, but has its own RDB version, settings and fixes. Later releases of rcsim may add constants.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    /// The index of its model in [`Version::ALL`].
    model: u8,
    /// The major, minor and patch number.
    numbers: [u8; 3],
}

#[expect(non_upper_case_globals, reason = "users write them like the variants of an enum")]
impl Version {
    /// Redis 7.0.15.
    pub const Redis70: Version = Version { model: 0, numbers: [7, 0, 15] };
    /// Redis 7.2.11.
    pub const Redis72: Version = Version { model: 1, numbers: [7, 2, 11] };
    /// Redis 7.4.7.
    pub const Redis74: Version = Version { model: 2, numbers: [7, 4, 7] };
    /// Redis 8.6.2, which rcsim assumes if the user names no version.
    pub const Redis8: Version = Version { model: 3, numbers: [8, 6, 2] };
    /// Redis 8.12.2.
    pub const Redis812: Version = Version { model: 4, numbers: [8, 12, 2] };
    /// Valkey 8.1.1.
    pub const Valkey81: Version = Version { model: 5, numbers: [8, 1, 1] };
    /// Valkey 9.0.3.
    pub const Valkey90: Version = Version { model: 6, numbers: [9, 0, 3] };
    /// Valkey 9.1.0.
    pub const Valkey91: Version = Version { model: 7, numbers: [9, 1, 0] };
    /// Valkey 9.2.2.
    pub const Valkey92: Version = Version { model: 8, numbers: [9, 2, 2] };
}

impl Version {
    /// All models with their names in scenarios, and the releases that they were made from.
    pub const ALL: &'static [(Version, &'static str, &'static str)] = &[
        (Version::Redis70, "redis-7.0", "Redis 7.0.15"),
        (Version::Redis72, "redis-7.2", "Redis 7.2.11"),
        (Version::Redis74, "redis-7.4", "Redis 7.4.7"),
        (Version::Redis8, "redis-8", "Redis 8.6.2"),
        (Version::Redis812, "redis-8.12", "Redis 8.12.2"),
        (Version::Valkey81, "valkey-8.1", "Valkey 8.1.1"),
        (Version::Valkey90, "valkey-9.0", "Valkey 9.0.3"),
        (Version::Valkey91, "valkey-9.1", "Valkey 9.1.0"),
        (Version::Valkey92, "valkey-9.2", "Valkey 9.2.2"),
    ];

    /// The oldest and the newest version, one of each family. They stand in for a version that is not known.
    pub const EXTREMES: [Version; 2] = [Version::ALL[0].0, Version::ALL[Version::ALL.len() - 1].0];

    /// The position of its model in [`Version::ALL`].
    #[inline]
    pub const fn index(self) -> usize {
        self.model as usize
    }

    /// The release that its model was made from.
    pub const fn model(self) -> Version {
        Version::ALL[self.index()].0
    }

    /// The major, minor and patch number of the release.
    pub const fn release(self) -> [u32; 3] {
        [self.numbers[0] as u32, self.numbers[1] as u32, self.numbers[2] as u32]
    }

    /// The major and minor number of the release.
    pub const fn series(self) -> (u32, u32) {
        (self.numbers[0] as u32, self.numbers[1] as u32)
    }

    /// The release with these numbers, simulated by the model of this one.
    pub(super) fn with_numbers(self, numbers: [u32; 3]) -> Version {
        Version { numbers: numbers.map(|number| u8::try_from(number).unwrap_or(u8::MAX)), ..self }
    }

    /// The model that simulates a series. Those that are older than all models get the oldest one of their family.
    pub fn of_release(family: ServerFamily, series: (u32, u32)) -> Version {
        // This model is the only one whose name has no minor number.
        let first = |model: &Version| if *model == Version::Redis8 { (8, 0) } else { model.series() };
        let models = || Version::ALL.iter().map(|row| row.0).filter(|model| model.family() == family);
        let nearest = models().rfind(|model| first(model) <= series);
        nearest.or(models().next()).expect("each family has a model")
    }

    /// Whether this version's family has no newer model.
    pub fn is_newest(self) -> bool {
        self.model() == Version::newest(self.family())
    }

    /// Whether two releases differ at most in their patch numbers.
    pub fn is_of_same_series(self, other: Version) -> bool {
        self.family() == other.family() && self.series() == other.series()
    }

    /// Whether the release of this version's family with these numbers may have settings that rcsim does not know.
    pub fn is_unmeasured_release(self, numbers: [u32; 3]) -> bool {
        super::Release::is_unmeasured(self.family(), numbers)
    }

    /// The name of its model. `to_string` gives the name of the release.
    pub const fn name(self) -> &'static str {
        Version::ALL[self.index()].1
    }

    /// The model of this name.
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

    /// The number that a simulated node gives as its own, which is that of its model, and the one that it gives as that of
    /// Redis.
    pub fn numbers(self) -> (&'static str, &'static str) {
        let (_, own) = Version::ALL[self.index()].2.split_once(' ').expect("a vendor and a number");
        (own, if self.family() == ServerFamily::Valkey { "7.2.4" } else { own })
    }

    /// The flags by which a node tells what it understands (DV-2, DV-25, DV-137).
    pub fn announced_flags(self) -> NodeFlags {
        let mut flags = NodeFlags::NONE;
        flags.set(NodeFlags::LIGHT_PUBLISH | NodeFlags::LIGHT_MODULE, self.has(Change::PublishIsShort));
        flags.set(NodeFlags::EXTENSIONS, self.has(Change::LinksKnowExtensions));
        flags.set(NodeFlags::HEARS_REFUSALS, self.has(Change::RefusalsAreSent));
        flags
    }

    /// The version of the snapshots that it writes (DV-68). A series that rcsim does not know gets that of the one before.
    pub fn snapshots(self) -> u16 {
        KnownSeries::nearest(self).snapshots
    }

    /// Whether rcsim knows the series, and so its RDB version.
    pub fn is_known(self) -> bool {
        KnownSeries::find(self.family(), self.series()).is_some()
    }

    /// Whether this version reads snapshots of this version: older ones, but Valkey none of those that only Redis writes
    /// (DV-68).
    pub fn reads_snapshots(self, version: u16) -> bool {
        let only_redis = version > Version::Valkey81.snapshots() && version < Version::Valkey90.snapshots();
        version <= self.snapshots() && !(only_redis && self.family() == ServerFamily::Valkey)
    }

    /// Whether a replica of this version reads the snapshot that a master sends it (DV-68).
    pub fn syncs_from(self, master: Version) -> bool {
        // Redis does not tell its master which release it is.
        let announced = if self.family() == ServerFamily::Valkey { self.series() } else { (0, 0) };
        self.reads_snapshots(master.format_for_replica(announced).snapshots())
    }

    /// The version whose RDB format this one sends to a replica that has announced this series. Since 9.0, Valkey sends an
    /// older replica the newest format that it reads (DV-68).
    pub fn format_for_replica(self, announced: (u32, u32)) -> Version {
        let readable = Version::of_release(ServerFamily::Valkey, announced);
        let adapts = self.has(Change::RdbSignatureIsValkey) && readable.snapshots() < self.snapshots();
        if adapts { readable } else { self }
    }

    /// The version's vendor.
    #[inline]
    pub const fn family(self) -> ServerFamily {
        if self.model < Version::Valkey81.model { ServerFamily::Redis } else { ServerFamily::Valkey }
    }

    /// Whether this version has a change, and so differs from Redis 7.0.15 in that point.
    #[inline(always)]
    pub const fn has(self, change: Change) -> bool {
        let info = &Change::ALL[change as usize];
        // Most changes have no patch releases, and the compiler then drops this loop.
        let mut patches = info.patches;
        while let [(family, [major, minor, patch]), rest @ ..] = patches {
            if self.numbers[0] == *major && self.numbers[1] == *minor && self.family() as u8 == *family as u8
            {
                return self.numbers[2] >= *patch;
            }
            patches = rest;
        }
        info.versions.contains(self)
    }

    /// The model that a user means by `Valkey 9.1`, `redis:7.4.7` or `7.4`. Other releases are
    /// [`Version::without_own_model`].
    pub fn typed(text: &str) -> Option<Version> {
        let text = text.trim().to_ascii_lowercase();
        let number_for = |version: &Version| match text.strip_prefix(version.server()) {
            Some(rest) => Some(rest.trim_start_matches(['-', '_', ' ', ':'])),
            None => text.contains('.').then_some(&*text),
        };
        let is_meant = |version: &Version| {
            let rest = number_for(version).and_then(|number| version.numbers().0.strip_prefix(number));
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        let is_its_name =
            |version: &Version| version.name().split_once('-').map(|it| it.1) == number_for(version);
        let meant: Vec<Version> = Version::ALL.iter().map(|row| row.0).filter(is_meant).collect();
        // `redis-7` could be any of three, whereas `redis-8` is the name of one.
        if let [only] = meant[..] { Some(only) } else { meant.into_iter().find(is_its_name) }
    }
}

impl Default for Version {
    fn default() -> Version {
        Version::Redis8
    }
}

/// The shortest name that means this release: `redis-8`, `redis-8.8` or `valkey-9.1.5`.
impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.release();
        if *self == self.model() {
            f.write_str(self.name())
        } else if patch == super::patch_meant_by(self.family(), (major, minor)) {
            write!(f, "{}-{major}.{minor}", self.server())
        } else {
            write!(f, "{}-{major}.{minor}.{patch}", self.server())
        }
    }
}

impl fmt::Debug for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
