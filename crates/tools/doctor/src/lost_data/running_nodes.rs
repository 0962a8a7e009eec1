//! Keys that running nodes have deleted, or have where no client finds them.

use rcsim_protocol::phrases::counted;

use super::{Finding, Place, Verdict};
use crate::cluster_state::ClusterState;
use crate::health::may_have_only_copy;
use crate::words::slots_text;

pub(super) fn findings(state: &ClusterState) -> Vec<Finding> {
    let mut findings: Vec<Finding> =
        (0..state.nodes.len()).filter_map(|node| unlinked_replica(state, node)).collect();
    for rivals in &state.rivals {
        let loser = match rivals.winner(state) {
            None => " with the same epoch, and one of them",
            Some(_) => ", and the one with the older epoch",
        };
        let evidence = format!(
            "{} both claim {}{loser} deletes its keys when they hear each other",
            state.names(&rivals.nodes),
            slots_text(&rivals.slots)
        );
        let verdict = if rivals.both_take_writes(state) { Verdict::Possibly } else { Verdict::CannotTell };
        findings.push(in_memory(verdict, evidence, &Vec::from_iter(rivals.losers(state))));
    }
    for stray in &state.stray_keys {
        let keys = counted(stray.hidden.saturating_add(stray.keys_in(&stray.slots())) as usize, "key");
        let evidence = format!("no client can reach {keys} outside the slots of {}", state.name(stray.node));
        findings.push(in_memory(Verdict::Possibly, evidence, &[stray.node]));
    }
    for node in state.select(|node| node.is_outside).into_iter().filter(|node| state.keys(*node) > Some(0)) {
        let evidence = format!("{} has keys, but is outside the cluster", state.name(node));
        findings.push(in_memory(Verdict::CannotTell, evidence, &[node]));
    }
    findings.extend(deletions(state));
    findings
}

fn in_memory(verdict: Verdict, evidence: String, nodes: &[usize]) -> Finding {
    Finding {
        copies: nodes.iter().map(|node| (Place::Memory, *node)).collect(),
        ..Finding::new(verdict, evidence)
    }
}

fn unlinked_replica(state: &ClusterState, replica: usize) -> Option<Finding> {
    if !may_have_only_copy(state, replica) {
        return None;
    }
    let master = state.index_of(state.nodes[replica].master?)?;
    let has_more = state.keys(master).is_some() && state.keys(replica) > state.keys(master);
    let (verdict, has) =
        if has_more { (Verdict::Possibly, "has") } else { (Verdict::CannotTell, "may have") };
    let evidence = format!(
        "the unlinked replica {} {has} keys that its master {} lacks",
        state.name(replica),
        state.name(master)
    );
    Some(Finding { master: Some(master), ..in_memory(verdict, evidence, &[replica]) })
}

/// Evictions and flushes may well be meant, so they name no fault.
fn deletions(state: &ClusterState) -> Vec<Finding> {
    let mut evicting = state.masters();
    evicting.retain(|node| state.info(*node).is_some_and(|info| info.number("evicted_keys") > Some(0)));
    let mut flushed = state.masters();
    flushed.retain(|node| {
        state
            .info(*node)
            .is_some_and(|info| info.successful_calls("flushall") > 0 || info.successful_calls("flushdb") > 0)
    });
    let mut findings = Vec::new();
    if !evicting.is_empty() {
        let evidence = format!(
            "keys were evicted on {}, which is a loss unless this is a cache",
            state.names(&evicting)
        );
        findings.push(Finding::new(Verdict::Possibly, evidence));
    }
    let (empty, refilled): (Vec<usize>, Vec<usize>) =
        flushed.iter().partition(|node| state.keys(**node) == Some(0));
    for master in empty {
        let evidence = format!("{} has run FLUSHALL or FLUSHDB, and is empty", state.name(master));
        let copies = vec![(Place::OldFiles, master)];
        findings.push(Finding { master: Some(master), copies, ..Finding::new(Verdict::Possibly, evidence) });
    }
    if !refilled.is_empty() {
        let evidence = format!("FLUSHALL or FLUSHDB has run on {} at some time", state.names(&refilled));
        findings.push(Finding::new(Verdict::CannotTell, evidence));
    }
    findings
}
