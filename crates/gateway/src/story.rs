//! What has happened in the cluster since its start, for a client that asks.

use rcsim::Simulation;
use rcsim::internal::Internals;
use rcsim_explain::{Explanation, ExplanationRequest};
use rcsim_observe::summary::{NodeSummary, ProgramRun};
use rcsim_observe::{Event, EventKind, Record};
use rcsim_protocol::{Reply, SharedSort};
use rcsim_report::escape::in_line;
use rcsim_report::narration::aligned;
use rcsim_report::ndjson::event_to_json;
use rcsim_report::{Interest, Plain, StoryLine, Symbol, narrate, sentence};
use rcsim_scenario::State;
use serde_json::Value;

use crate::client_log::client_line;
use crate::order::Goal;

/// The number of events that are kept; the oldest go first.
const MAX_EVENTS: usize = 10_000;
/// The number of latest events that are kept whether or not they are interesting, because explanations need them.
const DETAILED_EVENTS: usize = 5_000;
/// The number of lines of a failed program that are shown.
const OUTPUT_LINES: usize = 10;
/// The width of the seconds in a line.
const SECOND_DIGITS: usize = 3;

/// The events that the owner of the gateway has taken from the simulation already.
#[derive(Debug, Default)]
pub(crate) struct Story {
    taken: Vec<Record>,
    /// The number of settings without effect that the owner has been told of.
    noted_settings: usize,
}

impl Story {
    /// Takes the new events from the simulation.
    pub(crate) fn take_records(&mut self, simulation: &mut Simulation) -> Vec<Record> {
        let records = simulation.take_records();
        // Clients know what they write; there may be hundreds of thousands of writes a second.
        let told = records.iter().filter(|record| !matches!(record.event, Event::KeysChanged { .. }));
        self.taken.extend(told.cloned());
        // Twice as many may wait, because it takes time to tell which are interesting.
        if self.taken.len() > 2 * MAX_EVENTS {
            let latest = self.taken.split_off(self.taken.len() - DETAILED_EVENTS);
            self.taken = [interesting(std::mem::take(&mut self.taken), simulation), latest].concat();
        }
        records
    }

    /// A note for each setting without effect that CONFIG SET has changed since the last call.
    pub(crate) fn take_notes(&mut self, simulation: &Simulation) -> Vec<String> {
        let settings = simulation.world().settings_without_effect();
        let noted = std::mem::replace(&mut self.noted_settings, settings.len());
        settings.iter().skip(noted).map(|name| without_effect(name)).collect()
    }

    /// The latest events that are interesting for all clients, in order.
    fn records(&self, simulation: &Simulation) -> Vec<Record> {
        interesting(self.taken.iter().chain(simulation.records()).cloned().collect(), simulation)
    }

    /// The reply to `RCSIM EVENTS`: a JSON array.
    pub(crate) fn events(&self, simulation: &Simulation) -> Reply {
        let names = simulation.names();
        let faults = simulation.faults();
        let events = self.records(simulation);
        let events = events.iter().map(|record| event_to_json(record, &names, &faults));
        Reply::bulk(events.collect::<Value>().to_string())
    }

    /// The story of the cluster and of its clients, as lines of text.
    pub(crate) fn lines(&self, simulation: &Simulation, of_clients: Vec<StoryLine>) -> Vec<String> {
        let records = self.records(simulation);
        let mut lines = narrate(&records, &simulation.names(), &simulation.faults(), Interest::Story);
        lines.extend(simulation.programs().iter().filter_map(failed_program_line));
        lines.extend(of_clients);
        lines.shared_sort_by_key(|line| line.at_ns);
        let notes = simulation
            .world()
            .settings_without_effect()
            .iter()
            .map(|name| format!("note: {}", without_effect(name)));
        aligned(&lines, SECOND_DIGITS, &Plain).into_iter().chain(notes).collect()
    }

    /// The obstacles to a goal, as `rcsim explain` names them.
    pub(crate) fn obstacles(&self, goal: &Goal, simulation: &Simulation) -> Vec<String> {
        let has_dead_node = || simulation.nodes().iter().any(|node| !node.role.is_active());
        let name = match goal {
            Goal::Event(name) => name,
            Goal::State(State::ClusterOk | State::SlotsCovered) if has_dead_node() => {
                EventKind::Promoted.name()
            }
            Goal::State(_) | Goal::End { .. } => return Vec::new(),
        };
        // The events inside real servers are not known.
        if !simulation.world().real_servers().is_empty() {
            return Vec::new();
        }
        let mut summary = simulation.summary();
        summary.records.splice(0..0, self.taken.iter().cloned());
        let explanation =
            Explanation::of(&summary, ExplanationRequest::Event { name, place: None, until_ns: u64::MAX });
        // The remarks are joined by semicolons.
        let remarks = explanation.remarks().iter().map(|remark| remark.trim_end_matches(':'));
        let mut remarks: Vec<String> = remarks.map(|remark| in_line(remark).into_owned()).collect();
        // A served cluster records no past states, so the explanation overlooks a shard that is down as a whole.
        let is_overlooked = name == EventKind::Promoted.name() && explanation.beginnings().is_empty();
        if let Some(remark) = nodes_without_successor(&summary.nodes)
            && is_overlooked
        {
            remarks = vec![remark];
        }
        let earlier = explanation.happened().then(|| format!("an earlier {name} does not count"));
        let earlier = if matches!(goal, Goal::Event(_)) { earlier } else { None };
        earlier.into_iter().chain(remarks).collect()
    }
}

/// Names the nodes that do not run and have no running replica.
fn nodes_without_successor(nodes: &[NodeSummary]) -> Option<String> {
    let has_replica = |node: &NodeSummary| nodes.iter().any(|it| it.master.as_ref() == Some(&node.name));
    let gone = nodes.iter().filter(|node| !node.role.is_active() && !has_replica(node));
    let states: Vec<String> = gone.map(|node| format!("{} is {}", node.name, node.role)).collect();
    (!states.is_empty()).then(|| format!("{}, without a running replica", states.join(" and ")))
}

/// The last lines that a program has printed, in one line.
pub(crate) fn last_output(program: &ProgramRun) -> String {
    let shown = program.shown();
    let lines: Vec<&str> = shown.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    match lines.is_empty() {
        true => "it printed nothing".to_owned(),
        false => in_line(&lines[lines.len().saturating_sub(OUTPUT_LINES)..].join(" / ")).into_owned(),
    }
}

fn failed_program_line(program: &ProgramRun) -> Option<StoryLine> {
    let end = program.ended.filter(|end| end.status != 0)?;
    let line =
        client_line(end.at_ns, Symbol::Down, format!("has failed: {}", program.id), last_output(program));
    Some(StoryLine { who: vec![program.terminal.clone()], ..line })
}

fn without_effect(setting: &str) -> String {
    format!("CONFIG SET {setting} was accepted, but this setting has no effect in a simulation")
}

fn interesting(mut records: Vec<Record>, simulation: &Simulation) -> Vec<Record> {
    let names = simulation.names();
    let faults = simulation.faults();
    records.retain(|record| sentence(&record.event, &names, &faults).interest == Interest::Story);
    records.drain(..records.len().saturating_sub(MAX_EVENTS));
    records
}
