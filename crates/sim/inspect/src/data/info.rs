//! Fields of INFO, read from inside the process.

use std::str::FromStr;

use rcsim_process_api::{BinaryProcess, Query};
use rcsim_protocol::{Offset, ReplicationId};

/// The answer to one [`Query::Info`].
pub(super) struct Info(String);

impl Info {
    pub(super) fn query(process: &dyn BinaryProcess, section: &str, fields: &[&str]) -> Option<Info> {
        String::from_utf8(process.query(Query::Info { section, fields })?).ok().map(Info)
    }

    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
    }

    pub(super) fn number<N: FromStr>(&self, name: &str) -> Option<N> {
        self.text(name)?.parse().ok()
    }
}

/// Queries a single numeric field.
pub(super) fn query_number(process: &dyn BinaryProcess, section: &str, name: &str) -> Option<u64> {
    Info::query(process, section, &[name])?.number(name)
}

/// The section `replication`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ReplicationInfo {
    pub(super) id: ReplicationId,
    /// The offset that a master has produced, or that a replica has applied.
    pub(super) offset: Offset,
    /// The offset in the node's bus packets (WR-2).
    pub(super) announced_offset: Offset,
    pub(super) has_backlog: bool,
    /// The host and port of the master; `None` on a master.
    pub(super) master: Option<(String, u16)>,
    pub(super) is_link_up: bool,
    pub(super) is_syncing: bool,
    /// The replicas that count for `min-replicas-to-write`; `None` while that check is off (RP-23).
    pub(super) good_replicas: Option<i64>,
}

impl ReplicationInfo {
    pub(super) fn query(process: &dyn BinaryProcess) -> Option<ReplicationInfo> {
        let fields = [
            "master_replid",
            "master_repl_offset",
            "slave_repl_offset",
            "repl_backlog_active",
            "master_host",
            "master_port",
            "master_link_status",
            "master_sync_in_progress",
            "min_slaves_good_slaves",
        ];
        let info = Info::query(process, "replication", &fields)?;
        let offset = Offset(info.number("master_repl_offset")?);
        Some(ReplicationInfo {
            id: ReplicationId::parse(info.text("master_replid")?)?,
            offset,
            announced_offset: match info.number("slave_repl_offset").map(Offset) {
                None => offset,
                // INFO prints 1 for a replica that has no offset at all, and the bus packets have 0.
                Some(Offset(1)) if offset != Offset(1) => Offset::ZERO,
                Some(applied) => applied.max(Offset::ZERO),
            },
            has_backlog: info.text("repl_backlog_active") == Some("1"),
            master: info.text("master_host").map(str::to_owned).zip(info.number("master_port")),
            is_link_up: info.text("master_link_status") == Some("up"),
            is_syncing: info.text("master_sync_in_progress") == Some("1"),
            good_replicas: info.number("min_slaves_good_slaves"),
        })
    }
}

/// The section `keyspace`, for the first 16 databases.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct KeyTotals {
    pub(super) keys: u64,
    pub(super) keys_with_ttl: u64,
    pub(super) keys_with_field_ttl: u64,
}

impl KeyTotals {
    pub(super) fn query(process: &dyn BinaryProcess) -> Option<KeyTotals> {
        let names = [
            "db0", "db1", "db2", "db3", "db4", "db5", "db6", "db7", "db8", "db9", "db10", "db11", "db12",
            "db13", "db14", "db15",
        ];
        let info = Info::query(process, "keyspace", &names)?;
        let mut totals = KeyTotals::default();
        // An empty database has no line.
        for line in names.into_iter().filter_map(|name| info.text(name)) {
            let count =
                |name: &str| line.split(',').find_map(|part| part.strip_prefix(name)?.parse::<u64>().ok());
            totals.keys += count("keys=")?;
            totals.keys_with_ttl += count("expires=")?;
            totals.keys_with_field_ttl +=
                count("subexpiry=").or(count("keys_with_volatile_items=")).unwrap_or(0);
        }
        Some(totals)
    }
}

/// The number of changes to keys since the last save, with the number of saves. Each effective write changes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteCount {
    changes: u64,
    saves: u64,
    /// A background save counts when it begins, and lowers `changes` when it ends.
    is_saving: bool,
}

impl WriteCount {
    pub(crate) fn query(process: &dyn BinaryProcess) -> Option<WriteCount> {
        let fields = ["rdb_changes_since_last_save", "rdb_saves", "rdb_bgsave_in_progress"];
        let info = Info::query(process, "persistence", &fields)?;
        let [changes, saves, saving] = fields.map(|field| info.number(field));
        Some(WriteCount { changes: changes?, saves: saves?, is_saving: saving? > 0 })
    }
}

/// The keys and hash fields that the server has removed by itself; [`WriteCount`] does not include them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct RemovalCounts {
    pub(super) evicted_keys: u64,
    pub(super) expired_keys: u64,
    pub(super) expired_fields: u64,
}

impl RemovalCounts {
    pub(super) fn query(process: &dyn BinaryProcess) -> Option<RemovalCounts> {
        let fields = ["evicted_keys", "expired_keys", "expired_subkeys", "expired_fields"];
        let info = Info::query(process, "stats", &fields)?;
        Some(RemovalCounts {
            evicted_keys: info.number("evicted_keys")?,
            expired_keys: info.number("expired_keys")?,
            expired_fields: info.number("expired_subkeys").or(info.number("expired_fields")).unwrap_or(0),
        })
    }
}
