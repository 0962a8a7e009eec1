//! Zones: groups of nodes that fail together.

use std::collections::BTreeMap;

use rcsim_protocol::Gather;

use super::{Cluster, MemberRole};
use crate::json::Json;
use crate::keys::KeyValue;
use crate::read::Reading;
use crate::source::TreeNode;
use crate::table::{NAME, ValueKind};

/// Zones that are only counted are called by one letter.
const MOST_ZONES: u64 = 26;

/// How the nodes are placed in zones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Zones {
    /// This many zones, `a`, `b`, …: masters take them in turn, and each replica is in the zone after that of the shard's
    /// previous node.
    Count(u8),
    /// The zone of each master and replica, in order.
    Named(Vec<String>),
}

impl KeyValue for Zones {
    const KIND: ValueKind = ValueKind::Or(&ValueKind::Whole(1, MOST_ZONES), &ValueKind::List(1, &NAME));

    fn read(node: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<Zones> {
        match node.number() {
            Some(_) => u8::read(node, &ValueKind::Whole(1, MOST_ZONES), reading).map(Zones::Count),
            None => String::read_all(node, &ValueKind::List(1, &NAME), reading).map(Zones::Named),
        }
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(match self {
            Zones::Count(count) => Json::raw(count),
            Zones::Named(names) => Json::List(names.iter().map(Json::text).collect()),
        })
    }
}

impl Cluster {
    /// The zone of each node, in the order of [`Cluster::members`]; `None` for a node in no zone.
    pub fn zone_of_each_node(&self) -> Vec<Option<String>> {
        let members = self.members();
        let with_zone = self.nodes.iter().enumerate().filter(|(_, node)| node.zone.is_some());
        let own: BTreeMap<&str, usize> = with_zone.map(|(index, node)| (&*node.name, index)).gather();
        let masters = usize::from(self.masters.max(1));
        // For each master: the turn of the last node of its shard.
        let mut turns: BTreeMap<&str, usize> = BTreeMap::new();
        let mut zones = Vec::new();
        for (index, member) in members.iter().enumerate() {
            let turn = match &member.role {
                MemberRole::Master(_) => *turns.entry(&member.name).or_insert(index),
                MemberRole::Replica(master) => {
                    *turns.entry(master).and_modify(|turn| *turn += 1).or_default()
                }
                MemberRole::Bare => index % masters + index / masters,
            };
            let dealt = || match self.zones.as_ref()? {
                Zones::Count(count) => {
                    Some(char::from(b'a' + (turn % usize::from(*count)) as u8).to_string())
                }
                Zones::Named(names) => names.get(index).cloned(),
            };
            zones.push(
                own.get(&*member.name).and_then(|index| self.nodes[*index].zone.clone()).or_else(dealt),
            );
        }
        zones
    }

    /// The names of the nodes in each zone, by the name of the zone.
    pub fn nodes_by_zone(&self) -> BTreeMap<String, Vec<String>> {
        let mut zones: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (member, zone) in self.members().into_iter().zip(self.zone_of_each_node()) {
            if let Some(zone) = zone {
                zones.entry(zone).or_default().push(member.name);
            }
        }
        zones
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counted_zones_keep_the_nodes_of_a_shard_apart() {
        let zones = |masters, replicas, count| {
            let cluster =
                Cluster { masters, replicas, zones: Some(Zones::Count(count)), ..Cluster::default() };
            cluster.zone_of_each_node().into_iter().flatten().collect::<String>()
        };
        assert_eq!(zones(3, 1, 3), "abcbca");
        assert_eq!(zones(3, 2, 3), "abcbcacab");
        assert_eq!(zones(4, 1, 2), "ababbaba");
    }
}
