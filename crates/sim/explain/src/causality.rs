//! Finds the causes of events: which earlier records led to a record.
//!
//! An event does not name its causes, but each kind has only few possible ones: a vote answers a request, a FAIL is
//! based on reports, a timeout on a fault. Each submodule defines them for the events of one topic. The search goes
//! backwards from the record in question, so it costs nothing unless it is used.
//!
//! A record without a cause is a starting point: a timeline entry, or a timer.

mod election;
mod execution;
mod failure;
mod manual_failover;
mod membership;
mod migration;
mod past;
mod process;
mod replication;
mod role;
mod silence;
mod slots;
mod storage;
mod timeline;
mod votes;

use std::collections::BTreeSet;

use petgraph::Direction;
use petgraph::algo::tred::{dag_to_toposorted_adjacency_list, dag_transitive_reduction_closure};
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::IntoNeighbors;
use rcsim_observe::event::Topic;
use rcsim_observe::{Place, Record};
use rcsim_protocol::Gather;

use crate::node_states::RecordedRun;
pub(crate) use execution::Execution;
use past::Past;
pub(crate) use role::{Role, role_of, roles_at};
pub(crate) use silence::{Silence, down, ends_process, starts_process, stops_process};
pub(crate) use votes::refusals;

/// Some records of a run with all their direct and indirect causes, as steps in order of time. Edges lead from cause
/// to effect; redundant edges are left out.
#[derive(Clone, Debug)]
pub struct Causality {
    /// For each step, the index of its record in the run.
    records: Vec<usize>,
    arrows: DiGraph<(), ()>,
}

impl Causality {
    /// The causes of these records, including the records themselves. The run must have kept all its records;
    /// otherwise the result is incomplete.
    pub fn behind(run: RecordedRun<'_>, effects: &[usize]) -> Causality {
        Causality::without(run, effects, &|_| false)
    }

    /// The same, where some records are known to be no causes.
    pub(crate) fn without(
        run: RecordedRun<'_>,
        effects: &[usize],
        is_bystander: &dyn Fn(usize) -> bool,
    ) -> Causality {
        let matters = |record: &usize| !is_bystander(*record);
        let mut seen = BTreeSet::new();
        let mut pairs = BTreeSet::new();
        let mut open: Vec<usize> = effects.iter().copied().filter(matters).collect();
        while let Some(effect) = open.pop() {
            if !seen.insert(effect) {
                continue;
            }
            for cause in causes(&Past::before(run, effect)).into_iter().filter(matters) {
                assert!(cause < effect, "record {cause} comes after record {effect} and cannot be its cause");
                pairs.insert((cause, effect));
                open.push(cause);
            }
        }
        let records: Vec<usize> = seen.into_iter().collect();
        let step = |record: &usize| NodeIndex::<u32>::new(records.partition_point(|other| other < record));
        let mut all = DiGraph::<(), ()>::new();
        records.iter().for_each(|_| _ = all.add_node(()));
        pairs.iter().for_each(|(cause, effect)| _ = all.add_edge(step(cause), step(effect), ()));
        Causality { arrows: without_detours(&all), records }
    }

    /// The number of steps.
    pub fn len(&self) -> usize {
        self.records.len()
    }

    /// Whether there are no steps.
    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }

    /// The record of a step, counted from 0.
    pub fn record<'a>(&self, run: RecordedRun<'a>, step: usize) -> &'a Record {
        &run.summary.records[self.records[step]]
    }

    /// The causes of a step, in order.
    pub fn causes(&self, step: usize) -> Vec<usize> {
        let causes = self.arrows.neighbors_directed(NodeIndex::new(step), Direction::Incoming);
        Vec::from_iter(causes.map(NodeIndex::index).gather::<BTreeSet<_>>())
    }
}

/// Removes redundant edges. The order of time is a topological order of the graph.
fn without_detours(all: &DiGraph<(), ()>) -> DiGraph<(), ()> {
    let order: Vec<NodeIndex> = all.node_indices().collect();
    let (sorted, _) = dag_to_toposorted_adjacency_list::<_, u32>(all, &order);
    let (reduced, _) = dag_transitive_reduction_closure(&sorted);
    let mut arrows = DiGraph::new();
    order.iter().for_each(|_| _ = arrows.add_node(()));
    for cause in 0..all.node_count() as u32 {
        for effect in reduced.neighbors(cause) {
            arrows.add_edge(NodeIndex::new(cause as usize), NodeIndex::new(effect as usize), ());
        }
    }
    arrows
}

/// The last network fault between any two of these places that was active at a time or had ended shortly before;
/// `before` is the index of the first record after that time.
pub(crate) fn fault_between(
    run: RecordedRun<'_>,
    before: usize,
    places: &[Place],
    now_ns: u64,
) -> Option<usize> {
    Past::before(run, before).between(places, now_ns)
}

/// The timeline entry that ended or paused a process with this record, or else the record itself.
pub(crate) fn cause_of_end(run: RecordedRun<'_>, end: usize) -> usize {
    Past::before(run, end).cause_of_end(end)
}

/// The direct causes of the record.
fn causes(past: &Past<'_>) -> Vec<usize> {
    let event = &past.effect().event;
    match event.kind().topic() {
        Topic::Membership => membership::causes(event, past),
        Topic::Failure => failure::causes(event, past),
        Topic::Slots => slots::causes(event, past),
        Topic::Election | Topic::Later => election::causes(event, past),
        Topic::Replication => replication::causes(event, past),
        Topic::Persistence | Topic::Memory => storage::causes(event, past),
        Topic::Migration => migration::causes(event, past),
        Topic::Process | Topic::Operations | Topic::Replies => process::causes(event, past),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::example;

    #[test]
    fn a_failover_goes_back_to_the_crash() {
        let run = example::summary();
        let won = run.records.iter().position(|record| record.event.name() == "election-won");
        let causality = Causality::behind((&run).into(), &[won.expect("the example has an election")]);
        let told: Vec<String> = (0..causality.len())
            .map(|step| {
                let record = causality.record((&run).into(), step);
                let causes = causality.causes(step);
                let place = record.place.map_or("world".to_owned(), |place| place.to_string());
                format!("{step} {place} {} {causes:?}", record.event.name())
            })
            .collect();
        let expected = [
            "0 world fault-started []",
            "1 n3 pfail [0]",
            "2 n3 fail [1]",
            "3 n4 fail-received [2]",
            "4 n4 election-scheduled [3]",
            "5 n4 election-started [4]",
            "6 n2 vote-granted [5]",
            "7 n3 vote-granted [5]",
            "8 n4 election-won [6, 7]",
        ];
        assert_eq!(told, expected);
    }
}
