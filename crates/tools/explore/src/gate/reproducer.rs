//! Shrinks a regression while the patched build shows it and the base passes, and finds where the two runs diverge.

use rcsim_report::{Difference, Plain};
use rcsim_scenario::{RunEnd, Scenario, Span};
use serde::Deserialize;
use serde_json::{Value, json};
use thiserror::Error;

use super::builds::{Bench, Builds};
use super::mark::{Mark, Side};
use super::pair::{Counts, Pair};
use super::shown::Shown;
use crate::difference::part;
use crate::shrink::{ScenarioSize, ShrinkStop, shrink_against_base};
use crate::stored::{INVALID, OrDefault};
use crate::threads;

/// A smaller scenario must keep the difference with this many seeds in a row, if the original does. With a single seed,
/// shrinking would drift towards a scenario in which the builds differ by luck.
const STEADY_SEEDS: u64 = 3;
/// The number of seeds with which the result is measured.
const MEASURED_SEEDS: u64 = 6;

/// A scenario in which only the patched build shows a mark.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "StoredReproducer")]
pub struct Reproducer {
    /// The mark.
    pub mark: Mark,
    /// The scenario, with its seed.
    pub scenario: Scenario,
    /// The text of the mark in its run; empty unless it is a finding, an outage or a setback.
    pub example: String,
    /// The size before shrinking.
    pub before: ScenarioSize,
    /// The number of smaller scenarios that were tried.
    pub runs: u64,
    /// Why shrinking ended.
    pub stop: ShrinkStop,
    /// How often the scenario shows the mark with seeds that shrinking did not use; no pairs if it was not shrunk.
    pub counts: Counts,
    /// Where the runs diverge, as `rcsim diff` prints it: A is the patched build, B the base.
    pub divergence: Vec<String>,
}

/// Why a scenario cannot be shrunk against a base.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Unshrinkable {
    /// Ctrl-C came before the first pair ended.
    #[error("the first runs were interrupted")]
    Interrupted,
    /// A build cannot run it.
    #[error("the {} build cannot run the scenario: {}", .0.word(), .1)]
    CannotRun(Side, String),
    /// The patched run has nothing that the base's lacks.
    #[error(
        "with seed {0}, the patched build shows nothing that the base does not; choose another seed with --seed"
    )]
    NoDifference(u64),
    /// It has differences, but not the wanted one.
    #[error("the patched build does not add {wanted}; it adds {}", added.join("; "))]
    NoSuchMark {
        /// The name that was asked for.
        wanted: String,
        /// The differences.
        added: Vec<String>,
    },
}

impl Builds {
    /// Shrinks a scenario with a seed, keeping the named mark, the gravest that the patch adds, or else the divergence.
    ///
    /// # Errors
    /// The scenario shows no such difference.
    pub fn shrink(
        &self,
        scenario: &Scenario,
        wanted: Option<&str>,
        runs: u64,
        go_on: &dyn Fn() -> bool,
        progress: &mut dyn FnMut(ScenarioSize, u64),
    ) -> Result<Reproducer, Unshrinkable> {
        let seed = scenario.seed.unwrap_or(1);
        let plan = rcsim_runner::plan_for(scenario, seed, &self.patched);
        let plan = plan.map_err(|error| Unshrinkable::CannotRun(Side::Patched, error.to_string()))?;
        let plan = Scenario { seed: Some(seed), ..plan };
        let pair =
            self.examine(&plan, seed, go_on).and_then(|it| it.pair).ok_or(Unshrinkable::Interrupted)?;
        for side in Side::BOTH {
            pair.of(side).error.clone().map_or(Ok(()), |error| Err(Unshrinkable::CannotRun(side, error)))?;
        }
        let mut added = pair.suspects(Side::Patched);
        added.extend(pair.differences.iter().rev().map(|it| Mark::Difference(it.kind())));
        let Some(mark) = added.iter().find(|mark| wanted.is_none_or(|name| mark.is_named(name))) else {
            let added: Vec<String> = added.iter().map(ToString::to_string).collect();
            return Err(match wanted {
                Some(wanted) if !added.is_empty() => {
                    Unshrinkable::NoSuchMark { wanted: wanted.to_owned(), added }
                }
                _ => Unshrinkable::NoDifference(seed),
            });
        };
        let plan = pair.cut_for(mark).map(|(cut, _)| cut.apply(&plan)).unwrap_or(plan);
        Reproducer::shrunk(self, plan, mark, runs, go_on, progress).ok_or(Unshrinkable::Interrupted)
    }
}

impl Reproducer {
    /// Shrinks a plan whose seed shows the mark, with at most `runs` attempts. `None` if it was aborted at the start.
    pub(super) fn shrunk(
        bench: &dyn Bench,
        plan: Scenario,
        mark: &Mark,
        runs: u64,
        go_on: &dyn Fn() -> bool,
        progress: &mut dyn FnMut(ScenarioSize, u64),
    ) -> Option<Reproducer> {
        let mark = mark.clone();
        let before = ScenarioSize::of(&plan);
        let counts = Counts::default();
        let example = String::new();
        let divergence = Vec::new();
        let stop = ShrinkStop::Budget;
        let mut it = Reproducer { mark, scenario: plan, example, before, runs: 0, stop, counts, divergence };
        if runs > 0 && matches!(it.mark, Mark::Difference(_)) {
            it.shrink_difference(bench, runs, go_on, progress)?;
        } else if runs > 0 {
            it.shrink(bench, runs, go_on, progress)?;
            if it.measure(bench, go_on).is_none() {
                it.stop = ShrinkStop::Interrupted;
            }
        }
        Some(it)
    }

    fn shrink(
        &mut self,
        bench: &dyn Bench,
        runs: u64,
        go_on: &dyn Fn() -> bool,
        progress: &mut dyn FnMut(ScenarioSize, u64),
    ) -> Option<()> {
        let first = bench.pair(&self.scenario, seed_of(&self.scenario, 0), go_on)?;
        let oracle = Oracle { bench, mark: &self.mark, base: &first.base, go_on };
        let mut seeds = 1;
        while seeds < STEADY_SEEDS && oracle.holds(&self.scenario, seeds)?.is_some() {
            seeds += 1;
        }
        let mut example = first.example(Side::Patched, &self.mark);
        let mut keeps = |candidate: &Scenario| {
            let Some(text) = oracle.holds(candidate, 0)? else { return Some(false) };
            for further in 1..seeds {
                if oracle.holds(candidate, further)?.is_none() {
                    return Some(false);
                }
            }
            example = text;
            Some(true)
        };
        (self.scenario, self.runs, self.stop) =
            shrink_against_base(self.scenario.clone(), runs, &mut keeps, progress);
        self.example = example;
        Some(())
    }

    /// One seed is enough, because both runs are the same until their first difference.
    fn shrink_difference(
        &mut self,
        bench: &dyn Bench,
        runs: u64,
        go_on: &dyn Fn() -> bool,
        progress: &mut dyn FnMut(ScenarioSize, u64),
    ) -> Option<()> {
        let find = |plan: &Scenario| {
            let (pair, ..) = bench.compare(plan, seed_of(plan, 0), go_on)?;
            Some(pair.differences.into_iter().find(|it| Mark::Difference(it.kind()) == self.mark))
        };
        let at_ms = find(&self.scenario)??.at_ns.max(0) as u64 / 1_000_000;
        let mut short = Scenario { until: Span::from_millis(at_ms + 500), ..self.scenario.clone() };
        short.set_end(RunEnd::Until);
        let is_valid = rcsim_scenario::parse(&short.to_json(), "short", &rcsim_runner::vocabulary()).is_ok();
        let start = if is_valid && find(&short)?.is_some() { short } else { self.scenario.clone() };
        (self.scenario, self.runs, self.stop) =
            shrink_against_base(start, runs, &mut |plan| Some(find(plan)?.is_some()), progress);
        Some(())
    }

    fn measure(&mut self, bench: &dyn Bench, go_on: &dyn Fn() -> bool) -> Option<()> {
        for further in STEADY_SEEDS..STEADY_SEEDS + MEASURED_SEEDS {
            self.counts
                .add(&bench.pair(&self.scenario, seed_of(&self.scenario, further), go_on)?, &self.mark);
        }
        Some(())
    }

    /// Runs the scenario on both builds once more, and notes where they diverge.
    pub(super) fn with_divergence(self, bench: &dyn Bench) -> Reproducer {
        let seed = seed_of(&self.scenario, 0);
        let [patched, base] = Side::BOTH.map(|side| bench.setup(side, &self.scenario));
        let sides = [(&*patched.0, seed, patched.1), (&*base.0, seed, base.1)];
        let text = threads::guarded(|| {
            let parted = part(sides).ok()?;
            let states = parted.states(sides);
            let runs = [("the patched build", &parted.runs[0]), ("the base", &parted.runs[1])];
            let states = states.each_ref().map(Option::as_ref);
            Some(
                Difference { runs, common: parted.common, divergences: &parted.divergences, states }
                    .human(false, &Plain),
            )
        });
        let divergence = text.ok().flatten().unwrap_or_default().lines().map(str::to_owned).collect();
        Reproducer { divergence, ..self }
    }

    /// Whether shrinking with a limit of `runs` would give nothing better.
    pub(super) fn is_enough_for(&self, runs: u64) -> bool {
        match self.stop {
            ShrinkStop::Minimal => true,
            ShrinkStop::Budget => self.runs >= runs,
            ShrinkStop::Interrupted => runs == 0,
        }
    }

    pub(super) fn to_json(&self) -> Value {
        let size = self.before;
        json!({
            "mark": self.mark.to_json(),
            "scenario": self.scenario.to_json(),
            "example": self.example,
            "before": [size.entries, size.clients, size.nodes, size.settings, size.until.as_nanos()],
            "runs": self.runs,
            "stop": stop_word(self.stop),
            "counts": self.counts.to_json(),
            "divergence": self.divergence,
        })
    }
}

pub(super) const fn stop_word(stop: ShrinkStop) -> &'static str {
    match stop {
        ShrinkStop::Minimal => "minimal",
        ShrinkStop::Budget => "limit",
        ShrinkStop::Interrupted => "interrupted",
    }
}

fn seed_of(scenario: &Scenario, further: u64) -> u64 {
    scenario.seed.unwrap_or(1).wrapping_add(further)
}

/// Decides whether a smaller scenario still shows a regression.
struct Oracle<'a> {
    bench: &'a dyn Bench,
    mark: &'a Mark,
    /// The base's run of the original. A smaller scenario may keep its failures, but must not add any.
    base: &'a Shown,
    go_on: &'a dyn Fn() -> bool,
}

impl Oracle<'_> {
    /// The text of the mark if only the patched build shows it and the base passes. The outer `None` is an abort.
    fn holds(&self, scenario: &Scenario, further: u64) -> Option<Option<String>> {
        let seed = seed_of(scenario, further);
        let patched = self.bench.shown(Side::Patched, scenario, seed, self.go_on)?;
        if !patched.has_same(self.mark) {
            return Some(None);
        }
        let pair = Pair::new(patched, self.bench.shown(Side::Base, scenario, seed, self.go_on)?);
        let passes =
            pair.base.marks.keys().all(|mark| !mark.fails_a_run() || self.base.marks.contains_key(mark));
        Some(
            (passes && pair.accuses(Side::Patched, self.mark))
                .then(|| pair.example(Side::Patched, self.mark)),
        )
    }
}

/// The stored form of a [`Reproducer`].
#[derive(Deserialize)]
struct StoredReproducer {
    mark: Mark,
    scenario: String,
    example: String,
    /// The numbers of entries, clients, nodes and settings before shrinking, and `until` in ns.
    before: (usize, usize, usize, usize, u64),
    runs: u64,
    stop: String,
    counts: Counts,
    divergence: OrDefault<Vec<String>>,
}

impl TryFrom<StoredReproducer> for Reproducer {
    type Error = &'static str;

    fn try_from(stored: StoredReproducer) -> Result<Reproducer, &'static str> {
        let (entries, clients, nodes, settings, until_ns) = stored.before;
        let until = rcsim_scenario::Span::from_nanos(until_ns);
        let stops = [ShrinkStop::Minimal, ShrinkStop::Budget, ShrinkStop::Interrupted];
        Ok(Reproducer {
            mark: stored.mark,
            scenario: crate::stored::scenario(&stored.scenario)?,
            example: stored.example,
            before: ScenarioSize { entries, clients, nodes, settings, until },
            runs: stored.runs,
            stop: stops.into_iter().find(|stop| stored.stop == stop_word(*stop)).ok_or(INVALID)?,
            counts: stored.counts,
            divergence: stored.divergence.0,
        })
    }
}
