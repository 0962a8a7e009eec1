//! Signs that the times in the logs are still wrong after their clocks were aligned. No inference is likely then, because
//! each one compares times.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use rcsim_protocol::SharedSort;

use super::LATE_MS;
use super::exchanges::{SyncRequest, sync_requests, votes};
use crate::identity::OwnIds;
use crate::incident::{IncidentMember, LoggedIncident};
use crate::reading::log::Log;
use crate::reading::said::LogStatement;
use crate::reading::time::{HOUR_MS, clock, is_at_night, written};

/// An inference uses the lines within this time of its fault.
const NEAR_MS: i64 = 600_000;
/// A longer silence of all logs is no sign that the clocks went forward.
const LONGEST_SKIP_MS: i64 = HOUR_MS + 600_000;

/// A reason to distrust the times.
#[derive(Clone, Debug)]
pub(crate) struct TimeConflict {
    /// The times that may be wrong.
    period_ms: RangeInclusive<i64>,
    /// A short reason, for the evidence of a fault.
    pub(crate) reason: &'static str,
    /// The details, as a sentence after "cannot tell".
    pub(crate) question: String,
}

impl TimeConflict {
    /// Whether it puts in doubt what happened in a period.
    pub(crate) fn affects(&self, from_ms: i64, to_ms: i64) -> bool {
        from_ms - NEAR_MS <= *self.period_ms.end() && *self.period_ms.start() <= to_ms + NEAR_MS
    }
}

/// All conflicts of an incident.
pub(crate) fn all(incident: &LoggedIncident) -> Vec<TimeConflict> {
    // The members with a log come first, so these have their indexes.
    let logs: Vec<(&OwnIds, &Log)> =
        incident.members.iter().map_while(|member| Some((&member.ids, member.log.as_ref()?))).collect();
    let mut conflicts = between_logs(incident, &logs);
    conflicts.extend(steps_back(&incident.members));
    conflicts.extend(skipped_hours(&logs));
    conflicts
}

/// The first contradiction of each log with another one. Nothing shows since when a clock was wrong, so it affects all times.
fn between_logs(incident: &LoggedIncident, logs: &[(&OwnIds, &Log)]) -> Vec<TimeConflict> {
    let members = &incident.members;
    let mut contradictions: Vec<(usize, String)> = Vec::new();
    for vote in votes(logs).iter().filter(|vote| vote.granted.at_ms < vote.requested.at_ms - LATE_MS) {
        let voter = &members[vote.granted.log].name;
        let candidate = &members[vote.requested.log].name;
        let granted = written(vote.granted.at_ms);
        let requested = clock(vote.requested.at_ms);
        let text = format!(
            "{voter} voted for {candidate} at {granted}, before {candidate} asked for votes at {requested}"
        );
        contradictions.push((vote.requested.log, text));
    }
    for request in sync_requests(logs).iter().filter(|it| is_missing_at(&members[it.master], it)) {
        let replica = &members[request.sent.log].name;
        let master = &members[request.master].name;
        let sent = written(request.sent.at_ms);
        let text =
            format!("{replica} synced with {master} at {sent}, but {master} logged no sync request then");
        contradictions.push((request.sent.log, text));
    }
    contradictions.extend((0..logs.len()).filter_map(|log| Some((log, sync_after_end(incident, log)?))));
    let mut told = BTreeSet::new();
    contradictions.retain(|(log, _)| told.insert(*log));
    let conflict = |(_, text): (usize, String)| TimeConflict {
        period_ms: i64::MIN..=i64::MAX,
        reason: "the logs contradict each other in time",
        question: format!("the order of events, because the logs contradict each other in time: {text}"),
    };
    contradictions.into_iter().map(conflict).collect()
}

/// Whether a master's log lacks a request at the time at which it must have arrived.
fn is_missing_at(master: &IncidentMember, request: &SyncRequest) -> bool {
    let is_inside = master.last_line_before(request.sent.at_ms).is_some()
        && master.first_line_after(request.answered_ms).is_some();
    let is_covered = is_inside || request.received_ms.is_some();
    let meanwhile = master.between(request.sent.at_ms - LATE_MS, request.answered_ms + LATE_MS);
    is_covered && !meanwhile.iter().any(|moment| matches!(moment.said, LogStatement::ReplicaAsks(_)))
}

/// Describes a replica's last sync if its master's log has ended by then, which would otherwise look like a crash.
fn sync_after_end(incident: &LoggedIncident, replica: usize) -> Option<String> {
    let replica = &incident.members[replica];
    let synced = replica.moments().iter().rfind(|moment| matches!(moment.said, LogStatement::Synced(_)))?;
    // A master logs each request, but may be silent for as long as the replica loads the data.
    let before = replica.between(i64::MIN, synced.at_ms);
    let sent_ms = before.iter().rfind(|moment| moment.said == LogStatement::AsksForStream)?.last_ms;
    let master = &incident.members[incident.at_address(replica.master_address(sent_ms)?)?];
    let end_ms = master.log.as_ref()?.last_ms();
    if master.is_poorly_known() || sent_ms <= end_ms + LATE_MS {
        return None;
    }
    Some(format!(
        "{} synced with {} at {}, but the log of that master ends at {}",
        replica.name,
        master.name,
        written(sent_ms),
        written(end_ms)
    ))
}

fn steps_back(members: &[IncidentMember]) -> Vec<TimeConflict> {
    let mut conflicts = Vec::new();
    for member in members {
        let Some(log) = &member.log else { continue };
        for step in &log.steps_back {
            let place = format!("{}, line {}", log.name, step.line);
            let name = &member.name;
            let (period_ms, question) = if step.is_undone {
                let question = format!(
                    "whether summer time ended in the log of {name}: its timestamps have no offset and go back \
                     ({place}), so rcsim has moved the earlier lines back by an hour"
                );
                (step.from_ms - 2 * HOUR_MS..=step.from_ms, question)
            } else {
                let seconds = (step.from_ms - step.to_ms) / 1000;
                let question = format!(
                    "the order of the lines of {name}: their timestamps go back by {seconds} s ({place})"
                );
                (step.to_ms..=step.from_ms, question)
            };
            conflicts.push(TimeConflict {
                period_ms,
                reason: "the timestamps go back near this time",
                question,
            });
        }
    }
    conflicts
}

/// The hours of a night in which no log has a line, with lines shortly before and after. Without offsets, nothing tells
/// whether such an hour has passed, or was skipped when summer time began.
fn skipped_hours(logs: &[(&OwnIds, &Log)]) -> Vec<TimeConflict> {
    let without_offset = logs.iter().filter(|(_, log)| log.zone.is_none());
    let mut activity: Vec<(i64, i64)> = without_offset.flat_map(|(_, log)| log.activity.clone()).collect();
    activity.shared_sort();
    let mut conflicts = Vec::new();
    let mut last_ms = activity.first().map_or(0, |(_, last_ms)| *last_ms);
    for (next_ms, end_ms) in activity {
        let hour_ms = (last_ms.div_euclid(HOUR_MS) + 1) * HOUR_MS;
        if (hour_ms + HOUR_MS..last_ms + LONGEST_SKIP_MS).contains(&next_ms) && is_at_night(hour_ms) {
            conflicts.push(TimeConflict {
                period_ms: last_ms..=next_ms,
                reason: "the clocks may have gone forward near this time",
                question: format!(
                    "whether an hour passed between {} and {}, or summer time began: the timestamps have no offset",
                    written(last_ms),
                    clock(next_ms)
                ),
            });
        }
        last_ms = last_ms.max(end_ms);
    }
    conflicts
}
