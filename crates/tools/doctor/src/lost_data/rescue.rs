//! The instructions that save files which may be the only copy of some data.

use rcsim_protocol::phrases::agreeing;
use rcsim_report::escape::in_line;

use super::{Place, Verdict};
use crate::advice::{COPY_BACK, Instruction};
use crate::cluster_state::ClusterState;
use crate::commands::Commands;
use crate::words::joined;

const FILES: &str = "dump.rdb, and appendonlydir or appendonly.aof";

/// The text of the step that saves the files of stopped nodes.
pub(crate) fn copy_step(state: &ClusterState, nodes: &[usize]) -> String {
    let place = |node: &usize| match &state.nodes[*node] {
        node if node.has_address() => format!("{} ({}:{})", node.name, in_line(&node.host), node.port),
        node => node.name.clone(),
    };
    format!(
        "Copy the data files of {} to a safe place, and let nothing start {} before that. They are {FILES}. {COPY_BACK}",
        joined(&nodes.iter().map(place).collect::<Vec<_>>(), "and"),
        agreeing(nodes.len(), "that node", "these nodes"),
    )
}

/// The remedy that saves the copies for which the first repair has no step. That repair starts the nodes in `started`.
pub(crate) fn rescue(state: &ClusterState, started: &[usize]) -> Vec<Instruction> {
    let lost = state.lost_data();
    let running = lost.select(&|_, place| place == Place::OldFiles);
    let suspect = lost.select(&|verdict, place| place == Place::Files && verdict >= Verdict::Possibly);
    let mut stopped = lost.stopped_copies();
    stopped.retain(|node| {
        !started.contains(node) && (suspect.contains(node) || !state.nodes[*node].slots.is_empty())
    });
    let mut remedy = Vec::new();
    if !running.is_empty() {
        let names = state.names(&running);
        remedy.push(Instruction::with_commands(
            format!(
                "Copy the data files of {names} to a safe place now, and do not run SAVE. They are {FILES}, in the folder \
                 that this prints. {COPY_BACK}"
            ),
            running.iter().map(|node| Commands(state).at(*node, "CONFIG GET dir")).collect(),
        ));
        remedy.push(Instruction::danger(&format!(
            "the next save, AOF rewrite, full sync or shutdown of {names} overwrites what may be the only copy."
        )));
    }
    if !stopped.is_empty() {
        remedy.push(Instruction::sentence(copy_step(state, &stopped)));
        remedy.push(Instruction::danger(&format!(
            "a node that returns as a replica overwrites its files, and those of {} may be the only copy of some data.",
            state.names(&stopped)
        )));
    }
    remedy
}
