//! A property test in one expression: its cases, its claims, and what its cases must cover.

use std::fmt;
use std::sync::Arc;

use proptest::prelude::*;
use rcsim_protocol::{ElectionHooks, Rule};
use rcsim_runner::KnownWeaknesses;
use rcsim_scenario::{Count, Expectation, LostWrites, OutageLimits, Span, SpanBounds, State};

use super::batches::run_in_order;
use super::case_loop::{CaseJudge, CaseLoop, Counterexample};
use super::case_tree::has_saved_case;
use super::closing_words::announce;
use super::property_judge::PropertyJudge;
use super::trial::{Claims, Trial};
use super::{Case, Comparison, Coverage, Covered, Figures, FinishedRun, PropertyError};
use crate::{ClusterView, layout};

/// The default for `PROPTEST_MAX_SHRINK_ITERS`.
const MOST_SHRINKING_RUNS: u32 = 10_000;

/// A property test. Each case is judged by rcsim's invariants, by its scenario's expectations, and by your own invariants
/// and checks.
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
    jobs: Option<usize>,
    claims: Claims,
    needs: Vec<Covered>,
    /// The names of its claims, which tell it from the other properties of its test.
    labels: Vec<String>,
}

impl Property {
    /// A test of these cases, such as those of [`cases_of`](super::cases_of).
    pub fn new(cases: impl Strategy<Value = Case> + 'static) -> Property {
        Property {
            strategy: cases.boxed(),
            cases: 256,
            seed: 1,
            jobs: None,
            claims: Claims::default(),
            needs: Vec::new(),
            labels: Vec::new(),
        }
    }

    /// The number of cases; by default 256. The variable `PROPTEST_CASES` overrides it.
    pub fn cases(self, cases: u32) -> Property {
        Property { cases, ..self }
    }

    /// The seed from which the cases are generated; by default 1, so each run of the test has the same cases. The variable
    /// `PROPTEST_RNG_SEED` overrides it.
    pub fn seed(self, seed: u64) -> Property {
        Property { seed, ..self }
    }

    /// How many cases run at once; by default one on each core. The result does not depend on it.
    pub fn jobs(self, jobs: usize) -> Property {
        Property { jobs: Some(jobs), ..self }
    }

    /// Adds an invariant, which is checked at the start of each case and after every step. It fails by returning an error,
    /// for example with [`ensure!`](crate::ensure), or by a panic.
    ///
    /// The closure may keep state in variables that it has moved in. Each case gets a fresh copy of them.
    pub fn invariant(
        mut self,
        name: &str,
        check: impl FnMut(ClusterView<'_>) -> Result<(), String> + Clone + Send + 'static,
    ) -> Property {
        self.claims.invariants.add(name, check);
        self.labelled(name)
    }

    /// Adds a check of each finished run. It fails like an [`invariant`](Self::invariant).
    pub fn check(
        mut self,
        name: &str,
        check: impl Fn(FinishedRun<'_>) -> Result<(), String> + Send + Sync + 'static,
    ) -> Property {
        self.claims.checks.push((name.to_owned(), Arc::new(check)));
        self.labelled(name)
    }

    /// Expects that no outage lasts longer than this, counting the time in which a slot only refuses writes.
    pub fn recovers_within(self, limit: impl Into<Span>) -> Property {
        let limits = OutageLimits(SpanBounds { at_least: None, at_most: Some(limit.into()) });
        self.expecting("recovers", Expectation::LongestOutage { limits, writes: None })
    }

    /// Expects that each client is served again within this time, whenever its requests begin to fail or to hang. The clients
    /// run until that is decided.
    pub fn serves_again_within(self, limit: impl Into<Span>) -> Property {
        self.expecting("serves again", Expectation::ServedAgain { within: limit.into(), client: None })
    }

    /// Expects that the cluster is in this state at the end of each case.
    pub fn ends(self, state: State) -> Property {
        self.expecting(&format!("ends {}", state.word()), Expectation::Now { state, node: None })
    }

    /// Expects that no write is lost for which WAIT returned at least `replicas`. With 0, every acknowledged write counts.
    /// A case in which WAIT never returned that many fails as inconclusive.
    pub fn keeps_confirmed_writes(self, replicas: u32) -> Property {
        let confirmed_by = (replicas > 0).then_some(replicas);
        self.expecting("keeps writes", LostWrites { confirmed_by, ..LostWrites::NONE }.into())
    }

    /// Expects that no write is lost which at least this many nodes had fsynced when WAITAOF returned, the master included.
    /// A case without such a write fails as inconclusive.
    pub fn keeps_fsynced_writes(self, nodes: u32) -> Property {
        let fsynced_by = (nodes > 0).then_some(nodes);
        self.expecting("keeps fsynced writes", LostWrites { fsynced_by, ..LostWrites::NONE }.into())
    }

    /// Expects that no case loses more than this number of acknowledged writes.
    pub fn loses_at_most(self, writes: u64) -> Property {
        let count = Count { at_most: Some(writes), ..Count::NONE };
        self.expecting("loses at most", LostWrites { count, ..LostWrites::NONE }.into())
    }

    /// Accepts a harm or a known weakness in every case, like the key `accept` of a scenario.
    pub fn accept(self, name: &str) -> Property {
        let name = name.to_owned();
        self.changing(move |case| {
            // A saved case has it already.
            if !case.scenario.accept.contains(&name) {
                case.scenario.accept.push(name.clone());
            }
        })
    }

    /// States that the data are too small to matter, like `"data": "none"` in a scenario. Otherwise those of the first 20 cases that
    /// restart or sync a node must also hold with 2 GB in each shard.
    pub fn without_data(self) -> Property {
        self.changing(|case| case.scenario.set_no_data())
    }

    /// Makes the test fail unless this happens in at least one case.
    pub fn needs(mut self, what: Covered) -> Property {
        self.needs.push(what);
        self
    }

    /// Makes a violation of rcsim's invariants fail its case even if a known weakness of real servers explains it.
    pub fn refusing_known_weaknesses(mut self) -> Property {
        self.claims.known_weaknesses = KnownWeaknesses::Fail;
        self
    }

    /// Switches off a safeguard of the protocol in all nodes, to see that the property can fail.
    pub fn without(self, rule: Rule) -> Property {
        self.labelled(&format!("without {}", rule.name()))
            .changing(move |case| case.scenario.cluster.without.insert(rule))
    }

    /// Gives all nodes your variant of the election.
    pub fn election(self, hooks: ElectionHooks) -> Property {
        self.labelled("own election").changing(move |case| layout::set_hooks(&mut case.scenario, &hooks))
    }

    /// Runs the cases, and prints what they have covered.
    ///
    /// The smallest failing case is saved in the folder `rcsim-regressions` of your package, and runs first from then on. If
    /// the variable `RCSIM_CASE` has the path of a case, only that one runs.
    ///
    /// # Errors
    /// The report of the smallest failing case, or what the cases have not covered.
    pub fn run(&self) -> Result<(), PropertyError> {
        announce(&self.search(&self.case_loop().with_regressions(&self.labels))?);
        Ok(())
    }

    /// Runs a twin: a property that has to fail, to show that its test can. It saves no case for later runs, and returns the
    /// report of the smallest failing one.
    ///
    /// # Errors
    /// No case has failed, or one was invalid or inconclusive.
    pub fn must_fail(&self) -> Result<PropertyError, PropertyError> {
        match self.search(&self.case_loop()) {
            Ok(coverage) => Err(PropertyError::not_judged(format!(
                "the property had to fail, but has passed: {coverage}; try more cases, or harsher faults"
            ))),
            Err(error) if error.is_refuted => Ok(error),
            Err(error) => {
                Err(error.with_line("the property had to fail, but this does not refute it".to_owned()))
            }
        }
    }

    /// Runs each case with the stock election and with yours. A failing case is counted, and does not end the comparison.
    ///
    /// # Errors
    /// A case is invalid or has panicked, or the stock runs lack what the property [`needs`](Self::needs).
    pub fn compare(&self, hooks: &ElectionHooks) -> Result<Comparison, PropertyError> {
        let judge = self.judge(Claims { keeps_all_events: true, ..self.claims.clone() });
        let measure = |_, case: &Case| match judge.try_case(case, true) {
            Trial::Passed(summary) => Ok((Figures::of_case(&summary, false), Coverage::of(&summary))),
            Trial::Failed { summary, .. } => Ok((Figures::of_case(&summary, true), Coverage::of(&summary))),
            other => Err((Box::new(case.clone()), other)),
        };

        let mut comparison = Comparison::default();
        let mut coverage = Coverage::default();
        for batch in self.case_loop().batches(judge.batch_size()) {
            let pairs = batch.map_err(PropertyError::not_judged)?.cases.into_iter().flat_map(|case| {
                let mut pair = [case.clone(), case];
                pair[0].scenario.election_hooks = None;
                pair[0].scenario.hooks_of_test = None;
                layout::set_hooks(&mut pair[1].scenario, hooks);
                pair
            });
            for (index, result) in
                run_in_order(&Vec::from_iter(pairs), judge.jobs, &measure).into_iter().enumerate()
            {
                let (figures, covered) = result.map_err(|(case, failed)| {
                    self.error(Counterexample {
                        case: *case,
                        failed,
                        number: Some(index / 2 + 1),
                        shrinking_runs: 0,
                        keeping: None,
                    })
                })?;
                if index % 2 == 0 {
                    comparison.stock.add(figures);
                    coverage.join(covered);
                } else {
                    comparison.variant.add(figures);
                }
            }
        }
        self.require(&coverage)?;
        Ok(comparison)
    }

    fn labelled(mut self, label: &str) -> Property {
        self.labels.push(label.to_owned());
        self
    }

    /// The expectation is part of the saved scenario, so `rcsim run` fails on it too.
    fn expecting(self, label: &str, expectation: Expectation) -> Property {
        self.labelled(label).changing(move |case| {
            // A saved case has it already.
            if !case.scenario.expect.contains(&expectation) {
                case.scenario.expect.push(expectation.clone());
            }
        })
    }

    fn changing(self, change: impl Fn(&mut Case) + 'static) -> Property {
        let strategy = self.strategy.prop_map(move |mut case| {
            change(&mut case);
            case
        });
        Property { strategy: strategy.boxed(), ..self }
    }

    fn case_loop(&self) -> CaseLoop {
        CaseLoop::new(self.strategy.clone(), self.cases, self.seed, MOST_SHRINKING_RUNS)
    }

    fn judge(&self, claims: Claims) -> PropertyJudge {
        let jobs = self.jobs.unwrap_or_else(|| std::thread::available_parallelism().map_or(1, usize::from));
        PropertyJudge::new(claims, jobs.max(1))
    }

    /// Runs the cases until one fails.
    fn search(&self, cases: &CaseLoop) -> Result<Coverage, PropertyError> {
        let mut judge = self.judge(self.claims.clone());
        if let Some(found) = cases.run(&mut judge).map_err(PropertyError::not_judged)? {
            return Err(self.error(found));
        }
        self.require(&judge.coverage)?;
        Ok(judge.coverage)
    }

    fn require(&self, coverage: &Coverage) -> Result<(), PropertyError> {
        if coverage.cases() == 0 {
            return Err(PropertyError::not_judged("not judged: the test has 0 cases"));
        }
        if let Some(lack) = coverage.why_untested() {
            return Err(PropertyError::not_judged(lack));
        }
        if has_saved_case() {
            return Ok(());
        }
        self.needs.iter().try_for_each(|what| coverage.require(*what)).map_err(PropertyError::not_judged)
    }

    fn error(&self, found: Counterexample<Trial>) -> PropertyError {
        PropertyError::of(found, self.claims.known_weaknesses)
    }
}

impl fmt::Debug for Property {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut property = formatter.debug_struct("Property");
        property.field("cases", &self.cases).field("seed", &self.seed).finish_non_exhaustive()
    }
}
