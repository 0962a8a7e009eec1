//! The lengths of random faults. They follow the node timeout, because that decides what a fault does. The nemesis and the
//! strategies of property tests both take them from here.

use rcsim_protocol::Settings;

use super::Scenario;
use crate::setting_value;

const NODE_TIMEOUT: &str = "cluster-node-timeout";
/// The election delay of the first two replicas of a master is at most this.
const ELECTION_MS: u64 = 2_000;

/// Picks a number from the first to the second, both included.
pub type PickBetween<'a> = &'a mut dyn FnMut(u64, u64) -> u64;

/// The times of a cluster that decide what a fault does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultTimes {
    /// The node timeout, in ms.
    pub timeout_ms: u64,
}

impl FaultTimes {
    /// No random fault is shorter, in ms.
    pub const SHORTEST_MS: u64 = 100;

    /// Those for the longest node timeout in a scenario's cluster.
    pub fn of(scenario: &Scenario) -> FaultTimes {
        let cluster = &scenario.cluster;
        let timeout = |settings: &[(String, String)]| {
            let (name, value) = settings.iter().rfind(|(name, _)| name == NODE_TIMEOUT)?;
            setting_value(name, value).parse::<u64>().ok()
        };
        let common =
            timeout(&cluster.settings).unwrap_or(Settings::default().cluster_node_timeout.unsigned_abs());
        let longest = cluster.nodes.iter().filter_map(|node| timeout(&node.settings)).fold(common, u64::max);
        // A server accepts timeouts of centuries, whose multiples would overflow.
        FaultTimes { timeout_ms: longest.min(u32::MAX.into()) }
    }

    /// The time in which a silent master is replaced, in ms. The ping that times out may be sent half a node timeout late,
    /// and the failure reports may take as long to spread.
    pub const fn failover_ms(self) -> u64 {
        2 * self.timeout_ms + ELECTION_MS
    }

    /// The time after which a candidate tries again, in ms (EL-1).
    pub fn retry_ms(self) -> u64 {
        (4 * self.timeout_ms).max(4_000)
    }

    /// No random fault is longer, in ms.
    pub const fn longest_ms(self) -> u64 {
        self.failover_ms() + self.timeout_ms
    }

    /// The length of a random fault, in ms. Four in ten outlast a failover.
    pub fn length_ms(self, between: PickBetween<'_>) -> u64 {
        let timeout_ms = self.timeout_ms;
        let length_ms = match between(0, 9) {
            // The node is back before anyone suspects it.
            0 => between(FaultTimes::SHORTEST_MS, 500),
            1 => between(timeout_ms / 10, timeout_ms * 9 / 10),
            // It is back just before or after the first suspicion.
            2 => between(timeout_ms * 9 / 10, timeout_ms),
            3 => between(timeout_ms, timeout_ms * 11 / 10),
            // It is back around the election of its replica.
            4 | 5 => between(timeout_ms + 500, timeout_ms * 3 / 2 + 1_500),
            _ => self.beyond_failover_ms(between),
        };
        length_ms.max(FaultTimes::SHORTEST_MS)
    }

    /// A random length after which a silent master has been replaced, in ms.
    pub fn beyond_failover_ms(self, between: PickBetween<'_>) -> u64 {
        between(self.failover_ms(), self.longest_ms())
    }
}
