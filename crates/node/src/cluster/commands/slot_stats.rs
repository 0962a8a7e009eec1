//! CLUSTER SLOT-STATS: how many keys each slot of my shard has.
//!
//! Rules: DV-30. The replies were compared with Valkey 8.1.1 and 9.1.2. The CPU and network metrics of
//! `cluster-slot-stats-enabled` are not modelled: replies lack them, and sorting by them is refused.

use rcsim_protocol::{Command, Reply, SLOT_COUNT, Slot};

use crate::cluster::{Cluster, DataView};
use crate::text::arguments::{
    ReplyResult, integer, not_simulated, parse_slot_argument, subcommand_syntax_error, syntax_error,
};

/// The metrics that `cluster-slot-stats-enabled` adds.
const COUNTERS: [&str; 4] = ["cpu-usec", "memory-bytes", "network-bytes-in", "network-bytes-out"];

/// The LIMIT and the sort order of SLOT-STATS ORDERBY.
#[derive(Clone, Copy, Debug, Default)]
struct ListOptions {
    limit: Option<usize>,
    ascending: Option<bool>,
}

impl Cluster {
    pub(super) fn slot_stats_command(&self, command: &Command, data: &impl DataView) -> ReplyResult {
        let is_mine =
            |slot: &Slot| self.slots.owner(*slot).is_some_and(|owner| self.shard_master() == Some(owner));
        let count = |slot: &Slot| data.count_keys_in_slot(*slot);
        let slots: Vec<Slot> = if command.is(2, "slotsrange") && command.len() == 5 {
            let (first, last) = (parse_slot_argument(command, 3)?, parse_slot_argument(command, 4)?);
            if first > last {
                let text = format!("Start slot number {first} is greater than end slot number {last}");
                return Err(Reply::err(text));
            }
            Slot::all().filter(|slot| (first..=last).contains(slot) && is_mine(slot)).collect()
        } else if command.is(2, "orderby") {
            let has_counters =
                self.settings.get("cluster-slot-stats-enabled").is_some_and(|counters| counters != "no");
            if has_counters && COUNTERS.iter().any(|counter| command.is(3, counter)) {
                return Err(not_simulated("CLUSTER SLOT-STATS ORDERBY with another metric than key-count"));
            }
            if !command.is(3, "key-count") {
                return Err(Reply::err("Unrecognized sort metric for ORDERBY."));
            }
            let options = parse_list_options(command)?;
            let mut slots: Vec<Slot> = Slot::all().filter(is_mine).collect();
            match options.ascending {
                Some(true) => slots.sort_by_key(count),
                _ => slots.sort_by_key(|slot| std::cmp::Reverse(count(slot))),
            }
            slots.truncate(options.limit.unwrap_or(usize::MAX));
            slots
        } else {
            return Err(subcommand_syntax_error(command, "CLUSTER"));
        };
        let entry = |slot: &Slot| {
            let keys = (Reply::bulk("key-count"), Reply::Integer(count(slot) as i64));
            Reply::Array(vec![Reply::Integer(slot.number().into()), Reply::Map(vec![keys])])
        };
        Ok(Reply::Array(slots.iter().map(entry).collect()))
    }
}

/// Parses `LIMIT n` and `ASC` or `DESC`, in any order.
fn parse_list_options(command: &Command) -> Result<ListOptions, Reply> {
    let (mut options, mut index) = (ListOptions::default(), 4);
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
