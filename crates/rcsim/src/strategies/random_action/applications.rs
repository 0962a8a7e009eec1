//! Adapts random faults to the test of an application, which few short faults at random times would reach.

use rcsim_scenario::{RequestMoment, Scenario, Target};

use super::{Course, Family, Fault, RandomAction, shards_and_ranks};
use crate::strategies::fault_list::BEGIN_MS;
use crate::strategies::recovery::{failover_ms, replacement_ms};

/// Only a healthy cluster loses a node for good, and further faults wait for the failover, so that it can recover.
pub(in crate::strategies) fn adapt_to_applications(
    faults: &mut [Fault],
    drawn: &[RandomAction],
    scenario: &Scenario,
) {
    use Family::{Crash, Isolate, Move, Partition, Pause, PowerOff};
    let (shards, ranks) = shards_and_ranks(scenario);
    let failover_ms = failover_ms(scenario);
    let mut targets = scenario.timeline.iter().flat_map(|entry| entry.action.targets());
    let can_lose_node = shards > 2
        && ranks > 1
        && targets.all(|it| matches!(it, Target::Terminal(_) | Target::Sender | Target::Rest));
    let mut delay_ms = replacement_ms(scenario).map_or(0, |ms| ms.saturating_sub(BEGIN_MS));
    for (index, (fault, drawn)) in faults.iter_mut().zip(drawn).enumerate() {
        let mut dice = drawn.dice();
        let mut below = |count: u64| dice.below(count);
        (fault.at_ms, fault.course) = (fault.at_ms + delay_ms, Course::Timed);
        let is_of_node = fault.host.is_none();
        if index == 0
            && can_lose_node
            && is_of_node
            && fault.is_any(&[Crash, PowerOff, Isolate])
            && below(4) == 0
        {
            (fault.course, fault.length_ms, fault.nodes[0].1) = (Course::ForGood, failover_ms, 0);
            delay_ms = failover_ms;
            continue;
        }
        if (fault.is_any(&[Partition]) || is_of_node && fault.is_any(&[Crash, PowerOff, Isolate, Pause]))
            && below(3) == 0
        {
            fault.length_ms += failover_ms;
        }
        if delay_ms == 0 && if is_of_node { fault.is_any(&[Move]) && below(4) > 0 } else { below(3) == 0 } {
            let scale = 2 << below(5);
            let moments = [RequestMoment::BeforeReply, RequestMoment::After];
            fault.course = Course::AtWrite(1 + below(scale) as u32, moments[below(2) as usize]);
        }
    }
}
