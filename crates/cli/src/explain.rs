//! `rcsim explain`: explains the worst thing that happened in a run, or a finding, lost writes or an event.

use std::sync::atomic::Ordering;

use rcsim_explore::coverage::Coverage;
use rcsim_explore::omission::Omissions;
use rcsim_explore::shrink::choose;
use rcsim_explore::{SeedResult, Signature};
use rcsim_observe::{Finding, Place, Record, Summary};
use rcsim_report::human::joined;
use rcsim_report::secrets::{Secrets, mask_json};
use rcsim_report::{Explanation, ExplanationRequest, Interest, NodeStates, RecordedRun, advice};
use rcsim_runner::{Excuse, Keep, Options};
use rcsim_scenario::{Expectation, Scenario, State, Target};

use crate::arguments::{ExplainArguments, RunArguments, TableFormat};
use crate::exit::{CommandError, Exit};
use crate::terminal::{Ansi, Terminal};
use crate::{interrupt, programs, reproduction, servers};

/// The event that is explained by default if nothing bad happened.
const DEFAULT_EVENT: &str = "promoted";

/// Runs the scenario and prints the explanation.
pub(crate) fn explain(arguments: &ExplainArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let source = programs::find_source(
        arguments.scenario.as_deref(),
        (&arguments.common, &arguments.servers, &arguments.program),
        terminal,
    )?;
    let (scenario, seed) = programs::scenario(&source, &arguments.common, &arguments.program, terminal)?;
    let (servers, scenario) = servers::with_plan(&arguments.servers, scenario, seed)?;
    let known_weaknesses = arguments.known_weaknesses.into();
    let until_ns = arguments.until.map(|until| until.as_nanos());
    let options = Options { keep: Keep::All, known_weaknesses, until_ns, ..Options::seeded(seed) };
    let interrupted = interrupt::flag();
    let mut states = NodeStates::default();
    let go_on = || !interrupted.load(Ordering::Relaxed);
    let (mut run, _) = rcsim_runner::run_with_servers(&scenario, &options, &servers, &go_on, &mut states)?;
    if arguments.event.is_none() && arguments.reruns != Some(0) && terminal.level.is_some() {
        crate::advice::add(&mut run, (&source, &arguments.common), &options, &servers, &go_on);
    }
    let reruns = Omissions::new((&scenario, &options, &servers), &run, arguments.reruns, &go_on)?;
    let recorded = RecordedRun { summary: &run, states: &states };
    let answer =
        go_on().then(|| answer(arguments, &scenario, &options, recorded, &reruns, terminal)).transpose()?;
    let Some(answer) = answer.filter(|_| go_on()) else {
        terminal.interrupted("the run was interrupted, so nothing can be explained");
        return Ok(Exit::Interrupted);
    };
    match arguments.format {
        TableFormat::Json => {
            let mut object = answer.to_json();
            object["advice"] = advice::json(&run);
            mask_json(&mut object, &Secrets::of(&run));
            terminal.exact(&format!("{object}\n"))?;
        }
        TableFormat::Human => {
            let again = RunArguments {
                scenario: arguments.scenario.clone(),
                program: arguments.program.clone(),
                common: arguments.common.clone(),
                until: arguments.until,
                servers: arguments.servers.clone(),
                known_weaknesses: arguments.known_weaknesses,
                ..RunArguments::default()
            };
            let text =
                answer.human_within(terminal.level > Some(Interest::Story), terminal.report_width(), &Ansi);
            let text = Secrets::of(&run).masked(&text);
            let advice = advice::section(&run, terminal.report_width(), &Ansi);
            let advice = if advice.is_empty() { String::new() } else { joined(vec![advice]) + "\n" };
            terminal.result(&format!("{text}\n{advice}{}\n", reproduction::of_run(&again, seed)))?;
        }
    }
    Ok(Exit::Done)
}

/// Explains what the options ask for; without any, the most serious finding, or else the worst harm.
fn answer<'a>(
    arguments: &'a ExplainArguments,
    scenario: &'a Scenario,
    options: &Options,
    recorded: RecordedRun<'a>,
    reruns: &Omissions<'_>,
    terminal: &Terminal,
) -> Result<Explanation<'a>, CommandError> {
    let run = recorded.summary;
    let explained = |request| match request {
        ExplanationRequest::LostWrites => Ok(Explanation::of_worst_loss(recorded, reruns)),
        _ => Ok(Explanation::of(recorded, request)),
    };
    let place = arguments.node.as_deref().map(|name| place(name, run)).transpose()?;
    let until_ns = arguments.at.map_or(u64::MAX, |at| at.as_nanos());
    if let Some(name) = &arguments.event {
        return explained(ExplanationRequest::Event { name, place, until_ns });
    }
    if arguments.lost_writes {
        return explained(ExplanationRequest::LostWrites);
    }
    if let Some(finding) = finding(arguments.finding.as_deref(), scenario, options, run) {
        let expected = rcsim_runner::expectation_of_finding(scenario, finding);
        let event = expected.and_then(|expected| event_of(expected, finding, run));
        if event.is_some() {
            let text = Secrets::of(run).masked(&finding.text);
            terminal.note(&format!("an expectation was not met ({}): {text}", finding.id));
        }
        let is_about_state =
            matches!(expected, Some(Expectation::Eventually { .. } | Expectation::Now { .. }));
        if is_about_state
            && event.is_some()
            && arguments.finding.is_none()
            && let Some(worst) = Explanation::of_worst(recorded, reruns)
        {
            return Ok(worst);
        }
        let weakness = finding.known_as.and_then(rcsim_runner::bug).map(|bug| bug.title);
        let is_incidental = arguments.finding.is_none()
            && rcsim_runner::excuse(scenario, options, finding) == Some(Excuse::KnownWeakness);
        if is_incidental && let Some(worse) = Explanation::of_worse_than(recorded, reruns, finding) {
            return Ok(worse);
        }
        return event.map_or_else(
            || Ok(Explanation::of_worst_finding(recorded, reruns, finding, weakness)),
            explained,
        );
    }
    let all: Vec<&str> = run.findings.iter().map(|finding| finding.id.as_str()).collect();
    match &arguments.finding {
        Some(id) if all.is_empty() => {
            Err(CommandError::Message(format!("the run has no finding {id}; it has no findings at all")))
        }
        Some(id) => {
            Err(CommandError::Message(format!("the run has no finding {id}; it has {}", all.join(", "))))
        }
        None => {
            let is_open_question = (place.is_none() && arguments.at.is_none()) || !run.losses.is_empty();
            if let Some(worst) = is_open_question.then(|| Explanation::of_worst(recorded, reruns)).flatten() {
                return Ok(worst);
            }
            let is_meant =
                |record: &&Record| record.at_ns <= until_ns && (place.is_none() || record.place == place);
            let subject = match run.records.iter().filter(is_meant).any(|it| it.event.name() == DEFAULT_EVENT)
            {
                true => "its last promotion is explained",
                false => "the question is why there was no failover",
            };
            terminal.note(&format!(
                "the run has no findings and lost no writes, so {subject}; use --event to choose another event"
            ));
            explained(ExplanationRequest::Event { name: DEFAULT_EVENT, place, until_ns })
        }
    }
}

/// The event or the lost writes that a missed expectation refers to.
fn event_of<'a>(
    expected: &'a Expectation,
    finding: &Finding,
    run: &Summary,
) -> Option<ExplanationRequest<'a>> {
    let (name, node) = match expected {
        Expectation::LostAcknowledgedWrites { .. } => return Some(ExplanationRequest::LostWrites),
        Expectation::Event { name, node, .. } | Expectation::Never { name, node } => (name.as_str(), node),
        Expectation::Eventually { state, node, .. } | Expectation::Now { state, node } => match state {
            State::ClusterOk | State::ClusterFail | State::SlotsCovered => ("state-fail", node),
            State::ReplicasAttached => ("replication-down", node),
            State::Converged | State::EpochsDistinct => return None,
        },
        _ => return None,
    };
    let place = match node {
        Some(Target::Node(name)) => run.names.places.iter().position(|place| place == name),
        _ => None,
    };
    Some(ExplanationRequest::Event {
        name,
        place: place.map(|place| Place(place as u32)),
        until_ns: finding.at_ns,
    })
}

fn place(name: &str, run: &Summary) -> Result<Place, CommandError> {
    let places = &run.names.places;
    let found = places.iter().position(|place| place == name);
    let unknown =
        || CommandError::Message(format!("there is no node {name}; the nodes are {}", places.join(", ")));
    found.map(|index| Place(index as u32)).ok_or_else(unknown)
}

/// The first finding with the given signature, or with the most serious one.
fn finding<'a>(
    id: Option<&str>,
    scenario: &Scenario,
    options: &Options,
    run: &'a Summary,
) -> Option<&'a Finding> {
    let outcome = SeedResult::of(scenario, options, run, Coverage::default());
    let chosen = choose(&outcome, id)?;
    run.findings.iter().find(|finding| Signature::of(run, finding) == chosen.signature)
}
