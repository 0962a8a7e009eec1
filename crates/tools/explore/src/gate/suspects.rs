//! Chooses the differences that get a trial.
//!
//! A patch that only shifts timing makes common marks appear on either side at random, and trials for all of them
//! would leave no time for new seeds. So a mark gets a further trial each time that its suspects double, and for every
//! two by which they outnumber those of the other side. Setbacks differ in most such pairs, so they get a trial only
//! while one side has more than twice the suspects of the other.

use std::collections::BTreeMap;

use super::mark::{Mark, Side};
use super::pair::Pair;

/// The further trials of a grave mark of the patched build. The first plans that show it may reproduce it badly.
const EXTRA_FOR_GRAVE: u64 = 3;

/// A difference that is due for a trial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Case {
    pub(super) seed: u64,
    /// The side that has the marks.
    pub(super) side: Side,
    /// At least one, the gravest first.
    pub(super) marks: Vec<Mark>,
}

/// The suspects of all pairs so far. The cases depend only on the pairs and their order, never on a trial.
#[derive(Debug, Default)]
pub(super) struct Suspects {
    marks: BTreeMap<(Side, Mark), History>,
    pub(super) cases: Vec<Case>,
}

#[derive(Clone, Copy, Debug, Default)]
struct History {
    suspects: u64,
    trials: u64,
}

impl Suspects {
    /// Adds the next pair.
    pub(super) fn add(&mut self, seed: u64, pair: &Pair) {
        for side in Side::BOTH {
            let mut marks = pair.suspects(side);
            // The other marks of a run with a grave one are probably its consequences.
            if marks.first().is_some_and(Mark::is_grave) {
                marks.retain(Mark::is_grave);
            }
            marks.retain(|mark| self.grants_trial(side, mark));
            if !marks.is_empty() {
                self.cases.push(Case { seed, side, marks });
            }
        }
    }

    fn grants_trial(&mut self, side: Side, mark: &Mark) -> bool {
        let opposite = self.marks.get(&(side.other(), mark.clone())).map_or(0, |it| it.suspects);
        let history = self.marks.entry((side, mark.clone())).or_default();
        history.suspects += 1;
        let extra = if side == Side::Patched && mark.is_grave() { EXTRA_FOR_GRAVE } else { 0 };
        let surplus = history.suspects.saturating_sub(opposite);
        let doublings = u64::from(history.suspects.ilog2());
        let is_granted = match mark {
            Mark::Setback(_) => history.trials <= 2 * doublings && history.suspects > 2 * opposite,
            _ => history.trials <= extra + doublings + surplus / 2,
        };
        history.trials += u64::from(is_granted);
        is_granted
    }
}
