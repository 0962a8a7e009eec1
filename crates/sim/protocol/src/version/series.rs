//! The changes of real releases, which may lie between two simulated versions.

use super::release::Release;
use super::{Change, Version, parse_numbers};

/// The changes of the cluster protocol in which older releases differ from the version that stands in for them. A row has
/// that version, and the first series that agrees with it.
const DIFFERENCES: &[(Version, (u32, u32), &[Change])] = &[
    (
        Version::Redis8,
        (8, 4),
        &[Change::ForeignKeysAreDeleted, Change::ForeignSlotsLookEmpty, Change::TargetsFetchSlots],
    ),
    (Version::Redis8, (8, 6), &[Change::RolesAreAnnounced, Change::SubReplicasAnnounce]),
    (
        Version::Valkey81,
        (8, 1),
        &[
            Change::DemotedReportersAreDropped,
            Change::EveryVoterCountsAtOnce,
            Change::FailedMastersRank,
            Change::ManualElectionIsPrompt,
            Change::MasterEpochDatesRole,
            Change::MeetIsRepeated,
            Change::PausedDeletionCrashes,
            Change::ResetNodeHasFailed,
            Change::ResetNodeKeepsPfail,
            Change::RolesAreAnnounced,
            Change::SavesWaitForTurnEnd,
            Change::SenderEpochDatesRole,
            Change::ShardsVoteAnyTime,
            Change::StaleRolesAreIgnored,
            Change::SuccessorMustBeReplica,
            Change::TimeIsCachedEachTurn,
        ],
    ),
];

/// The release series of a server, such as Valkey 8.0. A simulated node has its own, unless that is older than its model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Series {
    version: Version,
    /// The major and minor number.
    numbers: (u32, u32),
    /// The patch number decides which known bugs are fixed.
    patch: u32,
}

impl Series {
    /// The series of a server whose `--version` prints this product, `Redis` or `Valkey`, and release.
    pub fn of_server(product: &str, release: &str) -> Series {
        let [major, minor, patch] = parse_numbers(release);
        Series { version: Version::of_server(product, release), numbers: (major, minor), patch }
    }

    /// `Redis` or `Valkey`.
    pub const fn vendor(self) -> &'static str {
        Release::newest(self.version.family()).vendor()
    }

    /// The major, minor and patch number of the server.
    pub const fn numbers(self) -> [u32; 3] {
        [self.numbers.0, self.numbers.1, self.patch]
    }

    /// The version that simulates it.
    pub const fn version(self) -> Version {
        self.version
    }

    /// The closest version whose cluster commands it has. Redis 8 has atomic slot migration only since 8.4 (DV-24).
    pub fn version_with_its_commands(self) -> Version {
        match self.version.has(Change::TargetsFetchSlots) && !self.has(Change::TargetsFetchSlots) {
            true => Version::Redis74,
            false => self.version(),
        }
    }

    /// Whether this series has a change, and so differs from Redis 7.0.15 in that point. Outside the cluster protocol, the
    /// answer is that of its version.
    pub fn has(self, change: Change) -> bool {
        let differs = DIFFERENCES.iter().any(|(version, first, changes)| {
            *version == self.version.model() && self.numbers < *first && changes.contains(&change)
        });
        self.version.has(change) != differs
    }
}

impl From<Version> for Series {
    fn from(version: Version) -> Series {
        // The node of an older series has the bugs of its model.
        let is_older = version.series() < version.model().series();
        let [major, minor, patch] = if is_older { version.model() } else { version }.release();
        Series { version, numbers: (major, minor), patch }
    }
}

impl From<Release> for Series {
    fn from(release: Release) -> Series {
        let numbers = release.series();
        let version = Version::of_exact_release(release.family(), [numbers.0, numbers.1, release.patch()]);
        Series { version, numbers, patch: release.patch() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_release_without_atomic_migration_has_the_commands_of_an_earlier_version() {
        let releases = [("Redis", "8.0.2"), ("Redis", "8.4.0"), ("Valkey", "8.0.1")];
        let versions = releases.map(|(product, release)| {
            Series::of_server(product, release).version_with_its_commands().model()
        });
        assert_eq!(versions, [Version::Redis74, Version::Redis8, Version::Valkey81]);
    }

    #[test]
    fn a_simulated_version_has_exactly_its_own_changes() {
        for (version, ..) in Version::ALL {
            let series = Series::from(*version);
            assert!(
                Change::ALL.iter().all(|it| series.has(it.change) == version.has(it.change)),
                "{version}"
            );
        }
    }

    #[test]
    fn a_release_between_two_versions_has_a_change_from_the_series_that_brought_it() {
        let redis = |release| Series::of_server("Redis", release).has(Change::ForeignKeysAreDeleted);
        assert_eq!(
            ["7.4.7", "8.0.2", "8.2.1", "8.4.0", "8.10.0"].map(redis),
            [false, false, false, true, true]
        );
        let valkey = |release| Series::of_server("Valkey", release).has(Change::PausedDeletionCrashes);
        assert_eq!(["8.0.1", "8.1.1"].map(valkey), [true, false]);
    }
}
