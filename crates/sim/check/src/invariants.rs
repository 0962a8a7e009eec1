//! The list of all invariants.

use std::sync::LazyLock;

use rcsim_observe::FindingKind;
use rcsim_protocol::SharedSort;

use crate::expected::EXPECTED_RESULTS;
use crate::invariant::{Described, Invariant, InvariantInfo, register};
use crate::{ledger, liveness, recovery, safety};

register! {
    recovery => recovery::Recovery,
}

/// A new checker for each invariant, safety first, by number. S10 has none: the runner asks its ledger for the losses.
pub(crate) fn checkers() -> Vec<Box<dyn Invariant>> {
    let mut all =
        Vec::from_iter([safety::registered(), registered(), liveness::registered()].into_iter().flatten());
    all.shared_sort_by_key(|checker| order(checker.description()));
    all
}

/// All invariants, safety first, by number.
pub fn invariants() -> &'static [InvariantInfo] {
    static ALL: LazyLock<Vec<InvariantInfo>> = LazyLock::new(|| {
        let mut all: Vec<InvariantInfo> = checkers().iter().map(|checker| *checker.description()).collect();
        all.push(ledger::DESCRIPTION);
        all.shared_sort_by_key(order);
        all
    });
    &ALL
}

/// The invariant with this id, or `audit` or `drill`, ignoring case.
pub fn describe(id: &str) -> Option<&'static InvariantInfo> {
    invariants().iter().chain(EXPECTED_RESULTS).find(|description| description.id.eq_ignore_ascii_case(id))
}

fn order(invariant: &InvariantInfo) -> (FindingKind, usize, &'static str) {
    (invariant.kind, invariant.id.len(), invariant.id)
}

#[cfg(test)]
mod tests;
