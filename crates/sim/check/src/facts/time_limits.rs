//! Computes time limits from the settings.
//!
//! Each length is the longest that any node has had so far, in virtual time: a slow clock stretches its timeouts.

use rcsim_protocol::{Change, Settings, Version};

/// The shortest period of clusterCron, in ns. A low `hz` makes it longer (LP-8).
pub(crate) const CRON_NS: u64 = 100_000_000;
pub(crate) const SECOND_NS: u64 = 1_000_000_000;
const MS_NS: u64 = 1_000_000;
/// What `everysec` may lose on a healthy disk (AO-6, AO-10), in ns: the time until the next fsync starts, including
/// the timer's delay, plus its duration.
pub(crate) const EVERYSEC_NS: u64 = 2_200_000_000;
/// The kernel writes a dirty page back after this time.
pub(crate) const WRITE_BACK_NS: u64 = 30 * SECOND_NS;
/// No run waits longer than this for a time limit, whatever the clocks and the settings are.
pub(crate) const LONGEST_WAIT_NS: u64 = 600 * SECOND_NS;
/// Connection attempts per node timeout, in versions that limit them (DV-52).
const DIALS_PER_TIMEOUT: i64 = 20;
/// Longer timeouts count as about two weeks, so that sums and multiples of them do not overflow.
const LONGEST_NS: i128 = 1 << 50;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TimeLimits {
    pub(crate) node_timeout_ns: u64,
    /// How long a node may be silent before it is pinged, in ns.
    pub(crate) ping_interval_ns: u64,
    /// The longest period of clusterCron, in ns.
    pub(crate) cron_ns: u64,
    /// One second by the slowest clock, in ns.
    pub(crate) second_ns: u64,
    /// The time after which a node gives up a manual failover (MF-2), in ns.
    pub(crate) manual_failover_ns: u64,
    /// For this long a forgotten node is not added again by gossip (CM-20), in ns.
    pub(crate) ban_ns: u64,
    /// The longest round trip between healthy nodes, in ns.
    pub(crate) round_trip_ns: u64,
    /// Whether TCP may have to send a message again even without a fault, so that a single one can take much longer.
    pub(crate) is_lossy: bool,
    /// The number of nodes that know each other.
    pub(crate) nodes: u64,
}

impl TimeLimits {
    pub(crate) fn new(round_trip_ns: u64) -> TimeLimits {
        TimeLimits {
            cron_ns: CRON_NS,
            second_ns: SECOND_NS,
            round_trip_ns,
            nodes: 1,
            ..TimeLimits::default()
        }
    }

    /// Includes the settings of another node, whose clock has this drift.
    pub(crate) fn admit(&mut self, settings: &Settings, version: Version, drift_ppm: i32) {
        let speed_ppm = (1_000_000 + i128::from(drift_ppm.min(0))).max(1);
        let ns = |ms: i64| {
            let stretched = i128::from(ms) * i128::from(MS_NS) * 1_000_000 / speed_ppm;
            stretched.clamp(0, LONGEST_NS) as u64
        };
        self.second_ns = self.second_ns.max(ns(1_000));
        self.manual_failover_ns = self.manual_failover_ns.max(ns(settings.cluster_manual_failover_timeout));
        self.ban_ns = self.ban_ns.max(ns(settings.cluster_blacklist_ttl.saturating_mul(1_000)));
        self.node_timeout_ns = self.node_timeout_ns.max(ns(settings.cluster_node_timeout));
        // A node that refuses connections can be pinged only during a connection attempt (CR-12, DV-52).
        let is_paced = version.has(Change::ReconnectsArePaced);
        let dial_pause_ms = if is_paced { settings.cluster_node_timeout / DIALS_PER_TIMEOUT } else { 0 };
        self.ping_interval_ns = self.ping_interval_ns.max(ns(settings.ping_interval()) + ns(dial_pause_ms));
        self.cron_ns = self.cron_ns.max(SECOND_NS / u64::from(settings.hz).max(1));
    }

    /// H: the time in which every pair of connected nodes exchanges a direct heartbeat in both directions. A PING is
    /// due when the last PONG is older than half the node timeout (CR-6.3, DV-26). But gossip refreshes that time (GS-9),
    /// so only the random PING in every tenth clusterCron guarantees progress (CR-5).
    pub(crate) fn heartbeats(self) -> u64 {
        let random_ping = 10 * self.cron_ns;
        self.ping_interval_ns.max(self.second_ns)
            + self.cron_ns
            + 2 * self.nodes.saturating_sub(1) * random_ping
    }

    /// The time until all nodes mark a silent node PFAIL (TL-1).
    pub(crate) fn suspicion(self) -> u64 {
        self.node_timeout_ns + self.ping_interval_ns + 3 * self.cron_ns + self.round_trip_ns
    }

    /// The time until all nodes mark a silent node FAIL (TL-2).
    pub(crate) fn failure(self) -> u64 {
        self.suspicion() + (2 * self.node_timeout_ns).min(self.heartbeats())
    }

    /// How long a master without a majority may continue to serve (ST-12).
    pub(crate) fn fence(self) -> u64 {
        self.node_timeout_ns + self.ping_interval_ns + 2 * self.cron_ns + self.round_trip_ns
    }

    /// The time until FAIL is cleared from a node that responds again. It is longer for a master whose slots were not
    /// taken over (FD-14).
    pub(crate) fn pardon(self, with_slots: bool) -> u64 {
        if with_slots {
            2 * self.node_timeout_ns + self.heartbeats()
        } else {
            self.heartbeats() + self.round_trip_ns
        }
    }

    /// The longest delay before a node without problems reports `ok` (ST-2, ST-7).
    pub(crate) fn state_delay(self) -> u64 {
        let rejoin = self.node_timeout_ns.clamp(self.second_ns / 2, 5 * self.second_ns);
        rejoin.max(2 * self.second_ns) + self.cron_ns
    }

    /// The time from a failure to the end of the first undisturbed election. A candidate that has already asked for
    /// votes waits for its next attempt (EL-6, EL-24).
    pub(crate) fn first_election(self, rank: u64) -> u64 {
        self.failure() + self.second_ns * (1 + rank) + (4 * self.node_timeout_ns).max(4 * self.second_ns)
    }

    /// The time from a failure to the new owner, for this many failed shards and this rank (EL-6, EL-24).
    pub(crate) fn failover(self, failed_shards: u64, rank: u64) -> u64 {
        let retry = (4 * self.node_timeout_ns).max(4 * self.second_ns);
        self.failure() + self.second_ns * (1 + rank) + (failed_shards + 1).max(2) * retry
    }

    /// The maximum duration of a handshake (HS-8).
    pub(crate) fn handshake(self) -> u64 {
        self.node_timeout_ns.max(self.second_ns) + self.cron_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_of_six_nodes_with_five_seconds() {
        let mut timing = TimeLimits { nodes: 6, ..TimeLimits::new(0) };
        timing.admit(&Settings { cluster_node_timeout: 5000, ..Settings::default() }, Version::Redis70, 0);
        let ms = |ns: u64| ns / MS_NS;
        assert_eq!(ms(timing.heartbeats()), 2500 + 100 + 10_000);
        assert_eq!(ms(timing.suspicion()), 7800);
        assert_eq!(ms(timing.failure()), 17_800);
        assert_eq!(ms(timing.fence()), 7700);
        assert_eq!(ms(timing.state_delay()), 5100);
        assert_eq!(ms(timing.failover(1, 1)), 17_800 + 2000 + 40_000);
    }
}
