//! How far the clocks of the logs are apart: several nodes write of the same vote, the same FAIL and the same synchronisation at
//! nearly the same time.

pub(crate) mod conflicts;
mod exchanges;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Gather, SharedSort};

use crate::identity::OwnIds;
use crate::reading::id::LoggedId;
use crate::reading::log::Log;
use crate::reading::said::{LogStatement, Takeover};
use crate::reading::time::ZONE_MS;

/// Messages about the same thing are this close to each other.
const CLOSE_MS: i64 = 300;
/// As many of the same messages of one log are compared.
const COMPARED: usize = 40;
/// Two nodes may log the same event this far apart, for example the end of a FAIL flag.
const LATE_MS: i64 = 3_000;

/// Syslog has whole seconds, so one message shows no smaller difference between two clocks.
const COARSE_MS: i64 = 1_000;

/// The offset of a clock from the common one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogClock {
    /// Ms that it is ahead.
    pub ahead_ms: i64,
    /// How many shared moments say so.
    pub shared: usize,
    /// Whether the offset is a doubtful guess: no event links this log to most others, and there is a sign that the clocks
    /// of the cluster differ.
    pub is_guessed: bool,
}

/// What two logs can have in common.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum SharedEvent {
    Election(i64),
    Fail(LoggedId),
    Cleared(LoggedId),
    Handover(LoggedId),
    Synchronisation(u16),
    /// A sync request of any replica, or a start of this node and the end of its FAIL flag. Such events need not be the
    /// same in two logs, so they can only show a time zone.
    Hint(Option<LoggedId>),
    /// This node is marked FAIL, or itself reports the cluster as down. A node that is cut off shares nothing else with
    /// the others. The two lines can be seconds apart, so they too can only show a time zone.
    CutOff(LoggedId),
}

impl SharedEvent {
    /// Whether two logs have it at the same time.
    fn is_exact(self) -> bool {
        !matches!(self, SharedEvent::Hint(_) | SharedEvent::CutOff(_))
    }
}

type SharedMoments = BTreeMap<SharedEvent, Vec<i64>>;

/// For two logs, the lead of the second clock over the first, as single messages between them show it.
type MessageLeads = BTreeMap<(usize, usize), Vec<i64>>;

/// An event is used to compare other logs with at most this many of the logs that have it.
const MOST_REFERENCES: usize = 32;

/// Compares the clocks, and sets all logs to a common clock.
pub(crate) fn align(logs: &mut [(OwnIds, Log)]) -> Vec<LogClock> {
    let mut shared: Vec<SharedMoments> =
        logs.iter().map(|(ids, log)| shared_moments(&ids.all, log)).collect();
    // A port that several nodes may have does not tell which replica asked.
    let ports: Vec<Option<u16>> = logs.iter().map(|(_, log)| port(log)).collect();
    let is_own = |port: u16| port != 6379 && ports.iter().filter(|other| **other == Some(port)).count() == 1;
    for moments in &mut shared {
        moments.retain(|what, _| match *what {
            SharedEvent::Synchronisation(port) => is_own(port),
            SharedEvent::Fail(id)
            | SharedEvent::Cleared(id)
            | SharedEvent::Handover(id)
            | SharedEvent::CutOff(id) => id != LoggedId::UNKNOWN,
            SharedEvent::Election(_) | SharedEvent::Hint(_) => true,
        });
    }
    let spans: Vec<(i64, i64)> = logs.iter().map(|(_, log)| (log.first_ms(), log.last_ms())).collect();
    let (mut clocks, groups) = link(&shared, &spans, &message_leads(logs));
    join_groups(&mut clocks, &groups, &shared, &spans);
    follow_majority(&mut clocks);
    for ((_, log), clock) in logs.iter_mut().zip(&clocks) {
        log.shift(-clock.ahead_ms);
    }
    clocks
}

/// The leads that single messages show. A sync request follows a reply of the master at once, so it is not delayed. But a
/// master that was frozen votes late, so only a vote before its request shows anything.
fn message_leads(logs: &[(OwnIds, Log)]) -> MessageLeads {
    let logs: Vec<(&OwnIds, &Log)> = logs.iter().map(|(ids, log)| (ids, log)).collect();
    let mut leads = MessageLeads::new();
    let mut add = |sender: usize, receiver: usize, lead_ms: i64| {
        leads.entry((sender, receiver)).or_default().push(lead_ms);
        leads.entry((receiver, sender)).or_default().push(-lead_ms);
    };
    for request in exchanges::sync_requests(&logs) {
        if let Some(received_ms) = request.received_ms {
            add(request.sent.log, request.master, received_ms - request.sent.at_ms);
        }
    }
    for vote in exchanges::votes(&logs) {
        let lead_ms = vote.granted.at_ms - vote.requested.at_ms;
        if lead_ms < -COARSE_MS {
            add(vote.requested.log, vote.granted.log, lead_ms);
        }
    }
    leads
}

/// The clock that follows from the messages between two logs, if they agree.
fn by_messages(leads_ms: &[i64]) -> Option<LogClock> {
    let first_ms = *leads_ms.first()?;
    if leads_ms.iter().any(|lead_ms| (lead_ms - first_ms).abs() > COARSE_MS) {
        return None;
    }
    let clock = LogClock { ahead_ms: first_ms, shared: 1, is_guessed: false };
    match first_ms.abs() {
        ..=CLOSE_MS => Some(LogClock { ahead_ms: 0, ..clock }),
        apart_ms => (apart_ms > COARSE_MS).then_some(clock),
    }
}

/// Links the logs by their shared events. Returns each log's clock relative to the first log of its group, and the groups.
/// The next log is always the one that shares most events with a log whose clock is known.
fn link(
    shared: &[SharedMoments],
    spans: &[(i64, i64)],
    messages: &MessageLeads,
) -> (Vec<LogClock>, Vec<Vec<usize>>) {
    // For each event, the logs that have it, and the number of those whose clock is known.
    let mut witnesses: BTreeMap<SharedEvent, (Vec<usize>, usize)> = BTreeMap::new();
    for (index, moments) in shared.iter().enumerate() {
        moments.keys().for_each(|what| witnesses.entry(*what).or_default().0.push(index));
    }
    // For each log, the log that fits it best so far, and the clock that follows from it.
    let mut best: Vec<Option<(usize, LogClock)>> = vec![None; shared.len()];
    let mut clocks: Vec<Option<LogClock>> = vec![None; shared.len()];
    let mut groups: Vec<Vec<usize>> = Vec::new();
    let mut open: BTreeSet<(Reverse<usize>, usize)> =
        (0..shared.len()).map(|index| (Reverse(0), index)).gather();
    let mut next = open.take(&(Reverse(0), most_talkative(shared)));
    while let Some((_, known)) = next {
        match groups.last_mut() {
            Some(group) if best[known].is_some() => group.push(known),
            _ => groups.push(vec![known]),
        }
        let clock = *clocks[known].insert(best[known].map(|(_, clock)| clock).unwrap_or_default());
        let mut related = BTreeSet::new();
        for what in shared[known].keys() {
            let (logs, references) = witnesses.entry(*what).or_default();
            *references += 1;
            if *references <= MOST_REFERENCES {
                related.extend(logs.iter().copied().filter(|index| clocks[*index].is_none()));
            }
        }
        let partners = messages.range((known, 0)..(known + 1, 0)).map(|((_, partner), _)| *partner);
        related.extend(partners.filter(|index| clocks[*index].is_none()));
        for index in related {
            let zone = || {
                are_apart(spans[known], spans[index]).then(|| zone_between(&shared[known], &shared[index]))?
            };
            let single = || by_messages(messages.get(&(known, index))?);
            let found = difference(&shared[known], &shared[index]).or_else(zone).or_else(single);
            let Some(found) = found else { continue };
            if best[index]
                .is_none_or(|(other, old)| (found.shared, Reverse(known)) > (old.shared, Reverse(other)))
            {
                open.remove(&(Reverse(best[index].map_or(0, |(_, old)| old.shared)), index));
                open.insert((Reverse(found.shared), index));
                best[index] = Some((known, LogClock { ahead_ms: found.ahead_ms + clock.ahead_ms, ..found }));
            }
        }
        next = open.pop_first();
    }
    (clocks.into_iter().flatten().collect(), groups)
}

/// Gives each smaller group the usual clock of the largest group. Only the logs that cover the same time, as written,
/// count for that, because the others may be in another time zone.
fn join_groups(
    clocks: &mut [LogClock],
    groups: &[Vec<usize>],
    shared: &[SharedMoments],
    spans: &[(i64, i64)],
) {
    let Some(main) = groups.iter().min_by_key(|group| Reverse(group.len())) else { return };
    let usual_ms = clocks[usual_log(main, clocks)].ahead_ms;
    // A time zone is no sign of a badly set clock.
    let has_skew = groups.iter().any(|group| group.iter().any(|index| !is_zone(clocks[*index].ahead_ms)));
    for group in groups.iter().filter(|group| group[0] != main[0]) {
        let typical = usual_log(group, clocks);
        let contemporaries = main.iter().copied().filter(|other| !are_apart(spans[*other], spans[typical]));
        let contemporaries: Vec<usize> = contemporaries.take(MOST_REFERENCES).collect();
        let ahead_ms = match contemporaries.is_empty() {
            true => usual_ms,
            false => clocks[usual_log(&contemporaries, clocks)].ahead_ms,
        };
        let shift_ms = ahead_ms - clocks[typical].ahead_ms;
        group.iter().for_each(|index| clocks[*index].ahead_ms += shift_ms);
        let is_confirmed = |index: &usize| {
            contemporaries.iter().any(|other| {
                let expected_ms = clocks[*index].ahead_ms - clocks[*other].ahead_ms;
                leads(&shared[*other], &shared[*index])
                    .filter(|(what, _)| !matches!(what, SharedEvent::CutOff(_)))
                    .any(|(_, lead_ms)| (lead_ms - expected_ms).abs() <= CLOSE_MS)
            })
        };
        let is_guessed = has_skew && !group.iter().any(is_confirmed);
        group.iter().for_each(|index| clocks[*index].is_guessed = is_guessed);
    }
}

/// The first of these logs whose clock most of them share. `logs` must not be empty.
fn usual_log(logs: &[usize], clocks: &[LogClock]) -> usize {
    let mut leads: Vec<i64> = logs.iter().map(|index| clocks[*index].ahead_ms).collect();
    leads.shared_sort();
    let up_to = |limit_ms: i64| leads.partition_point(|lead_ms| *lead_ms <= limit_ms);
    let sharing = |ahead_ms: i64| up_to(ahead_ms + CLOSE_MS) - up_to(ahead_ms - CLOSE_MS - 1);
    logs.iter()
        .copied()
        .min_by_key(|index| Reverse(sharing(clocks[*index].ahead_ms)))
        .expect("there is a log")
}

fn most_talkative(shared: &[SharedMoments]) -> usize {
    let count = |moments: &SharedMoments| moments.keys().filter(|what| what.is_exact()).count();
    let most = shared.iter().map(count).max();
    shared.iter().position(|moments| Some(count(moments)) == most).unwrap_or(0)
}

fn port(log: &Log) -> Option<u16> {
    log.moments.iter().find_map(|moment| match moment.said {
        LogStatement::Port(port) => Some(port),
        _ => None,
    })
}

fn shared_moments(ids: &[LoggedId], log: &Log) -> SharedMoments {
    let own = ids.last().copied();
    let port = port(log);
    let mut shared = SharedMoments::new();
    for moment in &log.moments {
        let what = match &moment.said {
            LogStatement::ElectionStarted(epoch) | LogStatement::VoteGranted(_, epoch) => {
                Some(SharedEvent::Election(*epoch))
            }
            LogStatement::Fail(subject) | LogStatement::FailReceived(_, subject) => {
                Some(SharedEvent::Fail(*subject))
            }
            // Not `FailExpired`: each node counts that time from its own FAIL, however late that was.
            LogStatement::FailCleared(subject) => Some(SharedEvent::Cleared(*subject)),
            LogStatement::HandoverRequested(replica) => Some(SharedEvent::Handover(*replica)),
            LogStatement::FailoverRequested(Takeover::Agreed) => own.map(SharedEvent::Handover),
            LogStatement::AsksForStream => port.map(SharedEvent::Synchronisation),
            LogStatement::ReplicaAsks(address) => {
                let port = address.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
                port.map(SharedEvent::Synchronisation)
            }
            _ => None,
        };
        let hint = match moment.said {
            LogStatement::AsksForStream | LogStatement::ReplicaAsks(_) => Some(SharedEvent::Hint(None)),
            LogStatement::Identity(id, _) | LogStatement::FailCleared(id) => {
                Some(SharedEvent::Hint(Some(id)))
            }
            LogStatement::StateFail => own.map(SharedEvent::CutOff),
            LogStatement::Fail(id) => Some(SharedEvent::CutOff(id)),
            _ => None,
        };
        for what in what.into_iter().chain(hint) {
            let times = shared.entry(what).or_default();
            times.extend((times.len() < COMPARED).then_some(moment.at_ms));
        }
    }
    shared
}

/// The lead of the second clock over the first: the difference that most shared events have, and of several the least.
/// `None` if the logs share no event, or if delays may have caused that difference.
fn difference(first: &SharedMoments, second: &SharedMoments) -> Option<LogClock> {
    let mut pairs: Vec<(i64, SharedEvent, i64)> = Vec::new();
    for (what, times) in first.iter().filter(|(what, _)| what.is_exact()) {
        for other in second.get(what).into_iter().flatten() {
            pairs.extend(times.iter().map(|time| (other - time, *what, *time)));
        }
    }
    pairs.shared_sort();
    let mut best = LogClock::default();
    let mut is_spread = false;
    for (start, (from_ms, ..)) in pairs.iter().enumerate() {
        let close = &pairs[start..];
        let close =
            &close[..close.partition_point(|(ahead_ms, ..)| ahead_ms - from_ms <= CLOSE_MS).min(COMPARED)];
        let shared = close.iter().map(|(_, what, _)| what).gather::<BTreeSet<&SharedEvent>>().len();
        let (ahead_ms, ..) = close[close.len() / 2];
        if shared > best.shared || (shared == best.shared && ahead_ms.abs() < best.ahead_ms.abs()) {
            best = LogClock { ahead_ms, shared, is_guessed: false };
            is_spread = close.iter().any(|(.., at_ms)| (at_ms - close[0].2).abs() > CLOSE_MS);
        }
    }
    // Events of one moment may have reached a node late, all together. No delay is a whole time zone by chance.
    let is_zone = is_zone(best.ahead_ms);
    // Flags that come and go in a rhythm fit at many distances, so most of the shared events must fit.
    let is_majority =
        2 * best.shared > first.keys().filter(|what| what.is_exact() && second.contains_key(what)).count();
    match best.ahead_ms.abs() > CLOSE_MS {
        true => (is_zone || is_spread && best.shared >= 2 && is_majority).then_some(best),
        false => (best.shared > 0).then_some(LogClock { ahead_ms: 0, ..best }),
    }
}

fn is_zone(ahead_ms: i64) -> bool {
    (ahead_ms + CLOSE_MS).rem_euclid(ZONE_MS) <= 2 * CLOSE_MS && ahead_ms.abs() < 100 * ZONE_MS
}

/// Whether two logs are shorter than a time zone and, as written, have no time in common. Long logs overlap in any zone, and
/// have so many hints that some would fit by chance.
fn are_apart(one: (i64, i64), other: (i64, i64)) -> bool {
    (one.1 < other.0 || other.1 < one.0)
        && [one, other].iter().all(|(from_ms, to_ms)| to_ms - from_ms < ZONE_MS)
}

/// The time in the second log minus the time in the first, for each pair of the same event or hint.
fn leads<'a>(
    first: &'a SharedMoments,
    second: &'a SharedMoments,
) -> impl Iterator<Item = (SharedEvent, i64)> + 'a {
    first.iter().flat_map(|(what, times)| {
        let others = second.get(what).into_iter().flatten();
        others.flat_map(move |other| times.iter().map(move |time| (*what, other - time)))
    })
}

/// The time zone between two logs whose events agree on no offset, if a hint or a late event shows one.
fn zone_between(first: &SharedMoments, second: &SharedMoments) -> Option<LogClock> {
    let zones = leads(first, second).filter_map(|(what, lead_ms)| {
        let zone_ms = (lead_ms + ZONE_MS / 2).div_euclid(ZONE_MS) * ZONE_MS;
        let tolerance_ms = if matches!(what, SharedEvent::Hint(_)) { CLOSE_MS } else { LATE_MS };
        (zone_ms != 0 && is_zone(zone_ms) && (lead_ms - zone_ms).abs() <= tolerance_ms).then_some(zone_ms)
    });
    zones.min().map(|ahead_ms| LogClock { ahead_ms, shared: 1, is_guessed: false })
}

/// Makes the clock of most logs the common one, so that the answer names the few that differ.
fn follow_majority(clocks: &mut [LogClock]) {
    let mut leads: Vec<i64> = clocks.iter().map(|clock| clock.ahead_ms).collect();
    leads.shared_sort();
    let Some(&median_ms) = leads.get(leads.len() / 2) else { return };
    let is_common = |ahead_ms: i64| (ahead_ms - median_ms).abs() <= CLOSE_MS;
    if median_ms != 0 && 2 * leads.iter().filter(|ahead_ms| is_common(**ahead_ms)).count() > leads.len() {
        for clock in clocks {
            clock.ahead_ms = if is_common(clock.ahead_ms) { 0 } else { clock.ahead_ms - median_ms };
        }
    }
}
