//! All faults that the logs of an incident tell of, in order.

use rcsim_protocol::SharedSort;

use crate::clocks::conflicts;
use crate::fault::{Certainty, Fault, FaultKind};
use crate::incident::LoggedIncident;
use crate::isolation::{isolations, rejoin_delay_ms};
use crate::losses::{self, LoggedLoss};
use crate::outage::outages;
use crate::stated::{self, StatedEvent};
use crate::{
    disk, doubts, forks, links, partition, process, replication, requests, standstill, sync_loop, timeout,
};

/// What explains the logs.
#[derive(Clone, Debug, Default)]
pub struct IncidentExplanation {
    /// The events that the logs state, in order, beside the faults that they state.
    pub events: Vec<StatedEvent>,
    /// The questions that the logs leave open, each a sentence after "cannot tell".
    pub open_questions: Vec<String>,
    /// The faults, in order.
    pub faults: Vec<Fault>,
    /// The signs that data were lost, in order.
    pub losses: Vec<LoggedLoss>,
    /// The node timeout, in ms.
    pub timeout_ms: i64,
    /// Whether the node timeout follows from the logs, or was given.
    pub is_timeout_known: bool,
    /// Whether it was given, and is exact.
    pub is_timeout_given: bool,
}

impl IncidentExplanation {
    /// Finds the faults. Without a node timeout, it is inferred too.
    pub fn of(incident: &LoggedIncident, timeout_ms: Option<i64>) -> IncidentExplanation {
        let is_timeout_given = timeout_ms.is_some();
        let outages = outages(incident);
        let isolations = isolations(incident);
        let is_complete = incident.members.iter().all(|member| !member.is_poorly_known());
        let allowed = timeout::assumed(incident, &outages, &isolations);
        let assumed_ms = allowed.unwrap_or(timeout::DEFAULT_MS);
        let deaths = process::faults(incident, &outages, assumed_ms);
        let inferred =
            timeout_ms.or_else(|| timeout::inferred(&deaths, &outages, &isolations)).or_else(|| {
                if !is_complete {
                    return None;
                }
                Some(timeout::usual(rejoin_delay_ms(incident, &isolations)?, i64::MAX))
            });
        let timeout_ms = inferred.unwrap_or(assumed_ms);
        let mut faults = process::faults(incident, &outages, timeout_ms);
        faults.extend(requests::faults(incident));
        faults.extend(forks::faults(incident, &outages, timeout_ms));
        faults.extend(partition::faults(incident, &outages, &faults, timeout_ms));
        faults.extend(standstill::faults(incident, &outages, &faults, timeout_ms));
        faults.extend(disk::faults(incident));
        let loops = sync_loop::loops(incident, &faults);
        let mut cuts = replication::faults(incident, &faults);
        cuts.retain(|cut| !loops.iter().any(|found| found.includes(cut)));
        // A master that was gone was missed for that reason.
        let is_gone = |fault: &Fault| {
            cuts.iter().any(|cut| {
                cut.kind == FaultKind::Crash
                    && cut.nodes == fault.nodes
                    && (cut.at_ms - 2 * timeout_ms..cut.at_ms + 12 * timeout_ms).contains(&fault.at_ms)
            })
        };
        faults.retain(|fault| {
            !matches!(fault.kind, FaultKind::Pause | FaultKind::Unreachable) || !is_gone(fault)
        });
        faults.extend(cuts);
        faults.extend(links::faults(incident, &outages, &faults, timeout_ms));
        faults.extend(loops.iter().map(|found| found.fault.clone()));
        match (inferred, allowed) {
            (Some(_), _) => {}
            (None, Some(_)) => widen_beginnings(&mut faults, timeout_ms),
            (None, None) => doubt_beginnings(&mut faults, timeout_ms),
        }
        doubt_excerpts(incident, &mut faults);
        doubt_clocks(incident, &mut faults);
        faults.shared_sort_by_key(|fault| (fault.at_ms, fault.kind, fault.nodes.clone()));
        let events = stated::events(incident, &faults);
        let open_questions = doubts::open_questions(incident, &events, &faults, &loops);
        let is_timeout_known = inferred.is_some();
        let losses = losses::all(incident);
        let mut explanation = IncidentExplanation {
            events,
            open_questions,
            faults,
            losses,
            timeout_ms,
            is_timeout_known,
            is_timeout_given,
        };
        explanation.doubt_times(incident);
        explanation
    }

    /// The time of the first fault, or of the first event that shows trouble.
    pub fn first_trouble_ms(&self) -> Option<i64> {
        let events = self.events.iter().filter(|event| event.is_trouble).map(|event| event.at_ms);
        events.chain(self.faults.iter().map(|fault| fault.at_ms)).min()
    }

    /// Marks as unsure whatever was inferred from times that may be wrong, and says why they may be.
    fn doubt_times(&mut self, incident: &LoggedIncident) {
        for conflict in conflicts::all(incident) {
            // A change of the clocks in a quiet part of a long log is not worth a line.
            let mut is_relevant =
                self.events.iter().any(|event| conflict.affects(event.at_ms, event.last_ms));
            for fault in &mut self.faults {
                if conflict.affects(fault.at_ms, fault.until_ms.unwrap_or(fault.at_ms)) {
                    is_relevant = true;
                    if fault.certainty == Certainty::Likely {
                        fault.doubt(conflict.reason.to_owned());
                    }
                }
            }
            for loss in &mut self.losses {
                if loss.certainty == Certainty::Likely && conflict.affects(loss.at_ms, loss.at_ms) {
                    loss.certainty = Certainty::Unsure;
                    loss.because.push(conflict.reason.to_owned());
                }
            }
            if is_relevant {
                self.open_questions.push(conflict.question);
            }
        }
    }
}

/// Most inferences rest on a log's silence, which proves nothing if the log is incomplete or another node's.
fn doubt_excerpts(incident: &LoggedIncident, faults: &mut [Fault]) {
    for fault in faults.iter_mut().filter(|fault| fault.certainty == Certainty::Likely) {
        let mut logged =
            fault.nodes.iter().map(|node| &incident.members[*node]).filter(|member| member.log.is_some());
        if let Some(member) = logged.find(|member| member.is_poorly_known()) {
            fault.doubt(match member.ids.is_guessed {
                true => format!("the node ID of {} is a guess", member.name),
                false => format!("the log of {} seems to be an excerpt", member.name),
            });
        }
    }
}

/// Inferences compare the times in a node's log with those in other logs, so they depend on that node's clock.
fn doubt_clocks(incident: &LoggedIncident, faults: &mut [Fault]) {
    for fault in faults.iter_mut().filter(|fault| fault.certainty == Certainty::Likely) {
        let mut members = fault.nodes.iter().map(|node| &incident.members[*node]);
        if let Some(member) = members.find(|member| member.clock.is_guessed) {
            fault.doubt(format!("the clock of {} may be off: no shared event shows its offset", member.name));
        }
    }
}

/// With a node timeout that the logs only allow, such a fault may have begun earlier or later.
fn widen_beginnings(faults: &mut [Fault], timeout_ms: i64) {
    for fault in faults.iter_mut().filter(|fault| fault.within_ms > 0 && fault.kind.is_noticed_late()) {
        fault.within_ms = fault.within_ms.max(timeout_ms);
    }
}

/// Without any sign of the node timeout nothing tells how long before its traces such a fault began.
fn doubt_beginnings(faults: &mut [Fault], timeout_ms: i64) {
    for fault in faults.iter_mut().filter(|fault| fault.within_ms > 0) {
        if fault.kind.is_noticed_late() {
            fault.certainty = Certainty::Unsure;
            fault.within_ms = timeout_ms * 3 / 2;
            fault.because.push("the start time depends on the node timeout, which is unknown".to_owned());
        }
    }
}
