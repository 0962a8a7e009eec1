//! Evaluates the states that expectations and triggers can refer to, such as `cluster-ok`.

use std::collections::BTreeMap;

use litemap::LiteMap;
use rcsim_observe::{NodeView, Place, Process, WorldView};
use rcsim_protocol::{NodeFlags, NodeIx, SLOT_COUNT, SlotSet};
use rcsim_scenario::State;

use crate::world::World;

impl World {
    /// As [`holds`], with the slots and the cluster state that real servers announce.
    ///
    /// # Errors
    /// What is in the way, in one line.
    pub fn holds(&self, state: State, eyes: Option<&[Place]>, now_ns: u64) -> Result<(), String> {
        let serving = self.reachable_real_servers().filter(|(_, role)| role.state_ok);
        let real_slots = serving.fold(SlotSet::empty(), |slots, (_, role)| slots.union(&role.slots));
        holds_with(state, eyes, &self.at(now_ns), real_slots)?;
        let (wanted, otherwise) = match (state, eyes) {
            (State::ClusterOk, None) => (true, "fail"),
            (State::ClusterFail, None) => (false, "ok"),
            _ => return Ok(()),
        };
        match self.reachable_real_servers().find(|(_, role)| role.state_ok != wanted) {
            Some((host, _)) => Err(format!("{} has cluster_state:{otherwise}", self.host_name(host))),
            None => Ok(()),
        }
    }
}

/// Whether a state holds in the views of these places; `None`: of every running node in a cluster. The error says why
/// not.
///
/// # Errors
/// What is in the way, in one line.
pub fn holds(state: State, eyes: Option<&[Place]>, view: &dyn WorldView) -> Result<(), String> {
    holds_with(state, eyes, view, SlotSet::empty())
}

/// `real_slots` are served by real servers.
fn holds_with(
    state: State,
    eyes: Option<&[Place]>,
    view: &dyn WorldView,
    real_slots: SlotSet,
) -> Result<(), String> {
    let all: Vec<Place> = (0..view.place_count()).map(Place).collect();
    let looks = |place: &&Place| eyes.is_some() || in_cluster(view, **place);
    let running = |place: &&Place| view.process(**place) == Process::Running;
    let eyes: Vec<Place> = eyes.unwrap_or(&all).iter().filter(running).filter(looks).copied().collect();
    if eyes.is_empty() {
        return Err("no node that is asked runs".to_owned());
    }
    let nodes: Vec<(Place, &dyn NodeView)> =
        eyes.iter().filter_map(|place| Some((*place, view.node(*place)?))).collect();
    match state {
        State::ClusterOk => every(view, &nodes, |node| node.state_ok(), "has cluster_state:fail"),
        State::ClusterFail => every(view, &nodes, |node| !node.state_ok(), "has cluster_state:ok"),
        State::ReplicasAttached => {
            every(view, &nodes, |node| is_master(node) || node.replication_up(), "has no link to its master")
        }
        State::Converged => converged(view, &nodes),
        State::SlotsCovered => slots_covered(view, real_slots),
        State::EpochsDistinct => epochs_distinct(view, &nodes),
    }
}

/// Whether a node knows others, or is all there is.
fn in_cluster(view: &dyn WorldView, place: Place) -> bool {
    view.place_count() == 1 || view.node(place).is_some_and(|node| node.table().len() > 1)
}

fn is_master(node: &dyn NodeView) -> bool {
    node.peer(node.me()).is_some_and(|me| me.flags.any(NodeFlags::MASTER))
}

fn every(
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

/// The view of every node: role, master, slots.
type Beliefs = LiteMap<NodeIx, (bool, Option<NodeIx>, SlotSet)>;

/// All views agree on members, roles, masters and slots, without any PFAIL or FAIL flag.
fn converged(view: &dyn WorldView, nodes: &[(Place, &dyn NodeView)]) -> Result<(), String> {
    let mut first: Option<(Place, Beliefs)> = None;
    for (place, node) in nodes {
        let mut beliefs = Beliefs::new();
        for subject in node.table() {
            let Some(peer) = node.peer(subject) else { continue };
            if peer.flags.any(NodeFlags::PFAIL | NodeFlags::FAIL | NodeFlags::HANDSHAKE) {
                return Err(format!("{} has a node flagged {}", view.place_name(*place), peer.flags));
            }
            beliefs.insert(subject, (peer.flags.any(NodeFlags::MASTER), peer.master, peer.slots));
        }
        match &first {
            None => first = Some((*place, beliefs)),
            Some((other, expected)) if *expected != beliefs => {
                let [one, other] = [other, place].map(|place| view.place_name(*place));
                return Err(format!("{one} and {other} do not agree on members, roles or slots"));
            }
            Some(_) => {}
        }
    }
    Ok(())
}

/// Every slot has a running master that serves it in its own view.
fn slots_covered(view: &dyn WorldView, real_slots: SlotSet) -> Result<(), String> {
    let mut covered = real_slots;
    for place in (0..view.place_count()).map(Place) {
        let running = view.process(place) == Process::Running;
        let Some(node) = view.node(place).filter(|node| running && node.state_ok()) else { continue };
        let Some(me) = node.peer(node.me()) else { continue };
        for slot in me.slots.iter() {
            covered.insert(slot);
        }
    }
    match SLOT_COUNT - covered.len() {
        0 => Ok(()),
        missing => Err(format!("{missing} slots are not served")),
    }
}

fn epochs_distinct(view: &dyn WorldView, nodes: &[(Place, &dyn NodeView)]) -> Result<(), String> {
    let mut seen = BTreeMap::new();
    for (place, node) in nodes.iter().filter(|(_, node)| is_master(*node)) {
        if let Some(other) = seen.insert(node.config_epoch(), place) {
            let [one, other] = [other, place].map(|place| view.place_name(*place));
            return Err(format!("{one} and {other} both have config epoch {}", node.config_epoch()));
        }
    }
    Ok(())
}
