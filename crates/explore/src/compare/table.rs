//! A comparison as text, and as JSON.

use std::collections::BTreeMap;

use rcsim_report::table::{Align, table};
use serde_json::{Map, Value, json};

use super::column::{Column, FAIL, PROMOTED, Percentiles, SERVED, STAGES, share};
use super::{Compared, Comparison};
use crate::binary_record::BinaryRecord;

const LEGEND: &str = "\
The time columns show the ms since a master failed, as median [5th..95th percentile].
Column `never`: the number of failed masters that no replica replaced, including masters that came back by themselves.
Column `needless`: the number of replicas that were promoted although no fault had happened.
Column `lost`: the number of acknowledged writes that were lost, summed over all runs.
Column `unreachable`: acknowledged writes that still exist, but that no client can read at the end.
Column `answered`: the share of client operations that succeeded.
Column `findings`: each violated invariant or expectation, with the number of runs that violated it.";

impl Comparison {
    /// The comparison as a table: a row for each combination. If there are several clients, a second table has the
    /// availability of each.
    pub fn human(&self, runs: &Compared) -> String {
        let columns = self.columns(runs);
        let mut parts = vec![self.figures(&columns)];
        let clients = self.clients();
        if clients.len() > 1 {
            parts.push(format!("Operations answered, by client:\n{}", self.availability(&clients, &columns)));
        }
        parts.extend(self.allowed_weaknesses(&columns));
        parts.extend(Some(self.describe_servers(runs).join("\n")).filter(|lines| !lines.is_empty()));
        format!("{}\n\n{LEGEND}\n", parts.join("\n\n"))
    }

    /// The names of what is varied, as the first cells of a head.
    pub(super) fn head(&self) -> Vec<String> {
        let varied = self.variants.first().map(|variant| variant.short().map(|(name, _)| name.to_owned()));
        varied.into_iter().flatten().collect()
    }

    fn figures(&self, columns: &[Column<'_>]) -> String {
        let mut head = self.head();
        let mut align = vec![Align::Left; head.len()];
        head.push("runs".to_owned());
        head.extend(STAGES.map(|stage| stage.name.to_owned()));
        head.extend(["never", "needless", "lost", "unreachable", "answered", "findings"].map(str::to_owned));
        align.resize(head.len() - 1, Align::Right);
        align.push(Align::Left);
        let row = |column: &Column<'_>| {
            let mut row: Vec<String> = column.variant.values.iter().map(|(_, value)| value.clone()).collect();
            row.push(column.runs.len().to_string());
            row.extend(STAGES.map(|stage| column.spread(stage).map_or("–".to_owned(), millis)));
            row.push(column.missed(PROMOTED).to_string());
            row.push(column.sum(|run| run.needless).to_string());
            row.push(column.sum(|run| run.lost).to_string());
            row.push(column.sum(|run| run.unreachable).to_string());
            let (answered, operations) = column.answered();
            row.push(share(answered, operations));
            row.push(with_run_counts(column.findings()));
            row
        };
        let rows: Vec<Vec<String>> = std::iter::once(head).chain(columns.iter().map(row)).collect();
        table(&rows, &align).join("\n")
    }

    /// The known weaknesses that do not count as findings. Without them, a build with a known bug and a build that fixes
    /// it would have the same rows.
    fn allowed_weaknesses(&self, columns: &[Column<'_>]) -> Option<String> {
        if columns.iter().all(|column| column.known_weaknesses().is_empty()) {
            return None;
        }
        let mut head = self.head();
        head.push("known weaknesses".to_owned());
        let align = vec![Align::Left; head.len()];
        let row = |column: &Column<'_>| {
            let found = Some(with_run_counts(column.known_weaknesses())).filter(|found| !found.is_empty());
            let values = column.variant.values.iter().map(|(_, value)| value.clone());
            values.chain([found.unwrap_or_else(|| "none".to_owned())]).collect()
        };
        let rows: Vec<Vec<String>> = std::iter::once(head).chain(columns.iter().map(row)).collect();
        Some(format!(
            "Known weaknesses of real servers, which count as findings only with `--known-weaknesses fail`:\n{}",
            table(&rows, &align).join("\n")
        ))
    }

    fn availability(&self, clients: &[&str], columns: &[Column<'_>]) -> String {
        let mut head = self.head();
        let mut align = vec![Align::Left; head.len()];
        head.extend(clients.iter().map(|client| (*client).to_owned()));
        align.resize(head.len(), Align::Right);
        let row = |column: &Column<'_>| {
            let sums = column.clients();
            let of = |client: &&str| {
                let sum = sums.iter().find(|sum| sum.client == *client);
                sum.map_or("–".to_owned(), |sum| share(sum.answered, sum.operations))
            };
            let values = column.variant.values.iter().map(|(_, value)| value.clone());
            values.chain(clients.iter().map(of)).collect()
        };
        let rows: Vec<Vec<String>> = std::iter::once(head).chain(columns.iter().map(row)).collect();
        table(&rows, &align).join("\n")
    }

    /// The comparison as one JSON object. Times are in ms.
    pub fn to_json(&self, runs: &Compared) -> Value {
        json!({
            "format": 1,
            "first_seed": self.seeds.first().to_string(),
            "seeds": self.seeds.count(),
            "variants": self.columns(runs).iter().map(column_json).collect::<Vec<_>>(),
        })
    }
}

/// Findings with the number of runs that had each: `S1 × 3, L4 × 1`.
fn with_run_counts(found: BTreeMap<&str, Vec<u64>>) -> String {
    let counted = found.into_iter().map(|(name, seeds)| format!("{name} × {}", seeds.len()));
    counted.collect::<Vec<_>>().join(", ")
}

fn column_json(column: &Column<'_>) -> Value {
    let in_ms = |micros: u64| micros as f64 / 1000.0;
    let times = |stage| {
        let spread = column.spread(stage)?;
        Some(json!({ "median": in_ms(spread.median), "p5": in_ms(spread.low), "p95": in_ms(spread.high) }))
    };
    let counts = |found: BTreeMap<&str, Vec<u64>>| {
        found.into_iter().map(|(name, seeds)| (name.to_owned(), seeds.len().into())).collect::<Map<_, _>>()
    };
    let clients = column
        .clients()
        .into_iter()
        .map(|it| json!({ "name": it.client, "answered": it.answered, "operations": it.operations }));
    let (answered, operations) = column.answered();
    let mut object = json!({
        "values": column.variant.values.iter().cloned().collect::<BTreeMap<_, _>>(),
        "runs": column.runs.len(),
        "fail_ms": times(FAIL),
        "promoted_ms": times(PROMOTED),
        "up_again_ms": times(SERVED),
        "never_replaced": column.missed(PROMOTED),
        "needless": column.sum(|run| run.needless),
        "lost": column.sum(|run| run.lost),
        "unreachable": column.sum(|run| run.unreachable),
        "answered": answered,
        "operations": operations,
        "clients": clients.collect::<Vec<_>>(),
        "findings": counts(column.findings()),
        "known_weaknesses": counts(column.known_weaknesses()),
    });
    if !column.variant.binaries.is_empty() {
        object["binaries"] = BinaryRecord::list_to_json(&column.variant.binaries);
    }
    object["unjudged"] = json!(column.unjudged());
    object
}

fn millis(spread: Percentiles) -> String {
    let rounded = |micros: u64| (micros + 500) / 1000;
    format!("{} [{}..{}]", rounded(spread.median), rounded(spread.low), rounded(spread.high))
}
