//! Evaluates the states that expectations and triggers can refer to, such as `cluster-ok`.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::{NodeView, Place, Process, WorldView};
use rcsim_protocol::{NodeFlags, NodeIx, SLOT_COUNT, SlotSet};
use rcsim_scenario::State;

use super::At;
use super::members::is_master;

impl At<'_> {
    /// Checks a cluster state like [`holds`], but also counts the slots and states that real servers announce.
    pub(crate) fn check_state(self, state: State, observers: Option<&[Place]>) -> Result<(), String> {
        let serving = self.members().reachable_real_servers().filter(|(_, role)| role.state_ok);
        let real_slots = serving.fold(SlotSet::empty(), |slots, (_, role)| slots.union(&role.slots));
        check_simulated_nodes(state, observers, &self, real_slots)?;
        let (wanted, otherwise) = match (state, observers) {
            (State::ClusterOk, None) => (true, "fail"),
            (State::ClusterFail, None) => (false, "ok"),
            _ => return Ok(()),
        };
        match self.members().reachable_real_servers().find(|(_, role)| role.state_ok != wanted) {
            Some((host, _)) => Err(format!("{} has cluster_state:{otherwise}", self.io.directory.name(host))),
            None => Ok(()),
        }
    }
}

/// Checks that a cluster state, such as `cluster-ok`, holds in the view of each running node among `observers`. If
/// `observers` is `None`, all running nodes that belong to a cluster are asked.
///
/// # Errors
/// The reason why the state does not hold, in one line.
pub fn holds(state: State, observers: Option<&[Place]>, view: &dyn WorldView) -> Result<(), String> {
    check_simulated_nodes(state, observers, view, SlotSet::empty())
}

/// Checks a cluster state on the simulated nodes. `real_slots` count as covered, because real servers serve them.
fn check_simulated_nodes(
    state: State,
    observers: Option<&[Place]>,
    view: &dyn WorldView,
    real_slots: SlotSet,
) -> Result<(), String> {
    let all: Vec<Place> = (0..view.place_count()).map(Place).collect();
    let is_asked = |place: &&Place| observers.is_some() || is_in_cluster(view, **place);
    let is_running = |place: &&Place| view.process(**place) == Process::Running;
    let asked: Vec<Place> =
        observers.unwrap_or(&all).iter().filter(is_running).filter(is_asked).copied().collect();
    if asked.is_empty() {
        return Err("none of these nodes is running".to_owned());
    }
    let nodes: Vec<(Place, &dyn NodeView)> =
        asked.iter().filter_map(|place| Some((*place, view.node(*place)?))).collect();
    match state {
        State::ClusterOk => check_each_node(view, &nodes, |node| node.state_ok(), "has cluster_state:fail"),
        State::ClusterFail => check_each_node(view, &nodes, |node| !node.state_ok(), "has cluster_state:ok"),
        State::ReplicasAttached => check_each_node(
            view,
            &nodes,
            |node| is_master(node) || node.replication_up(),
            "has no link to its master",
        ),
        State::Converged => check_converged(view, &nodes),
        State::SlotsCovered => check_slots_covered(view, real_slots),
        State::EpochsDistinct => check_epochs_distinct(view, &nodes),
    }
}

/// Whether a node knows other nodes, or is the scenario's only node.
fn is_in_cluster(view: &dyn WorldView, place: Place) -> bool {
    view.place_count() == 1 || view.node(place).is_some_and(|node| node.table().len() > 1)
}

fn check_each_node(
    view: &dyn WorldView,
    nodes: &[(Place, &dyn NodeView)],
    holds: impl Fn(&dyn NodeView) -> bool,
    otherwise: &str,
) -> Result<(), String> {
    match nodes.iter().find(|(_, node)| !holds(*node)) {
        Some((place, _)) => Err(format!("{} {otherwise}", view.place_name(*place))),
        None => Ok(()),
    }
}

/// One node's view of all nodes: for each, whether it is a master, which master it replicates, and its slots.
type Beliefs = LiteMap<NodeIx, (bool, Option<NodeIx>, SlotSet)>;

/// Checks that all nodes agree on members, roles, masters and slots, without any PFAIL or FAIL flag.
fn check_converged(view: &dyn WorldView, nodes: &[(Place, &dyn NodeView)]) -> Result<(), String> {
    let mut first: Option<(Place, Beliefs)> = None;
    for (place, node) in nodes {
        let mut beliefs = Beliefs::new();
        for subject in node.table() {
            let Some(peer) = node.peer(subject) else { continue };
            if peer.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL | NodeFlags::HANDSHAKE) {
                let observer = view.place_name(*place);
                let subject = name_of(view, subject);
                return Err(format!("{observer} has {subject} flagged {}", peer.flags));
            }
            beliefs.insert(subject, (peer.flags.any(NodeFlags::MASTER), peer.master, peer.slots));
        }
        match &first {
            None => first = Some((*place, beliefs)),
            Some((other, expected)) if *expected != beliefs => {
                return Err(disagreement(view, [(*other, expected), (*place, &beliefs)]));
            }
            Some(_) => {}
        }
    }
    Ok(())
}

/// Describes the first node about which two views differ.
fn disagreement(view: &dyn WorldView, views: [(Place, &Beliefs); 2]) -> String {
    let [(_, one), (_, other)] = views;
    let subject = one.keys().chain(other.keys()).find(|node| one.get(node) != other.get(node));
    let subject = *subject.expect("the views differ");
    let [one, other] = views.map(|(place, beliefs)| {
        let belief = match beliefs.get(&subject) {
            None => "does not know it".to_owned(),
            Some((true, _, slots)) if slots.is_empty() => "has it as a master without slots".to_owned(),
            Some((true, _, slots)) => format!("has it as the master of {slots}"),
            Some((false, master, slots)) => {
                let master = master.map_or("no known node".to_owned(), |master| name_of(view, master));
                let owning = if slots.is_empty() { String::new() } else { format!(" that owns {slots}") };
                format!("has it as a replica of {master}{owning}")
            }
        };
        format!("{} {belief}", view.place_name(place))
    });
    format!("the nodes disagree about {}: {one}, while {other}", name_of(view, subject))
}

fn name_of(view: &dyn WorldView, node: NodeIx) -> String {
    view.place_of(node).map_or("a node".to_owned(), |place| view.place_name(place))
}

/// Checks that every slot has a running master that believes it owns the slot and has `cluster_state:ok`.
fn check_slots_covered(view: &dyn WorldView, real_slots: SlotSet) -> Result<(), String> {
    let mut covered = real_slots;
    for place in (0..view.place_count()).map(Place) {
        let running = view.process(place) == Process::Running;
        let Some(node) = view.node(place).filter(|node| running && node.state_ok()) else { continue };
        let Some(me) = node.peer(node.me()) else { continue };
        covered = covered.union(&me.slots);
    }
    match SLOT_COUNT - covered.len() {
        0 => Ok(()),
        missing => Err(format!("{missing} slots are not served")),
    }
}

fn check_epochs_distinct(view: &dyn WorldView, nodes: &[(Place, &dyn NodeView)]) -> Result<(), String> {
    let mut seen = BTreeMap::new();
    for (place, node) in nodes.iter().filter(|(_, node)| is_master(*node)) {
        if let Some(other) = seen.insert(node.config_epoch(), place) {
            let [one, other] = [other, place].map(|place| view.place_name(*place));
            return Err(format!("{one} and {other} both have config epoch {}", node.config_epoch()));
        }
    }
    Ok(())
}
