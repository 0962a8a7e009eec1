//! Repeats a passing run at the ends of the range of each value that it may rest on, and that its scenario does not give.
//!
//! Any change shifts the timing, so a run with a tight deadline can fail at an end by luck. Further seeds therefore have to
//! confirm that the value makes the difference.

mod table;

use std::mem::take;

use rcsim_observe::assumption::{AssumedValue, EndFailure, RerunFigures, TestedAssumption, TriedEnd};
use rcsim_observe::{Doubt, Finding, FindingKind, RunHarm, Summary, Verdict};
use rcsim_scenario::{Budget, Expectation, LostWrites, RunEnd, Scenario, Span};
use rcsim_world::Servers;

use crate::expectations::expectation_of_finding;
use crate::judging::RunInputs;
use crate::options::{Keep, Options};
use crate::run::run_with_servers;
use crate::verdict::{add_doubt, excuse, gravity};
use table::{ASSUMPTIONS, End};

/// A failure is confirmed once so many further seeds fail at that end, and pass with the default.
const CONFIRMING_SEEDS: u64 = 2;
/// It was luck once so many further seeds pass at that end.
const REFUTING_SEEDS: u64 = 3;
const MOST_FURTHER_SEEDS: u64 = 6;
/// A rerun may take so many times the events of the run, and [`SPARE_EVENTS`] more. A large cluster that does not recover
/// would otherwise be watched for an hour.
const EVENT_FACTOR: u64 = 3;
const SPARE_EVENTS: u64 = 10_000_000;

/// Runs with random faults differ more, so a sweep or a property tests the assumptions of so many of them.
pub const CASES_WITH_TESTED_ASSUMPTIONS: u64 = 20;

/// The seeds of a sweep or a comparison whose assumptions are tested are its first ones.
pub fn seeds_with_tested_assumptions(scenario: &Scenario) -> u64 {
    if scenario.nemesis.is_some() { CASES_WITH_TESTED_ASSUMPTIONS } else { 3 }
}

/// The values on which a run that has passed may rest, before any rerun. A search for unknown bugs has none, because nobody
/// runs its cluster, and only its goals decide an exercise.
pub(crate) fn untested_assumptions(plan: &Scenario, run: &Summary) -> Vec<TestedAssumption> {
    if plan.is_generated() || plan.exercise.is_some() {
        return Vec::new();
    }
    let untried = |End { words, overrides }| TriedEnd {
        words,
        overrides,
        figures: Err("this run was not repeated"),
        failure: None,
    };
    let touched = ASSUMPTIONS.iter().filter(|row| !plan.gives(row.value) && (row.matters)(plan, run));
    let untested = touched.map(|row| TestedAssumption {
        value: row.value,
        how_to_measure: row.how_to_measure,
        own: figures(run),
        ends: (row.ends)(plan).into_iter().map(untried).collect(),
    });
    untested.collect()
}

/// Tests the assumptions of a run that has passed, and makes it inconclusive if one of them decides that.
pub(crate) fn test_assumptions(run: &mut Summary, inputs: RunInputs<'_>, go_on: &dyn Fn() -> bool) {
    if run.verdict != Verdict::Passed || run.impact.assumptions.is_empty() {
        return;
    }
    let RunInputs { scenario, options, servers } = inputs;
    // Further seeds get the same faults.
    let plan = &crate::plan(scenario, run.seed);
    let mut assumptions = take(&mut run.impact.assumptions);
    let ends = assumptions.iter_mut().flat_map(|it| std::iter::repeat(it.value).zip(&mut it.ends));
    let original = &*run;
    options.workers.map(ends.collect(), go_on, &|(value, end), go_on| {
        *end = Reruns { value, plan, original, options, servers, go_on }.try_end(end.clone());
    });
    for refuted in assumptions.iter().filter(|it| it.refutation().is_some()) {
        add_doubt(run, Doubt::Assumption(refuted.value));
    }
    run.impact.assumptions = assumptions;
}

/// The reruns for one value.
struct Reruns<'a> {
    value: AssumedValue,
    plan: &'a Scenario,
    original: &'a Summary,
    options: &'a Options,
    servers: &'a Servers,
    go_on: &'a dyn Fn() -> bool,
}

impl Reruns<'_> {
    fn try_end(&self, TriedEnd { words, mut overrides, .. }: TriedEnd) -> TriedEnd {
        // Data make a replica sync for longer than a fixed end allows.
        if self.value == AssumedValue::Data && self.plan.end() == RunEnd::Until {
            overrides.push(("end".to_owned(), RunEnd::Judged.word().to_owned()));
        }
        let first = self.changed(&overrides).and_then(|changed| Ok((self.run(&changed, 0)?, changed)));
        let (run, changed) = match first {
            Ok(first) => first,
            Err(why) => return TriedEnd { words, overrides, figures: Err(why), failure: None },
        };
        let failure = self.failure(&run).map(|happened| self.confirm(&changed, happened));
        let figures = match run.verdict {
            Verdict::Unknown if failure.is_none() => Err("that run was too long"),
            _ => Ok(figures(&run)),
        };
        TriedEnd { words, overrides, figures, failure }
    }

    /// The plan as `--set` would change it, so that the report prints exactly what was tried.
    fn changed(&self, overrides: &[(String, String)]) -> Result<Scenario, &'static str> {
        if self.plan.runs_programs() {
            return Err("rcsim does not repeat the run of your program");
        }
        if self.value == AssumedValue::Data && !self.servers.is_empty() {
            return Err("server binaries take no `data`");
        }
        let overrides = Vec::from_iter(overrides.iter().map(|(path, value)| (path.as_str(), value.as_str())));
        let vocabulary =
            rcsim_scenario::Vocabulary { has_hooks: self.plan.controller.is_some(), ..crate::vocabulary() };
        rcsim_scenario::parse_with(&self.plan.to_json(), "rerun", &vocabulary, &overrides)
            .map(|changed| changed.with_code_of(self.plan))
            .map_err(|_| "this cluster cannot start with that value")
    }

    /// A run with a seed that is `step` after the original's.
    fn run(&self, scenario: &Scenario, step: u64) -> Result<Summary, &'static str> {
        let options = Options {
            keep: Keep::Nothing,
            until_ns: self.options.until_ns,
            known_weaknesses: self.options.known_weaknesses,
            ..Options::seeded(self.original.seed.wrapping_add(step))
        };
        let events = self.original.events.saturating_mul(EVENT_FACTOR).saturating_add(SPARE_EVENTS);
        let scenario = Scenario { budget: Some(Budget { events }), ..scenario.clone() };
        let result = run_with_servers(&scenario, &options, self.servers, self.go_on, &mut ());
        if !(self.go_on)() {
            return Err("that run was interrupted");
        }
        result.map(|(run, _)| run).map_err(|_| "the server binaries could not run it")
    }

    /// How a rerun has failed, as a clause; `None` if it has not.
    fn failure(&self, run: &Summary) -> Option<String> {
        let counts = |it: &&Finding| {
            gravity(it) >= Verdict::Liveness
                && excuse(self.plan, self.options, it).is_none()
                && is_about_cost(self.plan, it, run)
        };
        let counting = run.findings.iter().filter(counts);
        if let Some(finding) = counting.min_by_key(|it| (it.facts.shortfall.is_none(), it.facts.rank)) {
            return Some(match &finding.facts.shortfall {
                Some(shortfall) => shortfall.clause(),
                None => {
                    format!("{} ({})", finding.facts.effect.unwrap_or(run.effect(&finding.id)), finding.id)
                }
            });
        }
        run.judgement.harms().find_map(|harm| match harm {
            RunHarm::Outage(_) => Some("slots stayed down".to_owned()),
            RunHarm::LostData { .. } => {
                Some("data were lost that had reached a replica or a disk".to_owned())
            }
            _ => None,
        })
    }

    fn confirm(&self, changed: &Scenario, happened: String) -> EndFailure {
        let mut failure = EndFailure { happened, seeds: 1, failed_seeds: 1, is_confirmed: false };
        let mut confirming = 0;
        for step in 1..=MOST_FURTHER_SEEDS {
            let Ok(run) = self.run(changed, step) else { break };
            failure.seeds += 1;
            if self.failure(&run).is_some() {
                failure.failed_seeds += 1;
                let passes = self.run(self.plan, step).is_ok_and(|run| self.failure(&run).is_none());
                confirming += u64::from(passes);
            }
            failure.is_confirmed = confirming >= CONFIRMING_SEEDS;
            if failure.is_confirmed || failure.seeds - failure.failed_seeds >= REFUTING_SEEDS {
                break;
            }
        }
        // If every seed fails at that end, the one pass is no better evidence for having been lucky with the default too.
        failure.is_confirmed |= failure.failed_seeds > MOST_FURTHER_SEEDS;
        failure
    }
}

/// Whether a finding says that the run took too long or lost too much. A rerun is asked nothing else: with other values,
/// a timed command may meet a node that is still loading, and events happen more or less often.
fn is_about_cost(plan: &Scenario, finding: &Finding, run: &Summary) -> bool {
    match expectation_of_finding(plan, finding) {
        None => finding.kind == FindingKind::Liveness,
        Some(
            Expectation::Eventually { .. }
            | Expectation::Availability { .. }
            | Expectation::ServedAgain { .. },
        ) => true,
        Some(Expectation::LongestOutage { limits, writes } | Expectation::TimeDown { limits, writes }) => {
            let counts_writes = limits.counts_writes(*writes);
            let down_ns = if counts_writes { run.impact.without_writes_ns() } else { run.impact.down_ns() };
            let exceeds = |most: Span| down_ns.is_some_and(|down_ns| down_ns > most.as_nanos());
            limits.0.at_least.is_none() || limits.0.at_most.is_some_and(exceeds)
        }
        Some(Expectation::LostAcknowledgedWrites(LostWrites { count, .. })) => {
            let lost = (run.losses.len() + run.late_writes.len()) as u64 + run.impact.lost_data().keys;
            count.at_least == 0 || count.at_most.is_some_and(|most| lost > most)
        }
        Some(_) => false,
    }
}

fn has_lasting_outage(run: &Summary) -> bool {
    run.judgement.harms().any(|harm| matches!(harm, RunHarm::Outage(_)))
}

fn figures(run: &Summary) -> RerunFigures {
    let durations =
        run.programs.iter().map(|it| it.ended.map_or(run.sim_ns, |end| end.at_ns) - it.started_ns);
    RerunFigures {
        down_ns: run.impact.down_ns(),
        is_still_down: run.impact.is_still_down() || has_lasting_outage(run),
        lost_writes: run.losses.len() as u64,
        lost_keys: run.impact.lost_data().keys,
        programs_ns: durations.sum(),
    }
}
