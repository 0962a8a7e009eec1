//! Tests of the reductions and of the state key. `rcsim-explore` tests what the search finds.

use std::collections::BTreeSet;

use rcsim_protocol::{Behaviour, Rule, Version};

use crate::protocol::Output;
use crate::search::{Reductions, Space, State};
use crate::symmetry::hash_of;
use crate::{Property, SearchEnd, Setup};

const NONE: Reductions = Reductions { symmetry: false, silent_steps: false };
const SYMMETRY: Reductions = Reductions { symmetry: true, ..NONE };
const SILENT_STEPS: Reductions = Reductions { silent_steps: true, ..NONE };
const BOTH: Reductions = Reductions { symmetry: true, silent_steps: true };

type Kinds = BTreeSet<(Property, Option<&'static str>)>;

fn setup(version: Version, without: &[Rule], [voters, elections, crashes, heartbeats]: [u8; 4]) -> Setup {
    let behaviour = Behaviour { version, without: without.iter().copied().collect() };
    Setup { behaviour, voters, elections, crashes, heartbeats, queued_output: true }
}

/// Searches to the end, and returns all states and the kinds of violations.
fn search_all(setup: &Setup, reductions: Reductions) -> (Space, Vec<State>, Kinds) {
    let mut space = Space::new(setup, reductions);
    let mut states = Vec::new();
    let result = space.search(false, &mut |_| true, &mut |state| states.push(*state));
    assert_eq!((result.end, result.states), (SearchEnd::Complete, states.len() as u64));
    assert!(result.wins > 0, "{setup:?}");
    (space, states, result.counterexamples.iter().map(|found| found.violation.kind()).collect())
}

/// A hash for each combination of member states that these states cover, without the messages in flight.
fn covered_combinations(space: &mut Space, states: &[State]) -> Vec<u128> {
    let running = space.moves.members.setup.running_nodes().count();
    let distinct: BTreeSet<_> =
        states.iter().map(|state| (state.members, state.elections, state.heartbeats)).collect();
    let mut all = Vec::new();
    for (members, elections, heartbeats) in distinct {
        let mut sums = vec![u128::from(elections) << 8 | u128::from(heartbeats)];
        for member in &members[..running] {
            let covered = space.moves.covered(*member);
            let hashes = covered.iter().map(|(id, _)| space.moves.members.hashes(*id)[0]);
            sums = hashes.flat_map(|hash| sums.iter().map(move |sum| sum.wrapping_add(hash))).collect();
        }
        all.extend(sums);
    }
    all.sort_unstable();
    all.dedup();
    all
}

fn compare_silent_steps(setup: &Setup) {
    let (mut full, all, kinds) = search_all(setup, NONE);
    let (mut reduced, few, reduced_kinds) = search_all(setup, SILENT_STEPS);
    println!("{setup:?}: {} states, reduced {}", all.len(), few.len());
    assert!(few.len() < all.len(), "{setup:?}");
    assert!(covered_combinations(&mut full, &all) == covered_combinations(&mut reduced, &few), "{setup:?}");
    assert_eq!(kinds, reduced_kinds, "{setup:?}");
    assert_eq!(kinds, search_all(setup, BOTH).2, "{setup:?}");
}

/// The search with symmetry must find one state of each class of the search without it.
fn compare_symmetry(setup: &Setup, silent_steps: bool) {
    let (_, all, kinds) = search_all(setup, Reductions { silent_steps, ..NONE });
    let reductions = Reductions { silent_steps, ..SYMMETRY };
    let (space, few, reduced_kinds) = search_all(setup, reductions);
    // The same search as without symmetry, but in a space that can hash every renaming.
    let mut unreduced = Space::new(setup, reductions);
    let mut seen = BTreeSet::from([unreduced.first]);
    let mut waiting = vec![unreduced.first];
    let mut transitions = Vec::new();
    while let Some(state) = waiting.pop() {
        unreduced.list_transitions(&state, &mut transitions);
        waiting.extend(
            transitions.iter().map(|it| unreduced.apply(&state, it)).filter(|next| seen.insert(*next)),
        );
    }
    println!("{setup:?}: {} states, with symmetry {}", all.len(), few.len());
    assert_eq!(seen.len(), all.len(), "the hashes tell all states apart: {setup:?}");
    let classes: BTreeSet<u128> = seen.iter().map(|state| unreduced.hash(state)).collect();
    assert!(classes == few.iter().map(|state| space.hash(state)).collect(), "{setup:?}");
    assert!(few.len() < all.len(), "{setup:?}");
    assert_eq!(kinds, reduced_kinds, "{setup:?}");
}

#[test]
#[ignore = "slow"]
fn merging_silent_steps_loses_no_combination_of_node_states_and_no_violation() {
    for version in Version::EXTREMES {
        compare_silent_steps(&setup(version, &[], [2, 1, 1, 0]));
    }
}

#[test]
#[ignore = "long"]
fn merging_silent_steps_loses_nothing_in_two_elections_without_a_safeguard() {
    compare_silent_steps(&setup(Version::Redis70, &[Rule::VotesStartAtZero], [2, 2, 0, 0]));
}

#[test]
#[ignore = "slow"]
fn renaming_voters_loses_no_class_of_states_and_no_violation() {
    for version in Version::EXTREMES {
        compare_symmetry(&setup(version, &[], [3, 1, 1, 0]), true);
    }
    compare_symmetry(&setup(Version::Redis70, &[], [3, 1, 0, 0]), false);
}

/// The search continues from the first node that had a key. Here each node keeps its own past, with all the fields that
/// the key omits, and must still give the remembered results.
#[test]
#[ignore = "slow"]
fn nodes_with_equal_keys_react_equally() {
    for (version, ..) in Version::ALL {
        let mut space = Space::new(&setup(*version, &[], [2, 3, 1, 1]), BOTH);
        space.search(false, &mut |_| false, &mut |_| {});
        let first = space.first.members.map(|member| space.moves.members.get(member).protocol);
        let protocols = &mut space.moves.members.protocols;
        let mut visited = BTreeSet::new();
        let mut draws = 0;
        let mut below = |bound: usize| {
            draws += 1;
            (hash_of([draws]) % bound as u128) as usize
        };
        for walk in 0..100 {
            let mut id = first[walk % 4];
            let mut node = protocols.state(id).node.clone();
            for _ in 0..30 {
                let inputs = protocols.inputs_of(id);
                let Some(&input) = inputs.get(below(inputs.len().max(1))) else { break };
                let turn = protocols.run(&mut node, input);
                assert_eq!(turn, *protocols.turn(id, input), "{version}, {input:?}");
                id = turn.after;
                let saved = turn.outputs.iter().find_map(|output| match output {
                    Output::Save { restarted, .. } => Some(*restarted),
                    _ => None,
                });
                if let Some(restarted) = saved
                    && below(10) == 0
                {
                    (id, node) = (restarted, protocols.state(restarted).node.clone());
                }
                visited.insert(id);
            }
        }
        assert!(visited.len() > 25, "{version}: {}", visited.len());
    }
}
