//! Tests which timeline entries a harm needs, by repeating the run without them.
//!
//! | Module | Contents |
//! |---|---|
//! | `trials` | the reruns, with the original's seed and with others |
//! | `wording` | their results as remarks and JSON |

mod trials;
mod wording;

use std::cmp::Reverse;

use rcsim_observe::{ActionKind, ActionSubject, Place, Summary};
use rcsim_protocol::SharedSort;

use super::cause::Cause;
use super::measure::Measure;
use crate::causality::Execution;
use crate::node_states::RecordedRun;
use trials::{Odds, Omission, Trials};

/// The most decisive entries that are added to a cause which does not name them.
const ENTRIES_ADDED: usize = 2;

/// Timeline entries that are left out together, such as a crash and its restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suspect {
    /// Their ids. The first one names the suspect.
    pub entries: Vec<String>,
}

/// Repeats a run with the same plan.
pub trait Reruns {
    /// All that can be left out.
    fn suspects(&self) -> Vec<Suspect>;
    /// The most reruns for one explanation.
    fn budget(&self) -> usize;
    /// The run without these entries, with `seed_offset` added to its seed. It may end at `until_ns`. `None` if it could
    /// not be finished.
    fn without(&self, omitted: &[&Suspect], seed_offset: u64, until_ns: Option<u64>) -> Option<Summary>;
}

/// For an explanation that rests on the recorded events alone.
pub struct NoReruns;

impl Reruns for NoReruns {
    fn suspects(&self) -> Vec<Suspect> {
        Vec::new()
    }

    fn budget(&self) -> usize {
        0
    }

    fn without(&self, _: &[&Suspect], _: u64, _: Option<u64>) -> Option<Summary> {
        None
    }
}

/// What the experiments look for.
pub(super) struct Harm {
    pub(super) measure: Measure,
    /// The time up to which an entry can have added to it, in ns.
    pub(super) until_ns: u64,
    /// The expectation that it broke. Another seed has the same harm only if it misses that too.
    pub(super) expectation: Option<Measure>,
    /// The master whose restart came before a failover, if that is part of the cause.
    pub(super) restarted_master: Option<Place>,
}

/// What became of the harm without some entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RerunOutcome {
    /// No seed has it any more.
    Gone,
    /// It is clearly less with every seed. This amount is left with the original's.
    Smaller(u64),
    /// This amount is left with the original's seed, which is none or clearly less. Other seeds have not settled why.
    Unconfirmed(u64),
    /// It is gone or smaller with the original's seed, but not with another.
    Luck,
    Remains,
    /// The rerun did not finish, or cannot show the harm.
    NotJudged,
    /// The budget ran out first.
    NotTried,
}

/// A suspect, and the runs without it alone.
struct Single<'a> {
    suspect: Suspect,
    /// Its last execution before the harm ended.
    last: Execution<'a>,
    /// Whether it is among the recorded steps that led to the harm.
    is_recorded: bool,
    outcome: RerunOutcome,
}

/// The runs without several suspects.
struct Joint {
    /// Their indexes.
    members: Vec<usize>,
    outcome: RerunOutcome,
    /// Whether the budget was enough to put back every suspect that makes no difference.
    is_minimal: bool,
}

/// The results of the reruns for one harm.
pub(super) struct Experiments<'a> {
    measure: Measure,
    amount: u64,
    budget: usize,
    /// In order of time.
    singles: Vec<Single<'a>>,
    /// Only if no single suspect is needed.
    joint: Option<Joint>,
    odds: Option<Odds>,
}

impl<'a> Experiments<'a> {
    /// Tries the entries that acted in time: first those among the records in `steps`, and the latest first.
    pub(super) fn run(
        run: RecordedRun<'a>,
        reruns: &dyn Reruns,
        harm: &Harm,
        steps: &[usize],
    ) -> Experiments<'a> {
        let mut all = Experiments {
            measure: harm.measure.clone(),
            amount: harm.measure.of(&run).unwrap_or(0),
            budget: reruns.budget(),
            singles: suspects(run, reruns, harm, steps),
            joint: None,
            odds: None,
        };
        let mut order: Vec<usize> = (0..all.singles.len()).collect();
        order.shared_sort_by_key(|index| Reverse((all.singles[*index].is_recorded, *index)));
        let mut trials = Trials::new(reruns, run.summary, harm);
        all.try_each(&mut trials, &order);
        if trials.runs_left() > 0 && order.len() > 1 && !all.has_single_cause() {
            all.joint = Some(all.smallest_set(&mut trials, &order));
        }
        all.odds = trials.odds();
        all
    }

    /// The starts of the entries without which the harm is gone or smaller.
    pub(super) fn causes(&self) -> impl Iterator<Item = Execution<'a>> {
        (0..self.singles.len()).filter(|index| self.matters(*index)).map(|index| self.singles[index].last)
    }

    /// Adds the last decisive entries that a cause does not name. A plain restart only reveals earlier damage.
    pub(super) fn complete(&self, mut cause: Cause) -> Cause {
        let is_missing = |single: &&Single<'_>| {
            let is_confirmed = matches!(single.outcome, RerunOutcome::Gone | RerunOutcome::Smaller(_));
            is_confirmed
                && self.is_decisive(single.outcome)
                && !single.last.is_plain_restart()
                && !cause.names(single.last)
        };
        let missing = Vec::from_iter(self.singles.iter().filter(is_missing).map(|single| single.last));
        for entry in &missing[missing.len().saturating_sub(ENTRIES_ADDED)..] {
            cause.insert(*entry);
        }
        cause
    }

    /// Whether the harm needs none of the suspects.
    pub(super) fn needs_no_entry(&self) -> bool {
        match &self.joint {
            Some(joint) => joint.outcome.is_unneeded(),
            None => self.singles.len() < 2 && self.singles.iter().all(|single| single.outcome.is_unneeded()),
        }
    }

    /// The fault numbers of the entries that merely coincided with the harm. That an entry stopped or started a process is
    /// recorded, whatever would have happened without it.
    pub(super) fn bystanders(&self) -> Vec<u32> {
        if !self.has_single_cause() && self.joint.is_none() && !self.needs_no_entry() {
            return Vec::new();
        }
        let is_joint = |index: usize| {
            self.joint
                .as_ref()
                .is_some_and(|joint| joint.members.contains(&index) && !joint.outcome.is_unneeded())
        };
        let idle = self.singles.iter().enumerate().filter(|(index, single)| {
            single.outcome.is_unneeded()
                && !is_joint(*index)
                && single.last.kind.subject() != ActionSubject::Process
        });
        idle.map(|(_, single)| single.last.number).collect()
    }

    /// Every suspect gets a rerun with the original's seed before any gets one with another.
    fn try_each(&mut self, trials: &mut Trials<'_>, order: &[usize]) {
        for index in order {
            // The last rerun is kept for all of them together.
            if trials.runs_left() > 1 || self.budget == 1 || self.has_single_cause() {
                self.singles[*index].outcome = trials.try_without(&self.omission(&[*index]));
            }
        }
        let is_waiting =
            |index: &&usize| matches!(self.singles[**index].outcome, RerunOutcome::Unconfirmed(_));
        let waiting = Vec::from_iter(order.iter().filter(is_waiting).copied());
        for index in &waiting {
            let outcome = self.singles[*index].outcome;
            self.singles[*index].outcome = trials.confirm(&self.omission(&[*index]), outcome, waiting.len());
        }
    }

    /// Leaves out all suspects. If the harm is gone then, puts back those that do not bring it back, the least likely first.
    fn smallest_set(&self, trials: &mut Trials<'_>, order: &[usize]) -> Joint {
        let mut test = |members: &[usize]| {
            let omission = self.omission(members);
            let outcome = trials.try_without(&omission);
            trials.confirm(&omission, outcome, order.len())
        };
        let mut members: Vec<usize> = (0..order.len()).collect();
        let outcome = test(&members);
        let mut is_minimal = outcome == RerunOutcome::Gone;
        for index in order.iter().rev() {
            let fewer: Vec<usize> = members.iter().copied().filter(|member| member != index).collect();
            if outcome != RerunOutcome::Gone || fewer.len() < 2 {
                continue;
            }
            match test(&fewer) {
                RerunOutcome::Gone => members = fewer,
                RerunOutcome::NotTried | RerunOutcome::Unconfirmed(0) => is_minimal = false,
                _ => {}
            }
        }
        Joint { members, outcome, is_minimal }
    }

    fn omission(&self, indexes: &[usize]) -> Omission<'_> {
        let members = || indexes.iter().map(|index| &self.singles[*index]);
        Omission {
            suspects: members().map(|single| &single.suspect).collect(),
            is_restart: indexes.len() == 1 && members().all(|single| single.last.kind == ActionKind::Restart),
            is_recorded: members().any(|single| single.is_recorded),
        }
    }

    fn has_single_cause(&self) -> bool {
        self.singles.iter().any(|single| self.is_decisive(single.outcome))
    }

    /// Whether at least three quarters of the harm are gone, and no other seed says otherwise.
    fn is_decisive(&self, outcome: RerunOutcome) -> bool {
        match outcome {
            RerunOutcome::Gone => true,
            RerunOutcome::Smaller(left) | RerunOutcome::Unconfirmed(left) => left <= self.amount / 4,
            _ => false,
        }
    }

    fn matters(&self, index: usize) -> bool {
        let is_joint = |joint: &Joint| joint.is_minimal && joint.members.contains(&index);
        matches!(self.singles[index].outcome, RerunOutcome::Gone | RerunOutcome::Smaller(_))
            || self.joint.as_ref().is_some_and(is_joint)
    }
}

impl RerunOutcome {
    /// Whether some seed has the harm without these entries.
    fn is_unneeded(self) -> bool {
        matches!(self, RerunOutcome::Remains | RerunOutcome::Luck)
    }
}

/// The suspects that acted in time to add to the harm, in order of time.
fn suspects<'a>(run: RecordedRun<'a>, reruns: &dyn Reruns, harm: &Harm, steps: &[usize]) -> Vec<Single<'a>> {
    let recorded: Vec<Execution<'_>> =
        steps.iter().filter_map(|record| Execution::of(run, *record)).collect();
    let mut singles = Vec::new();
    for suspect in reruns.suspects() {
        let last_of = |id: &String| Execution::last(run, harm.until_ns, &|it| it.ledger.id == *id);
        let Some(last) = suspect.entries.iter().find_map(last_of) else { continue };
        if !suspect.entries.iter().any(|id| harm.measure.is_about(id)) {
            let is_recorded = recorded.iter().any(|it| suspect.entries.contains(&it.ledger.id));
            singles.push(Single { suspect, last, is_recorded, outcome: RerunOutcome::NotTried });
        }
    }
    singles.shared_sort_by_key(|single| single.last.record);
    singles
}
