//! Follows the settings and clocks of the nodes, on which time limits and liveness depend.
//!
//! CONFIG SET has no event. So the settings of a node are read with each of its records, and those of all nodes before
//! each deadline. A change counts as a disturbance at the time when it is noticed, which is never too early.

use litemap::LiteMap;
use rcsim_observe::{Event, NodeView, Place, Record, WorldView};

use super::Facts;

/// The settings of one node that checkers read, and the speed of its clock.
#[derive(Clone, Copy, PartialEq, Eq)]
struct NodeSetup {
    timeouts: [i64; 4],
    hz: i64,
    validity_factor: i64,
    migration_barrier: i64,
    switches: [bool; 2],
    no_failover: rcsim_protocol::settings::NoFailover,
    drift_ppm: i32,
    is_misaddressed: bool,
}

/// The last known setup of each running node, and the range of all clock errors so far.
#[derive(Clone, Default)]
pub(crate) struct Setups {
    nodes: LiteMap<Place, NodeSetup>,
    /// The bus port with which each process has started. CONFIG SET does not move the bus (DV-107).
    bus_ports: LiteMap<Place, u16>,
    /// The smallest and the greatest clock error, in ns.
    clock_errors_ns: Option<(i64, i64)>,
}

impl Setups {
    /// The greatest difference between two clock errors so far, in ns.
    pub(crate) fn clock_spread_ns(&self) -> u64 {
        self.clock_errors_ns.map_or(0, |(behind, ahead)| ahead.abs_diff(behind))
    }

    /// The port at which a running node accepts bus links.
    fn bus_port(&mut self, place: Place, node: &dyn NodeView) -> u16 {
        *self.bus_ports.entry(place).or_insert_with(|| node.settings().bus_port())
    }
}

impl Facts {
    /// Reads the nodes that a record may concern.
    pub(super) fn observe_setups(&mut self, record: &Record, world: &dyn WorldView) {
        if let (Event::Started { .. }, Some(place)) = (&record.event, record.place) {
            self.setups.bus_ports.remove(&place);
        }
        match (&record.event, record.place) {
            (Event::FaultStarted { .. } | Event::FaultEnded { .. } | Event::ClockJumped { .. }, _) => {
                self.read_setups(world);
            }
            (_, Some(place)) if place.0 < world.place_count() => self.read_setup(place, world),
            _ => (),
        }
    }

    /// Reads all nodes, with their clock errors and stalls.
    pub(super) fn read_setups(&mut self, world: &dyn WorldView) {
        for place in (0..world.place_count()).map(Place) {
            self.read_setup(place, world);
            self.disturbances.note_disturbance(world.stalled_until_ns(place));
            let error_ns = world.clock_error_ns(place);
            let (behind, ahead) = self.setups.clock_errors_ns.unwrap_or((error_ns, error_ns));
            self.setups.clock_errors_ns = Some((behind.min(error_ns), ahead.max(error_ns)));
        }
    }

    fn read_setup(&mut self, place: Place, world: &dyn WorldView) {
        let node = world.node(place);
        let setup = node.map(|node| NodeSetup::of(place, node, self.setups.bus_port(place, node), world));
        if self.setups.nodes.get(&place) == setup.as_ref() {
            return;
        }
        let before = match node.zip(setup) {
            Some((node, setup)) => {
                self.timing.admit(node.settings(), node.version(), setup.drift_ppm);
                self.setups.nodes.insert(place, setup)
            }
            None => self.setups.nodes.remove(&place),
        };
        if before.is_some() && setup.is_some() {
            self.disturbances.note_disturbance(world.now_ns());
        }
        let misaddressed = self.setups.nodes.iter().find(|(_, node)| node.is_misaddressed);
        self.disturbances.set_misaddressed(misaddressed.map(|(place, _)| *place), world.now_ns());
    }
}

impl NodeSetup {
    fn of(place: Place, node: &dyn NodeView, bus_port: u16, world: &dyn WorldView) -> NodeSetup {
        let settings = node.settings();
        // Without an announced IP, peers use that of the connection, even if the node does not know its own (HS-10).
        let announces_other_port = ![0, bus_port].contains(&settings.cluster_announce_bus_port);
        let announces = !settings.cluster_announce_ip.is_empty() || announces_other_port;
        let announces_wrong_address =
            announces && node.peer(node.me()).is_some_and(|myself| !world.has_address(place, myself.address));
        // The node's own address is no guide here, because only some versions update it after CONFIG SET port.
        let announces_closed_port =
            settings.cluster_announce_bus_port == 0 && settings.bus_port() != bus_port;
        NodeSetup {
            timeouts: [
                settings.cluster_node_timeout,
                settings.cluster_ping_interval,
                settings.cluster_manual_failover_timeout,
                settings.cluster_blacklist_ttl,
            ],
            hz: settings.hz.into(),
            validity_factor: settings.cluster_replica_validity_factor.into(),
            migration_barrier: settings.cluster_migration_barrier.into(),
            no_failover: settings.cluster_replica_no_failover,
            switches: [settings.cluster_allow_replica_migration, settings.cluster_require_full_coverage],
            drift_ppm: world.clock_drift_ppm(place),
            is_misaddressed: announces_wrong_address || announces_closed_port,
        }
    }
}
