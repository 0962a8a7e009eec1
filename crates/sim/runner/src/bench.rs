//! Clusters for benchmarks: half masters, half replicas, node timeout 5 s, without faults and checkers, with or
//! without clients.

pub(crate) mod faults;

use rcsim_engine::{Engine, Nanos, Span};
use rcsim_scenario::{ClientSpec, Pacing, Scenario};
use rcsim_world::{ServerError, Servers, World};

use crate::run::with_model;

/// Operations in progress per client.
const UNDER_WAY: u32 = 64;
/// How often the client history is taken out of the world, as in a normal run.
const TAKE_EVERY: Span = Span::from_millis(1);

/// The work done during a measurement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct BenchRun {
    /// Events of the engine.
    pub events: u64,
    /// Bus messages.
    pub messages: u64,
    /// Successful operations of the clients.
    pub operations: u64,
}

/// A healthy, formed cluster.
pub struct BenchCluster {
    engine: Engine<World>,
    has_clients: bool,
}

impl BenchCluster {
    /// Forms a cluster of `nodes` nodes (at least 2) without clients.
    pub fn formed(nodes: u32, seed: u64) -> BenchCluster {
        BenchCluster::under_load(nodes, 0, seed)
    }

    /// Forms a cluster of `nodes` nodes (at least 2) with clients that read and write registers in a closed loop.
    pub fn under_load(nodes: u32, clients: u32, seed: u64) -> BenchCluster {
        with_model(|servers| BenchCluster::with_servers(nodes, clients, seed, servers))
    }

    /// Like [`BenchCluster::under_load`], with server binaries.
    ///
    /// # Errors
    /// A binary does not start.
    pub fn with_servers(
        nodes: u32,
        clients: u32,
        seed: u64,
        servers: &Servers,
    ) -> Result<BenchCluster, ServerError> {
        let mut scenario = Scenario::named("bench");
        scenario.cluster.masters = u16::try_from(nodes.max(2) / 2).unwrap_or(u16::MAX);
        scenario.cluster.replicas = 1;
        scenario.cluster.settings = vec![("cluster-node-timeout".to_owned(), "5000".to_owned())];
        let client = |number: u32| ClientSpec {
            pacing: Pacing::Closed,
            concurrency: Some(UNDER_WAY),
            ..ClientSpec::named(&format!("c{number}"))
        };
        scenario.clients = (1..=clients).map(client).collect();
        let engine = rcsim_world::start_with_servers(&scenario, seed, None, servers)?;
        Ok(BenchCluster { engine, has_clients: clients > 0 })
    }

    /// The reason why a binary could not be simulated, which makes the measurement void.
    pub fn server_error(&self) -> Option<ServerError> {
        self.engine.world().binaries().error()
    }

    /// Runs the cluster for this many virtual milliseconds. The caller measures the real time.
    pub fn run(&mut self, virtual_ms: u64) -> BenchRun {
        let engine = &mut self.engine;
        let events = engine.handled();
        let messages = engine.world().message_count();
        let end = engine.now() + Span::from_millis(virtual_ms);
        let mut operations = 0;
        while engine.now() < end {
            let next: Nanos = if self.has_clients { end.min(engine.now() + TAKE_EVERY) } else { end };
            engine.run_until(next);
            let (world, _) = engine.parts();
            let ended = world.take_operations();
            operations += ended.iter().filter(|operation| operation.outcome.is_ok()).count() as u64;
        }
        BenchRun {
            events: engine.handled() - events,
            messages: engine.world().message_count() - messages,
            operations,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_keep_a_cluster_busy() {
        let mut cluster = BenchCluster::under_load(6, 2, 1);
        cluster.run(100);
        let run = cluster.run(100);
        // Half a round trip takes 850 µs on average, and a client has 64 operations in progress.
        assert!(run.operations > 2 * 64 * 100 / 3, "{run:?}");
        assert_eq!(BenchCluster::formed(6, 1).run(1000).operations, 0);
    }
}
