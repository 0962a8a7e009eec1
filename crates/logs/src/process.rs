//! Processes that ended and began: by what their own logs say, and by the connections that broke with them.

use crate::fault::{Certainty, Fault, FaultKind};
use crate::line::clock;
use crate::night::Night;
use crate::outage::NodeOutage;
use crate::said::{LogStatement, Trouble};

/// A difference between clocks up to this size is ignored.
const JITTER_MS: i64 = 300;
/// The other logs are searched this far back for the end of a process whose own log begins later.
const FORGOTTEN_MS: i64 = 600_000;
/// The connections of a process break within this time.
const CLOSING_MS: i64 = 1000;

/// The stops, crashes and restarts of all nodes.
pub(crate) fn faults(night: &Night, outages: &[NodeOutage], timeout_ms: i64) -> Vec<Fault> {
    (0..night.members.len()).flat_map(|node| of_node(night, node, outages, timeout_ms)).collect()
}

fn of_node(night: &Night, node: usize, outages: &[NodeOutage], timeout_ms: i64) -> Vec<Fault> {
    let member = &night.members[node];
    let mut faults: Vec<Fault> = Vec::new();
    // What was said of the end of the present process.
    let mut ending: Option<ProcessEnd> = None;
    for moment in member.moments() {
        let at_ms = moment.at_ms;
        match &moment.said {
            LogStatement::ShutdownRequested | LogStatement::Exiting => {
                ending.get_or_insert(ProcessEnd {
                    at_ms,
                    is_asked: true,
                    why: "says that it was asked to shut down",
                });
            }
            LogStatement::CrashReport => {
                ending.get_or_insert(ProcessEnd { at_ms, is_asked: false, why: "wrote a crash report" });
            }
            LogStatement::OutOfMemory => {
                ending.get_or_insert(ProcessEnd {
                    at_ms,
                    is_asked: false,
                    why: "got no more memory, and ended itself",
                });
            }
            // It ends itself if it cannot write nodes.conf.
            LogStatement::Trouble(Trouble::ConfigFailed) => {
                ending = Some(ProcessEnd {
                    at_ms,
                    is_asked: false,
                    why: "could not write nodes.conf, and ended itself",
                });
            }
            LogStatement::Starting => {
                match (ending.take(), moment.after_ms) {
                    (Some(said), _) => faults.push(said_end(said, node)),
                    (None, Some(last_ms)) => {
                        faults.push(unsaid_end(night, node, last_ms, at_ms, outages, timeout_ms))
                    }
                    // The log begins with this process. There was another one if the others missed it.
                    (None, None) => {
                        let (first_ms, _) = night.span_ms();
                        let earliest_ms = first_ms.max(at_ms - FORGOTTEN_MS);
                        let is_missed = outages.iter().any(|outage| outage.contains(node, at_ms))
                            || closed_connections(night, node, earliest_ms, at_ms).is_some();
                        if !is_missed {
                            continue;
                        }
                        faults.push(unsaid_end(night, node, earliest_ms, at_ms, outages, timeout_ms));
                    }
                }
                let because = format!("a new process began at {}", clock(at_ms));
                faults.push(Fault::said(at_ms, FaultKind::Restart, node, because));
            }
            _ => {}
        }
    }
    match ending {
        Some(said) => faults.push(said_end(said, node)),
        // It is silent until the logs end, and the others miss it.
        None if member.log.is_some() => {
            let last_ms = member.log.as_ref().map_or(0, |log| log.last_ms());
            let missed = outages.iter().rfind(|outage| outage.subject == node && outage.cleared_ms.is_none());
            let missed = missed.filter(|outage| outage.failed_ms > last_ms);
            let (_, end_ms) = night.span_ms();
            let is_closed = |to_ms: i64| closed_connections(night, node, last_ms, to_ms);
            if let Some(outage) = missed.filter(|outage| is_closed(outage.failed_ms).is_some()) {
                faults.push(unsaid_end(night, node, last_ms, outage.failed_ms, outages, timeout_ms));
            } else if is_closed(end_ms)
                .is_some_and(|(at_ms, _)| at_ms >= last_ms && is_refused(night, node, at_ms))
            {
                faults.push(unsaid_end(night, node, last_ms, end_ms, outages, timeout_ms));
            }
        }
        None => {}
    }
    faults
}

/// Whether replicas of a node found nothing at its port, soon after a time.
fn is_refused(night: &Night, node: usize, at_ms: i64) -> bool {
    night.members.iter().enumerate().any(|(index, member)| {
        let mut soon =
            member.moments().iter().filter(|moment| (at_ms..=at_ms + 3_000).contains(&moment.at_ms));
        soon.any(|moment| {
            moment.said == LogStatement::Refused && night.master_of(index, moment.at_ms) == Some(node)
        })
    })
}

/// What a process says of its end.
struct ProcessEnd {
    at_ms: i64,
    is_asked: bool,
    why: &'static str,
}

fn said_end(ending: ProcessEnd, node: usize) -> Fault {
    let kind = if ending.is_asked { FaultKind::Stop } else { FaultKind::Crash };
    Fault::said(ending.at_ms, kind, node, format!("it {} at {}", ending.why, clock(ending.at_ms)))
}

/// A process whose log breaks off, after its last line and before the time at which it is known to be gone.
fn unsaid_end(
    night: &Night,
    node: usize,
    last_ms: i64,
    gone_ms: i64,
    outages: &[NodeOutage],
    timeout_ms: i64,
) -> Fault {
    let has_line = night.members[node].last_line_before(last_ms + 1).is_some();
    let because = match has_line {
        true => format!("its log breaks off after {} without a shutdown", clock(last_ms)),
        false => "its log has nothing of this process".to_owned(),
    };
    let fault = Fault::said(last_ms, FaultKind::Crash, node, because);
    match closed_connections(night, node, last_ms, gone_ms) {
        Some((at_ms, why)) => {
            Fault { at_ms, certainty: Certainty::Likely, because: vec![why, fault.because.concat()], ..fault }
        }
        None => {
            let missed = outages
                .iter()
                .find(|outage| outage.subject == node && (last_ms..gone_ms).contains(&outage.failed_ms));
            // It was missed some time after its end, or it was away for too short a time.
            let (at_ms, within_ms) = match missed {
                Some(outage) => (outage.began_ms(timeout_ms), timeout_ms / 2),
                None => (
                    gone_ms - (gone_ms - last_ms).min(timeout_ms) / 2,
                    (gone_ms - last_ms).min(timeout_ms) / 2,
                ),
            };
            let or = vec!["its host lost power"];
            Fault { at_ms: at_ms.max(last_ms), within_ms, certainty: Certainty::Unsure, or, ..fault }
        }
    }
}

/// When other nodes lost their connections to a node, and which ones did: those to its replicas and to its master break with
/// the process.
pub(crate) fn closed_connections(
    night: &Night,
    node: usize,
    from_ms: i64,
    to_ms: i64,
) -> Option<(i64, String)> {
    let range = from_ms - JITTER_MS..=to_ms;
    let mut losses = Vec::new();
    for (index, member) in night.members.iter().enumerate().filter(|(index, _)| *index != node) {
        for moment in member.moments().iter().filter(|moment| range.contains(&moment.at_ms)) {
            let is_its = match &moment.said {
                // A replica that is promoted, or has waited in vain, closes the connection itself.
                LogStatement::MasterLost => {
                    night.master_of(index, moment.at_ms - 1) == Some(node)
                        && night.is_master(index, moment.at_ms) == Some(false)
                        && !member.gave_up_at(moment.at_ms)
                }
                LogStatement::ReplicaLost(address) => match night.at_address(address) {
                    Some(replica) => replica == node,
                    // Nothing tells whose address it is, so it may be its.
                    None => {
                        let master = night.master_of(node, moment.at_ms);
                        !night.members[node].has_address() && master.is_none_or(|master| master == index)
                    }
                },
                _ => false,
            };
            if is_its {
                losses.push((moment.at_ms, index));
            }
        }
    }
    // Earlier ones were repaired, or the process would have been gone then.
    let (last_ms, _) = *losses.iter().max()?;
    let (at_ms, witness) = losses.into_iter().filter(|(at_ms, _)| last_ms - at_ms <= CLOSING_MS).min()?;
    let witness = &night.members[witness].name;
    Some((at_ms, format!("{witness} lost its replication connection with it at {}", clock(at_ms))))
}
