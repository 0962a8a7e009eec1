//! Times in which a node had lost the majority of the masters and had marked no node as failed: it was cut off.

use std::collections::BTreeSet;

use rcsim_protocol::SharedSort;

use crate::incident::{IncidentMember, LoggedIncident};
use crate::reading::id::LoggedId;
use crate::reading::said::LogStatement;

/// From the beginning of a partition to the loss of the majority: hundredths of the node timeout.
pub(crate) const TO_MINORITY: i64 = 125;
/// A state that changes for a shorter time is one between two messages.
const SHORTEST_MS: i64 = 300;
/// Nodes that have just found each other again may lose the majority for a moment.
const REUNION_MS: i64 = 500;

/// One such time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Isolation {
    /// When it had lost the majority.
    pub(crate) since_ms: i64,
    /// When the cluster was up for it again.
    pub(crate) until_ms: Option<i64>,
    /// When it first heard of something that only a majority decides.
    pub(crate) heard_ms: Option<i64>,
    /// The node.
    pub(crate) node: usize,
}

/// All of them, in order.
pub(crate) fn isolations(incident: &LoggedIncident) -> Vec<Isolation> {
    let members = incident.members.iter().enumerate();
    let mut isolations: Vec<Isolation> = members.flat_map(|(node, member)| of_member(node, member)).collect();
    isolations.shared_sort();
    isolations
}

fn of_member(node: usize, member: &IncidentMember) -> Vec<Isolation> {
    // A process that has not yet seen the cluster work has not lost anything: Valkey logs "minority" while a new node is alone.
    let mut is_joining = false;
    let mut found: Vec<Isolation> = Vec::new();
    let mut since: Option<i64> = None;
    let mut failed: BTreeSet<LoggedId> = BTreeSet::new();
    let mut heard_ms = None;
    for moment in member.moments() {
        let at_ms = moment.at_ms;
        let is_news = matches!(
            moment.said,
            LogStatement::Fail(_)
                | LogStatement::FailReceived(..)
                | LogStatement::FailCleared(_)
                | LogStatement::VoteGranted(..)
                | LogStatement::Reconfigured(_)
        );
        if is_news && since.is_some() {
            heard_ms.get_or_insert(at_ms);
        }
        match &moment.said {
            LogStatement::Fail(subject) | LogStatement::FailReceived(_, subject) => {
                failed.insert(*subject);
            }
            LogStatement::FailCleared(subject) | LogStatement::FailExpired(subject) => {
                failed.remove(subject);
            }
            LogStatement::Starting | LogStatement::Identity(..) => {
                failed.clear();
                (since, heard_ms, is_joining) = (None, None, true);
            }
            LogStatement::InMinority if !is_joining => {
                since.get_or_insert(at_ms);
            }
            // Without the slots of a failed master the cluster is down for all.
            LogStatement::StateFail if failed.is_empty() && !is_joining => {
                let is_other_cause =
                    |said: &LogStatement| said.failed().is_some() || *said == LogStatement::SlotsUncovered;
                if !member.said_near(at_ms, 200, is_other_cause) {
                    since.get_or_insert(at_ms);
                }
            }
            LogStatement::StateOk => {
                is_joining = false;
                let long = since.take().filter(|since_ms| at_ms - since_ms > SHORTEST_MS);
                let heard_ms = heard_ms.take();
                let is_reunion = |since_ms: i64| {
                    let last_ms = found.last().and_then(|last| last.until_ms);
                    last_ms.is_some_and(|last_ms| since_ms - last_ms < REUNION_MS)
                };
                let long = long.filter(|since_ms| !is_reunion(*since_ms));
                let ended = |since_ms| Isolation { since_ms, until_ms: Some(at_ms), heard_ms, node };
                found.extend(long.map(ended));
            }
            _ => {}
        }
    }
    found.extend(since.map(|since_ms| Isolation { since_ms, until_ms: None, heard_ms, node }));
    found
}

/// When a node that others missed at a time had itself lost others; the same time if it had not.
pub(crate) fn lost_others_ms(member: &IncidentMember, at_ms: i64) -> i64 {
    let mut since = None;
    for moment in member.moments().iter().take_while(|moment| moment.at_ms <= at_ms) {
        match moment.said {
            LogStatement::StateOk => since = None,
            LogStatement::StateFail
            | LogStatement::InMinority
            | LogStatement::Pfail(_)
            | LogStatement::MasterSilent
            | LogStatement::Reported(..) => {
                since.get_or_insert(moment.at_ms);
            }
            _ => {}
        }
    }
    since.unwrap_or(at_ms)
}

/// How long masters waited after their return until the cluster was up for them: the node timeout, if it is below five seconds.
pub(crate) fn rejoin_delay_ms(incident: &LoggedIncident, isolations: &[Isolation]) -> Option<i64> {
    let is_master = |node: usize, at_ms: i64| incident.is_master(node, at_ms) == Some(true);
    let mut delays: Vec<i64> = isolations
        .iter()
        .filter_map(|isolation| {
            let until_ms = isolation.until_ms.filter(|until_ms| is_master(isolation.node, *until_ms))?;
            let cleared = incident.members.iter().flat_map(IncidentMember::moments).filter_map(|moment| {
                match moment.said {
                    LogStatement::FailCleared(_) | LogStatement::FailExpired(_) => Some(moment.at_ms),
                    _ => None,
                }
            });
            // Replicas do not wait.
            let replicas = isolations
                .iter()
                .filter_map(|other| other.until_ms.filter(|until_ms| !is_master(other.node, *until_ms)));
            let back =
                cleared.chain(replicas).filter(|at_ms| (isolation.since_ms + 1..=until_ms).contains(at_ms));
            Some(until_ms - back.min()?).filter(|delay_ms| (400..=4_800).contains(delay_ms))
        })
        .collect();
    delays.shared_sort();
    delays.get(delays.len() / 2).copied()
}
