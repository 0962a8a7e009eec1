//! Manual failovers, and their results.

use crate::fault::{Certainty, Fault, FaultKind, Outcome};
use crate::night::{Night, NightMember};
use crate::partition::RETURN_MS;
use crate::reading::log::TimedStatement;
use crate::reading::said::{LogStatement, Takeover};
use crate::reading::time::clock;

/// A message that takes longer has waited for a process.
const LATE_MS: i64 = 500;
/// A manual failover is given up after five seconds; a busy server says so later.
pub(crate) const RESULT_MS: i64 = 60_000;

/// The requests of operators.
pub(crate) fn faults(night: &Night) -> Vec<Fault> {
    let mut faults = unlogged_failovers(night);
    for (node, member) in night.members.iter().enumerate() {
        for (index, moment) in member.moments().iter().enumerate() {
            let LogStatement::FailoverRequested(how) = moment.said else {
                if let LogStatement::HandoverRequested(replica) = moment.said {
                    faults.extend(
                        night.member(replica).and_then(|replica| handover(night, node, replica, index)),
                    );
                }
                continue;
            };
            let (outcome, because) = match how {
                Takeover::Taken => {
                    (Outcome::Promoted, "it took its master's slots without an election".to_owned())
                }
                _ => result(member, index),
            };
            faults.push(Fault::said(moment.at_ms, FaultKind::Failover(how, outcome), node, because));
        }
    }
    faults
}

/// FORCE and TAKEOVER on replicas without a log: a working master was replaced, and not asked to hand over.
fn unlogged_failovers(night: &Night) -> Vec<Fault> {
    let complete = night.members.iter().enumerate().filter(|(_, member)| !member.is_poorly_known());
    let moments =
        complete.flat_map(|(node, member)| member.moments().iter().map(move |moment| (node, moment)));
    moments.filter_map(|(node, moment)| unlogged_failover(night, node, moment)).collect()
}

fn unlogged_failover(night: &Night, master: usize, demotion: &TimedStatement) -> Option<Fault> {
    let LogStatement::Reconfigured(id) = demotion.said else { return None };
    let successor = night.member(id).filter(|node| night.members[*node].log.is_none())?;
    let member = &night.members[master];
    let at_ms = demotion.at_ms;
    // A master that loses its last slot to another shard is demoted too, but its successor was not its replica.
    let is_lost = |moment: &TimedStatement| match &moment.said {
        LogStatement::ReplicaLost(address) => night.at_address(address) == Some(successor),
        _ => false,
    };
    let has_left = member.between(at_ms - LATE_MS, at_ms + LATE_MS).iter().any(is_lost);
    let is_absence = |said: &LogStatement| matches!(said, LogStatement::StateFail | LogStatement::Starting);
    if !has_left || member.said_near(at_ms, RETURN_MS, is_absence) {
        return None;
    }
    let how = unlogged_command(night, master, successor, at_ms)?;
    let votes = if how == Takeover::Forced { "after voting for it" } else { "without any vote" };
    let because =
        format!("{} became its replica at {} {votes}, and no log shows a FAIL", member.name, clock(at_ms));
    Some(Fault {
        certainty: Certainty::Unsure,
        or: vec!["an ordinary failover, whose lines are missing"],
        ..Fault::said(at_ms, FaultKind::Failover(how, Outcome::Promoted), successor, because)
    })
}

/// Tells FORCE from TAKEOVER by the votes. `None` if the master had failed, or was asked to hand over.
fn unlogged_command(night: &Night, master: usize, successor: usize, at_ms: i64) -> Option<Takeover> {
    let is_vote = |said: &LogStatement| match *said {
        LogStatement::VoteGranted(node, _) => night.member(node) == Some(successor),
        _ => false,
    };
    let is_other_cause = |said: &LogStatement| match *said {
        LogStatement::HandoverRequested(node) => night.member(node) == Some(successor),
        _ => said.failed().is_some_and(|node| night.member(node) == Some(master)),
    };
    if night.members.iter().any(|member| member.said_near(at_ms, RESULT_MS, is_other_cause)) {
        return None;
    }
    // A master never sees itself as failed, so it votes for its own replica only in a manual failover.
    if night.members[master].said_near(at_ms, LATE_MS, is_vote) {
        return Some(Takeover::Forced);
    }
    // A master that stood still has missed the election, so another master must have seen none either.
    let has_voter = (0..night.members.len()).any(|node| {
        node != master && !night.members[node].is_poorly_known() && night.is_master(node, at_ms) == Some(true)
    });
    let has_votes = night.members.iter().any(|member| member.said_near(at_ms, RESULT_MS, is_vote));
    (has_voter && !has_votes).then_some(Takeover::Taken)
}

/// The result of the request that is this moment of the replica's or the master's log.
fn result(member: &NightMember, index: usize) -> (Outcome, String) {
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
                Some((Outcome::TimedOut, format!("{} gave up at {at}", member.name)))
            }
            (_, LogStatement::ElectionWon) => {
                Some((Outcome::Promoted, format!("it won the election at {at}")))
            }
            (LogStatement::HandoverRequested(replica), LogStatement::Reconfigured(master))
                if replica == master =>
            {
                Some((Outcome::Promoted, format!("{} became its replica at {at}", member.name)))
            }
            _ => None,
        }
    });
    found.unwrap_or_else(|| (Outcome::Unknown, format!("{} logged the request", member.name)))
}

/// The fault behind a request that a master received: the failover if the replica's log is missing, or the master's delay.
fn handover(night: &Night, master: usize, replica: usize, index: usize) -> Option<Fault> {
    let heard_ms = night.members[master].moments()[index].at_ms;
    let is_request = |said: &LogStatement| *said == LogStatement::FailoverRequested(Takeover::Agreed);
    if night.members[replica].log.is_none() {
        // The replica's log may be there without its ID.
        let is_told =
            |other: &NightMember| other.ids.all.is_empty() && other.said_near(heard_ms, LATE_MS, is_request);
        let (outcome, because) = result(&night.members[master], index);
        let kind = FaultKind::Failover(Takeover::Agreed, outcome);
        return (!night.members.iter().any(is_told)).then(|| Fault::said(heard_ms, kind, replica, because));
    }
    let replica = &night.members[replica];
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
