//! The versions that have each bug.
//!
//! A fix is named by the [`Change`] through which the simulated node has it, so that node and table cannot disagree.

use rcsim_protocol::{Change, Series, Version};

use super::{Bug, Presence};

/// The bugs that only binaries have, and that no [`Change`] separates from their fix, with the release series that have
/// shown them in real time.
const SEEN_IN: &[(&str, &[(&str, &str)])] = &[
    ("X-50", &[("Redis", "8.0"), ("Valkey", "8.1")]),
    ("X-53", &[("Valkey", "8.0")]),
    ("X-54", &[("Valkey", "8.0"), ("Valkey", "8.1")]),
    ("X-56", &[("Redis", "8.6")]),
    ("X-57", &[("Valkey", "8.0"), ("Valkey", "8.1")]),
    ("X-62", &[("Valkey", "8.0")]),
    ("X-64", &[("Valkey", "8.0")]),
    ("X-65", &[("Valkey", "8.0")]),
    ("X-68", &[("Redis", "7.4"), ("Redis", "8.6"), ("Valkey", "8.0"), ("Valkey", "8.1")]),
    ("X-70", &[("Redis", "8.6"), ("Redis", "8.8")]),
    ("X-71", &[("Redis", "7.2"), ("Redis", "7.4"), ("Redis", "8.6"), ("Redis", "8.8")]),
    ("X-72", &[("Valkey", "9.0"), ("Valkey", "9.1")]),
    ("X-73", &[("Redis", "8.6"), ("Redis", "8.8")]),
    ("X-74", &[("Redis", "8.6"), ("Redis", "8.8")]),
];

impl Bug {
    /// Whether servers of this version or release series have the bug. Never [`Presence::Later`].
    pub fn presence_in(&self, version: impl Into<Series>) -> Presence {
        let version: Series = version.into();
        let only_if = |has_it| if has_it { Presence::Yes } else { Presence::No };
        let fixed_by = |change| if version.has(change) { Presence::No } else { self.presence };
        let lessened_by = |change| if version.has(change) { Presence::Partly } else { self.presence };
        if let Some((_, seen)) = SEEN_IN.iter().find(|(id, _)| *id == self.id) {
            return only_if(
                seen.iter().any(|(product, release)| Series::of_server(product, release) == version),
            );
        }
        match self.id {
            "EL-03" => fixed_by(Change::NewShardSyncsFully),
            "EL-05" => fixed_by(Change::RefusedLearnOwners),
            "EL-06" => lessened_by(Change::FailedMastersRank),
            "EL-07" => fixed_by(Change::SmallerIdBreaksTies),
            "EP-09" | "X-61" => {
                only_if(version.has(Change::SuccessorIsKnown) && !version.has(Change::StaleRolesAreIgnored))
            }
            "X-66" => lessened_by(Change::EpochsComeFromMasters),
            "FD-01" => fixed_by(Change::ReportsComeFromVoters),
            "FD-02" => lessened_by(Change::OnlyVoterFailsAlone),
            "SL-01" => lessened_by(Change::MovedSlotsAreClaimed),
            "SL-03" => lessened_by(Change::SuccessorIsKnown),
            "SL-10" => only_if(version.has(Change::SuccessorIsKnown)),
            "MI-01" | "MI-10" => fixed_by(Change::SetslotReplicatesFirst),
            "MI-02" => lessened_by(Change::SetslotReplicatesFirst),
            "RM-06" => lessened_by(Change::SlotlessMasterReplaced),
            "RM-07" => lessened_by(Change::ShardsStayTogether),
            "HS-02" => fixed_by(Change::MeetIsRepeated),
            "HS-04" => lessened_by(Change::ForgetSpreads),
            "HS-06" => fixed_by(Change::GossipMovesReplication),
            "NC-02" => lessened_by(Change::ResetNodeHasFailed),
            "NC-12" | "X-6" => fixed_by(Change::ConfigIsReplaced),
            "BT-7" => fixed_by(Change::ForeignKeysAreDeleted),
            "X-1" => fixed_by(Change::StaleElectionsEnd),
            "X-5" => fixed_by(Change::SubReplicaMovesAtOnce),
            // Valkey 9.0 keeps such reports again (DV-5).
            "X-8" => only_if(!version.has(Change::DemotedReportersAreDropped)),
            "X-12" => lessened_by(Change::LostKeysArePropagated),
            "X-22" => only_if(
                version.has(Change::SubReplicaMovesAtOnce)
                    && !(version.has(Change::SenderEpochDatesRole)
                        && version.has(Change::StaleRolesAreIgnored)),
            ),
            // It takes a later version to write the file or the payload.
            "X-23" | "X-39" => only_if(version.version().snapshots() > Version::default().snapshots()),
            "X-24" => only_if(version.has(Change::ClientsHaveAddress)),
            "X-29" => only_if(version.has(Change::PausedDeletionCrashes)),
            "X-30" => only_if(version.has(Change::SetslotReplicatesFirst)),
            "X-31" | "X-34" | "X-35" => only_if(version.has(Change::SlotsMoveWhole)),
            "X-36" => only_if(version.has(Change::TargetsFetchSlots)),
            "X-38" => only_if(version.has(Change::SavesWaitForTurnEnd)),
            // The model never has these, so the changes only name the releases that do.
            "X-51" => fixed_by(Change::FailedMastersRank),
            "X-52" | "X-55" | "X-59" | "X-69" => only_if(version.has(Change::SetslotReplicatesFirst)),
            "X-63" => only_if(version.has(Change::ShardIds)),
            "X-60" => only_if(version.has(Change::SlotsMoveWhole)),
            "X-58" => only_if(version.has(Change::ConfigIsReplaced)),
            "X-33" => fixed_by(Change::RolesAreAnnounced),
            _ => self.presence,
        }
    }

    /// The release series that have shown the bug and that no simulated version models: `Valkey 8.0`.
    pub fn releases_without_model(&self) -> Vec<String> {
        let has_model =
            |series: Series| Version::ALL.iter().any(|(version, ..)| Series::from(*version) == series);
        let seen = SEEN_IN.iter().filter(|(id, _)| *id == self.id).flat_map(|(_, seen)| seen.iter());
        seen.filter(|(product, release)| !has_model(Series::of_server(product, release)))
            .map(|(product, release)| format!("{product} {release}"))
            .collect()
    }

    /// Whether servers of this version have the bug, or a part of it.
    pub fn is_in(&self, version: impl Into<Series>) -> bool {
        matches!(self.presence_in(version), Presence::Yes | Presence::Partly)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{bug, bugs};

    fn versions() -> impl Iterator<Item = Version> {
        Version::ALL.iter().map(|(version, ..)| *version)
    }

    #[test]
    fn the_versions_of_a_bug_agree_with_its_presence_in_7_0_15() {
        for bug in bugs() {
            assert!(versions().all(|version| bug.presence_in(version) != Presence::Later), "{}", bug.id);
            let is_later = bug.presence == Presence::Later;
            let expected = if is_later { Presence::No } else { bug.presence };
            assert_eq!(bug.presence_in(Version::Redis70), expected, "{}", bug.id);
            let is_seen = SEEN_IN.iter().any(|(id, _)| *id == bug.id);
            assert!(!is_later || is_seen || versions().any(|version| bug.is_in(version)), "{}", bug.id);
        }
    }

    #[test]
    fn a_bug_is_gone_from_the_latest_versions_exactly_if_its_cure_names_one() {
        for bug in bugs().filter(|bug| bug.presence == Presence::Yes) {
            let names_a_fix = bug.cured.starts_with("Redis ") || bug.cured.starts_with("Valkey ");
            assert_eq!(!bug.is_in(Version::Valkey91), names_a_fix, "{}: {}", bug.id, bug.cured);
        }
    }

    #[test]
    fn a_fix_in_one_family_leaves_the_bug_in_the_other() {
        let slotless = bug("FD-01").expect("a known bug");
        assert!(slotless.is_in(Version::Redis8) && !slotless.is_in(Version::Valkey81));
    }
}
