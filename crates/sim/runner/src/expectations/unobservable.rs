//! Finds the expectations and triggers that depend on an event or a fact which a server binary does not show.

use std::collections::BTreeSet;

use rcsim_check::WriteLedger;
use rcsim_observe::{EventKind, Explanation, Fact, Observable, Place};
use rcsim_protocol::Gather;
use rcsim_scenario::{Awaited, Count, EventFilter, Expectation, State, Target, When};

use super::RunEnd;

/// The reason why an expectation cannot be judged; `None` if it can. `seen` is the number of its events so far.
pub(super) fn obstacle_to_expectation(spec: &Expectation, seen: u64, end: &RunEnd<'_>) -> Option<String> {
    let fact = |fact, node| end.obstacle(&[Observable::Fact(fact)], node);
    match spec {
        Expectation::LostAcknowledgedWrites(_) => end.obstacle(WriteLedger::NEEDS, None),
        Expectation::Answered { .. }
        | Expectation::Availability { .. }
        | Expectation::ServedAgain { .. }
        | Expectation::StaleReads { .. }
        | Expectation::Linearizable(_)
            if end.clients.is_empty() && !end.applications.is_empty() =>
        {
            Some(
                "it needs a simulated client: rcsim does not know the operations of an application"
                    .to_owned(),
            )
        }
        Expectation::Event { .. } | Expectation::Never { .. } | Expectation::Seen { .. } => {
            let (wanted, count) = spec.events()?;
            let is_settled = wanted.reason.is_none() && is_settled_by(seen, count);
            if is_settled { None } else { obstacle_to_events(&wanted, end) }
        }
        Expectation::Eventually { state, node, .. } | Expectation::Now { state, node } => {
            fact(fact_behind(*state), node.as_ref())
        }
        Expectation::LongestOutage { .. } | Expectation::TimeDown { .. } => {
            end.impact.why_downtime_is_unknown.clone()
        }
        Expectation::Owner { .. } => fact(Fact::NodeTable, None),
        Expectation::Role { node, .. } => fact(Fact::NodeTable, Some(node)),
        Expectation::StaleReads { .. } => end.obstacle(WriteLedger::NEEDS, None),
        Expectation::Finding(id) if super::counts::shown(id, end.findings).is_err() => {
            obstacle_to_finding(id, end)
        }
        Expectation::Finding(_)
        | Expectation::Answered { .. }
        | Expectation::Availability { .. }
        | Expectation::ServedAgain { .. }
        | Expectation::Linearizable(_) => None,
    }
}

/// Why the ledger's last count cannot decide an expectation about lost writes.
pub(super) fn obstacle_to_losses(spec: &Expectation, ledger: &WriteLedger) -> Option<&'static str> {
    let wanted = spec.lost_writes()?;
    if is_settled_by(super::counts::lost(wanted, ledger), wanted.count) {
        return None;
    }
    if let Some(reason) = ledger.why_application_losses_are_unknown() {
        return Some(reason);
    }
    if wanted.fsynced_by.is_some_and(|needed| u32::from(ledger.most_fsyncs()) < needed) {
        return Some(
            "WAITAOF has confirmed no write for that many nodes; give a client a `wait-aof`, and use `appendonly yes` with Redis 7.2 or later",
        );
    }
    let needed = wanted.confirmed_by?;
    if ledger.best_confirmation().is_some_and(|best| best >= needed) {
        return None;
    }
    Some(
        "WAIT has confirmed no write for that many replicas; give a client a `wait`, and its masters that many replicas",
    )
}

/// The first timeline entry that never acted although its trigger may have come unseen: its id, and the reason. The
/// user's entries come before drawn ones.
pub(super) fn stalled_entry(end: &RunEnd<'_>) -> Option<(String, String)> {
    let started = end.faults.iter().filter(|ledger| !ledger.executions.is_empty());
    let acted: BTreeSet<&str> = started.map(|ledger| ledger.id.as_str()).gather();
    let waiting = end.world.plan().iter().filter(|entry| !acted.contains(entry.id.as_str()));
    let stalled = waiting.filter_map(|entry| Some((entry, obstacle_to_trigger(&entry.when, end)?)));
    stalled.min_by_key(|(entry, _)| entry.origin.is_drawn()).map(|(entry, reason)| (entry.id.clone(), reason))
}

fn obstacle_to_trigger(when: &When, end: &RunEnd<'_>) -> Option<String> {
    match when {
        When::At(_)
        | When::Every { .. }
        | When::OnRequest { .. }
        | When::Following { awaits: Awaited::Nothing | Awaited::Request { .. }, .. } => None,
        When::On { event, node, .. } => {
            end.obstacle(&[Observable::Event(EventKind::named(event)?)], node.as_ref())
        }
        When::OnEvent { event, .. } | When::Following { awaits: Awaited::Event { event, .. }, .. } => {
            obstacle_to_events(event, end)
        }
        When::Following { awaits: Awaited::States { states, node }, .. } => {
            let needs: Vec<_> = states.iter().map(|state| Observable::Fact(fact_behind(*state))).collect();
            end.obstacle(&needs, node.as_ref())
        }
    }
}

fn obstacle_to_events(wanted: &EventFilter, end: &RunEnd<'_>) -> Option<String> {
    let kind = EventKind::named(&wanted.name)?;
    let needed = if wanted.reason.is_some() { Observable::Reason(kind) } else { Observable::Event(kind) };
    end.obstacle(&[needed], wanted.node.as_ref())
}

/// `id` is that of an invariant or of a known weakness.
fn obstacle_to_finding(id: &str, end: &RunEnd<'_>) -> Option<String> {
    let detectors = || {
        rcsim_check::detectors()
            .filter(|it| matches!(it.explanation, Explanation::Weakness(other) if other == id))
    };
    let may_show_it =
        |invariant: &str| invariant == id || detectors().any(|it| it.invariants.contains(&invariant));
    let unjudged = end.unjudged_invariants.iter().find(|it| may_show_it(&it.id))?;
    Some(format!("{} was not checked: {}", unjudged.id, unjudged.reason))
}

/// Whether further events could not change the result. The events that were seen are true even if others are missing.
fn is_settled_by(seen: u64, count: Count) -> bool {
    count.at_most.map_or(seen >= count.at_least, |at_most| seen > at_most)
}

const fn fact_behind(state: State) -> Fact {
    match state {
        State::ClusterOk | State::ClusterFail | State::SlotsCovered => Fact::ClusterState,
        State::ReplicasAttached => Fact::Replication,
        State::Converged | State::EpochsDistinct => Fact::NodeTable,
    }
}

impl RunEnd<'_> {
    fn obstacle(&self, needs: &[Observable], node: Option<&Target>) -> Option<String> {
        let among: Option<Vec<Place>> = node.map(|node| self.world.nodes_of_target(node));
        self.blind_spots.obstacle(needs, among.as_deref(), &self.world.at(self.now_ns))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unobservable_trigger_is_inconclusive_unless_it_is_drawn_and_another_drawn_entry_has_started() {
        for (id, other, started_ns, expected) in [
            ("nemesis-7-random-commands", "nemesis-1-crash", vec![1], false),
            ("nemesis-7-random-commands", "nemesis-1-crash", vec![], true),
            ("nemesis-7-random-commands", "mine", vec![1], true),
            ("mine", "nemesis-1-crash", vec![1], true),
        ] {
            let execution = |start_ns| rcsim_observe::FaultExecution { start_ns, ..Default::default() };
            let executions = started_ns.into_iter().map(execution).collect();
            let ledger =
                rcsim_observe::FaultLedger { id: other.to_owned(), executions, ..Default::default() };
            let mut all = crate::expectations::ExpectationResults::default();
            all.add_stalled(id, "it cannot be observed".to_owned(), &[ledger], &|id| id != "mine");
            assert_eq!((all.is_inconclusive, all.unjudged.len()), (expected, 1), "{id}, {other}");
        }
    }

    #[test]
    fn missing_events_matter_until_those_that_were_seen_decide() {
        let at_least_two = Count { at_least: 2, at_most: None };
        let exactly_two = Count { at_least: 2, at_most: Some(2) };
        assert_eq!([1, 2, 3].map(|seen| is_settled_by(seen, at_least_two)), [false, true, true]);
        assert_eq!([1, 2, 3].map(|seen| is_settled_by(seen, exactly_two)), [false, false, true]);
        assert_eq!([0, 1].map(|seen| is_settled_by(seen, Count::NONE)), [false, true]);
    }
}
