//! The counter sections of INFO: stats, commandstats, errorstats and latencystats.
//!
//! Only DEBUG SLEEP and scripts take time. Clients are never evicted. Each command counts as one socket read, and each
//! reply as one write.

use std::fmt::Write;

use super::format_fields;
use crate::data::Data;
use crate::server::Server;
use crate::server::clients::SubscriptionKind;

impl Server {
    pub(super) fn format_stats_section(&self, data: &Data) -> String {
        let stats = &self.stats;
        let data = data.counts();
        let [keys, items, prefixes] = self.tracking.sizes();
        let listened = |topic| self.clients.subscriptions.all(topic).len();
        format_fields(&[
            ("total_connections_received", &stats.connections),
            ("total_commands_processed", &stats.commands),
            ("instantaneous_ops_per_sec", &stats.commands_per_second()),
            ("total_net_input_bytes", &stats.input_bytes),
            ("total_net_output_bytes", &stats.output_bytes),
            ("instantaneous_input_kbps", &format_kilobytes(stats.input_per_second())),
            ("instantaneous_output_kbps", &format_kilobytes(stats.output_per_second())),
            ("rejected_connections", &stats.rejected_connections),
            ("sync_full", &data.full_syncs),
            ("sync_partial_ok", &data.partial_syncs),
            ("sync_partial_err", &data.refused_partial_syncs),
            ("expired_keys", &data.expired_keys),
            ("expired_stale_perc", &"0.00"),
            ("expired_time_cap_reached_count", &0),
            ("evicted_keys", &data.evicted_keys),
            ("evicted_clients", &0),
            ("keyspace_hits", &data.keyspace_hits),
            ("keyspace_misses", &data.keyspace_misses),
            ("pubsub_channels", &listened(SubscriptionKind::Channel)),
            ("pubsub_patterns", &listened(SubscriptionKind::Pattern)),
            ("pubsubshard_channels", &listened(SubscriptionKind::Shard)),
            ("latest_fork_usec", &data.last_fork_us),
            ("total_forks", &data.forks),
            ("migrate_cached_sockets", &0),
            ("slave_expires_tracked_keys", &0),
            ("active_defrag_hits", &0),
            ("active_defrag_misses", &0),
            ("active_defrag_key_hits", &0),
            ("active_defrag_key_misses", &0),
            ("tracking_total_keys", &keys),
            ("tracking_total_items", &items),
            ("tracking_total_prefixes", &prefixes),
            ("unexpected_error_replies", &0),
            ("total_error_replies", &stats.error_replies),
            ("dump_payload_sanitizations", &0),
            ("total_reads_processed", &stats.inputs),
            ("total_writes_processed", &stats.outputs),
            ("io_threaded_reads_processed", &0),
            ("io_threaded_writes_processed", &0),
        ])
    }

    pub(super) fn format_command_stats_section(&self) -> String {
        let mut text = String::new();
        for (name, calls) in self.stats.calls() {
            let usec = self.stats.durations(name).sum();
            let each = (usec * 100).checked_div(calls.calls).unwrap_or(0);
            write!(
                text,
                "cmdstat_{name}:calls={},usec={usec},usec_per_call={}.{:02},rejected_calls={},failed_calls={}\r\n",
                calls.calls,
                each / 100,
                each % 100,
                calls.rejected,
                calls.failed
            )
            .expect("a string takes all");
        }
        text
    }

    pub(super) fn format_latency_stats_section(&self) -> String {
        let mut text = String::new();
        if !self.settings.latency_tracking {
            return text;
        }
        let calls = self.stats.calls().into_iter().filter(|(_, calls)| calls.calls > 0);
        for (name, calls) in calls {
            let percentiles = self
                .stats
                .durations(name)
                .percentiles(calls.calls, &self.settings.latency_tracking_info_percentiles);
            write!(text, "latency_percentiles_usec_{name}:{percentiles}\r\n").expect("a string takes all");
        }
        text
    }

    pub(super) fn format_error_stats_section(&self) -> String {
        let mut text = String::new();
        for (code, count) in self.stats.errors() {
            write!(text, "errorstat_{code}:count={count}\r\n").expect("a string takes all");
        }
        text
    }
}

/// Formats bytes as kilobytes with two decimals.
fn format_kilobytes(bytes: u64) -> String {
    let hundredths = bytes * 100 / 1024;
    format!("{}.{:02}", hundredths / 100, hundredths % 100)
}
