//! A property test: draws cases, shrinks the first that fails, and reports it.

mod judge;
mod search;

use std::ops::RangeInclusive;
use std::time::Duration;

use proptest::prelude::{BoxedStrategy, Just, Strategy, any};
use proptest::test_runner::{Config, RngSeed, TestRunner};
use rcsim::internal::CaseLoop;
use rcsim::prelude::{Action, Scenario, Span};
use rcsim::strategies::{self, Case, Family, HostFault, Timeline};
use rcsim::{Builder, Simulation};

use self::judge::HostJudge;
use crate::coverage::announce_pass;
use crate::panics::{PanicLog, check_hook};
use crate::problem::{Cause, Problem};
use crate::trial::{Body, Trial, not_judged};
use crate::{Result, Sim, isolation, seeding};

/// The `until` of a case without faults.
const CALM_PERIOD: Span = Span::from_secs(5);

/// A strategy of the user's may offer smaller cases almost for ever.
const MOST_SHRINK_RUNS: u32 = 1_000;

/// A test of your code in many cases, each with its own seed and faults.
#[derive(Clone, Debug)]
#[must_use = "a test runs in `search` or `check`"]
pub struct Test {
    strategy: Result<BoxedStrategy<Case>, rcsim::Error>,
    cases: u32,
    seed: u64,
    time_limit: Duration,
    has_random_faults: bool,
    killable: Vec<String>,
    accepted: Vec<String>,
    #[cfg(feature = "binaries")]
    servers: Option<rcsim::binaries::Servers>,
}

impl Test {
    /// Cases with this cluster and no faults. The builder's seed becomes the [seed of the test](Test::seed).
    pub fn new(cluster: Builder) -> Test {
        let until = rcsim::internal::given_until(&cluster).unwrap_or(CALM_PERIOD);
        match cluster.into_scenario() {
            Ok(scenario) => {
                let seed = scenario.seed.unwrap_or(1);
                Test::from_scenario(Scenario { seed: None, until, ..scenario }).seed(seed)
            }
            Err(error) => Test::with_defaults(Err(error)),
        }
    }

    /// Cases with the cluster, clients and faults of a scenario, none of which shrink. If it has a seed, as a saved case
    /// does, all cases have that seed, and by default there is one. It must have no expectations.
    pub fn from_scenario(scenario: Scenario) -> Test {
        match scenario.seed {
            Some(seed) => Test::from_strategy(Just(Case { scenario, seed })).cases(1),
            None => Test::from_strategy(
                any::<u64>().no_shrink().prop_map(move |seed| Case { scenario: scenario.clone(), seed }),
            ),
        }
    }

    /// Cases from [`rcsim::strategies`], which can also vary the cluster, or from a strategy of your own.
    pub fn from_strategy(cases: impl Strategy<Value = Case> + 'static) -> Test {
        Test::with_defaults(Ok(cases.boxed()))
    }

    /// Adds `count` random faults of nodes to each case. The first begins after 2 to 7 s, each further one up to 5 s later,
    /// and most last up to 8 s. A third of those that silence a node outlast its failover, and a master may never return.
    /// Most moves take the slot of a host's write. May be called repeatedly.
    ///
    /// # Panics
    /// If `families` or `count` is empty.
    pub fn faults(self, families: &[Family], count: RangeInclusive<usize>) -> Test {
        self.with_faults(strategies::timelines(families, count))
    }

    /// Like [`Test::faults`], but each fault hits one of these hosts, and a third begin at one of its first 32 writes.
    ///
    /// # Panics
    /// If `hosts`, `kinds` or `count` is empty.
    pub fn host_faults(self, hosts: &[&str], kinds: &[HostFault], count: RangeInclusive<usize>) -> Test {
        self.with_faults(strategies::host_timelines(hosts, kinds, count))
    }

    /// Adds hosts to the network before they start. A host needs that only if it first starts during a fault of the network.
    pub fn hosts(self, names: &[&str]) -> Test {
        let names = Vec::from_iter(names.iter().map(|name| (*name).to_owned()));
        let declare = move |mut case: Case| {
            names.iter().for_each(|name| case.scenario.add_host(name));
            case
        };
        Test { strategy: self.strategy.map(|cases| cases.prop_map(declare).boxed()), ..self }
    }

    /// The number of cases; by default 100. The variable `PROPTEST_CASES` overrides it.
    pub fn cases(self, cases: u32) -> Test {
        Test { cases, ..self }
    }

    /// The seed from which the cases are drawn; by default 1, so each run of the test has the same cases. The variable
    /// `PROPTEST_RNG_SEED` overrides it.
    pub fn seed(self, seed: u64) -> Test {
        Test { seed, ..self }
    }

    /// How long [`Sim::run`] and [`Sim::block_on`] wait for hosts once the faults are over; by default two virtual minutes.
    pub fn time_limit(self, limit: impl Into<Span>) -> Test {
        Test { time_limit: limit.into().into(), ..self }
    }

    /// Runs server binaries instead of the model. Feature `binaries`.
    #[cfg(feature = "binaries")]
    pub fn servers(self, servers: &rcsim::binaries::Servers) -> Test {
        Test { servers: Some(servers.clone()), ..self }
    }

    /// Calls `body` for each case, on a fresh thread, and again for each attempt to shrink a failing one. If the variable
    /// `RCSIM_CASE` has the path of a saved case, only that one runs. A pass prints what it has covered.
    ///
    /// The smallest failing case is saved in the folder `rcsim-regressions` of your package, and runs first from then on.
    ///
    /// # Errors
    /// A [`rcsim::Failure`] with the report of the smallest failing case. Another error if the cluster or the hosts
    /// are invalid, or if the test proves nothing because its hosts met no fault in any case.
    pub fn check(&self, mut body: impl FnMut(&mut Sim) -> Result + Send) -> Result {
        announce_pass(&self.judge_cases(&self.case_loop()?.with_regressions(&[]), &mut body)?);
        Ok(())
    }

    /// Runs a twin: a test that has to fail, to show that the real one can. It saves no case for later runs, and returns the
    /// report of the smallest failing one.
    ///
    /// # Errors
    /// No case has failed, or the test proves nothing.
    pub fn must_fail(&self, mut body: impl FnMut(&mut Sim) -> Result + Send) -> Result<rcsim::Failure> {
        match self.judge_cases(&self.case_loop()?, &mut body) {
            Ok(covered) => Err(not_judged(format_args!("the test had to fail, but {covered}")).into()),
            Err(error) => error.downcast().map(|failure| *failure),
        }
    }

    fn with_defaults(strategy: Result<BoxedStrategy<Case>, rcsim::Error>) -> Test {
        Test {
            strategy,
            cases: 100,
            seed: 1,
            time_limit: Duration::from_secs(120),
            has_random_faults: false,
            killable: Vec::new(),
            accepted: Vec::new(),
            #[cfg(feature = "binaries")]
            servers: None,
        }
    }

    fn with_faults(self, timeline: impl Strategy<Value = Timeline> + 'static) -> Test {
        let timeline = timeline.prop_map(Timeline::for_applications);
        let strategy = self.strategy.map(|cases| strategies::with_faults(cases, timeline).boxed());
        Test { strategy, has_random_faults: true, ..self }
    }

    fn runner(&self) -> TestRunner {
        TestRunner::new(Config { rng_seed: RngSeed::Fixed(self.seed), ..Config::default() })
    }

    fn case_loop(&self) -> Result<CaseLoop> {
        Ok(CaseLoop::new(self.strategy.clone()?, self.cases, self.seed, MOST_SHRINK_RUNS))
    }

    /// Returns the words for a pass.
    fn judge_cases(&self, cases: &CaseLoop, body: Body<'_>) -> Result<String> {
        let mut judge = HostJudge::new(self, body);
        if let Some(found) = cases.run(&mut judge).map_err(|why| Problem::new(Cause::Usage, why))? {
            return Err(judge.report(found)?.into());
        }
        let covered = judge.coverage.judge()?;
        check_hook()?;
        Ok(covered)
    }

    fn run_case(&self, case: Case, panics: PanicLog, body: Body<'_>) -> Result<Trial> {
        let cluster = self.start_cluster(&case)?;
        Trial::run(case, cluster, self.time_limit, panics, body)
    }

    fn start_cluster(&self, Case { scenario, seed }: &Case) -> Result<Simulation> {
        rcsim::parse(&scenario.to_json())?;
        if !scenario.expect.is_empty() || scenario.timeline.iter().any(|entry| has_expectation(&entry.action))
        {
            return Err(not_judged("the scenario has expectations; make them assertions of the test").into());
        }
        #[cfg(feature = "binaries")]
        if let Some(servers) = &self.servers {
            return Ok(Simulation::from_scenario_with(scenario, *seed, servers)?);
        }
        Ok(Simulation::from_scenario(scenario, *seed))
    }
}

fn has_expectation(action: &Action) -> bool {
    // A rollout marks its steps with checks that expect nothing.
    matches!(action, Action::Check(expectations) if !expectations.is_empty())
        || matches!(action, Action::Command { reply: Some(_), .. })
        || action.program().is_some_and(|program| program.exit.is_some() || !program.prints.is_empty())
}

/// Two equal runs can be luck, so the sources of randomness that this build leaves open are named in any event.
fn repeatability(repeats: bool) -> String {
    let unseeded =
        seeding::obstacle().map(|why| format!("`HashMap` and `rand`, also in the redis client: {why}"));
    let reasons = [
        (unseeded.is_some(), unseeded.as_deref().unwrap_or_default()),
        (
            !cfg!(tokio_unstable),
            "`select!` without `biased;`, and `watch`: build with `--cfg tokio_unstable`",
        ),
        (
            isolation::caveat().is_some(),
            "the real clock (`std::time`): use `tokio::time` or `rcsim_tokio::elapsed`",
        ),
        (!repeats, "state that outlives a case, such as a static: create it in the closure of `check`"),
        (!repeats, "threads, `spawn_blocking`, files, and randomness from `rand` 0.8 or `fastrand`"),
    ];
    let list =
        String::from_iter(reasons.iter().filter(|it| it.0).map(|(_, reason)| format!("\n  - {reason}")));
    match repeats {
        true if list.is_empty() => "A second run was identical.".to_owned(),
        true => format!("A second run was identical. A third may differ if your code uses:{list}"),
        false => format!("It does not repeat, so its command may pass. The usual reasons:{list}"),
    }
}
