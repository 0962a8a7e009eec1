//! `eventually`: a state must be reached within a time limit, and then last until the next fault or change.
//!
//! During the run only the deadlines are noted. They are judged afterwards, by the periods in which the state was absent.

use rcsim_observe::impact::Downtime;
use rcsim_scenario::State;

use super::state_log::{Absence, OPEN};

/// The time limits of an expectation. One begins each time that its reference event happens.
#[derive(Clone, Debug, Default)]
pub(super) struct TimeLimits {
    all: Vec<TimeLimit>,
    /// The number of those whose deadline has passed.
    passed: usize,
}

/// Times are in ns.
#[derive(Clone, Debug)]
struct TimeLimit {
    start_ns: u64,
    due_ns: u64,
    /// Why the state did not hold at the deadline, if the nodes showed that then.
    why_absent: Option<String>,
}

/// The history of a state in a finished run. All lists are in order of time, in ns.
pub(super) struct Course<'a> {
    pub(super) state: State,
    pub(super) absences: &'a [Absence],
    /// The faults and changes after which the state no longer has to last.
    pub(super) changes_ns: &'a [u64],
    pub(super) downtimes: &'a [Downtime],
    /// The time within which nodes notice that a master is gone.
    pub(super) notice_ns: u64,
    pub(super) end_ns: u64,
}

/// The result of all time limits of an expectation.
#[derive(Clone, Debug)]
pub(super) enum Timeliness {
    /// No time limit has begun.
    Unstarted,
    /// None was missed, but the run ended before a deadline.
    Undecided,
    /// This many were met.
    Met(usize),
    /// This is the first that was missed.
    Missed(Lateness),
}

/// A missed time limit. Times are in ns.
#[derive(Clone, Debug)]
pub(super) struct Lateness {
    pub(super) start_ns: u64,
    /// When the miss was certain.
    pub(super) at_ns: u64,
    pub(super) seen: String,
    pub(super) delay: Delay,
}

/// What became of a state that missed its time limit. Times are in ns.
#[derive(Clone, Debug)]
pub(super) enum Delay {
    /// It was still missing when it was last checked.
    Open { checked_ns: u64, why: String },
    /// It was reached too late.
    Reached { at_ns: u64 },
    /// It was reached in time, and ended again.
    Relapsed { at_ns: u64, why: String },
}

impl TimeLimits {
    pub(super) fn begin(&mut self, start_ns: u64, within_ns: u64) {
        self.all.push(TimeLimit { start_ns, due_ns: start_ns.saturating_add(within_ns), why_absent: None });
    }

    /// Forgets all time limits, because their reference events no longer count.
    pub(super) fn clear(&mut self) {
        *self = TimeLimits::default();
    }

    pub(super) fn next_due_ns(&self) -> Option<u64> {
        self.all.get(self.passed).map(|limit| limit.due_ns)
    }

    pub(super) fn last_due_ns(&self) -> Option<u64> {
        self.all.last().map(|limit| limit.due_ns)
    }

    /// Notes what the nodes show at the deadlines that are due.
    pub(super) fn pass(&mut self, now_ns: u64, why_absent: Option<&str>) {
        while let Some(limit) = self.all.get_mut(self.passed).filter(|limit| limit.due_ns <= now_ns) {
            limit.why_absent = why_absent.map(str::to_owned);
            self.passed += 1;
        }
    }

    pub(super) fn judge(&self, course: &Course<'_>) -> Timeliness {
        let mut result =
            if self.all.is_empty() { Timeliness::Unstarted } else { Timeliness::Met(self.all.len()) };
        for limit in &self.all {
            let released_ns = course.release_ns(limit);
            if released_ns.is_none() && limit.due_ns > course.end_ns {
                result = Timeliness::Undecided;
                continue;
            }
            let overdue = course.absences_after(limit.due_ns);
            if overdue.first().is_some_and(|it| it.from_ns < released_ns.unwrap_or(OPEN)) {
                return Timeliness::Missed(course.lateness(limit, overdue));
            }
        }
        result
    }
}

impl Course<'_> {
    /// The change after which the state no longer has to last; `None` if it must last to the end of the run.
    ///
    /// Before the deadline that is only a change which finds the state regained. A state that has not been lost yet may
    /// hold only because nobody has noticed the fault.
    fn release_ns(&self, limit: &TimeLimit) -> Option<u64> {
        let first_loss_ns = self.absences_after(limit.start_ns).first().map_or(OPEN, |it| it.from_ns);
        let later = &self.changes_ns[self.changes_ns.partition_point(|at_ns| *at_ns <= limit.start_ns)..];
        later.iter().copied().find(|&at_ns| {
            let is_regained = first_loss_ns < at_ns && self.holds_before(at_ns);
            (at_ns >= limit.due_ns || is_regained) && !self.is_outage_unnoticed(at_ns)
        })
    }

    /// The absences that end after this time.
    fn absences_after(&self, at_ns: u64) -> &[Absence] {
        &self.absences[self.absences.partition_point(|it| it.until_ns <= at_ns)..]
    }

    fn holds_before(&self, at_ns: u64) -> bool {
        self.absences_after(at_ns.saturating_sub(1)).first().is_none_or(|it| it.from_ns >= at_ns)
    }

    /// The outage that began before this time, and lasts beyond it.
    fn outage_at(&self, at_ns: u64) -> Option<&Downtime> {
        let next = self.downtimes.partition_point(|it| it.has_ended && it.until_ns <= at_ns);
        self.downtimes.get(next).filter(|it| it.from_ns < at_ns)
    }

    /// Whether the nodes report the cluster as up, although slots have just gone down.
    fn is_outage_unnoticed(&self, at_ns: u64) -> bool {
        self.state == State::ClusterOk
            && self.holds_before(at_ns)
            && self.outage_at(at_ns).is_some_and(|outage| at_ns - outage.from_ns <= self.notice_ns)
    }

    /// `overdue` are the absences that end after the deadline.
    fn lateness(&self, limit: &TimeLimit, overdue: &[Absence]) -> Lateness {
        let Absence { from_ns, first_why: why, .. } = overdue[0].clone();
        let (at_ns, seen, delay) = if from_ns <= limit.due_ns {
            let seen = limit.why_absent.clone().unwrap_or(why);
            (limit.due_ns, seen.clone(), self.delay(overdue, limit.due_ns, seen))
        } else if self.is_outage_unnoticed(limit.due_ns) {
            let seen =
                format!("slots were still down at the deadline, and the nodes noticed that later: {why}");
            (from_ns, seen, self.delay(overdue, from_ns, why))
        } else {
            let seen = format!("it was reached, but did not last: {why}");
            (from_ns, seen, Delay::Relapsed { at_ns: from_ns, why })
        };
        Lateness { start_ns: limit.start_ns, at_ns, seen, delay }
    }

    /// What became of a state that was absent at `checked_ns`, for the reason `why`.
    fn delay(&self, overdue: &[Absence], checked_ns: u64, why: String) -> Delay {
        // The few nodes that run in a broken cluster agree with each other for a moment, which is no recovery.
        let is_recovery = |at_ns| self.state == State::ClusterFail || self.outage_at(at_ns).is_none();
        match overdue.iter().find(|it| it.until_ns == OPEN || is_recovery(it.until_ns)) {
            Some(it) if it.until_ns == OPEN => {
                Delay::Open { checked_ns: self.end_ns, why: it.last_why.clone() }
            }
            Some(it) if it.has_exact_end => Delay::Reached { at_ns: it.until_ns },
            _ => Delay::Open { checked_ns, why },
        }
    }
}
