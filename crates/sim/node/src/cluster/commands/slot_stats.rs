//! CLUSTER SLOT-STATS: the keys of each slot of my shard, and the time and the bytes that its commands took.
//!
//! Rules: DV-30. The replies were compared with Valkey 8.1.1 and 9.1.2. For Redis only the keys are counted: replies lack
//! the other metrics, and sorting by them is refused.

use rcsim_protocol::{Change, Command, Reply, SLOT_COUNT, SharedSort, Slot};

use crate::cluster::{Cluster, DataView};
use crate::text::arguments::{
    ReplyResult, integer, not_simulated, parse_slot_argument, subcommand_syntax_error, syntax_error,
};

/// The metrics that `cluster-slot-stats-enabled` adds in Redis.
const COUNTERS: [&str; 4] = ["cpu-usec", "memory-bytes", "network-bytes-in", "network-bytes-out"];

/// The metrics of Valkey, in the order of the reply.
const METRICS: [&str; 4] = ["key-count", "cpu-usec", "network-bytes-in", "network-bytes-out"];

/// The time and the bytes that commands on one slot took.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SlotUsage {
    pub(crate) cpu_us: u64,
    pub(crate) bytes_in: u64,
    /// Replies, shard messages to subscribers, and writes to replicas.
    pub(crate) bytes_out: u64,
}

/// The LIMIT and the sort order of SLOT-STATS ORDERBY.
#[derive(Clone, Copy, Debug, Default)]
struct ListOptions {
    limit: Option<usize>,
    ascending: Option<bool>,
}

impl Cluster {
    /// Adds to the counters of slots.
    pub(crate) fn add_slot_usage(&mut self, usages: Vec<(Slot, SlotUsage)>) {
        for (slot, usage) in usages {
            let total = self.slot_usage.entry(slot).or_default();
            total.cpu_us += usage.cpu_us;
            total.bytes_in += usage.bytes_in;
            total.bytes_out += usage.bytes_out;
        }
    }

    pub(super) fn slot_stats_command(&self, command: &Command, data: &impl DataView) -> ReplyResult {
        let is_mine =
            |slot: &Slot| self.slots.owner(*slot).is_some_and(|owner| self.shard_master() == Some(owner));
        let has_counters = self.settings.cluster_slot_stats_enabled;
        let is_counted = has_counters && self.has(Change::SlotUsageIsCounted);
        let metrics = if is_counted { &METRICS[..] } else { &METRICS[..1] };
        let values = |slot: &Slot| {
            let usage = self.slot_usage.get(slot).copied().unwrap_or_default();
            [data.count_keys_in_slot(*slot) as u64, usage.cpu_us, usage.bytes_in, usage.bytes_out]
        };
        let slots: Vec<Slot> = if command.is(2, "slotsrange") && command.len() == 5 {
            let first = parse_slot_argument(command, 3)?;
            let last = parse_slot_argument(command, 4)?;
            if first > last {
                let text = format!("Start slot number {first} is greater than end slot number {last}");
                return Err(Reply::err(text));
            }
            Slot::all().filter(|slot| (first..=last).contains(slot) && is_mine(slot)).collect()
        } else if command.is(2, "orderby") {
            if has_counters && !is_counted && COUNTERS.iter().any(|counter| command.is(3, counter)) {
                return Err(not_simulated("CLUSTER SLOT-STATS ORDERBY with another metric than key-count"));
            }
            let metric = metrics.iter().position(|metric| command.is(3, metric));
            let metric = metric.ok_or_else(|| Reply::err("Unrecognized sort metric for ORDERBY."))?;
            let count = |slot: &Slot| values(slot)[metric];
            let options = parse_list_options(command)?;
            let mut slots: Vec<Slot> = Slot::all().filter(is_mine).collect();
            match options.ascending {
                Some(true) => slots.shared_sort_by_key(count),
                _ => slots.shared_sort_by_key(|slot| std::cmp::Reverse(count(slot))),
            }
            slots.truncate(options.limit.unwrap_or(usize::MAX));
            slots
        } else {
            return Err(subcommand_syntax_error(command, "CLUSTER"));
        };
        let entry = |slot: &Slot| {
            let named = metrics.iter().zip(values(slot));
            let fields = named.map(|(name, value)| (Reply::bulk(name), Reply::Integer(value.cast_signed())));
            Reply::Array(vec![Reply::Integer(slot.number().into()), Reply::Map(fields.collect())])
        };
        Ok(Reply::Array(slots.iter().map(entry).collect()))
    }
}

/// Parses `LIMIT n` and `ASC` or `DESC`, in any order.
fn parse_list_options(command: &Command) -> Result<ListOptions, Reply> {
    let mut options = ListOptions::default();
    let mut index = 4;
    while index < command.len() {
        let is_repeated = if command.is(index, "limit") && index + 1 < command.len() {
            index += 1;
            let limit = integer(command, index).filter(|limit| (1..=i64::from(SLOT_COUNT)).contains(limit));
            let wrong = "Limit has to lie in between 1 and 16384 (maximum number of slots).";
            let limit = limit.ok_or_else(|| Reply::err(wrong))?;
            options.limit.replace(limit as usize).is_some()
        } else if command.is(index, "asc") || command.is(index, "desc") {
            options.ascending.replace(command.is(index, "asc")).is_some()
        } else {
            return Err(syntax_error());
        };
        if is_repeated {
            return Err(Reply::err("Multiple filters of the same type are disallowed."));
        }
        index += 1;
    }
    Ok(options)
}
