//! The nodes and what is different on some of them.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::Harm;
use rcsim_protocol::{Gather, SharedSort};

use super::target::names_help;
use super::{Placed, Reading};
use crate::code;
use crate::diagnostic::Diagnostic;
use crate::keys::KeyValue;
use crate::model::{ActionKind, Aim, Cluster, Member, MemberRole, NodeOverride, SlotRange, Span};
use crate::source::{Field, TreeNode};
use crate::{settings, words};

/// The largest number of nodes in one simulation.
const MOST_NODES: u32 = 2_000;
/// The shortest interval of a liveness probe.
const SHORTEST_PROBE: Span = Span::from_millis(100);

impl Reading<'_> {
    /// Reads the cluster; `None` if its nodes cannot be told.
    pub(super) fn cluster(&mut self, node: &TreeNode) -> Option<Cluster> {
        if !self.accepted(node, &["masters", "replicas", "extra"]) {
            return None;
        }
        let mut cluster = Cluster::read(node, &Cluster::KIND, self)?;
        if node.get("names").is_some_and(|names| names.elements().len() != cluster.names.len()) {
            return None;
        }
        let total = u32::from(cluster.masters) * (1 + u32::from(cluster.replicas)) + u32::from(cluster.extra);
        if total > MOST_NODES {
            let place = node.get("masters").or(node.get("replicas")).unwrap_or(node);
            let message = format!("this cluster has {total} nodes; at most {MOST_NODES} can be simulated");
            self.diagnostics.error(code::IMPOSSIBLE_CLUSTER, place.place, message).at(&place.pointer);
            return None;
        }
        self.check_names(node, &cluster);
        cluster.nodes.clear();
        let plain = cluster.members();
        let overrides = node.get("nodes").map(TreeNode::elements).unwrap_or_default();
        let indexes = plain.iter().enumerate().rev().map(|(index, member)| (&*member.name, index)).gather();
        let mut is_named = vec![false; plain.len()];
        for node in overrides {
            if let Some(read) = self.node_override(node, &plain, &indexes, &mut is_named) {
                cluster.nodes.push(read);
            }
        }
        self.check_zones(node, &cluster);
        self.check_probe(node, &cluster);
        self.check_slots(overrides, &cluster);
        self.check_hosts(overrides, &cluster, &plain);
        self.check_versions(node, overrides, &cluster);
        self.check_ports(node, overrides, &cluster, plain.len());
        Some(cluster)
    }

    fn check_probe(&mut self, node: &TreeNode, cluster: &Cluster) {
        let every = node.get("liveness-probe").and_then(|probe| probe.get("every"));
        if let Some(every) = every
            && cluster.liveness_probe.is_some_and(|it| it.every < SHORTEST_PROBE)
        {
            let message = format!("the interval of a probe must be at least {SHORTEST_PROBE}");
            self.diagnostics.error(code::OUT_OF_RANGE, every.place, message).at(&every.pointer);
        }
    }

    /// There is one name for each node, and no two nodes share one.
    fn check_names(&mut self, node: &TreeNode, cluster: &Cluster) {
        let Some(list) = node.get("names") else { return };
        if cluster.names.is_empty() {
            return;
        }
        let wanted = usize::from(cluster.masters) * (1 + usize::from(cluster.replicas));
        // A name that is missing by mistake must not remove a replica.
        let has_master = |name: &String| cluster.node(name).is_some_and(|it| it.replica_of.is_some());
        let is_uneven = cluster.names.len() < wanted
            && cluster.names.len() + usize::from(cluster.masters) > wanted
            && cluster.names.len() > cluster.masters.into()
            && cluster.names[cluster.masters.into()..].iter().all(has_master);
        if cluster.names.len() != wanted && !is_uneven {
            let message = format!("{} names for {wanted} nodes", cluster.names.len());
            self.diagnostics.error(code::IMPOSSIBLE_CLUSTER, list.place, message).at(&list.pointer);
        }
        let mut taken: BTreeSet<String> = (1..=cluster.extra).map(|number| format!("e{number}")).gather();
        for (node, name) in list.elements().iter().zip(&cluster.names) {
            if !taken.insert(name.clone()) {
                let message = format!("two nodes would be called \"{name}\"");
                self.diagnostics.error(code::NAME_TWICE, node.place, message).at(&node.pointer);
            }
        }
    }

    /// Checks that host names are unique, and that nodes with the same address have different ports.
    fn check_hosts(&mut self, overrides: &[TreeNode], cluster: &Cluster, plain: &[Member]) {
        let mut taken: BTreeSet<&str> = plain.iter().map(|member| member.name.as_str()).gather();
        let mut endpoints = BTreeSet::new();
        for host in overrides {
            if let Some((node, address)) = host.get("address").and_then(|node| Some((node, node.text()?))) {
                let own = host.get("settings").map(settings::read).unwrap_or_default();
                let all: Vec<_> = cluster.settings.iter().chain(&own).cloned().collect();
                let free = settings::ports(&all).map(|port| endpoints.insert(format!("{address} {port}")));
                taken.insert(address);
                if free.contains(&false) {
                    let help = "nodes on one machine share its address, so each needs its own \"port\" and its own bus port";
                    self.known_twice(node, address).help(help);
                }
            }
            for node in host.get("aliases").map(TreeNode::elements).unwrap_or_default() {
                if let Some(name) = node.text().filter(|name| !taken.insert(name)) {
                    self.known_twice(node, name);
                }
            }
        }
    }

    /// Checks that the servers have the settings that they are given.
    fn check_versions(&mut self, node: &TreeNode, overrides: &[TreeNode], cluster: &Cluster) {
        if let Some(settings) = node.get("settings") {
            settings::check_version(settings, cluster.version, self.diagnostics);
        }
        for host in overrides.iter().filter(|host| host.get("settings").is_some()) {
            let name = host.get("name").and_then(TreeNode::text);
            let version = name.and_then(|name| cluster.node(name)?.version).unwrap_or(cluster.version);
            if let Some(settings) = host.get("settings") {
                settings::check_version(settings, version, self.diagnostics);
            }
        }
    }

    /// Warns of a server that would not start with its ports. It is no error, because stored scenarios must still open.
    fn check_ports(&mut self, node: &TreeNode, overrides: &[TreeNode], cluster: &Cluster, count: usize) {
        let own: Vec<&TreeNode> = overrides.iter().filter_map(|host| host.get("settings")).collect();
        let common = if own.len() < count { node.get("settings") } else { None };
        for place in common.into_iter().chain(own) {
            let all = [cluster.settings.clone(), settings::read(place)].concat();
            if let Some(why) = settings::port_conflict(&all) {
                let message = format!("a server with these settings exits at once: {why}");
                let warning = self.diagnostics.warning(code::BAD_SETTING, place.place, message);
                warning
                    .at(&place.pointer)
                    .help("use a \"port\" from 1 to 55535, or a separate \"cluster-port\"");
                return;
            }
        }
    }

    fn known_twice(&mut self, node: &TreeNode, name: &str) -> &mut Diagnostic {
        let message = format!("two hosts would be known as \"{name}\"");
        self.diagnostics.error(code::NAME_TWICE, node.place, message).at(&node.pointer)
    }

    /// `indexes` finds a member in `plain` and in `is_named`, which tells whether an earlier override has named it.
    fn node_override(
        &mut self,
        node: &TreeNode,
        plain: &[Member],
        indexes: &BTreeMap<&str, usize>,
        is_named: &mut [bool],
    ) -> Option<NodeOverride> {
        let place = node.get("name")?;
        let name = place.text()?;
        let Some(&index) = indexes.get(name) else {
            self.no_such_node(place, name, plain);
            return None;
        };
        if std::mem::replace(&mut is_named[index], true) {
            let message = format!("the node \"{name}\" appears twice in this list");
            self.diagnostics.error(code::NAME_TWICE, place.place, message).at(&place.pointer);
            return None;
        }
        self.check_role(node, &plain[index], plain);
        NodeOverride::read(node, &NodeOverride::KIND, self)
    }

    fn no_such_node(&mut self, place: &TreeNode, name: &str, plain: &[Member]) {
        if self.diagnostics.is_full() {
            return;
        }
        let message = format!("there is no node \"{name}\"");
        let nodes: Vec<String> = plain.iter().map(|member| member.name.clone()).collect();
        let help = names_help(name, &nodes, &[]);
        self.diagnostics.error(code::UNKNOWN_NAME, place.place, message).at(&place.pointer).help(help);
    }

    /// Slots are for masters, masters for replicas, both in a formed cluster.
    fn check_role(&mut self, node: &TreeNode, member: &Member, plain: &[Member]) {
        let mut refuse = |field: &Field, message: String| {
            let error = self.diagnostics.error(code::IMPOSSIBLE_CLUSTER, field.value.place, message);
            error.at(&field.value.pointer).help("masters come first: n1 to the number of masters");
        };
        if let Some(field) = node.field("slots")
            && !matches!(member.role, MemberRole::Master(_))
        {
            refuse(
                field,
                format!("\"{}\" is not a master of a formed cluster, so it owns no slots", member.name),
            );
        }
        if let Some(field) = node.field("nodes-conf")
            && member.role != MemberRole::Bare
        {
            let message = format!(
                "\"{}\" is a member of a formed cluster, so it writes its nodes.conf itself",
                member.name
            );
            let error = self.diagnostics.error(code::IMPOSSIBLE_CLUSTER, field.value.place, message);
            error.at(&field.value.pointer).help("set \"formed\": false");
            return;
        }
        let Some(field) = node.field("replica-of") else { return };
        if !matches!(member.role, MemberRole::Replica(_)) {
            refuse(field, format!("\"{}\" is not a replica of a formed cluster", member.name));
        }
        let is_master = |other: &&Member| matches!(other.role, MemberRole::Master(_));
        let masters = plain.iter().filter(is_master).map(|other| &*other.name);
        if let Some(master) = field.value.text().filter(|name| !masters.clone().any(|master| master == *name))
        {
            refuse(field, format!("\"{master}\" is not a master of this cluster"));
        }
    }

    /// Checks that no slot has two owners.
    fn check_slots(&mut self, overrides: &[TreeNode], cluster: &Cluster) {
        let refused = |node: &TreeNode| {
            node.get("slots")
                .is_some_and(|slots| slots.text().map(words::own_slots).is_none_or(|slots| slots.is_err()))
        };
        if overrides.iter().any(refused) {
            return;
        }
        let mut owned: Vec<(SlotRange, String)> = Vec::new();
        for member in cluster.members() {
            if let MemberRole::Master(ranges) = member.role {
                owned.extend(ranges.into_iter().map(|range| (range, member.name.clone())));
            }
        }
        owned.shared_sort();
        let overlapping = owned.windows(2).find(|pair| pair[1].0.first <= pair[0].0.last);
        let Some([(first, owner), (second, other)]) = overlapping else { return };
        let named = |node: &&TreeNode| {
            node.get("name").and_then(TreeNode::text).is_some_and(|name| name == owner || name == other)
        };
        let Some(slots) = overrides.iter().filter(named).find_map(|node| node.get("slots")) else { return };
        let message = format!("{owner} ({first}) and {other} ({second}) would own the same slots");
        let help = "give every master that loses or gains slots its own \"slots\"";
        self.diagnostics.error(code::IMPOSSIBLE_CLUSTER, slots.place, message).at(&slots.pointer).help(help);
    }

    /// Warns if a master is killed although no majority can vote (FD-8, FD-17).
    pub(super) fn check_quorum(&mut self, cluster: &Cluster, entries: &[Placed]) {
        let kills = |kind: Option<ActionKind>| kind.and_then(ActionKind::harm) == Some(Harm::KillsProcess);
        let mut of_servers = entries.iter().filter(|placed| Aim::read(&placed.node) != Some(Aim::Child));
        let killed = of_servers.find(|placed| kills(placed.entry.as_ref().map(|entry| entry.action.kind())));
        let has_slots = |role: &MemberRole| matches!(role, MemberRole::Master(slots) if !slots.is_empty());
        let voters = cluster.members().iter().filter(|member| has_slots(&member.role)).count();
        if let Some(placed) = killed
            && cluster.formed
            && voters < 3
        {
            let masters = if voters == 1 { "master" } else { "masters" };
            let with_slots = if voters < usize::from(cluster.masters) { " that have slots" } else { "" };
            let message = format!("with {voters} {masters}{with_slots} a dead master is never replaced");
            let warning = self.diagnostics.warning(code::NO_QUORUM, placed.node.place, message);
            warning.at(&placed.node.pointer).help("use three masters or more");
            warning.note("the surviving masters are not a majority (rules FD-8, FD-17)");
        }
    }
}
