//! Nodes that lost each other for so short a time that none was marked as failed.

use std::collections::{BTreeMap, BTreeSet};

use crate::fault::{Certainty, Fault, FaultKind, list};
use crate::incident::LoggedIncident;
use crate::outage::NodeOutage;
use crate::reading::said::LogStatement;
use crate::reading::time::clock;
use crate::timeout::TO_PFAIL;

/// Suspicions that are further apart have nothing to do with each other.
const APART_MS: i64 = 60_000;

/// A pair of nodes, of which one suspected the other.
type NodePair = (usize, usize);

/// Suspicions that came to nothing: one node that lost several others was cut off, and a single pair lost its link.
pub(crate) fn faults(
    incident: &LoggedIncident,
    outages: &[NodeOutage],
    known: &[Fault],
    timeout_ms: i64,
) -> Vec<Fault> {
    let mut faults = Vec::new();
    for mut pairs in open_suspicions(incident, outages, known, timeout_ms) {
        while let Some((first, since_ms)) = pairs.iter().map(|(pair, at_ms)| (*pair, *at_ms)).next() {
            let count = |node: usize| pairs.keys().filter(|pair| pair.0 == node || pair.1 == node).count();
            let busiest =
                pairs.keys().flat_map(|pair| [pair.0, pair.1]).max_by_key(|node| (count(*node), *node));
            let busiest = busiest.filter(|node| count(*node) > 1);
            faults.push(match busiest {
                Some(node) => {
                    let is_its = |pair: &NodePair| pair.0 == node || pair.1 == node;
                    let times = pairs.iter().filter(|(pair, _)| is_its(pair)).map(|(_, at_ms)| *at_ms);
                    let since_ms = times.min().unwrap_or(since_ms);
                    // A node that suspects others, and that nobody suspects, may be the only one left.
                    let is_suspected = pairs.keys().any(|pair| pair.1 == node);
                    pairs.retain(|pair, _| !is_its(pair));
                    if !is_suspected {
                        continue;
                    }
                    cut_off(incident, node, since_ms, timeout_ms)
                }
                None => {
                    pairs.remove(&first);
                    if !can_tell_link_cut(incident, first) {
                        continue;
                    }
                    link_cut(incident, first, since_ms, timeout_ms)
                }
            });
        }
    }
    faults
}

/// When each pair first lost each other, for each stretch of time; without those that a fault explains.
fn open_suspicions(
    incident: &LoggedIncident,
    outages: &[NodeOutage],
    known: &[Fault],
    timeout_ms: i64,
) -> Vec<BTreeMap<NodePair, i64>> {
    let mut moments = BTreeSet::new();
    for (index, member) in incident.members.iter().enumerate() {
        for moment in member.moments() {
            let (by, subject) = match moment.said {
                LogStatement::Pfail(subject) => (Some(index), incident.member(subject)),
                LogStatement::Reported(reporter, subject) => {
                    (incident.member(reporter), incident.member(subject))
                }
                _ => continue,
            };
            moments.extend(
                by.zip(subject).filter(|(by, subject)| by != subject).map(|pair| (moment.at_ms, pair)),
            );
        }
    }
    let mut stretches: Vec<BTreeMap<NodePair, i64>> = Vec::new();
    let mut last_ms: Option<i64> = None;
    let mut ends_ms = Vec::new();
    for (at_ms, (by, subject)) in moments {
        if last_ms.is_none_or(|last_ms| at_ms - last_ms > APART_MS) {
            stretches.push(BTreeMap::new());
            ends_ms.push(at_ms);
        }
        last_ms = Some(at_ms);
        *ends_ms.last_mut().expect("one was just added") = at_ms;
        let stretch = stretches.last_mut().expect("one was just added");
        if !stretch.contains_key(&(subject, by)) {
            stretch.entry((by, subject)).or_insert(at_ms);
        }
    }
    for (stretch, end_ms) in stretches.iter_mut().zip(ends_ms) {
        let start_ms = stretch.values().min().copied().unwrap_or(end_ms);
        let near = start_ms - 3 * timeout_ms..end_ms + 3 * timeout_ms;
        let is_explained = |node: usize| {
            outages.iter().any(|outage| outage.subject == node && near.contains(&outage.failed_ms))
                || known.iter().any(|fault| {
                    let until_ms = fault.until_ms.unwrap_or(fault.at_ms);
                    fault.nodes.contains(&node) && fault.at_ms < near.end && until_ms > near.start
                })
        };
        stretch.retain(|pair, _| !is_explained(pair.0) && !is_explained(pair.1));
    }
    stretches
}

/// Whether the logs tell a broken link from the failure of one end: both ends have a log, or two other nodes would have
/// logged their suspicion too.
fn can_tell_link_cut(incident: &LoggedIncident, (by, subject): NodePair) -> bool {
    let others = (0..incident.members.len()).filter(|node| ![by, subject].contains(node));
    [by, subject].iter().all(|node| incident.members[*node].log.is_some())
        || others.filter(|node| !incident.members[*node].is_poorly_known()).count() >= 2
}

fn cut_off(incident: &LoggedIncident, node: usize, since_ms: i64, timeout_ms: i64) -> Fault {
    let name = &incident.members[node].name;
    let because = format!("{name} and several others suspected each other from {}", clock(since_ms));
    let others = (0..incident.members.len()).filter(|other| *other != node).collect();
    Fault {
        at_ms: since_ms - timeout_ms * TO_PFAIL / 100,
        within_ms: timeout_ms / 2,
        // Had it lasted, a FAIL would have followed.
        assumed_until_ms: if incident.span_ms().1 > since_ms + timeout_ms {
            Some(since_ms + timeout_ms / 10)
        } else {
            None
        },
        sides: vec![vec![node], others],
        certainty: Certainty::Unsure,
        or: vec!["the process froze for a moment"],
        ..Fault::said(since_ms, FaultKind::Partition, node, because)
    }
}

fn link_cut(incident: &LoggedIncident, (by, subject): NodePair, since_ms: i64, timeout_ms: i64) -> Fault {
    let because = format!(
        "{} suspected {} from {}, and no other node logged that suspicion",
        list(incident, &[by]),
        list(incident, &[subject]),
        clock(since_ms)
    );
    Fault {
        at_ms: since_ms - timeout_ms * TO_PFAIL / 100,
        within_ms: timeout_ms / 2,
        nodes: vec![by.min(subject), by.max(subject)],
        // Only all logs together show that no other node did.
        certainty: if incident.members.len() > 2
            && incident.members.iter().all(|member| !member.is_poorly_known())
        {
            Certainty::Likely
        } else {
            Certainty::Unsure
        },
        or: vec!["one of the two nodes was slow for a moment"],
        ..Fault::said(since_ms, FaultKind::LinkCut, by, because)
    }
}
