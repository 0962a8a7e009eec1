//! Forks that blocked a node for long enough to be a fault.

use crate::fault::{Fault, FaultKind};
use crate::incident::LoggedIncident;
use crate::outage::NodeOutage;
use crate::reading::said::LogStatement;
use crate::reading::time::clock;

/// A node that continues after a standstill learns within this time what it has missed.
pub(crate) const CATCHING_UP_MS: i64 = 1_000;

/// The forks that outlasted the node timeout, or during which their node was marked FAIL or replaced.
pub(crate) fn faults(incident: &LoggedIncident, outages: &[NodeOutage], timeout_ms: i64) -> Vec<Fault> {
    let mut faults = Vec::new();
    for (node, member) in incident.members.iter().enumerate() {
        for moment in member.moments() {
            let LogStatement::SlowFork(for_ms) = moment.said else { continue };
            let began_ms = moment.at_ms - for_ms;
            let ended_ms = moment.at_ms;
            let is_missed =
                outages.iter().any(|it| it.subject == node && (began_ms..ended_ms).contains(&it.failed_ms));
            let mut after = member.between(ended_ms, ended_ms + CATCHING_UP_MS).iter();
            let is_replaced = incident.is_master(node, began_ms) == Some(true)
                && after.any(|it| matches!(it.said, LogStatement::Reconfigured(_)));
            if for_ms >= timeout_ms || is_missed || is_replaced {
                let because = format!(
                    "a fork took {} s: it announced a child process at {}, and had started it at {}",
                    for_ms / 1_000,
                    clock(began_ms),
                    clock(ended_ms)
                );
                faults.push(Fault {
                    until_ms: Some(ended_ms),
                    or: vec!["its host or disk stalled, or its clock jumped, between these two lines"],
                    ..Fault::said(began_ms, FaultKind::Pause, node, because)
                });
            }
        }
    }
    faults
}
