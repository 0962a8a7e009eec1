//! The cause of a harm as a scenario of its own, from which shrinking starts, and on which advice is tested.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::impact::{Factor, TestedHarm};
use rcsim_observe::{ActionKind, Summary};
use rcsim_protocol::Gather;
use rcsim_scenario::{Action, Entry, FailoverOption, Scenario, Span, Target, When};

use super::experiments::FAILOVER_NS;
use super::suspects::is_given;

/// The plan of a run without the entries that this harm does not need, and with the seed that has the harm then. Unlike an
/// experiment, it keeps all repetitions of an entry, and all steps of a rollout.
pub fn reduced_scenario(plan: &Scenario, run: &Summary, harm: &TestedHarm) -> Scenario {
    let ends_process =
        |kind| matches!(kind, Some(ActionKind::Crash | ActionKind::PowerOff | ActionKind::Stop));
    let lacks_restart =
        |factor: &Factor| matches!(factor.executions(), [only] if ends_process(run.faults[only.fault].kind));
    let needs_restarts = harm.factors.iter().any(lacks_restart);
    let numbers: BTreeMap<&str, usize> = run.faults.iter().map(|it| it.id.as_str()).zip(0..).gather();
    let is_needed = |entry: &Entry| {
        let Some(&fault) = numbers.get(entry.id.as_str()) else { return true };
        harm.executions().any(|it| it.fault == fault)
            || is_given(entry, plan, run)
            || run.findings.iter().any(|it| it.facts.entry.as_ref() == Some(&entry.id))
            || needs_restarts && entry.kind() == ActionKind::Restart && !entry.origin.is_drawn()
    };
    let (mut kept, mut others): (Vec<&Entry>, Vec<&Entry>) =
        plan.timeline.iter().partition(|it| is_needed(it));
    let is_tied = |one: &Entry, other: &Entry| one.follows(&other.id) || other.follows(&one.id);
    while let Some(index) = others.iter().position(|other| kept.iter().any(|it| is_tied(it, other))) {
        kept.push(others.remove(index));
    }

    let promotions = (1..).zip(&harm.masters).map(|(number, place)| {
        let name = run.names.place(*place);
        let action = Action::Failover { who: Target::Node(name.clone()), option: FailoverOption::Manual };
        Entry::new(
            format!("{name}-takes-over-first"),
            When::At(Span::from_nanos(number * FAILOVER_NS)),
            action,
        )
    });
    let left_out: BTreeSet<&str> = others.iter().map(|it| it.id.as_str()).gather();
    let entries = plan.timeline.iter().filter(|entry| !left_out.contains(entry.id.as_str())).cloned();
    Scenario {
        timeline: promotions.chain(entries).collect(),
        nemesis: None,
        seed: Some(harm.seed),
        ..plan.clone()
    }
}
