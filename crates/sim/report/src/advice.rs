//! The changes that were tried against the losses of a run, in words and as JSON. A report advises no other setting.

use rcsim_observe::Summary;
use rcsim_observe::impact::{TrialCost, TriedChange};
use rcsim_observe::summary::Millis;
use rcsim_protocol::phrases::{agreeing, counted, counted_with_commas, with_commas};
use serde_json::{Value, json};

use crate::fitted::wrap_all;
use crate::paint::{Paint, Style};
use crate::time::{millis_json, rounded};

const TITLE: &str = "to lose less (the scenario was run again with each change)";

/// Under a heading, the changes that help with their figures, and then the others; empty if none was tried.
pub fn section(run: &Summary, width: usize, paint: &dyn Paint) -> Vec<String> {
    let Some(changes) = &run.impact.advice else { return Vec::new() };
    let lines = changes.iter().flat_map(|change| in_words(change, run)).map(|line| format!("  {line}"));
    wrap_all([paint.paint(Style::Heading, TITLE)].into_iter().chain(lines), width)
}

/// The change that helps most, with its figures; `None` if none was tried.
pub fn best(run: &Summary) -> Option<String> {
    let changes = run.impact.advice.as_ref()?;
    if let Some(best) = changes.first()
        && let Some(with) = best.with
        && best.helps()
    {
        return Some(format!("{}: {}", to_do(best), gain(best, with, run)));
    }
    let were = agreeing(changes.len(), "was", "were");
    Some(format!("not known: {} {were} tried without a clear gain (-v)", counted(changes.len(), "change")))
}

fn in_words(change: &TriedChange, run: &Summary) -> Vec<String> {
    match change.with {
        None => {
            vec![format!("not judged: {}: the run ended in an outage, or before all faults", options(change))]
        }
        Some(with) if change.helps() => vec![to_do(change), format!("    {}", gain(change, with, run))],
        Some(with) => {
            let others = if change.further.is_some() { ", but other seeds gain little" } else { "" };
            vec![format!(
                "little or no help: {}: this run then {}{others}",
                options(change),
                losses(change, with)
            )]
        }
    }
}

/// The options of a change, and what the application has to do for it.
fn to_do(change: &TriedChange) -> String {
    let duty = change
        .awaited_replicas
        .map(|count| format!(", and treat a write as failed if WAIT returns less than {count}"));
    options(change) + &duty.unwrap_or_default()
}

/// What a change saves, and what it costs.
fn gain(change: &TriedChange, with: TrialCost, run: &Summary) -> String {
    let without = change.without;
    let price = match run.names.clients.is_empty() {
        true => format!(
            "{} without writes instead of {}",
            rounded(with.without_writes_ns),
            rounded(without.without_writes_ns)
        ),
        false if with.not_served == without.not_served => "as many unserved requests as before".to_owned(),
        false => format!(
            "{} not served instead of {}",
            counted_with_commas(with.not_served, "request"),
            with_commas(without.not_served)
        ),
    };
    let others = match change.confirmation() {
        Some(further) => format!("it also helps in {}", counted(further.seeds as usize, "other seed")),
        None => "no other seed confirms that, so it may be luck".to_owned(),
    };
    format!("this run then {}, and has {price}; {others}", losses(change, with))
}

fn losses(change: &TriedChange, with: TrialCost) -> String {
    let without = change.without;
    let figures =
        [("key", with.lost_keys, without.lost_keys), ("write", with.lost_writes, without.lost_writes)];
    let losses: Vec<String> = figures
        .into_iter()
        .filter(|(_, with, without)| with + without > 0)
        .map(|(noun, with, without)| {
            format!("{} instead of {}", counted_with_commas(with, noun), with_commas(without))
        })
        .collect();
    format!("loses {}", losses.join(", and "))
}

fn options(change: &TriedChange) -> String {
    set_options(&change.overrides)
}

/// Paths and their values as options of a command.
pub(crate) fn set_options(overrides: &[(String, String)]) -> String {
    let option = |(path, value): &(String, String)| {
        format!("--set {}", crate::shell::quoted(&format!("{path}={value}")))
    };
    overrides.iter().map(option).collect::<Vec<_>>().join(" ")
}

/// The value of the key `advice`; `null` if nothing was tried.
pub fn json(run: &Summary) -> Value {
    let cost = |cost: TrialCost| {
        json!({
            "lost_data_keys": cost.lost_keys,
            "lost_writes": cost.lost_writes,
            "not_served": cost.not_served,
            "no_writes_ms": millis_json(Millis::from_ns(cost.without_writes_ns)),
        })
    };
    let change = |change: &TriedChange| {
        json!({
            "set": change.overrides.iter().map(|(path, value)| format!("{path}={value}")).collect::<Value>(),
            "wait_replicas": change.awaited_replicas,
            "helps": change.helps(),
            "seeds": 1,
            "with": change.with.map(cost),
            "without": cost(change.without),
            "further": change.further.map(|it| json!({ "seeds": it.seeds, "with": cost(it.with), "without": cost(it.without) })),
        })
    };
    run.impact.advice.as_ref().map(|all| all.iter().map(change).collect::<Value>()).into()
}
