//! Starts the nodes whose nodes.conf a scenario gives: they go on from there, each with its own view.
//!
//! A node that is down has only its disk. Nodes that do not know each other at their present addresses have no links; they
//! look for each other as real ones do.

use std::net::SocketAddr;

use rcsim_devices::Disk;
use rcsim_engine::Schedule;
use rcsim_node::nodes_conf::{SavedConfig, parse};
use rcsim_node::{Context, Node, Recorded};
use rcsim_observe::reason::ExitCause;
use rcsim_observe::{Event, Place, WorldView};
use rcsim_protocol::{NodeFlags, NodeId};
use rcsim_scenario::Span;

use crate::formation::start_long_running;
use crate::mesh::{FormationMember, connect_all};
use crate::world::World;
use crate::world_event::WorldEvent;

/// A node whose file can be read.
struct RecordedNode {
    place: usize,
    id: NodeId,
    config: SavedConfig,
    down_for: Option<Span>,
}

impl RecordedNode {
    fn master(&self) -> Option<NodeId> {
        self.config.nodes.iter().find(|node| node.id == self.id)?.master
    }
}

/// Starts all nodes with a recorded state.
pub(crate) fn start(world: &mut World, schedule: &mut Schedule<WorldEvent>) {
    let mut nodes = Vec::new();
    for place in 0..world.hosts.len() {
        nodes.extend(read(world, place, schedule));
    }
    for node in nodes.iter().filter(|node| node.down_for.is_none()) {
        start_one(world, node, schedule);
    }
    let running: Vec<&RecordedNode> = nodes.iter().filter(|node| node.down_for.is_none()).collect();
    let table: Vec<FormationMember> = running.iter().map(|node| member(world, node)).collect();
    let finds = |from: usize, to: usize| finds(world, table[from].place, table[to]);
    let pairs: Vec<Vec<bool>> =
        (0..table.len()).map(|from| (0..table.len()).map(|to| finds(from, to)).collect()).collect();
    connect_all(world, &table, &|from, to| pairs[from][to] && pairs[to][from]);
    for node in running {
        lose_master(world, node, &nodes);
    }
}

/// Puts the file on the disk, and reads the node's id from it.
fn read(world: &mut World, place: usize, schedule: &mut Schedule<WorldEvent>) -> Option<RecordedNode> {
    let spec =
        world.scenario.cluster.node(&world.hosts[place].name).filter(|node| !node.nodes_conf.is_empty())?;
    let (mut text, down_for) = (spec.nodes_conf.join("\n"), spec.down_for);
    text.push('\n');
    let config = parse(text.as_bytes());
    let file = world.hosts[place].settings.cluster_config_file.clone();
    world.hosts[place].disk.install(&file, text.into_bytes());
    let Ok(config) = config else {
        // As a process that starts with such a file.
        let event = Event::Exited { why: ExitCause::ConfigCorrupt };
        world.record(Some(Place(place as u32)), event, schedule);
        return None;
    };
    let id = config.nodes.iter().find(|node| node.flags.any(NodeFlags::MYSELF))?.id;
    let node = world.registry.node(id);
    world.hosts[place].identity = Some(node);
    world.place_of.insert(node, Place(place as u32));
    Some(RecordedNode { place, id, config, down_for })
}

fn start_one(world: &mut World, node: &RecordedNode, schedule: &mut Schedule<WorldEvent>) {
    let shard = node.master().unwrap_or(node.id);
    let config = node.config.clone();
    let build =
        |process, _: &mut Disk, out: &mut Context<'_>| Node::recorded(Recorded { process, config }, out);
    start_long_running(world, node.place, shard, build, schedule);
}

fn member(world: &mut World, node: &RecordedNode) -> FormationMember {
    let master = node.master().map(|master| world.registry.node(master));
    FormationMember { place: node.place, id: world.registry.node(node.id), master }
}

/// Whether a node knows another one, at the address that it has.
fn finds(world: &World, from: usize, to: FormationMember) -> bool {
    let view = world.at(0);
    let peer = view.node(Place(from as u32)).and_then(|node| node.peer(to.id));
    peer.is_some_and(|peer| view.has_address(Place(to.place as u32), peer.address))
}

/// A replica whose master is down has been without it for as long.
fn lose_master(world: &mut World, node: &RecordedNode, all: &[RecordedNode]) {
    let Some(master) = node.master().and_then(|id| all.iter().find(|other| other.id == id)) else { return };
    let Some(down_for) = master.down_for else { return };
    let address = SocketAddr::new(world.hosts[master.place].ip, world.hosts[master.place].address().port);
    let seconds = i64::try_from(down_for.as_millis() / 1_000).unwrap_or(i64::MAX);
    if let Some(process) = &mut world.hosts[node.place].process {
        process.node.recorded_without_master(address, seconds);
    }
}
