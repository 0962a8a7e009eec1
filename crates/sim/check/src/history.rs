//! Checks whether the history of the clients is linearizable, key by key.
//!
//! A history is linearizable exactly if the history of each key is. So each key is judged separately, as a
//! register, a counter or a list ([`object`]). Its order is constructed from the replies (`construction`), and only if that
//! fails does a [`search`] run. In addition, `measures` counts the anomalies that clients notice: lost updates, stale reads,
//! reads that go back in time, and duplicate effects.
//!
//! An operation takes effect once, between its start and its reply. An operation without a reply may take effect at
//! any time after its start, or never; the same applies to operations in progress at the end of the run. A refused
//! operation had no effect.
//!
//! Not checked: keys with a time to live, evicted keys, and keys with values that no client of the scenario wrote.
//! Only the observations of the clients are used, with one exception: a read that misses a lost write is not counted
//! as stale.

pub mod keys;
pub mod object;
pub mod search;

mod construction;
mod measures;

use rcsim_observe::{Consistency, Content, Object, Operation, Witness};
use rcsim_protocol::SharedSort;

use crate::change::Evictions;
use crate::operation_log::{OperationLog, all_slots};
use crate::stale_reads::StaleRead;
use keys::{KeyHistories, KeyHistory};
use object::{ObjectCall, ObjectState};
use search::{SearchFailure, SearchResult};

/// The search of a key may take so many steps for each of its calls, and [`SPARE_STEPS`] more. So the check of a history
/// costs time in proportion to its length.
const STEPS_PER_CALL: u64 = 20;
const SPARE_STEPS: u64 = 2_000;

/// How many operations of a legal order, and how many possible values, are kept for the report.
const TAIL: usize = 8;
const CONTENTS: usize = 4;

/// Checks a history. `ended` are the completed operations in the order of their ends, `open` those in progress at the
/// end; `stale` are the stale reads among `ended` ([`WriteLedger::stale_reads`](crate::WriteLedger::stale_reads)).
pub fn judge(
    ended: &OperationLog,
    open: &[Operation],
    stale: &[StaleRead],
    evictions: &Evictions,
) -> Consistency {
    let mut consistency =
        Consistency { stale_reads: measures::stale(ended, stale), ..Consistency::default() };
    ended.visit_groups(&all_slots(), &mut |group| {
        let open: Vec<Operation> = open.iter().filter(|it| group.covers(&it.key)).cloned().collect();
        judge_keys(KeyHistories::of(&group.operations, &open, evictions), &mut consistency);
    });
    consistency.broken.shared_sort_by(|one, other| one.key.cmp(&other.key));
    consistency.undecided.shared_sort();
    consistency.unchecked.shared_sort();
    consistency
}

/// Decides whether the calls of one key are linearizable. A search, if one is needed, takes at most `budget` steps. Also
/// returns the number of steps, with one for each call whose place was constructed.
pub fn linearize(object: Object, calls: &[ObjectCall], budget: u64) -> (SearchResult, u64) {
    if let Some(order) = construction::legal_order(object, calls) {
        return (SearchResult::Linearizable(order), calls.len() as u64);
    }
    // The search comes before the bisection, because its witness has all values that the key may have had.
    let (mut answer, steps) = search::search(object, calls, budget);
    if answer == SearchResult::Undecided
        && let Some(failure) = construction::first_failure(object, calls)
    {
        answer = SearchResult::NotLinearizable(failure);
    }
    (answer, steps)
}

fn judge_keys(keys: KeyHistories<'_>, consistency: &mut Consistency) {
    consistency.unchecked.extend(keys.unchecked);
    for key in &keys.checked {
        consistency.operations += key.calls.len() as u64;
        let budget = SPARE_STEPS + STEPS_PER_CALL * key.calls.len() as u64;
        let (answer, steps) = linearize(key.object, &key.calls, budget);
        consistency.steps += steps;
        match answer {
            SearchResult::Linearizable(_) => consistency.linearizable += 1,
            SearchResult::Undecided => consistency.undecided.push(key.name.clone()),
            SearchResult::NotLinearizable(failure) => consistency.broken.push(witness(key, &failure)),
        }
    }
    measures::measure(&keys.checked, consistency);
}

fn witness(key: &KeyHistory<'_>, failure: &SearchFailure) -> Witness {
    let from = failure.order.len().saturating_sub(TAIL);
    let operation = |call: usize| key.operation(call);
    Witness {
        key: key.name.clone(),
        object: key.object,
        legal: failure.order.len() as u64,
        tail: failure.order[from..].iter().map(|call| operation(*call)).collect(),
        contents: failure.contents.iter().take(CONTENTS).cloned().collect(),
        stuck: operation(failure.call),
    }
}

/// The initial state of a key.
const fn nothing(object: Object) -> ObjectState {
    match object {
        Object::Register | Object::Counter => ObjectState::Number(None),
        Object::List => ObjectState::List(0),
    }
}

/// Whether an order of calls is legal, and the final value. The times of the calls play no part.
pub fn replay(object: Object, calls: &[ObjectCall], order: &[usize]) -> Option<Content> {
    let mut lists = object::Lists::default();
    let mut state = nothing(object);
    for call in order {
        state = calls[*call].act.apply(state, &mut lists)?;
    }
    Some(lists.content(state))
}

#[cfg(test)]
mod tests;
