//! A property test in one expression: its cases, its checks, and what its cases must cover.

use std::fmt;

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::Rule;
use rcsim_runner::Options;
use rcsim_scenario::{Count, LostWrites};

use super::case_tree::has_saved_case;
use super::closing_words::announce;
use super::{Case, Coverage, Covered, repeatable};
use crate::failure::UsedServers;
use crate::invariants::{Invariants, Violation};
use crate::{ClusterView, Failure};

/// A property test. Each case is judged by rcsim's invariants, by its scenario's expectations, and by your own invariants.
///
/// ```
/// use rcsim::prelude::*;
/// use rcsim::strategies;
///
/// Property::new(strategies::small())
///     .cases(8)
///     .invariant("a replica has no slots", |cluster| {
///         for node in cluster.nodes() {
///             rcsim::ensure!(node.is_master() || node.slots().is_empty(), "{node} has some");
///         }
///         Ok(())
///     })
///     .needs(Covered::Failover)
///     .run()?;
/// # Ok::<(), PropertyError>(())
/// ```
#[must_use = "a property does nothing until `run` is called"]
pub struct Property {
    strategy: BoxedStrategy<Case>,
    cases: u32,
    seed: u64,
    invariants: Invariants,
    needs: Vec<Covered>,
}

/// A property has failed, or its cases could not show that it holds.
pub struct PropertyError(Problem);

enum Problem {
    Failed { case: Box<Case>, failure: Box<Failure> },
    NotJudged(String),
}

/// The run of one case.
struct CaseRun {
    case: Case,
    summary: Summary,
    violation: Option<Violation>,
}

impl Property {
    /// A test of these cases, such as those of [`cases`](super::cases).
    pub fn new(cases: impl Strategy<Value = Case> + 'static) -> Property {
        Property {
            strategy: cases.boxed(),
            cases: 256,
            seed: 1,
            invariants: Invariants::default(),
            needs: Vec::new(),
        }
    }

    /// The number of cases; by default 256.
    pub fn cases(self, cases: u32) -> Property {
        Property { cases, ..self }
    }

    /// The seed from which the cases are generated; by default 1, so each run of the test has the same cases.
    pub fn seed(self, seed: u64) -> Property {
        Property { seed, ..self }
    }

    /// Adds an invariant, which is checked at the start of each case and after every step. It returns its message as an
    /// error, for example with [`ensure!`](crate::ensure); a panic would end the test without shrinking.
    ///
    /// The closure may keep state in variables that it has moved in. Each case gets a fresh copy of them.
    pub fn invariant(
        mut self,
        name: &str,
        check: impl FnMut(ClusterView<'_>) -> Result<(), String> + Clone + Send + 'static,
    ) -> Property {
        self.invariants.add(name, check);
        self
    }

    /// Expects that no write is lost for which WAIT returned at least `replicas`. A case without such a write fails as
    /// inconclusive. The expectation is part of the saved scenario, so `rcsim run` fails on it too.
    ///
    /// # Panics
    /// If `replicas` is 0.
    pub fn keeps_confirmed_writes(self, replicas: u32) -> Property {
        assert!(replicas > 0, "WAIT confirms a write only if it returns at least 1");
        let wanted = LostWrites { count: Count::NONE, because: None, confirmed_by: Some(replicas) };
        self.changing(move |case| {
            // A saved case has it already.
            if !case.scenario.expect.contains(&wanted.into()) {
                case.scenario.expect.push(wanted.into());
            }
        })
    }

    /// Makes the test fail unless this happens in at least one case.
    pub fn needs(mut self, what: Covered) -> Property {
        self.needs.push(what);
        self
    }

    /// Switches off a safeguard of the protocol in all nodes, to see that the property can fail.
    pub fn without(self, rule: Rule) -> Property {
        self.changing(move |case| case.scenario.cluster.without.insert(rule))
    }

    /// Runs the cases, and prints what they have covered. If the variable `RCSIM_CASE` has the path of a saved case, only
    /// that one runs.
    ///
    /// # Errors
    /// The report of the smallest failing case, or what the cases have not covered.
    pub fn run(&self) -> Result<(), PropertyError> {
        let strategy = repeatable(self.strategy.clone());
        let config = Config { rng_seed: RngSeed::Fixed(self.seed), ..Config::default() };
        let mut runner = TestRunner::new(config);
        let mut coverage = Coverage::default();
        let cases = if has_saved_case() { 1 } else { self.cases };
        for _ in 0..cases {
            let mut tree = strategy.new_tree(&mut runner).map_err(not_judged)?;
            let trial = self.try_case(tree.current());
            if trial.has_failed() {
                return Err(self.shrink(trial, &mut tree).into_error());
            }
            coverage.add(&trial.summary);
        }
        if cases == 0 {
            return Err(not_judged("not judged: the test has 0 cases"));
        }
        if !has_saved_case() {
            self.needs.iter().try_for_each(|what| coverage.require(*what)).map_err(not_judged)?;
        }
        announce(&coverage);
        Ok(())
    }

    fn changing(self, change: impl Fn(&mut Case) + 'static) -> Property {
        let strategy = self.strategy.prop_map(move |mut case| {
            change(&mut case);
            case
        });
        Property { strategy: strategy.boxed(), ..self }
    }

    fn try_case(&self, case: Case) -> CaseRun {
        let scenario = case.scenario_to_hold();
        let options = Options::seeded(case.seed);
        let mut invariants = self.invariants.clone();
        let mut violation = None;
        let summary = rcsim_runner::run_watched(&scenario, &options, &mut |world| {
            violation = violation.take().or_else(|| invariants.first_violation(world));
            violation.is_none()
        });
        CaseRun { case, summary, violation }
    }

    fn shrink(&self, mut smallest: CaseRun, tree: &mut dyn ValueTree<Value = Case>) -> CaseRun {
        let mut has_candidate = tree.simplify();
        while has_candidate {
            let trial = self.try_case(tree.current());
            has_candidate = if trial.fails_like(&smallest) {
                smallest = trial;
                tree.simplify()
            } else {
                tree.complicate()
            };
        }
        smallest
    }
}

impl CaseRun {
    fn has_failed(&self) -> bool {
        self.violation.is_some() || self.summary.verdict != Verdict::Passed
    }

    /// A smaller case that fails another check would hide the failure that was found.
    fn fails_like(&self, other: &CaseRun) -> bool {
        match (&self.violation, &other.violation) {
            (Some(mine), Some(theirs)) => mine.invariant == theirs.invariant,
            (None, None) => self.summary.verdict == other.summary.verdict,
            _ => false,
        }
    }

    fn into_error(self) -> PropertyError {
        let CaseRun { case, summary, violation } = self;
        let message = violation.map(|violation| violation.message);
        let failure = Failure::new(message, summary, &case.scenario_to_hold(), UsedServers::default());
        PropertyError(Problem::Failed { case: Box::new(case), failure: Box::new(failure) })
    }
}

fn not_judged(why: impl fmt::Display) -> PropertyError {
    PropertyError(Problem::NotJudged(why.to_string()))
}

impl fmt::Debug for Property {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut property = formatter.debug_struct("Property");
        property.field("cases", &self.cases).field("seed", &self.seed).finish_non_exhaustive()
    }
}

impl PropertyError {
    /// The smallest failing case; `None` if no case has failed.
    pub fn case(&self) -> Option<&Case> {
        match &self.0 {
            Problem::Failed { case, .. } => Some(case),
            Problem::NotJudged(_) => None,
        }
    }

    /// The report and the summary of that case.
    pub fn failure(&self) -> Option<&Failure> {
        match &self.0 {
            Problem::Failed { failure, .. } => Some(failure),
            Problem::NotJudged(_) => None,
        }
    }
}

impl fmt::Display for PropertyError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Problem::Failed { failure, .. } => fmt::Display::fmt(failure, formatter),
            Problem::NotJudged(why) => formatter.write_str(why),
        }
    }
}

/// The same text as [`Display`](fmt::Display), because a test that returns an error shows it with `Debug`.
impl fmt::Debug for PropertyError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl std::error::Error for PropertyError {}
