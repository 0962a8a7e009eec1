//! Checks the zones of a cluster, and resolves `zone:a`.

use std::collections::BTreeMap;

use super::{Reading, did_you_mean};
use crate::code;
use crate::model::{Cluster, MemberRole, Target, Zones};
use crate::source::TreeNode;
use crate::words::ZONE;

const ADD_ZONES: &str = "add zones, as in \"cluster\": { \"zones\": 3 }";

impl Reading<'_> {
    /// Checks the number of zone names, and warns of each zone whose loss stops the cluster.
    pub(super) fn check_zones(&mut self, node: &TreeNode, cluster: &Cluster) {
        let place = node.get("zones").or(node.get("nodes")).unwrap_or(node);
        let wanted = cluster.size() as usize;
        if cluster.imported == Some(true) && matches!(cluster.zones, Some(Zones::Named(_))) {
            let message = "a list does not say which zone an imported node is in, because rcsim has reordered the nodes";
            let error = self.diagnostics.error(code::KEYS_EXCLUDE, place.place, message.to_owned());
            error.at(&place.pointer).help(format!(
                "give zones by name: import the cluster again with --zone a={0},…, or use --set nodes.{0}.zone=a",
                cluster.name_of(0)
            ));
            return;
        }
        if let Some(Zones::Named(names)) = &cluster.zones
            && names.len() != wanted
        {
            let message = format!("{} zone names for {wanted} nodes", names.len());
            let error = self.diagnostics.error(code::IMPOSSIBLE_CLUSTER, place.place, message);
            error
                .at(&place.pointer)
                .help("name the zone of each master, then of each replica; or write a number");
            return;
        }
        let members = cluster.members();
        let zones = cluster.zone_of_each_node();
        let mut shards: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for (index, member) in members.iter().enumerate() {
            let shard = match &member.role {
                MemberRole::Master(slots) if !slots.is_empty() => {
                    Some(shards.entry(&member.name).or_default())
                }
                MemberRole::Replica(master) => shards.get_mut(master.as_str()),
                MemberRole::Master(_) | MemberRole::Bare => None,
            };
            shard.into_iter().for_each(|shard| shard.push(index));
        }
        for zone in cluster.nodes_by_zone().keys() {
            let is_here = |index: &usize| zones[*index].as_ref() == Some(zone);
            let masters = shards.values().filter(|shard| is_here(&shard[0])).count();
            let whole = shards.iter().find(|(_, shard)| shard.len() > 1 && shard.iter().all(is_here));
            let mut warn = |message: String, help: &str| {
                self.diagnostics
                    .warning(code::ZONE_AT_RISK, place.place, message)
                    .at(&place.pointer)
                    .help(help);
            };
            if masters > 0 && 2 * masters >= shards.len() {
                let message = format!("zone {zone} has {masters} of {} masters", shards.len());
                warn(
                    message,
                    "if this zone fails, no majority is left to elect replicas: put fewer than half of the \
                     masters into each zone",
                );
            }
            if let Some((master, _)) = whole {
                let message = format!("zone {zone} has {master} and all its replicas");
                warn(
                    message,
                    "if this zone fails, no node can serve their slots: put a replica into another zone",
                );
            }
        }
    }

    /// Refuses a value that means nothing without zones.
    pub(super) fn require_zones(&mut self, place: &TreeNode) {
        if self.zones.is_empty() && self.nodes.is_some() {
            let error = self.diagnostics.error(
                code::KEYS_EXCLUDE,
                place.place,
                "the cluster has no zones".to_owned(),
            );
            error.at(&place.pointer).help(ADD_ZONES);
        }
    }

    /// Replaces each zone in a target by its nodes. `None` if there is no such zone.
    pub(super) fn resolve_zones(&mut self, place: &TreeNode, target: Target) -> Option<Target> {
        let zone = match target {
            Target::OneOf(inner) => return Some(Target::OneOf(Box::new(self.resolve_zones(place, *inner)?))),
            Target::Expendable(inner) => {
                return Some(Target::Expendable(Box::new(self.resolve_zones(place, *inner)?)));
            }
            Target::Node(ref name) if name.starts_with(ZONE) => &name[ZONE.len()..],
            other => return Some(other),
        };
        match self.zones.get(zone).map(Vec::as_slice) {
            Some([only]) => return Some(Target::Node(only.clone())),
            Some(nodes) => return Some(Target::List(nodes.iter().cloned().map(Target::Node).collect())),
            None => self.nodes.as_ref()?,
        };
        let names: Vec<&str> = self.zones.keys().map(String::as_str).collect();
        let help = match names.is_empty() {
            true => ADD_ZONES.to_owned(),
            false if zone.len() == 1 => format!("the zones are {}", names.join(", ")),
            false => {
                did_you_mean(zone, names.iter().copied(), &format!("the zones are {}", names.join(", ")))
            }
        };
        let message = format!("there is no zone \"{zone}\"");
        self.diagnostics.error(code::UNKNOWN_NAME, place.place, message).at(&place.pointer).help(help);
        None
    }
}
