//! How long an application can feel a fault.

use rcsim_scenario::{Action, ActionKind, Entry, FaultTimes, Scenario, Span, Target, When};

use super::fault_list::QUIET_MS;
use crate::Simulation;

const FIRST_RETRANSMISSION_MS: u64 = 200;

/// The scenario's `until`, or later if a request has triggered a fault. Once that time has come, requests trigger only
/// the entries that must fire.
pub fn settle_end_of_faults(cluster: &mut Simulation) -> Span {
    let scenario = cluster.run.world().scenario();
    let end = |entry: &Entry| {
        entry.when.request()?;
        let start_ns = cluster.faults().iter().find(|it| it.id == entry.id)?.first_start_ns()?;
        Some(Span::from_millis(start_ns / 1_000_000 + felt_ms(entry, scenario) + QUIET_MS))
    };
    let end = scenario.timeline.iter().filter_map(end).fold(scenario.until, Span::max);
    if end <= cluster.now() {
        cluster.run.world_mut().cancel_optional_waiters();
    }
    end
}

/// The time in which a silent master is replaced.
pub(super) fn failover_ms(scenario: &Scenario) -> u64 {
    FaultTimes::of(scenario).failover_ms()
}

/// The longest wait for TCP's next retransmission, after packets were dropped for this long.
pub(super) fn backoff_ms(blocked_ms: u64) -> u64 {
    FIRST_RETRANSMISSION_MS << (blocked_ms / FIRST_RETRANSMISSION_MS + 1).ilog2()
}

/// When the last node that the timeline kills for good has been replaced.
pub(super) fn replacement_ms(scenario: &Scenario) -> Option<u64> {
    let restarts = |who: &Target| {
        scenario
            .timeline
            .iter()
            .any(|it| it.action.kind() == ActionKind::Restart && it.action.targets() == [who])
    };
    let losses = scenario.timeline.iter().filter_map(|entry| match (&entry.when, &entry.action) {
        (When::At(at), Action::Crash(who) | Action::PowerOff(who)) if !restarts(who) => Some(at.as_millis()),
        _ => None,
    });
    Some(losses.max()? + failover_ms(scenario))
}

fn felt_ms(entry: &Entry, scenario: &Scenario) -> u64 {
    let restart = scenario.timeline.iter().find_map(|other| match other.when {
        When::Following { after, .. } if other.follows(&entry.id) => Some(after),
        _ => None,
    });
    match (entry.action.kind(), entry.action.length().or(restart).map(Span::as_millis)) {
        (ActionKind::Partition | ActionKind::Cut, Some(ms)) => ms + backoff_ms(ms),
        (ActionKind::Crash, None) => failover_ms(scenario),
        (_, ms) => ms.unwrap_or(0),
    }
}
