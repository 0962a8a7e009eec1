//! The orders that recur in situations, as far as they do not depend on the cluster.

use rcsim_scenario::{ActionKind, State, TypedAction};
use serde_json::{Value, json};

use crate::gateway::CLIENTS_NAME;
use crate::injected_replies::ReplyOrder;
use crate::order::{Change, Goal, Length, Order, OrderedEntry};

/// Orders in sequence.
pub(super) type Orders = Vec<Order>;

/// Selects all nodes.
pub(super) const ALL_NODES: &str = "all";
/// The count of a reply that is injected until it is withdrawn.
pub(super) const ALWAYS: u64 = u32::MAX as u64;

pub(super) fn change(change: Change) -> Orders {
    vec![Order::Change(Box::new(change))]
}

/// A timeline entry that has no short form.
pub(super) fn entry(json: Value) -> Orders {
    change(Change::Entry(OrderedEntry::of(json)))
}

pub(super) fn act(action: ActionKind, node: &str) -> Orders {
    act_on_all(action, &[node.to_owned()])
}

pub(super) fn act_on_all(action: ActionKind, nodes: &[String]) -> Orders {
    change(Change::Entry(OrderedEntry::on_nodes(action, nodes.to_vec())))
}

pub(super) fn cut_client_from(node: &str) -> Orders {
    let cut =
        TypedAction::Cut { from: vec![CLIENTS_NAME.to_owned()], to: vec![node.to_owned()], length: None };
    change(Change::Entry(OrderedEntry::Words(cut)))
}

pub(super) fn heal() -> Orders {
    change(Change::Entry(OrderedEntry::Words(TypedAction::Heal)))
}

pub(super) fn reboot(node: &str) -> Orders {
    change(Change::Reboot { nodes: vec![node.to_owned()] })
}

pub(super) fn add_replica_of(node: &str) -> Orders {
    change(Change::AddNode { replica_of: Some(node.to_owned()) })
}

pub(super) fn remove_node(node: &str) -> Orders {
    change(Change::RemoveNode { node: node.to_owned() })
}

pub(super) fn kill_connections(node: &str) -> Orders {
    change(Change::KillConnections { nodes: vec![node.to_owned()], resets: false })
}

/// Injects a reply so often; 0 withdraws it.
pub(super) fn inject(reply: &ReplyOrder, count: u64) -> Orders {
    change(Change::Injection(reply.clone().times(count)))
}

pub(super) fn advance_s(seconds: u64) -> Orders {
    vec![Order::Advance { length: Length::seconds(seconds) }]
}

pub(super) fn advance_ms(millis: u64) -> Orders {
    vec![Order::Advance { length: Length::millis(millis) }]
}

/// The limit is enough for node timeouts of minutes.
pub(super) fn until(goal: Goal) -> Orders {
    vec![Order::Until { goal, limit: Some(Length::minutes(20)) }]
}

/// Waits until the cluster is whole, and recent writes are on the disks.
pub(super) fn until_whole() -> Orders {
    let states = [State::Converged, State::ReplicasAttached, State::ClusterOk].map(Goal::State).map(until);
    [advance_s(3), states.concat(), advance_s(2)].concat()
}

/// CLUSTER SLOTS omits a replica whose offset is 0. Its master's first ping raises that within 10 s, but another node
/// learns it only from the replica itself, and pings choose their peers at random.
pub(super) fn until_replicas_are_listed() -> Orders {
    advance_s(40)
}

/// Kills a node, and starts it at a new address.
pub(super) fn move_node(node: &str) -> Orders {
    [act(ActionKind::Crash, node), start_elsewhere(node)].concat()
}

pub(super) fn start_elsewhere(node: &str) -> Orders {
    [entry(json!({ "restart": node, "address": "new" })), until_whole()].concat()
}
