//! A comparison as JSON. Times are in ms.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::choice::Choice;
use super::column::{Column, Fault, Percentiles};
use super::cost::FaultCost;
use super::measure::{Measure, mean};
use super::{Compared, Comparison, FailoverTimes};
use crate::binary_record::BinaryRecord;
use crate::damage::key_count_to_json;

impl Comparison {
    /// The comparison as one object. The variants are in the order of the command line, and are referred to by their index.
    pub fn to_json(&self, runs: &Compared) -> Value {
        let columns = self.columns(runs);
        let faults = Fault::all_of(&columns);
        let choice = Choice::among(columns.clone());
        let ranking: Vec<usize> = choice.columns.iter().map(|column| column.index).collect();
        let is_known = choice.obstacle().is_none();
        let best = ranking.iter().take(choice.best).filter(|index| is_known && columns[**index].passes());
        let conclusion: Map<String, Value> =
            choice.conclusion().into_iter().map(|(label, text)| (label.to_owned(), text.into())).collect();
        json!({
            "format": 1,
            "first_seed": self.seeds.first().to_string(),
            "seeds": self.seeds.count(),
            "variants": columns.iter().map(|column| variant(column, &faults, &choice)).collect::<Vec<_>>(),
            "best": best.collect::<Vec<_>>(),
            "ranking": ranking,
            "fewest_seeds": choice.test.fewest_seeds(),
            "conclusion": conclusion,
        })
    }
}

fn variant(column: &Column<'_>, faults: &[Fault], choice: &Choice<'_>) -> Value {
    let counts = |found: BTreeMap<&str, Vec<u64>>| {
        found.into_iter().map(|(name, seeds)| (name.to_owned(), seeds.len().into())).collect::<Map<_, _>>()
    };
    let failovers = || column.runs.values().flat_map(|run| &run.failovers);
    let stage =
        |of: fn(&FailoverTimes) -> Option<u64>| times(&failovers().filter_map(of).collect::<Vec<_>>());
    let clients = column.clients();
    let problems = column
        .problems()
        .into_iter()
        .map(|it| json!({ "text": it.says, "runs": it.runs, "first_seed": it.first_seed.to_string() }));
    let mut object = json!({
        "values": column.variant.values.iter().cloned().collect::<BTreeMap<_, _>>(),
        "runs": column.runs.len(),
        "passed": column.passed(),
        "problems": problems.collect::<Vec<_>>(),
        "down_ms": times(&column.values(Measure::Down)),
        "no_writes_ms": times(&column.values(Measure::NoWrites)),
        "stays_down": column.values(Measure::StaysDown).iter().sum::<u64>(),
        "needless_failovers": column.values(Measure::Needless).iter().sum::<u64>(),
        "lost_data": column.keys(Measure::LostData).map(key_count_to_json),
        "evicted": column.keys(Measure::Evicted).map(key_count_to_json),
        "faults": faults.iter().map(|it| fault(it, &it.executions[column.index])).collect::<Vec<_>>(),
        "against_first": differences(column, choice),
        // Released keys: they mix all faults that took a master away.
        "fail_ms": stage(|it| it.fail),
        "promoted_ms": stage(|it| it.promoted),
        "up_again_ms": stage(|it| it.served),
        "never_replaced": failovers().filter(|it| it.promoted.is_none()).count(),
        "needless": column.sum(|run| run.needless),
        "lost": column.sum(|run| run.lost),
        "unreachable": column.sum(|run| run.unreachable),
        "answered": clients.iter().map(|it| it.answered).sum::<u64>(),
        "operations": clients.iter().map(|it| it.operations).sum::<u64>(),
        "clients": clients.iter().map(|it| json!({ "name": it.client, "answered": it.answered, "operations": it.operations })).collect::<Vec<_>>(),
        "findings": counts(column.findings()),
        "known_weaknesses": counts(column.known_weaknesses()),
        "unjudged": column.unjudged(),
    });
    if !column.variant.binaries.is_empty() {
        object["binaries"] = BinaryRecord::list_to_json(&column.variant.binaries);
    }
    object
}

fn fault(fault: &Fault, executions: &[FaultCost]) -> Value {
    let sum = |of: fn(&FaultCost) -> Option<u64>| executions.iter().map(of).sum::<Option<u64>>();
    let mut outcomes: BTreeMap<&str, u64> = BTreeMap::new();
    executions.iter().for_each(|it| *outcomes.entry(it.outcome.word()).or_default() += 1);
    json!({
        "id": fault.id,
        "title": fault.title,
        "executions": executions.len(),
        "overlapping": executions.iter().filter(|it| it.overlaps).count(),
        "down_ms": times(&executions.iter().filter_map(|it| it.down_us).collect::<Vec<_>>()),
        "not_served": sum(|it| it.not_served),
        "lost": sum(|it| it.lost),
        "lost_data_keys": sum(|it| it.lost_keys),
        "outcomes": outcomes,
    })
}

/// For each measure, how a variant differs from the first one of the ranking.
fn differences(column: &Column<'_>, choice: &Choice<'_>) -> Map<String, Value> {
    let first = &choice.columns[0];
    let word = |measure: Measure| match () {
        () if column.mean(measure).is_none() || first.mean(measure).is_none() => "unknown",
        () if column.values(measure) == first.values(measure) => "same",
        () if choice.test.is_worse(measure, column, first) => "worse",
        () if choice.test.is_worse(measure, first, column) => "better",
        () => "noise",
    };
    Measure::ALL.into_iter().map(|measure| (measure.word().to_owned(), word(measure).into())).collect()
}

/// The spread of times in µs; null without any.
fn times(micros: &[u64]) -> Value {
    let in_ms = |micros: u64| micros as f64 / 1000.0;
    let Some(spread) = Percentiles::of(micros.iter().copied()) else { return Value::Null };
    json!({
        "median": in_ms(spread.median),
        "p5": in_ms(spread.low),
        "p95": in_ms(spread.high),
        "mean": mean(micros).map(|mean| mean.round() / 1000.0),
        "max": micros.iter().copied().max().map(in_ms),
    })
}
