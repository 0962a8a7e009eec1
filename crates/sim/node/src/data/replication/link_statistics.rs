//! The statistics about a replica's replication link that INFO shows in Redis 8 (DV-119).

/// Counters of connection attempts, and the times at which the replication link was up or down.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LinkStatistics {
    /// The connection attempts since the link was last lost.
    pub(super) current_attempts: u64,
    /// The connection attempts since this node got its present master.
    pub(super) total_attempts: u64,
    /// The Unix time in seconds at which the link last came up.
    pub(super) up_since_s: i64,
    /// The Unix time in seconds at which the link was lost; `None` while it is up, and before it was ever up.
    lost_at_s: Option<i64>,
    /// The seconds without a link in all outages that have ended.
    down_for_s: i64,
}

impl LinkStatistics {
    pub(super) fn count_attempt(&mut self) {
        self.current_attempts += 1;
        self.total_attempts += 1;
    }

    /// Restarts both counts of attempts, for a new master.
    pub(super) fn reset_attempts(&mut self) {
        (self.current_attempts, self.total_attempts) = (0, 0);
    }

    pub(super) fn record_link_up(&mut self, now_s: i64) {
        self.down_for_s = self.total_down_s(now_s);
        (self.up_since_s, self.lost_at_s) = (now_s, None);
    }

    pub(super) fn record_link_down(&mut self, now_s: i64) {
        self.current_attempts = 0;
        self.lost_at_s.get_or_insert(now_s);
    }

    /// The seconds without a link since the process started, including a present outage.
    pub(super) fn total_down_s(&self, now_s: i64) -> i64 {
        self.down_for_s + self.lost_at_s.map_or(0, |lost_at_s| now_s - lost_at_s)
    }
}
