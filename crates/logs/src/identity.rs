//! Which log is whose: a server says its own id when it starts, and where a log begins later, other logs tell.

use std::collections::BTreeSet;

use rcsim_protocol::NodeId;

use crate::log::Log;
use crate::said::LogStatement;

/// The ids that a log's server had, the latest last; none if nothing tells.
pub(crate) type OwnIds = Vec<NodeId>;

/// Puts together the parts of each log, such as rotated files, and finds out whose they are.
pub(crate) fn owners(logs: Vec<Log>) -> Vec<(OwnIds, Log)> {
    let mut owned: Vec<(OwnIds, Log)> = Vec::new();
    for log in logs {
        let ids = own_ids(&log);
        let is_part = |(others, other): &&mut (OwnIds, Log)| {
            let is_same_file = without_rotation(&other.name) == without_rotation(&log.name);
            match ids.is_empty() || others.is_empty() {
                true => is_same_file,
                false => others.iter().any(|id| ids.contains(id)),
            }
        };
        match owned.iter_mut().find(is_part) {
            Some((others, other)) => {
                others.extend(ids.iter().filter(|id| !others.contains(id)).copied().collect::<Vec<_>>());
                other.merge(log);
            }
            None => owned.push((ids, log)),
        }
    }
    // What one log tells of another one may tell of a third one.
    for _ in 0..owned.len() {
        let Some((index, id)) = deduced(&owned) else { break };
        owned[index].0.push(id);
    }
    owned
}

fn own_ids(log: &Log) -> OwnIds {
    let mut ids = OwnIds::new();
    for moment in &log.moments {
        if let LogStatement::Identity(id) = moment.said {
            ids.retain(|known| *known != id);
            ids.push(id);
        }
    }
    ids
}

/// The next log whose id follows from the others.
fn deduced(owned: &[(OwnIds, Log)]) -> Option<(usize, NodeId)> {
    let known: BTreeSet<NodeId> = owned.iter().flat_map(|(ids, _)| ids).copied().collect();
    let all = || owned.iter().flat_map(|(_, log)| &log.moments);
    let strangers: BTreeSet<NodeId> =
        all().flat_map(|moment| others(&moment.said)).filter(|id| !known.contains(id)).collect();
    let nameless = owned.iter().enumerate().filter(|(_, (ids, _))| ids.is_empty());
    // A server never names itself.
    let possible: Vec<(usize, BTreeSet<NodeId>)> = nameless
        .map(|(index, (_, log))| {
            let named: BTreeSet<NodeId> =
                log.moments.iter().flat_map(|moment| others(&moment.said)).collect();
            (index, strangers.difference(&named).copied().collect())
        })
        .collect();
    for (index, ids) in &possible {
        let log = &owned[*index].1;
        let witnesses: [fn(&Log, &LogStatement) -> Option<NodeId>; 2] = [candidate, sender];
        for witness in witnesses {
            let mut told =
                all().filter_map(|moment| witness(log, &moment.said)).filter(|id| ids.contains(id));
            if let Some(id) = told.next()
                && told.all(|other| other == id)
            {
                return Some((*index, id));
            }
        }
    }
    // Without a log for each node, a log that does not name a node may be that of another one.
    if strangers.len() > possible.len() {
        return None;
    }
    let of_id = strangers.iter().find_map(|id| {
        let mut logs = possible.iter().filter(|(_, ids)| ids.contains(id));
        logs.next().filter(|_| logs.next().is_none()).map(|(index, _)| (*index, *id))
    });
    let of_log = || {
        let only = possible.iter().find(|(_, ids)| ids.len() == 1);
        only.and_then(|(index, ids)| Some((*index, *ids.first()?)))
    };
    // As many ids as logs that may be theirs: these logs say nothing, so it makes no difference which is which.
    let logs_of = |id: &NodeId| -> Vec<usize> {
        possible.iter().filter(|(_, ids)| ids.contains(id)).map(|(index, _)| *index).collect()
    };
    let of_group = || {
        strangers.iter().find_map(|id| {
            let logs = logs_of(id);
            let alike = strangers.iter().filter(|other| logs_of(other) == logs).count();
            logs.first().filter(|_| logs.len() == alike).map(|index| (*index, *id))
        })
    };
    of_id.or_else(of_log).or_else(of_group)
}

/// The node id that others voted for when this server stood for election.
fn candidate(log: &Log, said: &LogStatement) -> Option<NodeId> {
    let LogStatement::VoteGranted(candidate, epoch) = said else { return None };
    log.moments
        .iter()
        .any(|moment| moment.said == LogStatement::ElectionStarted(*epoch))
        .then_some(*candidate)
}

/// The sender of the FAIL message about a node that this server marked.
fn sender(log: &Log, said: &LogStatement) -> Option<NodeId> {
    let LogStatement::FailReceived(from, subject) = said else { return None };
    log.moments.iter().any(|moment| moment.said == LogStatement::Fail(*subject)).then_some(*from)
}

/// The nodes that a server names when it speaks of others.
pub(crate) fn others(said: &LogStatement) -> impl Iterator<Item = NodeId> {
    let (first, second) = match *said {
        LogStatement::Pfail(id)
        | LogStatement::Fail(id)
        | LogStatement::FailCleared(id)
        | LogStatement::FailExpired(id)
        | LogStatement::OldMaster(id)
        | LogStatement::VoteGranted(id, _)
        | LogStatement::VoteDenied(id)
        | LogStatement::Reconfigured(id)
        | LogStatement::Migrating(id)
        | LogStatement::ReplicaOf(id, _)
        | LogStatement::HandoverRequested(id) => (Some(id), None),
        LogStatement::FailReceived(from, subject) | LogStatement::Reported(from, subject) => {
            (Some(from), Some(subject))
        }
        _ => (None, None),
    };
    first.into_iter().chain(second)
}

/// The path of a log without what rotation and habit put behind its name: `a/n1` for `a/n1.log.2` and `a/n1-20261222.log`.
pub(crate) fn without_rotation(path: &str) -> &str {
    let mut name = path;
    loop {
        let shorter = [".log", ".txt", ".out", ".old"].iter().find_map(|end| name.strip_suffix(end));
        let digits = name.bytes().rev().take_while(u8::is_ascii_digit).count();
        let before = &name[..name.len() - digits];
        let dated = match before.as_bytes().last() {
            Some(b'.') if (1..=3).contains(&digits) || digits >= 6 => Some(&before[..before.len() - 1]),
            Some(b'-' | b'_') if digits >= 6 => Some(&before[..before.len() - 1]),
            _ => None,
        };
        match shorter.or(dated).filter(|shorter| !shorter.is_empty() && !shorter.ends_with('/')) {
            Some(shorter) => name = shorter,
            None => return name,
        }
    }
}
