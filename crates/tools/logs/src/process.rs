//! Processes that ended and began: by what their own logs say, and by the connections that broke with them.

use crate::fault::{Certainty, Fault, FaultKind};
use crate::incident::{IncidentMember, LoggedIncident};
use crate::outage::NodeOutage;
use crate::reading::notice::Effect;
use crate::reading::said::{IdOrigin, LogStatement, Trouble};
use crate::reading::time::clock;

/// A difference between clocks up to this size is ignored.
const JITTER_MS: i64 = 300;
/// The other logs are searched this far back for the end of a process whose own log begins later.
const FORGOTTEN_MS: i64 = 600_000;
/// The connections of a process break within this time.
const CLOSING_MS: i64 = 1000;
/// A connection that breaks this close to the start of the next process may have outlived the previous one.
const RESET_MS: i64 = 100;
/// The nodes of a cluster that is started as a whole begin within this time.
const COMMON_START_MS: i64 = 3000;

/// The other explanation of a refused connection.
pub(crate) const REJECTED: &str = "it ran at another address, or a firewall rejected connections to it";

/// The stops, crashes and restarts of all nodes.
pub(crate) fn faults(incident: &LoggedIncident, outages: &[NodeOutage], timeout_ms: i64) -> Vec<Fault> {
    (0..incident.members.len()).flat_map(|node| of_node(incident, node, outages, timeout_ms)).collect()
}

fn of_node(incident: &LoggedIncident, node: usize, outages: &[NodeOutage], timeout_ms: i64) -> Vec<Fault> {
    let member = &incident.members[node];
    let mut faults: Vec<Fault> = Vec::new();
    let mut ending: Option<ProcessEnd> = None;
    for (index, moment) in member.moments().iter().enumerate() {
        let at_ms = moment.at_ms;
        if moment.said != LogStatement::Starting {
            ending = end_after(ending, at_ms, &moment.said);
            continue;
        }
        let later = member.moments()[index + 1..].iter().map(|later| &later.said);
        let own = later.take_while(|said| **said != LogStatement::Starting);
        if own.clone().any(|said| said.has_effect(Effect::SecondProcess)) {
            continue;
        }
        match (ending.take(), member.last_line_before(at_ms)) {
            (Some(said), _) => faults.extend(said_end(said, node)),
            (None, Some(last_ms)) => {
                faults.push(unsaid_end(incident, node, last_ms, at_ms, outages, timeout_ms))
            }
            // The log begins with this process. There was another one if the others missed it.
            (None, None) => {
                let (first_ms, _) = incident.span_ms();
                let earliest_ms = first_ms.max(at_ms - FORGOTTEN_MS);
                let is_new = own.clone().any(|said| matches!(said, LogStatement::Identity(_, IdOrigin::New)));
                let is_missed = outages.iter().any(|outage| outage.contains(node, at_ms))
                    || !is_new
                        && !is_common_start(incident, at_ms)
                        && closed_connections(incident, node, earliest_ms, at_ms).is_some();
                if !is_missed {
                    continue;
                }
                faults.push(unsaid_end(incident, node, earliest_ms, at_ms, outages, timeout_ms));
            }
        }
        if !own.clone().any(|said| said.has_effect(Effect::StartFails)) {
            faults.push(restart(member, node, index));
        }
    }
    match ending {
        Some(said) => faults.extend(said_end(said, node)),
        // It is silent until the logs end, and the others miss it.
        None if member.log.is_some() => {
            let last_ms = member.log.as_ref().map_or(0, |log| log.last_ms());
            let missed = outages.iter().rfind(|outage| outage.subject == node && outage.cleared_ms.is_none());
            let missed = missed.filter(|outage| outage.failed_ms > last_ms);
            let (_, end_ms) = incident.span_ms();
            let is_closed = |to_ms: i64| closed_connections(incident, node, last_ms, to_ms);
            if let Some(outage) = missed.filter(|outage| is_closed(outage.failed_ms).is_some()) {
                faults.push(unsaid_end(incident, node, last_ms, outage.failed_ms, outages, timeout_ms));
            } else if is_closed(end_ms)
                .is_some_and(|(at_ms, _)| at_ms >= last_ms && is_refused(incident, node, at_ms))
            {
                faults.push(unsaid_end(incident, node, last_ms, end_ms, outages, timeout_ms));
            }
        }
        None => {}
    }
    faults
}

/// Whether all logs begin with the start of a process, shortly before or after this time. A replica that starts first finds
/// its master's port closed, which is no fault.
fn is_common_start(incident: &LoggedIncident, at_ms: i64) -> bool {
    let mut first_moments = incident.members.iter().filter_map(|member| member.moments().first());
    first_moments
        .all(|first| first.said == LogStatement::Starting && (first.at_ms - at_ms).abs() <= COMMON_START_MS)
}

/// Whether a replica has just started at this time, and its master's log begins a moment later.
fn is_early_replica(incident: &LoggedIncident, replica: usize, master: usize, at_ms: i64) -> bool {
    let [replica, master] = [replica, master].map(|node| incident.members[node].moments().first());
    [replica, master].iter().all(|first| {
        first.is_some_and(|first| {
            first.said == LogStatement::Starting && (first.at_ms - at_ms).abs() <= COMMON_START_MS
        })
    })
}

/// Whether replicas of a node found nothing at its port, soon after a time.
pub(crate) fn is_refused(incident: &LoggedIncident, node: usize, at_ms: i64) -> bool {
    incident.members.iter().enumerate().any(|(index, member)| {
        member.between(at_ms, at_ms + 3_000).iter().any(|moment| {
            moment.said == LogStatement::Refused && incident.master_of(index, moment.at_ms) == Some(node)
        })
    })
}

/// What a process says of its end.
enum ProcessEnd {
    /// It was asked to end at this time, by this signal or command if a line names it.
    Asked(i64, Option<&'static str>),
    /// It crashed at this time, with this cause if a line names it.
    Crashed(i64, Option<String>),
    /// It never ran.
    NeverRan,
}

/// The known end of a process after one more statement.
fn end_after(known: Option<ProcessEnd>, at_ms: i64, said: &LogStatement) -> Option<ProcessEnd> {
    match (known, said) {
        (_, said) if said.has_effect(Effect::StartFails) => Some(ProcessEnd::NeverRan),
        (Some(ProcessEnd::Asked(..)), said) if said.has_effect(Effect::ShutdownFails) => None,
        // If it exits all the same, its last line says so.
        (Some(ProcessEnd::Asked(..)), LogStatement::Trouble(Trouble::SaveFailed, _)) => None,
        (None, LogStatement::ShutdownRequested(by)) => Some(ProcessEnd::Asked(at_ms, Some(by))),
        (None, LogStatement::Exiting) => Some(ProcessEnd::Asked(at_ms, None)),
        (None | Some(ProcessEnd::Asked(..)), LogStatement::CrashReport) => {
            Some(ProcessEnd::Crashed(at_ms, None))
        }
        (None | Some(ProcessEnd::Asked(..) | ProcessEnd::Crashed(_, None)), LogStatement::Fatal(cause)) => {
            Some(ProcessEnd::Crashed(at_ms, Some(cause.clone())))
        }
        (known, _) => known,
    }
}

fn said_end(ending: ProcessEnd, node: usize) -> Option<Fault> {
    let (at_ms, kind, because) = match ending {
        ProcessEnd::Asked(at_ms, Some(by)) => {
            (at_ms, FaultKind::Stop, format!("it was asked to shut down, by {by}"))
        }
        ProcessEnd::Asked(at_ms, None) => (at_ms, FaultKind::Stop, "it shut down cleanly".to_owned()),
        ProcessEnd::Crashed(at_ms, Some(cause)) => {
            (at_ms, FaultKind::Crash, format!("the cause in its log: {cause}"))
        }
        ProcessEnd::Crashed(at_ms, None) => (at_ms, FaultKind::Crash, "it wrote a crash report".to_owned()),
        ProcessEnd::NeverRan => return None,
    };
    Some(Fault::said(at_ms, kind, node, because))
}

/// The start of a process that is not the node's first; `index` is that of its first moment.
fn restart(member: &IncidentMember, node: usize, index: usize) -> Fault {
    let (before, own) = member.moments().split_at(index);
    let identity = |said: &LogStatement| match said {
        LogStatement::Identity(id, origin) => Some((*id, *origin)),
        _ => None,
    };
    let start = own[1..].iter().take_while(|later| later.said != LogStatement::Starting);
    let at_ms = own[0].at_ms;
    match start.map(|later| &later.said).find_map(identity) {
        Some((id, IdOrigin::New)) => {
            let old = before.iter().rev().find_map(|earlier| identity(&earlier.said));
            let old = old.map_or(String::new(), |(old, _)| format!(" instead of {}", old.short()));
            let because = format!(
                "it has the new ID {}{old}, and at first no slots, no master and no peers",
                id.short()
            );
            Fault::said(at_ms, FaultKind::RestartAsNew, node, because)
        }
        Some(_) => {
            Fault::said(at_ms, FaultKind::Restart, node, "a new process found its nodes.conf".to_owned())
        }
        None => Fault::said(at_ms, FaultKind::Restart, node, "a new process started".to_owned()),
    }
}

/// A process whose log breaks off, after its last line and before the time at which it is known to be gone.
fn unsaid_end(
    incident: &LoggedIncident,
    node: usize,
    last_ms: i64,
    gone_ms: i64,
    outages: &[NodeOutage],
    timeout_ms: i64,
) -> Fault {
    let has_line = incident.members[node].last_line_before(last_ms + 1).is_some();
    let because = match has_line {
        true => format!("its log ends after {} without a shutdown message", clock(last_ms)),
        false => "its log has no lines from this process".to_owned(),
    };
    let mut fault = Fault::said(last_ms, FaultKind::Crash, node, because);
    let is_incomplete = !has_line || incident.members[node].is_poorly_known();
    if is_incomplete {
        fault.or.push("it was shut down, and those log lines are missing");
    }
    let missed = outages
        .iter()
        .find(|outage| outage.subject == node && (last_ms..gone_ms).contains(&outage.failed_ms));
    // A connection that breaks only after the FAIL was not closed by the end of the process.
    match closed_connections(
        incident,
        node,
        last_ms,
        missed.map_or(gone_ms, |outage| outage.failed_ms + JITTER_MS),
    ) {
        Some((at_ms, why)) => {
            // A host that has lost power resets its old connections when it is back.
            let may_be_reset =
                incident.members[node].said_near(at_ms, RESET_MS, |said| *said == LogStatement::Starting);
            fault.or.extend(may_be_reset.then_some("its host lost power before that"));
            let certainty = if is_incomplete || may_be_reset { Certainty::Unsure } else { Certainty::Likely };
            Fault { at_ms, certainty, because: vec![why, fault.because.concat()], ..fault }
        }
        None => {
            // It was missed some time after its end, or it was away for too short a time.
            let (at_ms, within_ms) = match missed {
                Some(outage) => (outage.began_ms(timeout_ms), timeout_ms / 2),
                None => (
                    gone_ms - (gone_ms - last_ms).min(timeout_ms) / 2,
                    (gone_ms - last_ms).min(timeout_ms) / 2,
                ),
            };
            // The end of a process closes its connections, which a master or a replica of it would have logged.
            let is_witness = |other: usize| {
                let member = &incident.members[other];
                incident.are_partners(node, other, last_ms)
                    && !member.is_poorly_known()
                    && member.first_line_after(at_ms).is_some()
                    && !member.between(last_ms, gone_ms).iter().any(|moment| is_end_of_link(&moment.said))
            };
            match (0..incident.members.len()).find(|other| is_witness(*other)) {
                Some(witness) if !is_incomplete => {
                    fault.kind = FaultKind::PowerOff;
                    fault.because.push(format!(
                        "its replication connection with {} was never closed",
                        incident.members[witness].name
                    ));
                    fault.or.push("it was killed while it was frozen or cut off");
                }
                _ => fault.or.push("its host lost power"),
            }
            Fault { at_ms: at_ms.max(last_ms), within_ms, certainty: Certainty::Unsure, ..fault }
        }
    }
}

/// When other nodes lost their connections to a node, and which ones did: those to its replicas and to its master break with
/// the process.
pub(crate) fn closed_connections(
    incident: &LoggedIncident,
    node: usize,
    from_ms: i64,
    to_ms: i64,
) -> Option<(i64, String)> {
    let mut losses = Vec::new();
    for (index, moment) in
        incident.broken_connections(from_ms - JITTER_MS, to_ms).filter(|(index, _)| *index != node)
    {
        let member = &incident.members[index];
        let is_its = match &moment.said {
            // A replica that is promoted, or has waited in vain, closes the connection itself.
            LogStatement::MasterLost => {
                incident.master_of(index, moment.at_ms - 1) == Some(node)
                    && incident.is_master(index, moment.at_ms) == Some(false)
                    && !member.gave_up_at(moment.at_ms)
                    && !member.said_near(moment.at_ms, 100, |said| {
                        said.changes_role() || matches!(said, LogStatement::Migrating(_))
                    })
            }
            LogStatement::Refused => {
                incident.master_of(index, moment.at_ms) == Some(node)
                    && losses.iter().all(|(_, witness)| *witness != index)
                    && incident.members[node].log.is_some()
                    && !is_early_replica(incident, index, node, moment.at_ms)
            }
            // A demoted master drops its replicas, or notices only now that they have left.
            LogStatement::ReplicaLost(_)
                if incident.is_master(index, moment.at_ms + JITTER_MS) == Some(false) =>
            {
                false
            }
            LogStatement::ReplicaLost(address) => match incident.at_address(address) {
                Some(replica) => replica == node,
                // The address is unknown, but this is the log of its master.
                None => {
                    let master = incident.master_of(node, moment.at_ms);
                    !incident.members[node].has_address() && master == Some(index)
                }
            },
            _ => false,
        };
        // A process that logs the same broken connection has outlived it.
        let is_lost =
            |said: &LogStatement| matches!(said, LogStatement::MasterLost | LogStatement::ReplicaLost(_));
        if is_its && !incident.members[node].said_near(moment.at_ms, JITTER_MS, is_lost) {
            losses.push((moment.at_ms, index));
        }
    }
    // Earlier ones were repaired, or the process would have been gone then.
    let (last_ms, _) = *losses.iter().max()?;
    let (at_ms, witness) = losses.into_iter().filter(|(at_ms, _)| last_ms - at_ms <= CLOSING_MS).min()?;
    let witness = &incident.members[witness].name;
    Some((at_ms, format!("{witness} had no replication connection with it from {}", clock(at_ms))))
}

/// Whether a statement shows that a replication connection of its writer was closed, or that the writer is a new process.
fn is_end_of_link(said: &LogStatement) -> bool {
    matches!(said, LogStatement::Refused | LogStatement::ReplicaLost(_) | LogStatement::Starting)
}
