//! The closing lines and the JSON about what kept nodes busy: forks, flushes, big keys, saves, loads and other blocks.

use std::cmp::Reverse;
use std::ops::Range;

use rcsim_observe::circumstances::{Block, BlockCause};
use rcsim_observe::impact::DownCause;
use rcsim_observe::summary::Millis;
use rcsim_observe::{Place, Summary};
use rcsim_protocol::SharedSort;
use serde_json::{Value, json};

use crate::answer::AnswerRow;
use crate::answer::causes::distinct;
use crate::blocks::{BlockGroup, cause_of};
use crate::narration::named;
use crate::paint::Style;
use crate::time::{millis_json, rounded, second_digits, stamp};

/// From this duration on, in ns, an operation is reported even if no request met it.
const LONG_NS: u64 = 1_000_000_000;
const CAUSES_NAMED: usize = 3;

/// The rows `blocked` and `loading`.
pub(crate) fn rows(run: &Summary) -> impl Iterator<Item = AnswerRow> {
    blocked(run).into_iter().chain(loading(run))
}

/// First what kept masters down, or else what blocked the nodes at which requests failed; then other long operations.
fn blocked(run: &Summary) -> Option<AnswerRow> {
    let downtimes = run.impact.downtimes.iter();
    let phases = downtimes.flat_map(|it| it.shards.iter().flat_map(|shard| shard.phases(it.until_ns)));
    let mut harms: Vec<(Option<Place>, Range<u64>)> =
        phases.filter(|it| it.cause == DownCause::Blocked).map(|it| (it.master, it.ns)).collect();
    if harms.is_empty() {
        harms.extend(run.client_failures.iter().map(|it| (it.node, it.first_ns..it.last_ns)));
    }
    let groups = |is_meant: &dyn Fn(Place, &Block) -> bool| {
        let mut groups = BlockGroup::all(run, is_meant, 0..=run.sim_ns);
        groups.shared_sort_by_key(|group| Reverse(group.total_ns));
        groups.into_iter()
    };
    let is_long = |block: &Block| block.longest_ns >= LONG_NS && operation_name(block.cause).is_some();
    let is_harmful = |place, block: &Block| {
        harms
            .iter()
            .any(|(node, ns)| *node == Some(place) && ns.start <= block.until_ns && block.from_ns <= ns.end)
    };
    let worst = groups(&is_harmful).next().map(|it| it.cause).filter(|it| *it != BlockCause::Unknown);
    let mut shown: Vec<BlockGroup> = groups(&|place, block| {
        is_long(block)
            || (Some(block.cause) == worst || block.cause == BlockCause::Unknown) && is_harmful(place, block)
    })
    .collect();
    shown.retain(|group| group.cause != BlockCause::Unknown);
    shown.shared_sort_by_key(|group| Some(group.cause) != worst);
    let lines: Vec<String> = shown.iter().take(CAUSES_NAMED).map(|group| group.in_words(run)).collect();
    (!lines.is_empty()).then_some(AnswerRow { label: "blocked", lines, style: Style::Down })
}

fn loading(run: &Summary) -> Option<AnswerRow> {
    let (place, longest) = long_loads(run).max_by_key(|(_, ns)| ns.end - ns.start)?;
    let so_far = if longest.end == run.sim_ns { " so far" } else { "" };
    let length = rounded(longest.end - longest.start) + so_far;
    let line = match long_loads(run).count() {
        1 => format!(
            "{} loaded data for {length}, from {}",
            run.names.place(*place),
            stamp(longest.start, second_digits(run))
        ),
        count => {
            let nodes = distinct(&mut long_loads(run).map(|(place, _)| Some(*place)));
            format!("{} loaded data, {count} times for up to {length}", named(&nodes, &run.names))
        }
    };
    Some(AnswerRow::new("loading", Style::Down, line))
}

fn long_loads(run: &Summary) -> impl Iterator<Item = &(Place, Range<u64>)> {
    run.circumstances.loads.iter().filter(|(_, ns)| ns.start + LONG_NS <= ns.end)
}

/// The name in JSON of an operation on the data.
fn operation_name(cause: BlockCause) -> Option<&'static str> {
    match cause {
        BlockCause::Fork => Some("fork"),
        BlockCause::BigKey { .. } => Some("big-key"),
        BlockCause::Flush | BlockCause::FlushCommand | BlockCause::Reset => Some("flush"),
        BlockCause::Save => Some("save"),
        BlockCause::LastSave => Some("last-save"),
        _ => None,
    }
}

/// The value of the key `long_operations`.
pub(crate) fn json(run: &Summary) -> Value {
    let blocks = run.circumstances.blocks.iter().filter(|(_, block)| block.longest_ns >= LONG_NS);
    let mut all: Vec<_> = blocks
        .filter_map(|(place, it)| {
            Some((it.from_ns, it.until_ns, *place, operation_name(cause_of(run, *place, it)?)?))
        })
        .chain(long_loads(run).map(|(place, ns)| (ns.start, ns.end, *place, "load")))
        .collect();
    all.shared_sort();
    let operation = |(from_ns, until_ns, place, name)| {
        let [from, until] = [from_ns, until_ns].map(|ns| millis_json(Millis::from_ns(ns)));
        json!({ "name": name, "node": run.names.place(place), "from_ms": from, "until_ms": until })
    };
    all.into_iter().map(operation).collect()
}
