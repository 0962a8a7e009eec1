//! The questions that the logs leave open. Each sentence continues "cannot tell".

use std::collections::BTreeSet;

use rcsim_protocol::Gather;

use crate::fault::{Fault, FaultKind, list};
use crate::forks::CATCHING_UP_MS;
use crate::incident::LoggedIncident;
use crate::reading::log::{Log, Unused};
use crate::reading::said::LogStatement;
use crate::stated::StatedEvent;
use crate::sync_loop::{FoundLoop, SyncLoop};

/// A fault explains the events within this time.
const NEAR_MS: i64 = 60_000;
/// A longer list of nodes is counted.
const MOST_NAMES: usize = 4;
/// The events of a replication link that fails.
const LINK_EVENTS: [&str; 4] = ["master-lost", "master-silent", "replica-lost", "master-unreachable"];

/// All open questions: those about the incident first, then those about the logs.
pub(crate) fn open_questions(
    incident: &LoggedIncident,
    events: &[StatedEvent],
    faults: &[Fault],
    loops: &[FoundLoop],
) -> Vec<String> {
    let is_round = |event: &StatedEvent| {
        LINK_EVENTS.contains(&event.word)
            && loops.iter().any(|found| {
                (found.fault.at_ms - NEAR_MS..=found.last_ms + NEAR_MS).contains(&event.at_ms)
                    && event.nodes.iter().any(|node| found.ends.contains(node))
            })
    };
    let mut questions = causes(incident, events, faults, is_round);
    let without_cause =
        faults.iter().filter(|fault| matches!(fault.kind, FaultKind::SyncLoop(SyncLoop { cause: None, .. })));
    questions.extend(names(incident, without_cause.flat_map(|fault| fault.nodes.clone())).map(|nodes| {
        format!("the cause of the loop of syncs at {nodes}: often only one end logs it, so give the logs of both master and replica")
    }));
    questions.extend(
        names(incident, (0..incident.members.len()).filter(|node| ends_without_link(incident, *node))).map(
            |nodes| {
                format!("whether {nodes} synced again: no sync follows the last loss of the replication link")
            },
        ),
    );
    questions.extend(identities(incident));
    let unlinked = (0..incident.members.len()).filter(|node| incident.members[*node].clock.is_guessed);
    questions.extend(names(incident, unlinked).map(|nodes| {
        format!("the clock offset of {nodes}: the clocks in this cluster differ, and no shared event shows this offset")
    }));
    for log in incident.members.iter().filter_map(|member| member.log.as_ref()) {
        questions.extend(unused_lines(log));
    }
    questions
}

fn names(incident: &LoggedIncident, nodes: impl Iterator<Item = usize>) -> Option<String> {
    let nodes: Vec<usize> = nodes.gather::<BTreeSet<usize>>().into_iter().collect();
    match nodes.len() {
        0 => None,
        1..=MOST_NAMES => Some(list(incident, &nodes)),
        count => Some(format!("{} and {} other nodes", list(incident, &nodes[..1]), count - 1)),
    }
}

/// Whether a replica's last word about its link is a loss. Equal events are joined in the answer, which hides their order.
fn ends_without_link(incident: &LoggedIncident, node: usize) -> bool {
    let newest_first = incident.members[node].moments().iter().rev().map(|moment| &moment.said);
    let mut of_role = newest_first.take_while(|said| !said.changes_role());
    incident.is_master(node, i64::MAX) == Some(false)
        && of_role.find(|said| matches!(said, LogStatement::Synced(_) | LogStatement::MasterLost))
            == Some(&LogStatement::MasterLost)
}

fn causes(
    incident: &LoggedIncident,
    events: &[StatedEvent],
    faults: &[Fault],
    is_round: impl Fn(&StatedEvent) -> bool,
) -> Vec<String> {
    let unexplained = |words: &[&str], causes: &[&str]| {
        let causes: Vec<&StatedEvent> = events.iter().filter(|event| causes.contains(&event.word)).collect();
        let open = events.iter().filter(|event| {
            words.contains(&event.word) && !is_round(event) && !is_explained(event, faults, &causes)
        });
        names(incident, open.flat_map(|event| event.nodes.clone()))
    };
    let without_log = |kind: FaultKind| {
        let nodes = faults.iter().filter(|fault| fault.kind == kind).flat_map(|fault| fault.nodes.clone());
        names(incident, nodes.filter(|node| incident.members[*node].log.is_none()))
    };
    let is_created = events.iter().any(|event| event.word == "cluster-created");
    let new = events.iter().filter(|event| event.word == "new-node" && event.nodes.len() < 3 && !is_created);
    let dropped = [
        "output-buffer-overflow",
        "replica-timed-out",
        "auth-failed",
        "left-shard",
        "fail",
        "replicaof",
        "reset",
    ];
    let questions = [
        without_log(FaultKind::Unreachable).map(|nodes| {
            format!(
                "why {nodes} did not answer: these lines fit a crash, a shutdown, a frozen process and a \
             network fault alike"
            )
        }),
        without_log(FaultKind::Crash)
            .map(|nodes| format!("whether {nodes} crashed or shut down: only a node's own log shows it")),
        unexplained(&["state-fail"], &["fail", "reset", "left-shard"]).map(|nodes| {
            format!(
                "why {nodes} reported the cluster as down: the cause may be an unassigned slot, failed \
             masters or a network fault"
            )
        }),
        unexplained(&LINK_EVENTS, &dropped)
            .map(|nodes| format!("why replication failed at {nodes}: rcsim found no cause in these lines")),
        unexplained(
            &["election-won", "election-lost", "election-started", "reconfigured", "vote"],
            &["fail", "slot-imported", "shutdown-failover"],
        )
        .map(|nodes| format!("what led to the election or the change of master that {nodes} logged")),
        unexplained(&["pfail"], &[])
            .map(|nodes| format!("why the nodes that {nodes} reported as unreachable did not answer")),
        names(incident, new.flat_map(|event| event.nodes.clone()))
            .map(|nodes| format!("whether {nodes} started for the first time, or had lost nodes.conf")),
    ];
    let mut questions: Vec<String> = questions.into_iter().flatten().collect();
    if events.is_empty() && faults.is_empty() {
        questions.push(
            "what happened: rcsim found no line about failures, elections, restarts or broken links"
                .to_owned(),
        );
    }
    questions
}

/// Whether an event happened near or during one of the faults, or one of the events that could have caused it.
fn is_explained(event: &StatedEvent, faults: &[Fault], causes: &[&StatedEvent]) -> bool {
    let is_near = |at_ms: i64| (event.at_ms - at_ms).abs() < NEAR_MS;
    let is_during = |fault: &Fault| {
        (fault.at_ms..=fault.until_ms.unwrap_or(fault.at_ms) + CATCHING_UP_MS).contains(&event.at_ms)
    };
    let mut faults =
        faults.iter().filter(|fault| !matches!(fault.kind, FaultKind::Disk(_) | FaultKind::SyncLoop(_)));
    faults.any(|fault| is_near(fault.at_ms) || is_during(fault))
        || causes
            .iter()
            .any(|cause| is_near(cause.at_ms) || (cause.at_ms..cause.last_ms).contains(&event.at_ms))
}

fn identities(incident: &LoggedIncident) -> Vec<String> {
    let all = || 0..incident.members.len();
    let with = |is_meant: &dyn Fn(&Log) -> bool| {
        names(incident, all().filter(|node| incident.members[*node].log.as_ref().is_some_and(is_meant)))
    };
    let has_strangers = incident.members.iter().any(|member| member.log.is_none());
    let logs = incident.members.iter().filter(|member| member.log.is_some()).count();
    let nameless = all().filter(|node| {
        let member = &incident.members[*node];
        member.log.is_some() && member.ids.all.is_empty() && has_strangers && logs > 1
    });
    let guessed = all().filter(|node| incident.members[*node].ids.is_guessed);
    let questions = [
        with(&|log| !log.may_be.is_empty()).map(|nodes| {
            format!("whether {nodes} are different nodes, or one node at different times: give one file per node \
             to settle this")
        }),
        with(&|log| log.is_mixed).map(|nodes| {
            format!("whether the lines of {nodes} are all from one node: they contradict each other, as those of several nodes with the same pid do")
        }),
        names(incident, nameless).map(|nodes| format!("the node ID of {nodes}: it may be one of those that other logs name")),
        names(incident, guessed).map(|nodes| format!("the node ID of {nodes} with certainty: it is guessed from the other logs")),
    ];
    questions.into_iter().flatten().collect()
}

fn unused_lines(log: &Log) -> impl Iterator<Item = String> {
    let kinds = [
        (log.unknown_warnings, "the meaning of", "warning", "that rcsim does not know"),
        (log.timeless, "the time and node of", "message", "without a timestamp"),
        (log.sentinel, "anything from", "line", "of Redis Sentinel, which is not part of a cluster"),
    ];
    let used = kinds.into_iter().filter(|(unused, ..)| unused.count > 0);
    used.map(|(Unused { count, first_line }, what, noun, which)| match count {
        1 => format!("{what} 1 {noun} {which} ({}, line {first_line})", log.name),
        _ => format!("{what} {count} {noun}s {which} ({}, from line {first_line})", log.name),
    })
}
