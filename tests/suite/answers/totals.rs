//! Confirms the rows `requests`, `lost`, `evicted`, `failed`, `healed` and `at the end`.

use std::collections::BTreeSet;

use rcsim_observe::{Operation, OperationOutcome};
use rcsim_protocol::phrases::with_commas;

use super::generator::{KEYS, MISTAKE, UNTIL_MS};
use super::history::{last_reads, ms, requests};
use super::{Report, application, ensure, list, text};

/// In this time the client both reads and writes every key, bar a chance of 1 in 20,000.
pub(super) const ROUND_MS: f64 = 3_000.0;

pub(super) fn check(report: &Report) -> Result<(), String> {
    [check_requests, check_losses, check_operator, check_open_slots, check_end]
        .iter()
        .try_for_each(|check| check(report))
}

fn check_requests(report: &Report) -> Result<(), String> {
    let due = || requests(&report.run).filter(|it| ms(it.invoked_ns) <= UNTIL_MS as f64);
    let served = due().filter(|it| it.outcome.is_ok()).count() as u64;
    let failed = due().filter(|it| matches!(it.outcome, OperationOutcome::Failed(_))).count() as u64;
    let all = due().count() as u64;
    let figures = &report.answer["requests"];
    let row = report.row("requests");
    // The application prints only its successes.
    if !report.run.applications.is_empty() {
        let served = served + application::acknowledged_keys(&report.run).len() as u64;
        return ensure(figures["served"] == served && figures["failed"].as_u64() >= Some(failed), || {
            format!("{served} were served, not {figures}")
        });
    }
    let told = match all - served {
        0 => format!("all {} served", with_commas(all)),
        missed => format!("{} of {} not served", with_commas(missed), with_commas(all)),
    };
    ensure(figures["served"] == served && figures["failed"] == failed && row.contains(&told), || {
        format!("{told}, not {figures} or {row}")
    })
}

fn check_losses(report: &Report) -> Result<(), String> {
    let run = &report.run;
    let reads = last_reads(&report.run);
    let is_final = |sent_ns| ms(run.sim_ns - sent_ns) < ROUND_MS;
    let mut emptied_keys = 0;
    let mut has_missing = false;
    for (key, read) in reads.iter().filter(|(_, read)| is_final(read.sent_ns)) {
        let losses =
            run.losses.iter().filter(|loss| &*loss.key == *key && loss.acknowledged_ns < read.sent_ns);
        let missing: BTreeSet<u64> = read.missing.iter().map(|(element, _)| *element).collect();
        // The master may have died after the read.
        let fails_later =
            requests(run).any(|it| &*it.key == *key && it.invoked_ns > read.sent_ns && !it.outcome.is_ok());
        let losses = losses
            .filter(|loss| loss.noticed_ns < read.sent_ns || !fails_later || missing.contains(&loss.value));
        let present = losses.clone().find(|loss| !missing.contains(&loss.value));
        ensure(present.is_none(), || format!("the client reads {present:?}"))?;
        emptied_keys += u64::from(missing.len() > losses.count());
        has_missing |= !missing.is_empty();
    }
    // A binary may not show which keys it evicts, and the report then says so.
    let Some(evicted) = report.answer["evicted_keys"].as_u64() else { return Ok(()) };
    ensure(emptied_keys <= evicted, || {
        format!("{emptied_keys} keys lack elements that are neither lost nor evicted")
    })?;
    let has_read_all = reads.values().filter(|read| is_final(read.sent_ns)).count() as u64 == KEYS;
    // A replica or a file that never learned of an eviction still has the key.
    let may_be_undone = !list(&report.answer["outages"]).is_empty() || !run.failovers.is_empty();
    let has_other_keys = report.plan["data"].is_object() || !run.programs.is_empty();
    ensure(evicted == 0 || has_missing || !has_read_all || may_be_undone || has_other_keys, || {
        "no evicted key is missing".to_owned()
    })?;
    let count = |label: &str, noun: &str| {
        let before_noun = |line: &str| {
            line.trim_start_matches("at least ").split_once(noun)?.0.replace(',', "").parse::<u64>().ok()
        };
        report.row(label).lines().find_map(before_noun).unwrap_or(0)
    };
    let lost = run.losses.len() as u64;
    let figure = &report.answer["lost_writes"];
    let is_unjudged = figure.is_null() && !run.applications.is_empty();
    ensure(
        (*figure == lost || is_unjudged)
            && count("lost", " acknowledged") == lost
            && count("evicted", " key") == evicted,
        || "the counts of lost writes or evicted keys disagree".to_owned(),
    )
}

/// The plan says which command must fail, and which faults have no end.
fn check_operator(report: &Report) -> Result<(), String> {
    let timeline = list(&report.plan["timeline"]);
    let has_mistake = timeline.iter().any(|entry| entry["id"] == MISTAKE);
    ensure(has_mistake == report.row("failed").contains(MISTAKE), || {
        "the failed command is not named".to_owned()
    })?;
    for program in &report.run.programs {
        let is_named = list(&report.answer["failed_operations"]).iter().any(|it| it["id"] == program.id);
        ensure(is_named == program.ended.is_some_and(|end| end.status != 0), || {
            format!("{} is misjudged", program.id)
        })?;
    }
    for kind in ["partition", "cut", "disk"] {
        let endless = timeline
            .iter()
            .filter(|entry| entry.get(kind).is_some_and(|it| !it.is_string()) && entry.get("for").is_none())
            .count();
        let healed =
            list(&report.answer["healed"]["faults"]).iter().filter(|id| text(id).starts_with(kind)).count();
        ensure(endless == healed && report.row("healed").matches(kind).count() == healed, || {
            format!("rcsim ended {endless} of {kind}, not {healed}")
        })?;
    }
    Ok(())
}

/// By CLUSTER NODES just before the end, which a plan asks for if it moves a slot.
fn check_open_slots(report: &Report) -> Result<(), String> {
    let programs = Vec::from_iter(report.run.programs.iter().filter(|it| it.terminal.starts_with("look")));
    if !programs.is_empty()
        && (!report.answer["healed"].is_null() || programs.iter().any(|it| it.ended.is_none()))
    {
        return Ok(());
    }
    let output: String = programs.iter().map(|program| program.standard_output()).collect();
    let is_open = output.lines().any(|line| line.contains("myself,master") && line.contains('['));
    let told =
        (!list(&report.answer["open_slots"]).is_empty(), report.row("at the end").contains(" is open"));
    ensure(told == (is_open, is_open), || format!("a slot is open: {is_open}; the report: {told:?}"))
}

fn check_end(report: &Report) -> Result<(), String> {
    let recent =
        |within_ms| requests(&report.run).filter(move |it| ms(report.run.sim_ns - it.ended_ns) < within_ms);
    let fails = |request: &&Operation| !request.outcome.is_ok();
    let fails_for_good = |last: &Operation| {
        recent(ROUND_MS)
            .filter(|it| it.key == last.key && it.kind.is_write() == last.kind.is_write())
            .all(|it| fails(&it))
    };
    let row = report.row("at the end");
    let is_named = !list(&report.answer["failing_clients"]).is_empty();
    let is_fine = row.starts_with("all slots are served");
    let is_failing = recent(200.0).filter(fails).any(fails_for_good);
    ensure(!is_failing || (is_named && !is_fine), || format!("the client still fails, but: {row}"))?;
    let is_said_to_fail =
        is_named || ["the cluster is", "writes are not"].iter().any(|start| row.starts_with(start));
    // No request may have met an outage that has only just begun.
    let began_ms = list(&report.answer["write_outages"]).last().and_then(|it| it["from_ms"].as_f64());
    let is_new = !is_named && began_ms.is_some_and(|began_ms| ms(report.run.sim_ns) - began_ms < 500.0);
    ensure(!is_said_to_fail || is_new || recent(ROUND_MS).any(|it| fails(&it)), || {
        format!("the client is served, but: {row}")
    })
}
