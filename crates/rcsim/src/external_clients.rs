//! External clients: test code that sends commands over simulated connections, like any client.

use std::net::IpAddr;

use rcsim_client::program::{ProgramEffect, ProgramInput};
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::Span;
use rcsim_world::ExternalClient;

use crate::internal::Internals;
use crate::{Error, Simulation};

/// An event on a connection of an external client, with the connection's number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Received {
    /// The connection is established.
    Opened(u32),
    /// The connection was refused, or timed out.
    Refused(u32),
    /// The next reply, or a Pub/Sub message.
    Reply(u32, Reply),
    /// The node closed the connection, or its process died.
    Closed(u32),
}

impl Received {
    /// The number of the connection.
    pub fn connection(&self) -> u32 {
        let (Received::Opened(number)
        | Received::Refused(number)
        | Received::Reply(number, _)
        | Received::Closed(number)) = self;
        *number
    }
}

impl Simulation {
    /// Adds an external client. It has its own host with this name, so `partition` and `cut` can refer to it.
    ///
    /// ```
    /// use rcsim::prelude::*;
    ///
    /// let mut cluster = Simulation::builder().build()?;
    /// let shop = cluster.add_external_client("shop");
    /// let connection = cluster.open(shop, "n1")?;
    /// cluster.run_for(Span::from_millis(50));
    /// cluster.send(shop, connection, Command::new(["PING"]));
    /// cluster.run_for(Span::from_millis(50));
    /// let pong = Received::Reply(connection, Reply::simple("PONG"));
    /// assert_eq!(cluster.received(shop), [Received::Opened(connection), pong]);
    /// # Ok::<(), rcsim::Error>(())
    /// ```
    pub fn add_external_client(&mut self, name: &str) -> ExternalClient {
        self.add_own_client(name, None)
    }

    /// The same for a new name, at the address that nodes see as that of the client.
    pub fn add_external_client_at(&mut self, name: &str, ip: IpAddr) -> ExternalClient {
        self.add_own_client(name, Some(ip))
    }

    /// Gives the connections of an external client this one-way latency instead of that of the scenario.
    pub fn set_client_latency(&mut self, client: ExternalClient, latency: impl Into<Span>) {
        self.with_client(client, |client| client.set_latency(latency.into()));
    }

    /// Starts to open a connection to a node and returns its number. It is established after some virtual time.
    ///
    /// # Errors
    /// [`Error::UnknownNode`]
    pub fn open(&mut self, client: ExternalClient, node: &str) -> Result<u32, Error> {
        let place = self.place(node)?;
        let conn = self.connections;
        self.connections += 1;
        let address = self.run.world().address_of(place);
        let effect = ProgramEffect::Connect { conn, host: address.ip().to_string(), port: address.port() };
        self.perform_for(client, effect);
        Ok(conn)
    }

    /// Sends a command. There is no need to wait for earlier replies (pipelining).
    pub fn send(&mut self, client: ExternalClient, connection: u32, command: Command) {
        self.perform_for(client, ProgramEffect::Send { conn: connection, command });
    }

    /// Sends commands in one write: they arrive together, and the node handles them in one turn of its event loop.
    pub fn send_pipeline(&mut self, client: ExternalClient, connection: u32, commands: Vec<Command>) {
        self.with_client(client, |client| client.send_pipeline(connection, commands));
    }

    /// Closes a connection.
    pub fn close_connection(&mut self, client: ExternalClient, connection: u32) {
        self.perform_for(client, ProgramEffect::Close { conn: connection });
    }

    /// Everything that arrived for the client since the last call, in order.
    pub fn received(&mut self, client: ExternalClient) -> Vec<Received> {
        let inputs = self.with_client(client, |client| client.take_received());
        let received = inputs.into_iter().filter_map(|input| match input {
            ProgramInput::Connected(conn, _) => Some(Received::Opened(conn)),
            ProgramInput::NotConnected(conn, _) => Some(Received::Refused(conn)),
            ProgramInput::Reply(conn, reply) => Some(Received::Reply(conn, reply)),
            ProgramInput::Closed(conn) => Some(Received::Closed(conn)),
            ProgramInput::Start
            | ProgramInput::Wake
            | ProgramInput::Version(_)
            | ProgramInput::HostAnswered(..) => None,
        });
        received.collect()
    }

    fn add_own_client(&mut self, name: &str, ip: Option<IpAddr>) -> ExternalClient {
        let client = self.run.world_mut().add_external_client(name, ip);
        self.with_client(client, |client| client.judge_writes());
        client
    }

    fn perform_for(&mut self, client: ExternalClient, effect: ProgramEffect) {
        self.with_client(client, |client| client.perform_request(effect));
    }
}
