//! Real servers as members of the cluster. The caller has the sockets; `rcsim serve --bus` is such a caller.

use std::net::{IpAddr, SocketAddr};

use rcsim_observe::summary::NodeSummary;
use rcsim_protocol::resp::CommandDecoder;
use rcsim_scenario::{Action, Span};
use rcsim_world::ExternalClient;
use rcsim_world::real_servers::{RealServer, RealServersHandle, SocketTask};

use crate::Simulation;

#[doc(hidden)]
impl Simulation {
    /// From now on nodes look for addresses outside of the simulation if no node of it is there. What they send comes out of
    /// [`Simulation::take_socket_tasks`].
    pub fn admit_real_servers(&mut self) {
        self.with_real_servers(|servers| servers.admit_real_servers());
    }

    /// The real servers that nodes have met so far, in that order.
    pub fn real_servers(&self) -> &[RealServer] {
        self.run.world().real_servers()
    }

    /// The state of each of [`Simulation::real_servers`], from its latest packet. The role is `master`, `replica` or
    /// `unreachable`; offsets are unknown.
    pub fn real_server_summaries(&self) -> Vec<NodeSummary> {
        self.run.world().real_server_summaries()
    }

    /// How often a real replica has replaced its master. [`Simulation::event_counts`] does not include that.
    pub fn real_promotions(&self) -> u64 {
        self.run.world().real_promotions()
    }

    /// Checks that the real servers named by a network fault have joined.
    ///
    /// # Errors
    /// The first one that has not, in one line.
    pub fn check_real_servers_of(&self, action: &Action) -> Result<(), String> {
        self.run.world().check_real_servers_of(action)
    }

    /// Removes and returns the warnings since the last call: actions that left a real server out, and commands of real
    /// masters that simulated replicas skip.
    pub fn take_real_server_warnings(&mut self) -> Vec<String> {
        self.with_real_servers(|servers| servers.take_warnings())
    }

    /// What is to be done with the sockets of real servers since the last call, in order.
    pub fn take_socket_tasks(&mut self) -> Vec<SocketTask> {
        self.with_real_servers(|servers| servers.take_socket_tasks())
    }

    /// A real server at the address `from` has opened a connection to the bus port of a node, and sent these `first` bytes.
    /// Returns the number of the connection, or `None` until the first packet is complete.
    ///
    /// # Errors
    /// What is wrong, in one line: there is no such node, or this is no packet of the cluster bus.
    pub fn accept_bus_connection(
        &mut self,
        node: &str,
        from: IpAddr,
        first: &[u8],
    ) -> Result<Option<u32>, String> {
        let place = self.place(node).map_err(|error| error.to_string())?;
        self.with_real_servers(|servers| servers.accept_bus_connection(place, from, first))
    }

    /// The connection of an external client turned out to be that of a real replica, which accepts clients at this address.
    /// `unread` has what it sent behind its last complete command. Returns the new number of the connection; `None` if it is
    /// closed.
    pub fn accept_replica(
        &mut self,
        client: ExternalClient,
        connection: u32,
        address: SocketAddr,
        unread: CommandDecoder,
    ) -> Option<u32> {
        self.run.act(|world, schedule| world.accept_replica(client, connection, address, unread, schedule))
    }

    /// A real server sent these bytes.
    ///
    /// # Errors
    /// Why they make no sense on this connection, which is closed therefore.
    pub fn receive_from_real_server(&mut self, connection: u32, bytes: &[u8]) -> Result<(), String> {
        self.with_real_servers(|servers| servers.receive_bytes(connection, bytes))
    }

    /// Moves the clocks of all nodes forward, without any virtual time passing.
    pub fn advance_clocks(&mut self, by: impl Into<Span>) {
        self.with_real_servers(|servers| servers.advance_node_clocks(by.into().as_nanos()));
    }

    /// Notes how many bytes wait for a real server because its socket takes no more. Nodes have limits for them.
    pub fn note_unread_by_real_server(&mut self, connection: u32, bytes: u64) {
        self.with_real_servers(|servers| servers.set_unread_bytes(connection, bytes));
    }

    /// A real server has closed a connection, or could not be reached.
    pub fn close_real_connection(&mut self, connection: u32) {
        self.with_real_servers(|servers| servers.close_connection(connection));
    }

    fn with_real_servers<T>(&mut self, call: impl FnOnce(&mut RealServersHandle<'_>) -> T) -> T {
        self.run.act(|world, schedule| call(&mut world.real_server_connections(schedule)))
    }
}
