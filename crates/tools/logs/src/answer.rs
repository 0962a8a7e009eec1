//! The answer for programs: nodes, clocks, events, faults and open questions as JSON.

use serde_json::{Value, json};

use crate::fault::{FailoverOutcome, Fault, FaultKind};
use crate::incident::LoggedIncident;
use crate::inference::IncidentExplanation;
use crate::losses::LoggedLoss;
use crate::reading::time::written;
use crate::stated::StatedEvent;

/// The version of the format.
const FORMAT: u32 = 1;

/// What the logs tell, as a JSON object.
pub fn to_json(incident: &LoggedIncident, explanation: &IncidentExplanation) -> Value {
    let (first_ms, last_ms) = incident.span_ms();
    json!({
        "format": FORMAT,
        "from": written(first_ms),
        "to": written(last_ms),
        "version": incident.version(),
        "node_timeout_ms": explanation.is_timeout_known.then_some(explanation.timeout_ms),
        "nodes": (0..incident.members.len()).map(|it| node(incident, it, first_ms)).collect::<Vec<_>>(),
        "events": explanation.events.iter().map(|it| event(incident, it)).collect::<Vec<_>>(),
        "data_losses": explanation.losses.iter().map(|it| loss(incident, it)).collect::<Vec<_>>(),
        "cannot_tell": explanation.open_questions,
        "faults": explanation.faults.iter().map(|it| fault(incident, it)).collect::<Vec<_>>(),
    })
}

/// The role of a node is the one that it had at `first_ms`, when the logs begin, or when it was set up after that.
fn node(incident: &LoggedIncident, index: usize, first_ms: i64) -> Value {
    let member = &incident.members[index];
    json!({
        "name": member.name,
        "id": member.ids.all.last().map(ToString::to_string),
        "id_is_guessed": member.ids.is_guessed,
        "log": member.log.as_ref().map(|log| &log.name),
        "clock_ahead_ms": member.clock.ahead_ms,
        "role": incident.is_master(index, member.once_set_up(first_ms)).map(|is_master| if is_master { "master" } else { "replica" }),
        "role_is_guessed": incident.is_role_guessed(index),
    })
}

fn fault(incident: &LoggedIncident, fault: &Fault) -> Value {
    json!({
        "kind": fault.kind.word(),
        "nodes": names(incident, &fault.nodes),
        "sides": fault.sides.iter().map(|side| names(incident, side)).collect::<Vec<_>>(),
        "at": written(fault.at_ms),
        "at_ms": fault.at_ms,
        "within_ms": fault.within_ms,
        "until_ms": fault.until_ms,
        "is_new_identity": fault.kind == FaultKind::RestartAsNew,
        "outcome": match fault.kind {
            FaultKind::Failover(_, FailoverOutcome::Promoted) => Some("promoted"),
            FaultKind::Failover(_, FailoverOutcome::TimedOut) => Some("timed-out"),
            _ => None,
        },
        "certainty": fault.certainty.word(),
        "text": fault.text(incident),
        "because": fault.because,
        "or": fault.or,
    })
}

fn event(incident: &LoggedIncident, event: &StatedEvent) -> Value {
    json!({
        "kind": event.word,
        "nodes": names(incident, &event.nodes),
        "at": written(event.at_ms),
        "at_ms": event.at_ms,
        "last_ms": event.last_ms,
        "count": event.count,
        "is_trouble": event.is_trouble,
        "text": event.text(incident),
        "help": (!event.help.is_empty()).then_some(event.help),
    })
}

fn loss(incident: &LoggedIncident, loss: &LoggedLoss) -> Value {
    json!({
        "kind": loss.kind.word(),
        "node": incident.members[loss.node].name,
        "at": written(loss.at_ms),
        "at_ms": loss.at_ms,
        "certainty": loss.certainty.word(),
        "text": loss.text,
        "because": loss.because,
        "help": loss.help,
    })
}

fn names<'a>(incident: &'a LoggedIncident, nodes: &[usize]) -> Vec<&'a str> {
    nodes.iter().map(|node| incident.members[*node].name.as_str()).collect()
}
