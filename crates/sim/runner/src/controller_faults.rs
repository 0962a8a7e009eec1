//! Random faults for a cluster with a controller: those of the controller itself, and those that only it can repair.

use std::ops::Range;

use rcsim_scenario::{
    Action, Address, DiskContents, Entry, FaultTimes, NemesisFault, Origin, Scenario, Span, Target, When,
};

use crate::nemesis::ID_PREFIX;
use crate::random_fault::{Choices, FaultGenerator};

const MOST_FAULTS: u64 = 3;
/// After a node has returned, its controller has this long to bring it back into the cluster, in ms.
const REPAIR_MS: u64 = 15_000;

/// Kills, pauses or cuts off each of these hosts a few times, in turn and within this period in ms.
pub(crate) fn of_hosts(
    hosts: &[String],
    period_ms: Range<u64>,
    times: FaultTimes,
    choices: &mut dyn Choices,
) -> Vec<Entry> {
    let mut entries = Vec::new();
    for host in hosts {
        let count = choices.amount(1, MOST_FAULTS);
        let share_ms = (period_ms.end.saturating_sub(period_ms.start) / count).max(2);
        for number in 0..count {
            let offset_ms = choices.amount(0, share_ms - 2);
            let at_ms = period_ms.start + number * share_ms + offset_ms;
            let length_ms =
                times.length_ms(&mut |low, high| choices.amount(low, high)).min(share_ms - offset_ms);
            let actions = of_host(host, Span::from_millis(length_ms), choices);
            entries.extend(timed(&format!("{host}-{}", number + 1), at_ms..at_ms + length_ms, actions));
        }
    }
    entries
}

fn of_host(host: &str, length: Span, choices: &mut dyn Choices) -> Vec<Action> {
    let who = Target::Terminal(host.to_owned());
    match choices.index(3) {
        0 => vec![
            Action::Crash(who.clone()),
            Action::Restart { who, disk: DiskContents::Kept, address: Address::Same },
        ],
        1 => vec![Action::Pause { who, length: Some(length) }],
        _ => vec![Action::Partition { groups: vec![vec![who], vec![Target::Rest]], length: Some(length) }],
    }
}

/// Gives a plan of the nemesis `everything` the controllers of its template. After the plan's own steps, which name their
/// nodes by address, one node returns at a new one.
pub(crate) fn add_to_drawn_plan(plan: &mut Scenario, template: &Scenario, choices: &mut dyn Choices) {
    let hosts = template.controller_hosts();
    if hosts.is_empty() {
        return;
    }
    let times = FaultTimes::of(plan);
    let nodes = plan.node_names();
    let generator = FaultGenerator {
        nodes: &nodes,
        clients: &[],
        versions: &[],
        max_loop_delay_ms: 0,
        max_loss_percent: 0,
    };
    let kind = if choices.one_in(2) { NemesisFault::Replace } else { NemesisFault::Reschedule };
    let victim = choices.index(nodes.len());
    let from_ms = plan.until.as_millis();
    let back_ms = from_ms + times.length_ms(&mut |low, high| choices.amount(low, high));
    let fault = generator.generate(kind, &[victim], Span::ZERO, choices).expect("it has a victim");

    let mut faults =
        timed("pod", from_ms..back_ms, [fault.action].into_iter().chain(fault.restart).collect());
    faults.extend(of_hosts(&hosts, 1_000..back_ms, times, choices));
    plan.timeline.splice(..0, template.timeline.iter().cloned());
    plan.timeline.extend(faults.into_iter().map(|entry| Entry { origin: Origin::Nemesis, ..entry }));
    plan.until = Span::from_millis(back_ms + times.failover_ms() + REPAIR_MS);
}

/// The entries of a fault and of its restart, if it has one.
fn timed(name: &str, period_ms: Range<u64>, actions: Vec<Action>) -> Vec<Entry> {
    let entry = |(at_ms, action): (u64, Action)| {
        let id = format!("{ID_PREFIX}{name}-{}", action.kind().word());
        Entry::new(id, When::At(Span::from_millis(at_ms)), action).optional()
    };
    [period_ms.start, period_ms.end].into_iter().zip(actions).map(entry).collect()
}
