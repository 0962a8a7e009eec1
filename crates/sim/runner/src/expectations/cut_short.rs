//! Finds the missed expectations that a run could still have met, had it not been stopped by its budget or by the user.

use rcsim_scenario::{Expectation, LostWrites};

use super::miss::Miss;

/// Whether more time could undo this miss of an expectation about the whole run. `number` is what it has counted so
/// far, if it is about the operations of clients or about time.
pub(super) fn may_still_hold(spec: &Expectation, miss: Miss, number: u64) -> bool {
    match spec {
        Expectation::Eventually { .. }
        | Expectation::Event { .. }
        | Expectation::Seen { .. }
        | Expectation::Never { .. } => miss == Miss::Unseen,
        Expectation::LostAcknowledgedWrites(LostWrites { count, .. })
        | Expectation::Answered { count, .. }
        | Expectation::StaleReads { count, .. } => number < count.at_least,
        Expectation::LongestOutage { limits, .. } | Expectation::TimeDown { limits, .. } => {
            limits.0.at_least.is_some_and(|least| number < least.as_nanos())
        }
        Expectation::ServedAgain { .. } => false,
        Expectation::Linearizable(wanted) => !wanted,
        Expectation::Finding(_)
        | Expectation::Availability { .. }
        | Expectation::Now { .. }
        | Expectation::Owner { .. }
        | Expectation::Role { .. } => true,
    }
}

#[cfg(test)]
mod tests {
    use rcsim_scenario::Count;

    use super::{Expectation, LostWrites, Miss, may_still_hold};

    #[test]
    fn more_time_can_raise_a_count_but_not_lower_it() {
        let count = Count { at_least: 2, at_most: Some(5) };
        for spec in [
            Expectation::LostAcknowledgedWrites(LostWrites { count, ..LostWrites::NONE }),
            Expectation::Answered { count, client: None },
            Expectation::StaleReads { count, client: None },
        ] {
            assert!(may_still_hold(&spec, Miss::Broken, 1), "{spec:?}");
            assert!(!may_still_hold(&spec, Miss::Broken, 6), "{spec:?}");
        }
    }
}
