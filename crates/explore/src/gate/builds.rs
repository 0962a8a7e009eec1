//! The two builds of a gate, and one run on one of them.

use std::borrow::Cow;

use rcsim_observe::Verdict;
use rcsim_runner::{Keep, Options, ServerError, Servers};
use rcsim_scenario::Scenario;

use super::mark::{Shown, Side};
use super::pair::Pair;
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

/// Makes the runs of a gate. Tests put the model or fixed results behind it.
pub(super) trait Bench: Sync {
    /// The scenario and the servers with which a side runs a plan.
    fn setup<'a>(&'a self, side: Side, plan: &'a Scenario) -> (Cow<'a, Scenario>, &'a Servers);

    /// The plan of a seed, drawn for the patched build. Both builds run this one scenario, also in trials.
    fn plan(&self, sweep: &Sweep, seed: u64) -> Result<Scenario, ServerError> {
        sweep.resolved(seed, &Servers::default())
    }

    /// Runs a plan on one side; `None` if the run was aborted.
    fn run(
        &self,
        side: Side,
        plan: &Scenario,
        seed: u64,
        go_on: &dyn Fn() -> bool,
    ) -> Option<(SeedResult, Shown)> {
        let (scenario, servers) = self.setup(side, plan);
        let servers = servers.clone().keeping_exchanges();
        let options = Options { keep: Keep::Nothing, ..Options::seeded(seed) };
        let mut shown = Shown::default();
        let outcome = outcome_and_summary(&scenario, &options, &servers, go_on, &mut |summary, report| {
            shown = Shown::of_summary(summary, report, plan);
        });
        Some(match outcome.transpose()? {
            Ok(result) => {
                let shown = shown.with_result(&result, plan);
                (result, shown)
            }
            Err(error) => {
                let empty = SeedResult::empty(seed, RunConclusion::Judged(Verdict::Unknown));
                (empty, Shown::of_error(error.to_string()))
            }
        })
    }

    /// What a run shows; `None` if it was aborted or must not begin.
    fn shown(&self, side: Side, plan: &Scenario, seed: u64, go_on: &dyn Fn() -> bool) -> Option<Shown> {
        go_on().then(|| self.run(side, plan, seed, go_on))?.map(|(_, shown)| shown)
    }

    /// Runs a plan on both sides.
    fn pair(&self, plan: &Scenario, seed: u64, go_on: &dyn Fn() -> bool) -> Option<Pair> {
        let patched = self.shown(Side::Patched, plan, seed, go_on)?;
        Some(Pair::new(patched, self.shown(Side::Base, plan, seed, go_on)?))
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
