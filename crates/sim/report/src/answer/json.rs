//! The value of the key `answer`, for `--format json` and for pages.

use rcsim_observe::impact::{
    DataLoss, DownCause, Downtime, FailedOperation, FaultImpact, Latency, RequestInterval, ShardDowntime,
};
use rcsim_observe::summary::Millis;
use rcsim_observe::{Impact, Place, Summary};
use serde_json::{Value, json};

use super::{AnswerRow, rows};
use crate::paint::Style;
use crate::time::millis_json;

/// The figures of a run and the lines that show them. A figure that was not measured is `null`.
pub fn to_json(run: &Summary) -> Value {
    let impact = &run.impact;
    let requests = impact.requests;
    let has_clients = !run.names.clients.is_empty();
    let are_losses_known = has_clients && impact.why_losses_are_unknown.is_none();
    let lost = impact.lost_keys();
    let evicted = impact.evicted_keys();
    let operation = |it: &FailedOperation| json!({ "id": it.entry, "at_ms": millis(it.at_ns), "text": crate::failed_operations::in_words(it, run) });
    json!({
        "down_ms": super::TimeDown::of(run).ns().map(millis),
        "still_down": impact.is_still_down(),
        "outages": impact.downtimes.iter().map(|it| outage(it, run)).collect::<Value>(),
        "no_writes_ms": super::TimeDown::of(run).ns().and(impact.without_writes_ns()).map(millis),
        "write_outages": impact.write_downtimes.iter().map(|it| outage(it, run)).collect::<Value>(),
        "requests": has_clients.then(|| json!({
            "served": requests.served,
            "not_served": requests.not_served(),
            "failed": requests.failed,
            "unanswered": requests.unanswered,
            "unsent": requests.unsent,
            "slow": impact.slow_requests,
        })),
        "lost_writes": are_losses_known.then_some(run.losses.len()),
        "lost_keys": lost.map(|it| it.keys),
        "lost_bytes": lost.map(|it| it.bytes),
        "data_losses": impact.data_losses.iter().map(|it| data_loss(it, run)).collect::<Value>(),
        "faults": impact.faults.iter().map(|it| fault(it, run, are_losses_known)).collect::<Value>(),
        "evicted_keys": evicted.map(|it| it.keys),
        "evicted_bytes": evicted.map(|it| it.bytes),
        "long_operations": crate::long_operations::json(run),
        "competing_elections": impact.competing_elections.map_or(0, |it| it.shards),
        "slower_disk": super::assumptions::slower_disk_json(run),
        "assumptions": super::assumptions::json(run),
        "link_backlogs": super::link_backlogs::json(run),
        "known_differences": super::differences::json(run),
        "open_slots": impact.open_slots.iter().map(|it| it.slot.number()).collect::<Value>(),
        "failed_operations": impact.failed_operations.iter().map(operation).collect::<Value>(),
        "failing_clients": impact.failing_clients.iter().map(|it| run.names.client(it.client)).collect::<Value>(),
        "healed": impact.healed_ns.map(|at_ns| json!({
            "at_ms": millis(at_ns),
            "faults": impact.healed_faults.iter().map(|it| run.faults[*it].id.as_str()).collect::<Value>(),
        })),
        "repairs": crate::repairs::json(run),
        "causes": crate::causes::json(run, &impact.causes),
        "advice": crate::advice::json(run),
        "over_time": has_clients.then(|| over_time(impact)),
        "rows": rows_to_json(&rows(run, false)),
    })
}

/// The value of the key `rows`.
pub fn rows_to_json(rows: &[AnswerRow]) -> Value {
    let row =
        |row: &AnswerRow| json!({ "label": row.label, "lines": row.lines, "fine": row.style == Style::Good });
    rows.iter().map(row).collect()
}

fn data_loss(loss: &DataLoss, run: &Summary) -> Value {
    json!({
        "at_ms": millis(loss.at_ns),
        "master": run.names.place(loss.master),
        "slots": loss.slots.to_string(),
        "keys": loss.count.keys,
        "bytes": loss.count.bytes,
    })
}

fn outage(downtime: &Downtime, run: &Summary) -> Value {
    let node = |place: Option<Place>| place.map(|place| run.names.place(place));
    let later = |(at_ns, master, cause): &(u64, Place, DownCause)| json!({ "from_ms": millis(*at_ns), "master": node(Some(*master)), "cause": cause.word() });
    let shard = |shard: &ShardDowntime| {
        json!({
            "slots": shard.slots.to_string(),
            "master": node(shard.master),
            "cause": shard.cause.word(),
            "from_ms": millis(shard.from_ns),
            "until_ms": shard.until_ns.map(millis),
            "later_causes": shard.later_causes.iter().map(later).collect::<Value>(),
            "successor": node(shard.successor),
        })
    };
    json!({
        "from_ms": millis(downtime.from_ns),
        "until_ms": downtime.has_ended.then(|| millis(downtime.until_ns)),
        "all_slots_ms": millis(downtime.all_slots_ns),
        "shards": downtime.shards.iter().map(shard).collect::<Value>(),
    })
}

fn fault(fault: &FaultImpact, run: &Summary, are_losses_known: bool) -> Value {
    let entry = &run.faults[fault.fault];
    json!({
        "id": entry.id,
        "kind": entry.word(),
        "from_ms": millis(fault.from_ns),
        "until_ms": millis(fault.until_ns),
        "overlaps": fault.overlaps,
        "down_ms": fault.down_ns.map(millis),
        "no_writes_ms": fault.without_writes_ns.map(millis),
        "not_served": (!run.names.clients.is_empty()).then_some(fault.not_served),
        "lost_writes": are_losses_known.then_some(fault.lost_writes),
        "lost_data_keys": run.impact.lost_client_keys.map(|_| fault.lost_keys),
        "failovers": fault.failovers,
        "outcome": fault.outcome.word(),
    })
}

/// An array for each figure, with an element for each interval.
fn over_time(impact: &Impact) -> Value {
    let each =
        |figure: &dyn Fn(&RequestInterval) -> Value| impact.intervals.iter().map(figure).collect::<Value>();
    let latency = |ns: fn(Latency) -> u64| each(&|interval| interval.latency.map(ns).map(millis).into());
    json!({
        "interval_ms": millis(impact.interval_ns),
        "served": each(&|interval| interval.requests.served.into()),
        "not_served": each(&|interval| interval.requests.not_served().into()),
        "median_ms": latency(|it| it.median_ns),
        "p99_ms": latency(|it| it.p99_ns),
        "slowest_ms": latency(|it| it.slowest_ns),
    })
}

pub(super) fn millis(ns: u64) -> Value {
    millis_json(Millis::from_ns(ns))
}
