//! MEMORY: the memory use of one key, and of the whole node.
//!
//! The figures are the estimate that is compared with `maxmemory`; there is no fragmentation.

use rcsim_protocol::{Change, Command, Reply};

use super::info::memory::{MemoryFigures, format_percent_number};
use crate::context::Clock;
use crate::data::Data;
use crate::data::keyspace::Keyspace;
use crate::server::Server;
use crate::text::arguments::{ReplyResult, required_integer, word};
use crate::text::map_reply;

pub(crate) const HELP: &[&str] = &[
    "MEMORY <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "DOCTOR",
    "    Comments on the memory use in prose.",
    "MALLOC-STATS",
    "    The allocator's own figures, where it has any.",
    "PURGE",
    "    Asks the allocator to give free pages back to the system.",
    "STATS",
    "    Memory use in bytes, broken down by purpose.",
    "USAGE <key> [SAMPLES <count>]",
    "    An estimate of the bytes that one key takes. SAMPLES limits how many elements count",
    "    towards the estimate; with 0, every element does.",
];

impl Server {
    /// MEMORY USAGE: the bytes that a key and its value count towards `maxmemory`.
    pub(crate) fn memory_usage(&self, command: &Command, data: &Data, clock: Clock) -> ReplyResult {
        match command.len() {
            3 => {}
            5 if command.is(3, "SAMPLES") => {
                if required_integer(command, 4)? < 0 {
                    return Err(Reply::err("syntax error"));
                }
            }
            _ => return Err(Reply::err("syntax error")),
        }
        let key = word(command, 2);
        let entry = data.keyspace().get(key).filter(|entry| !data.counts_as_expired(entry, clock));
        Ok(entry.map_or(Reply::Null, |entry| {
            let mut alone = Keyspace::default();
            alone.insert_string(key, b"");
            Reply::Integer(
                (alone.memory() - Keyspace::default().memory() + entry.value.bytes()).cast_signed(),
            )
        }))
    }

    pub(crate) fn memory_stats(&self, data: &Data) -> ReplyResult {
        let MemoryFigures { used, peak, startup, dataset, links } = self.measure_memory(data);
        let keys = data.keyspace().total_keys();
        let integer = |value: u64| Reply::Integer(value.cast_signed());
        let share = |part, whole| Reply::Double(format_percent_number(part, whole).into());
        let one = || Reply::Double("1".into());
        let filled = data.keyspace().databases().filter(|database| !database.is_empty());
        let databases: Vec<_> = filled.map(|it| (format!("db.{}", it.id()), it.len() as u64)).collect();
        let mut fields = vec![
            ("peak.allocated", integer(peak)),
            ("total.allocated", integer(used)),
            ("startup.allocated", integer(startup)),
            ("replication.backlog", integer(0)),
            ("clients.slaves", integer(0)),
            ("clients.normal", integer(0)),
            ("cluster.links", integer(links)),
            ("aof.buffer", integer(0)),
            ("lua.caches", integer(self.scripts.cache_usage().1)),
            ("functions.caches", integer(data.keyspace().functions().memory())),
        ];
        for (name, own_keys) in &databases {
            let main = (used - startup - dataset - links) * own_keys / keys;
            let overhead = [("overhead.hashtable.main", main), ("overhead.hashtable.expires", 0)];
            fields.push((name, map_reply(overhead.map(|(name, value)| (name, integer(value))).into())));
        }
        let later = |name| self.has(Change::MemoryStatsShowTables).then(|| (name, integer(0)));
        fields.extend(
            ["overhead.db.hashtable.lut", "overhead.db.hashtable.rehashing"].into_iter().filter_map(later),
        );
        fields.push(("overhead.total", integer(used - dataset)));
        fields.extend(later("db.dict.rehashing.count"));
        fields.extend([
            ("keys.count", integer(keys)),
            ("keys.bytes-per-key", integer((used - startup).checked_div(keys).unwrap_or(0))),
            ("dataset.bytes", integer(dataset)),
            ("dataset.percentage", share(dataset, used - startup)),
            ("peak.percentage", share(used, peak)),
            ("allocator.allocated", integer(used)),
            ("allocator.active", integer(used)),
            ("allocator.resident", integer(used)),
        ]);
        fields.extend(later("allocator.muzzy"));
        fields.extend([
            ("allocator-fragmentation.ratio", one()),
            ("allocator-fragmentation.bytes", integer(0)),
            ("allocator-rss.ratio", one()),
            ("allocator-rss.bytes", integer(0)),
            ("rss-overhead.ratio", one()),
            ("rss-overhead.bytes", integer(0)),
            ("fragmentation", one()),
            ("fragmentation.bytes", integer(0)),
        ]);
        Ok(map_reply(fields))
    }
}
