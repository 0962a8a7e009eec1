//! Tests of losses in sets, hashes, sorted sets, streams, queues and locks.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::{CONSUMER_GROUP, FieldWrite, StoredGroup, StoredStream, StreamEntry};

use super::*;

const ADD: fn(u64) -> OperationKind = OperationKind::AddMember;
const REMOVE: fn(u64) -> OperationKind = OperationKind::RemoveMember;
const CHANGED: OperationOutcome = OperationOutcome::Counted(1);

fn words(elements: &[u64]) -> Vec<Vec<u8>> {
    elements.iter().map(|element| element.to_string().into_bytes()).collect()
}

fn fields(fields: &[(&str, u64)]) -> Vec<(Vec<u8>, Vec<u8>)> {
    let pair = |(field, value): &(&str, u64)| (field.as_bytes().to_vec(), value.to_string().into_bytes());
    fields.iter().map(pair).collect()
}

/// A stream with entries of which the group has processed the first ones.
fn stream(entries: &[u64], processed: u64) -> StoredValue {
    let id = |index: usize| (1 + index as u64, 0);
    let entry =
        |(index, value): (usize, &u64)| (id(index), vec![b"n".to_vec(), value.to_string().into_bytes()]);
    let last_id = (processed, 0);
    let group = StoredGroup { last_id, pending: BTreeSet::new() };
    StoredValue::Stream(StoredStream {
        entries: entries.iter().enumerate().map(entry).collect(),
        groups: BTreeMap::from([(CONSUMER_GROUP.as_bytes().to_vec(), group)]),
    })
}

impl LedgerBench {
    fn collects(&mut self, place: u32, value: StoredValue) {
        self.world.collections.insert((Place(place), KEY.as_bytes().to_vec()), value);
    }
}

/// The losses, as `COMMAND value`, if the master acknowledged these operations, one a second, died, and its successor has
/// this value.
fn lost(operations: &[(OperationKind, OperationOutcome)], successor: Option<StoredValue>) -> Vec<String> {
    let mut desk = LedgerBench::new();
    for (second, (kind, outcome)) in (1..).zip(operations) {
        desk.acknowledge(second * SECOND, 0, kind.clone(), outcome.clone());
    }
    if let Some(value) = successor {
        desk.collects(3, value);
    }
    desk.event(20 * SECOND, 0, Event::Crashed);
    desk.promoted(26 * SECOND, PromotionCause::Election);
    let causes = desk.end(30 * SECOND);
    assert!(causes.iter().all(|(_, cause)| *cause == "replication-window"), "{causes:?}");
    desk.ledger.losses().iter().map(|loss| format!("{} {}", loss.command, loss.value)).collect()
}

#[test]
fn lw_1_a_member_is_lost_if_it_is_gone_or_if_it_is_back() {
    let operations = [(ADD(7), CHANGED), (ADD(8), CHANGED), (REMOVE(7), CHANGED)];
    let set = |members: &[u64]| Some(StoredValue::Set(words(members)));
    assert_eq!(lost(&operations, set(&[8])), [""; 0]);
    assert_eq!(lost(&operations, None), ["SADD 8"]);
    assert_eq!(lost(&operations, set(&[7, 8])), ["SREM 7"]);
}

#[test]
fn a_member_whose_removal_has_no_answer_may_be_there_or_not() {
    let set = |members: &[u64]| Some(StoredValue::Set(words(members)));
    let operations = [(ADD(7), CHANGED), (REMOVE(7), OperationOutcome::Unknown)];
    assert_eq!(lost(&operations, set(&[7])), [""; 0]);
    assert_eq!(lost(&operations, set(&[1])), [""; 0]);
    let refused = [(ADD(7), CHANGED), (REMOVE(7), OperationOutcome::Counted(0))];
    assert_eq!(lost(&refused, set(&[1])), ["SADD 7"], "SREM did not find it");
}

#[test]
fn what_a_removal_under_way_may_have_taken_is_open_until_it_is_answered() {
    for (addition, removal) in [(ADD(7), REMOVE(7)), (OperationKind::Append(7), OperationKind::Pop)] {
        let mut desk = LedgerBench::new();
        desk.acknowledge(SECOND, 0, addition, CHANGED);
        let sent = operation((2 * SECOND, 2 * SECOND), removal, OperationOutcome::Unknown);
        desk.world.under_way.push(Operation { key: KEY.into(), unanswered: true, ..sent });
        assert_eq!(desk.end(3 * SECOND), []);
        desk.world.under_way.clear();
        assert_eq!(desk.end(4 * SECOND), [(7, "unknown")], "it was refused");
    }
}

#[test]
fn lw_1_each_field_and_each_score_is_followed_by_itself() {
    let set = |field: &str, value| {
        (
            OperationKind::SetField(FieldWrite { field: field.into(), value, for_ms: 60_000 }.into()),
            OperationOutcome::Written,
        )
    };
    let hash = |held: &[(&str, u64)]| Some(StoredValue::Hash(fields(held)));
    let operations = [set("a", 1), set("b", 2), set("a", 3)];
    assert_eq!(lost(&operations, hash(&[("a", 3), ("b", 2)])), [""; 0]);
    assert_eq!(lost(&operations, hash(&[("a", 1), ("b", 2)])), ["HSET 3"]);
    assert_eq!(lost(&operations, hash(&[("a", 3)])), ["HSET 2"]);

    let count =
        |member: &str, told| (OperationKind::IncrementScore(member.into()), OperationOutcome::Counted(told));
    let scores = |held: &[(&str, u64)]| Some(StoredValue::SortedSet(fields(held)));
    let entered = (OperationKind::EnterMember("c".into()), CHANGED);
    let operations = [count("a", 1), count("b", 1), count("a", 2), entered];
    assert_eq!(lost(&operations, scores(&[("a", 2), ("b", 1), ("c", 0)])), [""; 0]);
    assert_eq!(lost(&operations, scores(&[("a", 1), ("b", 1)])), ["ZINCRBY 2", "ZADD 0"]);
}

#[test]
fn a_field_is_lost_only_while_it_should_live() {
    let mut desk = LedgerBench::new();
    let kind = OperationKind::SetField(FieldWrite { field: "a".into(), value: 1, for_ms: 5_000 }.into());
    desk.acknowledge(SECOND, 0, kind, OperationOutcome::Written);
    assert_eq!(desk.end(7 * SECOND), []);
}

#[test]
fn lw_1_an_entry_is_lost_if_it_is_gone_and_processed_in_vain_if_it_is_delivered_again() {
    let acknowledged =
        |value| (OperationKind::AcknowledgeEntry(StreamEntry { id: "1-0".into(), value }.into()), CHANGED);
    let added = |value| (OperationKind::AddEntry(value), OperationOutcome::Written);
    let operations = [added(7), added(8), acknowledged(7)];
    assert_eq!(lost(&operations, Some(stream(&[7, 8], 1))), [""; 0]);
    assert_eq!(lost(&operations, Some(stream(&[7], 1))), ["XADD 8"]);
    assert_eq!(lost(&operations, Some(stream(&[7, 8], 0))), ["XACK 7"]);
}

#[test]
fn lw_1_an_element_of_a_queue_is_delivered_once() {
    let pushed = |value| (OperationKind::Append(value), CHANGED);
    let popped = |value| (OperationKind::Pop, OperationOutcome::Read(value));
    let list = |elements: &[u64]| Some(StoredValue::List(words(elements)));
    let operations = [pushed(7), pushed(8), popped(Some(7))];
    assert_eq!(lost(&operations, list(&[8])), [""; 0]);
    assert_eq!(lost(&operations, list(&[7, 8])), ["BLPOP 7"], "it is delivered again");
    assert_eq!(lost(&operations, None), ["RPUSH 8"], "it is never delivered");
    let unanswered = [pushed(7), pushed(8), (OperationKind::Pop, OperationOutcome::Unknown)];
    assert_eq!(lost(&unanswered, None), ["RPUSH 8"], "one of them may have been delivered");
}

#[test]
fn two_masters_that_deliver_the_same_element_are_found_by_the_answers() {
    let mut desk = LedgerBench::new();
    desk.acknowledge(SECOND, 0, OperationKind::Append(7), CHANGED);
    desk.promoted(2 * SECOND, PromotionCause::Election);
    let popped = || (OperationKind::Pop, OperationOutcome::Read(Some(7)));
    let (kind, told) = popped();
    let (again, told_again) = popped();
    desk.acknowledge(3 * SECOND, 3, kind, told);
    desk.acknowledge(4 * SECOND, 0, again, told_again);
    assert_eq!(desk.end(5 * SECOND), [(7, "last-words")], "that of the old master does not count");
    assert_eq!(desk.ledger.losses()[0].acknowledged_by, Some(Place(0)));
}

#[test]
fn an_element_that_was_sent_twice_may_be_delivered_twice() {
    let mut desk = LedgerBench::new();
    let sent = operation((SECOND, SECOND), OperationKind::Append(7), CHANGED);
    desk.answer(Operation { key: KEY.into(), answered_by: Some(Place(0)), unanswered: true, ..sent });
    desk.acknowledge(2 * SECOND, 0, OperationKind::Pop, OperationOutcome::Read(Some(7)));
    desk.collects(0, StoredValue::List(words(&[7])));
    assert_eq!(desk.end(3 * SECOND), []);
}

#[test]
fn lw_1_a_lock_is_lost_if_it_is_free_before_its_time() {
    let locked = (OperationKind::Lock { token: 7, for_ms: 60_000 }, CHANGED);
    let released = (OperationKind::Unlock(7), CHANGED);
    let busy = (OperationKind::Lock { token: 8, for_ms: 60_000 }, OperationOutcome::Counted(0));
    let token = |token: u64| Some(StoredValue::Text(token.to_string().into_bytes()));
    assert_eq!(lost(&[locked.clone(), busy.clone()], token(7)), [""; 0]);
    assert_eq!(lost(&[locked.clone(), busy], None), ["SET with NX 7"]);
    assert_eq!(lost(&[locked.clone(), released.clone()], None), [""; 0]);
    assert_eq!(lost(&[locked, released], token(7)), ["EVAL 7"], "nobody else gets it until its time is over");
}

#[test]
fn a_count_of_a_replaced_master_says_nothing_of_its_successor() {
    let mut desk = LedgerBench::new();
    desk.promoted(2 * SECOND, PromotionCause::Election);
    desk.holds(3, "1");
    for (second, by) in [(3, 3), (4, 0)] {
        desk.acknowledge(second * SECOND, by, OperationKind::Increment, OperationOutcome::Counted(1));
    }
    assert_eq!(desk.end(5 * SECOND), [(1, "last-words")]);
    assert_eq!(desk.ledger.losses()[0].acknowledged_by, Some(Place(0)));
}
