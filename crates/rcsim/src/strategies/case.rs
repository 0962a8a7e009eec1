//! A scenario with its seed, as the input of a property test.

use std::fmt;

use proptest::prelude::*;
use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::Version;
use rcsim_runner::Options;
use rcsim_scenario::{ClientSpec, RunEnd, Scenario, Span};

use super::case_tree::CaseStrategy;
use super::closing_words::note_held;
use super::random_action::ShrinkingChoices;
use super::trial::lacks_only_a_subject;
use super::{
    Family, Settings, Timeline, Topology, isolated_masters, settings, swarms, timelines, topologies,
    workloads,
};
use crate::failure::UsedServers;
use crate::rerun::{has_attempt, keep_spare_report, note_held_run};
use crate::{Builder, Failure, layout};

/// More random numbers than any scenario of [`everything`] needs.
const CHOICES: usize = 512;

/// One case of a property test.
#[derive(Clone, PartialEq, Eq)]
pub struct Case {
    /// The scenario. Its faults end before the run does, except for those of [`deaths`](super::deaths).
    pub scenario: Scenario,
    /// The seed of the run.
    pub seed: u64,
}

impl Case {
    /// The scenario with the seed of the case.
    pub(super) fn with_seed(&self) -> Scenario {
        Scenario { seed: Some(self.seed), ..self.scenario.clone() }
    }

    /// The scenario to run and to save. In a case that the user has built, it may have no seed or another one, and may end
    /// before its recovery is judged.
    pub(super) fn scenario_to_hold(&self) -> Scenario {
        until_judged(self.with_seed())
    }
}

impl fmt::Debug for Case {
    /// Shows the case as a scenario file for `rcsim run`. This is what proptest prints for a failing case.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "seed {}, and the scenario\n{}", self.seed, self.scenario_to_hold().to_json())
    }
}

/// Runs a case and judges it by the invariants and by its own expectations. Known weaknesses of real servers
/// do not count. The clients stop at the scenario's `until`, but the run continues until recovery has been judged.
///
/// When a test in `proptest!` has passed, it prints the [`Coverage`](super::Coverage) of these runs.
///
/// # Errors
/// [`Failure`], which a property returns with `?`. Its text is the report of the run: the findings with their causes,
/// the verdict, and the command that repeats the run. The scenario file is in `target/rcsim/` and named after the
/// test. After shrinking, it contains the smallest failing case.
///
/// # Panics
/// If the case is not a valid scenario.
pub fn hold(case: &Case) -> Result<Summary, Failure> {
    let scenario = case.scenario_to_hold();
    if let Err(errors) = layout::validate(&scenario) {
        panic!("the case is not valid:\n{errors}");
    }
    let summary = crate::run(&scenario, &Options { operations: true, ..Options::seeded(case.seed) });
    if !has_held(&scenario, &summary) {
        return Err(Failure::new(None, summary, &scenario, UsedServers::default()));
    }
    keep_spare_report(&|text| Failure::new(Some(text), summary.clone(), &scenario, UsedServers::default()));
    note_held_run(&scenario, &summary);
    note_held(&summary);
    Ok(summary)
}

/// Like [`hold`], but nodes run the binaries of `servers`. Feature `binaries`.
///
/// # Errors
/// A failed test case whose text is the report of the run, as that of [`Failure`], or the
/// [`Error`](crate::binaries::Error) that prevented the run.
#[cfg(feature = "binaries")]
pub fn hold_with(
    case: &Case,
    servers: &crate::binaries::Servers,
) -> Result<crate::binaries::Run, TestCaseError> {
    let scenario = case.scenario_to_hold();
    let run = crate::binaries::run(&scenario, &Options::seeded(case.seed), servers)?;
    let failure = |assertion| {
        let servers = UsedServers { report: run.binaries.clone(), options: servers.to_options() };
        Failure::new(assertion, run.summary.clone(), &scenario, servers)
    };
    if !has_held(&scenario, &run.summary) {
        return Err(failure(None).into());
    }
    keep_spare_report(&|text| failure(Some(text)));
    note_held(&run.summary);
    Ok(run)
}

/// A generated case is one among many, so it may lack what an expectation needs. A test fails at its end if all its cases do.
fn has_held(scenario: &Scenario, run: &Summary) -> bool {
    let is_among_many = scenario.generated || has_attempt();
    run.verdict == Verdict::Passed || is_among_many && lacks_only_a_subject(run)
}

/// Combines strategies for clusters, settings, clients and faults. As in a scenario file, a case with a harm does not pass.
pub fn cases(
    topology: impl Strategy<Value = Topology>,
    settings: impl Strategy<Value = Settings>,
    clients: impl Strategy<Value = Vec<ClientSpec>>,
    timeline: impl Strategy<Value = Timeline>,
) -> impl Strategy<Value = Case> {
    // Not shrunk, because a smaller seed is not simpler.
    let seed = any::<u64>().no_shrink();
    let parts = (topology, settings, clients, timeline.no_shrink(), seed);
    CaseStrategy::new(parts.prop_map(|(topology, settings, clients, timeline, seed)| {
        let mut scenario = Scenario::named("a generated case");
        scenario.cluster.masters = topology.masters;
        scenario.cluster.replicas = topology.replicas;
        for (name, value) in &settings {
            layout::set_setting(&mut scenario, name, value);
        }
        scenario.clients = clients;
        scenario.until = Span::ZERO;
        scenario.seed = Some(seed);
        timeline.declare_hosts(&mut scenario);
        (Case { scenario, seed }, Some(timeline))
    }))
}

/// Your own cluster with its clients, for [`cases_of`]: a [`Builder`] or a [`Scenario`].
pub trait Layout {
    /// The scenario to which faults are added.
    fn into_base(self) -> Scenario;
}

impl Layout for Scenario {
    fn into_base(self) -> Scenario {
        self
    }
}

impl Layout for Builder {
    fn into_base(self) -> Scenario {
        // By default the faults decide how long the clients run.
        let until = self.until.unwrap_or(Span::ZERO);
        Scenario { until, ..self.into_scenario().unwrap_or_else(|error| panic!("{error}")) }
    }
}

/// Your own cluster under generated faults. As in a scenario file, a case that leaves it down does not pass.
///
/// # Panics
/// If the builder has an error.
pub fn cases_of(layout: impl Layout, faults: impl Strategy<Value = Timeline>) -> impl Strategy<Value = Case> {
    let base = layout.into_base();
    CaseStrategy::new((faults.no_shrink(), any::<u64>().no_shrink()).prop_map(move |(timeline, seed)| {
        let mut scenario = Scenario { seed: Some(seed), ..base.clone() };
        timeline.declare_hosts(&mut scenario);
        (Case { scenario, seed }, Some(timeline))
    }))
}

/// Adds further faults to each case, such as those of [`host_timelines`](super::host_timelines). A failing case may shrink
/// to none of them.
pub fn with_faults(
    cases: impl Strategy<Value = Case>,
    timeline: impl Strategy<Value = Timeline>,
) -> impl Strategy<Value = Case> {
    CaseStrategy::new((cases, timeline.no_shrink()).prop_map(|(mut case, timeline)| {
        timeline.declare_hosts(&mut case.scenario);
        (case, Some(timeline.optional()))
    }))
}

/// Makes a strategy of your own save its smallest failing case, and obey the variable `RCSIM_CASE`, as all others here do.
pub fn repeatable(cases: impl Strategy<Value = Case>) -> impl Strategy<Value = Case> {
    CaseStrategy::new(cases.prop_map(|case| (case, None)))
}

/// Small, mild cases: three masters with a replica each, at most one client, at most two faults of one node each.
pub fn small() -> impl Strategy<Value = Case> {
    let families = [Family::Crash, Family::Pause, Family::Isolate, Family::Slow];
    let faults = prop_oneof![5 => timelines(&families, 1..=2), 1 => isolated_masters(1..=1)];
    search(cases(topologies(3..=3, 1..=1), settings(), workloads(0..=1), faults))
}

/// Marks cases as a search for unknown bugs, which accepts every harm.
fn search(cases: impl Strategy<Value = Case>) -> impl Strategy<Value = Case> {
    cases.prop_map(|mut case| {
        case.scenario.generated = true;
        case
    })
}

/// Every kind of fault, up to ten actions, on three to five masters with one or two replicas each and up to three
/// clients. Each case leaves out some kinds.
pub fn nemesis() -> impl Strategy<Value = Case> {
    let timeline = swarms(&Family::ALL, 1..=10);
    search(cases(topologies(3..=5, 1..=2), settings(), workloads(0..=3), timeline))
}

/// What [`everything`] searches: a [`Version`], for which it draws clusters too, or your own cluster as a [`Builder`] or a
/// [`Scenario`].
pub trait SearchSubject {
    /// The scenario from which the cases are drawn.
    fn into_template(self) -> Scenario;
}

impl SearchSubject for Version {
    fn into_template(self) -> Scenario {
        let mut template = Scenario::named("a generated case");
        template.cluster.set_version(self);
        template
    }
}

impl<T: Layout> SearchSubject for T {
    fn into_template(self) -> Scenario {
        let base = self.into_base();
        let has_only_controllers = base.timeline.iter().all(|entry| entry.controller_host().is_some());
        assert!(has_only_controllers, "`everything` draws the timeline, so its scenario must have none");
        Scenario { states_cluster: true, ..base }
    }
}

/// The scenarios of the nemesis `everything`: random faults and operator commands, on your own cluster or on random ones of
/// a version.
///
/// # Panics
/// If the builder has an error, the cluster is not formed, or the scenario has a timeline apart from its controller.
pub fn everything(subject: impl SearchSubject) -> impl Strategy<Value = Case> {
    let template = subject.into_template();
    let numbers = proptest::collection::vec(any::<u16>(), CHOICES);
    repeatable((numbers, any::<u64>().no_shrink()).prop_map(move |(numbers, seed)| {
        let template = Scenario { seed: Some(seed), ..template.clone() };
        Case {
            scenario: rcsim_runner::draw_everything(&template, &mut ShrinkingChoices(numbers.iter())),
            seed,
        }
    }))
}

/// The scenario, continued after its `until` until every invariant has been judged.
pub(super) fn until_judged(mut scenario: Scenario) -> Scenario {
    if scenario.end() == RunEnd::Until {
        scenario.set_end(RunEnd::Judged);
    }
    scenario
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_saved_scenario_of_a_case_built_by_hand_has_its_seed() {
        let text = r#"{ "name": "by hand", "until": "1s", "expect": [{ "event": "promoted" }] }"#;
        let case = Case { scenario: crate::parse(text).expect("a scenario"), seed: 77 };
        let report = hold(&case).expect_err("nobody is promoted").to_string();
        let path = report.split_whitespace().rfind(|word| word.ends_with(".json")).expect("a saved file");
        let saved = crate::parse(&std::fs::read_to_string(path).expect("the file exists"));
        assert_eq!(saved.expect("a scenario").seed, Some(77));
    }
}
