//! Chooses the harms to explain, and has the runner search for their causes. All that names a cause goes through here.

use rcsim_observe::impact::{HarmKind, TestedHarm};
use rcsim_observe::{Event, Finding, Summary, Verdict};
use rcsim_runner::{Excuse, FinishedRun, Harm, Keep, Options, SearchBudget, ServerError, Servers};
use rcsim_scenario::{Expectation, NodeRole, Scenario, Target};

use crate::explanation::{Explanation, ExplanationRequest, Incident, add_how};
use crate::node_states::{NodeStates, RecordedRun};

/// A longer run is not repeated unasked for the states of its nodes.
const MOST_EVENTS: u64 = 2_000_000;
/// The same for a run with server binaries.
const MOST_EVENTS_OF_BINARIES: u64 = 100_000;

/// A run with all that explanations need.
pub struct ObservedRun {
    /// The run with all its records.
    pub summary: Summary,
    /// The facts that its records lack.
    pub states: NodeStates,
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
}

/// The causes of a run's failure for its default report, each with the way in which it came about.
pub fn causes_of_failure(run: FinishedRun<'_>, go_on: &dyn Fn() -> bool) -> Vec<TestedHarm> {
    causes_of(run, &rcsim_runner::harms_of_failure(run), go_on)
}

/// The same for some of its harms.
pub fn causes_of(run: FinishedRun<'_>, harms: &[Harm], go_on: &dyn Fn() -> bool) -> Vec<TestedHarm> {
    with_how(run, run.find_causes(harms, SearchBudget::DEFAULT, go_on), go_on)
}

/// The harms of a run's failure, with the way in which the first came about. It makes no experiments, so it is for a run
/// whose faults are known to be its cause.
pub fn course_of_failure(run: FinishedRun<'_>, go_on: &dyn Fn() -> bool) -> Vec<TestedHarm> {
    let harms = rcsim_runner::harms_of_failure(run);
    with_how(run, run.find_causes(&harms, SearchBudget::of_runs(0), go_on), go_on)
}

fn with_how(run: FinishedRun<'_>, mut harms: Vec<TestedHarm>, go_on: &dyn Fn() -> bool) -> Vec<TestedHarm> {
    let most_events = if run.servers.is_empty() { MOST_EVENTS } else { MOST_EVENTS_OF_BINARIES };
    // Recording the states would slow down every run that passes. A user's program may have effects outside of the run.
    if !harms.is_empty()
        && run.summary.events <= most_events
        && (!run.scenario.runs_programs() || run.summary.has_interventions())
        && let Ok(observed) = ObservedRun::of(run.scenario, run.options, run.servers, go_on)
        && observed.summary.fingerprint == run.summary.fingerprint
    {
        add_how(
            RecordedRun { summary: &observed.summary, states: &observed.states },
            run.scenario,
            &mut harms,
        );
    }
    harms
}

/// Explains the findings and harms of one run.
#[derive(Clone, Copy)]
pub struct Inquiry<'a> {
    /// The run, with all its records.
    pub run: FinishedRun<'a>,
    /// The facts that those records lack.
    pub states: &'a NodeStates,
    /// The most work for each answer.
    pub budget: SearchBudget,
    /// Whether the experiments may continue.
    pub go_on: &'a dyn Fn() -> bool,
}

impl<'a> Inquiry<'a> {
    /// The run as explanations read it.
    pub const fn recorded(self) -> RecordedRun<'a> {
        RecordedRun { summary: self.run.summary, states: self.states }
    }

    /// Explains the failure of the run with the harms of its default report; or else its main finding, or its worst harm.
    /// `None` if it has none of these.
    pub fn main(self) -> Option<Explanation<'a>> {
        let mut incidents = Incident::all(self.run, self.recorded());
        let Some(finding) = rcsim_runner::main_finding(self.run) else {
            return self.of_doubts(&incidents).or_else(|| self.worst());
        };
        match rcsim_runner::excuse(self.run.scenario, self.run.options, finding) {
            None if self.run.summary.verdict != Verdict::Nondeterministic => {
                Some(self.tested(self.records_of(finding), &rcsim_runner::harms_of_failure(self.run)))
            }
            Some(Excuse::KnownWeakness) if incidents.first().is_some_and(|it| it.outweighs(finding)) => {
                Some(self.of_incident(incidents.remove(0), &incidents).mentioning_weakness(finding))
            }
            _ => Some(self.finding(finding)),
        }
    }

    /// Explains one finding.
    pub fn finding(self, finding: &Finding) -> Explanation<'a> {
        self.tested(self.records_of(finding), &rcsim_runner::harms_of_finding(self.run, finding))
    }

    /// Explains the lost writes, and mentions the other harms.
    pub fn lost_writes(self) -> Explanation<'a> {
        let mut incidents = Incident::all(self.run, self.recorded());
        match incidents.iter().position(Incident::is_of_writes) {
            Some(index) => self.of_incident(incidents.remove(index), &incidents),
            None => Explanation::of(self.recorded(), ExplanationRequest::LostWrites),
        }
    }

    /// Explains the worst harm apart from the findings, and mentions the next ones; `None` if there was none.
    pub fn worst(self) -> Option<Explanation<'a>> {
        let mut incidents = Incident::all(self.run, self.recorded());
        (!incidents.is_empty()).then(|| self.of_incident(incidents.remove(0), &incidents))
    }

    /// The harms that keep a run without findings from passing, unless they are its worst incident, which tells more.
    fn of_doubts(self, incidents: &[Incident]) -> Option<Explanation<'a>> {
        let harms = rcsim_runner::harms_of_failure(self.run);
        let HarmKind::Other(words) = harms.first()?.kind() else { return None };
        if incidents.first().is_some_and(Incident::is_grave) {
            return None;
        }
        let records = Explanation::new(self.recorded(), format!("what led to {words}"), Vec::new(), &[]);
        Some(self.tested(records, &harms))
    }

    fn of_incident(self, incident: Incident, others: &[Incident]) -> Explanation<'a> {
        self.tested(incident.explanation(self.recorded(), others), &incident.harms)
    }

    fn tested(self, records: Explanation<'a>, harms: &[Harm]) -> Explanation<'a> {
        let mut harms = self.run.find_causes(harms, self.budget, self.go_on);
        add_how(self.recorded(), self.run.scenario, &mut harms);
        records.with_causes(harms)
    }

    /// What the records say about a finding. A missed expectation is told by the writes or the event that it is about.
    fn records_of(self, finding: &Finding) -> Explanation<'a> {
        let event = |name: &str, node: Option<&Target>| {
            let request = ExplanationRequest::Event {
                name,
                place: node.and_then(|it| self.recorded().place_named(it)),
                until_ns: finding.at_ns,
            };
            Explanation::of(self.recorded(), request)
        };
        let request = match rcsim_runner::expectation_of_finding(self.run.scenario, finding) {
            Some(Expectation::LostAcknowledgedWrites(_)) if !self.run.summary.losses.is_empty() => {
                ExplanationRequest::LostWrites
            }
            Some(Expectation::Event { name, node, .. }) => return event(name, node.as_ref()),
            Some(Expectation::Role { node, is, .. }) => match self.last_role_change(node, finding.at_ns) {
                Some(record) => ExplanationRequest::Record(record),
                None if *is == NodeRole::Master => return event("promoted", Some(node)),
                None => ExplanationRequest::Finding(finding),
            },
            _ => ExplanationRequest::Finding(finding),
        };
        Explanation::of(self.recorded(), request)
    }

    /// The record with which a node got the role that it has at a time; `None` if it has had that from the start.
    fn last_role_change(self, node: &Target, until_ns: u64) -> Option<usize> {
        let place = self.recorded().place_named(node)?;
        self.run.summary.records.iter().rposition(|record| {
            record.at_ns <= until_ns
                && record.place == Some(place)
                && matches!(record.event, Event::Promoted { .. } | Event::Reconfigured { .. })
        })
    }
}
