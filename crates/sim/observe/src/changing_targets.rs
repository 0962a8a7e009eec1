//! The targets of each execution of a repeating timeline entry. Its ledger has only one list for all of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::summary::FaultLedger;

/// The targets of the entries that did not always have the same ones, by fault number and time. A clone is cheap.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangingTargets(Arc<BTreeMap<(u32, u64), Vec<String>>>);

impl ChangingTargets {
    /// Notes that a fault's execution at this time has other targets than the previous one.
    pub fn note(&mut self, fault: u32, at_ns: u64, previous: Vec<String>, targets: Vec<String>) {
        let changes = Arc::make_mut(&mut self.0);
        changes.entry((fault, 0)).or_insert(previous);
        changes.insert((fault, at_ns), targets);
    }

    /// The targets of a fault's last execution up to this time.
    pub fn at<'a>(&'a self, fault: u32, ledger: &'a FaultLedger, at_ns: u64) -> &'a [String] {
        self.0.range((fault, 0)..=(fault, at_ns)).next_back().map_or(&ledger.targets, |(_, targets)| targets)
    }
}
