//! The breadth-first search over the states of the whole cluster.
//!
//! The hash of a state is the sum of the hashes of its parts, and the smallest such sum over all renamings of the voters
//! marks it as visited. The search continues from the state that it met first, so a trace needs no renaming.

use std::collections::VecDeque;

use rcsim_protocol::NodeIx;

use crate::hash_set::VisitedHashes;
use crate::links::{QueueId, Queues};
use crate::member::{MemberId, Members};
use crate::moves::Moves;
use crate::property::{Violation, check_winners};
use crate::setup::{MAX_RUNNING, Setup};
use crate::trace::{self, Counterexample};

/// The number of renamings of four voters.
const MAX_RENAMINGS: usize = 24;
/// The caller is asked whether to continue each time that this many states were expanded.
const STATES_PER_POLL: usize = 4096;

/// The result of a search.
#[derive(Clone, Debug)]
pub struct SearchResult {
    /// The number of distinct states that were found.
    pub states: u64,
    /// The number of moves between states that were tried.
    pub transitions: u64,
    /// The number of moves to the last state that was expanded; no earlier state needs more.
    pub depth: u32,
    /// The number of moves in which a candidate won. If it is 0, the properties of winners were not tested.
    pub wins: u64,
    /// The reason why the search ended.
    pub end: SearchEnd,
    /// For each broken property and each explanation, a counterexample with the fewest moves.
    pub counterexamples: Vec<Counterexample>,
}

/// The reason why a search ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchEnd {
    /// All states within the bounds were visited.
    Complete,
    /// A violation was found that no known weakness explains.
    Violation,
    /// The caller stopped it.
    Stopped,
}

/// Searches all states of an election. Now and then `go_on` gets the number of states so far, and can stop the search.
///
/// Panics if the number of voters or of elections is not supported.
pub fn search(setup: &Setup, go_on: &mut dyn FnMut(u64) -> bool) -> SearchResult {
    Space::new(setup, Reductions { symmetry: true, silent_steps: true }).search(true, go_on, &mut |_| {})
}

/// The reductions that a search uses. Tests switch them off.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reductions {
    pub(crate) symmetry: bool,
    pub(crate) silent_steps: bool,
}

/// A state of the whole cluster. A running node's place in the arrays is its index less 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct State {
    pub(crate) members: [MemberId; MAX_RUNNING],
    /// The messages in flight, by receiver and then by sender.
    pub(crate) queues: [[QueueId; MAX_RUNNING]; MAX_RUNNING],
    pub(crate) elections: u8,
    pub(crate) heartbeats: u8,
}

/// One move of one node in a state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Transition {
    pub(crate) place: usize,
    /// The place of the sender and the position in its queue, if the move handles a message.
    pub(crate) delivery: Option<(usize, usize)>,
    pub(crate) move_index: usize,
}

/// The sums of the hashes of a state's parts, under each renaming.
type Sums = [u128; MAX_RENAMINGS];

/// The states of an election, and the transitions between them.
pub(crate) struct Space {
    pub(crate) moves: Moves,
    pub(crate) first: State,
    queues: Queues,
    running: usize,
}

impl Space {
    pub(crate) fn new(setup: &Setup, reductions: Reductions) -> Space {
        let is_supported =
            Setup::VOTERS.contains(&setup.voters) && Setup::ELECTIONS.contains(&setup.elections);
        assert!(is_supported, "the bounds are not supported: {setup:?}");
        let (members, first_members) = Members::new(setup, reductions.symmetry);
        let mut first = State::default();
        let running = first_members.len();
        first.members[..running].copy_from_slice(&first_members);
        let queues = Queues::new(members.protocols.symmetry.len());
        Space { moves: Moves::new(members, reductions.silent_steps), first, queues, running }
    }

    /// Visits the states in the order of their distance from the first state, and passes each to `visit`.
    pub(crate) fn search(
        &mut self,
        stops_at_violation: bool,
        go_on: &mut dyn FnMut(u64) -> bool,
        visit: &mut dyn FnMut(&State),
    ) -> SearchResult {
        let end = SearchEnd::Complete;
        let counterexamples = Vec::new();
        let mut result = SearchResult { states: 1, transitions: 0, depth: 0, wins: 0, end, counterexamples };
        let mut visited = VisitedHashes::new();
        visited.insert(self.hash(&self.first));
        // For each state: the number of its predecessor, and the number of the transition among those of the predecessor.
        let mut origins: Vec<(u32, u32)> = vec![(0, 0)];
        let mut waiting = VecDeque::from([self.first]);
        let mut transitions = Vec::new();
        let mut number = 0;
        let mut end_of_level = 1;
        while result.end == SearchEnd::Complete
            && let Some(state) = waiting.pop_front()
        {
            if number == end_of_level {
                (result.depth, end_of_level) = (result.depth + 1, origins.len());
            }
            visit(&state);
            let sums = self.sums(&state);
            self.list_transitions(&state, &mut transitions);
            for (choice, transition) in transitions.iter().enumerate() {
                let next = self.apply(&state, transition);
                let origin = (number as u32, choice as u32);
                let visible = &self.moves.get(transition.move_index).step.visible;
                result.wins += u64::from(visible.is_win);
                if visible.is_win || !visible.violations.is_empty() {
                    self.add_counterexamples(
                        transition,
                        &next,
                        &origins,
                        origin,
                        &mut result.counterexamples,
                    );
                }
                if visited.insert(self.hash_of_successor(&state, &sums, &next)) {
                    origins.push(origin);
                    waiting.push_back(next);
                }
            }
            (number, result.states) = (number + 1, origins.len() as u64);
            result.transitions += transitions.len() as u64;
            if stops_at_violation && result.counterexamples.iter().any(|it| it.violation.weakness.is_none()) {
                result.end = SearchEnd::Violation;
            } else if number % STATES_PER_POLL == 0 && !(go_on(result.states) && result.states < 1 << 31) {
                result.end = SearchEnd::Stopped;
            }
        }
        result
    }

    /// Replaces the content of `found` by the transitions from a state that stay within the bounds.
    pub(crate) fn list_transitions(&mut self, state: &State, found: &mut Vec<Transition>) {
        found.clear();
        for (place, member) in state.members[..self.running].iter().copied().enumerate() {
            found.extend(self.moves.of(member, None).map(|move_index| Transition {
                place,
                delivery: None,
                move_index,
            }));
            for (sender, queue) in state.queues[place][..self.running].iter().enumerate() {
                for (position, (message, _)) in self.queues.deliveries(*queue).iter().enumerate() {
                    let moves = self.moves.of(member, Some(*message));
                    let delivery = Some((sender, position));
                    found.extend(moves.map(|move_index| Transition { place, delivery, move_index }));
                }
            }
        }
        let setup = &self.moves.members.setup;
        found.retain(|transition| {
            let visible = &self.moves.get(transition.move_index).step.visible;
            state.elections + visible.elections <= setup.elections
                && (!visible.is_heartbeat || state.heartbeats < setup.heartbeats)
        });
    }

    /// The state after a transition. A crash drops the messages that are on their way to the node.
    pub(crate) fn apply(&mut self, state: &State, transition: &Transition) -> State {
        let mut next = *state;
        let place = transition.place;
        if let Some((sender, position)) = transition.delivery {
            next.queues[place][sender] = self.queues.deliveries(state.queues[place][sender])[position].1;
        }
        let step = &self.moves.get(transition.move_index).step;
        for (to, message) in &step.visible.sent {
            let queue = &mut next.queues[to.index() - 1][place];
            *queue = self.queues.push(*queue, *to, *message, &self.moves.members.protocols);
        }
        next.members[place] = step.after;
        next.elections += step.visible.elections;
        next.heartbeats += u8::from(step.visible.is_heartbeat);
        if step.visible.is_crash {
            next.queues[place] = Default::default();
            for other in (0..self.running).filter(|other| *other != place) {
                next.members[other] = self.moves.after_other_crash(next.members[other]);
            }
        }
        next
    }

    /// The hash that a state shares with all its renamings.
    pub(crate) fn hash(&self, state: &State) -> u128 {
        self.hash_of_successor(state, &self.sums(state), state)
    }

    fn sums(&self, state: &State) -> Sums {
        let mut sums = [0; MAX_RENAMINGS];
        let members = state.members[..self.running].iter().map(|member| self.moves.members.hashes(*member));
        let queues = state.queues.as_flattened().iter().filter(|queue| **queue != QueueId::default());
        for hashes in members.chain(queues.map(|queue| self.queues.hashes(*queue))) {
            sums.iter_mut().zip(hashes).for_each(|(sum, hash)| *sum = hash.wrapping_add(*sum));
        }
        sums
    }

    /// Like [`Space::hash`] for `next`, but reads only the parts in which it differs from `state`.
    fn hash_of_successor(&self, state: &State, sums: &Sums, next: &State) -> u128 {
        let mut sums = *sums;
        let sums = &mut sums[..self.moves.members.protocols.symmetry.len()];
        let mut replace = |old: &[u128], new: &[u128]| {
            for (sum, (old, new)) in sums.iter_mut().zip(old.iter().zip(new)) {
                *sum = sum.wrapping_sub(*old).wrapping_add(*new);
            }
        };
        for (old, new) in state.members.iter().zip(&next.members).filter(|(old, new)| old != new) {
            replace(self.moves.members.hashes(*old), self.moves.members.hashes(*new));
        }
        for (old, new) in state.queues.iter().zip(&next.queues).filter(|(old, new)| old != new) {
            for (old, new) in old.iter().zip(new).filter(|(old, new)| old != new) {
                replace(self.queues.hashes(*old), self.queues.hashes(*new));
            }
        }
        let smallest = sums.iter().copied().min().expect("the identity is a renaming");
        smallest.wrapping_add(u128::from(next.elections) << 8 | u128::from(next.heartbeats))
    }

    /// Adds a counterexample for each violation in a transition that is the first of its kind.
    fn add_counterexamples(
        &mut self,
        transition: &Transition,
        next: &State,
        origins: &[(u32, u32)],
        last: (u32, u32),
        found: &mut Vec<Counterexample>,
    ) {
        let members = &self.moves.members;
        let history = |node: NodeIx| &members.get(next.members[node.index() - 1]).history;
        let all = members.setup.running_nodes().map(|node| *history(node));
        let winners = check_winners(&members.setup, members.setup.candidates().map(history), all);
        let violations = self.moves.get(transition.move_index).step.visible.violations.iter().chain(&winners);
        let is_new = |new: &Violation, found: &[Counterexample]| {
            found.iter().all(|it| it.violation.kind() != new.kind())
        };
        for violation in violations.filter(|it| is_new(it, found)).cloned().collect::<Vec<_>>() {
            let path = std::iter::successors(Some(last), |(state, _)| {
                (*state != 0).then(|| origins[*state as usize])
            });
            let mut choices: Vec<usize> = path.map(|(_, choice)| choice as usize).collect();
            choices.reverse();
            if is_new(&violation, found) {
                found.push(Counterexample { violation, steps: trace::steps(self, &choices) });
            }
        }
    }
}
