//! The time without writes, for a run in which masters refused them while they served reads.

use std::cmp::Reverse;

use litemap::LiteMap;
use rcsim_observe::impact::{DownCause, DownPhase, Downtime};
use rcsim_observe::{Place, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted_with_commas;

use super::AnswerRow;
use super::causes::{distinct, past_tense, slots_of};
use crate::ending::slots_or_all;
use crate::narration::named;
use crate::paint::Style;
use crate::time::{rounded, second_digits, stamp};

/// `None` if the row `down` tells it all.
pub(super) fn row(run: &Summary) -> Option<AnswerRow> {
    let impact = &run.impact;
    let (down_ns, total_ns) = impact.down_ns().zip(impact.without_writes_ns())?;
    let of_reads = by_cause(&impact.downtimes);
    let of_writes = by_cause(&impact.write_downtimes);
    let mut causes: Vec<_> =
        of_writes.iter().map(|(cause, phases)| (covered_ns(phases), cause, phases)).collect();
    causes.retain(|(ns, cause, _)| *ns > of_reads.get(cause).map_or(0, |phases| covered_ns(phases)));
    if causes.is_empty() && total_ns == down_ns {
        return None;
    }
    causes.shared_sort_by_key(|(ns, ..)| Reverse(*ns));
    let time = |at_ns| stamp(at_ns, second_digits(run));
    let when = match impact.write_downtimes.as_slice() {
        [only] if only.has_ended => format!(", from {} to {}", time(only.from_ns), time(only.until_ns)),
        [only] => format!(", since {}", time(only.from_ns)),
        all => format!(" in {}", counted_with_commas(all.len() as u64, "period")),
    };
    let so_far = if impact.is_still_without_writes() { " so far" } else { "" };
    let included = if down_ns > 0 { ", including the time down" } else { "" };
    let lines = causes.into_iter().map(|(ns, cause, phases)| {
        let own_ns = |master: Option<Place>| {
            covered_ns(&Vec::from_iter(phases.iter().filter(|it| it.master == master).cloned()))
        };
        // A master that has refused writes for a moment would distract from the one that did for long.
        let all = distinct(&mut phases.iter().map(|phase| phase.master));
        let longest_ns = all.iter().map(|it| own_ns(Some(*it))).max().unwrap_or(0);
        let masters = Vec::from_iter(all.into_iter().filter(|it| own_ns(Some(*it)) >= longest_ns / 20));
        let phases =
            Vec::from_iter(phases.iter().filter(|it| it.master.is_none_or(|it| masters.contains(&it))));
        let slots = slots_or_all(&slots_of(&mut phases.iter().map(|phase| phase.slots)));
        let who = named(&masters, &run.names);
        let did = past_tense(*cause, masters.len());
        let in_turn = if masters.iter().any(|it| 2 * own_ns(Some(*it)) < ns) {
            ", some for only a part of that time"
        } else {
            ""
        };
        format!("{}, first at {}: {who} ({slots}) {did}{in_turn}", rounded(ns), time(phases[0].ns.start))
    });
    Some(
        AnswerRow::new("no writes", Style::Down, format!("{}{so_far}{when}{included}", rounded(total_ns)))
            .with(lines),
    )
}

/// The phases of each cause, in order of time.
fn by_cause(downtimes: &[Downtime]) -> LiteMap<DownCause, Vec<DownPhase<'_>>> {
    let mut phases: Vec<DownPhase<'_>> = downtimes
        .iter()
        .flat_map(|it| it.shards.iter().flat_map(|shard| shard.phases(it.until_ns)))
        .collect();
    phases.shared_sort_by_key(|phase| phase.ns.start);
    let mut causes: LiteMap<DownCause, Vec<DownPhase<'_>>> = LiteMap::new();
    phases.into_iter().for_each(|phase| causes.entry(phase.cause).or_default().push(phase));
    causes
}

/// The time in at least one of these phases, which are in order of time.
fn covered_ns(phases: &[DownPhase<'_>]) -> u64 {
    let mut total_ns = 0;
    let mut end_ns = 0;
    for phase in phases {
        total_ns += phase.ns.end.saturating_sub(phase.ns.start.max(end_ns));
        end_ns = end_ns.max(phase.ns.end);
    }
    total_ns
}
