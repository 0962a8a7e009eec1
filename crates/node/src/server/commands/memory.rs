//! MEMORY: how much of it a key and the whole node take.
//!
//! It is the rough figure that `maxmemory` is held against, and never fragmented.

use rcsim_protocol::{Command, Reply};

use super::info::memory::{MemoryFigures, percentage};
use crate::command_table::key_places::{KeyPlaces, one_at};
use crate::command_table::{Declaration, server};
use crate::context::Context;
use crate::data::keyspace::Keyspace;
use crate::node::Node;
use crate::text::arguments::{ReplyResult, required_integer, word};
use crate::text::wording::help;

const TIPS: &str = "nondeterministic_output request_policy:all_shards response_policy:special";
const KEY: KeyPlaces = one_at(2, "RO");

pub(crate) const SUBCOMMANDS: &[Declaration] = &[
    server("memory|doctor", 2, "", |_, _, _| {
        Ok(Reply::verbatim("The memory of a simulated node is never fragmented: there is nothing to mend.\n"))
    })
    .tips(TIPS),
    server("memory|help", 2, "loading stale", |node, _, _| Ok(help(HELP, node.version()))),
    // The text of a server without jemalloc, in the type that the usual builds answer with.
    server("memory|malloc-stats", 2, "", |_, _, _| {
        Ok(Reply::verbatim("Stats not supported for the current allocator"))
    })
    .tips(TIPS),
    server("memory|purge", 2, "", |_, _, _| Ok(Reply::ok()))
        .tips("request_policy:all_shards response_policy:all_succeeded"),
    server("memory|stats", 2, "", Node::memory_stats).tips(TIPS),
    server("memory|usage", -3, "readonly", Node::memory_usage).keys(KEY),
];

const HELP: &[&str] = &[
    "MEMORY <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "DOCTOR",
    "    Return memory problems reports.",
    "MALLOC-STATS",
    "    Return internal statistics report from the memory allocator.",
    "PURGE",
    "    Attempt to purge dirty pages for reclamation by the allocator.",
    "STATS",
    "    Return information about the memory usage of the server.",
    "USAGE <key> [SAMPLES <count>]",
    "    Return memory in bytes used by <key> and its value. Nested values are",
    "    sampled up to <count> times (default: 5, 0 means sample all).",
];

impl Node {
    /// Of a key with its value, as `maxmemory` counts it.
    fn memory_usage(&mut self, command: &Command, _: &mut Context<'_>) -> ReplyResult {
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
        let entry = self.data.keyspace().get(key).filter(|entry| !self.data.is_hidden(entry));
        Ok(entry.map_or(Reply::Null, |entry| {
            let mut alone = Keyspace::default();
            alone.insert(key, entry.clone());
            Reply::Integer((alone.memory() - Keyspace::default().memory()).cast_signed())
        }))
    }

    fn memory_stats(&mut self, _: &Command, _: &mut Context<'_>) -> ReplyResult {
        let MemoryFigures { used, peak, startup, dataset } = self.memory_figures();
        let keys = self.data.keyspace().len() as u64;
        let integer = |value: u64| Reply::Integer(value.cast_signed());
        let share = |part, whole| Reply::Double(percentage(part, whole).into());
        let one = || Reply::Double("1".into());
        let mut fields = vec![
            ("peak.allocated", integer(peak)),
            ("total.allocated", integer(used)),
            ("startup.allocated", integer(startup)),
            ("clients.slaves", integer(0)),
            ("clients.normal", integer(0)),
            ("lua.caches", integer(self.server.scripts.cached().1)),
            ("functions.caches", integer(self.data.keyspace().functions().memory())),
        ];
        if keys > 0 {
            let overhead =
                [("overhead.hashtable.main", used - startup - dataset), ("overhead.hashtable.expires", 0)];
            fields.push(("db.0", map(overhead.map(|(name, value)| (name, integer(value))).into())));
        }
        fields.extend([
            ("overhead.total", integer(used - dataset)),
            ("keys.count", integer(keys)),
            ("keys.bytes-per-key", integer((used - startup).checked_div(keys).unwrap_or(0))),
            ("dataset.bytes", integer(dataset)),
            ("dataset.percentage", share(dataset, used - startup)),
            ("peak.percentage", share(used, peak)),
            ("allocator.allocated", integer(used)),
            ("allocator.active", integer(used)),
            ("allocator.resident", integer(used)),
            ("allocator-fragmentation.ratio", one()),
            ("allocator-fragmentation.bytes", integer(0)),
            ("allocator-rss.ratio", one()),
            ("allocator-rss.bytes", integer(0)),
            ("rss-overhead.ratio", one()),
            ("rss-overhead.bytes", integer(0)),
            ("fragmentation", one()),
            ("fragmentation.bytes", integer(0)),
        ]);
        Ok(map(fields))
    }
}

fn map(fields: Vec<(&'static str, Reply)>) -> Reply {
    Reply::Map(fields.into_iter().map(|(name, value)| (Reply::bulk(name), value)).collect())
}
