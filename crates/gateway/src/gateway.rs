//! The main loop: passes what real sockets receive to the simulation, advances virtual time and sends the replies.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use mio::{Events, Poll, Token};
use rcsim::{ExternalClient, Received, Simulation};
use rcsim_observe::{Place, Process, Record, WorldView};
use rcsim_protocol::served::Served;
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{Scenario, Span};

use crate::GatewayError;
use crate::addresses;
use crate::client_connection::{ClientConnection, ClientRequest, ReplicaClient};
use crate::client_log::ClientLog;
use crate::clients::GatewayClients;
use crate::command_faults::{CommandFaults, Triggered};
use crate::memory::MemoryLimits;
use crate::node_listener::{DEFAULT_IP, NodeListener, with_listener_addresses};
use crate::order_port;
use crate::origin::{is_ready, run_until_ready, start, with_client_terminal};
use crate::pace::Pace;
use crate::real_servers::{RealServerSockets, address_of_replica};
use crate::story::Story;
use crate::timed_orders::TimedOrders;

/// The name by which partitions and cuts refer to all real clients together.
pub(crate) const CLIENTS_NAME: &str = "guests";
/// Simulated events between two looks at the real clock.
const STEPS_PER_CLOCK: u32 = 32;

/// A simulated cluster whose nodes accept real clients, by default on 127.0.0.1.
pub struct Gateway {
    /// Needed to resolve the names in `RCSIM` orders.
    pub(crate) scenario: Scenario,
    /// What the cluster is made of, at the start and after a reset.
    origin: (Scenario, u64),
    pub(crate) simulation: Simulation,
    pub(crate) story: Story,
    pub(crate) client_log: ClientLog,
    pub(crate) command_faults: CommandFaults,
    /// The run that ended with the last reset.
    ended: Option<Simulation>,
    external_client: ExternalClient,
    pub(crate) pace: Pace,
    poll: Poll,
    events: Events,
    /// One for each node, and the last one for `RCSIM` orders.
    pub(crate) listeners: Vec<NodeListener>,
    clients: GatewayClients,
    pub(crate) timed_orders: TimedOrders,
    /// The sockets of real servers, if these may take part.
    pub(crate) real_servers: Option<RealServerSockets>,
    memory: Option<MemoryLimits>,
    /// Lent to the clients for reading.
    buffer: Vec<u8>,
}

impl std::fmt::Debug for Gateway {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut gateway = f.debug_struct("Gateway");
        gateway.field("listeners", &self.listeners).field("clients", &self.clients).finish_non_exhaustive()
    }
}

impl Gateway {
    /// Starts the cluster of a scenario with its timeline, and opens a port for each node: consecutive ports from
    /// `first` on, or any free ports if `first` is 0.
    ///
    /// # Errors
    /// A port cannot be opened, or the scenario sets addresses of nodes, or it uses the name reserved for real
    /// clients.
    pub fn open(scenario: &Scenario, seed: u64, first: u16, pace: Pace) -> Result<Gateway, GatewayError> {
        Gateway::open_at(scenario, seed, SocketAddr::new(DEFAULT_IP, first), pace)
    }

    /// As [`Gateway::open`], at another address of this machine. Orders need no password there either.
    ///
    /// # Errors
    /// As [`Gateway::open`]; or the address is not that of a single host, as 0.0.0.0.
    pub fn open_at(
        scenario: &Scenario,
        seed: u64,
        first: SocketAddr,
        pace: Pace,
    ) -> Result<Gateway, GatewayError> {
        // This nemesis draws the cluster too, whose nodes need the addresses of the listeners.
        let drawn = scenario.draws_everything().then(|| rcsim_runner::plan(scenario, seed));
        let scenario = drawn.as_ref().unwrap_or(scenario);
        addresses::check_scenario(scenario, &Served::at(first.ip()))?;
        let mut listeners = NodeListener::all(scenario, first.ip(), first.port())?;
        let scenario = with_listener_addresses(&listeners[..listeners.len() - 1], scenario)?;
        let poll = Poll::new().map_err(GatewayError::Poll)?;
        for (token, listener) in listeners.iter_mut().enumerate() {
            listener.register(Token(token), poll.registry()).map_err(GatewayError::Poll)?;
        }
        let origin = (scenario.clone(), seed);
        let (simulation, external_client) = start(&origin, first.ip(), &pace);
        Ok(Gateway {
            memory: MemoryLimits::of_machine(scenario.cluster.replicas),
            scenario: with_client_terminal(scenario)?,
            origin,
            simulation,
            story: Story::default(),
            client_log: ClientLog::default(),
            command_faults: CommandFaults::default(),
            ended: None,
            external_client,
            pace,
            poll,
            events: Events::with_capacity(1024),
            clients: GatewayClients::new(listeners.len()),
            listeners,
            timed_orders: TimedOrders::default(),
            real_servers: None,
            buffer: Vec::new(),
        })
    }

    /// Opens the cluster bus of each node, 10000 above its port, so that real servers can become members of the cluster.
    ///
    /// # Errors
    /// A port cannot be opened, or time does not pass as it does for real servers.
    pub fn with_bus(mut self) -> Result<Gateway, GatewayError> {
        if !self.pace.is_real_time() {
            return Err(GatewayError::NotRealTime);
        }
        let buses = NodeListener::buses(&self.listeners[..self.listeners.len() - 1])?;
        self.real_servers = Some(RealServerSockets::new(buses, self.poll.registry())?);
        self.simulation.admit_real_servers();
        self.pace.skip_stalls();
        Ok(self)
    }

    /// The warnings for the user since the last call: about real servers, a simulation that cannot keep up, and settings
    /// without effect.
    pub fn take_troubles(&mut self) -> Vec<String> {
        let mut troubles = self.story.take_notes(&self.simulation);
        troubles.extend(self.pace.take_lag_warning());
        if let Some(servers) = &mut self.real_servers {
            servers.note_lag(self.pace.skipped());
            servers.collect_warnings(&mut self.simulation);
            troubles.append(&mut servers.take_troubles());
        }
        troubles
    }

    /// The simulated cluster, to inspect events and the state of nodes.
    pub fn simulation(&self) -> &Simulation {
        &self.simulation
    }

    /// The simulated cluster, to change it. A restarted node keeps its address, even if the action asks for a new one.
    pub fn simulation_mut(&mut self) -> &mut Simulation {
        &mut self.simulation
    }

    /// Removes and returns the events since the last call. Clients can still ask for the interesting ones.
    pub fn take_records(&mut self) -> Vec<Record> {
        self.story.take_records(&mut self.simulation)
    }

    /// Ends the gateway and returns the cluster, for example to get the verdict.
    pub fn into_simulation(self) -> Simulation {
        self.simulation
    }

    /// The cluster that the last reset has replaced, once.
    pub fn take_ended(&mut self) -> Option<Simulation> {
        self.ended.take()
    }

    /// The address of all ports.
    pub fn ip(&self) -> IpAddr {
        self.listeners[0].ip
    }

    /// The nodes with their ports, in the order of the scenario.
    pub fn ports(&self) -> impl Iterator<Item = (&str, u16)> {
        self.listeners[..self.listeners.len() - 1]
            .iter()
            .map(|listener| (listener.node.as_str(), listener.port))
    }

    /// The port that accepts `RCSIM` orders even when all nodes are down.
    pub fn order_port(&self) -> u16 {
        self.listeners[self.listeners.len() - 1].port
    }

    /// Whether clients can use the cluster: it is up, or it consists of bare nodes of which a client is to make one.
    pub fn is_ready(&self) -> bool {
        is_ready(&self.origin.0, &self.simulation)
    }

    /// Runs one iteration: waits up to 100 ms until a socket is ready or a simulated event is due, then handles some
    /// of them.
    ///
    /// # Errors
    /// The operating system cannot poll the sockets.
    pub fn turn(&mut self) -> Result<(), GatewayError> {
        self.poll_sockets()?;
        if let Some(unix_ms) = self.pace.key_clock_ms() {
            self.simulation.set_key_clock(unix_ms);
        }
        self.clients.activate_watched();
        if let Some(memory) = &mut self.memory {
            // A client that does not read must not take all the room from the others.
            let replies = (memory.data - self.clients.unsent_bytes().cast_signed()).max(memory.data / 16);
            self.simulation.limit_memory(self.external_client, memory.data, memory.growth(), replies);
        }
        self.catch_up();
        self.accept_clients()?;
        if let Some(servers) = &mut self.real_servers {
            servers.receive(&mut self.simulation, &mut self.buffer, self.poll.registry())?;
        }
        for token in self.clients.active() {
            self.read_client(token);
            self.handle_requests(token)?;
        }
        self.advance_simulation();
        self.correct_clocks();
        for token in self.clients.active() {
            self.handle_requests(token)?;
        }
        if let Some(servers) = &mut self.real_servers {
            servers.send(&mut self.simulation, self.poll.registry())?;
        }
        self.update_listeners()?;
        let (simulation, client) = (&mut self.simulation, self.external_client);
        // A client that never reads is closed, as at an output buffer limit, before it fills the machine.
        let most = self.memory.as_ref().map_or(u64::MAX, |memory| memory.data.unsigned_abs());
        let overflows = |it, bytes| simulation.note_unsent_to_client(client, it, bytes) || bytes / 2 > most;
        for connection in self.clients.flush(overflows) {
            self.simulation.close_connection(self.external_client, connection);
            self.command_faults.forget_connection(connection);
        }
        Ok(())
    }

    /// Why there can be no new cluster as at the start, if so.
    pub fn obstacle_to_reset(&self) -> Option<&'static str> {
        let is_in_the_way = self.real_servers.is_some() && !self.simulation.real_servers().is_empty();
        is_in_the_way.then_some(
            "real servers have joined this cluster, and cannot be reset; stop them and start again",
        )
    }

    /// Replaces the cluster by one as at the start: all data, faults and virtual time are gone. Connections to nodes are
    /// closed, as by a restart. Clients can use the new one at once.
    pub fn reset(&mut self) {
        for (token, reply) in self.timed_orders.cancel() {
            self.answer(token, reply);
        }
        self.clients.disconnect_from_nodes();
        self.pace.restart();
        let (mut simulation, external_client) = start(&self.origin, self.ip(), &self.pace);
        if self.real_servers.is_some() {
            simulation.admit_real_servers();
        }
        run_until_ready(&self.origin.0, &mut simulation);
        self.pace.jump_to(simulation.now().as_nanos());
        (self.story, self.client_log, self.command_faults) = Default::default();
        self.external_client = external_client;
        self.ended = Some(std::mem::replace(&mut self.simulation, simulation));
    }

    // ---- sockets ------------------------------------------------------------------------------------------------

    /// Waits for sockets, or only polls them if there is other work.
    fn poll_sockets(&mut self) -> Result<(), GatewayError> {
        let (now_ns, is_client_waiting) = (self.simulation.now().as_nanos(), self.clients.any_is_waiting());
        let is_busy = (!self.timed_orders.is_empty() && self.real_servers.is_none())
            || self.clients.any_is_active()
            || self.pace.is_fast_forward(now_ns, is_client_waiting);
        let next_ns = self.simulation.next_at().map_or(u64::MAX, Span::as_nanos);
        let wait = if is_busy { Duration::ZERO } else { self.pace.wait(next_ns, is_client_waiting) };
        match self.poll.poll(&mut self.events, Some(wait)) {
            Err(error) if error.kind() != std::io::ErrorKind::Interrupted => {
                return Err(GatewayError::Poll(error));
            }
            _ => {}
        }
        for event in &self.events {
            if self.real_servers.as_mut().is_some_and(|servers| servers.wake(event.token())) {
                continue;
            }
            let Token(token) = event.token();
            match self.listeners.get_mut(token) {
                Some(listener) => listener.readable = true,
                None if event.is_readable() => {
                    self.clients.change(token, |client| client.wake(event.is_read_closed()));
                }
                None => self.clients.activate(token),
            }
        }
        Ok(())
    }

    /// Accepts all waiting connections.
    fn accept_clients(&mut self) -> Result<(), GatewayError> {
        for listener in &mut self.listeners {
            while let Some(socket) = listener.accept_client() {
                // The last listener has no node behind it, so its clients get no simulated connection.
                let connection = self.simulation.open(self.external_client, &listener.node).ok();
                connection.into_iter().for_each(|it| self.client_log.add_connection(it, &listener.node));
                self.clients.add(socket, connection, self.poll.registry()).map_err(GatewayError::Poll)?;
            }
        }
        Ok(())
    }

    /// Reads from a client, within the limits of its node.
    fn read_client(&mut self, token: usize) {
        self.clients.change(token, |client| {
            if let Some(connection) = client.connection {
                client.set_status(self.simulation.connection_status(self.external_client, connection));
            }
            client.read(&mut self.buffer);
        });
    }

    /// Executes the requests that are next in a client's queue.
    fn handle_requests(&mut self, token: usize) -> Result<(), GatewayError> {
        let next = |client: &mut ClientConnection| Some((client.next_request()?, client.connection));
        while let Some((request, connection)) = self.clients.change(token, next).flatten() {
            match request {
                ClientRequest::Send(commands) => self.pass_commands(token, connection, commands)?,
                ClientRequest::EndInput => {
                    if let Some(connection) = connection {
                        self.client_log.note_left(connection);
                        self.simulation.end_input(self.external_client, connection);
                    }
                }
                ClientRequest::Obey(order) => {
                    if let Some(reply) = self.obey(token, order) {
                        self.answer(token, reply);
                    }
                }
            }
        }
        Ok(())
    }

    /// Passes commands to the node of a client; without a simulated connection, the order port answers them.
    fn pass_commands(
        &mut self,
        token: usize,
        connection: Option<u32>,
        commands: Vec<Command>,
    ) -> Result<(), GatewayError> {
        let Some(connection) = connection else {
            for command in commands {
                self.answer(token, order_port::reply(&command, token));
                if command.is(0, "QUIT") {
                    self.clients.change(token, ClientConnection::close_when_sent);
                }
            }
            return Ok(());
        };
        if self.command_faults.is_watching() {
            let expected = self.clients.change(token, |client| client.expected_replies()).unwrap_or_default();
            self.command_faults.watch(connection, expected.saturating_sub(commands.len()), &commands);
        }
        let replica = self.replica_address(token, &commands);
        self.simulation.send_pipeline(self.external_client, connection, commands);
        replica.map_or(Ok(()), |address| self.accept_replica(token, connection, address))
    }

    /// Where the client accepts clients itself, if one of these commands makes it a replica and real servers may take
    /// part.
    fn replica_address(&mut self, token: usize, commands: &[Command]) -> Option<SocketAddr> {
        self.real_servers.as_ref()?;
        let from = self.clients.change(token, |client| client.peer()).flatten()?;
        commands.iter().find_map(|command| address_of_replica(command, from))
    }

    /// A client has turned out to be a replica: its connection now belongs to a real server.
    fn accept_replica(
        &mut self,
        token: usize,
        connection: u32,
        address: SocketAddr,
    ) -> Result<(), GatewayError> {
        let (Some(client), Some(servers)) = (self.clients.remove(token), &mut self.real_servers) else {
            return Ok(());
        };
        let ReplicaClient { socket, commands, unread, unsent } = client.into_replica();
        for command in commands {
            self.simulation.send(self.external_client, connection, command);
        }
        match self.simulation.accept_replica(self.external_client, connection, address, unread) {
            Some(connection) => servers.add_replica(socket, unsent, connection, self.poll.registry()),
            None => Ok(()),
        }
    }

    fn answer(&mut self, token: usize, reply: Reply) {
        self.clients.change(token, |client| client.answer(reply));
    }

    /// Opens the port of each node that has a process, and closes the others.
    fn update_listeners(&mut self) -> Result<(), GatewayError> {
        let world = self.simulation.look();
        let nodes = self.listeners.len() - 1;
        for (place, listener) in self.listeners[..nodes].iter_mut().enumerate() {
            let is_there = matches!(world.process(Place(place as u32)), Process::Running | Process::Paused);
            listener.set_open(is_there, Token(place), self.poll.registry()).map_err(GatewayError::Poll)?;
            if let Some(servers) = &mut self.real_servers {
                servers.set_open(place, is_there, self.poll.registry())?;
            }
        }
        Ok(())
    }

    // ---- the simulation -----------------------------------------------------------------------------------------

    /// Lets the virtual time pass that has passed outside, so that what has just arrived is not handled in the past.
    fn catch_up(&mut self) {
        if !self.pace.is_on_demand() {
            self.pace.start_time_slice();
            self.run_until_due(0);
            self.pace.note_progress(self.simulation.now().as_nanos());
        }
    }

    /// Advances the simulation to the virtual time that is due, for at most one time slice, and delivers its replies.
    fn advance_simulation(&mut self) {
        self.pace.start_time_slice();
        // The requests just executed may have produced replies at once.
        self.deliver_replies();
        self.run_until_due(self.pace.lead_ns());
    }

    /// While clients wait for replies, the simulation may be ahead of the virtual time that is due by `lead_ns`.
    fn run_until_due(&mut self, lead_ns: u64) {
        let now_ns = self.simulation.now().as_nanos();
        let due_ns = match self.timed_orders.end_ns() {
            // Time cannot pass faster for real servers.
            Some(end_ns) if self.real_servers.is_none() => end_ns,
            _ => self.pace.due_ns(now_ns, self.clients.any_is_waiting()),
        };
        let mut steps = 0_u32;
        while let Some(next_ns) = self.simulation.next_at().map(Span::as_nanos) {
            let lead_ns = if self.clients.any_is_waiting() { lead_ns } else { 0 };
            if next_ns > due_ns.saturating_add(lead_ns) {
                break;
            }
            self.simulation.step();
            let had_replies = self.deliver_replies();
            let is_satisfied = had_replies && self.pace.is_on_demand() && !self.clients.any_is_waiting();
            steps += 1;
            let is_over = steps.is_multiple_of(STEPS_PER_CLOCK) && self.pace.is_time_slice_over();
            if self.answer_timed_orders() || is_satisfied || is_over {
                return;
            }
        }
        let rest = due_ns.saturating_sub(self.simulation.now().as_nanos());
        self.simulation.run_for(Span::from_nanos(rest));
        self.answer_timed_orders();
    }

    /// Replies to the clients that waited for virtual time to pass, as far as it has; returns whether there were any.
    fn answer_timed_orders(&mut self) -> bool {
        if self.timed_orders.is_empty() {
            return false;
        }
        let finished = self.timed_orders.take_finished(&self.simulation, &self.story);
        let any = !finished.is_empty();
        for (token, reply) in finished {
            self.answer(token, reply);
            self.pace.jump_to(self.simulation.now().as_nanos());
        }
        any
    }

    /// Gossip is about points in time, so the clocks of the nodes have to show those of real servers, also after the
    /// simulation could not keep up.
    fn correct_clocks(&mut self) {
        if self.real_servers.is_some() {
            let by_ns = self.pace.clock_correction_ns(self.simulation.now().as_nanos());
            self.simulation.advance_clocks(Span::from_nanos(by_ns));
        }
    }

    /// Passes replies from the simulation to the clients; returns whether there were any.
    fn deliver_replies(&mut self) -> bool {
        let received = self.simulation.received(self.external_client);
        if received.is_empty() {
            self.deliver_replication_bytes();
            return false;
        }
        let now_ns = self.simulation.now().as_nanos();
        self.pace.note_reply(now_ns);
        let mut received = received.into_iter().peekable();
        while let Some(connection) = received.peek().map(Received::connection) {
            if self.command_faults.expects_replies() {
                received.next().into_iter().for_each(|it| self.deliver_with_faults(it));
                continue;
            }
            let mut same = std::iter::from_fn(|| received.next_if(|it| it.connection() == connection));
            if let Some(token) = self.clients.token_of(connection) {
                let logged = same.by_ref().inspect(|it| self.client_log.note(it, now_ns));
                self.clients.change(token, |client| logged.for_each(|it| client.receive(it)));
            }
            // The client may have disconnected meanwhile.
            same.for_each(drop);
        }
        self.deliver_replication_bytes();
        true
    }

    /// Passes on a reply unless a fault loses it, and starts the faults that its command triggers.
    fn deliver_with_faults(&mut self, received: Received) {
        let (connection, now_ns) = (received.connection(), self.simulation.now().as_nanos());
        let Some(token) = self.clients.token_of(connection) else { return };
        let triggered = match &received {
            Received::Reply(_, reply) => {
                self.command_faults.note_reply(connection, reply, self.client_log.node_of(connection), now_ns)
            }
            _ => Triggered::default(),
        };
        triggered.lines.into_iter().for_each(|line| self.client_log.add_line(line));
        if triggered.loses_reply {
            self.clients.disconnect_from_node(connection);
            self.simulation.close_connection(self.external_client, connection);
            self.command_faults.forget_connection(connection);
        } else {
            self.client_log.note(&received, now_ns);
            self.clients.change(token, |client| client.receive(received));
        }
        triggered.entries.into_iter().for_each(|entry| self.add_triggered_entry(entry));
    }

    fn deliver_replication_bytes(&mut self) {
        for (connection, bytes) in self.simulation.take_replication_bytes() {
            if let Some(token) = self.clients.token_of(connection) {
                self.clients.change(token, |client| client.feed(bytes));
            }
        }
    }
}
