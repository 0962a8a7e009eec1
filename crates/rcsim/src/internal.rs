//! The one door through which rcsim's other crates reach the inside of a [`Simulation`]. It may change in any release.

use rcsim_observe::FaultLedger;
use rcsim_runner::JudgedRun;
use rcsim_scenario::{NodeOverride, Target};
use rcsim_world::real_servers::RealServersHandle;
pub use rcsim_world::real_servers::{RealServer, SocketTask};
pub use rcsim_world::{
    ApplicationHost, ConnectOutcome, ConnectionStatus, ExternalClientHandle, HostEvent, StackStore,
    StreamError, StreamId, keys_of,
};
use rcsim_world::{ApplicationsHandle, ExternalClient, World};

#[cfg(feature = "proptest")]
pub use crate::rerun::save_case;
#[cfg(feature = "proptest")]
pub use crate::strategies::{
    case_loop::{CaseJudge, CaseLoop, Counterexample},
    case_tree::has_saved_case,
    recovery::settle_end_of_faults,
};
use crate::{Builder, Failure, Simulation};

/// The time that the test has given with [`Builder::until`].
pub fn given_until(builder: &Builder) -> Option<rcsim_scenario::Span> {
    builder.until
}

/// Like [`Simulation::failure`], with the command that repeats the case.
pub fn failure_in_loop(simulation: &Simulation, assertion: String, command: &str) -> Failure {
    simulation.failure_in_loop(assertion, command)
}

/// A host cannot have this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a host cannot be named {name:?}: use a word such as \"worker-1\" that is no node, no client and no target like \"all\""
)]
pub struct HostNameError {
    name: String,
}

/// The run of a simulation, and the few changes of which the simulation itself must know.
pub trait Internals {
    /// The run. Changes made here bypass the invariants of the test.
    fn judged_run(&mut self) -> &mut JudgedRun;

    /// The world as it is now.
    fn world(&self) -> &World;

    /// The names of all nodes by their place, with the removed ones.
    fn node_names(&self) -> &[String];

    /// Starts a further empty node. Returns `false` if there is no room for it.
    fn add_extra_node(&mut self, spec: NodeOverride) -> bool;

    /// Starts an application on the host with this name, or starts it again. Faults can name the host, and the summary
    /// lists it among the clients. A partition that is already active does not apply to a new host, unless the scenario
    /// has it among its `hosts`.
    ///
    /// # Errors
    /// A scenario could not refer to a host of this name.
    fn add_host(&mut self, name: &str) -> Result<ApplicationHost, HostNameError>;

    /// The world, for changes that cause no event.
    fn world_mut(&mut self) -> &mut World {
        self.judged_run().world_mut()
    }

    /// The names of the simulated nodes that a target selects now.
    fn nodes_of(&self, target: &Target) -> Vec<String> {
        let places = self.world().nodes_of_target(target);
        places.into_iter().map(|place| self.node_names()[place.index()].clone()).collect()
    }

    /// The last element of [`Simulation::faults`], without the cost of the others.
    fn last_fault(&self) -> Option<FaultLedger> {
        let world = self.world();
        world.ledger(world.fault_ledger_count().checked_sub(1)?)
    }

    /// Acts for an external client.
    fn with_client<T>(
        &mut self,
        client: ExternalClient,
        call: impl FnOnce(&mut ExternalClientHandle<'_>) -> T,
    ) -> T {
        self.judged_run().act(|world, schedule| call(&mut world.external_client(client, schedule)))
    }

    /// Acts for the applications that [`Internals::add_host`] has started.
    fn with_hosts<T>(&mut self, call: impl FnOnce(&mut ApplicationsHandle<'_>) -> T) -> T {
        self.judged_run().act(|world, schedule| call(&mut world.application_hosts(schedule)))
    }

    /// Acts for the real servers that are members of the cluster.
    fn with_real_servers<T>(&mut self, call: impl FnOnce(&mut RealServersHandle<'_>) -> T) -> T {
        self.judged_run().act(|world, schedule| call(&mut world.real_server_connections(schedule)))
    }
}

impl Internals for Simulation {
    fn judged_run(&mut self) -> &mut JudgedRun {
        &mut self.run
    }

    fn world(&self) -> &World {
        self.run.world()
    }

    fn node_names(&self) -> &[String] {
        &self.names
    }

    fn add_extra_node(&mut self, spec: NodeOverride) -> bool {
        let name = spec.name.clone();
        let is_added = self.run.act(|world, schedule| world.add_extra_node(spec, schedule));
        if is_added {
            self.names.push(name);
        }
        is_added
    }

    fn add_host(&mut self, name: &str) -> Result<ApplicationHost, HostNameError> {
        let is_client = self.world().scenario().clients.iter().any(|client| client.name == name);
        let is_word = rcsim_scenario::is_name(name)
            && matches!(rcsim_scenario::parse_target(name), Some(Target::Node(_)));
        if !is_word || is_client || self.place(name).is_ok() {
            return Err(HostNameError { name: name.to_owned() });
        }
        Ok(self.with_hosts(|hosts| hosts.start(name)))
    }
}
