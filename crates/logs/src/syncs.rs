//! Finds the addresses of nodes in their sync requests. A server does not log its own address, but a replica logs that of
//! its master, and the master logs that of the replica a moment later.

use std::collections::{BTreeMap, BTreeSet};

use crate::night::NightMember;
use crate::said::LogStatement;

/// The two lines of one request are this close, in ms. Nodes that start together send their requests not much further apart.
const REQUEST_MS: i64 = 15;

/// One end of a sync request: the time of its line, its member, and the address of the other end.
type End<'a> = (i64, usize, &'a str);

/// Each member whose address follows from the requests, with that address. Requests that may be confused are not used, and
/// neither are those that contradict each other.
pub(crate) fn addresses(members: &[NightMember]) -> Vec<(usize, String)> {
    let (mut sent, mut received): (Vec<End<'_>>, Vec<End<'_>>) = (Vec::new(), Vec::new());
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
    sent.sort_unstable();
    received.sort_unstable();
    let mut owners: BTreeMap<&str, BTreeSet<usize>> = BTreeMap::new();
    for &(at_ms, replica, master_address) in &sent {
        if let [(answered_ms, master, replica_address)] = *near(&received, at_ms)
            && near(&sent, answered_ms).len() == 1
            && master != replica
        {
            owners.entry(master_address).or_default().insert(master);
            owners.entry(replica_address).or_default().insert(replica);
        }
    }
    let sole = owners.into_iter().filter(|(_, owners)| owners.len() == 1);
    sole.filter_map(|(address, owners)| Some((*owners.first()?, address.to_owned()))).collect()
}

fn near<'a, 'b>(ends: &'a [End<'b>], at_ms: i64) -> &'a [End<'b>] {
    let later = &ends[ends.partition_point(|end| end.0 < at_ms - REQUEST_MS)..];
    &later[..later.partition_point(|end| end.0 <= at_ms + REQUEST_MS)]
}
