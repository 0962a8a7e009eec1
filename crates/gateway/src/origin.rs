//! The start of the cluster: at first, and after each reset.

use std::net::IpAddr;

use rcsim::{ExternalClient, Simulation};
use rcsim_scenario::{Action, CommandLine, Entry, Scenario, Span, State, When};

use crate::GatewayError;
use crate::gateway::CLIENTS_NAME;
use crate::pace::Pace;

/// The one-way latency between real clients and nodes, which are on the same machine.
const CLIENT_LATENCY: Span = Span::from_micros(5);
/// With time on demand, and after a reset, how much virtual time passes at most until the cluster is up, and how often
/// that is checked.
const READY_LIMIT: Span = Span::from_secs(60);
const READY_INTERVAL: Span = Span::from_millis(100);

/// Whether clients can use the cluster.
pub(crate) fn is_ready(scenario: &Scenario, simulation: &Simulation) -> bool {
    let has_programs = scenario.timeline.iter().any(|entry| entry.action.program().is_some());
    let stays_bare = !scenario.cluster.formed && !has_programs;
    stays_bare || simulation.holds(State::ClusterOk).is_ok()
}

/// Starts the cluster, with a host for all real clients beside the nodes.
pub(crate) fn start(
    (scenario, seed): &(Scenario, u64),
    ip: IpAddr,
    pace: &Pace,
) -> (Simulation, ExternalClient) {
    let simulation = match pace.start_date_ms() {
        Some(unix_ms) => Simulation::from_scenario_at(scenario, *seed, unix_ms),
        None => Simulation::from_scenario(scenario, *seed),
    };
    let mut simulation = simulation.reporting_panics(false);
    let external_client = simulation.add_external_client_at(CLIENTS_NAME, ip);
    simulation.admit_real_clients(external_client, crate::script_stacks::STORE);
    simulation.set_client_latency(external_client, CLIENT_LATENCY);
    // Time on demand would not pass for a program that creates the cluster.
    if pace.is_on_demand() {
        run_until_ready(scenario, &mut simulation);
    }
    (simulation, external_client)
}

/// Lets virtual time pass until clients can use the cluster.
pub(crate) fn run_until_ready(scenario: &Scenario, simulation: &mut Simulation) {
    while !is_ready(scenario, simulation) && simulation.now() < READY_LIMIT {
        simulation.run_for(READY_INTERVAL);
    }
}

/// Adds a terminal for the real clients to the scenario, so that orders can refer to it by name.
pub(crate) fn with_client_terminal(mut scenario: Scenario) -> Result<Scenario, GatewayError> {
    let programs = scenario.timeline.iter().filter_map(|entry| entry.action.program());
    let mut names =
        programs.map(|program| program.terminal).chain(scenario.clients.iter().map(|it| it.name.as_str()));
    if names.any(|name| name == CLIENTS_NAME)
        || scenario.timeline.iter().any(|entry| entry.id == CLIENTS_NAME)
    {
        return Err(GatewayError::ReservedName { name: CLIENTS_NAME });
    }
    scenario.timeline.push(terminal_entry(CLIENTS_NAME));
    Ok(scenario)
}

/// An entry that makes a terminal known by its name, and does nothing.
fn terminal_entry(name: &str) -> Entry {
    let (terminal, line) = (name.to_owned(), CommandLine::from_words(&[]));
    let action = Action::Cli { terminal, line, typed: Vec::new(), exit: None, prints: Vec::new() };
    Entry { id: name.to_owned(), when: When::At(Span::ZERO), action, must_fire: false }
}
