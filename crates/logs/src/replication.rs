//! Replicas that lost their master for a moment, although nothing else happened to either of them.

use crate::fault::{Certainty, Fault, FaultKind};
use crate::line::clock;
use crate::night::Night;
use crate::said::LogStatement;

/// A role change explains broken connections within this time before and after it.
const CHANGE_MS: i64 = 1500;

/// A replica tries again within this time.
const REFUSED_MS: i64 = 3_000;
/// How long a replica waits for its silent master, unless it was told otherwise.
const REPLICATION_TIMEOUT_MS: i64 = 60_000;

/// Connections of replicas that broke without a reason that is already known.
pub(crate) fn faults(night: &Night, known: &[Fault]) -> Vec<Fault> {
    let mut faults: Vec<Fault> = Vec::new();
    for (replica, member) in night.members.iter().enumerate() {
        for moment in member.moments() {
            if !matches!(moment.said, LogStatement::MasterLost | LogStatement::MasterSilent) {
                continue;
            }
            let at_ms = moment.at_ms;
            if moment.said == LogStatement::MasterLost && member.gave_up_at(at_ms) {
                continue;
            }
            let master = night.master_of(replica, at_ms - 1);
            let concerned = [Some(replica), master];
            let is_known = known.iter().any(|fault| {
                let until_ms = fault.until_ms.unwrap_or(fault.at_ms);
                // A process that ends closes its connections; only one that does not answer makes a replica wait.
                let is_silent =
                    matches!(fault.kind, FaultKind::Pause | FaultKind::Partition | FaultKind::PowerOff);
                (is_silent || moment.said == LogStatement::MasterLost)
                    && fault.nodes.iter().any(|node| concerned.contains(&Some(*node)))
                    && (fault.at_ms - fault.within_ms - CHANGE_MS..=until_ms + CHANGE_MS).contains(&at_ms)
            });
            if is_known
                || has_new_role(night, replica, at_ms)
                || master.is_some_and(|it| has_new_role(night, it, at_ms))
            {
                continue;
            }
            let is_same =
                |other: &&mut Fault| other.nodes == [replica] && at_ms - other.until_ms.unwrap_or(0) < 5_000;
            let back_ms = member.moments().iter().find_map(|later| match later.said {
                LogStatement::Synced(_) if later.at_ms >= at_ms => Some(later.at_ms),
                _ => None,
            });
            if let Some(same) = faults.iter_mut().rfind(is_same) {
                same.until_ms = back_ms;
                continue;
            }
            let is_refused = moment.said == LogStatement::MasterLost
                && member.moments().iter().any(|later| {
                    later.said == LogStatement::Refused && (at_ms..=at_ms + REFUSED_MS).contains(&later.at_ms)
                });
            if is_refused && master.is_none_or(|master| night.members[master].log.is_none()) {
                let same = faults.iter().any(|other| {
                    other.kind == FaultKind::Crash
                        && master.is_some_and(|master| other.nodes == [master])
                        && (other.at_ms - at_ms).abs() < REFUSED_MS
                });
                if !same {
                    faults.push(dead_master(night, replica, master, at_ms, back_ms));
                }
                continue;
            }
            let master = master.map_or("its master", |master| night.members[master].name.as_str());
            let because = match moment.said {
                LogStatement::MasterSilent => {
                    format!("it heard nothing of {master} for too long at {}", clock(at_ms))
                }
                _ => format!("it lost the connection to {master} at {}, and both went on", clock(at_ms)),
            };
            let (mut began_ms, mut within_ms) = (at_ms, 0);
            if moment.said == LogStatement::MasterSilent {
                let synced = member.moments().iter().rfind(|earlier| {
                    earlier.at_ms < at_ms
                        && matches!(earlier.said, LogStatement::Synced(_) | LogStatement::Connecting(_))
                });
                // The stream was alive when it began.
                let earliest_ms = synced.map_or(i64::MIN, |synced| synced.at_ms);
                began_ms = at_ms - REPLICATION_TIMEOUT_MS;
                if began_ms < earliest_ms {
                    (began_ms, within_ms) =
                        (earliest_ms + (at_ms - earliest_ms) / 2, (at_ms - earliest_ms) / 2);
                }
            }
            faults.push(Fault {
                within_ms,
                until_ms: back_ms,
                certainty: Certainty::Likely,
                or: vec!["the master closed it: CLIENT KILL, or a full output buffer"],
                ..Fault::said(began_ms, FaultKind::ReplicationCut, replica, because)
            });
        }
    }
    faults
}

/// Nothing listened any more where the master was, and it has no log that says why.
fn dead_master(
    night: &Night,
    replica: usize,
    master: Option<usize>,
    at_ms: i64,
    back_ms: Option<i64>,
) -> Fault {
    let because = format!(
        "{} lost its master at {}, and nothing listened there any more",
        night.members[replica].name,
        clock(at_ms)
    );
    let fault = match master {
        Some(master) => {
            Fault { or: vec!["it was stopped"], ..Fault::said(at_ms, FaultKind::Crash, master, because) }
        }
        None => Fault {
            until_ms: back_ms,
            or: vec!["its master crashed or was stopped"],
            ..Fault::said(at_ms, FaultKind::ReplicationCut, replica, because)
        },
    };
    Fault { certainty: Certainty::Unsure, ..fault }
}

/// Whether a node became master or replica at about this time.
fn has_new_role(night: &Night, node: usize, at_ms: i64) -> bool {
    let moments = night.members[node].moments().iter();
    let mut close = moments.filter(|moment| (moment.at_ms - at_ms).abs() <= CHANGE_MS);
    close.any(|moment| {
        let is_change = matches!(
            moment.said,
            LogStatement::Reconfigured(_)
                | LogStatement::ElectionWon
                | LogStatement::FailoverRequested(_)
                | LogStatement::HandoverRequested(_)
        );
        is_change
            || matches!(
                moment.said,
                LogStatement::Starting | LogStatement::Identity(_) | LogStatement::Migrating(_)
            )
    })
}
