//! Slots, names and durations in sentences.

use rcsim_protocol::phrases::{agreeing, enumerated};
use rcsim_protocol::{Slot, SlotSet};
use rcsim_scenario::Span;

/// More ranges or names than this are counted, not listed.
const LISTED: usize = 6;

/// Slots as people write them: `0-5460, 7000`.
pub(crate) fn ranges(slots: &SlotSet) -> String {
    let runs = slots.runs();
    let text = |(first, last): &(Slot, Slot)| match first == last {
        true => first.number().to_string(),
        false => format!("{}-{}", first.number(), last.number()),
    };
    let shown: Vec<String> = runs.iter().take(LISTED).map(text).collect();
    match runs.len().saturating_sub(LISTED) {
        0 => shown.join(", "),
        _ => format!("{}, … ({} in all)", shown.join(", "), slots.len()),
    }
}

/// `slot 7` or `slots 0-5460`.
pub(crate) fn slots_text(slots: &SlotSet) -> String {
    format!("{} {}", agreeing(slots.len().into(), "slot", "slots"), ranges(slots))
}

/// Items in a row: `n1, n2 and n3`, or with another conjunction.
pub(crate) fn joined(items: &[String], conjunction: &str) -> String {
    if items.is_empty() { "no node".to_owned() } else { enumerated(items, conjunction) }
}

/// Names in a row; the end of a long list is counted.
pub(crate) fn listed(names: &[String]) -> String {
    match names.len() > LISTED + 1 {
        true => format!("{} and {} more", names[..LISTED].join(", "), names.len() - LISTED),
        false => joined(names, "and"),
    }
}

/// An amount of memory, in the units of redis.conf.
pub(crate) fn bytes(amount: u64) -> String {
    let (unit, name) = [(1 << 30, "GB"), (1 << 20, "MB")]
        .into_iter()
        .find(|(unit, _)| amount >= *unit)
        .unwrap_or((1 << 10, "kB"));
    format!("{}.{} {name}", amount / unit, amount % unit * 10 / unit)
}

/// A duration as people say it.
pub(crate) fn about(span: Span) -> String {
    match span.as_millis().div_ceil(1_000) {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7_200 => format!("{} minutes", seconds / 60),
        seconds @ ..172_800 => format!("{} hours", seconds / 3_600),
        seconds => format!("{} days", seconds / 86_400),
    }
}
