//! New connections: which node gets them, the seed address, and the ports to which nodes move.

use std::net::{IpAddr, SocketAddr};

use rcsim::internal::{ConnectOutcome, Internals};
use rcsim_observe::{Place, Process, WorldView};

use crate::control::{Answer, Started};
use crate::ports::Destination;
use crate::{Gateway, GatewayError};

/// Where the seed port leads.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Seed {
    Node(Place),
    /// To the usable nodes in turn, continuing at this place.
    Any(u32),
}

impl Gateway {
    /// The address that all ports listen on.
    pub fn ip(&self) -> IpAddr {
        self.ports.ip()
    }

    /// The nodes that have not been removed, with their present ports: those of the scenario, then the added ones.
    pub fn ports(&self) -> impl Iterator<Item = (&str, u16)> {
        self.members().map(|place| (self.name_of(place), self.real_address(place).port()))
    }

    /// The same with the addresses at which a program on this machine reaches them.
    pub fn node_addresses(&self) -> Vec<(String, SocketAddr)> {
        self.members().map(|place| (self.name_of(place).to_owned(), self.real_address(place))).collect()
    }

    /// The port that accepts `RCSIM` orders even when all nodes are down.
    pub fn order_port(&self) -> u16 {
        self.order_address().port()
    }

    pub(crate) fn order_address(&self) -> SocketAddr {
        self.ports.real_address(self.ports.find(Destination::Orders).expect("the port for orders stays open"))
    }

    pub(crate) fn real_address(&self, place: Place) -> SocketAddr {
        self.ports.real_address(self.simulation.world().address_of(place).port())
    }

    pub(crate) fn name_of(&self, place: Place) -> &str {
        &self.simulation.node_names()[place.index()]
    }

    /// All nodes, with the removed ones.
    pub(crate) fn places(&self) -> impl Iterator<Item = Place> + use<> {
        (0..self.simulation.node_names().len() as u32).map(Place)
    }

    /// The nodes that have not been removed.
    pub(crate) fn members(&self) -> impl Iterator<Item = Place> {
        self.places().filter(|place| !self.simulation.world().is_removed(*place))
    }

    /// Whether a node runs, and is not one that has yet to join a cluster.
    pub(crate) fn runs_in_cluster(&self, place: Place) -> bool {
        let world = self.simulation.look();
        world.process(place) == Process::Running
            && !self.simulation.world().is_removed(place)
            && world.node(place).is_some_and(|node| node.table().len() > 1 || node.assigned_slots() > 0)
    }

    pub(crate) fn connect_outcome(&self, place: Place) -> ConnectOutcome {
        self.simulation.world().connect_outcome(self.external_client, place)
    }

    /// The order `seed`: opens the seed port unless it is open, and points it to a node or without one to any.
    pub(crate) fn point_seed(&mut self, target: Option<&str>) -> Result<Started, String> {
        let seed = match target {
            None => Seed::Any(0),
            Some(target) => Seed::Node(self.single_place(target)?),
        };
        let port = match self.ports.find(Destination::Seed) {
            Some(port) => port,
            None => self.ports.open_further(Destination::Seed, self.poll.registry())?,
        };
        self.seed = Some(seed);
        Ok(Started::default().answering(Answer::Created(self.ports.announcement().endpoint(port))))
    }

    /// The node that the next connection to the seed port leads to.
    fn seed_node(&self) -> Option<Place> {
        let next = match self.seed? {
            Seed::Node(place) => return Some(place),
            Seed::Any(next) => next as usize,
        };
        let mut in_turn = self.places().skip(next).chain(self.places().take(next));
        in_turn.find(|it| self.connect_outcome(*it) == ConnectOutcome::Accepted && self.runs_in_cluster(*it))
    }

    /// Accepts all waiting connections.
    pub(crate) fn accept_clients(&mut self) -> Result<(), GatewayError> {
        for (socket, destination) in self.ports.accept_all(&mut self.descriptors, self.poll.registry()) {
            let node = match destination {
                Destination::Node(node) => node,
                Destination::Seed => self.seed_node(),
                Destination::Orders => {
                    self.clients.add(socket, None, self.poll.registry()).map_err(GatewayError::Poll)?;
                    continue;
                }
            };
            let Some(place) = node else { continue };
            if let (Destination::Seed, Some(Seed::Any(next))) = (destination, &mut self.seed) {
                *next = place.0 + 1;
            }
            let name = self.name_of(place).to_owned();
            let connection = self.simulation.open(self.external_client, &name).expect("the node exists");
            self.client_log.add_connection(connection, place, &name);
            self.clients.add(socket, Some(connection), self.poll.registry()).map_err(GatewayError::Poll)?;
            self.apply_connection_faults(connection, place);
        }
        Ok(())
    }

    /// Makes each port accept, refuse or ignore connections, as the machine of its node would now.
    pub(crate) fn update_ports(&mut self) {
        let state = |place| (self.simulation.world().address_of(place).port(), self.connect_outcome(place));
        let nodes: Vec<(u16, ConnectOutcome)> = self.places().map(state).collect();
        let seed = self.seed_node().map_or(ConnectOutcome::Refused, |place| nodes[place.index()].1);
        self.ports.follow(&nodes, seed, self.poll.registry());
        if let Some(servers) = &mut self.real_servers {
            servers.follow(&self.simulation.look(), self.poll.registry());
        }
    }

    /// Makes sure that every node could move to a new port now, if any entry so far asks for that.
    pub(crate) fn offer_ports(&mut self) -> Result<(), String> {
        while self.moves_nodes && self.members().count() > self.simulation.world_mut().offered_ports().len() {
            let opened = self.ports.open_further(Destination::Node(None), self.poll.registry());
            self.moves_nodes = opened.is_ok();
            self.simulation.world_mut().offered_ports().push_back(opened?);
        }
        Ok(())
    }

    /// The same while time passes, when there is no order to refuse.
    pub(crate) fn keep_offering_ports(&mut self) {
        if let Err(why) = self.offer_ports() {
            self.troubles.push(format!("{why}; nodes that are to get a new address may keep their old one"));
        }
    }
}
