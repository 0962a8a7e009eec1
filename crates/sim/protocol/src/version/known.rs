//! The release series that rcsim knows, whether or not they have a model of their own.

use super::ServerFamily::{self, Redis, Valkey};
use super::Version;

/// A series, such as Redis 8.4.
pub(super) struct KnownSeries {
    family: ServerFamily,
    /// The numbers of its newest release that rcsim knows.
    pub(super) newest: [u32; 3],
    /// The version of its RDB files (DV-68).
    pub(super) snapshots: u16,
}

const fn series(family: ServerFamily, newest: [u32; 3], snapshots: u16) -> KnownSeries {
    KnownSeries { family, newest, snapshots }
}

/// Older series come first.
const ALL: &[KnownSeries] = &[
    series(Redis, [7, 0, 15], 10),
    series(Redis, [7, 2, 17], 11),
    series(Redis, [7, 4, 12], 12),
    series(Redis, [8, 0, 6], 12),
    series(Redis, [8, 2, 13], 12),
    series(Redis, [8, 4, 10], 12),
    series(Redis, [8, 6, 10], 13),
    series(Redis, [8, 8, 6], 14),
    series(Redis, [8, 10, 5], 15),
    series(Redis, [8, 12, 2], 17),
    series(Valkey, [8, 0, 14], 11),
    series(Valkey, [8, 1, 13], 11),
    series(Valkey, [9, 0, 9], 80),
    series(Valkey, [9, 1, 5], 80),
    series(Valkey, [9, 2, 2], 81),
];

impl KnownSeries {
    pub(super) fn find(family: ServerFamily, series: (u32, u32)) -> Option<&'static KnownSeries> {
        ALL.iter().find(|it| it.family == family && it.series() == series)
    }

    /// The newest series of the family that is not newer than this one.
    pub(super) fn up_to(family: ServerFamily, series: (u32, u32)) -> Option<&'static KnownSeries> {
        ALL.iter().rfind(|it| it.family == family && it.series() <= series)
    }

    /// The series of a version, or else the last one before it.
    pub(super) fn nearest(version: Version) -> &'static KnownSeries {
        KnownSeries::up_to(version.family(), version.series())
            .expect("no version is older than all known series")
    }

    fn series(&self) -> (u32, u32) {
        (self.newest[0], self.newest[1])
    }
}
