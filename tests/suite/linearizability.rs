//! The search for an order in a client history, compared on small random histories: with the definition (all orders of
//! all subsets, one by one), and with another implementation.
//!
//! That is the linearizability tester of `stateright`, which is maintained, knows calls without an answer, and takes any
//! object. It searches without a memo, so the histories are small. `todc-utils` would have been the smaller dependency; it
//! cannot express calls without an answer, which are what a crash leaves behind.

use proptest::prelude::*;
use rcsim_check::history::object::{Act, ObjectCall};
use rcsim_check::history::search::SearchResult;
use rcsim_check::history::{linearize, replay};
use rcsim_observe::{Content, Object};
use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialSpec};

// ---- random histories -------------------------------------------------------------------------------------------

/// A call before it is known what it was told: its beginning, its length, where in between it has its effect, whether it
/// is answered, what it does, and whether what it was told is falsified.
type Draft = (u64, u64, u64, bool, u8, bool);

fn drafts(most: usize) -> impl Strategy<Value = Vec<Draft>> {
    let draft =
        (0..8_u64, 0..5_u64, 0..5_u64, prop::bool::weighted(0.8), 0..4_u8, prop::bool::weighted(0.06));
    prop::collection::vec(draft, 1..=most)
}

fn objects() -> impl Strategy<Value = Object> {
    prop::sample::select(vec![Object::Register, Object::Counter, Object::List])
}

/// Without any steps for the search, the construction has to decide alone.
fn budgets() -> impl Strategy<Value = u64> {
    prop::sample::select(vec![0, u64::MAX])
}

/// A history of limited length: one that a real object gave, with some answers falsified.
fn history(object: Object, most: usize) -> impl Strategy<Value = Vec<ObjectCall>> {
    drafts(most).prop_map(move |drafts| {
        let mut order: Vec<usize> = (0..drafts.len()).collect();
        order.sort_by_key(|index| drafts[*index].0 + drafts[*index].2.min(drafts[*index].1));
        let mut calls: Vec<Option<ObjectCall>> = vec![None; drafts.len()];
        let mut held: Vec<u64> = Vec::new();
        for index in order {
            let (invoked_ns, length, _, is_answered, what, is_false) = drafts[index];
            let act = act(object, index as u64 + 1, what, is_answered, is_false, &mut held);
            // A read without an answer says nothing.
            let is_answered = is_answered || act.is_read();
            calls[index] =
                Some(ObjectCall { invoked_ns, told_ns: is_answered.then_some(invoked_ns + length), act });
        }
        calls.into_iter().flatten().collect()
    })
}

fn act(object: Object, number: u64, what: u8, is_answered: bool, is_false: bool, held: &mut Vec<u64>) -> Act {
    let lie = u64::from(is_false);
    // An operation without an answer has its effect or has not.
    let takes_effect = is_answered || !is_false;
    let told = |count: usize| is_answered.then_some(count as u64 + lie);
    match (object, what) {
        (Object::Register, 0..=1) => {
            if takes_effect {
                *held = vec![number];
            }
            Act::Write(number)
        }
        (Object::Register, _) => Act::Read(held.last().map(|held| held + lie)),
        (Object::Counter, 0..=2) => {
            let before = held.len();
            held.extend(takes_effect.then_some(0));
            Act::Increment(told(before + 1))
        }
        (Object::Counter, _) => Act::Read((!held.is_empty()).then_some(held.len() as u64 + lie)),
        (Object::List, 0..=1) => {
            held.extend(takes_effect.then_some(number));
            Act::Append { element: number, length: told(held.len()) }
        }
        (Object::List, _) => {
            let from = usize::from(is_false).min(held.len());
            Act::List(held[from..].into())
        }
    }
}

/// Whether a call was answered before another one began.
fn precedes(one: &ObjectCall, other: &ObjectCall) -> bool {
    one.told_ns.is_some_and(|told_ns| {
        told_ns < other.invoked_ns || (told_ns == other.invoked_ns && one.invoked_ns < told_ns)
    })
}

/// The definition: some order of all answered calls and some of the others is legal and keeps to time.
fn has_order(object: Object, calls: &[ObjectCall], order: &mut Vec<usize>) -> bool {
    let is_complete = (0..calls.len()).all(|call| calls[call].told_ns.is_none() || order.contains(&call));
    if is_complete && replay(object, calls, order).is_some() {
        return true;
    }
    for next in 0..calls.len() {
        let is_late = |call: &usize| precedes(&calls[*call], &calls[next]) && !order.contains(call);
        if order.contains(&next) || (0..calls.len()).any(|call| is_late(&call)) {
            continue;
        }
        order.push(next);
        if has_order(object, calls, order) {
            return true;
        }
        order.pop();
    }
    false
}

fn keeps_to_time(calls: &[ObjectCall], order: &[usize]) -> bool {
    let later =
        |at: usize, call: usize| order[at + 1..].iter().any(|other| precedes(&calls[*other], &calls[call]));
    !order.iter().enumerate().any(|(at, call)| later(at, *call))
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 3000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn the_search_agrees_with_all_orders_one_by_one(
        (object, calls) in objects().prop_flat_map(|object| (Just(object), history(object, 6))),
        budget in budgets(),
    ) {
        let expected = has_order(object, &calls, &mut Vec::new());
        match linearize(object, &calls, budget).0 {
            SearchResult::Linearizable(order) => {
                prop_assert!(expected, "no order is legal, and {order:?} was found");
                prop_assert!(replay(object, &calls, &order).is_some() && keeps_to_time(&calls, &order));
                let all = (0..calls.len()).all(|call| calls[call].told_ns.is_none() || order.contains(&call));
                prop_assert!(all, "{order:?} lacks an answered call");
            }
            SearchResult::NotLinearizable(stuck) => {
                prop_assert!(!expected, "an order is legal, and {} was stuck", stuck.call);
                prop_assert!(replay(object, &calls, &stuck.order).is_some() && keeps_to_time(&calls, &stuck.order));
            }
            SearchResult::Undecided => prop_assert!(false, "these objects need no search"),
        }
    }

    #[test]
    fn the_witness_is_the_longest_legal_prefix(
        (object, calls) in objects().prop_flat_map(|object| (Just(object), history(object, 6))),
        budget in budgets(),
    ) {
        let SearchResult::NotLinearizable(stuck) = linearize(object, &calls, budget).0 else { return Ok(()) };
        let told_ns = calls[stuck.call].told_ns.expect("only an answered call cannot follow");
        // What was answered later is under way, what began later is not there.
        let begun = calls.iter().filter(|call| call.invoked_ns < told_ns);
        let before: Vec<ObjectCall> = begun
            .map(|call| ObjectCall { told_ns: call.told_ns.filter(|told| *told < told_ns), ..call.clone() })
            .filter(|call| call.told_ns.is_some() || !call.act.is_read())
            .collect();
        prop_assert!(has_order(object, &before, &mut Vec::new()), "before it all is well");
        let answered: Vec<usize> = (0..calls.len()).filter(|call| calls[*call].told_ns.is_some_and(|it| it < told_ns)).collect();
        prop_assert!(answered.iter().all(|call| stuck.order.contains(call)), "{:?} lacks some of {answered:?}", stuck.order);
    }
}

// ---- the other implementation -------------------------------------------------------------------------------------

/// What an operation asks.
#[derive(Clone, Debug, PartialEq)]
enum Asked {
    Write(u64),
    Read,
    Increment,
    Append(u64),
    List,
}

/// What it is told.
#[derive(Clone, Debug, PartialEq)]
enum Told {
    Done,
    Number(Option<u64>),
    Count(u64),
    Elements(Vec<u64>),
}

#[derive(Clone, Debug)]
struct Real(Content);

impl SequentialSpec for Real {
    type Op = Asked;
    type Ret = Told;

    fn invoke(&mut self, asked: &Asked) -> Told {
        match (asked, &mut self.0) {
            (Asked::Write(number), Content::Number(held)) => {
                *held = Some(*number);
                Told::Done
            }
            (Asked::Read, Content::Number(held)) => Told::Number(*held),
            (Asked::Increment, Content::Number(held)) => {
                let count = held.unwrap_or(0) + 1;
                *held = Some(count);
                Told::Count(count)
            }
            (Asked::Append(element), Content::List(elements)) => {
                elements.push(*element);
                Told::Count(elements.len() as u64)
            }
            (Asked::List, Content::List(elements)) => Told::Elements(elements.clone()),
            other => panic!("a call of another object: {other:?}"),
        }
    }
}

fn asked_and_told(act: &Act) -> (Asked, Told) {
    match act {
        Act::Write(number) => (Asked::Write(*number), Told::Done),
        Act::Read(number) => (Asked::Read, Told::Number(*number)),
        Act::Increment(told) => (Asked::Increment, Told::Count(told.unwrap_or(0))),
        Act::Append { element, length } => (Asked::Append(*element), Told::Count(length.unwrap_or(0))),
        Act::List(elements) => (Asked::List, Told::Elements(elements.to_vec())),
    }
}

/// The verdict of the other implementation; every call is a thread of its own, for some overlap.
fn theirs(object: Object, calls: &[ObjectCall]) -> bool {
    let nothing = if object == Object::List { Content::List(Vec::new()) } else { Content::Number(None) };
    let mut tester = LinearizabilityTester::new(Real(nothing));
    let mut moments: Vec<(u64, u8, usize)> = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        moments.push((call.invoked_ns, 1, index));
        moments.extend(call.told_ns.map(|told| (told, if told == call.invoked_ns { 2 } else { 0 }, index)));
    }
    moments.sort_unstable();
    for (_, phase, index) in moments {
        let (asked, told) = asked_and_told(&calls[index].act);
        let taken = match phase {
            1 => tester.on_invoke(index, asked).map(|_| ()),
            _ => tester.on_return(index, told).map(|_| ()),
        };
        taken.expect("every thread asks once");
    }
    tester.is_consistent()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn another_implementation_says_the_same(
        (object, calls) in objects().prop_flat_map(|object| (Just(object), history(object, 8))),
        budget in budgets(),
    ) {
        let (answer, _) = linearize(object, &calls, budget);
        prop_assert_eq!(matches!(answer, SearchResult::Linearizable(_)), theirs(object, &calls), "{:?}", answer);
    }
}

#[test]
fn both_answers_come_up_in_random_histories() {
    use proptest::strategy::ValueTree;
    let mut runner = proptest::test_runner::TestRunner::deterministic();
    for object in [Object::Register, Object::Counter, Object::List] {
        let verdicts: Vec<bool> = (0..300)
            .map(|_| {
                let calls = history(object, 8).new_tree(&mut runner).expect("a history").current();
                matches!(linearize(object, &calls, u64::MAX).0, SearchResult::Linearizable(_))
            })
            .collect();
        let good = verdicts.iter().filter(|good| **good).count();
        assert!((30..=270).contains(&good), "{object:?}: {good} of 300 are linearizable");
    }
}
