//! The rules whose absence causes the same findings as a known weakness.
//!
//! A node that runs without a rule is no real server. If the missing rule can have caused a finding, it is not certain
//! that real servers would show it, so no weakness explains it.

use rcsim_protocol::{Rule, RuleSet};

use super::*;

/// The rules behind every vote and promotion in nodes.conf.
const OF_THE_FILE: &[Rule] = &[
    Rule::ConfigIsSynced,
    Rule::CutAfterSync,
    Rule::BlankLinesAreSkipped,
    Rule::VoteIsDurable,
    Rule::VoteIsRemembered,
    Rule::PromotionIsDurable,
];

/// For a weakness, the rules whose absence leaves the same evidence, whichever invariant is violated.
const LOOK_ALIKES: &[(&str, &[Rule])] = &[
    (FOREIGN_CANDIDATE, &[Rule::DataAge]),
    (UNSYNCED_SUCCESSOR, &[Rule::DataAge]),
    (EMPTY_HANDOVER, &[Rule::OffsetIsReached]),
    (MISSED_EPOCH, &[Rule::ConfigEpochIsLearned]),
    (SIBLINGS_COLLIDE, &[Rule::RankDelays]),
    (RANK_ONLY_DELAYS, &[Rule::RankDelays]),
    (ASSIGNED_BY_HAND, &[Rule::ImportTakesEpoch]),
    (HANDED_TO_THE_DEAD, &[Rule::ImportIsTold]),
    (RELEASED_SLOTS, &[Rule::PromotionIsTold, Rule::PromotionIsDurable]),
    (STALE_MARK, &[Rule::UpdatesTellClaims]),
    (FALSE_UPDATE, &[Rule::UpdatesTellClaims, Rule::DroppedSlotsAreFree]),
    (UNSYNCED_PROMOTION, &[Rule::PromotionIsDurable, Rule::ConfigIsSynced]),
    (RUNAWAY_REPLICA, &[Rule::OrphansWait, Rule::SmallestIdMoves, Rule::BarrierIsKept]),
    (ALL_MOVED, &[Rule::AddressesAreFollowed]),
    (UNSAVED_VOTE, OF_THE_FILE),
    (TORN_FILE, OF_THE_FILE),
    (UNREADABLE_FILE, OF_THE_FILE),
    (EMPTY_FILE, &[Rule::CutAfterSync]),
];

/// Whether one of the `missing` rules can cause a violation of this invariant that looks like this weakness.
pub(crate) fn is_imitated(weakness: &str, invariant: &str, missing: RuleSet) -> bool {
    let look_alikes =
        LOOK_ALIKES.iter().find(|(name, _)| *name == weakness).map_or(&[][..], |(_, rules)| rules);
    missing.iter().any(|rule| rule.describe().protects.contains(&invariant) || look_alikes.contains(&rule))
}
