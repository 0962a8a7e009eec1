//! Builds the hosts of the nodes and the cluster at time 0.
//!
//! | Module | Contents |
//! |---|---|
//! | `formation` | starts the nodes of a cluster that is already formed and stable |
//! | `recorded_state` | starts the nodes whose nodes.conf the scenario provides |
//! | `mesh` | connects the nodes that are already running at time 0 |
//! | `warm_up` | replaces these three if a binary is among the nodes: they boot before time 0 |
//! | `bulk` | spreads data of real size over the slots |
//!
//! All other nodes boot at time 0 with an empty disk.

mod bulk;
mod formation;
mod mesh;
mod recorded_state;
mod warm_up;

use rcsim_devices::{Disk, DiskSettings, WallClock};
use rcsim_engine::{DurationSampler, Nanos, Span};
use rcsim_observe::Place;
use rcsim_protocol::settings::Release;
use rcsim_protocol::{Behaviour, NodeAddress, NodeHost, NodeId, ReplicationId, Settings, Version};
use rcsim_scenario::{MemberRole, NodeOverride};

use crate::host::{Hosts, Machine};
use crate::io::{Io, Ports, host_of};
use crate::quantities::duration_sampler;
use crate::servers::closest_version;
use crate::timeline::ClusterContext;
pub(crate) use warm_up::{Readiness, WarmUp};

/// The client port of every node, unless its settings differ.
const DEFAULT_PORT: u16 = 6379;

/// Creates the hosts of all nodes. With `unix_ms`, clocks show that time at virtual time 0.
pub(crate) fn add_node_hosts(unix_ms: Option<i64>, cx: &mut ClusterContext<'_>) {
    let members = cx.io.scenario.cluster.members();
    let part_of_second = cx.io.streams.stream("part of the second", &[]).below(1_000);
    let start_ms = unix_ms.unwrap_or(WallClock::START_MS + i64::from(part_of_second));
    cx.io.start_ms = start_ms;
    for member in &members {
        add_node_host(&member.name, start_ms, cx.hosts, cx.io);
    }
    cx.io.register_host_names();
}

/// Starts the model on the nodes that are already running at time 0: those of a formed cluster, and recorded nodes.
pub(crate) fn start_long_running_models(cx: &mut ClusterContext<'_>) {
    if cx.io.scenario.cluster.formed {
        formation::start_formed_cluster(&cx.io.scenario.cluster.members(), cx);
    }
    recorded_state::start_recorded_nodes(cx);
}

/// Boots the nodes that have an empty disk at time 0.
pub(crate) fn start_empty_nodes(cx: &mut ClusterContext<'_>) {
    let members = cx.io.scenario.cluster.members();
    for (place, member) in cx.io.directory.places().zip(&members) {
        let is_recorded =
            cx.io.scenario.cluster.node(&member.name).is_some_and(|it| !it.nodes_conf.is_empty());
        if member.role == MemberRole::Bare && !is_recorded {
            cx.host(place).start_process_after(Span::ZERO);
        }
    }
}

/// Starts a further empty node on a spare host. `spec` has the name of the scenario's next extra node.
pub(crate) fn add_extra_node(spec: NodeOverride, cx: &mut ClusterContext<'_>) {
    let name = spec.name.clone();
    let place = Place(cx.io.directory.node_count());
    cx.io.scenario.cluster.extra += 1;
    cx.io.scenario.cluster.nodes.push(spec);
    cx.io.binaries.add_node(&name, &cx.io.scenario);
    add_node_host(&name, cx.io.start_ms, cx.hosts, cx.io);
    cx.io.register_host_names();
    cx.host(place).start_process_after(Span::ZERO);
}

fn add_node_host(name: &str, start_ms: i64, hosts: &mut Hosts, io: &mut Io) {
    let spec = io.scenario.cluster.node(name).cloned().unwrap_or_default();
    let place = Place(io.directory.node_count());
    let host = io.add_node_host(name, spec.address);
    spec.published.iter().for_each(|port| io.addresses.publish_port(host, port));
    let cluster = &io.scenario.cluster;
    if let Some(role) = cluster.standalone_role(name) {
        io.directory.mark_as_standalone(place, role);
    }
    let binary = io.binaries.binary_of(place);
    let version = binary.map_or(cluster.version_of(name), |binary| closest_version(&**binary));
    let lines = cluster.settings.iter().chain(&spec.settings);
    let settings =
        initial_settings(version, lines.filter(|(name, _)| !io.binaries.lacks_setting(place, name)));
    io.addresses.set_ports(place, Ports::from_settings(&settings));
    let behaviour = Behaviour { version, without: cluster.without.union(spec.without) };
    let fsync = duration_sampler(&io.scenario.disk.fsync);
    let write = DurationSampler::Constant(Span::ZERO);
    let clock = initial_clock(&spec, start_ms);
    let disk = Disk::new(&io.streams, name, DiskSettings { fsync, write });
    hosts.add(Machine::new(name, &io.streams, settings, behaviour, clock, disk, spec.ephemeral));
}

/// The settings of a node: the defaults of its version, overridden by each of these names and values in turn.
fn initial_settings<'a>(version: Version, lines: impl Iterator<Item = &'a (String, String)>) -> Settings {
    let mut settings = Settings { cluster_enabled: true, port: DEFAULT_PORT, ..Settings::of(version) };
    let is_obsolete =
        |name: &str| Settings::directive(name).is_some_and(|it| it.is_obsolete_in(Release::of(version)));
    for (name, value) in
        lines.filter(|(name, _)| !is_obsolete(name) && !name.starts_with(rcsim_scenario::BINARY_SETTING))
    {
        settings
            .set(name, value)
            .unwrap_or_else(|error| panic!("the scenario was checked, but {name}: {error}"));
    }
    settings
}

/// The wall clock of a host. All hosts start in the same millisecond of a second, because Redis measures some
/// timeouts in whole seconds (CK-3).
fn initial_clock(spec: &NodeOverride, start_ms: i64) -> WallClock {
    let offset_ms = (spec.clock.offset.as_nanos() / 1_000_000) as i64;
    let mut clock = WallClock::new(start_ms - WallClock::START_MS + offset_ms);
    clock.set_drift(Nanos::ZERO, spec.clock.drift.0);
    clock
}

/// The address that a node announces: from its `cluster-announce-*` settings, or else its real address (CF-13).
fn announced_address(place: Place, cx: &ClusterContext<'_>) -> NodeAddress {
    let settings = cx.hosts[place].machine().settings();
    let ports = cx.io.addresses.ports(place);
    let or = |announced: u16, real: u16| if announced == 0 { real } else { announced };
    let real_ip = cx.io.addresses.ip(host_of(place));
    NodeAddress {
        ip: NodeHost::from_bytes(settings.cluster_announce_ip.as_bytes()).or(Some(real_ip.into())),
        port: or(settings.cluster_announce_port, ports.client),
        cport: or(settings.cluster_announce_bus_port, ports.bus),
        pport: 0,
    }
}

/// The replication ID that a master and all its replicas share at time 0.
fn initial_replication_id(master: NodeId, io: &Io) -> ReplicationId {
    ReplicationId::from_random(random_id_bits("replication id", &master.short(), io))
}

/// 192 random bits for an ID. The same `purpose` and `name` always give the same bits in one run.
fn random_id_bits(purpose: &str, name: &str, io: &Io) -> [u64; 3] {
    let mut stream = io.streams.stream(purpose, &[name]);
    [stream.next_u64(), stream.next_u64(), stream.next_u64()]
}
