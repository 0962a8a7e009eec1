//! The server, clients and CPU sections of INFO.
//!
//! Simulated commands use no CPU time.

use rcsim_protocol::Change;
use sha1_smol::Sha1;

use super::{InfoSources, format_fields};
use crate::cluster::Cluster;
use crate::context::Clock;
use crate::data::Data;
use crate::server::Server;

/// A day, in seconds.
const DAY: i64 = 24 * 60 * 60;
/// The LRU clock has 24 bits.
const LRU_CLOCK: i64 = (1 << 24) - 1;

/// `process_id`: each node is PID 1 of its own container.
const PROCESS: u32 = 1;

impl Server {
    pub(super) fn format_server_section(&self, sources: &InfoSources<'_>) -> String {
        let uptime = (sources.clock.cached_ms - sources.started_ms) / 1000;
        let (own, of_redis) = self.version().numbers();
        let mut names = format_fields(&[("redis_version", &of_redis)]);
        let says_valkey = self.version().has(Change::TextsSayValkey);
        if says_valkey {
            names += &format_fields(&[
                ("server_name", &"valkey"),
                ("valkey_version", &own),
                ("valkey_release_stage", &"ga"),
            ]);
        }
        names += &format_fields(&[
            ("redis_git_sha1", &"00000000"),
            ("redis_git_dirty", &0),
            (if says_valkey { "server_mode" } else { "redis_mode" }, &self.mode_name()),
            ("arch_bits", &64),
            ("process_id", &PROCESS),
            ("run_id", &derive_run_id(sources)),
            ("tcp_port", &self.settings.port),
            ("server_time_usec", &(sources.clock.now_ms * 1000)),
            ("uptime_in_seconds", &uptime),
            ("uptime_in_days", &(uptime / DAY)),
            ("hz", &sources.hz),
            ("configured_hz", &self.settings.hz),
            ("lru_clock", &(sources.clock.cached_s() & LRU_CLOCK)),
            ("config_file", &""),
            ("io_threads_active", &0),
        ]);
        if self.has(Change::ZoneIsReported) {
            names += &format_fields(&[("availability_zone", &self.settings.availability_zone)]);
        }
        if let Some(until_ms) = self.shutdown_deadline_ms() {
            names += &format_fields(&[("shutdown_in_milliseconds", &(until_ms - sources.clock.cached_ms))]);
        }
        names
    }

    pub(super) fn format_clients_section(&self, data: &Data, cluster: &Cluster, clock: Clock) -> String {
        let replicas = data.replication().replica_count();
        let blocked = self.clients.sessions().filter(|(_, session)| session.blocked.is_some()).count();
        let mut text = format_fields(&[
            ("connected_clients", &self.clients.len().saturating_sub(replicas)),
            ("cluster_connections", &count_bus_connections(cluster)),
            ("maxclients", &self.settings.maxclients),
            ("client_recent_max_input_buffer", &0),
            ("client_recent_max_output_buffer", &0),
            ("blocked_clients", &blocked),
            ("tracking_clients", &self.tracking.clients),
            ("clients_in_timeout_table", &blocked),
        ]);
        if self.has(Change::InfoShowsPause) {
            let (reason, kind, left_ms) = self.describe_pause(clock);
            text += &format_fields(&[
                ("paused_reason", &reason),
                ("paused_actions", &kind),
                ("paused_timeout_milliseconds", &left_ms),
            ]);
        }
        text
    }
}

pub(super) fn format_cpu_section() -> String {
    let none = "0.000000";
    format_fields(&[
        ("used_cpu_sys", &none),
        ("used_cpu_user", &none),
        ("used_cpu_sys_children", &none),
        ("used_cpu_user_children", &none),
        ("used_cpu_sys_main_thread", &none),
        ("used_cpu_user_main_thread", &none),
    ])
}

/// The `run_id` field, which changes with each start. Redis picks it at random; here it is a hash of the node and its
/// start time, so that INFO draws no random numbers.
fn derive_run_id(sources: &InfoSources<'_>) -> String {
    Sha1::from(format!("{} {}", sources.cluster.me().0, sources.started_ms)).digest().to_string()
}

/// The number of cluster bus connections: two for each other node. They count towards `maxclients`.
pub(in crate::server) fn count_bus_connections(cluster: &Cluster) -> u64 {
    2 * (cluster.nodes().len() as u64 - 1)
}
