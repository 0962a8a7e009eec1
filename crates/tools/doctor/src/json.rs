//! The answer as JSON. Its keys and words are documented, and never change.
//!
//! This crate writes the JSON, and not the command, because both formats are made from one list of sections. A new warning
//! therefore reaches the JSON without a second change, and the types for nodes, sections and instructions stay private.

use serde_json::{Value, json};

use crate::advice::{Instruction, Purpose};
use crate::cluster_state::{ClusterState, Status};
use crate::layout::ShownRepairs;
use crate::lost_data::Verdict;
use crate::report::{Answer, several_clusters};
use crate::section::{Section, Topic};

/// The answer for all clusters of the input, and the most repairs that one of them has.
pub fn to_json(clusters: &[ClusterState], shown: ShownRepairs) -> (Value, usize) {
    let answers = Vec::from_iter(clusters.iter().map(|cluster| Answer::of(cluster, shown, &mut |_| {})));
    let most = answers.iter().map(|answer| answer.repairs.len()).max().unwrap_or(0);
    let objects =
        Value::from_iter(clusters.iter().zip(&answers).map(|(state, answer)| cluster(state, answer)));
    (json!({ "warning": several_clusters(clusters), "clusters": objects }), most)
}

fn cluster(state: &ClusterState, answer: &Answer) -> Value {
    json!({
        "down": answer.summary.down,
        "why": answer.summary.why,
        "lost": answer.summary.lost,
        "loss": loss(state),
        "first": answer.first,
        "nodes": Value::from_iter((0..state.nodes.len()).map(|index| node(state, index))),
        "sections": Value::from_iter(answer.sections.iter().map(section)),
    })
}

fn loss(state: &ClusterState) -> Value {
    let lost = state.lost_data();
    let answer = match lost.verdict() {
        Verdict::NoSign => "no-sign",
        Verdict::CannotTell => "cannot-tell",
        Verdict::Possibly => "possibly",
        Verdict::Yes => "yes",
    };
    json!({ "answer": answer, "copies": Value::from_iter(lost.copies().into_iter().map(|node| state.name(node))) })
}

fn node(state: &ClusterState, index: usize) -> Value {
    let node = &state.nodes[index];
    let status = match node.status {
        _ if !node.is_listed => "forgotten",
        Status::Running if node.is_outside => "outside",
        Status::Running => "running",
        Status::Silent => "silent",
        Status::Down => "failed",
        Status::Replaced => "address-lost",
    };
    let slots = node.slots.runs().into_iter().map(|(first, last)| json!([first.number(), last.number()]));
    json!({
        "name": node.name,
        "id": (node.is_listed && !state.short_ids.contains_key(&node.id)).then(|| node.id.to_string()),
        "address": (node.port != 0).then(|| format!("{}:{}", node.host, node.port)),
        "role": if node.is_replica || node.master.is_some() { "replica" } else { "master" },
        "master": node.master.map(|master| state.name_of(master)),
        "slots": Value::from_iter(slots),
        "keys": state.keys(index),
        "status": status,
    })
}

fn section(section: &Section) -> Value {
    let topic = match section.topic {
        Topic::Input => "input",
        Topic::LostData => "lost-data",
        Topic::Faults => "faults",
        Topic::AllClear => "no-fault",
        Topic::Warnings => "warnings",
        Topic::Remedies => "remedies",
        Topic::Prognosis => "prognosis",
        Topic::NoRepair => "no-repair",
        Topic::Method => "method",
        Topic::Repair => "repair",
        Topic::OtherRepairs => "other-repairs",
        Topic::Afterwards => "afterwards",
        Topic::Missing => "missing",
    };
    json!({ "topic": topic, "title": section.title, "items": Value::from_iter(section.items.iter().map(item)) })
}

fn item(instruction: &Instruction) -> Value {
    let mark = match instruction.purpose {
        Purpose::Step => None,
        Purpose::Check => Some("check"),
        Purpose::RiskyStep | Purpose::Danger => Some("danger"),
    };
    json!({ "text": instruction.text, "commands": instruction.commands, "mark": mark })
}
