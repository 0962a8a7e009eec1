//! The commands of controllers that a harm needs, in words and as JSON.

use rcsim_observe::impact::{NeededCommand, Odds};
use rcsim_observe::summary::Millis;
use rcsim_observe::{Intervention, Summary};
use rcsim_protocol::phrases::enumerated;
use serde_json::{Value, json};

use crate::fault::beginning;
use crate::time::millis_json;

/// The most nodes that are named as the receivers of one command.
const NODES_SHOWN: usize = 5;

fn interventions<'a>(run: &'a Summary, command: &'a NeededCommand) -> impl Iterator<Item = &'a Intervention> {
    command.interventions.iter().map(|index| &run.faults[command.fault].interventions[*index])
}

fn first<'a>(run: &'a Summary, command: &NeededCommand) -> &'a Intervention {
    &run.faults[command.fault].interventions[command.interventions[0]]
}

/// `operator sends CLUSTER FORGET <old n3> to n1 and n2 at T+16.757s`.
pub(super) fn in_words(run: &Summary, command: &NeededCommand) -> String {
    let sender = run.faults[command.fault].targets().join(" ");
    let first = first(run, command);
    let text = beginning(&first.text);
    let at = super::time(run, first.at_ns);
    let others = interventions(run, command).filter(|it| it.text != first.text).count();
    let more = if others > 0 { format!(", and then {others} more of its kind") } else { String::new() };

    let mut nodes = Vec::new();
    for node in
        interventions(run, command).filter(|it| it.text == first.text).filter_map(|it| it.node.clone())
    {
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }
    if nodes.len() > NODES_SHOWN {
        let hidden = nodes.split_off(NODES_SHOWN - 1).len();
        nodes.push(format!("{hidden} more"));
    }
    match nodes.is_empty() {
        true => format!("{sender} orders `{text}` at {at}{more}"),
        false => format!("{sender} sends {text} to {} at {at}{more}", enumerated(&nodes, "and")),
    }
}

/// The result of the experiments without it.
pub(super) fn test_in_words(run: &Summary, command: &NeededCommand) -> String {
    let others = match command.odds_without {
        Odds { seeds: 0, .. } => " (no other seed was tried)".to_owned(),
        Odds { seeds, hits: 0 } => format!(", nor do {seeds} other seeds"),
        Odds { seeds, hits } => format!(", and only {hits} of {seeds} other seeds do"),
    };
    format!("if that {} is withheld, this run does not have the harm{others}", first(run, command).verb)
}

pub(super) fn json(run: &Summary, command: &NeededCommand) -> Value {
    let sent = |it: &Intervention| json!({ "at_ms": millis_json(Millis::from_ns(it.at_ns)), "node": it.node, "text": it.text });
    json!({
        "entry": run.faults[command.fault].id,
        "verb": first(run, command).verb,
        "sent": interventions(run, command).map(sent).collect::<Value>(),
        "seeds": command.odds_without.seeds,
        "hits_without": command.odds_without.hits,
    })
}
