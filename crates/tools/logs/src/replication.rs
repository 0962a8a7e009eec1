//! Replication links that broke although no other fault explains it, and masters that only their replicas miss.

use std::ops::Range;

use crate::fault::{Certainty, Fault, FaultKind, list};
use crate::incident::{IncidentMember, LoggedIncident};
use crate::process::REJECTED;
use crate::reading::log::TimedStatement;
use crate::reading::notice::Effect;
use crate::reading::said::LogStatement;
use crate::reading::time::clock;

/// A role change explains broken connections within this time before and after it.
const CHANGE_MS: i64 = 1500;
/// A replica tries again within this time.
const REFUSED_MS: i64 = 3_000;
/// Links that break within this time of their repair are one fault.
const SAME_CUT_MS: i64 = 5_000;
/// A master answers a sync request within this time.
const ANSWER_MS: i64 = 5;
/// No process restarts and reconnects in less time.
const RESTART_MS: i64 = 50;
/// The default of `repl-timeout`.
const REPLICATION_TIMEOUT_MS: i64 = 60_000;

/// Connections of replicas that broke without a reason that is already known.
pub(crate) fn faults(incident: &LoggedIncident, known: &[Fault]) -> Vec<Fault> {
    let mut faults: Vec<Fault> = Vec::new();
    for (node, member) in incident.members.iter().enumerate() {
        for moment in member.moments() {
            let fault = match moment.said {
                LogStatement::Refused => dead_master(incident, node, moment, known.iter().chain(&faults)),
                LogStatement::MasterLost if member.gave_up_at(moment.at_ms) => None,
                LogStatement::MasterLost | LogStatement::MasterSilent => cut(incident, node, moment, known),
                LogStatement::ReplicaLost(_) => lost_replica(incident, node, moment, known),
                _ => None,
            };
            let Some(fault) = fault else {
                if moment.said == LogStatement::MasterLost {
                    reopen(incident, node, moment.at_ms, known, &mut faults);
                }
                continue;
            };
            let is_same = |other: &&mut Fault| {
                (other.kind, &other.nodes) == (FaultKind::ReplicationCut, &fault.nodes)
                    && fault.kind == other.kind
                    && other.until_ms.is_some_and(|until_ms| moment.at_ms - until_ms < SAME_CUT_MS)
            };
            match faults.iter_mut().rfind(is_same) {
                Some(same) => same.until_ms = fault.until_ms,
                None => faults.push(fault),
            }
        }
    }
    faults
}

/// Takes back the end of an interruption, if the link broke again at once and did not come back.
fn reopen(incident: &LoggedIncident, replica: usize, at_ms: i64, known: &[Fault], faults: &mut [Fault]) {
    let is_own = |fault: &&mut Fault| fault.kind == FaultKind::ReplicationCut && fault.nodes == [replica];
    let Some(cut) = faults.iter_mut().rfind(is_own) else { return };
    let concerned = [Some(replica), incident.master_of(replica, at_ms - 1)];
    if cut.until_ms.is_some_and(|until_ms| (0..SAME_CUT_MS).contains(&(at_ms - until_ms)))
        && !is_explained(incident, &concerned, at_ms..i64::MAX, false, known)
        && !incident.members[replica]
            .between(at_ms, i64::MAX)
            .iter()
            .any(|later| matches!(later.said, LogStatement::Synced(_) | LogStatement::Refused))
    {
        cut.until_ms = None;
        cut.because.push(format!("it lost the link again at {}", clock(at_ms)));
    }
}

/// A link that broke and came back. The one line of a link that broke has too many causes for a fault.
fn cut(incident: &LoggedIncident, replica: usize, moment: &TimedStatement, known: &[Fault]) -> Option<Fault> {
    let member = &incident.members[replica];
    let at_ms = moment.at_ms;
    let is_silence = moment.said == LogStatement::MasterSilent;
    let master = incident.master_of(replica, at_ms - 1);
    // After a failover, a replica can go on replicating from the old master (W-X-5).
    let upstream = member.master_address(at_ms - 1).and_then(|address| incident.at_address(address));
    let concerned = [Some(replica), master, upstream];
    let mut later = member.between(at_ms, i64::MAX).iter().take_while(|later| {
        !later.said.changes_role() && !matches!(later.said, LogStatement::Starting | LogStatement::Refused)
    });
    let back_ms = later.find(|later| matches!(later.said, LogStatement::Synced(_)))?.at_ms;
    if is_explained(incident, &concerned, at_ms..back_ms, is_silence, known) {
        return None;
    }
    let name = master.map_or("its master", |master| incident.members[master].name.as_str());
    let lost = if is_silence { "timed out waiting for" } else { "lost the connection to" };
    let because =
        format!("it {lost} {name} at {}, and was in sync again at {}", clock(at_ms), clock(back_ms));
    let (began_ms, within_ms) = if is_silence { silence_began(member, at_ms) } else { (at_ms, 0) };
    let mut fault = Fault {
        within_ms,
        until_ms: Some(back_ms),
        certainty: Certainty::Likely,
        ..Fault::said(began_ms, FaultKind::ReplicationCut, replica, because)
    };
    let masters_lines = master.map_or(&[][..], |master| {
        incident.members[master].between(at_ms - REPLICATION_TIMEOUT_MS, at_ms + CHANGE_MS)
    });
    match masters_lines.iter().rfind(|line| line.said.has_effect(Effect::DropsReplica)).map(|line| &line.said)
    {
        Some(LogStatement::Notice(notice)) => fault.because.push(format!("{name} {}", notice.sentence)),
        _ if is_silence => fault.or.push("its master was frozen"),
        _ => fault.or.push("one of the two nodes closed the connection on purpose, as with CLIENT KILL"),
    }
    if master.is_none_or(|master| incident.members[master].is_poorly_known()) {
        fault.certainty = Certainty::Unsure;
        fault.or.push("its master restarted, or closed the link because of a full output buffer");
    }
    Some(fault)
}

/// Whether a known fault or a role change of one of these nodes explains why a link was down for this time.
fn is_explained(
    incident: &LoggedIncident,
    concerned: &[Option<usize>],
    down_ms: Range<i64>,
    is_silence: bool,
    known: &[Fault],
) -> bool {
    let explains = |fault: &Fault| {
        let until_ms = fault.until_ms.unwrap_or(fault.at_ms);
        // A process that ends closes its connections; only one that does not answer makes a replica wait.
        (fault.kind.is_noticed_late() || fault.kind == FaultKind::PowerOff || !is_silence)
            && !matches!(fault.kind, FaultKind::Disk(_))
            // Both ends still ran when they repaired the link.
            && !(fault.kind == FaultKind::Pause && down_ms.end <= fault.at_ms)
            && fault.nodes.iter().any(|node| concerned.contains(&Some(*node)))
            && (fault.at_ms - fault.within_ms - CHANGE_MS..=until_ms + CHANGE_MS).contains(&down_ms.start)
    };
    known.iter().any(explains)
        || concerned.iter().flatten().any(|node| has_new_role(&incident.members[*node], down_ms.start))
}

/// A replica without a log that its master lost for a moment. A process that keeps running reconnects with the same
/// replication ID, and a new process usually does not.
fn lost_replica(
    incident: &LoggedIncident,
    master: usize,
    lost: &TimedStatement,
    known: &[Fault],
) -> Option<Fault> {
    let member = &incident.members[master];
    let (address, back_ms) = member.reconnection(lost)?;
    let replica = incident.at_address(address).filter(|replica| incident.members[*replica].log.is_none())?;
    if is_explained(incident, &[Some(master), Some(replica)], lost.at_ms..back_ms, false, known) {
        return None;
    }
    // A replica that has not finished a sync has no replication ID of this master yet, whether it restarted or not.
    let earlier = member.between(lost.at_ms - REPLICATION_TIMEOUT_MS, lost.at_ms - 1);
    let is_refused_request = |moment: &TimedStatement| {
        matches!(&moment.said, LogStatement::ReplicaAsks(other) if other == address)
            && member.said_near(moment.at_ms, ANSWER_MS, |said| said.is_notice("other-history"))
    };
    if earlier.iter().rev().take_while(|moment| !is_in_sync(&moment.said, address)).any(is_refused_request) {
        return None;
    }
    let because = format!(
        "its master {} lost the connection to it at {}, and it reconnected at {}",
        member.name,
        clock(lost.at_ms),
        clock(back_ms)
    );
    let mut fault = Fault {
        until_ms: Some(back_ms),
        certainty: Certainty::Unsure,
        or: vec!["it restarted from a recent snapshot"],
        ..Fault::said(lost.at_ms, FaultKind::ReplicationCut, replica, because)
    };
    if back_ms - lost.at_ms >= RESTART_MS
        && member.said_near(back_ms, ANSWER_MS, |said| said.is_notice("other-history"))
    {
        fault.because.push("it then had another replication ID".to_owned());
        (fault.kind, fault.or) =
            (FaultKind::Crash, vec!["it was shut down", "its first sync was interrupted"]);
    } else {
        // A request shows that the replica runs, but not that it is in sync again.
        let is_synced = |later: &&TimedStatement| is_in_sync(&later.said, address);
        fault.until_ms = member.between(back_ms, i64::MAX).iter().find(is_synced).map(|synced| synced.at_ms);
        fault.assumed_until_ms = Some(back_ms);
    }
    Some(fault)
}

/// Whether a master says that the replica at this address has what it needs.
fn is_in_sync(said: &LogStatement, address: &str) -> bool {
    match said {
        LogStatement::ReplicaContinues(other) => other == address,
        LogStatement::Notice(notice) => notice.synced_replica() == Some(address),
        _ => false,
    }
}

/// When a master fell silent, and by how much that may be wrong.
fn silence_began(replica: &IncidentMember, at_ms: i64) -> (i64, i64) {
    let recent = replica.between(at_ms - REPLICATION_TIMEOUT_MS, at_ms - 1);
    // The link was alive when it began.
    match recent
        .iter()
        .rfind(|earlier| matches!(earlier.said, LogStatement::Synced(_) | LogStatement::Connecting(_)))
    {
        Some(synced) => (synced.at_ms.midpoint(at_ms), (at_ms - synced.at_ms) / 2),
        None => (at_ms - REPLICATION_TIMEOUT_MS, 0),
    }
}

/// Nothing listens where a master without a log was. The refusal needs a second sign: a link that just broke, or a FAIL.
fn dead_master<'a>(
    incident: &LoggedIncident,
    replica: usize,
    refusal: &TimedStatement,
    mut known: impl Iterator<Item = &'a Fault> + Clone,
) -> Option<Fault> {
    let member = &incident.members[replica];
    let address = member.master_address(refusal.at_ms)?;
    let master = incident.at_address(address).filter(|master| incident.members[*master].log.is_none())?;
    let is_synced = |moment: &&TimedStatement| matches!(moment.said, LogStatement::Synced(_));
    let synced_ms = member
        .between(i64::MIN, refusal.at_ms)
        .iter()
        .rfind(is_synced)
        .map_or(i64::MIN, |synced| synced.at_ms);
    let mut deaths = known.clone().filter(|fault| fault.kind == FaultKind::Crash && fault.nodes == [master]);
    if deaths.any(|death| death.at_ms >= synced_ms) {
        return None;
    }
    let recent = member.between(refusal.at_ms - REFUSED_MS, refusal.at_ms);
    let lost = recent
        .iter()
        .rfind(|moment| moment.said == LogStatement::MasterLost && !has_new_role(member, moment.at_ms));
    let mut later = member.between(refusal.at_ms, i64::MAX).iter().take_while(|later| !is_synced(later));
    let failed =
        later.find(|later| later.said.failed().is_some_and(|id| incident.member(id) == Some(master)));
    let mut because =
        vec![format!("it is the master of {}, and its port refused connections at {address}", member.name)];
    because.extend(
        lost.map(|lost| format!("{} had lost the connection to it at {}", member.name, clock(lost.at_ms))),
    );
    because.extend(failed.map(|failed| format!("it was marked FAIL at {}", clock(failed.at_ms))));
    // A node whose log ends at about this time, and whose address no log tells, may be the same.
    let may_be_it = |fault: &&Fault| {
        let has_no_address =
            |node: &usize| incident.members[*node].log.is_some() && !incident.members[*node].has_address();
        fault.kind.ends_process()
            && fault.nodes.iter().any(has_no_address)
            && (fault.at_ms - refusal.at_ms).abs() < fault.within_ms + SAME_CUT_MS
    };
    let double = if incident.members[master].ids.all.is_empty() { known.find(may_be_it) } else { None };
    let mut fault = (because.len() > 1).then(|| Fault {
        // Without the broken link, it may have been down for any time.
        within_ms: if lost.is_some() { 0 } else { REFUSED_MS },
        certainty: Certainty::Likely,
        because,
        or: vec![REJECTED],
        ..Fault::said(lost.unwrap_or(refusal).at_ms, FaultKind::Crash, master, String::new())
    })?;
    if let Some(double) = double {
        fault.doubt(format!("it may be {}, whose address is in no log", list(incident, &double.nodes)));
    }
    Some(fault)
}

/// Whether a node became master or replica, or got another master, at about this time.
fn has_new_role(member: &IncidentMember, at_ms: i64) -> bool {
    member.said_near(at_ms, CHANGE_MS, |said| {
        said.changes_role()
            || matches!(
                said,
                LogStatement::FailoverRequested(_)
                    | LogStatement::HandoverRequested(_)
                    | LogStatement::Starting
                    | LogStatement::Identity(..)
                    | LogStatement::Migrating(_)
            )
    })
}
