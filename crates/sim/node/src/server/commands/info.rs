//! INFO: the list of sections, and the keyspace section.
//!
//! | file | what is in it |
//! |---|---|
//! | `server` | the sections about the process: server, clients, CPU |
//! | `memory` | the section about memory |
//! | `counts` | the counters: stats, command stats, error stats, latency stats |
//!
//! The persistence and replication sections come from `data`. Fields have Redis' names and order. Fields that are not
//! modelled are omitted: properties of a real machine (its build, its memory), and caches that do not exist here.
//! Counters of work that a node never does (defragmentation, threads) are 0. Rules: CM-27.

mod counts;
pub(super) mod memory;
mod server;

pub(in crate::server) use server::count_bus_connections;

use std::fmt::{Display, Write};

use rcsim_protocol::{Change, Command, Reply};

use crate::cluster::Cluster;
use crate::context::Clock;
use crate::data::Data;
use crate::server::Server;

/// The state outside of the server that INFO reports.
pub(crate) struct InfoSources<'a> {
    pub(crate) data: &'a Data,
    pub(crate) cluster: &'a Cluster,
    /// The start time of the process, in ms.
    pub(crate) started_ms: i64,
    /// The current frequency of the cron timer, in ticks per second.
    pub(crate) hz: u32,
    pub(crate) clock: Clock,
}

/// A section of INFO.
struct Section {
    heading: &'static str,
    /// Whether INFO without arguments includes this section.
    is_default: bool,
    text: fn(&Server, &InfoSources<'_>) -> String,
}

const fn default_section(heading: &'static str, text: fn(&Server, &InfoSources<'_>) -> String) -> Section {
    Section { heading, is_default: true, text }
}

const fn optional_section(heading: &'static str, text: fn(&Server, &InfoSources<'_>) -> String) -> Section {
    Section { heading, is_default: false, text }
}

/// The heading of the section `cluster_info`, which only some versions have (DV-118).
const CLUSTER_INFO: &str = "Cluster Info";

/// The heading of the section that is shown only on request, or while HOTKEYS has a session (DV-133).
const HOT_KEYS: &str = "Hotkeys";

/// The sections in the order in which they are shown.
const SECTIONS: &[Section] = &[
    default_section("Server", Server::format_server_section),
    default_section("Clients", |server, sources| {
        server.format_clients_section(sources.data, sources.cluster, sources.clock)
    }),
    default_section("Memory", |server, sources| server.format_memory_section(sources.data)),
    default_section("Persistence", |_, sources| sources.data.format_persistence_section(sources.clock)),
    default_section("Stats", |server, sources| server.format_stats_section(sources.data)),
    default_section("Replication", |_, sources| sources.data.format_replication_section(sources.clock)),
    default_section("CPU", |_, _| server::format_cpu_section()),
    default_section(HOT_KEYS, |server, sources| server.format_hot_keys_section(sources.clock)),
    default_section("Modules", |_, _| String::new()),
    optional_section("Commandstats", |server, _| server.format_command_stats_section()),
    default_section("Errorstats", |server, _| server.format_error_stats_section()),
    optional_section("Latencystats", |server, _| server.format_latency_stats_section()),
    default_section("Cluster", |server, _| {
        format_fields(&[("cluster_enabled", &u8::from(server.settings.cluster_enabled))])
    }),
    optional_section(CLUSTER_INFO, |server, sources| {
        if server.settings.cluster_enabled { sources.cluster.format_info(0) } else { String::new() }
    }),
    default_section("Keyspace", |server, sources| {
        server.format_keyspace_section(sources.data, sources.clock)
    }),
];

/// Formats fields as `name:value` lines.
fn format_fields(fields: &[(&str, &dyn Display)]) -> String {
    let mut text = String::new();
    for (field, value) in fields {
        write!(text, "{field}:{value}\r\n").expect("a string takes all");
    }
    text
}

impl Server {
    /// INFO: sections may be named in any order; unknown names are ignored.
    pub(crate) fn info_command(&self, command: &Command, sources: &InfoSources<'_>) -> Reply {
        let asked = |name: &str| (1..command.len()).any(|index| command.is(index, name));
        let all = asked("all") || asked("everything");
        let default = command.len() == 1 || asked("default");
        let named = |heading: &str| {
            asked(&heading.replace(' ', "_")) || (heading == "Modules" && asked("module_list"))
        };
        let shows_hot_keys =
            self.hot_keys.is_some() || named(HOT_KEYS) && self.has(Change::HotKeysAreTracked);
        let shown = SECTIONS
            .iter()
            .filter(|section| section.heading != CLUSTER_INFO || self.has(Change::InfoHasClusterInfo))
            .filter(|section| section.heading != HOT_KEYS || shows_hot_keys)
            .filter(|section| all || (default && section.is_default) || named(section.heading));
        let sections: Vec<String> = shown
            .map(|section| format!("# {}\r\n{}", section.heading, (section.text)(self, sources)))
            .collect();
        Reply::verbatim(sections.join("\r\n"))
    }

    fn format_keyspace_section(&self, data: &Data, clock: Clock) -> String {
        let mut text = String::new();
        for database in data.keyspace().databases().filter(|database| !database.is_empty()) {
            let id = database.id();
            let keys = database.len();
            let expires = database.expiring_len();
            // A TTL can be as large as an i64, so the sum needs 128 bits.
            let left = |at: i64| i128::from(at.saturating_sub(clock.cached_ms).max(0));
            let left: i128 = database.expiry_times().map(left).sum();
            let average = left.checked_div(expires as i128).unwrap_or(0);
            write!(text, "db{id}:keys={keys},expires={expires},avg_ttl={average}\r\n")
                .expect("a string takes all");
        }
        text
    }
}
