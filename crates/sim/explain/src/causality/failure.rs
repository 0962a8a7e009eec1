//! Causes of PFAIL, FAIL and the cluster state.

use rcsim_observe::Event;
use rcsim_observe::reason::{StateCause, StateHold};
use rcsim_protocol::{NodeIx, SharedSort};

use super::past::Past;

pub(super) fn causes(event: &Event, past: &Past<'_>) -> Vec<usize> {
    let one = |cause: Option<usize>| cause.into_iter().collect();
    match event {
        Event::Pfail { subject } => one(past.first_silence(*subject)),
        Event::PfailCleared { subject } | Event::FailCleared { subject, .. } => one(past.reconnection(*subject)),
        Event::FailureReport { subject, reporter } => {
            one(past.last_of(*reporter, |event| suspects(event, *subject)))
        }
        Event::FailureReportWithdrawn { subject, reporter } => one(past.last_of(
            *reporter,
            |event| matches!(event, Event::PfailCleared { subject: other } | Event::FailCleared { subject: other, .. } if other == subject),
        )),
        Event::Fail { subject, reports: count, .. } | Event::FailQuorumMissing { subject, have: count, .. } => {
            reports(*subject, *count, past)
        }
        Event::FailReceived { subject, from } => one(past.last_of(*from, |event| fails(event, *subject))),
        Event::StateFail { cause } => state_fail(*cause, past),
        Event::StateHeld { why } => one(past.last_here(|event| match why {
            StateHold::Boot => matches!(event, Event::Started { .. }),
            StateHold::Rejoin => matches!(event, Event::StateFail { .. }),
        })),
        Event::StateOk => one(past.last_here(|event| {
            matches!(
                event,
                Event::SlotsMoved { to: Some(_), .. }
                    | Event::FailCleared { .. }
                    | Event::PfailCleared { .. }
                    | Event::StateHeld { .. }
                    | Event::Started { .. }
            )
        })),
        elsewhere => unreachable!("{} has another topic", elsewhere.name()),
    }
}

/// Whether an event marks a node as down in one view (FD-1, FD-6).
fn suspects(event: &Event, node: NodeIx) -> bool {
    matches!(event, Event::Pfail { subject } if *subject == node) || fails(event, node)
}

/// Whether an event marks a node as FAIL.
pub(super) fn fails(event: &Event, node: NodeIx) -> bool {
    matches!(event, Event::Fail { subject, .. } | Event::FailReceived { subject, .. } if *subject == node)
}

/// The node's own PFAIL and at most `count` failure reports of others, since the subject last responded (FD-6).
fn reports(node: NodeIx, count: u32, past: &Past<'_>) -> Vec<usize> {
    let reporter = |event: &Event| match event {
        Event::FailureReport { subject, reporter } | Event::FailureReportWithdrawn { subject, reporter } => {
            (*subject == node).then_some(*reporter)
        }
        _ => None,
    };
    let is_before = |event: &Event| match event {
        Event::FailCleared { subject, .. } | Event::PfailCleared { subject } => *subject == node,
        _ => false,
    };
    let own = past.last_here(|event| matches!(event, Event::Pfail { subject } if *subject == node));
    let event = |record: &usize| &past.run.records[*record].event;
    let mut reports = past.tellers(reporter, is_before);
    reports.retain(|record| matches!(event(record), Event::FailureReport { .. }));
    // A report expires without an event, so those that counted are the newest from nodes that are still masters.
    reports.shared_sort_by_key(|record| reporter(event(record)).is_some_and(|it| past.is_replica(it)));
    reports.truncate(count as usize);
    reports.into_iter().chain(own).collect()
}

/// The nodes that are down in this view: the last flag or report for each, since it last responded.
pub(super) fn silent(past: &Past<'_>) -> Vec<(NodeIx, usize)> {
    let mut answered: Vec<NodeIx> = Vec::new();
    let mut found: Vec<(NodeIx, usize)> = Vec::new();
    for (index, record) in past.run.records[..past.number()].iter().enumerate().rev() {
        if record.place != past.effect().place {
            continue;
        }
        match record.event {
            Event::Started { .. } => break,
            Event::PfailCleared { subject } | Event::FailCleared { subject, .. } => answered.push(subject),
            Event::Pfail { subject } | Event::Fail { subject, .. } | Event::FailReceived { subject, .. }
                if !answered.contains(&subject) && !found.iter().any(|(node, _)| *node == subject) =>
            {
                found.push((subject, index));
            }
            _ => {}
        }
    }
    found
}

fn state_fail(cause: StateCause, past: &Past<'_>) -> Vec<usize> {
    let found: Vec<usize> = match cause {
        StateCause::Minority { .. } => silent(past)
            .into_iter()
            .filter(|(node, _)| !past.is_replica(*node))
            .map(|(_, sign)| sign)
            .collect(),
        StateCause::SlotOwnerFailed(_) => past
            .last_here(|event| matches!(event, Event::Fail { .. } | Event::FailReceived { .. }))
            .into_iter()
            .collect(),
        StateCause::SlotUnassigned(_) => {
            past.last_here(|event| matches!(event, Event::SlotsMoved { to: None, .. })).into_iter().collect()
        }
    };
    // The state can also change because nodes are forgotten or reset, or slots are removed.
    let changed = || {
        past.last_here(|event| {
            matches!(
                event,
                Event::NodeRemoved { .. }
                    | Event::SlotsMoved { .. }
                    | Event::IdentityChanged { .. }
                    | Event::RoleSeen { .. }
                    | Event::Started { .. }
            )
        })
    };
    if found.is_empty() { changed().into_iter().collect() } else { found }
}
