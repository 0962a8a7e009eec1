//! Finds the addresses of nodes in their sync requests. A server does not log its own address, but a replica logs that of
//! its master, and the master logs that of the replica a moment later.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Gather, SharedSort};

use crate::incident::IncidentMember;
use crate::reading::said::LogStatement;

/// The two lines of one request are this close, in ms. Nodes that start together send their requests not much further apart.
const REQUEST_MS: i64 = 15;
/// The greatest offset between two clocks at which requests are still paired.
const MOST_OFFSET_MS: i64 = 3_000;
/// Among more requests than this, some would have the same offset by chance.
const MOST_CANDIDATES: usize = 8;

/// One end of a sync request: the time of its line, its member, and the address of the other end.
type End<'a> = (i64, usize, &'a str);

/// Each member whose address follows from the requests, with that address. Requests that may be confused are not used, and
/// neither are those that contradict each other.
pub(crate) fn addresses(members: &[IncidentMember]) -> Vec<(usize, String)> {
    let mut sent: Vec<End<'_>> = Vec::new();
    let mut received: Vec<End<'_>> = Vec::new();
    for (index, member) in members.iter().enumerate() {
        let mut master = None;
        for moment in member.moments() {
            match &moment.said {
                LogStatement::Connecting(address) => master = Some(address.as_str()),
                LogStatement::AsksForStream => {
                    sent.extend(master.map(|master| (moment.at_ms, index, master)))
                }
                LogStatement::ReplicaAsks(address) => received.push((moment.at_ms, index, address)),
                _ => {}
            }
        }
    }
    sent.shared_sort();
    received.shared_sort();
    let mut pairs = Vec::new();
    let mut unanswered = Vec::new();
    for &request in &sent {
        match sole_end(&received, request.0) {
            Some(answer) if sole_end(&sent, answer.0).is_some() => pairs.push((request, answer)),
            _ => unanswered.push(request),
        }
    }
    let answered: BTreeSet<_> = pairs.iter().map(|(_, answer)| (answer.1, answer.2)).gather();
    received.retain(|answer| !answered.contains(&(answer.1, answer.2)));
    pairs.extend(pairs_with_clock_offset(&unanswered, &received));
    let mut owners: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
    for ((_, replica, master_address), (_, master, replica_address)) in pairs {
        if master != replica {
            owners.entry(master_address).or_default().insert(master);
            owners.entry(replica_address).or_default().insert(replica);
        }
    }
    let sole = owners.into_iter().filter(|(_, owners)| owners.len() == 1);
    sole.filter_map(|(address, owners)| Some((*owners.first()?, address.to_owned()))).collect()
}

/// The end of the only request at about this time. A full sync over two connections logs its request twice.
fn sole_end<'a>(ends: &[End<'a>], at_ms: i64) -> Option<End<'a>> {
    let (first, others) = near(ends, at_ms, REQUEST_MS).split_first()?;
    others.iter().all(|other| (other.1, other.2) == (first.1, first.2)).then_some(*first)
}

/// The requests between two nodes whose clocks differ: the same offset shows on two separate occasions.
fn pairs_with_clock_offset<'a>(sent: &[End<'a>], received: &[End<'a>]) -> Vec<(End<'a>, End<'a>)> {
    let mut firsts = BTreeMap::new();
    let mut pairs = Vec::new();
    for &request in sent {
        let answers = near(received, request.0, MOST_OFFSET_MS);
        for &answer in answers.iter().take_while(|_| answers.len() <= MOST_CANDIDATES) {
            let offset_ms = answer.0 - request.0;
            let link = (request.1, request.2, answer.1, answer.2);
            let (first_ms, first_offset_ms) = *firsts.entry(link).or_insert((request.0, offset_ms));
            if request.0 - first_ms > MOST_OFFSET_MS && (offset_ms - first_offset_ms).abs() <= REQUEST_MS {
                pairs.push((request, answer));
            }
        }
    }
    pairs
}

fn near<'a, 'b>(ends: &'a [End<'b>], at_ms: i64, within_ms: i64) -> &'a [End<'b>] {
    let later = &ends[ends.partition_point(|end| end.0 < at_ms - within_ms)..];
    &later[..later.partition_point(|end| end.0 <= at_ms + within_ms)]
}
