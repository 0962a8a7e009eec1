//! Nodes that were missed although their processes lived, and that did not notice it: they stood still.

use crate::fault::{Certainty, Fault, FaultKind};
use crate::incident::{IncidentMember, LoggedIncident};
use crate::outage::NodeOutage;
use crate::partition::{self, RETURN_MS};
use crate::process::{REJECTED, closed_connections, is_refused};
use crate::reading::said::LogStatement;
use crate::reading::time::clock;

/// The faults behind outages that neither an end of a process nor a partition explains.
pub(crate) fn faults(
    incident: &LoggedIncident,
    outages: &[NodeOutage],
    known: &[Fault],
    timeout_ms: i64,
) -> Vec<Fault> {
    let is_explained = |outage: &&NodeOutage| {
        let is_still = |fault: &Fault| {
            fault.kind == FaultKind::Pause
                && fault.nodes.contains(&outage.subject)
                && (fault.at_ms..fault.until_ms.unwrap_or(i64::MAX)).contains(&outage.failed_ms)
        };
        outage.is_end_of_process(known, timeout_ms)
            || known.iter().any(|fault| is_still(fault) || partition::explains(fault, outage, timeout_ms))
    };
    let open = outages.iter().filter(|outage| !is_explained(outage));
    let mut faults: Vec<Fault> = open.map(|outage| of_outage(incident, outage, known, timeout_ms)).collect();
    for (node, member) in incident.members.iter().enumerate() {
        let demotions =
            member.moments().iter().filter(|moment| matches!(moment.said, LogStatement::Reconfigured(_)));
        for fault in demotions.filter_map(|moment| of_demotion(incident, node, moment.at_ms, timeout_ms)) {
            let is_known = known.iter().chain(&faults).any(|other| {
                other.nodes.contains(&node)
                    && other.at_ms <= fault.at_ms + 4 * timeout_ms
                    && other.until_ms.unwrap_or(other.at_ms) >= fault.at_ms - 4 * timeout_ms
            });
            if !is_known {
                faults.push(fault);
            }
        }
    }
    faults
}

/// A master that finds the cluster down, and then itself replaced, although it saw no node fail and no operator asked.
fn of_demotion(incident: &LoggedIncident, node: usize, at_ms: i64, timeout_ms: i64) -> Option<Fault> {
    let member = &incident.members[node];
    let before = member.between(at_ms - 2 * timeout_ms, at_ms);
    let has_other_cause = before.iter().any(|moment| {
        moment.said.failed().is_some()
            || matches!(moment.said, LogStatement::Starting | LogStatement::HandoverRequested(_))
    });
    let down_ms = before.iter().rfind(|moment| moment.said == LogStatement::StateFail)?.at_ms;
    let because = format!(
        "it reported the cluster as down at {}, and found itself replaced at {}",
        clock(down_ms),
        clock(at_ms)
    );
    let began_ms =
        (down_ms - timeout_ms * 2).max(member.last_line_before(down_ms - RETURN_MS).unwrap_or(i64::MIN));
    (!has_other_cause && incident.is_master(node, down_ms - 1) == Some(true)).then(|| Fault {
        within_ms: timeout_ms / 2,
        until_ms: Some(down_ms),
        certainty: Certainty::Unsure,
        or: vec!["a slow command, fork or disk blocked the node", "the network cut the node off"],
        ..Fault::said(began_ms, FaultKind::Pause, node, because)
    })
}

fn of_outage(incident: &LoggedIncident, outage: &NodeOutage, known: &[Fault], timeout_ms: i64) -> Fault {
    let node = outage.subject;
    let member = &incident.members[node];
    let guess_ms = outage.began_ms(timeout_ms);
    let missed = format!("it was marked FAIL at {}", clock(outage.failed_ms));
    let fault = |kind, certainty, or: &[&'static str]| Fault {
        at_ms: guess_ms,
        within_ms: timeout_ms / 2,
        until_ms: outage.cleared_ms,
        assumed_until_ms: None,
        kind,
        nodes: vec![node],
        sides: Vec::new(),
        certainty,
        because: vec![missed.clone()],
        or: or.to_vec(),
    };
    if member.log.is_none() {
        return without_log(incident, outage, guess_ms, fault);
    }
    let back_ms = outage.cleared_ms.unwrap_or(i64::MAX);
    let mut fault =
        fault(FaultKind::Pause, Certainty::Likely, &["a slow command or script blocked the node"]);
    consider_network(&mut fault, member, outage, known, timeout_ms);
    match member.last_line_before(outage.failed_ms) {
        Some(last_ms) => fault.at_ms = fault.at_ms.max(last_ms),
        None if member.moments().first().is_some_and(|first| first.said == LogStatement::Starting) => {
            fault.doubt("its log begins later, with the start of a process".to_owned());
            fault.or.push("it was down, or its clock differs from the others");
        }
        None => {}
    }
    let until_ms = member.first_line_after(outage.failed_ms).unwrap_or(back_ms);
    if let Some((began_ms, said_ms)) = slow_script(member, fault.at_ms, until_ms) {
        fault.because.push(format!("it logged a slow script at {}", clock(said_ms)));
        // After that time a server with a slow script answers other nodes again, but no clients.
        let or = vec!["the script kept running after that, which no log would show"];
        return Fault { at_ms: began_ms, within_ms: 0, certainty: Certainty::Said, or, ..fault };
    }
    match member.first_line_after(outage.failed_ms) {
        // A node that is cut off also writes lines, for example when it saves.
        Some(first_ms) if outage.cleared_ms.is_none() && !has_contact(member, first_ms) => {
            fault.assumed_until_ms = Some(first_ms);
            fault.doubt(format!(
                "it logged again at {}, but no line shows that it reached another node",
                clock(first_ms)
            ));
        }
        Some(first_ms) => {
            fault.until_ms = Some(first_ms);
            fault.because.push(format!(
                "it logged nothing until {}, and then continued as the same process",
                clock(first_ms)
            ));
        }
        None if outage.cleared_ms.is_some() => {
            let back = format!("it was back at {}, without a restart", clock(back_ms));
            fault.doubt(back);
            fault.or.push("its log ends before the cause");
        }
        None => {
            guess_death(&mut fault, incident, outage, known, timeout_ms);
        }
    }
    fault
}

/// When the first slow script that a node has logged in this period began, and when it was logged.
fn slow_script(member: &IncidentMember, from_ms: i64, until_ms: i64) -> Option<(i64, i64)> {
    member.moments().iter().find_map(|moment| match moment.said {
        LogStatement::SlowScript(for_ms) if (from_ms..=until_ms).contains(&moment.at_ms) => {
            Some((moment.at_ms - for_ms, moment.at_ms))
        }
        _ => None,
    })
}

/// Marks a pause as unsure if the network could have caused the same lines.
fn consider_network(
    fault: &mut Fault,
    member: &IncidentMember,
    outage: &NodeOutage,
    known: &[Fault],
    timeout_ms: i64,
) {
    let back_ms = outage.cleared_ms.unwrap_or(i64::MAX);
    // A frozen node has been silent for a whole node timeout when it is marked FAIL.
    let silent_from_ms = outage.failed_ms - timeout_ms / 2;
    let silent_to_ms = outage.failed_ms.max(back_ms - timeout_ms);
    if member.first_line_after(silent_from_ms).is_some_and(|at_ms| at_ms < silent_to_ms) {
        fault.certainty = Certainty::Unsure;
        fault.or.push("the network cut the node off");
    }
    if back_ms - outage.failed_ms < timeout_ms / 2 {
        // Then a node that was cut off has not noticed it yet.
        fault.certainty = Certainty::Unsure;
        fault.or =
            vec!["the network cut the node off for a moment", "a slow command or script blocked the node"];
    }
    // Where the network came and went, it may have done so here too.
    let is_near = |other: &Fault| {
        let until_ms = other.until_ms.unwrap_or(other.at_ms);
        other.at_ms - 4 * timeout_ms < outage.failed_ms && outage.failed_ms < until_ms + 4 * timeout_ms
    };
    if known.iter().any(|other| other.kind == FaultKind::Partition && is_near(other)) {
        fault.certainty = Certainty::Unsure;
        fault.or = vec!["the network cut the node off", "a slow command or script blocked the node"];
    }
}

/// Turns the pause of a node that never returned into a crash or a loss of power, whichever fits the other logs better.
fn guess_death(
    fault: &mut Fault,
    incident: &LoggedIncident,
    outage: &NodeOutage,
    known: &[Fault],
    timeout_ms: i64,
) {
    let node = outage.subject;
    let guess_ms = outage.began_ms(timeout_ms);
    fault.certainty = Certainty::Unsure;
    fault.because.push("it logged nothing from then on".to_owned());
    let has_partner = (0..incident.members.len()).any(|other| {
        let died = known.iter().any(|fault| {
            fault.kind.ends_process()
                && fault.nodes.contains(&other)
                && (fault.at_ms - guess_ms).abs() < timeout_ms
        });
        incident.members[other].log.as_ref().is_some_and(|log| log.last_ms() > outage.failed_ms)
            && !died
            && incident.are_partners(node, other, guess_ms)
    });
    (fault.kind, fault.or) = match has_partner {
        true => (FaultKind::PowerOff, vec!["its process is frozen", "the network cut the node off"]),
        false => (FaultKind::Crash, vec!["its host lost power", "its process is frozen"]),
    };
    if has_partner {
        fault.because.push("its replication connections were never closed".to_owned());
    }
}

/// Whether a node's log shows from a time on that it heard from other nodes.
fn has_contact(member: &IncidentMember, from_ms: i64) -> bool {
    member.between(from_ms, i64::MAX).iter().any(|moment| {
        matches!(
            moment.said,
            LogStatement::StateOk
                | LogStatement::Reconfigured(_)
                | LogStatement::FailReceived(..)
                | LogStatement::VoteGranted(..)
                | LogStatement::Synced(_)
                | LogStatement::ReplicaAsks(_)
        )
    })
}

/// Without its log only the connections of others tell whether a process was gone.
fn without_log(
    incident: &LoggedIncident,
    outage: &NodeOutage,
    guess_ms: i64,
    fault: impl Fn(FaultKind, Certainty, &[&'static str]) -> Fault,
) -> Fault {
    let node = outage.subject;
    let earliest_ms = guess_ms - (outage.failed_ms - guess_ms);
    if let Some((at_ms, why)) = closed_connections(incident, node, earliest_ms, outage.failed_ms) {
        let mut fault = fault(FaultKind::Crash, Certainty::Unsure, &["only its connections were cut"]);
        (fault.at_ms, fault.within_ms) = (at_ms, 0);
        fault.because.push(why);
        if is_refused(incident, node, at_ms) {
            fault.because.push("then its port refused connections".to_owned());
            (fault.certainty, fault.or) = (Certainty::Likely, vec![REJECTED]);
        }
        return fault;
    }
    fault(FaultKind::Unreachable, Certainty::Unsure, &[])
}
