//! The setbacks that a gate counts. Any run with faults has some, and no invariant says how many are too many. But with the
//! same plan, the patched build should have no more than its base.

use std::collections::BTreeMap;

use rcsim_observe::Summary;

use crate::compare::RunFigures;

/// Something that costs a cluster time, service or data.
struct Setback {
    /// In reports and in the files of a gate.
    name: &'static str,
    count: fn(&Summary, &RunFigures) -> u64,
    /// Whether one incident adds many, so that small differences mean nothing.
    comes_in_bulk: bool,
}

const SETBACKS: [Setback; 7] = [
    Setback { name: "full syncs", count: |run, _| events(run, "full-resync"), comes_in_bulk: false },
    Setback {
        name: "broken replication links",
        count: |run, _| events(run, "replication-down"),
        comes_in_bulk: false,
    },
    Setback { name: "failovers without a fault", count: |_, figures| figures.needless, comes_in_bulk: false },
    Setback {
        name: "manual failovers that timed out",
        count: |run, _| events(run, "manual-failover-timed-out"),
        comes_in_bulk: false,
    },
    Setback { name: "exits of a server", count: |run, _| events(run, "exited"), comes_in_bulk: false },
    Setback { name: "lost writes", count: |_, figures| figures.lost, comes_in_bulk: true },
    Setback {
        name: "requests that were not served",
        count: |run, _| run.availability.iter().map(|it| it.operations.saturating_sub(it.answered)).sum(),
        comes_in_bulk: true,
    },
];

/// A setback that comes in bulk counts as more if it exceeds one and a half times the other build's by this.
const BULK_MARGIN: u64 = 10;

/// The setbacks that a run has had, by name.
pub(super) fn count(run: &Summary, figures: &RunFigures) -> BTreeMap<String, u64> {
    let counts = SETBACKS.iter().map(|setback| (setback.name.to_owned(), (setback.count)(run, figures)));
    counts.filter(|(_, count)| *count > 0).collect()
}

/// Whether `own` setbacks of this name are clearly more than `other`.
pub(super) fn are_more(name: &str, own: u64, other: u64) -> bool {
    let comes_in_bulk = SETBACKS.iter().any(|setback| setback.name == name && setback.comes_in_bulk);
    own > if comes_in_bulk { other + other / 2 + BULK_MARGIN } else { other }
}

fn events(run: &Summary, name: &str) -> u64 {
    debug_assert!(rcsim_observe::event_names().contains(&name), "there is no event {name}");
    run.coverage.get(name).copied().unwrap_or(0)
}
