//! Replicas that sync again and again, or try to, and the cause if a line of the replica or of its master names one.

mod attempts;

use litemap::LiteMap;

use crate::fault::{Certainty, Fault, FaultKind};
use crate::incident::LoggedIncident;
use crate::reading::notice::SyncCause;
use crate::reading::said::LogStatement;
use crate::reading::time::clock;
use attempts::{Attempt, Attempts, Clue, SyncKind};

/// A link that breaks within this time of its sync was never of use.
const AT_ONCE_MS: i64 = 5_000;
/// A fault explains a broken link within this time before and after it, and both ends log a request within it.
const NEAR_MS: i64 = 1_500;

/// What is known of a loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SyncLoop {
    /// Its cause, if the logs show one.
    pub cause: Option<SyncCause>,
    /// Whether full syncs began; otherwise the master refused each attempt.
    pub is_full: bool,
    /// Whether the fault's node is the master, because the replica is known only by its address.
    pub is_at_master: bool,
}

impl SyncLoop {
    /// The sentence about the loop at this node.
    pub(crate) fn text(self, node: &str) -> String {
        let whose = if self.is_at_master { "a replica of " } else { "" };
        let what = if self.is_full { "full syncs" } else { "refused sync attempts" };
        let cause = match self.cause {
            None => {
                return format!("{whose}{node} was in a loop of {what}, whose cause the logs do not show");
            }
            Some(SyncCause::Backlog) => "a backlog that is too small (repl-backlog-size)",
            Some(SyncCause::ReplicaCannotLoad) => "data that the replica could not load",
            Some(SyncCause::Timeout) => "repl-timeout",
            Some(SyncCause::MasterCannotSave) => "a master that could not produce its snapshot",
            Some(SyncCause::MasterCannotWrite) => "a master that could not write its append-only file",
            Some(SyncCause::ReplicaCannotStore) => "a disk on which the replica could not store the data",
            Some(SyncCause::RdbVersion) => "an RDB version that the replica cannot read",
            Some(SyncCause::ProtocolError) => "a protocol error in the replication stream",
            Some(SyncCause::Authentication) => "failed authentication",
            Some(SyncCause::MaxClients) => "maxclients on the master",
            Some(SyncCause::BufferOverflow) => "client-output-buffer-limit on the master",
        };
        format!("{whose}{node} was in a loop of {what}, caused by {cause}")
    }
}

/// A loop, with what tells its rounds from other events.
pub(crate) struct FoundLoop {
    pub(crate) fault: Fault,
    /// The nodes whose logs show it.
    pub(crate) ends: Vec<usize>,
    /// The time of its last line.
    pub(crate) last_ms: i64,
}

impl FoundLoop {
    /// Whether a fault that was inferred from a broken link is only a round of this loop.
    pub(crate) fn includes(&self, cut: &Fault) -> bool {
        cut.nodes == self.fault.nodes
            && !matches!(self.fault.kind, FaultKind::SyncLoop(SyncLoop { is_at_master: true, .. }))
            && (cut.kind == FaultKind::ReplicationCut || cut.until_ms.is_some())
            && cut.at_ms <= self.last_ms
            && cut.until_ms.unwrap_or(i64::MAX) >= self.fault.at_ms
    }
}

/// The loops that no known fault explains.
pub(crate) fn loops(incident: &LoggedIncident, known: &[Fault]) -> Vec<FoundLoop> {
    let members = || incident.members.iter().enumerate();
    let of_replicas: Vec<_> = members().map(|(node, member)| (node, Attempts::of_replica(member))).collect();
    let of_masters: Vec<_> = members().map(|(node, member)| (node, Attempts::of_master(member))).collect();
    let mut loops: Vec<Vec<View<'_>>> = Vec::new();
    for (node, attempts) in &of_replicas {
        let views = attempts.series().filter_map(|series| View::of(incident, known, *node, None, series));
        loops.extend(views.map(|view| vec![view]));
    }
    let own = loops.len();
    for (node, replicas) in &of_masters {
        for (address, attempts) in replicas {
            for view in
                attempts.series().filter_map(|series| View::of(incident, known, *node, Some(address), series))
            {
                let mut same = (0..own).filter(|index| view.is_other_end_of(incident, &loops[*index][0]));
                match (same.next(), same.next()) {
                    (Some(index), None) => loops[index].push(view),
                    _ => loops.push(vec![view]),
                }
            }
        }
    }
    loops.iter().filter_map(|views| found_loop(incident, views)).collect()
}

/// The attempts in one log that came to nothing.
struct View<'a> {
    writer: usize,
    /// The replica's address, if the writer is its master.
    address: Option<&'a str>,
    /// Never empty.
    wasted: Vec<&'a Attempt<'a>>,
    /// The attempts after the last wasted one.
    later: &'a [Attempt<'a>],
}

impl<'a> View<'a> {
    fn of(
        incident: &LoggedIncident,
        known: &[Fault],
        writer: usize,
        address: Option<&'a str>,
        series: &'a [Attempt<'a>],
    ) -> Option<View<'a>> {
        let is_in_vain = |index: &usize| {
            let attempt = &series[*index];
            let next = series.get(index + 1);
            is_wasted(attempt, next) && {
                let other_end = address.map_or_else(
                    || incident.master_of(writer, attempt.began_ms),
                    |it| incident.at_address(it),
                );
                let mut own = known.iter().filter(|fault| {
                    fault.nodes.iter().any(|node| [Some(writer), other_end].contains(&Some(*node)))
                });
                !own.any(|fault| explains(fault, attempt, next))
            }
        };
        let wasted: Vec<usize> = (0..series.len()).filter(is_in_vain).collect();
        let later = &series[wasted.last()? + 1..];
        Some(View { writer, address, wasted: wasted.iter().map(|index| &series[*index]).collect(), later })
    }

    /// When the loop began. A first sync whose link was of use is not yet part of it.
    fn first_ms(&self) -> i64 {
        let first = self.wasted[0];
        match first.broke_ms {
            Some(broke_ms) if has_held(first) => broke_ms,
            _ => first.began_ms,
        }
    }

    /// The time of the last failure.
    fn last_ms(&self) -> i64 {
        let last = self.wasted[self.wasted.len() - 1];
        last.clues.iter().map(|clue| clue.line.last_ms).chain(last.broke_ms).fold(last.began_ms, i64::max)
    }

    fn is_repeated(&self) -> bool {
        self.wasted.len() > 1 || self.wasted[0].is_repeated
    }

    /// The first later sync whose link stayed up for longer than any in the loop, as far as the logs go.
    fn recovery_ms(&self, incident: &LoggedIncident) -> Option<i64> {
        let member = &incident.members[self.writer];
        let end_ms = member
            .log
            .as_ref()
            .filter(|log| log.is_excerpt())
            .map_or(incident.span_ms().1, |log| log.last_ms());
        let longest_ms = self.wasted.iter().filter_map(|attempt| attempt.held_ms()).max();
        self.later.iter().find_map(|attempt| {
            let done_ms = attempt.done_ms?;
            let held_ms = attempt.held_ms().unwrap_or(end_ms - done_ms);
            let is_up = attempt.broke_ms.is_none() || has_held(attempt);
            (is_up && longest_ms.is_none_or(|longest_ms| held_ms > longest_ms)).then_some(done_ms)
        })
    }

    /// Whether this view of a master and that of a replica are of the same loop.
    fn is_other_end_of(&self, incident: &LoggedIncident, replica: &View<'_>) -> bool {
        let has_asked = |attempt: &&Attempt<'_>| {
            incident.members[replica.writer]
                .said_near(attempt.began_ms, NEAR_MS, |said| *said == LogStatement::AsksForStream)
        };
        let logged = self.replica(incident).filter(|node| incident.members[*node].log.is_some());
        self.writer != replica.writer
            && self.wasted[0].began_ms <= replica.last_ms() + NEAR_MS
            && replica.wasted[0].began_ms <= self.last_ms() + NEAR_MS
            && match logged {
                Some(node) => node == replica.writer,
                None => {
                    incident
                        .master_of(replica.writer, replica.first_ms())
                        .is_none_or(|master| master == self.writer)
                        && self.wasted.iter().any(has_asked)
                }
            }
    }

    fn replica(&self, incident: &LoggedIncident) -> Option<usize> {
        self.address.map_or(Some(self.writer), |address| incident.at_address(address))
    }

    /// The causes in its lines. The backlog shows only in the request after a broken link.
    fn clues(&self) -> impl Iterator<Item = &Clue<'a>> {
        let next = self.later.iter().take(1).flat_map(|attempt| &attempt.clues);
        let own = self.wasted.iter().flat_map(|attempt| &attempt.clues);
        own.chain(next.filter(|clue| clue.cause == SyncCause::Backlog))
    }

    fn evidence(&self, incident: &LoggedIncident) -> String {
        let name = &incident.members[self.writer].name;
        let last = clock(self.last_ms());
        let of = self.address.map_or(String::new(), |address| format!(" of its replica {address}"));
        let full = self
            .wasted
            .iter()
            .filter(|attempt| attempt.kind == SyncKind::Full && !attempt.is_repeated)
            .count();
        match (full, self.wasted[0].done_ms) {
            (2.., _) => format!(
                "{name} logged {full} full syncs{of} that failed or were followed by a broken link, the last time at {last}"
            ),
            _ if self.is_repeated() => {
                format!("{name} logged repeated failed attempts{of}, the last one at {last}")
            }
            (_, Some(done_ms)) => format!(
                "{name} logged the end of a full sync{of} at {}, and lost the link at {last}",
                clock(done_ms)
            ),
            (_, None) => format!("{name} logged a sync{of} that failed at {last}"),
        }
    }
}

/// Whether a link was of use for a while before it broke.
fn has_held(attempt: &Attempt<'_>) -> bool {
    attempt.held_ms().is_some_and(|held_ms| held_ms > AT_ONCE_MS)
}

fn has_clue(attempt: &Attempt<'_>, cause: SyncCause) -> bool {
    attempt.clues.iter().any(|clue| clue.cause == cause)
}

/// Whether an attempt failed, or its full sync had to be repeated.
fn is_wasted(attempt: &Attempt<'_>, next: Option<&Attempt<'_>>) -> bool {
    if attempt.is_excused || matches!(attempt.kind, SyncKind::Unknown | SyncKind::Partial) {
        return false;
    }
    match (attempt.done_ms, next.map(|next| next.kind)) {
        (None, _) => {
            attempt.broke_ms.is_some() || attempt.clues.iter().any(|clue| clue.cause != SyncCause::Backlog)
        }
        (Some(_), Some(SyncKind::Full)) => true,
        (Some(_), Some(SyncKind::Partial | SyncKind::Refused)) => false,
        (Some(_), Some(SyncKind::Unknown) | None) => attempt.held_ms().is_some_and(|held_ms| {
            held_ms <= AT_ONCE_MS
                || has_clue(attempt, SyncCause::BufferOverflow) && held_ms < attempts::HELD_MS
        }),
    }
}

/// Whether a fault of one end explains why an attempt was in vain.
fn explains(fault: &Fault, attempt: &Attempt<'_>, next: Option<&Attempt<'_>>) -> bool {
    let Some(broke_ms) = attempt.broke_ms else { return false };
    let until_ms = match fault.kind {
        FaultKind::Disk(_) => return false,
        // A sync itself can block a node for so long that others miss it.
        FaultKind::Pause | FaultKind::Unreachable if !has_held(attempt) => return false,
        FaultKind::Partition => fault.until_ms.or(fault.assumed_until_ms).unwrap_or(i64::MAX),
        _ => fault.until_ms.unwrap_or(fault.at_ms),
    };
    fault.at_ms - fault.within_ms - NEAR_MS <= next.map_or(broke_ms, |next| next.began_ms)
        && broke_ms - NEAR_MS <= until_ms
}

/// The loop that these views show, the replica's first; `None` if they show only a sync that was repeated once.
fn found_loop(incident: &LoggedIncident, views: &[View<'_>]) -> Option<FoundLoop> {
    let first = &views[0];
    let wasted = || views.iter().flat_map(|view| &view.wasted);
    let last_ms = views.iter().map(View::last_ms).max()?;
    // Only the replica knows whether it could load the data, so its log decides, unless it ends too early.
    let has_end =
        |view: &&View<'_>| incident.members[view.writer].first_line_after(last_ms - NEAR_MS).is_some();
    let judge = views.iter().find(has_end).unwrap_or(first);
    let until_ms = judge.recovery_ms(incident);
    let mut clues: LiteMap<SyncCause, (usize, &Clue<'_>)> = LiteMap::new();
    for clue in views.iter().flat_map(View::clues) {
        clues.entry(clue.cause).or_insert((0, clue)).0 += 1;
    }
    // One line does not explain a long loop. The first two causes also follow from the others.
    let rounds = views.iter().map(|view| view.wasted.len()).max()?;
    let frequent = clues.iter().filter(|(_, (count, _))| count * 4 >= rounds);
    let cause = frequent
        .max_by_key(|(cause, (count, _))| (*cause.min(&&SyncCause::Timeout), *count))
        .map(|(cause, _)| *cause);
    let is_repeated = views.iter().any(View::is_repeated);
    let would_repeat = cause.is_some_and(|cause| cause != SyncCause::Backlog)
        && until_ms.is_none()
        && wasted().any(|attempt| {
            !attempt.is_implied
                && (!has_held(attempt)
                    || [SyncCause::BufferOverflow, SyncCause::Backlog]
                        .iter()
                        .any(|cause| has_clue(attempt, *cause)))
        });
    if !is_repeated && !would_repeat {
        return None;
    }
    let replica = first.replica(incident);
    let is_full = wasted().any(|attempt| attempt.kind == SyncKind::Full);
    let kind = FaultKind::SyncLoop(SyncLoop { cause, is_full, is_at_master: replica.is_none() });
    let at_ms = views.iter().map(View::first_ms).min()?;
    let mut fault =
        Fault { until_ms, ..Fault::said(at_ms, kind, replica.unwrap_or(first.writer), String::new()) };
    fault.because = views.iter().map(|view| view.evidence(incident)).collect();
    fault.because.extend(clues.values().rev().map(|(_, clue)| evidence(clue)));
    if cause == Some(SyncCause::Backlog) {
        fault.because.push(
            "that is why the syncs were full; why the link broke each time is another question".to_owned(),
        );
    }
    let done_ms = judge.later.last().filter(|last| last.broke_ms.is_none()).and_then(|last| last.done_ms);
    match (until_ms, done_ms) {
        (Some(until_ms), _) => fault.because.push(format!("a sync succeeded at {}", clock(until_ms))),
        (None, Some(done_ms)) => fault.because.push(format!(
            "one more sync finished at {}, but the logs end too soon to show that its link held",
            clock(done_ms)
        )),
        (None, None) => {}
    }
    if !is_repeated {
        fault.certainty = Certainty::Unsure;
        fault.or.push("the logs show only one round, so the next sync may have succeeded");
    } else if cause.is_none() && wasted().all(|attempt| has_held(attempt)) {
        fault.certainty = Certainty::Unsure;
        fault.or.push("each sync had a cause of its own, such as a restart");
    }
    Some(FoundLoop {
        last_ms: until_ms.or(done_ms).unwrap_or(last_ms).max(last_ms),
        ends: views.iter().map(|view| view.writer).collect(),
        fault,
    })
}

fn evidence(clue: &Clue<'_>) -> String {
    let what = match &clue.line.said {
        LogStatement::Notice(notice) => notice.sentence.clone(),
        LogStatement::Trouble(_, error) if !error.is_empty() => format!("could not save its data: {error}"),
        LogStatement::Trouble(..) => "could not save its data".to_owned(),
        _ => "heard nothing from its master for repl-timeout".to_owned(),
    };
    format!("at {}, {} {what}", clock(clue.line.at_ms), clue.writer.name)
}
