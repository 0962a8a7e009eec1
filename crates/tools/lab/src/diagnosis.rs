//! A pasted `CLUSTER NODES`: the answer of `rcsim doctor`, the cluster as a scenario, and a scenario for each repair.

use std::collections::BTreeSet;

use rcsim_doctor::{ClusterState, Input};
use serde_json::{Value, json};

use crate::lab::plan;

/// Doctor simulates each repair many times and cannot be interrupted, so the lab takes only clusters up to this size.
const MOST_NODES: usize = 40;
/// A text with more IDs is refused before doctor reads it. A node has several: its own, its shard's, and replication IDs.
const MOST_IDS: usize = 10 * MOST_NODES;

/// # Errors
/// The text shows no cluster, several, or one that is too large.
pub(crate) fn diagnosis(text: &str) -> Result<Value, String> {
    let words = text.split(|letter: char| !letter.is_ascii_hexdigit());
    let ids = words.filter(|word| word.len() == 40).collect::<BTreeSet<_>>().len();
    if ids > MOST_IDS {
        return Err(format!(
            "the text has {ids} different IDs: the lab diagnoses up to {MOST_NODES} nodes; use `rcsim doctor` for larger clusters"
        ));
    }
    let mut input = Input::default();
    input.add("the pasted text", text).map_err(|error| error.to_string())?;
    let clusters = ClusterState::all_of(input);
    let [cluster] = &clusters[..] else {
        return Err(format!(
            "the text shows {} clusters that have no node in common; paste one at a time",
            clusters.len()
        ));
    };
    let scenario = cluster.to_scenario();
    let nodes = scenario.cluster.nodes.len();
    if nodes > MOST_NODES {
        return Err(format!(
            "the text lists {nodes} nodes: the lab diagnoses up to {MOST_NODES}; use `rcsim doctor` for larger clusters"
        ));
    }
    let (text, repairs) = cluster.report_with_repairs();
    let repairs: Value = repairs.iter().map(|repair| plan("", repair, 1)).collect();
    Ok(json!({ "report": text, "cluster": plan("", &scenario, 1), "repairs": repairs }))
}
