//! Changes of settings against outages and refused writes, by what has kept the slots down.

use rcsim_observe::impact::{DownCause, DownPhase};
use rcsim_observe::{ActionKind, EventKind};
use rcsim_protocol::settings::AppendFsync;

use super::CandidateList;

/// A shorter node timeout would cause failovers without a fault, in ms.
const SHORTEST_TIMEOUT_MS: u64 = 1_000;

impl CandidateList<'_> {
    pub(super) fn add_for_outages(&mut self) {
        if self.phases().any(|it| it.cause.calls_for_failover()) && self.scenario.cluster.replicas > 0 {
            self.add_for_failovers();
        }
        self.add_for_refusals();
        if !self.run.circumstances.blocks.is_empty() && self.settings.appendfsync == AppendFsync::Always {
            self.add_setting(
                "appendfsync",
                "everysec",
                "a power loss can cost the writes of the last two seconds",
            );
        }
        if self.has_event(EventKind::ReplicaDropped) && self.run.impact.has_background_writes {
            let price = "a master needs up to 4 GB more memory while a replica syncs";
            self.add_setting("client-output-buffer-limit", "replica 4gb 2gb 300", price);
        }
    }

    /// The parts of all periods without writes.
    pub(super) fn phases(&self) -> impl Iterator<Item = DownPhase<'_>> {
        let outages = self.run.impact.write_downtimes.iter();
        outages.flat_map(|outage| outage.shards.iter().flat_map(|shard| shard.phases(outage.until_ns)))
    }

    pub(super) fn has_phase(&self, cause: DownCause) -> bool {
        self.phases().any(|it| it.cause == cause)
    }

    fn add_for_failovers(&mut self) {
        self.add_setting("cluster-replica-no-failover", "no", "these replicas may become masters");
        if self.run.faults.iter().any(|it| it.kind == Some(ActionKind::Stop) && it.fired()) {
            // Only Valkey has this value, so with Redis the change is invalid, and is not tried.
            self.add_setting(
                "shutdown-on-sigterm",
                "failover",
                "each shutdown of a master changes the roles",
            );
        }
        let third_ms = (self.timeout_ms() / 3 / 500 * 500).max(SHORTEST_TIMEOUT_MS);
        if 3 * third_ms <= 2 * self.timeout_ms() {
            self.add_shorter_timeout(third_ms);
        }
        if self.has_event(EventKind::CannotFailover) {
            let price = "a replica with old data may take over, and the newer writes are then lost";
            self.add_setting("cluster-replica-validity-factor", "0", price);
        }
    }

    fn add_for_refusals(&mut self) {
        if self.has_phase(DownCause::NoReplicas) {
            let price = "a master that is cut off accepts writes, which may be lost";
            self.add_setting("min-replicas-to-write", "0", price);
        }
        if self.has_phase(DownCause::DiskError) && self.has_event(EventKind::RdbSaveFailed) {
            let price = "writes are accepted while snapshots fail, so your monitoring has to notice that";
            self.add_setting("stop-writes-on-bgsave-error", "no", price);
        }
        if self.has_phase(DownCause::DiskError) && self.settings.appendonly {
            let price = "a power loss can cost the writes of the last 30 seconds";
            self.add_setting("appendfsync", "no", price);
        }
        if self.has_phase(DownCause::OutOfMemory) {
            self.add_setting("maxmemory-policy", "allkeys-lru", "any key may be evicted");
        }
    }
}
