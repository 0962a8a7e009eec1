//! The times in which the others held a node for failed.

use rcsim_protocol::SharedSort;

use crate::fault::Fault;
use crate::incident::LoggedIncident;
use crate::reading::said::LogStatement;
use crate::timeout::{TO_FAIL, TO_PFAIL};

/// A FAIL follows the answer of another ID within this time.
const MISMATCH_MS: i64 = 500;
/// A node that has been back for this long can only be marked FAIL for a new reason.
const SETTLED_MS: i64 = 3_000;

/// From the first FAIL of a node to the first sign that it is back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NodeOutage {
    /// The node.
    pub(crate) subject: usize,
    /// The first PFAIL, if a log has it.
    pub(crate) suspected_ms: Option<i64>,
    /// The first FAIL.
    pub(crate) failed_ms: i64,
    /// When FAIL was first taken off it.
    pub(crate) cleared_ms: Option<i64>,
    /// Whether it may have been back long before that.
    pub(crate) is_late: bool,
    /// When its previous outage ended.
    back_since_ms: Option<i64>,
    /// The node that marked it first, if it has a name.
    pub(crate) by: Option<usize>,
}

impl NodeOutage {
    /// When the node was lost, by the time that it takes to notice it.
    pub(crate) fn began_ms(&self, timeout_ms: i64) -> i64 {
        match self.suspected_ms {
            Some(at_ms) => at_ms - timeout_ms * TO_PFAIL / 100,
            None => self.failed_ms - timeout_ms * TO_FAIL / 100,
        }
    }

    /// Whether the end of the node's process explains it.
    pub(crate) fn is_end_of_process(&self, known: &[Fault], timeout_ms: i64) -> bool {
        known.iter().any(|fault| {
            let began = fault.at_ms - fault.within_ms;
            fault.kind.ends_process()
                && fault.nodes.contains(&self.subject)
                && self.back_since_ms.is_none_or(|back_ms| back_ms < fault.at_ms)
                && (began..began + 12 * timeout_ms).contains(&self.failed_ms)
        })
    }

    /// Whether it is about this node at this time.
    pub(crate) fn contains(&self, node: usize, at_ms: i64) -> bool {
        self.subject == node
            && self.failed_ms <= at_ms
            && self.cleared_ms.is_none_or(|cleared| at_ms <= cleared)
    }
}

/// All outages, in order.
pub(crate) fn outages(incident: &LoggedIncident) -> Vec<NodeOutage> {
    let mut outages: Vec<NodeOutage> = Vec::new();
    let mut changes: Vec<(i64, usize, StateChange)> = Vec::new();
    for (index, member) in incident.members.iter().enumerate() {
        for moment in member.moments() {
            let (id, change) = match moment.said {
                LogStatement::Pfail(id) | LogStatement::Reported(_, id) => (id, StateChange::Suspected),
                LogStatement::Fail(id) => (id, StateChange::Failed(Some(index))),
                LogStatement::FailReceived(by, id) => (id, StateChange::Failed(incident.member(by))),
                LogStatement::FailCleared(id) => (id, StateChange::Cleared),
                LogStatement::FailExpired(id) => (id, StateChange::Expired),
                _ => continue,
            };
            changes.extend(incident.member(id).map(|subject| (moment.at_ms, subject, change)));
        }
    }
    changes.shared_sort();
    let mut suspected: Vec<Option<i64>> = vec![None; incident.members.len()];
    for (at_ms, subject, change) in changes {
        let last = outages.iter_mut().rfind(|outage| outage.subject == subject);
        match (change, last) {
            (StateChange::Suspected, last) => {
                if last.is_none_or(|outage| outage.cleared_ms.is_some()) {
                    // An old suspicion that came to nothing has nothing to do with a new one.
                    let known = suspected[subject].filter(|known| at_ms - known < 60_000);
                    suspected[subject] = known.or(Some(at_ms));
                }
            }
            (StateChange::Failed(_), Some(outage))
                if outage.cleared_ms.is_none_or(|cleared| at_ms < cleared + 200) => {}
            (StateChange::Failed(by), last) => {
                // A node may be marked again just after its return, for old suspicions.
                let back_since_ms =
                    last.and_then(|last| last.cleared_ms).filter(|back_ms| at_ms - back_ms > SETTLED_MS);
                let suspected_ms = suspected[subject].take();
                let failed_ms = at_ms;
                outages.push(NodeOutage {
                    subject,
                    suspected_ms,
                    failed_ms,
                    cleared_ms: None,
                    is_late: false,
                    back_since_ms,
                    by,
                });
            }
            (StateChange::Cleared | StateChange::Expired, Some(outage)) => {
                if outage.cleared_ms.is_none() {
                    (outage.cleared_ms, outage.is_late) = (Some(at_ms), change == StateChange::Expired);
                }
                suspected[subject] = None;
            }
            (StateChange::Cleared | StateChange::Expired, None) => {}
        }
    }
    outages.retain(|outage| !is_replaced_id(incident, outage));
    outages
}

/// Whether the node was marked FAIL because its address answered with another ID, as Valkey does: it was not out of reach.
fn is_replaced_id(incident: &LoggedIncident, outage: &NodeOutage) -> bool {
    let is_mismatch = |said: &LogStatement| {
        matches!(said, LogStatement::Notice(notice)
            if notice.kind.word == "other-id-at-address" && notice.about.and_then(|id| incident.member(id)) == Some(outage.subject))
    };
    incident.members.iter().any(|member| member.said_near(outage.failed_ms, MISMATCH_MS, is_mismatch))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum StateChange {
    Suspected,
    Failed(Option<usize>),
    Cleared,
    Expired,
}
