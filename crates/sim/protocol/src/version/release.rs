//! The releases of Redis and Valkey whose settings were measured.
//!
//! A [`Version`] has the settings of its series. If those were not measured, a scenario may use the ones of its neighbours.

use std::fmt;

use crate::version::{ServerFamily, Version, parse_series};

/// A release series whose settings are known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Release {
    /// Redis 7.0.
    Redis70,
    /// Redis 7.2.
    Redis72,
    /// Redis 7.4.
    Redis74,
    /// Redis 8.0.
    Redis80,
    /// Redis 8.6.
    Redis86,
    /// Redis 8.8.
    Redis88,
    /// Redis 8.10.
    Redis810,
    /// Redis 8.12.
    Redis812,
    /// Valkey 8.0.
    Valkey80,
    /// Valkey 8.1.
    Valkey81,
    /// Valkey 9.0.
    Valkey90,
    /// Valkey 9.1.
    Valkey91,
    /// Valkey 9.2.
    Valkey92,
}

/// Each release with the major, minor and patch number of the measured server.
const MEASURED: [(Release, [u32; 3]); 13] = [
    (Release::Redis70, [7, 0, 15]),
    (Release::Redis72, [7, 2, 11]),
    (Release::Redis74, [7, 4, 7]),
    (Release::Redis80, [8, 0, 2]),
    (Release::Redis86, [8, 6, 2]),
    (Release::Redis88, [8, 8, 0]),
    (Release::Redis810, [8, 10, 5]),
    (Release::Redis812, [8, 12, 2]),
    (Release::Valkey80, [8, 0, 1]),
    (Release::Valkey81, [8, 1, 1]),
    (Release::Valkey90, [9, 0, 3]),
    (Release::Valkey91, [9, 1, 0]),
    (Release::Valkey92, [9, 2, 2]),
];

impl Release {
    /// The measured release whose settings a version has: that of its series, or else that of its model.
    pub fn of(version: Version) -> Release {
        let of_series = |version: Version| Release::of_series(version.family(), version.series());
        of_series(version)
            .or_else(|| of_series(version.model()))
            .expect("each model is of a measured release")
    }

    /// The measured release of a series.
    pub(super) fn of_series(family: ServerFamily, series: (u32, u32)) -> Option<Release> {
        Releases::ALL.iter().find(|it| it.family() == family && it.series() == series)
    }

    /// The series of a server whose `--version` prints this product and release; `None` if it was not measured.
    pub fn of_server(product: &str, release: &str) -> Option<Release> {
        Some(Release::closest_to_server(product, release)).filter(|it| it.series() == parse_series(release))
    }

    /// The newest measured series of the server's family that is not newer than the server, or else the oldest.
    pub fn closest_to_server(product: &str, release: &str) -> Release {
        let family = Releases::of_family(Version::of_server(product, release));
        let closest = family.iter().rfind(|it| it.series() <= parse_series(release));
        closest.or(family.iter().next()).expect("each family has a release")
    }

    /// Whether a release with these numbers is newer than the measured one of its series, or than all of its family. It may
    /// then have settings that rcsim does not know.
    pub fn is_unmeasured(family: ServerFamily, [major, minor, patch]: [u32; 3]) -> bool {
        let measured = || Releases::ALL.iter().filter(|it| it.family() == family);
        match measured().find(|it| it.series() == (major, minor)) {
            Some(release) => release.patch() < patch,
            None => measured().any(|it| it.series() < (major, minor)),
        }
    }

    /// The newest measured release of a family.
    pub const fn newest(family: ServerFamily) -> Release {
        match family {
            ServerFamily::Redis => Release::Redis812,
            ServerFamily::Valkey => Release::Valkey92,
        }
    }

    /// The vendor.
    pub const fn family(self) -> ServerFamily {
        if (self as u8) < Release::Valkey80 as u8 { ServerFamily::Redis } else { ServerFamily::Valkey }
    }

    /// The name of the vendor, for messages.
    pub const fn vendor(self) -> &'static str {
        match self.family() {
            ServerFamily::Redis => "Redis",
            ServerFamily::Valkey => "Valkey",
        }
    }

    /// The major and minor number.
    pub const fn series(self) -> (u32, u32) {
        let [major, minor, _] = MEASURED[self as usize].1;
        (major, minor)
    }

    /// The patch number of the measured server.
    pub(super) const fn patch(self) -> u32 {
        MEASURED[self as usize].1[2]
    }
}

/// The measured server: `Redis 7.2.11`.
impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = MEASURED[*self as usize].1;
        write!(f, "{:?} {major}.{minor}.{patch}", self.family())
    }
}

/// A set of releases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Releases(u16);

impl Releases {
    /// The empty set.
    pub const NONE: Releases = Releases(0);
    /// All releases of Redis.
    pub const REDIS: Releases = Releases::since(Release::Redis70);
    /// All releases of Valkey.
    pub const VALKEY: Releases = Releases::since(Release::Valkey80);
    /// All releases.
    pub const ALL: Releases = Releases::REDIS.and(Releases::VALKEY);

    /// One release.
    pub const fn only(release: Release) -> Releases {
        Releases(1 << release as u8)
    }

    /// A release and the later releases of its family.
    pub const fn since(first: Release) -> Releases {
        Releases::between(first, Release::newest(first.family()))
    }

    /// Two releases of one family, and all between them.
    pub const fn between(first: Release, last: Release) -> Releases {
        Releases((2 << last as u8) - (1 << first as u8))
    }

    /// The releases whose settings and commands a version may have. The name `redis-8` does not say which series it means,
    /// and neither do we know the settings of a series between two measured ones.
    pub fn of(version: Version) -> Releases {
        let own = Release::of(version);
        if version == Version::Redis8 {
            Releases::between(Release::Redis80, Release::Redis810)
        } else if version.series() < own.series() {
            Releases::between(Release::Redis80, own)
        } else {
            Releases::only(own)
        }
    }

    /// All releases of the family of a version.
    pub const fn of_family(version: Version) -> Releases {
        match version.family() {
            ServerFamily::Redis => Releases::REDIS,
            ServerFamily::Valkey => Releases::VALKEY,
        }
    }

    /// The union.
    pub const fn and(self, other: Releases) -> Releases {
        Releases(self.0 | other.0)
    }

    /// The difference.
    pub const fn without(self, other: Releases) -> Releases {
        Releases(self.0 & !other.0)
    }

    /// Whether the release is in the set.
    pub const fn contains(self, release: Release) -> bool {
        self.0 & Releases::only(release).0 != 0
    }

    /// The releases: Redis before Valkey, older before newer.
    pub fn iter(self) -> impl DoubleEndedIterator<Item = Release> {
        MEASURED.into_iter().map(|(release, _)| release).filter(move |release| self.contains(*release))
    }

    /// The first success of `attempt`, Redis before Valkey and newer before older; else the first error for which `is_vague` is false, else the
    /// first error.
    ///
    /// # Panics
    /// The set is empty.
    pub(crate) fn try_each<T, E>(
        self,
        mut attempt: impl FnMut(Release) -> Result<T, E>,
        is_vague: impl Fn(&E) -> bool,
    ) -> Result<T, E> {
        let mut errors = Vec::new();
        let families = [self.without(Releases::VALKEY), self.without(Releases::REDIS)];
        for release in families.into_iter().flat_map(|family| family.iter().rev()) {
            match attempt(release) {
                Ok(value) => return Ok(value),
                Err(error) => errors.push(error),
            }
        }
        Err(errors.into_iter().min_by_key(is_vague).expect("the set has a release"))
    }
}

impl FromIterator<Release> for Releases {
    fn from_iter<I: IntoIterator<Item = Release>>(releases: I) -> Releases {
        releases.into_iter().map(Releases::only).fold(Releases::NONE, Releases::and)
    }
}

/// The first and the last release of each family: `Redis 7.0 to 7.4, Valkey 8.0 and later`.
impl fmt::Display for Releases {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let span = |other: Releases| {
            let own = self.without(other);
            let first = own.iter().next()?;
            let last = own.iter().next_back()?;
            let number = |release: Release| format!("{}.{}", release.series().0, release.series().1);
            let end = match Releases::since(last) == Releases::only(last) {
                true => " and later".to_owned(),
                false if first == last => String::new(),
                false => format!(" to {}", number(last)),
            };
            Some(format!("{:?} {}{end}", first.family(), number(first)))
        };
        let spans: Vec<String> = [Releases::VALKEY, Releases::REDIS].into_iter().filter_map(span).collect();
        f.write_str(&spans.join(", "))
    }
}

/// The [`Releases`] from a first release of Redis and a first release of Valkey on; `-` is none. Without arguments: all.
macro_rules! releases {
    () => {
        $crate::settings::Releases::ALL
    };
    (-) => {
        $crate::settings::Releases::NONE
    };
    ($first:ident) => {
        $crate::settings::Releases::since($crate::settings::Release::$first)
    };
    ($redis:tt $valkey:tt) => {
        releases!($redis).and(releases!($valkey))
    };
}

pub(crate) use releases;
