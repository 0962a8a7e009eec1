//! Tests with short histories. The integration tests compare random histories with the definition, and with another
//! implementation.

use std::sync::Arc;

use rcsim_observe::Unchecked;

use super::object::Act;
use super::*;
use crate::testing::*;

fn call(times: (u64, u64), act: Act) -> ObjectCall {
    ObjectCall { invoked_ns: times.0, told_ns: Some(times.1), act }
}

#[test]
fn a_read_of_an_older_value_cannot_follow() {
    let calls = [
        call((0, 1), Act::Write(1)),
        call((2, 3), Act::Write(2)),
        call((4, 5), Act::Read(Some(2))),
        call((6, 7), Act::Read(Some(1))),
    ];
    let (SearchResult::NotLinearizable(stuck), _) = linearize(Object::Register, &calls, 1000) else {
        panic!("it is stale")
    };
    assert_eq!((stuck.order, stuck.call), (vec![0, 1, 2], 3));
    assert_eq!(stuck.contents, [Content::Number(Some(2))]);
}

#[test]
fn a_small_budget_is_an_honest_unknown() {
    // A counter that is also set is the one kind of key that needs the search.
    let mut calls: Vec<ObjectCall> = (0..12).map(|number| call((0, 100), Act::Write(number))).collect();
    calls.push(call((101, 102), Act::Increment(Some(6))));
    assert_eq!(linearize(Object::Counter, &calls, 50).0, SearchResult::Undecided);
    assert!(matches!(linearize(Object::Counter, &calls, 1_000_000).0, SearchResult::Linearizable(_)));
}

/// A paused master answers 600 waiting requests at once. The clients have given up on every other write.
fn operations_during_a_pause(object: Object) -> Vec<Operation> {
    let mut operations = Vec::new();
    for number in 1..=300 {
        let times = (number, 1_000 + number);
        let (write, read) = match object {
            Object::Register => (set(times, number), get(1, times, Some(number))),
            Object::Counter => (incr(times, number as i64), get(1, times, Some(number))),
            Object::List => (push(times, number, number as i64), list(times, &Vec::from_iter(1..=number))),
        };
        let outcome = if number % 2 == 0 { OperationOutcome::Unknown } else { write.outcome.clone() };
        operations.extend([Operation { outcome, ..write }, read]);
    }
    operations
}

#[test]
fn any_number_of_overlapping_operations_is_decided_in_few_steps() {
    for object in [Object::Register, Object::Counter, Object::List] {
        let mut operations = operations_during_a_pause(object);
        let found = judged(&operations);
        assert_eq!((found.is_linearizable(), found.steps), (Some(true), 600), "{object:?}");

        let late = (2_000, 2_001);
        let stale = if object == Object::List { list(late, &[1]) } else { get(1, late, None) };
        operations.push(stale.clone());
        let found = judged(&operations);
        assert_eq!(found.is_linearizable(), Some(false), "{object:?}");
        assert_eq!((found.broken[0].legal, &found.broken[0].stuck), (600, &stale), "{object:?}");
    }
}

#[test]
fn skipped_counts_are_not_visited_one_by_one() {
    let found = judged(&[incr((0, 1), 1), incr((2, 3), 1 << 60)]);
    assert_eq!((found.duplicated_effects.count, found.is_linearizable()), ((1 << 60) - 2, Some(false)));
}

#[test]
fn many_calls_without_an_answer_cost_little_where_they_are_alike() {
    let mut calls: Vec<ObjectCall> =
        (0..100).map(|at| ObjectCall { invoked_ns: at, told_ns: None, act: Act::Increment(None) }).collect();
    calls.extend((0..100).map(|at| call((100 + 2 * at, 101 + 2 * at), Act::Increment(Some(2 * at + 2)))));
    let (answer, steps) = search::search(Object::Counter, &calls, 1_000_000);
    assert!(matches!(answer, SearchResult::Linearizable(order) if order.len() == 200));
    assert!(steps < 20_000, "{steps}");
    calls.push(call((400, 401), Act::Increment(Some(202))));
    assert!(matches!(linearize(Object::Counter, &calls, 1_000_000).0, SearchResult::NotLinearizable(_)));
}

fn operation(client: u32, times: (u64, u64), kind: OperationKind, outcome: OperationOutcome) -> Operation {
    Operation { client, ..crate::testing::operation(times, kind, outcome) }
}

fn incr(times: (u64, u64), told: i64) -> Operation {
    operation(0, times, OperationKind::Increment, OperationOutcome::Counted(told))
}

fn get(client: u32, times: (u64, u64), number: Option<u64>) -> Operation {
    operation(client, times, OperationKind::Get, OperationOutcome::Read(number))
}

fn set(times: (u64, u64), number: u64) -> Operation {
    operation(0, times, OperationKind::Set(number), OperationOutcome::Written)
}

fn list(times: (u64, u64), elements: &[u64]) -> Operation {
    operation(0, times, OperationKind::List, OperationOutcome::Listed(elements.into()))
}

fn push(times: (u64, u64), element: u64, told: i64) -> Operation {
    operation(0, times, OperationKind::Append(element), OperationOutcome::Counted(told))
}

fn judged(operations: &[Operation]) -> Consistency {
    let operations = &operations.into();
    let stale = crate::stale_reads::stale_reads(operations, &all_slots(), &[], &Evictions::new());
    judge(operations, &[], &stale, &Evictions::new())
}

#[test]
fn an_update_is_lost_if_another_one_was_told_the_same_count() {
    let found = judged(&[incr((0, 1), 1), incr((2, 3), 2), incr((4, 5), 2), incr((6, 7), 3)]);
    assert_eq!((found.lost_updates.count, found.broken.len()), (1, 1));
    let first = found.lost_updates.first.expect("an example");
    assert_eq!((first.shown_by.invoked_ns, first.against.map(|it| it.invoked_ns)), (4, Some(2)));
    let witness = &found.broken[0];
    assert_eq!((witness.legal, witness.stuck.invoked_ns), (2, 4));
    assert_eq!(witness.tail.len(), 2);
    let lists = judged(&[push((0, 1), 7, 1), push((2, 3), 8, 1)]);
    assert_eq!(lists.lost_updates.count, 1);
}

#[test]
fn an_effect_is_doubled_if_a_count_is_skipped_or_an_element_is_there_twice() {
    let mut again = incr((2, 9), 3);
    again.unanswered = true;
    let found = judged(&[incr((0, 1), 1), again.clone()]);
    assert_eq!((found.duplicated_effects.count, found.is_linearizable()), (1, Some(false)));
    assert_eq!(found.duplicated_effects.first.map(|it| it.shown_by), Some(again));
    let unknown = operation(1, (0, 5), OperationKind::Increment, OperationOutcome::Unknown);
    let explained = judged(&[incr((0, 1), 1), incr((2, 9), 3), unknown]);
    assert_eq!((explained.duplicated_effects.count, explained.is_linearizable()), (0, Some(true)));
    let lists = judged(&[push((0, 9), 7, 2), list((10, 11), &[7, 7]), list((12, 13), &[7, 7])]);
    assert_eq!(lists.duplicated_effects.count, 1, "one element, however often it is read");
}

#[test]
fn a_read_goes_back_if_the_same_client_saw_more_before() {
    let writes = [set((0, 1), 1), set((2, 3), 2)];
    let found = |reads: &[Operation]| judged(&[&writes[..], reads].concat()).backward_reads.count;
    assert_eq!(found(&[get(1, (4, 5), Some(2)), get(1, (6, 7), Some(1))]), 1);
    assert_eq!(found(&[get(1, (4, 5), Some(2)), get(2, (6, 7), Some(1))]), 0, "another client");
    assert_eq!(found(&[get(1, (4, 8), Some(2)), get(1, (6, 7), Some(1))]), 0, "at once");
    assert_eq!(found(&[get(1, (4, 5), Some(1)), get(1, (6, 7), None)]), 1);
    assert_eq!(found(&[get(1, (4, 5), Some(1)), get(1, (6, 7), Some(2)), get(1, (8, 9), Some(1))]), 1);
}

#[test]
fn what_was_refused_had_no_effect_and_what_is_unknown_may_have_had_one() {
    let refused = operation(0, (0, 1), OperationKind::Set(1), OperationOutcome::Failed("READONLY".into()));
    let read = |number| get(1, (2, 3), number);
    let unchecked = judged(&[refused, read(Some(1))]);
    assert_eq!(unchecked.unchecked, [("k".into(), Unchecked::WrittenByOthers)]);
    let unknown = operation(0, (0, 1), OperationKind::Set(1), OperationOutcome::Unknown);
    for number in [None, Some(1)] {
        assert_eq!(judged(&[unknown.clone(), read(number)]).is_linearizable(), Some(true));
    }
    let late = [unknown.clone(), read(None), get(1, (4, 5), Some(1)), get(1, (6, 7), None)];
    assert_eq!(judged(&late).is_linearizable(), Some(false), "seen and gone");
    // The operation was in progress when the run ended.
    assert_eq!(
        judge(&[read(Some(1))][..].into(), &[unknown], &[], &Evictions::new()).is_linearizable(),
        Some(true)
    );
}

#[test]
fn an_evicted_key_is_named_and_not_judged() {
    let operations = [set((0, 1), 1), get(0, (4, 5), None)];
    let judged = judge(&operations[..].into(), &[], &[], &Evictions::from([(b"k"[..].into(), 3)]));
    assert_eq!(judged.unchecked, [("k".into(), Unchecked::Evicted)]);
}

#[test]
fn keys_that_expire_or_are_written_by_others_are_named_and_not_judged() {
    let session =
        operation(0, (0, 1), OperationKind::SetFor { value: 1, for_ms: 5 }, OperationOutcome::Written);
    assert_eq!(judged(&[session, get(0, (2, 3), None)]).unchecked, [("k".into(), Unchecked::Expires)]);
    assert_eq!(judged(&[get(0, (2, 3), Some(9))]).unchecked, [("k".into(), Unchecked::WrittenByOthers)]);
    let twice = [set((0, 1), 1), set((2, 3), 1)];
    assert_eq!(judged(&twice).unchecked, [("k".into(), Unchecked::WrittenByOthers)]);
    assert_eq!(judged(&[set((0, 1), 1), list((2, 3), &[])]).unchecked, [("k".into(), Unchecked::Mixed)]);
    assert_eq!(judged(&[]).is_linearizable(), None);
}

#[test]
fn each_key_of_a_transaction_is_judged_by_itself() {
    let part = |key: &str, kind| Part { key: key.into(), kind };
    let both = |number| -> Arc<[Part]> {
        Arc::new([part("k", OperationKind::Set(number)), part("l", OperationKind::Set(number))])
    };
    let written = OperationOutcome::Parts(Arc::new([OperationOutcome::Written, OperationOutcome::Written]));
    let operations = [
        operation(0, (0, 1), OperationKind::Transaction(both(1)), written),
        operation(0, (2, 3), OperationKind::Transaction(both(2)), OperationOutcome::Unknown),
        get(0, (4, 5), Some(1)),
        Operation { key: "l".into(), ..get(0, (4, 5), None) },
    ];
    let found = judged(&operations);
    assert_eq!((found.linearizable, found.broken.len()), (1, 1));
    assert_eq!(&*found.broken[0].key, "l");
}
