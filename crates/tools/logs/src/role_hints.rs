//! Hints at the roles of nodes without a log. They are too weak for the answer, but better than chance for the scenario.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::Gather;

use crate::incident::LoggedIncident;
use crate::reading::said::LogStatement;

/// Lines of one turn of the event loop are this close.
const SAME_TURN_MS: i64 = 10;
/// The first election follows a FAIL within this time.
const ELECTION_MS: i64 = 10_000;

/// The nodes that must have owned slots: their FAIL took the cluster down at once, or was cleared only after a delay
/// (FD-14).
pub(crate) fn masters_with_slots(incident: &LoggedIncident) -> BTreeSet<usize> {
    let logs = || incident.members.iter().map(|member| member.moments());
    let needed = logs()
        .flat_map(|moments| moments.windows(2))
        .filter(|pair| {
            pair[1].said == LogStatement::StateFail && pair[1].at_ms - pair[0].at_ms <= SAME_TURN_MS
        })
        .filter_map(|pair| pair[0].said.failed());
    let delayed = logs().flatten().filter_map(|moment| match moment.said {
        LogStatement::FailExpired(id) => Some(id),
        _ => None,
    });
    let ids: BTreeSet<_> = needed.chain(delayed).gather();
    ids.into_iter().filter_map(|id| incident.member(id)).gather()
}

/// For each candidate, the node that its first voter had marked FAIL last: probably its master.
pub(crate) fn replaced_masters(incident: &LoggedIncident) -> BTreeMap<usize, usize> {
    let mut masters = BTreeMap::new();
    for member in &incident.members {
        let mut failed = None;
        for moment in member.moments() {
            failed = moment.said.failed().map(|id| (moment.at_ms, id)).or(failed);
            if let (LogStatement::VoteGranted(candidate, _), Some((at_ms, id))) = (&moment.said, failed)
                && moment.at_ms - at_ms <= ELECTION_MS
                && *candidate != id
            {
                masters.entry(*candidate).or_insert(id);
            }
        }
    }
    masters
        .into_iter()
        .filter_map(|(candidate, master)| incident.member(candidate).zip(incident.member(master)))
        .gather()
}
