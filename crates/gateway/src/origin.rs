//! The start of the gateway, and of its cluster: at first, and after each reset.

use std::net::SocketAddr;
use std::sync::Arc;

use mio::Poll;
use rcsim::internal::Internals;
use rcsim::{ExternalClient, Simulation};
use rcsim_protocol::served::Served;
use rcsim_scenario::{Action, CommandLine, Entry, Scenario, Span, State, When};

use crate::addresses::{check_scenario, moves_nodes, with_addresses};
use crate::gateway::CLIENTS_NAME;
use crate::listening::Seed;
use crate::pace::Pace;
use crate::ports::{DEFAULT_IP, Ports};
use crate::real_servers::RealServerSockets;
use crate::{Announcement, Gateway, GatewayError};

/// The one-way latency between real clients and nodes, which are on the same machine.
const CLIENT_LATENCY: Span = Span::from_micros(5);
/// With time on demand, and after a reset, how much virtual time passes at most until the cluster is up, and how often
/// that is checked.
const READY_LIMIT: Span = Span::from_secs(60);
const READY_INTERVAL: Span = Span::from_millis(100);
/// The number of nodes that orders can add between two resets.
pub(crate) const MAX_ADDED_NODES: u32 = 100;

/// Creates the cluster of a scenario with a seed.
pub type Starter = Arc<dyn Fn(&Scenario, u64) -> Result<Simulation, String> + Send + Sync>;

/// Where a gateway listens, and what runs behind it.
pub struct OpenOptions {
    /// The address of the first node, on this machine. Orders need no password there. At 0.0.0.0 or `::` the gateway
    /// listens on all addresses, and the nodes announce the loopback address.
    pub first: SocketAddr,
    /// How virtual time follows real time.
    pub pace: Pace,
    /// Another address to which the nodes send clients. It must lead to the gateway's ports.
    pub announcement: Option<Announcement>,
    /// Creates the cluster in place of the model, for example with server binaries. Their clocks start at a fixed date,
    /// and nothing keeps CONFIG SET from making them announce another machine.
    pub starter: Option<Starter>,
}

impl OpenOptions {
    /// The model, whose nodes announce the address that they listen on.
    pub fn at(first: SocketAddr, pace: Pace) -> OpenOptions {
        OpenOptions { first, pace, announcement: None, starter: None }
    }
}

/// What the cluster is made of, at the start and after a reset.
pub(crate) struct Origin {
    /// Without the addresses of the gateway.
    pub(crate) scenario: Scenario,
    seed: u64,
    /// `None` for the model.
    starter: Option<Starter>,
}

/// A cluster at its start.
pub(crate) struct NewCluster {
    pub(crate) simulation: Simulation,
    pub(crate) external_client: ExternalClient,
    /// Its scenario with the real clients, for the names in orders.
    pub(crate) scenario: Scenario,
}

impl Gateway {
    /// Starts the cluster of a scenario with its timeline, and opens a port for each node: consecutive ports from
    /// `first` on, or any free ports if `first` is 0.
    ///
    /// # Errors
    /// A port cannot be opened, or the scenario sets addresses of nodes, or it uses the name reserved for real
    /// clients.
    pub fn open(scenario: &Scenario, seed: u64, first: u16, pace: Pace) -> Result<Gateway, GatewayError> {
        Gateway::open_with(scenario, seed, OpenOptions::at(SocketAddr::new(DEFAULT_IP, first), pace))
    }

    /// As [`Gateway::open`], with more choices.
    ///
    /// # Errors
    /// As [`Gateway::open`]; or the address is one for multicast or broadcast, the announced ports clash, or the starter
    /// fails.
    pub fn open_with(scenario: &Scenario, seed: u64, options: OpenOptions) -> Result<Gateway, GatewayError> {
        let OpenOptions { first, pace, announcement, starter } = options;
        let (origin, ports, poll) = Origin::with_ports(scenario, seed, first, announcement)?;
        let origin = Origin { starter, ..origin };
        let cluster = origin.start(&ports, &pace).map_err(GatewayError::Start)?;
        Ok(Gateway::new(origin, cluster, ports, poll, pace))
    }

    /// Opens the cluster bus of each node, 10000 above its port, so that real servers can become members of the cluster.
    ///
    /// # Errors
    /// A port cannot be opened, or time does not pass as it does for real servers, or the nodes do not stay at the
    /// address that they listen on.
    pub fn with_bus(mut self) -> Result<Gateway, GatewayError> {
        if !self.pace.is_real_time() {
            return Err(GatewayError::NotRealTime);
        }
        if self.ip().to_canonical().is_unspecified() {
            return Err(GatewayError::NotOneHost { ip: self.ip() });
        }
        if self.ports.are_mapped() || self.moves_nodes {
            return Err(GatewayError::OwnAddress { node: "a node with an open bus".to_owned() });
        }
        if self.origin.scenario.data.is_some() {
            return Err(GatewayError::CountedData);
        }
        self.real_servers = Some(RealServerSockets::new(self.node_addresses(), self.poll.registry())?);
        self.simulation.with_real_servers(|servers| servers.admit_real_servers());
        self.pace.skip_stalls();
        Ok(self)
    }

    /// Whether clients can use the cluster: it is up, or it consists of bare nodes of which a client is to make one.
    pub fn is_ready(&self) -> bool {
        is_ready(&self.origin.scenario, &self.simulation)
    }

    /// Why there can be no new cluster as at the start, if so.
    pub fn obstacle_to_reset(&self) -> Option<&'static str> {
        let is_in_the_way = self.real_servers.is_some() && !self.simulation.world().real_servers().is_empty();
        is_in_the_way.then_some(
            "real servers have joined this cluster, and cannot be reset; stop them and start again",
        )
    }

    /// Replaces the cluster by one as at the start: all data, faults and virtual time are gone. Connections to nodes are
    /// closed, as by a restart. Clients can use the new one at once.
    pub fn reset(&mut self) {
        if let Err(why) = self.try_reset() {
            self.troubles.push(why);
        }
    }

    /// The same; the old cluster stays if server binaries do not start.
    pub(crate) fn try_reset(&mut self) -> Result<(), String> {
        let mut pace = self.pace;
        pace.restart();
        let NewCluster { mut simulation, external_client, scenario } =
            self.origin.start(&self.ports, &pace)?;
        for (token, reply) in self.timed_orders.cancel() {
            self.answer(token, reply);
        }
        let lost_writes = self.lost_write_count();
        self.clients.disconnect_from_nodes();
        if self.real_servers.is_some() {
            simulation.with_real_servers(|servers| servers.admit_real_servers());
        }
        run_until_ready(&self.origin.scenario, &mut simulation);
        pace.jump_to(simulation.now().as_nanos());
        (self.story, self.client_log, self.injections, self.removals) = Default::default();
        (self.awaited_commands, self.connection_faults) = Default::default();
        (self.exposure, self.time_gap, self.descriptors, self.taken_warnings) = Default::default();
        self.mapped_addresses = None;
        self.order_queue.restart_time();
        (self.pace, self.external_client, self.scenario) = (pace, external_client, scenario);
        self.ended = Some((std::mem::replace(&mut self.simulation, simulation), lost_writes));
        self.seed = self.seed.map(|_| Seed::Any(0));
        self.ports.close_further();
        self.follow_new_cluster();
        Ok(())
    }

    /// The order `announce`: a reset after which the nodes send clients to this address.
    pub(crate) fn announce(&mut self, announcement: Announcement) -> Result<(), String> {
        if self.real_servers.is_some() {
            return Err("with --bus the nodes announce the address that they listen on".to_owned());
        }
        self.ports.announce(announcement)?;
        self.try_reset()
    }

    /// Whether nodes may run something else than the model.
    pub(crate) fn runs_binaries(&self) -> bool {
        self.origin.starter.is_some()
    }

    /// Adapts the ports to a cluster that has just started, and awaits the heals of its timeline.
    pub(crate) fn follow_new_cluster(&mut self) {
        for entry in self.scenario.timeline.iter().filter(|entry| matches!(entry.action, Action::Heal)) {
            self.connection_faults.await_heal(entry.id.clone());
        }
        self.moves_nodes = moves_nodes(&self.scenario.timeline);
        self.keep_offering_ports();
        self.update_ports();
    }
}

impl Origin {
    /// Checks a scenario, and opens the ports for its nodes.
    fn with_ports(
        scenario: &Scenario,
        seed: u64,
        first: SocketAddr,
        announcement: Option<Announcement>,
    ) -> Result<(Origin, Ports, Poll), GatewayError> {
        // This nemesis draws the cluster too, whose nodes need ports.
        let scenario =
            if scenario.draws_everything() { plan_to_serve(scenario, seed) } else { scenario.clone() };
        check_reserved_name(&scenario)?;
        let announced_ip = announcement.as_ref().and_then(Announcement::ip);
        check_scenario(&scenario, &Served::at(announced_ip.unwrap_or(first.ip())))?;
        let poll = Poll::new().map_err(GatewayError::Poll)?;
        let mut ports = Ports::open(&scenario.node_names(), first, poll.registry())?;
        if let Some(announcement) = announcement {
            ports.announce(announcement).map_err(GatewayError::Announcement)?;
        }
        Ok((Origin { scenario, seed, starter: None }, ports, poll))
    }

    /// Starts the cluster, with a host for all real clients beside the nodes.
    fn start(&self, ports: &Ports, pace: &Pace) -> Result<NewCluster, String> {
        let mut scenario = with_addresses(&self.scenario, ports);
        let simulation = match (&self.starter, pace.start_date_ms()) {
            (Some(start), _) => start(&scenario, self.seed)?,
            (None, Some(unix_ms)) => Simulation::from_scenario_at(&scenario, self.seed, unix_ms),
            (None, None) => Simulation::from_scenario(&scenario, self.seed),
        };
        let mut simulation = simulation.reporting_panics(false);
        simulation.world_mut().make_room_for_nodes(MAX_ADDED_NODES);
        let external_client = simulation.add_external_client_at(CLIENTS_NAME, ports.simulated_ip());
        simulation
            .with_client(external_client, |clients| clients.admit_real_clients(crate::script_stacks::STORE));
        simulation.set_client_latency(external_client, CLIENT_LATENCY);
        // Empty nodes boot at time 0, and their ports must be open from the start.
        simulation.run_for(Span::ZERO);
        // Time on demand would not pass for a program that creates the cluster.
        if pace.is_on_demand() {
            run_until_ready(&scenario, &mut simulation);
        }
        scenario.timeline.push(terminal_entry(CLIENTS_NAME));
        Ok(NewCluster { simulation, external_client, scenario })
    }
}

/// Whether clients can use the cluster.
fn is_ready(scenario: &Scenario, simulation: &Simulation) -> bool {
    let has_programs = scenario.timeline.iter().any(|entry| entry.action.program().is_some());
    let stays_bare = !scenario.cluster.formed && !has_programs;
    stays_bare || simulation.holds(State::ClusterOk).is_ok()
}

/// Lets virtual time pass until clients can use the cluster.
fn run_until_ready(scenario: &Scenario, simulation: &mut Simulation) {
    while !is_ready(scenario, simulation) && simulation.now() < READY_LIMIT {
        simulation.run_for(READY_INTERVAL);
    }
}

fn check_reserved_name(scenario: &Scenario) -> Result<(), GatewayError> {
    let programs = scenario.timeline.iter().filter_map(|entry| entry.action.program());
    let mut names =
        programs.map(|program| program.terminal).chain(scenario.clients.iter().map(|it| it.name.as_str()));
    if names.any(|name| name == CLIENTS_NAME)
        || scenario.timeline.iter().any(|entry| entry.id == CLIENTS_NAME)
    {
        return Err(GatewayError::ReservedName { name: CLIENTS_NAME });
    }
    Ok(())
}

/// An entry that makes a terminal known by its name, and does nothing.
fn terminal_entry(name: &str) -> Entry {
    let terminal = name.to_owned();
    let line = CommandLine::from_words(&[]);
    let action = Action::Cli { terminal, line, typed: Vec::new(), exit: None, prints: Vec::new() };
    Entry::new(name.to_owned(), When::At(Span::ZERO), action).optional()
}

/// The plan of a seed without the addresses that it draws for its nodes to announce, because real clients need the gateway's.
fn plan_to_serve(template: &Scenario, seed: u64) -> Scenario {
    let mut plan = rcsim_runner::plan(template, seed);
    let given = &template.cluster.settings;
    plan.cluster.settings.retain(|setting| !setting.0.contains("-announce-") || given.contains(setting));
    plan
}
