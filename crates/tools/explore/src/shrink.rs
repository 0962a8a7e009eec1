//! Shrinks a scenario while it still shows the same finding.
//!
//! After every change the scenario is run again. The change is kept if a finding with the same [`Signature`] appears,
//! and the scenario still needs its faults for that. Shrinking starts from the cause that experiments have found.
//! Random streams have names, so removing a timeline entry does not affect the rest of the run. First expected
//! replies are removed, then entries, clients, settings and nodes. Then targets are reduced to single nodes, times are rounded, and a
//! small seed is tried. This repeats until nothing changes any more. For an expectation of a drill, only the later
//! drills are removed.
//!
//! A cluster that the user has described stays as it is, with its clients, because the result is a test of that cluster.
//!
//! The result only depends on the scenario, the seed, the servers, the signature and the number of runs.

mod for_changes;
mod harm;
mod parts;
mod shrink_state;
mod targets;
mod times;
mod topology;

use std::fmt;

use rcsim_observe::{FindingKind, RunHarm};
use rcsim_protocol::RuleSet;
use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_runner::{Keep, KnownWeaknesses, Options, REPLY_ID, RunInputs, ServerError, Servers, Strictness};
use rcsim_scenario::{Scenario, Span};

use crate::ablation::with;
use crate::outcome::{GroupedFinding, SeedResult, Weight};
use crate::signature::{Cause, Signature};
use crate::sweep::{judged_outcome, outcome_with_servers};
pub use for_changes::text_with_zones;
use shrink_state::ShrinkState;

/// The options for shrinking a scenario.
#[derive(Clone, Debug)]
pub struct Shrink {
    /// The finding that must remain.
    pub signature: Signature,
    /// How to treat findings that are known weaknesses.
    pub known_weaknesses: KnownWeaknesses,
    /// Maximum number of runs.
    pub runs: u64,
    /// The finding must disappear if these rules are switched on. Empty if the finding does not depend on missing
    /// rules.
    pub due_to: RuleSet,
    /// The servers that make the runs. A smaller scenario that they cannot run does not show the finding.
    pub servers: Servers,
    /// Whether the finding must also keep its cause, and a cluster that the user has described must stay.
    pub keeps_mechanism: bool,
}

/// The size of a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScenarioSize {
    /// The number of timeline entries.
    pub entries: usize,
    /// The number of clients.
    pub clients: usize,
    /// The number of nodes, including empty ones.
    pub nodes: usize,
    /// The number of settings, including those of single nodes.
    pub settings: usize,
    /// The virtual duration.
    pub until: Span,
}

/// Why shrinking ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShrinkStop {
    /// Nothing more can be removed.
    Minimal,
    /// The maximum number of runs was reached.
    Budget,
    /// Ctrl-C.
    Interrupted,
}

/// Which of its faults a scenario needs in order to fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NeededFaults {
    /// Without any one of them, it does not fail.
    Each,
    /// Without all of them, it does not fail.
    Some,
    /// It may fail without them too.
    None,
}

/// The smallest scenario that was found.
#[derive(Clone, Debug)]
pub struct Shrunk {
    /// The scenario with its seed and explicit faults.
    pub scenario: Scenario,
    /// The finding that it shows.
    pub found: GroupedFinding,
    /// The faults without which it was shown not to fail.
    pub needs: NeededFaults,
    /// The original size.
    pub before: ScenarioSize,
    /// The final size.
    pub after: ScenarioSize,
    /// The number of runs.
    pub runs: u64,
    /// Why shrinking ended.
    pub stop: ShrinkStop,
}

impl ScenarioSize {
    /// The size of a scenario.
    pub fn of(scenario: &Scenario) -> ScenarioSize {
        let cluster = &scenario.cluster;
        let of_nodes: usize = cluster.nodes.iter().map(|node| node.settings.len()).sum();
        ScenarioSize {
            entries: scenario.timeline.len(),
            clients: scenario.clients.len(),
            nodes: cluster.members().len(),
            settings: cluster.settings.len() + of_nodes,
            until: scenario.until,
        }
    }
}

impl fmt::Display for ScenarioSize {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} timeline {}, {}, {}, {}, {} of virtual time",
            self.entries,
            agreeing(self.entries, "entry", "entries"),
            counted(self.clients, "client"),
            counted(self.nodes, "node"),
            counted(self.settings, "setting"),
            self.until
        )
    }
}

/// Selects a finding of a run: the one with this id (`S11`, or `L4 as EL-05`) if given; otherwise one that counts, a
/// known weakness, or one that the scenario expects, in this order.
pub fn choose<'a>(outcome: &'a SeedResult, id: Option<&str>) -> Option<&'a GroupedFinding> {
    let is_meant = |found: &&GroupedFinding| {
        let signature = &found.signature;
        id.is_none_or(|id| signature.id == id || signature.to_string() == id)
    };
    let of = |weight| outcome.findings.iter().filter(is_meant).find(|found| found.weight == weight);
    of(Weight::Counts).or_else(|| of(Weight::KnownWeakness)).or_else(|| of(Weight::Expected))
}

/// The result with each of its harms as a further finding, so that a run which is inconclusive for a harm can be shrunk.
pub fn with_harms_as_findings(mut outcome: SeedResult) -> SeedResult {
    for name in outcome.to_accept.iter().filter(|name| RunHarm::NAMES.contains(&name.as_str())) {
        outcome.findings.push(GroupedFinding {
            signature: Signature { id: name.clone(), cause: Cause::Case(String::new()) },
            weight: Weight::Counts,
            kind: FindingKind::Liveness,
            times: 1,
            at_ns: outcome.sim_ns,
            example: outcome.doubts.clone().unwrap_or_default(),
            shortfall: None,
        });
    }
    outcome
}

/// Runs a scenario once with its own seed, for [`choose`]. `None` if it was aborted.
///
/// # Errors
/// The servers cannot run the scenario.
pub fn run_once(
    scenario: &Scenario,
    known_weaknesses: KnownWeaknesses,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) -> Result<Option<SeedResult>, ServerError> {
    let seed = scenario.seed.unwrap_or(1);
    let options = Options { keep: Keep::Nothing, known_weaknesses, ..Options::seeded(seed) };
    outcome_with_servers(scenario, &options, servers, go_on)
}

/// Like [`run_once`], with the verdict that `rcsim run` gives. A run with a user's program is repeated.
///
/// # Errors
/// The servers cannot run the scenario.
pub fn judge_once(
    scenario: &Scenario,
    known_weaknesses: KnownWeaknesses,
    servers: &Servers,
    go_on: &dyn Fn() -> bool,
) -> Result<Option<SeedResult>, ServerError> {
    let seeded = Options::seeded(scenario.seed.unwrap_or(1));
    let options = &Options { keep: Keep::Nothing, known_weaknesses, workers: crate::ALL_CORES, ..seeded };
    let strictness = Strictness { repeats: scenario.runs_programs(), ..Strictness::default() };
    judged_outcome(RunInputs { scenario, options, servers }, strictness, go_on)
}

impl Shrink {
    /// Shrinks a scenario with a seed; `None` if it does not show the finding. `progress` is called for every smaller
    /// scenario, with the number of runs so far.
    pub fn run(
        &self,
        scenario: &Scenario,
        go_on: &dyn Fn() -> bool,
        progress: &mut dyn FnMut(ScenarioSize, u64),
    ) -> Option<Shrunk> {
        // Explicit faults can be removed one by one.
        let planned = rcsim_runner::plan_for(scenario, scenario.seed.unwrap_or(1), &self.servers).ok()?;
        let (found, outcome) = self.find(&planned, go_on)??;
        // Comparing with faithful nodes protects such an expectation too, and shows that a fix can make the result pass.
        let keeps_steps = self.due_to.is_empty() && is_drawn_expectation(&found, &planned);
        let keeps_harm = self.due_to.is_empty() && !keeps_steps;
        let keeps_cluster = keeps_harm && self.keeps_mechanism && !planned.is_generated();

        let causes =
            if keeps_harm && self.keeps_mechanism { self.causes(&planned, go_on) } else { Vec::new() };
        let reduced = causes.iter().filter(|(reduced, _)| shrink_state::is_valid(&reduced.to_json()));
        let reduced = reduced
            .into_iter()
            .find_map(|(reduced, harm)| Some((reduced, self.find(reduced, go_on)??.1, Some(harm))));
        let (start, outcome, cause) = reduced.unwrap_or((&planned, outcome, None));
        let harm =
            if keeps_harm { Some(self.harm_of(start, &outcome, cause, keeps_cluster, go_on)?) } else { None };

        let mut show = |candidate: &Scenario| {
            let Some((again, outcome)) = self.find(candidate, go_on)? else { return Some(false) };
            match &harm {
                Some(harm) => self.keeps(harm, candidate, &outcome, go_on),
                None if keeps_steps => Some(again.example == found.example),
                None => Some(self.find(&with(candidate, self.due_to), go_on)?.is_none()),
            }
        };
        let mut bench = ShrinkState::new(start.clone(), self.runs, &mut show, progress);
        // With fewer entries or less time, an expected result would not come on any cluster.
        let is_missing_result = causes.iter().any(|(_, harm)| harm.is_missing_result());
        if keeps_steps {
            parts::last_drills(&mut bench);
        } else if !is_missing_result {
            reduce(&mut bench, keeps_cluster);
        }
        if keeps_cluster {
            self.prepare_for_changes(&mut bench, go_on);
        }

        let (smallest, runs, stop) = bench.finish();
        let found = self.find(&smallest, go_on).flatten().map_or(found, |(found, _)| found);
        let needs = harm.map_or(NeededFaults::None, |it| it.needs);
        let before = ScenarioSize::of(&planned);
        let after = ScenarioSize::of(&smallest);
        Some(Shrunk { scenario: smallest, found, needs, before, after, runs, stop })
    }

    /// The finding in a run of this scenario, and the whole result. The inner value is `None` if the run does not have it, and
    /// the outer one after Ctrl-C.
    fn find(
        &self,
        scenario: &Scenario,
        go_on: &dyn Fn() -> bool,
    ) -> Option<Option<(GroupedFinding, SeedResult)>> {
        let Ok(outcome) = run_once(scenario, self.known_weaknesses, &self.servers, go_on) else {
            return Some(None);
        };
        let outcome = with_harms_as_findings(outcome?);
        let found = outcome.findings.iter().find(|found| found.signature == self.signature).cloned();
        Some(found.map(|found| (found, outcome)))
    }
}

/// Shrinks a plan for as long as `keeps` holds, which must also check that a correct server passes. So even the steps
/// of a drill can go. Returns the smallest scenario and the number of attempts.
pub(crate) fn shrink_against_base(
    plan: Scenario,
    runs: u64,
    keeps: &mut dyn FnMut(&Scenario) -> Option<bool>,
    progress: &mut dyn FnMut(ScenarioSize, u64),
) -> (Scenario, u64, ShrinkStop) {
    let mut bench = ShrinkState::new(plan, runs, keeps, progress);
    // A run of binaries is slow, so the steps that save the most time come first.
    parts::expected_results(&mut bench);
    parts::clients(&mut bench);
    parts::stretches(&mut bench);
    reduce(&mut bench, false);
    bench.finish()
}

/// Whether a finding is an unmet expectation that the generator drew, as in a drill. Such an expectation holds only after
/// all earlier steps: without one of them, it would fail on a correct server too.
pub fn is_drawn_expectation(found: &GroupedFinding, scenario: &Scenario) -> bool {
    let id = &found.signature.id;
    rcsim_runner::entry_of_check(scenario, id).is_some_and(|entry| entry.origin.is_drawn())
        || id == REPLY_ID && scenario.has_only_drawn_entries()
}

/// Applies all reductions repeatedly until nothing changes.
fn reduce(bench: &mut ShrinkState<'_>, keeps_cluster: bool) {
    loop {
        let before = bench.scenario().clone();
        parts::expected_results(bench);
        parts::entries(bench);
        parts::session_commands(bench);
        if !keeps_cluster {
            parts::clients(bench);
            parts::settings(bench);
        }
        parts::rules(bench);
        parts::texts_and_expectations(bench);
        if !keeps_cluster {
            parts::surroundings(bench);
            topology::nodes(bench);
        }
        targets::targets(bench, keeps_cluster);
        times::times(bench, keeps_cluster);
        parts::seed(bench);
        parts::habits(bench);
        if *bench.scenario() == before || bench.is_over() {
            return;
        }
    }
}

#[cfg(test)]
mod tests;
