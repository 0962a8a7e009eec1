//! Reads a node's INFO, CLUSTER INFO, CONFIG GET and ACL LIST, and the results of the collect script's own tests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, Gather, NodeFlags, ServerFamily, SharedSort, Slot, SlotSet, Version};

use super::text::{Line, slot_range};

/// The settings that decide about failovers and outages, and that all simulated versions have.
const SETTINGS: [&str; 5] = [
    "cluster-node-timeout",
    "cluster-replica-validity-factor",
    "cluster-require-full-coverage",
    "cluster-migration-barrier",
    "cluster-allow-replica-migration",
];

/// The settings that only the checks of a node's health need.
const HEALTH_SETTINGS: [&str; 11] = [
    "save",
    "repl-diskless-load",
    "stop-writes-on-bgsave-error",
    "min-replicas-to-write",
    "replica-ignore-maxmemory",
    "import-mode",
    "proto-max-bulk-len",
    "client-query-buffer-limit",
    "cluster-databases",
    "cluster-preferred-endpoint-type",
    "cluster-announce-hostname",
];
/// The collect script prints no more runs of empty slots than this.
const MOST_EMPTY_RUNS: usize = 16;
/// A node's replies have each of these fields once.
const SINGLE_FIELDS: [&str; 6] =
    ["role", "cluster_state", "db0", "redis_version", "used_memory", "rdb_last_bgsave_status"];

/// The facts about a node that its table does not show. A field is `None` if the input lacks it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ServerInfo {
    /// The simulated version that is nearest to its release.
    pub(crate) version: Option<Version>,
    /// The number of keys in all databases.
    pub(crate) keys: Option<u64>,
    /// The time of the reply, in Unix ms.
    pub(crate) now_ms: Option<i64>,
    pub(crate) is_master: Option<bool>,
    pub(crate) is_link_up: Option<bool>,
    /// The seconds since its replication link broke; -1 if the link was never up since the process started.
    pub(crate) link_down_s: Option<i64>,
    pub(crate) offset: Option<u64>,
    pub(crate) is_state_ok: Option<bool>,
    pub(crate) known_nodes: Option<usize>,
    pub(crate) current_epoch: Epoch,
    /// The values of [`SETTINGS`].
    pub(crate) settings: Vec<(String, String)>,
    /// The rules of each ACL user, without passwords.
    pub(crate) users: BTreeMap<String, String>,
    /// All fields, and the values of [`HEALTH_SETTINGS`]. Shared, because each simulated case copies the views.
    fields: Arc<BTreeMap<String, String>>,
    /// The text has the replies of several nodes or moments, so they cannot be attributed.
    is_ambiguous: bool,
}

impl ServerInfo {
    pub(super) fn read(lines: &[Line]) -> ServerInfo {
        let texts: Vec<&str> = lines.iter().map(|line| line.text.trim()).collect();
        let mut fields = health_settings(&texts);
        let mut is_ambiguous = false;
        for (name, value) in texts.iter().filter_map(|text| name_and_value(text)) {
            is_ambiguous |= SINGLE_FIELDS.contains(&name) && fields.contains_key(name);
            fields.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        }
        let field = |name: &str| fields.get(name).map(String::as_str);
        let number = |name: &str| field(name).and_then(|value| value.parse::<i64>().ok());
        let has_all_keys = texts.contains(&"# Keyspace") && field("loading") != Some("1");
        ServerInfo {
            version: version(field("valkey_version"), field("redis_version")),
            keys: has_all_keys
                .then(|| texts.iter().filter_map(|text| keys_of_database(text)).fold(0, u64::saturating_add)),
            now_ms: number("server_time_usec").map(|micros| micros / 1_000),
            is_master: field("role").map(|role| role == "master"),
            is_link_up: field("master_link_status").map(|status| status == "up"),
            link_down_s: number("master_link_down_since_seconds"),
            offset: field("slave_repl_offset").and_then(|offset| offset.parse().ok()),
            is_state_ok: field("cluster_state").map(|state| state == "ok"),
            known_nodes: field("cluster_known_nodes").and_then(|count| count.parse().ok()),
            current_epoch: Epoch(field("cluster_current_epoch").and_then(|it| it.parse().ok()).unwrap_or(0)),
            settings: settings(&texts),
            users: texts.iter().filter_map(|text| user(text)).gather(),
            is_ambiguous,
            fields: Arc::new(fields),
        }
    }

    /// The replies of several nodes, one after the other: the next one begins where a field comes again.
    pub(super) fn read_several(lines: &[Line]) -> Vec<ServerInfo> {
        let mut infos = Vec::new();
        let mut start = 0;
        let mut seen = BTreeSet::new();
        for (index, line) in lines.iter().enumerate() {
            let Some((name, _)) = name_and_value(line.text.trim()) else { continue };
            if !seen.insert(name) {
                infos.push(ServerInfo::read(&lines[start..index]));
                (start, seen) = (index, [name].into_iter().gather());
            }
        }
        infos.extend((!seen.is_empty()).then(|| ServerInfo::read(&lines[start..])));
        infos
    }

    /// Whether these replies can be from the node with this line.
    pub(super) fn fits(&self, me: &SavedNode) -> bool {
        !self.is_ambiguous
            && self.is_master.is_none_or(|is_master| is_master == me.flags.any(NodeFlags::MASTER))
    }

    /// The value of a setting.
    pub(crate) fn setting(&self, name: &str) -> Option<&str> {
        let simulated = self.settings.iter().find(|(known, _)| known == name);
        simulated.map(|(_, value)| value.as_str()).or_else(|| self.field(name))
    }

    /// A field of INFO or CLUSTER INFO.
    pub(crate) fn field(&self, name: &str) -> Option<&str> {
        self.fields.get(name).map(String::as_str)
    }

    /// A field or setting that is a number, or has the form `count=7`.
    pub(crate) fn number(&self, name: &str) -> Option<u64> {
        let value = self.setting(name)?;
        value.strip_prefix("count=").unwrap_or(value).parse().ok()
    }

    /// The time at which its process started, in Unix ms. It may be up to a second too late.
    pub(crate) fn started_ms(&self) -> Option<i64> {
        let uptime_ms = i64::try_from(self.number("uptime_in_seconds")?).ok()?.checked_mul(1_000)?;
        self.now_ms?.checked_sub(uptime_ms)
    }

    /// The number of times that the node has run a command without an error, by INFO commandstats.
    pub(crate) fn successful_calls(&self, command: &str) -> u64 {
        let line = self.field(&format!("cmdstat_{command}")).unwrap_or_default();
        let count =
            |name: &str| line.split(',').find_map(|pair| pair.strip_prefix(name)?.parse::<u64>().ok());
        count("calls=").unwrap_or(0).saturating_sub(count("failed_calls=").unwrap_or(0))
    }

    /// The longest ranges in which none of the node's own slots has a key. They may include slots of other masters.
    pub(crate) fn empty_runs(&self) -> impl Iterator<Item = SlotSet> {
        self.field("rcsim_empty_slots")
            .unwrap_or_default()
            .split(',')
            .take(MOST_EMPTY_RUNS)
            .filter_map(slot_range)
    }

    /// The release, such as `7.0.15`.
    pub(crate) fn release(&self) -> Option<&str> {
        self.field("valkey_version").or(self.field("redis_version"))
    }

    /// The lines of `INFO keyspace`: the number of each database that has keys, and its counts.
    pub(crate) fn databases(&self) -> impl Iterator<Item = (u32, &str)> {
        let fields = self.fields.range("db0".to_owned().."db:".to_owned());
        fields.filter_map(|(name, counts)| Some((name[2..].parse().ok()?, counts.as_str())))
    }

    /// The number of keys in slots that the node's shard neither owns nor imports, and the number in each such slot as far
    /// as the server shows it (DV-120). `None` during an atomic slot migration, whose keys would be among them.
    pub(crate) fn foreign_keys(&self) -> Option<(u64, BTreeMap<Slot, u64>)> {
        let all = self.number("rcsim_foreign_keys")?;
        if self.is_migrating_atomically() {
            return None;
        }
        let mut slots: BTreeMap<Slot, u64> = BTreeMap::new();
        for pair in self.field("rcsim_foreign_slots").unwrap_or_default().split_terminator(',') {
            let (slot, keys) = pair.split_once('=')?;
            let sum = slots.entry(Slot::new(slot.parse().ok()?)?).or_default();
            *sum = sum.saturating_add(keys.parse::<u32>().ok()?.into());
        }
        Some((all, slots))
    }

    /// Whether an atomic slot migration is bringing keys to the node, or deleting those that have left it.
    pub(crate) fn is_migrating_atomically(&self) -> bool {
        let signs = [
            "cluster_slot_migration_active_tasks",
            "cluster_slot_migration_active_trim_running",
            "mem_cluster_slot_import",
        ];
        signs.iter().any(|name| self.number(name) > Some(0))
    }
}

/// The parts of a line such as `role:master`.
fn name_and_value(text: &str) -> Option<(&str, &str)> {
    let is_name = |name: &str| {
        // These counters are named after messages and subcommands, such as `auth-req` and `cluster|failover`.
        name.starts_with("cluster_stats_")
            || name.starts_with("cmdstat_")
            || name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    text.split_once(':').filter(|(name, value)| is_name(name) && !value.starts_with(' '))
}

/// An item of a list, without the number and the quotes that it has at a terminal.
fn item(text: &str) -> &str {
    let numbered = text.split_once(") \"").filter(|(number, _)| number.parse::<u32>().is_ok());
    numbered.map_or(text, |(_, quoted)| quoted.trim_end_matches('"'))
}

fn health_settings(texts: &[&str]) -> BTreeMap<String, String> {
    let pairs = texts.windows(2).filter(|pair| HEALTH_SETTINGS.contains(&item(pair[0])));
    pairs.map(|pair| (item(pair[0]).to_owned(), item(pair[1]).to_owned())).gather()
}

/// The name and the rules in a line of ACL LIST. A pasted line may still have the hashes of passwords.
fn user(text: &str) -> Option<(String, String)> {
    let (name, rules) = item(text).strip_prefix("user ")?.split_once(' ')?;
    let rules: Vec<&str> = rules.split(' ').filter(|rule| !rule.starts_with(['#', '>'])).collect();
    matches!(rules[..], ["on" | "off", ..]).then(|| (name.to_owned(), rules.join(" ")))
}

/// The number of keys in a line such as `db0:keys=1005,expires=0`.
fn keys_of_database(text: &str) -> Option<u64> {
    let (database, rest) = text.strip_prefix("db")?.split_once(":keys=")?;
    database.parse::<u32>().ok()?;
    rest.split(',').next()?.parse().ok()
}

/// CONFIG GET prints a name and its value on two lines, with list numbers and quotes at a terminal.
fn settings(texts: &[&str]) -> Vec<(String, String)> {
    let last_word = |text: &str| text.rsplit(' ').next().unwrap_or_default().trim_matches('"').to_owned();
    let is_valid = |(name, value): &(String, String)| {
        SETTINGS.contains(&name.as_str()) && rcsim_protocol::Settings::default().set(name, value).is_ok()
    };
    let mut found: Vec<(String, String)> =
        texts.windows(2).map(|pair| (last_word(pair[0]), last_word(pair[1]))).filter(is_valid).collect();
    found.shared_sort();
    found.dedup_by(|one, other| one.0 == other.0);
    found
}

/// The simulated version for `valkey_version` or, without it, for `redis_version`.
fn version(valkey: Option<&str>, redis: Option<&str>) -> Option<Version> {
    let of_valkey = valkey.map(|release| Version::of_numbers(ServerFamily::Valkey, release));
    of_valkey.or(redis.map(|release| Version::of_numbers(ServerFamily::Redis, release)))
}
