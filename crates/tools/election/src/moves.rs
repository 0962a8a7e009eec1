//! Moves: a member's silent steps, merged into its next step.
//!
//! A step is silent if it needs no message, sends none, breaks no property and counts against no bound: a timer runs out,
//! or a voter flags the master as FAIL. No other node can notice when it happens, so it is put off until the node's next
//! step that is not silent. A state therefore *covers* all states that its silent steps lead to. A move is left out if
//! another move has the same visible effects and covers its result; and a message that changes nothing stays on its link,
//! because it can be lost later.

use std::ops::Range;
use std::rc::Rc;

use crate::member::{MemberId, MemberStep, Members, Visible};
use crate::protocol::MessageId;

/// Silent steps of a member, and then one other step.
#[derive(Clone, Debug)]
pub(crate) struct Move {
    pub(crate) silent: Vec<MemberStep>,
    pub(crate) step: MemberStep,
}

/// The members that silent steps lead to, each with the fewest such steps. The member itself comes first.
type Covered = Rc<[(MemberId, Vec<MemberStep>)]>;

/// The remembered results for one member.
#[derive(Clone, Default)]
struct Known {
    own_steps: Option<Rc<[MemberStep]>>,
    covered: Option<Covered>,
    /// The moves without a message, and those for each message.
    moves: Vec<(Option<MessageId>, Range<usize>)>,
    after_other_crash: Option<MemberId>,
}

/// All moves that the search has needed.
pub(crate) struct Moves {
    pub(crate) members: Members,
    /// If this is false, every step is a move of its own.
    merges_silent_steps: bool,
    all: Vec<Move>,
    known: Vec<Known>,
}

impl Moves {
    pub(crate) fn new(members: Members, merges_silent_steps: bool) -> Moves {
        Moves { members, merges_silent_steps, all: Vec::new(), known: Vec::new() }
    }

    pub(crate) fn get(&self, index: usize) -> &Move {
        &self.all[index]
    }

    /// The indices of a member's moves that handle `message`, or that need no message.
    #[inline]
    pub(crate) fn of(&mut self, id: MemberId, message: Option<MessageId>) -> Range<usize> {
        match self.known(id).moves.iter().find(|known| known.0 == message) {
            Some((_, range)) => range.clone(),
            None => self.add_moves(id, message),
        }
    }

    /// See [`Members::after_other_crash`].
    pub(crate) fn after_other_crash(&mut self, id: MemberId) -> MemberId {
        let after = self.known(id).after_other_crash.unwrap_or_else(|| self.members.after_other_crash(id));
        *self.known(id).after_other_crash.insert(after)
    }

    /// The members that `id` covers.
    pub(crate) fn covered(&mut self, id: MemberId) -> Covered {
        if let Some(covered) = &self.known(id).covered {
            return Rc::clone(covered);
        }
        let mut covered = vec![(id, Vec::new())];
        let mut next = 0;
        while self.merges_silent_steps && next < covered.len() {
            for step in
                self.own_steps(covered[next].0).iter().filter(|step| step.visible == Visible::default())
            {
                if covered.iter().all(|(known, _)| *known != step.after) {
                    let path = covered[next].1.iter().chain([step]).cloned().collect();
                    covered.push((step.after, path));
                }
            }
            next += 1;
        }
        Rc::clone(self.known(id).covered.insert(covered.into()))
    }

    #[inline(never)]
    fn add_moves(&mut self, id: MemberId, message: Option<MessageId>) -> Range<usize> {
        let mut moves: Vec<Move> = Vec::new();
        for (start, silent) in self.covered(id).iter() {
            let steps = match message {
                Some(message) => self.members.receiving_steps(*start, message),
                None => self.own_steps(*start).to_vec(),
            };
            for step in steps {
                let is_idle = step.visible == Visible::default() && self.covers(id, step.after);
                if (is_idle && self.merges_silent_steps)
                    || moves.iter().any(|kept| self.replaces(&kept.step, &step))
                {
                    continue;
                }
                moves.retain(|kept| !self.replaces(&step, &kept.step));
                moves.push(Move { silent: silent.clone(), step });
            }
        }
        let range = self.all.len()..self.all.len() + moves.len();
        self.all.extend(moves);
        self.known(id).moves.push((message, range.clone()));
        range
    }

    fn replaces(&mut self, one: &MemberStep, other: &MemberStep) -> bool {
        one.visible == other.visible && self.covers(one.after, other.after)
    }

    fn covers(&mut self, one: MemberId, other: MemberId) -> bool {
        one == other || self.covered(one).iter().any(|(covered, _)| *covered == other)
    }

    fn own_steps(&mut self, id: MemberId) -> Rc<[MemberStep]> {
        let steps = self.known(id).own_steps.clone().unwrap_or_else(|| self.members.own_steps(id).into());
        Rc::clone(self.known(id).own_steps.insert(steps))
    }

    #[inline]
    fn known(&mut self, id: MemberId) -> &mut Known {
        let index = id.0 as usize;
        if self.known.len() <= index {
            self.known.resize(index + 1, Known::default());
        }
        &mut self.known[index]
    }
}
