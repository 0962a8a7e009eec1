//! The two builds of a gate, and their runs.

use std::borrow::Cow;

use rcsim_observe::Verdict;
use rcsim_runner::{Keep, Options, ServerError, Servers, Transcript};
use rcsim_scenario::Scenario;

use super::cut::Cut;
use super::mark::{Mark, Side};
use super::pair::Pair;
use super::shown::Shown;
use crate::difference::{Comparison, Recording};
use crate::outcome::{RunConclusion, SeedResult};
use crate::sweep::{Sweep, outcome_and_summary};

/// The servers of both builds.
#[derive(Clone, Debug)]
pub struct Builds {
    /// The servers with the patch.
    pub patched: Servers,
    /// The servers without it.
    pub base: Servers,
}

impl Builds {
    /// Builds whose generated plans have only the settings that both know.
    pub fn new(patched: Servers, base: Servers) -> Builds {
        Builds { patched: patched.with_baseline(&base), base }
    }
}

/// A run without an error has a recording.
pub(super) type Run = (Shown, SeedResult, Option<Recording>);

/// Makes the runs of a gate. Tests put the model or fixed results behind it.
pub(super) trait Bench: Sync {
    /// The scenario and the servers with which a side runs a plan.
    fn setup<'a>(&'a self, side: Side, plan: &'a Scenario) -> (Cow<'a, Scenario>, &'a Servers);

    /// The plan of a seed, drawn for the patched build. Both builds run this one scenario, also in trials.
    fn plan(&self, sweep: &Sweep, seed: u64) -> Result<Scenario, ServerError> {
        sweep.resolved(seed, &Servers::default())
    }

    /// Runs a plan on one side; `None` if the run was aborted. Only with the transcript of the `other` run, which may be
    /// empty, is the recording complete.
    fn run(
        &self,
        side: Side,
        plan: &Scenario,
        seed: u64,
        other: Option<&Transcript>,
        go_on: &dyn Fn() -> bool,
    ) -> Option<Run> {
        let (scenario, servers) = self.setup(side, plan);
        let (servers, keep) = match other {
            Some(other) => (servers.clone().keeping_transcript(other), Keep::All),
            None => (servers.clone().keeping_exchanges(), Keep::Nothing),
        };
        let options = Options { keep, ..Options::seeded(seed) };
        let mut shown = Shown::default();
        let mut recording = None;
        let outcome = outcome_and_summary(&scenario, &options, &servers, go_on, &mut |run| {
            shown = Shown::of_summary(&run.summary, &run.report, plan);
            recording = Some(run);
        });
        Some(match outcome.transpose()? {
            Ok(result) => (shown.with_result(&result, plan), result, recording),
            Err(error) => {
                let empty = SeedResult::empty(seed, RunConclusion::Judged(Verdict::Unknown));
                (Shown::of_error(error.to_string()), empty, None)
            }
        })
    }

    /// What a run shows; `None` if it was aborted or must not begin.
    fn shown(&self, side: Side, plan: &Scenario, seed: u64, go_on: &dyn Fn() -> bool) -> Option<Shown> {
        go_on().then(|| self.run(side, plan, seed, None, go_on))?.map(|(shown, ..)| shown)
    }

    /// Runs a plan on both sides.
    fn pair(&self, plan: &Scenario, seed: u64, go_on: &dyn Fn() -> bool) -> Option<Pair> {
        let patched = self.shown(Side::Patched, plan, seed, go_on)?;
        Some(Pair::new(patched, self.shown(Side::Base, plan, seed, go_on)?))
    }

    /// Like [`Bench::pair`], but compares the runs. Also returns the patched build's result, and where to cut the plan.
    fn compare(
        &self,
        plan: &Scenario,
        seed: u64,
        go_on: &dyn Fn() -> bool,
    ) -> Option<(Pair, SeedResult, Option<Cut>)> {
        let (patched, result, one) =
            self.run(Side::Patched, plan, seed, Some(&Transcript::default()), go_on)?;
        let (base, _, other) =
            self.run(Side::Base, plan, seed, one.as_ref().map(|it| &it.transcript), go_on)?;
        let pair = Pair::new(patched, base);
        let Some((one, other)) = one.zip(other) else { return Some((pair, result, None)) };
        let Comparison { differences, diverges_ns, replies } = Comparison::of([&one, &other]);
        let cut = diverges_ns.and_then(|at_ns| Cut::of(plan, [&one.summary, &other.summary], at_ns));
        Some((Pair { differences, replies, ..pair }, result, cut))
    }

    /// The patched build's result for a seed of the sweep, with the pairs of the whole plan and of the cut one.
    fn examine(&self, plan: &Scenario, seed: u64, go_on: &dyn Fn() -> bool) -> Option<SeedResult> {
        let (mut pair, result, cut) = self.compare(plan, seed, go_on)?;
        if let Some(cut) = cut {
            let (mut short, ..) = self.compare(&cut.apply(plan), seed, go_on)?;
            for (whole, short) in [(&mut pair.patched, &mut short.patched), (&mut pair.base, &mut short.base)]
            {
                whole.error = short.error.clone();
                // An expectation may depend on an entry that is gone.
                short.marks.retain(|mark, _| !matches!(mark, Mark::Expectation(_)));
            }
            pair.cut = Some(Box::new((cut, Pair::new(short.patched, short.base))));
        }
        Some(SeedResult { pair: Some(Box::new(pair)), ..result })
    }
}

impl Bench for Builds {
    fn plan(&self, sweep: &Sweep, seed: u64) -> Result<Scenario, ServerError> {
        sweep.resolved(seed, &self.patched)
    }

    fn setup<'a>(&'a self, side: Side, plan: &'a Scenario) -> (Cow<'a, Scenario>, &'a Servers) {
        let servers = match side {
            Side::Patched => &self.patched,
            Side::Base => &self.base,
        };
        (Cow::Borrowed(plan), servers)
    }
}
