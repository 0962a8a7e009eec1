//! Starts the nodes whose nodes.conf the scenario provides. Each node continues from its own view of the cluster.
//!
//! A node that is down gets only its file. Two nodes that do not know each other's current addresses get no links;
//! they try to connect as real nodes do.

use std::collections::BTreeMap;

use rcsim_devices::Disk;
use rcsim_engine::Nanos;
use rcsim_node::{Context, Node, Recorded};
use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, Place, WorldView};
use rcsim_protocol::nodes_conf::{SavedConfig, parse};
use rcsim_protocol::{NodeFlags, NodeId, SlotSet};
use rcsim_scenario::Span;

use super::initial_replication_id;
use super::mesh::{MeshMember, connect_members};
use crate::clients::Clients;
use crate::io::host_of;
use crate::timeline::ClusterContext;
use crate::view::At;

/// A node whose nodes.conf the scenario provides, with the parsed file.
struct RecordedNode {
    place: Place,
    id: NodeId,
    config: SavedConfig,
    /// How long the node has been down at time 0; `None` if it is running.
    down_for: Option<Span>,
}

impl RecordedNode {
    fn master_id(&self) -> Option<NodeId> {
        self.config.nodes.iter().find(|node| node.id == self.id)?.master
    }

    /// Replaces each set of slots by that of an earlier file, if the two are equal. Otherwise the sets would need
    /// 2 KiB for each pair of a node and a master.
    fn share_slots(&mut self, slots_of: &mut BTreeMap<NodeId, SlotSet>) {
        for line in &mut self.config.nodes {
            match slots_of.get(&line.id) {
                Some(earlier) if *earlier == line.slots => line.slots = earlier.clone(),
                _ => _ = slots_of.insert(line.id, line.slots.clone()),
            }
        }
    }
}

/// Starts and connects all nodes whose nodes.conf the scenario provides.
pub(super) fn start_recorded_nodes(cx: &mut ClusterContext<'_>) {
    let mut nodes = Vec::new();
    let mut slots_of = BTreeMap::new();
    for place in cx.io.directory.places() {
        let Some(mut node) = install_nodes_conf(place, cx) else { continue };
        node.share_slots(&mut slots_of);
        nodes.push(node);
    }
    let running: Vec<&RecordedNode> = nodes.iter().filter(|node| node.down_for.is_none()).collect();
    for node in &running {
        let replication_id = initial_replication_id(node.master_id().unwrap_or(node.id), cx.io);
        let config = node.config.clone();
        let build =
            |process, _: &mut Disk, out: &mut Context<'_>| Node::recorded(Recorded { process, config }, out);
        cx.host(node.place).start_long_running_process(replication_id, build);
    }
    let to_member = |node: &&RecordedNode| {
        let master = node.master_id().map(|master| cx.io.registry.node(master));
        MeshMember { place: node.place, id: cx.io.registry.node(node.id), master }
    };
    let members: Vec<MeshMember> = running.iter().map(to_member).collect();
    let knows: Vec<Vec<bool>> = members
        .iter()
        .map(|from| members.iter().map(|to| knows_current_address(from, to, cx)).collect())
        .collect();
    connect_members(&members, &|from, to| knows[from][to] && knows[to][from], cx);
    for node in running {
        set_master_downtime(node, &nodes, cx);
    }
}

/// Puts the scenario's nodes.conf for this node on its disk, and parses it. `None` if there is no valid file.
fn install_nodes_conf(place: Place, cx: &mut ClusterContext<'_>) -> Option<RecordedNode> {
    let name = cx.io.directory.name(host_of(place));
    let spec = cx.io.scenario.cluster.node(name).filter(|node| !node.nodes_conf.is_empty())?;
    let text = spec.nodes_conf.join("\n") + "\n";
    let down_for = spec.down_for;
    let config = parse(text.as_bytes());
    cx.hosts[place].machine_mut().install_nodes_conf(text);
    let Ok(config) = config else {
        // A real server also exits when it starts with a corrupt nodes.conf.
        cx.record(Some(place), Event::Exited { why: ExitCause::ConfigCorrupt });
        return None;
    };
    let id = config.nodes.iter().find(|node| node.flags.any(NodeFlags::MYSELF))?.id;
    cx.io.node_ids.assign_id_to_host(cx.io.registry.node(id), place);
    Some(RecordedNode { place, id, config, down_for })
}

/// Whether the node `from` has the node `to` in its table, with an address that still leads there.
fn knows_current_address(from: &MeshMember, to: &MeshMember, cx: &ClusterContext<'_>) -> bool {
    let no_clients = Clients::default();
    let view = At::new(cx.hosts, &no_clients, cx.io, Nanos::ZERO);
    let peer = view.node(from.place).and_then(|node| node.peer(to.id));
    peer.is_some_and(|peer| view.has_address(to.place, peer.address))
}

/// If a replica's master is down at time 0, tells the replica that its replication link has been down equally long.
fn set_master_downtime(replica: &RecordedNode, all: &[RecordedNode], cx: &mut ClusterContext<'_>) {
    let Some(master) = replica.master_id().and_then(|id| all.iter().find(|other| other.id == id)) else {
        return;
    };
    let Some((down_for, process)) = master.down_for.zip(cx.hosts[replica.place].model_process_mut()) else {
        return;
    };
    let seconds = i64::try_from(down_for.as_millis() / 1_000).unwrap_or(i64::MAX);
    process.set_master_link_downtime(cx.io.addresses.client_address(master.place), seconds);
}
