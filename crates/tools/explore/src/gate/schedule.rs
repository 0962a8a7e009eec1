//! Executes a gate: hands pairs and trials to the threads, and stores their results. Regressions come first, then
//! shrinking, and cures get the time that is left.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rcsim_protocol::Gather;
use rcsim_runner::ServerError;
use rcsim_scenario::Scenario;

use super::builds::Bench;
use super::conclusion::{Basis, Change, ChangeKind, Conclusion};
use super::evidence::Evidence;
use super::mark::Side;
use super::pair::Pair;
use super::reproducer::Reproducer;
use super::suspects::{Case, Suspects};
use super::trial::GateTrial;
use super::{Gate, GateError, GateProgress, Gated};
use crate::folder::{Folder, FolderError};
use crate::outcome::{RunConclusion, SeedResult};
use crate::sweep::{Control, SweepStop, Swept};
use crate::sweep_timer::SweepTimer;
use crate::tally::Tally;
use crate::threads::{self, Dispatcher};

/// After its budget, a gate may finish its trials and shrink for half as long again, and at least for this long.
const LEAST_OVERTIME: Duration = Duration::from_secs(60);
/// A gate gives up if a build ends in an error in each of this many first pairs.
const HOPELESS_PAIRS: usize = 3;
/// The number of regressions that get a reproducer. Further ones are mostly the same bug.
const REPRODUCED: usize = 3;

pub(super) fn run(
    gate: &Gate,
    bench: &dyn Bench,
    control: &Control<'_>,
    mut folder: Option<&mut Folder>,
    progress: &mut dyn FnMut(GateProgress<'_>, Duration),
) -> Result<Gated, GateError> {
    let seed = gate.sweep.seeds.first();
    let cannot_run =
        |error: ServerError| GateError::CannotRun { seed, side: Side::Patched, error: error.to_string() };
    bench.plan(&gate.sweep, seed).map_err(cannot_run)?;
    let mut tally = Tally::default();
    let stored = folder.as_mut().map(|folder| Evidence::read(folder, &mut |result| tally.add(result)));
    let evidence = Evidence { is_settled: false, ..stored.transpose()?.unwrap_or_default() };
    let clock = Clock { control, timer: SweepTimer::start(), is_decided: AtomicBool::new(false) };
    let mut search = Search {
        gate,
        clock: &clock,
        folder,
        progress,
        evidence,
        tally,
        begun: 0,
        examined: 0,
        suspects: Suspects::default(),
        accused: Side::Patched,
        on_trial: Vec::new(),
        unwritten: Vec::new(),
        has_compared: false,
        fresh: 0,
        failure: None,
    };
    search.has_compared = search.evidence.pairs.values().any(Pair::is_compared);
    search.store_evidence();
    search.examine();
    search.dispatch(bench, Side::Patched);
    search.finish(bench)
}

fn plan(gate: &Gate, bench: &dyn Bench, seed: u64) -> Scenario {
    bench.plan(&gate.sweep, seed).expect("only the first plan asks the binary for its commands")
}

/// Decides what may still run.
struct Clock<'a> {
    control: &'a Control<'a>,
    timer: SweepTimer,
    /// Set when further pairs and trials are of no use.
    is_decided: AtomicBool,
}

impl Clock<'_> {
    fn is_interrupted(&self) -> bool {
        self.control.interrupted.load(Ordering::Relaxed)
    }

    fn may_begin_pair(&self) -> bool {
        self.control.budget.is_none_or(|budget| self.timer.elapsed() < budget)
    }

    fn may_run(&self) -> bool {
        let is_in_time = |budget: Duration| self.timer.elapsed() < budget + LEAST_OVERTIME.max(budget / 2);
        !self.is_interrupted() && self.control.budget.is_none_or(is_in_time)
    }

    fn may_search(&self) -> bool {
        self.may_run() && !self.is_decided.load(Ordering::Relaxed)
    }

    fn decide(&self) {
        self.is_decided.store(true, Ordering::Relaxed);
    }
}

enum Job {
    Pair(u64),
    Trial(Case, Box<Pair>),
}

enum Done {
    /// The patched build's result, with its pair.
    Pair(Box<SeedResult>),
    Trial(Case, GateTrial),
}

impl Job {
    /// `None` if it was aborted.
    fn run(self, gate: &Gate, bench: &dyn Bench, go_on: &dyn Fn() -> bool) -> Option<Done> {
        match self {
            Job::Pair(seed) => {
                Some(Done::Pair(Box::new(bench.examine(&plan(gate, bench, seed), seed, go_on)?)))
            }
            Job::Trial(case, pair) => {
                let trial = GateTrial::run(bench, &plan(gate, bench, case.seed), &case, &pair, go_on)?;
                Some(Done::Trial(case, trial))
            }
        }
    }
}

/// A gate in progress.
struct Search<'a, 'f, 'p> {
    gate: &'a Gate,
    clock: &'a Clock<'a>,
    folder: Option<&'f mut Folder>,
    progress: &'p mut dyn FnMut(GateProgress<'_>, Duration),
    evidence: Evidence,
    tally: Tally,
    /// The number of seeds that have begun.
    begun: u64,
    /// The number of seeds that have been passed to `suspects`.
    examined: u64,
    suspects: Suspects,
    /// The side whose cases are tried now.
    accused: Side,
    on_trial: Vec<Case>,
    /// Results are stored only once a pair has run on both builds. Before that, an error is probably the machine's.
    unwritten: Vec<SeedResult>,
    has_compared: bool,
    fresh: u64,
    failure: Option<FolderError>,
}

impl Dispatcher<Job, Option<Done>> for Search<'_, '_, '_> {
    fn next(&mut self) -> Option<Job> {
        self.clock.may_search().then(|| self.next_trial().or_else(|| self.next_pair()))?
    }

    fn take(&mut self, done: Option<Done>) {
        match done {
            Some(Done::Pair(result)) => self.take_pair(*result),
            Some(Done::Trial(case, trial)) => self.take_trial(&case, trial),
            None => {}
        }
        self.examine();
    }

    fn tick(&mut self) {
        let pairs = self.tally.runs;
        let trials = self.evidence.trials.len();
        (self.progress)(GateProgress::Searching { pairs, trials }, self.clock.timer.elapsed());
    }
}

impl Search<'_, '_, '_> {
    fn dispatch(&mut self, bench: &dyn Bench, accused: Side) {
        let gate = self.gate;
        let clock = self.clock;
        self.accused = accused;
        threads::dispatch(clock.control.jobs, &|job: Job| job.run(gate, bench, &|| clock.may_search()), self);
    }

    /// The first open case that no trial in progress could make needless.
    fn next_trial(&mut self) -> Option<Job> {
        let must_wait = |case: &Case| {
            let shares_mark = |other: &Case| other.marks.iter().any(|mark| case.marks.contains(mark));
            self.on_trial.iter().any(|other| other.side == case.side && shares_mark(other))
        };
        let case = self
            .evidence
            .open(&self.suspects.cases, self.accused)
            .into_iter()
            .find(|case| !must_wait(case))?
            .clone();
        self.on_trial.push(case.clone());
        let pair = Box::new(self.evidence.pairs[&case.seed].clone());
        Some(Job::Trial(case, pair))
    }

    fn next_pair(&mut self) -> Option<Job> {
        while self.clock.may_begin_pair() {
            let seed = self.gate.sweep.seeds.get(self.begun)?;
            self.begun += 1;
            if !self.evidence.pairs.contains_key(&seed) {
                return Some(Job::Pair(seed));
            }
        }
        None
    }

    fn take_pair(&mut self, result: SeedResult) {
        let pair = result.pair.as_deref().expect("a job adds the pair to its result");
        self.has_compared |= pair.is_compared();
        self.evidence.pairs.insert(result.seed, pair.clone());
        self.tally.add(&result);
        self.fresh += 1;
        self.unwritten.push(result);
        if self.has_compared {
            let results = std::mem::take(&mut self.unwritten);
            let folder = self.folder.as_mut();
            let written = folder.map_or(Ok(()), |folder| results.iter().try_for_each(|it| folder.append(it)));
            self.note_written(written);
        }
    }

    fn take_trial(&mut self, case: &Case, trial: GateTrial) {
        if let Some(mark) = self.evidence.regression(case.seed, &trial) {
            (self.progress)(GateProgress::Confirmed(mark), self.clock.timer.elapsed());
        }
        self.on_trial.retain(|other| other != case);
        self.evidence.trials.insert((case.seed, case.side), trial);
        self.store_evidence();
    }

    /// Passes the finished pairs to the suspects in the order of the sweep, and ends a search that is decided.
    fn examine(&mut self) {
        while let Some((seed, pair)) =
            self.gate.sweep.seeds.get(self.examined).and_then(|it| self.evidence.pairs.get_key_value(&it))
        {
            self.suspects.add(*seed, pair);
            self.examined += 1;
        }
        if self.is_hopeless() || (self.gate.stops_at_first && self.evidence.has_regression()) {
            self.clock.decide();
        }
    }

    fn is_hopeless(&self) -> bool {
        let has_failed = |seed: u64| self.evidence.pairs.get(&seed).is_some_and(|pair| !pair.is_compared());
        self.gate.sweep.seeds.iter().take(HOPELESS_PAIRS).all(has_failed)
    }

    fn store_evidence(&mut self) {
        let written = self.folder.as_ref().map_or(Ok(()), |folder| self.evidence.write(folder));
        self.note_written(written);
    }

    fn note_written(&mut self, written: Result<(), FolderError>) {
        if let Err(error) = written {
            self.failure.get_or_insert(error);
            self.clock.decide();
        }
    }

    fn finish(mut self, bench: &dyn Bench) -> Result<Gated, GateError> {
        self.failure.take().map_or(Ok(()), Err)?;
        let stop = match (self.tally.runs == self.gate.sweep.seeds.count(), self.clock.is_interrupted()) {
            (_, true) => SweepStop::Interrupted,
            (true, false) => SweepStop::Complete,
            (false, false) => SweepStop::Budget,
        };
        let tally = self.tally.clone();
        let wall = self.clock.timer.elapsed();
        let mut swept = Swept { tally, stop, fresh: self.fresh, wall, jobs: 1 };
        let has_open_cases = !self.evidence.open(&self.suspects.cases, Side::Patched).is_empty();
        // Pairs after a missing one are not examined, and a pair that was aborted may have been a hang.
        let has_gap = self.examined < self.begun.max(self.evidence.pairs.len() as u64);
        self.evidence.is_settled = stop != SweepStop::Interrupted && !has_open_cases && !has_gap;
        let conclusion = Conclusion::of(&self.evidence, &swept);
        let first_error = conclusion.errors.iter().min_by_key(|(_, (runs, _))| runs.first_seed);
        if let Some((side, (runs, error))) = first_error
            && self.is_hopeless()
            && conclusion.ended != RunConclusion::Bug
        {
            return Err(GateError::CannotRun { seed: runs.first_seed, side: *side, error: error.clone() });
        }
        self.reproduce(bench, &swept);
        self.dispatch(bench, Side::Base);
        // The trial of a cure can come across a regression.
        self.reproduce(bench, &swept);
        self.store_evidence();
        self.failure.map_or(Ok(()), Err)?;
        if self.clock.is_interrupted() {
            swept.stop = SweepStop::Interrupted;
        }
        let conclusion = Conclusion::of(&self.evidence, &swept).requiring(
            self.gate.sweep.requires_judged,
            self.gate.sweep.requires_same,
            &swept,
        );
        Ok(Gated { swept, conclusion })
    }

    fn reproduce(&mut self, bench: &dyn Bench, swept: &Swept) {
        let gate = self.gate;
        let clock = self.clock;
        let found = Conclusion::of(&self.evidence, swept);
        let seeds = found.changes.iter().chain(found.shown_differences()).map(|change| change.seed);
        self.evidence.plans = seeds.map(|seed| (seed, plan(gate, bench, seed))).gather();
        let conclusion = Conclusion::of(&self.evidence, swept);
        // If only the whole sweep shows a change, the difference in one of its plans may be luck.
        let runs = |change: &Change| match (change.kind, change.basis) {
            (ChangeKind::Regression, Basis::Sweep(_)) => 0,
            _ => gate.shrink_runs,
        };
        let is_due =
            |change: &&Change| !change.reproducer.as_ref().is_some_and(|it| it.is_enough_for(runs(change)));
        let due: Vec<&Change> = conclusion
            .of_kind(ChangeKind::Regression)
            .take(REPRODUCED)
            .chain(conclusion.shown_differences())
            .filter(is_due)
            .collect();
        let shrunk = due.iter().filter(|change| runs(change) > 0).count();
        if shrunk > 0 && clock.may_run() {
            (self.progress)(GateProgress::Shrinking(shrunk), clock.timer.elapsed());
        }
        let reproduce = |change: &&Change| {
            let plan = change.plan.clone()?;
            let it = Reproducer::shrunk(
                bench,
                plan,
                &change.mark,
                runs(change),
                &|| clock.may_run(),
                &mut |_, _| (),
            )?;
            Some(if clock.is_interrupted() || change.kind == ChangeKind::Difference {
                it
            } else {
                it.with_divergence(bench)
            })
        };
        let mut take = |index: usize, it: Reproducer| {
            self.evidence.reproducers.insert((due[index].seed, it.mark.clone()), it);
        };
        threads::for_each(clock.control.jobs, &due, &|| clock.may_run(), &reproduce, &mut take, &mut || ());
    }
}
