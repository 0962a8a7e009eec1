//! Real clients: an external client whose connections stand for sockets. `rcsim-gateway` owns the sockets.

use std::net::SocketAddr;

use rcsim_observe::{MissingWrite, Place};
use rcsim_scenario::{NodeOverride, Span};
use rcsim_world::{ConnectOutcome, ConnectionStatus, ExternalClient, StackStore};

use crate::Simulation;

#[doc(hidden)]
impl Simulation {
    /// Declares that the connections of an external client stand for real sockets. Their long scripts wait in `stacks`.
    /// From now on a node's new address is another port, and nodes refuse to announce another machine than the client's.
    pub fn admit_real_clients(&mut self, client: ExternalClient, stacks: StackStore) {
        self.with_external_client(client, |client| client.admit_real_clients(stacks));
    }

    /// Makes the nodes of a cluster with real clients refuse commands beyond these numbers of bytes: `data` in all masters
    /// together, and a `growth` of the data and `replies` until the next call.
    #[doc(hidden)]
    pub fn limit_memory(&mut self, client: ExternalClient, data: i64, growth: i64, replies: i64) {
        self.with_external_client(client, |client| client.limit_memory(data, growth, replies));
    }

    /// After `limit_memory`: sets the bytes for the scripts of all nodes together, instead of twice `data`.
    #[doc(hidden)]
    pub fn limit_scripts(&mut self, client: ExternalClient, bytes: i64) {
        self.with_external_client(client, |client| client.limit_scripts(bytes));
    }

    /// Takes the notices about the requests of real clients since the last call.
    #[doc(hidden)]
    pub fn take_request_notices(&mut self, client: ExternalClient) -> Vec<rcsim_observe::RequestNotice> {
        self.with_external_client(client, |client| client.take_notices())
    }

    /// The last time, in ns, at which a real client fared worse than it would without faults.
    #[doc(hidden)]
    pub fn troubled_ns(&mut self, client: ExternalClient) -> Option<u64> {
        self.with_external_client(client, |client| client.troubled_ns())
    }

    /// The record of the latest requests of real clients.
    #[doc(hidden)]
    pub fn served_requests(&mut self, client: ExternalClient) -> rcsim_observe::RequestLog {
        self.with_external_client(client, |client| client.requests())
    }

    /// Closes the client's side of a connection. The node answers what it can answer at once, and then closes its side.
    pub fn end_input(&mut self, client: ExternalClient, connection: u32) {
        self.with_external_client(client, |client| client.shut_down_writing(connection));
    }

    /// The state of a connection at its node; the default if it leads to no process.
    pub fn connection_status(&self, client: ExternalClient, connection: u32) -> ConnectionStatus {
        self.run.world().connection_status(client, connection)
    }

    /// Notes how many bytes the socket of a real client has not taken. Returns whether that is over the client's output
    /// buffer limit: then the connection is to be closed.
    pub fn note_unsent_to_client(&mut self, client: ExternalClient, connection: u32, bytes: u64) -> bool {
        self.with_external_client(client, |client| client.set_unread_bytes(connection, bytes))
    }

    /// The bytes of snapshots and replication streams that have arrived for real clients since the last call, with the
    /// numbers of their connections. They come after the replies of [`Simulation::received`].
    pub fn take_replication_bytes(&mut self) -> Vec<(u32, Vec<u8>)> {
        self.run.world_mut().take_replication_bytes()
    }

    /// The writes of real clients that the owners of their slots do not have now, whether or not their replies arrived.
    /// With a time if there were so many writes that those before it are no longer followed.
    pub fn missing_real_writes(&mut self) -> (Vec<MissingWrite>, Option<Span>) {
        let (missing, forgotten_until_ns) = self.run.missing_real_writes();
        (missing, forgotten_until_ns.map(Span::from_nanos))
    }

    /// Makes keys expire by this Unix time in ms until the next call, however much virtual time passes. TIME, stream IDs
    /// and the timeouts of blocking reads follow it too. Server binaries ignore it.
    pub fn set_key_clock(&mut self, unix_ms: i64) {
        self.run.world_mut().set_key_clock(unix_ms);
    }

    /// The directives that CONFIG SET has changed although they have no effect in a simulation, each once and in order.
    pub fn settings_without_effect(&self) -> &[&'static str] {
        self.run.world().settings_without_effect()
    }
}

/// For `rcsim-gateway` only. The methods of the same names in `rcsim_world::World` have the details.
#[doc(hidden)]
impl Simulation {
    /// The address at which a node accepts clients.
    pub fn address_of(&self, place: Place) -> SocketAddr {
        self.run.world().address_of(place)
    }

    /// What would happen now if the client connected to a node.
    pub fn connect_outcome(&self, client: ExternalClient, place: Place) -> ConnectOutcome {
        self.run.world().connect_outcome(client, place)
    }

    /// Makes room for this many further nodes, unless there are clients or terminals already.
    pub fn make_room_for_nodes(&mut self, count: u32) {
        self.run.world_mut().make_room_for_nodes(count);
    }

    /// Starts a further empty node. Returns `false` if there is no room for it.
    pub fn add_extra_node(&mut self, spec: NodeOverride) -> bool {
        let name = spec.name.clone();
        let is_added = self.run.act(|world, schedule| world.add_extra_node(spec, schedule));
        self.names.extend(is_added.then_some(name));
        is_added
    }

    /// From now on the target `all` leaves this node out, and no entry restarts it.
    pub fn mark_as_removed(&mut self, place: Place) {
        self.run.world_mut().mark_as_removed(place);
    }

    /// Whether a node has left the cluster for good.
    pub fn is_removed(&self, place: Place) -> bool {
        self.run.world().is_removed(place)
    }

    /// The names of all nodes by their place, with the removed ones.
    pub fn node_names(&self) -> &[String] {
        &self.names
    }

    /// Offers a client port to the next node that restarts with a new address.
    pub fn offer_port(&mut self, port: u16) {
        self.run.world_mut().offer_port(port);
    }

    /// The number of offered ports that no node has taken.
    pub fn offered_port_count(&self) -> usize {
        self.run.world().offered_port_count()
    }
}
