//! Messages that both the sender and the receiver log: a sync request, and a request for votes.
//!
//! Such a message cannot arrive before it was sent, so a single one can show that two clocks differ.

use std::collections::BTreeMap;

use rcsim_protocol::SharedSort;

use super::CLOSE_MS;
use crate::identity::OwnIds;
use crate::reading::id::LoggedId;
use crate::reading::log::{Log, TimedStatement};
use crate::reading::said::LogStatement;

/// A node that has got a new master is answered by it within this time, or may have got yet another one.
const FIRST_SYNC_MS: i64 = 10_000;

/// No replication ID confirms that two lines are of the same partial resync. If they are further apart than this, it is
/// more likely that the logs cover different days.
const MOST_PARTIAL_LEAD_MS: i64 = 7_200_000;

/// A line of a log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct End {
    /// The index of the log.
    pub(crate) log: usize,
    pub(crate) at_ms: i64,
}

/// A request for votes, and a vote that answers it. The candidate's ID and the epoch identify it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Vote {
    pub(crate) requested: End,
    pub(crate) granted: End,
}

/// A sync request that a known master has answered.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SyncRequest {
    pub(crate) sent: End,
    /// When the replica had the answer, by its clock.
    pub(crate) answered_ms: i64,
    /// The index of the master's log.
    pub(crate) master: usize,
    /// When the master got it, by its clock, if only one of its lines can be meant.
    pub(crate) received_ms: Option<i64>,
}

/// The sync requests that cannot be told apart: those to one master, with the replication ID of a full sync, or without
/// one for a partial resync.
type Kind<'a> = (usize, Option<&'a str>);

/// All votes whose candidate has a log.
pub(crate) fn votes(logs: &[(&OwnIds, &Log)]) -> Vec<Vote> {
    let mut requests = BTreeMap::new();
    for (index, (ids, log)) in logs.iter().enumerate().filter(|(_, (ids, _))| !ids.is_guessed) {
        for moment in &log.moments {
            let LogStatement::ElectionStarted(epoch) = moment.said else { continue };
            for id in &ids.all {
                requests.entry((*id, epoch)).or_insert(End { log: index, at_ms: moment.at_ms });
            }
        }
    }
    let mut votes = Vec::new();
    for (index, (_, log)) in logs.iter().enumerate() {
        for moment in &log.moments {
            if let LogStatement::VoteGranted(candidate, epoch) = moment.said
                && let Some(&requested) = requests.get(&(candidate, epoch))
            {
                votes.push(Vote { requested, granted: End { log: index, at_ms: moment.at_ms } });
            }
        }
    }
    votes
}

/// The sync requests whose master follows from its ID or its replication ID, and has logged such requests. Addresses
/// would not do: which node has which address is itself found by comparing times.
pub(crate) fn sync_requests(logs: &[(&OwnIds, &Log)]) -> Vec<SyncRequest> {
    let mut masters = Masters::default();
    let mut received: BTreeMap<Kind<'_>, Vec<i64>> = BTreeMap::new();
    // In a pasted log, the line that is meant may be among those that were left out.
    for (index, (ids, log)) in logs.iter().enumerate().filter(|(_, (_, log))| !log.is_pasted) {
        if !ids.is_guessed {
            masters.by_id.extend(ids.all.iter().map(|id| (*id, index)));
        }
        for (stream, at_ms) in received_requests(&log.moments) {
            masters.by_stream.extend(stream.map(|stream| (stream, index)));
            received.entry((index, stream)).or_default().push(at_ms);
        }
    }
    let mut sent: BTreeMap<Kind<'_>, Vec<SyncRequest>> = BTreeMap::new();
    for (index, (_, log)) in logs.iter().enumerate() {
        for (stream, request) in sent_requests(index, &log.moments, &masters) {
            sent.entry((request.master, stream)).or_default().push(request);
        }
    }
    let mut all = Vec::new();
    for (kind, mut requests) in sent {
        let Some(times) = received.get(&kind) else { continue };
        let (_, stream) = kind;
        pair_in_order(&mut requests, times, if stream.is_some() { i64::MAX } else { MOST_PARTIAL_LEAD_MS });
        all.extend(requests);
    }
    all
}

/// Gives each request the time at which it was received, if both ends have equally many, in the same rhythm.
fn pair_in_order(requests: &mut [SyncRequest], received_ms: &[i64], most_lead_ms: i64) {
    if requests.len() != received_ms.len() {
        return;
    }
    requests.shared_sort_by_key(|request| request.sent.at_ms);
    let lead_ms = received_ms[0] - requests[0].sent.at_ms;
    let mut pairs = requests.iter().zip(received_ms);
    let is_same_rhythm =
        pairs.all(|(request, at_ms)| (at_ms - request.sent.at_ms - lead_ms).abs() <= CLOSE_MS);
    if is_same_rhythm && lead_ms.abs() < most_lead_ms {
        for (request, at_ms) in requests.iter_mut().zip(received_ms) {
            request.received_ms = Some(*at_ms);
        }
    }
}

/// The index of the log that has a node ID or a replication ID.
#[derive(Default)]
struct Masters<'a> {
    by_id: BTreeMap<LoggedId, usize>,
    by_stream: BTreeMap<&'a str, usize>,
}

/// The answered sync requests in a replica's log, each with the replication ID if it led to a full sync.
fn sent_requests<'a>(
    log: usize,
    moments: &'a [TimedStatement],
    masters: &Masters<'_>,
) -> Vec<(Option<&'a str>, SyncRequest)> {
    let mut requests = Vec::new();
    let mut new_master: Option<End> = None;
    let mut asked_ms = None;
    for moment in moments {
        let (stream, master) = match &moment.said {
            LogStatement::AsksForStream => {
                // In a retry loop, only the last request was answered.
                asked_ms = Some(moment.last_ms);
                continue;
            }
            LogStatement::Reconfigured(id) => {
                new_master = masters.by_id.get(id).map(|log| End { log: *log, at_ms: moment.at_ms });
                continue;
            }
            LogStatement::MasterStream(stream) => {
                (Some(stream.as_str()), masters.by_stream.get(stream.as_str()).copied())
            }
            LogStatement::Synced(false) => {
                let recent = new_master.filter(|master| moment.at_ms - master.at_ms < FIRST_SYNC_MS);
                (None, recent.map(|master| master.log))
            }
            // After these, an answer is to another request, or from another master.
            LogStatement::Starting | LogStatement::Migrating(_) | LogStatement::TwoChannels(_) => {
                (None, None)
            }
            _ => continue,
        };
        new_master = None;
        if let Some((at_ms, master)) = asked_ms.take().zip(master)
            && master != log
        {
            let sent = End { log, at_ms };
            requests
                .push((stream, SyncRequest { sent, answered_ms: moment.at_ms, master, received_ms: None }));
        }
    }
    requests
}

/// The times of the sync requests in a master's log, each with the replication ID if it led to a full sync. They count
/// only from the line on that gives the ID, because the log may have begun after the request that is looked for.
fn received_requests(moments: &[TimedStatement]) -> Vec<(Option<&str>, i64)> {
    let mut requests = Vec::new();
    let mut stream = None;
    for (index, moment) in moments.iter().enumerate() {
        match &moment.said {
            LogStatement::OwnStream(own) => stream = Some(own.as_str()),
            LogStatement::Starting | LogStatement::Reconfigured(_) => stream = None,
            LogStatement::ReplicaAsks(_) => {
                let later = moments[index + 1..].iter().map(|later| &later.said);
                let reaction = later.take_while(|said| !matches!(said, LogStatement::ReplicaAsks(_)));
                let is_partial =
                    reaction.clone().any(|said| matches!(said, LogStatement::ReplicaContinues(_)));
                // A master without a backlog gets a new replication ID with the first request.
                let created = reaction.take(2).find_map(|said| match said {
                    LogStatement::OwnStream(own) => Some(own.as_str()),
                    _ => None,
                });
                if let Some(stream) = created.or(stream) {
                    requests.push(((!is_partial).then_some(stream), moment.at_ms));
                }
            }
            _ => {}
        }
    }
    requests
}
