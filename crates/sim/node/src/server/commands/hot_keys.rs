//! The subcommands of HOTKEYS, and its section in INFO.
//!
//! Rules: DV-133. The counting is in `server/hot_keys`. Texts were compared with a running Redis 8.6.2.

use std::cmp::Reverse;

use rcsim_protocol::{Command, Reply, SharedSort, Slot, SlotSet};

use crate::cluster::Cluster;
use crate::context::Clock;
use crate::server::Server;
use crate::server::hot_keys::{Cost, HotKeyOptions, HotKeys};
use crate::text::arguments::{ReplyResult, integer, parse_slot_argument, syntax_error};

pub(crate) const HELP: &[&str] = &[
    "HOTKEYS <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "START METRICS <count> [CPU] [NET] [COUNT <keys>] [DURATION <seconds>] [SAMPLE <ratio>] [SLOTS <count> <slot> ...]",
    "    Begin to add up the cost of commands for each key.",
    "    * METRICS: NET counts bytes. CPU counts virtual time, which only scripts take.",
    "    * COUNT: list this many keys for each metric (default: 10).",
    "    * DURATION: stop after this time (default: never).",
    "    * SAMPLE: look at one in <ratio> commands (default: 1).",
    "    * SLOTS: look only at these slots (default: all).",
    "STOP",
    "    End the counting, and keep the results.",
    "GET",
    "    Return the totals and the most costly keys.",
    "RESET",
    "    Discard the results after STOP.",
];

impl Server {
    pub(crate) fn hotkeys_start(
        &mut self,
        command: &Command,
        cluster: &Cluster,
        clock: Clock,
    ) -> ReplyResult {
        if self.active_hot_keys(clock).is_some() {
            return Err(Reply::err("hotkey tracking session already in progress"));
        }
        let options = parse_options(command, cluster)?;
        self.hot_keys = Some(Box::new(HotKeys::new(options, clock.cached_ms)));
        Ok(Reply::ok())
    }

    pub(crate) fn hotkeys_stop(&mut self, clock: Clock) -> Reply {
        let now_ms = clock.cached_ms;
        let Some(session) = self.active_hot_keys(clock) else { return Reply::Null };
        session.ends_ms = now_ms;
        Reply::ok()
    }

    pub(crate) fn hotkeys_reset(&mut self, clock: Clock) -> ReplyResult {
        if self.active_hot_keys(clock).is_some() {
            return Err(Reply::err("hotkey tracking session in progress, stop tracking first"));
        }
        self.hot_keys = None;
        Ok(Reply::ok())
    }

    pub(crate) fn hotkeys_get(&self, cluster: &Cluster, clock: Clock) -> Reply {
        let Some(session) = self.hot_keys.as_deref() else { return Reply::Null };
        let HotKeyOptions { tracks_cpu, tracks_net, sample_ratio, ref slots, .. } = session.options;
        let now_ms = clock.cached_ms;
        let has_slots = slots.is_some();
        let has_samples = has_slots && sample_ratio > 1;
        let number = |number: u64| Reply::Integer(number.cast_signed());
        let fields = [
            (true, "tracking-active", Reply::Integer((now_ms < session.ends_ms).into())),
            (true, "sample-ratio", number(sample_ratio.into())),
            (true, "selected-slots", format_ranges(&slots.clone().unwrap_or_else(|| shard_slots(cluster)))),
            (has_samples, "sampled-commands-selected-slots-us", number(session.of_samples.micros)),
            (has_slots, "all-commands-selected-slots-us", number(session.of_selected_slots.micros)),
            (true, "all-commands-all-slots-us", number(session.of_all_slots.micros)),
            (has_samples, "net-bytes-sampled-commands-selected-slots", number(session.of_samples.bytes)),
            (has_slots, "net-bytes-all-commands-selected-slots", number(session.of_selected_slots.bytes)),
            (true, "net-bytes-all-commands-all-slots", number(session.of_all_slots.bytes)),
            (true, "collection-start-time-unix-ms", Reply::Integer(session.started_ms)),
            (
                true,
                "collection-duration-ms",
                Reply::Integer(now_ms.min(session.ends_ms) - session.started_ms),
            ),
            (tracks_cpu, "total-cpu-time-user-ms", number(0)),
            (tracks_cpu, "total-cpu-time-sys-ms", number(0)),
            (tracks_net, "total-net-bytes", number(session.by_key.values().map(|cost| cost.bytes).sum())),
            (tracks_cpu, "by-cpu-time-us", format_top_keys(session, |cost| cost.micros)),
            (tracks_net, "by-net-bytes", format_top_keys(session, |cost| cost.bytes)),
        ];
        let shown = fields.into_iter().filter(|(is_shown, ..)| *is_shown);
        Reply::Array(vec![Reply::Map(shown.map(|(_, name, value)| (Reply::bulk(name), value)).collect())])
    }

    /// The section `Hotkeys` of INFO, which is empty without a tracking session.
    pub(super) fn format_hot_keys_section(&self, clock: Clock) -> String {
        self.hot_keys.as_ref().map_or_else(String::new, |session| {
            let is_active = u8::from(clock.cached_ms < session.ends_ms);
            format!("hotkeys-tracking-active:{is_active}\r\nhotkeys-cmd-cpu-time:0\r\n")
        })
    }
}

fn shard_slots(cluster: &Cluster) -> SlotSet {
    let master = cluster.my_master().unwrap_or(cluster.me());
    let mut slots = SlotSet::empty();
    Slot::all()
        .filter(|slot| cluster.owner_of(*slot) == Some(master))
        .for_each(|slot| _ = slots.insert(slot));
    slots
}

/// A range of one slot has only one number.
fn format_ranges(slots: &SlotSet) -> Reply {
    let range = |(first, last): (Slot, Slot)| {
        let ends = [first].into_iter().chain((last != first).then_some(last));
        Reply::Array(ends.map(|slot| Reply::Integer(slot.number().into())).collect())
    };
    Reply::Array(slots.runs().into_iter().map(range).collect())
}

/// The most costly keys, each followed by its cost. Keys with the same cost are sorted by name.
fn format_top_keys(session: &HotKeys, metric: fn(&Cost) -> u64) -> Reply {
    let mut keys: Vec<_> = session.by_key.iter().map(|(key, cost)| (key, metric(cost))).collect();
    keys.retain(|(_, cost)| *cost > 0);
    keys.shared_sort_by_key(|(_, cost)| Reverse(*cost));
    let top = keys.into_iter().take(session.options.count);
    Reply::Array(top.flat_map(|(key, cost)| [Reply::bulk(key), Reply::Integer(cost.cast_signed())]).collect())
}

fn parse_options(command: &Command, cluster: &Cluster) -> Result<HotKeyOptions, Reply> {
    let (mut options, mut index) = parse_metrics(command)?;
    while index < command.len() {
        let value = |most, error| parse_positive(command, index + 1, most, error);
        if index + 1 == command.len() {
            return Err(syntax_error());
        } else if command.is(index, "count") {
            options.count = value(64, "COUNT must be between 1 and 64")? as usize;
        } else if command.is(index, "duration") {
            options.duration_s = Some(value(1_000_000, "DURATION must be between 1 and 1000000")?);
        } else if command.is(index, "sample") {
            options.sample_ratio = value(i32::MAX.into(), "SAMPLE ratio must be positive")? as u32;
        } else if !command.is(index, "slots") {
            return Err(syntax_error());
        } else if options.slots.is_some() {
            return Err(Reply::err("SLOTS parameter already specified"));
        } else {
            let count = value(16384, "SLOTS count must be between 1 and 16384")? as usize;
            options.slots = Some(parse_slots(command, index + 2, count, cluster)?);
            index += count;
        }
        index += 2;
    }
    Ok(options)
}

/// Returns the default options with the given metrics, and the index of the next argument. Redis skips an unknown metric
/// if the other one is known.
fn parse_metrics(command: &Command) -> Result<(HotKeyOptions, usize), Reply> {
    if command.len() < 4 || !command.is(2, "metrics") {
        return Err(Reply::err("METRICS parameter is required"));
    }
    let end = 4 + parse_positive(command, 3, 2, "METRICS count must be > 0 and <= 2")? as usize;
    if end > command.len() {
        return Err(Reply::err("METRICS count does not match number of metric types provided"));
    }
    let is_named = |metric: &str| match (4..end).filter(|index| command.is(*index, metric)).count() {
        times @ 0..=1 => Ok(times == 1),
        _ => Err(Reply::err(format_args!("METRICS {} defined more than once!", metric.to_uppercase()))),
    };
    let tracks_cpu = is_named("cpu")?;
    let tracks_net = is_named("net")?;
    if !tracks_cpu && !tracks_net {
        return Err(Reply::err("METRICS no valid metrics passed. Supported: CPU|NET"));
    }
    Ok((
        HotKeyOptions { tracks_cpu, tracks_net, count: 10, duration_s: None, sample_ratio: 1, slots: None },
        end,
    ))
}

fn parse_slots(command: &Command, first: usize, count: usize, cluster: &Cluster) -> Result<SlotSet, Reply> {
    if first + count > command.len() {
        return Err(Reply::err("not enough slot numbers provided"));
    }
    let mut slots = SlotSet::empty();
    for index in first..first + count {
        let slot = parse_slot_argument(command, index)?;
        if cluster.owner_of(slot) != Some(cluster.me()) {
            return Err(Reply::err(format_args!("slot {slot} not handled by this node")));
        }
        if !slots.insert(slot) {
            return Err(Reply::err("duplicate slot number"));
        }
    }
    Ok(slots)
}

fn parse_positive(command: &Command, index: usize, most: i64, error: &str) -> Result<i64, Reply> {
    integer(command, index).filter(|number| (1..=most).contains(number)).ok_or_else(|| Reply::err(error))
}
