//! The memory section of INFO. It reports the estimate that is compared with `maxmemory`; there is no fragmentation.

use super::format_fields;
use crate::data::Data;
use crate::data::keyspace::Keyspace;
use crate::server::Server;

/// A node's estimated memory use, in bytes.
pub(in crate::server) struct MemoryFigures {
    /// `used_memory`.
    pub(in crate::server) used: u64,
    pub(in crate::server) peak: u64,
    /// The memory use with an empty keyspace.
    pub(in crate::server) startup: u64,
    /// The memory of the keys and values alone.
    pub(in crate::server) dataset: u64,
    /// The memory of the messages that wait on bus links.
    pub(in crate::server) links: u64,
}

impl Server {
    pub(in crate::server) fn measure_memory(&self, data: &Data) -> MemoryFigures {
        let keyspace = data.keyspace();
        let used = data.allocated_memory();
        MemoryFigures {
            used,
            peak: self.peak_memory.max(used),
            startup: Keyspace::default().memory(),
            dataset: keyspace.total_bytes(),
            links: used - keyspace.memory(),
        }
    }

    pub(super) fn format_memory_section(&self, data: &Data) -> String {
        let MemoryFigures { used, peak, startup, dataset, links } = self.measure_memory(data);
        let limit = self.settings.maxmemory;
        let (scripts, in_scripts) = self.scripts.cache_usage();
        let libraries = data.keyspace().functions();
        let in_functions = libraries.memory();
        let in_all = in_scripts + in_functions;
        format_fields(&[
            ("used_memory", &used),
            ("used_memory_human", &format_bytes(used)),
            ("used_memory_rss", &used),
            ("used_memory_rss_human", &format_bytes(used)),
            ("used_memory_peak", &peak),
            ("used_memory_peak_human", &format_bytes(peak)),
            ("used_memory_peak_perc", &format_percent(used, peak)),
            ("used_memory_overhead", &(used - dataset)),
            ("used_memory_startup", &startup),
            ("used_memory_dataset", &dataset),
            ("used_memory_dataset_perc", &format_percent(dataset, used - startup)),
            ("allocator_allocated", &used),
            ("allocator_active", &used),
            ("allocator_resident", &used),
            ("used_memory_lua", &0),
            ("used_memory_lua_human", &format_bytes(0)),
            ("used_memory_scripts_eval", &in_scripts),
            ("number_of_cached_scripts", &scripts),
            ("number_of_functions", &self.scripts.function_count()),
            ("number_of_libraries", &libraries.len()),
            ("used_memory_functions", &in_functions),
            ("used_memory_scripts", &in_all),
            ("used_memory_scripts_human", &format_bytes(in_all)),
            ("maxmemory", &limit),
            ("maxmemory_human", &format_bytes(limit)),
            ("maxmemory_policy", &self.settings.maxmemory_policy.word()),
            ("allocator_frag_ratio", &"1.00"),
            ("allocator_frag_bytes", &0),
            ("allocator_rss_ratio", &"1.00"),
            ("allocator_rss_bytes", &0),
            ("rss_overhead_ratio", &"1.00"),
            ("rss_overhead_bytes", &0),
            ("mem_fragmentation_ratio", &"1.00"),
            ("mem_fragmentation_bytes", &0),
            ("mem_not_counted_for_evict", &0),
            ("mem_clients_slaves", &0),
            ("mem_clients_normal", &0),
            ("mem_cluster_links", &links),
            ("active_defrag_running", &0),
            ("lazyfree_pending_objects", &0),
        ])
    }
}

/// Formats a ratio as a percentage, such as `33.23%`.
fn format_percent(part: u64, whole: u64) -> String {
    let hundredths = to_basis_points(part, whole);
    format!("{}.{:02}%", hundredths / 100, hundredths % 100)
}

/// Formats a percentage without the sign and trailing zeros: `33.23`, `33.2` or `33`.
pub(in crate::server::commands) fn format_percent_number(part: u64, whole: u64) -> String {
    format_percent(part, whole).trim_end_matches('%').trim_end_matches('0').trim_end_matches('.').to_owned()
}

fn to_basis_points(part: u64, whole: u64) -> u128 {
    (u128::from(part) * 10_000).checked_div(whole.into()).unwrap_or(0)
}

/// Formats bytes for the `*_human` fields, such as `1.59M`.
fn format_bytes(bytes: u64) -> String {
    const UNITS: [&str; 5] = ["K", "M", "G", "T", "P"];
    if bytes < 1024 {
        return format!("{bytes}B");
    }
    let power = (bytes.ilog2() / 10).min(5);
    let unit = 1_u128 << (10 * power);
    let hundredths = (u128::from(bytes) * 100 + unit / 2) / unit;
    format!("{}.{:02}{}", hundredths / 100, hundredths % 100, UNITS[power as usize - 1])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn memory_is_told_to_people_as_redis_does() {
        for (bytes, text) in [
            (0, "0B"),
            (200, "200B"),
            (32_768, "32.00K"),
            (1_664_912, "1.59M"),
            (2_404_456, "2.29M"),
            (25_276_502_016, "23.54G"),
        ] {
            assert_eq!(format_bytes(bytes), text, "{bytes}");
        }
    }
}
