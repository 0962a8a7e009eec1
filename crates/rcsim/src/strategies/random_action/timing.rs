//! Fits random faults to the node timeout of their case, and aims most of them at masters.

use rcsim_scenario::Scenario;

use super::{Dice, Family, Fault, RandomAction, SHORTEST_MS, shards_and_ranks};
use crate::strategies::fault_list::BEGIN_MS;
use crate::strategies::recovery::{failover_ms, node_timeout_ms};

/// The times of a cluster that decide what a fault does, in ms.
#[derive(Clone, Copy)]
pub(super) struct Timing {
    pub(super) timeout_ms: u64,
    /// The time in which a silent master is replaced.
    pub(super) failover_ms: u64,
}

pub(in crate::strategies) fn fit_to_cluster(
    faults: &mut [Fault],
    drawn: &[RandomAction],
    scenario: &Scenario,
) {
    let timing = Timing::of(scenario);
    let (_, ranks) = shards_and_ranks(scenario);
    let mut previous_start_ms = BEGIN_MS;
    let mut previous_end_ms = BEGIN_MS;
    for (fault, drawn) in faults.iter_mut().zip(drawn) {
        let mut dice = drawn.dice();
        fault.length_ms = timing.length_ms(&mut dice);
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

impl Timing {
    pub(super) fn of(scenario: &Scenario) -> Timing {
        Timing { timeout_ms: node_timeout_ms(scenario), failover_ms: failover_ms(scenario) }
    }

    pub(super) fn length_ms(self, dice: &mut Dice) -> u64 {
        let timeout_ms = self.timeout_ms;
        let length_ms = match dice.below(10) {
            // The node is back before anyone suspects it.
            0 => dice.between(SHORTEST_MS, 500),
            1 => dice.between(timeout_ms / 10, timeout_ms * 9 / 10),
            // It is back just before or after the first suspicion.
            2 => dice.between(timeout_ms * 9 / 10, timeout_ms),
            3 => dice.between(timeout_ms, timeout_ms * 11 / 10),
            // It is back around the election of its replica.
            4 | 5 => dice.between(timeout_ms + 500, timeout_ms * 3 / 2 + 1_500),
            _ => self.beyond_failover_ms(dice),
        };
        length_ms.max(SHORTEST_MS)
    }

    /// A length after which a silent master has been replaced.
    pub(super) fn beyond_failover_ms(self, dice: &mut Dice) -> u64 {
        self.failover_ms + dice.between(0, self.timeout_ms)
    }

    /// The time after which a candidate tries again (EL-1).
    pub(super) fn retry_ms(self) -> u64 {
        (4 * self.timeout_ms).max(4_000)
    }
}
