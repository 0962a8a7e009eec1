//! Changes of the cluster's layout: moves between zones, another replica, and enough masters for a majority.

use std::collections::BTreeMap;

use rcsim_observe::impact::DownCause;
use rcsim_protocol::phrases::{counted, enumerated};
use rcsim_scenario::{Cluster, MemberRole, Zones};

use super::{CandidateList, ELECTION_MS, Overrides};

/// With fewer masters, the others have no majority after the loss of one.
const FEWEST_MASTERS: u16 = 3;
/// The price names at most so many moves.
const MOVES_NAMED: usize = 3;

impl CandidateList<'_> {
    pub(super) fn add_for_layout(&mut self) {
        let cluster = &self.scenario.cluster;
        if !cluster.formed {
            return;
        }
        let failover_ns =
            self.timeout_ms().saturating_mul(2).saturating_add(ELECTION_MS).saturating_mul(1_000_000);
        let lacks_successor = self.phases().any(|it| {
            let is_gone = it.cause.calls_for_failover() || it.cause == DownCause::Loading;
            is_gone && (cluster.replicas == 0 || it.ns.end - it.ns.start > failover_ns)
        });

        if lacks_successor && self.has_hit_zone() {
            self.add_moves();
        }
        if lacks_successor && cluster.masters < FEWEST_MASTERS && cluster.names.is_empty() {
            let replicas = cluster.replicas.max(1);
            let overrides = [("masters", FEWEST_MASTERS), ("replicas", replicas)];
            let nodes = FEWEST_MASTERS * (1 + replicas) - cluster.masters * (1 + cluster.replicas);
            let price = format!("{}, and a resharding", counted(nodes.into(), "more node"));
            self.add(overrides.map(|(path, count)| (path.to_owned(), count.to_string())).into(), price);
        } else if lacks_successor || self.has_phase(DownCause::NoReplicas) {
            let masters = masters_with_fewest_replicas(cluster);
            self.add(with_another_replica(cluster, &masters), counted(masters.len(), "more node"));
        }
    }

    fn has_hit_zone(&self) -> bool {
        let zones = self.scenario.cluster.nodes_by_zone();
        let is_zone =
            |hosts: &[String]| zones.values().any(|zone| zone.iter().all(|node| hosts.contains(node)));
        self.run.faults.iter().flat_map(|it| &it.executions).any(|it| is_zone(&it.targets))
    }

    fn add_moves(&mut self) {
        let cluster = &self.scenario.cluster;
        let moves = Placement::of(cluster).map(Placement::safe_moves).unwrap_or_default();
        let is_new = |zone: &String| !cluster.nodes_by_zone().contains_key(zone);
        let mut words = Vec::from_iter(moves.iter().take(MOVES_NAMED).map(|(node, zone)| {
            format!("{node} to {} {zone}", if is_new(zone) { "a new zone" } else { "zone" })
        }));
        words.extend((moves.len() > MOVES_NAMED).then(|| counted(moves.len() - MOVES_NAMED, "more node")));

        let to_override = |(node, zone): &(String, String)| match cluster.node(node) {
            Some(_) => (format!("nodes.{node}.zone"), zone.clone()),
            None => ("nodes.+".to_owned(), format!(r#"{{"name":"{node}","zone":"{zone}"}}"#)),
        };
        let price = format!(
            "you have to move {}, and keep the masters spread after failovers",
            enumerated(&words, "and")
        );
        self.add(moves.iter().map(to_override).collect(), price);
    }
}

/// The masters that have fewer replicas than `replicas` says, or else all.
fn masters_with_fewest_replicas(cluster: &Cluster) -> Vec<String> {
    let members = cluster.members();
    let masters = Vec::from_iter(members[..cluster.masters.into()].iter().map(|it| it.name.clone()));
    let is_short = |master: &&String| {
        members.iter().filter(|it| it.role == MemberRole::Replica((*master).clone())).count()
            < cluster.replicas.into()
    };
    let has_own_layout = cluster
        .names
        .iter()
        .skip(masters.len())
        .all(|name| cluster.node(name).is_some_and(|it| it.replica_of.is_some()));
    let short = Vec::from_iter(masters.iter().filter(is_short).cloned());
    if short.is_empty() || cluster.names.is_empty() || !has_own_layout { masters } else { short }
}

/// One more replica for each of these masters. Lists that name every node, or its zone, grow with it.
fn with_another_replica(cluster: &Cluster, masters: &[String]) -> Overrides {
    let list = |items: Vec<String>| format!("[\"{}\"]", items.join("\",\""));
    let size = cluster.size() as usize + masters.len();
    let replicas = size.div_ceil(cluster.masters.into()) - 1;
    let mut overrides = vec![("replicas".to_owned(), replicas.to_string())];
    let new_name = |(index, master): (usize, &String)| match cluster.names.is_empty() {
        true => format!("n{}", cluster.size() as usize + index + 1),
        false => format!("{master}-replica-{replicas}"),
    };
    let added = Vec::from_iter(masters.iter().enumerate().map(new_name));
    if !cluster.names.is_empty() {
        overrides.push(("names".to_owned(), list([&cluster.names[..], &added].concat())));
    }

    let placement = Placement::of(cluster);
    for (name, master) in added.iter().zip(masters) {
        let mut keys = String::new();
        if masters.len() < cluster.masters.into() {
            keys += &format!(r#","replica-of":"{master}""#);
        }
        // Without `zones`, each node has its own.
        if let (None, Some(placement)) = (&cluster.zones, &placement) {
            keys += &format!(r#","zone":"{}""#, placement.zone_for_replica(master));
        }
        if !keys.is_empty() {
            overrides.push(("nodes.+".to_owned(), format!(r#"{{"name":"{name}"{keys}}}"#)));
        }
    }
    if let (Some(Zones::Named(zones)), Some(placement)) = (&cluster.zones, &placement) {
        let added = masters.iter().map(|master| placement.zone_for_replica(master));
        overrides.push(("zones".to_owned(), list(zones.iter().cloned().chain(added).collect())));
    }
    overrides
}

/// The zones of the members of a cluster.
#[derive(Clone)]
struct Placement {
    nodes: Vec<PlacedNode>,
    zones: Vec<String>,
}

#[derive(Clone)]
struct PlacedNode {
    name: String,
    /// The name of the shard's master.
    shard: String,
    zone: String,
}

impl PlacedNode {
    fn is_master(&self) -> bool {
        self.name == self.shard
    }
}

impl Placement {
    /// `None` unless every member has a zone.
    fn of(cluster: &Cluster) -> Option<Placement> {
        let mut nodes = Vec::new();
        for (member, zone) in cluster.members().into_iter().zip(cluster.zone_of_each_node()) {
            let shard = match member.role {
                MemberRole::Master(_) => member.name.clone(),
                MemberRole::Replica(master) => master,
                MemberRole::Bare => continue,
            };
            nodes.push(PlacedNode { name: member.name, shard, zone: zone? });
        }
        Some(Placement { nodes, zones: cluster.nodes_by_zone().into_keys().collect() })
    }

    fn count(&self, zone: &str, is_meant: &dyn Fn(&PlacedNode) -> bool) -> usize {
        self.nodes.iter().filter(|it| it.zone == zone && is_meant(it)).count()
    }

    /// The zone with the fewest nodes of this shard, and then with the fewest nodes.
    fn zone_for_replica(&self, shard: &str) -> String {
        let load = |zone: &&String| (self.count(zone, &|it| it.shard == shard), self.count(zone, &|_| true));
        self.zones.iter().min_by_key(load).cloned().unwrap_or_default()
    }

    /// The nodes with their new zones, after which the cluster survives the loss of any one zone.
    fn safe_moves(mut self) -> Vec<(String, String)> {
        let masters = self.nodes.iter().filter(|it| it.is_master()).count();
        if masters < FEWEST_MASTERS.into() {
            return Vec::new();
        }
        let most_masters = (masters - 1) / 2;
        let mut moves = BTreeMap::new();

        for index in (0..self.nodes.len()).rev() {
            let node = &self.nodes[index];
            if node.is_master() && self.count(&node.zone, &PlacedNode::is_master) > most_masters {
                let with_room =
                    self.zones.iter().filter(|it| self.count(it, &PlacedNode::is_master) < most_masters);
                let zone =
                    with_room.min_by_key(|zone| self.count(zone, &|it| it.shard == node.shard)).cloned();
                self.nodes[index].zone = zone.unwrap_or_else(|| self.add_zone());
                moves.insert(index, self.nodes[index].zone.clone());
            }
        }
        for index in (0..self.nodes.len()).rev() {
            let node = &self.nodes[index];
            if !node.is_master() && self.nodes.iter().all(|it| it.shard != node.shard || it.zone == node.zone)
            {
                self.nodes[index].zone = self.zone_for_replica(&node.shard);
                moves.insert(index, self.nodes[index].zone.clone());
            }
        }
        moves.into_iter().map(|(index, zone)| (self.nodes[index].name.clone(), zone)).collect()
    }

    fn add_zone(&mut self) -> String {
        let mut letters = ('a'..='z').map(String::from);
        let name =
            letters.find(|it| !self.zones.contains(it)).expect("three or four zones are always enough");
        self.zones.push(name.clone());
        name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_the_moves_no_zone_has_half_of_the_masters_or_a_whole_shard() {
        for (masters, zones) in
            [(3, "aabbba"), (3, "aaaaaa"), (3, "abcabc"), (4, "aabcbbca"), (6, "aaabbcbbbccc")]
        {
            let zones = Some(Zones::Named(zones.chars().map(String::from).collect()));
            let mut placement =
                Placement::of(&Cluster { masters, zones, ..Cluster::default() }).expect("it has zones");
            for (name, zone) in placement.clone().safe_moves() {
                placement.nodes.iter_mut().filter(|it| it.name == name).for_each(|it| it.zone = zone.clone());
            }
            for node in &placement.nodes {
                assert!(
                    2 * placement.count(&node.zone, &PlacedNode::is_master) < masters.into(),
                    "{}",
                    node.name
                );
                assert_eq!(placement.count(&node.zone, &|it| it.shard == node.shard), 1, "{}", node.name);
            }
        }
    }

    #[test]
    fn a_cluster_that_survives_the_loss_of_each_zone_needs_no_move() {
        let cluster = Cluster { zones: Some(Zones::Count(3)), ..Cluster::default() };
        assert_eq!(Placement::of(&cluster).expect("it has zones").safe_moves(), []);
    }
}
