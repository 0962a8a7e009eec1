//! Makes times earlier, shorter and rounder.

use rcsim_protocol::SharedSort;
use rcsim_scenario::{Action, Entry, Expectation, Scenario, Span, When};

use super::shrink_state::ShrinkState;

/// Units for rounding, the largest first.
const UNITS: [Span; 7] = [
    Span::from_secs(10),
    Span::from_secs(5),
    Span::from_secs(1),
    Span::from_millis(500),
    Span::from_millis(100),
    Span::from_millis(10),
    Span::from_millis(1),
];

/// Adjusts the end, the start, and then every other time.
pub(super) fn times(bench: &mut ShrinkState<'_>, keeps_cluster: bool) {
    bench.try_out(|scenario| scenario.timeline.shared_sort_by_key(begin));
    // In a shorter run the same outage costs a greater share of the requests, which no fix might make up for.
    let is_total =
        |it: &Expectation| matches!(it, Expectation::Availability { .. } | Expectation::Answered { .. });
    let keeps_length = keeps_cluster && bench.scenario().expect.iter().any(is_total);
    if !keeps_length {
        end(bench);
        let firsts = [1, 2, 5].map(Span::from_secs);
        _ = firsts.into_iter().any(|first| bench.try_out(|scenario| move_to(scenario, first)));
    }
    for index in 0..bench.scenario().timeline.len() {
        let count = spans(&mut bench.scenario().timeline[index].clone()).len();
        for which in 0..count {
            let now = *spans(&mut bench.scenario().timeline[index].clone())[which];
            for rounder in rounder_than(now) {
                if bench.try_out(|scenario| *spans(&mut scenario.timeline[index])[which] = rounder) {
                    break;
                }
            }
        }
    }
    if !keeps_length {
        end(bench);
    }
}

/// Ends the run soon after the last entry, or at least at a round time.
fn end(bench: &mut ShrinkState<'_>) {
    let last = bench.scenario().timeline.iter().map(begin).max().unwrap_or(Span::ZERO);
    let soon =
        [1, 2, 5, 10, 20].map(|more| Span::from_nanos(last.as_nanos() + Span::from_secs(more).as_nanos()));
    let now = bench.scenario().until;
    let earlier = soon.into_iter().map(rounded_up).chain(rounder_than(now)).filter(|until| *until < now);
    for until in earlier.collect::<Vec<_>>() {
        if bench.try_out(|scenario| scenario.until = until) {
            return;
        }
    }
}

fn rounded_up(span: Span) -> Span {
    Span::from_secs(span.as_nanos().div_ceil(Span::from_secs(1).as_nanos()))
}

/// When an entry acts first. Entries that wait for an event come after those with a time.
fn begin(entry: &Entry) -> Span {
    match &entry.when {
        When::At(at) => *at,
        When::Every { from, .. } => *from,
        When::On { after, .. }
        | When::OnEvent { after, .. }
        | When::OnRequest { after, .. }
        | When::Following { after, .. } => *after,
    }
}

/// Moves the whole timeline so that the first entry acts at this time.
fn move_to(scenario: &mut Scenario, first: Span) {
    let has_time = |entry: &&Entry| matches!(entry.when, When::At(_) | When::Every { .. });
    let beginnings = scenario.timeline.iter().filter(has_time).map(begin);
    let Some(by) = beginnings.min().and_then(|now| now.as_nanos().checked_sub(first.as_nanos())) else {
        return;
    };
    let earlier = |span: &mut Span| *span = Span::from_nanos(span.as_nanos().saturating_sub(by));
    for entry in &mut scenario.timeline {
        match &mut entry.when {
            When::At(at) => earlier(at),
            When::Every { from, to, .. } => {
                earlier(from);
                to.iter_mut().for_each(earlier);
            }
            When::On { .. } | When::OnEvent { .. } | When::OnRequest { .. } | When::Following { .. } => {}
        }
    }
    earlier(&mut scenario.until);
}

/// All times of an entry.
fn spans(entry: &mut Entry) -> Vec<&mut Span> {
    let mut spans: Vec<&mut Span> = match &mut entry.when {
        When::At(at) => vec![at],
        When::Every { every, from, to, .. } => [every, from].into_iter().chain(to).collect(),
        When::On { after, .. } | When::OnEvent { after, .. } | When::OnRequest { after, .. } => vec![after],
        When::Following { within, after, .. } => within.iter_mut().chain([after]).collect(),
    };
    match &mut entry.action {
        Action::Slow { each_loop, length, .. } => spans.extend(std::iter::once(each_loop).chain(length)),
        action => spans.extend(action.length_mut().into_iter().flatten()),
    }
    spans
}

/// Rounded values next to a time, the largest unit first; never zero.
fn rounder_than(span: Span) -> Vec<Span> {
    let nanos = span.as_nanos();
    let coarser = UNITS.iter().map(|unit| unit.as_nanos()).take_while(|unit| !nanos.is_multiple_of(*unit));
    let near = coarser.flat_map(|unit| [(nanos / unit) * unit, nanos.div_ceil(unit) * unit]);
    near.filter(|near| *near > 0).map(Span::from_nanos).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_tried_at_the_next_multiples_of_every_unit_that_it_has_a_rest_of() {
        let ms = |list: &[u64]| list.iter().map(|ms| Span::from_millis(*ms)).collect::<Vec<_>>();
        assert_eq!(rounder_than(Span::from_millis(7_000)), ms(&[10_000, 5_000, 10_000]));
        assert_eq!(
            rounder_than(Span::from_millis(1_230))[1..],
            ms(&[5_000, 1_000, 2_000, 1_000, 1_500, 1_200, 1_300])
        );
        assert_eq!(rounder_than(Span::from_secs(20)), []);
    }
}
