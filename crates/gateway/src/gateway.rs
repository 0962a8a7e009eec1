//! The main loop: passes what real sockets receive to the simulation, advances virtual time and sends the replies.

use std::net::SocketAddr;
use std::time::Duration;

use mio::{Events, Poll, Token};
use rcsim::internal::{ConnectOutcome, Internals};
use rcsim::{ExternalClient, Received, Simulation};
use rcsim_observe::{Process, Record, WorldView};
use rcsim_protocol::Command;
use rcsim_scenario::{Scenario, Span};

use crate::client_connection::{ClientConnection, ClientRequest, ReplicaClient};
use crate::client_log::ClientLog;
use crate::clients::GatewayClients;
use crate::command_faults::AwaitedCommands;
use crate::connection_faults::ConnectionFaults;
use crate::control::Answer;
use crate::descriptors::Descriptors;
use crate::exposure::Exposure;
use crate::injected_replies::Injections;
use crate::listening::Seed;
use crate::mapped_addresses::MappedAddresses;
use crate::membership::Removal;
use crate::memory::MemoryLimits;
use crate::order_port;
use crate::order_queue::{OWN_TOKEN, OrderQueue};
use crate::origin::{NewCluster, Origin};
use crate::pace::Pace;
use crate::ports::{FIRST_CLIENT_TOKEN, Ports};
use crate::real_servers::{RealServerSockets, address_of_replica};
use crate::story::Story;
use crate::time_gap::TimeGap;
use crate::timed_orders::TimedOrders;
use crate::{GatewayError, Warning};

/// The name by which partitions and cuts refer to all real clients together.
pub(crate) const CLIENTS_NAME: &str = "guests";
/// Simulated events between two looks at the real clock.
pub(crate) const STEPS_PER_CLOCK: u32 = 32;

/// A simulated cluster whose nodes accept real clients, by default on 127.0.0.1.
pub struct Gateway {
    /// Needed to resolve the names in `RCSIM` orders.
    pub(crate) scenario: Scenario,
    pub(crate) origin: Origin,
    pub(crate) simulation: Simulation,
    pub(crate) story: Story,
    pub(crate) client_log: ClientLog,
    pub(crate) awaited_commands: AwaitedCommands,
    pub(crate) connection_faults: ConnectionFaults,
    pub(crate) injections: Injections,
    /// Set while `announce-ipv6` lasts.
    pub(crate) mapped_addresses: Option<MappedAddresses>,
    pub(crate) removals: Vec<Removal>,
    /// The run that ended with the last reset, and the number of writes that real clients lost in it.
    pub(crate) ended: Option<(Simulation, u64)>,
    pub(crate) external_client: ExternalClient,
    pub(crate) pace: Pace,
    pub(crate) poll: Poll,
    events: Events,
    pub(crate) ports: Ports,
    /// `None` until an order has opened the seed port.
    pub(crate) seed: Option<Seed>,
    /// Whether an entry of the timeline gives a node a new address.
    pub(crate) moves_nodes: bool,
    pub(crate) clients: GatewayClients,
    pub(crate) order_queue: OrderQueue,
    pub(crate) timed_orders: TimedOrders,
    pub(crate) exposure: Exposure,
    pub(crate) time_gap: TimeGap,
    pub(crate) descriptors: Descriptors,
    /// Those that [`Gateway::take_troubles`] has returned since the last reset.
    pub(crate) taken_warnings: Vec<Warning>,
    /// Warnings for the user.
    pub(crate) troubles: Vec<String>,
    /// The sockets of real servers, if these may take part.
    pub(crate) real_servers: Option<RealServerSockets>,
    memory: Option<MemoryLimits>,
    /// Lent to the clients for reading.
    buffer: Vec<u8>,
}

impl std::fmt::Debug for Gateway {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut gateway = f.debug_struct("Gateway");
        gateway.field("ports", &self.ports).field("clients", &self.clients).finish_non_exhaustive()
    }
}

impl Gateway {
    pub(crate) fn new(origin: Origin, cluster: NewCluster, ports: Ports, poll: Poll, pace: Pace) -> Gateway {
        let NewCluster { simulation, external_client, scenario } = cluster;
        let mut gateway = Gateway {
            memory: MemoryLimits::of_machine(scenario.cluster.replicas),
            scenario,
            origin,
            simulation,
            story: Story::default(),
            client_log: ClientLog::default(),
            awaited_commands: AwaitedCommands::default(),
            connection_faults: ConnectionFaults::default(),
            injections: Injections::default(),
            mapped_addresses: None,
            removals: Vec::new(),
            ended: None,
            external_client,
            pace,
            poll,
            events: Events::with_capacity(1024),
            ports,
            seed: None,
            moves_nodes: false,
            clients: GatewayClients::new(FIRST_CLIENT_TOKEN),
            order_queue: OrderQueue::default(),
            timed_orders: TimedOrders::default(),
            exposure: Exposure::default(),
            time_gap: TimeGap::default(),
            descriptors: Descriptors::default(),
            taken_warnings: Vec::new(),
            troubles: Vec::new(),
            real_servers: None,
            buffer: Vec::new(),
        };
        gateway.follow_new_cluster();
        gateway
    }

    /// The warnings for the user since the last call: about real servers, a simulation that cannot keep up, settings
    /// without effect, and each [`Warning`] that need not wait for the end of a test.
    pub fn take_troubles(&mut self) -> Vec<String> {
        let mut troubles = self.story.take_notes(&self.simulation);
        troubles.append(&mut self.troubles);
        troubles.extend(self.pace.take_lag_warning());
        for warning in self.lasting_warnings() {
            if !self.taken_warnings.contains(&warning) {
                self.taken_warnings.push(warning);
                troubles.push(warning.to_string());
            }
        }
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

    /// The simulated cluster, to change it. Nodes get new addresses only by [orders](Gateway::order).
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

    /// The cluster that the last reset has replaced, and its [lost writes](Gateway::lost_write_count), once.
    pub fn take_ended(&mut self) -> Option<(Simulation, u64)> {
        self.ended.take()
    }

    /// Runs one iteration: waits up to 100 ms until a socket is ready or a simulated event is due, then handles some
    /// of them.
    ///
    /// # Errors
    /// The operating system cannot poll the sockets.
    pub fn turn(&mut self) -> Result<(), GatewayError> {
        self.turn_within(Duration::MAX)
    }

    /// As [`Gateway::turn`], but it waits no longer than this.
    ///
    /// # Errors
    /// The operating system cannot poll the sockets.
    pub fn turn_within(&mut self, longest: Duration) -> Result<(), GatewayError> {
        self.poll_sockets(longest)?;
        if let Some(unix_ms) = self.pace.key_clock_ms() {
            self.simulation.world_mut().set_key_clock(unix_ms);
        }
        self.clients.activate_watched();
        if let Some(memory) = &mut self.memory {
            // A client that does not read must not take all the room from the others.
            let replies =
                (memory.buffers - self.clients.unsent_bytes().cast_signed()).max(memory.buffers / 16);
            self.simulation.with_client(self.external_client, |clients| {
                clients.limit_memory(memory.data, memory.growth(), replies)
            });
            self.simulation
                .with_client(self.external_client, |clients| clients.limit_scripts(2 * memory.buffers));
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
        self.watch_clients(false);
        self.advance_simulation();
        self.watch_clients(false);
        self.correct_clocks();
        self.follow_awaited_heals();
        for token in self.clients.active() {
            self.handle_requests(token)?;
        }
        if let Some(servers) = &mut self.real_servers {
            servers.send(&mut self.simulation, self.poll.registry())?;
        }
        self.update_ports();
        let simulation = &mut self.simulation;
        let client = self.external_client;
        // A client that never reads is closed, as at an output buffer limit, before it fills the machine.
        let most =
            self.memory.as_ref().map_or(u64::MAX, |memory| memory.most_unread(self.clients.unsent_bytes()));
        let overflows = |it, bytes| {
            simulation.with_client(client, |clients| clients.set_unread_bytes(it, bytes)) || bytes > most
        };
        for connection in self.clients.flush(overflows) {
            self.close_simulated_connection(connection);
        }
        self.finish_half_closed();
        self.obey_queued_orders();
        Ok(())
    }

    // ---- sockets ------------------------------------------------------------------------------------------------

    /// Waits for sockets, or only polls them if there is other work.
    fn poll_sockets(&mut self, longest: Duration) -> Result<(), GatewayError> {
        let now_ns = self.simulation.now().as_nanos();
        let is_client_waiting = self.clients.any_is_waiting();
        let is_busy = self.is_fast_forwarding()
            || self.clients.any_is_active()
            || !self.order_queue.is_empty()
            || self.pace.is_fast_forward(now_ns, is_client_waiting);
        let next_ns = self.simulation.next_at().map_or(u64::MAX, Span::as_nanos);
        let wait = if is_busy { Duration::ZERO } else { self.pace.wait(next_ns, is_client_waiting) };
        let wait = self.clients.longest_wait().min(wait);
        match self.poll.poll(&mut self.events, Some(wait.min(longest))) {
            Err(error) if error.kind() != std::io::ErrorKind::Interrupted => {
                return Err(GatewayError::Poll(error));
            }
            // With a full list, further sockets may be ready.
            Ok(()) if self.events.iter().count() < self.events.capacity() => {
                self.order_queue.note_poll(self.simulation.now())
            }
            _ => {}
        }
        for event in &self.events {
            if self.real_servers.as_mut().is_some_and(|servers| servers.wake(event.token())) {
                continue;
            }
            match event.token() {
                Token(token @ ..FIRST_CLIENT_TOKEN) => self.ports.wake(token),
                Token(token) if event.is_readable() => {
                    self.clients.change(token, |client| client.wake(event.is_read_closed()));
                }
                Token(token) => self.clients.activate(token),
            }
        }
        Ok(())
    }

    /// A node that is paused, has no power or is cut off cannot answer a client's FIN with its own.
    fn finish_half_closed(&mut self) {
        let simulation = &self.simulation;
        let log = &self.client_log;
        let client = self.external_client;
        self.clients.finish_half_closed(&|connection| {
            let place = log.place_of(connection);
            simulation.look().process(place) == Process::Paused
                || simulation.world().connect_outcome(client, place) == ConnectOutcome::Unanswered
        });
    }

    /// Reads from a client, within the limits of its node and of the machine.
    fn read_client(&mut self, token: usize) {
        let largest_command = self.memory.as_ref().map_or(u64::MAX, MemoryLimits::largest_command);
        let read = self.clients.change(token, |client| {
            if let Some(connection) = client.connection {
                client
                    .set_status(self.simulation.world().connection_status(self.external_client, connection));
            }
            let before = client.input_footprint().max(self.buffer.len());
            (client.read(&mut self.buffer, largest_command), client.input_footprint() > before)
        });
        let Some(((bytes, has_grown), memory)) = read.zip(self.memory.as_mut()) else { return };
        if !memory.admits_input(bytes) || has_grown && self.clients.input_footprint() as i64 > memory.buffers
        {
            self.clients.change(token, ClientConnection::refuse_input);
        }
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
                        self.simulation.with_client(self.external_client, |clients| {
                            clients.shut_down_writing(connection)
                        });
                        self.order_queue.note_unconfirmed_input(self.simulation.now());
                    }
                }
                ClientRequest::Drop(command) => {
                    if let Some(connection) = connection {
                        self.client_log.note_commands(connection, &[command]);
                        self.drop_connection(connection);
                    }
                }
                ClientRequest::Obey(order) => self.submit_order(token, order),
            }
        }
        Ok(())
    }

    /// Passes commands to the node of a client; without a simulated connection, the order port answers them.
    fn pass_commands(
        &mut self,
        token: usize,
        connection: Option<u32>,
        mut commands: Vec<Command>,
    ) -> Result<(), GatewayError> {
        let Some(connection) = connection else {
            self.clients.change(token, |client| client.expect_own_replies(commands.len()));
            for command in commands {
                self.answer(token, Answer::Reply(order_port::reply(&command, token)));
                if command.is(0, "QUIT") {
                    self.clients.change(token, ClientConnection::close_when_sent);
                }
            }
            return Ok(());
        };
        self.client_log.note_commands(connection, &commands);
        self.watch_commands(&commands);
        self.note_events_before_command();
        self.injections.replace(connection, self.client_log.place_of(connection), &mut commands);
        if self.clients.change(token, |client| client.ask_node(&commands)) != Some(true) {
            self.order_queue.note_unconfirmed_input(self.simulation.now());
        }
        if let Some(addresses) = &mut self.mapped_addresses {
            addresses.watch(connection, &commands);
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
        match self.simulation.judged_run().act(|world, schedule| {
            world.accept_replica(self.external_client, connection, address, unread, schedule)
        }) {
            Some(connection) => servers.add_replica(socket, unsent, connection, self.poll.registry()),
            None => Ok(()),
        }
    }

    pub(crate) fn answer(&mut self, token: usize, answer: Answer) {
        match token {
            OWN_TOKEN => self.order_queue.set_own_reply(answer),
            _ => _ = self.clients.change(token, |client| client.answer(answer.into_reply())),
        }
    }

    /// Closes a real client's connection to a node at both ends, once the replies so far are sent.
    pub(crate) fn disconnect(&mut self, connection: u32) {
        self.note_lost_connection(connection);
        self.clients.disconnect_from_node(connection);
        self.close_simulated_connection(connection);
    }

    fn close_simulated_connection(&mut self, connection: u32) {
        self.simulation.close_connection(self.external_client, connection);
        self.order_queue.note_unconfirmed_input(self.simulation.now());
        self.injections.forget_connection(connection);
        if let Some(addresses) = &mut self.mapped_addresses {
            addresses.forget_connection(connection);
        }
    }

    // ---- the simulation -----------------------------------------------------------------------------------------

    /// Whether an order lets time pass as fast as possible. For real servers it cannot.
    pub(crate) fn is_fast_forwarding(&self) -> bool {
        !self.timed_orders.is_empty() && self.real_servers.is_none() && !self.is_pacing_order()
    }

    /// Whether slots move at the usual speed, so that clients meet the move as on real servers.
    fn is_pacing_order(&self) -> bool {
        self.timed_orders.are_paced() && !self.pace.is_on_demand() && self.time_gap.are_clients_busy()
    }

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
            Some(end_ns) if self.is_fast_forwarding() => end_ns,
            _ if !self.order_queue.is_empty() => return self.run_until_input_has_arrived(),
            _ => self.pace.due_ns(now_ns, self.clients.any_is_waiting()),
        };
        let mut steps = 0_u32;
        let is_paced = self.is_pacing_order();
        while let Some(next_ns) = self.simulation.next_at().map(Span::as_nanos) {
            let lead_ns = if self.clients.any_is_waiting() { lead_ns } else { 0 };
            if next_ns > due_ns.saturating_add(lead_ns) {
                break;
            }
            let had_replies = self.step();
            let is_satisfied = had_replies && self.pace.is_on_demand() && !self.clients.any_is_waiting();
            steps += 1;
            let is_over = steps.is_multiple_of(STEPS_PER_CLOCK) && self.pace.is_time_slice_over(is_paced);
            if is_over && self.timed_orders.are_paced() && !is_paced && self.real_servers.is_none() {
                // If the clients wake up, the move continues at their pace from here.
                self.pace.jump_to(self.simulation.now().as_nanos());
            }
            if self.answer_timed_orders() || is_satisfied || is_over {
                return;
            }
        }
        let rest = due_ns.saturating_sub(self.simulation.now().as_nanos());
        self.simulation.run_for(Span::from_nanos(rest));
        self.answer_timed_orders();
    }

    /// Executes the next event and delivers its replies; returns whether there were any.
    pub(crate) fn step(&mut self) -> bool {
        self.simulation.step();
        self.follow_triggered_entries();
        self.keep_offering_ports();
        self.deliver_replies()
    }

    /// Replies to the clients that waited for virtual time to pass, as far as it has; returns whether there were any.
    fn answer_timed_orders(&mut self) -> bool {
        self.finish_removals();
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
            self.simulation.with_real_servers(|servers| servers.advance_node_clocks(by_ns));
        }
    }

    /// Passes replies from the simulation to the clients; returns whether there were any.
    fn deliver_replies(&mut self) -> bool {
        let mut received = self.simulation.received(self.external_client);
        if received.is_empty() {
            self.deliver_replication_bytes();
            return false;
        }
        let now_ns = self.simulation.now().as_nanos();
        self.pace.note_reply(now_ns);
        self.tell_of_requests();
        for lost in received.iter().filter(|it| matches!(it, Received::Refused(_) | Received::Closed(_))) {
            self.note_lost_connection(lost.connection());
        }
        if let Some(addresses) = &mut self.mapped_addresses {
            received.iter_mut().for_each(|it| addresses.rewrite(it));
        }
        let mut received = received.into_iter().peekable();
        while let Some(connection) = received.peek().map(Received::connection) {
            if self.injections.expects_replies(connection) {
                received.next().into_iter().for_each(|it| self.deliver_with_injection(it));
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

    /// Passes on a reply unless an injected one replaces it.
    fn deliver_with_injection(&mut self, received: Received) {
        let connection = received.connection();
        let now_ns = self.simulation.now().as_nanos();
        let Some(token) = self.clients.token_of(connection) else { return };
        if let Some(injected) = self.injections.take_reply_instead_of(&received) {
            self.exposure.note_disturbance(now_ns);
            self.client_log.note(&Received::Reply(connection, injected.reply), now_ns);
            self.clients.change(token, |client| client.answer_with_bytes(injected.bytes));
        } else {
            self.client_log.note(&received, now_ns);
            self.clients.change(token, |client| client.receive(received));
        }
    }

    fn deliver_replication_bytes(&mut self) {
        for (connection, bytes) in self.simulation.world_mut().take_replication_bytes() {
            if let Some(token) = self.clients.token_of(connection) {
                self.clients.change(token, |client| client.feed(bytes));
            }
        }
    }
}
