//! Finds damage that leaves all slots served: nodes outside the cluster, and masters without a working replica.

use std::collections::BTreeSet;

use litemap::LiteMap;
use rcsim_observe::reason::Departure;
use rcsim_observe::summary::NodeSummary;
use rcsim_observe::{ClusterState, Event, Names, NodeStatus, Place, Summary};
use rcsim_protocol::{Gather, NodeIx, SLOT_COUNT};
use serde_json::{Map, Value};

use crate::narration::named;

/// A replication link that has been down for a shorter time at the end may still be connecting, in ns.
const RECONNECT_NS: u64 = 10_000_000_000;

/// The nodes that lack their proper place in the cluster at the end of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// Running nodes without slots that know no other node.
    pub alone: Vec<Place>,
    /// Running nodes that every other master with slots has forgotten. Needs the records of the story.
    pub forgotten: Vec<Place>,
    /// Running masters with slots that no member of the cluster replicates. Empty in a cluster of masters only.
    pub without_replica: Vec<Place>,
    /// Replicas of running masters whose replication link has been down for a while. Needs the records of the story.
    pub unlinked: Vec<Place>,
}

impl Membership {
    /// Examines the end of a run. Without a cluster there is nothing to find.
    pub fn of(run: &Summary) -> Membership {
        if !run.ending.has_served {
            return Membership::default();
        }
        let alone = alone(run);
        let forgotten = forgotten(run);
        let forgotten: Vec<Place> = forgotten.into_iter().filter(|place| !alone.contains(place)).collect();
        let without_replica = without_replica(run, &alone, &forgotten);
        Membership { alone, forgotten, without_replica, unlinked: unlinked(run) }
    }

    /// The clauses for the verdict.
    pub(crate) fn clauses(&self, names: &Names) -> Vec<String> {
        let clause = |places: &[Place], one: &str, many: &str| {
            let predicate = if places.len() == 1 { one } else { many };
            (!places.is_empty()).then(|| format!("{} {predicate}", named(places, names)))
        };
        let clauses = [
            clause(&self.alone, "is in no cluster", "are in no cluster"),
            clause(
                &self.forgotten,
                "runs, but the masters have forgotten it",
                "run, but the masters have forgotten them",
            ),
            clause(&self.without_replica, "has no replica", "have no replica"),
            clause(
                &self.unlinked,
                "has no replication link to its master",
                "have no replication link to their masters",
            ),
        ];
        clauses.into_iter().flatten().collect()
    }

    /// The fields for the JSON object `ending`.
    pub(crate) fn to_json(&self, names: &Names) -> Map<String, Value> {
        let fields = [
            ("alone", &self.alone),
            ("forgotten", &self.forgotten),
            ("without_replica", &self.without_replica),
            ("unlinked", &self.unlinked),
        ];
        let nodes = |places: &[Place]| places.iter().map(|place| names.place(*place)).collect();
        fields.into_iter().map(|(key, places)| (key.to_owned(), nodes(places))).collect()
    }
}

fn nodes(run: &Summary) -> impl Iterator<Item = (Place, &NodeSummary)> + Clone {
    (0..).map(Place).zip(&run.nodes)
}

fn is_running(node: &NodeSummary) -> bool {
    node.role.is_active()
}

fn has_slots(node: &NodeSummary) -> bool {
    node.role == NodeStatus::Master && !node.slots.is_empty()
}

/// `Ending::down_views` lists every running node in state fail, except those that know no other node.
fn alone(run: &Summary) -> Vec<Place> {
    let members: BTreeSet<Place> = run.ending.down_views.iter().map(|(place, _)| *place).gather();
    let is_alone = |(place, node): &(Place, &NodeSummary)| {
        node.role == NodeStatus::Master
            && node.slots.is_empty()
            && node.state == ClusterState::Fail
            && !members.contains(place)
    };
    nodes(run).filter(is_alone).map(|(place, _)| place).collect()
}

fn forgotten(run: &Summary) -> Vec<Place> {
    let mut forgetters: LiteMap<NodeIx, BTreeSet<Place>> = LiteMap::new();
    for (place, event) in run.records.iter().filter_map(|record| Some((record.place?, &record.event))) {
        match event {
            Event::NodeRemoved { node, why: Departure::Forget } => {
                forgetters.entry(*node).or_default().insert(place);
            }
            Event::NodeAdded { node, .. } | Event::HandshakeCompleted { node, .. } => {
                forgetters.entry(*node).and_modify(|places| _ = places.remove(&place));
            }
            _ => {}
        }
    }
    let place_if_forgotten = |(node, forgetters): (&NodeIx, &BTreeSet<Place>)| {
        let place = run.names.nodes.get(node.index())?.1?;
        let now = run.nodes.get(place.index())?;
        let mut masters = nodes(run).filter(|(other, node)| *other != place && has_slots(node)).peekable();
        let is_forgotten = masters.peek().is_some() && masters.all(|(other, _)| forgetters.contains(&other));
        // A place that has a new node id by now is not the forgotten node.
        (is_forgotten && is_running(now) && run.names.node(*node) == now.name).then_some(place)
    };
    Vec::from_iter(forgetters.iter().filter_map(place_if_forgotten).gather::<BTreeSet<_>>())
}

fn without_replica(run: &Summary, alone: &[Place], forgotten: &[Place]) -> Vec<Place> {
    let outages = &run.ending.outages;
    let is_down = outages.iter().map(|outage| outage.slots.len()).sum::<u16>() == SLOT_COUNT;
    // A real server may be the replica; its role is not in the summary.
    let has_real_servers = run.names.places.len() > run.nodes.len();
    let is_or_was_spare = |(place, node): (Place, &NodeSummary)| {
        let is_owner = outages.iter().any(|outage| outage.owners.contains(&place));
        !is_owner && (node.role != NodeStatus::Master || alone.contains(&place))
    };
    let had_replicas = nodes(run).any(is_or_was_spare) || run.coverage.contains_key("promoted");
    if is_down || has_real_servers || !had_replicas {
        return Vec::new();
    }
    let members = nodes(run).filter(|(place, _)| !forgotten.contains(place));
    let replicated: BTreeSet<&String> = members.clone().filter_map(|(_, node)| node.master.as_ref()).gather();
    members
        .filter(|(_, node)| has_slots(node) && !replicated.contains(&node.name))
        .map(|(place, _)| place)
        .collect()
}

fn unlinked(run: &Summary) -> Vec<Place> {
    let mut down_since_ns: LiteMap<Place, u64> = LiteMap::new();
    for record in &run.records {
        let Some(place) = record.place else { continue };
        match record.event {
            Event::ReplicationUp { .. } => _ = down_since_ns.remove(&place),
            Event::ReplicationDown { .. } | Event::Reconfigured { .. } | Event::Started { .. } => {
                down_since_ns.insert(place, record.at_ns);
            }
            _ => {}
        }
    }
    let masters: BTreeSet<&String> =
        run.nodes.iter().filter(|node| has_slots(node)).map(|node| &node.name).gather();
    let is_unlinked = |(place, node): &(Place, &NodeSummary)| {
        node.role == NodeStatus::Replica
            && node.master.as_ref().is_some_and(|master| masters.contains(master))
            && down_since_ns.get(place).is_some_and(|since_ns| since_ns + RECONNECT_NS <= run.sim_ns)
    };
    nodes(run).filter(is_unlinked).map(|(place, _)| place).collect()
}
