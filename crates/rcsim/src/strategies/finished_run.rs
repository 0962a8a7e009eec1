//! What a check of a property sees: the measures and the history of a run that has ended.

use std::time::Duration;

use rcsim_observe::{Loss, Operation, Record, Summary};

use crate::ClusterView;

/// A run that has ended, for [`Property::check`](super::Property::check). Its figures are those of the run's report.
#[derive(Clone, Copy)]
pub struct FinishedRun<'a> {
    pub(super) summary: &'a Summary,
    pub(super) cluster: ClusterView<'a>,
}

impl<'a> FinishedRun<'a> {
    /// The length of each period in which at least one slot was down. One that has not ended counts until the run's end.
    pub fn outages(self) -> impl Iterator<Item = Duration> + 'a {
        self.summary.impact.downtimes.iter().map(|outage| Duration::from_nanos(outage.length_ns()))
    }

    /// The longest of the [`outages`](Self::outages); zero if there was none.
    pub fn longest_outage(self) -> Duration {
        self.outages().max().unwrap_or_default()
    }

    /// The acknowledged writes that were lost.
    pub fn losses(self) -> &'a [Loss] {
        &self.summary.losses
    }

    /// All operations of the simulated clients, in the order in which they ended.
    pub fn operations(self) -> &'a [Operation] {
        &self.summary.operations
    }

    /// All events of the nodes and the faults, in order.
    pub fn events(self) -> &'a [Record] {
        &self.summary.records
    }

    /// The cluster at the end.
    pub fn cluster(self) -> ClusterView<'a> {
        self.cluster
    }

    /// The names of the keys that clients have used, and that more than one master has at the end.
    pub fn duplicated_keys(self) -> Vec<&'a str> {
        let used = std::collections::BTreeSet::from_iter(self.operations().iter().map(|it| &*it.key));
        let copies = |key: &str| self.cluster.masters().filter(|master| master.has_key(key)).count();
        used.into_iter().filter(|key| copies(key) > 1).collect()
    }

    /// Everything else that is known about the run.
    pub fn summary(self) -> &'a Summary {
        self.summary
    }
}

impl std::fmt::Debug for FinishedRun<'_> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&crate::verdict_line(self.summary))
    }
}
