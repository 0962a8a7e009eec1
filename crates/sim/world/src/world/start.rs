//! Creates the world of a scenario, at time 0.

use rcsim_engine::{Engine, Nanos, Span};
use rcsim_scenario::Scenario;

use super::World;
use super::bookkeeping::Recounts;
use crate::clients::Clients;
use crate::faults::Faults;
use crate::host::Hosts;
use crate::io::{Io, WireEncoder};
use crate::probes::Probes;
use crate::real_servers::RealServers;
use crate::restarts::Restarts;
use crate::servers::{Binaries, ServerError, Servers};
use crate::setup::{self, Readiness, WarmUp};
use crate::terminals::Terminals;
use crate::timeline::{ClusterContext, Ledger, Triggers};
use crate::zones::Zones;

/// Creates the world of a scenario and schedules its first events.
pub fn start(scenario: &Scenario, seed: u64) -> Engine<World> {
    start_at(scenario, seed, None)
}

/// Like [`start`], but with `unix_ms` the clocks show that Unix time at virtual time 0 instead of a fixed date.
pub fn start_at(scenario: &Scenario, seed: u64, unix_ms: Option<i64>) -> Engine<World> {
    start_models(Io::new(scenario, seed, Binaries::default()), unix_ms)
}

fn start_models(io: Io, unix_ms: Option<i64>) -> Engine<World> {
    let mut engine = create_hosts(io, unix_ms);
    setup::start_long_running_models(&mut cluster_of(&mut engine));
    start_scenario(engine)
}

/// Like [`start_at`], but nodes run the binaries that `servers` selects.
///
/// # Errors
/// The scenario needs the model, or a binary does not start.
pub fn start_with_servers(
    scenario: &Scenario,
    seed: u64,
    unix_ms: Option<i64>,
    servers: &Servers,
) -> Result<Engine<World>, ServerError> {
    if servers.is_empty() {
        return Ok(start_models(Io::new(scenario, seed, Binaries::new(servers, scenario)?), unix_ms));
    }
    let scenario = &*crate::servers::without_optional_migrations(scenario, servers);
    let binaries = Binaries::new(servers, scenario)?;
    // Cloning one empty world would compile the code that clones all parts of a world in this crate too.
    let empty = || create_hosts(Io::new(scenario, seed, binaries.clone()), unix_ms);
    let mut models = empty();
    setup::start_long_running_models(&mut cluster_of(&mut models));
    let engine = match WarmUp::plan(&models.world().hosts, &models.world().io) {
        Some(plan) => warm_up(&empty, &plan)?,
        None => models,
    };
    Ok(start_scenario(engine))
}

/// Creates a world in which the nodes have hosts, but no processes.
fn create_hosts(io: Io, unix_ms: Option<i64>) -> Engine<World> {
    let mut engine = Engine::new(World {
        triggers: Triggers::new(&io.plan),
        ledger: Ledger::new(&io.plan),
        io,
        hosts: Hosts::default(),
        clients: Clients::default(),
        terminals: Terminals::default(),
        real_servers: RealServers::default(),
        faults: Faults::default(),
        probes: Probes::default(),
        restarts: Restarts::default(),
        zones: Zones::default(),
        capture_encoder: WireEncoder::default(),
        recounts: Recounts::default(),
    });
    setup::add_node_hosts(unix_ms, &mut cluster_of(&mut engine));
    engine
}

/// Starts everything that begins at time 0: empty nodes, clients and the timeline.
fn start_scenario(mut engine: Engine<World>) -> Engine<World> {
    setup::start_empty_nodes(&mut cluster_of(&mut engine));
    let (world, schedule) = engine.parts();
    world.hosts.note_initial_refusals();
    world.hosts.start_prefetching(schedule);
    world.clients = Clients::start(&mut world.io, schedule);
    world.terminals = Terminals::for_timeline(&mut world.io);
    world.triggers.schedule_entries(0, &mut world.io, schedule);
    engine.parts().0.zones = Zones::start(&mut cluster_of(&mut engine));
    engine.parts().0.probes = Probes::start(&mut cluster_of(&mut engine));
    engine
}

/// Boots the cluster before time 0. Clocks must show the right time at 0, so the duration is chosen first, and a warm-up
/// that was too short is repeated. A cluster that does not stay as it is boots at time 0, where its changes are judged.
fn warm_up(empty: &dyn Fn() -> Engine<World>, plan: &WarmUp) -> Result<Engine<World>, ServerError> {
    let unstarted = empty();
    let mut durations =
        plan.durations(&unstarted.world().hosts, &unstarted.world().io).into_iter().peekable();
    while let Some(duration) = durations.next() {
        let mut engine = run_before_time_zero(empty(), plan, duration)?;
        let world = engine.parts().0;
        match plan.check_readiness(&world.hosts, &world.io) {
            Readiness::Ready => return Ok(engine),
            Readiness::Incomplete(_) if durations.peek().is_some() => {}
            Readiness::Incomplete(defect) => {
                let seconds = duration.0 / Span::from_secs(1).0;
                world
                    .io
                    .binaries
                    .add_note(format!("At time 0, {seconds} s after the servers started, {defect}."));
                return Ok(engine);
            }
            Readiness::Disturbed(change) => {
                let mut engine = empty();
                plan.begin(Span::ZERO, &mut cluster_of(&mut engine));
                let note = format!("The servers start at time 0 instead of before it, because {change}.");
                engine.parts().0.io.binaries.add_note(note);
                return Ok(engine);
            }
        }
    }
    unreachable!("the last warm-up is accepted")
}

/// Runs the nodes for `duration`, and makes the end time 0. The timeline and the checkers see none of the events.
fn run_before_time_zero(
    mut engine: Engine<World>,
    plan: &WarmUp,
    duration: Span,
) -> Result<Engine<World>, ServerError> {
    let triggers = std::mem::take(&mut engine.parts().0.triggers);
    plan.begin(duration, &mut cluster_of(&mut engine));
    engine.run_until(Nanos::ZERO + duration);
    if let Some(error) = engine.world().binaries().error() {
        return Err(error.before_time_zero());
    }
    engine.restart_time();
    let world = engine.parts().0;
    world.triggers = triggers;
    plan.remove_snapshots(&mut world.hosts);
    plan.write_back_nodes_confs(&mut world.hosts);
    world.hosts.shift_time_back(duration);
    world.io.forget_warm_up(duration);
    Ok(engine)
}

fn cluster_of(engine: &mut Engine<World>) -> ClusterContext<'_> {
    let (world, schedule) = engine.parts();
    world.split_into_parts(schedule).1.cluster
}
