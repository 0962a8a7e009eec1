//! Runs unmodified binaries of Redis or Valkey instead of the model, in virtual time. Feature `binaries`; Linux.
//!
//! [`Servers`] says which nodes run which binary. The same scenario, seed and binaries give the same run.
//!
//! ```no_run
//! use rcsim::binaries::Servers;
//! use rcsim::prelude::*;
//!
//! let servers = Servers::all("./valkey-server")?;
//! let mut cluster = Simulation::builder().setting("cluster-node-timeout", "1s").build_with(&servers)?;
//! cluster.crash("n1")?;
//! cluster.recovers_within(Duration::from_secs(5))?;
//! println!("{}", cluster.server_log("n4")?);
//! assert_eq!(cluster.finish().verdict, Verdict::Passed);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! [`Gate`] compares a patched build with its base.
//!
//! A server that crashes is a finding. A server that cannot be simulated any further is an [`Error`]: [`run`] returns it,
//! and a [`Simulation`] keeps it for [`Simulation::check_servers`].

mod gate;

use std::fmt;
use std::path::Path;
use std::sync::Arc;

pub use gate::{Change, Gate, GateOutcome};
use rcsim_explore::BinaryRecord;
use rcsim_observe::Summary;
pub use rcsim_observe::binaries::{
    BinaryReport, Crash, CrashReport, Exchange, NodeFiles, Unjudged, UsedBinary,
};
use rcsim_protocol::Version;
use rcsim_runner::{Binary, JudgedRun, Options, ServerError};
use rcsim_scenario::Scenario;

use crate::{Builder, Failure, Simulation};

/// The server that each node runs. By default all nodes run the model.
///
/// A binary for one node has priority over a binary for a version, which has priority over the binary for all nodes. Each
/// path is read and hashed when it is added, so use one value for many runs.
#[derive(Clone, Debug, Default)]
pub struct Servers {
    selection: rcsim_runner::Servers,
    /// The names of the nodes that have their own binary.
    nodes: Vec<String>,
    /// The values of `--server` that make the same choice on the command line.
    option_values: Vec<String>,
    /// The releases and hashes, for the report of a gate.
    records: Vec<BinaryRecord>,
}

impl Servers {
    /// Runs the binary at `path` on all nodes.
    ///
    /// # Errors
    /// [`Error::Unsupported`]: the file is not a server that can be simulated, or the platform is not supported.
    pub fn all(path: impl AsRef<Path>) -> Result<Servers, Error> {
        Servers::default().add("", path.as_ref(), rcsim_runner::Servers::on_all_nodes)
    }

    /// Runs the binary at `path` on the node with this name.
    ///
    /// # Errors
    /// As [`Servers::all`].
    pub fn node(mut self, name: &str, path: impl AsRef<Path>) -> Result<Servers, Error> {
        self.nodes.push(name.to_owned());
        self.add(&format!("{name}="), path.as_ref(), |selection, binary| selection.on_node(name, binary))
    }

    /// Runs the binary at `path` on each node while it has this version, also after [`Simulation::restart_as`].
    ///
    /// # Errors
    /// As [`Servers::all`].
    pub fn version(self, version: Version, path: impl AsRef<Path>) -> Result<Servers, Error> {
        self.add(&format!("{version}="), path.as_ref(), |selection, binary| {
            selection.on_version(version, binary)
        })
    }

    /// Makes [`run`] keep the log and the files of each server in [`BinaryReport::files`]. A [`Simulation`] always keeps
    /// them.
    #[must_use]
    pub fn keeping_files(self) -> Servers {
        Servers { selection: self.selection.keeping_files(), ..self }
    }

    /// Records the TTL of each key that a request has changed, which a search of an application's faults needs.
    #[must_use]
    pub fn recording_ttls(self) -> Servers {
        Servers { selection: self.selection.recording_ttls(), ..self }
    }

    fn add(
        mut self,
        option_prefix: &str,
        path: &Path,
        select: impl FnOnce(rcsim_runner::Servers, Arc<dyn Binary>) -> rcsim_runner::Servers,
    ) -> Result<Servers, Error> {
        let binary = rcsim_processes::open(path).map_err(|error| Error::Unsupported(error.to_string()))?;
        let nodes = option_prefix.strip_suffix('=');
        self.records.extend(BinaryRecord::sorted(std::iter::once((nodes, binary.identity()))));
        self.selection = select(self.selection, binary);
        // The command would look a bare name up in PATH.
        self.option_values.push(format!("{option_prefix}{}", Path::new(".").join(path).display()));
        Ok(self)
    }

    /// The options that make the same choice on the command line.
    pub(crate) fn to_options(&self) -> Vec<String> {
        self.option_values.iter().flat_map(|value| ["--server".to_owned(), value.clone()]).collect()
    }

    /// The same for a scenario that may have been shrunk. The command refuses a binary for a node that is gone.
    fn to_options_for(&self, scenario: &Scenario) -> Vec<String> {
        let left = scenario.node_names();
        let is_for_a_lost_node = |value: &&String| {
            self.nodes.iter().any(|node| !left.contains(node) && value.starts_with(&format!("{node}=")))
        };
        let values = self.option_values.iter().filter(|value| !is_for_a_lost_node(value));
        values.flat_map(|value| ["--server".to_owned(), value.clone()]).collect()
    }

    /// The path of the binary, if [`Servers::all`] was the only choice.
    fn only_path(&self) -> Option<&str> {
        let is_for_all = self.records.iter().all(|record| record.nodes.is_none());
        if is_for_all { self.option_values.first().map(String::as_str) } else { None }
    }
}

/// A run with server binaries cannot start, or cannot continue.
#[derive(Clone, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The cluster would be invalid with the model as well.
    #[error(transparent)]
    Invalid(#[from] crate::Error),
    /// A file, the platform or the scenario is not supported. The text names the cause and the next step.
    #[error("{0}")]
    Unsupported(String),
    /// A binary cannot be simulated any further, for example because it makes a system call that is not simulated.
    #[error("{message}")]
    #[non_exhaustive]
    Failed {
        /// The node, the virtual time, the cause and the end of the server's log.
        message: String,
        /// The log and the files of each server, if the run keeps them.
        files: Vec<NodeFiles>,
    },
}

/// The same text as [`Display`](fmt::Display), because a test that returns an error shows it with `Debug`.
impl fmt::Debug for Error {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

fn to_public_error(error: ServerError) -> Error {
    match error {
        ServerError::Refused(reason) => Error::Unsupported(reason),
        error => Error::Failed { message: error.to_string(), files: error.files().to_vec() },
    }
}

/// The results of a scenario that ran with server binaries.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Run {
    /// The verdict and everything else that a run of the model has.
    pub summary: Summary,
    /// The binaries, their crashes, and the invariants that could not be judged.
    pub binaries: BinaryReport,
}

/// Runs a scenario with server binaries and judges it, like `rcsim run --server`.
///
/// # Errors
/// [`Error::Unsupported`] if the scenario needs the model, or lacks a node or a version that `servers` names;
/// [`Error::Failed`].
pub fn run(scenario: &Scenario, options: &Options, servers: &Servers) -> Result<Run, Error> {
    check(scenario, servers)?;
    let servers = &servers.selection;
    let results = rcsim_runner::run_with_servers(scenario, options, servers, &|| true, &mut ());
    let (mut summary, binaries) = results.map_err(to_public_error)?;
    let inputs = rcsim_runner::RunInputs { scenario, options, servers };
    rcsim_runner::judge(&mut summary, inputs, Default::default(), &|| true).map_err(to_public_error)?;
    Ok(Run { summary, binaries })
}

fn check(scenario: &Scenario, servers: &Servers) -> Result<(), Error> {
    let included_bugs = rcsim_runner::Steering::check(scenario).map_err(ServerError::Refused);
    included_bugs.and_then(|()| servers.selection.check(scenario)).map_err(to_public_error)
}

impl Builder {
    /// Like [`Builder::build`], but nodes run the binaries of `servers`.
    ///
    /// # Errors
    /// [`Error::Invalid`] for the errors of [`Builder::build`]; else as [`Simulation::from_scenario_with`].
    pub fn build_with(self, servers: &Servers) -> Result<Simulation, Error> {
        let (scenario, seed) = self.into_checked_scenario()?;
        Simulation::from_scenario_with(&scenario, seed, servers)
    }
}

impl Simulation {
    /// Like [`Simulation::from_scenario`], but nodes run the binaries of `servers`.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `servers` names a node that does not exist, [`Error::Unsupported`] if the scenario needs the
    /// model, [`Error::Failed`] if a binary does not start.
    pub fn from_scenario_with(
        scenario: &Scenario,
        seed: u64,
        servers: &Servers,
    ) -> Result<Simulation, Error> {
        let known = scenario.node_names();
        if let Some(name) = servers.nodes.iter().find(|name| !known.contains(name)) {
            return Err(crate::Error::UnknownNode { name: name.clone(), known }.into());
        }
        rcsim_runner::Steering::check(scenario).map_err(Error::Unsupported)?;
        let selection = servers.selection.clone().keeping_files().keeping_inputs();
        let run =
            JudgedRun::steered_with_servers(scenario, seed, None, &selection).map_err(to_public_error)?;
        Ok(Simulation::from_run(run, servers.to_options()))
    }

    /// Checks that all binaries could be simulated so far. After an error time still passes, but the failed process is
    /// missing, so later findings are dropped, waits fail, and the verdict is never `Passed`.
    ///
    /// # Errors
    /// The first error.
    pub fn check_servers(&self) -> Result<(), Error> {
        self.run.world().binaries().error().map_or(Ok(()), |error| Err(to_public_error(error)))
    }

    /// The binaries so far with their crashes, logs and files, and the invariants that could not be judged.
    pub fn binary_report(&self) -> BinaryReport {
        self.run.binary_report()
    }

    /// Everything that the binaries of a node have logged; empty for the model.
    ///
    /// # Errors
    /// [`Error::UnknownNode`](crate::Error::UnknownNode)
    pub fn server_log(&self, node: &str) -> Result<String, crate::Error> {
        Ok(String::from_utf8_lossy(self.run.world().binaries().log(self.place(node)?)).into_owned())
    }
}

impl Failure {
    /// The binaries of the failed run, with their crash reports; empty for a run of the model.
    pub fn binary_report(&self) -> &BinaryReport {
        &self.servers.report
    }
}
