//! Fits random faults to the node timeout of their case, and aims most of them at masters.

use rcsim_scenario::{FaultTimes, Scenario};

use super::{Family, Fault, RandomAction, shards_and_ranks};
use crate::strategies::fault_list::BEGIN_MS;

pub(in crate::strategies) fn fit_to_cluster(
    faults: &mut [Fault],
    drawn: &[RandomAction],
    scenario: &Scenario,
) {
    let timing = FaultTimes::of(scenario);
    let (_, ranks) = shards_and_ranks(scenario);
    let mut previous_start_ms = BEGIN_MS;
    let mut previous_end_ms = BEGIN_MS;
    for (fault, drawn) in faults.iter_mut().zip(drawn) {
        let mut dice = drawn.dice();
        fault.length_ms = timing.length_ms(&mut |low, high| dice.between(low, high));
        // Overlapping faults find races, but they often take away the majority that a failover needs.
        fault.at_ms = match dice.below(6) {
            0 => previous_start_ms + dice.below(200),
            1 | 2 => dice.between(previous_start_ms, previous_end_ms),
            _ => previous_end_ms + drawn.gap_ms,
        };
        if dice.below(3) > 0 {
            // Only a replica can obey CLUSTER FAILOVER.
            let rank = usize::from(fault.is_any(&[Family::Failover]));
            fault.nodes[0].1 = rank.min(ranks - 1);
        }
        previous_start_ms = fault.start_ms();
        previous_end_ms = fault.end_ms();
    }
}
