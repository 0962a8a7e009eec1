//! The row about elections that competed for votes.

use rcsim_observe::Summary;
use rcsim_observe::impact::CompetingElections;

use super::AnswerRow;
use crate::paint::Style;
use crate::time::{rounded, second_digits, stamp};

pub(super) fn row(run: &Summary) -> Option<AnswerRow> {
    let CompetingElections { shards, first_ns, last_ns, .. } = run.impact.competing_elections?;
    let within = rounded(last_ns - first_ns);
    let at = stamp(first_ns, second_digits(run));
    Some(AnswerRow::new(
        "elections",
        Style::Doubt,
        format!("{shards} shards competed for votes within {within}, from {at}"),
    ))
}
