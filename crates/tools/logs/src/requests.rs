//! Manual failovers, and their results.

use crate::fault::{Certainty, FailoverOutcome, Fault, FaultKind};
use crate::incident::{IncidentMember, LoggedIncident};
use crate::partition::RETURN_MS;
use crate::reading::log::TimedStatement;
use crate::reading::said::{LogStatement, Takeover};
use crate::reading::time::clock;

/// A message that takes longer has waited for a process.
const LATE_MS: i64 = 500;
/// A manual failover is given up after five seconds; a busy server says so later.
pub(crate) const RESULT_MS: i64 = 60_000;

/// The requests of operators.
pub(crate) fn faults(incident: &LoggedIncident) -> Vec<Fault> {
    let mut faults = unlogged_failovers(incident);
    for (node, member) in incident.members.iter().enumerate() {
        for (index, moment) in member.moments().iter().enumerate() {
            let LogStatement::FailoverRequested(how) = moment.said else {
                if let LogStatement::HandoverRequested(replica) = moment.said {
                    faults.extend(
                        incident.member(replica).and_then(|replica| handover(incident, node, replica, index)),
                    );
                }
                continue;
            };
            let (outcome, because) = match how {
                Takeover::Taken => {
                    (FailoverOutcome::Promoted, "it took its master's slots without an election".to_owned())
                }
                _ => result(member, index),
            };
            faults.push(Fault::said(moment.at_ms, FaultKind::Failover(how, outcome), node, because));
        }
    }
    faults
}

/// FORCE and TAKEOVER on replicas without a log: a working master was replaced, and not asked to hand over.
fn unlogged_failovers(incident: &LoggedIncident) -> Vec<Fault> {
    let complete = incident.members.iter().enumerate().filter(|(_, member)| !member.is_poorly_known());
    let moments =
        complete.flat_map(|(node, member)| member.moments().iter().map(move |moment| (node, moment)));
    moments.filter_map(|(node, moment)| unlogged_failover(incident, node, moment)).collect()
}

fn unlogged_failover(incident: &LoggedIncident, master: usize, demotion: &TimedStatement) -> Option<Fault> {
    let LogStatement::Reconfigured(id) = demotion.said else { return None };
    let successor = incident.member(id).filter(|node| incident.members[*node].log.is_none())?;
    let member = &incident.members[master];
    let at_ms = demotion.at_ms;
    // A master that loses its last slot to another shard is demoted too, but its successor was not its replica.
    let is_lost = |moment: &TimedStatement| match &moment.said {
        LogStatement::ReplicaLost(address) => incident.at_address(address) == Some(successor),
        _ => false,
    };
    let has_left = member.between(at_ms - LATE_MS, at_ms + LATE_MS).iter().any(is_lost);
    let is_absence = |said: &LogStatement| matches!(said, LogStatement::StateFail | LogStatement::Starting);
    if !has_left || member.said_near(at_ms, RETURN_MS, is_absence) {
        return None;
    }
    let how = unlogged_command(incident, master, successor, at_ms)?;
    let votes = if how == Takeover::Forced { "after voting for it" } else { "without any vote" };
    let because =
        format!("{} became its replica at {} {votes}, and no log shows a FAIL", member.name, clock(at_ms));
    Some(Fault {
        certainty: Certainty::Unsure,
        or: vec!["an ordinary failover, whose lines are missing"],
        ..Fault::said(at_ms, FaultKind::Failover(how, FailoverOutcome::Promoted), successor, because)
    })
}

/// Tells FORCE from TAKEOVER by the votes. `None` if the master had failed, or was asked to hand over.
fn unlogged_command(
    incident: &LoggedIncident,
    master: usize,
    successor: usize,
    at_ms: i64,
) -> Option<Takeover> {
    let is_vote = |said: &LogStatement| match *said {
        LogStatement::VoteGranted(node, _) => incident.member(node) == Some(successor),
        _ => false,
    };
    let is_other_cause = |said: &LogStatement| match *said {
        LogStatement::HandoverRequested(node) => incident.member(node) == Some(successor),
        _ => said.failed().is_some_and(|node| incident.member(node) == Some(master)),
    };
    if incident.members.iter().any(|member| member.said_near(at_ms, RESULT_MS, is_other_cause)) {
        return None;
    }
    // A master never sees itself as failed, so it votes for its own replica only in a manual failover.
    if incident.members[master].said_near(at_ms, LATE_MS, is_vote) {
        return Some(Takeover::Forced);
    }
    // A master that stood still has missed the election, so another master must have seen none either.
    let has_voter = (0..incident.members.len()).any(|node| {
        node != master
            && !incident.members[node].is_poorly_known()
            && incident.is_master(node, at_ms) == Some(true)
    });
    let has_votes = incident.members.iter().any(|member| member.said_near(at_ms, RESULT_MS, is_vote));
    (has_voter && !has_votes).then_some(Takeover::Taken)
}

/// The result of the request that is this moment of the replica's or the master's log.
fn result(member: &IncidentMember, index: usize) -> (FailoverOutcome, String) {
    let request = &member.moments()[index];
    let is_same_attempt = |later: &&TimedStatement| {
        let is_next = matches!(
            later.said,
            LogStatement::Starting | LogStatement::FailoverRequested(_) | LogStatement::HandoverRequested(_)
        );
        later.at_ms - request.at_ms < RESULT_MS && !is_next
    };
    let found = member.moments()[index + 1..].iter().take_while(is_same_attempt).find_map(|later| {
        let at = clock(later.at_ms);
        match (&request.said, &later.said) {
            (_, LogStatement::FailoverTimedOut) => {
                Some((FailoverOutcome::TimedOut, format!("{} gave up at {at}", member.name)))
            }
            (_, LogStatement::ElectionWon) => {
                Some((FailoverOutcome::Promoted, format!("it won the election at {at}")))
            }
            (LogStatement::HandoverRequested(replica), LogStatement::Reconfigured(master))
                if replica == master =>
            {
                Some((FailoverOutcome::Promoted, format!("{} became its replica at {at}", member.name)))
            }
            _ => None,
        }
    });
    found.unwrap_or_else(|| (FailoverOutcome::Unknown, format!("{} logged the request", member.name)))
}

/// The fault behind a request that a master received: the failover if the replica's log is missing, or the master's delay.
fn handover(incident: &LoggedIncident, master: usize, replica: usize, index: usize) -> Option<Fault> {
    let heard_ms = incident.members[master].moments()[index].at_ms;
    let is_request = |said: &LogStatement| *said == LogStatement::FailoverRequested(Takeover::Agreed);
    if incident.members[replica].log.is_none() {
        // The replica's log may be there without its ID.
        let is_told = |other: &IncidentMember| {
            other.ids.all.is_empty() && other.said_near(heard_ms, LATE_MS, is_request)
        };
        let (outcome, because) = result(&incident.members[master], index);
        let kind = FaultKind::Failover(Takeover::Agreed, outcome);
        return (!incident.members.iter().any(is_told))
            .then(|| Fault::said(heard_ms, kind, replica, because));
    }
    let replica = &incident.members[replica];
    let asked = replica
        .between(heard_ms - RESULT_MS, heard_ms + LATE_MS)
        .iter()
        .rfind(|moment| is_request(&moment.said))?;
    // If the replica was promoted before the master's line, only their clocks differ.
    let is_won = replica
        .between(asked.at_ms, heard_ms - LATE_MS)
        .iter()
        .any(|moment| moment.said == LogStatement::ElectionWon);
    let because = format!(
        "{} asked it at {} to hand over, and it received the request at {}",
        replica.name,
        clock(asked.at_ms),
        clock(heard_ms)
    );
    (heard_ms - asked.at_ms > LATE_MS && !is_won).then(|| Fault {
        until_ms: Some(heard_ms),
        certainty: Certainty::Unsure,
        or: vec![
            "a slow command or script blocked the node",
            "the network delayed the request",
            "the clocks of the two nodes differ",
        ],
        ..Fault::said(asked.at_ms, FaultKind::Pause, master, because)
    })
}
