//! The rows `lost` and `evicted`.

use std::cmp::Reverse;

use litemap::LiteMap;
use rcsim_observe::impact::{DataLoss, KeyCount};
use rcsim_observe::{Place, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{agreeing, counted_with_commas, with_commas};

use super::AnswerRow;
use crate::ending::slots_or_all;
use crate::narration::named;
use crate::paint::Style;
use crate::time::{second_digits, stamp};
use crate::verdict;

/// The causes of lost writes, and the losses of data, that are named; the others are counted.
const CAUSES_NAMED: usize = 2;

/// `10,000,000 keys (10GB)`, or `3 keys` if they were not weighed.
pub fn keys_in_words(KeyCount { keys, bytes, .. }: KeyCount) -> String {
    let size = if bytes > 0 { format!(" ({})", size_in_words(bytes)) } else { String::new() };
    counted_with_commas(keys, "key") + &size
}

/// With at most one decimal, in the units of a scenario: `579.5MB`.
pub(crate) fn size_in_words(bytes: u64) -> String {
    let power = (bytes.max(1).ilog10() / 3).min(4);
    let unit = 1000_u128.pow(power);
    let name = ["B", "kB", "MB", "GB", "TB"][power as usize];
    match (u128::from(bytes) * 10 + unit / 2) / unit {
        tenths if tenths % 10 == 0 => format!("{}{name}", tenths / 10),
        tenths => format!("{}.{}{name}", tenths / 10, tenths % 10),
    }
}

/// The clause for a verdict; `None` if the data set has lost no key.
pub fn lost_data_clause(count: KeyCount) -> Option<String> {
    let was = if count.keys == 1 { "was" } else { "were" };
    (count.keys > 0).then(|| format!("{} of the data set {was} lost", keys_in_words(count)))
}

pub(super) fn lost(run: &Summary) -> AnswerRow {
    let impact = &run.impact;
    let mut row = lost_writes(run);
    let has_no_count =
        run.losses.is_empty() && (run.names.clients.is_empty() || impact.why_losses_are_unknown.is_some());
    if impact.has_data_set && has_no_count {
        row.lines[0].insert_str(0, "writes were ");
    }
    if !impact.data_losses.is_empty() {
        let total = format!("{} of the data set", keys_in_words(impact.lost_data()));
        let writes = if row.style == Style::Good { Vec::new() } else { row.lines };
        row = AnswerRow::new("lost", Style::Down, total).with(data_losses(run)).with(writes);
    } else if impact.has_data_set && has_no_count {
        let evicted = if impact.evictions.is_some() { ", apart from evicted ones" } else { "" };
        row.lines[0].insert_str(0, &format!("no key of the data set{evicted}; "));
    }
    if !run.late_writes.is_empty() {
        let writes = counted_with_commas(run.late_writes.len() as u64, "write");
        row.style = if row.style == Style::Good { Style::Doubt } else { row.style };
        row.lines.push(format!(
            "not counted: {writes} overwritten by an older one that arrived late (late-write)"
        ));
    }
    if impact.has_background_writes && !impact.has_client_writes {
        row.style = if row.style == Style::Good { Style::Doubt } else { row.style };
        row.lines.push("lost background writes are not counted, so add a client that writes".to_owned());
    } else if impact.has_background_writes && !run.losses.is_empty() {
        row.lines.push("lost background writes are not counted".to_owned());
    }
    row
}

/// The largest losses of the data set.
fn data_losses(run: &Summary) -> Vec<String> {
    let mut losses: Vec<&DataLoss> = run.impact.data_losses.iter().collect();
    losses.shared_sort_by_key(|loss| Reverse(loss.count.keys));
    let line = |loss: &&DataLoss| {
        let master = run.names.place(loss.master);
        let at = stamp(loss.at_ns, second_digits(run));
        let fate = match loss.is_unserved {
            true => format!("last seen on {master}, and no node or disk has a usable copy"),
            false if loss.undone_from.is_some() => {
                format!("back at an older value on the master {master} at {at}")
            }
            false => format!("missing on the master {master} at {at}"),
        };
        format!("{} in {}: {fate}", with_commas(loss.count.keys), slots_or_all(&loss.slots))
    };
    let others: u64 = losses.iter().skip(CAUSES_NAMED).map(|loss| loss.count.keys).sum();
    let others = (others > 0).then(|| format!("{} at other times or masters", with_commas(others)));
    losses.iter().take(CAUSES_NAMED).map(line).chain(others).collect()
}

fn lost_client_keys(run: &Summary) -> Option<String> {
    let count = run.impact.lost_client_keys.filter(|count| *count > 0)?;
    let is = agreeing(count as usize, "is", "are");
    Some(format!("{} of these writes {is} missing at the end", counted_with_commas(count, "key")))
}

fn lost_writes(run: &Summary) -> AnswerRow {
    let row = |style, line: String| AnswerRow::new("lost", style, line);
    let writes = counted_with_commas(run.losses.len() as u64, "acknowledged write");
    match (run.losses.len(), &run.impact.why_losses_are_unknown) {
        (0, _) if run.names.clients.is_empty() => {
            row(Style::Doubt, "not measured, because the scenario has no clients".to_owned())
        }
        (0, Some(why)) if !run.applications.is_empty() => {
            row(Style::Doubt, format!("not judged, because {why}"))
        }
        (0, Some(why)) => row(Style::Doubt, format!("not measured, because {why}")),
        (0, None) if run.clients.unreachable_acknowledged > 0 => {
            let count = with_commas(run.clients.unreachable_acknowledged);
            row(Style::Down, format!("no acknowledged write so far, but {count} cannot be read"))
        }
        (0, None) if run.impact.evictions.is_some() => {
            row(Style::Doubt, "no acknowledged write, apart from those to evicted keys".to_owned())
        }
        (0, None) => row(Style::Good, "no acknowledged write".to_owned()),
        (_, unknown) => {
            let at_least = if unknown.is_some() { "at least " } else { "" };
            row(Style::Down, format!("{at_least}{writes}{}", verdict::durability_note(run)))
                .with(loss_causes(run))
                .with(lost_client_keys(run))
        }
    }
}

/// The most frequent causes of the lost writes, with the nodes that acknowledged them.
pub(super) fn loss_causes(run: &Summary) -> Vec<String> {
    let mut causes: LiteMap<_, (u64, Vec<Place>)> = LiteMap::new();
    for loss in &run.losses {
        let (count, nodes) = causes.entry(loss.cause).or_default();
        *count += 1;
        nodes.extend(loss.acknowledged_by.filter(|node| !nodes.contains(node)));
    }
    let mut causes: Vec<_> = causes.into_iter().collect();
    causes.shared_sort_by_key(|(_, (count, _))| Reverse(*count));
    let others: u64 = causes.iter().skip(CAUSES_NAMED).map(|(_, (count, _))| count).sum();
    let named_causes = causes.iter().take(CAUSES_NAMED).map(|(cause, (count, nodes))| {
        let on = if nodes.is_empty() { String::new() } else { format!(" on {}", named(nodes, &run.names)) };
        format!("{}{on}: {}", with_commas(*count), cause.sentence())
    });
    named_causes.chain((others > 0).then(|| format!("{} for other reasons", with_commas(others)))).collect()
}

pub(super) fn evicted(run: &Summary) -> Option<AnswerRow> {
    let impact = &run.impact;
    let evictions = impact.evictions.as_ref()?;
    let [first, last] = [evictions.first_ns, evictions.last_ns].map(|at_ns| stamp(at_ns, second_digits(run)));
    let line = format!(
        "{}{} on {}, {} (maxmemory {}, {})",
        if impact.evicted_keys().is_none() { "at least " } else { "" },
        keys_in_words(KeyCount::new(evictions.count, evictions.bytes)),
        named(&evictions.masters, &run.names),
        if first == last { format!("at {first}") } else { format!("from {first} to {last}") },
        evictions.limit,
        evictions.policy.word(),
    );
    Some(AnswerRow::new("evicted", Style::Down, line))
}
