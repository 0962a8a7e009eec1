//! Chooses what to explain about a run, for its short report, for `rcsim explain` and for shrinking.

use rcsim_explain::explanation::{ExpectedHarm, Reruns};
use rcsim_explain::{Explanation, ExplanationRequest, NodeStates, RecordedRun};
use rcsim_observe::{Event, Finding, FindingKind, Place, Summary};
use rcsim_report::verdict::shortfalls;
use rcsim_runner::{Excuse, Keep, Options, ServerError, Servers};
use rcsim_scenario::{Expectation, NodeRole, Scenario, State, Target};

/// A run with all that explanations need.
pub struct ObservedRun {
    /// The run with all its records.
    pub summary: Summary,
    states: NodeStates,
}

impl ObservedRun {
    /// Runs a scenario with these options, but keeps all records.
    ///
    /// # Errors
    /// The servers cannot run the scenario.
    pub fn of(
        scenario: &Scenario,
        options: &Options,
        servers: &Servers,
        go_on: &dyn Fn() -> bool,
    ) -> Result<ObservedRun, ServerError> {
        let options = Options { keep: Keep::All, ..options.clone() };
        let mut states = NodeStates::default();
        let (summary, _) = rcsim_runner::run_with_servers(scenario, &options, servers, go_on, &mut states)?;
        Ok(ObservedRun { summary, states })
    }

    /// The run as explanations read it.
    pub fn recorded(&self) -> RecordedRun<'_> {
        RecordedRun { summary: &self.summary, states: &self.states }
    }
}

/// Explains the findings and harms of one run.
#[derive(Clone, Copy)]
pub struct Explainer<'a, 'r> {
    /// The scenario that was run.
    pub scenario: &'r Scenario,
    /// The options of the run.
    pub options: &'r Options,
    /// The run.
    pub run: RecordedRun<'a>,
    /// The reruns that test a cause.
    pub reruns: &'r dyn Reruns,
}

impl<'a> Explainer<'a, '_> {
    /// The finding that decides the verdict, or else a known weakness, or else one that the scenario expects.
    pub fn main_finding(self) -> Option<&'a Finding> {
        let run = self.run.summary;
        let excuse = |finding: &Finding| rcsim_runner::excuse(self.scenario, self.options, finding);
        let counting = |kind| run.findings.iter().find(|it| it.kind == kind && excuse(it).is_none());
        let excused = |why| run.findings.iter().find(|it| excuse(it) == Some(why));
        let missed = shortfalls(run).first().copied();
        let refuted = missed.and_then(|(finding, shortfall)| (!shortfall.is_open).then_some(finding));
        // A cluster that does not recover harms its users more than a state that is wrong for a moment.
        let lasting_weakness = run
            .findings
            .iter()
            .find(|it| it.kind == FindingKind::Liveness && excuse(it) == Some(Excuse::KnownWeakness));
        counting(FindingKind::Safety)
            .or(refuted)
            .or_else(|| counting(FindingKind::Liveness))
            .or(missed.map(|(finding, _)| finding))
            .or_else(|| counting(FindingKind::Expectation))
            .or(lasting_weakness)
            .or_else(|| excused(Excuse::KnownWeakness))
            .or_else(|| excused(Excuse::Scenario))
    }

    /// Explains the main finding, or else the worst harm; `None` if the run has neither.
    pub fn main(self) -> Option<Explanation<'a>> {
        let Some(finding) = self.main_finding() else { return Explanation::of_worst(self.run, self.reruns) };
        let is_incidental =
            rcsim_runner::excuse(self.scenario, self.options, finding) == Some(Excuse::KnownWeakness);
        let worse =
            if is_incidental { Explanation::of_worse_than(self.run, self.reruns, finding) } else { None };
        Some(worse.unwrap_or_else(|| self.finding(finding)))
    }

    /// For a failure whose own cause is unknown: the outage at its time, or else the worst harm of the run.
    pub fn harm_beside_failure(self) -> Option<Explanation<'a>> {
        let outage =
            Explanation::of_missed(self.run, self.reruns, self.main_finding()?, ExpectedHarm::Outage);
        outage.or_else(|| Explanation::of_worst(self.run, self.reruns))
    }

    /// Explains one finding. A missed expectation is explained by the harm or the event that it is about.
    pub fn finding(self, finding: &Finding) -> Explanation<'a> {
        let expected = rcsim_runner::expectation_of_finding(self.scenario, finding);
        let answer =
            expected.and_then(|it| self.harm_behind(it, finding).or_else(|| self.event_behind(it, finding)));
        answer.unwrap_or_else(|| {
            let weakness = finding.known_as.and_then(rcsim_runner::bug).map(|bug| bug.title);
            Explanation::of_worst_finding(self.run, self.reruns, finding, weakness)
        })
    }

    fn harm_behind(self, expected: &Expectation, finding: &Finding) -> Option<Explanation<'a>> {
        let explain = |harm| Explanation::of_missed(self.run, self.reruns, finding, harm);
        if let Some(wanted) = expected.lost_writes() {
            let counts = |loss: &rcsim_observe::Loss| wanted.counts(loss);
            let harm = ExpectedHarm::LostWrites(&counts);
            let answer = Explanation::of_missed(self.run, self.reruns, finding, harm);
            return answer.or_else(|| Some(Explanation::of_worst_loss(self.run, self.reruns)));
        }
        match expected {
            Expectation::Eventually { state, .. } | Expectation::Now { state, .. }
                if matches!(state, State::ClusterOk | State::SlotsCovered) =>
            {
                explain(ExpectedHarm::Outage)
            }
            Expectation::LongestOutage { limits, .. } | Expectation::TimeDown { limits, .. }
                if limits.0.at_least.is_none() =>
            {
                explain(ExpectedHarm::Outage)
            }
            Expectation::Availability { .. } => explain(ExpectedHarm::FailedRequests),
            Expectation::Answered { count, .. } if count.at_most.is_none() => {
                explain(ExpectedHarm::FailedRequests)
            }
            Expectation::StaleReads { count, .. } if count.at_least == 0 => explain(ExpectedHarm::StaleReads),
            Expectation::Linearizable(true) => explain(ExpectedHarm::StaleReads),
            _ => None,
        }
    }

    fn event_behind(self, expected: &Expectation, finding: &Finding) -> Option<Explanation<'a>> {
        let until_ns = finding.at_ns;
        let explain = |name: &str, node: Option<&Target>| {
            Some(Explanation::of(
                self.run,
                ExplanationRequest::Event { name, place: self.place(node), until_ns },
            ))
        };
        match expected {
            Expectation::Event { name, node, .. } | Expectation::Never { name, node } => {
                explain(name, node.as_ref())
            }
            Expectation::Eventually { state, node, .. } | Expectation::Now { state, node } => match state {
                State::ClusterOk | State::ClusterFail | State::SlotsCovered => {
                    explain("state-fail", node.as_ref())
                }
                State::ReplicasAttached => explain("replication-down", node.as_ref()),
                State::Converged | State::EpochsDistinct => None,
            },
            Expectation::Role { node, is, .. } => {
                match self.last_role_change(self.place(Some(node))?, until_ns) {
                    Some(record) => Some(Explanation::of(self.run, ExplanationRequest::Record(record))),
                    None if *is == NodeRole::Master => explain("promoted", Some(node)),
                    None => None,
                }
            }
            _ => None,
        }
    }

    /// The record with which a node got the role that it has at a time; `None` if it has had that from the start.
    fn last_role_change(self, place: Place, until_ns: u64) -> Option<usize> {
        self.run.records.iter().rposition(|record| {
            record.at_ns <= until_ns
                && record.place == Some(place)
                && matches!(record.event, Event::Promoted { .. } | Event::Reconfigured { .. })
        })
    }

    /// The place of a target that names one node.
    fn place(self, target: Option<&Target>) -> Option<Place> {
        let Some(Target::Node(name)) = target else { return None };
        self.run.names.places.iter().position(|place| place == name).map(|index| Place(index as u32))
    }
}
