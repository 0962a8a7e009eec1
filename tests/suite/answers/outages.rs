//! Confirms the time down and the time without writes: no request succeeds in a claimed outage, none fails outside of
//! one, and the master's errors are those of the claimed cause.

use std::ops::{Range, RangeInclusive};

use rcsim_observe::{ActionKind, Operation};
use rcsim_protocol::key_slot;
use serde_json::Value;

use super::generator::moved_key;
use super::history::{ms, refusal, requests};
use super::{Report, ensure, list, text};

/// A request this close to the edge of an outage may be on either side: a binary is asked once in a cron period.
const EDGE_MS: f64 = 110.0;
/// After an outage the client needs this long for a new slot map, since it may first ask nodes that do not answer.
const NEW_MAP_MS: f64 = 3_000.0;
/// The client waits this long between two requests for the slot map.
const MAP_PAUSE_MS: f64 = 500.0;

/// The causes with which a master still answers, each with its error.
const ERRORS: [(&str, &str); 6] = [
    ("cluster-down", "CLUSTERDOWN"),
    ("loading", "LOADING"),
    ("busy-script", "BUSY"),
    ("no-replicas", "NOREPLICAS"),
    ("disk-error", "MISCONF"),
    ("out-of-memory", "OOM"),
];

/// Some slots were not served for one cause.
#[derive(Debug)]
struct Claim<'a> {
    slots: Vec<RangeInclusive<u16>>,
    ms: Range<f64>,
    master: &'a str,
    cause: &'a str,
}

pub(super) fn causes(report: &Report) -> impl Iterator<Item = &str> {
    claims(report, "write_outages").into_iter().map(|claim| claim.cause)
}

pub(super) fn check(report: &Report) -> Result<(), String> {
    let of_reads = claims(report, "outages");
    let of_writes = claims(report, "write_outages");
    // Two masters share a half-moved slot, which the report names as open instead.
    let half_moved = report.plan.to_string().contains("SETSLOT").then(moved_key);
    for request in requests(&report.run).filter(|it| Some(&*it.key) != half_moved.as_deref()) {
        let claims = if request.kind.is_write() { &of_writes } else { &of_reads };
        check_request(request, claims, &of_writes, report).map_err(|why| format!("{why}: {request:?}"))?;
    }
    let has_write_row = !report.row("no writes").is_empty();
    check_total(&of_reads, &report.answer["down_ms"], &report.row("down"))?;
    check_total(
        &of_writes,
        &report.answer["no_writes_ms"],
        &report.row(if has_write_row { "no writes" } else { "down" }),
    )?;
    let told = report.row("down") + &report.row("no writes");
    let untold = ERRORS[3..].iter().find(|(cause, error)| {
        of_writes.iter().any(|claim| claim.cause == *cause && !claim.ms.is_empty()) != told.contains(error)
    });
    ensure(untold.is_none(), || format!("the text and the JSON disagree about {untold:?}"))
}

fn check_request(
    request: &Operation,
    claims: &[Claim<'_>],
    of_writes: &[Claim<'_>],
    report: &Report,
) -> Result<(), String> {
    let slot = key_slot(request.key.as_bytes()).number();
    let sent_ms = ms(request.invoked_ns);
    let ended_ms = ms(request.ended_ns);
    let has_slot = |claim: &&Claim<'_>| claim.slots.iter().any(|range| range.contains(&slot));
    let touches = |claim: &Claim<'_>, after_ms| {
        claim.ms.start - EDGE_MS < ended_ms && sent_ms < claim.ms.end + after_ms
    };
    let node = request.answered_by.map(|place| report.run.names.place(place));
    let around = claims
        .iter()
        .filter(has_slot)
        .find(|it| it.ms.start + EDGE_MS < sent_ms && ended_ms + EDGE_MS < it.ms.end);
    if let Some(claim) = around {
        let expected = ERRORS.iter().find(|(cause, _)| *cause == claim.cause).map(|(_, error)| *error);
        let error = refusal(request).filter(|_| node.as_deref() == Some(claim.master));
        // A master that loads its files, or has lost its slots, may see the cluster as down.
        let is_implied = error == Some("CLUSTERDOWN") && ["loading", "gave-up"].contains(&claim.cause);
        // A busy script lets the master answer, but other errors come before BUSY.
        let is_implied = is_implied || (claim.cause == "blocked" && report.plan.to_string().contains("EVAL"));
        let fits = !request.outcome.is_ok() && (error.is_none() || error == expected || is_implied);
        return ensure(fits, || format!("a request contradicts {claim:?}"));
    }
    if request.outcome.is_ok() || claims.iter().filter(has_slot).any(|claim| touches(claim, EDGE_MS)) {
        return Ok(());
    }
    let is_excused = match refusal(request) {
        Some(_) => has_asked_former_master(request, report),
        // A read also waits behind a paused write on the same connection.
        None => {
            let pauses = of_writes.iter().filter(|claim| claim.cause == "client-pause");
            claims.iter().chain(pauses).filter(has_slot).any(|claim| touches(claim, NEW_MAP_MS))
                || is_in_short_block(sent_ms, claims.iter().filter(has_slot), report)
                || follows_instant_takeover(sent_ms..ended_ms, report)
        }
    };
    ensure(is_excused, || "a request failed while its slot is said to be served".to_owned())
}

/// A block of less than a second counts as latency. Those of a plan are longer, unless the process ends first.
fn is_in_short_block<'a>(sent_ms: f64, claims: impl Iterator<Item = &'a Claim<'a>>, report: &Report) -> bool {
    let blocks = list(&report.plan["timeline"])
        .iter()
        .filter(|it| ["EVAL", "DEBUG"].contains(&text(&it["command"]["argv"][0])));
    let starts_ms = blocks.filter_map(|it| text(&it["at"]).trim_end_matches("ms").parse::<f64>().ok());
    let mut ends_ms = claims.filter(|claim| claim.cause == "process-down").map(|claim| claim.ms.start);
    ends_ms.any(|end_ms| {
        starts_ms.clone().any(|ms| end_ms - ms < 1_000.0 && (ms - EDGE_MS..end_ms).contains(&sent_ms))
    })
}

/// `lose-write` kills a master and promotes its replica in the same instant, so there is no outage. But the client
/// keeps asking the old master until it has a new slot map.
fn follows_instant_takeover(request_ms: Range<f64>, report: &Report) -> bool {
    let entries = report.run.faults.iter().filter(|entry| entry.kind == Some(ActionKind::LoseWrite));
    let takeovers = entries.flat_map(|entry| &entry.executions).filter(|it| it.obstacle.is_none());
    let mut times_ms = takeovers.map(|takeover| ms(takeover.start_ns));
    times_ms.any(|at_ms| at_ms <= request_ms.end && request_ms.start < at_ms + MAP_PAUSE_MS + EDGE_MS)
}

/// Whether the next answer to such a request for the key, other than this node's refusals, came from another node.
fn has_asked_former_master(request: &Operation, report: &Report) -> bool {
    let is_alike = |it: &&Operation| it.key == request.key && it.kind.is_write() == request.kind.is_write();
    let mut later = requests(&report.run).filter(is_alike).filter(|it| it.invoked_ns > request.invoked_ns);
    let next = later
        .find(|it| it.outcome.is_ok() || (refusal(it).is_some() && it.answered_by != request.answered_by));
    next.is_some_and(|it| {
        it.answered_by != request.answered_by && ms(it.invoked_ns - request.invoked_ns) < NEW_MAP_MS
    })
}

/// The figure in JSON and the first word of the row are the time that the claims cover.
fn check_total(claims: &[Claim<'_>], figure: &Value, row: &str) -> Result<(), String> {
    let mut total_ms = 0.0;
    let mut end_ms = 0.0_f64;
    for claim in claims {
        total_ms += (claim.ms.end - claim.ms.start.max(end_ms)).max(0.0);
        end_ms = end_ms.max(claim.ms.end);
    }
    let word = row.split([' ', ',']).next().unwrap_or_default();
    let in_unit = |(unit, factor): (&str, f64)| Some(word.strip_suffix(unit)?.parse::<f64>().ok()? * factor);
    let told_ms = [("us", 0.001), ("ms", 1.0), ("s", 1e3)].into_iter().find_map(in_unit).unwrap_or(0.0);
    let is_near = |value_ms: f64| (value_ms - total_ms).abs() <= 1.0 + total_ms / 100.0;
    ensure(figure.as_f64().is_some_and(is_near) && is_near(told_ms), || {
        format!("the outages last {total_ms} ms, not {figure} or {word}")
    })
}

/// In order of time.
fn claims<'a>(report: &'a Report, key: &str) -> Vec<Claim<'a>> {
    let mut claims = Vec::new();
    for shard in list(&report.answer[key]).iter().flat_map(|outage| list(&outage["shards"])) {
        let range = |range: &str| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            first.parse().expect("a slot")..=last.parse().expect("a slot")
        };
        let mut end_ms = shard["until_ms"].as_f64().unwrap_or(ms(report.run.sim_ns));
        for phase in list(&shard["later_causes"]).iter().rev().chain([shard]) {
            let from_ms = phase["from_ms"].as_f64().expect("a time");
            let slots = text(&shard["slots"]).split(' ').map(range).collect();
            claims.push(Claim {
                slots,
                ms: from_ms..end_ms,
                master: text(&phase["master"]),
                cause: text(&phase["cause"]),
            });
            end_ms = from_ms;
        }
    }
    claims.sort_by(|one, other| one.ms.start.total_cmp(&other.ms.start));
    claims
}
