//! What would help: each proposal is tried in the simulation before the user runs it.

use std::collections::BTreeMap;

use rcsim::Simulation;
use rcsim::prelude::{Command, Program};
use rcsim_protocol::{NodeId, SlotSet};
use rcsim_scenario::{Scenario, Span};

use crate::cluster_state::{ClusterState, KnownNode};
use crate::diagnosis::{listed, ranges};
use crate::disagreement::disagreements;
use crate::prognosis::Prognosis;

/// Time for a command of an operator.
const COMMAND_LIMIT: Span = Span::from_secs(60);
/// Time for a repair, which asks every node about every slot.
const FIX_LIMIT: Span = Span::from_secs(600);
/// Between the first and the second step of a proposal.
const BETWEEN_STEPS: Span = Span::from_secs(20);

/// Something that a person can do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RepairStep {
    /// The nodes reach each other again.
    Reconnect,
    /// These nodes are started again with their disks.
    Start(Vec<String>),
    /// These replicas take over without asking.
    TakeOver(Vec<String>),
    /// `redis-cli --cluster fix`, sent to this node.
    Fix(String),
    /// All nodes forget ids that no node has any more.
    Forget(Vec<NodeId>),
    /// The nodes that are told the owner of the slots: first the node that is told, then the owner.
    Assign(Vec<(String, String, SlotSet)>),
}

/// Steps, with what came of them in the simulation.
#[derive(Clone, Debug)]
pub(crate) struct TriedRemedy {
    pub(crate) steps: Vec<RepairStep>,
    pub(crate) prognosis: Prognosis,
}

impl RepairStep {
    /// What a person does, with the commands ready to paste.
    pub(crate) fn text(&self, state: &ClusterState) -> String {
        let node = |name: &str| state.nodes.iter().find(|node| node.name == name).expect("it was proposed");
        match self {
            RepairStep::Reconnect => {
                "let the nodes reach each other: client port and bus port, in both directions".to_owned()
            }
            RepairStep::Start(names) => {
                let places: Vec<String> =
                    names.iter().map(|name| format!("{name} ({})", node(name).address())).collect();
                format!("start {} again, with the old nodes.conf and data", listed(&places))
            }
            RepairStep::Assign(owners) => {
                let line = |(told, owner, slots): &(String, String, SlotSet)| {
                    let owner = node(owner);
                    let command = format!("redis-cli {} CLUSTER SETSLOT", host_and_port(node(told)));
                    match slots.iter().next().filter(|_| slots.len() == 1) {
                        Some(slot) => format!("{command} {} NODE {}", slot.number(), owner.id),
                        None => {
                            format!("{command} SLOT NODE {}, for each SLOT of {}", owner.id, ranges(slots))
                        }
                    }
                };
                owners.iter().map(line).collect::<Vec<_>>().join("\n    ")
            }
            RepairStep::Forget(ids) => {
                let first = state.nodes.first().map(KnownNode::address).unwrap_or_default();
                let line = |id: &NodeId| format!("redis-cli --cluster call {first} CLUSTER FORGET {id}");
                ids.iter().map(line).collect::<Vec<_>>().join("\n    ")
            }
            RepairStep::TakeOver(names) => {
                let line = |name: &String| {
                    format!("redis-cli {} CLUSTER FAILOVER TAKEOVER", host_and_port(node(name)))
                };
                names.iter().map(line).collect::<Vec<_>>().join("\n    ")
            }
            RepairStep::Fix(name) => {
                format!("redis-cli --cluster fix {}{}", node(name).address(), unreachable(state))
            }
        }
    }

    fn perform(&self, state: &ClusterState, cluster: &mut Simulation) {
        match self {
            RepairStep::Reconnect => cluster.heal(),
            RepairStep::Start(names) => {
                for name in names {
                    cluster.restart(name).expect("the node is in the scenario");
                }
            }
            RepairStep::Assign(owners) => {
                // Only a master can be named, and a node may not have heard yet that the owner is one.
                cluster.run_for(BETWEEN_STEPS);
                let node = |name: &String| state.nodes.iter().find(|node| node.name == *name);
                for (told, owner, slots) in owners {
                    let (told, owner) = (node(told), node(owner));
                    assign(cluster, told.expect("it was proposed"), owner.expect("it was proposed"), slots);
                }
            }
            RepairStep::Forget(ids) => {
                for (id, node) in ids.iter().flat_map(|id| state.nodes.iter().map(move |node| (id, node))) {
                    // A node that is down has no answer.
                    let _reply = cluster.command(&node.name, ["CLUSTER", "FORGET", &id.to_string()]);
                }
            }
            RepairStep::TakeOver(names) => {
                for name in names {
                    let line = format!("-h {name} -p {} CLUSTER FAILOVER TAKEOVER", port(state, name));
                    cluster.cli(&line, COMMAND_LIMIT).expect("names and quotes are in order");
                }
            }
            RepairStep::Fix(name) => {
                // It asks before it gives slots away, whatever --cluster-yes says.
                let line = format!("--cluster fix {name}:{}{}", port(state, name), unreachable(state));
                cluster.cli_typing(&line, &["yes"; 9], FIX_LIMIT).expect("names and quotes are in order");
            }
        }
    }
}

/// Sends a node `CLUSTER SETSLOT … NODE` for each slot, over one connection.
fn assign(cluster: &mut Simulation, told: &KnownNode, owner: &KnownNode, slots: &SlotSet) {
    let (name, port, id) = (told.name.clone(), told.port, owner.id.to_string());
    let slots: Vec<String> = slots.iter().map(|slot| slot.number().to_string()).collect();
    let program = Program::new(move |shell| {
        let (name, id, slots) = (name.clone(), id.clone(), slots.clone());
        Box::pin(async move {
            let Ok(mut node) = shell.connect(&name, port).await else { return 1 };
            for slot in &slots {
                let command = Command::new(["CLUSTER", "SETSLOT", slot.as_str(), "NODE", id.as_str()]);
                if node.ask(command).await.is_err() {
                    return 1;
                }
            }
            0
        })
    });
    cluster.run_program("redis-cli", program, COMMAND_LIMIT);
}

/// At most three proposals: those that give back most slots first, then those that lose the fewest keys.
pub(crate) fn remedies(scenario: &Scenario, state: &ClusterState, idle: &Prognosis) -> Vec<TriedRemedy> {
    let try_out = |steps: Vec<RepairStep>| {
        let prognosis = Prognosis::of(scenario, state, |cluster| {
            for (index, step) in steps.iter().enumerate() {
                if index > 0 {
                    cluster.run_for(BETWEEN_STEPS);
                }
                step.perform(state, cluster);
            }
        });
        TriedRemedy { steps, prognosis }
    };
    let rank = |tried: &TriedRemedy| {
        let lost = tried.prognosis.without_their_keys(state).len();
        let unserved = u16::MAX - tried.prognosis.served();
        (unserved, lost, !tried.prognosis.is_in_agreement, tried.steps.len())
    };
    let steps = steps(state);
    let mut tried: Vec<TriedRemedy> = steps.iter().map(|step| try_out(vec![step.clone()])).collect();
    let is_cured =
        |tried: &TriedRemedy| tried.prognosis.recovered_after.is_some() && tried.prognosis.is_in_agreement;
    if !tried.iter().any(is_cured) {
        let pairs = steps.iter().enumerate().flat_map(|(index, first)| {
            steps[index + 1..].iter().map(|second| vec![first.clone(), second.clone()])
        });
        tried.extend(pairs.map(try_out).collect::<Vec<_>>());
    }
    tried.retain(|tried| {
        let (before, after) = (idle, &tried.prognosis);
        after.served() > before.served()
            || (after.recovered_after.is_some() && after.is_in_agreement && !before.is_in_agreement)
    });
    tried.sort_by_key(rank);
    tried.truncate(3);
    tried
}

/// The steps that may help, in the order in which one would take them.
fn steps(state: &ClusterState) -> Vec<RepairStep> {
    let mut steps = Vec::new();
    if state.groups.len() > 1 {
        steps.push(RepairStep::Reconnect);
    }
    let down: Vec<String> =
        state.nodes.iter().filter(|node| node.down_for.is_some()).map(|node| node.name.clone()).collect();
    if !down.is_empty() {
        steps.push(RepairStep::Start(down));
    }
    let heirs = state
        .dead_masters()
        .into_iter()
        .filter_map(|master| state.running_replicas(master.id).first().map(|node| node.name.clone()));
    let heirs: Vec<String> = heirs.collect();
    if !heirs.is_empty() {
        steps.push(RepairStep::TakeOver(heirs));
    }
    if !state.replaced.is_empty() {
        steps.push(RepairStep::Forget(state.replaced.iter().map(|node| node.id).collect()));
    }
    let mut owners: BTreeMap<(String, String), SlotSet> = BTreeMap::new();
    for disagreement in disagreements(state) {
        let owner = disagreement.likely_owner().and_then(|id| state.node(id));
        let Some(owner) = owner.filter(|node| node.down_for.is_none()) else { continue };
        let dissenters = disagreement.dissenters(state, owner.id);
        // The owner tells the others, if it knows.
        let told = if dissenters.contains(&owner.id) { vec![owner.id] } else { dissenters };
        for told in told.into_iter().filter_map(|id| state.node(id)) {
            let slots = owners.entry((told.name.clone(), owner.name.clone())).or_insert_with(SlotSet::empty);
            *slots = slots.union(&disagreement.slots);
        }
    }
    if !owners.is_empty() {
        let owners = owners.into_iter().map(|((told, owner), slots)| (told, owner, slots));
        steps.push(RepairStep::Assign(owners.collect()));
    }
    let largest = state.groups.iter().max_by_key(|group| group.len());
    let first = largest.and_then(|group| group.first()).map(|index| state.nodes[*index].name.clone());
    steps.extend(first.map(RepairStep::Fix));
    steps
}

/// Without this, `fix` refuses to touch slots whose master it cannot ask.
fn unreachable(state: &ClusterState) -> &'static str {
    let is_gone = |node: &KnownNode| node.master.is_none() && node.down_for.is_some();
    if state.nodes.iter().any(is_gone) { " --cluster-fix-with-unreachable-masters" } else { "" }
}

fn port(state: &ClusterState, name: &str) -> u16 {
    state.nodes.iter().find(|node| node.name == name).map_or(6379, |node| node.port)
}

fn host_and_port(node: &KnownNode) -> String {
    match node.ip.as_str() {
        "" => format!("-p {}", node.port),
        ip => format!("-h {ip} -p {}", node.port),
    }
}
