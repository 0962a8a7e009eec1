//! The row about elections that competed for votes, and what a slower disk made of them.

use rcsim_observe::impact::{CompetingElections, SlowerDisk};
use rcsim_observe::{Impact, Summary};
use serde_json::{Value, json};

use super::json::millis;
use super::{AnswerRow, MILLISECONDS_DECIDE};
use crate::paint::Style;
use crate::time::{length, rounded, second_digits, stamp};

pub(super) fn row(run: &Summary) -> Option<AnswerRow> {
    let impact = &run.impact;
    let CompetingElections { shards, first_ns, last_ns, .. } = impact.competing_elections?;
    let within = rounded(last_ns - first_ns);
    let at = stamp(first_ns, second_digits(run));
    let line = format!("{shards} shards competed for votes within {within}, from {at}");
    let trial = impact.slower_disk.map(|trial| trial_in_words(trial, impact));
    Some(AnswerRow::new("elections", Style::Doubt, line).with(trial).with([MILLISECONDS_DECIDE.to_owned()]))
}

fn trial_in_words(trial: SlowerDisk, impact: &Impact) -> String {
    let option = format!("--set disk.fsync={}", length(trial.fsync_ns));
    let Some(outage) = trial.outage else {
        return format!("a slower disk was not judged; try {option}");
    };
    let down = rounded(outage.down_ns);
    if outage.is_still_down {
        return format!("with {option}, this seed is still down at the end, after {down}");
    }
    let own = rounded(impact.down_ns().unwrap_or_default());
    format!("with {option}, this seed recovers too: down for {down} instead of {own}")
}

/// The value of the key `slower_disk`; `null` if none was tried.
pub(super) fn slower_disk_json(run: &Summary) -> Value {
    run.impact.slower_disk.map_or(Value::Null, |trial| {
        json!({
            "fsync_ms": millis(trial.fsync_ns),
            "down_ms": trial.outage.map(|outage| millis(outage.down_ns)),
            "still_down": trial.outage.map(|outage| outage.is_still_down),
        })
    })
}
