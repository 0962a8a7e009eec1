//! The repairs that worked on a fork of the run, in words and as JSON. No other advice changes the cluster.

use rcsim_observe::impact::{Repair, RepairStep};
use rcsim_observe::summary::Millis;
use rcsim_observe::{Names, Place, Summary};
use rcsim_protocol::phrases::counted_with_commas;
use serde_json::{Value, json};

use crate::answer::keys_in_words;
use crate::narration::named;
use crate::time::{millis_json, rounded};

/// A sentence for each, the least loss first.
pub fn next_steps(run: &Summary) -> Vec<String> {
    let sentence =
        |(index, repair)| format!("{}{}", if index > 0 { "or " } else { "" }, in_words(repair, run));
    run.impact.repairs.iter().flatten().enumerate().map(sentence).collect()
}

fn in_words(repair: &Repair, run: &Summary) -> String {
    let steps: Vec<String> = repair.steps.iter().map(|(_, step)| step_in_words(step, &run.names)).collect();
    let steps =
        if steps.is_empty() { "wait (set a later `until`)".to_owned() } else { steps.join(", then ") };
    let noun = if run.losses.is_empty() { "acknowledged write" } else { "further acknowledged write" };
    let data = format!("{} of the data set", keys_in_words(repair.lost_data));
    let loss = match repair.lost_writes {
        Some(count @ 1..) if repair.lost_data.keys > 0 => {
            format!(", but lost {data} and {}", counted_with_commas(count, noun))
        }
        _ if repair.lost_data.keys > 0 => format!(", but lost {data}"),
        None if run.impact.has_data_set => {
            ", and cost no key of the data set; lost writes were not measured".to_owned()
        }
        Some(0) => format!(", and lost no {noun}"),
        Some(count) => format!(", but lost {}", counted_with_commas(count, noun)),
        None => "; lost writes were not measured".to_owned(),
    };
    let closes_slots = !run.impact.open_slots.is_empty()
        && repair.steps.iter().any(|(_, step)| matches!(step, RepairStep::Fix(..)));
    let limit = if closes_slots { "; this closes open slots, but does not continue a reshard" } else { "" };
    format!("{steps}: a copy of this run then recovered within {}{loss}{limit}", rounded(repair.took_ns))
}

fn step_in_words(step: &RepairStep, names: &Names) -> String {
    match step {
        RepairStep::Takeover(replicas) => {
            format!("send `CLUSTER FAILOVER TAKEOVER` to {}", named(replicas, names))
        }
        RepairStep::Restart(nodes) => format!("restart {}", named(nodes, names)),
        RepairStep::Fix(node, port) => format!("run `redis-cli --cluster fix {}:{port}`", names.place(*node)),
    }
}

/// The value of the key `repairs`; `null` if none was tried.
pub(crate) fn json(run: &Summary) -> Value {
    let millis = |ns: u64| millis_json(Millis::from_ns(ns));
    let names = |places: &[Place]| places.iter().map(|place| run.names.place(*place)).collect::<Value>();
    let step = |(at_ns, step): &(u64, RepairStep)| {
        let (action, nodes) = match step {
            RepairStep::Takeover(replicas) => ("takeover", names(replicas)),
            RepairStep::Restart(nodes) => ("restart", names(nodes)),
            RepairStep::Fix(node, _) => ("fix", names(&[*node])),
        };
        json!({ "at_ms": millis(*at_ns), "action": action, "nodes": nodes })
    };
    let repair = |repair: &Repair| {
        json!({
            "steps": repair.steps.iter().map(step).collect::<Value>(),
            "took_ms": millis(repair.took_ns),
            "lost_writes": repair.lost_writes,
            "lost_data_keys": run.impact.lost_client_keys.map(|_| repair.lost_data.keys),
            "text": in_words(repair, run),
        })
    };
    run.impact.repairs.as_ref().map(|repairs| repairs.iter().map(repair).collect::<Value>()).into()
}
