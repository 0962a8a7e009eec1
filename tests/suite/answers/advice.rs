//! Follows each repair that a report advises, by adding its steps to the scenario. The client rests meanwhile, as it does
//! on the fork, and then reads and writes every key.

use rcsim_runner::{Keep, Options, Servers};
use serde_json::{Value, json};

use super::generator::{KEYS, UNTIL_MS};
use super::history::{last_reads, ms, refusal, requests};
use super::totals::ROUND_MS;
use super::{Report, ensure, list, parse, text};

pub(super) fn check(report: &Report, servers: &Servers) -> Result<(), String> {
    let repairs = list(&report.answer["repairs"]);
    ensure(repairs.is_sorted_by_key(|it| it["lost_writes"].as_u64()), || {
        "the least loss is not first".to_owned()
    })?;
    // In a longer scenario a rollout that is stuck would continue, and stop the next node.
    if report.run.faults.iter().any(|it| it.id.starts_with("rollout") && it.executions.is_empty()) {
        return Ok(());
    }
    repairs.iter().try_for_each(|repair| {
        follow(repair, report, servers).map_err(|why| format!("{why} after {}", repair["text"]))
    })
}

fn follow(repair: &Value, report: &Report, servers: &Servers) -> Result<(), String> {
    let end_ns = report.run.sim_ns;
    let rest_ms = repair["took_ms"].as_f64().expect("a time");
    let mut plan = report.plan.clone();
    let timeline = plan["timeline"].as_array_mut().expect("a timeline");
    timeline.iter_mut().for_each(end_with_scenario);
    timeline.push(json!({ "at": format!("{end_ns}ns"), "pause": "app", "for": format!("{rest_ms}ms") }));
    timeline.extend(list(&repair["steps"]).iter().flat_map(|step| entries_of(step, end_ns)));
    // The first round is for a new slot map.
    let served_from_ms = ms(end_ns) + rest_ms + ROUND_MS;
    plan["until"] = json!(format!("{:.0}ms", served_from_ms + ROUND_MS));
    let options = Options { keep: Keep::Nothing, operations: true, ..Options::seeded(report.run.seed) };
    let (run, _) = rcsim_runner::run_with_servers(&parse(&plan), &options, servers, &|| true, &mut ())
        .map_err(|it| it.to_string())?;

    // New writes may fill the memory again.
    let has_limit = plan.to_string().contains("1501500");
    let mut failed = requests(&run).filter(|it| ms(it.invoked_ns) > served_from_ms && !it.outcome.is_ok());
    let failed = failed.find(|it| !(has_limit && refusal(it) == Some("OOM")));
    ensure(failed.is_none(), || format!("{failed:?} fails"))?;
    let reads = last_reads(&run);
    ensure(reads.values().filter(|it| it.sent_ns > end_ns).count() as u64 == KEYS, || {
        "a key is not read".to_owned()
    })?;
    let Some(further) = repair["lost_writes"].as_u64() else { return Ok(()) };
    let missing =
        reads.values().flat_map(|read| &read.missing).filter(|(_, write)| write.told_ns <= end_ns).count()
            as u64;
    let lost = report.run.losses.len() as u64;
    let may_evict = run.coverage.contains_key("key-evicted");
    // A repair may also bring lost writes back.
    let is_right = missing.saturating_sub(lost) == further || (may_evict && missing > lost + further);
    ensure(is_right, || format!("{missing} writes are missing, {lost} of them before the repair,"))
}

/// Gives an end to a fault that the final heal has ended.
fn end_with_scenario(entry: &mut Value) {
    if ["pause", "partition", "cut", "disk"]
        .iter()
        .any(|kind| entry.get(kind).is_some_and(|it| *kind != "disk" || it.is_object()))
        && entry.get("for").is_none()
    {
        let at_ms: u64 = text(&entry["at"]).trim_end_matches("ms").parse().expect("a time in ms");
        entry["for"] = json!(format!("{}ms", UNTIL_MS - at_ms));
    }
}

fn entries_of(step: &Value, end_ns: u64) -> Vec<Value> {
    let after_ms = (step["at_ms"].as_f64().expect("a time") - ms(end_ns)).round() as u64;
    let at = format!("{}ns", end_ns + after_ms * 1_000_000);
    let nodes = &step["nodes"];
    let cli = |line: String| json!({ "at": at, "cli": line, "as": "repair", "types": ["yes", "yes", "yes"] });
    match text(&step["action"]) {
        "takeover" => list(nodes)
            .iter()
            .map(|node| cli(format!("-h {} CLUSTER FAILOVER TAKEOVER", text(node))))
            .collect(),
        "restart" => vec![json!({ "at": at, "restart": nodes })],
        "fix" => vec![cli(format!("--cluster fix {}:6379", text(&nodes[0])))],
        other => panic!("unknown advice: {other}"),
    }
}
