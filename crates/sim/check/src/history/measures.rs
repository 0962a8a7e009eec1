//! Counts the anomalies that clients notice in a history that is not linearizable.
//!
//! | Anomaly | What is counted |
//! |---|---|
//! | lost updates | acknowledged INCR or RPUSH that returned the same count as another one, so one of the two was lost. A SET returns no count; lost ones are found by the ledger |
//! | stale reads | see [`stale_reads`](crate::stale_reads) |
//! | backward reads | reads that return an older state than an earlier, completed read of the same client |
//! | duplicated effects | lists: elements that a read returns twice. Counters: counts that no INCR returned and that no INCR without a reply can explain; this is a minimum |

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{Consistency, Example, Measure, Object};
use rcsim_protocol::{Gather, SharedSort};

use super::keys::KeyHistory;
use super::object::{Act, ObjectCall};
use crate::operation_log::OperationLog;
use crate::stale_reads::StaleRead;

/// Counts all anomalies except stale reads.
pub(super) fn measure(keys: &[KeyHistory<'_>], consistency: &mut Consistency) {
    for key in keys {
        add(key, lost, &mut consistency.lost_updates);
        add(key, backward, &mut consistency.backward_reads);
        match key.object {
            Object::Register => {}
            Object::Counter => add(key, counted_twice, &mut consistency.duplicated_effects),
            Object::List => add(key, listed_twice, &mut consistency.duplicated_effects),
        }
    }
}

/// Adds the anomalies of one key. The example is that of the first key by name, in whatever order the keys come.
fn add(key: &KeyHistory<'_>, count: fn(&KeyHistory<'_>, &mut Measure), total: &mut Measure) {
    let later = total.first.take_if(|example| example.shown_by.key > key.name);
    count(key, total);
    total.first = total.first.take().or(later);
}

pub(super) fn stale(operations: &OperationLog, reads: &[StaleRead]) -> Measure {
    let mut measure = Measure::default();
    for read in reads {
        measure.note(|| Example {
            shown_by: operations.get(read.read).into_owned(),
            against: Some(operations.get(read.missed).into_owned()),
        });
    }
    measure
}

fn example(key: &KeyHistory<'_>, shown_by: usize, against: Option<usize>) -> Example {
    Example { shown_by: key.operation(shown_by), against: against.map(|call| key.operation(call)) }
}

fn lost(key: &KeyHistory<'_>, measure: &mut Measure) {
    let mut first = BTreeMap::new();
    for (index, call) in key.calls.iter().enumerate() {
        let Some(count) = call.act.count() else { continue };
        if let Some(before) = first.insert(count, index) {
            measure.note(|| example(key, index, Some(before)));
        }
    }
}

/// Whether a read returned an older state than an earlier read, whatever was written in between.
fn shows_less(later: &Act, earlier: &Act) -> bool {
    match (later, earlier) {
        (Act::Read(later), Act::Read(earlier)) => later < earlier,
        (Act::List(later), Act::List(earlier)) => !later.starts_with(earlier),
        _ => false,
    }
}

fn backward(key: &KeyHistory<'_>, measure: &mut Measure) {
    let mut readers: BTreeMap<u32, Vec<usize>> = BTreeMap::new();
    for (index, call) in key.calls.iter().enumerate().filter(|(_, call)| call.act.is_read()) {
        if call.told_ns.is_some() {
            readers.entry(key.sources[index].operation.client).or_default().push(index);
        }
    }
    let told_ns = |index: usize| key.calls[index].told_ns.unwrap_or(u64::MAX);
    for reads in readers.values() {
        let mut by_begin = reads.clone();
        let mut by_answer = reads.clone();
        by_begin.shared_sort_by_key(|index| key.calls[*index].invoked_ns);
        by_answer.shared_sort_by_key(|index| told_ns(*index));
        let mut before = by_answer.into_iter().peekable();
        let mut last: Option<usize> = None;
        for read in by_begin {
            while let Some(earlier) =
                before.next_if(|it| told_ns(*it) <= key.calls[read].invoked_ns && *it != read)
            {
                // Compare with the earlier read that returned the newest state.
                if last.is_none_or(|last| !shows_less(&key.calls[earlier].act, &key.calls[last].act)) {
                    last = Some(earlier);
                }
            }
            if let Some(earlier) = last.filter(|it| shows_less(&key.calls[read].act, &key.calls[*it].act)) {
                measure.note(|| example(key, read, Some(earlier)));
            }
        }
    }
}

fn listed_twice(key: &KeyHistory<'_>, measure: &mut Measure) {
    let mut known = BTreeSet::new();
    for (index, call) in key.calls.iter().enumerate() {
        let Act::List(elements) = &call.act else { continue };
        // Lists are long and duplicates are rare, so sorting first avoids building a set.
        let mut sorted = elements.to_vec();
        sorted.sort_unstable();
        for pair in sorted.windows(2).filter(|pair| pair[0] == pair[1]) {
            if known.insert(pair[0]) {
                measure.note(|| example(key, index, appender(key, pair[0])));
            }
        }
    }
}

fn appender(key: &KeyHistory<'_>, wanted: u64) -> Option<usize> {
    key.calls.iter().position(|call| matches!(call.act, Act::Append { element, .. } if element == wanted))
}

fn counted_twice(key: &KeyHistory<'_>, measure: &mut Measure) {
    if key.calls.iter().any(|call| matches!(call.act, Act::Write(_))) {
        return;
    }
    let counts: BTreeSet<u64> = key.calls.iter().filter_map(|call| call.act.count()).gather();
    let unknown = key.calls.iter().filter(|call| call.act == Act::Increment(None)).count() as u64;
    let reached = key.calls.iter().map(reached).max().unwrap_or(0);
    let explained = counts.len() as u64 + unknown;
    // Prefer the first INCR that was retried and skipped a count; otherwise the first one that skipped a count.
    let skips = |index: &usize| {
        key.calls[*index].act.count().is_some_and(|count| count > 1 && !counts.contains(&(count - 1)))
    };
    let skipping = || (0..key.calls.len()).filter(skips);
    let again = |index: &usize| key.sources[*index].operation.unanswered;
    if explained < reached {
        // An operator's INCRBY can skip billions of counts, so they are not noted one by one.
        measure.count += reached - explained - 1;
        measure
            .note(|| example(key, skipping().find(again).or_else(|| skipping().next()).unwrap_or(0), None));
    }
}

/// The minimum count that a call proves.
fn reached(call: &ObjectCall) -> u64 {
    match call.act {
        Act::Read(Some(number)) => number,
        ref act => act.count().unwrap_or(0),
    }
}
