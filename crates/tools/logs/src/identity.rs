//! Which log is whose: a server says its own id when it starts, and where a log begins later, other logs tell.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use rcsim_protocol::Gather;

use crate::reading::id::LoggedId;
use crate::reading::line::LoggedRole;
use crate::reading::log::Log;
use crate::reading::said::LogStatement;
use crate::reading::speaker::without_rotation;

/// An election is won, and the old master hears of it, within this time.
const ELECTION_MS: i64 = 2_000;
/// With fewer logs, most nodes have none, and elimination tells nothing.
const FEWEST_TO_ELIMINATE: usize = 3;
/// The most pairs of logs that are compared to deduce node IDs; enough for 100 logs that all lack their ID.
const MOST_PAIRS: usize = 1_000_000;

/// The IDs that a log's server had.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnIds {
    /// The latest is the last; empty if nothing tells.
    pub all: Vec<LoggedId>,
    /// Whether the ID only fits, and might be that of a node whose log is missing.
    pub is_guessed: bool,
}

/// Puts together the parts of each log, such as rotated files, and finds out whose they are.
pub(crate) fn owners(mut logs: Vec<Log>) -> Vec<(OwnIds, Log)> {
    complete_ids(&mut logs);
    let mut owned: Vec<(OwnIds, Log)> = Vec::new();
    let mut by_file = BTreeMap::<String, usize>::new();
    let mut by_id = BTreeMap::<LoggedId, usize>::new();
    for log in logs {
        let ids = own_ids(&log);
        let file = without_rotation(&log.name);
        let same = ids.all.iter().filter_map(|id| by_id.get(id)).chain(by_file.get(file));
        let index = same.min().copied().unwrap_or(owned.len());
        for id in &ids.all {
            by_id.entry(*id).and_modify(|first| *first = index.min(*first)).or_insert(index);
        }
        if index == owned.len() {
            by_file.insert(file.to_owned(), index);
        }
        match owned.get_mut(index) {
            Some((others, other)) => {
                other.append(log);
                other.sort();
                *others = own_ids(other);
            }
            None => owned.push((ids, log)),
        }
    }
    // Repeat: one deduced node ID can reveal the next.
    let nameless = owned.iter().filter(|(ids, _)| ids.all.is_empty()).count();
    for _ in 0..nameless.min(MOST_PAIRS / (nameless * owned.len()).max(1)) {
        let Some((index, id, is_guessed)) = deduced(&owned) else { break };
        owned[index].0 = OwnIds { all: vec![id], is_guessed };
    }
    owned
}

/// Replaces each ID that is cut short by the longest ID that begins with it, if all such IDs agree.
fn complete_ids(logs: &mut [Log]) {
    let mentioned = logs.iter().flat_map(|log| &log.moments).flat_map(|moment| moment.said.others());
    let all: BTreeSet<LoggedId> = mentioned.chain(logs.iter().flat_map(|log| own_ids(log).all)).gather();
    let moments = logs.iter_mut().flat_map(|log| &mut log.moments);
    for id in moments.flat_map(|moment| moment.said.others_mut()).flatten().filter(|id| !id.is_whole()) {
        let mut longer = all.range(*id..).take_while(|other| id.is_start_of(**other));
        let longest = longer.try_fold(*id, |so_far, other| so_far.is_start_of(*other).then_some(*other));
        *id = longest.unwrap_or(*id);
    }
}

fn own_ids(log: &Log) -> OwnIds {
    let mut all = Vec::new();
    for moment in &log.moments {
        if let LogStatement::Identity(id, _) = moment.said
            && id != LoggedId::UNKNOWN
        {
            all.retain(|known| *known != id);
            all.push(id);
        }
    }
    OwnIds { all, is_guessed: false }
}

/// The next log whose ID follows from the others, and whether that is a guess.
fn deduced(owned: &[(OwnIds, Log)]) -> Option<(usize, LoggedId, bool)> {
    let known: BTreeSet<LoggedId> = owned.iter().flat_map(|(ids, _)| &ids.all).copied().gather();
    let all = || owned.iter().flat_map(|(_, log)| &log.moments);
    let strangers: BTreeSet<LoggedId> =
        all().flat_map(|moment| moment.said.others()).filter(|id| !known.contains(id)).gather();
    strangers.first()?;
    let nameless = owned.iter().enumerate().filter(|(_, (ids, _))| ids.all.is_empty());
    // A server never names itself.
    let possible: Vec<(usize, BTreeSet<LoggedId>)> = nameless
        .map(|(index, (_, log))| {
            let named: BTreeSet<LoggedId> =
                log.moments.iter().flat_map(|moment| moment.said.others()).gather();
            (index, strangers.difference(&named).copied().gather())
        })
        .collect();
    let witnesses: [(Witness, bool); 3] = [(winner, false), (old_master, true), (sender, true)];
    for (witness, is_guessed) in witnesses {
        for (index, ids) in &possible {
            let told = owned.iter().flat_map(|(_, other)| witness(&owned[*index].1, other));
            let told: BTreeSet<LoggedId> = told.filter(|id| ids.contains(id)).gather();
            if let Some(id) = told.first()
                && told.len() == 1
            {
                return Some((*index, *id, is_guessed));
            }
        }
    }
    // Without a log for each node, a log that does not name a node may be that of another one.
    let is_pasted = owned.iter().any(|(_, log)| log.is_pasted);
    if strangers.len() > possible.len() || owned.len() < FEWEST_TO_ELIMINATE || is_pasted {
        return None;
    }
    eliminated(&strangers, &possible).map(|(index, id)| (index, id, true))
}

/// The only log that can have an ID, or the only ID that a log can have.
fn eliminated(
    strangers: &BTreeSet<LoggedId>,
    possible: &[(usize, BTreeSet<LoggedId>)],
) -> Option<(usize, LoggedId)> {
    let of_id = strangers.iter().find_map(|id| {
        let mut logs = possible.iter().filter(|(_, ids)| ids.contains(id));
        match (logs.next(), logs.next()) {
            (Some((index, _)), None) => Some((*index, *id)),
            _ => None,
        }
    });
    let of_log = || {
        let only = possible.iter().find(|(_, ids)| ids.len() == 1);
        only.and_then(|(index, ids)| Some((*index, *ids.first()?)))
    };
    // As many ids as logs that may be theirs: these logs say nothing, so it makes no difference which is which.
    let logs_of = |id: &LoggedId| -> Vec<usize> {
        possible.iter().filter(|(_, ids)| ids.contains(id)).map(|(index, _)| *index).collect()
    };
    let of_group = || {
        let mut groups: LiteMap<Vec<usize>, Vec<LoggedId>> = LiteMap::new();
        strangers.iter().for_each(|id| groups.entry(logs_of(id)).or_default().push(*id));
        let even = groups.iter().filter(|(logs, ids)| logs.len() == ids.len());
        even.map(|(logs, ids)| (logs[0], ids[0])).min_by_key(|(_, id)| *id)
    };
    of_id.or_else(of_log).or_else(of_group)
}

/// The IDs that the second log gives to the server of the first one.
type Witness = fn(&Log, &Log) -> Vec<LoggedId>;

fn times(log: &Log, is_meant: impl Fn(&LogStatement) -> bool) -> Vec<i64> {
    log.moments.iter().filter(|moment| is_meant(&moment.said)).map(|moment| moment.at_ms).collect()
}

/// The node that others voted for, or followed, when this server won an election.
fn winner(log: &Log, other: &Log) -> Vec<LoggedId> {
    let won = times(log, |said| *said == LogStatement::ElectionWon);
    let is_won = |at_ms: i64| won.iter().any(|won_ms| (at_ms - won_ms).abs() < ELECTION_MS);
    let epochs = log.moments.iter().filter_map(|moment| match moment.said {
        LogStatement::ElectionStarted(epoch) if is_won(moment.at_ms) => Some(epoch),
        _ => None,
    });
    let epochs: BTreeSet<i64> = epochs.gather();
    let told = other.moments.iter().filter_map(|moment| match moment.said {
        LogStatement::VoteGranted(candidate, epoch) if epochs.contains(&epoch) => Some(candidate),
        _ => None,
    });
    told.collect()
}

/// The master that another server replaced, if this server became a replica later; and the other way round.
fn old_master(log: &Log, other: &Log) -> Vec<LoggedId> {
    let succession = |winner: &Log, old: &Log| {
        let won = winner.moments.iter().position(|moment| moment.said == LogStatement::ElectionWon)?;
        let failed = winner.moments[..won].iter().rev().find_map(|moment| moment.said.failed());
        let won_ms = winner.moments[won].at_ms;
        let mut later = old.moments.iter().filter(|moment| moment.at_ms > won_ms - ELECTION_MS);
        let followed = later.find_map(|moment| match moment.said {
            LogStatement::Reconfigured(master) => Some(master),
            _ => None,
        })?;
        let was_master = old.roles.first().is_some_and(|(_, role)| *role == LoggedRole::Master);
        (was_master && !std::ptr::eq(winner, old)).then_some((failed, followed))
    };
    let as_old = succession(other, log).and_then(|(failed, _)| failed);
    as_old.into_iter().chain(succession(log, other).map(|(_, followed)| followed)).collect()
}

/// The sender of the FAIL message about a node that this server marked.
fn sender(log: &Log, other: &Log) -> Vec<LoggedId> {
    let marks = log.moments.iter().filter(|moment| matches!(moment.said, LogStatement::Fail(_)));
    let marks: Vec<_> = marks.collect();
    let told = other.moments.iter().filter_map(|moment| {
        let LogStatement::FailReceived(from, subject) = moment.said else { return None };
        let mut same = marks.iter().filter(|mark| mark.said == LogStatement::Fail(subject));
        same.any(|mark| (mark.at_ms - moment.at_ms).abs() < ELECTION_MS).then_some(from)
    });
    told.collect()
}
