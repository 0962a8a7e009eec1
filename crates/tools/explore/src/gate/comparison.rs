//! Decides what a pair says about a mark. Each run gives a [`Reading`], and one table compares the two.
//!
//! A blind spot that both runs have favours neither build, so what they show despite it is compared.

use super::mark::{Mark, Side};
use super::pair::Pair;
use super::setbacks::Setback;

/// The invariant without which lost writes are not counted.
const NO_LOST_WRITE: &str = "S10";

/// What one run of a pair says about a mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reading {
    Seen,
    Absent,
    /// The run had no chance to show it: one that crashed early loses no writes later, one whose failover failed needs no
    /// sync, and one that a fault kept from judging an invariant has no finding.
    Prevented,
    /// A blind spot may hide it, or feign it.
    Unobservable,
}

/// One run against the other, in one mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    Worse,
    Equal,
    Better,
    Incomparable,
}

impl Pair {
    pub(super) fn standing(&self, side: Side, mark: &Mark) -> Standing {
        use Reading::{Absent, Prevented, Seen, Unobservable};
        match (self.reading(side, mark), self.reading(side.other(), mark)) {
            (Seen, Absent) => Standing::Worse,
            (Absent, Seen) => Standing::Better,
            (Seen, Seen) | (Absent, Absent) | (Prevented, _) | (_, Prevented) => Standing::Equal,
            (Unobservable, _) | (_, Unobservable) => Standing::Incomparable,
        }
    }

    /// Whether the pair is evidence against this side.
    pub(super) fn accuses(&self, side: Side, mark: &Mark) -> bool {
        self.standing(side, mark) == Standing::Worse
    }

    /// The marks of the patched build that may be regressions, but that a blind spot keeps from being compared.
    pub(super) fn uncompared(&self) -> impl Iterator<Item = Mark> {
        self.runs(Side::Patched).flat_map(|run| run.candidates()).filter(|mark| {
            self.is_compared()
                && self.shows(Side::Patched, mark)
                && self.standing(Side::Patched, mark) == Standing::Incomparable
        })
    }

    pub(super) fn reading(&self, side: Side, mark: &Mark) -> Reading {
        let pair = self.judging(mark);
        if pair.shows(side, mark) {
            return if pair.may_feign(side, mark) { Reading::Unobservable } else { Reading::Seen };
        }
        if pair.hides(side, mark) {
            return Reading::Unobservable;
        }
        let (doubtful, sure): (Vec<Mark>, Vec<Mark>) =
            pair.of(side).candidates().filter(|own| pair.prevents(side, own, mark)).partition(|own| {
                pair.may_feign(side, own)
                    || pair.hides(side.other(), own)
                    || pair.may_rename(side.other(), own)
            });
        // Both builds have a known weakness, so it says nothing if one could not be watched, even if neither was to the end.
        let is_unwatched = matches!(mark, Mark::Weakness(it) if pair.of(side).unobserved.contains(&it.id));
        if !sure.is_empty() || is_unwatched {
            Reading::Prevented
        } else if !doubtful.is_empty() || pair.may_rename(side, mark) {
            Reading::Unobservable
        } else {
            Reading::Absent
        }
    }

    /// Runs that do not differ clearly, as in a count within its margin, both show a mark or both do not.
    fn shows(&self, side: Side, mark: &Mark) -> bool {
        Side::BOTH.iter().any(|any| self.judging(mark).of(*any).has_like(mark))
            && !self.has_alone(side.other(), mark)
    }

    /// The blind spots of this side that the other does not have.
    fn own_blind_spots(&self, side: Side) -> impl Iterator<Item = &str> {
        self.of(side)
            .blind_spots()
            .filter(move |id| self.of(side.other()).blind_spots().all(|its| its != *id))
    }

    /// Whether this side does not show the invariant or expectation that the mark comes from.
    fn hides(&self, side: Side, mark: &Mark) -> bool {
        let source = if mark.is_loss() { Some(NO_LOST_WRITE) } else { mark.violated() };
        self.own_blind_spots(side).any(|id| Some(id) == source)
    }

    /// Any blind spot can hide the end of an outage, or the cause of a failover. It adds no lost write and no event.
    fn may_feign(&self, side: Side, mark: &Mark) -> bool {
        matches!(mark, Mark::Damage(_) | Mark::Outage | Mark::Setback(Setback::NeedlessFailovers))
            && self.own_blind_spots(side).next().is_some()
    }

    /// Whether this side may lack the mark only because a blind spot of either run has changed the cause of something.
    fn may_rename(&self, side: Side, mark: &Mark) -> bool {
        let is_cause = match mark {
            Mark::Loss(_) => self.of(side).marks.keys().any(Mark::is_loss),
            _ => matches!(mark, Mark::Exemption(_)),
        };
        is_cause && Side::BOTH.iter().any(|any| self.own_blind_spots(*any).next().is_some())
    }

    /// Whether `own` is a mark of this side alone, and may have kept its run from showing `mark`.
    fn prevents(&self, side: Side, own: &Mark, mark: &Mark) -> bool {
        let can_prevent = match (own, mark) {
            (Mark::Unjudged(id), _) => mark.violated() == Some(id),
            (Mark::Exemption(_), _) => false,
            // Nothing excuses a blind spot of the patched build, because any failure may be behind it.
            (_, Mark::Unjudged(id)) if own.violated() == Some(id) || self.is_blind_spot(mark) => false,
            _ => own.tier() < mark.tier(),
        };
        can_prevent
            && if own.is_relative() {
                self.has_alone(side, own)
            } else {
                !self.of(side.other()).has_like(own)
            }
    }
}
