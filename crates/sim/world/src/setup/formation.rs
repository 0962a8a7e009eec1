//! Starts a cluster that is already formed and stable at time 0.
//!
//! The cluster is built directly in the state that it would have after a long quiet time: complete node tables,
//! established links, PONG times spread up to half the node timeout, replicas in sync. Config epochs are as
//! `redis-cli --cluster create` leaves them: 1, 2, 3 … in the order of the nodes, and every node's current epoch is
//! the greatest of them. A node that announces an address at which it does not listen has no links: the others try to
//! connect and fail.

use litemap::LiteMap;
use rcsim_devices::Disk;
use rcsim_node::boot::{FormedMember, FormedTable};
use rcsim_node::nodes_conf::FormedLines;
use rcsim_node::{Context, Formed, LongRunning, Node};
use rcsim_observe::Place;
use rcsim_protocol::bus::AnnouncedNames;
use rcsim_protocol::{Epoch, NodeId, NodeIx, Slot, SlotSet};
use rcsim_scenario::{Member, MemberRole, SlotRange};

use super::mesh::{MeshMember, connect_members};
use super::{announced_address, bulk, initial_replication_id, random_id_bits};
use crate::host::NodesConf;
use crate::timeline::ClusterContext;

/// Starts and connects all masters and replicas of the scenario. Nodes that start outside the cluster are left out.
pub(super) fn start_formed_cluster(members: &[Member], cx: &mut ClusterContext<'_>) {
    let (places, table): (Vec<Place>, Vec<FormedMember>) = build_node_table(members, cx).into_iter().unzip();
    let shared = FormedTable::from(table.clone());
    let current_epoch = Epoch(table.len() as u64);
    let mut lines = FormedLines::default();
    let mut mesh = Vec::new();
    let data = cx.io.scenario.data.as_ref();
    let bulk_keys = data.map(|data| bulk::keys_by_master(&cx.io.scenario, data, members)).unwrap_or_default();
    cx.io.write_rates = data.and_then(|data| bulk::write_rates(data, members));
    cx.io.snapshot_piece = bulk::snapshot_piece(&cx.io.scenario, members);
    for (place, &FormedMember { id, master, .. }) in places.into_iter().zip(&table) {
        cx.io.node_ids.assign_id_to_host(id, place);
        let build = |process: LongRunning, disk: &mut Disk, out: &mut Context<'_>| {
            let file = process.settings.cluster_config_file.clone();
            let mut node =
                Node::formed(Formed { process, me: id, table: shared.clone(), current_epoch }, out);
            if let Some(keys) = bulk::master_of(&members[place.index()]).and_then(|it| bulk_keys.get(it)) {
                node.boot_with_bulk(keys);
            }
            let content = node.observed().nodes_conf_of_formed_cluster(&mut lines, out.registry);
            disk.install_lazily(&file, NodesConf::Formed(content));
            node
        };
        let replication_id = initial_replication_id(cx.io.registry.id(master.unwrap_or(id)), cx.io);
        cx.host(place).start_long_running_process(replication_id, build);
        mesh.push(MeshMember { place, id, master });
    }
    connect_members(&mesh, &|_, _| true, cx);
}

/// Builds the node table that all masters and replicas share, with the host of each entry.
fn build_node_table(members: &[Member], cx: &mut ClusterContext<'_>) -> Vec<(Place, FormedMember)> {
    let mut ids: LiteMap<&str, NodeIx> = LiteMap::new();
    for member in members {
        let id = NodeId::from_random(random_id_bits("node id", &member.name, cx.io));
        ids.insert(&member.name, cx.io.registry.node(id));
    }
    let mut table = Vec::new();
    for (place, member) in cx.io.directory.places().zip(members) {
        let (slots, master, shard_name) = match &member.role {
            MemberRole::Master(ranges) => (to_slot_set(ranges), None, &member.name),
            MemberRole::Replica(master) => (SlotSet::empty(), ids.get(master.as_str()).copied(), master),
            MemberRole::Bare => continue,
        };
        let machine = cx.hosts[place].machine();
        let ping_interval = machine.settings().ping_interval().max(1) as u64;
        let entry = FormedMember {
            id: ids[&member.name.as_str()],
            address: announced_address(place, cx),
            master,
            version: machine.behaviour().version,
            names: AnnouncedNames::from_settings(machine.settings(), machine.behaviour().version),
            shard: NodeId::from_random(random_id_bits("shard id", shard_name, cx.io)),
            // A replica also gets a config epoch of its own, although it shows its master's (EP-8).
            config_epoch: Epoch(table.len() as u64 + 1),
            slots,
            pong_age_ms: cx.io.streams.stream("last pong", &[&member.name]).below_u64(ping_interval) as i64,
        };
        table.push((place, entry));
    }
    table
}

fn to_slot_set(ranges: &[SlotRange]) -> SlotSet {
    let mut slots = SlotSet::empty();
    for range in ranges {
        if let Some(first) = Slot::new(range.first) {
            slots.insert_range(first, Slot::new(range.last).unwrap_or(Slot::LAST));
        }
    }
    slots
}
