//! The JSON object of `--format json`.
//!
//! Its keys and their order are a stable format (`"format": 1`). Seed and fingerprint are strings, because many JSON
//! parsers lose precision in large integers. Times are milliseconds since the start of the run, with up to three
//! decimals. Stages that were not reached are `null`. Slots are ranges as in CLUSTER NODES (`"0-5460"`).

use rcsim_observe::outcome::Examined;
use rcsim_observe::summary::{ExpectationResult, Failover, Millis, NodeSummary, ProgramRun};
use rcsim_observe::{BinaryReport, FaultLedger, Finding, Names, Summary};
use rcsim_protocol::passwords::without_passwords;
use serde_json::{Value, json};

use crate::attributions::attributions_json;
use crate::client_failures;
use crate::ending;
use crate::history;
use crate::losses;
use crate::secrets::{Secrets, mask_json};
use crate::time::millis_json;
use crate::unjudged::outcomes_json;
use crate::verdict::{Membership, VerdictText};

/// The version of the format.
pub const FORMAT: u32 = 1;

/// The run as a JSON object. `wall_ms` is the real duration in milliseconds, rounded to three decimals here.
pub fn to_json(summary: &Summary, binaries: &BinaryReport, wall_ms: f64) -> Value {
    let each = |values: Vec<Value>| Value::Array(values);
    let mut object = json!({
        "format": FORMAT,
        "scenario": summary.scenario,
        "seed": summary.seed.to_string(),
        "version": binaries.is_empty().then_some(&summary.circumstances.versions),
        "profiles": summary.circumstances.profiles,
        "verdict": summary.verdict.name(),
        "exit": summary.verdict.exit_code(),
        "fingerprint": summary.fingerprint,
        "sim_ms": millis_json(Millis::from_ns(summary.sim_ns)),
        "events": summary.events,
        "messages": summary.messages,
        "wall_ms": millis_json(Millis((wall_ms.max(0.0) * 1000.0).round() as u64)),
        "findings": each(summary.findings.iter().map(|it| finding(it, &summary.names)).collect()),
        "faults": each(summary.faults.iter().map(fault).collect()),
        "programs": each(summary.programs.iter().map(program).collect()),
        "coverage": summary.coverage,
        "clients": {
            "ok": summary.clients.ok,
            "failed": summary.clients.failed,
            "unknown": summary.clients.unknown,
            "lost_acknowledged": summary.clients.lost_acknowledged,
            "stale_reads": summary.clients.stale_reads,
            "stalest_ms": millis_json(Millis::from_ns(summary.clients.stalest_ns)),
            "unanswered": summary.clients.unanswered,
            "failures": client_failures::json(summary),
            "unreachable_acknowledged": summary.clients.unreachable_acknowledged,
        },
        "losses": each(summary.losses.iter().map(|it| losses::json(it, summary)).collect()),
        "late_writes": each(summary.late_writes.iter().map(|it| losses::json(it, summary)).collect()),
        "history": summary.consistency.as_ref().map(|found| history::json(found, &summary.names)),
        "failovers": each(summary.failovers.iter().map(failover).collect()),
        "nodes": each(summary.nodes.iter().map(node).collect()),
        "expectations": each(summary.expectations.iter().map(expectation).collect()),
        "ending": ending(summary),
        "harms": crate::verdict::harms::to_json(summary),
        "verdict_text": VerdictText::of(summary).with_binaries(binaries).sentence(),
        "invariants": outcomes_json(summary),
        "attributions": attributions_json(summary),
        "answer": crate::answer::to_json(summary),
    });
    if !summary.applications.is_empty() {
        object["applications"] = crate::applications::json(summary);
    }
    crate::verdict::Warning::add_json(summary, &mut object);
    if !binaries.is_empty() {
        object["servers"] = crate::binaries::json(binaries, &summary.names);
    }
    mask_json(&mut object, &Secrets::of(summary));
    object
}

fn ending(summary: &Summary) -> Value {
    let mut ending = ending::json(summary);
    for (key, nodes) in Membership::of(summary).to_json(&summary.names) {
        ending[key] = nodes;
    }
    ending
}

/// A finding as a JSON object.
pub fn finding(finding: &Finding, names: &Names) -> Value {
    json!({
        "id": finding.id,
        "kind": finding.kind.name(),
        "at_ms": millis_json(Millis::from_ns(finding.at_ns)),
        "nodes": finding.places.iter().map(|place| names.place(*place)).collect::<Vec<_>>(),
        "text": match finding.known_as {
            Some(weakness) => format!("{} (known weakness {weakness} of real servers)", finding.text),
            None => finding.text.clone(),
        },
        "weakness": finding.known_as,
    })
}

fn fault(fault: &FaultLedger) -> Value {
    json!({ "id": fault.id, "kind": fault.word(), "fired": fault.fired(), "effect": fault.effect })
}

fn program(program: &ProgramRun) -> Value {
    json!({
        "id": program.id,
        "terminal": program.terminal,
        "line": without_passwords(&program.line),
        "started_ms": millis_json(Millis::from_ns(program.started_ns)),
        "ended_ms": program.ended.map_or(Value::Null, |end| millis_json(Millis::from_ns(end.at_ns))),
        "status": program.ended.map(|end| end.status),
        "output": program.shown(),
    })
}

fn failover(failover: &Failover) -> Value {
    let stage = |at: Option<Millis>| at.map_or(Value::Null, millis_json);
    json!({
        "master": failover.master,
        "cause": failover.cause.word(),
        "down_at_ms": stage(failover.down_at_ms),
        "first_pfail_ms": stage(failover.first_pfail_ms),
        "first_fail_ms": stage(failover.first_fail_ms),
        "fail_known_by_all_ms": stage(failover.fail_known_by_all_ms),
        "election_scheduled_ms": stage(failover.election_scheduled_ms),
        "election_started_ms": stage(failover.election_started_ms),
        "promoted_ms": stage(failover.promoted_ms),
        "slots_agreed_ms": stage(failover.slots_agreed_ms),
        "cluster_ok_ms": stage(failover.cluster_ok_ms),
        "winner": failover.winner,
        "epoch": failover.epoch.map(|epoch| epoch.0),
        "votes": failover.votes,
    })
}

fn node(node: &NodeSummary) -> Value {
    json!({
        "name": node.name,
        "role": node.role.word(),
        "config_epoch": node.config_epoch.0,
        "slots": node.slots.to_string(),
        "state": node.state.word(),
        "master": node.master,
        "offset": node.offset.map(|offset| offset.0),
        "lag": node.lag,
    })
}

fn expectation(expectation: &ExpectationResult) -> Value {
    json!({
        "text": expectation.text,
        "held": expectation.held(),
        "seen": expectation.seen,
        "outcome": expectation.outcome.word(),
        "examined": expectation.outcome.examined().map(examined),
    })
}

/// The evidence of an expectation or an invariant.
pub(crate) fn examined(examined: Examined) -> Value {
    json!({ "count": examined.count.get(), "of": examined.subject.word() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;

    #[test]
    fn the_object_has_exactly_the_promised_shape() {
        let text =
            serde_json::to_string_pretty(&to_json(&example::summary(), &BinaryReport::default(), 1.234_567))
                .expect("a value is JSON");
        example::check("summary.json", &text);
    }
}
