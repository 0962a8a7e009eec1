//! The changes that were tried against the harms of a run, in words and as JSON. A report advises no other setting.

use rcsim_observe::impact::{AdviceAim, TrialCost, TriedChange};
use rcsim_observe::summary::Millis;
use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::phrases::{agreeing, counted, counted_with_commas, enumerated, with_commas};
use serde_json::{Value, json};

use crate::answer::AnswerRow;
use crate::fitted::wrap_all;
use crate::paint::{Paint, Style};
use crate::time::{millis_json, rounded};

const TITLE: &str = "what helps (the scenario was run again with each change)";

/// Under a heading, the changes that help with their figures, and then the others; empty if none was tried.
pub fn section(run: &Summary, width: usize, paint: &dyn Paint) -> Vec<String> {
    let Some(changes) = &run.impact.advice else { return Vec::new() };
    let lines = changes.iter().flat_map(|change| in_words(change, run)).map(|line| format!("  {line}"));
    wrap_all([paint.paint(Style::Heading, TITLE)].into_iter().chain(lines), width)
}

/// The change that helps most with its figures, and its price; empty if none was tried.
pub fn rows(run: &Summary) -> Vec<AnswerRow> {
    let Some(changes) = &run.impact.advice else { return Vec::new() };
    let row = |label, line: String| AnswerRow::new(label, Style::Heading, line);
    let best = changes.first().filter(|it| it.helps());
    match best.and_then(|best| Some((best, best.with?))) {
        Some((best, with)) => {
            vec![
                row("what helps", format!("{}: {}", to_do(best), gain(best, with, run))),
                row("its price", best.price.clone()),
            ]
        }
        // Few changes can bear on such a failure, so that none does is not worth a row.
        None if changes.iter().all(|it| it.aim == AdviceAim::Failure) => Vec::new(),
        None => {
            let were = agreeing(changes.len(), "was", "were");
            let count = counted(changes.len(), "change");
            vec![row("what helps", format!("not known: {count} {were} tried without a clear gain"))]
        }
    }
}

fn in_words(change: &TriedChange, run: &Summary) -> Vec<String> {
    match change.with {
        None => {
            vec![format!("not judged: {}: the run ended in an outage, or before all faults", options(change))]
        }
        Some(with) if change.helps() => {
            vec![
                to_do(change),
                format!("    {}", gain(change, with, run)),
                format!("    its price: {}", change.price),
            ]
        }
        Some(with) => {
            let others = if change.further.is_some() { ", but other seeds gain little" } else { "" };
            let figures = figures(change, with, run);
            vec![format!("little or no help: {}: this run then has {figures}{others}", options(change))]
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

/// What the run does with a change, and whether other seeds agree.
fn gain(change: &TriedChange, with: TrialCost, run: &Summary) -> String {
    let verdict = match change.verdict {
        _ if run.verdict == Verdict::Passed => "then has",
        Some(Verdict::Passed) => "then passes, with",
        Some(Verdict::Vacuous | Verdict::Unknown) => {
            "does not pass yet (it is inconclusive; run it to see why), but has"
        }
        _ => "still fails, but has",
    };
    let others = match change.confirmation() {
        Some(further) => format!("it also helps in {}", counted(further.seeds as usize, "other seed")),
        None => "other seeds neither confirm nor refute that".to_owned(),
    };
    format!("this run {verdict} {}; {others}", figures(change, with, run))
}

/// The figures that the report of the changed run has: that of the aim, the losses, and one for the service.
fn figures(change: &TriedChange, with: TrialCost, run: &Summary) -> String {
    let without = change.without;
    let count = |noun: &str, with: u64, without: u64| {
        format!("{} instead of {}", counted_with_commas(with, noun), with_commas(without))
    };
    let mut losses = Vec::new();
    if with.lost_keys + without.lost_keys > 0 {
        losses.push(count("lost key", with.lost_keys, without.lost_keys));
    }
    if with.lost_writes + without.lost_writes > 0 {
        losses.push(count("lost write", with.lost_writes, without.lost_writes) + &confirmed_losses(with));
    }

    let time = |cost: TrialCost| {
        format!("{}{}", if cost.open_outages > 0 { "over " } else { "" }, rounded(cost.without_writes_ns))
    };
    let outage = format!("{} without writes instead of {}", time(with), time(without));
    let requests = count("unserved request", with.not_served, without.not_served);
    let service = if run.names.clients.is_empty() { outage.clone() } else { requests };
    let mut all = match change.aim {
        AdviceAim::Loss => [losses, vec![service]].concat(),
        AdviceAim::Requests => [vec![service], losses].concat(),
        _ => [vec![outage], losses].concat(),
    };
    if with.unconfirmed_writes > 0 {
        all.push(format!(
            "{} that WAIT did not confirm",
            counted_with_commas(with.unconfirmed_writes, "write")
        ));
    }
    enumerated(&all, "and")
}

fn confirmed_losses(cost: TrialCost) -> String {
    match cost.lost_writes - cost.unconfirmed_losses {
        _ if cost.unconfirmed_losses == 0 => String::new(),
        0 => " (WAIT had confirmed none of them)".to_owned(),
        confirmed => format!(" (WAIT had confirmed {} of them)", with_commas(confirmed)),
    }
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
            "unconfirmed_writes": cost.unconfirmed_writes,
            "unconfirmed_losses": cost.unconfirmed_losses,
            "not_served": cost.not_served,
            "no_writes_ms": millis_json(Millis::from_ns(cost.without_writes_ns)),
        })
    };
    let change = |change: &TriedChange| {
        json!({
            "set": change.overrides.iter().map(|(path, value)| format!("{path}={value}")).collect::<Value>(),
            "wait_replicas": change.awaited_replicas,
            "aim": change.aim.word(),
            "price": change.price,
            "helps": change.helps(),
            "verdict": change.verdict.map(Verdict::name),
            "seeds": 1,
            "with": change.with.map(cost),
            "without": cost(change.without),
            "further": change.further.map(|it| json!({ "seeds": it.seeds, "with": cost(it.with), "without": cost(it.without) })),
        })
    };
    run.impact.advice.as_ref().map(|all| all.iter().map(change).collect::<Value>()).into()
}
