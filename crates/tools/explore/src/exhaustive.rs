//! Goes through the orders of one election, instead of drawing some of them with seeds.
//!
//! | Module | Contents |
//! |---|---|
//! | `change` | one change of a run: a message or a disk is late, a process does not run, or a host loses its power |
//! | `election_log` | what the nodes decided in a run, and what can be changed in it |
//! | `report` | the result as text and as JSON |
//!
//! The search begins with the run of the scenario. Each message of its election (FAIL, a request for votes, a vote) is
//! delayed behind the next step of its receiver, behind the date of the next candidate, or for good; each fsync of a step
//! is answered late; and each host loses its power at each of its steps, once in a run. The runs with a change are changed in
//! turn, behind the last change. Where the nodes have decided the same before, and the same messages are on their way, a change
//! is tried once: the rest of the run would be the same.
//!
//! Runs with few changes come first, so what breaks a promise is as short as possible. Changes are timeline entries: each
//! run is a scenario that can be repeated, explained and shrunk.

mod change;
mod election_log;
mod report;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::Ordering;

use rcsim_observe::Verdict;
use rcsim_runner::{Keep, KnownWeaknesses, Options, Strictness};
use rcsim_scenario::Scenario;
use thiserror::Error;

use crate::coverage::Coverage;
use crate::judged::JudgementTotals;
use crate::outcome::{GroupedFinding, RunConclusion, SeedResult, Weight};
use crate::signature::Signature;
use crate::sweep::{Control, SweepStop};
use crate::sweep_timer::SweepTimer;
use crate::threads;
use change::{RunChange, with_changes};
use election_log::{Decision, ElectionLog, Fork};

/// Number of runs after which new ones are derived from their results.
const ROUND: usize = 256;

/// A search through the orders of an election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exhaustive {
    /// The scenario, with its seed.
    pub scenario: Scenario,
    /// How to treat findings that are known weaknesses.
    pub known_weaknesses: KnownWeaknesses,
    /// Whether a run that did not judge every invariant is inconclusive.
    pub requires_judged: bool,
    /// Maximum number of runs.
    pub runs: u64,
    /// Maximum number of changes in one run.
    pub depth: Option<usize>,
}

/// The results of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Searched {
    /// The number of runs.
    pub runs: u64,
    /// The number of runs that are known and were not made.
    pub left: u64,
    /// The number of elections in which the nodes decided differently, or in another order.
    pub elections: u64,
    /// The maximum number of changes in one run, if that left out any order.
    pub depth: Option<usize>,
    /// Why the search ended.
    pub stop: SweepStop,
    /// How the gravest run ended.
    pub gravest: RunConclusion,
    /// The invariants that some run did not judge, as a list of ids.
    pub unjudged: Option<String>,
    /// For each finding the shortest run that shows it.
    pub findings: Vec<ShortestRun>,
}

/// The shortest run that shows a finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShortestRun {
    /// The finding.
    pub found: GroupedFinding,
    /// The number of runs with this finding.
    pub runs: u64,
    /// What is different from the run of the original scenario, in words.
    pub changes: Vec<String>,
    /// The scenario of this run.
    pub scenario: Scenario,
}

/// The scenario has no election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error(
    "no replica starts an election in this run: --exhaustive needs a scenario in which a master fails, such as \
     library/two-candidates-three-voters"
)]
pub struct NoElection;

/// A finished run.
struct TriedRun {
    result: SeedResult,
    has_election: bool,
    decisions: Vec<Decision>,
    next: Vec<(Fork, RunChange)>,
}

impl Exhaustive {
    /// Searches until all orders are done, the runs or the time are used up, or Ctrl-C. Only the time and Ctrl-C can make the
    /// result depend on the machine. `progress` is called with the numbers of runs that are done and that are left so far.
    ///
    /// # Errors
    /// The scenario has no election.
    pub fn run(
        &self,
        control: &Control<'_>,
        progress: &mut dyn FnMut(u64, u64),
    ) -> Result<Searched, NoElection> {
        let timer = SweepTimer::start();
        let is_interrupted = || control.interrupted.load(Ordering::Relaxed);
        let in_time = || control.budget.is_none_or(|budget| timer.elapsed() < budget);
        let mut search = OrderSearch { waiting: VecDeque::from([Vec::new()]), ..OrderSearch::default() };
        while search.runs < self.runs && !search.waiting.is_empty() && in_time() && !is_interrupted() {
            let round = search.next_round(self.runs);
            let mut results: Vec<Option<TriedRun>> = round.iter().map(|_| None).collect();
            threads::for_each(
                control.jobs,
                &round,
                &|| in_time() && !is_interrupted(),
                &|changes| self.run_once(changes, &|| !is_interrupted()),
                &mut |index, result| results[index] = Some(result),
                &mut || {},
            );
            for (changes, result) in round.into_iter().zip(results) {
                match result {
                    Some(run) if changes.is_empty() && !run.has_election => return Err(NoElection),
                    Some(run) => search.add(self, &changes, run),
                    None => search.waiting.push_back(changes),
                }
            }
            progress(search.runs, search.waiting.len() as u64);
        }
        let stop = match (search.waiting.is_empty(), is_interrupted()) {
            (true, _) => SweepStop::Complete,
            (_, true) => SweepStop::Interrupted,
            _ => SweepStop::Budget,
        };
        Ok(search.finish(stop))
    }

    /// `None` if it was aborted.
    fn run_once(&self, changes: &[RunChange], go_on: &dyn Fn() -> bool) -> Option<TriedRun> {
        let scenario = with_changes(&self.scenario, changes);
        let seed = scenario.seed.unwrap_or(1);
        let options =
            Options { keep: Keep::Nothing, known_weaknesses: self.known_weaknesses, ..Options::seeded(seed) };
        let run = threads::guarded(|| {
            let mut log = ElectionLog::default();
            let mut summary = rcsim_runner::run_observed(&scenario, &options, go_on, &mut log);
            // Other values would lead to other elections than those that the search is to cover.
            let strictness =
                Strictness { requires_judged: self.requires_judged, skips_assumptions: true, repeats: false };
            rcsim_runner::judge_on_model(&mut summary, &scenario, &options, strictness, go_on);
            (SeedResult::of(&scenario, &options, &summary, Coverage::default()), log)
        });
        let (result, log) =
            run.unwrap_or_else(|message| (SeedResult::of_bug(seed, &message), ElectionLog::default()));
        go_on().then(|| TriedRun {
            result,
            has_election: log.has_election(),
            next: log.next_changes(changes),
            decisions: log.decisions(),
        })
    }
}

/// The state of a search.
#[derive(Default)]
struct OrderSearch {
    runs: u64,
    gravest: Option<RunConclusion>,
    judgements: JudgementTotals,
    /// The depth at which changes were left out.
    cut_at: Option<usize>,
    /// Runs to be made, by their changes; those with few changes first.
    waiting: VecDeque<Vec<RunChange>>,
    /// The changes that were tried, with the state in which they begin.
    forks: BTreeSet<Fork>,
    elections: BTreeSet<Vec<Decision>>,
    findings: BTreeMap<(Signature, Weight), ShortestRun>,
}

impl OrderSearch {
    fn next_round(&mut self, most: u64) -> Vec<Vec<RunChange>> {
        let left = usize::try_from(most - self.runs).unwrap_or(usize::MAX);
        let count = self.waiting.len().min(ROUND).min(left);
        self.waiting.drain(..count).collect()
    }

    fn add(&mut self, search: &Exhaustive, changes: &[RunChange], run: TriedRun) {
        self.runs += 1;
        self.gravest = self.gravest.max(Some(run.result.ended));
        self.judgements.add(run.result.seed, run.result.judgement.as_ref());
        self.elections.insert(run.decisions);
        for found in run.result.findings {
            let key = (found.signature.clone(), found.weight);
            let shortest = self.findings.entry(key).or_insert_with(|| ShortestRun {
                found,
                runs: 0,
                changes: changes.iter().map(|change| change.in_words(&search.scenario)).collect(),
                scenario: with_changes(&search.scenario, changes),
            });
            shortest.runs += 1;
        }
        for (fork, change) in run.next {
            if search.depth == Some(changes.len()) {
                if !self.forks.contains(&fork) {
                    self.cut_at = search.depth;
                }
            } else if self.forks.insert(fork) {
                self.waiting.push_back(changes.iter().copied().chain([change]).collect());
            }
        }
    }

    fn finish(self, stop: SweepStop) -> Searched {
        let least = if stop == SweepStop::Complete { Verdict::Passed } else { Verdict::Unknown };
        Searched {
            runs: self.runs,
            left: self.waiting.len() as u64,
            elections: self.elections.len() as u64,
            depth: self.cut_at,
            stop,
            gravest: self.gravest.max(Some(RunConclusion::Judged(least))).expect("at least this one"),
            unjudged: self.judgements.unjudged_ids(),
            findings: self.findings.into_values().collect(),
        }
    }
}

#[cfg(test)]
mod tests;
