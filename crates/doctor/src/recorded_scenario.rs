//! A scenario that goes on from the state of a cluster: each node with its own view.

use rcsim_node::nodes_conf::SavedNode;
use rcsim_protocol::{NodeFlags, settings::BUS_PORT_DISTANCE};
use rcsim_scenario::{Action, Entry, NodeOverride, Scenario, Span, Target, When};

use crate::cluster_state::{ClusterState, KnownNode};
use crate::view::RecordedView;

/// Time for a failover with the default node timeout, and for what follows it.
const UNTIL: Span = Span::from_secs(120);

impl ClusterState {
    /// A scenario that begins in this state. What keeps nodes apart is its first fault.
    pub fn to_scenario(&self) -> Scenario {
        let mut scenario = Scenario::named("a recorded cluster");
        let cluster = &mut scenario.cluster;
        cluster.masters = u16::try_from(self.nodes.len()).unwrap_or(u16::MAX).max(1);
        (cluster.replicas, cluster.formed) = (0, false);
        cluster.nodes = self.nodes.iter().map(|node| self.spec(node)).collect();
        if self.groups.len() > 1 {
            let name = |index: &usize| Target::Node(self.nodes[*index].name.clone());
            let groups = self.groups.iter().map(|group| group.iter().map(name).collect()).collect();
            scenario.timeline.push(Entry {
                id: "partition".to_owned(),
                when: When::At(Span::ZERO),
                action: Action::Partition { groups, length: None },
                must_fire: true,
            });
        }
        scenario.until = UNTIL;
        scenario
    }

    fn spec(&self, node: &KnownNode) -> NodeOverride {
        // A host name, or an address that two nodes claim, is nothing that a simulated host could have.
        let is_taken = self.nodes.iter().any(|other| {
            other.id != node.id
                && other.ip == node.ip
                && (other.port == node.port || other.cport == node.cport)
        });
        let mut settings = Vec::new();
        if node.port != 6379 {
            settings.push(("port".to_owned(), node.port.to_string()));
        }
        if node.cport != node.port.wrapping_add(BUS_PORT_DISTANCE) {
            settings.push(("cluster-port".to_owned(), node.cport.to_string()));
        }
        NodeOverride {
            name: node.name.clone(),
            address: node.ip.parse().ok().filter(|_| !is_taken),
            settings,
            nodes_conf: self.view_of(node).lines(),
            down_for: node.down_for,
            ..NodeOverride::default()
        }
    }

    /// The view of a node: its own, or else that of a node which it reaches, seen from its place.
    fn view_of(&self, node: &KnownNode) -> RecordedView {
        if let Some(own) = node.view {
            return self.views[own].clone();
        }
        let index = self.nodes.iter().position(|other| other.id == node.id);
        let group = self.groups.iter().find(|group| index.is_some_and(|index| group.contains(&index)));
        let witness = group.and_then(|group| group.iter().find_map(|index| self.nodes[*index].view));
        let is_witnessed = witness.is_some();
        let mut view = self.views[witness.unwrap_or(0)].clone();
        for line in &mut view.nodes {
            line.flags.set(NodeFlags::MYSELF, false);
            // Nodes on the other side of a partition suspect different nodes.
            if !is_witnessed || line.id == node.id {
                line.flags.set(NodeFlags::PFAIL | NodeFlags::FAIL, false);
                line.ping_sent = 0;
            }
        }
        match view.nodes.iter_mut().find(|line| line.id == node.id) {
            Some(me) => me.flags.set(NodeFlags::MYSELF, true),
            // The witness does not know it.
            None => {
                let mut lines = self.views.iter().filter_map(|view| view.node(node.id));
                let me = lines
                    .next()
                    .cloned()
                    .map(|line| SavedNode { flags: line.flags | NodeFlags::MYSELF, ..line });
                view.nodes.extend(me);
            }
        }
        // CLUSTER NODES does not show votes.
        view.last_vote_epoch = rcsim_protocol::Epoch::ZERO;
        view
    }
}
